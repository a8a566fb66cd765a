//! A reversed receipt is not a loss: goods received by mistake or returned to their supplier are not written off in the books.

use std::collections::BTreeSet;

use prost::Message;
use stockmesh_finance_core::Source;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;

use super::super::world::World;
use super::super::{Broken, Checked};

pub(super) fn at_rest(world: &mut World) -> Checked {
    let is_reversal = |body: &[u8]| {
        let fact = EntryBody::decode(body).ok().and_then(|body| body.fact);
        matches!(fact, Some(Fact::StockWrittenOff(fact)) if fact.reversed.is_some())
    };
    let posted = world.ledger.posted.iter().filter(|arrived| is_reversal(&arrived.entry.body));
    let reversals: BTreeSet<Source> = posted.map(|arrived| arrived.source.clone()).collect();
    let entries = &world.ledger.records().entries;
    let lost = entries.iter().find(|entry| entry.rule == "stock.written-off/1" && reversals.contains(&entry.source));
    match lost {
        None => Ok(()),
        Some(entry) => {
            let what =
                format!("entry {} writes a receipt off that was taken back: {}", entry.number, entry.description);
            Err(Broken { invariant: "reversals_no_loss", what })
        }
    }
}
