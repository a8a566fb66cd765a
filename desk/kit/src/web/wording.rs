//! Rewords refusals for people. Services write for programmers too: they name methods, fields, nodes, minor units, ids and commands.
//!
//! Must not know: the page that shows a refusal.

pub use stockmesh_proto::till::receipt_number;
use stockmesh_service::notes::PREFIX;
use stockmesh_service::text::sentence;
use stockmesh_types::text::abridged;
use stockmesh_types::{Currency, Reason, Role};

use super::locale::Locale;
use super::names::role_name;
use super::texts;

/// Endings of fields that only say how a value is stored.
const UNITS: [&str; 4] = ["_minor", "_ms", "_ppm", "_code"];
/// Words of the contract, with the trade's.
const TERMS: [(&str, &str); 7] = [
    ("node", "site"),
    ("nodes", "sites"),
    ("node's", "site's"),
    ("ranged", "stocked"),
    ("stock_key", "item"),
    ("coordinator", "order service"),
    ("coordinator's", "order service's"),
];
/// Rules for [`rephrased`].
const PHRASES: &[(&str, &str)] = &[
    ("a stock key", "an item"),
    ("stock key", "item"),
    ("nothing can be fetched at ", "customers can't pick up at "),
    ("no final answer from {*}", "a part of Stockmesh can't be reached just now: try again in a moment"),
    (
        "the outcome is unknown: one try {*}",
        "it is not known yet whether this went through: send it again as it is, and it takes effect only once",
    ),
    (" (os error {})", ""),
    ("request {} came before with another content", RESENT),
    ("request {} came before with another body: draw a new request id", RESENT),
    ("\" is no number", "\" is not a number"),
    ("\" is no name of an account: letters", "\" can't be a username: use no spaces, only letters"),
    (
        "no rate of {} in {} is known for {}, or the {} days before it",
        "the exchange rate from {0} to {1} for {2} is missing. Enter it under VAT",
    ),
];
const RESENT: &str = "this form was sent before with other entries: open it again";
/// Kinds that services put before an id, with the words that replace them.
const ID_PREFIXES: [(&str, &str); 4] = [("node/", "site "), ("user/", ""), ("po/", ""), ("transfer/", "")];
/// Nouns that services put in the plural after any number.
const COUNTED: [&str; 8] = ["accounts", "days", "journals", "lines", "minutes", "orders", "receipts", "units"];
const SINGULAR_VERBS: [(&str, &str); 3] = [("are", "is"), ("were", "was"), ("have", "has")];
/// Fewest hexadecimal digits that a generated id has.
const RANDOM_DIGITS: usize = 10;

/// First words of the methods that refusals name in brackets.
const VERBS: [&str; 5] = ["Approve", "Cancel", "Get", "List", "Set"];
/// Roles that no person is given.
const SYSTEM_ROLES: [&str; 2] = ["order-router", "point-of-sale"];

