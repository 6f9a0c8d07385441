#!/usr/bin/python3
"""Random schema changes under objects that depend on what is changed, on two servers: after each change every dependent
object is read, written through and shown. Names come from a small pool, so that they collide and change places.

Manual: docs/tests/random_sql.md.
"""

import contextlib
import random
import sys
import time
from typing import NamedTuple

import options as option
import round_trips
from compare import difference
from known import Known
from pair import Pair

NAMES = ["a", "b", "c", "d", "e", "t", "u", "j"]  # of columns and attributes; the last ones are aliases as well
TABLES = ["t", "u", "s", "p", "q"]
LABELS = ["red", "green", "it's", "a b", "{x}"]
OURS = "(SELECT oid FROM pg_namespace WHERE nspname LIKE 'home%')"
CLEAN = ["ROLLBACK", "RESET ROLE", "DROP SCHEMA IF EXISTS home1, home2, home3 CASCADE", "DROP ROLE IF EXISTS reader"]
SETUP = [
    "CREATE ROLE reader",
    "CREATE SCHEMA home1",
    "CREATE SCHEMA home2",
    "GRANT USAGE ON SCHEMA home1, home2 TO reader",
    "SET search_path = home1, home2, home3",
    "CREATE TYPE tone AS ENUM ('red', 'green')",
    "CREATE TYPE pair AS (a int, b int, c tone)",
    "CREATE TABLE t (id int PRIMARY KEY, a int, b int, c int, v pair, w pair[])",
    "CREATE TABLE u (id int PRIMARY KEY, a int, d int, v pair, w pair[])",
    "CREATE TABLE s (id int PRIMARY KEY, b int, e int, v pair, w pair[])",
    "GRANT SELECT ON t, u, s TO reader",
    "CREATE EXTENSION citext",
    "CREATE EXTENSION hstore SCHEMA home2",
    "CREATE COLLATION home2.local (provider = icu, locale = 'de')",
]
SHOWN = [
    f"SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace IN {OURS} AND contype = 'c'",
    "SELECT indexname, indexdef FROM pg_indexes WHERE schemaname LIKE 'home%'",
    "SELECT c.relname, d.adnum, pg_get_expr(d.adbin, d.adrelid) FROM pg_attrdef d JOIN pg_class c ON c.oid = d.adrelid "
    f"WHERE c.relnamespace IN {OURS}",
    "SELECT policyname, qual FROM pg_policies WHERE schemaname LIKE 'home%'",
]


class Diverged(Exception):
    """PostgreSQL has refused to change a table whose row type a view uses, which OrreryDB can do."""


class Table(NamedTuple):
    name: str
    numbers: list[str]  # integer columns beside the key
    plain: list[str]  # those that are not generated


class World:
    """What PostgreSQL's catalog has now."""

    def __init__(self, pair: Pair, rng: random.Random) -> None:
        self.rng = rng
        relations = pair.ask(f"SELECT relname, relkind FROM pg_class WHERE relnamespace IN {OURS} ORDER BY oid")
        columns = pair.ask(
            "SELECT relname, attname, atttypid = 23, attgenerated = '', atttypid::regtype FROM pg_attribute "
            f"JOIN pg_class c ON c.oid = attrelid WHERE relnamespace IN {OURS} AND attnum > 0 AND NOT attisdropped "
            "AND attname <> 'id' ORDER BY c.oid, attnum"
        )
        self.tables = [
            Table(
                name,
                [c[1] for c in columns if c[0] == name and c[2] == "t"],
                [c[1] for c in columns if c[0] == name and c[2] == c[3] == "t"],
            )
            for name, kind in relations
            if kind == "r"
        ]
        self.views = [(name, kind) for name, kind in relations if kind in "vm"]
        self.with_x = {c[0] for c in columns if c[1] == "x" and (c[0], "v") in self.views}
        self.composite = next(name for name, kind in relations if kind == "c")
        self.attributes = [(c[1], c[2] == "t") for c in columns if c[0] == self.composite]
        self.labels = [
            row[0].replace("'", "''")
            for row in pair.ask(
                "SELECT enumlabel FROM pg_enum JOIN pg_type t ON t.oid = enumtypid "
                f"WHERE typnamespace IN {OURS} ORDER BY enumsortorder"
            )
        ]
        domains = pair.ask(f"SELECT typname FROM pg_type WHERE typnamespace IN {OURS} AND typtype = 'd' ORDER BY oid")
        self.domains = [row[0] for row in domains]

    def column(self, table: Table) -> str:
        return self.rng.choice(table.numbers or ["id"])

    def attribute(self) -> str:
        return self.rng.choice([name for name, is_number in self.attributes if is_number] or ["a"])

    def row(self, number: str) -> str:
        fields = [f"{number} + {i}" if is_number else f"'{self.rng.choice(self.labels)}'"
                  for i, (_, is_number) in enumerate(self.attributes)]
        return f"ROW({', '.join(fields)})::{self.composite}"

    def constant(self) -> str:
        fields = [str(self.rng.randrange(9)) if is_number else f'"{self.rng.choice(self.labels)}"'
                  for _, is_number in self.attributes]
        return f"'({','.join(fields)})'::{self.composite}"


