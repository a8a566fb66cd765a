// The till's baskets on the device. Every change is stored before it is shown, so a reload loses nothing.

import { say } from './parts.js';
import { nextId, prepare } from './receipt.js';
import { ask, flush, isReached, keep } from './send.js';
import * as store from './store.js';
import t from './texts.js';
import { basketFields, emptyBasket, isEmpty, isLocked, offlineQuote } from './till-basket.js';
import { Refusal, close, noteDrawer, request, terms } from './till-screen.js';

/** @import { Basket, Fields } from './till-types.js' */

/** Outlives a sign-out (`forgetPages`), because a basket may be partly paid. */
const BASKETS = `baskets ${terms.site}`;
/** Goes with a sign-out: customers' names, and the last sale with the numbers of its gift cards. */
const SESSION = `till ${terms.site}`;
const MOST_PARKED = 20;

const fresh = () => ({
  basket: emptyBasket(),
  parked: /** @type {Basket[]} */ ([]),
  sold: /** @type {{ basket: Basket, step: number } | null} */ (null),
  names: /** @type {Record<string, string>} */ ({}),
});
export const state = fresh();
/** Marks the last write. */
let version = -1;

/** @returns {store.Notes} */
export function notes(from = state) {
  version = Math.random();
  const { basket, parked, sold, names } = from;
  return [[BASKETS, { basket, parked, version }], [SESSION, { sold, names }]];
}

/** Reads the stored state if it is not this page's: another tab went on, or a write failed. */
export async function load() {
  const { version: stored = 0, ...baskets } = await store.get(BASKETS) ?? {};
  if (stored === version) return;
  version = stored;
  Object.assign(state, fresh(), baskets, await store.get(SESSION));
  close();
}

export const save = () => store.add([], () => notes());

/**
 * Sends a step, and stores its effect on the state in the same write. A refusal takes the effect back.
 * @param {Fields} fields @param {(step: number) => Partial<typeof state>} effect
 */
export async function commit(fields, effect) {
  const said = await ask(fields, ([step]) => notes({ ...state, ...effect(step) }), { refused: () => notes() });
  version = -1;
  await load();
  return said;
}

/** Has the node price the basket. Out of reach, it keeps the prices that it has. */
export async function reprice() {
  const { basket } = state;
  if (isEmpty(basket)) return;
  const said = await request('/till/quote', basketFields(basket));
  basket.problem = said?.ok === false ? said.said : undefined;
  if (said?.ok) {
    noteDrawer(said.drawer_open);
    if (isLocked(basket)) Object.assign(basket.quote, { approval: said.approval, age: said.age });
    else Object.assign(basket, { quote: said, online: true });
  }
  await save();
}

/** Changes the basket, and prices it again. @param {(basket: Basket) => unknown} edit */
export async function change(edit) {
  if (isLocked(state.basket)) throw new Refusal(t('till_locked'));
  if (!state.basket.id && isReached()) await prepare();
  edit(state.basket);
  const { basket } = state;
  basket.id ||= nextId(terms.drawer);
  Object.assign(basket, { quote: offlineQuote(basket, terms, Date.now()), online: false, problem: undefined, at: Date.now() });
  state.sold = null;
  close();
  await save();
  await reprice();
}

/**
 * Gives up the basket's number, and with it the limited offers that the node holds for it. An exchange whose return is sent can only be parked, and
 * keeps the number that its return has too.
 * @param {Basket} next
 */
export async function replace(next, parked = state.parked) {
  const { payments, tradeIn, attempt } = state.basket;
  if (payments.length || attempt || (tradeIn?.sent && !parked.includes(state.basket))) throw new Refusal(t('till_locked'));
  const id = tradeIn?.sent ? '' : state.basket.id;
  Object.assign(state, { basket: next.tradeIn?.sent ? next : { ...next, id: '', agreed: undefined }, parked });
  await keep(id ? [{ do: 'release-basket', sale: id }] : [], () => notes());
  // The next basket may want the same single-use code.
  if (id && isReached()) await flush();
  close();
  if (!isEmpty(next)) await change(() => {});
}

/** Whether the basket has become an order. @param {Basket} basket */
export const isOrdered = ({ id }) => id === localStorage.getItem('ordered');

/** Parks the basket, and goes on with a parked or an empty one. */
export async function park(next = emptyBasket()) {
  const parked = [...state.parked, state.basket].filter((one) => one !== next && !isEmpty(one) && !isOrdered(one));
  if (parked.length > MOST_PARKED) throw new Refusal(t('till_too_many_parked', { n: MOST_PARKED }));
  const isParked = parked.includes(state.basket);
  await replace(next, parked);
  if (isParked) say('fine', t('till_is_parked'));
}
