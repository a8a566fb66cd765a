//! A stored receipt: the goods that it booked in, and how many of them may still be reversed.
//!
//! Goods are reversed from the receipt lines that booked them in, starting with the last such line. The receipt records its lots and serial numbers,
//! so that a reversal can't take other units in their place.
//!
//! Must not know: the stock on hand. Units that a receipt shows as not yet reversed may have been sold long ago.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::{ReceiptKind, StockReceived};
use stockmesh_types::{Quantity, Reason, Reject, StockKey, share};

use crate::condition::Condition;
use crate::site::{Label, UnitGroup};

/// Longest record of a receipt: it must fit into one value of the store.
const MAX_BYTES: usize = 48 * 1024;

/// A receipt.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ReceiptDocument {
    /// Hash of the request; empty: not known.
    #[prost(bytes = "vec", tag = "1")]
    pub content: Vec<u8>,
    /// Purchase order, or another reference.
    #[prost(string, tag = "2")]
    pub reference: String,
    /// Expected receipt that it was booked against; empty: none.
    #[prost(string, tag = "3")]
    pub inbound_id: String,
    /// The receipt booked opening stock.
    #[prost(bool, tag = "4")]
    pub opening_stock: bool,
    /// ISO 4217 code of every cost.
    #[prost(string, tag = "5")]
    pub currency_code: String,
    /// Lines; none: the goods came by a transfer, or an earlier version kept no lines.
    #[prost(message, repeated, tag = "6")]
    pub lines: Vec<BookedLine>,
}

/// A line of a receipt, base units.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct BookedLine {
    /// Stock key.
    #[prost(message, optional, tag = "1")]
    pub stock_key: Option<common::StockKey>,
    /// Units that came.
    #[prost(int64, tag = "2")]
    pub came: Quantity,
    /// Units accepted into stock. Excludes units that are held in receiving or were refused.
    #[prost(int64, tag = "3")]
    pub taken: Quantity,
    /// Units reversed.
    #[prost(int64, tag = "4")]
    pub reversed: Quantity,
    /// Cost of all arrived units, minor units.
    #[prost(int64, tag = "5")]
    pub cost_minor: i64,
    /// Line of the expected receipt; 0: none.
    #[prost(uint32, tag = "6")]
    pub inbound_line: u32,
    /// Condition that they were put in.
    #[prost(enumeration = "common::Condition", tag = "7")]
    pub condition: i32,
    /// Lots and serial numbers of the remaining units; none: untracked.
    #[prost(message, repeated, tag = "8")]
    pub units: Vec<common::UnitGroup>,
}

/// Units that a reversal takes off one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TakenBack {
    /// Goods.
    pub stock_key: StockKey,
    /// Base units.
    pub quantity: Quantity,
    /// Condition that they were put in.
    pub condition: Condition,
    /// Named units; none: any.
    pub units: Vec<UnitGroup>,
    /// Line of the expected receipt; 0: none.
    pub inbound_line: u32,
    /// Their cost by the receipt, minor units.
    pub cost_minor: i64,
}

/// Units without their bin: they may lie elsewhere by now.
fn without_bins(units: &[common::UnitGroup]) -> Vec<common::UnitGroup> {
    let plain = |group: &common::UnitGroup| group.lot.is_empty() && group.serials.is_empty();
    if units.iter().all(plain) {
        return Vec::new();
    }
    let strip = |group: &common::UnitGroup| common::UnitGroup {
        quantity: group.quantity,
        lot: group.lot.clone(),
        serials: group.serials.clone(),
        ..common::UnitGroup::default()
    };
    units.iter().map(strip).collect()
}

/// A label of the store, which was checked when it was booked.
fn label(text: &str) -> Label {
    Label::new(text, "label").unwrap_or_else(|_| Label::none())
}

fn read(group: &common::UnitGroup) -> UnitGroup {
    let serials = group.serials.iter().map(|serial| label(serial)).collect();
    UnitGroup { lot: label(&group.lot), serials, ..UnitGroup::plain(group.quantity) }
}

