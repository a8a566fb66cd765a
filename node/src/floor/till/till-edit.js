// Changes to a basket: goods, discounts, codes, the customer, gift cards.

import { el, go, say, when } from './parts.js';
import { answer } from './scan.js';
import t from './texts.js';
import { decimal, emptyBasket, isEmpty, isLocked, sum, total } from './till-basket.js';
import { checkCard } from './till-catalog.js';
import {
  FIRST, Refusal, amount, amountInput, amountOf, askSerial, askText, button, cardNumber, choices, close, editable, input, labelled, need, newCardNumber, open, terms,
} from './till-screen.js';
import { change, park, replace, save, state } from './till-state.js';

/** @import { Discount, Goods, Line, Unit } from './till-types.js' */

/** The node's limits for one sale. */
const MOST = { lines: 200, units: 100000, cards: 15, codes: 5 };

/** Removes entries. The next customer must not inherit the age check and the discounts of a basket that became empty. @param {unknown[]} entries */
export async function remove(...entries) {
  const stays = (/** @type {unknown} */ one) => !entries.includes(one);
  await change((basket) => {
    Object.assign(basket, { lines: basket.lines.filter(stays), loads: basket.loads.filter(stays), codes: basket.codes.filter(stays) });
    for (const part of /** @type {const} */ (['discount', 'tradeIn'])) if (!stays(basket[part])) delete basket[part];
    if (!basket.tradeIn && !basket.payments.length) delete basket.swaps;
  });
  if (isEmpty(state.basket)) await replace(emptyBasket());
}

/** Asks about ended items and the customer's age, and then goes on. @param {() => unknown} then @returns {unknown} */
export function confirmGoods(then = () => {}) {
  const { basket } = state;
  const noted = async () => { close(); await save(); return confirmGoods(then); };
  const ended = basket.lines.find((line, at) => basket.quote.lines[at].ended && !line.confirmed);
  if (ended) {
    return open(t('till_ended', { name: ended.goods.name }), [el('p', {}, t('till_ended_why'))], {
      submit: [t('till_sell_anyway'), () => { ended.confirmed = true; return noted(); }], cancel: [t('till_remove'), () => remove(ended)],
    });
  }
  const { age } = basket.quote;
  if (age <= basket.age) return then();
  const limited = basket.lines.filter((line, at) => (basket.quote.lines[at].age ?? line.goods.age ?? 0) >= age);
  const born = new Date();
  born.setFullYear(born.getFullYear() - age);
  const date = born.toLocaleDateString(document.documentElement.lang, { dateStyle: 'long', timeZone: document.body.dataset.zone });
  return open(t('till_age', { n: age }), [el('p', {}, t('till_born', { date })), ...limited.map((line) => el('b', {}, line.goods.name))], {
    submit: [t('till_id_checked'), () => { basket.age = age; return noted(); }], cancel: [t('till_remove'), () => remove(...limited)],
  });
}

/** A percentage in parts per million. @param {string} text */
function ppmOf(text) {
  const ppm = decimal(text.replace('%', ''), 4);
  if (ppm === null || ppm > 1000000) throw new Refusal(t('till_say_percent'));
  return ppm;
}

/** @param {Goods} goods @param {number} quantity @param {{ unit?: Unit, typed?: number, rate?: number }} [given] @returns {Promise<unknown>} */
export async function add(goods, quantity = 1, { unit, typed, rate } = {}) {
  const same = state.basket.lines.filter((one) => one.goods.item === goods.item);
  // A discount, another price or a swap is for the units that it was given for.
  const isPlain = (/** @type {Line} */ one) => !one.discount && (one.typed === undefined || goods.price_minor === undefined)
    && !state.basket.quote.lines[state.basket.lines.indexOf(one)]?.is_swap;
  const line = same.find(isPlain);
  if (isLocked(state.basket)) throw new Refusal(t('till_locked'));
  if (!line && state.basket.lines.length >= MOST.lines) throw new Refusal(t('not_so_many', { n: MOST.lines }));
  if (!line && goods.price_minor === undefined && typed === undefined) {
    const [price, tax] = [amountInput('price', undefined, FIRST), input('rate', { inputmode: 'decimal' })];
    const fields = choices(labelled(t('till_unit_price'), price), goods.needs_rate ? labelled(t('till_tax_rate'), tax) : null);
    answer('wrong');
    return open(t('till_has_no_price', { name: goods.name }), [fields, terms.manager ? null : el('p', {}, t('till_manager_later'))], {
      submit: [t('till_set_price'), () => add(goods, quantity, { unit, typed: amountOf(price), rate: goods.needs_rate ? ppmOf(tax.value) : undefined })],
    });
  }
  if (goods.serials && !unit) { answer('wrong'); return askSerial(goods, (serial) => add(goods, 1, { unit: serial, typed, rate })); }
  if (goods.serials && same.some((one) => one.units.some(([, text]) => text === unit?.[1]))) throw new Refusal(t('till_serial_twice'));
  answer('good');
  await change((basket) => {
    const added = line ?? { goods, quantity: 0, units: [], typed, rate };
    added.quantity += quantity;
    if (unit) added.units.push(unit);
    if (typed !== undefined) basket.why ||= t('till_no_price');
    basket.lines = [added, ...basket.lines.filter((one) => one !== added)];
  });
  return confirmGoods();
}

