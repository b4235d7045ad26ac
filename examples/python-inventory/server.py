"""A stand-in for inventory-service: its five commands and the health check."""

import argparse
import logging
import os
import signal
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from sqlite3 import Connection
from typing import Any

import grpc
from google.rpc import error_details_pb2, status_pb2  # type: ignore[import-untyped]
from grpc_health.v1 import health, health_pb2_grpc
from grpc_status import rpc_status

import guard
import stock
from database import Database
from outbox import Event, Relay, add
from tercet.inventory.v1 import inventory_service_pb2 as rpc

COMMANDS: dict[str, tuple[str | None, Callable[[Connection, Any], Event]]] = {
    "ReserveStock": ("forward", stock.reserve),
    "ReleaseReservation": ("backward", stock.release),
    "CommitReservation": ("forward", stock.commit),
    "ReturnStock": (None, stock.take_back),  # A step, and the undo of CommitReservation.
    "RestockLines": ("forward", stock.restock),
}
DRAIN_SECONDS = 5


def handler(name: str, database: Database, relay: Relay) -> "grpc.RpcMethodHandler[Any, Any]":
    only_direction, work = COMMANDS[name]
    request_type, response_type = getattr(rpc, f"{name}Request"), getattr(rpc, f"{name}Response")

    def call(request: Any, context: grpc.ServicerContext) -> Any:
        direction = only_direction or ("backward" if guard.is_undo(request.context) else "forward")
        try:
            with database.transaction() as db:
                ack = guard.decide(
                    db,
                    request.context,
                    direction,
                    lambda: add(db, request.context, work(db, request)),
                )
        except guard.CommandError as error:
            context.abort_with_status(status(error))
        # Only now is the command stored, and may be acknowledged.
        relay.wake.set()
        return response_type(ack=ack)

    return grpc.unary_unary_rpc_method_handler(
        call, request_type.FromString, response_type.SerializeToString
    )


def status(error: guard.CommandError) -> grpc.Status:
    info = error_details_pb2.ErrorInfo(
        reason=error.reason, domain="tercet.dev", metadata=error.metadata
    )
    result = status_pb2.Status(code=error.code.value[0], message=error.message)
    result.details.add().Pack(info)
    return rpc_status.to_status(result)


def stock_line(text: str) -> tuple[str, int]:
    sku, quantity = text.split("=")
    if int(quantity) < 0:
        raise ValueError(text)
    return sku, int(quantity)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "stock", nargs="*", type=stock_line, metavar="SKU=QUANTITY", help="stock of a new SKU"
    )
    parser.add_argument("--database", default="inventory.db", help="SQLite's file")
    arguments = parser.parse_args()

    database = Database(arguments.database)
    with database.transaction() as db:
        db.executemany("INSERT INTO stock VALUES (?, ?) ON CONFLICT DO NOTHING", arguments.stock)
    relay = start_relay(database, "inventory")
    services = []
    for service in rpc.DESCRIPTOR.services_by_name.values():
        names = COMMANDS.keys() & service.methods_by_name.keys()
        handlers = {name: handler(name, database, relay) for name in names}
        services.append(grpc.method_handlers_generic_handler(service.full_name, handlers))
    serve(os.environ.get("INVENTORY_GRPC_ADDR", "127.0.0.1:50053"), services)


def start_relay(database: Database, service: str) -> Relay:
    brokers = os.environ.get("KAFKA_BROKERS", "127.0.0.1:19092")
    topic = os.environ.get("TOPIC_PREFIX", "tercet") + f".{service}.events.v1"
    logging.basicConfig(level=logging.INFO)
    logging.info("publishing to %s", topic)
    relay = Relay(database, brokers, topic)
    threading.Thread(target=relay.run, daemon=True).start()
    return relay


def serve(address: str, services: list[grpc.GenericRpcHandler]) -> None:
    """Until SIGINT or SIGTERM."""
    is_local = address.startswith(("127.", "localhost:", "[::1]:"))
    if not is_local and os.environ.get("AUTH_INSECURE") != "unauthenticated":
        raise SystemExit(
            f"cannot listen on {address}: beyond the loopback, anyone could use this port. "
            "Set AUTH_INSECURE=unauthenticated if only trusted callers can reach it"
        )
    # By default a second process could listen on the same port, with another database.
    server = grpc.server(ThreadPoolExecutor(), options=[("grpc.so_reuseport", 0)])
    server.add_generic_rpc_handlers(services)
    checks = health.HealthServicer()
    health_pb2_grpc.add_HealthServicer_to_server(checks, server)
    server.add_insecure_port(address)

    stopping = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stopping.set())
    server.start()
    logging.info("serving at %s", address)
    stopping.wait()
    checks.enter_graceful_shutdown()
    server.stop(DRAIN_SECONDS).wait()


if __name__ == "__main__":
    main()
