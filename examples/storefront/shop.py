"""A shop's backend. It adds shipping and identifies the visitor; Tercet does the rest."""

import hashlib
import json
import logging
import os
import secrets
from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from typing import Any, TypeVar

import httpx
from flask import Flask, abort, make_response, redirect, request, send_file, url_for
from pydantic import BaseModel, ValidationError
from standardwebhooks import Webhook, WebhookVerificationError
from werkzeug import Response

from tercet import Client, models
from tercet.api.order_service import (
    cancel_order,
    check_challenge,
    claim_order,
    get_challenge,
    get_order,
    list_orders,
    list_products,
    place_order,
    report_shipment,
    return_lines,
)

CURRENCY = "EUR"
SHIPPING_MINOR = 490
ADDRESS = os.environ.get("ORDER_HTTP_ADDR", "127.0.0.1:8081")
# Without it, the page offers the simulator's test cards.
PUBLISHABLE_KEY = os.environ.get("STRIPE_PUBLISHABLE_KEY", "")
T = TypeVar("T")

if PUBLISHABLE_KEY and not PUBLISHABLE_KEY.startswith("pk_"):
    raise SystemExit("STRIPE_PUBLISHABLE_KEY must begin with pk_: every visitor can read it")

app = Flask(__name__)
app.config["MAX_CONTENT_LENGTH"] = 64 * 1024
# Longer than the 15 s between the keep-alive comments of a stream.
client = Client(f"http://{ADDRESS}", timeout=httpx.Timeout(30), httpx_args={"trust_env": False})


class Checkout(BaseModel):
    # The newest order whose result the customer had seen when they filled this basket.
    after: str
    card: str
    quantities: dict[str, int]
    total_minor: int


def ok(answer: T | models.ErrorResponse | None) -> T:
    if isinstance(answer, models.ErrorResponse):
        # The message is for you. The page has its own words for the reason.
        app.logger.warning("order-service refused a call: %s", answer.error.message)
        abort(make_response({"error": {"reason": answer.error.reason or ""}}, answer.error.code))
    return answer or abort(502)


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:20]


def customer_id() -> str:
    """Replace this with your sign-in. A hash, because operators can read the id."""
    return "visitor-" + digest(request.cookies.get("visitor") or abort(401))


def own_orders(reference: str = "") -> list[models.Order]:
    """Newest first. The backend may read every order, so it must check the owner."""
    found = ok(list_orders.sync(client=client, customer_id=customer_id(), reference=reference))
    bought = (it for it in found.orders or [] if not it.replaces_order_id)
    return [it for it in bought if str(it.reference).startswith("WEB-")]


def own_order_id(reference: str) -> str:
    orders = own_orders(reference)
    return str(orders[0].order_id) if orders else abort(404)


def newest_reference() -> str:
    orders = own_orders()
    return str(orders[0].reference) if orders else ""


def for_customer(order: dict[str, Any]) -> dict[str, Any]:
    """Without the stage, the messages and the ids, which are for operators."""
    shown = ["reference", "state", "version", "challengeRequired", "lines"]
    shown += ["currency", "totalMinor", "refundedMinor", "owedMinor", "withdrawnMinor"]
    returns = order.get("returns", [])
    cancelled = order.get("cancelReason", {})
    return {name: order.get(name) for name in shown} | {
        "reason": cancelled.get("reason"),
        "missingLines": cancelled.get("missingLines", []),
        "parcels": order.get("shipments", []),
        "returnCount": len(returns),
        "isReturnRefused": bool(returns) and returns[-1]["state"] == "STATE_REFUSED",
    }


@app.get("/")
def page() -> Response:
    response = send_file("index.html")
    # The cookie must last as long as the basket: a new visitor could pay for it again.
    visitor = request.cookies.get("visitor") or secrets.token_urlsafe()
    response.set_cookie("visitor", visitor, timedelta(days=365), httponly=True, samesite="Lax")
    return response


@app.get("/<any('shop.css', 'shop.js', 'stripe-card.js'):name>")
def asset(name: str) -> Response:
    return send_file(name, mimetype="text/css" if name.endswith(".css") else "text/javascript")


@app.get("/settings")
def settings() -> dict[str, str]:
    return {"publishableKey": PUBLISHABLE_KEY}


@app.get("/products")
def products() -> dict[str, Any]:
    found = ok(list_products.sync(client=client)).products or []
    offered = [it.to_dict() for it in found if it.currency == CURRENCY]
    return {"products": offered, "currency": CURRENCY, "shippingMinor": SHIPPING_MINOR}


@app.get("/newest-order")
def newest_order() -> dict[str, str]:
    return {"reference": newest_reference()}


@app.post("/orders")
def place() -> dict[str, str]:
    """Orders a basket once, however often and from whichever tab it is sent."""
    checkout = Checkout.model_validate(request.json)
    # An order that is newer than the basket is the answer.
    newest = newest_reference()
    if newest and newest != checkout.after:
        return {"reference": newest}
    # Concurrent requests all get here. They derive the same key, so Tercet places one order.
    reference = "WEB-" + digest(customer_id() + newest)
    shipping = models.Adjustment(
        kind=models.AdjustmentKind.KIND_SHIPPING, name="Shipping", amount_minor=str(SHIPPING_MINOR)
    )
    order = models.PlaceOrderRequest(
        customer_id=customer_id(),
        currency=CURRENCY,
        lines=[
            models.OrderLine(sku=sku, quantity=str(count))
            for sku, count in checkout.quantities.items()
        ],
        adjustments=[shipping],
        expected_total_minor=str(checkout.total_minor),
        payment_method=checkout.card,
        customer_present=True,
        reference=reference,
    )
    # Stripe.js shows the challenge within the page. Otherwise the browser goes to the bank's.
    if not PUBLISHABLE_KEY:
        order.return_url = url_for("back_from_bank", reference=reference, _external=True)
    answer = place_order.sync_detailed(client=client, body=order, idempotency_key=reference)
    # 422: a request with another card or basket was first. The page shows its order.
    if answer.status_code != 422:
        ok(answer.parsed)
    return {"reference": reference}


