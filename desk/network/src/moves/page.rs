//! The page "Ship from…" of one order: the sites that have its goods, each with its cost, its date and a button.
//!
//! Must not know: tables.

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::Path;
use desk_orders::orders::order_address;
use desk_orders::orders::pages::GET;
use futures::future::join_all;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ask, is_down, soon};
use kit::web::{
    Cell, Column, Editor, Field, Head, Reply, Tone, badge, card_with, hidden, notice, post_form, row, tabs,
};
use maud::{Html, html};
use stockmesh_desk_core::places::coordinates_e7;
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{Availability, GetAvailabilityRequest, GetOrderRequest, OrderStatus};
use stockmesh_types::{Reason, Reject};

use super::way::{self, Way, site_names};
use super::{
    MOVE, Move, Quote, WAITING, has_waiting, is_pickup, movable_sites, open_units, page_address, partners, refusal,
    texts as say,
};

/// Sites that are offered unasked. Each costs a call.
const OFFERED: usize = 8;
/// Stock keys of one call.
const MAX_KEYS: usize = 1_000;
const TO: Field = Field::site("to", say::OTHER_SITE);

/// The units to move of each stock key, by the site that has them now.
type Needs<'a> = Vec<(StockKey, BTreeMap<&'a str, i64>)>;

fn needs<'a>(status: &'a OrderStatus, from: &str) -> Needs<'a> {
    let mut needs = Needs::new();
    for line in &status.lines {
        let key = line.stock_key.clone().unwrap_or_default();
        let promised = line.allocations.iter().map(|one| (one.node.as_str(), open_units(one)));
        let is_meant = |node: &str| node == from || (from.is_empty() && node != WAITING);
        for (node, units) in
            promised.chain([(WAITING, line.backordered)]).filter(|(node, units)| *units > 0 && is_meant(node))
        {
            let at = needs.iter().position(|(known, _)| *known == key).unwrap_or_else(|| {
                needs.push((key.clone(), BTreeMap::new()));
                needs.len() - 1
            });
            *needs[at].1.entry(node).or_default() += units;
        }
    }
    needs
}

/// Sites that could ship all the units by themselves. A site that has a part already needs only the rest.
fn stocked<'a>(needs: &Needs<'a>, stock: &'a [Availability]) -> BTreeSet<&'a str> {
    let enough = needs.iter().zip(stock).map(|((_, at), stock)| {
        let mut units = at.clone();
        for free in &stock.nodes {
            *units.entry(&free.node).or_default() += free.available;
        }
        let needed: i64 = at.values().sum();
        units.into_iter().filter(|(_, units)| *units >= needed).map(|(node, _)| node).collect::<BTreeSet<_>>()
    });
    enough.reduce(|all, next| &all & &next).unwrap_or_default()
}

/// Grows with the distance between two places, which is enough to rank them.
fn remoteness(one: (i32, i32), other: (i32, i32)) -> i64 {
    let radians = |e7: i32| (f64::from(e7) / 1e7).to_radians();
    let (here, there, across) = (radians(one.0), radians(other.0), radians(one.1) - radians(other.1));
    (-1e15 * (here.sin() * there.sin() + here.cos() * there.cos() * across.cos())) as i64
}

/// The nearest sites that have the goods.
async fn nearest(visitor: &Visitor, status: &OrderStatus, from: &str) -> Result<Vec<String>, Reject> {
    let (client, needs) = (visitor.client(), needs(status, from));
    let stock_keys = needs.iter().take(MAX_KEYS).map(|(key, _)| key.clone()).collect();
    let message = GetAvailabilityRequest { stock_keys, ..GetAvailabilityRequest::default() };
    let stock = soon(ask!(client, coordinator, AvailabilityServiceClient::get_availability, message)).await?;
    // Any unit helps an order that waits.
    let any = stock.availability.iter().flat_map(|one| &one.nodes).filter(|at| at.available > 0);
    let stocked =
        if from == WAITING { any.map(|at| at.node.as_str()).collect() } else { stocked(&needs, &stock.availability) };
    let has_it_all = |node: &str| needs.iter().all(|(_, at)| at.keys().all(|site| *site == node));
    let mut sites = soon(desk_base::sites::nodes(&visitor.desk)).await?;
    sites.retain(|site| stocked.contains(site.node.as_str()) && !has_it_all(&site.node));
    let customer = status.order.as_ref().and_then(|order| coordinates_e7(order.ship_to.as_ref()?));
    sites.sort_by_cached_key(|site| {
        let ends = site.place.as_ref().and_then(coordinates_e7).zip(customer);
        ends.map_or(i64::MAX, |(site, customer)| remoteness(site, customer))
    });
    Ok(sites.into_iter().take(OFFERED).map(|site| site.node).collect())
}

