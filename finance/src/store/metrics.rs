//! Figures for metrics: postings by channel and node, stock keys, archived facts. Reads only.

use std::collections::BTreeMap;

use bytes::Bytes;
use rusqlite::params;
use stockmesh_finance_core::accounts::section_of;
use stockmesh_finance_core::sections::{Section, Total};
use stockmesh_types::BusinessDate;

use super::archive::bodies_of;
use super::read::{Reader, date};
use super::values::StoreError;

/// A range of days divided into equal steps. The last step may be shorter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steps {
    /// First day.
    pub from: BusinessDate,
    /// Last day.
    pub to: BusinessDate,
    /// Days of a step, 1 or more.
    pub days: i64,
}

impl Steps {
    /// The step that contains a day of the range, from 0.
    #[must_use]
    pub fn of(&self, day: i64) -> usize {
        usize::try_from((day - self.from.days()) / self.days).unwrap_or(0)
    }

    /// First day of a step.
    #[must_use]
    pub fn first_day(&self, step: usize) -> BusinessDate {
        self.from.plus_days(i64::try_from(step).unwrap_or(0) * self.days)
    }

    /// Number of steps.
    #[must_use]
    pub fn count(&self) -> usize {
        self.of(self.to.days()) + 1
    }
}

/// Step, node and currency code.
pub type SiteKey = (usize, String, String);

/// Movement of an account by a channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contribution {
    /// Sales channel of the posting, or else of its order; empty: neither is known.
    pub channel: String,
    /// Currency code.
    pub currency: String,
    /// Account.
    pub account: String,
    /// Debits less credits, minor units.
    pub amount_minor: i64,
}

impl Reader {
    /// Row ids of the wanted accounts, as JSON.
    fn accounts_where(&self, entity: &str, wanted: impl Fn(&str) -> bool) -> Result<String, StoreError> {
        let mut statement =
            self.connection().prepare_cached("SELECT id, name FROM account WHERE ?1 = '' OR entity = ?1")?;
        let mut rows = statement.query([entity])?;
        let mut ids: Vec<i64> = Vec::new();
        while let Some(row) = rows.next()? {
            if wanted(row.get_ref(1)?.as_str().map_err(rusqlite::Error::from)?) {
                ids.push(row.get(0)?);
            }
        }
        Ok(serde_json::to_string(&ids)?)
    }

