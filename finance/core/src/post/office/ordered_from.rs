//! Purchase orders as finance knows them: their supplier, their close, and prices that changed after goods had arrived.
//!
//! Purchase orders that only the buyer's own system knows have no supplier here, and block nothing.

use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, currency};
use stockmesh_proto::feed::v1::{PurchaseOrderPlaced, PurchasePricesAgreed};
use stockmesh_types::{NodeId, Reason, Reject};

use super::handed::Offered;
use crate::limits::INVOICE_LINES;
use crate::post::incoming::{Incoming, check_coordinator, fingerprint};
use crate::post::purchases::next_units;
use crate::records::{Block, BlockReason, Invoice, InvoiceLine, OrderedFrom, is_consigned};
use crate::settings::practice::{SUPPLIER_ACCOUNTS, SUPPLIERS_COMPARED};
use crate::tables::{Documents, Nodes, Posted, Read, Suppliers, Trails};

pub(in crate::post) fn purchase_order_placed<B: Suppliers>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &PurchaseOrderPlaced,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    let known = books.ordered_from(&fact.purchase_order_id)?.unwrap_or_default();
    books.put_ordered_from(&fact.purchase_order_id, OrderedFrom { supplier: fact.supplier.clone(), ..known });
    Ok(())
}

/// A site expects no more goods. Nothing is posted: missing units were never owed.
pub(in crate::post) fn purchase_order_closed<B: Suppliers>(books: &mut B, inbound_id: &str) -> Posted<(), B> {
    if let Some(id) = inbound_id.strip_prefix("po/").filter(|_| books.settings().practice >= SUPPLIER_ACCOUNTS) {
        let known = books.ordered_from(id)?.unwrap_or_default();
        books.put_ordered_from(id, OrderedFrom { closed: true, ..known });
    }
    Ok(())
}

/// Whether an invoice has goods, and all their purchase orders are closed.
pub(super) fn is_closed<B: Suppliers>(books: &mut B, invoice: &Invoice) -> Read<bool, B> {
    invoice.is_of_closed_orders(|id| books.ordered_from(id))
}

pub(super) fn prices_agreed<B: Documents + Nodes + Suppliers + Trails>(
    books: &mut B,
    fact: &PurchasePricesAgreed,
) -> Posted<Offered, B> {
    let PurchasePricesAgreed { purchase_order, revision, node, currency_code, prices } = fact;
    let (document, currency) =
        (format!("prices:{purchase_order}:{revision}"), currency(currency_code, "prices.currency_code")?);
    let is_wrong = prices.iter().any(|price| price.quantity < 1 || !(0..=MAX_AMOUNT_MINOR).contains(&price.cost_minor));
    if is_wrong || prices.len() > 4 * INVOICE_LINES {
        return Err(Reject::new(Reason::InvalidValue, "a price is out of range, or there are too many")
            .field("prices.prices")
            .into());
    }
    let node = books.node(&NodeId::new(node).map_err(|reject| reject.field("prices.node"))?)?;
    let (Some(node), None) = (node, books.document(&document)?) else { return Ok(Offered::Repeated) };
    for price in prices {
        let prefix = format!("purchase:{}:{currency}:{purchase_order}:{}:", node.entity, price.order_line);
        for purchase in books.purchase_lines_from(&prefix)? {
            for (id, ..) in next_units(books, &purchase, purchase.open_units())? {
                let mut slice = books.slice(&id)?;
                let cost = i128::from(price.cost_minor) * i128::from(slice.quantity) / i128::from(price.quantity);
                slice.agreed_minor = i64::try_from(cost).ok();
                books.put_slice(slice);
            }
        }
    }
    books.put_document(document, fingerprint(fact));
    Ok(Offered::Taken)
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
    Ok(other.map(|OrderedFrom { supplier, .. }| Block {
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
