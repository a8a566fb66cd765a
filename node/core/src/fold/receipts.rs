//! Folds later changes to receipts: units that are reversed, and held units that are accepted.
//!
//! Must not know: commands.

use stockmesh_proto::feed::v1 as feed;
use stockmesh_types::OrderId;

use super::{Base, Fold, FoldError, key};
use crate::documents::{Document, DocumentKind, ReceiptDocument};
use crate::site::{Condition, UnitGroup};

impl<B: Base> Fold<B> {
    fn change_receipt(&mut self, id: &str, change: impl FnOnce(&mut ReceiptDocument)) -> Result<(), FoldError> {
        let number = OrderId::new(id)?;
        // One that came by a transfer, or that nobody kept the lines of, has nothing to change.
        if let Some(Document::Receipt(mut receipt)) = self.known(DocumentKind::Receipt, &number) {
            change(&mut receipt);
            self.document(DocumentKind::Receipt, id, Document::Receipt(receipt))?;
        }
        Ok(())
    }

    pub(super) fn reversed(&mut self, fact: &feed::StockWrittenOff) -> Result<(), FoldError> {
        let Some(reversed) = fact.reversed.as_ref().filter(|reversed| reversed.receipt_node.is_empty()) else {
            return Ok(());
        };
        let stock_key = key(&fact.stock_key)?;
        let units = UnitGroup::of_wire(&fact.units, "units")?;
        self.change_receipt(&reversed.receipt_id, |receipt| {
            let mut without = receipt.clone();
            // The receipt of a store that was rolled back may know less than the fact.
            if without.take_back(&stock_key, fact.quantity, &units).is_ok() {
                *receipt = without;
            }
        })
    }

    pub(super) fn accepted_later(&mut self, fact: &feed::ReceiptDifferenceResolved) -> Result<(), FoldError> {
        let stock_key = key(&fact.stock_key)?;
        let to = Condition::of_wire(fact.to()).unwrap_or(Condition::Sellable);
        self.change_receipt(&fact.receipt_id, |receipt| {
            receipt.accept(fact.inbound_line, &stock_key, to, &fact.units, fact.quantity);
        })
    }
}
