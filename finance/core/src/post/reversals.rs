//! Receipt reversals: the receipt was booked by mistake, or its goods went back to the supplier. The postings of exactly those units are
//! reversed, at their own cost.
//!
//! ```text
//!   not billed yet ──────> less is owed (GRNI)         stock ──> the receipt's own layer, last units first
//!   billed already ──────> the supplier owes (claims)            if those units count as sold: other units instead
//!   by mistake ──────────> expected landed costs are reversed too; any remainder is cost of sales
//! ```
//!
//! A supplier may bill goods that were sent back, and credit them later. Such a bill is matched with those goods, and becomes a claim on the
//! supplier.
//!
//! Goods may go back from a site that they were transferred to. There, and wherever the receipt's own units have moved on, other units leave at
//! another cost. That difference stays in the site's remaining stock.

use stockmesh_proto::convert::currency;
use stockmesh_proto::feed::v1::{ReversalReason, ReversedReceipt, StockWrittenOff};
use stockmesh_types::{Currency, NodeId, Reason, Reject, share};

use super::incoming::units;
use super::purchases::{add_to_layer, kept_currency, next_units};
use crate::abroad::compared_in;
use crate::accounts::{CURRENCY_EXCHANGE, Role};
use crate::averages::follow_valuation;
use crate::cells::Taken;
use crate::journal::Stamp;
use crate::layers::take_units;
use crate::outcome::{Fault, Wait};
use crate::records::{
    Billed, CellKey, Expense, Issue, IssueId, IssuePart, Layer, Node, Origin, PurchaseLine, Slice, Stage, slice_key,
};
use crate::rules::{Amount, Line, Rule, cr, cr_general, dr, dr_expense, dr_general, rules};
use crate::settings::practice::{REVERSALS_KEEP_COSTS, SUPPLIER_ACCOUNTS};
use crate::tables::{Costs, Documents, Ledger, Posted, Read, Suppliers, Trails};

rules! {
    REVERSAL_RULES;
    /// A receipt is reversed: the debt for its goods ends, or becomes a claim on the supplier. The difference from their cost in stock is cost of
    /// sales.
    RECEIPT_REVERSED "receipt.reversed/1" "Receipt taken back:" [
        dr_expense(Amount::Cost), cr(Role::Inventory, Amount::Carried), cr(Role::CostOfGoodsSold, Amount::WrittenDown),
        dr(Role::CostOfGoodsSold, Amount::Provisional), cr(Role::UnreceivedStock, Amount::Provisional),
    ];
    /// The same for an order in a foreign currency: the debt, in that currency.
    OWED_REVERSED "receipt.owed-reversed/1" "Not owed in a foreign currency:" [
        dr_expense(Amount::Cost), cr_general(CURRENCY_EXCHANGE, Amount::Cost),
    ];
    /// The goods of that order, at the rate of their receipt.
    CONVERTED_REVERSED "receipt.converted-reversed/1" "Receipt from abroad taken back:" [
        dr_general(CURRENCY_EXCHANGE, Amount::Cost), cr(Role::Inventory, Amount::Carried),
        cr(Role::CostOfGoodsSold, Amount::WrittenDown),
        dr(Role::CostOfGoodsSold, Amount::Provisional), cr(Role::UnreceivedStock, Amount::Provisional),
    ];
    /// Other units left in place of the receipt's, and the goods that stay bear the difference.
    COST_KEPT "receipt.cost-kept/1" "Cost stays in stock:" [
        dr(Role::Inventory, Amount::Cost), cr(Role::CostOfGoodsSold, Amount::Cost),
    ];
}

/// Units that leave, and why.
pub(super) struct Back<'a> {
    pub document: &'a str,
    pub node: &'a Node,
    pub cell: &'a CellKey,
    pub quantity: i64,
}

/// Debts that end, and claims on the supplier, minor units of the order's currency.
#[derive(Default)]
struct Debts {
    owed_minor: i64,
    claimed_minor: i64,
}

