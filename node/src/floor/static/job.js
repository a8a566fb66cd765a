// A list of goods that people scan: picked, packed, received, counted, sold, taken back. The node says what is on it, and every page of the
// kind is drawn here, with the node in reach or not.

import * as store from './store.js';
import { ask, flush, isReached, keep, made } from './send.js';
import { answer, camera, listen, plain } from './scan.js';
import { counter } from './counter.js';
import { appearance, el, go, picture, printed, say, short, when } from './parts.js';
import t from './texts.js';

/** Draws a job into the page, and keeps what is scanned until the node has it. */
export async function work(job, main, foot) {
  const key = `job ${job.url}`;
  const state = { marks: [], done: 0, sale: undefined, prices: {}, why: '', agreed: null, now: null, at: -1, over: false };
  let known = null;
  /** Goods and bins that this handheld knows, by their codes. There are thousands: only a code that is not on the list takes them. */
  const codes = async () => { known ??= (await store.get('bundle'))?.codes ?? {}; return known; };
  const name = await store.name();
  /** What the packer says of the parcel. The handheld remembers the last carrier. */
  const parcel = job.names_carrier ? { carrier: await store.get('carrier') ?? '', tracking: '' } : null;
  /** The last scan ships a parcel, unless only one of carrier and number is named. */
  const shipsItself = () => !parcel || !parcel.carrier === !parcel.tracking;

  /** Takes over what this handheld keeps of the job, also after another page of it went on; says whether that is news. */
  async function read() {
    let kept = await store.get(key);
    if (state.at === (kept?.at ?? 0)) return false;
    // The node has taken all of it: what is on the list now is to be done anew.
    if (kept?.done && kept.done <= job.taken) kept = null;
    // Goods that nobody expects any more were scanned all the same.
    for (const of of kept?.lines ?? []) if (!job.lines.some((one) => one.id === of.id)) job.lines.push(of.quantity ? { ...of, quantity: 0 } : of);
    // Goods on the node's list are no longer counted here.
    state.marks = (kept?.marks ?? []).filter((mark) => !mark.steps?.every((number) => number <= job.taken) && job.lines.some((line) => line.id === mark.line));
    const { done = 0, sale, prices = {}, why = '', agreed = null, at = 0 } = kept ?? {};
    Object.assign(state, { done, sale, prices, why, agreed, at });
    return true;
  }
  await read();

  const sum = (line, ...kinds) => state.marks.reduce((all, mark) => all + (mark.line === line.id && kinds.includes(mark.as) ? mark.n : 0), 0);
  const good = (line) => sum(line, 'good');
  // A piece that is weighed may be lighter or heavier than was ordered.
  const left = (line) => (line.weighed && good(line) > 0 ? 0 : (line.quantity ?? Infinity) - sum(line, 'good', 'bad', 'gone'));
  const whole = () => job.lines.every((line) => left(line) <= 0);
  const line = () => job.lines.find((one) => one.id === state.now) ?? null;
  /**
   * What this handheld keeps of the job. `left` is the step that its scans become when nobody can finish it any more, `over` the last step of one
   * that is done.
   */
  const note = () => {
    state.at = Math.max(Date.now(), state.at + 1);
    const { marks, done, sale, prices, why, agreed, at } = state;
    const isOpen = template && !done && marks.length;
    const left = isOpen ? { ...template, made: at, fields: [...Object.entries(job.finish), ...scans(false)] } : undefined;
    const lines = job.walk || job.auto ? [] : job.lines.filter((of) => marks.some((one) => one.line === of.id));
    const over = done || (job.walk && whole() ? Math.max(0, ...marks.flatMap((mark) => mark.steps ?? [])) : 0);
    return [[key, { marks, done, over, sale, prices, why, agreed, at, left, lines, title: job.title }]];
  };
  const save = () => store.put(...note()[0]);
  // Picked goods are told at once, a sale that nobody paid was none, and a parcel that did not leave has changed nothing.
  const template = job.walk || job.auto || job.priced ? null : await made([]);

  /** Another page of this handheld may have gone on with the job. */
  async function catchUp() {
    if (state.over || !await read()) return;
    choose(state.marks.at(-1)?.line);
    draw();
  }

  /** Scans and presses take turns: each one sees all that the one before it did. Otherwise two quick scans would each send the parcel off. */
  let turn = Promise.resolve();
  const inTurn = (act) => (...given) => {
    turn = turn.then(async () => { await catchUp(); return act(...given); }).catch(async (error) => {
      console.error(error);
      wrong(t(error instanceof DOMException ? 'not_stored' : 'broken'));
      // A scan that could not be stored does not count.
      state.at = -1;
      await read().catch(() => {});
      draw();
    });
    return turn;
  };

  const change = async () => { await save(); draw(); };
  const till = job.priced ? counter(job, state, { units: (of) => (job.back ? sum(of, 'good', 'bad') : good(of)), change, wrong, inTurn }) : null;

  /** The line to work on: on a walk the next one, elsewhere the last one that was scanned. */
  function choose(id) {
    const wanted = job.lines.find((one) => one.id === id);
    if (wanted && (!job.walk || left(wanted) > 0)) state.now = id;
    else state.now = job.walk ? job.lines.find((one) => left(one) > 0)?.id ?? null : id ?? null;
  }
  choose(state.marks.at(-1)?.line);

  /** The line that something is wrong with: the one at hand, or else the first with units left. */
  const wanting = () => [line(), ...job.lines].find((one) => one && left(one) > 0);

  /** Units of a line by the pieces of work that they are for, after those that are settled. */
  function shares(of, n, settled) {
    const found = [];
    let before = settled;
    let wanted = n;
    for (const part of of.parts) {
      const passed = Math.min(before, part.quantity);
      before -= passed;
      const units = Math.min(wanted, part.quantity - passed);
      if (units > 0) found.push({ allocation: part.allocation, quantity: units });
      wanted -= units;
    }
    return found;
  }

  /** Tells the node what was picked of a line, and what is wrong with it. The scan and its step are one write. */
  async function settle(of) {
    const fresh = state.marks.filter((mark) => mark.line === of.id && !mark.steps);
    const told = state.marks.filter((mark) => mark.line === of.id && mark.steps && mark.as !== 'swap');
    let settled = told.reduce((all, mark) => all + mark.n, 0);
    const list = [];
    const units = (as) => fresh.reduce((all, mark) => all + (mark.as === as ? mark.n : 0), 0);
    for (const [as, what] of [['good', 'pick'], ['swap', 'swap'], ['bad', 'damaged'], ['gone', 'missing']]) {
      const n = units(as);
      if (!n || (as === 'good' && !job.walk)) continue;
      if (as === 'swap') { list.push({ do: what, item: of.key, bin: of.place ?? '', quantity: n }); continue; }
      if (as === 'good' && of.weighed) { list.push({ do: 'weigh', allocation: of.parts[0].allocation, grams: n }); continue; }
      for (const share of job.walk ? shares(of, n, settled) : [{ allocation: of.id, quantity: n }]) list.push({ do: what, ...share });
      settled += n;
    }
    if (!list.length) return save();
    return keep(list, (numbers) => {
      fresh.filter((mark) => job.walk || mark.as !== 'good').forEach((mark) => { mark.steps = numbers; });
      return note();
    });
  }

  /** Tells what is on the list and was never told: the browser died in between, or a part of it was undone. */
  async function tell() {
    const isNew = (of) => state.marks.some((one) => one.line === of.id && !one.steps && (job.walk || one.as !== 'good'));
    if (job.walk || job.auto) for (const of of job.lines.filter(isNew)) await settle(of);
  }

  async function mark(of, n, as, read) {
    const last = state.marks.at(-1);
    if (last && last.line === of.id && last.as === as && !last.steps && !read) last.n += n;
    else state.marks.push({ line: of.id, n, as, ...(read ? { read } : {}) });
    choose(of.id);
    await (job.walk || job.auto ? settle(of) : save());
    const count = of.quantity ? t('count_of', { n: good(of) + sum(of, 'bad'), of: of.quantity }) : `${good(of)}`;
    if (as === 'good') say('fine', t('scanned', { name: short(of), count: till && of.price_minor ? till.shown(till.each(of) * n) : count }));
    else say('care', t(`said_${as}`, { n, name: short(of) }));
    answer(whole() && as === 'good' ? 'done' : as === 'good' ? 'good' : 'done');
    draw();
    if (!job.auto || !whole()) return;
    if (shipsItself()) await finish();
    else say('care', t(parcel.carrier ? 'scan_tracking' : 'needs_carrier'));
  }

  function wrong(text) {
    say('stop', text);
    answer('wrong');
  }

  /** A scan after the job's end opens its next task. At the counter, goods begin the next customer's sale, whether this one is sent or not. */
  async function goOn(text) {
    const code = plain(text);
    const known = (await codes())[code];
    const sells = job.priced && job.open && !job.back && (job.lines.some((one) => one.codes[code]) || known?.item || known?.shared);
    if (!sells) return go(`/scan?code=${encodeURIComponent(text)}`);
    await store.forget(key);
    return go(`${job.url}${job.url.includes('?') ? '&' : '?'}scanned=${encodeURIComponent(text)}`);
  }

  async function scanned(text) {
    if (state.done) return goOn(text);
    till?.close();
    const code = plain(text);
    const fits = job.lines.filter((one) => one.codes[code]);
    const here = line();
    const of = fits.find((one) => one === here && !job.back && left(one) > 0) ?? fits.find((one) => left(one) > 0) ?? fits[0];
    if (!of && parcel?.carrier && whole() && !(await codes())[code]) {
      parcel.tracking = text.trim().replace(/^\][A-Za-z][0-9a-z]/, '').replaceAll('\u001d', '');
      return finish();
    }
    if (!of) {
      if (job.lowest && !isReached()) return wrong(t('needs_wifi'));
      if (here?.place && here.place === text.trim()) { say('fine', t('right_bin')); return answer('good'); }
      const all = await codes();
      if (job.open && (job.lowest || !all[code] || all[code].shared) && isReached()) {
        const found = await fetch(`/code.json?code=${encodeURIComponent(text)}${job.lowest ? '&lowest=yes' : ''}`).then((one) => one.json()).catch(() => ({}));
        if (found.item || found.shared) all[code] = found;
      }
      const other = all[code];
      if (other?.shared) return wrong(t('shared_code', { items: other.name }));
      if (other?.bin && here?.place) return wrong(t('wrong_bin', { bin: text.trim(), right: here.place }));
      if (job.open && other?.item) return bring(other, other.codes?.[code] ?? 1);
      return wrong(other?.name ? t(here && job.walk ? 'wrong_item' : 'not_here', { name: short(other), right: here ? short(here) : '' }) : t('unknown', { code: text.trim() }));
    }
    if (of.weighed) { choose(of.id); draw(); document.getElementById('n')?.focus(); return say('care', t('weigh', { name: of.name })); }
    const n = of.codes[code];
    if (left(of) <= 0 && !job.more) return wrong(t('enough', { name: short(of) }));
    if (n > left(of) && !job.more) return wrong(t('pack_too_large', { n, left: left(of) }));
    return mark(of, n, 'good', of.tracked ? text : undefined);
  }

  /** Goods that are not on the list yet: at the counter, in a count. `n`: units of the code that was scanned. */
  async function bring(found, n) {
    const { key, name, codes, options, picture, contents } = found;
    if (contents && (!job.priced || job.back)) return wrong(t('scan_parts', { name }));
    const of = { id: job.counts ? key : found.item, key, name, codes, options, picture, contents, parts: [] };
    // Another store knows what it sold for.
    if (job.pays !== 'told') Object.assign(of, { price_minor: found.price_minor, steps: found.steps, taxes_ppm: found.taxes_ppm });
    if (job.priced && !job.back && !found.price_minor) return wrong(t('no_price', { name: found.name }));
    job.lines.push(of);
    await mark(of, n, 'good');
    if (!job.lowest || found.price_minor) return undefined;
    await till.ask(of.id);
    return say('care', t('not_sold_lately', { name: short(found) }));
  }

  /** A number that was typed is the quantity of the line. */
  async function typed(n) {
    const of = line();
    if (!of || state.done) return;
    const settled = state.marks.reduce((all, one) => all + (one.line === of.id && one.as === 'good' && one.steps ? one.n : 0), 0);
    const most = job.more || !of.quantity ? 100000 : of.weighed ? 2 * of.quantity : of.quantity - sum(of, 'bad', 'gone');
    if (!Number.isInteger(n) || n < settled || n > most) return wrong(t('not_so_many', { n: most }));
    state.marks = state.marks.filter((one) => one.line !== of.id || one.as !== 'good' || one.steps);
    if (n > settled) return mark(of, n - settled, 'good');
    // Nothing there is a figure, too.
    if (job.counts) state.marks.push({ line: of.id, n: 0, as: 'good' });
    await save();
    return draw();
  }

  async function undo() {
    const last = state.marks.at(-1);
    if (!last) return undefined;
    const told = last.steps;
    const back = () => {
      if (told) state.marks.filter((one) => one.steps?.[0] === told[0]).forEach((one) => { delete one.steps; });
      last.n -= last.read || last.as === 'gone' ? last.n : 1;
      if (last.n <= 0) state.marks.pop();
      return note();
    };
    if (!told) { back(); await save(); } else if (!await store.undo(told, back)) { say('stop', t('sent_before')); return draw(); }
    await tell();
    choose(last.line);
    say('fine', t('undone'));
    return draw();
  }

  async function damaged() {
    const of = job.walk || job.auto ? wanting() : line() ?? job.lines[0];
    if (!of) return undefined;
    if (job.walk || job.auto) return mark(of, 1, of.spare > sum(of, 'swap') ? 'swap' : 'bad');
    const last = state.marks.findLast((one) => one.line === of.id && one.as === 'good' && !one.steps);
    // The unit that was scanned last is the one in the hand.
    if (last) { last.n -= 1; if (last.n <= 0) state.marks.splice(state.marks.indexOf(last), 1); }
    return mark(of, 1, 'bad');
  }

  const missing = () => { const of = wanting(); return of && mark(of, left(of), 'gone'); };

  /** What was scanned, as the step that ends the job has it. Only that one says of a shelf without a scan that nothing is there. */
  function scans(ends = true) {
    const fields = [];
    for (const of of job.lines) {
      const counted = state.marks.some((one) => one.line === of.id);
      if (good(of) > 0 || (job.counts && (counted || (ends && of.quantity === undefined)))) fields.push([`line.${of.id}`, good(of)]);
      if (sum(of, 'bad') > 0 && !job.auto) fields.push([`bad.${of.id}`, sum(of, 'bad')]);
      for (const one of state.marks) if (one.line === of.id && one.read && one.as === 'good') fields.push([`unit.${of.id}`, one.read]);
    }
    return fields;
  }

  async function finish(more = {}, after = null) {
    if (state.done) return undefined;
    const lacks = till?.lacks();
    if (lacks) return wrong(lacks);
    const fields = [...scans(), ...(till?.fields() ?? [])];
    if (job.auto && !fields.length) { say('care', t('nothing_left')); return go(job.next); }
    if (parcel?.tracking && !parcel.carrier) return wrong(t('needs_carrier'));
    if (parcel) {
      fields.push(...Object.entries(parcel));
      await store.put('carrier', parcel.carrier);
    }
    foot.querySelectorAll('button').forEach((button) => { button.disabled = true; });
    const noted = (done) => { state.done = done; return note(); };
    const then = after && Object.entries(after);
    // The last answer says how it ended: whether a count fits, what a delivery lacks.
    const said = await ask([...Object.entries({ ...job.finish, ...more }), ...fields], ([number]) => noted(number), { then, refused: () => noted(0) });
    if (!said.ok && !said.later && !said.half) {
      state.done = 0;
      state.anyway = said.anyway && more;
      draw();
      return wrong(said.said);
    }
    answer(said.ok || said.later ? 'done' : 'wrong');
    // The node has a page of its own for what became of it.
    if (job.receipt && said.go) { await store.forget(key); return go(said.go); }
    if (job.receipt && !(said.later && job.pays !== 'here')) return receipt(more, said);
    say(said.later ? 'care' : said.ok ? 'fine' : 'stop', said.later ? t('kept', { name: job.title }) : said.said, true);
    return go(said.go ?? job.next);
  }

  /** The receipt takes the place of the list. */
  function receipt(more, said) {
    document.getElementById('said').hidden = true;
    main.replaceChildren(...till.receipt(more, said));
    // A sale that is only kept here is not known to the node.
    const named = job.prints && !job.back && !said.later ? `sale=${encodeURIComponent(more.sale)}` : '';
    foot.replaceChildren(button('print', () => printed(named)), el('a', { class: 'button main', href: job.url }, t('next_customer')));
    state.over = true;
    store.forget(key);
    foot.querySelector('.main').focus();
  }

  const button = (name, act, small = '', kind = '') => el('button', { type: 'button', class: kind, onclick: inTurn(act) }, t(name), small ? el('small', {}, small) : null);

  function plate() {
    const of = line();
    if (job.priced && !state.marks.length) return el('section', { class: 'plate' }, el('h1', {}, t(job.back ? 'scan_back' : 'scan_sale')));
    const all = job.lines.reduce((sums, one) => [sums[0] + good(one), sums[1] + (one.quantity ?? 0) - sum(one, 'gone', 'bad')], [0, 0]);
    let head; let huge; let below = of?.name ?? '';
    if (job.walk) {
      const n = left(of);
      head = t(of.place ? (good(of) ? 'take_more' : 'take') : 'take_loose', { n });
      huge = of.place || (of.weighed ? `${n} g` : `${n} ×`);
    } else if (job.priced) {
      [head, huge, below] = till.head();
    } else if (job.auto) {
      [head, huge, below] = [job.title, t('count_of', { n: all[0], of: all[1] }), parcel && whole() ? '' : t('scan_each')];
    } else {
      [head, huge] = of ? [of.name, of.quantity ? t('count_of', { n: good(of) + sum(of, 'bad'), of: of.quantity }) : `${good(of)}`] : [job.title, t('scan')];
      below = of?.to ? t('goes_to', { bin: of.to }) : of?.place ? t('in_bin', { bin: of.place }) : of ? '' : t('scan_first');
    }
    const long = huge.length > 10 ? 'huge long longer' : huge.length > 6 ? 'huge long' : 'huge';
    return el('section', { class: 'plate' }, el('h1', {}, `${head} `, el('span', { class: long }, huge)), below ? el('p', {}, below) : null, job.auto ? null : appearance(of));
  }

  function field() {
    const of = line();
    if (!of || job.auto) return null;
    const input = el('input', { class: 'few', id: 'n', inputmode: 'numeric', autocomplete: 'off', value: good(of) || '' });
    // Enter tells of a change and of the form: once is enough.
    let used = false;
    const use = () => { if (!used && input.value.trim()) { used = true; inTurn(typed)(Number(input.value)); } };
    // A store that is silent can't say what it sold for: people type the amount on its receipt.
    const beside = job.priced && job.open ? button('price', () => till.ask(of.id)) : el('span', {}, of.quantity ? t('of', { n: of.quantity - sum(of, 'gone', 'bad') }) : t('scan_or_type'));
    const form = el('form', { class: 'field' }, el('label', { for: 'n' }, t(job.field)), input, beside);
    form.addEventListener('submit', (event) => { event.preventDefault(); use(); });
    input.addEventListener('change', use);
    input.addEventListener('input', () => { used = false; });
    return form;
  }

  function row(of) {
    const label = of.place && job.walk ? [el('b', { class: 'bin' }, of.place), ' '] : [];
    const bad = sum(of, 'bad'); const gone = sum(of, 'gone');
    const figure = job.priced && till.amount(of) ? till.shown(till.amount(of))
      : job.walk ? `${left(of)}` : of.quantity ? t('count_of', { n: good(of) + bad, of: of.quantity }) : state.marks.some((one) => one.line === of.id) ? `${good(of)}` : '–';
    const told = [bad && t('n_bad', { n: bad }), gone && t('n_gone', { n: gone }), left(of) < 0 && t('n_more', { n: -left(of) })].filter(Boolean);
    const small = told.length ? el('small', {}, ...told.flatMap((one) => [el('span', { class: 'care' }, one), ' '])) : till?.small(of) ? el('small', {}, till.small(of)) : null;
    const name = job.walk || job.auto ? el('span', {}, picture(of), ...label, of.name) : el('button', { type: 'button', class: 'name', 'aria-pressed': `${of.id === state.now}`, onclick: () => { choose(of.id); draw(); } }, picture(of), of.name);
    return el('li', of.id === state.now && !job.walk ? { 'aria-current': 'true' } : {}, name, el('b', {}, figure), small);
  }

  function list() {
    const rest = job.lines.filter((of) => (job.walk ? left(of) > 0 && of !== line() : !job.priced || sum(of, 'good', 'bad') > 0 || of.quantity));
    const by = job.cut_off_ms ? el('li', {}, el('span', {}, t('table_by', { time: when(job.cut_off_ms) })), el('small', {}, job.title)) : null;
    if (!rest.length && !(job.walk && by)) return null;
    const heading = job.walk ? t('then') : job.auto || (job.priced && !job.back) ? null : job.heading ?? job.title;
    return el('section', {}, heading ? el('h2', {}, heading) : null, el('ol', { class: 'lines' }, ...rest.map(row), job.walk ? by : null));
  }

  function buttons() {
    const last = state.marks.at(-1);
    const parts = [];
    if (last) parts.push(button('undo', undo, last.as === 'good' ? `${last.read ? last.n : 1} × ${job.lines.find((of) => of.id === last.line)?.name.split(',')[0] ?? ''}` : t(`undo_${last.as}`)));
    if (parcel && whole()) return [...parts, button('ship', () => finish(), '', 'main')];
    if (job.damaged) parts.push(button('damaged', damaged, t('set_aside_one')));
    if (job.missing) parts.push(button('missing', missing, t('not_there', { n: wanting() ? left(wanting()) : 0 })));
    if (job.priced && (job.back ? till.count() : till.total()) > 0) {
      // One sale, however often it is tried: the terminal takes its money once. Its number says the drawer.
      state.sale ??= `${job.drawer ? `${job.drawer}.` : ''}${Date.now().toString(36)}-${name.slice(0, 4)}`;
      // Its goods are promised to an order, and the customer has them in their hands.
      if (state.anyway) parts.push(button('sell_anyway', () => finish({ ...state.anyway, anyway: 'yes' }), t('breaks_promise'), 'wide'));
      if (job.pays?.startsWith('as_paid')) parts.push(button('take_it_back', () => finish(), '', 'main'));
      else if (till.needsSecond()) parts.push(button('agree', () => till.ask('second'), '', 'main'));
      else parts.push(button('cash', () => finish({ tender: 'cash', sale: state.sale })), button('card', () => card(state.sale), '', 'main'));
      if (parts.length > 3) parts.forEach((one) => { one.classList.add('half'); });
    }
    if (job.end && state.marks.length) {
      const sums = job.lines.reduce((all, of) => [all[0] + good(of), all[1] + sum(of, 'bad'), all[2] + Math.max(0, Number.isFinite(left(of)) ? left(of) : 0)], [0, 0, 0]);
      const open = job.lines.filter((of) => !state.marks.some((one) => one.line === of.id)).length;
      const figures = ['n_good', 'n_bad', 'n_gone'].map((name, at) => (sums[at] ? t(name, { n: sums[at] }) : '')).filter(Boolean);
      const small = job.counts ? (open ? t('rest_is_0', { n: open }) : '') : figures.join(', ');
      if (job.later && sums[2] > 0) parts.push(button('rest_later', () => finish(), t('n_later', { n: sums[2] })));
      parts.push(button(job.end, () => finish({}, job.counts || sums[2] > 0 ? job.close : null), small, 'main wide'));
    }
    return parts;
  }

  /** The terminal takes the money first; the sale is kept after it. */
  async function card(sale) {
    if (job.back || !job.terminal) return finish({ tender: 'card', sale });
    say('care', t('at_terminal', { amount: till.shown(till.total()) }));
    // The terminal takes the money of a sale once. Its number must outlive the browser.
    await save();
    const fields = new URLSearchParams({ sale, amount: till.total() });
    const said = await fetch('/terminal', { method: 'POST', body: fields, headers: { accept: 'application/json' } }).then((one) => one.json()).catch(() => ({ said: t('no_terminal') }));
    return said.ok ? finish({ tender: 'card', sale }) : wrong(said.said);
  }

  /** A torn label must not keep a customer from buying, and a handheld has no keys without a field. */
  function byHand() {
    const code = el('input', { id: 'code', autocomplete: 'off', autocapitalize: 'none', enterkeyhint: 'go' });
    const add = (event) => {
      event.preventDefault();
      if (code.value.trim()) inTurn(scanned)(code.value);
    };
    const row = el('div', { class: 'field' }, code, el('button', {}, t('add_code')));
    return el('form', { onsubmit: add }, el('label', { for: 'code' }, t('type_code')), row);
  }

  /** Fields for the carrier and the tracking number. Enter leaves a field, so that the next scan counts as goods again. */
  function carriage() {
    const entry = (id, more) => [el('label', { for: id }, t(id)), el('input', {
      id, value: parcel[id], autocomplete: 'off', ...more,
      oninput: ({ target }) => { parcel[id] = target.value.trim(); },
      onkeydown: (event) => {
        if (event.key !== 'Enter') return;
        // A scan of goods was typed into the field, and taken out again.
        parcel[id] = event.target.value.trim();
        if (event.defaultPrevented) return;
        event.target.blur();
        if (whole() && parcel.tracking) inTurn(() => finish())();
      },
    })];
    return el('form', { onsubmit: (event) => event.preventDefault() }, ...entry('carrier'), ...entry('tracking', { 'data-takes': 'codes' }));
  }

  function draw() {
    const focused = document.activeElement?.id;
    if (state.done || (job.walk && whole())) {
      const kept = state.done && !isReached();
      main.replaceChildren(
        el('section', { class: 'plate' }, el('h1', {}, t(kept ? 'kept_short' : job.walk ? 'all_picked' : 'all_done'), ' ', el('span', { class: 'huge long' }, t(job.then))), el('p', {}, job.cut_off_ms ? t('by', { time: when(job.cut_off_ms) }) : job.title)),
      );
      const back = !state.done && state.marks.length ? [button('undo', undo)] : [];
      const on = async (event) => {
        event.preventDefault();
        await flush();
        // The next customer's sale begins anew, whether this one is sent or not.
        if (job.receipt) await store.forget(key);
        go(job.next);
      };
      foot.replaceChildren(...back, el('a', { class: 'button main', href: job.next, onclick: on }, t(job.then)));
      return;
    }
    const form = till?.form();
    if (form) {
      main.replaceChildren(...form[0]);
      foot.replaceChildren(...form[1]);
      return;
    }
    const reasons = job.back && job.choices?.length && state.marks.length ? el('div', { class: 'choice' }, ...till.choices('why', 'why_back')) : null;
    main.replaceChildren(...[plate(), field(), reasons, list(), parcel ? carriage() : null, job.priced && job.open ? byHand() : null, job.hint ? el('p', {}, job.hint) : null].filter(Boolean));
    if (!isReached()) main.append(el('p', {}, t('go_on')));
    foot.replaceChildren(...buttons());
    if (job.open) camera(foot, scanned);
    if (focused === 'n') document.getElementById('n')?.select();
  }

  listen(inTurn(scanned), inTurn(typed));
  draw();
  addEventListener('focus', inTurn(() => {}));
  // The browser may have died after a scan, before what follows from it.
  await inTurn(async () => {
    await tell();
    if (job.auto && !state.done && state.marks.length && whole() && shipsItself()) await finish();
  })();
  // A scan that opened this page counts on it.
  const code = new URLSearchParams(location.search).get('scanned');
  if (code && !state.done) {
    history.replaceState(null, '', job.url);
    await inTurn(scanned)(code);
  }
}
