//! Reasons to look twice at a document. Prices, quantities and duplicates in the books are left to the match and to finance.

use desk_supply::suppliers::bank_accounts::{self, Comparison};
use kit::store::{Connection, StoreError};
use kit::web::locale::Locale;
use kit::web::page::sentence;
use kit::web::request::address;
use kit::web::{Tone, notice};
use maud::{Html, ToHtml, html};
use stockmesh_bills::{Amount, Date, Kind, Party};
use stockmesh_office_proto::v1::{BillDocument, BillDocumentState as State, Supplier};
use stockmesh_types::BusinessDate;

use super::reader::Extraction;
use super::{intake, link, tables, texts as say};
use crate::bookkeeping::{DOCUMENT_ADDRESS, due_by_terms, full_day};

/// A larger discount, in percent of the total, is unusual.
const USUAL_DISCOUNT_PERCENT: i64 = 10;
const MAX_OF_A_KIND: usize = 3;

pub struct Flag {
    /// A person must acknowledge [`Tone::Stop`] to enter the bill.
    pub tone: Tone,
    text: Html,
}

impl ToHtml for Flag {
    fn append_html_to(&self, output: &mut maud::Output) {
        output.push(notice(self.tone, &self.text));
    }
}

pub fn flag(tone: Tone, text: impl ToHtml) -> Flag {
    Flag { tone, text: text.to_html() }
}

/// A document, with the supplier that its form names.
pub struct Check {
    pub locale: Locale,
    pub document: BillDocument,
    pub extraction: Extraction,
    pub supplier: Option<Supplier>,
    pub ourselves: Vec<Party>,
}

impl Check {
    pub fn flags(&self, connection: &Connection) -> Result<Vec<Flag>, StoreError> {
        let mut flags = self.of_content();
        if let Some(supplier) = &self.supplier {
            flags.extend(self.of_supplier(connection, supplier)?);
        }
        if self.document.state() == State::Waiting {
            flags.extend(self.duplicates(connection)?);
            flags.extend(self.of_gaps());
        }
        flags.sort_by_key(|flag| (flag.tone != Tone::Stop, flag.tone != Tone::Care));
        Ok(flags)
    }

    fn money(&self, amount: Amount) -> String {
        let currency = &self.document.currency_code;
        amount.minor(currency).map(|minor| self.locale.money(minor, currency)).unwrap_or_default()
    }

    fn of_content(&self) -> Vec<Flag> {
        let (reading, mut flags) = (&self.extraction.reading, Vec::new());
        if reading.kind == Kind::ProForma {
            flags.push(flag(Tone::Stop, say::PRO_FORMA));
        }
        if let Some((printed, embedded)) = self.extraction.printed_total.zip(reading.total).filter(|(a, b)| a != b) {
            flags.push(flag(Tone::Stop, say::totals_differ(&self.money(printed), &self.money(embedded))));
        }
        let usual = reading.total.map_or(0, |total| total.0 / 100 * USUAL_DISCOUNT_PERCENT);
        for deduction in
            reading.deductions.iter().filter(|one| !one.is_discount || one.amount.0 > usual).take(MAX_OF_A_KIND)
        {
            let advice = if deduction.is_discount {
                say::large_discount(USUAL_DISCOUNT_PERCENT)
            } else if let Some(paid) = self.extraction.prepaid() {
                say::proposed_as_paid(&self.money(paid))
            } else {
                say::NOT_DEDUCTED.to_owned()
            };
            flags.push(flag(Tone::Care, say::deduction(&self.money(deduction.amount), &deduction.label, &advice)));
        }
        flags
    }

