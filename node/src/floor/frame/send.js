// Sends steps in their order, one at a time, and says how the links are. A step that can't be sent waits; one that is refused becomes a task.

import * as store from './store.js';
import t from './texts.js';

const body = document.body.dataset;
/** How long an answer may take while somebody waits for it, also where the node was silent before, and how long a step may be undone. */
const PATIENCE = 6000;
const SILENT = 1000;
const UNDONE_WITHIN = 8000;

const waiting = new Map();
// The page before may know better: a network without the node counts as one.
let reached = navigator.onLine && !sessionStorage.getItem('silent');
let alone = body.linked === 'no';
let running = null;
let again = false;
let alarm = 0;

/** Notes whether the node answers. */
export function heard(answers) {
  reached = answers;
  if (answers) sessionStorage.removeItem('silent'); else sessionStorage.setItem('silent', 'yes');
}

/** Shows the state of the links in the bar. */
async function show() {
  const place = document.getElementById('link');
  if (!place) return;
  const n = (await store.queue()).count;
  const state = !reached ? (n ? 'unreached' : 'unreached_empty') : n ? 'sending' : alone ? 'alone' : 'linked';
  place.textContent = t(state, { n });
  place.className = `link ${reached ? 'fine' : 'care'}`;
  document.body.classList.toggle('unreached', !reached);
}

async function post(step, handheld, waits) {
  const fields = new URLSearchParams(step.fields);
  // The node knows by the second time how wrong this clock is.
  const way = { handheld, number: step.number, made: step.made, now: Date.now(), ticket: step.ticket };
  for (const [key, value] of Object.entries(way)) fields.set(key, value);
  if (waits) fields.set('waits', 'yes');
  const stop = AbortSignal.timeout(waits ? PATIENCE : reached ? 30000 : 10000);
  const answer = await fetch('/do', { method: 'POST', body: fields, signal: stop, headers: { accept: 'application/json' } });
  return answer.json();
}

/** Nobody waits for an answer any more: what was asked is sent as soon as it can be. */
function later(said) {
  for (const { resolve } of waiting.values()) resolve({ later: true, said });
  waiting.clear();
}

async function run() {
  for (;;) {
    const { first, last } = await store.queue();
    if (!first) return;
    // The last step may still be undone, and so may one that has lasting effects. A clock that was set back does not hold it up.
    const left = first.after === last.after || (first.lasts && last.after) ? first.after - Date.now() : 0;
    if (left > 0 && left <= UNDONE_WITHIN) {
      clearTimeout(alarm);
      alarm = setTimeout(send, left + 50);
      return;
    }
    const step = await store.begin(first.number);
    if (!step) continue;
    const asker = waiting.get(step.asked);
    const handheld = await store.name();
    const said = await post(step, handheld, Boolean(asker)).catch(() => null);
    // Anything else comes from a network that wants a sign-in of its own.
    heard(['ok', 'later', 'copied'].some((word) => said?.[word] !== undefined));
    if (reached && said.copied) { await store.rename(handheld, step.number); continue; }
    if (!reached || said.later) return later(said?.said);
    const waits = Boolean(asker) && waiting.delete(step.asked);
    // The person has gone on. Sent again, a refusal becomes a task.
    if (!said.ok && asker && !waits) continue;
    await store.answered(step.number, !said.ok, waits && !said.ok && !step.needs ? asker.refused : undefined);
    if (!said.ok && !waits) dispatchEvent(new Event('refused'));
    if (waits && said.ok && step.more) waiting.set(step.asked, asker);
    else if (waits) asker.resolve({ ...said, half: !said.ok && step.needs });
  }
}

/** Sends what waits. Pages of one handheld take turns. */
export async function send() {
  if (running) { again = true; return running; }
  // Browsers have locks only where the node has a certificate. Without one, numbers alone keep steps single.
  const turn = navigator.locks ? navigator.locks.request('floor-send', run) : run();
  running = turn.catch((error) => { console.error(error); later(); }).finally(async () => {
    running = null;
    await show();
    if (again) { again = false; send(); }
  });
  return running;
}

/** Whether the ticket of this page is known to all pages. */
const isKnown = store.ticket(body.kept ? '' : body.ticket).then(() => true, () => false);
const ticket = async () => (await isKnown && await store.ticket()) || body.ticket;

/** A step as it is kept. */
export const made = async (fields, more = {}) => ({ fields, made: Date.now(), after: 0, asked: '', ticket: await ticket(), ...more });

/** Keeps steps, to be sent when they can't be undone any more; gives their numbers. With `lasts`, they wait even when others follow. */
export async function keep(list, noted, lasts = false) {
  const after = Date.now() + UNDONE_WITHIN;
  const numbers = await store.add(await Promise.all(list.map((fields) => made(fields, { after, lasts }))), noted);
  show();
  send();
  return numbers;
}

/** Sends everything now: the page that follows is to show it. Without an answer, people don't wait for long. */
export async function flush() {
  await store.hasten().catch(console.error);
  await Promise.race([send(), new Promise((resolve) => { setTimeout(resolve, 2000); })]);
}

/**
 * Keeps a step and waits for its answer; `later` when there is none now: it is sent as soon as it can be.
 *
 * `noted` says what the page keeps beside it, `refused` what it keeps after a refusal. `then` is a step that needs this one: it goes after it,
 * and its answer counts. `half` in an answer: this step has taken effect, and `then` was refused.
 */
export async function ask(fields, noted, { refused = () => [], then = null } = {}) {
  const asked = `${Date.now()}-${Math.random()}`;
  const list = [await made(fields, { asked, more: Boolean(then) })];
  if (then) list.push(await made(then, { asked, needs: true }));
  const answer = new Promise((resolve) => { waiting.set(asked, { resolve, refused }); });
  try {
    await store.add(list, noted);
  } catch (error) {
    console.error(error);
    waiting.delete(asked);
    return { ok: false, said: t('not_stored') };
  }
  setTimeout(() => { const asker = waiting.get(asked); if (waiting.delete(asked)) asker.resolve({ later: true }); }, reached ? PATIENCE + 1000 : SILENT);
  show();
  send();
  return answer;
}

/** Asks the node how it is, and tells it how much is not sent. */
export async function look() {
  try {
    const { count } = await store.queue();
    const answer = await fetch(`/link?unsent=${count}`, { signal: AbortSignal.timeout(5000) });
    // The shift is over. Unsent steps go after the next one has begun.
    if (answer.status === 401) { location.assign(`/sign-in?then=${encodeURIComponent(location.pathname + location.search)}`); return; }
    const said = await answer.json();
    heard(true);
    alone = !said.linked;
    if (Number.isInteger(said.reopened) && await store.reopened(said.reopened)) { location.reload(); return; }
  } catch {
    heard(false);
  }
  await show();
  if (reached) send();
}

export const isReached = () => reached;

export function begin() {
  addEventListener('online', look);
  addEventListener('offline', () => { heard(false); show(); });
  setInterval(look, 10000);
  show();
  send();
}
