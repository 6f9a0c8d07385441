#!/usr/bin/python3
"""A failed feed, a subscription that discards changes, and one whose slot has moved on raise a lasting condition."""

import re

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true, start_postgres
from harness.zones import expect


def reasons(node):
    return node.cluster.conditions(1).get("lost_changes", "")


def subscription(run, node, postgres):
    publisher, session = postgres.session(1, 60), node.cluster.session(1, 60)
    publisher.query("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);"
                    "CREATE PUBLICATION p FOR ALL TABLES")
    session.query(f"CREATE SUBSCRIPTION s CONNECTION '{postgres.nodes[1].url}' PUBLICATION p")
    publisher.query("CREATE TABLE late (id int); INSERT INTO late VALUES (1)")
    run.wait_until(lambda: "subscription s discards" in reasons(node), 60, "discarded changes are reported")
    session.query("ALTER SUBSCRIPTION s REFRESH PUBLICATION")
    await_true(run, session, "SELECT true FROM late")

    session.query("ALTER SUBSCRIPTION s DISABLE")
    await_true(run, publisher, "SELECT NOT active FROM pg_replication_slots WHERE slot_name = 's'")
    publisher.query("INSERT INTO t VALUES (2)")
    publisher.query("SELECT pg_replication_slot_advance('s', pg_current_wal_lsn())")
    publisher.query("INSERT INTO t VALUES (4)")
    session.query("ALTER SUBSCRIPTION s ENABLE")
    run.wait_until(lambda: "subscription s has missed" in reasons(node), 60, "the gap is reported")
    await_true(run, session, "SELECT error LIKE '%SKIP%' FROM orrery.subscriptions")
    expect(session, "SELECT sum(id) FROM t", "1")
    skip = re.search("SKIP .*", session.value("SELECT error FROM orrery.subscriptions"))[0]
    session.query(f"ALTER SUBSCRIPTION s {skip}")
    await_true(run, session, "SELECT sum(id) = 5 FROM t")


def test(run):
    postgres, node = start_postgres(run), BackupNode(run, "node")
    with node:
        node.sql("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE late (id int)")
        job = node.sql(f"SELECT orrery.create_change_feed('{{t}}', 'http://127.0.0.1:{run.free_port_block()}/', "
                       "every => '100ms', max_lag => '2.2s')")
        subscription(run, node, postgres)
        await_true(run, node.cluster.session(1, 60), f"SELECT state = 'failed' FROM orrery.jobs WHERE job = {job}")
    with node:
        run.wait_until(lambda: f"job {job} has failed" in reasons(node), 60, "the failure outlasts a restart")
        node.sql(f"SELECT orrery.cancel_job({job})")
        run.wait_until(lambda: node.cluster.readiness(1)[0] and not reasons(node), 60, "the condition ends")
    postgres.down()


run_module.main(test, "lost_changes", 120)
