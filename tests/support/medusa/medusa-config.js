// A Medusa shop for tests: no admin pages, no Redis, a provider for cards, and the module that reserves at a Stockmesh desk.
const { defineConfig } = require("@medusajs/framework/utils");

const { DATABASE_URL, STOCKMESH_URL, STOCKMESH_KEY, STOCKMESH_UNREACHABLE } = process.env;
const options = { url: STOCKMESH_URL, key: STOCKMESH_KEY, channel: "web", unreachable: STOCKMESH_UNREACHABLE };
const cors = { storeCors: "", adminCors: "", authCors: "" };

module.exports = defineConfig({
  admin: { disable: true },
  modules: [{ resolve: "@medusajs/medusa/payment", options: { providers: [{ resolve: `${__dirname}/card` }] } }],
  plugins: [{ resolve: "stockmesh-medusa", options }],
  projectConfig: { databaseUrl: DATABASE_URL, http: { ...cors, jwtSecret: "only for tests", cookieSecret: "only for tests" } },
});
