//! Passages: units that left stock and re-entered it with their value, through a transfer, a conversion or a voided sale.
//!
//! The units arrive in the order of their node's feed, as a cost layer that has no value yet. Their cost comes from the *issues*, the records of
//! their removal from stock. However late that cost becomes known, it reaches everything that took units from the layer.
//!
//! Must not know: facts.

use stockmesh_types::{Currency, share};

use crate::abroad::exchange_cost;
use crate::accounts::Role;
use crate::group_taxes::{GroupSale, note_reverse_charged, tax_in_group};
use crate::journal::Stamp;
use crate::late_steps::Late;
use crate::markups::{charge_sale, sell_in_group};
use crate::outcome::Fault;
use crate::records::{Expense, Issue, Passage, PassageId, PassageKind, PassagePart, spoken};
use crate::rules::{
    CONVERSION_MADE, Line, TRANSFER_PASSED_ON, TRANSFER_RECEIVED, TRANSFER_SHORT, TRANSFER_TAKEN_OVER, VOID_COST,
};
use crate::tables::{Currencies, Ledger, Read, Trails};

/// Posts a change in the cost of a passage's units, and passes it on to the layers. A settled passage gets no more changes.
pub(crate) fn passage_changed<B: Currencies + Ledger + Trails>(
    books: &mut B,
    id: &PassageId,
    stamp: &Stamp,
    work: &mut Vec<Late>,
) -> Read<(), B> {
    let Some(mut passage) = books.passage(id)?.filter(|passage| passage.costed && !passage.settled) else {
        return Ok(());
    };
    let (mut currency, mut exchanged) = (passage.currency, Vec::new());
    passage.settled = true;
    passage.value_minor = 0;
    for segment in &mut passage.segments {
        let issue = books.issue(&segment.issue)?;
        currency = currency.or(issue.currency);
        passage.settled &= issue.settled(segment.from, segment.to);
        let value_minor = issue.value(segment.from, segment.to);
        let more_minor = value_minor - std::mem::replace(&mut segment.value_minor, value_minor);
        passage.value_minor += match (&mut segment.kept, issue.currency) {
            (Some(kept), Some(left_in)) => {
                let kept_more = kept.revalue(value_minor, left_in);
                exchanged.push((issue, (left_in, more_minor), kept_more));
                kept.cost_minor
            }
            _ => value_minor,
        };
    }
    let (value_minor, whole) = (passage.value_minor, passage.whole);
    let mut changes = Vec::with_capacity(passage.parts.len());
    for part in &mut passage.parts {
        let part_minor = share(value_minor, part.from, part.to, whole);
        let more_minor = part_minor - part.value_minor;
        let kept_more = part.kept.as_mut().zip(currency).map(|(kept, from)| kept.revalue(part_minor, from));
        changes.push((more_minor, kept_more, part.clone()));
        part.value_minor = part_minor;
    }
    for (issue, from, kept_more) in exchanged {
        let Some(currency) = currency else { continue };
        exchange_passage(books, id, &passage, &issue, [from, (currency, kept_more)], stamp)?;
    }
    if passage.kind == PassageKind::Sale {
        let cost_minor = changes.iter().map(|(cost_minor, ..)| cost_minor).sum();
        return charge_sale(books, id, passage, cost_minor, currency, stamp);
    }
    books.put_passage(id.clone(), passage.clone());
    // Without a currency nothing of it has a cost.
    let sold_in_group = passage.is_sold_in_group();
    for (cost_minor, kept_more, part) in changes.iter().filter(|(minor, ..)| *minor != 0 || sold_in_group) {
        let Some(currency) = currency else { continue };
        let kept_in = part.kept.as_ref().and_then(|kept| kept.currency);
        match kept_in.zip(*kept_more) {
            // Only conversions join stocks of several currencies.
            Some((kept_in, kept_more)) => {
                let line = Line { node: Some(&passage.node), expense: Role::Conversion, ..Line::new() };
                let line = Line { item: Some(&part.stock_key.item), ..line };
                let (amounts, about) = ([(currency, *cost_minor), (kept_in, kept_more)], spoken(id));
                exchange_cost(books, &passage.entity, amounts, line, &about, stamp)?;
                enter_passage(books, id, &passage, part, kept_more, kept_in, stamp)?;
            }
            None => enter_passage(books, id, &passage, part, *cost_minor, currency, stamp)?,
        }
    }
    for part in &passage.parts {
        if let Some(number) = part.layer {
            let (key, value_minor, settled) = (passage.cell(part), part.stock_minor(), passage.settled);
            work.push(Late::Layer { key, number, value_minor, settled });
        }
    }
    Ok(())
}