impl BookedLine {
    fn left(&self) -> Quantity {
        self.taken - self.reversed
    }

    fn is_of(&self, key: &Option<common::StockKey>) -> bool {
        self.stock_key == *key && self.left() > 0
    }

    /// Takes up to `wanted` matching units off the line. Takes only serial numbers that came with the line.
    fn take(&mut self, wanted: Quantity, lot: &Label, serials: &mut Vec<Label>) -> Vec<UnitGroup> {
        let wanted = wanted.min(self.left());
        if self.units.is_empty() {
            let named = usize::try_from(wanted).unwrap_or(usize::MAX).min(serials.len());
            let serials = serials.drain(..named).collect();
            self.reversed += wanted;
            return vec![UnitGroup { lot: lot.clone(), serials, ..UnitGroup::plain(wanted) }];
        }
        let (mut found, mut left) = (Vec::new(), wanted);
        for group in self.units.iter_mut().filter(|group| lot.is_none() || group.lot == lot.as_str()) {
            let of_group: Vec<Label> = serials.extract_if(.., |serial| came(group, serial)).collect();
            let here = match (of_group.len(), serials.is_empty()) {
                (0, false) => 0,
                (0, true) => left.min(group.quantity),
                (named, _) => Quantity::try_from(named).unwrap_or(Quantity::MAX),
            };
            if here == 0 {
                continue;
            }
            group.quantity -= here;
            group.serials.retain(|serial| !of_group.iter().any(|taken| taken.as_str() == serial));
            left -= here;
            let lot = label(&group.lot);
            found.push(UnitGroup { lot, serials: of_group, ..UnitGroup::plain(here) });
            if left == 0 {
                break;
            }
        }
        self.units.retain(|group| group.quantity > 0);
        self.reversed += wanted - left;
        found
    }
}

fn came(group: &common::UnitGroup, serial: &Label) -> bool {
    group.serials.iter().any(|known| known == serial.as_str())
}

impl ReceiptDocument {
    /// A receipt of which only the content hash is known.
    #[must_use]
    pub fn of(content: Vec<u8>) -> Self {
        Self { content, ..Self::default() }
    }

    /// Builds a receipt from its fact.
    #[must_use]
    pub fn booked(content: Vec<u8>, fact: &StockReceived) -> Self {
        let held = i32::from(common::Condition::InReceiving);
        let line = |line: &stockmesh_proto::feed::v1::ReceiptLine| BookedLine {
            stock_key: line.stock_key.clone(),
            came: line.quantity,
            taken: if line.condition == held { 0 } else { line.quantity },
            reversed: 0,
            cost_minor: line.cost.as_ref().map_or(0, |cost| cost.minor),
            inbound_line: line.inbound_line,
            condition: line.condition,
            units: if line.condition == held { Vec::new() } else { without_bins(&line.units) },
        };
        let currency = fact.lines.iter().find_map(|line| line.cost.as_ref());
        let mut document = Self {
            content,
            reference: fact.reference.clone(),
            inbound_id: fact.inbound_id.clone(),
            opening_stock: fact.kind() == ReceiptKind::OpeningStock,
            currency_code: currency.map(|cost| cost.currency_code.clone()).unwrap_or_default(),
            lines: fact.lines.iter().map(line).collect(),
        };
        if document.encoded_len() > MAX_BYTES {
            document.lines.iter_mut().for_each(|line| line.units.clear());
        }
        document
    }

    /// Units that were held in receiving are taken into stock.
    pub fn accept(
        &mut self,
        inbound_line: u32,
        stock_key: &StockKey,
        to: Condition,
        units: &[common::UnitGroup],
        quantity: Quantity,
    ) {
        let key = Some(stock_key.into());
        let held = self.lines.iter_mut().find(|line| {
            line.inbound_line == inbound_line && line.stock_key == key && line.taken + quantity <= line.came
        });
        if let Some(line) = held {
            line.taken += quantity;
            line.condition = to.wire().into();
            line.units.extend(without_bins(units));
        }
    }

