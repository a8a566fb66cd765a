// Shopify's published Admin schema at the connector's version, and the cost of queries. The program's first argument is the folder for install.sh.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";

export const MAX_COST = 1000;
export const MAX_PAGE = 250;

const here = fileURLToPath(new URL(".", import.meta.url));
export const CONNECTOR = resolve(process.argv[3] ?? join(here, "../../../desk/connect/src/shops/port/shopify"));
export const VERSION = readFileSync(join(CONNECTOR, "client.rs"), "utf8").match(/const VERSION: &str = "(.+)"/)[1];

const tools = resolve(process.argv[2] ?? join(here, "../../../target/shopify"));
execFileSync(join(here, "install.sh"), [tools], { stdio: "inherit" });
// Turns off the slow development checks of graphql-js.
process.env.NODE_ENV = "production";
export const graphql = createRequire(import.meta.url)(join(tools, "graphql"));

const published = JSON.parse(gunzipSync(readFileSync(join(tools, `schemas/admin_${VERSION}.json.gz`))));
export const schema = graphql.buildClientSchema(published.data, { assumeValid: true });

const scopes = new Map(published.offline_scopes.items.map((one) => [[one.typeName, one.fieldName].filter(Boolean).join("."), one.offlineScopes]));
/** Access scopes of which `Type` or `Type.field` needs one. The schema calls `write_orders` just `orders` in places. */
export const scopesOf = (name) => (scopes.get(name) ?? []).map((scope) => (/^(read|write)_/.test(scope) ? scope : `write_${scope}`));

/** @param {import("graphql").GraphQLField} field */
export const needsIdempotencyKey = (field) => /idempotency\s+key\s+is\s+required/.test(field.description);

/**
 * The documented cost: an object is 1, a mutation 10, and a connection 2 plus its page size times the cost of a node.
 * Live shops charge less for large pages, so this is an upper bound. A size in a missing variable counts as the largest.
 * @param {import("graphql").DocumentNode} document
 * @param {Record<string, unknown>} variables
 * @returns {number}
 */
export function requestedCost(document, variables = {}) {
  const operation = graphql.getOperationAST(document);
  const defaults = operation.variableDefinitions.filter((one) => one.defaultValue);
  const values = { ...Object.fromEntries(defaults.map((one) => [one.variable.name.value, graphql.valueFromASTUntyped(one.defaultValue)])), ...variables };

  function size(node, names) {
    const argument = node.arguments.find((one) => names.includes(one.name.value));
    const value = argument && (graphql.valueFromASTUntyped(argument.value, values) ?? MAX_PAGE);
    return Array.isArray(value) ? value.length : value;
  }

  function field(parent, node) {
    const name = node.name.value;
    if (!node.selectionSet || name === "pageInfo") return 0;
    const type = graphql.getNamedType(parent.getFields()[name].type);
    const children = selections(type, node);
    if (parent === schema.getMutationType()) return 10 + children;
    if (!type.name.endsWith("Connection")) return name === "edges" ? children : (size(node, ["ids"]) ?? 1) * (1 + children);
    const page = size(node, ["first", "last"]);
    if (!(page <= MAX_PAGE)) throw new graphql.GraphQLError(`${name} needs first or last, of at most ${MAX_PAGE}`, { nodes: node });
    return 2 + page * children;
  }

  function selections(parent, { selectionSet }) {
    let common = 0;
    const byType = {};
    for (const node of selectionSet.selections) {
      if (node.kind === "Field") {
        common += field(parent, node);
        continue;
      }
      const fragment = node.selectionSet ? node : document.definitions.find((one) => one.typeCondition && one.name.value === node.name.value);
      const type = schema.getType(fragment.typeCondition?.name.value ?? parent.name);
      if (graphql.isAbstractType(parent) && type !== parent) byType[type] = (byType[type] ?? 0) + selections(type, fragment);
      else common += selections(type, fragment);
    }
    return common + Math.max(0, ...Object.values(byType));
  }

  return selections(schema.getRootType(operation.operation), operation);
}
