//! VAT returns are marked as filed, and that mark is taken back. Filing moves the return's tax from the tax accounts to a debt of its own, which a
//! bank line settles. Also sets an entity's calendar.
//!
//! Must not know: how a return's figures are computed. The document carries them.

use std::collections::BTreeMap;

use stockmesh_proto::convert::currency;
use stockmesh_proto::feed::v1::{self as wire, VatReturnFiled, VatReturnWithdrawn, VatSettled};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, Reason, Reject};

use super::handed::{Handed, Offered, reason};
use crate::accounts::CURRENCY_EXCHANGE;
use crate::journal::{Posting, Stamp};
use crate::period::Period;
use crate::records::{FiledReturn, FiscalCalendar, SettledTax};
use crate::tables::{Closes, Currencies, Ledger, Posted, Read};
use crate::taxes::{TaxKind, tax_account};
use crate::vat::{Row, Scheme, obstacle};

fn read(handed: &Handed<'_>, fact: &VatReturnFiled) -> Result<FiledReturn, Reject> {
    let settled = |tax: &VatSettled| {
        let VatSettled { jurisdiction, currency_code, output_minor, input_minor, worth_minor } = tax.clone();
        Ok(SettledTax {
            jurisdiction,
            currency: currency(&currency_code, "settled")?,
            output_minor,
            input_minor,
            worth_minor,
        })
    };
    Ok(FiledReturn {
        entity: LegalEntity::new(&fact.entity).map_err(|reject| reject.field("entity"))?,
        scheme: fact.scheme().into(),
        from: Period::parse(&fact.from_period)?,
        to: Period::parse(&fact.to_period)?,
        ledger_number: fact.ledger_number,
        country: fact.country_code.clone(),
        currency: currency(&fact.currency_code, "currency_code")?,
        rows: fact.rows.iter().map(Row::try_from).collect::<Result<_, _>>()?,
        settled: fact.settled.iter().map(settled).collect::<Result<_, Reject>>()?,
        filed_by: handed.author.name.clone(),
        filed_on: BusinessDate::parse(&handed.incoming.body.business_date)?,
        is_withdrawn: false,
    })
}

/// Posts a return's debt, or with a sign of -1 reverses it. Tax in another currency is exchanged at the rate that the return used.
fn post<B: Currencies + Ledger>(books: &mut B, filed: &FiledReturn, sign: i64, stamp: &Stamp) -> Read<(), B> {
    let mut entries: BTreeMap<Currency, Vec<(String, i64)>> = BTreeMap::new();
    for SettledTax { jurisdiction, currency, output_minor, input_minor, worth_minor } in &filed.settled {
        entries.entry(*currency).or_default().extend([
            (tax_account(TaxKind::Supplies, jurisdiction), *output_minor),
            (tax_account(TaxKind::Purchases, jurisdiction), -input_minor),
        ]);
        if *currency == filed.currency {
            continue;
        }
        let owed_minor = output_minor - input_minor;
        entries.entry(*currency).or_default().push((CURRENCY_EXCHANGE.to_owned(), -owed_minor));
        entries.entry(filed.currency).or_default().push((CURRENCY_EXCHANGE.to_owned(), *worth_minor));
        let (day, own) = (books.open_day_from(&filed.entity, stamp.posting), books.functional(&filed.entity));
        if own == Some(filed.currency) {
            books.note_exchange(&filed.entity, *currency, day, (-sign * owed_minor, -sign * worth_minor))?;
        } else if own == Some(*currency) {
            books.note_exchange(&filed.entity, filed.currency, day, (sign * worth_minor, sign * owed_minor))?;
        }
    }
    entries.entry(filed.currency).or_default().push((filed.account(), -filed.owed_minor()));
    let (rule, done) = if sign > 0 { ("vat.filed/1", "filed") } else { ("vat.withdrawn/1", "withdrawn") };
    for (currency, amounts) in entries {
        let posting = |(account, minor)| Posting { account, amount_minor: sign * minor, ..Posting::default() };
        let postings = amounts.into_iter().filter(|(_, minor)| *minor != 0).map(posting).collect();
        books.enter_postings(
            rule,
            &filed.entity,
            currency,
            stamp,
            format!("Return {} {done}", filed.id()),
            postings,
        )?;
    }
    Ok(())
}

