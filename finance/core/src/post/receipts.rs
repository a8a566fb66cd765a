//! Receipts of purchased goods and of opening stock. Goods that differ from their order may be held in receiving. Held goods are not stock yet, and
//! stay on a separate account until somebody decides. Nothing is owed for refused goods.
//!
//! The debt to the supplier is in the currency of the order. If the stock is valued in another currency, the cost of the goods is converted
//! (`abroad`). Opening stock and goods that a supplier still owns cause no debt: their cost is converted at once.

use std::collections::BTreeMap;

use stockmesh_proto::convert::{currency, required, specified};
use stockmesh_proto::feed::v1::{ReceiptDecision, ReceiptDifferenceResolved, ReceiptKind, ReceiptLine, StockReceived};
use stockmesh_types::quantity::positive;
use stockmesh_types::{BusinessDate, Currency, LegalEntity, NodeId, OrderId, Reason, Reject, StockKey, share};

use super::incoming::{Incoming, fingerprint, is_new_document, posted_key, units, writer};
use super::office::{match_waiting, match_waiting_receipt};
use super::purchases::{Ordered, note_held, note_received, purchase_order};
use super::reversals::OWED_REVERSED;
use crate::abroad::{
    FromAbroad, HELD_CONVERTED, RECEIPT_CONVERTED, cost_at_home, keep_stock, rate_to_keep, receive_from_abroad,
};
use crate::accounts::Role;
use crate::journal::Stamp;
use crate::layers::receive_units;
use crate::outcome::Wait;
use crate::records::{CellKey, HeldDebt, HeldGoods, HeldOrder, KeptCost, Stage, held_key};
use crate::rules::{
    HELD_ACCEPTED, HELD_REFUSED, LANDED_EXPECTED, Line, RECEIPT_HELD, RECEIPT_OPENING, RECEIPT_PURCHASE, Rule,
};
use crate::settings::practice::{ONE_CURRENCY, RECEIPTS_REVERSED};
use crate::settings::{Estimates, Settings};
use crate::tables::{Costs, Currencies, Documents, Ledger, Posted, Read, Stock, Suppliers, Suspense};
use crate::wakes;

struct Received {
    stock_key: StockKey,
    quantity: i64,
    currency: Currency,
    cost_minor: i64,
    /// The exception that holds the units in receiving; empty: none.
    exception_id: String,
    /// Line of the expected receipt; 0: none.
    order_line: u32,
    /// Supplier that owns the units until they are sold; empty: none. Its goods are not posted.
    supplier: String,
    /// Cost in the currency of their stock, if the order has another one.
    kept: Option<KeptCost>,
    /// Currency of the stock that they become.
    kept_in: Currency,
}

impl Received {
    /// Cost in the currency of their stock, minor units.
    fn stock_minor(&self) -> i64 {
        self.kept.as_ref().map_or(self.cost_minor, |kept| kept.cost_minor)
    }

    /// Whether they are posted in a single currency.
    fn is_plain(&self) -> bool {
        self.supplier.is_empty() && self.kept.is_none()
    }

    fn posting<'a>(&'a self, node: &'a NodeId) -> Line<'a> {
        let carried_minor = self.kept.as_ref().map_or(0, |kept| kept.cost_minor);
        let (item, cost_minor) = (Some(&self.stock_key.item), self.cost_minor);
        Line { node: Some(node), item, cost_minor, carried_minor, ..Line::new() }
    }
}

/// Context of a receipt's postings.
struct Taken<'a> {
    node: &'a NodeId,
    entity: &'a LegalEntity,
    stamp: &'a Stamp,
    about: &'a str,
}

