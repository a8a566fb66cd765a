//! The list of goods that are on order or in transfer, a row for each open line.

use desk_base::sales::today;
use kit::web::request::{Visitor, address};
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, export_menu, notice};
use maud::html;
use stockmesh_desk_core::stock::{PURCHASE_ORDER, TRANSFER};
use stockmesh_office_proto::v1::{IncomingStock, ListIncomingStockRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::components::{SITE, due_cell, is_past, item_cell, page_size};
use super::{LIST_INCOMING, item, levels, texts as say, transfer};
use crate::stock::list_incoming;
use crate::{purchases, suppliers};

pub const ADDRESS: &str = "/incoming";
/// Age from which the page says that its figures are old.
const STALE_MS: i64 = 120_000;

const QUERY: Field = Field::search("q", say::FILTER_INCOMING);
const ITEM: Field = Field::text("item", say::SKU);
const LIST: List = List {
    views: &[
        ("all", say::ALL, ""),
        ("late", say::LATE, ""),
        ("purchase-orders", say::PURCHASE_ORDERS, ""),
        ("transfers", say::TRANSFERS, ""),
    ],
    filters: &[(QUERY, ""), (SITE, ""), (ITEM, "")],
    empty: say::NO_INCOMING,
};

pub fn table(visitor: &Visitor, has_item: bool) -> Table<'_, IncomingStock> {
    let (locale, today) = (&visitor.locale, today(&visitor.desk).to_string());
    let mut table = Table::<IncomingStock>::new();
    if has_item {
        table = table
            .column(Column::new(say::ITEM, "item"), |line| {
                item_cell(&line.item, &line.name).link(item::link(&line.item))
            })
            .column(Column::export_only("name"), |line| Cell::text(&line.name));
    }
    table
        .column(Column::new(say::NUMBER, "number"), |line| {
            let number = Cell::text(&line.document);
            if line.kind == TRANSFER {
                number.link(transfer::link(&line.document)).note(say::TRANSFER)
            } else {
                number.link(purchases::link(&line.document)).note(say::PURCHASE_ORDER)
            }
        })
        .column(Column::export_only("kind"), |line| Cell::text(&line.kind))
        .column(Column::new(say::FROM, "from"), |line| {
            if line.kind == TRANSFER { Cell::site(&line.origin) } else { Cell::text(&line.origin) }
        })
        .column(Column::new(say::TO, "to"), |line| Cell::site(&line.node))
        .column(Column::new(say::EXPECTED, "expected").sort("due_day"), move |line| {
            due_cell(locale, &line.due_date, is_past(&line.due_date, &today))
        })
        .column(Column::new(say::TO_ARRIVE, "to_arrive").total(), move |line| {
            let whole = (line.ordered > line.quantity).then(|| say::of(&locale.number(line.ordered)));
            Cell::number(line.quantity).note(whole.unwrap_or_default())
        })
        .column(Column::export_only("ordered"), |line| Cell::number(line.ordered))
        .column(Column::new(say::COST, "cost").class("wide-only"), |line| {
            line.cost.as_ref().map(|cost| Cell::money(cost.minor, &cost.currency_code)).unwrap_or_default()
        })
        .column(Column::export_only("currency"), |line| {
            Cell::text(line.cost.as_ref().map_or("", |cost| cost.currency_code.as_str()))
        })
}

/// Lines with their suppliers' names, for a page. Exports keep the reference.
pub async fn named(visitor: &Visitor, mut lines: Vec<IncomingStock>) -> Result<Vec<IncomingStock>, Reject> {
    let read = visitor.desk.readers.read(move |connection| {
        for line in lines.iter_mut().filter(|line| line.kind == PURCHASE_ORDER) {
            line.origin = suppliers::name(connection, &line.origin)?;
        }
        Ok(lines)
    });
    read.await
}

async fn request(visitor: &Visitor, selection: &Selection, view: &str) -> Result<ListIncomingStockRequest, Reject> {
    let kind = match view {
        "purchase-orders" => PURCHASE_ORDER,
        "transfers" => TRANSFER,
        _ => "",
    };
    let mut item = selection.get(&ITEM).to_owned();
    desk_catalog::items::catalog::resolve_skus(&visitor.desk, vec![&mut item]).await?;
    Ok(ListIncomingStockRequest {
        item,
        node: selection.get(&SITE).to_owned(),
        kind: kind.to_owned(),
        due_before_date: if view == "late" { today(&visitor.desk).to_string() } else { String::new() },
        query: selection.get(&QUERY).to_owned(),
        descending: selection.sort().is_some_and(|(_, is_descending)| is_descending),
        page_size: page_size(selection),
        page_token: selection.page_token.clone(),
    })
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<IncomingStock>, Reject> {
    let answer = list_incoming(&visitor.client(), request(visitor, &selection, selection.view).await?).await?;
    Ok(Batch { rows: answer.lines, next_page_token: answer.next_page_token })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST_INCOMING)?;
    let list = LIST.open(&visitor, table(&visitor, true))?.sorted_by("expected")?;
    if list.is_export() {
        return list.export("incoming", |selection| load(&visitor, selection)).await;
    }
    let (client, locale, selection) = (visitor.client(), &visitor.locale, list.selection());
    let answer = list_incoming(&client, request(&visitor, &selection, selection.view).await?).await?;
    let late = ListIncomingStockRequest { page_size: 1, ..request(&visitor, &selection, "late").await? };
    let late = list_incoming(&client, late).await?.total_lines;
    let (units, as_of_ms) = (answer.total_quantity, answer.as_of_time_ms);
    let total = IncomingStock { quantity: units, ..Default::default() };
    let list = list.counts(&[("late", late)]).totals(&[total]);
    let head = Head::new(say::INCOMING)
        .line(say::expected(&locale.number(units), answer.total_lines))
        .actions(export_menu(&visitor));
    let batch = Batch { rows: named(&visitor, answer.lines).await?, next_page_token: answer.next_page_token };
    let first_step = html! { a.button href=(address(levels::ADDRESS, &[("view", "short")])) { (say::SEE_LOW) } };
    Ok(visitor.page(
        head,
        html! {
            @if now_ms() - as_of_ms > STALE_MS {
                (notice(Tone::Care, say::INCOMING_STALE))
            }
            (list.card(&batch, first_step))
        },
    ))
}
