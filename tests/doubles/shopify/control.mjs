// Actions of the shop's customers and staff, and views for tests: POST /control/NAME with JSON. Amounts are pence, and `id` is an order's number in URLs.
import { bucket, counts, mistakes, tokens, writes } from "./admin.mjs";
import { all, APP, DOMAIN, find, objects, refuse, restId, settings, sum } from "./common.mjs";
import { adjust, activate, locationNamed, locations } from "./inventory.mjs";
import { addLine, checkOut, currentTotal, netPayment, pay, priced, route, share, toPence, touch } from "./orders.mjs";
import { roots as products, variantWith } from "./products.mjs";
import { announceEdit, payments, processReturn, roots as refunds } from "./refunds.mjs";
import { deliveries, post } from "./webhooks.mjs";

const HELP = {
  buy: '{"units": {"MUG-BLUE": 2}}; also payment (paid, authorized, pending), percentOff, shipping, tip, pickup (a location), taxesIncluded, test, loseAnswers, merchantEditable',
  race: '{"sku": "JUG", "quantity": 1, "times": 1}: sells just before the next writes of that stock',
  pay: '{"id": ID}',
  edit: '{"id": ID, "units": {"MUG-BLUE": 1}}: lowers quantities, or adds lines',
  discount: '{"id": ID, "percentOff": 10}: sets the discount of the first line',
  cancel: '{"id": ID}',
  refund: '{"id": ID, "units": {"MUG-BLUE": 1}, "restock": "CANCEL"} (or RETURN, NO_RESTOCK); also pence, shipping (true)',
  return: '{"id": ID, "units": {"MUG-BLUE": 1}}; also exchange, such as {"JUG": 1}',
  provider: '{"id": ID, "status": "PENDING"} (or FAILURE, SUCCESS): the status of its pending and future refunds',
  readdress: '{"id": ID, "address1": "9 New Street", "zip": "YO1 7HH"}',
  erase: '{"id": ID}: sends customers/redact to the setting complianceUrl; also topic, secret',
  add: '{"variants": [{"sku": "JUG", "pence": 900, "available": 5}]}; also title, barcode, giftCard, oversells',
  count: '{"sku": "JUG", "available": 3}; also location',
  unsubscribe: "deletes all webhook subscriptions, as Shopify does after failed deliveries",
  rotate: '{"secret": "second-secret"}: gives the app another secret',
  set: "changes and returns the settings of common.mjs",
  "expire, drain, touch": "end all access tokens; empty the bucket before the next call; announce every order again",
  "order, orders, variants, writes, status": "views",
};

const orderOf = (id) => find("Order", `gid://shopify/Order/${id}`) ?? refuse(`There is no order ${id}`);
const bySku = (lines, value) => Object.fromEntries(lines.filter(value).map((line) => [(line.lineItem ?? line).sku, value(line)]));

const view = (order) => ({
  id: order.legacyResourceId, number: order.name.slice(1), email: order.email, status: order.displayFinancialStatus(), cancelled: Boolean(order.cancelledAt),
  total: currentTotal(order), paid: netPayment(order), tax: sum([...order.lines, order.shipping], (line) => share(line, line.tax, line.currentQuantity)),
  test: order.test, exchanges: order.allReturns.filter((one) => one.exchangeLineItems({ first: 1 }).nodes.length).map((one) => one.name.slice(1)),
  extras: sum(order.lines, (line) => (line.requiresShipping ? 0 : share(line, line.total, line.currentQuantity))),
  units: bySku(order.lines, (line) => line.currentQuantity), ready: order.work.some((work) => work.isReady),
  parcels: order.fulfillments.map((one) => ({ tracking: one.trackingInfo[0]?.number ?? "", units: bySku(one.lines, (line) => line.quantity) })),
  refunds: order.transactions.filter((one) => one.kind === "REFUND" && one.status === "SUCCESS").map((one) => one.pence),
});

