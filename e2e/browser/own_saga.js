// The pages and actions of a saga of the SDK. tests/it/console/own_saga.rs makes the scene.
const { Operator } = require("./operator");

Operator.run(async (me, { hostile, stuck, failing, compensated, unknown }) => {
  await me.visit("/sagas");
  await me.inspect("own-sagas", "Not finished, by kind and version", "version 7");
  await me.press("onboarding, version 7");
  await me.press(unknown);
  await me.inspect("own-unknown-version", "only the steps in the timeline");
  await me.search(failing);
  await me.inspect("own-failing", `403 ${hostile}`, "has reached its pivot");
  await me.search(compensated);
  await me.inspect("own-compensated", `NOT_ALLOWED: no ${hostile}`);

  await me.search(stuck[0]);
  await me.inspect("own-stuck", "What to do", JSON.stringify(hostile), JSON.stringify(`result ${hostile}`));
  await me.press("Skip the step");
  await me.inspect("own-skip", "Continues the saga after send-mail");
  await me.confirm("Skip the step", "send-mail");
  await me.waitsFor("an operator skipped send-mail");

  await me.search(stuck[1]);
  await me.press("Close as done");
  await me.inspect("own-close", "will not run: send-mail, send-gift");
  await me.confirm("Close the saga", await me.page.locator("label code").innerText());
  await me.reads("was closed as done by ann");
});
