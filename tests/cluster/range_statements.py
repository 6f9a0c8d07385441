#!/usr/bin/python3
"""SPLIT AT, SCATTER, SHOW RANGES, dbctl range, and hash-sharded keys, which must behave like ordinary ones."""

import json
import tarfile

from harness import run as run_module, servers
from harness.lone_node import LoneNode, fails, succeeds
from harness.run import ROOT, Failure, check
from harness.wire import ServerError, Session

SCHEMA = """
    CREATE SCHEMA {s}; SET search_path = {s};
    CREATE TABLE t (id int PRIMARY KEY {w}, code text UNIQUE {w}, at timestamp, n numeric, tags int[]);
    CREATE INDEX t_at ON t (at DESC NULLS LAST, n) {w};
    CREATE INDEX t_n ON t (n);
    CREATE INDEX t_tags ON t USING gin (tags);
    INSERT INTO t SELECT i, 'c' || nullif(i, 7), timestamp '2020-01-01' + nullif(i % 500, 3) * interval '1 day',
        i % 37 * 1.50, ARRAY[i % 90] FROM generate_series(1, 3000) i;
    CREATE INDEX t_twice ON t ((id * 2)) {w} WHERE n > 3;
    CREATE TABLE c (t int REFERENCES t ON UPDATE CASCADE ON DELETE CASCADE, k int, code text REFERENCES t (code));
    INSERT INTO c SELECT i / 3 + 1, i % 3, 'c1' FROM generate_series(0, 899) i;
    ALTER TABLE c ADD PRIMARY KEY (t, k) {w};
    CREATE TABLE l (LIKE t INCLUDING ALL);
    CREATE TABLE d (id int, UNIQUE (id) {w} DEFERRABLE);
    CREATE VIEW v AS SELECT id, n FROM t WHERE id > 100;
    ANALYZE t"""
STATEMENTS = """
    SELECT * FROM t WHERE id = {a}
    SELECT * FROM t WHERE id BETWEEN {a} AND {a} + 300 ORDER BY id
    SELECT id FROM t WHERE id < {a} ORDER BY id DESC LIMIT 7
    SELECT id FROM t WHERE id IN ({a}, {b}, 5, 900, 17) ORDER BY id
    SELECT id FROM t WHERE id = ANY (ARRAY[{a}, {b}, 5, 900, 17]) ORDER BY id DESC
    SELECT min(id), max(id), min(code), max(at) FROM t
    SELECT count(*), sum(id), sum(n) FROM t
    SELECT id, code FROM t WHERE code LIKE 'c{b}%' ORDER BY code
    SELECT id FROM t WHERE code = 'c{a}' OR code IS NULL OR id = {b} ORDER BY id
    SELECT at, n, id FROM t WHERE at < date '2020-01-01' + {b} ORDER BY at DESC NULLS LAST, n, id LIMIT 40
    SELECT at, id FROM t WHERE at IS NULL ORDER BY n, id
    SELECT DISTINCT at FROM t ORDER BY at NULLS FIRST LIMIT 9
    SELECT * FROM t WHERE (n, id) > (3, {a}) ORDER BY n, id LIMIT 20
    SELECT id FROM t WHERE tags @> ARRAY[{b} % 90] ORDER BY id
    SELECT id FROM t WHERE id * 2 > {a} AND n > 3 ORDER BY id * 2 LIMIT 5
    SELECT * FROM c WHERE (t, k) > ({b}, 1) ORDER BY t, k LIMIT 10
    SELECT * FROM c WHERE t IN ({b}, 9, 200, 31) AND k > 0 ORDER BY t DESC, k DESC
    SELECT t FROM c WHERE k = 1 ORDER BY t
    SELECT t.id, count(*) FROM t JOIN c ON c.t = t.id WHERE t.id < {b} GROUP BY 1 ORDER BY 1
    SELECT * FROM v WHERE id >= {a} ORDER BY id LIMIT 3 FOR UPDATE SKIP LOCKED
    INSERT INTO t (id) VALUES ({a})
    INSERT INTO t (id, code) VALUES (-{a}, 'c{b}')
    INSERT INTO t (id) VALUES ({a}) ON CONFLICT (id) DO UPDATE SET n = t.n + 1 RETURNING *
    INSERT INTO c VALUES ({a} * 2, 9, 'c{b}')
    UPDATE t SET id = id + 10000 WHERE id BETWEEN {b} AND {b} + 3
    DELETE FROM t WHERE id BETWEEN {b} + 5 AND {b} + 8
    INSERT INTO l SELECT * FROM t WHERE id % 100 = {b} % 100
    INSERT INTO d VALUES ({b} % 3), ({a})"""


