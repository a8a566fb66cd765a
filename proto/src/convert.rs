//! Checked conversions: from the wire's strings and integers to values, and back.
//!
//! A refusal names field and reason. Nothing is corrected silently, apart from defaults that `.proto` comments state.

use stockmesh_types::{
    AllocationId, Currency, Grade, Incarnation, ItemId, Money, Principal, PrincipalKind, Reason, Reject, StockKey,
    is_person, is_second_person, same_person,
};

use crate::common::v1 as wire;

/// The value of a message field that must be set.
///
/// # Errors
/// [`Reason::MissingField`], naming it.
pub fn required<'a, T>(value: &'a Option<T>, field: &str) -> Result<&'a T, Reject> {
    value.as_ref().ok_or_else(|| Reject::new(Reason::MissingField, format!("{field} is missing")).field(field))
}

/// A known, specified value of an enumeration.
///
/// # Errors
/// [`Reason::UnspecifiedEnum`], naming the field, for 0 and for numbers that this build does not know.
pub fn specified<T: TryFrom<i32>>(value: i32, field: &str) -> Result<T, Reject> {
    let refuse = |what: &str| Reject::new(Reason::UnspecifiedEnum, format!("{field} {what}")).field(field);
    if value == 0 {
        return Err(refuse("is not set"));
    }
    T::try_from(value).map_err(|_| refuse(&format!("has a value that is not known: {value}")))
}

/// A stock key; an unset grade is NEW.
///
/// # Errors
/// [`Reason::MissingField`], [`Reason::InvalidId`], [`Reason::UnspecifiedEnum`], below `field`.
pub fn stock_key(key: &Option<wire::StockKey>, field: &str) -> Result<StockKey, Reject> {
    let key = required(key, field)?;
    stock_key_of(key).map_err(|reject| reject.within(field))
}

fn stock_key_of(key: &wire::StockKey) -> Result<StockKey, Reject> {
    let item = ItemId::new(&key.item).map_err(|reject| reject.field("item"))?;
    StockKey::new(item, grade_of(key)?, key.owner.clone(), key.shelf_life_class.clone())
}

fn grade_of(key: &wire::StockKey) -> Result<Grade, Reject> {
    Ok(match key.grade {
        0 => Grade::New,
        other => match specified::<wire::Grade>(other, "grade")? {
            wire::Grade::Unspecified | wire::Grade::New => Grade::New,
            wire::Grade::Refurbished => Grade::Refurbished,
        },
    })
}

/// Checks a stock key without constructing it.
///
/// # Errors
/// As [`stock_key`].
pub fn check_stock_key(key: &Option<wire::StockKey>, field: &str) -> Result<(), Reject> {
    let key = required(key, field)?;
    let checked = ItemId::check(&key.item).map_err(|reject| reject.field("item"));
    let checked = checked.and_then(|()| grade_of(key).map(drop));
    let checked = checked.and_then(|()| StockKey::check_parts(&key.owner, &key.shelf_life_class));
    checked.map_err(|reject| reject.within(field))
}

/// An allocation id.
///
/// # Errors
/// [`Reason::MissingField`] when it is not set.
pub fn allocation_id(id: &Option<wire::AllocationId>, field: &str) -> Result<AllocationId, Reject> {
    let id = required(id, field)?;
    Ok(AllocationId { incarnation: Incarnation(id.incarnation), log_index: id.log_index, n: id.n })
}

/// Checks a place: a country code of two capital letters, and valid coordinates.
///
/// # Errors
/// [`Reason::MissingField`], [`Reason::InvalidPlace`], [`Reason::TextTooLong`].
pub fn check_place(place: &Option<wire::Place>, field: &str) -> Result<(), Reject> {
    let place = required(place, field)?;
    let country = place.country_code.as_bytes();
    if country.len() != 2 || !country.iter().all(u8::is_ascii_uppercase) {
        let shown: String = place.country_code.chars().take(20).collect();
        return Err(Reject::new(
            Reason::InvalidPlace,
            format!("country code {shown:?} is not an ISO 3166-1 code of two capital letters"),
        )
        .field(format!("{field}.country_code")));
    }
    if place.latitude_e7.unsigned_abs() > 900_000_000 || place.longitude_e7.unsigned_abs() > 1_800_000_000 {
        return Err(Reject::new(
            Reason::InvalidPlace,
            "coordinates are not on the globe: they are in 1e-7 degrees".to_owned(),
        )
        .field(field));
    }
    if place.postal_code.len() > 16 {
        return Err(Reject::new(Reason::TextTooLong, "postal code is longer than 16 characters")
            .field(format!("{field}.postal_code")));
    }
    Ok(())
}

