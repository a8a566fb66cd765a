//! Checks inventory against a reference valuation that knows every cost from the start. The reference values units one by one, or at their mean, in
//! fractions of a penny. It shares no code with the books.

use crate::common;

use std::collections::{BTreeMap, VecDeque};

use common::*;
use proptest::prelude::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::settings::practice::PRESENT;
use stockmesh_finance_core::settings::{ItemClass, Valuation};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::{
    AdjustReason, Disposition, LandedCost, LandedCostBasis, LandedReceipt, SupplierInvoiceLine, SupplierInvoiceReceived,
};

const NODES: [&str; 2] = ["dc-1", "st-1"];

/// One event; picks are taken modulo the number of choices.
#[derive(Clone, Copy, Debug)]
enum Step {
    Receive { node: usize, quantity: i64, cost: i64 },
    Sell { node: usize, quantity: i64 },
    TakeBack { pick: usize, quantity: i64 },
    Move { node: usize, quantity: i64 },
    Lose { node: usize, quantity: i64 },
    Find { node: usize, quantity: i64 },
    Bill { pick: usize, minor: i64 },
    Credit { pick: usize },
}

fn step() -> impl Strategy<Value = Step> {
    let (node, quantity, pick) = (|| 0_usize..2, || 1_i64..12, || 0_usize..1_000);
    prop_oneof![
        3 => (node(), quantity(), 1_000_i64..90_000).prop_map(|(node, quantity, cost)| Step::Receive { node, quantity, cost }),
        4 => (node(), quantity()).prop_map(|(node, quantity)| Step::Sell { node, quantity }),
        2 => (pick(), quantity()).prop_map(|(pick, quantity)| Step::TakeBack { pick, quantity }),
        2 => (node(), quantity()).prop_map(|(node, quantity)| Step::Move { node, quantity }),
        1 => (node(), quantity()).prop_map(|(node, quantity)| Step::Lose { node, quantity }),
        1 => (node(), quantity()).prop_map(|(node, quantity)| Step::Find { node, quantity }),
        3 => (pick(), 100_i64..20_000).prop_map(|(pick, minor)| Step::Bill { pick, minor }),
        1 => pick().prop_map(|pick| Step::Credit { pick }),
    ]
}

/// Stock of one node, by one method.
#[derive(Clone, Default)]
struct Shelf {
    /// Cost of each unit, the oldest first.
    units: VecDeque<f64>,
    /// Cost of a unit of the last receipt, by its order.
    last: f64,
}

impl Shelf {
    fn put(&mut self, quantity: i64, cost: f64) {
        for _ in 0..quantity {
            self.units.push_back(cost / quantity as f64);
        }
    }

    fn take(&mut self, quantity: i64, averaged: bool) -> Vec<f64> {
        if averaged {
            let mean = self.units.iter().sum::<f64>() / self.units.len() as f64;
            self.units.iter_mut().for_each(|cost| *cost = mean);
        }
        self.units.drain(..usize::try_from(quantity).unwrap()).collect()
    }
}

/// A sale, or a receipt.
struct Document {
    id: String,
    node: usize,
    quantity: i64,
    returned: i64,
    /// Cost of a receipt: at the order price, and with all bills and credits.
    cost: i64,
    whole_cost: i64,
}

/// Movements of the goods, without amounts that came late.
#[derive(Clone, Copy)]
enum Moved {
    Received { receipt: usize },
    Sold { sale: usize },
    Returned { sale: usize, from: i64, quantity: i64 },
    Carried { node: usize, quantity: i64 },
    Lost { node: usize, quantity: i64 },
    Found { node: usize, quantity: i64 },
}

struct Shop {
    ledger: Ledger,
    desk: Desk,
    receipts: Vec<Document>,
    sales: Vec<Document>,
    on_hand: [i64; 2],
    moves: Vec<Moved>,
}

fn landed(id: &str, receipt: &Document, net_minor: i64) -> SupplierInvoiceReceived {
    let landed_cost = Some(LandedCost {
        basis: LandedCostBasis::Quantity.into(),
        receipts: vec![LandedReceipt { node: NODES[receipt.node].into(), receipt_id: receipt.id.clone() }],
        ..LandedCost::default()
    });
    invoiced(id, vec![SupplierInvoiceLine { net_minor, landed_cost, ..SupplierInvoiceLine::default() }])
}

impl Shop {
    fn new(averaged: bool, practice: u32) -> Self {
        let mut ledger = Ledger::new();
        let valuation = if averaged { Valuation::WeightedAverage } else { Valuation::Fifo };
        let class = ItemClass { valuation, items: vec!["A".into()] };
        let item_classes = [("all".to_owned(), class)].into();
        ledger.books.keep_by(Settings { item_classes, practice, ..Settings::default() });
        let (desk, moves, on_hand) = (Desk::default(), Vec::new(), [0; 2]);
        Self { ledger, desk, receipts: Vec::new(), sales: Vec::new(), on_hand, moves }
    }

