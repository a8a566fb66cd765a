// Refunds, edits and cancellations. Shopify records all three as a Refund; that of an edit moves no money.
import { randomUUID } from "node:crypto";
import { create, find, now, objects, page, refuse, restId, settings, sum } from "./common.mjs";
import { adjust } from "./inventory.mjs";
import { addLine, capturable, money, netPayment, route, share, toPence, touch, transact, workOf } from "./orders.mjs";
import { publish } from "./webhooks.mjs";

export const payments = (order) => order.transactions.filter((one) => one.status === "SUCCESS" && ["SALE", "CAPTURE"].includes(one.kind));

function refundable(order, payment) {
  const refunds = order.transactions.filter((one) => one.kind === "REFUND" && one.parentTransaction === payment && one.status !== "FAILURE");
  return payment.pence - sum(refunds, (one) => one.pence);
}

/** Unfulfilled units go first, unless these are returns. They stop being committed, but only a restock makes them available. */
function removeUnits({ line, quantity, restockType, location, isShipped = restockType === "RETURN" }) {
  const item = line.variant?.inventoryItem;
  line.currentQuantity -= quantity;
  if (restockType === "RETURN") adjust(item, location, quantity);
  let rest = isShipped ? 0 : quantity;
  for (const entry of workOf(line)) {
    const units = Math.min(rest, entry.remainingQuantity);
    rest -= units;
    entry.remainingQuantity -= units;
    adjust(item, entry.work.location, restockType === "CANCEL" ? units : 0, -units);
  }
  const part = (amount) => money(share(line, amount, quantity));
  return { lineItem: line, quantity, restockType, subtotalSet: part(line.subtotal), totalTaxSet: part(line.tax) };
}

function record(order, { removals, payouts = [], shipping = 0, note = null }) {
  const lines = removals.map(removeUnits);
  const transactions = payouts.map(({ payment, pence }) => transact(order, "REFUND", pence, payment, order.refundStatus));
  const shippingLines = shipping ? [create("RefundShippingLine", {})] : [];
  order.shipping.refunded += shipping;
  if (order.shipping.refunded === order.shipping.subtotal) order.shipping.currentQuantity = 0;
  const refund = create("Refund", {
    note, createdAt: now(),
    refundLineItems: (args) => page(lines, args), transactions: (args) => page(transactions, args), refundShippingLines: (args) => page(shippingLines, args),
  });
  order.refunds.push(refund);
  publish("refunds/create", { id: restId(refund), admin_graphql_api_id: refund.id, order_id: restId(order) });
  return refund;
}

function removalOf(order, { lineItemId, quantity, restockType = "NO_RESTOCK", locationId }, index) {
  const field = ["refundLineItems", String(index)];
  const line = order.lines.find((one) => one.id === lineItemId) ?? refuse("Line item does not exist", field);
  const most = { NO_RESTOCK: line.currentQuantity, CANCEL: line.unfulfilledQuantity(), RETURN: line.currentQuantity - line.unfulfilledQuantity() };
  if (!(quantity > 0 && quantity <= most[restockType])) refuse("Quantity cannot refund more items than were purchased", [...field, "quantity"]);
  if (restockType !== "NO_RESTOCK" && !locationId) refuse("A location is required to restock items", field);
  return { line, quantity, restockType, location: locationId && find("Location", locationId) };
}

function payoutOf(order, { kind, parentId, amount }) {
  if (kind !== "REFUND") refuse(`Kind ${kind.toLowerCase()} is not a valid transaction`);
  const payment = payments(order).find((one) => one.id === parentId) ?? refuse("Transactions require a parent_id associated with the order", ["transactions"]);
  if (!(toPence(amount) > 0)) refuse("Amount must be greater than zero", ["transactions"]);
  return { payment, pence: toPence(amount) };
}

function cancel(order, { restock, refundMethod, staffNote = null }) {
  const restockType = restock ? "CANCEL" : "NO_RESTOCK";
  const removals = order.lines.filter((line) => line.currentQuantity).map((line) => ({ line, quantity: line.currentQuantity, restockType }));
  const owed = payments(order).map((payment) => ({ payment, pence: refundable(order, payment) })).filter((one) => one.pence);
  const payouts = refundMethod?.originalPaymentMethodsRefund ? owed : [];
  if (capturable(order)) transact(order, "VOID", capturable(order), order.transactions[0]);
  record(order, { removals, payouts, shipping: order.shipping.subtotal - order.shipping.refunded, note: "Order canceled" });
  touch(Object.assign(order, { cancelledAt: now(), cancellation: { staffNote } }), "orders/cancelled");
}

export function announceEdit(order) {
  order.edited = true;
  // This topic's payload has no id at its top.
  publish("orders/edited", { order_edit: { id: restId(create("OrderEdit", {})), order_id: restId(order) } });
  touch(order);
}

