"""Buys a mug with the client that openapi-generator has generated."""

import sys

from openapi_client.api.order_service_api import OrderServiceApi
from openapi_client.api_client import ApiClient
from openapi_client.configuration import Configuration
from openapi_client.exceptions import ApiException
from openapi_client.models.error_response import ErrorResponse
from openapi_client.models.order_line import OrderLine
from openapi_client.models.place_order_request import PlaceOrderRequest

api = OrderServiceApi(ApiClient(Configuration(host=sys.argv[1])))
request = PlaceOrderRequest(
    customerId="python",
    currency="EUR",
    paymentMethod="pm_card_visa",
    lines=[OrderLine(sku="MUG-STONE", quantity="1")],
    waitSeconds=8,
)
order = api.place_order("python", request).order
while order and order.state == "STATE_PENDING":
    order = api.get_order(str(order.order_id), wait_seconds=8).order
assert order
events = api.watch_order(str(order.order_id)).count("STATE_CONFIRMED")
try:
    api.get_order("none")
except ApiException as refusal:
    body = ErrorResponse.from_json(str(refusal.body))
    print(order.state, order.total_minor, events, body and body.error.reason)
