// Begins a page: scans anywhere on it, the state of the links, the steps that are not sent, and the job, if it is one.

import * as store from './store.js';
import { ask, begin, flush, isReached, look, send } from './send.js';
import { answer, camera, codeAmong, isBadge, listen, plain } from './scan.js';
import { el, go, money, say, sayAgain, steps, time } from './parts.js';
import { drawCached, search, wanting } from './lookup.js';
import { showTeam } from './team.js';
import t from './texts.js';

/** Age at which this handheld fetches anew what it needs out of reach. */
const STALE = 120000;
/** Age at which the lead's board is loaded again. */
const BOARD_MS = 30000;

const main = document.querySelector('main');
const place = location.pathname + location.search;
const signedIn = Boolean(document.body.dataset.ticket);

/** The first page is there before its service worker. */
async function kept() {
  const worker = navigator.serviceWorker;
  if (!worker || worker.controller) return;
  await new Promise((resolve) => { worker.addEventListener('controllerchange', resolve, { once: true }); setTimeout(resolve, 10000); });
}

/** Fetches lists, jobs and codes anew. The service worker keeps the pages; they are there before the jobs that they name. */
async function renew() {
  const answered = await fetch('/bundle.json').catch(() => null);
  if (!answered?.ok) return null;
  const bundle = { ...await answered.json(), got: Date.now() };
  for (const address of bundle.pages) await fetch(address, { headers: { accept: 'text/html' } }).catch(() => {});
  await store.put('bundle', bundle);
  dispatchEvent(new Event('bundle'));
  navigator.serviceWorker?.controller?.postMessage({ pictures: bundle.pictures });
  return bundle;
}

/** Has everything here for the time without the node. */
async function provide() {
  await kept();
  // A newer program has other pages.
  navigator.serviceWorker?.addEventListener('controllerchange', () => renew().catch(console.error));
  store.persist().catch(console.error);
  const known = await store.get('bundle');
  // A clock that was set back tells no age.
  const age = Date.now() - (known?.got ?? 0);
  const bundle = age >= 0 && age < STALE ? known : await renew();
  if (bundle && await store.tidy(Math.min(bundle.taken, Number(document.body.dataset.taken)))) send();
}

/** Shows what a code stands for. Only at the packing table does the scan count, for the most urgent parcel. */
async function open(code) {
  const table = document.querySelector('[data-trolley]');
  const at = table ? 'pack' : location.search && location.pathname !== '/trolley' ? '' : location.pathname.slice(1).replace('trolley', 'pick');
  const trolley = table?.dataset.trolley ?? '';
  if (isReached() && !isBadge(code)) return go(`/scan?${new URLSearchParams({ code, at, trolley })}`);
  const bundle = await store.get('bundle');
  const found = bundle?.codes[codeAmong(Object.values(bundle.codes), code)] ?? bundle?.codes[code.trim()];
  if (found?.url) return go(found.url);
  const parcel = found?.item && at === 'pack' && (await wanting(found.item, bundle)).find((job) => job.url.startsWith('/pack') && (job.trolley ?? '') === trolley);
  if (parcel) return go(`${parcel.url}&scanned=${encodeURIComponent(code)}`);
  if (found?.item) return go(`/item?item=${encodeURIComponent(found.item)}${at === 'put-away' ? '&from=' : ''}`);
  if (!found && bundle && search(code, bundle).length) return go(`/find?q=${encodeURIComponent(code)}`);
  say('stop', found ? t('nothing_to_do', { name: found.name }) : isBadge(code) ? t('till_is_badge') : t('unknown', { code: code.trim() }));
  return answer('wrong');
}

/** Fills a scan into the form that waits for one. Goods are no answer to it, and are shown. */
async function fill(form, text) {
  if (form.id === 'put' && (await store.get('bundle'))?.codes[plain(text)]?.item) return open(text);
  form.elements[form.dataset.scan].value = text.trim();
  return form.requestSubmit(document.querySelector('.main[form]') ?? undefined);
}

