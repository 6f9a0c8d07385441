#!/usr/bin/python3
"""Wrong clocks (T1, T2, A10, B49, B51). All nodes' clocks an hour ahead for a while, then right: nothing stops, also
across restarts. One node's clock a day ahead: it stops serving, says why, and serves again once its clock is right; so
does one that is started so."""

import json
import re
import struct
import time

from harness import run as run_module, servers, writers as writers_module
from harness.outcome import OK
from harness.run import check

HOUR = 3600.0


class Clocks:
    """What each node's wall clock is wrong by: a file that the node maps (dbserver --test-clock)."""

    def __init__(self, run, cluster):
        self.cluster, self.folder = cluster, run.folder

    def path(self, number):
        return self.folder / f"clock{number}"

    def set(self, seconds, *numbers):
        for number in numbers or self.cluster.nodes:
            with open(self.path(number), "r+b" if self.path(number).exists() else "w+b") as file:
                file.write(struct.pack("<q", int(seconds * 1e9)))

    def start(self, *numbers):
        for number in numbers or self.cluster.nodes:
            self.cluster.start(number, "--test-clock", str(self.path(number)))


def kill(cluster, *numbers):
    for number in numbers or cluster.nodes:
        cluster.kill(number)


def wait_ready(run, cluster, seconds, numbers=None):
    return run.wait_until(lambda: all(cluster.readiness(n)[0] for n in numbers or cluster.nodes), seconds,
                          "the nodes are ready")


def condition(cluster, number, name):
    """What the node tells of it, by /readyz and by dbctl alike."""
    _, body = cluster.readiness(number)
    told = {c["condition"]: c["reason"] for c in json.loads(body)["conditions"]} if body.startswith("{") else {}
    return told.get(name, "")


def check_relative_time(cluster, table):
    """An interval counts from the cluster's timestamps, wherever the wall clock is."""
    with cluster.session(1) as session:
        session.query(f"CREATE TABLE {table} AS SELECT 7")
        committed = float(session.value("SHOW orrery.read_token"))
        session.query("BEGIN AS OF SYSTEM TIME '-1s'")
        age = (committed - float(session.value("SELECT current_setting('orrery.read_timestamp')"))) / 1e9
        check(abs(age) < HOUR / 10, f"a second ago is {age:.0f} s before the last commit")


def all_ahead(run, cluster, clocks):
    writers_module.create_tables(cluster, 1)
    writers = writers_module.Writers(cluster, list(cluster.nodes), count=4, seed=run.random.random(),
                                     op_timeout=20).start()
    run.on_failure[:] = [lambda: writers.history.write(run.folder / "history.jsonl")]
    writers.wait_acknowledged(100, 30)
    clocks.set(HOUR)
    writers.wait_acknowledged(300, 20)
    check_relative_time(cluster, "wall_ahead")
    clocks.set(0)
    writers.wait_acknowledged(300, 20)
    check(all(cluster.readiness(n)[0] for n in cluster.nodes), "a node gave up although all clocks agree")
    errors = [(o, e) for (o, e) in writers.history.errors(0) if e and "40001" not in e and "40P01" not in e]
    check(not errors, f"clocks that were all ahead for a moment failed statements: {errors[:3]}")
    run.say("all clocks an hour ahead for a moment: nobody noticed")
    # Who starts by such a clock knows no other: its timestamps are an hour ahead, and stay so when the clock is right.
    clocks.set(HOUR)
    kill(cluster)
    writers.take_it_easy()
    clocks.start()
    wait_ready(run, cluster, 40)
    writers.wait_acknowledged(100, 30)
    clocks.set(0)
    writers.wait_acknowledged(300, 30)
    run.wait_until(lambda: all(condition(cluster, n, "timestamps_ahead") for n in cluster.nodes), 10,
                   "the nodes tell that timestamps are ahead")
    check_relative_time(cluster, "wall_behind")
    kill(cluster, 2)
    clocks.start(2)
    wait_ready(run, cluster, 40)
    kill(cluster)
    clocks.start()
    took = wait_ready(run, cluster, 60)
    writers.wait_acknowledged(300, 30)
    writers.stop()
    cluster.wait_whole(30)
    rows = writers_module.judge(writers, cluster)
    check(writers.history.counts()[OK] > 0, "nothing was written")
    with cluster.session(1) as session:
        apart = float(session.value("SELECT extract(epoch FROM now())")) - time.time()
    check(abs(apart) < 5, f"now() is {apart:.0f} s off")
    run.say(f"started an hour ahead, then right: all restarted within {took:.1f} s, {rows} rows the same on every node")


