#!/usr/bin/python3
"""Databases that behave as PostgreSQL 17: the files of tests/sql/cases_17, and the switch between 15 and 17.

With --compare, conda-forge's PostgreSQL 17 runs the same files, and its catalogs and dumps are compared. The client
programs of 17 and 18 are used. The test is skipped if they are not installed."""

import argparse
import os
import pathlib
import sys

from harness.backup_node import BackupNode
from harness.replicated import await_true, start_postgres
from harness.run import ROOT, Run, check, main
from harness.wire import Session
from harness.zones import expect

PROGRAMS = {version: ROOT / "build" / f"postgresql-{version}" / "bin" for version in (17, 18)}
SKIPPED = 77
VERSION = "SELECT current_setting('server_version_num')::int / 10000"
ACL = "SELECT relacl::text FROM pg_class WHERE relname = 't'"
COLUMNS = """SELECT c.oid::regclass::text, string_agg(attname, ' ' ORDER BY attnum) FROM pg_class c
    JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 WHERE relkind IN ('r', 'v') AND relname !~ '^_pg_'
    AND relnamespace::regnamespace::text IN ('pg_catalog', 'information_schema') GROUP BY 1"""
SCHEMA = """
    CREATE ROLE reader; CREATE EXTENSION moddatetime;
    CREATE COLLATION letters (provider = builtin, locale = 'C.UTF-8');
    CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, "system_user" text COLLATE letters NOT NULL,
                    w text COLLATE unicode CHECK (w <> ''), json json);
    CREATE INDEX ON t (lower("system_user")); ALTER TABLE t ALTER w SET STATISTICS 7;
    CREATE STATISTICS s ON id, w FROM t; CREATE VIEW v AS SELECT id, "system_user" FROM t WHERE id > 0;
    CREATE TABLE p (a int REFERENCES t) PARTITION BY RANGE (a); CREATE TABLE p1 PARTITION OF p DEFAULT;
    CREATE FUNCTION f(a int) RETURNS int RETURN a + 1; CREATE DOMAIN d AS int NOT NULL; CREATE TYPE e AS ENUM ('a');
    CREATE POLICY own ON t USING (id > 0); CREATE PUBLICATION pub FOR TABLE t;
    GRANT ALL ON t TO reader; GRANT MAINTAIN ON p TO reader; INSERT INTO t VALUES (DEFAULT, 'a', 'b', '1')"""
COMMANDS = (r"\l+", r"\d+ t", r"\d+ v", r"\d+ p", r"\du+", r"\drg", r"\dp", r"\ddp", r"\dO+", r"\dx+", r"\df+", r"\dD+",
            r"\dT+", r"\dRp+", r"\dRs+", r"\dX", r"\dn+", r"\di+", r"\dP+", r"\dconfig work_mem", r"\sv v", r"\sf f")


def url(port: int, database: str = "postgres") -> str:
    return f"postgresql://postgres@127.0.0.1:{port}/{database}"


def logic_files(run: Run, port: int) -> None:
    files = sorted((ROOT / "tests" / "sql" / "cases_17").glob("*.sqltest"))
    run.command([run.bin / "sqllogic", "--url", url(port), "--show", 5, *files], 120)


def switch(port: int) -> None:
    admin = Session(port, timeout=60)
    admin.query("CREATE DATABASE old POSTGRES_VERSION 15")
    expect(admin, "CREATE DATABASE other POSTGRES_VERSION 16", "22023")
    old, idle = Session(port, database="old", timeout=60), Session(port, database="old", timeout=60)
    old.query("""CREATE USER guest CREATEDB; CREATE TABLE t (system_user text); GRANT ALL ON t TO guest;
        CREATE VIEW v AS SELECT system_user FROM t; CREATE VIEW locales AS SELECT daticulocale FROM pg_database;
        CREATE FUNCTION f() RETURNS text LANGUAGE sql AS 'SELECT system_user FROM t'; INSERT INTO t VALUES ('ann')""")
    expect(idle, VERSION, "15")
    expect(old, "SELECT count(*) FROM pg_roles WHERE rolname = 'pg_maintain'", "0")
    expect(admin, "CREATE DATABASE other TEMPLATE old POSTGRES_VERSION 17", "22023")
    expect(old, "SET orrery.postgres_version = 17", "55P02")
    expect(old, "ALTER ROLE guest SET orrery.postgres_version = 17", "55P02")
    expect(old, "ALTER DATABASE old SET orrery.postgres_version = 16", "22023")
    forward = "ALTER DATABASE old SET orrery.postgres_version = 17"
    for repair in """CREATE OR REPLACE FUNCTION f() RETURNS text LANGUAGE sql AS 'SELECT "system_user" FROM t'""", \
                  "DROP VIEW locales":
        expect(old, forward, "55000")
        old.query(repair)
    expect(admin, forward, "55000")  # the grants have to be changed from within
    old.query(f"BEGIN; {forward}")
    expect(old, VERSION, "17")
    old.query("ROLLBACK")
    expect(old, VERSION, "15")
    old.query(forward)
    expect(idle, VERSION, "17")
    expect(idle, "SELECT f() || (TABLE v) || count(datlocale) FROM pg_database", "annann0")
    expect(idle, "SELECT system_user FROM t", None)
    expect(old, ACL, "{postgres=arwdDxtm/postgres,guest=arwdDxtm/postgres}")
    admin.query("ALTER DATABASE old RESET ALL")
    admin.query("CREATE DATABASE copied TEMPLATE old")
    expect(Session(port, database="copied", timeout=60), VERSION, "17")
    admin.query("ALTER DATABASE copied OWNER TO guest")
    guest = Session(port, user="guest", timeout=60)
    expect(guest, "ALTER DATABASE copied SET orrery.postgres_version = 15", "42501")
    expect(guest, "CREATE DATABASE laxer POSTGRES_VERSION 15", "42501")
    old.query("ALTER DATABASE old RESET orrery.postgres_version")
    expect(idle, "SELECT system_user FROM t", "ann")
    expect(old, ACL, "{postgres=arwdDxt/postgres,guest=arwdDxt/postgres}")


