#!/usr/bin/python3
"""Statements are sent as drivers send them: literals become parameters without a type, results are binary, and a
prepared statement runs again after its tables, types, cursors or search path have changed.

Manual: docs/tests/random_sql.md.
"""

import random
import re
import struct
import sys
import time
from typing import NamedTuple

import client
import options as option
from compare import OWN_TYPES, TIMEOUT, Answer, answer, difference, signature
from findings import Findings
from grammar.blocks import World, random_blocks
from grammar.calls import CATALOG, Call, read_catalog
from grammar.schema import random_tables, setup
from pair import EXPLAINABLE, Pair, Statement

# The first group matches what must stay: names, and the positions and modifiers that only look like literals.
TOKENS = re.compile(r"""("[^"]*"|(?:\w+|[a-z]\w* |INTERVAL |DATE )'(?:[^']|'')*'|(?:ORDER|GROUP) BY [\dA-Z ,]*"""
                    r"|(?:CASE|DISTINCT) \d[\d.e]*"  # PostgreSQL takes such a parameter for text
                    r"|(?:char|varchar|numeric|bit|varbit|time\w*|interval)\([-\d, ]+\)|[A-Za-z_]\w*)"
                    r"|'((?:[^']|'')*)'|(\d[\d.e]*)")
SCHEMA = """CREATE SCHEMA {s}; CREATE DOMAIN {s}.code AS varchar(3); CREATE TYPE {s}.mood AS ENUM ('low', 'high');
CREATE TYPE {s}.span AS (since int, source regclass); CREATE TABLE {s}.items (n int, v {type}, c {s}.code, m {s}.mood);
INSERT INTO {s}.items VALUES (1, '1', '{s}', 'low'); CREATE VIEW {s}.names AS SELECT c FROM {s}.items;
CREATE FUNCTION {s}.f(int) RETURNS {type} RETURN $1"""
PARTS = {
    "type": ["int", "bigint", "numeric", "numeric(8, 2)", "text", "varchar(9)", "float8"],
    "number": ["1", "2", "7", "5000000000", "1.5"],
    "code": ["'a'", "'abc'", "'abcd'", "'ab    '"],
    "mood": ["'low'", "'high'", "'calm'"],
    "list": ["1", "5000000000", "date '2024-05-06'", "'hello'::text", "1, 2", "n FROM items ORDER BY n"],
    "with": ["", "", "WITH w AS MATERIALIZED (SELECT)", "WITH RECURSIVE w (i) AS (SELECT true UNION TABLE w)"],
    "distinct": ["", "", "DISTINCT ON (random())"],
    "tail": ["", "LIMIT 1", "OFFSET 0", "ORDER BY random()", "FROM items LIMIT 1 FOR UPDATE", "UNION ALL SELECT 3, 4"],
    "s": ["one", "two"],
}
PREPARED = [
    "FETCH ALL c", "FETCH 1 c", "SELECT * FROM items", "TABLE names", "SELECT f({number})",
    "SELECT v FROM items WHERE n = {number}", "SELECT n FROM items WHERE v = '{number}'",
    "SELECT n FROM items WHERE n IN ({number}, 3) OR n = ANY ('{{1,2}}')", "SELECT m FROM items WHERE m >= {mood}",
    "{with} INSERT INTO items (n, v) SELECT {distinct} {number}, {number} {tail} RETURNING n, v",
    "INSERT INTO items (n, v) {with} SELECT {distinct} {number}, {number} {tail}",
    "INSERT INTO items (c, m) VALUES ({code}::code, {mood}) RETURNING *", "SELECT {code}::code, {code}::varchar(3)",
    "INSERT INTO items (n, c) VALUES ({number}, {code}), (2, 'b') RETURNING c", "SELECT ARRAY[{code}]::code[]::text",
    "UPDATE items SET (v, c) = ({number}, {code}) WHERE n < 2 RETURNING v, c", "DELETE FROM items WHERE c = {code}",
    "MERGE INTO items USING (SELECT) s ON n = 7 WHEN NOT MATCHED THEN INSERT (n, c) VALUES ({number}, {code})",
    "SELECT '-Infinity'::numeric", "SELECT n FROM items WHERE {number} BETWEEN v AND n",
    # Not the temporary table: after it is dropped, PostgreSQL keeps its OID in a composite constant.
    "SELECT ('(1,{s}.items)'::span).source::text", "SELECT 'postgres=r/postgres'::aclitem::text",
    "SELECT coalesce(n, {number}), CASE WHEN n > 1 THEN c ELSE {code} END FROM items",
]
CHANGES = [
    "SET search_path = {s}", "CLOSE ALL", *["CLOSE ALL; DECLARE c CURSOR WITH HOLD FOR SELECT {list}"] * 3,
    "ALTER TABLE items ADD extra {type}", "ALTER TABLE items DROP extra", "ALTER TYPE mood ADD VALUE 'calm'",
    "ALTER TABLE items ALTER v TYPE {type} USING NULL", "ALTER DOMAIN code ADD CHECK (VALUE <> 'a') NOT VALID",
    "DROP FUNCTION f; CREATE FUNCTION f(int) RETURNS {type} RETURN $1 + 1", "CREATE INDEX ON items (n)",
    "CREATE OR REPLACE VIEW names AS SELECT c, n FROM {s}.items", "DISCARD PLANS",
    # PostgreSQL does not always notice that a new table hides the one that a prepared statement uses.
    "CREATE TEMP TABLE items (LIKE {s}.items); DISCARD PLANS", "DROP TABLE pg_temp.items CASCADE",
]
# Where a statement of PREPARED has both errors, PostgreSQL finds the second, that of a parameter, first.
TWO_ERRORS = {(ours, theirs) for ours in ("0A000", "42804", "22P02", "22003") for theirs in ("23514", "22001")}
TWO_ERRORS.add(("22001", "22003"))  # a literal that is too long, after a parameter that is too large
SYNC = client.packet("S")


