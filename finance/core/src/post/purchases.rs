//! Goods received and not invoiced, by purchase order line, and the price differences that invoices reveal.
//!
//! A difference is split by *coverage*, that is, by where the receipt's units are now. The share for units on hand goes to their layer. The share for
//! units in transit travels with them. The share for units that arrived elsewhere goes to the layer there. The rest belongs to units that have left
//! stock for good. The work grows with the number of layers and shipments concerned; nothing is reposted.

use stockmesh_types::{BusinessDate, Currency, LegalEntity, StockKey, share};

use crate::accounts::Role;
use crate::averages::follow_valuation;
use crate::outcome::Fault;
use crate::records::{
    Arrival, Billed, CellKey, IssueId, KeptCost, Layer, Moved, PurchaseLine, Refurbishing, Slice, purchase_line_key,
    slice_key,
};
use crate::settings::Estimates;
use crate::settings::practice::{ONE_CURRENCY, RECEIPTS_REVERSED, SUPPLIER_ACCOUNTS};
use crate::tables::{Read, Stock, Suppliers, Trails};
use crate::trails::{CostShare, More, add_cost};

/// A line of a receipt, as its purchase order knows it.
pub(crate) struct Ordered<'a> {
    pub entity: &'a LegalEntity,
    pub purchase_order: &'a str,
    pub line: u32,
    pub stock_key: &'a StockKey,
    pub currency: Currency,
}

impl Ordered<'_> {
    pub(crate) fn key(&self) -> String {
        purchase_line_key(self.entity, self.purchase_order, self.line, self.stock_key, self.currency)
    }
}

impl PurchaseLine {
    /// Adds units that became stock, as its newest slice.
    fn receive(&mut self, slice: &str, units: i64, cost_minor: i64) {
        if self.first_open.is_empty() {
            slice.clone_into(&mut self.first_open);
        }
        slice.clone_into(&mut self.last);
        self.received += units;
        self.received_minor += cost_minor;
    }

    /// Clears billed units at the order price, and billed units that were already sent back. The supplier owes for the units sent back.
    pub(super) fn bill(&mut self, (units, cost_minor): (i64, i64), (back, back_minor): (i64, i64)) {
        self.invoiced += units;
        self.invoiced_minor += cost_minor;
        self.sent_back -= back;
        self.sent_back_minor -= back_minor;
    }

    /// Removes units that were reversed before they were billed. If the units had really arrived, a bill for them becomes a claim.
    pub(super) fn unowe(&mut self, units: i64, cost_minor: i64, had_come: bool) {
        self.received -= units;
        self.received_minor -= cost_minor;
        if had_come {
            self.sent_back += units;
            self.sent_back_minor += cost_minor;
        }
    }

    /// Advances `first_open` past a finished slice, if that slice is the first open slice.
    pub(super) fn pass_slice(&mut self, id: &str, next: String) {
        if self.first_open == id {
            self.first_open = next;
        }
    }
}

impl Slice {
    /// Units that are still part of the receipt.
    pub(super) fn there(&self) -> i64 {
        self.quantity - self.reversed
    }

    /// Reverses the receipt's last units. Units booked by mistake never arrived, so their expected costs are dropped.
    pub(super) fn reverse(&mut self, units: i64, mistake: bool) {
        if mistake {
            let there = self.there();
            self.expected.values_mut().for_each(|minor| *minor -= share(*minor, 0, units, there));
            self.expected.retain(|_, minor| *minor != 0);
            self.never_came += units;
        }
        self.reversed += units;
    }

    /// Clears units that no longer need an invoice, and returns their cost at the order price.
    pub(super) fn clear(&mut self, units: i64) -> i64 {
        let upto = |units| share(self.cost_minor, 0, units, self.quantity);
        let cost_minor = upto(self.invoiced + units) - upto(self.invoiced);
        self.invoiced += units;
        cost_minor
    }

    /// Units that are billed, and have not gone back.
    pub(super) fn billed_and_kept(&self) -> i64 {
        self.invoiced - self.reversed
    }
}

/// Purchase order of a receipt: the expected receipt's order, or the order that the receipt names.
pub(super) fn purchase_order<'a>(inbound_id: &'a str, reference: &'a str) -> &'a str {
    inbound_id.strip_prefix("po/").unwrap_or(reference)
}

/// A purchase order line that may not be known yet.
pub(crate) fn purchase_line_of<B: Suppliers>(books: &mut B, ordered: &Ordered<'_>) -> Read<PurchaseLine, B> {
    let known = books.purchase_line(&ordered.key())?;
    Ok(known.unwrap_or_else(|| PurchaseLine {
        entity: ordered.entity.clone(),
        purchase_order: ordered.purchase_order.to_owned(),
        line: ordered.line,
        stock_key: ordered.stock_key.clone(),
        currency: ordered.currency,
        received: 0,
        received_minor: 0,
        invoiced: 0,
        invoiced_minor: 0,
        held_minor: 0,
        first_open: String::new(),
        last: String::new(),
        waiting: Vec::new(),
        sent_back: 0,
        sent_back_minor: 0,
        claimed: 0,
        claimed_minor: 0,
    }))
}

