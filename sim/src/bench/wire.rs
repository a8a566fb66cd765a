//! Writes and reads the messages of an order stream without building them, because the load generator shares its processors with the replicas.
//!
//! The tests of [`super::stream`] compare these bytes with the generated code's.

use bytes::{Buf as _, BufMut as _, Bytes};
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint, int64, sint32};
use stockmesh_proto::common::v1::{Order, OrderLine, Place};
use stockmesh_proto::coordinator::v1::RefusedOrder;
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

use super::group::COUNTRY;

/// Field numbers, in the order of their nesting: from `PlaceOrdersRequest` down to `StockKey`.
const REQUESTS: u32 = 1;
const ORDER: u32 = 1;
const ORDER_ID: u32 = 1;
const SHIP_TO: u32 = 5;
const LATITUDE: u32 = 3;
const LONGITUDE: u32 = 4;
const LINES: u32 = 7;
const STOCK_KEY: u32 = 2;
const ITEM: u32 = 1;
const QUANTITY: u32 = 3;

/// Room for an order, and for each of its lines.
const ORDER_BYTES: usize = 80;
const LINE_BYTES: usize = 32;

/// Writes a `PlaceOrdersRequest`. The fields that all its orders share are encoded once.
pub(super) struct OrdersWriter {
    bytes: Vec<u8>,
    after_id: Vec<u8>,
    country: Vec<u8>,
    before_lines: Vec<u8>,
    lines: Vec<SharedLine>,
    after_lines: Vec<u8>,
}

struct SharedLine {
    number: Vec<u8>,
    after_item: Vec<u8>,
    after_quantity: Vec<u8>,
}

impl OrdersWriter {
    /// `blank` has the shared fields.
    pub fn new(blank: &Order, orders: usize) -> Self {
        let Order { channel, placed_time_ms, customer, currency_code, lines, shortage_policy, payment_terms, .. } =
            blank.clone();
        let shared = |OrderLine { line, stock_key, price, .. }| SharedLine {
            number: OrderLine { line, ..OrderLine::default() }.encode_to_vec(),
            after_item: stock_key.unwrap_or_default().encode_to_vec(),
            after_quantity: OrderLine { price, ..OrderLine::default() }.encode_to_vec(),
        };
        Self {
            bytes: Vec::with_capacity(orders * (ORDER_BYTES + lines.len() * LINE_BYTES)),
            after_id: Order { channel, placed_time_ms, customer, ..Order::default() }.encode_to_vec(),
            country: Place { country_code: COUNTRY.into(), ..Place::default() }.encode_to_vec(),
            before_lines: Order { currency_code, ..Order::default() }.encode_to_vec(),
            lines: lines.into_iter().map(shared).collect(),
            after_lines: Order { shortage_policy, payment_terms, ..Order::default() }.encode_to_vec(),
        }
    }

    /// Adds an order. `draw` gives the item and the quantity of each line.
    pub fn add<'a>(&mut self, id: &str, (latitude, longitude): (i32, i32), mut draw: impl FnMut() -> (&'a str, i64)) {
        let Self { bytes, after_id, country, before_lines, lines, after_lines } = self;
        let order = |to: &mut Vec<u8>| {
            nested(ORDER_ID, to, |to| to.extend_from_slice(id.as_bytes()));
            to.extend_from_slice(after_id);
            nested(SHIP_TO, to, |to| {
                to.extend_from_slice(country);
                sint32::encode(LATITUDE, &latitude, to);
                sint32::encode(LONGITUDE, &longitude, to);
            });
            to.extend_from_slice(before_lines);
            for line in lines.iter() {
                nested(LINES, to, |to| line.write(draw(), to));
            }
            to.extend_from_slice(after_lines);
        };
        nested(REQUESTS, bytes, |to| nested(ORDER, to, order));
    }

    pub fn into_bytes(self) -> Vec<u8> {
        self.bytes
    }
}

impl SharedLine {
    fn write(&self, (item, quantity): (&str, i64), to: &mut Vec<u8>) {
        to.extend_from_slice(&self.number);
        nested(STOCK_KEY, to, |to| {
            nested(ITEM, to, |to| to.extend_from_slice(item.as_bytes()));
            to.extend_from_slice(&self.after_item);
        });
        int64::encode(QUANTITY, &quantity, to);
        to.extend_from_slice(&self.after_quantity);
    }
}

/// Writes a text or a message as a field. Its length is set afterwards, and usually takes one byte.
fn nested(field: u32, to: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    encode_key(field, WireType::LengthDelimited, to);
    let at = to.len();
    to.push(0);
    write(to);
    let length = to.len() - at - 1;
    if length < 0x80 {
        to[at] = length as u8;
    } else {
        let mut varint = Vec::new();
        encode_varint(length as u64, &mut varint);
        to.splice(at..=at, varint);
    }
}

/// A `PlaceOrdersResponse` whose texts stay in the received bytes.
#[derive(Message)]
pub(super) struct Outcomes {
    #[prost(message, repeated, tag = "1")]
    pub outcomes: Vec<Outcome>,
}

/// An `OrderOutcome`.
#[derive(Message)]
pub(super) struct Outcome {
    #[prost(bytes = "bytes", tag = "1")]
    pub order_id: Bytes,
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub placed: Option<Bytes>,
    #[prost(message, optional, boxed, tag = "3")]
    pub refused: Option<Box<RefusedOrder>>,
}

/// Sends encoded requests, and receives [`Outcomes`].
pub(super) struct StreamCodec;

impl Codec for StreamCodec {
    type Encode = Vec<u8>;
    type Decode = Outcomes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for StreamCodec {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, request: Vec<u8>, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&request);
        Ok(())
    }
}

impl Decoder for StreamCodec {
    type Item = Outcomes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Outcomes>, Status> {
        let outcomes = Outcomes::decode(buffer.copy_to_bytes(buffer.remaining()));
        outcomes.map(Some).map_err(|error| Status::internal(error.to_string()))
    }
}
