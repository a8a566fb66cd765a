//! Commands to a warehouse's node. They are stored before they are sent, so each takes effect once even if the desk is killed.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use rusqlite::{Connection, OptionalExtension, Row, params};
use stockmesh_desk_core::partners::{Command, Step};
use stockmesh_proto::node::v1 as node;
use stockmesh_service::request::new_request_id;

use crate::store::{StoreError, damaged, signed};

pub const TABLES: &str = "
-- Documents of warehouses' files, as they are booked. The order in a file counts.
CREATE TABLE partner_part (
    file INTEGER NOT NULL,
    part INTEGER NOT NULL,
    done INTEGER NOT NULL,
    PRIMARY KEY (file, part)
) STRICT, WITHOUT ROWID;

-- Commands of a document.
CREATE TABLE partner_step (
    file INTEGER NOT NULL,
    part INTEGER NOT NULL,
    place INTEGER NOT NULL,
    command TEXT NOT NULL,
    request BLOB NOT NULL,             -- message of stockmesh.node.v1
    lines TEXT NOT NULL,               -- lines of the file, with blanks between them
    moved TEXT NOT NULL,               -- units and item, one a line
    state INTEGER NOT NULL,            -- 0: to be sent, 1: done, 2: refused, 3: left out
    late INTEGER NOT NULL,             -- 1: its first request is too old to be known, and may have taken effect
    why TEXT NOT NULL,
    PRIMARY KEY (file, part, place)
) STRICT, WITHOUT ROWID;
";

/// Outcome of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Open,
    Done,
    Refused,
    /// Skipped because an earlier command was refused.
    LeftOut,
}

impl Outcome {
    const ALL: [Self; 4] = [Self::Open, Self::Done, Self::Refused, Self::LeftOut];
}

/// A stored command.
#[derive(Clone, Debug, PartialEq)]
pub struct Kept {
    pub place: u32,
    pub step: Step,
    pub outcome: Outcome,
    pub late: bool,
    pub why: String,
}

/// Name and message of a command, with its request id.
fn encoded(command: &Command) -> (&'static str, Vec<u8>) {
    match command {
        Command::Ship(request) => ("ship", request.encode_to_vec()),
        Command::Short(request) => ("short", request.encode_to_vec()),
        Command::Receive(request) => ("receive", request.encode_to_vec()),
        Command::ReceiveTransfer(request) => ("receive-transfer", request.encode_to_vec()),
        Command::Close(request) => ("close", request.encode_to_vec()),
    }
}

fn decoded(name: &str, bytes: &[u8]) -> Result<Command, StoreError> {
    let command = match name {
        "ship" => node::ShipItemsRequest::decode(bytes).map(Command::Ship),
        "short" => node::ReportShortPickRequest::decode(bytes).map(Command::Short),
        "receive" => node::ReceiveStockRequest::decode(bytes).map(Command::Receive),
        "receive-transfer" => node::ReceiveTransferRequest::decode(bytes).map(Command::ReceiveTransfer),
        "close" => node::CloseInboundRequest::decode(bytes).map(Command::Close),
        _ => return Err(damaged("a partner's file has an unknown command")),
    };
    command.map_err(|error| damaged(&format!("a command of a partner's file: {error}")))
}

/// The command as a new request.
pub fn renewed(mut command: Command) -> Command {
    let request_id = match &mut command {
        Command::Ship(request) => &mut request.request_id,
        Command::Short(request) => &mut request.request_id,
        Command::Receive(request) => &mut request.request_id,
        Command::ReceiveTransfer(request) => &mut request.request_id,
        Command::Close(request) => &mut request.request_id,
    };
    *request_id = new_request_id();
    command
}

