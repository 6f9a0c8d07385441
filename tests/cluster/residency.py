#!/usr/bin/python3
"""Strict residency: after loads, reports, splits, faults and repairs, no file outside the region has a value."""

import os
import pathlib
import signal
from concurrent.futures import ThreadPoolExecutor

from harness import run as run_module
from harness import suite
from harness.lone_node import LoneNode
from harness.run import check
from harness.wire import Session
from harness.zones import ZonedCluster, expect, outcome

MARKER = "qzmarkerxj"
INSIDE, OUTSIDE = (2, 4, 5, 6), (1, 3)
STRICT = "residency = strict, regions = 'eu'"
ROWS = 20000
# The statements compute the values, because a gateway may log the text that its clients send.
VALUE = "reverse('jxrekramzq')"
ROW = f"{VALUE} || g, g % 100, {VALUE} || md5(g::text)"


def holds_marker(path):
    try:
        data = path.read_bytes()
    except (FileNotFoundError, IsADirectoryError):
        return False
    return any(form in data for form in (MARKER.encode(), MARKER.encode().hex().encode(),
                                         MARKER.encode().hex().upper().encode()))


def open_files(node):
    """Includes temporary files, which have no name."""
    def is_in_store(link):
        try:
            return os.readlink(link).startswith(str(node.store))
        except FileNotFoundError:
            return False
    folder = pathlib.Path(f"/proc/{node.process.pid}/fd")
    return list(filter(is_in_store, folder.iterdir())) if node.process.poll() is None else []


def files_with_marker(cluster, numbers):
    nodes = [cluster.nodes[number] for number in numbers]
    return [path for node in nodes for path in (node.log, *node.store.rglob("*"), *open_files(node))
            if holds_marker(path)]


def search(cluster, after):
    """Each step ends with a search, while the write-ahead log still has its writes uncompressed."""
    found = files_with_marker(cluster, OUTSIDE)
    check(not found, f"after {after}, values are outside their region: {found}")


def refusals(session):
    for options, code in (("residency = strict", "22023"), ("residency = perhaps", "22023"),
                          (f"{STRICT}, global = on", "22023"), (f"{STRICT}, non_voters = 'us'", "22023"),
                          ("residency = strict, regions = 'mars'", "55000"),
                          ("residency = strict, regions = 'us'", "55000")):
        expect(session, f"CREATE TABLE refused () WITH ({options})", code)
    expect(session, f"CREATE TEMPORARY TABLE refused () WITH ({STRICT})", "0A000")


def load(cluster, session):
    session.query(f"BEGIN; CREATE TABLE people (name text PRIMARY KEY, n int, note text) WITH ({STRICT});"
                  f"INSERT INTO people SELECT {ROW} FROM generate_series(1, {ROWS}) g; COMMIT")
    session.query("CREATE TABLE plain (id int PRIMARY KEY, n int); INSERT INTO plain VALUES (1, 0)")
    search(cluster, "a load")
    check(files_with_marker(cluster, INSIDE), "the search finds nothing within the region either")
    session.query(f"ALTER TABLE people SPLIT AT SELECT {VALUE} || g FROM generate_series(2, 8) g")
    session.query("ALTER TABLE people SCATTER")
    search(cluster, "splits")
    session.query("SET orrery.checkpoint_rows = 2000")
    session.query("CREATE UNIQUE INDEX CONCURRENTLY ON people (note)")
    expect(session, "ALTER TABLE people ALTER note TYPE int USING note::int", "22P02")
    expect(session, "CREATE INDEX CONCURRENTLY ON people ((note::int))", "22P02")  # it fails on other nodes first
    session.query("ALTER TABLE people ALTER n TYPE bigint")
    session.query(f"ALTER TABLE people SPLIT AT SELECT {VALUE} || g FROM generate_series(2, 8) g")
    session.query("ANALYZE people")
    expect(session, "SELECT n_distinct || ' ' || (histogram_bounds IS NULL) FROM pg_stats "
                    "WHERE tablename = 'people' AND attname = 'n'", "100 true")
    search(cluster, "schema changes and ANALYZE")


def transactions(cluster, session):
    session.query("CREATE PUBLICATION unrelated FOR TABLE plain")  # commits then record the order of their changes
    strict = f"UPDATE people SET n = n + 1 WHERE name IN ({VALUE} || 3, {VALUE} || 7);"
    plain = "UPDATE plain SET n = n + 1;"
    intents = "DECLARE c CURSOR FOR SELECT FROM plain; FETCH c;"
    for body in strict + plain, plain + strict, strict + intents + plain, plain + intents + strict:
        for end in "COMMIT", "ROLLBACK":
            session.query(f"BEGIN; {body} {end}")
        session.query(f"BEGIN; {body} {'CLOSE c;' * (intents in body)} PREPARE TRANSACTION 'p'")
        session.query("COMMIT PREPARED 'p'")
    expect(session, f"SELECT n - 3 = (SELECT n FROM plain) FROM people WHERE name = {VALUE} || 3", "t")
    search(cluster, "transactions with other tables")
    session.query("DROP PUBLICATION unrelated")


