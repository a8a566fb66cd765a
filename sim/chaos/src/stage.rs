//! A network without faults, for scripted stories. The caller plays events one at a time, and compares the books with the expected balances.
//!
//! Everything runs through the same cores as under chaos. Opening stock costs 7 minor units per unit.

use std::collections::BTreeMap;
use std::sync::Arc;

use stockmesh_desk_core::payments::{Claims, Kind as Tender};
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_node_core::Command;
use stockmesh_proto::common::v1::{
    self as wire, Order, OrderAccount, OrderLine, PartyRef, PaymentTerms, ShortagePolicy,
};
use stockmesh_proto::desk::v1::OrderMoney;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::raft::v1::RequestRefund;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::{AllocationId, OrderId, StockKey};

use super::invariants::accounts_agree::money_agrees;
use super::invariants::liveness;
use super::ledger::Handed;
use super::world::World;
use super::{Broken, Mutant, workload};

/// Maximum steps for a message to reach everybody.
const PATIENCE: usize = 4_000;

/// Balances by legal entity and account, debits less credits, minor units.
type Balances = BTreeMap<(String, String), i64>;

/// Units on hand by node, in any condition, without returns that wait for an inspection.
type Shelves = BTreeMap<String, i64>;

/// State of the network at the end of a story, compared with its beginning.
#[derive(Clone, Copy, Debug, Default)]
pub struct Ending {
    /// VAT owed to the tax authority, including VAT on prepayments: legal entity and minor units.
    pub vat: &'static [(&'static str, i64)],
    /// Units that nodes gained: node and units.
    pub units: &'static [(&'static str, i64)],
}

/// See the module.
pub struct Stage {
    world: World,
    before: Balances,
    /// Balances and shelves when the story began.
    opening: (Balances, Shelves),
    told: Vec<String>,
}

fn broken(what: impl Into<String>) -> Broken {
    Broken { invariant: "the story goes on", what: what.into() }
}

impl Stage {
    /// A network with opening stock: distribution centers `dc-1` and `dc-2` of entity `uk`, store `st-1` of entity `ie`.
    ///
    /// # Errors
    /// The network does not start.
    pub fn open() -> Result<Self, Broken> {
        let mut world = World::new(1, Mutant::None, false, Arc::default())?;
        workload::set_up(&mut world)?;
        let mut stage = Self { world, before: Balances::new(), opening: Default::default(), told: Vec::new() };
        stage.settle()?;
        stage.before = stage.balances();
        stage.opening = (stage.before.clone(), stage.shelves());
        Ok(stage)
    }

    /// Delivers all pending messages.
    ///
    /// # Errors
    /// It does not.
    pub fn settle(&mut self) -> Result<(), Broken> {
        for _ in 0..PATIENCE {
            workload::callers_act(&mut self.world, false)?;
            self.world.advance()?;
            if liveness::moving(&self.world).is_none() {
                return self.world.settle_payments(0);
            }
        }
        Err(broken(format!("{:?}", liveness::moving(&self.world))))
    }

    /// A customer near `dc-1` orders over the web, and pays.
    ///
    /// # Errors
    /// It is refused.
    pub fn order(&mut self, order_id: &str, lines: &[(&str, i64, wire::LinePrice)]) -> Result<(), Broken> {
        self.place(self.prepaid(order_id, lines))
    }

    /// Builds a prepaid order without placing it.
    #[must_use]
    pub fn prepaid(&self, order_id: &str, lines: &[(&str, i64, wire::LinePrice)]) -> Order {
        let line = |(line, (item, quantity, price)): (u32, &(&str, i64, wire::LinePrice))| OrderLine {
            line,
            stock_key: key(item).as_ref().map(Into::into),
            quantity: *quantity,
            price: Some(price.clone()),
            ..OrderLine::default()
        };
        Order {
            order_id: order_id.into(),
            channel: "web".into(),
            placed_time_ms: self.world.true_ms(),
            customer: Some(PartyRef { id: "c-1".into() }),
            ship_to: Some(workload::near_the_first_site()),
            currency_code: "GBP".into(),
            lines: (1..).zip(lines).map(line).collect(),
            shortage_policy: ShortagePolicy::AllOrNothing.into(),
            payment_terms: PaymentTerms::Prepaid.into(),
            ..Order::default()
        }
    }

    /// Places an order as it is.
    ///
    /// # Errors
    /// It is refused.
    pub fn place(&mut self, order: Order) -> Result<(), Broken> {
        let what = format!("order {}", order.order_id);
        let call = workload::place(&mut self.world, order);
        self.answered(call, &what)
    }

    /// Sends a request to the coordinator.
    ///
    /// # Errors
    /// It is refused.
    pub fn ask(&mut self, kind: Kind) -> Result<(), Broken> {
        let what = stockmesh_coordinator_core::command_name(&kind);
        let call = workload::ask(&mut self.world, kind);
        self.answered(call, what)
    }

