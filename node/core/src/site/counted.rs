//! The goods and location that a count line covers.
//!
//! Must not know: the counted quantities.

use stockmesh_types::StockKey;

use super::records::{CountLine, key_of};
use super::units::Label;

/// Goods and place of a line.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CountedLine {
    /// Stock key.
    pub stock_key: StockKey,
    /// Bin; none: all sellable units.
    pub bin: Label,
    /// Lot; none: all lots together.
    pub lot: Label,
}

impl CountedLine {
    pub(crate) fn record(&self) -> CountLine {
        let Self { stock_key, bin, lot } = self;
        CountLine {
            stock_key: Some(stock_key.into()),
            bin: bin.to_string(),
            lot: lot.to_string(),
            ..CountLine::default()
        }
    }

    pub(crate) fn of(line: &CountLine) -> Option<Self> {
        Some(Self {
            stock_key: key_of(&line.stock_key)?,
            bin: Label::new(&line.bin, "bin").ok()?,
            lot: Label::new(&line.lot, "lot").ok()?,
        })
    }

    /// Whether two lines can't be counted at once: they cover the same place, or either covers the whole stock key.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        let meets = |a: &Label, b: &Label| a.is_none() || b.is_none() || a == b;
        self.stock_key == other.stock_key && meets(&self.bin, &other.bin) && meets(&self.lot, &other.lot)
    }
}
