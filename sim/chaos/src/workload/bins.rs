//! Pickers who name their bins, change their minds, and find bins empty.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{BinPick, EmptyBin};
use stockmesh_node_core::site::Label;

use super::people::{Look, free_to_work};

fn some_bin(look: &mut Look<'_>) -> Option<Label> {
    match look.dice(3) {
        0 => Some(Label::none()),
        number => Label::new(&format!("B-{number}"), "bin").ok(),
    }
}

pub(super) fn pick(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) = look.some_work(|work| free_to_work(work) && work.to_pick() > 0)?;
    let (movement_id, quantity) = (look.document()?, look.part(work.to_pick()));
    Some(Command::PickFromBin(BinPick { movement_id, allocation, quantity, bin: some_bin(look)? }))
}

pub(super) fn unpick(look: &mut Look<'_>) -> Option<Command> {
    let (allocation, work) = look.some_work(|work| free_to_work(work) && work.picked > work.packed)?;
    let (movement_id, quantity) = (look.document()?, look.part(work.picked - work.packed));
    Some(Command::UnpickItems(BinPick { movement_id, allocation, quantity, bin: some_bin(look)? }))
}

pub(super) fn report_empty(look: &mut Look<'_>) -> Option<Command> {
    let (_, work) = look.some_work(|work| work.to_pick() > 0)?;
    let (movement_id, stock_key) = (look.document()?, work.stock_key.clone());
    Some(Command::ReportEmptyBin(EmptyBin { movement_id, stock_key, bin: some_bin(look)? }))
}

pub(super) fn withdraw(look: &mut Look<'_>) -> Option<Command> {
    let (stock_key, _) = look.some_cell(|cell| cell.quarantined > 0)?;
    Some(Command::WithdrawEmptyBin(EmptyBin { movement_id: look.document()?, stock_key, bin: some_bin(look)? }))
}