def one_ahead(run, cluster, clocks):
    pid = cluster.nodes[3].pid
    writers = writers_module.Writers(cluster, [1, 2], count=4, seed=run.random.random(), op_timeout=20).start()
    run.on_failure[:] = [lambda: writers.history.write(run.folder / "history.jsonl")]
    writers.wait_acknowledged(50, 30)
    clocks.set(24 * HOUR, 3)
    writers.take_it_easy()
    fenced = run.wait_until(lambda: condition(cluster, 3, "clock"), 10, "the node tells that its clock is wrong")
    run.wait_until(lambda: "ahead of that of node" in condition(cluster, 3, "clock"), 40, "it waits, and says for what")
    told = re.search(r"is ([\d.]+) s ahead", condition(cluster, 3, "clock"))
    check(told is not None and abs(float(told[1]) - 24 * HOUR) < 1, f"how far? {condition(cluster, 3, 'clock')}")
    status = json.loads(cluster.dbctl("node", "status", at=3))
    check(any(c["condition"] == "clock" for n in status["nodes"] for c in n["conditions"]),
          f"dbctl does not tell why: {status}")
    writers.wait_acknowledged(100, 15)
    clocks.set(0, 3)
    back = wait_ready(run, cluster, 30)
    check(cluster.nodes[3].pid == pid and cluster.alive(3), "the process has ended")
    run.say(f"a day ahead while it runs: told after {fenced:.1f} s, ready {back:.1f} s after the correction")
    kill(cluster, 3)
    clocks.set(24 * HOUR, 3)
    clocks.start(3)
    run.wait_until(lambda: condition(cluster, 3, "clock"), 20, "a node that starts a day ahead waits and says so")
    kill(cluster, 3)
    clocks.set(0, 3)
    clocks.start(3)
    took = wait_ready(run, cluster, 30)
    writers.wait_acknowledged(100, 15)
    writers.stop()
    cluster.wait_whole(30)
    writers_module.judge(writers, cluster)
    run.say(f"refused a day ahead, corrected, started again: ready after {took:.1f} s")


def other_limits(run, cluster, clocks):
    """A node reports a limit below that of the others. A delay beyond the range of its clock never ends."""
    kill(cluster, 3)
    cluster.start(3, "--max-clock-offset", "400", "--repair-delay", "9999999999")
    run.wait_until(lambda: "400 here, but 500" in condition(cluster, 3, "clock_option"), 30, "the node tells of it")
    log = cluster.folder / "node3" / "log"
    known = len(log.read_text())
    other = int(re.search(r"on node (\d)", condition(cluster, 3, "clock_option"))[1])
    kill(cluster, other)
    run.wait_until(lambda: "from=live to=" in log.read_text()[known:], 30, "the node misses another")
    check("to=dead" not in log.read_text()[known:], "a repair delay of centuries has passed")
    kill(cluster, 3)
    clocks.start(other, 3)
    wait_ready(run, cluster, 30)


def test(run):
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    writers_module.create_tables(cluster, 1)
    clocks = Clocks(run, cluster)
    clocks.set(0)
    kill(cluster)
    clocks.start()
    wait_ready(run, cluster, 60)
    other_limits(run, cluster, clocks)
    one_ahead(run, cluster, clocks)
    all_ahead(run, cluster, clocks)
    cluster.down()


run_module.main(test, "clocks", deadline=300)
