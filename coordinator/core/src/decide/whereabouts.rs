//! Estimates coordinates for a place that has none. The estimate is the position of a node in the same postal area, or else of the country's default
//! town. A distance estimated from the country alone is used to rank nodes, but never to exclude one.
//!
//! Must not know: stock, rules, costs.

use std::borrow::Cow;

use stockmesh_proto::common::v1::Place;
use stockmesh_types::{Country, country_code};

use super::distance::{Direction, direction};
use crate::State;
use crate::tables::{Areas, Nodes};

/// How the coordinates of a place are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Known {
    /// They were given.
    Exactly,
    /// The place is roughly at this node.
    Near(u32),
    /// By its country alone, or not at all.
    Hardly,
}

/// Whether a place has coordinates. 0 degrees north and east lies in the sea, and counts as unset.
pub(super) fn has_coordinates(place: &Place) -> bool {
    (place.latitude_e7, place.longitude_e7) != (0, 0)
}

/// The place with the coordinates of its country's default town.
pub(super) fn in_its_country(place: &Place) -> Option<Place> {
    let (latitude_e7, longitude_e7) = Country::entered(&place.country_code).ok()?.town_e7();
    Some(Place { latitude_e7, longitude_e7, ..place.clone() })
}

/// Letters and digits of a postal code, and the length of its area prefix: the leading letters (`LS1 1AA`), or two digits.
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
    /// A place with its own coordinates, or with assumed coordinates.
    pub(super) fn located<'a>(&self, place: &'a Place) -> (Cow<'a, Place>, Known) {
        if has_coordinates(place) {
            return (Cow::Borrowed(place), Known::Exactly);
        }
        if let Some(node) = node_near(&self.nodes, place) {
            let Place { latitude_e7, longitude_e7, .. } = self.nodes[node].fixed.place;
            return (Cow::Owned(Place { latitude_e7, longitude_e7, ..place.clone() }), Known::Near(node));
        }
        // A country that nobody knows: as good as any other place.
        let first = || self.nodes.iter().map(|node| &node.fixed.place).find(|place| has_coordinates(place)).cloned();
        (Cow::Owned(in_its_country(place).or_else(first).unwrap_or_else(|| place.clone())), Known::Hardly)
    }

    /// Where a place lies, as far as that is known.
    pub(crate) fn direction_to(&self, place: &Place) -> Direction {
        direction(&self.located(place).0)
    }

    /// Whether a place is too vague to rule a node out by distance.
    pub(super) fn is_vague(&self, place: &Place) -> bool {
        self.located(place).1 == Known::Hardly
    }

    /// The assumption about a place without coordinates, for people; empty: none.
    pub(crate) fn assumed(&self, place: &Place) -> String {
        let Place { country_code, postal_code, .. } = place;
        match self.located(place).1 {
            Known::Exactly => String::new(),
            Known::Near(node) => {
                format!(
                    "{country_code} {postal_code} has no coordinates: it is taken to lie where {} is",
                    self.nodes[node].id
                )
            }
            Known::Hardly => {
                let code = if postal_code.is_empty() { String::new() } else { format!(" {postal_code}") };
                format!(
                    "{country_code}{code} has no coordinates, and no node is in its postal area: no distance keeps a node out"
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
            ("GB", "LS1 1AA", Some(("GB", "LS"))),
            ("UK", "ls11aa", Some(("GB", "LS"))),
            ("DE", "10115", Some(("DE", "10"))),
            ("NL", "1012 AB", Some(("NL", "10"))),
            ("GB", "", None),
            ("GB", "LS", None),
        ] {
            assert_eq!(area(country, code), of.map(|(country, area)| (country.to_owned(), area.to_owned())), "{code}");
        }
    }
}
