//! The fields of the form for a supplier's bill: how a proposed bill fills them, and how they are read back.

use std::collections::BTreeMap;

use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Editor, Entries, Field};
use stockmesh_office_proto::v1::Supplier;
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::{SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceTax, TaxPayer};
use stockmesh_types::money::rate_percent;
use stockmesh_types::{BusinessDate, PartyId, Reason, Reject, share};

use super::chart::{CURRENCY, ENTITY, read_currency};
use super::finance::read_date;
use super::pay::{typed, with_line};
use super::texts as say;

/// A line on this account is import VAT. Finance adds the country.
pub(super) const INPUT_TAX: &str = "Assets:InputTax";
const MILLION: i128 = 1_000_000;

pub(super) const ORDER: Field = Field::text("purchase_order", say::PURCHASE_ORDER);
pub(super) const SUPPLIER: Field = Field::text("supplier", say::SUPPLIER).datalist("suppliers");
pub(super) const NUMBER: Field = Field::text("number", say::BILL_NUMBER).max_length(40).path("invoice_number");
pub(super) const DATE: Field = Field::date("date", say::BILL_DATE).path("invoice_date");
pub(super) const DUE: Field = Field::date("due", say::DUE_DATE).optional().hint(say::DUE_HINT).path("due_date");
pub(super) const POSTED: Field =
    Field::date("posted", say::POSTING_DATE).optional().hint(say::POSTED_HINT).path("posting_date");
pub(super) const RATE: Field = Field::text("rate", say::RATE).optional().hint(say::RATE_HINT);
pub(super) const AUTHORITY: Field =
    Field::text("authority", say::TAX_AUTHORITY).optional().hint(say::AUTHORITY_HINT).path("taxes");
/// Values are those of `TaxPayer`.
pub(super) const PAYER: Field = Field::choice("payer", say::TAX_PAYER, say::TAX_PAYERS).hint(say::TAX_PAYER_HINT);
pub(super) const CUSTOMS_VALUE: Field =
    Field::money("customs_value", say::CUSTOMS_VALUE).optional().hint(say::CUSTOMS_VALUE_HINT);
pub(super) const IMPORT_VAT: Field = Field::money("import_vat", say::IMPORT_VAT).optional().hint(say::IMPORT_VAT_HINT);
pub(super) const PREPAID: Field =
    Field::money("prepaid", say::PREPAID).optional().hint(say::PREPAID_HINT).path("prepaid_minor");
pub(super) const TOTAL: Field = Field::money("total", say::BILL_TOTAL).hint(say::TOTAL_HINT).path("total_minor");
pub(super) const CREDIT: Field = Field::checkbox("credit", say::IS_CREDIT).path("credit_note");

/// The amount of an expense whose account has yet to be picked.
pub(super) const FIRST_NET: Field = Field::hidden("first_net");

/// The bill that a credit note corrects.
pub(super) const CORRECTS: Field = Field::hidden("corrects");
/// Keys of the lines that are neither goods nor an account, with their names.
pub(super) const CARRIAGE: (&str, &str) = (":carriage", say::CARRIAGE);
pub(super) const DEPOSIT: (&str, &str) = (":deposit", say::DEPOSIT);
pub(super) const CLAIM: (&str, &str) = (":claim", say::GOODS_SENT_BACK);
/// The purchase order of a line, where a bill has several.
pub(super) const LINE_ORDER: Field = Field::hidden("order");
/// An item, an account, or one of the keys above. Only items have no colon.
pub(super) const KEY: Field = Field::hidden("key");
pub(super) const ORDER_LINE: Field = Field::hidden("order_line");
pub(super) const GRADE: Field = Field::hidden("grade");
pub(super) const OWNER: Field = Field::hidden("owner");
pub(super) const CLASS: Field = Field::hidden("class");
pub(super) const QUANTITY: Field = Field::number("quantity", say::QUANTITY, 0, i64::MAX);
pub(super) const NET: Field = Field::money("net", say::NET).path("net_minor");
pub(super) const LINE_RATE: Field = Field::text("line_rate", say::RATE).optional();

pub(super) fn is_expense(line: &Entries) -> bool {
    line.get(&KEY).contains(':')
}

/// Reads a percentage from 0 to 100 as parts per million.
fn parse_rate(text: &str) -> Option<u32> {
    let text = text.trim_end_matches(['%', ' ']);
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let ppm: u32 = format!("{whole}{fraction:0<4}").parse().ok()?;
    (!whole.is_empty() && fraction.len() <= 4 && ppm <= 1_000_000).then_some(ppm)
}

