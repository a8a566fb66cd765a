//! Texts of the import of products.

use stockmesh_office_proto::v1::ProductImportStep as Step;
use stockmesh_types::{Reason, Reject};

pub const TITLE: &str = "Import items";
pub const LINE: &str =
    "Products with their sizes and colours, prices, suppliers, opening stock and pictures, from one file";
pub const UPLOAD: &str = "Your spreadsheet";
pub const FILE_HINT: &str = "A workbook or CSV as you keep it, or the product export of Shopify, WooCommerce or Square. Up to 100,000 items and 32 MB.";
pub const SAMPLE: &str = "Download a sample";
pub const EARLIER: &str = "Earlier imports";
pub const NEW_PRODUCTS: &str = "New products";
pub const CHANGED_PRODUCTS: &str = "Changed products";
pub const UNCHANGED_PRODUCTS: &str = "Unchanged products";
pub const PRICES: &str = "New or changed prices";
pub const SUMMARY: &str = "Summary";
pub const NEW_CATEGORIES: &str = "New categories";
pub const NEW_SUPPLIERS: &str = "New suppliers";
pub const SUPPLIER_ITEMS: &str = "Supplier prices and terms";
pub const MINIMUMS: &str = "Stock minimums";
pub const SUPPLIERS_NEED_APPROVAL: &str = "You can order from a new supplier once a second person has approved it.";
pub const PICTURES: &str = "Pictures to fetch";
pub const LATER: &str = "Later";
pub const UNDER_WAY: &str = "In progress";
pub const WAITING: &str = "Waiting";
pub const INCOMPLETE_STEP: &str = "Incomplete";
pub const SIMILAR: &str = "Possible duplicates";
pub const PROGRESS: &str = "Progress";
pub const LEFT_OUT: &str = "Not imported";
pub const VIEW_ITEMS: &str = "View items";
pub const VIEW_CHANGE: &str = "View the change";
pub const VIEW_PRICES: &str = "View prices";
pub const FINISHED: &str = "Import finished.";
pub const STOPPED: &str = "Import stopped. No products, prices or stock were imported.";
pub const PARTLY: &str = "Some of it is not imported. Correct the file and import it again: nothing is booked twice.";
pub const CARRIES_ON: &str = "The import then continues automatically.";
pub const NEW_PRODUCT: &str = "a new product";
pub const PRICE_APPROVAL: &str = "a second merchandiser or controller to approve the prices";
pub const PRICES_REJECTED: &str = "The prices were rejected";
pub const PICTURES_REASON: &str = "Pictures of an import";

pub const INCOMPLETE: &str = "no product has this SKU or style, and a new one needs a name and a SKU";
pub const TOO_VALUABLE: &str = "the value of the stock is too large";
pub const MINIMUM_TOO_LARGE: &str = "the minimum stock is too large";
pub const TOO_MANY_SUPPLIERS: &str = "the file has more than 1,000 suppliers: split it";
pub const TOO_LONG: &str = "the file has more than 100,000 items: split it";
pub const NO_SITE: &str = "there is no such site, or it is retired";
pub const NO_ADDRESS: &str = "it is not a web address";
pub const NOT_PUBLIC: &str = "only public https addresses are fetched";
pub const REDIRECTS: &str = "it redirects too often";

pub const NO_CATEGORIES: &str = "products that get no category, because only a merchandiser adds new ones";
pub const NO_TAX_GIVEN: &str = "new items without a tax rate or class, which get the standard rate";
pub const NO_RATES: &str = "products whose tax class has no rate, because there are no tax rates yet";
pub const HAS_STOCK: &str =
    "quantities left out, because the site has or had stock of the item (correct those by a count)";
pub const NOT_YOUR_STOCK: &str = "quantities left out, because opening stock needs a controller who manages the site";
pub const SUPPLIER_COST: &str = "quantities valued at their supplier's price, because they have no cost";
pub const NO_COST: &str = "quantities left out, because they have no cost (add it, or import them at zero value)";
pub const NOT_YOUR_PRICES: &str = "prices left out, because they need a merchandiser or a controller";
pub const HEADING_WITH_TAX: &str = "The heading of the price column says that prices include tax, so none is added.";
pub const HEADING_WITHOUT_TAX: &str =
    "The heading of the price column says that prices exclude tax, so tax is added on top.";
