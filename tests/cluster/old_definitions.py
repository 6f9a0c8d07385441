#!/usr/bin/python3
"""Definitions that release 111b397e stored by name are converted to ids: those in its store by a task of the node,
those from its backup by the first statement that could change their meaning. Broken ones block nothing.
So are the names of collations, row types and objects of extensions that release 31c5af70 stored, and the
casts and names with dots of release ed517524. Index entries that it computed differently are corrected.
"""

import tarfile

from harness import run as run_module, servers
from harness.run import ROOT, check

ARCHIVE = ROOT / "tests" / "cluster" / "definitions" / "111b397e.tar.xz"
STORED = "encode(decode(substring(ev_action::text, 'storedQuery ([0-9a-f]*)'), 'hex'), 'escape')"
BY_NAMES = f"SELECT string_agg(ev_class::regclass::text, ',') FROM pg_rewrite WHERE {STORED} NOT LIKE '/*ids%'"
CHANGES = """
    ALTER TABLE pipe RENAME a TO spare; ALTER TABLE pipe RENAME b TO a; ALTER TABLE pipe RENAME spare TO b;
    ALTER TABLE part ADD a int DEFAULT 7;
    ALTER TYPE size RENAME ATTRIBUTE low TO spare; ALTER TYPE size RENAME ATTRIBUTE high TO low;
    ALTER TYPE tone RENAME VALUE 'pale' TO 'light'; ALTER TYPE size ADD ATTRIBUTE gloss bool;
    INSERT INTO pipe (id, a, b) VALUES (2, 600, 6); REFRESH MATERIALIZED VIEW highs;
    DROP VIEW broken; DROP INDEX broken_index"""
ANSWERS = {
    "SELECT * FROM joined": ["5|300"],
    "SELECT * FROM lows ORDER BY 1": ["1|(1,300)", "10|(1,300)"],
    "SELECT * FROM highs ORDER BY 1": ["80", "90"],
    "SELECT s, bore FROM pipe WHERE (s).low = 90 AND b > 0": ["(1,90,light,)|7"],
    "SELECT '(1,90,dark,)'::small": ["(1,90,dark,)"],
    "SELECT pg_get_indexdef('pipe_high'::regclass) LIKE '%(s).low%WHERE (b > 0)'": ["t"],
    "SELECT * FROM depot": ["1|(Ashby,100)"],
}


def expect(session, query, wanted):
    found = ["|".join(value or "" for value in row) for row in session.rows(query)]
    check(found == wanted, f"{query}\nshows  {found}\nwanted {wanted}")


def run_each(session, statements):
    for statement in statements.split(";"):
        session.query(statement)


def change_and_read(session):
    run_each(session, CHANGES)
    for query, wanted in ANSWERS.items():
        expect(session, query, wanted)
    session.query("SET ROLE reader")
    expect(session, "SELECT price FROM part", ["300"])
    session.query("RESET ROLE")


def start_store(run, files):
    cluster = servers.Cluster(run, 1, f"store_{files.name}")
    sql, rpc, http = (f"127.0.0.1:{cluster.base_port + step}" for step in (0, 100, 200))
    node = servers.Node(1, f"postgresql://postgres@{sql}/postgres", f"http://{http}", 0)
    cluster.store(1).parent.mkdir(parents=True, exist_ok=True)
    (files / "store").rename(cluster.store(1))
    node.command = [str(run.bin / "dbserver"), "start", "--store", str(cluster.store(1)), "--sql-addr", sql,
                    "--rpc-addr", rpc, "--http-addr", http]
    cluster.nodes = {1: node}
    cluster.start(1)
    run.wait_until(lambda: cluster.readiness(1)[0], 60, "the node is ready")
    return cluster


def open_store(run, files):
    cluster = start_store(run, files)
    with cluster.session(1, 60) as session:
        run.wait_until(lambda: session.value(BY_NAMES) == "broken", 60, "only the broken view is stored by names")
        change_and_read(session)
    cluster.down()


def restore_backup(run, files):
    cluster = servers.Cluster(run, 1, "restored")
    cluster.up()
    cluster.dbctl("restore", "--from", f"file://{files}/backup")
    with cluster.session(1, 60) as session:
        change_and_read(session)
        # A view that is restored alone reads the columns of the same names, whatever their ids are now.
        cluster.dbctl("backup", "create", f"file://{files}/today")
        run_each(session, """DROP TABLE part CASCADE; CREATE TABLE part (other int, price int, ref int);
                             INSERT INTO part VALUES (0, 400, 1)""")
        cluster.dbctl("restore", "--from", f"file://{files}/today", "--table", "joined")
        expect(session, "SELECT * FROM joined", ["5|400"])
    cluster.down()


