//! Refuses a decision whose subject has changed since the person in the office looked at it. A decision can be a day old when it arrives.
//!
//! The check is a read just before the command. A sale between the two is kept, because a correction is booked as a difference.
//! Only a whole recount could pass unnoticed.
//! Must not know: who may decide.

use stockmesh_node_core::site::{Condition, CountId, Exception, ExceptionId};
use stockmesh_proto::common::v1::ExceptionCode;
use stockmesh_proto::convert::{self, required};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{CheckedCountReview, CountState, HeldStock, HeldStockAction, HeldStockDecision};
use stockmesh_types::{Reason, Reject};

use super::held_goods;
use crate::writer::View;

pub(crate) fn check(view: &View<'_>, about: &About) -> Result<(), Reject> {
    match about {
        About::CheckedCount(checked) => check_count(view, checked),
        About::HeldStock(decision) => check_stock(view, decision),
        About::Correction(correction) => {
            let key = convert::stock_key(&correction.stock_key, "stock_key")?;
            let now = view.state.cell(&key).map_or(0, |cell| cell.units(Condition::Sellable) - cell.sold_ahead);
            if now == correction.seen {
                return Ok(());
            }
            Err(Reject::new(Reason::RevisionChanged, format!("{now} units are sellable now, not {}", correction.seen)))
        }
        About::Receiving(decision) => {
            let held = open_exception(view, &decision.exception_id)?.held.as_ref().map_or(0, |held| held.quantity);
            if held == decision.held {
                return Ok(());
            }
            Err(Reject::new(Reason::RevisionChanged, format!("{held} units are held now, not {}", decision.held)))
        }
        About::Exception(resolution) => {
            let raised = open_exception(view, &resolution.exception_id)?.raised.as_ref();
            // Without its exception, the count would wait for a review that the office no longer sees.
            if raised.is_some_and(|raised| raised.code() == ExceptionCode::CountVariance) {
                return Err(Reject::new(Reason::ExceptionHolds, "the count waits for its review: review or cancel it"));
            }
            Ok(())
        }
        // Refunds and reported losses don't change while they wait, a shortage is checked by its method, and the others depend on nothing that was seen.
        About::Refund(_)
        | About::Loss(_)
        | About::Count(_)
        | About::CountRequest(_)
        | About::CountCancellation(_)
        | About::Stock(_)
        | About::SupplierReturn(_)
        | About::TransferShortage(_)
        | About::Hold(_)
        | About::Cash(_) => Ok(()),
    }
}

fn open_exception<'a>(view: &View<'a>, exception_id: &str) -> Result<&'a Exception, Reject> {
    let id: ExceptionId = exception_id.parse()?;
    let closed = || Reject::new(Reason::UnknownException, format!("exception {id} is not open"));
    view.state.site().exception(id).ok_or_else(closed)
}

fn check_count(view: &View<'_>, checked: &CheckedCountReview) -> Result<(), Reject> {
    let id: CountId = required(&checked.review, "review")?.count_id.parse()?;
    let Some(count) = view.state.site().count(id) else {
        return Err(Reject::new(Reason::UnknownCount, format!("count {id} is not open")));
    };
    // During a recount the count still names the old exception, and it may be finished before the command runs.
    if count.state() == CountState::InReview && count.exception_id == checked.exception_id {
        return Ok(());
    }
    Err(Reject::new(Reason::RevisionChanged, format!("count {id} has changed since it was reviewed")))
}

fn check_stock(view: &View<'_>, decision: &HeldStockDecision) -> Result<(), Reject> {
    let stock = required(&decision.stock, "stock")?;
    let key = convert::stock_key(&stock.stock_key, "stock.stock_key")?;
    // A caller may leave the grade out, and reports never do.
    let seen = Some(HeldStock { stock_key: Some((&key).into()), ..stock.clone() });
    let lost = held_goods::reported_lost(&held_goods::open_exceptions(view.state));
    let condition = Condition::of_wire(stock.condition());
    let rows = condition.map(|condition| held_goods::of_stock_key(view, &key, condition, &lost)).unwrap_or_default();
    let Some(goods) = rows.into_iter().find(|goods| goods.stock == seen) else {
        return Err(Reject::new(Reason::RevisionChanged, format!("the held units of {key} have changed")));
    };
    if decision.quantity > stock.quantity {
        let message = format!("{} units of {key} are held, not {}", stock.quantity, decision.quantity);
        return Err(Reject::new(Reason::NothingHeld, message).field("quantity"));
    }
    if goods.expired && decision.action() == HeldStockAction::Release {
        let message = format!("lot {} expired on {}, and can't be sold", stock.lot, goods.expiry_date);
        return Err(Reject::new(Reason::LotExpired, message));
    }
    Ok(())
}
