//! Reads an item's position from the desk, the shop and the coordinator, in the order that `stockmesh_desk_core::set_aside` demands.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use desk_catalog::items;
use desk_catalog::prices::bundles::not_for_sale;
use futures::future::try_join_all;
use kit::Desk;
use kit::store::{Connection, params};
use stockmesh_desk_core::bundles::available;
use stockmesh_desk_core::set_aside::{Location, Position, Rule};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
use stockmesh_proto::coordinator::v1::{Availability, GetAvailabilityRequest, ReadConsistency, Reservation};

use super::Failure;
use super::holds::{self, held_units};
use super::tables::{self, OpenLineRow};
use crate::shops::ShopConnection;
use crate::shops::orders::ask;
use crate::shops::port::{Inventory, LocatedLevel};

/// An item with more open lines has them verified only before its level rises or units are released.
const FEW_LINES: usize = 25;
/// The coordinator's limit for one request.
const MAX_KEYS: usize = 1_000;

/// An item or a bundle in a shop.
#[derive(Default)]
pub struct Offer {
    pub item: String,
    /// An item is its own only part.
    pub parts: Vec<(String, i64)>,
    /// The shop should show none.
    pub is_withdrawn: bool,
    pub levels: Vec<LocatedLevel>,
    pub holds: Vec<Reservation>,
    /// Holds to replace.
    pub retiring: Vec<Reservation>,
    /// Holds that have lost units.
    pub broken: Vec<Reservation>,
    lines: Vec<OpenLineRow>,
    /// Lines that have fewer open units than are stored.
    pub reduced: Vec<(String, i64)>,
    /// By part.
    free: BTreeMap<String, Availability>,
}

impl Offer {
    fn shows(&self, level: &LocatedLevel, site: &str) -> bool {
        let is_mapped = |level: &LocatedLevel| level.site.as_deref() == Some(site);
        let is_its_site = if level.site.is_some() { is_mapped(level) } else { !self.levels.iter().any(is_mapped) };
        is_its_site && !level.is_duplicate && !self.is_withdrawn
    }

    fn location(&self, level: &LocatedLevel) -> Location {
        let held = |part: &str| -> i64 {
            let units = self.holds.iter().chain(&self.retiring).flat_map(held_units);
            units.filter(|(item, site, _)| *item == part && self.shows(level, site)).map(|(.., units)| units).sum()
        };
        let free = |part: &str| -> i64 {
            self.free[part].nodes.iter().filter(|at| self.shows(level, &at.node)).map(|at| at.available).sum()
        };
        Location {
            available: level.available.unwrap_or(0),
            committed: level.committed,
            stock: available(&self.parts, |part| free(part) + held(part)),
            held: available(&self.parts, held),
        }
    }

    fn waiting(&self) -> i64 {
        self.parts.iter().map(|(part, units)| (self.free[part].backordered + units - 1) / units).max().unwrap_or(0)
    }

    pub fn position(&self, held_elsewhere: i64) -> Position {
        Position {
            locations: self.levels.iter().map(|level| self.location(level)).collect(),
            imported: self.lines.iter().map(|line| line.units).sum(),
            free: available(&self.parts, |part| self.free[part].available_to_fulfill),
            waiting: self.waiting(),
            held: self.holds.len() as i64,
            retiring: self.retiring.len() as i64,
            held_elsewhere,
            oversells: self.levels.iter().any(|level| level.oversells && !level.is_duplicate),
        }
    }

    /// The site to take the next unit from: one that the shop shows, with the most free units.
    pub fn best_site(&self) -> Option<&str> {
        let sites = self.free.values().flat_map(|free| &free.nodes).filter(|at| at.available > 0);
        let best = sites.max_by_key(|at| (self.levels.iter().any(|level| self.shows(level, &at.node)), at.available));
        best.map(|at| at.node.as_str())
    }

    pub fn add_hold(&mut self, hold: Reservation) {
        for (item, site, units) in held_units(&hold) {
            let Some(free) = self.free.get_mut(item) else { continue };
            free.available_to_fulfill -= units;
            free.nodes.iter_mut().filter(|at| at.node == site).for_each(|at| at.available -= units);
        }
        self.holds.push(hold);
    }

    /// The levels that differ from these.
    pub fn changes(&self, wanted: Vec<i64>) -> Vec<(LocatedLevel, i64)> {
        self.levels
            .iter()
            .cloned()
            .zip(wanted)
            .filter(|(level, units)| level.available.unwrap_or(0) != *units)
            .collect()
    }

