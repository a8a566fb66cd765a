//! Texts of purchase order documents, their mails, and the card that sends them.

use jiff::civil::Date;
use kit::texts;
use kit::web::locale::Locale;
use stockmesh_desk_core::purchase_documents::{DocumentLine, OrderDocument, Party, Purpose};
use stockmesh_service::text::sentence;

pub const ITEM: &str = "Item";
pub const DELIVERY: &str = "Delivery";
pub const UNITS: &str = "Units";
pub const UNIT_PRICE: &str = "Unit price";
pub const AMOUNT: &str = "Amount";
pub const FREIGHT: &str = "Freight";
pub const TOTAL: &str = "Total excluding tax";
pub const ORDER_DATE: &str = "Order date";
pub const YOUR_REFERENCE: &str = "Your reference";
pub const DELIVER_TO: &str = "Deliver to";
pub const NOTE: &str = "Note";
pub const CANCELLED: &str = "Cancelled";
pub const PLEASE_CONFIRM: &str = "Please confirm its quantities and delivery dates.";
pub const OPEN_ORDER: &str = "Open the order";

pub const SENDING: &str = "Sending";
pub const DOWNLOAD: &str = "Download";
pub const SEND_END: &str = "Send the cancellation";
pub const SEND: &str = "Send to supplier";
pub const SEND_AGAIN: &str = "Send again";
pub const MARK_SENT: &str = "Mark as sent";
pub const MARKED: &str = "Marked as sent";
pub const QUEUED: &str = "The order is being sent";
pub const BY_HAND: &str = "by hand";
pub const NOT_SENT: &str = "Not sent yet.";
pub const TELL_SUPPLIER: &str = "The order has changed since you sent it. The supplier has not been told.";
pub const NO_LETTERHEAD: &str = "Add a letterhead, so that the order shows your address and VAT number.";
pub const NO_STREET: &str = "The delivery address has no street yet. It is entered under Sites.";
pub const LINK: &str = "Supplier's link";
pub const LINK_HINT: &str = "Anyone with this link can see and answer this order, until 30 days after it ends.";
pub const REVOKE: &str = "Revoke link";
pub const REVOKED: &str = "Supplier's link revoked";
pub const NEW_LINK: &str = "Send the order again to give the supplier a new one.";
pub const LETTERHEAD: &str = "Letterhead";
pub const COMPANY: &str = "Your company";
pub const LETTERHEAD_EFFECT: &str = "It applies to all purchase orders of this company.";
pub const SAVE: &str = "Save letterhead";
pub const LETTERHEAD_SAVED: &str = "Letterhead saved";

pub const NO_MAIL_SERVER: &str = "no mail server is set up";
pub const NO_ORDER_EMAIL: &str = "the supplier has no e-mail address for orders";
pub const NOT_APPROVED: &str = "the supplier is blocked or not approved";
pub const NOT_PLACED: &str = "only an order that is approved and placed can be sent";
pub const CHANGED_SINCE: &str = "the order has changed since you opened it: check it again";
pub const ROUTE_CHANGED: &str = "the supplier now gets orders in a folder: send it again";
pub const MAY_HAVE_GONE: &str =
    "it may have gone out before the restore. Ask them, then send it again or mark it as sent";
pub const REQUEST_REUSED: &str = "this request id has sent another order";
pub const NO_ACTION: &str = "choose one of the buttons";
pub const NO_FORMAT: &str = "the format is none of pdf, csv and ubl";
pub const NO_ENTITY: &str = "no site belongs to this legal entity";
pub const NO_EMAIL: &str = "enter an address like orders@example.com";
pub const NO_PICTURE: &str = "the logo must be a PNG, JPEG or WebP picture of at most 2 MiB";
pub const TOO_MANY_LINES: &str = "the street has more than 4 lines";
pub const INSTALL_FONTS: &str =
    ". Change the text, or install fonts such as fonts-noto-core and fonts-noto-cjk and restart the desk";

texts! {
    quote(number: &str) = "Please quote {number} on every delivery note and invoice.";
    dear(name: &str) = "Dear {name},";
    attached(title: &str, request: &str) = "{title} is attached. {request}";
    sent(revision: u32, route: &str) = "{} {route}", if revision > 1 { format!("Revision {revision} sent") } else { "Sent".to_owned() };
    sending(route: &str) = "Being sent {route}.";
    goes(route: &str) = "The order goes {route}. Later changes are sent automatically.";
    send_yourself(why: &str) = "{}. Send the PDF and the supplier's link yourself.", sentence(why);
    not_sent(why: &str) = "Not sent to the supplier: {why}";
    retried(why: &str) = "{why}. Stockmesh keeps trying";
    address_refused(address: &str, why: &str) = "{address} takes no mail ({why})";
}

pub fn kind(purpose: Purpose) -> &'static str {
    match purpose {
        Purpose::Draft => "Draft order",
        Purpose::Order => "Purchase order",
        Purpose::Revision | Purpose::Closure => "Revised purchase order",
        Purpose::Cancellation => "Cancelled order",
    }
}

pub fn title(order: &OrderDocument) -> String {
    format!("{} {}", kind(order.purpose), order.number)
}

/// A value after its name; empty if the value is.
pub fn named(name: &str, value: &str) -> String {
    if value.is_empty() { String::new() } else { format!("{name} {value}") }
}

/// A day that no country misreads: `5 Jan 2027`.
pub fn day(date: &str) -> String {
    date.parse::<Date>().map_or_else(|_| date.to_owned(), |day| day.strftime("%-d %b %Y").to_string())
}

pub fn address_lines(party: &Party, locale: &Locale) -> Vec<String> {
    let mut lines = stockmesh_proto::address::lines(&party.address);
    if let Some(country) = lines.last_mut().filter(|last| **last == party.address.country_code) {
        *country = locale.country(country);
    }
    lines
}

pub fn item_numbers(line: &DocumentLine) -> String {
    match line.supplier_item.as_str() {
        "" => format!("Our no. {}", line.item),
        theirs => format!("Your no. {theirs} · Our no. {}", line.item),
    }
}

/// The packs, and the quantity before a revision.
pub fn quantity_note(line: &DocumentLine, locale: &Locale) -> String {
    let packs = line.quantity / line.pack_size;
    let is_packed = line.pack_size > 1 && packs > 0 && line.quantity % line.pack_size == 0;
    let packs = is_packed.then(|| {
        format!("{} {} of {}", locale.number(packs), if packs == 1 { "pack" } else { "packs" }, line.pack_size)
    });
    let before = line.previous_quantity.filter(|before| *before != line.quantity);
    packs
        .into_iter()
        .chain(before.map(|before| format!("(was {})", locale.number(before))))
        .collect::<Vec<_>>()
        .join("\n")
}
