//! Compares the stored books with books recomputed from the raw feeds under the current rules. Finance submits the
//! differences as a correction.
//!
//! The comparison covers goods in stock, goods that left stock and may come back, and returned goods that await inspection. A value is corrected only
//! if it refers to the same units in both sets of books.
//!
//! Must not know: where records are kept.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::{IssueCorrection, LayerCorrection};
use stockmesh_types::LegalEntity;

use crate::records::{Cell, CellKey, Expense, Inspection, Issue, IssueId, Return};

impl Return {
    /// Layers that its units became, each with the inspection that made it.
    #[must_use]
    pub fn layers(&self) -> Vec<(&Inspection, (CellKey, u64))> {
        let returned = CellKey { node: self.node.clone(), stock_key: self.stock_key.clone() };
        self.inspections.iter().filter_map(|part| Some((part, part.layer_of(&returned)?))).collect()
    }
}

/// Legal entities that sold a return's units, by the layers that the units became. `sellers`: one for each segment. Units inspected together count as
/// sold by the seller of the first unit.
#[must_use]
pub fn sellers_of_layers(record: &Return, sellers: &[LegalEntity]) -> Vec<((CellKey, u64), LegalEntity)> {
    let seller_of = |unit: i64| {
        let ends = record.segments.iter().scan(0, |end, segment| {
            *end += segment.to - segment.from;
            Some(*end)
        });
        ends.zip(sellers).find(|(end, _)| unit < *end).map(|(_, seller)| seller.clone())
    };
    record.layers().into_iter().filter_map(|(part, layer)| Some((layer, seller_of(part.from)?))).collect()
}

/// Whether layers with the same number hold the same goods in both books. They differ after a receipt that only one side has posted.
#[must_use]
pub fn are_alike(kept: &Cell, right: &Cell) -> bool {
    kept.last_layer == right.last_layer
}

/// Corrections of a cell's layers whose value differs. `sent_by`: the legal entity that sent a layer's units, if another one did.
#[must_use]
pub fn of_cell(
    key: &CellKey,
    (kept, right): (&Cell, &Cell),
    sent_by: impl Fn(u64) -> Option<LegalEntity>,
) -> Vec<LayerCorrection> {
    // Stock that a supplier owns is on no account.
    if !are_alike(kept, right) || kept.currency != right.currency || !kept.supplier.is_empty() {
        return Vec::new();
    }
    let mut comparable = kept.clone();
    if right.averaged().is_some() && kept.averaged().is_none() {
        // Earlier releases averaged a cell with its next sale. A difference until then is no mistake.
        comparable.average();
    }
    let known: BTreeMap<u64, (i64, i64)> =
        right.on_hand().map(|(layer, value_minor)| (layer.number, (layer.left(), value_minor))).collect();
    let is_final = |number| [kept, right].iter().all(|cell| cell.layers.get(number).is_some_and(|layer| layer.settled));
    let corrected = comparable.on_hand().filter_map(|(layer, kept_minor)| {
        let (units, value_minor) = known.get(&layer.number).copied()?;
        let own = kept.layers.get(layer.number).filter(|_| is_final(layer.number))?;
        (units == own.left() && value_minor != kept_minor).then(|| LayerCorrection {
            node: key.node.to_string(),
            stock_key: Some((&key.stock_key).into()),
            layer: layer.number,
            quantity: units,
            value_minor: own.part(own.taken, own.quantity) + value_minor - kept_minor,
            from_entity: sent_by(layer.number).map(|entity| entity.to_string()).unwrap_or_default(),
        })
    });
    corrected.collect()
}

/// Correction of an issue whose cost differs and whose units may come back; `None`: there is nothing to correct.
#[must_use]
pub fn of_issue(id: &IssueId, kept: &Issue, right: &Issue) -> Option<IssueCorrection> {
    let may_come_back = match kept.expense {
        Expense::CostOfGoodsSold => true,
        // A transfer that has arrived in part is corrected at its destination.
        Expense::InTransit => kept.arrivals.is_empty() && right.arrivals.is_empty(),
        Expense::Shrinkage | Expense::Conversion | Expense::WriteOff | Expense::InternalUse => false,
    };
    let same = kept.parts.len() == right.parts.len()
        && kept
            .parts
            .iter()
            .zip(&right.parts)
            .all(|(one, other)| (one.quantity, one.settled, other.settled) == (other.quantity, true, true));
    let value_minor: Vec<i64> = right.parts.iter().map(|part| part.value_minor).collect();
    let differs = kept.parts.iter().zip(&value_minor).any(|(part, minor)| part.value_minor != *minor);
    let comparable = may_come_back && same && kept.currency == right.currency && kept.supplier.is_empty();
    (comparable && differs).then(|| IssueCorrection { issue_id: id.clone(), value_minor })
}

/// Whether the cost of an uninspected return differs.
#[must_use]
pub fn is_return_wrong(kept: &Return, right: &Return) -> bool {
    let waits = |record: &Return| record.costed && record.settled && record.inspected == 0;
    waits(kept) && waits(right) && kept.value_minor != right.value_minor
}
