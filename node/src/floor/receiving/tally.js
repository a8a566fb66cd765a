// Jobs whose scans add up on the handheld, and are booked at the end: deliveries and counts. They work with the node in reach or not.

import * as store from './store.js';
import { ask, isReached, made } from './send.js';
import { answer, camera, codeAmong, listen, plain } from './scan.js';
import { appearance, el, go, picture, say, short } from './parts.js';
import { follow } from './team.js';
import t from './texts.js';

/**
 * @typedef {import('./lookup.js').CodeEntry} CodeEntry
 * @typedef {import('./parts.js').Looks & { id: string, name: string, codes: Record<string, number>, quantity?: number, received?: number,
 *   place?: string, to?: string, note?: string, tracked?: boolean, weighed?: boolean, added?: boolean }} Line
 * @typedef {{ url: string, title: string, taken: number, lines: Line[], finish: Record<string, string>, close?: Record<string, string>,
 *   next: string, field: string, end: string, open?: boolean, counts?: boolean, damaged?: boolean }} Job
 * @typedef {{ line: string, n: number, as: 'good' | 'bad', each?: number, at?: number, read?: string, typed?: boolean, swaps?: boolean }} Mark A step.
 *   One that is `typed` replaces the line's good units, and one that `swaps` takes its units from them. Earlier steps stay, for Undo.
 */

const MOST_UNITS = 100000;
/** Scans of a count within this time share a mark. */
const MOMENT_MS = 2000;

/** @param {Mark[]} marks */
const units = (marks) => marks.reduce((all, mark) => all + mark.n, 0);

/**
 * The time at which an item was counted: that of its middle unit, so that one which turns up an hour later does not move it.
 * @param {Mark[]} marks
 */
function countedAt(marks) {
  let left = units(marks) / 2;
  return marks.length ? marks.find((mark) => { left -= mark.n; return left <= 0; })?.at ?? '' : Date.now();
}

/**
 * What is left of one line's steps.
 * @param {Mark[]} steps
 */
function effective(steps) {
  /** @type {Mark[]} */
  let found = [];
  for (const step of steps) {
    let rest = step.typed ? Infinity : step.swaps ? step.n : 0;
    // The unit that was scanned last is the one in the hand.
    for (const mark of rest ? found.filter((one) => one.as === 'good').reverse() : []) {
      const n = Math.min(rest, mark.n);
      [mark.n, rest] = [mark.n - n, rest - n];
    }
    if (step.typed || step.swaps) found = found.filter((one) => one.n > 0);
    found.push({ ...step });
  }
  return found;
}

/** @param {string} text */
function wrong(text) {
  say('stop', text);
  answer('wrong');
}

/**
 * Goods or a bin that the job does not list.
 * @param {string} text
 * @returns {Promise<CodeEntry | undefined>}
 */
async function lookUp(text) {
  const known = (await store.get('bundle'))?.codes[plain(text)];
  if ((known && !known.shared) || !isReached()) return known;
  return fetch(`/code.json?code=${encodeURIComponent(text)}`, { signal: AbortSignal.timeout(3000) }).then((one) => one.json()).catch(() => known);
}

/**
 * Draws a job into the page, and keeps its scans until the node has them.
 * @param {Job} job
 * @param {HTMLElement} main
 * @param {HTMLElement} foot
 */
