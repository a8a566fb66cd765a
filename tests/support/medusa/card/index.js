// A payment provider for tests that acts like Medusa's provider for Stripe: it authorises at checkout, and a capture takes the whole authorisation.
// It refuses authorisations, refunds and releases while the shop's folder has a file `card.down`, and delays authorisations while it has `card.slow`.
// A payment's `data` says what the customer's card was charged.
const { existsSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { AbstractPaymentProvider, BigNumber, ModuleProvider, Modules } = require("@medusajs/framework/utils");

/** @typedef {{ data: { authorised_pence: number, charged_pence: number } }} Payment */

/** @param {any} amount */
const pence = (amount) => Math.round(new BigNumber(amount).numeric * 100);

function mustBeUp() {
  if (existsSync("card.down")) {
    throw new Error("the provider does not answer");
  }
}

class Card extends AbstractPaymentProvider {
  static identifier = "card";

  /** @param {{ amount: any, data: { session_id: string } }} input */
  async initiatePayment({ amount, data }) {
    return { id: data.session_id, data: { authorised_pence: pence(amount), charged_pence: 0 } };
  }

  /** @param {Payment} payment */
  async authorizePayment({ data }) {
    while (existsSync("card.slow")) {
      await sleep(50);
    }
    mustBeUp();
    return { status: "authorized", data };
  }

  /** @param {Payment} payment */
  async capturePayment({ data }) {
    return { data: { authorised_pence: 0, charged_pence: data.charged_pence + data.authorised_pence } };
  }

  /** @param {Payment & { amount: any }} refund */
  async refundPayment({ amount, data }) {
    mustBeUp();
    return { data: { ...data, charged_pence: data.charged_pence - pence(amount) } };
  }

  /** @param {Payment} payment */
  async cancelPayment({ data }) {
    mustBeUp();
    return { data: { ...data, authorised_pence: 0 } };
  }
}

exports.default = ModuleProvider(Modules.PAYMENT, { services: [Card] });
