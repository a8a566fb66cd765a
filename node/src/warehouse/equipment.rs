//! A site's trolleys and boxes, and the box for a parcel.

use prost::Message;
use stockmesh_node_core::Archive;
use stockmesh_node_core::site::Label;
use stockmesh_proto::node::v1::{Equipment, SetEquipmentRequest, ShippingBox, Trolley};
use stockmesh_types::{ItemId, Quantity, Reason, Reject};

use super::{batches, record};
use crate::engine::handhelds::Writes;
use crate::writer::View;

const RECORD: &str = "equipment";
const MOST_TROLLEYS: usize = 200;
const MOST_BOXES: usize = 50;
const MOST_TOTES: u32 = 99;
const LONGEST_SIDE_MM: u32 = 3_000;
/// Share of a box that goods can fill, per cent.
const FILL_PERCENT: i64 = 80;
/// Volume assumed for goods without one, as for folded clothes.
const CM3_PER_GRAM: i64 = 5;

/// The site's equipment.
#[must_use]
pub fn read(archive: &dyn Archive) -> Equipment {
    record(archive, RECORD).unwrap_or_default()
}

/// Name of a tote, counted from 1.
#[must_use]
pub fn tote_name(trolley: &str, tote: u32) -> String {
    format!("{trolley}-{tote:02}")
}

/// The trolley that a code names, with the number of the tote; 0: the trolley itself.
#[must_use]
pub fn scanned<'a>(equipment: &'a Equipment, code: &str) -> Option<(&'a Trolley, u32)> {
    let (name, tote) = match code.split_once('-') {
        Some((name, tote)) => (name, tote.parse().ok().filter(|number| *number > 0 && tote.len() == 2)?),
        None => (code, 0),
    };
    let trolley = equipment.trolleys.iter().find(|trolley| trolley.name.eq_ignore_ascii_case(name))?;
    (tote <= trolley.totes).then_some((trolley, tote))
}

/// Weight and volume of goods.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bulk {
    /// Grams.
    pub grams: i64,
    /// Cubic centimetres.
    pub cm3: i64,
}

impl Bulk {
    /// Of some units of an item. A missing volume is estimated from the weight.
    #[must_use]
    pub fn of(view: &View<'_>, item: &ItemId, units: Quantity) -> Self {
        let item = view.state.item(item);
        let grams = item.map_or(0, |item| item.weight_grams);
        let cm3 = item.and_then(|item| item.attributes.as_ref()).map(|known| known.volume_cm3).filter(|cm3| *cm3 > 0);
        let cm3 = cm3.unwrap_or(grams.saturating_mul(CM3_PER_GRAM));
        Self { grams: grams.saturating_mul(units), cm3: cm3.saturating_mul(units) }
    }

    /// Both together.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self { grams: self.grams.saturating_add(other.grams), cm3: self.cm3.saturating_add(other.cm3) }
    }
}

fn cm3(size: &ShippingBox) -> i64 {
    i64::from(size.length_mm) * i64::from(size.width_mm) * i64::from(size.height_mm) / 1_000
}

/// The smallest box that holds the goods, or else the largest.
#[must_use]
pub fn box_for(equipment: &Equipment, goods: Bulk) -> Option<&ShippingBox> {
    equipment.boxes.iter().find(|size| cm3(size) * FILL_PERCENT / 100 >= goods.cm3).or(equipment.boxes.last())
}

fn invalid(field: &str, message: String) -> Reject {
    Reject::new(Reason::InvalidValue, message).field(field)
}

/// Names are scanned, so they must not mean anything else here.
fn check_name(view: &View<'_>, name: &str, totes: u32) -> Result<(), Reject> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit());
    if !(3..=12).contains(&name.len()) || !is_plain || !name.starts_with(|letter: char| letter.is_ascii_uppercase()) {
        return Err(invalid(
            "name",
            "a name has 3 to 12 capitals and digits, and begins with a letter, like T01".to_owned(),
        ));
    }
    for code in (1..=totes).map(|tote| tote_name(name, tote)).chain([name.to_owned()]) {
        let is_bin = Label::new(&code, "name").is_ok_and(|bin| view.state.site().bin(&bin).is_some());
        if is_bin || ItemId::new(&code).is_ok_and(|item| view.state.item(&item).is_some()) {
            return Err(Reject::new(Reason::CodeInUse, format!("{code} is a bin or an item here")).field("name"));
        }
    }
    Ok(())
}