    fn of_supplier(&self, connection: &Connection, supplier: &Supplier) -> Result<Vec<Flag>, StoreError> {
        let (reading, mut flags) = (&self.extraction.reading, Vec::new());
        // A bill that is paid by direct debit prints our own account.
        let is_ours = |account: &str| self.ourselves.iter().any(|company| company.has_account(account));
        for account in reading.bank_accounts.iter().filter(|account| !is_ours(account)) {
            match bank_accounts::compare(connection, &supplier.supplier_id, account)? {
                Comparison::Same => {}
                Comparison::Different => flags.push(flag(Tone::Stop, say::new_account(account, &supplier.name))),
                Comparison::NoAccount => flags.push(flag(Tone::Care, say::no_account(account, &supplier.name))),
            }
        }
        if let Some(sender) =
            intake::sender(connection, reading, &self.ourselves)?.filter(|sender| sender.id != supplier.supplier_id)
        {
            flags.push(flag(Tone::Stop, say::other_sender(&sender.name, &supplier.name)));
        }
        let day = |date: &Option<Date>| BusinessDate::parse(date.as_ref()?.certain()?).ok();
        let agreed =
            day(&reading.date).and_then(|date| due_by_terms(supplier, date)).filter(|_| reading.kind == Kind::Bill);
        if let Some(agreed) = agreed.filter(|agreed| day(&reading.due).is_some_and(|due| due < *agreed)) {
            flags.push(flag(Tone::Info, say::due_early(&full_day(&self.locale, &agreed.to_string()))));
        }
        Ok(flags)
    }

    fn duplicates(&self, connection: &Connection) -> Result<Vec<Flag>, StoreError> {
        let document = &self.document;
        let plain = |one: &BillDocument| {
            one.invoice_number.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "")
        };
        let duplicate = |other: BillDocument| {
            let reason = if !plain(document).is_empty() && plain(&other) == plain(document) {
                say::SAME_NUMBER
            } else if other.total_minor != 0
                && (other.total_minor, &other.invoice_date) == (document.total_minor, &document.invoice_date)
            {
                say::SAME_AMOUNT
            } else {
                return None;
            };
            Some(flag(
                Tone::Care,
                html! { (say::DUPLICATE) " " a href=(link(&other.document_id)) { (other.file_name) } " " (reason) },
            ))
        };
        let supplier_id = self.supplier.as_ref().map_or("", |supplier| &supplier.supplier_id);
        let others = tables::of_supplier(connection, supplier_id)?.into_iter();
        let others =
            others.filter(|other| other.document_id != document.document_id && other.state() != State::Discarded);
        Ok(others.filter_map(duplicate).take(MAX_OF_A_KIND).collect())
    }

    /// Values that the document does not give for certain.
    fn of_gaps(&self) -> Vec<Flag> {
        let (document, reading, mut flags) = (&self.document, &self.extraction.reading, Vec::new());
        if !document.read_error.is_empty() {
            return vec![flag(Tone::Care, say::type_it(sentence(&document.read_error).trim_end_matches('.')))];
        }
        for (name, date) in [(say::BILL_DATE, &reading.date), (say::DUE_DATE, &reading.due)] {
            if let Some(Date::Either(one, other)) = date {
                flags.push(flag(
                    Tone::Care,
                    say::ambiguous(name, &full_day(&self.locale, one), &full_day(&self.locale, other)),
                ));
            }
        }
        if reading.currency.is_none() {
            flags.push(flag(Tone::Care, say::currency_assumed(&document.currency_code)));
        }
        if reading.tax.is_none_or(|tax| tax.0 != 0) && reading.tax_rate_ppm.is_none() {
            flags.push(flag(Tone::Info, say::NO_RATE));
        }
        let id = &document.purchase_order_id;
        let is_matched = |order: &str| order.eq_ignore_ascii_case(id) || id.strip_prefix("PO-") == Some(order);
        if let Some(order) = reading.purchase_order.as_ref().filter(|order| !is_matched(order.as_str())) {
            let matched = address(DOCUMENT_ADDRESS, &[("id", &document.document_id), ("order", order)]);
            flags.push(flag(Tone::Info, html! { (say::other_order(order)) " " a href=(matched) { (say::MATCH_IT) } }));
        }
        flags.extend(self.supplier.is_none().then(|| flag(Tone::Info, say::NO_SUPPLIER)));
        flags
    }
}
