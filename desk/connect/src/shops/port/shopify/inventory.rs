//! Reads and writes Shopify's inventory levels.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;

use super::super::{Inventory, LevelOutcome, LocatedLevel, ShopError, excerpt};
use super::client::UserError;
use super::{Shopify, gid};
use crate::shops::matches::Variant;

/// Ids in one query, which then costs at most 300 points.
const IDS: usize = 100;
/// SKUs in one search.
const SKUS: usize = 50;
/// Shopify's limit on an input array.
pub(super) const MAX_INPUTS: usize = 250;

#[derive(Deserialize)]
struct Nodes<T> {
    nodes: Vec<Option<T>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct InventoryItem {
    id: String,
    tracked: bool,
    inventory_level: Option<InventoryLevel>,
}

#[derive(Deserialize)]
struct InventoryLevel {
    quantities: Vec<NamedQuantity>,
}

#[derive(Deserialize)]
struct NamedQuantity {
    name: String,
    quantity: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct OpenLine {
    id: String,
    current_quantity: i64,
    unfulfilled_quantity: i64,
    variant: Option<Reference>,
}

#[derive(Deserialize)]
struct Reference {
    id: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct VariantNode {
    id: String,
    #[serde(default)]
    created_at: String,
    sku: Option<String>,
    barcode: Option<String>,
    display_name: String,
    price: String,
    inventory_policy: String,
    product: Reference,
    inventory_item: InventoryItem,
}

impl From<VariantNode> for Variant {
    fn from(node: VariantNode) -> Self {
        Self {
            variant_id: node.id,
            product_id: node.product.id,
            inventory_item_id: node.inventory_item.id,
            sku: excerpt(&node.sku.unwrap_or_default()),
            barcode: excerpt(&node.barcode.unwrap_or_default()),
            title: excerpt(node.display_name.trim_end_matches(" - Default Title")),
            price: node.price,
            tracked: node.inventory_item.tracked,
            oversells: node.inventory_policy == "CONTINUE",
            ..Self::default()
        }
    }
}

/// `expected`: the level to compare with, if any.
fn quantity(level: &LocatedLevel, units: i64, expected: Option<i64>) -> Value {
    json!({ "inventoryItemId": level.inventory_item_id, "locationId": level.location, "quantity": units, "changeFromQuantity": expected })
}

impl Shopify {
    async fn set_quantities(&self, quantities: &[Value]) -> Result<Result<Value, Vec<UserError>>, ShopError> {
        let input = json!({ "name": "available", "reason": "correction", "quantities": quantities });
        let variables = json!({ "input": input, "key": new_request_id() });
        self.client.try_mutate(include_str!("graphql/set_quantities.graphql"), variables).await
    }

    /// The variants with exactly these SKUs, the oldest first. Shopify's search also finds similar ones, and misses the latest.
    pub(super) async fn search_variants(&self, skus: &[String]) -> Result<Vec<Variant>, ShopError> {
        let mut found = Vec::new();
        for skus in skus.chunks(SKUS) {
            let terms: Vec<String> = skus.iter().map(|sku| format!("sku:{}", json!(sku))).collect();
            let (document, variables) =
                (include_str!("graphql/shop_variants.graphql"), json!({ "query": terms.join(" OR ") }));
            let mut nodes: Vec<VariantNode> = self.client.all(document, variables, "/productVariants").await?;
            // Shopify sorts by id, and ids don't rise.
            nodes.sort_by(|one, other| one.created_at.cmp(&other.created_at));
            let exact = nodes.into_iter().map(Variant::from).filter(|variant| skus.contains(&variant.sku));
            found.extend(exact.map(|variant| Variant { item: variant.sku.clone(), ..variant }));
        }
        Ok(found)
    }

    /// The variants of items. An item's first variant is its match, and the others are duplicates.
    pub(super) async fn variants_of(&self, items: &[String]) -> Result<Vec<Variant>, ShopError> {
        match &self.settings.matches {
            Some(matches) => matches.of_items(items).await,
            None => self.search_variants(items).await,
        }
    }

