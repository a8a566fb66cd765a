//! Texts of the pages of receipts and drawers.

use stockmesh_proto::feed::v1::{CashMoved, CashReason, TenderKind, TenderPart};

pub const RECEIPTS: &str = "Till receipts";
pub const DRAWER_COUNTS: &str = "Drawer counts";
pub const FILTER: &str = "Receipt number";
pub const NO_RECEIPTS: &str = "No till has sold anything yet.";
pub const NO_COUNTS: &str = "No drawer count is final yet.";
pub const UNSIGNED: &str = "A count that needs a signature shows once it is signed.";
pub const UNKNOWN: &str = "this receipt is not known here. A site that is offline sends its receipts when it is back";
pub const INCOMPLETE: &str = "Older receipts are still being read.";
pub const SHOW_ALL: &str = "Show all";
pub const REFUND: &str = "Refund";
pub const REFUNDS: &str = "Refunds";
pub const VOIDED: &str = "Voided";
pub const VOIDED_BY: &str = "Voided by";
pub const VOIDED_AT: &str = "Time of the void";
pub const MOVEMENTS: &str = "Latest pay-ins and pay-outs";
pub const KEPT: &str = "The customer kept the goods.";
pub const NO_RECEIPT: &str = "No receipt";

kit::texts! {
    receipt(number: &str) = "Receipt {number}";
    gift_card_sold(kind: &str, ending: &str) = "{kind} …{ending}";
    tax_at(percent: &str) = "Includes tax at {percent}";
    signed_by(person: &str) = "Signed by {person}";
    counted_before(person: &str, amount: &str) = "{person} counted {amount} before";
}

/// `Till 1` for the drawer `till-1`.
pub fn till(drawer: &str) -> String {
    kit::web::page::sentence(&drawer.replace('-', " "))
}

/// A marketplace's payment has its sale's id as its reference.
pub fn tender(part: &TenderPart, sale_id: &str) -> String {
    let kind = match part.kind() {
        TenderKind::Card if !sale_id.is_empty() && part.reference == sale_id => &part.card_text,
        TenderKind::Cash => "Cash",
        TenderKind::Card => "Card",
        TenderKind::GiftCard => "Gift card",
        TenderKind::StoreCredit => "Store credit",
        TenderKind::Exchange => "Exchange",
        TenderKind::Unspecified => "Other",
    };
    part.card.as_ref().map_or_else(|| kind.to_owned(), |card| gift_card_sold(kind, &card.ending))
}

pub fn cash_reason(moved: &CashMoved) -> &'static str {
    match (moved.reason(), moved.amount_minor < 0) {
        (CashReason::Safe, true) => "To the safe",
        (CashReason::Safe, false) => "From the safe",
        (CashReason::Purchase, _) => "Purchase",
        (CashReason::Float | CashReason::Other | CashReason::Unspecified, _) => "Other",
    }
}