def random_condition(w: World, number: str) -> str:
    """One that refers to an extension's objects or a collation, or that is stored in another form than written."""
    return w.rng.choice([
        f"('K' || {number}::text)::citext <> 'k7'",
        f"hstore('k', {number}::text) -> 'k' <> '7'",
        f"('ä' || {number}::text) COLLATE home2.local < 'z'",
        f"{number}::varchar NOT IN ('7', '8')",
        f"{number}::smallint NOT IN (7, 8)",
    ])


def random_query(w: World) -> str:
    rng = w.rng
    one, two, three = rng.sample(w.tables, 3)
    x, y, z = one.name, two.name, three.name
    a, b, c, field = w.column(one), w.column(two), w.column(three), w.attribute()
    common = rng.choice([name for name in one.numbers if name in two.numbers] or ["id"])
    join = rng.choice(["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"])
    left, right = f"(SELECT id AS k, {a} FROM {x}) l", f"{y} r (n)"
    return rng.choice([
        f"SELECT * FROM {x}",
        f"SELECT id, {a} AS x FROM {x} WHERE {w.column(one)} > 0",
        f"SELECT {x}.{a} AS x, {y}.{b} AS y FROM {x} {join} {y} ON {x}.id = {y}.id",
        f"SELECT {common} AS x, {y}.{b} AS y FROM {x} {join} {y} USING ({common})",
        f"SELECT id, {z}.{c} AS z FROM {x} {join} {y} USING (id) JOIN {z} USING (id)",
        f"SELECT {common} AS x, {z}.{c} AS z FROM {x} JOIN {y} USING ({common}), {z}",
        f"SELECT j.k, j.n FROM ({left} {join} {right} ON k = n) j",
        f"SELECT j.x, j.y FROM ({x} {join} {y} USING (id)) j (x, y)",
        f"SELECT j.{a} AS x FROM ({x} CROSS JOIN (VALUES (1)) one (n)) j",
        f"SELECT r.n, r.e AS x FROM {x} r (n, e)",
        f"SELECT ROW(j.*)::text AS x FROM {x} j",
        f"SELECT to_jsonb(j) - 'w' AS x FROM {x} j",
        f"SELECT to_jsonb(j) AS x FROM (SELECT id, {a} FROM {x}) j",
        f"SELECT id, (SELECT max({b}) FROM {y} WHERE {y}.id < {x}.{a}) AS x FROM {x}",
        f"WITH j AS (SELECT id, {a} FROM {x}) SELECT j.{a} AS x, {y}.{b} AS y FROM j JOIN {y} USING (id)",
        f"SELECT {a} AS x FROM {x} UNION ALL SELECT {b} FROM {y}",
        f"SELECT {a} AS x, count(*) AS n FROM {x} GROUP BY 1",
        f"SELECT j.x FROM {x}, LATERAL (SELECT {x}.{a} + {y}.{b} AS x FROM {y}) j",
        f"SELECT id, (v).{field} AS x FROM {x}",
        f"SELECT (v).* FROM {x}",
        f"SELECT j.{field} AS x, j.ordinality AS n FROM {x}, unnest({x}.w) WITH ORDINALITY j",
        f"SELECT {w.constant()} AS x",
        f"SELECT id FROM {x} WHERE {random_condition(w, a)}",
        f"SELECT j.{a} AS x FROM json_populate_record(NULL::{x}, '{{\"{a}\": 4}}') j",
        f"SELECT DISTINCT relname AS n FROM pg_class WHERE oid = ANY ('{{{x},{y}}}'::regclass[])",
        f"SELECT {w.row(a)} AS x FROM {x}",
    ])


