//! The tax report: the tax owed to each jurisdiction, and the sales and purchases at each rate.

use kit::web::request::Visitor;
use kit::web::service_client::{ask, soon};
use kit::web::{Cell, Column, ExportFormat, Head, Period, Reply, Table, Tone, card, export_menu, notice};
use maud::html;
use stockmesh_desk_core::sales::Books;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{GetTaxReportRequest, GetTaxReportResponse, TaxRow, TaxTotal, TaxTreatment};

use super::choices::{BooksChoice, books};
use super::months::{Span, YearStart, month};
use super::{journal, texts as say};

pub const ADDRESS: &str = "/reports/tax";
const SHOW: &str = "stockmesh.finance.v1.ReportService/GetTaxReport";
const OUTPUT: &str = "Liabilities:TaxPayable";
const PREPAID: &str = "Liabilities:OutputVat";
const INPUT: &str = "Assets:InputTax";

#[rustfmt::skip]
fn rates(books: &Books, period: Period) -> Table<'_, TaxRow> {
    let money = move |minor: i64| Cell::money(minor, &books.currency);
    // Postings name a jurisdiction and a rate, but no treatment.
    let linked = move |row: &TaxRow, minor: i64, account: &str| {
        let (rate, side) = (row.rate_ppm.to_string(), if account == INPUT { ("side", "") } else { journal::CREDIT });
        let filters = [("account", account), ("jurisdiction", &row.jurisdiction), ("rate", &rate), side];
        let has_entries = minor != 0 && matches!(row.treatment(), TaxTreatment::Taxed | TaxTreatment::ZeroRated);
        if has_entries { money(minor).link(journal::link(books, Some(period), &filters)) } else { money(minor) }
    };
    Table::<TaxRow>::new()
        .column(Column::new(say::JURISDICTION, "jurisdiction"), |row| Cell::text(say::jurisdiction(&row.jurisdiction)))
        .column(Column::new(say::TAX_RATE, "rate"), |row| Cell::text(say::treatment(row.treatment(), row.rate_ppm)))
        .column(Column::export_only("currency"), |row| Cell::text(&row.currency_code))
        .column(Column::export_only("sales"), move |row| money(row.supplies_minor))
        .column(Column::export_only("sales_tax"), move |row| money(row.supplies_tax_minor))
        .column(Column::export_only("returns"), move |row| money(row.returns_minor))
        .column(Column::export_only("returns_tax"), move |row| money(row.returns_tax_minor))
        .column(Column::new(say::NET_SALES, "net_sales"), move |row| linked(row, row.supplies_minor + row.returns_minor, "Income"))
        .column(Column::new(say::SALES_TAX, "net_sales_tax"), move |row| linked(row, row.supplies_tax_minor + row.returns_tax_minor, OUTPUT))
        .column(Column::export_only("prepayments"), move |row| money(row.prepayments_minor))
        .column(Column::new(say::PREPAYMENTS_TAX, "prepayments_tax"), move |row| linked(row, row.prepayments_tax_minor, PREPAID))
        .column(Column::new(say::PURCHASES, "purchases"), move |row| money(row.purchases_minor))
        .column(Column::new(say::INPUT_TAX, "input_tax"), move |row| linked(row, row.purchases_tax_minor, INPUT))
}

fn owed(books: &Books, period: Period) -> Table<'_, TaxTotal> {
    let money = move |minor: i64| Cell::money(minor, &books.currency);
    Table::<TaxTotal>::new()
        .column(say::JURISDICTION, move |total| {
            let account = format!("{OUTPUT}:{}", total.jurisdiction);
            let href = journal::link(books, Some(period), &[("account", account.as_str()), journal::CREDIT]);
            Cell::text(say::jurisdiction(&total.jurisdiction)).link(href)
        })
        .column(say::OUTPUT_TAX, move |total| money(total.output_tax_minor))
        .column(say::INPUT_TAX, move |total| money(total.input_tax_minor))
        .column(say::TAX_OWED, move |total| money(total.owed_minor))
        .column(say::TAX_ADJUSTMENTS, move |total| money(total.adjustments_minor))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let year = YearStart::of(&visitor).await?;
    let (client, locale, period) = (visitor.client(), &visitor.locale, Span::Quarter.period(&visitor, year)?);
    let (from_period, to_period) = (month(period.first), month(period.last));
    let request = GetTaxReportRequest { entity: String::new(), from_period, to_period };
    let GetTaxReportResponse { mut rows, mut totals } =
        soon(ask!(client, finance, ReportServiceClient::get_tax_report, request)).await?;
    let mut found: Vec<Books> = rows.iter().map(|row| books(&row.entity, &row.currency_code)).collect();
    found.extend(totals.iter().map(|total| books(&total.entity, &total.currency_code)));
    let choice = BooksChoice::new(&visitor, found);
    rows.retain(|row| choice.shows(&row.entity, &row.currency_code));
    totals.retain(|total| choice.shows(&total.entity, &total.currency_code));
    let rates = rates(&choice.shown, period);
    if let Some(format) = ExportFormat::of(&visitor.query)? {
        return rates.export(locale, format, &format!("tax-{}", month(period.last)), &rows).await;
    }
    let main = html! {
        @for total in totals.iter().filter(|total| total.difference_minor != 0) {
            (notice(Tone::Stop, say::tax_differs(&total.jurisdiction, &locale.money(total.difference_minor, &total.currency_code))))
        }
        @if !totals.is_empty() {
            (card(say::BY_JURISDICTION, html! { div.list { (owed(&choice.shown, period).render(locale, &totals)) } }))
        }
        @if rows.is_empty() { div.card { div.empty { p { (say::NO_TAX) } a.button href=(journal::ADDRESS) { (say::ALL_ENTRIES) } } } }
        @else { (card(say::BY_RATE, html! { div.list { (rates.render(locale, &rows)) } footer { small { (say::TAX_BASIS) } } })) }
    };
    let actions =
        html! { (Span::Quarter.picker(&visitor, period, year)) (choice.menu(&visitor)) (export_menu(&visitor)) };
    let line = choice.line(&locale.period(period));
    Ok(visitor.page(Head::new(say::TAX_REPORT).line(line).actions(actions), main))
}
