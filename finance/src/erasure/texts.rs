//! Finds the free texts in an encoded feed entry, and masks them. A masked text has the same length in bytes and in characters, so its entry decodes
//! and passes every limit as before.
//!
//! Must not know: whose texts are erased.

use std::sync::LazyLock;

use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use prost_reflect::{DescriptorPool, Kind as FieldKind, MessageDescriptor};

static ENTRY: LazyLock<MessageDescriptor> = LazyLock::new(|| {
    let contract = DescriptorPool::decode(stockmesh_proto::FILE_DESCRIPTOR_SET).ok();
    let body = contract.and_then(|contract| contract.get_message_by_name("stockmesh.feed.v1.EntryBody"));
    body.expect("the descriptors are those of this build")
});

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A reason or a note. No posting depends on it.
    Note,
    /// Of a bank line. The ids in it decide what the line is matched with.
    Bank,
    /// Of a rule for bank lines.
    Rule,
    /// A finding of a close, which may quote a bank line.
    Finding,
    /// A billing detail by which other texts may name the customer.
    Identity,
    /// Any other billing detail but the country.
    Billing,
}

pub(super) struct Text {
    pub kind: Kind,
    /// Its line of a bank statement, from 1; 0: none.
    pub line: u32,
    /// Its first byte in the body.
    pub offset: usize,
    pub value: String,
}

/// An entry's texts, and their subject.
#[derive(Default)]
pub(super) struct Content<'a> {
    pub texts: Vec<Text>,
    pub customers: Vec<&'a str>,
    pub orders: Vec<&'a str>,
    pub till_sales: Vec<&'a str>,
    line: u32,
}

impl<'a> Content<'a> {
    pub(super) fn of(body: &'a [u8]) -> Self {
        let mut content = Self::default();
        // The body was decoded when it arrived.
        let _ = content.read(&ENTRY, body, 0);
        content
    }

    fn read(&mut self, message: &MessageDescriptor, bytes: &'a [u8], offset: usize) -> Option<()> {
        let mut rest = bytes;
        while !rest.is_empty() {
            let (tag, wire_type) = decode_key(&mut rest).ok()?;
            let Some(field) = message.get_field(tag).filter(|_| wire_type == WireType::LengthDelimited) else {
                skip_field(wire_type, tag, &mut rest, DecodeContext::default()).ok()?;
                continue;
            };
            let length = usize::try_from(decode_varint(&mut rest).ok()?).ok()?;
            let (offset, value) = (offset + bytes.len() - rest.len(), rest.split_off(..length)?);
            match field.kind() {
                FieldKind::Message(inner) => {
                    self.line += u32::from(inner.name() == "BankLine");
                    let (orders, texts) = (self.orders.len(), self.texts.len());
                    self.read(&inner, value, offset)?;
                    // Beside an order, the reference is the provider's id of the payment.
                    if inner.name() == "PayoutLine" && self.orders.len() > orders {
                        self.texts.truncate(texts);
                    }
                }
                FieldKind::String => self.note((message.name(), field.name()), offset, str::from_utf8(value).ok()?),
                _ => {}
            }
        }
        Some(())
    }

    fn note(&mut self, field: (&str, &str), offset: usize, value: &'a str) {
        let kind = match field {
            (_, "customer" | "customer_id") => return self.customers.push(value),
            (_, "order_id") => return self.orders.push(value),
            (_, "sale_id") => return self.till_sales.push(value),
            // Codes that programs read.
            ("RefundDecided" | "SaleRefundJudged", _) | ("CustomerDetails", "country_code") => return,
            ("BankLine", "reference" | "text") => Kind::Bank,
            ("BankRule", "text") => Kind::Rule,
            ("CustomerDetails", "name" | "street" | "email") => Kind::Identity,
            ("CustomerDetails", _) => Kind::Billing,
            (_, "details") => Kind::Finding,
            (_, "note" | "reason" | "override_reason" | "waiver_reason")
            | ("StockAdjusted" | "StockMoved" | "StockWrittenOff" | "PayoutLine", "reference") => Kind::Note,
            _ => return,
        };
        if masked(value, &[]) != value {
            self.texts.push(Text { kind, line: self.line, offset, value: value.to_owned() });
        }
    }
}

/// Masks a text, except the blanks around it and the `kept` slices of it.
pub(super) fn masked(text: &str, kept: &[&str]) -> String {
    let is_within = |part: &str, at: usize| part.as_bytes().as_ptr_range().contains(&text[at..].as_ptr());
    let mask = |(at, letter): (usize, char)| {
        let stays = !is_within(text.trim(), at) || kept.iter().any(|part| is_within(part, at));
        if stays { letter } else { ['*', '·', '•', '🞄'][letter.len_utf8() - 1] }
    };
    text.char_indices().map(mask).collect()
}