def random_dependent(w: World, n: int) -> list[str]:
    rng = w.rng
    table, other = rng.sample(w.tables, 2)
    x, a, field = table.name, w.column(table), w.attribute()
    value = rng.choice([a, f"(v).{field}"])
    if rng.random() < 0.5:
        return [f"CREATE {rng.choice(['VIEW'] * 4 + ['MATERIALIZED VIEW'])} v{n} AS {random_query(w)}"]
    policy = [f"ALTER TABLE {x} ENABLE ROW LEVEL SECURITY"]
    subquery = f"EXISTS (SELECT 1 FROM {other.name} o WHERE o.{w.column(other)} > {x}.{a} + (o.v).{field})"
    return rng.choice([
        [f"ALTER TABLE {x} ADD CONSTRAINT k{n} CHECK ({value} <> {rng.randrange(20, 40)}) NOT VALID"],
        [f"ALTER TABLE {x} ADD CONSTRAINT k{n} CHECK ({random_condition(w, value)}) NOT VALID"],
        [f"CREATE INDEX i{n} ON {x} (({value} + 1))"],
        [f"CREATE INDEX i{n} ON {x} (({value}::text::citext)) WHERE {random_condition(w, a)}"],
        [f"CREATE INDEX i{n} ON {x} (id) WHERE {value} > 3"],
        [f"ALTER TABLE {x} ADD g{n} int GENERATED ALWAYS AS ({value} * 2) STORED"],
        [f"ALTER TABLE {x} ALTER v SET DEFAULT {w.constant()}"],
        [f"CREATE POLICY p{n} ON {x} USING ({value} % 2 = 0)", *policy],
        [f"CREATE POLICY p{n} ON {x} USING ({subquery})", *policy],
        [f"CREATE DOMAIN d{n} AS {w.composite} CHECK ((VALUE).{field} < 5)"],
    ])


def random_change(w: World) -> list[str]:
    rng = w.rng
    table = rng.choice(w.tables)
    x, a, new = table.name, w.column(table), rng.choice(NAMES)
    cascade = rng.choice(["", "", " CASCADE"])
    attribute, label = rng.choice(w.attributes)[0], rng.choice(w.labels)
    free_label = rng.choice([s for s in (s.replace("'", "''") for s in LABELS) if s not in w.labels] or ["more"])

    def swap(statement: str, one: str, two: str) -> list[str]:
        renames = [(one, "spare"), (two, one), ("spare", two)] if one != two else []
        return [statement.format(*names) for names in renames]

    changes = [
        [f"ALTER TABLE {x} ADD {new} int DEFAULT {rng.randrange(50, 60)}"],
        [f"ALTER TABLE {x} ADD {new} int"],
        [f"ALTER TABLE {x} RENAME TO {rng.choice(TABLES)}"],
        [f"ALTER TABLE {x} SET SCHEMA home2"],
        [f"ALTER TYPE {w.composite} RENAME ATTRIBUTE {attribute} TO {new}"],
        swap(f"ALTER TYPE {w.composite} RENAME ATTRIBUTE {{}} TO {{}}", attribute, rng.choice(w.attributes)[0]),
        [f"ALTER TYPE {w.composite} ADD ATTRIBUTE {new} int"],
        [f"ALTER TYPE {w.composite} RENAME TO {'couple' if w.composite == 'pair' else 'pair'}"],
        [f"ALTER TYPE tone RENAME VALUE '{label}' TO '{free_label}'"],
        [f"ALTER TYPE tone ADD VALUE '{free_label}' BEFORE '{label}'"],
        ["ALTER SCHEMA home1 RENAME TO home3"],
        ["ALTER EXTENSION citext SET SCHEMA home2"],
        ["CREATE COLLATION local (provider = icu, locale = 'sv')"],
    ]
    if len(w.attributes) > 2:
        changes.append([f"ALTER TYPE {w.composite} DROP ATTRIBUTE {attribute}{cascade}"])
    if table.numbers:
        changes += 2 * [
            [f"ALTER TABLE {x} RENAME {a} TO {new}"],
            swap(f"ALTER TABLE {x} RENAME {{}} TO {{}}", a, w.column(table)),
            [f"ALTER TABLE {x} DROP {a}{cascade}"],
        ]
    return rng.choice(changes)


