// Serves pages while the node is out of reach: the last one of each address, or a shell that draws its job from what the handheld keeps.

const VERSION = '{{version}}';
const FILES = '{{files}}'.split(' ');
const SHELL = '/shell';
/** How long the node may take before the page of before is shown, and how long while it is silent: nobody waits for it again and again. */
const PATIENCE = 3000;
const SILENT = 300;
/** Most pictures that a handheld keeps. The oldest make room. */
const PICTURES = 400;

let patience = PATIENCE;

const isFile = ({ pathname }) => pathname.startsWith('/static/');
const isPicture = ({ pathname }) => pathname.startsWith('/picture/');

/** Pages of the program before stand until they are fetched anew. */
async function takeOver(kept) {
  for (const version of (await caches.keys()).filter((name) => name !== VERSION)) {
    const old = await caches.open(version);
    const pages = (await old.keys()).filter(({ url }) => !isFile(new URL(url)));
    for (const page of pages) await kept.put(page, await old.match(page));
  }
}

self.addEventListener('install', (event) => {
  const install = async () => {
    const kept = await caches.open(VERSION);
    await kept.addAll(FILES);
    await takeOver(kept);
    await self.skipWaiting();
  };
  event.waitUntil(install());
});

self.addEventListener('activate', (event) => {
  const old = caches.keys().then((names) => Promise.all(names.filter((name) => name !== VERSION).map((name) => caches.delete(name))));
  event.waitUntil(old.then(() => self.clients.claim()));
});

/** A picture never changes: its address is its hash. */
async function picture(address) {
  const kept = await caches.open(VERSION);
  const found = await kept.match(address);
  if (found) return found;
  const answer = await fetch(address, { signal: AbortSignal.timeout(10000) });
  if (!answer.ok || answer.redirected) return Response.error();
  await kept.put(address, answer.clone()).catch(() => {});
  const all = (await kept.keys()).filter(({ url }) => isPicture(new URL(url)));
  await Promise.all(all.slice(0, -PICTURES).map((one) => kept.delete(one)));
  return answer;
}

/** Pictures of the cached jobs are fetched one by one, before the Wi-Fi is gone. */
self.addEventListener('message', (event) => {
  const fetchAll = async () => { for (const address of event.data.pictures ?? []) await picture(address); };
  event.waitUntil(fetchAll().catch(() => {}));
});

/** Pages show orders and names: they go when a person signs out. */
self.addEventListener('message', (event) => {
  if (event.data !== 'forget') return;
  const forget = async () => {
    const kept = await caches.open(VERSION);
    const pages = (await kept.keys()).filter(({ url }) => !isFile(new URL(url)));
    await Promise.all(pages.map((one) => kept.delete(one)));
  };
  event.waitUntil(forget());
});

/** A file of the page's own program. Out of reach, that of this one is as near as can be. */
async function file(request) {
  const kept = await caches.open(VERSION);
  const { pathname } = new URL(request.url);
  const like = FILES.find((path) => path.endsWith(pathname.slice(pathname.lastIndexOf('/'))));
  return await kept.match(pathname) ?? fetch(request).catch(async () => (like && await kept.match(like)) || Response.error());
}

/** A page from before says so. */
async function marked(found) {
  const text = await found.text();
  return new Response(text.replace('<body ', '<body data-kept="yes" '), { headers: found.headers });
}

async function page(event) {
  const { request } = event;
  const kept = await caches.open(VERSION);
  // The till is one page, whatever its query.
  const address = new URL(request.url).pathname === '/sell' ? '/sell' : request.url;
  const asked = fetch(request, { signal: AbortSignal.timeout(10000) }).then((answer) => {
    patience = PATIENCE;
    const isPage = answer.ok && answer.type === 'basic' && !answer.redirected && answer.headers.get('x-keep') === 'yes';
    // A full storage keeps no page, and shows this one all the same.
    if (isPage) event.waitUntil(kept.put(address, answer.clone()).catch(() => {}));
    return answer;
  });
  const answer = await Promise.race([asked.catch(() => null), new Promise((resolve) => { setTimeout(resolve, patience); })]);
  if (answer) return answer;
  patience = SILENT;
  const found = await kept.match(address) ?? await kept.match(SHELL);
  return found ? marked(found) : asked;
}

self.addEventListener('fetch', (event) => {
  const { request } = event;
  const url = new URL(request.url);
  if (request.method !== 'GET' || url.origin !== location.origin) return;
  if (isFile(url)) event.respondWith(file(request));
  else if (isPicture(url)) event.respondWith(picture(request.url).catch(() => Response.error()));
  else if (request.mode === 'navigate' || request.headers.get('accept')?.startsWith('text/html')) event.respondWith(page(event));
});
