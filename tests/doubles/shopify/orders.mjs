// Checkout, payments and the search of orders. Amounts are pence, and everything but gift cards and tips bears 20% VAT.
import { all, create, find, now, page, refuse, restId, search, settings, sum } from "./common.mjs";
import { adjust, locationNamed, locations } from "./inventory.mjs";
import { variantWith } from "./products.mjs";
import { publish } from "./webhooks.mjs";

export function money(pence) {
  // Shopify writes 9.0 and 9.5, not 9.00 and 9.50.
  const value = { amount: (pence / 100).toFixed(2).replace(/0$/, ""), currencyCode: "GBP" };
  return { shopMoney: value, presentmentMoney: value };
}
export const toPence = (amount) => Math.round(Number(amount) * 100);

const succeeded = (order, ...kinds) => sum(order.transactions.filter((one) => one.status === "SUCCESS" && kinds.includes(one.kind)), (one) => one.pence);
export const netPayment = (order) => succeeded(order, "SALE", "CAPTURE") - succeeded(order, "REFUND");
// A capture releases the rest of its authorization.
export const capturable = (order) => (succeeded(order, "CAPTURE", "VOID") ? 0 : succeeded(order, "AUTHORIZATION"));
/** The part of a line's amount that falls on some of its units. */
export const share = (line, amount, units) => Math.round((amount * units) / line.quantity);
export const currentTotal = (order) => sum([...order.lines, order.shipping], (line) => share(line, line.total, line.currentQuantity));
/** The line's entries in fulfillment orders. */
export const workOf = (line) => line.order.work.flatMap((one) => one.entries).filter((entry) => entry.lineItem === line);

export function transact(order, kind, pence, parentTransaction = null, status = "SUCCESS") {
  const transaction = create("OrderTransaction", { kind, status, pence, parentTransaction, gateway: order.gateway, amountSet: money(pence) });
  order.transactions.push(transaction);
  return transaction;
}

function financialStatus(order) {
  if (succeeded(order, "REFUND")) return netPayment(order) ? "PARTIALLY_REFUNDED" : "REFUNDED";
  if (netPayment(order)) return netPayment(order) < currentTotal(order) ? "PARTIALLY_PAID" : "PAID";
  if (order.cancelledAt) return "VOIDED";
  return capturable(order) ? "AUTHORIZED" : "PENDING";
}

/** Announces a change, which the search index gets later. Finished orders are archived, as by Shopify's default setting. */
export function touch(order, ...topics) {
  const time = (order.updatedAt = now());
  setTimeout(() => (order.indexedAt = order.indexedAt > time ? order.indexedAt : time), settings.indexLagMs);
  for (const work of order.work) if (work.entries.every((entry) => !entry.remainingQuantity)) work.status = "CLOSED";
  order.closed = order.work.every((one) => one.status === "CLOSED") && !["PENDING", "AUTHORIZED", "PARTIALLY_PAID"].includes(financialStatus(order));
  const payload = { id: restId(order), admin_graphql_api_id: order.id, name: order.name, email: order.email, updated_at: time };
  for (const topic of [...topics, "orders/updated"]) publish(topic, payload);
}

/** A line or a shipping line. Its discount and tax keep including removed and refunded units. */
export function priced(order, each, quantity, percentOff, isTaxed) {
  const discount = Math.floor((each * quantity * percentOff) / 100);
  const subtotal = each * quantity - discount;
  const tax = isTaxed ? Math.round(subtotal / (order.taxesIncluded ? 6 : 5)) : 0;
  return {
    order, quantity, currentQuantity: quantity, subtotal, tax, total: subtotal + (order.taxesIncluded ? 0 : tax),
    originalUnitPriceSet: money(each), originalPriceSet: money(each),
    discountAllocations: discount ? [{ allocatedAmountSet: money(discount) }] : [],
    taxLines: tax ? [{ title: "GB VAT", rate: 0.2, priceSet: money(tax) }] : [],
  };
}

function assign(line, location, quantity) {
  const { order } = line;
  const methodType = line.requiresShipping ? order.method : "NONE";
  let work = order.work.find((one) => one.location === location && one.status === "OPEN" && one.deliveryMethod.methodType === methodType);
  if (!work) {
    work = create("FulfillmentOrder", {
      order, location, status: "OPEN", entries: [], deliveryMethod: { methodType }, assignedLocation: { countryCode: "GB", location },
      lineItems: (args) => page(work.entries, args),
    });
    order.work.push(work);
  }
  work.entries.push(create("FulfillmentOrderLineItem", { work, lineItem: line, remainingQuantity: quantity }));
  adjust(line.variant.inventoryItem, location, -quantity, quantity);
}