pub const STILL_WITHOUT_TAX: &str =
    "prices taken without tax, like the item’s present price (if they include it, head the column “Price incl. tax”)";
pub const NO_WEIGHT: &str =
    "new items that get a guessed weight (500 g, unless you enter another), and can't go abroad until they are weighed";
pub const COMPARE_AT: &str = "compare-at prices, which are not imported";
pub const VARIANT_ATTRIBUTES: &str = "items with attributes that are left out, because they differ within the product";
pub const DRAFTS: &str = "drafts, whose prices, suppliers and stock are left out";
pub const NOT_YOUR_SUPPLIERS: &str = "items that get no supplier, because that needs a buyer or a planner";
pub const NO_NEW_SUPPLIERS: &str = "items that get no supplier, because it is new and your roles can’t add one";
pub const SUPPLIER_NOT_READY: &str =
    "items that get no supplier, because it is blocked or its details are not complete";
pub const SUPPLIER_CURRENCY: &str =
    "items that get no supplier, because it uses another currency (import its price list)";
pub const NO_SUPPLIER: &str = "items whose order terms are left out, because they name no supplier";
pub const NO_SUPPLIER_PRICE: &str =
    "items without a supplier price, because the cost is missing or a pack would cost a fraction of a penny";
pub const NOT_YOUR_MINIMUMS: &str = "minimums left out, because they need a buyer, a planner or the site’s manager";

kit::texts! {
    counted(remark: &str, count: u64) = "{remark}: {count}";
    category(why: &str) = "category: {why}";
    no_class(rate: &str) = "no tax class has a rate of {rate}: add the rate under Set-up, or correct it";
    class_differs(class: &str, rate: &str) = "the tax class {class} does not have a rate of {rate}: correct one of them";
    of_class(class: &str, rate: &str) = "items with the tax class {class}{rate}";
    no_rate(class: &str, known: &str) = "the tax class {class} has no rate: add one to the tax rates, or use one of {known}";
    no_role(role: &str) = "a column can't be imported as {role:?}";
    changes(fields: &str) = "changes: {fields}";
    like(line: u64, name: &str, others: &str) = "Row {line}: {name} has a similar name to the product {others}";
    like_row(line: u64, name: &str, first: u64) = "Row {line}: {name} has a similar name to the product in row {first}";
    like_supplier(name: &str, other: &str) = "The new supplier {name} has a similar name to {other}. If they are one, correct the file";
    items_of(supplier: &str) = "Items of {supplier}";
    needs_approval(owners: &str) = "The items need the approval of {owners}. Prices and stock follow automatically.";
    approval_by(owners: &str) = "a second person in {owners} to approve the items";
    retry(why: &str) = "another attempt ({why})";
    site(node: &str) = "{node} to answer";
    receipt(state: &str) = "opening stock that is {state}";
    waits(what: &str) = "Waits for {what}.";
    price_refused(item: &str, why: &str) = "Price of {item}: {why}";
    stock_refused(why: &str) = "Opening stock: {why}";
    roles_lost(node: &str) = "Opening stock: the importer's roles no longer cover {node}";
    picture_failed(product: &str, url: &str, why: &str) = "Picture of {product} at {url}: {why}";
    answered(status: u16) = "its server answers with status {status}";
    stock_at(site: &str) = "Opening stock at {site}";
    stock_note(units: &str, items: &str) = "{units} of {items}";
    part_of(done: &str, all: &str) = "{done} of {all}";
    begun(by: &str, day: &str) = "Imported by {by} on {day}";
    unlisted(count: u64) = "and {count} more";
}

pub fn step(step: Step) -> &'static str {
    match step {
        Step::Prices => "Prices",
        Step::Stock => "Opening stock",
        Step::Pictures => "Pictures",
        _ => "Products",
    }
}

pub fn turned_down() -> Reject {
    Reject::new(Reason::StepTaken, "the change was rejected or withdrawn")
}
