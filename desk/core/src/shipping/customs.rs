//! Customs: which parcels cross a border, and what is declared for them.
//!
//! Must not know: any carrier's forms.

use std::collections::BTreeMap;

use rust_decimal::Decimal;
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, OrderCharge, OrderLine, PackedLine};
use stockmesh_proto::tax_rates::{is_in_eu, territory};
use stockmesh_types::{Currency, Money};

/// Largest consignment under the Import One-Stop Shop, euros.
const IOSS_LIMIT: i64 = 150;
/// So few minor units are within that limit in any currency.
const SURELY_SMALL_MINOR: i64 = 10_000;

/// The customs area of an address; empty: its country is not known.
#[must_use]
pub fn area(country_code: &str, postal_code: &str) -> String {
    match (territory(country_code, postal_code), country_code) {
        (Some(territory), _) => territory,
        (None, "GB") if postal_code.trim_start().to_uppercase().starts_with("BT") => "XI",
        (None, "IM") => "GB",
        (None, "LI") => "CH",
        (None, country) if country == "MC" || is_in_eu(country) => "EU",
        (None, country) => country,
    }
    .to_owned()
}

/// Whether a parcel between two areas needs a declaration. Northern Ireland (XI) needs none with Great Britain or the EU.
#[must_use]
pub fn crosses_border(from: &str, to: &str) -> bool {
    let is_open = matches!((from, to), ("XI", "GB" | "EU") | ("GB" | "EU", "XI"));
    !from.is_empty() && !to.is_empty() && from != to && !is_open
}

/// An item's customs data, from the item master.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ItemData {
    pub sku: String,
    /// Name for staff.
    pub name: String,
    /// Plain words for customs.
    pub description: String,
    pub customs_code: String,
    /// ISO 3166-1 alpha-2 code.
    pub origin: String,
    pub weight_grams: i64,
    /// An import made the weight up.
    pub is_weight_guessed: bool,
    /// The maker's product number; may be empty.
    pub maker_number: String,
    /// May be empty.
    pub gtin: String,
    /// List price of a unit in the order's currency, for goods that were free; 0: none.
    pub list_minor: i64,
}

impl ItemData {
    /// The missing data in words; `None`: it is complete.
    #[must_use]
    pub fn lacks(&self) -> Option<String> {
        let needs = [
            ("customs code", self.customs_code.is_empty()),
            ("country of origin", self.origin.is_empty()),
            ("weight", self.weight_grams <= 0),
            ("measured weight", self.is_weight_guessed),
        ];
        let missing: Vec<_> = needs.into_iter().filter(|(_, is_missing)| *is_missing).map(|(what, _)| what).collect();
        (!missing.is_empty()).then(|| format!("{} has no {}", self.name, missing.join(", no ")))
    }
}

/// An item in a declaration. Value and weight are totals of the line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeclaredLine {
    pub item: ItemData,
    pub quantity: i64,
    /// Without tax.
    pub value_minor: i64,
    pub weight_grams: i64,
}

/// The goods of a parcel, as they are declared.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Declaration {
    pub currency_code: String,
    pub lines: Vec<DeclaredLine>,
    /// The parcel's share of the order's delivery charge, without tax.
    pub delivery_minor: i64,
    /// The customer has paid the destination's VAT, as under the Import One-Stop Shop. See [`Declaration::within_ioss_limit`].
    pub is_ioss: bool,
}

impl Declaration {
    #[must_use]
    pub fn value_minor(&self) -> i64 {
        self.lines.iter().map(|line| line.value_minor).sum()
    }

    /// Whether [`Self::within_ioss_limit`] needs an exchange rate.
    #[must_use]
    pub fn needs_euro_rate(&self) -> bool {
        self.is_ioss && self.currency_code != "EUR" && self.value_minor() > SURELY_SMALL_MINOR
    }

