"""CREATE INDEX on a populated table, alternating between OrreryDB and PostgreSQL 15, over TCP with equal durability.

int       an integer column with unordered values
text      a column of short, unordered strings
unique    CREATE UNIQUE INDEX on the column of `int`, which has no duplicates

The rate is the number of rows divided by the statement's duration. The index is dropped after each measurement. The
next one starts when the server has finished the resulting background work, which is included in the CPU time.
"""

# mypy: allow-untyped-calls

import time
from argparse import ArgumentParser
from typing import Any

from driver import pairs
from driver.accounting import Sample
from driver.command import add_pair_options, names
from driver.loads import Load

WAYS = {
    "int": "CREATE INDEX made ON indexed (a)",
    "text": "CREATE INDEX made ON indexed (t)",
    "unique": "CREATE UNIQUE INDEX made ON indexed (a)",
}
CHUNK = 500_000  # rows of one INSERT
PRIME = 1_000_000_007  # no table here has as many rows: g * 7919 modulo this is another number for each g


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--rows", type=int, default=5_000_000, help="default 5,000,000")
    parser.add_argument("--ways", type=names(WAYS), default=list(WAYS), help="default: " + ",".join(WAYS))
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1,
                        help="3: against PostgreSQL with two synchronous standbys, ANY 1")
    add_pair_options(parser, seconds=None)


def bench(run: Any) -> Any:
    options = run.options
    facts = {"rows": options.rows, "unit": "rows/s", "work": "row", "sync_unit": "index"}
    with pairs.beside_postgres(run, options.nodes, **facts) as (sides, document):
        run.say(f"{len(options.ways)} ways, {options.pairs} pairs each, {options.rows:,} rows")
        for way in options.ways:
            pairs.compare(run, sides, document, {"CREATE INDEX": way}, Index(run, way))
    return document


class Index(Load):
    """One index a run, however long it takes."""

    settles = True

    def __init__(self, run: Any, way: str) -> None:
        self.run_, self.way = run, way

    def warm(self, side: Any) -> None:
        """Makes the table, once a side, and waits until what that has left to do is done."""
        with side.session() as session:
            if session.value("SELECT to_regclass('indexed') IS NOT NULL") == "t":
                return
            session.query("CREATE TABLE indexed (id int PRIMARY KEY, a int NOT NULL, t text NOT NULL)")
            for first in range(1, self.run_.options.rows + 1, CHUNK):
                last = min(first + CHUNK - 1, self.run_.options.rows)
                session.query(f"INSERT INTO indexed SELECT g, g::bigint * 7919 % {PRIME}, md5(g::text)"
                              f" FROM generate_series({first}, {last}) AS g")
            session.query("VACUUM ANALYZE indexed")
        pairs.settle(side)

    def run(self, side: Any, seconds: float) -> Sample:
        del seconds
        with side.session() as session:
            begin = time.monotonic()
            session.query(WAYS[self.way])
            took = time.monotonic() - begin
            clean = session.value("SELECT indisvalid FROM pg_index WHERE indexrelid = 'made'::regclass") == "t"
            session.query("DROP INDEX made")
        rows = self.run_.options.rows
        self.run_.say(f"{side.name}: {self.way}: {rows:,} rows in {took:.2f} s")
        return Sample(rows / took, 1, rows, clean)
