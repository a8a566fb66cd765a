//! Steps with bins, and resolving refused steps.

use stockmesh_node_core::site::{self, Label};
use stockmesh_proto::common::v1::UnitGroup;
use stockmesh_proto::feed::v1::Bin;
use stockmesh_proto::node::v1::*;
use stockmesh_types::{AllocationId, Reason, Reject};

use crate::engine::handhelds::refused_steps;
use crate::floor::picking::job::back_to;
use crate::floor::scan::{Place, target_of};
use crate::floor::steps::{Doing, Done, Form};
use crate::floor::texts::filled;
use crate::grpc::parse::stock_key_of_token;
use crate::warehouse::{equipment, refills};
use crate::writer::{RefusedChange, View};

/// Puts units into a bin.
pub(in crate::floor) async fn put(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (quantity, from, to_bin) = (doing.form.number("quantity")?, doing.form.get("from"), doing.form.get("bin"));
    let key = stock_key_of_token(doing.form.get("item"))?;
    let group = UnitGroup { quantity, bin: from.to_owned(), ..UnitGroup::default() };
    let request = PutAwayStockRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        stock_key: Some((&key).into()),
        quantity,
        units: if from.is_empty() { Vec::new() } else { vec![group] },
        to_bin: to_bin.to_owned(),
        ..PutAwayStockRequest::default()
    };
    doing.node().call(request).await?;
    Done::said(filled(doing.t().said_put, &[("n", &quantity), ("bin", &to_bin)]))
}

/// Creates a bin. It takes the zone of the bin before it by name, and follows that one on the picking route.
pub(in crate::floor) async fn new_bin(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (t, is_reserve) = (doing.t(), doing.form.get("kind") == "reserve");
    let name = Label::new(doing.form.get("bin"), "bin")
        .map_err(|reject| Reject::new(reject.reason, t.stock.bin_name).field("bin"))?;
    let look = move |view: &View<'_>| {
        let spellings = [name.to_string(), name.as_str().to_uppercase(), name.as_str().to_lowercase()];
        if spellings.iter().any(|code| target_of(view, code, &Place::default()).is_ok()) {
            return Err(Reject::new(Reason::CodeInUse, t.stock.name_taken).field("bin"));
        }
        let before = view.state.site().bin_before(&name);
        let zone = before.filter(|bin| !bin.is_reserve()).map(|bin| bin.zone.to_string()).unwrap_or_default();
        let zone = if is_reserve { site::Bin::RESERVE.to_owned() } else { zone };
        let walk_order = before.map_or(0, |bin| bin.walk_order);
        Ok(Bin { bin: name.to_string(), zone, accessible: before.is_some_and(|bin| bin.accessible), walk_order })
    };
    let set = vec![doing.floor.look(doing.person, "StockService/SetBins", look).await?];
    doing
        .node()
        .call(SetBinsRequest { node: doing.site(), request_id: doing.request_id.clone(), set, removed: Vec::new() })
        .await?;
    Done::said(t.stock.said_bin)
}

/// Marks a refused step as resolved.
pub(in crate::floor) async fn put_right(doing: &Doing<'_>) -> Result<Done, Reject> {
    let number = doing.form.number("refused")?.unsigned_abs();
    let node = &doing.floor.hosted(&doing.person.node)?.node;
    let (node_name, request_id) = (doing.site(), doing.request_id.clone());
    if let Some(request) = node.read(move |view| Ok(put_back(view, number))).await? {
        doing.before().call(PutAwayStockRequest { node: node_name, request_id, ..request }).await?;
    }
    match node.refused(RefusedChange::Settle(number)).await {
        Err(reject) if reject.reason != Reason::UnknownRefusedStep => Err(reject),
        _ => Done::said(doing.t().said_put_right),
    }
}

/// The move that books a task's units into their bin again, where picks take them off its record. Other people's picks stay out of it.
fn put_back(view: &View<'_>, number: u64) -> Option<PutAwayStockRequest> {
    let (_, task) = refused_steps(view.archive).into_iter().find(|(known, _)| *known == number)?;
    let form = Some(Form::of(&task.form)).filter(|form| form.get("bin").is_empty())?;
    let id: AllocationId = form.get("allocation").parse().ok()?;
    let key = view.state.open_allocation(id).cloned().or_else(|| view.archive.allocation(id))?.stock_key.clone();
    let spare = refills::unbinned(view, &key) - refills::picked(view).get(&key).unwrap_or(&0);
    let (quantity, to_bin) = (task.units.min(spare), back_to(view, &form, &key));
    let has_serials = view.state.item(&key.item)?.attributes.as_ref().is_some_and(|known| known.track_serials);
    let is_moved =
        quantity > 0 && !to_bin.is_empty() && !has_serials && !equipment::read(view.archive).trolleys.is_empty();
    is_moved.then(|| PutAwayStockRequest {
        stock_key: Some((&key).into()),
        quantity,
        to_bin,
        ..PutAwayStockRequest::default()
    })
}
