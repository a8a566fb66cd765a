//! The taxes of a supplier's invoice: checked when it is entered, and posted with it. A tax that the buyer pays to the authority has an entry of its
//! own, whose rule tells a VAT return what it is.

use stockmesh_proto::convert::MAX_AMOUNT_MINOR;
use stockmesh_proto::feed::v1::{SupplierInvoiceTax, TaxPayer};
use stockmesh_types::money::tax_of;
use stockmesh_types::{Currency, Reason, Reject, share};

use crate::accounts::{Role, is_posted_to};
use crate::group_taxes::{GROUP_TAX_REVERSED, GROUP_TAX_REVERSED_LESS};
use crate::journal::{Posting, Stamp};
use crate::records::{Invoice, InvoiceLine, InvoiceTax, Price, Tax};
use crate::rules::{INVOICE_MATCHED, Line};
use crate::settings::practice::{TAXES_AS_SUPPLIERS_STATE_THEM, VAT_RETURNS, WHOLE_VAT_RETURNS};
use crate::tables::{Ledger, Read};
use crate::vat::{IMPORT_VAT_PAID, NO_PURCHASES, SelfAccounted};

const MAX_TAXES: usize = 8;
/// Currencies whose minor unit is out of use, so that suppliers round the tax of each line to whole units.
const WHOLE_UNITS_ONLY: [&str; 4] = ["COP", "HUF", "IDR", "TWD"];

/// Largest difference between a stated tax and the computed one, minor units. Suppliers round by line or by invoice, and some to whole units of
/// `unit` minor units.
fn tax_tolerance(tax_minor: i64, lines: usize, currency: Currency, unit: i64) -> u64 {
    let (lines, whole) = (lines as u64, unit.unsigned_abs());
    if tax_minor % unit != 0 {
        lines
    } else if WHOLE_UNITS_ONLY.contains(&currency.code()) {
        lines * whole
    } else {
        lines.max(whole - 1)
    }
}

/// Whether a line is VAT that the supplier paid to customs for the buyer. It bears no tax itself.
pub(super) fn is_import_vat(line: &InvoiceLine, practice: u32) -> bool {
    practice >= WHOLE_VAT_RETURNS && is_posted_to(&line.account, Role::InputTax)
}

/// Taxes of an invoice. Irrecoverable taxes are spread over the lines by their amounts.
pub(super) fn taxes(
    wire: &[SupplierInvoiceTax],
    lines: &mut [InvoiceLine],
    currency: Currency,
    (practice, own_country): (u32, &str),
) -> Result<Vec<InvoiceTax>, Reject> {
    if wire.len() > MAX_TAXES {
        let message = format!("{} taxes: an invoice has {MAX_TAXES} at most", wire.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("invoice.taxes"));
    }
    let mut lines: Vec<_> = lines.iter_mut().filter(|line| !is_import_vat(line, practice)).collect();
    let net: i64 = lines.iter().map(|line| line.net_minor).sum();
    if net == 0 && !wire.is_empty() {
        let message = "the lines come to nothing: there is no tax on them";
        return Err(Reject::new(Reason::TaxMismatch, message).field("invoice.taxes"));
    }
    let as_stated = practice >= TAXES_AS_SUPPLIERS_STATE_THEM;
    let (least, unit) = if as_stated { (-MAX_AMOUNT_MINOR, 10_i64.pow(currency.exponent())) } else { (0, 1) };
    // The lines are net of what other rates credit, and of a total that was rounded down.
    let credited: i64 = wire.iter().map(|tax| -tax.taxable_minor.clamp(least, 0)).sum();
    let most = net + credited + (unit - 1);
    let mut taxes = Vec::with_capacity(wire.len());
    for (n, tax) in wire.iter().enumerate() {
        let SupplierInvoiceTax { jurisdiction, rate_ppm, taxable_minor, tax_minor, irrecoverable, payer } = tax;
        let wrong = |reason, message: String, part: &str| {
            Err(Reject::new(reason, message).field(format!("invoice.taxes[{n}].{part}")))
        };
        let self_accounted = match TaxPayer::try_from(*payer) {
            Ok(TaxPayer::Unspecified) => None,
            Ok(TaxPayer::ReverseCharge) => Some(SelfAccounted::ReverseCharge),
            Ok(TaxPayer::Acquisition) => Some(SelfAccounted::Acquisition),
            Ok(TaxPayer::PostponedImport) => Some(SelfAccounted::Import),
            Err(_) => return wrong(Reason::InvalidValue, format!("payer {payer} is not known"), "payer"),
        };
        if self_accounted.is_some() && (*irrecoverable || *tax_minor <= 0) {
            let message = "a tax that the buyer pays to the authority is above 0, and is reclaimed in full".to_owned();
            return wrong(Reason::InvalidValue, message, "payer");
        }
        let jurisdiction = if jurisdiction.is_empty() { own_country } else { jurisdiction };
        // The customs value includes freight and duty.
        let most = if self_accounted == Some(SelfAccounted::Import) { MAX_AMOUNT_MINOR } else { most };
        if jurisdiction.is_empty() || jurisdiction.len() > 16 {
            return wrong(Reason::MissingField, "jurisdiction is missing or too long".to_owned(), "jurisdiction");
        }
        if *rate_ppm > 1_000_000 {
            return wrong(Reason::InvalidValue, format!("rate {rate_ppm} ppm is above 100 %"), "rate_ppm");
        }
        if !(least..=most).contains(taxable_minor) {
            let message = format!("taxable amount {taxable_minor} is not within the lines' {net}");
            return wrong(Reason::TaxMismatch, message, "taxable_minor");
        }
        let due = tax_of(*taxable_minor, *rate_ppm)?;
        if due.abs_diff(*tax_minor) > tax_tolerance(*tax_minor, lines.len(), currency, unit) {
            let message = format!("tax is {tax_minor}, and {taxable_minor} at {rate_ppm} ppm gives {due}");
            return wrong(Reason::TaxMismatch, message, "tax_minor");
        }
        if *tax_minor < 0 && (*taxable_minor >= 0 || *irrecoverable) {
            return wrong(Reason::AmountNegative, "a tax is negative".to_owned(), "tax_minor");
        }
        if *irrecoverable {
            let mut at = 0;
            for line in &mut lines {
                line.tax_in_cost_minor += share(*tax_minor, at, at + line.net_minor, net);
                at += line.net_minor;
            }
        }
        taxes.push(InvoiceTax {
            jurisdiction: jurisdiction.to_owned(),
            self_accounted,
            rate_ppm: *rate_ppm,
            taxable_minor: *taxable_minor,
            tax_minor: *tax_minor,
            irrecoverable: *irrecoverable,
        });
    }
    let sum: i64 = taxes.iter().map(|tax| tax.tax_minor).sum();
    if credited > 0 && sum.abs() > net {
        let message =
            format!("the taxes come to {sum}, and the lines only to {net}: enter what is credited as a credit note");
        return Err(Reject::new(Reason::TaxMismatch, message).field("invoice.taxes"));
    }
    Ok(taxes)
}