    /// Takes goods above the limit out of the Import One-Stop Shop. `euro_rate`: euros for one unit of the currency.
    ///
    /// # Errors
    /// The rate is needed and missing, in words.
    pub fn within_ioss_limit(self, euro_rate: Option<Decimal>) -> Result<Self, String> {
        let code = &self.currency_code;
        let rate = match euro_rate {
            _ if code == "EUR" => Decimal::ONE,
            _ if !self.needs_euro_rate() => return Ok(self),
            Some(rate) => rate,
            None => return Err(format!("the IOSS limit is in euros, and the books have no exchange rate for {code}")),
        };
        let value =
            Money { currency: Currency::new(code).map_err(|reject| reject.message)?, minor: self.value_minor() };
        Ok(Self { is_ioss: self.is_ioss && value.major().saturating_mul(rate) <= Decimal::from(IOSS_LIMIT), ..self })
    }
}

/// An order, as far as customs cares.
#[derive(Clone, Copy, Debug)]
pub struct Sale<'a> {
    pub currency_code: &'a str,
    pub lines: &'a [OrderLine],
    pub charges: &'a [OrderCharge],
    /// Country of the recipient.
    pub country_code: &'a str,
    /// Its customs area.
    pub area: &'a str,
}

fn share(minor: i64, units: i64, of: i64) -> i64 {
    let (minor, units, of) = (i128::from(minor), i128::from(units), i128::from(of.max(1)));
    i64::try_from((2 * minor * units + of) / (2 * of)).unwrap_or(i64::MAX)
}

