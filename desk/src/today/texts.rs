//! Texts of the Today page: cases, their proposals and their outcomes.

use std::collections::BTreeMap;

use desk_orders::orders::pages::with_money;
use desk_orders::orders::texts::units as units_of;
use kit::web::locale::Locale;
use kit::web::texts::{count, names};
use stockmesh_desk_core::cases::{Case, Cause, Document, OtherWay, Subject};
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::{NodeStanding, PendingRefund};
use stockmesh_proto::desk::v1::MatterKind;
use stockmesh_service::text::sentence;
use stockmesh_types::{ExceptionCode, Role};

pub use stockmesh_desk_core::alerts::name;

pub use super::advice::advice;
use super::board::Open;
use super::resolutions::Way;
use crate::alerts::subjects::Names;

pub const COORDINATOR: &str = "The order service";
pub const ORDER_TOTAL: &str = "As ordered, with charges and tax";
pub const FIRST_ORDERS: &str = "Only the oldest orders are shown in full. Decide on them to see the next.";
pub const CASES: &str = "Cases";
pub const BY_CUT_OFF: &str = "By cut-off";
pub const NO_CUT_OFF: &str = "No cut-off";
pub const OWNER: &str = "Responsible";
pub const MINE: &str = "Mine";
pub const EVERYONE: &str = "Everyone's";
pub const SITES: &str = "Sites";
pub const ALL_SITES: &str = "All sites";
pub const NO_CASES: &str =
    "Nothing needs attention. Held orders, lost goods and late sites are listed here, the most urgent first.";
pub const MORE: &str = "There are more cases than fit here: resolve some of them first.";
pub const BACKORDERS: &str = "Backordered items";
pub const INCOMPLETE: &str = "Incomplete";
pub const LACKS_APPROVALS: &str = "Some approvals can't be shown just now.";
pub const MORE_WAIT: &str = "More orders wait than are counted here, perhaps for other items.";
pub const OPEN: &str = "Open";
pub const SINCE: &str = "Since";

pub const SUBJECT: &str = "About";
pub const ACTIONS: &str = "Actions";
pub const RESOLUTION: &str = "Resolution";
pub const NO_NAMES: &str = "Leave out people's names.";
pub const OTHER_WAY: &str = "Resolved in another way?";
pub const MARK_RESOLVED: &str = "Mark as resolved";
pub const BACK: &str = "Back to Today";
pub const GONE: &str = "This is resolved already";
pub const NOTHING_TICKED: &str = "select at least one row";
pub const SETTLED: &str = "settled, says the person who closed it";
pub const WAITS_FOR_GOODS: &str = "the orders wait for goods that are expected";
pub const TAKEN_BACK: &str = "it was closed by mistake";

pub const SELECT: &str = "Select";
pub const NOTE: &str = "Note";
pub const DONE: &str = "Done";
pub const STAYS_IF_OPEN: &str = "The case stays here as long as its cause does.";
pub const NO_ACTION: &str = "choose an action";
pub const NOT_OFFERED: &str = "your role can't do this for this case";
pub const FOR_OWNER: &str = "Somebody with another role decides this.";
pub const SERIALS: &str = "Serial numbers";
pub const SERIALS_HINT: &str = "One for each unit, each on a line. For lots, request a count instead.";
pub const FOUND: &str = "Units found again";
pub const FOUND_HINT: &str = "Enter 0 if none turned up. The others are written off.";
pub const DECIDE_LOSS: &str = "Book found and lost units";
pub const REVIEW_COUNT: &str = "Review count";
pub const REQUEST_COUNT: &str = "Request count";
pub const HELD_GOODS: &str = "Decide about the held goods";
pub const ACCEPT_OR_REFUSE: &str = "Accept or refuse the goods";
pub const NEW_DATE: &str = "New expected date";
pub const NEW_DATE_HINT: &str = "For the overdue goods. Goods that are not due yet keep their date.";
pub const CHANGE_DATE: &str = "Change the expected date";
pub const DATE_CHANGED: &str = "Expected date changed";
pub const CLOSE_REST: &str = "Close the rest";

