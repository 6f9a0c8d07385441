#!/usr/bin/python3
"""Recoveries in which range 1, the catalog and the rows are of different times. What is created or written afterwards
neither shows old rows nor destroys any."""

# mypy: allow-untyped-calls

import signal
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import run as run_module, suite
from harness.lone_node import LoneNode, attempt, fails, succeeds
from harness.replicated import await_true
from harness.run import check
from harness.zones import ZonedCluster, expect

ROWS_THERE = "WITH (regions = 'a,b,d', history_seconds = 30)"


def start_four(run: Any, name: str, tables: str, stale: int) -> tuple[ZonedCluster, Any]:
    """Of the two future survivors, node 3 has only the range `stale`. Node 4 leads the others."""
    cluster = ZonedCluster(run, name)
    for zone in "abcd":
        cluster.add(f"--locality=zone={zone}")
    session = cluster.session(1)
    session.query(tables)
    cluster.await_placement(session)
    for number, in session.rows("SELECT range FROM orrery.ranges"):
        suite.dbctl(run, 0, "range", "move", number, "--to", "3,1,2" if int(number) == stale else "4,1,2", "--host",
                    cluster.rpc(1))
    replicas = int(session.value("SELECT sum(cardinality(replicas)) FROM orrery.ranges"))
    run.wait_until(lambda: sum(cluster.metric(n, "orrery_kv_ranges") for n in cluster.nodes) == replicas, 90,
                   "removed replicas, which a recovery would use, are deleted")
    return cluster, session


def salvage(run: Any, cluster: ZonedCluster) -> Any:
    cluster.stop(1, 2, 4)
    for number in 3, 4:
        cluster.start(number, "--recovery")
        run.wait_until(lambda: "Recovery mode" in cluster.nodes[number].log.read_text(), 30, "recovery mode")
    for words in ("plan",), ("run", "--yes"):
        suite.dbctl(run, 0, "dr", *words, "--plan", cluster.folder / "plan.json", "--host", cluster.rpc(3))
    return cluster.session(3)


def await_erasure(run: Any, session: Any) -> None:
    """Spans are erased once a minute, in the order of their keys."""
    session.query("CREATE TABLE last WITH (history_seconds = 30) AS SELECT generate_series(1, 20000) AS n")
    size = "SELECT sum(bytes) FROM orrery.ranges WHERE range > 1"
    full = int(session.value(size))
    session.query("DROP TABLE last")
    run.wait_until(lambda: int(session.value(size)) < full / 2, 120, "a dropped table is erased", 1)


def old_catalog(run: Any) -> None:
    cluster, session = start_four(run, "catalog", "".join(
        f"CREATE TABLE {table} (id int PRIMARY KEY) {ROWS_THERE}; INSERT INTO {table} VALUES (1);"
        for table in ("emptied", "dropped", "widened")) +
        "CREATE TABLE parted (id int) PARTITION BY LIST (id);"
        f"CREATE TABLE part PARTITION OF parted DEFAULT {ROWS_THERE}; INSERT INTO parted VALUES (1)", stale=2)
    cluster.stop(3)
    for table in "widened", "parted":
        session.query(f"ALTER TABLE {table} ADD first text, ADD second text")
        session.query(f"UPDATE {table} SET first = 'old'")
    session.query("TRUNCATE emptied; DROP TABLE dropped")
    session = salvage(run, cluster)
    for table in "widened", "parted":
        session.query(f"ALTER TABLE {table} ADD third text, ADD fourth int DEFAULT 4")
        expect(session, f"SELECT t::text FROM {table} t", "(1,,4)")
    session.query("INSERT INTO emptied VALUES (2); INSERT INTO dropped VALUES (2)")
    if run_module.LONG:
        await_erasure(run, session)
    for table in "emptied", "dropped":
        expect(session, f"SELECT max(id) FROM {table}", "2")
    cluster.stop(3, 4)


def old_counter(run: Any) -> None:
    """Temporary tables and rolled-back statements use IDs too, so the counter may lack many."""
    cluster, session = start_four(run, "counter", f"CREATE TABLE early (id int) {ROWS_THERE}", stale=1)
    cluster.stop(3)
    first = int(session.value("SELECT 'early'::regclass::oid"))
    columns = ", ".join(f"c{number} int UNIQUE" for number in range(500))
    for _ in range(21):
        session.query(f"BEGIN; CREATE TABLE many ({columns}); ROLLBACK")
    session.query("CREATE TABLE late ()")
    late = int(session.value("SELECT 'late'::regclass::oid"))
    check(late > first + 10_000, "a recovery skips that many IDs in any case")
    session.query("CREATE TABLE resident (id int) WITH (residency = strict, regions = 'a,b,d')")
    session = salvage(run, cluster)
    session.query("CREATE TABLE fresh ()")
    check(int(session.value("SELECT 'fresh'::regclass::oid")) > late, "IDs that are in use will be assigned again")
    session.query("INSERT INTO resident VALUES (1)")
    cluster.stop(3, 4)