fn lines_text(lines: &BTreeSet<u64>) -> String {
    lines.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

/// Keeps the commands of a document.
pub fn plan(connection: &Connection, file: u64, part: u32, steps: &[Step]) -> Result<(), StoreError> {
    let sql = "INSERT INTO partner_part (file, part, done) VALUES (?1, ?2, 0)";
    connection.prepare_cached(sql)?.execute(params![signed(file), part])?;
    for (step, place) in steps.iter().zip(1_u32..) {
        let (name, request) = encoded(&renewed(step.command.clone()));
        let moved: Vec<String> = step.moved.iter().map(|(item, units)| format!("{units} {item}")).collect();
        let sql = "INSERT INTO partner_step (file, part, place, command, request, lines, moved, state, late, why) \
                   VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, 0, 0, '')";
        let values = params![signed(file), part, place, name, request, lines_text(&step.lines), moved.join("\n")];
        connection.prepare_cached(sql)?.execute(values)?;
    }
    Ok(())
}

/// Whether a document is done; `None`: it has no commands yet.
pub fn is_done(connection: &Connection, file: u64, part: u32) -> Result<Option<bool>, StoreError> {
    let sql = "SELECT done FROM partner_part WHERE file = ?1 AND part = ?2";
    Ok(connection.prepare_cached(sql)?.query_row(params![signed(file), part], |row| row.get(0)).optional()?)
}

pub fn finish(connection: &Connection, file: u64, part: u32) -> Result<(), StoreError> {
    let sql = "INSERT INTO partner_part (file, part, done) VALUES (?1, ?2, 1) ON CONFLICT (file, part) DO UPDATE SET done = 1";
    connection.prepare_cached(sql)?.execute(params![signed(file), part])?;
    Ok(())
}

/// Commands of a document, in their order.
pub fn steps(connection: &Connection, file: u64, part: u32) -> Result<Vec<Kept>, StoreError> {
    let sql = "SELECT place, command, request, lines, moved, state, late, why FROM partner_step \
               WHERE file = ?1 AND part = ?2 ORDER BY place";
    let mut statement = connection.prepare_cached(sql)?;
    type Raw = (u32, String, Vec<u8>, String, String, u32, bool, String);
    let raw = |row: &Row<'_>| -> rusqlite::Result<Raw> {
        let (place, command, request, lines) = (row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?);
        Ok((place, command, request, lines, row.get(4)?, row.get(5)?, row.get(6)?, row.get(7)?))
    };
    let rows = statement.query_map(params![signed(file), part], raw)?;
    let kept = |row: rusqlite::Result<Raw>| {
        let (place, command, request, lines, moved, state, late, why) = row?;
        let units =
            |line: &str| line.split_once(' ').and_then(|(units, item)| Some((item.to_owned(), units.parse().ok()?)));
        let step = Step {
            command: decoded(&command, &request)?,
            lines: lines.split_whitespace().filter_map(|line| line.parse().ok()).collect(),
            moved: moved.lines().filter_map(units).collect::<BTreeMap<String, i64>>(),
        };
        let outcome = Outcome::ALL.into_iter().find(|outcome| *outcome as u32 == state);
        let outcome = outcome.ok_or_else(|| damaged("a command has an unknown state"))?;
        Ok(Kept { place, step, outcome, late, why })
    };
    rows.map(kept).collect()
}

/// Stores a command's outcome, or the new request that replaces it.
pub fn keep(connection: &Connection, file: u64, part: u32, kept: &Kept) -> Result<(), StoreError> {
    let Kept { place, step, outcome, late, why } = kept;
    let (_, request) = encoded(&step.command);
    let sql = "UPDATE partner_step SET request = ?4, state = ?5, late = ?6, why = ?7 WHERE file = ?1 AND part = ?2 AND place = ?3";
    let values = params![signed(file), part, place, request, *outcome as u32, late, why];
    connection.prepare_cached(sql)?.execute(values)?;
    Ok(())
}

/// Deletes a file's commands before the file is booked again.
pub fn forget(connection: &Connection, file: u64) -> Result<(), StoreError> {
    for table in ["partner_part", "partner_step"] {
        connection.execute(&format!("DELETE FROM {table} WHERE file = ?1"), [signed(file)])?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Store;

    #[test]
    fn commands_are_kept_with_their_request() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main").unwrap();
        let connection = store.connection();
        let commands = [
            Command::Ship(node::ShipItemsRequest { shipment_id: "S-1".into(), ..Default::default() }),
            Command::Short(node::ReportShortPickRequest { found: 2, ..Default::default() }),
            Command::Receive(node::ReceiveStockRequest { receipt_id: "R".into(), ..Default::default() }),
            Command::ReceiveTransfer(node::ReceiveTransferRequest { receipt_id: "R".into(), ..Default::default() }),
            Command::Close(node::CloseInboundRequest { inbound_id: "po/7".into(), ..Default::default() }),
        ];
        let (lines, moved) = (BTreeSet::from([7, 12]), BTreeMap::from([("MUG 1".to_owned(), -2)]));
        let of = |command: &Command| Step { command: command.clone(), lines: lines.clone(), moved: moved.clone() };
        plan(connection, 3, 0, &commands.iter().map(of).collect::<Vec<_>>()).unwrap();
        let kept = steps(connection, 3, 0).unwrap();
        assert_eq!((kept.len(), is_done(connection, 3, 0).unwrap()), (5, Some(false)));
        let Command::Ship(ship) = &kept[0].step.command else { panic!("{kept:?}") };
        assert_eq!((ship.shipment_id.as_str(), ship.request_id.len()), ("S-1", 36));
        assert_eq!((&kept[4].step.lines, &kept[4].step.moved), (&lines, &moved));
        let refused = Kept { outcome: Outcome::Refused, why: "no".into(), ..kept[1].clone() };
        keep(connection, 3, 0, &refused).unwrap();
        assert_eq!(steps(connection, 3, 0).unwrap()[1], refused, "a repeat has the same request");
        finish(connection, 3, 0).unwrap();
        assert_eq!(is_done(connection, 3, 0).unwrap(), Some(true));
        forget(connection, 3).unwrap();
        assert_eq!((steps(connection, 3, 0).unwrap().len(), is_done(connection, 3, 0).unwrap()), (0, None));
    }
}
