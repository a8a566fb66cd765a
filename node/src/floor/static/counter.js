// The counter's part of a job: amounts, prices that people type, reasons, a second person, and the receipt.

import { barcode } from './barcode.js';
import { isReached } from './send.js';
import { el, money, say, time } from './parts.js';
import t from './texts.js';

/** An amount that somebody typed, minor units, with a point or a comma before its fraction; null: it is none. */
export function typedMoney(text, digits) {
  const [, whole, fraction = ''] = /^(\d{1,9})(?:[.,](\d*))?$/.exec(text.trim()) ?? [];
  return whole === undefined || fraction.length > digits ? null : Number(whole + fraction.padEnd(digits, '0'));
}

/** An amount with the taxes that are added to it, each rounded half to even, as the node books them. */
const taxed = (minor, rates = []) => rates.reduce((sum, ppm) => {
  const rest = (minor * ppm) % 1000000;
  const tax = (minor * ppm - rest) / 1000000;
  return sum + tax + (rest > 500000 || (rest === 500000 && tax % 2 === 1) ? 1 : 0);
}, minor);

/** Money of a job. `state` is what the handheld keeps of it; `units` counts a line; `change` keeps the state and draws the page; `inTurn` has presses wait for scans. */
export function counter(job, state, { units, change, wrong, inTurn }) {
  /** The form in place of the list: the line that gets a price, or `second` for the second person. */
  let asks = null;
  /** Price of one when so many are bought. */
  const listed = (of) => (of.steps ?? []).findLast(([from]) => from <= units(of))?.[1] ?? of.price_minor ?? 0;
  const isTyped = (of) => state.prices[of.id] !== undefined;
  const each = (of) => state.prices[of.id] ?? listed(of);
  const amount = (of) => (of.paid_minor === undefined ? taxed(each(of) * units(of), of.taxes_ppm) : Math.floor((of.paid_minor * units(of)) / of.quantity));
  const sum = (figure) => job.lines.reduce((all, of) => all + figure(of), 0);
  const due = () => sum(amount);
  /** Kept of a refund, by its reason. */
  const fee = () => (job.back ? Math.floor((due() * (job.choices.find((one) => one.code === state.why)?.fee_ppm ?? 0)) / 1000000) : 0);
  const total = () => due() - fee();
  /** Amount below the list that people typed. */
  const cut = () => (job.back ? 0 : sum((of) => (isTyped(of) ? Math.max(0, listed(of) - each(of)) * units(of) : 0)));
  const needsSecond = () => typeof job.alone_minor === 'number' && cut() > job.alone_minor && cut() > (state.agreed?.cut ?? 0);
  const count = () => sum(units);
  const shown = (minor) => money(minor, job);

  const choices = (id, label) => [
    el('label', { for: id }, t(label)),
    el('select', { id, value: state.why ?? '', onchange: inTurn(({ target }) => { state.why = target.value; document.getElementById('said').hidden = true; return asks ? undefined : change(); }) }, el('option', { value: '' }, t('choose')), ...(job.choices ?? []).map((one) => el('option', { value: one.code }, one.text))),
  ];

  function setPrice(of, text) {
    const minor = typedMoney(text, job.digits);
    if (minor === null) return wrong(t('say_price', { amount: shown(1250) }));
    const isOwn = minor !== listed(of);
    if (isOwn && !job.back && !state.why) { document.getElementById('why')?.focus(); return wrong(t('say_why')); }
    if (isOwn) state.prices[of.id] = minor; else delete state.prices[of.id];
    asks = null;
    document.getElementById('said').hidden = true;
    return change();
  }

  /** A second person agrees to what is below the list, here and now. */
  async function agree(badge, pin) {
    if (!badge.value.trim() || !pin.value) { (badge.value.trim() ? pin : badge).focus(); return undefined; }
    const below = cut();
    const body = new URLSearchParams({ badge: badge.value, pin: pin.value, sale: state.sale, cut: below });
    const said = await fetch('/agree', { method: 'POST', body }).then((one) => one.json()).catch(() => ({ said: t('needs_wifi') }));
    pin.value = '';
    if (!said.ok) return wrong(said.said);
    state.agreed = { proof: said.proof, cut: below };
    asks = null;
    say('fine', t('agreed', { name: said.said }));
    return change();
  }

  /** The form that takes the place of the list, and its buttons; null: none does. */
  function form() {
    const of = job.lines.find((one) => one.id === asks);
    const back = el('button', { type: 'button', onclick: inTurn(() => { asks = null; return change(); }) }, t('go_back'));
    const made = (send, name, ...fields) => {
      const asked = el('form', { id: 'asked' }, ...fields);
      const sent = inTurn(send);
      asked.addEventListener('submit', (event) => { event.preventDefault(); sent(); });
      return [[asked], [back, el('button', { class: 'main', form: 'asked' }, t(name))]];
    };
    if (asks === 'second') {
      const badge = el('input', { id: 'badge', autocomplete: 'off', autocapitalize: 'none', 'data-takes': 'codes' });
      const pin = el('input', { id: 'pin', type: 'password', inputmode: 'numeric', autocomplete: 'off' });
      return made(() => agree(badge, pin), 'agree', el('h1', {}, t('needs_second', { amount: shown(cut()) })), el('label', { for: 'badge' }, t('badge_second')), badge, el('label', { for: 'pin' }, t('pin_second')), pin);
    }
    if (!of) return null;
    const value = each(of) ? new Intl.NumberFormat(document.documentElement.lang, { minimumFractionDigits: job.digits, useGrouping: false }).format(each(of) / 10 ** job.digits) : '';
    const price = el('input', { id: 'price', inputmode: 'decimal', autocomplete: 'off', value });
    return made(() => setPrice(of, price.value), 'set_price', el('h1', {}, of.name), el('label', { for: 'price' }, t(job.back ? 'price' : 'new_price')), price, ...(job.back ? [] : choices('why', 'why_price')));
  }

  async function ask(wanted) {
    asks = wanted;
    await change();
    const first = document.getElementById(wanted === 'second' ? 'badge' : 'price');
    first?.focus();
    first?.select();
  }

  /** Fields of the step beside the units. */
  function fields() {
    const found = [];
    for (const of of job.lines.filter((one) => units(one) > 0 && one.paid_minor === undefined && each(one) > 0)) {
      found.push([`price.${of.id}`, each(of)]);
      if (isTyped(of)) found.push([`typed.${of.id}`, 1]);
    }
    if (job.back) found.push(['reason', state.why ?? ''], ['drawer', job.drawer]);
    else if (job.lines.some(isTyped)) found.push(['why', state.why ?? ''], ['agreed', state.agreed?.proof ?? '']);
    return found;
  }

  /** In small below a line: how its amount comes about. */
  function small(of) {
    const n = units(of);
    const one = n > 1 && each(of) ? `${n} × ${shown(each(of))}` : '';
    return [of.contents, one, isTyped(of) && listed(of) ? t('was_price', { amount: shown(listed(of)) }) : ''].filter(Boolean).join(', ');
  }

  /** Headline of the page, its amount, and the line below. */
  function head() {
    if (!job.back) return [t('to_pay'), shown(total()), needsSecond() ? t('needs_second', { amount: shown(cut()) }) : ''];
    if ((job.pays === 'told' && !job.lines.some(isTyped)) || job.pays === 'as_paid_later') return [t('back_n'), `${count()} ×`, t(job.pays === 'told' ? 'told_later' : 'as_paid')];
    const kept = fee() ? t('less_fee', { amount: shown(fee()) }) : '';
    return job.pays === 'as_paid' ? [t('refund_due'), shown(total()), kept || t('as_paid')] : [t('pay_back'), shown(total()), kept];
  }

  /** The receipt prints as it stands. */
  function receipt(more, said) {
    const row = (of) => el('li', {}, el('span', {}, of.name), el('b', {}, amount(of) ? shown(amount(of)) : `${units(of)}`), small(of) ? el('small', {}, small(of)) : null);
    const where = [job.site, time(Date.now(), true)].filter(Boolean).join(', ');
    return [
      el('section', { class: 'plate' }, el('h1', {}, t(job.receipt), el('span', { class: 'huge long' }, shown(total())))),
      ...(said.later ? [el('p', {}, t(job.back ? 'kept_step' : 'kept_sale'))] : []),
      el('ol', { class: 'lines' }, ...job.lines.filter((of) => units(of) > 0).map(row)),
      el('p', {}, t(`paid_${more.tender ?? 'none'}`, { amount: shown(total()) }), el('br'), ...(fee() ? [t('less_fee', { amount: shown(fee()) }), el('br')] : []), el('small', {}, ...(job.seller ?? []).flatMap((line) => [line, el('br')]), where, el('br'), el('span', { class: 'whole' }, job.back ? job.title : more.sale))),
      job.back ? '' : barcode(more.sale ?? '') ?? '',
    ];
  }

  /** Says why the job can't end yet; false: it can. */
  function lacks() {
    if (job.back && job.choices?.length && !state.why) { document.getElementById('why')?.focus(); return t('say_why'); }
    return (job.pays === 'told' || job.lowest) && !isReached() ? t('needs_wifi') : false;
  }

  return { amount, ask, asks: () => asks, choices, close: () => { asks = null; }, count, each, fields, form, head, lacks, needsSecond, receipt, shown, small, total };
}
