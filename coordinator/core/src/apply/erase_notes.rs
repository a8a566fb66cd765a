//! `EraseNotes`: erases the words that people typed on exceptions, rejected refunds and holds.
//!
//! The state has no other free text about an order: evicted records have only ids, codes and amounts.
//! Must not know: whose words they are.

use stockmesh_proto::coordinator::v1::PendingRefund;
use stockmesh_proto::raft::v1::EraseNotes;

use super::{Stop, Tx};
use crate::answer::Answer;

impl Tx<'_> {
    pub(super) fn erase_notes(&mut self, command: &EraseNotes) -> Result<Answer, Stop> {
        let EraseNotes { exception_numbers, refund_ids, holds } = command;
        let supply = &mut self.state.supply;
        let mut erased = 0_u32;
        for number in exception_numbers {
            erased += u32::from(supply.incidents.erase_words(*number));
        }
        for refund_id in refund_ids {
            let noted = supply.pending_refunds.known(refund_id).ok().filter(|(_, known)| !known.note.is_empty());
            let Some((number, known)) = noted else { continue };
            let refund = PendingRefund { note: String::new(), ..known.clone() };
            supply.pending_refunds.put(number, refund);
            erased += 1;
        }
        for hold in holds {
            let order = self.state.orders.by_id(&hold.order_id);
            erased += u32::from(order.is_some_and(|order| self.state.holds.erase_note(order, hold.reason)));
        }
        Ok(Answer::NotesErased { erased })
    }
}
