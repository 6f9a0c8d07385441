"""Statements that change many rows, and reads of what they leave behind, on OrreryDB and PostgreSQL 15 in turn.

Each case has new tables and is committed. PostgreSQL leaves the index entries of deleted rows to VACUUM, so its time
for a plain DELETE includes one.
"""

# mypy: allow-untyped-calls

import re
import statistics
import tempfile
import time
from argparse import ArgumentParser
from typing import Any, NamedTuple

from driver import pairs, suites
from harness import wire
from harness.run import check

TABLE = ("CREATE TABLE t (id int PRIMARY KEY, k int NOT NULL, v int NOT NULL, note text)",
         "INSERT INTO t SELECT g, g * 37 % 9973, 0, md5(g::text) FROM generate_series(1, {rows}) g",
         "CREATE INDEX ON t (k)")
CHILD = ("CREATE TABLE c (id int PRIMARY KEY, t int NOT NULL)",
         "INSERT INTO c SELECT g, g * 7 % {rows} + 1 FROM generate_series(1, {rows}) g",
         "CREATE INDEX ON c (t)", "ALTER TABLE c ADD FOREIGN KEY (t) REFERENCES t ON DELETE CASCADE")
SOURCE = "SELECT g AS id, g % 9973 AS k FROM generate_series({rows} / 2 + 1, {rows} * 3 / 2) g"
EMPTIED = ("DELETE FROM t WHERE id BETWEEN 11 AND {rows} - 10",)
VERSIONS = ("UPDATE t SET k = k + 1 WHERE id <= 20",) * 500
VIEW = ("CREATE MATERIALIZED VIEW m AS SELECT id, k, v FROM t", "CREATE UNIQUE INDEX ON m (id)",
        "UPDATE t SET v = 1 WHERE id % 100 = 0")
DOCUMENTS = ("UPDATE t SET note = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 32768) g) "
             "WHERE id <= 50",)

UNIQUE = ("CREATE UNIQUE INDEX ON t (note)",)
QUEUE = ("INSERT INTO t SELECT m + g, g, 0, 'job' FROM generate_series(1, 200) g, (SELECT max(id) AS m FROM t) last; "
         "DELETE FROM t WHERE id IN (SELECT id FROM t ORDER BY id LIMIT 200 FOR UPDATE SKIP LOCKED)")
# The worker takes its snapshot, and then waits for the advisory lock while a twentieth of the jobs are done.
LATE_WORKER = ("SELECT id FROM t WHERE v = 0 AND (SELECT pg_advisory_xact_lock(1)) IS NOT NULL ORDER BY id LIMIT 200 "
               "FOR UPDATE SKIP LOCKED")
INDEXES = "CREATE INDEX ON t (v); CREATE UNIQUE INDEX ON t (note); CREATE INDEX ON t (k, id)"


class Case(NamedTuple):
    statement: str
    setup: tuple[str, ...] = ()
    vacuums: bool = False
    repeats: int = 1
    meanwhile: str = ""  # another session runs it while the statement waits for advisory lock 1
    result: str = "SELECT count(*), sum(k), sum(v), sum(length(note)) FROM t"


