//! Work at a node's counter: selling, inspecting returned goods and disposing of them, and assembling kits or taking them apart. Returns and refunds
//! are in `tills`.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Condition, UnitGroup};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{Disposition, DispositionOutcome, SoldAtCounter};
use stockmesh_types::{Currency, OrderId, StockKey};

use super::people::Look;
use super::tenders::of_sale;
use super::{HOUR_MS, key, one_of, price, units_of};

fn till(id: OrderId, lines: Vec<SaleLine>, sold_time_ms: Option<i64>) -> Option<CounterSale> {
    let currency = Currency::new("GBP").ok()?;
    Some(CounterSale { sale_id: id, currency, lines, tender: wire::Tender::Cash, sold_time_ms, details: None })
}

fn basket(look: &mut Look<'_>, beyond: bool) -> Option<Vec<SaleLine>> {
    let (stock_key, cell) = look.some_cell(|cell| beyond || cell.retained() > 0)?;
    let units = units_of(stock_key.item.as_str(), 1 + look.dice(2));
    let quantity = if beyond { units } else { units.min(cell.retained()) };
    let named = look.outgoing(&stock_key, Condition::Sellable, quantity);
    let complete = named.iter().all(|group| group.serials.len() as i64 == quantity);
    let units = if complete { named } else { Vec::new() };
    // One of several units may stand on a line of its own, at another price.
    let alone = i64::from(quantity > 1 && units.is_empty() && look.dice(4) == 0);
    let mut lines = Vec::new();
    for (quantity, units) in [(alone, Vec::new()), (quantity - alone, units)] {
        if quantity > 0 {
            let price = price(quantity, look.dice(40))?;
            lines.push(SaleLine {
                stock_key: stock_key.clone(),
                quantity,
                price,
                units,
                promotions: Vec::new(),
                bundle: String::new(),
            });
        }
    }
    Some(lines)
}

pub(super) fn sell(look: &mut Look<'_>) -> Option<Command> {
    let lines = basket(look, false)?;
    Some(Command::Sell(Sell::plain(of_sale(till(look.document()?, lines, None)?, look.number))))
}

/// A customer wants goods that are promised to others: the node asks for the rights back.
pub(super) fn ask_to_sell(look: &mut Look<'_>) -> Option<Command> {
    let beyond = look.dice(2) == 0;
    let lines = basket(look, beyond)?;
    Some(Command::Sell(Sell { sale: till(look.document()?, lines, None)?, recall: true }))
}

/// Recalls units that no order holds, for kits or substitutes.
pub(super) fn recall(look: &mut Look<'_>) -> Option<Command> {
    let (stock_key, cell) = look.some_cell(|cell| cell.on_hand > cell.retained())?;
    let most = cell.on_hand - cell.retained();
    let quantity = units_of(stock_key.item.as_str(), 1).min(most);
    Some(Command::RecallUnits(RecallUnits { stock_key, quantity, reference: "kits".into() }))
}

/// A sale that a till made without asking the node.
pub(super) fn record_sale(look: &mut Look<'_>) -> Option<Command> {
    let beyond = look.dice(4) == 0;
    let lines = basket(look, beyond)?;
    let sold_ms = look.now_ms - look.dice(20) * HOUR_MS;
    Some(Command::RecordSale(RecordSale {
        sale: of_sale(till(look.document()?, lines, Some(sold_ms))?, look.number),
        require_cover: false,
    }))
}

/// Published sales of this node that were not voided.
fn sales(look: &Look<'_>) -> Vec<SoldAtCounter> {
    let mut sales: Vec<SoldAtCounter> = Vec::new();
    for shown in look.shown {
        match &shown.fact {
            Fact::SoldAtCounter(fact) => sales.push(fact.clone()),
            Fact::SaleRecorded(fact) => sales.extend(fact.sale.clone()),
            Fact::SaleVoided(fact) => {
                let voided = fact.sale.as_ref().map(|sale| sale.sale_id.as_str()).unwrap_or_default();
                sales.retain(|sale| sale.sale_id != voided);
            }
            Fact::ReturnReceived(fact) => sales.retain(|sale| sale.sale_id != fact.sale_id),
            _ => {}
        }
    }
    sales
}

fn lines_of(sale: &SoldAtCounter) -> Option<Vec<SaleLine>> {
    let line = |line: &stockmesh_proto::feed::v1::CounterSaleLine| {
        let stock_key = stockmesh_proto::convert::stock_key(&line.stock_key, "stock_key").ok()?;
        let units = UnitGroup::of_wire(&line.units, "units").ok()?;
        Some(SaleLine {
            stock_key,
            quantity: line.quantity,
            price: line.price.clone()?,
            units,
            promotions: Vec::new(),
            bundle: String::new(),
        })
    };
    sale.lines.iter().map(line).collect()
}

