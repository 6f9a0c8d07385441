"""A shop in three distant regions, beside PostgreSQL with its primary in one of them.

Customers and orders are partitioned by region, and products are shared. Each region has one node, so every commit must
reach another region; PostgreSQL has a synchronous standby in each of the other two. One client in each region works for
its local customers. Round trips are the latency divided by the time of one between two regions.
"""
# mypy: allow-untyped-calls

import argparse
import itertools
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from driver.relay import Relay
from driver.sides import Postgres
from harness.run import check
from harness.wire import Session
from harness.zones import ZonedCluster

REGIONS = ("eu", "us", "ap")  # the first has PostgreSQL's primary, and the leases of the shared tables
PARTITIONED = {
    "customers": "id int, email text NOT NULL, orders int NOT NULL, PRIMARY KEY (region, id), UNIQUE (region, email)",
    "orders": "id int, customer int NOT NULL, code text NOT NULL, PRIMARY KEY (region, id), UNIQUE (region, code), "
              "FOREIGN KEY (region, customer) REFERENCES customers",
    "items": "order_id int, product int REFERENCES products, PRIMARY KEY (region, order_id, product), "
             "FOREIGN KEY (region, order_id) REFERENCES orders"}
ORDER = ("SELECT id FROM customers WHERE region = '{region}' AND email = '{key}@example.com'",
         "INSERT INTO orders VALUES ('{region}', {order}, {key}, 'c{order}')",
         "INSERT INTO items SELECT '{region}', {order}, {key} + g FROM generate_series(0, 2) g",
         "UPDATE customers SET orders = orders + 1 WHERE region = '{region}' AND id = {key}")
# A client sends the statements of a transaction one by one.
TRANSACTIONS = {
    "read a customer": ORDER[:1],
    "read a product": ("SELECT price FROM products WHERE id = {key}",),
    "find a customer anywhere": ("SELECT id FROM customers WHERE email = '{key}@example.com' LIMIT 1",),
    "order": ("BEGIN", *ORDER, "COMMIT"),
    "order, REPEATABLE READ": ("BEGIN ISOLATION LEVEL REPEATABLE READ", *ORDER, "COMMIT"),
    "order, SERIALIZABLE": ("BEGIN ISOLATION LEVEL SERIALIZABLE", *ORDER, "COMMIT"),
    "cursor": ("BEGIN", "DECLARE c CURSOR FOR SELECT * FROM orders WHERE region = '{region}'", "FETCH 5 c", "COMMIT"),
    "change a price": ("UPDATE products SET price = price + 1 WHERE id = {key}",),
}
KEYS_OF_REGION = 300


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--delay-ms", type=int, default=30, help="between regions, each way (default 30)")
    parser.add_argument("--repeats", type=int, default=7, help="of each transaction, after two to warm up (default 7)")


def create_shop(session: Any, is_placed: bool) -> None:
    def placed(region: str) -> str:
        return f" WITH (lease_region = '{region}')" if is_placed else ""

    session.query("CREATE TABLE products (id int PRIMARY KEY, name text UNIQUE, price int)" + placed(REGIONS[0]))
    session.query("INSERT INTO products SELECT g, 'p' || g, g FROM generate_series(0, 999) g")
    for table, columns in PARTITIONED.items():
        session.query(f"CREATE TABLE {table} (region text, {columns}) PARTITION BY LIST (region);" + "".join(
            f"CREATE TABLE {table}_{region} PARTITION OF {table} FOR VALUES IN ('{region}'){placed(region)};"
            for region in REGIONS))
    session.query(f"INSERT INTO customers SELECT (ARRAY{list(REGIONS)})[g / {KEYS_OF_REGION} + 1], g, "
                  f"g || '@example.com', 0 FROM generate_series(0, {len(REGIONS) * KEYS_OF_REGION - 1}) g")


def latencies_ms(run: Any, sessions: list[Any]) -> dict[str, list[float]]:
    """For each transaction, the median in each region."""
    orders = itertools.count()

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


def measure_ours(run: Any) -> dict[str, list[float]]:
    cluster = ZonedCluster(run, "regions")
    relay = Relay(run, [cluster.base + 100 + number for number in (1, 2, 3)], 1000 * run.options.delay_ms)
    for region, port in zip(REGIONS, relay.ports):
        cluster.add(f"--locality=region={region}", f"--advertise-addr=127.0.0.1:{port}")
    sessions = [cluster.session(number) for number in cluster.nodes]
    create_shop(sessions[0], is_placed=True)
    cluster.await_placement(sessions[0])
    results = latencies_ms(run, sessions)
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
    results = [{"transaction": name, "region": region, "ours ms": here, "round trips": round(here / round_trip_ms),
                "postgresql ms": there, "its round trips": round(there / round_trip_ms), "ratio": there / here}
               for name in TRANSACTIONS for region, here, there in zip(REGIONS, ours[name], peer[name])]
    return {"columns": list(results[0]), "results": results,
            "notes": [f"PostgreSQL's primary and the leases of the products are in {REGIONS[0]}."]}