def reports(run, cluster, session):
    def has_column_files():
        expect(session, "SELECT count(DISTINCT note) FROM people", str(ROWS))
        return any(holds_marker(path) for number in INSIDE for path in cluster.nodes[number].store.glob("columns/*"))
    run.wait_until(has_column_files, 60, "column files are built", 0.5)
    session.query("BEGIN; SET LOCAL orrery.execution_seed = 1")
    session.query("DECLARE c CURSOR FOR SELECT * FROM people ORDER BY note || ''; FETCH c")
    check(any("#" in os.readlink(link) or "temporary" in os.readlink(link) for link in open_files(cluster.nodes[1])),
          "the sort has not spilled")
    search(cluster, "reports")
    session.query("COMMIT")


def partitions(run, session):
    session.query("CREATE TABLE sales (region text, note text) PARTITION BY LIST (region) WITH (residency = strict);"
                  "CREATE TABLE sales_eu PARTITION OF sales FOR VALUES IN ('eu') WITH (lease_region = 'eu');"
                  f"INSERT INTO sales VALUES ('eu', {VALUE}); CREATE TABLE loose (LIKE sales)")
    expect(session, "CREATE TABLE sales_us PARTITION OF sales FOR VALUES IN ('us')", "22023")
    expect(session, "ALTER TABLE sales ATTACH PARTITION loose DEFAULT", "42P17")
    expect(session, "ALTER TABLE sales_eu RESET (residency)", "42P17")
    session.query("INSERT INTO loose VALUES ('ap', 'early'), ('ap', 'early'); ANALYZE loose")
    common = "SELECT count(most_common_vals) FROM pg_stats WHERE tablename = 'loose'"
    expect(session, common, "2")
    session.query(f"ALTER TABLE loose SET ({STRICT})")
    run.wait_until(lambda: outcome(session, common) == "0", 30, "earlier statistics lose their values")
    check(any("can remain" in notice for notice in session.notices), "no warning about the earlier rows")
    session.query(f"ALTER TABLE sales ATTACH PARTITION loose DEFAULT; INSERT INTO sales VALUES ('ap', {VALUE})")
    expect(session, "SELECT count(*) FROM sales", "4")
    session.query(f"ALTER TABLE sales DETACH PARTITION sales_eu; TRUNCATE sales_eu;"
                  f"INSERT INTO sales_eu VALUES ('eu', {VALUE});"
                  f"CREATE MATERIALIZED VIEW notes WITH ({STRICT}) AS SELECT note FROM sales_eu;"
                  "REFRESH MATERIALIZED VIEW notes")
    for change in "SET (regions = 'us')", "RESET (residency)":
        expect(session, f"ALTER MATERIALIZED VIEW notes {change}", "0A000")


def moved_row(run, cluster, session):
    """The partition that the row leaves is in all regions."""
    session.query("CREATE TABLE moves (region text, name text, PRIMARY KEY (region, name)) PARTITION BY LIST (region);"
                  f"CREATE TABLE moves_eu PARTITION OF moves FOR VALUES IN ('eu') WITH ({STRICT});"
                  "CREATE TABLE moves_rest PARTITION OF moves DEFAULT; INSERT INTO moves VALUES ('us', 'a')")
    session.query(f"BEGIN; UPDATE moves SET region = 'eu', name = {VALUE}")
    with cluster.session(1) as waiter, cluster.session(1) as watcher, ThreadPoolExecutor(1) as pool:
        deletion = pool.submit(outcome, waiter, "DELETE FROM moves WHERE name <> ''")
        run.wait_until(lambda: watcher.rows("SELECT FROM pg_locks WHERE NOT granted"), 30, "the deletion waits")
        session.query("COMMIT")
        check(deletion.result() == "40001", f"a deletion of the moved row ends with {deletion.result()}")
    search(cluster, "a row has moved")


def lock_wait(run, cluster, session):
    update = f"UPDATE people SET n = n WHERE name = {VALUE} || 9"
    recorded = "SELECT FROM orrery.lock_history WHERE relation_name LIKE '%people%'"
    session.query(f"BEGIN; {update}")
    with cluster.session(1) as waiter, cluster.session(1) as watcher, ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(waiter.query, update)
        try:
            run.wait_until(lambda: watcher.rows(recorded), 30, "the wait is recorded", 0.3)
        finally:
            session.query("COMMIT")
        waiting.result()
    cluster.stop(1, by=signal.SIGTERM)  # it stores its history
    search(cluster, "a wait for a lock")
    cluster.start(1)
    cluster.await_ready(1)


