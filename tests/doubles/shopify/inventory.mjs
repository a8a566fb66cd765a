// Locations and their stock. A sale moves units from `available` to `committed`, and a fulfillment takes them from there.
import { create, find, page, refuse, restId, UserError } from "./common.mjs";
import { publish } from "./webhooks.mjs";

const REASONS = ["correction", "cycle_count_available", "damaged", "other", "promotion", "quality_control", "received", "restock", "safety_stock", "shrinkage"];

export const locations = ["Warehouse", "High Street", "Market stall"].map((name, index) =>
  create("Location", { name, isActive: true, fulfillsOnlineOrders: index < 2 }, 1001 + index),
);
export const locationNamed = (name) => locations.find((one) => one.name === name) ?? refuse(`There is no location ${name}`);

export function createItem() {
  const levels = new Map();
  return create("InventoryItem", { tracked: false, requiresShipping: true, levels, inventoryLevel: ({ locationId }) => levels.get(locationId) ?? null });
}

export function activate(item, location) {
  if (item.levels.has(location.id)) return item.levels.get(location.id);
  const quantity = (name) => (name === "on_hand" ? level.available + level.committed : level[name]);
  const level = { location, available: 0, committed: 0, reserved: 0, quantities: ({ names }) => names.map((name) => ({ name, quantity: quantity(name) })) };
  item.levels.set(location.id, level);
  return level;
}

export function adjust(item, location, available, committed = 0) {
  if (!item?.tracked) return;
  const level = activate(item, location);
  level.available += available;
  level.committed += committed;
  item.peak = Math.max(item.peak ?? 0, level.available);
  if (available) publish("inventory_levels/update", { inventory_item_id: restId(item), location_id: restId(location), available: level.available });
}

function faultOf({ inventoryItemId, locationId, quantity, changeFromQuantity }, entries) {
  if (changeFromQuantity === undefined) throw new Error("InventoryQuantityInput must include changeFromQuantity");
  const item = find("InventoryItem", inventoryItemId);
  if (!item) return ["inventoryItemId", "INVALID_INVENTORY_ITEM"];
  if (!find("Location", locationId)) return ["locationId", "INVALID_LOCATION"];
  if (!item.levels.has(locationId)) return ["locationId", "ITEM_NOT_STOCKED_AT_LOCATION"];
  if (entries.filter((one) => one.inventoryItemId === inventoryItemId && one.locationId === locationId).length > 1) {
    return ["locationId", "NO_DUPLICATE_INVENTORY_ITEM_ID_GROUP_ID_PAIR"];
  }
  if (quantity > 1e9) return ["quantity", "INVALID_QUANTITY_TOO_HIGH"];
  if (changeFromQuantity !== null && changeFromQuantity !== item.levels.get(locationId).available) return ["changeFromQuantity", "CHANGE_FROM_QUANTITY_STALE"];
  return null;
}

function change({ name, reason, referenceDocumentUri: uri, ...input }, list) {
  const quantities = input[list];
  if (name !== "available") throw new Error("The double only sets available quantities");
  if (!REASONS.includes(reason)) refuse("The specified reason is invalid.", ["input", "reason"], "INVALID_REASON");
  if (uri && (!URL.canParse(uri) || uri.startsWith("gid://shopify/"))) {
    refuse("The specified reference document is invalid.", ["input", "referenceDocumentUri"], "INVALID_REFERENCE_DOCUMENT");
  }
  for (const entry of quantities) find("InventoryItem", entry.inventoryItemId)?.racingSales?.pop()?.();
  const errors = quantities.flatMap((entry, index) => {
    const [field, code] = faultOf(entry, quantities) ?? [];
    return code ? [{ field: ["input", list, String(index), field], code, message: code.toLowerCase().replaceAll("_", " ") }] : [];
  });
  // One bad entry fails the whole call.
  if (errors.length) throw Object.assign(new UserError(), { errors });
  for (const { inventoryItemId, locationId, quantity, delta } of quantities) {
    const item = find("InventoryItem", inventoryItemId);
    const level = item.levels.get(locationId);
    level.writes = (level.writes ?? 0) + 1;
    adjust(item, level.location, delta ?? quantity - level.available);
  }
  return {};
}

export const roots = {
  locations: (args) => page(locations, args),

  inventoryActivate({ inventoryItemId, locationId, available }) {
    // A level that was deactivated would come back with its old quantity.
    if (available !== 0) throw new Error("inventoryActivate must set the available quantity");
    const item = find("InventoryItem", inventoryItemId) ?? refuse("The product couldn't be found.", ["inventoryItemId"]);
    return { inventoryLevel: activate(item, find("Location", locationId) ?? refuse("The location couldn't be found.", ["locationId"])) };
  },

  inventorySetQuantities: ({ input }) => change(input, "quantities"),
  inventoryAdjustQuantities: ({ input }) => change(input, "changes"),
};