pub(crate) fn read_rate(entries: &Entries, field: &Field<'_>) -> Result<Option<u32>, Reject> {
    let wrong = || entries.blame(field, Reject::new(Reason::InvalidValue, say::NO_RATE));
    Some(entries.get(field)).filter(|text| !text.is_empty()).map(|text| parse_rate(text).ok_or_else(wrong)).transpose()
}

/// A rate as people type it; empty for 0.
pub(crate) fn typed_rate(ppm: u32) -> String {
    if ppm == 0 { String::new() } else { rate_percent(ppm).to_string() }
}

/// The taxes of lines, each given by its net amount and rate.
fn by_rate(lines: &[(i64, Option<u32>)], jurisdiction: &str) -> Vec<SupplierInvoiceTax> {
    let mut bases: BTreeMap<u32, i64> = BTreeMap::new();
    for (net_minor, rate) in lines.iter().filter_map(|(net_minor, rate)| Some((*net_minor, (*rate)?))) {
        let taxable_minor = bases.entry(rate).or_default();
        *taxable_minor = taxable_minor.saturating_add(net_minor);
    }
    let tax = |(rate_ppm, taxable_minor)| {
        let tax_minor = ((i128::from(taxable_minor) * i128::from(rate_ppm) + MILLION / 2) / MILLION) as i64;
        SupplierInvoiceTax {
            jurisdiction: jurisdiction.to_owned(),
            rate_ppm,
            taxable_minor,
            tax_minor,
            ..Default::default()
        }
    };
    bases.into_iter().map(tax).collect()
}

/// The taxes that a supplier charges. Suppliers may round line by line, so the largest tax takes up to a minor unit for each of its lines, to reach
/// the bill's total. The error is the total that the lines come to.
fn taxes(lines: &[(i64, Option<u32>)], total_minor: i64, jurisdiction: &str) -> Result<Vec<SupplierInvoiceTax>, i64> {
    let mut taxes = by_rate(lines, jurisdiction);
    let sum = lines.iter().map(|line| line.0).chain(taxes.iter().map(|tax| tax.tax_minor)).fold(0, i64::saturating_add);
    let (rounding, count) = (total_minor - sum, |rate| lines.iter().filter(|line| line.1 == Some(rate)).count() as u64);
    match taxes.iter_mut().filter(|tax| tax.tax_minor > 0).max_by_key(|tax| tax.tax_minor) {
        _ if rounding == 0 => {}
        Some(tax) if rounding.unsigned_abs() <= count(tax.rate_ppm) => tax.tax_minor += rounding,
        _ => return Err(sum),
    }
    Ok(taxes)
}

pub(super) fn read_line(editor: &Editor, line: &Entries, currency: &str) -> Result<SupplierInvoiceLine, Reject> {
    let (key, net_minor) = (line.text(&KEY)?, line.money(&NET, currency)?);
    let order = if line.get(&LINE_ORDER).is_empty() { editor.get(&ORDER) } else { line.get(&LINE_ORDER) };
    if is_expense(line) {
        let [carriage, deposit, supplier_claim] = [CARRIAGE, DEPOSIT, CLAIM].map(|(special, _)| key == special);
        let (account, purchase_order) =
            (if key.starts_with(':') { String::new() } else { key }, if deposit { order } else { "" }.to_owned());
        return Ok(SupplierInvoiceLine {
            account,
            net_minor,
            carriage,
            deposit,
            supplier_claim,
            purchase_order,
            ..Default::default()
        });
    }
    let grade = line.get(&GRADE).parse().unwrap_or_default();
    Ok(SupplierInvoiceLine {
        purchase_order: order.to_owned(),
        order_line: line.get(&ORDER_LINE).parse().unwrap_or_default(),
        stock_key: Some(StockKey { item: key, grade, owner: line.text(&OWNER)?, shelf_life_class: line.text(&CLASS)? }),
        quantity: line.number(&QUANTITY)?,
        net_minor,
        ..Default::default()
    })
}

/// The due date by a supplier's terms. A record that was made from a name in old data has no terms.
pub fn due_by_terms(supplier: &Supplier, date: BusinessDate) -> Option<BusinessDate> {
    (!supplier.currency_code.is_empty()).then(|| date.plus_days(i64::from(supplier.payment_days)))
}

