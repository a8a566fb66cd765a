//! Catalog items. Their attributes are stored with supply (`supply/items.rs`).

use std::ops::Deref;

use stockmesh_types::{Grade, Reason, Reject, StockKey};

use crate::cow::CowVec;
use crate::index::IdIndex;
use crate::records::{ItemRecord, NONE};

#[derive(Clone, Debug, Default)]
pub(crate) struct Items {
    rows: CowVec<ItemRecord, 64>,
    by_id: IdIndex,
    /// By item: the stock key of the retailer's own new units, or [`NONE`]. Nearly every order line names that key.
    plain_keys: CowVec<u32, 4_096>,
}

impl Deref for Items {
    type Target = CowVec<ItemRecord, 64>;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

impl Items {
    /// The dense index of an item.
    pub fn find(&self, item: &str) -> Option<u32> {
        self.by_id.get(item)
    }

    pub fn ids(&self) -> &IdIndex {
        &self.by_id
    }

    /// The item's stock key for new units without an owner or a shelf-life class.
    pub fn plain_key(&self, item: u32) -> Option<u32> {
        self.plain_keys.get(item).copied().filter(|key| *key != NONE)
    }

    /// The dense index of an item that must be in the catalog.
    pub fn known(&self, item: &str, field: &str) -> Result<u32, Reject> {
        self.find(item).ok_or_else(|| {
            let shown: String = item.chars().take(80).collect();
            Reject::new(Reason::UnknownItem, format!("item {shown:?} is not in the catalog: create it first"))
                .field(field)
        })
    }

    /// Adds a new item. `None` if the index would overflow.
    pub fn add(&mut self, record: ItemRecord) -> Option<u32> {
        let id = record.id.clone();
        let index = self.rows.push(record)?;
        self.by_id.insert(id.as_str(), index);
        self.plain_keys.push(NONE)?;
        Some(index)
    }

    pub fn describe(&mut self, item: u32, description: &str, weight_grams: i64) {
        let row = &mut self.rows[item];
        row.description = description.into();
        row.weight_grams = weight_grams;
    }

    /// The item has one more stock key.
    pub fn add_key(&mut self, item: u32, key: u32, stock_key: &StockKey) {
        let StockKey { item: _, grade, owner, shelf_life_class } = stock_key;
        if *grade == Grade::New && owner.is_empty() && shelf_life_class.is_empty() {
            self.plain_keys[item] = key;
        }
        self.rows[item].keys.push(key);
    }
}
