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


def commit_after_long_key(writer: Any, reader: Any) -> None:
    """Each intent names a prefix of the first key. A split puts that prefix and the key into different ranges."""
    key = "repeat('k', 300000)"
    writer.query("CREATE TABLE keyed (k text PRIMARY KEY, n int); CREATE TABLE small (id int PRIMARY KEY)")
    writer.query(f"INSERT INTO keyed VALUES ({key}, 0)")
    for count, split in enumerate(("a", "k" * 600), 1):
        writer.query(f"ALTER TABLE keyed SPLIT AT VALUES ('{split}')")
        writer.query(f"BEGIN; UPDATE keyed SET n = n + 1 WHERE k = {key}; SELECT count(*) FROM keyed")
        writer.query("INSERT INTO small SELECT generate_series(1, 4000); SELECT count(*) FROM small; COMMIT")
        writer.query(f"BEGIN; UPDATE keyed SET n = n + 1 WHERE k = {key}; COMMIT")
        writer.query(f"UPDATE keyed SET n = n + 1 WHERE k = {key}")
        expect(reader, "SELECT n FROM keyed", str(3 * count))
        expect(reader, "WITH gone AS (DELETE FROM small RETURNING 1) SELECT count(*) FROM gone", "4000")


def test(run: Any) -> None:
    cluster = servers.Cluster(run, 1)
    cluster.up()
    with cluster.session(1, 120) as writer, cluster.session(1, 120) as reader:
        for name, shape in SHAPES.items():
            for anchor in -1, 1:
                commit_after_reader(writer, reader, shape, anchor)
            run.say(name)
        commit_after_long_key(writer, reader)
    cluster.down()


run_module.main(test, "large_commits", deadline=240)