/// The bill without its id. `supplier` is the record that the form names.
pub(super) fn read_bill(
    visitor: &Visitor,
    editor: &Editor,
    supplier: Option<&Supplier>,
) -> Result<SupplierInvoiceReceived, Reject> {
    let mut bill = SupplierInvoiceReceived {
        supplier: supplier.map_or_else(|| editor.text(&SUPPLIER), |supplier| Ok(supplier.supplier_id.clone()))?,
        invoice_number: editor.text(&NUMBER)?,
        invoice_date: read_date(visitor, editor, &DATE)?,
        due_date: editor.text(&DUE)?,
        posting_date: read_date(visitor, editor, &POSTED)?,
        entity: editor.text(&ENTITY)?,
        currency_code: read_currency(editor)?,
        credit_note: editor.is_ticked(&CREDIT),
        corrects_invoice_id: editor.text(&CORRECTS)?,
        ..Default::default()
    };
    if PartyId::new(&bill.supplier).is_err() {
        return Err(editor.blame(&SUPPLIER, Reject::new(Reason::UnknownSupplier, say::NO_SUCH_SUPPLIER)));
    }
    if bill.due_date.is_empty() && bill.credit_note {
        bill.due_date.clone_from(&bill.invoice_date);
    } else if bill.due_date.is_empty() {
        let date = BusinessDate::parse(&bill.invoice_date)?;
        let due = supplier.and_then(|supplier| due_by_terms(supplier, date));
        bill.due_date = due
            .ok_or_else(|| editor.blame(&DUE, Reject::new(Reason::MissingField, say::NO_SUPPLIER_TERMS)))?
            .to_string();
    }
    if bill.due_date < bill.invoice_date {
        return Err(editor.blame(&DUE, Reject::new(Reason::InvalidValue, say::DUE_TOO_EARLY)));
    }
    let (usual_rate, mut rated) = (read_rate(editor, &RATE)?, Vec::new());
    for entries in editor.lines() {
        let line = read_line(editor, entries, &bill.currency_code)?;
        let rate = read_rate(entries, &LINE_RATE)?.or(usual_rate).filter(|_| !line.account.starts_with(INPUT_TAX));
        rated.push((line.net_minor, rate));
        bill.lines.push(line);
    }
    let optional = |field| if editor.get(field).is_empty() { Ok(0) } else { editor.money(field, &bill.currency_code) };
    let (net_minor, prepaid_minor) = (optional(&IMPORT_VAT)?, optional(&PREPAID)?);
    bill.prepaid_minor = prepaid_minor;
    if net_minor != 0 {
        rated.push((net_minor, None));
        bill.lines.push(SupplierInvoiceLine { account: INPUT_TAX.to_owned(), net_minor, ..Default::default() });
    }
    if bill.lines.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_BILL_LINES));
    }
    let authority = editor.text(&AUTHORITY)?.to_uppercase();
    bill.total_minor = editor.money(&TOTAL, &bill.currency_code)?;
    if prepaid_minor > bill.total_minor {
        let message = say::prepaid_too_much(&visitor.locale.money(bill.total_minor, &bill.currency_code));
        return Err(editor.blame(&PREPAID, Reject::new(Reason::InvalidValue, message)));
    }
    let payer = editor.text(&PAYER.optional())?.parse::<i32>().ok().and_then(|number| TaxPayer::try_from(number).ok());
    if let Some(payer) = payer.filter(|payer| *payer != TaxPayer::Unspecified) {
        // The form starts with the supplier's country. Finance puts in the buyer's.
        let theirs = supplier.and_then(|supplier| supplier.address.as_ref()).map(|address| &address.country_code);
        let authority = if theirs == Some(&authority) { "" } else { &authority };
        bill.taxes = own_taxes(visitor, editor, &bill, rated, (payer, authority))?;
        return Ok(bill);
    }
    bill.taxes = taxes(&rated, bill.total_minor, &authority).map_err(|sum| {
        let message = say::adds_up_to(&visitor.locale.money(sum, &bill.currency_code));
        editor.blame(&TOTAL, Reject::new(Reason::InvalidValue, message))
    })?;
    Ok(bill)
}

