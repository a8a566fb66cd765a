//! Finds the total, its tax and deductions, by their labels and by whether they add up. Amounts are in hundredths.

use std::collections::BTreeSet;

use crate::amounts::{self, Number, count_words};
use crate::labels::Label;
use crate::layout::{Layout, Phrase, only};
use crate::{Amount, Deduction};

/// The first of these in a phrase gives its meaning: "Total VAT" is a tax, and "Total excl. VAT" is net.
const PRECEDENCE: [Label; 8] = [
    Label::Other,
    Label::Payable,
    Label::Net,
    Label::Deduction,
    Label::Discount,
    Label::Gross,
    Label::Tax,
    Label::Total,
];
/// A longer phrase is a sentence.
const MAX_LABEL_WORDS: usize = 6;
const MAX_TAX_PERCENT: i64 = 30;
/// Labelled amounts that count, from each end of a document.
const MAX_FIGURES: usize = 100;
const MAX_RATES: usize = 20;
/// Suppliers round tax line by line.
const ROUNDING: i64 = 2;

#[derive(Default)]
pub(crate) struct Totals {
    pub total: Option<i64>,
    pub is_negative: bool,
    /// Row of the total.
    pub row: Option<usize>,
    pub tax: Option<i64>,
    pub rate_ppm: Option<u32>,
    pub deductions: Vec<Deduction>,
}

/// A labelled amount.
struct Figure<'a> {
    label: Label,
    phrase: &'a Phrase,
    amount: i64,
    is_negative: bool,
    /// It stands below its label, which may head a column of lines.
    is_below: bool,
}

fn money(phrase: &Phrase) -> impl Iterator<Item = Number> {
    amounts::find(&phrase.text).into_iter().filter(|number| !number.is_percent)
}

fn is_amount(phrase: &&Phrase) -> bool {
    count_words(&phrase.text) == usize::from(phrase.text.ends_with("TTC") || phrase.text.ends_with("HT"))
}

fn figure<'a>(layout: &Layout, phrase: &'a Phrase) -> Option<Figure<'a>> {
    let span = PRECEDENCE.iter().find_map(|label| phrase.labels.iter().find(|span| span.label == *label))?;
    if count_words(&phrase.text) > MAX_LABEL_WORDS {
        return None;
    }
    let beside = layout.right_of(phrase).iter().take_while(is_amount).flat_map(money);
    let has_sign = phrase.text.contains(['€', '£', '$']) || span.label != Label::Tax && phrase.text.contains(':');
    let within = money(phrase).filter(|number| number.start >= span.end && (number.has_cents || has_sign));
    // A row of sums has net, tax and total in any order.
    let beside =
        if span.label == Label::Total { beside.max_by_key(|n| (n.has_cents, n.hundredths)) } else { beside.last() };
    let level = beside.or_else(|| within.last());
    let number = level.or_else(|| {
        let below = layout.below(phrase).filter(is_amount)?;
        money(below).last().filter(|number| number.has_cents && layout.below(below).filter(is_amount).is_none())
    })?;
    let (amount, is_negative) = (number.hundredths, number.is_negative);
    Some(Figure { label: span.label, phrase, amount, is_negative, is_below: level.is_none() })
}

/// The numbers of a document.
struct Evidence<'a> {
    figures: Vec<Figure<'a>>,
    amounts: BTreeSet<i64>,
    /// Hundredths of a percent.
    rates: Vec<i64>,
}

impl<'a> Evidence<'a> {
    fn of(layout: &'a Layout) -> Self {
        let numbers: Vec<Number> = layout.phrases().flat_map(|phrase| amounts::find(&phrase.text)).collect();
        let values =
            |keep: fn(&&Number) -> bool| numbers.iter().filter(keep).map(|n| n.hundredths).collect::<BTreeSet<_>>();
        let mut amounts = values(|number| number.has_cents && !number.is_percent);
        let mut figures: Vec<Figure> = layout.phrases().filter_map(|phrase| figure(layout, phrase)).collect();
        figures.retain(|one| !one.is_below || one.label == Label::Tax || amounts.last() == Some(&one.amount));
        if figures.len() > 2 * MAX_FIGURES {
            figures.drain(MAX_FIGURES..figures.len() - MAX_FIGURES);
        }
        amounts.extend(figures.iter().map(|figure| figure.amount));
        let rates = values(|number| number.is_percent && (1..=100 * MAX_TAX_PERCENT).contains(&number.hundredths));
        Self { figures, amounts, rates: rates.into_iter().take(MAX_RATES).collect() }
    }

