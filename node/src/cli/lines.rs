//! Lines and stock keys as people type them.
//!
//! A stock key is `ITEM[+refurbished][+owner:NAME][+life:CLASS]`, as the node prints it. A line of goods is `KEY=QTY`. An optional `@2.50/each` or
//! `@12.50/total` gives its amount, in major units of the currency.

use std::collections::BTreeSet;

use stockmesh_proto::common::v1::{Condition, EnteredQuantity, StockKey as WireStockKey};
use stockmesh_tables::typed;
use stockmesh_types::{AllocationId, Currency, Grade, ItemId, Reason, Reject, StockKey};

use super::items::{Named, Scan, item};

/// A line as typed: `KEY=QTY`, `KEY=QTY@AMOUNT` or `KEY=QTY@AMOUNT:damaged`. The item may be a scanned code.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TypedLine {
    pub item: Named,
    pub quantity: i64,
    pub amount: Option<String>,
    pub condition: Condition,
}

/// A line with its item resolved, and with the other details of its code.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct GoodsLine {
    pub stock_key: StockKey,
    pub scan: Scan,
    pub quantity: i64,
    pub amount: Option<String>,
    pub condition: Condition,
}

impl GoodsLine {
    /// Base units.
    pub(crate) fn units(&self) -> i64 {
        self.scan.units(self.quantity)
    }
}

/// The sum of a line's units that are typed or scanned piece by piece. The sum is in packs while all pieces use the same pack, and otherwise in base
/// units.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct AddedUp {
    packs: BTreeSet<Option<String>>,
    entered: i64,
    units: i64,
}

impl AddedUp {
    pub(crate) fn add(&mut self, goods: &GoodsLine, pack: Option<String>) {
        self.packs.insert(pack);
        self.entered = self.entered.saturating_add(goods.quantity);
        self.units = self.units.saturating_add(goods.units());
    }

    /// Base units, or units as entered.
    pub(crate) fn finish(mut self) -> (i64, Option<EnteredQuantity>) {
        match self.packs.pop_first().flatten() {
            Some(pack) if self.packs.is_empty() => (0, Some(EnteredQuantity { quantity: self.entered, pack })),
            _ => (self.units, None),
        }
    }
}

/// `ALLOCATION=QTY`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AllocationLine {
    pub allocation: AllocationId,
    pub quantity: i64,
}

pub(super) fn wrong(message: String) -> Reject {
    Reject::new(Reason::InvalidValue, message)
}

fn quantity(text: &str) -> Result<i64, Reject> {
    text.parse().map_err(|_| wrong(format!("{text:?} is no quantity: give a whole number")))
}

pub(crate) fn stock_key(text: &str) -> Result<StockKey, Reject> {
    let mut parts = text.split('+');
    let item = ItemId::new(parts.next().unwrap_or_default())?;
    let (mut grade, mut owner, mut class) = (Grade::New, String::new(), String::new());
    for part in parts {
        match part.split_once(':') {
            None if part == "refurbished" => grade = Grade::Refurbished,
            Some(("owner", name)) => owner = name.to_owned(),
            Some(("life", name)) => class = name.to_owned(),
            _ => return Err(wrong(format!("{part:?} is none of +refurbished, +owner:NAME, +life:CLASS"))),
        }
    }
    StockKey::new(item, grade, owner, class)
}

pub(crate) fn goods_line(text: &str) -> Result<TypedLine, Reject> {
    let form = || wrong(format!("{text:?} is not of the form ITEM=QTY or ITEM=QTY@AMOUNT"));
    let (key, rest) = text.split_once('=').ok_or_else(form)?;
    let (rest, condition) = match rest.split_once(':') {
        None => (rest, Condition::Sellable),
        Some((rest, "damaged")) => (rest, Condition::Damaged),
        Some((rest, "quarantined")) => (rest, Condition::Quarantined),
        Some((_, other)) => return Err(wrong(format!("{other:?} is none of :damaged, :quarantined"))),
    };
    let (units, amount) = match rest.split_once('@') {
        None => (rest, None),
        Some((units, amount)) => (units, Some(amount.to_owned())),
    };
    Ok(TypedLine { item: item(key)?, quantity: quantity(units)?, amount, condition })
}

/// `KEY=QTY@AMOUNT` of goods that are sellable.
pub(crate) fn sold_line(text: &str) -> Result<TypedLine, Reject> {
    let line = goods_line(text)?;
    if line.condition != Condition::Sellable {
        return Err(wrong(format!("{text:?} names a condition: it is for receipts (`receive`) only")));
    }
    Ok(line)
}

