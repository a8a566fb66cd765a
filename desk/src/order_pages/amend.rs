//! Amends an order that has not shipped in full: additional goods, another delivery, another address. The coordinator amends the order atomically.
//! The address itself is stored at the desk.

use axum::extract::{Path, State};
use axum::response::Response;
use kit::store::Connection;
use kit::web::flash::{FLASH, Flash};
use kit::web::locale::Locale;
use kit::web::page::{page, redirect};
use kit::web::problem::refuse;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::{ServiceClient, ask, is_down};
use maud::{Markup, html};
use stockmesh_desk_core::effects::Standing;
use stockmesh_proto::common::v1::{DeliveryTerms, LinePrice, Order, OrderLine, Place, StockKey, TaxLine};
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::{AmendOrderRequest, QuoteOrderRequest, QuoteOrderResponse};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_proto::prices::set_taxes;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::texts::amendments as say;
use crate::orders::{known, tax_by_class, texts as order_texts};
use crate::payments::money_of;
use crate::stories::Stories;
use crate::{customers, prices};

const AMEND: &str = "stockmesh.coordinator.v1.AmendmentService/AmendOrder";

/// A requested change.
#[derive(Clone, Debug, PartialEq)]
enum Change {
    /// A further line.
    Add(OrderLine),
    /// Other terms of delivery.
    Deliver(DeliveryTerms),
    /// Another address.
    Send(PostalAddress),
}

fn missing(field: &str, message: &str) -> Reject {
    Reject::new(Reason::MissingField, message).field(field)
}

/// The next number of a line.
fn next_line(order: &Order) -> u32 {
    order.lines.iter().map(|line| line.line).max().unwrap_or(0) + 1
}

/// An additional line, at the tax rates of the order's first line until [`tax_by_class`] knows better. `seen_minor`: price of all units, taxes included.
fn further_line(order: &Order, line: u32, item: &str, units: i64, seen_minor: i64) -> Result<OrderLine, Reject> {
    let first = order.lines.first().and_then(|line| line.price.as_ref());
    let rates: Vec<TaxLine> = first.map(|price| price.taxes.clone()).unwrap_or_default();
    let mut price = LinePrice { sales_minor: seen_minor, taxes_inside: !rates.is_empty(), ..LinePrice::default() };
    set_taxes(&mut price, &rates)?;
    Ok(OrderLine {
        line,
        stock_key: Some(StockKey { item: item.to_owned(), ..StockKey::default() }),
        quantity: units,
        price: Some(price),
        ..OrderLine::default()
    })
}

impl Change {
    fn read(form: &Form, order: &Order, locale: &Locale) -> Result<Self, Reject> {
        let text = |name: &str| form.get(name).trim().to_owned();
        Ok(match form.get("change") {
            "add" => {
                let item = text("item");
                if item.is_empty() {
                    return Err(missing("item", "say which item is added"));
                }
                let seen_minor = locale.read_money(form.get("price"), &order.currency_code)?;
                // The form has the number, so that a repeat asks for the same line.
                let line = form.number("line").unwrap_or_else(|| next_line(order));
                Self::Add(further_line(order, line, &item, form.number("units").unwrap_or(0), seen_minor)?)
            }
            "delivery" => Self::Deliver(DeliveryTerms {
                service: text("service"),
                deliver_by: text("deliver_by"),
                pickup_node: text("pickup_node"),
            }),
            "address" => {
                let lines = ["street", "more"].map(text).into_iter().filter(|line| !line.is_empty()).collect();
                let (city, postal_code, region) = (text("city"), text("postal_code"), text("region"));
                let country_code = text("country").to_uppercase();
                if country_code.is_empty() || city.is_empty() {
                    return Err(missing("city", "an address has a city and a country"));
                }
                Self::Send(PostalAddress { lines, city, postal_code, region, country_code })
            }
            _ => return Err(missing("change", "say what is to be changed")),
        })
    }

    /// An address as the coordinator stores it: the location, without the person.
    fn place(address: &PostalAddress) -> Place {
        let PostalAddress { country_code, postal_code, .. } = address.clone();
        Place { country_code, postal_code, ..Place::default() }
    }

    /// The changed part of the order, for a quote of where it ships from and when.
    fn question(&self, standing: &Standing, order: &Order) -> Order {
        let open = |line: &OrderLine| {
            let status = standing.status.lines.iter().find(|status| status.line == line.line)?;
            Some(OrderLine { quantity: standing.cancellable(status), ..line.clone() }).filter(|line| line.quantity > 0)
        };
        let mut asked = Order { charges: Vec::new(), ..order.clone() };
        match self {
            Self::Add(line) => asked.lines = vec![line.clone()],
            Self::Deliver(terms) => {
                (asked.lines, asked.delivery) = (order.lines.iter().filter_map(open).collect(), Some(terms.clone()));
            }
            Self::Send(address) => {
                (asked.lines, asked.ship_to) =
                    (order.lines.iter().filter_map(open).collect(), Some(Self::place(address)));
            }
        }
        // Prices are those of whole lines, and of no interest here.
        asked.lines.iter_mut().for_each(|line| line.price = Some(LinePrice::default()));
        asked
    }

