//! Bins: their list, their content, goods without a bin, and the job of putting goods into one.

use axum::response::Response;
use maud::html;
use stockmesh_node_core::site::Label;
use stockmesh_node_core::site::views::HoldingFilter;
use stockmesh_proto::common::v1::Condition;
use stockmesh_proto::convert;
use stockmesh_proto::node::v1::Holding;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{ItemId, Reject, StockKey};

use super::{count_button, goods, item_address};
use crate::floor::frame::page::huge;
use crate::floor::frame::visit::{Link, Visit, fields};
use crate::floor::lists::{links, nothing};
use crate::floor::texts::filled;
use crate::floor::waiting;
use crate::warehouse::equipment;
use crate::writer::View;

pub(super) const PUT_AWAY: &str = "StockService/PutAwayStock";
const MOST_ROWS: usize = 200;

/// An item's sellable units by bin and lot.
pub(super) fn holdings_of(view: &View<'_>, item: &ItemId) -> Vec<Holding> {
    let mut held = view.state.holdings(None, MOST_ROWS, &HoldingFilter { item: Some(item.clone()), bin: None }).entries;
    held.retain(|holding| holding.condition() == Condition::Sellable);
    held
}

/// Those of them that can be moved. Picked units are in no bin, and go into none.
pub(super) fn movable(view: &View<'_>, item: &ItemId) -> Vec<Holding> {
    let mut held = holdings_of(view, item);
    if !equipment::read(view.archive).trolleys.is_empty() {
        held.retain(|holding| !holding.bin.is_empty());
        let is_of_item = |holding: &Holding| holding.stock_key.as_ref().is_some_and(|key| key.item == item.as_str());
        held.splice(0..0, waiting::loose(view).into_iter().filter(is_of_item));
    }
    held
}

pub(super) fn move_address(item: &str, from: &str) -> String {
    format!("{}&from={}", item_address(item), encoded(from))
}

fn home_of(view: &View<'_>, holding: &Holding) -> String {
    convert::stock_key(&holding.stock_key, "stock_key").map(|key| home_bin(view, &key)).unwrap_or_default()
}

/// Goods that are in no bin.
pub(super) async fn loose(visit: Visit) -> Result<Response, Reject> {
    let t = visit.t;
    let look = move |view: &View<'_>| {
        let row = |holding: &Holding| {
            let (of, bin) = (goods(view, &holding.stock_key), home_of(view, holding));
            let small = if bin.is_empty() { bin } else { filled(t.belongs_in, &[("bin", &bin)]) };
            let units = of.shown(holding.quantity);
            (move_address(&of.item, ""), of.name, small, units)
        };
        Ok(waiting::loose(view).iter().take(MOST_ROWS).map(row).collect())
    };
    let rows: Vec<Link> = visit.look(PUT_AWAY, look).await?;
    if rows.is_empty() {
        return Ok(nothing(&visit.floor, &visit.person, t.all_in_bins, 0));
    }
    let main = html! { section.plate { h1 { (t.scan_to_put) } p { (t.then_bin) } } (links(&rows)) };
    Ok(visit.page(t.put_away, &main, &html! { a.button href="/" { (t.home) } }))
}

