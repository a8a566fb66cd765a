// The page of a return: which goods come back, why, and whether for a refund or in an exchange. A sale of today can be voided here.

import { el, go, say } from './parts.js';
import { nextId, prepare } from './receipt.js';
import { answer, plain } from './scan.js';
import { ask, isReached } from './send.js';
import t from './texts.js';
import { emptyBasket, paymentFields, sum, unitFields, unitOf } from './till-basket.js';
import { finder, lookUp } from './till-catalog.js';
import { chooseRefund, refundName, withDrawerFor } from './till-refund.js';
import {
  FIRST, MAIN, Refusal, amount, amountInput, amountOf, askSerial, button, choices, close, described, fill, inTurn, input, labelled, need, noteDrawer, open,
  openPanel, plate, request, root, row, run, stepper, terms,
} from './till-screen.js';
import { load, park, save, state } from './till-state.js';

/** @import { Fields, Goods, Payment, Returnable, Unit } from './till-types.js' */
/** @typedef {{ id: string, goods: Goods, most: number, paid: number | null, unit?: number | null, exchanged?: number, each?: number, typed?: boolean, quantity: number, damaged: number, units: Unit[], bundle?: string, offers?: string[] }} Line */

const { proof, title, step, reasons, void: voidable, lines: bought, unpaid } = /** @type {Returnable} */ (terms.returnable);
/** Without a record of the sale, any goods may come back. */
const isOpen = proof === 'none' || proof === 'other_store';
/** A void takes its cash out of the drawer that has the sale. */
const isOwnTill = step.some(([name, value]) => name === 'of' && `${value}`.startsWith(`${terms.drawer}.`));

/** @type {Line[]} */
const lines = bought.map(({ id, goods, quantity, paid_minor: paid, unit_minor: unit, exchanged, bundle, offers }) => ({ id, goods, most: quantity, paid, unit, exchanged, bundle, offers, quantity: 0, damaged: 0, units: [] }));
/** @type {Line | undefined} */
let last;
/** @type {Returnable['reasons'][number] | undefined} */
let reason;
/** `minor` null: another site states the amount. @type {{ minor: number | null, fee: number, original: Payment[] | null }} */
let refund = { minor: 0, fee: 0, original: null };
let id = '';
let isDone = false;

const chosen = () => lines.filter((line) => line.quantity);

function fields() {
  /** @type {Fields} */
  const all = [...step, ['reason', reason?.code ?? ''], ['drawer', terms.drawer]];
  for (const line of chosen()) {
    all.push([`line.${line.id}`, line.quantity - line.damaged], [`bad.${line.id}`, line.damaged], [`price.${line.id}`, line.each ?? ''], ...unitFields(line.id, line));
    if (line.exchanged) all.push([`exchanged.${line.id}`, line.exchanged]);
    if (line.typed) all.push([`typed.${line.id}`, 1]);
  }
  return all;
}

async function reckon() {
  close();
  refund = { minor: null, fee: 0, original: null };
  if (proof === 'receipt') {
    const said = await need('/till/due', fields());
    noteDrawer(said.drawer_open);
    refund = said;
  } else if (chosen().every((line) => line.paid !== null || line.each !== undefined)) {
    const price = sum(chosen(), ({ paid, unit, each = 0, exchanged = 0, quantity, most }) => {
      if (paid === null) return each * quantity;
      const due = quantity - exchanged;
      return due > 0 ? Math.min(paid, Math.max(Math.floor((paid * due) / (most - exchanged)), (unit ?? 0) * due)) : 0;
    });
    refund.fee = Math.floor((price * (reason?.fee_ppm ?? 0)) / 1000000);
    refund.minor = price - refund.fee;
  }
}

/** @param {Line} line @param {number} by @param {Unit} [unit] @returns {Promise<unknown>} */
async function count(line, by, unit) {
  if (line.quantity + by > line.most) throw new Refusal(t('till_not_bought', { n: line.most, name: line.goods.name }));
  if (by > 0 && line.goods.serials && !unit) return askSerial(line.goods, (serial) => count(line, 1, serial));
  if (line.goods.serials && line.units.some(([, text]) => text === unit?.[1])) throw new Refusal(t('till_serial_twice'));
  line.quantity = Math.max(0, line.quantity + by);
  line.units = [...line.units, ...(unit ? [unit] : [])].slice(0, line.quantity);
  line.damaged = line.units.length && line.damaged ? line.quantity : Math.min(line.damaged, line.quantity);
  last = line;
  answer('good');
  return reckon();
}

