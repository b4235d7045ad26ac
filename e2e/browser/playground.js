// The demo's playground, and the pictures of the orders that it makes.
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { Operator, nameOf } = require("./operator");

Operator.run(async (me, { inventoryPid }) => {
  await me.visit("/");
  await me.inspect("picture-overview", "6 confirmed orders", "7 succeeded, 6 failed, 0 unfinished", "0 unfinished now");
  await me.go("Playground");
  await me.inspect("playground", "inventory-service");
  await confirmed(me);
  await stuck(me);
  await compensating(me, inventoryPid);

  await me.go("Playground");
  await me.press("Order and kill payment-service");
  await me.waitsFor("OrderConfirmed");

  await me.go("Playground");
  await me.press("Pause for 10 s: inventory-service");
  assert.match(execFileSync("ps", ["-o", "stat=", "-p", String(inventoryPid)]).toString(), /^T/);
  await me.press("Kill order-service-1");
  await me.visit("/");
  await me.page.getByRole("heading", { name: /inventory-service.*UP/ }).waitFor();
});

async function place(me, card) {
  await me.go("Playground");
  await me.page.getByLabel("Test card").selectOption(card);
  await me.press("Place the order");
}

/** Waits until the text alternative of the latest saga's picture has these words. */
const drawn = (me, words) => me.page.locator(`svg.steps[aria-label*="${words}"]`).first().waitFor();

/** The latest saga's picture is whole on a laptop's first screen. */
async function drawnOnFirstScreen(me) {
  const bottom = await me.page.evaluate(() => scrollY + document.querySelector("svg.steps").getBoundingClientRect().bottom);
  assert.ok(bottom > 0 && bottom <= 600, `the saga's picture ends at ${bottom} px`);
}

async function confirmed(me) {
  await place(me, "Charged, but the response is lost");
  await me.waitsFor("OrderConfirmed");
  await drawn(me, "commit-stock, the pivot: done. confirm-order: done");
  await drawnOnFirstScreen(me);
  await me.waitsFor("PaymentCharged");
  await me.focus("PaymentCharged");
  await me.page.keyboard.press("Enter");
  await me.inspect("picture-confirmed", '"amountMinor": "890"', "ce_source\n//tercet/payment", "ce_commandid");
  assert.match(await me.page.locator(".lane").last().textContent(), /card processor[^]*confirm · /);
}

async function stuck(me) {
  await me.go("Playground");
  await me.press("Make a saga stuck");
  const page = me.page.url();
  await drawn(me, "reserve-stock: done; its undo: to come. charge-payment: done; its undo: stuck");
  await drawnOnFirstScreen(me);
  await me.waitsFor("RefundRefused");
  await me.inspect("picture-stuck", "What to do", "Settle it with the card processor");
  await me.visit("/orders?state=pending");
  assert.deepEqual(await me.page.locator("tbody a").allTextContents(), [nameOf(page)]);
  await me.inspect("orders-pending", "tercet order list --state");

  await me.go("Playground");
  await me.press("Allow the refunds");
  assert.equal(me.page.url(), page);
  await me.waitsFor("the card processor allows the refund now");
  await drawn(me, "reserve-stock: done; its undo: done. charge-payment: done; its undo: done");

  await me.go("Playground");
  await me.press("Allow the refunds");
  await me.reads("make a saga stuck first");
}

/** inventory-service is stopped for longer than the step's budget. An open event stays open while the page updates. */
async function compensating(me, inventoryPid) {
  process.kill(inventoryPid, "SIGSTOP");
  try {
    await place(me, "Approved");
    await drawn(me, "reserve-stock: unknown; its undo: running. charge-payment: not run");
    await me.inspect("picture-compensating", "COMPENSATING", "retries");
    await me.waitsFor("OrderPlaced");
    await me.focus("OrderPlaced");
    await me.page.keyboard.press("Enter");
  } finally {
    process.kill(inventoryPid, "SIGCONT");
  }
  await me.waitsFor("OrderCancelled");
  await me.reads('"customerId": "demo-playground"');
}
