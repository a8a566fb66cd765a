//! Commands to a warehouse's node. They are stored before they are sent, so each takes effect once even if the desk is killed.

use std::collections::BTreeSet;

use crate::shops::site_client::renewed;
use kit::store::{Connection, StoreError, columns, damaged, decode, params};
use prost::Message;
use stockmesh_desk_core::partners::{Command, Step};

pub const MIGRATION: &str = "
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
    /// Outcomes by their stored number.
    const ALL: [Self; 4] = [Self::Open, Self::Done, Self::Refused, Self::LeftOut];
}

/// A stored command.
#[derive(Clone, Debug, PartialEq)]
pub struct StepRow {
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
    match name {
        "ship" => decode(bytes).map(Command::Ship),
        "short" => decode(bytes).map(Command::Short),
        "receive" => decode(bytes).map(Command::Receive),
        "receive-transfer" => decode(bytes).map(Command::ReceiveTransfer),
        "close" => decode(bytes).map(Command::Close),
        _ => Err(damaged("a partner's file has an unknown command")),
    }
}

fn lines_text(lines: &BTreeSet<u64>) -> String {
    lines.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

/// Keeps the commands of a document.
pub fn plan(connection: &Connection, file: u64, part: u32, steps: &[Step]) -> Result<(), StoreError> {
    connection.insert("partner_part", columns! { file, part, done: false })?;
    for (step, place) in steps.iter().zip(1_u32..) {
        let (name, request) = encoded(&renewed(step.command.clone()));
        let moved: Vec<String> = step.moved.iter().map(|(item, units)| format!("{units} {item}")).collect();
        let (lines, moved) = (lines_text(&step.lines), moved.join("\n"));
        let row = columns! { file, part, place, command: name, request, lines, moved, state: 0, late: false, why: "" };
        connection.insert("partner_step", row)?;
    }
    Ok(())
}

/// Whether a document is done; `None`: it has no commands yet.
pub fn is_done(connection: &Connection, file: u64, part: u32) -> Result<Option<bool>, StoreError> {
    connection.optional("SELECT done FROM partner_part WHERE file = ?1 AND part = ?2", params![file, part])
}

pub fn finish(connection: &Connection, file: u64, part: u32) -> Result<(), StoreError> {
    connection.upsert("partner_part", &["file", "part"], columns! { file, part, done: true })
}

/// Commands of a document, in their order.
pub fn steps(connection: &Connection, file: u64, part: u32) -> Result<Vec<StepRow>, StoreError> {
    let sql = "SELECT * FROM partner_step WHERE file = ?1 AND part = ?2 ORDER BY place";
    let units =
        |line: &str| line.split_once(' ').and_then(|(units, item)| Some((item.to_owned(), units.parse().ok()?)));
    connection.all_with(sql, params![file, part], |row| {
        let step = Step {
            command: decoded(&row.get::<String>("command")?, &row.get::<Vec<u8>>("request")?)?,
            lines: row.get::<String>("lines")?.split_whitespace().filter_map(|line| line.parse().ok()).collect(),
            moved: row.get::<String>("moved")?.lines().filter_map(units).collect(),
        };
        let outcome = Outcome::ALL.get(row.get::<usize>("state")?);
        let outcome = *outcome.ok_or_else(|| damaged("a command has an unknown state"))?;
        Ok(StepRow { place: row.get("place")?, step, outcome, late: row.get("late")?, why: row.get("why")? })
    })
}

/// Stores a command's outcome, or the new request that replaces it.
pub fn keep(connection: &Connection, file: u64, part: u32, kept: &StepRow) -> Result<(), StoreError> {
    let StepRow { place, step, outcome, late, why } = kept;
    let (_, request) = encoded(&step.command);
    let row = columns! { file, part, place, request, state: *outcome as u32, late, why };
    connection.update("partner_step", &["file", "part", "place"], row)
}

/// Deletes a file's commands before the file is booked again.
pub fn forget(connection: &Connection, file: u64) -> Result<(), StoreError> {
    connection.execute("DELETE FROM partner_part WHERE file = ?1", params![file])?;
    connection.execute("DELETE FROM partner_step WHERE file = ?1", params![file])
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use crate::CAPABILITIES;
    use kit::store::Store;
    use stockmesh_proto::node::v1 as node;

    use super::*;

    #[test]
    fn commands_are_kept_with_their_request() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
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
        let refused = StepRow { outcome: Outcome::Refused, why: "no".into(), ..kept[1].clone() };
        keep(connection, 3, 0, &refused).unwrap();
        assert_eq!(steps(connection, 3, 0).unwrap()[1], refused, "a repeat has the same request");
        finish(connection, 3, 0).unwrap();
        assert_eq!(is_done(connection, 3, 0).unwrap(), Some(true));
        forget(connection, 3).unwrap();
        assert_eq!((steps(connection, 3, 0).unwrap().len(), is_done(connection, 3, 0).unwrap()), (0, None));
    }
}
