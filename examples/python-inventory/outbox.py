"""Stores events with their transaction, and publishes them: "Topics" and "Headers"."""

import json
import logging
import threading
import uuid
from dataclasses import dataclass
from datetime import UTC, datetime
from sqlite3 import Connection, Row

from confluent_kafka import KafkaError, Producer
from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message

from database import Database
from tercet.saga.v1.command_pb2 import CommandContext, DecidedOutcome

RETRY_SECONDS = 1


@dataclass(frozen=True)
class Event:
    reservation_id: str
    order_id: str
    version: int
    # Without the fields that all events have.
    body: Message


def add(db: Connection, context: CommandContext, event: Event) -> DecidedOutcome:
    """Stores the final reply to a command. Returns its copy for the guard."""
    event_id, event_type = str(uuid.uuid4()), event.body.DESCRIPTOR.full_name
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    common = {"reservationId": event.reservation_id, "orderId": event.order_id, "occurredAt": now}
    payload = json.dumps(common | MessageToDict(event.body))
    headers = {
        "ce_specversion": "1.0",
        "content-type": "application/json",
        "ce_id": event_id,
        "ce_type": event_type,
        "ce_dataschema": f"urn:tercet:schema:{event_type}",
        "ce_source": "//tercet/inventory",
        "ce_installation": db.execute("SELECT id FROM installation").fetchone()["id"],
        "ce_aggregatetype": "reservation",
        "ce_subject": event.reservation_id,
        "ce_aggregateversion": str(event.version),
        "ce_time": now,
        "ce_sagaid": context.saga_id,
        "ce_correlationid": context.saga_id,
        "ce_commandid": context.command_id,
        "ce_outcome": "final",
    }
    row = (event.reservation_id, json.dumps(headers), payload)
    db.execute("INSERT INTO outbox (key, headers, payload) VALUES (?, ?, ?)", row)
    return DecidedOutcome(
        event_id=event_id, event_type=event_type, payload=payload, headers=headers
    )


class Relay:
    """Publishes one event at a time, so each aggregate's versions stay in order."""

    def __init__(self, database: Database, brokers: str, topic: str) -> None:
        self.wake = threading.Event()
        self._database = database
        self._topic = topic
        self._producer = Producer(
            {
                "bootstrap.servers": brokers,
                "enable.idempotence": True,
                # librdkafka's default is another hash than that of Kafka's Java client.
                "partitioner": "murmur2_random",
                "linger.ms": 0,
            }
        )

    def run(self) -> None:
        while True:
            self.wake.clear()
            try:
                while self._publish_oldest():
                    pass
            except Exception:
                logging.exception("cannot publish; the event stays in the outbox")
            self.wake.wait(RETRY_SECONDS)

    def _publish_oldest(self) -> bool:
        with self._database.transaction() as db:
            row = db.execute("SELECT * FROM outbox ORDER BY position LIMIT 1").fetchone()
        if row is None:
            return False
        self._send(row)
        # After a crash here the event is published again, with the same ID.
        with self._database.transaction() as db:
            db.execute("DELETE FROM outbox WHERE position = ?", [row["position"]])
        return True

    def _send(self, row: Row) -> None:
        reports: list[KafkaError | None] = []
        self._producer.produce(
            self._topic,
            key=row["key"],
            value=row["payload"],
            headers=json.loads(row["headers"]),
            on_delivery=lambda error, _: reports.append(error),
        )
        self._producer.flush()
        if reports != [None]:
            raise OSError(f"Kafka has not acknowledged it: {reports}")
