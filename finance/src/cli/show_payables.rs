//! Invoices, goods received and not invoiced, payments: as tables and JSON.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_service::output::{OutputFormat, Table, print, print_page};

use super::payables::page_json;
use super::show::{more, note, time};
use crate::money::decimal_of;

fn state_word(invoice: &wire::SupplierInvoice) -> &'static str {
    match invoice.state() {
        wire::InvoiceState::Blocked => "blocked",
        wire::InvoiceState::Payable => "payable",
        wire::InvoiceState::Paid => "paid",
        wire::InvoiceState::Rejected => "rejected",
        wire::InvoiceState::Unspecified => "unknown",
    }
}

fn invoice_json(invoice: &wire::SupplierInvoice) -> Value {
    let document = invoice.invoice.clone().unwrap_or_default();
    let item = |key: &Option<stockmesh_proto::common::v1::StockKey>| {
        key.as_ref().map(|key| key.item.clone()).unwrap_or_default()
    };
    let lines: Vec<Value> = document
        .lines
        .iter()
        .map(|line| {
            json!({
                "purchase_order": line.purchase_order, "order_line": line.order_line, "item": item(&line.stock_key),
                "units": line.quantity, "net_minor": line.net_minor, "account": line.account,
                "landed_receipts": line.landed_cost.iter().flat_map(|landed| &landed.receipts)
                    .map(|receipt| format!("{}/{}", receipt.node, receipt.receipt_id)).collect::<Vec<_>>(),
                "supplier_claim": line.supplier_claim,
            })
        })
        .collect();
    let taxes: Vec<Value> = document
        .taxes
        .iter()
        .map(|tax| {
            json!({
                "jurisdiction": tax.jurisdiction, "rate_ppm": tax.rate_ppm, "taxable_minor": tax.taxable_minor,
                "tax_minor": tax.tax_minor, "irrecoverable": tax.irrecoverable,
            })
        })
        .collect();
    let blocks: Vec<Value> = invoice
        .blocks
        .iter()
        .map(|block| json!({ "reason": block.reason, "amount_minor": block.amount_minor, "detail": block.detail }))
        .collect();
    json!({
        "invoice_id": document.invoice_id, "supplier": document.supplier, "number": document.invoice_number,
        "entity": document.entity, "currency": document.currency_code, "date": document.invoice_date,
        "due_date": document.due_date, "posting_date": document.posting_date, "lines": lines, "taxes": taxes,
        "total_minor": document.total_minor, "credit_note": document.credit_note, "state": state_word(invoice), "blocks": blocks,
        "received_by": invoice.received_by, "received_time_ms": invoice.received_time_ms,
        "decided_by": invoice.decided_by, "decision_note": invoice.decision_note, "entry_number": invoice.entry_number,
        "difference_minor": invoice.difference_minor, "paid_minor": invoice.paid_minor,
        "reserved_minor": invoice.reserved_minor, "open_minor": invoice.open_minor,
    })
}

pub(super) fn invoice(output: OutputFormat, invoice: Option<wire::SupplierInvoice>) {
    let invoice = invoice.unwrap_or_default();
    let document = invoice.invoice.clone().unwrap_or_default();
    let amount = |minor| decimal_of(minor, &document.currency_code);
    let mut table = Table::new(&["order", "line", "item or account", "units", "net"]);
    for line in &document.lines {
        let what = match (&line.stock_key, &line.landed_cost) {
            (Some(key), _) => key.item.clone(),
            (None, Some(landed)) => format!("landed cost of {} receipts", landed.receipts.len()),
            (None, None) if line.supplier_claim => "claim".to_owned(),
            (None, None) => line.account.clone(),
        };
        let (order, number) = (line.purchase_order.clone(), line.order_line.to_string());
        table.push(vec![order, number, what, line.quantity.to_string(), amount(line.net_minor)]);
    }
    print(output, &table, &invoice_json(&invoice));
    let (supplier, number, total) = (&document.supplier, &document.invoice_number, amount(document.total_minor));
    let (id, currency) = (&document.invoice_id, &document.currency_code);
    note(
        output,
        &format!(
            "{} {id}: number {number} of supplier {supplier}, {total} {currency}: {}",
            if document.credit_note { "credit note" } else { "invoice" },
            state_word(&invoice)
        ),
    );
    for block in &invoice.blocks {
        note(output, &format!("blocked: {} {} {currency}: {}", block.reason, amount(block.amount_minor), block.detail));
    }
    if invoice.entry_number > 0 {
        let (open, difference) = (amount(invoice.open_minor), amount(invoice.difference_minor));
        note(output, &format!("entry {}; {difference} beyond the order; {open} to pay", invoice.entry_number));
    }
    if !invoice.decided_by.is_empty() {
        note(output, &format!("decided by {}: {}", invoice.decided_by, invoice.decision_note));
    }
}

