//! Converts the tax report and the list of overrides (people's decisions against the rules of the books) to gRPC messages.

use stockmesh_proto::finance::v1::{
    GetTaxReportRequest, GetTaxReportResponse, ListOverridesRequest, ListOverridesResponse, TaxRow, TaxTotal,
    TaxTreatment,
};
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_types::{DAY_MS, Reason, Reject};
use tonic::Status;

use super::readers::{Readers, day, month, refused};
use crate::overrides::{Place, Wanted, overrides};
use crate::tax_report::{Row, RowKey, TaxReport, Total, TotalKey, Treatment, tax_report};

fn wire_row((key, row): (RowKey, Row)) -> TaxRow {
    let RowKey { entity, currency, jurisdiction, rate_ppm, treatment } = key;
    let treatment = match treatment {
        Treatment::Taxed => TaxTreatment::Taxed,
        Treatment::ZeroRated => TaxTreatment::ZeroRated,
        Treatment::Exempt => TaxTreatment::Exempt,
        Treatment::Marketplace => TaxTreatment::Marketplace,
        Treatment::NotStated => TaxTreatment::NotStated,
        Treatment::SentAbroad => TaxTreatment::SentAbroad,
        Treatment::DueOnPurchases => TaxTreatment::DueOnPurchases,
        Treatment::Adjusted => TaxTreatment::Adjusted,
    };
    let Row { supplies, returns, prepayments, purchases } = row;
    TaxRow {
        entity,
        currency_code: currency,
        jurisdiction,
        rate_ppm,
        treatment: treatment.into(),
        supplies_minor: supplies.base_minor,
        supplies_tax_minor: supplies.tax_minor,
        returns_minor: returns.base_minor,
        returns_tax_minor: returns.tax_minor,
        prepayments_minor: prepayments.base_minor,
        prepayments_tax_minor: prepayments.tax_minor,
        purchases_minor: purchases.base_minor,
        purchases_tax_minor: purchases.tax_minor,
    }
}

fn wire_total(((entity, currency_code, jurisdiction), total): (TotalKey, Total)) -> TaxTotal {
    TaxTotal {
        entity,
        currency_code,
        jurisdiction,
        output_tax_minor: total.output_minor,
        input_tax_minor: total.input_minor,
        owed_minor: total.owed_minor(),
        adjustments_minor: total.adjustments_minor,
        accounts_minor: total.accounts_minor,
        difference_minor: total.difference_minor(),
    }
}

pub(super) async fn taxes(readers: &Readers, request: GetTaxReportRequest) -> Result<GetTaxReportResponse, Status> {
    let GetTaxReportRequest { entity, from_period, to_period } = request;
    readers.check_entity(&entity).await?;
    let from = month(&from_period, "from_period")?;
    let to = if to_period.is_empty() { from } else { month(&to_period, "to_period")? };
    if to < from {
        return Err(refused(Reject::new(Reason::InvalidDate, format!("{to} is before {from}")).field("to_period")));
    }
    let TaxReport { rows, totals } = readers.read(move |reader| tax_report(reader, &entity, from, to)).await?;
    Ok(GetTaxReportResponse {
        rows: rows.into_iter().map(wire_row).collect(),
        totals: totals.into_iter().map(wire_total).collect(),
    })
}

pub(super) async fn list_overrides(
    readers: &Readers,
    request: ListOverridesRequest,
) -> Result<ListOverridesResponse, Status> {
    const KIND: &str = "overrides";
    let ListOverridesRequest { page_size: size, page_token, from_date, to_date, entity } = request;
    readers.check_entity(&entity).await?;
    let from_ms = if from_date.is_empty() { i64::MIN } else { day(&from_date, "from_date")?.days() * DAY_MS };
    let before_ms = if to_date.is_empty() { i64::MAX } else { (day(&to_date, "to_date")?.days() + 1) * DAY_MS };
    let after = decode_token::<Place>(KIND, &page_token).map_err(refused)?.unwrap_or_default();
    let size = page_size(size).map_err(refused)?;
    let wanted = Wanted { after, size, entity, from_ms, before_ms };
    let (overrides, next) = readers.read(move |reader| overrides(reader, &wanted)).await?;
    let next = next.map(|place| encode_token(KIND, place));
    Ok(ListOverridesResponse { overrides, next_page_token: next.unwrap_or_default() })
}
