#!/usr/bin/python3
"""dbctl migrate and a subscription from PostgreSQL 18: no role gains a privilege, and what is left out is reported.

It needs conda-forge's PostgreSQL, which ./dev test installs if micromamba is on the PATH, and is skipped without it."""

import json
import os
import subprocess
import sys

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true, start_postgres
from harness.run import ROOT, check
from harness.wire import Session
from harness.zones import expect

PROGRAMS = ROOT / "build" / "postgresql-18" / "bin"
SKIPPED = 77
ROLES = """
    CREATE ROLE payroll; CREATE USER deploy; CREATE USER creator CREATEROLE; CREATE USER clerk NOINHERIT;
    CREATE USER janitor IN ROLE pg_maintain; CREATE USER reader IN ROLE payroll;
    GRANT payroll TO deploy WITH ADMIN TRUE, INHERIT FALSE, SET FALSE; GRANT payroll TO clerk WITH INHERIT TRUE;
    CREATE TABLE wages (id int PRIMARY KEY); INSERT INTO wages VALUES (1);
    GRANT ALL ON wages TO payroll; REVOKE TRUNCATE ON wages FROM payroll"""


def databases(ports, name):
    for port in ports:
        Session(port, timeout=60).query(f"CREATE DATABASE {name}")
    return [Session(port, database=name, timeout=60) for port in ports]


def migrate(run, ports, database, *words):
    source, target = (f"postgresql://postgres@127.0.0.1:{port}/{database}" for port in ports)
    return subprocess.run([run.bin / "dbctl", "migrate", "--from", source, "--to", target, "--name", database,
                           f"--pg-dump={PROGRAMS / 'pg_dump'}", "--format=json", *words],
                          capture_output=True, text=True, check=False)


def roles(run, ports):
    source, target = databases(ports, "staff")
    source.query(ROLES)
    done = migrate(run, ports, "staff")
    check(done.returncode == 0, done.stdout + done.stderr)
    warnings = " ".join(json.loads(done.stdout)["warnings"])
    check("CREATEROLE was omitted" in warnings and "GRANT" not in warnings, warnings)
    expect(target, "SHOW orrery.postgres_version", "17")
    for role, statement, outcome in (("reader", "TABLE wages", "1"), ("reader", "TRUNCATE wages", "42501"),
                                     ("deploy", "TABLE wages", "42501"), ("deploy", "SET ROLE payroll", "42501"),
                                     ("clerk", "TABLE wages", "1"), ("janitor", "REINDEX TABLE wages", None),
                                     ("reader", "REINDEX TABLE wages", None),
                                     ("creator", "GRANT payroll TO creator", "42501")):
        expect(Session(ports[1], user=role, database="staff", timeout=60), statement, outcome)
    target.close()


def definitions(run, ports):
    source, target = databases(ports, "computed")
    source.query("""
        CREATE TABLE doubled (a int PRIMARY KEY, b int GENERATED ALWAYS AS (a * 2 * length(')')), late int,
                              note text CONSTRAINT named NOT NULL DEFAULT ' GENERATED ALWAYS AS (1)');
        CREATE TABLE parent (id int PRIMARY KEY, v int); CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent);
        ALTER TABLE child ALTER v SET NOT NULL; INSERT INTO doubled VALUES (1); ANALYZE;
        ALTER TABLE doubled ADD CONSTRAINT "not yet" NOT NULL late NOT VALID; UPDATE doubled SET late = 0""")
    done = migrate(run, ports, "computed")
    check(done.returncode == 0 and "virtual column will be stored" in done.stderr, done.stdout + done.stderr)
    expect(target, "SELECT b FROM doubled", "2")
    expect(target, "INSERT INTO doubled (a, late) VALUES (2, 0) RETURNING b || note", "4 GENERATED ALWAYS AS (1)")
    expect(target, "INSERT INTO doubled VALUES (3)", "23514")
    expect(target, "INSERT INTO child VALUES (1)", "23502")


def constraints(run, ports):
    source, target = databases(ports, "lax")
    source.query("""
        CREATE EXTENSION btree_gist;
        CREATE TABLE lax (a int PRIMARY KEY CHECK (a > 0) NOT ENFORCED, b int REFERENCES lax NOT ENFORCED,
                          "c d" text DEFAULT ' NOT NULL NO INHERIT' CONSTRAINT named NOT NULL NO INHERIT COLLATE "C")
            WITH (fillfactor = 90, autovacuum_vacuum_max_threshold = 5);
        CREATE TABLE child (PRIMARY KEY (a), NOT NULL b NO INHERIT) INHERITS (lax);
        COMMENT ON CONSTRAINT named ON lax IS 'x'; INSERT INTO lax VALUES (-1, 7);
        CREATE TABLE stays (room int, nights int4range, note text, PRIMARY KEY (room, nights WITHOUT OVERLAPS));
        CREATE TYPE pair AS (a int, b int); CREATE TABLE typed OF pair (PRIMARY KEY (a), b NOT NULL NO INHERIT);
        CREATE MATERIALIZED VIEW tuned WITH (autovacuum_vacuum_max_threshold = 5) AS SELECT 1 AS one;
        INSERT INTO stays VALUES (1, '[1,5)')""")
    done = migrate(run, ports, "lax")
    check(done.returncode == 0, done.stdout + done.stderr)
    warnings = " ".join(json.loads(done.stdout)["warnings"])
    for text in "lax_a_check", "lax_b_fkey", 'lax."c d"', "child.b", "VACUUM", "comment", "public.stays":
        check(text in warnings, f"no warning about {text}: {warnings}")
    source.query("UPDATE stays SET note = 'late'")
    await_true(run, target, "SELECT note = 'late' FROM stays")
    expect(target, 'SELECT a || "c d" FROM lax', "-1 NOT NULL NO INHERIT")
    for values, outcome in (("lax VALUES (2, 7, NULL)", "23514"), ("child VALUES (2, 7, NULL)", None),
                            ("child VALUES (3)", "23514"), ("stays VALUES (1, '[4,6)')", "23P01"),
                            ("stays VALUES (1, 'empty')", "23514"), ("stays VALUES (1, '[5,6)')", None),
                            ("typed VALUES (1)", "23514")):
        expect(target, f"INSERT INTO {values}", outcome)


