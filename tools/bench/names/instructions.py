"""The instructions and allocations of one node for each operation of one client, compared with their budgets.

Callgrind counts them. Use an idle machine: if most rounds last several seconds, the node's periodic work counts too.
The exit status is 1 if a count exceeds its budget by more than 2 %; the functions that have grown most are then named.
"""
# mypy: allow-untyped-calls

import argparse
import collections
import json
import pathlib
import statistics
import time
from typing import Any

from driver.callgrind import ALLOCATIONS, CountedNode, Sample
from driver.command import names
from harness import resp
from harness.run import check
from harness.wire import Session
from names import apps

BUDGETS = pathlib.Path(__file__).resolve().parents[1] / "budgets.json"
TOLERANCE = 1.02
ROUNDS = 5
FUNCTIONS_RECORDED = 60
OPERATIONS = {"read": 1500, "pgbench": 150, "insert": 300, "new-order": 40, "redis-get": 2000}  # in each round
NEW_ORDER_SCHEMA = """
CREATE TABLE district (w int, d int, next_order int, tax numeric(4, 4), PRIMARY KEY (w, d));
CREATE TABLE item (i int PRIMARY KEY, price numeric(5, 2), name text);
CREATE TABLE stock (w int, i int, quantity int, ytd int, info text, PRIMARY KEY (w, i));
CREATE TABLE new_order (w int, d int, o int, customer int, entered timestamptz, PRIMARY KEY (w, d, o));
CREATE TABLE order_line (w int, d int, o int, n int, i int, amount numeric(6, 2), PRIMARY KEY (w, d, o, n));
INSERT INTO district SELECT 1, d, 1, 0.07 FROM generate_series(1, 10) d;
INSERT INTO item SELECT i, 9.95, md5(i::text) FROM generate_series(1, 1000) i;
INSERT INTO stock SELECT 1, i, 1000, 0, repeat(name, 8) FROM item"""
ORDER_LINE = r"""\set n :n + 1
\set i random(1, 1000)
SELECT price, name FROM item WHERE i = :i \gset
UPDATE stock SET quantity = quantity - 3, ytd = ytd + 3 WHERE w = 1 AND i = :i RETURNING substr(info, 25, 24);
INSERT INTO order_line VALUES (1, :d, :o, :n, :i, 3 * :price::numeric);
"""
SCRIPTS = {
    "read": r"""\set aid random(1, 100000)
SELECT abalance FROM pgbench_accounts WHERE aid = :aid;
""",
    "insert": apps.SCRIPTS["insert"],
    "new-order": r"""\set d random(1, 10)
\set c random(1, 1000)
\set n 0
BEGIN;
SELECT name FROM customers WHERE id = :c;
UPDATE district SET next_order = next_order + 1 WHERE w = 1 AND d = :d RETURNING next_order AS o, tax \gset
INSERT INTO new_order VALUES (1, :d, :o, :c, now());
""" + 10 * ORDER_LINE + "COMMIT;\n",
}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--workloads", type=names(OPERATIONS), default=list(OPERATIONS),
                        help="default: " + ",".join(OPERATIONS))
    parser.add_argument("--budgets", type=pathlib.Path, default=BUDGETS, metavar="FILE",
                        help="default: tools/bench/budgets.json")
    parser.add_argument("--record", action="store_true", help="make the counts of this run the budgets")


def pgbench(run: Any, node: CountedNode, *words: Any) -> None:
    run.command(["pgbench", "-h", "127.0.0.1", "-p", node.port, "-U", "postgres", "-n", *words, "postgres"], 600)


def prepare(run: Any, node: CountedNode) -> None:
    pgbench(run, node, "-i")
    with Session(node.port, timeout=600) as session:
        for statement in NEW_ORDER_SCHEMA, *apps.SCHEMA.format(documents=0).replace("\n ", " ").split("\n"):
            session.query(statement)
    with resp.Client(node.redis_port) as client:
        client.request("MSET", *(word for i in range(100) for word in (f"key:{i}", "value")))
    # As a built-in script, it would be preceded by queries of the catalogs.
    built_in = run.command(["sh", "-c", "pgbench --show-script=tpcb-like 2>&1"])
    for workload, script in {**SCRIPTS, "pgbench": built_in}.items():
        (run.folder / f"{workload}.sql").write_text(script, encoding="ascii")


def run_round(run: Any, node: CountedNode, workload: str) -> Sample:
    node.begin()
    if workload == "idle":
        time.sleep(1)
    elif workload == "redis-get":
        with resp.Client(node.redis_port) as client:
            for i in range(OPERATIONS[workload]):
                check(client(f"GET key:{i % 100}") == b"value", "GET has failed")
    else:
        pgbench(run, node, "-M", "prepared", "--random-seed=1", "-t", OPERATIONS[workload],
                "-f", run.folder / f"{workload}.sql")
    return node.end()


def medians(rounds: list[dict[str, float]]) -> dict[str, float]:
    """By function, so that background work which only some rounds contain does not count."""
    return {name: statistics.median(one.get(name, 0) for one in rounds) for name in set().union(*rounds)}


def measure(run: Any, node: CountedNode, workload: str, idle_rates: dict[str, float]) -> dict[str, Any]:
    samples = [run_round(run, node, workload) for _ in range(ROUNDS + 1)][1:]  # the first one fills the caches
    counts = medians([{name: (count - idle_rates.get(name, 0) * sample.seconds) / OPERATIONS[workload]
                       for name, count in sample.counts.items()} for sample in samples])
    allocations = counts.pop(ALLOCATIONS)
    largest = collections.Counter({name: round(count) for name, count in counts.items()})
    return {"instructions": round(sum(counts.values())), "allocations": round(allocations, 1),
            "functions": dict(sorted(largest.most_common(FUNCTIONS_RECORDED)))}


def growth(found: dict[str, int], budget: dict[str, int]) -> str:
    """A function that is not recorded had at most the smallest recorded count."""
    grown = collections.Counter({name: count - budget.get(name, min(budget.values())) for name, count in found.items()})
    return ", ".join(f"{name} +{count}" for name, count in (+grown).most_common(6))


def bench(run: Any) -> dict[str, Any]:
    path = run.options.budgets
    budgets = json.loads(path.read_text()) if path.exists() else {}
    check(run.options.record or budgets.keys() >= set(run.options.workloads), f"{path} lacks a budget; use --record")
    node = CountedNode(run)
    prepare(run, node)
    run.say("the tables are filled")
    node.control("instrumentation", "on")
    idle = [run_round(run, node, "idle") for _ in range(ROUNDS)]
    idle_rates = medians([{name: count / one.seconds for name, count in one.counts.items()} for one in idle])
    results, notes = [], []
    for workload in run.options.workloads:
        found = measure(run, node, workload, idle_rates)
        run.say(f"{workload}: {found['instructions']} instructions")
        budget = budgets.get(workload, found)
        results.append({"workload": workload, "instructions": found["instructions"],
                        "% of budget": 100 * found["instructions"] / budget["instructions"],
                        "allocations": found["allocations"], "budget": budget["allocations"]})
        # Less than half an allocation cannot be on the path of each operation.
        if any(found[what] > max(TOLERANCE * budget[what], budget[what] + 0.5)
               for what in ("instructions", "allocations")):
            notes.append(f"{workload} exceeds its budget: {growth(found['functions'], budget['functions'])}")
        budgets[workload] = found
    if run.options.record:
        path.write_text(json.dumps(budgets, indent=1) + "\n")
    return {"columns": list(results[0]), "results": results, "notes": notes,
            "failed": bool(notes) and not run.options.record}
