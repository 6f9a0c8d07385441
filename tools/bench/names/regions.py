"""A shop in three distant regions, beside PostgreSQL with its primary in one of them.

Customers and orders are partitioned by region, and products are a global table. Each region has three nodes, and the
database survives first the loss of a zone and then that of a region. PostgreSQL has a synchronous standby in each of
the other two regions. One client in each region works for its local customers. Round trips are the latency divided by
the time of one between two regions.
"""
# mypy: allow-untyped-calls

import argparse
import itertools
import statistics
import time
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


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--delay-ms", type=int, default=30, help="between regions, each way (default 30)")
    parser.add_argument("--repeats", type=int, default=7, help="of each transaction, after two to warm up (default 7)")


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


def bench(run: Any) -> Any:
    ours, peer = measure_ours(run), measure_postgres(run)
    round_trip_ms = 2 * run.options.delay_ms
    results = [{"survives": survives, "transaction": name, "region": region, "ours ms": here,
                "round trips": round(here / round_trip_ms), "postgresql ms": there,
                "its round trips": round(there / round_trip_ms), "ratio": there / here}
               for survives, latencies in ours.items() for name in TRANSACTIONS
               for region, here, there in zip(REGIONS, latencies[name], peer[name])]
    return {"columns": list(results[0]), "results": results,
            "notes": [f"PostgreSQL's primary is in {REGIONS[0]}."]}