pub const YOU_ASKED: &str = "You asked: somebody else decides.";

pub fn decider_roles(locale: &Locale, approval: &Approval) -> String {
    let roles: Vec<_> = approval.decider_roles.iter().map(|role| locale.role(role)).collect();
    if roles.is_empty() { String::new() } else { format!("They need the role {}.", roles.join(" or ")) }
}

pub const CUSTOMER: &str = "Customer";
pub const SITE: &str = "Site";
pub const ORDER: &str = "Order";
pub const DETAILS: &str = "Details";
pub const REFUNDED_BEFORE: &str = "Refunded before";
pub const REJECT: &str = "Reject";
pub const REFUND_REJECTED: &str = "Refund rejected";

pub const TRANSFER: &str = "Transfer";
pub const NUMBER: &str = "Number";
pub const ITEMS: &str = "Items";
pub const REQUESTED: &str = "Requested";
pub const UNITS: &str = "Units";
pub const RELEASE_SELECTED: &str = "Release selected";
pub const CANCEL_SELECTED: &str = "Cancel selected";
pub const TRANSFERS_ALLOCATE: &str = "Releasing allocates the stock, and the source site ships it.";

kit::texts! {
    within(length: &str) = "in {length}";
    waiting(units: i64, on: usize) = "{} on {}", units_of(units), orders(on);
    to_ship(number: i64) = "{} to ship", count(number, "order", "orders");
    awaits_approval(amount: &str) = "Awaiting approval: {amount}";
    approve(amount: &str) = "Approve {amount}";
    refund_approved(amount: &str) = "Refund of {amount} approved";
    rest_closed(id: &str) = "Purchase order {id} closed";
    transfers(number: usize) = "{} to release", counted(number, "transfer", "transfers");
    from_to(locale: &Locale, source: &str, destination: &str) = "{} to {}", locale.site(source), locale.site(destination);
    transfers_done(number: usize, releases: bool) = "{} {}", counted(number, "transfer", "transfers"), if releases { "released" } else { "cancelled" };
    released(number: usize) = "{} released", orders(number);
    moved(number: usize) = "{} moved", orders(number);
    cancelled(number: usize) = "Cancelled on {}", orders(number);
    paid_back(number: usize) = "Overpayment refunded on {}", orders(number);
    closed(number: usize) = "{number} resolved";
    reopened(number: usize) = "{number} reopened";
}

fn counted(number: usize, one: &str, many: &str) -> String {
    count(i64::try_from(number).unwrap_or(i64::MAX), one, many)
}

fn orders(number: usize) -> String {
    counted(number, "order", "orders")
}

pub fn headline(cases: usize, to_approve: usize, at_risk: usize, until: Option<&str>) -> String {
    match until {
        _ if cases == 0 && to_approve > 0 => {
            format!("{} for you", counted(to_approve, "approval waits", "approvals wait"))
        }
        _ if cases == 0 => "Nothing waits for you".to_owned(),
        Some(until) if at_risk > 0 => {
            format!("{} cut-off unless you act by {until}", counted(at_risk, "order misses its", "orders miss their"))
        }
        _ => format!("{} for you", counted(cases, "case waits", "cases wait")),
    }
}

/// The name of a hold, and the condition for its release.
fn hold(reason: HoldReason) -> (&'static str, &'static str) {
    match reason {
        HoldReason::Payment => ("payment", "Only once the payment is certain."),
        HoldReason::Fraud => ("a fraud check", "Only once somebody has looked at it."),
        HoldReason::Credit => ("credit", "The credit check did not pass. Release it only if you accept the risk."),
        HoldReason::Address => ("an address check", "Only once the address is right."),
        HoldReason::Price => ("price approval", "Only if the customer may pay what the order says."),
        HoldReason::Review | HoldReason::Unspecified => ("review", "Money and goods stay as they are."),
    }
}

pub fn owner(role: &str) -> String {
    sentence(role)
}

pub fn close_rest_effect(missing: i64, claimed: i64) -> String {
    let orders = if claimed == 0 { String::new() } else { format!(" Customers' orders wait for {claimed} of them.") };
    format!("The site stops expecting the {} that have not arrived.{orders}", units_of(missing))
}

