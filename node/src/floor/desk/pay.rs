//! The page that takes a payment for an order. Only the desk records it, and its feed then tells the drawer to expect the cash, once.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use maud::html;
use stockmesh_proto::common::v1::{Money, Tender};
use stockmesh_proto::desk::v1::{DueLine, GetAmountDueRequest, GetAmountDueResponse, TakeCounterPaymentRequest};
use stockmesh_proto::feed::v1::{CounterSaleLine, TenderKind, TenderPart};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{Reason, Reject, RequestId};

use super::{QUICK, SLOW, ask, cashier, form_page, hidden, if_silent, is_silence};
use crate::floor::Floor;
use crate::floor::frame::page::{huge, redirect};
use crate::floor::people::Person;
use crate::floor::receipts::entry::{Entry, Kind};
use crate::floor::receipts::{SELLS, actions, journal};
use crate::floor::steps::Form;
use crate::floor::till::{cards, counter, setup};

async fn amount_due(
    floor: &Floor,
    person: &Person,
    order: &str,
    payment: &str,
) -> Result<GetAmountDueResponse, Reject> {
    let (order_id, payment_id) = (order.to_owned(), payment.to_owned());
    let request = GetAmountDueRequest { cashier: cashier(floor, person)?, order_id, payment_id };
    ask!(floor.desk, QUICK, get_amount_due, request).map_err(if_silent(person.texts.receipts.offline))
}

/// Takes the payment, and returns the page that follows.
async fn take(floor: &Floor, person: &Person, drawer: &str, form: &Form) -> Result<Response, Reject> {
    let (t, currency, order) = (person.texts, floor.prices(&person.node).currency()?, form.get("order"));
    let refuse = |text: &str| Err(Reject::new(Reason::PaymentNotTaken, text));
    let (tender, kind) = match form.get("tender") {
        "cash" => (Tender::Cash, TenderKind::Cash),
        "card" | "standalone" | "cancel" => (Tender::Card, TenderKind::Card),
        _ => return refuse(t.receipts.choose_tender),
    };
    let (id, shown_minor) = (format!("{drawer}.{}", RequestId::new(form.get("request"))?), form.number("due")?);
    let given_minor =
        if form.get("amount").is_empty() { shown_minor } else { t.read_money(form.get("amount"), currency)? };
    let minor = if tender == Tender::Cash { given_minor.min(shown_minor) } else { given_minor };
    let (attempts, mut part) =
        (floor.attempts(&person.node)?, TenderPart { tendered_minor: given_minor, ..TenderPart::new(kind, minor) });
    let is_at_reader = form.get("tender") == "card" && floor.setup(&person.node).reader(drawer).is_some();
    if form.get("tender") == "cancel" {
        attempts.release(&id).await?;
        return Ok(redirect(&format!("/order/pay?order={}", encoded(order))));
    }
    let now = amount_due(floor, person, order, &id).await?;
    let due = now.due.clone().unwrap_or_default();
    if !now.has_payment {
        if due.currency_code != currency.code() || !(1..=due.minor).contains(&minor) {
            // Another till may have taken the money while this one's reader asked for a card.
            if is_at_reader {
                attempts.release(&id).await?;
            }
            return refuse(&t.n(t.receipts.not_due, t.money(due.minor, &due.currency_code)));
        }
        let drawers = floor.look(person, SELLS, |view| Ok(view.archive.drawers())).await?;
        let is_open = drawers.iter().any(|(name, state)| name.as_str() == drawer && state.is_open() && !state.waits);
        match (tender, &floor.terminal) {
            (Tender::Cash, _) if !is_open => return refuse(t.receipts.open_drawer),
            (Tender::Card, Some(terminal)) if !is_at_reader => terminal.charge(&id, minor)?,
            _ => {}
        }
    }
    if is_at_reader {
        let attempt =
            attempts.pay(cards::asked(floor, person, (&id, order), minor)?, form.get("again") == "yes").await?;
        match cards::status(t, &attempt) {
            ("approved", _) => (part.reference, part.card_text) = (attempt.reference, attempt.card_text),
            ("cancelled", said) => return refuse(&said),
            (state, said) => {
                return Ok(at_reader(floor, person, form, &t.money(minor, currency.code()), (state, &said)));
            }
        }
    }
    let request = TakeCounterPaymentRequest {
        cashier: cashier(floor, person)?,
        payment_id: id.clone(),
        order_id: order.to_owned(),
        amount: Some(Money { currency_code: currency.to_string(), minor }),
        tender: tender.into(),
        reference: part.reference.clone(),
    };
    let taken = ask!(floor.desk, SLOW, take_counter_payment, request);
    match &taken {
        Ok(_) if is_at_reader => attempts.end(&id, true).await?,
        Err(reject) if is_at_reader && !now.has_payment && !is_silence(reject) => attempts.release(&id).await?,
        _ => {}
    }
    taken.map_err(if_silent(t.receipts.pay_again))?;
    let time_ms = now_ms();
    let next = if minor < shown_minor {
        format!("/order/pay?order={}&paid={}", encoded(order), encoded(&id))
    } else {
        format!("/receipt?sale={}", encoded(&id))
    };
    let line = |line: &DueLine| CounterSaleLine {
        quantity: line.quantity,
        price: line.price.clone(),
        ..CounterSaleLine::default()
    };
    let name =
        |line: &DueLine| if line.name.is_empty() { t.receipts.delivery_charge.to_owned() } else { line.name.clone() };
    let entry = Entry {
        lines: now.lines.iter().map(line).collect(),
        names: now.lines.iter().map(name).collect(),
        taxes: now.lines.iter().flat_map(|line| line.price.clone().unwrap_or_default().taxes).collect(),
        promised_date: now.promised_date,
        is_pickup: now.is_pickup,
        kind: Kind::Payment.into(),
        id,
        origin: order.to_owned(),
        time_ms,
        booked_ms: time_ms,
        person: person.name().to_owned(),
        currency: currency.to_string(),
        tenders: vec![part],
        ..Entry::default()
    };
    let day = floor.clock(&person.node).business_day(time_ms);
    floor.journal(&person.node).await?.with(move |file| journal::insert(file, entry, &day)).await?;
    Ok(redirect(&next))
}

