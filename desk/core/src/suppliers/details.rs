//! Checks a supplier's details, and separates the *guarded* ones, which only two people can change.
//!
//! Guarded are the identity, the ways by which orders and call-backs reach the supplier, the currency and the payment terms.

use stockmesh_office_proto::v1::{FieldChange, Supplier, SupplierClosure, SupplierContact};
use stockmesh_proto::convert::short_text;
use stockmesh_proto::desk::v1::{CustomerDetails, PostalAddress};
use stockmesh_types::time::SHORT_WEEKDAYS;
use stockmesh_types::{Country, Currency, Money, Reason, Reject, invalid};

use super::{check_amount, check_count, check_number, date, name_key, vat_number};
use crate::customers;

/// Longest name, in characters.
pub const MAX_NAME: usize = 100;
/// Longest payment term, lead time and closure.
pub const MAX_DAYS: i64 = 365;
const MAX_CLOSURES: usize = 50;
const MAX_CONTACTS: usize = 20;

/// Checks a supplier's details, and returns them as they are stored.
///
/// # Errors
/// The field at fault.
pub fn checked(mut supplier: Supplier) -> Result<Supplier, Reject> {
    check_identity(&mut supplier)?;
    let currency = Currency::entered(&supplier.currency_code).map_err(|reject| reject.field("currency_code"))?;
    supplier.currency_code = currency.code().to_owned();
    check_number(supplier.payment_days.into(), MAX_DAYS, "payment_days")?;
    check_number(supplier.lead_time_days.into(), MAX_DAYS, "lead_time_days")?;
    check_amount(supplier.minimum_order_minor, "minimum_order_minor")?;
    short_text(&supplier.account_number, 60, "account_number")?;
    short_text(&supplier.delivery_terms, 100, "delivery_terms")?;
    short_text(&supplier.note, 500, "note")?;
    check_calendar(&mut supplier)?;
    check_count(supplier.contacts.len(), MAX_CONTACTS, "contacts")?;
    for (at, contact) in supplier.contacts.iter().enumerate() {
        check_contact(contact).map_err(|reject| reject.within(&format!("contacts[{at}]")))?;
    }
    Ok(supplier)
}

fn check_identity(supplier: &mut Supplier) -> Result<(), Reject> {
    short_text(&supplier.name, MAX_NAME, "name")?;
    if name_key(&supplier.name).is_empty() {
        return Err(Reject::new(Reason::MissingField, "the supplier needs a name").field("name"));
    }
    supplier.name = supplier.name.trim().to_owned();
    supplier.order_email = supplier.order_email.trim().to_owned();
    let mut address = supplier.address.take().unwrap_or_default();
    if !address.country_code.is_empty() {
        let country = Country::entered(&address.country_code).map_err(|reject| reject.field("address.country_code"))?;
        address.country_code = country.code().to_owned();
    }
    supplier.vat_number = vat_number(&supplier.vat_number, &address.country_code)?;
    supplier.address = (address != PostalAddress::default()).then_some(address);
    let (email, phone, address) = (supplier.order_email.clone(), supplier.phone.clone(), supplier.address.clone());
    customers::check(&CustomerDetails { name: String::new(), email, phone, address })
        .map_err(|reject| if reject.field == "email" { reject.field("order_email") } else { reject })
}

fn check_contact(contact: &SupplierContact) -> Result<(), Reject> {
    let SupplierContact { name, role, email, phone } = contact.clone();
    if name.trim().is_empty() {
        return Err(Reject::new(Reason::MissingField, "the contact needs a name").field("name"));
    }
    short_text(&role, 200, "role")?;
    customers::check(&CustomerDetails { name, email, phone, address: None })
}

fn check_calendar(supplier: &mut Supplier) -> Result<(), Reject> {
    if supplier.working_days.is_empty() {
        supplier.working_days = (1..=5).collect();
    }
    for (field, days) in [("working_days", &mut supplier.working_days), ("order_days", &mut supplier.order_days)] {
        if days.iter().any(|day| !(1..=7).contains(day)) {
            return Err(invalid(field, "days of the week are 1 (Monday) to 7 (Sunday)"));
        }
        days.sort_unstable();
        days.dedup();
    }
    if supplier.order_days.iter().any(|day| !supplier.working_days.contains(day)) {
        return Err(invalid("order_days", "each order day must be a working day"));
    }
    check_count(supplier.closures.len(), MAX_CLOSURES, "closures")?;
    for (at, closure) in supplier.closures.iter().enumerate() {
        check_closure(closure).map_err(|reject| reject.within(&format!("closures[{at}]")))?;
    }
    supplier.closures.sort_by(|one, other| one.first_date.cmp(&other.first_date));
    Ok(())
}

