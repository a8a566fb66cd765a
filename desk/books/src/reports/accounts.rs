//! Names of accounts in words: `Assets:Inventory:Dc-1` reads "Inventory, Daventry".
//!
//! Must not know: amounts.

use kit::web::request::Visitor;

use super::texts::ACCOUNT_NAMES;

pub fn account_name(visitor: &Visitor, account: &str) -> String {
    in_words(account, |part| {
        // Finance capitalises the ids in the names of accounts.
        let id = part.to_ascii_lowercase();
        let site = |id: &str| visitor.desk.sites.get(id).ok().map(|site| site.name);
        let route = || id.split_once("-to-").and_then(|(from, to)| Some(format!("{} to {}", site(from)?, site(to)?)));
        match site(&id).or_else(|| site(part)).or_else(route) {
            Some(name) => name,
            None if account.starts_with("Income:") => visitor.locale.channel(&id),
            None => part.to_owned(),
        }
    })
}

/// `name_of` names the site, channel or other subject of a sub-account.
fn in_words(account: &str, name_of: impl Fn(&str) -> String) -> String {
    let parts: Vec<&str> = account.split(':').collect();
    let [root, name, subjects @ ..] = parts.as_slice() else { return account.to_owned() };
    let key = format!("{root}:{name}");
    let known = ACCOUNT_NAMES.iter().find(|(known, _)| *known == key);
    let mut words = vec![known.map_or_else(|| spaced(name), |(_, words)| (*words).to_owned())];
    words.extend(subjects.iter().copied().map(name_of));
    words.join(", ")
}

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accounts_read_as_words_and_namesakes_stay_apart() {
        for (account, words) in [
            ("Assets:Inventory:Dc-1", "Inventory, Daventry"),
            ("Expenses:CostOfGoodsSold", "Cost of goods sold"),
            ("Liabilities:Grni", "Goods received, not invoiced"),
            ("Liabilities:TaxPayable:GB", "Tax payable, GB"),
            ("Income:Interest", "Interest received"),
            ("Expenses:Interest", "Interest paid"),
            ("Income", "Income"),
        ] {
            assert_eq!(in_words(account, |part| part.replace("Dc-1", "Daventry")), words);
        }
    }
}