pub(super) fn receipt_reversed<B: Costs + Documents + Suppliers>(
    books: &mut B,
    back: &Back<'_>,
    fact: &StockWrittenOff,
    reversed: &ReversedReceipt,
    stamp: &Stamp,
) -> Posted<(), B> {
    let mut received = back.cell.clone();
    if !reversed.receipt_node.is_empty() && books.settings().practice >= REVERSALS_KEEP_COSTS {
        received.node = NodeId::new(&reversed.receipt_node)?;
    }
    let (node, receipt) = (received.node.as_str(), reversed.receipt_id.as_str());
    let document = format!("receipt:{node}:{receipt}");
    if books.document(&document)?.is_none() {
        let message = format!("waits for receipt {receipt} of node {node}, which it takes back");
        return Err(Wait::partner(Stage::Whole, "RECEIPT_NOT_KNOWN", document, message).into());
    }
    let about = format!(
        "{} of {} at {}, receipt {receipt}, reversal {}",
        units(back.quantity),
        back.cell.stock_key,
        back.cell.node,
        reversed.reversal_id
    );
    let mistake = reversed.reason() != ReversalReason::ToSupplier;
    let mut left = back.quantity;
    let slices = slices_to_reverse(books, &received, receipt, reversed.inbound_line)?;
    if received != *back.cell {
        // The site that sends the goods back could not check the receipt.
        let there = slices.iter().map(|id| Ok(books.slice(id)?.there())).sum::<Read<i64, B>>()?;
        if there < left || books.node(&received.node)?.is_none_or(|of| of.entity != back.node.entity) {
            let message = format!("{about}: the receipt at {node} has fewer units left, or is another legal entity's");
            return Err(Reject::new(Reason::ExceedsReceipt, message).into());
        }
    }
    for id in slices {
        let slice = books.slice(&id)?;
        let here = left.min(slice.there());
        if here > 0 {
            reverse_slice(books, back, (&id, slice), (here, mistake), &about, stamp)?;
            left -= here;
        }
    }
    if left > 0 {
        let cost = reversed.cost.as_ref().filter(|cost| cost.minor >= 0);
        let cost = cost.map(|cost| Ok::<_, Reject>((currency(&cost.currency_code, "reversed.cost")?, cost.minor)));
        let cost = cost.transpose()?.map(|(of, minor)| (of, share(minor, 0, left, fact.quantity)));
        let role = if reversed.opening_stock { Role::OpeningEquity } else { Role::Grni };
        reverse_untraced(books, back, left, (role, cost), &about, stamp)?;
    }
    Ok(())
}

/// A receipt's slices of the given goods, last first. Slices of the named line precede the others.
fn slices_to_reverse<B: Suppliers + Trails>(
    books: &mut B,
    cell: &CellKey,
    receipt: &str,
    line: u32,
) -> Read<Vec<String>, B> {
    let (mut named, mut others) = (Vec::new(), Vec::new());
    for id in books.receipt(cell.node.as_str(), receipt)?.slices.into_iter().rev() {
        let slice = books.slice(&id)?;
        if slice.cell != *cell {
            continue;
        }
        let of_line = books.purchase_line(&slice.purchase_line)?.map_or(0, |purchase| purchase.line);
        if of_line == line { named.push(id) } else { others.push(id) }
    }
    named.append(&mut others);
    Ok(named)
}

