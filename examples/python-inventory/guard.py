"""Decides each command once: "Context", "The guard" and "Epochs" of docs/reference/protocol.md."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from sqlite3 import Connection

import grpc

from tercet.saga.v1.command_pb2 import (
    DIRECTION_BACKWARD,
    DIRECTION_FORWARD,
    CommandAck,
    CommandContext,
    DecidedOutcome,
)

DIRECTIONS = {"forward": DIRECTION_FORWARD, "backward": DIRECTION_BACKWARD}
UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
STEP = re.compile(r"[a-z0-9-]{1,63}")


@dataclass
class CommandError(Exception):
    """Ends the call with a gRPC error. A business refusal is an outcome instead."""

    code: grpc.StatusCode
    reason: str
    message: str
    metadata: dict[str, str] = field(default_factory=dict)


def require(condition: object, message: str) -> None:
    if not condition:
        raise CommandError(grpc.StatusCode.INVALID_ARGUMENT, "INVALID_ARGUMENT", message)


def is_undo(context: CommandContext) -> bool:
    return context.direction == DIRECTION_BACKWARD


def validate(context: CommandContext, direction: str) -> None:
    command_id = f"{context.saga_id}:{context.step}:{direction}"
    require(UUID.fullmatch(context.saga_id), "context.saga_id must be a UUID")
    require(STEP.fullmatch(context.step), "context.step must be 1 to 63 of a-z, 0-9 and -")
    require(context.direction == DIRECTIONS[direction], f"context.direction must be {direction}")
    require(context.command_id == command_id, f"context.command_id must be {command_id}")
    require(context.epoch >= 1, "context.epoch must be 1 or more")


def decide(
    db: Connection, context: CommandContext, direction: str, work: Callable[[], DecidedOutcome]
) -> CommandAck:
    """Runs `work` if the command is fresh. It adds its outcome to the outbox, and returns a copy.

    The work ends in this transaction, so no command is ever open. Transactions run one at a time,
    so reading before inserting is safe. In a database with concurrent writers, insert first.
    """
    validate(context, direction)
    saga_id, step, epoch = context.saga_id, context.step, context.epoch
    key = (saga_id, step, direction)
    refused = grpc.StatusCode.FAILED_PRECONDITION

    (highest,) = db.execute("SELECT max(epoch) FROM guards WHERE saga_id = ?", [saga_id]).fetchone()
    if highest is not None and highest > epoch:
        metadata = {"highest_epoch": str(highest)}
        raise CommandError(refused, "STALE_EPOCH", f"the saga is at epoch {highest}", metadata)

    guard = db.execute(
        "UPDATE guards SET epoch = ? WHERE (saga_id, step, direction) = (?, ?, ?) RETURNING *",
        (epoch, *key),
    ).fetchone()
    if guard and guard["undone"]:
        raise CommandError(refused, "STEP_ALREADY_UNDONE", "the step was already undone")
    if guard:
        stored = DecidedOutcome.FromString(guard["outcome"])
        return CommandAck(state=CommandAck.STATE_DECIDED, decided=stored)

    if direction == "backward":
        # Also if the forward command has not come yet: then it will never run.
        db.execute(
            "INSERT INTO guards VALUES (?, ?, 'forward', ?, 1, NULL)"
            " ON CONFLICT DO UPDATE SET undone = 1",
            (saga_id, step, epoch),
        )
    outcome = work().SerializeToString()
    db.execute("INSERT INTO guards VALUES (?, ?, ?, ?, 0, ?)", (*key, epoch, outcome))
    return CommandAck(state=CommandAck.STATE_ACCEPTED)
