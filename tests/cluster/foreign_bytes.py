#!/usr/bin/python3
"""A node whose store and locality are named in Latin-1 reports them as JSON, and keeps running."""

# mypy: allow-untyped-calls

import json
import os
import urllib.request

from harness.lone_node import LoneNode, succeeds
from harness.run import Run, check, main

NAME = os.fsdecode(b"caf\xe9")


def test(run: Run) -> None:
    node = LoneNode(run, "node")
    node.store = node.folder / NAME
    node.start()
    node.stop()
    (node.store / "former-1").mkdir()  # a condition names it
    node.start("--locality", f"region={NAME}")
    for path in "readyz", "readyz/replicas", "api/health", "api/ranges", "api/nodes":
        with urllib.request.urlopen(f"http://{node.http}/{path}", timeout=30) as response:
            document = json.load(response)
    check(document["nodes"][0]["locality"] == "region=caf\ufffd", f"the locality: {document}")
    for command in "node status", "events", "capacity", "dr assess":
        json.loads(succeeds(node.dbctl(*command.split(), "--format=json")))
    node.stop()


main(test, "foreign_bytes", 60)
