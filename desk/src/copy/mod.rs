//! A copy of the desk on another machine: it follows within seconds, and takes over on command.
//!
//! ```text
//!   writer ── commit ── wal ──▶ changes ─┐                      ┌─▶ mirror (the copy's file) ── taken_over ──▶ serve
//!   desk.sqlite ── blocks that differ ───┴─ grpc ◀═══ follow ═══┘        standby (status, figures, the command)
//! ```
//!
//! Replication copies database pages, not individual records. The copy therefore has every capability's tables as of one moment, and no capability
//! needs replication code. Erasing a customer at the desk erases them in the copy too, and the response waits for the copy.
//!
//! Both machines have a certificate of the same desk, and may name each other in `copy_of`. The data folder determines which machine is the copy.
//! Must not know: the contents of tables.

mod changes;
mod follow;
mod grpc;
mod meet;
mod mirror;
mod standby;
mod take_over;
mod wal;

use std::sync::Arc;

use stockmesh_proto::desk::v1::desk_copy_service_server::DeskCopyServiceServer;
use stockmesh_service::MAX_MESSAGE_BYTES;
use tonic::service::RoutesBuilder;

use crate::capability::{Capability, Desk};
use crate::store::{Connection, StoreError, params};

pub use changes::Changes;
pub use meet::{Retiring, meet, taken_over_note};
pub use mirror::is_copy;
pub(crate) use standby::{AGE, age_seconds};
pub use standby::{Ended, stand_by};
pub use take_over::{last_take_over, take_overs};
pub use wal::Log;

/// The capability.
pub struct Copies;

const MIGRATIONS: &[&str] = &[
    "
-- Copies that became the desk, each time.
CREATE TABLE take_over (
    number INTEGER PRIMARY KEY,        -- from 1
    time_ms INTEGER NOT NULL,
    copied_ms INTEGER NOT NULL,        -- everything up to this time was there
    handed_over INTEGER NOT NULL       -- 1: nothing is missing
) STRICT;
",
    "
-- Name of this file, by which its copy knows it. One row.
CREATE TABLE file_name (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    name TEXT NOT NULL
) STRICT;
INSERT INTO file_name (id, name) VALUES (1, lower(hex(randomblob(16))));
",
];

/// Name of the desk's file, which changes with each restore.
///
/// # Errors
/// See [`StoreError`].
pub fn file_name(connection: &Connection) -> Result<String, StoreError> {
    connection.one("SELECT name FROM file_name", params![])
}

/// Name of this incarnation of the desk's file, which changes with each restore and each take-over.
///
/// # Errors
/// See [`StoreError`].
pub fn life(connection: &Connection) -> Result<String, StoreError> {
    Ok(format!("{} {}", file_name(connection)?, take_overs(connection)?))
}

/// Renames a file restored from a backup. The copy may have more data than the backup, and must not follow the restored file.
///
/// # Errors
/// See [`StoreError`].
pub fn name_anew(connection: &Connection) -> Result<(), StoreError> {
    // An older backup gets its first name when it is opened.
    if connection.exists("SELECT 1 FROM sqlite_schema WHERE name = 'file_name'", params![])? {
        connection.execute("UPDATE file_name SET name = lower(hex(randomblob(16)))", params![])?;
    }
    Ok(())
}

impl Capability for Copies {
    fn name(&self) -> &'static str {
        "copy"
    }

    fn migrations(&self) -> &'static [&'static str] {
        MIGRATIONS
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = DeskCopyServiceServer::new(grpc::Copying::new(desk));
        routes.add_service(service.max_decoding_message_size(MAX_MESSAGE_BYTES));
    }
}