/** Chooses locations by their priority, or refuses the sale. Only the shop's own figures count: a checkout asks no app. */
export function route(sku, quantity, pickup) {
  const variant = variantWith(sku);
  const candidates = pickup ? [locationNamed(pickup)] : locations.filter((one) => one.fulfillsOnlineOrders);
  if (!variant.inventoryItem.tracked || variant.inventoryPolicy === "CONTINUE") return { variant, quantity, parts: [[candidates[0], quantity]] };
  const parts = [];
  let missing = quantity;
  for (const location of candidates) {
    const units = Math.min(missing, Math.max(0, variant.inventoryItem.levels.get(location.id)?.available ?? 0));
    if (units) parts.push([location, units]);
    missing -= units;
  }
  return missing ? refuse(`${sku} is sold out`) : { variant, quantity, parts };
}

export function addLine(order, { variant, quantity, parts, each = toPence(variant.price) }, percentOff = 0) {
  const isGoods = Boolean(variant?.inventoryItem.requiresShipping);
  const line = create("LineItem", {
    ...priced(order, each, quantity, isGoods ? percentOff : 0, isGoods),
    variant, sku: variant?.sku ?? null, name: variant?.product.title ?? "Tip", requiresShipping: isGoods, isGiftCard: Boolean(variant?.product.giftCard),
    unfulfilledQuantity: () => sum(workOf(line), (entry) => entry.remainingQuantity),
  });
  order.lines.push(line);
  for (const [location, units] of parts) assign(line, location, units);
  return line;
}

let lastNumber = 1000;

export function checkOut({ units, payment = "paid", percentOff = 0, shipping = 395, tip = 0, pickup, taxesIncluded = true, test = false, loseAnswers = [],
  merchantEditable = true }) {
  const routed = Object.entries(units).map(([sku, quantity]) => route(sku, quantity, pickup));
  const number = ++lastNumber;
  const address = {
    name: `Zoë O'Example ${number}`, company: null, address1: "2 Example Road", address2: null, city: "Leeds", zip: "LS1 1AA", provinceCode: "ENG",
    countryCodeV2: "GB", phone: null,
  };
  const order = create("Order", {
    name: `#${number}`, createdAt: now(), cancelledAt: null, cancellation: null, edited: false, test, taxesIncluded, dutiesIncluded: false,
    customer: create("Customer", {}), email: `customer${number}@example.com`, phone: null, billingAddress: address, shippingAddress: pickup ? null : address,
    discountCodes: percentOff ? [`SAVE${percentOff}`] : [], presentmentCurrencyCode: "GBP", currentTotalDutiesSet: null, currentTotalAdditionalFeesSet: null,
    method: pickup ? "PICK_UP" : "SHIPPING", gateway: payment === "pending" ? "Bank Deposit" : "shopify_payments",
    lines: [], work: [], transactions: [], fulfillments: [], refunds: [], refundStatus: "SUCCESS", loseAnswers, merchantEditable, note: null, allReturns: [],
    returns: (args) => page(order.allReturns, args),
    returnStatus: () => (order.allReturns.length ? "RETURNED" : "NO_RETURN"),
    displayFinancialStatus: () => financialStatus(order),
    totalPriceSet: () => money(sum([...order.lines, order.shipping], (line) => line.total)),
    currentTotalPriceSet: () => money(currentTotal(order)),
    totalCapturableSet: () => money(capturable(order)),
    lineItems: (args) => page(order.lines, args),
    shippingLines: (args) => page([order.shipping], args),
    fulfillmentOrders: (args) => page(order.work, args),
  });
  order.shipping = create("ShippingLine", { title: pickup ?? "Standard", refunded: 0, ...priced(order, pickup ? 0 : shipping, 1, 0, true) });
  for (const one of routed) addLine(order, one, percentOff);
  if (tip) addLine(order, { variant: null, quantity: 1, parts: [], each: tip });
  transact(order, payment === "authorized" ? "AUTHORIZATION" : "SALE", currentTotal(order), null, payment === "pending" ? "PENDING" : "SUCCESS");
  touch(order, "orders/create", ...(payment === "paid" ? ["orders/paid"] : []));
  return order;
}

/** Captures or collects what is due. */
export function pay(order) {
  transact(order, capturable(order) ? "CAPTURE" : "SALE", currentTotal(order) - netPayment(order), netPayment(order) ? null : order.transactions[0]);
  touch(order, "orders/paid");
}

export const roots = {
  order: ({ id }) => find("Order", id),

  orders(args) {
    const found = search(all("Order").filter((one) => one.indexedAt), args.query, { updated_at: (one) => one.indexedAt, created_at: (one) => one.createdAt });
    return page(found, args, (one) => (args.sortKey === "UPDATED_AT" ? one.indexedAt : one.createdAt) + one.id);
  },
};
