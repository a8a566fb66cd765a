//! The kinds of files that the page books: their rights, fields, options and samples.

use desk_supply::stock::SET_MINIMUMS;
use kit::web::Field;
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::data_migration::{Kind as MoveTable, fields_of, ignored_fields};
use stockmesh_desk_core::sales::history;
use stockmesh_desk_core::suppliers::price_list;
use stockmesh_sheets::fields::{ITEM, PRICES, SITE};
use stockmesh_tables::Field as TableField;

use super::products;

pub const CURRENCY: Field = Field::text("currency", "Currency").max_length(3).hint("For amounts that name none.");
pub const DATES: Field = Field::choice(
    "dates",
    "Dates like 01/12/2026",
    &[("auto", "As the file shows"), ("day-first", "Day first"), ("month-first", "Month first")],
);
pub const WEIGHT: Field =
    Field::number("weight", "Weight in grams", 1, 1_000_000).optional().hint("For items that have none in the file.");
pub const MAKE_SKUS: Field = Field::checkbox("make_skus", "Make SKUs for Shopify variants without one");
pub const REPLACE_SKUS: Field = Field::checkbox("make_skus", "Make SKUs where they are missing, invalid or shared");
pub const OTHER_COLUMNS: Field = Field::checkbox("other_columns", "Keep other columns as attributes");
/// Offered for any kind whose file has an unread column that changes the meaning of rows.
pub const IGNORE_COLUMNS: Field = Field::checkbox("ignore_columns", "Import without the columns that are not read");
pub const NO_COST: Field = Field::checkbox("no_cost", "Import stock without a cost at zero value");
pub const COUNTRY: Field = Field::country("country", "Country").optional().hint("For addresses that name none.");
pub const REASON: Field = Field::text("reason", "Reason").optional().max_length(200);
pub const CHANNEL: Field = Field::text("channel", "Channel").optional().hint("For rows that name none, such as web.");
pub const TAX_INCLUDED: Field =
    Field::checkbox("tax_included", "Prices include tax").hint("Unless the file says otherwise.");
pub const DEFAULT_SITE: Field = Field::site("site", "Site").optional().hint("For a file without a column of sites.");
pub const SITE_NAMES: Field =
    Field::area("site_names", "Other names of sites", 2).optional().hint("One on each line: High Street = Leeds");
pub const ITEM_NAMES: Field =
    Field::area("item_names", "Items without a SKU", 2).optional().hint("One on each line: Mug, blue = MUG-1");
pub const PICKUPS: Field =
    Field::area("pickups", "Pickup methods", 2).optional().hint("One on each line: High Street shop = Leeds");
pub const ON_ACCOUNT: Field = Field::text("on_account", "Payment method on account")
    .optional()
    .hint("Unpaid orders with this method are placed, such as Cash on Delivery (COD).");
pub const PREFIX: Field = Field::text("prefix", "Prefix of order numbers")
    .optional()
    .hint("Use the same one for every file of a shop. A connected shop's payouts need none, except Amazon's.");
pub const ENTITY: Field = Field::text("entity", "Legal entity").optional().hint("Needed if there are several.");
pub const BANK: Field = Field::text("bank", "Bank account").optional().hint("Its name in the books. Empty means Main.");
pub const OPENING: Field =
    Field::text("opening", "Opening balance").optional().hint("For an account's first file, if it has no balances.");
pub const CONFIRMED: Field = Field::area("confirmed", "Confirmed documents", 2)
    .optional()
    .hint("Numbers of held-back documents that you have checked, one on each line.");
pub const POSTING_DATE: Field = Field::date("posting_date", "Posting date").optional();
pub const SUPPLIER: Field =
    Field::text("supplier", "Supplier").optional().hint("Empty: found by the VAT number or name in the file.");
pub const ACCOUNT: Field = Field::text("account", "Expense account")
    .optional()
    .hint("For lines on no purchase order, such as Expenses:Packaging.");
pub const CLAIM: Field = Field::checkbox("claim", "Credit note for goods sent back");
pub const LIST_SUPPLIER: Field = Field::text("supplier", "Supplier").optional().hint("For rows that name none.");
pub const PRICE_BASIS: Field = Field::choice(
    "basis",
    "Prices are for",
    &[("", "As the heading says"), ("pack", "One pack"), ("unit", "One unit")],
);
pub const VALID_FROM: Field =
    Field::date("valid_from", "Valid from").optional().hint("For rows without a date. Empty means now.");