/// Adjusts a purchase order line's debt by the cost of held goods.
pub(super) fn note_held<B: Suppliers>(books: &mut B, ordered: &Ordered<'_>, cost_minor: i64) -> Read<(), B> {
    let mut line = purchase_line_of(books, ordered)?;
    line.held_minor += cost_minor;
    books.put_purchase_line(line);
    Ok(())
}

/// Goods of a purchase order line became a layer of stock.
#[allow(clippy::too_many_arguments)]
pub(super) fn note_received<B: Suppliers + Trails>(
    books: &mut B,
    ordered: &Ordered<'_>,
    receipt_id: &str,
    date: BusinessDate,
    cell: &CellKey,
    layer: u64,
    (quantity, cost_minor, expected): (i64, i64, Estimates),
    kept: Option<KeptCost>,
) -> Read<(), B> {
    let mut line = purchase_line_of(books, ordered)?;
    let id = slice_key(cell, layer);
    let slice = Slice {
        purchase_line: ordered.key(),
        next: String::new(),
        receipt_id: receipt_id.to_owned(),
        date,
        cell: cell.clone(),
        layer,
        quantity,
        cost_minor,
        invoiced: 0,
        moved: Vec::new(),
        expected,
        refurbishing: None,
        kept,
        billed: None,
        replaced_minor: 0,
        reversed: 0,
        never_came: 0,
        agreed_minor: None,
    };
    if !line.last.is_empty() {
        let mut last = books.slice(&line.last)?;
        last.next.clone_from(&id);
        books.put_slice(last);
    }
    line.receive(&id, quantity, cost_minor);
    books.put_slice(slice);
    books.put_purchase_line(line);
    if books.settings().late_costs {
        books.note_slices(cell.node.as_str(), receipt_id, vec![id])?;
    }
    Ok(())
}

/// Records a layer of refurbished goods like a receipt, so that a bill for the work finds them. Returns the id of their slice.
pub(super) fn note_refurbished<B: Trails>(
    books: &mut B,
    finish_id: &str,
    date: BusinessDate,
    (cell, layer): (CellKey, u64),
    (quantity, cost_minor): (i64, i64),
) -> Read<String, B> {
    let id = slice_key(&cell, layer);
    let kept_in = books.read_cell(&cell, |cell| cell.currency)?;
    let slice = Slice {
        purchase_line: String::new(),
        next: String::new(),
        receipt_id: finish_id.to_owned(),
        date,
        cell,
        layer,
        quantity,
        cost_minor,
        invoiced: quantity,
        moved: Vec::new(),
        expected: Estimates::new(),
        refurbishing: Some(Refurbishing {
            room_minor: books.settings().refurbishing_room(cost_minor),
            billed_minor: 0,
            currency: kept_in.filter(|_| books.settings().practice >= ONE_CURRENCY),
        }),
        kept: None,
        billed: None,
        replaced_minor: 0,
        reversed: 0,
        never_came: 0,
        agreed_minor: None,
    };
    books.put_slice(slice);
    Ok(id)
}

/// Part of a billed cost that may be capitalised in a slice's goods: everything except refurbishing beyond their net realisable value.
pub(crate) fn take_worth<B: Trails>(books: &mut B, id: &str, amount_minor: i64) -> Read<i64, B> {
    let mut slice = books.slice(id)?;
    let Some(refurbishing) = &mut slice.refurbishing else { return Ok(amount_minor) };
    let worth_minor = refurbishing.bill(amount_minor);
    books.put_slice(slice);
    Ok(worth_minor)
}

/// The currency that the goods of a slice were kept in; none: they have no cost yet.
pub(crate) fn kept_currency<B: Stock + Suppliers>(books: &mut B, slice: &Slice) -> Read<Option<Currency>, B> {
    let known = match (&slice.refurbishing, &slice.kept) {
        (Some(refurbishing), _) => refurbishing.currency,
        (None, Some(kept)) => kept.currency,
        (None, None) => {
            let line = books.purchase_line(&slice.purchase_line)?;
            let line =
                line.ok_or_else(|| Fault::Corrupt(format!("{} is no purchase order line", slice.purchase_line)))?;
            return Ok(Some(line.currency));
        }
    };
    Ok(known.or(books.read_cell(&slice.cell, |cell| cell.currency)?))
}

