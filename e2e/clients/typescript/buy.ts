// Buys a mug with the client that openapi-generator has generated.
import { Configuration, ErrorResponseFromJSON, OrderServiceApi, ResponseError } from "./client";

async function main(basePath: string): Promise<void> {
  const api = new OrderServiceApi(new Configuration({ basePath }));
  const lines = [{ sku: "MUG-STONE", quantity: "1" }];
  const placeOrderRequest = { customerId: "typescript", currency: "EUR", paymentMethod: "pm_card_visa", lines, waitSeconds: 8 };
  let order = (await api.placeOrder({ idempotencyKey: "typescript", placeOrderRequest })).order!;
  const orderId = order.orderId!;
  while (order.state === "STATE_PENDING") order = (await api.getOrder({ orderId, waitSeconds: 8 })).order!;
  const events = (await api.watchOrder({ orderId })).split("STATE_CONFIRMED").length - 1;
  await api.getOrder({ orderId: "none" }).catch(async (refusal: ResponseError) => {
    const { error } = ErrorResponseFromJSON(await refusal.response.json());
    console.log(order.state, order.totalMinor, String(events), error.reason);
  });
}

void main(process.argv[2]);
