//! The tax ledger and the accounts' open items. Every entry updates them; reports and closes read them.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::{OptionalExtension, params};
use stockmesh_finance_core::open_items::moved;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{FiledReturn, FiscalCalendar, OfficeRecord, fiscal_calendar_key, vat_return_key};
use stockmesh_finance_core::taxes::{TaxKey, TaxKind, TaxSums, tax_account};
use stockmesh_finance_core::{Entry, Settings};
use stockmesh_types::BusinessDate;

use super::file::Store;
use super::read::{Reader, currency};
use super::values::StoreError;

/// 1900-01-01, in days since 1970-01-01.
const FIRST_DAY: i64 = -25_567;

/// Balance of a tax account, by the account and by the tax ledger: debits less credits, minor units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaxAccount {
    /// Account.
    pub account: String,
    /// Currency code.
    pub currency: String,
    /// By the account.
    pub balance_minor: i64,
    /// By the tax ledger.
    pub ledger_minor: i64,
}

impl Store {
    /// Adds the taxes of a batch to the tax ledger.
    pub(super) fn write_taxes(&self, taxes: &BTreeMap<TaxKey, TaxSums>) -> Result<(), StoreError> {
        let mut statement = self.connection.prepare_cached(
            "INSERT INTO tax_period (entity, currency, period, kind, jurisdiction, rate_ppm, channel, base_minor, \
             tax_minor, lines) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10) \
             ON CONFLICT DO UPDATE SET base_minor = base_minor + excluded.base_minor, \
             tax_minor = tax_minor + excluded.tax_minor, lines = lines + excluded.lines",
        )?;
        for (key, TaxSums { base_minor, tax_minor, lines }) in taxes {
            let TaxKey { entity, currency, period, kind, jurisdiction, rate_ppm, channel } = key;
            let (currency, period, kind) = (currency.code(), period.to_string(), kind.word());
            statement.execute(params![
                entity,
                currency,
                period,
                kind,
                jurisdiction,
                rate_ppm,
                channel,
                base_minor,
                tax_minor,
                lines
            ])?;
        }
        Ok(())
    }

    /// Adds an entry's movements to the open amounts of its orders.
    pub(super) fn write_open_items(&self, entry: &Entry) -> Result<(), StoreError> {
        for ((account, order_id), amount_minor) in moved(entry) {
            // Its balance was written before, with the same key.
            let key = (entry.entity.clone(), account.to_owned(), entry.currency);
            let id = self
                .accounts
                .get(&key)
                .ok_or_else(|| StoreError::Damaged(format!("account {account} has postings and no balance")))?;
            let mut statement = self.connection.prepare_cached(
                "INSERT INTO open_item (account, order_id, since, amount_minor) VALUES (?1, ?2, ?3, ?4) \
                 ON CONFLICT DO UPDATE SET amount_minor = amount_minor + excluded.amount_minor RETURNING amount_minor",
            )?;
            let since = entry.posting_date.to_string();
            let left: i64 = statement.query_row(params![id, order_id, since, amount_minor], |row| row.get(0))?;
            if left == 0 {
                let sql = "DELETE FROM open_item WHERE account = ?1 AND order_id = ?2";
                self.connection.prepare_cached(sql)?.execute(params![id, order_id])?;
            }
        }
        Ok(())
    }
}