/// A refusal's message as sentences for people. [`Locale::with_site_names`] then names its sites.
#[must_use]
pub fn for_people(message: &str) -> String {
    let message = abridged(message);
    let text = lacks_role(&message).unwrap_or_else(|| {
        let text = in_trade_words(without_command(&message));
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

/// A message without its closing advice to run a command. A message that says nothing else stays whole.
#[must_use]
pub fn without_command(message: &str) -> &str {
    let is_command =
        |code: &str| code.starts_with("stockmesh") || (code.starts_with(char::is_lowercase) && code.contains(' '));
    let mut openings = message.match_indices('`').step_by(2).map(|(at, _)| at);
    let Some(at) = openings.find(|at| message[at + 1..].split('`').next().is_some_and(is_command)) else {
        return message;
    };
    let clause = [", or ", ": ", "; ", " (", ". "].into_iter().filter_map(|start| message[..at].rfind(start)).max();
    clause.map_or(message, |end| &message[..end])
}

/// The values of a pattern's gaps at the start of a text, and the text after the pattern.
fn matched<'a>(text: &'a str, pattern: &str) -> Option<(Vec<&'a str>, &'a str)> {
    let mut parts = pattern.split('{');
    let (mut values, mut rest) = (Vec::new(), text.strip_prefix(parts.next()?)?);
    for part in parts {
        let (kind, literal) = part.split_once('}')?;
        let (value, after) = if literal.is_empty() { (rest, "") } else { rest.split_once(literal)? };
        if value.is_empty() || (kind.is_empty() && value.contains(' ')) {
            return None;
        }
        values.push(value);
        rest = after;
    }
    Some((values, rest))
}

fn rephrase(text: String, pattern: &str, words: &str) -> String {
    if !pattern.split('{').filter_map(|part| part.rsplit('}').next()).all(|literal| text.contains(literal)) {
        return text;
    }
    let (mut done, mut rest) = (String::new(), text.as_str());
    while let Some(first) = rest.chars().next() {
        if let Some((values, after)) = matched(rest, pattern) {
            let fill = |words: String, (n, value): (usize, &str)| words.replace(&format!("{{{n}}}"), value);
            done.push_str(&values.into_iter().enumerate().fold(words.to_owned(), fill));
            rest = after;
        } else {
            done.push(first);
            rest = &rest[first.len_utf8()..];
        }
    }
    done
}

/// Applies each rule in turn, wherever its pattern fits. In a pattern, `{}` stands for one word and `{*}` for several. The replacement has
/// them as `{0}`, `{1}` and so on.
#[must_use]
pub fn rephrased(text: &str, rules: &[(&str, &str)]) -> String {
    rules.iter().fold(text.to_owned(), |text, (pattern, words)| rephrase(text, pattern, words))
}

/// Whether a program made this id up, so that it means nothing to people: a UUID, `BILL-1E01F016F015`, an allocation's `k1-7-2`, or a bank
/// statement's `MAIN.Main.GBP.2027-01-02`.
#[must_use]
pub fn is_generated(id: &str) -> bool {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_random = |part: &str| {
        part.len() >= RANDOM_DIGITS && part.bytes().all(|byte| byte.is_ascii_hexdigit()) && !is_digits(part)
    };
    let parts: Vec<&str> = id.split('-').collect();
    let is_uuid = parts.iter().map(|part| part.len()).eq([8, 4, 4, 4, 12]);
    let is_allocation = parts.len() == 3 && id.strip_prefix('k').is_some_and(|rest| rest.split('-').all(is_digits));
    let is_currency = |code: &str| Currency::new(code).is_ok_and(|currency| currency.is_known());
    let is_statement = parts.len() >= 3 && id.split('.').nth(2).is_some_and(is_currency);
    // An IBAN may be all hexadecimal, and has no dash before it.
    is_uuid || is_allocation || is_statement || parts[1..].iter().copied().any(is_random)
}

/// Splits a word from the punctuation after it.
#[must_use]
pub fn punctuated(word: &str) -> (&str, &str) {
    word.split_at(word.trim_end_matches(['.', ',', ':', ';', ')']).len())
}

/// The punctuation that is left of a word that people need not read; `None`: the word stays.
fn left_of(word: &str) -> Option<&str> {
    let (bare, end) = word.split_at(word.trim_end_matches(['.', ',', ':', ';']).len());
    let inner = bare.strip_prefix(['(', '[']).and_then(|inner| inner.strip_suffix([')', ']']));
    if is_method_hint(bare) || inner.is_some_and(|inner| is_generated(inner) || is_reason(inner)) {
        return Some(end);
    }
    let (bare, end) = punctuated(word);
    // A quotation is what the person typed, and a path or address is of use only as a whole.
    (bare.starts_with(char::is_alphanumeric) && !bare.contains('/') && is_generated(bare)).then_some(end)
}

fn is_reason(word: &str) -> bool {
    word.contains('_') && Reason::ALL.iter().any(|reason| reason.code() == word)
}

/// Turns `1 units were` into `1 unit was`.
fn correct_plurals(words: &mut [String]) {
    let (mut follows_one, mut is_singular) = (false, false);
    for word in words {
        let (bare, end) = punctuated(word);
        let (is_one, ends_clause) = (word.as_str() == "1", !end.is_empty());
        let verb = SINGULAR_VERBS.iter().find(|(plural, _)| is_singular && *plural == bare);
        if follows_one && COUNTED.contains(&bare) {
            *word = format!("{}{end}", bare.trim_end_matches('s'));
            is_singular = true;
        } else if let Some((_, singular)) = verb {
            *word = format!("{singular}{end}");
            is_singular = false;
        }
        follows_one = is_one;
        is_singular &= !ends_clause;
    }
}

/// A service's text without generated ids, reason codes and internal terms.
#[must_use]
pub fn in_trade_words(message: &str) -> String {
    let message = rephrased(message, PHRASES);
    let words: Vec<&str> = message.split(' ').collect();
    let (mut plain, mut at) = (Vec::<String>::new(), 0);
    while at < words.len() {
        // A reference stands for typed words, which replace it later.
        if words[at].contains(PREFIX) {
            plain.push(words[at].to_owned());
            at += 1;
            continue;
        }
        if let Some(end) = left_of(words[at])
            && let Some(last) = plain.last_mut()
        {
            last.push_str(end);
            at += 1;
            continue;
        }
        let (text, taken) = amount(&words[at..]).unwrap_or_else(|| (term(words[at], at == 0), 1));
        plain.push(text);
        at += taken;
    }
    correct_plurals(&mut plain);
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
        None if is_reason(bare) => bare.to_lowercase().replace('_', " "),
        // A leading `user/` tells `for_people` to keep the name's case.
        None if is_first && bare.starts_with("user/") => bare.to_owned(),
        None => ID_PREFIXES
            .iter()
            .find_map(|(prefix, words)| Some(format!("{words}{}", bare.strip_prefix(*prefix)?)))
            .unwrap_or_else(|| receipt_number(bare).to_owned()),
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
    fn a_reference_to_typed_words_stays() {
        let text = "late; opened again: desk-note:0194a1b2-c3d4-7e5f-8a6b-7c8d9e0f1a2b";
        assert_eq!(in_trade_words(text), text);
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

    #[test]
    fn refusals_lose_ids_codes_addresses_and_commands() {
        for (message, shown) in [
            ("there is no statement MAIN.Main.GBP.2027-01-02", "There is no statement."),
            (
                "invoice G-1 (BILL-D6D5619AA2F4) has receipt floor-96363e6fb1, line 2",
                "Invoice G-1 has receipt, line 2.",
            ),
            ("sale till-1.3-0042.k7fq is void", "Sale 3-0042 is void."),
            ("node/york has two histories [FEED_FORKED]", "Site york has two histories."),
            ("UNKNOWN_ORDER: 1 units of MUG are missing", "Unknown order: 1 unit of MUG is missing."),
            ("confirm it on the page, or with `payment confirm 2`", "Confirm it on the page."),
            ("say why in the details (`billing customer set --untaxed`)", "Say why in the details."),
            ("the host refuses (os error 111)", "The host refuses."),
        ] {
            assert_eq!(for_people(message), shown);
        }
        assert!(!for_people("no final answer from 127.0.0.1:15886 within 3000 ms, after 2 tries").contains("127"));
    }

    #[test]
    fn numbers_that_people_know_stay() {
        let text =
            "Pay DE89370400440532013000 for 5012345678900, PO-2027010200 and \"c-f96b7dfcb18d\" with `channels`.";
        assert_eq!(for_people(text), text);
    }

    #[test]
    fn a_gap_takes_one_word_unless_it_has_a_star() {
        let rules = [("line {}: {} over", "{1} too many on line {0}"), ("({*})", "[{0}]")];
        assert_eq!(rephrased("line 1: fine; line 2: 5 over (a b)", &rules), "line 1: fine; 5 too many on line 2 [a b]");
    }
}
