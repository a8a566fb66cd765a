//! The money on an order's page: the charged, refunded, paid and open amounts.

use kit::web::locale::Locale;
use kit::web::{Cell, Table, Tone, badge, card};
use maud::{Html, html};
use stockmesh_desk_core::payments::{Kind, Step, named_refund};
use stockmesh_proto::common::v1::OrderAccount;
use stockmesh_proto::convert::{WAIVER_PREFIX, principal_text};
use stockmesh_proto::coordinator::v1::Refund;
use stockmesh_proto::desk::v1::{OrderMoney, OrderStory};
use stockmesh_types::Terms;

use super::actions::Subject;
use super::texts as say;
use crate::orders::forms::order_address;
use crate::orders::texts::STATUS;
use crate::payments::{Leg, To};

/// A row of an order's account.
struct Entry {
    description: Cell,
    time_ms: Option<i64>,
    status: Cell,
    minor: i64,
}

/// Goods or charge that a refund is for.
fn refund_subject(subject: &Subject<'_>, refund: &Refund) -> String {
    if refund.cancelled {
        return say::OF_CANCELLED.to_owned();
    }
    let charge = subject.standing.refunds.charges.iter().find(|charge| charge.charge == refund.charge);
    match charge.filter(|_| refund.charge > 0) {
        Some(charge) => say::charge(charge.kind()).to_owned(),
        None => subject.units(refund.line, refund.quantity),
    }
}

/// Kind of a refund, and its approver.
fn refund_status(subject: &Subject<'_>, refund: &Refund) -> Cell {
    let used_minor = subject.trail.credited.get(&named_refund(&refund.refund_id, &refund.node));
    let way = match (refund.pays_order_id.as_str(), refund.with_return || refund.cancelled || refund.charge > 0) {
        _ if refund.refund_id.starts_with(WAIVER_PREFIX) => say::WAIVED.to_owned(),
        ("", true) => say::GRANTED.to_owned(),
        ("", false) => format!("{}, {}", say::GRANTED, say::KEEPS),
        (order, _) => say::pays_other(used_minor.map(|minor| subject.money(*minor)).as_deref(), order),
    };
    let approved = refund.people.as_ref().and_then(|people| people.approved_by.as_ref());
    Cell::text(way).note(approved.map(|person| say::approved_by(&principal_text(Some(person)))).unwrap_or_default())
}

/// Describes where a part of a refund is paid to.
pub(super) fn place(leg: &Leg, locale: &Locale) -> String {
    match &leg.to {
        To::Payment(payment) => say::back::payment(payment.kind.word(), &locale.site(&payment.site), &payment.order_id),
        To::Order(old) => say::back::order(&old.order_id),
        To::Outside => say::back::OUTSIDE.to_owned(),
    }
}

/// Parts of refunds, each with the payment that gets it.
fn payouts(subject: &Subject<'_>, order_id: &str) -> Html {
    let status = |leg: &Leg| {
        let (tone, text) = match (leg.command.step, &leg.to) {
            (Step::Done, _) if leg.command.is_settled_by_dispute() => (Tone::Neutral, say::back::BY_DISPUTE),
            (Step::Done, To::Payment(payment)) if payment.kind == Kind::Waived => (Tone::Neutral, say::back::SET_OFF),
            (Step::Done, To::Order(old)) if subject.trail.disputed.contains(&old.order_id) => {
                (Tone::Care, say::back::DISPUTED)
            }
            (Step::Done, To::Order(old)) if !old.is_paid_elsewhere => (Tone::Info, say::back::ON_ITS_WAY),
            (Step::Done, _) => (Tone::Fine, say::back::PAID),
            (Step::Waiting, _) => (Tone::Info, say::back::ON_ITS_WAY),
            (Step::ByHand, _) => (Tone::Care, say::back::WAITS),
            (Step::Refused, _) => (Tone::Stop, say::back::REFUSED),
        };
        let cell = Cell::markup(badge(tone, text));
        if leg.granted_for() == order_id { cell } else { cell.note(say::back::granted_for(leg.granted_for())) }
    };
    let table = Table::<Leg>::new()
        .column(say::back::TO, |leg| Cell::text(place(leg, subject.locale)))
        .column(say::DATE, |leg| Cell::time(leg.command.created_ms))
        .column(STATUS, status)
        .column(say::AMOUNT, |leg| Cell::money(leg.command.amount_minor, &subject.standing.refunds.currency_code));
    card(say::back::TITLE, table.render(subject.locale, &subject.trail.legs))
}

