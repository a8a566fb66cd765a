//! The bank accounts on a bill, and the known supplier that sent it.

use std::collections::BTreeSet;

use stockmesh_types::check_digit::has_iban_check_digits;

use crate::Reading;
use crate::labels::{Label, fold};
use crate::layout::{Layout, only};

const LEGAL_FORMS: &str = "ltd limited plc llp llc inc corp co pvt gmbh ag kg ug ohg sa sas sarl eurl bv nv sl srl spa lda sro sp z oo ab as aps oy";
const MAX_ACCOUNTS: usize = 10;
/// Countries with the length of their IBANs. By its check digits alone, one in 97 other codes would pass for an IBAN.
const IBAN_LENGTHS: &str = "AD24 AE23 AL28 AT20 AZ28 BA20 BE16 BG22 BH22 BR29 BY28 CH21 CR22 CY28 CZ24 DE22 DK18 DO28 EE20 EG29 ES24 FI18 FO18 \
    FR27 GB22 GE22 GI23 GL18 GR27 GT28 HR21 HU28 IE22 IL23 IS26 IT27 JO30 KW30 KZ20 LB28 LI21 LT20 LU20 LV21 MC27 MD24 ME22 MK19 MT31 MU30 NL18 \
    NO15 PK24 PL28 PT25 QA29 RO24 RS22 SA24 SC31 SE24 SI19 SK24 SM27 TN24 TR26 UA29 VG24 XK20";
const MAX_CODE_LENGTH: usize = 31;
/// Without the country.
const MIN_VAT_LENGTH: usize = 8;

/// A supplier, or one of our own companies. Unknown values are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Party {
    /// The caller's key.
    pub id: String,
    /// Name, with or without its legal form.
    pub name: String,
    /// VAT number, with or without its country.
    pub vat_number: String,
    /// IBAN, or sort code and account number.
    pub bank_account: String,
}

impl Party {
    /// Whether one of [`Reading::bank_accounts`] is its own. A British IBAN ends with sort code and account number.
    #[must_use]
    pub fn has_account(&self, account: &str) -> bool {
        let (own, other) = (fold(&self.bank_account), fold(account));
        !own.is_empty() && (own.ends_with(&other) || other.starts_with("gb") && other.ends_with(&own))
    }
}

/// Codes are printed in groups. For each word of a line, this gives its joins with the next words.
fn codes(line: &str) -> Vec<Vec<String>> {
    let words: Vec<&str> =
        line.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let join = |code: &mut String, word: &&str| {
        code.push_str(&word.to_ascii_uppercase());
        (code.len() <= MAX_CODE_LENGTH).then(|| code.clone())
    };
    (0..words.len()).map(|at| words[at..].iter().scan(String::new(), join).collect()).collect()
}

fn is_iban(code: &str) -> bool {
    let has_form = matches!(code.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9', ..]);
    has_form && IBAN_LENGTHS.contains(&format!("{}{:02}", &code[..2], code.len())) && has_iban_check_digits(code)
}

fn british_account(layout: &Layout) -> Option<String> {
    let digits = |label, count| {
        only(layout.values(label, |text| {
            let group = text.chars().take_while(|letter| letter.is_ascii_digit() || " -".contains(*letter));
            Some(group.filter(char::is_ascii_digit).collect::<String>()).filter(|digits| digits.len() == count)
        }))
    };
    Some(digits(Label::SortCode, 6)? + &digits(Label::AccountNumber, 8)?)
}

pub(crate) fn bank_accounts(layout: &Layout) -> Vec<String> {
    let joins = layout.phrases().flat_map(|phrase| codes(&phrase.text));
    let mut accounts: BTreeSet<String> =
        joins.filter_map(|joins| joins.into_iter().rfind(|code| is_iban(code))).collect();
    accounts.extend(british_account(layout).filter(|short| !accounts.iter().any(|iban| iban.ends_with(short))));
    accounts.into_iter().take(MAX_ACCOUNTS).collect()
}

fn name_key(name: &str) -> String {
    name.split(' ').map(fold).filter(|word| !LEGAL_FORMS.split(' ').any(|form| form == word)).collect()
}

fn vat_key(number: &str) -> String {
    fold(number).trim_start_matches(char::is_alphabetic).to_owned()
}

/// The one supplier that a bill names best: by VAT number, then by name, then by bank account. Every bill also names its buyer, so the names
/// and numbers of `ourselves` don't count.
#[must_use]
pub fn identify<'a>(reading: &Reading, suppliers: &'a [Party], ourselves: &[Party]) -> Option<&'a Party> {
    // A name must stand apart: "Sent by Swift Freight" is not the carrier's bill.
    let parts = reading.text.split(['\n', ',', ':', '|', '•', '·', '●', '–', '−']).flat_map(|part| part.split(" - "));
    let mut names: BTreeSet<String> =
        parts.chain(reading.text.lines()).map(name_key).filter(|key| key.len() > 2).collect();
    let numbered =
        reading.text.lines().filter(|line| line.bytes().filter(u8::is_ascii_digit).count() >= MIN_VAT_LENGTH - 1);
    let mut numbers: BTreeSet<String> = numbered
        .flat_map(codes)
        .flatten()
        .map(|code| vat_key(&code))
        .filter(|key| key.len() >= MIN_VAT_LENGTH)
        .collect();
    for company in ourselves {
        names.remove(&name_key(&company.name));
        numbers.remove(&vat_key(&company.vat_number));
    }
    let is_ours = |account: &&String| ourselves.iter().any(|company| company.has_account(account));
    let accounts: Vec<&String> = reading.bank_accounts.iter().filter(|account| !is_ours(account)).collect();
    let evidence = |supplier: &Party| {
        [
            numbers.contains(&vat_key(&supplier.vat_number)),
            names.contains(&name_key(&supplier.name)),
            accounts.iter().any(|account| supplier.has_account(account)),
        ]
    };
    let best = suppliers.iter().map(evidence).max().filter(|best| best.contains(&true))?;
    only(suppliers.iter().filter(|supplier| evidence(supplier) == best))
}
