#!/usr/bin/python3
"""`dbctl node decommission`: a live node is drained first, a dead one is taken out; both vanish, and no row is lost."""

import json

from harness import run as run_module, servers
from harness.run import check


def members(cluster):
    return {node["node"]: node for node in json.loads(cluster.dbctl("node", "status"))["nodes"]}


def number_of(cluster, member):
    ports = {node.port: node.number for node in cluster.nodes.values()}
    return ports[int(member["sql"].rsplit(":", 1)[1])]


def decommission(cluster, node, at):
    return json.loads(cluster.dbctl("node", "decommission", node, at=at, timeout=120))


def rows(cluster, at):
    with cluster.session(at, 30) as session:
        return session.value("SELECT sum(id) FROM t")


def test(run):
    cluster = servers.Cluster(run, 5)
    cluster.up()
    with cluster.session(1, 30) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY)")
        session.query("INSERT INTO t SELECT generate_series(1, 1000)")
    wanted = str(1000 * 1001 // 2)
    of = {number_of(cluster, member): node for node, member in members(cluster).items()}
    check(all(of[number] == number for number in cluster.nodes), f"./dev up and the cluster count differently: {of}")

    drained = decommission(cluster, of[5], at=1)
    check(drained == {"node": of[5], "replicas_left": 0, "live": True, "gone": False}, f"a live node: {drained}")
    check(rows(cluster, 5) == wanted, "a drained node serves no more")
    check(members(cluster)[of[5]]["decommissioned"], "a drained node is not shown as such")
    cluster.kill(5)
    run.wait_until(lambda: of[5] not in members(cluster), 20, "a drained node that was stopped is gone")

    cluster.kill(4)
    run.wait_until(lambda: not members(cluster)[of[4]]["live"], 20, "the dead node is known to be dead")
    dead = decommission(cluster, of[4], at=1)
    check(dead == {"node": of[4], "replicas_left": 0, "live": False, "gone": True}, f"a dead node: {dead}")
    run.wait_until(lambda: set(members(cluster)) == {of[1], of[2], of[3]}, 20, "only the others are left")
    check(rows(cluster, 1) == rows(cluster, 3) == wanted, "rows are missing")
    cluster.down()


run_module.main(test, "decommission", deadline=240)