CASES = {
    "INSERT": Case("INSERT INTO t SELECT -g, g % 9973, 0, 'new' FROM generate_series(1, {rows}) g"),
    "UPDATE": Case("UPDATE t SET v = v + 1"),
    "UPDATE of an indexed column": Case("UPDATE t SET k = k + 1"),
    "UPDATE twice in a transaction": Case("BEGIN; UPDATE t SET v = v + 1; UPDATE t SET v = v + 1; COMMIT"),
    "UPDATE, ROLLBACK, count": Case("BEGIN; UPDATE t SET v = v + 1; ROLLBACK; SELECT sum(v) FROM t"),
    "DELETE": Case("DELETE FROM t WHERE id > 10", vacuums=True),
    "DELETE with a unique index": Case("DELETE FROM t WHERE id > 10", UNIQUE, True),
    "DELETE with RETURNING": Case("DELETE FROM t WHERE id > 10 RETURNING id", UNIQUE, True),
    "INSERT of deleted keys": Case(TABLE[1], (*UNIQUE, "DELETE FROM t")),
    "queue of 200 jobs at a time": Case(QUEUE, repeats=100),
    "queue worker that has fallen behind": Case(LATE_WORKER, ("CREATE INDEX ON t (v, id)",),
                                                meanwhile="UPDATE t SET v = 1 WHERE id <= {rows} / 20"),
    "ADD FOREIGN KEY": Case(CHILD[-1], CHILD[:-1], result="SELECT count(*) FROM c"),
    "ALTER COLUMN TYPE": Case("ALTER TABLE t ALTER v TYPE numeric"),
    "three indexes": Case(INDEXES),
    "DELETE with a cascade": Case("DELETE FROM t WHERE id > 10", CHILD, result="SELECT count(*) FROM c"),
    "upsert": Case(f"INSERT INTO t SELECT id, k, 0 FROM ({SOURCE}) s ON CONFLICT (id) DO UPDATE SET v = t.v + 1"),
    "MERGE": Case(f"MERGE INTO t USING ({SOURCE}) s ON s.id = t.id WHEN MATCHED THEN UPDATE SET v = v + 1 "
                  "WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.k, 0)"),
    "REFRESH CONCURRENTLY": Case("REFRESH MATERIALIZED VIEW CONCURRENTLY m", VIEW, result="SELECT sum(v) FROM m"),
    "backward scan over deleted rows": Case("SELECT id FROM t ORDER BY id DESC LIMIT 15", EMPTIED, repeats=9),
    "backward scan over released locks": Case("BEGIN; SELECT FROM t WHERE id = 1 FOR UPDATE; "
                                              "SELECT id FROM t WHERE id <= 5000 ORDER BY id DESC; COMMIT",
                                              ("BEGIN; UPDATE t SET v = 2 WHERE id <= 5000; COMMIT",)),
    "queue over deleted rows": Case("DELETE FROM t WHERE id = (SELECT id FROM t WHERE id > 10 ORDER BY id LIMIT 1 "
                                    "FOR UPDATE SKIP LOCKED)", EMPTIED, repeats=9),
    "rows with many versions": Case("SELECT sum(k) FROM t WHERE id <= 20", VERSIONS, repeats=9),
    "index on rows with many versions": Case("SELECT count(*) FROM t WHERE k BETWEEN 500 AND 520", VERSIONS, repeats=9),
    "UPDATE beside large values": Case("UPDATE t SET v = v + 1 WHERE id <= 50", DOCUMENTS, repeats=9),
}


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--only", default="", metavar="REGEX", help="the cases whose names match")
    parser.add_argument("--rows", type=int, default=100_000, help="of the table (default 100000)")
    parser.add_argument("--runs", type=int, default=3, help="of each case on each server (default 3)")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--feed", action="store_true", help="run a change feed on the table, to a directory")
    parser.set_defaults(pairs=0, noise=False)


def time_behind(side: Any, worker: Any, statement: str, meanwhile: str) -> float:
    """Returns the milliseconds from the release of the advisory lock until the worker has its result."""
    with side.session() as other:
        other.query("SELECT pg_advisory_lock(1)")
        worker.send(wire.message("Q", statement.encode() + b"\0"))
        side.run.wait_until(lambda: other.rows("SELECT 1 FROM pg_locks WHERE NOT granted"), 30, "the worker waits")
        other.query(meanwhile)
        begin = time.monotonic()
        other.query("SELECT pg_advisory_unlock(1)")
        worker.results()
        return 1000 * (time.monotonic() - begin)


def measure(side: Any, session: Any, case: Case, vacuums: bool, sink: str = "") -> tuple[float, suites.Rows]:
    """Returns the milliseconds that the statement took, and a summary of the data afterwards."""
    rows = side.run.options.rows
    for statement in ("DROP TABLE IF EXISTS t, c CASCADE", *TABLE, *case.setup, "VACUUM ANALYZE t", case.result):
        session.query(statement.format(rows=rows))
    feed = session.value(f"SELECT orrery.create_change_feed('{{t}}', '{sink}', false)") if sink else None
    times = []
    for _ in range(case.repeats):
        if case.meanwhile:
            times.append(time_behind(side, session, case.statement, case.meanwhile.format(rows=rows)))
            continue
        begin = time.monotonic()
        session.query(case.statement.format(rows=rows))
        if vacuums:
            session.query("VACUUM t")
        times.append(1000 * (time.monotonic() - begin))
    if feed:
        session.query(f"SELECT orrery.cancel_job({feed})")
    return statistics.median(times), session.rows(case.result)


def new_sink(run: Any) -> str:
    return f"file://{tempfile.mkdtemp(dir=run.folder)}" if run.options.feed else ""


def bench(run: Any) -> Any:
    results = []
    with pairs.beside_postgres(run, run.options.nodes, reads_only=True) as (sides, _):
        with sides[0].session() as ours, sides[1].session() as theirs:
            for title, case in CASES.items():
                if not re.search(run.options.only, title):
                    continue
                runs = [(measure(sides[0], ours, case, False, new_sink(run)),
                         measure(sides[1], theirs, case, case.vacuums)) for _ in range(run.options.runs)]
                check(all(a[1] == b[1] for a, b in runs), f"{title}: the servers have different rows afterwards")
                here, peer = (statistics.median(pair[side][0] for pair in runs) for side in (0, 1))
                results.append({"query": title, "ours ms": here, "postgresql ms": peer, "ratio": peer / here})
                run.say(f"{title}: {here:.2f} / {peer:.2f} ms")
    return suites.document(run, results)