fn reverse_slice<B: Costs + Suppliers>(
    books: &mut B,
    back: &Back<'_>,
    (id, mut slice): (&str, Slice),
    (quantity, mistake): (i64, bool),
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let Some(mut purchase) = books.purchase_line(&slice.purchase_line)? else {
        return Err(Fault::Corrupt(format!("{id} belongs to no purchase order line")));
    };
    let there = slice.there();
    let part = |minor: i64| share(minor, there - quantity, there, slice.quantity);
    let expected_minor: i64 = slice.expected.values().map(|minor| share(*minor, 0, quantity, there)).sum();
    let kept_minor = slice.kept.as_ref().map(|kept| part(kept.cost_minor));
    let bought_minor = kept_minor.unwrap_or_else(|| part(slice.cost_minor));
    let own_minor = bought_minor + part(slice.replaced_minor) + expected_minor;
    slice.reverse(quantity, mistake);
    let (layer, received) = (slice.layer, slice.cell.clone());
    let (whole, order_currency) = (slice.quantity, purchase.currency);
    let kept_before = kept_currency(books, &slice)?;
    let debts = unowe(books, &mut purchase, slice, quantity, mistake)?;
    let Some(kept_in) = books.read_cell(back.cell, |cell| cell.currency)? else { return Ok(()) };
    // Stock that began anew in another currency since has nothing of the receipt.
    let is_gone = kept_before != Some(kept_in);
    let (here, out_minor) = match is_gone || received != *back.cell {
        true => (0, 0),
        false => take_off(books, back.cell, (layer, whole), quantity, own_minor, mistake)?,
    };
    let keeps_costs = books.settings().practice >= REVERSALS_KEEP_COSTS;
    let others_id = format!("{}:{layer}", back.document);
    let others = take_others(books, back, &others_id, quantity - here)?;
    let not_expected = if mistake { expected_minor } else { 0 };
    let sides = [
        (Role::Grni, debts.owed_minor),
        (Role::SupplierClaims, debts.claimed_minor),
        (Role::LandedCostAccrual, not_expected),
    ];
    let taken = Taken { cost_minor: out_minor + others.cost_minor, ..others };
    let entity = &back.node.entity;
    if order_currency == kept_in {
        let lines = lines_of(back.cell, &sides, taken);
        books.enter(&RECEIPT_REVERSED, entity, kept_in, stamp, about, &lines)?;
    } else {
        // The debt is in the order's currency, and the goods are in that of their stock.
        let owed = lines_of(back.cell, &sides, Taken::default());
        books.enter(&OWED_REVERSED, entity, order_currency, stamp, about, &owed)?;
        let worth_minor = match keeps_costs {
            true => compared_in(books, Some(kept_in), (bought_minor, kept_before), stamp.effective)?,
            false => kept_minor.filter(|_| !is_gone).unwrap_or(taken.cost_minor),
        };
        let goods = lines_of(back.cell, &[(Role::Grni, worth_minor)], taken);
        books.enter(&CONVERTED_REVERSED, entity, kept_in, stamp, about, &goods)?;
    }
    if keeps_costs && here < quantity {
        let own_minor = own_minor + books.trail(&received, layer)?.part(0, quantity, 0);
        let own_minor = compared_in(books, Some(kept_in), (own_minor, kept_before), stamp.effective)?;
        let own_layer = (received == *back.cell).then_some(layer);
        let cost_minor = keep_in_stock(books, back.cell, &others_id, (quantity, own_minor), own_layer)?;
        let line = Line { node: Some(&back.cell.node), item: Some(back.cell.item()), cost_minor, ..Line::new() };
        books.enter(&COST_KEPT, entity, kept_in, stamp, about, &[line])?;
    }
    let (Some(worth_minor), Some(kept_before)) = (kept_minor, kept_before) else { return Ok(()) };
    let debt_minor = debts.owed_minor + debts.claimed_minor;
    books.note_goods_debt(entity, (order_currency, kept_before), stamp.posting, (-debt_minor, -worth_minor))
}

