//! The map of the sites and of recent parcels, as SVG that is fitted to the sites. The land is Natural Earth's (`data/land.py`).
//!
//! Must not know: the meaning of a colour.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::LazyLock;

use maud::{Html, html};

/// Latitude and longitude in degrees.
pub(super) type Position = (f64, f64);

const WIDTH: f64 = 400.0;
const HEIGHTS: (f64, f64) = (260.0, 500.0);
/// Distance between the dots of the land.
const STEP: f64 = 6.0;
/// Degrees of latitude that the map shows at least, so that a country can be recognised.
const LEAST_SPAN: f64 = 9.6;
/// Size of the map against the extent of its sites.
const MARGIN: f64 = 1.2;
/// Degrees beyond its sites by which the map grows for destinations.
const REACH: f64 = 3.0;
const MAX_LABELS: usize = 14;
/// Beyond so many sites the markers are small, and a label may cover some.
const CROWD: usize = 40;
const MAX_LETTERS: usize = 18;
const LETTER: (f64, f64) = (7.6, 13.0);

/// For each eighth of a degree from 60° S, the columns at which sea and land take turns.
static LAND: LazyLock<Vec<Vec<u16>>> = LazyLock::new(|| {
    let bytes = include_bytes!("../../data/land.bin").chunks_exact(2);
    let numbers: Vec<u16> = bytes.map(|pair| u16::from_le_bytes([pair[0], pair[1]])).collect();
    numbers.split(|number| *number == u16::MAX).map(<[u16]>::to_vec).collect()
});

fn is_land((latitude, longitude): Position) -> bool {
    let column = ((longitude + 180.0).rem_euclid(360.0) * 8.0) as u16;
    let turns = LAND.get(((latitude + 60.0) * 8.0) as usize).filter(|_| latitude >= -60.0);
    turns.is_some_and(|turns| turns.partition_point(|turn| *turn <= column) % 2 == 1)
}

pub(super) struct Marker<'a> {
    pub id: &'a str,
    pub name: &'a str,
    pub position: Position,
    /// Class of its colour.
    pub class: &'static str,
    /// Its work, which sets its size.
    pub weight: i64,
}

/// A projection that keeps shapes near the map's middle.
struct Frame {
    middle: Position,
    /// Pixels of a degree of latitude, and of longitude.
    scale: (f64, f64),
    height: f64,
}

impl Frame {
    fn around(markers: &[Marker<'_>], destinations: &[Position]) -> Self {
        let extent = |of: fn(Position) -> f64| {
            let (low, high) = markers
                .iter()
                .map(|one| of(one.position))
                .fold((f64::MAX, f64::MIN), |(low, high), at| (low.min(at), high.max(at)));
            let near = destinations.iter().map(|at| of(*at)).filter(|at| (low - REACH..=high + REACH).contains(at));
            let (low, high) = near.fold((low, high), |(low, high), at| (low.min(at), high.max(at)));
            // Whole degrees keep the map still while orders come.
            (low.floor().midpoint(high.ceil()), (high.ceil() - low.floor()) * MARGIN)
        };
        let ((latitude, tall), (longitude, wide)) = (extent(|at| at.0), extent(|at| at.1));
        let narrowing = latitude.to_radians().cos().max(0.2);
        let tall = tall.max(LEAST_SPAN);
        let scale = (HEIGHTS.1 / tall).min(WIDTH / (wide * narrowing).max(1.0));
        Self {
            middle: (latitude, longitude),
            scale: (scale, scale * narrowing),
            height: (tall * scale).max(HEIGHTS.0).round(),
        }
    }

    fn point(&self, (latitude, longitude): Position) -> (f64, f64) {
        let (x, y) = ((longitude - self.middle.1) * self.scale.1, (self.middle.0 - latitude) * self.scale.0);
        ((WIDTH / 2.0 + x).round(), (self.height / 2.0 + y).round())
    }

    fn has(&self, (x, y): (f64, f64)) -> bool {
        (0.0..=WIDTH).contains(&x) && (0.0..=self.height).contains(&y)
    }

    /// A line for each stretch of land. Its dashes make the dots.
    fn land(&self) -> String {
        let steps = |length: f64| (0..(length / STEP) as u32).map(|step| (f64::from(step) + 0.5) * STEP);
        let mut path = String::new();
        for y in steps(self.height) {
            let latitude = self.middle.0 - (y - self.height / 2.0) / self.scale.0;
            let dot = |x: f64| (x, is_land((latitude, self.middle.1 + (x - WIDTH / 2.0) / self.scale.1)));
            let dots: Vec<(f64, bool)> = steps(WIDTH).map(dot).collect();
            for stretch in dots.chunk_by(|one, next| one.1 == next.1).filter(|stretch| stretch[0].1) {
                let _ = write!(path, "M{} {y}h{}", stretch[0].0, stretch[stretch.len() - 1].0 - stretch[0].0 + 1.0);
            }
        }
        path
    }
}

/// Left, top, right and bottom.
type Area = [f64; 4];

fn overlap(one: &Area, other: &Area) -> bool {
    one[0] < other[2] && other[0] < one[2] && one[1] < other[3] && other[1] < one[3]
}

struct Dot<'a> {
    marker: &'a Marker<'a>,
    at: (f64, f64),
    radius: f64,
}

impl Dot<'_> {
    fn area(&self) -> Area {
        let ((x, y), radius) = (self.at, self.radius);
        [x - radius, y - radius, x + radius, y + radius]
    }
}

