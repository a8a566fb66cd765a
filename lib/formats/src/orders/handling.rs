//! Handling of an imported order: its pickup site, its first shipping day, and notes for people.

use std::collections::BTreeMap;

use stockmesh_types::BusinessDate;

/// Instructions for an order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Handling {
    /// Site where the customer picks the order up; empty: it is shipped.
    pub pickup_site: String,
    /// First day on which all its goods may leave.
    pub not_before: Option<BusinessDate>,
    /// Last day before the buyer cancels any of its goods.
    pub cancel_after: Option<BusinessDate>,
    /// Whether the shop has put the order on hold.
    pub is_on_hold: bool,
    /// For people: the fields that change the order's meaning, whether they are obeyed or not.
    pub notes: Vec<String>,
}

impl Handling {
    /// Adds a note, unless the order has it: every line of goods may repeat it.
    pub(super) fn note(&mut self, note: impl Into<String>) {
        /// Most notes of one order.
        const MOST: usize = 20;
        let note = note.into();
        if self.notes.len() < MOST && !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}

/// Instructions by the id of their order.
pub type Handlings = BTreeMap<String, Handling>;
