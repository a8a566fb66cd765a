// Reservations of carts at a Stockmesh desk, over its JSON API.
//
// Each attempt to pay for a cart makes a reservation under a name of its own, which is its idempotency key as well: a repeat after a lost answer keeps
// the units once. One that nobody releases, because the shop went down, ends by itself.

const { MedusaError } = require("@medusajs/framework/utils");

const Turns = require("./turns");

/** Answers after which the same request is sent again. */
const PUTS_OFF = [408, 409, 429, 500, 502, 503, 504];
/** Reasons of the desk that customers can do something about: the goods are gone, or have ended. */
const SOLD_OUT = ["INSUFFICIENT_RIGHTS", "NOT_RANGED"];
const RETRY_MS = 1_000;
/** @type {Omit<Required<Options>, "url" | "key" | "channel">} */
const USUAL = { unreachable: "refuse", holdSeconds: 3_600, patienceMs: 8_000, queueMs: 90_000 };

/**
 * @typedef {object} Options
 * @property {string} url Address of the desk's pages.
 * @property {string} key Key of the shop's account there.
 * @property {string} channel Sales channel, as the desk's settings of the shop name it.
 * @property {"refuse" | "accept"} [unreachable] Carts while the desk does not answer: `refuse` keeps customers from buying, `accept` sells by the
 *   stock that the shop knew last.
 * @property {number} [holdSeconds] How long units are kept.
 * @property {number} [patienceMs] How long a customer waits for the desk.
 * @property {number} [queueMs] How long a customer waits for earlier checkouts of the same item.
 */

/** @typedef {{ status: number, body: Record<string, any> }} Answer */

/**
 * Lines whose units have to be there. Others wait in the network: the shop does not manage their stock, or sells them
 * before they come.
 *
 * @param {any} item With its variant.
 */
const isKept = (item) =>
  item.requires_shipping && item.variant_sku && item.variant?.manage_inventory !== false && !item.variant?.allow_backorder;

const wait = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));

class Reservations {
  /**
   * @param {{ logger?: Pick<Console, "warn" | "error"> }} container
   * @param {Partial<Options>} options
   */
  constructor({ logger }, options) {
    const { url, key, channel } = options;
    if (!url || !key || !channel) {
      throw new MedusaError(MedusaError.Types.INVALID_ARGUMENT, "stockmesh-medusa needs the options url, key and channel");
    }
    /** @type {Required<Options>} */
    this.options = { ...USUAL, ...options, url: url.replace(/\/+$/, ""), key, channel };
    this.logger = logger ?? console;
    /** @type {Map<string, { name: string, endTurn: () => void }>} Reservations of carts that are being paid for. */
    this.open = new Map();
    /** @type {Map<string, number>} Reservations whose release the desk has not answered, each with the time by which it has expired. */
    this.unreleased = new Map();
    this.turns = new Turns(this.options.queueMs);
  }

  /**
   * Sends a request until it is answered or the customer has waited long enough.
   *
   * @param {string} path
   * @param {object} body
   * @param {string} name Idempotency key.
   * @returns {Promise<Answer | undefined>} `undefined`: the desk does not answer.
   */
  async post(path, body, name) {
    const { url, key, patienceMs } = this.options;
    const until = Date.now() + patienceMs;
    for (let pause = 100; Date.now() < until; pause *= 2) {
      try {
        const response = await fetch(`${url}/v1/${path}`, {
          method: "POST",
          headers: { authorization: `Bearer ${key}`, "content-type": "application/json", "idempotency-key": name },
          body: JSON.stringify(body),
          signal: AbortSignal.timeout(Math.max(until - Date.now(), 1)),
        });
        const answer = { status: response.status, body: await response.json() };
        // Most conflicts are refusals: only one says that the first request is under way.
        const isUnderWay = answer.status !== 409 || answer.body.reason === "IDEMPOTENCY_KEY_IN_USE";
        if (!PUTS_OFF.includes(answer.status) || !isUnderWay) {
          return answer;
        }
      } catch {
        // No connection, no answer in time, or an answer of something else on the way.
      }
      await wait(Math.min(pause, Math.max(until - Date.now(), 0)));
    }
    return undefined;
  }

