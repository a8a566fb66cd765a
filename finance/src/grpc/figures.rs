//! Figures of the books for monitoring.

use std::collections::BTreeMap;

use stockmesh_proto::entry::Head;
use stockmesh_service::clock::now_ms;
use stockmesh_service::metrics::{Figure, Observed, Reading};
use stockmesh_types::FeedId;

use super::readers::Readers;
use super::safety::Safety;

/// Figures of finance.
pub struct Figures {
    readers: Readers,
    safety: Safety,
}

impl Figures {
    /// Reports on the books and their durability.
    #[must_use]
    pub fn new(readers: Readers, safety: Safety) -> Self {
        Self { readers, safety }
    }

    fn of_safety(&self, first_arrival_ms: i64) -> Vec<Figure> {
        let backup_ms = self.safety.last_backup_ms();
        // Without a backup, everything since the first arrival is in none.
        let since_ms = if backup_ms == 0 { first_arrival_ms } else { backup_ms };
        let age = u64::try_from(now_ms() - since_ms).unwrap_or(0) / 1_000;
        let help = "Time since the last backup of the books; without any, since their first entry";
        let mut figures = vec![Figure::new("stockmesh_finance_backup_age_seconds", help, age)];
        if let Some(standing) = self.safety.second_place() {
            let help = "1 while the second place of arrivals can't be written, and nothing is taken in";
            figures.push(Figure::new(
                "stockmesh_finance_arrivals_failing",
                help,
                (!standing.failing.is_empty()).into(),
            ));
            let help = "Bytes of the second place of arrivals";
            figures.push(Figure::new("stockmesh_finance_arrivals_bytes", help, standing.bytes));
        }
        figures
    }
}

/// The posted position of each writer, one per writer. A recovered node continues in a feed of a new epoch, and only the latest feed grows.
fn heads(cursors: impl IntoIterator<Item = (FeedId, Head)>) -> BTreeMap<String, u64> {
    let mut latest: BTreeMap<String, (u64, u64)> = BTreeMap::new();
    for (feed, head) in cursors {
        let known = latest.entry(feed.participant).or_default();
        *known = (*known).max((feed.epoch, head.seq));
    }
    latest.into_iter().map(|(writer, (_, seq))| (writer, seq)).collect()
}

impl Observed for Figures {
    fn figures(&self) -> Reading<'_> {
        Box::pin(async {
            // Books that can't be read have no figures, and every caller is told why.
            let read = self.readers.read(|reader| {
                let first = reader.archive_row(1)?.map_or_else(now_ms, |(arrived_time_ms, _)| arrived_time_ms);
                Ok((reader.place()?, reader.archived_bytes()?, first))
            });
            let Ok((place, archived, first_arrival_ms)) = read.await else { return Vec::new() };
            let mut figures = vec![
                Figure::new("stockmesh_finance_journal_entries", "Journal entries posted", place.meta.head.number),
                Figure::new("stockmesh_finance_suspense", "Facts that wait for people", place.meta.suspended),
                Figure::new("stockmesh_finance_archived_bytes", "Raw feed entries that are kept", archived),
            ];
            figures.extend(self.of_safety(first_arrival_ms));
            figures.extend(heads(place.cursors).into_iter().map(|(writer, seq)| {
                let help = "Last entry of a writer's latest feed that is in the books";
                Figure::new("stockmesh_finance_feed_seq", help, seq).of("writer", &writer)
            }));
            if let Some(link) = self.readers.coordinator() {
                let up = "1 while the link to the coordinator is up";
                let halted = "1 when the link to the coordinator waits for a person";
                figures.extend([
                    Figure::new("stockmesh_finance_link_up", up, link.connected.into()),
                    Figure::new("stockmesh_finance_link_halted", halted, link.needs_person().into()),
                ]);
            }
            figures
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_recovered_is_one_series() {
        let at = |participant: &str, epoch, seq| {
            (
                FeedId { participant: participant.to_owned(), destination: String::new(), epoch },
                Head { seq, ..Head::START },
            )
        };
        let heads = heads([at("node/dc-1", 1, 900), at("node/dc-1", 2, 7), at("node/store-1", 1, 40)]);
        assert_eq!(heads, BTreeMap::from([("node/dc-1".to_owned(), 7), ("node/store-1".to_owned(), 40)]));
    }
}
