#!/usr/bin/python3
"""A node that was down during a series of splits regains a replica of every range.

Each range is split off the one before. The node applies the splits in turn, while the leaders of the later ranges offer
it snapshots, which it must refuse even in the middle of a split (B22).
"""

from harness import run as run_module, servers

SPLITS = 300


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    cluster.wait_whole(30)
    session = cluster.session(1, 200)
    session.query("CREATE TABLE t (id int PRIMARY KEY)")
    for first, node in ((1, 2), (1 + SPLITS, 3)):
        cluster.kill(node)
        session.query(f"ALTER TABLE t SPLIT AT SELECT generate_series({first}, {first + SPLITS - 1})")
        cluster.up()
        goals = {}
        run.wait_until(lambda: not cluster.unwhole(goals), 30, f"node {node} has all replicas", 0.5)


run_module.main(test, "missed_splits", deadline=300)
