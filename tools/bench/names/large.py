"""More data than memory: one node with --max-memory 512 beside PostgreSQL with shared_buffers = 256MB.

It loads pgbench's tables, runs tpcb-like and select-only, and then a scan, an index build and a purge. Both sides may
use the operating system's page cache, except with --disk-latency: then they restart before each part, on a simulated
disk that takes half a millisecond for a read (tests/cluster/programs/slow_disk.cc).
"""
# mypy: allow-untyped-calls

import argparse
import os
import re
import time
from typing import Any

from harness import pgbench
from harness.run import check

from driver import large_data, pairs
from driver.command import names
from driver.sides import Postgres

SCRIPTS = ("tpcb-like", "select-only")
BY_INDEX = "SET enable_seqscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off; "
FIRST_ROWS = "SELECT * FROM pgbench_accounts ORDER BY aid LIMIT 10"
# The two parts with an index read 10,000 rows, which lie `step` rows apart.
STATEMENTS = {"scan": "SELECT sum(abalance) FROM pgbench_accounts",
              "index": "CREATE INDEX ON pgbench_accounts (abalance)",
              "lookup-join": BY_INDEX + "SELECT sum(abalance) FROM generate_series(1, 10000) g "
                                        "JOIN pgbench_accounts ON aid = g * 7919 % 10000 * {step} + 1",
              "index-scan": BY_INDEX + "SELECT sum(abalance) FROM pgbench_accounts WHERE aid % {step} = {step} / 2",
              "purge": "DELETE FROM pgbench_accounts WHERE aid <= {tenth}",
              "first-rows": FIRST_ROWS,
              "first-rows-again": FIRST_ROWS,
              "first-rows-restarted": FIRST_ROWS}
PREPARATIONS = {"index-scan": "CREATE INDEX ON pgbench_accounts ((aid % {step})); ANALYZE pgbench_accounts"}


def add_options(parser: argparse.ArgumentParser) -> None:
    parts = [*SCRIPTS, *STATEMENTS]
    parser.add_argument("--scale", type=int, default=100, help="pgbench's (default 100)")
    parser.add_argument("--seconds", type=int, default=60, help="of each script (default 60)")
    parser.add_argument("--clients", type=int, default=16, help="default 16")
    parser.add_argument("--parts", type=names(parts), default=parts, help="default: " + ",".join(parts))
    parser.add_argument("--disk-latency", action="store_true", help="start each part with empty caches and a slow disk")
    parser.set_defaults(pairs=1)


def execute(run: Any, side: Any, statement: str) -> None:
    with side.session() as session:
        session.query(statement.format(tenth=run.options.scale * 10_000, step=run.options.scale * 10))


def restart(run: Any, side: Any) -> None:
    side.stop()
    if run.options.disk_latency:
        os.environ["LD_PRELOAD"] = str(run.bin / "libslow_disk.so")
    side.start()
    os.environ.pop("LD_PRELOAD", None)
    execute(run, side, "SELECT FROM pgbench_accounts WHERE aid = {tenth} * 10")  # reads the catalogs


def measure(run: Any, side: Any, part: str) -> tuple[float, float | None]:
    """Seconds; or transactions a second, and those of the worst second relative to them."""
    options, begin = run.options, time.monotonic()
    if part in SCRIPTS:
        report = pgbench.bench(side.port, "-n", "-b", part, "-M", "prepared", "-c", options.clients, "-j", 2, "-P", 1,
                               "-T", options.seconds, timeout=options.seconds + 120)
        check(report.clean, f"{side.name}: {report.errors[-500:]}")
        worst = min(map(float, re.findall(r"([0-9.]+) tps", report.errors)), default=report.tps)
        return report.tps, worst / report.tps
    if part == "load":
        pgbench.initialise(run, side.port, options.scale, 3600)
    else:
        execute(run, side, STATEMENTS[part])
    return time.monotonic() - begin, None


def bench(run: Any) -> Any:
    sides = [large_data.with_options(run, 1, "--max-memory=512"),
             Postgres(run, 1, more_settings=("shared_buffers=256MB",))]
    results = []
    with pairs.beside(run, sides):
        for part in ("load", *run.options.parts):
            taken = []
            for side in sides:
                if part in PREPARATIONS:
                    execute(run, side, PREPARATIONS[part])
                if part.endswith("restarted") or (run.options.disk_latency and part != "load"):
                    restart(run, side)
                taken.append(measure(run, side, part))
                run.say(f"{side.name}: {part}: {taken[-1][0]:,.3f}")
                if part != "purge":  # the next part is to meet what the commit has left
                    pairs.settle(side)
            (ours, worst), (peer, _) = taken
            results.append({"part": part, "unit": "tps" if part in SCRIPTS else "s", "ours": ours, "postgresql": peer,
                            "ratio": ours / peer if part in SCRIPTS else peer / ours, "worst second": worst,
                            "memory MiB": large_data.memory_mib(sides[0].pids()[0])})
    return {"columns": list(results[0]), "results": results,
            "notes": ["ratio: our speed / PostgreSQL's. worst second: ours, relative to the mean."]}
