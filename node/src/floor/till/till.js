// The page that sells: goods beside the basket.

import { barcode } from './barcode.js';
import { el, go, time } from './parts.js';
import { numberOf, prepare, receiptActions } from './receipt.js';
import { isBadge } from './scan.js';
import { isReached } from './send.js';
import * as store from './store.js';
import t from './texts.js';
import { due, emptyBasket, includedTaxes, isEmpty, isLocked, missedOffers, sum, total, unitOf } from './till-basket.js';
import { changeCashier } from './till-cashier.js';
import { finder, lookUp, renewCatalog, tiles } from './till-catalog.js';
import * as edit from './till-edit.js';
import * as pay from './till-pay.js';
import { refundName, tenderName } from './till-refund.js';
import { MAIN, amount, button, choices, described, editable, fill, grouped, inTurn, openPanel, plate, root, row, run, stepper, terms } from './till-screen.js';
import { isOrdered, load, park, replace, reprice, save, state } from './till-state.js';

/** @import { Basket, Line, Payment, QuotedLine } from './till-types.js' */

/** An idle basket is parked after this time, which frees the limited offers that it holds. */
const IDLE = 30 * 60000;

/** The last sale has not reached the node. */
let isUnsent = false;
/** @type {{ id: string, element: Element } | undefined} */
let actions;

/** @param {string} text */
async function scanned(text) {
  const code = text.trim();
  const found = await lookUp(text).catch(async (error) => {
    if (isBadge(code)) changeCashier(code);
    else if (numberOf(code) !== code || /^\d{1,6}-\d+$/.test(code)) go(`/return?sale=${encodeURIComponent(code)}`);
    // An unknown item's barcode, of up to 14 digits, must not wait for the desk.
    else if (/^\d{15,}$/.test(code) && isReached()) await edit.tellBalance(code).catch(() => { throw error; });
    else throw error;
  });
  return found && edit.add(found[0], found[1], { unit: unitOf(found[0], text) });
}

const search = finder(edit.add, scanned);
const side = el('div', { class: 'side' });

/** @param {string} name @param {number} minor */
const saving = (name, minor) => el('small', { class: 'saving' }, `${name} −${amount(minor)}`);

/** @param {Line} line @param {QuotedLine} quoted @param {boolean} isOpen */
function lineRow(line, { each, prior, shown, manual, offers, is_swap: isSwap }, isOpen) {
  const { goods, quantity, typed } = line;
  const label = described(goods, quantity > 1 || shown !== each ? `${quantity} × ${amount(each)}` : '');
  const notes = [goods.contents, typed !== undefined && goods.price_minor ? t('till_was', { amount: amount(goods.price_minor) }) : '', ...(goods.serials ? line.units.map(([, text]) => text) : [])];
  const step = (/** @type {number} */ by) => (by > 0 && goods.serials ? edit.add(goods) : edit.setQuantity(line, line.quantity + by));
  return row(
    isOpen ? button(label, () => edit.editLine(line), { class: 'name' }) : el('div', { class: 'name' }, ...label), amount(shown),
    isOpen ? stepper(goods.name, `${quantity}`, step) : null,
    ...notes.map((text) => text && el('small', {}, text)), ...offers.map((offer) => saving(...offer)), manual ? saving(t(isSwap ? 'till_swap' : 'till_discount'), manual) : null,
    prior && offers.length ? el('small', {}, t('till_prior', { amount: amount(prior) })) : null,
  );
}

