//! Posts returns. The refund uses the prices and tax rates of the sale, and the goods come back at the cost at which they left.
//!
//! A return first uses up the expected returns of its channel (`estimates`). Returns beyond that estimate reduce revenue and cost of goods sold when
//! they arrive. A return names an order line or a till document, and may name the parcel. The returned goods count as units of that parcel. If no
//! parcel is named, they count as the line's shipped units, in posting order. The seller (the entity of the shipping node) pays the refund. If
//! another entity takes the goods in, it owes their cost to the seller.

use std::collections::BTreeMap;

use prost::Message as _;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, ReturnReceived};
use stockmesh_types::quantity::positive;
use stockmesh_types::{LegalEntity, NodeId, OrderId, Reason, Reject};

use super::billing::{Billed, bill_entry, note_refund};
use super::estimates::{Sold, owe_principals, returns_arrive};
use super::incoming::{Incoming, fingerprint, is_new_document, posted_key, units, writer};
use super::other_units::has_other_units;
use super::return_cost::return_cost;
use super::unproven::return_unproven;
use crate::journal::{Source, Stamp};
use crate::outcome::Wait;
use crate::records::{
    BillKind, BillLine, CellKey, Price, Return, ReturnId, SaleId, SaleLine, Stage, Suspended, counter_key, order_key,
    return_key, spoken,
};
use crate::rules::{Line, RETURN_REVENUE};
use crate::settings::practice::RETURNS_BY_TERMS;
use crate::tables::{Costs, Customers, Documents, Pools, Posted, Read, Sales, Stock, Suspense};
use crate::wakes;

pub(super) fn return_received<B: Costs + Customers + Documents + Pools + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &ReturnReceived,
    stage: Stage,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let id = return_key(node.as_str(), OrderId::new(&fact.return_id)?.as_str());
    let stamp = incoming.stamp()?;
    let unproven = fact.without_receipt && books.settings().practice >= RETURNS_BY_TERMS;
    match stage {
        Stage::Whole => {
            if !is_new_document(books, &id, fact)? {
                return Ok(());
            }
            let stock_key = posted_key(books.settings(), &fact.stock_key, "stock_key")?;
            let quantity = positive(fact.quantity, "quantity")?;
            if !unproven {
                returned_sale(fact)?;
            }
            let cell_key = CellKey { node: node.clone(), stock_key: stock_key.clone() };
            books.edit_cell(&cell_key, |cell| cell.add_pending(quantity, 0))?;
            let record = Return {
                node,
                entity: record.entity,
                stock_key,
                quantity,
                segments: Vec::new(),
                costed: false,
                value_minor: 0,
                settled: false,
                inspected: 0,
                inspections: Vec::new(),
                group_taxes: Vec::new(),
                currency: None,
            };
            books.put_return(id.clone(), record);
            books.put_document(id.clone(), fingerprint(fact));
            books.wake(id.clone());
            if unproven {
                return return_unproven(books, &id, fact, &stamp);
            }
            return_origin(books, &id, incoming.source, fact, &stamp)
        }
        Stage::ReturnOrigin if unproven => return_unproven(books, &id, fact, &stamp),
        Stage::ReturnOrigin => return_origin(books, &id, incoming.source, fact, &stamp),
        Stage::ReturnCost | Stage::Revenue | Stage::Passage | Stage::Note => return_cost(books, &id, &stamp),
    }
}

