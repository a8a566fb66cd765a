//! Rewords refusals for people. Services write for programmers too: they name methods, fields, nodes, minor units and commands.
//!
//! Must not know: the page that shows a refusal.

use stockmesh_service::text::sentence;
use stockmesh_types::text::abridged;
use stockmesh_types::{Currency, Role};

use super::locale::Locale;
use super::names::role_name;
use super::texts;

/// Endings of fields that only say how a value is stored.
const UNITS: [&str; 4] = ["_minor", "_ms", "_ppm", "_code"];
/// Words of the contract, with the trade's.
const TERMS: [(&str, &str); 5] =
    [("node", "site"), ("nodes", "sites"), ("node's", "site's"), ("ranged", "stocked"), ("stock_key", "item")];

/// First words of the methods that refusals name in brackets.
const VERBS: [&str; 5] = ["Approve", "Cancel", "Get", "List", "Set"];
/// Roles that no person is given.
const SYSTEM_ROLES: [&str; 2] = ["order-router", "point-of-sale"];

/// A refusal's message as sentences for people. [`Locale::with_site_names`] then names its sites.
#[must_use]
pub fn for_people(message: &str) -> String {
    let message = abridged(message);
    let text = lacks_role(&message).unwrap_or_else(|| {
        // Other commands stay, since they may be the only remedy.
        let lists_values = message.ends_with("has them all");
        let text = in_trade_words(if lists_values { without_command(&message) } else { &message });
        // People know each other by name alone, and a name keeps its case.
        text.strip_prefix("user/").map_or_else(|| sentence(&text), str::to_owned)
    });
    if text.is_empty() || text.ends_with(['.', '?', '!']) { text } else { text + "." }
}

fn is_method(word: &str) -> bool {
    word.trim_start_matches('/').starts_with("stockmesh.") && word.contains("Service/")
}

/// Whether a word is a method's name in brackets: `(ApproveCredit)`.
fn is_method_hint(word: &str) -> bool {
    let name = word.strip_prefix('(').and_then(|word| word.strip_suffix(')')).unwrap_or_default();
    let mut objects = VERBS.iter().filter_map(|verb| name.strip_prefix(*verb));
    objects.any(|object| object.starts_with(char::is_uppercase) && object.chars().all(char::is_alphabetic))
}

/// Rewords the refusal of [`judge`](stockmesh_service::access::judge).
fn lacks_role(message: &str) -> Option<String> {
    let (name, rest) = message.strip_prefix("user/")?.split_once(" has ")?;
    let (held, rest) = rest.split_once("; ")?;
    let (_, needed) = rest.split_once(" takes ").filter(|(method, _)| is_method(method))?;
    let held: Vec<String> = held.split(", ").map(role_name).collect();
    let is_for_people = |role: &str| !SYSTEM_ROLES.contains(&role);
    let has_people = needed.split(" or ").any(is_for_people);
    let needed: Vec<String> =
        needed.split(" or ").filter(|role| !has_people || is_for_people(role)).map(role_name).collect();
    let needed = match needed.as_slice() {
        [first @ .., last] if !first.is_empty() => format!("one of the roles {} or {last}", first.join(", ")),
        [role] if Role::named(role).is_some() => format!("the role {role}"),
        _ => needed.concat(),
    };
    Some(texts::no_access(name, &needed, &held.join(", ")))
}

/// A message without its closing advice to run a command.
#[must_use]
pub fn without_command(message: &str) -> &str {
    message.split_once("`stockmesh-").map_or(message, |(cause, _)| cause.trim_end_matches([':', ';', ' ']))
}

/// Splits a word from the punctuation after it.
fn punctuated(word: &str) -> (&str, &str) {
    word.split_at(word.trim_end_matches(['.', ',', ':', ';']).len())
}

fn in_trade_words(message: &str) -> String {
    let message = message.replace("a stock key", "an item").replace("stock key", "item");
    let words: Vec<&str> = message.split(' ').collect();
    let (mut plain, mut at) = (Vec::<String>::new(), 0);
    while at < words.len() {
        let (bare, end) = punctuated(words[at]);
        if let Some(last) = plain.last_mut().filter(|_| is_method_hint(bare)) {
            last.push_str(end);
            at += 1;
            continue;
        }
        let (text, taken) = amount(&words[at..]).unwrap_or_else(|| (term(words[at], at == 0), 1));
        plain.push(text);
        at += taken;
    }
    plain.join(" ")
}

