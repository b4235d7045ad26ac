// Mistakes, repeats and refusals at the desk. tests/it/console/actions.rs checks the card processor's refunds afterwards.
const assert = require("node:assert/strict");
const { Operator } = require("./operator");

Operator.run(async (me, scene, open) => {
  await parcels(me, scene.plain);
  await refunds(me, scene);
  await twoPreviews(me, await open(), scene.plain);
  await brokenGoods(me, scene.broken);
});

async function parcels(me, { order }) {
  async function reviewOneMug() {
    await me.visit(`/orders/${order}?open=ship`);
    await me.type("Stoneware mug", "1");
    await me.press("Review the parcel");
  }
  await reviewOneMug();
  await me.confirm("Report the parcel");
  await reviewOneMug();
  await me.inspect("second-parcel", "A second one needs a tracking number");
  await me.type("Tracking number", "JD2");
  await me.press("Review again");
  await me.confirm("Report the parcel");
  await me.press("Delivered");
  await me.confirm("Report the parcel");
  await me.reads("Done, and recorded", "none\tDELIVERED", "JD2\tIN TRANSIT");
}

async function refunds(me, { plain, refused, held, gateway }) {
  async function review({ payment }, amount) {
    await me.visit(`/payments/${payment}`);
    await me.type("Amount", amount);
    await me.press("Refund");
  }
  await review(plain, "5.000");
  await me.inspect("mistyped", "Nothing was done");
  assert.equal(await me.page.getByLabel("Amount").inputValue(), "5.000");
  await me.type("Amount", "5,00");
  await me.press("Review again");
  await me.confirm("Refund the payment");
  await me.reads("Done, and recorded", "Refunded\n5.00 EUR");
  await me.page.goBack();
  await me.confirm("Refund the payment");
  await me.reads("Already done", "Refunded\n5.00 EUR");

  await review(refused, "5");
  await me.confirm("Refund the payment");
  await me.inspect("refund-refused", "the refund was not made");
  await me.visit(`/audit-log?target=${refused.payment}`);
  await me.reads("failed (REFUSED)");

  await review(held, "5");
  await me.confirm("Refund the payment");
  await me.inspect("refund-running", "Still running");
  await me.page.request.post(`${gateway}/sim/settle_refunds/${held.payment}`);
  await me.waitsFor("It has ended");
  await me.reads("Refunded\n5.00 EUR");
}

async function twoPreviews(me, other, { order }) {
  await me.visit(`/orders/${order}?open=return`);
  await me.type("Stoneware mug", "1");
  await me.type("A lower amount", "20");
  await me.press("Review the refund");
  await me.inspect("return-too-much", "Amount: ", "19.00 EUR");
  assert.doesNotMatch(await me.text(), /_minor|INVALID|ReturnLines/);
  await me.type("Amount", "19");
  await me.press("Review again");
  await me.reads("Without a return, the customer has already got or is owed 5.00 EUR");
  await other.visit(me.page.url());
  await me.confirm("Take the return");
  await other.confirm("Take the return");
  await other.inspect("return-changed", "it has changed since you looked", "Returned so far\n1 × Stoneware mug", "Return lines, by ann");
}

async function brokenGoods(me, { order }) {
  await me.visit(`/orders/${order}`);
  await me.press("Cancel the order");
  await me.type("Stoneware mug", "1");
  await me.press("Review again");
  await me.inspect("cancel-unsellable", "Not restocked\n1 × Stoneware mug");
  await me.confirm("Cancel the order");
  await me.waitsFor("57.00 EUR refunded");

  await me.visit("/stock?sku=MUG-STONE");
  await me.reads("491\t0\t491\t7");
  await me.type("Count", "100");
  await me.press("Set…");
  await me.inspect("count-ambiguous", "may include 7 × MUG-STONE");
  await me.page.getByLabel("The count includes").selectOption("shelf");
  await me.press("Review again");
  await me.inspect("count", "491 → 93");
  await me.confirm("Set the stock");
  await me.reads("93\t0\t93\t7");
  await me.visit("/actions/adjust-stock?id=mug-stone&value=5", 404);
  await me.reads("no product has the SKU mug-stone");
}
