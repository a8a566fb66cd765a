//! The page that orders goods for the customer at the counter. The form holds the draft, and its id makes one order however often it is sent.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Uri;
use axum::response::Response;
use maud::{Html, html};
use stockmesh_node_core::site::scan;
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::desk::v1::{
    CounterCustomer, CounterOrder, GetCounterQuoteRequest, GetCounterQuoteResponse, PlaceCounterOrderRequest,
    PostalAddress, QuoteLine,
};
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{ItemId, Reason, Reject};

use super::{QUICK, SLOW, add_customer, ask, cashier, customers, form_page, hidden, if_silent};
use crate::actor::MAX_LINES;
use crate::copies::items::full_name;
use crate::floor::Floor;
use crate::floor::frame::page::{huge, redirect};
use crate::floor::people::Person;
use crate::floor::receipts::SELLS;
use crate::floor::returns::refunds;
use crate::floor::steps::Form;
use crate::floor::texts::{Texts, filled};
use crate::writer::View;

#[derive(Default)]
struct Draft {
    order: CounterOrder,
    /// Names of the lines' goods.
    names: Vec<String>,
    customer: CounterCustomer,
    found: Vec<CounterCustomer>,
    quote: Option<GetCounterQuoteResponse>,
}

/// The first of two fields that has a value: a pressed button overrides the form's state.
fn either<'a>(form: &'a Form, button: &str, state: &str) -> &'a str {
    if form.get(button).is_empty() { form.get(state) } else { form.get(button) }
}

impl Draft {
    /// Reads the form's state, which the page shows again whatever is refused.
    fn of(floor: &Floor, form: &Form) -> Self {
        let counter = floor.settings.counter.as_ref();
        let country = counter.and_then(|counter| counter.tax_jurisdiction.split('-').next()).unwrap_or_default();
        let deliver_to = (either(form, "by", "way") == "delivery").then(|| PostalAddress {
            lines: vec![form.get("street").to_owned()],
            city: form.get("city").to_owned(),
            postal_code: form.get("postal_code").to_owned(),
            region: form.get("region").to_owned(),
            country_code: if form.get("country").is_empty() { country } else { form.get("country") }.to_uppercase(),
        });
        let lines = form.lines("line").unwrap_or_default().into_iter().filter(|(_, quantity)| *quantity != 0);
        let order = CounterOrder {
            customer_id: if form.get("does") == "change" { "" } else { either(form, "pick", "customer") }.to_owned(),
            channel: counter.map(|counter| counter.channel.clone()).unwrap_or_default(),
            lines: lines
                .take(MAX_LINES + 1)
                .map(|(item, quantity)| QuoteLine { item: item.to_owned(), quantity })
                .collect(),
            deliver_to,
            ..CounterOrder::default()
        };
        Self { order, ..Self::default() }
    }

