#!/usr/bin/python3
"""A cluster of a released binary is upgraded node by node under pgbench and `orders`, with the version held. It goes
back, is upgraded again, and is finalized. No transaction is lost, and each release reads what the other has stored.
"""

import json
import pathlib
import signal

from harness import orders, pgbench, processes, run as run_module, servers
from harness.run import PATIENCE, ROOT, Failure, check
from harness.wire import ServerError

RELEASES = ("111b397e", "4a05eb87", "ed517524")
STORED = "encode(decode(substring(ev_action::text, 'storedQuery ([0-9a-f]*)'), 'hex'), 'escape')"
BY_NAMES = f"SELECT count(*) FROM pg_rewrite WHERE {STORED} NOT LIKE '/*ids%'"
SCHEMA = """
    CREATE TYPE mood{n} AS ENUM ('low', 'high');
    CREATE TYPE span{n} AS (since int, until int);
    CREATE TABLE stall{n} (id int PRIMARY KEY, rent int CHECK (rent > 0), m mood{n} DEFAULT 'high', s span{n},
                           twice int GENERATED ALWAYS AS (2 * rent) STORED);
    CREATE TABLE lease{n} (id int PRIMARY KEY, stall int REFERENCES stall{n} ON UPDATE CASCADE);
    CREATE INDEX ON stall{n} ((rent + 1), ((s).since)) WHERE m = 'high';
    CREATE VIEW let{n} AS SELECT s.id, rent, twice, m, (s.s).until, l.id AS lease
        FROM stall{n} s JOIN lease{n} l ON l.stall = s.id WHERE m <> 'low';
    CREATE VIEW dear{n} AS SELECT * FROM let{n} WHERE rent > (SELECT min(rent) FROM stall{n});
    INSERT INTO stall{n} (id, rent, s) VALUES (1, 10, (1, 2)), (2, 20, (3, 4));
    INSERT INTO lease{n} VALUES (7, 2)"""
CHANGES = """
    ALTER TABLE stall{n} RENAME rent TO price;
    ALTER TABLE lease{n} ADD note text;
    UPDATE stall{n} SET id = id + 100"""
SHARDED = "CREATE TABLE sharded (id int PRIMARY KEY WITH (buckets = 4))"
OF_VERSION_19 = ["CREATE VIEW stems AS SELECT to_tsvector('a')::text", "CREATE DOMAIN spot AS point",
                 "CREATE EXTENSION ltree", "CREATE TYPE hours AS RANGE (subtype = time)", "SELECT lo_create(0)",
                 "CREATE COLLATION loose (provider = icu, locale = 'und', deterministic = false)"]
OF_VERSION_24 = ["CREATE TABLE moments (at pg_snapshot)", "CREATE RULE keep AS ON DELETE TO lease0 DO INSTEAD NOTHING"]
# Version 25 accepted and ignored the clause, which is now an error in a new statement.
SAMPLED = "CREATE VIEW one AS SELECT 1; CREATE VIEW sampled AS SELECT * FROM one TABLESAMPLE BERNOULLI (0)"
BULK = """
    CREATE TABLE crates{n} (id int PRIMARY KEY, weight int);
    CREATE INDEX ON crates{n} (weight);
    INSERT INTO crates{n} SELECT i, i FROM generate_series(1, 40000) i;
    UPDATE crates{n} SET weight = -weight;
    DELETE FROM crates{n} WHERE id > 10"""
ROW = ["102", "20", "40", "high", "4", "7"]


def run_each(cluster, node, statements, number):
    with cluster.session(node, 120) as session:
        for statement in statements.format(n=number).split(";"):
            session.query(statement)


def read_everywhere(cluster, schemas):
    draw_tickets(cluster)
    for node in cluster.nodes:
        with cluster.session(node, 120) as session:
            for number in range(schemas):
                rows = [list(row) for row in session.rows(f"SELECT * FROM dear{number}")]
                check(rows == [ROW], f"node {node} shows {rows} in dear{number}")
                session.query(f"BEGIN; INSERT INTO stall{number} (id, price) VALUES (3, 30); ROLLBACK")
            check(not session.rows("SELECT * FROM orrery.index_faults"), f"node {node} finds faults in indexes")


def change_many_rows(cluster, node, number):
    run_each(cluster, node, BULK, number)
    for reader in cluster.nodes:
        with cluster.session(reader, 120) as session:
            total = session.value(f"SELECT sum(weight) FROM crates{number}")
            check(total == "-55", f"node {reader} shows a sum of {total} in crates{number}")


def draw_tickets(cluster):
    """Returns a sequence value and a transaction ID from each node, twice. The table's keys refuse repeated ones."""
    drawn = []
    for node in [*cluster.nodes] * 2:
        with cluster.session(node, 120) as session:
            drawn += session.rows("INSERT INTO tickets (xid) VALUES (txid_current()) RETURNING id, xid")
    return [(int(number), int(xid)) for number, xid in drawn]


def check_ordered_tickets(cluster, session, old_version):
    drawn = draw_tickets(cluster)
    number, xid = drawn[0]
    check(drawn == [(number + i, xid + i) for i in range(len(drawn))], f"values or IDs are not consecutive: {drawn}")
    later = session.value(f"SELECT count(*) FROM tickets WHERE id >= {number} OR xid >= {xid}")
    check(int(later) == len(drawn), "values or IDs do not continue above those of the older release")
    outcomes = [row[0] for row in session.rows("SELECT DISTINCT txid_status(xid) FROM tickets")]
    check(old_version < 15 or outcomes == ["committed"], f"the outcomes of earlier IDs are {outcomes}")


