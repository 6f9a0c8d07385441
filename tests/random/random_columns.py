#!/usr/bin/python3
"""Reports over changing tables, with forced batches, spills, files and shuffles, against PostgreSQL 15.

The values lie where the typed kernels change their representation or give up. See docs/tests/random_sql.md.
"""

import json
import random
import sys
import time

import options as option

COLUMNS = {
    "i": ("int", "0 1 2 3 -1 7 7 500", "2147483647 -2147483648"),
    "b": ("bigint", "0 1 2 3 -5 70000 5000000000", "9223372036854775807 -9223372036854775808"),
    "p": ("numeric(20,2)", "0 1 2.5 -0.01 10000 99.99", "90000000000000000.01 NaN"),
    "n": ("numeric", "0 0.00 1 1.0 2.50 -3.125 0.00001 120000", "1e30 1e-20 Infinity 999999999999999.999"),
    "f": ("float8", "0 1 -2.5 0.25 1024", "NaN Infinity"),
    "d": ("date", "1999-12-31 2000-01-01 2024-02-29 2024-12-31 1900-12-31 2101-01-01", "infinity 0044-03-15BC"),
    "t": ("text", "a b ab B a-string-of-more-than-sixteen-bytes", "ä %"),
    "s": ("timestamptz", "1999-12-31T23:59:59.999999Z 2024-03-10T06:59Z 2024-03-10T07:00Z 2021-01-03T22:10Z "
          "2024-11-03T05:30Z 2024-11-03T06:30Z 2018-11-04T03:00Z 1883-11-18T12:00Z", "-infinity 0900-01-01T00:00Z"),
    "j": ("jsonb", '{"a":"b","c":{"a":1.50}} {"a":7,"c":{"a":"ä"}} {"a":null,"c":[1]} '
          '{"a":true} ["a"] {"a":"7"}', "7"),
    "m": ("mood", "sad fine glad", "sad"),
}
TABLES = ("x", "y")
FRAMES = ("", "ROWS BETWEEN 3 PRECEDING AND 1 FOLLOWING", "ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING",
          "RANGE BETWEEN 9 PRECEDING AND 4 FOLLOWING EXCLUDE TIES", "GROUPS 2 PRECEDING",
          "ROWS BETWEEN 4 PRECEDING AND 2 PRECEDING", "ROWS BETWEEN 2 FOLLOWING AND 1 FOLLOWING")
ZONES = ("UTC", "America/New_York", "America/Sao_Paulo", "Asia/Kathmandu")
PATTERNS = ("a%", "%b", "a%s%s", "_", "ä")
UNITS = ("minute", "hour", "day", "week", "month", "quarter", "YEAR", "century")


