// Store of this handheld: its name, the steps that are not sent yet, and counts that are not finished. In IndexedDB, so that it outlives a
// killed browser.

const DAY = 86400000;

let opened = null;

function open() {
  opened ??= new Promise((resolve, reject) => {
    const request = indexedDB.open('floor', 1);
    request.onupgradeneeded = () => {
      // A number is never given twice, also when the steps before it are gone.
      request.result.createObjectStore('steps', { keyPath: 'number', autoIncrement: true });
      request.result.createObjectStore('kept');
    };
    request.onsuccess = () => {
      const close = () => { request.result.close(); opened = null; };
      // A page of a newer program changes the store, or the browser closed it.
      Object.assign(request.result, { onversionchange: close, onclose: close });
      resolve(request.result);
    };
    request.onerror = () => { opened = null; reject(request.error); };
  });
  return opened;
}

/** Runs `work` on stores in one transaction; gives its result once everything is written. */
async function within(names, mode, work) {
  const transaction = (await open()).transaction(names, mode, { durability: mode === 'readwrite' ? 'strict' : 'default' });
  const result = work(...names.map((name) => transaction.objectStore(name)));
  return new Promise((resolve, reject) => {
    transaction.oncomplete = () => resolve(result instanceof IDBRequest ? result.result : result);
    // Only now it is said why: a full storage, mostly.
    transaction.onabort = () => reject(transaction.error ?? new DOMException('nothing was written', 'AbortError'));
  });
}

export const get = (key) => within(['kept'], 'readonly', (kept) => kept.get(key));
export const put = (key, value) => within(['kept'], 'readwrite', (kept) => kept.put(value, key));
export const forget = (key) => within(['kept'], 'readwrite', (kept) => kept.delete(key));

/** Steps that are not taken yet: how many there are, the first one, and the last one. */
export async function queue() {
  const found = { count: 0, first: null, last: null };
  await within(['steps'], 'readonly', (all) => {
    all.count().onsuccess = (event) => { found.count = event.target.result; };
    all.openCursor().onsuccess = (event) => { found.first = event.target.result?.value ?? null; };
    all.openCursor(null, 'prev').onsuccess = (event) => { found.last = event.target.result?.value ?? null; };
  });
  return found;
}

/** Adds steps one after the other: their numbers are in their order. */
function addAll(all, fields, then) {
  const numbers = [];
  const next = () => {
    if (numbers.length === fields.length) { then(numbers); return; }
    all.add(fields[numbers.length]).onsuccess = (event) => { numbers.push(event.target.result); next(); };
  };
  next();
}

const putAll = (kept, notes) => { for (const [key, value] of notes) kept.put(value, key); };

/** Keeps steps and what a page notes beside them, in one write; gives their numbers. */
export async function add(fields, noted = () => []) {
  let given = [];
  await within(['steps', 'kept'], 'readwrite', (all, kept) => addAll(all, fields, (numbers) => { given = numbers; putAll(kept, noted(numbers)); }));
  return given;
}

/** Steps that this page has begun to send. */
const begunHere = new Set();

/** Takes a step out to send it; nothing when it was undone. */
export async function begin(number) {
  let found;
  const mark = (all) => {
    all.get(number).onsuccess = ({ target }) => {
      found = target.result;
      if (found && !found.begun) all.put({ ...found, begun: true });
    };
  };
  // A full storage takes no mark, and sending makes room in it.
  await within(['steps'], 'readwrite', mark).catch(async () => { found = await within(['steps'], 'readonly', (all) => all.get(number)); });
  if (found) begunHere.add(number);
  return found;
}

/** The last steps go without the time in which they could be undone. */
export const hasten = () => within(['steps'], 'readwrite', (all) => {
  let last;
  all.openCursor(null, 'prev').onsuccess = (event) => {
    const cursor = event.target.result;
    last ??= cursor?.value.after;
    if (!last || cursor?.value.after !== last) return;
    cursor.update({ ...cursor.value, after: 0 });
    cursor.continue();
  };
});

/** The node has answered a step. Notes of the page about the answer go into the same write. After a refusal, the step that needs it is removed too. */
export const answered = (number, refused = false, noted = () => []) => within(['steps', 'kept'], 'readwrite', (all, kept) => {
  all.get(number).onsuccess = (event) => {
    if (refused && event.target.result?.more) all.delete(number + 1);
    all.delete(number);
    putAll(kept, noted());
  };
});

/** Takes steps back that were not sent, with what a page notes then: all of them, or none. */
export async function undo(numbers, noted = () => []) {
  let undone = true;
  await within(['steps', 'kept'], 'readwrite', (all, kept) => {
    let left = numbers.length;
    for (const number of numbers) {
      const request = all.get(number);
      request.onsuccess = () => {
        undone = undone && Boolean(request.result) && !request.result.begun && !begunHere.has(number);
        left -= 1;
        if (left > 0 || !undone) return;
        numbers.forEach((one) => all.delete(one));
        putAll(kept, noted());
      };
    }
  });
  return undone;
}

