//! Tests that an order's balance (its *account*) does not depend on the sequence in which its facts arrive. The coordinator commits refunds based on
//! the facts that it has so far. Tills pay some refunds without asking, and finance receives everything in a different sequence.

use crate::common;

use std::collections::VecDeque;

use common::*;
use proptest::prelude::*;
use stockmesh_finance_core::records::order_key;
use stockmesh_proto::common::v1::{LinePrice, PaymentTerms, RestockingFee, TaxLine, Tender};
use stockmesh_proto::feed::v1::RefundCommitted;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::prices::terms;
use stockmesh_types::{Charge, OrderAccount, SoldLine};

/// Feeds of the coordinator, the site that ships, and the store that takes goods back.
const FEEDS: [&str; 3] = ["coordinator/1", "node/dc-1", "node/st-1"];

#[derive(Clone, Copy, Debug)]
enum Step {
    Ship(i64),
    Cancel(i64),
    TakeBack(i64),
    /// The customer keeps units for less.
    Allow(i64, i64),
    /// Units that came back are refunded, less a fee.
    Refund(i64, i64),
    /// A till pays without asking.
    PayOffline {
        with_return: bool,
        minor: i64,
    },
    /// The coordinator hears the next fact of a node.
    Hear(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let (units, minor) = (|| 1_i64..4, || 0_i64..3_000);
    prop_oneof![
        3 => units().prop_map(Step::Ship),
        1 => units().prop_map(Step::Cancel),
        3 => units().prop_map(Step::TakeBack),
        2 => (units(), minor()).prop_map(|(units, minor)| Step::Allow(units, minor)),
        3 => (units(), minor()).prop_map(|(units, minor)| Step::Refund(units, minor)),
        2 => (any::<bool>(), minor()).prop_map(|(with_return, minor)| Step::PayOffline { with_return, minor }),
        6 => (1_usize..3).prop_map(Step::Hear),
    ]
}

/// A fact of a node, as the coordinator's account of the line counts it.
#[derive(Clone, Copy)]
enum Heard {
    Shipped(i64),
    Returned(i64),
    Paid { with_return: bool, minor: i64 },
}

struct Shop {
    price: LinePrice,
    numbers: Feeds,
    facts: [Vec<Sent>; 3],
    /// The events, and the coordinator's knowledge of them.
    line: SoldLine,
    known: SoldLine,
    unheard: [VecDeque<Heard>; 3],
    paid_minor: i64,
}

impl Shop {
    fn new(ordered: i64, price: LinePrice, payment_terms: PaymentTerms) -> Self {
        let line = SoldLine { charge: Charge::from(&price), ordered, ..SoldLine::default() };
        let (facts, unheard) = (Default::default(), Default::default());
        let (known, numbers) = (line.clone(), Feeds::default());
        let mut shop = Self { price, numbers, facts, line, known, unheard, paid_minor: 0 };
        shop.send(1, received("R1", "A", 100, 10_000));
        let price = Some(shop.price.clone());
        shop.send(0, common::ordered("O1", payment_terms, &[("A", ordered, price)]));
        shop
    }

    fn send(&mut self, feed: usize, fact: Fact) {
        let sent = self.numbers.send(FEEDS[feed], fact);
        self.facts[feed].push(sent);
    }

    fn taxes(&self, part: &Charge) -> Vec<TaxLine> {
        let tax = |(tax, part): (&TaxLine, &stockmesh_types::ChargedTax)| TaxLine {
            taxable_minor: part.taxable_minor,
            tax_minor: part.tax_minor,
            ..tax.clone()
        };
        self.price.taxes.iter().zip(&part.taxes).map(tax).collect()
    }

    fn commit(&mut self, n: usize, (quantity, total): (i64, i64), given: &Charge, fee: Option<RestockingFee>) {
        let Fact::RefundCommitted(fact) = committed(&format!("F{n}"), "O1", quantity, total, (0, 0), fee.is_some())
        else {
            unreachable!("a refund")
        };
        let (amount, net_minor, taxes) = (money(given.owed_minor()), given.sales_minor, self.taxes(given));
        self.send(0, Fact::RefundCommitted(RefundCommitted { amount, net_minor, taxes, fee, ..fact }));
    }