/** @param {Line} line @param {() => unknown} then */
function askPrice(line, then) {
  const price = amountInput('price', line.each, FIRST);
  const set = () => { Object.assign(line, { each: amountOf(price), typed: true }); return then(); };
  const why = proof === 'none' && line.each === undefined ? el('p', {}, t('till_not_sold_lately')) : null;
  open(line.goods.name, [why, labelled(t('till_unit_price'), price)], { submit: [t('till_set_price'), set] });
}

/** Takes the parts of one bundle back, from the lines that they were sold on. @param {Goods} goods */
function addBundle({ name, parts = [] }) {
  const own = lines.filter((line) => line.bundle === name);
  if (!own.length) throw new Refusal(t('scan_parts', { name }));
  const of = (/** @type {string} */ item) => own.filter((line) => line.goods.item === item);
  if (parts.some(([item, units]) => sum(of(item), (line) => line.most - line.quantity) < units)) throw new Refusal(t('scan_parts', { name }));
  for (const [item, units] of parts) {
    let left = units;
    for (const line of of(item)) {
      const here = Math.min(left, line.most - line.quantity);
      line.quantity += here;
      left -= here;
    }
  }
  answer('good');
  return reckon();
}

/** @param {Goods} goods @param {Unit} [unit] */
async function add(goods, n = 1, unit) {
  if (goods.contents) return addBundle(goods);
  // A scan of the item itself means one that was bought by itself, if there is one.
  const fitting = lines.filter((line) => line.goods.item === goods.item).sort((a, b) => Number(Boolean(a.bundle)) - Number(Boolean(b.bundle)));
  if (fitting.length) return count(fitting.find((line) => line.quantity < line.most) ?? fitting[0], n, unit);
  if (!isOpen) throw new Refusal(t('till_not_on_receipt', { name: goods.name }));
  const lowest = proof === 'none' ? await request(`/code.json?lowest=yes&code=${encodeURIComponent(goods.item)}`) : {};
  if (!lowest) throw new Refusal(t('needs_wifi'));
  /** @type {Line} */
  const line = { id: goods.item, goods, most: Infinity, paid: null, each: lowest.price_minor, quantity: 0, damaged: 0, units: [] };
  const list = () => { lines.push(line); return count(line, n, unit); };
  return proof === 'none' && !line.each ? askPrice(line, list) : list();
}

/** @param {string} text */
async function scanned(text) {
  const own = lines.find((line) => line.goods.codes?.[plain(text)])?.goods;
  const [goods, n] = own ? [own, own.codes?.[plain(text)]] : await lookUp(text);
  return add(goods, n, unitOf(goods, text));
}

/** @param {Fields} all */
async function send(all) {
  if (isDone) return;
  // Money leaves only with the node's answer. An order's refund is not paid here.
  if (proof !== 'order' && !isReached()) throw new Refusal(t('needs_wifi'));
  const said = await ask(all);
  if (!said.ok && !said.later) throw new Refusal(said.said);
  isDone = true;
  // The till must not go on showing a sale that is taken back.
  await load();
  state.sold = null;
  await save();
  answer('done');
  if (said.later) say('care', t('till_no_answer'), true);
  else if (!said.go) say('fine', said.said ?? '', true);
  go(said.go ?? '/');
}

/** @param {() => unknown} then */
const ifComplete = (then) => async () => {
  if (isDone) return undefined;
  if (reasons.length && !reason) throw new Refusal(t('till_say_why'));
  // Typed prices state the whole refund.
  const unpriced = chosen().some((line) => line.typed) && chosen().find((line) => line.each === undefined);
  if (unpriced) return askPrice(unpriced, reckon);
  await reckon();
  return then();
};

const payBack = ifComplete(async () => {
  if (proof === 'order') return send(fields());
  await prepare();
  id ||= nextId(terms.drawer);
  return chooseRefund({ id, ...refund }, (tenders, more) => send([...fields(), ['id', id], ...paymentFields(tenders), ...more]));
});

const exchange = ifComplete(async () => {
  const names = chosen().map((line) => `${line.quantity} × ${line.goods.name}`).join('; ');
  const { swaps } = isOpen ? { swaps: [] } : await need('/till/swaps', fields());
  // An order's goods are exchanged without a fee.
  const minor = proof === 'order' && refund.minor !== null ? refund.minor + refund.fee : refund.minor;
  await load();
  await park({ ...emptyBasket(), swaps, tradeIn: { fields: fields(), names, minor, original: refund.original, is_order: proof === 'order' } });
  isDone = true;
  go('/sell');
});

