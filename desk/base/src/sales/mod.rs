//! Sales and returns in units and money by day, site, channel and item, with the imported history of an old system.
//!
//! ```text
//!   finance's journal ──▶ journal ───┐                ┌──▶ report ──▶ ListSales, pages
//!                                    ├──▶ sums ───────┤
//!   files ──▶ imports ─▶ maintenance ┘                └──▶ the table sales_rate ──▶ stock
//! ```
//!
//! Money is never computed here: finance sums its own postings, and the desk adds those sums up. All work that may be large is done in batches, so
//! the writer is never held for long. The rollups are in `stockmesh_desk_core::sales`.
//! Must not know: other capabilities, facts, prices.

mod combined;
mod grpc;
pub mod imports;
mod journal;
mod maintenance;
pub mod report;
mod sums;
mod tables;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use kit::config::Config;
use kit::fleet::cleanup_task;
use kit::jobs::Task;
use kit::keys::Keys;
use kit::store::{Connection, StoreError};
use kit::web::locale::Locale;
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_office_proto::v1::sales_service_server::SalesServiceServer;
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_service::clock::now_ms;
use stockmesh_service::metrics::Figure;
use stockmesh_types::{BusinessDate, LogTime};
use tonic::service::RoutesBuilder;

pub use combined::Combined;
use tables::State;

/// Largest request by gRPC: enough for a file of a million rows.
const MAX_FILE_BYTES: usize = 16 * MAX_MESSAGE_BYTES;
/// More rows of sales than a file of that size can hold.
pub const MAX_FILE_ROWS: usize = 5_000_000;

pub struct Sales;

/// Today, by the time zone of the pages. The windows of best sellers end with it.
pub fn today(desk: &Desk) -> BusinessDate {
    let time_ms = now_ms();
    BusinessDate::parse(&Locale::new(&desk.config).date(time_ms)).unwrap_or_else(|_| LogTime(time_ms).date())
}

pub fn date_of(day: i64) -> String {
    BusinessDate::from_days(day).to_string()
}

/// Whether the sums have the whole journal and all imported history.
pub fn is_complete(connection: &Connection) -> Result<bool, StoreError> {
    Ok(State::load(connection)?.is_filled && maintenance::is_history_settled(connection)?)
}

impl Capability for Sales {
    fn name(&self) -> &'static str {
        "sales"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(journal::JournalLink::default());
        Ok(())
    }

    fn recover(&self, connection: &Connection, _: &Config, _: &Keys) -> Result<(), StartError> {
        if connection.is_shared() { Ok(()) } else { Ok(imports::remove_interrupted(connection)?) }
    }

    fn reset(&self, connection: &Connection) -> Result<(), StoreError> {
        tables::start_again(connection)
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(
            SalesServiceServer::new(grpc::Handlers(desk.into())).max_decoding_message_size(MAX_FILE_BYTES),
        );
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let cleanup = cleanup_task(desk, imports::LOADING, imports::is_any_loading, imports::remove_interrupted);
        [maintenance::task(desk), journal::task(desk)].into_iter().chain(cleanup).collect()
    }

    fn report(&self, desk: &Desk) -> serde_json::Value {
        serde_json::json!(*desk.get::<journal::JournalLink>().status())
    }

    fn metrics(&self, connection: &Connection) -> Result<Vec<Figure>, StoreError> {
        let State { last_number, head_number, .. } = State::load(connection)?;
        let help = "Entries of finance's journal that the sales figures lack, as of finance's last answer";
        Ok(vec![Figure::new("stockmesh_desk_sales_remaining", help, head_number.saturating_sub(last_number))])
    }
}
