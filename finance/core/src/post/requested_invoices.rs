//! Invoices and credit notes on request, for orders and till sales that are not on account.
//!
//! The sale remembers what its documents add up to. After each fact, the difference from what the customer has and keeps becomes a new document. So
//! parcels, returns, refunds and voids need no code of their own.
//!
//! Must not know: the kind of fact that changed the sale.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::InvoiceRequested;
use stockmesh_types::{BusinessDate, LegalEntity, NodeId, OrderId, Reason, Reject};

use super::billing::{Billed, write_bill};
use super::charges::earned;
use super::office::Offered;
use super::unpaid::{open_minor, unpaid_shipped_minor};
use crate::journal::Stamp;
use crate::records::{
    BillKind, BillLine, ChargeState, Price, Sale, SaleId, SaleLine, Settlement, counter_key, order_key, spoken,
};
use crate::settings::practice;
use crate::tables::{Customers, Documents, Ledger, Posted, Read, Sales, Stock};

/// The key in [`Sale::invoiced`], the seller, and the goods or the charge that the customer has and keeps.
type Supplied = Vec<(String, LegalEntity, BillLine)>;

fn supplied<B: Sales + Stock>(books: &mut B, key: &SaleId, sale: &Sale) -> Read<Supplied, B> {
    let mut all = Supplied::new();
    for (number, line) in sale.lines.iter().zip(books.sale_lines(key, sale)?) {
        let Some(first) = line.supplies.first() else { continue };
        let mut charge = line.price.charge().part(0, line.shipped, line.quantity).less(&line.credited());
        charge = charge.plus(&line.refunds.fees.as_part_of(&line.price)).plus(&line.till_fees.as_part_of(&line.price));
        charge = charge.less(&line.refunds.allowed.as_part_of(&line.price));
        let (item, quantity) = (line.stock_key.item.to_string(), line.shipped - line.returned);
        let kept = BillLine { item, quantity, price: line.price.with(&charge) };
        all.push((format!("line {number}"), books.issue(&first.issue)?.seller().clone(), kept));
    }
    for charge in &sale.charges {
        let (ChargeState::Earned(seller), whole @ 1..) = (&charge.state, charge.price.owed_minor()) else { continue };
        let price = charge.price.part(charge.refunded_minor.clamp(0, whole), whole, whole);
        let kept = BillLine { item: charge.name.clone(), quantity: 1, price };
        all.push((format!("charge {}", charge.charge), seller.clone(), kept));
    }
    Ok(all)
}

/// The line of a document that leads from one total to the next; `None`: no amount changed.
fn difference(before: &BillLine, now: &BillLine) -> Option<(BillKind, BillLine)> {
    let known = if before.price == Price::default() { now.price.part(0, 0, 1) } else { before.price.clone() };
    let more = now.price.with(&now.price.charge().less(&known.charge()));
    let (kind, price) = match more.owed_minor() {
        0 => return None,
        1.. => (BillKind::Invoice, more),
        _ => (BillKind::CreditNote, more.negated()),
    };
    let quantity = (now.quantity - before.quantity).abs().max(1);
    Some((kind, BillLine { item: now.item.clone(), quantity, price }))
}

/// Writes the documents that an invoiced sale lacks. They are about the entry and the day of supply that are given.
/// `is_requested`: a person asks for them now.
pub(super) fn bill_changes<B: Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    key: &SaleId,
    mut sale: Sale,
    (entry_number, stamp): (u64, &Stamp),
    is_requested: bool,
) -> Read<(), B> {
    let Some(mut invoiced) = sale.invoiced.clone() else { return Ok(()) };
    let mut documents: BTreeMap<(bool, LegalEntity), Vec<BillLine>> = BTreeMap::new();
    for (name, seller, now) in supplied(books, key, &sale)? {
        let before = invoiced.insert(name, now.clone()).unwrap_or_default();
        if let Some((kind, line)) = difference(&before, &now) {
            documents.entry((kind == BillKind::CreditNote, seller)).or_default().push(line);
        }
    }
    if documents.is_empty() {
        return Ok(());
    }
    let till_sale = key.strip_prefix("sale:").and_then(|rest| rest.split_once(':'));
    let (node, order_id) = till_sale.unwrap_or(("", key.strip_prefix("order:").unwrap_or(key)));
    // The card of an order that is due on shipment is captured after the parcel's invoice is written.
    let is_known = sale.settlement == Settlement::Deposit || is_requested;
    let mut unpaid_minor = 0;
    if is_known && books.settings().practice >= practice::ONE_PAID_FIGURE {
        // Nobody is asked to pay again what went back at the provider.
        let refunded_minor: i64 = sale.money.unassigned.iter().map(|(_, price)| price.owed_minor()).sum();
        unpaid_minor = (unpaid_shipped_minor(&sale, &books.sale_lines(key, &sale)?) - refunded_minor).max(0);
    }
    for ((is_credit, entity), lines) in documents {
        let Some(issuer) = books.settings().invoicing.get(&entity).cloned() else { continue };
        let kind = if is_credit { BillKind::CreditNote } else { BillKind::Invoice };
        let billed = Billed { kind, entity: &entity, sale: &sale, order_id, about: spoken(key), entered_after: 0 };
        let date = books.open_day_from(&entity, stamp.posting);
        let owed_minor: i64 = lines.iter().map(|line| line.price.owed_minor()).sum();
        let due_minor = if is_credit { 0 } else { unpaid_minor.min(owed_minor) };
        unpaid_minor -= due_minor;
        write_bill(books, &billed, (&issuer, node, due_minor), lines, (entry_number, date), stamp)?;
    }
    sale.invoiced = Some(invoiced);
    books.put_sale(key.clone(), sale);
    Ok(())
}

