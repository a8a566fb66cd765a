//! Folds outbound facts: transfers, sales that tills reported, voids, kits, dispositions, waves and pickups.
//!
//! Must not know: commands.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::DispositionOutcome;
use stockmesh_types::{LogTime, OrderId, Quantity, StockKey};

use super::{Base, Fold, FoldError, id, key};
use crate::condition::Condition;
use crate::documents::{
    Document, DocumentKind, SaleDocument, SoldPrices, TransferDocument, TransferLine, drawer, prices, tenders,
};

impl<B: Base> Fold<B> {
    /// Deducts units sold before they were booked in from the first units to arrive. Runs after each fact, as it does after each command.
    pub(super) fn cover_what_was_sold_ahead(&mut self) {
        for cell in self.cells.values_mut().filter(|cell| cell.sold_ahead > 0) {
            cell.cover_sold_ahead();
        }
    }

    /// Folds one shipped line: its units, and the rights of the promised goods.
    pub(super) fn left(
        &mut self,
        allocation: &Option<common::AllocationId>,
        left: &StockKey,
        promised: &StockKey,
        (quantity, shipped_total): (Quantity, Quantity),
        units: &[common::UnitGroup],
    ) -> Result<(), FoldError> {
        let allocation = self.allocation(id(allocation)?)?;
        allocation.ship(shipped_total - allocation.shipped);
        allocation.note_left(units);
        let cell = self.cell(left);
        cell.take(Condition::Sellable, quantity);
        cell.ship(quantity);
        self.cell(promised).fulfil(quantity);
        Ok(())
    }

    pub(super) fn transfer_shipped(&mut self, fact: &feed::TransferShipped) -> Result<(), FoldError> {
        self.document(DocumentKind::Shipment, &fact.shipment_id, Document::Taken)?;
        for line in &fact.lines {
            let stock_key = key(&line.stock_key)?;
            let units = (line.quantity, line.shipped_total);
            self.left(&line.allocation, &stock_key, &stock_key, units, &line.units)?;
        }
        Ok(())
    }

    pub(super) fn transfer_received(&mut self, fact: &feed::TransferReceived) -> Result<(), FoldError> {
        self.document(DocumentKind::Receipt, &fact.receipt_id, Document::Taken)?;
        let transfer_id = OrderId::new(&fact.transfer_id)?;
        let mut progress = match self.known(DocumentKind::Transfer, &transfer_id) {
            Some(Document::Transfer(progress)) => progress,
            _ => TransferDocument { source_node: fact.source_node.clone(), lines: Vec::new() },
        };
        for line in &fact.lines {
            let cell = self.cell(&key(&line.stock_key)?);
            let newly_held = line.held - line.from_held;
            cell.put(Condition::Sellable, line.quantity);
            cell.put(Condition::Damaged, line.damaged);
            cell.put(Condition::InReceiving, newly_held);
            cell.receive_by_transfer(line.quantity + line.damaged + newly_held);
            let now = TransferLine {
                line: line.line,
                stock_key: line.stock_key.clone(),
                received: line.received_total,
                damaged: line.damaged_total,
                short: line.short_total,
            };
            match progress.lines.iter_mut().find(|known| known.line == line.line) {
                Some(known) => *known = now,
                None => progress.lines.push(now),
            }
        }
        self.document(DocumentKind::Transfer, &fact.transfer_id, Document::Transfer(progress))
    }

    pub(super) fn sold(&mut self, sale: &feed::SoldAtCounter) -> Result<(), FoldError> {
        let document = SaleDocument::sold(sale);
        let known = |id: &OrderId| self.prices_of(id);
        for (id, prices) in prices::noted(&document, &sale.sale_id, LogTime(sale.sold_time_ms), known) {
            self.documents.insert((DocumentKind::ItemPrices, id), Document::ItemPrices(prices));
        }
        self.document(DocumentKind::Sale, &sale.sale_id, Document::Sale(document))?;
        for line in &sale.lines {
            let cell = self.cell(&key(&line.stock_key)?);
            let here = cell.sell(line.quantity);
            cell.take(Condition::Sellable, here);
        }
        Ok(())
    }

    pub(super) fn voided(&mut self, fact: &feed::SaleVoided) -> Result<(), FoldError> {
        let sale = convert::required(&fact.sale, "sale")?;
        self.document(DocumentKind::Void, &fact.void_id, Document::Taken)?;
        let document = SaleDocument { voided: true, ..SaleDocument::sold(sale) };
        let known = |id: &OrderId| self.prices_of(id);
        for (id, prices) in prices::forgotten(&document, &sale.sale_id, known) {
            self.documents.insert((DocumentKind::ItemPrices, id), Document::ItemPrices(prices));
        }
        self.document(DocumentKind::Sale, &sale.sale_id, Document::Sale(document))?;
        for line in &sale.lines {
            let cell = self.cell(&key(&line.stock_key)?);
            let on_shelf = cell.unsell(line.quantity);
            cell.put(Condition::Sellable, on_shelf);
        }
        Ok(())
    }

    /// Folds a return that the node compared with its sale.
    pub(super) fn back_of_sale(&mut self, fact: &feed::ReturnReceived, stock_key: &StockKey) -> Result<(), FoldError> {
        if fact.sale_id.is_empty() || fact.bought_here() != feed::BoughtHere::Compared {
            return Ok(());
        }
        let sale_id = OrderId::new(&fact.sale_id)?;
        if let Some(Document::Sale(mut sale)) = self.known(DocumentKind::Sale, &sale_id) {
            sale.take_back(stock_key, fact.line, fact.quantity)?;
            self.documents.insert((DocumentKind::Sale, sale_id), Document::Sale(sale));
        }
        Ok(())
    }

