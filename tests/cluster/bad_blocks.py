#!/usr/bin/python3
"""Blocks on one node's disk are damaged while it runs (N15, B58): answers are right, and the node gets new replicas."""

import json

from harness import ranges as ranges_module, run as run_module, servers
from harness.run import check

ROWS = 60_000
VALUE_BYTES = 200  # as hexadecimal digits
QUERY = "SELECT count(*), sum(id), sum(length(v)) FROM t"


def load(run, cluster):
    """By blocks so large that stores take them in as tables."""
    with cluster.session(1, 120) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY, v text)")
        chunk = 2_000
        session.copy_in("COPY t FROM STDIN", ["".join(f"{i}\t{run.random.randbytes(VALUE_BYTES).hex()}\n"
                                                      for i in range(at, at + chunk)).encode()
                                              for at in range(1, ROWS + 1, chunk)])


def largest_range(cluster):
    """(the leaseholder's report of it, the leaseholder's id, our number of it)."""
    ports = {node.port: node.number for node in cluster.nodes.values()}
    reports = [(report, node["node"], ports[int(node["sql"].rsplit(":", 1)[1])])
               for node in json.loads(cluster.dbctl("range", "list"))["nodes"]
               for report in node.get("range_list", []) if report["lease_here"]]
    return max(reports, key=lambda found: found[0]["live_bytes"])


def replica_on(report, node):
    """One that votes."""
    return next((r["replica"] for r in report["replicas"] if r["node"] == node and r["type"] == "voter"), 0)


def flip_bits(store):
    """In the first four fifths of each large table: behind them are its indexes."""
    flipped = 0
    for path in (store / "engine").glob("*.sst"):
        size = path.stat().st_size
        if size < 100_000:
            continue
        with open(path, "r+b") as file:
            for offset in range(50_000, size * 4 // 5, 100_000):
                file.seek(offset)
                byte = file.read(1)[0]
                file.seek(offset)
                file.write(bytes([byte ^ 0x10]))
                flipped += 1
    return flipped


def is_replaced(cluster, before, node):
    report = largest_range(cluster)[0]
    return report["range"] == before["range"] and replica_on(report, node) > replica_on(before, node)


def test(run):
    cluster = servers.Cluster(run)
    for number in range(1, cluster.node_count + 1):  # no cache may hold the whole table, or it would hide the damage
        (cluster.folder / f"node{number}").mkdir(parents=True, exist_ok=True)
        with open(cluster.folder / f"node{number}" / "options", "a", encoding="utf-8") as options:
            options.write("--cache=8\n")
    cluster.up()
    load(run, cluster)
    cluster.wait_whole(60)
    wanted = [str(ROWS), str(ROWS * (ROWS + 1) // 2), str(ROWS * VALUE_BYTES * 2)]
    report, node, victim = largest_range(cluster)
    # The allocator of a new cluster is still spreading leases, but pauses for a range that an operator has moved.
    cluster.dbctl("range", "move", report["range"], "--to", node)
    flipped = flip_bits(cluster.store(victim))
    check(flipped > 20, f"only {flipped} bytes were there to be damaged: this test would prove nothing")
    run.say(f"{flipped} bytes of node {victim}'s tables are damaged; it leads range {report['range']}")
    for through in cluster.nodes:
        with cluster.session(through, 30) as session:
            found = session.rows(QUERY)
            check(list(found[0]) == wanted, f"node {through} shows {found}, not {wanted}")
    check("a replica is damaged" in cluster.log(victim), "nobody has met the damage, or it was not told")
    took = run.wait_until(lambda: is_replaced(cluster, report, node), 90, "the damaged replica is replaced")
    run.say(f"node {victim} has a new replica after {took:.1f} s")
    run.wait_until(lambda: ranges_module.metric(cluster, victim, "orrery_kv_damaged_replicas") == 0, 60, "all are new")
    cluster.wait_whole(60)
    check(all(cluster.alive(n) for n in cluster.nodes), "a node has stopped")
    other = next(n for n in cluster.nodes if n != victim)
    cluster.kill(other)  # the new replica is needed for a majority
    with cluster.session(victim, 60) as session:
        found = session.rows(QUERY)
        check(list(found[0]) == wanted, f"with node {other} down, node {victim} shows {found}")
    cluster.up()
    cluster.down()


run_module.main(test, "bad_blocks", deadline=300)
