//! Texts of the Today page: cases, their proposals and their outcomes.

use kit::web::texts::{count, names};
use stockmesh_desk_core::cases::{Case, Cause, OtherWay};
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::{NodeStanding, PendingRefund};
use stockmesh_proto::desk::v1::MatterKind;
use stockmesh_types::{ExceptionCode, Role};

use crate::orders::texts::units as units_of;

pub const TITLE: &str = "Today";
pub const COORDINATOR: &str = "The coordinator";
pub const NOTHING: &str = "Nothing waits for you";
pub const BY_CUT_OFF: &str = "By cut-off";
pub const NO_CUT_OFF: &str = "No cut-off";
pub const YOURS: &str = "Yours";
pub const ALL: &str = "Everybody's";
pub const SITES: &str = "Sites";
pub const NO_CASES: &str =
    "No case waits. Held orders, lost goods and late sites are listed here, the most urgent first.";
pub const APPROVE_NOTHING: &str = "Nothing to approve";
pub const YOU_ASKED: &str = "You asked: somebody else decides.";
pub const NEXT: &str = "Next to leave";
pub const SHORT: &str = "Orders wait for these";
pub const MORE_WAIT: &str = "More orders wait than are counted here, perhaps for other items.";
pub const OPEN: &str = "Open";
pub const BACK: &str = "Back to today";
pub const SETTLED: &str = "settled, says the person who closed it";
pub const WAITS_FOR_GOODS: &str = "the orders wait for goods that are expected";
pub const TAKEN_BACK: &str = "it was closed by mistake";
pub const NOTHING_TICKED: &str = "tick what it is for";
pub const NOT_DONE: &str = "Not done";
pub const GONE: &str = "This is settled already";
pub const MORE: &str = "There is more than fits here: settle some of it first.";
pub const WORDS: &str = "Resolution (no names)";
pub const OTHER_WAY: &str = "It is settled otherwise";
pub const CLOSE: &str = "Close as settled";
pub const THINGS: &str = "Subject";
pub const DECIDES: &str = "Approve or reject";
pub const NO_TRANSFER: &str = "Cancel what is ticked";
pub const TRANSFERS_BIND: &str = "Their stock is bound to them then, and their sites send it.";

/// Headings of the export.
pub const EXPORT: [&str; 8] = ["until", "site", "case", "about", "order", "units", "proposal", "since"];

pub fn headline(cases: usize, to_approve: usize, at_risk: usize, until: Option<&str>) -> String {
    match until {
        _ if cases == 0 && to_approve > 0 => {
            format!("{} for you", count(to_i64(to_approve), "approval waits", "approvals wait"))
        }
        _ if cases == 0 => NOTHING.to_owned(),
        Some(until) if at_risk > 0 => {
            let miss = if at_risk == 1 { "misses its" } else { "miss their" };
            format!("{} {miss} cut-off unless you act by {until}", count(to_i64(at_risk), "order", "orders"))
        }
        _ => format!("{} for you", if cases == 1 { "1 case waits".to_owned() } else { format!("{cases} cases wait") }),
    }
}

fn to_i64(number: usize) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

fn orders(number: usize) -> String {
    count(to_i64(number), "order", "orders")
}

pub fn all(number: usize) -> String {
    site("All sites", number)
}

/// A site with the number of its cases.
pub fn site(name: &str, cases: usize) -> String {
    format!("{name} ({cases})")
}

pub fn export(number: usize) -> String {
    format!("Export {}", count(to_i64(number), "case", "cases"))
}

pub fn more(number: usize) -> String {
    format!("{number} more")
}

fn held(reason: HoldReason, many: bool) -> &'static str {
    match (reason, many) {
        (HoldReason::Payment, false) => "waits for its payment",
        (HoldReason::Payment, true) => "wait for their payment",
        (HoldReason::Fraud, false) => "is checked for fraud",
        (HoldReason::Fraud, true) => "are checked for fraud",
        (HoldReason::Credit, false) => "waits for credit",
        (HoldReason::Credit, true) => "wait for credit",
        (HoldReason::Address, false) => "has an address in doubt",
        (HoldReason::Address, true) => "have an address in doubt",
        (HoldReason::Price, false) => "has other prices than the list",
        (HoldReason::Price, true) => "have other prices than the list",
        (HoldReason::Review | HoldReason::Unspecified, false) => "waits for a second look",
        (HoldReason::Review | HoldReason::Unspecified, true) => "wait for a second look",
    }
}

