"""A scale model of a large, old cluster: three nodes with many small ranges and files, and a minute of history.

The data is five times --max-memory. Clients run `orders`, a queue, hot counters, and reads and updates all over the
data. A purge and a report run every ten seconds, and the archive and a change feed follow. The result shows whether
anything grows or decays.
"""
# mypy: allow-untyped-calls

import argparse
import concurrent.futures
import json
import pathlib
import statistics
import time
from typing import Any

from harness import orders, pgbench
from harness.run import check

from driver import large_data, plot
from driver.accounting import percentiles
from driver.large_data import MIB

PERIOD_SECONDS = 30
CHORE_SECONDS = 10
SCHEMA = """
CREATE TABLE queue (id bigserial PRIMARY KEY, payload text);
CREATE TABLE counters (id int PRIMARY KEY, n bigint);
CREATE TABLE events (at timestamptz, id bigint, body text, PRIMARY KEY (at, id));
INSERT INTO counters SELECT g, 0 FROM generate_series(1, 20) g;
INSERT INTO queue (payload) SELECT 'job' FROM generate_series(1, 100)"""
SCRIPTS = {  # with their weights
    "read": (2, "\\set id random(0, :rows - 1)\nSELECT body FROM documents WHERE id = :id;"),
    "edit": (1, "\\set id random(0, :rows - 1)\nUPDATE documents SET edits = edits + 1 WHERE id = :id;"),
    "count": (6, "\\set id random(1, 20)\nUPDATE counters SET n = n + 1 WHERE id = :id;"),
    "log": (3, "\\set id random(1, 1000000000)\nINSERT INTO events VALUES (now(), :id, repeat('e', 200));"),
    "queue": (3, "INSERT INTO queue (payload) VALUES ('job');\n"
                 "DELETE FROM queue WHERE id = (SELECT id FROM queue ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED);"),
}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--minutes", type=int, default=45, help="default 45")
    parser.add_argument("--ranges", type=int, default=4000, help="default 4000")
    parser.add_argument("--max-memory", type=int, default=512, help="of each node, in MiB (default 512)")
    parser.add_argument("--plot", type=pathlib.Path, default=pathlib.Path("soak.svg"), help="default soak.svg")


def prepare(run: Any, side: Any) -> int:
    orders.initialise(run, side.cluster)
    with side.session() as session:
        session.query(SCHEMA)
        rows = large_data.load_documents(run, side, 5 * run.options.max_memory, run.options.ranges)
        session.query(f"SELECT orrery.create_change_feed('{{counters, events}}', 'file://{run.folder}/feed')")
    side.cluster.dbctl("archive", "start", f"file://{run.folder}/archive", timeout=1800)
    run.wait_until(lambda: json.loads(side.cluster.dbctl("archive", "status"))["reached"], 600, "the archive begins", 2)
    return rows


def do_chores(run: Any, session: Any, rows: int) -> None:
    begin = time.monotonic()
    for due in range(0, PERIOD_SECONDS, CHORE_SECONDS):
        time.sleep(max(0.0, begin + due - time.monotonic()))
        session.query("DELETE FROM events WHERE at < now() - interval '1 minute'")
        first = run.random.randrange(rows)
        session.query("SELECT edits, count(*), max(length(body)) FROM documents "
                      f"WHERE id BETWEEN {first} AND {first + rows // 100} GROUP BY edits")


def run_period(run: Any, side: Any, session: Any, rows: int) -> dict[str, float]:
    scripts = [f"--file={large_data.script(run, name, text)}@{weight}" for name, (weight, text) in SCRIPTS.items()]
    shop = [run.bin / "dbctl", "workload", "run", "orders", "--format=json", "--clients=3",
            f"--duration={PERIOD_SECONDS}", *(f"--url={node.url}" for node in side.cluster.nodes.values())]
    memory = 0.0
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        mixes = [pool.submit(pgbench.bench, port, "-n", "-M", "prepared", "-c", 3, "-T", PERIOD_SECONDS, *scripts,
                             "-D", f"rows={rows}", "-l", "--log-prefix", run.folder / "log-mix", timeout=300)
                 for port in side.ports]
        ordered = pool.submit(run.command, shop, 300)
        chores = pool.submit(do_chores, run, session, rows)
        while concurrent.futures.wait(mixes, 1).not_done:
            memory = max(memory, *map(large_data.memory_mib, side.pids()))
    chores.result()
    sold = json.loads(ordered.result())
    errors = [mix.result().errors[:300] for mix in mixes if not mix.result().clean] + list(sold["errors"])
    if errors:
        run.say(f"transactions failed: {errors}")
    disk, garbage, debt, lag = large_data.of_nodes(side, "orrery_storage_level_bytes", "orrery_kv_garbage_bytes",
                                                   "orrery_storage_compaction_debt_bytes", "orrery_feed_lag_seconds")
    return {"tps": sold["per_second"] + sum(mix.result().tps for mix in mixes),
            "p99 ms": percentiles(large_data.take_latencies_ms(run, "log-mix"))["p99"],
            "orders p99 ms": sold["latency_ms"]["p99"], "memory MiB": memory, "disk MiB": max(disk) / MIB,
            "garbage MiB": sum(garbage) / MIB, "debt MiB": max(debt) / MIB, "feed lag s": max(lag),
            "errors": len(errors)}


def summarise(results: list[dict[str, float]]) -> list[str]:
    """Of 45 minutes, the last ten are compared with minutes 10 to 20; other lengths are divided alike."""
    part = max(1, len(results) * 2 // 9)
    notes = [f"Peak memory of a node, without reclaimable pages: {max(row['memory MiB'] for row in results):.0f} MiB."]
    for column in list(results[0])[1:]:
        early, late = (statistics.mean(r[column] for r in rows) for rows in (results[part:2 * part], results[-part:]))
        notes.append(f"{column}: {early:,.1f} early, {late:,.1f} late" + (f", {late / early:.2f}" if early else ""))
    return notes


def bench(run: Any) -> Any:
    options = run.options
    check(options.minutes > 0 and options.ranges > 0, "--minutes and --ranges must be positive")
    side = large_data.with_options(run, 3, f"--max-memory={options.max_memory}", "--test-scale-model")
    side.start()
    rows = prepare(run, side)
    results = []
    with side.session() as session:
        for period in range(1, options.minutes * 60 // PERIOD_SECONDS + 1):
            results.append({"minute": period * PERIOD_SECONDS / 60} | run_period(run, side, session, rows))
            run.say(", ".join(f"{name} {value:,.1f}" for name, value in results[-1].items()))
            options.plot.write_text(plot.svg(results), encoding="utf-8")
    orders.check_invariants(run, side.cluster)
    archive = json.loads(side.cluster.dbctl("archive", "status"))
    return {"columns": list(results[0]), "results": results,
            "notes": [*summarise(results), f"The archive has reached {archive['reached']}.", f"Plot: {options.plot}"]}
