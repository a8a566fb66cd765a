//! Amends an order that has not shipped in full: additional goods, another delivery, another address. The coordinator amends the order atomically.
//! The address itself is stored at the desk.

use std::collections::BTreeMap;

use axum::extract::Path;
use desk_catalog::items::catalog;
use desk_catalog::prices;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::page::sentence;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ask, is_down, soon};
use kit::web::{Field, Reply};
use maud::{Html, html};
use stockmesh_desk_core::effects::Standing;
use stockmesh_office_proto::v1::ChangeOrderAddressRequest;
use stockmesh_proto::common::v1::{DeliveryTerms, LinePrice, Order, OrderLine, StockKey, TaxLine};
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::{
    AmendOrderRequest, CarrierService, GetNetworkDataRequest, QuoteOrderRequest, QuoteOrderResponse,
};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_proto::prices::set_taxes;
use stockmesh_proto::tax_rates::territory;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject, country_code};

use super::actions::missing;
use super::texts::amendments as say;
use crate::orders::forms::{Forms, Preview, Route, UNITS, confirmed_fields};
use crate::orders::list::addresses::{change_address, check_addressee, place_of};
use crate::orders::{discontinued, known, tax_by_class, texts as order_texts};
use crate::payments;
use crate::payments::money_of;

const AMEND: &str = "stockmesh.coordinator.v1.AmendmentService/AmendOrder";
const ROUTE: Route = Route { path: "amend", method: "post", selector: "change" };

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
                    return Err(missing("item", "enter the item to add"));
                }
                if text("price").is_empty() {
                    return Err(missing(
                        "amount",
                        "enter the total price: the price list has none with tax for this item",
                    ));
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
                ..order.delivery.clone().unwrap_or_default()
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
                (asked.lines, asked.ship_to) = (order.lines.iter().filter_map(open).collect(), Some(place_of(address)));
            }
        }
        // Prices are those of whole lines, and of no interest here.
        asked.lines.iter_mut().for_each(|line| line.price = Some(LinePrice::default()));
        asked
    }

    /// Refuses a change before confirmation if its sites are too far with the work, since the coordinator would refuse it anyway.
    fn check_work(&self, standing: &Standing, order: &Order) -> Result<(), Reject> {
        let (obstacle, field) = match self {
            Self::Add(_) => return Ok(()),
            Self::Deliver(terms) if terms.pickup_node.is_empty() => (obstacle(standing, order, false), "delivery"),
            Self::Deliver(_) => (standing.site_at_work().map(say::at_work), "delivery.pickup_node"),
            Self::Send(_) => (obstacle(standing, order, true), "ship_to"),
        };
        obstacle.map_or(Ok(()), |why| Err(Reject::new(Reason::AtNodes, why).field(field)))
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
            Self::Send(address) => message.ship_to = Some(place_of(address)),
        }
        message
    }

    fn leaves_tax_area(&self, order: &Order) -> bool {
        let (Self::Send(new), Some(old)) = (self, &order.ship_to) else { return false };
        country_code(&new.country_code) != country_code(&old.country_code)
            || territory(&new.country_code, &new.postal_code) != territory(&old.country_code, &old.postal_code)
    }

    /// `by_terms`: the desk has no payments of the order.
    fn effects(&self, quote: &QuoteOrderResponse, standing: &Standing, by_terms: bool, locale: &Locale) -> Vec<String> {
        let mut nodes: Vec<&str> = quote.units.iter().map(|units| units.node.as_str()).collect();
        nodes.sort_unstable();
        nodes.dedup();
        let day = quote.sourcing.as_ref().map(|sourcing| sourcing.delivery_date.as_str()).unwrap_or_default();
        let day = if day.is_empty() { String::new() } else { locale.day(day) };
        let is_new = matches!(self, Self::Add(_));
        // Units that the order has are not free for this question. An answer without one of their sites says nothing of the change.
        let mut allocations = standing.status.lines.iter().flat_map(|line| &line.allocations);
        let is_unsure =
            allocations.any(|of| of.quantity > of.cancelled + of.shipped && !nodes.contains(&of.node.as_str()));
        let is_short = !quote.shortages.is_empty() || (is_unsure && !is_new);
        let added = match self {
            Self::Add(line) => line.price.as_ref().map(stockmesh_types::Charge::from),
            Self::Deliver(_) | Self::Send(_) => None,
        };
        let currency = standing.status.order.as_ref().map(|order| order.currency_code.as_str()).unwrap_or_default();
        let at_work = standing.site_at_work().map(|site| locale.site(site));
        let is_split = is_new && at_work.is_some();
        let money = match added.unwrap_or_default().owed_minor() + quote.tax_change_minor {
            0 => say::COSTS_NOTHING.to_owned(),
            more @ 1.. => say::costs(standing.terms(), by_terms, is_split, &locale.money(more, currency)),
            less => say::costs_less(standing.terms(), by_terms, &locale.money(-less, currency)),
        };
        let mut effects = vec![locale.with_site_names(&say::leaves(&nodes, &day, is_short, is_new)), money];
        if quote.tax_change_minor != 0 {
            effects.insert(1, say::TAX_CHANGES.to_owned());
        } else if standing.status.order.as_ref().is_some_and(|order| self.leaves_tax_area(order)) {
            effects.push(say::OTHER_TAX_AREA.to_owned());
        }
        match self {
            Self::Add(line) => {
                effects.insert(0, say::adds(line, locale));
                effects.push(order_texts::MARKDOWN.to_owned());
            }
            Self::Send(address) => effects.insert(0, say::goes_to(address, locale)),
            Self::Deliver(_) => {}
        }
        effects.extend(at_work.map(|site| if is_new { say::works_on(&site) } else { say::gives_back(&site) }));
        effects
    }
}

