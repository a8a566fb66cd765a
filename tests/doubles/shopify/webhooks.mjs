// Signed webhooks. The seed decides which are dropped, repeated or overtaken.
import { createHash, createHmac, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { all, APP, create, DOMAIN, find, hasScope, objects, page, refuse, settings } from "./common.mjs";
import { schema, VERSION } from "./schema.mjs";

const RETRIES = 8;
const TIMEOUT_MS = 5000;

export const deliveries = { pending: 0, accepted: 0, rejected: 0, dropped: 0, repeated: 0 };

let draws = 0;
const random = () => createHash("sha256").update(`${settings.seed} ${draws++}`).digest().readUInt32BE() / 2 ** 32;
const isLoopback = (uri) => URL.canParse(uri) && new URL(uri).hostname === "127.0.0.1";

/** @returns {Promise<number>} the HTTP status, or 0 without an answer */
export async function post(uri, topic, payload, { id = randomUUID(), secret = APP.secret } = {}) {
  if (!isLoopback(uri)) throw new Error("The double only posts to 127.0.0.1");
  // Shopify escapes slashes, so a receiver must verify the raw bytes.
  const body = JSON.stringify(payload).replaceAll("/", "\\/");
  const headers = {
    "content-type": "application/json",
    "x-shopify-topic": topic,
    "x-shopify-shop-domain": DOMAIN,
    "x-shopify-api-version": VERSION,
    "x-shopify-webhook-id": id,
    "x-shopify-event-id": id,
    "x-shopify-hmac-sha256": createHmac("sha256", secret).update(body).digest("base64"),
  };
  try {
    const answer = await fetch(uri, { method: "POST", headers, body, redirect: "manual", signal: AbortSignal.timeout(TIMEOUT_MS) });
    await answer.arrayBuffer();
    return answer.status;
  } catch {
    return 0;
  }
}

async function deliver(uri, topic, payload, id) {
  deliveries.pending++;
  await sleep(random() * settings.webhookDelayMs);
  for (let attempt = 0; attempt <= RETRIES; attempt++) {
    const status = await post(uri, topic, payload, { id });
    if (status >= 200 && status < 300) {
      deliveries.accepted++;
      break;
    }
    if (status >= 300 && status < 500) deliveries.rejected++;
    await sleep(1000);
  }
  deliveries.pending--;
}

export function publish(topic, payload) {
  for (const { uri, includeFields } of all("WebhookSubscription").filter((one) => one.topic === topic.replace("/", "_").toUpperCase())) {
    const fields = Object.entries(payload).filter(([name]) => !includeFields.length || includeFields.includes(name));
    const copies = random() < settings.dropShare ? 0 : random() < settings.repeatShare ? 2 : 1;
    if (copies !== 1) deliveries[copies ? "repeated" : "dropped"]++;
    const id = randomUUID();
    for (let copy = 0; copy < copies; copy++) deliver(uri, topic, Object.fromEntries(fields), id);
  }
}

export const roots = {
  webhookSubscriptions: (args) => page(all("WebhookSubscription").filter((one) => !args.uri || one.uri === args.uri), args),

  webhookSubscriptionCreate({ topic, webhookSubscription: { uri, includeFields } }) {
    const scopes = schema.getType("WebhookSubscriptionTopic").getValue(topic).description.match(/\bread_\w+/g);
    if (scopes && !scopes.some(hasScope)) refuse("You cannot create a webhook subscription with the specified topic", ["topic"]);
    // Shopify demands a public HTTPS address instead.
    if (!isLoopback(uri)) refuse("Address is invalid", ["webhookSubscription", "uri"]);
    if (all("WebhookSubscription").some((one) => one.topic === topic && one.uri === uri)) {
      refuse("Address for this topic has already been taken", ["webhookSubscription", "uri"]);
    }
    return { webhookSubscription: create("WebhookSubscription", { topic, uri, includeFields: includeFields ?? [] }) };
  },

  webhookSubscriptionDelete({ id }) {
    if (!find("WebhookSubscription", id)) refuse("Webhook subscription does not exist", ["id"]);
    objects.delete(id);
    return { deletedWebhookSubscriptionId: id };
  },
};
