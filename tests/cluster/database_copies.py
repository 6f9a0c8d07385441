#!/usr/bin/python3
"""A database with objects of every kind is copied as it is, as it was, from a backup, and while it is in use."""

import concurrent.futures
import subprocess
import threading

from harness import run as run_module, servers
from harness.databases import check_dump, connect, dump, fails
from harness.run import ROOT, check
from harness.zones import expect

MIGRATION = """
    DROP INDEX people_computed, people_words; ALTER TYPE mood RENAME VALUE 'glad' TO 'happy'; DROP TABLE sorted;
    ALTER TYPE pair DROP ATTRIBUTE name; TRUNCATE large; DELETE FROM people; DROP FUNCTION cheer"""


def now(session):
    """The time of a snapshot, which follows the session's commits even if clocks differ."""
    wall, logical, _ = session.value("SELECT pg_export_snapshot()").split("-")
    return f"{int(wall, 16)}.{int(logical, 16):010}"


def check_works(session):
    expect(session, "SELECT summary::text FROM app.summary", '(ok,Mud,12,mood,"(ok,1)","[1,2)")')
    expect(session, "SELECT count(*) FROM unpacked WHERE m = 'ok' AND s @> 1.5::float8", "6")
    expect(session, "SELECT count(*) FROM people WHERE at = '(glad,2)'::place AND history @> later", "3")
    expect(session, "INSERT INTO people (name) VALUES ('new') RETURNING (id, t, history)::text", "(4,4,{ok})")
    expect(session, "INSERT INTO sorted VALUES ('{ok,glad}') RETURNING tableoid::regclass", "sorted_ok")
    session.query("CALL settle('ok'); REFRESH MATERIALIZED VIEW saved")
    expect(session, "SELECT count(*) FROM orrery.index_faults", "0")
    fails(session, "UPDATE people SET t = 0", "23514")
    fails(session, "UPDATE people SET m = 'glad'", "23503")
    for needed in ("TYPE mood", "TABLE people", "FUNCTION better", "COLLATION app.phonebook", "SEQUENCE app.tickets"):
        fails(session, f"DROP {needed}", "2BP01")
    session.query("SET ROLE reader")
    expect(session, "SELECT count(*) FROM people", "2")


def every_kind(run, cluster, admin):
    url = f"file://{run.folder}/backups"
    too_early = now(admin)
    admin.query("CREATE DATABASE shop TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'sv'")
    with connect(cluster, "shop") as shop:
        shop.query((ROOT / "tests/cluster/restores/objects.sql").read_text(encoding="utf-8"))
        original = dump(cluster, "shop")
        cluster.dbctl("backup", "create", url, timeout=120)
        before = now(shop)
        shop.query(f"BEGIN; {MIGRATION}")
        admin.query("CREATE DATABASE present TEMPLATE shop")
        shop.query("COMMIT")
    past = f"CREATE DATABASE past TEMPLATE shop AS OF SYSTEM TIME '{before}'"
    fails(admin, past.replace(before, too_early), "3D000")
    admin.query("ALTER DATABASE shop OWNER TO reader; SET ROLE reader")
    fails(admin, past, "42501")
    admin.query("RESET ROLE; SET default_transaction_isolation = serializable")
    admin.query(past)
    admin.query("RESET ALL")
    cluster.dbctl("restore", "--from", url, "--database=shop", "--as-database=restored", timeout=120)
    admin.query("CREATE DATABASE second TEMPLATE restored")
    admin.query("DROP DATABASE shop WITH (FORCE)")
    expect(connect(cluster, "present", 2), "SELECT count(*) FROM pg_stats WHERE attname = 'mail'", "1")
    cluster.down()  # nodes remember dropped types for a while
    cluster.up()
    for name in ("present", "past", "restored", "second"):
        check_dump(cluster, name, original)
        check_works(connect(cluster, name, 2))


def in_use(cluster, admin):
    admin.query("CREATE DATABASE bank")
    bank, stop = connect(cluster, "bank", 2), threading.Event()
    bank.query("CREATE TABLE accounts (id int PRIMARY KEY, n int); CREATE INDEX ON accounts (n); "
               "INSERT INTO accounts SELECT generate_series(0, 99), 0; CREATE TABLE log (id serial PRIMARY KEY)")
    bank.query("ALTER TABLE accounts SPLIT AT VALUES (30), (60)")
    bank.query("ALTER TABLE accounts SCATTER")

    def write():
        while not stop.is_set():
            bank.query("UPDATE accounts SET n = n + 1 WHERE id % 50 = 0; INSERT INTO log VALUES (DEFAULT), (DEFAULT)")
            bank.query("CREATE INDEX passing ON accounts (n, id)")
            bank.query("DROP INDEX passing")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            for number in range(8):
                admin.query(f"CREATE DATABASE bank{number} TEMPLATE bank")
                with connect(cluster, f"bank{number}", 3) as copy:
                    expect(copy, "SELECT sum(n) - (SELECT count(*) FROM log) FROM accounts", "0")
                    expect(copy, "SELECT count(*) FROM orrery.index_faults", "0")
                    copy.query("INSERT INTO log VALUES (DEFAULT)")
        finally:
            stop.set()
        writer.result()
    bank.query("CREATE TABLE watched (relation regclass PRIMARY KEY) WITH (history_seconds = 0)")
    notices = subprocess.run(["psql", "-X", cluster.nodes[1].url, "-c", "CREATE DATABASE warned TEMPLATE bank"],
                             capture_output=True, text=True, check=True).stderr
    check("watched.relation" in notices, f"no warning about OIDs in a key: {notices}")
    before = now(bank)
    bank.query("DROP TABLE watched")
    fails(bank, f"CREATE DATABASE gone TEMPLATE bank AS OF SYSTEM TIME '{before}'", "55000")


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    admin = connect(cluster, "postgres")
    admin.query("CREATE ROLE reader CREATEDB")
    in_use(cluster, admin)
    every_kind(run, cluster, admin)
    cluster.down()


run_module.main(test, "database_copies", 180)
