// payment-service is down. Then the test stops order-service, when it sees the file `ready`.
const fs = require("node:fs");
const { Operator } = require("./operator");

Operator.run(async (me, { confirmed, ready }) => {
  const down = "payment-service is down or does not answer";
  await me.visit(`/orders/${confirmed}`);
  await me.inspect("down-order", down, "CONFIRMED", "Unknown: payment-service gave no answer");
  await me.visit("/payments", 503);
  await me.inspect("down-payments", down);
  for (const path of ["/quarantined-events", "/audit-log", "/"]) {
    await me.visit(path);
    await me.reads(down);
  }
  await me.inspect("down-overview", "DOWN", "Unknown payments\nunknown");
  fs.writeFileSync(ready, "");
  await me.waitsFor("order-service is down or does not answer");
  await me.reads("Stuck sagas\nunknown");
});