def outcome(session, statement):
    try:
        return [list(row) for row in session.rows(statement)]
    except ServerError as error:
        return error.sqlstate


def expect(session, statement, expected):
    got = outcome(session, statement)
    check(got == expected, f"{statement}: {str(got)[:500]} instead of {str(expected)[:500]}")


def boundaries(session, relation):
    return [row[1] for row in session.rows(f"SHOW RANGES FROM {relation}")][1:]


def statements(run, cluster, session):
    session.query('''CREATE TABLE "it's" (a int, b text, PRIMARY KEY (a, b)); CREATE INDEX by_b ON "it's" (b)''')
    table = '''TABLE public."it's"'''
    session.query('''INSERT INTO "it's" SELECT i, 'x' FROM generate_series(1, 100) i''')
    expect(session, f"ALTER {table} SPLIT AT VALUES (20), (40), (60);", [["it's/20"], ["it's/40"], ["it's/60"]])
    expect(session, f"""SELECT 1; alter {table} split at SELECT 80, 'a;"b' -- why""", [["it's/80/a;\"b"]])
    expect(session, "ALTER INDEX by_b SPLIT AT VALUES ('m')", [["by_b/m"]])
    check(boundaries(session, "INDEX by_b") == ["by_b/m"], "the index has other ranges")
    for wrong, sqlstate in ((f"{table} SPLIT AT VALUES ('x')", "22P02"),
                            (f"{table} SPLIT AT VALUES (1, 2, 3)", "22023"),
                            ("TABLE missing SCATTER", "42P01"), ("TABLE pg_class SCATTER", "42809"),
                            (f"{table} UNSPLIT AT VALUES (21)", "42704"), (f"{table} SPLIT", "42601")):
        expect(session, f"ALTER {wrong}", sqlstate)
    session.query(f"ALTER {table} SCATTER")
    rows = session.rows(f"SHOW RANGES FROM {table}")
    check(len({row[3] for row in rows}) >= 3, f"the leases are not spread: {rows}")

    session.query("CREATE ROLE visitor; SET ROLE visitor")
    expect(session, f"ALTER {table} SCATTER", "42501")
    check(boundaries(session, table)[0] == "it's/<hidden>", "a key is shown without the privilege to read it")
    session.query("RESET ROLE")

    middle = rows[2][0]
    for nodes in ("4,2,1", "3,4,2"):
        cluster.dbctl("range", "move", middle, "--to", nodes, at=2)
        expect(session, f"SELECT leaseholder, replicas FROM orrery.ranges WHERE range = {middle}",
               [[nodes[0], "{" + ",".join(sorted(nodes.split(","))) + "}"]])
    for words in (("move", middle, "--to", "9"), ("move", middle, "--to", "1,1"), ("merge", 2), ("merge", 9999)):
        try:
            cluster.dbctl("range", *words)
        except Failure:
            continue
        check(False, f"dbctl range {words} succeeded")
    cluster.dbctl("range", "merge", middle)
    check(boundaries(session, table)[:2] == ["it's/20", "it's/60"], "the range was not merged")
    expect(session, '''SELECT count(*) FROM "it's"''', [["100"]])
    session.query(f"ALTER {table} UNSPLIT AT VALUES (60)")
    expect(session, "SELECT start_key FROM orrery.ranges WHERE NOT pinned", [["it's/60"]])
    expect(session, f"ALTER {table} UNSPLIT ALL", [["3"]])

    def is_hot():
        for _ in range(20):
            session.query('''SELECT FROM "it's" WHERE a = 70 AND b = 'x' FOR UPDATE''')
        return session.rows("SELECT 1 FROM orrery.hot_ranges WHERE hot_key = 'it''s/70/x' AND hot_key_share > 0.5")
    run.wait_until(is_hot, 30, "the hot key is shown")
    check(len(json.loads(cluster.dbctl("range", "hot", "--limit", 2))) == 2, "dbctl range hot ignores its limit")
    shown = run.command([run.bin / "dbctl", "range", "hot", "--host", cluster.rpc_address(1)])
    check("it's/" in shown, f"dbctl range hot does not name the table: {shown}")


