// A basket's arithmetic, and its fields in a step. Pure.

import { bestOffers, byItem, multibuySavings, spread, sum } from './till-offers.js';

/** @import { Basket, Discount, Fields, Goods, Line, Payment, Quote, Terms, Unit } from './till-types.js' */

const MILLION = 1000000;

export { sum };

/** @returns {Basket} */
export const emptyBasket = () => ({
  id: '', lines: [], loads: [], codes: [], why: '', customer: '', age: 0, payments: [], paidOut: [], charges: 0, at: 0,
  quote: { lines: [], age: 0, verdicts: [], approval: null }, online: true,
});

/** @param {Basket} basket */
export const isEmpty = (basket) => !basket.lines.length && !basket.loads.length && !basket.payments.length && !basket.tradeIn;
/** @param {Basket} basket */
export const total = (basket) => sum(basket.quote.lines, (line) => line.paid) + sum(basket.loads, (load) => load.minor);
/** Negative: the customer gets money. @param {Basket} basket */
export const due = (basket) => total(basket) - sum(basket.payments, (one) => one.minor) - (basket.tradeIn?.minor ?? 0);
/** Prices must not move once the customer has begun to pay. @param {Basket} basket */
export const isLocked = (basket) => Boolean(basket.attempt) || basket.payments.some((one) => one.kind !== 'exchange');

/** The codes and offers that the device could not give a basket. @param {Basket} basket */
export const missedOffers = ({ online, codes, lines }) => (
  online || !lines.length ? [] : [...new Set([...codes, ...lines.flatMap((line) => (line.typed === undefined && line.goods.online_offers) || [])])]);

/** A typed decimal number, scaled by 10^digits; null: it is none. @param {string} text @param {number} digits */
export function decimal(text, digits) {
  const [, whole, fraction = ''] = /^(\d{1,7})(?:[.,](\d*))?$/.exec(text.trim().replace(/^[.,](?=\d)/, '0.')) ?? [];
  return whole === undefined || fraction.length > digits ? null : Number(whole + fraction.padEnd(digits, '0'));
}

/** A share, rounded half to even as the node books it. @param {number} minor @param {number} part @param {number} whole */
function share(minor, part, whole) {
  const rest = (minor * part) % whole;
  const below = (minor * part - rest) / whole;
  return below + Number(2 * rest > whole || (2 * rest === whole && below % 2 === 1));
}

/** @param {number} minor @param {number[]} rates */
const taxed = (minor, rates = []) => minor + sum(rates, (ppm) => share(minor, ppm, MILLION));

/** The taxes that a basket's prices include, by rate. @param {Basket} basket */
export function includedTaxes({ lines, quote }) {
  /** @type {Map<number, number>} */
  const taxes = new Map();
  lines.forEach(({ goods: { included_ppm: rates = [] } }, at) => {
    for (const ppm of rates) taxes.set(ppm, (taxes.get(ppm) ?? 0) + share(quote.lines[at].shown, ppm, MILLION + sum(rates, (one) => one)));
  });
  return [...taxes].sort(([a], [b]) => b - a);
}

/** @param {number} minor @param {Discount} [discount] */
const off = (minor, discount) => Math.min(minor, discount?.kind === 'percent' ? Math.round((minor * discount.value) / MILLION) : discount?.value ?? 0);

/** @param {Goods} goods @param {number} now */
export const runningOffer = ({ offer }, now) => (offer && (!offer.until_ms || now < offer.until_ms) ? offer : undefined);

/**
 * Prices a basket from the device's cache: list prices, quantity breaks, plain reductions, multi-buys, basket offers and the cashier's discounts.
 * @param {Basket} basket @param {Terms} terms @param {number} now @returns {Quote}
 */