pub(super) fn void_sale(look: &mut Look<'_>) -> Option<Command> {
    let sales = sales(look);
    let sale = one_of(look.random, &sales)?;
    let lines = lines_of(sale)?;
    let id = OrderId::new(&sale.sale_id).ok()?;
    let sale = till(id, lines, Some(sale.sold_time_ms))?;
    Some(Command::VoidSale(VoidSale {
        void_id: look.document()?,
        sale,
        reason: "wrong".into(),
        terms: Default::default(),
    }))
}

/// Returns at this node with the units that nobody has inspected.
fn to_inspect(look: &Look<'_>) -> Vec<(String, StockKey, i64)> {
    let mut open: Vec<(String, StockKey, i64)> = Vec::new();
    for shown in look.shown {
        match &shown.fact {
            Fact::ReturnReceived(fact) => {
                if let Ok(key) = stockmesh_proto::convert::stock_key(&fact.stock_key, "stock_key") {
                    open.push((fact.return_id.clone(), key, fact.quantity));
                }
            }
            Fact::ReturnInspected(fact) => {
                let of = open.iter_mut().find(|(id, ..)| *id == fact.return_id);
                if let Some((.., left)) = of {
                    *left -= fact.quantity;
                }
            }
            _ => {}
        }
    }
    open.retain(|(.., left)| *left > 0);
    open
}

pub(super) fn inspect(look: &mut Look<'_>) -> Option<Command> {
    let open = to_inspect(look);
    let (id, _, left) = one_of(look.random, &open)?.clone();
    let ways = [
        Disposition::Resale,
        Disposition::WriteOff,
        Disposition::Refurbish,
        Disposition::Liquidate,
        Disposition::ReturnToVendor,
    ];
    let disposition = *one_of(look.random, &ways)?;
    Some(Command::InspectReturn(InspectReturn {
        inspection_id: look.document()?,
        return_id: OrderId::new(&id).ok()?,
        quantity: look.part(left),
        disposition,
        units: Vec::new(),
    }))
}

pub(super) fn finish_disposition(look: &mut Look<'_>) -> Option<Command> {
    let mut open: Vec<(String, Disposition, i64)> = Vec::new();
    for shown in look.shown {
        match &shown.fact {
            Fact::ReturnInspected(fact) => open.push((fact.return_id.clone(), fact.disposition(), fact.quantity)),
            Fact::DispositionFinished(fact) => {
                let of = open.iter_mut().find(|(id, of, left)| {
                    *id == fact.return_id && *of == fact.disposition() && *left >= fact.quantity
                });
                if let Some((.., left)) = of {
                    *left -= fact.quantity;
                }
            }
            _ => {}
        }
    }
    let waits = [Disposition::Refurbish, Disposition::Liquidate, Disposition::ReturnToVendor];
    open.retain(|(_, disposition, left)| *left > 0 && waits.contains(disposition));
    let (id, disposition, left) = one_of(look.random, &open)?.clone();
    let outcome = match (look.dice(5), disposition) {
        (0, _) => DispositionOutcome::WrittenOff,
        (_, Disposition::Refurbish) => DispositionOutcome::Refurbished,
        (_, Disposition::Liquidate) => DispositionOutcome::Liquidated,
        _ => DispositionOutcome::ReturnedToVendor,
    };
    Some(Command::FinishDisposition(FinishDisposition {
        finish_id: look.document()?,
        return_id: OrderId::new(&id).ok()?,
        disposition,
        quantity: look.part(left),
        outcome,
        units: Vec::new(),
    }))
}

pub(super) fn assemble(look: &mut Look<'_>) -> Option<Command> {
    let retained =
        |item: &str| key(item).and_then(|key| look.state.cell(&key).copied()).map_or(0, |cell| cell.retained());
    if retained("A") < 1 || retained("B") < 2 {
        return None;
    }
    let (conversion_id, kit) = (look.document()?, key("KIT")?);
    Some(Command::AssembleKits(AssembleKits { conversion_id, kit, kits: 1, scans: Vec::new(), recall: false }))
}

pub(super) fn disassemble(look: &mut Look<'_>) -> Option<Command> {
    let kit = key("KIT")?;
    let retained = look.state.cell(&kit).map_or(0, stockmesh_node_core::Cell::retained);
    if retained < 1 {
        return None;
    }
    Some(Command::DisassembleKits(DisassembleKits { conversion_id: look.document()?, kit, kits: 1 }))
}
