//! Saved choices for imports, such as who owns an account number, which item a name stands for, and what a column means. People make each choice
//! once, and save it in a file.
//!
//! The desk and finance both read files, and use the same choices. The choices contain no amounts, and nothing personal.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stockmesh_tables::{Columns, Fault};
use stockmesh_types::gtin::spellings;

/// All saved choices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Kept {
    /// Prefix for the shop's order numbers, for when several shops use the same numbers.
    pub order_prefix: String,
    /// Accounts of banks, by their number as statements write it, without blanks.
    pub accounts: BTreeMap<String, Paid>,
    /// Accounts that payment providers pay to, by provider (`Stripe`).
    pub providers: BTreeMap<String, Paid>,
    /// Suppliers, by their tax number, or by their name.
    pub suppliers: BTreeMap<String, Supplier>,
    /// Items, by the name, number or barcode that other systems use.
    pub items: BTreeMap<String, String>,
    /// Layouts of banks' tables, by display name.
    pub tables: BTreeMap<String, BankTable>,
}

/// Account of a legal entity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Paid {
    /// Legal entity.
    pub entity: String,
    /// Last part of the bank's account: `Main` for `Assets:Bank:Main`.
    #[serde(default)]
    pub bank: String,
}

/// A supplier.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Supplier {
    /// Reference, as purchase orders have it.
    pub supplier: String,
    /// Legal entity that the supplier bills; empty: given with each import.
    #[serde(default)]
    pub entity: String,
    /// Account for lines that are on no purchase order; empty: given with each import.
    #[serde(default)]
    pub account: String,
}

/// Columns of a bank's table, by their names in its heading. An empty name means that the table has no such column.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct BankTable {
    /// Day of booking.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub date: String,
    /// Amount; negative for outgoing money.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub amount: String,
    /// Outgoing amount, where it has a column of its own. With `amount` and without `credit`: a fee that is taken in addition.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub debit: String,
    /// Incoming amount, likewise. With `amount`, `debit` and `credit` may name one column, whose marks say which of the two a row is.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub credit: String,
    /// Balance after the row.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub balance: String,
    /// Currency.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub currency: String,
    /// Number of the account.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub account: String,
    /// Reference of the payment.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reference: String,
    /// Whether the entry is booked.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub state: String,
    /// Texts, in the order in which they are put together.
    pub text: Vec<String>,
}

impl Kept {
    /// Reads the file (TOML or JSON).
    ///
    /// # Errors
    /// The fault with its line.
    pub fn read(bytes: Vec<u8>) -> Result<Self, Fault> {
        stockmesh_tables::document(bytes)
    }

    /// Returns the item of the first known name in `names`. A barcode is known in each of its lengths.
    #[must_use]
    pub fn item<'a>(&'a self, names: &[&str]) -> Option<&'a str> {
        let spelled = |name: &str| spellings(name).iter().find_map(|spelling| self.items.get(spelling));
        names.iter().find_map(|name| self.items.get(name.trim()).or_else(|| spelled(name.trim()))).map(String::as_str)
    }

    /// Id of an order in the network, by its number in the shop.
    #[must_use]
    pub fn order_id(&self, number: &str) -> String {
        format!("{}{}", self.order_prefix, number.trim().trim_start_matches('#'))
    }
}

impl BankTable {
    /// Builds a layout from (field, column) pairs, as given on a command line. The fields `sign` and `fee` are stored in `debit` and `credit`.
    ///
    /// # Errors
    /// A field is not known, or date or amount is missing.
    pub fn of<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Result<Self, String> {
        let mut table = Self::default();
        let (mut sign, mut fee) = (String::new(), String::new());
        for (field, column) in pairs {
            let place = match field {
                "sign" => &mut sign,
                "fee" => &mut fee,
                "date" => &mut table.date,
                "amount" => &mut table.amount,
                "debit" => &mut table.debit,
                "credit" => &mut table.credit,
                "balance" => &mut table.balance,
                "currency" => &mut table.currency,
                "account" => &mut table.account,
                "reference" => &mut table.reference,
                "state" => &mut table.state,
                "text" => {
                    table.text.push(column.to_owned());
                    continue;
                }
                other => {
                    let all =
                        "date, amount, sign, fee, debit, credit, balance, currency, account, reference, state, text";
                    return Err(format!("{other:?} is none of {all}"));
                }
            };
            column.clone_into(place);
        }
        if table.date.is_empty() || (table.amount.is_empty() && (table.debit.is_empty() || table.credit.is_empty())) {
            return Err("name the columns of date and amount, or of debit and credit".to_owned());
        }
        if !sign.is_empty() || !fee.is_empty() {
            if !table.debit.is_empty() || !table.credit.is_empty() || !(sign.is_empty() || fee.is_empty()) {
                return Err("name amount with either sign or fee, and without debit and credit".to_owned());
            }
            table.debit = if sign.is_empty() { fee } else { sign.clone() };
            table.credit = sign;
        }
        Ok(table)
    }

    /// Calls `work` with the layout's columns, all of which are required.
    pub(crate) fn with_columns<T>(&self, work: impl FnOnce(&Columns<'_>) -> T) -> T {
        let Self { date, amount, debit, credit, balance, currency, account, reference, state, text } = self;
        fn named<'a>(columns: &[&'a String]) -> Vec<&'a str> {
            columns.iter().map(|column| column.as_str()).filter(|column| !column.is_empty()).collect()
        }
        let mut needed = named(&[date, amount, debit, credit, balance, currency, account, reference, state]);
        needed.dedup();
        needed.extend(text.iter().map(String::as_str));
        let (numbers, dates) = (named(&[amount, debit, credit, balance]), named(&[date]));
        work(&Columns { needed: &needed, optional: &[], numbers: &numbers, dates: &dates })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_choices_is_read_and_mistakes_are_told() {
        let text = "order_prefix = \"SH-\"\n[accounts.NL26VAYB8060476890]\nentity = \"nl\"\nbank = \"Main\"\n\
                    [items]\n\"Mug, blue\" = \"MUG-1\"\n[tables.ours]\ndate = \"Day\"\namount = \"Sum\"\ntext = [\"Words\"]\n";
        let kept = Kept::read(text.into()).unwrap();
        assert_eq!((kept.item(&["", "Mug, blue"]), kept.order_id("#1001").as_str()), (Some("MUG-1"), "SH-1001"));
        let pairs = [("date", "Day"), ("amount", "Sum"), ("text", "Words")];
        assert_eq!(kept.tables.get("ours"), BankTable::of(pairs).ok().as_ref());
        let wrong = Kept::read("[acounts.X]\nentity = \"nl\"\n".into()).unwrap_err().to_string();
        assert!(wrong.contains("acounts"), "{wrong}");
        for (pairs, wrong) in
            [(vec![("day", "Day")], "\"day\" is none of date"), (vec![("date", "Day")], "name the columns")]
        {
            assert!(BankTable::of(pairs).unwrap_err().starts_with(wrong));
        }
    }
}