fn signed(invoice: &Invoice, tax: &InvoiceTax, sign: i64) -> Tax {
    let sign = sign * invoice.sign();
    let (taxable_minor, tax_minor) = (sign * tax.taxable_minor, sign * tax.tax_minor);
    Tax { jurisdiction: tax.jurisdiction.clone(), vat: true, rate_ppm: tax.rate_ppm, taxable_minor, tax_minor }
}

/// Adds the postings of the taxes that the supplier charged. The invoice's entry must follow.
pub(super) fn post_charged<B: Ledger>(books: &mut B, invoice: &Invoice, postings: &mut Vec<Posting>) {
    let recovered = invoice.taxes.iter().filter(|tax| !tax.irrecoverable);
    let charged = recovered.clone().filter(|tax| tax.self_accounted.is_none());
    let mut taxes: Vec<Tax> = charged.map(|tax| signed(invoice, tax, 1)).collect();
    if books.settings().practice >= VAT_RETURNS {
        let is_purchase =
            |line: &&InvoiceLine| !line.deposit && !NO_PURCHASES.iter().any(|name| line.account.starts_with(name));
        let net_minor: i64 = invoice.lines.iter().filter(is_purchase).map(|line| line.net_minor).sum();
        let untaxed_minor = (net_minor - recovered.map(|tax| tax.taxable_minor).sum::<i64>()).max(0);
        taxes.push(Tax { taxable_minor: invoice.sign() * untaxed_minor, ..Tax::default() });
    }
    let line = Line { price: Price { taxes, ..Price::default() }, ..Line::new() };
    line.post(&INVOICE_MATCHED, postings);
    books.note_taxes(&INVOICE_MATCHED, &line);
}

/// Posts an invoice's import VAT, whose postings are given.
pub(super) fn post_import_vat<B: Ledger>(
    books: &mut B,
    invoice: &mut Invoice,
    stamp: &Stamp,
    postings: Vec<Posting>,
) -> Read<(), B> {
    if postings.is_empty() {
        return Ok(());
    }
    let Invoice { invoice_id, invoice_number, supplier, entity, currency, .. } = &*invoice;
    let about = format!("Import VAT on invoice {invoice_number} of supplier {supplier} ({invoice_id})");
    books.enter_postings(IMPORT_VAT_PAID, entity, *currency, stamp, about, postings)?;
    if invoice.entry_number == 0 {
        invoice.entry_number = books.head().number;
    }
    Ok(())
}

/// Posts the taxes that the buyer both owes and reclaims.
pub(super) fn post_self_accounted<B: Ledger>(books: &mut B, invoice: &Invoice, stamp: &Stamp) -> Read<(), B> {
    for (tax, kind) in invoice.taxes.iter().filter_map(|tax| Some((tax, tax.self_accounted?))) {
        let (rule, sign) = if invoice.credit { (&GROUP_TAX_REVERSED_LESS, -1) } else { (&GROUP_TAX_REVERSED, 1) };
        let taxes = vec![signed(invoice, tax, sign)];
        let line = Line { price: Price { sales_minor: tax.taxable_minor, taxes, ..Price::default() }, ..Line::new() };
        let mut postings = Vec::new();
        line.post(rule, &mut postings);
        books.note_taxes(rule, &line);
        let Invoice { invoice_id, invoice_number, supplier, entity, currency, .. } = invoice;
        let about = format!("{} on invoice {invoice_number} of supplier {supplier} ({invoice_id})", kind.title());
        books.enter_postings(kind.rule(), entity, *currency, stamp, about, postings)?;
    }
    Ok(())
}
