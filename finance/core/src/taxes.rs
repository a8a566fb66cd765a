//! The tax ledger: base and amount of every tax, by period, jurisdiction, rate and channel.
//!
//! The ledger is updated as entries are posted. So the time to make a tax report depends on the number of rates, not on the number of entries. Taxes
//! are summed from the postings to the tax accounts, so ledger and accounts differ only when a file is damaged. Bases come from the taxed lines,
//! including zero-rated lines. Three further kinds of rows record why these bases differ from the net revenue of the income statement.
//!
//! Must not know: facts, the form of reports.

use std::collections::BTreeMap;

use stockmesh_types::Currency;

use crate::accounts::{BANK, PAYMENT_FEES, Role, chart_line, part, section_of};
use crate::journal::{Entry, Posting};
use crate::period::Period;
use crate::records::{Price, Tax};
use crate::rules::{Account, Amount, JOURNAL_MANUAL, Line, Rule};
use crate::sections::Section;
use crate::settings::practice::SALES_RECONCILED;
use crate::vat::{is_purchase, is_trade};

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
    /// Parts of supplies that are outside a jurisdiction's taxable amount.
    ExemptSupplies,
    /// The same of returns. Negative.
    ExemptReturns,
    /// Bases that count a sale again, because a further tax is levied on it: a county's beside a state's.
    LeviedAgain,
    /// Bases that are no revenue: single-purpose gift cards, restocking fees, supplies within the group.
    OutsideRevenue,
    /// Revenue that no tax is computed from: expected returns, points, breakage, manual journals.
    UntaxedRevenue,
}

