//! The tax ledger: base and amount of every tax, by period, jurisdiction, rate and channel.
//!
//! The ledger is updated as entries are posted. So the time to make a tax report depends on the number of rates, not on the number of entries. Taxes
//! are summed from the postings to the tax accounts, so ledger and accounts differ only when a file is damaged. Bases come from the taxed lines,
//! including exempt lines.
//!
//! Must not know: facts, the form of reports.

use std::collections::BTreeMap;

use stockmesh_types::Currency;

use crate::accounts::{Role, chart_line, part};
use crate::journal::{Entry, Posting};
use crate::period::Period;
use crate::rules::{Account, Amount, Line, Rule};

/// Kind of business that a tax is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TaxKind {
    /// Goods and services supplied: output tax.
    Supplies,
    /// Supplies taken back, refunds and voids: output tax that is not owed after all. Negative.
    Returns,
    /// VAT that fell due on prepayments, less the part reversed by supplies and cancellations.
    Prepayments,
    /// Purchases: input tax that is recovered.
    Purchases,
    /// Manual postings on accounts of output tax: payments to the authority, corrections.
    OutputAdjustments,
    /// Manual postings on accounts of input tax.
    InputAdjustments,
}

impl TaxKind {
    /// Every kind.
    pub const ALL: [Self; 6] = [
        Self::Supplies,
        Self::Returns,
        Self::Prepayments,
        Self::Purchases,
        Self::OutputAdjustments,
        Self::InputAdjustments,
    ];

    /// Name of the kind, as stored.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Supplies => "supplies",
            Self::Returns => "returns",
            Self::Prepayments => "prepayments",
            Self::Purchases => "purchases",
            Self::OutputAdjustments => "output-adjustments",
            Self::InputAdjustments => "input-adjustments",
        }
    }

    /// Reads a word of [`Self::word`].
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.word() == word)
    }

    /// The account that its taxes are on.
    #[must_use]
    pub fn role(self) -> Role {
        match self {
            Self::Supplies | Self::Returns | Self::OutputAdjustments => Role::TaxPayable,
            Self::Prepayments => Role::OutputVat,
            Self::Purchases | Self::InputAdjustments => Role::InputTax,
        }
    }

    /// Whether its taxes are owed to an authority; else they are recovered from one.
    #[must_use]
    pub fn is_output(self) -> bool {
        self.role() != Role::InputTax
    }
}

/// Dimensions by which taxes are summed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TaxKey {
    /// Legal entity.
    pub entity: String,
    /// Currency.
    pub currency: Currency,
    /// Period of the posting date.
    pub period: Period,
    /// Kind of business.
    pub kind: TaxKind,
    /// Jurisdiction that levies the tax; for adjustments, as spelled in the account's name. Empty: the lines state no tax.
    pub jurisdiction: String,
    /// Parts per million. 0 with a jurisdiction: exempt, or rated at zero.
    pub rate_ppm: u32,
    /// Sales channel; empty for purchases and adjustments.
    pub channel: String,
}

/// Sums of taxes, minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TaxSums {
    /// Taxable amount, tax excluded; negative for returns.
    pub base_minor: i64,
    /// Tax owed to the authority, or recovered from it; negative for returns.
    pub tax_minor: i64,
    /// Number of taxed lines. Each line was rounded separately.
    pub lines: i64,
}

impl TaxSums {
    /// Adds other sums.
    pub fn add(&mut self, other: &Self) {
        self.base_minor = self.base_minor.saturating_add(other.base_minor);
        self.tax_minor = self.tax_minor.saturating_add(other.tax_minor);
        self.lines += other.lines;
    }

