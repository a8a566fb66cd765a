//! Byte encoding of records: integers, and length-prefixed texts and byte strings.
//!
//! Snapshots, records evicted to disk and the digest share this encoding. No tags and no optional parts: a changed layout is a new version.

use std::sync::Arc;

use stockmesh_proto::entry::Head;
use stockmesh_types::ChainHash;

/// Encoding of integers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Integers {
    /// Fixed width, big-endian. The first release reads only these.
    #[default]
    Fixed,
    /// Protobuf's varints, because most counters of a record are zero. A `u32` is stored plus one, so the end of a list takes one byte too.
    Short,
}

/// Writes values.
#[derive(Default)]
pub(crate) struct Writer {
    pub bytes: Vec<u8>,
    integers: Integers,
}

impl Writer {
    /// Appends to `bytes`.
    pub fn new(integers: Integers, bytes: Vec<u8>) -> Self {
        Self { bytes, integers }
    }
    pub fn u8(&mut self, value: u8) {
        self.bytes.push(value);
    }
    #[inline]
    fn integer<const N: usize>(&mut self, fixed: [u8; N], mut short: u64) {
        if self.integers == Integers::Fixed {
            return self.bytes.extend_from_slice(&fixed);
        }
        while short >= 0x80 {
            self.bytes.push(short as u8 | 0x80);
            short >>= 7;
        }
        self.bytes.push(short as u8);
    }
    #[inline]
    pub fn u32(&mut self, value: u32) {
        self.integer(value.to_be_bytes(), value.wrapping_add(1).into());
    }
    #[inline]
    pub fn u64(&mut self, value: u64) {
        self.integer(value.to_be_bytes(), value);
    }
    #[inline]
    pub fn i64(&mut self, value: i64) {
        self.u64(value.cast_unsigned());
    }
    /// Writes a record's counters. Usually each takes one byte.
    #[inline]
    pub fn counters<const N: usize>(&mut self, values: [i64; N]) {
        if self.integers == Integers::Short && values.iter().fold(0, |all, value| all | value) >> 7 == 0 {
            return self.bytes.extend_from_slice(&values.map(|value| value as u8));
        }
        values.into_iter().for_each(|value| self.i64(value));
    }
    /// Writes fixed-width `u64` at once.
    pub fn words(&mut self, values: &[u64]) {
        self.bytes.extend(values.iter().flat_map(|value| value.to_be_bytes()));
    }
    pub fn len(&mut self, value: usize) {
        self.u64(value as u64);
    }
    pub fn array(&mut self, value: &[u8]) {
        self.bytes.extend_from_slice(value);
    }
    pub fn slice(&mut self, value: &[u8]) {
        self.len(value.len());
        self.array(value);
    }
    pub fn head(&mut self, head: Head) {
        let Head { seq, hash } = head;
        self.u64(seq);
        self.array(&hash.0);
    }
}

/// Reads the values of a [`Writer`]; an error states the reason.
pub(crate) struct Reader<'a> {
    bytes: &'a [u8],
    integers: Integers,
}

/// Reason why a record can't be read.
pub(crate) type Wrong = String;

