// Fulfillments and pickups. fulfillmentCreate has no idempotency key: a repeat ships more units if any remain.
import { create, find, page, refuse, sum } from "./common.mjs";
import { adjust } from "./inventory.mjs";
import { touch } from "./orders.mjs";

const FIELD = ["fulfillment"];

function openWork({ fulfillmentOrderId }) {
  const work = find("FulfillmentOrder", fulfillmentOrderId) ?? refuse("Fulfillment order does not exist.", FIELD);
  if (!["OPEN", "IN_PROGRESS"].includes(work.status)) refuse(`Fulfillment order ${work.legacyResourceId} has an unfulfillable status.`, FIELD);
  return work;
}

function unitsOf(group) {
  const { entries } = openWork(group);
  if (!group.fulfillmentOrderLineItems?.length) {
    return entries.filter((entry) => entry.remainingQuantity).map((entry) => ({ entry, quantity: entry.remainingQuantity }));
  }
  return group.fulfillmentOrderLineItems.map(({ id, quantity }) => ({
    entry: entries.find((one) => one.id === id) ?? refuse("Fulfillment order line item does not exist.", FIELD),
    quantity,
  }));
}

export const roots = {
  fulfillment: ({ id }) => find("Fulfillment", id),
  fulfillmentOrder: ({ id }) => find("FulfillmentOrder", id),

  fulfillmentCreate({ fulfillment: { lineItemsByFulfillmentOrder, trackingInfo: tracking } }) {
    const units = lineItemsByFulfillmentOrder.flatMap(unitsOf);
    const { order, location } = units[0].entry.work;
    for (const { entry, quantity } of units) {
      if (entry.work.order !== order || entry.work.location !== location) refuse("All fulfillment orders must have one order and one location.", FIELD);
      const total = sum(units.filter((one) => one.entry === entry), (one) => one.quantity);
      if (quantity < 1 || total > entry.remainingQuantity) refuse("Invalid fulfillment order line item quantity requested.", FIELD);
    }
    if (typeof tracking?.url === "string" && !URL.canParse(tracking.url)) throw new Error(`Invalid url '${tracking.url}'`);
    const lines = units.map(({ entry, quantity }) => {
      entry.remainingQuantity -= quantity;
      entry.work.status = "IN_PROGRESS";
      adjust(entry.lineItem.variant.inventoryItem, location, 0, -quantity);
      return { lineItem: entry.lineItem, quantity };
    });
    const trackingInfo = (tracking?.numbers ?? [tracking?.number]).filter(Boolean).map((number) => ({ number }));
    const fulfillment = create("Fulfillment", { status: "SUCCESS", order, location, lines, trackingInfo, fulfillmentLineItems: (args) => page(lines, args) });
    order.fulfillments.push(fulfillment);
    touch(order);
    return { fulfillment, order };
  },

  fulfillmentTrackingInfoUpdate({ fulfillmentId, trackingInfoInput: { number } }) {
    const fulfillment = find("Fulfillment", fulfillmentId) ?? refuse("Fulfillment does not exist.", ["fulfillmentId"]);
    touch(Object.assign(fulfillment, { trackingInfo: [{ number }] }).order);
    return { fulfillment };
  },

  fulfillmentOrderLineItemsPreparedForPickup({ input }) {
    const chosen = input.lineItemsByFulfillmentOrder.map(openWork);
    if (chosen.some((work) => work.deliveryMethod.methodType !== "PICK_UP" || work.isReady)) refuse("There are no line items to prepare.", ["input"]);
    for (const work of chosen) touch(Object.assign(work, { status: "IN_PROGRESS", isReady: true }).order);
    return {};
  },
};
