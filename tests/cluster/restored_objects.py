#!/usr/bin/python3
"""What a restored table or database brings along, and what that means for live tables and subscribers."""

import re

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true
from harness.run import check
from harness.wire import Session
from harness.zones import expect

SCHEMA = """
    CREATE SCHEMA app; CREATE TABLE c (id int PRIMARY KEY); CREATE TABLE audit (id int); CREATE USER analyst;
    CREATE TABLE app.o (id int PRIMARY KEY, c int REFERENCES c ON DELETE CASCADE);
    CREATE FUNCTION key_of(app.o) RETURNS int IMMUTABLE RETURN $1.id; CREATE INDEX ON app.o (key_of(o));
    CREATE STATISTICS app.st ON id, c FROM app.o;
    CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (1); RETURN NULL; END';
    CREATE TRIGGER audited AFTER DELETE ON app.o FOR EACH ROW EXECUTE FUNCTION f();
    INSERT INTO c SELECT generate_series(1, 10000); INSERT INTO app.o VALUES (1, 1), (2, 2);
    CREATE SCHEMA shared; CREATE TABLE shared.heap (n int); INSERT INTO shared.heap VALUES (1), (2);
    CREATE PUBLICATION by_schema FOR TABLES IN SCHEMA shared; CREATE PUBLICATION by_name FOR TABLE shared.heap;
    ALTER DEFAULT PRIVILEGES IN SCHEMA app GRANT SELECT ON TABLES TO analyst;
    ALTER ROLE analyst IN DATABASE shop SET search_path = app"""


def notes(report, *texts):
    for text in texts:
        check(any(text in notice for notice in report["notices"]), f"no notice has {text!r}: {report['notices']}")


def rescue_copy(node, shop, restore):
    notes(node.dbctl(*restore, "--table=app.o", "--as-table=before"), "o_c_fkey: omitted", "audited: disabled")
    shop.query("DELETE FROM c WHERE id = 1; DELETE FROM app.before WHERE id = 2")
    expect(shop, "SELECT id FROM app.before", "1")
    expect(shop, "SELECT count(*) FROM audit", "1")
    expect(shop, "SELECT count(DISTINCT stxname) FROM pg_statistic_ext", "2")


def dropped_beneath_subscriber(run, node, shop, restore):
    subscriber = node.cluster.session(1, 60)
    shop.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
    subscriber.query("CREATE SCHEMA shared; CREATE TABLE shared.heap (n int)")
    subscriber.query(f"CREATE SUBSCRIPTION s CONNECTION 'host=127.0.0.1 port={node.cluster.base_port} dbname=shop "
                     "user=postgres' PUBLICATION by_schema WITH (create_slot = false)")
    shop.query("INSERT INTO shared.heap VALUES (4)")
    await_true(run, subscriber, "SELECT sum(n) = 7 FROM shared.heap")
    shop.query("DROP TABLE shared.heap")

    def advised_time():
        errors = node.start_dbctl(*restore, "--table=shared.heap", "--dry-run").communicate(timeout=60)[1]
        return re.search("add --to '(.*)'", errors)

    run.wait_until(advised_time, 60, "the archive has the drop", 0.3)
    notes(node.dbctl(*restore, "--table=shared.heap", "--to", advised_time()[1]),
          "by_schema: subscribers receive a truncation", "by_name: the restored table is not part")
    shop.query("INSERT INTO shared.heap VALUES (8)")
    await_true(run, subscriber, "SELECT true FROM shared.heap WHERE n = 8")
    expect(subscriber, "SELECT sum(n) FROM shared.heap", "15")


def partitioned_table(run, node, shop):
    """A backup of only that table includes its partitions."""
    url = f"file://{run.folder}/of_table"
    shop.query("CREATE TABLE p (id serial PRIMARY KEY, v text) PARTITION BY RANGE (id); CREATE INDEX ON p (v);"
               "CREATE TABLE p_low PARTITION OF p FOR VALUES FROM (0) TO (50);"
               "CREATE TABLE p_rest PARTITION OF p DEFAULT; INSERT INTO p (v) SELECT generate_series(1, 100)")
    node.dbctl("backup", "create", url, "--database=shop", "--table=p")
    shop.query("DELETE FROM p")
    node.dbctl("restore", "--from", url, "--database=shop", "--table=p", "--as-table=q")
    expect(shop, "SELECT concat(count(*), ' ', (SELECT count(*) FROM q_low)) FROM q", "100 49")
    expect(shop, "SELECT count(*) FROM orrery.index_faults", "0")


def rules(run, node, shop):
    """A rule is restored if what it uses is unchanged, but not with a copy."""
    url = f"file://{run.folder}/with_rules"
    restore = ("restore", "--from", url, "--database=shop", "--table=ruled")
    shop.query("""CREATE TABLE ruled (a int); CREATE TABLE kept (a int); CREATE TABLE gone (a int);
        CREATE RULE keeps AS ON INSERT TO ruled DO ALSO INSERT INTO kept VALUES (NEW.a);
        CREATE RULE loses AS ON INSERT TO ruled DO ALSO INSERT INTO gone VALUES (NEW.a);
        CREATE RULE marks AS ON DELETE TO ruled DO INSTEAD UPDATE ruled SET a = -a WHERE a = OLD.a""")
    node.dbctl("backup", "create", url, "--database=shop", "--table=ruled")
    shop.query("DROP TABLE ruled, gone")
    notes(node.dbctl(*restore), "rule loses: a relation that it uses")
    notes(node.dbctl(*restore, "--as-table=unruled"), "rule keeps: omitted")
    shop.query("INSERT INTO ruled VALUES (7); DELETE FROM ruled; INSERT INTO unruled VALUES (8)")
    expect(shop, "SELECT string_agg(concat(r.a, ' ', k.a), ',') FROM ruled r, kept k", "-7 7")
    expect(shop, "DROP TABLE kept", "2BP01")


def test(run):
    url = f"file://{run.folder}/backups"
    restore = ("restore", "--from", url, "--database=shop")
    with BackupNode(run, "node") as node:
        def connect(database, user="postgres"):
            return Session(node.cluster.base_port, database=database, user=user, timeout=60)

        node.sql("CREATE DATABASE shop")
        shop = connect("shop")
        shop.query(SCHEMA)
        node.dbctl("archive", "start", url)
        node.dbctl("backup", "create", url)
        node.refuses('database "shop" already exists', *restore)
        node.refuses("different databases", *restore, "--table=other.app.o")
        node.dbctl(*restore, "--as-database=twin")
        expect(connect("twin"), "SELECT count(*) FROM pg_publication_tables", "2")
        connect("twin").query("CREATE TABLE app.later (); GRANT USAGE ON SCHEMA app TO analyst")
        expect(connect("twin", "analyst"), "SELECT count(*) FROM later", "0")
        rescue_copy(node, shop, restore)
        partitioned_table(run, node, shop)
        rules(run, node, shop)
        dropped_beneath_subscriber(run, node, shop, restore)
        await_true(run, connect("twin"), "SELECT true FROM pg_stats WHERE tablename = 'c'")
        assessing = node.start_dbctl("dr", "assess", "--archive", f"file://{run.folder}/absent")
        check('"survivors"' in assessing.communicate(timeout=60)[0] and assessing.returncode == 1,
              "an unreadable archive hides the survivors")


run_module.main(test, "restored_objects", 120)
