// Parts that the till's two pages share: their terms, calls to the node, taps and scans in turn, and the panel that asks one question at a time.

import { el, money, picture, say } from './parts.js';
import { answer, listen } from './scan.js';
import { ask, heard, isReached, look } from './send.js';
import t from './texts.js';
import { decimal } from './till-basket.js';

/** @import { Child } from './parts.js' */
/** @import { Fields, Goods, Terms, Unit } from './till-types.js' */

/** Long enough for the node to ask the desk. */
const TIMEOUT = 6000;

export const root = /** @type {HTMLElement} */ (document.getElementById('till'));
/** @type {Terms} */
export const terms = JSON.parse(document.getElementById('terms')?.textContent ?? '');

/** @param {number} minor */
export const amount = (minor) => money(minor, terms);

/** A scaled number as people type it. @param {number} value */
export const editable = (value, digits = terms.digits, least = digits) => (value / 10 ** digits)
  .toLocaleString(document.documentElement.lang, { minimumFractionDigits: least, maximumFractionDigits: digits, useGrouping: false });

/** Ends an action with a message for the cashier. */
export class Refusal extends Error {}

/** Asks the node; null: it is out of reach. @param {string} path @param {Fields} [fields] @returns {Promise<any>} */
export async function request(path, fields, timeout = TIMEOUT) {
  if (!isReached()) return null;
  const body = fields && new URLSearchParams(fields.map(([name, value]) => [name, `${value}`]));
  try {
    const answered = await fetch(path, { method: body ? 'POST' : 'GET', body, signal: AbortSignal.timeout(timeout) });
    return answered.ok ? await answered.json() : null;
  } catch {
    // The next scan must not wait as long again.
    heard(false);
    look();
    return null;
  }
}

/** Asks the node for something that the action can't do without. @param {string} path @param {Fields} [fields] */
export async function need(path, fields, timeout = TIMEOUT) {
  if (!isReached()) await look();
  const said = await request(path, fields, timeout);
  if (!said?.ok) throw new Refusal(said?.said ?? t('needs_wifi'));
  return said;
}

/** @typedef {{ before?: () => Promise<unknown>, draw: () => unknown, scanned: (text: string) => unknown, typed: (n: number) => unknown }} Page */
/** @type {Page} */
let page;
/** @type {{ form: HTMLFormElement, scanned?: (text: string) => unknown } | null} */
let panel = null;
let turn = Promise.resolve();
let pending = 0;
/** Panel of the last tap. @type {Element | null} */
let lastTapped = null;

/** Runs an action after all earlier ones, and draws the page. @param {() => unknown} act */
export function inTurn(act) {
  pending += 1;
  root.ariaBusy = 'true';
  turn = turn.then(async () => {
    const [before, focused] = [panel, document.activeElement];
    try {
      await page.before?.();
      await act();
    } catch (error) {
      if (!(error instanceof Refusal)) console.error(error);
      say('stop', error instanceof Refusal ? error.message : t(error instanceof DOMException ? 'not_stored' : 'broken'));
      answer('wrong');
    }
    await page.draw();
    if (panel && panel !== before) {
      const first = /** @type {HTMLElement} */ (panel.form.querySelector('[data-first]') ?? panel.form);
      scrollTo(0, 0);
      first.focus();
    } else if (focused?.ariaLabel && !focused.isConnected) {
      [...root.querySelectorAll('button')].find((one) => one.ariaLabel === focused.ariaLabel)?.focus();
    }
  }).catch(console.error).finally(() => {
    pending -= 1;
    root.ariaBusy = `${pending > 0}`;
  });
  return turn;
}

const hush = () => document.getElementById('said')?.setAttribute('hidden', '');
export const close = () => { panel = null; };
export const openPanel = () => panel?.form;

/** Starts a page. A scan answers the open panel, or else closes it. @param {Page} handlers */
export function run(handlers) {
  page = handlers;
  const scanned = (/** @type {string} */ text) => {
    hush();
    if (panel?.scanned) return panel.scanned(text.trim());
    close();
    return page.scanned(text);
  };
  listen((text) => inTurn(() => scanned(text)), (n) => inTurn(() => panel ?? page.typed(n)));
}