/// Checks a line's price. Amounts must be in range, the discount must not exceed the sales value, and each tax must equal its rate applied to the
/// line's own base. With tax-inclusive prices, a tax may be off by one minor unit.
///
/// # Errors
/// [`Reason::MissingField`], [`Reason::AmountNegative`], [`Reason::AmountTooLarge`], [`Reason::TaxMismatch`],
/// [`Reason::UnspecifiedEnum`], [`Reason::InvalidValue`].
pub fn check_price(price: &Option<wire::LinePrice>, field: &str) -> Result<(), Reject> {
    let price = required(price, field)?;
    let within = |reason, message: String, part: &str| Reject::new(reason, message).field(format!("{field}.{part}"));
    for (amount, part) in [
        (price.sales_minor, "sales_minor"),
        (price.discount_minor, "discount_minor"),
        (price.manufacturer_coupon_minor, "manufacturer_coupon_minor"),
    ] {
        if amount < 0 {
            return Err(within(Reason::AmountNegative, format!("{part} is {amount}"), part));
        }
        if amount > MAX_AMOUNT_MINOR {
            return Err(within(Reason::AmountTooLarge, format!("{part} is {amount}, beyond {MAX_AMOUNT_MINOR}"), part));
        }
    }
    let net = price.sales_minor - price.discount_minor;
    if net < price.manufacturer_coupon_minor {
        return Err(within(
            Reason::InvalidValue,
            format!("discount and manufacturer coupon are more than the sales value of {}", price.sales_minor),
            "discount_minor",
        ));
    }
    if price.taxes.len() > 8 {
        return Err(within(Reason::TooManyLines, "more than 8 taxes on a line".to_owned(), "taxes"));
    }
    for (n, tax) in price.taxes.iter().enumerate() {
        let part = format!("taxes[{n}]");
        if tax.jurisdiction.is_empty() || tax.jurisdiction.len() > 16 {
            return Err(within(Reason::MissingField, "jurisdiction is missing or too long".to_owned(), &part));
        }
        specified::<wire::TaxRegime>(tax.regime, "regime").map_err(|r| r.within(&format!("{field}.{part}")))?;
        if tax.rate_ppm > 1_000_000 {
            return Err(within(Reason::InvalidValue, format!("rate {} ppm is above 100 %", tax.rate_ppm), &part));
        }
        if tax.taxable_minor < 0 || tax.taxable_minor > net {
            return Err(within(
                Reason::TaxMismatch,
                format!("taxable amount {} is not within the line's net of {net}", tax.taxable_minor),
                &part,
            ));
        }
        let due = stockmesh_types::money::tax_of(tax.taxable_minor, tax.rate_ppm)?;
        // Shops round taxes inside of prices in several ways. A rate of 0 leaves nothing to round.
        let is_rounded = price.taxes_inside && tax.rate_ppm > 0 && tax.tax_minor >= 0;
        if due.abs_diff(tax.tax_minor) > u64::from(is_rounded) {
            return Err(within(
                Reason::TaxMismatch,
                format!("tax is {}, and {} at {} ppm gives {due}", tax.tax_minor, tax.taxable_minor, tax.rate_ppm),
                &part,
            ));
        }
    }
    Ok(())
}

/// The largest amount of one line, minor units: sums of 2,000 lines stay far within 64 bits.
pub const MAX_AMOUNT_MINOR: i64 = 1_000_000_000_000;

/// Checks an amount of a request: 0 to [`MAX_AMOUNT_MINOR`] minor units.
///
/// # Errors
/// [`Reason::AmountNegative`], [`Reason::AmountTooLarge`].
pub fn check_amount(minor: i64, field: &str) -> Result<(), Reject> {
    if (0..=MAX_AMOUNT_MINOR).contains(&minor) {
        return Ok(());
    }
    let reason = if minor < 0 { Reason::AmountNegative } else { Reason::AmountTooLarge };
    Err(Reject::new(reason, format!("{field} is {minor}, and must be 0 to {MAX_AMOUNT_MINOR}")).field(field))
}

/// Prefix of the ids under which a waiver is counted against limits, and of the refunds that later lower the price by the waived amount.
pub const WAIVER_PREFIX: &str = "waived-";

/// A currency code.
///
/// # Errors
/// [`Reason::MissingField`], [`Reason::InvalidCurrency`].
pub fn currency(code: &str, field: &str) -> Result<Currency, Reject> {
    if code.is_empty() {
        return Err(Reject::new(Reason::MissingField, format!("{field} is missing")).field(field));
    }
    Currency::new(code).map_err(|reject| reject.field(field))
}

/// Parses a currency code that a user enters, which must belong to a real currency. Never use this for stored codes.
///
/// # Errors
/// [`Reason::MissingField`], [`Reason::InvalidCurrency`].
pub fn entered_currency(code: &str, field: &str) -> Result<Currency, Reject> {
    currency(code, field)?;
    Currency::entered(code).map_err(|reject| reject.field(field))
}

/// Checks optional user-entered text: at most `longest` characters, and no control characters.
///
/// # Errors
/// [`Reason::TextTooLong`], [`Reason::InvalidValue`].
pub fn short_text(text: &str, longest: usize, field: &str) -> Result<(), Reject> {
    if text.chars().count() > longest {
        return Err(
            Reject::new(Reason::TextTooLong, format!("{field} is longer than {longest} characters")).field(field)
        );
    }
    if text.contains(char::is_control) {
        return Err(Reject::new(Reason::InvalidValue, format!("{field} has control characters")).field(field));
    }
    Ok(())
}

