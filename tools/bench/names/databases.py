"""The cost of a database: copying one, and a schema change or login when there are hundreds."""
# mypy: allow-untyped-calls

import argparse
import statistics
import time
from typing import Any, Callable

from harness.wire import Session

from driver import large_data, pairs
from driver.sides import Postgres

TABLE = ("CREATE TABLE t{0} (id serial PRIMARY KEY, name text UNIQUE); "
         "INSERT INTO t{0} (name) SELECT generate_series(1, 10)")
TYPE = "CREATE TYPE e{0} AS ENUM ('a', 'b')"
FUNCTION = "CREATE FUNCTION f{0}(a int) RETURNS int LANGUAGE sql AS 'SELECT a + {0}'"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--databases", type=int, default=500, help="default 500")
    parser.set_defaults(pairs=1)


def median_ms(count: int, action: Callable[[int], Any]) -> float:
    times = []
    for i in range(count):
        begin = time.monotonic()
        action(i)
        times.append(time.monotonic() - begin)
    return 1000 * statistics.median(times)


def create(side: Any, name: str, *objects: tuple[str, int]) -> None:
    with side.session() as admin:
        admin.query(f"CREATE DATABASE {name}")
    with Session(side.port, database=name, timeout=120) as session:
        session.query(";".join(text.format(i) for text, count in objects for i in range(count)))


def changes_and_logins(side: Any, database: str, suffix: str) -> dict[str, float]:
    def login(_: int) -> None:
        with Session(side.port, database=database) as session:
            session.query("SELECT f1(1)")

    pairs.settle(side)
    with Session(side.port, database=database) as session:
        return {f"login, {suffix}": median_ms(100, login),
                f"CREATE FUNCTION, {suffix}": median_ms(100, lambda i: session.query(FUNCTION.format(100 + i)))}


def measure(run: Any, side: Any) -> dict[str, float]:
    tenant = (TABLE, 20), (TYPE, 5), (FUNCTION, 20)
    create(side, "first", *tenant)
    times = changes_and_logins(side, "first", "1 database")
    create(side, "wide", (TABLE, 100))
    create(side, "tenant", *tenant)
    with side.session() as admin:
        times["copy of 100 tables"] = median_ms(9, lambda i: admin.query(f"CREATE DATABASE wide{i} TEMPLATE wide"))
        for i in range(run.options.databases):
            admin.query(f"CREATE DATABASE tenant{i} TEMPLATE tenant")
            if i % 100 == 99:
                run.say(f"{side.name}: {i + 1} databases")
    return times | changes_and_logins(side, "tenant", f"{run.options.databases} databases")


def bench(run: Any) -> Any:
    sides = [large_data.with_options(run, 1), Postgres(run, 1)]
    with pairs.beside(run, sides):
        ours, peer = (measure(run, side) for side in sides)
    results = [{"case": case, "ours ms": ours[case], "postgresql ms": peer[case], "ratio": peer[case] / ours[case]}
               for case in ours]
    return {"columns": list(results[0]), "results": results,
            "notes": ["Medians. Each of the many databases has 20 tables, 5 types and 20 functions."]}