def uninherited_identity(run, ports):
    source, target = databases(ports, "numbered")
    source.query("""CREATE TABLE middle (k int PRIMARY KEY, id int NOT NULL NO INHERIT);
        ALTER TABLE middle ALTER id ADD GENERATED BY DEFAULT AS IDENTITY; INSERT INTO middle VALUES (1);
        CREATE TABLE earlier (PRIMARY KEY (k)) INHERITS (middle); INSERT INTO earlier VALUES (2);
        CREATE TABLE "the heir" (PRIMARY KEY (k)) INHERITS (middle); INSERT INTO "the heir" VALUES (3);
        CREATE TABLE youngest (PRIMARY KEY (k)) INHERITS ("the heir"); INSERT INTO youngest VALUES (4);
        CREATE TABLE parts (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY) PARTITION BY HASH (id);
        CREATE TABLE part PARTITION OF parts FOR VALUES WITH (MODULUS 1, REMAINDER 0)""")
    done = migrate(run, ports, "numbered")
    check(done.returncode == 0 and "different" not in done.stderr, done.stdout + done.stderr)
    expect(target, "SELECT array_agg(id ORDER BY k) FROM middle", "{1,NULL,NULL,NULL}")
    expect(target, "INSERT INTO middle VALUES (5, NULL)", "23502")


def refused_definitions(run, ports):
    source, _ = databases(ports, "periods")
    source.query("""CREATE TABLE visits (id int PRIMARY KEY, room int4range, nights int4range,
        UNIQUE (room, nights WITHOUT OVERLAPS),
        FOREIGN KEY (room, PERIOD nights) REFERENCES visits (room, PERIOD nights))""")
    done = migrate(run, ports, "periods", "--check")
    check(done.returncode == 1 and "PERIOD in a foreign key" in done.stderr, done.stdout + done.stderr)


def generated_identities(run, ports):
    source, _ = databases(ports, "identities")
    source.query("""CREATE TABLE keyless (a int, b int GENERATED ALWAYS AS (a * 2));
        CREATE TABLE derived (a int, b int GENERATED ALWAYS AS (a * 2) STORED PRIMARY KEY);
        CREATE TABLE harmless (a int PRIMARY KEY, b int GENERATED ALWAYS AS (a * 2) STORED)""")
    done = migrate(run, ports, "identities", "--identity-full")
    said = done.stdout + done.stderr
    check(done.returncode == 1 and "keyless" in said and "derived" in said and "harmless" not in said, said)
    source.query("DELETE FROM keyless; DELETE FROM derived")


def published_generated_columns(run, ports):
    source, target = databases(ports, "published")
    source.query("CREATE TABLE t (a int PRIMARY KEY, b int GENERATED ALWAYS AS (a * 2) STORED);"
                 "INSERT INTO t VALUES (1);"
                 "CREATE PUBLICATION p FOR TABLE t WITH (publish_generated_columns = stored)")
    target.query("CREATE TABLE t (a int PRIMARY KEY, b int)")
    target.query(f"CREATE SUBSCRIPTION s CONNECTION 'host=127.0.0.1 port={ports[0]} user=postgres dbname=published' "
                 "PUBLICATION p")
    await_true(run, target, "SELECT count(*) = 1 FROM t")
    source.query("INSERT INTO t VALUES (2)")
    await_true(run, target, "SELECT count(*) = 2 FROM t")
    expect(target, "SELECT array_agg(b ORDER BY a) FROM t", "{2,4}")


def test(run):
    os.environ["ORRERY_POSTGRES_BIN"] = str(PROGRAMS)
    postgres = start_postgres(run)
    del os.environ["ORRERY_POSTGRES_BIN"]  # dbserver refuses a variable that is not one of its settings
    with BackupNode(run, "target") as node:
        ports = postgres.base_port, node.cluster.base_port
        for case in (roles, definitions, constraints, uninherited_identity, refused_definitions, generated_identities,
                     published_generated_columns):
            case(run, ports)
        postgres.down()


if not PROGRAMS.exists():
    sys.exit(SKIPPED)
run_module.main(test, "migrate_newer", 120)
