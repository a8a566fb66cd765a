//! Divides the ledger accounts of an old system into two groups, for a migration. The balances of one group are posted in a journal. The other
//! balances are "explained": other files itemise them.
//!
//! Stock, receivables, payables, gift cards and deposits are imported as documents, each posted against the opening balances account. The journal
//! imports all other accounts, so the opening balances account ends at zero when the files agree.
//!
//! Must not know: rows of files, how documents are built.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::JournalLine;
use stockmesh_proto::finance::v1::ChartAccount;

use super::{Settings, plain};

/// Offset account for everything that predates the books.
pub const OPENING: &str = "Equity:OpeningBalances";
/// Customer money that belongs to no order.
pub const CREDITS: &str = "Liabilities:UnappliedCash";

/// Balances that files itemise row by row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Explained {
    /// Stock.
    Stock,
    /// Open invoices to customers.
    Receivables,
    /// Open invoices of suppliers.
    Payables,
    /// Gift cards.
    GiftCards,
    /// Payments for orders that are open.
    Deposits,
}

/// The name in the settings and the ledger account of each explained balance.
const EXPLAINED: [(&str, &str, Explained); 5] = [
    ("stock", "Assets:Inventory", Explained::Stock),
    ("receivables", "Assets:AccountsReceivable", Explained::Receivables),
    ("payables", "Liabilities:AccountsPayable", Explained::Payables),
    ("giftcards", "Liabilities:GiftCards", Explained::GiftCards),
    ("deposits", "Liabilities:CustomerDeposits", Explained::Deposits),
];

/// Where an account of the old books maps to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Side {
    /// This account of the books.
    Books(String),
    /// A file itemises the balance.
    Explained(Explained),
}

fn is_of(account: &str, name: &str) -> bool {
    account.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'))
}

impl Explained {
    /// The ledger account, without its sub-account segments.
    pub fn account(self) -> &'static str {
        EXPLAINED.iter().find(|(.., explained)| *explained == self).map_or("", |(_, account, _)| account)
    }

    /// 1 for debits, -1 for credits.
    pub fn sign(self) -> i64 {
        if self.account().starts_with("Assets") { 1 } else { -1 }
    }
}

/// Maps an account of the old books.
///
/// # Errors
/// A human-readable reason: the account has no mapping, or maps to an account that journals may not post to.
pub fn side(old: &str, settings: &Settings, chart: &[ChartAccount]) -> Result<Side, String> {
    let Some(name) = settings.account(old) else {
        return Err(format!(
            "account {old} has no place in the books: name its account under [accounts] of the settings"
        ));
    };
    let word = plain(name);
    if let Some((.., explained)) = EXPLAINED.iter().find(|(known, account, _)| *known == word || is_of(name, account)) {
        return Ok(Side::Explained(*explained));
    }
    if chart.is_empty() {
        return Ok(Side::Books(name.to_owned()));
    }
    match chart.iter().filter(|line| is_of(name, &line.name)).max_by_key(|line| line.name.len()) {
        None => Err(format!("the books have no account {name}: `stockmesh-finance journals chart` lists them")),
        Some(line) if !line.manual => {
            Err(format!("{name} is kept by its documents alone: name another account for {old}"))
        }
        Some(line) if line.name == name && !matches!(line.kept_by.as_str(), "" | "any" | "nothing") => {
            Err(format!("{name} is kept by {}: name it as well, like {name}:Main", line.kept_by))
        }
        Some(_) => Ok(Side::Books(name.to_owned())),
    }
}

/// Journal lines that import these balances, with the offsetting line.
pub fn journal(balances: impl IntoIterator<Item = (String, i64)>) -> Vec<JournalLine> {
    let mut sums: BTreeMap<String, i64> = BTreeMap::new();
    for (account, minor) in balances {
        *sums.entry(account).or_default() += minor;
    }
    let rest: i64 = -sums.values().sum::<i64>();
    *sums.entry(OPENING.to_owned()).or_default() += rest;
    let lines = sums.into_iter().filter(|(_, minor)| *minor != 0);
    lines.map(|(account, amount_minor)| JournalLine { account, amount_minor, ..JournalLine::default() }).collect()
}
