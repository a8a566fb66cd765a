//! Control totals of a migration. The sums of the imported files are compared with three figures: the totals that people read off the old system, the
//! balances of the old books, and the balances of the new books.
//!
//! Must not know: documents, services.

use std::collections::BTreeMap;

use rust_decimal::prelude::ToPrimitive;
use stockmesh_proto::finance::v1::AccountBalance;
use stockmesh_sheets::stock::minor_of;
use stockmesh_types::Currency;

use super::books::{self, Explained, Side};
use super::pieces::Part;
use super::rows::TypedTotal;
use super::{Finding, Known, Matter, Piece, Settings, Tables, plain};

/// A total.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Total {
    /// Name, as people type it.
    pub name: &'static str,
    /// Site, customer or supplier; empty: all of them.
    pub of: String,
    /// Currency; `None`: it counts rows or units.
    pub currency: Option<Currency>,
    /// Sum of the files; minor units of an amount.
    pub files: i64,
    /// The total that a person typed.
    pub typed: Option<i64>,
    /// Balance of the old books.
    pub old_books: Option<i64>,
    /// Balance of the books now.
    pub books: Option<i64>,
}

impl Total {
    /// The files' sum minus the old system's figure, if that is known.
    #[must_use]
    pub fn difference(&self) -> Option<i64> {
        let off = |other: Option<i64>| other.map(|other| self.files - other);
        off(self.typed).filter(|off| *off != 0).or(off(self.old_books)).or(off(self.typed))
    }
}

/// Names in the order of the report.
const NAMES: [&str; 15] = [
    "items",
    "prices",
    "customers",
    "stock units",
    "stock value",
    "purchase orders",
    "purchase order value",
    "orders",
    "order value",
    "deposits",
    "receivables",
    "payables",
    "gift cards",
    "gift card balances",
    "trial balance",
];

/// The total that each account's balance is compared with.
const OF_ACCOUNTS: [(Explained, &str); 5] = [
    (Explained::Stock, "stock value"),
    (Explained::Deposits, "deposits"),
    (Explained::Receivables, "receivables"),
    (Explained::Payables, "payables"),
    (Explained::GiftCards, "gift card balances"),
];

/// Sums by index of the name, part and currency.
#[derive(Default)]
struct Sums(BTreeMap<(usize, String, Option<Currency>), i64>);

impl Sums {
    /// Adds to the grand total and to a part's total.
    fn add(&mut self, name: &str, part: &str, currency: Option<Currency>, amount: i64) {
        let at = NAMES.iter().position(|known| *known == name).unwrap_or(NAMES.len() - 1);
        *self.0.entry((at, String::new(), currency)).or_default() += amount;
        if !part.is_empty() {
            *self.0.entry((at, part.to_owned(), currency)).or_default() += amount;
        }
    }
}

fn count(sums: &mut Sums, name: &str, rows: usize) {
    if rows > 0 {
        sums.add(name, "", None, i64::try_from(rows).unwrap_or(i64::MAX));
    }
}

fn sums(tables: &Tables, pieces: &[Piece], settings: &Settings) -> Sums {
    let mut sums = Sums::default();
    let currency = |code: &str| Currency::new(code).ok();
    count(&mut sums, "items", tables.items.len());
    count(&mut sums, "prices", tables.prices.len());
    count(&mut sums, "customers", tables.customers.len());
    for at in &tables.stock {
        let cost = at.row.line.cost.clone().unwrap_or_default();
        sums.add("stock units", &at.row.node, None, at.row.line.quantity);
        sums.add("stock value", &at.row.node, currency(&cost.currency_code), cost.minor);
    }
    for piece in pieces {
        match &piece.part {
            Part::PurchaseOrder(order) => {
                let cost = order.lines.iter().map(|line| line.cost_minor).sum();
                sums.add("purchase orders", "", None, 1);
                sums.add("purchase order value", &order.supplier, currency(&order.currency_code), cost);
            }
            Part::Order(request) => {
                let Some(order) = &request.order else { continue };
                let minor = stockmesh_proto::prices::order_total_minor(order);
                sums.add("orders", "", None, 1);
                sums.add("order value", "", currency(&order.currency_code), minor);
            }
            Part::Paid(voucher) => {
                let minor = voucher.lines.iter().map(|line| line.amount_minor - line.tax_minor).sum();
                sums.add("deposits", "", currency(&voucher.currency_code), minor);
            }
            _ => {}
        }
    }
    for at in &tables.invoices {
        let name = if at.row.is_payable { "payables" } else { "receivables" };
        sums.add(name, &at.row.party, Some(at.row.currency), at.row.open_minor);
    }
    count(&mut sums, "gift cards", tables.gift_cards.len());
    for balance in tables.gift_cards.iter().filter_map(|at| at.row.balance.as_ref()) {
        sums.add("gift card balances", "", currency(&balance.currency_code), balance.minor);
    }
    if !tables.balances.is_empty() {
        let all = tables.balances.iter().map(|at| at.row.minor).sum();
        sums.add("trial balance", "", Some(settings.currency), all);
    }
    sums
}