    /// Adds a scanned item, and names all. An item that this site does not stock is known by its SKU only.
    async fn read_goods(&mut self, floor: &Floor, person: &Person, code: &str) -> Result<(), Reject> {
        let (mut lines, code) = (self.order.lines.clone(), code.to_owned());
        let look = move |view: &View<'_>| {
            if !code.is_empty() {
                let found = scan::read(&code, view.state.date_of(view.now)).and_then(|read| view.state.resolve(&read));
                let item = found.map(|found| found.item).or_else(|_| ItemId::new(&code).map(|sku| sku.to_string()))?;
                match lines.iter_mut().find(|line| line.item == item) {
                    Some(line) => line.quantity = line.quantity.saturating_add(1),
                    None => lines.push(QuoteLine { item, quantity: 1 }),
                }
            }
            let key = |line: &QuoteLine| Some(StockKey { item: line.item.clone(), ..StockKey::default() });
            Ok((lines.iter().map(|line| refunds::named(view, &key(line))).collect(), lines))
        };
        (self.names, self.order.lines) = floor.look(person, SELLS, look).await?;
        let skus = self.order.lines.iter().map(|line| line.item.clone()).collect();
        let known = floor.items(person).find(skus).await;
        for (line, name) in self.order.lines.iter().zip(&mut self.names) {
            if let Some(item) = known.get(&line.item).filter(|item| !item.name.is_empty()) {
                *name = full_name(item);
            }
        }
        Ok(())
    }

    /// Takes the draft as far as the form allows, and returns the order's id once it is placed.
    async fn advance(
        &mut self,
        floor: &Floor,
        person: &Person,
        form: &Form,
        is_sent: bool,
    ) -> Result<Option<String>, Reject> {
        let (t, currency) = (person.texts, floor.prices(&person.node).currency()?);
        let does = if is_sent && form.get("code").is_empty() { form.get("does") } else { "" };
        self.order.currency_code = currency.to_string();
        form.lines("line")?;
        self.read_goods(floor, person, form.get("code")).await?;
        if does == "add" {
            self.order.customer_id = add_customer(floor, person, form).await?.customer_id;
        }
        self.found = customers(floor, person, form.get("q"), &self.order.customer_id).await?;
        if self.order.customer_id.is_empty() {
            return Ok(None);
        }
        self.customer = self.found.pop().unwrap_or_default();
        if let Some(address) = &mut self.order.deliver_to {
            if form.get("street").is_empty() {
                let Some(home) = self.customer.address.as_ref().filter(|_| does != "place") else { return Ok(None) };
                address.clone_from(home);
            }
            self.order.is_charge_typed = !form.get("charge").is_empty();
            if self.order.is_charge_typed {
                self.order.delivery_minor = t.read_money(form.get("charge"), currency)?;
            }
        }
        if self.order.lines.is_empty() {
            return Ok(None);
        }
        let (cashier, order) = (cashier(floor, person)?, Some(self.order.clone()));
        if does == "place" {
            let (form_id, total_minor) = (form.get("request").to_owned(), form.number("total")?);
            let request =
                PlaceCounterOrderRequest { cashier: cashier.clone(), form_id, order: order.clone(), total_minor };
            match ask!(floor.desk, SLOW, place_counter_order, request) {
                Err(reject) if reject.reason == Reason::RevisionChanged => {}
                placed => return Ok(Some(placed.map_err(if_silent(t.receipts.order_again))?.order_id)),
            }
        }
        let deadline = if is_sent { SLOW } else { QUICK };
        let quote = ask!(floor.desk, deadline, get_counter_quote, GetCounterQuoteRequest { cashier, order });
        self.quote = Some(quote.map_err(if_silent(t.receipts.offline))?);
        if does == "place" { Err(Reject::new(Reason::InvalidValue, t.receipts.total_changed)) } else { Ok(None) }
    }

    fn goods(&self, t: &Texts) -> Html {
        let backordered = self.quote.as_ref().map(|quote| quote.backordered.as_slice()).unwrap_or_default();
        html! {
            ul.lines.pieces { @for (n, line) in self.order.lines.iter().enumerate() {
                li {
                    label for={ "line" (n) } { (self.names.get(n).unwrap_or(&line.item)) }
                    input.few id={ "line" (n) } name={ "line." (line.item) } value=(line.quantity) type="number" min="0" max="9999";
                }
            } }
            @for short in backordered {
                @let name = self.order.lines.iter().zip(&self.names).find(|(line, _)| line.item == short.item);
                @let text = if self.order.deliver_to.is_some() { t.receipts.backordered } else { t.receipts.not_here };
                p.care { (filled(text, &[("n", &short.quantity), ("item", name.map_or(&short.item, |(_, name)| name))])) }
            }
            label for="code" { (t.receipts.scan_item) }
            div.field { input id="code" name="code" autocomplete="off" data-takes="codes"; button { (t.receipts.add) } }
        }
    }

    fn choose_customer(&self, t: &Texts, form: &Form) -> Html {
        let r = &t.receipts;
        html! {
            label for="q" { (r.find_customer) }
            div.field { input id="q" name="q" value=(form.get("q")) autocomplete="off" maxlength="200"; button { (t.find) } }
            @for one in &self.found { button.stacked name="pick" value=(one.customer_id) { (one.name) " " small { (one.hint) } } }
            @if !form.get("q").is_empty() {
                h2 { (r.new_customer) }
                @for (name, label) in [("name", r.name), ("email", r.email), ("phone", r.phone)] { (field(name, label, form.get(name))) }
                button name="does" value="add" { (r.add_customer) }
            }
        }
    }

    fn delivery(&self, t: &Texts, form: &Form) -> Html {
        let (r, is_delivery) = (&t.receipts, self.order.deliver_to.is_some());
        html! {
            div.field.spread {
                p { b { (self.customer.name) } br; small { (self.customer.hint) } }
                button name="does" value="change" { (r.change_customer) }
            }
            div.field.ways {
                button name="by" value="pickup" aria-pressed=(!is_delivery) { (r.pickup_here) }
                button name="by" value="delivery" aria-pressed=(is_delivery) { (r.delivery) }
            }
            @if let Some(address) = &self.order.deliver_to {
                (hidden("way", "delivery"))
                (field("street", r.street, &address.lines.join(", ")))
                (field("city", r.city, &address.city))
                (field("postal_code", r.postal_code, &address.postal_code))
                (field("region", r.region, &address.region))
                (field("country", r.country, &address.country_code))
                (field("charge", r.charge, form.get("charge")))
            }
        }
    }
}