/// Declares a parcel's units at the price paid. Free goods get their usual price.
///
/// # Errors
/// The missing data, in words.
pub fn declare(
    sale: Sale<'_>,
    packed: &[PackedLine],
    items: &BTreeMap<String, ItemData>,
) -> Result<Declaration, String> {
    let mut lines: BTreeMap<&str, DeclaredLine> = BTreeMap::new();
    let (mut is_taxed, mut packed_minor) = (false, 0);
    for PackedLine { line, item, quantity } in packed.iter().filter(|one| one.quantity > 0) {
        let data = items.get(item).ok_or_else(|| format!("{item} is not in the item master"))?;
        if let Some(lack) = data.lacks() {
            return Err(lack);
        }
        let ordered = sale.lines.iter().find(|known| known.line == *line);
        let (price, of) = ordered.map(|one| (one.price.clone().unwrap_or_default(), one.quantity)).unwrap_or_default();
        is_taxed |= price.taxes.iter().any(|tax| tax.jurisdiction.starts_with(sale.country_code));
        let values = [
            share(price.sales_minor - price.discount_minor, *quantity, of),
            share(price.sales_minor, *quantity, of),
            data.list_minor.saturating_mul(*quantity),
        ];
        packed_minor += values[0];
        let value = values.into_iter().find(|value| *value > 0);
        let value =
            value.ok_or_else(|| format!("{} was free, and has no price in {}", data.name, sale.currency_code))?;
        let declared =
            lines.entry(item).or_insert_with(|| DeclaredLine { item: data.clone(), ..DeclaredLine::default() });
        declared.quantity = declared.quantity.saturating_add(*quantity);
        declared.value_minor = declared.value_minor.saturating_add(value);
        declared.weight_grams = data.weight_grams.saturating_mul(declared.quantity);
    }
    if lines.is_empty() {
        return Err("the site has not said what is in the parcel".to_owned());
    }
    let net = |price: &Option<LinePrice>| price.as_ref().map_or(0, |price| price.sales_minor - price.discount_minor);
    let deliveries = sale.charges.iter().filter(|charge| charge.kind() == ChargeKind::Delivery);
    let delivery_minor = deliveries.map(|charge| net(&charge.price)).sum();
    let ordered_minor: i64 = sale.lines.iter().map(|line| net(&line.price)).sum();
    Ok(Declaration {
        currency_code: sale.currency_code.to_owned(),
        lines: lines.into_values().collect(),
        delivery_minor: if ordered_minor > 0 {
            share(delivery_minor, packed_minor, ordered_minor)
        } else {
            delivery_minor
        },
        is_ioss: sale.area == "EU" && is_taxed,
    })
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::TaxLine;

    use super::*;

    #[test]
    fn customs_areas_are_not_countries() {
        for (from, to, crosses) in [
            (("GB", "LS1 1AA"), ("GB", "N1 1AA"), false),
            (("GB", "LS1 1AA"), ("GB", "je2 3ab"), true),
            (("GB", "LS1 1AA"), ("IM", "IM1 1AA"), false),
            (("GB", "LS1 1AA"), ("GB", "BT1 1AA"), false),
            (("GB", "BT1 1AA"), ("IE", "D02"), false),
            (("GB", "LS1 1AA"), ("IE", "D02"), true),
            (("DE", "10115"), ("ES", "28001"), false),
            (("DE", "10115"), ("ES", "35001"), true),
            (("FR", "75001"), ("FR", "98000"), false),
            (("", ""), ("US", "94107"), false),
        ] {
            assert_eq!(crosses_border(&area(from.0, from.1), &area(to.0, to.1)), crosses, "{from:?} to {to:?}");
        }
    }

    fn declared(price: (i64, i64), tax: &str, data: ItemData) -> Result<(i64, i64, bool), String> {
        let taxes = vec![TaxLine { jurisdiction: tax.into(), ..TaxLine::default() }];
        let price = Some(LinePrice { sales_minor: price.0, discount_minor: price.1, taxes, ..LinePrice::default() });
        let lines = [OrderLine { line: 1, quantity: 3, price, ..OrderLine::default() }];
        let price = Some(LinePrice { sales_minor: 600, ..LinePrice::default() });
        let charges = [OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price }];
        let sale = Sale { currency_code: "EUR", lines: &lines, charges: &charges, country_code: "FR", area: "EU" };
        let packed = [PackedLine { line: 1, item: "MUG".into(), quantity: 2 }];
        let found = declare(sale, &packed, &[("MUG".to_owned(), data)].into())?.within_ioss_limit(None)?;
        let is_free = lines[0].price.as_ref().is_some_and(|price| price.sales_minor == price.discount_minor);
        assert_eq!(found.delivery_minor, if is_free { 600 } else { 400 });
        Ok((found.value_minor(), found.lines[0].weight_grams, found.is_ioss))
    }

    #[test]
    fn two_of_three_units_are_declared_at_the_price_paid() {
        let named = ItemData { name: "Mug".into(), weight_grams: 300, ..ItemData::default() };
        let mug = ItemData { customs_code: "691200".into(), origin: "PT".into(), list_minor: 900, ..named.clone() };
        for (case, price, tax, expected) in [
            ("after a discount", (3_000, 1_000), "FR", (1_333, 600, true)),
            ("a gift", (3_000, 3_000), "FR", (2_000, 600, true)),
            ("a free replacement", (0, 0), "", (1_800, 600, false)),
            ("without the destination's VAT", (3_000, 0), "GB", (2_000, 600, false)),
            ("above 150 euros", (22_503, 0), "FR", (15_002, 600, false)),
        ] {
            assert_eq!(declared(price, tax, mug.clone()), Ok(expected), "{case}");
        }
        let guessed = ItemData { is_weight_guessed: true, ..mug.clone() };
        assert_eq!(declared((900, 0), "", guessed), Err("Mug has no measured weight".into()));
        assert_eq!(
            declared((0, 0), "", ItemData { list_minor: 0, ..mug }),
            Err("Mug was free, and has no price in EUR".into())
        );
        assert_eq!(declared((900, 0), "", named), Err("Mug has no customs code, no country of origin".into()));
    }

    #[test]
    fn the_ioss_limit_holds_for_pounds() {
        let is_ioss = |value_minor, rate: &str| {
            let lines = vec![DeclaredLine { value_minor, ..DeclaredLine::default() }];
            let declared = Declaration { currency_code: "GBP".into(), lines, delivery_minor: 900, is_ioss: true };
            declared.within_ioss_limit(rate.parse().ok()).map(|declared| declared.is_ioss).ok()
        };
        assert_eq!([is_ioss(12_500, "1.2"), is_ioss(12_501, "1.2")], [Some(true), Some(false)]);
        assert_eq!([is_ioss(10_000, ""), is_ioss(12_500, "")], [Some(true), None]);
    }
}
