//! Checks and normalises IBANs, BICs and national accounts.

use stockmesh_proto::feed::v1::BankDetails;
use stockmesh_types::check_digit::has_iban_check_digits;
use stockmesh_types::{Country, Reason, Reject};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// Countries of the SEPA schemes, each with the length of its IBANs.
const SEPA: &str = "AD24 AL28 AT20 BE16 BG22 CH21 CY28 CZ24 DE22 DK18 EE20 ES24 FI18 FR27 GB22 GI23 GR27 HR21 HU28 IE22 IS26 \
                    IT27 LI21 LT20 LU20 LV21 MC27 MD24 ME22 MK19 MT31 NL18 NO15 PL28 PT25 RO24 RS22 SE24 SI19 SK24 SM27 VA22";
pub(super) const MAX_HOLDER: usize = 70;
pub(super) const MAX_TOWN: usize = 35;
const MAX_NUMBER: usize = 34;

/// A national scheme of bank codes.
pub(super) struct Clearing {
    country: &'static str,
    /// Its code in ISO 20022.
    pub system: &'static str,
    name: &'static str,
    digits: usize,
}

const CLEARINGS: [Clearing; 4] = [
    Clearing { country: "AU", system: "AUBSB", name: "BSB", digits: 6 },
    Clearing { country: "CA", system: "CACPA", name: "routing number", digits: 9 },
    Clearing { country: "GB", system: "GBDSC", name: "sort code", digits: 6 },
    Clearing { country: "US", system: "USABA", name: "routing number", digits: 9 },
];

pub(super) fn clearing(country: &str) -> Option<&'static Clearing> {
    CLEARINGS.iter().find(|clearing| clearing.country == country)
}

/// The length that an IBAN must have; `None` outside SEPA.
pub(super) fn sepa_length(iban: &str) -> Option<usize> {
    let country = iban.get(..2)?;
    SEPA.split(' ').find_map(|entry| entry.strip_prefix(country)?.parse().ok())
}

fn require(holds: bool, field: &str, message: &str) -> Result<(), Reject> {
    if holds { Ok(()) } else { Err(Reject::new(Reason::InvalidBankAccount, message).field(field)) }
}

/// In capitals, without the spaces, dots and dashes that people write.
fn compact(entered: &str) -> String {
    entered.replace(|letter: char| letter.is_whitespace() || ".-".contains(letter), "").to_ascii_uppercase()
}

fn is_code(text: &str) -> bool {
    text.len() <= MAX_NUMBER && text.bytes().all(|letter| letter.is_ascii_alphanumeric())
}

fn is_digits(text: &str, count: usize) -> bool {
    text.len() == count && text.bytes().all(|digit| digit.is_ascii_digit())
}

fn is_letters(text: &str) -> bool {
    text.bytes().all(|letter| letter.is_ascii_uppercase())
}

/// Normalises an IBAN.
///
/// # Errors
/// Its form, length or check digits (ISO 13616) are wrong.
pub fn iban(entered: &str) -> Result<String, Reject> {
    let entered = compact(entered);
    let iban = entered.trim_start_matches("IBAN").trim_start_matches(':');
    let has_form = is_code(iban) && iban.len() >= 15 && is_letters(&iban[..2]) && is_digits(&iban[2..4], 2);
    require(has_form, "iban", "an IBAN has 15 to 34 letters and digits, and begins with the country's two letters")?;
    if let Some(length) = sepa_length(iban) {
        let message = format!("this is no valid IBAN: it has {} characters, and needs {length}", iban.len());
        require(iban.len() == length, "iban", &message)?;
    }
    require(has_iban_check_digits(iban), "iban", "this is no valid IBAN: look for a wrong or swapped digit")?;
    Ok(iban.to_owned())
}

/// A BIC (ISO 9362) as every version of pain.001 takes it; may be empty.
fn bic(entered: &str) -> Result<String, Reject> {
    let bic = compact(entered);
    let has_form = is_code(&bic)
        && matches!(bic.len(), 8 | 11)
        && is_letters(&bic[..6])
        && !matches!(bic.as_bytes()[6..8], [b'0' | b'1', _] | [_, b'O']);
    require(bic.is_empty() || has_form, "bic", "this is no valid BIC: it has 8 or 11 characters, such as COBADEFFXXX")?;
    Ok(bic)
}

fn country(entered: &str, field: &str) -> Result<String, Reject> {
    require(!entered.trim().is_empty(), field, "choose the country")?;
    Ok(Country::entered(entered).map_err(|reject| reject.field(field))?.code().to_owned())
}

