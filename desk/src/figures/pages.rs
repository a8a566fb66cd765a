//! The page that shows the sites' figures.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
use axum::routing::get;
use jiff::ToSpan as _;
use jiff::civil::Date;
use kit::Desk;
use kit::web::page::{export, page};
use kit::web::problem::refuse;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, ask, soon};
use maud::{Markup, html};
use stockmesh_proto::coordinator::v1::ListNodesRequest;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::finance::v1::metric_service_client::MetricServiceClient;
use stockmesh_proto::finance::v1::{GetMetricsRequest, GetMetricsResponse};
use stockmesh_service::clock::now_ms;
use stockmesh_service::output::Table;
use stockmesh_types::Reject;

use super::rows::{Row, rows};
use super::{SHOW, texts as say};

/// Periods that the page offers, in weeks; the first is the default.
const WEEKS: [u32; 2] = [13, 52];
const NODES: &str = "stockmesh.coordinator.v1.NetworkService/ListNodes";

/// A site's figures, and the sites that the person may choose.
#[derive(Clone, Debug, Default)]
struct Figures {
    sites: Vec<String>,
    site: String,
    rows: Vec<Row>,
    /// First day of each step.
    days: Vec<String>,
}

type Pages = kit::web::state::Pages<Figures>;

pub fn routes(desk: &Arc<Desk>) -> Router {
    let pages = Pages::new(desk);
    Router::new().route("/sites", get(show)).with_state(pages)
}

async fn metrics(client: &ServiceClient, message: GetMetricsRequest) -> Result<GetMetricsResponse, Reject> {
    ask!(client, finance, MetricServiceClient::get_metrics, message).await
}

/// Sites that the person may see: their own, or all sites.
async fn sites(client: &ServiceClient, today: &str) -> Result<Vec<String>, Reject> {
    if let Some(own) = client.sites(SHOW) {
        return Ok(own);
    }
    if client.may(NODES) {
        let message = ListNodesRequest { page_size: 1_000, page_token: String::new() };
        let nodes = ask!(client, coordinator, NetworkServiceClient::list_nodes, message).await?.nodes;
        return Ok(nodes.into_iter().map(|node| node.node).collect());
    }
    // Clerks don't ask the coordinator. The books know every site that has stock.
    let (ids, from_date) = (vec!["stockout-rate".to_owned()], today.to_owned());
    let found = metrics(client, GetMetricsRequest { ids, from_date, ..GetMetricsRequest::default() }).await?;
    let nodes: BTreeSet<String> =
        found.values.into_iter().filter(|value| value.by == "node").map(|value| value.key).collect();
    Ok(nodes.into_iter().collect())
}

async fn look(client: &ServiceClient, wanted: &str, weeks: u32, today: &str) -> Result<Figures, Reject> {
    let sites = sites(client, today).await?;
    let site = if wanted.is_empty() { sites.first().cloned().unwrap_or_default() } else { wanted.to_owned() };
    if site.is_empty() {
        return Ok(Figures::default());
    }
    // The last step ends today, so that a new site has figures on its first day.
    let first = today.parse::<Date>().ok().and_then(|day| day.checked_sub((i64::from(weeks) * 7 - 1).days()).ok());
    let message = GetMetricsRequest {
        from_date: first.map_or_else(|| today.to_owned(), |day| day.to_string()),
        to_date: today.to_owned(),
        node: site.clone(),
        step_days: 7,
        ..GetMetricsRequest::default()
    };
    let found = metrics(client, message).await?;
    let days: BTreeSet<String> =
        found.values.iter().map(|value| value.from_date.clone()).filter(|day| !day.is_empty()).collect();
    Ok(Figures { rows: rows(&found, &site), sites, site, days: days.into_iter().collect() })
}

/// A headline about the figure that compares worst with all sites.
fn headline(pages: &Pages, figures: &Figures) -> String {
    let worse = figures.rows.iter().filter_map(|row| {
        let compared = row.compared().filter(|compared| compared.better == Some(false) && compared.with_sites)?;
        let (here, all) = (Row::last(&row.here)?, Row::last(&row.all)?);
        let all_number: f64 = all.parse().ok()?;
        Some((compared.difference.abs() / all_number.abs().max(0.1), row, here, all))
    });
    match worse.max_by(|one, other| one.0.total_cmp(&other.0)) {
        Some((_, row, here, all)) => {
            let shown = |value| row.shown(&pages.locale, value);
            say::headline(&figures.site, &row.definition.name, &shown(here), &shown(all))
        }
        None => say::all_well(&figures.site),
    }
}

