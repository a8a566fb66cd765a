// The page of a pick or a parcel, with the node in reach or not. It follows the node: other people's picks, cancellations, goods to put back.

import * as store from './store.js';
import { ask, flush, isReached } from './send.js';
import { answer, codeAmong, listen, plain } from './scan.js';
import { Marks, units } from './outbound_marks.js';
import { Parcel } from './outbound_parcel.js';
import { appearance, el, go, picture, say, short, when } from './parts.js';
import { follow } from './team.js';
import t from './texts.js';

/**
 * @typedef {import('./outbound_marks.js').Job} Job
 * @typedef {import('./outbound_marks.js').Line} Line
 */

/** For this long after the last pick, a scan is a unit too many. Later it begins the packing. */
const STILL_PICKING_MS = 5000;
/** Lines of a batch that are listed below the current one. */
const MOST_AHEAD = 12;

/** @param {string} text */
function wrong(text) {
  say('stop', text);
  answer('wrong');
}

/**
 * @param {string} head
 * @param {string} huge
 * @param {import('./parts.js').Child[]} below
 */
function plate(head, huge, ...below) {
  const size = huge.length > 10 ? 'huge long longer' : huge.length > 6 ? 'huge long' : 'huge';
  return el('section', { class: 'plate' }, el('h1', {}, `${head} `, el('span', { class: size }, huge)), ...below);
}

/** @param {import('./parts.js').Looks & { name: string, item: string }} of */
const described = (of) => [el('p', {}, of.name, ' ', el('small', { class: 'sku' }, `${t('out_sku')} ${of.sku ?? of.item}`)), appearance(of)];

/**
 * @param {Job} job
 * @param {HTMLElement} main
 * @param {HTMLElement} foot
 */
