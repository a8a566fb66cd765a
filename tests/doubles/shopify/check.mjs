// node tests/doubles/shopify/check.mjs [TOOLS [CONNECTOR]]: validates the connector's operations against Shopify's schema.
// Deprecated fields, missing idempotency keys, unread user errors and excessive costs fail too.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { CONNECTOR, graphql, MAX_COST, needsIdempotencyKey, requestedCost, schema, VERSION } from "./schema.mjs";

const mutationRule = (context) => ({
  Field(node) {
    if (context.getParentType() !== schema.getMutationType() || !context.getFieldDef()) return;
    const report = (text) => context.reportError(new graphql.GraphQLError(`${node.name.value} ${text}`, { nodes: node }));
    const hasKey = node.directives.some((one) => one.name.value === "idempotent");
    if (!hasKey && needsIdempotencyKey(context.getFieldDef())) report("needs @idempotent");
    if (hasKey && !context.getFieldDef().description.includes("@idempotent")) report("does not support @idempotent");
    if (!node.selectionSet?.selections.some((one) => /userErrors$/i.test(one.name?.value))) report("ignores its user errors");
  },
});

/** @returns {{cost?: number, problems: string[]}} */
function inspect(text) {
  try {
    const document = graphql.parse(text);
    if (!graphql.getOperationAST(document)) return { problems: ["a file holds exactly one operation"] };
    const errors = graphql.validate(schema, document, [...graphql.specifiedRules, graphql.NoDeprecatedCustomRule, mutationRule]);
    if (errors.length) return { problems: errors.map((error) => `line ${error.locations[0].line}: ${error.message}`) };
    // A comment such as `# At most 50 ids` bounds a list that the caller passes. The double enforces the limit on real calls.
    const bounds = [...text.matchAll(/#.*at most (\d+) (\w+)/gi)].map(([, count, name]) => [name, Number(count)]);
    const cost = requestedCost(document, Object.fromEntries(bounds));
    return { cost, problems: cost > MAX_COST ? [`costs ${cost}, above ${MAX_COST}`] : [] };
  } catch (error) {
    return { problems: [error.message] };
  }
}

// The check itself must notice each kind of mistake.
for (const [text, expected] of [
  ["{ shop { nickname } }", /Cannot query field/],
  ['{ order(id: "1") { totalPrice } }', /deprecated/],
  ["{ orders { nodes { id } } }", /needs first or last/],
  ["{ orders(first: 50) { nodes { lineItems(first: 50) { nodes { id } } } } }", /costs 2652/],
  ['mutation { refundCreate(input: { orderId: "1" }) { refund { id } } }', /needs @idempotent.*ignores its user errors/],
]) {
  assert.match(inspect(text).problems.join(), expected);
}

const files = readdirSync(CONNECTOR, { recursive: true }).filter((name) => name.endsWith(".graphql")).sort();
assert.notEqual(files.length, 0, `${CONNECTOR} has no operations`);
for (const file of files) {
  const { cost, problems } = inspect(readFileSync(join(CONNECTOR, file), "utf8"));
  console.log(problems.length ? [`WRONG ${file}`, ...problems].join("\n        ") : `ok    ${file} costs at most ${cost}`);
  if (problems.length) process.exitCode = 1;
}
console.log(`${files.length} operations checked against the Admin schema ${VERSION}`);
