//! Counter sales: revenue and cost are posted together, settled by their `tenders`. Sales that a till reports late post the same way. A void reverses
//! the whole sale, and returns the goods to stock at the cost at which they left.

use stockmesh_proto::convert::{currency, required};
use stockmesh_proto::feed::v1::{CounterSaleLine, SaleVoided, SoldAtCounter};
use stockmesh_types::quantity::positive;
use stockmesh_types::{NodeId, OrderId, Reason, Reject};

use super::estimates::{Sold, expect_returns};
use super::incoming::{Incoming, fingerprint, is_new_document, posted_key, price, units, writer};
use super::passages::cost_passages;
use super::readers::Cards;
use super::shipments::{Leave, Leaving, take_out};
use super::tenders::{Split, as_known, tender};
use crate::accounts::Role;
use crate::journal::Stamp;
use crate::layers::{restock_units, settle_covered};
use crate::outcome::Wait;
use crate::records::{
    CellKey, Expense, LineRefunds, Node, Passage, PassageId, PassageKind, PassagePart, Price, Sale, SaleLine,
    SaleMoney, Settlement, Stage, Supply, counter_key, passage_key, segments_of,
};
use crate::rules::{COUNTER_COST, COUNTER_REVENUE, Line, REFUND_PAID, VOID_REVENUE};
use crate::settings::practice::{MARKETPLACE_SALES, RETURNS_BY_TERMS};
use crate::tables::{Banking, Costs, Documents, Ledger, Pools, Posted, Sales, Suspense, Trails};

/// Channel of a counter sale, unless a marketplace made it.
const CHANNEL: &str = "store";

pub(super) fn sold_at_counter<B: Banking + Documents + Ledger + Pools + Sales + Suspense + Trails>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &SoldAtCounter,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let id = OrderId::new(&fact.sale_id)?;
    let key = counter_key(node.as_str(), id.as_str());
    let content = as_known(fact);
    if !is_new_document(books, &key, &*content)? {
        return Ok(());
    }
    let stamp = incoming.stamp_at(fact.sold_time_ms)?;
    let currency = currency(&fact.currency_code, "currency_code")?;
    let split = Split::of(books.settings(), fact)?;
    // The record of a split sale only has to say that it is paid: its void names the tenders again.
    let settlement = if split.is_some() { Settlement::Cash } else { tender(fact.tender)? };
    if fact.lines.is_empty() && (fact.loads().is_empty() || split.is_none()) {
        return Err(Reject::new(Reason::MissingField, "the sale has no lines").field("lines").into());
    }
    let line = |(n, wire): (usize, &CounterSaleLine)| {
        let quantity = positive(wire.quantity, &format!("lines[{n}].quantity"))?;
        Ok(SaleLine {
            stock_key: posted_key(books.settings(), &wire.stock_key, &format!("lines[{n}].stock_key"))?,
            quantity,
            price: price(books.settings(), &wire.price, &format!("lines[{n}].price"))?,
            shipped: quantity,
            cancelled: 0,
            returned: 0,
            supplies: vec![Supply { issue: format!("{key}:{n}"), quantity, returned: 0 }],
            till_fees: Price::default(),
            serials: std::collections::BTreeSet::new(),
            refunds: LineRefunds::default(),
        })
    };
    let lines = fact.lines.iter().enumerate().map(line).collect::<Result<Vec<_>, Reject>>()?;

    let named = fact.details.as_ref().map(|details| details.channel.as_str()).filter(|channel| !channel.is_empty());
    let channel = named.filter(|_| books.settings().practice >= MARKETPLACE_SALES).unwrap_or(CHANNEL);
    let about = format!("{}sale {id} at {node}", if channel == CHANNEL { "counter " } else { "" });
    let revenue: Vec<_> = lines
        .iter()
        .map(|line| Line {
            node: Some(&node),
            item: Some(&line.stock_key.item),
            channel,
            order_id: id.as_str(),
            settlement: if split.is_some() { Role::TillClearing } else { settlement.role() },
            price: line.price.clone(),
            ..Line::new()
        })
        .collect();
    books.enter(&COUNTER_REVENUE, &record.entity, currency, &stamp, &about, &revenue)?;
    if let Some(split) = &split {
        split.enter(books, (&node, &record.entity), currency, &stamp, &about, 1)?;
    }
    Cards { tenders: &fact.tenders(), sale_id: id.as_str(), node: &node, entity: &record.entity, currency }
        .charged(books, &stamp, &about)?;
    let leaving: Vec<_> = lines
        .iter()
        .enumerate()
        .map(|(n, line)| Leaving {
            id: format!("{key}:{n}"),
            stock_key: line.stock_key.clone(),
            quantity: line.quantity,
        })
        .collect();
    let expense = Expense::CostOfGoodsSold;
    let cost = Leave { rule: &COUNTER_COST, expense, channel, lane: "", about: &about };
    take_out(books, &cost, &node, &record.entity, id.as_str(), &leaving, &stamp)?;

    let prices: Vec<_> = lines.iter().map(|line| line.price.clone()).collect();
    let (entity, order_id) = (&record.entity, id.as_str());
    let sold = Sold { entity, node: &node, channel, order_id, currency, about: &about };
    expect_returns(books, &sold, &prices, leaving.into_iter().map(|leaving| leaving.id), &stamp)?;

    let channel = channel.to_owned();
    let (entity, customer, charges) = (record.entity, String::new(), Vec::new());
    let sale = Sale {
        entity,
        channel,
        currency,
        settlement,
        lines: Vec::new(),
        customer,
        charges,
        cancelled_refunded_minor: 0,
        money: SaleMoney::default(),
        destination: String::new(),
        earlier_destinations: Vec::new(),
        invoiced: None,
    };
    books.add_lines(&key, sale, (1..).zip(lines).collect());
    books.put_document(key.clone(), fingerprint(&*content));
    books.wake(key);
    Ok(())
}