/** Calls `each` with the notes of every job: its address, the notes, their place in the store. */
function eachJob(kept, each) {
  kept.openCursor(IDBKeyRange.bound('job ', 'job!', false, true)).onsuccess = (event) => {
    const cursor = event.target.result;
    if (!cursor) return;
    if (cursor.value.marks) each(cursor.key.slice(4), cursor.value, cursor);
    cursor.continue();
  };
}

/** Notes of jobs by their addresses. */
export async function jobs() {
  const found = new Map();
  await within(['kept'], 'readonly', (kept) => eachJob(kept, (url, job) => found.set(url, job)));
  return found;
}

/** A job can't be finished any more: its scans become a step, which the node takes, or makes a task of. */
export async function giveUp(url) {
  let given = false;
  await within(['steps', 'kept'], 'readwrite', (all, kept) => {
    kept.get(`job ${url}`).onsuccess = (event) => {
      const step = event.target.result?.left;
      if (!step) return;
      given = true;
      all.add(step);
      kept.delete(`job ${url}`);
    };
  });
  return given;
}

/** Whether the node has not taken a step of a job that is numbered `first` or higher. */
const waits = ({ done, marks = [] }, first) => done >= first || marks.some((mark) => mark.steps?.some((number) => number >= first));

/**
 * What was seen of customers and orders goes when a person signs out. Steps that are not sent stay, and scans that stand in none; so do the notes
 * of their jobs, or the next person would do them again. The till's baskets stay too.
 */
export const forgetPages = () => within(['steps', 'kept'], 'readwrite', (all, kept) => {
  all.openKeyCursor().onsuccess = ({ target }) => {
    const first = target.result?.key ?? Infinity;
    kept.openCursor().onsuccess = (event) => {
      const cursor = event.target.result;
      if (!cursor) return;
      if (!['name', 'reopened'].includes(cursor.key) && !cursor.key.startsWith('baskets ') && !cursor.value.left && !waits(cursor.value, first)) cursor.delete();
      cursor.continue();
    };
  };
});

/**
 * Lets go of jobs of which the node has taken everything, up to step `taken`. Scans of one that nobody finished in a month become a step: says
 * whether there are such.
 */
export async function tidy(taken) {
  let given = false;
  await within(['steps', 'kept'], 'readwrite', (all, kept) => eachJob(kept, (url, job, cursor) => {
    const age = Date.now() - job.at;
    const isLeft = age > 30 * DAY;
    if (isLeft && job.left) { all.add(job.left); given = true; }
    const isTaken = job.done ? job.done <= taken : !job.left && job.marks.every((mark) => mark.steps) && !waits(job, taken + 1);
    // Pages that are still open count on younger ones.
    if (isLeft || (isTaken && age > DAY)) cursor.delete();
  }));
  return given;
}

/** The node lost its store, or has one of before: what it took of jobs is on its lists again. Says whether that is news. */
export async function reopened(since) {
  let isNews = false;
  await within(['steps', 'kept'], 'readwrite', (all, kept) => {
    kept.get('reopened').onsuccess = ({ target }) => {
      if (target.result === since) return;
      kept.put(since, 'reopened');
      isNews = target.result !== undefined;
      if (!isNews) return;
      all.openKeyCursor().onsuccess = ({ target: { result } }) => eachJob(kept, (url, job, cursor) => {
        if (!job.left && !waits(job, result?.key ?? Infinity)) cursor.delete();
      });
    };
  });
  return isNews;
}

/**
 * Ticket of the person who signed in last: a page that was kept, or is open for long, may have another one. `fresh` is that of a page that comes from
 * the node.
 */
export async function ticket(fresh) {
  const known = await get('ticket');
  if (!fresh || fresh === known) return known;
  await put('ticket', fresh);
  return fresh;
}

/** Draws a name where there is none, or only `old`: pages of one handheld agree on it. */
function draw(kept, old) {
  const letters = crypto.getRandomValues(new Uint8Array(12));
  const drawn = Array.from(letters, (byte) => 'abcdefghijkmnpqrstuvwxyz23456789'[byte % 32]).join('');
  kept.get('name').onsuccess = ({ target }) => { if (target.result === old) kept.put(drawn, 'name'); };
}

/** The name that this handheld drew for itself. It goes with its numbers: both are lost together, or neither. */
export async function name() {
  let known = await get('name');
  if (!known) {
    await within(['kept'], 'readwrite', (kept) => draw(kept));
    known = await get('name');
  }
  document.cookie = `floor_handheld=${known}; path=/; max-age=31536000; samesite=strict`;
  return known;
}

/**
 * Draws another name than `old`: a second handheld has the same store, because its image was copied. Where the step is gone, another page of this
 * one has sent it, and there is no second handheld.
 */
export const rename = (old, number) => within(['steps', 'kept'], 'readwrite', (all, kept) => {
  all.getKey(number).onsuccess = ({ target }) => { if (target.result !== undefined) draw(kept, old); };
});

/** Asks the browser to keep all this when it needs room. It agrees once the pages are in use. */
export async function persist() {
  const { storage } = navigator;
  if (storage?.persist && !await storage.persisted()) await storage.persist();
}