  /**
   * Keeps the units of a cart.
   *
   * @param {Record<string, any>} cart With its items and its shipping address.
   * @returns {Promise<string | undefined>} Name of the reservation; `undefined`: the cart needs none, or is accepted without one.
   */
  async reserve(cart) {
    const goods = (cart.items ?? []).filter(isKept);
    if (goods.length === 0) {
      return undefined;
    }
    const { channel, holdSeconds, unreachable } = this.options;
    const name = `${cart.id}.${Date.now().toString(36)}`;
    const address = cart.shipping_address ?? {};
    const reservation = {
      reservation_id: name,
      channel,
      ship_to: { country_code: (address.country_code ?? "").toUpperCase(), postal_code: (address.postal_code ?? "").trim().slice(0, 16) },
      lines: goods.map((/** @type {any} */ item, /** @type {number} */ at) => ({
        line: at + 1,
        stock_key: { item: item.variant_sku },
        quantity: Number(item.quantity),
      })),
    };
    const answer = await this.post("reservations", { reservation, hold_seconds: holdSeconds }, name);
    if (answer?.status === 200) {
      const endTurn = await this.turns.take(goods.map((/** @type {any} */ item) => item.variant_sku));
      if (!endTurn) {
        await this.release(name);
        throw new MedusaError(MedusaError.Types.NOT_ALLOWED, "Many customers are buying these goods at this moment. Nothing was paid: please try again");
      }
      this.open.set(cart.id, { name, endTurn });
      return name;
    }
    if (answer && SOLD_OUT.includes(answer.body.reason)) {
      const message = "Some of these goods have just been sold: take them out of the cart, or fewer of them";
      throw new MedusaError(MedusaError.Types.NOT_ALLOWED, message, MedusaError.Codes.INSUFFICIENT_INVENTORY);
    }
    const why = answer ? `it answers ${answer.status} ${answer.body.reason}: ${answer.body.detail}` : "it does not answer";
    this.logger.error(`Stockmesh can't reserve the units of ${cart.id}: ${why}`);
    if (!answer) {
      // The units may be kept all the same.
      void this.release(name);
    }
    if (!answer && unreachable === "accept") {
      return undefined;
    }
    throw new MedusaError(MedusaError.Types.NOT_ALLOWED, "We can't take orders for these goods at the moment. Please try again in a few minutes");
  }

  /**
   * The reservation of a cart that is being paid for. The next checkout of its items goes on.
   *
   * @param {string} cart
   */
  take(cart) {
    const open = this.open.get(cart);
    this.open.delete(cart);
    open?.endTurn();
    return open?.name;
  }

  /**
   * Gives units up that nobody buys. If the desk does not answer, the release is retried in the background.
   *
   * @param {string} name
   */
  async release(name) {
    if (await this.sendRelease(name)) {
      return;
    }
    this.logger.warn(`Stockmesh keeps ${name} until it answers again`);
    const isRetrying = this.unreleased.size > 0;
    this.unreleased.set(name, Date.now() + this.options.holdSeconds * 1_000);
    if (!isRetrying) {
      void this.retryReleases();
    }
  }

  /**
   * Any answer will do: a reservation that there is not, or that has ended, keeps nothing.
   *
   * @param {string} name
   */
  sendRelease(name) {
    return this.post(`reservations/${encodeURIComponent(name)}/release`, {}, `release ${name}`);
  }

  /** One at a time, because every checkout of an outage leaves a release. The loop also visits entries that are added meanwhile. */
  async retryReleases() {
    for (const [name, expiry] of this.unreleased) {
      if (Date.now() >= expiry || (await this.sendRelease(name))) {
        this.unreleased.delete(name);
        continue;
      }
      await wait(RETRY_MS);
      // To the back, so that one that keeps failing blocks no other.
      this.unreleased.delete(name);
      this.unreleased.set(name, expiry);
    }
  }
}

module.exports = Reservations;
