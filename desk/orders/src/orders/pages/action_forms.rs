//! The forms of an order's actions, and the handlers that preview and carry them out.

use axum::extract::{Path, State};
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, is_down};
use kit::web::{Field, Reply, action};
use maud::{Html, html};
use stockmesh_desk_core::cases::check_lines_seen;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_types::{Principal, Reason, Reject};

use super::actions::{Action, Subject, refund_id};
use super::view::OrderView;
use super::{GET, amend, return_form, texts as say};
use crate::orders::forms::{Forms, Route, UNITS};
use crate::orders::history::Stories;
use crate::payments::ADD;
use crate::{exchanges, returns};

const ROUTE: Route = Route { path: "do", method: "get", selector: "do" };
const AMOUNT: Field = Field::money("amount", say::AMOUNT).path("amount_minor");
const WAY: Field = Field::choice("way", say::METHOD, &say::TILL_METHODS);
const SITE: Field = Field::site("site", say::SITE);
const TILL: Field = Field::number("till", say::TILL, 1, 50).optional().hint(say::TILL_HINT);
const WHY: Field = Field::text("why", say::REASON).path("reason");
const NOTE: Field = Field::text("note", say::NOTE).optional().hint(say::NOTE_HINT);

/// Previews an action, and asks for confirmation.
pub async fn preview(State(stories): State<Stories>, visitor: Visitor, Path(id): Path<String>) -> Reply {
    visitor.may(GET)?;
    let view = OrderView::load(&stories, &visitor, &id).await?;
    let (subject, forms) = (view.subject(&visitor.locale)?, Forms::new(&visitor, &id));
    match Action::read(&visitor.query, &subject).and_then(|action| action.check(&subject).map(|()| action)) {
        Err(reject) => Ok(forms.refuse(&visitor.query, reject, |forms| with_input(forms, &view, &subject))),
        Ok(action) if action.is_allowed(&visitor.client()) => {
            let mut preview = action.preview(&subject);
            if visitor.client().decides_alone() {
                preview.effects.retain(|effect| effect != say::SECOND_DECIDES);
            }
            if action.refund_for_goods(subject.standing).is_some() {
                preview.effects.extend(returns::risk_effects(&visitor, &view.story.order_id, Vec::new()).await);
            }
            Ok(forms.confirm(&ROUTE, &preview, &action.fields(&subject), false))
        }
        Ok(_) => Err(Reject::new(Reason::NotAllowed, say::NOT_YOURS).into()),
    }
}

/// Refuses a refund whose preview is out of date: two people may be answering the same complaint, or one has taken a payment. A repeat passes.
pub(super) fn check_refund_seen(subject: &Subject<'_>, form: &Form, request: &str) -> Result<(), Reject> {
    let ids = subject.refund_ids();
    if ids.contains(&refund_id(request).as_str()) {
        return Ok(());
    }
    if form.number("refunds").is_some_and(|seen: usize| ids.len() > seen) {
        return Err(Reject::new(Reason::RevisionChanged, say::REFUNDED_MEANWHILE));
    }
    let differs = |field, minor: i64| form.number(field).is_some_and(|seen: i64| seen != minor);
    if differs("debt", subject.debt_minor()) || differs("paid", subject.paid_for_cancelled()) {
        return Err(Reject::new(Reason::RevisionChanged, say::CHANGED_MEANWHILE));
    }
    Ok(())
}

pub async fn submit(State(stories): State<Stories>, visitor: Visitor, Path(id): Path<String>, form: Form) -> Reply {
    visitor.may(GET)?;
    let _lock = crate::orders::lock(&visitor.desk, &id).await?;
    let view = OrderView::load(&stories, &visitor, &id).await?;
    let (subject, forms) = (view.subject(&visitor.locale)?, Forms::new(&visitor, &id));
    let (request, action) = (form.request()?, Action::read(&form, &subject)?);
    let seen = check_lines_seen(&subject.standing.status, form.number("lines").unwrap_or(0));
    if let Err(reject) = seen.and_then(|()| check_refund_seen(&subject, &form, &request)) {
        return Ok(forms.finish(Err(reject)));
    }
    Ok(match action.carry_out(&visitor.client(), &view.story.order_id, &request, &subject).await {
        Ok(flash) => forms.finish(Ok(flash)),
        Err(reject) if is_down(&reject) => {
            let fields = [action.fields(&subject), vec![("request".to_owned(), request)]].concat();
            forms.confirm(&ROUTE, &action.preview(&subject), &fields, true)
        }
        Err(reject) => forms.refuse(&form, reject, |forms| with_input(forms, &view, &subject)),
    })
}

