//! Refunds at a counter: for goods sold at any node's till, for goods without a receipt, for goods that customers keep, and for orders.
//!
//! Customers hold receipts from all nodes, and occasionally present the same one again.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Label, UnitGroup};
use stockmesh_proto::common::v1::{RefundLimit, Tender};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CounterSaleLine, Disposition, RefundReason, ReturnReceived, SaleRefund, SaleRefundStep, SaleUnits,
    ShipmentDispatched, SoldAtCounter,
};
use stockmesh_types::{Charge, Money, NodeId, OrderId};

use super::people::Look;
use super::{one_of, pounds, tenders, units_of};

/// Restocking fees of return reasons, parts per million.
const FEES: [u32; 4] = [0, 0, 100_000, 999_999];

/// Till documents of all nodes, each with the name of its node.
fn receipts<'a>(look: &Look<'a>) -> Vec<(&'a str, &'a SoldAtCounter)> {
    let sites = look.sites;
    let of_site = sites.iter().flat_map(|site| {
        let sales = site.shown.iter().filter_map(|shown| match &shown.fact {
            Fact::SoldAtCounter(sale) => Some(sale),
            Fact::SaleRecorded(recorded) => recorded.sale.as_ref(),
            _ => None,
        });
        sales.map(move |sale| (site.name.as_str(), sale))
    });
    of_site.collect()
}

fn is_tracked(line: &CounterSaleLine) -> bool {
    line.stock_key.as_ref().is_some_and(|key| ["S", "L"].contains(&key.item.as_str()))
}

/// Units of a line that come back. Units with lots or serial numbers come back together.
fn some_units(look: &mut Look<'_>, line: &CounterSaleLine) -> i64 {
    if is_tracked(line) { line.quantity } else { look.part(line.quantity) }
}

/// Goods of a line as the customer hands them in.
fn handed_in(look: &mut Look<'_>, line: &CounterSaleLine, quantity: i64) -> Option<CounterReturnLine> {
    let stock_key = convert::stock_key(&line.stock_key, "stock_key").ok()?;
    let mut units = Vec::new();
    if is_tracked(line) {
        units = UnitGroup::of_wire(&line.units, "units").ok()?;
        if UnitGroup::total(&units) != quantity {
            // Nobody wrote down which units were sold.
            return None;
        }
    }
    units.iter_mut().for_each(|group| group.bin = Label::none());
    let ways = [Some(Disposition::Resale), Some(Disposition::WriteOff), None];
    let disposition = ways[usize::try_from(look.dice(if units.is_empty() { 3 } else { 2 })).ok()?];
    Some(CounterReturnLine { stock_key, quantity, disposition, units: UnitGroup::to_wire(&units), sale_line: 0 })
}

/// Price of some units of a line, minor units.
fn price_of(line: &CounterSaleLine, quantity: i64) -> i64 {
    let price = line.price.as_ref().map(Charge::from).unwrap_or_default();
    price.part(0, quantity.min(line.quantity), line.quantity).owed_minor()
}

/// A random amount: the amount due, a part of it, a penny, or too much.
fn amount(look: &mut Look<'_>, due_minor: i64) -> Option<Money> {
    let minor = match look.dice(8) {
        0 => 1,
        1 => due_minor + 1 + look.dice(400),
        2..5 => 1 + look.dice(due_minor.max(1)),
        _ => due_minor.max(1),
    };
    pounds(minor)
}

fn limit(look: &mut Look<'_>) -> Option<RefundLimit> {
    (look.dice(3) == 0).then(|| RefundLimit { minor: 50 + look.dice(200), ..RefundLimit::default() })
}

fn terms(look: &mut Look<'_>, due: Option<Tender>) -> CounterTerms {
    let (fee_ppm, limit) = (one_of(look.random, &FEES).copied().unwrap_or(0), limit(look));
    CounterTerms {
        due,
        reason: "changed-mind".into(),
        fee_ppm,
        cashier: "maya".into(),
        limit,
        ..CounterTerms::default()
    }
}

/// The refund for returned goods: none, the full amount due, or an amount that the cashier names.
fn money_back(look: &mut Look<'_>, due_minor: i64) -> Option<(Option<(Money, Tender)>, CounterTerms)> {
    Some(match look.dice(8) {
        0 => (None, terms(look, None)),
        1..5 => (None, terms(look, Some(Tender::Cash))),
        _ => (Some((amount(look, due_minor)?, Tender::Card)), terms(look, None)),
    })
}