    fn send(&mut self, node: usize, fact: stockmesh_proto::feed::v1::entry_body::Fact) {
        self.ledger.send(&format!("node/{}", NODES[node]), fact);
    }

    fn bill(&mut self, n: usize, pick: usize, minor: i64, credit_note: bool) {
        let at = pick % self.receipts.len();
        let receipt = &mut self.receipts[at];
        receipt.whole_cost += if credit_note { -minor } else { minor };
        let id = format!("I{n}");
        let invoice = SupplierInvoiceReceived { credit_note, ..landed(&id, receipt, minor) };
        self.desk.take(&mut self.ledger, "ann", received_invoice(invoice));
        // One that needs nobody's word is posted already.
        let _ = self.desk.offer(&mut self.ledger, "bob", released_invoice(&id));
        self.ledger.write();
    }

    fn step(&mut self, n: usize, step: Step) {
        match step {
            Step::Receive { node, quantity, cost } => {
                let id = format!("R{n}");
                self.send(node, received(&id, "A", quantity, cost));
                self.on_hand[node] += quantity;
                self.moves.push(Moved::Received { receipt: self.receipts.len() });
                self.receipts.push(Document { id, node, quantity, returned: 0, cost, whole_cost: cost });
            }
            Step::Sell { node, quantity } => {
                let quantity = quantity.min(self.on_hand[node]);
                if quantity == 0 {
                    return;
                }
                let id = format!("C{n}");
                self.send(node, sold(&id, Tender::Cash, &[("A", quantity, vat_price(9_000, 0, 0))]));
                self.on_hand[node] -= quantity;
                self.moves.push(Moved::Sold { sale: self.sales.len() });
                self.sales.push(Document { id, node, quantity, returned: 0, cost: 0, whole_cost: 0 });
            }
            Step::TakeBack { pick, quantity } if !self.sales.is_empty() => {
                let at = pick % self.sales.len();
                let sale = &mut self.sales[at];
                let (node, from, quantity) = (sale.node, sale.returned, quantity.min(sale.quantity - sale.returned));
                if quantity == 0 {
                    return;
                }
                sale.returned += quantity;
                let (id, sale_id) = (format!("T{n}"), sale.id.clone());
                self.send(node, returned_sale(&id, NODES[node], &sale_id, "A", quantity));
                self.send(node, inspected(&id, "A", quantity, Disposition::Resale));
                self.on_hand[node] += quantity;
                self.moves.push(Moved::Returned { sale: at, from, quantity });
            }
            Step::Move { node, quantity } => {
                let quantity = quantity.min(self.on_hand[node]);
                if quantity == 0 {
                    return;
                }
                let (id, to) = (format!("X{n}"), 1 - node);
                self.send(node, transfer_shipped(&format!("S{n}"), &id, NODES[to], &[(1, "A", quantity)]));
                let arrived = transfer_received(&format!("B{n}"), &id, NODES[node], (1, "A"), [quantity, 0, 0], [0; 3]);
                self.send(to, arrived);
                self.on_hand[node] -= quantity;
                self.on_hand[to] += quantity;
                self.moves.push(Moved::Carried { node, quantity });
            }
            Step::Lose { node, quantity } => {
                let quantity = quantity.min(self.on_hand[node]);
                if quantity > 0 {
                    self.send(node, adjusted(&format!("L{n}"), "A", -quantity, AdjustReason::Loss));
                    self.on_hand[node] -= quantity;
                    self.moves.push(Moved::Lost { node, quantity });
                }
            }
            Step::Find { node, quantity } => {
                self.send(node, adjusted(&format!("F{n}"), "A", quantity, AdjustReason::Found));
                self.on_hand[node] += quantity;
                self.moves.push(Moved::Found { node, quantity });
            }
            Step::Bill { pick, minor } if !self.receipts.is_empty() => self.bill(n, pick, minor, false),
            Step::Credit { pick } if !self.receipts.is_empty() => {
                // Goods never cost less than nothing.
                let minor = self.receipts[pick % self.receipts.len()].whole_cost / 4;
                self.bill(n, pick, minor, true);
            }
            Step::TakeBack { .. } | Step::Bill { .. } | Step::Credit { .. } => {}
        }
    }

