"""The cores that a node could use, projected from its serial work under updates by random key.

The nodes size their pools as for --cpus, and clients connect to all of them. The projection is the CPU time of the
servers divided by that of the busiest serial thread, the longest-held mutex or the engine's writes.
"""
# mypy: allow-untyped-calls

import argparse
import collections
import statistics
from typing import Any

from driver import large_data, metrics, serial
from driver.accounting import Meter
from driver.command import numbers
from driver.loads import Pgbench
from harness.run import check

ROWS_PER_RANGE = 1000


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--cpus", type=numbers, default=[2, 32], metavar="N,…", help="default 2,32")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=3, help="default 3")
    parser.add_argument("--ranges", type=int, default=64, help="default 64")
    parser.add_argument("--clients", type=int, default=64, help="default 64")
    parser.add_argument("--seconds", type=int, default=10, help="of each run (default 10)")
    parser.add_argument("--runs", type=int, default=3, help="default 3")


def measure(run: Any, side: Any, load: Any) -> dict[str, Any]:
    def cycles() -> list[float]:
        addresses = [node.http for node in side.cluster.nodes.values()]
        return [metrics.total(addresses, f"orrery_raft_{name}_total") for name in ("cycles", "concurrent_cycles")]

    meter, before, cycles_before = Meter(side), serial.read(side.cluster), cycles()
    sample = load.run(side, run.options.seconds)
    check(sample.clean, "updates failed")
    found = serial.shares(before, serial.read(side.cluster))
    started, concurrent = (end - start for start, end in zip(cycles_before, cycles()))
    for kind in ("threads", "mutexes"):
        largest = collections.Counter(found[kind]).most_common(5)
        run.say(f"{kind}: " + ", ".join(f"{name} {100 * share:.1f} %" for name, share in largest))
    return {"tps": round(sample.rate), "cpu µs": round(1e6 * meter.read()[0] / sample.transactions),
            "concurrent %": 100 * concurrent / started, "thread": found["thread"],
            "thread %": 100 * found["thread_share"], "mutex": found["mutex"], "mutex %": 100 * found["mutex_share"],
            "engine %": 100 * found["engine_share"], "cores": found["cores"]}


def project(run: Any, cpus: int) -> dict[str, Any]:
    options = run.options
    side = large_data.with_options(run, options.nodes, f"--cpus={cpus}", name=f"cpus{cpus}")
    side.start()
    rows = options.ranges * ROWS_PER_RANGE
    with side.session() as session:
        session.query("CREATE TABLE items (id int PRIMARY KEY, n int NOT NULL, filler text)")
        session.query(f"INSERT INTO items SELECT g, 0, md5(g::text) FROM generate_series(1, {rows}) g")
        session.query(f"ALTER TABLE items SPLIT AT SELECT generate_series(1, {rows}, {ROWS_PER_RANGE})")
        session.query("ALTER TABLE items SCATTER")
    script = large_data.script(run, "update", f"\\set id random(1, {rows})\nUPDATE items SET n = n + 1 WHERE id = :id;")
    load = Pgbench(run, script, "prepared", options.clients, lambda side: side.ports)
    load.run(side, 2)
    runs = [measure(run, side, load) for _ in range(options.runs)]
    side.stop()
    middle = {str: statistics.mode, int: statistics.median_low, float: statistics.median}
    return {"cpus": cpus, **{key: middle[type(value)]([each[key] for each in runs]) for key, value in runs[0].items()}}


def bench(run: Any) -> Any:
    results = [project(run, cpus) for cpus in run.options.cpus]
    return {"columns": list(results[0]), "results": results,
            "notes": ["Medians. cpu µs: of all servers, for an update. concurrent: Raft cycles that began while "
                      "another was running. thread, mutex, engine: shares of the servers' CPU time. cores: a "
                      "projection."]}
