#!/usr/bin/python3
"""Changes and queries under an execution seed, over odd names, domains, collations, casts, rules and large values.

A second path through the server most easily forgets one of these. See docs/tests/random_sql.md.
"""

import random
import sys
import time
from typing import NamedTuple

import options as option
from pair import Pair

NAMES = ['"a.b"', '"t.id"', '"select"', '"x""y"', '"Mixed Case"', '"it\'s"', '"a.*"', '"1"', '"user"', "plain", '"ä."']
CLEAN = ["ROLLBACK", "RESET ALL", "DROP SCHEMA IF EXISTS paths CASCADE"]
SETUP = [
    "CREATE SCHEMA paths",
    "SET search_path = paths",
    "CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
    "CREATE TYPE pair AS (n int, s text)",
    "CREATE FUNCTION up(pair) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT ($1).n'",
    "CREATE FUNCTION down(pair) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 9 - ($1).n'",
    "CREATE CAST (pair AS int) WITH FUNCTION up(pair)",
]
WORDS = ["'ann'", "'Ann'", "'ANN'", "'bobby'", "'Bobby'", "'c'", "''"]
LARGE = "repeat('large', 7000)"


class Kind(NamedTuple):
    type: str
    value: str  # computed from a string {s} and a number {n}
    number: str  # an immutable integer, computed from the column {c}
    part: str = ""  # an assignment to a part of the column


KINDS = [
    Kind("text", "{s}", "length({c})"),
    Kind("text COLLATE ci", "{s}", "length({c})"),
    Kind("varchar COLLATE ci", "{s}", "({c} = 'ann')::int"),
    Kind("bytea", "({s})::bytea", "length({c})"),
    Kind("text[]", "ARRAY[{s}, 'z']", "length({c}[1])", "{c}[2] = 'part'"),
    Kind("text[] COLLATE ci", "ARRAY[{s}]", "length({c}[1])"),
    Kind("jsonb", "jsonb_build_object('s', {s})", "length({c} ->> 's')", "{c}['part'] = '1'"),
    Kind("pair", "ROW({n}, {s})::pair", "{c}::int", "{c}.n = 4"),
    Kind("int", "{n}", "{c}"),
]


