#!/usr/bin/python3
"""`dbctl node decommission`: a live node is drained first, a dead one is taken out; both vanish, and no row is lost.
A decommission that costs the redundancy is refused, or reported and undone. Three nodes become one."""

import json
import signal

from harness import run as run_module, servers, slips
from harness.lone_node import attempt, fails
from harness.run import check
from harness.slips import problems


def members(cluster, at=None):
    return {node["node"]: node for node in json.loads(cluster.dbctl("node", "status", at=at))["nodes"]}


def number_of(cluster, member):
    ports = {node.port: node.number for node in cluster.nodes.values()}
    return ports[int(member["sql"].rsplit(":", 1)[1])]


def decommission(cluster, node, at):
    return json.loads(cluster.dbctl("node", "decommission", node, at=at, timeout=120))


def rows(cluster, at):
    with cluster.session(at, 30) as session:
        return session.value("SELECT sum(id) FROM t")


def recommission_unnoticed(run, cluster):
    """Node 3 pauses twice, and must not declare the drained node 5 gone. In the second pause it is recommissioned."""
    def set_paused(is_paused):
        cluster.signal(3, signal.SIGSTOP if is_paused else signal.SIGCONT)
        run.wait_until(lambda: members(cluster, 1)[3]["live"] != is_paused, 30, "the state of node 3 is known")

    set_paused(True)
    set_paused(False)
    set_paused(True)
    recommission = [run.bin / "dbctl", "node", "recommission", 5, "--host", cluster.rpc_address(1)]
    run.wait_until(lambda: attempt(recommission)[0] == 0, 60, "the recommission")
    set_paused(False)

    def has_learnt():
        seen = members(cluster, 3).get(5)
        check(seen and cluster.alive(5), "a recommissioned node was expelled")
        return seen["live"] and not seen["decommissioned"]

    run.wait_until(has_learnt, 30, "node 3 learns of the recommission")


def undo_and_shrink(run, cluster):
    last, other, mistaken = run.random.sample((1, 2, 3), 3)
    address = cluster.rpc_address(last)

    def await_health():
        slips.await_health(run, lambda: problems(run, address))

    def await_replicas(count):
        run.wait_until(lambda: {len(r.replicas) for r in cluster.ranges(last).values()} == {count}, 60, "replicas", 0.3)

    for words, reason in ((("decommission", mistaken), "--force"), (("recommission", 4), "has left"),
                          (("decommission", 1, 2, 3, "--force"), "no other"), (("decommission", 9), "no node")):
        fails(attempt([run.bin / "dbctl", "node", *words, "--host", address]), reason)
    cluster.dbctl("node", "decommission", mistaken, "--force", "--dry-run")
    await_health()
    cluster.dbctl("node", "decommission", mistaken, "--force", "--no-wait", at=last)
    check(problems(run, address), "the doctor misses a node that cannot leave")
    cluster.kill(mistaken)
    await_replicas(2)
    check(problems(run, address), "the doctor misses the lost replicas")
    cluster.dbctl("node", "recommission", mistaken, at=other)
    cluster.start(mistaken)
    await_replicas(3)
    await_health()
    cluster.dbctl("node", "decommission", other, mistaken, "--force", at=last, timeout=300)
    cluster.kill_all()
    cluster.start(last)
    await_health()
    return last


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
    recommission_unnoticed(run, cluster)
    check(decommission(cluster, of[5], at=1) == drained, "the node is not drained again")
    cluster.kill(5)
    run.wait_until(lambda: of[5] not in members(cluster), 20, "a drained node that was stopped is gone")

    # Its last heartbeat is unlikely to mention this replica. The allocator may be moving the range too.
    move = [run.bin / "dbctl", "range", "move", max(cluster.ranges(1)), "--to=1,2,4", "--host", cluster.rpc_address(1)]
    run.wait_until(lambda: attempt(move)[0] == 0, 30, "node 4 receives a replica")
    cluster.kill(4)
    run.wait_until(lambda: not members(cluster)[of[4]]["live"], 20, "the dead node is known to be dead")
    dead = decommission(cluster, of[4], at=1)
    check(dead == {"node": of[4], "replicas_left": 0, "live": False, "gone": True}, f"a dead node: {dead}")
    run.wait_until(lambda: set(members(cluster)) == {of[1], of[2], of[3]}, 20, "only the others are left")
    check(rows(cluster, 1) == rows(cluster, 3) == wanted, "rows are missing")
    check(rows(cluster, undo_and_shrink(run, cluster)) == wanted, "the last node lacks rows")
    cluster.down()


run_module.main(test, "decommission", deadline=240)