pub(super) fn stock_received<B: Costs + Documents + Suppliers>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &StockReceived,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let id = OrderId::new(&fact.receipt_id)?;
    let document = format!("receipt:{node}:{id}");
    if !is_new_document(books, &document, fact)? {
        return Ok(());
    }
    let stamp = incoming.stamp()?;
    let (rule, purchased) = match specified::<ReceiptKind>(fact.kind, "kind")? {
        ReceiptKind::Unspecified | ReceiptKind::PurchaseOrder => (&RECEIPT_PURCHASE, books.settings().purchase_lines),
        ReceiptKind::OpeningStock => (&RECEIPT_OPENING, false),
    };
    let purchase_order = purchase_order(&fact.inbound_id, &fact.reference);
    let line = |line| received(books.settings(), line);
    let mut lines = fact.lines.iter().enumerate().map(line).collect::<Result<Vec<_>, Reject>>()?;
    let Some(first) = lines.first().map(|line| line.currency) else {
        return Err(Reject::new(Reason::MissingField, "the receipt has no lines").field("lines").into());
    };
    for line in &mut lines {
        let key = CellKey { node: node.clone(), stock_key: line.stock_key.clone() };
        line.supplier = books.supplier_of(&key)?;
        if books.settings().practice >= ONE_CURRENCY {
            convert_line(books, &key, &record.entity, line, purchased, stamp.effective)?;
        } else {
            convert_line_as_before(books, &key, &record.entity, line, (first, purchased), stamp.effective)?;
        }
    }
    let reference = if fact.reference.is_empty() { String::new() } else { format!(" for {}", fact.reference) };
    let about = format!("{id} at {node}{reference}");
    let entity = &record.entity;
    let taken = Taken { node: &node, entity, stamp: &stamp, about: &about };
    let (held, stocked): (Vec<_>, Vec<_>) = lines.into_iter().partition(|line| !line.exception_id.is_empty());
    enter_received(books, (rule, &RECEIPT_CONVERTED), &taken, &stocked)?;
    let expected = |line: &Received| match purchased && line.is_plain() {
        true => books.settings().landed_costs(&node, &line.stock_key.item, (line.quantity, line.cost_minor)),
        false => Estimates::new(),
    };
    let expected: Vec<Estimates> = stocked.iter().map(expected).collect();
    let landed = stocked.iter().zip(&expected);
    let landed = landed.map(|(line, costs)| (line.currency, expected_line(&node, &line.stock_key, costs)));
    for (currency, lines) in by_currency(landed) {
        books.enter(&LANDED_EXPECTED, entity, currency, &stamp, &about, &lines)?;
    }
    enter_received(books, (&RECEIPT_HELD, &HELD_CONVERTED), &taken, &held)?;
    let mut arrived = Vec::new();
    for (line, expected) in stocked.into_iter().zip(expected) {
        let value_minor = line.stock_minor() + expected.values().sum::<i64>();
        let Received { stock_key, quantity, currency, cost_minor, order_line, supplier, kept, kept_in, .. } = line;
        let key = CellKey { node: node.clone(), stock_key };
        books.edit_cell(&key, |cell| cell.currency = Some(kept_in))?;
        let layer = receive_units(books, &key, quantity, value_minor, entity, &stamp)?;
        books.edit_cell(&key, |cell| cell.note_cost(quantity, value_minor))?;
        if purchased && supplier.is_empty() {
            let ordered = Ordered { entity, purchase_order, line: order_line, stock_key: &key.stock_key, currency };
            let (units, day) = ((quantity, cost_minor, expected), stamp.posting);
            note_received(books, &ordered, id.as_str(), day, &key, layer, units, kept)?;
            arrived.push(ordered.key());
        }
    }
    for line in held {
        hold(books, &taken, purchase_order, line)?;
    }
    if books.settings().practice >= RECEIPTS_REVERSED {
        books.wake(document.clone());
    }
    books.put_document(document, fingerprint(fact));
    for purchase_line in arrived {
        match_waiting(books, &purchase_line, &stamp)?;
    }
    if books.settings().late_costs {
        match_waiting_receipt(books, node.as_str(), id.as_str(), &stamp)?;
    }
    Ok(())
}