    /// Folds a refund that the node compared with the paid price.
    pub(super) fn refund_of_sale(&mut self, fact: &feed::CounterRefundPaid) -> Result<(), FoldError> {
        if fact.bought_here() != feed::BoughtHere::Compared {
            return Ok(());
        }
        let sale_id = OrderId::new(&fact.sale_id)?;
        if let Some(Document::Sale(mut sale)) = self.known(DocumentKind::Sale, &sale_id) {
            if fact.return_ids.is_empty() {
                sale.allow(&fact.units, fact.amount_minor)?;
            } else {
                let paid_minor = fact.amount_minor.saturating_add(fact.fee_minor);
                sale.refunded_minor = sale.refunded_minor.saturating_add(paid_minor);
            }
            self.documents.insert((DocumentKind::Sale, sale_id), Document::Sale(sale));
        }
        Ok(())
    }

    /// Folds this node's judgement of another node's refund of its sale.
    pub(super) fn judged_refund(&mut self, fact: &feed::SaleRefundJudged) -> Result<(), FoldError> {
        let refund = convert::required(&fact.refund, "refund")?;
        let sale_id = OrderId::new(&refund.sale_id);
        // A question about a sale that can't be was answered, and nothing else.
        let Some(sale_id) = sale_id.ok() else { return Ok(()) };
        if let Some(Document::Sale(mut sale)) = self.known(DocumentKind::Sale, &sale_id)
            && sale.take_step(refund).is_ok()
        {
            self.documents.insert((DocumentKind::Sale, sale_id), Document::Sale(sale));
        }
        Ok(())
    }

    pub(super) fn kits_converted(&mut self, fact: &feed::KitsConverted) -> Result<(), FoldError> {
        self.document(DocumentKind::Conversion, &fact.conversion_id, Document::Taken)?;
        let kit = self.cell(&key(&fact.kit)?);
        kit.put(Condition::Sellable, fact.kits);
        kit.convert(fact.kits);
        let direction = if fact.kits > 0 { -1 } else { 1 };
        for part in &fact.components {
            let cell = self.cell(&key(&part.stock_key)?);
            cell.put(Condition::Sellable, direction * part.quantity);
            cell.convert(direction * part.quantity);
        }
        Ok(())
    }

    pub(super) fn disposition_finished(&mut self, fact: &feed::DispositionFinished) -> Result<(), FoldError> {
        self.document(DocumentKind::Disposition, &fact.finish_id, Document::Taken)?;
        let stock_key = key(&fact.stock_key)?;
        self.cell(&stock_key).end_disposition(fact.quantity);
        if fact.outcome() == DispositionOutcome::Refurbished {
            let sellable_as = key(&fact.sellable_as)?;
            self.cell(&stock_key).convert(-fact.quantity);
            let cell = self.cell(&sellable_as);
            cell.convert(fact.quantity);
            cell.put(Condition::Sellable, fact.quantity);
        } else {
            self.cell(&stock_key).dispose(fact.quantity);
        }
        let return_id = OrderId::new(&fact.return_id)?;
        if let Some(Document::Return(mut returned)) = self.known(DocumentKind::Return, &return_id) {
            // The return of a store that was rolled back may know less than the fact.
            if returned.finish(&return_id, fact.quantity, fact.disposition()).is_ok() {
                self.documents.insert((DocumentKind::Return, return_id), Document::Return(returned));
            }
        }
        Ok(())
    }

    pub(super) fn wave_created(&mut self, fact: &feed::WaveCreated) -> Result<(), FoldError> {
        for line in &fact.lines {
            self.allocation(id(&line.allocation)?)?.join_wave(fact.wave);
        }
        Ok(())
    }

    pub(super) fn pickup_staged(&mut self, fact: &feed::PickupStaged) -> Result<(), FoldError> {
        self.document(DocumentKind::Pickup, &fact.pickup_id, Document::Taken)?;
        for line in &fact.lines {
            self.allocation(id(&line.allocation)?)?.set_aside(&fact.pickup_id);
        }
        Ok(())
    }

    /// Adds a fact's money to its drawer and its tenders, as happens after each command.
    pub(super) fn count_cash(&mut self, body: &feed::EntryBody) {
        let documents = tenders::moved(body.fact.iter(), |kind, id| self.known(kind, id));
        self.documents.extend(documents);
        let known = |id: &OrderId| match self.known(DocumentKind::Drawer, id)? {
            Document::Drawer(drawer) => Some(*drawer),
            _ => None,
        };
        let till_ms = Some(body.happened_time_ms).filter(|time_ms| *time_ms > 0);
        for (id, drawer) in drawer::moved(body.fact.iter(), LogTime(body.time_ms), till_ms, known) {
            self.documents.insert((DocumentKind::Drawer, id), Document::Drawer(Box::new(drawer)));
        }
    }

    fn prices_of(&self, id: &OrderId) -> Option<SoldPrices> {
        match self.known(DocumentKind::ItemPrices, id)? {
            Document::ItemPrices(prices) => Some(prices),
            _ => None,
        }
    }

    /// A document as the facts so far left it.
    pub(super) fn known(&self, kind: DocumentKind, id: &OrderId) -> Option<Document> {
        let said = self.documents.get(&(kind, id.clone())).cloned();
        said.or_else(|| self.base.document(kind, id))
    }
}
