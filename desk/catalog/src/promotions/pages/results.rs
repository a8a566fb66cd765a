//! A promotion's results and budget, and the results of the shops' own codes.

use kit::web::locale::{Locale, percent};
use kit::web::request::Visitor;
use kit::web::{
    Cell, Column, Head, KeyFigure, List, Period, Reply, Table, card, card_with, export_menu, facts, figures, meter,
    period_picker, row,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    GetPromotionResultsRequest, GetPromotionResultsResponse, ListShopDiscountsRequest, PromotionDay, PromotionFigures,
    PromotionRecord,
};
use stockmesh_types::Reject;

use crate::promotions::service::results;
use crate::promotions::{FIGURES, budgets, records};

pub const SHOP_CODES: &str = "/promotions/shop-codes";

const LIST: List =
    List { views: &[], filters: &[], empty: "No order of this period came with a shop’s own discount" };
const SHOWN_DAYS: usize = 14;

fn counted(locale: &Locale, count: i64, noun: &str) -> String {
    format!("{} {noun}{}", locale.number(count), if count == 1 { "" } else { "s" })
}

fn key_figures(locale: &Locale, sums: &PromotionFigures) -> Html {
    let money = |minor| locale.money(minor, &sums.currency_code);
    let uncosted = sums.net_minor - sums.returned_minor - sums.costed_minor;
    let margin = html! { (money(sums.margin_minor)) " after returns" @if uncosted > 0 { "; " (money(uncosted)) " of sales have no known cost" } };
    let uses = format!("{}, {}", counted(locale, sums.orders, "order"), counted(locale, sums.till_sales, "till sale"));
    figures([
        KeyFigure::new("Sales", money(sums.net_minor))
            .note(format!("{}, without tax", counted(locale, sums.units, "unit"))),
        KeyFigure::new("Discount", money(sums.discount_minor)).note(uses),
        KeyFigure::new("Gross margin", percent(sums.margin_minor, sums.costed_minor)).note(margin),
        KeyFigure::new("Returns", money(sums.returned_minor)).note(counted(locale, sums.returned_units, "unit")),
    ])
}

fn uplift(locale: &Locale, found: &GetPromotionResultsResponse) -> Html {
    let latest = Vec::from_iter(found.days.iter().rev().take(SHOWN_DAYS).cloned());
    let table = Table::<PromotionDay>::new()
        .column("Day", |day| Cell::day(&day.date))
        .column("Units sold", |day| Cell::number(day.units))
        .column("Forecast without it", |day| Cell::number(format!("{:.1}", day.baseline_thousandths as f64 / 1_000.0)));
    card(
        "Uplift",
        html! {
            div.body { p {
                @match found.uplift_ppm {
                    Some(ppm) => { "Before today, its items sold " b { (percent(ppm.abs(), 1_000_000)) @if ppm < 0 { " less" } @else { " more" } } " than was forecast at the start." }
                    None if found.days.len() > 1 => { "Its items had no forecast to compare with." }
                    None => { "The uplift is known after the first day." }
                }
            } }
            @if !latest.is_empty() { (table.render(locale, &latest)) }
        },
    )
}

fn budget(locale: &Locale, record: &PromotionRecord, status: &budgets::Status) -> Html {
    let (plan, currency) = (record.plan.clone().unwrap_or_default(), records::rule_of(record).currency_code);
    let money = |minor| locale.money(minor, &currency);
    let limit = |label: &str, whole: i64, [used, held, lent]: [i64; 3], shown: &dyn Fn(i64) -> String| {
        html! {
            @if whole > 0 {
                div.body { p { b { (shown(used)) } " of " (shown(whole)) " " (label) } (meter(used.min(whole), whole)) }
                (facts(&[("Held for checkouts", &shown(held)), ("Lent to stores", &shown(lent)), ("Free", &shown((whole - used - held - lent).max(0)))]))
            }
        }
    };
    card(
        "Budget",
        html! {
            @if plan.budget_minor == 0 && plan.max_uses == 0 { p.body { "It has no budget, and no limit on total uses." } }
            (limit("spent", plan.budget_minor, [status.spent_minor, status.reserved_minor, status.lent_minor], &money))
            (limit("uses", plan.max_uses, [status.uses, status.reserved_uses, status.lent_uses], &|uses| locale.number(uses)))
            @if !status.sites.is_empty() {
                ul.rows { @for site in &status.sites {
                    @let amount = |minor, uses| if plan.budget_minor > 0 { money(minor) } else { counted(locale, uses, "use") };
                    (row(locale.site(&site.site), format!("{} spent", amount(site.spent_minor, site.uses)), format!("{} lent", amount(site.lent_minor, site.lent_uses))))
                } }
                footer { small { "Tills can spend their store’s part offline too." } }
            }
        },
    )
}

pub async fn cards(visitor: &Visitor, record: &PromotionRecord) -> Result<Html, Reject> {
    let (locale, id) = (&visitor.locale, record.promotion_id.clone());
    let found = results::get(&visitor.client(), GetPromotionResultsRequest { promotion_id: id.clone() }).await?;
    let status = visitor.desk.readers.read(move |connection| Ok(budgets::status(connection, &id)?)).await?;
    Ok(html! { div.split {
        div.stack {
            (card_with("Results", html! { " " small { "Discounted lines of orders and till sales" } }, html! {
                @if found.figures.is_empty() { p.body { "No customer has used it yet." } }
                @for sums in &found.figures { (key_figures(locale, sums)) }
            }))
            (uplift(locale, &found))
        }
        (budget(locale, record, &status))
    } })
}

pub async fn show_shop_codes(visitor: Visitor) -> Reply {
    visitor.may(FIGURES)?;
    let period = Period::of(&visitor, "30d")?;
    let request = ListShopDiscountsRequest { from_date: period.first.to_string(), to_date: period.last.to_string() };
    let rows = results::of_shops(&visitor.client(), request).await?.figures;
    let table = Table::<PromotionFigures>::new()
        .column(Column::new("Code", "code"), |row| {
            Cell::text(if row.code.is_empty() { "Without a code" } else { &row.code })
        })
        .column(Column::export_only("currency"), |row| Cell::text(&row.currency_code))
        .column(Column::new("Orders", "orders"), |row| Cell::number(row.orders))
        .column(Column::new("Sales", "sales"), |row| Cell::money(row.net_minor, &row.currency_code))
        .column(Column::new("Discount", "discount"), |row| Cell::money(row.discount_minor, &row.currency_code))
        .column(Column::new("Returns", "returns"), |row| Cell::money(row.returned_minor, &row.currency_code))
        .column(Column::new("Gross margin", "margin").class("number"), |row| {
            Cell::text(percent(row.margin_minor, row.costed_minor))
        });
    let list = LIST.open(&visitor, table)?;
    if list.is_export() {
        return list.export_rows("shop-codes", &rows).await;
    }
    let head = Head::new("Shops’ own codes").line("Discounts that orders came with. They are kept as they are.");
    Ok(visitor.page(
        head.actions(html! { (period_picker(&visitor, "30d")) (export_menu(&visitor)) }),
        list.card_of_rows(&rows, html! {})?,
    ))
}