/** A double tap must not pay twice: the second one finds its panel closed. @param {() => unknown} act */
const tapped = (act) => (/** @type {Event} */ event) => {
  event.preventDefault();
  const from = /** @type {Element} */ (event.currentTarget).closest('.panel');
  // Nor may it hit the quick key that has taken the panel's place.
  if (lastTapped && from !== lastTapped && event instanceof MouseEvent && event.detail > 1) return;
  lastTapped = from;
  inTurn(() => {
    if (from && from !== panel?.form) return undefined;
    hush();
    return act();
  });
};

/** @param {Child | Child[]} label @param {() => unknown} act @param {Record<string, string>} [attributes] */
export const button = (label, act, attributes) => el('button', { type: 'button', onclick: tapped(act), ...attributes }, ...[label].flat());
/** @param {Child[]} buttons */
export const choices = (...buttons) => el('div', { class: 'choices' }, ...buttons);
export const MAIN = { class: 'main' };
export const FIRST = { 'data-first': 'yes' };

/** @param {string} id @param {Record<string, unknown>} [attributes] */
export const input = (id, attributes) => el('input', { id, autocomplete: 'off', autocapitalize: 'none', onfocus: (/** @type {any} */ event) => event.target.select(), ...attributes });
/** @param {string} id @param {number} [minor] @param {Record<string, unknown>} [attributes] */
export const amountInput = (id, minor, attributes) => input(id, { inputmode: 'decimal', value: minor === undefined ? '' : editable(minor), ...attributes });
/** @param {string} label @param {HTMLElement} field */
export const labelled = (label, field) => el('div', { class: 'entry' }, el('label', { for: field.id }, label), field);

/** @param {HTMLInputElement} field */
export function amountOf(field, least = 1, most = Infinity) {
  const minor = decimal(field.value, terms.digits);
  if (minor === null || minor < least) throw new Refusal(t('till_say_amount', { amount: editable(1250) }));
  if (minor > most) throw new Refusal(t('till_at_most', { amount: amount(most) }));
  return minor;
}

/**
 * Opens a panel. `submit` is its main button; a scan fills `scans` and presses that button.
 * @param {string} title @param {Child[]} content
 * @param {{ submit?: [string, () => unknown], quiet?: boolean, scans?: HTMLInputElement, cancel?: [string, () => unknown] }} [more]
 */
export function open(title, content, { submit, quiet, scans, cancel = [t('go_back'), close] } = {}) {
  const buttons = choices(button(...cancel), submit && el('button', quiet ? {} : MAIN, submit[0]));
  const form = el('form', { class: 'panel', tabindex: '-1', 'aria-label': title, onsubmit: tapped(() => submit?.[1]()) }, el('h2', {}, title), ...content, buttons);
  panel = { form, scanned: scans && ((text) => { scans.value = text.replace(/^\][A-Za-z]\w/, ''); return submit?.[1](); }) };
}

/** Asks for one text, typed or scanned. @param {string} title @param {string} label @param {(text: string) => unknown} then @param {Child[]} more */
export function askText(title, label, then, ...more) {
  const field = input('text', { ...FIRST, maxlength: 64, required: 'required' });
  open(title, [labelled(label, field), ...more], { submit: [t('till_continue'), () => field.value.trim() && then(field.value.trim())], scans: field });
}

/** @param {Goods} goods @param {(unit: Unit) => unknown} then */
export const askSerial = (goods, then) => askText(goods.name, t('till_serial'), (text) => {
  if (goods.codes?.[text] || goods.codes?.[text.padStart(14, '0')]) throw new Refusal(t('till_not_serial'));
  return then(['serial', text]);
});

