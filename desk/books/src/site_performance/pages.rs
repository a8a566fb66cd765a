//! The page that shows the sites' figures.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::routing::get;
use desk_base::sites::known;
use desk_supply::stock;
use jiff::ToSpan as _;
use jiff::civil::Date;
use kit::Desk;
use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::{Cell, Column, Editor, ExportFormat, Field, Head, Reply, Table, Tone, badge, export_menu, trend};
use maud::{Html, html};
use stockmesh_office_proto::v1::ListStockLevelsRequest;
use stockmesh_proto::finance::v1::GetMetricsRequest;
use stockmesh_proto::finance::v1::metric_service_client::MetricServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::rows::{METRICS, Row, rows};
use super::{SHOW, texts as say};

const WEEKS: Field = Field::choice("weeks", say::PERIOD, &say::PERIODS);
/// Finance tells the figures of the whole company to the callers of this method.
const BOOKS: &str = "stockmesh.finance.v1.ReportService/GetMargin";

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
    Router::new().route("/sites", get(show)).with_state(Pages::new(desk))
}

/// Sites that the person may see: their own, or all sites.
fn sites(client: &ServiceClient) -> Vec<String> {
    client.sites(SHOW).unwrap_or_else(|| client.desk.sites.all().into_iter().map(|site| site.id).collect())
}

async fn look(client: &ServiceClient, wanted: &str, weeks: u32, today: &str) -> Result<Figures, Reject> {
    let site = if wanted.is_empty() { sites(client).into_iter().next().unwrap_or_default() } else { wanted.to_owned() };
    if site.is_empty() {
        return Ok(Figures::default());
    }
    // Finance withholds the money of all sites from a question about one site. Readers of the books may ask about all.
    let (node, ids) = if client.may(BOOKS) {
        known(&client.desk, &site).await?;
        (String::new(), METRICS.map(str::to_owned).to_vec())
    } else {
        (site.clone(), Vec::new())
    };
    // The last step ends today, so that a new site has figures on its first day.
    let first = today.parse::<Date>().ok().and_then(|day| day.checked_sub((i64::from(weeks) * 7 - 1).days()).ok());
    let message = GetMetricsRequest {
        from_date: first.map_or_else(|| today.to_owned(), |day| day.to_string()),
        to_date: today.to_owned(),
        node,
        ids,
        step_days: 7,
        ..GetMetricsRequest::default()
    };
    let mut found = ask!(client, finance, MetricServiceClient::get_metrics, message).await?;
    found.definitions.retain(|definition| METRICS.contains(&definition.id.as_str()));
    let days: BTreeSet<String> =
        found.values.iter().map(|value| value.from_date.clone()).filter(|day| !day.is_empty()).collect();
    Ok(Figures { rows: rows(&found, &site), sites: sites(client), site, days: days.into_iter().collect() })
}

/// A headline about the figure that compares worst with all sites.
fn headline(locale: &Locale, figures: &Figures) -> String {
    let worse = figures.rows.iter().filter_map(|row| {
        let compared = row.compared().filter(|compared| compared.better == Some(false) && compared.with_sites)?;
        let (here, all) = (Row::last(&row.here)?, Row::last(&row.all)?);
        let all_number: f64 = all.parse().ok()?;
        Some((compared.difference.abs() / all_number.abs().max(0.1), row, here, all))
    });
    match worse.max_by(|one, other| one.0.total_cmp(&other.0)) {
        Some((_, row, here, all)) => {
            let shown = |value| row.shown(locale, value);
            say::headline(&locale.site(&figures.site), &row.definition.name, &shown(here), &shown(all))
        }
        None => say::all_well(&locale.site(&figures.site)),
    }
}