/// Balances of the old books, grouped by the file that itemises them.
fn explained(tables: &Tables, settings: &Settings, known: &Known) -> BTreeMap<Explained, i64> {
    let mut found = BTreeMap::new();
    for at in &tables.balances {
        if let Ok(Side::Explained(explained)) = books::side(&at.row.account, settings, &known.accounts) {
            *found.entry(explained).or_default() += explained.sign() * at.row.minor;
        }
    }
    found
}

/// An account's current balance, over all its sub-accounts or for just one.
fn balance(known: &Known, account: &str, part: &str, currency: Currency) -> i64 {
    let is_of = |balance: &&AccountBalance| {
        let rest = balance.account.strip_prefix(account).unwrap_or("-");
        let of_part = if part.is_empty() {
            rest.is_empty() || rest.starts_with(':')
        } else {
            rest.strip_prefix(':').is_some_and(|rest| rest.eq_ignore_ascii_case(part))
        };
        balance.currency_code == currency.code() && of_part
    };
    known.balances.iter().filter(is_of).map(|balance| balance.debit_minor - balance.credit_minor).sum()
}

fn in_books(known: &Known, name: &str, part: &str, currency: Option<Currency>) -> Option<i64> {
    let currency = currency.filter(|_| !known.balances.is_empty())?;
    if name == "trial balance" {
        return Some(balance(known, books::OPENING, "", currency));
    }
    let (explained, _) = OF_ACCOUNTS.iter().find(|(_, of)| *of == name)?;
    let by_part = matches!(explained, Explained::Stock);
    if !part.is_empty() && !by_part {
        return None;
    }
    let minor = explained.sign() * balance(known, explained.account(), part, currency);
    let beside = match explained {
        Explained::Receivables => balance(known, books::CREDITS, "", currency),
        // Tax that was declared on deposits is an asset until their orders are sent.
        Explained::Deposits => -balance(known, "Assets:VatOnDeposits", "", currency),
        Explained::Stock | Explained::Payables | Explained::GiftCards => 0,
    };
    Some(minor + beside)
}

/// Attaches a typed total to the computed total that it names.
fn hold(totals: &mut [Total], typed: &TypedTotal, settings: &Settings) -> Result<(), String> {
    let TypedTotal { total: name, of, amount } = typed;
    let Some(known) = NAMES.iter().find(|known| plain(known) == plain(name)) else {
        return Err(format!("there is no total {name:?}: there are {}", NAMES.join(", ")));
    };
    let is_same = |total: &Total| {
        let of = if known.starts_with("stock") && !of.is_empty() { settings.site(of) } else { of.clone() };
        let fits = total.currency.is_none_or(|currency| currency == settings.currency);
        total.name == *known && total.of.eq_ignore_ascii_case(&of) && fits
    };
    let Some(total) = totals.iter_mut().find(|total| is_same(total)) else {
        return Err(format!("no file has {known} of {of:?}"));
    };
    total.typed = match total.currency {
        Some(currency) => minor_of(*amount, currency),
        None => amount.to_i64(),
    };
    Ok(())
}

/// Computes all totals, and reports typed totals that match none.
#[must_use]
pub fn totals(tables: &Tables, pieces: &[Piece], settings: &Settings, known: &Known) -> (Vec<Total>, Vec<Finding>) {
    let of_accounts = explained(tables, settings, known);
    let old_books = |name: &str, of: &str, currency: Option<Currency>| {
        if name == "trial balance" {
            return Some(0);
        }
        let (explained, _) = OF_ACCOUNTS.iter().find(|(_, known)| *known == name)?;
        of_accounts.get(explained).copied().filter(|_| of.is_empty() && currency == Some(settings.currency))
    };
    let total = |((at, of, currency), files): ((usize, String, Option<Currency>), i64)| Total {
        name: NAMES[at],
        typed: None,
        old_books: old_books(NAMES[at], &of, currency),
        books: in_books(known, NAMES[at], &of, currency),
        of,
        currency,
        files,
    };
    let mut totals: Vec<Total> = sums(tables, pieces, settings).0.into_iter().map(total).collect();
    // An account that no file explains is a difference as well.
    for (explained, name) in OF_ACCOUNTS {
        let minor = of_accounts.get(&explained).copied().unwrap_or_default();
        if minor != 0 && !totals.iter().any(|total| total.name == name) {
            let currency = Some(settings.currency);
            let books = in_books(known, name, "", currency);
            totals.push(Total {
                name,
                of: String::new(),
                currency,
                files: 0,
                typed: None,
                old_books: Some(minor),
                books,
            });
        }
    }
    let mut found = Vec::new();
    for at in &tables.totals {
        if let Err(why) = hold(&mut totals, &at.row, settings) {
            found.push(Finding::new(Matter::Missing, at.place, why));
        }
    }
    (totals, found)
}