/// The money of an order that waits for its first payment, although its terms count it as paid.
pub fn unpaid(money: OrderMoney) -> OrderMoney {
    let owed_minor = money.charged_minor - money.credited_minor;
    OrderMoney { by_terms: false, captured_minor: 0, refunded_minor: 0, owed_minor, ..money }
}

/// The headline's sums: due, paid and open.
fn sums(account: &OrderAccount, money: Option<&OrderMoney>, has_rise: bool) -> (i64, i64, i64) {
    // The desk knows what was really paid, where payments were added to the order or a rise was not collected.
    if let Some(money) = money.filter(|money| !money.by_terms || has_rise) {
        let due = money.charged_minor - money.credited_minor;
        return (due, money.captured_minor - money.refunded_minor, money.owed_minor);
    }
    let due = account.charged_minor - account.cancelled_minor - account.allowed_minor - account.returned_minor;
    // The coordinator counts a refund as paid once it is granted.
    let unpaid = money.map_or(0, |money| money.refunding_minor);
    (due, account.received_minor - account.refunded_minor + unpaid, account.open_minor - unpaid)
}

/// The cards of the order's account and of its refunds.
pub fn cards(subject: &Subject<'_>, story: &OrderStory, money: Option<&OrderMoney>) -> Html {
    let (refunds, trail, order_id) = (&subject.standing.refunds, subject.trail, story.order_id.as_str());
    let Some(account) = refunds.account else { return html! {} };
    let mut entries = Vec::new();
    let mut add = |description, time_ms, status, minor| entries.push(Entry { description, time_ms, status, minor });
    let terms = if subject.paid_here.is_none() { say::terms(subject.standing.terms()) } else { "" };
    add(Cell::text(say::ORDERED), Some(story.placed_time_ms), Cell::text(terms), account.charged_minor);
    for source in &trail.sources {
        let link = Cell::markup(
            html! { span { a href=(order_address(&source.order_id)) { (say::goods_of(&source.order_id)) } } },
        );
        add(link, None, Cell::text(say::payment_state("captured")), source.amount_minor);
    }
    for payment in money.iter().flat_map(|money| &money.payments) {
        let note = [&payment.trouble, &payment.reason].into_iter().find(|note| !note.is_empty());
        let state = match (payment.kind.as_str(), payment.state.as_str()) {
            _ if !payment.approved_by.is_empty() => say::APPROVED,
            // Nobody declines a transfer: its match with a bank line was undone.
            ("transfer", "refused") => say::TAKEN_BACK,
            (_, state) => say::payment_state(state),
        };
        let status = Cell::text(state).note(note.unwrap_or(&payment.reference));
        add(Cell::text(say::payment(&payment.kind)), Some(payment.created_time_ms), status, payment.amount_minor);
    }
    if account.cancelled_minor != 0 {
        add(Cell::text(say::CANCELLED), None, Cell::default(), -account.cancelled_minor);
    }
    for refund in &refunds.refunds {
        let (description, minor) = (refund_subject(subject, refund), refund.amount.as_ref().map_or(0, |it| it.minor));
        add(Cell::text(description), Some(refund.committed_time_ms), refund_status(subject, refund), -minor);
    }
    let table = Table::<Entry>::new()
        .column(say::DESCRIPTION, |entry| entry.description.clone())
        .column(say::DATE, |entry| entry.time_ms.map(Cell::time).unwrap_or_default())
        .column(STATUS, |entry| entry.status.clone())
        .column(say::AMOUNT, |entry| Cell::money(entry.minor, &refunds.currency_code));
    let (due, paid, open) = sums(&account, money, trail.unreceived_minor > 0);
    let open = open - trail.owed_elsewhere_minor(order_id);
    let open = open + subject.waived_part(-open - money.map_or(0, |money| money.refunding_minor));
    // The desk hears of an addition a moment after the coordinator.
    let is_behind = story.lines.len() < subject.standing.status.lines.len();
    let headline = match open {
        0 if is_behind => subject.money(due),
        // Only finance knows what is paid of an invoice.
        1.. if subject.paid_here.is_none() && subject.standing.terms() == Terms::OnAccount => {
            say::by_invoice(&subject.money(due))
        }
        // The customer has had credit for goods that they had not paid.
        1.. if paid < 0 => say::is_unpaid(&subject.money(open)),
        _ => say::money(open, &subject.money(due), &subject.money(paid), &subject.money(-open)),
    };
    html! {
        (card(&headline, table.render(subject.locale, &entries)))
        @if !trail.legs.is_empty() { (payouts(subject, order_id)) }
    }
}
