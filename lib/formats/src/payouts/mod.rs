//! Payouts of payment providers and marketplaces, in one common form: payments and refunds by order, fees, reserves,
//! and the amount paid to the bank.
//!
//! Other entries keep their name, so that a person can classify them. Nothing is guessed or left out.

mod adyen;
mod amazon;
mod edges;
mod paypal;
mod shopify;
mod stripe;
mod test_mode;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use stockmesh_tables::{Columns, Fault, Faults, Opened, Row, Table};
use stockmesh_types::{BusinessDate, Currency, OrderId};

use crate::amount::shown;
use crate::kept::Kept;
use crate::{Content, Understood};
pub use amazon::{SettledOrder, amazon_orders};
pub use edges::take_incomplete;
use edges::{Edge, Span};
pub(crate) use test_mode::refuse_tests;

/// A reader for a table of payouts. The currency is the default for a table that names none.
type Reads = fn(&Table, &Kept, Option<Currency>) -> Result<Understood, Faults>;

/// Tables of payouts: their columns, and their rules.
pub(crate) const TABLES: [(Columns<'static>, Reads); 5] = [
    (shopify::COLUMNS, shopify::read),
    (stripe::COLUMNS, stripe::read),
    (adyen::COLUMNS, adyen::read),
    (amazon::COLUMNS, amazon::read),
    (paypal::COLUMNS, paypal::read),
];

const fn known_by(needed: &'static [&'static str]) -> Columns<'static> {
    Columns { needed, optional: &[], numbers: &[], dates: &[] }
}

/// Other exports of the providers, each with a message on the data that it lacks.
const LACKING: [(Columns<'static>, &str); 13] = [
    (
        known_by(&["Payout Date", "Status", "Charges", "Refunds", "Total"]),
        "it is Shopify's list of payouts, which names no orders: export the transactions of the payouts",
    ),
    (
        known_by(&["Transaction Date", "Type", "Order", "Amount", "Fee", "Net"]),
        "it is a list of Shopify's transactions that lacks \"Payout Status\" or \"Payout Date\": export them again, with all columns",
    ),
    (
        known_by(&["Payout Status", "Payout Date"]),
        "it is a list of Shopify's transactions that lacks Type, Order, Amount, Fee or Net: export them again, with all columns",
    ),
    (known_by(&["id", "Type", "Source", "Amount", "Fee", "Net", "Available On (UTC)"]), NO_PAYOUTS),
    (known_by(&["balance_transaction_id", "reporting_category", "gross", "fee", "net"]), NO_PAYOUTS),
    (
        known_by(&["settlement-id", "total-amount", "price-type", "price-amount"]),
        "it is Amazon's older flat file: download the settlement as flat file V2",
    ),
    (
        known_by(&["Merchant Account", "Psp Reference", "Booking Date", "Record Type"]),
        "it is Adyen's payment accounting report, which names no payouts: download the report \"Settlement details\"",
    ),
    (known_by(&["Description", "Gross", "Fee", "Net", "Transaction ID", "Reference Txn ID"]), MONTHLY),
    (known_by(&["Beschreibung", "Brutto", "Netto", "Transaktionscode"]), MONTHLY),
    (
        known_by(&["Transaction ID", "Transaction Event Code", "Gross Transaction Amount"]),
        "it is PayPal's settlement or transaction detail report, which is not read: download the activity",
    ),
    (
        known_by(&["Date", "Type", "Status", "Currency", "Amount", "Receipt ID"]),
        "it is PayPal's activity without gross amounts and fees: download it from a business account, with the default fields",
    ),
    (known_by(&["Fuseau horaire", "Net", "Numéro de transaction"]), OTHER_LANGUAGE),
    (known_by(&["Fuso orario", "Netto", "Codice transazione"]), OTHER_LANGUAGE),
];
const MONTHLY: &str = "it is PayPal's monthly statement, which does not say what is completed: download the activity";
const OTHER_LANGUAGE: &str = "it is PayPal's activity in a language that is not read: download it in English or German";
const NO_PAYOUTS: &str = "it is a list of Stripe's transactions that names no payouts: export the report \"Payout reconciliation\", itemised";

const NO_ROWS: &str = "it has no row of a payout";

/// Whether a file of payouts was refused only because it moves no money, as the settlement of an idle period.
#[must_use]
pub fn is_empty(faults: &Faults) -> bool {
    matches!(&faults.0[..], [only] if only.message == NO_ROWS)
}

/// Says which columns a provider's table lacks; `None`: the table is not from a known provider.
pub(crate) fn lacks(opened: &Opened) -> Option<&'static str> {
    LACKING.iter().find(|(columns, _)| columns.fit(opened)).map(|(_, why)| *why)
}