def cluster_version(cluster, node):
    return json.loads(cluster.http(node, "/api/nodes", 30)[1])["cluster_version"]


def restart(run, cluster, node, programs):
    def is_ready():
        return succeeds(lambda: cluster.dbctl("upgrade", "check"))
    run.wait_until(is_ready, 60, "the preflight check passes")
    with orders.running(run, cluster, [n for n in cluster.nodes if n != node], f"node {node} restarts", rate=20):
        cluster.signal(node, signal.SIGTERM)
        check(processes.wait_gone([cluster.nodes[node].pid], 30 * PATIENCE), f"node {node} does not stop")
        check(not is_ready(), "the preflight check passes while a node is down")
        cluster.nodes[node].command[0] = str(programs / "dbserver")
        cluster.start(node)
        run.wait_until(lambda: cluster.readiness(node)[0], 60, f"node {node} is ready")
        cluster.wait_whole(60)


def succeeds(action):
    try:
        action()
    except (Failure, ServerError):
        return False
    return True


def stop_loads(loads):
    reports = [pgbench.stop(load, 120) for load in loads]
    for report in reports:
        check(report.clean, f"pgbench is not clean (exit {report.status}):\n{report.text}{report.errors}")
    return int(sum(report.processed for report in reports))


def test(run):
    current = run.bin
    run.bin = pathlib.Path(run.command([ROOT / "tools" / "dev" / "released.sh", run.options.release], 3600).strip())
    cluster = servers.Cluster(run, 3)
    cluster.up()
    released, run.bin = run.bin, current
    old_version = cluster_version(cluster, 1)
    newer = (OF_VERSION_24 if old_version < 24 else []) + ([SHARDED, *OF_VERSION_19] if old_version < 19 else [])
    pgbench.initialise(run, cluster.nodes[1].port, 1, 120)
    orders.initialise(run, cluster)
    cluster.dbctl("range", "split", "\\x09")
    cluster.wait_whole(60)
    run_each(cluster, 1, "CREATE TABLE tickets (id serial PRIMARY KEY, xid bigint UNIQUE)", 0)
    if old_version == 25:
        run_each(cluster, 1, SAMPLED, 0)
    committed = schemas = 0
    for node in sorted(cluster.nodes):
        check(cluster_version(cluster, 1) == old_version, f"the cluster version rose before node {node} was upgraded")
        others = [other for other in sorted(cluster.nodes) if other != node]
        loads = [pgbench.start(cluster.nodes[other].port, "-n", "-c", 2, "-R", 20, "-T", 3600) for other in others]
        restart(run, cluster, node, current)
        if node == 1:
            cluster.dbctl("upgrade", "hold", at=1)
            check(not succeeds(lambda: cluster.dbctl("upgrade", "finalize", at=1)), "finalized beside older nodes")
        loads.append(pgbench.start(cluster.nodes[node].port, "-n", "-c", 2, "-R", 20, "-T", 3600))
        for creator, changer in ((node, others[-1]), (others[-1], node), (node, node)):
            run_each(cluster, creator, SCHEMA, schemas)
            run_each(cluster, changer, CHANGES, schemas)
            schemas += 1
        change_many_rows(cluster, node, node)
        read_everywhere(cluster, schemas)
        committed += stop_loads(loads)
        cluster.wait_whole(60)
        run.say(f"node {node} is upgraded; {committed} transactions so far")
    with cluster.session(1, 120) as session:
        for statement in newer:
            check(not succeeds(lambda: session.query(statement)), f"runs before the upgrade is finalized: {statement}")
        session.query("ALTER TABLE pgbench_accounts SPLIT AT VALUES (50000); ALTER TABLE pgbench_accounts SCATTER")
    for programs in (released, current):
        for node in sorted(cluster.nodes, reverse=True):
            restart(run, cluster, node, programs)
        read_everywhere(cluster, schemas)
        check(cluster_version(cluster, 1) == old_version, "the cluster version rose although it is held")
    with cluster.session(1, 120) as session, orders.running(run, cluster, cluster.nodes, "finalization"):
        check(json.loads(cluster.dbctl("upgrade", "check"))["held"], "the hold is lost")
        cluster.dbctl("upgrade", "finalize", at=2)
        run.wait_until(lambda: all(cluster_version(cluster, n) > old_version for n in cluster.nodes), 60,
                       "the cluster version rises")
        run.wait_until(lambda: session.value(BY_NAMES) == "0", 60, "all views are stored by ids")
        for statement in newer:
            session.query(statement)
        run.wait_until(lambda: session.value(r"SELECT pinned FROM orrery.ranges WHERE start_key = '\x09'") == "t", 60,
                       "the boundary from the older release is pinned")
        rows = int(session.value("SELECT count(*) FROM pgbench_history"))
    check(rows == committed, f"pgbench committed {committed} transactions, pgbench_history has {rows} rows")
    with cluster.session(1, 120) as session:
        check_ordered_tickets(cluster, session, old_version)
        check(old_version != 25 or session.value("TABLE sampled") == "1", "a stored view has changed its meaning")
    change_many_rows(cluster, 1, 0)
    read_everywhere(cluster, schemas)
    pgbench.invariants(cluster)
    orders.check_invariants(run, cluster)
    cluster.down()


def add_options(parser):
    parser.add_argument("--release", choices=RELEASES, default=RELEASES[0], help="the commit to upgrade from")


run_module.main(test, "rolling_upgrade", deadline=300, add_options=add_options)
