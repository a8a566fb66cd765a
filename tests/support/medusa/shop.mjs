// Fills an empty Medusa shop for tests: one country with VAT, one warehouse, a discount, a gift card, and an item for each argument. The last item
// has a shipping profile and a way of delivery of its own. Prints the keys by which programs reach the shop as JSON.
import flows from "@medusajs/medusa/core-flows";

const PRICE = 9;

export default async function fill({ container, args }) {
  const run = async (name, input) => (await flows[`${name}Workflow`](container).run({ input })).result;
  const link = container.resolve("link");

  const [channel] = await run("createSalesChannels", { salesChannelsData: [{ name: "Web" }] });
  const [region] = await run("createRegions", {
    regions: [
      {
        name: "United Kingdom",
        currency_code: "gbp",
        countries: ["gb"],
        payment_providers: ["pp_system_default", "pp_card"],
        automatic_taxes: true,
        is_tax_inclusive: true,
      },
    ],
  });
  await run("createPricePreferences", [{ attribute: "currency_code", value: "gbp", is_tax_inclusive: true }]);
  const rate = { name: "VAT", code: "VAT", rate: 20 };
  await run("createTaxRegions", [{ country_code: "gb", provider_id: "tp_system", default_tax_rate: rate }]);
  const [location] = await run("createStockLocations", {
    locations: [{ name: "Stockmesh", address: { address_1: "1 Dock Road", city: "Birmingham", country_code: "GB" } }],
  });
  await run("linkSalesChannelsToStockLocation", { id: location.id, add: [channel.id] });
  await link.create({ stock_location: { stock_location_id: location.id }, fulfillment: { fulfillment_provider_id: "manual_manual" } });

  const profiles = await run("createShippingProfiles", { data: ["Standard", "Bulky"].map((name) => ({ name, type: "default" })) });
  const zones = [{ name: "United Kingdom", geo_zones: [{ type: "country", country_code: "gb" }] }];
  const set = await container.resolve("fulfillment").createFulfillmentSets({ name: "Delivery", type: "shipping", service_zones: zones });
  await link.create({ stock_location: { stock_location_id: location.id }, fulfillment: { fulfillment_set_id: set.id } });
  const deliveries = await run(
    "createShippingOptions",
    profiles.map(({ id, name }) => ({
      name,
      price_type: "flat",
      provider_id: "manual_manual",
      service_zone_id: set.service_zones[0].id,
      shipping_profile_id: id,
      type: { label: name, description: "Two days", code: name },
      prices: [{ currency_code: "gbp", amount: 3.95 }],
    })),
  );

  // A product without a shipping profile or inventory is not shipped.
  const product = (sku, profile) => ({
    title: sku,
    status: "published",
    shipping_profile_id: profile?.id,
    options: [{ title: "Kind", values: ["One"] }],
    variants: [{ title: "One", sku, manage_inventory: Boolean(profile), options: { Kind: "One" }, prices: [{ currency_code: "gbp", amount: PRICE }] }],
    sales_channels: [{ id: channel.id }],
  });
  const goods = args.map((sku) => product(sku, profiles[sku === args.at(-1) ? 1 : 0]));
  const products = await run("createProducts", { products: [...goods, product("GIFT-CARD")] });
  const tenth = { type: "percentage", target_type: "items", allocation: "across", value: 10, currency_code: "gbp" };
  await run("createPromotions", { promotionsData: [{ code: "TENTH", type: "standard", status: "active", application_method: tenth }] });

  const keys = await run("createApiKeys", {
    api_keys: [
      { title: "Shop", type: "publishable", created_by: "" },
      { title: "Stockmesh", type: "secret", created_by: "" },
    ],
  });
  const key = (type) => keys.find((one) => one.type === type);
  await run("linkSalesChannelsToApiKey", { id: key("publishable").id, add: [channel.id] });
  const variants = Object.fromEntries(products.map((product) => [product.title, product.variants[0].id]));
  const made = {
    publishable: key("publishable").token,
    secret: key("secret").token,
    region: region.id,
    location: location.id,
    deliveries: Object.fromEntries(deliveries.map(({ id, name }) => [name, id])),
    channel: channel.id,
    profile: profiles[0].id,
    variants,
  };
  console.log(`FILLED ${JSON.stringify(made)}`);
}
