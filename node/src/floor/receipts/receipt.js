// Receipt numbers of this device, and the buttons that print and mail a receipt.

import { el, say } from './parts.js';
import t from './texts.js';

const LETTERS = '0123456789abcdefghjkmnpqrstvwxyz';

/**
 * @param {string} path
 * @param {string | Record<string, string>} fields
 * @returns {Promise<{ ok?: boolean, said?: string, html?: string, series?: number, has_goods?: boolean }>}
 */
const post = (path, fields, timeout = 15000) => fetch(path, { method: 'POST', body: new URLSearchParams(fields), signal: AbortSignal.timeout(timeout) })
  .then((answer) => answer.json())
  .catch(() => ({ said: t('receipt_offline') }));

/** The series and count of the last number. Series 0: the node has given none yet. */
const last = () => (localStorage.getItem('receipt') ?? '0-0').split('-').map(Number);

/** @type {Promise<void> | undefined} */
let drawing;

/** Gets this device a series of its own, if it still lacks one. */
export async function prepare() {
  if (last()[0]) return;
  drawing ??= post('/receipt/series', {}, 3000).then(({ series }) => {
    if (series) localStorage.setItem('receipt', `${series}-0`);
    drawing = undefined;
  });
  await drawing;
}

/**
 * The id of the next sale or return. Its random end keeps two sales apart even if a crash or a copied device repeats a number.
 * @param {string} drawer
 */
export function nextId(drawer) {
  const [series, count] = last();
  const number = `${series}-${String(count + 1).padStart(4, '0')}`;
  localStorage.setItem('receipt', number);
  const end = Array.from(crypto.getRandomValues(new Uint8Array(4)), (byte) => LETTERS[byte % LETTERS.length]);
  return `${drawer || 'till'}.${number}.${end.join('')}`;
}

/** @param {string} id */
export const numberOf = (id) => /^[^.]*\.(\d+-\d+)\./.exec(id)?.[1] ?? id;

/**
 * Prints `sale=…`, `refund=…` or `day=…`. A site without a printer answers with the page to print.
 * @param {string | Record<string, string>} fields
 */
async function printOut(fields) {
  const { ok, said, html } = await post('/print', fields);
  if (!html) { say(ok ? 'fine' : 'stop', said ?? ''); return; }
  document.getElementById('paper')?.remove();
  document.body.append(el('div', { id: 'paper' }, ...new DOMParser().parseFromString(html, 'text/html').body.children));
  // Tablets fire `afterprint` before they have read the page.
  for (const next of ['pointerdown', 'keydown']) addEventListener(next, () => document.getElementById('paper')?.remove(), { once: true });
  print();
}

/**
 * The buttons of a booked sale, return or void. Also opens the drawer, if the node finds that due.
 * @param {string} sale
 * @param {number} [soldAt] when this device made the sale, by which the node tells one that a restore has lost
 */
export function receiptActions(sale, soldAt) {
  const gift = el('button', { type: 'button', onclick: () => printOut({ sale, gift: 'yes' }) }, t('receipt_gift'));
  post('/print', { sale, paper: 'no', sold_ms: `${soldAt ?? ''}` }).then(({ ok, said, has_goods: hasGoods }) => {
    if (!ok) say('care', said ?? '');
    gift.disabled = ok === true && !hasGoods;
  });
  const address = el('input', { id: 'receipt-address', type: 'email', required: 'required', autocomplete: 'off', maxlength: 200 });
  const send = el('button', {}, t('receipt_send'));
  const form = el('form', {}, el('label', { for: address.id }, t('receipt_address')), el('div', { class: 'field' }, address, send));
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    send.disabled = true;
    const { ok, said } = await post('/receipt/mail', { sale, address: address.value });
    send.disabled = false;
    say(ok ? 'fine' : 'stop', said ?? '');
    if (ok) { form.reset(); form.remove(); }
  });
  const actions = el('div', { class: 'receipt-actions' },
    el('button', { type: 'button', onclick: () => printOut({ sale }) }, t('receipt_print')),
    el('button', { type: 'button', onclick: () => { actions.append(form); address.focus(); } }, t('receipt_mail')), gift);
  return actions;
}

/** Brings the buttons of a page from the node to life. */
export function enableReceipts() {
  // The till empties this basket, by whichever way the cashier comes back.
  const ordered = location.pathname === '/order/pay' && new URLSearchParams(location.search).get('ordered');
  if (ordered) localStorage.setItem('ordered', ordered);
  // A page that waits for the card reader asks again, until somebody cancels.
  const waiting = /** @type {HTMLFormElement | null} */ (document.querySelector('form[data-repeats]'));
  const again = waiting && setTimeout(() => waiting.submit(), 2000);
  if (again) document.getElementById('cancel')?.addEventListener('submit', () => clearTimeout(again));
  // Enter would choose the first tender.
  document.getElementById('pay')?.addEventListener('keydown', (event) => { if (event.key === 'Enter') event.preventDefault(); });
  for (const place of document.querySelectorAll('[data-receipt]')) place.replaceWith(receiptActions(place.getAttribute('data-receipt') ?? ''));
  for (const button of document.querySelectorAll('[data-print]')) button.addEventListener('click', () => printOut(button.getAttribute('data-print') ?? ''));
}