/// Finds the units of the sale that came back, and posts the refund.
fn return_origin<B: Costs + Customers + Documents + Pools + Sales>(
    books: &mut B,
    id: &ReturnId,
    source: &Source,
    fact: &ReturnReceived,
    stamp: &Stamp,
) -> Posted<(), B> {
    let mut record = books.known_return(id)?;
    if has_other_units(books, fact)? {
        return return_cost(books, id, stamp);
    }
    let (sale_id, reason) = returned_sale(fact)?;
    let Some(sale) = books.sale(&sale_id)? else {
        let message = format!("waits for {}; the returned units are in the books at no value", spoken(&sale_id));
        return Err(Wait::partner(Stage::ReturnOrigin, reason, sale_id, message).into());
    };
    let by_terms = books.settings().practice >= RETURNS_BY_TERMS;
    let numbers = if fact.order_id.is_empty() && fact.line == 0 { sale.lines.clone() } else { vec![fact.line] };
    let mut lines: Vec<(u32, SaleLine, Vec<usize>)> = Vec::new();
    for number in numbers {
        let Some(mut line) = books.sale_line(&sale_id, number)? else { continue };
        line.place_returns();
        let from = supplies_of(books, &line, fact, &record)?;
        let may_be_substituted = by_terms && !fact.order_id.is_empty();
        if !from.is_empty() || may_be_substituted || line.stock_key.item == record.stock_key.item {
            lines.push((number, line, from));
        }
    }
    if fact.order_id.is_empty() && by_terms {
        dearest_first(&mut lines);
    }
    check_first_in_line(books, &sale_id, source, fact)?;
    check_returnable(books, &sale_id, fact, &lines, record.quantity)?;

    let mut left = record.quantity;
    let mut refunds: BTreeMap<LegalEntity, Vec<(i64, Price)>> = BTreeMap::new();
    for (number, mut line, from) in lines {
        let segments = line.take_back(&from, left);
        if segments.is_empty() {
            continue;
        }
        for segment in segments {
            let units = segment.to - segment.from;
            left -= units;
            let seller = books.issue(&segment.issue)?.seller().clone();
            refunds.entry(seller).or_default().push((units, line.credit_return(units)));
            record.segments.push(segment);
        }
        books.put_sale_line(sale_id.clone(), number, line);
    }
    let about = format!("{}, {}", spoken(id), spoken(&sale_id));
    let document = if fact.order_id.is_empty() { &fact.sale_id } else { &fact.order_id };
    for (seller, prices) in refunds {
        record.group_taxes.extend(books.settings().group_tax(&seller, &record.entity, &record.stock_key.item));
        let refund: Vec<_> = prices
            .iter()
            .map(|(_, price)| Line {
                node: Some(&record.node),
                item: Some(&record.stock_key.item),
                channel: &sale.channel,
                order_id: document,
                price: price.clone(),
                ..Line::new()
            })
            .collect();
        let entered_after = books.head().number;
        books.enter(&RETURN_REVENUE, &seller, sale.currency, stamp, &about, &refund)?;
        // Tills sell nothing on account: the numbers of their documents are no orders.
        note_refund(books, &seller, &sale, document, stamp);
        let (kind, order_id, about_it) = (BillKind::CreditNote, document, spoken(id));
        let bill = Billed { kind, entity: &seller, sale: &sale, order_id, about: about_it, entered_after };
        let item = record.stock_key.item.to_string();
        let credited = prices.into_iter().map(|(quantity, price)| BillLine { item: item.clone(), quantity, price });
        bill_entry(books, bill, credited.collect(), stamp)?;
        let (node, channel, currency) = (&record.node, &sale.channel, sale.currency);
        let sold = Sold { entity: &seller, node, channel, order_id: document, currency, about: &about };
        let prices: Vec<_> = refund.iter().map(|line| line.price.clone()).collect();
        returns_arrive(books, &sold, &prices, stamp)?;
        owe_principals(books, &sold, &prices, true, stamp)?;
    }
    books.put_return(id.clone(), record);
    return_cost(books, id, stamp)
}

/// Supplies of a line that may have delivered the returned goods. They must match the parcel that the return names, and the returned item. After a
/// substitution, that item differs from the line's.
fn supplies_of<B: Stock>(
    books: &mut B,
    line: &SaleLine,
    fact: &ReturnReceived,
    record: &Return,
) -> Read<Vec<usize>, B> {
    let parcel = parcel(fact);
    let mut from = Vec::new();
    for (at, supply) in line.supplies.iter().enumerate() {
        let of_parcel = parcel.as_ref().is_none_or(|parcel| supply.issue.starts_with(parcel));
        if of_parcel && books.issue(&supply.issue)?.stock_key.item == record.stock_key.item {
            from.push(at);
        }
    }
    Ok(from)
}

/// Stops a return from overtaking an earlier return of the same line, node and goods that waits for more shipments. Otherwise the units of each
/// return would depend on when the shipments reached finance.
fn check_first_in_line<B: Suspense>(
    books: &mut B,
    sale_id: &SaleId,
    source: &Source,
    fact: &ReturnReceived,
) -> Posted<(), B> {
    let (key, mut after) = (wakes::shipped(sale_id, fact.line), 0);
    while let Some(waiting) = books.next_waiting(&key, after)? {
        after = waiting.id;
        let before = waiting.source.feed == source.feed && waiting.source.seq < source.seq;
        let same_goods = books.settings().practice < RETURNS_BY_TERMS || item_of(&waiting).as_deref() == item(fact);
        if before && same_goods && waiting.stage == Stage::ReturnOrigin {
            let message = format!("waits behind entry {} of the same feed", waiting.source.seq);
            return Err(Wait::partner(Stage::ReturnOrigin, "SHIPMENT_NOT_KNOWN", key, message).into());
        }
    }
    Ok(())
}