fn field(name: &str, label: &str, value: &str) -> Html {
    html! { label for=(name) { (label) } input id=(name) name=(name) value=(value) autocomplete="off" maxlength="200"; }
}

async fn show(floor: &Floor, person: &Person, form: &Form, is_sent: bool) -> Response {
    let (t, mut draft) = (person.texts, Draft::of(floor, form));
    // The basket that the till empties once the order is placed.
    let ordered = form.get("ordered");
    let refusal = match draft.advance(floor, person, form, is_sent).await {
        Ok(Some(order)) => {
            return redirect(&format!("/order/pay?order={}&ordered={}", encoded(&order), encoded(ordered)));
        }
        Err(reject) if reject.reason == Reason::NoPrice => {
            let mut skus = draft.order.lines.iter().map(|line| &line.item);
            let sku = skus.find(|sku| reject.message.contains(&format!(" of {sku} ")));
            Some(sku.map_or(reject, |sku| {
                Reject::new(Reason::InvalidValue, filled(t.till.not_orderable, &[("code", sku)]))
            }))
        }
        outcome => outcome.err(),
    };
    if refusal.is_some() {
        // A wrong scan must not stay in the draft.
        draft.order.lines = Draft::of(floor, form).order.lines;
    }
    let (r, form_id) = (&t.receipts, if is_sent { form.get("request").to_owned() } else { new_request_id() });
    let money = |minor| t.money(minor, &draft.order.currency_code);
    let main = html! {
        h1 { (r.order_for_customer) }
        form #order method="post" action="/order" data-scan="code" {
            (hidden("request", &form_id)) (hidden("ordered", ordered)) (hidden("customer", &draft.order.customer_id))
            @if let Some(quote) = &draft.quote {
                (hidden("total", &quote.total_minor.to_string()))
                section.plate {
                    p { (r.total) " " (huge(&money(quote.total_minor))) }
                    @if !quote.promised_date.is_empty() { p { (t.n(r.promised, t.day(&quote.promised_date))) } }
                    @else if quote.backordered.is_empty() { p { (r.in_network) } }
                    @if quote.delivery_minor > 0 { p { (r.delivery_charge) " " (money(quote.delivery_minor)) } }
                    @if quote.discount_minor > 0 { small { (r.discounts) " " (money(quote.discount_minor)) } }
                }
                @if quote.needs_approval { p.care { (r.charge_too_low) } }
            }
            (draft.goods(t))
            @if draft.order.customer_id.is_empty() { (draft.choose_customer(t, form)) } @else { (draft.delivery(t, form)) }
        }
    };
    let foot = html! {
        a.button href="/sell" { (r.to_till) }
        button.main[draft.quote.is_none()] form="order" { (r.update) }
        @if draft.quote.is_some() { button.main form="order" name="does" value="place" { (r.place_order) } }
    };
    form_page(floor, person, r.order_for_customer, refusal.as_ref(), &main, &foot)
}

pub(super) async fn begin(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    show(&floor, &person, &Form::of(uri.query().unwrap_or_default()), false).await
}

pub(super) async fn submit(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    show(&floor, &person, &form, true).await
}