/// The taxes that the business pays to the authority itself. The bill's total has none of them.
fn own_taxes(
    visitor: &Visitor,
    editor: &Editor,
    bill: &SupplierInvoiceReceived,
    mut rated: Vec<(i64, Option<u32>)>,
    (payer, jurisdiction): (TaxPayer, &str),
) -> Result<Vec<SupplierInvoiceTax>, Reject> {
    let refuse = |field, message: &str| Err(editor.blame(field, Reject::new(Reason::InvalidValue, message)));
    let net_minor = rated.iter().map(|line| line.0).fold(0, i64::saturating_add);
    if net_minor != bill.total_minor {
        return refuse(&TOTAL, &say::total_without_tax(&visitor.locale.money(net_minor, &bill.currency_code)));
    }
    if payer == TaxPayer::PostponedImport && !editor.get(&CUSTOMS_VALUE).is_empty() {
        let (value_minor, mut at) = (editor.money(&CUSTOMS_VALUE, &bill.currency_code)?, 0);
        for (minor, _) in rated.iter_mut().filter(|_| net_minor > 0) {
            (*minor, at) = (share(value_minor, at, at + *minor, net_minor), at + *minor);
        }
    }
    rated.retain(|(_, rate)| rate.is_some_and(|rate| rate > 0));
    if rated.is_empty() {
        return refuse(&RATE, say::NO_OWN_RATE);
    }
    let own = |tax| SupplierInvoiceTax { payer: payer.into(), ..tax };
    Ok(by_rate(&rated, jurisdiction).into_iter().map(own).collect())
}

pub(super) fn with_bill_line(
    locale: &Locale,
    mut editor: Editor,
    at: usize,
    mut line: SupplierInvoiceLine,
    currency: &str,
) -> Editor {
    let money = |minor| if minor == 0 { String::new() } else { typed(locale, minor, currency) };
    let kinds = [(line.carriage, CARRIAGE), (line.deposit, DEPOSIT), (line.supplier_claim, CLAIM)];
    if let Some((_, (key, _))) = kinds.into_iter().find(|(is_it, _)| *is_it) {
        key.clone_into(&mut line.account);
    }
    if line.stock_key.is_none() && line.account.is_empty() {
        return editor.with(&FIRST_NET, money(line.net_minor));
    }
    if !line.purchase_order.is_empty() {
        editor = editor.with(&ORDER, &line.purchase_order);
    }
    let key = line.stock_key.unwrap_or(StockKey { item: line.account, ..StockKey::default() });
    for (field, value) in [
        (KEY, key.item),
        (LINE_ORDER, line.purchase_order),
        (ORDER_LINE, line.order_line.to_string()),
        (GRADE, key.grade.to_string()),
        (OWNER, key.owner),
        (CLASS, key.shelf_life_class),
        (QUANTITY, line.quantity.to_string()),
        (NET, if line.quantity > 0 { typed(locale, line.net_minor, currency) } else { money(line.net_minor) }),
    ] {
        editor = with_line(editor, at, &field, value);
    }
    editor
}

/// Fills the form. Zero amounts stay empty, and the first tax gives the rate of all lines.
pub(super) fn filled(locale: &Locale, bill: SupplierInvoiceReceived) -> Editor {
    let money = |minor| if minor == 0 { String::new() } else { typed(locale, minor, &bill.currency_code) };
    let mut editor = Editor::new(locale);
    for (at, line) in bill.lines.into_iter().enumerate() {
        editor = with_bill_line(locale, editor, at, line, &bill.currency_code);
    }
    let tax = bill.taxes.into_iter().next().unwrap_or_default();
    editor
        .with(&SUPPLIER, bill.supplier)
        .with(&NUMBER, bill.invoice_number)
        .with(&DATE, bill.invoice_date)
        .with(&DUE, bill.due_date)
        .with(&ENTITY, bill.entity)
        .with(&CURRENCY, &bill.currency_code)
        .with(&CREDIT, if bill.credit_note { "yes" } else { "" })
        .with(&RATE, typed_rate(tax.rate_ppm))
        .with(&PAYER, tax.payer.to_string())
        .with(&CORRECTS, bill.corrects_invoice_id)
        .with(&AUTHORITY, tax.jurisdiction)
        .with(&PREPAID, money(bill.prepaid_minor))
        .with(&TOTAL, money(bill.total_minor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_a_percentage_with_up_to_four_places() {
        assert_eq!(["20", "7,7 %", "0", "8.875"].map(parse_rate), [200_000, 77_000, 0, 88_750].map(Some));
        assert_eq!(["101", "-5", "%", "0.00001", "x"].map(parse_rate), [None; 5]);
    }

    #[test]
    fn only_the_rounding_of_tax_may_part_a_total_from_its_lines() {
        let lines = [(103, Some(200_000)), (103, Some(200_000)), (500, None)];
        let tax = |total| taxes(&lines, total, "GB").map(|taxes| (taxes[0].taxable_minor, taxes[0].tax_minor));
        assert_eq!([747, 748, 750].map(tax), [Ok((206, 41)), Ok((206, 42)), Err(747)]);
        assert_eq!(taxes(&[(500, None)], 501, ""), Err(500));
    }
}