/// The page while the reader works, which sends its form again by itself; or after a decline.
fn at_reader(floor: &Floor, person: &Person, form: &Form, amount: &str, (state, said): (&str, &str)) -> Response {
    let (t, is_declined) = (person.texts, state == "declined");
    let fields = html! { @for name in ["request", "due", "order", "amount"] { (hidden(name, form.get(name))) } };
    let main = html! {
        section.plate { h1 { (t.receipts.card) " " (huge(amount)) } p role="status" { (said) } }
        form #pay method="post" action="/order/pay" data-repeats[!is_declined] { (fields) (hidden("tender", "card")) }
        form #cancel method="post" action="/order/pay" { (fields) (hidden("tender", "cancel")) }
    };
    let foot = html! {
        button form="cancel" { (t.till.till_cancel_card) }
        @if is_declined { button.main form="pay" name="again" value="yes" { (t.till.till_card_again) } }
    };
    form_page(floor, person, t.receipts.pay_order, None, &main, &foot)
}

async fn show(floor: &Floor, person: &Person, (drawer, form): (&str, &Form), refusal: Option<Reject>) -> Response {
    let (t, r, order) = (person.texts, &person.texts.receipts, form.get("order"));
    let back = html! { a.button href="/sell" { (r.to_till) } };
    let found = if order.is_empty() { Err(None) } else { amount_due(floor, person, order, "").await.map_err(Some) };
    let found = match found {
        Ok(found) => found,
        Err(failure) => {
            let main = html! {
                h1 { (r.pay_order) }
                form #find action="/order/pay" data-scan="order" {
                    label for="order" { (r.order_number) }
                    input id="order" name="order" value=(order) autocomplete="off" data-takes="codes" required autofocus;
                }
            };
            let foot = html! { (back) button.main form="find" { (t.find) } };
            return form_page(floor, person, r.pay_order, refusal.or(failure).as_ref(), &main, &foot);
        }
    };
    let due = found.due.unwrap_or_default();
    let main = html! {
        section.plate {
            h1 { @if due.minor > 0 { (r.to_pay) " " (huge(&t.money(due.minor, &due.currency_code))) } @else { (r.nothing_due) } }
            p { (t.order(order)) br; (found.customer_name) }
        }
        @if !form.get("paid").is_empty() { p { (r.part_paid) } (actions(form.get("paid"))) }
        @if due.minor > 0 {
            form #pay method="post" action="/order/pay" {
                (hidden("request", &new_request_id())) (hidden("due", &due.minor.to_string()))
                (hidden("order", order))
                label for="amount" { (r.amount_given) }
                input id="amount" name="amount" inputmode="decimal" autocomplete="off";
            }
        }
    };
    let foot = html! {
        (back)
        @if due.minor > 0 {
            button form="pay" name="tender" value="cash" { (r.cash) }
            @if floor.setup(&person.node).reader(drawer).is_some() { button form="pay" name="tender" value="standalone" { (t.till.till_standalone) } }
            button.main form="pay" name="tender" value="card" { (r.card) }
        }
    };
    form_page(floor, person, r.pay_order, refusal.as_ref(), &main, &foot)
}

