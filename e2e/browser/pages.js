// Every page and every action. tests/it/console/pages.rs makes the scene, and checks the audit log afterwards.
const assert = require("node:assert/strict");
const { Operator, nameOf } = require("./operator");

const DONE = "Done, and recorded";

Operator.run(async (me, scene, open) => {
  await lists(me, scene);
  await sagas(me, scene, await open());
  await moneyAndStock(me, scene);
  await afterTheSale(me, scene);
  await products(me, scene, await open());
  await messages(me, scene);
  await bulkJobs(me, scene);
  await withoutJavaScript(await open({ javaScriptEnabled: false }));

  await me.go("Bulk jobs");
  await me.press("Rebuild the order history");
  await me.confirm("Rebuild the order history", "yes");
  await me.inspect("rebuild-not-confirmed", "the confirmation does not match");
  await me.confirm("Rebuild the order history", "rebuild");
  await me.reads(DONE);
  await me.go("Audit log");
  await me.inspect("audit-log", scene.hostile, "on hand: 500 → 498");
  await pagesThroughTheAuditLog(me);
});

async function lists(me, { hostile, confirmed, ids }) {
  await me.visit("/");
  await me.waitsFor("Consumer lag");
  await me.inspect("overview", "44.50 EUR\n5 confirmed orders", "Stuck sagas\n5", "Dead letters\n3", "Quarantined events\n2");
  await me.press("Unknown payments");
  await me.inspect("payments", "OUTCOME UNKNOWN");
  assert.doesNotMatch(await me.text(), /CHARGED/);
  await me.go("Orders");
  await me.inspect("orders", "Card declined");
  assert.doesNotMatch(await me.text(), /[A-Z]_[A-Z]|Rebuild/);
  await me.type("Order, customer", hostile);
  await me.press("Filter");
  await me.press(nameOf(confirmed));
  await me.inspect("order", hostile, "CONFIRMED", "Green tea, 100 g", "PaymentCharged", "saga completed", "Trace");
  await me.visit("/playground", 404);
  for (const [id, shown] of ids) {
    await me.search(id);
    await me.reads(shown);
  }
  await me.search(hostile);
  await me.inspect("search-customer", "CONFIRMED", "tercet order list --search");
  await me.search(`${hostile}?`);
  await me.inspect("search", "no service has this id", hostile);
  await me.visit("/nothing", 404);
  await me.inspect("not-found", "no page at this address");
}

async function sagas(me, { hostile, stuck, waiting }, other) {
  await me.go("Sagas");
  await me.type("Older than", hostile);
  await me.press("Filter");
  await me.reads("write a number and its unit");
  await me.press("Reset");
  await me.press(hostile);
  await me.inspect("sagas", hostile, "oldest first");
  await me.press(stuck[0]);
  await me.inspect("order-stuck", "STUCK PENDING", "an operator must act", "What to do", hostile, "Compensation is not possible");

  await me.press("Retry", "#summary");
  await other.visit(me.page.url());
  await me.inspect("retry", "outstanding command");
  await me.confirm("Retry the saga");
  await me.reads("Still running", `retry by ${me.scene.actor}`);
  await other.confirm("Retry the saga");
  await other.inspect("retry-changed", "it has changed since you looked");

  await me.press("Close as cancelled");
  await me.inspect("close", "Money kept\n10.00 EUR", "will not run: the undo of reserve-stock.", "may move twice");
  await me.confirm("Close the saga", stuck[0]);
  await me.reads(DONE, "FAILED");
  await me.visit("/");
  await me.inspect("overview-kept", "was closed, and the shop still has 10.00 EUR");
  await me.visit(`/actions/retry-saga?id=${stuck[0]}`);
  await me.reads("This is not possible. The saga is finished.");

  await me.search(waiting[0]);
  await me.press("Compensate");
  await me.inspect("compensate", "the order is cancelled");
  await me.confirm("Compensate the saga");
  await me.reads("CANCELLED_BY_OPERATOR");
}

