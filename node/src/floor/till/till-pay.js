// Paying for a basket. Each payment may cover a part; the one that covers the rest books the sale.

import { el, go, say } from './parts.js';
import { answer } from './scan.js';
import { isReached, look } from './send.js';
import * as store from './store.js';
import t from './texts.js';
import { due, emptyBasket, isEmpty, isLocked, missedOffers, paymentFields, saleFields, total } from './till-basket.js';
import * as reader from './till-card.js';
import { confirmGoods } from './till-edit.js';
import { chooseRefund, tenderName, withDrawerFor } from './till-refund.js';
import {
  MAIN, Refusal, amount, amountInput, amountOf, askManager, askText, button, cardNumber, choices, close, labelled, need, newCardNumber, open, request, terms, withDrawer,
} from './till-screen.js';
import { commit, park, replace, reprice, save, state } from './till-state.js';

/** @import { Fields, Payment } from './till-types.js' */

const MOST_PAYMENTS = 16;
/** A customer looks for their card, and types a PIN. */
const TERMINAL_TIMEOUT = 120000;

/** Settles every question before money changes hands. @param {() => unknown} then @returns {Promise<unknown>} */
async function checked(then) {
  const { basket } = state;
  if (isEmpty(basket)) return undefined;
  await reprice();
  if (basket.problem) throw new Refusal(basket.problem);
  const missed = isLocked(basket) ? [] : missedOffers(basket);
  if (missed.some((name) => !basket.forgone?.includes(name))) {
    const forgo = async () => { basket.forgone = missed; close(); await save(); return checked(then); };
    const content = [el('p', {}, t('till_offers_offline_why')), button(t('till_park'), () => park())];
    return open(t('till_offers_offline', { names: missed.join(', ') }), content, { submit: [t('till_pay_without'), forgo], quiet: true });
  }
  return confirmGoods(() => {
    const { approval } = basket.quote;
    if (!approval) return then();
    if (!isReached()) throw new Refusal(t('till_approval_offline'));
    const why = approval.cut ? t('till_above_limit', { amount: amount(approval.cut) }) : t('till_price_typed');
    return askManager(why, approval, async (proof) => {
      basket.agreed = { proof, cut: approval.cut };
      basket.quote.approval = null;
      await save();
      return then();
    });
  });
}

const goodsFields = () => saleFields({ ...state.basket, payments: [], loads: [] });

/** @param {() => unknown} sell */
async function askShort(sell) {
  /** @type {string[]} */
  const names = (await request('/till/short', goodsFields()))?.names ?? [];
  answer('wrong');
  return open(t('till_short_stock'), [...names.map((name) => el('p', {}, el('b', {}, name))), el('p', {}, t('till_short_stock_why'))], { submit: [t('till_sell_anyway'), sell] });
}

/** Checks stock and serial numbers before a card or an exchange pays, after which the sale is always booked. @param {() => unknown} then */
async function inStock(then) {
  const { basket } = state;
  const isChecked = !basket.lines.length || basket.payments.some((one) => one.kind === 'card');
  const said = isChecked ? null : await request('/till/stock', goodsFields());
  if (said?.ok === false) throw new Refusal(said.said);
  return said?.short ? askShort(then) : then();
}

/** Books a basket that is paid. A refusal leaves it as it is, with its payments. @param {Fields} more @returns {Promise<unknown>} */
async function book(more = []) {
  const basket = { ...state.basket, at: Date.now() };
  if (due(basket) > 0) return undefined;
  // A queued sale is always booked, even if another till has emptied its gift card meanwhile.
  if (basket.payments.some((one) => one.reference && one.kind !== 'exchange')) {
    await look();
    if (!isReached()) throw new Refusal(t('till_card_offline'));
  }
  // The basket shrank after its exchange was booked.
  if (due(basket) < 0) basket.loads = [...basket.loads, { number: newCardNumber(), minor: -due(basket), drawn: true, credit: true }];
  const said = await commit([...saleFields(basket), ...more], (step) => ({ basket: emptyBasket(), sold: { basket, step } }));
  if (said.ok || said.later) return answer('done');
  if (!said.anyway) throw new Refusal(said.said);
  return askShort(() => book([['anyway', 'yes']]));
}

export const complete = () => checked(() => withDrawerFor(state.basket.payments, book));

/** @param {Payment} payment */
async function take(payment) {
  state.basket.payments.push(payment);
  close();
  await save();
  return book();
}

/** @param {(left: number) => unknown} ask */
const paying = (ask) => () => checked(() => {
  if (state.basket.payments.length >= MOST_PAYMENTS) throw new Refusal(t('not_so_many', { n: MOST_PAYMENTS }));
  return due(state.basket) > 0 && ask(due(state.basket));
});

export const payCash = paying((left) => withDrawer(() => {
  const tender = (/** @type {number} */ tendered) => take({ kind: 'cash', minor: Math.min(tendered, left), tendered });
  const key = (/** @type {number} */ minor) => button(amount(minor), () => tender(minor));
  const notes = [...terms.notes].sort((a, b) => a - b);
  const above = [...new Set(notes.map((note) => Math.ceil(left / note) * note))].filter((minor) => minor > left).sort((a, b) => a - b).slice(0, 4);
  const below = notes.filter((note) => note < left).slice(-4);
  // Catches 3000 typed for 30.00, and leaves room for notes that the till does not list.
  const most = Math.max(50 * left, 100 * (notes[0] ?? Infinity));
  const other = amountInput('amount');
  open(t('till_cash_received'), [
    choices(button(t('till_exact', { amount: amount(left) }), () => tender(left), MAIN)), choices(...above.map(key)),
    ...(below.length ? [el('p', {}, t('till_part_in_cash')), choices(...below.map(key))] : []), labelled(t('till_other_amount'), other),
  ], { submit: [t('till_take_cash'), () => tender(amountOf(other, 1, most))], quiet: true });
}));

