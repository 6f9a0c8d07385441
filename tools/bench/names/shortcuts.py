"""The gain of each cache and shortcut of kv and storage, in the workload that it exists for.

Two clusters run the same work in turns, one of them with the shortcut switched off (docs/design/shortcuts.md).
"""
# mypy: allow-untyped-calls

import argparse
import dataclasses
import os
import statistics
import time
from typing import Any

from harness import pgbench, processes
from harness.run import check

from driver import command, large_data, sides


@dataclasses.dataclass(frozen=True)
class Workload:
    setup: str
    work: str
    transactions: int = 0  # not 0: `work` is a script of pgbench, which each client runs so many times
    clients: int = 4
    nodes: int = 1
    before: str = "SELECT"  # runs before each measurement, and is not timed


def table(name: str, rows: int) -> str:
    return (f"CREATE TABLE {name} (id int PRIMARY KEY, k int, n int, pad text);"
            f"INSERT INTO {name} SELECT i, i::bigint * 7919 % {rows}, 0, repeat('x', 60) "
            f"FROM generate_series(1, {rows}) i;")


ROWS = table("t", 200_000)
PICK = "\\set id random(1, 199000)\n"
TRANSFER = PICK + ("BEGIN;\nUPDATE t SET n = n + 1 WHERE id = :id;\nSELECT n FROM t WHERE id = :id + 1;\n"
                   "UPDATE t SET n = n - 1 WHERE id = :id + 2;\nUPDATE t SET n = 0 WHERE id = :id + 3;\nCOMMIT;")
LOG = "CREATE TABLE log (id bigserial PRIMARY KEY, n int); INSERT INTO log (n) SELECT generate_series(1, 200000);"
WORKLOADS = {
    "transfers": Workload(ROWS, TRANSFER, 500),
    "transfers on three nodes": Workload(ROWS, TRANSFER, 150, clients=8, nodes=3),
    "transfers of one client": Workload(ROWS, TRANSFER, 1000, clients=1),
    "reads on five nodes": Workload(table("t", 200), "\\set id random(1, 200)\nSELECT n FROM t WHERE id = :id;", 4000,
                                    clients=1, nodes=5),
    "reads by key": Workload(ROWS, PICK + "SELECT n FROM t WHERE id = :id;", 8000),
    "range reads": Workload(ROWS, "\\set id random(1, 20000)\nSELECT pad FROM t WHERE id BETWEEN :id AND :id + 99;",
                            1500),
    "scattered lookups": Workload(ROWS, PICK + "SELECT sum(n) FROM generate_series(1, 60) i "
                                  "JOIN t ON id = (:id + 3301 * i) % 200000;", 1500),
    "appends": Workload(LOG, "INSERT INTO log (n) SELECT generate_series(1, 20);", 500),
    "random inserts": Workload(ROWS, "\\set id random(200001, 2000000000)\n"
                               "INSERT INTO t SELECT :id + 997 * i FROM generate_series(1, 20) i "
                               "ON CONFLICT DO NOTHING;", 400),
    "queue head": Workload(ROWS + "DELETE FROM t WHERE id <= 20000;", "SELECT id FROM t ORDER BY id LIMIT 1;", 50),
    "large update": Workload(ROWS + "CREATE INDEX ON t (k);", "UPDATE t SET n = n + 1; SELECT sum(n) FROM t"),
    "large upsert": Workload(table("t", 60_000), "INSERT INTO t SELECT generate_series(1, 60000) ON CONFLICT (id) "
                             "DO UPDATE SET n = t.n + 1"),
    "cascade": Workload("CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (p int REFERENCES p ON DELETE CASCADE, "
                        "i int, PRIMARY KEY (p, i));", "DELETE FROM p",
                        before="TRUNCATE p, c; INSERT INTO p SELECT generate_series(1, 30000);"
                        "INSERT INTO c SELECT id, generate_series(1, 3) FROM p"),
    "large index build": Workload("CREATE TABLE t AS SELECT i, repeat('x', 60) FROM generate_series(1, 1000000) i;",
                                  "CREATE INDEX i ON t (i)", before="DROP INDEX IF EXISTS i"),
    "concurrent index build": Workload(ROWS, "CREATE INDEX CONCURRENTLY i ON t (k)", before="DROP INDEX IF EXISTS i"),
    "index build": Workload(ROWS, "CREATE INDEX i ON t (k); CREATE INDEX j ON t (k, id)",
                            before="DROP INDEX IF EXISTS i, j"),
}
# The workload of each shortcut, and the setting that switches it off.
SHORTCUTS = {
    "version-cache": ("transfers", "engine.caches_versions=low"),
    "scan-cache": ("range reads", "engine.caches_scans=low"),
    "absent-keys": ("appends", "engine.caches_gaps=low"),
    "deleted-runs": ("queue head", "mvcc.deleted_run_min=high"),
    "lock-index": ("transfers", "engine.indexes_locks=low"),
    "unlatched-reads": ("reads by key", "eval.reads_without_latches=low"),
    "table-writer": ("large index build", "engine.writes_own_tables=low"),
    "prefetch": ("scattered lookups", "eval.prefetched_rows_min=high"),
    "iterator-pool": ("random inserts", "engine.pooled_iterators_max=low"),
    "load-spans": ("index build", "engine.marks_loads_by_span=low"),
    "scan-series": ("cascade", "eval.scan_series_min=high"),
    "sorted-reader": ("concurrent index build", "eval.sorted_reader_keys_min=high"),
    "lock-spans": ("large upsert", "client.joined_lock_keys_min=high"),
    "bulk-walk": ("large index build", "engine.walks_files=low"),
    "resolved-together": ("large update", "mvcc.resolved_together_min=high"),
    "ingested-changes": ("large update", "raft.ingested_changes_min=high"),
    "spare-appends": ("transfers on three nodes", "raft.delays_spare_appends=low"),
    "log-cache": ("transfers on three nodes", "raft.log_cache_bytes_max=low"),
    "lent-rows": ("reads on five nodes", "client.caches_lent_rows=low"),
}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--shortcuts", type=command.names(list(SHORTCUTS)), default=list(SHORTCUTS),
                        help=f"default: {','.join(SHORTCUTS)}")
    parser.add_argument("--pairs", type=int, default=12, help="measurements of each side, after one to warm up")