/// The lines of an order's pro forma invoice, and the amount that is left to pay. `None`: no invoice is requested, goods have shipped, or none are left.
#[must_use]
pub fn pro_forma(sale: &Sale, lines: &[SaleLine]) -> Option<(Vec<BillLine>, i64)> {
    let goods = lines.iter().filter(|line| line.cancelled < line.quantity).map(|line| {
        let quantity = line.quantity - line.cancelled;
        BillLine { item: line.stock_key.item.to_string(), quantity, price: line.price.part(0, quantity, line.quantity) }
    });
    let mut all: Vec<BillLine> = goods.collect();
    if sale.invoiced.is_none() || all.is_empty() || lines.iter().any(|line| line.shipped > 0) {
        return None;
    }
    all.extend(earned(sale).into_iter().map(|(item, price)| BillLine { item, quantity: 1, price }));
    let owed_minor: i64 = all.iter().map(|line| line.price.owed_minor()).sum();
    let is_due_later = sale.settlement == Settlement::Psp && sale.money.at_desk.is_none();
    let unpaid_minor = if is_due_later { owed_minor } else { open_minor(sale, lines, owed_minor) };
    Some((all, unpaid_minor.min(owed_minor).max(0)))
}

pub(super) fn invoice_requested<B: Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    fact: &InvoiceRequested,
    today: Stamp,
) -> Posted<Offered, B> {
    let InvoiceRequested { sale_id, node, customer, supplied_date, entry_number } = fact;
    let refuse = |reason, message: String, field: &str| Err(Reject::new(reason, message).field(field).into());
    OrderId::new(sale_id).map_err(|reject| reject.field("sale_id"))?;
    let key = match node.as_str() {
        "" => order_key(sale_id),
        node => counter_key(NodeId::new(node).map_err(|reject| reject.field("node"))?.as_str(), sale_id),
    };
    let Some(mut sale) = books.sale(&key)? else {
        return refuse(Reason::UnknownOrder, format!("the books have no {}", spoken(&key)), "sale_id");
    };
    if sale.invoiced.is_some() || sale.settlement == Settlement::Receivable {
        return Ok(Offered::Repeated);
    }
    let sellers = supplied(books, &key, &sale)?.into_iter().map(|(_, seller, _)| seller);
    let mut sellers = sellers.chain([sale.entity.clone()]);
    if let Some(entity) = sellers.find(|entity| !books.settings().invoicing.contains_key(entity)) {
        let message = format!("{entity} writes no invoices yet: enter the company's name and address first");
        return refuse(Reason::InvalidValue, message, "sale_id");
    }
    let lines = books.sale_lines(&key, &sale)?;
    if lines.iter().all(|line| line.returned + line.cancelled >= line.quantity) {
        return refuse(Reason::InvalidValue, format!("nothing is left of {} to invoice", spoken(&key)), "sale_id");
    }
    if sale.customer.is_empty() {
        sale.customer.clone_from(customer);
    }
    if books.buyer_of(&sale.customer, sale_id, node)?.is_none() {
        return refuse(Reason::MissingField, "give the customer's billing details first".to_owned(), "customer");
    }
    let effective = if supplied_date.is_empty() { today.effective } else { BusinessDate::parse(supplied_date)? };
    sale.invoiced = Some(BTreeMap::new());
    books.put_sale(key.clone(), sale.clone());
    bill_changes(books, &key, sale, (*entry_number, &Stamp { effective, ..today }), true)?;
    Ok(Offered::Taken)
}