/// Adds to the site's remaining stock how much more an issue's units cost than the receipt's own, and returns the amount.
///
/// `own_layer`: the receipt's layer, if it is at this site. Then the share of its units that were sold stays in cost of sales, and only the site's
/// own purchases count, whose cost no other site's feed can change.
fn keep_in_stock<B: Trails>(
    books: &mut B,
    cell: &CellKey,
    issue_id: &IssueId,
    (quantity, own_minor): (i64, i64),
    own_layer: Option<u64>,
) -> Read<i64, B> {
    let counts = |books: &mut B, layer: Option<u64>| -> Read<bool, B> {
        let Some(layer) = own_layer.and(layer) else { return Ok(own_layer.is_none()) };
        Ok(books.known_slice(&slice_key(cell, layer))?.is_some_and(|slice| !slice.purchase_line.is_empty()))
    };
    let (mut units, mut cost_minor) = (0, 0);
    for part in books.issue(issue_id)?.parts {
        if part.settled && counts(books, layer_of(&part))? {
            (units, cost_minor) = (units + part.quantity, cost_minor + part.value_minor);
        }
    }
    let mut difference_minor = cost_minor - share(own_minor, 0, units, quantity);
    if let Some(layer) = own_layer {
        let (trail, mut transferred) = (books.trail(cell, layer)?, 0);
        for id in &trail.issues {
            let issue = books.issue(id)?;
            let parts = issue.parts.iter().filter(|part| layer_of(part) == own_layer);
            transferred += parts.filter(|_| issue.expense == Expense::InTransit).map(|part| part.quantity).sum::<i64>();
        }
        difference_minor = share(difference_minor, 0, transferred, trail.end().max(transferred).max(1));
    }
    // A fall is shared by value, so that no layer would go below 0.
    let weight = |one: &Layer| if difference_minor < 0 { one.left_minor() } else { one.left() };
    let open: Vec<_> = books.read_cell(cell, |cell| {
        cell.layers.iter().filter(|one| one.is_open()).map(|one| (one.number, weight(one))).collect()
    })?;
    let mut bearers = Vec::new();
    for (layer, weight) in open {
        if weight > 0 && counts(books, Some(layer))? {
            bearers.push((layer, weight));
        }
    }
    let whole: i64 = bearers.iter().map(|(_, weight)| weight).sum();
    let (mut at, mut kept_minor) = (0, 0);
    for (layer, weight) in bearers {
        kept_minor += add_to_layer(books, cell, layer, share(difference_minor, at, at + weight, whole))?;
        at += weight;
    }
    Ok(kept_minor)
}

fn layer_of(part: &IssuePart) -> Option<u64> {
    if let Some(Origin::Layer { number, .. }) = part.origin { Some(number) } else { None }
}

/// Cancels the debt for unbilled units: the slice's units first, then others of the same purchase line. For the remaining units, the supplier owes
/// the billed amount.
fn unowe<B: Suppliers + Trails>(
    books: &mut B,
    purchase: &mut PurchaseLine,
    mut slice: Slice,
    quantity: i64,
    mistake: bool,
) -> Read<Debts, B> {
    let open = quantity.min(slice.quantity - slice.invoiced);
    let mut owed_minor = slice.clear(open);
    let (order_minor, of, billed) = (slice.cost_minor, slice.quantity, slice.billed);
    let id = slice_key(&slice.cell, slice.layer);
    books.put_slice(slice);
    let mut unbilled = open;
    for (other, units, cost_minor) in next_units(books, purchase, quantity - open)? {
        let mut slice = books.slice(&other)?;
        slice.clear(units);
        books.put_slice(slice);
        (unbilled, owed_minor) = (unbilled + units, owed_minor + cost_minor);
    }
    while !purchase.first_open.is_empty() {
        let id = purchase.first_open.clone();
        let slice = books.slice(&id)?;
        if slice.invoiced < slice.quantity {
            break;
        }
        purchase.pass_slice(&id, slice.next);
    }
    purchase.unowe(unbilled, owed_minor, !mistake);
    let claimed = quantity - unbilled;
    let dearer = billed
        .filter(|billed| billed.units > 0)
        .map_or(0, |billed| share(billed.difference_minor, 0, claimed.min(billed.units), billed.units));
    // Bills of parts of a receipt may have asked for less than its order: a supplier owes nothing then, and never less.
    let claimed_minor = (share(order_minor, 0, claimed, of) + dearer).max(0);
    if books.settings().practice >= SUPPLIER_ACCOUNTS && claimed > 0 {
        (purchase.claimed, purchase.claimed_minor) =
            (purchase.claimed + claimed, purchase.claimed_minor + claimed_minor);
        let mut slice = books.slice(&id)?;
        let rest = |billed: Billed| Billed {
            units: (billed.units - claimed).max(0),
            difference_minor: billed.difference_minor - dearer,
        };
        slice.billed = slice.billed.map(rest);
        books.put_slice(slice);
    }
    books.put_purchase_line(purchase.clone());
    Ok(Debts { owed_minor, claimed_minor })
}

