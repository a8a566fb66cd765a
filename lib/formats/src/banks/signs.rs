//! Which way the money of a table's row went. Banks say it with a sign, with a mark beside the amount (`9.90 DR`), with a column of marks, or with
//! separate columns for debits and credits, whose amounts may have signs too.
//!
//! Must not know: dates, accounts, how balances are checked.

use stockmesh_tables::{Fault, Row};
use stockmesh_types::Currency;

use crate::kept::BankTable;

/// Marks for outgoing money. The first four also stand beside amounts.
const DEBIT: &str = "d dr db s - dbit debit débit debet debito débito soll af out outflow outgoing withdrawal belastung ausgang cargo dare";
/// Marks for incoming money. The first three also stand beside amounts.
const CREDIT: &str = "c cr h k + crdt credit crédit kredit credito crédito haben bij in inflow incoming deposit gutschrift eingang abono avere";

/// Side of the account, as the bank sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Debit,
    Credit,
}

impl Side {
    fn of(mark: &str) -> Option<Self> {
        Self::among(mark, usize::MAX, usize::MAX)
    }

    fn beside_amount(mark: &str) -> Option<Self> {
        Self::among(mark, 4, 3)
    }

    fn among(mark: &str, debits: usize, credits: usize) -> Option<Self> {
        let mark = mark.trim_end_matches('.').to_lowercase();
        let is_in = |marks: &str, count| marks.split(' ').take(count).any(|known| known == mark);
        if is_in(DEBIT, debits) { Some(Self::Debit) } else { is_in(CREDIT, credits).then_some(Self::Credit) }
    }
}

/// The columns that hold a table's amounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AmountColumns<'a> {
    /// Amounts with their own sign or mark. A fee is taken in addition; empty: no such column.
    Signed { amount: &'a str, fee: &'a str },
    /// Amounts, and a column of marks.
    Marked { amount: &'a str, sign: &'a str },
    /// One column for each side.
    Split { debit: &'a str, credit: &'a str },
}

/// The amounts of a row as the file writes them, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Amounts {
    pub signed: i64,
    pub debit: i64,
    pub credit: i64,
}

impl<'a> AmountColumns<'a> {
    pub fn of(layout: &'a BankTable) -> Self {
        match (layout.amount.as_str(), layout.debit.as_str(), layout.credit.as_str()) {
            ("", debit, credit) => Self::Split { debit, credit },
            (amount, fee, "") => Self::Signed { amount, fee },
            (amount, sign, credit) if sign == credit => Self::Marked { amount, sign },
            // Debit and credit repeat the amount.
            (amount, ..) => Self::Signed { amount, fee: "" },
        }
    }

    /// Reads a row's amounts. A row that states a balance may lack them.
    pub fn read(self, row: &Row<'_>, currency: Currency, is_balance: bool) -> Amounts {
        let optional = |column: &str| if column.is_empty() { 0 } else { row.amount(column, currency).unwrap_or(0) };
        let (amount, fee, side) = match self {
            Self::Split { debit, credit } => {
                return Amounts { signed: 0, debit: optional(debit), credit: optional(credit) };
            }
            Self::Signed { amount, .. } | Self::Marked { amount, .. } if is_balance && !row.has(amount) => {
                return Amounts::default();
            }
            Self::Signed { amount, fee } => (amount, optional(fee), None),
            Self::Marked { amount, sign } => {
                let mark = row.text(sign);
                if Side::of(&mark).is_none() {
                    row.wrong(sign, format!("{mark:?} says neither debit nor credit: write D or C"));
                }
                (amount, 0, Side::of(&mark))
            }
        };
        let (minor, beside) = row.must(amount, row.marked_amount(amount, currency, Side::beside_amount));
        if side.zip(beside).is_some_and(|(side, beside)| side != beside) {
            row.wrong(amount, "its mark contradicts the column of signs");
        }
        match side.or(beside) {
            None => Amounts { signed: minor, debit: fee, credit: 0 },
            Some(Side::Debit) => Amounts { signed: 0, debit: minor.saturating_add(fee), credit: 0 },
            Some(Side::Credit) => Amounts { signed: 0, debit: fee, credit: minor },
        }
    }
}

/// Reads a balance, which is overdrawn if it is marked as a debit.
pub(super) fn balance(row: &Row<'_>, column: &str, currency: Currency) -> Option<i64> {
    let (minor, side) = row.marked_amount(column, currency, Side::beside_amount)?;
    Some(if side == Some(Side::Debit) { -minor.saturating_abs() } else { minor })
}

/// The sign, 1 or -1, that an ordinary debit and an ordinary credit have in a table. An amount with the other sign is a reversal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Convention {
    pub debit: i64,
    pub credit: i64,
}

/// The signs that the amounts of one side have.
#[derive(Default)]
struct Tally {
    positive: usize,
    negative: usize,
    first_negative_line: u64,
}

