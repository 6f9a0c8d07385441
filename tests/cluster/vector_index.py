#!/usr/bin/python3
"""A vector index that was created on an empty table rebuilds itself while three nodes write, and survives a backup."""

# mypy: allow-untyped-calls

import re
from typing import Any

from harness import run as run_module, servers
from harness.run import check
from harness.wire import Session

ROWS = 12_000
BLOCKS_MAX = 12  # the whole index has about 50
FILL = "INSERT INTO spots SELECT g, ARRAY[sin(g), sin(g * g), cos(7 * g)] FROM generate_series({}, {}) g"
SEARCH = "SELECT id FROM spots ORDER BY (v <-> '[0.3,0.2,0.1]'){} LIMIT 10"


def blocks_read(session: Any) -> int:
    plan = str(session.rows("EXPLAIN (ANALYZE, BUFFERS) " + SEARCH.format("")))
    return max(int(count) for count in re.findall(r"hit=(\d+)", plan))


def verify(session: Any) -> None:
    check(session.rows(SEARCH.format("")) == session.rows(SEARCH.format(" + 0")), "the index misses near rows")
    check(blocks_read(session) < BLOCKS_MAX, "the search reads most of the index")
    check(not session.rows("SELECT * FROM orrery.index_faults"), "the index does not match its table")


def test(run: Any) -> None:
    cluster = servers.Cluster(run, 3)
    cluster.up()
    with cluster.session(1) as first:
        first.query("CREATE DATABASE app")
    sessions = [Session(node.port, timeout=120, database="app") for node in cluster.nodes.values()]
    for statement in ("CREATE EXTENSION vector", "CREATE TABLE spots (id int PRIMARY KEY, v vector(3))",
                      "CREATE INDEX ON spots USING hnsw (v vector_l2_ops)", FILL.format(1, ROWS)):
        sessions[0].query(statement)
    numbers = iter(range(1, ROWS))

    def is_rebuilt() -> bool:
        for session, n in zip(sessions, numbers):
            session.query(f"UPDATE spots SET v = v * v WHERE id = {n}; DELETE FROM spots WHERE id = {ROWS - n};" +
                          FILL.format(ROWS + n, ROWS + n))
        return blocks_read(sessions[1]) < BLOCKS_MAX

    run.wait_until(is_rebuilt, 120, "the index has lists")
    for session in sessions:
        verify(session)
    location = f"file://{run.folder}/backup"
    cluster.dbctl("backup", "create", location)
    cluster.down()
    restored = servers.Cluster(run, 1, "restored")
    restored.up()
    restored.dbctl("restore", "--from", location, timeout=120)
    verify(Session(restored.nodes[1].port, timeout=120, database="app"))
    restored.down()


run_module.main(test, "vector_index", deadline=240)