def copies(run, cluster, session):
    def dbctl(status, *words):
        return suite.dbctl(run, status, *words, "--host", cluster.rpc(1))
    backups = f"file://{run.folder}/backups"
    dbctl(0, "backup", "create", backups)
    dbctl(0, "restore", "--from", backups, "--table", "people", "--as-table", "restored")
    dbctl(0, "restore", "--from", backups, "--database", "postgres", "--as-database", "again")
    dbctl(0, "verify")
    expect(session, "SELECT count(*) FROM restored", str(ROWS))
    expect(session, f"SELECT orrery.move_to_cold('restored', 'file://{run.folder}/cold')", "0A000")
    search(cluster, "a backup and restores")


def replicas_of_people(session):
    return session.rows("SELECT DISTINCT unnest(replicas) FROM orrery.ranges "
                        "WHERE 'people'::regclass = ANY (relations) ORDER BY 1")


def faults(run, cluster, session):
    some = session.value("SELECT min(range) FROM orrery.ranges WHERE 'people'::regclass = ANY (relations)")
    suite.dbctl(run, 1, "range", "move", some, "--to", 1, "--host", cluster.rpc(1))
    cluster.stop(6)
    run.wait_until(lambda: replicas_of_people(session) == [("2",), ("4",), ("5",)], 90, "node 6 is replaced", 0.3)
    cluster.await_placement(session)
    # No node of the region is left to take these replicas.
    cluster.stop(5)
    run.wait_until(lambda: outcome(session, "SELECT bool_or(obstacle LIKE '%allowed regions: 2%') FROM "
                                            "orrery.placement_violations") == "t", 60, "the shortage is reported", 0.3)
    cluster.await_placement(session)
    check(replicas_of_people(session) == [("2",), ("4",), ("5",)], "a replica has left the region")
    session.query(f"INSERT INTO people SELECT {ROW} FROM generate_series(0, 0) g")
    search(cluster, "faults and repairs")


def salvage(run, cluster, *survivors):
    cluster.stop(*cluster.running())
    for number in survivors:
        cluster.nodes[number].log.write_text("")
        cluster.start(number, "--recovery")
        run.wait_until(lambda: "Recovery mode" in cluster.nodes[number].log.read_text(), 30, "recovery mode")
    for words in ("plan",), ("run", "--yes"):
        suite.dbctl(run, 0, "dr", *words, f"--plan=plan{len(survivors)}.json", "--host", cluster.rpc(1))


def partial_loss(run, cluster):
    salvage(run, cluster, 1, 2, 3)
    with cluster.session(1) as session:
        expect(session, "SELECT count(*) FROM people", str(ROWS + 1))
        session.query(f"DELETE FROM people WHERE n = 5; ALTER TABLE people SPLIT AT VALUES ({VALUE} || 55)")
        cluster.await_placement(session)  # node 1 then has the system ranges, for the next salvage
    search(cluster, "a salvage")


def loss_of_region(run, cluster):
    insert = f"INSERT INTO people VALUES ({VALUE}) RETURNING 1"
    salvage(run, cluster, 1)
    with cluster.session(1) as session:
        cluster_id = suite.dbctl(run, 0, "cluster", "status", "--host", cluster.rpc(1))["cluster"]
        expect(session, insert, "55000")
        expect(session, f"ALTER TABLE people SPLIT AT VALUES ({VALUE})", "55000")
        for zone in "abc":
            cluster.add(f"--locality=region=eu,zone={zone}", f"--cluster={cluster_id}")
        run.wait_until(lambda: outcome(session, insert) == "1", 30, "new nodes of the region take the table", 0.3)
    search(cluster, "the loss of the region")


def single_node(run):
    node = LoneNode(run, "alone")
    for region, result in ("eu", "1"), ("us", "55000"):
        node.start(f"--locality=region={region}")
        with Session(node.port, timeout=60) as session:
            session.query(f"CREATE TABLE IF NOT EXISTS people (n int) WITH ({STRICT})")
            expect(session, "INSERT INTO people VALUES (1) RETURNING n", result)
        node.stop()


def test(run):
    single_node(run)
    cluster = ZonedCluster(run)
    for number in range(1, 7):
        cluster.add(f"--locality=region={'eu' if number in INSIDE else 'us'},zone=z{number}", "--repair-delay=3")
    with cluster.session(1) as session:
        refusals(session)
        load(cluster, session)
        transactions(cluster, session)
        reports(run, cluster, session)
        partitions(run, session)
        moved_row(run, cluster, session)
        lock_wait(run, cluster, session)
    with cluster.session(1) as session:
        copies(run, cluster, session)
        faults(run, cluster, session)
    partial_loss(run, cluster)
    loss_of_region(run, cluster)
    cluster.stop(*cluster.running())


run_module.main(test, "residency", deadline=400)
