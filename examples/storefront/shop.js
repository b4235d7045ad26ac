// The basket, and then the order as it changes. The services' messages are for operators, so this file has its own words.
import { connect } from "/stripe-card.js";

const $ = (id) => document.getElementById(id);
const make = (tag, textContent, more) => Object.assign(document.createElement(tag), { textContent, ...more });
const money = (minor, currency) => (minor / 100).toLocaleString("en", { style: "currency", currency });
const report = (error) => { $("problem").textContent = error.message; };
const pause = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

const UNKNOWN = "We do not know yet whether your order has arrived, and keep checking. If you pay again, you are charged only once.";
const REFUSALS = {
  TOTAL_MISMATCH: "A price has changed, and nothing was ordered. Check the new total.",
  INVALID_REQUEST: "This is not possible as it is. Check what you have entered.",
};
// With these reasons, the card was at most held. With any other, it may have been charged and refunded.
const UNPAID = {
  CARD_DECLINED: "Your card was declined. Try another one.",
  AUTHENTICATION_FAILED: "Your bank could not confirm that the payment is yours.",
  AUTHENTICATION_EXPIRED: "The time to confirm the payment with your bank ran out.",
  OUT_OF_STOCK: "We do not have enough in stock.",
};
const PARCELS = { STATE_IN_TRANSIT: "is on its way", STATE_DELIVERED: "has arrived", STATE_UNDELIVERABLE: "could not be delivered" };

// All tabs store one basket. `after` is the newest order whose result the customer has seen. If there is a newer one,
// the backend returns it and orders nothing. So a tab keeps the `after` with which it has loaded its basket.
const load = () => JSON.parse(localStorage.basket ?? '{ "after": "", "quantities": {} }');
const save = (basket) => { localStorage.basket = JSON.stringify(basket); };
const basket = load();
const { quantities } = basket;
let offer, card;
const chosen = () => offer.products.filter((it) => quantities[it.sku]).map((it) => ({ ...it, quantity: quantities[it.sku] }));
const subtotal = (lines) => lines.reduce((sum, it) => sum + it.unitPriceMinor * it.quantity, 0);
const total = () => subtotal(chosen()) + offer.shippingMinor;

/** Without an answer a call may have taken effect, so it is repeated until it has one. Throws only a refusal. */
async function call(path, options, notice = "The shop has not answered yet. We keep trying.") {
  for (let attempt = 0; ; attempt++) {
    const response = await fetch(path, { ...options, cache: "no-store", signal: AbortSignal.timeout(15_000) }).catch(() => null);
    const answer = await response?.json().catch(() => null);
    const isRefused = response?.status >= 400 && response.status < 500 && ![408, 409, 429].includes(response.status);
    if (isRefused || (response?.ok && answer)) {
      if (attempt) $("unknown").textContent = "";
      if (!isRefused) return answer;
      const reason = answer?.error?.reason;
      throw { reason, status: response.status, message: REFUSALS[reason] ?? "This is not possible. Reload the page." };
    }
    $("unknown").textContent = notice;
    await pause(Math.min(2 ** attempt / 4, 10) * (1 + Math.random()));
  }
}

function showBill(list, lines, totalMinor, currency) {
  const row = (name, minor, className = "") => [make("dt", name, { className }), make("dd", money(minor, currency), { className })];
  const goods = lines.flatMap((it) => row(`${it.quantity} × ${it.name}`, subtotal([it])));
  list.replaceChildren(...goods, ...row("Shipping", totalMinor - subtotal(lines)), ...row("Total", totalMinor, "total"));
}

function showBasket() {
  $("empty").hidden = chosen().length > 0;
  $("bill").hidden = $("pay").hidden = !chosen().length;
  showBill($("bill"), chosen(), total(), offer.currency);
  $("pay").textContent = `Pay ${money(total(), offer.currency)}`;
  card?.setAmount(total());
}

