"""Reports on one node, beside PostgreSQL 15 with its parallel workers, and beside DuckDB.

wholesale  22 queries over a normalised schema, modelled on TPC-H
star       27 queries over a skewed star schema, in the manner of TPC-DS
events     7 queries of timestamps, strings and JSON fields

Schemas, data and queries are this project's own (tools/bench/queries), so the results are not TPC results. PostgreSQL
has 64 MB of work_mem and no JIT. DuckDB runs in memory, if the program `duckdb` is on the PATH.
"first" is the first run of each query after the load; these runs fill our column cache and order the column files.
"restarted" is the first run after the node was killed and started again. "cold" bypasses the cache and the files.
"""

# mypy: allow-untyped-calls

import contextlib
import random
import shutil
import threading
import time
from argparse import ArgumentParser
from typing import Any, Iterator

from driver import pairs, suites
from driver.command import names
from harness import ranges

SUITES = ("wholesale", "star", "events")
# Changes of one random row. They write a new version of the same values, so that the engines' results still agree.
CHANGES = {
    "wholesale": ("UPDATE items SET price = price + 0 WHERE purchase = %d AND no = 1", 1_500_000),
    "star": ("UPDATE till SET paid = paid + 0 WHERE id = %d", 4_200_000),
    "events": ("UPDATE events SET millis = millis + 0 WHERE id = %d", 2_000_000),
}


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--scale", type=float, default=0.17, help="1 is six million fact rows (default 0.17)")
    parser.add_argument("--suites", type=names(SUITES), default=list(SUITES), help="default: " + ",".join(SUITES))
    parser.add_argument("--only", default="", metavar="REGEX", help="the queries whose names match")
    parser.add_argument("--runs", type=int, default=3, help="of each query on each engine (default 3)")
    parser.add_argument("--serial", action="store_true", help="PostgreSQL without parallel workers")
    parser.add_argument("--max-memory", metavar="MIB", help="of our node")
    parser.add_argument("--changes", type=float, default=0, metavar="ROWS",
                        help="update so many random rows a second, here and in PostgreSQL, during the warm runs")
    parser.add_argument("--clean-restart", action="store_true", help="stop the node instead of killing it")
    parser.set_defaults(pairs=0, noise=False)


def restart(run: Any, side: Any) -> None:
    if run.options.clean_restart:
        side.cluster.down()
    else:
        side.cluster.kill(1)
    side.cluster.start(1, *(("--max-memory", run.options.max_memory) if run.options.max_memory else ()))
    run.wait_until(lambda: side.cluster.readiness(1)[0], 300, "the node is ready again")


def warm(run: Any, side: Any, queries: dict[str, str]) -> dict[str, tuple[float, suites.Rows]]:
    with side.session() as session:
        first = {title: suites.timed(session, sql) for title, sql in queries.items()}
    run.wait_until(lambda: ranges.metric(side.cluster, 1, "orrery_column_files_pending") == 0, 1800,
                   "the column files are built", 0.5)
    return first


@contextlib.contextmanager
def changing(run: Any, sides: Any, suite: str) -> Iterator[None]:
    statement, keys = CHANGES[suite]
    done = threading.Event()
    rates: dict[str, float] = {}

    def write(side: Any) -> None:
        rng, begin, count = random.Random(1), time.monotonic(), 0
        with side.session() as session:
            while not done.wait(begin + count / run.options.changes - time.monotonic()):
                session.query(statement % rng.randrange(round(keys * run.options.scale)))
                count += 1
        rates[side.name] = count / (time.monotonic() - begin)

    writers = [threading.Thread(target=write, args=(side,)) for side in sides if run.options.changes]
    for writer in writers:
        writer.start()
    try:
        yield
    finally:
        done.set()
        for writer in writers:
            writer.join()
    for name, rate in rates.items():
        run.say(f"{name}: {rate:.0f} rows a second were changed")


def measure(run: Any, sides: Any, name: str, others: dict[str, Any]) -> list[dict[str, Any]]:
    suite = suites.Suite(name, run.options.scale)
    with sides[0].session() as ours:
        for title, engine in {"ours": ours, **others}.items():
            run.say(f"{title}: loading {name}")
            for statement in suite.setup():
                engine.rows(statement)
    queries = suite.chosen(run)
    for side in sides:
        pairs.settle(side)
    single = {"first": warm(run, sides[0], queries)}
    restart(run, sides[0])
    with sides[0].session() as ours, sides[0].session() as cold:
        single["restarted"] = {title: suites.timed(ours, sql) for title, sql in queries.items()}
        cold.query("SET orrery.column_cache = off")
        single["cold"] = {title: suites.timed(cold, sql) for title, sql in queries.items()}
        with changing(run, sides, name):
            return suites.measure(run, suite, {"ours": ours, **others}, single)


def bench(run: Any) -> Any:
    with pairs.beside_postgres(run, 1, reads_only=True) as (sides, _), contextlib.ExitStack() as stack:
        if run.options.max_memory:
            restart(run, sides[0])
        theirs = stack.enter_context(sides[1].session())
        theirs.query("SET work_mem = '64MB'; SET jit = off")
        if run.options.serial:
            theirs.query("SET max_parallel_workers_per_gather = 0")
        others = {"postgresql": theirs}
        if program := shutil.which("duckdb"):
            others["duckdb"] = suites.DuckDb(program)
            stack.enter_context(others["duckdb"].process)
        else:
            run.say("DuckDB is left out: neither duckdb nor micromamba is on the PATH")
        results = [result for name in run.options.suites for result in measure(run, sides, name, others)]
    return {"scale": run.options.scale, **suites.document(run, results)}