/// Why an order's address, or else its delivery, can't change any more.
fn obstacle(standing: &Standing, order: &Order, is_address: bool) -> Option<String> {
    if is_address && standing.status.lines.iter().any(|line| line.shipped > 0) {
        return Some(say::HAS_LEFT.to_owned());
    }
    let is_fetched = order.delivery.as_ref().is_some_and(|terms| !terms.pickup_node.is_empty());
    standing
        .site_at_work()
        .filter(|_| is_fetched)
        .map(say::at_work)
        .or_else(|| standing.site_that_packed().map(say::packed))
}

/// Carriers' services by name, with their titles. `None`: the visitor can't read them, or has no form for them.
pub type Services = Option<BTreeMap<String, String>>;

fn may_amend(visitor: &Visitor, standing: &Standing) -> bool {
    standing.status.lines.iter().any(|line| standing.cancellable(line) > 0) && visitor.client().may(AMEND)
}

/// The services that an order's form offers.
pub async fn services(visitor: &Visitor, standing: &Standing) -> Services {
    may_amend(visitor, standing).then_some(())?;
    let client = visitor.client();
    let found = soon(ask!(client, coordinator, NetworkDataServiceClient::get_network_data, GetNetworkDataRequest {}));
    let services = found.await.ok()?.data.unwrap_or_default().carriers.into_iter().flat_map(|carrier| carrier.services);
    let titled = |CarrierService { name, title, .. }| {
        let title = if title.is_empty() { sentence(&name.replace('-', " ")) } else { title };
        (name, title)
    };
    Some(services.map(titled).collect())
}

