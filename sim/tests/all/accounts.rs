//! Tests that all services agree on an order's account. The coordinator, the desk and finance must have the same figures, and refunds never exceed
//! payments. This is checked over random histories of orders, shipments, cancellations, allowances, returns, exchanges and payments.
//!
//! open = charged - credited - received + refunded. The credited amount is the sum of cancellations, allowances (refunds for goods that the customer
//! keeps) and returns.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use stockmesh_desk_core::payments::Kind as Tender;
use stockmesh_node_core::Command;
use stockmesh_node_core::command::{BoughtOn, Origin, ReceiveReturn, ShipItems, ShipLine};
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, OrderCharge, PaymentTerms, TaxLine, TaxRegime};
use stockmesh_proto::coordinator::v1::{CancelLine, ReturnAuthorisation, ReturnAuthorisationLine};
use stockmesh_proto::prices::set_taxes;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{AuthoriseReturn, CancelOrder, RequestRefund};
use stockmesh_sim::chaos::stage::{document, key};
use stockmesh_sim::chaos::{Broken, Stage};

/// Histories, unless `STOCKMESH_SEEDS` names another number.
const SEEDS: u64 = 6;
/// Seed in which a refund pays for an order whose own payments were already refunded.
const SURPLUS: u64 = 55;
const STEPS: usize = 60;
const NODES: [&str; 3] = ["dc-1", "dc-2", "st-1"];

/// An order, and what people know about its returnable units.
struct Placed {
    id: String,
    item: &'static str,
    terms: PaymentTerms,
    shipped: i64,
    returned: i64,
    /// The desk keeps its payments.
    at_desk: bool,
}

struct History {
    stage: Stage,
    random: StdRng,
    orders: Vec<Placed>,
    documents: u32,
}

/// Whether the request succeeded. A refusal is a valid answer; any other error is a fault.
fn done(outcome: Result<(), Broken>) -> bool {
    match outcome {
        Ok(()) => true,
        Err(broken) if broken.invariant == "the story goes on" => false,
        Err(broken) => panic!("{}: {}", broken.invariant, broken.what),
    }
}

fn sound<T>(outcome: Result<T, Broken>) -> T {
    outcome.unwrap_or_else(|broken| panic!("{}: {}", broken.invariant, broken.what))
}

impl History {
    fn document(&mut self, kind: &str) -> String {
        self.documents += 1;
        format!("{kind}-{}", self.documents)
    }

    fn price(&mut self, units: i64) -> LinePrice {
        let each = self.random.random_range(1..5_000);
        let mut price = LinePrice { sales_minor: each * units, ..LinePrice::default() };
        price.taxes_inside = self.random.random_range(0..2) == 0;
        let (regime, rate_ppm) = (TaxRegime::Vat.into(), self.random.random_range(0..250_000));
        let rate = TaxLine { jurisdiction: "GB".into(), regime, rate_ppm, ..TaxLine::default() };
        set_taxes(&mut price, &[rate]).unwrap();
        price
    }

