//! Moves a site's late and endangered orders to other sites: the proposal, its review, and the result for each order.
//!
//! The coordinator previews each order alone, so two may count on the same unit. It then refuses the second move, and the result says so.
//! Must not know: customers.

use std::collections::{BTreeMap, BTreeSet};

use desk_orders::orders::order_address;
use desk_orders::orders::pages::GET;
use futures::stream::{self, StreamExt};
use kit::store::{Connection, StoreError, params};
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ServiceClient, is_down, soon};
use kit::web::{Cell, Column, Editor, Field, Head, Reply, Table, Tone, badge, card, hidden, notice, post_form};
use maud::{Html, html};
use stockmesh_desk_core::cases::nth_request;
use stockmesh_office_proto::v1::OrderListView;
use stockmesh_proto::coordinator::v1::NodeWorkload;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{HOUR_MS, Reason, Reject};

use super::risk::Cause;
use super::sites::{self, Site, collection_day};
use super::{ADDRESS, RELIEF, texts as say};
use crate::moves::way::{cost_cell, site_names};
use crate::moves::{MOVE, Move, Quote, partners, refusal, texts as words};

/// Orders of one review.
const MAX_ORDERS: usize = 100;
/// Orders that a proposal on the page Network tries. Each costs a call at every refresh.
const PROPOSED: usize = 20;
/// Calls that run side by side.
const AT_ONCE: usize = 10;
const TO: &str = "to";

/// An order that should leave its site.
struct Candidate {
    order_id: String,
    /// Last day on which it leaves in time; `None`: it is late already, or has no day.
    ship_by: Option<String>,
    is_late: bool,
}

/// A candidate with the coordinator's answer.
struct Preview {
    order: Candidate,
    quote: Result<Quote, Reject>,
    /// Words for the reason against the move; `None`: it is worth making, and so is ticked.
    objection: Option<&'static str>,
}

pub(super) fn page_address(node: &str) -> String {
    address(RELIEF, &[("site", node)])
}

/// The oldest orders that a site could ship, in a view of the order list, and due before a day.
fn listed(
    connection: &Connection,
    view: OrderListView,
    node: &str,
    day: i64,
    limit: usize,
) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT order_id FROM order_view AS own WHERE list_view = ?1 AND node = ?2 AND after_day < ?3 AND EXISTS ( \
               SELECT 1 FROM order_view AS shippable WHERE shippable.list_view = ?4 AND shippable.node = own.node \
               AND shippable.placed_ms = own.placed_ms AND shippable.order_id = own.order_id) ORDER BY placed_ms, order_id LIMIT ?5";
    connection.all(sql, params![i32::from(view), node, day, i32::from(OrderListView::ToShip), limit])
}

/// The orders that a site's risk concerns. A slow site works in their order, so its last ones are left over.
async fn endangered(visitor: &Visitor, site: &Site, limit: usize) -> Result<Vec<Candidate>, Reject> {
    let (Some(risk), client, node) = (site.risk, visitor.client(), site.id().to_owned()) else { return Ok(Vec::new()) };
    if site.load.date.is_empty() {
        let read =
            move |connection: &Connection| Ok(listed(connection, OrderListView::ToShip, &node, i64::MAX, limit)?);
        let ids = visitor.desk.readers.read(read).await?;
        return Ok(ids.into_iter().map(|order_id| Candidate { order_id, ship_by: None, is_late: false }).collect());
    }
    let is_shut = matches!(risk.cause, Cause::Closed | Cause::Closing);
    let mut due =
        sites::due_shipments(&client, &node, if is_shut { 0 } else { site.load.next_cut_off_time_ms }).await?;
    due.retain(|shipment| risk.cause != Cause::Closing || sites::is_stranded(&site.profile, shipment));
    let is_slow = matches!(risk.cause, Cause::Slow { .. });
    let in_time = if is_slow { due.len().saturating_sub(usize::try_from(risk.orders).unwrap_or(0)) } else { 0 };
    let orders = due.into_iter().skip(in_time).take(limit);
    Ok(orders
        .map(|one| Candidate {
            order_id: one.order_id,
            ship_by: Some(collection_day(&visitor.locale, &site.profile, one.cut_off_time_ms).to_string()),
            is_late: false,
        })
        .collect())
}

