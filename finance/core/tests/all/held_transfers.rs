//! Tests transferred goods that arrive before their shipment is reported, or that exceed the shipped quantity.

use crate::common;

use common::*;
use stockmesh_proto::feed::v1::ReceiptDecision;
use stockmesh_proto::feed::v1::entry_body::Fact;

#[test]
fn what_is_held_of_a_transfer_is_in_the_books_once_it_is_taken_in() {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 5, 500));
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "st-1", &[(1, "A", 2)]));
    let held = |id, quantity, held, from_held| {
        let Fact::TransferReceived(mut fact) = transfer_received(id, "X1", "dc-1", (1, "A"), [quantity, 0, 0], [0; 3])
        else {
            unreachable!("a receipt")
        };
        (fact.lines[0].held, fact.lines[0].from_held) = (held, from_held);
        Fact::TransferReceived(fact)
    };
    expect(ledger.send("node/st-1", held("B1", 0, 3, 0)), "");
    expect(
        ledger.send("node/st-1", held("x1-1/1", 2, 0, 2)),
        "transfer.received/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:St-1 200
         Assets:InTransit:Dc-1-to-st-1 -200",
    );
    // The third was never shipped, and goes away again.
    let Fact::ReceiptDifferenceResolved(mut fact) = decided("x1-1", 2, "A", 1, ReceiptDecision::Refuse) else {
        unreachable!("a decision")
    };
    fact.inbound_id = "transfer/X1".into();
    expect(ledger.send("node/st-1", Fact::ReceiptDifferenceResolved(fact)), "");
    assert_eq!(ledger.reasons(), [""; 0]);
}
