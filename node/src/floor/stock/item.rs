//! The page of an item, which books nothing: price, stock here and elsewhere, and links to the work that wants it. Also the form for a breakage.

use std::collections::BTreeSet;

use axum::response::Response;
use maud::html;
use stockmesh_node_core::Cell;
use stockmesh_node_core::site::InboundLine;
use stockmesh_proto::common::v1::ExceptionCode;
use stockmesh_proto::node::v1::{Holding, Inbound};
use stockmesh_service::web::forms::{encoded, pairs};
use stockmesh_types::{ItemId, Reject, Role, StockKey};

use super::bins::{self, PUT_AWAY, holdings_of, movable, move_address};
use super::{count_button, item_address};
use crate::decisions::held_goods::open_exceptions;
use crate::floor::counts;
use crate::floor::frame::page::huge;
use crate::floor::frame::visit::{Link, Visit, fields};
use crate::floor::items::bundle_page;
use crate::floor::jobs::{Line, line_of};
use crate::floor::lists::{links, next_of};
use crate::floor::receiving::{Senders, office};
use crate::floor::scan::wanting;
use crate::floor::texts::{Texts, filled};
use crate::floor::waiting::{Stage, orders};
use crate::writer::View;

/// Orders, deliveries and counts that are linked, of each kind.
const MOST_LINKS: usize = 3;
const MOVE: &str = "StockService/MoveStock";

/// An item at this site.
struct Here {
    goods: Line,
    cell: Cell,
    holdings: Vec<Holding>,
    /// Empty at a site without bins.
    movable: Vec<Holding>,
    /// A picker did not find it, and its count is open.
    is_missing: bool,
    orders: Vec<Link>,
    counts: Vec<Link>,
    /// With the item's lines only.
    incoming: Vec<Inbound>,
}

fn here(view: &View<'_>, t: &Texts, item: &ItemId) -> Result<Here, Reject> {
    view.state.check_item(Some(item))?;
    let (key, site, open) = (StockKey::of(item.clone()), view.state.site(), orders(view));
    let orders = wanting(view, item, &open).into_iter().take(MOST_LINKS).map(|(order, units)| {
        let task = if order.stage == Stage::Pick { t.pick } else { t.pack };
        (next_of(order), task.to_owned(), t.order(order.order_id.as_str()), units.to_string())
    });
    let counts: BTreeSet<_> = site.lines_counting(&key).map(|(id, _)| *id).collect();
    let wire = Some((&key).into());
    let is_missing = !counts.is_empty()
        && open_exceptions(view.state).into_iter().filter_map(|open| open.raised).any(|raised| {
            raised.code() == ExceptionCode::ShortPick && raised.document_kind == "count" && raised.stock_key == wire
        });
    let counts = counts.into_iter().take(MOST_LINKS).filter_map(|id| site.show_count(id)).map(|count| {
        let (address, _, state, _) = counts::link(view, t, &count);
        (address, t.count.to_owned(), state, String::new())
    });
    let is_due = |line: &InboundLine| line.stock_key == wire && line.received < line.expected;
    let mut incoming =
        site.awaited(MOST_LINKS, view.state.date_of(view.now), |_, delivery| delivery.lines.iter().any(is_due));
    incoming.iter_mut().for_each(|delivery| delivery.lines.retain(|line| line.stock_key == wire));
    Ok(Here {
        goods: line_of(view, &key, String::new()),
        cell: view.state.cell(&key).copied().unwrap_or_default(),
        holdings: holdings_of(view, item),
        movable: if site.list_bins(None, 1, None).entries.is_empty() { Vec::new() } else { movable(view, item) },
        is_missing,
        orders: orders.collect(),
        counts: counts.collect(),
        incoming,
    })
}

async fn price(visit: &Visit, item: &ItemId) -> Result<String, Reject> {
    let (floor, node) = (&visit.floor, &visit.person.node);
    let (prices, class) = (floor.prices(node), floor.tax_class(node, item.clone()).await?);
    let price = prices.of(item, &class, floor.today(node).await?).await?;
    Ok(visit.t.money(price.each_minor(1), prices.currency()?.code()))
}

fn place(t: &Texts, Holding { bin, lot, .. }: &Holding) -> String {
    let bin = if bin.is_empty() { t.in_no_bin } else { bin };
    if lot.is_empty() { bin.to_owned() } else { format!("{bin}, {}", filled(t.stock.lot, &[("lot", lot)])) }
}

pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    let (t, sku, bundles) = (visit.t, visit.query("item"), visit.floor.items(&visit.person).bundles());
    if let Some(bundle) = bundles.find(&sku).filter(|bundle| bundle.sku == sku) {
        return Ok(bundle_page(&visit.floor, &visit.person, bundle).await);
    }
    let item = ItemId::new(&sku)?;
    if pairs(visit.uri.query().unwrap_or_default()).any(|(name, _)| name == "from") {
        return bins::put_away(visit, item).await;
    }
    let price = price(&visit, &item).await.ok();
    let Here { mut goods, cell, holdings: _, movable, is_missing, orders, counts, incoming } =
        visit.look("StockService/ListHoldings", move |view| here(view, t, &item)).await?;
    visit.describe(vec![&mut goods]).await;
    let elsewhere = office::stock_elsewhere(&visit.floor, &visit.person.node, &sku).await;
    let incoming = Senders::of(&visit.floor, &visit.person).await.links(&visit, &incoming);
    let held = cell.quarantined + cell.damaged + cell.in_receiving + cell.return_pending;
    let move_link = |holding: &Holding| {
        (move_address(&sku, &holding.bin), place(t, holding), t.stock.move_it.to_owned(), goods.shown(holding.quantity))
    };
    let (places, is_counted): (Vec<Link>, _) = (movable.iter().map(move_link).collect(), !counts.is_empty());
    let (work, sells) =
        ([orders, counts].concat(), visit.floor.settings.counter.is_some() && visit.may("CounterService/Sell"));
    let figure = match (goods.is_blind, is_missing) {
        (true, _) => t.receiving.being_counted.to_owned(),
        (false, true) => t.n(t.stock.n_on_record, goods.spare),
        (false, false) => t.n(t.receiving.n_available, goods.spare),
    };
    let main = html! {
        section.plate {
            h1 { (goods.name) " " (huge(&figure)) }
            p { @if let Some(price) = &price { b { (price) } " · " } (goods.appearance.sku_of(&sku)) }
            (goods.appearance.markup())
        }
        @if is_missing { p.said { span.care { (t.stock.reported_missing) } } }
        @if !work.is_empty() { section { h2 { (t.to_do) } (links(&work)) } }
        section { h2 { (t.stock.stock_here) }
            ol.lines {
                li { span { (t.stock.on_hand) } " " b { (goods.shown(cell.on_hand)) } }
                @if cell.open > 0 { li { span { (t.stock.allocated) } " " b { (cell.open) } } }
            }
        }
        @if held > 0 { (links(&[("/held".to_owned(), t.held.held.to_owned(), t.held.not_for_sale.to_owned(), held.to_string())])) }
        @if !places.is_empty() && visit.may(PUT_AWAY) { section { h2 { (t.where_it_is) } (links(&places)) } }
        @if !incoming.is_empty() { section { h2 { (t.stock.incoming) } (links(&incoming)) } }
        section { h2 { (t.stock.elsewhere) }
            @match elsewhere.as_deref() {
                None => p { (t.stock.elsewhere_unknown) },
                Some([]) => p { (t.stock.elsewhere_none) },
                Some(sites) => {
                    ol.lines { @for site in sites { li { span { (visit.floor.api.sites().name(&site.node)) } " " b { (site.available) } } } }
                    @if visit.person.roles().contains(&Role::StoreManager) { p { a href={ "/transfer?item=" (encoded(&sku)) } { (t.stock.request_transfer) } } }
                }
            }
        }
    };
    let foot = html! {
        @if cell.on_hand > 0 && visit.may(MOVE) { a.button href={ "/breakage?item=" (encoded(&sku)) } { (t.damaged) } }
        @if !is_counted { (count_button(&visit, t.counts.start_count, ("items", &sku))) }
        @if sells { a.button href={ "/sell?scanned=" (encoded(&sku)) } { (t.sell) } }
    };
    Ok(visit.page(&goods.name, &main, &foot))
}

/// The form that sets units aside as damaged, or writes them off.
pub(super) async fn breakage(visit: Visit) -> Result<Response, Reject> {
    let (t, item) = (visit.t, ItemId::new(&visit.query("item"))?);
    let Here { mut goods, holdings, .. } = visit.look(MOVE, move |view| here(view, t, &item)).await?;
    visit.describe(vec![&mut goods]).await;
    let main = html! {
        section.plate { h1 { (goods.name) } p { (t.held.breakage_how) } (goods.appearance.markup()) }
        form #breakage method="post" action="/do" {
            (fields("breakage", &item_address(&goods.item), &[("item", &goods.key)]))
            label for="quantity" { (t.quantity) }
            input id="quantity" name="quantity" type="number" min="1" value="1" required;
            @if holdings.len() > 1 {
                label for="place" { (t.held.taken_from) }
                select id="place" name="place" { @for holding in &holdings { option value={ (holding.bin) "|" (holding.lot) } { (place(t, holding)) } } }
            }
            @if holdings.iter().any(|holding| !holding.serials.is_empty()) {
                label for="serial" { (t.held.serial) }
                input id="serial" name="serial" autocomplete="off" data-takes="codes" required;
            }
        }
    };
    let foot = html! {
        button form="breakage" name="choice" value="damaged" { (t.held.mark_damaged) }
        button form="breakage" name="choice" value="write-off" { (t.held.write_off) }
    };
    Ok(visit.page(t.damaged, &main, &foot))
}
