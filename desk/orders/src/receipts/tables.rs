//! Rows of receipts and drawer counts, and their lists.

use std::sync::Arc;

use desk_base::decisions::visible_sites;
use desk_base::order_facts::remarks::is_plain;
use kit::store::{Connection, Row, StoreError, columns, params, to_json};
use kit::web::service_client::ServiceClient;
use kit::web::{Batch, Selection};
use prost::Message;
use stockmesh_office_proto::v1::{SiteDrawerCount, TillReceipt};
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CashMoved, CashReason, CounterRefundPaid, DrawerCounted, EntryBody, SoldAtCounter, TenderPart,
};
use stockmesh_proto::till::{parse_receipt_number, receipt_number};
use stockmesh_types::Reject;

use super::{LIST, LIST_COUNTS};
use crate::customers;
use crate::orders::list::customer_references;
use crate::orders::list::methods::check_customer;

pub const MIGRATION: &str = "
-- Sales and refunds of tills.
CREATE TABLE till_receipt (
    node TEXT NOT NULL,
    id TEXT NOT NULL,
    is_refund INTEGER NOT NULL,
    number TEXT NOT NULL,              -- without leading zeros
    time_ms INTEGER NOT NULL,
    sale_node TEXT NOT NULL,           -- a sale names itself; empty: a refund without a receipt
    sale_id TEXT NOT NULL,
    customer TEXT NOT NULL,            -- of a sale
    voided INTEGER NOT NULL,
    body BLOB NOT NULL,                -- stockmesh.office.v1.TillReceipt
    PRIMARY KEY (node, id, is_refund)
) STRICT;
CREATE INDEX till_receipt_by_time ON till_receipt (time_ms, node, id, is_refund);
CREATE INDEX till_receipt_by_node ON till_receipt (node, time_ms, id, is_refund);
CREATE INDEX till_receipt_by_number ON till_receipt (number);
CREATE INDEX till_receipt_by_sale ON till_receipt (sale_id);
CREATE INDEX till_receipt_by_customer ON till_receipt (customer, time_ms);
CREATE INDEX till_receipt_refunds ON till_receipt (time_ms) WHERE is_refund = 1;
CREATE INDEX till_receipt_voids ON till_receipt (time_ms) WHERE voided = 1;

CREATE TABLE drawer_count (
    node TEXT NOT NULL,
    id TEXT NOT NULL,
    time_ms INTEGER NOT NULL,
    difference_minor INTEGER NOT NULL,
    body BLOB NOT NULL,                -- stockmesh.feed.v1.DrawerCounted
    PRIMARY KEY (node, id)
) STRICT;
CREATE INDEX drawer_count_by_time ON drawer_count (time_ms, node, id);
";

pub const VOID_REASONS: &str = "
ALTER TABLE till_receipt ADD COLUMN void_reason TEXT NOT NULL DEFAULT '';
";

pub const VOIDERS: &str = "
ALTER TABLE till_receipt ADD COLUMN voided_by TEXT NOT NULL DEFAULT '';
ALTER TABLE till_receipt ADD COLUMN voided_ms INTEGER NOT NULL DEFAULT 0;
";

pub const CASH_MOVEMENTS: &str = "
-- Pay-ins and pay-outs.
CREATE TABLE drawer_movement (
    node TEXT NOT NULL,
    id TEXT NOT NULL,
    time_ms INTEGER NOT NULL,
    moved_by TEXT NOT NULL,
    body BLOB NOT NULL,                -- stockmesh.feed.v1.CashMoved
    PRIMARY KEY (node, id)
) STRICT;
CREATE INDEX drawer_movement_by_time ON drawer_movement (time_ms, node, id);
";

/// Whether cash is a pay-in or pay-out whose note is a reference. The plain words of release 0.3.0 stay out, or a backfill could undo an erasure.
pub fn is_listed(moved: &CashMoved) -> bool {
    moved.reason() != CashReason::Float && moved.payment_id.is_empty() && !is_plain(&moved.note)
}

/// The form of a number or id that is stored and searched: `3-42` for `3-0042`, `3 42` and `till-1.3-0042.k7fq`.
pub(super) fn number_key(text: &str) -> String {
    let number = receipt_number(text);
    parse_receipt_number(number).map_or_else(|| number.to_lowercase(), |(series, count)| format!("{series}-{count}"))
}

/// A sealed number is as good as money to whoever has the desk's key, and no page needs it.
fn unseal(tenders: &mut [TenderPart]) {
    tenders.iter_mut().filter_map(|tender| tender.card.as_mut()).for_each(|card| card.sealed.clear());
}

fn of_sale(mut sale: SoldAtCounter, base: TillReceipt) -> TillReceipt {
    let mut customer_id = String::new();
    if let Some(details) = &mut sale.details {
        unseal(&mut details.tenders);
        details.gift_cards.iter_mut().filter_map(|load| load.card.as_mut()).for_each(|card| card.sealed.clear());
        customer_id = std::mem::take(&mut details.customer_id);
    }
    TillReceipt {
        id: sale.sale_id.clone(),
        time_ms: if sale.sold_time_ms > 0 { sale.sold_time_ms.min(base.time_ms) } else { base.time_ms },
        customer_id,
        currency_code: sale.currency_code.clone(),
        total_minor: sale.total_minor(),
        sale: Some(sale),
        ..base
    }
}

