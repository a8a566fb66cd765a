//! Picks that name their bin, and bins that turn out to be empty.

use stockmesh_node_core::command::*;
use stockmesh_node_core::site::views::HoldingFilter;
use stockmesh_node_core::site::{Asked, Bin, Condition, Label};
use stockmesh_proto::common::v1::Condition as WireCondition;
use stockmesh_types::{ItemId, OrderId, Reason, StockKey};

use crate::common::*;
use crate::scenes::sound;

fn bin(name: &str) -> Label {
    Label::new(name, "bin").unwrap()
}

fn goods() -> StockKey {
    StockKey::of(ItemId::new("A").unwrap())
}

fn units(n: u64, quantity: i64, from: &str) -> BinPick {
    BinPick { movement_id: OrderId::new("m").unwrap(), allocation: allocation(n), quantity, bin: bin(from) }
}

fn empty(name: &str) -> EmptyBin {
    EmptyBin { movement_id: OrderId::new("m").unwrap(), stock_key: goods(), bin: bin(name) }
}

/// Four units in the pick bin, and some in a reserve bin that comes first on the walk. Work 1 wants 3, and work 2 wants 2.
fn stocked(reserve: i64) -> TestNode {
    let mut node = TestNode::warehouse();
    node.receive("r-1", "A", 4 + reserve);
    let set = [("P", "A", 2), ("R", Bin::RESERVE, 1)]
        .map(|(name, zone, walk_order)| (bin(name), Bin { zone: bin(zone), accessible: false, walk_order }));
    node.ask(Command::SetBins(SetBins { set: set.into(), removed: Vec::new() })).unwrap();
    for (name, quantity) in [("P", 4), ("R", reserve)] {
        let (movement_id, quantity) = (OrderId::new(name).unwrap(), Asked::base(quantity));
        let put = PutAwayStock {
            movement_id,
            stock_key: goods(),
            quantity,
            condition: Condition::Sellable,
            units: Vec::new(),
            to_bin: bin(name),
        };
        node.ask(Command::PutAwayStock(put)).unwrap();
    }
    node.open(1, "A", 3).unwrap();
    node.open(2, "A", 2).unwrap();
    node
}

fn places(node: &TestNode) -> Vec<String> {
    let held = node.state.holdings(None, 9, &HoldingFilter { item: None, bin: None }).entries.into_iter();
    held.filter(|one| one.condition() == WireCondition::Sellable)
        .map(|one| format!("{}:{}", one.bin, one.quantity))
        .collect()
}

#[test]
fn units_leave_the_bin_that_they_were_picked_from() {
    let mut node = stocked(20);
    node.ask(Command::PickFromBin(units(1, 3, "R"))).unwrap();
    node.ask(Command::UnpickItems(units(1, 1, "R"))).unwrap();
    assert_eq!(places(&node), [":2", "P:4", "R:18"]);
    assert_eq!(node.reason(Command::UnpickItems(units(1, 3, "R"))), Some(Reason::ExceedsAllocation));
    let lines = vec![ShipLine::plain(allocation(1), 3)];
    node.ask(Command::ShipItems(ShipItems::plain(OrderId::new("s").unwrap(), lines, String::new(), String::new())))
        .unwrap();
    assert_eq!(places(&node), ["P:3", "R:18"], "picked units go first, and the reserve last");
    sound(&node, "shipped");
}

#[test]
fn an_empty_bin_costs_its_own_units_and_no_order() {
    let mut node = stocked(20);
    node.ask(Command::PickFromBin(units(1, 1, "P"))).unwrap();
    for _ in 0..2 {
        node.ask(Command::ReportEmptyBin(empty("P"))).unwrap();
    }
    let cell = node.cell("A");
    assert_eq!((cell.on_hand, cell.quarantined, cell.open, cell.shortfall()), (21, 3, 5, 3));
    sound(&node, "reported");
    node.ask(Command::WithdrawEmptyBin(empty("P"))).unwrap();
    assert_eq!((places(&node), node.cell("A").shortfall()), ([":1", "P:3", "R:20"].map(String::from).into(), 0));
    sound(&node, "withdrawn");
}

#[test]
fn work_that_no_other_bin_covers_is_declined_the_latest_first() {
    let mut node = stocked(2);
    node.ask(Command::PickItems(PickItems { allocation: allocation(1), quantity: 1 })).unwrap();
    node.ask(Command::ReportEmptyBin(empty("P"))).unwrap();
    let left = |n| node.state.open_allocation(allocation(n)).map_or(0, |work| work.left());
    assert_eq!((node.cell("A").quarantined, left(1), left(2)), (3, 3, 0), "the picked unit is not in doubt");
    sound(&node, "declined");
}