/// The units that an invoice clears next: slice, units, and their cost at the order price. Fewer when fewer are open.
pub(crate) fn next_units<B: Trails>(
    books: &mut B,
    line: &PurchaseLine,
    units: i64,
) -> Read<Vec<(String, i64, i64)>, B> {
    let (mut parts, mut left, mut at) = (Vec::new(), units, line.first_open.clone());
    while left > 0 && !at.is_empty() {
        let slice = books.slice(&at)?;
        let taken = left.min(slice.quantity - slice.invoiced);
        if taken > 0 {
            let cost_minor = share(slice.cost_minor, slice.invoiced, slice.invoiced + taken, slice.quantity);
            parts.push((at, taken, cost_minor));
            left -= taken;
        }
        at = slice.next;
    }
    Ok(parts)
}

/// Clears units of a slice, and spreads their price difference over the places where its units are. Negative units are to be billed again.
pub(crate) fn clear_units<B: Trails>(
    books: &mut B,
    id: &str,
    units: i64,
    difference_minor: i64,
) -> Read<Vec<CostShare>, B> {
    let mut slice = books.slice(id)?;
    let shares = spread(books, &slice, difference_minor, books.settings().practice >= SUPPLIER_ACCOUNTS)?;
    slice.clear(units);
    if books.settings().practice >= RECEIPTS_REVERSED {
        let before = slice.billed.unwrap_or_default();
        // A difference of goods from abroad is in the currency that they are kept in: claims on them are at the order's cost.
        let more_minor = if slice.kept.is_none() { difference_minor } else { 0 };
        let difference_minor = before.difference_minor + more_minor;
        slice.billed = Some(Billed { units: (before.units + units).max(0), difference_minor });
    }
    if slice.invoiced == slice.quantity && !books.settings().late_costs {
        // Nothing of it can be looked for any more.
        slice.moved.clear();
    }
    books.put_slice(slice);
    Ok(shares)
}

/// Spreads a cost other than the slice's own invoice over the places where its units are.
pub(crate) fn spread_over<B: Trails>(books: &mut B, id: &str, amount_minor: i64) -> Read<Vec<CostShare>, B> {
    let slice = books.slice(id)?;
    spread(books, &slice, amount_minor, false)
}

/// Removes a slice's expected costs, and returns their sum. `names` selects the costs; empty: all.
pub(crate) fn take_expected<B: Trails>(books: &mut B, id: &str, names: &[String]) -> Read<i64, B> {
    let mut slice = books.slice(id)?;
    let before = slice.expected.values().sum::<i64>();
    slice.expected.retain(|name, _| !names.is_empty() && !names.contains(name));
    let taken_minor = before - slice.expected.values().sum::<i64>();
    if taken_minor != 0 {
        // Books of before are recomputed as they were kept.
        slice.replaced_minor += if books.settings().practice >= RECEIPTS_REVERSED { taken_minor } else { 0 };
        books.put_slice(slice);
    }
    Ok(taken_minor)
}

/// `is_price`: units that went back to the supplier take no share, because they are credited at their own price.
fn spread<B: Trails>(books: &mut B, slice: &Slice, difference_minor: i64, is_price: bool) -> Read<Vec<CostShare>, B> {
    if difference_minor == 0 {
        return Ok(Vec::new());
    }
    let on_hand = units_left(books, &slice.cell, slice.layer)?;
    let mut shares = if books.settings().follows_goods() {
        let (cell, layer, units) = (slice.cell.clone(), slice.layer, slice.quantity);
        let (came, kept) = (i128::from(slice.quantity - slice.never_came), i128::from(slice.there()));
        let scaled = (is_price && kept > 0).then(|| i64::try_from(i128::from(difference_minor) * came / kept).ok());
        add_cost(
            books,
            More { cell, layer, units, amount_minor: scaled.flatten().unwrap_or(difference_minor), currency: None },
        )?
    } else {
        let wanted = share(difference_minor, 0, on_hand, slice.quantity);
        let amount_minor = add_to_layer(books, &slice.cell, slice.layer, wanted)?;
        vec![CostShare { role: Role::Inventory, cell: slice.cell.clone(), lane: String::new(), amount_minor }]
    };
    // The rest of the difference is the cost of goods that are gone.
    shares.retain(|share| share.role != Role::CostOfGoodsSold && share.amount_minor != 0);
    let mut posted: i64 = shares.iter().map(|share| share.amount_minor).sum();
    let mut push = |role, cell: &CellKey, lane: &str, amount_minor| {
        if amount_minor != 0 {
            shares.push(CostShare { role, cell: cell.clone(), lane: lane.to_owned(), amount_minor });
        }
    };
    // Units that left for other nodes before this release followed every move.
    let mut at = on_hand;
    for Moved { issue: id, from, to } in &slice.moved {
        let issue = books.issue(id)?;
        for (from, to, arrival) in pieces(&issue.arrivals, *from, *to) {
            let wanted = share(difference_minor, at, at + to - from, slice.quantity);
            at += to - from;
            match arrival {
                None => {
                    let given = add_to_issue(books, id, from, to, wanted)?;
                    push(Role::InTransit, &slice.cell, &issue.lane, given);
                    posted += given;
                }
                Some(arrival) => {
                    if let Some((cell, given)) = add_to_arrived(books, &arrival, &issue.entity, wanted)? {
                        push(Role::Inventory, &cell, "", given);
                        posted += given;
                    }
                }
            }
        }
    }
    push(Role::CostOfGoodsSold, &slice.cell, "", difference_minor - posted);
    Ok(shares)
}