/** Return > Process. Goods are restocked apart from the refund, and an exchange adds lines whose price is set off against it. */
export function processReturn(order, units, exchange) {
  const lines = order.lines.filter((line) => units[line.sku]);
  const added = Object.entries(exchange).map(([sku, quantity]) => addLine(order, route(sku, quantity)));
  const pence = sum(lines, (line) => share(line, line.total, units[line.sku])) - sum(added, (line) => line.total);
  const removals = lines.map((line) => ({ line, quantity: units[line.sku], restockType: "NO_RESTOCK", isShipped: true }));
  const refund = record(order, { removals, payouts: pence > 0 ? [{ payment: payments(order)[0], pence }] : [] });
  const exchanged = added.map((line) => create("ExchangeLineItem", { lineItems: [line] }));
  order.allReturns.push(create("Return", {
    name: `${order.name}-R${order.allReturns.length + 1}`, createdAt: now(),
    refunds: (args) => page([refund], args), exchangeLineItems: (args) => page(exchanged, args),
  }));
  touch(order);
}

const editOf = (id) => find("CalculatedOrder", id) ?? refuse("The calculated order does not exist.", ["id"]);

export const roots = {
  refund: ({ id }) => find("Refund", id),
  job: ({ id }) => find("Job", id),

  refundCreate({ input }) {
    const order = find("Order", input.orderId) ?? refuse("Order does not exist", ["orderId"]);
    if (input.currency && input.currency !== order.presentmentCurrencyCode) refuse("Currency must be the presentment currency", ["currency"]);
    const removals = (input.refundLineItems ?? []).map((one, index) => removalOf(order, one, index));
    const payouts = (input.transactions ?? []).map((one) => payoutOf(order, one));
    if (sum(payouts, (one) => one.pence) > netPayment(order) || payouts.some(({ payment, pence }) => pence > refundable(order, payment))) {
      refuse("Refund amount is greater than net payment received");
    }
    const shippingLeft = order.shipping.subtotal - order.shipping.refunded;
    const shipping = input.shipping?.fullRefund ? shippingLeft : toPence(input.shipping?.amount ?? 0);
    if (shipping > shippingLeft) refuse("Shipping refund exceeds the shipping that is left", ["shipping"]);
    if (!removals.length && !payouts.length && !shipping) refuse("A refund needs line items, shipping or transactions");
    const refund = record(order, { removals, payouts, shipping, note: input.note });
    touch(order);
    return { refund, order };
  },

  orderCancel(args) {
    const order = find("Order", args.orderId) ?? refuse("Order does not exist", ["orderId"], "NOT_FOUND");
    if (order.cancelledAt) refuse("Cannot cancel an order that has already been canceled", ["orderId"], "INVALID");
    if (order.fulfillments.length) refuse("Cannot cancel an order that has outstanding fulfillments", ["orderId"], "INVALID");
    if (args.staffNote?.length > 255) refuse("Staff note is too long.", ["staffNote"], "INVALID");
    const job = create("Job", { done: false }, randomUUID());
    setTimeout(() => {
      if (!order.cancelledAt && !order.fulfillments.length) cancel(order, args);
      job.done = true;
    }, settings.jobMs);
    return { job, order };
  },

  orderEditBegin({ id }) {
    const order = find("Order", id) ?? refuse("The order does not exist.", ["id"]);
    if (order.closed || order.cancelledAt || !order.merchantEditable) refuse("The order cannot be edited.");
    const lines = order.lines.map((line) => ({
      line, id: line.id.replace("LineItem", "CalculatedLineItem"), quantity: line.currentQuantity, editableQuantity: line.unfulfilledQuantity(), removed: 0,
    }));
    return { calculatedOrder: create("CalculatedOrder", { order, lines, lineItems: (args) => page(lines, args) }) };
  },

  orderEditSetQuantity({ id, lineItemId, quantity, restock }) {
    const staged = editOf(id).lines.find((one) => one.id === lineItemId) ?? refuse("The line item does not exist on the order.", ["lineItemId"]);
    const fewer = staged.quantity - quantity;
    if (fewer < 0) throw new Error("The double's edits only lower quantities");
    if (fewer > staged.editableQuantity) refuse("Fulfilled units can't be edited.", ["quantity"]);
    Object.assign(staged, { quantity, restock, editableQuantity: staged.editableQuantity - fewer, removed: staged.removed + fewer });
    return { calculatedLineItem: staged };
  },

  orderEditCommit({ id }) {
    const { order, lines } = editOf(id);
    const changed = lines.filter((one) => one.removed);
    if (!changed.length) refuse("There must be at least one change to be made.", ["id"]);
    if (changed.some(({ line, removed }) => removed > line.unfulfilledQuantity())) refuse("The order has changed since the edit began.", ["id"]);
    objects.delete(id);
    record(order, { removals: changed.map(({ line, removed, restock }) => ({ line, quantity: removed, restockType: restock ? "CANCEL" : "NO_RESTOCK" })) });
    announceEdit(order);
    return { order };
  },
};