/// `KEY=QTY` of goods that already have a price.
pub(crate) fn counted_line(text: &str) -> Result<TypedLine, Reject> {
    let line = sold_line(text)?;
    match &line.amount {
        Some(amount) => Err(wrong(format!("{text:?} names an amount, and none is taken here: leave @{amount} out"))),
        None => Ok(line),
    }
}

pub(crate) fn allocation_line(text: &str) -> Result<AllocationLine, Reject> {
    let (allocation, units) =
        text.split_once('=').ok_or_else(|| wrong(format!("{text:?} is not of the form ALLOCATION=QTY")))?;
    Ok(AllocationLine { allocation: allocation.parse()?, quantity: quantity(units)? })
}

/// Converts an amount like `12.50` to minor units. An amount with more decimals than the currency has is refused, never rounded.
pub(crate) fn minor_units(text: &str, currency: Currency) -> Result<i64, Reject> {
    let minor = typed::amount(text, currency).map_err(wrong)?;
    if minor < 0 { Err(wrong(format!("{text:?} is below 0"))) } else { Ok(minor) }
}

/// Converts a percentage like `17.5` to parts per million.
pub(crate) fn rate_ppm(text: &str) -> Result<u32, Reject> {
    typed::percent(text).map_err(wrong)
}

pub(crate) fn wire(key: &StockKey) -> Option<WireStockKey> {
    Some(key.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stock_keys_are_read_as_they_are_printed() {
        for text in ["A", "85123A", "A+refurbished", "A+refurbished+owner:acme+life:short", "a/b+owner:x"] {
            assert_eq!(stock_key(text).unwrap().to_string(), text);
        }
        for wrong in ["", "A+used", "A+owner", "A+owner:a b", " A"] {
            assert!(stock_key(wrong).is_err(), "{wrong:?}");
        }
    }

    #[test]
    fn lines() {
        let line = goods_line("A+refurbished=3@12.50:damaged").unwrap();
        assert_eq!((line.quantity, line.amount.as_deref(), line.condition), (3, Some("12.50"), Condition::Damaged));
        assert_eq!(goods_line("A=3").unwrap().amount, None);
        for wrong in ["A", "A=", "A=x", "=3", "A=3@1:broken", "A=1.5"] {
            assert!(goods_line(wrong).is_err(), "{wrong:?}");
        }
        let sold = sold_line("A=3@12.50").unwrap();
        assert_eq!((sold.quantity, sold.amount.as_deref(), sold.condition), (3, Some("12.50"), Condition::Sellable));
        let counted = counted_line("A=3").unwrap();
        assert_eq!((counted.quantity, counted.amount, counted.condition), (3, None, Condition::Sellable));
        for (read, wrong) in [
            (sold_line as fn(&str) -> _, "A=3@12.50:damaged"),
            (counted_line, "A=3:damaged"),
            (counted_line, "A=3@12.50"),
        ] {
            assert!(read(wrong).is_err(), "{wrong:?}");
        }
        assert_eq!(allocation_line("k1-7-0=2").unwrap().quantity, 2);
        assert!(allocation_line("k1-7-0").is_err() && allocation_line("7=2").is_err());
    }

    #[test]
    fn amounts_are_exact() {
        let cases = [
            ("12.50", "EUR", Some(1_250)),
            ("12.5", "EUR", Some(1_250)),
            ("12", "EUR", Some(1_200)),
            ("12", "JPY", Some(12)),
            ("1.234", "KWD", Some(1_234)),
            ("12.505", "EUR", None),
            ("12.5", "JPY", None),
            ("-1", "EUR", None),
            (".5", "EUR", Some(50)),
            ("1,234.50", "EUR", Some(123_450)),
            ("1.200", "EUR", None),
            ("99999999999999999999", "EUR", None),
        ];
        for (text, currency, expected) in cases {
            assert_eq!(minor_units(text, Currency::new(currency).unwrap()).ok(), expected, "{text} {currency}");
        }
        let rates =
            [("20", Some(200_000)), ("17.5", Some(175_000)), ("0.0001", Some(1)), ("1.00001", None), ("", None)];
        for (text, expected) in rates {
            assert_eq!(rate_ppm(text).ok(), expected, "{text}");
        }
    }
}
