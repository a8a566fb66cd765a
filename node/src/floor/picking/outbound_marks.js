// The scans and taps of a pick or a parcel. The work that is left is the node's list, less the marks that this list does not reflect yet.

import * as store from './store.js';
import { ask, keep } from './send.js';

/**
 * @typedef {{ allocation: string, order?: string, quantity: number }} Part
 * @typedef {import('./parts.js').Looks & { id: string, key: string, name: string, item: string, place?: string, quantity: number, parts: Part[],
 *   codes: Record<string, number>, spare: number, tracked: boolean, weighed: boolean, to?: string, grams?: number,
 *   short?: 'item' | 'last_bin' | 'bin' | 'tote' }} Line
 * @typedef {{ boxes: [string, number][], proposed: string, weighs: boolean, tote: string, unpicked: number }} Packing
 * @typedef {{ url: string, title: string, taken: number, lines: Line[], orders?: string[], picked?: number, cut_off_ms?: number, next: string,
 *   then: string, finish: Record<string, string>, walk: boolean, names_carrier: boolean, from_bins?: boolean, trolley?: string, batch?: number,
 *   packing?: Packing, goes_by?: string }} Job
 * @typedef {'good' | 'swap' | 'bad' | 'gone' | 'empty' | 'repick' | 'spoilt'} Kind `swap`: damaged, and replaced from the shelf. `empty`: missing, and in
 *   another bin. `repick`: missing in a tote. `spoilt`: damaged in a tote.
 * @typedef {Record<string, string | number>} Step
 * @typedef {{ line: string, n: number, as: Kind, allocation?: string, read?: string, steps?: number[], back?: Step[], quiet?: boolean,
 *   closed?: boolean, was?: Mark[] }} Mark Without steps: in the open parcel. `back` undoes its steps once they are sent, and it is then `closed`. A mark that
 *   undoes another has a negative `n`; it is `quiet` if only the node can tell where the work then lies.
 */

/** @param {Mark[]} marks */
export const units = (marks) => marks.reduce((all, mark) => all + mark.n, 0);

/**
 * @param {Mark} mark
 * @param {number} step
 */
const isAfter = (mark, step) => !mark.steps?.every((number) => number <= step);

export class Marks {
  /** @param {Job} job */
  constructor(job) {
    this.job = job;
    this.key = `job ${job.url}`;
    /** @type {Mark[]} */
    this.all = [];
    /** Marks up to this step belong to an earlier visit. They are kept for the older list that is used without Wi-Fi. */
    this.since = job.taken;
    this.at = -1;
    /** @type {string[]} Orders of a walk that somebody else picks. */
    this.skipped = [];
  }

  /** Reads the stored marks, which another page may have changed. */
  async read() {
    /** @type {{ marks: Mark[], at: number, done?: number } | undefined} */
    const kept = await store.get(this.key);
    if (this.at === (kept?.at ?? 0)) return;
    this.at = kept?.at ?? 0;
    // An earlier release noted a parcel's step in `done`.
    this.all = (kept?.marks ?? []).map((mark) => (kept?.done ? { steps: [kept.done], ...mark } : mark));
  }

  /** @returns {store.Notes} */
  notes() {
    this.at = Math.max(Date.now(), this.at + 1);
    const isOver = !this.total() && !this.parcel().length && !this.skipped.length;
    const over = isOver ? Math.max(0, ...this.all.flatMap((mark) => mark.steps ?? [])) : 0;
    return [[this.key, { marks: this.all, over, at: this.at, title: this.job.title }]];
  }

  /** @param {Mark[]} marks */
  async replace(marks) {
    this.all = marks;
    await store.put(...this.notes()[0]);
  }

  pending(step = this.job.taken) { return this.all.filter((mark) => isAfter(mark, step)); }

  parcel() { return this.all.filter((mark) => !mark.steps); }

  /**
   * Units of a kind on this visit, or for good units at packing, in the open parcel.
   * @param {Kind} kind
   * @param {Line} [line]
   */
  count(kind, line) {
    const marks = kind === 'good' && !this.job.walk ? this.parcel() : this.pending(this.since);
    return units(marks.filter((mark) => mark.as === kind && (!line || mark.line === line.id)));
  }

  /** Units that the parcel should have had, and that were missing or damaged on this visit. @param {Line} [line] */
  lacking(line) { return this.count('gone', line) + this.count('bad', line) + this.count('repick', line) + this.count('spoilt', line); }

  /** The parts that are left, and the marked units that no part wants any more. */
  balance() {
    // Cached parcels of an earlier release have no parts.
    const partsOf = (/** @type {Line} */ line) => (line.parts.length ? line.parts : [{ allocation: line.id, quantity: line.quantity }]);
    const parts = this.job.lines.flatMap((line) => partsOf(line).map((/** @type {Part} */ part) => ({ ...part, line })));
    let surplus = 0;
    for (const mark of this.pending().filter((one) => one.as !== 'swap' && !one.quiet)) {
      const line = mark.n < 0 && this.job.lines.find((one) => one.id === mark.line);
      if (line) {
        const part = parts.find((one) => one.line === line && one.allocation === mark.allocation);
        if (part) part.quantity -= mark.n; else parts.push({ allocation: mark.allocation ?? '', quantity: -mark.n, line });
        continue;
      }
      const fitting = parts.filter((part) => (mark.allocation ? part.allocation === mark.allocation : part.line.id === mark.line));
      let rest = mark.n;
      // Other people's picks may have moved the work to another bin.
      for (const part of [...fitting.filter((one) => one.line.id === mark.line), ...fitting]) {
        const used = Math.min(rest, part.quantity);
        part.quantity -= used;
        rest -= used;
      }
      surplus += rest;
    }
    return { parts: parts.filter((part) => part.quantity > 0 && !this.skipped.includes(part.order ?? '')), surplus };
  }

