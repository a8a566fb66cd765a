//! Prints the tax report and the list of overrides (people's decisions against the rules of the books), as tables, CSV and JSON.

use rust_decimal::Decimal;
use serde_json::{Value, json};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_service::output::{OutputFormat, Table, print};

use super::show::{more, note, time};
use crate::money::decimal_of;

/// `20`, `5.75`.
fn percent(rate_ppm: u32) -> String {
    Decimal::new(i64::from(rate_ppm), 4).normalize().to_string()
}

fn treatment(row: &wire::TaxRow) -> &'static str {
    match row.treatment() {
        wire::TaxTreatment::Taxed => "taxed",
        wire::TaxTreatment::ZeroRated => "zero-rated",
        wire::TaxTreatment::Exempt => "exempt",
        wire::TaxTreatment::Marketplace => "marketplace",
        wire::TaxTreatment::NotStated => "not stated",
        wire::TaxTreatment::SentAbroad => "sent abroad",
        wire::TaxTreatment::DueOnPurchases => "due on purchases",
        wire::TaxTreatment::Adjusted => "adjusted",
        wire::TaxTreatment::Unspecified => "unknown",
    }
}

pub(super) fn taxes(output: OutputFormat, report: &wire::GetTaxReportResponse) {
    let mut table = Table::new(&[
        "entity",
        "currency",
        "jurisdiction",
        "rate %",
        "treatment",
        "sales",
        "sales tax",
        "returns",
        "returns tax",
        "prepayments",
        "prepayments tax",
        "purchases",
        "input tax",
    ]);
    for row in &report.rows {
        let amount = |minor| decimal_of(minor, &row.currency_code);
        table.push(vec![
            row.entity.clone(),
            row.currency_code.clone(),
            row.jurisdiction.clone(),
            percent(row.rate_ppm),
            treatment(row).to_owned(),
            amount(row.supplies_minor),
            amount(row.supplies_tax_minor),
            amount(row.returns_minor),
            amount(row.returns_tax_minor),
            amount(row.prepayments_minor),
            amount(row.prepayments_tax_minor),
            amount(row.purchases_minor),
            amount(row.purchases_tax_minor),
        ]);
    }
    let rows: Vec<Value> = report
        .rows
        .iter()
        .map(|row| {
            json!({
                "entity": row.entity, "currency": row.currency_code, "jurisdiction": row.jurisdiction,
                "rate_ppm": row.rate_ppm, "treatment": treatment(row), "sales_minor": row.supplies_minor,
                "sales_tax_minor": row.supplies_tax_minor, "returns_minor": row.returns_minor,
                "returns_tax_minor": row.returns_tax_minor, "prepayments_minor": row.prepayments_minor,
                "prepayments_tax_minor": row.prepayments_tax_minor, "purchases_minor": row.purchases_minor,
                "input_tax_minor": row.purchases_tax_minor,
            })
        })
        .collect();
    let totals: Vec<Value> = report
        .totals
        .iter()
        .map(|total| {
            json!({
                "entity": total.entity, "currency": total.currency_code, "jurisdiction": total.jurisdiction,
                "output_tax_minor": total.output_tax_minor, "input_tax_minor": total.input_tax_minor,
                "owed_minor": total.owed_minor, "adjustments_minor": total.adjustments_minor,
                "accounts_minor": total.accounts_minor, "difference_minor": total.difference_minor,
            })
        })
        .collect();
    print(output, &table, &json!({ "rows": rows, "totals": totals }));
    for total in &report.totals {
        let amount = |minor| decimal_of(minor, &total.currency_code);
        let tie = if total.difference_minor == 0 {
            "as its accounts say".to_owned()
        } else {
            format!("ITS ACCOUNTS DIFFER by {}; run `verify`", amount(total.difference_minor))
        };
        let paid = match total.adjustments_minor {
            0 => String::new(),
            minor => format!(", {} by journals and payments", amount(minor)),
        };
        let text = format!(
            "{} owes {} {} to {}: output tax {} less input tax {}{paid}; {tie}",
            total.entity,
            amount(total.owed_minor),
            total.currency_code,
            total.jurisdiction,
            amount(total.output_tax_minor),
            amount(total.input_tax_minor)
        );
        note(output, &text);
    }
}

fn kind(one: &wire::Override) -> &'static str {
    match one.kind() {
        wire::OverrideKind::CloseItemWaived => "close item waived",
        wire::OverrideKind::PeriodReopened => "period reopened",
        wire::OverrideKind::CutOffAccrued => "cut-off accrued",
        wire::OverrideKind::InvoiceReleased => "invoice released",
        wire::OverrideKind::PayoutResolved => "payout line resolved",
        wire::OverrideKind::PayoutWithdrawn => "payout withdrawn",
        wire::OverrideKind::BankLineResolved => "bank line resolved",
        wire::OverrideKind::JournalApproved => "journal approved",
        wire::OverrideKind::CustomerTermsApproved => "customer terms approved",
        wire::OverrideKind::VoucherApproved => "voucher approved",
        wire::OverrideKind::PaymentApproved => "payment approved",
        wire::OverrideKind::CreditApproved => "credit approved",
        wire::OverrideKind::RefundApproved => "refund approved",
        wire::OverrideKind::RefundWithoutReturn => "refund without return",
        wire::OverrideKind::SuspenseSettled => "suspense settled",
        wire::OverrideKind::Unspecified => "unknown",
    }
}

pub(super) fn overrides(output: OutputFormat, rows: &[wire::Override], next: &str) {
    let columns =
        ["entry", "time", "what", "subject", "entity", "by", "prepared by", "amount", "currency", "reason", "cashier"];
    let mut table = Table::new(&columns);
    let mut values: Vec<Value> = Vec::with_capacity(rows.len());
    for one in rows {
        let amount =
            if one.amount_minor == 0 { String::new() } else { decimal_of(one.amount_minor, &one.currency_code) };
        table.push(vec![
            one.seq.to_string(),
            time(one.time_ms),
            kind(one).to_owned(),
            one.subject.clone(),
            one.entity.clone(),
            one.person.clone(),
            one.prepared_by.clone(),
            amount,
            one.currency_code.clone(),
            one.reason.clone(),
            one.cashier.clone(),
        ]);
        values.push(json!({
            "seq": one.seq, "time_ms": one.time_ms, "kind": kind(one), "subject": one.subject, "entity": one.entity,
            "by": one.person, "prepared_by": one.prepared_by, "reason": one.reason, "amount_minor": one.amount_minor,
            "currency": one.currency_code, "feed": one.feed, "cashier": one.cashier,
        }));
    }
    print(output, &table, &json!({ "overrides": values, "next_page_token": next }));
    more(output, next);
}
