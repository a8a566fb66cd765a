//! The choices of the forms: legal entities, currencies, banks and accounts.
//!
//! Must not know: any form.

use std::collections::BTreeSet;

use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Editor, Field, Hit};
use maud::{Html, html};
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::{GetTrialBalanceRequest, ListChartRequest};
use stockmesh_types::{Currency, Reject};

use super::finance::read;
use super::names::other_entity;
use super::{lists, texts as say};

pub(crate) const ENTITY: Field = lists::ENTITY.datalist("entities");
pub(crate) const CURRENCY: Field = lists::CURRENCY;
pub(super) const BANK: Field =
    Field::text("bank", say::BANK_ACCOUNT).datalist("banks").max_length(64).hint(say::BANK_HINT);

const ALL_BANKS: &str = "Assets:Bank";
const BANKS: &str = "Assets:Bank:";
/// Name of the bank while the books have none.
const FIRST_BANK: &str = "Main";
/// Most accounts that a picker offers.
const MAX_HITS: usize = 20;

/// The choices that the books offer.
#[derive(Default)]
pub(crate) struct Chart {
    entities: BTreeSet<String>,
    banks: BTreeSet<String>,
    /// Currency with the largest turnover.
    currency: Option<String>,
    /// Accounts that people may post to.
    pub accounts: BTreeSet<String>,
    /// Beginnings of the accounts that people may add, such as `Expenses:Rent:`.
    parents: Vec<String>,
}

impl Chart {
    /// Empty while finance does not answer, so that a form still shows what was typed.
    pub async fn load(visitor: &Visitor) -> Self {
        let client = visitor.client();
        let (chart, trial) = tokio::join!(
            read!(client, JournalServiceClient::list_chart, ListChartRequest {}),
            read!(client, LedgerServiceClient::get_trial_balance, GetTrialBalanceRequest::default()),
        );
        let (chart, sites) = (chart.unwrap_or_default(), visitor.desk.sites.all());
        let mut found = Self::default();
        for account in chart.accounts.into_iter().filter(|account| account.manual) {
            let name = account.name;
            found.parents.extend((account.kept_by != "nothing").then(|| format!("{name}:")));
            match account.kept_by.as_str() {
                "nothing" | "any" => found.accounts.extend([name]),
                "node" => found.accounts.extend(sites.iter().map(|site| format!("{name}:{}", account_part(&site.id)))),
                _ => {}
            }
        }
        let balances = trial.unwrap_or_default().balances;
        found.currency = balances.iter().max_by_key(|one| one.debit_minor).map(|one| one.currency_code.clone());
        // Statements and payments use a named account, so a posting to their parent would never be reconciled.
        let is_parent_used = balances.iter().any(|balance| balance.account == ALL_BANKS);
        for balance in balances {
            found.entities.insert(balance.entity);
            found.banks.extend(balance.account.strip_prefix(BANKS).map(str::to_owned));
            if found.may_add(&balance.account) {
                found.accounts.insert(balance.account);
            }
        }
        if found.entities.is_empty() {
            found.entities.extend(chart.entities);
        }
        if !is_parent_used && found.accounts.remove(ALL_BANKS) && found.banks.is_empty() {
            found.accounts.insert(format!("{BANKS}{FIRST_BANK}"));
        }
        found
    }

    fn may_add(&self, account: &str) -> bool {
        self.parents.iter().any(|parent| account.len() > parent.len() && account.starts_with(parent.as_str()))
    }

    pub fn first_entity(&self) -> String {
        self.entities.first().cloned().unwrap_or_default()
    }

    /// [`ENTITY`], hidden while the business is its only legal entity.
    pub fn entity_field(&self) -> Field<'static> {
        let is_alone = self.entities.len() == 1 && other_entity(&self.first_entity()).is_empty();
        if is_alone { Field::hidden(ENTITY.name) } else { ENTITY }
    }

    pub fn usual_currency(&self, locale: &Locale) -> String {
        self.currency.clone().unwrap_or_else(|| locale.currency().to_owned())
    }

    /// Empty if there are several: money must not go through the wrong one unseen.
    pub fn only_bank(&self) -> &str {
        if self.banks.len() > 1 { "" } else { self.banks.first().map_or(FIRST_BANK, String::as_str) }
    }

    /// The suggestions of [`ENTITY`] and [`BANK`].
    pub fn datalists(&self) -> Html {
        html! {
            @for (id, values) in [("entities", &self.entities), ("banks", &self.banks)] {
                datalist id=(id) { @for value in values { option value=(value) {} } }
            }
        }
    }

    /// Accounts for a picker. The full name of a new sub-account finds that too.
    pub fn hits(&self, locale: &Locale, text: &str) -> Vec<Hit> {
        let wanted = text.to_lowercase();
        let is_match = |account: &&str| {
            let known = format!("{account} {}", locale.account(account)).to_lowercase();
            !wanted.is_empty() && wanted.split_whitespace().all(|word| known.contains(word))
        };
        let new = (self.may_add(text) && !self.accounts.contains(text)).then_some(text);
        let hit = |account: &str| Hit {
            key: account.to_owned(),
            title: locale.account(account),
            note: account.split(':').next().unwrap_or_default().to_owned(),
            href: String::new(),
        };
        self.accounts.iter().map(String::as_str).filter(is_match).take(MAX_HITS).chain(new).map(hit).collect()
    }
}

pub(crate) fn read_currency(editor: &Editor) -> Result<String, Reject> {
    let currency = Currency::entered(&editor.text(&CURRENCY)?.to_uppercase());
    Ok(currency.map_err(|reject| editor.blame(&CURRENCY, reject))?.code().to_owned())
}

/// A site's id or a bank's name, as finance writes it in accounts.
pub fn account_part(id: &str) -> String {
    let mut part = id.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
    part.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    part
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accounts_are_found_by_their_words_and_new_ones_only_below_the_chart() {
        let accounts = ["Expenses:BankCharges", "Expenses:Rent"].map(String::from).into();
        let chart = Chart { accounts, parents: vec!["Expenses:Rent:".to_owned()], ..Chart::default() };
        let titles = |text| chart.hits(&Locale::default(), text).into_iter().map(|hit| hit.title).collect::<Vec<_>>();
        assert_eq!(titles("bank charges"), ["Bank charges"]);
        assert_eq!(titles("Expenses:Rent:Leeds"), ["Rent, Leeds"]);
        assert!(titles("Expenses:Nonsense").is_empty());
    }
}