fn check_closure(closure: &SupplierClosure) -> Result<(), Reject> {
    let (first, last) = (date(&closure.first_date, "first_date")?, date(&closure.last_date, "last_date")?);
    if !(0..MAX_DAYS).contains(&(last.days() - first.days())) {
        return Err(invalid("last_date", "a closure ends on or after its first day, and within a year"));
    }
    Ok(())
}

/// `base` with the guarded details of `source`. The minimum order goes with the currency, because it is an amount of it.
#[must_use]
pub fn with_guarded(base: Supplier, source: &Supplier) -> Supplier {
    let Supplier { name, vat_number, address, phone, order_email, currency_code, payment_days, .. } = source.clone();
    let minimum_order_minor = if currency_code == base.currency_code { &base } else { source }.minimum_order_minor;
    Supplier { name, vat_number, address, phone, order_email, currency_code, payment_days, minimum_order_minor, ..base }
}

/// The address in one line.
#[must_use]
pub fn address_line(supplier: &Supplier) -> String {
    let PostalAddress { mut lines, city, postal_code, region, country_code } =
        supplier.address.clone().unwrap_or_default();
    lines.extend([city, region, postal_code, country_code]);
    lines.retain(|line| !line.is_empty());
    lines.join(", ")
}

/// `Mon, Thu` for 1 and 4.
#[must_use]
pub fn weekday_names(days: &[u32]) -> String {
    let named = (1..).zip(SHORT_WEEKDAYS).filter(|(day, _)| days.contains(day));
    named.map(|(_, name)| name).collect::<Vec<_>>().join(", ")
}

/// Contacts and the note are only counted, because the audit log names no people.
fn labelled(supplier: &Supplier) -> [(&'static str, String); 16] {
    let minimum = Currency::new(&supplier.currency_code).ok().filter(|_| supplier.minimum_order_minor > 0);
    let minimum = minimum.map(|currency| Money { currency, minor: supplier.minimum_order_minor }.to_string());
    let closures = supplier.closures.iter().map(|closure| format!("{} to {}", closure.first_date, closure.last_date));
    let payment = (!supplier.currency_code.is_empty()).then(|| format!("{} days", supplier.payment_days));
    [
        ("Name", supplier.name.clone()),
        ("VAT number", supplier.vat_number.clone()),
        ("Address", address_line(supplier)),
        ("Phone", supplier.phone.clone()),
        ("E-mail for orders", supplier.order_email.clone()),
        ("Currency", supplier.currency_code.clone()),
        ("Payment terms", payment.unwrap_or_default()),
        ("Minimum order", minimum.unwrap_or_default()),
        ("Our account number", supplier.account_number.clone()),
        ("Delivery terms", supplier.delivery_terms.clone()),
        ("Lead time", format!("{} working days", supplier.lead_time_days)),
        ("Working days", weekday_names(&supplier.working_days)),
        ("Order days", weekday_names(&supplier.order_days)),
        ("Closures", closures.collect::<Vec<_>>().join(", ")),
        ("Contacts", supplier.contacts.len().to_string()),
        ("Note", format!("{} characters", supplier.note.chars().count())),
    ]
}

/// The details that differ, with labels for people.
#[must_use]
pub fn differences(before: &Supplier, after: &Supplier) -> Vec<FieldChange> {
    let pairs = labelled(before).into_iter().zip(labelled(after)).filter(|(old, new)| old != new);
    pairs.map(|((label, before), (_, after))| FieldChange { field: label.to_owned(), before, after }).collect()
}

/// Like [`differences`], for the guarded details alone.
#[must_use]
pub fn guarded_differences(before: &Supplier, after: &Supplier) -> Vec<FieldChange> {
    differences(before, &with_guarded(before.clone(), after))
}
