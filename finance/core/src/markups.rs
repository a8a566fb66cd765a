//! Profit between entities of one group. Goods sent to another entity's node are sold to that entity, at cost plus a markup from the settings.
//!
//! Layers keep the group's cost, wherever the goods are. The buyer keeps the markup in a separate account, and moves it to cost of sales as units
//! leave, first in, first out. So four intercompany accounts (sales, cost, markup, markup used) together sum to zero over all entities. Consolidated
//! statements omit these accounts, and so have no intra-group profit in inventory (IFRS 10.B86c). The buyer's own books carry inventory at the price
//! paid (IAS 2.10).
//!
//! The same applies where settings name a seller for a channel. When another entity's node ships to that seller's customers, the seller buys and
//! resells the goods at once.
//!
//! Must not know: facts, how layers are found.

use std::collections::VecDeque;

use stockmesh_types::{Currency, ItemId, LegalEntity};

use crate::accounts::Role;
use crate::group_taxes::{GroupSale, note_reverse_charged, tax_in_group};
use crate::journal::Stamp;
use crate::records::{GroupStock, IssueId, Passage, PassageId, PassageKind, PassagePart, Segment, spoken};
use crate::rules::{Amount, Line, Rule, cr, dr, rules};
use crate::settings::practice::ONE_CURRENCY;
use crate::tables::{Ledger, Read, Stock, Trails};

rules! {
    GROUP_RULES;
    /// Goods were sold to another entity of the group: the seller's side, with cost and markup separate.
    GROUP_SOLD "group.sold/1" "Sold within the group:" [
        dr(Role::Intercompany, Amount::Price), cr(Role::IntercompanySales, Amount::Price),
        dr(Role::IntercompanyCost, Amount::Cost), cr(Role::InTransit, Amount::Cost),
    ];
    /// The buyer's side.
    GROUP_BOUGHT "group.bought/1" "Bought within the group:" [
        dr(Role::Inventory, Amount::Cost), dr(Role::IntercompanyMarkup, Amount::Carried),
        cr(Role::Intercompany, Amount::Price),
    ];
    /// Goods were shipped to a customer of another group entity: the shipper's side. They were the shipper's cost of sales until the seller was
    /// known.
    GROUP_SHIPPED "group.shipped/1" "Shipped for another entity:" [
        dr(Role::Intercompany, Amount::Price), cr(Role::IntercompanySales, Amount::Price),
        dr(Role::IntercompanyCost, Amount::Cost), cr(Role::CostOfGoodsSold, Amount::Cost),
    ];
    /// The seller's side.
    GROUP_RESOLD "group.resold/1" "Sold, and shipped by another entity:" [
        dr(Role::CostOfGoodsSold, Amount::Cost), dr(Role::IntercompanyMarkupUsed, Amount::Carried),
        cr(Role::Intercompany, Amount::Price),
    ];
    /// Units bought within the group left stock: the markup paid above their cost to the group.
    GROUP_MARKUP_USED "group.markup-used/1" "Markup of" [
        dr(Role::IntercompanyMarkupUsed, Amount::Carried), cr(Role::IntercompanyMarkup, Amount::Carried),
    ];
    /// The same, for units that left before their cost was known.
    GROUP_MARKUP_LATE "group.markup-late/1" "Markup known late:" [
        dr(Role::IntercompanyMarkupUsed, Amount::Carried), cr(Role::IntercompanyMarkup, Amount::Carried),
    ];
}

/// Posts both sides of a change in the intra-group price of marked-up units. `cost_minor` is the increase in cost; `part` has their current value.
pub(crate) fn sell_in_group<B: Ledger + Trails>(
    books: &mut B,
    id: &PassageId,
    passage: &Passage,
    part: &PassagePart,
    (cost_minor, currency): (i64, Currency),
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let Some(number) = part.layer else { return Ok(()) };
    let (entity, item) = (&passage.entity, &part.stock_key.item);
    let mut stock = books.group_stock(entity, item)?.unwrap_or_else(|| GroupStock {
        entity: entity.clone(),
        item: item.clone(),
        currency,
        held_minor: 0,
        lots: VecDeque::new(),
    });
    if stock.lots.is_empty() && books.settings().practice >= ONE_CURRENCY {
        stock.currency = currency;
    }
    // The layer is there while its value is not final. A cost that comes later finds the lot, or all of it is gone.
    let units = part.to - part.from;
    let gone = books.read_cell(&passage.cell(part), |cell| {
        let layer = cell.layers.get(number).filter(|layer| !layer.settled);
        layer.map_or(units, |layer| layer.taken)
    })?;
    let (units, markup_minor) = ((units, gone), passage.markup_minor(part.value_minor));
    let (more, used) = stock.mark_up(id, units, markup_minor, passage.settled);
    books.put_group_stock(stock);
    let line = |node, counterparty, carried_minor| Line {
        node: Some(node),
        item: Some(item),
        counterparty: Some(counterparty),
        lane: &passage.lane,
        cost_minor,
        carried_minor,
        ..Line::new()
    };
    let sold = [line(&passage.source_node, entity, more)];
    note_reverse_charged(books, passage, entity, cost_minor + more);
    books.enter(&GROUP_SOLD, &passage.source_entity, currency, stamp, about, &sold)?;
    let bought = [line(&passage.node, &passage.source_entity, more)];
    books.enter(&GROUP_BOUGHT, entity, currency, stamp, about, &bought)?;
    let used = [line(&passage.node, &passage.source_entity, used)];
    books.enter(&GROUP_MARKUP_LATE, entity, currency, stamp, about, &used)?;
    let (seller, buyer) = ((&passage.source_entity, &passage.source_node), (entity, &passage.node));
    let tax = passage.group_tax.as_ref();
    let sale = GroupSale { tax, seller, buyer, item, order_id: "", currency };
    let price_minor = part.value_minor + markup_minor;
    tax_in_group(books, &sale, (price_minor - cost_minor - more, price_minor), about, stamp)
}

