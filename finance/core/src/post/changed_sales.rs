//! Posts what follows from a sale's totals, once a whole fact is posted. Totals alone decide, so the order of arrival does not matter.
//!
//! Must not know: the kind of fact that changed the sale.

use super::incoming::Incoming;
use super::order_payments::{follow_unassigned, set_order_off};
use super::requested_invoices::bill_changes;
use super::unpaid::follow_unpaid;
use crate::tables::{Banking, Currencies, Customers, Documents, Ledger, Read, Sales, Stock};

pub(super) fn follow_changed_sales<B: Banking + Currencies + Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    incoming: &Incoming<'_>,
) -> Read<(), B> {
    // A step that writes the sale marks it again; the next round finds nothing to do.
    while let Some(key) = books.next_changed_sale() {
        let Some(mut sale) = books.sale(&key)?.filter(|sale| sale.is_watched()) else { continue };
        // A fact without a date has posted nothing.
        let Ok(stamp) = incoming.stamp() else { continue };
        if let Some(order_id) = key.strip_prefix("order:") {
            follow_unpaid(books, order_id, &mut sale, &stamp)?;
            if sale.money.at_desk.is_some() {
                follow_unassigned(books, order_id, &mut sale, &stamp)?;
                set_order_off(books, incoming, (order_id, &sale), &stamp)?;
            }
        }
        let entry_number = books.head().number;
        bill_changes(books, &key, sale, (entry_number, &stamp), false)?;
    }
    Ok(())
}
