//! Requests of pickers who name their bins, as commands.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{BinPick, EmptyBin};
use stockmesh_node_core::site::Label;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::node::v1::{
    PickFromBinRequest, ReportEmptyBinRequest, UnpickItemsRequest, WithdrawEmptyBinRequest,
};
use stockmesh_types::quantity::positive;
use stockmesh_types::{OrderId, Reject, RequestId};

fn bin_pick(
    allocation: &Option<common::AllocationId>,
    quantity: i64,
    bin: &str,
    id: RequestId,
) -> Result<BinPick, Reject> {
    Ok(BinPick {
        movement_id: OrderId::new(&id.to_string())?,
        allocation: convert::allocation_id(allocation, "allocation")?,
        quantity: positive(quantity, "quantity")?,
        bin: Label::new(bin, "bin")?,
    })
}

fn empty_bin(stock_key: &Option<common::StockKey>, bin: &str, id: RequestId) -> Result<EmptyBin, Reject> {
    let (movement_id, stock_key) = (OrderId::new(&id.to_string())?, convert::stock_key(stock_key, "stock_key")?);
    Ok(EmptyBin { movement_id, stock_key, bin: Label::new(bin, "bin")? })
}

pub(super) fn pick(request: &PickFromBinRequest, id: RequestId) -> Result<Command, Reject> {
    bin_pick(&request.allocation, request.quantity, &request.bin, id).map(Command::PickFromBin)
}

pub(super) fn unpick(request: &UnpickItemsRequest, id: RequestId) -> Result<Command, Reject> {
    bin_pick(&request.allocation, request.quantity, &request.bin, id).map(Command::UnpickItems)
}

pub(super) fn report_empty(request: &ReportEmptyBinRequest, id: RequestId) -> Result<Command, Reject> {
    empty_bin(&request.stock_key, &request.bin, id).map(Command::ReportEmptyBin)
}

pub(super) fn withdraw(request: &WithdrawEmptyBinRequest, id: RequestId) -> Result<Command, Reject> {
    empty_bin(&request.stock_key, &request.bin, id).map(Command::WithdrawEmptyBin)
}