  /**
   * Units left, by line or by another property of it.
   * @param {'id' | 'name'} by
   */
  left(by = 'id') {
    /** @type {Map<string, number>} */
    const found = new Map();
    for (const { line, quantity } of this.balance().parts) found.set(line[by], (found.get(line[by]) ?? 0) + quantity);
    return found;
  }

  total() { return this.balance().parts.reduce((all, part) => all + part.quantity, 0); }

  /**
   * Marks units. Their steps are stored in the same write.
   * @param {Line} line
   * @param {number} n
   * @param {Kind} as
   * @param {string} [read] The scan, for its lot or serial number.
   * @param {Mark[]} [was] Marks of the parcel that it replaces, and that Undo brings back.
   */
  async add(line, n, as, read, was) {
    if (as === 'good' && !this.job.walk) return this.replace([...this.all, { line: line.id, n, as, read, was }]);
    const isOfBin = as === 'empty' || (as === 'gone' && line.short === 'last_bin');
    // An empty bin is empty for every tote.
    const parts = this.balance().parts.filter((part) => part.line === line || (isOfBin && part.line.key === line.key && part.line.place === line.place));
    const isWeighed = as === 'good' && line.weighed;
    // A weighed piece settles one part, whether it is lighter or heavier.
    let rest = isOfBin ? Infinity : isWeighed ? parts[0].quantity : n;
    const marks = parts.map(({ allocation, quantity, line: { id } }) => {
      const used = Math.min(rest, quantity);
      rest -= used;
      return { line: id, n: used, as, allocation };
    }).filter((mark) => mark.n > 0);
    const goods = { item: line.key, bin: line.place ?? '' };
    /** @type {[Step, Step?][]} */
    const pairs = isOfBin ? [[{ do: 'empty-bin', ...goods }, { do: 'bin-not-empty', ...goods }]]
      : marks.map(({ allocation, n: quantity }) => (isWeighed ? [{ do: 'weigh', allocation, grams: n }] : this.stepOf(line, as, { allocation, quantity })));
    if (as === 'spoilt') pairs.push(this.stepOf(line, 'swap', { allocation: '', quantity: n }));
    const back = pairs.flatMap(([, inverse]) => (inverse ? [inverse] : []));
    const noted = (/** @type {number[]} */ steps) => { this.all.push(...marks.map((mark) => ({ ...mark, steps, back }))); return this.notes(); };
    await keep(pairs.map(([step]) => Object.entries(step)), noted, as !== 'good' || !back.length);
    return undefined;
  }

  /**
   * A step, and the one that undoes it, if any.
   * @param {Line} line
   * @param {Kind} as
   * @param {{ allocation: string, quantity: number }} units
   * @returns {[Step, Step?]}
   */
  stepOf(line, as, units) {
    const { from_bins: fromBins, batch = '', trolley = '' } = this.job;
    if (as === 'swap') return [{ do: as, item: line.key, bin: line.place ?? '', quantity: units.quantity }];
    if (as === 'bad' || as === 'gone') return [{ do: as === 'bad' ? 'damaged' : 'missing', ...units }];
    if (as === 'spoilt') return [{ do: 'unpick', ...units, at: 'pack', trolley }];
    const bin = (as === 'repick' ? line.to : fromBins && line.place) || '';
    const [pick, unpick] = [{ do: 'pick', ...units, bin, batch }, { do: 'unpick', ...units, bin }];
    return as === 'repick' ? [{ ...unpick, at: 'pack', trolley }, pick] : [pick, unpick];
  }

  /** The latest mark of this visit that may still be undone. */
  last() {
    const isOpen = (/** @type {Mark} */ mark) => mark.n > 0 && !mark.closed && (mark.back?.length || isAfter(mark, this.job.taken));
    const last = this.pending(this.since).filter(isOpen).at(-1);
    return last?.steps && last.as === 'good' && !this.job.walk ? undefined : last;
  }

  /** Takes the last mark back: its steps are dropped, or else undone by others. Returns whether that was possible. */
  async undo() {
    const last = this.last();
    if (!last) return false;
    const { steps, back = [] } = last;
    if (!steps) { await this.replace([...this.all.filter((mark) => mark !== last), ...last.was ?? []]); return true; }
    const group = this.all.filter((mark) => mark.steps?.[0] === steps[0]);
    if (await store.undo(steps, () => { this.all = this.all.filter((mark) => !group.includes(mark)); return this.notes(); })) return true;
    for (const mark of group) mark.closed = true;
    if (!back.length) { await this.replace(this.all); return false; }
    const quiet = last.as !== 'good' && !isAfter(last, this.job.taken);
    const inverse = (/** @type {number[]} */ numbers) => group.map(({ line, n, as, allocation }) => ({ line, n: -n, as, allocation, steps: numbers, quiet }));
    await keep(back.map((step) => Object.entries(step)), (numbers) => { this.all.push(...inverse(numbers)); return this.notes(); });
    return true;
  }

  /**
   * Ships the open parcel. After a refusal it is open again.
   * @param {Record<string, string>} more
   */
  async ship(more) {
    const parcel = this.parcel();
    const fields = [
      ...Object.entries({ ...this.job.finish, ...more }),
      ...this.job.lines.map((line) => [`line.${line.id}`, this.count('good', line)]),
      ...parcel.flatMap((mark) => (mark.read ? [[`unit.${mark.line}`, mark.read]] : [])),
    ];
    const note = (/** @type {number[] | undefined} */ steps) => { for (const mark of parcel) mark.steps = steps; return this.notes(); };
    const said = await ask(fields, note, { refused: () => note(undefined) });
    await this.read();
    return said;
  }
}
