// The Admin API around the resolvers: tokens, scopes, cost, idempotency keys and user errors.
import { randomBytes } from "node:crypto";
import { APP, DOMAIN, hasScope, objects, refuse, settings, UserError } from "./common.mjs";
import * as fulfillments from "./fulfillments.mjs";
import * as inventory from "./inventory.mjs";
import * as orders from "./orders.mjs";
import * as products from "./products.mjs";
import * as refunds from "./refunds.mjs";
import { graphql, MAX_COST, MAX_PAGE, needsIdempotencyKey, requestedCost, schema, scopesOf } from "./schema.mjs";
import * as webhooks from "./webhooks.mjs";

/** @type {{name: string, args: object, order: string, errors: object[], replayed: boolean}[]} Every mutation that was called. */
export const writes = [];
/** @type {Set<string>} Invalid requests, and requests for something that the double does not model. */
export const mistakes = new Set();
export const counts = { tokens: 0, unauthorized: 0, throttled: 0, lost: 0, points: 0, calls: {} };
/** @type {Map<string, number>} Access tokens with their ends. */
export const tokens = new Map();
export const bucket = { points: settings.bucket, time: Date.now(), isDrained: false };

const documents = new Map();
const attempts = new Map();

const rootValue = {
  shop: { name: "Example Homeware", myshopifyDomain: DOMAIN, currencyCode: "GBP", taxesIncluded: true },
  currentAppInstallation: () => {
    const handles = new Set(settings.scopes.flatMap((scope) => [scope, scope.replace(/^write_/, "read_")]));
    return { accessScopes: [...handles].map((handle) => ({ handle })) };
  },
  node: ({ id }) => objects.get(id) ?? null,
  nodes: ({ ids }) => ids.map((id) => objects.get(id) ?? null),
  ...Object.assign({}, ...[fulfillments, inventory, orders, products, refunds, webhooks].map((part) => part.roots)),
};

/** The client credentials grant. */
export function grant({ grant_type, client_id, client_secret }) {
  if (grant_type !== "client_credentials") return [400, { error: "unsupported_grant_type" }];
  if (client_id !== APP.id || client_secret !== APP.secret) return [400, { error: "invalid_request", error_description: "Missing or invalid client secret" }];
  if (settings.isForeignApp) return [400, { error: "shop_not_permitted", error_description: "Client credentials cannot be performed on this shop." }];
  const token = randomBytes(16).toString("hex");
  tokens.set(token, Date.now() + settings.tokenSeconds * 1000);
  counts.tokens++;
  return [200, { access_token: token, scope: settings.scopes.join(), expires_in: settings.tokenSeconds }];
}

function mutate(run, args, call, info) {
  const name = info.fieldName;
  const key = graphql.getDirectiveValues(schema.getDirective("idempotent"), info.fieldNodes[0], info.variableValues)?.key.trim();
  if (!key && needsIdempotencyKey(info.parentType.getFields()[name])) throw new Error(`The @idempotent directive is required for ${name}`);
  const earlier = key && attempts.get(name + key);
  const attempt = earlier || { input: JSON.stringify(args) };
  if (key) attempts.set(name + key, attempt);
  let errors = [];
  try {
    if (attempt.input !== JSON.stringify(args)) {
      refuse("The same idempotency key cannot be used with different operation parameters.", null, "IDEMPOTENCY_KEY_PARAMETER_MISMATCH");
    }
    if (earlier && !earlier.payload) refuse("A previous request with this idempotency key failed.", null, "IDEMPOTENCY_PREVIOUS_ATTEMPT_FAILED");
    attempt.payload ??= run(args);
    const { loseAnswers } = attempt.payload.order ?? settings;
    call.isLost = loseAnswers.includes(name);
    if (call.isLost) loseAnswers.splice(loseAnswers.indexOf(name), 1);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    errors = error.errors;
  }
  writes.push({ name, args, order: attempt.payload?.order?.legacyResourceId ?? "", errors, replayed: Boolean(earlier) });
  const fields = Object.keys(info.returnType.getFields());
  return Object.fromEntries(fields.map((field) => [field, /userErrors$/i.test(field) ? errors : errors.length ? null : attempt.payload[field]]));
}

const hasLongList = (value) => value && typeof value === "object" && (value.length > MAX_PAGE || Object.values(value).some(hasLongList));

