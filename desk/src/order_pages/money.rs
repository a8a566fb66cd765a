//! The account section of an order's page: the charged, refunded, paid and open amounts.

use kit::web::request::encoded;
use kit::web::service_client::ServiceClient;
use maud::{Markup, html};
use stockmesh_desk_core::payments::{Step, named_refund};
use stockmesh_proto::common::v1::{ChargeKind, OrderAccount};
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::coordinator::v1::Refund;
use stockmesh_proto::desk::v1::{OrderMoney, OrderStory};

use super::actions::{Action, Subject};
use super::texts as say;
use crate::orders::texts as order_texts;
use crate::payments::{Leg, To};

/// Goods or charge that a refund is for.
fn what_for(subject: &Subject<'_>, refund: &Refund) -> String {
    if refund.cancelled {
        return say::OF_CANCELLED.to_owned();
    }
    let charge = subject.standing.refunds.charges.iter().find(|charge| charge.charge == refund.charge);
    match charge.filter(|_| refund.charge > 0) {
        Some(charge) => say::charge(ChargeKind::try_from(charge.kind).unwrap_or_default()).to_owned(),
        None => subject.units(refund.line, refund.quantity),
    }
}

/// How a refund was given, and by whom.
fn how(subject: &Subject<'_>, refund: &Refund) -> String {
    let used_minor = subject.trail.credited.get(&named_refund(&refund.refund_id, &refund.node));
    let way = match (refund.pays_order_id.as_str(), refund.with_return || refund.cancelled || refund.charge > 0) {
        ("", true) => say::GRANTED.to_owned(),
        ("", false) => format!("{}, {}", say::GRANTED, say::KEEPS),
        (order, _) => say::pays_other(used_minor.map(|minor| subject.money(*minor)).as_deref(), order),
    };
    let approved = refund.people.as_ref().and_then(|people| people.approved_by.as_ref());
    match approved {
        Some(person) => format!("{way}, {}", say::approved_by(&principal_text(Some(person)))),
        None => way,
    }
}

/// Describes where a part of a refund is paid to.
pub(super) fn place(leg: &Leg) -> String {
    match &leg.to {
        To::Payment(payment) => say::back::payment(payment.kind.word(), &payment.site, &payment.order_id),
        To::Order(old) => say::back::order(&old.order_id),
        To::Outside => say::back::OUTSIDE.to_owned(),
    }
}

/// Parts of refunds, each with the payment that gets it.
fn going_back(subject: &Subject<'_>, order_id: &str) -> Markup {
    let state = |leg: &Leg| match (leg.command.step, &leg.to) {
        (Step::Done, _) if leg.command.is_settled_by_dispute() => say::back::BY_DISPUTE,
        (Step::Done, To::Order(old)) if subject.trail.disputed.contains(&old.order_id) => say::back::DISPUTED,
        (Step::Done, To::Order(old)) if !old.is_paid_elsewhere => say::back::ON_ITS_WAY,
        (Step::Done, _) => say::back::PAID,
        (Step::Waiting, _) => say::back::ON_ITS_WAY,
        (Step::ByHand, _) => say::back::WAITS,
        (Step::Refused, _) => say::back::REFUSED,
    };
    let [when, to, stands, worth] = say::back::COLUMNS;
    html! {
        section {
            h2 { (say::back::TITLE) }
            table.even {
                thead { tr { th { (when) } th { (to) } th { (stands) } th.number { (worth) } } }
                @for leg in &subject.trail.legs {
                    tr {
                        td { (subject.locale.time(leg.command.created_ms)) }
                        td { (place(leg)) }
                        td {
                            (state(leg))
                            @if leg.granted_for() != order_id { " " small { (say::back::granted_for(leg.granted_for())) } }
                        }
                        td.number { (subject.money(leg.command.amount_minor)) }
                    }
                }
            }
        }
    }
}

/// The money of an order that waits for its first payment, although its terms count it as paid.
pub fn unpaid(money: OrderMoney) -> OrderMoney {
    let owed_minor = money.charged_minor - money.credited_minor;
    OrderMoney { by_terms: false, captured_minor: 0, refunded_minor: 0, owed_minor, ..money }
}

/// The headline's sums: due, paid and open.
fn sums(account: &OrderAccount, money: Option<&OrderMoney>) -> (i64, i64, i64) {
    // The desk knows what was really paid, where payments were added to the order.
    if let Some(money) = money.filter(|money| !money.by_terms) {
        let due = money.charged_minor - money.credited_minor;
        return (due, money.captured_minor - money.refunded_minor, money.owed_minor);
    }
    let due = account.charged_minor - account.cancelled_minor - account.allowed_minor - account.returned_minor;
    // The coordinator counts a refund as paid once it is granted.
    let unpaid = money.map_or(0, |money| money.refunding_minor);
    (due, account.received_minor - account.refunded_minor + unpaid, account.open_minor - unpaid)
}

