//! Posts a change in the cost of returned goods, and carries the difference through every later step of those goods.
//!
//! Must not know: facts.

use stockmesh_types::{Currency, LegalEntity, share};

use crate::abroad::exchange_cost;
use crate::accounts::Role;
use crate::group_taxes::{GroupSale, tax_in_group};
use crate::journal::Stamp;
use crate::late_steps::{Amounts, Late, LateInspection};
use crate::records::{CellKey, Disposal, Inspection, Issue, Outcome, ReturnId, spoken};
use crate::rules::{
    DISPOSITION_LIQUIDATED, DISPOSITION_REFURBISHED, DISPOSITION_RETURNED, DISPOSITION_WRITTEN_OFF,
    INSPECTION_LIQUIDATE, INSPECTION_REFURBISH, INSPECTION_RESALE, INSPECTION_TO_VENDOR, INSPECTION_WRITE_OFF, Line,
    RETURN_COST, RETURN_COST_SELLER, RETURN_COST_TAKER, Rule,
};
use crate::settings::WHOLE_PPM;
use crate::tables::{Currencies, Ledger, Read, Stock};

/// Posts a change in the cost of a return's units, and passes it on to inspected units. A settled return gets no more changes, although other units
/// of its issues may still change.
pub(crate) fn return_changed<B: Currencies + Ledger + Stock>(
    books: &mut B,
    id: &ReturnId,
    stamp: &Stamp,
    work: &mut Vec<Late>,
) -> Read<(), B> {
    let Some(mut record) = books.return_of(id)?.filter(|record| record.costed && !record.settled) else {
        return Ok(());
    };
    let cell_key = record.cell();
    let known = books.read_cell(&cell_key, |cell| cell.currency)?;
    let Some(currency) = record.currency.or(known) else { return Ok(()) };
    let about = format!("{}, {}", spoken(id), record.stock_key);
    record.settled = true;
    let value_before = record.value_minor;
    for segment in &mut record.segments {
        let issue = books.issue(&segment.issue)?;
        record.settled &= issue.settled(segment.from, segment.to);
        let mut value_minor = issue.value(segment.from, segment.to);
        let mut change = value_minor - std::mem::replace(&mut segment.value_minor, value_minor);
        if let (Some(kept), Some(left_in)) = (&mut segment.kept, issue.currency) {
            let kept_more = kept.revalue(value_minor, left_in);
            exchange_return(books, &record.entity, &issue, [(left_in, change), (currency, kept_more)], &about, stamp)?;
            (value_minor, change) = (kept.cost_minor, kept_more);
        }
        record.value_minor += change;
        let line = |node, counterparty| Line {
            node: Some(node),
            item: Some(&cell_key.stock_key.item),
            channel: &issue.channel,
            order_id: &issue.order_id,
            counterparty: Some(counterparty),
            expense: issue.expense.role(),
            cost_minor: change,
            ..Line::new()
        };
        let own = [line(&record.node, issue.seller())];
        if *issue.seller() == record.entity {
            books.enter(&RETURN_COST, &record.entity, currency, stamp, &about, &own)?;
        } else {
            let sellers = [line(&issue.node, &record.entity)];
            books.enter(&RETURN_COST_SELLER, issue.seller(), currency, stamp, &about, &sellers)?;
            books.enter(&RETURN_COST_TAKER, &record.entity, currency, stamp, &about, &own)?;
            let (seller, buyer) = ((issue.seller(), &issue.node), (&record.entity, &record.node));
            let tax = record.group_taxes.iter().find(|tax| tax.from == *issue.seller());
            let sale = GroupSale { tax, seller, buyer, item: cell_key.item(), order_id: &issue.order_id, currency };
            tax_in_group(books, &sale, (value_minor - change, value_minor), &about, stamp)?;
        }
    }
    let mut inspected_minor = 0;
    let mut set_aside_minor = 0;
    let mut changes = Vec::with_capacity(record.inspections.len());
    let (total_minor, quantity) = (record.value_minor, record.quantity);
    for part in &mut record.inspections {
        let value_minor = share(total_minor, part.from, part.to, quantity);
        let carried_minor = part.carried(total_minor, quantity);
        let (cost, carried) = (value_minor - part.value_minor, carried_minor - part.carried_minor);
        (part.value_minor, part.carried_minor) = (value_minor, carried_minor);
        let kept_minor = part.kept.as_mut().map_or(0, |kept| kept.revalue(carried_minor, currency));
        inspected_minor += cost;
        set_aside_minor += if part.waits() { carried } else { 0 };
        changes.push((part.clone(), Amounts { cost_minor: cost, carried_minor: carried, kept_minor }));
    }
    books.edit_cell(&cell_key, |cell| {
        cell.add_pending(0, record.value_minor - value_before - inspected_minor);
        cell.add_set_aside(0, set_aside_minor);
    })?;
    let (entity, settled) = (record.entity.clone(), record.settled);
    books.put_return(id.clone(), record);
    for (part, amounts) in changes {
        let layer = part.layer_of(&cell_key);
        let value_minor = part.stock_minor();
        work.push(Late::Inspected(Box::new(LateInspection {
            entity: entity.clone(),
            key: cell_key.clone(),
            currency,
            returned: id.clone(),
            part,
            amounts,
            about: about.clone(),
        })));
        if let Some((key, number)) = layer {
            work.push(Late::Layer { key, number, value_minor, settled });
        }
    }
    Ok(())
}

