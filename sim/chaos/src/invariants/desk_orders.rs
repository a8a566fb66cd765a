//! Orders whose payments the desk keeps, as their pages and the books have them. The guarantees about their money share this view.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::records::{OfficeRecord, OrderPayments, Settlement, order_key, order_payments_key};
use stockmesh_proto::desk::v1::OrderMoney;

use super::super::world::World;
use super::accounts_agree::money_agrees;

const DEBT: &str = "Assets:PspClearing";
const DEPOSITS: &str = "Liabilities:CustomerDeposits";
const REFUNDS: &str = "Liabilities:RefundsPayable";
const TRANSIT: &str = "Assets:PaymentsInTransit";

/// Amounts are minor units, debits positive, and added up over all entities.
#[derive(Debug)]
pub(super) struct DeskOrder {
    pub(super) money: OrderMoney,
    pub(super) payments: OrderPayments,
    /// The order is not on account, and no document of the office has changed its debts.
    pub(super) is_left_to_desk: bool,
    pub(super) debt_minor: i64,
    pub(super) deposit_minor: i64,
    pub(super) refunds_minor: i64,
    pub(super) transit_minor: i64,
    /// Refunds for goods that are not back yet.
    pub(super) ahead_minor: i64,
    /// Price that is not in the books before the goods ship.
    pub(super) not_due_minor: i64,
}

/// The orders of which the desk and finance have the same facts. `accounts_agree` has checked that the others have a reason.
pub(super) fn all(world: &mut World) -> Vec<DeskOrder> {
    let mut ids = world.payments.orders();
    ids.retain(|id| money_agrees(world, id).is_ok());
    let pages: Vec<_> = ids.iter().filter_map(|id| world.payments.money(id, &world.desk.kept)).collect();
    let records = world.ledger.records();
    let (mut sums, mut by_office) = (BTreeMap::<(&str, &str), i64>::new(), BTreeSet::new());
    for entry in &records.entries {
        for posting in entry
            .postings
            .iter()
            .filter(|posting| [DEBT, DEPOSITS, REFUNDS, TRANSIT].contains(&posting.account.as_str()))
        {
            *sums.entry((&posting.order_id, &posting.account)).or_default() += posting.amount_minor;
            if entry.source.feed.participant.starts_with("office/") && posting.account != TRANSIT {
                by_office.insert(posting.order_id.as_str());
            }
        }
    }
    let order = |money: OrderMoney| {
        let (id, key) = (money.order_id.clone(), order_key(&money.order_id));
        let sale = records.sales.get(&key)?;
        let OfficeRecord::OrderPayments(payments) = records.office.get(&order_payments_key(&id))? else { return None };
        let lines = sale.lines.iter().filter_map(|line| records.sale_lines.get(&(key.clone(), *line)).cloned());
        let lines: Vec<_> = lines.collect();
        let on = |account| sums.get(&(id.as_str(), account)).copied().unwrap_or(0);
        Some(DeskOrder {
            money,
            payments: payments.clone(),
            is_left_to_desk: sale.settlement != Settlement::Receivable && !by_office.contains(id.as_str()),
            debt_minor: on(DEBT),
            deposit_minor: on(DEPOSITS),
            refunds_minor: on(REFUNDS),
            transit_minor: on(TRANSIT),
            ahead_minor: sale.refunded_ahead_minor(&lines),
            not_due_minor: sale.not_due_minor(&lines),
        })
    };
    pages.into_iter().filter_map(order).collect()
}
