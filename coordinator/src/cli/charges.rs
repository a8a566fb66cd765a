//! Order charges other than goods: in options (`delivery=3.99`) and in files.

use serde::Deserialize;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::prices;
use stockmesh_tables::{typed, whole};
use stockmesh_types::Currency;

use super::CliError;
use super::order_file::{TaxFile, minor_of, taxes_of};

/// `KIND=AMOUNT[@PERCENT]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ChargeArg {
    kind: wire::ChargeKind,
    amount: String,
    /// None: taxed like the goods.
    rate_ppm: Option<u32>,
}

impl std::str::FromStr for ChargeArg {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong =
            || format!("{text:?} is not of the form delivery=3.99, gift-wrap=2.50 or service=10@5 (percent of VAT)");
        let (kind, rest) = text.split_once('=').ok_or_else(wrong)?;
        let (amount, rate) = rest.split_once('@').map_or((rest, None), |(amount, rate)| (amount, Some(rate)));
        let kind = prices::charge_kind(kind).ok_or_else(wrong)?;
        if amount.is_empty() {
            return Err(wrong());
        }
        Ok(Self { kind, amount: amount.to_owned(), rate_ppm: rate.map(typed::percent).transpose()? })
    }
}

/// Adds charges to an order whose goods are taxed.
pub(super) fn add(order: &mut wire::Order, charges: &[ChargeArg]) -> Result<(), CliError> {
    let currency = Currency::entered(&order.currency_code).map_err(CliError::usage)?;
    let country = order.ship_to.as_ref().map(|place| place.country_code.clone()).unwrap_or_default();
    let taxes_inside = order.lines.iter().filter_map(|line| line.price.as_ref()).any(|price| price.taxes_inside);
    let last = order.charges.iter().map(|charge| charge.charge).max().unwrap_or(0);
    for (charge, ChargeArg { kind, amount, rate_ppm }) in (last + 1..).zip(charges) {
        let sales_minor = minor_of(amount, currency)?;
        let mut price = wire::LinePrice { sales_minor, taxes_inside, ..wire::LinePrice::default() };
        let taxed = match rate_ppm {
            Some(rate_ppm) => prices::set_taxes(&mut price, &[super::order_file::vat_of(&country, *rate_ppm)]),
            None => prices::tax_like_goods(&mut price, &order.lines),
        };
        taxed.map_err(CliError::usage)?;
        order.charges.push(wire::OrderCharge { charge, kind: (*kind).into(), price: Some(price) });
    }
    Ok(())
}

/// A charge in an order file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ChargeFile {
    /// `delivery`, `gift-wrap` or `service`.
    kind: String,
    #[serde(deserialize_with = "whole")]
    sales_minor: i64,
    #[serde(default, deserialize_with = "whole")]
    discount_minor: i64,
    /// Left out: taxed like the goods. Empty: not taxed.
    taxes: Option<Vec<TaxFile>>,
}

impl ChargeFile {
    pub(super) fn wire(
        self,
        charge: u32,
        taxes_inside: bool,
        lines: &[wire::OrderLine],
    ) -> Result<wire::OrderCharge, String> {
        let Self { kind, sales_minor, discount_minor, taxes } = self;
        let known = prices::charge_kind(&kind)
            .ok_or_else(|| format!("charge {charge}: kind {kind:?} is none of delivery, gift-wrap and service"))?;
        let mut price = wire::LinePrice { sales_minor, discount_minor, taxes_inside, ..wire::LinePrice::default() };
        match taxes {
            Some(taxes) => taxes_of(&mut price, taxes)?,
            None => prices::tax_like_goods(&mut price, lines).map_err(|reject| reject.to_string())?,
        }
        Ok(wire::OrderCharge { charge, kind: known.into(), price: Some(price) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn charges_are_read_as_options() {
        let read = |text: &str| text.parse::<ChargeArg>();
        let of = |kind, amount: &str, rate_ppm| Ok(ChargeArg { kind, amount: amount.into(), rate_ppm });
        assert_eq!(read("delivery=3.99"), of(wire::ChargeKind::Delivery, "3.99", None));
        assert_eq!(read("gift-wrap=2.50@0"), of(wire::ChargeKind::GiftWrap, "2.50", Some(0)));
        assert_eq!(read("service=10@7.25"), of(wire::ChargeKind::Service, "10", Some(72_500)));
        for wrong in ["delivery", "postage=3.99", "delivery=", "delivery=3.99@x", "=3.99"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