/// Whether a move gets an order out in time; or, where that is past, to its customer no later.
fn is_in_time(order: &Candidate, Quote { new, old, .. }: &Quote) -> bool {
    match &order.ship_by {
        Some(day) => !new.leaves().is_empty() && new.leaves() <= day.as_str(),
        None => old.arrives().is_empty() || (!new.arrives().is_empty() && new.arrives() <= old.arrives()),
    }
}

/// Parcels that a site can still take for a day. Of later days only its usual capacity is known.
fn room(load: &NodeWorkload, day: &str, now_ms: i64) -> i64 {
    let (is_today, capacity) = (day == load.date, load.capacity.map_or(i64::MAX, i64::from));
    let by_pace =
        i64::from(load.shipments_per_hour) * (load.next_cut_off_time_ms - now_ms) / HOUR_MS - i64::from(load.due);
    match (is_today, load.shipments_per_hour) {
        (false, _) => capacity.max(1),
        (true, 0) => capacity - i64::from(load.planned),
        // The coordinator has found room for one, if only with a later collection.
        (true, _) => (capacity - i64::from(load.planned)).min(by_pace.max(1)),
    }
}

/// Judges the moves of `from`'s orders together. `targets` has the sites without trouble of their own.
fn judged(
    answers: Vec<(Candidate, Result<Quote, Reject>)>,
    from: &str,
    targets: &BTreeMap<&str, &NodeWorkload>,
    now_ms: i64,
) -> Vec<Preview> {
    let mut taken = BTreeMap::<(String, String), i64>::new();
    let mut objection = |order: &Candidate, quote: &Quote| {
        if !quote.old.0.is_empty() && !quote.old.nodes().contains(from) {
            return Some(say::MOVING);
        }
        if !is_in_time(order, quote) || quote.new.nodes().iter().any(|node| !targets.contains_key(node)) {
            return Some(say::NO_HELP);
        }
        let slots = || quote.new.0.iter().map(|parcel| (parcel.node.clone(), parcel.ship_date.clone()));
        if slots().any(|slot| taken.get(&slot).copied().unwrap_or(0) >= room(targets[slot.0.as_str()], &slot.1, now_ms))
        {
            return Some(say::FULL);
        }
        slots().for_each(|slot| *taken.entry(slot).or_default() += 1);
        None
    };
    let judge = |(order, quote): (Candidate, Result<Quote, Reject>)| Preview {
        objection: quote.as_ref().map_or(Some(say::STAYS), |quote| objection(&order, quote)),
        order,
        quote,
    };
    answers.into_iter().map(judge).collect()
}

async fn previews(client: &ServiceClient, all: &[Site], from: &str, to: &str, orders: Vec<Candidate>) -> Vec<Preview> {
    let one = |order: &Candidate| Move { order_id: order.order_id.clone(), from: from.to_owned(), to: to.to_owned() };
    let moves: Vec<Move> = orders.iter().map(one).collect();
    let calls: Vec<_> = moves.iter().map(|one| one.preview(client)).collect();
    let quotes: Vec<_> = stream::iter(calls).buffered(AT_ONCE).collect().await;
    let targets = all.iter().filter(|site| site.risk.is_none() && !site.is_offline).map(|site| (site.id(), &site.load));
    judged(orders.into_iter().zip(quotes).collect(), from, &targets.collect(), now_ms())
}

/// The moves that help, and those under way from `from`, in words. `total`: the orders concerned, of which the first were tried.
fn summary(locale: &Locale, from: &str, previews: &[Preview], total: usize) -> String {
    let moving = previews.iter().filter(|one| one.objection == Some(say::MOVING)).count();
    let quotes: Vec<&Quote> =
        previews.iter().filter(|one| one.objection.is_none()).filter_map(|one| one.quote.as_ref().ok()).collect();
    let sites = site_names(locale, quotes.iter().flat_map(|quote| quote.new.nodes()).collect::<BTreeSet<_>>());
    let extra =
        quotes.iter().map(|quote| quote.extra_minor()).sum::<Option<i64>>().map(|minor| words::extra(locale, minor));
    let is_dated = previews.iter().all(|one| one.order.ship_by.is_some());
    let proposal = say::proposal(&sites, (quotes.len(), previews.len(), total), is_dated, extra);
    match (moving, quotes.len()) {
        (0, _) => proposal,
        (_, 0) => say::moving(moving, from),
        _ => format!("{proposal} {}", say::moving(moving, from)),
    }
}