/// The section of the page.
pub fn money(subject: &Subject<'_>, story: &OrderStory, known: Option<&OrderMoney>) -> Markup {
    let (refunds, locale) = (&subject.standing.refunds, subject.locale);
    let Some(account) = refunds.account else { return html! {} };
    let amount = |minor| subject.money(minor);
    let (due, paid, open) = sums(&account, known);
    let (trail, order_id) = (subject.trail, story.order_id.as_str());
    let open = open - trail.owed_elsewhere_minor(order_id);
    let headline = say::money(open, &amount(due), &amount(paid), &amount(-open));
    let payments = known.map(|known| known.payments.as_slice()).unwrap_or_default();
    let [when, what, way, worth] = say::MONEY;
    html! {
        section {
            h2 { (headline) }
            table.even {
                thead { tr { th { (when) } th { (what) } th { (way) } th.number { (worth) } } }
                tr {
                    td { (locale.time(story.placed_time_ms)) }
                    td { (say::ORDERED) }
                    td { @if subject.paid_here.is_none() { (say::terms(subject.standing.terms())) } }
                    td.number { b { (amount(account.charged_minor)) } }
                }
                @for source in &trail.sources {
                    tr {
                        td {}
                        td { a href=(format!("/orders/{}", encoded(&source.order_id))) { (say::goods_of(&source.order_id)) } }
                        td { (say::payment_state("captured")) }
                        td.number { (amount(source.amount_minor)) }
                    }
                }
                @for payment in payments {
                    tr {
                        td { (locale.time(payment.created_time_ms)) }
                        td { (say::payment(&payment.kind)) }
                        td {
                            (say::payment_state(&payment.state)) " "
                            small {
                                @if !payment.trouble.is_empty() { (payment.trouble) }
                                @else if !payment.reason.is_empty() { (payment.reason) }
                                @else { (payment.reference) }
                            }
                        }
                        td.number { (amount(payment.amount_minor)) }
                    }
                }
                @if account.cancelled_minor != 0 {
                    tr { td {} td { (say::WILL_NOT_COME) } td {} td.number { (amount(-account.cancelled_minor)) } }
                }
                @for refund in &refunds.refunds {
                    tr {
                        td { (locale.time(refund.committed_time_ms)) }
                        td { (what_for(subject, refund)) }
                        td { (how(subject, refund)) }
                        td.number { (amount(-refund.amount.as_ref().map_or(0, |amount| amount.minor))) }
                    }
                }
            }
        }
        @if !trail.legs.is_empty() { (going_back(subject, order_id)) }
    }
}

/// Forms for an amount that the customer owes: paid at a till, or waived. `None`: nothing is owed, or the person may do neither.
pub fn owes(story: &OrderStory, can_waive: bool, subject: &Subject<'_>, client: &ServiceClient) -> Option<Markup> {
    let minor = subject.unpaid_minor();
    let takes = Action::TakeAtTill { site: String::new(), by_card: false, minor }.is_allowed(client);
    let waives = can_waive && Action::Waive { minor, why: String::new() }.is_allowed(client);
    if minor <= 0 || !(takes || waives) {
        return None;
    }
    let (url, amount) = (format!("/orders/{}/do", encoded(&story.order_id)), subject.money(minor));
    let field = html! {
        label { (say::AMOUNT) " " input.few name="amount" inputmode="decimal" value=(amount) required; }
    };
    Some(html! {
        details name="act" {
            summary { (say::owes(&amount)) }
            @if takes {
                form action=(url) {
                    input type="hidden" name="do" value="till";
                    p { b { (say::AT_TILL) } }
                    (field)
                    label { (say::WAY) " "
                        select name="way" { @for (way, text) in say::WAYS { option value=(way) { (text) } } }
                    }
                    label { (say::SITE) " " input name="site" maxlength="64" required; }
                    button { (order_texts::SEE) }
                }
            }
            @if waives {
                form action=(url) {
                    input type="hidden" name="do" value="waive";
                    p { b { (say::WAIVE) } }
                    (field)
                    label { (say::WHY) " " input name="why" maxlength="200" required; }
                    button { (order_texts::SEE) }
                }
            }
        }
    })
}
