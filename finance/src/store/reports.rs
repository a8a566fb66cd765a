//! Figures for reports: movements of accounts by month, postings by dimension, stock by age. Reads only.

use std::collections::BTreeMap;

use rusqlite::params;
use stockmesh_finance_core::accounts::{Role, chart_line, part, section_of};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::Cell;
use stockmesh_finance_core::sections::{Section, Total};
use stockmesh_finance_core::statements::Moved;
use stockmesh_types::BusinessDate;

use super::read::{Reader, StockFilter};
use super::values::StoreError;

/// Legal entity and currency code.
pub type Books = (String, String);

/// A dimension of postings that gross margin is shown by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dimension {
    /// Sales channel.
    Channel,
    /// Node.
    Node,
    /// Item.
    Item,
}

impl Dimension {
    /// The column, and the table that has it with `account`, `posting_date` and `amount_minor`.
    fn source(self) -> (&'static str, &'static str) {
        match self {
            Self::Channel => ("channel", "posting_day"),
            Self::Node => ("node", "posting_day"),
            Self::Item => ("item", "entry CROSS JOIN posting ON posting.entry = entry.number"),
        }
    }
}

/// Margin of a channel, node or item, minor units, as an income statement shows it: costs are negative.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Margin {
    /// Sales before discounts and returns.
    pub sales_minor: i64,
    /// Discounts, returns and allowances.
    pub deductions_minor: i64,
    /// Cost of sales, stock losses and rebates of suppliers.
    pub cost_minor: i64,
}

impl Margin {
    /// Sales less deductions.
    #[must_use]
    pub fn net_minor(&self) -> i64 {
        self.sales_minor + self.deductions_minor
    }

    /// Gross margin.
    #[must_use]
    pub fn margin_minor(&self) -> i64 {
        self.net_minor() + self.cost_minor
    }

    /// Adds another margin to this margin.
    pub fn add(&mut self, other: &Self) {
        self.sales_minor += other.sales_minor;
        self.deductions_minor += other.deductions_minor;
        self.cost_minor += other.cost_minor;
    }
}

/// Units and their value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ValuedUnits {
    /// Base units.
    pub quantity: i64,
    /// At cost, minor units.
    pub value_minor: i64,
}

impl ValuedUnits {
    fn add(&mut self, quantity: i64, value_minor: i64) {
        self.quantity += quantity;
        self.value_minor += value_minor;
    }
}

/// Upper bounds of the age buckets, in days. The last bucket has no bound.
pub const AGES_DAYS: [i64; 5] = [30, 60, 90, 180, 365];

/// Stock by age.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ages {
    /// By [`AGES_DAYS`], and older.
    pub buckets: [ValuedUnits; AGES_DAYS.len() + 1],
    /// Units of unknown age.
    pub unknown: ValuedUnits,
}

impl Ages {
    /// Units and value of every age.
    #[must_use]
    pub fn total(&self) -> ValuedUnits {
        let mut total = self.unknown;
        for held in &self.buckets {
            total.add(held.quantity, held.value_minor);
        }
        total
    }

    /// Adds others up.
    pub fn add(&mut self, other: &Self) {
        for (held, more) in self.buckets.iter_mut().zip(&other.buckets) {
            held.add(more.quantity, more.value_minor);
        }
        self.unknown.add(other.unknown.quantity, other.unknown.value_minor);
    }

    fn of(&mut self, age_days: Option<i64>) -> &mut ValuedUnits {
        match age_days {
            None => &mut self.unknown,
            Some(days) => &mut self.buckets[AGES_DAYS.iter().position(|most| days <= *most).unwrap_or(AGES_DAYS.len())],
        }
    }
}

