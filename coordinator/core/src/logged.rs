//! Reads orders directly from the log's bytes.
//!
//! Every replica applies every order and needs few of its fields. The state, nodes and finance get the logged bytes. Messages are decoded
//! only on request, because decoding and re-encoding every order was the largest cost of applying it.
//!
//! Field numbers are those of `log.proto`, `order.proto` and `identity.proto`; a test compares this reader with the generated decoder.
//! Other fields are skipped, and stay in the bytes.
//! Must not know: the state, the effect of an order.

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::mem::take;
use std::ops::Range;

use prost::Message;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::SourcingCost;
use stockmesh_proto::raft::v1::{Command, CommitOrder, LogEntry, Promise};
use stockmesh_types::{Grade, Quantity, StockKey};

use crate::fault::Fault;

/// The bytes are not a message of the expected kind. The generated decoder gives the reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Unread;

/// The fields of an encoded message, one after the other.
struct Fields<'a>(&'a [u8]);

/// The value of a field.
#[derive(Clone, Copy)]
enum Value<'a> {
    Number(u64),
    Bytes(&'a [u8]),
    /// A fixed-width value; no message here has one.
    Fixed,
}

impl<'a> Fields<'a> {
    #[inline(always)]
    fn number(&mut self) -> Result<u64, Unread> {
        if let [byte @ 0..0x80, rest @ ..] = self.0 {
            self.0 = rest;
            return Ok(u64::from(*byte));
        }
        let mut number = 0;
        for (shift, byte) in (0..64).step_by(7).zip(self.0) {
            number |= u64::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                self.0 = &self.0[shift / 7 + 1..];
                return Ok(number);
            }
        }
        Err(Unread)
    }

    fn take(&mut self, length: u64) -> Result<&'a [u8], Unread> {
        let length = usize::try_from(length).map_err(|_| Unread)?;
        let (taken, rest) = self.0.split_at_checked(length).ok_or(Unread)?;
        self.0 = rest;
        Ok(taken)
    }

    /// The next field's number and value.
    #[inline(always)]
    fn next(&mut self) -> Result<Option<(u64, Value<'a>)>, Unread> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let key = self.number()?;
        let value = match key & 7 {
            0 => Value::Number(self.number()?),
            1 => self.take(8).map(|_| Value::Fixed)?,
            2 => {
                let length = self.number()?;
                Value::Bytes(self.take(length)?)
            }
            5 => self.take(4).map(|_| Value::Fixed)?,
            _ => return Err(Unread),
        };
        Ok(Some((key >> 3, value)))
    }
}

fn text(bytes: &[u8]) -> Result<&str, Unread> {
    std::str::from_utf8(bytes).map_err(|_| Unread)
}

/// Truncates to 32 bits as the generated decoder does.
#[allow(clippy::cast_possible_truncation)]
fn short(number: u64) -> u32 {
    number as u32
}

/// A stock key of an order line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyParts<'a> {
    pub item: &'a str,
    pub grade: i32,
    pub owner: &'a str,
    pub shelf_life_class: &'a str,
}

impl<'a> KeyParts<'a> {
    fn read(bytes: &'a [u8]) -> Result<Self, Unread> {
        let (mut key, mut fields) = (Self::default(), Fields(bytes));
        while let Some((field, value)) = fields.next()? {
            match (field, value) {
                (1, Value::Bytes(bytes)) => key.item = text(bytes)?,
                (2, Value::Number(grade)) => key.grade = short(grade).cast_signed(),
                (3, Value::Bytes(bytes)) => key.owner = text(bytes)?,
                (4, Value::Bytes(bytes)) => key.shelf_life_class = text(bytes)?,
                (1..=4, _) => return Err(Unread),
                _ => {}
            }
        }
        Ok(key)
    }

    /// Whether the key names the retailer's own new units, without a shelf-life class.
    pub fn is_plain(&self) -> bool {
        let is_new = matches!(wire::Grade::try_from(self.grade), Ok(wire::Grade::Unspecified | wire::Grade::New));
        is_new && self.owner.is_empty() && self.shelf_life_class.is_empty()
    }

    /// As a message.
    pub fn to_wire(self) -> wire::StockKey {
        let Self { item, grade, owner, shelf_life_class } = self;
        let (item, owner, shelf_life_class) = (item.to_owned(), owner.to_owned(), shelf_life_class.to_owned());
        wire::StockKey { item, grade, owner, shelf_life_class }
    }
}

