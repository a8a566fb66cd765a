// Shows the people who work on jobs, and keeps an open job up to date. Without Wi-Fi nobody is kept from working.

import * as store from './store.js';
import { flush, isReached } from './send.js';
import { answer } from './scan.js';
import { el, say } from './parts.js';
import t from './texts.js';

/**
 * @typedef {{ names: string[], owned: boolean }} Others
 * @typedef {{ number: number, order: string, name: string, item: string, bin: string, tote?: string, units: number, why: string }} PutBack
 * @typedef {{ jobs: Record<string, Others | undefined>, position: number, taken: number, batches?: string, put_back: PutBack[] }} News
 */

const PERIOD_MS = 2000;
const TIMEOUT_MS = 4000;
/** Longest wait for the first news before a job is shown. */
const FIRST_MS = 700;

/** @param {string[]} names */
const people = (names) => ({ names: new Intl.ListFormat(document.documentElement.lang).format(new Set(names)), n: new Set(names).size });
/** @param {number} ms */
const pause = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); });

/**
 * Reports this handheld's jobs. Its earlier jobs stay claimed while steps are unsent, because nobody else can see those yet.
 * @param {string[]} jobs
 * @returns {Promise<News | null>}
 */
async function report(jobs, take = false) {
  if (!isReached()) return null;
  const body = new URLSearchParams({ jobs: jobs.join(' '), take: `${take}`, leave: `${!(await store.queue()).count}` });
  return fetch('/team', { method: 'POST', body, signal: AbortSignal.timeout(TIMEOUT_MS) }).then((one) => one.json()).catch(() => null);
}

/** Replaces a page that the service worker has kept. @param {string} url @param {Response} page */
async function keepPage(url, page) {
  for (const name of await caches.keys()) {
    const kept = await caches.open(name);
    if (await kept.match(url)) return kept.put(url, page);
  }
  return undefined;
}

/**
 * The JSON of the job at an address; empty if there is no job any more, and `null` without an answer.
 * @param {string} url
 */
async function jobText(url) {
  try {
    const page = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (page.url.includes('/sign-in') || page.status >= 500) return null;
    // A reload without Wi-Fi shows the latest list, and not the first.
    if (page.headers.has('x-keep') && !page.redirected) void keepPage(url, page.clone()).catch(() => {});
    return new DOMParser().parseFromString(await page.text(), 'text/html').getElementById('job')?.textContent ?? '';
  } catch {
    return null;
  }
}

/** For a page without a job: gives up this handheld's jobs, and names the people on those that the page lists. */
export async function showTeam() {
  const links = [...document.querySelectorAll('a[data-job]')];
  const notes = links.map((link) => link.appendChild(el('small', { class: 'care team' })));
  for (;;) {
    const isSent = !(await store.queue()).count;
    const news = document.hidden ? null : await report([]);
    links.forEach((link, at) => {
      const others = news?.jobs[link.getAttribute('href') ?? ''];
      notes[at].textContent = others ? t('team_works', people(others.names)) : '';
    });
    const free = links.find((link, at) => !notes[at].textContent && !link.closest('[hidden]') && (link.closest('#orders') || !document.getElementById('orders')));
    if (free) document.querySelector('a[data-first]')?.setAttribute('href', free.getAttribute('href') ?? '');
    if (!links.length && news && isSent) return;
    await pause(PERIOD_MS);
  }
}

/**
 * Claims a job, and follows it. A job that is not `shared` has one owner. `claims` are the jobs that it consists of. `changed` gets the job as it is
 * now, or `null` once it is over; `heard` is called after each report.
 * @template {{ url: string }} Job
 * @param {Job} job
 * @param {{ shared?: boolean, claims?: string[], changed?: (fresh: Job | null) => unknown, heard?: (news: News | null) => unknown }} options
 */
export async function follow(job, { shared = false, claims = [job.url], changed, heard }) {
  const banner = el('div', { class: 'team-banner', role: 'status' });
  document.getElementById('work')?.before(banner);
  /** @type {News | null} */
  let news = null;
  let known = document.getElementById('job')?.textContent || null;
  let version = '';
  let wantsIt = false;
  let wake = () => {};
  const others = () => claims.flatMap((url) => news?.jobs[url]?.names ?? []);
  const owners = () => claims.flatMap((url) => (!shared && news?.jobs[url]?.owned ? news.jobs[url].names.slice(0, 1) : []));
  const isLocked = () => claims.length > 0 && owners().length === claims.length;

  function draw() {
    const names = shared ? others() : owners();
    const text = names.length ? t(shared || isLocked() ? 'team_works' : 'team_has_some', people(names)) : '';
    if (text === (banner.firstChild?.textContent ?? '')) return;
    const take = () => { wantsIt = true; wake(); };
    const button = shared ? [] : [el('button', { type: 'button', onclick: take }, t('team_take_over'))];
    banner.replaceChildren(...(text ? [el('p', {}, text), ...button] : []));
  }

  async function round() {
    const [takes, before] = [wantsIt, owners()];
    wantsIt = false;
    const got = await report(claims, takes);
    // One slow answer must not hand the job to two people.
    if (got || !isReached()) news = got;
    if (takes && got && before.length) say('fine', t('team_handed', people(before)));
    draw();
    // Steps that wait to be undone would be hidden from the others.
    if (!shared && others().length) await flush();
    if (got && changed && version !== `${got.position} ${got.taken} ${got.batches}`) {
      const text = await jobText(job.url);
      // A refusal may pass, so it is asked again.
      if (text) version = `${got.position} ${got.taken} ${got.batches}`;
      if (text !== null && text !== known) { known = text; await changed(text ? JSON.parse(text) : null); }
    }
    await heard?.(news);
  }

  const first = round().catch(console.error);
  void first.then(async () => {
    for (;;) {
      if (!wantsIt) await Promise.race([pause(PERIOD_MS), new Promise((resolve) => { wake = () => resolve(null); })]);
      if (wantsIt || !document.hidden) await round().catch(console.error);
    }
  });
  await Promise.race([first, pause(FIRST_MS)]);
  return {
    others,
    isLocked,
    /** Whether somebody else owns the job. If so, says it. */
    refuses() {
      if (!isLocked() || !isReached()) return false;
      say('stop', t('team_refuses'));
      answer('wrong');
      return true;
    },
  };
}