    /// Remaining units of all goods.
    #[must_use]
    pub fn left(&self) -> Quantity {
        self.lines.iter().map(BookedLine::left).sum()
    }

    /// Stock keys with remaining units, each once.
    #[must_use]
    pub fn goods(&self) -> Vec<StockKey> {
        let left = self.lines.iter().filter(|line| line.left() > 0);
        let keys: BTreeSet<StockKey> = left.filter_map(|line| crate::site::key_of(&line.stock_key)).collect();
        keys.into_iter().collect()
    }

    /// Remaining units of a stock key, limited to the named units if there are any.
    #[must_use]
    pub fn left_of(&self, stock_key: &StockKey, named: &[UnitGroup]) -> Quantity {
        let key = Some(stock_key.into());
        let lines = || self.lines.iter().filter(|line| line.is_of(&key));
        if named.is_empty() {
            return lines().map(BookedLine::left).sum();
        }
        let of_group = |group: &UnitGroup| match (group.quantity, group.serials.len()) {
            (0, 0) if group.lot.is_none() => lines().map(BookedLine::left).sum(),
            (0, 0) => {
                let units = lines().flat_map(|line| &line.units).filter(|of| of.lot == group.lot.as_str());
                units.map(|of| of.quantity).sum()
            }
            (0, serials) => Quantity::try_from(serials).unwrap_or(Quantity::MAX),
            (quantity, _) => quantity,
        };
        named.iter().map(of_group).sum()
    }

    /// Reverses `quantity` units. `named` identifies them; none: the receipt chooses.
    ///
    /// # Errors
    /// [`Reason::ExceedsReceipt`], [`Reason::LotRequired`], [`Reason::SerialsRequired`], [`Reason::UnknownSerial`]. After an error, drop the
    /// document.
    pub fn take_back(
        &mut self,
        stock_key: &StockKey,
        quantity: Quantity,
        named: &[UnitGroup],
    ) -> Result<Vec<TakenBack>, Reject> {
        let key = Some(stock_key.into());
        let left = self.left_of(stock_key, &[]);
        if quantity > left || quantity == 0 {
            let of_key = || self.lines.iter().filter(|line| line.stock_key == key);
            let (taken, back) = of_key().fold((0, 0), |(taken, back), line| (taken + line.taken, back + line.reversed));
            let message = format!(
                "{taken} units of {stock_key} were taken into stock by the receipt, and {back} of them were taken back: {left} are left, \
                 {quantity} asked"
            );
            return Err(Reject::new(Reason::ExceedsReceipt, message).field("quantity"));
        }
        let groups = if named.is_empty() { self.meant(stock_key, quantity, left)? } else { named.to_vec() };
        let mut of_line: BTreeMap<usize, (Quantity, Vec<UnitGroup>)> = BTreeMap::new();
        for group in groups {
            let (mut wanted, mut serials) = (group.quantity, group.serials);
            for (n, line) in self.lines.iter_mut().enumerate().rev().filter(|(_, line)| line.is_of(&key)) {
                let before = line.reversed;
                let mut found = line.take(wanted, &group.lot, &mut serials);
                found.iter_mut().for_each(|units| units.bin = group.bin.clone());
                wanted -= line.reversed - before;
                if line.reversed > before {
                    of_line.entry(n).or_insert((before, Vec::new())).1.extend(found);
                }
                if wanted == 0 {
                    break;
                }
            }
            if wanted > 0 {
                return Err(not_of_it(stock_key, wanted, &group.lot, &serials));
            }
        }
        let taken = of_line.into_iter().map(|(n, (before, units))| {
            let line = &self.lines[n];
            let plain = units.iter().all(UnitGroup::is_plain);
            TakenBack {
                stock_key: stock_key.clone(),
                quantity: line.reversed - before,
                condition: Condition::of_wire(line.condition()).unwrap_or(Condition::Sellable),
                units: if plain { Vec::new() } else { units },
                inbound_line: line.inbound_line,
                cost_minor: share(line.cost_minor, before, line.reversed, line.came.max(1)),
            }
        });
        Ok(taken.collect())
    }