impl TaxKind {
    /// Every kind.
    pub const ALL: [Self; 11] = [
        Self::Supplies,
        Self::Returns,
        Self::Prepayments,
        Self::Purchases,
        Self::OutputAdjustments,
        Self::InputAdjustments,
        Self::ExemptSupplies,
        Self::ExemptReturns,
        Self::LeviedAgain,
        Self::OutsideRevenue,
        Self::UntaxedRevenue,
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
            Self::ExemptSupplies => "exempt-supplies",
            Self::ExemptReturns => "exempt-returns",
            Self::LeviedAgain => "levied-again",
            Self::OutsideRevenue => "outside-revenue",
            Self::UntaxedRevenue => "untaxed-revenue",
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
            Self::Supplies
            | Self::Returns
            | Self::OutputAdjustments
            | Self::ExemptSupplies
            | Self::ExemptReturns
            | Self::LeviedAgain
            | Self::OutsideRevenue
            | Self::UntaxedRevenue => Role::TaxPayable,
            Self::Prepayments => Role::OutputVat,
            Self::Purchases | Self::InputAdjustments => Role::InputTax,
        }
    }

    /// Factor with which its bases add up to net revenue: 1, -1 or 0.
    #[must_use]
    pub fn in_revenue(self) -> i64 {
        match self {
            Self::Supplies | Self::Returns | Self::ExemptSupplies | Self::ExemptReturns | Self::UntaxedRevenue => 1,
            Self::LeviedAgain | Self::OutsideRevenue => -1,
            Self::Prepayments | Self::Purchases | Self::OutputAdjustments | Self::InputAdjustments => 0,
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
    /// Parts per million. 0 with a jurisdiction: zero-rated.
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

/// The part of the tax ledger that one entry makes, for one order and site. VAT returns are made of these.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TaxLineKey {
    /// Number of the entry.
    pub entry: u64,
    /// Row of the tax ledger.
    pub key: TaxKey,
    /// Order or till document; may be empty.
    pub order_id: String,
    /// Node; may be empty.
    pub node: String,
}

/// A tax base that waits for its entry, which determines its period.
#[derive(Clone, Debug)]
struct Base {
    kind: TaxKind,
    jurisdiction: String,
    rate_ppm: u32,
    channel: String,
    base_minor: i64,
    /// Order and node.
    source: (String, String),
}

/// The rule that records zero-rated prepayments.
pub(crate) const PAID_AHEAD: &str = "order.paid-ahead/1";

/// Largest rounding difference between the taxable amount and the net of a partial line, minor units.
const ROUNDED_MINOR: i64 = 2;

/// Sums since the last write.
#[derive(Debug, Default)]
pub struct TaxLedger {
    lines: BTreeMap<TaxLineKey, TaxSums>,
    bases: Vec<Base>,
    /// The bases are those of a rule that posts revenue.
    is_sale: bool,
}

/// Whether an account is part of the income statement's net revenue.
#[must_use]
pub fn is_revenue(account: &str) -> bool {
    section_of(account).is_some_and(is_revenue_section)
}

fn is_revenue_section(section: Section) -> bool {
    matches!(section, Section::Sales | Section::SalesDeductions)
}

fn posts_revenue(rule: &Rule) -> bool {
    rule.lines.iter().any(|line| match line.account {
        Account::Is(role) => is_revenue_section(chart_line(role).section),
        Account::General(name) => is_revenue(name),
        Account::Settlement | Account::Expense | Account::SetAside | Account::Bank => false,
    })
}

/// Whether a line moves the balance of a multi-purpose gift card, which is money and no supply.
fn is_untaxed_gift_card(rule: &Rule, line: &Line<'_>) -> bool {
    line.price.taxes.is_empty() && rule.lines.iter().any(|line| matches!(line.account, Account::Is(Role::GiftCards)))
}

/// Taxable amount of a tax. Lines that an earlier release kept do not say it: they were taxed as a whole.
fn taxable_minor(tax: &Tax, net_minor: i64) -> i64 {
    if tax.taxable_minor != 0 || tax.tax_minor == 0 { tax.taxable_minor } else { net_minor }
}

/// The part of a price's net that is exempt from its VAT, as the tax ledger counts it, minor units.
#[must_use]
pub fn exempt_minor(price: &Price) -> i64 {
    let net_minor = price.sales_minor - price.discount_minor;
    let rest_minor = net_minor - price.taxes.iter().map(|tax| taxable_minor(tax, net_minor)).sum::<i64>();
    let is_vat = !price.taxes.is_empty() && price.taxes.iter().all(|tax| tax.vat);
    let rounded_minor: i64 = price.taxes.iter().map(|_| ROUNDED_MINOR).sum();
    let is_exempt = is_vat && rest_minor.abs() > rounded_minor && rest_minor.signum() == net_minor.signum();
    if is_exempt { rest_minor } else { 0 }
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
    pub(crate) fn note_line(&mut self, rule: &Rule, line: &Line<'_>, practice: u32) {
        let first = self.bases.len();
        for (kind, sign) in taxes_of(rule) {
            if practice >= SALES_RECONCILED && matches!(kind, TaxKind::Supplies | TaxKind::Returns) {
                if !is_untaxed_gift_card(rule, line) {
                    self.is_sale = posts_revenue(rule);
                    self.note_supply(kind, sign, line);
                }
            } else {
                self.note_kind(kind, sign, line, practice < SALES_RECONCILED || rule.name == PAID_AHEAD);
            }
        }
        for base in self.bases.iter_mut().skip(first) {
            base.source = (line.order_id.to_owned(), line.node.map(ToString::to_string).unwrap_or_default());
        }
    }

    fn note(&mut self, kind: TaxKind, (jurisdiction, rate_ppm): (&str, u32), channel: &str, base_minor: i64) {
        if base_minor != 0 {
            let (jurisdiction, channel) = (jurisdiction.to_owned(), channel.to_owned());
            self.bases.push(Base { kind, jurisdiction, rate_ppm, channel, base_minor, source: Default::default() });
        }
    }

    /// Divides the net of a supply or return between the rates of each jurisdiction. A charge on goods with two rates has a part at each rate.
    fn note_supply(&mut self, kind: TaxKind, sign: i64, line: &Line<'_>) {
        let (taxes, channel) = (&line.price.taxes, line.channel);
        let (net_minor, first) = (line.price.sales_minor - line.price.discount_minor, self.bases.len());
        let exempt = if kind == TaxKind::Supplies { TaxKind::ExemptSupplies } else { TaxKind::ExemptReturns };
        for (n, tax) in taxes.iter().enumerate() {
            let mut base_minor = taxable_minor(tax, net_minor);
            let is_same = |other: &&Tax| other.jurisdiction == tax.jurisdiction;
            // The last tax of a jurisdiction settles what all of them leave.
            if !taxes.iter().skip(n + 1).any(|other| is_same(&other)) {
                let (count, sum) = (taxes.iter().filter(is_same))
                    .fold((0, 0), |(count, sum), other| (count + 1, sum + taxable_minor(other, net_minor)));
                let rest_minor = net_minor - sum;
                if rest_minor.abs() <= ROUNDED_MINOR * count {
                    // Parts of a line are rounded by themselves: so little is no exemption.
                    base_minor += if self.is_sale { rest_minor } else { 0 };
                } else if rest_minor.signum() == net_minor.signum() {
                    self.note(exempt, (&tax.jurisdiction, 0), channel, sign * rest_minor);
                }
            }
            self.note(kind, (&tax.jurisdiction, tax.rate_ppm), channel, sign * base_minor);
        }
        if taxes.is_empty() {
            self.note(kind, ("", 0), channel, sign * net_minor);
        }
        let noted_minor: i64 = self.bases.iter().skip(first).map(|base| base.base_minor).sum();
        if !self.is_sale {
            self.note(TaxKind::OutsideRevenue, ("", 0), channel, noted_minor);
        } else {
            // One tax can have a base beyond the net: a refund leaves out the manufacturer's coupon, which was taxed too.
            let beyond = if taxes.len() > 1 { TaxKind::LeviedAgain } else { TaxKind::OutsideRevenue };
            self.note(beyond, ("", 0), channel, noted_minor - sign * net_minor);
        }
    }

    /// Notes the revenue of an entry that has no taxed lines; the entry follows.
    pub(crate) fn note_untaxed(&mut self, postings: &[Posting], practice: u32) {
        if practice < SALES_RECONCILED || self.is_sale {
            return;
        }
        // The test of the name spares most postings a search in the chart.
        for posting in postings.iter().filter(|posting| posting.account.starts_with("Income:")) {
            if is_revenue(&posting.account) {
                self.note(TaxKind::UntaxedRevenue, ("", 0), &posting.channel, -posting.amount_minor);
            }
        }
    }

    /// Notes the purchases and sales of an entry whose rule has no taxed lines: a provider's fees, and a journal's net amounts. The entry follows.
    pub(crate) fn note_values(&mut self, rule: &str, postings: &[Posting]) {
        let sum = |is_counted: fn(&str) -> bool| -> i64 {
            postings.iter().filter(|posting| is_counted(&posting.account)).map(|posting| posting.amount_minor).sum()
        };
        if ["payout.", "payment.", "till.card-paid/", "bank.resolved/"].iter().any(|name| rule.starts_with(name)) {
            self.note(TaxKind::Purchases, ("", 0), "", sum(|account| account.starts_with(PAYMENT_FEES)));
        }
        if rule != JOURNAL_MANUAL.name || !is_trade(&postings.iter().map(|one| &one.account).collect::<Vec<_>>()) {
            return;
        }
        let levied_by = |kind: TaxKind| {
            let posting = postings.iter().find(|posting| tax_of(posting).is_some_and(|(of, _)| of == kind))?;
            posting.account.rsplit(':').next()
        };
        if let Some(jurisdiction) = levied_by(TaxKind::OutputAdjustments) {
            let sales_minor = -sum(|account| account.starts_with("Income:"));
            self.note(TaxKind::OutputAdjustments, (jurisdiction, 0), "", sales_minor);
        }
        if let Some(jurisdiction) = levied_by(TaxKind::InputAdjustments) {
            self.note(TaxKind::InputAdjustments, (jurisdiction, 0), "", sum(is_purchase));
        } else if postings.iter().any(|posting| posting.account.starts_with(BANK)) {
            // Without VAT or money it is an accrual, or moves a cost that has counted already.
            self.note(TaxKind::Purchases, ("", 0), "", sum(is_purchase));
        }
    }

    /// Notes the bases of prepayments and purchases. Earlier practices noted supplies and returns here too, and took the rest of each tax as exempt.
    fn note_kind(&mut self, kind: TaxKind, sign: i64, line: &Line<'_>, has_zero_rates: bool) {
        let price = &line.price;
        let net_minor = price.sales_minor - price.discount_minor;
        let channel = line.channel;
        let mut note = |jurisdiction: &str, rate_ppm: u32, base_minor: i64| {
            self.note(kind, (jurisdiction, rate_ppm), channel, sign * base_minor);
        };
        // A deposit's entry for VAT may be empty at a rate of 0, so such a base has a rule of its own.
        let falls_due = |tax: &Tax| tax.vat && (tax.rate_ppm > 0 || has_zero_rates);
        for tax in price.taxes.iter().filter(|tax| kind != TaxKind::Prepayments || falls_due(tax)) {
            let taxable_minor = taxable_minor(tax, net_minor);
            note(&tax.jurisdiction, tax.rate_ppm, taxable_minor);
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
        self.is_sale = false;
        let line = |key, (order_id, node)| TaxLineKey { entry: entry.number, key, order_id, node };
        for Base { kind, jurisdiction, rate_ppm, channel, base_minor, source } in self.bases.drain(..) {
            let sums = self.lines.entry(line(key(kind, jurisdiction, rate_ppm, channel), source)).or_default();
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
            let line = line(key, (posting.order_id.clone(), posting.node.clone()));
            self.lines.entry(line).or_default().add(&TaxSums { base_minor: 0, tax_minor, lines: 0 });
        }
    }

    /// Forgets bases of an entry that was not made.
    pub(crate) fn forget_line(&mut self) {
        self.bases.clear();
        self.is_sale = false;
    }

    /// Takes the lines since the last call, and their sums.
    pub(crate) fn take(&mut self) -> (BTreeMap<TaxLineKey, TaxSums>, BTreeMap<TaxKey, TaxSums>) {
        let (lines, mut sums) = (std::mem::take(&mut self.lines), BTreeMap::<TaxKey, TaxSums>::new());
        for (line, amounts) in &lines {
            sums.entry(line.key.clone()).or_default().add(amounts);
        }
        (lines, sums)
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