/// Names of exceptions, singular and plural. An unlisted exception is shown by its code.
const RAISED: &[(ExceptionCode, &str, &str)] = &[
    (ExceptionCode::ShortPick, "Goods were not at their place", "Goods were not at their place"),
    (
        ExceptionCode::PromiseBroken,
        "An order lost the goods that it was promised",
        "Orders lost the goods that they were promised",
    ),
    (ExceptionCode::NodeUnreachable, "A site is silent", "Sites are silent"),
    (ExceptionCode::CutoffMissed, "An order missed its collection", "Orders missed their collection"),
    (ExceptionCode::OverReceipt, "More came than was ordered", "More came than was ordered"),
    (ExceptionCode::UnderReceipt, "Less came than was ordered", "Less came than was ordered"),
    (ExceptionCode::LateReceipt, "A delivery is late", "Deliveries are late"),
    (ExceptionCode::DamagedInTransit, "Goods came damaged", "Goods came damaged"),
    (ExceptionCode::TransferShort, "A transfer came short", "Transfers came short"),
    (ExceptionCode::InvoiceMismatch, "An invoice differs from its order", "Invoices differ from their orders"),
    (ExceptionCode::DuplicateInvoice, "An invoice came twice", "Invoices came twice"),
    (ExceptionCode::SettlementDifference, "A payout or bank line differs", "Payouts or bank lines differ"),
    (ExceptionCode::FeedGap, "Records of a site are lost", "Records of a site are lost"),
    (ExceptionCode::IntegrationFailed, "Another system failed", "Another system failed"),
    (ExceptionCode::StockoutRisk, "An item runs out", "Items run out"),
    (ExceptionCode::OverduePickup, "A pickup was not fetched", "Pickups were not fetched"),
    (ExceptionCode::ReturnFraudSuspected, "A return does not fit what was sold", "Returns do not fit what was sold"),
    (ExceptionCode::DocumentConflict, "Two documents have one number", "Documents share their numbers"),
    (ExceptionCode::LotExpired, "Goods are past their date", "Goods are past their date"),
    (ExceptionCode::UnitsUnidentified, "Units without their numbers", "Units without their numbers"),
    (ExceptionCode::CountVariance, "A count differs", "Counts differ"),
    (ExceptionCode::RefundExceeded, "More was refunded than was due", "More was refunded than was due"),
    (ExceptionCode::LossReported, "A loss was reported", "Losses were reported"),
    (ExceptionCode::TaxesDiffer, "An order's taxes differ from ours", "Taxes of orders differ from ours"),
    (ExceptionCode::PaymentMissing, "An order is not paid in full", "Orders are not paid in full"),
    (ExceptionCode::RefundNotPaid, "A refund did not reach the customer", "Refunds did not reach their customers"),
    (ExceptionCode::PaymentDisputed, "A payment is disputed", "Payments are disputed"),
    (ExceptionCode::Overpaid, "A customer paid too much", "Customers paid too much"),
    (ExceptionCode::ParcelReturned, "A parcel comes back undelivered", "Parcels come back undelivered"),
    (ExceptionCode::ParcelLost, "A carrier lost a parcel", "Carriers lost parcels"),
    (ExceptionCode::LabelRefused, "A carrier refuses a parcel", "Carriers refuse parcels"),
    (ExceptionCode::NotBooked, "Something can't be booked", "Things can't be booked"),
    (ExceptionCode::ReturnOverdue, "Exchanged goods have not come back", "Exchanged goods have not come back"),
    (ExceptionCode::GiftCardUnknown, "An unknown gift card was used", "Unknown gift cards were used"),
    (ExceptionCode::BarcodeShared, "Two items have one barcode", "Items share their barcodes"),
];

/// Name of the problem, singular and plural.
fn raised(code: ExceptionCode) -> (&'static str, &'static str) {
    let known = RAISED.iter().find(|(known, ..)| *known == code);
    known.map_or((code.code(), code.code()), |(_, one, many)| (one, many))
}