/** Returns whether the basket has lost a product that is no longer offered. */
async function showProducts() {
  const before = offer?.products ?? [];
  offer = await call("/products");
  const gone = Object.keys(quantities).filter((sku) => !offer.products.some((it) => it.sku === sku && it.inStock !== false));
  const names = gone.filter((sku) => quantities[sku]).map((sku) => [...offer.products, ...before].find((it) => it.sku === sku)?.name ?? sku);
  for (const sku of gone) delete quantities[sku];
  if (names.length) {
    save(basket);
    report({ message: `No longer available, and removed from your basket: ${names.join(", ")}.` });
  }
  $("products").replaceChildren(...offer.products.map((it, index) => {
    const item = $("product").content.firstElementChild.cloneNode(true);
    const [picture, name, price, input] = item.querySelectorAll("span, strong, input");
    // Without an answer from the inventory, `inStock` is missing, and the order decides.
    input.disabled = it.inStock === false;
    [picture.textContent] = name.textContent = it.name;
    picture.style.setProperty("--hue", index * 67 + 130);
    price.textContent = input.disabled ? "Sold out" : money(it.unitPriceMinor, it.currency);
    input.value = quantities[it.sku] ?? 0;
    input.oninput = () => { quantities[it.sku] = Math.max(Number(input.value), 0); save(basket); showBasket(); };
    return item;
  }));
  card ??= stripe?.mount($("element"), offer.currency, total());
  $("test-cards").hidden = Boolean(card);
  showBasket();
  $("basket").hidden = !$("order").hidden;
  return names.length > 0;
}

/** The order's tone, headline and explanation. */
function describe({ state, challengeRequired, reason, missingLines, lines, currency, refundedMinor, owedMinor }) {
  if (state === "STATE_CONFIRMED") return ["good", "Your order is confirmed", "Thank you. We have received your payment."];
  if (challengeRequired) return ["wait", "Confirm the payment with your bank", "No money has been taken yet."];
  if (state === "STATE_PENDING") return ["wait", "Your order is in progress", "You can close this page: the order continues."];
  if (state !== "STATE_CANCELLED") return ["wait", "Your order is being cancelled", "This page will show the result."];
  const cancelled = (explanation) => ["bad", "Your order is cancelled", explanation];
  if (owedMinor > 0) return cancelled(`The refund to your card has failed. We owe you ${money(owedMinor, currency)}.`);
  if (refundedMinor > 0) return cancelled(`We have refunded ${money(refundedMinor, currency)}.`);
  const left = missingLines.map((it) => ` ${lines.find(({ sku }) => sku === it.sku).name}: ${it.available ?? 0} left.`).join("");
  return cancelled(reason in UNPAID ? `${UNPAID[reason]}${left} No money was taken.` : "If a refund is due, this page will show it.");
}

function showOrder(path, order) {
  [$("order").className, $("headline").textContent, $("explanation").textContent] = describe(order);
  $("order").classList.add("card");
  $("bank").hidden = !order.challengeRequired || Boolean(stripe);
  $("cancel").hidden = !order.challengeRequired;
  $("again").hidden = order.state !== "STATE_CANCELLED" || !Object.keys(load().quantities).length;
  $("reference").textContent = `Order ${order.reference}`;
  showBill($("receipt"), order.lines, order.totalMinor, order.currency);
  for (const [name, minor] of [["Refunded", order.refundedMinor], ["Refunded by our staff, or disputed", order.withdrawnMinor], ["We still owe you", order.owedMinor]]) {
    if (minor > 0) $("receipt").append(make("dt", name), make("dd", money(minor, order.currency)));
  }
  $("parcels").textContent = order.parcels.map((it) => `Your parcel ${it.trackingNumber ?? ""} ${PARCELS[it.state]}.`).join(" ");
  if (order.isReturnRefused) $("parcels").append(" Your return was not possible, and nothing was refunded for it. Please contact us.");
  const kept = order.lines.filter((it) => Number(it.shippedQuantity) > Number(it.returnedQuantity ?? 0));
  $("returns").replaceChildren(...kept.map((it) => make("button", `Return one ${it.name}`, {
    onclick: () => call(`${path}/returns/${it.sku}/${order.returnCount}`, { method: "POST" }).catch(report),
  })));
}

