// Three visitors of examples/storefront with a publishable key. e2e/tests/it/storefront.rs checks their money and stock.
const assert = require("node:assert/strict");
const { Operator } = require("./operator");

const click = ({ page }, name) => page.getByRole("button", { name }).click();

Operator.run(async (stranger, scene, open) => {
  const call = async (path, form) => {
    const request = { method: form ? "POST" : "GET", headers: { authorization: "Bearer sk_test_browser" } };
    const response = await fetch(`${scene.gateway}/${path}`, { ...request, body: form && new URLSearchParams(form) });
    assert.equal(response.status, 200, path);
    return response.json();
  };

  async function buy(sku, number) {
    const it = await open();
    // The request never leaves the browser.
    await it.page.route("https://js.stripe.com/**", (route) => route.fulfill({ path: `${__dirname}/stripe-stand-in.js` }));
    await it.page.exposeFunction("token", async (payment_method, amount) => {
      assert.equal(amount, 2490);
      return (await call("v1/test_helpers/confirmation_tokens", { payment_method })).id;
    });
    await it.page.exposeFunction("authenticate", async (secret, result) => {
      const intent = await call(`v1/payment_intents/${secret.split("_secret_")[0]}`);
      assert.deepEqual([intent.client_secret, intent.next_action.type], [secret, "use_stripe_sdk"]);
      await call(`sim/authenticate/${intent.metadata.payment_id}?result=${result}`, {});
    });
    await it.page.addInitScript(() => { window.simulator = window; });
    await it.visit("/");
    await it.page.getByLabel(sku).fill("2");
    await click(it, "Pay €24.90");
    await it.waitsFor("Your card number is incomplete.");
    await it.page.getByLabel("Card number").fill(number);
    assert.ok(!await it.page.getByText("Test card").first().isVisible());
    if (sku === "PLAIN") await it.inspect("storefront-element", "Pay €24.90");
    await click(it, "Pay €24.90");
    await it.page.waitForURL(/order=/);
    return it;
  }

  const plain = await buy("PLAIN", "4242424242424242");
  await plain.waitsFor("Your order is confirmed");

  // A reload brings the bank's dialog back, and nobody else gets its secret.
  const passed = await buy("APPROVED", "4000000000003220");
  await passed.page.getByRole("dialog").waitFor();
  await passed.page.reload();
  await stranger.page.request.get("/");
  const reference = new URL(passed.page.url()).searchParams.get("order");
  assert.equal((await stranger.page.request.get(`/orders/${reference}/secret`)).status(), 404);
  await click(passed, "Approve");
  await passed.waitsFor("Your order is confirmed");

  const failed = await buy("REJECTED", "4000000000003220");
  await click(failed, "Reject");
  await failed.waitsFor("Your order is cancelled");
  for (const it of [plain, passed, failed]) assert.deepEqual(it.errors, []);

  // A page without the shop's code: the browser alone must stop reconnecting to a finished order.
  await stranger.page.goto(`${scene.api}/healthz`);
  const messages = await stranger.page.evaluate(async () => {
    const { orders } = await (await fetch("/v1/orders?state=confirmed")).json();
    const [events, seen] = [new EventSource(`/v1/orders/${orders[0].orderId}:watch`), []];
    events.onmessage = ({ data }) => seen.push(JSON.parse(data).order.state);
    await new Promise((resolve) => { events.onerror = () => (events.readyState === EventSource.CLOSED || seen.length > 1) && resolve(); });
    return seen;
  });
  assert.deepEqual(messages, ["STATE_CONFIRMED"]);
});
