//! Rows of returns, and their counts.

use desk_base::order_facts::facts;
use kit::store::search::{Index, Words};
use kit::store::{Connection, Row, Stop, StoreError, ToValue, columns, params, to_json};
use kit::web::{Batch, Selection};
use prost::Message;
use stockmesh_desk_core::returns::{of_order, till};
use stockmesh_office_proto::v1::{ListedReturn, ListedReturnState, ReturnSource, ReturnStateCount};
use stockmesh_proto::coordinator::v1::ReturnAuthorisation;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::BusinessDate;

use crate::orders::list::{customer_references, dequeue_returns, queued_returns};

/// Keys are return ids. A key whose row is gone matches nothing.
const INDEX: Index = Index::new("return");
/// Most returns of a search.
const MAX_FOUND: usize = 1_000;

/// A checked request for a page of returns. Empty filters match every return.
#[derive(Clone, Default)]
pub(super) struct ReturnQuery {
    pub state: ListedReturnState,
    pub node: String,
    pub source: ReturnSource,
    pub order_id: String,
    pub customer: String,
    pub text: String,
    pub oldest_first: bool,
    pub size: usize,
    pub page_token: String,
}

fn body(row: &Row<'_>) -> Result<ListedReturn, StoreError> {
    row.message("body")
}

fn count(connection: &Connection, row: &ListedReturn, change: i64) -> Result<(), StoreError> {
    let sql = "INSERT INTO return_count (node, state, total) VALUES (?1, ?2, ?3) \
               ON CONFLICT (node, state) DO UPDATE SET total = return_count.total + ?3";
    connection.execute(sql, params![row.node, row.state, change])
}

/// Replaces any row with the same key. A site that was restored from a backup may use a return number again.
fn put(connection: &Connection, row: &ListedReturn) -> Result<(), StoreError> {
    let sql = "DELETE FROM return_row WHERE return_id = ?1 AND order_id = ?2 RETURNING body";
    if let Some(old) = connection.optional_with(sql, params![row.return_id, row.order_id], body)? {
        count(connection, &old, -1)?;
    }
    let is_expected = row.state() == ListedReturnState::Expected;
    let last_day = BusinessDate::parse(&row.valid_until).ok().filter(|_| is_expected).map(BusinessDate::days);
    let values = columns! {
        return_id: row.return_id, order_id: row.order_id, opened_ms: row.opened_time_ms, node: row.node,
        state: row.state, source: row.source, last_day, body: row.encode_to_vec()
    };
    connection.insert("return_row", values)?;
    INDEX.put(connection, &row.return_id, &Words::default().with(&row.number).with(&row.sale_id))?;
    count(connection, row, 1)
}

pub(super) fn apply_at_till(connection: &Connection, node: &str, time_ms: i64, fact: &Fact) -> Result<(), StoreError> {
    let Some(receipt_id) = till::receipt_of(fact) else { return Ok(()) };
    let mut candidates = Vec::new();
    for return_id in till::candidate_ids(node, receipt_id) {
        let sql = "SELECT body FROM return_row WHERE return_id = ?1 AND order_id = ''";
        candidates.extend(connection.optional_with(sql, params![return_id], body)?);
    }
    till::apply(candidates, node, time_ms, fact).map_or(Ok(()), |row| put(connection, &row))
}

/// Authorisations of an order, the oldest first.
pub(super) fn authorisations(connection: &Connection, order_id: &str) -> Result<Vec<ReturnAuthorisation>, StoreError> {
    let sql = "SELECT body FROM return_authorisation WHERE order_id = ?1 ORDER BY created_ms, authorisation_id";
    connection.all_with(sql, params![order_id], |row| row.message("body"))
}

/// Orders whose returns have new facts, or have passed their last day: at most `limit` of each.
pub(super) fn stale_orders(
    connection: &Connection,
    today: BusinessDate,
    limit: usize,
) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT order_id FROM return_row INDEXED BY return_row_by_last_day WHERE last_day < ?1 LIMIT ?2";
    let mut orders: Vec<String> = connection.all(sql, params![today.days(), limit])?;
    orders.extend(queued_returns(connection, limit)?);
    Ok(orders)
}

