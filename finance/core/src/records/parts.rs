//! The cost layers of a cell (one stock key at one node), split into parts of bounded size. A receipt or a sale changes few parts, and only changed
//! parts are copied in memory and written.
//!
//! Must not know: how layers are valued (`layers`), where they are kept.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use stockmesh_types::BusinessDate;

use super::{IssueId, is_zero};

/// Units of an issue that took from a layer whose value is not settled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Taker {
    /// Issue.
    pub issue: IssueId,
    /// Start of the range of the issue's units.
    pub from: i64,
    /// End of that range, exclusive.
    pub to: i64,
    /// Position in the layer of the issue's unit `from`.
    pub at: i64,
    /// Cost posted so far, for units that left before this layer arrived and whose own cost is final. A later difference goes to their issue's
    /// expense account, and is not passed on. None: the issue's cost follows the layer.
    #[serde(default)]
    pub posted_minor: Option<i64>,
}

/// Units that arrived together, at one cost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layer {
    /// Number within the cell, from 1: the FIFO key, given in the order of the node's feed.
    pub number: u64,
    /// Units that arrived.
    pub quantity: i64,
    /// Cost of all of them, minor units.
    pub value_minor: i64,
    /// Units that left, from the first on.
    pub taken: i64,
    /// Whether the value is final. It is not final while the original cost of returned goods is unknown.
    pub settled: bool,
    /// Takers of its units while it is not settled.
    pub takers: Vec<Taker>,
    /// The day on which its units came into this stock. None: an earlier release took them in.
    #[serde(default)]
    pub since: Option<BusinessDate>,
    /// Units that had left when the layer was restarted with its remaining units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub base: i64,
    /// Costs that came after its value was final, minor units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub late_minor: i64,
}

/// Layer numbers that share a part.
const SIZE: u64 = 64;

/// Layers whose numbers, divided by [`SIZE`], are the part's number.
#[derive(Clone, Debug)]
struct Part {
    number: u64,
    layers: Arc<Vec<Layer>>,
    /// Whether the part differs from the stored version.
    changed: bool,
}

/// Layers of a cell, in the order of their numbers.
#[derive(Clone, Debug, Default)]
pub struct Layers {
    parts: VecDeque<Part>,
    /// Whether the store has a record for each part, instead of one record for all layers.
    apart: bool,
}

impl Layers {
    /// Layers that the store has as parts, in order.
    pub fn of_parts(parts: impl IntoIterator<Item = (u64, Vec<Layer>)>) -> Self {
        let part = |(number, layers)| Part { number, layers: Arc::new(layers), changed: false };
        Self { parts: parts.into_iter().map(part).collect(), apart: true }
    }

