//! Encodes commands as fields of a log entry.

use std::ops::Range;

use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint, key_len};
use stockmesh_proto::raft::v1::{Command, CommitOrder, command};

/// Field numbers of `LogEntry.commands`, `Command.commit_order` and `CommitOrder.order`. A test compares the bytes with the generated encoder's.
const COMMANDS: u32 = 5;
const COMMIT_ORDER: u32 = 14;
const ORDER: u32 = 1;

/// Appends commands to the fields of an entry.
#[derive(Default)]
pub(super) struct Encoder {
    /// Empty between uses.
    commit: Vec<u8>,
}

fn put_head(field: u32, length: usize, to: &mut Vec<u8>) {
    encode_key(field, WireType::LengthDelimited, to);
    encode_varint(length as u64, to);
}

fn field_len(field: u32, length: usize) -> usize {
    key_len(field) + encoded_len_varint(length as u64) + length
}

impl Encoder {
    /// Appends a command, and returns the place of its bytes. `order`: the encoding of the command's order, if it is at hand.
    pub(super) fn put(&mut self, mut command: Command, order: Option<&[u8]>, to: &mut Vec<u8>) -> Range<usize> {
        let Some(command::Kind::CommitOrder(commit)) = &mut command.kind else {
            put_head(COMMANDS, command.encoded_len(), to);
            let start = to.len();
            command.encode_raw(to);
            return start..to.len();
        };
        // The generated encoder would measure the order once for each message around it.
        let order = self.encode_commit(commit, order);
        command.kind = None;
        let commit = order.map_or(0, |order| field_len(ORDER, order) - order) + self.commit.len();
        put_head(COMMANDS, command.encoded_len() + field_len(COMMIT_ORDER, commit), to);
        let start = to.len();
        command.encode_raw(to);
        put_head(COMMIT_ORDER, commit, to);
        order.into_iter().for_each(|order| put_head(ORDER, order, to));
        to.append(&mut self.commit);
        start..to.len()
    }

    /// Encodes the order without its field's head, and then the other fields. Returns the order's length.
    fn encode_commit(&mut self, commit: &mut CommitOrder, encoded: Option<&[u8]>) -> Option<usize> {
        let length = commit.order.as_ref().map(|order| {
            match encoded {
                Some(encoded) => self.commit.extend_from_slice(encoded),
                None => order.encode_raw(&mut self.commit),
            }
            self.commit.len()
        });
        commit.order = None;
        commit.encode_raw(&mut self.commit);
        length
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{Order, Principal};
    use stockmesh_proto::raft::v1::{CreateItems, LogEntry, Promise};

    use super::*;

    #[test]
    fn commands_are_the_bytes_of_the_generated_encoder() {
        let (mut encoder, mut bytes, mut commands) = (Encoder::default(), Vec::new(), Vec::new());
        // Each length crosses 128 bytes somewhere.
        for length in 0..300_usize {
            let commit = CommitOrder {
                order: length.checked_sub(1).map(|length| Order { order_id: "o".repeat(length), ..Order::default() }),
                order_hash: vec![7; 32],
                promises: vec![Promise { line: 1, node_index: 2, quantity: 3 }],
                ..CommitOrder::default()
            };
            let order = commit.order.as_ref().map(Message::encode_to_vec).filter(|_| length % 3 == 0);
            for kind in [command::Kind::CommitOrder(commit), command::Kind::CreateItems(CreateItems::default())] {
                let principal = Some(Principal { kind: 1, id: "shop".into() });
                let command = Command { principal, request_id: "r".into(), request_hash: vec![1], kind: Some(kind) };
                let place = encoder.put(command.clone(), order.as_deref(), &mut bytes);
                assert_eq!(bytes[place], command.encode_to_vec());
                commands.push(command);
            }
        }
        assert_eq!(bytes, LogEntry { commands, ..LogEntry::default() }.encode_to_vec());
    }
}
