#!/usr/bin/python3
"""What three nodes with some 20 ranges cost while nobody asks, and whether ranges rest while backups ask them for
changes every few seconds, as the archive does. Bounds are generous; the goals are printed beside."""

import os
import re
import time

from harness import processes, run as run_module, servers
from harness.run import check, check_time

CPU_GOAL, CPU_MAX = 0.03, 0.15  # of one core, all nodes together
RSS_GOAL, RSS_MAX = 150, 400  # MB, each node
QUIET_SECONDS, TIDIED_SECONDS = 90, 12
SYSTEM_RANGES = 2  # of the cluster's records and of the catalog
EXPORT_SECONDS, EXPORTS = 5, 4
AWAKE_MAX = 0.25  # of the ranges' time, while they are exported. With a rest of two seconds after each it would be 0.4


def add_options(parser):
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--ranges", type=int, default=20)


def quiet_replicas(cluster):
    """How many ranges are quiet on each node."""
    pages = [cluster.http(n, "/metrics")[1] for n in cluster.nodes]
    return [int(float(re.search(r"^orrery_kv_quiet_replicas (\S+)", page, re.MULTILINE).group(1))) for page in pages]


def wait_quiet(cluster, count):
    """Until all ranges but the system's, which periodic tasks wake, have been quiet on every node for longer than any
    remaining work waits (records are tidied up after 10 s)."""
    limit = time.monotonic() + QUIET_SECONDS * run_module.PATIENCE
    since = time.monotonic()
    while time.monotonic() < limit:
        quiet = quiet_replicas(cluster)
        if min(quiet) < count - SYSTEM_RANGES:
            since = time.monotonic()
        if time.monotonic() - since > TIDIED_SECONDS:
            return
        time.sleep(0.5)
    raise run_module.Failure(f"after {QUIET_SECONDS} s without requests {quiet} of {count} ranges are quiet on the nodes")


def share_awake(run, cluster, count):
    """Of the time of all replicas, while there is a backup of what has changed every few seconds."""
    place = f"file://{run.folder}/backups"
    cluster.dbctl("backup", "create", place)
    looks, awake = 0, 0
    for _ in range(EXPORTS):
        begin = time.monotonic()
        cluster.dbctl("backup", "create", place, "--incremental")
        while time.monotonic() < begin + EXPORT_SECONDS:
            looks += 1
            awake += sum(count - quiet for quiet in quiet_replicas(cluster))
            time.sleep(0.1)
    return awake / (looks * count * len(cluster.nodes))


def test(run):
    os.environ["ORRERY_TABLE_RANGES"] = "own"
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    with cluster.session(1) as session:
        made = 0
        while len(cluster.ranges()) < run.options.ranges and made < run.options.ranges:
            made += 1
            session.query(f"CREATE TABLE idle_{made} (id int PRIMARY KEY, v text)")
            session.query(f"INSERT INTO idle_{made} VALUES (1, 'x')")
    count = len(cluster.ranges())
    check(count >= run.options.ranges, f"only {count} ranges after {made} tables: a table is not a range of its own")
    wait_quiet(cluster, count)
    pids = [node.pid for node in cluster.nodes.values()]
    before, begin = processes.cpu_seconds(pids), time.monotonic()
    time.sleep(run.options.seconds)
    share = (processes.cpu_seconds(pids) - before) / (time.monotonic() - begin)
    resident = {n: processes.resident_bytes(node.pid) / 1e6 for n, node in cluster.nodes.items()}
    run.say(f"{count} ranges, idle: {100 * share:.1f} % of one core in total (goal {100 * CPU_GOAL:.0f} %), resident MB "
            + ", ".join(f"node {n}: {mb:.0f}" for n, mb in resident.items()) + f" (goal {RSS_GOAL})")
    check_time(share <= CPU_MAX, f"idle nodes use {100 * share:.1f} % of a core")
    check(max(resident.values()) <= RSS_MAX, f"an idle node holds {max(resident.values()):.0f} MB")
    awake = share_awake(run, cluster, count)
    run.say(f"exported every {EXPORT_SECONDS} s, replicas are awake for {100 * awake:.0f} % of the time")
    check_time(awake <= AWAKE_MAX, f"exports keep replicas awake for {100 * awake:.0f} % of the time")
    cluster.down()


run_module.main(test, "idle", deadline=180, add_options=add_options)
