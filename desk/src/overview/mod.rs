//! The overview: a card for each thing that the visitor's roles let them see. Every figure opens the list that adds up to it.
//!
//! Cards load side by side, and a card whose source fails says so in its place. Nothing is stored.
//! Must not know: how a figure is computed.

mod money;
mod sales_cards;
mod texts;
mod work;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::routing::get;
use desk_base::sales::Combined;
use desk_base::sales::report::LIST as LIST_SALES;
use desk_books::reports::{GET_STOCK_VALUE, SalesScope, SalesSummary};
use desk_books::{bank, vat};
use desk_supply::stock::{LIST_LEVELS, LIST_MOVEMENTS};
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::service_client::ServiceClient;
use kit::web::{Head, Icon, Period, Reply, card, period_picker, site_menu};
use kit::{Capability, Desk};
use maud::{Html, html};
use stockmesh_office_proto::v1::{OrderListView, SalesBy};
use stockmesh_types::{Reason, Reject};

use self::texts as say;

const ADDRESS: &str = "/overview";
/// Its callers are the roles of staff, each of which has some card.
const SHOW: &str = "stockmesh.office.v1.ApprovalService/ListApprovals";
/// Longest wait for a card that needs another service. The whole page waits with it.
const PATIENCE: Duration = Duration::from_millis(1_500);
/// Rows of a card.
const ROWS: usize = 5;

pub struct Overview;

impl Capability for Overview {
    fn name(&self) -> &'static str {
        "overview"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new().route(ADDRESS, get(show)).with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination { path: ADDRESS, title: say::OVERVIEW, icon: Icon::OVERVIEW, group: "", method: SHOW, rank: 5 }]
    }
}

async fn in_time<T>(answer: impl Future<Output = Result<T, Reject>>) -> Result<T, Reject> {
    let answer = tokio::time::timeout(PATIENCE, Box::pin(answer)).await;
    answer.unwrap_or_else(|_| Err(Reject::new(Reason::NoAnswer, "there was no answer in time")))
}

/// A card, or in its place one that says that it is missing.
fn or_missing(visitor: &Visitor, title: &str, found: Result<Html, Reject>) -> Html {
    found.unwrap_or_else(|reject| {
        tracing::debug!(title, reason = reject.message.as_str(), "a card of the overview is missing");
        let again = visitor.query.address_with(ADDRESS, &[]);
        card(title, html! { div.empty { p { (say::NOT_AVAILABLE) } a.button href=(again) { (say::TRY_AGAIN) } } })
    })
}

/// Loads a card if the visitor may call its method.
async fn if_allowed(
    visitor: &Visitor,
    (method, title): (&str, &str),
    load: impl Future<Output = Result<Html, Reject>>,
) -> Html {
    if visitor.client().may(method) {
        or_missing(visitor, title, load.await)
    } else {
        html! {}
    }
}

/// The sites of a person whose roles count only there; `None`: some role counts everywhere.
fn own_sites(client: &ServiceClient) -> Option<Vec<String>> {
    let sites: BTreeSet<String> = client.sites(LIST_SALES)?.into_iter().chain(client.sites(LIST_MOVEMENTS)?).collect();
    Some(sites.into_iter().collect())
}

/// Today's sales, whatever the period of the page.
async fn sold_today(visitor: &Visitor, summary: &SalesSummary) -> Result<Html, Reject> {
    let (mut scope, day) = (summary.scope.clone(), desk_base::sales::today(&visitor.desk));
    scope.period = Period { first: day, last: day };
    let found = scope.list(visitor, SalesBy::Day, 1).await?;
    let sales = Combined::of(&found.rows.into_iter().next().unwrap_or_default());
    let net = visitor.locale.money(sales.net_minor, summary.currency(&visitor.locale));
    let href = scope.address(visitor, &[("by", "day"), ("period", "today"), ("from", ""), ("to", "")]);
    Ok(html! { " " a href=(href) { (say::today_so_far(&net, sales.orders())) } })
}

async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (visitor, client) = (&visitor, visitor.client());
    let own = own_sites(&client);
    let (site, sites) = match (visitor.query.get("site").trim(), own.as_deref()) {
        ("", Some([only])) => (only.clone(), Vec::new()),
        (site, own) => {
            if !site.is_empty() {
                visitor.desk.sites.get(site)?;
            }
            (site.to_owned(), own.map_or_else(|| visitor.open_sites(SHOW), <[String]>::to_vec))
        }
    };
    let (site, scope) = (site.as_str(), SalesScope::new(visitor, &site)?);
    let sees_sales = if site.is_empty() { client.may(LIST_SALES) } else { client.may_at(LIST_SALES, site) };
    let orders = |view: OrderListView, title: &'static str| {
        if_allowed(visitor, (work::LIST_ORDERS, title), work::orders(visitor, site, view, title))
    };
    let (
        (summary, [chart, margin, best_sellers]),
        late,
        to_ship,
        low,
        incoming,
        owed,
        cash,
        vat_due,
        value,
        approvals,
        setup,
    ) = tokio::join!(
        Box::pin(sales_cards::load(visitor, sees_sales.then_some(scope))),
        orders(OrderListView::Late, say::LATE_ORDERS),
        orders(OrderListView::ToShip, say::TO_SHIP),
        if_allowed(visitor, (LIST_LEVELS, say::LOW_STOCK), work::low_stock(visitor, site)),
        if_allowed(visitor, (work::LIST_INCOMING, say::INCOMING), work::incoming(visitor, site)),
        if_allowed(visitor, (money::GET_DUE, say::OWED), money::owed(visitor, site)),
        if_allowed(visitor, (bank::SHOW, bank::CASH), Box::pin(in_time(bank::cash_card(visitor)))),
        if_allowed(visitor, (vat::LIST, vat::TITLE), Box::pin(in_time(vat::due_card(visitor)))),
        if_allowed(visitor, (GET_STOCK_VALUE, say::STOCK_VALUE), money::stock_value(visitor, site)),
        if_allowed(visitor, (SHOW, say::APPROVALS), work::approvals(visitor, site)),
        in_time(crate::setup::pointer(visitor)),
    );

    let backups = in_time(desk_base::backups::warning(visitor)).await;
    let comparable = summary.as_ref().filter(|summary| summary.late_start().is_none());
    let compared = comparable.and_then(|summary| Some((summary.now.net_minor, summary.last_year?.net_minor)));
    let title = match compared {
        Some((now, before)) if before > 0 => say::headline(now, before),
        _ => say::OVERVIEW.to_owned(),
    };
    let today = match &summary {
        Some(summary) => sold_today(visitor, summary).await.unwrap_or_else(|_| html! {}),
        None => html! {},
    };
    let line = html! {
        @if !site.is_empty() { (visitor.locale.site(site)) ". " }
        @if let Some(summary) = &summary { (summary.line(visitor)) (today) } @else { (say::NOW) }
    };
    let actions = html! {
        @if sees_sales { (period_picker(visitor, SalesScope::DEFAULT_PERIOD)) }
        @if let Some(summary) = &summary { (summary.books_menu(visitor)) }
        @if sites.len() > 1 { (site_menu(visitor, &sites)) }
    };
    let main = html! {
        @if let Ok(pointer) = &setup { (pointer) }
        @if let Ok(warning) = &backups { (warning) }
        @if let Some(summary) = &summary { (summary.notices()) }
        div.thirds.packed { (chart) (late) (margin) (best_sellers) (low) (owed) (cash) (vat_due) (value) (to_ship) (incoming) (approvals) }
    };
    Ok(visitor.page(Head::new(title).line(line).actions(actions), main))
}
