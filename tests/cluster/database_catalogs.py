#!/usr/bin/python3
"""A migration in one database blocks nothing in another, and the single catalog of release 4a05eb87 is divided.

In `stores/4a05eb87.tar.xz`, the database `twin` was restored next to `shop`, and uses that one's types.
"""

import struct
import tarfile

from harness import run as run_module, servers
from harness.backup_node import BackupNode
from harness.databases import check_dump, connect, dump, fails
from harness.run import ROOT, check
from harness.wire import ServerError, message
from harness.zones import expect

MIGRATION = """
    CREATE SCHEMA s; CREATE TYPE s.e AS ENUM ('a'); CREATE EXTENSION hstore SCHEMA s; CREATE TABLE s.t (e s.e);
    CREATE FUNCTION s.f() RETURNS s.e LANGUAGE sql RETURN 'a'::s.e; GRANT USAGE ON SCHEMA s TO analyst;
    CREATE VIEW s.v AS SELECT s.f(); CREATE TYPE s.unused AS (); DROP TYPE s.unused; CREATE PUBLICATION p"""
UNDO = "DROP SCHEMA s CASCADE; DROP PUBLICATION p"


def open_migrations(cluster, admin, one, two):
    for level in ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"):
        one.query(f"BEGIN ISOLATION LEVEL {level}; {MIGRATION}")
        two.query(MIGRATION)
        expect(connect(cluster, "two", 3), "TABLE s.v", "a")
        two.query(UNDO)
        for statement in ("CREATE ROLE late", "CREATE ROLE idle", "DROP ROLE idle", "CREATE DATABASE d",
                          "DROP DATABASE d"):
            admin.query(statement)
        one.query("GRANT USAGE ON SCHEMA s TO late")
        fails(admin, "SET LOCAL lock_timeout = 100; DROP ROLE late", "55P03")
        fails(connect(cluster, "one", 3), "SET LOCAL lock_timeout = 100; CREATE SCHEMA s", "55P03")
        one.query("COMMIT")
        fails(admin, "DROP ROLE late", "2BP01")
        connect(cluster, "one", 3).query(f"{UNDO}; DROP ROLE late")


def changed_records(one, other):
    """Another node is behind by fewer or more records than a catalog lists as recent."""
    for count in (1, 31, 32, 33, 2):
        one.query(";".join(f"CREATE OR REPLACE FUNCTION f{i}() RETURNS int RETURN {count}" for i in range(count)))
        expect(other, "SELECT " + " + ".join(f"f{i}()" for i in range(count)), str(count * count))
    one.query("BEGIN; DROP FUNCTION f0; SAVEPOINT s; DROP FUNCTION f1; ROLLBACK TO s; COMMIT")
    fails(other, "SELECT f0()", "42883")
    expect(other, "SELECT f1()", "2")


def is_divided(cluster):
    with connect(cluster, "shop") as shop, connect(cluster, "twin") as twin:
        shop.query("BEGIN; CREATE SCHEMA probe")
        try:
            return bool(twin.query("BEGIN; SET lock_timeout = 100; CREATE SCHEMA probe"))
        except ServerError as error:
            if error.sqlstate != "55P03":
                raise
            return False


def check_types(cluster, database):
    with connect(cluster, database) as session:
        expect(session, "SELECT moods FROM app.t", "{ok}")
        fails(session, "UPDATE app.t SET n = 0", "23514")


def old_catalog(run):
    node = BackupNode(run, "old")
    cluster = node.cluster
    with tarfile.open(ROOT / "tests/cluster/stores/4a05eb87.tar.xz") as files:
        files.extractall(node.store)
    with node:
        original = dump(cluster, "shop")
        node.sql("CREATE DATABASE copy TEMPLATE shop")
        check(not is_divided(cluster), "the catalog was divided although the cluster version is held")
        node.dbctl("upgrade", "finalize")
        run.wait_until(lambda: is_divided(cluster), 20, "the catalog is divided", 1)
        check_dump(cluster, "shop", original)
        node.sql("CREATE DATABASE triplet TEMPLATE twin")
        check_types(cluster, "twin")
        fails(connect(cluster, "shop"), "DROP TYPE mood CASCADE", "2BP01")
        node.sql("DROP DATABASE shop WITH (FORCE)")
    with node:
        for database in ("triplet", "twin", "copy"):
            check_types(cluster, database)
        check_dump(cluster, "copy", original)


def foreign_types(one, two):
    """The OID of a type of another database shows nothing of it."""
    one.query("CREATE TYPE verdict AS ENUM ('guilty')")
    types = [int(one.value("SELECT 'verdict'::regtype::oid"))]
    check(one.execute("SELECT enum_range($1)", None, types=types).rows, "no labels in the type's own database")
    try:
        outcome = two.execute("SELECT enum_range($1)", None, types=types).rows
    except ServerError as error:
        outcome = error.sqlstate
    check(outcome == "42704", f"a parameter of another database's type: {outcome}")
    one.query("CREATE TABLE layoffs (v verdict)")
    row_type = one.value("SELECT pg_typeof(NULL::layoffs)::oid")
    wall, logical, _ = one.value("SELECT pg_export_snapshot()").split("-")
    two.query(f"BEGIN AS OF SYSTEM TIME '{int(wall, 16)}.{int(logical, 16):010}'")
    try:
        outcome = two.value(f"""SELECT to_json(json_populate_record(NULL::pg_type."{row_type}", '{{}}'))""")
    except ServerError as error:
        outcome = str(error)
    check("layoffs" not in outcome and '"v"' not in outcome, f"the past shows another database's table: {outcome}")


def sent_types(one, other_node, two):
    """The OID of a table's row type works on every node, and errors do not name it in another database."""
    one.query("CREATE TABLE sent (n int)")
    row_type = int(one.value("SELECT reltype FROM pg_class WHERE relname = 'sent'"))
    check(other_node.execute("SELECT $1::text", "(1)", types=[row_type]).rows[0][0] == "(1)", "a row as a parameter")
    array = struct.pack("!iiIiiii", 1, 0, row_type, 1, 1, 4, 1)
    two.send(message("P", b"\0SELECT $1::int[]\0\0\0")
             + message("B", b"\0\0" + struct.pack("!hhhi", 1, 1, 1, len(array)) + array + b"\0\0") + message("S"))
    try:
        outcome = str(two.results())
    except ServerError as error:
        outcome = str(error)
    check(outcome.startswith("42804") and "sent" not in outcome, f"an array of another database's type: {outcome}")


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    admin = connect(cluster, "postgres")
    for statement in ("CREATE ROLE analyst", "CREATE DATABASE one", "CREATE DATABASE two"):
        admin.query(statement)
    one = connect(cluster, "one")
    open_migrations(cluster, admin, one, connect(cluster, "two", 2))
    changed_records(one, connect(cluster, "one", 2))
    sent_types(one, connect(cluster, "one", 2), connect(cluster, "two", 2))
    foreign_types(one, connect(cluster, "two"))
    cluster.down()
    old_catalog(run)


run_module.main(test, "database_catalogs", 180)