/// Converts the cost of units that join stock in another currency, in the books of the entity that they left.
fn exchange_passage<B: Currencies + Ledger>(
    books: &mut B,
    id: &PassageId,
    passage: &Passage,
    issue: &Issue,
    amounts: [(Currency, i64); 2],
    stamp: &Stamp,
) -> Read<(), B> {
    // Stock that a supplier owns is on no account while it only moves.
    if issue.expense == Expense::InTransit && !issue.supplier.is_empty() {
        return Ok(());
    }
    let left = issue.cell();
    let about = format!("{}, {}", spoken(id), issue.stock_key);
    exchange_cost(books, &issue.entity, amounts, issue.line(&left), &about, stamp)?;
    if passage.entity == issue.entity {
        return Ok(());
    }
    // The receiving entity owes the arrived units at cost.
    let arrived = passage.parts.iter().filter(|part| part.layer.is_some());
    let arrived: i64 = arrived.map(|part| part.to - part.from).sum();
    let claimed = amounts.map(|(_, minor)| -share(minor, 0, arrived, passage.whole));
    let currencies = (amounts[1].0, amounts[0].0);
    books.note_goods_debt(&issue.entity, currencies, stamp.posting, (claimed[1], claimed[0]))
}

fn enter_passage<B: Ledger + Trails>(
    books: &mut B,
    id: &PassageId,
    passage: &Passage,
    part: &PassagePart,
    cost_minor: i64,
    currency: Currency,
    stamp: &Stamp,
) -> Read<(), B> {
    let Passage { kind, node, entity, source_node, source_entity, lane, channel, order_id, .. } = passage;
    let about = format!("{} at {node}, {}", part.stock_key, spoken(id));
    let supplier = books.supplier_of(&passage.cell(part))?;
    let line = |node, counterparty| Line {
        supplier: &supplier,
        node: Some(node),
        item: Some(&part.stock_key.item),
        channel,
        order_id,
        counterparty: Some(counterparty),
        lane,
        cost_minor,
        ..Line::new()
    };
    let own = [line(node, source_entity)];
    match (kind, part.layer.is_some()) {
        (PassageKind::Transfer, true) if entity == source_entity => {
            books.enter(&TRANSFER_RECEIVED, entity, currency, stamp, &about, &own)
        }
        // They are in the books of neither.
        (PassageKind::Transfer, true) if !supplier.is_empty() => Ok(()),
        (PassageKind::Transfer, true) if passage.is_sold_in_group() => {
            let part = PassagePart { value_minor: part.value_minor + cost_minor, ..part.clone() };
            sell_in_group(books, id, passage, &part, (cost_minor, currency), &about, stamp)
        }
        (PassageKind::Transfer, true) => {
            let theirs = [line(source_node, entity)];
            note_reverse_charged(books, passage, entity, cost_minor);
            books.enter(&TRANSFER_PASSED_ON, source_entity, currency, stamp, &about, &theirs)?;
            books.enter(&TRANSFER_TAKEN_OVER, entity, currency, stamp, &about, &own)?;
            let (seller, buyer, item) = ((source_entity, source_node), (entity, node), &part.stock_key.item);
            let tax = passage.group_tax.as_ref();
            let sale = GroupSale { tax, seller, buyer, item, order_id, currency };
            tax_in_group(books, &sale, (part.value_minor, part.value_minor + cost_minor), &about, stamp)
        }
        (PassageKind::Transfer, false) => {
            let theirs = [line(source_node, entity)];
            books.enter(&TRANSFER_SHORT, source_entity, currency, stamp, &about, &theirs)
        }
        (PassageKind::Conversion, _) => books.enter(&CONVERSION_MADE, entity, currency, stamp, &about, &own),
        (PassageKind::Sale, _) => {
            Err(Fault::Corrupt(format!("{} went to a customer, and arrives nowhere", spoken(id))))
        }
        (PassageKind::Void, _) => books.enter(&VOID_COST, entity, currency, stamp, &about, &own),
    }
}
