//! Pagination: page sizes, and opaque tokens that hold the key after which the next page begins.
//!
//! A token names the kind of list that issued it, so that other lists refuse it.

use std::fmt::Display;
use std::str::FromStr;

use stockmesh_types::{Reason, Reject};

/// Page size when a request asks for 0.
pub const DEFAULT_PAGE_SIZE: usize = 100;
/// Largest page size.
pub const MAX_PAGE_SIZE: usize = 1000;

/// Separates the kind of list from the key. No kind contains this character.
const SEPARATOR: char = '\u{1f}';

/// The token of the page after `after`.
#[must_use]
pub fn encode_token(kind: &str, after: impl Display) -> String {
    hex::encode(format!("{kind}{SEPARATOR}{after}"))
}

/// Key after which the page begins; `None` for the empty token, which is the first page.
///
/// # Errors
/// [`Reason::InvalidPageToken`] for a token that this kind of list did not issue.
pub fn decode_token<T: FromStr>(kind: &str, token: &str) -> Result<Option<T>, Reject> {
    if token.is_empty() {
        return Ok(None);
    }
    let key = decode_text(token).and_then(|text| {
        let (given_kind, after) = text.split_once(SEPARATOR)?;
        if given_kind == kind { after.parse().ok() } else { None }
    });
    key.map(Some).ok_or_else(|| {
        Reject::new(
            Reason::InvalidPageToken,
            "the page token is not one that this list gave: take it from next_page_token, or leave it empty to begin anew",
        )
        .field("page_token")
    })
}

fn decode_text(token: &str) -> Option<String> {
    // Far longer than any key: nobody makes us parse megabytes.
    if token.len() > 2048 { None } else { String::from_utf8(hex::decode(token).ok()?).ok() }
}

/// Resolves a requested page size. 0 means [`DEFAULT_PAGE_SIZE`]; larger sizes are capped at [`MAX_PAGE_SIZE`].
///
/// # Errors
/// [`Reason::InvalidValue`] when it is negative.
pub fn page_size(wanted: i32) -> Result<usize, Reject> {
    match usize::try_from(wanted) {
        Ok(0) => Ok(DEFAULT_PAGE_SIZE),
        Ok(size) => Ok(size.min(MAX_PAGE_SIZE)),
        Err(_) => Err(Reject::new(Reason::InvalidValue, format!("page_size is {wanted}; it is 0 to {MAX_PAGE_SIZE}"))
            .field("page_size")),
    }
}

/// Reads a list to its end, and returns the field `$rows` of all its pages. `$page` fetches the page that the token names. It runs in the calling
/// function, so `.await` and `?` work in it: `all_pages!(nodes, |page_token| list(ListNodesRequest { page_size, page_token }).await?)`.
#[macro_export]
macro_rules! all_pages {
    ($rows:ident, |$token:ident| $page:expr) => {{
        let (mut rows, mut $token) = (Vec::new(), String::new());
        loop {
            let page = $page;
            rows.extend(page.$rows);
            $token = page.next_page_token;
            if $token.is_empty() {
                break rows;
            }
        }
    }};
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_read_past_an_empty_page_to_its_end() {
        struct Page {
            numbers: Vec<u32>,
            next_page_token: String,
        }
        let page = |token: String| match token.as_str() {
            "" => Page { numbers: vec![1, 2], next_page_token: "second".into() },
            "second" => Page { numbers: Vec::new(), next_page_token: "third".into() },
            _ => Page { numbers: vec![3], next_page_token: String::new() },
        };
        assert_eq!(all_pages!(numbers, |token| page(token)), [1, 2, 3]);
    }

    #[test]
    fn tokens_come_back_and_belong_to_their_list() {
        let token = encode_token("orders", "ORD/ä-1");
        assert_eq!(decode_token::<String>("orders", &token).unwrap().as_deref(), Some("ORD/ä-1"));
        assert_eq!(decode_token::<u64>("tasks", &encode_token("tasks", 42_u64)).unwrap(), Some(42));
        assert_eq!(decode_token::<u64>("tasks", "").unwrap(), None);
        let numbers_wanted = encode_token("tasks", "no number");
        for (kind, wrong) in [
            ("items", token.as_str()),
            ("tasks", numbers_wanted.as_str()),
            ("tasks", "abc"),
            ("tasks", "zz"),
            ("tasks", "€€"),
            ("tasks", "+1+1"),
            ("tasks", "7461736b73"),
            ("tasks", &"ff".repeat(4000)),
        ] {
            let reject = decode_token::<u64>(kind, wrong).unwrap_err();
            assert_eq!((reject.reason, reject.field.as_str()), (Reason::InvalidPageToken, "page_token"), "{wrong}");
        }
    }

    #[test]
    fn page_sizes() {
        let cases = [(0, Some(100)), (1, Some(1)), (1000, Some(1000)), (1001, Some(1000)), (-1, None)];
        for (wanted, expected) in cases {
            assert_eq!(page_size(wanted).ok(), expected, "{wanted}");
        }
        assert_eq!(page_size(i32::MIN).unwrap_err().reason, Reason::InvalidValue);
    }
}