class Prepared(NamedTuple):
    name: str
    statement: Statement
    arguments: list[str]

    def parse(self) -> bytes:
        return client.packet("P", f"{self.name}\0{self.statement.text}\0\0\0".encode()) + self.describe()

    def describe(self) -> bytes:
        return client.packet("D", f"S{self.name}\0".encode()) + SYNC

    def execute(self, binary: bool) -> bytes:
        body = f"\0{self.name}\0".encode() + struct.pack("!hh", 0, len(self.arguments))
        body += b"".join(struct.pack("!i", len(value.encode())) + value.encode() for value in self.arguments)
        bind = client.packet("B", body + struct.pack("!hh", 1, binary))
        return bind + client.packet("D", b"P\0") + client.packet("E", bytes(5)) + SYNC


def with_parameters(rng: random.Random, name: str, statement: Statement, share: float) -> Prepared:
    arguments: list[str] = []

    def replace(token: re.Match[str]) -> str:
        if token[1] or rng.random() > share:
            return token[0]
        arguments.append(token[3] or token[2].replace("''", "'"))
        return f"${len(arguments)}"

    return Prepared(name, statement._replace(text=TOKENS.sub(replace, statement.text)), arguments)


def without_null_flags(row: bytes) -> bytes:
    """PostgreSQL also sets the flag of a binary array if the array was only derived from one with nulls."""
    result, at = bytearray(row), 2
    while at < len(row):
        length = int.from_bytes(row[at:at + 4], "big", signed=True)
        value = row[at + 4:at + 4 + max(length, 0)]
        if length >= 20 and re.match(rb"\0\0\0[\x01-\x06]\0\0\0\x01\0\0", value):
            result[at + 11] = 0
        at += 4 + len(value)
    return bytes(result)


def described(reply: client.Reply) -> Answer:
    """The answer, with the types of the parameters as further columns."""
    found = answer(reply)
    types = [kind for letter, body in reply.messages if letter == "t" for (kind,) in struct.iter_unpack("!I", body[2:])]
    parameters = tuple((f"${i + 1}", min(kind, OWN_TYPES), -1) for i, kind in enumerate(types))
    return found._replace(columns=found.columns + parameters, rows=tuple(map(without_null_flags, found.rows)))


def without_planned_modifiers(ours: Answer, theirs: Answer) -> Answer:
    """PostgreSQL describes a portal by its plan, where a parameter's value can reduce CASE or COALESCE to a branch
    with a type modifier. The statement's own description, which has none, is compared at Parse."""
    if len(ours.columns) != len(theirs.columns):
        return theirs
    return theirs._replace(columns=tuple(own if own == (*other[:2], -1) else other
                                         for own, other in zip(ours.columns, theirs.columns)))


