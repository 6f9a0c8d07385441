#!/usr/bin/python3
"""Tables go through every change that replaces, moves or erases their storage. After each, the archive and the
incremental backups of the cluster, a database and a table restore the rows that the tables then had."""

import contextlib
import pathlib
import tarfile

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.run import check
from harness.wire import Session

TABLES = "t", "p", "m"
SCHEMA = """
    CREATE TABLE p (id int PRIMARY KEY, k int, v text) PARTITION BY RANGE (id);
    CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (100);
    CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (100) TO (200);
    INSERT INTO p SELECT g, g, 'p' FROM generate_series(0, 199) g;
    CREATE TABLE t (LIKE p INCLUDING ALL);
    INSERT INTO t SELECT g, g, 't' FROM generate_series(0, 199) g;
    UPDATE t SET v = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 9000) g) WHERE id = 1;
    CREATE MATERIALIZED VIEW m AS SELECT id, md5(v) FROM t"""
SWAP = "ALTER TABLE p RENAME TO was; ALTER TABLE t RENAME TO p; ALTER TABLE was RENAME TO t"
# The steps of a story keep their order. MOVE takes a table, and a location unless the table comes back.
STORIES = [
    ["MOVE t cold", "CREATE INDEX ON t (v) WHERE id > 1", "MOVE t"],
    ["MOVE p1 cold", "TRUNCATE p1; INSERT INTO p1 SELECT g, g, 'new' FROM generate_series(0, 50) g"],
    ["ALTER TABLE p DETACH PARTITION p2; DELETE FROM p2 WHERE id % 5 = 0",
     "ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (100) TO (200)"],
    [SWAP + "; DELETE FROM t WHERE id % 7 = 0", SWAP],
    ["ALTER TABLE p ALTER k TYPE numeric; UPDATE t SET v = 'changed' WHERE id % 3 = 0", "REFRESH MATERIALIZED VIEW m"],
    ["CREATE INDEX CONCURRENTLY by_k ON t (k)", "REINDEX TABLE CONCURRENTLY t", "DROP INDEX by_k"],
]
PARTS = {"cluster": [], "database": ["--database=d"], "table": ["--table=d.public.p"]}


def connect(node, database):
    return Session(node.cluster.nodes[1].port, database=database, timeout=60)


def take_step(run, session, step):
    if not step.startswith("MOVE"):
        session.query(step)
        return
    table, *location = step.split()[1:]
    call = f"move_to_cold('{table}', 'file://{run.folder}/cold')" if location else f"move_to_local('{table}')"
    session.query(f"SELECT orrery.{call}")
    is_cold = f"SELECT count(*) FROM orrery.cold_tables WHERE relation = '{table}'"
    run.wait_until(lambda: session.value(is_cold) == str(len(location)), 30, step)


def contents(session, table):
    return session.value(f"SELECT count(*) || ' ' || md5(string_agg(x::text, '' ORDER BY id)) FROM {table} x")


def check_restore(run, node, place, time, expected):
    name = f"r{run.random.getrandbits(48)}"
    restore = "restore", "--from", f"file://{run.folder}/{place}", "--to", time
    if place == "table":
        node.dbctl(*restore, "--table=d.public.p", f"--as-schema={name}")
        database, tables = "d", {"p": f"{name}.p"}
    else:
        node.dbctl(*restore, "--database=d", f"--as-database={name}")
        database, tables = name, {table: table for table in TABLES}
    with contextlib.closing(connect(node, database)) as session:
        for table, restored in tables.items():
            found = contents(session, restored)
            check(found == expected[table], f"the {place} has {found} in {table} instead of {expected[table]}")


def restore_earlier_archive(run, node):
    """An earlier version wrote this archive while the tables t and h, of 100 rows each, were moved to cold storage."""
    with tarfile.open(pathlib.Path(__file__).with_name("restores") / "cold_anchors.tar.xz") as archive:
        archive.extractall(run.folder / "earlier")
    restore = "restore", "--from", f"file://{run.folder}/earlier", "--table=t"
    node.refuses("the archive lacks the rows of table", *restore)
    node.dbctl(*restore, "--no-verify")
    check(node.sql("SELECT count(*) FROM t") == "0", "an anchor was restored as a row")


def test(run):
    with BackupNode(run, "node", "--max-clock-offset=20") as node:
        restore_earlier_archive(run, node)
        node.sql("CREATE DATABASE d")
        session = connect(node, "d")
        session.query(SCHEMA)
        node.dbctl("archive", "start", f"file://{run.folder}/archive")
        run.wait_until(lambda: node.dbctl("archive", "status").get("reached"), 30, "the archive begins", 0.2)
        moments = []
        for step in ["SELECT"] + sum(run.random.sample(STORIES, len(STORIES)), []):
            take_step(run, session, step)
            times = {"archive": session.value("SELECT now()")}
            for part in {"table", run.random.choice(list(PARTS))}:
                place = f"file://{run.folder}/{part}"
                times[part] = node.dbctl("backup", "create", place, "--incremental", *PARTS[part])["to"]
            moments.append((step, times, {table: contents(session, table) for table in TABLES}))
        end = session.value("SELECT now()")
        session.query("DELETE FROM t")  # an idle archive would wait with its next segment
        run.wait_until(lambda: session.value(f"SELECT '{node.dbctl('archive', 'status')['reached']}' > "
                                             f"'{end}'::timestamptz") == "t", 30, "the archive has it all", 0.2)
        node.dbctl("archive", "stop")
        for step, times, expected in moments:
            run.say(f"after {step}")
            for place, time in times.items():
                check_restore(run, node, place, time, expected)


run_module.main(test, "backup_histories", 240)