/// The details of a subject. A hold's note is a person's own text, so only its amounts are reworded.
pub fn description(locale: &Locale, known: &Names, subject: &Subject) -> String {
    let is_hold = subject.exception == 0 && subject.topic.document.is_empty();
    if is_hold {
        with_money(locale, &subject.text, &subject.currency_code)
    } else {
        known.description(locale, &subject.topic, &subject.text)
    }
}

/// Problems that share the code of a failed integration, but not its name.
const OPERATIONS: [(Document<'static>, &str); 3] = [
    (Document::Setup, "A service or setting needs attention"),
    (Document::Backups, "No good backup"),
    (Document::Machine, "A machine needs attention"),
];

/// Name of the problem.
pub fn title(locale: &Locale, case: &Case) -> String {
    let name = match case.cause {
        Cause::Held(reason) => {
            let (reason, _) = hold(HoldReason::try_from(reason).unwrap_or_default());
            return match case.subjects.as_slice() {
                [one] => format!("Order {} is on hold for {reason}", one.order_id),
                many => format!("{} orders are on hold for {reason}", many.len()),
            };
        }
        Cause::Raised(_) if case.subjects.iter().all(|subject| subject.topic.is_shop_order()) => {
            "A shop's order needs attention"
        }
        Cause::Raised(_) if case.is(ExceptionCode::NodeUnreachable) => {
            let (offline, has) = (format!("{} is offline", locale.site(&case.node)), case.orders().len());
            return if has == 0 { offline } else { format!("{offline}, and has {} to ship", orders(has)) };
        }
        Cause::Raised(code) => {
            let is_about = |document| case.subjects.iter().all(|one| Document::of(&one.topic.document) == document);
            OPERATIONS.iter().find(|(document, _)| is_about(*document)).map_or(name(code), |(_, name)| *name)
        }
    };
    let is_of_payment = [ExceptionCode::Overpaid, ExceptionCode::PaymentMissing, ExceptionCode::RefundNotPaid]
        .into_iter()
        .any(|code| case.is(code));
    match case.subjects.as_slice() {
        [one] if is_of_payment && !one.order_id.is_empty() => format!("{name}: {}", one.order_id),
        [_] => name.to_owned(),
        many => format!("{name} ({})", many.len()),
    }
}

/// The first of a case's descriptions.
pub fn about(locale: &Locale, known: &Names, case: &Case) -> String {
    let mut texts = case.subjects.iter().filter(|of| !of.text.is_empty());
    let Some(first) = texts.next() else { return String::new() };
    let text = description(locale, known, first);
    match texts.count() {
        0 => text,
        more => format!("{text} ({more} more)"),
    }
}

/// The proposal, its reason, and its button. An empty button means that the action is taken elsewhere.
pub struct Proposal {
    pub what: String,
    pub why: String,
    pub button: String,
}

pub fn proposal(locale: &Locale, Open { case, way, .. }: &Open) -> Proposal {
    let of =
        |what: &str, why: &str, button: &str| Proposal { what: what.into(), why: why.into(), button: button.into() };
    let (node, number) = (locale.site(&case.node), case.orders().len());
    match way {
        Way::Release(HoldReason::Payment) => of(
            "Wait for the payment",
            "Record it on the order's page, or match its bank line: the hold then ends by itself.",
            &format!("Release {} unpaid", orders(number)),
        ),
        Way::Release(HoldReason::Price) => {
            of("Approve the prices", hold(HoldReason::Price).1, &format!("Approve {}", orders(number)))
        }
        Way::Release(reason) => {
            let ships = if node.is_empty() { String::new() } else { format!(", and ship from {node}") };
            of(&format!("Release the hold{ships}"), hold(*reason).1, &format!("Release {}", orders(number)))
        }
        Way::Move(other) => {
            let sites: Vec<String> = other.sites.iter().map(|site| locale.site(site)).collect();
            let what = format!("Ship from {}", names(sites.iter().map(String::as_str)));
            of(&what, &effect_of_move(locale, other), &format!("Move {}", orders(number)))
        }
        Way::Wait(day) => of(
            &format!("Wait: the goods are expected by {}", locale.day(day)),
            "Tell the customers.",
            &format!("Let {number} wait"),
        ),
        Way::Cancel => {
            let units = units_of(case.subjects.iter().map(|subject| subject.units).sum());
            let why = "No site has the goods, and none are expected. Any payment for them is then to refund.";
            of(&format!("Cancel the {units} out of stock"), why, &format!("Cancel {units}"))
        }
        Way::PayBack => {
            let why = "It goes back the way it was paid. Goods and price stay as they are.";
            of("Refund the overpayment", why, &format!("Refund {}", orders(number)))
        }
        Way::Settle => {
            let why = Role::named(&case.owner).map(|_| format!("For the {}", case.owner)).unwrap_or_default();
            of(
                "Mark it as resolved once it is dealt with",
                &why,
                &format!("Resolve {}", counted(case.subjects.len(), "problem", "problems")),
            )
        }
        Way::Look => {
            let code = if let Cause::Raised(code) = case.cause { code } else { 0 };
            // A bank transfer must not be advised for other refunds of the same case.
            let usual = case.subjects.iter().find(|one| Document::of(&one.topic.document) != Document::AccountRefund);
            let (what, why) = advice(code, usual.or(case.subjects.first()).unwrap_or(&Subject::default()));
            of(what, why, "")
        }
    }
}

fn effect_of_move(locale: &Locale, way: &OtherWay) -> String {
    let promised = if way.is_later { "later than promised" } else { "as promised" };
    let day = locale.day(&way.delivery_date);
    let when = if day.is_empty() { day } else { format!("Delivery by {day}, {promised}. ") };
    let more = locale.decimal(&format!("{}.{:02}", way.more_minor / 100, way.more_minor % 100));
    format!("{when}{} more freight.", if way.more_minor == 0 { "No" } else { &more })
}

pub fn offline(offline: usize, nodes: usize) -> String {
    match offline {
        0 if nodes == 1 => "The site is online".to_owned(),
        0 if nodes == 2 => "Both sites are online".to_owned(),
        0 => format!("All {nodes} sites are online"),
        1 => format!("1 of {nodes} sites is offline"),
        _ => format!("{offline} of {nodes} sites are offline"),
    }
}

pub fn standing(standing: NodeStanding) -> &'static str {
    match standing {
        NodeStanding::Unspecified => "It keeps selling from its own stock.",
        NodeStanding::Recovering => "It is recovering, and gets no orders meanwhile.",
        NodeStanding::Lost => "It was given up as lost.",
        NodeStanding::Unreported => "It has not reported since the restore.",
    }
}