/// Gives the first dots a label beside, above or below them, where there is room.
fn labels(frame: &Frame, dots: &[Dot<'_>]) -> Vec<(String, Area)> {
    let mut labels: Vec<(String, Area)> = Vec::new();
    for (rank, dot) in dots.iter().enumerate() {
        let name = dot.marker.name;
        let text = if name.chars().count() > MAX_LETTERS {
            name.chars().take(MAX_LETTERS - 1).chain(['…']).collect()
        } else {
            name.to_owned()
        };
        let ((x, y), gap) = (dot.at, dot.radius + 3.0);
        let (width, height) = (text.chars().count() as f64 * LETTER.0, LETTER.1);
        let corners = [
            (x + gap, y - height / 2.0),
            (x - gap - width, y - height / 2.0),
            (x - width / 2.0, y - gap - height),
            (x - width / 2.0, y + gap),
        ];
        let obstacles = if dots.len() > CROWD { &dots[..rank.min(MAX_LABELS)] } else { dots };
        let is_free = |area: &Area| {
            let mut taken = labels.iter().map(|(_, area)| *area).chain(obstacles.iter().map(Dot::area));
            frame.has((area[0], area[1])) && frame.has((area[2], area[3])) && !taken.any(|other| overlap(area, &other))
        };
        let room = corners.into_iter().map(|(left, top)| [left, top, left + width, top + height]).find(is_free);
        labels.extend(room.map(|area| (text, area)));
        if labels.len() == MAX_LABELS {
            break;
        }
    }
    labels
}

/// Draws at least one marker, the most important first, and parcels as arcs from a marker's id to a destination.
pub(super) fn draw(label: &str, markers: &[Marker<'_>], parcels: &[(&str, Position)]) -> Html {
    let frame = Frame::around(markers, &parcels.iter().map(|(_, to)| *to).collect::<Vec<_>>());
    let most = markers.iter().map(|one| one.weight).max().unwrap_or(0).max(1) as f64;
    let least = if markers.len() > CROWD { 3.0 } else { 5.0 };
    let dots: Vec<Dot<'_>> = markers
        .iter()
        .map(|marker| Dot {
            marker,
            at: frame.point(marker.position),
            radius: (least + 4.0 * (marker.weight as f64 / most).sqrt()).round(),
        })
        .collect();
    let by_id: BTreeMap<&str, (f64, f64)> = dots.iter().map(|dot| (dot.marker.id, dot.at)).collect();
    let arcs = parcels.iter().filter_map(|(id, to)| Some((*by_id.get(id)?, frame.point(*to))));
    let (mut routes, mut ends) = (String::new(), Vec::new());
    for ((x, y), (to_x, to_y)) in arcs {
        let bend = (x.midpoint(to_x) - (to_y - y) / 5.0, y.midpoint(to_y) + (to_x - x) / 5.0);
        let _ = write!(routes, "M{x} {y}Q{:.0} {:.0} {to_x} {to_y}", bend.0, bend.1);
        ends.push((to_x, to_y));
    }
    html! {
        svg.map viewBox=(format!("0 0 {WIDTH} {}", frame.height)) role="img" aria-label=(label) {
            path.land d=(frame.land()) stroke-width="4" stroke-dasharray=(format!("0 {STEP}")) {}
            path.route d=(routes) {}
            g.address { @for (x, y) in ends { circle cx=(x) cy=(y) r="2" {} } }
            g { @for dot in dots.iter().rev() {
                circle.site.(dot.marker.class) cx=(dot.at.0) cy=(dot.at.1) r=(dot.radius) { title { (dot.marker.name) } }
            } }
            g text-anchor="middle" { @for (name, [left, _, right, bottom]) in labels(&frame, &dots) {
                text x=(left.midpoint(right).round()) y=((bottom - 2.0).round()) { (name) }
            } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_land_has_towns_and_no_seas() {
        let (leeds, denver, alice_springs, irish_sea, pacific) =
            ((53.8, -1.5), (39.7, -105.0), (-23.7, 133.9), (53.7, -5.2), (0.0, -150.0));
        assert_eq!(
            [leeds, denver, alice_springs, irish_sea, pacific, (89.0, 0.0)].map(is_land),
            [true, true, true, false, false, false]
        );
    }

    #[test]
    fn every_site_is_in_view_and_labels_never_pile_up() {
        let crowd = (0..200).map(|n| (51.0 + f64::from(n % 20) * 0.2, -3.0 + f64::from(n / 20) * 0.3)).collect();
        for positions in
            [vec![(53.8, -1.5)], vec![(53.8, -1.5); 3], vec![(47.6, -122.3), (25.8, -80.2), (52.5, 13.4)], crowd]
        {
            let marker = |position: &Position| Marker {
                id: "",
                name: "Milton Keynes",
                position: *position,
                class: "",
                weight: 0,
            };
            let markers: Vec<Marker<'_>> = positions.iter().map(marker).collect();
            let frame = Frame::around(&markers, &[]);
            let dots: Vec<Dot<'_>> =
                markers.iter().map(|marker| Dot { marker, at: frame.point(marker.position), radius: 5.0 }).collect();
            assert!(dots.iter().all(|dot| frame.has(dot.at)));
            let labels = labels(&frame, &dots);
            assert!((1..=MAX_LABELS).contains(&labels.len()));
            assert!(
                labels.iter().enumerate().all(|(at, one)| labels[..at].iter().all(|other| !overlap(&one.1, &other.1)))
            );
        }
    }
}
