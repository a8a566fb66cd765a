// Goods by code and by name: from the device's cache, and from the node while it is in reach.

import { el } from './parts.js';
import { numberOf } from './receipt.js';
import { camera, codeAmong, isBadge, plain } from './scan.js';
import * as store from './store.js';
import t from './texts.js';
import { runningOffer } from './till-basket.js';
import { Refusal, amount, button, described, inTurn, input, request, terms } from './till-screen.js';

/** @import { Goods } from './till-types.js' */

const RESULTS = 24;
/** Pause in typing after which the search runs. A scanner never pauses so long. */
const PAUSE = 150;
/** The catalog is kept for a minute a page, and for at most an hour. */
const PAGE_AGE = 60000;
const MOST_PAGES_AGE = 60;

/** @type {Record<string, Goods> | undefined} */
let codes;
addEventListener('bundle', () => { codes = undefined; });

async function cached() {
  if (codes) return codes;
  /** @type {Goods[]} */
  const all = (await store.get('catalog'))?.goods ?? [];
  // The bundle is newer, and knows the barcodes that several items share.
  codes = { ...Object.fromEntries(all.flatMap((goods) => Object.keys(goods.codes ?? {}).map((code) => [code, goods]))), ...(await store.get('bundle'))?.codes };
  return codes ?? {};
}

let isRenewing = false;

/** Fetches every priced item for the time without Wi-Fi. The more pages there are, the longer they are kept. */
export async function renewCatalog() {
  const { got = 0, pages = 0 } = await store.get('catalog') ?? {};
  const age = Date.now() - got;
  if (isRenewing || (age >= 0 && age < Math.min(pages, MOST_PAGES_AGE) * PAGE_AGE)) return;
  isRenewing = true;
  try {
    const fetched = [];
    for (let after = ''; after || !fetched.length;) {
      const page = await fetch(`/till/catalog.json?after=${encodeURIComponent(after)}`).then((answer) => answer.json()).catch(() => null);
      if (!page?.ok) return;
      fetched.push(page.goods);
      after = page.next;
    }
    await store.put('catalog', { goods: fetched.flat(), got: Date.now(), pages: fetched.length });
    codes = undefined;
  } finally {
    isRenewing = false;
  }
}

/** The goods that a code stands for, and its number of units. @param {string} text @returns {Promise<[Goods, number]>} */
export async function lookUp(text) {
  const all = await cached();
  const code = all[plain(text)] ? plain(text) : codeAmong(Object.values(all), text);
  const known = all[code];
  /** @type {Goods | undefined} */
  const goods = known?.price_minor ? known : await request(`/code.json?code=${encodeURIComponent(text)}`) ?? known;
  if (goods?.shared) throw new Refusal(t('shared_code', { items: goods.name }));
  if (!goods?.item) throw new Refusal(isBadge(text) ? t('till_is_badge') : t('unknown', { code: text.trim() }));
  return [goods, goods.codes?.[code] ?? 1];
}

/** Refuses to put money onto a stray scan, or onto a card that is known to be blocked. @param {string} text */
export async function checkCard(text) {
  if ((await cached())[plain(text)] || numberOf(text) !== text) throw new Refusal(t('till_not_a_card'));
  if (text && (await request('/till/blocked', [['card', text]]))?.blocked) throw new Refusal(t('till_card_blocked'));
}

/** @param {string} text @returns {Promise<Goods[]>} */
async function search(text) {
  const found = await request(`/till/goods.json?q=${encodeURIComponent(text)}`);
  if (found?.ok) return found.goods;
  const words = text.toLowerCase().split(/\s+/);
  const fitting = Object.values(await cached()).filter((one) => one.item && words.every((word) => `${one.name} ${one.item} ${one.sku ?? ''}`.toLowerCase().includes(word)));
  return [...new Map(fitting.map((one) => [one.item, one])).values()].slice(0, RESULTS);
}

/** @param {Goods[]} list @param {(goods: Goods) => unknown} chosen */
export const tiles = (list, chosen) => el('div', { class: 'tiles' }, ...list.map((goods) => {
  const price = runningOffer(goods, Date.now())?.each_minor ?? goods.price_minor;
  const figure = terms.returnable ? null : el('b', {}, price === undefined ? t('till_no_price') : amount(price));
  return button([...described(goods), figure], () => chosen(goods));
}));

/** The search field with its results. Enter takes the text as a code. @param {(goods: Goods) => unknown} chosen @param {(text: string) => unknown} scanned */
export function finder(chosen, scanned) {
  const results = el('div', { class: 'results' });
  const field = input('code', { type: 'search', maxlength: 200, enterkeyhint: 'go', placeholder: t('till_search'), 'aria-label': t('till_search') });
  const clear = () => { field.value = ''; results.replaceChildren(); };
  const show = async () => {
    const text = field.value.trim();
    const found = text ? await search(text) : [];
    if (text !== field.value.trim()) return;
    if (!text) results.replaceChildren();
    else results.replaceChildren(found.length ? tiles(found, (goods) => { clear(); return chosen(goods); }) : el('p', {}, t('till_not_found')));
  };
  let timer = 0;
  field.addEventListener('input', () => { clearTimeout(timer); timer = setTimeout(show, PAUSE); });
  const form = el('form', { class: 'field', role: 'search' }, field, el('button', {}, t('till_add')));
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    inTurn(async () => {
      const text = field.value.trim();
      if (!text) return;
      if (isBadge(text)) clear();
      const found = await lookUp(text).then(() => [], () => search(text));
      if (found.length > 1) return;
      await (found.length ? chosen(found[0]) : scanned(text));
      clear();
    });
  });
  camera(form, (text) => inTurn(() => scanned(text)));
  return el('div', { class: 'finder' }, form, results);
}