async function afterTheSale(me, { hostile, confirmed }) {
  await me.go("Shipping");
  await me.inspect("shipping", "1 × Green tea, 100 g");
  await me.press(nameOf(confirmed));
  // The operator's refund reaches the order as an event.
  for (const end = Date.now() + 60_000; Date.now() < end; await me.page.reload()) {
    if ((await me.text()).includes("Claim the order anyway")) break;
  }
  await me.reads("2.50 EUR withdrawn");
  for (const action of ["Claim the order", "Give the claim back"]) {
    await me.press(action);
    await me.confirm(action);
  }
  await me.toggle("Ship");
  await me.type("Tracking number", "<b>JD1</b>");
  await me.press("Review the parcel");
  await me.confirm("Report the parcel");
  await me.toggle("Take a return");
  await me.type("Green tea", "1");
  await me.toggle("Unsellable");
  await me.press("Review the refund");
  await me.inspect("return", "Refunds 8.90 EUR");
  await me.confirm("Take the return");
  await me.waitsFor("6.40 EUR of 8.90 EUR");
  await me.inspect("order-returned", "<b>JD1</b>", "unsellable", "Saga return-lines");
  await me.toggle("Send a replacement");
  await me.type("Green tea", "1");
  await me.press("Review the replacement");
  await me.inspect("replace", "Places a free order of 1 × Green tea, 100 g");

  await me.go("Webhooks");
  await me.inspect("webhooks", hostile, "retries ended");
  await me.press("Send again");
  await me.confirm("Send again");
  await me.reads("must be one of ORDER_WEBHOOKS");
}

async function moneyAndStock(me, { confirmed, cancellable, declined, owed, disputed, pending }) {
  await me.search(confirmed);
  await me.press("Show the payment");
  await me.inspect("payment", "CHARGED");
  await me.type("Amount", "2.50");
  await me.press("Refund");
  await me.inspect("refund", "Refunded afterwards\n2.50 EUR");
  const requestId = () => me.page.locator("[name=request_id]").inputValue();
  const sent = await requestId();
  await me.confirm("Refund the payment");
  await me.waitsFor("2.50 EUR");
  await me.page.goBack();
  assert.equal(await requestId(), sent, "the back button must not lead to a second refund");

  await me.visit(`/payments/${pending}`);
  await me.inspect("payment-pending", "A refund of 8.90 EUR is pending", "Insufficient funds");
  await me.search(disputed);
  await me.reads("Disputed\n8.90 EUR", "Withdrawn");
  await me.visit("/disputes?state=open");
  await me.inspect("disputes", "Needs response", "8.90 EUR");
  assert.equal(await me.page.locator(`td a[href$="/payments/${disputed}"]`).count(), 1);
  await me.visit("/");
  await me.press("Failed refunds");
  await me.press("8.90 EUR");
  await me.inspect("payment-owed", owed, "the customer waits for 1.00 EUR", "req_");
  await me.press("Record a repayment");
  await me.inspect("repayment", "got 1.00 EUR");
  await me.confirm("Record the repayment");
  await me.reads(DONE, "Repaid\n1.00 EUR");

  await me.search(declined);
  await me.press("Reopen");
  await me.inspect("reopen", "Queries the card processor again");
  await me.confirm("Reopen the payment");
  await me.waitsFor("It has ended");

  await me.search(cancellable);
  await me.press("Cancel the order");
  await me.inspect("cancel-order", "CONFIRMED");
  await me.confirm("Cancel the order");
  await me.reads("Saga cancel-order");

  await me.go("Stock");
  await me.inspect("stock", "TEAPOT-CLAY");
  await me.press("MUG-STONE");
  await me.type("Change", "-2");
  await me.press("Adjust");
  await me.inspect("adjust", "500 → 498");
  await me.confirm("Adjust the stock");
  await me.type("Shards", "4");
  await me.press("Shard…");
  await me.inspect("shard", "1 → 4");
  await me.confirm("Shard the stock");
  await me.reads(DONE, "498\t0\t498\t0\t4");
}