class Reports:
    def __init__(self, rng):
        self.rng, self.aliases = rng, "x"
        self.extremes = rng.choice((0, 0, 0.03))

    def pick(self, *choices):
        choice = self.rng.choice(choices)
        return choice() if callable(choice) else choice

    def literal(self, column):
        kind, usual, extreme = COLUMNS[column]
        value = self.pick(*(extreme if self.rng.random() < self.extremes else usual).split())
        return f"NULL::{kind}" if self.rng.random() < 0.1 else f"'{value}'::{kind}"

    def insert(self, table, count):
        rows = (f"({key}, {', '.join(map(self.literal, COLUMNS))})" for key in self.rng.sample(range(300), count))
        return f"INSERT INTO {table} VALUES {', '.join(rows)} ON CONFLICT DO NOTHING"

    def setup(self):
        columns = ", ".join(f"{name} {kind}" for name, (kind, *_) in COLUMNS.items())
        return ["DROP TABLE IF EXISTS x, y", "DROP TYPE IF EXISTS mood", "CREATE TYPE mood AS ENUM ('sad', 'glad')",
                "ALTER TYPE mood ADD VALUE 'fine' BEFORE 'glad'",
                *(f"CREATE TABLE {table} (id int PRIMARY KEY, {columns})" for table in TABLES),
                "CREATE INDEX ON x (i, p)", self.insert("x", 150), self.insert("y", self.pick(4, 40))]

    def change(self):
        table, column = self.pick(*TABLES), self.pick(*COLUMNS)
        some = f"id % 23 = {self.rng.randrange(23)}"
        return self.pick(self.insert(table, 5), f"DELETE FROM {table} WHERE {some}",
                         f"UPDATE {table} SET {column} = {self.literal(column)} WHERE {some}")

    def schema_change(self):
        table, column = self.pick(*TABLES), self.pick(*"ibdts")
        kind = COLUMNS[column][0]
        filled = f"coalesce({column}, {self.literal(column)})"
        return self.pick(f"ALTER TABLE {table} ALTER {column} TYPE {kind} USING {filled}",
                         f"ALTER TABLE {table} DROP m; ALTER TABLE {table} ADD m mood DEFAULT {self.literal('m')}",
                         f"TRUNCATE {table}; {self.insert(table, 60)}")

    def column(self, names):
        return f"{self.pick(*self.aliases)}.{self.pick(*names)}"

    def number(self, depth=2):
        if depth == 0 or self.rng.random() < 0.3:
            return self.pick(self.column("ibpn"), self.column("ipn"), self.literal(self.pick(*"in")))
        a, b = self.number(depth - 1), self.number(depth - 1)
        return self.pick(f"({a} {self.pick(*'+-*')} {b})", f"({a} + {b})", f"coalesce({a}, {b})", f"abs({a})",
                         f"({a} {self.pick(*'/%')} nullif({b}, 0))", f"extract(year FROM {self.column('d')})",
                         lambda: f"CASE WHEN {self.condition(depth - 1)} THEN {a} ELSE {b} END")

    def time(self):
        value = self.pick(self.column("s"), self.column("sd"), f"{self.column('sd')}::timestamp")
        return self.pick(value, f"date_trunc('{self.pick(*UNITS)}', {value})", f"{value}::date",
                         f"({value} {self.pick(*'+-')} interval '{self.pick('90 min', '3 days', '1 mon')}')")

    def text(self):
        value = self.pick(self.column("t"), f"({self.column('j')} ->> 'a')", f"({self.column('j')} -> 'c' ->> 'a')")
        return self.pick(value, f"left({value}, {self.pick(-1, 0, 1, 20)})",
                         f"substr({value}, {self.pick(0, 1, 2)}{self.pick('', ', 1', ', 30')})",
                         lambda: f"CASE WHEN {self.condition(0)} THEN 'a' WHEN {self.condition(0)} THEN 'b' END")

    def computed(self):
        field = self.pick(*UNITS[2:], "dow", "isodow", "doy", "epoch")
        return self.pick(self.time, self.text, lambda: f"length({self.text()})", f"{self.column('j')} -> 'c'",
                         f"extract({field} FROM {self.time()})",
                         f"date_part('{self.pick(*UNITS)}', {self.column('s')})")

    def window(self):
        """Peers have no order, so frames of rows are sorted by the unique key too."""
        order = "".join(f"{self.column('ibpnfdts')} {self.pick('', 'DESC', 'NULLS FIRST')}, "
                        for _ in range(self.pick(0, 1, 3)))
        partition = self.pick("", "PARTITION BY i", f"PARTITION BY {self.column('bntd')}, {self.column('ifs')}")
        calls = [f"{self.pick('sum', 'avg', 'count')}({self.pick('i', 'b', 'p', 'i + 1::int8')})", "count(*)",
                 f"{self.pick('min', 'max')}({self.column('ibpd')}) FILTER (WHERE i > 0)", "rank()", "dense_rank()",
                 "percent_rank()", "cume_dist()"]
        if order and self.rng.random() < 0.4:
            frame = self.pick("", "RANGE BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING")
            clause = f"{partition} ORDER BY {order[:-2]} {frame}"
        else:
            clause = f"{partition} ORDER BY {order} id {self.pick(*FRAMES[:3], *FRAMES[4:])}"
            calls += ["row_number()", "lag(t, 2, 'none')", "lead(n)", "first_value(d)", "last_value(t)"]
        columns = ", ".join(f"{call} OVER w AS c{i}" for i, call in enumerate(self.rng.sample(calls, 2)))
        rows = f"SELECT id, {columns} FROM x WHERE {self.pick('true', self.condition)} WINDOW w AS ({clause})"
        return self.pick(rows, f"SELECT count(c0), sum(id) FROM ({rows}) s WHERE c1 IS NOT NULL")

    def common(self):
        key = self.pick(*"ibpdt")
        both = " UNION ALL ".join(f"SELECT {key} AS k, p, {self.pick('i', 'id')} % 2 AS h FROM {one}" for one in TABLES)
        return (f"WITH c AS (SELECT k, h, sum(p) AS s FROM ({both}) u GROUP BY k, h) "
                f"SELECT a.k, a.s - b.s, (SELECT count(*) FROM c) FROM c a {self.pick('', 'LEFT', 'FULL')} JOIN c b "
                "ON a.k = b.k AND a.h < b.h")

    def correlated(self):
        """Conditions with subqueries, which the planner may test before or after the join."""
        def test(alias):
            rows = f"FROM x z WHERE z.i = {alias}.{self.pick('i', 'b')} AND z.id < {alias}.id"
            return self.pick(f"{alias}.p < (SELECT avg(z.p) {rows})", f"({alias}.t = 'a' OR EXISTS (SELECT {rows}))")

        left = f"(SELECT * FROM x WHERE {test('x')}) x"
        right = f"FROM y WHERE {test('y')} AND {self.pick('true', 'y.b IN (SELECT i FROM x)')}"
        return self.pick(
            f"SELECT x.id, y.id FROM {left} {self.pick('', 'LEFT', 'FULL')} JOIN (SELECT * {right}) y ON x.t = y.t",
            f"SELECT x.id, y.id FROM x {self.pick('', 'LEFT')} JOIN y ON x.d = y.d AND {test('y')} WHERE {test('x')}",
            f"SELECT id FROM {left} WHERE {self.pick('', 'NOT')} EXISTS (SELECT {right} AND y.d = x.d)",
            f"SELECT id FROM {left} WHERE n IN (SELECT p {right})")

    def condition(self, depth=1):
        name, compare = self.pick(*COLUMNS), self.pick("=", "<>", "<", "<=", ">", ">=")
        if depth > 0 and self.rng.random() < 0.4:
            return f"({self.condition(depth - 1)} {self.pick('AND', 'OR', 'OR NOT')} {self.condition(depth - 1)})"
        return self.pick(f"{self.column(name)} {compare} {self.pick(self.literal(name), self.column(name))}",
                         f"{self.column(name)} IN ({self.literal(name)}, {self.literal(name)})",
                         f"{self.column(name)} IS NOT NULL", f"{self.column('t')} LIKE '%b%'",
                         lambda: f"{self.text()} {self.pick('', 'NOT')} LIKE '{self.pick(*PATTERNS)}'",
                         f"{self.column(['id'])} {compare} {self.rng.randrange(300)}",
                         f"{self.column('d')} + 1 {compare} timestamp '2000-01-01 12:00'",
                         lambda: f"{self.number(depth)} {compare} {self.number(0)}")

    def source(self):
        self.aliases = "xy"
        pairs = self.rng.sample([*zip(COLUMNS, COLUMNS), ("i", "b"), ("p", "n"), ("id", "id")], self.pick(1, 1, 2))
        on = " AND ".join([*(f"x.{a} = y.{b}" for a, b in pairs), self.pick("true", self.condition)])
        if self.rng.random() < 0.5:
            kind = self.pick("", "LEFT", "RIGHT", "FULL")
            return f"x {kind} JOIN y ON {on} WHERE {self.pick('true', self.condition)}"
        self.aliases = "x"
        exists = f"{self.pick('', 'NOT')} EXISTS (SELECT FROM y WHERE {on})"
        return "x WHERE " + self.pick("true", self.condition, exists)

    def aggregate(self):
        call = self.pick("count(*)", f"{self.pick('sum', 'sum', 'avg', 'count', 'var_pop')}({self.number()})",
                         f"{self.pick('min', 'max')}({self.column('ibpfdt')})", f"avg({self.column('f')} * 2 + 1)",
                         f"{self.pick('count', 'sum')}(DISTINCT {self.column('ibp')})", f"bool_or({self.condition()})")
        return call + self.pick("", "", f" FILTER (WHERE {self.condition()})")

    def query(self):
        self.aliases = "x"
        if self.rng.random() < 0.25:
            return self.pick(self.window, self.window, self.common)
        source = self.source()
        keys = ", ".join(self.column([*"ibpfdtm", "id"]) for _ in range(self.pick(1, 1, 2, 3)))
        calls = ", ".join(self.aggregate() for _ in range(self.pick(1, 2, 4)))
        ids = ", ".join(f"{alias}.id" for alias in self.aliases)
        return self.pick(
            f"SELECT {calls} FROM {source}", f"SELECT {keys}, {calls} FROM {source} GROUP BY {keys} ORDER BY {keys}",
            f"SELECT {self.computed()}, {self.computed()}, count(*) FROM {source} GROUP BY 1, 2",
            f"SELECT count(*), max(n) FROM (SELECT count(*) n FROM {source} GROUP BY {keys} HAVING count(*) > 1) g",
            f"SELECT {keys}, {ids} FROM {source} ORDER BY {keys} {self.pick('', 'DESC', 'NULLS FIRST')}, {ids}",
            f"SELECT {keys}, {calls} FROM {source} GROUP BY {self.pick('CUBE', 'ROLLUP')} ({keys})",
            f"SELECT {ids}, {self.number()} FROM {source} ORDER BY {self.pick('', keys + ' DESC,')} {ids} "
            f"LIMIT {self.pick(1, 3, 999)}",
            f"SELECT {keys} FROM {source} {self.pick('UNION', 'EXCEPT ALL', 'INTERSECT')} "
            f"SELECT {keys} FROM {source} AND {self.condition()}",
            f"SELECT id, sum(p) OVER w, rank() OVER w, lag(t, 5) OVER w FROM x WINDOW w AS "
            f"({self.pick('', 'PARTITION BY i')} ORDER BY id {self.pick(*FRAMES)})")