function fieldResolver(source, args, call, info) {
  const { fieldName, parentType } = info;
  const type = graphql.getNamedType(info.returnType);
  const isConnection = type.name.endsWith("Connection");
  for (const scopes of [parentType.name, `${parentType}.${fieldName}`, type.name.replace(/Connection$/, "")].map(scopesOf)) {
    if (!scopes.length || scopes.some(hasScope)) continue;
    const requiredAccess = `\`${scopes[0]}\` access scope.`;
    throw new graphql.GraphQLError(`Access denied for ${fieldName} field. Required access: ${requiredAccess}`, {
      extensions: { code: "ACCESS_DENIED", requiredAccess },
    });
  }
  const isPersonal = /^(Order\.(email|phone)|MailingAddress\.(name|address[12]|zip|phone))$/.test(`${parentType}.${fieldName}`);
  if (settings.customerData < (isPersonal ? 2 : Number(/^Order(Connection)?$/.test(type.name)))) {
    const denied = isPersonal ? `use the ${fieldName} field` : "access the Order object";
    throw new graphql.GraphQLError(`This app is not approved to ${denied}.`, { extensions: { code: "ACCESS_DENIED" } });
  }
  // A silent null would hide a gap in the double.
  if (source[fieldName] === undefined) throw new Error(`The double has no ${parentType}.${fieldName}`);
  if (hasLongList(args)) throw new Error(`An input array of ${fieldName} is longer than the maximum of ${MAX_PAGE}`);
  if (parentType === schema.getMutationType()) {
    call.cost += 10;
    return mutate(source[fieldName], args, call, info);
  }
  let value = typeof source[fieldName] === "function" ? source[fieldName](args) : source[fieldName];
  if (Array.isArray(value)) value = value.slice(0, args.first ?? Infinity);
  if (value && !graphql.isLeafType(type) && !["pageInfo", "edges"].includes(fieldName)) call.cost += isConnection ? 2 : (value.length ?? 1);
  return value;
}

function execute({ query, variables }, call) {
  if (!documents.has(query)) {
    const parsed = graphql.parse(query);
    const errors = graphql.validate(schema, parsed);
    if (errors.length) return { errors };
    documents.set(query, parsed);
  }
  const document = documents.get(query);
  const requestedQueryCost = requestedCost(document, variables);
  if (requestedQueryCost > MAX_COST) {
    return { errors: [{ message: `Query cost is ${requestedQueryCost}, above the limit of ${MAX_COST}`, extensions: { code: "MAX_COST_EXCEEDED" } }] };
  }
  bucket.points = Math.min(settings.bucket, bucket.points + ((Date.now() - bucket.time) * settings.restoreRate) / 1000);
  bucket.time = Date.now();
  if (bucket.isDrained) Object.assign(bucket, { points: 0, isDrained: false });
  let result = { errors: [{ message: "Throttled", extensions: { code: "THROTTLED" } }] };
  let actualQueryCost = null;
  if (requestedQueryCost > bucket.points) counts.throttled++;
  else {
    result = graphql.executeSync({ schema, document, rootValue, variableValues: variables, contextValue: call, fieldResolver });
    actualQueryCost = Math.min(call.cost, requestedQueryCost);
    bucket.points -= actualQueryCost;
    counts.points += actualQueryCost;
    const name = graphql.getOperationAST(document).name?.value;
    counts.calls[name] = (counts.calls[name] ?? 0) + 1;
  }
  const throttleStatus = { maximumAvailable: settings.bucket, currentlyAvailable: Math.floor(bucket.points), restoreRate: settings.restoreRate };
  return { ...result, extensions: { cost: { requestedQueryCost, actualQueryCost, throttleStatus } } };
}

/** @returns {[number, object] | null} status and body, or null if the answer is lost */
export function answer(token, request) {
  if (!(tokens.get(token) > Date.now())) {
    counts.unauthorized++;
    return [401, { errors: "[API] Invalid API key or access token (unrecognized login or wrong password)" }];
  }
  const call = { cost: 0, isLost: false };
  const result = execute(request, call);
  for (const error of result.errors ?? []) {
    if (!["THROTTLED", "ACCESS_DENIED"].includes(error.extensions?.code)) mistakes.add(error.message);
  }
  if (call.isLost) counts.lost++;
  return call.isLost ? null : [200, result];
}
