//! Customer data: input validation and search words.
//!
//! A search compares keyed hashes of words, so each word is first normalised to one spelling: `+44 1632 960145` and `01632 960145` are one phone
//! number.
//!
//! Must not know: keys, how words are hashed, database tables.

use std::collections::BTreeSet;

use stockmesh_proto::convert::short_text;
use stockmesh_proto::desk::v1::{CustomerDetails, PostalAddress};
use stockmesh_types::{Reason, Reject, country_code};

/// Longest name, e-mail address and phone number, in characters.
const MAX_TEXT: usize = 200;
/// Longest line of an address, in characters.
const MAX_LINE: usize = 100;
const MAX_LINES: usize = 4;
/// Trailing digits of a phone number that are compared. The country codes and prefixes before them are written in many ways.
const PHONE_DIGITS: usize = 8;
/// Minimum digits of a phone number.
const MIN_PHONE_DIGITS: usize = 6;

/// A search word of a customer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Word {
    /// Whole e-mail address.
    Email(String),
    /// End of the phone number.
    Phone(String),
    /// One word of the name.
    Name(String),
}

impl Word {
    /// The word as text, distinct from the text of any other word.
    #[must_use]
    pub fn text(&self) -> String {
        match self {
            Self::Email(text) => format!("email {text}"),
            Self::Phone(text) => format!("phone {text}"),
            Self::Name(text) => format!("name {text}"),
        }
    }
}

fn email(text: &str) -> Option<Word> {
    let text = text.trim().to_lowercase();
    let (user, host) = text.split_once('@')?;
    let sound = !user.is_empty() && !host.is_empty() && !text.contains(char::is_whitespace) && !host.contains('@');
    sound.then(|| Word::Email(text.clone()))
}

fn is_of_phone(letter: char) -> bool {
    letter.is_ascii_digit() || matches!(letter, ' ' | '+' | '-' | '/' | '(' | ')' | '.')
}

/// The phone number at the start of a text; empty: there is none. Customers add words to their number, or write `none`.
#[must_use]
pub fn phone_in(text: &str) -> &str {
    let (number, _) = text.split_at(text.find(|letter: char| !is_of_phone(letter)).unwrap_or(text.len()));
    phone(number).map_or("", |_| number.trim())
}

fn phone(text: &str) -> Option<Word> {
    if !text.chars().all(is_of_phone) {
        return None;
    }
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let digits = digits.trim_start_matches('0');
    let from = digits.len().saturating_sub(PHONE_DIGITS);
    (digits.len() >= MIN_PHONE_DIGITS).then(|| Word::Phone(digits[from..].to_owned()))
}

/// The words of a name.
pub fn names(text: &str) -> impl Iterator<Item = Word> {
    let lower = text.to_lowercase();
    let words: Vec<_> = lower
        .split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !word.is_empty())
        .map(|word| Word::Name(word.to_owned()))
        .collect();
    words.into_iter()
}

/// A customer's search words.
#[must_use]
pub fn words(details: &CustomerDetails) -> BTreeSet<Word> {
    let CustomerDetails { name, email: address, phone: number, address: _ } = details;
    names(name).chain(email(address)).chain(phone(number)).collect()
}

/// The e-mail address, which identifies a returning customer.
#[must_use]
pub fn email_of(details: &CustomerDetails) -> Option<Word> {
    email(&details.email)
}

/// Turns a typed query into lists of words. A customer matches by having all words of any one list.
#[must_use]
pub fn meant(query: &str) -> Vec<Vec<Word>> {
    if let Some(address) = email(query) {
        return vec![vec![address]];
    }
    let names: Vec<_> = names(query).collect();
    let names = (!names.is_empty()).then_some(names);
    phone(query).map(|number| vec![number]).into_iter().chain(names).collect()
}