    /// Difference between the tax and rate times base that rounding does not explain: 0 when the tax is right.
    ///
    /// A line is rounded once, and again when its units are shipped or returned separately: two minor units for each line.
    #[must_use]
    pub fn beyond_rounding(&self, rate_ppm: u32) -> i64 {
        let due = i128::from(self.base_minor) * i128::from(rate_ppm) / 1_000_000;
        let off = i128::from(self.tax_minor) - due;
        let explained = off.abs() <= 2 * i128::from(self.lines) + 1;
        if explained { 0 } else { i64::try_from(off).unwrap_or(i64::MAX) }
    }
}

/// A tax base that waits for its entry, which determines its period.
#[derive(Clone, Debug)]
struct Base {
    kind: TaxKind,
    jurisdiction: String,
    rate_ppm: u32,
    channel: String,
    base_minor: i64,
}

/// Largest rounding difference between the taxable amount and the net of a partial line, minor units.
const ROUNDED_MINOR: i64 = 2;

/// Sums since the last write.
#[derive(Debug, Default)]
pub struct TaxLedger {
    sums: BTreeMap<TaxKey, TaxSums>,
    bases: Vec<Base>,
}

/// Kinds and directions of a rule's taxes. A rule has one tax; a reverse charge has two, for the supply and the purchase.
fn taxes_of(rule: &Rule) -> impl Iterator<Item = (TaxKind, i64)> {
    let mut kinds = rule.lines.iter().filter_map(|line| match (line.amount, line.account) {
        (Amount::Taxes, Account::Is(Role::TaxPayable)) if line.debit => Some((TaxKind::Returns, -1)),
        (Amount::Taxes, Account::Is(Role::TaxPayable)) => Some((TaxKind::Supplies, 1)),
        (Amount::Taxes, Account::Is(Role::InputTax)) => Some((TaxKind::Purchases, if line.debit { 1 } else { -1 })),
        (Amount::Vat, Account::Is(Role::OutputVat)) => Some((TaxKind::Prepayments, if line.debit { -1 } else { 1 })),
        _ => None,
    });
    let first = kinds.next();
    let other = kinds.find(|(kind, _)| first.is_some_and(|(first, _)| first.is_output() != kind.is_output()));
    first.into_iter().chain(other)
}

/// Kind and amount of a posting on a tax account; none: it is on another account.
fn tax_of(posting: &Posting) -> Option<(TaxKind, i64)> {
    let on = |role: Role| posting.account.strip_prefix(chart_line(role).name).is_some_and(|rest| rest.starts_with(':'));
    let (amount_minor, stated) = (posting.amount_minor, !posting.jurisdiction.is_empty());
    if on(Role::TaxPayable) {
        let kind = if amount_minor < 0 { TaxKind::Supplies } else { TaxKind::Returns };
        Some((if stated { kind } else { TaxKind::OutputAdjustments }, -amount_minor))
    } else if on(Role::OutputVat) {
        Some((TaxKind::Prepayments, -amount_minor))
    } else if on(Role::InputTax) {
        Some((if stated { TaxKind::Purchases } else { TaxKind::InputAdjustments }, amount_minor))
    } else {
        None
    }
}

impl TaxLedger {
    /// Notes the taxable amounts of a line; the entry that it belongs to follows.
    pub(crate) fn note_line(&mut self, rule: &Rule, line: &Line<'_>) {
        for (kind, sign) in taxes_of(rule) {
            self.note_kind(kind, sign, line);
        }
    }

