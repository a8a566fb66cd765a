//! Models units with a lot, a bin or a serial number. Units that share a lot and a bin form one heap.

use stockmesh_node_core::site::{Condition, UnitGroup};
use stockmesh_types::StockKey;

use super::super::SHELF_LIFE_DAYS;
use super::{Done, No, Notebook};

/// Units that share lot and bin.
#[derive(Clone, Debug, PartialEq)]
pub struct Bunch {
    pub units: i64,
    pub lot: String,
    pub expiry: Option<i64>,
    pub bin: String,
    pub serials: Vec<String>,
}

impl Bunch {
    pub fn plain(units: i64) -> Self {
        Self { units, lot: String::new(), expiry: None, bin: String::new(), serials: Vec::new() }
    }

    pub fn of(group: &UnitGroup) -> Self {
        Self {
            units: group.quantity,
            lot: group.lot.to_string(),
            expiry: group.expiry.map(|date| date.days()),
            bin: group.bin.to_string(),
            serials: group.serials.iter().map(ToString::to_string).collect(),
        }
    }
}

/// Taker of units.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum For {
    /// A customer: nothing expired, first expired first, serial numbers named.
    Customer,
    /// The site: serial numbers named.
    Site,
    /// The record of what has happened.
    Record,
}

/// A place with units, as people walk to it.
#[derive(Clone, Debug)]
pub struct Heap {
    pub lot: String,
    pub bin: String,
    pub expiry: Option<i64>,
    pub units: i64,
}

impl Notebook {
    /// Places with units, in picking order: first expired first, lots before units without a lot, loose units before bins, bins in walk order.
    pub fn heaps(&self, key: &StockKey, condition: Condition) -> Vec<Heap> {
        let mut heaps = Vec::new();
        let mut known = 0;
        for ((of, is, lot, bin), units) in &self.piles {
            if of == key && *is == condition {
                let expiry = self.lots.get(&(key.clone(), lot.clone())).copied().flatten();
                heaps.push(Heap { lot: lot.clone(), bin: bin.clone(), expiry, units: *units });
                known += units;
            }
        }
        let loose = self.shelf(key).of(condition) - known;
        if loose > 0 {
            heaps.push(Heap { lot: String::new(), bin: String::new(), expiry: None, units: loose });
        }
        let walk = |bin: &String| self.bins.get(bin).map_or(0, |(_, walk)| *walk);
        heaps.sort_by_key(|heap| {
            let Heap { lot, bin, expiry, units: _ } = heap.clone();
            let walk = walk(&bin);
            ((expiry.is_none(), expiry, lot.is_empty(), lot), (!bin.is_empty(), walk, bin))
        });
        heaps
    }

    fn write_heaps(&mut self, key: &StockKey, condition: Condition, heaps: &[Heap]) {
        for Heap { lot, bin, units, .. } in heaps {
            let place = (key.clone(), condition, lot.clone(), bin.clone());
            if lot.is_empty() && bin.is_empty() {
                continue;
            }
            if *units > 0 {
                self.piles.insert(place, *units);
            } else {
                self.piles.remove(&place);
            }
        }
    }

    pub fn take(
        &mut self,
        key: &StockKey,
        condition: Condition,
        units: i64,
        named: &[UnitGroup],
        whom: For,
    ) -> Done<Vec<Bunch>> {
        if self.shelf(key).of(condition) < units {
            return Err(No);
        }
        let mut named: Vec<Bunch> = named.iter().map(Bunch::of).collect();
        if named.len() == 1 && named[0].units == 0 {
            named[0].units = units;
        }
        let counted = |bunch: &Bunch| bunch.serials.is_empty() || bunch.serials.len() as i64 == bunch.units;
        if !named.is_empty()
            && (named.iter().map(|bunch| bunch.units).sum::<i64>() != units || !named.iter().all(counted))
        {
            return Err(No);
        }
        let by_number = key.item.as_str() == "S" && whom != For::Record;
        if by_number && (named.is_empty() || named.iter().any(|bunch| bunch.serials.is_empty())) {
            return Err(No);
        }
        let mut heaps = self.heaps(key, condition);
        *self.shelf_mut(key).counter(condition) -= units;
        let last_day = (whom == For::Customer).then(|| self.today());
        let mut taken = Vec::new();
        let any_named = !named.is_empty();
        for bunch in if any_named { named } else { vec![Bunch::plain(units)] } {
            if bunch.serials.is_empty() {
                take_bunch(&mut heaps, &bunch, last_day, &mut taken)?;
                continue;
            }
            for serial in &bunch.serials {
                let at = (key.item.to_string(), serial.clone());
                let fits = self.serials.get(&at).filter(|(of, is, lot, bin)| {
                    of == key
                        && *is == condition
                        && (bunch.lot.is_empty() || *lot == bunch.lot)
                        && (bunch.bin.is_empty() || *bin == bunch.bin)
                });
                let one = Bunch { units: 1, serials: vec![serial.clone()], ..bunch.clone() };
                let one = match fits.cloned() {
                    Some((_, _, lot, bin)) => {
                        self.serials.remove(&at);
                        Bunch { lot, bin, ..one }
                    }
                    None if by_number => return Err(No),
                    None => one,
                };
                take_bunch(&mut heaps, &one, last_day, &mut taken)?;
            }
        }
        if let (Some(today), true) = (last_day, any_named) {
            let usable =
                heaps.iter().filter(|heap| heap.units > 0 && heap.expiry.is_some_and(|expiry| expiry >= today));
            let first = usable.filter_map(|heap| heap.expiry).min();
            let later = |bunch: &Bunch| {
                let expiry = self.lots.get(&(key.clone(), bunch.lot.clone())).copied().flatten();
                !bunch.lot.is_empty() && first.is_some_and(|first| expiry.is_none_or(|expiry| expiry > first))
            };
            if taken.iter().any(later) {
                return Err(No);
            }
        }
        self.write_heaps(key, condition, &heaps);
        Ok(taken)
    }

