//! Broken promises, and the units that are reserved for them elsewhere.

use stockmesh_types::Quantity;

use crate::cow::CowMap;

#[derive(Clone, Debug, Default)]
pub(crate) struct BrokenPromises {
    /// Units held elsewhere, by allocation and node.
    substitutes: CowMap<(u32, u32), Quantity, 64>,
    /// Index of the substitutes by stock key, node and allocation.
    by_cell: CowMap<(u32, u32, u32), (), 64>,
    /// Allocations with units that lack a substitute, by stock key.
    wanting: CowMap<(u32, u32), (), 64>,
    /// Stock keys that have both such allocations and free rights.
    substitutable: CowMap<u32, (), 64>,
}

/// To be read.
impl BrokenPromises {
    /// No promise is broken.
    pub fn is_empty(&self) -> bool {
        self.substitutes.is_empty() && self.wanting.is_empty()
    }

    pub fn substitutes(&self) -> &CowMap<(u32, u32), Quantity, 64> {
        &self.substitutes
    }

    /// Units held elsewhere for an allocation, by node.
    pub fn substitutes_of(&self, allocation: u32) -> impl Iterator<Item = (u32, Quantity)> {
        let held = self.substitutes.iter_from(&(allocation, 0));
        held.take_while(move |((of, _), _)| *of == allocation).map(|((_, node), units)| (*node, *units))
    }

    /// The first allocation that a cell holds units for, with those units.
    pub fn held_at(&self, key: u32, node: u32) -> Option<(u32, Quantity)> {
        let (of, at, allocation) = self.by_cell.iter_from(&(key, node, 0)).next()?.0;
        ((of, at) == (key, node)).then(|| (allocation, self.units(allocation, node)))
    }

    /// Units that a node holds for an allocation.
    pub fn units(&self, allocation: u32, node: u32) -> Quantity {
        self.substitutes.get(&(allocation, node)).copied().unwrap_or(0)
    }

    pub fn wanting(&self) -> &CowMap<(u32, u32), (), 64> {
        &self.wanting
    }

    /// Allocations of a stock key with units that lack a substitute.
    pub fn wanting_of(&self, key: u32) -> impl Iterator<Item = u32> {
        let of_key = self.wanting.iter_from(&(key, 0)).take_while(move |((of, _), ())| *of == key);
        of_key.map(|((_, allocation), ())| *allocation)
    }

    pub fn substitutable(&self) -> &CowMap<u32, (), 64> {
        &self.substitutable
    }

    #[cfg(test)]
    pub fn by_cell(&self) -> &CowMap<(u32, u32, u32), (), 64> {
        &self.by_cell
    }
}

impl BrokenPromises {
    /// Adds units that a cell holds for an allocation.
    pub fn hold(&mut self, allocation: u32, key: u32, node: u32, units: Quantity) {
        self.substitutes.insert((allocation, node), self.units(allocation, node) + units);
        self.by_cell.insert((key, node, allocation), ());
    }

    /// Removes units that a cell holds for an allocation.
    pub fn let_go(&mut self, allocation: u32, key: u32, node: u32, units: Quantity) {
        let left = self.units(allocation, node) - units;
        if left > 0 {
            self.substitutes.insert((allocation, node), left);
        } else {
            self.substitutes.remove(&(allocation, node));
            self.by_cell.remove(&(key, node, allocation));
        }
    }

    /// Notes whether some units of an allocation lack a substitute. Returns whether that is new.
    pub fn set_wanting(&mut self, key: u32, allocation: u32, wanting: bool) -> bool {
        if wanting {
            self.wanting.insert((key, allocation), ()).is_none()
        } else {
            !self.wanting.is_empty() && self.wanting.remove(&(key, allocation)).is_some()
        }
    }

    /// Notes whether units of a stock key could be held for broken promises.
    pub fn set_substitutable(&mut self, key: u32, substitutable: bool) {
        if substitutable {
            self.substitutable.insert(key, ());
        } else if !self.substitutable.is_empty() {
            self.substitutable.remove(&key);
        }
    }

    /// Notes that no stock key has units for substitutes.
    pub fn pin_all(&mut self) {
        self.substitutable = CowMap::default();
    }
}