    fn note_kind(&mut self, kind: TaxKind, sign: i64, line: &Line<'_>) {
        let price = &line.price;
        let net_minor = price.sales_minor - price.discount_minor;
        let channel = line.channel;
        let mut note = |jurisdiction: &str, rate_ppm: u32, base_minor: i64| {
            if base_minor != 0 {
                let (jurisdiction, channel) = (jurisdiction.to_owned(), channel.to_owned());
                self.bases.push(Base { kind, jurisdiction, rate_ppm, channel, base_minor: sign * base_minor });
            }
        };
        for tax in price.taxes.iter().filter(|tax| kind != TaxKind::Prepayments || tax.vat) {
            // Lines that an earlier release kept do not say it: they were taxed as a whole.
            let is_stated = tax.taxable_minor != 0 || tax.tax_minor == 0;
            let taxable_minor = if is_stated { tax.taxable_minor } else { net_minor };
            note(&tax.jurisdiction, tax.rate_ppm, taxable_minor);
            // Parts of a line are rounded by themselves: less than that is no exemption.
            let exempt_minor = net_minor - taxable_minor;
            if kind != TaxKind::Purchases && kind != TaxKind::Prepayments && exempt_minor > ROUNDED_MINOR {
                note(&tax.jurisdiction, 0, exempt_minor);
            }
        }
        if price.taxes.is_empty() && matches!(kind, TaxKind::Supplies | TaxKind::Returns) {
            note("", 0, net_minor);
        }
    }

    /// Sums the taxes of an entry, and the bases that were noted for it.
    pub(crate) fn note_entry(&mut self, entry: &Entry, period: Period) {
        let key = |kind, jurisdiction: String, rate_ppm, channel: String| TaxKey {
            entity: entry.entity.clone(),
            currency: entry.currency,
            period,
            kind,
            jurisdiction,
            rate_ppm,
            channel,
        };
        for Base { kind, jurisdiction, rate_ppm, channel, base_minor } in self.bases.drain(..) {
            let sums = self.sums.entry(key(kind, jurisdiction, rate_ppm, channel)).or_default();
            sums.add(&TaxSums { base_minor, tax_minor: 0, lines: 1 });
        }
        for posting in &entry.postings {
            let Some((kind, tax_minor)) = tax_of(posting) else { continue };
            let key = match kind {
                TaxKind::OutputAdjustments | TaxKind::InputAdjustments => {
                    let named = posting.account.rsplit(':').next().unwrap_or_default();
                    key(kind, named.to_owned(), 0, String::new())
                }
                _ => key(kind, posting.jurisdiction.clone(), posting.tax_rate_ppm, posting.channel.clone()),
            };
            self.sums.entry(key).or_default().add(&TaxSums { base_minor: 0, tax_minor, lines: 0 });
        }
    }

    /// Forgets bases of an entry that was not made.
    pub(crate) fn forget_line(&mut self) {
        self.bases.clear();
    }

    /// Takes the sums since the last call.
    pub(crate) fn take(&mut self) -> BTreeMap<TaxKey, TaxSums> {
        std::mem::take(&mut self.sums)
    }
}

/// The account that the taxes of a key are on.
#[must_use]
pub fn tax_account(kind: TaxKind, jurisdiction: &str) -> String {
    format!("{}:{}", chart_line(kind.role()).name, part(jurisdiction))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::RULES;

    #[test]
    fn every_rule_with_taxes_says_what_they_are_about() {
        for rule in RULES {
            let taxed = rule.lines.iter().any(|line| matches!(line.amount, Amount::Taxes | Amount::Vat));
            assert_eq!(taxes_of(rule).next().is_some(), taxed, "{}", rule.name);
        }
    }

    #[test]
    fn words_are_read_as_they_were_written() {
        for kind in TaxKind::ALL {
            assert_eq!(TaxKind::from_word(kind.word()), Some(kind));
        }
        assert_eq!(TaxKind::from_word("else"), None);
    }

    #[test]
    fn rounding_explains_little() {
        for (base_minor, tax_minor, lines, rate_ppm, beyond) in [
            (1_000, 200, 1, 200_000, 0),
            (1_000, 203, 1, 200_000, 0),
            (1_000, 204, 1, 200_000, 4),
            (100_000, 17_500, 3, 200_000, -2_500),
            (0, 5, 0, 200_000, 5),
        ] {
            let sums = TaxSums { base_minor, tax_minor, lines };
            assert_eq!(sums.beyond_rounding(rate_ppm), beyond, "{sums:?}");
        }
    }
}
