// The box and the weight of a parcel. A scale that types is heard like a scanner.

import { el } from './parts.js';
import t from './texts.js';

/** @typedef {import('./outbound_marks.js').Marks} Marks */

const GRAMS = { g: 1, kg: 1000, oz: 28.3495, lb: 453.592, lbs: 453.592 };
/** A weight that is off by more than this share and these grams hints at wrong goods, or a slip. */
const OFF_SHARE = 0.3;
const OFF_GRAMS = 150;

/** Grams of `1250`, `1.25`, `1,25 kg` or `2.5 lb`; 0: it is no weight. @param {string} text */
function gramsOf(text) {
  const [, whole, fraction, unit] = /^(\d{1,5})(?:[.,](\d{1,3}))?\s*(g|kg|oz|lbs?)?$/.exec(text.trim().toLowerCase()) ?? [];
  const each = GRAMS[/** @type {keyof typeof GRAMS} */ (unit ?? (fraction ? 'kg' : 'g'))];
  return whole ? Math.round(Number(`${whole}.${fraction ?? 0}`) * each) : 0;
}

export class Parcel {
  /** @param {Marks} marks */
  constructor(marks) {
    this.marks = marks;
    /** The packer's choice; empty: the proposal. */
    this.chosen = '';
    /** What the scale said; 0: nothing. */
    this.grams = 0;
  }

  get packing() { return this.marks.job.packing ?? { boxes: [], proposed: '', weighs: false, tote: '', unpicked: 0 }; }

  get box() { return this.chosen || this.packing.proposed; }

  get lacksWeight() { return this.packing.weighs && !this.grams; }

  /** Weight of the scanned goods with their box; 0: an item has none. */
  expected() {
    const lines = this.marks.job.lines.filter((line) => this.marks.count('good', line));
    const tare = this.packing.boxes.find(([name]) => name === this.box)?.[1] ?? 0;
    return lines.length && lines.every((line) => line.grams) ? lines.reduce((all, line) => all + (line.grams ?? 0) * this.marks.count('good', line), tare) : 0;
  }

  isOdd() { const expected = this.expected(); return expected > 0 && Math.abs(this.grams - expected) > Math.max(OFF_GRAMS, expected * OFF_SHARE); }

  /** Takes the scan of a box. Returns whether it is one. @param {string} text */
  choose(text) {
    const found = this.packing.boxes.find(([name]) => name === text.trim().toUpperCase());
    if (found) this.chosen = found[0];
    return Boolean(found);
  }

  /** Takes a weight. Returns whether it is one. @param {string} text */
  weigh(text) {
    const grams = gramsOf(text);
    this.grams = grams || this.grams;
    return grams > 0;
  }

  fields() { return { box: this.box, grams: this.grams ? `${this.grams}` : '' }; }

  /**
   * @param {(name: string) => unknown} chosen
   * @param {(text: string, isEntered: boolean) => unknown} typed
   */
  controls(chosen, typed) {
    const { boxes, weighs } = this.packing;
    if (!boxes.length && !weighs) return null;
    const select = el('select', { id: 'box' }, ...boxes.map(([name]) => el('option', { value: name }, name)));
    select.value = this.box;
    // A scan would choose among the options.
    select.onchange = () => { select.blur(); chosen(select.value); };
    const input = el('input', { id: 'grams', inputmode: 'decimal', autocomplete: 'off', value: this.grams || '', placeholder: weighs ? '' : this.expected() || '' });
    input.onchange = () => typed(input.value, false);
    const submit = (/** @type {Event} */ event) => { event.preventDefault(); typed(input.value, true); };
    return el('form', { class: 'box-and-scale', id: `parcel-${this.box}-${this.grams}`, onsubmit: submit },
      boxes.length ? el('div', {}, el('label', { for: 'box' }, t('wh_box')), select) : null, el('div', {}, el('label', { for: 'grams' }, t('wh_weight')), input));
  }
}
