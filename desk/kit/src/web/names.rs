//! Names that people know, for the codes of sites, channels, countries, roles and accounts.
//!
//! `countries.txt` has the codes of [`stockmesh_types::Country`], with names after the tz database's `iso3166.tab` (public domain).

use stockmesh_service::text::sentence;
use stockmesh_types::{Reason, Reject, country_code};

use super::locale::Locale;
use super::texts;
use super::wording::punctuated;

const ACCOUNT_ROOTS: [&str; 5] = ["Assets:", "Liabilities:", "Equity:", "Income:", "Expenses:"];
/// Accounts whose last part is no name by itself.
const ACCOUNT_NAMES: [(&str, &str); 15] = [
    ("Assets:Accruals", "Accrued income"),
    ("Assets:InTransit", "Goods in transit"),
    ("Assets:PspClearing", "Due from customers and payment providers"),
    ("Assets:VatOnDeposits", "VAT on deposits"),
    ("Expenses:Interest", "Interest paid"),
    ("Expenses:It", "IT"),
    ("Expenses:Other", "Other expenses"),
    ("Income:Breakage", "Expired gift cards and credit"),
    ("Income:Interest", "Interest received"),
    ("Income:Other", "Other income"),
    ("Liabilities:Accruals", "Accrued expenses"),
    ("Liabilities:Grni", "Goods received, not invoiced"),
    ("Liabilities:IncomeTax", "Income tax payable"),
    ("Liabilities:OutputVat", "VAT due on prepayments"),
    ("Liabilities:VatDue", "VAT return to pay"),
];

/// `BankCharges` as `Bank charges`.
fn spaced(name: &str) -> String {
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !words.is_empty() {
            words.extend([' ', letter.to_ascii_lowercase()]);
        } else {
            words.push(letter);
        }
    }
    words
}

/// Codes with their names, by name.
pub(super) fn countries() -> impl Iterator<Item = (&'static str, &'static str)> {
    include_str!("countries.txt").lines().filter_map(|line| line.split_once(' '))
}

/// The name of a country, by its code of two capital letters.
///
/// # Errors
/// `INVALID_PLACE` for a code that ISO 3166-1 has not assigned.
pub fn country_name(code: &str) -> Result<&'static str, Reject> {
    let found = countries().find(|(known, _)| *known == country_code(code));
    found.map(|(_, name)| name).ok_or_else(|| Reject::new(Reason::InvalidPlace, texts::no_such("country", code)))
}

/// A role for use in a sentence: `AP clerk`; `store manager at store-1` for `store-manager@store-1`.
pub(super) fn role_name(grant: &str) -> String {
    let (word, site) = grant.split_once('@').unwrap_or((grant, ""));
    let role = match word {
        "ap-clerk" => "AP clerk".to_owned(),
        "ar-clerk" => "AR clerk".to_owned(),
        _ => word.replace('-', " "),
    };
    if site.is_empty() { role } else { format!("{role} at {site}") }
}

impl Locale {
    /// The name of a site, or its id if it has none.
    #[must_use]
    pub fn site(&self, id: &str) -> String {
        self.sites.get(id).map_or_else(|_| id.to_owned(), |site| site.name)
    }

    /// The name of a sales channel. Finance books all sales of tills under `store`.
    #[must_use]
    pub fn channel(&self, code: &str) -> String {
        match code {
            "" => texts::NO_CHANNEL.to_owned(),
            "store" => texts::STORES.to_owned(),
            "web" => texts::WEB_SHOP.to_owned(),
            _ => sentence(&code.replace(['-', '_'], " ")),
        }
    }

    /// The name of a country, or its code if that is unknown.
    #[must_use]
    pub fn country(&self, code: &str) -> String {
        country_name(code).unwrap_or(code).to_owned()
    }

    /// A role, or a role at one site: `Store manager at Leeds`.
    #[must_use]
    pub fn role(&self, grant: &str) -> String {
        sentence(&self.with_site_names(&role_name(grant)))
    }