/// Currency of a row. `assumed` is the default for a table without that column.
fn currency_of(row: &Row<'_>, column: &str, assumed: Option<Currency>) -> Option<Currency> {
    let named = row.currency(column);
    if named.is_none() && assumed.is_none() && !row.has(column) {
        row.wrong(column, "no currency is named: say which with --currency USD");
    }
    named.or(assumed)
}

/// Gross amount, fee and net amount of a row. `None`: one of them is faulty, so that their sum says nothing.
fn amounts(row: &Row<'_>, columns: [&str; 3], currency: Currency) -> Option<[i64; 3]> {
    let [gross, fee, net] = columns.map(|column| row.must(column, row.amount(column, currency).map(Some)));
    Some([gross?, fee?, net?])
}

/// Reads a number that names a payout. With `.0` appended, it would be booked as another payout.
fn payout_number(row: &Row<'_>, column: &str) -> Option<String> {
    let number = row.code(column)?;
    if number.strip_suffix(".0").is_some_and(|whole| whole.bytes().all(|byte| byte.is_ascii_digit())) {
        row.wrong(column, format!("{number} was rewritten as a decimal number: import the provider's own file"));
    }
    Some(number)
}

/// Kind of a payout's line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PayoutKind {
    /// Captured for an order.
    Sale,
    /// Paid back for an order.
    Refund,
    /// A fee that belongs to no order.
    Fee,
    /// Taken back because a customer disputes the payment.
    Chargeback,
    /// Repaid because the dispute was won.
    ChargebackReversed,
    /// Held back.
    ReserveHeld,
    /// Paid out of the reserve.
    ReserveReleased,
    /// Anything else. The line's `order` holds the provider's name for the entry.
    Other,
}

/// A line of a payout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PayoutLine {
    /// Line of the file.
    pub line: u64,
    /// Kind.
    pub kind: PayoutKind,
    /// Order id, or the entry's name for [`PayoutKind::Other`]; empty: none.
    pub order: String,
    /// Minor units before fees: positive where the provider pays; never 0.
    pub amount_minor: i64,
    /// Fee that was taken, minor units; negative: given back.
    pub fee_minor: i64,
    /// The provider's reference of the payment; empty: the file has none.
    pub reference: String,
}

/// A payout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payout {
    /// Line of the file on which the payout begins.
    pub line: u64,
    /// The provider's id of the payout.
    pub id: String,
    /// Provider: `Stripe`.
    pub provider: String,
    /// Currency.
    pub currency: Currency,
    /// Day.
    pub date: BusinessDate,
    /// Minor units that reach the bank.
    pub total_minor: i64,
    /// Lines.
    pub lines: Vec<PayoutLine>,
}

/// A row whose kind is not yet checked against its amounts.
#[derive(Clone, Debug)]
struct Moved {
    line: u64,
    kind: PayoutKind,
    /// Order, as the provider has it.
    order: String,
    /// The provider's description, used as the name of a row without a known kind.
    name: String,
    gross_minor: i64,
    fee_minor: i64,
    reference: String,
}

impl Moved {
    fn net_minor(&self) -> i64 {
        self.gross_minor - self.fee_minor
    }