/** Says what a scanner sends, and what is wrong with it. */
function checked(place, text) {
  place.textContent = text.replaceAll('\u001d', '␝');
  const isLong = text.replace(/^\]\w\w/, '').length > 16;
  const kind = isLong && !text.includes('\u001d') && !text.startsWith('(') && /^01\d{14}(10|21)/.test(text.replace(/^\]\w\w/, '')) ? 'no_separator' : 'scanner_fine';
  document.getElementById('verdict').textContent = t(kind);
  answer(kind === 'scanner_fine' ? 'good' : 'wrong');
}

/** Jobs that were begun on this handheld, and not finished: their scans stand nowhere else. */
async function showBegun() {
  const begun = [...await store.jobs()].filter(([, job]) => job.left);
  if (!begun.length) return;
  const units = (job) => job.marks.reduce((all, mark) => all + mark.n, 0);
  const row = ([url, job]) => el('li', {}, el('a', { href: url }, el('b', {}, job.title), ' ', el('small', {}, time(job.at)), ' ', el('span', { class: 'count' }, `${units(job)}`)));
  main.append(el('section', {}, el('h2', {}, t('begun')), el('ul', { class: 'work' }, ...begun.map(row))));
}

/** A page from before may not know the batch that this handheld has begun since. */
async function showBatch() {
  const batch = await store.get('batch');
  if (!batch || document.querySelector(`a[href="${CSS.escape(batch.url)}"]`)) return;
  main.querySelector('.plate').after(el('ul', { class: 'work' }, el('li', {}, el('a', { class: 'main', href: batch.url }, el('b', {}, t('wh_resume')), ' ', el('small', {}, batch.title)))));
}

/** Lists from before don't show what this handheld has finished since, and the first of them is the next one. */
async function hideDone() {
  const links = [...document.querySelectorAll('a[data-job]')];
  if (!links.length) return;
  const known = await store.jobs();
  const isDone = (link) => known.get(link.getAttribute('href'))?.over > Number(document.body.dataset.taken);
  for (const link of links.filter(isDone)) link.closest('li').hidden = true;
  const first = links.find((link) => !isDone(link) && (link.closest('#orders') || !document.getElementById('orders')));
  for (const link of [...document.querySelectorAll('.reach a')].filter(isDone)) if (first) link.href = first.getAttribute('href'); else link.hidden = true;
}

/** Tells of a queued step that the node has refused, or its goods would leave all the same. */
function showRefused() {
  // A pick shows its own tasks, and a till's screen is the customer's.
  if (place.startsWith('/pick?') || place === '/refused' || document.getElementById('till')) return;
  main.prepend(el('div', { role: 'alert' }, el('a', { class: 'team-banner', href: '/refused' }, t('not_booked'))));
  answer('wrong');
}

/** What forms do beside being sent. */
function help() {
  // A scanner ends the badge with Enter: the PIN is next.
  document.addEventListener('keydown', (event) => {
    const pin = event.key === 'Enter' && event.target.id === 'badge' ? document.getElementById('pin') : null;
    if (pin && !pin.value) { event.preventDefault(); pin.focus(); }
  });
  // Back must not lead to a request that is sent already.
  document.querySelector('form[action="/transfer"]')?.addEventListener('submit', ({ submitter }) => {
    if (submitter?.formMethod === 'post') history.replaceState(null, '', '/transfer');
  });
  const pieces = document.querySelector('form[data-sum]');
  pieces?.addEventListener('input', () => {
    const minor = [...pieces.querySelectorAll('[data-value]')].reduce((sum, one) => sum + Number(one.dataset.value) * (Number(one.value) || 0), 0);
    document.getElementById('sum').textContent = money(minor, { currency: pieces.dataset.sum, digits: Number(pieces.dataset.digits) });
  });
}