async fn offers(visitor: &Visitor, status: &OrderStatus, id: &str, from: &str) -> Result<Html, Reject> {
    let (client, locale, asked) = (visitor.client(), &visitor.locale, visitor.query.get(TO.name));
    let mut targets = nearest(visitor, status, from).await?;
    // The rules may know a split where no site has everything.
    for more in [asked, ""] {
        if !targets.iter().any(|target| target == more) && (from != WAITING || !more.is_empty()) {
            targets.push(more.to_owned());
        }
    }
    let moves: Vec<Move> =
        targets.into_iter().map(|to| Move { order_id: id.to_owned(), from: from.to_owned(), to }).collect();
    let previews: Vec<_> = moves.iter().map(|one| one.preview(&client)).collect();
    let (answers, data) = tokio::join!(join_all(previews), way::network_data(&client));
    let (mut quotes, mut refusals) = (Vec::<Quote>::new(), Vec::new());
    for (one, answer) in moves.iter().zip(answers) {
        match answer {
            Ok(quote) if quotes.iter().any(|known| known.new.key() == quote.new.key()) => {}
            Ok(quote) => quotes.push(quote),
            Err(reject) if is_down(&reject) => return Err(reject),
            Err(_) if one.to.is_empty() => {}
            Err(reject) => refusals.push((one, refusal(locale, &reject))),
        }
    }
    quotes.sort_by_cached_key(|Quote { new, .. }| {
        (new.key() != asked, new.0.len(), new.sum(|parcel| parcel.distance_km))
    });
    let now = quotes.iter().max_by_key(|quote| quote.old.0.len()).filter(|quote| !quote.old.0.is_empty());
    let mut rows: Vec<(Way, Cell)> = Vec::new();
    rows.extend(now.map(|quote| (quote.old.clone(), Cell::markup(badge(Tone::Neutral, say::NOW)))));
    for quote in &quotes {
        let to = quote.new.key();
        let button = html! { button.main[to == asked] { (say::ship_from(&quote.new.sites(locale))) } };
        let form = post_form(&page_address(id, "", ""), &[("from", from), (TO.name, &to)], button);
        let extra = quote.extra_minor().filter(|minor| *minor != 0).map(|minor| say::extra(locale, minor));
        // A site that ships a part already is priced for the rest.
        let is_part = now.is_some_and(|now| now.old.0.len() > quote.old.0.len());
        let waiting = status.lines.iter().map(|line| line.backordered).sum();
        let share = (from == WAITING).then(|| say::of_waiting(quote.new.sum(|parcel| parcel.units), waiting));
        let notes = is_part.then(|| say::only_part(&quote.old.sites(locale))).into_iter().chain(extra).chain(share);
        rows.push((quote.new.clone(), Cell::markup(form).note(notes.collect::<Vec<_>>().join(" "))));
    }
    let table =
        way::table(locale, &data, &rows).column(Column::page_only("").class("full"), |(_, action)| action.clone());
    let open_sites = visitor.open_sites(MOVE);
    let content = html! {
        @if quotes.is_empty() { p.empty { (say::NO_OTHER_SITE) } } @else { (table.render(locale, &rows)) }
        @if !refusals.is_empty() {
            ul.rows { @for (one, reason) in &refusals { (row(say::not_from(&site_names(locale, one.to.split(','))), reason, "")) } }
        }
        footer {
            small { (say::ASKS_FIRST) }
            @if open_sites.len() > OFFERED {
                form action=(visitor.path) { (hidden(&[("from", from)])) div.row.chooser {
                    (Editor::submitted(locale, &visitor.query).field(&TO.among(&open_sites))) button { (say::SHOW) }
                } }
            }
        }
    };
    Ok(card_with(say::SITES_WITH_GOODS, html! { small { (say::NEAREST_FIRST) } }, content))
}

async fn status_of(visitor: &Visitor, id: &str) -> Result<OrderStatus, Reject> {
    let (client, message) = (visitor.client(), GetOrderRequest { order_id: id.to_owned() });
    Ok(soon(ask!(client, coordinator, OrderServiceClient::get_order, message)).await?.status.unwrap_or_default())
}

