//! Suppliers' invoices and credit notes by EN 16931, in either of its two syntaxes: UBL and CII, the latter also within a PDF (Factur-X, ZUGFeRD).
//!
//! Lines, allowances, charges and taxes must add up to the totals that the invoice states. An invoice with a negative total is read as
//! a credit note.

mod cii;
mod marks;
mod pdf;
#[cfg(test)]
mod tests;
mod ubl;

pub(crate) use cii::cii;
pub(crate) use pdf::embedded;
pub(crate) use ubl::ubl;

use std::collections::BTreeMap;

use roxmltree::Node;
use rust_decimal::Decimal;
use stockmesh_tables::{Fault, Faults};
use stockmesh_types::{BusinessDate, Currency, jurisdiction, share};

use crate::amount::shown;
use crate::xml::Xml;
use crate::{Content, Understood};
use marks::Marks;

/// Codes of UNECE recommendations 20 and 21 that count single pieces.
const PIECES: [&str; 8] = ["C62", "EA", "H87", "NAR", "PCE", "PCS", "XPP", "XUN"];

/// A party of an invoice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Party {
    /// Name.
    pub name: String,
    /// Tax number, without blanks: `DE123456789`.
    pub tax_id: String,
    /// ISO 3166-1 code.
    pub country: String,
}

/// A line of goods or services.
#[derive(Clone, Debug, PartialEq)]
pub struct InvoiceLine {
    /// Line of the file.
    pub line: u64,
    /// Name, as the supplier writes it.
    pub name: String,
    /// Our purchase order; empty: none.
    pub purchase_order: String,
    /// Line of the order; empty: none.
    pub order_line: String,
    /// Our number of the item; empty: none.
    pub buyer_item: String,
    /// The supplier's number of the item; empty: none.
    pub seller_item: String,
    /// GTIN; empty: none.
    pub gtin: String,
    /// Quantity.
    pub quantity: Decimal,
    /// Code of its unit, as UNECE recommendation 20 has it.
    pub unit: String,
    /// Amount without tax, minor units.
    pub net_minor: i64,
}

impl InvoiceLine {
    /// Quantity in single pieces; `None`: the goods are measured, or counted in packs.
    #[must_use]
    pub fn pieces(&self) -> Option<i64> {
        let is_whole = self.quantity.normalize().scale() == 0 && PIECES.contains(&self.unit.as_str());
        if is_whole { i64::try_from(self.quantity).ok() } else { None }
    }
}

/// An allowance (negative) or charge of the whole invoice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Adjustment {
    /// Reason, as the supplier writes it.
    pub reason: String,
    /// Amount without tax, minor units.
    pub net_minor: i64,
}

/// A tax of the invoice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvoiceTax {
    /// Category of EN 16931: `S`, `Z`, `E`, `AE`, `K`, `G`, `O`.
    pub category: String,
    /// Rate, parts per million.
    pub rate_ppm: u32,
    /// Taxable amount, minor units.
    pub taxable_minor: i64,
    /// Tax, minor units.
    pub tax_minor: i64,
}

/// An invoice or credit note.
#[derive(Clone, Debug, PartialEq)]
pub struct Invoice {
    /// The supplier's invoice number.
    pub number: String,
    /// Whether this is a credit note, whose amounts are all in the buyer's favour.
    pub is_credit_note: bool,
    /// The supplier's date.
    pub date: BusinessDate,
    /// Due date; `None`: not stated.
    pub due: Option<BusinessDate>,
    /// Currency.
    pub currency: Currency,
    /// Supplier.
    pub seller: Party,
    /// Buyer.
    pub buyer: Party,
    /// Lines.
    pub lines: Vec<InvoiceLine>,
    /// Allowances and charges of the whole invoice.
    pub adjustments: Vec<Adjustment>,
    /// Taxes.
    pub taxes: Vec<InvoiceTax>,
    /// Total with tax, minor units.
    pub total_minor: i64,
    /// Prepaid amount, minor units.
    pub prepaid_minor: i64,
}

impl Invoice {
    /// The authority that levies the invoice's taxes: the country of the supplier's tax number, or of the supplier's address.
    #[must_use]
    pub fn levied_by(&self) -> String {
        let Party { tax_id, country, .. } = &self.seller;
        let of_number = tax_id.get(..2).filter(|code| code.bytes().all(|byte| byte.is_ascii_uppercase()));
        jurisdiction(of_number.unwrap_or(country))
    }

    /// Returns positive lines and charges with the same total. Returned units are taken off the line that bills the same goods. Invoice-level
    /// allowances and other negative lines are spread over the lines in proportion, and any rest over the charges.
    #[must_use]
    pub fn billed(&self) -> (Vec<InvoiceLine>, Vec<Adjustment>) {
        let (mut lines, mut charges) = (less_returns(&self.lines), self.adjustments.clone());
        let amounts = lines.iter().map(|line| line.net_minor).chain(charges.iter().map(|one| one.net_minor));
        let given_minor = -amounts.map(|minor| minor.min(0)).sum::<i64>();
        let rest_minor = take_off(given_minor, lines.iter_mut().map(|line| &mut line.net_minor));
        take_off(rest_minor, charges.iter_mut().map(|one| &mut one.net_minor));
        lines.retain(|line| line.net_minor > 0);
        charges.retain(|one| one.net_minor > 0);
        (lines, charges)
    }

