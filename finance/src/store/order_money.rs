//! Compares the books with the desk's report of orders' money, for the checklist of a close. Each query returns the differences.
//!
//! Only open orders are read, so the cost does not grow with the history.

use std::collections::BTreeMap;

use stockmesh_finance_core::accounts::{Role, chart_line};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{OfficeRecord, OrderPayments, Settlement, order_payments_key};
use stockmesh_types::Currency;

use super::closing::MAX_NAMED;
use super::values::StoreError;
use super::{OpenItem, Reader};
use crate::money::decimal_of;

/// A difference between the books and another record, which `other` describes; `None`: they agree.
fn difference(subject: &str, currency: Currency, booked_minor: i64, (other, minor): (&str, i64)) -> Option<OpenItem> {
    (booked_minor != minor).then(|| {
        let [booked, theirs] = [booked_minor, minor].map(|minor| decimal_of(minor, currency.code()));
        let what = format!("{subject}: the books have {booked}, {other} {theirs}; the difference");
        OpenItem { what, amount_minor: booked_minor - minor, currency: currency.to_string() }
    })
}

fn named(mut faults: Vec<OpenItem>) -> Vec<OpenItem> {
    faults.truncate(MAX_NAMED);
    faults
}

impl Reader {
    /// Calls `visit` with each record of a kind, or with each open one.
    fn each_record(&self, kind: &str, only_open: bool, mut visit: impl FnMut(OfficeRecord)) -> Result<(), StoreError> {
        let open = if only_open { "AND open = 1" } else { "" };
        let sql = format!("SELECT state FROM office WHERE kind = ?1 {open} ORDER BY seq, id");
        let mut statement = self.connection().prepare_cached(&sql)?;
        let mut rows = statement.query([kind])?;
        while let Some(row) = rows.next()? {
            visit(serde_json::from_str(&row.get::<_, String>(0)?)?);
        }
        Ok(())
    }

    /// Amounts on an account of the orders that a desk reports, by order and entity.
    fn desk_orders_on(&self, role: Role) -> Result<BTreeMap<String, BTreeMap<String, i64>>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT order_id, entity, amount_minor FROM open_order WHERE account = ?1 AND EXISTS (SELECT 1 FROM office \
             WHERE id = 'order-payments:' || order_id AND state ->> 'currency' = open_order.currency)",
        )?;
        let (mut rows, mut orders) = (statement.query([chart_line(role).name])?, BTreeMap::new());
        while let Some(row) = rows.next()? {
            orders.entry(row.get(0)?).or_insert_with(BTreeMap::new).insert(row.get(1)?, row.get(2)?);
        }
        Ok(orders)
    }

    /// Orders whose money in transit is not what was captured, less refunds, disputes, fees and payouts.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn provider_faults(&self, entity: &str) -> Result<Vec<OpenItem>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT order_id, currency, amount_minor FROM open_order WHERE entity = ?1 AND account = ?2",
        )?;
        let rows = statement.query_map([entity, chart_line(Role::PaymentsInTransit).name], |row| {
            Ok(((row.get(0)?, row.get(1)?), row.get(2)?))
        })?;
        let mut booked: BTreeMap<(String, String), i64> = rows.collect::<Result<_, _>>()?;
        let fault = |of: &OrderPayments, booked_minor| {
            let due_minor = if of.entity.as_str() == entity { of.due_from_providers_minor() } else { 0 };
            let due = ("its payments and payouts leave", due_minor);
            difference(&format!("order {}", of.order_id), of.currency, booked_minor, due)
        };
        let mut faults = Vec::new();
        self.each_record("order-payments", true, |record| {
            if let OfficeRecord::OrderPayments(of) = record {
                let booked_minor = booked.remove(&(of.order_id.clone(), of.currency.to_string()));
                faults.extend(fault(&of, booked_minor.unwrap_or(0)));
            }
        })?;
        for ((order_id, currency), booked_minor) in booked {
            if let Some(OfficeRecord::OrderPayments(of)) = self.office(&order_payments_key(&order_id))?
                && of.currency.code() == currency
            {
                faults.extend(fault(&of, booked_minor));
            }
        }
        faults.sort_by(|one, other| one.what.cmp(&other.what));
        Ok(named(faults))
    }

    /// Orders whose refunds payable are not what their accounts say is owed. Orders on account have invoices instead.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn refunds_payable_faults(&self, entity: &str) -> Result<Vec<OpenItem>, StoreError> {
        let mut orders = self.desk_orders_on(Role::RefundsPayable)?;
        // A refund that is owed may stand on the wrong account.
        for (order_id, debts) in self.desk_orders_on(Role::PspClearing)? {
            let refunds = orders.entry(order_id).or_default();
            for debtor in debts.into_keys() {
                refunds.entry(debtor).or_default();
            }
        }
        let mut faults = Vec::new();
        for (order_id, booked) in orders.into_iter().filter(|(_, booked)| booked.contains_key(entity)) {
            let order = self.order(&order_id)?.filter(|(sale, _)| sale.settlement != Settlement::Receivable);
            let Some((sale, lines)) = order else { continue };
            let booked_minor = sale.refunded_ahead_minor(&lines) - booked.values().sum::<i64>();
            let owed = ("its page owes the customer", -sale.account(&lines).open_minor().min(0));
            faults.extend(difference(&format!("order {order_id}"), sale.currency, booked_minor, owed));
        }
        Ok(named(faults))
    }

    /// An entity's gift card programs whose unused amount is not the sum of the balances at the desk. Programs without cards at the desk are skipped.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn gift_card_faults(&self, entity: &str) -> Result<Vec<OpenItem>, StoreError> {
        // The desk does not know which entity owes a card.
        let mut programs: BTreeMap<(String, Currency), (i64, bool)> = BTreeMap::new();
        self.each_record("gift-cards", false, |record| {
            if let OfficeRecord::GiftCards(cards) = record {
                let (left_minor, is_ours) = programs.entry((cards.program.clone(), cards.currency)).or_default();
                *left_minor += cards.left();
                *is_ours |= cards.entity.as_str() == entity;
            }
        })?;
        let mut faults = Vec::new();
        self.each_record("card-balances", false, |record| {
            let OfficeRecord::CardBalances(desk) = record else { return };
            let (left_minor, is_ours) = programs.remove(&(desk.program.clone(), desk.currency)).unwrap_or((0, true));
            let (subject, balances) = (format!("program {}", desk.program), ("its cards", desk.total_minor));
            faults.extend(difference(&subject, desk.currency, left_minor, balances).filter(|_| is_ours));
        })?;
        Ok(named(faults))
    }

    /// Cash for orders that moved at these sites in a period, and that is not the same in the books and in the drawers.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn order_cash_faults(&self, sites: &[String], period: Period) -> Result<Vec<OpenItem>, StoreError> {
        let mut faults = Vec::new();
        self.each_record("order-cash", true, |record| {
            let OfficeRecord::OrderCash(cash) = record else { return };
            if Period::of(cash.day) == period && sites.iter().any(|site| site == cash.site.as_str()) {
                let subject = format!("payment {} at {}", cash.payment_id, cash.site);
                let expected = ("the site expects", cash.drawer_minor);
                faults.extend(difference(&subject, cash.currency, cash.booked_minor, expected));
            }
        })?;
        Ok(named(faults))
    }
}
