#!/usr/bin/python3
"""The planner's choices follow statistics, parameters, settings and hints, and large joins are planned quickly."""

import json

from harness import run as run_module, servers
from harness.run import check, check_seconds
from harness.wire import ServerError

SETUP = """
CREATE TABLE a (id int PRIMARY KEY, b int NOT NULL, state text NOT NULL, n int, city int, zip int, note text);
CREATE TABLE b (id int PRIMARY KEY, c int, name text);
CREATE TABLE c (id int PRIMARY KEY, name text);
CREATE INDEX a_b ON a (b); CREATE INDEX a_state ON a (state, n); CREATE INDEX a_note ON a (zip) WHERE note = 'x';
INSERT INTO a SELECT g, g % 2000, CASE WHEN g % 1000 = 0 THEN 'rare' ELSE 'usual' END, g, g % 50, g % 100,
  CASE WHEN g < 9 THEN 'x' END FROM generate_series(1, 9000) g;
INSERT INTO b SELECT g, g % 20, 'b' || g FROM generate_series(0, 1999) g;
INSERT INTO c SELECT g, 'c' || g FROM generate_series(0, 19) g"""
JOIN = "SELECT * FROM a JOIN b ON b.id = a.b WHERE a.id < 5"


def plans(session, sql, *parts):
    """The parts appear in the plan in this order; one that starts with ! does not appear."""
    rest = plan = "\n".join(row[0] for row in session.rows(f"EXPLAIN (COSTS OFF) {sql}"))
    for part in parts:
        check(part[1:] not in plan if part[0] == "!" else part in rest, f"{sql}: expected {part}\n{plan}")
        rest = rest if part[0] == "!" else rest.split(part, 1)[1]


def explained(session, sql):
    return json.loads(session.value(f"EXPLAIN (SUMMARY, FORMAT JSON) {sql}"))[0]


def estimates(session, sql, rows, factor=1.3):
    estimate = explained(session, sql)["Plan"]["Plan Rows"]
    check(rows / factor <= estimate <= rows * factor, f"{sql}: {estimate} rows are estimated, not {rows}")


def choices(session):
    plans(session, "SELECT * FROM a WHERE n = 7", "a_state", "Skip Key: state")
    plans(session, "SELECT DISTINCT state FROM a", "Unique", "Skip Key: state")
    plans(session, "SELECT * FROM b JOIN a ON b.id = a.b ORDER BY b.id, n LIMIT 5", "Incremental Sort", "Lookup Join")
    plans(session, "SELECT id FROM a UNION ALL SELECT id FROM b ORDER BY 1 LIMIT 5", "Merge Append", "!->  Sort")
    plans(session, "SELECT b, sum(n) FROM a GROUP BY b ORDER BY b LIMIT 5", "GroupAggregate", "a_b")
    plans(session, "SELECT * FROM c JOIN a ON c.id IN (a.id, a.b)", "Nested Loop", "BitmapOr")
    plans(session, "SELECT a.n FROM a LEFT JOIN b ON b.id = a.b", "!Join")
    plans(session, "SELECT (SELECT count(*) FROM a WHERE city = b.c) FROM b", "Join", "!SubPlan")
    plans(session, "SELECT * FROM c WHERE id NOT IN (SELECT b FROM a)", "Anti Join")


def subqueries(session):
    session.query("CREATE TABLE wide AS SELECT g AS id, g % 20 AS c, (10 + g % 25) || '-' || g AS phone"
                  " FROM generate_series(1, 12000) g")
    session.query("ANALYZE wide")
    estimates(session, "SELECT * FROM wide WHERE left(phone, 2) IN ('11', '14', '19', '22', '27')", 2400, 1.6)
    estimates(session, "SELECT * FROM wide WHERE id > (SELECT avg(id) FROM wide)", 6000)
    costly = "w.id > (SELECT sum(n) FROM a WHERE b = w.id)"
    few = "SELECT * FROM c WHERE name = 'c7'"
    plans(session, f"SELECT * FROM ({few}) c JOIN wide w ON w.c = c.id WHERE {costly}", "SubPlan", "Join")
    session.query("SET enable_nestloop = off")
    plans(session, f"{few} AND id IN (SELECT c FROM wide w WHERE {costly})", "Semi Join", "SubPlan", "on wide")
    session.query("RESET enable_nestloop")
    plans(session, f"SELECT * FROM ({few}) c LEFT JOIN wide w ON w.c = c.id AND {costly}", "on wide", "Filter: (w.id >")
    hashed = session.rows("EXPLAIN ANALYZE SELECT * FROM b WHERE c = 1 OR EXISTS (SELECT FROM wide WHERE id = b.id)")
    check(any("on wide" in line and "loops=1)" in line for line, in hashed), f"the input is read again: {hashed}")
    session.query("DROP TABLE wide")