/// The move that answers a site's risk; empty if the coordinator does not say.
pub(super) async fn proposal(visitor: &Visitor, all: &[Site], site: &Site) -> String {
    let tried = async {
        let orders = endangered(visitor, site, PROPOSED).await?;
        Ok(previews(&visitor.client(), all, site.id(), "", orders).await)
    };
    let previews: Vec<Preview> = soon(tried).await.unwrap_or_default();
    if previews.is_empty() || previews.iter().any(|one| one.quote.as_ref().is_err_and(is_down)) {
        return String::new();
    }
    let total = site.risk.and_then(|risk| usize::try_from(risk.orders).ok()).filter(|_| previews.len() == PROPOSED);
    let summary = summary(&visitor.locale, &site.name, &previews, total.unwrap_or(previews.len()));
    let waits = |one: &Preview| one.objection.is_none() && one.quote.as_ref().is_ok_and(|quote| quote.waits);
    if site.is_offline && previews.iter().any(waits) {
        format!("{summary} {}", say::needs_link(site.short_name()))
    } else {
        summary
    }
}

fn review(locale: &Locale, previews: &[Preview]) -> Html {
    let quoted = |cell: fn(&Locale, &Quote) -> Cell| {
        move |one: &Preview| one.quote.as_ref().map_or_else(|_| Cell::default(), |quote| cell(locale, quote))
    };
    let table = Table::<Preview>::new()
        .column(say::ORDER, |Preview { order, quote, objection }| match quote {
            Ok(_) => Cell::tick("key", &order.order_id, objection.is_none(), &order.order_id),
            Err(_) => Cell::text(&order.order_id),
        })
        .column(say::STATUS, |one| {
            Cell::markup(if one.order.is_late { badge(Tone::Stop, say::LATE) } else { badge(Tone::Care, say::AT_RISK) })
        })
        .column(Column::from(words::SHIP_FROM).class("full"), |one| match &one.quote {
            Ok(quote) => {
                let target = hidden(&[("order", &one.order.order_id), ("to", &quote.new.key())]);
                Cell::markup(html! { (quote.new.sites(locale)) (target) }).note(one.objection.unwrap_or_default())
            }
            Err(reject) => Cell::text(say::STAYS).note(refusal(locale, reject)),
        })
        .column(say::LEAVES, quoted(|_, quote| Cell::day(quote.new.leaves())))
        .column(
            words::ARRIVES,
            quoted(|locale, Quote { new, old, .. }| {
                let is_later = !old.arrives().is_empty() && new.arrives() > old.arrives();
                Cell::day(new.arrives()).note(if is_later {
                    say::instead_of(&locale.day(old.arrives()))
                } else {
                    String::new()
                })
            }),
        )
        .column(
            words::COST,
            quoted(|locale, quote| {
                let extra = quote.extra_minor().filter(|minor| *minor != 0).map(|minor| words::extra(locale, minor));
                cost_cell(locale, quote.new.total_minor()).note(extra.unwrap_or_default())
            }),
        );
    table.render(locale, previews)
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    visitor.may(MOVE)?;
    let (locale, now_ms, to) = (&visitor.locale, now_ms(), visitor.query.get(TO));
    let from = visitor.desk.sites.get(visitor.query.get("site"))?;
    let network = sites::load(&visitor, now_ms).await?;
    if !network.is_current {
        return Err(Reject::new(Reason::NoAnswer, say::NO_WORKLOADS).into());
    }
    let (site, mut orders) = (network.sites.iter().find(|site| site.id() == from.id), Vec::new());
    if let Some(site) = site {
        let (node, day) = (from.id.clone(), site.first_open_day);
        let read =
            move |connection: &Connection| Ok(listed(connection, OrderListView::Late, &node, day, MAX_ORDERS + 1)?);
        let late: Vec<String> = visitor.desk.readers.read(read).await?;
        orders = endangered(&visitor, site, MAX_ORDERS + 1).await?;
        orders.iter_mut().for_each(|order| order.is_late = late.contains(&order.order_id));
        let others: Vec<String> =
            late.into_iter().filter(|id| orders.iter().all(|order| order.order_id != *id)).collect();
        orders.extend(others.into_iter().map(|order_id| Candidate { order_id, ship_by: None, is_late: true }));
    }
    let head = Head::new(say::move_from(&from.name));
    if orders.is_empty() {
        return Ok(visitor.page(head, html! { div.card { div.empty { p { (say::nothing_to_move(&from.name)) } a.button href=(ADDRESS) { (say::BACK) } } } }));
    }
    let has_more = orders.len() > MAX_ORDERS;
    orders.truncate(MAX_ORDERS);
    let previews = previews(&visitor.client(), &network.sites, &from.id, to, orders).await;
    let others = network.sites.iter().filter(|site| site.id() != from.id && !site.load.closed);
    let mut choices: Vec<(&str, &str)> = others.map(|site| (site.id(), site.name.as_str())).collect();
    choices.sort_by_cached_key(|(_, name)| name.to_lowercase());
    choices.insert(0, ("", say::BEST_SITE));
    let chooser = html! { form.row.chooser action=(RELIEF) {
        (hidden(&[("site", &from.id)]))
        (Editor::submitted(locale, &visitor.query).field(&Field::choice(TO, words::SHIP_FROM, &choices)))
        button { (words::SHOW) }
    } };
    let orders = html! {
        (review(locale, &previews))
        footer {
            @if previews.iter().any(|one| one.quote.is_ok()) { button.main { (say::MOVE_TICKED) } }
            small { (words::ASKS_FIRST) @if has_more { " " (say::only_first(MAX_ORDERS)) } }
        }
    };
    let content = html! {
        @if site.is_some_and(|site| site.is_offline) { (notice(Tone::Care, say::offline_move(&from.name))) }
        (post_form(RELIEF, &[("site", &from.id)], card(say::LATE_OR_AT_RISK, orders)))
    };
    Ok(visitor.page(head.line(summary(locale, &from.name, &previews, previews.len())).actions(chooser), content))
}

