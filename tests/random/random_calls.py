#!/usr/bin/python3
"""Nested subqueries that call a volatile routine as often as they do in PostgreSQL 15 (docs/tests/random_sql.md).

Each subquery uses columns of a random choice of the queries around it, so it runs once, once for each row of a query
further out, or for each row. Every subquery is read to its end, which makes the number independent of the plan.
"""

import json
import random
import sys

import options as option
from pair import Pair

COUNTERS = 12
DEPTH = 3
SETUP = [
    "DROP SCHEMA IF EXISTS calls CASCADE",
    "CREATE SCHEMA calls",
    "SET search_path = calls",
    "CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL)",
    "INSERT INTO t VALUES (1, 1), (2, 1), (3, 2)",  # equal neighbours, which a cache would take for one row
    "CREATE TABLE p (LIKE t INCLUDING ALL) PARTITION BY LIST (id)",
    "CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)",
    "CREATE TABLE p2 PARTITION OF p DEFAULT",
    "INSERT INTO p TABLE t",
    *(f"CREATE SEQUENCE s{number} CACHE 10000" for number in range(COUNTERS)),
    "CREATE FUNCTION counted(s regclass, n int8) RETURNS int8 LANGUAGE plpgsql VOLATILE"
    " AS 'BEGIN PERFORM nextval(s); RETURN n % 5; END'",
]
READ_COUNTERS = "SELECT " + ", ".join(f"nextval('s{number}')" for number in range(COUNTERS))
RESET_COUNTERS = "SELECT " + ", ".join(f"setval('s{number}', 1)" for number in range(COUNTERS))


class Query:
    """Makes one query. Calls in different places advance different sequences, as far as there are enough."""

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self._calls = self._tables = 0

    def _call(self, argument: str) -> str:
        self._calls += 1
        return f"counted('s{self._calls % COUNTERS}', {argument})"

    def _sum_of_some(self, tables: list[str]) -> str:
        return " + ".join(["1", *(f"{table}.n" for table in tables if self._rng.random() < 0.4)])

    def _table(self) -> str:
        self._tables += 1
        return f"t{self._tables}"

    def _value(self, tables: list[str], depth: int) -> str:
        own = self._sum_of_some(tables)
        if depth == 0:
            return self._call(own) if self._rng.random() < 0.8 else own
        return " + ".join([own, *(self._subquery(tables, depth - 1) for _ in range(self._rng.randint(1, 2)))])

    def _search(self, tables: list[str]) -> str:
        """The planner may copy the condition to each partition, move it into a join, or make it an index key."""
        table, value = self._table(), f"(SELECT {self._call(self._sum_of_some(tables))})"
        source = self._rng.choice(("t", "p", "(TABLE t UNION ALL TABLE p)"))
        join = self._rng.choice(("", " JOIN p USING (id, n)", f" LEFT JOIN t ON t.id = {table}.n"))
        condition = f"{table}.{self._rng.choice(('id', 'n'))} {self._rng.choice(('=', '<', '<>'))} {value}"
        return f"(SELECT count(*) FROM {source} AS {table}{join} WHERE {condition})"

    def _subquery(self, tables: list[str], depth: int) -> str:
        if self._rng.random() < 0.2:
            return self._search(tables)
        table = self._table()
        value = self._value([*tables, table], depth)
        # The table's own column keeps the aggregate in this query.
        total = f"SELECT sum({table}.id + {value})::int8 FROM t AS {table}"
        form = self._rng.randrange(6)
        if form == 0:
            return f"({total})"
        if form == 1:
            return f"cardinality(ARRAY(SELECT {value} FROM t AS {table}))"
        if form == 2:
            return f"({self._sum_of_some(tables)} {self._rng.choice(('IN', 'NOT IN', '< ALL'))} ({total}))::int"
        if form == 3:
            return f"(EXISTS (SELECT FROM ({total}) AS q(n) WHERE q.n > 9))::int"
        if form == 4:
            return f"(SELECT n FROM {self._call(self._sum_of_some(tables))} AS n)"
        return f"(SELECT {self._value(tables, depth)})"

    def text(self) -> str:
        table = self._table()
        return f"SELECT {table}.id, {self._value([table], self._rng.randint(1, DEPTH))} FROM t AS {table}"


def difference(pair: Pair, query: str, seed: int) -> str:
    statements = [f"SET orrery.execution_seed = {seed}; SET orrery.plan_seed = {seed}", query, READ_COUNTERS]
    answers = pair.run(statements)
    for ours, theirs in answers:
        if ours.error or ours.end or theirs.error or ours.rows != theirs.rows:
            pair.run([RESET_COUNTERS])
            return f"{ours.text()}\nPostgreSQL:\n{theirs.text()}"
    return "" if len(answers) == len(statements) else "a server has not answered"


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=50).parse_args()
    count = findings = 0
    with option.servers(chosen, "random_calls") as pair:
        for statement, both in zip(SETUP, pair.run(SETUP), strict=True):
            if failed := [one for one in both if one.error or one.end]:
                raise SystemExit(f"{statement}: {failed[0].text()}")
        for seed in chosen.seeds:
            rng = random.Random(seed)
            for _ in range(chosen.statements):
                query, execution_seed = Query(rng).text(), rng.choice((0, rng.randint(1, 10**9)))
                count += 1
                if finding := difference(pair, query, execution_seed):
                    findings += 1
                    print(f"-- seed {seed}, server's seeds {execution_seed}\n{query};\n{finding}\n", file=sys.stderr)
    summary = {"queries": count, "findings": findings}
    print(json.dumps(summary) if chosen.format == "json" else f"{count} queries, {findings} findings")
    return int(findings > 0)


if __name__ == "__main__":
    sys.exit(main())