def move_objects_and_read(cluster):
    with cluster.session(1, 60) as session:
        run_each(session, """CREATE COLLATION public.local (provider = icu, locale = 'sv');
            ALTER EXTENSION citext SET SCHEMA depot; ALTER EXTENSION hstore SET SCHEMA depot;
            ALTER TABLE member RENAME TO person;
            INSERT INTO person VALUES (2, 'x', 'k=>2', 'ö'), (3, 'y', '', 'ä')
              ON CONFLICT (name) WHERE name IN ('ä', 'ö') DO NOTHING""")
        expect(session, "SELECT id, early FROM person ORDER BY 1", ["1|t", "2|t"])
        expect(session, "SELECT * FROM admins, parsed", ["1|{k}|7"])
        expect(session, "SELECT pg_get_indexdef('member_k'::regclass) LIKE '%OPERATOR(depot.->)%'", ["t"])
        expect(session, "SELECT * FROM orrery.index_faults", [])
    cluster.down()


def convert_object_names(run):
    files = run.folder / "31c5af70"
    with tarfile.open(ARCHIVE.with_name("31c5af70.tar.xz")) as archive:
        archive.extractall(files)
    cluster = start_store(run, files)
    with cluster.session(1, 60) as session:
        converted = f"SELECT {STORED} LIKE '%#citext%' FROM pg_rewrite WHERE ev_class = 'admins'::regclass"
        run.wait_until(lambda: session.value(converted) == "t", 60, "the view is converted")
    move_objects_and_read(cluster)
    cluster = servers.Cluster(run, 1, "restored_objects")
    cluster.up()
    cluster.dbctl("restore", "--from", f"file://{files}/backup")
    move_objects_and_read(cluster)


def replace_cast_and_write(cluster):
    with cluster.session(1, 60) as session:
        run_each(session, "DROP CAST (pair AS int); CREATE CAST (pair AS int) WITH FUNCTION high_end(pair)")
        expect(session, "INSERT INTO span VALUES ((1, 7)), ((2, 9)) ON CONFLICT DO NOTHING RETURNING n, d", ["2|3"])
        expect(session, "SELECT e FROM ends ORDER BY 1", ["1", "2"])
        expect(session, 'INSERT INTO "sales.2024" VALUES (4) RETURNING twice', ["8"])
        expect(session, "INSERT INTO person VALUES ('Ashby') RETURNING *", ["Ashby"])
        for table in ('"log.all"', "copied", "ticket"):
            session.query(f"INSERT INTO {table} VALUES (1)")
        run_each(session, "UPDATE doc SET title = 'new'; DELETE FROM doc WHERE id = 2")
        expect(session, "SELECT title, cardinality(embedding) FROM doc", ["new|3072"])
        expect(session, "SELECT w FROM phrase WHERE w < bound AND n = 1", ["{a}"])
        expect(session, "SELECT * FROM orrery.index_faults", [])
    cluster.down()


def convert_casts(run):
    files = run.folder / "ed517524"
    with tarfile.open(ARCHIVE.with_name("ed517524.tar.xz")) as archive:
        archive.extractall(files)
    cluster = start_store(run, files)
    with cluster.session(1, 60) as session:
        converted = "SELECT count(*) FROM pg_depend WHERE refobjid = 'low_end'::regproc AND classid = 2618"
        run.wait_until(lambda: session.value(converted) == "1", 60, "the view depends on the cast's function")
        faults = "SELECT count(*) FROM orrery.index_faults"
        run.wait_until(lambda: session.value(faults) == "0", 60, "stale index entries are corrected")
    replace_cast_and_write(cluster)
    cluster = servers.Cluster(run, 1, "restored_casts")
    cluster.up()
    cluster.dbctl("restore", "--from", f"file://{files}/backup")
    replace_cast_and_write(cluster)


def test(run):
    files = run.folder / "files"
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(files)
    open_store(run, files)
    restore_backup(run, files)
    convert_object_names(run)
    convert_casts(run)


run_module.main(test, "old_definitions", deadline=180)
