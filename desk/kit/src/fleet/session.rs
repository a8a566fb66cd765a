//! A desk's own session with PostgreSQL: it renews leases, exchanges reports, and tells the other desks of commits.
//!
//! It never takes the writers' lock, and never waits for a disk or a standby.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use stockmesh_types::{Reason, Reject};
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};
use tokio_postgres::types::ToSql;
use tokio_postgres::{AsyncMessage, Client, Row};

use super::{FRAME, NOW_MS, Report, locked};
use crate::Desk;
use crate::store::Database;

const TIMEOUT: Duration = Duration::from_secs(3);
const RECONNECT: Duration = Duration::from_millis(250);
const HEARTBEAT: Duration = Duration::from_secs(1);
/// Silence after which a desk's report is dropped.
const SILENT_MS: i64 = 5_000;
/// Commits within this time share one notification.
const COALESCED: Duration = Duration::from_millis(25);
const CHANNEL: &str = "stockmesh_desk";
/// Ends a notification, after the sender's id, if jobs were enqueued.
const JOBS: &str = " jobs";

#[derive(Default)]
pub(super) struct Session {
    client: watch::Sender<Option<Arc<Client>>>,
    committed: Notify,
    has_enqueued: AtomicBool,
}

fn unreachable(cause: impl std::fmt::Display) -> Reject {
    tracing::debug!(%cause, "the desk's session with its database failed");
    Reject::new(Reason::ShuttingDown, "the desk's database does not answer: repeat it in a moment")
}

impl Session {
    pub fn is_up(&self) -> bool {
        self.client.borrow().is_some()
    }

    pub fn announce(&self, has_enqueued: bool) {
        self.has_enqueued.fetch_or(has_enqueued, Ordering::AcqRel);
        self.committed.notify_one();
    }

    pub async fn query(&self, sql: &str, params: &[&(dyn ToSql + Sync)]) -> Result<Vec<Row>, Reject> {
        let mut clients = self.client.subscribe();
        let ask = async {
            let client = clients.wait_for(Option::is_some).await.ok().and_then(|client| client.clone());
            client.ok_or_else(|| unreachable("closed"))?.query(sql, params).await.map_err(unreachable)
        };
        timeout(TIMEOUT, ask).await.map_err(unreachable)?
    }
}

/// Keeps the session open while `work` runs.
pub(super) async fn stay_connected(desk: &Desk, database: &Database, work: impl Future<Output = ()>) {
    let (id, session) = (&desk.fleet.id, &desk.fleet.session);
    let reconnect = async {
        let mut is_first = true;
        loop {
            let Err(_) = connect(desk, database, id, &mut is_first).await;
            if session.client.send_replace(None).is_some() {
                tracing::info!("the database does not answer: the health check fails until it does");
            }
            sleep(RECONNECT).await;
        }
    };
    let leave = async {
        work.await;
        // Otherwise the report expires.
        let _ = session.query("DELETE FROM desk_peer WHERE id = $1", &[id]).await;
    };
    tokio::select! {
        () = leave => {}
        () = reconnect => {}
    }
}

async fn connect(desk: &Desk, database: &Database, id: &str, is_first: &mut bool) -> Result<Infallible, Reject> {
    let (client, mut connection) = database.connect().await.map_err(unreachable)?;
    let listen = async {
        while let Some(message) = poll_fn(|context| connection.poll_message(context)).await {
            if let AsyncMessage::Notification(note) = message.map_err(unreachable)?
                && !note.payload().starts_with(id)
            {
                wake(desk, note.payload().ends_with(JOBS));
            }
        }
        Err(unreachable("closed"))
    };
    let talk = async {
        let prepare = async {
            client.batch_execute(&format!("SET synchronous_commit = off; LISTEN {CHANNEL}")).await?;
            if *is_first && !desk.config.listen.ip().is_unspecified() {
                // This process has the holder's address, so the holder has ended.
                client.execute("UPDATE desk_lease SET until_ms = 0 WHERE holder = $1", &[&desk.fleet.name]).await?;
            }
            Ok::<_, tokio_postgres::Error>(())
        };
        timeout(TIMEOUT, prepare).await.map_err(unreachable)?.map_err(unreachable)?;
        *is_first = false;
        desk.fleet.session.client.send_replace(Some(Arc::new(client)));
        // Notifications in both directions may have been lost.
        wake(desk, true);
        desk.fleet.session.announce(true);
        tokio::select! {
            failed = notify(&desk.fleet.session, id) => failed,
            failed = exchange_reports(desk, id) => failed,
        }
    };
    tokio::select! {
        failed = listen => failed,
        failed = talk => failed,
    }
}

fn wake(desk: &Desk, has_enqueued: bool) {
    desk.writer.wake_idle_tasks();
    if has_enqueued {
        desk.writer.wake_workers();
    }
}

async fn notify(session: &Session, id: &str) -> Result<Infallible, Reject> {
    loop {
        session.committed.notified().await;
        let jobs = if session.has_enqueued.swap(false, Ordering::AcqRel) { JOBS } else { "" };
        session.query("SELECT pg_notify($1, $2)", &[&CHANNEL, &format!("{id}{jobs}")]).await?;
        sleep(COALESCED).await;
    }
}

fn report(desk: &Desk) -> String {
    let parts = desk.config.capabilities.iter().map(|capability| (capability.name(), capability.report(desk)));
    let parts = parts.chain([(FRAME, serde_json::json!(desk.following.status()))]);
    let parts = parts.filter(|(_, part)| !part.is_null()).map(|(name, part)| (name.to_owned(), part)).collect();
    serde_json::json!(Report { holds_lease: desk.fleet.holds_lease(), parts }).to_string()
}

async fn exchange_reports(desk: &Desk, id: &str) -> Result<Infallible, Reject> {
    let session = &desk.fleet.session;
    session.query(&format!("DELETE FROM desk_peer WHERE seen_ms < {NOW_MS} - {SILENT_MS}"), &[]).await?;
    let sql = format!(
        "WITH own AS (INSERT INTO desk_peer (id, report, seen_ms) VALUES ($1, $2, {NOW_MS}) \
         ON CONFLICT (id) DO UPDATE SET report = $2, seen_ms = excluded.seen_ms) \
         SELECT id, report FROM desk_peer WHERE id <> $1 AND seen_ms > {NOW_MS} - {SILENT_MS}"
    );
    loop {
        let rows = session.query(&sql, &[&id, &report(desk)]).await?;
        let read = |row: &Row| Some((row.try_get(0).ok()?, serde_json::from_str(row.try_get(1).ok()?).ok()?));
        let reports: BTreeMap<String, Report> = rows.iter().filter_map(read).collect();
        // A desk may have ended between a commit and its notification.
        if !locked(&desk.fleet.reports).keys().eq(reports.keys()) {
            wake(desk, true);
        }
        *locked(&desk.fleet.reports) = reports;
        sleep(HEARTBEAT).await;
    }
}
