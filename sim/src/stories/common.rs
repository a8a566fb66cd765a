//! Steps that several stories share.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{
    BoughtOn, CounterReturnLine, CounterSale, CounterTerms, InspectReturn, Origin, ReceiveReturn, ReturnAtCounter,
    SaleLine, ShipItems, ShipLine,
};
use stockmesh_proto::common::v1::{LinePrice, TaxLine, TaxRegime, Tender};
use stockmesh_proto::coordinator::v1::{ReturnAuthorisation, ReturnAuthorisationLine};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{Disposition, PayoutLine, PayoutLineKind, PayoutReceived};
use stockmesh_proto::prices::set_taxes;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{AuthoriseReturn, RequestRefund};
use stockmesh_types::{Currency, NodeId, OrderId, StockKey};

use crate::chaos::stage::{document, key};
use crate::chaos::{Broken, Stage};

/// The item of the stories: each unit costs 7.
pub(super) const ITEM: &str = "B";

/// A price with VAT of 20 %, given to the minor unit.
pub(super) fn price(sales_minor: i64, discount_minor: i64, tax_minor: i64) -> LinePrice {
    let tax = TaxLine {
        jurisdiction: "GB".into(),
        regime: TaxRegime::Vat.into(),
        rate_ppm: 200_000,
        taxable_minor: sales_minor - discount_minor,
        tax_minor,
    };
    LinePrice { sales_minor, discount_minor, taxes: vec![tax], ..LinePrice::default() }
}

/// A price as the customer saw it, including VAT of 20 %.
pub(super) fn seen(minor: i64) -> Result<LinePrice, Broken> {
    let mut price = LinePrice { sales_minor: minor, taxes_inside: true, ..LinePrice::default() };
    let regime = TaxRegime::Vat.into();
    let rate = TaxLine { jurisdiction: "GB".into(), regime, rate_ppm: 200_000, ..TaxLine::default() };
    let taxed = set_taxes(&mut price, &[rate]);
    taxed.map(|()| price).map_err(|reject| Broken { invariant: "the story goes on", what: reject.message })
}

/// A coordinator refund for units of line 1 of an order. The amount is part of their price; 0 means all of it.
pub(super) fn refund(id: &str, order: &str, quantity: i64, with_return: bool, amount_minor: i64) -> RequestRefund {
    let (refund_id, order_id) = (id.into(), order.into());
    RequestRefund { refund_id, order_id, line: 1, quantity, with_return, amount_minor, ..RequestRefund::default() }
}

/// Authorises the return of a unit of line 1 of an order.
pub(super) fn authorise(stage: &mut Stage, id: &str, order: &str) -> Result<(), Broken> {
    let lines = vec![ReturnAuthorisationLine { line: 1, quantity: 1, received: 0 }];
    let (authorisation_id, order_id) = (id.into(), order.into());
    let authorisation = Some(ReturnAuthorisation { authorisation_id, order_id, lines, ..Default::default() });
    stage.ask(Kind::AuthoriseReturn(AuthoriseReturn { authorisation }))
}

/// Checks an order's open amount at the coordinator and in finance. A negative amount is owed to the customer.
pub(super) fn open(stage: &mut Stage, order: &str, minor: i64) -> Result<(), Broken> {
    let account = stage.account(order)?;
    if account.open_minor == minor {
        return Ok(());
    }
    let what = format!("{order}: {minor} are open as worked out, and the account is {account:?}");
    Err(Broken { invariant: "an order has one account", what })
}

pub(super) fn item() -> Result<StockKey, Broken> {
    key(ITEM).ok_or(Broken { invariant: "the story goes on", what: "no such item".into() })
}

/// Ships units of an order from `dc-1`.
pub(super) fn ship(stage: &mut Stage, shipment: &str, order: &str, quantity: i64) -> Result<(), Broken> {
    let allocation = stage.work("dc-1", order).first().map(|(id, _)| *id);
    let missing = || Broken { invariant: "the story goes on", what: format!("dc-1 has no work of order {order}") };
    let lines = vec![ShipLine::plain(allocation.ok_or_else(missing)?, quantity)];
    stage.at("dc-1", Command::ShipItems(ShipItems::plain(document(shipment)?, lines, String::new(), String::new())))
}

/// Units of line 1 of an order come back to a node.
pub(super) fn take_back(stage: &mut Stage, node: &str, id: &str, order: &str, quantity: i64) -> Result<(), Broken> {
    let bought_on = BoughtOn::Order { order_id: document(order)?, line: 1 };
    let (return_id, stock_key, origin) = (document(id)?, item()?, Origin::default());
    stage.at(node, Command::ReceiveReturn(ReceiveReturn { return_id, bought_on, stock_key, quantity, origin }))
}

pub(super) fn inspect(
    stage: &mut Stage,
    node: &str,
    id: &str,
    quantity: i64,
    disposition: Disposition,
) -> Result<(), Broken> {
    let inspection_id = document(&format!("{id}-{}", i32::from(disposition)))?;
    let (return_id, units) = (document(id)?, Vec::new());
    stage.at(node, Command::InspectReturn(InspectReturn { inspection_id, return_id, quantity, disposition, units }))
}

/// A payout of one line: amount and fee, minor units.
pub(super) fn payout(
    stage: &mut Stage,
    id: &str,
    kind: PayoutLineKind,
    order: &str,
    (amount_minor, fee_minor): (i64, i64),
) -> Result<(), Broken> {
    let payout = PayoutReceived {
        payout_id: id.into(),
        provider: "Stripe".into(),
        entity: "uk".into(),
        currency_code: "GBP".into(),
        date: stage.today(),
        bank: "Main".into(),
        total_minor: amount_minor - fee_minor,
        lines: vec![PayoutLine {
            kind: kind.into(),
            order_id: order.into(),
            amount_minor,
            fee_minor,
            reference: String::new(),
        }],
    };
    stage.hand_in("ann", Document::PayoutReceived(payout))
}

/// A till document of one line, paid in cash.
pub(super) fn till(
    id: OrderId,
    quantity: i64,
    price: LinePrice,
    sold_time_ms: Option<i64>,
) -> Result<CounterSale, Broken> {
    let currency =
        Currency::new("GBP").map_err(|reject| Broken { invariant: "the story goes on", what: reject.message })?;
    let lines = vec![SaleLine {
        stock_key: item()?,
        quantity,
        price,
        units: Vec::new(),
        promotions: Vec::new(),
        bundle: String::new(),
    }];
    Ok(CounterSale { sale_id: id, currency, lines, tender: Tender::Cash, sold_time_ms, details: None })
}

/// Units of a till document of `node` come back over a counter. Their price is paid back in cash, less a fee.
pub(super) fn over_the_counter(
    id: &str,
    (sale, node): (&str, &str),
    quantity: i64,
    fee_ppm: u32,
) -> Result<Command, Broken> {
    let sale_node =
        NodeId::new(node).map_err(|reject| Broken { invariant: "the story goes on", what: reject.message })?;
    Ok(Command::ReturnAtCounter(ReturnAtCounter {
        return_id: document(id)?,
        sale_id: document(sale)?,
        sale_node,
        lines: over_counter(quantity)?,
        refund: None,
        terms: CounterTerms { due: Some(Tender::Cash), fee_ppm, ..CounterTerms::default() },
    }))
}

/// Units that somebody puts on a counter.
pub(super) fn over_counter(quantity: i64) -> Result<Vec<CounterReturnLine>, Broken> {
    Ok(vec![CounterReturnLine { stock_key: item()?, quantity, disposition: None, units: Vec::new(), sale_line: 0 }])
}
