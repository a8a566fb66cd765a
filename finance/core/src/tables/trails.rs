//! Tables that record where units went, so that a late cost can follow them. They hold the trail of each cost layer, the late costs of each
//! weighted-average pool (in pages), and receipt lines (*slices*). They also hold the returns and *passages* (transfers, conversions, voided sales)
//! that a cost reaches. Goods that an entity bought within the group are here too, with their markup.

use stockmesh_types::{ItemId, LegalEntity};

use super::rows::{read, write};
use super::{Read, Stock};
use crate::outcome::Fault;
use crate::records::{
    CellKey, FOLLOWERS, Follower, GroupStock, Moved, PoolLates, PoolNotes, Series, Slice, Trail, group_stock_key,
    pool_lates_key, pool_notes_key, slice_key, trail_key,
};

pub(crate) trait Trails: Stock {
    /// Trail of a layer; empty if nothing is known about it.
    fn trail(&mut self, cell: &CellKey, layer: u64) -> Read<Trail, Self> {
        Ok(self.known_trail(cell, layer)?.unwrap_or_default())
    }

    fn known_trail(&mut self, cell: &CellKey, layer: u64) -> Read<Option<Trail>, Self> {
        read(self, &trail_key(cell, layer))
    }

    fn put_trail(&mut self, cell: &CellKey, layer: u64, trail: Trail) {
        write(self, trail_key(cell, layer), trail);
    }

    /// A page of the pool's issues that late costs must follow.
    fn pool_notes(&mut self, cell: &CellKey, page: u64) -> Read<PoolNotes, Self> {
        Ok(read(self, &pool_notes_key(cell, page))?.unwrap_or_default())
    }

    fn put_pool_notes(&mut self, cell: &CellKey, page: u64, notes: PoolNotes) {
        write(self, pool_notes_key(cell, page), notes);
    }

    /// A page of the late costs of a pool.
    fn pool_lates(&mut self, cell: &CellKey, page: u64) -> Read<PoolLates, Self> {
        Ok(read(self, &pool_lates_key(cell, page))?.unwrap_or_default())
    }

    fn put_pool_lates(&mut self, cell: &CellKey, page: u64, lates: PoolLates) {
        write(self, pool_lates_key(cell, page), lates);
    }

    /// Sequence number of the next follower: a return or passage of an issue's units.
    fn next_follower(&mut self) -> Read<u64, Self> {
        let number = read(self, FOLLOWERS)?.map_or(0, |Series { last }| last) + 1;
        write(self, FOLLOWERS.to_owned(), Series { last: number });
        Ok(number)
    }

    /// Queues the returns and passages that a late cost reaches. They are recomputed one at a time, oldest first.
    fn reach(&mut self, followers: Vec<Follower>) {
        self.rows_mut().0.reached.extend(followers);
    }

    /// Next return or passage to recompute. Each is returned once for a cost.
    fn next_reached(&mut self) -> Option<String> {
        let rows = self.rows_mut().0;
        while let Some(Follower { id, .. }) = rows.reached.pop_first() {
            if rows.worked_out.insert(id.clone()) {
                return Some(id);
            }
        }
        rows.worked_out.clear();
        None
    }

    /// Whether a return or passage was recomputed for the current cost. If goods came back before they had left, a cost may reach it again. That part
    /// stays on their issue's expense account.
    fn is_worked_out(&self, id: &str) -> bool {
        self.rows().0.worked_out.contains(id)
    }

    /// The slice of a purchase order line that a record refers to.
    fn slice(&mut self, key: &str) -> Read<Slice, Self> {
        read(self, key)?.ok_or_else(|| Fault::Corrupt(format!("{key} is referred to, and is no receipt's slice")))
    }

    /// The slice of a layer; `None`: the layer came by no purchase and no refurbishing.
    fn known_slice(&mut self, key: &str) -> Read<Option<Slice>, Self> {
        read(self, key)
    }

    fn put_slice(&mut self, slice: Slice) {
        write(self, slice_key(&slice.cell, slice.layer), slice);
    }

    /// Records that units of a layer left for another node, so that a later invoice finds them.
    fn note_moved(&mut self, cell: &CellKey, layer: u64, moved: Moved) -> Read<(), Self> {
        let slice: Option<Slice> = read(self, &slice_key(cell, layer))?;
        let late_costs = self.settings().late_costs;
        if let Some(mut slice) = slice.filter(|slice| late_costs || slice.invoiced < slice.quantity) {
            slice.moved.push(moved);
            self.put_slice(slice);
        }
        Ok(())
    }

    /// Units of an item that an entity bought within the group.
    fn group_stock(&mut self, entity: &LegalEntity, item: &ItemId) -> Read<Option<GroupStock>, Self> {
        read(self, &group_stock_key(entity, item))
    }

    fn put_group_stock(&mut self, stock: GroupStock) {
        write(self, group_stock_key(&stock.entity, &stock.item), stock);
    }
}