pub(super) async fn begin(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    if let Some(choice) = setup::unassigned(&floor, &person, &headers, &uri) {
        return choice;
    }
    let form = Form::of(uri.query().unwrap_or_default());
    // People type `pos-1001`. Other channels' numbers may have small letters.
    let (typed, capitals) = (form.get("order"), form.get("order").to_ascii_uppercase());
    if typed != capitals
        && amount_due(&floor, &person, typed, "").await.is_err_and(|reject| !is_silence(&reject))
        && amount_due(&floor, &person, &capitals, "").await.is_ok()
    {
        return redirect(&format!("/order/pay?order={}", encoded(&capitals)));
    }
    let drawer = counter::drawer(&floor, &person, &headers);
    // The cashier has left the page while the reader worked.
    if let Ok(attempts) = floor.attempts(&person.node)
        && let Ok(Some(attempt)) = attempts.under_way(&drawer, typed).await
    {
        let (request, Money { minor, currency_code }) = (&attempt.id[drawer.len()..], &attempt.amount);
        let fields =
            format!("request={}&due={minor}&order={}", encoded(request.trim_start_matches('.')), encoded(typed));
        let (t, form) = (person.texts, Form::of(&fields));
        return at_reader(&floor, &person, &form, &t.money(*minor, currency_code), ("checking", t.till.till_checking));
    }
    show(&floor, &person, (&drawer, &form), None).await
}

pub(super) async fn submit(
    State(floor): State<Arc<Floor>>,
    person: Person,
    headers: HeaderMap,
    form: Form,
) -> Response {
    let drawer = counter::drawer(&floor, &person, &headers);
    match take(&floor, &person, &drawer, &form).await {
        Ok(next) => next,
        // The desk may have the payment, so only the same form is offered.
        Err(reject) if is_silence(&reject) => {
            let t = person.texts;
            let main = html! {
                h1 { (t.order(form.get("order"))) }
                form #pay method="post" action="/order/pay" {
                    @for name in ["request", "due", "order", "amount", "tender"] { (hidden(name, form.get(name))) }
                }
            };
            let foot = html! { button.main form="pay" { (t.receipts.try_again) } };
            form_page(&floor, &person, t.receipts.pay_order, Some(&reject), &main, &foot)
        }
        Err(reject) => show(&floor, &person, (&drawer, &form), Some(reject)).await,
    }
}
