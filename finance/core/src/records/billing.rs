//! Invoices and credit notes to customers: their content, issuer and recipient.
//!
//! A document is written with its journal entry, and never changed. A correction is a new document. Names and addresses
//! are as of the document's date. The one exception is the erasure of a recipient.

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, OrderId, PartyId, Reason, Reject, country_code};

use super::Price;

/// A party named on invoices, with the details that tax law requires (Directive 2006/112/EC, article 226).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Party {
    /// Legal name.
    pub name: String,
    /// Street and number.
    pub street: String,
    /// Town.
    pub city: String,
    /// Postal code.
    pub postal_code: String,
    /// ISO 3166-1 alpha-2 code.
    pub country_code: String,
    /// VAT number, with its country prefix; empty: none.
    pub vat_id: String,
    /// Number in the register of companies; empty: none.
    pub company_id: String,
    /// Address for electronic invoices and questions; empty: none.
    pub email: String,
}

/// The longest text of a party.
pub const MAX_PARTY_TEXT: usize = 200;

impl Party {
    /// Checks that a name and a country are there, and that all texts are valid.
    ///
    /// # Errors
    /// A reject that names the wrong field.
    pub fn check(&self) -> Result<(), Reject> {
        let Self { name, street, city, postal_code, country_code, vat_id, company_id, email } = self;
        if name.trim().is_empty() {
            return Err(Reject::new(Reason::MissingField, "the legal name is missing").field("name"));
        }
        if country_code.len() != 2 || !country_code.bytes().all(|letter| letter.is_ascii_uppercase()) {
            let message = format!("country {country_code:?} is not an ISO 3166-1 code of two capital letters");
            return Err(Reject::new(Reason::InvalidValue, message).field("country_code"));
        }
        // The letters of Greece and Northern Ireland are not their ISO codes.
        let begins = |id: &str| id.len() > 2 && id.bytes().take(2).all(|letter| letter.is_ascii_uppercase());
        let sound = vat_id.is_empty() || (begins(vat_id) && vat_id.bytes().all(|one| one.is_ascii_alphanumeric()));
        if !sound {
            let message = format!("VAT number {vat_id:?} does not begin with its country's letters, or has spaces");
            return Err(Reject::new(Reason::InvalidValue, message).field("vat_id"));
        }
        let texts = [
            (name, "name"),
            (street, "street"),
            (city, "city"),
            (postal_code, "postal_code"),
            (vat_id, "vat_id"),
            (company_id, "company_id"),
            (email, "email"),
        ];
        match texts.iter().find(|(text, _)| text.chars().count() > MAX_PARTY_TEXT || text.contains(char::is_control)) {
            Some((_, field)) => {
                let message =
                    format!("{field} has more than {MAX_PARTY_TEXT} characters, or one that can't be printed");
                Err(Reject::new(Reason::TextTooLong, message).field(*field))
            }
            None => Ok(()),
        }
    }
}

impl Party {
    /// Fills empty fields from `known`. An address is copied as a whole. Neither address nor numbers are copied from another country.
    #[must_use]
    pub fn or(&self, known: &Self) -> Self {
        let or = |own: &String, known: &String| if own.is_empty() { known.clone() } else { own.clone() };
        let no_address = [&self.street, &self.city, &self.postal_code].iter().all(|text| text.is_empty());
        let same_country = country_code(&self.country_code) == country_code(&known.country_code);
        let address = if no_address && same_country { known } else { self };
        let numbers = if same_country { known } else { self };
        Self {
            name: or(&self.name, &known.name),
            street: address.street.clone(),
            city: address.city.clone(),
            postal_code: address.postal_code.clone(),
            country_code: or(&self.country_code, &known.country_code),
            vat_id: or(&self.vat_id, &numbers.vat_id),
            company_id: or(&self.company_id, &numbers.company_id),
            email: or(&self.email, &known.email),
        }
    }
}

/// A legal entity that writes invoices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Issuer {
    /// Prefix of each document's number: `UK-`.
    pub prefix: String,
    /// Account that customers pay to; empty: the document names none.
    pub iban: String,
    /// UK sort code of that account, six digits; empty: that in a UK `iban`, if any.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub sort_code: String,
    /// UK account number, eight digits.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub account_number: String,
    /// Name, address and registration numbers.
    pub party: Party,
}

