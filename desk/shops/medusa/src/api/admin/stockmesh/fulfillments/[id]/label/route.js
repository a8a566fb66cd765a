// Gives a shipment the tracking number that it lacks, which Medusa's own API can't. Medusa checks the key of every request under /admin.

/**
 * @param {{ params: { id: string }, body?: Record<string, unknown>, scope: { resolve(name: string): any } }} request
 * @param {{ status(code: number): { json(body: object): void } }} response
 */
exports.POST = async ({ params, body, scope }, response) => {
  const { tracking_number, tracking_url } = body ?? {};
  if (typeof tracking_number !== "string" || !tracking_number || typeof tracking_url !== "string") {
    return response.status(400).json({ type: "invalid_data", message: "tracking_number and tracking_url must be texts" });
  }
  const fulfillments = scope.resolve("fulfillment");
  const { labels } = await fulfillments.retrieveFulfillment(params.id, { relations: ["labels"] });
  // An update replaces all labels, also one that staff have added meanwhile.
  if (labels.length === 0) {
    await fulfillments.updateFulfillment(params.id, { labels: [{ tracking_number, tracking_url, label_url: "" }] });
  }
  return response.status(200).json({ id: params.id });
};
