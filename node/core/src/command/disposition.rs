//! FinishDisposition: carries out the disposition of returned goods, which was chosen at their inspection. Refurbished goods become sellable again,
//! with the grade "refurbished". All other goods leave stock. For units that become sellable, the caller must give the lot and serial number, if the
//! item has them.
//!
//! Must not know: refurbishers, buyers.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{Disposition, DispositionFinished, DispositionOutcome};
use stockmesh_proto::node::v1::FinishDispositionResponse;
use stockmesh_types::{Grade, OrderId, Quantity, Reason, Reject, StockKey};

use super::returns::{groups, known_return};
use crate::documents::{Document, DocumentKind};
use crate::draft::Draft;
use crate::effects::Answer;
use crate::site::Condition;

/// Carries a disposition out.
#[derive(Clone, Debug, PartialEq)]
pub struct FinishDisposition {
    /// Business id.
    pub finish_id: OrderId,
    /// Return.
    pub return_id: OrderId,
    /// Disposition of the inspection.
    pub disposition: Disposition,
    /// Base units, positive.
    pub quantity: Quantity,
    /// Outcome.
    pub outcome: DispositionOutcome,
    /// Units by lot and serial number, where the item has them.
    pub units: Vec<common::UnitGroup>,
}

impl FinishDisposition {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { finish_id, return_id, disposition, quantity, outcome, units } = self;
        draft.new_document(DocumentKind::Disposition, &finish_id, Document::Taken, "finish_id")?;
        let mut returned = known_return(draft, &return_id)?;
        check_outcome(disposition, outcome)?;
        returned.finish(&return_id, quantity, disposition)?;
        let stock_key = returned.stock_key.clone();
        draft.put_document(DocumentKind::Return, &return_id, Document::Return(returned));
        draft.cell(&stock_key).end_disposition(quantity);
        let sellable_as = (outcome == DispositionOutcome::Refurbished)
            .then(|| StockKey { grade: Grade::Refurbished, ..stock_key.clone() });
        match &sellable_as {
            Some(key) => {
                draft.fits(key, quantity)?;
                let named = groups(&units, quantity)?;
                draft.only_tracked(key, &named)?;
                draft.may_be_sold(key, &named)?;
                draft.put_units(key, Condition::Sellable, &named)?;
                // When the goods were refurbished ones before, both are the same cell.
                draft.cell(&stock_key).convert(-quantity);
                draft.cell(key).convert(quantity);
            }
            None => draft.cell(&stock_key).dispose(quantity),
        }
        draft.say(Fact::DispositionFinished(DispositionFinished {
            finish_id: finish_id.to_string(),
            return_id: return_id.to_string(),
            stock_key: Some((&stock_key).into()),
            quantity,
            disposition: disposition.into(),
            outcome: outcome.into(),
            sellable_as: sellable_as.as_ref().map(Into::into),
            units,
        }));
        draft.settle();
        let levels = draft.levels(std::iter::once(&stock_key).chain(&sellable_as));
        Ok(Answer::DispositionFinished(FinishDispositionResponse { levels }))
    }
}

fn check_outcome(disposition: Disposition, outcome: DispositionOutcome) -> Result<(), Reject> {
    let fits = match outcome {
        DispositionOutcome::Refurbished => disposition == Disposition::Refurbish,
        DispositionOutcome::Liquidated => disposition == Disposition::Liquidate,
        DispositionOutcome::ReturnedToVendor => disposition == Disposition::ReturnToVendor,
        DispositionOutcome::WrittenOff => true,
        DispositionOutcome::Unspecified => false,
    };
    if fits {
        return Ok(());
    }
    let message = format!("{} can't be the outcome of {}", outcome.as_str_name(), disposition.as_str_name());
    Err(Reject::new(Reason::OutcomeMismatch, message).field("outcome"))
}
