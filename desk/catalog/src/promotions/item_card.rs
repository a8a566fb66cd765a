//! The card that lists an item's running and scheduled promotions on other capabilities' pages.

use std::cmp::Reverse;

use kit::store::Connection;
use kit::web::request::Visitor;
use kit::web::{card, link_row};
use maud::{Html, html};
use stockmesh_proto::desk::v1::PromotionKind;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::{READ, Run, categories_of, compile, link, runs};

const MAX_ROWS: usize = 5;

/// Empty if there are none, or if the visitor may not see promotions.
pub async fn item_card(visitor: &Visitor, item: &str) -> Result<Html, Reject> {
    if !visitor.client().may(READ) {
        return Ok(html! {});
    }
    let (item, locale) = (item.to_owned(), &visitor.locale);
    let read = move |connection: &Connection| {
        let (categories, mut found) = (categories_of(connection, &item)?, Vec::new());
        for run in runs(connection, now_ms(), i64::MAX)? {
            let matters = run.uplift_percent > 0 || run.rule.kind() != PromotionKind::Delivery;
            if matters && compile(&run.rule)?.targets(&item, &categories) {
                found.push(run);
            }
        }
        found.sort_by_key(|run| (Reverse(run.uplift_percent), run.rule.needs_code));
        Ok(found)
    };
    let found = visitor.desk.readers.read(read).await?;
    let row = |Run { rule, uplift_percent, .. }: &Run| {
        let note = html! {
            @if rule.needs_code { "With a code" } @else { "Automatic" }
            @if !rule.from_date.is_empty() { ", from " (locale.day(&rule.from_date)) }
            @if !rule.until_date.is_empty() { ", until " (locale.day(&rule.until_date)) }
            @if *uplift_percent > 0 { ". Expected uplift: " (uplift_percent) "%" }
        };
        link_row(&link(&rule.promotion_id), &rule.name, note, "")
    };
    Ok(html! { @if !found.is_empty() { (card("Promotions", html! {
        ul.rows { @for run in found.iter().take(MAX_ROWS) { (row(run)) } }
        @if found.len() > MAX_ROWS { footer { small { "And " (found.len() - MAX_ROWS) " more" } } }
    })) } })
}