impl<'a> Reader<'a> {
    pub fn new(bytes: &'a [u8]) -> Self {
        Self::of(Integers::Fixed, bytes)
    }
    pub fn of(integers: Integers, bytes: &'a [u8]) -> Self {
        Self { bytes, integers }
    }
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }
    /// The bytes that `read` consumes.
    pub fn taken_by<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T, Wrong>) -> Result<&'a [u8], Wrong> {
        let before = self.bytes;
        read(self)?;
        Ok(&before[..before.len() - self.bytes.len()])
    }
    fn take(&mut self, length: usize) -> Result<&'a [u8], Wrong> {
        let (head, tail) = self.bytes.split_at_checked(length).ok_or("it ends within a record")?;
        self.bytes = tail;
        Ok(head)
    }
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], Wrong> {
        self.take(N)?.try_into().map_err(|_| "it ends within a record".to_owned())
    }
    pub fn u8(&mut self) -> Result<u8, Wrong> {
        Ok(self.array::<1>()?[0])
    }
    pub fn flag(&mut self) -> Result<bool, Wrong> {
        match self.u8()? {
            0 => Ok(false),
            1 => Ok(true),
            other => Err(format!("{other} is no flag")),
        }
    }
    pub fn u32(&mut self) -> Result<u32, Wrong> {
        if self.integers == Integers::Fixed {
            return self.array().map(u32::from_be_bytes);
        }
        let short = self.u64()?;
        u32::try_from(short).map(|short| short.wrapping_sub(1)).map_err(|_| format!("{short} has more than 32 bits"))
    }
    pub fn u64(&mut self) -> Result<u64, Wrong> {
        match self.integers {
            Integers::Fixed => self.array().map(u64::from_be_bytes),
            Integers::Short => prost::encoding::decode_varint(&mut self.bytes).map_err(|error| error.to_string()),
        }
    }
    pub fn i64(&mut self) -> Result<i64, Wrong> {
        self.u64().map(u64::cast_signed)
    }
    /// Reads `count` fixed-width `u64` at once.
    pub fn words(&mut self, count: u64) -> Result<impl Iterator<Item = u64> + use<'a>, Wrong> {
        let length = usize::try_from(count.saturating_mul(8)).map_err(|_| "a length is beyond this machine")?;
        Ok(self.take(length)?.as_chunks().0.iter().copied().map(u64::from_be_bytes))
    }
    pub fn slice(&mut self) -> Result<&'a [u8], Wrong> {
        let length = usize::try_from(self.u64()?).map_err(|_| "a length is beyond this machine")?;
        self.take(length)
    }
    pub fn text(&mut self) -> Result<&'a str, Wrong> {
        std::str::from_utf8(self.slice()?).map_err(|error| error.to_string())
    }
    pub fn shared_text(&mut self) -> Result<Arc<str>, Wrong> {
        self.text().map(Arc::from)
    }
    pub fn head(&mut self) -> Result<Head, Wrong> {
        Ok(Head { seq: self.u64()?, hash: ChainHash(self.array()?) })
    }
}

/// A record that a snapshot holds.
pub(crate) trait Saved: Sized {
    fn write(&self, to: &mut Writer);
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong>;
}

impl Saved for u32 {
    fn write(&self, to: &mut Writer) {
        to.u32(*self);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        from.u32()
    }
}

impl Saved for Arc<str> {
    fn write(&self, to: &mut Writer) {
        to.slice(self.as_bytes());
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        from.shared_text()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_of_every_length_come_back_and_a_cut_is_noticed() {
        let edges = (0..64).map(|bits| 1_u64 << bits).flat_map(|edge| [edge - 1, edge, edge.wrapping_neg()]);
        for (edge, integers) in edges.flat_map(|edge| [(edge, Integers::Fixed), (edge, Integers::Short)]) {
            let values = (edge as u32, edge, edge.cast_signed());
            let mut to = Writer::new(integers, Vec::new());
            to.u32(values.0);
            to.u64(values.1);
            to.i64(values.2);
            let read = |length: usize| {
                let mut from = Reader::of(integers, &to.bytes[..length]);
                Ok::<_, Wrong>((from.u32()?, from.u64()?, from.i64()?))
            };
            assert_eq!(read(to.bytes.len()), Ok(values), "{integers:?}");
            assert!((0..to.bytes.len()).all(|length| read(length).is_err()), "{edge} {integers:?}");
        }
    }

    #[test]
    fn counters_are_written_like_single_integers() {
        for integers in [Integers::Fixed, Integers::Short] {
            for values in [[0, 1, 127], [0, 128, 0], [-1, 0, 0], [5, 0, i64::MIN], [256, 0, 0]] {
                let [mut together, mut single] = [(); 2].map(|()| Writer::new(integers, Vec::new()));
                together.counters(values);
                values.into_iter().for_each(|value| single.i64(value));
                assert_eq!(together.bytes, single.bytes, "{values:?}");
            }
        }
    }

    #[test]
    fn short_integers_keep_their_stored_form() {
        let mut to = Writer::new(Integers::Short, Vec::new());
        to.u32(crate::records::NONE);
        to.u32(0);
        to.i64(0);
        to.u64(300);
        assert_eq!(to.bytes, [0, 1, 0, 0xac, 2]);
        let wide = Reader::of(Integers::Short, &[0x80, 0x80, 0x80, 0x80, 0x10]).u32();
        assert_eq!(wide, Err("4294967296 has more than 32 bits".to_owned()));
    }
}