/// Name of the problem.
pub fn title(case: &Case) -> String {
    let number = case.subjects.len();
    let things = match case.cause {
        Cause::Held(reason) => {
            let reason = HoldReason::try_from(reason).unwrap_or_default();
            return match case.subjects.as_slice() {
                [one] => format!("Order {} {}", one.order_id, held(reason, false)),
                _ => format!("{number} orders {}", held(reason, true)),
            };
        }
        Cause::Raised(_) if case.is(ExceptionCode::NodeUnreachable) => {
            let silent = format!("{} is silent", case.node);
            let has = case.orders().len();
            return if has == 0 { silent } else { format!("{silent}, and has {} to ship", orders(has)) };
        }
        Cause::Raised(code) => {
            ExceptionCode::from_number(code).map_or(("Something is wrong", "Something is wrong"), raised)
        }
    };
    let is_of_payment = case.is(ExceptionCode::Overpaid) || case.is(ExceptionCode::PaymentMissing);
    match case.subjects.as_slice() {
        [one] if is_of_payment && !one.order_id.is_empty() => format!("{}: {}", things.0, one.order_id),
        [_] => things.0.to_owned(),
        _ => format!("{} ({number})", things.1),
    }
}

/// The proposal, its reason, and its button. An empty button means that the action is taken elsewhere.
pub struct Proposal {
    pub what: String,
    pub why: String,
    pub button: String,
}

fn proposal(what: impl Into<String>, why: impl Into<String>, button: impl Into<String>) -> Proposal {
    Proposal { what: what.into(), why: why.into(), button: button.into() }
}

pub fn release(reason: HoldReason, number: usize, node: &str) -> Proposal {
    let why = match reason {
        HoldReason::Payment => "Only once the payment is certain.",
        HoldReason::Fraud => "Only once somebody has looked at it.",
        HoldReason::Credit => "Finance did not let it go: you answer for it.",
        HoldReason::Address => "Only once the address is right.",
        HoldReason::Price => "Only if the customer may pay what the order says.",
        HoldReason::Review | HoldReason::Unspecified => "Money and goods stay as they are.",
    };
    let what = match (number, node) {
        (1, "") => "Let it go".to_owned(),
        (1, node) => format!("Let it go: {node} ships it"),
        (_, "") => "Let them go".to_owned(),
        (_, node) => format!("Let them go: {node} ships them"),
    };
    proposal(what, why, format!("Release {}", orders(number)))
}

pub fn moves(way: &OtherWay, number: usize, day: &str, more: &str) -> Proposal {
    let (them, arrive) = if number == 1 { ("it", "It arrives") } else { ("them", "All arrive") };
    let what = format!("Ship {them} from {}", names(way.sites.iter().map(String::as_str)));
    let when = match (day, way.is_later) {
        ("", _) => String::new(),
        (day, false) => format!("{arrive} by {day}, as promised. "),
        (day, true) => format!("{arrive} by {day}, later than promised. "),
    };
    let cost = if way.more_minor == 0 { "No more freight.".to_owned() } else { format!("{more} more freight.") };
    proposal(what, when + &cost, format!("Move {}", orders(number)))
}

pub fn wait(day: &str, number: usize) -> Proposal {
    proposal(format!("Wait: the goods are expected by {day}"), "Tell the customers.", format!("Let {number} wait"))
}

pub fn cancel(units: i64) -> Proposal {
    let why = "No site has the goods, and none are expected. What was paid for them is owed then.";
    proposal(format!("Cancel what nobody has: {}", units_of(units)), why, format!("Cancel {}", units_of(units)))
}

pub fn pay_back(number: usize) -> Proposal {
    let (them, button) =
        if number == 1 { ("it", "Pay it back".to_owned()) } else { ("them", format!("Pay back {number}")) };
    let why = "It goes back the way it was paid. Goods and price stay as they are.";
    proposal(format!("Pay {them} back: the price was paid before"), why, button)
}

pub fn paid_back(number: usize) -> String {
    format!("{}: the money goes back", orders(number))
}

pub fn settle(number: usize, text: &str) -> Proposal {
    proposal(
        "Close it, once it is settled",
        text,
        if number == 1 { "Close it".to_owned() } else { format!("Close {number}") },
    )
}

pub fn at_site(node: &str, closed_by: &str) -> Proposal {
    proposal(format!("{node} settles it"), format!("Closed by {closed_by}."), "")
}

pub fn refund_not_paid() -> Proposal {
    proposal("Open the order", "Its page says how the money goes back, and takes your confirmation.", "")
}

pub fn disputed() -> Proposal {
    let why = "Answer the bank at the payment provider. Refunds wait for an open dispute, and a lost one settles them.";
    proposal("Open the order", why, "")
}

pub fn look(node: &str) -> Proposal {
    let what = if node.is_empty() { "Have a look".to_owned() } else { format!("Call {node}") };
    proposal(what, "No other way is known now.", "")
}

pub fn closed_by(case: &Case) -> &'static str {
    match case.cause {
        Cause::Raised(code) => ExceptionCode::from_number(code).map_or("a person", ExceptionCode::closed_by),
        Cause::Held(_) => "a person",
    }
}

