//! Consolidates the books of all entities: summed if they share one currency, else translated into the group's currency.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::statements::{Moved, consolidated};
use stockmesh_finance_core::translation::{Presentation, translated, translated_alone};
use stockmesh_types::{BusinessDate, Currency, Reason, Reject};

use crate::store::{BooksOf, Reader, StoreError};

/// Currency code and account movements; `None` if nothing was posted.
pub type GroupBooks = Option<(String, Vec<Moved>)>;

/// Account movements before the month `from`, and from `from` to `to`. Covers one entity, or each entity if `wanted` is empty. Books in several
/// currencies are translated into the entity's functional currency, if the settings name one. An entity may buy goods in one currency and sell them
/// in another.
///
/// # Errors
/// Outer error: see [`StoreError`]. Inner error: rejects of [`translated_alone`], such as a missing rate.
pub fn own_books(
    reader: &Reader,
    wanted: &str,
    (from, to): (Period, Period),
    today: BusinessDate,
) -> Result<Result<BTreeMap<BooksOf, Vec<Moved>>, Reject>, StoreError> {
    let mut books = reader.moved(wanted, from, to)?;
    let settings = reader.present_settings()?;
    let mut of_all = None;
    for (entity, own) in &settings.functional_currencies {
        let name = entity.to_string();
        let codes: Vec<BooksOf> = books.keys().filter(|(of, _)| *of == name).cloned().collect();
        if codes.iter().all(|(_, code)| code == own.code()) {
            continue;
        }
        if of_all.is_none() {
            of_all = Some(reader.dated_moves(to)?);
        }
        let moves: Vec<_> = of_all.iter().flatten().filter(|one| one.entity == *entity).cloned().collect();
        let currencies: BTreeSet<Currency> = moves.iter().map(|one| one.currency).chain([*own]).collect();
        let rates = reader.rates(&currencies)?;
        let of = Presentation { currency: *own, functional: &settings.functional_currencies, rates: &rates, today };
        match translated_alone(&moves, (from, to), of) {
            Err(reject) => return Ok(Err(reject)),
            Ok(rows) => {
                books.retain(|key, _| !codes.contains(key));
                books.insert((name, own.to_string()), rows);
            }
        }
    }
    Ok(Ok(books))
}

/// The group's account movements before a range of months and within it, as known on a given day.
///
/// # Errors
/// Outer error: see [`StoreError`]. Inner error: [`Reason::SeveralCurrencies`] if the settings have no currency for the group, or rejects of
/// [`translated`].
pub fn group_books(
    reader: &Reader,
    (from, to): (Period, Period),
    today: BusinessDate,
) -> Result<Result<GroupBooks, Reject>, StoreError> {
    let books = reader.moved("", from, to)?;
    let codes: BTreeSet<String> = books.keys().map(|(_, currency)| currency.clone()).collect();
    let Some(first) = codes.first().cloned() else { return Ok(Ok(None)) };
    let settings = reader.present_settings()?;
    let functional = &settings.functional_currencies;
    let currency = match settings.presentation_currency {
        Some(currency) => currency,
        None if codes.len() == 1 => return Ok(Ok(Some((first, consolidated(books.into_values().flatten()))))),
        None => {
            let message = format!(
                "the books are in {}: ask for one entity at a time, or state the group's currency in the settings \
                 (accounting.presentation_currency)",
                codes.into_iter().collect::<Vec<_>>().join(", ")
            );
            return Ok(Err(Reject::new(Reason::SeveralCurrencies, message)));
        }
    };
    let moves = reader.dated_moves(to)?;
    let mut currencies: BTreeSet<Currency> = functional.values().copied().chain([currency]).collect();
    currencies.extend(moves.iter().map(|one| one.currency));
    if currencies.len() == 1 {
        return Ok(Ok(Some((first, consolidated(books.into_values().flatten())))));
    }
    let rates = reader.rates(&currencies)?;
    let rows = translated(&moves, (from, to), Presentation { currency, functional, rates: &rates, today });
    Ok(rows.map(|rows| Some((currency.to_string(), rows))))
}