    /// The name of an account of the books: `Inventory, Leeds` for `Assets:Inventory:Store-1`.
    #[must_use]
    pub fn account(&self, account: &str) -> String {
        if account == "Liabilities:GiftCards:StoreCredit" {
            return "Store credit".to_owned();
        }
        let parts: Vec<&str> = account.split(':').collect();
        let [root, name, subjects @ ..] = parts.as_slice() else { return account.to_owned() };
        let subject = |part: &str| {
            // Finance capitalises the ids in the names of accounts.
            let id = part.to_ascii_lowercase();
            let site = |id: &str| self.sites.get(id).ok().map(|site| site.name);
            let route = || id.split_once("-to-").and_then(|(from, to)| Some(texts::from_to(&site(from)?, &site(to)?)));
            match site(&id).or_else(|| site(part)).or_else(route) {
                Some(name) => name,
                None if *root == "Income" => self.channel(&id),
                None => part.to_owned(),
            }
        };
        let key = format!("{root}:{name}");
        let known = ACCOUNT_NAMES.iter().find(|(known, _)| *known == key);
        let mut words = vec![known.map_or_else(|| spaced(name), |(_, words)| (*words).to_owned())];
        words.extend(subjects.iter().copied().map(subject));
        words.join(", ")
    }

    /// Replaces the ids of sites, and accounts, in a sentence of another service. An id that is a plain word, such as `outlet`, counts only
    /// where a name would stand: after a word such as "from", before one such as "has", or behind another site and "and".
    #[must_use]
    pub fn with_site_names(&self, text: &str) -> String {
        let (mut words, mut before, mut is_list) = (Vec::new(), "", false);
        let mut rest = text.split(' ').peekable();
        while let Some(word) = rest.next() {
            let (id, end) = punctuated(word);
            let verbs = ["has", "have", "had", "is", "gets", "did", "looked", "by", "and", "to"];
            let is_subject = rest.peek().is_some_and(|next| verbs.contains(next))
                && !["the", "The", "a", "an", "this"].contains(&before);
            let is_id = ["site", "Site", "at", "from", "to", "of", "left"].contains(&before)
                || is_subject
                || is_list
                || !id.bytes().all(|byte| byte.is_ascii_alphabetic());
            // A sentence has given its first word a capital.
            let lower = id.to_lowercase();
            let id = if before.is_empty() && is_subject && self.sites.get(&lower).is_ok() { &lower } else { id };
            is_list = if word == "and" { is_list } else { is_id && self.sites.get(id).is_ok() };
            words.push(if ACCOUNT_ROOTS.iter().any(|root| id.starts_with(*root)) {
                self.account(id) + end
            } else if is_id {
                self.site(id) + end
            } else {
                word.to_owned()
            });
            before = word;
        }
        words.join(" ")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use stockmesh_types::Country;

    use super::*;
    use crate::web::tests::locale;

    #[test]
    fn every_country_of_the_network_has_a_name_and_no_other_code_has() {
        let letters = || 'A'..='Z';
        let codes = letters().flat_map(|first| letters().map(move |second| format!("{first}{second}")));
        let known: BTreeSet<_> = codes.filter_map(|code| Country::entered(&code).ok().map(Country::code)).collect();
        assert_eq!(countries().map(|(code, _)| code).collect::<BTreeSet<_>>(), known);
        assert_eq!(country_name("UK"), Ok("United Kingdom"));
        assert_eq!(country_name("ZZ").unwrap_err().reason, Reason::InvalidPlace);
    }

    #[test]
    fn ids_in_sentences_become_names_but_plain_words_and_quotations_stay() {
        for (text, named) in [
            ("store-1 has 3 units, dc-9 none.", "Leeds has 3 units, dc-9 none."),
            ("the outlet of site outlet: ask at store-1.", "the outlet of site York: ask at Leeds."),
            ("Promised from outlet", "Promised from York"),
            ("Outlet has nothing, but the outlet is open.", "York has nothing, but the outlet is open."),
            ("from store-1 by Fri 8 Jan, outlet by Sat 9 Jan", "from Leeds by Fri 8 Jan, York by Sat 9 Jan"),
            ("It ships from store-1 and outlet.", "It ships from Leeds and York."),
            ("Assets:Inventory:Store-1: less Expenses:It", "Inventory, Leeds: less IT"),
            ("Expenses:CostOfGoodsSold and Income:Sales:Web", "Cost of goods sold and Sales, Web shop"),
            ("the note \"store-1\" is too short", "the note \"store-1\" is too short"),
        ] {
            assert_eq!(locale().with_site_names(text), named);
        }
        assert_eq!(locale().role("store-manager@store-1"), "Store manager at Leeds");
    }
}