/// Finds the currency of a line's stock, and converts the cost of its goods.
fn convert_line<B: Currencies + Stock>(
    books: &mut B,
    key: &CellKey,
    entity: &LegalEntity,
    line: &mut Received,
    purchased: bool,
    day: BusinessDate,
) -> Posted<(), B> {
    line.kept_in = keep_stock(books, key, (entity, line.currency), day)?;
    if line.kept_in == line.currency {
        return Ok(());
    }
    let mut kept = rate_to_keep(books, Stage::Whole, (line.currency, line.kept_in), day)?;
    kept.cost_minor = kept.worth(line.cost_minor, line.currency, line.kept_in)?;
    if purchased && line.supplier.is_empty() {
        line.kept = Some(kept);
    } else {
        (line.cost_minor, line.currency) = (kept.cost_minor, line.kept_in);
    }
    Ok(())
}

/// Rule of earlier releases: only goods of orders are converted, and only into the entity's own currency. Other goods wait for manual resolution.
fn convert_line_as_before<B: Currencies + Stock>(
    books: &mut B,
    key: &CellKey,
    entity: &LegalEntity,
    line: &mut Received,
    (first, purchased): (Currency, bool),
    day: BusinessDate,
) -> Posted<(), B> {
    let known = books.read_cell(key, |cell| cell.currency)?.unwrap_or(first);
    line.kept_in = known;
    if line.currency == first && purchased && line.supplier.is_empty() && line.exception_id.is_empty() {
        line.kept = cost_at_home(books, entity, (line.cost_minor, first), known, day)?;
    }
    if line.currency != first || (known != first && line.kept.is_none()) {
        let message = format!(
            "{} at {} is kept in {known}, the receipt in {first}, its line in {}",
            line.stock_key, key.node, line.currency
        );
        return Err(Reject::new(Reason::CurrencyMismatch, message).into());
    }
    Ok(())
}

/// Posts lines by `rule`. Lines whose order has another currency than their stock are posted as a debt, and by `converted`.
fn enter_received<B: Currencies + Ledger>(
    books: &mut B,
    (rule, converted): (&Rule, &Rule),
    taken: &Taken<'_>,
    lines: &[Received],
) -> Read<(), B> {
    let Taken { node, entity, stamp, about } = *taken;
    let plain = lines.iter().filter(|line| line.is_plain()).map(|line| (line.currency, line.posting(node)));
    for (currency, lines) in by_currency(plain) {
        books.enter(rule, entity, currency, stamp, about, &lines)?;
    }
    let mut abroad = FromAbroad::new();
    for line in lines.iter().filter(|line| line.kept.is_some()) {
        abroad.entry((line.currency, line.kept_in)).or_default().push(line.posting(node));
    }
    receive_from_abroad(books, entity, converted, stamp, about, abroad)
}

/// Remembers goods that are held in receiving.
fn hold<B: Stock + Suppliers + Suspense>(
    books: &mut B,
    taken: &Taken<'_>,
    purchase_order: &str,
    line: Received,
) -> Read<(), B> {
    let value_minor = line.stock_minor();
    let Received { stock_key, quantity, currency, cost_minor, exception_id, order_line, supplier, kept, kept_in } =
        line;
    let ordered = Ordered { entity: taken.entity, purchase_order, line: order_line, stock_key: &stock_key, currency };
    let by_line = books.settings().purchase_lines && supplier.is_empty();
    if by_line {
        note_held(books, &ordered, cost_minor)?;
    }
    let key = CellKey { node: taken.node.clone(), stock_key };
    books.edit_cell(&key, |cell| {
        cell.currency = Some(kept_in);
        cell.add_held(quantity, value_minor);
    })?;
    let id = held_key(taken.node, &exception_id);
    let order = HeldOrder { purchase_order: purchase_order.to_owned(), line: order_line };
    let purchase_line = by_line.then_some(order);
    let none = HeldGoods { cell: key, quantity: 0, value_minor: 0, purchase_line, owed: None };
    let mut held = books.held(&id)?.unwrap_or(none);
    held.quantity += quantity;
    held.value_minor += value_minor;
    if let Some(KeptCost { rate, .. }) = kept {
        held.owed.get_or_insert(HeldDebt { currency, rate, minor: 0 }).minor += cost_minor;
    }
    books.wake(wakes::held(&id));
    books.put_held(id, held);
    Ok(())
}

