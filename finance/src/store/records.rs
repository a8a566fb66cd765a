//! Reads records by key for the core.

use rusqlite::{CachedStatement, Params, Row, params};
use serde::de::DeserializeOwned;
use stockmesh_finance_core::journal::Source;
use stockmesh_finance_core::open_items::{Movement, OfOrder};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{
    Cell, CellKey, HeldGoods, HeldId, Issue, IssueId, Meta, Node, OfficeRecord, Passage, PassageId, Records, Return,
    ReturnId, Sale, SaleId, SaleLine, Stage, Suspended, Transit, TransitId,
};
use stockmesh_finance_core::takings::Takings;
use stockmesh_types::{BusinessDate, Currency, FeedId, LegalEntity, NodeId};

use super::bank::takings_by_day;
use super::customer_accounts::order_postings;
use super::file::Store;
use super::read;
use super::stock::read_cell;
use super::values::{StoreError, optional, signed, unsigned};

impl Store {
    fn statement(&self, sql: &str) -> Result<CachedStatement<'_>, StoreError> {
        Ok(self.connection.prepare_cached(sql)?)
    }

    fn state<T: DeserializeOwned>(&self, sql: &str, params: impl Params) -> Result<Option<T>, StoreError> {
        let mut statement = self.statement(sql)?;
        let mut rows = statement.query(params)?;
        let Some(row) = rows.next()? else { return Ok(None) };
        Ok(Some(serde_json::from_str(row.get_ref(0)?.as_str().map_err(rusqlite::Error::from)?)?))
    }
}

impl Records for Store {
    type Error = StoreError;

    fn meta(&self) -> Result<Meta, StoreError> {
        read::meta(&self.connection)
    }

    fn node(&self, node: &NodeId) -> Result<Option<Node>, StoreError> {
        self.state("SELECT state FROM node WHERE id = ?1", [node.as_str()])
    }

    fn node_ids(&self) -> Result<Vec<NodeId>, StoreError> {
        let mut statement = self.statement("SELECT id FROM node")?;
        let ids = statement.query_map([], |row| row.get(0))?.collect::<Result<Vec<String>, _>>()?;
        Ok(ids.iter().flat_map(|id| NodeId::new(id)).collect())
    }

    fn sale(&self, id: &SaleId) -> Result<Option<Sale>, StoreError> {
        self.state("SELECT state FROM sale WHERE id = ?1", [id])
    }

    fn sale_line(&self, id: &(SaleId, u32)) -> Result<Option<SaleLine>, StoreError> {
        self.state("SELECT state FROM sale_line WHERE sale = ?1 AND line = ?2", params![id.0, id.1])
    }

    fn cell(&self, key: &CellKey) -> Result<Option<Cell>, StoreError> {
        read_cell(&self.connection, key)
    }

    fn issue(&self, id: &IssueId) -> Result<Option<Issue>, StoreError> {
        self.state("SELECT state FROM issue WHERE id = ?1", [id])
    }

    fn return_of(&self, id: &ReturnId) -> Result<Option<Return>, StoreError> {
        self.state("SELECT state FROM customer_return WHERE id = ?1", [id])
    }

    fn passage(&self, id: &PassageId) -> Result<Option<Passage>, StoreError> {
        self.state("SELECT state FROM passage WHERE id = ?1", [id])
    }

    fn transit(&self, id: &TransitId) -> Result<Option<Transit>, StoreError> {
        self.state("SELECT state FROM transit WHERE id = ?1", [id])
    }

    fn held(&self, id: &HeldId) -> Result<Option<HeldGoods>, StoreError> {
        self.state("SELECT state FROM held WHERE id = ?1", [id])
    }

    fn feed_seq(&self, feed: &FeedId) -> Result<u64, StoreError> {
        let mut statement =
            self.statement("SELECT seq FROM feed WHERE participant = ?1 AND destination = ?2 AND epoch = ?3")?;
        let key = params![feed.participant, feed.destination, signed(feed.epoch)];
        Ok(optional(statement.query_row(key, |row| row.get(0)))?.map_or(0, unsigned))
    }

    fn next_part(&self, source: &Source, rule: &str) -> Result<u32, StoreError> {
        let Source { feed: FeedId { participant, destination, epoch }, seq } = source;
        let mut statement = self.statement(
            "SELECT coalesce(max(part) + 1, 0) FROM entry WHERE feed = (SELECT id FROM feed WHERE participant = ?1 \
             AND destination = ?2 AND epoch = ?3) AND source_seq = ?4 AND rule = ?5",
        )?;
        let key = params![participant, destination, signed(*epoch), signed(*seq), rule];
        Ok(statement.query_row(key, |row| row.get(0))?)
    }

