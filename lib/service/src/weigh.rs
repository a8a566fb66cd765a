//! Counts the lists of a request before it is parsed, and estimates the memory that parsing takes.
//!
//! An empty line of an order has two or three bytes on the wire, and several hundred in memory. So a limit on bytes bounds nothing. A count stops
//! where the request is malformed, because its parser stops there too.
//!
//! Must not know: the meaning of requests. Each method has its own, lower limits; only that of an order is known here, since any shop sends those.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use prost_reflect::{DescriptorPool, Kind, MessageDescriptor, MethodDescriptor};
use stockmesh_types::limits::ORDER_LINES;
use stockmesh_types::{Reason, Reject};

use crate::access::descriptor_sets;

/// The longest list that any method takes: products and prices of one change.
const MAX_LIST: usize = 100_000;
/// Objects and entries of lists in a request: more than 4 MiB of JSON, or 32 MiB of a product change, can put to use.
const MAX_JSON_ENTRIES: usize = 500_000;
const MAX_MESSAGE_ENTRIES: usize = 3_000_000;
/// Memory of an entry, with its copies. JSON is parsed into a tree, and then into a message.
const JSON_ENTRY_BYTES: usize = 1_024;
const JSON_FIELD_BYTES: usize = 128;
const MESSAGE_ENTRY_BYTES: usize = 256;
/// Copies of a request's texts.
const COPIES: usize = 3;
/// Neither parser goes deeper.
const MAX_DEPTH: usize = 128;
/// A message up to this length is not counted: it is assumed to hold all the entries that fit.
const SHORT_BYTES: usize = 1_024;

static CONTRACT: LazyLock<DescriptorPool> = LazyLock::new(|| {
    stockmesh_json::contract(&descriptor_sets().concat()).expect("the descriptors are those of this build")
});

/// Refuses a list by its length so far. `owner` names the object that holds it.
fn check_list(owner: &[u8], list: &[u8], length: usize) -> Result<(), Reject> {
    if length > ORDER_LINES && owner.eq_ignore_ascii_case(b"order") {
        let list = String::from_utf8_lossy(list);
        let message = format!("an order holds at most {ORDER_LINES} {list}");
        return Err(Reject::new(Reason::TooManyLines, message).field(format!("order.{list}")));
    }
    if length > MAX_LIST {
        let list = String::from_utf8_lossy(list);
        let message = format!("the list \"{list}\" has more than {MAX_LIST} entries: split the request");
        return Err(Reject::new(Reason::TooManyLines, message));
    }
    Ok(())
}

fn too_many(limit: usize) -> Reject {
    Reject::new(
        Reason::TooManyLines,
        format!("the request has more than {limit} objects and entries of lists: split it"),
    )
}

/// Estimates the bytes of memory for a JSON text.
///
/// # Errors
/// `TOO_MANY_LINES`, with the limit.
pub fn json(text: &[u8]) -> Result<usize, Reject> {
    // Open objects and lists: the name of each, and the length of a list.
    let mut open: Vec<(&[u8], Option<usize>)> = Vec::new();
    let (mut entries, mut fields, mut at, mut last_string) = (0_usize, 0_usize, 0_usize, &text[..0]);
    while at < text.len() && open.len() <= MAX_DEPTH {
        match text[at] {
            b'"' => {
                let from = at + 1;
                at = from;
                while at < text.len() && text[at] != b'"' {
                    at += if text[at] == b'\\' { 2 } else { 1 };
                }
                last_string = &text[from..at.min(text.len())];
            }
            b'[' => {
                entries += 1;
                open.push((last_string, Some(1)));
            }
            b'{' => {
                // In a list it is counted already.
                entries += usize::from(!matches!(open.last(), Some((_, Some(_)))));
                open.push((last_string, None));
            }
            b']' | b'}' => {
                open.pop();
            }
            b':' => fields += 1,
            b',' => {
                if let [outer @ .., (name, Some(length))] = &mut open[..] {
                    entries += 1;
                    *length += 1;
                    check_list(outer.last().map_or(&text[..0], |(owner, _)| *owner), name, *length)?;
                }
            }
            _ => {}
        }
        if entries > MAX_JSON_ENTRIES {
            return Err(too_many(MAX_JSON_ENTRIES));
        }
        at += 1;
    }
    Ok(entries * JSON_ENTRY_BYTES + fields * JSON_FIELD_BYTES + text.len() * COPIES)
}

/// Estimates the bytes of memory for an encoded request of the method at `path` (`package.Service/Method`).
///
/// # Errors
/// `TOO_MANY_LINES`, with the limit.
pub fn message(path: &str, bytes: &[u8]) -> Result<usize, Reject> {
    let mut entries = 0;
    if bytes.len() <= SHORT_BYTES {
        entries = bytes.len() / 2;
    } else if let Some(method) = method_of(path) {
        count(&method.input(), bytes, &mut Lengths::default(), &mut entries, 0)?;
    }
    Ok(entries * MESSAGE_ENTRY_BYTES + bytes.len() * COPIES)
}

