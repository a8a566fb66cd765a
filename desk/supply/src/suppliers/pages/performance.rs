//! Suppliers' performance, as a method, a list and a card. It is computed on request, from purchase orders and finance's bills.

use std::collections::BTreeMap;

use desk_base::sales::today;
use kit::Desk;
use kit::grpc::{self, Context, refused, reply};
use kit::store::{Connection, params};
use kit::web::locale::percent;
use kit::web::request::Visitor;
use kit::web::service_client::soon;
use kit::web::{
    Cell, Column, Field, Head, KeyFigure, List, Period, Reply, Table, Tone, card_with, export_menu, figures, more,
    notice, period_picker,
};
use maud::{Html, html};
use stockmesh_desk_core::suppliers::performance::{BillCounts, measure};
use stockmesh_office_proto::v1::supplier_performance_service_server::SupplierPerformanceService;
use stockmesh_office_proto::v1::{
    GetSupplierPerformanceRequest, GetSupplierPerformanceResponse as Report, Supplier, SupplierPerformance,
};
use stockmesh_proto::finance::v1::ListInvoicesRequest;
use stockmesh_types::{BusinessDate, PartyId, Reason, Reject};
use tonic::Request;

use crate::{purchases, suppliers};

pub const ADDRESS: &str = "/suppliers/performance";
const SHOW: &str = "stockmesh.office.v1.SupplierPerformanceService/GetSupplierPerformance";
const LIST: List = List {
    views: &[],
    filters: &[(Field::search("q", "Supplier"), "")],
    empty: "No deliveries or bills in this period",
};
const LACKS_BILLS: &str = "Bills are left out: finance did not answer in time, or there are too many.";
const BILL_PAGES: usize = 40;
const BILLS_PER_PAGE: i32 = 500;

fn year_until(last: BusinessDate) -> Period {
    Period { first: last.plus_days(-364), last }
}

/// The bills of a period, by reference. The empty reference stands for all.
async fn count_bills(
    desk: &Desk,
    references: Vec<String>,
    period: Period,
) -> Result<BTreeMap<String, BillCounts>, Reject> {
    let (locale, mut counts) = (desk.locale(), BTreeMap::<String, BillCounts>::new());
    let times = locale.first_moment(period.first)..locale.first_moment(period.last.plus_days(1));
    'references: for supplier in references.into_iter().filter(|text| text.is_empty() || PartyId::check(text).is_ok()) {
        let mut request =
            ListInvoicesRequest { page_size: BILLS_PER_PAGE, supplier, newest_first: true, ..Default::default() };
        for _ in 0..BILL_PAGES {
            let page = soon(suppliers::read_bills(desk, &request)).await?;
            for bill in page.invoices.iter().filter(|bill| times.contains(&bill.received_time_ms)) {
                let reference = bill.invoice.as_ref().map(|document| document.supplier.clone());
                counts.entry(reference.unwrap_or_default()).or_default().count(bill);
            }
            if page.next_page_token.is_empty() || page.invoices.iter().any(|bill| bill.received_time_ms < times.start) {
                continue 'references;
            }
            request.page_token = page.next_page_token;
        }
        return Err(Reject::new(Reason::TooManyDocuments, LACKS_BILLS));
    }
    Ok(counts)
}

/// `id`: only this supplier; empty: all.
async fn report(desk: &Desk, id: String, period: Period) -> Result<Report, Reject> {
    let chosen = move |connection: &Connection| {
        if id.is_empty() {
            return Ok((
                connection.all("SELECT DISTINCT supplier_id FROM supplier_reference ORDER BY 1", params![])?,
                vec![id],
            ));
        }
        Ok((vec![suppliers::existing(connection, &id)?.supplier_id], suppliers::references(connection, &id)?))
    };
    let (ids, references): (Vec<String>, _) = desk.readers.read(chosen).await?;
    let bills = count_bills(desk, references, period).await;
    let (lacks_bills, bills, today) = (bills.is_err(), bills.unwrap_or_default(), today(desk));
    // An order may be a year older than its delivery.
    let since_ms = desk.locale().first_moment(year_until(period.first).first);
    let read = move |connection: &Connection| {
        let mut all = Vec::new();
        for supplier_id in ids {
            let lines = purchases::deliveries(connection, &supplier_id, since_ms)?;
            let references = suppliers::references(connection, &supplier_id)?;
            let counts: Vec<BillCounts> = references.iter().filter_map(|text| bills.get(text).copied()).collect();
            let result = measure(&lines, &counts, period.first..=period.last, today);
            if result != SupplierPerformance::default() {
                all.push(SupplierPerformance {
                    name: suppliers::name(connection, &supplier_id)?,
                    supplier_id,
                    ..result
                });
            }
        }
        Ok(Report { suppliers: all, lacks_bills })
    };
    desk.readers.read(read).await
}

pub struct Handlers(pub Context);