/// Handles units that one entity ships and another sells. Once the cost is known, the seller pays for them as for a transfer.
pub(crate) fn sell_through<B: Stock>(
    books: &mut B,
    id: PassageId,
    issue_id: IssueId,
    seller: &LegalEntity,
) -> Read<(), B> {
    let mut issue = books.issue(&issue_id)?;
    issue.sold_by = Some(seller.clone());
    let whole = issue.parts.iter().map(|part| part.quantity).sum();
    let part = PassagePart::new(issue.stock_key.clone(), (0, whole), None);
    let passage = Passage {
        source_entity: issue.entity.clone(),
        channel: issue.channel.clone(),
        order_id: issue.order_id.clone(),
        segments: vec![Segment::new(issue_id.clone(), 0, whole)],
        markup_ppm: books.settings().transfer_markups.get(&issue.entity).copied().unwrap_or(0),
        markup_paid_minor: issue.markup_paid_minor,
        group_tax: books.settings().group_tax(&issue.entity, seller, &issue.stock_key.item),
        ..Passage::new(PassageKind::Sale, (&issue.node, seller), whole, vec![part])
    };
    books.put_issue(issue_id, issue);
    books.put_passage(id, passage);
    Ok(())
}

/// The cost of units that another entity sold changed by `cost_minor`: posts both sides.
pub(crate) fn charge_sale<B: Ledger + Stock>(
    books: &mut B,
    id: &PassageId,
    mut passage: Passage,
    cost_minor: i64,
    currency: Option<Currency>,
    stamp: &Stamp,
) -> Read<(), B> {
    let markup_minor = passage.markup_minor(passage.value_minor);
    let carried_minor = markup_minor - std::mem::replace(&mut passage.markup_charged_minor, markup_minor);
    books.put_passage(id.clone(), passage.clone());
    let Some(currency) = currency else { return Ok(()) };
    let Passage { node, entity, source_entity, channel, order_id, parts, group_tax, .. } = &passage;
    let item = parts.first().map(|part| &part.stock_key.item);
    let line = |counterparty| Line {
        node: Some(node),
        item,
        channel,
        order_id,
        counterparty: Some(counterparty),
        cost_minor,
        carried_minor,
        ..Line::new()
    };
    let about = format!("{}, order {order_id}", spoken(id));
    note_reverse_charged(books, &passage, entity, cost_minor + carried_minor);
    books.enter(&GROUP_SHIPPED, source_entity, currency, stamp, &about, &[line(entity)])?;
    books.enter(&GROUP_RESOLD, entity, currency, stamp, &about, &[line(source_entity)])?;
    let Some(item) = item else { return Ok(()) };
    let (tax, seller, buyer) = (group_tax.as_ref(), (source_entity, node), (entity, node));
    let sale = GroupSale { tax, seller, buyer, item, order_id, currency };
    let price_minor = passage.value_minor + markup_minor;
    tax_in_group(books, &sale, (price_minor - cost_minor - carried_minor, price_minor), &about, stamp)
}

/// Moves the markup of units that left an entity to cost of sales, and returns the markup. `line` gives their location.
pub(crate) fn use_markup<B: Ledger + Trails>(
    books: &mut B,
    entity: &LegalEntity,
    (item, quantity): (&ItemId, i64),
    line: Line<'_>,
    about: &str,
    stamp: &Stamp,
) -> Read<i64, B> {
    if books.settings().transfer_markups.is_empty() {
        return Ok(0);
    }
    let Some(mut stock) = books.group_stock(entity, item)? else { return Ok(0) };
    let (carried_minor, currency) = (stock.take(quantity), stock.currency);
    books.put_group_stock(stock);
    let line = Line { item: Some(item), carried_minor, ..line };
    books.enter(&GROUP_MARKUP_USED, entity, currency, stamp, about, &[line])?;
    Ok(carried_minor)
}
