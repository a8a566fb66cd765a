//! Tallies the outcomes of each command, over all histories of a run.

use std::collections::BTreeMap;
use std::sync::Mutex;

use super::draw::Kind;

#[derive(Default)]
struct Row {
    tried: u64,
    done: u64,
    refused: BTreeMap<&'static str, u64>,
}

/// Counts by command.
#[derive(Default)]
pub struct Tally(Mutex<BTreeMap<Kind, Row>>);

impl Tally {
    pub fn note(&self, kind: Kind, refused: Option<&'static str>) {
        let mut rows = self.0.lock().unwrap();
        let row = rows.entry(kind).or_default();
        row.tried += 1;
        match refused {
            None => row.done += 1,
            Some(reason) => *row.refused.entry(reason).or_default() += 1,
        }
    }

    /// Prints a table, and asserts that every command succeeded in at least a tenth of its tries.
    pub fn show(&self) {
        let rows = self.0.lock().unwrap();
        for (kind, Row { tried, done, refused }) in rows.iter() {
            let reasons: Vec<String> = refused.iter().map(|(reason, count)| format!("{reason} {count}")).collect();
            println!("{:<26} tried {tried:>9} done {done:>9}  {}", format!("{kind:?}"), reasons.join(", "));
        }
        for kind in Kind::ALL {
            let row = rows.get(&kind);
            let (tried, done) = row.map_or((0, 0), |row| (row.tried, row.done));
            assert!(tried > 0 && done * 10 >= tried, "{kind:?}: tried {tried} times, done {done} times");
        }
    }
}