def uses(w: World, n: int) -> list[str]:
    """A write to every table and through every view, and a read of everything."""
    rng = w.rng
    out = []
    for table in w.tables:
        names = "".join(f", {name}" for name in table.plain)
        numbers = "".join(f", {rng.randrange(1, 30)}" for _ in table.plain)
        value = rng.choice(["DEFAULT", w.row(str(rng.randrange(30)))])
        out.append(f"INSERT INTO {table.name} (id, v, w{names}) VALUES ({n}, {value}, ARRAY[{w.row('1')}]{numbers})")
        out += [f"SELECT * FROM {table.name}", "SET ROLE reader", f"SELECT id FROM {table.name}", "RESET ROLE"]
    for name, kind in w.views:
        out.append(f"REFRESH MATERIALIZED VIEW {name}" if kind == "m" else f"DELETE FROM {name} WHERE false")
        out += [f"SELECT * FROM {name}", f"SELECT pg_get_viewdef('{name}'::regclass)"]
        if name in w.with_x:
            out += ["BEGIN", f"UPDATE {name} SET x = x RETURNING *", "ROLLBACK"]
    out += [f"SELECT ({w.row(str(rng.randrange(6)))})::{domain}" for domain in w.domains]
    return out + SHOWN


def run_seed(pair: Pair, known: Known, seed: int, steps: int) -> bool:
    """False after the first difference, which is printed with the statements that led to it."""
    rng = random.Random(seed)
    history: list[str] = []

    def same(statements: list[str]) -> bool:
        answers = pair.run(statements)
        for statement, (ours, theirs) in zip(statements, answers):
            for one in (ours, theirs):  # the order in which dependent objects are listed is not promised
                if one.error.get("C") == "2BP01":
                    one.error["D"] = "\n".join(sorted(one.error.get("D", "").split("\n")))
            if "uses its row type" in theirs.error.get("M", "") and not ours.error:
                raise Diverged
            ours, theirs = ours._replace(notices=()), theirs._replace(notices=())
            kind = difference(statement, ours, theirs, False)
            texts = {"kind": kind, "look": "", "statement": statement, "ours": ours.text(), "theirs": theirs.text()}
            if kind and not any(entry.matches(texts) for entry in known.entries):
                print(f"-- seed {seed}: {kind}", *(f"{s};" for s in history), f"{statement};", sep="\n")
                print(f"-- ours:\n{ours.text()}\n-- PostgreSQL:\n{theirs.text()}\n", flush=True)
                return False
            if not theirs.error and statement.startswith(("CREATE", "ALTER", "INSERT", "GRANT", "SET s")):
                history.append(statement)
        return len(answers) == len(statements)

    pair.run(CLEAN)
    if not same(SETUP):
        return False
    for step in range(steps):
        for i in range(8 if step == 0 else 1):
            if not same(random_dependent(World(pair, rng), 10 * step + i)):
                return False
        if step > 0 and not same(random_change(World(pair, rng))):
            return False
        if not same(uses(World(pair, rng), step + 1)):
            return False
    fault = pair.explain(uses(World(pair, rng), steps + 1)) or round_trips.dump_difference(*pair.urls)
    if not fault and pair.cluster:
        fault = round_trips.backup_difference(pair.cluster, f"backup{seed}")
    if fault:
        print(f"-- seed {seed}", *(f"{s};" for s in history), fault, sep="\n", flush=True)
    return not fault


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=10).parse_args()
    known = Known(chosen.known)
    failed = []
    with option.servers(chosen, "random_definitions") as pair:
        begin = time.monotonic()
        for count, seed in enumerate(chosen.seeds, 1):
            with contextlib.suppress(Diverged):
                if not run_seed(pair, known, seed, chosen.statements):
                    failed.append(seed)
            if chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        pair.run(CLEAN)
        print(f"{count} seeds, {pair.statements} statements; seeds with a difference: {failed or 'none'}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
