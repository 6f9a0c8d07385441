"""How capacity grows with the number of nodes.

One machine cannot show throughput growing, so each node gets clients and the same rate of transactions, and the
busiest node's CPU time for a transaction is measured. The projected capacity is the inverse of that time, relative to
the smallest cluster. Nodes are only started: the cluster splits and moves its ranges automatically.

With --quota, each node is limited to the same share of a core, and the throughput of unpaced clients is measured too.
That requires permission to create CPU cgroups.
"""

# The benchmark driver has no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import json
import math
import os
import pathlib
import time
from collections.abc import Iterator
from typing import Any

from driver.command import names, numbers
from harness import pgbench, processes, ranges
from harness.run import check
from harness.servers import Cluster

RATES = {"tpcc": 20, "update": 200, "insert": 200, "simple-update": 100}  # per second and node
ROW_BYTES = 1000
TABLES = {"update": "CREATE TABLE items (id int PRIMARY KEY, n int, filler text)",
          "insert": "CREATE TABLE events (id bigserial PRIMARY KEY WITH (buckets = 32), note text)"}
SCRIPTS = {"update": "\\set id random(1, :rows)\nUPDATE items SET n = n + 1 WHERE id = :id;\n",
           "insert": "INSERT INTO events (note) VALUES ('something happened');\n"}
STEP_SECONDS = 5
SETTLE_SECONDS_MAX = 300


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--nodes", type=numbers, default=[3, 6, 9], metavar="N,…", help="default 3,6,9")
    parser.add_argument("--workloads", type=names(tuple(RATES)), default=list(RATES), help="default " + ",".join(RATES))
    parser.add_argument("--rate", type=float, default=1, help="factor for each workload's usual rate (default 1)")
    parser.add_argument("--mib", type=int, default=200, help="size of the table of 'update' (default 200)")
    parser.add_argument("--quiet", type=int, default=30, help="seconds without a move that mean settled (default 30)")
    parser.add_argument("--seconds", type=int, default=30, help="of each measurement (default 30)")
    parser.add_argument("--watch", type=int, default=0, metavar="SECONDS",
                        help="measure the largest cluster this long, to count its later moves")
    parser.add_argument("--quota", type=int, metavar="PERCENT", help="also measure with this share of a core per node")