export async function work(job, main, foot) {
  const key = `job ${job.url}`;
  const template = await made([]);
  /** @type {Mark[]} */
  let marks = [];
  /** Number of the step that finished the job, and time of the last write to the store. */
  let [done, at] = [0, -1];
  /** The line and the bin at hand, and the last barcode that nobody knows. */
  let [now, bin, unknown] = ['', job.lines[0]?.place ?? '', ''];
  let isWarned = false;

  const marksOf = (/** @type {Line} */ line) => effective(marks.filter((mark) => mark.line === line.id)).filter((mark) => mark.n || job.counts);
  const hasScans = () => job.lines.some((line) => marksOf(line).length);
  const sum = (/** @type {Line} */ line, as = 'good') => units(marksOf(line).filter((mark) => mark.as === as));
  const left = (/** @type {Line} */ line) => (line.quantity ?? 0) - units(marksOf(line));
  const current = () => job.lines.find((line) => line.id === now);
  const unscanned = () => (job.counts ? job.lines.filter((line) => !line.added && !marksOf(line).length) : []);

  /** Takes over what is stored of the job, which another page of this handheld may have changed. Says whether that is news. */
  async function read() {
    let kept = await store.get(key);
    if (at === (kept?.at ?? 0)) return false;
    at = kept?.at ?? 0;
    // The node has taken all of it: the list is to be done anew.
    if (kept?.done && kept.done <= job.taken) kept = null;
    for (const line of kept?.lines ?? []) if (!job.lines.some((one) => one.id === line.id)) job.lines.push({ ...line, quantity: line.quantity && 0 });
    [marks, done] = [kept?.marks ?? [], kept?.done ?? 0];
    now = marks.at(-1)?.line ?? (job.counts && job.lines.length === 1 ? job.lines[0].id : '');
    return true;
  }

  /**
   * The step that books the scans.
   * @param {Line[]} empty lines that count as 0
   */
  function step(empty = []) {
    /** @type {(string | number)[][]} */
    const fields = Object.entries(job.finish);
    for (const line of [...job.lines.filter((one) => marksOf(one).length), ...empty]) {
      fields.push([`line.${line.id}`, sum(line)], job.counts ? [`at.${line.id}`, countedAt(marksOf(line))] : [`bad.${line.id}`, sum(line, 'bad')]);
      for (const mark of marksOf(line)) if (mark.read) fields.push([`unit.${line.id}`, mark.read]);
    }
    return fields;
  }

  /**
   * The stored form. `left` is the step that the scans become when nobody can finish the job any more.
   * @returns {import('./store.js').Notes}
   */
  function note() {
    at = Math.max(Date.now(), at + 1);
    // A delivery without an order uses up no step number, so nothing would ever clear it.
    if (done && job.finish.do === 'unordered') return [[key, { marks: [], at }]];
    const left = !done && hasScans() ? { ...template, made: Date.now(), fields: step() } : undefined;
    return [[key, { marks, done, over: done, at, left, lines: job.lines.filter((line) => marks.some((mark) => mark.line === line.id)), title: job.title }]];
  }

  async function save() {
    await store.put(...note()[0]);
    [unknown, isWarned] = ['', false];
    draw();
  }

  /** @type {Promise<unknown>} */
  let turn = Promise.resolve();
  /**
   * Scans and presses take turns, so that each sees all that the one before it did.
   * @param {() => unknown} act
   */
  function inTurn(act) {
    turn = turn.then(async () => { if (await read()) draw(); return act(); }).catch(async (error) => {
      console.error(error);
      wrong(t(error instanceof DOMException ? 'not_stored' : 'broken'));
      // A scan that could not be stored does not count.
      at = -1;
      await read().catch(() => {});
      draw();
    });
    return turn;
  }
  const ifMine = (/** @type {() => unknown} */ act) => inTurn(() => done || team.refuses() || act());

  /** @param {Line} line */
  function figure(line) {
    const [n, before] = [units(marksOf(line)), line.received ?? 0];
    if (line.quantity !== undefined) return t('count_of', { n: before + n, of: before + line.quantity });
    return marksOf(line).length ? `${n}` : '–';
  }

  /**
   * @param {Line} line
   * @param {number} n
   * @param {Mark['as']} as
   * @param {Pick<Mark, 'read' | 'typed' | 'swaps'>} how `read`: the scan, if it may name a lot or a serial number
   */
  async function mark(line, n, as = 'good', how = {}) {
    const last = marks.at(-1);
    const isAlike = last?.line === line.id && last.as === as && last.each === n && last.swaps === how.swaps && ![how, last].some((one) => one.read || one.typed);
    if (isAlike && (!job.counts || Date.now() - (last.at ?? 0) < MOMENT_MS)) last.n += n;
    else marks.push({ line: line.id, n, as, each: n, at: Date.now(), ...how });
    [now, bin] = [line.id, line.place ?? bin];
    await save();
    if (as === 'good') say('fine', t('scanned', { name: short(line), count: figure(line) }));
    else say('care', t('said_bad', { n, name: short(line) }));
    answer(job.damaged && job.lines.every((one) => left(one) <= 0) ? 'done' : 'good');
  }

  /** @param {string} text */
  async function scanned(text) {
    const code = codeAmong(job.lines, text);
    if (job.lines.some((line) => line.place === text.trim())) {
      [now, bin] = ['', text.trim()];
      draw();
      say('fine', t('in_bin', { bin }));
      return answer('good');
    }
    const fits = job.lines.filter((line) => line.codes[code]);
    let line = fits.find((one) => (job.counts ? one.id === now : left(one) > 0)) ?? fits.find((one) => one.place === bin) ?? fits[0];
    if (!line) {
      const found = await lookUp(text);
      if (!found?.name) {
        unknown = /^\d{14}$/.test(code) ? code.replace(/^0/, '') : '';
        draw();
        return wrong(t('unknown', { code: text.trim() }));
      }
      if (found.shared) return wrong(t('shared_code', { items: found.name }));
      if (found.contents) return wrong(t('scan_parts', { name: found.name }));
      const stray = found.key && !job.url.includes('=transfer') ? 'not_in_delivery' : 'not_here';
      if (!job.open || !found.key) return wrong(t(job.counts ? 'not_in_count' : stray, { name: short(found) }));
      const id = bin ? `${found.key}@${bin}` : found.key;
      line = { ...found, id, codes: { [code]: 1, ...found.codes }, place: bin, added: true };
      job.lines = [...job.lines.filter((one) => one.id !== id), line];
    }
    if (!line.weighed) return mark(line, line.codes[code], 'good', line.tracked ? { read: text } : {});
    now = line.id;
    draw();
    document.getElementById('n')?.focus();
    return say('care', t('weigh', { name: line.name }));
  }

  /**
   * A typed number is this person's quantity of the line.
   * @param {number} n
   */
  function typed(n, line = current()) {
    if (!line) return undefined;
    if (!Number.isInteger(n) || n < 0 || n > MOST_UNITS) return wrong(t('not_so_many', { n: MOST_UNITS }));
    return mark(line, n, 'good', { typed: true });
  }

  async function undo() {
    const last = marks.at(-1);
    now = last?.line ?? now;
    if (last) last.n -= last.each ?? 1;
    if (last && last.n <= 0) marks.pop();
    await save();
    say('fine', t('undone'));
  }

  async function finish() {
    if (unscanned().length && !isWarned) {
      isWarned = true;
      return wrong(t('confirm_zero', { n: unscanned().length }));
    }
    foot.querySelectorAll('button').forEach((one) => { one.disabled = true; });
    const noted = (/** @type {number} */ number) => { done = number; return note(); };
    const said = await ask(step(unscanned()), ([number]) => noted(number), { then: job.close, refused: () => noted(0) });
    if (!said.ok && !said.later && !said.half) {
      done = 0;
      draw();
      return wrong(said.said ?? '');
    }
    answer(said.half ? 'wrong' : 'done');
    if (said.later) say('care', t('kept', { name: job.title }), true); else say(said.ok ? 'fine' : 'stop', said.said ?? '', true);
    return go(said.later && job.finish.do === 'unordered' ? '/' : job.next);
  }

  /** @param {Line | undefined} line */
  function plate(line) {
    const huge = line ? figure(line) : t('scan');
    const place = line?.to ? t('goes_to', { bin: line.to }) : bin && t('in_bin', { bin });
    const size = huge.length > 10 ? 'huge long longer' : huge.length > 6 ? 'huge long' : 'huge';
    return el('section', { class: 'plate' }, el('h1', {}, `${line?.name ?? job.title} `, el('span', { class: size }, huge)),
      ...[place, line?.note].map((text) => text && el('p', {}, text)), appearance(line));
  }

  /** @param {Line} line */
  function field(line) {
    const input = el('input', { class: 'few', id: 'n', inputmode: 'numeric', autocomplete: 'off', value: sum(line) || '' });
    // Enter tells of a change and of the form: once is enough.
    let used = input.value;
    const use = (/** @type {Event} */ event) => {
      event.preventDefault();
      if (input.value === used || !input.value.trim()) return;
      used = input.value;
      void ifMine(() => typed(Number(used), line));
    };
    return el('form', { class: 'field', onsubmit: use, onchange: use }, el('label', { for: 'n' }, t(job.field)), input, el('span', {}, t('scan_or_type')));
  }

  /** For goods without a barcode, which no list offers. */
  function byHand() {
    const input = el('input', { id: 'code', autocomplete: 'off', autocapitalize: 'none', required: 'required' });
    const add = (/** @type {Event} */ event) => { event.preventDefault(); void ifMine(() => scanned(input.value)); };
    return el('form', { onsubmit: add }, el('label', { for: 'code' }, t('type_code')), el('div', { class: 'field' }, input, el('button', {}, t('add_code'))));
  }

  /** @param {Line} line */
  function row(line) {
    const [bad, over] = [sum(line, 'bad'), line.quantity === undefined ? 0 : -left(line)];
    const cares = [bad ? t('n_bad', { n: bad }) : '', over > 0 ? t('n_more', { n: over }) : ''].filter(Boolean);
    const remarks = [line.place, line.note, line.received ? t('booked_before', { n: line.received }) : ''].filter(Boolean).join(' · ');
    const choose = () => inTurn(() => { [now, bin] = [line.id, line.place ?? bin]; draw(); });
    return el('li', line.id === now ? { 'aria-current': 'true' } : {},
      el('button', { type: 'button', class: 'name', 'aria-pressed': `${line.id === now}`, onclick: choose }, picture(line), line.name), el('b', {}, figure(line)),
      cares.length || remarks ? el('small', {}, ...cares.flatMap((text) => [el('span', { class: 'care' }, text), ' ']), remarks) : null);
  }

  /** @type {(name: string, act: () => unknown, small?: string, kind?: string) => HTMLElement} */
  const button = (name, act, small = '', kind = '') => el('button', {
    type: 'button',
    class: kind,
    // Leaving the quantity field redraws the buttons, so it must wait for the click.
    onmousedown: (/** @type {Event} */ event) => event.preventDefault(),
    onclick: () => { document.getElementById('n')?.blur(); void ifMine(act); },
  }, t(name), small && el('small', {}, small));
  /** @type {(text: string, href: string) => HTMLElement} */
  const link = (text, href) => el('a', { class: 'button', href }, text);

  /** @param {Line | undefined} line */
  function buttons(line) {
    const due = job.lines.reduce((all, one) => all + Math.max(0, left(one)), 0);
    const parts = marks.length ? [button('undo', undo)] : [];
    if (job.damaged && line) parts.push(button('damaged', () => mark(line, 1, 'bad', { swaps: true }), t('set_aside_one')));
    if (unknown && isReached()) parts.push(link(t('attach_barcode'), `/barcode?${new URLSearchParams({ code: unknown, then: job.url })}`));
    if (due && !hasScans()) parts.push(link(t('report_shortage'), job.url.replace('?', '/close?')));
    const small = due ? t('stay_expected', { n: due }) : unscanned().length ? t('rest_is_0', { n: unscanned().length }) : '';
    if (hasScans() || job.counts) parts.push(button(job.end, finish, small, 'main wide'));
    return parts;
  }

  function draw() {
    if (done) {
      main.replaceChildren(el('section', { class: 'plate' }, el('h1', {}, t('kept_short'), ' ', el('span', { class: 'huge long' }, t('then_home'))), el('p', {}, job.title)));
      foot.replaceChildren(link(t('then_home'), job.next));
      return;
    }
    const [line, focused] = [current(), document.activeElement?.id];
    const rows = job.lines.filter((one) => !one.added || marksOf(one).length).map(row);
    const list = rows.length ? el('section', {}, el('h2', {}, job.title), el('ol', { class: 'lines' }, ...rows)) : '';
    main.replaceChildren(plate(line), line ? field(line) : '', list, job.open ? byHand() : '', isReached() ? '' : el('p', {}, t('go_on')));
    foot.replaceChildren(...buttons(line));
    void camera(foot, heard);
    if (focused === 'n') main.querySelector('input')?.select();
  }

  /** @param {string} text */
  function heard(text) {
    // A quantity that was typed without Enter counts before the next scan.
    main.querySelector('form.field')?.dispatchEvent(new Event('change'));
    return inTurn(() => (done ? go(`/scan?code=${encodeURIComponent(text)}`) : team.refuses() || scanned(text)));
  }

  /**
   * Shows the units that colleagues have booked meanwhile.
   * @param {Job | null} fresh
   */
  function changed(fresh) {
    const news = job.lines.flatMap((line) => fresh?.lines.filter((one) => one.id === line.id && one.quantity !== line.quantity).map((one) => [line, one]) ?? []);
    news.forEach(([line, one]) => Object.assign(line, one));
    if (news.length && document.activeElement?.id !== 'n') draw();
  }

  await read();
  const team = await follow(job, { shared: !job.counts, changed: job.damaged ? changed : undefined });
  listen(heard, (n) => ifMine(() => typed(n)));
  draw();
  addEventListener('focus', () => inTurn(() => {}));
}
