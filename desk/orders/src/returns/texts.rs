//! Texts of returns, of the return risk, and of reviews.

use kit::web::Tone;
use kit::web::locale::Locale;
use kit::web::texts::count;
use stockmesh_office_proto::v1::return_review::Action;
use stockmesh_office_proto::v1::{
    ListedReturnState, ReturnReviewState, ReturnRisk, ReturnRiskLevel, ReturnRiskReason, ReturnRiskSignal,
};
use stockmesh_proto::feed::v1::Disposition;

pub const LABEL: &str = "Return label";
pub const LABEL_COSTS: &str = "The carrier bills you for a label.";
pub const BUY_LABEL: &str = "Buy return label";
pub const LABEL_BOUGHT: &str = "The label is ready.";
pub const LABEL_IS_SHOWN: &str = "The customer can also download it from their order page.";
pub const DOWNLOAD_LABEL: &str = "Download label";
pub const DOWNLOAD_INVOICE: &str = "Download commercial invoice";
pub const NO_LABEL: &str = "This return has no label.";
pub const RETURNS: &str = "Returns";
pub const RETURN: &str = "Return";
pub const FILTER: &str = "Find by return or receipt number";
pub const NO_RETURNS: &str = "No returns yet. A return starts on its order's page, or at a till.";
pub const FIND_ORDER: &str = "Find an order";
pub const INCOMPLETE: &str = "Earlier returns are still being read, so the list and its counts are incomplete.";
pub const CUSTOMER: &str = "Customer";
pub const PURCHASE: &str = "Purchase";
pub const NO_RECEIPT: &str = "No receipt";
pub const SOURCES: [(&str, &str); 3] = [("order", "Order"), ("till", "Till sale"), ("no-receipt", NO_RECEIPT)];
pub const SITE: &str = "Site";
pub const ANY_SITE: &str = "Any site";
pub const OPENED: &str = "Opened";
pub const UNITS: &str = "Units";
pub const REFUNDED: &str = "Refunded";
pub const ITEMS: &str = "Items";
pub const REASON: &str = "Reason";
pub const RECEIVED: &str = "Received";
pub const NOT_BACK: &str = "Not back";
pub const INSPECTION: &str = "Inspection";
pub const WRONG_GOODS: &str = "Not the goods that were shipped";
pub const DETAILS: &str = "Details";
pub const EXPECTED_BY: &str = "Expected by";
pub const NEXT: &str = "Next step";
pub const STEPS: [&str; 3] = ["Receive", "Inspect", "Refund"];
pub const CANCEL: &str = "Cancel return";
pub const CANCEL_EFFECT: &str = "No site expects the outstanding goods any more. Stock and payments do not change.";
pub const CANCELLED: &str = "Return cancelled";
pub const ALL_CUSTOMERS: &str = "Show all customers";
pub const SHOW_ALL: &str = "Show all";
pub const RISK: &str = "Return risk";
pub const NO_SIGNALS: &str = "Nothing in their orders raises the score.";
pub const NEEDS_SECOND: &str = "Returns, refunds for goods and exchanges need approval by a second person.";
pub const WAITS: &str = "It awaits approval by a second person";
pub const WAITS_BECAUSE: &str = "The customer's return risk is high. It is carried out once somebody approves it.";
pub const HELD_BACK: &str =
    "the customer's return risk is high, so this waits on Today for a second person, whose approval carries it out";
pub const THE_CUSTOMER: &str = "The customer";
pub const NO_REVIEW: &str = "there is no such request";
pub const ID_TOO_LONG: &str = "the document's id is too long";

kit::texts! {
    title(number: &str) = "{RETURN} {number}";
    till_sale(sale: &str) = "Receipt {}", stockmesh_proto::till::receipt_number(sale);
    of_customer(name: &str) = "Returns of {name}.";
    standing(expected: &str, to_inspect: &str, to_refund: &str) = "{expected} expected, {to_inspect} to inspect, {to_refund} to refund";
    refund(goods: &str) = "Refund {goods}";
    decided_by(name: &str) = "{name} has decided this already";
    points(points: i64) = "+{points}";
}

