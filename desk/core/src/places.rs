//! Locates destinations. The coordinator knows only country and postal code, so the desk adds coordinates where the address's town tells more.
//!
//! Must not know: sites, tables.

use stockmesh_places::{Located, LocatedBy, locate};
use stockmesh_proto::common::v1::Place;

fn own_e7(place: &Place) -> Option<(i32, i32)> {
    Some((place.latitude_e7, place.longitude_e7)).filter(|point| *point != (0, 0))
}

/// The place with the coordinates of `town`, if these are finer than its postal code. A place that has coordinates keeps them.
#[must_use]
pub fn with_town(place: Place, town: &str) -> Place {
    let by = |town| locate(&place.country_code, &place.postal_code, town);
    match by(town).filter(|finer| own_e7(&place).is_none() && Some(*finer) != by("")) {
        Some(Located { latitude_e7, longitude_e7, .. }) => Place { latitude_e7, longitude_e7, ..place },
        None => place,
    }
}

/// Latitude and longitude in 1e-7 degrees: the place's own, or those of its postal code. `None`: only its country is known.
#[must_use]
pub fn coordinates_e7(place: &Place) -> Option<(i32, i32)> {
    own_e7(place).or_else(|| {
        let area = locate(&place.country_code, &place.postal_code, "").filter(|at| at.by == LocatedBy::PostalCode)?;
        Some((area.latitude_e7, area.longitude_e7))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(postal_code: &str) -> Place {
        Place { country_code: "GB".into(), postal_code: postal_code.into(), ..Place::default() }
    }

    #[test]
    fn a_town_adds_coordinates_only_where_it_tells_more() {
        let tenths = |place: Place| coordinates_e7(&place).map(|(north, east)| (north / 1_000_000, east / 1_000_000));
        assert_eq!(tenths(place("ZZ1 1AA")), None);
        assert_eq!(tenths(with_town(place("ZZ1 1AA"), "Truro")), Some((502, -50)));
        assert_eq!(tenths(place("PL1 2AA")), Some((503, -41)));
        let exact = Place { latitude_e7: 1, ..place("") };
        for (given, town) in [(place("PL1 2AA"), "Inverness"), (place("ZZ1 1AA"), "Nowhere"), (exact, "Truro")] {
            assert_eq!(with_town(given.clone(), town), given);
        }
    }
}
