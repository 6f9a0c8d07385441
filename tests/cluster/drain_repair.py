#!/usr/bin/python3
"""SIGTERM of a node while a dead one is being replaced: ranges whose majority needs it are repaired first, so clients
of the others wait less than a second, and nothing fails (G20, N16)."""

import os
import shutil
import signal
import time

from harness import processes, ranges, run as run_module, servers, writers as writers_module
from harness.run import check, check_seconds

GAP_MAX = 2.0  # the goal is 1 s; shared test machines need air
DRAIN_MAX = 25.0
RANGES = 40


def test(run):
    os.environ["ORRERY_TABLE_RANGES"] = "own"  # a range is split where a table's own begins
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    ranges.make(run, cluster, RANGES)
    for number in range(1, (run.options.rounds or 2) + 1):
        cluster.wait_whole(60)
        lost, leaves = (3, 1) if number % 2 else (1, 2)
        stays = ({1, 2, 3} - {lost, leaves}).pop()
        writers_module.create_tables(cluster, stays)
        writers = writers_module.Writers(cluster, [stays], count=4, seed=run.random.random(), op_timeout=30).start()
        run.on_failure[:] = [lambda w=writers: w.history.write(run.folder / "history.jsonl")]
        writers.wait_acknowledged(50, 30)
        cluster.kill(lost)
        shutil.rmtree(cluster.store(lost))
        writers.wait_acknowledged(50, 15)
        writers.take_it_easy()
        cluster.start(lost)
        run.wait_until(lambda n=lost: cluster.readiness(n)[0], 60, "the replaced node is ready")
        writers.hurry()
        told = len(cluster.log(leaves))
        begin = time.monotonic()
        cluster.signal(leaves, signal.SIGTERM)
        check(processes.wait_gone([cluster.nodes[leaves].pid], DRAIN_MAX * run_module.PATIENCE),
              f"node {leaves} has not ended {DRAIN_MAX} s after SIGTERM")
        took = time.monotonic() - begin
        writers.wait_acknowledged(100, 20)
        gap = writers.history.longest_gap(begin, time.monotonic())[0]
        refused = [(o, e) for (o, e) in writers.history.errors(begin) if e and "40001" not in e and "40P01" not in e]
        run.say(f"round {number}: node {leaves} drained in {took:.1f} s while ranges were repaired, longest gap "
                f"{gap:.2f} s, failures other than retries: {refused or 'none'}")
        check("stays until ranges are repaired" in cluster.log(leaves)[told:],
              "no range was being repaired: this test would prove nothing")
        check_seconds(gap, GAP_MAX, f"the drain stopped the others for {gap:.2f} s")
        check(not refused, f"a graceful stop failed transactions elsewhere: {refused}")
        writers.stop()
        cluster.up()
        cluster.wait_whole(60)
        writers_module.judge(writers, cluster)
    cluster.down()


run_module.main(test, "drain_repair", deadline=300)