/** @param {Line} line @param {number} quantity @param {Partial<Line>} [more] */
export function setQuantity(line, quantity, more) {
  const most = line.goods.serials ? line.quantity : MOST.units;
  if (!Number.isInteger(quantity) || quantity < 0 || quantity > most) throw new Refusal(t('not_so_many', { n: most }));
  return quantity ? change(() => Object.assign(line, { quantity, units: line.units.slice(0, quantity), ...more })) : remove(line);
}

/** Fields for a discount in per cent or as an amount, with its reason. @param {Discount} [given] */
function discountFields(given) {
  const percent = input('percent', { inputmode: 'decimal', value: given?.kind === 'percent' ? editable(given.value, 4, 0) : '' });
  const off = amountInput('off', given?.kind === 'off' ? given.value : undefined);
  percent.addEventListener('input', () => { off.value = ''; });
  off.addEventListener('input', () => { percent.value = ''; });
  const why = el('select', { id: 'why' }, el('option', { value: '' }, t('till_choose')), ...terms.price_reasons.map((text) => el('option', {}, text)));
  why.selectedIndex = terms.price_reasons.indexOf(state.basket.why) + 1;
  /** @param {number} most @returns {Discount | undefined} */
  const read = (most, isRepriced = false) => {
    const ppm = ppmOf(percent.value || '0');
    const value = ppm || (off.value ? amountOf(off, 0, most) : 0);
    if (value || isRepriced) {
      if (!why.value) throw new Refusal(t('till_say_why'));
      state.basket.why = why.value;
    }
    return value ? { kind: ppm ? 'percent' : 'off', value } : undefined;
  };
  return { fields: [choices(labelled(t('till_percent'), percent), labelled(t('till_amount_off'), off)), labelled(t('till_reason'), why)], read };
}

/** @param {Line} line */
export function editLine(line) {
  const { item, name, price_minor: listed } = line.goods;
  const each = state.basket.quote.lines[state.basket.lines.indexOf(line)]?.each;
  const split = async () => {
    const one = { ...line, quantity: 1, units: line.units.slice(-1), discount: undefined };
    await change((basket) => {
      Object.assign(line, { quantity: line.quantity - 1, units: line.units.slice(0, -1) });
      basket.lines = [one, ...basket.lines];
    });
    editLine(one);
  };
  const [quantity, price] = [input('n', { inputmode: 'numeric', value: line.quantity, required: 'required' }), amountInput('price', each)];
  const { fields, read } = discountFields(line.discount);
  const apply = () => {
    const [n, minor] = [Number(quantity.value), amountOf(price, 0)];
    const typed = minor === each ? line.typed : minor === listed ? undefined : minor;
    return setQuantity(line, n, { typed, discount: read(minor * n, typed !== undefined && listed !== undefined) });
  };
  const isPinned = terms.keys.some((key) => key.pinned && key.item === item);
  const pin = async () => { terms.keys = (await need('/till/keys', [[isPinned ? 'unpin' : 'pin', item]])).goods; close(); };
  open(name, [
    choices(labelled(t('quantity'), quantity), labelled(t('till_unit_price'), price)), ...fields,
    choices(button(t('till_remove'), () => remove(line)), line.quantity > 1 && state.basket.lines.length < MOST.lines ? button(t('till_only_one'), split) : null,
      el('a', { class: 'button', href: `/item?item=${encodeURIComponent(item)}` }, t('till_stock')),
      terms.manager ? button(t(isPinned ? 'till_unpin' : 'till_pin'), pin) : null),
  ], { submit: [t('till_apply'), apply] });
}

export function editDiscount() {
  const { fields, read } = discountFields(state.basket.discount);
  const apply = () => change((basket) => { basket.discount = read(sum(basket.quote.lines, (line) => line.shown + line.manual)); });
  open(t('till_basket_discount'), fields, { submit: [t('till_apply'), apply] });
}