/// Applies a request.
///
/// # Errors
/// [`Reason::InvalidValue`], [`Reason::CodeInUse`].
pub fn set(view: &View<'_>, request: SetEquipmentRequest) -> Result<Writes, Reject> {
    let SetEquipmentRequest { node: _, trolleys, boxes, removed, weighs_parcels } = request;
    if trolleys.len() > MOST_TROLLEYS || boxes.len() > MOST_BOXES || removed.len() > MOST_TROLLEYS + MOST_BOXES {
        return Err(too_many());
    }
    let (before, mut writes) = (read(view.archive), Writes::new());
    let mut after = Equipment { weighs_parcels: weighs_parcels.unwrap_or(before.weighs_parcels), ..before.clone() };
    after.trolleys.retain(|trolley| !removed.contains(&trolley.name));
    after.boxes.retain(|size| !removed.contains(&size.name));
    for trolley in trolleys {
        if !(1..=MOST_TOTES).contains(&trolley.totes) {
            return Err(invalid("totes", format!("a trolley has 1 to {MOST_TOTES} totes")));
        }
        check_name(view, &trolley.name, trolley.totes)?;
        after.trolleys.retain(|other| other.name != trolley.name);
        after.trolleys.push(trolley);
    }
    for size in boxes {
        if [size.length_mm, size.width_mm, size.height_mm].iter().any(|mm| !(1..=LONGEST_SIDE_MM).contains(mm)) {
            return Err(invalid("length_mm", format!("each side of a box has 1 to {LONGEST_SIDE_MM} mm")));
        }
        check_name(view, &size.name, 0)?;
        after.boxes.retain(|other| other.name != size.name);
        after.boxes.push(size);
    }
    if after.trolleys.len() > MOST_TROLLEYS || after.boxes.len() > MOST_BOXES {
        return Err(too_many());
    }
    if let Some(both) = after.boxes.iter().find(|size| after.trolleys.iter().any(|trolley| trolley.name == size.name)) {
        return Err(
            Reject::new(Reason::CodeInUse, format!("{} would be both a trolley and a box", both.name)).field("name")
        );
    }
    let loads = batches::loads(view);
    for changed in before.trolleys.iter().filter(|trolley| !after.trolleys.contains(trolley)) {
        if loads.iter().any(|load| load.batch.trolley == changed.name) {
            return Err(invalid("trolleys", format!("trolley {} holds orders: pack them first", changed.name)));
        }
        writes.push(batches::deleted(&changed.name));
    }
    after.trolleys.sort_by(|one, other| one.name.cmp(&other.name));
    after.boxes.sort_by_key(cm3);
    writes.extend((after != before).then(|| (RECORD.to_owned(), Some(after.encode_to_vec()))));
    Ok(writes)
}

fn too_many() -> Reject {
    invalid("trolleys", format!("a site has at most {MOST_TROLLEYS} trolleys and {MOST_BOXES} boxes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_names_a_trolley_or_one_of_its_totes() {
        let trolleys = vec![Trolley { name: "T01".into(), totes: 12, ..Trolley::default() }];
        let equipment = Equipment { trolleys, ..Equipment::default() };
        for (code, tote) in
            [("T01", Some(0)), ("t01-12", Some(12)), ("T01-13", None), ("T01-00", None), ("T01-1", None), ("T02", None)]
        {
            assert_eq!(scanned(&equipment, code).map(|(_, tote)| tote), tote, "{code}");
        }
    }

    #[test]
    fn the_smallest_box_with_room_to_spare_is_proposed() {
        let cube = |name: &str, mm| ShippingBox {
            name: name.into(),
            length_mm: mm,
            width_mm: mm,
            height_mm: mm,
            weight_grams: 0,
        };
        let equipment = Equipment { boxes: vec![cube("SMALL", 100), cube("LARGE", 200)], ..Equipment::default() };
        for (cm3, name) in [(0, "SMALL"), (800, "SMALL"), (801, "LARGE"), (99_000, "LARGE")] {
            assert_eq!(box_for(&equipment, Bulk { grams: 0, cm3 }).unwrap().name, name, "{cm3}");
        }
    }
}