    fn hear(&mut self, heard: Heard) {
        let known = &mut self.known;
        match heard {
            Heard::Shipped(units) => known.shipped += units,
            Heard::Returned(units) => known.returned += units,
            Heard::Paid { with_return, minor } => {
                let amount = known.charge.part(0, 1, known.ordered).portion(minor);
                if with_return {
                    known.refunded = (known.refunded + 1).min(known.ordered);
                    known.given = known.given.plus(&amount);
                } else {
                    known.allowed = known.allowed.plus(&amount);
                }
            }
        }
    }

    fn step(&mut self, n: usize, step: Step) {
        let SoldLine { ordered, shipped, cancelled, returned, refunded, .. } = self.line;
        match step {
            Step::Ship(units) => {
                let units = units.min(ordered - shipped - cancelled);
                if units > 0 {
                    self.line.shipped += units;
                    self.send(1, common::shipped(&format!("S{n}"), "O1", &[(1, "A", units)]));
                    self.unheard[1].push_back(Heard::Shipped(units));
                }
            }
            Step::Cancel(units) => {
                let units = units.min(ordered - shipped - cancelled);
                if units > 0 {
                    self.line.cancelled += units;
                    self.known.cancelled += units;
                    self.send(0, common::cancelled("O1", 1, self.line.cancelled));
                }
            }
            Step::TakeBack(units) => {
                let units = units.min(shipped - returned);
                if units > 0 {
                    self.line.returned += units;
                    self.send(2, returned_order(&format!("T{n}"), "O1", 1, "A", units));
                    self.unheard[2].push_back(Heard::Returned(units));
                }
            }
            Step::Allow(units, minor) => {
                let there = self.known.shipped - self.known.returned.min(self.known.shipped);
                let most = if units <= there { self.known.allowable(units) } else { Charge::default() };
                if most.owed_minor() > 0 {
                    let given = most.portion(1 + minor % most.owed_minor());
                    self.known.allowed = self.known.allowed.plus(&given);
                    self.commit(n, (units, self.known.shipped), &given, None);
                }
            }
            Step::Refund(units, minor) => {
                let (due, back) = (self.known.refund_of(units), self.known.returned.min(self.known.shipped));
                // Nobody refunds what a till has paid, although the coordinator has not heard of it.
                let open = self.known.refunded + units <= back && refunded + units <= returned;
                if open && due.owed_minor() > 0 {
                    let given = due.portion(due.owed_minor() - minor % due.owed_minor());
                    let kept = due.less(&given);
                    self.known.refunded += units;
                    self.line.refunded += units;
                    self.known.given = self.known.given.plus(&given);
                    self.known.fees = self.known.fees.plus(&kept);
                    let fee = RestockingFee { net_minor: kept.sales_minor, taxes: self.taxes(&kept) };
                    self.commit(n, (units, self.known.refunded), &given, Some(fee));
                }
            }
            Step::PayOffline { with_return, minor } => {
                let is_due = if with_return { refunded < returned } else { returned < shipped };
                if is_due {
                    let Fact::RefundPaidOffline(mut fact) =
                        paid_offline(&format!("P{n}"), "O1", 1 + minor, Tender::Cash)
                    else {
                        unreachable!("a payment")
                    };
                    fact.return_id = if with_return { "T".into() } else { String::new() };
                    self.send(2, Fact::RefundPaidOffline(fact));
                    self.unheard[2].push_back(Heard::Paid { with_return, minor: 1 + minor });
                    self.line.refunded += i64::from(with_return);
                    self.paid_minor += 1 + minor;
                }
            }
            Step::Hear(node) => {
                if let Some(heard) = self.unheard[node].pop_front() {
                    self.hear(heard);
                }
            }
        }
    }

