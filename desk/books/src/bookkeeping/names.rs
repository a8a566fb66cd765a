//! Names for the suppliers that finance knows only by id.

use std::collections::{BTreeMap, BTreeSet};

use desk_supply::suppliers;
use kit::Desk;
use kit::store::Connection;
use stockmesh_types::Reject;

pub(super) struct SupplierNames(BTreeMap<String, String>);

impl SupplierNames {
    pub async fn load(desk: &Desk, ids: BTreeSet<String>) -> Result<Self, Reject> {
        let read = move |connection: &Connection| Ok(suppliers::names(connection, ids)?);
        desk.readers.read(read).await.map(Self)
    }

    pub fn of<'a>(&'a self, id: &'a str) -> &'a str {
        self.0.get(id).map_or(id, String::as_str)
    }
}