pub(super) async fn show(visitor: Visitor, Path(id): Path<String>) -> Reply {
    visitor.may(GET)?;
    visitor.may(MOVE)?;
    let (locale, status) = (&visitor.locale, status_of(&visitor, &id).await?);
    let sites = movable_sites(&status);
    let head = Head::new(say::title(&id)).actions(html! { a.button href=(order_address(&id)) { (say::BACK) } });
    if sites.is_empty() && !has_waiting(&status) {
        return Ok(
            visitor.page(head, notice(Tone::Info, if is_pickup(&status) { say::PICKUP } else { say::NOTHING_OPEN }))
        );
    }
    // A single site is named, so that a move which somebody else made meanwhile is not moved again unseen.
    let parts: Vec<&str> = (sites.len() > 1)
        .then_some("")
        .into_iter()
        .chain(sites.iter().copied())
        .chain(has_waiting(&status).then_some(WAITING))
        .collect();
    let current = parts.iter().position(|part| *part == visitor.query.get("from")).unwrap_or(0);
    let label = |part: &&str| match *part {
        "" => say::WHOLE_ORDER.to_owned(),
        WAITING => say::WAITING_UNITS.to_owned(),
        site => say::part_at(&locale.site(site)),
    };
    let labels: Vec<String> = parts.iter().map(label).collect();
    let links: Vec<(String, &str)> =
        parts.iter().zip(&labels).map(|(part, label)| (page_address(&id, part, ""), label.as_str())).collect();
    let offers = offers(&visitor, &status, &id, parts[current]).await?;
    let content = html! { @if parts.len() > 1 { (tabs(say::PART, &links, current)) } (offers) };
    let line =
        if sites.is_empty() { say::NO_SITE_YET.to_owned() } else { say::ships_now_from(&site_names(locale, sites)) };
    Ok(visitor.page(head.line(line), content))
}

pub(super) async fn submit(visitor: Visitor, Path(id): Path<String>, form: Form) -> Reply {
    visitor.may(GET)?;
    visitor.may(MOVE)?;
    let one = Move { order_id: id.clone(), from: form.get("from").to_owned(), to: form.get(TO.name).to_owned() };
    if one.to.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_TARGET).into());
    }
    let status = status_of(&visitor, &id).await?;
    let leaving = movable_sites(&status).into_iter().filter(|site| one.from.is_empty() || *site == one.from);
    let leaving = leaving.filter(|site| one.to.split(',').all(|target| target != *site));
    if let Some(question) = partners::question(&visitor, &form, leaving, &order_address(&id)) {
        return Ok(question);
    }
    Ok(match one.carry_out(&visitor.client(), form.request()?).await {
        Ok(quote) => visitor.finish(&order_address(&id), Ok(one.outcome(&visitor.locale, &quote))),
        // The order's page shows whether a move without an answer took place.
        Err(reject) if is_down(&reject) => visitor.finish(&order_address(&id), Err(reject)),
        Err(reject) => visitor.finish(&page_address(&id, &one.from, ""), Err(reject)),
    })
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::coordinator::v1::{Allocation, NodeAvailability, OrderLineStatus};

    use super::*;

    #[test]
    fn a_site_is_offered_if_it_has_every_unit_that_it_does_not_ship_already() {
        let line = |item: &str, node: &str, quantity: i64, shipped: i64| OrderLineStatus {
            stock_key: Some(StockKey { item: item.to_owned(), ..StockKey::default() }),
            allocations: vec![Allocation { node: node.to_owned(), quantity, shipped, ..Allocation::default() }],
            ..OrderLineStatus::default()
        };
        let lines = vec![
            line("MUG", "leeds", 2, 0),
            line("TEA", "york", 1, 0),
            line("MUG", "leeds", 1, 0),
            line("POT", "bath", 1, 1),
        ];
        let status = OrderStatus { lines, ..OrderStatus::default() };
        let free = |units: &[(&str, i64)]| Availability {
            nodes: units
                .iter()
                .map(|&(node, available)| NodeAvailability { node: node.to_owned(), available })
                .collect(),
            ..Availability::default()
        };
        let stock = [free(&[("bath", 3), ("hull", 2), ("ely", 9)]), free(&[("bath", 1), ("hull", 5), ("leeds", 1)])];
        assert_eq!(stocked(&needs(&status, ""), &stock), ["bath", "leeds"].into());
        assert_eq!(stocked(&needs(&status, "leeds"), &stock[..1]), ["bath", "ely", "leeds"].into());
        assert_eq!(movable_sites(&status), ["leeds", "york"].into());
    }
}
