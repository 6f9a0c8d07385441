#!/usr/bin/python3
"""A change feed without its sink and a slot without its subscriber raise alerts. When the disk is full, both are ended,
so that old row versions can be removed. Takes the five minutes for which they may lag."""

from full_disk import LEFT_BYTES, SIZE_MB, fill, small_disk
from harness import run as run_module, servers
from harness.zones import expect, outcome


def test(run):
    disk, cluster = run.folder / "disk", servers.Cluster(run, 1)
    small_disk(run, disk, SIZE_MB)
    (disk / "store").mkdir()
    cluster.store(1).parent.mkdir(parents=True)
    cluster.store(1).symlink_to(disk / "store")
    cluster.up()
    session = cluster.session(1, 60)

    def await_value(query, value, seconds):
        run.wait_until(lambda: outcome(session, query) == value, seconds, query, 2)

    session.query("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
    session.query("SELECT pg_create_logical_replication_slot('unused', 'pgoutput')")
    stalled, working = (session.value(f"SELECT orrery.create_change_feed('{{t}}', '{url}')")
                        for url in (f"http://127.0.0.1:{run.free_port_block()}/", f"file://{run.folder}/feed"))
    state = "SELECT state FROM orrery.jobs WHERE job = {}".format
    slot = "SELECT wal_status FROM pg_replication_slots"
    await_value("SELECT count(*) FROM orrery.alerts WHERE alert IN ('feed_stalled', 'logical_replication_behind')",
                "2", 480)
    run.say("both alerts are raised")
    expect(session, state(stalled), "running")
    expect(session, slot, "reserved")

    fill(disk, LEFT_BYTES)
    await_value(state(stalled), "cancelled", 90)
    await_value(slot, "lost", 90)
    expect(session, state(working), "running")
    cluster.down()


run_module.main(test, "stalled_consumers", 600)