def hash_sharding(run, cluster, plain, sharded):
    for session, schema, option in ((plain, "plain", ""), (sharded, "sharded", "WITH (buckets = 7)")):
        for statement in SCHEMA.format(s=schema, w=option).split(";"):
            session.query(statement)
    expect(sharded, "ALTER TABLE t SPLIT AT VALUES (2, 0), (5, 1500)", [["t/#2/0"], ["t/#5/1500"]])
    for setting in ("enable_sort = on", "enable_sort = off", "enable_seqscan = off", "enable_hashjoin = off"):
        sharded.query(f"SET {setting}")
        for line in STATEMENTS.strip().splitlines():
            statement = line.format(a=run.random.randint(1, 3000), b=run.random.randint(2, 290))
            expect(sharded, statement, outcome(plain, statement))
    check("Sort" not in str(sharded.rows("EXPLAIN SELECT * FROM t ORDER BY id LIMIT 5")), "an ordered scan sorts")
    for session in (plain, sharded):
        session.query("DROP VIEW v")
        session.query("ALTER TABLE t ALTER n TYPE float8")
    expect(sharded, "SELECT * FROM orrery.index_faults", [])
    expect(sharded, "ALTER INDEX t_at RESET (buckets)", "0A000")
    expect(sharded, "CREATE INDEX ON t (n) WITH (buckets = 257)", "22023")

    url, place = cluster.nodes[1].url, f"file://{run.folder}/backup"
    run.command(["pg_dump", url, "--schema=sharded", "--file", run.folder / "dump"])
    plain.query("CREATE DATABASE dumped")
    run.command(["psql", url.rsplit("/", 1)[0] + "/dumped", "-v", "ON_ERROR_STOP=1", "-f", run.folder / "dump"])
    cluster.dbctl("backup", "create", place, "--database", "postgres", timeout=120)
    cluster.dbctl("restore", "--from", place, "--database", "postgres", "--as-database", "restored", timeout=120)
    for database in ("postgres", "dumped", "restored"):
        with Session(cluster.nodes[3].port, database=database, timeout=60) as copy:
            expect(copy, "SELECT * FROM sharded.t ORDER BY id", outcome(plain, "SELECT * FROM t ORDER BY id"))
            expect(copy, "SELECT count(*) FROM pg_class WHERE reloptions = '{buckets=7}'", [["10"]])


def start_on(run, archive, *options):
    node = LoneNode(run, archive.replace("/", "_"))
    with tarfile.open(ROOT / "tests" / "cluster" / f"{archive}.tar.xz") as files:
        files.extractall(node.store)
    node.start(*options)
    return node


def stored_forms(run):
    node = start_on(run, "definitions/ranges")
    succeeds(node.psql("SELECT sum((SELECT id FROM shards WHERE id = i) + "
                       "(SELECT id FROM shards WHERE code = 'c' || i)) "
                       "FROM generate_series(1, 40) i"), "1640")
    succeeds(node.psql("SELECT count(*) = 0 FROM orrery.index_faults"), "t")
    query = "SELECT start_key, pinned FROM orrery.ranges WHERE range > 2"
    run.wait_until(lambda: node.psql(query)[1] == "shards/#1|t\nshards/#3|f\n", 30, "the stored boundaries are shown")
    node.stop()

    node = start_on(run, "stores/e042613", "--hold-upgrade")
    run.wait_until(lambda: "held" in node.dbctl("upgrade", "check")[1], 30, "the version is held")
    create = "CREATE TABLE shards (id int PRIMARY KEY WITH (buckets = 4))"
    fails(node.psql(create), "finalized")
    succeeds(node.dbctl("upgrade", "finalize"))
    succeeds(node.psql(create))
    succeeds(node.psql("SELECT bool_and(pinned) FROM orrery.ranges"), "t")
    node.stop()


def ordinary_limit(run):
    node = LoneNode(run, "limited")
    node.start()
    succeeds(node.psql("CREATE USER owner; GRANT CREATE ON SCHEMA public TO owner; SET ROLE owner; "
                       "CREATE TABLE first (id int PRIMARY KEY); CREATE TABLE second (id int PRIMARY KEY); "
                       "RESET ROLE; CREATE TABLE others (id int PRIMARY KEY)"))
    with Session(node.port, timeout=120) as session:
        session.query("ALTER TABLE others SPLIT AT VALUES (1)")
        session.query("ALTER TABLE first SPLIT AT SELECT generate_series(1, 255)")
    succeeds(node.psql("ALTER TABLE second SPLIT AT VALUES (1), (1)", user="owner"))
    fails(node.psql("ALTER TABLE second SPLIT AT VALUES (2)", user="owner"), "more than 256 pinned range boundaries")
    succeeds(node.psql("ALTER TABLE second SPLIT AT VALUES (2)"))
    node.stop()


def test(run):
    stored_forms(run)
    ordinary_limit(run)
    cluster = servers.Cluster(run, 4)
    cluster.up()
    cluster.wait_whole(60)
    with cluster.session(1, 120) as one, cluster.session(2, 120) as other:
        statements(run, cluster, other)
        hash_sharding(run, cluster, one, other)
    cluster.down()


run_module.main(test, "range_statements", deadline=180)