/// The ticked moves, each with its request id. That follows from the order's row, so a form that is sent again with other ticks mixes up no answers.
fn ticked(form: &Form) -> Result<Vec<(String, Move)>, Reject> {
    let (request, keys) = (form.request()?, form.all("key").collect::<BTreeSet<_>>());
    let rows = form.all("order").zip(form.all("to")).take(MAX_ORDERS).enumerate();
    let from = form.get("site");
    let moves =
        rows.filter(|(_, (order_id, to))| keys.contains(order_id) && !to.is_empty()).map(|(at, (order_id, to))| {
            (
                nth_request(&request, at),
                Move { order_id: order_id.to_owned(), from: from.to_owned(), to: to.to_owned() },
            )
        });
    Ok(moves.collect())
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(GET)?;
    visitor.may(MOVE)?;
    let (client, locale) = (&visitor.client(), &visitor.locale);
    let (from, moves) = (visitor.desk.sites.get(form.get("site"))?, ticked(&form)?);
    if moves.is_empty() {
        return Ok(visitor.finish(&page_address(&from.id), Err(Reject::new(Reason::MissingField, say::TICK_ORDERS))));
    }
    if let Some(question) = partners::question(&visitor, &form, [from.id.as_str()], ADDRESS) {
        return Ok(question);
    }
    let calls: Vec<_> = moves.iter().map(|(request, one)| one.carry_out(client, request.clone())).collect();
    let answers: Vec<_> = stream::iter(calls).buffered(AT_ONCE).collect().await;
    let moved = answers.iter().flatten().count();
    let results: Vec<(&Move, Result<Quote, Reject>)> = moves.iter().map(|(_, one)| one).zip(answers).collect();
    let table = Table::<(&Move, Result<Quote, Reject>)>::new()
        .column(say::ORDER, |(one, _)| Cell::text(&one.order_id).link(order_address(&one.order_id)))
        .column(Column::from(say::RESULT).class("full"), |(one, answer)| match answer {
            Ok(quote) => {
                let Flash { text, rest, .. } = one.outcome(locale, quote);
                let day = quote.new.arrives();
                let rest =
                    if day.is_empty() { rest } else { format!("{rest} {}", words::arrives_on(&locale.day(day))) };
                Cell::markup(badge(if quote.waits { Tone::Info } else { Tone::Fine }, &text)).note(rest)
            }
            Err(reject) if is_down(reject) => Cell::markup(badge(Tone::Care, say::NO_ANSWER)).note(say::SEE_ORDER),
            Err(reject) => Cell::markup(badge(Tone::Stop, say::NOT_MOVED)).note(refusal(locale, reject)),
        });
    let back = html! { a.button href=(ADDRESS) { (say::BACK) } };
    let head = Head::new(say::move_from(&from.name)).line(say::moved(moved, results.len())).actions(back);
    Ok(visitor.page(head, card(say::RESULT, table.render(locale, &results))))
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::coordinator::v1::SourcingCost;
    use stockmesh_service::request::new_request_id;

    use super::*;
    use crate::moves::way::Way;

    const TODAY: &str = "2026-12-10";
    const TOMORROW: &str = "2026-12-11";

    fn way(node: &str, shipment_minor: i64, day: &str) -> Way {
        let (node, ship_date, delivery_date) = (node.to_owned(), day.to_owned(), day.to_owned());
        Way(vec![SourcingCost { node, shipment_minor, ship_date, delivery_date, ..SourcingCost::default() }])
    }

    /// The proposal for orders that must leave Leeds today, where each costs 4.00. Bath has room for one, and Hull is at risk too.
    fn said(ways: Vec<Way>, present: &str, total: usize) -> String {
        let answer = |new: Way| {
            let order = Candidate { order_id: String::new(), ship_by: Some(TODAY.to_owned()), is_late: false };
            (order, Ok(Quote { new, old: way(present, 400, TOMORROW), waits: true }))
        };
        let york = NodeWorkload { date: TODAY.to_owned(), ..NodeWorkload::default() };
        let bath = NodeWorkload { capacity: Some(12), planned: 11, ..york.clone() };
        let previews =
            judged(ways.into_iter().map(answer).collect(), "leeds", &[("york", &york), ("bath", &bath)].into(), 0);
        summary(&Locale::default(), "Leeds", &previews, total)
    }

    #[test]
    fn a_proposal_counts_only_moves_that_leave_in_time_from_a_site_with_room_and_without_trouble() {
        let (dearer, cheaper) = (way("york", 550, TODAY), way("bath", 370, TODAY));
        let extra = words::extra(&Locale::default(), 120);
        let mixed = vec![dearer.clone(), cheaper.clone(), cheaper, way("york", 100, TOMORROW), way("hull", 100, TODAY)];
        assert_eq!(said(mixed, "leeds", 5), format!("bath and york can ship 2 of them in time, for {extra} in all."));
        assert_eq!(
            said(vec![dearer.clone(), way("york", 0, TODAY)], "leeds", 30),
            "york can ship 2 of the first 2 in time."
        );
        assert_eq!(
            said(vec![way("york", 100, TOMORROW)], "leeds", 1),
            "The rules offer no other site that ships it in time."
        );
        assert_eq!(said(vec![dearer], "york", 1), "1 will move once Leeds has given the work back.");
    }

    #[test]
    fn an_order_keeps_its_request_id_whichever_others_are_ticked() {
        let request = new_request_id();
        let sent = |keys: &str| {
            let query = format!("/?request={request}&site=leeds&order=A&to=york&order=B&to=bath,ely&{keys}");
            let moves = ticked(&Form::of(&query.parse().unwrap())).unwrap();
            moves.into_iter().map(|(request, one)| (one.order_id, one.to, request)).collect::<Vec<_>>()
        };
        let both = sent("key=A&key=B&key=unseen");
        assert_eq!((both.len(), both[1].1.as_str()), (2, "bath,ely"));
        assert_ne!(both[0].2, both[1].2);
        assert_eq!(sent("key=B"), both[1..]);
    }
}