def queue_heads(session):
    """Statistics may say that all or most jobs are ready, but the finished ones collect at the head of the table."""
    for index in ("(id) WHERE state = 'ready'", "(state, id)"):
        for rows, done in ((1000, 0), (20_000, 0), (20_000, 10_000)):
            session.query("CREATE TABLE jobs (id int PRIMARY KEY, state text, arguments text)")
            session.query(f"INSERT INTO jobs SELECT i, CASE WHEN i <= {done} THEN 'done' ELSE 'ready' END, 'x'"
                          f" FROM generate_series(1, {rows}) i")
            session.query(f"CREATE INDEX jobs_ready ON jobs {index}")
            session.query("ANALYZE jobs")
            ready = "SELECT * FROM jobs WHERE state = 'ready'"
            for ending in ("ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED", "ORDER BY id LIMIT 20", "LIMIT 1"):
                plans(session, f"{ready} {ending}", "jobs_ready")
            plans(session, f"{ready} ORDER BY id LIMIT 9000", "!jobs_ready")
            plans(session, ready, "!jobs_ready")
            session.query("DROP TABLE jobs")


def controls(session):
    plans(session, JOIN, "Lookup Join")
    for off, *parts in ((["nestloop", "mergejoin"], "Hash Join", "!First Rows"),
                        (["nestloop", "hashjoin"], "Merge Join"),
                        (["indexscan", "bitmapscan"], "!Index"), (["indexscan", "seqscan"], "Bitmap Heap Scan")):
        session.query("; ".join(f"SET enable_{name} = off" for name in off))
        plans(session, JOIN, *parts)
        check(len(session.rows(JOIN)) == 4, f"wrong rows without {off}")
        session.query("RESET ALL")
    three = "SELECT * FROM a JOIN b ON b.id = a.b JOIN c ON c.id = b.c WHERE a.id < 5"
    plans(session, f"/*+ MergeJoin(a b) SeqScan(a) */ {JOIN}", "Merge Join", "Seq Scan on a", "!Unused")
    plans(session, f"/*+ Leading(((c b) a)) HashJoin(b c) HashJoin(a b c) */ {three}",
          "on c", "on b", "on a", "!Unused")
    plans(session, f"/*+ Leading((b a)) NestLoop(a b) IndexScan(a a_b) */ {JOIN}", "using a_b")
    plans(session, "/*+ SeqScan(a) */ SELECT * FROM a WHERE id = 1", "Seq Scan")
    plans(session, "SELECT /*+ Set(enable_hashagg off) */ city, count(*) FROM a GROUP BY 1", "GroupAggregate", "Sort")
    plans(session, f"/*+ SeqScan(z) Fast(a) Leading(((a */ {JOIN}",
          "Hint: SeqScan(z)", "Hint: Fast(a)", "Hint: Leading")
    plans(session, "SELECT '/*+ SeqScan(a) */' FROM a WHERE id = 1", "Index Scan")
    estimates(session, f"/*+ Rows(a b #777) */ {JOIN}", 777)
    seen = set()
    for seed in range(1, 21):
        session.query(f"SET orrery.plan_seed = {seed}")
        seen.add(str(session.rows(f"EXPLAIN (COSTS OFF) {three}")))
    check(len(seen) > 5, f"20 seeds force only {len(seen)} plans")
    session.query("RESET ALL")


def parameters(session):
    session.query("PREPARE skewed AS SELECT sum(zip) FROM a WHERE state = $1;"
                  "PREPARE optional (int) AS SELECT count(zip) FROM a WHERE $1 IS NULL OR b = $1;"
                  "PREPARE partial AS SELECT count(*) FROM a WHERE note = $1")
    for call, part, value in 2 * [("skewed('rare')", "a_state", 0), ("skewed('usual')", "Seq Scan", 445500),
                                  ("optional(7)", "a_b", 5), ("optional(NULL)", "Seq Scan", 9000),
                                  ("partial('x')", "a_note", 8), ("partial('y')", "Seq Scan", 0)]:
        plans(session, f"EXECUTE {call}", part)
        check(session.value(f"EXECUTE {call}") == str(value), f"{call} is not {value}")
    session.query("SET plan_cache_mode = force_generic_plan")
    plans(session, "EXECUTE skewed('rare')", "Seq Scan")
    session.query("RESET ALL")