/// The forms for an order with open units, if the visitor may amend it. `address`: the current one.
pub fn forms(forms: &Forms<'_>, standing: &Standing, address: PostalAddress, services: &Services) -> Html {
    let order = standing.status.order.as_ref().filter(|_| may_amend(forms.visitor, standing));
    let Some(order) = order else { return html! {} };
    let (terms, lines) = (order.delivery.clone().unwrap_or_default(), &address.lines);
    let mut sites = crate::orders::pickup_sites(forms.visitor, AMEND);
    if !terms.pickup_node.is_empty() && !sites.contains(&terms.pickup_node) {
        sites.push(terms.pickup_node.clone());
    }
    let names: Vec<String> = sites.iter().map(|id| forms.visitor.locale.site(id)).collect();
    let mut pickups = vec![("", say::NO_PICKUP)];
    pickups.extend(sites.iter().zip(&names).map(|(id, name)| (id.as_str(), name.as_str())));
    let text = |name, label| Field::text(name, label).max_length(100);
    let mut choices = vec![("", say::ANY_SERVICE)];
    choices.extend(services.iter().flatten().map(|(name, title)| (name.as_str(), title.as_str())));
    let is_listed = services.is_some() && choices.iter().any(|(name, _)| *name == terms.service);
    let service = if is_listed {
        Field::choice("service", say::SERVICE, &choices)
    } else {
        Field::text("service", say::SERVICE).optional()
    };
    let closed =
        |is_address| obstacle(standing, order, is_address).map(|why| forms.visitor.locale.with_site_names(&why));
    html! {
        (forms.form(&ROUTE, "add", say::ADD, &[
            (Field::hidden("line"), &next_line(order).to_string()),
            (catalog::item_field("item", order_texts::ITEM).hint(say::ITEM_HINT).path("stock_key"), ""),
            (UNITS, "1"),
            (Field::money("price", say::PRICE).optional().hint(say::PRICE_HINT).path("amount"), ""),
        ]))
        // Nobody types a change that is refused then.
        @if let Some(why) = closed(false) { (forms.unavailable(say::DELIVERY, &why)) } @else {
            (forms.form(&ROUTE, "delivery", say::DELIVERY, &[
                (service.path("delivery.service"), &terms.service),
                (Field::date("deliver_by", say::DELIVER_BY).optional().path("delivery.deliver_by"), &terms.deliver_by),
                (Field::choice("pickup_node", say::PICKUP, &pickups).path("delivery.pickup_node"), &terms.pickup_node),
            ]))
        }
        @if let Some(why) = closed(true) { (forms.unavailable(say::ADDRESS, &why)) } @else {
            (forms.form(&ROUTE, "address", say::ADDRESS, &[
                (text("street", say::STREET).optional(), lines.first().map_or("", String::as_str)),
                (text("more", say::MORE).optional(), &lines.get(1..).unwrap_or_default().join(", ")),
                (text("city", say::CITY), &address.city),
                (text("postal_code", say::POSTAL_CODE).optional().path("ship_to.postal_code"), &address.postal_code),
                (text("region", say::REGION).optional(), &address.region),
                (Field::country("country", say::COUNTRY).path("ship_to.country_code"), &address.country_code),
            ]))
        }
    }
}

/// The price that the list and the promotions give a line, after the order's earlier lines. A line that has this price spends its offers.
async fn due_minor(visitor: &Visitor, standing: &Standing, added: &OrderLine) -> Result<Option<i64>, Reject> {
    let mut order = standing.status.order.clone().unwrap_or_default();
    order.lines.retain(|line| line.line < added.line);
    for line in &mut order.lines {
        let status = standing.status.lines.iter().find(|status| status.line == line.line);
        line.quantity -= status.map_or(0, |status| status.cancelled + status.returned);
    }
    prices::added_minor(&visitor.desk, order, added).await
}

