//! Read-only queries for the checklist of a close: sub-ledgers beside their accounts, and open items.

use std::collections::BTreeMap;

use prost::Message as _;
use rusqlite::params;
use stockmesh_finance_core::CLOCK_TOLERANCE_MS;
use stockmesh_finance_core::accounts::{Role, chart_line};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{CloseState, OfficeRecord, close_key};
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_types::{BusinessDate, FeedId, LegalEntity, LogTime, share};

use super::bank::DOCUMENTS;
use super::read::{Reader, date};
use super::values::{StoreError, optional, signed, unsigned};
use super::verify::stock_differences;

/// Most rows of one kind that a checklist lists.
pub const MAX_NAMED: usize = 100;

/// A feed, and the business date of its last fact, if any.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastDay {
    /// `node/dc-1`.
    pub participant: String,
    /// Business date of its last fact.
    pub day: Option<BusinessDate>,
    /// The last business date that it marked as complete; coordinators mark none.
    pub marked: Option<BusinessDate>,
    /// The writer's clock is ahead, so its facts are dated by their day of arrival.
    pub clock_ahead: bool,
}

/// An amount in a currency, minor units.
pub type Amounts = BTreeMap<String, i64>;

/// An open item, described for people, with its amount.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenItem {
    /// Description.
    pub what: String,
    /// Minor units.
    pub amount_minor: i64,
    /// Currency code; empty: it has no amount.
    pub currency: String,
}

impl Reader {
    /// Nodes whose stock is in the books of an entity.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn nodes_of(&self, entity: &str) -> Result<Vec<String>, StoreError> {
        let mut statement =
            self.connection().prepare_cached("SELECT id FROM node WHERE state ->> 'entity' = ?1 ORDER BY id")?;
        let rows = statement.query_map([entity], |row| row.get(0))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Whether a legal entity has a node, or accounts.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn has_entity(&self, entity: &str) -> Result<bool, StoreError> {
        let known = "SELECT EXISTS (SELECT 1 FROM node WHERE state ->> 'entity' = ?1) OR EXISTS (SELECT 1 FROM account WHERE entity = ?1)";
        Ok(self.connection().query_row(known, [entity], |row| row.get(0))?)
    }

