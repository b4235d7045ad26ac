"""The participant of examples/onboarding.

See "A participant of your own saga" of docs/reference/protocol.md.
"""

import argparse
import json
import os
import uuid
from datetime import UTC, datetime
from sqlite3 import Connection

import grpc

import guard
from database import Database
from server import serve, start_relay, status
from tercet.saga.v1.command_pb2 import CommandContext, DecidedOutcome
from tercet.saga.v1.participant_pb2 import ExecuteRequest, ExecuteResponse

SCHEMA = "CREATE TABLE IF NOT EXISTS workspaces (signup TEXT PRIMARY KEY, name TEXT NOT NULL)"


def make(db: Connection, request: ExecuteRequest) -> DecidedOutcome:
    guard.require(request.name == "make", "name must be make")
    try:
        name = f"workspace-of-{json.loads(request.payload)['owner']['id']}"
    except (ValueError, LookupError, TypeError):
        name = ""
    guard.require(name, 'payload must be {"owner": {"id": …}}')
    db.execute("REPLACE INTO workspaces VALUES (?, ?)", (request.subject_id, name))
    return add_done(db, request.context, {"name": name})


def add_done(db: Connection, context: CommandContext, result: object) -> DecidedOutcome:
    """As `outbox.add`, but the event's aggregate is the command."""
    event_type = "tercet.saga.v1.StepDone"
    payload = json.dumps({"result": result})
    headers = {
        "ce_specversion": "1.0",
        "content-type": "application/json",
        "ce_id": str(uuid.uuid4()),
        "ce_type": event_type,
        "ce_dataschema": f"urn:tercet:schema:{event_type}",
        "ce_source": "//tercet/workspaces",
        "ce_aggregatetype": "command",
        "ce_subject": context.command_id,
        "ce_aggregateversion": "1",
        "ce_time": datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ"),
        "ce_sagaid": context.saga_id,
        "ce_correlationid": context.saga_id,
        "ce_commandid": context.command_id,
        "ce_outcome": "final",
    }
    row = (context.command_id, json.dumps(headers), payload)
    db.execute("INSERT INTO outbox (key, headers, payload) VALUES (?, ?, ?)", row)
    return DecidedOutcome(
        event_id=headers["ce_id"], event_type=event_type, payload=payload, headers=headers
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("database", nargs="?", default="workspaces.db", help="SQLite's file")
    database = Database(parser.parse_args().database)
    with database.transaction() as db:
        db.execute(SCHEMA)
    relay = start_relay(database, "workspaces")

    def execute(request: ExecuteRequest, context: grpc.ServicerContext) -> ExecuteResponse:
        try:
            with database.transaction() as db:
                ack = guard.decide(db, request.context, "forward", lambda: make(db, request))
        except guard.CommandError as error:
            context.abort_with_status(status(error))
        relay.wake.set()
        return ExecuteResponse(ack=ack)

    method: grpc.RpcMethodHandler[ExecuteRequest, ExecuteResponse]
    method = grpc.unary_unary_rpc_method_handler(
        execute, ExecuteRequest.FromString, ExecuteResponse.SerializeToString
    )
    service = "tercet.saga.v1.ParticipantService"
    address = os.environ.get("WORKSPACES_GRPC_ADDR", "127.0.0.1:50074")
    serve(address, [grpc.method_handlers_generic_handler(service, {"Execute": method})])


if __name__ == "__main__":
    main()