/// Returns goods of a sale. If another node sold them, that node is usually asked first.
pub(super) fn take_back(look: &mut Look<'_>) -> Option<Command> {
    let receipts = receipts(look);
    let (node, sale) = *one_of(look.random, &receipts)?;
    let line = one_of(look.random, &sale.lines)?;
    let quantity = some_units(look, line);
    let (return_id, sale_id) = (look.document()?, OrderId::new(&sale.sale_id).ok()?);
    let sale_node = NodeId::new(node).ok()?;
    // Stockmesh's own tills name the line, and others the goods alone.
    let sale_line =
        (1..).zip(&sale.lines).find(|(_, one)| *one == line && sale.details.is_some()).map_or(0, |(n, _)| n);
    if sale_node != look.state.identity().node && look.dice(4) > 0 {
        let units = vec![SaleUnits { stock_key: line.stock_key.clone(), quantity, sale_line }];
        return Some(Command::AskSaleRefund(AskSaleRefund {
            refund_id: return_id,
            sale_id,
            sale_node,
            units,
            details: None,
        }));
    }
    let lines = vec![CounterReturnLine { sale_line, ..handed_in(look, line, quantity)? }];
    let (refund, mut terms) = money_back(look, price_of(line, quantity))?;
    terms.details = tenders::of_refund(look.number, sale.details.is_some() && sale_node == look.state.identity().node);
    Some(Command::ReturnAtCounter(ReturnAtCounter { return_id, sale_id, sale_node, lines, refund, terms }))
}

/// Refunds of other nodes' sales that were asked for here, and neither paid nor given up.
fn asked<'a>(look: &Look<'a>) -> Vec<(&'a str, &'a SaleRefund)> {
    let mut open: Vec<(&str, &SaleRefund)> = Vec::new();
    for shown in look.shown {
        match &shown.fact {
            Fact::RefundRequested(fact) => {
                let Some(sale) = &fact.sale else { continue };
                open.retain(|(id, _)| *id != fact.refund_id);
                if sale.step() == SaleRefundStep::Asked {
                    open.push((fact.refund_id.as_str(), sale));
                }
            }
            Fact::CounterRefundPaid(fact) => open.retain(|(id, _)| *id != fact.refund_id),
            _ => {}
        }
    }
    open
}

/// Continues a refund after the selling node was asked. The goods are taken back, with or without an answer, or the customer leaves with them.
pub(super) fn go_on(look: &mut Look<'_>) -> Option<Command> {
    let open = asked(look);
    let (refund_id, asked) = *one_of(look.random, &open)?;
    let return_id = OrderId::new(refund_id).ok()?;
    if look.dice(6) == 0 {
        return Some(Command::RejectRefund(RejectRefund { refund_id: return_id, note: "left".into() }));
    }
    let units = asked.units.first()?;
    let receipts = receipts(look);
    let (_, sale) =
        receipts.iter().find(|(node, sale)| (*node, &sale.sale_id) == (&*asked.sale_node, &asked.sale_id))?;
    let line = sale.lines.iter().find(|line| line.stock_key == units.stock_key && line.quantity >= units.quantity)?;
    // Now and then other goods than were asked about.
    let quantity = if look.dice(12) == 0 { some_units(look, line) } else { units.quantity };
    let lines = vec![CounterReturnLine { sale_line: units.sale_line, ..handed_in(look, line, quantity)? }];
    let (refund, terms) = money_back(look, price_of(line, quantity))?;
    let (sale_id, sale_node) = (OrderId::new(&asked.sale_id).ok()?, NodeId::new(&asked.sale_node).ok()?);
    Some(Command::ReturnAtCounter(ReturnAtCounter { return_id, sale_id, sale_node, lines, refund, terms }))
}

/// The customer has no receipt.
pub(super) fn without_receipt(look: &mut Look<'_>) -> Option<Command> {
    let item = *one_of(look.random, &["A", "B", "W", "KIT"])?;
    let quantity = units_of(item, 1 + look.dice(2));
    let (return_id, stock_key) = (look.document()?, super::key(item)?);
    let disposition = (look.dice(2) == 0).then_some(Disposition::Resale);
    let lines = vec![CounterReturnLine { stock_key, quantity, disposition, units: Vec::new(), sale_line: 0 }];
    let (refund, terms) = money_back(look, 100)?;
    Some(Command::ReturnWithoutReceipt(ReturnWithoutReceipt { return_id, lines, refund, terms }))
}

