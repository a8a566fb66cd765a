// `.ci/run lint` installs these packages into a temporary folder, and names it in NODE_PATH.
const { recommended } = require("@eslint/js").configs;
const globals = require("globals");

const runByNode = [".ci/**", "tests/**", "desk/shops/**"];

module.exports = [
  recommended,
  { ignores: runByNode, languageOptions: { globals: { ...globals.browser, ...globals.serviceworker } } },
  { files: runByNode.map((folder) => `${folder}/*.{js,cjs}`), languageOptions: { sourceType: "commonjs" } },
  { files: runByNode, languageOptions: { globals: globals.node } },
];