pub fn state(state: ListedReturnState) -> (Tone, &'static str) {
    match state {
        ListedReturnState::Expected | ListedReturnState::Unspecified => (Tone::Info, "Expected"),
        ListedReturnState::ToInspect => (Tone::Care, "To inspect"),
        ListedReturnState::ToRefund => (Tone::Care, "To refund"),
        ListedReturnState::Done => (Tone::Fine, "Done"),
        ListedReturnState::Expired => (Tone::Neutral, "Expired"),
        ListedReturnState::Cancelled => (Tone::Neutral, "Cancelled"),
    }
}

pub fn next_step(state: ListedReturnState) -> &'static str {
    match state {
        ListedReturnState::Expected | ListedReturnState::Unspecified => {
            "The customer sends or brings the goods, with the return's number."
        }
        ListedReturnState::ToInspect => {
            "The site that has the goods inspects them, and decides whether they are sold again."
        }
        ListedReturnState::ToRefund => "The goods are inspected, and the customer waits for the refund.",
        ListedReturnState::Done => "Nothing is outstanding.",
        ListedReturnState::Expired => "Nothing came back in time. Sites still take late goods.",
        ListedReturnState::Cancelled => "The return was cancelled, and nothing came back.",
    }
}

pub fn disposition(disposition: Disposition) -> &'static str {
    match disposition {
        Disposition::Resale => "for resale",
        Disposition::Refurbish => "to refurbish",
        Disposition::Liquidate => "to liquidate",
        Disposition::ReturnToVendor => "back to the supplier",
        Disposition::WriteOff => "written off",
        Disposition::Unspecified => "inspected",
    }
}

pub fn score(risk: &ReturnRisk) -> (Tone, String) {
    let (tone, level) = match risk.level() {
        ReturnRiskLevel::High => (Tone::Stop, "High"),
        ReturnRiskLevel::Medium => (Tone::Care, "Medium"),
        ReturnRiskLevel::Low | ReturnRiskLevel::Unspecified => (Tone::Fine, "Low"),
    };
    (tone, format!("{level}, {} of 100", risk.score))
}

pub fn basis(risk: &ReturnRisk) -> String {
    let (shipped, orders) = (count(risk.shipped_units, "unit", "units"), count(risk.orders, "order", "orders"));
    format!("{} of {shipped} returned or expected back, from {orders}.", risk.returned_units)
}

pub fn reason(reason: &ReturnRiskReason, risk: &ReturnRisk, locale: &Locale) -> String {
    let (orders, money) = (count(reason.orders, "order", "orders"), |minor| locale.money(minor, &risk.currency_code));
    match reason.signal() {
        ReturnRiskSignal::ReturnRate => format!("Most goods come back, on {orders}"),
        ReturnRiskSignal::ReturnedValue => {
            format!("Goods for {} of {} come back", money(risk.returned_minor), money(risk.shipped_minor))
        }
        ReturnRiskSignal::WrongGoods => format!("Other goods came back than were shipped, on {orders}"),
        ReturnRiskSignal::GoodsNotBack => format!("Exchanged goods are not back after 30 days, on {orders}"),
        ReturnRiskSignal::RefundsWithoutReturn => format!("Refunds without a return, on {orders}"),
        ReturnRiskSignal::Unspecified => orders,
    }
}

pub fn review(action: &Action, order_id: &str) -> String {
    let kind = match action {
        Action::PlannedReturn(_) => RETURN,
        Action::Refund(refund) if refund.with_return => "Refund for returned goods",
        Action::Refund(_) => "Refund without return",
        Action::Exchange(_) => "Exchange",
    };
    format!("{kind}, order {order_id}")
}

pub fn sent_before(state: ReturnReviewState) -> &'static str {
    match state {
        ReturnReviewState::Done => "this was approved and carried out already",
        ReturnReviewState::Rejected => "this was requested before, and rejected",
        ReturnReviewState::Failed => "this was requested before, and could not be carried out",
        _ => "another request with the same id waits for approval",
    }
}

pub const TO_PAY: &str = "The refund is approved, and has yet to be paid.";
pub const SEE_ORDER: &str = "Open the order";