pub(super) fn receipt_difference_resolved<B: Costs + Documents + Suppliers>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &ReceiptDifferenceResolved,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let exception = OrderId::new(&fact.exception_id)?;
    let document = format!("decision:{node}:{exception}:{}", fact.part);
    if !is_new_document(books, &document, fact)? {
        return Ok(());
    }
    if fact.inbound_id.starts_with("transfer/") {
        // Surplus goods of a transfer, sent back, were never in the books.
        books.put_document(document, fingerprint(fact));
        return Ok(());
    }
    let stamp = incoming.stamp()?;
    let stock_key = posted_key(books.settings(), &fact.stock_key, "stock_key")?;
    let quantity = positive(fact.quantity, "quantity")?;
    let accepted = match specified::<ReceiptDecision>(fact.decision, "decision")? {
        ReceiptDecision::Unspecified | ReceiptDecision::Accept => true,
        ReceiptDecision::Refuse => false,
    };
    let id = held_key(&node, exception.as_str());
    let Some(mut held) = books.held(&id)? else {
        let message = format!("waits for the receipt whose goods exception {exception} holds");
        return Err(Wait::partner(Stage::Whole, "RECEIPT_NOT_KNOWN", wakes::held(&id), message).into());
    };
    if held.cell.stock_key != stock_key || quantity > held.quantity {
        let message = format!(
            "{} of {stock_key} decided about, of {} of {} that exception {exception} holds",
            units(quantity),
            held.quantity,
            held.cell.stock_key
        );
        return Err(Reject::new(Reason::ExceedsReturn, message).field("quantity").into());
    }
    let cost_minor = share(held.value_minor, 0, quantity, held.quantity);
    let owed = held.owed.as_mut().map(|owed| {
        let minor = share(owed.minor, 0, quantity, held.quantity);
        owed.minor -= minor;
        HeldDebt { minor, ..owed.clone() }
    });
    held.quantity -= quantity;
    held.value_minor -= cost_minor;
    let (key, order) = (held.cell.clone(), held.purchase_line.clone());
    books.put_held(id, held);
    let (is_own, currency) = books.edit_cell(&key, |cell| {
        cell.add_held(-quantity, -cost_minor);
        (cell.supplier.is_empty(), cell.currency)
    })?;
    let entity = &record.entity;
    let about = format!("{} of {stock_key} at {node}, receipt {}", units(quantity), fact.receipt_id);
    if let Some(currency) = currency.filter(|_| is_own) {
        let line = Line { node: Some(&node), item: Some(key.item()), cost_minor, ..Line::new() };
        match &owed {
            Some(owed) if !accepted => refuse_from_abroad(books, entity, owed, currency, line, &about, &stamp)?,
            _ => {
                let rule = if accepted { &HELD_ACCEPTED } else { &HELD_REFUSED };
                books.enter(rule, entity, currency, &stamp, &about, &[line])?;
            }
        }
    }
    let owed_minor = owed.as_ref().map_or(cost_minor, |owed| owed.minor);
    let owed_in = owed.as_ref().map(|owed| owed.currency).or(currency);
    let ordered = order.as_ref().zip(owed_in).map(|(order, currency)| Ordered {
        entity,
        purchase_order: &order.purchase_order,
        line: order.line,
        stock_key: &stock_key,
        currency,
    });
    if let Some(ordered) = &ordered {
        note_held(books, ordered, -owed_minor)?;
    }
    if accepted {
        let expected = match (&ordered, currency) {
            (Some(_), Some(currency)) if owed.is_none() => {
                let expected = books.settings().landed_costs(&node, key.item(), (quantity, cost_minor));
                let line = expected_line(&node, &stock_key, &expected);
                books.enter(&LANDED_EXPECTED, entity, currency, &stamp, &about, &[line])?;
                expected
            }
            _ => Estimates::new(),
        };
        let value_minor = cost_minor + expected.values().sum::<i64>();
        let layer = receive_units(books, &key, quantity, value_minor, entity, &stamp)?;
        books.edit_cell(&key, |cell| cell.note_cost(quantity, value_minor))?;
        if let Some(ordered) = &ordered {
            let (receipt, date) = (fact.receipt_id.as_str(), stamp.posting);
            let kept = owed.map(|owed| KeptCost { rate: owed.rate, cost_minor, currency });
            note_received(books, ordered, receipt, date, &key, layer, (quantity, owed_minor, expected), kept)?;
        }
    }
    books.put_document(document, fingerprint(fact));
    if let Some(ordered) = &ordered {
        match_waiting(books, &ordered.key(), &stamp)?;
    }
    Ok(())
}