fn table(locale: &Locale, weeks: u32, rows: &[Row], reads_books: bool) -> Html {
    let last = |row: &Row, values: &[String]| {
        Row::last(values).map_or(say::NOT_KNOWN.to_owned(), |value| row.shown(locale, value))
    };
    let chart = |row: &Row| {
        let (here, label) = (Row::numbers(&row.here), say::chart(&row.definition.name, weeks, &last(row, &row.here)));
        match here.iter().flatten().count() {
            0 => Cell::default().note(&row.missing),
            1 => Cell::default().note(say::NO_TREND),
            _ => Cell::markup(trend(&here, &Row::numbers(row.comparable()), &label)),
        }
    };
    let comparison = |row: &Row| {
        let Some(compared) = row.compared() else { return Cell::default() };
        let text =
            say::compared(&row.shown_difference(locale, compared.difference), compared.better, compared.with_sites);
        Cell::markup(badge(
            compared.better.map_or(Tone::Neutral, |is_better| if is_better { Tone::Fine } else { Tone::Care }),
            &text,
        ))
    };
    Table::<Row>::new()
        .column(say::FIGURE, |row| {
            Cell::markup(html! { b id=(row.definition.id) { (row.definition.name) } })
                .note(say::formula(&row.definition.formula))
        })
        .column(Column::page_only(say::TREND).class("full medium"), chart)
        .column(Column::page_only(say::LAST).class("number"), |row| {
            Cell::markup(html! { b { (last(row, &row.here)) } })
        })
        .column(Column::page_only(say::ALL_SITES).class("number"), |row| {
            if row.needs_books() && !reads_books {
                Cell::default().note(say::WITHHELD)
            } else {
                Cell::text(last(row, &row.all))
            }
        })
        .column(say::COMPARED, comparison)
        .render(locale, rows)
}

/// The file has a row for each figure and week, both by index.
async fn export(locale: &Locale, format: ExportFormat, figures: &Figures) -> Reply {
    let Figures { site, rows, days, .. } = figures;
    let at = |list: &[String], week: usize| list.get(week).cloned().unwrap_or_default();
    let unit = |row: &Row| Cell::text(if row.currency.is_empty() { &row.definition.unit } else { &row.currency });
    let table = Table::<(usize, usize)>::new()
        .column("site", |_| Cell::text(site))
        .column("figure", |&(n, _)| Cell::text(&rows[n].definition.name))
        .column("since", |&(_, week)| Cell::day(&at(days, week)))
        .column("value", |&(n, week)| Cell::number(at(&rows[n].here, week)))
        .column("unit", |&(n, _)| unit(&rows[n]))
        .column("all sites", |&(n, week)| Cell::number(at(&rows[n].all, week)))
        .column("formula", |&(n, _)| Cell::text(&rows[n].definition.formula))
        .column("sources", |&(n, _)| Cell::text(&rows[n].definition.posting_logic));
    let indexes: Vec<_> = (0..rows.len()).flat_map(|n| (0..rows[n].here.len()).map(move |week| (n, week))).collect();
    table.export(locale, format, site, &indexes).await
}

/// The site's items that are low or out of stock, as the page Stock counts them.
async fn shortages(visitor: &Visitor, site: &str) -> Result<Html, Reject> {
    if !visitor.client().may_at(stock::LIST_LEVELS, site) {
        return Ok(html! {});
    }
    let request = ListStockLevelsRequest { node: site.to_owned(), page_size: 1, ..Default::default() };
    let counts = stock::list_levels(&visitor.desk, request).await?.counts.unwrap_or_default();
    let href = address("/stock", &[("view", "short"), ("site", site)]);
    Ok(html! { p { a href=(href) { (say::shortages(counts.out_of_stock, counts.low)) } } })
}

async fn show(State(pages): State<Pages>, visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (locale, site) = (&visitor.locale, visitor.query.get("site"));
    let weeks = if visitor.query.get("weeks") == "52" { 52 } else { 13 };
    let found = soon(look(&visitor.client(), site, weeks, &locale.date(now_ms()))).await;
    let shown = pages.cache.fresh_or_last(&format!("{} {site} {weeks}", visitor.name()), found)?;
    let figures = &*shown.content;
    if figures.site.is_empty() {
        return Ok(visitor.page(Head::new(say::TITLE).line(say::NO_SITES), html! {}));
    }
    if let Some(format) = ExportFormat::of(&visitor.query)? {
        return export(locale, format, figures).await;
    }
    let site = Field::site("site", say::SITE).among(&figures.sites);
    let editor = Editor::new(locale).with(&site, &figures.site).with(&WEEKS, weeks.to_string());
    let actions = html! { (editor.chooser("/sites", &[site, WEEKS])) (export_menu(&visitor)) };
    let content = table(locale, weeks, &figures.rows, visitor.client().may(BOOKS));
    let short = shortages(&visitor, &figures.site).await?;
    let main = html! { (shown.strip(locale, say::FINANCE)) (short) div.card { div.list { (content) } } };
    Ok(visitor.page(Head::new(say::TITLE).line(headline(locale, figures)).actions(actions), main))
}
