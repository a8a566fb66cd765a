// Multi-buys without Wi-Fi. The node sends only those that compete with no other offer, and checks each sale with its own engine. Pure.

/** @import { Multibuy } from './till-types.js' */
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