impl Issuer {
    /// Fills empty fields from `known`. The prefix belongs to the number, and stays.
    #[must_use]
    pub fn or(&self, known: &Self) -> Self {
        let account = if self.iban.is_empty() && self.account_number.is_empty() { known } else { self };
        Self { prefix: self.prefix.clone(), party: self.party.or(&known.party), ..account.clone() }
    }

    /// Sort code and account number. A UK IBAN ends with them.
    #[must_use]
    pub fn uk_account(&self) -> Option<(&str, &str)> {
        if !self.account_number.is_empty() {
            return Some((&self.sort_code, &self.account_number));
        }
        let digits = self.iban.strip_prefix("GB")?.get(6..).filter(|digits| digits.len() == 14)?;
        digits.split_at_checked(6)
    }
}

/// Reason why a customer is charged no VAT.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Untaxed {
    /// The customer owes the VAT (article 196).
    ReverseCharge,
    /// Goods go to a business in another member state (article 138).
    IntraCommunity,
    /// Goods leave the tax territory (article 146).
    Export,
    /// The supply is exempt.
    Exempt,
}

/// A customer who gets invoices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Buyer {
    /// Name, address and registration numbers.
    pub party: Party,
    /// Reference that the customer asks for: a purchase department, the routing id of an authority. May be empty.
    pub reference: String,
    /// Reason for supplies without VAT; none: it was not stated.
    pub untaxed: Option<Untaxed>,
}

impl Buyer {
    /// Fills empty fields from `known`.
    #[must_use]
    pub fn or(&self, known: &Self) -> Self {
        let reference = if self.reference.is_empty() { &known.reference } else { &self.reference };
        let (party, untaxed) = (self.party.or(&known.party), self.untaxed.or(known.untaxed));
        Self { party, reference: reference.clone(), untaxed }
    }

    /// The part that survives an erasure, because it explains the tax.
    #[must_use]
    pub fn erased(&self) -> Self {
        let party = Party { country_code: self.party.country_code.clone(), ..Party::default() };
        Self { party, reference: String::new(), untaxed: self.untaxed }
    }

    /// Whether the details were erased. All others have a name.
    #[must_use]
    pub fn is_erased(&self) -> bool {
        self.party.name.is_empty()
    }
}

/// First and present details of a customer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BuyerRecord {
    /// First details given. They apply to documents written before any details were known.
    pub first: Buyer,
    /// Current details, used for new documents.
    pub present: Buyer,
    /// Day on which the current details were given; none: an earlier release took them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given_on: Option<BusinessDate>,
    /// The details were erased, but the customer's documents or VAT number are kept until their retention ends.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_retained: bool,
}

/// Direction of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BillKind {
    /// The customer owes more.
    Invoice,
    /// The customer owes less.
    CreditNote,
}

/// A line of a document.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillLine {
    /// Item, or the name of a charge; empty: a line with only an amount.
    pub item: String,
    /// Units; 1 on a line with only an amount.
    pub quantity: i64,
    /// Price of all of them.
    pub price: Price,
}

/// An invoice, or a credit note.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bill {
    /// Invoice, or credit note. Its record has a `kind` already.
    #[serde(rename = "document")]
    pub kind: BillKind,
    /// Number within its entity, from 1, gapless. Credit notes with a `printed_number` count from [`stockmesh_proto::bills::CREDIT_NOTES_AFTER`].
    pub number: u64,
    /// Number of a credit note in the series of credit notes, as people write it; empty: it is in the series of invoices. Searches read it under
    /// its stored name.
    #[serde(default, rename = "invoice_number", skip_serializing_if = "String::is_empty")]
    pub printed_number: String,
    /// Legal entity that sold.
    pub entity: LegalEntity,
    /// Customer, as orders name them.
    pub customer: String,
    /// Currency.
    pub currency: Currency,
    /// Order.
    pub order_id: String,
    /// Day of the document: that of its entry.
    pub date: BusinessDate,
    /// Day of the supply, or of its change.
    pub supplied: BusinessDate,
    /// Days that the customer has to pay.
    pub payment_days: u32,
    /// Entry of the journal that it is about.
    pub entry_number: u64,
    /// Subject, for people: `shipment S1 from dc-1`.
    pub about: String,
    /// On a credit note: the earlier invoices of its order.
    pub corrects: Vec<String>,
    /// Lines.
    pub lines: Vec<BillLine>,
    /// Issuer of the document.
    pub issuer: Issuer,
    /// Recipient; none: no details were known.
    pub buyer: Option<Buyer>,
    /// It was issued on request: the customer pays with the sale.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_paid_with_sale: bool,
    /// Part of such an invoice that the order's payments did not cover when it was written, minor units.
    #[serde(default, skip_serializing_if = "super::is_zero")]
    pub unpaid_minor: i64,
    /// Site of the till sale that `order_id` names; empty: it names an order.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub node: String,
}