    /// Takes units that have left or are in somebody's hands, as named. Serial numbers in the book go first. If the named place is empty, any unit is
    /// taken.
    pub fn take_as_said(
        &mut self,
        key: &StockKey,
        condition: Condition,
        units: i64,
        named: &[UnitGroup],
    ) -> Vec<Bunch> {
        let mut heaps = self.heaps(key, condition);
        *self.shelf_mut(key).counter(condition) -= units;
        let (mut known, mut others, mut plain) = (Vec::new(), Vec::new(), Vec::new());
        for bunch in named.iter().map(Bunch::of) {
            for serial in &bunch.serials {
                let one = Bunch { units: 1, serials: vec![serial.clone()], ..bunch.clone() };
                match self.serials.get(&(key.item.to_string(), serial.clone())) {
                    Some((of, is, lot, bin)) if of == key && *is == condition => {
                        known.push(Bunch { lot: lot.clone(), bin: bin.clone(), ..one });
                    }
                    _ => others.push(one),
                }
            }
            plain.extend(bunch.serials.is_empty().then_some(bunch));
        }
        let (mut left, mut taken) = (units, Vec::new());
        let numbered = known.len();
        for (n, bunch) in known.into_iter().chain(others).chain(plain).chain([Bunch::plain(units)]).enumerate() {
            let mut wanted = bunch.units.min(left);
            if wanted == 0 {
                continue;
            }
            left -= wanted;
            if n < numbered {
                self.serials.remove(&(key.item.to_string(), bunch.serials[0].clone()));
            }
            for anywhere in [false, true] {
                for heap in &mut heaps {
                    let same_lot = bunch.lot.is_empty() || bunch.lot == heap.lot;
                    let fits = same_lot && (bunch.bin.is_empty() || bunch.bin == heap.bin);
                    let here = if fits || anywhere { wanted.min(heap.units) } else { 0 };
                    if here > 0 {
                        heap.units -= here;
                        wanted -= here;
                        let (lot, expiry) = if same_lot {
                            (&heap.lot, heap.expiry.or(bunch.expiry))
                        } else {
                            (&bunch.lot, bunch.expiry)
                        };
                        let (lot, bin) = (lot.clone(), heap.bin.clone());
                        taken.push(Bunch { units: here, lot, expiry, bin, serials: bunch.serials.clone() });
                    }
                }
            }
        }
        self.write_heaps(key, condition, &heaps);
        taken
    }

    /// Refuses lots and serial numbers for an item that has none.
    pub fn only_its_own(&self, key: &StockKey, bunches: &[Bunch]) -> Done {
        let (by_lot, by_number) = (key.item.as_str() == "L", key.item.as_str() == "S");
        let wrong = |bunch: &Bunch| (!by_lot && !bunch.lot.is_empty()) || (!by_number && !bunch.serials.is_empty());
        if bunches.iter().any(wrong) { Err(No) } else { Ok(()) }
    }

    /// Units that go back on sale need a serial number, or a lot and its last day.
    pub fn may_be_sold(&self, key: &StockKey, bunches: &[Bunch]) -> Done {
        let known = |bunch: &Bunch| self.lots.get(&(key.clone(), bunch.lot.clone())).copied().flatten();
        let fits = |bunch: &Bunch| match key.item.as_str() {
            "S" => !bunch.serials.is_empty(),
            "L" => !bunch.lot.is_empty() && bunch.expiry.or(known(bunch)).is_some(),
            _ => true,
        };
        if bunches.iter().all(fits) { Ok(()) } else { Err(No) }
    }

    /// Supplies the serial numbers of unidentified units.
    pub fn name(&mut self, key: &StockKey, units: i64, serials: &[String]) -> Done {
        let apart = self.apart(key);
        if serials.len() as i64 != units.min(apart.abs()) {
            return Err(No);
        }
        for serial in serials {
            let at = (key.item.to_string(), serial.clone());
            let place = |condition| (key.clone(), condition, String::new(), String::new());
            let known = self.serials.get(&at).cloned();
            if apart < 0 {
                if known.is_some() {
                    return Err(No);
                }
                self.serials.insert(at, place(Condition::Sellable));
                continue;
            }
            if known.is_none_or(|(of, is, ..)| of != *key || is != Condition::Sellable) {
                return Err(No);
            }
            let lacks = |condition: &Condition| {
                let numbers = self.serials.values().filter(|(of, is, ..)| of == key && is == condition);
                *condition != Condition::Sellable && (numbers.count() as i64) < self.shelf(key).of(*condition)
            };
            match Condition::ALL.into_iter().find(lacks) {
                Some(condition) => self.serials.insert(at, place(condition)),
                None => self.serials.remove(&at),
            };
        }
        Ok(())
    }