async function start() {
  help();
  if (!signedIn) {
    if (document.body.dataset.forget) { await store.forgetPages(); navigator.serviceWorker?.controller?.postMessage('forget'); }
    await store.name();
    return;
  }
  if (location.pathname === '/order/pay' || document.querySelector('[data-receipt], [data-print]')) (await import('./receipt.js')).enableReceipts();
  await store.name();
  sayAgain();
  steps(ask, answer);
  addEventListener('refused', showRefused, { once: true });
  begin();
  const own = document.getElementById('job');
  let job = own?.textContent ? JSON.parse(own.textContent) : null;
  if (own && !job) {
    // The shell of a page, while the node is out of reach.
    const bundle = await store.get('bundle');
    const url = new URL(location.href);
    const code = url.searchParams.get(url.pathname === '/scan' ? 'code' : 'scanned');
    if (url.pathname === '/scan' && code) { if (isReached()) await look(); return open(code); }
    url.searchParams.delete('scanned');
    job = bundle?.jobs[url.pathname + url.search] ?? null;
    const isAgain = performance.getEntriesByType('navigation')[0]?.type === 'reload';
    // The node was silent for a moment only.
    if (!job && !isAgain && isReached()) { await look(); if (isReached()) { location.reload(); return; } }
    if (!job && !(bundle && await drawCached(url, bundle, document.getElementById('work'), document.querySelector('.reach')))) {
      document.getElementById('work').replaceChildren(el('section', { class: 'plate' }, el('h1', {}, t('not_kept')), el('p', {}, t('go_nearer'))));
      document.querySelector('.reach').replaceChildren(el('a', { class: 'button main', href: '/' }, t('then_home')));
      return;
    }
    if (job) document.title = `${job.title} · Stockmesh`;
  }
  const till = document.getElementById('till');
  if (till) {
    await (await import(till.dataset.script)).start();
    // A till stays on one page all day.
    setInterval(() => isReached() && renew().catch(console.error), STALE);
  } else if (job) {
    const { work } = await import(job.walk || job.auto ? './outbound.js' : './tally.js');
    await work(job, document.getElementById('work'), document.querySelector('.reach'));
  } else {
    const form = document.querySelector('form[data-scan]');
    const read = document.getElementById('read');
    if (read) listen((text) => checked(read, text));
    else if (form) listen((text) => fill(form, text));
    else listen(open);
    const scan = document.querySelector('.scan');
    if (scan) {
      camera(scan, open);
      scan.addEventListener('submit', (event) => { event.preventDefault(); const code = scan.elements.code.value; if (code.trim()) open(code); });
    }
    await hideDone();
    showTeam().catch(console.error);
    if (place === '/') await showBegun();
    if (document.body.dataset.kept && ['/', '/pick'].includes(place)) await showBatch();
    const auto = document.querySelector('form[data-auto]');
    // Back must not start a batch.
    if (auto) { history.replaceState(null, '', place.replace(/&at=\w*/, '')); auto.requestSubmit(); }
    if (document.querySelector('[data-refresh]')) setInterval(() => isReached() && !document.hidden && location.reload(), BOARD_MS);
    // Nothing can be undone from here, and the next list is to show the last pick.
    if (place === '/' && isReached()) flush();
    // The job of this address is over, and scans for it were kept.
    if (isReached() && await store.giveUp(place)) { say('care', t('given_up')); send(); }
    const old = document.getElementById('old');
    if (document.body.dataset.kept) { old.textContent = t('as_of', { time: time(Number(document.body.dataset.made)) }); old.hidden = false; }
  }
  await look();
  if (isReached()) await provide();
}

navigator.serviceWorker?.register('/sw.js').catch(() => {});
addEventListener('pageshow', (event) => { if (event.persisted) location.reload(); });
start().catch((error) => { console.error(error, place); if (main) say('stop', t('broken')); });