    /// Refuses a change before confirmation if a site already has the work, since the coordinator would refuse it anyway.
    fn check_work(&self, standing: &Standing, order: &Order) -> Result<(), Reject> {
        let (site, field) = match self {
            Self::Add(_) => return Ok(()),
            Self::Deliver(terms) => {
                let present = order.delivery.as_ref().map_or("", |known| known.pickup_node.as_str());
                (standing.site_at_work(false).filter(|_| present != terms.pickup_node), "delivery.pickup_node")
            }
            Self::Send(_) => (standing.site_at_work(true), "ship_to"),
        };
        site.map_or(Ok(()), |site| Err(Reject::new(Reason::AtNodes, say::at_work(site)).field(field)))
    }

    fn message(&self, request_id: &str, order_id: &str) -> AmendOrderRequest {
        let mut message = AmendOrderRequest {
            request_id: request_id.to_owned(),
            order_id: order_id.to_owned(),
            ..AmendOrderRequest::default()
        };
        match self {
            Self::Add(line) => message.add = vec![line.clone()],
            Self::Deliver(terms) => message.delivery = Some(terms.clone()),
            Self::Send(address) => message.ship_to = Some(Self::place(address)),
        }
        message
    }

    /// `by_terms`: the desk has no payments of the order.
    fn effects(&self, quote: &QuoteOrderResponse, standing: &Standing, by_terms: bool, locale: &Locale) -> Vec<String> {
        let mut nodes: Vec<&str> = quote.units.iter().map(|units| units.node.as_str()).collect();
        nodes.sort_unstable();
        nodes.dedup();
        let day = quote.sourcing.as_ref().map(|sourcing| sourcing.delivery_date.as_str()).unwrap_or_default();
        let day = if day.is_empty() { String::new() } else { locale.day(day) };
        let is_new = matches!(self, Self::Add(_));
        // Units that the order has already are not free for this question: only further goods can be short.
        let is_short = !quote.shortages.is_empty();
        let added = match self {
            Self::Add(line) => line.price.as_ref().map(stockmesh_types::Charge::from),
            Self::Deliver(_) | Self::Send(_) => None,
        };
        let currency = standing.status.order.as_ref().map(|order| order.currency_code.as_str()).unwrap_or_default();
        let money = match added.unwrap_or_default().owed_minor() + quote.tax_change_minor {
            0 => say::COSTS_NOTHING.to_owned(),
            more @ 1.. => say::costs(standing.terms(), by_terms, &locale.money(more, currency)),
            less => say::costs_less(standing.terms(), by_terms, &locale.money(-less, currency)),
        };
        let mut effects = vec![say::leaves(&nodes, &day, is_short, is_new), money];
        if quote.tax_change_minor != 0 {
            effects.insert(1, say::TAX_CHANGES.to_owned());
        }
        match self {
            Self::Add(line) => {
                effects.insert(0, say::adds(line));
                effects.push(order_texts::MARKDOWN.to_owned());
            }
            Self::Send(address) => {
                effects.insert(0, say::goes_to(address));
                effects.push(say::AT_SITES.to_owned());
            }
            Self::Deliver(_) => {}
        }
        effects
    }
}

fn address(order_id: &str) -> String {
    format!("/orders/{}/amend", encoded(order_id))
}

