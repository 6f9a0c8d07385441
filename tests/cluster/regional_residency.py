#!/usr/bin/python3
"""A regional table with strict residency: however it was made, each row is stored only by the nodes of its region."""

# mypy: allow-untyped-calls

import pathlib
from typing import Any

from harness import run as run_module
from harness.databases import check_dump, dump
from harness.run import check
from harness.wire import message
from harness.zones import ZonedCluster, expect

NODES = {"eu": (1, 4, 5), "us": (2, 6, 7), "ap": (3,)}
ROWS = 3000
STRICT = "residency = strict"
LAST_JOB = "SELECT {} FROM orrery.jobs ORDER BY job DESC LIMIT 1"


def marked(region: str, table: str) -> str:
    """The server computes the value, because a gateway may log the text that its clients send."""
    return f"reverse('{table[::-1]}zq') || {region}"


def insert(session: Any, table: str, first: int, last: int, mark: str) -> None:
    session.query(f"INSERT INTO {table} SELECT {marked('home', mark)} || g, home, {marked('home', mark)} || -g "
                  f"FROM generate_series({first}, {last}) g, unnest('{{eu,us}}'::text[]) home")


def contents(path: pathlib.Path) -> bytes:
    try:
        return path.read_bytes()
    except (FileNotFoundError, IsADirectoryError):
        return b""


def check_stored_in(cluster: ZonedCluster, value: str, *regions: str) -> None:
    """The write-ahead logs still have the recent writes uncompressed."""
    found = {region for region, numbers in NODES.items() for number in numbers
             if any(f"qz{value}".encode() in contents(path) for path in cluster.nodes[number].store.rglob("*"))}
    check(found == set(regions), f"{value} is stored in {sorted(found)} instead of {regions}")


def check_divided(cluster: ZonedCluster, session: Any, table: str, mark: str) -> None:
    for region in "eu", "us":
        check_stored_in(cluster, mark + region, region)
        replicas = session.rows("SELECT DISTINCT unnest(replicas) FROM orrery.ranges "
                                f"WHERE '{table}_{region}'::regclass = ANY (relations) ORDER BY 1")
        check([int(number) for number, in replicas] == list(NODES[region]), f"{table}_{region} is on {replicas}")


def create(session: Any, table: str, options: str) -> None:
    session.query(f"CREATE TABLE {table} (name text PRIMARY KEY, home text, note text UNIQUE) WITH ({options})")


def new_table(_: Any, cluster: ZonedCluster, session: Any) -> None:
    create(session, "patients", f"regional_by = home, {STRICT}")
    check(not any("can remain" in notice for notice in session.notices), "a warning about rows of a new table")
    insert(session, "patients", 1, 100, "patients")
    session.query("ANALYZE patients")
    check_divided(cluster, session, "patients", "patients")
    expect(session, "ALTER DATABASE postgres SET orrery.partition_regions = 'eu,us,ap'", "55000")
    expect(session, f"CREATE TABLE refused () WITH (regional, {STRICT}, non_voters = 'ap')", "22023")


def online(run: Any, cluster: ZonedCluster, session: Any) -> None:
    """The table is strict in both regions at first, so the third shows any copy that is not."""
    create(session, "visits", f"{STRICT}, regions = 'eu,us'")
    insert(session, "visits", 1, ROWS, "visits")
    with cluster.session(3, checkpoint_rows="100") as changer:
        changer.send(message("Q", b"ALTER TABLE visits SET (regional_by = home)\0"))
        pause = "SELECT orrery.pause_job(job) FROM orrery.jobs WHERE state = 'running' AND rows_done > 0"
        run.wait_until(lambda: session.rows(pause), 60, "the copy has begun", interval=0.01)
        insert(session, "visits", ROWS + 1, ROWS + 10, "visits")
        session.query("UPDATE visits SET home = 'us' WHERE name LIKE '%eu1'")
        session.query(LAST_JOB.format("orrery.resume_job(job)"))
        changer.results()
    expect(session, "SELECT count(*) FROM visits_us", str(ROWS + 11))
    expect(session, "SELECT count(*) FROM visits_eu", str(ROWS + 9))
    check_stored_in(cluster, "visits", "eu", "us")
    insert(session, "visits", 1, 10, "later")
    check_divided(cluster, session, "visits", "later")


def becomes_strict(_: Any, cluster: ZonedCluster, session: Any) -> None:
    for table, prefix in ("notes", ""), ("bills", "SELECT 1;"):  # the second statement runs in one transaction
        create(session, table, "fillfactor = 50")
        insert(session, table, 1, ROWS, "early")
        session.notices.clear()
        session.query(f"{prefix} ALTER TABLE {table} SET (regional_by = home, {STRICT})")
        check(any("can remain" in notice for notice in session.notices), "no warning about the earlier rows")
        expect(session, LAST_JOB.format("description LIKE '%notes%' AND state = 'done'"), "t")
        insert(session, table, 1, 10, table)
        expect(session, f"SELECT count(*) FROM {table}", str(2 * ROWS + 20))
        check_divided(cluster, session, table, table)


def narrower_regions(_: Any, __: ZonedCluster, session: Any) -> None:
    create(session, "claims", f"{STRICT}, regions = 'eu'")
    expect(session, "ALTER TABLE claims SET (regional_by = home)", "42P17")
    session.query("ALTER TABLE claims SET (regional_by = home, regions = 'eu,us')")


def restore(run: Any, cluster: ZonedCluster, session: Any) -> None:
    lines = dump(cluster, "postgres")
    script = run.folder / "dump.sql"
    script.write_text("\n".join(lines) + "\n")
    session.query("CREATE DATABASE restored")
    run.command(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", script,
                 cluster.nodes[1].url.rsplit("/", 1)[0] + "/restored"])
    check_dump(cluster, "restored", lines)
    check_divided(cluster, session, "patients", "patients")


def added_region(_: Any, cluster: ZonedCluster, session: Any) -> None:
    session.query("CREATE DATABASE growing")
    session.query("ALTER DATABASE growing SET orrery.partition_regions = 'eu'")
    with cluster.session(1, database="growing") as other:
        create(other, "members", f"regional_by = home, {STRICT}")
        other.query("ALTER DATABASE growing SET orrery.partition_regions = 'eu,us'")
        insert(other, "members", 1, 10, "members")
        check_divided(cluster, other, "members", "members")


def test(run: Any) -> None:
    cluster = ZonedCluster(run, "regional")
    for number, region in sorted((number, region) for region, numbers in NODES.items() for number in numbers):
        cluster.add(f"--locality=region={region},zone=z{number}")
    with cluster.session(1) as session:
        session.query("ALTER DATABASE postgres SET orrery.partition_regions = 'eu,us'")
        for part in new_table, online, becomes_strict, narrower_regions, restore, added_region:
            part(run, cluster, session)
            run.say(f"{part.__name__}: passed")
        expect(session, "SELECT count(*) FROM orrery.index_faults", "0")
    cluster.stop(*cluster.nodes)


run_module.main(test, "regional_residency", deadline=300)