def differs(text, ours, theirs):
    """Whether a row overflows before another condition drops it depends on the plan."""
    if ours.end or theirs.end:
        return True
    if ours.error or theirs.error:
        may_be_skipped = " x WHERE true" not in text or "LIMIT" in text or " AND " in text
        states = {one.error.get("C") for one in (ours, theirs)}
        return not states <= ({"22003", None} if may_be_skipped else {"22003"})
    is_ordered = "ORDER BY" in text and "WINDOW" not in text
    return ours.rows != theirs.rows if is_ordered else sorted(ours.rows) != sorted(theirs.rows)


def main():
    chosen = option.parser(__doc__, statements=80).parse_args()
    count = findings = 0
    with option.servers(chosen, "random_columns") as pair:
        begin = time.monotonic()
        for seed in chosen.seeds:
            reports = Reports(random.Random(seed))
            setup = reports.setup()
            answers = pair.run(setup)
            if pair.splits:
                pair.splits.make(pair.connections[0], list(TABLES), reports.rng)
            texts = [f"SET orrery.execution_seed = {seed}; SET orrery.result_cache = {seed % 5 == 0}",
                     f"SET TimeZone = '{reports.pick(*ZONES)}'"]
            while len(texts) < chosen.statements:
                query, change = reports.query(), reports.change()
                texts += reports.pick([query], [query], [query], [query, query, change, query],
                                      [f"BEGIN; {change}", query, "ROLLBACK", query])
                if reports.rng.random() < 0.04:
                    texts += [reports.schema_change(), query]
            for _ in range(chosen.statements // 8):
                texts += [f"SET orrery.plan_seed = {reports.rng.randrange(10**9)}", reports.correlated()]
            texts.append("RESET orrery.plan_seed")
            for text, (ours, theirs) in zip(setup + texts, answers + pair.run(texts)):
                count += 1
                if differs(text, ours, theirs):
                    findings += 1
                    print(f"-- seed {seed}\n{text};\n{ours.text()}\nPostgreSQL:\n{theirs.text()}\n", file=sys.stderr)
                    break
            if seed % 100 == 0:
                print(f"seed {seed}: {count} statements, {findings} findings", file=sys.stderr, flush=True)
            if pair.over or chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
    summary = {"statements": count, "findings": findings}
    print(json.dumps(summary) if chosen.format == "json" else f"{count} statements, {findings} findings")
    return int(findings > 0)


if __name__ == "__main__":
    sys.exit(main())