impl<'a> From<&'a wire::StockKey> for KeyParts<'a> {
    fn from(key: &'a wire::StockKey) -> Self {
        let wire::StockKey { item, grade, owner, shelf_life_class } = key;
        Self { item, grade: *grade, owner, shelf_life_class }
    }
}

impl<'a> From<&'a StockKey> for KeyParts<'a> {
    fn from(key: &'a StockKey) -> Self {
        let StockKey { item, grade, owner, shelf_life_class } = key;
        let grade = match grade {
            Grade::New => wire::Grade::New,
            Grade::Refurbished => wire::Grade::Refurbished,
        };
        Self { item: item.as_str(), grade: grade.into(), owner, shelf_life_class }
    }
}

/// Fields of an order line that `apply` reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LineParts<'a> {
    pub line: u32,
    pub stock_key: Option<KeyParts<'a>>,
    pub quantity: Quantity,
    pub allow_substitution: bool,
    pub ship_group: u32,
    /// Dense index of `stock_key`, if a prefetch has found it. An index never changes.
    pub found_key: Option<u32>,
}

impl<'a> LineParts<'a> {
    fn read(bytes: &'a [u8]) -> Result<Self, Unread> {
        let (mut line, mut fields) = (Self::default(), Fields(bytes));
        while let Some((field, value)) = fields.next()? {
            match (field, value) {
                (1, Value::Number(number)) => line.line = short(number),
                (2, Value::Bytes(bytes)) => line.stock_key = Some(KeyParts::read(bytes)?),
                (3, Value::Number(quantity)) => line.quantity = quantity.cast_signed(),
                (50, Value::Number(allows)) => line.allow_substitution = allows != 0,
                (51, Value::Number(group)) => line.ship_group = short(group),
                (1..=3 | 50 | 51, _) => return Err(Unread),
                _ => {}
            }
        }
        Ok(line)
    }
}

/// The pickup node of encoded `DeliveryTerms`.
fn pickup_node(delivery: &[u8]) -> Result<&str, Unread> {
    let (mut node, mut fields) = ("", Fields(delivery));
    while let Some((field, value)) = fields.next()? {
        match (field, value) {
            (3, Value::Bytes(bytes)) => node = text(bytes)?,
            (3, _) => return Err(Unread),
            _ => {}
        }
    }
    Ok(node)
}

/// Whether an encoded order has charges besides its goods.
pub(crate) fn has_charges(order: &[u8]) -> bool {
    const CHARGES: u64 = 11;
    let mut fields = Fields(order);
    while let Ok(Some((field, _))) = fields.next() {
        if field == CHARGES {
            return true;
        }
    }
    false
}

/// The pickup node of an encoded order; empty if the order is shipped or unreadable.
pub(crate) fn pickup_of(order: &[u8]) -> &str {
    const DELIVERY: u64 = 10;
    let mut fields = Fields(order);
    while let Ok(Some((field, value))) = fields.next() {
        if let (DELIVERY, Value::Bytes(delivery)) = (field, value) {
            return pickup_node(delivery).unwrap_or_default();
        }
    }
    ""
}

/// Fields of an order that `apply` reads, and all of its bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OrderParts<'a> {
    pub encoded: &'a [u8],
    pub order_id: &'a str,
    pub channel: &'a str,
    pub customer: Option<&'a [u8]>,
    pub ship_to: Option<&'a [u8]>,
    pub lines: Vec<LineParts<'a>>,
    pub shortage_policy: i32,
    /// Pickup node; empty: the order is shipped.
    pub pickup_node: &'a str,
}

impl<'a> OrderParts<'a> {
    pub fn read(encoded: &'a [u8]) -> Result<Self, Unread> {
        Self::read_with(encoded, Vec::new())
    }

    /// Reads the lines into an empty buffer.
    #[inline]
    fn read_with(encoded: &'a [u8], lines: Vec<LineParts<'a>>) -> Result<Self, Unread> {
        let (mut order, mut fields) = (Self { encoded, lines, ..Self::default() }, Fields(encoded));
        while let Some((field, value)) = fields.next()? {
            match (field, value) {
                (1, Value::Bytes(bytes)) => order.order_id = text(bytes)?,
                (2, Value::Bytes(bytes)) => order.channel = text(bytes)?,
                (4, Value::Bytes(bytes)) => order.customer = Some(bytes),
                (5, Value::Bytes(bytes)) => order.ship_to = Some(bytes),
                (7, Value::Bytes(bytes)) => order.lines.push(LineParts::read(bytes)?),
                (8, Value::Number(policy)) => order.shortage_policy = short(policy).cast_signed(),
                (10, Value::Bytes(delivery)) => order.pickup_node = pickup_node(delivery)?,
                (1 | 2 | 4 | 5 | 7 | 8 | 10, _) => return Err(Unread),
                _ => {}
            }
        }
        Ok(order)
    }
}

