//! Profit between entities of one group: goods that go to another entity's node are sold to it, at cost and a markup from the settings.
//!
//! Layers keep the cost to the group, wherever the goods are. The markup is kept in a separate account of the buyer,
//! and becomes cost of sales as units leave, first in, first out. So the four accounts of these rules add up to zero
//! over all entities. Consolidated statements leave them out, and have no intra-group profit in inventory (IFRS
//! 10.B86c). In the buyer's own books inventory is at the price paid (IAS 2.10).
//!
//! The same holds where settings name a seller for a channel: goods that another entity's node ships to its customers are bought and sold
//! at once.
//!
//! Must not know: facts, the search for layers.

use std::collections::VecDeque;

use stockmesh_types::{Currency, ItemId, LegalEntity};

use crate::accounts::Role;
use crate::group_taxes::{GroupSale, tax_in_group};
use crate::journal::Stamp;
use crate::records::{GroupStock, IssueId, Passage, PassageId, PassageKind, PassagePart, Segment, spoken};
use crate::rules::{Amount, Line, Rule, cr, dr, rules};
use crate::settings::practice::ONE_CURRENCY;
use crate::tables::{Ledger, Read, Stock, Trails};

rules! {
    GROUP_RULES;
    /// Goods went to another entity of the group for a price: the seller's side. Their cost, and the markup beside it.
    GROUP_SOLD "group.sold/1" "Sold within the group:" [
        dr(Role::Intercompany, Amount::Price), cr(Role::IntercompanySales, Amount::Price),
        dr(Role::IntercompanyCost, Amount::Cost), cr(Role::InTransit, Amount::Cost),
    ];
    /// The buyer's side.
    GROUP_BOUGHT "group.bought/1" "Bought within the group:" [
        dr(Role::Inventory, Amount::Cost), dr(Role::IntercompanyMarkup, Amount::Carried),
        cr(Role::Intercompany, Amount::Price),
    ];
    /// Goods went to a customer of another entity of the group: the side of the one that shipped them, whose cost of sales they were until
    /// it was known who sold them.
    GROUP_SHIPPED "group.shipped/1" "Shipped for another entity:" [
        dr(Role::Intercompany, Amount::Price), cr(Role::IntercompanySales, Amount::Price),
        dr(Role::IntercompanyCost, Amount::Cost), cr(Role::CostOfGoodsSold, Amount::Cost),
    ];
    /// The side of the one that sold them.
    GROUP_RESOLD "group.resold/1" "Sold, and shipped by another entity:" [
        dr(Role::CostOfGoodsSold, Amount::Cost), dr(Role::IntercompanyMarkupUsed, Amount::Carried),
        cr(Role::Intercompany, Amount::Price),
    ];
    /// Units left that were bought within the group: what was paid beyond their cost to the group.
    GROUP_MARKUP_USED "group.markup-used/1" "Markup of" [
        dr(Role::IntercompanyMarkupUsed, Amount::Carried), cr(Role::IntercompanyMarkup, Amount::Carried),
    ];
    /// The same, of units that had left before it was known what they cost.
    GROUP_MARKUP_LATE "group.markup-late/1" "Markup known late:" [
        dr(Role::IntercompanyMarkupUsed, Amount::Carried), cr(Role::IntercompanyMarkup, Amount::Carried),
    ];
}

/// The price of units within the group changed beyond their cost: posts both sides, `cost_minor` more than
/// before. `part` has their value as it is now.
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

/// Units that one entity ships are sold by another, which pays for them as for a transfer, once the cost is known.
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
        group_tax: books.settings().group_tax(&issue.entity, seller),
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
    books.enter(&GROUP_SHIPPED, source_entity, currency, stamp, &about, &[line(entity)])?;
    books.enter(&GROUP_RESOLD, entity, currency, stamp, &about, &[line(source_entity)])?;
    let Some(item) = item else { return Ok(()) };
    let (tax, seller, buyer) = (group_tax.as_ref(), (source_entity, node), (entity, node));
    let sale = GroupSale { tax, seller, buyer, item, order_id, currency };
    let price_minor = passage.value_minor + markup_minor;
    tax_in_group(books, &sale, (price_minor - cost_minor - carried_minor, price_minor), &about, stamp)
}

/// Units left an entity: their markup is cost of sales. Gives the markup; `line` has their place.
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