/// The customer keeps the goods, for a partial refund.
pub(super) fn allow(look: &mut Look<'_>) -> Option<Command> {
    let (receipts, here) = (receipts(look), look.state.identity().node.as_str());
    let ours: Vec<&SoldAtCounter> = receipts.iter().filter(|(node, _)| *node == here).map(|(_, sale)| *sale).collect();
    let sale = *one_of(look.random, &ours)?;
    let line = one_of(look.random, &sale.lines)?;
    let quantity = look.part(line.quantity);
    let stock_key = convert::stock_key(&line.stock_key, "stock_key").ok()?;
    let lines = vec![CounterReturnLine { stock_key, quantity, disposition: None, units: Vec::new(), sale_line: 0 }];
    Some(Command::AllowAtCounter(AllowAtCounter {
        refund_id: look.document()?,
        sale_id: OrderId::new(&sale.sale_id).ok()?,
        lines,
        amount: amount(look, price_of(line, quantity))?,
        tender: Tender::Cash,
        terms: terms(look, None),
    }))
}

/// A second person decides about a refund that waits, and has a limit as well.
pub(super) fn decide(look: &mut Look<'_>) -> Option<Command> {
    let archive = look.engine.archive();
    let waiting = look.state.pending_refunds(None, 20, &archive).found;
    let refund_id = OrderId::new(&one_of(look.random, &waiting)?.refund_id).ok()?;
    if look.dice(4) == 0 {
        return Some(Command::RejectRefund(RejectRefund { refund_id, note: "no proof".into() }));
    }
    let (kept_limit, returned_limit) = (limit(look), limit(look));
    Some(Command::ApproveRefund(ApproveRefund { refund_id, kept_limit, returned_limit }))
}

/// A refund of an order: for goods that came back here, or that the customer keeps. The till asks for it, or pays at once.
pub(super) fn refund(look: &mut Look<'_>) -> Option<Command> {
    let (order_id, line, return_id, units) = if look.dice(3) == 0 { some_shipped(look)? } else { some_returned(look)? };
    let pay_offline = (look.dice(4) == 0).then_some(Tender::Cash);
    let is_named = pay_offline.is_some() || look.dice(2) == 0;
    let amount = if is_named { amount(look, 120 * units) } else { None };
    let reason = if return_id.is_some() { RefundReason::Return } else { RefundReason::Defective };
    Some(Command::RequestRefund(RequestRefund {
        refund_id: look.document()?,
        order_id,
        line,
        quantity: look.part(units),
        reason,
        return_id,
        amount,
        pay_offline,
        limit: limit(look),
        cashier: "maya".into(),
        reason_code: "changed-mind".into(),
        fee_ppm: *one_of(look.random, &FEES)?,
    }))
}

/// Order, line, return and units.
type OfOrder = (OrderId, u32, Option<OrderId>, i64);

/// Goods of an order that came back here.
fn some_returned(look: &mut Look<'_>) -> Option<OfOrder> {
    let back = look.shown.iter().filter_map(|shown| match &shown.fact {
        Fact::ReturnReceived(fact) if !fact.order_id.is_empty() => Some(fact),
        _ => None,
    });
    let back: Vec<&ReturnReceived> = back.collect();
    let fact = *one_of(look.random, &back)?;
    let return_id = OrderId::new(&fact.return_id).ok();
    Some((OrderId::new(&fact.order_id).ok()?, fact.line, return_id, fact.quantity))
}

/// Goods of an order that left any node.
fn some_shipped(look: &mut Look<'_>) -> Option<OfOrder> {
    let sites = look.sites;
    let left = sites.iter().flat_map(|site| &site.shown).filter_map(|shown| match &shown.fact {
        Fact::ShipmentDispatched(fact) => Some(fact),
        _ => None,
    });
    let left: Vec<&ShipmentDispatched> = left.collect();
    let fact = *one_of(look.random, &left)?;
    let line = one_of(look.random, &fact.lines)?;
    Some((OrderId::new(&fact.order_id).ok()?, line.line, None, line.quantity))
}