fn of_refund(mut refund: CounterRefundPaid, base: TillReceipt) -> TillReceipt {
    if let Some(details) = &mut refund.details {
        unseal(&mut details.tenders);
    }
    // The principal of an approved refund is the second person.
    let asker = refund.people.as_ref().and_then(|people| people.asked_by.as_ref()).map(|asker| asker.id.clone());
    TillReceipt {
        id: refund.refund_id.clone(),
        cashier: asker.unwrap_or_else(|| base.cashier.clone()),
        currency_code: refund.currency_code.clone(),
        total_minor: -refund.amount_minor,
        refund: Some(refund),
        ..base
    }
}

pub fn expected_minor(count: &DrawerCounted) -> i64 {
    count.float_minor + count.sales_minor - count.refunds_minor + count.paid_in_minor - count.paid_out_minor
}

/// A backfill may bring a void before its sale, so either makes the row.
pub fn apply(connection: &Connection, node: &str, body: &EntryBody, fact: &Fact) -> Result<(), StoreError> {
    let cashier = body.principal.as_ref().map(|principal| principal.id.clone()).unwrap_or_default();
    let base = TillReceipt { node: node.to_owned(), time_ms: body.happened_ms(), cashier, ..TillReceipt::default() };
    let mut receipt = match fact {
        Fact::SoldAtCounter(sale) => of_sale(sale.clone(), base),
        Fact::SaleRecorded(recorded) => of_sale(recorded.sale.clone().unwrap_or_default(), base),
        Fact::SaleVoided(void) => of_sale(void.sale.clone().unwrap_or_default(), base),
        Fact::CounterRefundPaid(refund) => of_refund(refund.clone(), base),
        Fact::DrawerCounted(count) => {
            let difference_minor = count.counted_minor - expected_minor(count);
            let row = columns! { node, id: count.count_id, time_ms: count.counted_time_ms, difference_minor, body: count.encode_to_vec() };
            // A backfill may bring an earlier revision later.
            let sql = "SELECT body FROM drawer_count WHERE node = ?1 AND id = ?2";
            let known: Option<Vec<u8>> = connection.optional(sql, params![node, count.count_id])?;
            let known = known.and_then(|body| DrawerCounted::decode(body.as_slice()).ok());
            if known.is_some_and(|known| known.revision > count.revision) {
                return Ok(());
            }
            return connection.upsert("drawer_count", &["node", "id"], row);
        }
        Fact::CashMoved(moved) => {
            let (time_ms, moved_by) = (body.happened_ms(), principal_text(body.principal.as_ref()));
            let row = columns! { node, id: moved.movement_id, time_ms, moved_by, body: moved.encode_to_vec() };
            return connection.upsert("drawer_movement", &["node", "id"], row);
        }
        _ => return Ok(()),
    };
    receipt.number = receipt_number(&receipt.id).to_owned();
    let TillReceipt { id, time_ms, customer_id, refund, .. } = &receipt;
    let (sale_node, sale_id) = refund.as_ref().map_or((node, id), |refund| (&refund.sale_node, &refund.sale_id));
    let sql = "INSERT INTO till_receipt (node, id, is_refund, number, time_ms, sale_node, sale_id, customer, voided, body, void_reason) \
               VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11) ON CONFLICT (node, id, is_refund) DO UPDATE SET \
               voided = CASE WHEN ?9 = 1 THEN 1 ELSE till_receipt.voided END, \
               void_reason = CASE WHEN ?9 = 1 THEN ?11 ELSE till_receipt.void_reason END, \
               time_ms = CASE WHEN ?9 = 1 THEN till_receipt.time_ms ELSE ?5 END, \
               body = CASE WHEN ?9 = 1 THEN till_receipt.body ELSE ?10 END";
    let (is_refund, voided, encoded) = (refund.is_some(), matches!(fact, Fact::SaleVoided(_)), receipt.encode_to_vec());
    let void_reason = if let Fact::SaleVoided(void) = fact { void.reason.as_str() } else { "" };
    connection.execute(
        sql,
        params![
            node,
            id,
            is_refund,
            number_key(id),
            time_ms,
            sale_node,
            sale_id,
            customer_id,
            voided,
            encoded,
            void_reason
        ],
    )?;
    if voided {
        let (voided_by, voided_ms) = (principal_text(body.principal.as_ref()), body.happened_ms());
        let sql =
            "UPDATE till_receipt SET voided_by = ?3, voided_ms = ?4 WHERE node = ?1 AND id = ?2 AND is_refund = 0";
        connection.execute(sql, params![node, id, voided_by, voided_ms])?;
    }
    Ok(())
}