/** @param {Payment[]} tenders */
const voidSale = (tenders) => withDrawerFor(tenders, () => {
  const why = input('text', { ...FIRST, maxlength: 64, required: 'required' });
  const back = el('ul', { class: 'lines' }, ...tenders.map((one) => row(refundName(one), amount(one.minor))));
  const confirm = () => send([['do', 'void'], ...step.filter(([name]) => name === 'of'), ['drawer', terms.drawer], ['why', why.value]]);
  open(t('till_void'), [el('p', {}, t('till_void_how')), back, labelled(t('till_reason'), why)], { submit: [t('till_void'), confirm] });
});

/** @param {Line} line */
function lineRow(line) {
  const { goods, quantity, most, damaged, each, paid, exchanged = 0, bundle, offers = [] } = line;
  const paidEach = paid !== null && most > exchanged ? t('till_paid_each', { amount: amount(Math.max(Math.round(paid / (most - exchanged)), line.unit ?? 0)) }) : '';
  const price = paid === null && each !== undefined ? amount(each) : paidEach;
  const notes = [exchanged && t('till_exchanged', { n: exchanged }), bundle && t('till_in_bundle', { name: bundle }), ...offers.map((name) => name || t('till_discount'))].filter(Boolean).join(' · ');
  // Numbered units of a line are all intact, or all damaged.
  const mark = () => { line.damaged = line.units.length ? line.quantity - line.damaged : (line.damaged + 1) % (line.quantity + 1); };
  const more = [
    reason?.unsellable ? null : button(damaged ? t('till_n_damaged', { n: damaged }) : t('till_mark_damaged'), mark),
    isOpen ? button(t('till_unit_price'), () => askPrice(line, reckon)) : null,
  ];
  return row(
    el('div', { class: 'name' }, ...described(goods, price)), isOpen ? '' : t('till_of', { n: most }),
    stepper(goods.name, `${quantity}`, (by) => count(line, by)), notes && el('small', {}, notes), quantity && more.some(Boolean) ? choices(...more) : null,
  );
}

const search = isOpen ? finder(add, scanned) : null;
const side = el('div', { class: 'side' });

function draw() {
  const units = sum(lines, (line) => line.quantity);
  const panel = openPanel();
  const choice = (/** @type {typeof reasons[number]} */ one) => button(one.text, () => { reason = one; return reckon(); }, { 'aria-pressed': `${one === reason}`, 'aria-label': one.text });
  const why = el('section', { class: 'reasons' }, el('h2', {}, t('till_reason')), choices(...reasons.map(choice)), reason?.unsellable ? el('p', { class: 'care' }, t('till_not_resold')) : null);
  const note = refund.fee ? t('till_fee', { amount: amount(refund.fee) }) : proof === 'order' && !unpaid && refund.minor !== 0 ? t('till_as_paid') : proof === 'other_store' && refund.minor === null ? t('till_told_later') : '';
  const head = units ? plate(t('till_refund'), refund.minor === null ? `${units} ×` : amount(refund.minor), note) : plate(t(isOpen || lines.length ? 'till_scan_back' : 'till_all_returned'), '');
  const buttons = units
    ? [(proof === 'order' && (!terms.drawer || refund.minor === null || unpaid)) || refund.minor === 0 ? null : button(t('till_exchange'), exchange), button(t('till_refund'), payBack, MAIN)]
    : [voidable && (isOwnTill || voidable.every((one) => one.kind !== 'cash')) ? button(t('till_void'), () => voidSale(voidable)) : null];
  const scrolled = root.querySelector('.basket')?.scrollTop ?? 0;
  const basket = el('section', { class: 'basket' }, el('h2', {}, title), unpaid ? el('p', { class: 'care' }, unpaid) : null, el('ol', { class: 'lines' }, ...lines.map(lineRow)));
  fill(side, ...(panel ? [panel] : [search, reasons.length ? why : null]));
  fill(root, head, side, basket, el('div', { class: 'reach' }, ...(panel || isDone ? [] : buttons)));
  basket.scrollTop = scrolled;
}

export function start() {
  run({ draw, scanned, typed: (n) => last && count(last, n - last.quantity) });
  return inTurn(() => (proof === 'order' && !terms.drawer) || prepare());
}