impl Bill {
    /// Its number, as people write it.
    #[must_use]
    pub fn id(&self) -> String {
        if self.printed_number.is_empty() {
            format!("{}{}", self.issuer.prefix, self.number)
        } else {
            self.printed_number.clone()
        }
    }

    /// Amount that the customer owes or is credited, minor units.
    #[must_use]
    pub fn owed_minor(&self) -> i64 {
        self.lines.iter().map(|line| line.price.owed_minor()).sum()
    }

    /// Whether its recipient was erased.
    #[must_use]
    pub fn is_erased(&self) -> bool {
        self.buyer.as_ref().is_some_and(Buyer::is_erased)
    }

    /// Its recipient. Details on the document stay. Missing ones come from `known`: without them, some documents could never be electronic.
    #[must_use]
    pub fn recipient(&self, known: Option<&BuyerRecord>) -> Option<Buyer> {
        match known.filter(|_| !self.is_erased()) {
            Some(known) => Some(self.buyer.as_ref().unwrap_or(&known.first).or(&known.present)),
            None => self.buyer.clone(),
        }
    }

    /// The day on which it is due.
    #[must_use]
    pub fn due_date(&self) -> BusinessDate {
        self.date.plus_days(i64::from(self.payment_days))
    }
}

/// An invoice, as its order remembers it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invoiced {
    /// As [`Bill::id`] has it.
    pub id: String,
    /// Day on which it is due.
    pub due: BusinessDate,
    /// Amount owed for it, minor units.
    pub owed_minor: i64,
}

/// Documents of an order on account, of one legal entity and currency.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderBills {
    /// Customer of an invoice that predates these books and whose order is unknown; else empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub customer: String,
    /// Invoices, in the order of their numbers.
    pub invoices: Vec<Invoiced>,
    /// The order has a refund, so the debts in both directions are set off.
    pub refunded: bool,
    /// Refunds set off against the receivable so far, minor units.
    pub set_off_minor: i64,
    /// Changes by vouchers from before the order was known. Their documents follow the first invoice.
    #[serde(default)]
    pub unbilled: Vec<Unbilled>,
    /// The part of its debt that is written off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bad_debt: Option<super::BadDebt>,
}

/// A change of the price whose document is not written yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unbilled {
    /// Invoice, or credit note.
    pub kind: BillKind,
    /// Amounts.
    pub price: Price,
    /// Subject, for people.
    pub about: String,
    /// Entry of the journal that it is about.
    pub entry_number: u64,
}

/// Record key of an invoice or credit note.
#[must_use]
pub fn bill_key(entity: &LegalEntity, number: u64) -> String {
    format!("bill:{entity}:{number}")
}

/// Record key of the series of an entity's invoices.
#[must_use]
pub fn bill_series_key(entity: &LegalEntity) -> String {
    format!("series:bill:{entity}")
}

/// Record key of the series of an entity's credit notes.
#[must_use]
pub fn credit_note_series_key(entity: &LegalEntity) -> String {
    format!("series:credit-note:{entity}")
}

/// Begins the id of details that belong to one order. No customer's reference has a colon.
pub const ORDER_BUYER: &str = "order:";

/// The id of an order's own details, which its documents have instead of the customer's.
#[must_use]
pub fn order_buyer(order_id: &str) -> String {
    format!("{ORDER_BUYER}{order_id}")
}

/// Checks the id that details are kept under: a customer's reference, or an [`order_buyer`].
///
/// # Errors
/// It is neither.
pub fn check_buyer_id(id: &str) -> Result<(), Reject> {
    let checked =
        id.strip_prefix(ORDER_BUYER).map_or_else(|| PartyId::new(id).map(drop), |id| OrderId::new(id).map(drop));
    checked.map_err(|reject| reject.field("customer"))
}

/// Record key of a customer's details.
#[must_use]
pub fn buyer_key(customer: &str) -> String {
    format!("buyer:{customer}")
}

/// Record key of an order's documents on account.
#[must_use]
pub fn order_bills_key(entity: &str, currency: &str, order_id: &str) -> String {
    format!("order-bills:{entity}:{currency}:{order_id}")
}