impl Reader {
    /// Movements of every account before the month `from`, and from `from` to `to`.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn moved(&self, entity: &str, from: Period, to: Period) -> Result<BTreeMap<Books, Vec<Moved>>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT entity, currency, name, sum(iif(period < ?2, moved.debit_minor - moved.credit_minor, 0)), \
             sum(iif(period < ?2, 0, moved.debit_minor - moved.credit_minor)) FROM account_period AS moved \
             JOIN account ON account.id = moved.account WHERE (?1 = '' OR entity = ?1) AND period <= ?3 \
             GROUP BY account.id ORDER BY entity, currency, name",
        )?;
        let mut rows = statement.query(params![entity, from.to_string(), to.to_string()])?;
        let mut books: BTreeMap<Books, Vec<Moved>> = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let moved = Moved { account: row.get(2)?, before_minor: row.get(3)?, within_minor: row.get(4)? };
            books.entry((row.get(0)?, row.get(1)?)).or_default().push(moved);
        }
        Ok(books)
    }

    /// Margin by key of a dimension, by posting date.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn margins(
        &self,
        entity: &str,
        from: BusinessDate,
        to: BusinessDate,
        by: Dimension,
    ) -> Result<BTreeMap<Books, BTreeMap<String, Margin>>, StoreError> {
        let (mut sections, mut wanted) = (BTreeMap::new(), Vec::new());
        let mut statement =
            self.connection().prepare_cached("SELECT id, name FROM account WHERE ?1 = '' OR entity = ?1")?;
        let mut rows = statement.query([entity])?;
        while let Some(row) = rows.next()? {
            let (id, name): (i64, String) = (row.get(0)?, row.get(1)?);
            if let Some(section) = section_of(&name).filter(|section| section.is_gross_profit()) {
                sections.insert(id, section);
                wanted.push(id);
            }
        }
        let (column, table) = by.source();
        let mut statement = self.connection().prepare_cached(&format!(
            "SELECT entity, currency, key, account.id, minor FROM (SELECT account, {column} AS key, sum(amount_minor) AS minor \
             FROM {table} WHERE posting_date BETWEEN ?1 AND ?2 AND account IN (SELECT value FROM json_each(?3)) GROUP BY 1, 2) \
             CROSS JOIN account ON account.id = account"
        ))?;
        let wanted = serde_json::to_string(&wanted)?;
        let mut rows = statement.query(params![from.to_string(), to.to_string(), wanted])?;
        let mut books: BTreeMap<Books, BTreeMap<String, Margin>> = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let Some(section) = sections.get(&row.get(3)?) else { continue };
            let keys = books.entry((row.get(0)?, row.get(1)?)).or_default();
            let margin = keys.entry(row.get(2)?).or_default();
            let amount_minor: i64 = row.get(4)?;
            match section {
                Section::Sales => margin.sales_minor -= amount_minor,
                section if section.line().total == Total::NetRevenue => margin.deductions_minor -= amount_minor,
                _ => margin.cost_minor -= amount_minor,
            }
        }
        Ok(books)
    }

    /// The inventory account of each node, with the node.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn inventory_accounts(&self) -> Result<BTreeMap<String, String>, StoreError> {
        let parent = chart_line(Role::Inventory).name;
        let mut statement = self.connection().prepare_cached("SELECT id FROM node")?;
        let nodes = statement.query_map([], |row| {
            let node: String = row.get(0)?;
            Ok((format!("{parent}:{}", part(&node)), node))
        })?;
        Ok(nodes.collect::<Result<_, _>>()?)
    }

    /// Stock on hand by node, or by item, and its age on a day.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn ages(
        &self,
        entity: &str,
        day: BusinessDate,
        by_item: bool,
        wanted: StockFilter<'_>,
    ) -> Result<BTreeMap<Books, BTreeMap<String, Ages>>, StoreError> {
        let mut statement = self.connection().prepare_cached(&format!(
            "SELECT node.state ->> 'entity', stock.currency, stock.node, stock.item, stock.state FROM stock \
             JOIN node ON node.id = stock.node WHERE {} AND (?3 = '' OR node.state ->> 'entity' = ?3) AND quantity <> 0",
            wanted.sql()
        ))?;
        let mut rows = statement.query([wanted.node, wanted.item, entity])?;
        let mut books: BTreeMap<Books, BTreeMap<String, Ages>> = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let cell: Cell = serde_json::from_str(row.get_ref(4)?.as_str().map_err(rusqlite::Error::from)?)?;
            // Consigned goods are no inventory of the legal entity.
            if !cell.supplier.is_empty() {
                continue;
            }
            let keys = books.entry((row.get(0)?, row.get(1)?)).or_default();
            let ages = keys.entry(row.get(if by_item { 3 } else { 2 })?).or_default();
            for (layer, value_minor) in cell.on_hand() {
                let age_days = layer.since.map(|since| (day.days() - since.days()).max(0));
                ages.of(age_days).add(layer.quantity - layer.taken, value_minor);
            }
        }
        Ok(books)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_end_with_their_last_day() {
        let mut ages = Ages::default();
        for (days, quantity) in [(0, 1), (30, 1), (31, 2), (90, 4), (91, 8), (365, 16), (366, 32), (9_999, 32)] {
            ages.of(Some(days)).add(quantity, 10 * quantity);
        }
        ages.of(None).add(100, 1);
        assert_eq!(ages.buckets.map(|held| held.quantity), [2, 2, 4, 8, 16, 64]);
        assert_eq!(ages.total(), ValuedUnits { quantity: 196, value_minor: 961 });
    }
}