const MINIMUMS: &[TableField] = &[
    ITEM,
    SITE.required(),
    TableField::number("minimum", "min|minimum stock|min stock|reorder point|reorder level|mindestbestand").required(),
];

/// Fields of a bank's table in a layout that is not built in.
const BANK_TABLE: &[TableField] = &[
    TableField::day("date", "booking date|transaction date|day").required(),
    TableField::number("amount", "sum"),
    TableField::number("debit", "paid out|money out|debit amount|withdrawals|out"),
    TableField::number("credit", "paid in|money in|credit amount|deposits|in"),
    TableField::text("sign", ""),
    TableField::number("fee", ""),
    TableField::number("balance", ""),
    TableField::text("text", "description|details|transaction description|narrative|memo"),
    TableField::text("reference", ""),
    TableField::text("currency", ""),
    TableField::text("account", ""),
    TableField::text("state", "status"),
];

const MOVE_IN: &str = "stockmesh.desk.v1.MoveInService/BookMoveDocuments";

/// The code that reads and books a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    Migration(MoveTable),
    Products,
    Prices,
    Minimums,
    SupplierPrices,
    Sales,
    Sites,
    Orders,
    Statements,
    Payouts,
    Invoice,
}

pub struct Kind {
    /// In addresses and in the history.
    pub code: &'static str,
    pub name: &'static str,
    pub reader: Reader,
    /// Methods that the person must all be allowed to call.
    methods: &'static [&'static str],
    pub options: &'static [Field<'static>],
    /// The effect of an import, in a sentence or two.
    pub effect: &'static str,
    /// The unit of counts, in the singular.
    pub unit: &'static str,
    /// The list that shows the result, and the method that guards it.
    pub list: Option<(&'static str, &'static str)>,
    /// CSV, with `{site}` for a site's name; empty for files that other systems write.
    pub sample: &'static str,
}

impl PartialEq for Kind {
    fn eq(&self, other: &Self) -> bool {
        self.code == other.code
    }
}

