//! Lays out an invoice or credit note on A4 pages, with the details that Directive 2006/112/EC, article 226, asks for.
//!
//! The amounts are finance's. Only unit prices and sums are computed here.
//! Must not know: where the document comes from.

use std::collections::BTreeMap;

use kit::web::locale::Locale;
use stockmesh_pdf::{Font, Page, Style, document, is_printable};
use stockmesh_proto::address;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_proto::finance::v1::{Bill, BillKind, BillLine, GetBillResponse};
use stockmesh_service::text::sentence;
use stockmesh_types::Currency;

use super::texts as say;

const HEADING: Style = Style { font: Font::HelveticaBold, size: 20.0 };
const BOLD: Style = Style { font: Font::HelveticaBold, size: 9.0 };
const BODY: Style = Style { font: Font::Helvetica, size: 9.0 };
const SMALL: Style = Style { font: Font::Helvetica, size: 7.5 };

// Positions on the page, in points.
const LEFT: f64 = 50.0;
const RIGHT: f64 = 545.0;
const TOP: f64 = 780.0;
const BOTTOM: f64 = 70.0;
const FOOTER: f64 = 40.0;
const LINE: f64 = 12.5;
/// Left edge of the heading, numbers and dates.
const MIDDLE: f64 = 325.0;
const ADDRESS_WIDTH: f64 = 250.0;
const DESCRIPTION_WIDTH: f64 = 195.0;
/// The columns of figures, each with its right edge.
const COLUMNS: [(&str, f64); 5] =
    [(say::QUANTITY, 295.0), (say::UNIT_PRICE, 365.0), (say::DISCOUNT, 425.0), (say::TAX, 470.0), (say::NET, RIGHT)];

/// Pages that are being filled from the top.
struct Layout {
    finished: Vec<Page>,
    page: Page,
    /// Baseline of the next line.
    y: f64,
    has_unprintable: bool,
}

impl Layout {
    fn text(&mut self, style: Style, x: f64, text: &str) {
        self.has_unprintable |= !is_printable(text);
        self.page.text(style, x, self.y, text);
    }

    fn text_ending_at(&mut self, style: Style, x: f64, text: &str) {
        self.text(style, x - style.width(text), text);
    }

    /// Writes a text on as many lines as it needs; an empty one takes none.
    fn paragraph(&mut self, style: Style, x: f64, width: f64, text: &str) {
        for line in style.wrap(text, width) {
            self.make_room(1);
            self.text(style, x, &line);
            self.y -= LINE;
        }
    }

    /// Draws a rule above the next line.
    fn rule(&mut self) {
        self.page.fill(LEFT, self.y + LINE / 2.0, RIGHT - LEFT, 0.4);
        self.y -= LINE / 2.0;
    }

    /// Begins a new page unless this many lines fit. Returns whether it did.
    fn make_room(&mut self, lines: usize) -> bool {
        let is_full = self.y - height(lines) < BOTTOM - LINE;
        if is_full {
            self.finished.push(std::mem::take(&mut self.page));
            self.y = TOP;
        }
        is_full
    }
}

fn height(lines: usize) -> f64 {
    f64::from(u32::try_from(lines).unwrap_or(u32::MAX)) * LINE
}

/// A day with its year: `5 January 2026`.
fn day(date: &str, locale: &Locale) -> String {
    match date.rsplit_once('-') {
        Some((month, day)) => format!("{} {}", day.trim_start_matches('0'), locale.month(month)),
        None => date.to_owned(),
    }
}

/// The price of one unit as a plain decimal, with up to four further decimals where the currency's are not exact.
pub(super) fn unit_price(line: &BillLine, currency_code: &str) -> String {
    const EXTRA_PLACES: u32 = 4;
    let places = Currency::new(currency_code).as_ref().map_or(0, Currency::exponent) as usize;
    let quantity = u128::from(line.quantity.unsigned_abs().max(1));
    let scaled = (u128::from(line.sales_minor.unsigned_abs()) * 10_u128.pow(EXTRA_PLACES) + quantity / 2) / quantity;
    let all_places = places + EXTRA_PLACES as usize;
    let digits = format!("{scaled:0width$}", width = all_places + 1);
    let (whole, fraction) = digits.split_at(digits.len() - all_places);
    let fraction = &fraction[..fraction.trim_end_matches('0').len().max(places)];
    let (sign, point) = (if line.sales_minor < 0 { "-" } else { "" }, if fraction.is_empty() { "" } else { "." });
    format!("{sign}{whole}{point}{fraction}")
}

/// A party's lines below its name, from its street, city, postal code, country code, VAT number and company number.
fn party_lines(parts: [&String; 6]) -> Vec<String> {
    let [street, city, postal_code, country_code, vat_id, company_id] = parts.map(String::clone);
    let postal = PostalAddress { lines: vec![street], city, postal_code, region: String::new(), country_code };
    let mut lines = address::lines(&postal);
    lines.extend((!vat_id.is_empty()).then(|| say::vat_number(&vat_id)));
    lines.extend((!company_id.is_empty()).then(|| say::company_number(&company_id)));
    lines
}