pub(crate) fn method_of(path: &str) -> Option<MethodDescriptor> {
    let (service, name) = path.split_once('/')?;
    let service = CONTRACT.get_service_by_name(service)?;
    service.methods().find(|method| method.name() == name)
}

/// The lists of a message so far, by field number. A nested message that is sent twice is merged, so its lists add up.
#[derive(Default)]
struct Lengths(BTreeMap<u32, (usize, Lengths)>);

/// Takes the next field: its number, and its content if it has a length.
fn next_field<'a>(bytes: &mut &'a [u8]) -> Option<(u32, Option<&'a [u8]>)> {
    if bytes.is_empty() {
        return None;
    }
    let (number, wire_type) = decode_key(bytes).ok()?;
    if wire_type != WireType::LengthDelimited {
        skip_field(wire_type, number, bytes, DecodeContext::default()).ok()?;
        return Some((number, None));
    }
    let length = usize::try_from(decode_varint(bytes).ok()?).ok()?;
    let all: &'a [u8] = bytes;
    let (content, rest) = all.split_at_checked(length)?;
    *bytes = rest;
    Some((number, Some(content)))
}

fn count(
    of: &MessageDescriptor,
    mut bytes: &[u8],
    lengths: &mut Lengths,
    entries: &mut usize,
    depth: usize,
) -> Result<(), Reject> {
    while let Some((number, content)) = next_field(&mut bytes) {
        let Some(field) = of.get_field(number) else { continue };
        let (kind, is_list) = (field.kind(), field.is_list() || field.is_map());
        if !is_list && kind.as_message().is_none() {
            continue;
        }
        let added = match (&kind, content) {
            (Kind::Message(_) | Kind::String | Kind::Bytes, _) | (_, None) => 1,
            // Packed numbers. Each ends with a byte below 128.
            (_, Some(packed)) => packed.iter().filter(|byte| **byte < 0x80).count(),
        };
        let (length, merged) = lengths.0.entry(number).or_default();
        *length += added;
        *entries += added;
        check_list(of.name().as_bytes(), field.name().as_bytes(), *length)?;
        if *entries > MAX_MESSAGE_ENTRIES {
            return Err(too_many(MAX_MESSAGE_ENTRIES));
        }
        if let (Kind::Message(inner), Some(content)) = (&kind, content)
            && depth < MAX_DEPTH
        {
            let mut own = Lengths::default();
            count(inner, content, if is_list { &mut own } else { merged }, entries, depth + 1)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use stockmesh_proto::common::v1::{Order, OrderLine};
    use stockmesh_proto::desk::v1::PlaceOrderForCustomerRequest;

    use super::*;

    const PLACE: &str = "stockmesh.desk.v1.CustomerService/PlaceOrderForCustomer";

    fn list(entry: &str, length: usize) -> String {
        format!("[{}]", vec![entry; length].join(","))
    }

    #[test]
    fn json_is_refused_by_its_longest_list_and_by_all_its_entries() {
        for (owner, limit) in [("statement", MAX_LIST), ("order", ORDER_LINES)] {
            let text = |lines| format!(r#"{{"{owner}":{{"note":"\"[","lines":{}}}}}"#, list("{}", lines));
            assert!(json(text(limit).as_bytes()).unwrap() > limit * JSON_ENTRY_BYTES);
            assert!(json(text(limit + 1).as_bytes()).unwrap_err().message.contains(&format!(" {limit} ")));
        }
        assert_eq!(json(list(&list("0", 1_000), 500).as_bytes()), Err(too_many(MAX_JSON_ENTRIES)));
    }

    #[test]
    fn texts_and_malformed_json_are_left_to_the_parser() {
        let file = format!(r#"{{"file":"{}"}}"#, list("{}", 2 * MAX_LIST));
        assert_eq!(json(file.as_bytes()), Ok(JSON_ENTRY_BYTES + JSON_FIELD_BYTES + file.len() * COPIES));
        for text in ["", "\"", "\"\\", "]],}", "[".repeat(2 * MAX_JSON_ENTRIES).as_str()] {
            assert!(json(text.as_bytes()).is_ok());
        }
    }

    #[test]
    fn a_message_is_refused_by_its_longest_list_even_if_that_comes_in_parts() {
        let request = |lines| {
            let order = Order { lines: vec![OrderLine::default(); lines], ..Order::default() };
            PlaceOrderForCustomerRequest { order: Some(order), ..Default::default() }.encode_to_vec()
        };
        let longest = request(ORDER_LINES);
        assert!(message(PLACE, &longest).unwrap() > ORDER_LINES * MESSAGE_ENTRY_BYTES);
        assert!(message(PLACE, &longest[..longest.len() - 1]).is_ok());
        assert_eq!(message(PLACE, &[longest, request(1)].concat()).unwrap_err().field, "order.lines");
    }

    #[test]
    fn a_text_that_looks_like_a_list_is_not_counted() {
        let review_note = "\n\0".repeat(2 * MAX_LIST);
        let request = PlaceOrderForCustomerRequest { review_note, ..Default::default() }.encode_to_vec();
        assert_eq!(message(PLACE, &request), Ok(request.len() * COPIES));
    }
}
