//! The supplier of each purchase order, and the block of an invoice that comes from another supplier.
//!
//! Purchase orders that only the buyer's own system knows have no supplier here, and block nothing.

use stockmesh_proto::feed::v1::PurchaseOrderPlaced;

use crate::post::incoming::{Incoming, check_coordinator};
use crate::records::{Block, BlockReason, Invoice, InvoiceLine, OrderedFrom, is_consigned};
use crate::settings::practice::SUPPLIERS_COMPARED;
use crate::tables::{Posted, Read, Suppliers};

pub(in crate::post) fn purchase_order_placed<B: Suppliers>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &PurchaseOrderPlaced,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    books.put_ordered_from(&fact.purchase_order_id, OrderedFrom { supplier: fact.supplier.clone() });
    Ok(())
}

/// Blocks line `n` of an invoice if its goods were ordered from another supplier.
pub(super) fn check_supplier<B: Suppliers>(
    books: &mut B,
    n: usize,
    invoice: &Invoice,
    line: &InvoiceLine,
) -> Read<Option<Block>, B> {
    if books.settings().practice < SUPPLIERS_COMPARED || is_consigned(&line.purchase_line) {
        return Ok(None);
    }
    let ordered = books.ordered_from(&line.purchase_order)?;
    let payee = books.payee(&invoice.supplier)?;
    let other =
        ordered.filter(|ordered| !ordered.supplier.is_empty() && !payee.names().any(|name| *name == ordered.supplier));
    Ok(other.map(|OrderedFrom { supplier }| Block {
        reason: BlockReason::OtherSupplier,
        amount_minor: line.net_minor,
        detail: format!(
            "line {}: {} was ordered from {supplier}, and the invoice is from {}",
            n + 1,
            line.purchase_order,
            invoice.supplier
        ),
    }))
}
