//! Encodes and decodes the text of URLs, forms and cookies.

use hyper::HeaderMap;
use hyper::header::COOKIE;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// Decodes the percent-encoded text of URLs and forms.
#[must_use]
pub fn decoded(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned()
}

/// Percent-encodes text for a URL. Only letters, digits and `-._~` are left as they are.
#[must_use]
pub fn encoded(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Names and values of a form or query string, in order.
pub fn pairs(text: &str) -> impl Iterator<Item = (String, String)> {
    form_urlencoded::parse(text.as_bytes()).into_owned()
}

/// A cookie.
#[must_use]
pub fn cookie(headers: &HeaderMap, wanted: &str) -> Option<String> {
    let cookies = headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok());
    let mut pairs = cookies.flat_map(|value| value.split(';')).filter_map(|pair| pair.trim().split_once('='));
    pairs.find(|(name, _)| *name == wanted).map(|(_, value)| value.to_owned())
}

/// Whether a form comes from a page of the same host, according to the browser's headers.
#[must_use]
pub fn is_ours(headers: &HeaderMap) -> bool {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    if text("sec-fetch-site").is_some_and(|site| !matches!(site, "same-origin" | "none")) {
        return false;
    }
    let Some(origin) = text("origin") else { return true };
    let host = origin.split_once("://").map(|(_, host)| host);
    host.is_some() && host == text("host")
}

#[cfg(test)]
mod tests {
    use hyper::header::{HeaderName, HeaderValue};

    use super::*;

    #[test]
    fn text_comes_through_addresses_and_forms() {
        for text in ["A/1 ü+%", "50% off", "", "a&b=c", "\u{1f375}", "\u{1d}"] {
            let sent = format!("x=1&q={}", encoded(text));
            assert_eq!(pairs(&sent).nth(1).unwrap(), ("q".to_owned(), text.to_owned()));
        }
        assert_eq!(encoded("aZ9-._~ */ü"), "aZ9-._~%20%2A%2F%C3%BC");
        assert_eq!(decoded("a+b%2B%zz%+5"), "a b+%zz% 5");
        let loose: Vec<_> = pairs("a=1+2&b&%zz=%e2%82&a=3").collect();
        assert_eq!((loose[0].1.as_str(), loose[1].1.as_str(), loose[3].1.as_str()), ("1 2", "", "3"));
    }

    #[test]
    fn forms_of_other_sites_are_refused() {
        let headers = |pairs: &[(&'static str, &'static str)]| -> HeaderMap {
            let of = |(name, value): &(&'static str, &'static str)| {
                (HeaderName::from_static(name), HeaderValue::from_static(value))
            };
            pairs.iter().map(of).collect()
        };
        let host = ("host", "store.example");
        for (sent, ours) in [
            (vec![host], true),
            (vec![host, ("origin", "https://store.example")], true),
            (vec![host, ("origin", "https://elsewhere.example")], false),
            (vec![host, ("origin", "null")], false),
            (vec![host, ("sec-fetch-site", "cross-site")], false),
            (vec![host, ("sec-fetch-site", "same-origin")], true),
        ] {
            assert_eq!(is_ours(&headers(&sent)), ours, "{sent:?}");
        }
        let cookies = headers(&[("cookie", "a=b; session=xyz")]);
        assert_eq!((cookie(&cookies, "session").as_deref(), cookie(&cookies, "b")), (Some("xyz"), None));
    }
}