    /// Books that receive every fact, with feeds interleaved according to `choices`.
    fn books(&self, choices: &[usize]) -> Ledger {
        let mut ledger = Ledger::new();
        let mut queues: Vec<_> = self.facts.iter().map(|facts| facts.iter()).collect();
        let mut choices = choices.iter().copied().chain(0..);
        while !queues.is_empty() {
            let at = choices.next().unwrap_or(0) % queues.len();
            match queues[at].next() {
                Some(Sent { source, body }) => {
                    // The nodes' registration came first in the coordinator's feed.
                    let mut source = source.clone();
                    source.seq += if source.feed.participant == FEEDS[0] { 3 } else { 0 };
                    ledger.post(&Sent { source, body: body.clone() });
                }
                None => drop(queues.remove(at)),
            }
        }
        ledger.write();
        ledger
    }
}

fn account(ledger: &mut Ledger) -> OrderAccount {
    let records = ledger.books.records();
    let line = records.sale_lines[&(order_key("O1"), 1)].clone();
    records.sales[&order_key("O1")].account(&[line])
}

proptest! {
    #[test]
    fn finance_has_the_account_of_the_coordinator_in_any_order_of_arrival(
        (ordered, each, prepaid) in (1_i64..7, 0_i64..3_000, any::<bool>()),
        steps in proptest::collection::vec(step(), 1..40),
        orders in proptest::collection::vec(proptest::collection::vec(0_usize..3, 0..60), 3),
    ) {
        let payment_terms = if prepaid { PaymentTerms::Prepaid } else { PaymentTerms::OnShipment };
        let mut shop = Shop::new(ordered, vat_price(each * ordered, 0, 0).unwrap(), payment_terms);
        for (n, step) in steps.iter().enumerate() {
            shop.step(n, *step);
        }
        for heard in std::mem::take(&mut shop.unheard).into_iter().flatten() {
            shop.hear(heard);
        }
        let expected = OrderAccount::of([&shop.known], terms(payment_terms), 0);
        let mut all_balances = Vec::new();
        for choices in &orders {
            let mut ledger = shop.books(choices);
            prop_assert_eq!(ledger.reasons(), Vec::<String>::new());
            prop_assert_eq!(account(&mut ledger), expected);
            let balances = ledger.balances();
            let owed = balances.get("uk Liabilities:RefundsPayable GBP").copied().unwrap_or(0);
            let cancelled_minor = if prepaid { expected.cancelled_minor } else { 0 };
            prop_assert_eq!(-owed, cancelled_minor + expected.allowed_minor + expected.returned_minor - shop.paid_minor);
            all_balances.push(balances);
        }
        prop_assert!(all_balances.windows(2).all(|pair| pair[0] == pair[1]), "{:?}", all_balances);
    }
}

/// A set of glasses sold for 72.00, of which a till refunded 10.00. The set was returned, and the coordinator committed 62.00. Finance receives the
/// refund first, then the till's payment, then the return.
#[test]
fn a_refund_that_is_known_before_the_return_is_no_fee() {
    let mut shop = Shop::new(1, vat_price(6_000, 0, 0).unwrap(), PaymentTerms::Prepaid);
    shop.step(1, Step::Ship(1));
    shop.step(2, Step::PayOffline { with_return: false, minor: 999 });
    shop.step(3, Step::TakeBack(1));
    for node in [1, 2, 2] {
        shop.step(4, Step::Hear(node));
    }
    shop.step(5, Step::Refund(1, 0));
    // Order and refund, goods and shipment, and last the store.
    let mut ledger = shop.books(&[0, 0, 0, 0, 0, 0, 0, 0]);
    let balances = ledger.balances();
    assert_eq!(balances["uk Liabilities:RefundsPayable GBP"], -6_200);
    assert_eq!(
        (balances["uk Income:SalesReturns:Web GBP"], balances["uk Income:SalesAllowances:Web GBP"]),
        (5_167, 833)
    );
    assert_eq!(balances.keys().find(|name| name.contains("RestockingFees") || name.contains("TaxPayable")), None);
    assert_eq!(account(&mut ledger).open_minor(), 0);
}