pub fn approvals(number: usize) -> String {
    match number {
        0 => "Nothing to approve".to_owned(),
        1 => "1 waits for approval".to_owned(),
        number => format!("{number} wait for approval"),
    }
}

/// The money at stake in an approval, or else its units.
pub fn amount(locale: &Locale, approval: &Approval) -> String {
    let money = approval.amount.as_ref().map(|money| locale.money(money.minor, &money.currency_code));
    money.unwrap_or_else(|| units_of(approval.quantity))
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

/// Labels of a matter's approve and reject buttons.
pub fn decisions(kind: MatterKind, amount: &str) -> (String, &'static str) {
    match kind {
        MatterKind::Refund | MatterKind::Unspecified => (approve(amount), REJECT),
        MatterKind::Count => ("Approve count".to_owned(), "Request recount"),
        MatterKind::Loss => (format!("Write off {amount}"), "Mark all as found"),
    }
}

/// `5 × Blue mug, 2 × Towel and 3 more`.
pub fn goods(lines: &[(i64, &str)], item_names: &BTreeMap<String, String>) -> String {
    let line = |&(units, item): &(i64, &str)| {
        format!("{units} × {}", item_names.get(item).filter(|name| !name.is_empty()).map_or(item, String::as_str))
    };
    let lines: Vec<String> = lines.iter().map(line).collect();
    names(lines.iter().map(String::as_str))
}
