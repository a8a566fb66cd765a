// node tests/doubles/shopify/double.mjs [TOOLS]: a Shopify shop in memory, written from Shopify's schema and documentation.
// Prints its address, and runs until its standard input closes. control.mjs lists the actions of customers and staff.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { answer, grant, mistakes } from "./admin.mjs";
import { APP, DOMAIN, settings, UserError } from "./common.mjs";
import { control } from "./control.mjs";
import { VERSION } from "./schema.mjs";

async function route(request) {
  const body = await text(request);
  const action = request.url.match(/^\/control\/(\w+)$/)?.[1];
  if (Object.hasOwn(control, action)) return [200, (await control[action](JSON.parse(body || "{}"))) ?? {}];
  await sleep(settings.latencyMs);
  if (settings.down) return [503, { errors: "Service Unavailable" }];
  const isJson = request.headers["content-type"]?.startsWith("application/json");
  if (request.url === "/admin/oauth/access_token") return grant(isJson ? JSON.parse(body) : Object.fromEntries(new URLSearchParams(body)));
  if (isJson && request.url === `/admin/api/${VERSION}/graphql.json`) return answer(request.headers["x-shopify-access-token"], JSON.parse(body));
  throw new Error(`Not found: ${request.method} ${request.url}`);
}

const server = createServer(async (request, response) => {
  const result = await route(request).catch((error) => {
    if (!(error instanceof UserError) && request.complete) mistakes.add(error.stack);
    return [400, { errors: error.message }];
  });
  if (!result) return response.destroy();
  response.writeHead(result[0], { "content-type": "application/json", "x-shopify-api-version": settings.servedVersion || VERSION });
  // Shopify writes these two as floats.
  response.end(JSON.stringify(result[1]).replace(/("maximumAvailable":\d+)(,"currentlyAvailable":-?\d+,"restoreRate":\d+)/, "$1.0$2.0"));
});
server.keepAliveTimeout = 0;
server.listen(0, "127.0.0.1", () => {
  console.log(JSON.stringify({ url: `http://127.0.0.1:${server.address().port}`, address: DOMAIN, client_id: APP.id, client_secret: APP.secret }));
});
process.stdin.on("end", () => process.exit()).resume();