    fn labelled(&self, labels: &'static [Label]) -> impl DoubleEndedIterator<Item = &Figure<'a>> {
        self.figures.iter().filter(move |figure| labels.contains(&figure.label))
    }

    /// The labelled taxes that can be part of a total.
    fn taxes(&self, total: i64) -> BTreeSet<i64> {
        let taxes = self.labelled(&[Label::Tax]).map(|figure| figure.amount);
        taxes.filter(|tax| *tax > 0 && tax * 100 <= (total - tax) * MAX_TAX_PERCENT).collect()
    }

    /// The tax that leads from a printed amount to this total.
    fn proven_tax(&self, total: i64) -> Option<i64> {
        let (taxes, adds_up) = (self.taxes(total), |tax: &i64| *tax > 0 && self.amounts.contains(&(total - tax)));
        let by_label = taxes.iter().copied().chain([taxes.iter().sum()]).filter(adds_up).max();
        let is_discount = |amount: &i64| self.labelled(&[Label::Discount]).any(|figure| figure.amount == *amount);
        let by_rate = self.rates.iter().map(|rate| total * rate / (10_000 + rate));
        let printed = by_rate.flat_map(|tax| self.amounts.range(tax - ROUNDING..=tax + ROUNDING)).copied();
        by_label.or_else(|| only(printed.filter(|tax| adds_up(tax) && !is_discount(tax))))
    }

    fn tax(&self, total: i64) -> Option<i64> {
        let stated = || self.labelled(&[Label::Tax]).filter(|figure| !figure.is_below);
        // One printed charge or discount may lie between the subtotal and the net amount.
        let fits_net = |tax: i64| {
            let net = self.labelled(&[Label::Net]).next_back();
            net.is_none_or(|net| self.amounts.contains(&(total - tax - net.amount).abs()))
        };
        self.proven_tax(total).or_else(|| match only(stated().map(|figure| figure.amount)) {
            Some(tax) => (tax == 0 || self.taxes(total).contains(&tax) && fits_net(tax)).then_some(tax),
            None => (stated().count() == 0 && self.labelled(&[Label::Net]).any(|net| net.amount == total)).then_some(0),
        })
    }

    fn total(&self) -> Option<&Figure<'a>> {
        let all = || self.labelled(&[Label::Gross, Label::Total, Label::Payable]).filter(|figure| figure.amount > 0);
        let (largest, last) = (all().max_by_key(|figure| figure.amount)?, all().next_back()?);
        let has = |labels, amount| self.labelled(labels).any(|figure| figure.amount == amount);
        if last.amount < largest.amount && has(&[Label::Discount], largest.amount - last.amount) {
            return Some(last);
        }
        let proven = all().filter(|figure| self.proven_tax(figure.amount).is_some()).max_by_key(|figure| figure.amount);
        // A larger amount due includes earlier bills, but a larger total further down includes further charges.
        let is_final = |figure: &&Figure| {
            let is_later = largest.amount > figure.amount && largest.phrase.row > figure.phrase.row;
            !is_later || has(&[Label::Other], largest.amount - figure.amount)
        };
        // The tax is added to it, under a label that we don't know.
        let is_net = self.taxes(2 * largest.amount).iter().any(|tax| self.amounts.contains(&(largest.amount + tax)));
        let is_undisputed =
            last.amount == largest.amount || last.label == Label::Payable || largest.label == Label::Gross;
        proven.filter(is_final).or((is_undisputed && !is_net).then_some(largest))
    }

    /// A printed rate that gives the tax, or else a whole percentage that gives it exactly.
    fn rate_ppm(&self, net: i64, tax: i64) -> Option<u32> {
        let error = |rate: &i64| ((net * rate + 5_000) / 10_000 - tax).abs();
        let printed = only(self.rates.iter().copied().filter(|rate| error(rate) <= ROUNDING));
        let whole =
            (1..=MAX_TAX_PERCENT).map(|percent| percent * 100).filter(|rate| self.rates.is_empty() && error(rate) == 0);
        u32::try_from(printed.or_else(|| only(whole))? * 100).ok()
    }
}

pub(crate) fn read(layout: &Layout) -> Totals {
    let evidence = Evidence::of(layout);
    let deduction = |figure: &Figure| Deduction {
        label: figure.phrase.text.trim_end_matches([':', ' ']).to_owned(),
        amount: Amount(figure.amount),
        is_discount: figure.label == Label::Discount,
    };
    let taken_off = evidence.labelled(&[Label::Discount, Label::Deduction]).filter(|figure| figure.amount > 0);
    let deductions = taken_off.map(deduction).collect();
    let Some(total) = evidence.total() else { return Totals { deductions, ..Totals::default() } };
    let tax = evidence.tax(total.amount);
    Totals {
        total: Some(total.amount),
        is_negative: total.is_negative,
        row: Some(total.phrase.row),
        tax,
        rate_ppm: tax.filter(|tax| *tax > 0).and_then(|tax| evidence.rate_ppm(total.amount - tax, tax)),
        deductions,
    }
}