    /// The default units if none are named: all remaining units, or units of the only lot.
    fn meant(&self, stock_key: &StockKey, quantity: Quantity, left: Quantity) -> Result<Vec<UnitGroup>, Reject> {
        let key = Some(stock_key.into());
        let of_key = || self.lines.iter().filter(|line| line.is_of(&key));
        let known: Vec<UnitGroup> = of_key().flat_map(|line| &line.units).map(read).collect();
        if known.is_empty() || of_key().any(|line| line.units.is_empty()) {
            return Ok(vec![UnitGroup::plain(quantity)]);
        }
        if quantity == left {
            return Ok(known);
        }
        if known.iter().any(|group| !group.serials.is_empty()) {
            let message =
                format!("{left} units of {stock_key} with serial numbers came: name the {quantity} that are meant");
            return Err(Reject::new(Reason::SerialsRequired, message).field("units"));
        }
        let lots: BTreeSet<&Label> = known.iter().map(|group| &group.lot).collect();
        if let (1, Some(lot)) = (lots.len(), lots.first()) {
            return Ok(vec![UnitGroup { lot: (*lot).clone(), ..UnitGroup::plain(quantity) }]);
        }
        let lots: Vec<String> = known.iter().map(|group| format!("{} of lot {}", group.quantity, group.lot)).collect();
        let message = format!("{} units of {stock_key} came: name the lot that is meant", lots.join(", "));
        Err(Reject::new(Reason::LotRequired, message).field("units"))
    }
}

