//! The margin check as a card and as a tab, and the setting of the minimum margin.

use kit::approvals::loosening;
use kit::web::flash::Flash;
use kit::web::locale::percent;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Column, Editor, Field, Head, Reply, Table, Tone, badge, card, card_with, notice};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    GetPromotionMarginsRequest, GetPromotionMarginsResponse, PromotionMargin, SetMinimumMarginRequest,
};
use stockmesh_proto::desk::v1::{Promotion, PromotionKind};

use super::detail;
use crate::promotions::service::margins;
use crate::promotions::{FIGURES, LOWER_MARGIN, MARGIN_PAGE, SET_MARGIN, minimum_margin_percent, records};

pub const ADDRESS: &str = "/promotions/margins";
pub const SETTING: &str = MARGIN_PAGE;
pub const SET: &str = SET_MARGIN;

const TITLE: &str = "Margin check";
const BRIEF_ROWS: usize = 8;
const MINIMUM: Field = Field::number("percent", "Minimum margin, %", 0, 99)
    .hint("Of the price before tax. At 0, only sales below cost need approval.");

fn with_offer(row: &PromotionMargin) -> Html {
    match (row.margin_ppm.map(|ppm| percent(ppm, 1_000_000)), row.is_low) {
        (Some(margin), true) => badge(Tone::Care, &format!("Low · {margin}")),
        (Some(margin), false) => html! { (margin) },
        (None, true) => badge(Tone::Care, "Free"),
        (None, false) => badge(Tone::Neutral, "Cost unknown"),
    }
}

/// The extra units that earn the same gross profit, in parts per million; `None`: no number does, or none are needed.
fn break_even_ppm(row: &PromotionMargin) -> Option<i64> {
    let before = i128::from(row.regular_minor) * i128::from(row.regular_margin_ppm?);
    let after = i128::from(row.reduced_minor) * i128::from(row.margin_ppm?);
    if after <= 0 || before <= after {
        return None;
    }
    i64::try_from((before - after) * 1_000_000 / after).ok()
}

fn findings(visitor: &Visitor, found: &GetPromotionMarginsResponse, most: usize) -> Html {
    let &GetPromotionMarginsResponse { minimum_percent, checked, low, without_cost, without_price, .. } = found;
    let rows = &found.margins[..most.min(found.margins.len())];
    let table = Table::<PromotionMargin>::new()
        .column("Item", |row| {
            let others = if row.combined_with.is_empty() {
                String::new()
            } else {
                format!(" · with {}", row.combined_with.join(", "))
            };
            let name = Cell::text(if row.name.is_empty() { &row.item } else { &row.name });
            name.link(address("/items/item", &[("item", &row.item)]))
                .note(format!("{}{others}", visitor.locale.sku(&row.item)))
        })
        .column("Lowest price", |row| {
            Cell::money(row.reduced_minor, &row.currency_code)
                .note(format!("was {}", visitor.locale.money(row.regular_minor, &row.currency_code)))
        })
        .column(Column::page_only("Margin now").class("number"), |row| {
            Cell::text(row.regular_margin_ppm.map(|ppm| percent(ppm, 1_000_000)).unwrap_or_default())
        })
        .column(Column::page_only("With offer").class("number"), |row| Cell::markup(with_offer(row)));
    let header = html! {
        @if low > 0 { " " (badge(Tone::Care, &format!("{low} of {checked} below the {minimum_percent}% minimum"))) }
        @else if checked > without_cost { " " (badge(Tone::Fine, &format!("None below the {minimum_percent}% minimum"))) }
        @if without_cost > 0 { " " (badge(Tone::Care, &format!("{without_cost} without a cost"))) }
        @if without_price > 0 { " " (badge(Tone::Neutral, &format!("{without_price} without a price"))) }
    };
    card_with(
        TITLE,
        header,
        html! {
            @if rows.is_empty() { p.body { "No item with a price matches." } } @else { (table.render(&visitor.locale, rows)) }
            footer { small {
                @if checked > rows.len() as i64 { "The lowest " (rows.len()) " of " (checked) " items. " }
                "Worst case at today’s costs, with the offers that it combines with."
                @if let Some(ppm) = rows.iter().find(|row| row.is_low || row.margin_ppm.is_some()).and_then(break_even_ppm) {
                    " Break-even at the lowest margin: " (percent(ppm, 1_000_000)) " more units for the same gross profit."
                }
                @if without_cost > 0 { " Items with neither stock value nor a supplier’s price can’t be checked." }
            } }
        },
    )
}

/// The card, and whether the rule needs approval. A page still opens while costs can't be read.
async fn checked(visitor: &Visitor, rule: Promotion, most: usize) -> (Html, bool) {
    if rule.kind() == PromotionKind::Delivery {
        let why = "The cost of delivery is not known before an order, so every delivery offer needs approval. A budget limits what it costs.";
        return (card(TITLE, html! { p.body { (why) } }), true);
    }
    match margins::get(&visitor.client(), GetPromotionMarginsRequest { rule: Some(rule) }).await {
        Ok(found) => (findings(visitor, &found, most), found.low > 0),
        Err(_) => {
            (notice(Tone::Care, "Margins can’t be checked just now, because costs or tax rates can’t be read."), false)
        }
    }
}

pub async fn brief(visitor: &Visitor, rule: Promotion) -> (Html, bool) {
    checked(visitor, rule, BRIEF_ROWS).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(FIGURES)?;
    let record = detail::load(&visitor).await?;
    Ok(detail::frame(&visitor, &record, checked(&visitor, records::latest_rule(&record), usize::MAX).await.0))
}

pub async fn show_setting(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    let minimum = visitor.desk.readers.read(|connection| Ok(minimum_margin_percent(connection)?)).await?;
    let waiting = loosening::card(&visitor, &LOWER_MARGIN).await?;
    let editor = Editor::new(&visitor.locale).with(&MINIMUM, minimum.to_string());
    let content = html! {
        (card("Promotions", html! { div.body { div.fields { (editor.field(&MINIMUM)) } } }))
        (editor.savebar("Promotions that have started go on.", "Save"))
    };
    let head = Head::new("Minimum margin").line("A promotion that can take an item below it waits for a controller.");
    Ok(visitor.page(head, html! { (waiting) (editor.form(SETTING, content)) }))
}

pub async fn save_setting(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    if form.get("do") == "reject" {
        return Ok(visitor.finish(SETTING, loosening::reject(&visitor, &LOWER_MARGIN).await));
    }
    let percent = if form.get("do") == "approve" {
        Editor::new(&visitor.locale).with(&MINIMUM, visitor.query.get(MINIMUM.name)).number(&MINIMUM)?
    } else {
        Editor::submitted(&visitor.locale, &form).number(&MINIMUM)?
    } as u32;
    let done = Flash::done(format!("The minimum margin is {percent}%."));
    let outcome = margins::set_minimum(&visitor.client(), SetMinimumMarginRequest { percent }).await;
    Ok(visitor.finish(SETTING, outcome.map(|set| if set.waits { loosening::waits() } else { done })))
}
