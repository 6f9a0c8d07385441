#!/usr/bin/python3
"""The short form of rolling_upgrade.py, which needs no earlier binary. The store of an earlier release grows to three
nodes with its cluster version held. They restart in turn, the others accept writes meanwhile, and
the upgrade is finalized."""

import json
import signal
import subprocess
import tarfile

from harness import run as run_module, suite
from harness.run import ROOT, check
from harness.zones import ZonedCluster, expect, outcome

OLD_VERSION = 18
CLUSTER = "alone-f9ddaf8266ba61939184eec8145e7410"  # the ID in that store
OF_NEWER_VERSIONS = [
    "CREATE DOMAIN spot AS point",
    "CREATE TABLE by_array (a int[] PRIMARY KEY)",
    "CREATE TYPE held_pair AS (a int); CREATE TABLE by_pair (p held_pair UNIQUE)",
    "CREATE TYPE held_shape AS (a int); CREATE TABLE shaped OF held_shape",
    "CREATE TABLE two_arrays (a int[], b int[]); CREATE INDEX ON two_arrays USING gin (a, b)",
    "CREATE TABLE by_time (id uuid DEFAULT uuidv7())",
    "CREATE VIEW any_restart AS SELECT any_value(node) FROM restarts",
    "CREATE TEXT SEARCH CONFIGURATION held_words (COPY = simple)",
    "CREATE EXTENSION tablefunc",
    "CREATE EXTENSION cube",
    "CREATE TABLE documents (body text CHECK (body IS JSON))",
    "CREATE VIEW local_now AS SELECT now() AT LOCAL AS shown",
    "GRANT SELECT (xmin) ON restarts TO PUBLIC",
    "CREATE TABLE located (a int CHECK (tableoid <> 0))",
    "CREATE INDEX ON restarts (node) WHERE record_eq(restarts, restarts)",
    "CREATE TYPE pg_temp.held_mood AS ENUM ()",
    "CREATE TABLE orders (c regcollation)",
    "CREATE VIEW printed AS SELECT textin(int4out(node)) FROM restarts",
    "CREATE FUNCTION one() RETURNS text RETURN textin(int4out(1))",
    "CREATE FUNCTION two() RETURNS int SET default_toast_compression = pglz RETURN 2",
    "CREATE DATABASE later POSTGRES_VERSION 17",
    "CREATE EXTENSION isn",
    "CREATE EXTENSION lo",
    "SELECT orrery.put_extension_file('held.control', '')",
    "CREATE COLLATION letters (provider = builtin, locale = 'C.UTF-8')",
    "CREATE ROLE held; GRANT pg_monitor TO held WITH SET FALSE",
    "GRANT MAINTAIN ON restarts TO PUBLIC",
    "GRANT SELECT ON restarts TO pg_maintain",
    "REVOKE SELECT ON pg_am FROM PUBLIC",
    "CREATE TABLE spans (i interval); INSERT INTO spans VALUES ('infinity')",
    "CREATE TABLE paths (p jsonpath); INSERT INTO paths VALUES ('$.integer()')",
    "CREATE TABLE sorted (a text) PARTITION BY RANGE (a COLLATE ucs_basic)",
    "CREATE TABLE discs (c circle, EXCLUDE USING gist (c WITH &&))",
    "CREATE VIEW own_changes AS TABLE pg_stat_xact_user_tables",
    "CREATE VIEW listed AS SELECT json_agg_strict(node) FROM restarts",
    "CREATE VIEW parsed AS SELECT * FROM JSON_TABLE('1', '$' COLUMNS (n int PATH '$'))",
    "CREATE FUNCTION greet() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'; "
    "CREATE EVENT TRIGGER greet ON login EXECUTE FUNCTION greet()",
]


def versions(cluster):
    return {json.loads(cluster.http(node, "/api/nodes"))["cluster_version"] for node in cluster.nodes}


def may_restart(run, cluster, node):
    words = [run.bin / "dbctl", "upgrade", "check", "--host", cluster.rpc(node)]
    return subprocess.run(words, capture_output=True).returncode == 0


def test(run):
    cluster = ZonedCluster(run)
    with tarfile.open(ROOT / f"tests/cluster/stores/version{OLD_VERSION}.tar.xz") as files:
        files.extractall(cluster.folder / "n1")
    for _ in range(3):
        cluster.await_ready(cluster.add("--hold-upgrade", f"--cluster={CLUSTER}"))
    with cluster.session(1) as session:
        session.query("CREATE TABLE restarts (node int PRIMARY KEY)")
        fewest = "SELECT min(cardinality(replicas)) FROM orrery.ranges"
        run.wait_until(lambda: outcome(session, fewest) == "3", 60, "the ranges are replicated", 0.2)
    for node, other in ((1, 2), (2, 3), (3, 1)):
        run.wait_until(lambda: may_restart(run, cluster, other), 60, "the preflight check passes", 0.2)
        cluster.stop(node, by=signal.SIGTERM)
        check(not may_restart(run, cluster, other), "the preflight check passes while a node is down")
        with cluster.session(other) as session:
            session.query(f"INSERT INTO restarts VALUES ({node})")
        cluster.start(node)
        cluster.await_ready(*cluster.nodes)
    check(versions(cluster) == {OLD_VERSION}, "the cluster version rose although it is held")
    with cluster.session(3) as session:
        for statement in OF_NEWER_VERSIONS:
            expect(session, statement, "55000")
        expect(session, "CREATE TABLE endless AS SELECT interval '1 day' * 'infinity'::float8", "22008")
        run.wait_until(lambda: may_restart(run, cluster, 2), 60, "all nodes are live", 0.2)
        suite.dbctl(run, 0, "upgrade", "finalize", "--host", cluster.rpc(2))
        run.wait_until(lambda: min(versions(cluster)) > OLD_VERSION, 60, "the cluster version rises", 0.2)
        for statement in OF_NEWER_VERSIONS:
            session.query(statement)
        expect(session, "SELECT count(*) FROM restarts", "3")


run_module.main(test, "held_upgrade", deadline=180)