pub fn for_role(owner: &str) -> String {
    match Role::named(owner) {
        Some(_) => format!("For the {owner}"),
        None => String::new(),
    }
}

pub fn silent(silent: usize, nodes: usize) -> String {
    match (silent, nodes) {
        (0, nodes) => format!("All {nodes} sites are linked"),
        (1, nodes) => format!("1 of {nodes} sites is silent"),
        (silent, nodes) => format!("{silent} of {nodes} sites are silent"),
    }
}

pub fn standing(standing: NodeStanding) -> &'static str {
    match standing {
        NodeStanding::Unspecified => "It sells on from its own stock.",
        NodeStanding::Recovering => "It recovers: nothing is promised from it.",
        NodeStanding::Lost => "It was given up as lost.",
        NodeStanding::Unreported => "Its report after the restore is not in.",
    }
}

pub fn approvals(number: usize) -> String {
    match number {
        0 => APPROVE_NOTHING.to_owned(),
        1 => "1 waits for approval".to_owned(),
        number => format!("{number} wait for approval"),
    }
}

/// The goods of a refund, and how its money is paid back.
pub fn refund_for(refund: &PendingRefund) -> String {
    let units = units_of(refund.quantity);
    let about = match refund {
        PendingRefund { cancelled: true, .. } => "It is for cancelled goods.".to_owned(),
        PendingRefund { charge: 1.., .. } => "It is for a charge, such as delivery.".to_owned(),
        PendingRefund { goods_not_back: true, line, .. } => {
            format!("It is for an exchange, and the goods are not back yet: {units} of line {line}.")
        }
        PendingRefund { with_return: true, line, .. } => format!("{units} of line {line} came back."),
        PendingRefund { line, .. } => format!("The customer keeps the goods: {units} of line {line}."),
    };
    match refund.pays_order_id.as_str() {
        "" => about,
        paid => format!("{about} It pays for order {paid}."),
    }
}

pub fn refunded_before(amount: &str) -> String {
    format!("{amount} of this order were refunded before.")
}

/// Labels of a matter's approve and reject buttons.
pub fn decisions(kind: MatterKind, amount: &str) -> (String, &'static str) {
    match kind {
        MatterKind::Refund => (crate::order_pages::texts::approve(amount), "Reject"),
        MatterKind::Count => ("Book the differences".to_owned(), "Have it counted again"),
        MatterKind::Loss => (format!("Book {amount} as lost"), "All were found again"),
        MatterKind::Unspecified => (DECIDES.to_owned(), "Reject"),
    }
}

/// Transfers that wait to be released.
pub fn transfers(number: usize) -> String {
    if number == 1 { "1 transfer waits to go".to_owned() } else { format!("{number} transfers wait to go") }
}

pub fn from_to(source: &str, destination: &str) -> String {
    format!("{source} to {destination}")
}

/// `5 × MUG-BLUE, 2 × TOWEL and 3 more`.
pub fn goods(lines: &[(i64, &str)]) -> String {
    let lines: Vec<String> = lines.iter().map(|(units, item)| format!("{units} × {item}")).collect();
    names(lines.iter().map(String::as_str))
}

pub fn release_transfers(number: usize) -> String {
    if number == 1 { "Release it".to_owned() } else { "Release what is ticked".to_owned() }
}

pub fn released_transfers(number: usize) -> String {
    format!("{} released", count(to_i64(number), "transfer", "transfers"))
}

pub fn cancelled_transfers(number: usize) -> String {
    format!("{} cancelled", count(to_i64(number), "transfer", "transfers"))
}

pub fn sent_to(node: &str) -> String {
    format!("Sent to {node}")
}

pub const SITE_JUDGES: &str = "The site carries it out as soon as it is linked.";

pub fn waiting(units: i64, on: usize) -> String {
    format!("{} on {}", units_of(units), orders(on))
}

pub fn to_ship(number: i64) -> String {
    format!("{} to ship", count(number, "order", "orders"))
}

pub fn released(number: usize) -> String {
    format!("{} released", orders(number))
}

pub fn moved(number: usize) -> String {
    format!("{} moved", orders(number))
}

pub fn cancelled(number: usize) -> String {
    format!("Cancelled on {}", orders(number))
}

pub fn closed(number: usize) -> String {
    format!("{number} closed")
}

pub fn reopened(number: usize) -> String {
    format!("{number} open again")
}

pub fn others_not(number: usize, why: &str) -> String {
    format!("{number} not: {why}")
}
