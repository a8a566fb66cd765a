//! Steps that take goods off sale, and decisions about goods that are held. The node's limits for corrections apply to all of them.

use stockmesh_proto::common::v1::{Condition, UnitGroup};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{
    Disposition, HeldStock, HeldStockAction, HeldStockDecision, MoveReason, ReceiptDecision, ReceivingDecision,
};
use stockmesh_proto::node::v1::{
    InspectReturnRequest, MoveStockRequest, ResolveExceptionRequest, ResolveReceiptDifferenceRequest,
};
use stockmesh_types::{Reason, Reject, quantity};

use super::{RESTOCKS_RETURNS, exceeds_order};
use crate::decisions::execute::movement;
use crate::decisions::guards;
use crate::floor::steps::{Doing, Done};
use crate::grpc::parse::stock_key_of_token;

/// Refuses a decision whose subject has changed since its page was drawn.
pub(in crate::floor) async fn check_unchanged(doing: &Doing<'_>, about: About) -> Result<(), Reject> {
    doing.floor.look(doing.person, "StockService/ListHoldings", move |view| guards::check(view, &about)).await
}

/// The quantity, and whether the first of two buttons was pressed.
fn choice(doing: &Doing<'_>, buttons: [&str; 2]) -> Result<(i64, bool), Reject> {
    let pressed = doing.form.get("choice");
    if !buttons.contains(&pressed) {
        return Err(Reject::new(Reason::InvalidValue, format!("choose {}", buttons.join(" or "))).field("choice"));
    }
    Ok((quantity::positive(doing.form.number("quantity")?, "quantity")?, pressed == buttons[0]))
}

fn decided(doing: &Doing<'_>, quantity: i64, restocks: bool) -> Result<Done, Reject> {
    let t = doing.t();
    Done::said(t.n(if restocks { t.held.said_restocked } else { t.held.said_written_off }, quantity))
}

pub(in crate::floor) async fn breakage(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (form, (quantity, keeps)) = (doing.form, choice(doing, ["damaged", "write-off"])?);
    let (to, reason) =
        if keeps { (Condition::Damaged, MoveReason::Damage) } else { (Condition::Unspecified, MoveReason::WriteOff) };
    let (bin, lot) = form.get("place").split_once('|').unwrap_or_default();
    let serials = form.get("serial").split_whitespace().map(str::to_owned).collect();
    let group = UnitGroup { quantity, bin: bin.to_owned(), lot: lot.to_owned(), serials, ..UnitGroup::default() };
    let request = MoveStockRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        stock_key: Some((&stock_key_of_token(form.get("item"))?).into()),
        quantity,
        from: Condition::Sellable.into(),
        to: to.into(),
        reason: reason.into(),
        reference: "Breakage".to_owned(),
        units: if form.get("place").is_empty() && group.serials.is_empty() { Vec::new() } else { vec![group] },
        entered: None,
    };
    match doing.node().call(request).await?.exception_id.as_str() {
        "" if keeps => Done::said(doing.t().said_damaged),
        "" => decided(doing, quantity, false),
        _ => Done::said(doing.t().held.said_over_limit),
    }
}

/// Decides about quarantined or damaged units.
pub(in crate::floor) async fn stock(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (form, (quantity, restocks)) = (doing.form, choice(doing, ["restock", "write-off"])?);
    let [lot, bin, serial] = ["lot", "bin", "serial"].map(|name| form.get(name).to_owned());
    let (stock_key, condition) =
        (Some((&stock_key_of_token(form.get("item"))?).into()), form.get("condition").parse().unwrap_or(0));
    let stock = Some(HeldStock { stock_key, condition, lot, bin, serial, quantity: form.number("seen")? });
    let action = if restocks { HeldStockAction::Release } else { HeldStockAction::WriteOff }.into();
    let decision = HeldStockDecision { stock, quantity, action, reference: String::new() };
    check_unchanged(doing, About::HeldStock(decision.clone())).await?;
    doing.node().call(movement(doing.site(), doing.request_id.clone(), decision)?).await?;
    decided(doing, quantity, restocks)
}

/// Decides about units that are held in receiving.
pub(in crate::floor) async fn receipt(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (t, (quantity, accepts)) = (doing.t(), choice(doing, ["accept", "refuse"])?);
    let (exception_id, held) = (doing.form.get("exception").to_owned(), doing.form.number("seen")?);
    check_unchanged(
        doing,
        About::Receiving(ReceivingDecision { exception_id: exception_id.clone(), held, ..Default::default() }),
    )
    .await?;
    let id = exception_id.clone();
    if accepts
        && doing.floor.look(doing.person, "StockService/ListHoldings", move |view| Ok(exceeds_order(view, &id))).await?
    {
        return Err(Reject::new(Reason::NotAllowed, t.held.buyer_accepts));
    }
    let decision = if accepts { ReceiptDecision::Accept } else { ReceiptDecision::Refuse }.into();
    let (node, request_id, reference) = (doing.site(), doing.request_id.clone(), String::new());
    doing
        .node()
        .call(ResolveReceiptDifferenceRequest { node, request_id, exception_id, quantity, decision, reference })
        .await?;
    Done::said(t.n(if accepts { t.said_received } else { t.held.said_sent_back }, quantity))
}

/// Decides about a reported loss as a whole: the units that are not chosen go the other way.
pub(in crate::floor) async fn loss(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (quantity, restocks) = choice(doing, ["restock", "write-off"])?;
    let rest = doing.form.number("seen")?.saturating_sub(quantity);
    let found = Some(if restocks { quantity } else { rest });
    let (exception_id, resolution) = (doing.form.get("exception").to_owned(), "decided on the floor".to_owned());
    let (node, request_id, serials) = (doing.site(), doing.request_id.clone(), Vec::new());
    doing.node().call(ResolveExceptionRequest { node, request_id, exception_id, resolution, serials, found }).await?;
    let done = decided(doing, quantity, restocks)?;
    if rest > 0 { Done::said(format!("{}, {}", done.said, decided(doing, rest, !restocks)?.said)) } else { Ok(done) }
}

pub(in crate::floor) async fn inspect(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (quantity, restocks) = choice(doing, ["restock", "write-off"])?;
    if restocks && !doing.floor.may(doing.person, RESTOCKS_RETURNS) {
        return Err(Reject::new(Reason::NeedsManager, "only a manager restocks a held return"));
    }
    let disposition = if restocks { Disposition::Resale } else { Disposition::WriteOff }.into();
    let (node, request_id, return_id) = (doing.site(), doing.request_id.clone(), doing.form.get("return").to_owned());
    doing
        .node()
        .call(InspectReturnRequest { node, request_id, return_id, quantity, disposition, ..Default::default() })
        .await?;
    decided(doing, quantity, restocks)
}