fn party(layout: &mut Layout, name: &str, lines: &[String]) {
    layout.paragraph(BOLD, LEFT, ADDRESS_WIDTH, name);
    for line in lines {
        layout.paragraph(BODY, LEFT, ADDRESS_WIDTH, line);
    }
}

struct Invoice<'a> {
    bill: &'a Bill,
    answer: &'a GetBillResponse,
    names: &'a BTreeMap<String, String>,
    locale: &'a Locale,
}

impl Invoice<'_> {
    fn is_credit(&self) -> bool {
        self.bill.kind() == BillKind::CreditNote
    }

    fn money(&self, minor: i64) -> String {
        self.locale.money(minor, &self.bill.currency_code)
    }

    fn figure(&self, minor: i64) -> String {
        self.locale.decimal(&Locale::plain(minor, &self.bill.currency_code))
    }

    /// The seller and the recipient.
    fn parties(&self, layout: &mut Layout) {
        if let Some(of) = &self.answer.issuer {
            let parts = [&of.street, &of.city, &of.postal_code, &of.country_code, &of.vat_id, &of.company_id];
            let mut lines = party_lines(parts);
            lines.push(of.email.clone());
            party(layout, &of.name, &lines);
        }
        layout.y -= 2.0 * LINE;
        layout.paragraph(SMALL, LEFT, ADDRESS_WIDTH, say::BILL_TO);
        match &self.answer.customer_details {
            _ if self.bill.is_erased => party(layout, say::ERASED, &[say::NOT_VALID.to_owned()]),
            None => party(layout, say::NO_DETAILS, &[say::NOT_VALID.to_owned()]),
            Some(of) => {
                let parts = [&of.street, &of.city, &of.postal_code, &of.country_code, &of.vat_id, &of.company_id];
                party(layout, &of.name, &party_lines(parts));
            }
        }
    }

    /// The heading with the numbers and dates.
    fn heading(&self, layout: &mut Layout) {
        const LABEL_WIDTH: f64 = 80.0;
        let Self { bill, answer, locale, .. } = *self;
        layout.y -= LINE / 2.0;
        layout.text(HEADING, MIDDLE, say::kind(bill));
        layout.y -= 2.0 * LINE;
        let reference = answer.customer_details.as_ref().map(|details| details.reference.clone());
        let facts = [
            (say::NUMBER, bill.bill_id.clone()),
            (say::DATE, day(&bill.date, locale)),
            (say::SUPPLY_DATE, day(&bill.supplied_date, locale)),
            (say::DUE_DATE, if self.is_credit() { String::new() } else { day(&bill.due_date, locale) }),
            (say::ORDER, bill.order_id.clone()),
            (say::REFERENCE, reference.unwrap_or_default()),
        ];
        for (label, value) in facts.iter().filter(|(_, value)| !value.trim().is_empty()) {
            layout.text(BODY, MIDDLE, label);
            layout.paragraph(BOLD, MIDDLE + LABEL_WIDTH, RIGHT - MIDDLE - LABEL_WIDTH, value);
        }
    }

    /// A line's description, and the item's number if that is not the description.
    fn describe<'a>(&'a self, line: &'a BillLine) -> (String, &'a str) {
        match self.names.get(&line.item).filter(|name| !name.trim().is_empty()) {
            Some(name) => (name.clone(), line.item.as_str()),
            None if line.item.is_empty() => (sentence(&self.bill.about), ""),
            None => (say::charge(&line.item).unwrap_or(&line.item).to_owned(), ""),
        }
    }

    fn lines(&self, layout: &mut Layout) {
        for (n, line) in self.answer.lines.iter().enumerate() {
            let (description, item) = self.describe(line);
            let mut rows: Vec<_> =
                BODY.wrap(&description, DESCRIPTION_WIDTH).into_iter().map(|row| (BODY, row)).collect();
            rows.extend(SMALL.wrap(item, DESCRIPTION_WIDTH).into_iter().map(|row| (SMALL, row)));
            let rates: Vec<String> = line.taxes.iter().map(|tax| say::rate(tax.rate_ppm)).collect();
            let count = rows.len().max(rates.len()).max(1);
            // The first line stays with the headings.
            if layout.make_room(count + if n == 0 { 2 } else { 0 }) || n == 0 {
                column_headings(layout);
            }
            let figures = [
                self.locale.number(line.quantity),
                self.locale.decimal(&unit_price(line, &self.bill.currency_code)),
                if line.discount_minor == 0 { String::new() } else { self.figure(line.discount_minor) },
                String::new(),
                self.figure(line.sales_minor - line.discount_minor),
            ];
            for (figure, (_, edge)) in figures.iter().zip(COLUMNS) {
                layout.text_ending_at(BODY, edge, figure);
            }
            let [.., (_, tax_edge), _] = COLUMNS;
            for row in 0..count {
                if let Some((style, text)) = rows.get(row) {
                    layout.text(*style, LEFT, text);
                }
                if let Some(rate) = rates.get(row) {
                    layout.text_ending_at(BODY, tax_edge, rate);
                }
                layout.y -= LINE;
            }
            layout.y -= LINE / 4.0;
        }
    }

    /// The net total, each tax with the amount that it is levied on, and the amount due.
    fn totals(&self, layout: &mut Layout) {
        let (mut net_minor, mut untaxed_minor, mut coupons_minor) = (0, 0, 0);
        let mut taxes: BTreeMap<(&str, u32, String), (i64, i64)> = BTreeMap::new();
        for line in &self.answer.lines {
            let line_minor = line.sales_minor - line.discount_minor;
            net_minor += line_minor;
            coupons_minor += line.coupon_minor;
            untaxed_minor += if line.taxes.is_empty() { line_minor } else { 0 };
            for tax in &line.taxes {
                let (base, levied) = taxes.entry((&tax.jurisdiction, tax.rate_ppm, say::tax(tax))).or_default();
                // Early releases kept no taxable amount, and taxed whole lines.
                *base += if tax.taxable_minor == 0 && tax.tax_minor != 0 { line_minor } else { tax.taxable_minor };
                *levied += tax.tax_minor;
            }
        }
        let mut rows = vec![(BODY, say::NET_TOTAL.to_owned(), net_minor)];
        for ((_, _, name), (base, levied)) in taxes {
            rows.push((BODY, say::tax_on(&name, &self.money(base)), levied));
        }
        if untaxed_minor != 0 {
            rows.push((BODY, say::no_tax_on(&self.money(untaxed_minor)), 0));
        }
        if coupons_minor != 0 {
            rows.push((BODY, say::TOTAL.to_owned(), net_minor + self.bill.tax_minor));
            rows.push((BODY, say::COUPONS.to_owned(), -coupons_minor));
        }
        let last = if self.is_credit() { say::AMOUNT_CREDITED } else { say::AMOUNT_DUE };
        rows.push((BOLD, last.to_owned(), self.bill.owed_minor));
        layout.make_room(rows.len() + 1);
        layout.rule();
        for (style, label, minor) in rows {
            layout.make_room(1);
            layout.text_ending_at(style, RIGHT - 95.0, &label);
            layout.text_ending_at(style, RIGHT, &self.money(minor));
            layout.y -= LINE;
        }
    }

    /// The reason for no VAT, and how the amount is settled.
    fn notes(&self, layout: &mut Layout) {
        let Self { bill, answer, locale, .. } = *self;
        let mut notes = vec![say::untaxed(answer.untaxed()).to_owned()];
        if self.is_credit() {
            notes.extend((!bill.corrects.is_empty()).then(|| say::corrects(&bill.corrects.join(", "))));
            notes.push(say::SET_OFF.to_owned());
        } else {
            notes.push(say::pay(&day(&bill.due_date, locale), &bill.bill_id));
            notes.extend(answer.issuer.iter().filter(|of| !of.iban.is_empty()).map(|of| say::iban(&of.iban)));
        }
        layout.y -= LINE;
        for note in notes {
            layout.paragraph(BODY, LEFT, RIGHT - LEFT, &note);
        }
        if layout.has_unprintable {
            layout.paragraph(SMALL, LEFT, RIGHT - LEFT, say::UNPRINTABLE);
        }
    }
}