fn item(fact: &ReturnReceived) -> Option<&str> {
    fact.stock_key.as_ref().map(|key| key.item.as_str())
}

/// Item of a return in suspense.
fn item_of(waiting: &Suspended) -> Option<String> {
    match EntryBody::decode(waiting.body.as_slice()).ok()?.fact? {
        Fact::ReturnReceived(fact) => item(&fact).map(str::to_owned),
        _ => None,
    }
}

/// Whether the sale has that many units that left and are not back yet.
fn check_returnable<B: Documents + Sales>(
    books: &mut B,
    sale_id: &SaleId,
    fact: &ReturnReceived,
    lines: &[(u32, SaleLine, Vec<usize>)],
    quantity: i64,
) -> Posted<(), B> {
    let open =
        |line: &SaleLine, at: &usize| line.supplies.get(*at).map_or(0, |supply| supply.quantity - supply.returned);
    let returnable: i64 = lines.iter().map(|(_, line, from)| from.iter().map(|at| open(line, at)).sum::<i64>()).sum();
    if quantity <= returnable {
        return Ok(());
    }
    let by_terms = books.settings().practice >= RETURNS_BY_TERMS;
    let of_goods =
        |line: &SaleLine, from: &[usize]| !from.is_empty() || Some(line.stock_key.item.as_str()) == item(fact);
    let known = lines.iter().filter(|(_, line, from)| of_goods(line, from));
    let sold: i64 = known.clone().map(|(_, line, _)| line.quantity - line.returned).sum();
    // Units of the line that may still leave, in place of others too.
    let coming: i64 = lines.iter().map(|(_, line, _)| (line.quantity - line.shipped).max(0)).sum();
    let may_have_left = if by_terms { quantity <= returnable + coming } else { quantity <= sold };
    let parcel_known = match parcel(fact) {
        Some(_) => books.document(&format!("shipment:{}:{}", fact.shipment_node, fact.shipment_id))?.is_some(),
        None => false,
    };
    let message = format!(
        "{} of {} came back, of {sold} sold and {returnable} shipped{} and not returned",
        units(quantity),
        spoken(sale_id),
        if fact.shipment_id.is_empty() { String::new() } else { format!(" in parcel {}", fact.shipment_id) }
    );
    if may_have_left && !parcel_known {
        let key = wakes::shipped(sale_id, fact.line);
        return Err(Wait::partner(Stage::ReturnOrigin, "SHIPMENT_NOT_KNOWN", key, message).into());
    }
    if by_terms && !fact.order_id.is_empty() && books.sale_line(sale_id, fact.line)?.is_none() {
        // It may have come to the order since, and not be known here yet.
        let line = wakes::line(sale_id, fact.line);
        return Err(Wait::partner(Stage::ReturnOrigin, Reason::UnknownOrderLine.code(), line, message).into());
    }
    let reason = if known.count() == 0 { Reason::UnknownOrderLine } else { Reason::ExceedsLine };
    Err(Wait::person(Stage::ReturnOrigin, reason.code(), message).into())
}

/// Sorts a till's lines into the order in which their units come back. A till that names no line refunds the dearest first.
fn dearest_first(lines: &mut [(u32, SaleLine, Vec<usize>)]) {
    let each = |of: &SaleLine, other: &SaleLine| i128::from(of.price.owed_minor()) * i128::from(other.quantity);
    lines.sort_by(|(_, a, _), (_, b, _)| each(b, a).cmp(&each(a, b)));
}

/// The sale a return names, and the reason code while that is not known.
fn returned_sale(fact: &ReturnReceived) -> Result<(SaleId, &'static str), Reject> {
    match (fact.order_id.is_empty(), fact.sale_id.is_empty()) {
        (false, true) => Ok((order_key(OrderId::new(&fact.order_id)?.as_str()), "ORDER_NOT_KNOWN")),
        (true, false) => {
            let node = NodeId::new(&fact.sale_node)?;
            Ok((counter_key(node.as_str(), OrderId::new(&fact.sale_id)?.as_str()), "SALE_NOT_KNOWN"))
        }
        _ => Err(Reject::new(Reason::InvalidValue, "a return names either an order or a counter sale")),
    }
}

/// Prefix of the issue ids of the parcel that a return names; `None`: it names no parcel.
fn parcel(fact: &ReturnReceived) -> Option<String> {
    (!fact.shipment_id.is_empty()).then(|| format!("shipment:{}:{}:", fact.shipment_node, fact.shipment_id))
}