/// Rewords `1250 minor units of GBP`, and tells how many words that took. Without a currency the number has to stay.
fn amount(words: &[&str]) -> Option<(String, usize)> {
    let [number, "minor", units, rest @ ..] = words else { return None };
    let (minor, (units, end)) = (number.parse::<i64>().ok()?, punctuated(units));
    if let ["of", code, ..] = rest
        && Currency::new(punctuated(code).0).is_ok_and(|currency| currency.is_known())
    {
        let (code, end) = punctuated(code);
        return Some((Locale::default().money(minor, code) + end, 5));
    }
    (units == "units").then(|| (texts::in_minor_units(minor) + end, 3))
}

/// Only the first word counts as a field's path: later ones may be the headings of a person's file.
fn term(word: &str, is_first: bool) -> String {
    let (bare, end) = punctuated(word);
    let field = bare.rsplit('.').next().unwrap_or(bare);
    let is_field = is_first && UNITS.iter().chain(&["_id", "_date", "_node"]).any(|ending| field.ends_with(*ending));
    let plain = match TERMS.iter().find(|(internal, _)| *internal == bare) {
        Some((_, trade)) => (*trade).to_owned(),
        None if is_method(word) => "this".to_owned(),
        None if is_field => {
            let name = UNITS.iter().find_map(|unit| field.strip_suffix(*unit)).unwrap_or(field);
            name.replace("_node", "_site").replace('_', " ")
        }
        None => bare.to_owned(),
    };
    plain + end
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use stockmesh_service::Caller;
    use stockmesh_service::access::judge;
    use stockmesh_service::principal::Credentials;
    use stockmesh_types::{Principal, RoleGrant};

    use super::*;

    #[test]
    fn a_refused_person_reads_the_roles_that_may_and_never_the_name_of_a_method() {
        let caller = Arc::new(Caller { principals: vec![Principal::parse("user/dana").unwrap()] });
        let roles = vec![RoleGrant::parse("store-manager@store-1").unwrap()];
        let refused = judge("stockmesh.finance.v1.ReportService/GetMargin", &Credentials { caller, roles });
        assert_eq!(
            for_people(&refused.unwrap_err().message),
            "dana has no access to this. It takes one of the roles AP clerk, AR clerk, controller, tax or auditor; \
             dana has store manager at store-1."
        );
        assert_eq!(for_people("a desk can't call stockmesh.a.v1.AService/Get"), "A desk can't call this.");
    }

    #[test]
    fn a_refused_person_is_not_offered_the_roles_of_systems() {
        let refused = "user/dana has tax; stockmesh.a.v1.AService/Get takes order-router or point-of-sale or buyer";
        assert_eq!(for_people(refused), "dana has no access to this. It takes the role buyer; dana has tax.");
    }

    #[test]
    fn refusals_use_the_words_of_the_trade() {
        for (message, shown) in [
            ("node dc-9 is not registered", "Site dc-9 is not registered."),
            ("lines[2].amount_minor is negative", "Amount is negative."),
            ("source_node is missing", "Source site is missing."),
            ("the column from_date is missing", "The column from_date is missing."),
            ("1250 minor units of GBP may be refunded", "£12.50 may be refunded."),
            ("the total is 500 minor units, not 600", "The total is 500 (in pence or cents), not 600."),
            ("9 minor units of invoice A-1", "9 (in pence or cents) of invoice A-1."),
            ("it ends by a controller (ApproveCredit)", "It ends by a controller."),
            ("the provider (PayPal) is down", "The provider (PayPal) is down."),
            ("goods need a stock key", "Goods need an item."),
            ("there is no journal J-1: `stockmesh-finance journals list` has them all", "There is no journal J-1."),
            ("user/dana asked for it", "dana asked for it."),
        ] {
            assert_eq!(for_people(message), shown);
        }
    }
}