/// The job of moving an item: the scan of a bin books it.
pub(super) async fn put_away(visit: Visit, item: ItemId) -> Result<Response, Reject> {
    let (t, from) = (visit.t, visit.query("from"));
    let look = move |view: &View<'_>| {
        let held = movable(view, &item);
        let chosen = held.iter().find(|holding| holding.bin == from).or(held.first());
        Ok(chosen.map(|holding| (goods(view, &holding.stock_key), home_of(view, holding), holding.clone())))
    };
    let Some((mut of, home, holding)) = visit.look(PUT_AWAY, look).await? else {
        return Ok(nothing(&visit.floor, &visit.person, t.none_here, 0));
    };
    visit.describe(vec![&mut of]).await;
    let refill = visit
        .query("refill")
        .parse::<i64>()
        .ok()
        .map(|units| if of.is_blind { units } else { units.min(holding.quantity) });
    let (units, home, then) =
        refill.map_or((holding.quantity, home, "/put-away"), |units| (units, visit.query("to"), "/refill"));
    let units = (refill.is_some() || !of.is_blind).then_some(units);
    let main = html! {
        section.plate {
            h1 { (of.name) " " @if let Some(units) = units { span.huge { (units) } } }
            p { @if holding.bin.is_empty() { (t.in_no_bin) } @else { (filled(t.lies_in, &[("bin", &holding.bin)])) } }
            @if refill.is_some() && !home.is_empty() { p { (filled(t.belongs_in, &[("bin", &home)])) } }
            (of.appearance.markup())
        }
        form #put method="post" action="/do" data-scan="bin" {
            (fields("put", then, &[("item", &of.key), ("from", &holding.bin)]))
            label for="quantity" { (t.quantity) }
            input id="quantity" name="quantity" inputmode="numeric" value=[units] required;
            label for="bin" { (t.scan_bin) }
            input id="bin" name="bin" autocomplete="off" placeholder=(home) data-takes="codes" required;
        }
    };
    Ok(visit.page(&of.name, &main, &html! { button.main form="put" { (t.put_there) } }))
}

/// Content of a bin.
pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    let (t, name) = (visit.t, visit.query("bin"));
    let bin = Some(Label::new(&name, "bin")?);
    let look = move |view: &View<'_>| {
        view.state.check_bin(bin.as_ref())?;
        let row = |holding: &Holding| {
            let of = goods(view, &holding.stock_key);
            let small = if holding.condition() == Condition::Sellable { "" } else { t.held.not_for_sale };
            let units = of.shown(holding.quantity);
            (item_address(&of.item), of.name, small.to_owned(), units)
        };
        Ok(view.state.holdings(None, MOST_ROWS, &HoldingFilter { item: None, bin }).entries.iter().map(row).collect())
    };
    let rows: Vec<Link> = visit.look("StockService/ListHoldings", look).await?;
    let main = html! { section.plate { h1 { (t.holds(rows.len())) " " (huge(&name)) } } (links(&rows)) };
    let foot = html! { a.button href="/" { (t.home) } (count_button(&visit, t.counts.start_count, ("bin", &name))) };
    Ok(visit.page(&name, &main, &foot))
}

/// The bins by name, and the form for a new one.
pub(super) async fn list(visit: Visit) -> Result<Response, Reject> {
    let (t, after) = (visit.t, Label::new(&visit.query("after"), "after")?);
    let look = move |view: &View<'_>| Ok(view.state.site().list_bins(Some(&after), MOST_ROWS, None));
    let bins = visit.look("StockService/ListBins", look).await?;
    let rows: Vec<Link> = bins
        .entries
        .into_iter()
        .map(|bin| (format!("/bin?bin={}", encoded(&bin.bin)), bin.bin, bin.zone, String::new()))
        .collect();
    let main = html! {
        section.plate { h1 { (t.where_it_is) } }
        @if visit.may("StockService/SetBins") {
            form method="post" action="/do" {
                (fields("bin-new", "/bins", &[]))
                label for="bin" { (t.stock.new_bin) }
                input id="bin" name="bin" autocomplete="off" maxlength="32" data-takes="codes" required;
                button { (t.stock.create_bin) }
                button name="kind" value="reserve" { (t.warehouse.create_reserve) }
            }
        }
        (links(&rows))
    };
    let foot = html! { @if let Some(last) = bins.next_after { a.button href={ "/bins?after=" (encoded(last.as_str())) } { (t.more) } } };
    Ok(visit.page(t.where_it_is, &main, &foot))
}

/// The bin with the most sellable units of a stock key; empty: no bin has any.
#[must_use]
pub fn home_bin(view: &View<'_>, key: &StockKey) -> String {
    let filter = HoldingFilter { item: Some(key.item.clone()), bin: None };
    let held = view.state.holdings(None, 200, &filter).entries;
    let here = held.into_iter().filter(|holding| !holding.bin.is_empty() && holding.stock_key == Some(key.into()));
    here.max_by_key(|holding| holding.quantity).map(|holding| holding.bin).unwrap_or_default()
}
