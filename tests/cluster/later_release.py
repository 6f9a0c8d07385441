#!/usr/bin/python3
"""Databases that behave as PostgreSQL 17: the files of tests/sql/cases_17, and the switch between 15 and 17.

With --compare, conda-forge's PostgreSQL 17 runs the same files, and its catalogs and dumps are compared. The client
programs of 17 and 18 are used. The test is skipped if they are not installed."""

import argparse
import os
import pathlib
import subprocess
import sys

from harness.backup_node import BackupNode
from harness.pgbench import BIN
from harness.replicated import await_true, start_postgres
from harness.run import ROOT, Run, check, main
from harness.wire import NotConnected, Session, ServerError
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
    CREATE FUNCTION g("json" json, "system_user" int) RETURNS TABLE ("json_value" json) LANGUAGE sql AS 'SELECT $1';
    CREATE TABLE q ("system_user" text) PARTITION BY LIST ("system_user");
    CREATE RULE "system_user" AS ON DELETE TO q DO INSTEAD NOTHING;
    CREATE POLICY own ON t USING (id > 0); CREATE PUBLICATION pub FOR TABLE t;
    GRANT ALL ON t TO reader; GRANT MAINTAIN ON p TO reader; INSERT INTO t VALUES (DEFAULT, 'a', 'b', '1')"""
COMMANDS = (r"\l+", r"\d+ t", r"\d+ v", r"\d+ p", r"\du+", r"\drg", r"\dp", r"\ddp", r"\dO+", r"\dx+", r"\df+", r"\dD+",
            r"\dT+", r"\dRp+", r"\dRs+", r"\dX", r"\dn+", r"\di+", r"\dP+", r"\dconfig work_mem", r"\sv v", r"\sf f")
# What prevents a switch to each version.
OBSTACLES = {
    15: ("CREATE DOMAIN d AS text COLLATE pg_c_utf8", "CREATE DOMAIN d AS text CHECK (VALUE COLLATE unicode > 'a')",
         "CREATE TYPE c AS (a text COLLATE unicode)", "CREATE INDEX ON t (a COLLATE pg_c_utf8)",
         "CREATE COLLATION c (provider = builtin, locale = 'C')", "CREATE INDEX ON t ((n^30))",
         "CREATE INDEX ON t ((a::int))", "CREATE INDEX ON t (int8(a))", "CREATE INDEX ON t (n) WHERE a::numeric > 0",
         "CREATE INDEX ON t ((n::float8 * interval '1 day'))",
         "ALTER TABLE t ADD r tsrange; CREATE INDEX ON t ((upper(r) - lower(r)))",
         "ALTER TABLE t ADD d date; CREATE INDEX ON t ((d::timestamp - '2000-01-01'))",
         "ALTER TABLE t ADD d timestamp, ADD i interval GENERATED ALWAYS AS (d - '2000-01-01') STORED",
         "CREATE INDEX ON t (JSON_VALUE(a::jsonb, '$' RETURNING int))",
         "CREATE TABLE p (a int, b int GENERATED ALWAYS AS (a) STORED) PARTITION BY LIST (a); "
         "CREATE TABLE c PARTITION OF p (b GENERATED ALWAYS AS (-a) STORED) DEFAULT",
         "CREATE TABLE p (a int GENERATED ALWAYS AS IDENTITY) PARTITION BY LIST (a); "
         "CREATE TABLE c PARTITION OF p DEFAULT"),
    17: ("CREATE INDEX ON t (quote_ident(a))",
         "CREATE FUNCTION f() RETURNS text LANGUAGE sql AS 'SELECT max(DatIcuLocale) FROM pg_database'",
         "CREATE FUNCTION f() RETURNS text LANGUAGE sql AS 'SELECT a FROM t AS system_user'",
         "CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS 'BEGIN PERFORM a FROM t AS system_user; END'",
         "CREATE TABLE p (a int) PARTITION BY LIST (a); CREATE TABLE c (a int GENERATED ALWAYS AS IDENTITY); "
         "ALTER TABLE p ATTACH PARTITION c DEFAULT",
         "CREATE FUNCTION g(numeric) RETURNS numeric IMMUTABLE RETURN $1^30; CREATE FUNCTION f(numeric) "
         "RETURNS numeric IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN g($1); END'; CREATE INDEX ON t (f(n))",
         "CREATE FUNCTION f() RETURNS SETOF pg_auth_members LANGUAGE sql AS 'TABLE pg_auth_members'",
         "CREATE FUNCTION json(int) RETURNS int RETURN 1; CREATE PROCEDURE p() LANGUAGE sql AS 'SELECT json(1)'"),
}
# PostgreSQL has Blowfish, CAST5 and DES only with OpenSSL's legacy provider.
OPENSSL_CONF = "openssl_conf = a\n[a]\nproviders = b\n[b]\ndefault = c\nlegacy = c\n[c]\nactivate = 1\n"
GENERATORS = (("random_schemas.py", "--seeds", "1..20"), ("random_sql.py", "--later", "--seeds", "1..10"),
              ("matrices.py", "--cells", "json|merge|any_value|returning|halfvec|set_expression|soft|no_alias"))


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


def switch_obstacles(port: int) -> None:
    Session(port, timeout=60).query("CREATE DATABASE kept")
    session = Session(port, database="kept", timeout=60)
    session.query("CREATE TABLE t (a text, n numeric); CREATE INDEX ON t (lower(a)) WHERE a ~ '^a' AND n > 0")
    for version, definitions in OBSTACLES.items():
        change = f"ALTER DATABASE kept SET orrery.postgres_version = {version}"
        for definition in definitions:
            session.query(f"BEGIN; {definition}")
            expect(session, change, "55000")
            session.query("ROLLBACK")
        session.query(change)


def switch_with_checks(port: int) -> None:
    Session(port, timeout=60).query("CREATE DATABASE booked")
    Session(port, database="booked", timeout=60).query("""CREATE TABLE stays (starts timestamp, ends timestamp,
        CONSTRAINT short CHECK (ends - starts < '30 days'), nights int CHECK (nights * 2 > 0))""")
    words = [f"{BIN}/psql", "-Xc", "ALTER DATABASE booked SET orrery.postgres_version = 15", url(port, "booked")]
    said = subprocess.run(words, capture_output=True, text=True, check=True).stderr
    check("WARNING" in said and "short on table public.stays" in said and "nights" not in said, said)


def switch_with_cron_jobs(port: int) -> None:
    admin = Session(port, timeout=60)
    admin.query("CREATE DATABASE scheduled POSTGRES_VERSION 15")
    admin.query("CREATE EXTENSION pg_cron")
    schedule = "SELECT cron.schedule_in_database('nightly', '0 0 1 1 *', '{}', '{}')"
    forward = "ALTER DATABASE scheduled SET orrery.postgres_version = 17"
    switched = Session(port, database="scheduled", timeout=60)
    for command in ("SELECT system_user FROM t", "SELECT a FROM t AS system_user",
                    "SELECT daticulocale FROM pg_database", "SELECT " + "1" * 40000):
        admin.query(schedule.format(command, "scheduled"))
        expect(admin, forward, "55000")
        expect(switched, forward, "55000")
    admin.query(schedule.format('SELECT "system_user" FROM t', "scheduled"))
    admin.query("SELECT cron.schedule('0 0 1 1 *', 'SELECT system_user')")  # in another database
    switched.query(forward)
    admin.query("DROP EXTENSION pg_cron")


def cron_in_read_only_database(run: Run, port: int) -> None:
    Session(port, timeout=60).query("CREATE DATABASE frozen")
    session = Session(port, database="frozen", timeout=60)
    session.query("ALTER DATABASE frozen SET default_transaction_read_only = on")
    session.query("CREATE EXTENSION pg_cron; SELECT cron.schedule('1 second', 'SELECT 1')")
    await_true(run, session, "SELECT count(*) > 0 FROM cron.job_run_details WHERE status = 'succeeded'")
    session.query("DROP EXTENSION pg_cron")


def restricted_membership(run: Run, port: int) -> None:
    query = "SELECT count(*) FROM pg_auth_members WHERE member = 'limited'::regrole"
    admin = Session(port, timeout=60)
    admin.query("CREATE ROLE limited; GRANT pg_monitor TO limited WITH SET FALSE")
    expect(admin, query, "1")
    expect(Session(port, database="old", timeout=60), query, "0")  # or pg_dumpall would write a plain GRANT
    read = subprocess.run([f"{BIN}/psql", "-Xc", query, url(port, "old")], capture_output=True, text=True, check=True)
    check("WARNING" in read.stderr and '"limited"' in read.stderr, f"no warning of the omission: {read.stderr}")
    words = [f"{BIN}/pg_dumpall", "--roles-only", "--database=old", "-d", url(port)]
    dumped = subprocess.run(words, capture_output=True, text=True, check=False)
    check(dumped.returncode != 0 and '"limited"' in dumped.stderr, f"pg_dumpall omits a membership: {dumped.stderr}")
    admin.query("GRANT pg_monitor TO limited WITH SET TRUE")
    check("GRANT pg_monitor TO limited" in run.command(words), "pg_dumpall omits a plain membership")


def statistics(run: Run, port: int) -> None:
    admin = Session(port, timeout=60)
    expect(admin, "TABLE pg_stat_io", "0A000")
    admin.query("CREATE TABLE counted (a int)")
    admin.query("INSERT INTO counted VALUES (1), (2)")
    inserted = "SELECT n_tup_ins = {} FROM pg_stat_user_tables WHERE relname = 'counted'"
    await_true(run, admin, inserted.format(2))
    expect(Session(port, user="guest", timeout=60), "SELECT pg_stat_reset()", "42501")
    admin.query("SELECT pg_stat_reset()")
    admin.query("INSERT INTO counted VALUES (3)")
    await_true(run, admin, inserted.format(1))


def copied_index(port: int) -> None:
    """A copy checks its indexes outside any session, and must compute the same entries."""
    admin = Session(port, timeout=60)
    admin.query("CREATE DATABASE indexed")
    Session(port, database="indexed", timeout=60).query("""CREATE TABLE t (a text, b text);
        CREATE INDEX ON t (quote_ident(a), (b::int)); INSERT INTO t VALUES ('json', '1_000');
        CREATE DOMAIN d AS int NOT NULL CHECK (VALUE > 0)""")
    admin.query("CREATE DATABASE reindexed TEMPLATE indexed")
    copy = Session(port, database="reindexed", timeout=60)
    copy.query("CREATE INDEX CONCURRENTLY ON t (quote_ident(a))")
    expect(copy, "SELECT count(*) FROM orrery.index_faults", "0")
    expect(copy, "SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'd_check'", "CHECK ((VALUE > 0))")
    expect(copy, "SELECT count(*) - count(DISTINCT oid) FROM pg_constraint", "0")


def referenced_expression(port: int) -> None:
    """SET EXPRESSION leaves no row without its parent, whichever level of a partitioned table it names."""
    session = Session(port, timeout=60)
    session.query("""CREATE TABLE bins (k int, g int GENERATED ALWAYS AS (k) STORED, UNIQUE (k, g),
        other int GENERATED ALWAYS AS (k) STORED) PARTITION BY LIST (k); CREATE TABLE bin PARTITION OF bins DEFAULT;
        CREATE TABLE labels (k int, g int, FOREIGN KEY (k, g) REFERENCES bins (k, g));
        INSERT INTO bins VALUES (1); INSERT INTO labels VALUES (1, 1)""")
    for table, expected in ("bin", "2BP01"), ("bins", "23503"):
        try:
            session.query(f"ALTER TABLE {table} ALTER g SET EXPRESSION AS (k + 1)")
        except ServerError as error:
            check(error.sqlstate == expected, f"{table}: {error}")
        expect(session, "SELECT count(*) FROM labels JOIN bins USING (k, g)", "1")
    session.query("ALTER TABLE bin ALTER other SET EXPRESSION AS (k + 1); DROP TABLE labels, bins")


def varying_result(port: int) -> None:
    """JSON_VALUE counts as immutable, but the result cache must not keep the time."""
    session = Session(port, timeout=60)
    session.query("""CREATE TABLE moments AS SELECT jsonb '"now"' AS j FROM generate_series(1, 15000)""")
    session.query("ANALYZE moments; SET orrery.result_cache = on")
    times = [session.value("SELECT max(JSON_VALUE(j, '$' RETURNING timestamptz)) FROM moments") for _ in range(5)]
    check(len(set(times)) == len(times), f"a time is repeated: {times}")
    session.query("DROP TABLE moments")


def login_trigger(port: int) -> None:
    Session(port, timeout=60).query("CREATE DATABASE guarded")
    admin = Session(port, database="guarded", timeout=60)
    admin.query("""CREATE USER barred; CREATE TABLE logins (who text); GRANT INSERT ON logins TO barred;
        CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN
            INSERT INTO logins VALUES (session_user || ' ' || tg_tag); ASSERT session_user <> 'barred'; END$$;
        CREATE EVENT TRIGGER note ON login EXECUTE FUNCTION note()""")
    expect(admin, "SELECT string_agg(datname, ' ') FROM pg_database WHERE dathasloginevt", "guarded")
    for user, fires, expected in (("postgres", "on", ""), ("postgres", "off", ""), ("barred", "", "P0004"),
                                  ("barred", "off", "42501")):
        found = ""
        try:
            Session(port, user=user, database="guarded", timeout=60, options={"event_triggers": fires} if fires else {})
        except NotConnected as error:
            found = str(error)[:5]
        check(found == expected, f"login of {user} with event_triggers '{fires}': '{found}'")
    expect(admin, "SELECT string_agg(who, ', ') FROM logins", "postgres LOGIN")


def ciphers(theirs: int, ours: int) -> None:
    sessions = [Session(port, database="guarded", timeout=60) for port in (theirs, ours)]
    for session in sessions:
        session.query("CREATE EXTENSION pgcrypto")
    for writer, reader in sessions, sessions[::-1]:
        for cipher in "bf", "cast5", "3des", "aes128", "aes192", "aes256":
            for option in "compress-algo=1", "compress-algo=2", "sess-key=1", "disable-mdc=1", "s2k-mode=1":
                message = writer.value(f"SELECT armor(pgp_sym_encrypt('é', 'key', 'cipher-algo={cipher}, {option}'))")
                expect(reader, f"SELECT pgp_sym_decrypt(dearmor('{message}'), 'key')", "é")
        for cipher in "bf", "bf-ecb", "cast5", "des", "3des", "aes":
            for key in "k", "eleven byte", "long" * 20:
                data = writer.value(f"SELECT encrypt('more than a block', '{key}', '{cipher}')")
                expect(reader, f"SELECT encode(decrypt('{data}', '{key}', '{cipher}'), 'escape')", "more than a block")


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
    (run.folder / "openssl.cnf").write_text(OPENSSL_CONF)
    os.environ.update(ORRERY_POSTGRES_VERSION="17", OPENSSL_CONF=str(run.folder / "openssl.cnf"))
    postgres = start_postgres(run)
    theirs = postgres.base_port
    logic_files(run, theirs)
    expected, found = ({tuple(row) for row in Session(port, timeout=60).rows(COLUMNS)} for port in (theirs, ours))
    check(expected <= found, f"catalogs differ from PostgreSQL's: {expected - found}")
    client_programs(run, theirs, ours)
    subscription(run, theirs, ours)
    for port in theirs, ours:
        login_trigger(port)
    ciphers(theirs, ours)
    for script, *options in GENERATORS:
        run.command([sys.executable, ROOT / "tests" / "random" / script, *options, "--ours", url(ours),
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
            switch_obstacles(port)
            switch_with_checks(port)
            switch_with_cron_jobs(port)
            cron_in_read_only_database(run, port)
            restricted_membership(run, port)
            copied_index(port)
            referenced_expression(port)
            varying_result(port)
            statistics(run, port)
            login_trigger(port)


if "--compare" in sys.argv and not all(programs.exists() for programs in PROGRAMS.values()):
    sys.exit(SKIPPED)
main(test, "later_release", 120, add_options)
