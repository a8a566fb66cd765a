//! Receivables of customers who buy on account: debts, their age, and the remaining credit. Computed from the open orders in the books and
//! the customers' terms.
//!
//! An order is due a number of days after its sale is posted; the customer's terms set that number. If the order has invoices, each has its own due
//! date. Payments and credits apply to the oldest invoice first. The order that has been overdue longest sets the customer's dunning level. A dunning
//! notice stays in effect while anything is overdue.
//!
//! Must not know: gRPC, where the books are stored.

use std::collections::BTreeMap;

use stockmesh_finance_core::records::{Customer, Terms};
use stockmesh_finance_core::settings::Receivables;
use stockmesh_types::BusinessDate;

use crate::store::OpenOrder;

/// Upper bounds of the age buckets, in days overdue. The last bucket has no bound.
pub const AGES_DAYS: [i64; 3] = [30, 60, 90];

/// Legal entity, currency code, customer.
pub type CustomerId = (String, String, String);

/// Debt of one customer, minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Balance {
    /// Everything that is open.
    pub open_minor: i64,
    /// Not due yet.
    pub current_minor: i64,
    /// Overdue, by [`AGES_DAYS`], and longer.
    pub overdue_minor: [i64; AGES_DAYS.len() + 1],
    /// Days that the oldest unpaid order is overdue; 0: none is.
    pub oldest_days: i64,
    /// Record of the customer.
    pub customer: Option<Customer>,
}

/// A balance, assessed by the settings and the customer's terms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standing {
    /// The terms in effect.
    pub terms: Terms,
    /// Dunning level that was reached; 0: none.
    pub level: u32,
    /// Level of the last notice, while anything is overdue.
    pub noticed_level: u32,
}

/// Why a customer may not buy this amount on account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The customer pays too late.
    #[error("an order is overdue for {days} days: dunning level {level} stops deliveries on account")]
    Overdue {
        /// Days overdue of the oldest order.
        days: i64,
        /// Dunning level reached.
        level: u32,
    },
    /// The amount exceeds the credit limit. Amounts are in minor units.
    #[error(
        "{open_minor} minor units are open, {on_order_minor} on order, {amount_minor} would be added, and the limit is {limit_minor}"
    )]
    Limit {
        /// Invoiced and not paid.
        open_minor: i64,
        /// Ordered and not shipped.
        on_order_minor: i64,
        /// Amount of the new order.
        amount_minor: i64,
        /// The limit.
        limit_minor: i64,
    },
}

/// The terms in effect for a customer.
#[must_use]
pub fn terms_of(customer: Option<&Customer>, settings: &Receivables) -> Terms {
    customer
        .and_then(|customer| customer.terms)
        .unwrap_or(Terms { payment_days: settings.payment_days, credit_limit_minor: settings.credit_limit_minor })
}

/// The day on which an order is due.
#[must_use]
pub fn due_date(since: BusinessDate, terms: Terms) -> BusinessDate {
    since.plus_days(i64::from(terms.payment_days))
}

/// A part of an order's open amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DuePart<'a> {
    /// Id of its invoice; empty: none covers it.
    pub bill_id: &'a str,
    /// Day on which it is due.
    pub due: BusinessDate,
    /// Minor units.
    pub amount_minor: i64,
}

/// Open amounts of an order by due date, the latest first.
#[must_use]
pub fn due_parts(order: &OpenOrder, terms: Terms) -> Vec<DuePart<'_>> {
    let mut left = order.amount_minor;
    let mut parts = Vec::new();
    for invoice in order.invoices.iter().rev() {
        let amount_minor = left.min(invoice.owed_minor);
        if amount_minor > 0 {
            parts.push(DuePart { bill_id: &invoice.id, due: invoice.due, amount_minor });
            left -= amount_minor;
        }
    }
    if left != 0 {
        // Sold before invoices were written, or paid too much.
        parts.push(DuePart { bill_id: "", due: due_date(order.since, terms), amount_minor: left });
    }
    parts
}

impl Balance {
    pub(crate) fn add(&mut self, overdue_days: i64, amount_minor: i64) {
        self.open_minor += amount_minor;
        // An overpayment is never late.
        if overdue_days <= 0 || amount_minor < 0 {
            self.current_minor += amount_minor;
            return;
        }
        let age = AGES_DAYS.iter().position(|most| overdue_days <= *most).unwrap_or(AGES_DAYS.len());
        self.overdue_minor[age] += amount_minor;
        self.oldest_days = self.oldest_days.max(overdue_days);
    }

    /// How the customer stands.
    #[must_use]
    pub fn standing(&self, settings: &Receivables) -> Standing {
        let reached = settings.dunning_days.iter().filter(|days| self.oldest_days >= i64::from(**days)).count();
        let level = if self.oldest_days > 0 { u32::try_from(reached).unwrap_or(u32::MAX) } else { 0 };
        let notice = self.customer.as_ref().and_then(|customer| customer.notice).filter(|_| self.oldest_days > 0);
        Standing {
            terms: terms_of(self.customer.as_ref(), settings),
            level,
            noticed_level: notice.map_or(0, |notice| notice.level),
        }
    }

    /// Why a customer with `on_order_minor` in unshipped orders may not buy `amount_minor` more; `None` if the purchase is allowed.
    #[must_use]
    pub fn refusal(&self, on_order_minor: i64, amount_minor: i64, settings: &Receivables) -> Option<Refusal> {
        let Standing { terms, level, .. } = self.standing(settings);
        if settings.stop_level > 0 && level >= settings.stop_level {
            return Some(Refusal::Overdue { days: self.oldest_days, level });
        }
        let with_it = self.open_minor.saturating_add(on_order_minor).saturating_add(amount_minor);
        let (open_minor, limit_minor) = (self.open_minor, terms.credit_limit_minor);
        (with_it > limit_minor).then_some(Refusal::Limit { open_minor, on_order_minor, amount_minor, limit_minor })
    }
}

