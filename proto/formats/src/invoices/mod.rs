//! Suppliers' invoices and credit notes by EN 16931, in either of its two syntaxes: UBL and CII, the latter also within a PDF (Factur-X, ZUGFeRD).
//!
//! Lines, allowances, charges and taxes must add up to the totals that the invoice states.

mod cii;
mod pdf;
mod ubl;

pub(crate) use cii::cii;
pub(crate) use pdf::embedded;
pub(crate) use ubl::ubl;

use roxmltree::Node;
use rust_decimal::Decimal;
use stockmesh_types::{BusinessDate, Currency, jurisdiction, share};

use crate::amount::shown;
use crate::xml::Xml;
use crate::{Content, Understood};

/// Codes of UNECE recommendations 20 and 21 that count single pieces.
const PIECES: [&str; 8] = ["C62", "EA", "H87", "NAR", "PCE", "PCS", "XPP", "XUN"];

/// Types of documents that are credit notes, by EN 16931.
const CREDIT_NOTES: [&str; 11] = ["81", "83", "261", "262", "296", "308", "381", "396", "420", "458", "532"];

/// Document type of an invoice that replaces an earlier invoice.
const CORRECTION: &str = "384";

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

    /// Returns positive lines and charges with the same total. Invoice-level allowances and negative lines are spread over the other lines in
    /// proportion.
    #[must_use]
    pub fn billed(&self) -> (Vec<InvoiceLine>, Vec<Adjustment>) {
        let given: i64 = self.lines.iter().map(|line| line.net_minor.min(0)).sum::<i64>()
            + self.adjustments.iter().map(|one| one.net_minor.min(0)).sum::<i64>();
        let mut lines: Vec<InvoiceLine> = self.lines.iter().filter(|line| line.net_minor > 0).cloned().collect();
        let charges = self.adjustments.iter().filter(|one| one.net_minor > 0).cloned().collect();
        let whole: i64 = lines.iter().map(|line| line.net_minor).sum();
        if whole > 0 && given < 0 && -given <= whole {
            let mut at = 0;
            for line in &mut lines {
                let to = at + line.net_minor;
                line.net_minor += share(given, at, to, whole);
                at = to;
            }
        }
        (lines, charges)
    }
}

/// Wraps an invoice with the display name of its format.
fn understood(invoice: Invoice, syntax: &str, type_code: &str) -> Understood {
    let kind = if invoice.is_credit_note { "credit note" } else { "invoice" };
    let mut understood = Understood::new(&format!("{kind} in {syntax}"), Content::Invoice(Box::new(invoice)));
    if type_code == CORRECTION {
        let note = "it corrects an earlier invoice: the books have both, until that one is credited";
        understood.notes.push(note.to_owned());
    }
    understood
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_given_lowers_all_lines_and_charges_stand_apart() {
        let line = |net_minor| InvoiceLine {
            line: 1,
            name: String::new(),
            purchase_order: String::new(),
            order_line: String::new(),
            buyer_item: String::new(),
            seller_item: String::new(),
            gtin: String::new(),
            quantity: Decimal::from(3),
            unit: "C62".into(),
            net_minor,
        };
        let adjustment = |net_minor| Adjustment { reason: String::new(), net_minor };
        let day = BusinessDate::parse("2026-01-05").unwrap();
        let invoice = Invoice {
            number: "1".into(),
            is_credit_note: false,
            date: day,
            due: None,
            currency: Currency::new("EUR").unwrap(),
            seller: Party { tax_id: "EL123".into(), country: "DE".into(), ..Party::default() },
            buyer: Party::default(),
            lines: vec![line(1_000), line(500), line(-30), line(0)],
            adjustments: vec![adjustment(-120), adjustment(400)],
            taxes: Vec::new(),
            total_minor: 0,
            prepaid_minor: 0,
        };
        let (lines, charges) = invoice.billed();
        assert_eq!(lines.iter().map(|line| line.net_minor).collect::<Vec<_>>(), [900, 450]);
        assert_eq!(charges, [adjustment(400)]);
        assert_eq!((invoice.levied_by().as_str(), lines[0].pieces()), ("GR", Some(3)));
        let by_weight = InvoiceLine { unit: "KGM".into(), ..line(1) };
        let half = InvoiceLine { quantity: Decimal::new(5, 1), ..line(1) };
        assert_eq!((by_weight.pieces(), half.pieces()), (None, None));
    }
}