class Driver:
    def __init__(self, pair: Pair, findings: Findings, seed: int) -> None:
        self.pair, self.findings, self.seed, self.rng = pair, findings, seed, random.Random(seed)
        self.script: list[str] = []
        self.has_diverged = False

    def send(self, action: str, prepared: Prepared, data: bytes) -> bool:
        """Reports a difference. True if both servers have succeeded with identical rows."""
        self.script.append(f"-- {action} {prepared.name}: {prepared.statement.text} {prepared.arguments}")
        self.pair.statements += 1
        ours, theirs = (described(r[0]) for r in client.converse(self.pair.connections, [data], 3 * self.pair.seconds))
        if action.startswith("Execute") and prepared.arguments and re.search("CASE|coalesce", prepared.statement.text):
            theirs = without_planned_modifiers(ours, theirs)
        # The execution in text has compared the order. In binary, ties such as 1 and 1.0 cannot be recognised.
        is_ordered = prepared.statement.ordered and action != "Execute in binary"
        kind = difference(prepared.statement.whole, ours, theirs, is_ordered)
        if ours.end or theirs.end:
            self.pair.recover()
        if (ours.error.get("C"), theirs.error.get("C")) in TWO_ERRORS and prepared.name != "p":
            return False
        if kind in ("", "message", "detail", "hint", "position"):
            return not ours.error and sorted(ours.rows) == sorted(theirs.rows)
        self.has_diverged = True
        if theirs.error.get("C") != TIMEOUT and not self.findings.is_known(kind, prepared.statement, ours, theirs):
            look = f"{action}: {signature(kind, ours, theirs)}"
            self.findings.looks[look] += 1
            if self.findings.looks[look] <= self.findings.chosen.same:
                report = [*self.script, f"/* OrreryDB:\n{ours.text()}\nPostgreSQL:\n{theirs.text()} */\n"]
                self.findings.write("drivers", look, self.seed, ";\n".join(report))
        return False

    def run(self, texts: list[str]) -> bool:
        self.script += texts
        return all(not difference(text, *answers) for text, answers in zip(texts, self.pair.run(texts)))

    def fill(self, template: str, **fixed: str) -> str:
        return re.sub(r"\{(\w+)\}|\{(\{.*?\})\}", lambda m: m[2] or fixed.get(m[1]) or self.rng.choice(PARTS[m[1]]),
                      template)

    def run_across_changes(self, steps: int) -> None:
        self.pair.connect()
        self.pair.clean([])
        self.run([self.fill(SCHEMA, s=schema) for schema in PARTS["s"]] + ["SET search_path = one"])
        cache: list[Prepared] = []
        for step in range(steps):
            choice = self.rng.random()
            if self.has_diverged:
                return
            if choice < 0.25 or not cache:
                new = with_parameters(self.rng, f"p{step}", Statement(self.fill(self.rng.choice(PREPARED))), 0.8)
                cache += [new] if self.send("Parse", new, new.parse()) else []
            elif choice < 0.45:
                change = self.fill(self.rng.choice(CHANGES))
                self.send("Query", Prepared("", Statement(change), []), client.query(change))
            else:
                old = self.rng.choice(cache)
                describes = choice < 0.5 and not self.crashes_if_described(old)
                self.send(*(("Describe", old, old.describe()) if describes else ("Execute", old, old.execute(True))))

    def crashes_if_described(self, prepared: Prepared) -> bool:
        """PostgreSQL 17.10 has a segmentation fault if the cursor of a prepared FETCH has been closed."""
        return (prepared.statement.text.startswith("FETCH") and self.findings.is_early_17()
                and not self.pair.ask("SELECT name FROM pg_cursors WHERE name = 'c'"))

    def run_generated(self, calls: list[Call], count: int) -> None:
        """Uses the statements of random_sql that succeed with their literals."""
        tables = random_tables(self.rng)
        self.pair.clean([table.name for table in tables])
        if not self.run(setup(tables)):
            return
        for block in random_blocks(self.rng, World(tables, calls), count):
            statement = block.statements[0]
            if not EXPLAINABLE.match(statement.text) or "advisory" in statement.text:
                continue
            self.script = setup(tables)
            answers = self.pair.run(["DEALLOCATE ALL; BEGIN", statement.text, "ROLLBACK"])
            if len(answers) < 3 or answers[1][1].error or difference(statement.whole, *answers[1], statement.ordered):
                continue
            prepared = with_parameters(self.rng, "p", statement, min(0.8, 100 / len(statement.text)))
            goes_on = self.send("Parse", prepared, prepared.parse())
            for action in ("Execute", "Execute in binary"):
                self.pair.run(["BEGIN"])
                goes_on = goes_on and self.send(action, prepared, prepared.execute(action != "Execute"))
                self.pair.run(["ROLLBACK"])


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=150).parse_args()
    with option.servers(chosen, "random_drivers") as pair:
        findings = Findings(pair, chosen)
        calls = read_catalog(pair.ask(CATALOG))
        begin = time.monotonic()
        for seed in chosen.seeds:
            Driver(pair, findings, seed).run_across_changes(chosen.statements)
            Driver(pair, findings, seed).run_generated(calls, chosen.statements)
            findings.seeds += 1
            if pair.over or chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        return findings.finish(time.monotonic() - begin)


if __name__ == "__main__":
    sys.exit(main())