impl Reader {
    /// Taxes from one period to another; of one entity, or of all when it is empty.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn taxes(&self, entity: &str, from: Period, to: Period) -> Result<BTreeMap<TaxKey, TaxSums>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT entity, currency, period, kind, jurisdiction, rate_ppm, channel, base_minor, tax_minor, lines \
             FROM tax_period WHERE (?1 = '' OR entity = ?1) AND period BETWEEN ?2 AND ?3",
        )?;
        let mut rows = statement.query(params![entity, from.to_string(), to.to_string()])?;
        let mut taxes = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let (period, kind): (String, String) = (row.get(2)?, row.get(3)?);
            let damaged = || StoreError::Damaged(format!("the tax ledger has a period {period:?} of kind {kind:?}"));
            let key = TaxKey {
                entity: row.get(0)?,
                currency: currency(&row.get::<_, String>(1)?)?,
                period: Period::parse(&period).map_err(|_| damaged())?,
                kind: TaxKind::from_word(&kind).ok_or_else(damaged)?,
                jurisdiction: row.get(4)?,
                rate_ppm: row.get(5)?,
                channel: row.get(6)?,
            };
            let sums = TaxSums { base_minor: row.get(7)?, tax_minor: row.get(8)?, lines: row.get(9)? };
            taxes.insert(key, sums);
        }
        Ok(taxes)
    }

    /// An entity's filed VAT returns by scheme and month, each with the part that is not paid yet, minor units.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn vat_returns(&self, entity: &str) -> Result<Vec<(FiledReturn, i64)>, StoreError> {
        let sql = "SELECT state FROM office WHERE id > ?1 AND id < ?1 || '~' ORDER BY id";
        let mut select = self.connection().prepare_cached(sql)?;
        let (mut rows, mut found) = (select.query([vat_return_key(entity, "")])?, Vec::new());
        while let Some(row) = rows.next()? {
            if let OfficeRecord::VatReturn(filed) = serde_json::from_str(&row.get::<_, String>(0)?)?
                && !filed.is_withdrawn
            {
                let balance = self.balance_of(entity, &filed.account())?.get(filed.currency.code()).copied();
                found.push((filed, -balance.unwrap_or(0)));
            }
        }
        Ok(found)
    }

    /// An entity's financial year and VAT periods.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn fiscal_calendar(&self, entity: &str) -> Result<FiscalCalendar, StoreError> {
        Ok(match self.office(&fiscal_calendar_key(entity))? {
            Some(OfficeRecord::FiscalCalendar(calendar)) => calendar,
            _ => FiscalCalendar::default(),
        })
    }

    /// The legal entities that the books or their settings know.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn entities(&self) -> Result<BTreeSet<String>, StoreError> {
        let known = "SELECT state ->> 'entity' FROM node UNION SELECT entity FROM account";
        let mut select = self.connection().prepare_cached(known)?;
        let mut entities: BTreeSet<String> = select.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?;
        entities.extend(self.present_settings()?.invoicing.keys().map(ToString::to_string));
        Ok(entities)
    }

    /// The settings by which facts are posted now.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn present_settings(&self) -> Result<Settings, StoreError> {
        let sql = "SELECT settings FROM posting_settings ORDER BY from_archive DESC LIMIT 1";
        let last: Option<String> = self.connection().query_row(sql, [], |row| row.get(0)).optional()?;
        Ok(last.map(|text| serde_json::from_str(&text)).transpose()?.unwrap_or_default())
    }

    /// Arrival time of the last archive row before `row`, milliseconds since 1970-01-01T00:00:00Z; `None`: there is no such row.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn arrived_before(&self, row: u64) -> Result<Option<i64>, StoreError> {
        let sql = "SELECT arrived_time_ms FROM archive WHERE id < ?1 ORDER BY id DESC LIMIT 1";
        Ok(self.connection().query_row(sql, [i64::try_from(row).unwrap_or(i64::MAX)], |row| row.get(0)).optional()?)
    }

    /// Open orders on an account of an entity, by currency: their number, and their sum in minor units.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open_by_order(&self, entity: &str, account: &str) -> Result<BTreeMap<String, (i64, i64)>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT currency, count(*), sum(amount_minor) FROM open_order WHERE entity = ?1 AND account = ?2 GROUP BY 1",
        )?;
        let rows = statement.query_map([entity, account], |row| Ok((row.get(0)?, (row.get(1)?, row.get(2)?))))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Every tax account of an entity at the end of a period, by the account and by the tax ledger.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn tax_accounts(&self, entity: &str, until: Period) -> Result<Vec<TaxAccount>, StoreError> {
        let mut accounts: BTreeMap<(String, String), (i64, i64)> = BTreeMap::new();
        let names = TaxKind::ALL.map(|kind| tax_account(kind, ""));
        // Without a jurisdiction the name ends with the part for a missing one.
        let roots: Vec<&str> = names.iter().filter_map(|name| name.strip_suffix('X')).collect();
        for (account, currency, balance_minor) in self.closing_balances(entity, until)? {
            if roots.iter().any(|root| account.starts_with(root)) {
                accounts.entry((account, currency)).or_default().0 += balance_minor;
            }
        }
        // No entry is of an earlier year.
        let first = Period::of(BusinessDate::from_days(FIRST_DAY));
        for (key, sums) in self.taxes(entity, first, until)? {
            let sign = if key.kind.is_output() { -1 } else { 1 };
            if sums.tax_minor != 0 {
                let account = (tax_account(key.kind, &key.jurisdiction), key.currency.to_string());
                accounts.entry(account).or_default().1 += sign * sums.tax_minor;
            }
        }
        let of = |((account, currency), (balance_minor, ledger_minor))| TaxAccount {
            account,
            currency,
            balance_minor,
            ledger_minor,
        };
        Ok(accounts.into_iter().map(of).collect())
    }
}