/// A [`CommitOrder`] in parts.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct CommitParts<'a> {
    pub order: Option<OrderParts<'a>>,
    pub order_hash: &'a [u8],
    pub promises: Cow<'a, [Promise]>,
    /// Encoded; empty: none.
    pub sourcing: Cow<'a, [u8]>,
    pub incarnation: u32,
    pub reservation_id: &'a str,
    /// Reasons of the order's initial holds.
    pub holds: &'a [i32],
    /// Difference of its taxes from the tax rates; empty: none.
    pub tax_difference: &'a str,
}

fn promise(bytes: &[u8]) -> Result<Promise, Unread> {
    let (mut promise, mut fields) = (Promise::default(), Fields(bytes));
    while let Some((field, value)) = fields.next()? {
        match (field, value) {
            (1, Value::Number(line)) => promise.line = short(line),
            (2, Value::Number(node)) => promise.node_index = short(node),
            (3, Value::Number(quantity)) => promise.quantity = quantity.cast_signed(),
            _ => return Err(Unread),
        }
    }
    Ok(promise)
}

impl<'a> CommitParts<'a> {
    /// Replaces these parts, and reuses their buffers. Anything that is not known here is left to the generated decoder.
    fn read_over(&mut self, bytes: &'a [u8]) -> Result<(), Unread> {
        let mut lines = self.order.as_mut().map(|order| take(&mut order.lines)).unwrap_or_default();
        let mut promises = take(&mut self.promises).into_owned();
        lines.clear();
        promises.clear();
        *self = Self::default();
        let (commit, mut fields) = (self, Fields(bytes));
        while let Some((field, value)) = fields.next()? {
            match (field, value) {
                (1, Value::Bytes(bytes)) if commit.order.is_none() => {
                    commit.order = Some(OrderParts::read_with(bytes, take(&mut lines))?);
                }
                (2, Value::Bytes(bytes)) => commit.order_hash = bytes,
                (3, Value::Bytes(bytes)) => promises.push(promise(bytes)?),
                (4, Value::Bytes(bytes)) if commit.sourcing.is_empty() => commit.sourcing = Cow::Borrowed(bytes),
                (5, Value::Number(incarnation)) => commit.incarnation = short(incarnation),
                (6, Value::Bytes(bytes)) => commit.reservation_id = text(bytes)?,
                _ => return Err(Unread),
            }
        }
        commit.promises = Cow::Owned(promises);
        Ok(())
    }

    /// Parts of the decision that have a ship date. The other parts plan nothing, and are not decoded.
    pub fn dated_parts(&self) -> Result<Vec<SourcingCost>, Unread> {
        /// `SourcingSummary.chosen` and `SourcingCost.ship_date`.
        const CHOSEN: u64 = 1;
        const SHIP_DATE: u64 = 10;
        let (mut dated, mut fields) = (Vec::new(), Fields(&self.sourcing));
        while let Some((field, value)) = fields.next()? {
            let (CHOSEN, Value::Bytes(part)) = (field, value) else { continue };
            let mut of_part = Fields(part);
            while let Some((field, _)) = of_part.next()? {
                if field == SHIP_DATE {
                    dated.push(SourcingCost::decode(part).map_err(|_| Unread)?);
                    break;
                }
            }
        }
        Ok(dated)
    }

    /// Builds the parts from a decoded command and its encoded order.
    pub fn of(command: &'a CommitOrder, encoded: &'a [u8]) -> Result<Self, Unread> {
        let CommitOrder { order, order_hash, promises, sourcing, incarnation, reservation_id, holds, tax_difference } =
            command;
        Ok(Self {
            order: order.as_ref().map(|_| OrderParts::read(encoded)).transpose()?,
            order_hash,
            promises: Cow::Borrowed(promises),
            sourcing: Cow::Owned(sourcing.as_ref().map(Message::encode_to_vec).unwrap_or_default()),
            incarnation: *incarnation,
            reservation_id,
            holds,
            tax_difference,
        })
    }
}

/// A command of a log entry.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "most commands are orders")]
pub(crate) enum Logged<'a> {
    /// Accepts an order. The principal is encoded.
    Order { principal: Option<&'a [u8]>, commit: CommitParts<'a> },
    /// Any command of a decoded entry.
    Decoded(&'a Command),
    /// Any other command.
    Owned(Box<Command>),
}