    fn answered(&mut self, call: usize, what: &str) -> Result<(), Broken> {
        self.settle()?;
        let done = self.world.callers.calls[call].acknowledged.is_some();
        if done { Ok(()) } else { Err(broken(format!("{what} is refused"))) }
    }

    /// Claims of an order on its payments, as the desk has them.
    ///
    /// # Errors
    /// The desk does not know the order.
    pub fn claims(&mut self, order_id: &str) -> Result<Claims, Broken> {
        let World { desk, ledger, .. } = &mut self.world;
        desk.finish(ledger)?;
        desk.kept.claims(order_id).ok_or_else(|| broken(format!("the desk does not know order {order_id}")))
    }

    /// A customer pays for an order at the desk, with a card that is always accepted or with another tender.
    ///
    /// # Errors
    /// The payment does not reach everybody.
    pub fn pay(&mut self, payment_id: &str, order_id: &str, tender: Tender, minor: i64) -> Result<(), Broken> {
        let now_ms = self.world.true_ms();
        self.world.payments.pay(payment_id, order_id, tender, minor, now_ms);
        self.settle()
    }

    /// Money of an order whose payments are at the desk.
    ///
    /// # Errors
    /// They are not.
    pub fn money(&self, order_id: &str) -> Result<OrderMoney, Broken> {
        let money = self.world.payments.money(order_id, &self.world.desk.kept);
        money.ok_or_else(|| broken(format!("the desk has no payments of order {order_id}")))
    }

    /// An order's account, checked to be the same at the coordinator, at the desk and in finance. The money of its payments must also be the same at
    /// the desk and in finance.
    ///
    /// # Errors
    /// The accounts differ, or a service does not know the order.
    pub fn account(&mut self, order_id: &str) -> Result<OrderAccount, Broken> {
        let unknown = || broken(format!("order {order_id} is not known"));
        let leader = self.world.leader().ok_or_else(unknown)?;
        let refunds = self.world.replicas[&leader].state.refunds(&document(order_id)?).ok_or_else(unknown)?;
        let ours = refunds.account.unwrap_or_default();
        let theirs = self.world.ledger.account(order_id).ok_or_else(unknown)?;
        let desks = OrderAccount::from(&self.claims(order_id)?.account);
        if ours == theirs && ours == desks {
            return money_agrees(&mut self.world, order_id).map(|()| ours);
        }
        let what = format!("{order_id}: {ours:?} at the coordinator, {theirs:?} in finance, {desks:?} at the desk");
        Err(Broken { invariant: "an order has one account", what })
    }

    /// Open work of an order at a node.
    #[must_use]
    pub fn work(&self, node: &str, order_id: &str) -> Vec<(AllocationId, i64)> {
        let site = self.world.sites.iter().find(|site| site.name == node);
        let state = site.and_then(|site| site.engine.as_ref()).map(|engine| engine.state());
        let of_order = state.into_iter().flat_map(|state| state.open_work());
        of_order.filter(|(_, work)| work.order_id.as_str() == order_id).map(|(id, work)| (id, work.left())).collect()
    }

    /// Runs a command at a node.
    ///
    /// # Errors
    /// It is refused.
    pub fn at(&mut self, node: &str, command: Command) -> Result<(), Broken> {
        let n = self.world.sites.iter().position(|site| site.name == node);
        let n = n.ok_or_else(|| broken(format!("there is no node {node}")))?;
        let asked = workload::ask_once(&mut self.world, n, command);
        asked.map_err(|reject| broken(format!("{node}: {reject}")))?;
        self.settle()
    }

    /// Submits a document as a person of finance's office.
    ///
    /// # Errors
    /// It is refused.
    pub fn hand_in(&mut self, person: &'static str, document: Document) -> Result<(), Broken> {
        let (now, number) = (self.world.true_ms(), self.world.callers.number());
        let handed = Handed { request_id: workload::request_id(now, number), person, document };
        self.world.ledger.take(now, handed)?.map_err(|reject| broken(reject.to_string()))?;
        self.settle()
    }

    /// Finance tells the coordinator of vouchers that change the refunds of an order.
    ///
    /// # Errors
    /// The coordinator refuses a voucher.
    pub fn count_vouchers(&mut self) -> Result<(), Broken> {
        let records = self.world.ledger.records().office.values();
        let open = records.filter_map(|record| match record {
            OfficeRecord::VoucherRefund(refund) if !refund.counted => Some(refund.clone()),
            _ => None,
        });
        let open: Vec<_> = open.collect();
        for refund in open {
            self.ask(Kind::RequestRefund(RequestRefund {
                refund_id: refund.refund_id,
                order_id: refund.order_id,
                line: refund.line,
                charge: refund.charge,
                quantity: refund.units,
                with_return: refund.settled,
                amount_minor: refund.amount_minor,
                voucher_id: refund.voucher_id,
                settled: refund.settled,
                ..RequestRefund::default()
            }))?;
        }
        Ok(())
    }

