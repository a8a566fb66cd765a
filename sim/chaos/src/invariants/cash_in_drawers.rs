//! Cash for orders and of split sales is in the books once, and in a drawer that expects it.
//!
//! This guarantee is checked last, because it acts: each site opens a drawer, hears the desk's messages, makes a split sale, and
//! counts the cash that it really holds.

use std::collections::BTreeMap;

use stockmesh_finance_core::accounts::part;
use stockmesh_node_core::Command;
use stockmesh_node_core::command::{CountDrawer, CounterSale, ExpectOrderCash, MoveCash, Sell};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CashReason, TenderKind};
use stockmesh_proto::till::sum_of_kind;
use stockmesh_types::{Currency, Money, OrderId, Reject};

use super::super::workload::{self, SITES};
use super::super::world::World;
use super::super::{Broken, Checked};
use super::liveness;

/// Maximum steps for the counts to reach finance.
const PATIENCE: usize = 3_000;
const FLOAT_MINOR: i64 = 8_000;
/// Price of the split sale, of which half is cash.
const SPLIT_MINOR: i64 = 2_000;

fn broken(what: String) -> Broken {
    Broken { invariant: "cash_in_drawers", what }
}

/// Opens a site's drawer, and counts it after the desk's messages.
fn count(world: &mut World, n: usize, held_minor: i64) -> Result<(), Reject> {
    let (drawer, currency) = (OrderId::new("till-1")?, Currency::new("GBP")?);
    let pounds = |minor| Money { currency, minor };
    let (movement_id, amount, reason) = (OrderId::new("float")?, pounds(FLOAT_MINOR), CashReason::Float);
    let open = MoveCash {
        movement_id,
        drawer: drawer.clone(),
        amount,
        reason,
        note: String::new(),
        rates: Vec::new(),
        limit: None,
    };
    workload::ask_counted(world, n, Command::MoveCash(open))?;
    for (number, cash) in world.payments.drawer_messages(SITES[n].0).into_iter().enumerate() {
        let expect = ExpectOrderCash {
            movement_id: OrderId::new(&format!("cash-{number}"))?,
            payment_id: OrderId::new(&cash.payment_id)?,
            drawer: Some(drawer.clone()),
            amount: pounds(cash.amount.map_or(0, |amount| amount.minor)),
            time_ms: None,
        };
        workload::ask_counted(world, n, Command::ExpectOrderCash(expect))?;
    }
    let sale_id = OrderId::new("till-1.split")?;
    let sale =
        CounterSale { sale_id, currency, lines: Vec::new(), tender: Tender::Cash, sold_time_ms: None, details: None };
    workload::ask_counted(world, n, Command::Sell(Sell::plain(workload::tenders::split(sale, 0, SPLIT_MINOR))))?;
    let (count_id, counted) = (OrderId::new("count")?, pounds(FLOAT_MINOR + SPLIT_MINOR / 2 + held_minor));
    workload::ask_counted(
        world,
        n,
        Command::CountDrawer(CountDrawer { count_id, drawer, counted, pieces: Vec::new(), begun_ms: 0 }),
    )
}

pub(super) fn at_rest(world: &mut World) -> Checked {
    // Finance hears of no cash for an order that was never placed.
    let cash = SITES.map(|(site, _)| (world.payments.cash_minor(site, true), world.payments.cash_minor(site, false)));
    let sites: Vec<usize> = (0..SITES.len()).filter(|n| cash[*n] != (0, 0)).collect();
    for &n in &sites {
        count(world, n, cash[n].0 + cash[n].1).map_err(|reject| broken(format!("{}: {reject}", SITES[n].0)))?;
    }
    for _ in 0..PATIENCE {
        if sites.is_empty() || liveness::moving(world).is_none() {
            break;
        }
        workload::callers_act(world, false)?;
        world.advance()?;
    }
    for (n, (site, _)) in SITES.into_iter().enumerate() {
        let posted = &world.ledger.posted;
        let of_site = posted.iter().filter(|arrived| arrived.source.feed.participant == world.sites[n].participant());
        let (mut sources, mut difference_minor) = (Vec::new(), None);
        for arrived in of_site {
            match &arrived.body.fact {
                Some(Fact::DrawerCounted(count)) => difference_minor = Some(count.difference_minor()),
                // The first float is no cash for an order.
                Some(Fact::CashMoved(moved)) if moved.reason() != CashReason::Float => {}
                _ => continue,
            }
            sources.push(arrived.source.clone());
        }
        if sites.contains(&n) && difference_minor != Some(0) {
            return Err(broken(format!(
                "{site} holds {:?} for orders, and its count differs by {difference_minor:?}",
                cash[n]
            )));
        }
        let account = format!("Assets:CashClearing:{}", part(site));
        let entries = world.ledger.records().entries.iter();
        let entries = entries.filter(|entry| entry.rule.starts_with("payment.") || sources.contains(&entry.source));
        let postings = entries.flat_map(|entry| &entry.postings).filter(|posting| posting.account == account);
        let booked_minor: i64 = postings.map(|posting| posting.amount_minor).sum();
        if booked_minor != world.payments.cash_minor(site, true) {
            return Err(broken(format!("{site} holds {} for orders, and the books say {booked_minor}", cash[n].0)));
        }
    }
    tills_posted(world)
}

/// Each posted sale, void and refund of a till moved the cash of its tenders.
fn tills_posted(world: &mut World) -> Checked {
    let mut booked = BTreeMap::new();
    for entry in &world.ledger.records().entries {
        let cash = entry.postings.iter().filter(|posting| posting.account.starts_with("Assets:CashClearing"));
        *booked.entry(entry.source.clone()).or_insert(0) += cash.map(|posting| posting.amount_minor).sum::<i64>();
    }
    for arrived in &world.ledger.posted {
        let (tenders, sign) = match &arrived.body.fact {
            Some(Fact::SoldAtCounter(sale)) => (sale.tenders(), 1),
            Some(Fact::SaleRecorded(fact)) => (fact.sale.clone().unwrap_or_default().tenders(), 1),
            Some(Fact::SaleVoided(fact)) => (fact.sale.clone().unwrap_or_default().tenders(), -1),
            Some(Fact::CounterRefundPaid(fact)) => (fact.tenders(), -1),
            _ => continue,
        };
        let cash_minor = sign * sum_of_kind(&tenders, TenderKind::Cash);
        if let Some(booked_minor) = booked.get(&arrived.source).filter(|minor| **minor != cash_minor) {
            return Err(broken(format!(
                "{:?} moved {cash_minor} in cash, and the books say {booked_minor}",
                arrived.source
            )));
        }
    }
    Ok(())
}
