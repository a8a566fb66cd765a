//! Has finance erase the customers that the desk has erased.
//!
//! An erasure by hand goes at once, and is repeated until finance confirms it. All erased customers are also sent once a day, and at a start if
//! there are more of them. That covers retention, earlier releases, restored books, debts that were paid since, and bank lines that came later.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use desk_orders::customers::changes::still_erased;
use desk_orders::customers::records::finance_erasures;
use kit::Desk;
use kit::jobs::{Cause, Next, Pace, Task};
use kit::store::{Connection, columns, params};
use stockmesh_proto::finance::v1::EraseCustomersRequest;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Backoff, DAY_MS};
use tonic::Response;

pub(super) const MIGRATION: &str = "
-- The last time that finance got all erased customers, and their number then. One row, or none.
CREATE TABLE finance_erasure (id INTEGER PRIMARY KEY, sent_ms INTEGER NOT NULL, customers INTEGER NOT NULL) STRICT;
";

const HOUR: Duration = Duration::from_secs(3_600);
const RETRY: Backoff = Backoff::doubling(2_000, 600_000);
/// Customers in one call.
const CUSTOMERS: usize = 10_000;

/// Whether this process has done its first step.
static HAS_STARTED: AtomicBool = AtomicBool::new(false);

pub fn tasks(desk: &Arc<Desk>) -> [Task; 2] {
    let shared = Arc::clone(desk);
    [
        Task::periodic("erasures at finance", HOUR, Arc::clone(desk), |desk| Box::pin(send_all(desk))).backoff(RETRY),
        finance_erasures().worker(&desk.readers, &desk.writer, 1, RETRY, move |_, (customers, mentions)| {
            send_one(Arc::clone(&shared), EraseCustomersRequest { customers, mentions })
        }),
    ]
}

async fn send_one(desk: Arc<Desk>, request: EraseCustomersRequest) -> Result<Next, Cause> {
    // A marketplace's buyers are many, and neither billed nor on bank statements: they go with the daily call.
    if let Some(customer) = request.customers.first()
        && super::mail::is_buyer(&desk, customer).await?
    {
        return Ok(Next::Done);
    }
    send(desk, request).await
}

async fn send(desk: Arc<Desk>, request: EraseCustomersRequest) -> Result<Next, Cause> {
    // Without the usual deadline: finance reads its whole archive.
    let channel = desk.finance.call(|channel| async move { Ok(Response::new(channel)) }).await?;
    BillingServiceClient::new(channel).erase_customers(request).await?;
    Ok(Next::Done)
}

async fn send_all(desk: &Arc<Desk>) -> Result<Pace, Cause> {
    let (sent_ms, has_started) = (now_ms(), HAS_STARTED.load(Ordering::Relaxed));
    let read = move |connection: &Connection| {
        let customers: i64 = connection.one("SELECT count(*) FROM erased_customer", params![])?;
        let sql = "SELECT customers FROM finance_erasure WHERE sent_ms BETWEEN ?1 AND ?2";
        Ok((customers, connection.optional::<i64, _>(sql, params![sent_ms - DAY_MS, sent_ms])?))
    };
    let (customers, sent) = desk.readers.read(read).await?;
    let is_due = sent.is_none_or(|sent| !has_started && sent != customers);
    let mut next = is_due.then(String::new);
    while let Some(after) = next {
        let read = move |connection: &Connection| Ok(still_erased(connection, &after, CUSTOMERS)?);
        let customers = desk.readers.read(read).await?;
        next = customers.get(CUSTOMERS - 1).cloned();
        send(Arc::clone(desk), EraseCustomersRequest { customers, mentions: Vec::new() }).await?;
    }
    if is_due {
        let note = move |connection: &Connection| {
            Ok(connection.upsert("finance_erasure", &["id"], columns! { id: 1_i64, sent_ms, customers })?)
        };
        desk.writer.run(note).await?;
    }
    HAS_STARTED.store(true, Ordering::Relaxed);
    Ok(Pace::Interval)
}
