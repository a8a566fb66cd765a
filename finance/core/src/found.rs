//! The value of units that have no cost of their own: found units, and returns without a receipt.
//!
//! They take the cost of the site's last goods receipt. A site that never had one uses the cost of the last transfer that it received. That cost
//! comes from the sender's feed, so it may not be final yet. The units are then worth 0 until it is, which makes their value independent of the
//! order in which feeds reach finance.
//!
//! A site with neither takes its company's cost as the books know it at that moment, like an average does. Waiting for the site's own first cost
//! would leave most such units at 0 for ever.
//!
//! Must not know: facts.

use stockmesh_types::LegalEntity;

use crate::abroad::compared_in;
use crate::journal::Stamp;
use crate::late::{Place, issue_changed, pass_on};
use crate::late_steps::Late;
use crate::records::{Cell, CellKey, Estimate, Estimated, IssueId, ReturnId, TransferCost, UnitCost};
use crate::rules::{Line, STOCK_FOUND};
use crate::settings::practice::FOUND_AT_COMPANY_COST;
use crate::tables::{Costs, Read};

pub(crate) fn issue_of_return(id: &ReturnId) -> IssueId {
    format!("found:{id}")
}

impl Cell {
    /// Records the layer of a transfer that has just arrived.
    pub(crate) fn note_transfer(&mut self, layer: u64, quantity: i64) {
        if self.last_cost.is_none() {
            self.last_transfer = Some(TransferCost { layer, quantity, value_minor: None });
        }
    }

    /// Value of units without a cost, minor units. `None` while the cost of their transfer is not final.
    pub(crate) fn estimate(&self, quantity: i64) -> Option<i64> {
        match self.last_transfer {
            Some(last) => Some(UnitCost { quantity: last.quantity, value_minor: last.value_minor? }.of(quantity)),
            None => Some(self.at_last_cost(quantity)),
        }
    }

    /// Lets units wait for the final cost of the last transfer.
    pub(crate) fn await_transfer(&mut self, quantity: i64, units: Estimated) {
        if let Some(TransferCost { layer, quantity: transferred, value_minor: _ }) = self.last_transfer {
            self.estimates.push(Estimate { layer, transferred, quantity, units });
        }
    }

    /// Places that wait for the final value of a layer.
    pub(crate) fn estimated_from<'a>(&'a self, key: &'a CellKey, layer: u64) -> impl Iterator<Item = Place> + 'a {
        self.estimates.iter().filter(move |one| one.layer == layer).map(|one| match &one.units {
            Estimated::Found { layer, .. } => Place::Layer(key.clone(), *layer),
            // Not its issue: that took no units from the layer, so no cycle could be broken there.
            Estimated::Returned(id) => Place::Follower(id.clone()),
        })
    }
}

/// Value of units at a site that has no cost: at the mean of the last receipts of its company's other sites. Stock without a currency takes theirs.
pub(crate) fn company_cost<B: Costs>(
    books: &mut B,
    (key, entity): (&CellKey, &LegalEntity),
    quantity: i64,
    stamp: &Stamp,
) -> Read<Option<i64>, B> {
    let (has_cost, mut currency) =
        books.read_cell(key, |cell| (cell.last_cost.is_some() || cell.last_transfer.is_some(), cell.currency))?;
    if has_cost || books.settings().practice < FOUND_AT_COMPANY_COST || !books.supplier_of(key)?.is_empty() {
        return Ok(None);
    }
    let mut sum = UnitCost { quantity: 0, value_minor: 0 };
    for node in books.node_ids()? {
        if books.node(&node)?.is_none_or(|known| known.entity != *entity) {
            continue;
        }
        let other = CellKey { node, stock_key: key.stock_key.clone() };
        let last =
            books.read_cell(&other, |cell| cell.last_cost.filter(|_| cell.supplier.is_empty()).zip(cell.currency))?;
        if let Some((last, kept_in)) = last.filter(|(last, _)| last.value_minor > 0) {
            currency.get_or_insert(kept_in);
            let value_minor = compared_in(books, currency, (last.value_minor, Some(kept_in)), stamp.effective)?;
            sum.quantity = sum.quantity.saturating_add(last.quantity);
            sum.value_minor = sum.value_minor.saturating_add(value_minor);
        }
    }
    let value_minor = sum.of(quantity);
    if value_minor == 0 {
        return Ok(None);
    }
    books.edit_cell(key, |cell| cell.currency = currency)?;
    Ok(Some(value_minor))
}

/// Values a new layer of found units, at once or when the cost of the last transfer is final.
pub(crate) fn value_found<B: Costs>(
    books: &mut B,
    (key, entity): (&CellKey, &LegalEntity),
    (layer, quantity): (u64, i64),
    about: String,
    stamp: &Stamp,
) -> Read<(), B> {
    let units = Estimated::Found { layer, entity: entity.clone(), about };
    let Some(value_minor) = books.read_cell(key, |cell| cell.estimate(quantity))? else {
        return books.edit_cell(key, |cell| cell.await_transfer(quantity, units));
    };
    let mut work = Vec::new();
    value_units(books, key, units, (quantity, value_minor), stamp, &mut work)?;
    pass_on(books, work, stamp)
}

/// Values the units that waited for a layer, whose value is now final.
pub(crate) fn layer_settled<B: Costs>(
    books: &mut B,
    (key, layer): (&CellKey, u64),
    value_minor: i64,
    stamp: &Stamp,
    work: &mut Vec<Late>,
) -> Read<(), B> {
    let due: Vec<Estimate> = books.edit_cell(key, |cell| {
        if let Some(last) = cell.last_transfer.as_mut().filter(|last| last.layer == layer) {
            last.value_minor = Some(value_minor);
        }
        cell.estimates.extract_if(.., |one| one.layer == layer).collect()
    })?;
    for Estimate { transferred, quantity, units, layer: _ } in due {
        let value_minor = UnitCost { quantity: transferred, value_minor }.of(quantity);
        value_units(books, key, units, (quantity, value_minor), stamp, work)?;
    }
    Ok(())
}

fn value_units<B: Costs>(
    books: &mut B,
    key: &CellKey,
    units: Estimated,
    (quantity, value_minor): (i64, i64),
    stamp: &Stamp,
    work: &mut Vec<Late>,
) -> Read<(), B> {
    match units {
        Estimated::Found { layer, entity, about } => {
            post_found(books, (key, &entity), value_minor, &about, stamp)?;
            work.push(Late::Layer { key: key.clone(), number: layer, value_minor, settled: true });
        }
        Estimated::Returned(id) => {
            let id = issue_of_return(&id);
            let mut issue = books.issue(&id)?;
            issue.revalue(0, quantity, value_minor, true);
            issue_changed(books, &id, issue, work);
        }
    }
    Ok(())
}

/// Posts the value of found units. Stock that never had a cost has no currency, and posts nothing.
pub(crate) fn post_found<B: Costs>(
    books: &mut B,
    (key, entity): (&CellKey, &LegalEntity),
    cost_minor: i64,
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let Some(currency) = books.read_cell(key, |cell| cell.currency)? else { return Ok(()) };
    let supplier = books.supplier_of(key)?;
    let line = Line { node: Some(&key.node), item: Some(key.item()), supplier: &supplier, cost_minor, ..Line::new() };
    books.enter(&STOCK_FOUND, entity, currency, stamp, about, &[line])
}