/// The form of an added line with its item's id, and the price that is due if it has none. The confirmation then names both.
async fn with_item_and_price(
    visitor: &Visitor,
    standing: &Standing,
    order: &Order,
    form: &Form,
) -> Result<Form, Reject> {
    let (item, mut price) = (catalog::typed_item(&visitor.desk, form.get("item")).await?, form.get("price").to_owned());
    if price.trim().is_empty() {
        let (line, units) =
            (form.number("line").unwrap_or_else(|| next_line(order)), form.number("units").unwrap_or(1));
        let listed = due_minor(visitor, standing, &prices::unpriced(line, &item, units.max(1))).await?;
        price = listed.map(|minor| Locale::plain(minor, &order.currency_code)).unwrap_or_default();
    }
    let others = form.fields().filter(|(name, _)| !["item", "price"].contains(name));
    let fields = others.chain([("item", item.as_str()), ("price", price.as_str())]);
    Ok(fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
}

/// Previews a change, and carries it out once the person confirms.
pub async fn submit(visitor: Visitor, Path(id): Path<String>, form: Form) -> Reply {
    visitor.may(AMEND)?;
    let mut completed = form.clone();
    let (page, is_sure) = (Forms::new(&visitor, &id), form.get("sure") == "1");
    let request = if is_sure { form.request()? } else { new_request_id() };
    let mut standing = Standing::default();
    let outcome = async {
        standing = known(&visitor.client(), &id).await?.standing;
        if let (Some(order), "add") = (&standing.status.order, form.get("change")) {
            completed = with_item_and_price(&visitor, &standing, order, &form).await?;
        }
        amend(&visitor, &standing, &completed, &request).await
    };
    let outcome = outcome.await;
    let confirm = |effects| {
        let preview = Preview { effects, button: say::CHANGE.to_owned() };
        page.confirm(&ROUTE, &preview, &confirmed_fields(&completed, &request), is_sure)
    };
    Ok(match outcome {
        Ok(Outcome::Effects(effects)) => confirm(effects),
        Ok(Outcome::Done { waits }) => page.finish(Ok(Flash::done(if waits { say::SENT } else { say::DONE }))),
        // The coordinator may have changed it. The same request gets the first answer then, and an address is kept here.
        Err(reject) if is_sure && is_down(&reject) => confirm(Vec::new()),
        Err(reject) => {
            let services = services(&visitor, &standing).await;
            page.refuse(&form, reject, |page| forms(page, &standing, PostalAddress::default(), &services))
        }
    })
}

enum Outcome {
    /// Effects of an unconfirmed change.
    Effects(Vec<String>),
    /// The coordinator has taken the change; `waits`: sites have yet to answer.
    Done { waits: bool },
}

async fn amend(visitor: &Visitor, standing: &Standing, form: &Form, request: &str) -> Result<Outcome, Reject> {
    let order = standing.status.order.clone().ok_or_else(|| Reject::new(Reason::UnknownOrder, "no such order"))?;
    let (client, id) = (&visitor.client(), order.order_id.as_str());
    let mut change = Change::read(form, &order, &visitor.locale)?;
    if let Change::Add(line) = &mut change {
        discontinued::check_added(client, &order, std::slice::from_ref(line)).await?;
        tax_by_class(client, &order, line).await?;
    }
    if form.get("sure") != "1" {
        change.check_work(standing, &order)?;
        if matches!(change, Change::Send(_)) {
            check_addressee(client, &order).await?;
        }
        let by_terms = money_of(&visitor.desk, id).await.is_ok_and(|money| money.by_terms);
        let (order, amendment) = (Some(change.question(standing, &order)), Some(change.message(request, id)));
        let message = QuoteOrderRequest { order, compute_taxes: false, amendment, check_placement: false };
        let quote = ask!(client, coordinator, OrderStreamServiceClient::quote_order, message).await?;
        return Ok(Outcome::Effects(change.effects(&quote, standing, by_terms, &visitor.locale)));
    }
    let (mut is_due, mut is_new) = (false, false);
    if let Change::Add(line) = &change {
        // A repeated or outdated form must leave the discounts of the order's line with its number alone.
        is_new = order.lines.iter().all(|known| known.line != line.line);
        let asked = OrderLine { price: line.price.clone().filter(|_| is_new), ..line.clone() };
        let typed_minor = line.price.as_ref().map(|price| stockmesh_types::Charge::from(price).owed_minor());
        is_due = due_minor(visitor, standing, &asked).await? == typed_minor;
        if !is_due {
            payments::count_markdown(client, &format!("line-{}", line.line), &order, line, None).await?;
        }
    }
    let is_pickup = order.delivery.as_ref().is_some_and(|terms| !terms.pickup_node.is_empty());
    if is_pickup && matches!(&change, Change::Deliver(terms) if terms.pickup_node.is_empty()) {
        payments::count_free_delivery(client, &order).await?;
    }
    let status = if let Change::Send(address) = change {
        let (request_id, order_id, address) = (request.to_owned(), id.to_owned(), Some(address));
        change_address(client, ChangeOrderAddressRequest { request_id, order_id, address }).await?.status
    } else {
        let mut message = change.message(request, id);
        message.price_signature = prices::sign_added(&visitor.desk, order.clone(), &message, is_due).await?;
        let answer = ask!(client, coordinator, AmendmentServiceClient::amend_order, message).await;
        if let (Err(reject), Change::Add(line)) = (&answer, change)
            && is_new
            && !is_down(reject)
        {
            prices::not_added(&visitor.desk, order.clone(), line).await?;
        }
        answer?.status
    };
    Ok(Outcome::Done { waits: status.is_some_and(|status| status.pending_change.is_some()) })
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use stockmesh_proto::common::v1::{Place, TaxRegime};
    use stockmesh_proto::coordinator::v1::{Allocation, OrderLineStatus, OrderStatus};
    use stockmesh_types::Charge;

    use super::*;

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
    fn an_address_leaves_the_tax_area_with_its_country_or_territory() {
        let jersey = Place { country_code: "GB".into(), postal_code: "JE2 3AB".into(), ..Place::default() };
        let order = Order { ship_to: Some(jersey), ..order() };
        let leaves = |to| read(&format!("/?change=address&city=X&{to}")).unwrap().leaves_tax_area(&order);
        let addresses = ["country=gb&postal_code=JE3+1AA", "country=gb&postal_code=LS2+7EW", "country=fr"];
        assert_eq!(addresses.map(leaves), [false, true, true]);
    }

    #[test]
    fn a_change_that_a_site_would_not_follow_is_refused_at_once() {
        let allocation = Allocation { node: "dc-1".into(), quantity: 1, ..Allocation::default() };
        let line = OrderLineStatus { line: 4, ordered: 1, allocations: vec![allocation], ..OrderLineStatus::default() };
        let status = OrderStatus { lines: vec![line], ..OrderStatus::default() };
        let mut standing = Standing { status, ..Standing::default() };
        let refused = |standing: &Standing| {
            let queries = ["address&city=Leeds&country=gb", "delivery&service=express", "delivery&pickup_node=store-1"];
            queries.map(|query| read(&format!("/?change={query}")).unwrap().check_work(standing, &order()).is_err())
        };
        assert_eq!(refused(&standing), [false, false, true]);
        standing.status.lines[0].shipped = 1;
        assert_eq!(refused(&standing), [true, false, true]);
        standing.status.lines[0].shipped = 0;
        standing.status.lines[0].allocations[0].packed = true;
        assert_eq!(refused(&standing), [true, true, true]);
        standing.status.lines[0].allocations[0] =
            Allocation { quantity: 1, awaits_release: true, ..Allocation::default() };
        assert_eq!(refused(&standing), [false; 3], "nobody has heard of it");
    }

    #[test]
    fn the_coordinator_hears_where_and_not_whose() {
        let change = read("/?change=address&street=2+Example+Road&city=Leeds&postal_code=LS1&country=gb").unwrap();
        let message = change.message("r", "o-1");
        let place = Place { country_code: "GB".into(), postal_code: "LS1".into(), ..Place::default() };
        let place = stockmesh_desk_core::places::with_town(place, "Leeds");
        assert_eq!((message.ship_to, message.delivery, message.add.len()), (Some(place), None, 0));
    }
}