/** Has a manager approve with badge and PIN. @param {string} why @param {{ sale: string, cut: number }} subject @param {(proof: string) => unknown} then */
export function askManager(why, subject, then) {
  const badge = input('badge', { ...FIRST, 'data-takes': 'codes', required: 'required' });
  const pin = input('pin', { type: 'password', inputmode: 'numeric', 'data-takes': 'codes', required: 'required' });
  const approve = async () => {
    if (!pin.value) return pin.focus();
    const fields = Object.entries({ ...subject, badge: badge.value, pin: pin.value });
    // After a refusal, the next scan is a badge again.
    badge.value = pin.value = '';
    badge.focus();
    const { proof, said } = await need('/agree', fields);
    close();
    say('fine', t('till_approved', { name: said }));
    return then(proof);
  };
  open(t('till_needs_manager'), [el('p', {}, why), labelled(t('till_badge'), badge), labelled(t('pin_second'), pin)], { submit: [t('till_approve'), approve], scans: badge });
}

const DRAWER = `drawer ${terms.site} ${terms.drawer}`;

/** @param {boolean} isOpen */
export function noteDrawer(isOpen) {
  terms.drawer_open = isOpen;
  localStorage.setItem(DRAWER, isOpen ? 'open' : '');
}
// A page from the cache may be older than the drawer's opening.
noteDrawer(terms.drawer_open || Boolean(document.body.dataset.kept && localStorage.getItem(DRAWER)));

/** Goes on once the drawer is open. @param {() => unknown} then */
export function withDrawer(then) {
  if (terms.drawer_open) return then();
  const float = amountInput('amount', undefined, FIRST);
  const openDrawer = async () => {
    const said = await ask({ do: 'cash-open', name: terms.drawer, amount: editable(amountOf(float, 0)) });
    // Another tablet may have opened it meanwhile.
    close();
    if (!said.ok && !said.later) throw new Refusal(said.said);
    noteDrawer(true);
    return then();
  };
  return open(t('till_drawer_closed'), [labelled(t('till_float'), float), el('p', {}, t('till_count_all'))], { submit: [t('till_open_drawer'), openDrawer] });
}

/** A number for a new gift card or store credit. */
export const newCardNumber = () => Array.from(crypto.getRandomValues(new Uint32Array(16)), (random) => random % 10).join('');
/** @param {string} number */
export const grouped = (number) => number.replace(/(.{4})(?=.)/g, '$1 ');
/** A card's number as the node compares it. @param {string} text */
export const cardNumber = (text) => text.replace(/[^a-z0-9]/gi, '').toUpperCase();

/** @param {string} head @param {string} figure @param {string} [below] */
export const plate = (head, figure, below) => el('section', { class: 'plate' }, el('h1', {}, `${head} `, figure && el('span', { class: 'huge' }, figure)), below && el('p', {}, below));

/** @param {Child} name @param {string} figure @param {Child[]} more */
export const row = (name, figure, ...more) => el('li', {}, typeof name === 'string' ? el('span', {}, name) : name, el('b', {}, figure), ...more);

/** Picture, name with size and colour, and SKU. @param {Goods} goods */
export const described = (goods, detail = '') => [picture(goods), el('span', {}, goods.name, ' ', el('small', {}, [goods.sku ?? goods.item, detail].filter(Boolean).join(' · ')))];

/** @param {string} name @param {string} count @param {(by: number) => unknown} change */
export const stepper = (name, count, change) => el('div', { class: 'stepper' },
  button('−', () => change(-1), { 'aria-label': t('till_fewer', { name }) }), el('span', {}, count), button('+', () => change(1), { 'aria-label': t('till_one_more', { name }) }));

/** Replaces the children of an element only if they differ, so that a field keeps its focus. @param {Element} place @param {(Element | null | undefined)[]} children */
export function fill(place, ...children) {
  const wanted = children.filter((one) => one !== null && one !== undefined);
  for (const old of [...place.children]) if (!wanted.includes(old)) old.remove();
  wanted.forEach((one, at) => { if (place.children[at] !== one) place.insertBefore(one, place.children[at] ?? null); });
}
