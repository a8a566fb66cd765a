//! Rules of the customer's own order page: which goods may be returned.
//!
//! Must not know: pages.

use std::collections::BTreeMap;

use stockmesh_proto::desk::v1::OrderStory;
use stockmesh_types::DAY_MS;

/// Units that a customer may return, by order line: units shipped within the last `days`, minus returned units, minus `announced` (returns that the
/// customer has already announced).
#[must_use]
pub fn returnable(story: &OrderStory, announced: &BTreeMap<u32, i64>, days: u32, now_ms: i64) -> BTreeMap<u32, i64> {
    let since_ms = now_ms - i64::from(days) * DAY_MS;
    let mut units: BTreeMap<u32, i64> = BTreeMap::new();
    for parcel in story.parcels.iter().filter(|parcel| parcel.left_time_ms > 0 && parcel.left_time_ms >= since_ms) {
        for of in &parcel.units {
            *units.entry(of.line).or_default() += of.quantity;
        }
    }
    for (line, units) in &mut units {
        let known = story.lines.iter().find(|known| known.line == *line);
        let gone = known.map_or(0, |known| known.returned) + announced.get(line).copied().unwrap_or(0);
        let at_home = known.map_or(0, |known| known.left) - gone;
        *units = (*units).min(at_home);
    }
    units.retain(|_, units| *units > 0);
    units
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::{StoryLine, StoryParcel, StoryUnits};

    use super::*;

    #[test]
    fn goods_go_back_that_are_at_home_and_not_old() {
        let parcel = |left_time_ms, quantity| StoryParcel {
            left_time_ms,
            units: vec![StoryUnits { line: 1, quantity, ..StoryUnits::default() }],
            ..StoryParcel::default()
        };
        let line = |returned| StoryLine { line: 1, ordered: 6, left: 5, returned, ..StoryLine::default() };
        let now_ms = 100 * DAY_MS;
        for (returned, announced, days, expected) in [
            (0, 0, 30, Some(2)),
            (0, 0, 90, Some(5)),
            (1, 1, 90, Some(3)),
            (4, 0, 30, Some(1)),
            (4, 1, 30, None),
            (0, 0, 0, None),
        ] {
            let story = OrderStory {
                // The last one has not left.
                parcels: vec![parcel(20 * DAY_MS, 3), parcel(90 * DAY_MS, 2), parcel(0, 1)],
                lines: vec![line(returned)],
                ..OrderStory::default()
            };
            let found = returnable(&story, &BTreeMap::from([(1, announced)]), days, now_ms);
            assert_eq!(found.get(&1).copied(), expected, "{returned} {announced} {days}");
        }
    }
}