    /// Today, as documents write it.
    #[must_use]
    pub fn today(&self) -> String {
        stockmesh_types::LogTime(self.world.true_ms()).date().to_string()
    }

    fn balances(&mut self) -> Balances {
        let mut balances = Balances::new();
        for ((entity, account, _), balance) in &self.world.ledger.records().balances {
            *balances.entry((entity.to_string(), account.clone())).or_default() +=
                balance.debit_minor - balance.credit_minor;
        }
        balances
    }

    /// Checks that the movements in the books since the last call are exactly these: entity, account, debits less credits in minor units.
    ///
    /// # Errors
    /// The movements differ; lists every difference.
    pub fn books(&mut self, what: &str, expected: &[(&str, &str, i64)]) -> Result<(), Broken> {
        let now = self.balances();
        let mut apart: BTreeMap<(String, String), (i64, i64)> = BTreeMap::new();
        for (key, balance) in &now {
            let moved = balance - self.before.get(key).copied().unwrap_or(0);
            apart.entry(key.clone()).or_default().0 += moved;
        }
        for (entity, account, minor) in expected {
            apart.entry(((*entity).to_owned(), (*account).to_owned())).or_default().1 += minor;
        }
        self.before = now;
        let wrong: Vec<String> = apart
            .iter()
            .filter(|(_, (is, should))| is != should)
            .map(|((entity, account), (is, should))| format!("{entity} {account} moved by {is}, not by {should}"))
            .collect();
        if !wrong.is_empty() {
            return Err(Broken {
                invariant: "the books say what happened",
                what: format!("{what}: {}", wrong.join("; ")),
            });
        }
        self.told.push(what.to_owned());
        for (entity, account, minor) in expected {
            let (debit, credit) =
                if *minor >= 0 { (minor.to_string(), String::new()) } else { (String::new(), (-minor).to_string()) };
            self.told.push(format!("  {entity:<4}{account:<36}{debit:>9}{credit:>9}"));
        }
        Ok(())
    }

    fn shelves(&self) -> Shelves {
        let units = |site: &super::site::Site| {
            let cells = site.engine.iter().flat_map(|engine| engine.state().cells());
            cells.map(|(_, cell)| cell.on_hand + cell.damaged + cell.quarantined - cell.sold_ahead).sum()
        };
        self.world.sites.iter().map(|site| (site.name.to_string(), units(site))).collect()
    }

    /// Ends the story. Checks that every entity's books balance, and that VAT and stock are as expected.
    ///
    /// # Errors
    /// A check fails; lists every difference.
    pub fn end(&mut self, ending: &Ending) -> Result<(), Broken> {
        let (balances, shelves) = (self.balances(), self.shelves());
        let (opening, full) = &self.opening;
        let (mut sums, mut vat): (Shelves, Shelves) = (BTreeMap::new(), BTreeMap::new());
        for ((entity, account), minor) in &balances {
            *sums.entry(entity.clone()).or_default() += minor;
            if ["Liabilities:TaxPayable:", "Liabilities:OutputVat:"].iter().any(|owed| account.starts_with(owed)) {
                let before = opening.get(&(entity.clone(), account.clone())).copied().unwrap_or(0);
                *vat.entry(entity.clone()).or_default() -= minor - before;
            }
        }
        let mut units = shelves;
        units.iter_mut().for_each(|(node, units)| *units -= full.get(node).copied().unwrap_or(0));
        let as_said = |said: &[(&str, i64)]| -> Shelves {
            said.iter().map(|(name, number)| ((*name).to_owned(), *number)).collect()
        };
        for found in [&mut vat, &mut units, &mut sums] {
            found.retain(|_, number| *number != 0);
        }
        if (&vat, &units) != (&as_said(ending.vat), &as_said(ending.units)) || !sums.is_empty() {
            let what = format!("VAT {vat:?}, units {units:?}, entities out of balance {sums:?}, and not {ending:?}");
            return Err(Broken { invariant: "a story ends as worked out", what });
        }
        let listed = |numbers: &Shelves| {
            let parts: Vec<String> = numbers.iter().map(|(name, number)| format!("{name} {number}")).collect();
            if parts.is_empty() { "none".to_owned() } else { parts.join(", ") }
        };
        self.told.push(format!("in the end: VAT owed: {}; units more or less: {}", listed(&vat), listed(&units)));
        Ok(())
    }

    /// Events of the story, for people.
    #[must_use]
    pub fn told(&self) -> &[String] {
        &self.told
    }
}

/// The key of an item.
#[must_use]
pub fn key(item: &str) -> Option<StockKey> {
    workload::key(item)
}

/// The id of a document.
///
/// # Errors
/// The id is invalid.
pub fn document(id: &str) -> Result<OrderId, Broken> {
    OrderId::new(id).map_err(|reject| broken(reject.to_string()))
}
