"""The five commands of inventory. The guard calls each at most once."""

import json
from collections import Counter
from dataclasses import dataclass, field
from datetime import UTC, datetime
from sqlite3 import Connection

from google.protobuf.message import Message

from guard import UUID, is_undo, require
from outbox import Event
from tercet.events.v1 import inventory_events_pb2 as events
from tercet.events.v1.parts_pb2 import MissingLine, StockLine
from tercet.inventory.v1 import inventory_service_pb2 as rpc


@dataclass
class Reservation:
    id: str
    order_id: str
    state: str = "NEW"
    lines: dict[str, int] = field(default_factory=dict)
    version: int = 0


def reserve(db: Connection, request: rpc.ReserveStockRequest) -> Event:
    require(request.lines, "lines must not be empty")
    require(all(line.quantity > 0 for line in request.lines), "each quantity must be 1 or more")
    reservation = load(db, request.reservation_id, request.order_id)
    require(reservation.state == "NEW", "reservation_id belongs to another saga")
    wanted: Counter[str] = Counter()
    for line in request.lines:
        wanted[line.sku] += line.quantity

    missing = [
        MissingLine(sku=sku, requested=quantity, available=left)
        for sku, quantity in wanted.items()
        if (left := available(db, sku)) < quantity
    ]
    if missing:
        refused = events.ReservationRefused(reason="OUT_OF_STOCK", missing_lines=missing)
        return save(db, reservation, "REFUSED", refused)

    reservation.lines = dict(wanted)
    move(db, reservation.lines, -1)
    reserved = events.StockReserved(lines=[StockLine(sku=s, quantity=n) for s, n in wanted.items()])
    reserved.expire_time.FromDatetime(datetime.now(UTC) + request.hold_ttl.ToTimedelta())
    return save(db, reservation, "PENDING", reserved)


def release(db: Connection, request: rpc.ReleaseReservationRequest) -> Event:
    reservation = load(db, request.reservation_id, request.order_id)
    changed = reservation.state == "PENDING"
    if changed:
        move(db, reservation.lines, +1)
    # If the undo comes first, this row is the tombstone.
    state = "RELEASED" if reservation.state in ("NEW", "PENDING") else reservation.state
    return save(db, reservation, state, events.ReservationReleased(changed=changed))


def commit(db: Connection, request: rpc.CommitReservationRequest) -> Event:
    reservation = load(db, request.reservation_id, None)
    if reservation.state in ("PENDING", "COMMITTED"):
        return save(db, reservation, "COMMITTED", events.ReservationCommitted())
    return save(db, reservation, reservation.state, events.CommitRefused(reason="NOT_HELD"))


def take_back(db: Connection, request: rpc.ReturnStockRequest) -> Event:
    reservation = load(db, request.reservation_id, request.order_id)
    was_sold = reservation.state in ("COMMITTED", "RETURNED")
    require(was_sold or is_undo(request.context), "the reservation was not sold")
    changed = reservation.state == "COMMITTED"
    if changed:
        move(db, reservation.lines, +1)
    state = "RETURNED" if was_sold else reservation.state
    return save(db, reservation, state, events.StockReturned(changed=changed))


def restock(db: Connection, request: rpc.RestockLinesRequest) -> Event:
    reservation = load(db, request.reservation_id, request.order_id)
    require(reservation.state in ("COMMITTED", "RETURNED"), "the reservation was not sold")
    restocked = events.LinesRestocked(unsellable=request.unsellable)
    for line in request.lines if reservation.state == "COMMITTED" else []:
        sold = reservation.lines.get(line.sku, 0)
        require(0 < line.quantity <= sold, f"the quantity of {line.sku} must be 1 to {sold}")
        # A later ReturnStock takes back only the rest.
        reservation.lines[line.sku] = sold - line.quantity
        restocked.lines.add(sku=line.sku, quantity=line.quantity)
        if not request.unsellable:
            move(db, {line.sku: line.quantity}, +1)
    return save(db, reservation, reservation.state, restocked)


def load(db: Connection, reservation_id: str, order_id: str | None) -> Reservation:
    """The stored reservation, or a new one for `order_id`."""
    require(UUID.fullmatch(reservation_id), "reservation_id must be a UUID")
    row = db.execute("SELECT * FROM reservations WHERE id = ?", [reservation_id]).fetchone()
    if row is None:
        require(order_id is not None, "the reservation does not exist")
        require(UUID.fullmatch(str(order_id)), "order_id must be a UUID")
        return Reservation(reservation_id, str(order_id))
    require(order_id in (None, row["order_id"]), "the reservation belongs to another order")
    lines = json.loads(row["lines"])
    return Reservation(row["id"], row["order_id"], row["state"], lines, row["version"])


def save(db: Connection, reservation: Reservation, state: str, body: Message) -> Event:
    """Each event has the next version of its reservation."""
    version = reservation.version + 1
    row = (reservation.id, reservation.order_id, state, json.dumps(reservation.lines), version)
    db.execute("REPLACE INTO reservations VALUES (?, ?, ?, ?, ?)", row)
    return Event(reservation.id, reservation.order_id, version, body)


def available(db: Connection, sku: str) -> int:
    row = db.execute("SELECT available FROM stock WHERE sku = ?", [sku]).fetchone()
    return row["available"] if row else 0


def move(db: Connection, lines: dict[str, int], sign: int) -> None:
    changes = [(sign * quantity, sku) for sku, quantity in lines.items()]
    db.executemany("UPDATE stock SET available = available + ? WHERE sku = ?", changes)
