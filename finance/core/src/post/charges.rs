//! Order charges other than goods: delivery, gift wrap, service.
//!
//! The selling entity earns a charge in full with the order's first posted shipment. Nothing remains to be done once the carrier has the
//! goods. Until then a prepaid charge is a deposit, like prepaid goods. A charge is cancelled with its order if nothing ships.
//! Charges are refunded separately from goods.

use stockmesh_proto::common::v1::Order;
use stockmesh_proto::feed::v1::OrderChargesCancelled;
use stockmesh_proto::prices::{charge_word, check_charges};
use stockmesh_types::{LegalEntity, OrderId, Reason, Reject};

use super::incoming::{Incoming, check_coordinator, price};
use crate::accounts::Role;
use crate::outcome::Wait;
use crate::records::{ChargeState, Price, Sale, SaleCharge, SaleId, Settlement, Stage, order_key};
use crate::rules::{Amount, CANCEL_DEPOSIT, Line, Rule, cr, cr_settlement, dr, dr_settlement, rules};
use crate::settings::Settings;
use crate::tables::{Ledger, Posted, Sales, Suspense};
use crate::wakes;

rules! {
    CHARGE_RULES;
    /// Charges of an order beside its goods: earned with its first shipment.
    SHIPMENT_CHARGES "shipment.charges/1" "Charges of" [
        dr_settlement(Amount::Owed), dr(Role::OrderCharges, Amount::Discount), dr(Role::CouponReceivable, Amount::Coupon),
        cr(Role::OrderCharges, Amount::Sales), cr(Role::TaxPayable, Amount::Taxes),
    ];
    /// Charges were earned before finance heard that their taxes had changed.
    CHARGES_REVERSED "shipment.charges-reversed/1" "Voided charges of" [
        dr(Role::OrderCharges, Amount::Sales), dr(Role::TaxPayable, Amount::Taxes),
        cr_settlement(Amount::Owed), cr(Role::OrderCharges, Amount::Discount), cr(Role::CouponReceivable, Amount::Coupon),
    ];
    /// A refund of a charge.
    REFUND_CHARGE "refund.charge/1" "Refund of a charge:" [
        dr(Role::OrderCharges, Amount::NetSales), dr(Role::TaxPayable, Amount::Taxes),
        cr(Role::RefundsPayable, Amount::Gross),
    ];
}

/// Charges of an order as it was placed.
pub(super) fn order_charges(settings: &Settings, order: &Order) -> Result<Vec<SaleCharge>, Reject> {
    check_charges(&order.charges, "charges")?;
    let charge = |charge: &stockmesh_proto::common::v1::OrderCharge| {
        Ok(SaleCharge {
            charge: charge.charge,
            name: charge_word(charge.kind()).to_owned(),
            price: price(settings, &charge.price, "price")?,
            state: ChargeState::Open,
            refunded_minor: 0,
            uncounted_minor: 0,
        })
    };
    order.charges.iter().map(charge).collect()
}

/// Charges that a shipment earns beside its goods: name and price.
pub(super) fn earned(sale: &Sale) -> Vec<(String, Price)> {
    let open = sale.charges.iter().filter(|charge| charge.state == ChargeState::Open);
    open.map(|charge| (charge.name.clone(), charge.price.clone())).collect()
}

/// Notes that a shipment earned the charges of its order.
pub(super) fn note_earned<B: Sales + Suspense>(books: &mut B, key: &SaleId, mut sale: Sale, entity: &LegalEntity) {
    for charge in sale.charges.iter_mut().filter(|charge| charge.state == ChargeState::Open) {
        charge.state = ChargeState::Earned(entity.clone());
    }
    books.put_sale(key.clone(), sale);
    books.wake(wakes::earned(key));
}

pub(super) fn order_charges_cancelled<B: Ledger + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &OrderChargesCancelled,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    let id = OrderId::new(&fact.order_id)?;
    let key = order_key(id.as_str());
    let stamp = incoming.stamp()?;
    let Some(mut sale) = books.sale(&key)? else {
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key, format!("waits for order {id}")).into());
    };
    if sale.charges.iter().any(|charge| matches!(charge.state, ChargeState::Earned(_))) {
        let message = format!("goods of order {id} have left: its charges are not cancelled with it");
        return Err(Reject::new(Reason::ExceedsLine, message).into());
    }
    if sale.settlement == Settlement::Deposit {
        let lines = charge_lines(&sale, id.as_str(), earned(&sale));
        let about = format!("charges of order {id}");
        books.enter(&CANCEL_DEPOSIT, &sale.entity, sale.currency, &stamp, &about, &lines)?;
    }
    sale.charges.iter_mut().for_each(|charge| charge.state = ChargeState::Cancelled);
    books.put_sale(key, sale);
    Ok(())
}

/// Lines of an entry about charges.
pub(super) fn charge_lines<'a>(sale: &'a Sale, order_id: &'a str, charges: Vec<(String, Price)>) -> Vec<Line<'a>> {
    let line = |(_, price)| Line { channel: &sale.channel, order_id, price, ..Line::new() };
    charges.into_iter().map(line).collect()
}
