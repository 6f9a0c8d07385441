"""Reads by key in three distant regions, and the capacity that SQL nodes add.

The projected capacity is the inverse of the busiest node's CPU time for a transaction, as in `scale`.
"""

# The benchmark driver has no annotations.
# mypy: allow-untyped-calls

import argparse
import statistics
import time
from typing import Any

from harness.relay import Relay
from harness import pgbench, processes
from harness.run import check
from harness.zones import ZonedCluster, outcome

REGIONS = ("eu", "us", "ap")
SCHEMA = """
    CREATE TABLE carts (id int PRIMARY KEY, n int, items jsonb);
    INSERT INTO carts SELECT i, 0, (SELECT jsonb_agg(jsonb_build_object('sku', k, 'price', k * i % 97))
                                    FROM generate_series(1, 40) k) FROM generate_series(1, 1000) i;
    CREATE FUNCTION price(items jsonb) RETURNS numeric LANGUAGE plpgsql AS $$
    DECLARE item jsonb; total numeric := 0; taxed numeric;
    BEGIN
        FOR item IN SELECT jsonb_array_elements(items) LOOP
            EXECUTE format('SELECT round(%s * 1.19, 2) + %s', item->>'price', total) INTO taxed;
            total := taxed;
        END LOOP;
        RETURN total;
    END $$"""
MIX = "\\set id random(1, 1000)\nSELECT price(items), jsonb_pretty(items) FROM carts WHERE id = :id;\n"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--delay-ms", type=int, default=30, help="between regions, each way (default 30)")
    parser.add_argument("--seconds", type=int, default=5, help="of each of three measurements of capacity (default 5)")


def time_reads(writer: Any, reader: Any) -> tuple[float, int]:
    """The median latency and the greatest age, in ms. The writes prevent follower read leases."""
    times, ages = [], []
    for key in range(1, 41):
        if key % 4 == 1:
            writer.query(f"UPDATE carts SET n = n + 1 WHERE id = {key}")
        begin = time.perf_counter()
        reader.value(f"SELECT n FROM carts WHERE id = {key}")
        times.append(1000 * (time.perf_counter() - begin))
        ages.append(int(reader.value("SHOW orrery.read_age")[:-2] or 0))
    return statistics.median(times), max(ages)


def distant_reads(run: Any) -> dict[str, float]:
    cluster = ZonedCluster(run, "regions")
    relay = Relay(run, [cluster.base + 100 + number for number in (1, 2, 3)], 1000 * run.options.delay_ms)
    for region, port in zip(REGIONS, relay.ports):
        cluster.add(f"--locality=region={region}", f"--advertise-addr=127.0.0.1:{port}")
    writer = cluster.session(2)
    writer.query(SCHEMA + "; ALTER TABLE carts SET (lease_region = 'us')")
    cluster.await_placement(writer)
    results: dict[str, float] = {}
    for number, region in enumerate(REGIONS, 1):
        stale = cluster.session(number, max_staleness="10s")
        run.wait_until(lambda: outcome(stale, "SELECT count(*) FROM carts") == "1000", 30, "a stale read")
        results[f"stale read in {region}, ms"], results[f"its greatest age in {region}, ms"] = time_reads(writer, stale)
        results[f"current read in {region}, ms"] = time_reads(writer, cluster.session(number))[0]
    cluster.stop(*cluster.nodes)
    relay.process.terminate()
    return results


def busiest_microseconds(run: Any, cluster: Any) -> float:
    nodes = cluster.nodes.values()
    before = [processes.cpu_seconds([node.process.pid]) for node in nodes]
    clients = [pgbench.start(node.port, "-n", "-c", 2, "-R", 100, "-T", run.options.seconds, "-f", run.folder / "mix")
               for node in nodes]
    reports = [pgbench.finish(client, run.options.seconds + 120) for client in clients]
    check(all(report.clean for report in reports), f"{[report.errors[:300] for report in reports]}")
    used = max(processes.cpu_seconds([node.process.pid]) - earlier for node, earlier in zip(nodes, before))
    return float(1e6 * used / sum(report.processed for report in reports))


def sql_nodes(run: Any) -> dict[str, float]:
    cluster = ZonedCluster(run, "roles")
    for _ in range(3):
        cluster.add()
    cluster.session(1).query(SCHEMA)
    (run.folder / "mix").write_text(MIX)
    three = statistics.median(busiest_microseconds(run, cluster) for _ in range(3))
    starts = []
    for _ in range(3):
        begin = time.monotonic()
        cluster.session(cluster.add("--role=sql")).query("SELECT price(items) FROM carts WHERE id = 1")
        starts.append(time.monotonic() - begin)
    six = statistics.median(busiest_microseconds(run, cluster) for _ in range(3))
    cluster.stop(*cluster.nodes)
    return {"busiest of 3 nodes, µs": three, "with 3 SQL nodes, µs": six, "projected capacity": three / six,
            "slowest start of a SQL node, s": max(starts)}


def bench(run: Any) -> Any:
    results = [{"measure": name, "value": value} for name, value in (distant_reads(run) | sql_nodes(run)).items()]
    return {"columns": ["measure", "value"], "results": results, "notes": ["The table's preferred region is us."]}