    /// Converts the row to a line; `None`: no money moved.
    fn into_line(self) -> Option<PayoutLine> {
        let Self { line, kind, order, name, gross_minor, fee_minor, reference } = self;
        // A fee by itself.
        let (kind, amount_minor, fee_minor) =
            if gross_minor == 0 { (PayoutKind::Fee, -fee_minor, 0) } else { (kind, gross_minor, fee_minor) };
        let comes_in = match kind {
            PayoutKind::Sale | PayoutKind::ChargebackReversed | PayoutKind::ReserveReleased => Some(true),
            PayoutKind::Refund | PayoutKind::Fee | PayoutKind::Chargeback | PayoutKind::ReserveHeld => Some(false),
            PayoutKind::Other => None,
        };
        let fits = comes_in.is_some_and(|comes_in| comes_in == (amount_minor > 0));
        let kind = if fits { kind } else { PayoutKind::Other };
        let order = match kind {
            PayoutKind::Fee | PayoutKind::ReserveHeld | PayoutKind::ReserveReleased => String::new(),
            PayoutKind::Other => id_of(&name),
            PayoutKind::Sale | PayoutKind::Refund | PayoutKind::Chargeback | PayoutKind::ChargebackReversed => {
                id_of(if order.is_empty() { &name } else { &order })
            }
        };
        (amount_minor != 0).then_some(PayoutLine { line, kind, order, amount_minor, fee_minor, reference })
    }
}

/// Turns a text into a document id. Characters that ids can't contain become dashes.
#[must_use]
pub fn id_of(text: &str) -> String {
    let plain = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '_' | '-' | '/');
    let mut id = String::new();
    for letter in text.trim().chars().map(|letter| if plain(letter) { letter } else { '-' }) {
        let is_left_out =
            if id.is_empty() { !letter.is_ascii_alphanumeric() } else { letter == '-' && id.ends_with('-') };
        if !is_left_out {
            id.push(letter);
        }
    }
    id.truncate(64);
    let id = id.trim_end_matches('-');
    if OrderId::check(id).is_ok() { id.to_owned() } else { "unnamed".to_owned() }
}

/// The number of an order in a text: its last word with a digit (`Invoice 1001`, `Order #1001`).
fn order_in(text: &str) -> String {
    let words = text.split(|letter: char| letter.is_whitespace() || matches!(letter, ',' | ';' | ':' | '(' | ')'));
    let mut words = words.rev().map(|word| word.trim_matches(['#', '.', '"', '\'']));
    words.find(|word| word.bytes().any(|byte| byte.is_ascii_digit())).unwrap_or_default().to_owned()
}

/// Groups rows by payout, and checks each payout's total if the file states one.
struct Payouts {
    provider: &'static str,
    found: BTreeMap<String, Payout>,
    /// Ids in the order of the file.
    order: Vec<String>,
    /// Rows that belong to no payout yet.
    unpaid: usize,
    /// Payouts that the file states without any of their rows.
    without_rows: usize,
    notes: Vec<String>,
    faults: Vec<Fault>,
}

/// Id, currency and day of a row's payout.
struct Of {
    id: String,
    currency: Currency,
    date: BusinessDate,
}

/// A row of a table that lists payouts together with their transactions.
enum Listed {
    /// A row of a payout.
    Paid(Of, Moved),
    /// A row that belongs to no payout yet.
    Unpaid,
    /// The payout itself. Providers differ in the sign of its amount.
    Payout { line: u64, id: String, net_minor: i64 },
}

fn missing_rows(payout: &Payout, stated_minor: i64) -> String {
    let [stated, found] = [stated_minor, payout.total_minor].map(|minor| shown(minor, payout.currency));
    format!("payout {} is {stated}, and its rows come to {found}: rows are missing", payout.id)
}

impl Payouts {
    fn new(provider: &'static str) -> Self {
        Self {
            provider,
            found: BTreeMap::new(),
            order: Vec::new(),
            unpaid: 0,
            without_rows: 0,
            notes: Vec::new(),
            faults: Vec::new(),
        }
    }

    fn add(&mut self, of: Of, moved: Moved) {
        let Of { id, currency, date } = of;
        let id = id_of(&id);
        let begins = || Payout {
            line: moved.line,
            id: id.clone(),
            provider: self.provider.to_owned(),
            currency,
            date,
            total_minor: 0,
            lines: Vec::new(),
        };
        if !self.found.contains_key(&id) {
            self.order.push(id.clone());
        }
        let payout = self.found.entry(id.clone()).or_insert_with(begins);
        if payout.currency != currency {
            let message = format!("the row is in {currency}, and payout {id} in {}", payout.currency);
            self.faults.push(Fault::line(moved.line, message));
            return;
        }
        payout.total_minor = payout.total_minor.saturating_add(moved.net_minor());
        payout.lines.extend(moved.into_line());
    }

