// With authentication on, an operator signs in, changes the stock under the name in the token, and signs out.
const { Operator } = require("./operator");

Operator.run(async (me, { token, customer_token, reason }) => {
  await me.visit("/stock?sku=MUG-STONE", 401);
  await me.type("Your token", customer_token);
  await me.press("Sign in");
  await me.inspect("sign-in", "this method needs the role operator");
  await me.type("Your token", token);
  await me.press("Sign in");
  await me.type("Change", "1");
  await me.press("Adjust");
  await me.inspect("signed-in", "Sign out");
  await me.type("Reason", reason);
  await me.press("Adjust the stock");
  await me.reads("Done, and recorded");
  await me.press("Sign out", "header");
  await me.reads("Your token");
});