@contextlib.contextmanager
def cpu_quota(pid: int, percent: int) -> Iterator[None]:
    """Puts the process into a new cgroup below its current one."""
    lines = [line.split(":", 2) for line in pathlib.Path(f"/proc/{pid}/cgroup").read_text().splitlines()]
    controllers, path = next(((c, p) for _, c, p in lines if "cpu" in c.split(",")), ("", lines[-1][2]))
    parent = pathlib.Path("/sys/fs/cgroup", controllers, path.lstrip("/"))
    group = parent / f"orrery-bench-{pid}"
    check(os.access(parent, os.W_OK), f"--quota needs permission to create cgroups in {parent}")
    period_us = 20_000
    group.mkdir()
    try:
        if controllers:
            (group / "cpu.cfs_period_us").write_text(str(period_us))
            (group / "cpu.cfs_quota_us").write_text(str(period_us * percent // 100))
        else:
            (group / "cpu.max").write_text(f"{period_us * percent // 100} {period_us}")
        (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            (parent / "cgroup.procs").write_text(str(pid))
        group.rmdir()


class Experiment:
    """One workload on a cluster that grows."""

    def __init__(self, run: Any, name: str) -> None:
        self.run, self.name, self.options = run, name, run.options
        self.cluster = Cluster(run, min(self.options.nodes), name)
        self.rate = max(1, round(RATES[name] * self.options.rate))
        self.rows = self.options.mib * 2**20 // ROW_BYTES
        self.script = run.folder / f"{name}.sql"

    def dbctl(self, *words: object) -> Any:
        urls = [f"--url={node.url}" for node in self.cluster.nodes.values()]
        return json.loads(self.run.command([self.run.bin / "dbctl", "workload", *words, *urls, "--format=json"], 3600))

    def load(self) -> None:
        self.cluster.up()
        if self.name == "tpcc":
            self.dbctl("init", "tpcc", "--scale", math.lcm(*self.options.nodes))
        elif self.name == "simple-update":
            pgbench.initialise(self.run, self.cluster.nodes[1].port, 10, 600)
        else:
            self.script.write_text(SCRIPTS[self.name])
            with self.cluster.session(1, 600) as session:
                session.query(TABLES[self.name])
                for first in range(1, self.rows + 1, 10_000) if self.name == "update" else ():
                    session.query(f"INSERT INTO items SELECT n, 0, rpad('', {ROW_BYTES}, md5(n::text)) "
                                  f"FROM generate_series({first}, {min(first + 9_999, self.rows)}) n")
        self.run.say(f"{self.name}: loaded")

    def drive(self, seconds: int, paced: bool = True) -> int:
        """Returns the number of transactions."""
        count = len(self.cluster.nodes)
        if self.name == "tpcc":
            result = self.dbctl("run", "tpcc", "--home", "--clients", 2 * count, "--duration", seconds,
                                *(["--rate", self.rate * count] if paced else []))
            check(set(result["errors"]) <= {"40001"}, f"tpcc: {result['errors']}")
            return int(result["completed"])
        words = ["-n", "-M", "prepared", "-c", 4, "-T", seconds, "-D", f"rows={self.rows}", "--max-tries=10",
                 *(["-f", self.script] if self.name in SCRIPTS else ["-N"]), *(["-R", self.rate] if paced else [])]
        clients = [pgbench.start(node.port, *words) for node in self.cluster.nodes.values()]
        reports = [pgbench.finish(client, seconds + 120) for client in clients]
        check(all(report.clean for report in reports), f"{self.name}: {[report.errors[:300] for report in reports]}")
        return int(sum(report.processed for report in reports))

    def total(self, metric: str) -> int:
        return int(sum(ranges.metric(self.cluster, number, metric) for number in self.cluster.nodes))

    def moves(self) -> int:
        return self.total("orrery_kv_allocator_moves_total")

    def settle(self) -> int:
        """Returns the seconds until the last move."""
        begin = last = time.monotonic()
        first = moves = self.moves()
        while time.monotonic() - last < self.options.quiet and last - begin < SETTLE_SECONDS_MAX:
            self.drive(STEP_SECONDS)
            if self.moves() != moves:
                moves, last = self.moves(), time.monotonic()
                self.run.say(f"{self.name} on {len(self.cluster.nodes)} nodes: {moves - first} moves")
        return round(last - begin)

    def measure(self, count: int) -> dict[str, Any]:
        self.cluster.node_count = count
        self.cluster.up()
        settled = self.settle()
        pids = [node.pid for node in self.cluster.nodes.values()]
        moves, syncs = self.moves(), self.total("orrery_raft_synced_batches_total")
        before = [processes.cpu_seconds([pid]) for pid in pids]
        seconds = max(self.options.seconds, self.options.watch if count == max(self.options.nodes) else 0)
        done = self.drive(seconds)
        used = [processes.cpu_seconds([pid]) - earlier for pid, earlier in zip(pids, before)]
        result = {"workload": self.name, "nodes": count, "tps": done // seconds,
                  "busiest µs": round(1e6 * max(used) / done), "all µs": round(1e6 * sum(used) / done),
                  "busiest %": 100 * max(used) / sum(used), "ranges": len(self.cluster.ranges()),
                  "syncs": (self.total("orrery_raft_synced_batches_total") - syncs) / done,
                  "settled s": settled, "later moves": self.moves() - moves}
        self.run.say(f"{self.name} on {count} nodes: CPU seconds {[round(seconds, 2) for seconds in used]}")
        if self.options.quota:
            with contextlib.ExitStack() as quotas:
                for pid in pids:
                    quotas.enter_context(cpu_quota(pid, self.options.quota))
                result["quota tps"] = self.drive(self.options.seconds, paced=False) // self.options.seconds
        return result


def bench(run: Any) -> Any:
    results = []
    for name in run.options.workloads:
        experiment = Experiment(run, name)
        experiment.load()
        rows = [experiment.measure(count) for count in sorted(run.options.nodes)]
        experiment.cluster.down()
        results += [{**row, "projected": rows[0]["busiest µs"] / row["busiest µs"]} for row in rows]
    return {"columns": list(results[0]), "results": results,
            "notes": ["µs: CPU time for a transaction; syncs: of all logs, for a transaction; later moves: during the "
                      "measurement; projected: capacity relative to the first row of the workload."]}
