//! Price signatures: the bytes that are signed for an order's lines, and the signature's text form.
//!
//! The signature covers items, quantities and the amounts that the customer owes. Taxes may be added later, and the order of lines does not matter.
//!
//! Must not know: signing keys.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use stockmesh_proto::common::v1::OrderLine;

use crate::compare::{listed_item, seen_minor};

/// Version of the signed bytes and of the text form.
const VERSION: &str = "1";

/// A signature and its expiry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signature {
    /// Expiry, in milliseconds since 1970-01-01T00:00:00Z.
    pub until_ms: i64,
    /// Ed25519 over [`signed`].
    pub bytes: Vec<u8>,
}

impl Signature {
    /// Parses the text form; `None`: the text is not a signature.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        let mut parts = text.split('.');
        let (VERSION, until, bytes, None) = (parts.next()?, parts.next()?, parts.next()?, parts.next()) else {
            return None;
        };
        Some(Self { until_ms: until.parse().ok()?, bytes: URL_SAFE_NO_PAD.decode(bytes).ok()? })
    }
}

impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{VERSION}.{}.{}", self.until_ms, URL_SAFE_NO_PAD.encode(&self.bytes))
    }
}

/// Bytes that are signed for these lines; `None`: the list has no prices for such goods.
#[must_use]
pub fn signed(channel: &str, currency_code: &str, until_ms: i64, lines: &[OrderLine]) -> Option<Vec<u8>> {
    let line = |line: &OrderLine| {
        let price = line.price.as_ref()?;
        let taxes = if price.taxes_inside { "inside" } else { "added" };
        Some(format!("{} {} {} {taxes}", listed_item(line)?, line.quantity, seen_minor(price, price.taxes_inside)))
    };
    let mut lines: Vec<String> = lines.iter().map(line).collect::<Option<_>>()?;
    lines.sort_unstable();
    // Neither items nor channels have blanks or line feeds.
    Some(
        format!("stockmesh-prices-{VERSION}\n{channel}\n{currency_code}\n{until_ms}\n{}", lines.join("\n"))
            .into_bytes(),
    )
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{LinePrice, StockKey, TaxLine, TaxRegime};
    use stockmesh_proto::prices::set_taxes;

    use super::*;

    fn line(item: &str, quantity: i64, sales_minor: i64) -> OrderLine {
        let price = Some(LinePrice { sales_minor, taxes_inside: true, ..LinePrice::default() });
        let stock_key = Some(StockKey { item: item.into(), ..StockKey::default() });
        OrderLine { line: 1, stock_key, quantity, price, ..OrderLine::default() }
    }

    #[test]
    fn the_text_comes_back() {
        let signature = Signature { until_ms: 1_798_070_400_000, bytes: (0..64).collect() };
        let text = signature.to_string();
        assert_eq!(Signature::read(&text), Some(signature));
        for wrong in ["", "1", "1.2", "2.5.AAAA", "1.x.AAAA", "1.5.!", &format!("{text}.x")] {
            assert_eq!(Signature::read(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn taxes_and_the_order_of_lines_change_nothing_and_all_else_does() {
        let of = |lines: &[OrderLine]| signed("web", "GBP", 5, lines).unwrap();
        let lines = [line("MUG", 2, 1_998), line("TEA", 1, 650)];
        let mut taxed = [lines[1].clone(), lines[0].clone()];
        let rate = TaxLine { jurisdiction: "GB".into(), rate_ppm: 200_000, ..TaxLine::default() };
        let rate = TaxLine { regime: TaxRegime::Vat.into(), ..rate };
        taxed.iter_mut().for_each(|line| set_taxes(line.price.as_mut().unwrap(), std::slice::from_ref(&rate)).unwrap());
        assert_eq!(of(&lines), of(&taxed));
        let changes: [fn(&mut OrderLine); 5] = [
            |line| line.quantity += 1,
            |line| line.price.as_mut().unwrap().sales_minor -= 1,
            |line| line.price.as_mut().unwrap().manufacturer_coupon_minor = 1,
            |line| line.price.as_mut().unwrap().taxes_inside = false,
            |line| line.stock_key.as_mut().unwrap().item = "POT".into(),
        ];
        for (n, change) in changes.iter().enumerate() {
            let mut other = lines.clone();
            change(&mut other[0]);
            assert_ne!(of(&other), of(&lines), "change {n}");
        }
        assert_ne!(signed("store", "GBP", 5, &lines), signed("web", "GBP", 5, &lines));
        assert_ne!(of(&lines[..1]), of(&lines));
        let mut used = lines[0].clone();
        used.stock_key.as_mut().unwrap().grade = 2;
        assert_eq!(signed("web", "GBP", 5, &[used]), None);
    }
}