/// Refuses details that our forms could not display.
///
/// # Errors
/// The field at fault.
pub fn check(details: &CustomerDetails) -> Result<(), Reject> {
    let CustomerDetails { name, email: address, phone: number, address: home } = details;
    for (field, text) in [("name", name), ("email", address), ("phone", number)] {
        short_text(text, MAX_TEXT, field)?;
    }
    if !address.is_empty() && email(address).is_none() {
        return Err(Reject::new(Reason::InvalidValue, "this is no e-mail address").field("email"));
    }
    if !number.is_empty() && phone(number).is_none() {
        return Err(Reject::new(Reason::InvalidValue, "this is no phone number").field("phone"));
    }
    let Some(PostalAddress { lines, city, postal_code, region, country_code }) = home else { return Ok(()) };
    if lines.len() > MAX_LINES {
        let message = format!("{} lines, and an address has at most {MAX_LINES}", lines.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("address.lines"));
    }
    for line in lines {
        short_text(line, MAX_LINE, "address.lines")?;
    }
    for (field, text) in [("address.city", city), ("address.postal_code", postal_code), ("address.region", region)] {
        short_text(text, MAX_LINE, field)?;
    }
    let is_country = country_code.len() == 2 && country_code.bytes().all(|letter| letter.is_ascii_uppercase());
    if !country_code.is_empty() && !is_country {
        let message = format!("{country_code:?} is no country code: give two capital letters, as GB");
        return Err(Reject::new(Reason::InvalidPlace, message).field("address.country_code"));
    }
    Ok(())
}

/// Normalises the country to the code that all records use: `GB` for `UK`.
#[must_use]
pub fn with_one_code(mut details: CustomerDetails) -> CustomerDetails {
    if let Some(home) = &mut details.address {
        home.country_code = country_code(&home.country_code).to_owned();
    }
    details
}

/// Applies `new` to a customer. Empty fields in `new` keep their old values.
#[must_use]
pub fn updated(known: CustomerDetails, new: &CustomerDetails) -> CustomerDetails {
    let choose = |known: String, new: &String| if new.is_empty() { known } else { new.clone() };
    CustomerDetails {
        name: choose(known.name, &new.name),
        email: choose(known.email, &new.email),
        phone: choose(known.phone, &new.phone),
        address: new.address.clone().or(known.address),
    }
}

/// Applies the details of a guest's order, which only its e-mail address ties to a known customer. Returns the customer, and the order's own details.
///
/// Anybody can type that address, so the guest only fills blanks, and under another name not even those.
#[must_use]
pub fn with_guest(known: &CustomerDetails, given: &CustomerDetails) -> (CustomerDetails, CustomerDetails) {
    let mut own = updated(known.clone(), given);
    if email_of(&own) == email_of(known) {
        own.email.clone_from(&known.email);
    }
    if !has_other_name(known, &own) {
        return (updated(own.clone(), known), own);
    }
    (known.clone(), CustomerDetails { phone: given.phone.clone(), ..own })
}

/// Whether a guest gave another name than that of the known customer.
#[must_use]
pub fn has_other_name(known: &CustomerDetails, guest: &CustomerDetails) -> bool {
    !known.name.is_empty() && squashed(&known.name) != squashed(&guest.name)
}

/// Whether both have an address, with the same country and postal code.
#[must_use]
pub fn is_same_place(one: &CustomerDetails, other: &CustomerDetails) -> bool {
    let (Some(one), Some(other)) = (&one.address, &other.address) else { return false };
    country_code(&one.country_code) == country_code(&other.country_code)
        && squashed(&one.postal_code) == squashed(&other.postal_code)
}

/// Replaces a customer's details in redacted text.
const LEFT_OUT: &str = "…";

