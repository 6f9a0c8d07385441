#!/usr/bin/python3
"""Vector indexes of both formats find the nearest rows on three nodes, through every operation that moves entries."""

# mypy: allow-untyped-calls

import random
import re
from typing import Any

from harness import ranges, run as run_module, servers
from harness.run import check
from harness.wire import ServerError, Session

ROWS = 2_400
DIMENSIONS = 65
OPERATORS = {"l2": "<->", "cosine": "<=>", "ip": "<#>"}
# The vector of a number: one of 30 centres, plus noise.
POINT = (f"CREATE FUNCTION point_of(g int) RETURNS vector IMMUTABLE LANGUAGE sql RETURN (SELECT array_agg("
         f"hashint4(g % 30 * 100 + i) / 1e9::float8 + hashint4(-g * 100 - i) / 3e9::float8) "
         f"FROM generate_series(1, {DIMENSIONS}) i)::vector")
FILL = "INSERT INTO {} SELECT * FROM points"


class Searches:
    def __init__(self, session: Any) -> None:
        self.session, self.rng = session, random.Random(1)

    def text(self, table: str, metric: str, condition: str = "true") -> str:
        """`{}` takes what makes the search exact."""
        target = self.session.value(f"SELECT point_of({self.rng.randrange(2 * ROWS)})")
        return f"SELECT id FROM {table} WHERE {condition} ORDER BY (v {OPERATORS[metric]} '{target}'){{}} LIMIT 10"

    def blocks(self, table: str, effort: int = 40) -> int:
        """Those that one search reads. It returns one row, so that most are of the index."""
        self.session.query(f"SET hnsw.ef_search = {effort}")
        plan = str(self.session.rows(f"EXPLAIN (ANALYZE, BUFFERS) SELECT id FROM {table} "
                                     "ORDER BY v <-> (SELECT point_of(7)) LIMIT 1"))
        self.session.query("RESET hnsw.ef_search")
        check("Order By" in plan, f"the index is not used: {plan}")
        return max(int(count) for count in re.findall(r"hit=(\d+)", plan))

    def verify(self, table: str, when: str, metrics: tuple[str, ...] = ("l2",)) -> None:
        """A search of all lists is exact, and the usual one nearly so."""
        found = 0
        for metric in metrics:
            for condition in "true", "true", "id % 3 = 0":
                search = self.text(table, metric, condition)
                expected = self.session.rows(search.format(" + 0"))
                found += sum(row in expected for row in self.session.rows(search.format("")))
                self.session.query("SET hnsw.ef_search = 100000")
                check(self.session.rows(search.format("")) == expected, f"{when}: other rows for {search}")
                self.session.query("RESET hnsw.ef_search")
        check(found >= 27 * len(metrics), f"{when}: only {found} of the nearest rows")
        check(3 * self.blocks(table) < self.blocks(table, 100_000), f"{when}: a search reads most of the index")
        faults = self.session.rows("SELECT * FROM orrery.index_faults")
        check(not faults, f"{when}: {faults[:3]}")


def change(session: Any, first: int) -> None:
    """No two rows get the same vector, whose order in a result would be arbitrary."""
    session.query(f"UPDATE items SET v = point_of(id + {ROWS}) WHERE id BETWEEN {first} AND {first + 40};"
                  f"DELETE FROM items WHERE id = {first + 50}; INSERT INTO items VALUES (-{first}, NULL);"
                  f"INSERT INTO items VALUES ({ROWS + first}, point_of({2 * ROWS + first}))")


def older_format(searches: Searches) -> None:
    """Most execution seeds create the older format, whose codes have twice the size."""
    session = searches.session
    session.query("CREATE INDEX by_l2 ON items USING hnsw (v vector_l2_ops)")
    compact = searches.blocks("items", 100_000)
    for first, reindex in (100, "REINDEX INDEX by_l2"), (200, "REINDEX INDEX CONCURRENTLY by_l2"):
        for seed in range(1, 12):
            session.query(f"SET orrery.execution_seed = {seed}; REINDEX INDEX by_l2; RESET orrery.execution_seed")
            if searches.blocks("items", 100_000) > 1.2 * compact:
                break
        else:
            check(False, "no seed creates the older format")
        change(session, first)
        searches.verify("items", "in the older format")
        session.query(reindex)
        check(searches.blocks("items", 100_000) < 1.1 * compact, f"{reindex} keeps the older format")
        change(session, first + 500)
        searches.verify("items", f"after {reindex}")


