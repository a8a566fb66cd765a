//! The rows of a receipt.
//!
//! Must not know: where entries come from, how rows are rendered.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{TaxLine, TaxRegime};
use stockmesh_proto::feed::v1::{CounterSaleLine, GiftCardRef, TenderKind};

use super::entry::{Entry, Kind, charge, discounts, number_of, shown_minor};
use crate::floor::clock::SiteClock;
use crate::floor::texts::{Texts, filled};
use crate::paper::roll::{MAX_CODE, Row};

/// The shop and the language of a document.
pub(super) struct Letterhead<'a> {
    pub t: &'a Texts,
    pub clock: &'a SiteClock,
    /// The shop's name, then its address and VAT number.
    pub seller: Vec<String>,
    /// The returns policy; may be empty.
    pub policy: String,
}

/// Taxable amount and tax, by rate, jurisdiction and regime.
#[derive(Default)]
pub(super) struct TaxTable(BTreeMap<(u32, String, i32), (i64, i64)>);

/// A rate in per cent, without the sign.
pub(in crate::floor) fn percent(t: &Texts, ppm: u32) -> String {
    let rate = format!("{}{}{:04}", ppm / 10_000, t.form.point, ppm % 10_000);
    rate.trim_end_matches('0').trim_end_matches(t.form.point).to_owned()
}

fn rate_key(tax: &TaxLine) -> (u32, String, i32) {
    (tax.rate_ppm, tax.jurisdiction.clone(), tax.regime)
}

impl TaxTable {
    pub fn add(&mut self, entry: &Entry) {
        for tax in &entry.taxes {
            let sums = self.0.entry(rate_key(tax)).or_default();
            sums.0 = sums.0.saturating_add(entry.sign() * tax.taxable_minor);
            sums.1 = sums.1.saturating_add(entry.sign() * tax.tax_minor);
        }
    }

    pub fn tax_minor(&self) -> i64 {
        self.0.values().fold(0, |sum, (_, tax)| sum.saturating_add(*tax))
    }

    /// The letters of a line's rates, where a receipt has several: ` (A)`.
    fn marks(&self, line: &CounterSaleLine) -> String {
        let rates: Vec<_> = line.price.iter().flat_map(|price| &price.taxes).map(rate_key).collect();
        let own = self.0.keys().rev().zip('A'..).filter(|(rate, _)| self.0.len() > 1 && rates.contains(rate));
        own.map(|(_, letter)| format!(" ({letter})")).collect()
    }

    pub fn rows(&self, t: &Texts, currency: &str, is_marked: bool) -> Vec<Row> {
        let mut rows = Vec::new();
        for (((ppm, place, regime), (net, tax)), letter) in self.0.iter().rev().zip('A'..) {
            let rate = percent(t, *ppm);
            let text = if *regime == i32::from(TaxRegime::Vat) { t.receipts.vat_on } else { t.receipts.tax_on };
            let name = filled(text, &[("rate", &rate), ("place", place), ("net", &t.money(*net, currency))]);
            let name = if is_marked && self.0.len() > 1 { format!("({letter}) {name}") } else { name };
            rows.push(Row::Pair(name, t.money(*tax, currency)));
        }
        rows
    }
}

pub(super) fn tender_name(t: &Texts, kind: TenderKind) -> &'static str {
    match kind {
        TenderKind::Unspecified | TenderKind::Cash => t.receipts.cash,
        TenderKind::Card => t.receipts.card,
        TenderKind::GiftCard => t.receipts.gift_card,
        TenderKind::StoreCredit => t.receipts.store_credit,
        TenderKind::Exchange => t.receipts.exchange_credit,
    }
}

pub(super) fn kind_name(t: &Texts, kind: Kind) -> &'static str {
    match kind {
        Kind::Sale => t.receipts.receipt,
        Kind::Return => t.receipts.refund,
        Kind::Void => t.receipts.void,
        Kind::Payment | Kind::OrderMoney => t.receipts.payment,
        Kind::Count => t.drawer,
    }
}

/// A drawer's name for people: `Till 1`.
pub(in crate::floor) fn till_name(t: &Texts, drawer: &str) -> String {
    let name = drawer.strip_prefix("till-").unwrap_or(drawer);
    if name.is_empty() { t.receipts.other_tills.to_owned() } else { t.n(t.receipts.till, name) }
}

