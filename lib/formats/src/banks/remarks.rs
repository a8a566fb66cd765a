//! Rows of a bank's table that are no entries: payments that are pending or failed, balances, totals and remarks.
//!
//! A row is passed over only if it says what it is. Any other row that can't be read is refused, because it may be a damaged entry.

use stockmesh_tables::typed::is_day;

/// Parts of a state that mean "not booked yet".
const PENDING: &str = "pending|vorgemerkt|en attente|in behandeling|pendiente|processing|scheduled|ausstehend";
/// States of a payment that moved no money. "Reversed", "returned" and "refunded" are not among them: a second row may take the money back.
const VOID: &str = "reverted declined failed cancelled canceled rejected denied expired void voided abgelehnt fehlgeschlagen abgebrochen refusé \
                    refusée rejeté annulé annulée geweigerd geannuleerd mislukt rechazado rechazada cancelado cancelada rifiutato annullato";
/// States of a booked entry.
const BOOKED: &str = "completed complete booked book posted cleared settled executed processed reconciled paid sent received done ok success \
                      successful succeeded gebucht verbucht ausgeführt abgeschlossen terminé exécuté comptabilisé effectué geboekt voltooid \
                      verwerkt completado contabilizado completato eseguito contabilizzato";
/// Words that add nothing to a state.
const STATE_FILLERS: &str = "umsatz transaction payment";
/// Last words of the headings of states.
const STATE_HEADINGS: &str = "state status statut état estado stato buchungsstatus";

/// Labels of a balance that a bank may write as a dated row.
const BALANCES: &str = "opening balance|closing balance|beginning balance|starting balance|ending balance|previous balance|brought forward|\
                        carried forward|anfangssaldo|endsaldo|schlusssaldo|saldovortrag|alter kontostand|neuer kontostand|beginsaldo|eindsaldo|\
                        solde initial|solde final|ancien solde|nouveau solde|saldo anterior|saldo inicial|saldo iniziale|saldo final|saldo finale";
/// Words that label an undated row as a balance or a total.
const SUMS: &str = "balance final total totals sum saldo kontostand summe gesamt solde totaal totale";
/// Other words of such labels.
const LABEL_FILLERS: &str = "account available ledger current new end start period statement debit debits credit credits amount as at of \
                             on the am per vom soll haben umsätze au du al op";

/// State of a payment, according to its table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Booked,
    Pending,
    Void,
    Unknown,
}

fn words(text: &str) -> Vec<String> {
    let words = text.split(|letter: char| !letter.is_alphabetic());
    words.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

impl State {
    pub fn of(text: &str) -> Self {
        let mut words = words(text);
        words.retain(|word| !is_among(word, STATE_FILLERS));
        let all = words.join(" ");
        if PENDING.split('|').any(|part| all.contains(part)) {
            Self::Pending
        } else if words.first().is_some_and(|word| is_among(word, VOID)) {
            Self::Void
        } else if words.iter().all(|word| is_among(word, BOOKED)) {
            Self::Booked
        } else {
            Self::Unknown
        }
    }
}

/// Whether a heading names a column of states.
pub(super) fn is_state_heading(name: &str) -> bool {
    words(name).last().is_some_and(|word| is_among(word, STATE_HEADINGS))
}

/// Whether a cell is the label of an opening or closing balance, and nothing else.
pub(super) fn is_balance_label(cell: &str) -> bool {
    let mut words = words(cell);
    words.retain(|word| !is_among(word, LABEL_FILLERS));
    let label = words.join(" ");
    BALANCES.split('|').any(|known| label == known || label.strip_prefix("balance ") == Some(known))
}

/// Whether a cell is the label of any balance or total, and nothing else.
pub(super) fn is_sum_label(cell: &str) -> bool {
    let mut words = words(cell);
    words.retain(|word| !is_among(word, LABEL_FILLERS));
    is_balance_label(cell) || (!words.is_empty() && words.iter().all(|word| is_among(word, SUMS)))
}

/// A row, before its cells are read as values.
pub(super) struct RawRow<'a> {
    pub cells: &'a [&'a str],
    pub date: &'a str,
    /// Whether a column of amounts has a number other than 0.
    pub has_amount: bool,
    /// Whether no dated row precedes it, or none follows it.
    pub is_outermost: bool,
}

impl RawRow<'_> {
    /// Whether the row states a balance or a total in a form that can't be read as an entry of 0.
    pub fn is_sum(&self) -> bool {
        let has = |is_label: fn(&str) -> bool| self.cells.iter().any(|cell| is_label(cell));
        if is_day(self.date) {
            return self.has_amount && self.is_outermost && has(is_balance_label);
        }
        // A payee may be called Total.
        has(is_balance_label) || (self.is_outermost && !self.may_be_dated() && has(is_sum_label))
    }

    fn may_be_dated(&self) -> bool {
        self.date.starts_with(|letter: char| letter.is_ascii_digit())
    }

    /// Whether the row is text alone, such as a disclaimer.
    pub fn is_remark(&self) -> bool {
        let has_digit = |cell: &str| cell.contains(|letter: char| letter.is_ascii_digit());
        // An entry in one cell, because its separator differs from the heading's.
        let is_unsplit = |cell: &&str| has_digit(cell) && cell.matches([',', ';', '\t', '|']).count() > 1;
        let is_prose = |cell: &&str| cell.contains([' ', ':']) || !has_digit(cell);
        let filled = || self.cells.iter().copied().filter(|cell| !cell.is_empty());
        let may_be_entry = self.has_amount
            || self.may_be_dated()
            || filled().any(is_day)
            || filled().take(1).any(|cell| is_unsplit(&cell));
        !may_be_entry && filled().count() <= 2 && filled().any(|cell| is_prose(&cell))
    }
}
