"""A shop in three distant regions, beside PostgreSQL with its primary in one of them.

Customers and orders are partitioned by region, and products are a global table. Each region has three nodes, and the
database survives first the loss of a zone and then that of a region. PostgreSQL has a synchronous standby in each of
the other two regions. One client in each region works for its local customers. Round trips are the latency divided by
the time of one between two regions.

With --cut, each region in turn is cut off and healed instead, while a client on each of the other six nodes places
orders. The gap is the longest time in which one of these clients completes none. Any error fails the benchmark.
"""
# mypy: allow-untyped-calls

import argparse
import itertools
import statistics
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from driver.sides import Postgres
from harness.regions import KEYS_OF_REGION, ORDER, REGIONS, RegionalCluster, create_shop
from harness.run import check
from harness.wire import Session

# A client sends the statements of a transaction one by one.
TRANSACTIONS = {
    "read a customer": ORDER[:1],
    "read a product": ("SELECT price FROM products WHERE id = {key}",),
    "read ten products": ("SELECT sum(price) FROM products WHERE id BETWEEN {key} AND {key} + 9",),
    "find a customer anywhere": ("SELECT id FROM customers WHERE email = '{key}@example.com' LIMIT 1",),
    "order": ("BEGIN", *ORDER, "COMMIT"),
    "order, REPEATABLE READ": ("BEGIN ISOLATION LEVEL REPEATABLE READ", *ORDER, "COMMIT"),
    "order, SERIALIZABLE": ("BEGIN ISOLATION LEVEL SERIALIZABLE", *ORDER, "COMMIT"),
    "cursor": ("BEGIN", "DECLARE c CURSOR FOR SELECT * FROM orders WHERE region = '{region}'", "FETCH 5 c", "COMMIT"),
    "COPY": ("COPY (SELECT * FROM orders WHERE region = '{region}') TO STDOUT",),
    "change a price": ("UPDATE products SET price = price + 1 WHERE id = {key}",),
}
LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
ORDER_PAUSE_SECONDS = 0.1
SETTLE_SECONDS = 3  # of orders before a cut and after it


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--delay-ms", type=int, default=30, help="between regions, each way (default 30)")
    parser.add_argument("--repeats", type=int, default=7, help="of each transaction, after two to warm up (default 7)")
    parser.add_argument("--cut", type=int, metavar="SECONDS", help="measure the gap while a region is cut off so long")


def latencies_ms(run: Any, sessions: list[Any]) -> dict[str, list[float]]:
    """For each transaction, the median in each region."""
    orders = itertools.count(int(sessions[0].rows("SELECT count(*) FROM orders")[0][0]))

    def median_ms(number: int, statements: tuple[str, ...]) -> float:
        times = []
        for repeat in range(run.options.repeats + 2):
            values = {"region": REGIONS[number], "key": number * KEYS_OF_REGION + repeat % KEYS_OF_REGION,
                      "order": next(orders)}
            begin = time.perf_counter()
            for statement in statements:
                sessions[number].query(statement.format(**values))
            times.append(1000 * (time.perf_counter() - begin))
        return statistics.median(times[2:])

    results = {}
    for name, statements in TRANSACTIONS.items():
        # PostgreSQL's serializable transactions would conflict on the pages of such small indexes.
        with ThreadPoolExecutor(1 if "SERIALIZABLE" in name else len(REGIONS)) as pool:
            results[name] = list(pool.map(median_ms, range(len(REGIONS)), itertools.repeat(statements)))
        run.say(f"{name}: " + ", ".join(f"{ms:.1f} ms" for ms in results[name]))
    counts = sessions[0].rows("SELECT sum(orders) * 3, (SELECT count(*) FROM items) FROM customers")[0]
    check(counts[0] == counts[1] != "0", f"three items an order would be {counts[0]}, not {counts[1]}")
    return results


def measure_ours(run: Any) -> dict[str, dict[str, list[float]]]:
    """By what the database survives."""
    cluster = RegionalCluster(run, run.options.delay_ms)
    create_shop(cluster.session(1), is_placed=True)
    results = {}
    for survives in "zone", "region":
        results[survives] = latencies_ms(run, cluster.survive(survives))
    cluster.stop(*cluster.nodes)
    return results


def measure_postgres(run: Any) -> dict[str, list[float]]:
    side = Postgres(run, len(REGIONS), delay_us=1000 * run.options.delay_ms)
    side.start()
    sessions = [Session(port, timeout=60) for port in side.ports]
    create_shop(sessions[0], is_placed=False)
    results = latencies_ms(run, sessions)
    side.stop()
    return results


def place_order(session: Any, number: int, order: int) -> None:
    """Through that node, for a customer that no other client has. The isolation levels take turns."""
    region = RegionalCluster.region_of(number)
    key = REGIONS.index(region) * KEYS_OF_REGION + number
    for statement in f"BEGIN ISOLATION LEVEL {LEVELS[order % len(LEVELS)]}", *ORDER, "COMMIT":
        session.query(statement.format(region=region, key=key, order=order))


def longest_gap(session: Any, number: int, orders: Iterator[int], done: threading.Event) -> float:
    times = [time.monotonic()]
    while not done.wait(ORDER_PAUSE_SECONDS):
        place_order(session, number, next(orders))
        times.append(time.monotonic())
    return max(later - earlier for earlier, later in itertools.pairwise(times))


def measure_cuts(run: Any) -> Any:
    cluster = RegionalCluster(run, run.options.delay_ms)
    create_shop(cluster.session(1), is_placed=True)
    cluster.survive("zone")
    sessions = {number: cluster.session(number) for number in cluster.nodes}
    orders, results = itertools.count(), []
    for lost in REGIONS:
        cluster.await_placement(sessions[1])
        others = [number for number in sessions if cluster.region_of(number) != lost]
        done = threading.Event()
        with ThreadPoolExecutor(len(others)) as pool:
            # A node's first order reads the catalog.
            list(pool.map(lambda number: place_order(sessions[number], number, next(orders)), others))
            gaps = [pool.submit(longest_gap, sessions[number], number, orders, done) for number in others]
            try:
                for seconds, command in (SETTLE_SECONDS, f"cut {lost}"), (run.options.cut, "heal"):
                    time.sleep(seconds)
                    cluster.relay.command(command)
                time.sleep(SETTLE_SECONDS)
            finally:
                done.set()
        results.append({"cut off": lost, "gap s": max(gap.result() for gap in gaps)})
        run.say(f"without {lost}: " + ", ".join(f"{gap.result():.1f} s" for gap in gaps))
    cluster.stop(*cluster.nodes)
    return {"columns": list(results[0]), "results": results}


def bench(run: Any) -> Any:
    if run.options.cut:
        return measure_cuts(run)
    ours, peer = measure_ours(run), measure_postgres(run)
    round_trip_ms = 2 * run.options.delay_ms
    results = [{"survives": survives, "transaction": name, "region": region, "ours ms": here,
                "round trips": round(here / round_trip_ms), "postgresql ms": there,
                "its round trips": round(there / round_trip_ms), "ratio": there / here}
               for survives, latencies in ours.items() for name in TRANSACTIONS
               for region, here, there in zip(REGIONS, latencies[name], peer[name])]
    return {"columns": list(results[0]), "results": results,
            "notes": [f"PostgreSQL's primary is in {REGIONS[0]}."]}
