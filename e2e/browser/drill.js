// From the overview to the end of every stuck order, with nothing but the console.
const { Operator } = require("./operator");

Operator.run(async (me, { count }) => {
  await me.visit("/");
  await me.reads(`Stuck sagas\n${count}`);
  await me.screenshot("drill-overview");
  await me.press("Stuck sagas");
  await me.screenshot("drill-sagas");
  await me.press("", "[aria-label='Stuck groups']");
  await me.press("Retry all");
  await me.reads(`Retry ${count} sagas`, "Nothing is done yet");
  await me.confirm("Start the job");
  await me.waitsFor("All accepted sagas have finished");
  await me.screenshot("drill-job");
  await me.go("Sagas");
  await me.reads("No saga is stuck");
});
