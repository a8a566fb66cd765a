//! Steps of picking.

use stockmesh_proto::common::v1::{AllocationId as WireId, Condition, UnitGroup};
use stockmesh_proto::feed::v1::{CountScope, DeclineReason, MoveReason};
use stockmesh_proto::node::v1::*;
use stockmesh_types::{AllocationId, Reason, Reject};

use crate::decisions::own_credentials;
use crate::floor::inside::Inside;
use crate::floor::pace::Units;
use crate::floor::steps::{Doing, Done};
use crate::grpc::parse::stock_key_of_token;
use crate::warehouse::batches;

/// Time allowed for a wave whose orders have no carrier cut-off.
const WALK_MS: i64 = 3_600_000;
/// Most pieces of work in one walk: as much as one person can carry.
const MOST_OF_A_WALK: u32 = 40;

pub(in crate::floor) fn allocation(text: &str) -> Result<Option<WireId>, Reject> {
    Ok(Some(text.parse::<AllocationId>().map_err(|reject| reject.field("allocation"))?.into()))
}

/// A pick for a trolley that its order has left is in the wrong tote.
async fn check_batch(doing: &Doing<'_>) -> Result<(), Reject> {
    let Some(number) = doing.form.optional("batch")? else { return Ok(()) };
    let id: AllocationId = doing.form.get("allocation").parse()?;
    let has_left = doing.floor.hosted(&doing.person.node)?.node.read(move |view| {
        let (Some(work), all) = (view.state.open_allocation(id), batches::stored(view.archive)) else {
            return Ok(false);
        };
        Ok(!all.iter().any(|batch| batch.number == number && batch.slot(work.order_id.as_str()).is_some()))
    });
    if has_left.await? {
        Err(Reject::new(Reason::ExceedsAllocation, "the order is not on this trolley any more"))
    } else {
        Ok(())
    }
}

pub(in crate::floor) async fn pick(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (quantity, bin) = (doing.form.number("quantity")?, doing.form.get("bin").to_owned());
    let allocation = allocation(doing.form.get("allocation"))?;
    check_batch(doing).await?;
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    doing.node().call(PickFromBinRequest { node, request_id, allocation, quantity, bin }).await?;
    doing.worked(Units { pick: quantity, pack: 0 });
    Done::said(doing.t().n(doing.t().said_picked, quantity))
}

/// Takes a pick back: its picker has changed their mind, or a packer has not found the units in the tote.
pub(in crate::floor) async fn unpick(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (quantity, bin) = (doing.form.number("quantity")?, doing.form.get("bin").to_owned());
    let allocation = allocation(doing.form.get("allocation"))?;
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    if doing.form.get("at") == "pack" {
        crate::floor::warehouse::steps::park(doing).await?;
    }
    doing.node().call(UnpickItemsRequest { node, request_id, allocation, quantity, bin }).await?;
    if doing.form.get("at") != "pack" {
        doing.worked(Units { pick: -quantity, pack: 0 });
    } else if !doing.form.get("bin").is_empty() {
        // The units may never have left their bin, or be lost. A count tells, unless one is open already.
        let scope = CountScope { bins: vec![doing.form.get("bin").to_owned()], ..CountScope::default() };
        let request_id = stockmesh_service::request::new_request_id();
        let request = RequestCountRequest {
            node: doing.site(),
            request_id,
            scope: Some(scope),
            ..RequestCountRequest::default()
        };
        // Only managers may request counts, so the site does.
        let site = Inside { credentials: own_credentials(&doing.person.node), ..doing.before() };
        if let Err(reject) = site.call(request).await {
            tracing::info!(%reject, "no count is requested for units that a tote lacks");
        }
    }
    Done::said(doing.t().undone)
}

pub(in crate::floor) async fn empty_bin(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (stock_key, bin) =
        (Some((&stock_key_of_token(doing.form.get("item"))?).into()), doing.form.get("bin").to_owned());
    doing
        .node()
        .call(ReportEmptyBinRequest { node: doing.site(), request_id: doing.request_id.clone(), stock_key, bin })
        .await?;
    Done::said(doing.t().warehouse.said_empty)
}

pub(in crate::floor) async fn bin_not_empty(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (stock_key, bin) =
        (Some((&stock_key_of_token(doing.form.get("item"))?).into()), doing.form.get("bin").to_owned());
    doing
        .node()
        .call(WithdrawEmptyBinRequest { node: doing.site(), request_id: doing.request_id.clone(), stock_key, bin })
        .await?;
    Done::said(doing.t().undone)
}

pub(in crate::floor) async fn weigh(doing: &Doing<'_>) -> Result<Done, Reject> {
    let request = PickWeighedRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        allocation: allocation(doing.form.get("allocation"))?,
        weight_grams: doing.form.number("grams")?,
    };
    doing.node().call(request).await?;
    Done::said(doing.t().n(doing.t().said_picked, 1))
}

/// Sets a damaged unit aside, and takes another unit for the order.
pub(in crate::floor) async fn swap(doing: &Doing<'_>) -> Result<Done, Reject> {
    let quantity = doing.form.number("quantity")?;
    let bin = doing.form.get("bin").to_owned();
    let key = stock_key_of_token(doing.form.get("item"))?;
    let units = if bin.is_empty() { Vec::new() } else { vec![UnitGroup { quantity, bin, ..UnitGroup::default() }] };
    let request = MoveStockRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        stock_key: Some((&key).into()),
        quantity,
        from: Condition::Sellable.into(),
        to: Condition::Damaged.into(),
        reason: MoveReason::Damage.into(),
        units,
        ..MoveStockRequest::default()
    };
    doing.node().call(request).await?;
    Done::said(doing.t().said_damaged)
}

async fn decline(doing: &Doing<'_>, reason: DeclineReason) -> Result<(), Reject> {
    let request = DeclineAllocationRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        allocation: allocation(doing.form.get("allocation"))?,
        quantity: doing.form.number("quantity")?,
        reason: reason.into(),
        hold_for_count: reason == DeclineReason::NotFound,
    };
    doing.node().call(request).await.map(|_| ())
}

/// Sets a damaged unit aside when no other unit is available for the order.
pub(in crate::floor) async fn damaged(doing: &Doing<'_>) -> Result<Done, Reject> {
    decline(doing, DeclineReason::Damaged).await?;
    Done::said(doing.t().said_damaged)
}

/// Reports missing units. The node requests a count of the item, and offers none of it until then.
pub(in crate::floor) async fn missing(doing: &Doing<'_>) -> Result<Done, Reject> {
    decline(doing, DeclineReason::NotFound).await?;
    Done::said(doing.t().said_missing)
}

/// Puts the most urgent orders together for one walk.
pub(in crate::floor) async fn wave(doing: &Doing<'_>) -> Result<Done, Reject> {
    let cut_off_time_ms = doing.form.number("by").unwrap_or(0).max(doing.made_ms + WALK_MS);
    let request = CreateWaveRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        cut_off_time_ms,
        max_allocations: MOST_OF_A_WALK,
        ..CreateWaveRequest::default()
    };
    let made = doing.node().call(request).await?;
    let number = made.wave.map_or(0, |wave| wave.wave);
    Ok(Done { go: Some(format!("/pick?wave={number}")), ..Done::default() })
}