    /// Whether a node has reported anything.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn has_node(&self, node: &str) -> Result<bool, StoreError> {
        let known = "SELECT EXISTS (SELECT 1 FROM node WHERE id = ?1)";
        Ok(self.connection().query_row(known, [node], |row| row.get(0))?)
    }

    /// The business day that a participant's feeds have reached.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn last_day(&self, participant: &str) -> Result<LastDay, StoreError> {
        let feeds = self.archived_feeds(None, 1_000, participant)?.rows;
        let (mut day, mut clock_ahead) = (None, None);
        // Epochs follow each other: the last one that has anything says how far it is.
        for feed in feeds.iter().filter(|feed| feed.first_seq() > 0) {
            let entries = self.archived_entries(feed, feed.head.seq - 1, 1, usize::MAX)?;
            for entry in entries {
                let body = EntryBody::decode(entry.body)
                    .map_err(|error| StoreError::Damaged(format!("the last entry of {}: {error}", feed.feed)))?;
                // A fact without a date waits in suspense, which has an item of its own.
                let stated = BusinessDate::parse(&body.business_date).ok();
                let arrived_ms = self.last_arrival(&feed.feed)?;
                let arrived = LogTime(arrived_ms).date();
                if body.time_ms > arrived_ms.saturating_add(CLOCK_TOLERANCE_MS) {
                    clock_ahead = Some(arrived);
                }
                day = day.max(if clock_ahead.is_some() { stated.min(Some(arrived)) } else { stated });
            }
        }
        let node = participant.strip_prefix("node/").unwrap_or_default();
        let sql = "SELECT state ->> 'marked' FROM node WHERE id = ?1";
        let marked: Option<String> = optional(self.connection().query_row(sql, [node], |row| row.get(0)))?.flatten();
        let marked = marked.as_deref().map(date).transpose()?;
        // Days that a clock ahead of time called over don't count.
        let marked = marked.filter(|marked| clock_ahead.is_none_or(|arrived| *marked < arrived));
        Ok(LastDay { participant: participant.to_owned(), day, marked, clock_ahead: clock_ahead.is_some() })
    }

    /// Time of a feed's last arrival, milliseconds since 1970-01-01T00:00:00Z.
    fn last_arrival(&self, feed: &FeedId) -> Result<i64, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT arrived_time_ms FROM archive JOIN feed ON feed.id = archive.feed \
             WHERE participant = ?1 AND destination = ?2 AND epoch = ?3 ORDER BY first_seq DESC LIMIT 1",
        )?;
        let key = params![feed.participant, feed.destination, signed(feed.epoch)];
        Ok(optional(statement.query_row(key, |row| row.get(0)))?.unwrap_or(i64::MAX))
    }

    /// Participants of a kind (`coordinator`, `desk`) whose feeds have arrived.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn participants(&self, kind: &str) -> Result<Vec<String>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT DISTINCT participant FROM feed WHERE participant LIKE ?1 || '/%' ORDER BY participant",
        )?;
        let rows = statement.query_map([kind], |row| row.get(0))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// These participants' facts in suspense that happened up to a day, described for people.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn waiting_facts(&self, participants: &[String], until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        let mut found = Vec::new();
        for participant in participants {
            let mut statement = self.connection().prepare_cached(
                "SELECT suspense.seq, reason, description, body, arrived_time_ms FROM suspense \
                 JOIN feed ON feed.id = suspense.feed WHERE participant = ?1 ORDER BY suspense.id",
            )?;
            let mut rows = statement.query([participant])?;
            let mut named = 0;
            while let Some(row) = rows.next()?.filter(|_| named < MAX_NAMED) {
                let body = EntryBody::decode(row.get_ref(3)?.as_blob().map_err(rusqlite::Error::from)?);
                // One that can't be read belongs to no day: it is in the way of each.
                let arrived_ms: i64 = row.get(4)?;
                let day = body.ok().and_then(|body| {
                    let day = BusinessDate::parse(&body.business_date).ok()?;
                    // Stamped by a clock that was ahead: it is of the day on which it came.
                    let ahead = arrived_ms > 0 && body.time_ms > arrived_ms.saturating_add(CLOCK_TOLERANCE_MS);
                    Some(if ahead { day.min(LogTime(arrived_ms).date()) } else { day })
                });
                if day.is_some_and(|day| day > until) {
                    continue;
                }
                named += 1;
                let (seq, reason, description): (i64, String, String) = (row.get(0)?, row.get(1)?, row.get(2)?);
                let what = format!("{reason}: entry {seq} of {participant} {description}");
                found.push(OpenItem { what, amount_minor: 0, currency: String::new() });
            }
        }
        Ok(found)
    }

    /// Balance of an entity's account and its sub-accounts: debits less credits.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn balance_of(&self, entity: &str, name: &str) -> Result<Amounts, StoreError> {
        self.amounts(
            "SELECT currency, sum(debit_minor - credit_minor) FROM account WHERE entity = ?1 \
             AND (name = ?2 OR substr(name, 1, length(?2) + 1) = ?2 || ':') GROUP BY currency",
            entity,
            name,
        )
    }

    /// Markup in an entity's stock of goods that it bought within its group, credits positive.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn group_stock_records(&self, entity: &str) -> Result<Amounts, StoreError> {
        self.amounts(
            "SELECT state ->> 'currency', -sum(state ->> 'held_minor') FROM office \
             WHERE kind = ?2 AND state ->> 'entity' = ?1 GROUP BY 1",
            entity,
            "group-stock",
        )
    }

    /// Debts of an entity's purchase order lines for goods that are not invoiced.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn grni_records(&self, entity: &str) -> Result<Amounts, StoreError> {
        self.amounts(
            "SELECT state ->> 'currency', sum((state ->> 'received_minor') - (state ->> 'invoiced_minor') \
             + (state ->> 'held_minor')) FROM office WHERE kind = ?2 AND open = 1 AND state ->> 'entity' = ?1 GROUP BY 1",
            entity,
            "purchase-line",
        )
    }

    /// Debts of an entity for consigned goods that were sold and not billed.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn consigned_records(&self, entity: &str) -> Result<Amounts, StoreError> {
        self.amounts(
            "SELECT owed.key, sum(owed.value) FROM office AS goods, json_each(goods.state, '$.owed') AS owed \
             WHERE goods.kind = ?2 AND goods.open = 1 AND goods.state ->> 'entity' = ?1 GROUP BY 1",
            entity,
            "consigned-goods",
        )
    }

    /// Consigned goods that were sold up to a day and not billed, one by one.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn overdue_consigned(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        self.open_items(
            "SELECT 'NOT_INVOICED: ' || sum(sold.value) || ' units of ' || (goods.state ->> 'item') || ' of ' || \
             (goods.state ->> 'supplier') || ', sold since ' || min(sold.key), 0, '' \
             FROM office AS goods, json_each(goods.state, '$.left') AS sold WHERE goods.kind = 'consigned-goods' \
             AND goods.open = 1 AND goods.state ->> 'entity' = ?1 AND sold.key <= ?2 GROUP BY goods.id \
             ORDER BY min(sold.key), goods.id LIMIT ?3",
            entity,
            until,
        )
    }

    /// Unpaid amounts of an entity's posted invoices.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn payable_records(&self, entity: &str) -> Result<Amounts, StoreError> {
        self.amounts(
            "SELECT state ->> 'currency', sum((state ->> 'total_minor') - (state ->> 'paid_minor')) FROM office \
             WHERE kind = ?2 AND open = 1 AND state ->> 'entity' = ?1 AND state ->> 'state' = 'payable' GROUP BY 1",
            entity,
            "invoice",
        )
    }

    fn amounts(&self, sql: &str, entity: &str, what: &str) -> Result<Amounts, StoreError> {
        let mut statement = self.connection().prepare_cached(sql)?;
        let rows = statement.query_map(params![entity, what], |row| Ok((row.get(0)?, row.get(1)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Suppliers' invoices of an entity that are blocked, to be posted up to a day.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn blocked_invoices(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        self.open_items(
            "SELECT 'invoice ' || (state ->> 'invoice_id') || ', number ' || (state ->> 'invoice_number') || ' of supplier ' \
             || (state ->> 'supplier') || ': ' || (SELECT group_concat((block.value ->> 'reason') || ' ' || \
             (block.value ->> 'amount_minor') || ' (' || (block.value ->> 'detail') || ')', '; ') \
             FROM json_each(office.state, '$.blocks') AS block), state ->> 'total_minor', state ->> 'currency' FROM office \
             WHERE kind = 'invoice' AND open = 1 AND state ->> 'state' = 'blocked' AND state ->> 'entity' = ?1 \
             AND state ->> 'posting_date' <= ?2 ORDER BY seq LIMIT ?3",
            entity,
            until,
        )
    }

    /// Payments of an entity that wait for a second person, dated up to a day.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn pending_payments(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        self.open_items(
            "SELECT 'payment ' || (state ->> 'payment_id') || ' to supplier ' || (state ->> 'supplier') || ', prepared by ' \
             || (state ->> 'prepared_by'), state ->> 'total_minor', state ->> 'currency' FROM office \
             WHERE kind = 'payment' AND open = 1 AND state ->> 'entity' = ?1 AND state ->> 'date' <= ?2 ORDER BY seq LIMIT ?3",
            entity,
            until,
        )
    }

    /// Manual journals of an entity that wait for a second person, dated up to a day.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn pending_journals(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        self.open_items(
            "SELECT 'journal ' || (state ->> 'journal_id') || ', number ' || (state ->> 'number') || ', prepared by ' || \
             (state ->> 'prepared_by') || ': ' || (state ->> 'reason'), \
             (SELECT sum(max(line.value ->> 'amount_minor', 0)) FROM json_each(office.state, '$.lines') AS line), \
             state ->> 'currency' FROM office WHERE kind = 'journal' AND open = 1 AND state ->> 'entity' = ?1 \
             AND state ->> 'date' <= ?2 ORDER BY seq LIMIT ?3",
            entity,
            until,
        )
    }

    /// An entity's receipts up to a day that are not fully invoiced, unless they were free, or an invoice for their order line is waiting.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn overdue_receipts(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT slice.state, line.state FROM office AS slice JOIN office AS line ON line.id = slice.state ->> 'purchase_line' \
             WHERE slice.kind = 'slice' AND slice.open = 1 AND slice.state ->> 'date' <= ?2 \
             AND slice.state ->> 'invoiced' < slice.state ->> 'quantity' AND slice.state ->> 'cost_minor' > 0 \
             AND line.state ->> 'entity' = ?1 AND NOT EXISTS (SELECT 1 FROM office AS invoice, \
             json_each(invoice.state, '$.lines') AS invoiced WHERE invoice.kind = 'invoice' AND invoice.open = 1 \
             AND invoice.state ->> 'state' = 'blocked' AND invoiced.value ->> 'purchase_line' = line.id) \
             ORDER BY slice.state ->> 'date', slice.id LIMIT ?3",
        )?;
        let mut rows =
            statement.query(params![entity, until.to_string(), i64::try_from(MAX_NAMED).unwrap_or(i64::MAX)])?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()? {
            let (slice, line): (String, String) = (row.get(0)?, row.get(1)?);
            let (OfficeRecord::Slice(slice), OfficeRecord::PurchaseLine(line)) =
                (serde_json::from_str(&slice)?, serde_json::from_str(&line)?)
            else {
                return Err(StoreError::Damaged("a receipt's slice belongs to no purchase order line".to_owned()));
            };
            found.push(OpenItem {
                what: format!(
                    "NOT_INVOICED: {} units of {}, receipt {} of {}, on order {}, line {}",
                    slice.quantity - slice.invoiced,
                    line.stock_key,
                    slice.receipt_id,
                    slice.date,
                    line.purchase_order,
                    line.line
                ),
                amount_minor: share(slice.cost_minor, slice.invoiced, slice.quantity, slice.quantity),
                currency: line.currency.to_string(),
            });
        }
        Ok(found)
    }

    /// Expected landed costs of an entity's goods that are not billed yet.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn expected_cost_records(&self, entity: &str) -> Result<Amounts, StoreError> {
        self.amounts(
            "SELECT line.state ->> 'currency', sum(cost.value) FROM office AS slice, json_each(slice.state, '$.expected') AS cost \
             JOIN office AS line ON line.id = slice.state ->> 'purchase_line' \
             WHERE slice.kind = ?2 AND slice.open = 1 AND line.state ->> 'entity' = ?1 GROUP BY 1",
            entity,
            "slice",
        )
    }

    /// Unbilled landed costs of receipts up to a day, one by one.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn overdue_costs(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        self.open_items(
            "SELECT 'NOT_BILLED: ' || cost.key || ' of receipt ' || (slice.state ->> 'receipt_id') || ' at ' || \
             (slice.state ->> '$.cell.node') || ' of ' || (slice.state ->> 'date'), sum(cost.value), line.state ->> 'currency' \
             FROM office AS slice, json_each(slice.state, '$.expected') AS cost \
             JOIN office AS line ON line.id = slice.state ->> 'purchase_line' \
             WHERE slice.kind = 'slice' AND slice.open = 1 AND line.state ->> 'entity' = ?1 AND slice.state ->> 'date' <= ?2 \
             GROUP BY 1, 3 ORDER BY slice.state ->> 'date', 1 LIMIT ?3",
            entity,
            until,
        )
    }

    /// Amounts that open exceptions of payouts left on the account of differences, credits positive.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn payout_records(&self, entity: &str) -> Result<Amounts, StoreError> {
        self.amounts(
            "SELECT state ->> 'currency', sum(iif(one.value ->> 'reason' = 'FEE_DIFFERS', -1, 1) \
             * (one.value ->> 'amount_minor')) FROM office, json_each(office.state, '$.exceptions') AS one \
             WHERE kind = ?2 AND open = 1 AND state ->> 'entity' = ?1 AND one.value ->> 'resolution' IS NULL GROUP BY 1",
            entity,
            "payout",
        )
    }

    /// Open mismatches in payouts of an entity up to a day.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn payout_exceptions(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        self.open_items(
            "SELECT (one.value ->> 'reason') || ': payout ' || (state ->> 'payout_id') || ' of ' || (state ->> 'provider') \
             || ', line ' || (one.value ->> 'line') || ': ' || (one.value ->> 'detail'), one.value ->> 'amount_minor', \
             state ->> 'currency' FROM office, json_each(office.state, '$.exceptions') AS one WHERE kind = 'payout' \
             AND open = 1 AND state ->> 'entity' = ?1 AND state ->> 'date' <= ?2 AND one.value ->> 'resolution' IS NULL \
             ORDER BY seq, one.key LIMIT ?3",
            entity,
            until,
        )
    }

    /// Orders whose money has been awaiting payout since a given day or earlier. If a desk keeps the payments, this is the money that the desk
    /// reported as captured.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn overdue_orders(&self, entity: &str, role: Role, since: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        let (name, transit) = (chart_line(role).name, chart_line(Role::PaymentsInTransit).name);
        let mut statement = self.connection().prepare_cached(
            "SELECT 'NOT_PAID_OUT: order ' || order_id || ', captured on ' || since, amount_minor, currency \
             FROM open_order WHERE entity = ?1 AND account = ?2 AND since <= ?3 AND (account = ?5 OR NOT EXISTS \
             (SELECT 1 FROM office WHERE id = 'order-payments:' || order_id)) ORDER BY since, order_id LIMIT ?4",
        )?;
        let limit = i64::try_from(MAX_NAMED).unwrap_or(i64::MAX);
        let rows = statement.query_map(params![entity, name, since.to_string(), limit, transit], |row| {
            Ok(OpenItem { what: row.get(0)?, amount_minor: row.get(1)?, currency: row.get(2)? })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Unmatched, unresolved lines of an entity's bank statements up to a day.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn bank_exceptions(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        self.open_items(
            "SELECT (one.value ->> 'reason') || ': statement ' || (state ->> 'statement_id') || ', line ' \
             || (one.value ->> 'line') || ': ' || (one.value ->> 'detail'), one.value ->> 'amount_minor', \
             state ->> 'currency' FROM office, json_each(office.state, '$.exceptions') AS one WHERE kind = 'statement' \
             AND open = 1 AND state ->> 'entity' = ?1 AND state ->> 'from_date' <= ?2 \
             AND one.value ->> 'resolution' IS NULL ORDER BY seq, one.key LIMIT ?3",
            entity,
            until,
        )
    }

    /// An entity's payments, payouts, vouchers and exchanges up to a day that are on no statement of their bank. Those before a bank's first
    /// statement are part of its opening balance.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn unbanked(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        self.open_items(
            &format!(
                "SELECT 'NOT_ON_STATEMENT: ' || kind || ' ' || name || ' of ' || date, amount_minor, currency FROM bank_summary AS one \
                 WHERE {DOCUMENTS} AND is_banked = 0 AND entity = ?1 AND date <= ?2 AND EXISTS (SELECT 1 FROM bank_summary \
                 WHERE kind = 'statement' AND is_in_effect AND entity = ?1 AND currency = one.currency AND bank = one.bank \
                 AND date <= one.date) ORDER BY kind, seq LIMIT ?3"
            ),
            entity,
            until,
        )
    }

    fn open_items(&self, sql: &str, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        let mut statement = self.connection().prepare_cached(sql)?;
        let limit = i64::try_from(MAX_NAMED).unwrap_or(i64::MAX);
        let rows = statement.query_map(params![entity, until.to_string(), limit], |row| {
            Ok(OpenItem { what: row.get(0)?, amount_minor: row.get(1)?, currency: row.get(2)? })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Faults in the numbers and the approvals of an entity's manual journals.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn journal_faults(&self, entity: &str) -> Result<Vec<String>, StoreError> {
        let mut faults = Vec::new();
        let (count, last): (i64, i64) = self.connection().query_row(
            "SELECT count(DISTINCT number), coalesce(max(number), 0) FROM manual_journal WHERE entity = ?1",
            [entity],
            |row| Ok((row.get(0)?, row.get(1)?)),
        )?;
        if count != last {
            faults.push(format!("{count} journals, and numbers up to {last}"));
        }
        let mut statement = self.connection().prepare_cached(
            "SELECT journal_id FROM manual_journal WHERE entity = ?1 AND state = 'posted' \
             AND (decided_by IS NULL OR decided_by = prepared_by) \
             AND NOT EXISTS (SELECT 1 FROM office WHERE id = 'journal:' || journal_id AND office.state ->> 'is_approved_alone')",
        )?;
        let mut rows = statement.query([entity])?;
        while let Some(row) = rows.next()? {
            faults.push(format!("journal {} was posted without a second person", row.get::<_, String>(0)?));
        }
        Ok(faults)
    }

    /// How many journals an entity has, and the last number.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn journal_count(&self, entity: &str) -> Result<u64, StoreError> {
        let sql = "SELECT count(*) FROM manual_journal WHERE entity = ?1";
        Ok(unsigned(self.connection().query_row(sql, [entity], |row| row.get(0))?))
    }

    /// Stock of an entity's nodes that left before its receipt, described for people.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn unreceived_stock(&self, entity: &str) -> Result<Vec<OpenItem>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT unreceived_quantity || ' units of ' || item || ' at ' || stock.node, unreceived_value_minor, currency \
             FROM stock JOIN node ON node.id = stock.node WHERE node.state ->> 'entity' = ?1 AND unreceived_quantity <> 0 \
             ORDER BY stock.node, item LIMIT ?2",
        )?;
        let limit = i64::try_from(MAX_NAMED).unwrap_or(i64::MAX);
        let rows = statement.query_map(params![entity, limit], |row| {
            Ok(OpenItem { what: row.get(0)?, amount_minor: row.get(1)?, currency: row.get(2)? })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Differences between accounts of nodes and their stock records, for people.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn stock_faults(&self, nodes: &[String]) -> Result<Vec<OpenItem>, StoreError> {
        let sums = self
            .balances("")?
            .into_iter()
            .map(|account| {
                let key = (account.entity, account.name, account.currency.to_string());
                (key, (i128::from(account.debit_minor), i128::from(account.credit_minor)))
            })
            .collect();
        let parts: Vec<_> = nodes.iter().map(|node| stockmesh_finance_core::accounts::part(node)).collect();
        let found = stock_differences(self.connection(), &sums)?.1;
        let ours = found.into_iter().filter(|(_, node, _, _)| parts.contains(node));
        Ok(ours
            .map(|(what, node, currency, difference)| OpenItem {
                what: format!("{what} of {node}: stock records less account"),
                amount_minor: i64::try_from(difference).unwrap_or(i64::MAX),
                currency,
            })
            .collect())
    }

    /// The month that an entity closes next: the first month with entries after the last hard close. Without a hard close, the last complete month
    /// with entries.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn month_to_close(&self, entity: &LegalEntity, today: BusinessDate) -> Result<Period, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT DISTINCT period FROM account_period JOIN account ON account.id = account WHERE entity = ?1 ORDER BY period DESC",
        )?;
        let (mut rows, mut open) = (statement.query([entity.as_str()])?, Vec::new());
        while let Some(row) = rows.next()? {
            let text: String = row.get(0)?;
            let month = Period::parse(&text).map_err(|reject| StoreError::Damaged(reject.message))?;
            let close = self.office(&close_key(entity, month))?;
            if matches!(close, Some(OfficeRecord::Close(close)) if close.state == CloseState::Hard) {
                return Ok(open.last().copied().unwrap_or(month));
            }
            open.push(month);
        }
        let this = Period::of(today);
        Ok(open.iter().find(|month| **month < this).or(open.last()).copied().unwrap_or(this))
    }

    /// Balances of an entity's accounts at the end of a period: account, currency, debits less credits.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn closing_balances(&self, entity: &str, period: Period) -> Result<Vec<(String, String, i64)>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT name, currency, sum(moved.debit_minor - moved.credit_minor) AS balance FROM account_period AS moved \
             JOIN account ON account.id = moved.account WHERE entity = ?1 AND period <= ?2 \
             GROUP BY account.id HAVING balance <> 0 ORDER BY name, currency",
        )?;
        let rows = statement
            .query_map(params![entity, period.to_string()], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}