/// The part of a filed return that is not paid yet, minor units.
pub(super) fn open_minor<B: Ledger>(books: &B, filed: &FiledReturn) -> Read<i64, B> {
    // Payments may be dated ahead.
    let balances = books.balances_until(&filed.entity, Period::of(filed.filed_on).plus(1_200))?;
    let own =
        balances.iter().filter(|(account, currency, _)| *account == filed.account() && *currency == filed.currency);
    Ok(own.map(|(_, _, minor)| -minor).sum())
}

pub(super) fn return_filed<B: Closes + Currencies + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &VatReturnFiled,
) -> Posted<Offered, B> {
    let filed = read(handed, fact)?;
    let last = books.last_vat_return(&filed.entity, filed.scheme)?;
    let is_same = |last: &FiledReturn| (last.to, &last.rows) == (filed.to, &filed.rows);
    if last.as_ref().is_some_and(is_same) {
        return Ok(Offered::Repeated);
    }
    if let Some(message) = obstacle(last.as_ref(), (filed.from, filed.to), filed.filed_on) {
        return Err(Reject::new(Reason::InvalidValue, message).field("return_id").into());
    }
    if last.is_some_and(|last| last.ledger_number > filed.ledger_number) {
        let message = "the return before it was filed meanwhile: look at this one again";
        return Err(Reject::new(Reason::RevisionChanged, message).field("ledger_number").into());
    }
    post(books, &filed, 1, &handed.stamp_on(filed.filed_on))?;
    books.put_vat_return(filed);
    Ok(Offered::Taken)
}

pub(super) fn return_withdrawn<B: Closes + Currencies + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &VatReturnWithdrawn,
) -> Posted<Offered, B> {
    let entity = LegalEntity::new(&fact.entity).map_err(|reject| reject.field("entity"))?;
    reason(&fact.reason, "reason")?;
    let refuse = |message: &str| Err(Reject::new(Reason::InvalidValue, message).field("return_id").into());
    let (scheme, to) = Scheme::of_id(&fact.return_id)?;
    let Some(filed) = books.last_vat_return(&entity, scheme)?.filter(|last| last.to == to) else {
        return refuse("only the latest filed return can be withdrawn");
    };
    if open_minor(books, &filed)? != filed.owed_minor() {
        return refuse("a payment of this return is booked: a correction goes into the next return");
    }
    post(books, &filed, -1, &handed.incoming.stamp()?)?;
    books.put_vat_return(FiledReturn { is_withdrawn: true, ..filed });
    Ok(Offered::Taken)
}

pub(super) fn calendar_set<B: Closes>(books: &mut B, fact: &wire::FiscalCalendar) -> Posted<Offered, B> {
    let wire::FiscalCalendar { ref entity, year_first_month, vat_months, vat_first_month } = *fact;
    let entity = LegalEntity::new(entity).map_err(|reject| reject.field("calendar.entity"))?;
    let wrong = [
        (!(1..=12).contains(&year_first_month), "year_first_month", "a month is 1 to 12"),
        (!(1..=12).contains(&vat_first_month), "vat_first_month", "a month is 1 to 12"),
        (![1, 3].contains(&vat_months), "vat_months", "a VAT return has 1 month or 3"),
    ];
    if let Some((_, field, message)) = wrong.into_iter().find(|(is_wrong, ..)| *is_wrong) {
        return Err(Reject::new(Reason::InvalidValue, message).field(format!("calendar.{field}")).into());
    }
    books.put_fiscal_calendar(&entity, FiscalCalendar { year_first_month, vat_months, vat_first_month });
    Ok(Offered::Taken)
}
