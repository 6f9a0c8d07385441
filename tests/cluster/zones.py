#!/usr/bin/python3
"""Six nodes of a release that ignored zones are upgraded, and repair their placement. Then rules by SQL."""

import pathlib
import signal

from harness import run as run_module
from harness.run import ROOT, check
from harness.zones import ZonedCluster, expect, outcome

RELEASE = "111b397e"
REGIONS = {1: "eu", 2: "eu", 3: "eu", 4: "us", 5: "us", 6: "ap"}


def regions(session, table, column="replicas"):
    rows = session.rows(f"SELECT DISTINCT unnest({column}) FROM orrery.ranges "
                        f"WHERE '{table}'::regclass = ANY (relations)")
    return " ".join(sorted(REGIONS[int(row[0])] for row in rows))


def upgrade(run, cluster):
    released = run.options.released or run.command([ROOT / "tools" / "dev" / "released.sh", RELEASE], 3600)
    cluster.programs = pathlib.Path(released.strip())
    for number, region in REGIONS.items():
        cluster.add(f"--locality=region={region},zone={region}{number}")
    with cluster.session(1) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
    cluster.programs = run.bin
    for number in REGIONS:
        cluster.stop(number, by=signal.SIGTERM)
        cluster.start(number)
        cluster.await_ready(number)
        if number == 1:
            with cluster.session(1) as session:
                check(regions(session, "t").startswith("eu eu"), "the placement was not bad before the upgrade")
    session = cluster.session(6)
    run.wait_until(lambda: outcome(session, "SELECT count(*) FROM orrery.placement_violations") == "0", 90,
                   "the placement is repaired")
    check(regions(session, "t") == "ap eu us", regions(session, "t"))
    expect(session, "SELECT min(cardinality(replicas)) FROM orrery.ranges WHERE range <= 2", "5")
    expect(session, "SELECT count(*) > 0 FROM orrery.events WHERE event = 'node recovery: replicas caught up'", "t")
    return session


def rules(run, cluster, session):
    for statement, state in (("ALTER TABLE t SET (replicas = 4)", "22023"), ("SET orrery.replicas = 5", "55P02"),
                             ("ALTER DATABASE postgres SET orrery.lease_region = 'a,b'", "22023"),
                             ("ALTER ROLE postgres SET orrery.replicas = 5", "55P02")):
        expect(session, statement, state)
    session.query("CREATE DATABASE shop")
    session.query("ALTER DATABASE shop SET orrery.replicas = 5; ALTER TABLE t SET (lease_region = 'mars')")
    shop = cluster.session(6, database="shop")
    shop.query("CREATE TABLE five (id int PRIMARY KEY) WITH (lease_region = 'ap'); INSERT INTO five VALUES (1);"
               "CREATE TABLE eu (id int REFERENCES five) WITH (replicas = 3, regions = 'eu', non_voters = 'ap, us')")
    for _ in range(2):
        shop.query("TRUNCATE eu; INSERT INTO eu VALUES (1)")
        run.say(f"placed after {cluster.await_placement(shop):.1f} s")
        found = [regions(shop, "five"), regions(shop, "five", "ARRAY[leaseholder]"), regions(shop, "eu"),
                 regions(shop, "eu", "non_voters")]
        check(found == ["ap eu eu us us", "ap", "eu eu eu", "ap us"], f"{found}")
    expect(session, "SELECT string_agg(problem || ': ' || obstacle, '; ') FROM orrery.placement_violations",
           'the leaseholder is not in "mars": no live storage node of the allowed regions is there')
    dump = run.command(["pg_dump", "--create", "-h", "127.0.0.1", "-p", cluster.nodes[1].port, "-Upostgres", "shop"])
    check("non_voters='ap, us'" in dump and "\"orrery.replicas\" TO '5'" in dump, dump)
    with cluster.session(6, database="shop", max_staleness="1h") as stale:
        run.wait_until(lambda: outcome(stale, "SELECT id FROM eu") == "1", 30, "a stale read")
        for key, pair in enumerate(((4, 5), (1, 2)), 2):
            cluster.stop(*pair)
            run.wait_until(lambda: outcome(shop, f"INSERT INTO five VALUES ({key})") in (None, "23505"), 10,
                           f"a write without nodes {pair}")
            expect(stale, "SELECT id FROM eu", "1")
            for number in pair:
                cluster.start(number)
            cluster.await_ready(*REGIONS)
    shop.query("ALTER DATABASE shop RESET ALL; ALTER TABLE eu RESET (regions, non_voters)")
    cluster.await_placement(shop)
    found = [regions(shop, "five"), regions(shop, "eu"), regions(shop, "eu", "non_voters")]
    check(found == ["ap eu us", "ap eu us", ""], f"{found}")


def partitions(cluster, session):
    session.query("CREATE TABLE p (id int) PARTITION BY LIST (id) WITH (replicas = 5, lease_region = 'us');"
                  "CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);"
                  "CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2) WITH (lease_region = 'ap')")
    cluster.await_placement(session)
    found = [regions(session, table, column) for table in ("p1", "p2") for column in ("replicas", "ARRAY[leaseholder]")]
    check(found == ["ap eu eu us us", "us", "ap eu eu us us", "ap"], f"{found}")


def test(run):
    cluster = ZonedCluster(run)
    session = upgrade(run, cluster)
    rules(run, cluster, session)
    partitions(cluster, session)
    cluster.stop(*REGIONS)


run_module.main(test, "zones", deadline=300, add_options=lambda parser: parser.add_argument(
    "--released", help=f"directory with the older dbserver (default: release {RELEASE})"))
