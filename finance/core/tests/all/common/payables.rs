//! Shorthand constructors of suppliers' invoices and payments.

use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceRejected, SupplierInvoiceReleased, SupplierInvoiceTax,
    SupplierPaymentApproved, SupplierPaymentLine, SupplierPaymentPrepared, SupplierPaymentRejected,
};

use super::key;

/// A line of goods of PO-1, as receipts of these tests name it.
pub fn goods(item: &str, quantity: i64, net_minor: i64) -> SupplierInvoiceLine {
    SupplierInvoiceLine {
        purchase_order: "PO-1".into(),
        stock_key: key(item),
        quantity,
        net_minor,
        ..SupplierInvoiceLine::default()
    }
}

pub fn expense(account: &str, net_minor: i64) -> SupplierInvoiceLine {
    SupplierInvoiceLine { account: account.into(), net_minor, ..SupplierInvoiceLine::default() }
}

/// An invoice of supplier S-1 with its id as the supplier's number, without tax.
pub fn invoiced(id: &str, lines: Vec<SupplierInvoiceLine>) -> SupplierInvoiceReceived {
    SupplierInvoiceReceived {
        invoice_id: id.into(),
        supplier: "S-1".into(),
        invoice_number: id.into(),
        entity: "uk".into(),
        currency_code: "GBP".into(),
        invoice_date: "2026-01-10".into(),
        due_date: "2026-02-09".into(),
        posting_date: "2026-01-12".into(),
        total_minor: lines.iter().map(|line| line.net_minor).sum(),
        lines,
        taxes: Vec::new(),
        credit_note: false,
        ..Default::default()
    }
}

pub fn with_tax(
    mut invoice: SupplierInvoiceReceived,
    (jurisdiction, rate_ppm, tax_minor): (&str, u32, i64),
    irrecoverable: bool,
) -> SupplierInvoiceReceived {
    let taxable_minor = invoice.lines.iter().map(|line| line.net_minor).sum();
    let jurisdiction = jurisdiction.into();
    invoice.taxes.push(SupplierInvoiceTax {
        jurisdiction,
        rate_ppm,
        taxable_minor,
        tax_minor,
        irrecoverable,
        ..Default::default()
    });
    invoice.total_minor += tax_minor;
    invoice
}

pub fn received_invoice(invoice: SupplierInvoiceReceived) -> Document {
    Document::SupplierInvoiceReceived(invoice)
}

pub fn released_invoice(id: &str) -> Document {
    Document::SupplierInvoiceReleased(SupplierInvoiceReleased { invoice_id: id.into(), reason: "agreed".into() })
}

pub fn rejected_invoice(id: &str) -> Document {
    Document::SupplierInvoiceRejected(SupplierInvoiceRejected { invoice_id: id.into(), reason: "not ours".into() })
}

pub fn payment(id: &str, invoices: &[(&str, i64)]) -> Document {
    let line = |(invoice_id, amount_minor): &(&str, i64)| SupplierPaymentLine {
        invoice_id: (*invoice_id).into(),
        amount_minor: *amount_minor,
    };
    Document::SupplierPaymentPrepared(SupplierPaymentPrepared {
        payment_id: id.into(),
        date: "2026-01-31".into(),
        bank: "Main".into(),
        lines: invoices.iter().map(line).collect(),
    })
}

pub fn approved_payment(id: &str) -> Document {
    Document::SupplierPaymentApproved(SupplierPaymentApproved { payment_id: id.into(), note: String::new() })
}

pub fn rejected_payment(id: &str) -> Document {
    Document::SupplierPaymentRejected(SupplierPaymentRejected { payment_id: id.into(), reason: "later".into() })
}
