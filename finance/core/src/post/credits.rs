//! Credit for returned goods, derived from the totals of their order line ([`stockmesh_types::account`]). A fact that arrives later can change these
//! totals, for example by reporting an earlier refund or more shipped units. Each such fact posts the difference, so the books are the same in any
//! order of arrival.
//!
//! Must not know: the kind of fact that changed the totals.

use stockmesh_types::{Charge, LegalEntity, NodeId};

use super::billing::{Billed, bill_entry, money, note_refund};
use crate::journal::Stamp;
use crate::records::{BillKind, BillLine, Price, Sale, SaleId, SaleLine};
use crate::rules::{Line, RETURN_LOWERED, RETURN_REVENUE};
use crate::settings::practice::CUSTOMER_ACCOUNTS;
use crate::tables::{Customers, Documents, Ledger, Posted, Read, Sales, Stock};

/// An order line, as entries about it name it.
pub(super) struct OfLine<'a> {
    pub id: &'a SaleId,
    pub number: u32,
    pub sale: &'a Sale,
    /// Entity that owes refunds of the line.
    pub seller: &'a LegalEntity,
    pub node: Option<&'a NodeId>,
    pub order_id: &'a str,
    pub about: &'a str,
}

/// Writes a changed line. Posts the change of the credit for its returned goods, and returns the increase.
pub(super) fn write_line<B: Ledger + Sales>(
    books: &mut B,
    of: &OfLine<'_>,
    line: SaleLine,
    stamp: &Stamp,
) -> Read<Charge, B> {
    let before = books.sale_line(of.id, of.number)?.map_or_else(Charge::default, |known| known.credited());
    let more = line.credited().less(&before);
    let (rule, change) = match more.owed_minor() {
        1.. => (&RETURN_REVENUE, more.clone()),
        _ => (&RETURN_LOWERED, Charge::default().less(&more)),
    };
    let posting = Line {
        node: of.node,
        item: Some(&line.stock_key.item),
        channel: &of.sale.channel,
        order_id: of.order_id,
        price: line.price.with(&change),
        ..Line::new()
    };
    books.enter(rule, of.seller, of.sale.currency, stamp, of.about, &[posting])?;
    books.put_sale_line(of.id.clone(), of.number, line);
    Ok(more)
}

/// Writes a line after more of its units shipped. The credit for units returned earlier may rise.
pub(super) fn write_shipped<B: Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    of: OfLine<'_>,
    line: SaleLine,
    stamp: &Stamp,
) -> Posted<(), B> {
    let first = line.supplies.first().filter(|_| line.returned > 0).map(|first| first.issue.clone());
    let Some(first) = first else {
        books.put_sale_line(of.id.clone(), of.number, line);
        return Ok(());
    };
    let (seller, price, entered_after) =
        (books.issue(&first)?.seller().clone(), line.price.clone(), books.head().number);
    let of = OfLine { seller: &seller, ..of };
    let more = write_line(books, &of, line, stamp)?;
    if more.owed_minor() != 0 {
        note_refund(books, &seller, of.sale, of.order_id, stamp);
    }
    let about = format!("returned goods of order {}", of.order_id);
    bill_credit(books, &of, (&price.with(&more), 1, entered_after), about, stamp)
}

/// Writes a document for a change of `owed` in the amount due to the customer, which is for some `units` of the line.
pub(super) fn bill_credit<B: Customers + Documents + Ledger + Sales>(
    books: &mut B,
    of: &OfLine<'_>,
    (owed, units, entered_after): (&Price, i64, u64),
    about: String,
    stamp: &Stamp,
) -> Posted<(), B> {
    let (kind, price) = match owed.owed_minor() {
        0 => return Ok(()),
        1.. => (BillKind::CreditNote, owed.clone()),
        _ => (BillKind::Invoice, owed.with(&Charge::default().less(&owed.charge()))),
    };
    let OfLine { sale, seller: entity, order_id, .. } = *of;
    let names_goods = kind == BillKind::CreditNote && books.settings().practice >= CUSTOMER_ACCOUNTS;
    let line = match books.sale_line(of.id, of.number)?.filter(|_| names_goods) {
        Some(sold) => BillLine { item: sold.stock_key.item.to_string(), quantity: units, price },
        None => money(price),
    };
    bill_entry(books, Billed { kind, entity, sale, order_id, about, entered_after }, vec![line], stamp)
}