    fn order(&mut self) {
        let (id, units) = (self.document("o"), self.random.random_range(1..5));
        let item = ["A", "B"][self.random.random_range(0..2)];
        let terms = [PaymentTerms::Prepaid, PaymentTerms::OnShipment, PaymentTerms::OnAccount];
        let terms = terms[self.random.random_range(0..3)];
        let price = self.price(units);
        let mut order = self.stage.prepaid(&id, &[(item, units, price)]);
        order.payment_terms = terms.into();
        if self.random.random_range(0..2) == 0 {
            let price = Some(self.price(1));
            order.charges.push(OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price });
        }
        if done(self.stage.place(order)) {
            let at_desk = terms != PaymentTerms::OnAccount && self.random.random_range(0..2) == 0;
            if at_desk {
                self.pay(&id, terms);
            }
            self.orders.push(Placed { id, item, terms, shipped: 0, returned: 0, at_desk });
        }
    }

    /// Pays by card, or partly by card and partly by another tender. Only cards wait for goods to leave.
    fn pay(&mut self, id: &str, terms: PaymentTerms) {
        let minor = sound(self.stage.claims(id)).placed_minor;
        let tenders = [Tender::Card, Tender::Card, Tender::Cash, Tender::GiftCard, Tender::Terminal];
        let others = if terms == PaymentTerms::Prepaid { tenders.as_slice() } else { &tenders[..2] };
        let other = others[self.random.random_range(0..others.len())];
        let part_minor = self.random.random_range(0..=minor);
        for (number, tender, minor) in [(1, Tender::Card, part_minor), (2, other, minor - part_minor)] {
            if minor > 0 {
                sound(self.stage.pay(&format!("{id}-{number}"), id, tender, minor));
            }
        }
    }

    fn ship(&mut self, at: usize) {
        let id = self.orders[at].id.clone();
        for node in NODES {
            let Some((allocation, left)) = self.stage.work(node, &id).first().copied() else { continue };
            let quantity = self.random.random_range(1..=left);
            let shipment = document(&self.document("s")).unwrap();
            let lines = vec![ShipLine::plain(allocation, quantity)];
            let ship = ShipItems::plain(shipment, lines, String::new(), String::new());
            if done(self.stage.at(node, Command::ShipItems(ship))) {
                self.orders[at].shipped += quantity;
            }
        }
    }

    fn take_back(&mut self, at: usize) {
        let left = self.orders[at].shipped - self.orders[at].returned;
        if left == 0 {
            return;
        }
        let (quantity, return_id) = (self.random.random_range(1..=left), document(&self.document("r")).unwrap());
        let bought_on = BoughtOn::Order { order_id: document(&self.orders[at].id).unwrap(), line: 1 };
        let stock_key = key(self.orders[at].item).unwrap();
        let receive = ReceiveReturn { return_id, bought_on, stock_key, quantity, origin: Origin::default() };
        if done(self.stage.at("dc-1", Command::ReceiveReturn(receive))) {
            self.orders[at].returned += quantity;
        }
    }

    fn refund(&mut self, at: usize) {
        let (refund_id, order_id) = (self.document("f"), self.orders[at].id.clone());
        let amount_minor = [0, self.random.random_range(1..3_000)][self.random.random_range(0..2)];
        let (of_charge, cancelled) = [(true, false), (false, true), (false, false)][self.random.random_range(0..3)];
        let of_goods = !of_charge && !cancelled;
        let request = RequestRefund {
            refund_id,
            order_id,
            line: u32::from(of_goods),
            quantity: if of_goods { self.random.random_range(1..4) } else { 0 },
            with_return: of_goods && self.random.random_range(0..2) == 0,
            amount_minor,
            charge: u32::from(of_charge),
            cancelled,
            ..RequestRefund::default()
        };
        done(self.stage.ask(Kind::RequestRefund(request)));
    }

    /// Exchanges units for another order's goods. The units are already back, or the customer may send them.
    fn exchange(&mut self, at: usize) {
        let (paid, quantity) = (self.random.random_range(0..self.orders.len()), self.random.random_range(1..3));
        let (order_id, pays_order_id) = (self.orders[at].id.clone(), self.orders[paid].id.clone());
        let lines = vec![ReturnAuthorisationLine { line: 1, quantity, received: 0 }];
        let authorisation_id = self.document("a");
        let authorisation =
            Some(ReturnAuthorisation { authorisation_id, order_id: order_id.clone(), lines, ..Default::default() });
        done(self.stage.ask(Kind::AuthoriseReturn(AuthoriseReturn { authorisation })));
        let refund_id = self.document("f");
        let line = 1;
        let request = RequestRefund {
            refund_id,
            order_id,
            line,
            quantity,
            with_return: true,
            pays_order_id,
            ..RequestRefund::default()
        };
        done(self.stage.ask(Kind::RequestRefund(request)));
    }

    fn cancel(&mut self, at: usize) {
        let quantity = self.random.random_range(1..4);
        let lines = if quantity == 3 { Vec::new() } else { vec![CancelLine { line: 1, quantity }] };
        done(self.stage.ask(Kind::CancelOrder(CancelOrder { order_id: self.orders[at].id.clone(), lines })));
    }

    fn check(&mut self) {
        for Placed { id, terms, at_desk, .. } in &self.orders {
            let account = sound(self.stage.account(id));
            let paid = *terms == PaymentTerms::OnAccount || account.refunded_minor <= account.received_minor;
            assert!(paid, "{id}: more was refunded than received: {account:?}");
            if *at_desk {
                // Every card is good: what is due by the terms was paid at once.
                let money = sound(self.stage.money(id));
                assert_eq!(money.owed_minor, account.open_minor, "{id}: {money:#?}, and its account is {account:?}");
                assert!(money.refunded_minor <= money.captured_minor, "{id}: {money:#?}");
            }
        }
    }
}

#[test]
fn the_coordinator_and_finance_have_the_same_account_of_every_order() {
    let seeds = std::env::var("STOCKMESH_SEEDS").map_or(SEEDS, |text| text.parse().expect("a number of seeds"));
    for seed in (0..seeds).chain((seeds <= SURPLUS).then_some(SURPLUS)) {
        println!("seed {seed}");
        let (stage, random) = (sound(Stage::open()), StdRng::seed_from_u64(seed));
        let mut history = History { stage, random, orders: Vec::new(), documents: 0 };
        for _ in 0..STEPS {
            let at = history.orders.len().checked_sub(1).map(|last| history.random.random_range(0..=last));
            match (history.random.random_range(0..11), at) {
                (0 | 1, _) | (_, None) => history.order(),
                (2..5, Some(at)) => history.ship(at),
                (5 | 6, Some(at)) => history.take_back(at),
                (7 | 8, Some(at)) => history.refund(at),
                (9, Some(at)) => history.exchange(at),
                (_, Some(at)) => history.cancel(at),
            }
            history.check();
        }
    }
}