pub(super) fn title(t: &Texts, entries: &[Entry]) -> String {
    let name = |last: &Entry| if entries.len() > 1 { t.receipts.exchange } else { kind_name(t, last.kind()) };
    entries.last().map(|last| format!("{} {}", name(last), last.number())).unwrap_or_default()
}

/// An ISO 8601 date for people, with its year.
pub(super) fn long_date(t: &Texts, day: &str) -> String {
    format!("{} {}", t.day(day), day.split('-').next().unwrap_or_default())
}

fn masked(name: &str, card: Option<&GiftCardRef>) -> String {
    card.map_or_else(|| name.to_owned(), |card| format!("{name} ****{}", card.ending))
}

/// The rows of one thing that was sold: a line, or the lines of a bundle.
fn article(t: &Texts, entry: &Entry, (name, quantity): (&str, i64), lines: &[CounterSaleLine]) -> Vec<Row> {
    let money = |minor: i64| t.money(entry.sign() * minor, &entry.currency);
    let mut saved: BTreeMap<&str, i64> = BTreeMap::new();
    for (name, minor) in lines.iter().flat_map(discounts) {
        *saved.entry(name).or_default() += minor;
    }
    let full = lines.iter().map(shown_minor).sum::<i64>() + saved.values().sum::<i64>();
    let is_priced = lines.iter().all(|line| line.price.is_some());
    let mut rows = vec![Row::Pair(format!("{quantity} × {name}"), if is_priced { money(full) } else { String::new() })];
    if is_priced && quantity > 1 && full % quantity == 0 {
        rows.push(Row::Detail(t.n(t.receipts.each, t.money(full / quantity, &entry.currency)), String::new()));
    }
    for (name, minor) in saved.into_iter().rev() {
        rows.push(Row::Detail(if name.is_empty() { t.receipts.discount } else { name }.to_owned(), money(-minor)));
    }
    let serials = lines.iter().flat_map(|line| &line.units).flat_map(|group| &group.serials);
    rows.extend(serials.map(|serial| Row::Detail(t.n(t.receipts.serial, serial), String::new())));
    rows
}

/// Rows that add up to the entry's total. A bundle stands above its parts, which show the shares that a return gives back.
fn goods(t: &Texts, entry: &Entry, taxes: &TaxTable) -> Vec<Row> {
    let (r, mut rows) = (&t.receipts, Vec::new());
    let money = |minor: i64| t.money(entry.sign() * minor, &entry.currency);
    for ((line, name), n) in entry.lines.iter().zip(&entry.names).zip(0_u32..) {
        let name = format!("{name}{}", taxes.marks(line));
        let Some(bundle) = entry.bundles.iter().find(|bundle| (bundle.start..bundle.end).contains(&n)) else {
            rows.extend(article(t, entry, (&name, line.quantity), std::slice::from_ref(line)));
            continue;
        };
        if n == bundle.start {
            let parts = entry.lines.get(n as usize..bundle.end as usize).unwrap_or_default();
            rows.extend(article(t, entry, (&bundle.name, bundle.quantity), parts));
        }
        rows.push(Row::Detail(format!("{} × {name}", line.quantity), format!("({})", money(shown_minor(line)))));
    }
    for load in &entry.loads {
        let name = if load.store_credit { r.store_credit } else { r.gift_card };
        rows.push(Row::Pair(masked(name, load.card.as_ref()), money(load.amount_minor)));
    }
    let owed: i64 = entry.lines.iter().map(|line| charge(line).owed_minor()).sum();
    let added_tax = owed - entry.lines.iter().map(shown_minor).sum::<i64>();
    let rest_name = match entry.kind() {
        kind if owed == 0 => kind_name(t, kind),
        Kind::Payment => r.paid_apart,
        _ => r.adjustment,
    };
    let rest = entry.goods_minor() + entry.fee_minor - owed;
    let more = [(r.tax, added_tax), (rest_name, rest), (r.fee, -entry.fee_minor)].into_iter();
    rows.extend(more.filter(|(_, minor)| *minor != 0).map(|(name, minor)| Row::Pair(name.to_owned(), money(minor))));
    rows
}

