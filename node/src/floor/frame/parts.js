// Small parts of pages. Text is set as text, never as markup.

import t from './texts.js';

/** An element with attributes, handlers (`onclick`) and children. */
export function el(name, attributes = {}, ...children) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith('on')) made.addEventListener(key.slice(2), value);
    else if (value !== '') made.setAttribute(key, value);
  }
  made.append(...children.filter((child) => child !== null && child !== undefined && child !== ''));
  if (attributes.value !== undefined && 'value' in made) made.value = attributes.value;
  return made;
}

/** One short line at the top; `next` has the page that comes next say it. */
export function say(kind, text, next = false) {
  if (next) { sessionStorage.setItem('said', JSON.stringify([kind, text])); return; }
  const place = document.getElementById('said');
  place.className = `said ${kind === 'care' ? '' : kind}`;
  place.replaceChildren(...(kind === 'care' ? [el('span', { class: 'care' }, text)] : [text]));
  place.hidden = !text;
}

/** Says what the page before had to say. */
export function sayAgain() {
  const said = sessionStorage.getItem('said');
  sessionStorage.removeItem('said');
  if (said) say(...JSON.parse(said));
}

/** Goods in a few words: `Mug, blue, 350 ml` is `Mug, blue`. A variant keeps its options. */
export const short = ({ name, options }) => (options ? name : name.split(', ').slice(0, 2).join(', '));

/** The picture of goods, while it can be had. */
export const picture = (of) => (of.picture ? el('img', { src: of.picture, role: 'presentation', onerror: ({ target }) => target.remove() }) : null);

/** The picture beside size and colour. */
export const appearance = (of) => (of?.picture || of?.options ? el('div', { class: 'looks' }, picture(of), ...(of.options ?? []).map(([name, value]) => el('p', {}, el('small', {}, name), ' ', el('b', {}, value)))) : null);

export const go = (address) => { location.assign(address); };

export const money = (minor, { currency, digits }) => new Intl.NumberFormat(document.documentElement.lang, { style: 'currency', currency, minimumFractionDigits: digits }).format(minor / 10 ** digits);

export const time = (ms, date = false) => new Intl.DateTimeFormat(document.documentElement.lang, { hour: '2-digit', minute: '2-digit', hour12: false, timeZone: document.body.dataset.zone, ...(date ? { day: 'numeric', month: 'short', year: 'numeric' } : {}) }).format(ms);

/** The same with its day, where that is another one. */
export function when(ms) {
  const day = (at) => new Intl.DateTimeFormat(document.documentElement.lang, { day: 'numeric', month: 'short', timeZone: document.body.dataset.zone }).format(at);
  return day(ms) === day(Date.now()) ? time(ms) : `${day(ms)} ${time(ms)}`;
}

/** Forms that are a step: sent like every other, in their order, also when the node is out of reach. */
export function steps(ask, answer) {
  document.addEventListener('submit', async (event) => {
    const form = event.target;
    if (form.method !== 'post' || form.action !== `${location.origin}/do`) return;
    event.preventDefault();
    const fields = [...new FormData(form, event.submitter)].filter(([name]) => name !== 'request');
    const then = fields.find(([name]) => name === 'then')?.[1] ?? '/';
    document.querySelectorAll('button').forEach((button) => { button.disabled = true; });
    const said = await ask(fields.filter(([name]) => name !== 'then'));
    if (!said.ok && !said.later) {
      document.querySelectorAll('button').forEach((button) => { button.disabled = false; });
      say('stop', said.said);
      answer('wrong');
      return;
    }
    answer('done');
    say(said.later ? 'care' : 'fine', said.later ? t('kept_step') : said.said, true);
    go(said.go ?? then);
  });
}
