//! Consolidates the books of all entities: summed if they share one currency, else translated into the group's currency.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::statements::{Moved, consolidated};
use stockmesh_finance_core::translation::{Presentation, translated, translated_alone};
use stockmesh_types::{BusinessDate, Currency, Reason, Reject};

use crate::store::{BooksOf, Reader, StoreError};

/// Code of the currency, and movements of accounts; none: nothing was posted.
pub type GroupBooks = Option<(String, Vec<Moved>)>;

/// Movements of accounts before a month, and from it to another one: of one entity, or of each when `wanted` is empty.
/// Books in several currencies are translated into the entity's own, when the settings have it: its goods may have been
/// bought in another than they are sold in.
///
/// # Errors
/// The outer one: see [`StoreError`]. The inner one: rejects of [`translated_alone`], as for a missing rate.
pub fn own_books(
    reader: &Reader,
    wanted: &str,
    (from, to): (Period, Period),
    today: BusinessDate,
) -> Result<Result<BTreeMap<BooksOf, Vec<Moved>>, Reject>, StoreError> {
    let mut books = reader.moved(wanted, from, to)?;
    let settings = reader.posting_settings()?.into_iter().last().map(|(_, settings)| settings).unwrap_or_default();
    for (entity, own) in &settings.functional_currencies {
        let name = entity.to_string();
        let codes: Vec<BooksOf> = books.keys().filter(|(of, _)| *of == name).cloned().collect();
        if codes.iter().all(|(_, code)| code == own.code()) {
            continue;
        }
        let mut moves = reader.dated_moves(to)?;
        moves.retain(|one| one.entity == *entity);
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

/// Movements of the group's accounts before a month, and from it to another one, as known on a day.
///
/// # Errors
/// The outer one: see [`StoreError`]. The inner one: [`Reason::SeveralCurrencies`] when the settings have no currency
/// for the group, and rejects of [`translated`].
pub fn group_books(
    reader: &Reader,
    (from, to): (Period, Period),
    today: BusinessDate,
) -> Result<Result<GroupBooks, Reject>, StoreError> {
    let books = reader.moved("", from, to)?;
    let codes: BTreeSet<String> = books.keys().map(|(_, currency)| currency.clone()).collect();
    let Some(first) = codes.first().cloned() else { return Ok(Ok(None)) };
    let settings = reader.posting_settings()?.into_iter().last().map(|(_, settings)| settings).unwrap_or_default();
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