    pub fn put(&mut self, key: &StockKey, condition: Condition, bunches: &[Bunch]) -> Done {
        *self.shelf_mut(key).counter(condition) += bunches.iter().map(|bunch| bunch.units).sum::<i64>();
        for Bunch { units, lot, expiry, bin, serials } in bunches {
            if !bin.is_empty() && !self.bins.contains_key(bin) {
                return Err(No);
            }
            if !lot.is_empty() {
                let known = self.lots.entry((key.clone(), lot.clone())).or_insert(*expiry);
                match (*known, *expiry) {
                    (Some(known), Some(given)) if known != given => return Err(No),
                    (None, given) => *known = given,
                    _ => {}
                }
            }
            for serial in serials {
                let at = (key.item.to_string(), serial.clone());
                if let Some((of, is, ..)) = self.serials.get(&at).cloned() {
                    // It is here, unless units of its kind left without a name and more numbers are known than units are there.
                    let recorded = self.serials.values().filter(|(key, condition, ..)| *key == of && *condition == is);
                    let elsewhere = of != *key || is != condition;
                    if !elsewhere || recorded.count() as i64 <= self.shelf(&of).of(is) {
                        return Err(No);
                    }
                }
                self.serials.insert(at, (key.clone(), condition, lot.clone(), bin.clone()));
            }
            if !lot.is_empty() || !bin.is_empty() {
                *self.piles.entry((key.clone(), condition, lot.clone(), bin.clone())).or_default() += units;
            }
        }
        Ok(())
    }

    /// Checks that incoming units have the identification that their item requires.
    pub fn identified(&self, key: &StockKey, units: i64, named: &[UnitGroup]) -> Done<Vec<Bunch>> {
        let mut bunches: Vec<Bunch> = named.iter().map(Bunch::of).collect();
        if bunches.is_empty() {
            bunches.push(Bunch::plain(units));
        }
        if bunches.len() == 1 && bunches[0].units == 0 {
            bunches[0].units = units;
        }
        let (by_lot, by_number) = (key.item.as_str() == "L", key.item.as_str() == "S");
        if bunches.iter().map(|bunch| bunch.units).sum::<i64>() != units {
            return Err(No);
        }
        let default = self.today() + SHELF_LIFE_DAYS;
        for bunch in &mut bunches {
            let counted = bunch.serials.is_empty() || bunch.serials.len() as i64 == bunch.units;
            if by_lot == bunch.lot.is_empty() || by_number == bunch.serials.is_empty() || !counted {
                return Err(No);
            }
            if by_lot && bunch.expiry.is_none() && !self.lots.contains_key(&(key.clone(), bunch.lot.clone())) {
                bunch.expiry = Some(default);
            }
        }
        Ok(bunches)
    }

    /// Shrinks piles to the units present. Units that left unnamed are taken off them in picking order.
    pub fn shrink(&mut self, key: &StockKey) {
        for condition in Condition::ALL {
            let heaps = self.heaps(key, condition);
            let known = |heap: &&Heap| !heap.lot.is_empty() || !heap.bin.is_empty();
            let mut excess =
                heaps.iter().filter(known).map(|heap| heap.units).sum::<i64>() - self.shelf(key).of(condition);
            let mut left = heaps.clone();
            for heap in &mut left {
                let gone = excess.clamp(0, heap.units);
                heap.units -= gone;
                excess -= gone;
            }
            self.write_heaps(key, condition, &left);
        }
    }

    pub fn forget_empty_lots(&mut self) {
        let piles = &self.piles;
        self.lots.retain(|(key, lot), _| piles.keys().any(|(of, _, is, _)| of == key && is == lot));
    }
}

fn take_bunch(heaps: &mut [Heap], bunch: &Bunch, last_day: Option<i64>, taken: &mut Vec<Bunch>) -> Done {
    let mut left = bunch.units;
    for heap in heaps {
        let fits = (bunch.lot.is_empty() || heap.lot == bunch.lot) && (bunch.bin.is_empty() || heap.bin == bunch.bin);
        let expired = last_day.is_some_and(|today| heap.expiry.is_some_and(|expiry| expiry < today));
        let here = if fits && !expired { left.min(heap.units) } else { 0 };
        if here > 0 {
            heap.units -= here;
            left -= here;
            let (lot, bin) = (heap.lot.clone(), heap.bin.clone());
            taken.push(Bunch { units: here, lot, expiry: heap.expiry, bin, serials: bunch.serials.clone() });
        }
    }
    if left == 0 { Ok(()) } else { Err(No) }
}