export async function work(job, main, foot) {
  const marks = new Marks(job);
  const parcel = new Parcel(marks);
  const orders = job.orders ?? [];
  const carrierKey = `carrier${job.goes_by ?? ''}`;
  /** The handheld remembers the last carrier of each service. @type {{ carrier: string, tracking: string } | null} */
  const carriage = job.names_carrier ? { carrier: await store.get(carrierKey) ?? '', tracking: '' } : null;
  /** @type {import('./team.js').PutBack[]} */
  let putBack = [];
  /** @type {Set<number>} Tasks that were confirmed here, and may still be in the next news. */
  const confirmed = new Set();
  /** @type {Awaited<ReturnType<typeof follow>> | undefined} */
  let team;
  let [chosen, drawn, isLeaving, isLost, markedAt] = ['', '', false, false, 0];
  /** A line that was undone, and that only the node can bring back. */
  let awaited = '';
  /** The node has no such job any more. */
  let isGone = false;
  await marks.read();

  const left = (/** @type {Line} */ line) => marks.left().get(line.id) ?? 0;
  const open = () => { const all = marks.left(); return job.lines.filter((line) => all.has(line.id)); };
  const current = () => open().find((line) => line.id === chosen) ?? open().at(0);
  /** A bin was reported empty, and the node has yet to name the next one. */
  const awaitsBin = () => !isGone && marks.pending().some((one) => one.as === 'empty' && one.n > 0 && !one.closed);
  const progress = (/** @type {Line} */ line, rest = left(line)) => t('count_of', { n: marks.count('good', line), of: marks.count('good', line) + rest + (job.walk ? 0 : marks.lacking(line)) });
  const leave = (/** @type {string} */ address) => { isLeaving = true; go(address); };

  /** Scans, taps and news take turns, or two quick scans would each ship the parcel. */
  let turn = Promise.resolve();
  /** @param {() => unknown} act */
  function inTurn(act) {
    turn = turn.then(async () => { if (!isLeaving) { await marks.read(); await act(); } }).catch(async (error) => {
      console.error(error);
      wrong(t(error instanceof DOMException ? 'not_stored' : 'broken'));
      // A scan that could not be stored does not count.
      marks.at = -1;
      await marks.read().catch(console.error);
    }).then(draw).catch(console.error);
    return turn;
  }
  /** @param {() => unknown} act */
  const asOwner = (act) => inTurn(() => (putBack.length ? wrong(t('out_put_back_first')) : team?.refuses() || act()));

  /**
   * @param {Line} line
   * @param {number} n
   * @param {import('./outbound_marks.js').Kind} as
   * @param {string} [read]
   * @param {import('./outbound_marks.js').Mark[]} [was]
   */
  async function mark(line, n, as, read, was) {
    await marks.add(line, n, as, read, was);
    [chosen, awaited, markedAt, parcel.grams] = [line.id, '', Date.now(), 0];
    const tote = job.walk && line.to ? ` → ${line.to}` : '';
    if (as === 'good') say('fine', t('scanned', { name: short(line), count: line.weighed ? `${n} g` : progress(line) }) + tote);
    else say('care', t(`said_${as}`, { n, name: short(line) }));
    // Another sound says that the next unit goes into another tote.
    answer(as === 'good' && (tote ? left(line) : marks.total()) ? 'good' : 'done');
    // Only the node knows the other bins.
    if (as === 'empty') void flush();
    await shipIfFull();
  }

  /** Units that will not be in this parcel, and are still to ship. */
  const unpicked = () => parcel.packing.unpicked + units(marks.pending().filter((one) => one.as === 'repick' || one.as === 'spoilt'));

  /** After "Missing" or "Damaged" the parcel waits for a tap, so that a slip of the thumb can be undone. */
  async function shipIfFull() {
    if (job.walk || marks.total() || marks.last()?.as !== 'good') return;
    if (unpicked()) say('care', t('wh_unpicked', { n: unpicked() }));
    else if (parcel.lacksWeight) say('care', t('wh_weigh'));
    else if (!carriage || !carriage.carrier === !carriage.tracking) await ship();
    else say('care', t(carriage.carrier ? 'scan_tracking' : 'needs_carrier'));
  }

  /** A plausible weight of a full parcel ships it. @param {string} text */
  async function weighed(text, ships = true) {
    if (!parcel.weigh(text)) return text.trim() ? wrong(t('wh_no_weight')) : undefined;
    if (parcel.isOdd()) return wrong(t('wh_odd_weight', { n: parcel.expected() }));
    say('fine', `${parcel.grams} g`);
    return ships ? shipIfFull() : undefined;
  }

  /**
   * Ends the batch, and goes on.
   * @param {'batch-park' | 'batch-back'} how
   */
  async function endBatch(how, next = job.next) {
    const said = await ask({ do: how, batch: job.batch ?? 0 });
    if (!said.ok && !said.later) return wrong(said.said ?? '');
    await store.forget('batch');
    say(said.later ? 'care' : 'fine', said.later ? t('kept_step') : said.said ?? '', true);
    return leave(next);
  }

  /** A scan after the last line begins the next job. @param {string} code */
  async function goOn(code) {
    const at = job.batch ? 'pick' : job.then === 'then_pack' ? 'pack' : '';
    const address = `/scan?${new URLSearchParams({ code, at, trolley: job.batch ? '' : job.trolley ?? '' })}`;
    if (job.batch && !isLost) return endBatch('batch-park', code === job.trolley ? job.next : address);
    await flush();
    return leave(address);
  }

  /** @param {string} text */
  async function scanned(text) {
    const [code, here] = [codeAmong(job.lines, text), current()];
    const line = [here, ...open(), ...job.lines].find((one) => one?.codes[code]);
    if (job.trolley && text.trim().toUpperCase().startsWith(`${job.trolley}-`)) return toteScanned(text.trim().toUpperCase(), here);
    if (!here && awaitsBin() && isReached()) return wrong(t('out_bin_follows'));
    const isExtra = job.walk && line && (job.batch || job.then !== 'then_pack' || Date.now() - markedAt < STILL_PICKING_MS);
    if (!here && !marks.parcel().length && !isExtra) return goOn(text.trim());
    if (!line) return stray(text, here);
    const n = line.weighed ? left(line) : line.codes[code];
    if (!left(line)) return wrong(t('enough', { name: short(line) }));
    if (n > left(line)) return wrong(t('pack_too_large', { n, left: left(line) }));
    if (!line.weighed || !job.walk) return mark(line, n, 'good', line.tracked ? text : undefined);
    chosen = line.id;
    draw();
    document.getElementById('n')?.focus();
    return say('care', t('weigh', { name: line.name }));
  }

  /**
   * A picker may check a tote before or after its line. A packer's scan of another tote opens it, unless the parcel is begun.
   * @param {string} code
   * @param {Line} [here]
   */
  function toteScanned(code, here) {
    const holds = (place = '') => {
      const [first, last = first] = place.slice(place.indexOf('-') + 1).split('…').map(Number);
      const number = Number(code.slice(code.indexOf('-') + 1));
      return place === job.trolley || (number >= first && number <= last);
    };
    const before = job.lines.find((line) => line.id === marks.last()?.line);
    const fitting = job.walk ? [before, here].find((line) => line?.to && holds(line.to)) : undefined;
    // The scan may be meant for the unit that was just picked.
    if (fitting && before && fitting !== before) return say('care', t('wh_next_tote', { name: short(before), tote: before.to ?? '' }));
    if (fitting || (!job.walk && holds(parcel.packing.tote))) {
      say('fine', t('wh_right_tote', { name: fitting ? short(fitting) : job.title }));
      return answer('good');
    }
    if (job.walk && (here || job.batch)) return wrong(t('wh_wrong_tote', { tote: (here ?? before)?.to ?? '' }));
    return marks.parcel().length ? wrong(t('wh_other_tote', { tote: parcel.packing.tote })) : goOn(code);
  }

  /**
   * Answers a code that is not on the list.
   * @param {string} text
   * @param {Line} [here]
   */
  async function stray(text, here) {
    const [code, other] = [text.trim(), (await store.get('bundle'))?.codes[plain(text)]];
    if (!job.walk && parcel.choose(code)) { say('fine', `${t('wh_box')} ${parcel.box}`); return answer('good'); }
    if (!other && marks.parcel().length && (parcel.packing.weighs || parcel.packing.boxes.length) && parcel.weigh(code)) return weighed(code);
    if (code === job.trolley) return answer('good');
    if (carriage?.carrier && !here && !other) {
      carriage.tracking = code.replace(/^\][A-Za-z][0-9a-z]/, '').replaceAll('\u001d', '');
      return ship();
    }
    if (here?.place === code) { say('fine', t('right_bin')); return answer('good'); }
    if (other?.shared) return wrong(t('shared_code', { items: other.name }));
    if (other?.bin && here?.place) return wrong(t('wrong_bin', { bin: code, right: here.place }));
    if (!other?.name) return wrong(t('unknown', { code }));
    return wrong(here && job.walk ? t('wrong_item', { name: short(other), right: short(here) }) : t('not_here', { name: short(other) }));
  }

  /**
   * A typed number is the quantity of the line, or the grams of a weighed piece.
   * @param {number} n
   */
  async function typed(n, id = current()?.id) {
    const line = open().find((one) => one.id === id);
    if (!line) return marks.parcel().length && parcel.packing.weighs ? weighed(`${n}`) : undefined;
    const isWeight = line.weighed && job.walk;
    const have = isWeight ? 0 : marks.count('good', line);
    const most = isWeight ? 2 * left(line) : have + left(line);
    if (!Number.isInteger(n) || n < 0 || n > most) return wrong(t('not_so_many', { n: most }));
    if (n >= have) return n > have ? mark(line, n - have, 'good') : undefined;
    if (job.walk) return wrong(t('sent_before'));
    const was = marks.parcel().filter((one) => one.line === line.id);
    await marks.replace(marks.all.filter((one) => !was.includes(one)));
    return n ? mark(line, n, 'good', undefined, was) : undefined;
  }

  async function undo() {
    const last = marks.last();
    chosen = last?.line ?? chosen;
    if (!await marks.undo()) { wrong(t('sent_before')); return; }
    say('fine', t('undone'));
    if (last?.as === 'empty' || last?.as === 'gone') { awaited = last.line; void flush(); }
  }

  async function ship() {
    if (!marks.parcel().length) return undefined;
    if (carriage?.tracking && !carriage.carrier) return wrong(t('needs_carrier'));
    if (parcel.lacksWeight) return wrong(t('wh_weigh'));
    if (carriage) await store.put(carrierKey, carriage.carrier);
    draw();
    const isPart = marks.total() + unpicked() > 0;
    const said = await marks.ship({ ...carriage, ...parcel.fields(), part: isPart ? 'yes' : '' });
    if (!said.ok && !said.later) return wrong(said.said ?? '');
    answer('done');
    say(said.later ? 'care' : 'fine', said.later ? t('kept', { name: job.title }) : said.said ?? '', true);
    return leave(said.go ?? (isPart ? job.url : job.next));
  }

  /** @param {Job | null} fresh */
  async function changed(fresh) {
    const before = marks.left('name');
    // A line that the office adds must not replace the one on the screen.
    chosen = current()?.id ?? chosen;
    // Finished lines stay, so that a unit too many is still recognised.
    const finished = job.lines.filter((line) => !fresh?.lines.some((one) => one.id === line.id)).map((line) => ({ ...line, quantity: 0, parts: [] }));
    Object.assign(job, fresh ?? { picked: 0 }, { lines: [...fresh?.lines ?? [], ...finished] });
    if (marks.left().has(awaited)) [chosen, awaited] = [awaited, ''];
    const now = marks.left('name');
    const fewer = [...before].flatMap(([name, n]) => (n > (now.get(name) ?? 0) ? [`${n - (now.get(name) ?? 0)} × ${name}`] : []));
    [isGone, isLost] = [!fresh, Boolean(job.batch) && !fresh];
    if (isLost) { if (fewer.length) answer('wrong'); await store.forget('batch'); }
    else if (fewer.length && !team?.isLocked()) wrong(t('out_changed', { goods: fewer.slice(0, 3).join('; ') }));
    await dropSurplus();
  }

  /** Picks that nobody wants any more are sent: the node adds them to the goods to put back. A parcel that holds too much begins anew. */
  async function dropSurplus() {
    if (!marks.balance().surplus) return;
    if (marks.parcel().length) {
      await marks.replace(marks.all.filter((one) => one.steps));
      if (marks.total()) wrong(t('out_scan_anew'));
    }
    await flush();
  }

  /** @param {import('./team.js').News | null} news */
  async function heard(news) {
    const owned = orders.filter((order) => !job.batch && news?.jobs[claimOf(order)]?.owned);
    marks.skipped = owned.length < orders.length ? owned : [];
    if (!news) return;
    // The new owner scans the parcel from its start.
    if (owned.length && marks.parcel().length) await marks.replace(marks.all.filter((one) => one.steps));
    const tasks = news.put_back.filter((task) => orders.includes(task.order) && !confirmed.has(task.number));
    // The figure is right only once the node has every pick.
    if (tasks.length && marks.pending(news.taken).some((one) => one.steps)) { await flush(); return; }
    if (tasks.length > putBack.length) {
      answer('wrong');
      document.getElementById('said')?.setAttribute('hidden', '');
      marks.since = news.taken;
    }
    putBack = tasks;
  }

  /** @param {number} number */
  async function confirm(number) {
    const said = await ask({ do: 'put-right', refused: number });
    if (!said.ok && !said.later) { wrong(said.said ?? ''); return; }
    confirmed.add(number);
    putBack = putBack.filter((task) => task.number !== number);
    say('fine', t('out_is_back'));
  }

  const claimOf = (/** @type {string} */ order) => `${location.pathname}?order=${order}`;
  /** @type {(name: string, act: () => unknown, small?: string, kind?: string) => HTMLElement} */
  const button = (name, act, small = '', kind = '') => el('button', { type: 'button', class: kind, id: `do-${name}`, onclick: () => asOwner(act) }, t(name), small && el('small', {}, small));
  /** A tap counts only for the line that was on the screen. @type {(shown: Line, act: (line: Line) => unknown) => () => unknown} */
  const on = (shown, act) => () => { const line = current(); return line?.id === shown.id && act(line); };

  /** @param {Line} line */
  function field(line) {
    const have = line.weighed && job.walk ? 0 : marks.count('good', line);
    const input = el('input', { class: 'few', id: 'n', inputmode: 'numeric', autocomplete: 'off', value: have || '' });
    // Enter tells of a change and of the form: once is enough.
    let used = input.value;
    const use = (/** @type {Event} */ event) => {
      event.preventDefault();
      if (input.value.trim() && input.value !== used) void asOwner(() => typed(Number(input.value), line.id));
      used = input.value;
    };
    return el('form', { class: 'field quantity', onsubmit: use, onchange: use }, el('label', { for: 'n' }, t(job.walk ? 'taken' : 'out_packed')), input, el('span', {}, t('out_of', { n: have + left(line) })));
  }

  /**
   * @param {Line} line
   * @param {number} rest
   */
  function row(line, rest) {
    const faults = /** @type {const} */ (['bad', 'gone']).filter((kind) => marks.count(kind, line));
    const small = [line.sku ?? line.item, job.walk && line.to].filter(Boolean).join(' → ');
    const name = [picture(line), el('span', {}, line.place && el('b', { class: 'bin' }, line.place), ` ${line.name} `, el('small', {}, small))];
    const choose = () => inTurn(() => { chosen = line.id; scrollTo(0, 0); });
    return el('li', { class: 'goods-row' }, rest ? el('button', { type: 'button', class: 'name', onclick: choose }, ...name) : el('span', {}, ...name),
      el('b', {}, job.walk ? `${rest}` : progress(line, rest)),
      ...faults.map((kind) => el('small', {}, el('span', { class: 'care' }, t(`n_${kind}`, { n: marks.count(kind, line) })))));
  }

  /** Enter leaves a field, so that the next scan counts as goods again. */
  function carrierFields() {
    if (!carriage) return null;
    const entry = (/** @type {'carrier' | 'tracking'} */ id) => {
      const input = el('input', { id, value: carriage[id], autocomplete: 'off', 'data-takes': id === 'tracking' ? 'codes' : '' });
      input.oninput = () => { carriage[id] = input.value.trim(); };
      input.onkeydown = (event) => {
        if (event.key !== 'Enter') return;
        // A scan of goods was typed into the field, and taken out again.
        carriage[id] = input.value.trim();
        if (event.defaultPrevented) return;
        input.blur();
        if (!marks.total() && carriage.tracking) void asOwner(ship);
      };
      return [el('label', { for: id }, t(id)), input];
    };
    return el('form', { onsubmit: (/** @type {Event} */ event) => event.preventDefault() }, ...entry('carrier'), ...entry('tracking'));
  }

  /** @param {Line} line */
  function picking(line) {
    const [all, rest] = [marks.left(), open().filter((one) => one !== line)];
    const ahead = job.batch ? rest.slice(0, MOST_AHEAD) : rest;
    const n = line.weighed ? `${marks.balance().parts.find((part) => part.line === line)?.quantity} g` : left(line);
    const head = t(line.place ? (marks.count('good', line) ? 'take_more' : 'take') : 'take_loose', { n });
    return [
      plate(head, line.place || (line.weighed ? `${n}` : `${n} ×`), line.to ? el('p', { class: 'tote' }, `${t('wh_into')} `, el('b', {}, line.to)) : null, ...described(line)), field(line),
      rest.length ? el('section', {}, el('h2', {}, t('then')), el('ol', { class: 'lines' }, ...ahead.map((one) => row(one, all.get(one.id) ?? 0)))) : null,
      rest.length > ahead.length ? el('p', {}, t('wh_more_lines', { n: rest.length - ahead.length })) : null,
      el('p', {}, job.title, job.cut_off_ms ? `, ${t('by', { time: when(job.cut_off_ms) })}` : ''),
      job.batch ? button('wh_give_back', () => endBatch('batch-back')) : null,
    ];
  }

  /** @param {Line} [line] */
  function packing(line) {
    const [all, n, { tote }] = [marks.left(), marks.count('good'), parcel.packing];
    const lines = job.lines.filter((one) => all.has(one.id) || marks.pending(marks.since).some((each) => each.line === one.id));
    return [
      plate(job.title, t('count_of', { n, of: n + marks.total() + marks.lacking() }), tote && el('p', { class: 'tote' }, el('b', {}, tote), parcel.box && ` → ${parcel.box}`),
        job.goes_by && el('p', { class: 'tote' }, job.goes_by), ...(line ? described(line) : [])), line && field(line),
      parcel.controls((name) => asOwner(() => parcel.choose(name)), (text, isEntered) => asOwner(() => weighed(text, isEntered))),
      el('ol', { class: 'lines' }, ...lines.map((one) => row(one, all.get(one.id) ?? 0))), carrierFields(),
      el('p', {}, line && t('scan_each'), ' ', el('a', { href: `/parcel?order=${encodeURIComponent(job.finish.order)}` }, t('out_papers'))),
    ];
  }

  function ending() {
    const lacking = marks.count('gone') + marks.count('bad');
    const hasGoods = job.walk && (job.picked ?? 0) + units(marks.pending().filter((one) => one.as === 'good')) > marks.balance().surplus;
    const head = isLost ? t('wh_lost') : lacking ? t('out_short', { n: lacking }) : t(hasGoods && (job.batch || marks.count('good')) ? 'all_picked' : 'out_nothing_left');
    const [then, next] = hasGoods && !isLost ? [job.then, job.next] : ['then_home', job.walk ? location.pathname : job.next];
    const onward = async (/** @type {Event} */ event) => {
      event.preventDefault();
      if (job.batch && !isLost) return inTurn(() => endBatch('batch-park'));
      if (job.url === (await store.get('batch'))?.url) await store.forget('batch');
      await flush();
      return leave(next);
    };
    // Without Wi-Fi, other work need not wait.
    if (awaitsBin()) return [[plate(t('out_other_bin'), t('out_wait'), el('p', {}, t('out_bin_follows')), el('p', {}, job.title))], isReached() ? [] : [el('a', { class: 'button', href: '/' }, t('then_home'))]];
    const isCounted = job.lines.some((line) => (line.short ?? 'item') === 'item' && marks.count('gone', line));
    return [
      [plate(head, t(then), el('p', {}, job.title)), isCounted ? el('p', {}, t('out_count_follows')) : null],
      [el('a', { class: 'button main', href: next, onclick: onward }, t(then))],
    ];
  }

  /** Every button keeps its place from line to line. @param {Line} [line] */
  function actions(line) {
    if (!line) return [button('ship', ship, '', 'main')];
    const spare = (/** @type {Line} */ one) => one.spare - units(marks.pending().filter((each) => each.as === 'swap' && each.line === one.id));
    const rest = left(line);
    const all = el('button', { type: 'button', id: 'do-all', onclick: () => asOwner(on(line, (one) => mark(one, left(one), 'good'))) }, t('wh_all', { n: rest }));
    // Lots and serial numbers are read from each unit.
    all.disabled = rest < 2 || line.weighed || line.tracked;
    return [
      button('damaged', on(line, (one) => mark(one, 1, spare(one) <= 0 ? 'bad' : one.short === 'tote' ? 'spoilt' : 'swap')), t('set_aside_one')),
      button('missing', on(line, (one) => mark(one, left(one), one.short === 'bin' ? 'empty' : one.short === 'tote' ? 'repick' : 'gone')), t('not_there', { n: rest })),
      el('div', { class: 'last-row pair' },
        job.walk ? all : marks.parcel().length ? button('out_ship_part', ship, t('out_rest_follows', { n: marks.total() })) : null,
        line.weighed ? null : button('out_add_one', on(line, (one) => mark(one, 1, 'good')))),
    ];
  }

  /** @param {import('./team.js').PutBack} task */
  function puttingBack(task) {
    const order = task.order.replace('transfer/', '');
    const goods = described(job.lines.find((line) => line.item === task.item) ?? task);
    return [
      [el('p', { class: 'said stop', role: 'alert' }, t(task.why, { order })), plate(t('out_put_back'), `${task.units} ×`, task.bin && el('p', {}, t('in_bin', { bin: task.bin })), ...goods, task.tote && el('p', { class: 'tote' }, t('wh_from_tote', { tote: task.tote })))],
      [el('button', { type: 'button', class: 'main', id: `task-${task.number}`, onclick: () => inTurn(() => confirm(task.number)) }, t('out_is_back'))],
    ];
  }

  /** The content and the buttons. */
  function view() {
    if (putBack.length) return puttingBack(putBack[0]);
    const [line, last] = [current(), marks.last()];
    const isOver = !line && !marks.parcel().length;
    const [content, buttons] = isOver ? ending() : [line && job.walk ? picking(line) : packing(line), actions(line)];
    const name = job.lines.find((one) => one.id === last?.line)?.name.split(',')[0] ?? '';
    const back = button('undo', undo, last && (last.as === 'good' ? `${last.n} × ${name}` : t(`undo_${last.as}`)));
    back.toggleAttribute('disabled', !last || isLost);
    // The next order is the way on, and not a colleague's parcel.
    const foot = team?.isLocked() && !job.walk ? [el('a', { class: 'button main', href: job.next }, t('wh_next_order'))] : [back, ...buttons];
    return [[...content, isReached() ? null : el('p', {}, t('go_on'))], foot];
  }

  /** Replaces only what differs, so that news does not wipe a field or swallow a tap. */
  function draw() {
    if (isLeaving) return;
    const focused = document.activeElement?.id ?? '';
    const [content, buttons] = view().map((parts) => parts.flatMap((part) => (part ? [part] : [])));
    const text = (/** @type {Element[]} */ parts) => parts.map((part) => part.id + part.textContent + part.querySelectorAll(':disabled').length + part.hasAttribute('disabled')).join();
    const isNew = text(content) !== drawn;
    drawn = text(content);
    if (isNew) main.replaceChildren(...content);
    if (isNew || text(buttons) !== text([...foot.children])) foot.replaceChildren(...buttons);
    const again = document.getElementById(focused);
    if (again && again !== document.activeElement) { if (again instanceof HTMLInputElement) again.select(); else again.focus({ preventScroll: true }); }
  }

  draw();
  if (job.walk && !job.url.startsWith('/pick?order=')) await store.put('batch', { url: job.url, title: job.title });
  // A batch belongs to its picker by the node's record, so its claim competes with none.
  const claims = job.batch ? { claims: [`${job.url}&page=${Date.now()}`], shared: true } : { claims: orders.map(claimOf) };
  const following = follow(job, { ...claims, changed: (fresh) => inTurn(() => changed(fresh)), heard: (news) => inTurn(() => heard(news)) });
  // Scans wait for the first news, which says whether somebody else has the job.
  const ready = following.then((found) => { team = found; return inTurn(dropSurplus); });
  listen((text) => ready.then(() => asOwner(() => scanned(text))), (n) => ready.then(() => asOwner(() => typed(n))));
  await ready;
  // The browser may have died right after the last scan.
  if (marks.parcel().length) await asOwner(shipIfFull);
  // A scan at the packing table that opened this page counts on it.
  const code = new URLSearchParams(location.search).get('scanned');
  if (code) {
    history.replaceState(null, '', job.url);
    await asOwner(() => scanned(code));
  }
}