fn figure_row(pages: &Pages, row: &Row, weeks: u32) -> Markup {
    let shown = |values: &[String]| Row::last(values).map(|value| row.shown(&pages.locale, value));
    let now = shown(&row.here).unwrap_or_else(|| say::NOT_KNOWN.to_owned());
    let here = Row::numbers(&row.here);
    html! {
        tr id=(row.definition.id) {
            th scope="row" { (row.definition.name) " " small { (row.definition.formula) } }
            td {
                @match here.iter().flatten().count() {
                    0 => { small { (row.missing) } }
                    1 => { small { (say::NO_TREND) } }
                    _ => { (kit::web::trend(&here, &Row::numbers(&row.all), &say::chart(&row.definition.name, weeks, &now))) }
                }
            }
            td.number { b.figure.unknown[here.iter().all(Option::is_none)] { (now) } }
            td.number data-name=(say::ALL_SITES) { (shown(&row.all).unwrap_or_else(|| say::NOT_KNOWN.to_owned())) }
            td {
                @if let Some(compared) = row.compared() {
                    @let text = say::compared(&row.shown_difference(&pages.locale, compared.difference), compared.better, compared.with_sites);
                    @match compared.better {
                        Some(true) => { span.fine { (text) } }
                        Some(false) => { span.care { (text) } }
                        None => { (text) }
                    }
                }
            }
        }
    }
}

fn table(figures: &Figures) -> Table {
    let mut table = Table::new(&say::EXPORT);
    for row in &figures.rows {
        let unit = if row.currency.is_empty() { &row.definition.unit } else { &row.currency };
        for (n, value) in row.here.iter().enumerate() {
            let at = |list: &[String]| list.get(n).cloned().unwrap_or_default();
            table.push(vec![
                figures.site.clone(),
                row.definition.name.clone(),
                at(&figures.days),
                value.clone(),
                unit.clone(),
                at(&row.all),
                row.definition.formula.clone(),
                row.definition.posting_logic.clone(),
            ]);
        }
    }
    table
}

async fn show(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let form = Form::of(request.uri());
    let weeks = form.number("weeks").filter(|weeks| WEEKS.contains(weeks)).unwrap_or(WEEKS[0]);
    let (site, today) = (form.get("site"), pages.locale.date(now_ms()));
    let found = soon(look(&ServiceClient::new(&pages.desk, &visitor), site, weeks, &today)).await;
    let key = format!("{} {site} {weeks}", visitor.name());
    let shown = pages.cache.fresh_or_last(&key, found).map_err(|reject| refuse(visitor.wants, &reject))?;
    let figures = &*shown.content;
    if figures.site.is_empty() {
        return Ok(page(&visitor, say::TITLE, "/sites", "", html! { h1 { (say::NO_SITES) } }));
    }
    if form.get("export") == "csv" {
        return Ok(export(&figures.site, &table(figures)));
    }
    let main = html! {
        h1 { (headline(&pages, figures)) }
        (shown.strip(&pages.locale, say::FINANCE))
        form.filter action="/sites" {
            span.field {
                label for="site" { (say::SITE) }
                select id="site" name="site" {
                    @for site in &figures.sites { option selected[*site == figures.site] { (site) } }
                }
            }
            span.field {
                label for="weeks" { (say::TIME) }
                select id="weeks" name="weeks" {
                    @for of in WEEKS { option value=(of) selected[of == weeks] { (say::weeks(of)) } }
                }
            }
            button { (say::SHOW) }
            a.last href=(format!("/sites?site={}&weeks={weeks}&export=csv", kit::web::request::encoded(&figures.site))) {
                (say::export(figures.rows.len()))
            }
        }
        table.middle {
            thead {
                tr {
                    th { (say::FIGURE) }
                    th {
                        (say::trend(weeks)) " "
                        svg width="24" height="8" aria-hidden="true" stroke-width="2" { path.others d="M0 4H24" {} }
                        " " (say::ALL_SITES.to_lowercase())
                    }
                    th.number.thin { (say::LAST) }
                    th.number.thin { (say::ALL_SITES) }
                    th { (say::COMPARED) }
                }
            }
            tbody { @for row in &figures.rows { (figure_row(&pages, row, weeks)) } }
        }
    };
    Ok(page(&visitor, say::TITLE, "/sites", "", main))
}
