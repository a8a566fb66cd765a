//! The parts of a match: as forms carry them, and as people read them.

use kit::web::problem::is_generated;
use kit::web::request::Visitor;
use maud::{Html, html};
use serde::{Deserialize, Serialize};
use stockmesh_proto::feed::v1::{BankLinePart, BankPartKind as Kind};
use stockmesh_proto::finance::v1::{BankAccountLine, BankItem};

use super::texts as say;
use crate::bookkeeping::Chart;
use crate::reports::{account_name, tax_rate};

/// `document_kind` of an order that has yet to hear of its payment.
pub const UNPAID_ORDER: &str = "order";
/// Most characters of a rule's text.
const MAX_RULE: usize = 60;
/// Accounts that no money is paid to or from, or that another kind of part settles.
const INTERNAL: &str = "AccountsReceivable AccumulatedDepreciation Bank CardClearing CashClearing CreditLossAllowance Depreciation \
    GoodsToCustomers InputTax InternalUse InventoryAllowance Shrinkage TillClearing TransferClearing TransitLoss UnappliedCash UndeliveredSales WriteDown WriteOff";
/// Words that banks put on lines of any party.
const BANK_WORDS: &str = "AT BACS BILL CARD CREDIT DD DEBIT DIRECT FASTER FROM FPI FPO ORDER PAYMENT POS PURCHASE REF SO STANDING TFR TO TRANSFER";
const MONTHS: [&str; 12] = [
    "JANUARY",
    "FEBRUARY",
    "MARCH",
    "APRIL",
    "MAY",
    "JUNE",
    "JULY",
    "AUGUST",
    "SEPTEMBER",
    "OCTOBER",
    "NOVEMBER",
    "DECEMBER",
];

/// A part. Its fields have short names in forms, which carry hundreds of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    #[serde(rename = "k")]
    kind: i32,
    pub id: String,
    #[serde(rename = "m")]
    pub minor: i64,
    #[serde(rename = "r")]
    pub rate_ppm: u32,
    #[serde(rename = "d")]
    date: String,
    #[serde(rename = "o")]
    pub pays_order: bool,
}

impl Part {
    pub fn new(kind: Kind, id: &str, minor: i64) -> Self {
        Self { kind: kind.into(), id: id.to_owned(), minor, ..Self::default() }
    }

    pub fn of(item: &BankItem) -> Self {
        let BankLinePart { kind, id, amount_minor: minor, tax_rate_ppm: rate_ppm, date } =
            item.part.clone().unwrap_or_default();
        Self { kind, id, minor, rate_ppm, date, pays_order: item.document_kind == UNPAID_ORDER }
    }

    pub fn kind(&self) -> Kind {
        Kind::try_from(self.kind).unwrap_or_default()
    }

    pub fn has_same_subject(&self, other: &Self) -> bool {
        let is_refund = |part: &Self| matches!(part.kind(), Kind::Order | Kind::Prepayment) && part.minor < 0;
        (self.kind, &self.id, &self.date, is_refund(self)) == (other.kind, &other.id, &other.date, is_refund(other))
    }

    pub fn wire(&self) -> BankLinePart {
        let Self { kind, id, minor: amount_minor, rate_ppm: tax_rate_ppm, date, .. } = self.clone();
        BankLinePart { kind, id, amount_minor, tax_rate_ppm, date }
    }

    pub fn item(&self) -> BankItem {
        BankItem { part: Some(self.wire()), ..BankItem::default() }
    }
}

/// A line with its parts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Match {
    pub statement: String,
    pub line: u32,
    pub parts: Vec<Part>,
}

impl Match {
    pub fn of(line: &BankAccountLine, parts: Vec<Part>) -> Self {
        Self { statement: line.statement_id.clone(), line: line.line, parts }
    }
}

pub fn encoded(value: &impl Serialize) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

pub fn text(line: &BankAccountLine) -> &str {
    if line.text.is_empty() { &line.reference } else { &line.text }
}

pub fn title(visitor: &Visitor, item: &BankItem) -> String {
    let (part, BankItem { party, number, document_kind, .. }) = (Part::of(item), item);
    // Finance falls back on the customer's reference, which means nothing to people.
    let customer = if is_generated(party) { "" } else { party };
    match part.kind() {
        Kind::Document if document_kind == "payment" => say::payment_to(party),
        Kind::Document if document_kind == "payout" => say::payout_from(party),
        Kind::Document if document_kind == "voucher" => say::recorded_payment(customer, part.minor > 0),
        Kind::Document | Kind::Unspecified => say::document(document_kind).to_owned(),
        Kind::Bill => say::bill(number, party, part.minor > 0),
        Kind::Invoice => say::invoice(if number.is_empty() { &part.id } else { number }, customer),
        Kind::Customer => say::credit(customer, part.minor > 0),
        Kind::CardTakings => say::card_takings(&visitor.locale.site(&part.id)),
        Kind::Cash => say::cash(&visitor.locale.site(&part.id)),
        Kind::Transfer => say::transfer(&part.id, part.minor > 0),
        Kind::VatReturn => say::document("vat").to_owned(),
        Kind::Account => account_name(visitor, &part.id),
        Kind::Prepayment => say::order(&part.id, party),
        Kind::Order => say::order_money(&part.id, part.minor > 0),
        Kind::Journal => say::JOURNAL.to_owned(),
    }
}