async function products(me, { hostile }, other) {
  await me.go("Products");
  await me.inspect("products", "MUG-STONE", "19.00 EUR");
  await me.type("New SKU", "CUP-BLUE");
  await me.type("Name", hostile);
  await me.type("Price", "12,50");
  await me.press("Create…");
  await me.inspect("create-product", hostile, "12.50 EUR");
  await me.confirm("Create the product");
  await me.inspect("product", DONE, hostile, "ACTIVE", "Available\n0");

  await me.type("In EUR", "14");
  await me.press("Change…");
  await other.visit(me.page.url().replace("value=14", "value=13"));
  await me.inspect("reprice-product", "12.50 EUR → 14.00 EUR");
  await me.confirm("Change the price");
  await other.confirm("Change the price");
  await other.reads("it has changed since you looked", "14.00 EUR → 13.00 EUR");
  await me.type("New name", "Blue cup");
  await me.press("Rename…");
  await me.confirm("Change the name");
  await me.press("Retire");
  await me.inspect("retire-product", "Blue cup", "14.00 EUR");
  await me.confirm("Retire the product");
  await me.reads(DONE, "RETIRED");
  await me.press("Restore");
  await me.confirm("Restore the product");
  await me.reads(DONE, "ACTIVE");
  await me.search("CUP-BLUE");
  await me.press("Show the product");
  await me.reads("Blue cup");
}

async function messages(me, { hostile }) {
  await me.go("Dead letters");
  await me.inspect("dead-letters", hostile);
  await me.press("No. 1");
  await me.inspect("dead-letter", hostile);
  await me.press("Redrive");
  await me.inspect("redrive", hostile);
  await me.confirm("Redrive the dead letter");
  await me.reads(DONE, "REDRIVEN");

  await me.go("Quarantined events");
  await me.inspect("quarantined-events", hostile);
  await me.press("Requeue");
  await me.inspect("requeue", "payment-service");
  await me.confirm("Requeue the event");
  await me.press("Discard");
  await me.inspect("discard", "inventory-service");
  await me.confirm("Discard the event", "discard");
  await me.reads(DONE, "No quarantined events");
}

async function bulkJobs(me, { url, stuck }) {
  // A job cannot select by order, and must not take all stuck sagas instead.
  await me.visit(`/sagas?stuck=on&subject=${stuck[1]}`);
  await me.reads(stuck[1]);
  assert.doesNotMatch(await me.text(), new RegExp(`Retry all|${stuck[2]}`));
  const form = { action: "ACTION_RETRY", limit: "9", stuck: "on", subject: stuck[1] };
  const refused = await me.page.request.post("/bulk-jobs", { form, headers: { origin: url } });
  assert.match(await refused.text(), /cannot select by order or version/);

  await me.visit("/sagas?stuck=on");
  await me.type("At most", "3");
  await me.press("Retry all");
  await me.inspect("bulk-preview", "Retry 3 sagas", "Nothing is done yet", "4 match the selection");
  await me.confirm("Start the job");
  await me.waitsFor("3 of 3 processed");
  await me.inspect("bulk-job", "ACCEPTED", "Sagas that have not finished yet: 3");

  await me.visit("/sagas?status=running");
  await me.press("Compensate all");
  await me.confirm("Start the job");
  await me.waitsFor("1 of 1 processed");

  // This job never advances: see the scene.
  await me.visit("/sagas?kind=place-order&stuck=on");
  await me.press("Retry all");
  await me.type("Items per second", "1");
  await me.confirm("Start the job");
  await me.press("Cancel the job");
  await me.inspect("cancel-job", "0 of 4 processed");
  await me.confirm("Cancel the job");
  await me.reads(DONE, "SKIPPED");
  await me.go("Bulk jobs");
  await me.inspect("bulk-jobs", "CANCELLED", "FINISHED");
}

/** Small pages of all services together have every entry once. */
async function pagesThroughTheAuditLog(me) {
  const actions = () => me.page.locator("tbody td:nth-child(n+3)").allTextContents();
  await me.visit(`/audit-log?actor=${encodeURIComponent(me.scene.actor)}`);
  const [all, paged] = [await actions(), []];
  await me.visit(`${me.page.url()}&limit=5`);
  for (paged.push(...await actions()); await me.page.locator("[rel=next]").count(); paged.push(...await actions())) {
    await me.press("Next page");
  }
  assert.deepEqual(paged, all);
}

async function withoutJavaScript(me) {
  await me.visit("/dead-letters");
  await me.press("Redrive all");
  await me.confirm("Start the job");
  while (!(await me.text()).includes("2 of 2 processed")) await me.press("Refresh");
  await me.reads("ACCEPTED", "REDRIVEN");
}