    /// Stocks a variant at a location, with no units: an activation can't compare.
    async fn activate(&self, level: &LocatedLevel) -> Result<(), ShopError> {
        let variables = json!({ "item": level.inventory_item_id, "location": level.location, "key": new_request_id() });
        self.client.mutate::<Value>(include_str!("graphql/activate_inventory.graphql"), variables).await.map(drop)
    }
}

#[tonic::async_trait]
impl Inventory for Shopify {
    async fn read_levels(&self, items: &[String]) -> Result<BTreeMap<String, Vec<LocatedLevel>>, ShopError> {
        let variants = self.variants_of(items).await?;
        let mut levels: BTreeMap<String, Vec<LocatedLevel>> = BTreeMap::new();
        for (location, site) in &self.sites {
            let mut matched = BTreeSet::new();
            for variants in variants.chunks(IDS) {
                let ids: Vec<&String> = variants.iter().map(|variant| &variant.inventory_item_id).collect();
                let (document, variables) =
                    (include_str!("graphql/inventory_levels.graphql"), json!({ "ids": ids, "location": location }));
                let found: Nodes<InventoryItem> = self.client.query(document, variables).await?;
                for variant in variants {
                    let is_duplicate = !matched.insert(&variant.item);
                    let node = found.nodes.iter().flatten().find(|node| node.id == variant.inventory_item_id);
                    let Some(InventoryItem { tracked: true, inventory_level, id }) = node else { continue };
                    let units =
                        |name| Some(inventory_level.as_ref()?.quantities.iter().find(|one| one.name == name)?.quantity);
                    levels.entry(variant.item.clone()).or_default().push(LocatedLevel {
                        variant_id: variant.variant_id.clone(),
                        inventory_item_id: id.clone(),
                        location: location.clone(),
                        site: site.clone(),
                        available: units("available"),
                        committed: units("committed").unwrap_or(0) + units("reserved").unwrap_or(0),
                        held: 0,
                        is_duplicate,
                        oversells: variant.oversells,
                    });
                }
            }
        }
        Ok(levels)
    }

    async fn open_lines(&self, ids: &[String]) -> Result<BTreeMap<String, (String, i64)>, ShopError> {
        let mut open = BTreeMap::new();
        for ids in ids.chunks(IDS) {
            let by_gid: BTreeMap<String, &String> = ids.iter().map(|id| (gid("LineItem", id), id)).collect();
            let variables = json!({ "ids": by_gid.keys().collect::<Vec<_>>() });
            let found: Nodes<OpenLine> =
                self.client.query(include_str!("graphql/open_lines.graphql"), variables).await?;
            open.extend(found.nodes.into_iter().flatten().filter_map(|line| {
                let units = line.unfulfilled_quantity.min(line.current_quantity);
                Some((by_gid.get(&line.id)?.to_string(), (line.variant?.id, units)))
            }));
        }
        Ok(open)
    }

    async fn write_levels(&self, groups: &[Vec<(LocatedLevel, i64)>]) -> Result<Vec<LevelOutcome>, ShopError> {
        let mut outcomes: Vec<_> = groups.iter().map(|group| group.is_empty().then_some(LevelOutcome::Set)).collect();
        for (group, outcome) in groups.iter().zip(&mut outcomes) {
            for (level, _) in group.iter().filter(|(level, _)| level.available.is_none()) {
                match self.activate(level).await {
                    Err(ShopError::Refused(why)) => *outcome = Some(LevelOutcome::Refused(why)),
                    other => other?,
                }
            }
        }
        // One bad quantity fails a whole call, so the other groups go again.
        while outcomes.contains(&None) {
            let (mut owners, mut quantities) = (Vec::new(), Vec::new());
            for (at, group) in groups.iter().enumerate().filter(|(at, _)| outcomes[*at].is_none()) {
                if !owners.is_empty() && owners.len() + group.len() > MAX_INPUTS {
                    break;
                }
                for (level, units) in group {
                    owners.push(at);
                    quantities.push(quantity(level, *units, level.available.or(Some(0))));
                }
            }
            let Err(errors) = self.set_quantities(&quantities).await? else {
                owners.iter().for_each(|at| outcomes[*at] = Some(LevelOutcome::Set));
                continue;
            };
            for error in errors {
                let is_stale = error.code == "CHANGE_FROM_QUANTITY_STALE";
                let outcome =
                    if is_stale { LevelOutcome::Stale } else { LevelOutcome::Refused(excerpt(&error.message)) };
                let named = error.field.iter().find_map(|part| owners.get(part.parse::<usize>().ok()?));
                for at in named.map_or(owners.as_slice(), std::slice::from_ref) {
                    outcomes[*at] = Some(outcome.clone());
                }
            }
        }
        // In a rush every comparison fails, and the level would never fall. Zero overwrites no sale, and the next pass corrects it.
        let mut zeros = Vec::new();
        for (group, outcome) in groups.iter().zip(&outcomes) {
            for (level, units) in group {
                let runs_out = Some(*units) < level.available && *units <= self.settings.set_aside.threshold;
                if *outcome == Some(LevelOutcome::Stale) && runs_out && !level.oversells {
                    zeros.push(quantity(level, 0, None));
                }
            }
        }
        for zeros in zeros.chunks(MAX_INPUTS) {
            // The next pass reports a refusal.
            let _ = self.set_quantities(zeros).await?;
        }
        Ok(outcomes.into_iter().flatten().collect())
    }
}