    /// Worth of the stock when every receipt has its final cost from the start.
    fn valued(&self, averaged: bool) -> [f64; 2] {
        let mut shelves = [Shelf::default(), Shelf::default()];
        let mut sold: BTreeMap<usize, Vec<f64>> = BTreeMap::new();
        for moved in &self.moves {
            match *moved {
                Moved::Received { receipt } => {
                    let Document { node, quantity, cost, whole_cost, .. } = self.receipts[receipt];
                    shelves[node].put(quantity, whole_cost as f64);
                    shelves[node].last = cost as f64 / quantity as f64;
                }
                Moved::Sold { sale } => {
                    let Document { node, quantity, .. } = self.sales[sale];
                    sold.insert(sale, shelves[node].take(quantity, averaged));
                }
                Moved::Returned { sale, from, quantity } => {
                    let units = usize::try_from(from).unwrap()..usize::try_from(from + quantity).unwrap();
                    let cost = sold[&sale][units].iter().sum();
                    shelves[self.sales[sale].node].put(quantity, cost);
                }
                Moved::Carried { node, quantity } => {
                    let cost = shelves[node].take(quantity, averaged).iter().sum();
                    shelves[1 - node].put(quantity, cost);
                }
                Moved::Lost { node, quantity } => drop(shelves[node].take(quantity, averaged)),
                Moved::Found { node, quantity } => {
                    let cost = shelves[node].last * quantity as f64;
                    shelves[node].put(quantity, cost);
                }
            }
        }
        shelves.map(|shelf| shelf.units.iter().sum())
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn stock_is_worth_what_it_cost_whenever_that_became_known(
        steps in proptest::collection::vec(step(), 1..50),
        averaged in any::<bool>(),
    ) {
        let mut shop = Shop::new(averaged, PRESENT);
        let first = [0, 1].map(|node| Step::Receive { node, quantity: 3, cost: 10_000 });
        for (n, step) in first.iter().chain(&steps).enumerate() {
            shop.step(n, *step);
        }
        prop_assert_eq!(shop.ledger.reasons(), Vec::<String>::new());
        let balances = shop.ledger.balances();
        let of = |name: &str| balances.get(&format!("uk {name} GBP")).copied().unwrap_or(0);
        let worth = [of("Assets:Inventory:Dc-1"), of("Assets:Inventory:St-1")];
        // Each step may round a few pennies.
        let most = 3.0 * steps.len() as f64;
        for (booked, valued) in worth.iter().zip(shop.valued(averaged)) {
            prop_assert!((*booked as f64 - valued).abs() <= most, "{:?} and not {}", worth, valued);
        }
        // Cost in is cost out and what is on hand.
        let cost_in: i64 = shop.receipts.iter().map(|receipt| receipt.whole_cost).sum();
        let expenses = balances.iter().filter(|(name, _)| name.contains(" Expenses:"));
        let out: i64 = expenses.map(|(_, minor)| minor).sum();
        prop_assert_eq!(cost_in, out + worth.iter().sum::<i64>());
        let owed = of("Liabilities:Grni") + of("Liabilities:AccountsPayable");
        prop_assert_eq!(cost_in, -owed);
    }

    /// The previous release kept the books. Its errors are corrected when the present rules begin, and then all sold goods come back.
    #[test]
    fn stock_is_worth_what_it_cost_once_earlier_books_are_corrected(
        steps in proptest::collection::vec(step(), 1..40),
        averaged in any::<bool>(),
    ) {
        let (mut shop, mut right) = (Shop::new(averaged, 10), Shop::new(averaged, PRESENT));
        let first = [0, 1].map(|node| Step::Receive { node, quantity: 3, cost: 10_000 });
        for (n, step) in first.iter().chain(&steps).enumerate() {
            shop.step(n, *step);
            right.step(n, *step);
        }
        let fact = found(&mut shop.ledger, &mut right.ledger);
        let settings = Settings { practice: PRESENT, ..shop.ledger.books.settings().clone() };
        shop.ledger.books.keep_by(settings);
        correct(&mut shop.ledger, &mut shop.desk, fact);
        for at in 0..shop.sales.len() {
            shop.step(1_000 + at, Step::TakeBack { pick: at, quantity: i64::MAX });
        }
        prop_assert_eq!(shop.ledger.reasons(), Vec::<String>::new());
        let balances = shop.ledger.balances();
        let most = 4.0 * (steps.len() + shop.sales.len()) as f64;
        for (account, valued) in ["Dc-1", "St-1"].iter().zip(shop.valued(averaged)) {
            let booked = balances.get(&format!("uk Assets:Inventory:{account} GBP")).copied().unwrap_or(0);
            prop_assert!((booked as f64 - valued).abs() <= most, "{}: {} and not {}", account, booked, valued);
        }
let cost_in: i64 = shop.receipts.iter().map(|receipt| receipt.whole_cost).sum();
        let goods = |name: &&String| name.contains(" Expenses:") || name.contains(" Assets:Inventory:");
        prop_assert_eq!(cost_in, balances.keys().filter(goods).map(|name| balances[name]).sum::<i64>());
    }
}