/// Posts the refusal of held goods whose order and stock differ in currency. Both the debt and the goods' value are reversed.
fn refuse_from_abroad<B: Currencies + Ledger>(
    books: &mut B,
    entity: &LegalEntity,
    owed: &HeldDebt,
    kept_in: Currency,
    line: Line<'_>,
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let cost_minor = line.cost_minor;
    let debt = Line { expense: Role::Grni, cost_minor: owed.minor, ..line.clone() };
    books.enter(&OWED_REVERSED, entity, owed.currency, stamp, about, &[debt])?;
    let goods = Line { cost_minor: 0, carried_minor: -cost_minor, ..line };
    books.enter(&HELD_CONVERTED, entity, kept_in, stamp, about, &[goods])?;
    books.note_goods_debt(entity, (owed.currency, kept_in), stamp.posting, (-owed.minor, -cost_minor))
}

fn by_currency<'a>(lines: impl Iterator<Item = (Currency, Line<'a>)>) -> BTreeMap<Currency, Vec<Line<'a>>> {
    let mut sorted = BTreeMap::<Currency, Vec<Line<'a>>>::new();
    for (currency, line) in lines {
        sorted.entry(currency).or_default().push(line);
    }
    sorted
}

fn received(settings: &Settings, (n, line): (usize, &ReceiptLine)) -> Result<Received, Reject> {
    let field = |part: &str| format!("lines[{n}].{part}");
    let cost = required(&line.cost, &field("cost"))?;
    if cost.minor < 0 {
        return Err(Reject::new(Reason::AmountNegative, "the cost of a receipt is negative").field(field("cost")));
    }
    if cost.minor > stockmesh_proto::convert::MAX_AMOUNT_MINOR {
        return Err(Reject::new(Reason::AmountTooLarge, "the cost of a receipt is too large").field(field("cost")));
    }
    let stock_key = posted_key(settings, &line.stock_key, &field("stock_key"))?;
    let quantity = positive(line.quantity, &field("quantity"))?;
    let currency = currency(&cost.currency_code, &field("cost.currency_code"))?;
    Ok(Received {
        stock_key,
        quantity,
        currency,
        cost_minor: cost.minor,
        exception_id: line.exception_id.clone(),
        order_line: line.inbound_line,
        supplier: String::new(),
        kept: None,
        kept_in: currency,
    })
}

/// Posting line for the landed costs that are expected on received goods.
fn expected_line<'a>(node: &'a NodeId, stock_key: &'a StockKey, expected: &Estimates) -> Line<'a> {
    Line { node: Some(node), item: Some(&stock_key.item), carried_minor: expected.values().sum(), ..Line::new() }
}