def old_move(run: Any) -> None:
    """Range 1 has the move as unfinished, and so takes the table's rows for an unused copy."""
    cluster, session = start_four(run, "move", f"CREATE TABLE moved {ROWS_THERE} AS SELECT 1 AS id", stale=1)
    with cluster.session(1) as reader:
        reader.query("BEGIN; TABLE moved")
        session.query(f"SELECT orrery.move_to_cold('moved', 'file://{cluster.folder}/cold')")
        await_true(run, session, "SELECT phase LIKE 'waiting for a lock%' FROM orrery.jobs")
        cluster.stop(3)
    await_true(run, session, "SELECT state = 'done' FROM orrery.jobs")
    session = salvage(run, cluster)
    suite.dbctl(run, 0, "dr", "inherited", "--take-over", "--host", cluster.rpc(3))
    await_true(run, session, "SELECT state = 'cancelled' FROM orrery.jobs")
    await_erasure(run, session)
    expect(session, "TABLE moved", "1")
    cluster.stop(3, 4)


def only_survivor(run: Any) -> None:
    """Node 3 completes the majorities of node 2, and receives the entries of node 1 some milliseconds late."""
    cluster = ZonedCluster(run, "only")
    for _ in range(3):
        cluster.add()
    session = cluster.session(2)
    session.query("CREATE TABLE early ()")
    for number in 1, 2:
        suite.dbctl(run, 0, "range", "move", number, "--to", number, "--host", cluster.rpc(1))
    for number in range(60):
        session.query(f"CREATE TABLE t{number} AS SELECT 1 AS n")
    last = int(session.value("SELECT 't59'::regclass::oid"))
    cluster.stop(1, 2, 3)
    node = LoneNode(run, "recovered")
    node.store = cluster.nodes[3].store
    run.command([run.bin / "dbserver", "recover", "--store", node.store])
    node.start("--max-memory=512", "--disk-reserve=64")
    succeeds(node.psql("CREATE TABLE fresh (n int PRIMARY KEY)"))
    check(int(succeeds(node.psql("SELECT 'fresh'::regclass::oid"))) > last + 1000, "no IDs were skipped")
    check(succeeds(node.psql("TABLE fresh")) == "", "a new table has rows")
    succeeds(node.psql("ALTER TABLE fresh SPLIT AT VALUES (1)"))
    check(int(succeeds(node.psql("SELECT max(range) FROM orrery.ranges"))) > 1000, "no range IDs were skipped")
    node.stop()
    (node.store / "recovery_unfinished").touch()
    fails(attempt([run.bin / "dbserver", "recover", "--store", node.store]), "unfinished")


def killed_in_splits(run: Any) -> None:
    """Node 3 completes every majority, so it has all acknowledged rows. Its logs often end in an unapplied split."""
    for round_number in range(8 if run_module.LONG else 1):
        cluster = ZonedCluster(run, f"splits{round_number}")
        for _ in range(3):
            cluster.add()
        session = cluster.session(2)
        session.query("CREATE TABLE t (n int PRIMARY KEY)")
        cluster.await_placement(session)
        cluster.stop(1, by=signal.SIGTERM)
        session.query("INSERT INTO t SELECT generate_series(1, 1000)")
        with ThreadPoolExecutor(10) as pool:
            for first in range(0, 1000, 100):  # the statements fail when their node is killed
                points = ", ".join(f"({number})" for number in range(first, first + 100))
                pool.submit(cluster.session(2).query, f"ALTER TABLE t SPLIT AT VALUES {points}")
            run.wait_until(lambda: cluster.metric(3, "orrery_kv_ranges") > 50, 60, "the splits have begun")
            cluster.stop(3, 2)
        node = LoneNode(run, f"recovered{round_number}")
        node.store = cluster.nodes[3].store
        run.command([run.bin / "dbserver", "recover", "--store", node.store])
        node.start("--max-memory=512", "--disk-reserve=64")
        succeeds(node.psql("SET statement_timeout = '40s'; UPDATE t SET n = -n"), "UPDATE 1000")
        node.stop()


PARTS = {part.__name__: part for part in (only_survivor, killed_in_splits, old_catalog, old_counter, old_move)}


def test(run: Any) -> None:
    for name, part in PARTS.items():
        if run.options.of == name or (not run.options.of and (run_module.LONG or part is not old_move)):
            part(run)
            run.say(name)


run_module.main(test, "uneven_survivors", 300, lambda parser: parser.add_argument("--of", choices=PARTS))