/// Units that are left of a layer whose value is final.
fn units_left<B: Stock>(books: &mut B, key: &CellKey, number: u64) -> Read<i64, B> {
    books.read_cell(key, |cell| cell.layers.get(number).filter(|layer| layer.settled).map_or(0, Layer::left))
}

/// Adds to the value of a layer's remaining units, which never falls below 0. Returns the amount added.
pub(super) fn add_to_layer<B: Trails>(books: &mut B, key: &CellKey, number: u64, amount_minor: i64) -> Read<i64, B> {
    if books.settings().follows_goods() {
        follow_valuation(books, key)?;
        return books.edit_cell(key, |cell| cell.add_value(number, amount_minor));
    }
    if amount_minor == 0 || units_left(books, key, number)? == 0 {
        return Ok(0);
    }
    books.edit_cell(key, |cell| cell.add_value_as_before(number, amount_minor))
}

/// Adds to the cost of units that are on their way: they arrive with it.
fn add_to_issue<B: Stock>(books: &mut B, id: &IssueId, from: i64, to: i64, amount_minor: i64) -> Read<i64, B> {
    let mut issue = books.issue(id)?;
    let given = amount_minor.max(-issue.value(from, to));
    let whole = to - from;
    for (low, high, settled) in issue.part_bounds(from, to) {
        let value_minor = issue.value(low, high) + share(given, low - from, high - from, whole);
        issue.revalue(low, high, value_minor, settled);
    }
    books.put_issue(id.clone(), issue);
    Ok(given)
}

/// Adds to the value of units that arrived elsewhere in the same entity, as far as they are on hand there.
fn add_to_arrived<B: Trails>(
    books: &mut B,
    arrival: &Arrival,
    entity: &LegalEntity,
    amount_minor: i64,
) -> Read<Option<(CellKey, i64)>, B> {
    let Some(passage) = books.passage(&arrival.passage)?.filter(|passage| passage.entity == *entity && passage.settled)
    else {
        return Ok(None);
    };
    let Some((part, layer)) = passage.parts.iter().find_map(|part| Some((part, part.layer?))) else {
        return Ok(None);
    };
    let cell = passage.cell(part);
    let left = units_left(books, &cell, layer)?.min(passage.whole);
    let wanted = share(amount_minor, 0, left, passage.whole);
    let given = add_to_layer(books, &cell, layer, wanted)?;
    Ok(Some((cell, given)))
}

/// Splits units `from..to` of an issue at the bounds of its arrivals. A piece without an arrival is still in transit.
fn pieces(arrivals: &[Arrival], from: i64, to: i64) -> Vec<(i64, i64, Option<Arrival>)> {
    let mut cuts: Vec<i64> = arrivals.iter().flat_map(|one| [one.from, one.to]).chain([from, to]).collect();
    cuts.retain(|cut| (from..=to).contains(cut));
    cuts.sort_unstable();
    cuts.dedup();
    cuts.windows(2)
        .map(|cut| {
            let arrival = arrivals.iter().find(|one| one.from <= cut[0] && cut[1] <= one.to);
            (cut[0], cut[1], arrival.cloned())
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_are_cut_where_arrivals_begin_and_end() {
        let arrival = |passage: &str, from, to| Arrival { passage: passage.into(), from, to };
        let arrivals = [arrival("a", 0, 3), arrival("b", 5, 8)];
        let cut = |from, to| -> Vec<_> {
            let name = |one: Option<Arrival>| one.map_or(String::new(), |one| one.passage);
            pieces(&arrivals, from, to).into_iter().map(|(low, high, one)| (low, high, name(one))).collect()
        };
        let expected = |parts: &[(i64, i64, &str)]| -> Vec<_> {
            parts.iter().map(|(low, high, name)| (*low, *high, (*name).to_owned())).collect()
        };
        assert_eq!(cut(2, 6), expected(&[(2, 3, "a"), (3, 5, ""), (5, 6, "b")]));
        assert_eq!(cut(0, 3), expected(&[(0, 3, "a")]));
        assert_eq!(cut(8, 9), expected(&[(8, 9, "")]));
    }
}