/// A name that a bank file can carry; may be empty.
fn name(entered: &str, max: usize, field: &str) -> Result<String, Reject> {
    let name = entered.split_whitespace().collect::<Vec<_>>().join(" ");
    require(name.chars().count() <= max, field, &format!("banks take at most {max} characters"))?;
    let is_lost =
        |letter: char| letter.is_control() || (letter.is_alphanumeric() && latin(&letter.to_string(), 1).is_empty());
    let is_kept = name.is_empty() || !(name.chars().any(is_lost) || latin(&name, max).is_empty());
    require(is_kept, field, "write it in Latin letters, as the bank does for payments from abroad")?;
    Ok(name)
}

/// At most `max` characters of the basic Latin set that all banks take. None of them needs an escape in XML.
pub(super) fn latin(text: &str, max: usize) -> String {
    const OTHERS: &str = "&+ ’' ßss æae ÆAE œoe ŒOE øo ØO łl ŁL đd ĐD ðd ÐD þth ÞTH ıi ħh ĦH";
    let mut plain = String::new();
    for letter in text.nfkd().filter(|letter| !is_combining_mark(*letter)) {
        if letter.is_ascii_alphanumeric() || "/-?:().,'+".contains(letter) {
            plain.push(letter);
        } else {
            plain.push_str(OTHERS.split(' ').find_map(|pair| pair.strip_prefix(letter)).unwrap_or(" "));
        }
    }
    plain.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(max).collect()
}

fn check_national(account: &BankDetails) -> Result<(), Reject> {
    let BankDetails { bic, country_code, bank_code, account_number, .. } = account;
    require(is_code(account_number), "account_number", "an account number has at most 34 letters and digits")?;
    require(is_code(bank_code), "bank_code", "a bank code has at most 34 letters and digits")?;
    require(
        country_code != "GB" || is_digits(account_number, 8),
        "account_number",
        "a British account number has 8 digits",
    )?;
    let Some(Clearing { name, digits, .. }) = clearing(country_code) else {
        return require(!bic.is_empty(), "bic", "an account in this country needs an IBAN or a BIC");
    };
    require(is_digits(bank_code, *digits), "bank_code", &format!("a {name} has {digits} digits"))?;
    let weighted = bank_code.bytes().zip([3, 7, 1].into_iter().cycle());
    let sum: u32 = weighted.map(|(digit, weight)| u32::from(digit - b'0') * weight).sum();
    require(
        country_code != "US" || sum.is_multiple_of(10),
        "bank_code",
        "this is no valid routing number: look for a wrong digit",
    )
}

/// Normalises an account.
///
/// # Errors
/// A bank could not pay into it. The refusal names the field.
pub fn checked(entered: &BankDetails) -> Result<BankDetails, Reject> {
    let mut account = BankDetails {
        holder: name(&entered.holder, MAX_HOLDER, "holder")?,
        bic: bic(&entered.bic)?,
        bank_code: compact(&entered.bank_code),
        account_number: compact(&entered.account_number),
        holder_town: name(&entered.holder_town, MAX_TOWN, "holder_town")?,
        ..BankDetails::default()
    };
    require(!account.holder.is_empty(), "holder", "name the account's holder")?;
    if entered.iban.trim().is_empty() {
        require(!account.account_number.is_empty(), "iban", "enter an IBAN or an account number")?;
        account.country_code = country(&entered.country_code, "country_code")?;
        check_national(&account)?;
    } else {
        require(
            number(&account).is_empty(),
            "account_number",
            "enter either an IBAN, or a bank code and account number",
        )?;
        account.iban = iban(&entered.iban)?;
        account.country_code = account.iban[..2].to_owned();
        require(
            sepa_length(&account.iban).is_some() || !account.bic.is_empty(),
            "bic",
            "an account outside SEPA needs a BIC",
        )?;
    }
    if !account.holder_town.is_empty() {
        account.holder_country_code = country(&entered.holder_country_code, "holder_country_code")?;
    }
    Ok(account)
}

/// The IBAN, or bank code and account number, without spaces.
#[must_use]
pub fn number(account: &BankDetails) -> String {
    format!("{}{}{}", account.iban, account.bank_code, account.account_number)
}

/// Whether an invoice states this account: by IBAN, by bank code and number, or by the number alone.
#[must_use]
pub fn is_same(account: &BankDetails, stated: &str) -> bool {
    // A British IBAN ends in the sort code and the account number.
    let national = |number: &str| number.get(8..).filter(|_| number.starts_with("GB")).unwrap_or(number).to_owned();
    let (known, stated) = (number(account), compact(stated));
    !stated.is_empty()
        && (known == stated
            || national(&known) == stated
            || known == national(&stated)
            || account.account_number == stated)
}

/// The number as people read it out: an IBAN in groups of four.
#[must_use]
pub fn display(account: &BankDetails) -> String {
    if account.iban.is_empty() {
        let bank = if account.bank_code.is_empty() { &account.bic } else { &account.bank_code };
        return format!("{bank} {} ({})", account.account_number, account.country_code);
    }
    account.iban.as_bytes().chunks(4).map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ")
}
