//! Estimates coordinates for a place that has none: those of its postal code, or else of its country's default town. Where `lib/places` has no
//! postal codes of a country, a node in the same postal area stands in. A distance from the country alone ranks nodes, but never excludes one.
//!
//! Only `decide` and reads may call this: a new table must not change how a log replays.
//!
//! Must not know: stock, rules, costs.

use std::borrow::Cow;

use stockmesh_places::{LocatedBy, has_postal_codes, locate};
use stockmesh_proto::common::v1::Place;
use stockmesh_types::country_code;

use super::distance::{Direction, direction};
use crate::State;
use crate::tables::{Areas, Nodes};

/// How the coordinates of a place are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Known {
    /// They were given, or are those of its postal code.
    Well,
    /// The place is roughly at this node.
    Near(u32),
    /// By its country alone, or not at all.
    Hardly,
}

/// Whether a place has coordinates. 0 degrees north and east lies in the sea, and counts as unset.
fn has_coordinates(place: &Place) -> bool {
    (place.latitude_e7, place.longitude_e7) != (0, 0)
}

/// A place that has nothing but coordinates.
fn point(latitude_e7: i32, longitude_e7: i32) -> Place {
    Place { latitude_e7, longitude_e7, ..Place::default() }
}

/// The point of a place: its own, its postal code's or its country's. `None`: there is no such country.
pub(super) fn point_of(place: &Place) -> Option<(Place, Known)> {
    if has_coordinates(place) {
        return Some((point(place.latitude_e7, place.longitude_e7), Known::Well));
    }
    let found = locate(&place.country_code, &place.postal_code, "")?;
    let known = if found.by == LocatedBy::Country { Known::Hardly } else { Known::Well };
    Some((point(found.latitude_e7, found.longitude_e7), known))
}

/// Letters and digits of a postal code, and the length of its area prefix: the leading letters (`K1A 0B1`), or two digits.
fn coded(place: &Place) -> Option<(String, usize)> {
    let letters = place.postal_code.chars().filter(char::is_ascii_alphanumeric);
    let code: String = letters.map(|letter| letter.to_ascii_uppercase()).collect();
    let begins = code.bytes().take_while(u8::is_ascii_alphabetic).count();
    let area = if begins > 0 { begins } else { 2 };
    (code.len() > area).then_some((code, area))
}

fn area_of(place: &Place) -> Option<(String, String)> {
    let (code, area) = coded(place)?;
    Some((country_code(&place.country_code).to_owned(), code[..area].to_owned()))
}

/// Nodes with coordinates, by area.
fn areas_of(nodes: &Nodes) -> Areas {
    let mut areas = Areas::new();
    for (node, record) in (0..).zip(nodes.iter()) {
        let place = &record.fixed.place;
        if let Some(area) = area_of(place).filter(|_| has_coordinates(place)) {
            areas.entry(area).or_default().push(node);
        }
    }
    areas
}

impl State {
    /// Like [`point_of`], with nodes standing in.
    fn estimated(&self, place: &Place) -> (Place, Known) {
        let found = match point_of(place) {
            Some(found) if found.1 == Known::Well || has_postal_codes(&place.country_code) => return found,
            found => found,
        };
        let at = |place: &Place| point(place.latitude_e7, place.longitude_e7);
        let near = node_near(&self.nodes, place).map(|node| (at(&self.nodes[node].fixed.place), Known::Near(node)));
        near.or(found).unwrap_or_else(|| {
            // A country that nobody knows: as good as any other place.
            let first = self.nodes.iter().map(|node| &node.fixed.place).find(|place| has_coordinates(place));
            (at(first.unwrap_or(place)), Known::Hardly)
        })
    }

    /// A place with its own coordinates, or with assumed coordinates.
    pub(super) fn located<'a>(&self, place: &'a Place) -> (Cow<'a, Place>, Known) {
        if has_coordinates(place) {
            return (Cow::Borrowed(place), Known::Well);
        }
        let (Place { latitude_e7, longitude_e7, .. }, known) = self.estimated(place);
        (Cow::Owned(Place { latitude_e7, longitude_e7, ..place.clone() }), known)
    }

    /// Where a place lies, as far as that is known.
    pub(crate) fn direction_to(&self, place: &Place) -> Direction {
        direction(&self.estimated(place).0)
    }

    /// Whether a place is too vague to rule a node out by distance.
    pub(super) fn is_vague(&self, place: &Place) -> bool {
        self.estimated(place).1 == Known::Hardly
    }

    /// The assumption about a place without coordinates or a known postal code, for people; empty: none.
    pub(crate) fn assumed(&self, place: &Place) -> String {
        let Place { country_code, postal_code, .. } = place;
        match self.estimated(place).1 {
            Known::Well => String::new(),
            Known::Near(node) => {
                format!(
                    "{country_code} {postal_code} has no coordinates: it is taken to lie where {} is",
                    self.nodes[node].id
                )
            }
            Known::Hardly => {
                let code =
                    if postal_code.is_empty() { "is missing".to_owned() } else { format!("{postal_code} is unknown") };
                format!(
                    "the postal code {code}, so only the country {country_code} is known: no distance keeps a node out"
                )
            }
        }
    }
}

/// The node in the same postal area whose postal code shares the longest prefix with the place's.
fn node_near(nodes: &Nodes, place: &Place) -> Option<u32> {
    let near = nodes.areas(areas_of).get(&area_of(place)?)?;
    let (code, _) = coded(place)?;
    let alike = |node: &u32| {
        let there = coded(&nodes[*node].fixed.place).map(|(there, _)| there).unwrap_or_default();
        there.bytes().zip(code.bytes()).take_while(|(a, b)| a == b).count()
    };
    near.iter().copied().max_by_key(|node| (alike(node), std::cmp::Reverse(*node)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn postal_codes_name_their_area() {
        let area = |country_code: &str, postal_code: &str| {
            area_of(&Place { country_code: country_code.into(), postal_code: postal_code.into(), ..Place::default() })
        };
        for (country, code, of) in [
            ("CA", "k1a 0b1", Some(("CA", "K"))),
            ("CH", "8001", Some(("CH", "80"))),
            ("CH", "", None),
            ("CH", "80", None),
        ] {
            assert_eq!(area(country, code), of.map(|(country, area)| (country.to_owned(), area.to_owned())), "{code}");
        }
    }
}
