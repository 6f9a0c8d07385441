"""Reports on one node, beside PostgreSQL 15 with its parallel workers, and beside DuckDB.

wholesale  22 queries over a normalised schema, modelled on TPC-H
star       20 queries over a skewed star schema, in the manner of TPC-DS

Schemas, data and queries are this project's own (tools/bench/queries), so the results are not TPC results. PostgreSQL
has 64 MB of work_mem and no JIT. DuckDB runs in memory, if the program `duckdb` is on the PATH.
The first run fills our column cache. "cold" is one more run that bypasses it.
"""

# mypy: allow-untyped-calls

import contextlib
import shutil
from argparse import ArgumentParser
from typing import Any

from driver import pairs, suites
from driver.command import names

SUITES = ("wholesale", "star")


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--scale", type=float, default=0.17, help="1 is six million fact rows (default 0.17)")
    parser.add_argument("--suites", type=names(SUITES), default=list(SUITES), help="default: " + ",".join(SUITES))
    parser.add_argument("--only", default="", metavar="REGEX", help="the queries whose names match")
    parser.add_argument("--runs", type=int, default=3, help="of each query on each engine (default 3)")
    parser.add_argument("--serial", action="store_true", help="PostgreSQL without parallel workers")
    parser.set_defaults(pairs=0, noise=False)


def bench(run: Any) -> Any:
    results = []
    with pairs.beside_postgres(run, 1, reads_only=True) as (sides, _), contextlib.ExitStack() as stack:
        ours, theirs, cold = (stack.enter_context(side.session()) for side in (*sides, sides[0]))
        theirs.query("SET work_mem = '64MB'; SET jit = off")
        if run.options.serial:
            theirs.query("SET max_parallel_workers_per_gather = 0")
        cold.query("SET orrery.column_cache = off")
        engines = {"ours": ours, "postgresql": theirs}
        if program := shutil.which("duckdb"):
            engines["duckdb"] = suites.DuckDb(program)
            stack.enter_context(engines["duckdb"].process)
        else:
            run.say("DuckDB is left out: neither duckdb nor micromamba is on the PATH")
        for name in run.options.suites:
            suite = suites.Suite(name, run.options.scale)
            for title, engine in engines.items():
                run.say(f"{title}: loading {name}")
                for statement in suite.setup():
                    engine.rows(statement)
            for side in sides:
                pairs.settle(side)
            results += suites.measure(run, suite, engines, cold)
    return {"scale": run.options.scale, **suites.document(run, results)}
