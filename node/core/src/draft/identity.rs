//! Handles units that move without their lot or serial number, or with a number that differs from the record.
//!
//! Serial numbers are recorded as tills and customers name them. A unit may leave without its number: a till reports a sale late, or the unit is
//! missing. The record then has more numbers than units, which raises an exception. The exception closes when a person names the missing number, or a
//! count finds it.
//!
//! Must not know: the command that takes or puts the units.

use stockmesh_types::{ExceptionCode, Quantity, Reason, Reject, StockKey};

use super::Draft;
use super::units::{Source, too_few};
use crate::site::raise::Raise;
use crate::site::{Condition, Label, Serial, Topic, UnitGroup};

impl Draft<'_> {
    /// Takes units that have already left or are in somebody's hand, and refuses no name. Known serial numbers are struck off the record. If a lot or
    /// bin has too few units, other units are taken instead. `named` may cover fewer or more units than are taken.
    ///
    /// # Errors
    /// [`Reason::InsufficientOnHand`] or [`Reason::InsufficientInCondition`].
    pub(crate) fn take_as_said(
        &mut self,
        key: &StockKey,
        condition: Condition,
        quantity: Quantity,
        named: &[UnitGroup],
    ) -> Result<Vec<UnitGroup>, Reject> {
        let counted = self.cell(key).units(condition);
        if counted < quantity {
            return Err(too_few(key, condition, counted, quantity));
        }
        let mut sources = self.sources(key, condition);
        self.cell(key).take(condition, quantity);
        let mut wanted = self.known_first(key, condition, named);
        wanted.push(UnitGroup::plain(quantity));
        let (mut taken, mut left) = (Vec::new(), quantity);
        for mut group in wanted {
            group.quantity = group.quantity.min(left);
            if group.quantity == 0 {
                continue;
            }
            left -= group.quantity;
            for serial in &group.serials {
                if self.is_recorded(key, condition, serial) {
                    self.site.serials.remove((key.item.clone(), serial.clone()));
                }
            }
            take_any(&mut sources, &group, &mut taken);
        }
        for source in &sources {
            self.set_holding(source);
        }
        Ok(taken)
    }

    fn is_recorded(&self, key: &StockKey, condition: Condition, serial: &Label) -> bool {
        let unit = self.site.serials.get(&(key.item.clone(), serial.clone()));
        unit.is_some_and(|unit| unit.stock_key == *key && unit.condition == condition)
    }

    /// Splits serialised units into single units, in this order: numbers on record (at their place), other numbers, the rest.
    fn known_first(&self, key: &StockKey, condition: Condition, named: &[UnitGroup]) -> Vec<UnitGroup> {
        let (mut known, mut others, mut plain) = (Vec::new(), Vec::new(), Vec::new());
        for group in named {
            if group.serials.is_empty() {
                plain.push(group.clone());
            }
            for serial in &group.serials {
                let one = UnitGroup { quantity: 1, serials: vec![serial.clone()], ..group.clone() };
                match self.site.serials.get(&(key.item.clone(), serial.clone())) {
                    Some(unit) if unit.stock_key == *key && unit.condition == condition => {
                        known.push(UnitGroup { lot: unit.lot.clone(), bin: unit.bin.clone(), ..one });
                    }
                    _ => others.push(one),
                }
            }
        }
        known.into_iter().chain(others).chain(plain).collect()
    }

    /// Checks that units which become sellable have the lot, expiry date and serial numbers that their item requires. A known lot keeps its expiry
    /// date. An unknown lot needs a date if the item has a shelf life, because a guess could sell expired goods.
    ///
    /// # Errors
    /// [`Reason::LotRequired`], [`Reason::SerialsRequired`], [`Reason::MissingField`].
    pub(crate) fn may_be_sold(&self, key: &StockKey, units: &[UnitGroup]) -> Result<(), Reject> {
        let Some(attributes) = self.item_attributes(&key.item) else { return Ok(()) };
        for group in units {
            let refuse = |reason, words: &str| {
                Err(Reject::new(reason, format!("{} goes back on sale: {words}", key.item)).field("units"))
            };
            if attributes.track_serials && group.serials.is_empty() {
                return refuse(Reason::SerialsRequired, "name the serial number of each unit");
            }
            if !attributes.track_lots {
                continue;
            }
            if group.lot.is_none() {
                return refuse(Reason::LotRequired, "name the lot");
            }
            let known = self.site.lots.get(&(key.clone(), group.lot.clone())).and_then(|lot| lot.expiry);
            if attributes.shelf_life_days > 0 && group.expiry.or(known).is_none() {
                return refuse(Reason::MissingField, "give the last day of its lot, which is not known here any more");
            }
        }
        Ok(())
    }

    /// Refuses lots and serial numbers for an item that has none.
    ///
    /// # Errors
    /// [`Reason::NotTracked`].
    pub(crate) fn only_tracked(&self, key: &StockKey, units: &[UnitGroup]) -> Result<(), Reject> {
        let attributes = self.item_attributes(&key.item);
        let (lots, serials) = attributes.map_or((false, false), |of| (of.track_lots, of.track_serials));
        let refuse = |words: &str| {
            Err(Reject::new(Reason::NotTracked, format!("{} {words}: leave them out", key.item)).field("units"))
        };
        if !lots && units.iter().any(|group| !group.lot.is_none()) {
            return refuse("is not kept by lot");
        }
        if !serials && units.iter().any(|group| !group.serials.is_empty()) {
            return refuse("has no serial numbers");
        }
        Ok(())
    }

    /// Serial numbers on record less sellable units. Negative if some units have no recorded number.
    fn apart(&mut self, key: &StockKey) -> Quantity {
        self.site.numbered(key, Condition::Sellable) - self.cell(key).on_hand
    }

    /// Raises an exception if more sellable units than before differ from the record, and closes settled exceptions. `document` is the subject's kind
    /// and id, and may be empty. Returns the exception; empty: none was raised.
    pub(crate) fn tell_unidentified(&mut self, key: &StockKey, document: (&'static str, &str)) -> String {
        if !self.item_attributes(&key.item).is_some_and(|attributes| attributes.track_serials) {
            return String::new();
        }
        let (state, apart) = (self.state(), self.apart(key));
        let before = match state.meta().audit {
            // Nobody was told while the node recovered.
            Some(_) => 0,
            None => {
                let counted = state.cell(key).map_or(0, |cell| cell.on_hand);
                state.site().numbered(key, Condition::Sellable) - counted
            }
        };
        let told = self.unidentified.insert(key.clone(), apart).unwrap_or(before);
        if apart == told {
            return String::new();
        }
        if apart == 0 {
            self.close_unidentified(key);
            return String::new();
        }
        let more = if apart.signum() == told.signum() { apart.abs() - told.abs() } else { apart.abs() };
        if more <= 0 {
            return String::new();
        }
        let words = if apart > 0 { "left without their serial numbers" } else { "are here without serial numbers" };
        let raise = Raise {
            code: ExceptionCode::UnitsUnidentified,
            stock_key: Some(key),
            quantity: more,
            document_kind: document.0,
            document_id: document.1,
            line: 0,
            description: format!("{more} units of {key} {words}: name them"),
        };
        self.raise(raise, None).to_string()
    }

    fn close_unidentified(&mut self, key: &StockKey) {
        let settled = self.site.exceptions_about(&[Topic::Units(key.clone())], |open| open.unidentified().is_some());
        for id in settled.into_keys() {
            self.close_exception(id, "the serial numbers on record are those of the units again", Vec::new());
        }
    }

    /// Applies the serial numbers that a person names for an exception. Units that left are struck off the record, and units that are here are added.
    ///
    /// # Errors
    /// [`Reason::SerialsRequired`], [`Reason::UnknownSerial`], [`Reason::SerialExists`].
    pub(crate) fn identify(&mut self, key: &StockKey, quantity: Quantity, serials: &[Label]) -> Result<(), Reject> {
        let apart = self.apart(key);
        let asked = quantity.min(apart.abs());
        if Quantity::try_from(serials.len()) != Ok(asked) {
            let which = if apart > 0 { "that are not here any more" } else { "that are here and on no record" };
            let message = format!("name the serial numbers of {asked} units of {key} {which}: {} given", serials.len());
            return Err(Reject::new(Reason::SerialsRequired, message).field("serials"));
        }
        for serial in serials {
            let at = (key.item.clone(), serial.clone());
            if apart > 0 {
                if !self.is_recorded(key, Condition::Sellable, serial) {
                    let message = format!("no sellable unit of {key} with serial number {serial} is on record");
                    return Err(Reject::new(Reason::UnknownSerial, message).field("serials"));
                }
                // It may lie here in another condition, as when it was found damaged.
                let elsewhere = Condition::ALL.into_iter().find(|condition| {
                    *condition != Condition::Sellable
                        && self.site.numbered(key, *condition) < self.cell(key).units(*condition)
                });
                match elsewhere {
                    Some(condition) => self.site.serials.put(at, unit(key, condition)),
                    None => self.site.serials.remove(at),
                }
            } else if self.site.serials.get(&at).is_some() {
                let message = format!("serial number {serial} of {} is on record already", key.item);
                return Err(Reject::new(Reason::SerialExists, message).field("serials"));
            } else {
                self.site.serials.put(at, unit(key, Condition::Sellable));
            }
        }
        Ok(())
    }

    /// Reconciles the serial numbers of a count. Unseen numbers without a unit are struck off the record. Seen numbers whose unit is here are added.
    /// The numbers that remain in `gone` and `come` are real movements.
    pub(crate) fn agree_with_count(&mut self, at: &Serial, gone: &mut Vec<Label>, come: &mut Vec<Label>) {
        let item = &at.stock_key.item;
        let apart = self.apart(&at.stock_key);
        let first = |of: &mut Vec<Label>, count: Quantity| -> Vec<Label> {
            let count = usize::try_from(count).unwrap_or(0).min(of.len());
            of.drain(..count).collect()
        };
        for serial in first(gone, apart) {
            self.site.serials.remove((item.clone(), serial));
        }
        for serial in first(come, -apart) {
            self.site.serials.put((item.clone(), serial), at.clone());
        }
    }
}

/// A unit without a named lot or bin.
fn unit(key: &StockKey, condition: Condition) -> Serial {
    Serial { stock_key: key.clone(), condition, lot: Label::none(), bin: Label::none() }
}

/// Takes a group's units from matching sources, then the rest from any source, in order.
fn take_any(sources: &mut [Source], group: &UnitGroup, taken: &mut Vec<UnitGroup>) {
    let mut left = group.quantity;
    for only_fitting in [true, false] {
        for source in sources.iter_mut() {
            let same_lot = group.lot.is_none() || source.key.lot == group.lot;
            let fits = same_lot && (group.bin.is_none() || source.key.bin == group.bin);
            let take = if fits || !only_fitting { left.min(source.left) } else { 0 };
            if take == 0 {
                continue;
            }
            source.left -= take;
            left -= take;
            taken.push(UnitGroup {
                quantity: take,
                lot: if same_lot { source.key.lot.clone() } else { group.lot.clone() },
                expiry: if same_lot { source.expiry.or(group.expiry) } else { group.expiry },
                bin: source.key.bin.clone(),
                serials: group.serials.clone(),
            });
        }
    }
}