    /// Adds the rows, each with the day of its transaction. Checks each payout against the row that states its total, or else against the edges of
    /// the export. `is_by_date`: this kind of export selects transactions by their own dates, unless it is of a single payout.
    fn add_all(&mut self, rows: impl Iterator<Item = (Option<BusinessDate>, Listed)>, is_by_date: bool) {
        let mut stated: BTreeMap<String, (u64, i64)> = BTreeMap::new();
        let mut span = Span::default();
        for (day, row) in rows {
            span.add_day(day);
            match row {
                Listed::Paid(of, moved) => {
                    span.add_paid(moved.kind == PayoutKind::Sale, day, of.date);
                    self.add(of, moved);
                }
                Listed::Unpaid => self.unpaid += 1,
                // Without ids, the payouts of a day are one.
                Listed::Payout { line, id, net_minor } => {
                    let (_, sum) = stated.entry(id_of(&id)).or_insert((line, 0));
                    *sum = sum.saturating_add(net_minor);
                }
            }
        }
        let (edge_of, has_several) = (span.edges(), self.found.len() > 1);
        for (id, (line, net_minor)) in &stated {
            let payout = self.found.get(id);
            let size = net_minor.saturating_abs();
            let total_minor = if payout.is_some_and(|payout| payout.total_minor < 0) { -size } else { size };
            // Nearly every export begins within a payout. That is no reason to refuse its other payouts.
            let is_cut =
                |payout: &&Payout| payout.total_minor != total_minor && edge_of(payout.date) == Some(Edge::Start);
            if let Some(payout) = payout.filter(is_cut).filter(|_| has_several) {
                let (missing, why) = (missing_rows(payout, total_minor), span.why(Edge::Start));
                self.notes.push(format!("left out, {missing}, because {why}"));
                self.found.remove(id);
            } else {
                self.states(*line, id, total_minor);
            }
        }
        let is_by_date = is_by_date && (has_several || self.unpaid + self.without_rows > 0);
        let mut unsure = Vec::new();
        for payout in self.order.iter().filter(|id| !stated.contains_key(*id)).filter_map(|id| self.found.get(id)) {
            match edge_of(payout.date) {
                Some(edge) if is_by_date || span.is_at_month(edge) => {
                    self.notes.push(edges::incomplete(&payout.id, &span.why(edge)));
                }
                Some(_) => unsure.push(payout.id.as_str()),
                None => {}
            }
        }
        if !unsure.is_empty() {
            self.notes.push(format!(
                "the file states no total for {}: if it was exported by transaction date, rows may be missing",
                unsure.join(", ")
            ));
        }
    }

    /// Checks a payout against the total that the file states.
    fn states(&mut self, line: u64, id: &str, stated_minor: i64) {
        let Some(payout) = self.found.get(&id_of(id)) else {
            self.without_rows += 1;
            return;
        };
        if payout.total_minor != stated_minor {
            self.faults.push(Fault::line(line, missing_rows(payout, stated_minor)));
        }
    }

    fn finish(mut self, title: &str, table: &Table) -> Result<Understood, Faults> {
        if !self.faults.is_empty() {
            return Err(Faults(self.faults));
        }
        let found = self.order.iter().filter_map(|id| self.found.remove(id));
        // One that has nothing but rows of 0 moved nothing.
        let payouts: Vec<Payout> = found.filter(|payout| !payout.lines.is_empty()).collect();
        if payouts.is_empty() && self.without_rows > 0 {
            let why = "it lists payouts, but no row that belongs to one: they were made by hand, or their rows are of earlier days";
            return Err(Fault::file(why).into());
        }
        if payouts.is_empty() && self.unpaid == 0 && self.notes.is_empty() {
            return Err(Fault::file(NO_ROWS).into());
        }
        let understood = Understood::new(title, Content::Payouts(payouts));
        let mut understood = understood
            .note(self.unpaid, format_args!("left out, not paid out yet"))
            .note(self.without_rows, format_args!("left out, payouts of which the file names no rows"));
        understood.notes.extend(self.notes);
        understood.notes.extend(table.notes().iter().cloned());
        Ok(understood)
    }
}