export function offlineQuote(basket, terms, now) {
  const units = (/** @type {Goods} */ { item }) => sum(basket.lines, (line) => (line.goods.item === item ? line.quantity : 0));
  const multibuys = multibuySavings(basket.lines.map(({ goods: { item, price_minor: each = 0, multibuy }, quantity, typed }) => (
    { item, each, quantity, offer: typed === undefined && (!multibuy?.until_ms || now < multibuy.until_ms) ? multibuy : undefined })));
  const offered = basket.lines.map(({ goods, quantity, typed }, at) => {
    const each = goods.steps?.filter(([from]) => from <= units(goods)).at(-1)?.[1] ?? goods.price_minor ?? 0;
    const offer = typed === undefined ? runningOffer(goods, now) : undefined;
    const saved = multibuys[at] || Math.max(0, each - (offer?.each_minor ?? each)) * quantity;
    /** @type {[string, number] | undefined} */
    const own = saved ? [(offer ?? goods.multibuy)?.name ?? '', saved] : undefined;
    return { item: goods.item, each, single: goods.price_minor ?? 0, quantity, own, basket: typed === undefined ? goods.basket : undefined };
  });
  const priced = bestOffers(offered, now).map((offers, at) => {
    const [{ goods, quantity, typed, discount }, listed, saved] = [basket.lines[at], offered[at].each, sum(offers, ([, minor]) => minor)];
    const before = (typed ?? listed) * quantity - saved;
    return { goods, item: goods.item, each: typed ?? listed, offers, regular: listed * quantity - saved, before, left: before - off(before, discount) };
  });
  const sorted = [...priced].sort((a, b) => byItem(a, b) || a.left - b.left);
  const shares = spread(off(sum(priced, (line) => line.left), basket.discount), sorted.map((line) => line.left));
  const lines = priced.map(({ goods, each, offers, regular, before, left }, at) => {
    const shown = left - shares[sorted.indexOf(priced[at])];
    const cut = Math.max(0, regular - shown);
    const isDeep = goods.price_minor === undefined ? !terms.manager : cut > Math.ceil((regular * (terms.limit_ppm ?? MILLION)) / MILLION);
    return { each, prior: goods.offer?.prior_minor, offers, shown, cut, isDeep, manual: before - shown, paid: taxed(shown, goods.taxes_ppm), ended: goods.ended };
  });
  const cut = sum(lines, (line) => line.cut);
  const needsManager = (cut > (terms.limit_minor ?? cut) || lines.some((line) => line.isDeep)) && cut > (basket.agreed?.cut ?? -1);
  const age = Math.max(0, ...basket.lines.map((line) => line.goods.age ?? 0));
  return { lines, age, verdicts: [], approval: needsManager ? { sale: basket.id, cut } : null };
}

/** The scan as a unit, if it names the lot or the serial number that the goods need. @param {Goods} goods @param {string} text @returns {Unit | undefined} */
export function unitOf(goods, text) {
  const names = (/** @type {number} */ key) => new RegExp(`[(/]${key}[)/]|(\u001d|01\\d{14})(1[1357]\\d{6})*${key}`).test(text);
  return (goods.serials ? names(21) : goods.tracked && names(10)) ? ['unit', text] : undefined;
}

/** The node takes the units of a line only if all are named. @param {string} id @param {Pick<Line, 'units' | 'quantity'>} line @returns {Fields} */
export const unitFields = (id, { units, quantity }) => (units.length === quantity ? units.map(([kind, text]) => [`${kind}.${id}`, text]) : []);

/** @param {Payment[]} payments @returns {Fields} */
export const paymentFields = (payments) => payments.flatMap((one, at) => Object.entries({
  [`pay.${at}`]: one.minor, [`kind.${at}`]: one.kind, [`tendered.${at}`]: one.tendered ?? '', [`card.${at}`]: one.reference ?? '',
  ...(one.approval && { [`attempt.${at}`]: one.approval.attempt, [`reference.${at}`]: one.approval.reference }),
}));

/** A line's name in forms. An item may stand on several lines. @param {Basket} basket @param {number} at */
function keyOf({ lines }, at) {
  const { item } = lines[at].goods;
  return lines.findIndex((line) => line.goods.item === item) === at ? item : `${item}~${at}`;
}

/** The fields by which the node prices a basket. @param {Basket} basket */
export function basketFields(basket) {
  /** @type {Fields} */
  const fields = [['sale', basket.id], ['customer', basket.customer], ['agreed', basket.agreed?.proof ?? '']];
  for (const [at, { quantity, typed, rate, discount }] of basket.lines.entries()) {
    const key = keyOf(basket, at);
    fields.push([`line.${key}`, quantity]);
    if (typed !== undefined) fields.push([`price.${key}`, typed], [`typed.${key}`, 1], [`rate.${key}`, rate ?? '']);
    if (discount) fields.push([`${discount.kind}.${key}`, discount.value]);
  }
  if (basket.discount) fields.push([basket.discount.kind, basket.discount.value]);
  for (const code of basket.codes) fields.push(['code', code]);
  for (const ticket of basket.swaps ?? []) fields.push(['swap', ticket]);
  return fields;
}

/** The step that books a paid basket. @param {Basket} basket */
export function saleFields(basket) {
  /** @type {Fields} */
  const fields = [['do', 'sell'], ...basketFields(basket), ['why', basket.why], ['age', basket.age], ...paymentFields(basket.payments)];
  basket.lines.forEach((line, at) => {
    const key = keyOf(basket, at);
    const { shown, paid } = basket.quote.lines[at];
    fields.push([`shown.${key}`, shown], [`paid.${key}`, paid], ...unitFields(key, line));
    if (line.confirmed) fields.push(['ended', line.goods.item]);
  });
  basket.loads.forEach((load, at) => fields.push([`load.l${at}`, load.minor], [`card.l${at}`, load.number], [`kind.l${at}`, load.credit ? 'store_credit' : 'gift_card']));
  return fields;
}