pub(super) fn invoices(output: OutputFormat, invoices: &[wire::SupplierInvoice], next: &str) {
    let columns =
        ["invoice", "supplier", "number", "entity", "date", "due", "total", "open", "currency", "state", "blocked by"];
    let mut table = Table::new(&columns);
    for one in invoices {
        let document = one.invoice.clone().unwrap_or_default();
        let amount = |minor| decimal_of(minor, &document.currency_code);
        let (total, open) = (amount(document.total_minor), amount(one.open_minor));
        let blocks: Vec<_> = one.blocks.iter().map(|block| block.reason.as_str()).collect();
        table.push(vec![
            document.invoice_id,
            document.supplier,
            document.invoice_number,
            document.entity,
            document.invoice_date,
            document.due_date,
            total,
            open,
            document.currency_code,
            state_word(one).to_owned(),
            blocks.join(", "),
        ]);
    }
    print_page(output, &table, ("invoices", invoices), invoice_json, next);
    more(output, next);
}

pub(super) fn grni(output: OutputFormat, items: &[wire::GrniItem], next: &str) {
    let columns = ["entity", "order", "line", "item", "node", "receipt", "date", "days", "units", "amount", "currency"];
    let mut table = Table::new(&columns);
    let mut rows = Vec::new();
    for one in items {
        let item = one.stock_key.as_ref().map(|key| key.item.clone()).unwrap_or_default();
        table.push(vec![
            one.entity.clone(),
            one.purchase_order.clone(),
            one.order_line.to_string(),
            item.clone(),
            one.node.clone(),
            one.receipt_id.clone(),
            one.date.clone(),
            one.age_days.to_string(),
            one.quantity.to_string(),
            decimal_of(one.amount_minor, &one.currency_code),
            one.currency_code.clone(),
        ]);
        rows.push(json!({
            "entity": one.entity, "purchase_order": one.purchase_order, "order_line": one.order_line, "item": item,
            "node": one.node, "receipt_id": one.receipt_id, "date": one.date, "age_days": one.age_days,
            "units": one.quantity, "amount_minor": one.amount_minor, "currency": one.currency_code,
        }));
    }
    print(output, &table, &page_json("items", rows, next));
    more(output, next);
}

pub(super) fn proposal(output: OutputFormat, mut due: Vec<wire::SupplierInvoice>) {
    let key = |one: &wire::SupplierInvoice| {
        one.invoice
            .as_ref()
            .map(|invoice| (invoice.entity.clone(), invoice.supplier.clone(), invoice.due_date.clone()))
            .unwrap_or_default()
    };
    due.sort_by_key(key);
    let mut table = Table::new(&["entity", "supplier", "invoice", "due", "to pay", "currency"]);
    let mut totals: BTreeMap<(String, String), i64> = BTreeMap::new();
    for one in &due {
        let document = one.invoice.clone().unwrap_or_default();
        *totals.entry((document.entity.clone(), document.currency_code.clone())).or_default() += one.open_minor;
        let amount = decimal_of(one.open_minor, &document.currency_code);
        table.push(vec![
            document.entity,
            document.supplier,
            document.invoice_id,
            document.due_date,
            amount,
            document.currency_code,
        ]);
    }
    for ((entity, currency), total) in totals {
        let (amount, none) = (decimal_of(total, &currency), String::new);
        table.push(vec![entity, "TOTAL".to_owned(), none(), none(), amount, currency]);
    }
    print(output, &table, &page_json("invoices", due.iter().map(invoice_json).collect(), ""));
}

pub(super) fn payments(output: OutputFormat, payments: &[wire::SupplierPayment], next: &str) {
    let columns =
        ["payment", "entity", "supplier", "date", "total", "currency", "state", "prepared by", "decided by", "entry"];
    let mut table = Table::new(&columns);
    let mut rows = Vec::new();
    for one in payments {
        let document = one.payment.clone().unwrap_or_default();
        let state = match one.state() {
            wire::PaymentState::Pending => "pending",
            wire::PaymentState::Posted => "posted",
            wire::PaymentState::Rejected => "rejected",
            wire::PaymentState::Unspecified => "unknown",
        };
        let lines: Vec<Value> = document
            .lines
            .iter()
            .map(|line| json!({ "invoice_id": line.invoice_id, "amount_minor": line.amount_minor }))
            .collect();
        rows.push(json!({
            "payment_id": document.payment_id, "entity": one.entity, "supplier": one.supplier, "date": document.date,
            "bank": document.bank, "lines": lines, "total_minor": one.total_minor, "currency": one.currency_code,
            "account": one.account, "run_id": one.run_id,
            "state": state, "prepared_by": one.prepared_by, "prepared": time(one.prepared_time_ms),
            "decided_by": one.decided_by, "decision_note": one.decision_note, "entry_number": one.entry_number,
        }));
        table.push(vec![
            document.payment_id,
            one.entity.clone(),
            one.supplier.clone(),
            document.date,
            decimal_of(one.total_minor, &one.currency_code),
            one.currency_code.clone(),
            state.to_owned(),
            one.prepared_by.clone(),
            one.decided_by.clone(),
            if one.entry_number == 0 { String::new() } else { one.entry_number.to_string() },
        ]);
    }
    print(output, &table, &page_json("payments", rows, next));
    more(output, next);
}