/// Builds all returns of an order anew.
pub(super) fn refresh(connection: &Connection, order_id: &str, today: BusinessDate) -> Result<(), StoreError> {
    dequeue_returns(connection, order_id)?;
    let sql = "DELETE FROM return_row WHERE order_id = ?1 RETURNING body";
    for old in connection.all_with(sql, params![order_id], body)? {
        count(connection, &old, -1)?;
    }
    let (mut facts, authorisations) = (facts(connection, order_id)?, authorisations(connection, order_id)?);
    let mut rows = of_order(&facts, &authorisations, today);
    let sql = "SELECT cause FROM payment_command \
               WHERE order_id = ?1 AND verb IN ('refund', 'forward') AND step != 'done' AND amount_minor > 0";
    let unpaid: Vec<String> = if rows.is_empty() { Vec::new() } else { connection.all(sql, params![order_id])? };
    if !unpaid.is_empty() {
        // A refund that is granted and not paid keeps its units, so that nobody grants it again. Its money does not count yet.
        let is_unpaid = |id: &str| unpaid.iter().any(|cause| cause.split(' ').nth(1) == Some(id));
        facts.retain(
            |told| !matches!(&told.body.fact, Some(Fact::RefundCommitted(refund)) if is_unpaid(&refund.refund_id)),
        );
        for (row, paid) in rows.iter_mut().zip(of_order(&facts, &authorisations, today)) {
            if row.state() == ListedReturnState::Done && row.refunded != paid.refunded {
                row.set_state(ListedReturnState::ToRefund);
            }
            (row.refunded, row.refunded_time_ms) = (paid.refunded, paid.refunded_time_ms);
        }
    }
    rows.iter().try_for_each(|row| put(connection, row))
}

/// Has an order's returns built anew, because the payment of a refund has begun or moved on.
pub(crate) fn refund_changed(connection: &Connection, order_id: &str) -> Result<(), StoreError> {
    let sql = "INSERT INTO order_return_queue (order_id) SELECT DISTINCT order_id FROM return_row WHERE order_id = ?1 ON CONFLICT DO NOTHING";
    connection.execute(sql, params![order_id])
}

/// The latest return with an id.
pub(super) fn get(connection: &Connection, return_id: &str) -> Result<Option<ListedReturn>, StoreError> {
    let sql = "SELECT body FROM return_row WHERE return_id = ?1 ORDER BY opened_ms DESC LIMIT 1";
    connection.optional_with(sql, params![return_id], body)
}

/// The index of the filter that usually matches the fewest returns.
fn index(query: &ReturnQuery) -> &'static str {
    use ListedReturnState::{Done, Unspecified};
    if !query.text.is_empty() {
        "(SELECT value AS return_id FROM json_each({found})) AS found CROSS JOIN return_row USING (return_id)"
    } else if !query.order_id.is_empty() || !query.customer.is_empty() {
        "return_row INDEXED BY return_row_by_order"
    } else if !matches!(query.state, Unspecified | Done) {
        "return_row INDEXED BY return_row_by_state"
    } else if !query.node.is_empty() && query.source != ReturnSource::NoReceipt {
        "return_row INDEXED BY return_row_by_node"
    } else if query.source != ReturnSource::Unspecified {
        "return_row INDEXED BY return_row_by_source"
    } else {
        "return_row INDEXED BY return_row_by_time"
    }
}

pub(super) fn page(connection: &Connection, query: &ReturnQuery) -> Result<Batch<ListedReturn>, Stop> {
    let (state, source) = (i32::from(query.state), i32::from(query.source));
    let references = to_json(&customer_references(connection, &query.customer)?)?;
    let of_customer = "order_id IN (SELECT order_id FROM placed_order INDEXED BY placed_order_by_customer \
                       WHERE customer IN (SELECT value FROM json_each(?)))";
    let filters: [(bool, &'static str, &dyn ToValue); 5] = [
        (state != 0, "state = ?", &state),
        (source != 0, "source = ?", &source),
        (!query.node.is_empty(), "node = ?", &query.node),
        (!query.order_id.is_empty(), "order_id = ?", &query.order_id),
        (!query.customer.is_empty(), of_customer, &references),
    ];
    let mut selection =
        Selection::sorted_page(("opened_ms", !query.oldest_first), query.size, query.page_token.clone());
    for (_, condition, value) in filters.into_iter().filter(|(is_set, ..)| *is_set) {
        selection = selection.and(condition, value);
    }
    if !query.text.is_empty() {
        let found: Vec<String> =
            INDEX.find(connection, &query.text, MAX_FOUND)?.into_iter().map(|(id, _)| id).collect();
        selection = selection.bind("found", &to_json(&found)?);
    }
    selection.select(connection, index(query), &["return_id"], |row| body(row).map(Some))
}

/// Number of returns in every state at a site; with an empty site, at all sites.
pub(super) fn counts(connection: &Connection, node: &str) -> Result<Vec<ReturnStateCount>, StoreError> {
    use ListedReturnState::{Cancelled, Done, Expected, Expired, ToInspect, ToRefund};
    let sql = "SELECT coalesce(sum(total), 0) FROM return_count WHERE state = ?1 AND (?2 = '' OR node = ?2)";
    let mut counts = Vec::new();
    for state in [Expected, ToInspect, ToRefund, Done, Expired, Cancelled].map(i32::from) {
        counts.push(ReturnStateCount { state, returns: connection.one(sql, params![state, node])? });
    }
    Ok(counts)
}
