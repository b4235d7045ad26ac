// The basket, and then the order as it changes. The services' messages are for operators, so this file has its own words.
import { connect } from "/stripe-card.js";

const $ = (id) => document.getElementById(id);
const make = (tag, textContent, more) => Object.assign(document.createElement(tag), { textContent, ...more });
const money = (minor, currency) => (minor / 100).toLocaleString("en", { style: "currency", currency });
const report = (error) => { $("problem").textContent = error.message; };

const REFUSALS = {
  TOTAL_MISMATCH: "A price has changed, and nothing was ordered. Check the new total.",
  OVERLOADED: "The shop is very busy, and nothing was ordered. Try again in a moment.",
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

// One key for this basket, however often it is sent.
const key = crypto.randomUUID();
// It outlasts the visit to the bank, and is kept until the order is confirmed.
const quantities = JSON.parse(sessionStorage.basket ?? "{}");
let offer, card;
const chosen = () => offer.products.filter((it) => quantities[it.sku]).map((it) => ({ ...it, quantity: quantities[it.sku] }));
const subtotal = (lines) => lines.reduce((sum, it) => sum + it.unitPriceMinor * it.quantity, 0);
const total = () => subtotal(chosen()) + offer.shippingMinor;

async function call(path, options) {
  const answer = await fetch(path, options).then((it) => it.json()).catch(() => ({ error: {} }));
  if (!answer.error) return answer;
  throw { reason: answer.error.reason, message: REFUSALS[answer.error.reason] ?? "That did not work. Try again in a moment." };
}

function showBill(list, lines, totalMinor, currency) {
  const row = (name, minor, className = "") => [make("dt", name, { className }), make("dd", money(minor, currency), { className })];
  const goods = lines.flatMap((it) => row(`${it.quantity} × ${it.name}`, subtotal([it])));
  list.replaceChildren(...goods, ...row("Shipping", totalMinor - subtotal(lines)), ...row("Total", totalMinor, "total"));
}

function showBasket() {
  sessionStorage.basket = JSON.stringify(quantities);
  showBill($("bill"), chosen(), total(), offer.currency);
  $("pay").textContent = `Pay ${money(total(), offer.currency)}`;
  card?.setAmount(total());
}

async function showProducts() {
  offer = await call("/products");
  $("products").replaceChildren(...offer.products.map((it, index) => {
    const item = $("product").content.firstElementChild.cloneNode(true);
    const [picture, name, price, input] = item.querySelectorAll("span, strong, input");
    // Without an answer from the inventory, `inStock` is missing, and the order decides.
    input.disabled = it.inStock === false;
    if (input.disabled) delete quantities[it.sku];
    [picture.textContent] = name.textContent = it.name;
    picture.style.setProperty("--hue", index * 67 + 130);
    price.textContent = input.disabled ? "Sold out" : money(it.unitPriceMinor, it.currency);
    input.value = quantities[it.sku] ?? 0;
    input.oninput = () => { quantities[it.sku] = Math.max(Number(input.value), 0); showBasket(); };
    return item;
  }));
  card ??= stripe?.mount($("element"), offer.currency, total());
  $("test-cards").hidden = Boolean(card);
  showBasket();
  $("basket").hidden = false;
}

/** The order's tone, headline and explanation. */
function describe({ state, challengeRequired, reason, missingLines, lines }) {
  if (state === "STATE_CONFIRMED") return ["good", "Your order is confirmed", "Thank you. We have received your payment."];
  if (challengeRequired) return ["wait", "Confirm the payment with your bank", "No money has been taken yet."];
  if (state === "STATE_PENDING") return ["wait", "Your order is in progress", "You can close this page: the order continues."];
  const left = missingLines.map((it) => ` ${lines.find(({ sku }) => sku === it.sku).name}: ${it.available ?? 0} left.`).join("");
  const explanation = reason in UNPAID ? `${UNPAID[reason]}${left} No money was taken.` : "Anything that you have paid is refunded.";
  return ["bad", "Your order is cancelled", explanation];
}

function showOrder(path, order) {
  [$("order").className, $("headline").textContent, $("explanation").textContent] = describe(order);
  $("order").classList.add("card");
  $("bank").hidden = !order.challengeRequired || Boolean(stripe);
  $("again").hidden = order.state !== "STATE_CANCELLED" || !sessionStorage.basket;
  $("reference").textContent = `Order ${order.reference}`;
  showBill($("receipt"), order.lines, order.totalMinor, order.currency);
  if (order.refundedMinor > 0) $("receipt").append(make("dt", "Refunded"), make("dd", money(order.refundedMinor, order.currency)));
  $("parcels").textContent = order.parcels.map((it) => `Your parcel ${it.trackingNumber ?? ""} ${PARCELS[it.state]}.`).join(" ");
  const kept = order.lines.filter((it) => Number(it.shippedQuantity) > Number(it.returnedQuantity ?? 0));
  $("returns").replaceChildren(...kept.map((it) => make("button", `Return one ${it.name}`, {
    onclick: () => call(`${path}/returns/${it.sku}/${order.returnCount}`, { method: "POST" }).catch(report),
  })));
}

function follow(reference) {
  const path = `/orders/${encodeURIComponent(reference)}`;
  [$("basket").hidden, $("order").hidden, $("bank").href] = [true, false, `${path}/challenge`];
  let hasAsked = false;
  const events = new EventSource(`${path}/events`);
  events.onerror = () => {
    if (events.readyState === EventSource.CLOSED) report({ message: "This order cannot be shown. If it is yours, reload the page." });
  };
  events.onmessage = ({ data }) => {
    let order = JSON.parse(data);
    showOrder(path, order);
    if (order.challengeRequired && stripe && !hasAsked) authenticate(path).catch(report);
    hasAsked ||= order.challengeRequired;
    if (["STATE_CONFIRMED", "STATE_CANCELLED"].includes(order.state)) events.close();
    if (order.state !== "STATE_CONFIRMED") return;
    if (sessionStorage.ordered === reference) sessionStorage.clear();
    // The stream ends with the confirmation, so parcels and refunds are polled.
    const update = (latest) => Number(latest.version) > Number(order.version) && showOrder(path, order = latest);
    setInterval(() => call(path).then(update, report), 1000);
  };
}

async function authenticate(path) {
  const { clientSecret } = await call(`${path}/secret`);
  await stripe.authenticate(clientSecret);
  await call(`${path}/answered`, { method: "POST" });
}

$("basket").onsubmit = async (event) => {
  event.preventDefault();
  report({ message: "" });
  if (!chosen().length) return report({ message: "Choose a product first." });
  // A second click would make a second token, and so another request under the same key.
  $("pay").disabled = Boolean(card);
  try {
    const token = card ? await card.token() : $("card").value;
    const counts = Object.fromEntries(chosen().map((it) => [it.sku, it.quantity]));
    const body = JSON.stringify({ key, quantities: counts, card: token, total_minor: total() });
    const { reference } = await call("/orders", { method: "POST", headers: { "Content-Type": "application/json" }, body });
    sessionStorage.ordered = reference;
    history.replaceState(null, "", `?order=${reference}`);
    if ($("order").hidden) follow(reference);
  } catch (error) {
    if (error.reason === "TOTAL_MISMATCH") await showProducts();
    report(error);
  } finally {
    $("pay").disabled = false;
  }
};

const { publishableKey } = await call("/settings");
const stripe = publishableKey ? await connect(publishableKey).catch((error) => { report(error); throw error; }) : undefined;
const reference = new URLSearchParams(location.search).get("order");
if (reference) follow(reference); else showProducts().catch(report);