/// All actions that the visitor may take; empty if there are none.
pub fn all(visitor: &Visitor, view: &OrderView, subject: &Subject<'_>, services: &amend::Services) -> Html {
    let (forms, address) = (Forms::new(visitor, &view.story.order_id), ROUTE.address(&view.story.order_id));
    // An unpaid order waits for its money: shipping it anyway is never the suggested step.
    let is_risky =
        |ready: &Action| *ready == Action::Release(HoldReason::Payment) && subject.unpaid_warning().is_some();
    html! {
        @for (at, (title, ready)) in without_input(view, subject, &visitor.client()).iter().enumerate() {
            @let is_next = at == 0 && !is_risky(ready);
            (action(title, is_next, ready.preview(subject).form(&address, &ready.fields(subject), is_next)))
        }
        (with_input(&forms, view, subject))
        (return_form::form(&forms, view, subject))
        (exchanges::form(&forms, subject.standing, |line| subject.units(line, 1)))
        (amend::forms(&forms, subject.standing, view.recipient.address.clone().unwrap_or_default(), services))
    }
}

/// Actions that are shown with their effects at once, each with its title.
fn without_input(view: &OrderView, subject: &Subject<'_>, client: &ServiceClient) -> Vec<(String, Action)> {
    let status = &subject.standing.status;
    let mut actions = Vec::new();
    for refund in subject.pending {
        let by = refund.people.as_ref().and_then(|people| people.asked_by.as_ref());
        let amount = subject.money(refund.amount.as_ref().map_or(0, |amount| amount.minor));
        let title = format!("{}. {}", say::waits(&amount), say::asked_by(&principal_text(by)));
        // The person who asked for it may withdraw it, and never approves it.
        if by.and_then(principal).is_some_and(|by| !client.is_second_by_role(&by)) {
            actions.push((title, Action::Reject(refund.refund_id.clone())));
        } else {
            actions.push((title, Action::Approve(refund.refund_id.clone())));
            actions.push((say::reject(&amount), Action::Reject(refund.refund_id.clone())));
        }
    }
    for waiver in subject.waivers {
        let by = Principal::parse(&waiver.asked_by).unwrap_or_else(Principal::insecure);
        let amount = subject.money(waiver.amount_minor);
        // The customer may have paid meanwhile.
        if client.is_second_to(&by) && waiver.amount_minor <= subject.unpaid_minor() {
            actions.push((say::wants_waived(&amount, &by.id), Action::ApproveWaiver(waiver.payment_id.clone())));
        }
        actions.push((say::reject_waiver(&amount), Action::RejectWaiver(waiver.payment_id.clone())));
    }
    for leg in subject.trail.legs.iter().filter(|leg| leg.is_by_hand()) {
        let title = say::back::pay(&subject.money(leg.command.amount_minor));
        actions.push((title, Action::Confirm(leg.command.number)));
    }
    if subject.is_overpaid {
        actions.push((say::OVERPAID.to_owned(), Action::PayBack));
    }
    if subject.paid_for_cancelled() > 0 {
        actions.push((say::FOR_CANCELLED.to_owned(), Action::RefundCancelled));
    }
    for line in status.lines.iter().map(|line| line.line) {
        if let (units, 1..) = subject.standing.due_for_returns(line) {
            actions.push((say::for_returned(&subject.units(line, units)), Action::RefundReturned { line, units }));
        }
    }
    // An approval comes before other holds, because only the first action is shown open.
    let (price, others): (Vec<_>, Vec<_>) =
        status.holds.iter().map(|hold| hold.reason()).partition(|reason| *reason == HoldReason::Price);
    let placed = view.story.events.iter().find(|event| event.r#type == "order.placed");
    if placed.and_then(|event| Principal::parse(&event.by)).is_none_or(|author| client.is_second_by_role(&author)) {
        actions.extend(price.into_iter().map(|reason| (say::APPROVE_PRICES.to_owned(), Action::Release(reason))));
    }
    actions.extend(others.into_iter().map(|reason| (say::release(reason), Action::Release(reason))));
    actions.retain(|(_, action)| action.is_allowed(client));
    actions
}

fn options(owned: &[(String, String)]) -> Vec<(&str, &str)> {
    owned.iter().map(|(value, label)| (value.as_str(), label.as_str())).collect()
}

fn with_input(forms: &Forms<'_>, view: &OrderView, subject: &Subject<'_>) -> Html {
    let (standing, client) = (subject.standing, forms.visitor.client());
    let may = |action: Action| action.is_allowed(&client);
    let (minor, due) = (subject.unpaid_minor(), subject.money(subject.unpaid_minor()));

    let sites = forms.visitor.open_sites(ADD);
    let open = standing.status.lines.iter().map(|line| (line.line, standing.cancellable(line))).filter(|it| it.1 > 0);
    let open: Vec<_> =
        open.map(|(line, units)| (format!("units.{line}"), subject.units(line, 1), units, units.to_string())).collect();
    let quantities = open.iter().map(|(name, label, units, all)| (Field::number(name, label, 0, *units), all.as_str()));
    let quantities: Vec<_> = quantities.map(|(field, all)| (field.path("units"), all)).collect();

    let lines = standing.status.lines.iter().map(|line| line.line);
    let lines = lines.filter(|line| standing.allowable_minor(*line, standing.kept(*line)) > 0);
    let charges = standing.refunds.charges.iter().filter(|charge| charge.refundable_minor > 0);
    let charges = charges.map(|of| (format!("charge-{}", of.charge), say::charge(of.kind()).to_owned()));
    let refundable: Vec<_> =
        lines.map(|line| (format!("line-{line}"), subject.units(line, 1))).chain(charges).collect();
    let reasons = say::HOLDS.map(|(reason, label)| (i32::from(reason).to_string(), label.to_owned()));
    let (refundable, reasons) = (options(&refundable), options(&reasons));
    let (of, reason) =
        (Field::choice("of", say::REFUND_FOR, &refundable), Field::choice("reason", say::REASON, &reasons));
    html! {
        @if minor > 0 && may(Action::TakeAtTill { site: String::new(), till: None, by_card: false, minor }) {
            (forms.form(&ROUTE, "till", &say::at_till(&due), &[(AMOUNT, &due), (WAY, ""), (SITE.among(&sites), ""), (TILL, "")]))
        }
        @if minor > 0 && may(Action::TakeTransfer(minor)) {
            (forms.form(&ROUTE, "transfer", &say::by_transfer(&due), &[(AMOUNT, &due)]))
        }
        @if minor > 0 && !view.awaits_payment && may(Action::Waive { minor, why: String::new() }) {
            (forms.form(&ROUTE, "waive", say::WAIVE, &[(AMOUNT, &due), (WHY, "")]))
        }
        @if !open.is_empty() && may(Action::Cancel(Vec::new())) { (forms.form(&ROUTE, "cancel", say::CANCEL, &quantities)) }
        @if !refundable.is_empty() && may(Action::RefundCancelled) {
            (forms.form(&ROUTE, "allow", say::ALLOW, &[(of, ""), (UNITS, "1"), (AMOUNT, "")]))
        }
        @if !open.is_empty() && may(Action::Hold { reason: HoldReason::Review, note: String::new() }) {
            (forms.form(&ROUTE, "hold", say::HOLD, &[(reason, ""), (NOTE, "")]))
        }
    }
}
