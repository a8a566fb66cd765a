// Products and variants. As in Shopify, SKUs need not be unique, and searches find a new variant only after a while.
import { all, create, find, now, page, refuse, restId, search, settings } from "./common.mjs";
import { activate, createItem, locations } from "./inventory.mjs";
import { publish } from "./webhooks.mjs";

const variantsOf = (product) => all("ProductVariant").filter((one) => one.product === product);
const productOf = (id) => find("Product", id) ?? refuse("Product does not exist", ["productId"], "PRODUCT_DOES_NOT_EXIST");
const withHandle = (handle) => all("Product").find((one) => one.handle === handle) ?? null;
const titleOf = (options, { optionValues }) => options.map(({ name }) => optionValues.find((one) => one.optionName === name)?.name).join(" / ");
export const variantWith = (sku) => all("ProductVariant").find((one) => one.sku === sku) ?? refuse(`There is no variant ${sku}`);

function announce(topic, product) {
  publish(topic, { id: restId(product), admin_graphql_api_id: product.id, title: product.title });
  return { product };
}

function checkOptions(options, inputs, existing) {
  const titles = new Set(existing.map((one) => one.title));
  inputs.forEach((input, index) => {
    const field = ["variants", String(index)];
    const names = (input.optionValues ?? []).filter((one) => one.name).map((one) => one.optionName);
    if (String(names.sort()) !== String(options.map((one) => one.name).sort())) refuse("A variant needs one value for each option", field);
    if (titles.has(titleOf(options, input))) refuse(`The variant '${titleOf(options, input)}' already exists.`, field);
    titles.add(titleOf(options, input));
  });
}

function updateVariant(variant, { inventoryItem, ...input }) {
  Object.assign(variant.inventoryItem, inventoryItem);
  Object.assign(variant, input, { sku: inventoryItem?.sku ?? input.sku ?? variant.sku, price: Number(input.price ?? variant.price).toFixed(2) });
  variant.title = titleOf(variant.product.options, variant);
}

function createVariant(product, input) {
  const variant = create("ProductVariant", { createdAt: now(),
    product, sku: null, barcode: null, price: 0, inventoryPolicy: "DENY", inventoryItem: createItem(), indexedMs: Date.now() + settings.indexLagMs,
    displayName: () => `${product.title} - ${variant.title}`,
  });
  activate(variant.inventoryItem, locations[0]);
  updateVariant(variant, input);
}

export const roots = {
  productByIdentifier: ({ identifier: { id, handle } }) => (id ? find("Product", id) : withHandle(handle)),

  productVariants(args) {
    const visible = all("ProductVariant").filter((one) => !args.query || one.indexedMs <= Date.now());
    return page(search(visible, args.query, { sku: (one) => one.sku, product_id: (one) => one.product.legacyResourceId }), args);
  },

  productSet({ identifier, input: { variants = [], productOptions: options = [], metafields = [], files = [], ...input } }) {
    if (identifier || input.id) throw new Error("The double's productSet only creates");
    if (!input.title?.trim()) refuse("Title can't be blank", ["input", "title"], "INVALID_PRODUCT");
    if (!options.length) refuse("Product options input is required", ["input", "productOptions"], "PRODUCT_OPTIONS_INPUT_MISSING");
    if (options.length > 3) refuse("Can only specify a maximum of 3 options", ["input", "productOptions"], "OPTIONS_OVER_LIMIT");
    const handle = input.handle?.toLowerCase().replace(/[^\p{L}\p{N}_]+/gu, "-").replace(/^-|-$/g, "");
    if (handle && withHandle(handle)) refuse(`Handle '${handle}' already in use`, ["input", "handle"], "HANDLE_NOT_UNIQUE");
    checkOptions(options, variants, []);
    const product = create("Product", {
      descriptionHtml: "", vendor: "Example Homeware", status: "ACTIVE", ...input, handle, options, mediaCount: { count: files.length },
      metafield: ({ namespace, key }) => metafields.find((one) => one.namespace === namespace && one.key === key) ?? null,
      variants: (args) => page(variantsOf(product), args),
    });
    for (const variant of variants) createVariant(product, variant);
    return announce("products/create", product);
  },

  productUpdate({ product: input, media }) {
    const product = Object.assign(productOf(input.id), input);
    product.mediaCount.count += media?.length ?? 0;
    return announce("products/update", product);
  },

  productVariantsBulkCreate({ productId, variants }) {
    const product = productOf(productId);
    checkOptions(product.options, variants, variantsOf(product));
    for (const variant of variants) createVariant(product, variant);
    return announce("products/update", product);
  },

  productVariantsBulkUpdate({ productId, variants }) {
    const product = productOf(productId);
    if (variants.some(({ id }) => find("ProductVariant", id)?.product !== product)) {
      refuse("Product variant does not exist", ["variants"], "PRODUCT_VARIANT_DOES_NOT_EXIST");
    }
    checkOptions(product.options, variants.filter((one) => one.optionValues), []);
    for (const input of variants) updateVariant(find("ProductVariant", input.id), input);
    return announce("products/update", product);
  },
};
