#!/usr/bin/python3
"""Three nodes become six, and three again, under the workload `orders`."""

import signal

from harness import orders, processes, run as run_module, servers
from harness.run import PATIENCE, check

NEW = (4, 5, 6)


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    orders.initialise(run, cluster)
    with cluster.session(1, 120) as session, orders.running(run, cluster, (1, 2, 3), "clients of the old nodes"):
        session.query("CREATE TABLE idle (id int PRIMARY KEY); INSERT INTO idle SELECT generate_series(1, 1200)")
        session.query("ALTER TABLE idle SPLIT AT SELECT generate_series(0, 1100, 100)")
        cluster.node_count = 6
        cluster.up()
        with orders.running(run, cluster, NEW, "clients of the new nodes"):
            with orders.running(run, cluster, [5], "a busy new node", rate=200):
                run.wait_until(lambda: int(session.value("SELECT leaseholder FROM orrery.hot_ranges LIMIT 1") or 0) > 3,
                               120, "the busiest range moves to a new node", interval=0.5)
            used = "SELECT count(DISTINCT node) FROM orrery.ranges, unnest(replicas) node"
            run.wait_until(lambda: session.value(used) == "6", 60, "every node has replicas", interval=0.5)
            causes = {row[0] for row in session.rows("SELECT cause FROM orrery.events WHERE event = 'range moved'")}
            check("to balance disk usage" in causes and None not in causes, f"the causes of moves are {causes}")
            for node in NEW:
                cluster.dbctl("node", "decommission", node, "--no-wait")
            for node in NEW:
                cluster.dbctl("node", "decommission", node, timeout=120)
        for node in NEW:
            cluster.signal(node, signal.SIGTERM)
        check(processes.wait_gone([cluster.nodes[node].pid for node in NEW], 30 * PATIENCE), "nodes do not stop")
        check(session.value("SELECT count(*) FROM idle") == "1200", "rows are missing")
        check(not session.rows("SELECT * FROM orrery.ranges WHERE replicas <> '{1,2,3}'"), "replicas are missing")
    orders.check_invariants(run, cluster)
    cluster.down()


run_module.main(test, "grow_and_shrink", deadline=240)
