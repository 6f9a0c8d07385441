#!/usr/bin/python3
"""Stale reads by statement, connection and token; what a minority serves; a SQL node."""

import signal
import time

from harness import run as run_module
from harness.run import check, check_seconds
from harness.zones import ZonedCluster, expect, outcome

SCHEMA = """
    CREATE TYPE mood AS ENUM ('low', 'high');
    CREATE TABLE t (id int PRIMARY KEY, n int, m mood DEFAULT 'high', filler text);
    CREATE INDEX ON t (n);
    INSERT INTO t (id, n, filler) SELECT i, i, repeat('x', 500) FROM generate_series(1, 100) i;
    CREATE VIEW v WITH (security_invoker) AS SELECT * FROM t;
    CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM t); END';
    CREATE TABLE secret (id serial);
    CREATE USER ann; GRANT SELECT ON t, v TO ann;
    ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON t USING (id <= 10)"""
READ = "SELECT n FROM t WHERE id = 1"


def reads_as_ann(ann):
    for statement, expected in (("SELECT count(*) FROM v", "10"), ("SELECT total()", "10"),
                                ("SELECT m FROM t WHERE n = 5", "high"), ("SELECT * FROM secret", "42501"),
                                ("SELECT count(*) FROM pg_class WHERE relname = 'v'", "1"), ("DISCARD ALL", None),
                                ("PREPARE p AS SELECT n FROM t WHERE id = $1", None), ("EXECUTE p(7)", "7"),
                                ("BEGIN; DECLARE c CURSOR FOR SELECT id FROM t ORDER BY 1; FETCH c", "1"),
                                ("COMMIT AND CHAIN; SHOW transaction_read_only", "on"), ("COMMIT", None)):
        expect(ann, statement, expected)
    check(ann.execute("SELECT n FROM t WHERE id = $1", "8").rows[0][0] == "8", "the extended protocol")
    check("Scan" in ann.value("EXPLAIN ANALYZE " + READ), "EXPLAIN")


def settings(run, writer, reader):
    for statement in ("UPDATE t SET n = 0", "CREATE TABLE u ()", READ + " FOR UPDATE", "CREATE ROLE r",
                      "TRUNCATE t", "COPY t FROM STDIN"):
        expect(reader, statement, "25006")
    for statement in ("SET orrery.read_after = 'x'", "SET orrery.max_staleness = -1",
                      "SELECT n FROM t AS OF SYSTEM TIME 'max -1s'"):
        expect(reader, statement, "22023")
    for value in range(200, 210):
        writer.query(f"UPDATE t SET n = {value} WHERE id = 1")
        expect(reader, f"SET orrery.read_after = '{writer.value('SHOW orrery.read_token')}'; {READ}", str(value))
    expect(reader, f"BEGIN; {READ}; SET orrery.read_after = '{time.time_ns() + 10**9}'", "25001")
    expect(reader, f"ROLLBACK; SET orrery.read_after = '{2**63 - 1}'", None)
    expect(reader, READ, "22023")
    reader.query("RESET orrery.read_after")
    expect(writer, "SET orrery.exact_staleness = '1h'; " + READ, "42P01")
    writer.query("UPDATE t SET n = 1 WHERE id = 1")
    expect(writer, f"SET LOCAL orrery.read_after = session; SET LOCAL orrery.exact_staleness = '1h'; {READ}", "1")
    run.wait_until(lambda: writer.value("SELECT n FROM t AS OF SYSTEM TIME 'max 1min' WHERE id = 1") == "1", 30,
                   "a bounded read sees the write")


def minority(run, cluster, writer, ann):
    run.wait_until(lambda: ann.value(READ) == "1", 30, "the last write is closed")
    cluster.send(signal.SIGSTOP, 2, 3)
    run.wait_until(lambda: not cluster.http(1, "/readyz"), 30, "node 1 misses its majority")
    check(outcome(writer, "UPDATE t SET n = 2 WHERE id = 2") in ("57P03", "40003"), "a minority accepts a write")
    expect(writer, READ, "57P03")
    begin = time.monotonic()
    reads_as_ann(ann)
    check(ann.notices and "no majority" in ann.notices[-1], f"no label: {ann.notices}")
    check(int(ann.value("SHOW orrery.read_age")[:-2]) > 3000, "the age is understated")
    expect(writer, "SET orrery.max_staleness = '1s'; " + READ, "57P03")
    expect(writer, "SET orrery.max_staleness = '1h'; " + READ, "1")
    with cluster.session(1, max_staleness="1h") as late:
        expect(late, READ, "1")
    check_seconds(time.monotonic() - begin, 1, "stale reads wait for the majority")
    check(not cluster.accepts(4), "a login without --minority-logins")
    cluster.send(signal.SIGCONT, 2, 3)
    writer.query("RESET ALL")
    events = "SELECT count(DISTINCT event) FROM orrery.events WHERE event IN ('partition healed', 'node state changed')"
    run.wait_until(lambda: outcome(writer, events + " AND node = 1") == "2", 30, "the events are recorded")


def test(run):
    cluster = ZonedCluster(run)
    cluster.add("--locality=zone=a", "--minority-logins")
    cluster.add("--locality= any text, = ,")
    cluster.add("--locality=zone=c", "--role=storage")
    cluster.add("--locality=zone=a", "--role=sql")
    check(not cluster.accepts(3), "a storage node accepts clients")
    writer = cluster.session(1)
    writer.query(SCHEMA)
    ann, reader = cluster.session(1, "ann", max_staleness="1h"), cluster.session(4, max_staleness="1h")
    run.wait_until(lambda: outcome(reader, READ) == outcome(ann, READ) == "1", 30, "stale reads see the table")
    reads_as_ann(ann)
    check(not ann.notices, f"warnings with a majority: {ann.notices}")
    settings(run, writer, reader)
    expect(writer, "SELECT count(*) FROM orrery.ranges WHERE 4 = ANY (replicas)", "0")
    check(cluster.metric(1, "orrery_follower_reads_total") > 0, "no follower read")
    writer.query("UPDATE t SET filler = repeat('y', 500)")
    check(cluster.metric(1, "orrery_compression_saved_bytes_total") > 0, "nothing was compressed")
    minority(run, cluster, writer, ann)
    cluster.stop(*cluster.nodes)


run_module.main(test, "stale_reads", deadline=120)
