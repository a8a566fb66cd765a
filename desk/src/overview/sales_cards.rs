//! The cards of sales: against last year, margin by channel, and best sellers. All show the same legal entity and currency.

use desk_base::sales::Combined;
use desk_base::sales::report::NONE;
use desk_books::reports::{SalesScope, SalesSummary, product_names};
use kit::web::locale::percent;
use kit::web::request::Visitor;
use kit::web::{card_with, link_row, meter, more};
use maud::{Html, html};
use stockmesh_office_proto::v1::SalesBy;
use stockmesh_types::Reject;

use super::{ROWS, or_missing, texts as say};

/// The summary and the three cards. Without a scope they are empty.
pub async fn load(visitor: &Visitor, scope: Option<SalesScope>) -> (Option<SalesSummary>, [Html; 3]) {
    let Some(scope) = scope else { return (None, [html! {}, html! {}, html! {}]) };
    let summary = match SalesSummary::load(visitor, scope).await {
        Ok(summary) => summary,
        Err(reject) => return (None, [or_missing(visitor, say::SALES, Err(reject)), html! {}, html! {}]),
    };
    let (margin, best) = tokio::join!(margin(visitor, &summary), best_sellers(visitor, &summary));
    let cards = [
        summary.card(visitor, false),
        or_missing(visitor, say::MARGIN, margin),
        or_missing(visitor, say::BEST_SELLERS, best),
    ];
    (Some(summary), cards)
}

async fn margin(visitor: &Visitor, summary: &SalesSummary) -> Result<Html, Reject> {
    let (scope, locale) = (&summary.scope, &visitor.locale);
    let answer = scope.list(visitor, SalesBy::Channel, ROWS).await?;
    let money = |minor: i64| locale.money(minor, summary.currency(locale));
    let all = scope.address(visitor, &[("by", "channel")]);
    let content = html! {
        @if answer.rows.is_empty() { p.empty { (say::NO_SALES) } } @else {
            ul.rows.fill.bars {
                @for row in &answer.rows {
                    @let sales = Combined::of(row);
                    (link_row(
                        &scope.address(visitor, &[("by", "product"), ("channel", row.key.as_str())]),
                        if row.key == NONE { say::NO_CHANNEL.to_owned() } else { locale.channel(&row.key) },
                        if sales.has_history && sales.costed_minor == 0 { say::without_cost(&money(sales.net_minor)) } else { say::margin_on(&money(sales.margin_minor), &money(sales.costed_minor), sales.costed_minor != sales.net_minor) },
                        html! { b { (percent(sales.margin_minor, sales.costed_minor.max(0))) } (meter(sales.margin_minor, sales.costed_minor)) },
                    ))
                }
            }
        }
        @if summary.now.has_history || !answer.next_page_token.is_empty() {
            footer {
                @if summary.now.has_history { small { (say::WITH_HISTORY) } }
                @if !answer.next_page_token.is_empty() { (more(&all, say::OTHER_CHANNELS)) }
            }
        }
    };
    Ok(card_with(say::MARGIN, more(&all, &say::gross_profit(&money(summary.now.margin_minor))), content))
}

async fn best_sellers(visitor: &Visitor, summary: &SalesSummary) -> Result<Html, Reject> {
    let (scope, locale) = (&summary.scope, &visitor.locale);
    let mut rows = scope.list(visitor, SalesBy::Product, ROWS).await?.rows;
    rows.retain(|row| row.key != NONE && Combined::of(row).units > 0);
    let ids = rows.iter().map(|row| row.key.clone()).collect();
    let products = product_names(visitor, ids).await?;
    let all = scope.address(visitor, &[("by", "product")]);
    let days_of = |item: &str| scope.address(visitor, &[("by", "day"), ("item", item)]);
    let of_day = |period: &str| scope.address(visitor, &[("by", "item"), ("period", period), ("from", ""), ("to", "")]);
    let content = html! {
        @if rows.is_empty() { p.empty { (say::NO_SALES) } } @else {
            ol.rows.fill {
                @for row in &rows {
                    @let sales = Combined::of(row);
                    @let product = &products[&row.key];
                    (link_row(
                        &product.only_item.as_deref().map_or_else(|| all.clone(), days_of),
                        product.name.as_str(),
                        say::sold(&product.note, &locale.number(sales.units)),
                        html! { b { (locale.money(sales.net_minor, summary.currency(locale))) } },
                    ))
                }
            }
        }
        footer {
            a.more href=(of_day("today")) { (say::SOLD_TODAY) } (more(&of_day("yesterday"), say::SOLD_YESTERDAY))
            @if summary.now.has_history { small { (say::WITH_HISTORY) } }
        }
    };
    let header = html! { " " small { (say::BY_NET_SALES) } (more(&all, say::VIEW_REPORT)) };
    Ok(card_with(say::BEST_SELLERS, header, content))
}
