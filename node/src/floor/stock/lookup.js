// Look-ups while the node is out of reach, from what this handheld has cached. They book nothing.

import * as store from './store.js';
import { appearance, el, money } from './parts.js';
import t from './texts.js';

/**
 * @typedef {import('./parts.js').Looks & { name: string, item?: string, key?: string, codes?: Record<string, number>, contents?: string,
 *   shared?: boolean, available?: number, price_minor?: number }} CodeEntry
 * @typedef {{ url: string, title: string, taken: number, lines: { id: string, item: string, quantity?: number }[] }} Job
 * @typedef {{ jobs: Record<string, Job>, orders: string[], codes: Record<string, CodeEntry>, currency?: [string, number], got: number }} Bundle
 */

const MOST_FOUND = 50;
const MOST_JOBS = 6;

/**
 * The jobs that want an item, after all that was scanned here. Orders come first, by urgency.
 * @param {string} item
 * @param {Bundle} bundle
 */
export async function wanting(item, { jobs, orders }) {
  const known = await store.jobs();
  const isOpen = (/** @type {Job | undefined} */ job) => job && !((known.get(job.url)?.over ?? 0) > job.taken);
  const next = orders.flatMap((order) => [jobs[`/pick?order=${order}`], jobs[`/pack?order=${order}`]].find(isOpen) ?? []);
  const others = Object.values(jobs).filter((job) => /^\/(receive|count)/.test(job.url) && isOpen(job));
  return [...next, ...others].filter((job) => job.lines.some((line) => line.item === item && line.quantity !== 0));
}

/**
 * Items whose name or SKU has every word of a query.
 * @param {string} query
 * @param {Bundle} bundle
 */
export function search(query, { codes }) {
  const words = query.toLowerCase().trim().split(/\s+/);
  const found = Object.values(codes).filter((one) => one.item && words.every((word) => `${one.item} ${one.sku ?? ''} ${one.name}`.toLowerCase().includes(word)));
  return [...new Map(found.map((one) => [one.item, one])).values()].slice(0, MOST_FOUND);
}

/** @param {string[][]} rows address, name and remark */
const links = (rows) => el('ul', { class: 'work' }, ...rows.map(([href, name, small]) => el('li', {}, el('a', { href }, el('b', {}, name), ' ', el('small', {}, small)))));
const address = (item = '') => `/item?item=${encodeURIComponent(item)}`;

/**
 * @param {CodeEntry} goods
 * @param {string} from
 */
const putAway = (goods, from) => [
  el('section', { class: 'plate' }, el('h1', {}, goods.name), el('p', {}, from ? t('in_bin', { bin: from }) : t('in_no_bin')), appearance(goods)),
  el('form', { id: 'put', method: 'post', action: '/do', 'data-scan': 'bin' },
    ...Object.entries({ do: 'put', then: '/', item: goods.key, from }).map(([name, value]) => el('input', { type: 'hidden', name, value })),
    el('label', { for: 'quantity' }, t('quantity')), el('input', { id: 'quantity', name: 'quantity', inputmode: 'numeric', value: 1, required: 'required' }),
    el('label', { for: 'bin' }, t('scan_bin')), el('input', { id: 'bin', name: 'bin', autocomplete: 'off', 'data-takes': 'codes', required: 'required' })),
];

/**
 * Draws a search, an item, or the form that puts an item away. Says whether the address is one of them.
 * @param {URL} url
 * @param {Bundle} bundle
 * @param {HTMLElement} main
 * @param {HTMLElement} foot
 */
export async function drawCached({ pathname, searchParams }, bundle, main, foot) {
  const [item, from, query] = ['item', 'from', 'q'].map((name) => searchParams.get(name));
  if (pathname === '/find' && query) {
    main.replaceChildren(el('section', { class: 'plate' }, el('h1', {}, query)), links(search(query, bundle).map((one) => [address(one.item), one.name, one.sku ?? one.item ?? ''])));
    return true;
  }
  const goods = Object.values(bundle.codes).find((one) => one.item === item);
  if (pathname !== '/item' || !item || !goods) return false;
  if (from !== null && goods.key) {
    main.replaceChildren(...putAway(goods, from));
    foot.replaceChildren(el('button', { class: 'main', form: 'put' }, t('put_there')));
    return true;
  }
  const price = goods.price_minor && bundle.currency ? `${money(goods.price_minor, { currency: bundle.currency[0], digits: bundle.currency[1] })} · ` : '';
  const stock = goods.key && el('span', { class: 'huge long longer' }, goods.available === undefined ? t('being_counted') : t('n_available', { n: goods.available }));
  const jobs = (await wanting(item, bundle)).slice(0, MOST_JOBS).map((job) => [job.url, t(`to_${job.url.split(/[/?]/)[1]}_it`), job.title]);
  main.replaceChildren(el('section', { class: 'plate' }, el('h1', {}, `${goods.name} `, stock), el('p', {}, price, item), appearance(goods)), links(jobs));
  if (goods.key) foot.replaceChildren(el('a', { class: 'button', href: `${address(item)}&from=` }, t('put_there')));
  // The figures are as old as the cache, not as the page around them.
  document.body.dataset.made = `${bundle.got}`;
  return true;
}