/** @param {Basket} basket */
function rows(basket) {
  const { lines, quote, loads, codes, discount, tradeIn, payments, paidOut, customer } = basket;
  const isCurrent = basket === state.basket;
  const isOpen = isCurrent && !isLocked(basket);
  /** @param {string} name @param {string} figure @param {false | (() => unknown)} remove */
  const entry = (name, figure, remove) => row(name, figure, remove ? button('×', remove, { class: 'drop', 'aria-label': `${t('till_remove')}: ${name}` }) : null);
  const removing = (/** @type {unknown} */ one) => isOpen && (() => edit.remove(one));
  const given = (/** @type {Payment} */ one) => (one.kind === 'exchange' && one === payments[0] ? sum([one, ...paidOut], (part) => part.minor) : one.tendered ?? one.minor);
  const tax = sum(quote.lines, (line) => line.paid - line.shown);
  return el('ol', { class: 'lines' },
    customer && row(`${t('till_customer')}: ${state.names[customer] ?? '✓'}`, ''),
    ...lines.map((line, at) => lineRow(line, quote.lines[at], isOpen)),
    ...loads.map((one) => entry(`${tenderName(one.credit ? 'store_credit' : 'gift_card')} ${one.drawn && !isCurrent ? grouped(one.number) : `…${one.number.slice(-4)}`}`, amount(one.minor), removing(one))),
    ...(isCurrent ? codes : []).map((code) => entry(`${t('till_code')} ${code}`, '', removing(code))),
    discount && entry(`${t('till_basket_discount')}: ${discount.kind === 'off' ? amount(discount.value) : `${editable(discount.value, 4, 0)} %`}`, '', removing(discount)),
    tax ? row(t('till_tax'), amount(tax)) : null,
    ...(isCurrent ? [] : includedTaxes(basket)).map(([ppm, minor]) => row(t('till_vat_in', { rate: editable(ppm, 4, 0) }), amount(minor))),
    payments.length || tradeIn ? row(el('strong', {}, t('till_total')), amount(total(basket))) : null,
    tradeIn && entry(t('till_returned', { names: tradeIn.names }), tradeIn.minor === null ? '' : `−${amount(tradeIn.minor)}`, !tradeIn.sent && removing(tradeIn)),
    ...payments.map((one) => entry(`${tenderName(one.kind)} ${one.approval?.card ?? ''}`.trim(), amount(given(one)), isCurrent && one.kind !== 'exchange' && (() => pay.removePayment(one)))),
    ...paidOut.map((one) => row(`${t('till_refund')}: ${refundName(one)} ${grouped(one.reference ?? '')}`, amount(one.minor))));
}

/** Offers that did not apply, and anything else that the cashier should know before the payment. @param {Basket} basket */
function hints(basket) {
  const { quote, problem } = basket;
  const missed = problem ? [] : missedOffers(basket);
  const names = missed.slice(0, 5).join(', ') + (missed.length > 5 ? ' …' : '');
  const warnings = [problem, quote.approval && t('till_manager_later'), names && t('till_offers_offline', { names })];
  return [...warnings.map((text) => text && el('p', { class: 'care' }, text)), ...quote.verdicts.map((text) => el('p', {}, text))];
}

function tools() {
  const { basket, parked } = state;
  const link = (/** @type {string} */ label, /** @type {string} */ href) => el('a', { class: 'button', href }, label);
  const ifFilled = { disabled: isEmpty(basket) ? 'disabled' : '' };
  return el('div', { class: 'tools' },
    button(t('till_customer'), edit.chooseCustomer), button(t('till_discount'), edit.editDiscount, ifFilled), button(t('till_code'), edit.enterCode),
    button(t('till_clear'), edit.clearBasket, ifFilled), button(t('till_park'), park, ifFilled),
    button(t('till_parked', { n: parked.length }), edit.showParked, { disabled: parked.length ? '' : 'disabled' }),
    button(t('till_sell_gift_card'), edit.sellGiftCard), button(t('till_balance'), edit.showBalance),
    link(t('till_recent'), '/sales'), link(t('till_return'), '/return'), button(t('till_order'), edit.order), link(t('till_pay_order'), '/order/pay'));
}

/** @param {Basket} basket */
function selling(basket) {
  const left = due(basket);
  const head = left < 0 ? t(basket.tradeIn && !basket.tradeIn.is_order ? 'till_refund' : 'till_store_credit') : t(basket.payments.length ? 'till_left_to_pay' : 'till_to_pay');
  const tenders = () => {
    if (basket.attempt) return [button(t('till_card'), pay.resumeCard, MAIN)];
    if (basket.tradeIn) return [button(t('till_confirm_exchange'), pay.confirmExchange, MAIN)];
    if (left <= 0) return [button(t('till_complete'), pay.complete, MAIN)];
    return [button(t('till_gift_card'), pay.payGiftCard), button(t('till_cash'), pay.payCash), button(t('till_card'), pay.payCard, MAIN)];
  };
  return {
    head: isEmpty(basket) ? plate(t('till_scan'), '') : plate(head, amount(Math.abs(left)), basket.tradeIn && !total(basket) ? t('till_scan_new_goods') : ''),
    body: [rows(basket), ...hints(basket)],
    buttons: isEmpty(basket) ? [] : tenders(),
  };
}

