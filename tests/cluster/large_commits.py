#!/usr/bin/python3
"""Transactions that write more than one Raft command can hold, and whose timestamp a reader moves. Their intents are
then written again at the commit timestamp, which must take several commands."""

# mypy: allow-untyped-calls

from typing import Any

from harness import run as run_module, servers
from harness.zones import expect

# The columns, the rows and the bytes of each value.
SHAPES = {"one value": (1, 1, 64 << 20), "many rows": (1, 2200, 30_000), "wide rows": (600, 4, 30_000)}


def commit_after_reader(writer: Any, reader: Any, shape: tuple[int, int, int], anchor: int) -> None:
    """The transaction's record is in the range of the row `anchor`, which is that of the others only if positive."""
    columns, rows, size = shape
    writer.query("DROP TABLE IF EXISTS t")
    writer.query("CREATE TABLE t (id int PRIMARY KEY" + "".join(f", c{n} text" for n in range(columns)) + ")")
    writer.query("ALTER TABLE t SPLIT AT VALUES (0)")
    writer.query(f"BEGIN; INSERT INTO t (id) VALUES ({anchor}); TABLE t")
    source = f"generate_series(2, {rows + 1}) n, repeat('x', {size}) v"
    writer.query(f"INSERT INTO t SELECT n{', v' * columns} FROM {source}")
    expect(reader, "SELECT count(*) FROM t WHERE id > 1", "0")
    writer.query(f"UPDATE t SET c0 = '' WHERE id = {anchor}; COMMIT")
    expect(reader, "SELECT sum(length(c0)) FROM t", str(rows * size))
    reader.query("DELETE FROM t")


def test(run: Any) -> None:
    cluster = servers.Cluster(run, 1)
    cluster.up()
    with cluster.session(1, 120) as writer, cluster.session(1, 120) as reader:
        for name, shape in SHAPES.items():
            for anchor in -1, 1:
                commit_after_reader(writer, reader, shape, anchor)
            run.say(name)
    cluster.down()


run_module.main(test, "large_commits", deadline=240)
