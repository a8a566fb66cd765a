//! The list of drawer counts: what each drawer should have held, and what was counted. Below it, the latest pay-ins and pay-outs.

use kit::web::request::Visitor;
use kit::web::{Cell, Column, Head, List, Reply, Table, Tone, badge, card, export_menu, period_picker};
use maud::{Html, html};
use stockmesh_office_proto::v1::SiteDrawerCount;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::feed::v1::DrawerCounted;

use super::list_page::{SITE, in_period, siblings};
use super::tables::{self, CashMovement, expected_minor, latest};
use super::{LIST_COUNTS, texts as say};

const PAGE: List = List {
    views: &[("all", "All", ""), ("differences", "Over or short", "difference_minor != 0")],
    filters: &[(SITE, "")],
    empty: say::NO_COUNTS,
};
const MAX_MOVEMENTS: usize = 100;

fn of(row: &SiteDrawerCount, cell: impl Fn(&DrawerCounted) -> Cell) -> Cell {
    row.count.as_ref().map(cell).unwrap_or_default()
}

/// The counts that a recount has replaced.
fn earlier(visitor: &Visitor, count: &DrawerCounted) -> Vec<String> {
    let told = count.replaced.iter().map(|one| {
        let amount = visitor.locale.money(one.counted_minor, &count.currency_code);
        say::counted_before(&principal_text(one.counted_by.as_ref()), &amount)
    });
    told.collect()
}

fn table(visitor: &Visitor) -> Table<'_, SiteDrawerCount> {
    let amount = |minor: fn(&DrawerCounted) -> i64| {
        move |row: &SiteDrawerCount| of(row, |count| Cell::money(minor(count), &count.currency_code))
    };
    let wide = |label, name| Column::new(label, name).class("wide-only");
    // The page sets orders' cash apart, as the till does. Programs that read the export expect it within both sums.
    let shown = |label| Column::page_only(label).class("wide-only");
    Table::<SiteDrawerCount>::new()
        .column(Column::new("Time", "time").sort("time_ms"), |row| of(row, |count| Cell::time(count.counted_time_ms)))
        .column(Column::new("Site", "site"), |row| {
            of(row, |count| Cell::site(&row.node).note(say::till(&count.drawer)))
        })
        .column(Column::export_only("till"), |row| of(row, |count| Cell::text(&count.drawer)))
        .column(Column::new("Counted by", "counted_by"), move |row| {
            of(row, |count| {
                let signed = count.signed_by.as_ref().map(|person| say::signed_by(&person.id));
                let notes: Vec<_> = signed.into_iter().chain(earlier(visitor, count)).collect();
                Cell::text(count.counted_by.as_ref().map_or("", |person| &person.id)).note(notes.join("; "))
            })
        })
        // On the page the outcome comes first, because the last columns may be out of view.
        .column(Column::page_only("Expected"), amount(expected_minor))
        .column(Column::page_only("Counted"), amount(|count| count.counted_minor))
        .column(Column::page_only("Difference"), |row| {
            of(row, |count| {
                let (cell, size) = (
                    Cell::money(row.difference_minor, &count.currency_code),
                    visitor.locale.money(row.difference_minor.abs(), &count.currency_code),
                );
                match row.difference_minor {
                    0 => cell,
                    1.. => cell.shown(badge(Tone::Care, &format!("{size} over"))),
                    _ => cell.shown(badge(Tone::Stop, &format!("{size} short"))),
                }
            })
        })
        .column(wide("Float", "float"), amount(|count| count.float_minor))
        .column(wide("Cash sales", "sales"), amount(|count| count.sales_minor))
        .column(wide("Refunds", "refunds"), amount(|count| -count.refunds_minor))
        .column(shown("Cash for orders"), amount(|count| count.orders_in_minor - count.orders_out_minor))
        .column(shown("Paid in"), amount(|count| count.paid_in_minor - count.orders_in_minor))
        .column(shown("Paid out"), amount(|count| count.orders_out_minor - count.paid_out_minor))
        .column(Column::export_only("paid_in"), amount(|count| count.paid_in_minor))
        .column(Column::export_only("paid_out"), amount(|count| -count.paid_out_minor))
        .column(Column::export_only("of_which_orders"), amount(|count| count.orders_in_minor - count.orders_out_minor))
        .column(Column::export_only("expected"), amount(expected_minor))
        .column(Column::export_only("counted"), amount(|count| count.counted_minor))
        .column(Column::export_only("difference"), |row| {
            of(row, |count| Cell::money(row.difference_minor, &count.currency_code))
        })
        .column(Column::export_only("earlier_counts"), move |row| {
            of(row, |count| Cell::text(earlier(visitor, count).join("; ")))
        })
}

fn movements_card(visitor: &Visitor, movements: &[CashMovement]) -> Html {
    let table = Table::<CashMovement>::new()
        .column("Time", |row| Cell::time(row.time_ms))
        .column("Site", |row| Cell::site(&row.node).note(say::till(&row.cash.drawer)))
        .column("Person", |row| Cell::text(&row.moved_by))
        .column("Reason", |row| Cell::text(say::cash_reason(&row.cash)))
        .column("Note", |row| Cell::text(&row.cash.note))
        .column("Amount", |row| Cell::money(row.cash.amount_minor, &row.cash.currency_code));
    html! { @if !movements.is_empty() { (card(say::MOVEMENTS, table.render(&visitor.locale, movements))) } }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST_COUNTS)?;
    let (visitor, client) = (&visitor, &visitor.client());
    let list = PAGE.open(visitor, table(visitor))?.sorted_by("-time")?;
    let chosen = list.selection();
    let site = chosen.get(&SITE);
    let load = |selection| async move { tables::counts(client, site, in_period(visitor, selection)?).await };
    if list.is_export() {
        return list.export("drawer-counts", load).await;
    }
    let batch = load(list.selection()).await?;
    let moved = tables::movements(client, site, in_period(visitor, latest(MAX_MOVEMENTS, String::new()))?).await?;
    let content = html! { (siblings(visitor, 1)) (list.card(&batch, html! {})) (movements_card(visitor, &moved.rows)) };
    Ok(visitor.page(
        Head::new(say::DRAWER_COUNTS)
            .line(say::UNSIGNED)
            .actions(html! { (period_picker(visitor, "")) (export_menu(visitor)) }),
        content,
    ))
}