/** Only the result of the newest order starts the next basket: an empty one, or the same goods for another try. */
function startNextBasket({ reference, state, lines }) {
  const ordered = Object.fromEntries(lines.map((it) => [it.sku, Number(it.quantity)]));
  const isChanged = Object.keys(quantities).some((sku) => quantities[sku] !== (ordered[sku] ?? 0));
  if (isChanged) report({ message: "You had already sent this order. Your later changes to the basket were not ordered." });
  if (load().after !== reference) save({ after: reference, quantities: state === "STATE_CANCELLED" ? ordered : {} });
}

/** `isNew`: the order is newer than this tab's basket. */
async function follow(reference, isNew) {
  if (!$("order").hidden) return;
  const path = `/orders/${encodeURIComponent(reference)}`;
  history.replaceState(null, "", `?order=${encodeURIComponent(reference)}`);
  [$("basket").hidden, $("order").hidden, $("bank").href, $("unknown").textContent] = [true, false, `${path}/challenge`, ""];
  $("cancel").firstChild.onclick = () => call(`${path}/cancel`, { method: "POST" }).catch(report);
  let shown, hasAsked;
  function update(order) {
    if (Number(order.version) < Number(shown?.version) || JSON.stringify(order) === JSON.stringify(shown)) return;
    if (isNew && ["STATE_CONFIRMED", "STATE_CANCELLED"].includes(order.state)) {
      startNextBasket(order);
      isNew = false;
    }
    showOrder(path, shown = order);
    if (order.challengeRequired && stripe && !hasAsked) authenticate(path).catch(report);
    hasAsked ||= order.challengeRequired;
  }
  // The stream is quick, but it can break, and it ends before parcels and refunds. So the order is also polled.
  const events = new EventSource(`${path}/events`);
  events.onmessage = ({ data }) => update(JSON.parse(data));
  events.onerror = () => events.close();
  try {
    for (; ; await pause(2)) update(await call(path));
  } catch (error) {
    if (error.status !== 404) throw error;
    [$("headline").textContent, $("explanation").textContent] = ["We cannot find this order", "Check the link, and use the browser in which you have ordered."];
  }
}

async function authenticate(path) {
  const { clientSecret } = await call(`${path}/secret`);
  await stripe.authenticate(clientSecret);
  await call(`${path}/answered`, { method: "POST" });
}

$("basket").onsubmit = async (event) => {
  event.preventDefault();
  report({ message: "" });
  if (!chosen().length) return;
  try {
    const counts = Object.fromEntries(chosen().map((it) => [it.sku, it.quantity]));
    const checkout = { after: basket.after, quantities: counts, total_minor: total() };
    // A double click must not submit Stripe's form twice.
    $("pay").disabled = Boolean(card);
    checkout.card = card ? await card.token().finally(() => { $("pay").disabled = false; }) : $("card").value;
    save(Object.assign(basket, { isSent: true }));
    const request = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(checkout) };
    const { reference } = await call("/orders", request, UNKNOWN);
    follow(reference, true).catch(report);
  } catch (error) {
    if (error.reason) save(Object.assign(basket, { isSent: false }));
    if (!error.reason || !await showProducts()) report(error);
  }
};

/** The reference of an order that is newer than the basket, if there is one. */
async function findNewOrder() {
  const { reference } = await call("/newest-order", {}, basket.isSent ? UNKNOWN : undefined);
  return reference !== basket.after && reference;
}

async function start() {
  let found = await findNewOrder();
  const reference = new URLSearchParams(location.search).get("order") || found;
  if (reference) return follow(reference, reference === found);
  await showProducts();
  // A request from before the reload may still be on its way.
  while (basket.isSent && !found && $("order").hidden) {
    $("unknown").textContent = UNKNOWN;
    found = await pause(2).then(findNewOrder);
  }
  $("unknown").textContent = "";
  if (found) await follow(found, true);
}

const { publishableKey } = await call("/settings");
const stripe = publishableKey ? await connect(publishableKey).catch((error) => { report(error); throw error; }) : undefined;
start().catch(report);
