// Five visitors of examples/storefront. e2e/tests/it/storefront.rs checks their money and stock.
const assert = require("node:assert/strict");
const { Operator } = require("./operator");

const click = ({ page }, name, options) => page.getByRole("button", { name }).click(options);
const toBank = ({ page }) => page.getByRole("link", { name: "Continue to your bank" }).click();

Operator.run(async (stranger, scene, open) => {
  async function buy(sku, pay = (it) => click(it, "Pay €24.90")) {
    const it = await open();
    await it.visit("/");
    await it.page.getByLabel(sku).fill("2");
    await pay(it);
    await it.page.waitForURL(/order=/);
    it.order = new URL(it.page.url());
    await toBank(it);
    await it.waitsFor("Is this your payment?");
    return it;
  }

  // An outdated price, and a name with markup.
  const products = [{ sku: "PASSED", name: "<img src=x>", currency: "EUR", unitPriceMinor: "100" }];
  await stranger.page.route("**/products", (it) => it.fulfill({ json: { products, currency: "EUR", shippingMinor: 490 } }), { times: 1 });
  await stranger.visit("/");
  await stranger.page.getByLabel("<img src=x>").fill("2");
  await click(stranger, "Pay €6.90");
  await stranger.waitsFor("A price has changed");

  await retiredProduct(await open());

  const abandoned = await buy("ABANDONED");
  await abandoned.page.goBack();
  await abandoned.waitsFor("No money has been taken yet");
  for (const part of ["events", "challenge", "return"]) {
    const path = `/orders/${abandoned.order.searchParams.get("order")}/${part}`;
    assert.equal((await stranger.page.request.get(path)).status(), 404, path);
  }

  const passed = await buy("PASSED");
  await click(passed, "Approve");
  await passed.waitsFor("Your order is confirmed");
  assert.equal(passed.page.url(), passed.order.href);
  await passed.waitsFor("is on its way");
  await click(passed, "Return one PASSED");
  await passed.waitsFor("Refunded");
  await passed.reads("Refunded\n€10.00");
  assert.equal((await stranger.page.request.post("/webhook", { data: { type: "unsigned" } })).status(), 401);

  const failed = await buy("FAILED");
  await click(failed, "Reject");
  await failed.waitsFor("Your order is cancelled");
  await failed.inspect("storefront-failed", "Your bank could not confirm", "No money was taken");
  const sent = await failed.page.request.get(`/orders/${failed.order.searchParams.get("order")}`);
  assert.doesNotMatch(await sent.text(), /stage|message|sagaId|3-D Secure/);
  await failed.press("Back to your basket");
  await failed.waitsFor("2 × FAILED");
  assert.ok(await failed.page.getByLabel("SOLD-OUT").isDisabled());

  // The bank gets the answer, and the browser never returns to the shop.
  const closed = await buy("TAB-CLOSED");
  await closed.page.route("**/sim/challenge/*", async (route) => {
    await route.fetch({ maxRedirects: 0 });
    await route.fulfill({ contentType: "text/plain", body: "answered" });
  });
  await click(closed, "Approve");
  await closed.waitsFor("answered");
  await closed.page.close();

  const twice = await buy("DOUBLE-CLICK", async (it) => {
    const held = [];
    await it.page.route("**/orders", (route) => { if (held.push(route) === 2) held.forEach((it) => it.continue()); });
    await click(it, "Pay €24.90", { clickCount: 2 });
  });
  await click(twice, "Approve");
  await twice.waitsFor("Your order is confirmed");

  await stranger.inspect("storefront-basket", "Pay €24.90");
  await passed.inspect("storefront-order", "2 × PASSED", "Total\n€24.90");
  await passed.page.route("**/orders/WEB-*", async (route) => {
    const order = await (await route.fetch()).json();
    await route.fulfill({ json: { ...order, withdrawnMinor: "200", isReturnRefused: true } });
  });
  await passed.waitsFor("Your return was not possible");
  await passed.reads("Refunded by our staff, or disputed\n€2.00");
  await stranger.visit("/?order=WEB-unknown");
  await stranger.waitsFor("We cannot find this order");
  await passed.press("Back to the shop");
  await passed.waitsFor("Choose a product first");
  assert.doesNotMatch(await passed.page.locator("#basket").innerText(), /Pay|Shipping|Total/);
  await abandoned.waitsFor("Your order is cancelled");
});

/** The page still offers a product that the shop no longer has. */
async function retiredProduct(it) {
  const products = [{ sku: "RETIRED", name: "Old vase", currency: "EUR", unitPriceMinor: "100" }];
  await it.page.route("**/products", (route) => route.fulfill({ json: { products, currency: "EUR", shippingMinor: 490 } }), { times: 1 });
  await it.visit("/");
  await it.page.getByLabel("Old vase").fill("1");
  await click(it, "Pay €5.90");
  await it.waitsFor("removed from your basket: Old vase");
  assert.doesNotMatch(await it.page.evaluate(() => localStorage.basket), /RETIRED/);
}
