// The double's settings, ids, paging and search syntax.

export const DOMAIN = "example.myshopify.com";
export const APP = { id: "test-client", secret: "test-client-secret" };

/** Changed by `/control/set`. Shares run from 0 to 1. */
export const settings = {
  scopes: ["write_orders", "read_all_orders", "write_order_edits", "write_merchant_managed_fulfillment_orders", "read_locations", "write_inventory",
    "write_products", "read_returns"],
  // Protected customer data that the app may read. 0: none, as for a new app; 1: orders; 2: also names, addresses, email and phone.
  customerData: 2,
  // The app belongs to another organisation than the shop.
  isForeignApp: false,
  tokenSeconds: 86399,
  // Cost points, and points per second, of the Standard plan.
  bucket: 2000,
  restoreRate: 100,
  latencyMs: 0,
  indexLagMs: 1500,
  jobMs: 1000,
  seed: 1,
  webhookDelayMs: 500,
  dropShare: 0.15,
  repeatShare: 0.3,
  // Privacy webhooks go to the address in the app's configuration: the API can't subscribe to them.
  complianceUrl: "",
  // Shopify answers for a retired version with the oldest one that it supports.
  servedVersion: "",
  down: false,
  // Mutations whose next success is not answered. An order has a list of its own.
  loseAnswers: [],
};

/** A refusal inside a successful answer. */
export class UserError extends Error {
  constructor(message, field = null, code = null) {
    super(message);
    this.errors = [{ message, field, code }];
  }
}

/** @returns {never} */
export function refuse(message, field, code) {
  throw new UserError(message, field, code);
}

/** @type {Map<string, object>} */
export const objects = new Map();
// Real ids exceed 32 bits.
let lastId = 5_000_000_000_000;

/** Gives an object its id. A field is a value, or a function of its GraphQL arguments. */
export function create(type, fields, number = ++lastId) {
  Object.assign(fields, { __typename: type, id: `gid://shopify/${type}/${number}`, legacyResourceId: String(number) });
  objects.set(fields.id, fields);
  return fields;
}

export function find(type, id) {
  if (!id.startsWith(`gid://shopify/${type}/`)) throw new Error(`Invalid global id '${id}'`);
  return objects.get(id) ?? null;
}

export const all = (type) => [...objects.values()].filter((one) => one.__typename === type);
export const restId = (object) => Number(object.legacyResourceId);
export const sum = (list, value) => list.reduce((total, one) => total + value(one), 0);
/** Shopify's times have whole seconds. */
export const now = () => new Date().toISOString().replace(/\.\d+/, "");
export const hasScope = (scope) => settings.scopes.includes(scope) || settings.scopes.includes(scope.replace(/^read_/, "write_"));

/** One page of a connection. A cursor holds a sort key, so rows that change can move across it. */
export function page(rows, { first, last, after, before, reverse }, key = (row) => row.id ?? String(rows.indexOf(row)).padStart(9)) {
  if (last || before) throw new Error("The double only pages forwards");
  const follows = (one, other) => (reverse ? one < other : one > other);
  const rest = rows.filter((row) => !after || follows(key(row), atob(after))).sort((one, other) => (follows(key(one), key(other)) ? 1 : -1));
  const nodes = rest.slice(0, first);
  const edges = nodes.map((node) => ({ node, cursor: btoa(key(node)) }));
  return { nodes, edges, pageInfo: { hasNextPage: rest.length > first, endCursor: edges.at(-1)?.cursor ?? null } };
}

/**
 * Filters by terms such as `sku:"A" OR updated_at:>='2026-01-01T00:00:00Z'`. In Shopify's syntax, OR binds more tightly than AND.
 * @param {Record<string, (row: object) => string>} filters
 */
export function search(rows, query, filters) {
  const groups = [];
  const term = /(OR\s+|AND\s+)?(\w+):([<>]=?)?(?:"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([^\s:()]+))/g;
  if (query?.replace(term, "").trim()) throw new Error(`Invalid search: ${query}`);
  for (const [, connective, name, comparison = "=", ...values] of query?.matchAll(term) ?? []) {
    if (!filters[name]) throw new Error(`The double has no filter ${name}`);
    const read = name.endsWith("_at") ? Date.parse : (text) => text?.toLowerCase();
    const wanted = read(values.join("").replace(/\\(.)/g, "$1"));
    if (!connective?.startsWith("OR")) groups.push([]);
    groups.at(-1).push((row) => {
      const value = read(filters[name](row));
      return comparison.includes(value === wanted ? "=" : value < wanted ? "<" : ">");
    });
  }
  return rows.filter((row) => groups.every((group) => group.some((matches) => matches(row))));
}
