// Keeps the units of a cart while its customer pays, and names the reservation in the metadata of the order, which the desk makes an order of the network
// with these units.
//
// Medusa takes one handler for each hook. A shop that has handlers of its own calls `reserve`, `release` and `name` in them.

const { ContainerRegistrationKeys, Modules } = require("@medusajs/framework/utils");
const { StepResponse } = require("@medusajs/framework/workflows-sdk");
const { completeCartWorkflow } = require("@medusajs/medusa/core-flows");

/** Metadata that the desk reads. */
const RESERVATION = "stockmesh_reservation";

/**
 * Before the order is made.
 *
 * @param {{ cart: Record<string, any> }} input
 * @param {{ container: any }} context
 */
async function reserve({ cart }, { container }) {
  // A repeat of a cart that was completed gives its order.
  const name = cart.completed_at ? undefined : await container.resolve("stockmesh").reserve(cart);
  return new StepResponse(name, name && { cart: cart.id, name });
}

/**
 * When the order was not made after all.
 *
 * @param {{ cart: string, name: string } | undefined} reserved
 * @param {{ container: any }} context
 */
async function release(reserved, { container }) {
  if (reserved) {
    const reservations = container.resolve("stockmesh");
    reservations.take(reserved.cart);
    await reservations.release(reserved.name);
  }
}

/**
 * Before the payment: the desk takes no order that is not paid, so that none comes there without the name.
 *
 * @param {{ input: { id: string } }} input
 * @param {{ container: any }} context
 */
async function name({ input }, { container }) {
  const reservation = container.resolve("stockmesh").take(input.id);
  if (!reservation) {
    return;
  }
  const query = container.resolve(ContainerRegistrationKeys.QUERY);
  const found = await query.graph({ entity: "order_cart", fields: ["order_id", "order.metadata"], filters: { cart_id: input.id } });
  const { order_id: id, order } = found.data[0];
  await container.resolve(Modules.ORDER).updateOrders(id, { metadata: { ...order?.metadata, [RESERVATION]: reservation } });
}

completeCartWorkflow.hooks.validate(reserve, release);
completeCartWorkflow.hooks.beforePaymentAuthorization(name);

module.exports = { reserve, release, name };