    /// All of them, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Layer> {
        self.parts.iter().flat_map(|part| part.layers.iter())
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }

    /// Place of a part, or where it would be.
    fn place(&self, part: u64) -> Result<usize, usize> {
        self.parts.binary_search_by_key(&part, |one| one.number)
    }

    /// The layer of this number.
    #[must_use]
    pub fn get(&self, number: u64) -> Option<&Layer> {
        let layers = &self.parts.get(self.place(number / SIZE).ok()?)?.layers;
        layers.get(layers.binary_search_by_key(&number, |layer| layer.number).ok()?)
    }

    /// The layer of this number, to be changed.
    pub fn get_mut(&mut self, number: u64) -> Option<&mut Layer> {
        let place = self.place(number / SIZE).ok()?;
        let part = self.parts.get_mut(place)?;
        let at = part.layers.binary_search_by_key(&number, |layer| layer.number).ok()?;
        part.changed = true;
        Arc::make_mut(&mut part.layers).get_mut(at)
    }

    /// The first layer after `after` that satisfies `wanted`, to be changed.
    pub fn next_mut(&mut self, after: u64, wanted: impl Fn(&Layer) -> bool) -> Option<&mut Layer> {
        let (Ok(first) | Err(first)) = self.place(after / SIZE);
        let mut behind = self.parts.range(first..).flat_map(|part| part.layers.iter());
        let number = behind.find(|layer| layer.number > after && wanted(layer))?.number;
        self.get_mut(number)
    }

    /// Replaces each layer for which `change` returns a new layer.
    pub fn replace(&mut self, mut change: impl FnMut(&Layer) -> Option<Layer>) {
        for part in &mut self.parts {
            for at in 0..part.layers.len() {
                if let Some(changed) = part.layers.get(at).and_then(&mut change) {
                    part.changed = true;
                    Arc::make_mut(&mut part.layers)[at] = changed;
                }
            }
        }
    }

    /// Adds a layer, whose number is higher than all others.
    pub fn push(&mut self, layer: Layer) {
        let number = layer.number / SIZE;
        match self.parts.back_mut().filter(|part| part.number == number) {
            Some(part) => {
                part.changed = true;
                Arc::make_mut(&mut part.layers).push(layer);
            }
            None => self.parts.push_back(Part { number, layers: Arc::new(vec![layer]), changed: true }),
        }
    }

    /// Drops layers that changed since the last write and fail `wanted`. Unchanged layers are kept unchecked.
    pub fn retain_changed(&mut self, wanted: impl Fn(&Layer) -> bool) {
        for part in self.parts.iter_mut().filter(|part| part.changed) {
            if !part.layers.iter().all(&wanted) {
                Arc::make_mut(&mut part.layers).retain(&wanted);
            }
        }
    }

    /// Whether the store should have a record for each part: true when there are several parts.
    #[must_use]
    pub fn is_apart(&self) -> bool {
        self.parts.iter().filter(|part| !part.layers.is_empty()).nth(1).is_some()
    }

    /// Whether the store has a record for each part.
    #[must_use]
    pub fn was_apart(&self) -> bool {
        self.apart
    }

    /// Unwritten parts, by number. The store must keep no record of an empty part.
    pub fn unwritten(&self) -> impl Iterator<Item = (u64, &[Layer])> {
        let unwritten = self.parts.iter().filter(|part| part.changed || !self.apart);
        unwritten.map(|part| (part.number, part.layers.as_slice()))
    }

    /// Marks all parts as written.
    pub fn note_written(&mut self) {
        self.apart = self.is_apart();
        self.parts.retain(|part| !part.layers.is_empty());
        self.parts.iter_mut().for_each(|part| part.changed = false);
    }
}

impl PartialEq for Layers {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for Layers {}

impl Serialize for Layers {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de> Deserialize<'de> for Layers {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut layers = Self::default();
        Vec::deserialize(deserializer)?.into_iter().for_each(|layer| layers.push(layer));
        Ok(layers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layer(number: u64) -> Layer {
        let (quantity, value_minor, taken, settled, takers) = (1, 100, 0, true, Vec::new());
        Layer { number, quantity, value_minor, taken, settled, takers, since: None, base: 0, late_minor: 0 }
    }

    /// Layers 1 to 200, as the store has them.
    fn stored() -> Layers {
        let mut layers = Layers::default();
        (1..=200).for_each(|number| layers.push(layer(number)));
        layers.note_written();
        layers
    }

    fn unwritten(layers: &Layers) -> Vec<(u64, usize)> {
        layers.unwritten().map(|(number, part)| (number, part.len())).collect()
    }

    #[test]
    fn a_change_is_written_with_its_part_alone() {
        let mut layers = stored();
        assert_eq!(unwritten(&layers), []);
        layers.push(layer(201));
        layers.get_mut(70).unwrap().taken = 1;
        assert_eq!((layers.get(70).unwrap().taken, layers.get(300)), (1, None));
        layers.retain_changed(|layer| layer.taken == 0);
        assert_eq!((unwritten(&layers), layers.get(70)), (vec![(1, 63), (3, 10)], None));
        assert_eq!(layers.next_mut(69, |_| true).map(|layer| layer.number), Some(71));
        assert_eq!(layers.next_mut(0, |layer| layer.number % 64 == 0).map(|layer| layer.number), Some(64));
        assert_eq!(layers.next_mut(201, |_| true), None);
    }

    #[test]
    fn a_part_without_layers_goes() {
        let mut layers = stored();
        while let Some(layer) = layers.next_mut(0, |layer| layer.taken == 0 && layer.number < 192) {
            layer.taken = 1;
        }
        layers.retain_changed(|layer| layer.taken == 0);
        assert_eq!(unwritten(&layers), [(0, 0), (1, 0), (2, 0)]);
        assert_eq!((layers.was_apart(), layers.is_apart(), layers.iter().count()), (true, false, 9));
        layers.note_written();
        assert_eq!((layers.was_apart(), layers.parts.len()), (false, 1));
    }
}