def leaseholders(cluster: Any, searches: Searches) -> None:
    session = searches.session
    cluster.wait_whole(60)
    for row in session.rows("SHOW RANGES FROM TABLE items"):
        cluster.dbctl("range", "move", row[0], "--to", "2,3,1")
    searches.blocks("items")  # corrects the range cache
    for setting, is_remote in ("off", False), ("on", True):
        session.query(f"SET orrery.columnar = {setting}")
        served = ranges.metric(cluster, 2, "orrery_fragments_served_total")
        searches.blocks("items")
        check((ranges.metric(cluster, 2, "orrery_fragments_served_total") > served) == is_remote, setting)
    for seed in range(5):
        session.query(f"SET orrery.execution_seed = {seed}; BEGIN")
        change(session, 1000)
        for row in 1000, ROWS + 1000:
            own = f"SELECT id FROM items ORDER BY v <-> (SELECT point_of({ROWS + row})) LIMIT 1"
            check(int(session.value(own)) == row, "a search misses its own writes")
        session.query("ROLLBACK")
        searches.verify("items", f"with seed {seed}", tuple(OPERATORS)[seed % 3:][:1])
    session.query("RESET orrery.execution_seed")


def write_skew(first: Any, second: Any) -> None:
    """Each transaction inserts the nearest row of the other's search."""
    for number, session in enumerate((first, second)):
        session.query("BEGIN ISOLATION LEVEL SERIALIZABLE; SET LOCAL enable_seqscan = off")
        session.query(f"SELECT id FROM items ORDER BY v <-> (SELECT point_of({9000 + number})) LIMIT 1")
    second.query("INSERT INTO items VALUES (9000, point_of(9000)); COMMIT")
    try:
        first.query("INSERT INTO items VALUES (9001, point_of(9001)); COMMIT")
        check(False, "the lists that a leaseholder has read do not count as read")
    except ServerError as error:
        check(error.sqlstate == "40001", str(error))
    first.query("ROLLBACK")


def new_storages(searches: Searches) -> None:
    session = searches.session
    session.query("CREATE FUNCTION refill() RETURNS trigger LANGUAGE plpgsql AS "
                  f"$$ BEGIN {FILL.format('items')}; RETURN NULL; END $$;"
                  "CREATE TRIGGER refill AFTER TRUNCATE ON items EXECUTE FUNCTION refill()")
    for statements in ("TRUNCATE items", "BEGIN; TRUNCATE items; ROLLBACK",
                       "BEGIN ISOLATION LEVEL REPEATABLE READ; TRUNCATE items; COMMIT",
                       "ALTER TABLE items ALTER id TYPE bigint", "BEGIN; ALTER TABLE items ALTER id TYPE int; COMMIT",
                       "BEGIN ISOLATION LEVEL SERIALIZABLE; DROP INDEX by_l2; CREATE INDEX by_l2 ON items USING hnsw "
                       "(v vector_l2_ops); DELETE FROM items WHERE id = 1; COMMIT"):
        session.query(statements)
        searches.verify("items", f"after {statements}")
    session.query("CREATE MATERIALIZED VIEW shown AS SELECT * FROM items; CREATE UNIQUE INDEX ON shown (id);"
                  "CREATE INDEX ON shown USING hnsw (v vector_l2_ops)")
    for first, how in (300, ""), (400, "CONCURRENTLY"):
        change(session, first)
        session.query(f"REFRESH MATERIALIZED VIEW {how} shown")
        searches.verify("shown", f"after REFRESH {how}")
    session.query("DROP MATERIALIZED VIEW shown; CREATE TABLE alike (LIKE items INCLUDING ALL);" + FILL.format("alike"))
    search = searches.text("alike", "l2")
    check(session.rows(search.format("")) == session.rows(search.format(" + 0")), "other rows in a table like it")
    session.query("CREATE EXTENSION amcheck; DROP TABLE alike")
    session.query("SELECT bt_index_check('items_pkey')")


def connect(cluster: Any, number: int, database: str) -> Searches:
    session = Session(cluster.nodes[number].port, timeout=120, database=database)
    session.query("SET enable_seqscan = off")
    return Searches(session)


def test(run: Any) -> None:
    cluster = servers.Cluster(run, 3)
    cluster.up()
    admin = cluster.session(1, 120)
    admin.query("CREATE DATABASE app")
    searches, other = connect(cluster, 1, "app"), connect(cluster, 3, "app")
    session = searches.session
    for statement in ("CREATE EXTENSION vector", POINT,
                      f"CREATE TABLE points AS SELECT g, point_of(g) FROM generate_series(1, {ROWS}) g",
                      f"CREATE TABLE items (id int PRIMARY KEY, v vector({DIMENSIONS}))", FILL.format("items")):
        session.query(statement)
    older_format(searches)
    session.query("CREATE INDEX by_cosine ON items USING hnsw (v vector_cosine_ops)")
    session.query("CREATE INDEX CONCURRENTLY by_product ON items USING hnsw (v vector_ip_ops)")
    change(other.session, 1500)
    other.verify("items", "on another node", tuple(OPERATORS))
    leaseholders(cluster, searches)
    write_skew(session, other.session)
    session.query("DROP INDEX by_cosine, by_product")
    new_storages(searches)
    session.close()
    other.session.close()
    admin.query("CREATE DATABASE copied TEMPLATE app")
    copied = connect(cluster, 2, "copied")
    change(copied.session, 2000)
    copied.verify("items", "in a copy of the database")
    cluster.down()


run_module.main(test, "vector_formats", deadline=240)
