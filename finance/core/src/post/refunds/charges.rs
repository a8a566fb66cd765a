//! Refunds that involve no goods: of charges, and of payments for cancelled units.

use stockmesh_proto::convert::required;
use stockmesh_proto::feed::v1::RefundCommitted;
use stockmesh_types::{Reason, Reject};

use super::exchanges::pay_other_order;
use super::note_counted;
use super::paid::{Judged, name_as_sold, price_of, remember_people};
use crate::journal::Stamp;
use crate::outcome::Wait;
use crate::post::billing::{Billed, bill_entry, money, note_refund};
use crate::post::charges::{REFUND_CHARGE, charge_lines};
use crate::post::incoming::{Incoming, fingerprint};
use crate::records::{BillKind, BillLine, ChargeState, SaleId, Stage};
use crate::settings::practice::CUSTOMER_ACCOUNTS;
use crate::tables::{Customers, Documents, Ledger, Posted, Sales};
use crate::wakes;

/// A refund of a charge, which is about no goods.
pub(super) fn charge_refunded<B: Customers + Documents + Ledger + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &RefundCommitted,
    (key, document): (SaleId, String),
    stamp: &Stamp,
) -> Posted<(), B> {
    let (order_id, number) = (&fact.order_id, fact.charge);
    let amount = required(&fact.amount, "amount")?;
    let mut refunded = price_of(fact, amount.minor)?;
    let Some(mut sale) = books.sale(&key)? else {
        let message = format!("waits for order {order_id}");
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key, message).into());
    };
    let Some(charge) = sale.charges.iter_mut().find(|charge| charge.charge == number) else {
        return Err(Reject::new(Reason::UnknownOrderLine, format!("order {order_id} has no charge {number}")).into());
    };
    let seller = match &charge.state {
        ChargeState::Earned(seller) => seller.clone(),
        ChargeState::Open => {
            let message = format!("waits for a first shipment of order {order_id}");
            return Err(Wait::partner(Stage::Whole, "SHIPMENT_NOT_KNOWN", wakes::earned(&key), message).into());
        }
        ChargeState::Cancelled => {
            let message = format!("charge {number} of order {order_id} was cancelled");
            return Err(Reject::new(Reason::ExceedsLine, message).into());
        }
    };
    name_as_sold(books.settings(), &mut refunded, &charge.price);
    charge.refunded_minor += amount.minor;
    if note_counted(books, fact)? {
        charge.uncounted_minor = (charge.uncounted_minor - amount.minor).max(0);
        sale.money.elsewhere_minor += if fact.settled { amount.minor } else { 0 };
        books.put_sale(key, sale);
        books.put_document(document, fingerprint(fact));
        return Ok(());
    }
    let about = format!("{}, {} of order {order_id}", fact.refund_id, charge.name);
    let item = if books.settings().practice >= CUSTOMER_ACCOUNTS { charge.name.clone() } else { String::new() };
    let lines = charge_lines(&sale, order_id, vec![(String::new(), refunded.clone())]);
    let entered_after = books.head().number;
    books.enter(&REFUND_CHARGE, &seller, sale.currency, stamp, &about, &lines)?;
    note_refund(books, &seller, &sale, order_id, stamp);
    remember_people(books, incoming, &Judged::of(fact, &seller, sale.currency, amount.minor));
    let about = format!("refund {}", fact.refund_id);
    let kind = BillKind::CreditNote;
    let bill = Billed { kind, entity: &seller, sale: &sale, order_id, about, entered_after };
    bill_entry(books, bill, vec![BillLine { item, ..money(refunded) }], stamp)?;
    sale.money.elsewhere_minor += pay_other_order(books, fact, &sale, &seller, stamp)?;
    books.put_sale(key, sale);
    books.put_document(document, fingerprint(fact));
    Ok(())
}

/// A refund of money paid for cancelled units and charges: it has been payable since they were cancelled.
pub(super) fn cancelled_refunded<B: Customers + Documents + Ledger + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &RefundCommitted,
    (key, document): (SaleId, String),
    stamp: &Stamp,
) -> Posted<(), B> {
    let amount = required(&fact.amount, "amount")?;
    price_of(fact, amount.minor)?;
    let Some(mut sale) = books.sale(&key)? else {
        let message = format!("waits for order {}", fact.order_id);
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key, message).into());
    };
    sale.cancelled_refunded_minor += amount.minor;
    let seller = sale.entity.clone();
    remember_people(books, incoming, &Judged::of(fact, &seller, sale.currency, amount.minor));
    sale.money.elsewhere_minor += pay_other_order(books, fact, &sale, &seller, stamp)?;
    books.put_sale(key, sale);
    books.put_document(document, fingerprint(fact));
    Ok(())
}
