//! An inline trend chart. Its own line is solid and ends in a dot; the line to compare with is dashed.

use std::fmt::Write as _;

use maud::{Html, html};

/// Size of the drawing, in its own units: the page stretches it.
const SIZE: (f64, f64) = (360.0, 56.0);
/// Room for the dot.
const MARGIN: f64 = 6.0;

/// Coordinates of the values in the chart. An unknown value has none.
fn places(values: &[Option<f64>], (low, high): (f64, f64)) -> Vec<(f64, f64)> {
    let steps = f64::from(u32::try_from(values.len().max(2) - 1).unwrap_or(u32::MAX));
    let range = if high > low { high - low } else { 1.0 };
    let place = |(n, value): (usize, &Option<f64>)| {
        let value = (*value)?;
        let x = MARGIN + f64::from(u32::try_from(n).unwrap_or(u32::MAX)) / steps * (SIZE.0 - 2.0 * MARGIN);
        let part = (value - low) / range;
        Some((x, SIZE.1 - MARGIN - part * (SIZE.1 - 2.0 * MARGIN)))
    };
    values.iter().enumerate().filter_map(place).collect()
}

fn points(places: &[(f64, f64)]) -> String {
    places.iter().fold(String::new(), |mut text, (x, y)| {
        // Writing to a text does not fail.
        let _ = write!(text, "{x:.1},{y:.1} ");
        text
    })
}

/// A small chart for a table's cell, from zero. `label` says in words what it shows.
pub fn trend(mine: &[Option<f64>], others: &[Option<f64>], label: &str) -> Html {
    let known = || mine.iter().chain(others).flatten().copied();
    let bounds = (known().fold(0.0, f64::min), known().fold(0.0, f64::max));
    let (mine, others) = (places(mine, bounds), places(others, bounds));
    let last = mine.last().copied();
    html! {
        svg.chart.trend viewBox=(format!("0 0 {} {}", SIZE.0, SIZE.1)) preserveAspectRatio="none" role="img" aria-label=(label) {
            @if others.len() > 1 { polyline.others points=(points(&others)) {} }
            @if mine.len() > 1 { polyline.mine points=(points(&mine)) {} }
            @if let Some((x, y)) = last { path.end d=(format!("M{x:.1} {y:.1}h0")) {} }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_value_is_on_top_and_gaps_are_left_out() {
        let places = places(&[Some(1.0), None, Some(3.0)], (1.0, 3.0));
        assert_eq!(places, [(6.0, 50.0), (354.0, 6.0)]);
        let level = trend(&[Some(2.0), Some(2.0)], &[], "two weeks <alike>").into_string();
        assert!(level.contains("6.0,6.0 354.0,6.0") && level.contains("&lt;alike&gt;"), "{level}");
        let empty = trend(&[None], &[], "").into_string();
        assert!(!empty.contains("polyline") && !empty.contains("path"), "{empty}");
    }
}