impl Default for Logged<'_> {
    fn default() -> Self {
        Self::Order { principal: None, commit: CommitParts::default() }
    }
}

impl<'a> Logged<'a> {
    /// Replaces this command. An order reuses the buffers of an order.
    fn read_over(&mut self, bytes: &'a [u8]) -> Result<(), prost::DecodeError> {
        if self.read_order_over(bytes).is_err() {
            *self = Self::Owned(Box::new(Command::decode(bytes)?));
        }
        Ok(())
    }

    /// Fails if the command accepts no order, or has other fields too.
    fn read_order_over(&mut self, bytes: &'a [u8]) -> Result<(), Unread> {
        let (mut caller, mut encoded, mut fields) = (None, None, Fields(bytes));
        while let Some((field, value)) = fields.next()? {
            match (field, value) {
                (1, Value::Bytes(bytes)) if caller.is_none() => caller = Some(bytes),
                (14, Value::Bytes(bytes)) if encoded.is_none() => encoded = Some(bytes),
                _ => return Err(Unread),
            }
        }
        if !matches!(self, Self::Order { .. }) {
            *self = Self::default();
        }
        let (Self::Order { principal, commit }, Some(encoded)) = (self, encoded) else { return Err(Unread) };
        *principal = caller;
        commit.read_over(encoded)
    }
}

/// A command of a log entry, encoded or decoded.
#[derive(Debug)]
enum Source<'a> {
    Bytes(&'a [u8]),
    Decoded(&'a Command),
    Owned(Box<Command>),
}

/// A log entry, read in place.
#[derive(Debug)]
pub(crate) struct EntryParts<'a> {
    pub feature_level: u32,
    pub stamp_ms: i64,
    commands: Vec<Source<'a>>,
}

impl<'a> EntryParts<'a> {
    /// # Errors
    /// [`Fault::Undecodable`].
    pub fn read(index: u64, bytes: &'a [u8]) -> Result<Self, Fault> {
        let (mut entry, mut fields) = (Self { feature_level: 0, stamp_ms: 0, commands: Vec::new() }, Fields(bytes));
        loop {
            match fields.next() {
                Ok(Some((1, Value::Number(level)))) => entry.feature_level = short(level),
                Ok(Some((2, Value::Number(stamp_ms)))) => entry.stamp_ms = stamp_ms.cast_signed(),
                Ok(Some((5, Value::Bytes(bytes)))) => entry.commands.push(Source::Bytes(bytes)),
                Ok(Some((1 | 2 | 5, _))) | Err(Unread) => {
                    // No leader writes it. The generated decoder judges it.
                    let decoded = LogEntry::decode(bytes).map_err(|error| undecodable(index, &error))?;
                    let LogEntry { feature_level, stamp_ms, commands, .. } = decoded;
                    let commands = commands.into_iter().map(|command| Source::Owned(Box::new(command))).collect();
                    return Ok(Self { feature_level, stamp_ms, commands });
                }
                Ok(Some(_)) => {}
                Ok(None) => return Ok(entry),
            }
        }
    }

    /// Commands.
    pub fn len(&self) -> usize {
        self.commands.len()
    }

    /// Replaces `read` by the commands at these positions, and reuses its buffers.
    ///
    /// # Errors
    /// [`Fault::Undecodable`].
    pub fn read_commands<'b>(
        &'b self,
        index: u64,
        positions: Range<usize>,
        read: &mut Vec<Logged<'b>>,
    ) -> Result<(), Fault> {
        read.resize_with(positions.len(), Logged::default);
        for (source, command) in self.commands[positions].iter().zip(read) {
            match source {
                Source::Bytes(bytes) => command.read_over(bytes).map_err(|error| undecodable(index, &error))?,
                Source::Decoded(decoded) => *command = Logged::Decoded(decoded),
                Source::Owned(decoded) => *command = Logged::Decoded(decoded),
            }
        }
        Ok(())
    }
}

fn undecodable(index: u64, error: &prost::DecodeError) -> Fault {
    Fault::Undecodable { index, what: error.to_string() }
}

impl<'a> From<&'a LogEntry> for EntryParts<'a> {
    fn from(entry: &'a LogEntry) -> Self {
        let LogEntry { feature_level, stamp_ms, proposer: _, proposal: _, commands } = entry;
        let commands = commands.iter().map(Source::Decoded).collect();
        Self { feature_level: *feature_level, stamp_ms: *stamp_ms, commands }
    }
}