def statistics_objects(session):
    estimates(session, "SELECT * FROM a WHERE city = 3 AND zip = 53", 2)
    session.query("CREATE STATISTICS place ON city, zip FROM a; CREATE STATISTICS third ON (n / 3000) FROM a")
    session.query("ANALYZE a")
    estimates(session, "SELECT * FROM a WHERE city = 3 AND zip = 53", 90)
    estimates(session, "SELECT DISTINCT city, zip FROM a", 100)
    estimates(session, "SELECT * FROM a WHERE n / 3000 = 1", 3000)


def sampling(cluster, session):
    rows = 200_000
    session.query("CREATE TABLE large (id int PRIMARY KEY, cluster int, kind int)")
    storage = int(session.value("SELECT relfilenode FROM pg_class WHERE relname = 'large'")).to_bytes(2, "big")
    keys = [b"\x08\x02" + storage + b"\x01\x01\x10\x83" + (100_000 + i).to_bytes(3, "big")
            for i in range(999, rows, 33_000)]
    cluster.split(["".join(f"\\x{byte:02x}" for byte in key) for key in keys])
    session.query(f"INSERT INTO large SELECT 100000 + g, g / 4, g % 7 FROM generate_series(1, {rows}) g")
    session.query("ANALYZE large")
    check(explained(session, "TABLE large")["Plan"]["Plan Rows"] != rows, "the table was read completely")
    estimates(session, "TABLE large", rows, 1.1)
    estimates(session, "SELECT DISTINCT cluster FROM large", rows / 4)
    estimates(session, "SELECT * FROM large WHERE kind = 3 AND id > 250000", rows / 28)


def sampling_of_last_range(session):
    """Its keys differ in length, so they are not evenly spaced."""
    rows = 200_000
    session.query("CREATE TABLE wide (id int PRIMARY KEY, note text); ALTER TABLE wide SPLIT AT VALUES (1000)")
    session.query(f"INSERT INTO wide SELECT g, repeat(md5(g::text), 3 + g % 7) FROM generate_series(1, {rows}) g")
    session.query("ANALYZE wide")
    estimates(session, "TABLE wide", rows, 1.1)
    estimates(session, "SELECT * FROM wide WHERE id > 170000", 30_000)


def joined(count, star):
    return "SELECT count(*) FROM large t0" + "".join(
        f" JOIN large t{i} ON t{i}.id = " + (f"t0.cluster + {i}" if star else f"t{i - 1}.cluster")
        for i in range(1, count))


def large_joins(run, session):
    for count, limit in ((12, 50), (60, 1000), (300, 5000)):
        for star in (False, True):
            took = sorted(explained(session, joined(count, star))["Planning Time"] for _ in range(3))[1]
            run.say(f"a {'star' if star else 'chain'} of {count} tables is planned in {took:.1f} ms")
            check_seconds(took / 1000, limit / 1000, f"{count} tables take {took} ms")
    session.query("SET statement_timeout = 10")
    try:
        session.query("EXPLAIN " + " UNION ALL ".join([joined(60, True)] * 50))
        check(False, "planning was not cancelled")
    except ServerError as error:
        check(error.sqlstate == "57014", str(error))


def test(run):
    cluster = servers.Cluster(run, 1)
    cluster.up()
    with cluster.session(1, timeout=120) as session:
        session.query(SETUP)
        estimates(session, "SELECT * FROM b", 2000)
        plans(session, "SELECT * FROM a JOIN b ON b.id = a.b WHERE b.name = 'b7'", "using a_b")
        session.query("ANALYZE")
        choices(session)
        subqueries(session)
        queue_heads(session)
        controls(session)
        parameters(session)
        sampling(cluster, session)
        sampling_of_last_range(session)
        statistics_objects(session)
        large_joins(run, session)
    cluster.down()


run_module.main(test, "planner", deadline=300)
