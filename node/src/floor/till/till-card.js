// A payment at the till's card reader. The basket stores the attempt before the node hears of it, so a reload goes on with the same one.

import { el, say } from './parts.js';
import { answer } from './scan.js';
import { flush, isReached, keep, look } from './send.js';
import t from './texts.js';
import { amount, close, inTurn, open, openPanel, request } from './till-screen.js';
import { notes, save, state } from './till-state.js';

/** @import { Payment } from './till-types.js' */

const POLL = 1000;
/** The node may wait for the provider twice. */
const TIMEOUT = 25000;

/** The loop that may ask the node. */
let watching = 0;

/** Changes the basket, and has the node release an attempt in the same write. @param {string} attempt @param {() => unknown} edit */
export async function release(attempt, edit) {
  edit();
  close();
  await keep([{ do: 'release-card', attempt }], () => notes());
  if (isReached()) await flush();
}

/** Follows the basket's attempt to its outcome. @param {(payment: Payment) => unknown} take */
export function watch(take, again = false) {
  const { id: sale, attempt } = state.basket;
  if (!attempt) return;
  watching += 1;
  const own = watching;
  const isOwn = () => own === watching && state.basket.attempt?.id === attempt.id;
  const end = () => { delete state.basket.attempt; };
  let shown = '';
  const show = (/** @type {string} */ said, isDeclined = false) => {
    // A panel that is drawn anew would swallow a tap.
    if (said === shown && openPanel()) return;
    shown = said;
    open(`${t('till_card')} ${amount(attempt.minor)}`, [el('p', { role: 'status', class: isDeclined ? 'care' : '' }, said)], {
      cancel: [t('till_cancel_card'), () => release(attempt.id, end)], submit: isDeclined ? [t('till_card_again'), () => watch(take, true)] : undefined,
    });
  };
  /** @param {{ state: string, said: string, reference: string, card: string }} heard */
  const conclude = ({ state: outcome, said, reference, card }) => {
    if (outcome === 'declined') { answer('wrong'); return show(said, true); }
    if (outcome !== 'approved') { say('stop', said); return release(attempt.id, end); }
    end();
    return take({ kind: 'card', minor: attempt.minor, approval: { attempt: attempt.id, reference, card } });
  };
  const ask = async (/** @type {boolean} */ isAgain) => {
    if (!isOwn()) return;
    if (!isReached()) await look();
    const heard = await request('/till/card', Object.entries({ sale, attempt: attempt.id, amount: attempt.minor, again: isAgain ? 'yes' : '' }), TIMEOUT);
    const goesOn = !heard || ['waiting', 'checking'].includes(heard.state);
    await inTurn(() => isOwn() && (goesOn ? show(heard?.said ?? t('till_checking')) : conclude(heard)));
    if (goesOn) setTimeout(() => ask(false), POLL);
  };
  show(t('till_present_card'));
  ask(again).catch(console.error);
}

/** @param {number} minor @param {(payment: Payment) => unknown} take */
export async function charge(minor, take) {
  const { basket } = state;
  basket.attempt = { id: `${basket.id}/${basket.charges}`, minor };
  basket.charges += 1;
  await save();
  watch(take);
}