fn not_of_it(stock_key: &StockKey, missing: Quantity, lot: &Label, serials: &[Label]) -> Reject {
    match serials.first() {
        Some(serial) => {
            let message =
                format!("serial number {serial} of {stock_key} did not come by the receipt, or was taken back");
            Reject::new(Reason::UnknownSerial, message).field("units")
        }
        None => {
            let message = format!("the receipt has {missing} fewer units of {stock_key} in lot {lot} than are asked");
            Reject::new(Reason::ExceedsReceipt, message).field("units")
        }
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1 as feed;
    use stockmesh_types::ItemId;

    use super::*;

    fn tea() -> StockKey {
        StockKey::of(ItemId::new("TEA-1").unwrap())
    }

    /// Units, their cost, and lots with their serial numbers.
    type Line<'a> = (Quantity, i64, &'a [(&'a str, &'a [&'a str])]);

    fn receipt(lines: &[Line<'_>]) -> ReceiptDocument {
        let line = |(quantity, minor, lots): &Line<'_>| {
            let each = *quantity / Quantity::try_from(lots.len().max(1)).unwrap();
            let group = |(lot, serials): &(&str, &[&str])| common::UnitGroup {
                quantity: each,
                lot: (*lot).to_owned(),
                bin: "A-1".to_owned(),
                serials: serials.iter().map(ToString::to_string).collect(),
                ..Default::default()
            };
            feed::ReceiptLine {
                stock_key: Some((&tea()).into()),
                quantity: *quantity,
                condition: common::Condition::Sellable.into(),
                cost: Some(common::Money { currency_code: "GBP".into(), minor: *minor }),
                units: lots.iter().map(group).collect(),
                ..Default::default()
            }
        };
        let fact = StockReceived { lines: lines.iter().map(line).collect(), ..Default::default() };
        ReceiptDocument::booked(Vec::new(), &fact)
    }

    fn named(quantity: Quantity, lot: &str, serials: &[&str]) -> UnitGroup {
        let label = |text: &str| Label::new(text, "label").unwrap();
        UnitGroup {
            lot: label(lot),
            serials: serials.iter().map(|serial| label(serial)).collect(),
            ..UnitGroup::plain(quantity)
        }
    }

    fn back(of: &mut ReceiptDocument, quantity: Quantity, units: &[UnitGroup]) -> Result<Vec<(Quantity, i64)>, Reason> {
        let taken = of.take_back(&tea(), quantity, units).map_err(|reject| reject.reason)?;
        Ok(taken.into_iter().map(|taken| (taken.quantity, taken.cost_minor)).collect())
    }

    #[test]
    fn units_go_back_from_the_last_line_on_at_the_cost_of_their_line() {
        let mut of = receipt(&[(10, 1_000, &[]), (3, 100, &[])]);
        assert_eq!(back(&mut of, 5, &[]), Ok(vec![(2, 200), (3, 100)]));
        assert_eq!((of.left(), of.left_of(&tea(), &[])), (8, 8));
        assert_eq!(back(&mut of.clone(), 9, &[]), Err(Reason::ExceedsReceipt));
        assert_eq!(back(&mut of, 8, &[]), Ok(vec![(8, 800)]));
        assert_eq!(back(&mut of, 1, &[]), Err(Reason::ExceedsReceipt));
    }

    #[test]
    fn parts_of_a_line_add_up_to_its_cost() {
        let mut of = receipt(&[(3, 100, &[])]);
        let parts: Vec<_> = (0..3).flat_map(|_| back(&mut of, 1, &[]).unwrap()).collect();
        assert_eq!(parts.iter().map(|(_, cost)| cost).sum::<i64>(), 100);
    }

    #[test]
    fn lots_and_serial_numbers_that_did_not_come_do_not_go_back() {
        let mut of = receipt(&[(4, 400, &[("L1", &[]), ("L2", &[])])]);
        assert_eq!(back(&mut of.clone(), 1, &[]), Err(Reason::LotRequired));
        assert_eq!(back(&mut of.clone(), 3, &[named(3, "L1", &[])]), Err(Reason::ExceedsReceipt));
        assert_eq!(back(&mut of.clone(), 1, &[named(1, "L3", &[])]), Err(Reason::ExceedsReceipt));
        assert_eq!(back(&mut of, 2, &[named(2, "L1", &[])]), Ok(vec![(2, 200)]));
        assert_eq!(of.left_of(&tea(), &[named(0, "L2", &[])]), 2);
        // One lot is left: it is meant.
        let taken = of.take_back(&tea(), 1, &[]).unwrap();
        assert_eq!(taken[0].units, [named(1, "L2", &[])]);

        let mut of = receipt(&[(3, 300, &[("", &["S1", "S2", "S3"])])]);
        assert_eq!(back(&mut of.clone(), 1, &[]), Err(Reason::SerialsRequired));
        assert_eq!(back(&mut of.clone(), 1, &[named(1, "", &["S9"])]), Err(Reason::UnknownSerial));
        assert_eq!(back(&mut of, 1, &[named(1, "", &["S2"])]), Ok(vec![(1, 100)]));
        assert_eq!(back(&mut of.clone(), 1, &[named(1, "", &["S2"])]), Err(Reason::UnknownSerial));
        let rest = of.take_back(&tea(), 2, &[]).unwrap();
        assert_eq!(rest[0].units, [named(2, "", &["S1", "S3"])]);
    }

    #[test]
    fn units_that_wait_in_receiving_are_no_part_of_it_until_they_are_accepted() {
        let mut of = receipt(&[(5, 500, &[])]);
        let held = BookedLine { taken: 0, condition: common::Condition::InReceiving.into(), ..of.lines[0].clone() };
        of.lines.push(held);
        assert_eq!(of.left(), 5);
        of.accept(0, &tea(), Condition::Damaged, &[], 2);
        let taken = of.take_back(&tea(), 7, &[]).unwrap();
        assert_eq!(
            taken.iter().map(|taken| taken.condition).collect::<Vec<_>>(),
            [Condition::Sellable, Condition::Damaged]
        );
    }
}