/// The item's day, state or rate of VAT; may be empty.
pub fn detail(visitor: &Visitor, item: &BankItem) -> String {
    let part = Part::of(item);
    match part.kind() {
        Kind::Account if part.rate_ppm > 0 => say::with_vat(&tax_rate(part.rate_ppm)),
        Kind::CardTakings if part.date.is_empty() => say::EARLIER_DAYS.to_owned(),
        Kind::CardTakings => visitor.locale.day(&part.date),
        Kind::Bill if item.document_kind == "in-payment" => say::IN_PAYMENT.to_owned(),
        Kind::Bill if item.document_kind == "on-hold" => say::ON_HOLD.to_owned(),
        Kind::Document | Kind::Bill | Kind::Order => visitor.locale.day(&item.date),
        Kind::Prepayment if !item.number.is_empty() => say::due(&item.number),
        _ => String::new(),
    }
}

/// A match in a few rows: the days of one site's card takings share one.
pub fn summary(visitor: &Visitor, items: &[BankItem], currency: &str) -> Html {
    let mut rows: Vec<Vec<&BankItem>> = Vec::new();
    for (item, part) in items.iter().map(|item| (item, Part::of(item))) {
        let is_of_site =
            |other: Part| other.kind() == Kind::CardTakings && (other.kind, &other.id) == (part.kind, &part.id);
        match rows.iter_mut().find(|row| is_of_site(Part::of(row[0]))) {
            Some(row) => row.push(item),
            None => rows.push(vec![item]),
        }
    }
    html! {
        @for row in &rows {
            @let (first, last) = (detail(visitor, row[0]), detail(visitor, row[row.len() - 1]));
            @let minor = row.iter().map(|item| Part::of(item).minor).sum::<i64>();
            p.part {
                span { (title(visitor, row[0])) " " span.quiet { @if first == last { (first) } @else { (say::days(&first, &last)) } } }
                @if items.len() > 1 { " " span { (visitor.locale.money(minor, currency)) } }
            }
        }
    }
}

/// The accounts that a line may be posted to, by their names in the reports, in the order of [`say::GROUPS`].
pub fn accounts(visitor: &Visitor, chart: &Chart) -> Vec<(String, String)> {
    let is_internal =
        |account: &str| account.split(':').nth(1).is_some_and(|name| INTERNAL.split(' ').any(|known| known == name));
    let is_offered = |account: &&String| !is_internal(account);
    let mut accounts: Vec<_> = chart
        .accounts
        .iter()
        .filter(is_offered)
        .map(|account| (account.clone(), account_name(visitor, account)))
        .collect();
    accounts.sort_by_cached_key(|(account, name)| {
        (say::GROUPS.iter().position(|(root, _)| account.starts_with(root)), name.clone())
    });
    accounts
}

/// The options of a choice of accounts.
pub fn account_options(accounts: &[(String, String)], chosen: &str) -> Html {
    html! {
        option value="" { (say::CHOOSE) }
        @for (root, label) in say::GROUPS {
            optgroup label=(label) {
                @for (account, name) in accounts.iter().filter(|(account, _)| account.starts_with(root)) {
                    option value=(account) selected[account == chosen] { (name) }
                }
            }
        }
    }
}

/// The part of a line's text that similar lines will have too: its longest run of words without a number or a month.
pub fn rule_text(text: &str) -> String {
    let is_month = |word: &str| word.len() > 2 && MONTHS.iter().any(|month| month.starts_with(&word.to_uppercase()));
    let words: Vec<&str> = text.split_whitespace().collect();
    let runs = words.split(|word| word.contains(|letter: char| letter.is_ascii_digit()) || is_month(word));
    let says_more =
        |run: &&[&str]| run.iter().any(|word| BANK_WORDS.split(' ').all(|known| !known.eq_ignore_ascii_case(word)));
    runs.rev()
        .filter(says_more)
        .map(|run| run.join(" "))
        .max_by_key(String::len)
        .unwrap_or_default()
        .chars()
        .take(MAX_RULE)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_leaves_out_what_changes_from_month_to_month() {
        let texts = ["DD BRITISH GAS 8831920 MAR", "RENT MARCH 2027", "0042", "CARD PAYMENT TO 4 SEASONS CAFE"];
        assert_eq!(texts.map(rule_text), ["DD BRITISH GAS", "RENT", "", "SEASONS CAFE"]);
    }
}