export const control = {
  help: () => HELP,
  buy: (cart) => view(checkOut(cart)),
  pay: ({ id }) => pay(orderOf(id)),
  cancel: ({ id }) => void refunds.orderCancel({ orderId: orderOf(id).id, restock: true, refundMethod: { originalPaymentMethodsRefund: true } }),

  return: ({ id, units, exchange = {} }) => processReturn(orderOf(id), units, exchange),

  race({ sku, quantity = 1, times = 1 }) {
    const item = variantWith(sku).inventoryItem;
    item.racingSales = Array(times).fill(() => item.levels.get(locations[0].id).available >= quantity && checkOut({ units: { [sku]: quantity } }));
  },

  edit({ id, units }) {
    const order = orderOf(id);
    const edit = refunds.orderEditBegin(order).calculatedOrder;
    for (const [sku, quantity] of Object.entries(units)) {
      const staged = edit.lines.find((one) => one.line.sku === sku);
      if (staged) refunds.orderEditSetQuantity({ id: edit.id, lineItemId: staged.id, quantity, restock: true });
      else addLine(order, route(sku, quantity));
    }
    if (edit.lines.some((one) => one.removed)) refunds.orderEditCommit(edit);
    else announceEdit(order);
  },

  discount({ id, percentOff }) {
    const order = orderOf(id);
    const [line] = order.lines;
    Object.assign(line, priced(order, toPence(line.variant.price), line.quantity, percentOff, true), { currentQuantity: line.currentQuantity });
    announceEdit(order);
  },

  refund({ id, units = {}, restock = "NO_RESTOCK", shipping = false, pence }) {
    const order = orderOf(id);
    const lines = order.lines.filter((line) => units[line.sku]);
    const refundLineItems = lines.map((line) => ({ lineItemId: line.id, quantity: units[line.sku], restockType: restock, locationId: locations[0].id }));
    const suggested = sum(lines, (line) => share(line, line.total, units[line.sku])) + (shipping ? order.shipping.total : 0);
    const transactions = pence === 0 ? [] : [{ kind: "REFUND", parentId: payments(order)[0]?.id, amount: (pence ?? suggested) / 100 }];
    refunds.refundCreate({ input: { orderId: order.id, refundLineItems, transactions, shipping: { fullRefund: shipping } } });
  },

  provider({ id, status }) {
    const order = Object.assign(orderOf(id), { refundStatus: status });
    for (const one of order.transactions) if (one.kind === "REFUND" && one.status === "PENDING") one.status = status;
    touch(order);
  },

  readdress({ id, ...address }) {
    const order = orderOf(id);
    order.shippingAddress = { ...order.shippingAddress, ...address };
    touch(order);
  },

  async erase({ id, topic = "customers/redact", secret }) {
    const order = orderOf(id);
    const customer = { id: restId(order.customer), email: order.email, phone: null };
    const orders = { [topic === "customers/redact" ? "orders_to_redact" : "orders_requested"]: [restId(order)] };
    return { status: await post(settings.complianceUrl, topic, { shop_id: 1, shop_domain: DOMAIN, customer, ...orders }, { secret }) };
  },

  add({ variants }) {
    for (const { sku, title = sku, pence, available = 0, barcode = null, giftCard = false, oversells = false } of variants) {
      const variant = {
        sku, barcode, price: pence / 100, inventoryPolicy: oversells ? "CONTINUE" : "DENY", optionValues: [{ optionName: "Title", name: "Default Title" }],
        inventoryItem: { tracked: !giftCard, requiresShipping: !giftCard },
      };
      products.productSet({ input: { title, giftCard, productOptions: [{ name: "Title" }], variants: [variant] } });
      adjust(all("InventoryItem").at(-1), locations[0], available);
    }
  },

  count({ sku, available, location = locations[0].name }) {
    const [item, place] = [variantWith(sku).inventoryItem, locationNamed(location)];
    adjust(item, place, available - activate(item, place).available);
  },

  set(changes) {
    for (const name of Object.keys(changes)) if (!(name in settings)) refuse(`There is no setting ${name}`);
    return Object.assign(settings, changes);
  },
  rotate: ({ secret }) => void Object.assign(APP, { secret }),
  expire: () => tokens.clear(),
  drain: () => void Object.assign(bucket, { isDrained: true }),
  unsubscribe: () => all("WebhookSubscription").forEach(({ id }) => objects.delete(id)),
  touch: () => all("Order").forEach((order) => touch(order)),

  order: ({ id }) => view(orderOf(id)),
  orders: () => all("Order").map(view),
  variants: ({ sku }) =>
    all("ProductVariant").filter((one) => !sku || one.sku === sku).map((variant) => {
      const levels = [...variant.inventoryItem.levels.values()];
      return {
        sku: variant.sku, title: variant.displayName(), price: variant.price, committed: sum(levels, (level) => level.committed),
        available: Object.fromEntries(levels.map((level) => [level.location.name, level.available])), peak: variant.inventoryItem.peak,
        writes: levels.map((level) => level.writes ?? 0),
      };
    }),
  writes: () => writes,
  status: () => ({ ...counts, webhooks: deliveries, topics: all("WebhookSubscription").map((one) => one.topic), mistakes: [...mistakes] }),
};