impl SupplierPerformanceService for Handlers {
    async fn get_supplier_performance(&self, request: Request<GetSupplierPerformanceRequest>) -> grpc::Reply<Report> {
        let GetSupplierPerformanceRequest { supplier_id, from_date, to_date } = request.into_inner();
        let date = |text: &str, field: &str, default| {
            if text.is_empty() { Ok(default) } else { BusinessDate::parse(text).map_err(|reject| reject.field(field)) }
        };
        let last = date(&to_date, "to_date", today(&self.0)).map_err(refused)?;
        let first = date(&from_date, "from_date", year_until(last).first).map_err(refused)?;
        if first > last {
            return Err(refused(
                Reject::new(Reason::InvalidValue, "the period ends before it begins").field("to_date"),
            ));
        }
        reply(report(&self.0, supplier_id, Period { first, last }).await.map_err(refused)?)
    }
}

fn tenths(number: i64) -> String {
    format!("{}.{}", number / 10, number % 10)
}

fn share(part: i64, whole: i64) -> Cell {
    let shown = percent(part, whole);
    if whole == 0 { Cell::text("") } else { Cell::number(shown.trim_end_matches('%')).shown(html! { (shown) }) }
}

#[rustfmt::skip]
fn table() -> Table<'static, SupplierPerformance> {
    let column = |label, name| Column::new(label, name).sort(name);
    let days = |is_known: bool, number| if is_known { Cell::number(tenths(number)) } else { Cell::text("") };
    Table::<SupplierPerformance>::new()
        .column(column("Supplier", "supplier"), |one| Cell::text(&one.name).link(suppliers::address(&one.supplier_id)))
        .column(column("Lines", "lines").group("Deliveries"), |one| Cell::number(one.due_lines))
        .column(column("On time", "on_time_percent").group("Deliveries"), |one| share(one.on_time_lines, one.due_lines))
        .column(column("In full", "in_full_percent").group("Deliveries"), |one| share(one.in_full_lines, one.due_lines))
        .column(column("Damaged", "damaged_percent").group("Deliveries"), |one| share(one.damaged_units, one.received_units))
        .column(column("Days", "lead_time_days").group("Lead time"), move |one| days(one.timed_orders > 0, one.lead_time_tenths))
        .column(column("Spread", "spread_days").group("Lead time"), move |one| days(one.timed_orders > 1, one.lead_time_spread_tenths))
        .column(column("Bills", "bills").group("Billing"), |one| Cell::number(one.bills))
        .column(column("Right price", "right_price_percent").group("Billing"), |one| share(one.right_price_bills, one.bills))
        .column(column("Matched", "matched_percent").group("Billing"), |one| share(one.clean_bills, one.bills))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (period, list) = (Period::of(&visitor, "year")?, LIST.open(&visitor, table())?.sorted_by("-lines")?);
    let Report { suppliers, lacks_bills } = report(&visitor.desk, String::new(), period).await?;
    let rows = list.matching(suppliers);
    if list.is_export() {
        return list.export_rows("supplier-performance", &rows).await;
    }
    let line = format!("{}. On time and in full mean as ordered.", visitor.locale.period(period));
    let head = Head::new("Performance")
        .line(line)
        .actions(html! { (period_picker(&visitor, "year")) (export_menu(&visitor)) });
    Ok(visitor.page(
        head,
        html! { @if lacks_bills { (notice(Tone::Care, LACKS_BILLS)) } (list.card_of_rows(&rows, html! {})?) },
    ))
}

pub async fn card(visitor: &Visitor, supplier: &Supplier) -> Result<Html, Reject> {
    let report = report(&visitor.desk, supplier.supplier_id.clone(), year_until(today(&visitor.desk))).await?;
    let figure = |label: &str, part, whole, unit: &str| {
        let [shown_part, shown_whole] = [part, whole].map(|number| visitor.locale.number(number));
        KeyFigure::new(label, percent(part, whole)).note(format!("{shown_part} of {shown_whole} {unit}"))
    };
    let content = html! {
        @if let Some(one) = report.suppliers.first() {
            @let mean = if one.timed_orders > 0 { format!("{} days", tenths(one.lead_time_tenths)) } else { "–".to_owned() };
            @let spread = html! { @if one.timed_orders > 1 { "± " (tenths(one.lead_time_spread_tenths)) ", " } "from sending" };
            (figures([
                figure("On time", one.on_time_lines, one.due_lines, "lines"),
                figure("In full", one.in_full_lines, one.due_lines, "lines"),
                figure("Damaged", one.damaged_units, one.received_units, "units"),
            ]))
            (figures([
                KeyFigure::new("Lead time", mean).note(spread),
                figure("Right price", one.right_price_bills, one.bills, "bills"),
                figure("Matched", one.clean_bills, one.bills, "bills"),
            ]))
        } @else { p.empty { "No deliveries yet." } }
        @if report.lacks_bills { footer { small { (LACKS_BILLS) } } }
    };
    Ok(card_with("Performance", html! { small { "Last 12 months" } (more(ADDRESS, "Compare suppliers")) }, content))
}
