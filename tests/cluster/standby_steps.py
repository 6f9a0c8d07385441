#!/usr/bin/python3
"""A standby receives every kind of object and refuses writes. dbctl standby is killed after each step and repeated:
at most one cluster accepts writes, and none is lost (W35)."""

import re

from harness import databases, run as run_module, suite
from harness.backup_node import BackupNode
from harness.killer import Killer
from harness.replicated import ROUNDS, ROWS, SCHEMA, await_mark
from harness.run import check
from harness.zones import expect, outcome

LATER = ("CREATE USER ann; GRANT SELECT ON heap TO ann", "CREATE DATABASE other", "ALTER TYPE mood ADD VALUE 'odd'",
         "SELECT lo_from_bytea(7, 'abc')", "CREATE INDEX ON t (note) WHERE id > 1", "COMMENT ON TABLE t IS 'x'",
         "CREATE MATERIALIZED VIEW m AS TABLE heap", "CREATE UNLOGGED TABLE u AS SELECT generate_series(1, 30000)")
REFUSED = ("INSERT INTO heap VALUES (1)", "CREATE TEMP TABLE x ()", "SELECT nextval('log_id_seq')", "CREATE USER bob",
           "SET TRANSACTION READ WRITE; DELETE FROM log", "ALTER TABLE child DISABLE TRIGGER ALL", "TRUNCATE log",
           "SELECT lo_unlink(7)", "CREATE EXTENSION citext", "SELECT 1; LOCK log", "CREATE DATABASE third")


def test(run):
    with BackupNode(run, "east") as east, BackupNode(run, "west") as west:
        killer, written = Killer(re.compile(rb"Q.*standby\('(follow|freeze|take_over|promote)", re.S)), []
        one, two = (node.cluster.session(1, 60) for node in (east, west))
        url = {node: node.cluster.nodes[1].url for node in (east, west)}
        via = {node: f"postgresql://postgres@127.0.0.1:{killer.listen(node.cluster.base_port)}" for node in url}

        def write():
            results = [outcome(session, "INSERT INTO log DEFAULT VALUES") for session in (one, two)]
            check("25006" in results and set(results) <= {None, "25006"}, f"writes: {results}")
            written.extend(result for result in results if result is None)

        def repeat(command, primary, standby, peer, kills):
            words = ["standby", command, "--primary", via[primary], "--standby", via[standby], "--peer-url", url[peer]]
            killer.repeat(run, words, write if command == "switchover" else lambda: None, kills)

        def compare(standby):
            check(suite.dbctl(run, 0, "standby", "compare", "--standby", url[standby])["keys"] > 30000, "few keys")

        one.query(f"{SCHEMA}; {ROWS}; CREATE TABLE log (id serial PRIMARY KEY)")
        check("not new" in suite.dbctl(run, 1, "standby", "create", "--primary", url[west], "--standby", url[east]),
              "a used cluster became a standby")
        repeat("create", east, west, east, 1)
        for statements in ROUNDS[0], LATER, ROUNDS[1]:
            for statement in statements:
                one.query(statement)
            await_mark(run, one, two)
        expect(two, "SELECT concat(pg_is_in_recovery(), lo_get(7), 'odd'::mood, 'ann'::regrole)", r"t\x616263oddann")
        for statement in REFUSED:
            expect(two, statement, "25006")
        for statement in "BEGIN; SELECT 1; PREPARE TRANSACTION 'reader'", "NOTIFY news", "SELECT pg_notify('news', '')":
            expect(two, statement, "25006")
        compare(west)
        check("still accept" in suite.dbctl(run, 1, "standby", "promote", "--standby", url[west]), "two primaries")
        repeat("switchover", east, west, west, 3)
        two.query("DROP DATABASE other")
        two.query("CREATE TABLE late AS TABLE u; DROP TABLE u")
        repeat("switchover", west, east, east, 3)
        await_mark(run, one, two)
        compare(west)
        east.cluster.kill(1)
        killer.repeat(run, ["standby", "promote", "--standby", via[west]], lambda: None, 1)
        expect(two, "SELECT count(*) FROM log", str(len(written)))
        expect(two, "INSERT INTO log DEFAULT VALUES RETURNING id > 1000000", "t")
        expect(two, "SELECT count(*) FROM orrery.index_faults", "0")
        databases.fails(two, "SET ROLE ann; SELECT orrery.standby('status')", "42501")
        databases.fails(two, "SELECT orrery.standby('rejoin', '')", "55000")  # without a URL, it connects nowhere


run_module.main(test, "standby_steps", 180)