/// Balances of every customer with a debt or a record.
#[must_use]
pub fn balances(
    open: &[OpenOrder],
    customers: Vec<Customer>,
    settings: &Receivables,
    as_of: BusinessDate,
) -> BTreeMap<CustomerId, Balance> {
    let mut balances: BTreeMap<CustomerId, Balance> = BTreeMap::new();
    for customer in customers {
        let id = (customer.entity.to_string(), customer.currency.to_string(), customer.customer.clone());
        balances.insert(id, Balance { customer: Some(customer), ..Balance::default() });
    }
    for order in open {
        let id = (order.entity.clone(), order.currency.clone(), order.customer.clone());
        let balance = balances.entry(id).or_default();
        for DuePart { due, amount_minor, .. } in due_parts(order, terms_of(balance.customer.as_ref(), settings)) {
            balance.add(as_of.days() - due.days(), amount_minor);
        }
    }
    balances
}

#[cfg(test)]
mod tests {
    use stockmesh_finance_core::records::{Invoiced, Notice};
    use stockmesh_types::{Currency, LegalEntity};

    use super::*;

    fn day(text: &str) -> BusinessDate {
        BusinessDate::parse(text).unwrap()
    }

    fn order(order_id: &str, customer: &str, since: &str, amount_minor: i64) -> OpenOrder {
        OpenOrder {
            entity: "uk".into(),
            currency: "GBP".into(),
            order_id: order_id.into(),
            customer: customer.into(),
            since: day(since),
            amount_minor,
            invoices: Vec::new(),
        }
    }

    fn customer(name: &str, payment_days: u32, credit_limit_minor: i64) -> Customer {
        Customer {
            seq: 1,
            entity: LegalEntity::new("uk").unwrap(),
            customer: name.into(),
            currency: Currency::new("GBP").unwrap(),
            terms: Some(Terms { payment_days, credit_limit_minor }),
            approved_by: "bob".into(),
            proposed: None,
            notice: Some(Notice { level: 1, date: day("2026-03-01") }),
        }
    }

    #[test]
    fn ages_count_from_the_due_date_of_the_customers_terms() {
        let open = [
            order("O1", "acme", "2026-01-01", 100), // due 2026-01-15: 76 days overdue on 2026-04-01
            order("O2", "acme", "2026-03-18", 200), // due 2026-04-01: not overdue
            order("O3", "acme", "2026-03-17", 400), // 1 day
            order("O4", "acme", "2026-01-02", -50), // paid too much
            order("O5", "other", "2026-03-02", 800), // 30 days of the settings: due today
        ];
        let settings = Receivables::default();
        let found = balances(&open, vec![customer("acme", 14, 1_000)], &settings, day("2026-04-01"));
        let acme = &found[&("uk".into(), "GBP".into(), "acme".into())];
        assert_eq!((acme.open_minor, acme.current_minor, acme.overdue_minor), (650, 150, [400, 0, 100, 0]));
        let standing = acme.standing(&settings);
        assert_eq!((standing.level, standing.noticed_level), (3, 1));
        let other = &found[&("uk".into(), "GBP".into(), "other".into())];
        assert_eq!((other.current_minor, other.standing(&settings).level), (800, 0));
    }

    #[test]
    fn invoices_are_due_when_they_say_so_and_the_first_is_paid_first() {
        let invoice = |due: &str, owed_minor| Invoiced { id: String::new(), due: day(due), owed_minor };
        let invoices = vec![invoice("2026-02-01", 300), invoice("2026-03-01", 0), invoice("2026-04-01", 200)];
        let terms = Terms { payment_days: 10, credit_limit_minor: 0 };
        for (open, expected) in [
            (500, vec![("2026-04-01", 200), ("2026-02-01", 300)]),
            (250, vec![("2026-04-01", 200), ("2026-02-01", 50)]),
            (120, vec![("2026-04-01", 120)]),
            // 1.00 more than the invoices: it was sold before they were written.
            (600, vec![("2026-04-01", 200), ("2026-02-01", 300), ("2026-01-11", 100)]),
            (-50, vec![("2026-01-11", -50)]),
        ] {
            let order = OpenOrder { invoices: invoices.clone(), ..order("O1", "acme", "2026-01-01", open) };
            let expected: Vec<_> = expected.into_iter().map(|(due, minor)| (day(due), minor)).collect();
            let parts: Vec<_> = due_parts(&order, terms).iter().map(|part| (part.due, part.amount_minor)).collect();
            assert_eq!(parts, expected, "{open}");
        }
    }

    #[test]
    fn credit_is_refused_beyond_the_limit_and_to_those_who_are_late() {
        let settings = Receivables::default();
        let found = |since: &str| {
            let open = [order("O1", "acme", since, 600)];
            balances(&open, vec![customer("acme", 14, 1_000)], &settings, day("2026-04-01"))
                .into_values()
                .next()
                .unwrap()
        };
        let good = found("2026-03-30");
        assert_eq!(good.refusal(0, 400, &settings), None);
        assert!(good.refusal(0, 401, &settings).unwrap().to_string().contains("the limit is 1000"));
        assert!(good.refusal(300, 101, &settings).unwrap().to_string().contains("300 on order"));
        assert!(found("2026-01-30").refusal(0, 1, &settings).unwrap().to_string().contains("overdue for 47 days"));
        // Nobody set terms for this one.
        assert!(Balance::default().refusal(0, 1, &settings).is_some());
    }
}