fn tenders(t: &Texts, entries: &[Entry], currency: &str) -> Vec<Row> {
    let (mut rows, mut credit, mut change) = (Vec::new(), 0, 0);
    for entry in entries {
        for tender in &entry.tenders {
            let back = if entry.sign() > 0 { tender.change_minor() } else { 0 };
            let minor = entry.sign() * tender.amount_minor + back;
            change += back;
            match tender.kind() {
                TenderKind::Unspecified => {}
                TenderKind::Exchange => credit += minor,
                kind => {
                    rows.push(Row::Pair(masked(tender_name(t, kind), tender.card.as_ref()), t.money(minor, currency)));
                    rows.extend(
                        (!tender.card_text.is_empty()).then(|| Row::Detail(tender.card_text.clone(), String::new())),
                    );
                }
            }
        }
    }
    for (name, minor) in [(t.receipts.exchange_credit, credit), (t.receipts.change, change)] {
        rows.extend((minor != 0).then(|| Row::Pair(name.to_owned(), t.money(minor, currency))));
    }
    rows
}

impl Letterhead<'_> {
    pub fn rows(&self) -> Vec<Row> {
        let mut lines = self.seller.iter().cloned();
        lines.next().map(Row::Title).into_iter().chain(lines.map(Row::Centre)).chain([Row::Rule]).collect()
    }

    pub fn moment(&self, ms: i64) -> String {
        format!("{} {}", long_date(self.t, &self.clock.day(ms)), self.clock.time(ms, ms, self.t))
    }

    /// The receipt of one entry, or of an exchange's return and sale.
    pub fn receipt(&self, entries: &[Entry], is_copy: bool) -> Vec<Row> {
        let (t, mut rows, mut taxes) = (self.t, self.rows(), TaxTable::default());
        let Some(last) = entries.last() else { return rows };
        entries.iter().for_each(|entry| taxes.add(entry));
        rows.extend(is_copy.then(|| Row::Title(t.receipts.copy.to_owned())));
        rows.push(Row::Title(title(t, entries)));
        rows.extend((last.time_ms > 0).then(|| Row::Centre(self.moment(last.time_ms))));
        let till = (!last.till().is_empty()).then(|| till_name(t, last.till()));
        let person = (!last.person.is_empty()).then(|| t.n(t.receipts.served_by, &last.person));
        rows.push(Row::Centre(till.into_iter().chain(person).collect::<Vec<_>>().join(" · ")));
        for entry in entries {
            rows.push(Row::Rule);
            if entry.kind() == Kind::Return && !entry.origin.is_empty() {
                rows.push(Row::Heading(t.n(t.receipts.returned_from, number_of(&entry.origin))));
            }
            rows.extend(goods(t, entry, &taxes));
        }
        let total = entries.iter().map(|entry| entry.sign() * entry.total_minor()).sum();
        rows.extend([Row::Rule, Row::Total(t.receipts.total.to_owned(), t.money(total, &last.currency))]);
        rows.extend(tenders(t, entries, &last.currency));
        rows.push(Row::Rule);
        rows.extend(taxes.rows(t, &last.currency, true));
        if !last.promised_date.is_empty() {
            let text = if last.is_pickup { t.receipts.pickup_from } else { t.receipts.delivery_by };
            rows.push(Row::Centre(t.n(text, long_date(t, &last.promised_date))));
        }
        rows.extend(self.end(last));
        rows
    }

    /// A sale's goods without their prices, for the person who gets them.
    pub fn gift_receipt(&self, sale: &Entry) -> Vec<Row> {
        let mut rows = self.rows();
        rows.extend([
            Row::Title(self.t.receipts.receipt_gift.to_owned()),
            Row::Centre(self.moment(sale.time_ms)),
            Row::Rule,
        ]);
        let goods = sale.lines.iter().zip(&sale.names);
        rows.extend(goods.map(|(line, name)| Row::Pair(format!("{} × {name}", line.quantity), String::new())));
        [rows, vec![Row::Rule], self.end(sale)].concat()
    }

    fn end(&self, last: &Entry) -> Vec<Row> {
        let is_purchase = matches!(last.kind(), Kind::Sale | Kind::Payment) && !self.policy.is_empty();
        let code = if last.kind() == Kind::Payment { last.number() } else { last.receipt() };
        let bars = if code.len() <= MAX_CODE { code } else { last.number() };
        let policy = is_purchase.then(|| [Row::Rule, Row::Centre(self.policy.clone())]);
        policy.into_iter().flatten().chain([Row::Barcode(bars.to_owned()), Row::Centre(code.to_owned())]).collect()
    }
}