/// Of two kinds that fit a table equally well, the earlier one is taken.
pub static KINDS: [Kind; 14] = [
    Kind {
        code: products::KIND,
        name: "Products with prices and stock",
        reader: Reader::Products,
        methods: &[products::IMPORT],
        options: &[CURRENCY, DEFAULT_SITE, WEIGHT, REASON, TAX_INCLUDED, REPLACE_SKUS, OTHER_COLUMNS, NO_COST],
        effect: "Adds and changes products with their variants, prices and suppliers, and books opening stock. Empty cells change nothing.",
        unit: "product",
        list: None,
        sample: "Style,Product name,Category,Colour,Size,SKU,Weight (g),Price,Cost,Supplier,Pack size,Minimum stock,{site}\r\n\
                 HOOD,Hoodie,Clothing > Hoodies,Navy,S,HOOD-NAV-S,450,45.00,18.00,Northern Knits,6,4,6\r\n\
                 HOOD,Hoodie,Clothing > Hoodies,Navy,M,HOOD-NAV-M,480,45.00,18.00,Northern Knits,6,4,12\r\n",
    },
    Kind {
        code: "items",
        name: "Items",
        reader: Reader::Migration(MoveTable::Items),
        methods: &[MOVE_IN, "stockmesh.coordinator.v1.CatalogService/CreateItems"],
        options: &[WEIGHT, MAKE_SKUS],
        effect: "Adds new items. Existing items stay as they are.",
        unit: "row",
        list: None,
        sample: "SKU,Name,Weight (g),Barcode\r\nMUG-1,\"Mug, blue\",350,5012345670010\r\nTEA-1,Tea,520,5012345670027\r\n",
    },
    Kind {
        code: "prices",
        name: "Prices",
        reader: Reader::Prices,
        methods: &["stockmesh.desk.v1.PriceService/ChangePrices"],
        options: &[REASON, CURRENCY, CHANNEL, DATES, TAX_INCLUDED, MAKE_SKUS],
        effect: "Sets prices. An item with a bad row keeps all its prices.",
        unit: "price",
        list: Some(("/prices", desk_catalog::prices::SHOW)),
        sample: "SKU,Price,From quantity\r\nMUG-1,9.95,\r\nMUG-1,8.50,10\r\nTEA-1,6.50,\r\n",
    },
    Kind {
        code: "stock",
        name: "Opening stock",
        reader: Reader::Migration(MoveTable::Stock),
        // Only a reader of the books is told that another import has booked the same stock.
        methods: &[
            MOVE_IN,
            "stockmesh.node.v1.NodeService/ReceiveStock",
            "stockmesh.finance.v1.LedgerService/GetTrialBalance",
        ],
        options: &[CURRENCY, DATES, SITE_NAMES],
        effect: "Adds these units to the stock on hand, and their value to the books. It is not a count.",
        unit: "row",
        list: Some(("/stock", desk_supply::stock::LIST_LEVELS)),
        sample: "Site,SKU,On hand,Unit cost\r\n{site},MUG-1,120,2.00\r\n{site},TEA-1,48,3.10\r\n",
    },
    Kind {
        code: "minimums",
        name: "Stock minimums",
        reader: Reader::Minimums,
        methods: &[SET_MINIMUMS],
        options: &[SITE_NAMES],
        effect: "Sets the minimum of each item at each site. Other minimums stay as they are.",
        unit: "row",
        list: Some(("/stock", desk_supply::stock::LIST_LEVELS)),
        sample: "Site,SKU,Minimum\r\n{site},MUG-1,24\r\n{site},TEA-1,12\r\n",
    },
    Kind {
        code: "customers",
        name: "Customers",
        reader: Reader::Migration(MoveTable::Customers),
        methods: &[MOVE_IN, "stockmesh.desk.v1.CustomerService/SetCustomer"],
        options: &[COUNTRY],
        effect: "Adds new customers. Existing customers stay as they are.",
        unit: "row",
        list: Some(("/customers", "stockmesh.desk.v1.CustomerService/FindCustomers")),
        sample: "Customer no,Name,E-mail,Phone,Address,Town,Postcode,Country\r\n\
                 10001,J. Example,j@example.com,01632 960145,2 Example Road,London,E1 1AA,GB\r\n",
    },
    Kind {
        code: "purchase-orders",
        name: "Purchase orders",
        reader: Reader::Migration(MoveTable::PurchaseOrders),
        methods: &[MOVE_IN, "stockmesh.coordinator.v1.SupplyService/CreatePurchaseOrder"],
        options: &[CURRENCY, DATES, SITE_NAMES],
        effect: "Opens purchase orders, with a row for each line. An order with a bad row is skipped whole.",
        unit: "row",
        list: Some(("/incoming?view=purchase-orders", "stockmesh.office.v1.StockLevelService/ListIncomingStock")),
        sample: "PO number,Supplier,Site,Delivery date,SKU,Quantity,Unit cost\r\n\
                 PO-17,acme,{site},2030-06-15,MUG-1,240,2.00\r\nPO-17,acme,{site},2030-06-15,TEA-1,120,3.10\r\n",
    },
    Kind {
        code: "supplier-prices",
        name: "Supplier's price list",
        reader: Reader::SupplierPrices,
        methods: &[desk_supply::suppliers::offers::SET_ITEMS],
        options: &[LIST_SUPPLIER, PRICE_BASIS, VALID_FROM, DATES],
        effect: "Sets a supplier's item numbers, packs and prices. An item with a bad row stays as it is.",
        unit: "row",
        list: Some(("/suppliers", desk_supply::suppliers::READ)),
        sample: "Supplier SKU,Our SKU,Pack size,Pack price,From units\r\n\
                 A-100,MUG-1,12,24.00,\r\nA-100,MUG-1,12,21.60,240\r\nA-200,TEA-1,6,18.60,\r\n",
    },
    Kind {
        code: "sales",
        name: "Sales history",
        reader: Reader::Sales,
        methods: &["stockmesh.office.v1.SalesService/ImportSales"],
        options: &[CURRENCY, DEFAULT_SITE, CHANNEL, DATES, SITE_NAMES],
        effect: "Adds an old system's sales to reports. It posts nothing to the books, and can be removed again.",
        unit: "row",
        list: Some(("/sales", desk_base::sales::report::LIST)),
        sample: "Date,Site,Channel,SKU,Quantity,Net sales,Cost\r\n\
                 2024-03-14,{site},store,MUG-1,3,24.88,6.00\r\n2024-03-15,{site},web,TEA-1,1,6.50,3.10\r\n",
    },
    Kind {
        code: "sites",
        name: "Sites",
        reader: Reader::Sites,
        methods: &[desk_base::sites::SET_DETAILS],
        options: &[COUNTRY],
        effect: "Adds new sites, and changes those whose code or name is known. Empty cells change nothing. A site can be closed, but not removed.",
        unit: "site",
        list: Some((desk_network::sites::ADDRESS, desk_network::sites::SHOW)),
        sample: "Site,Type,Street,Town,Postcode,Country,Company,Group,Opening hours,Dispatch days,Cut-off,Orders a day\r\n\
                 Example warehouse,Warehouse,\"Unit 4, Example Park\",Daventry,NN11 0ZZ,GB,,Warehouses,Daily 6-22,Mon-Sat,18:00,no limit\r\n\
                 Example store,Store,12 Sample Arcade,Truro,TR1 0ZZ,GB,,South,Mon-Sat 9-17:30; Sun 10-16,Mon-Fri,14:00,40\r\n",
    },
    Kind {
        code: "orders",
        name: "Orders",
        reader: Reader::Orders,
        methods: &["stockmesh.desk.v1.CustomerService/PlaceOrderForCustomer"],
        options: &[CHANNEL, CURRENCY, DATES, PREFIX, ON_ACCOUNT, ITEM_NAMES, PICKUPS],
        effect: "Places the open orders of a Shopify export or an X12 850 file, with their customers.",
        unit: "order",
        list: Some(("/orders", "stockmesh.office.v1.OrderListService/ListOrders")),
        sample: "",
    },
    Kind {
        code: "statements",
        name: "Bank statements",
        reader: Reader::Statements,
        methods: &["stockmesh.finance.v1.SettlementService/ReceiveBankStatement"],
        options: &[ENTITY, BANK, CURRENCY, DATES, OPENING, CONFIRMED],
        effect: "Books statements from CAMT.053, MT940, OFX or a bank's table. Its lines are then matched under Bank.",
        unit: "statement",
        list: Some((desk_books::bank::ADDRESS, desk_books::bank::SHOW)),
        sample: "Date,Amount,Balance,Description\r\n2026-03-14,-25.00,975.00,Account fee\r\n2026-03-16,120.00,1095.00,Invoice 118\r\n",
    },
    Kind {
        code: "payouts",
        name: "Payouts",
        reader: Reader::Payouts,
        methods: &["stockmesh.finance.v1.SettlementService/ReceivePayout"],
        options: &[ENTITY, BANK, CURRENCY, DATES, PREFIX, POSTING_DATE, CONFIRMED],
        effect: "Books payouts of Shopify Payments, Stripe, PayPal, Adyen or Amazon.",
        unit: "payout",
        list: Some(("/journal/payouts", "stockmesh.finance.v1.SettlementService/ListPayouts")),
        sample: "",
    },
    Kind {
        code: "invoice",
        name: "Supplier's invoice",
        reader: Reader::Invoice,
        methods: &["stockmesh.finance.v1.PayableService/ReceiveInvoice"],
        options: &[SUPPLIER, ENTITY, ACCOUNT, POSTING_DATE, ITEM_NAMES, CLAIM],
        effect: "Books an invoice or credit note in UBL, CII or Factur-X. Lines that match no receipt need a second person.",
        unit: "invoice",
        list: Some(("/payables/bills?view=all", "stockmesh.finance.v1.PayableService/ListInvoices")),
        sample: "",
    },
];

impl Kind {
    pub fn of(code: &str) -> Option<&'static Self> {
        KINDS.iter().find(|kind| kind.code == code)
    }

    pub fn is_open_to(&self, client: &ServiceClient) -> bool {
        self.methods.iter().all(|method| client.may(method))
    }

    /// Fields that columns can be mapped to; none for files of a fixed format, and for products, whose columns have roles.
    pub fn fields(&self) -> Vec<TableField> {
        match self.reader {
            Reader::Migration(table) => fields_of(table)
                .iter()
                .filter(|field| !ignored_fields(table).contains(&field.name()))
                .copied()
                .collect(),
            Reader::Prices => PRICES.to_vec(),
            Reader::Minimums => MINIMUMS.to_vec(),
            Reader::SupplierPrices => price_list::FIELDS.to_vec(),
            Reader::Sales => history::FIELDS.to_vec(),
            Reader::Sites => desk_network::sites::sheet::FIELDS.to_vec(),
            Reader::Statements => BANK_TABLE.to_vec(),
            Reader::Products | Reader::Orders | Reader::Payouts | Reader::Invoice => Vec::new(),
        }
    }
}