    /// Revenue and costs of each channel, by posting date: gross profit, and selling and distribution.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn contributions(
        &self,
        entity: &str,
        from: BusinessDate,
        to: BusinessDate,
    ) -> Result<Vec<Contribution>, StoreError> {
        let wanted = self.accounts_where(entity, |name| {
            section_of(name)
                .is_some_and(|section| section.is_gross_profit() || section == Section::SellingAndDistribution)
        })?;
        let mut statement = self.connection().prepare_cached(
            "SELECT iif(posting.channel <> '', posting.channel, coalesce(sale.state ->> 'channel', '')), entry.currency, \
             account.name, sum(amount_minor) FROM entry CROSS JOIN posting ON posting.entry = entry.number \
             CROSS JOIN account ON account.id = posting.account \
             LEFT JOIN sale ON posting.channel = '' AND posting.order_id <> '' AND sale.id = 'order:' || posting.order_id \
             WHERE posting_date BETWEEN ?1 AND ?2 AND posting.account IN (SELECT value FROM json_each(?3)) GROUP BY 1, 2, 3",
        )?;
        let rows = statement.query_map(params![from.to_string(), to.to_string(), wanted], |row| {
            Ok(Contribution {
                channel: row.get(0)?,
                currency: row.get(1)?,
                account: row.get(2)?,
                amount_minor: row.get(3)?,
            })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Sums posted to some accounts, by step, node and currency.
    fn by_node(
        &self,
        entity: &str,
        steps: &Steps,
        wanted: impl Fn(&str) -> bool,
    ) -> Result<BTreeMap<SiteKey, i64>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT posting_date, node, sum(amount_minor) FROM posting_day \
             WHERE account = (SELECT id FROM account WHERE entity = ?1 AND name = ?2 AND currency = ?3) \
             AND posting_date BETWEEN ?4 AND ?5 GROUP BY 1, 2",
        )?;
        let (from, to, mut sums) = (steps.from.to_string(), steps.to.to_string(), BTreeMap::new());
        for account in self.balances(entity)?.iter().filter(|account| wanted(&account.name)) {
            let currency = account.currency.code();
            let mut rows = statement.query(params![account.entity, account.name, currency, from, to])?;
            while let Some(row) = rows.next()? {
                let (day, node, minor): (String, String, i64) = row.try_into()?;
                *sums.entry((steps.of(date(&day)?.days()), node, currency.to_owned())).or_default() += minor;
            }
        }
        Ok(sums)
    }

    /// Net revenue and gross profit of each node, by step. Postings without a node are listed under an empty node.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn site_sales(&self, entity: &str, steps: &Steps) -> Result<BTreeMap<SiteKey, (i64, i64)>, StoreError> {
        let mut sales: BTreeMap<SiteKey, (i64, i64)> = BTreeMap::new();
        for is_revenue in [true, false] {
            let is_wanted = |section: Section| {
                section.is_gross_profit() && (section.line().total == Total::NetRevenue) == is_revenue
            };
            for (key, minor) in self.by_node(entity, steps, |name| section_of(name).is_some_and(is_wanted))? {
                let (net, gross) = sales.entry(key).or_default();
                *net -= if is_revenue { minor } else { 0 };
                *gross -= minor;
            }
        }
        Ok(sales)
    }

    /// Sums posted to accounts and their sub-accounts, by step, node and currency. Zero sums are left out.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn expenses_by_node(
        &self,
        entity: &str,
        steps: &Steps,
        accounts: &[&str],
    ) -> Result<BTreeMap<SiteKey, i64>, StoreError> {
        let mut sums = self.by_node(entity, steps, |name| {
            let rest = accounts.iter().filter_map(|root| name.strip_prefix(root));
            rest.into_iter().any(|rest| rest.is_empty() || rest.starts_with(':'))
        })?;
        sums.retain(|_, minor| *minor != 0);
        Ok(sums)
    }

    /// Orders with revenue of a shipment, by step and node.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn orders_shipped(&self, entity: &str, steps: &Steps) -> Result<BTreeMap<(usize, String), i64>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT posting_date, node, previous_date, shipments FROM shipment_day \
             WHERE posting_date BETWEEN ?1 AND ?2 AND ?3 IN ('', entity)",
        )?;
        let mut rows = statement.query(params![steps.from.to_string(), steps.to.to_string(), entity])?;
        let step = |text: &str| {
            let day = BusinessDate::parse(text).ok().filter(|day| (steps.from..=steps.to).contains(day));
            day.map(|day| steps.of(day.days()))
        };
        let mut orders = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let (day, node, previous, shipments): (String, String, String, i64) = row.try_into()?;
            if let Some(own) = step(&day).filter(|own| step(&previous) != Some(*own)) {
                *orders.entry((own, node)).or_default() += shipments;
            }
        }
        Ok(orders)
    }

    /// For each node: the number of stock keys with nothing on hand, and the number that it ever had.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn stock_keys(&self, entity: &str) -> Result<Vec<(String, i64, i64)>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT stock.node, sum(quantity <= 0), count(*) FROM stock JOIN node ON node.id = stock.node \
             WHERE ?1 = '' OR node.state ->> 'entity' = ?1 GROUP BY 1 ORDER BY 1",
        )?;
        let rows = statement.query_map([entity], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Visits the writer and body of archived facts, in order of arrival. Covers facts that arrived since a time (milliseconds since
    /// 1970-01-01T00:00:00Z), from writers whose name has the given prefix.
    ///
    /// # Errors
    /// Errors of `take`, or of the store.
    pub fn archived_since(
        &self,
        writers: &str,
        since_ms: i64,
        mut take: impl FnMut(&str, Bytes) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        // A `+` keeps a column's index out: the first row is found by its time, and the others are read in order.
        let mut statement = self.connection().prepare_cached(
            "SELECT participant, bodies FROM archive CROSS JOIN feed ON feed.id = archive.feed \
             WHERE archive.id >= (SELECT min(+id) FROM archive WHERE arrived_time_ms >= ?1) \
             AND +arrived_time_ms >= ?1 AND substr(participant, 1, length(?2)) = ?2 ORDER BY archive.id",
        )?;
        let mut rows = statement.query(params![since_ms, writers])?;
        while let Some(row) = rows.next()? {
            let participant: String = row.get(0)?;
            let bodies = bodies_of(Bytes::from(row.get::<_, Vec<u8>>(1)?))
                .ok_or_else(|| StoreError::Damaged(format!("archived entries of {participant} are cut off")))?;
            for body in bodies {
                take(&participant, body)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_day_has_its_step() {
        let day = |text: &str| BusinessDate::parse(text).unwrap();
        let steps = Steps { from: day("2026-12-01"), to: day("2026-12-16"), days: 7 };
        assert_eq!(steps.count(), 3);
        for (text, step) in [("2026-12-01", 0), ("2026-12-07", 0), ("2026-12-08", 1), ("2026-12-16", 2)] {
            assert_eq!(steps.of(day(text).days()), step, "{text}");
        }
        assert_eq!(steps.first_day(2).to_string(), "2026-12-15");
    }
}