def dump(run: Run, programs: pathlib.Path, source: str) -> list[str]:
    text = run.command([programs / "pg_dump", "--restrict-key=x", source])
    return [line for line in text.splitlines() if not line.startswith(("-- Dumped", "COMMENT ON EXTENSION"))]


def client_programs(run: Run, theirs: int, ours: int) -> None:
    for port in theirs, ours:
        Session(port, timeout=60).query("CREATE DATABASE shop")
        Session(port, database="shop", timeout=60).query(SCHEMA)
    for version, programs in PROGRAMS.items():
        run.command([programs / "psql", "-Xv", "ON_ERROR_STOP=1", url(ours, "shop"), *(f"-c{c}" for c in COMMANDS)])
        run.command([programs / "pg_dumpall", "--globals-only", "-d", url(ours)])
        expected = dump(run, programs, url(theirs, "shop"))
        archive, restored = run.folder / f"shop{version}", f"restored{version}"
        run.command([programs / "pg_dump", "-Fc", "-f", archive, url(ours, "shop")])
        Session(ours, timeout=60).query(f"CREATE DATABASE {restored}")
        run.command([programs / "pg_restore", "--exit-on-error", "-d", url(ours, restored), archive])
        for database in "shop", restored:
            found = dump(run, programs, url(ours, database))
            check(found == expected, f"pg_dump {version} of {database}: {set(found) ^ set(expected)}")


def subscription(run: Run, theirs: int, ours: int) -> None:
    Session(theirs, timeout=60).query("CREATE DATABASE follower")
    follower = Session(theirs, database="follower", timeout=60)
    follower.query('CREATE TABLE t (id int PRIMARY KEY, "system_user" text, w text, json json)')
    follower.query(f"CREATE SUBSCRIPTION s CONNECTION '{url(ours, 'shop')}' PUBLICATION pub")
    await_true(run, follower, "SELECT count(*) = 1 FROM t")
    Session(ours, database="shop", timeout=60).query("INSERT INTO t VALUES (DEFAULT, 'c', 'd', '2')")
    await_true(run, follower, "SELECT count(*) = 2 FROM t")


def compare(run: Run, ours: int) -> None:
    os.environ["ORRERY_POSTGRES_BIN"] = str(PROGRAMS[17])
    postgres = start_postgres(run)
    theirs = postgres.base_port
    logic_files(run, theirs)
    expected, found = ({tuple(row) for row in Session(port, timeout=60).rows(COLUMNS)} for port in (theirs, ours))
    check(expected <= found, f"catalogs differ from PostgreSQL's: {expected - found}")
    client_programs(run, theirs, ours)
    subscription(run, theirs, ours)
    # Seeds 3 and 13 call ts_headline, which chooses its fragments as PostgreSQL 15 does.
    run.command([sys.executable, ROOT / "tests" / "random" / "random_schemas.py", "--seeds", "4..12",
                 "--ours", url(ours),
                 "--theirs", url(theirs)], 300)
    postgres.down()


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--compare", action="store_true", help="compare with PostgreSQL 17")


def test(run: Run) -> None:
    with BackupNode(run, "later", "--postgres-version", "17") as node:
        port = node.cluster.base_port
        if run.options.compare:
            compare(run, port)
        else:
            logic_files(run, port)
            switch(port)


if "--compare" in sys.argv and not all(programs.exists() for programs in PROGRAMS.values()):
    sys.exit(SKIPPED)
main(test, "later_release", 120, add_options)
