"""More data than memory: one node with --max-memory 512 beside PostgreSQL with shared_buffers = 256MB.

It loads pgbench's tables, runs tpcb-like and select-only, and then a scan, an index build and a purge. Both sides may
use the operating system's page cache.
"""
# mypy: allow-untyped-calls

import argparse
import re
import time
from typing import Any

from harness import pgbench
from harness.run import check

from driver import large_data, pairs
from driver.command import names
from driver.sides import Postgres

SCRIPTS = ("tpcb-like", "select-only")
STATEMENTS = {"scan": "SELECT sum(abalance) FROM pgbench_accounts",
              "index": "CREATE INDEX ON pgbench_accounts (abalance)",
              "purge": "DELETE FROM pgbench_accounts WHERE aid <= {tenth}"}


def add_options(parser: argparse.ArgumentParser) -> None:
    parts = [*SCRIPTS, *STATEMENTS]
    parser.add_argument("--scale", type=int, default=100, help="pgbench's (default 100)")
    parser.add_argument("--seconds", type=int, default=60, help="of each script (default 60)")
    parser.add_argument("--clients", type=int, default=16, help="default 16")
    parser.add_argument("--parts", type=names(parts), default=parts, help="default: " + ",".join(parts))
    parser.set_defaults(pairs=1)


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
        with side.session() as session:
            session.query(STATEMENTS[part].format(tenth=options.scale * 10_000))
    return time.monotonic() - begin, None


def bench(run: Any) -> Any:
    sides = [large_data.with_options(run, 1, "--max-memory=512"),
             Postgres(run, 1, more_settings=("shared_buffers=256MB",))]
    results = []
    with pairs.beside(run, sides):
        for part in ("load", *run.options.parts):
            taken = []
            for side in sides:
                taken.append(measure(run, side, part))
                run.say(f"{side.name}: {part}: {taken[-1][0]:,.1f}")
                pairs.settle(side)
            (ours, worst), (peer, _) = taken
            results.append({"part": part, "unit": "tps" if part in SCRIPTS else "s", "ours": ours, "postgresql": peer,
                            "ratio": ours / peer if part in SCRIPTS else peer / ours, "worst second": worst,
                            "memory MiB": large_data.memory_mib(sides[0].pids()[0])})
    return {"columns": list(results[0]), "results": results,
            "notes": ["ratio: our speed / PostgreSQL's. worst second: ours, relative to the mean."]}