impl Tally {
    fn add(&mut self, line: u64, minor: i64) {
        if minor < 0 && self.negative == 0 {
            self.first_negative_line = line;
        }
        self.positive += usize::from(minor > 0);
        self.negative += usize::from(minor < 0);
    }

    fn possible(&self) -> &'static [i64] {
        if self.negative == 0 { &[1] } else { &[1, -1] }
    }

    fn reversals(&self, ordinary: i64) -> usize {
        if ordinary > 0 { self.negative } else { self.positive }
    }
}

/// The signs of a table's debits and credits.
#[derive(Default)]
pub(super) struct Signs {
    debits: Tally,
    credits: Tally,
    /// Amounts that are on neither side.
    signed: Tally,
    first_unmarked_line: Option<u64>,
}

impl Signs {
    pub fn of(rows: impl Iterator<Item = (u64, Amounts)>) -> Self {
        let mut signs = Self::default();
        for (line, Amounts { signed, debit, credit }) in rows {
            signs.debits.add(line, debit);
            signs.credits.add(line, credit);
            signs.signed.add(line, signed);
            signs.first_unmarked_line = signs.first_unmarked_line.or((signed > 0).then_some(line));
        }
        signs
    }

    /// Every convention that the signs allow.
    pub fn possible(&self) -> Vec<Convention> {
        let with = |debit: i64| self.credits.possible().iter().map(move |credit| Convention { debit, credit: *credit });
        self.debits.possible().iter().copied().flat_map(with).collect()
    }

    /// The convention of a table whose balances don't decide. Reversals are the minority.
    ///
    /// # Errors
    /// The signs leave it open.
    pub fn likely(&self) -> Result<Convention, Fault> {
        let Self { debits, credits, .. } = self;
        let open = |tally: &Tally, side: &str| {
            let message = format!(
                "a negative {side} can be an ordinary {side} or the reversal of one, and the other rows don't tell: name the column of \
                 balances with --column balance=…, or write the amount without a sign, on the side where it belongs"
            );
            Fault::line(tally.first_negative_line, message)
        };
        if debits.negative > 0 && debits.negative == debits.positive {
            return Err(open(debits, "debit"));
        }
        let debit = if debits.negative > debits.positive { -1 } else { 1 };
        // Card statements count what is owed: debits are positive, and credits negative.
        let is_card = debit > 0 && credits.negative > credits.positive;
        if is_card && credits.negative == 1 {
            return Err(open(credits, "credit"));
        }
        Ok(Convention { debit, credit: if is_card { -1 } else { 1 } })
    }

    /// Notes on the amounts that a reader of the file might take the other way.
    pub fn notes(&self, convention: Convention) -> Vec<String> {
        let negative_credits = if convention.credit < 0 { self.credits.negative } else { 0 };
        let counts = [
            ("debits with the opposite sign, read as money in", self.debits.reversals(convention.debit)),
            ("credits with the opposite sign, read as money out", self.credits.reversals(convention.credit)),
            ("negative credits, read as money in", negative_credits),
        ];
        counts.iter().filter(|(_, count)| *count > 0).map(|(words, count)| format!("{words}: {count}")).collect()
    }

    /// Finds an amount without a mark in a table that marks its credits. Card statements leave their debits unmarked.
    pub fn unmarked(&self) -> Option<Fault> {
        let line = self.first_unmarked_line.filter(|_| self.credits.positive + self.credits.negative > 0)?;
        Some(Fault::line(line, "its amount has no mark, and others are marked as credits: write DR or CR beside it"))
    }

    /// Whether the table has amounts, and nothing in them says that any went out.
    pub fn are_absent(&self) -> bool {
        self.signed.positive > 0 && self.signed.negative == 0 && self.debits.positive + self.debits.negative == 0
    }
}

/// Whether a column says which way the money went, while the amounts don't. `rows` has each row's cell and signed amount.
pub(super) fn is_sign_column<'a>(name: &str, rows: impl Iterator<Item = (&'a str, i64)>) -> bool {
    let (mut all, mut debits, mut credits, mut empty) = (0, 0, 0, 0);
    // A column of single letters or dashes may mean anything, unless it is called like D/C.
    let mut is_clear = name.split(|letter: char| !letter.is_alphanumeric()).any(|word| Side::of(word).is_some());
    let mut is_only_cr = true;
    for (cell, minor) in rows {
        let side = Side::of(cell);
        if minor < 0 && side != Some(Side::Credit) {
            return false;
        }
        all += 1;
        debits += usize::from(side == Some(Side::Debit));
        credits += usize::from(side == Some(Side::Credit));
        empty += usize::from(cell.is_empty());
        is_clear |= side.is_some() && cell.len() > 1;
        is_only_cr &= cell.is_empty() || cell.eq_ignore_ascii_case("cr");
    }
    let marks_debits = debits > 0 && (is_clear || credits > 0) && 2 * (debits + credits) >= all;
    marks_debits || (is_only_cr && credits > 0 && empty > 0)
}
