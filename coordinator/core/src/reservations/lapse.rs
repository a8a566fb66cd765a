//! Takes units away from reservations when their node has fewer units than were reserved. The units of the latest reservation *lapse* first. Reserved
//! units lapse before any promise to an order is broken (transition 9).

use stockmesh_proto::coordinator::v1::ReservedUnits;
use stockmesh_types::Quantity;

use crate::apply::{Stop, Tx};

impl Tx<'_> {
    /// Takes units of a cell from their reservations, within the command's limit on asking back. Returns the number of units, which are now free or
    /// owed.
    pub(crate) fn lapse_reservations(&mut self, key: u32, node: u32, at_most: Quantity) -> Result<Quantity, Stop> {
        if !self.state.reservations.keeps_any_of(key, node) {
            return Ok(0);
        }
        let of_cell: Vec<(u64, Quantity)> = self.state.reservations.of_cell(key, node).collect();
        let mut lapsed = 0;
        for (number, units) in of_cell.into_iter().rev() {
            if lapsed == at_most || self.may_ask == 0 {
                break;
            }
            self.may_ask -= 1;
            let gone = units.min(at_most - lapsed);
            lapsed += gone;
            self.note_lapsed(key, node, number, gone);
        }
        self.let_go(key, node, lapsed)?;
        Ok(lapsed)
    }

    fn note_lapsed(&mut self, key: u32, node: u32, number: u64, units: Quantity) {
        let kept = self.state.reservations.kept(key, node, number);
        self.state.reservations.keep(key, node, number, kept - units);
        let Some(mut reservation) = self.state.reservations.documents().get(number).cloned() else { return };
        let name = self.state.nodes.name(node);
        let mut left = units;
        for line in reservation.lines.iter_mut().rev() {
            let of_key = line.stock_key.as_ref().and_then(|of| self.state.wire_key_index(of)) == Some(key);
            for ReservedUnits { units, .. } in line.held.iter_mut().filter(|held| of_key && held.node == name) {
                let gone = left.min(*units);
                *units -= gone;
                line.lapsed += gone;
                left -= gone;
            }
            line.held.retain(|held| held.units > 0);
        }
        self.effects.note(&number.to_be_bytes());
        self.state.reservations.put(number, reservation);
    }
}
