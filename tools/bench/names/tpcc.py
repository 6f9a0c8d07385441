"""The workloads tpcc and orders of `dbctl workload`, alternately on OrreryDB and on PostgreSQL 15 at equal durability.

One node is compared with PostgreSQL, and three nodes with PostgreSQL and two synchronous standbys. The invariants are
checked after the runs. tpcc has no think times, so its results are not comparable with published TPC-C results.
"""

# The benchmark driver has no annotations.
# mypy: allow-untyped-calls

import argparse
import json
import shutil
from typing import Any

from driver import pairs
from driver.accounting import Sample
from driver.command import add_pair_options, names, numbers
from driver.loads import Load

WORKLOADS = ("tpcc", "orders")


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--nodes", type=names(("1", "3")), default=["1", "3"], help="layouts (default 1,3)")
    parser.add_argument("--workloads", type=names(WORKLOADS), default=list(WORKLOADS), help="default tpcc,orders")
    parser.add_argument("--clients", type=numbers, default=[16], metavar="N,…", help="default 16")
    parser.add_argument("--scale", type=int, default=2, help="warehouses, and the scale of orders (default 2)")
    add_pair_options(parser, seconds=60)


def dbctl(run: Any, side: Any, *words: object) -> Any:
    url = f"postgresql://postgres@127.0.0.1:{side.port}/postgres"
    timeout = run.options.seconds + 300 * run.options.scale
    return json.loads(run.command([run.bin / "dbctl", "workload", *words, "--url", url, "--format=json"], timeout))


class Workload(Load):
    def __init__(self, run: Any, name: str, clients: int) -> None:
        self.run_, self.name, self.clients = run, name, clients

    def run(self, side: Any, seconds: int) -> Sample:
        result = dbctl(self.run_, side, "run", self.name, "--clients", self.clients, "--duration", seconds)
        latency_us = {name: 1000 * value for name, value in result["latency_ms"].items()}
        if result["errors"]:
            self.run_.say(f"{side.name}: {result['errors']}")
        return Sample(result["per_second"], result["completed"], result["completed"], not result["errors"], latency_us)


def compare_layout(run: Any, nodes: int) -> Any:
    options = run.options
    with pairs.beside_postgres(run, nodes, scale=options.scale, seconds=options.seconds, unit="tps",
                               work="transaction") as (sides, document):
        for name in options.workloads:
            for side in sides:
                loaded = dbctl(run, side, "init", name, "--scale", options.scale)
                run.say(f"{side.name}: loaded {name} in {loaded['seconds']} s")
                pairs.settle(side)
            for clients in options.clients:
                cell = {"workload": name, "nodes": nodes, "clients": clients}
                pairs.compare(run, sides, document, cell, Workload(run, name, clients))
            for side in sides:
                dbctl(run, side, "check", name)
    for side in sides:  # the next layout uses the same directories
        for directory in run.folder.glob(f"{side.name}*/"):
            shutil.rmtree(directory)
    return document


def bench(run: Any) -> Any:
    options = run.options
    pairs.announce(run, len(options.nodes) * len(options.workloads) * len(options.clients))
    documents = [compare_layout(run, int(nodes)) for nodes in options.nodes]
    results = [result for document in documents for result in document["results"]]
    return {**documents[-1], "nodes": [document["nodes"] for document in documents], "results": results}