/** The last sale. While it is unsent, the browser prints this as the customer's slip. @param {Basket} basket */
function receipt(basket) {
  const { id, payments, paidOut } = basket;
  const change = sum(payments, (one) => (one.tendered ?? one.minor) - one.minor);
  const refund = sum(paidOut, (one) => one.minor);
  const sold = `${t('till_sold')} ${amount(total(basket))}`;
  const back = paidOut.map((one) => `${refundName(one)} ${amount(one.minor)}`).join(', ');
  // Creating these buttons opens the cash drawer.
  if (!isUnsent && actions?.id !== id) actions = { id, element: receiptActions(id, basket.at) };
  return {
    head: change ? plate(t('till_change'), amount(change), sold) : refund ? plate(t('till_refund'), amount(refund), `${back}. ${sold}`) : plate(t('till_sold'), amount(total(basket))),
    body: [
      isUnsent ? choices(el('p', { class: 'care' }, t('till_unsent')), button(t('till_print_slip'), () => print())) : actions?.element,
      basket.loads.some((one) => one.drawn) || paidOut.some((one) => one.reference) ? choices(el('p', { class: 'care' }, t('till_print_card'))) : null,
      rows(basket), el('p', { 'data-sale': id }, `${t('till_receipt', { number: numberOf(id) })} · ${time(basket.at, true)}`),
      el('div', { class: 'on-paper' }, ...[...terms.seller, terms.policy].map((text) => el('p', {}, text)), barcode(id)),
    ],
    buttons: [button(t('till_new_sale'), () => { state.sold = null; return save(); }, MAIN)],
  };
}

async function noteUnsent() {
  isUnsent = Boolean(state.sold) && ((await store.queue()).first?.number ?? Infinity) <= (state.sold?.step ?? 0);
}

let firstItem = '';
let shownSale = '';

async function draw() {
  await noteUnsent();
  const { head, body, buttons } = state.sold ? receipt(state.sold.basket) : selling(state.basket);
  const panel = openPanel();
  const basket = el('section', { class: 'basket', tabindex: '0', 'aria-label': t('till_basket') }, ...body);
  const scrolled = ['.basket', '.side > .tiles'].map((part) => root.querySelector(part)?.scrollTop ?? 0);
  const keys = tiles(terms.keys, edit.add);
  fill(side, ...(panel ? [panel] : [search, keys, tools()]));
  fill(root, head, side, basket, el('div', { class: 'reach' }, ...(panel ? [] : buttons)));
  // On a phone, the buttons that pay are far below the change.
  if (state.sold && shownSale !== state.sold.basket.id) scrollTo(0, 0);
  shownSale = state.sold?.basket.id ?? '';
  // New goods appear at the top.
  const first = state.basket.lines[0]?.goods.item ?? '';
  [basket.scrollTop, keys.scrollTop, firstItem] = [first === firstItem ? scrolled[0] : 0, scrolled[1], first];
}

/** Acts on the time and on the Wi-Fi's return, unless the cashier is answering a question. */
async function watch() {
  const { basket } = state;
  const wasUnsent = isUnsent;
  if (isReached()) prepare();
  await noteUnsent();
  const isFree = () => basket === state.basket && !openPanel() && !isEmpty(basket) && !basket.attempt && !basket.payments.length && !basket.tradeIn;
  if (isFree() && Date.now() - basket.at > IDLE) inTurn(() => { basket.at = Date.now(); return isFree() && park(); });
  else if (wasUnsent !== isUnsent || (isFree() && !basket.online && !basket.problem && isReached())) inTurn(() => isFree() && reprice());
}

/** Quick keys change while the page stays open. */
async function renewTerms() {
  const html = await fetch('/sell').then((answer) => answer.text()).catch(() => '');
  const { keys, reader, policy } = JSON.parse(new DOMParser().parseFromString(html, 'text/html').getElementById('terms')?.textContent ?? '{}');
  if (keys) Object.assign(terms, { keys, reader, policy });
}

export function start() {
  addEventListener('bundle', renewTerms);
  addEventListener('bundle', () => renewCatalog().catch(console.error));
  renewCatalog().catch(console.error);
  document.getElementById('link')?.before(button(terms.seat, () => changeCashier(), { class: 'seat', 'aria-label': `${t('till_change_cashier')}: ${terms.seat}` }));
  run({ before: load, draw, scanned, typed: (n) => state.basket.lines[0] && edit.setQuantity(state.basket.lines[0], n) });
  const query = new URLSearchParams(location.search);
  history.replaceState(null, '', '/sell');
  setInterval(() => root.ariaBusy === 'false' && watch(), 2000);
  document.addEventListener('visibilitychange', () => document.hidden || inTurn(() => {}));
  return inTurn(async () => {
    await prepare();
    const { basket } = state;
    if (basket.attempt) return pay.resumeCard();
    const decided = state.parked.find(({ tradeIn }) => tradeIn?.sent && query.get('exchange')?.startsWith(tradeIn.sent));
    if (decided) await park(decided);
    else if (isOrdered(basket)) await replace(emptyBasket());
    // A sale's number names its drawer, and the device has changed to another one.
    else if (basket.id && terms.drawer && !basket.id.startsWith(`${terms.drawer}.`) && !basket.payments.length) await replace(basket);
    const code = query.get('scanned');
    return code ? scanned(code) : reprice();
  });
}