    fn document(&self, key: &str) -> Result<Option<[u8; 32]>, StoreError> {
        let mut statement = self.statement("SELECT fingerprint FROM document WHERE key = ?1")?;
        optional(statement.query_row([key], |row| row.get::<_, [u8; 32]>(0)))
    }

    fn office(&self, key: &str) -> Result<Option<OfficeRecord>, StoreError> {
        self.state("SELECT state FROM office WHERE id = ?1", [key])
    }

    fn office_keys(&self, prefix: &str) -> Result<Vec<String>, StoreError> {
        let mut statement = self.statement("SELECT id FROM office WHERE id >= ?1 AND id < ?1 || char(1114111)")?;
        let keys = statement.query_map([prefix], |row| row.get(0))?;
        Ok(keys.collect::<Result<_, _>>()?)
    }

    fn order_balance(
        &self,
        entity: &LegalEntity,
        account: &str,
        currency: Currency,
        order_id: &str,
    ) -> Result<i64, StoreError> {
        read::order_balance(&self.connection, entity.as_str(), account, currency, order_id)
    }

    fn movements(&self, of: OfOrder<'_>, account: &str) -> Result<Vec<Movement>, StoreError> {
        let place = (of.entity.as_str(), of.currency.code());
        let postings = order_postings(&self.connection, place, account, of.order_id)?;
        Ok(postings.into_iter().map(|(_, movement)| movement).collect())
    }

    fn balances_until(&self, entity: &LegalEntity, period: Period) -> Result<Vec<(String, Currency, i64)>, StoreError> {
        let mut statement = self.statement(
            "SELECT name, currency, sum(account_period.debit_minor - account_period.credit_minor) FROM account \
             JOIN account_period ON account_period.account = account.id \
             WHERE entity = ?1 AND period <= ?2 GROUP BY account.id ORDER BY name, currency",
        )?;
        let mut rows = statement.query(params![entity.as_str(), period.to_string()])?;
        let mut balances = Vec::new();
        while let Some(row) = rows.next()? {
            let code: String = row.get(1)?;
            let currency = Currency::new(&code)
                .map_err(|reject| StoreError::Damaged(format!("an account is in currency {code:?}: {reject}")))?;
            balances.push((row.get(0)?, currency, row.get(2)?));
        }
        Ok(balances)
    }

    fn takings(&self, of: Takings<'_>) -> Result<Vec<(BusinessDate, i64)>, StoreError> {
        takings_by_day(&self.connection, (of.entity.as_str(), of.account, of.currency.code()), of.since)
    }

    fn suspended(&self, source: &Source) -> Result<Option<Suspended>, StoreError> {
        let Source { feed: FeedId { participant, destination, epoch }, seq } = source;
        let mut statement = self.statement(
            "SELECT suspense.id, participant, destination, epoch, suspense.seq, body, stage, reason, waits_for, \
             description, arrived_time_ms FROM suspense JOIN feed ON feed.id = suspense.feed \
             WHERE participant = ?1 AND destination = ?2 AND epoch = ?3 AND suspense.seq = ?4 LIMIT 1",
        )?;
        let mut rows = statement.query(params![participant, destination, signed(*epoch), signed(*seq)])?;
        rows.next()?.map(suspended).transpose()
    }

    fn waiting(&self, key: &str, after: u64) -> Result<Option<Suspended>, StoreError> {
        let mut statement = self.statement(
            "SELECT suspense.id, participant, destination, epoch, suspense.seq, body, stage, reason, waits_for, \
             description, arrived_time_ms FROM suspense JOIN feed ON feed.id = suspense.feed \
             WHERE waits_for = ?1 AND suspense.id > ?2 ORDER BY suspense.id LIMIT 1",
        )?;
        let mut rows = statement.query(params![key, signed(after)])?;
        rows.next()?.map(suspended).transpose()
    }
}

/// A suspended fact, as both queries give it.
fn suspended(row: &Row<'_>) -> Result<Suspended, StoreError> {
    let word: String = row.get(6)?;
    let stage =
        Stage::from_word(&word).ok_or_else(|| StoreError::Damaged(format!("a suspended fact is at stage {word:?}")))?;
    let feed = FeedId { participant: row.get(1)?, destination: row.get(2)?, epoch: unsigned(row.get(3)?) };
    Ok(Suspended {
        id: unsigned(row.get(0)?),
        source: Source { feed, seq: unsigned(row.get(4)?) },
        body: row.get(5)?,
        stage,
        reason: row.get(7)?,
        waits_for: row.get(8)?,
        description: row.get(9)?,
        arrived_time_ms: row.get(10)?,
    })
}