pub(super) fn receipt(row: &Row<'_>) -> Result<TillReceipt, StoreError> {
    Ok(TillReceipt { voided: row.get("voided")?, ..row.message("body")? })
}

/// A receipt with its customer's name.
#[derive(Clone)]
pub struct NamedReceipt {
    pub receipt: TillReceipt,
    pub customer: String,
    /// Words, or their reference.
    pub void_reason: String,
    pub voided_by: String,
    /// 0: not voided, or unknown.
    pub voided_ms: i64,
}

/// Narrows a selection to a site, or else to the viewer's sites.
fn at_sites(client: &ServiceClient, method: &str, node: &str, selection: Selection) -> Result<Selection, Reject> {
    Ok(match visible_sites(client.credentials(), method, node)?.as_deref() {
        None => selection,
        Some([only]) => selection.and("node = ?", only),
        Some(sites) => selection.and("node IN (SELECT value FROM json_each(?))", &serde_json::json!(sites).to_string()),
    })
}

/// Filters of a list of receipts. Empty ones match all.
#[derive(Clone, Copy, Default)]
pub struct ReceiptFilter<'a> {
    pub node: &'a str,
    pub number: &'a str,
    pub customer: &'a str,
    /// A sale's id: the sale, and its refunds.
    pub sale: &'a str,
}

pub async fn receipts(
    client: &ServiceClient,
    filter: ReceiptFilter<'_>,
    selection: Selection,
) -> Result<Batch<NamedReceipt>, Reject> {
    let ReceiptFilter { node, number, customer, sale } = filter;
    let (sees_customers, mut selection) = (check_customer(client, customer)?, at_sites(client, LIST, node, selection)?);
    let mut from = "till_receipt";
    if !customer.is_empty() {
        from = "till_receipt INDEXED BY till_receipt_by_customer";
    }
    if !number.is_empty() {
        (from, selection) =
            ("till_receipt INDEXED BY till_receipt_by_number", selection.and("number = ?", &number_key(number)));
    }
    if !sale.is_empty() {
        (from, selection) =
            ("till_receipt INDEXED BY till_receipt_by_sale", selection.and("sale_id = ?", &sale.to_owned()));
    }
    let (desk, customer) = (Arc::clone(&client.desk), customer.to_owned());
    let read = move |connection: &Connection| {
        if !customer.is_empty() {
            let references = to_json(&customer_references(connection, &customer)?)?;
            selection = selection.and("customer IN (SELECT value FROM json_each(?))", &references);
        }
        let Batch { rows, next_page_token } =
            selection.select(connection, from, &["node", "id", "is_refund"], |row| {
                let (by, time_ms) = (row.get::<String>("voided_by")?, row.get::<i64>("voided_ms")?);
                Ok(Some((receipt(row)?, row.get::<String>("void_reason")?, by, time_ms)))
            })?;
        let mut named = Vec::with_capacity(rows.len());
        for (mut receipt, void_reason, voided_by, voided_ms) in rows {
            if !sees_customers {
                receipt.customer_id.clear();
            }
            let has_customer = !receipt.customer_id.is_empty();
            let customer = if has_customer {
                customers::name(connection, &desk.keys, &receipt.customer_id)?
            } else {
                String::new()
            };
            named.push(NamedReceipt { receipt, customer, void_reason, voided_by, voided_ms });
        }
        Ok(Batch { rows: named, next_page_token })
    };
    client.desk.readers.read(read).await
}

/// The latest receipts.
pub fn latest(size: usize, page_token: String) -> Selection {
    Selection::sorted_page(("time_ms", true), size, page_token)
}

/// A pay-in or pay-out.
pub struct CashMovement {
    pub node: String,
    pub time_ms: i64,
    pub moved_by: String,
    pub cash: CashMoved,
}

pub async fn movements(
    client: &ServiceClient,
    node: &str,
    selection: Selection,
) -> Result<Batch<CashMovement>, Reject> {
    let selection = at_sites(client, LIST_COUNTS, node, selection)?;
    let movement = |row: &Row<'_>| {
        let (node, time_ms, moved_by) = (row.get("node")?, row.get("time_ms")?, row.get("moved_by")?);
        Ok(Some(CashMovement { node, time_ms, moved_by, cash: row.message("body")? }))
    };
    let readers = &client.desk.readers;
    readers.read(move |connection| selection.select(connection, "drawer_movement", &["node", "id"], movement)).await
}

pub async fn counts(
    client: &ServiceClient,
    node: &str,
    selection: Selection,
) -> Result<Batch<SiteDrawerCount>, Reject> {
    let selection = at_sites(client, LIST_COUNTS, node, selection)?;
    let count = |row: &Row<'_>| {
        Ok(Some(SiteDrawerCount {
            node: row.get("node")?,
            count: Some(row.message("body")?),
            difference_minor: row.get("difference_minor")?,
        }))
    };
    client
        .desk
        .readers
        .read(move |connection| selection.select(connection, "drawer_count", &["node", "id"], count))
        .await
}
