"""PL/pgSQL and triggers, alternating between OrreryDB and PostgreSQL 15.

loop      arithmetic, ten steps for each of --rows
insert    single-row INSERTs in a loop
catch     a caught error in each step of a loop
counter   UPDATEs of one row in a loop, a tenth of --rows (PostgreSQL needs quadratic time)
audit     one UPDATE of a table whose trigger writes each row to a log
pgbench   pgbench's transaction as one function, with 8 clients
"""

# mypy: allow-untyped-calls

import time
from argparse import ArgumentParser
from typing import Any

from driver import pairs
from driver.accounting import Sample
from driver.command import add_pair_options, names, numbers
from driver.loads import Load, Pgbench
from harness import pgbench

SCALE = 10
TABLES = """DROP TABLE IF EXISTS items, log;
CREATE TABLE items (id int PRIMARY KEY, n int); CREATE TABLE log (item jsonb)"""
AUDIT = """INSERT INTO items SELECT g, 0 FROM generate_series(1, {rows}) g;
CREATE OR REPLACE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN INSERT INTO log VALUES (to_jsonb(NEW)); RETURN NULL; END $$;
CREATE TRIGGER audit AFTER UPDATE ON items FOR EACH ROW EXECUTE FUNCTION audit()"""
TRANSFER = """CREATE FUNCTION transfer(a int, t int, b int, amount int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE balance int;
BEGIN
  UPDATE pgbench_accounts SET abalance = abalance + amount WHERE aid = a;
  SELECT abalance INTO balance FROM pgbench_accounts WHERE aid = a;
  UPDATE pgbench_tellers SET tbalance = tbalance + amount WHERE tid = t;
  UPDATE pgbench_branches SET bbalance = bbalance + amount WHERE bid = b;
  INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (t, b, a, amount, CURRENT_TIMESTAMP);
  RETURN balance;
END $$"""
SCRIPT = rf"""\set a random(1, {100_000 * SCALE})
\set t random(1, {10 * SCALE})
\set b random(1, {SCALE})
\set amount random(-5000, 5000)
SELECT transfer(:a, :t, :b, :amount)
"""


def loop(steps: str, body: str) -> str:
    return f"DO $$ DECLARE s bigint := 0; BEGIN FOR i IN 1..{steps} LOOP {body}; END LOOP; END $$"


WAYS = {  # the preparation, and the statement that is measured
    "loop": ("", loop("10 * {rows}", "s := s + i % 7")),
    "insert": ("", loop("{rows}", "INSERT INTO items VALUES (i, i)")),
    "catch": ("", loop("{rows}", "BEGIN s := i / 0; EXCEPTION WHEN division_by_zero THEN s := s + 1; END")),
    "counter": ("INSERT INTO items VALUES (1, 0)", loop("{rows} / 10", "UPDATE items SET n = n + 1 WHERE id = 1")),
    "audit": (AUDIT, "UPDATE items SET n = n + 1"),
}


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--rows", type=numbers, default=[100_000], metavar="N,…", help="default 100,000")
    parser.add_argument("--ways", type=names([*WAYS, "pgbench"]), default=[*WAYS, "pgbench"], help="default: all")
    add_pair_options(parser)


def bench(run: Any) -> Any:
    options = run.options
    with pairs.beside_postgres(run, 1, seconds=options.seconds, unit="a second", work="row") as (sides, document):
        for way, rows in ((way, rows) for way in options.ways if way in WAYS for rows in options.rows):
            pairs.compare(run, sides, document, {"way": way, "rows": rows}, Statement(way, rows))
        if "pgbench" in options.ways:
            for side in sides:
                pgbench.initialise(run, side.port, SCALE, 600)
                with side.session() as session:
                    session.query(TRANSFER)
                pairs.settle(side)
            script = run.folder / "transfer.sql"
            script.write_text(SCRIPT, encoding="utf-8")
            pairs.compare(run, sides, document, {"way": "pgbench", "rows": 1}, Pgbench(run, script, "prepared", 8))
    return document


class Statement(Load):
    """One statement a run, on new tables."""

    def __init__(self, way: str, rows: int) -> None:
        self.rows = rows
        self.preparation, self.statement = (text.format(rows=rows) for text in WAYS[way])

    def warm(self, side: Any) -> None:
        pass

    def run(self, side: Any, seconds: float) -> Sample:
        del seconds
        with side.session() as session:
            session.query(f"{TABLES}; {self.preparation}")
            begin = time.monotonic()
            session.query(self.statement)
            return Sample(self.rows / (time.monotonic() - begin), 1, self.rows, True)
