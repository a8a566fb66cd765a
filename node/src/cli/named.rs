//! Options that identify units by lot or serial number. They come in two forms: one names the item, for the lines of a sale; the other is for verbs
//! about a single item.
//!
//! Must not know: the use of the units.

use clap::Args;
use stockmesh_proto::common::v1 as common;
use stockmesh_types::{Reason, Reject, StockKey};

use super::Failure;
use super::lines::{GoodsLine, stock_key};
use super::site::args::PlacedUnits;

/// Units of the lines of a sale or return.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct NamedUnits {
    /// Serial number of a unit, for items that have them (may be repeated)
    #[arg(long = "serial", value_name = "ITEM=NUMBER", value_parser = of_item)]
    serials: Vec<(StockKey, String)>,
    /// Lot of an item's units, with its expiry date if the node does not know it (L7@2027-01-31)
    #[arg(long = "lot", value_name = "ITEM=LOT[@DATE]", value_parser = of_item)]
    lots: Vec<(StockKey, String)>,
}

/// Units of one item.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct UnitNames {
    /// Serial number of a unit, for an item that has them (may be repeated)
    #[arg(long = "serial", value_name = "NUMBER")]
    serials: Vec<String>,
    /// Lot of the units
    #[arg(long, default_value = "")]
    lot: String,
    /// Expiry date of the lot, like 2027-01-31, if the node does not know it
    #[arg(long, value_name = "DATE", default_value = "", requires = "lot")]
    expiry: String,
}

fn of_item(text: &str) -> Result<(StockKey, String), Reject> {
    let form = || Reject::new(Reason::InvalidValue, format!("{text:?} is not of the form ITEM=NUMBER or ITEM=LOT"));
    let (item, name) = text.split_once('=').ok_or_else(form)?;
    Ok((stock_key(item)?, name.to_owned()))
}

impl NamedUnits {
    /// Names the units of the next line. The line gets its item's first unused serial numbers, up to its quantity.
    pub(crate) fn of_line(&mut self, line: &GoodsLine) -> Vec<common::UnitGroup> {
        let quantity = line.units();
        line.scan.name(self.next(&line.stock_key, quantity)).groups(quantity)
    }

    fn next(&mut self, key: &StockKey, quantity: i64) -> UnitNames {
        let mut serials = Vec::new();
        self.serials.retain(|(of, serial)| {
            let mine = of == key && i64::try_from(serials.len()).is_ok_and(|count| count < quantity);
            if mine {
                serials.push(serial.clone());
            }
            !mine
        });
        let lot = self.lots.iter().find(|(of, _)| of == key).map(|(_, lot)| lot.as_str()).unwrap_or_default();
        let (lot, expiry) = lot.split_once('@').unwrap_or((lot, ""));
        UnitNames { serials, lot: lot.to_owned(), expiry: expiry.to_owned() }
    }

    /// Checks that every serial number belongs to a line.
    pub(crate) fn finish(self) -> Result<(), Failure> {
        match self.serials.first() {
            None => Ok(()),
            Some((key, serial)) => {
                Err(Failure::Usage(format!("--serial {key}={serial} is of no line, or one of fewer units")))
            }
        }
    }
}

impl From<UnitNames> for PlacedUnits {
    fn from(UnitNames { serials, lot, expiry }: UnitNames) -> Self {
        Self { lot, expiry, bin: String::new(), serials }
    }
}

impl From<PlacedUnits> for UnitNames {
    fn from(PlacedUnits { lot, expiry, bin: _, serials }: PlacedUnits) -> Self {
        Self { serials, lot, expiry }
    }
}

impl UnitNames {
    /// Converts the names to the unit groups of a request.
    pub(crate) fn groups(self, quantity: i64) -> Vec<common::UnitGroup> {
        let Self { serials, lot, expiry: expiry_date } = self;
        if serials.is_empty() && lot.is_empty() {
            return Vec::new();
        }
        vec![common::UnitGroup { quantity, lot, expiry_date, bin: String::new(), serials }]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn serial_numbers_go_to_the_lines_of_their_item() {
        let named = |texts: &[&str]| texts.iter().map(|text| of_item(text).unwrap()).collect();
        let mut units =
            NamedUnits { serials: named(&["S=s1", "T=t1", "S=s2", "S=s3"]), lots: named(&["L=L7@2027-01-31"]) };
        let next = |units: &mut NamedUnits, item: &str, quantity| {
            units.next(&stock_key(item).unwrap(), quantity).groups(quantity)
        };
        assert_eq!(next(&mut units, "S", 2)[0].serials, ["s1", "s2"]);
        assert_eq!(next(&mut units, "A", 2), []);
        let lot = &next(&mut units, "L", 5)[0];
        assert_eq!((lot.quantity, lot.lot.as_str(), lot.expiry_date.as_str()), (5, "L7", "2027-01-31"));
        assert!(units.clone().finish().is_err(), "t1 and s3 are left");
        assert_eq!(next(&mut units, "S", 1)[0].serials, ["s3"]);
        assert_eq!(next(&mut units, "T", 1)[0].serials, ["t1"]);
        assert!(units.finish().is_ok() && of_item("S").is_err());
    }
}