@app.get("/orders/<reference>/events")
def events(reference: str) -> Response:
    # The generated function would wait for the end of the stream.
    http = client.get_httpx_client()
    watch = http.build_request("GET", f"/v1/orders/{own_order_id(reference)}:watch")
    stream = http.send(watch, stream=True)

    def lines() -> Iterator[str]:
        with suppress(httpx.TransportError):
            for line in stream.iter_lines():
                if line.startswith("data:"):
                    order = json.loads(line.removeprefix("data:")).get("order")
                    line = "data: " + json.dumps(
                        for_customer(order) if order else {}, sort_keys=True
                    )
                yield line + "\n"

    response = Response(lines(), stream.status_code, mimetype="text/event-stream")
    response.call_on_close(stream.close)
    return response


@app.get("/orders/<reference>/challenge")
def challenge(reference: str) -> Response:
    answer = get_challenge.sync(own_order_id(reference), client=client)
    if isinstance(answer, models.GetChallengeResponse) and answer.redirect_url:
        return redirect(answer.redirect_url)
    return redirect(url_for("page", order=reference))


@app.get("/orders/<reference>/secret")
def client_secret(reference: str) -> Response:
    """For Stripe.js. Only the order's own customer may have it, and no cache."""
    answer = ok(get_challenge.sync(own_order_id(reference), client=client))
    return make_response({"clientSecret": answer.client_secret}, {"Cache-Control": "no-store"})


@app.post("/orders/<reference>/answered")
def answered(reference: str) -> dict[str, str]:
    # The order also finishes without this call, but later.
    with suppress(httpx.TransportError):
        check_challenge.sync(own_order_id(reference), client=client)
    return {}


@app.get("/orders/<reference>/return")
def back_from_bank(reference: str) -> Response:
    """The query has the payment's secret. The redirect removes it from the address bar."""
    answered(reference)
    return redirect(url_for("page", order=reference))


@app.post("/orders/<reference>/cancel")
def cancel(reference: str) -> dict[str, str]:
    """Gives up a challenge, so that the customer can use another card."""
    if show(reference)["challengeRequired"]:
        ok(cancel_order.sync(own_order_id(reference), client=client, idempotency_key=reference))
    return {}


@app.post("/webhook")
def webhook() -> str:
    """Plays the warehouse. An event may come twice, and both calls can be repeated."""
    secret = os.environ.get("ORDER_WEBHOOK_SHOP_SECRET") or abort(503)
    try:
        event = Webhook(secret).verify(request.get_data(), dict(request.headers))
    except (WebhookVerificationError, ValueError):
        abort(401)
    order_id, reference = event["data"]["orderId"], event["data"].get("reference", "")
    if event["type"] != "tercet.events.v1.OrderConfirmed" or not reference.startswith("WEB-"):
        return "not for this shop"
    packer = models.ClaimOrderRequest(packer="storefront")
    claim = claim_order.sync(order_id, client=client, body=packer)
    if isinstance(claim, models.ErrorResponse) and claim.error.code == 400:
        if claim.error.reason == "PAYMENT_WITHDRAWN":
            return "money is withdrawn: the order stays in the waiting list for your staff"
        return "the customer or another packer was first"
    ok(claim)
    parcel = models.ReportShipmentRequest(tracking_number=f"PARCEL-{reference}")
    ok(report_shipment.sync(order_id, client=client, body=parcel))
    return "shipped"


@app.get("/orders/<reference>")
def show(reference: str) -> dict[str, Any]:
    answer = ok(get_order.sync(own_order_id(reference), client=client))
    return for_customer(answer.to_dict()["order"])


@app.post("/orders/<reference>/returns/<sku>/<int:number>")
def take_back(reference: str, sku: str, number: int) -> dict[str, Any]:
    """A real shop does this when the goods have arrived. A second click has the same number."""
    one = models.Units(sku=sku, quantity="1")
    body, key = models.ReturnLinesRequest(lines=[one]), f"web-{number}"
    order_id = own_order_id(reference)
    ok(return_lines.sync(order_id, client=client, body=body, idempotency_key=key))
    return {}


@app.after_request
def show_order_instead_of_error(response: Response) -> Response:
    """On the way to or from the bank, an error page would look like a failed payment."""
    if response.status_code >= 429 and request.endpoint in ("challenge", "back_from_bank"):
        return redirect(url_for("page", order=(request.view_args or {})["reference"]))
    return response


@app.errorhandler(ValidationError)
def invalid(_: ValidationError) -> Response:
    return make_response({"error": {"reason": "INVALID_REQUEST"}}, 400)


@app.errorhandler(httpx.TransportError)
def unreachable(error: httpx.TransportError) -> Response:
    app.logger.error("cannot reach order-service at %s: %s; check ORDER_HTTP_ADDR", ADDRESS, error)
    return make_response({"error": {"reason": "TEMPORARILY_UNAVAILABLE"}}, 503)


if __name__ == "__main__":
    # The access log would contain the query of `back_from_bank`.
    logging.getLogger("werkzeug").setLevel(logging.WARNING)
    port = int(os.environ.get("STOREFRONT_PORT", "8000"))
    print(f"storefront: http://127.0.0.1:{port}", flush=True)
    app.run(port=port)