/// The change forms for an order with open units; `None`: there are no open units, or the person lacks permission. `sent_to`: the current address.
pub fn forms(
    order_id: &str,
    standing: &Standing,
    sent_to: Option<&PostalAddress>,
    client: &ServiceClient,
) -> Option<Markup> {
    let is_open = standing.status.lines.iter().any(|line| standing.cancellable(line) > 0);
    if !is_open || !client.may(AMEND) {
        return None;
    }
    let field = |label: &str, name: &str, value: &str| {
        html! { label { (label) " " input name=(name) value=(value) maxlength="100"; } }
    };
    let order = standing.status.order.as_ref();
    let terms = order.and_then(|order| order.delivery.clone()).unwrap_or_default();
    let PostalAddress { lines, city, postal_code, region, country_code } = sent_to.cloned().unwrap_or_default();
    let form = |title: &str, change: &str, fields: Markup| {
        html! {
            details name="act" {
                summary { (title) }
                form method="post" action=(address(order_id)) {
                    input type="hidden" name="change" value=(change);
                    (fields)
                    button { (order_texts::SEE) }
                }
            }
        }
    };
    Some(html! {
        (form(say::ADD, "add", html! {
            input type="hidden" name="line" value=[order.map(next_line)];
            (field(say::ITEM, "item", ""))
            label { (order_texts::UNITS) " " input.few type="number" name="units" value="1" min="1"; }
            label { (say::PRICE) " " input.few name="price" inputmode="decimal" required; }
        }))
        (form(say::DELIVERY, "delivery", html! {
            (field(say::SERVICE, "service", &terms.service))
            label { (say::DELIVER_BY) " " input type="date" name="deliver_by" value=(terms.deliver_by); }
            (field(say::PICKUP, "pickup_node", &terms.pickup_node))
        }))
        // Nobody types an address that is refused then.
        @if let Some(site) = standing.site_at_work(true) {
            details name="act" { summary { (say::ADDRESS) } p { (say::at_work(site)) "." } }
        } @else {
            (form(say::ADDRESS, "address", html! {
                (field(say::STREET, "street", lines.first().map_or("", String::as_str)))
                (field(say::MORE, "more", &lines.get(1..).unwrap_or_default().join(", ")))
                (field(say::CITY, "city", &city))
                (field(say::POSTAL_CODE, "postal_code", &postal_code))
                (field(say::REGION, "region", &region))
                (field(say::COUNTRY, "country", &country_code))
            }))
        }
    })
}

/// Previews a change, and carries it out once the person confirms.
pub async fn take(
    State(stories): State<Stories>,
    visitor: Visitor,
    Path(id): Path<String>,
    form: Form,
) -> Result<Response, Response> {
    visitor.may(AMEND)?;
    let client = ServiceClient::new(&stories.desk, &visitor);
    let is_sure = form.get("sure") == "1";
    let request =
        if is_sure { form.request().map_err(|reject| refuse(visitor.wants, &reject))? } else { new_request_id() };
    let answer = match changed(&stories, &client, &id, &form, &request).await {
        Ok(Some(effects)) => {
            let main = last_word(&id, &form, &request, &effects);
            return Ok(page(&visitor, &order_texts::title(&id), "/orders", "", main));
        }
        Ok(None) => Flash::done(say::DONE),
        // The coordinator may have changed it. The same request gets the first answer then, and an address is kept here.
        Err(reject) if is_sure && is_down(&reject) => {
            let main = last_word(&id, &form, &request, &[say::NO_ANSWER.to_owned()]);
            return Ok(page(&visitor, &order_texts::title(&id), "/orders", "", main));
        }
        Err(reject) => Flash::refused(order_texts::NOT_DONE, &reject),
    };
    stories.desk.flashes.keep(&request, &visitor, answer);
    Ok(redirect(&format!("/orders/{}?{FLASH}={request}", encoded(&id))))
}

/// The effects of an unconfirmed change; `None`: the change was carried out.
async fn changed(
    stories: &Stories,
    client: &ServiceClient,
    id: &str,
    form: &Form,
    request: &str,
) -> Result<Option<Vec<String>>, Reject> {
    let standing = known(client, id).await?.standing;
    let unknown = || Reject::new(Reason::UnknownOrder, "no such order");
    let order = standing.status.order.clone().ok_or_else(unknown)?;
    let mut change = Change::read(form, &order, &stories.locale)?;
    if let Change::Add(line) = &mut change {
        tax_by_class(client, &order, line).await?;
    }
    let customer = order.customer.as_ref().map(|customer| customer.id.clone()).unwrap_or_default();
    if matches!(change, Change::Send(_)) {
        // The coordinator has no address: without one here the parcel would go to the old one.
        let (desk, id, customer) = (std::sync::Arc::clone(&stories.desk), order.order_id.clone(), customer.clone());
        let look = move |connection: &Connection| customers::check_addressee(connection, &desk.keys, &id, &customer);
        stories.desk.readers.read(look).await?;
    }
    if form.get("sure") != "1" {
        change.check_work(&standing, &order)?;
        let by_terms = money_of(&stories.desk, id).await.is_ok_and(|money| money.by_terms);
        let (order, amendment) = (Some(change.question(&standing, &order)), Some(change.message(request, id)));
        let message = QuoteOrderRequest { order, compute_taxes: false, amendment, check_placement: false };
        let quote = ask!(client, coordinator, OrderStreamServiceClient::quote_order, message).await?;
        return Ok(Some(change.effects(&quote, &standing, by_terms, &stories.locale)));
    }
    if let Change::Add(line) = &change {
        prices::count_markdown(client, &format!("line-{}", line.line), &order, line, None).await?;
    }
    ask!(client, coordinator, AmendmentServiceClient::amend_order, change.message(request, id)).await?;
    if let Change::Send(address) = change {
        let (desk, id) = (std::sync::Arc::clone(&stories.desk), order.order_id.clone());
        let readdress =
            move |connection: &Connection| customers::readdress(connection, &desk.keys, &id, &customer, address);
        stories.desk.writer.run(readdress).await?;
    }
    Ok(None)
}