export const enterCode = () => askText(t('till_code'), t('till_scan_code'), (text) => change((basket) => {
  if (basket.codes.length >= MOST.codes) throw new Refusal(t('not_so_many', { n: MOST.codes }));
  basket.codes = [...new Set([...basket.codes, text.toUpperCase()])];
}));

/** @typedef {{ id: string, name: string, hint?: string }} Customer */

/** @param {Customer} customer */
const setCustomer = ({ id, name }) => change((basket) => { basket.customer = id; state.names[id] = name; });

function newCustomer() {
  const fields = [input('name', { ...FIRST, required: 'required', autocapitalize: 'words' }), input('email', { type: 'email' }), input('phone', { type: 'tel' })];
  const request = newCardNumber();
  const create = async () => {
    const [name, email, phone] = fields.map((field) => field.value);
    return setCustomer((await need('/customers.json', Object.entries({ request, name, email, phone }))).customers[0]);
  };
  const labels = [t('till_name'), t('till_email'), t('till_phone')];
  open(t('till_new_customer'), fields.map((field, at) => labelled(labels[at], field)), { submit: [t('till_add'), create] });
}

export function chooseCustomer() {
  const results = el('div', { class: 'list', 'aria-live': 'polite' });
  const search = async (/** @type {string} */ text) => {
    /** @type {Customer[]} */
    const found = (await need(`/customers.json?q=${encodeURIComponent(text)}`)).customers;
    results.replaceChildren(...found.map((one) => button([one.name, el('small', {}, one.hint)], () => setCustomer(one))), found.length ? '' : t('till_not_found'));
  };
  const none = state.basket.customer && button(t('till_remove'), () => setCustomer({ id: '', name: '' }));
  askText(t('till_customer'), t('till_find_customer'), search, results, choices(button(t('till_new_customer'), newCustomer), none));
}

export function sellGiftCard() {
  const [value, card] = [amountInput('amount', undefined, FIRST), input('card', { maxlength: 64 })];
  const sell = () => change(({ loads }) => {
    const number = cardNumber(card.value);
    if (card.value && (number.length < 12 || number.length > 64)) throw new Refusal(t('till_short_number'));
    if (loads.some((load) => load.number === number)) throw new Refusal(t('till_card_twice'));
    if (loads.length >= MOST.cards) throw new Refusal(t('not_so_many', { n: MOST.cards }));
    if (sum(loads, (load) => load.minor) + amountOf(value) > terms.gift_cards_minor) throw new Refusal(t('till_cards_at_most', { amount: amount(terms.gift_cards_minor) }));
    loads.push({ number: number || newCardNumber(), minor: amountOf(value), drawn: !number });
  });
  open(t('till_sell_gift_card'), [labelled(t('till_amount'), value), labelled(t('till_card_or_new'), card)], { submit: [t('till_add'), () => checkCard(card.value).then(sell)], scans: card });
}

/** @param {string} text */
export async function tellBalance(text) {
  const { minor, expires } = await need('/till/balance', [['card', text]]);
  close();
  say('fine', t(expires ? 'till_balance_until' : 'till_balance_is', { amount: amount(minor), date: expires }));
}

export const showBalance = () => askText(t('till_balance'), t('till_card_number'), tellBalance);

/** Makes the basket's goods the draft of an order. */
export function order() {
  const { id, lines, loads, codes, discount, customer, payments, tradeIn } = state.basket;
  if (isLocked(state.basket) || payments.length || tradeIn) throw new Refusal(t(tradeIn ? 'till_finish_exchange' : 'till_locked'));
  const units = new Map(lines.map(({ goods: { item } }) => [`line.${item}`, `${sum(lines, (one) => (one.goods.item === item ? one.quantity : 0))}`]));
  const draft = () => go(`/order?${new URLSearchParams([...units, ['customer', customer], ['ordered', id]])}`);
  const dropsSome = loads.length || codes.length || discount || lines.some((line) => line.discount || line.typed !== undefined);
  return dropsSome ? open(t('till_order'), [el('p', {}, t('till_order_drops'))], { submit: [t('till_continue'), draft] }) : draft();
}

export const showParked = () => open(t('till_parked', { n: state.parked.length }), [el('div', { class: 'list' }, ...state.parked.map((basket) => {
  const head = [amount(total(basket)), when(basket.at), state.names[basket.customer]].filter(Boolean).join(' · ');
  return button([head, el('small', {}, basket.lines.slice(0, 4).map((line) => line.goods.name).join('; '))], () => park(basket));
}))]);

export const clearBasket = () => open(t('till_clear_sure'), [], { submit: [t('till_clear'), () => replace(emptyBasket())] });