/// Normalises a text to its letters and digits, so that `LS1 1AA` equals `ls11aa`.
fn squashed(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Redacts a customer's details from a third party's text. The result may be stored and logged, where erasure does not reach.
#[must_use]
pub fn impersonal(text: &str, of: &CustomerDetails) -> String {
    let CustomerDetails { name, email, phone: number, address } = of;
    let PostalAddress { lines, city, postal_code, region, country_code: _ } = address.clone().unwrap_or_default();
    let mut known = BTreeSet::new();
    for field in [name, email, number, &city, &postal_code, &region].into_iter().chain(&lines) {
        known.insert(squashed(field));
        known.extend(field.split(|letter: char| !letter.is_alphanumeric()).map(squashed));
    }
    // A single letter is an initial, and a word of many languages. A single digit is a house.
    known.retain(|word| word.len() > 1 || word.parse::<u8>().is_ok());
    let number = phone(number);
    let is_theirs = |word: &str| known.contains(&squashed(word)) || (number.is_some() && phone(word) == number);
    let part = |part: &str| {
        let word = part.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        if is_theirs(word) { format!("{LEFT_OUT}{}", &part[word.len()..]) } else { part.to_owned() }
    };
    let mut words: Vec<String> = text
        .split_whitespace()
        .map(|word| {
            if is_theirs(word) {
                return LEFT_OUT.to_owned();
            }
            word.split_inclusive(|letter: char| !letter.is_alphanumeric()).map(part).collect()
        })
        .collect();
    words.dedup_by(|next, last| next == LEFT_OUT && last == LEFT_OUT);
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn details(name: &str, email: &str, phone: &str) -> CustomerDetails {
        let [name, email, phone] = [name, email, phone].map(str::to_owned);
        CustomerDetails { name, email, phone, address: None }
    }

    #[test]
    fn people_are_found_however_they_are_written() {
        let known = words(&details("Zoë O'Example", "Zoe@Example.com", "+44 1632 960145"));
        for (query, found) in [
            ("zoe@example.com", true),
            (" ZOE@example.com ", true),
            ("01632 960145", true),
            ("0044-1632/960145", true),
            ("(01632) 960 145", true),
            ("example zoë", true),
            ("ZOË", true),
            ("zoë smith", false),
            ("01632 960146", false),
            ("zoe@example.org", false),
            ("", false),
            ("--", false),
        ] {
            let is_found = meant(query).iter().any(|list| list.iter().all(|word| known.contains(word)));
            assert_eq!(is_found, found, "{query:?} means {:?}", meant(query));
        }
    }

    #[test]
    fn words_beside_a_phone_number_are_left_out() {
        for (text, number) in
            [("+44 1632 960145", "+44 1632 960145"), ("01632 960145 ext. 5", "01632 960145"), ("none", ""), ("0", "")]
        {
            assert_eq!(phone_in(text), number);
        }
    }

    #[test]
    fn wrong_details_name_their_field() {
        let address = |country: &str| PostalAddress { country_code: country.to_owned(), ..PostalAddress::default() };
        let at = |country: &str| CustomerDetails { address: Some(address(country)), ..CustomerDetails::default() };
        for (wrong, field) in [
            (details(&"x".repeat(201), "", ""), "name"),
            (details("a\u{1b}b", "", ""), "name"),
            (details("", "nobody", ""), "email"),
            (details("", "", "call me"), "phone"),
            (at("gb"), "address.country_code"),
            (at("GBR"), "address.country_code"),
        ] {
            assert_eq!(check(&wrong).unwrap_err().field, field, "{wrong:?}");
        }
        check(&details("J. Example", "j@example.com", "01632 960145")).unwrap();
        check(&at("GB")).unwrap();
        assert_eq!(with_one_code(at("UK")), at("GB"));
    }

    #[test]
    fn the_words_of_others_lose_those_of_the_customer() {
        let address = PostalAddress {
            lines: vec!["2 Example Road".to_owned()],
            city: "Leeds".to_owned(),
            postal_code: "LS1 1AA".to_owned(),
            ..PostalAddress::default()
        };
        let of = CustomerDetails { address: Some(address), ..details("J. Smith", "j@example.com", "+44 1632 960145") };
        for (text, kept) in [
            ("Address not found: House number is missing", "Address not found: House number is missing"),
            ("RoyalMail: no delivery to 2 EXAMPLE ROAD, LEEDS LS11AA", "RoyalMail: no delivery to …"),
            ("postcode 'LS1 1AA' (Leeds/Smith) is wrong", "postcode … (…/…) is wrong"),
            ("call 01632960145 or j@example.com", "call … or …"),
            ("a parcel of 31 kg", "a parcel of 31 kg"),
            ("", ""),
        ] {
            assert_eq!(impersonal(text, &of), kept, "{text}");
        }
        assert_eq!(impersonal("at 2 Example Road", &CustomerDetails::default()), "at 2 Example Road");
    }

    #[test]
    fn what_is_not_said_stays() {
        let known = details("J. Example", "j@example.com", "");
        let new = updated(known, &details("", "", "01632 960145"));
        assert_eq!(new, details("J. Example", "j@example.com", "01632 960145"));
    }

    #[test]
    fn a_guest_fills_blanks_only_under_the_customers_name() {
        let jo = |phone| details("Jo Example", "jo@example.com", phone);
        let sam = |phone| details("Sam Other", "jo@example.com", phone);
        for (known, given, customer, own) in [
            (jo(""), details("Jo Example", "JO@example.com", "222222"), jo("222222"), jo("222222")),
            (jo("111111"), jo("222222"), jo("111111"), jo("222222")),
            (jo("111111"), details("", "jo@example.com", ""), jo("111111"), jo("111111")),
            (jo(""), sam("222222"), jo(""), sam("222222")),
            (jo("111111"), sam(""), jo("111111"), sam("")),
        ] {
            assert_eq!(with_guest(&known, &given), (customer, own), "{given:?}");
        }
    }
}
