#!/usr/bin/python3
"""Stores that earlier releases wrote: today's server opens each, shows its rows, keeps its constraints, writes to it,
and finds the same after a restart.

`stores/COMMIT.tar.xz` is the store of a single node of that release, stopped in order; `stores/COMMIT.rows` has
queries, each followed by its rows and an empty line. `version18` has large values and a paused schema change.
`partitions` was upgraded from it, and has partitions, an exclusion constraint and the types of version 19.
`placement` has the rules of version 19, and `encrypted` is the same store after its conversion.
`cold` has a publication, a slot, a subscription, and a cold table whose objects are below the working directory.
`4a05eb87` has several databases in one catalog and a held cluster version, and `divided` is its upgrade.
`counters` has sequences and transaction IDs of versions 25 and 26; the holder of one sequence was killed.
"""

import os
import tarfile

from harness import run as run_module, servers
from harness.run import ROOT, check
from harness.wire import ServerError

STORES = ROOT / "tests" / "cluster" / "stores"

REFUSED = {
    "INSERT INTO g_key SELECT * FROM g_key WHERE a = 'k1'": "23505",
    "UPDATE g_key SET v = -1 WHERE a = 'k1'": "23514",
    "INSERT INTO g_types (id) VALUES (NULL)": "23502",
}
# They leave the rows as they were; between them is all that a table's first change by a new release sets off.
CHANGES = [
    "BEGIN; UPDATE g_types SET i4 = i4 + 1 WHERE id > 0; DELETE FROM g_nokey; ROLLBACK",
    "UPDATE g_types SET i4 = i4 + 1 WHERE id > 0; UPDATE g_types SET i4 = i4 - 1 WHERE id > 0",
    "ALTER TABLE g_key ADD COLUMN today text DEFAULT 'x'; ALTER TABLE g_key DROP COLUMN today",
    "INSERT INTO g_key (a, b, c) VALUES ('today', 1, '2027-01-01'); DELETE FROM g_key WHERE a = 'today' AND v = 7",
    "CREATE TABLE today (id int PRIMARY KEY, row text); INSERT INTO today SELECT id, t::text FROM g_types t; "
    "DROP TABLE today",
]


def compare(session, file, when):
    for paragraph in file.read_text(encoding="utf-8").strip().split("\n\n"):
        query, *wanted = paragraph.split("\n")
        found = ["|".join(value or "" for value in row) for row in session.rows(query)]
        check(found == wanted, f"{when}, {query}\nshows  {found}\nwanted {wanted}")


def change(session):
    for statement, sqlstate in REFUSED.items():
        try:
            session.query(statement)
        except ServerError as error:
            check(error.sqlstate == sqlstate, f"{statement}: {error}, not {sqlstate}")
        else:
            raise run_module.Failure(f"{statement}: accepted, not {sqlstate}")
    for statements in CHANGES:
        for statement in statements.split("; "):
            session.query(statement)


def lone_node(run, name):
    """Not by ./dev up, whose clusters have names: this store's has none."""
    cluster = servers.Cluster(run, 1, name)
    sql, rpc, http = (f"127.0.0.1:{cluster.base_port + step}" for step in (0, 100, 200))
    node = servers.Node(1, f"postgresql://postgres@{sql}/postgres", f"http://{http}", 0)
    node.command = [str(run.bin / "dbserver"), "start", "--store", str(cluster.store(1)), "--sql-addr", sql,
                    "--rpc-addr", rpc, "--http-addr", http]
    if name == "encrypted":
        node.command.append("--encryption-key-command=printf %064d 2")
    cluster.nodes = {1: node}
    return cluster


def test(run):
    archives = sorted(STORES.glob("*.tar.xz"))
    check(bool(archives), f"no stores in {STORES}")
    for archive in archives:
        release = archive.name.split(".")[0]
        cluster = lone_node(run, release)
        with tarfile.open(archive) as files:
            files.extractall(cluster.store(1))
        os.chdir(cluster.store(1))
        for when in ("opened", "after a restart"):
            cluster.start(1)
            took = run.wait_until(lambda c=cluster: c.readiness(1)[0], 60, "the node is ready")
            with cluster.session(1, 60) as session:
                compare(session, STORES / f"{release}.rows", f"{release}, {when}")
                change(session)
                compare(session, STORES / f"{release}.rows", f"{release}, {when}, after changes")
            cluster.down()
            run.say(f"the store of {release}, {when}: ready after {took:.1f} s, all rows as they were")


run_module.main(test, "old_stores", deadline=120)
