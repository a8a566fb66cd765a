// Checkouts of one item take turns.
//
// Medusa locks an item while it reserves units, and fails a checkout that has waited five seconds for that lock. In a rush for one item most
// customers would get that error. They wait here instead.

/** A turn ends by itself after so long: its checkout may have broken off unseen. */
const TURN_MS = 30_000;

class Turns {
  /** @param {number} patienceMs A checkout gives up after so long. */
  constructor(patienceMs) {
    this.patienceMs = patienceMs;
    /** @type {Map<string, Promise<unknown>>} End of the last turn that was asked for, by item. */
    this.last = new Map();
  }

  /**
   * Waits for all earlier checkouts of these items. A checkout joins all of its queues at once, so that no two wait for each other.
   *
   * @param {string[]} items
   * @returns {Promise<(() => void) | undefined>} Ends the turn; `undefined`: it did not come in time.
   */
  async take(items) {
    /** @type {() => void} */
    let end = () => {};
    const ended = new Promise((resolve) => { end = () => resolve(undefined); });
    const before = Promise.all(items.map((item) => this.last.get(item)));
    for (const item of items) {
      this.last.set(item, ended);
    }
    void ended.then(() => items.filter((item) => this.last.get(item) === ended).forEach((item) => this.last.delete(item)));
    const hasCome = await Promise.race([before, new Promise((resolve) => setTimeout(resolve, this.patienceMs).unref())]);
    if (!hasCome) {
      // Later checkouts still wait for the earlier ones.
      void before.then(end);
      return undefined;
    }
    setTimeout(end, TURN_MS).unref();
    return end;
  }
}

module.exports = Turns;