pub(super) fn sale_voided<B: Banking + Costs + Documents + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &SaleVoided,
    stage: Stage,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let id = OrderId::new(&fact.void_id)?;
    let document = format!("void:{node}:{id}");
    let voided = required(&fact.sale, "sale")?;
    let sale_id = OrderId::new(&voided.sale_id)?;
    let key = counter_key(node.as_str(), sale_id.as_str());
    let stamp = incoming.stamp()?;
    let Some(sale) = books.sale(&key)? else {
        let message = format!("waits for counter sale {sale_id} at {node}");
        return Err(Wait::partner(Stage::Whole, "SALE_NOT_KNOWN", key, message).into());
    };
    let passages: Vec<_> = (0..sale.lines.len()).map(|n| passage_key("void", node.as_str(), id.as_str(), n)).collect();
    let (voided_key, mut twice) = (format!("voided:{key}"), None);
    if stage == Stage::Whole {
        let fact = &SaleVoided { sale: Some(as_known(voided).into_owned()), ..fact.clone() };
        if !is_new_document(books, &document, fact)? {
            return Ok(());
        }
        let split = Split::of(books.settings(), voided)?;
        let about = format!("counter sale {sale_id} at {node}, void {id}");
        let mut lines = Vec::with_capacity(sale.lines.len());
        for number in &sale.lines {
            let Some(line) = books.sale_line(&key, *number)? else { continue };
            let is_over = books.settings().practice < RETURNS_BY_TERMS || books.document(&voided_key)?.is_some();
            if line.returned > 0 && is_over {
                return Err(Reject::new(Reason::ExceedsLine, came_back(*number, &line, &about)).into());
            }
            lines.push((*number, line));
        }
        let settlement = if split.is_some() { Role::TillClearing } else { sale.settlement.role() };
        let of = (&node, sale_id.as_str(), sale.channel.as_str(), settlement);
        let revenue = lines_of(&lines, of, |line| line.price.part(line.returned, line.quantity, line.quantity));
        books.enter(&VOID_REVENUE, &sale.entity, sale.currency, &stamp, &about, &revenue)?;
        // Units that came back elsewhere are credited: the till paid for them as well.
        let credited = |line: &SaleLine| line.price.part(0, line.returned, line.quantity).owed_minor();
        let paid = lines_of(&lines, of, |line| Price { sales_minor: credited(line), ..Price::default() });
        books.enter(&REFUND_PAID, &sale.entity, sale.currency, &stamp, &about, &paid)?;
        if let Some(split) = &split {
            split.enter(books, (&node, &sale.entity), sale.currency, &stamp, &about, -1)?;
        }
        let (entity, currency) = (&sale.entity, sale.currency);
        Cards { tenders: &voided.tenders(), sale_id: sale_id.as_str(), node: &node, entity, currency }
            .refunded(books, &stamp, &about)?;
        let first = lines.iter().find(|(_, line)| line.returned > 0);
        twice = first.map(|(number, line)| came_back(*number, line, &about));
        for ((number, mut line), passage) in lines.into_iter().zip(&passages) {
            take_back(books, passage, &node, &record, (sale_id.as_str(), &sale.channel), &line, &stamp)?;
            line.take_back_all();
            books.put_sale_line(key.clone(), number, line);
        }
        books.put_document(document, fingerprint(fact));
        if books.settings().practice >= RETURNS_BY_TERMS {
            books.put_document(voided_key, fingerprint(fact));
        }
    }
    cost_passages(books, &passages, &stamp)?;
    match twice {
        Some(message) => Err(Wait::person(Stage::Note, Reason::ExceedsLine.code(), message).into()),
        None => Ok(()),
    }
}

/// Restocks a line's goods as a new layer.
fn take_back<B: Costs>(
    books: &mut B,
    id: &PassageId,
    node: &NodeId,
    record: &Node,
    (sale_id, channel): (&str, &str),
    line: &SaleLine,
    stamp: &Stamp,
) -> Posted<(), B> {
    let cell = CellKey { node: node.clone(), stock_key: line.stock_key.clone() };
    let day = stamp.effective;
    let (layer, covered) = restock_units(books, &cell, line.quantity, 0, false, day)?;
    settle_covered(books, (&cell, layer), covered, &record.entity, stamp)?;
    let supplier = books.supplier_of(&cell)?;
    books.count_consigned(&record.entity, &supplier, cell.item(), (day, -line.quantity))?;
    let parts = vec![PassagePart::new(line.stock_key.clone(), (0, line.quantity), Some(layer))];
    let passage = Passage {
        channel: channel.to_owned(),
        order_id: sale_id.to_owned(),
        segments: segments_of(&line.supplies, 0, line.quantity),
        ..Passage::new(PassageKind::Void, (node, &record.entity), line.quantity, parts)
    };
    books.put_passage(id.clone(), passage);
    Ok(())
}

fn came_back(number: u32, line: &SaleLine, about: &str) -> String {
    format!("{} of line {number} came back before the sale was voided: {about}", units(line.returned))
}

/// Lines of an entry about a till document, each with a part of its price.
fn lines_of<'a>(
    lines: &'a [(u32, SaleLine)],
    (node, order_id, channel, settlement): (&'a NodeId, &'a str, &'a str, Role),
    price: impl Fn(&SaleLine) -> Price,
) -> Vec<Line<'a>> {
    let line = |(_, line): &'a (u32, SaleLine)| Line {
        node: Some(node),
        item: Some(&line.stock_key.item),
        channel,
        order_id,
        settlement,
        price: price(line),
        ..Line::new()
    };
    lines.iter().map(line).collect()
}
