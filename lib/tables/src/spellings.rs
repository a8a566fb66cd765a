//! Makes one name of those that differ only in case, as `york` and `York` do in a table that people typed.

use std::collections::BTreeMap;

/// The first spelling of each name.
#[derive(Clone, Debug, Default)]
pub struct Spellings(BTreeMap<String, String>);

impl Spellings {
    /// The name as it was first spelt.
    pub fn first(&mut self, name: &str) -> String {
        self.0.entry(name.to_lowercase()).or_insert_with(|| name.to_owned()).clone()
    }
}
