#!/usr/bin/python3
"""A regional snapshot sees the commits of its region (T49), also if no store in the region has heard of them."""

import struct

from harness import run as run_module
from harness.zones import ZonedCluster, expect

AHEAD_NS = 200_000_000
COMMITS = 30


def test(run):
    clock = run.folder / "clock"
    clock.write_bytes(struct.pack("<q", AHEAD_NS))
    cluster = ZonedCluster(run)
    for zone in "abc":
        cluster.add(f"--locality=region=us,zone={zone}")
    with cluster.session(1) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
        session.query("ALTER DATABASE postgres SET orrery.survive = 'zone'")
    behind = cluster.add("--locality=region=eu", "--role=sql")
    ahead = cluster.add("--locality=region=eu", "--role=sql", f"--test-clock={clock}")
    run.wait_until(lambda: f'offset_seconds{{peer="{ahead}"' in cluster.http(behind, "/metrics"), 30,
                   "the SQL nodes know each other")
    with cluster.session(ahead) as writer, cluster.session(behind) as reader:
        for n in range(1, COMMITS + 1):
            writer.query(f"UPDATE t SET n = {n} WHERE id = 1")
            reader.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
            expect(reader, "SELECT n FROM t WHERE id = 1", str(n))
            reader.query("COMMIT")
    cluster.stop(*cluster.nodes)


run_module.main(test, "regional_snapshots", deadline=120)