export const resumeCard = () => reader.watch(take);

export const payCard = paying((left) => inStock(() => (terms.reader && isReached() ? payAtReader(left) : payAtTerminal(left))));

/** @param {number} left */
function payAtReader(left) {
  const value = amountInput('amount', left);
  const standalone = choices(button(t('till_standalone'), () => payAtTerminal(left)));
  open(t('till_card'), [labelled(t('till_amount_or_part'), value), standalone], { submit: [t('till_charge'), () => reader.charge(amountOf(value, 1, left), take)] });
}

/** @param {number} left */
function payAtTerminal(left) {
  const { basket } = state;
  const value = amountInput('amount', left);
  // The node's terminal is reached by way of the node.
  const isLinked = terms.terminal && !terms.reader && isReached();
  const charge = async () => {
    const minor = amountOf(value, 1, left);
    // A repeat after a lost answer has the same reference, and charges nothing more.
    if (isLinked) await need('/terminal', [['sale', `${basket.id}/${basket.charges}`], ['amount', minor]], TERMINAL_TIMEOUT);
    basket.charges += 1;
    return take({ kind: 'card', minor });
  };
  open(t('till_card'), [labelled(t('till_amount_or_part'), value), isLinked ? null : el('p', {}, t('till_use_terminal'))], { submit: [t(isLinked ? 'till_charge' : 'till_card_paid'), charge] });
}

export const payGiftCard = paying((left) => askText(t('till_card_or_credit'), t('till_card_number'), async (text) => {
  const reference = cardNumber(text);
  const { payments, loads } = state.basket;
  if (payments.some((one) => one.reference === reference) || loads.some((one) => one.number === reference)) throw new Refusal(t('till_card_twice'));
  const { minor, kind } = await need('/till/balance', [['card', reference]]);
  if (minor <= 0) throw new Refusal(t('till_balance_is', { amount: amount(0) }));
  say('fine', t('till_left_on_card', { amount: amount(Math.max(0, minor - left)) }));
  return take({ kind, minor: Math.min(minor, left), reference });
}));

/** @param {Payment} payment */
export function removePayment(payment) {
  const removed = () => {
    // Change is given at the end, so the cashier still holds all cash that was tendered.
    state.basket.payments = state.basket.payments.filter((one) => one !== payment);
    close();
    return save();
  };
  if (state.basket.attempt) throw new Refusal(t('till_locked'));
  if (payment.reference) return removed();
  const { approval } = payment;
  if (approval) {
    const drop = () => { state.basket.payments = state.basket.payments.filter((one) => one.approval?.attempt !== approval.attempt); };
    return open(t('till_release_card', { amount: amount(payment.minor) }), [], { submit: [t('till_cancel_card'), () => reader.release(approval.attempt, drop)] });
  }
  return open(t('till_give_back', { amount: amount(payment.tendered ?? payment.minor), tender: tenderName(payment.kind) }), [], { submit: [t('till_given_back'), removed] });
}

/** Turns the booked return of an exchange into a payment. */
async function collectCredit() {
  const { basket } = state;
  const { sent = '', drawn } = basket.tradeIn ?? {};
  if ((await store.queue()).count) throw new Refusal(t('needs_wifi'));
  /** @type {{ waits: string, tenders: Payment[] }} */
  const { waits, tenders } = await need(`/till/refund.json?id=${encodeURIComponent(sent)}`);
  if (waits) {
    // The till serves the next customer meanwhile.
    await replace(emptyBasket(), [...state.parked, basket]);
    return go(`/refund?id=${encodeURIComponent(waits)}`);
  }
  delete basket.tradeIn;
  if (!tenders.length) {
    await replace({ ...basket, swaps: [] });
    throw new Refusal(t('till_no_credit'));
  }
  for (const one of tenders) {
    if (one.kind === 'exchange') basket.payments.push(one);
    else basket.paidOut.push({ ...one, reference: one.kind === 'store_credit' ? drawn : undefined });
  }
  await save();
  return book();
}

/** Books the return of an exchange. Its refund pays for the basket, and only the difference changes hands. */
export const confirmExchange = () => checked(() => {
  const { basket } = state;
  const { tradeIn } = basket;
  if (!tradeIn) return undefined;
  if (tradeIn.sent) return collectCredit();
  if (!basket.lines.length && !basket.loads.length) throw new Refusal(t('till_scan_new_goods'));
  const id = `${basket.id}.r`;
  /** @param {Payment[]} rest @param {Fields} more */
  const send = async (rest, more) => {
    if (!isReached()) throw new Refusal(t('needs_wifi'));
    const tenders = paymentFields([{ kind: 'exchange', minor: total(basket) }, ...rest]);
    const sent = { ...tradeIn, sent: id, drawn: rest.find((one) => one.kind === 'store_credit')?.reference };
    const said = await commit([...tradeIn.fields, ['id', id], ...tenders, ...more], () => ({ basket: { ...basket, tradeIn: sent } }));
    if (!said.ok) throw new Refusal(said.said ?? t('needs_wifi'));
    return collectCredit();
  };
  return inStock(() => {
    // The rest of an order's credit becomes store credit.
    if (tradeIn.is_order || (tradeIn.minor !== null && due(basket) >= 0)) return send([], []);
    return chooseRefund({ id, minor: tradeIn.minor === null ? null : -due(basket), original: tradeIn.original }, send);
  });
});