    /// Turns an invoice with a negative total into the credit note that it stands for.
    fn turn_into_credit_note(&mut self) {
        self.is_credit_note = true;
        self.lines.iter_mut().for_each(|line| line.quantity = -line.quantity);
        let lines = self.lines.iter_mut().map(|line| &mut line.net_minor);
        let adjustments = self.adjustments.iter_mut().map(|one| &mut one.net_minor);
        let taxes = self.taxes.iter_mut().flat_map(|tax| [&mut tax.taxable_minor, &mut tax.tax_minor]);
        for minor in lines.chain(adjustments).chain(taxes).chain([&mut self.total_minor, &mut self.prepaid_minor]) {
            *minor = minor.saturating_neg();
        }
    }
}

/// The lines, with each return of numbered goods taken off the first line that bills these goods, if that line covers it.
fn less_returns(all: &[InvoiceLine]) -> Vec<InvoiceLine> {
    let goods = |line: &InvoiceLine| {
        let numbers = [&line.order_line, &line.buyer_item, &line.seller_item, &line.gtin].map(String::clone);
        numbers
            .iter()
            .any(|number| !number.is_empty())
            .then(|| (line.purchase_order.clone(), numbers, line.unit.clone()))
    };
    let is_return = |line: &InvoiceLine| line.net_minor < 0 && line.quantity < Decimal::ZERO;
    let (returns, mut lines): (Vec<_>, Vec<_>) = all.iter().cloned().partition(is_return);
    let billing = lines.iter().enumerate().rev().filter(|(_, line)| line.net_minor > 0);
    let mut places = BTreeMap::new();
    places.extend(billing.filter_map(|(at, line)| Some((goods(line)?, at))));
    for back in returns {
        let line = goods(&back).and_then(|goods| places.get(&goods)).map(|at| &mut lines[*at]);
        match line.filter(|line| line.quantity > -back.quantity && line.net_minor > -back.net_minor) {
            Some(line) => {
                line.quantity += back.quantity;
                line.net_minor += back.net_minor;
            }
            None => lines.push(back),
        }
    }
    lines
}

/// Takes an amount off the positive amounts in proportion, and returns the part that they do not cover.
fn take_off<'a>(given_minor: i64, amounts: impl Iterator<Item = &'a mut i64>) -> i64 {
    let amounts: Vec<&mut i64> = amounts.filter(|minor| **minor > 0).collect();
    let whole: i64 = amounts.iter().map(|minor| **minor).sum();
    let (taken, mut at) = (given_minor.min(whole), 0);
    for minor in amounts {
        let to = at + *minor;
        *minor -= share(taken, at, to, whole);
        at = to;
    }
    given_minor - taken
}

/// Wraps an invoice with the display name of its format, and with notes on its kind.
fn understood(mut invoice: Invoice, syntax: &str, marks: &Marks) -> Result<Understood, Faults> {
    let mut notes = marks.notes();
    if invoice.total_minor < 0 {
        let total = shown(invoice.total_minor, invoice.currency);
        if invoice.is_credit_note {
            let why = "senders use that both for a credit and for its reversal: enter it with `invoices receive`";
            return Err(Fault::file(format!("it is a credit note with the negative total {total}; {why}")).into());
        }
        invoice.turn_into_credit_note();
        notes.push(format!("it is an invoice over {total}, and is taken as a credit note"));
    }
    let kind = if invoice.is_credit_note { "credit note" } else { "invoice" };
    Ok(Understood { notes, ..Understood::new(&format!("{kind} in {syntax}"), Content::Invoice(Box::new(invoice))) })
}

/// Totals that an invoice states, minor units.
struct Totals {
    lines_minor: i64,
    net_minor: i64,
    tax_minor: i64,
    total_minor: i64,
    /// `None`: not stated.
    due_minor: Option<i64>,
}

/// Adds the invoice's rounding amount as an adjustment without tax. Some suppliers already include it in their total.
fn round(adjustments: &mut Vec<Adjustment>, totals: &mut Totals, rounded_minor: i64) {
    if rounded_minor == 0 {
        return;
    }
    if totals.total_minor == totals.net_minor + totals.tax_minor {
        totals.total_minor += rounded_minor;
    }
    totals.net_minor += rounded_minor;
    adjustments.push(Adjustment { reason: "Rounding".to_owned(), net_minor: rounded_minor });
}

/// Compares an invoice's stated totals with the sums of its parts.
fn check_totals<'a>(xml: &Xml<'a>, at: Node<'a, 'a>, invoice: &Invoice, totals: &Totals) {
    let lines: i64 = invoice.lines.iter().map(|line| line.net_minor).sum();
    let net = lines + invoice.adjustments.iter().map(|one| one.net_minor).sum::<i64>();
    let taxes: i64 = invoice.taxes.iter().map(|tax| tax.tax_minor).sum();
    for (name, stated, found) in [
        ("the sum of lines", totals.lines_minor, lines),
        ("the total without tax", totals.net_minor, net),
        ("the tax", totals.tax_minor, taxes),
        ("the total", totals.total_minor, totals.net_minor + totals.tax_minor),
    ] {
        if stated != found {
            let [stated, found] = [stated, found].map(|minor| shown(minor, invoice.currency));
            xml.wrong(at, format!("{name} is {stated}, and the invoice comes to {found}"));
        }
    }
    let left_minor = totals.total_minor - invoice.prepaid_minor;
    if let Some(due_minor) = totals.due_minor.filter(|due| *due != left_minor && !xml.has_faults()) {
        let [due, left] = [due_minor, left_minor].map(|minor| shown(minor, invoice.currency));
        let why = "it collects for a third party, or an amount is wrong";
        xml.wrong(at, format!("the amount due is {due}, and the total less what was paid is {left}: {why}"));
    }
}

/// A tax number without the blanks that people put into it.
fn tax_id(text: &str) -> String {
    text.chars().filter(|letter| !letter.is_whitespace()).collect()
}
