// Multi-buys and basket offers without Wi-Fi. The node sends only multi-buys that compete with no other offer, and checks each sale with its own
// engine. Pure.

/** @import { BasketOffer, Goods, Multibuy } from './till-types.js' */
/** @typedef {{ item: string, each: number, quantity: number }} Row */

const MILLION = 1000000;

/** @type {<T>(list: T[], figure: (one: T) => number) => number} */
export const sum = (list, figure) => list.reduce((all, one) => all + figure(one), 0);

/** Spreads an amount by largest remainder. The earlier weight wins a tie. @param {number} minor @param {number[]} weights */
export function spread(minor, weights) {
  const whole = sum(weights, (one) => one) || 1;
  const shares = weights.map((weight) => ({ share: Math.floor((minor * weight) / whole), rest: (minor * weight) % whole }));
  const odd = minor - sum(shares, (one) => one.share);
  for (const one of [...shares].sort((a, b) => b.rest - a.rest).slice(0, odd)) one.share += 1;
  return shares.map((one) => one.share);
}

/** @param {{ item: string }} one @param {{ item: string }} other */
export const byItem = (one, other) => Number(one.item > other.item) - Number(one.item < other.item);

/** The saving, and the units that share it. `units` has a row for each unit, the cheapest first. @param {Multibuy} offer @param {Row[]} units @returns {[number, Row[]]} */
function saving({ buy, get, percent_ppm: ppm, set, amount_minor: price, most }, units) {
  const dearest = (/** @type {number} */ n) => units.slice(units.length - n);
  let sets = Math.min(Math.floor(units.length / (set || buy + get)), most || Infinity);
  if (set) {
    while (sets && sum(dearest(sets * set).slice(0, set), (one) => one.each) <= price) sets -= 1;
    return [sum(dearest(sets * set), (one) => one.each) - sets * price, dearest(sets * set)];
  }
  const reduced = units.slice(0, sets * get);
  const off = (/** @type {Row} */ row) => Math.round((row.each * reduced.filter((one) => one === row).length * ppm) / MILLION);
  return [sum([...new Set(reduced)], off), [...reduced, ...dearest(sets * buy)]];
}

/** Each line's part of its multi-buy's saving. @param {(Row & { offer?: Multibuy })[]} lines */
export function multibuySavings(lines) {
  const saved = lines.map(() => 0);
  for (const offer of new Map(lines.map(({ offer: one }) => [one?.id, one])).values()) {
    if (!offer) continue;
    const rows = lines.filter((line) => line.offer?.id === offer.id && line.each > 0).sort((a, b) => byItem(a, b) || a.quantity - b.quantity);
    const [minor, units] = saving(offer, [...rows].sort((a, b) => a.each - b.each).flatMap((row) => Array(row.quantity).fill(row)));
    const shares = spread(minor, rows.map((row) => row.each * units.filter((one) => one === row).length));
    rows.forEach((row, at) => { saved[lines.indexOf(row)] = shares[at]; });
  }
  return saved;
}

/** @typedef {{ name: string, minor: number, with_items: boolean }} Cut */
/** `each` is after quantity breaks, `single` before. `own`: the reduction or multi-buy. @typedef {Row & { single: number, own?: [string, number], basket: Goods['basket'] }} Offered */
/** Each line's discounts. @typedef {Cut[][]} Plan */

/** @param {Cut[]} cuts */
const minorOf = (cuts) => sum(cuts, (cut) => cut.minor);
/** The plan that saves most; the earlier one wins a tie. @param {Plan[]} plans */
const best = (plans) => plans.reduce((one, next) => (minorOf(next.flat()) > minorOf(one.flat()) ? next : one));

/** A plan with one more offer. `rows`: positions of its lines, sorted as the engine does. @param {BasketOffer} offer @param {number[]} rows @param {Offered[]} lines @param {Plan} plan @returns {Plan} */
function withOffer(offer, rows, lines, plan) {
  const listed = rows.map((at) => lines[at].each * lines[at].quantity);
  const due = rows.map((at, n) => listed[n] - minorOf(plan[at]));
  const [spend, units] = [sum(offer.after_discounts ? due : listed, (one) => one), sum(rows, (at) => lines[at].quantity)];
  const [, ppm, minor] = offer.tiers.filter(([threshold]) => threshold <= (offer.by_quantity ? units : spend)).at(-1) ?? [];
  if (minor === undefined || spend < offer.min_spend || units < offer.min_quantity) return plan;
  // An item discount is taken off the price of a single unit, and has to beat the quantity break.
  const breaks = rows.map((at) => (offer.order || plan[at].length ? 0 : Math.max(0, lines[at].single - lines[at].each) * lines[at].quantity));
  const values = due.map((one, n) => one + breaks[n]);
  const shares = spread(Math.min(minor, sum(values, (one) => one)), values);
  const wanted = values.map((value, n) => (ppm ? Math.round((value * ppm) / MILLION) : offer.each ? Math.min(value, minor * lines[rows[n]].quantity) : shares[n]));
  const whole = wanted.map((one, n) => Math.max(0, one - breaks[n]));
  const cuts = offer.cap && offer.cap < sum(whole, (one) => one) ? spread(offer.cap, whole) : whole;
  return plan.map((before, at) => (cuts[rows.indexOf(at)] ? [...before, { name: offer.name, minor: cuts[rows.indexOf(at)], with_items: offer.with_items }] : before));
}

/** Each line's offers: the best of item discounts alone, order discounts alone, and those of both that combine. @param {Offered[]} lines @param {number} now @returns {[string, number][][]} */
export function bestOffers(lines, now) {
  const sorted = lines.map((_, at) => at).sort((a, b) => byItem(lines[a], lines[b]) || lines[a].quantity - lines[b].quantity);
  const known = new Map(lines.flatMap((line) => line.basket?.offers ?? []).map((offer) => [offer.id, offer]));
  const running = [...known.values()].filter((offer) => !offer.until_ms || now < offer.until_ms).sort((a, b) => a.rank - b.rank);
  const rowsOf = (/** @type {BasketOffer} */ { id }) => sorted.filter((at) => lines[at].basket?.offers.some((offer) => offer.id === id));
  const add = (/** @type {Plan} */ plan, /** @type {BasketOffer} */ offer) => withOffer(offer, rowsOf(offer), lines, plan);
  /** @param {(offer: { with_order: boolean }) => boolean} fits */
  const items = (fits) => running.filter((offer) => !offer.order && fits(offer)).reduce((plan, offer) => {
    const rows = rowsOf(offer);
    return best([plan, add(plan.map((cuts, at) => (rows.includes(at) ? cuts.filter((cut) => cut.with_items && offer.with_items) : cuts)), offer)]);
  }, /** @type {Plan} */ (lines.map(({ own, basket }) => (own && (!basket || fits(basket)) ? [{ name: own[0], minor: own[1], with_items: basket?.with_items ?? false }] : []))));
  /** @param {Plan} plan @param {BasketOffer[]} offers */
  const order = (plan, offers) => best([offers.filter((offer) => offer.with_order).reduce(add, plan), ...offers.map((offer) => add(plan, offer))]);
  const ofOrder = running.filter((offer) => offer.order);
  const plans = [items(() => true), order(items((offer) => offer.with_order), ofOrder.filter((offer) => offer.with_items)), order(lines.map(() => []), ofOrder)];
  return best(plans).map((cuts) => cuts.map(({ name, minor }) => [name, minor]));
}
