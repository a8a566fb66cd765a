//! Validates tax rates and refund limits before they are logged.

use std::collections::BTreeSet;

use stockmesh_proto::common::v1::TaxRegime;
use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::{BusinessSettings, SetBusinessSettingsRequest, TaxRateRow};
use stockmesh_proto::tax_rates::TaxRate;
use stockmesh_types::{BusinessDate, Country, Currency, Reason, Reject, RequestId, Role, jurisdiction};

use super::items::MAX_TAX_CLASS;

/// Rows of one table. Every node fetches them all.
const MAX_ROWS: usize = 1_000;
/// Bytes of a postal code or a jurisdiction.
const MAX_CODE: usize = 16;

/// Roles that refund, except controllers: they set the limits, and nobody may set their own.
const LIMITED_ROLES: [Role; 5] =
    [Role::Associate, Role::StoreManager, Role::CustomerService, Role::OrderRouter, Role::PointOfSale];

/// Validates `SetBusinessSettings`.
///
/// # Errors
/// The first problem, with the path of its field.
pub fn set_business_settings(message: &SetBusinessSettingsRequest) -> Result<(), Reject> {
    let SetBusinessSettingsRequest { request_id, settings, expected_version: _, validate_only } = message;
    if !validate_only {
        RequestId::new(request_id).map_err(|reject| reject.field("request_id"))?;
    }
    let settings = required(settings, "settings")?;
    if *settings == BusinessSettings::default() {
        let message = "name at least one table: tax_rates, refund_limits or daily_refund_limits";
        return Err(Reject::new(Reason::MissingField, message).field("settings"));
    }
    let BusinessSettings { tax_rates, refund_limits, daily_refund_limits } = settings;
    if let Some(table) = tax_rates {
        check_rows("tax_rates", &table.rows, check_rate)?;
    }
    if let Some(table) = refund_limits {
        check_rows("refund_limits", &table.rows, |row| {
            let amounts = [("kept_minor", row.kept_minor), ("returned_minor", row.returned_minor)];
            check_limit(&row.role, &row.currency_code, &amounts)
        })?;
    }
    if let Some(table) = daily_refund_limits {
        check_rows("daily_refund_limits", &table.rows, |row| {
            check_limit(&row.role, &row.currency_code, &[("minor", row.minor)])
        })?;
    }
    Ok(())
}

/// `check` returns the key of a row, which must be unique in its table.
fn check_rows<R>(table: &str, rows: &[R], check: impl Fn(&R) -> Result<String, Reject>) -> Result<(), Reject> {
    let path = format!("settings.{table}.rows");
    if rows.len() > MAX_ROWS {
        let message = format!("{} rows, and a table holds at most {MAX_ROWS}", rows.len());
        return Err(Reject::new(Reason::TooManyLines, message).field(path));
    }
    let mut keys = BTreeSet::new();
    for (n, row) in rows.iter().enumerate() {
        let key = check(row).map_err(|reject| reject.within(&format!("{path}[{n}]")))?;
        if !keys.insert(key) {
            let message = "an earlier row applies to the same cases: remove one of the two";
            return Err(Reject::new(Reason::DuplicateLine, message).field(format!("{path}[{n}]")));
        }
    }
    Ok(())
}

fn ensure(holds: bool, field: &str, message: impl Into<String>) -> Result<(), Reject> {
    if holds { Ok(()) } else { Err(Reject::new(Reason::InvalidValue, message).field(field)) }
}

fn check_rate(row: &TaxRateRow) -> Result<String, Reject> {
    let TaxRateRow { country_code, postal_code, tax_class, from_date, rate_ppm, jurisdiction: levied_by, regime } = row;
    let code = Country::entered(country_code)?.code();
    ensure(code == country_code.as_str(), "country_code", format!("write the country as {code}"))?;
    let prefix: String = postal_code.chars().filter(|letter| !matches!(letter, ' ' | '-')).collect();
    let is_prefix = postal_code.len() <= MAX_CODE
        && prefix.is_empty() == postal_code.is_empty()
        && prefix.bytes().all(|byte| byte.is_ascii_alphanumeric());
    ensure(is_prefix, "postal_code", format!("a postal code has at most {MAX_CODE} letters and digits"))?;
    let is_word = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    let is_class = tax_class.len() <= MAX_TAX_CLASS && tax_class.bytes().all(is_word);
    ensure(is_class, "tax_class", format!("a tax class has at most {MAX_TAX_CLASS} small letters, digits and dashes"))?;
    if !from_date.is_empty() {
        BusinessDate::parse(from_date).map_err(|reject| reject.field("from_date"))?;
    }
    ensure(*rate_ppm <= 1_000_000, "rate_ppm", "a tax rate is at most 100 %")?;
    let is_jurisdiction = levied_by.is_empty()
        || (levied_by.len() <= MAX_CODE
            && levied_by.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
            && jurisdiction(levied_by) == *levied_by);
    let message = format!("a jurisdiction is a code of at most {MAX_CODE} characters, such as GB or US-OH");
    ensure(is_jurisdiction, "jurisdiction", message)?;
    if TaxRegime::try_from(*regime).is_err() {
        return Err(Reject::new(Reason::UnspecifiedEnum, format!("regime {regime} is not known")).field("regime"));
    }
    let TaxRate { from, tax, .. } = TaxRate::from(row);
    Ok(format!("{code} {} {tax_class} {from} {}", prefix.to_ascii_uppercase(), tax.jurisdiction))
}

fn check_limit(role: &str, currency_code: &str, amounts: &[(&str, i64)]) -> Result<String, Reject> {
    if role == Role::Controller.word() {
        let message = "controllers set the limits, so their own can be set only in the files of the services";
        return Err(Reject::new(Reason::NotAllowed, message).field("role"));
    }
    let roles = LIMITED_ROLES.map(Role::word);
    ensure(roles.contains(&role), "role", format!("refund limits are for these roles: {}", roles.join(", ")))?;
    if !currency_code.is_empty() {
        Currency::entered(currency_code)?;
    }
    for (field, minor) in amounts {
        ensure(*minor >= 0, field, "a limit is below 0")?;
    }
    Ok(format!("{role} {currency_code}"))
}