impl wire::RefundLimit {
    /// The limit in a currency, minor units.
    #[must_use]
    pub fn minor_in(&self, currency_code: &str) -> i64 {
        let named = self.of_currency.iter().find(|limit| limit.currency_code == currency_code);
        named.map_or(self.minor, |limit| limit.minor)
    }

    /// Whether an amount exceeds the limit, after `before_minor` was counted against it.
    #[must_use]
    pub fn is_exceeded(&self, currency_code: &str, before_minor: i64, minor: i64) -> bool {
        before_minor.saturating_add(minor) > self.minor_in(currency_code)
    }
}

impl wire::Principal {
    /// The name under which a daily limit adds up this caller's refunds.
    #[must_use]
    pub fn limit_key(&self) -> String {
        principal_text(Some(self)).to_ascii_lowercase()
    }
}

impl wire::RefundPeople {
    /// The person whose limits a refund counts against: the second person, or else the caller. Never the cashier, whose name the caller chooses.
    #[must_use]
    pub fn giver(&self) -> Option<&wire::Principal> {
        self.approved_by.as_ref().or(self.asked_by.as_ref())
    }

    /// Refuses a caller who does not count as a second person: a system, the caller who asked for the refund, or the cashier.
    ///
    /// # Errors
    /// [`Reason::SamePerson`].
    pub fn check_second(&self, second: &Principal) -> Result<(), Reject> {
        let refuse = |message: String| Err(Reject::new(Reason::SamePerson, message));
        let first = self.asked_by.as_ref().and_then(principal);
        if !is_person(second) {
            return refuse(format!(
                "{second} is no person: a refund is approved by one, with a certificate of their own"
            ));
        }
        let asked = first.is_some_and(|first| !is_second_person(&first, second));
        if asked || (*second != Principal::insecure() && same_person(&self.cashier, &second.id)) {
            return refuse(format!("{} asked for this refund: it takes another person to approve it", second.id));
        }
        Ok(())
    }
}

impl From<&StockKey> for wire::StockKey {
    fn from(key: &StockKey) -> Self {
        let grade = match key.grade {
            Grade::New => wire::Grade::New,
            Grade::Refurbished => wire::Grade::Refurbished,
        };
        Self {
            item: key.item.to_string(),
            grade: grade.into(),
            owner: key.owner.clone(),
            shelf_life_class: key.shelf_life_class.clone(),
        }
    }
}

impl From<AllocationId> for wire::AllocationId {
    fn from(id: AllocationId) -> Self {
        Self { incarnation: id.incarnation.0, log_index: id.log_index, n: id.n }
    }
}

impl From<&Principal> for wire::Principal {
    fn from(principal: &Principal) -> Self {
        let kind = match principal.kind {
            PrincipalKind::User => wire::PrincipalKind::User,
            PrincipalKind::Node => wire::PrincipalKind::Node,
            PrincipalKind::Coordinator => wire::PrincipalKind::Coordinator,
            PrincipalKind::Finance => wire::PrincipalKind::Finance,
            PrincipalKind::System => wire::PrincipalKind::System,
            PrincipalKind::Insecure => wire::PrincipalKind::Insecure,
            PrincipalKind::Desk => wire::PrincipalKind::Desk,
        };
        Self { kind: kind.into(), id: principal.id.clone() }
    }
}

/// A principal as it was logged; `None`: its kind is not stated, or not known to this build.
#[must_use]
pub fn principal(principal: &wire::Principal) -> Option<Principal> {
    let kind = match wire::PrincipalKind::try_from(principal.kind).ok()? {
        wire::PrincipalKind::Unspecified => return None,
        wire::PrincipalKind::User => PrincipalKind::User,
        wire::PrincipalKind::Node => PrincipalKind::Node,
        wire::PrincipalKind::Coordinator => PrincipalKind::Coordinator,
        wire::PrincipalKind::Finance => PrincipalKind::Finance,
        wire::PrincipalKind::System => PrincipalKind::System,
        wire::PrincipalKind::Insecure => PrincipalKind::Insecure,
        wire::PrincipalKind::Desk => PrincipalKind::Desk,
    };
    Some(Principal { kind, id: principal.id.clone() })
}

/// An amount for people: `12.50 GBP`.
#[must_use]
pub fn money_text(minor: i64, currency_code: &str) -> String {
    Currency::new(currency_code).map_or_else(
        |_| format!("{minor} minor units of {currency_code:?}"),
        |currency| Money { currency, minor }.to_string(),
    )
}

/// Formats a principal for display: a person by name, a system or service with its kind. Empty for an unknown principal.
#[must_use]
pub fn principal_text(given: Option<&wire::Principal>) -> String {
    given.and_then(principal).map_or_else(
        String::new,
        |known| {
            if is_person(&known) { known.id } else { known.to_string() }
        },
    )
}