fn column_headings(layout: &mut Layout) {
    layout.text(BOLD, LEFT, say::DESCRIPTION);
    for (heading, edge) in COLUMNS {
        layout.text_ending_at(BOLD, edge, heading);
    }
    layout.y -= LINE;
    layout.rule();
}

/// The PDF file of `bill`, which is the document in `answer`. `names` has the names of its items.
pub(super) fn render(
    bill: &Bill,
    answer: &GetBillResponse,
    names: &BTreeMap<String, String>,
    locale: &Locale,
) -> Vec<u8> {
    let invoice = Invoice { bill, answer, names, locale };
    let mut layout = Layout { finished: Vec::new(), page: Page::default(), y: TOP, has_unprintable: false };
    invoice.heading(&mut layout);
    let below_heading = std::mem::replace(&mut layout.y, TOP);
    invoice.parties(&mut layout);
    if layout.finished.is_empty() {
        layout.y = layout.y.min(below_heading);
    }
    layout.y -= 2.0 * LINE;
    invoice.lines(&mut layout);
    invoice.totals(&mut layout);
    invoice.notes(&mut layout);

    let Layout { finished: mut pages, page, .. } = layout;
    pages.push(page);
    let (count, footer) = (pages.len(), format!("{}. {}", say::title(bill), say::amounts_in(&bill.currency_code)));
    for (n, page) in pages.iter_mut().enumerate() {
        let number = say::page(n + 1, count);
        page.text(SMALL, LEFT, FOOTER, &footer);
        page.text(SMALL, RIGHT - SMALL.width(&number), FOOTER, &number);
    }
    document(&pages)
}