def start(run: Any, name: str, workload: Workload, knobs: str) -> Any:
    side = sides.Orrery(run, workload.nodes, name)
    os.environ["DBSERVER_TEST_KNOBS"] = knobs
    side.start()
    with side.session() as session:
        for statement in (workload.setup + "ANALYZE").split(";"):
            session.query(statement)
    return side


def measure(run: Any, side: Any, workload: Workload) -> tuple[float, float]:
    """Returns the elapsed seconds, and the CPU seconds of the nodes."""
    script = large_data.script(run, "shortcut", workload.work)
    with side.session() as session:
        for statement in workload.before.split(";"):
            session.query(statement)
        cpu, begin = processes.cpu_seconds(side.pids()), time.monotonic()
        if workload.transactions == 0:
            for statement in workload.work.split(";"):
                session.query(statement)
        else:
            for port in side.ports if workload.nodes > 3 else [side.port]:  # some of them have no replica
                report = pgbench.bench(port, "-n", "-M", "prepared", "-f", script, "-c", workload.clients, "-t",
                                       workload.transactions, timeout=300)
                check(report.clean, f"pgbench fails: {report.errors[:500]}")
        return time.monotonic() - begin, processes.cpu_seconds(side.pids()) - cpu


def compare(run: Any, name: str) -> dict[str, Any]:
    workload_name, knobs = SHORTCUTS[name]
    workload = WORKLOADS[workload_name]
    run.say(f"{name}: {workload_name}")
    both = [start(run, f"{name}-on", workload, ""), start(run, f"{name}-off", workload, knobs)]
    pairs = []
    for number in range(run.options.pairs + 1):
        order = -1 if number % 2 else 1  # each side also pays for the other's background work
        pairs.append([measure(run, side, workload) for side in both[::order]][::order])
    for side in both:
        side.cluster.kill_all()
    gains = [off[0] / on[0] for on, off in pairs[1:]]
    return {"shortcut": name, "workload": workload_name, "gain": statistics.median(gains),
            "spread": f"{min(gains):.2f}–{max(gains):.2f}",
            "cpu gain": sum(off[1] for _, off in pairs[1:]) / sum(on[1] for on, _ in pairs[1:])}


def bench(run: Any) -> Any:
    results = [compare(run, name) for name in run.options.shortcuts]
    return {"columns": list(results[0]), "results": results,
            "notes": [f"gain: the time without the shortcut / with it, the median of {run.options.pairs} pairs; "
                      "cpu gain: the same for the nodes' CPU time in all pairs."]}