class Script:
    """The statements of one seed. None of them depends on the order of rows."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.table, self.log, self.generated, *names = rng.sample(NAMES, 7)
        self.columns = dict(zip(names, rng.sample(KINDS, len(names))))
        self.listed = ", ".join(self.columns)
        self.next_id = 1
        self.shape = self.by_key()

    def pick(self, *choices: str) -> str:
        return self.rng.choice(choices)

    def column(self) -> str:
        return self.pick(*self.columns)

    def value(self, column: str) -> str:
        string = LARGE if self.rng.random() < 0.08 else self.pick(*WORDS)
        value = self.columns[column].value.format(s=f"{string}::text", n=self.rng.randrange(9))
        return "NULL" if self.rng.random() < 0.1 else value

    def number(self, row: str = "") -> str:
        column = self.column()
        return self.columns[column].number.format(c=row + column)

    def condition(self, row: str = "") -> str:
        return self.pick(f"{row}id % 3 = {self.rng.randrange(3)}", f"{row}id = {self.rng.randrange(self.next_id)}",
                         f"{self.number(row)} {self.pick('<', '=', '>')} {self.rng.randrange(6)}")

    def assignment(self) -> str:
        column = self.column()
        whole = f"{column} = {self.value(column)}"
        return self.pick(whole, self.columns[column].part.format(c=column) or whole)

    def insert(self, count: int, overlap: int = 0) -> str:
        ids = range(self.next_id - overlap, self.next_id + count)
        self.next_id += count
        rows = ", ".join(f"({key}, {', '.join(map(self.value, self.columns))})" for key in ids)
        return f"INSERT INTO {self.table} (id, {self.listed}) VALUES {rows}"

    def setup(self) -> list[str]:
        out = [f"CREATE DOMAIN d{i} AS {kind.type}" for i, kind in enumerate(self.columns.values())]
        columns = ", ".join(f"{name} {self.pick(kind.type, kind.type, f'd{i}')}"
                            for i, (name, kind) in enumerate(self.columns.items()))
        partitioning = self.pick("", "", "", "PARTITION BY RANGE (id)")
        out.append(f"CREATE TABLE {self.table} (id int PRIMARY KEY, {columns}, "
                   f"{self.generated} int GENERATED ALWAYS AS ({self.pick('id', self.number())}) STORED) "
                   + partitioning)
        if partitioning:
            out += [f"CREATE TABLE low PARTITION OF {self.table} FOR VALUES FROM (0) TO (9)",
                    f"CREATE TABLE rest PARTITION OF {self.table} DEFAULT"]
        return [*out, f"CREATE TABLE {self.log} (LIKE {self.table})", self.insert(14),
                f"CREATE VIEW shown AS SELECT *, {self.number()} AS n FROM {self.table} WHERE {self.condition()}"]

    def definition(self) -> str:
        table = self.table
        event, row = self.rng.choice([("INSERT", "new."), ("UPDATE", "new."), ("UPDATE", "old."), ("DELETE", "old.")])
        rule = f"CREATE OR REPLACE RULE r AS ON {event} TO {table} {self.pick('', f'WHERE {self.condition(row)}')} DO"
        copy = f"INSERT INTO {self.log} VALUES ({self.pick(row + '*', row + '*', '0')})"
        return self.pick(
            f"{rule} ALSO {copy}", f"{rule} INSTEAD {copy}", f"{rule} INSTEAD NOTHING",
            *2 * [f"DROP RULE IF EXISTS r ON {table}"],
            f"CREATE INDEX ON {table} (({self.number()})) {self.pick('', f'WHERE {self.condition()}')}",
            f"ALTER TABLE {table} ADD CHECK ({self.number()} <> 8)",
            f"DROP CAST (pair AS int); CREATE CAST (pair AS int) WITH FUNCTION {self.pick('up', 'down')}(pair)")

    def by_key(self) -> str:
        """The beginning of a statement that is repeated with other keys, so that its plan is shared."""
        guard = self.pick("true", "(1 = 1 OR 1 / 0 = 1)", "CASE WHEN (0 = 0) THEN true ELSE 1 / 0 = 1 END")
        return self.pick(f"SELECT {self.number()} FROM {self.table}", f"UPDATE {self.table} SET {self.assignment()}",
                         f"DELETE FROM {self.table}") + f" WHERE {guard} AND id = "

    def change(self) -> str:
        table, target = self.table, self.pick(self.table, self.table, "shown")
        returning = self.pick("", "", f"RETURNING id, {self.number()}")
        return self.pick(
            self.insert(self.rng.choice((1, 5))), self.shape + str(self.rng.randrange(20)),
            f"{self.insert(1, 9)} ON CONFLICT (id) DO UPDATE SET {self.assignment()}",
            f"UPDATE {target} SET {self.assignment()} WHERE {self.pick('true', self.condition())} {returning}",
            f"UPDATE {table} SET id = -id WHERE id > 0 AND {self.condition()}",
            f"DELETE FROM {target} WHERE {self.condition()} {returning}",
            f"WITH d AS (DELETE FROM {self.log} WHERE {self.condition()} RETURNING *) SELECT {self.number()} FROM d",
            f"MERGE INTO {table} USING generate_series(1, 30) g ON g = id WHEN MATCHED AND {self.condition()} "
            f"THEN DELETE WHEN MATCHED THEN UPDATE SET {self.assignment()}")

    def query(self) -> str:
        table, c = self.table, self.column()
        others = f"SELECT {c} FROM {self.pick(table, self.log)} WHERE {self.condition()}"
        return self.pick(
            f"SELECT id, count(*) OVER (PARTITION BY {c}), rank() OVER (ORDER BY {c}) FROM {table}",
            f"SELECT id, row_number() OVER (PARTITION BY {c} ORDER BY id) FROM {table}",
            f"SELECT min(id), count(DISTINCT {self.column()}) FROM {table} GROUP BY {c}",
            f"SELECT id, rank() OVER (ORDER BY ({c}, 1)), count(*) OVER (PARTITION BY ROW({c})) FROM {table}",
            f"SELECT count(DISTINCT ({c}, id % 2)) FROM {table}",
            f"SELECT DISTINCT ON ({c}) id FROM {table} ORDER BY {c}, id",
            f"SELECT id FROM {table} WHERE {c} {self.pick('IN', 'NOT IN', '<> ALL', '> ALL')} ({others})",
            f"SELECT a.id, b.id FROM {table} a {self.pick('', 'LEFT', 'FULL')} JOIN shown b USING ({c})",
            f"SELECT count(*) FROM (SELECT {c} FROM {table} {self.pick('UNION', 'EXCEPT', 'INTERSECT')} {others}) s",
            f"SELECT id, (SELECT count(*) FROM {table} b WHERE b.{c} = a.{c}) FROM {table} a",
            f"SELECT id, n FROM shown WHERE {self.condition()}")

    def step(self) -> list[str]:
        contents = f"SELECT id, md5(r::text) FROM (TABLE {self.table} UNION ALL TABLE {self.log}) r"
        out = [self.definition()] if self.rng.random() < 0.3 else []
        if self.rng.random() < 0.2:
            return [*out, "BEGIN", self.change(), self.change(), self.query(), self.pick("COMMIT", "ROLLBACK"),
                    contents]
        return [*out, self.change(), contents, self.query()]


def run_seed(pair: Pair, seed: int, steps: int) -> bool:
    """False after the first difference, which is printed with the statements that led to it."""
    script = Script(random.Random(seed))
    texts = [*SETUP, f"SET orrery.execution_seed = {seed}", f"SET orrery.result_cache = {seed % 5 == 0}",
             "SET orrery_test.seeded_storage = on", *script.setup()]
    setup_count = len(texts)
    for _ in range(steps):
        texts += script.step()
    pair.run(CLEAN)
    for i, (ours, theirs) in enumerate(pair.run(texts)):
        is_same = ours.error.get("C") == theirs.error.get("C") and (
            i >= setup_count if ours.error else sorted(ours.rows) == sorted(theirs.rows) and ours.tag == theirs.tag)
        if ours.end or theirs.end or not is_same:
            print(f"-- seed {seed}", *(f"{text};" for text in texts[:i] if not text.startswith("SELECT")), sep="\n")
            print(f"{texts[i]};\n-- ours:\n{ours.text()}\n-- PostgreSQL:\n{theirs.text()}\n", flush=True)
            return False
    faults = pair.run(["TABLE orrery.index_faults"])[0][0]
    if faults.rows or faults.error:
        print(f"-- seed {seed}: index faults\n{faults.text()}", flush=True)
    return not faults.rows and not faults.error


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=25).parse_args()
    failed = []
    with option.servers(chosen, "random_paths") as pair:
        begin = time.monotonic()
        for seed in chosen.seeds:
            if not run_seed(pair, seed, chosen.statements):
                failed.append(seed)
            if pair.over or chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        pair.run(CLEAN)
        print(f"{pair.statements} statements; seeds with a difference: {failed or 'none'}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