    fn sort_holds(&mut self, holds: Vec<Reservation>) {
        // An imported order that waits may need the very site of a hold, as a pickup does.
        let awaited_ms =
            self.lines.iter().map(|line| line.imported_ms).max().filter(|_| self.waiting() > 0).unwrap_or(0);
        let whole: Vec<Reservation>;
        (whole, self.broken) = holds.into_iter().partition(|hold| holds::is_whole(hold, &self.parts));
        (self.retiring, self.holds) =
            whole.into_iter().partition(|hold| holds::is_old(hold) || hold.created_time_ms < awaited_ms);
    }

    /// A line that was fulfilled or cancelled since it was stored would hide a new sale.
    fn needs_verifying(&self, rule: &Rule) -> bool {
        let position = self.position(0);
        let rises =
            rule.plan(&position).levels.iter().zip(&position.locations).any(|(units, at)| *units > at.available);
        let is_idle = self.levels.iter().all(|level| level.committed == 0);
        self.lines.len() <= FEW_LINES
            || rises
            || is_idle
            || position.free - position.waiting <= rule.threshold
            || position.held + position.retiring > 0
    }

    fn verify(&mut self, open: &BTreeMap<String, (String, i64)>) {
        for line in &mut self.lines {
            let counted =
                open.get(&line.line_id).filter(|(id, _)| self.levels.iter().any(|level| level.variant_id == *id));
            let units = counted.map_or(0, |(_, units)| *units);
            if units < line.units || line.units <= 0 {
                line.units = line.units.min(units);
                self.reduced.push((line.line_id.clone(), line.units));
            }
        }
    }
}

/// Reads the items that the catalog has. Writes nothing.
pub async fn read(
    desk: &Desk,
    link: &ShopConnection,
    shop: &dyn Inventory,
    items: &[String],
) -> Result<Vec<Offer>, Failure> {
    let (name, items) = (link.name.clone(), items.to_vec());
    let stored = move |connection: &Connection| {
        let mut offers = Vec::new();
        for item in items {
            if connection
                .exists("SELECT 1 FROM catalog_item WHERE item = ?1 AND lifecycle != 'draft'", params![item])?
            {
                let parts = Some(items::parts(connection, &item)?).filter(|parts| !parts.is_empty());
                offers.push(Offer {
                    parts: parts.unwrap_or_else(|| vec![(item.clone(), 1)]),
                    is_withdrawn: not_for_sale(connection, from_ref(&item))?.is_some(),
                    lines: tables::open_lines(connection, &name, &item)?,
                    item,
                    ..Offer::default()
                });
            }
        }
        Ok(offers)
    };
    let mut offers = desk.readers.read(stored).await?;
    let items: Vec<String> = offers.iter().map(|offer| offer.item.clone()).collect();
    let mut levels = shop.read_levels(&items).await?;
    holds::load(desk, link).await?;
    let mut held = Vec::new();
    for items in items.chunks(holds::CALLS) {
        held.extend(try_join_all(items.iter().map(|item| holds::of_item(desk, link, item))).await?);
    }
    let parts: BTreeSet<String> = offers.iter().flat_map(|offer| &offer.parts).map(|(part, _)| part.clone()).collect();
    let mut free = BTreeMap::new();
    for parts in Vec::from_iter(parts).chunks(MAX_KEYS) {
        let request = GetAvailabilityRequest {
            stock_keys: parts.iter().map(|item| StockKey { item: item.clone(), ..StockKey::default() }).collect(),
            consistency: ReadConsistency::Linearizable.into(),
            channel: link.channel().to_owned(),
        };
        let answer = ask!(desk, link, AvailabilityServiceClient, get_availability, request)?;
        free.extend(parts.iter().cloned().zip(answer.availability));
    }
    for (offer, holds) in offers.iter_mut().zip(held) {
        offer.levels = levels.remove(&offer.item).unwrap_or_default();
        offer.free =
            offer.parts.iter().map(|(part, _)| (part.clone(), free.get(part).cloned().unwrap_or_default())).collect();
        offer.sort_holds(holds);
    }
    let doubted: Vec<&mut Offer> =
        offers.iter_mut().filter(|offer| offer.needs_verifying(&link.settings.set_aside)).collect();
    let ids: Vec<String> = doubted.iter().flat_map(|offer| &offer.lines).map(|line| line.line_id.clone()).collect();
    let open = shop.open_lines(&ids).await?;
    doubted.into_iter().for_each(|offer| offer.verify(&open));
    Ok(offers)
}
