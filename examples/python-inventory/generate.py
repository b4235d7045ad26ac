"""Writes the package `tercet`, with the messages that this participant uses."""

import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
FILES = [
    "tercet/events/v1/inventory_events.proto",
    "tercet/events/v1/parts.proto",
    "tercet/inventory/v1/inventory_service.proto",
    "tercet/saga/v1/command.proto",
    "tercet/saga/v1/participant.proto",
]

if __name__ == "__main__":
    protos = sys.argv[1] if len(sys.argv) > 1 else HERE / "../../proto"
    options = [f"--proto_path={protos}", f"--python_out={HERE}", f"--pyi_out={HERE}"]
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", *options, *FILES], check=True)
