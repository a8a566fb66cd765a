//! Coordinates of postal codes and towns, from a table in the program: the UK, Ireland, the EU and the US.
//!
//! The table is good to some tens of kilometres. `data/README.md` names its sources. A release may change it, so a core may locate in `decide`, but never in
//! `apply`.
//!
//! Must not know: nodes, orders, the network or the disk.

mod postal_code;
mod table;
mod town;

use stockmesh_types::Country;

pub use postal_code::{check_postal_code, check_postal_country, check_postal_prefix, has_postal_codes, has_prefix};
use table::{Bytes, Record, TOWNS};

/// The estimated position of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Located {
    /// Degrees north, times 1e7.
    pub latitude_e7: i32,
    /// Degrees east, times 1e7.
    pub longitude_e7: i32,
    /// The finest part of the address that is known.
    pub by: LocatedBy,
}

/// The part of an address that located it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocatedBy {
    /// The postal code's area, or the address's town in that area.
    PostalCode,
    /// The largest town of that name: the postal code is missing or unknown.
    Town,
    /// The country's capital or largest city: neither postal code nor town is known.
    Country,
}

/// Locates an address. Postal code and town may be empty. `None`: no such country.
#[must_use]
pub fn locate(country_code: &str, postal_code: &str, town: &str) -> Option<Located> {
    let country = canonical(country_code);
    let at = |(latitude_e7, longitude_e7), by| Some(Located { latitude_e7, longitude_e7, by });
    let namesakes = town::named(country, town);
    let mut areas = postal_code::areas(country, postal_code).into_iter().flatten();
    let town_in = |area: &Bytes| {
        let nearest = namesakes.iter().min_by_key(|town| area.km_to(town));
        nearest.filter(|town| area.km_to(town) <= area.reach_km())
    };
    if let Some(finest) = areas.clone().find_map(town_in).or_else(|| areas.next()) {
        return at(finest.point_e7(), LocatedBy::PostalCode);
    }
    match namesakes.first() {
        Some(town) => at(town.point_e7(), LocatedBy::Town),
        None => at(Country::entered(country).ok()?.town_e7(), LocatedBy::Country),
    }
}

/// Country, latitude and longitude (times 1e7) of each town in the table, by country. Drawn as dots, they make a map.
pub fn towns() -> impl Iterator<Item = (&'static str, i32, i32)> {
    TOWNS.iter().filter(|town| town.is_main_name()).map(|town| {
        let (latitude_e7, longitude_e7) = town.point_e7();
        (town.country(), latitude_e7, longitude_e7)
    })
}

/// A country's two capitals. Orders have them already, and skip the search of names.
fn canonical(country: &str) -> &str {
    if country.len() == 2 && country.bytes().all(|letter| letter.is_ascii_uppercase()) {
        return stockmesh_types::country_code(country);
    }
    Country::entered(country).map_or(country, |country| country.code())
}