/// Converts the cost of units that come back to stock in another currency, in the books of the entity that sold them.
fn exchange_return<B: Currencies + Ledger>(
    books: &mut B,
    taker: &LegalEntity,
    issue: &Issue,
    amounts: [(Currency, i64); 2],
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let left = issue.cell();
    exchange_cost(books, issue.seller(), amounts, issue.line(&left), about, stamp)?;
    if issue.seller() == taker {
        return Ok(());
    }
    // The taker owes them to the seller at cost.
    let [(left_in, cost_minor), (kept_in, kept_minor)] = amounts;
    books.note_goods_debt(issue.seller(), (kept_in, left_in), stamp.posting, (-kept_minor, -cost_minor))
}

impl Disposal {
    fn rule(self) -> &'static Rule {
        match self {
            Self::Resale => &INSPECTION_RESALE,
            Self::WriteOff => &INSPECTION_WRITE_OFF,
            Self::Refurbish => &INSPECTION_REFURBISH,
            Self::Liquidate => &INSPECTION_LIQUIDATE,
            Self::ReturnToVendor => &INSPECTION_TO_VENDOR,
        }
    }
}

impl Outcome {
    fn rule(&self) -> &'static Rule {
        match self {
            Self::Refurbished(_) => &DISPOSITION_REFURBISHED,
            Self::Liquidated => &DISPOSITION_LIQUIDATED,
            Self::ReturnedToVendor => &DISPOSITION_RETURNED,
            Self::WrittenOff => &DISPOSITION_WRITTEN_OFF,
        }
    }
}

impl Inspection {
    /// Value of these units when the whole return is worth `total_minor`. The parts add up however they are split.
    pub(super) fn carried(&self, total_minor: i64, quantity: i64) -> i64 {
        let up_to =
            |unit| share(share(total_minor, 0, unit, quantity), 0, i64::from(self.carried_ppm), i64::from(WHOLE_PPM));
        up_to(self.to) - up_to(self.from)
    }

    /// The layer that its units became, when they became sellable.
    pub(crate) fn layer_of(&self, returned: &CellKey) -> Option<(CellKey, u64)> {
        let number = self.layer?;
        let key = match &self.outcome {
            Some(Outcome::Refurbished(stock_key)) => {
                CellKey { node: returned.node.clone(), stock_key: stock_key.clone() }
            }
            _ => returned.clone(),
        };
        Some((key, number))
    }
}

/// Posts a change in the cost and carrying amount of inspected units, wherever they went.
#[allow(clippy::too_many_arguments)]
pub(crate) fn enter_inspected<B: Ledger + Stock>(
    books: &mut B,
    entity: &LegalEntity,
    key: &CellKey,
    currency: Currency,
    part: &Inspection,
    amounts: Amounts,
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let supplier = books.supplier_of(key)?;
    let line = inspected_line((key, &supplier), part, amounts);
    books.enter(part.decided().rule(), entity, currency, stamp, about, &[line])?;
    enter_finished(books, entity, (key, currency), part, amounts, about, stamp)
}

/// Posts the outcome of units that were set aside, once there is one.
pub(crate) fn enter_finished<B: Ledger + Stock>(
    books: &mut B,
    entity: &LegalEntity,
    (key, mut currency): (&CellKey, Currency),
    part: &Inspection,
    mut amounts: Amounts,
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let Some(outcome) = &part.outcome else { return Ok(()) };
    let supplier = books.supplier_of(key)?;
    if let Some(kept_in) = part.kept.as_ref().and_then(|kept| kept.currency) {
        let line = inspected_line((key, &supplier), part, amounts);
        let (set_aside, moved) = (line.set_aside, [(currency, amounts.carried_minor), (kept_in, amounts.kept_minor)]);
        exchange_cost(books, entity, moved, Line { expense: set_aside, ..line }, about, stamp)?;
        (currency, amounts.carried_minor) = (kept_in, amounts.kept_minor);
    }
    let line = inspected_line((key, &supplier), part, amounts);
    books.enter(outcome.rule(), entity, currency, stamp, about, &[line])
}

/// A line about inspected units: their cost, and their carrying amount.
fn inspected_line<'a>(
    (key, supplier): (&'a CellKey, &'a str),
    part: &Inspection,
    Amounts { cost_minor, carried_minor, kept_minor: _ }: Amounts,
) -> Line<'a> {
    Line {
        supplier,
        node: Some(&key.node),
        item: Some(key.item()),
        set_aside: part.decided().set_aside().unwrap_or(Role::Refurbishment),
        cost_minor,
        carried_minor,
        ..Line::new()
    }
}
