#!/usr/bin/python3
"""A node is rebuilt from snapshot files at a set rate. Its sender and it are killed midway, and no row is lost."""

import shutil

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError

DIGEST = "SELECT count(*) || ' ' || sum(hashtext(id || body)) FROM documents"


def sqlstate_of(session, sql):
    try:
        session.query(sql)
    except ServerError as error:
        return error.sqlstate
    return None


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    cluster.wait_whole(60)
    with cluster.session(1, 120) as session:
        session.query("CREATE TABLE documents (id int PRIMARY KEY, body text); CREATE ROLE ordinary")
        session.query("ALTER TABLE documents SPLIT AT VALUES (0)")
        session.query("INSERT INTO documents SELECT g, repeat(md5(g::text), 30) FROM generate_series(1, 20000) g")
        check(sqlstate_of(session, "SELECT orrery.set_repair_rate(-1)") == "22023", "a negative rate is accepted")
        check(session.value("SELECT orrery.set_repair_rate(4)") == "4", "the rate is not set")
        session.query("SET ROLE ordinary")
        check(sqlstate_of(session, "SELECT orrery.set_repair_rate(0)") == "42501", "anybody may set the rate")

    def staged():
        return set((cluster.store(3) / "engine" / "staged").glob("*.sst"))

    def documents():
        return max(cluster.ranges().values(), key=lambda r: r.id)

    cluster.kill(3)
    shutil.rmtree(cluster.store(3))
    seen = set()
    for side in ("receiver", "sender"):
        cluster.start(3)
        run.wait_until(lambda: staged() - seen, 120, "a snapshot file is being staged", 0.01)
        victim = 3 if side == "receiver" else documents().leaseholder or 1
        cluster.kill(victim)
        seen |= staged()
        run.say(f"the {side}, node {victim}, was killed")
    cluster.up()
    with cluster.session(2, 120) as session:
        check(session.value("SELECT orrery.repair_rate()") == "4", "another node has another rate")
        session.query("UPDATE documents SET body = 'changed' WHERE id % 100 = 0")
        session.query("SELECT orrery.set_repair_rate(0)")
        expected = session.value(DIGEST)
    check(expected.startswith("20000 "), f"rows are missing: {expected}")
    cluster.wait_whole(120)
    run.wait_until(lambda: not staged(), 60, "staged files are deleted")

    # Only the rebuilt node has the latest write, so it must lead.
    cluster.kill(1)
    with cluster.session(3, 120) as session:
        session.query("UPDATE documents SET body = body WHERE id = 1")
        cluster.kill(2)
        cluster.start(1)
        run.wait_until(lambda: cluster.readiness(1)[0], 60, "node 1 is ready")
        check(session.value(DIGEST) == expected, "the rebuilt node has other rows")


run_module.main(test, "interrupted_repair", deadline=300)
