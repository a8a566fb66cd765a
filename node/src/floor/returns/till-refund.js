// The choice of a refund's tender, for returns and exchanges.

import { el } from './parts.js';
import t from './texts.js';
import { sum } from './till-basket.js';
import { checkCard } from './till-catalog.js';
import { MAIN, amount, askManager, askText, button, cardNumber, choices, grouped, newCardNumber, open, request, terms, withDrawer } from './till-screen.js';

/** @import { Fields, Payment, TenderKind } from './till-types.js' */

/** @param {TenderKind} kind */
export const tenderName = (kind) => ({
  cash: t('till_cash'), card: t('till_card'), gift_card: t('till_gift_card'), store_credit: t('till_store_credit'), exchange: t('till_exchange_credit'),
})[kind];

/** The tender that money goes back to. @param {Payment} one */
export const refundName = (one) => (one.by_reader ? t('till_card_by_itself') : tenderName(one.kind));

/** @param {Payment[]} payments @param {() => unknown} then */
export const withDrawerFor = (payments, then) => (payments.some((one) => one.kind === 'cash') ? withDrawer(then) : then());

/**
 * Asks where a refund goes. `then` gets no tender for the sale's original ones.
 * @param {{ id: string, minor: number | null, original: Payment[] | null }} refund
 * @param {(tenders: Payment[], fields: Fields) => unknown} then
 */
export function chooseRefund({ id, minor, original }, then) {
  /** @param {TenderKind} kind @param {string} [reference] @param {Fields} fields */
  const to = (kind, reference, fields = []) => then([{ kind, minor: 0, reference }], fields);
  const instead = () => askText(t(original ? 'till_not_paid_in_cash' : 'till_tender_unknown'), t('till_why_cash'), (why) => {
    const pay = (proof = '') => to('cash', undefined, [['why', why], ['agreed', proof]]);
    return terms.manager ? pay() : askManager(t('till_cash_instead', { amount: minor === null ? t('till_refund') : amount(minor), why }), { sale: `refund ${id}`, cut: minor ?? 0 }, pay);
  });
  // A mistyped number would become a card that nobody holds.
  const toCard = async (/** @type {string} */ number) => {
    await checkCard(number);
    const known = await request('/till/balance', [['card', number]]);
    const pay = () => to('gift_card', number);
    if (known?.ok) return pay();
    return open(t('till_check_card', { number: grouped(cardNumber(number)) }), [el('p', {}, known?.said)], { submit: [t('till_use_card'), pay] });
  };
  // Goods that an exchange paid for may have no tender to go back to.
  const isCovered = original !== null && sum(original, (one) => one.minor) >= (minor ?? 0);
  /** @type {Payment[]} */
  const parts = [];
  for (const one of [...original ?? [], /** @type {Payment} */ ({ kind: 'store_credit', minor: Infinity })]) {
    const left = (minor ?? 0) - sum(parts, (part) => part.minor);
    if (left > 0) parts.push({ ...one, minor: Math.min(one.minor, left) });
  }
  const names = parts.map((one) => `${tenderName(one.kind)} ${amount(one.minor)}`).join(' + ');
  const back = () => withDrawerFor(parts, () => (isCovered ? then([], []) : to('store_credit', newCardNumber(), [['original', 'yes']])));
  open(t('till_refund_to', { amount: minor === null ? '' : amount(minor) }), [
    choices(isCovered || original?.length ? button([t('till_original'), el('small', {}, names)], back, MAIN) : null),
    choices(
      button(t('till_store_credit'), () => to('store_credit', newCardNumber())),
      button(t('till_gift_card'), () => askText(t('till_gift_card'), t('till_card_number'), toCard)),
      original ? null : button(t('till_card'), () => to('card')),
      isCovered && original.every((one) => one.kind === 'cash') ? null : button(t('till_cash'), () => withDrawer(instead)),
    ),
  ]);
}