/// Takes a receipt's units out of stock, from the end of its own layer. At the weighted average they leave at their own cost, from any layer. Returns
/// the number of units found, and their value. `layer`: the layer's number and original quantity.
fn take_off<B: Trails>(
    books: &mut B,
    key: &CellKey,
    (number, whole): (u64, i64),
    units: i64,
    own_minor: i64,
    mistake: bool,
) -> Read<(i64, i64), B> {
    follow_valuation(books, key)?;
    let mut trail = books.trail(key, number)?;
    trail.quantity = if trail.quantity > 0 { trail.quantity } else { whole };
    let end = trail.end();
    let own_minor = own_minor + trail.part((end - units).max(0), end, 0);
    let (taken, out_minor) = books.edit_cell(key, |cell| cell.take_back(number, units, own_minor))?;
    trail.back += taken;
    trail.never_came += if mistake { taken } else { 0 };
    books.put_trail(key, number, trail);
    Ok((taken, out_minor))
}

/// Takes out other units in place of the reversed units that count as sold. Their cost is part of the difference.
fn take_others<B: Trails>(books: &mut B, back: &Back<'_>, id: &str, quantity: i64) -> Read<Taken, B> {
    if quantity == 0 {
        return Ok(Taken::default());
    }
    let issue = Issue::new(back.cell, &back.node.entity, Expense::CostOfGoodsSold);
    take_units(books, back.cell, &id.to_owned(), quantity, issue)
}

/// Reverses units without a known purchase order line: opening stock, a supplier's goods, or receipts booked by an earlier release.
fn reverse_untraced<B: Ledger + Trails>(
    books: &mut B,
    back: &Back<'_>,
    quantity: i64,
    (role, cost): (Role, Option<(Currency, i64)>),
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let taken = take_others(books, back, &format!("{}:0", back.document), quantity)?;
    let (kept_in, consigned) = books.read_cell(back.cell, |cell| (cell.currency, !cell.supplier.is_empty()))?;
    // Nothing was posted when a supplier's goods came.
    let Some(kept_in) = kept_in.filter(|_| !consigned) else { return Ok(()) };
    let cost_minor = cost.filter(|(of, _)| *of == kept_in).map_or(taken.cost_minor, |(_, minor)| minor);
    let lines = lines_of(back.cell, &[(role, cost_minor)], taken);
    books.enter(&RECEIPT_REVERSED, &back.node.entity, kept_in, stamp, about, &lines)
}

/// Lines of an entry: each side with its share of the value that left stock.
fn lines_of<'a>(cell: &'a CellKey, sides: &[(Role, i64)], taken: Taken) -> Vec<Line<'a>> {
    let whole: i64 = sides.iter().map(|(_, minor)| minor).sum();
    let (mut at, mut provisional_minor) = (0, taken.provisional_minor);
    let mut lines = Vec::with_capacity(sides.len());
    for (n, (expense, cost_minor)) in sides.iter().enumerate().filter(|(n, (_, minor))| *n == 0 || *minor != 0) {
        // Goods that had cost nothing leave with the first side.
        let carried_minor = match whole {
            0 => {
                if n == 0 {
                    taken.cost_minor
                } else {
                    0
                }
            }
            whole => share(taken.cost_minor, at, at + cost_minor, whole),
        };
        at += cost_minor;
        lines.push(Line {
            node: Some(&cell.node),
            item: Some(cell.item()),
            expense: *expense,
            cost_minor: *cost_minor,
            carried_minor,
            provisional_minor: std::mem::take(&mut provisional_minor),
            ..Line::new()
        });
    }
    lines
}