fn last_word(id: &str, form: &Form, request: &str, effects: &[String]) -> Markup {
    html! {
        h1 { (say::SURE) }
        div.acts.narrow {
            form method="post" action=(address(id)) {
                input type="hidden" name="request" value=(request);
                input type="hidden" name="sure" value="1";
                @for (name, value) in form.fields().filter(|(name, _)| !["request", "sure"].contains(name)) {
                    input type="hidden" name=(name) value=(value);
                }
                ul { @for effect in effects { li { (effect) } } }
                button.main { (say::CHANGE) }
            }
        }
        p { a href=(format!("/orders/{}", encoded(id))) { (order_texts::BACK) } }
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::TaxRegime;
    use stockmesh_proto::coordinator::v1::{Allocation, OrderLineStatus, OrderStatus};
    use stockmesh_types::Charge;

    use super::*;
    use crate::CAPABILITIES;

    fn order() -> Order {
        let vat = TaxLine {
            jurisdiction: "GB".into(),
            regime: TaxRegime::Vat.into(),
            rate_ppm: 200_000,
            taxable_minor: 1_000,
            tax_minor: 200,
        };
        let price = Some(LinePrice { sales_minor: 1_000, taxes: vec![vat], ..LinePrice::default() });
        Order {
            currency_code: "GBP".into(),
            lines: vec![OrderLine { line: 4, quantity: 1, price, ..OrderLine::default() }],
            ..Order::default()
        }
    }

    fn read(query: &str) -> Result<Change, Reject> {
        let locale =
            Locale::new(&kit::testing::config_of("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n", CAPABILITIES));
        Change::read(&Form::of(&query.parse().unwrap()), &order(), &locale)
    }

    #[test]
    fn a_further_line_costs_what_the_customer_saw() {
        let Ok(Change::Add(line)) = read("/?change=add&item=MUG&units=2&price=9.99") else { panic!("a line") };
        let price = line.price.unwrap();
        assert_eq!((line.line, line.quantity, Charge::from(&price).owed_minor()), (5, 2, 999));
        assert_eq!(price.taxes[0].tax_minor, 166);
        let Ok(Change::Add(again)) = read("/?change=add&item=MUG&units=2&price=9.99&line=4") else { panic!("a line") };
        assert_eq!(again.line, 4, "the order may have it already");
        for (query, field) in [
            ("/?change=add&item=&price=1.00", "item"),
            ("/?change=address&city=Leeds", "city"),
            ("/?change=other", "change"),
        ] {
            assert_eq!(read(query).unwrap_err().field, field);
        }
    }

    #[test]
    fn a_change_that_a_site_would_not_follow_is_refused_at_once() {
        let allocation = Allocation { node: "dc-1".into(), quantity: 1, ..Allocation::default() };
        let line = OrderLineStatus { line: 4, ordered: 1, allocations: vec![allocation], ..OrderLineStatus::default() };
        let status = OrderStatus { lines: vec![line], ..OrderStatus::default() };
        let mut standing = Standing { status, ..Standing::default() };
        for (query, field) in [
            ("/?change=address&city=Leeds&country=gb", Some("ship_to")),
            ("/?change=delivery&pickup_node=store-1", Some("delivery.pickup_node")),
            ("/?change=delivery&service=express", None),
            ("/?change=add&item=MUG&units=1&price=1.00", None),
        ] {
            let refused = read(query).unwrap().check_work(&standing, &order()).err();
            assert_eq!(refused.map(|reject| reject.field).as_deref(), field, "{query}");
        }
        standing.status.lines[0].allocations[0].awaits_release = true;
        let change = read("/?change=address&city=Leeds&country=gb").unwrap();
        assert_eq!(change.check_work(&standing, &order()), Ok(()), "nobody has heard of it");
    }

    #[test]
    fn the_coordinator_hears_where_and_not_whose() {
        let change = read("/?change=address&street=2+Example+Road&city=Leeds&postal_code=LS1&country=gb").unwrap();
        let message = change.message("r", "o-1");
        let place = Place { country_code: "GB".into(), postal_code: "LS1".into(), ..Place::default() };
        assert_eq!((message.ship_to, message.delivery, message.add.len()), (Some(place), None, 0));
    }
}
