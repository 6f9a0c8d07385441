#!/usr/bin/python3
"""Statements that mention data which their role may not read, in parts that may never run (docs/tests/random_sql.md).

Such a part needs no privileges if it is left out, but then it must not run. Evaluating it puts a secret word into a
notice or an error, and no answer of either server may contain that word. The owner runs the same statements, which
shows that they can reveal it.
"""

import collections
import json
import random
import sys

import options as option
from compare import Answer
from pair import Pair

SECRET = "heliotrope"
DEPTH = 4
DROP = ["DROP SCHEMA IF EXISTS secrets CASCADE", "DROP ROLE IF EXISTS secret_seeker"]
SETUP = [
    *DROP,
    "CREATE ROLE secret_seeker",
    "CREATE SCHEMA secrets",
    "SET search_path = secrets",
    "CREATE TABLE open (id int PRIMARY KEY, n int)",
    "INSERT INTO open VALUES (1, 1), (2, 1)",
    f"CREATE TABLE hidden AS SELECT 1 AS id, '{SECRET}' AS word",
    "CREATE TABLE partly AS TABLE hidden",
    "CREATE TABLE guarded AS TABLE hidden",
    "ALTER TABLE guarded ENABLE ROW LEVEL SECURITY",
    "CREATE POLICY others ON guarded USING (id > (SELECT min(id) FROM open))",
    "CREATE VIEW barrier WITH (security_barrier) AS SELECT * FROM hidden WHERE id + 0 > 1",
    "CREATE VIEW invoked WITH (security_invoker) AS TABLE hidden",
    "CREATE FUNCTION tell(word text) RETURNS int LANGUAGE plpgsql STABLE COST 0.001"
    " AS $$BEGIN RAISE NOTICE '%', word; RETURN 1; END$$",
    "CREATE FUNCTION inlined() RETURNS SETOF hidden LANGUAGE sql STABLE AS 'TABLE hidden'",
    f"CREATE FUNCTION forbidden(int) RETURNS int LANGUAGE plpgsql STABLE AS $$BEGIN RETURN tell('{SECRET}'); END$$",
    f"CREATE FUNCTION short(int) RETURNS int LANGUAGE sql STABLE AS $$SELECT tell('{SECRET}')$$",
    "CREATE FUNCTION ignores(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1'",
    "REVOKE EXECUTE ON FUNCTION forbidden, short FROM PUBLIC",
    "GRANT USAGE ON SCHEMA secrets TO secret_seeker",
    "GRANT ALL ON open, guarded, barrier, invoked TO secret_seeker",
    "GRANT SELECT (id) ON partly TO secret_seeker",
]
SOURCES = ("hidden", "hidden", "hidden", "partly", "guarded", "barrier", "invoked", "inlined()")

# A bait is an expression that reveals the secret. {v} is an integer expression that contains one, and {q} a query of
# one column, x, that does. {a} and {b} are new names, {c} is one of CHANGES, {m} a MATERIALIZED clause, {o} an outer
# column or a constant, and {s} one of SOURCES.
BAITS = (
    "(SELECT max(word::int) FROM {s})",
    "(SELECT max(tell(word)) FROM {s})",
    "(SELECT min(id) FROM {s} WHERE tell(word) = {o})",
    "(SELECT min(tell({a}::text)) FROM {s} AS {a})",
    "forbidden({o})",
    "short({o})",
)
VALUES = (
    *["(SELECT max(x) FROM ({q}) AS {a})"] * 4,
    "(EXISTS ({q}))::int",
    "(EXISTS (SELECT {v}))::int",
    "(EXISTS (SELECT FROM open AS {a} ORDER BY {v}))::int",
    "({o} IN ({q}))::int",
    "CASE WHEN false THEN {v} ELSE 1 END",
    "coalesce(1, {v})",
    "ignores({v})",
    "(SELECT (WITH {b} AS {m} (SELECT max({a}.n + {v})) SELECT 1) FROM open AS {a})",
    "(SELECT (EXISTS (SELECT max({a}.n + {v})))::int FROM open AS {a})",
    "(SELECT (SELECT 1 FROM (SELECT max({a}.n + {v})) AS {b}) FROM open AS {a})",
)
QUERIES = (
    *["SELECT {v} AS x"] * 3,
    "SELECT n AS x FROM open AS {a} WHERE {v} = id",
    "SELECT 1 AS x FROM ({q}) AS {a} WHERE false",
    "SELECT x FROM ({q}) AS {a} LIMIT 0",
    "SELECT 1 AS x FROM (SELECT {v} FROM open OFFSET 0) AS {a}",
    "SELECT n AS x FROM open AS {a} LEFT JOIN (SELECT DISTINCT x FROM ({q}) AS {b}) AS {b} ON x = n",
    "SELECT 1 AS x UNION ALL ({q})",
    "WITH {a} AS {m} ({q}) SELECT 1 AS x",
    "WITH {a} AS {m} ({q}) TABLE {a}",
    "WITH {a} AS {m} ({q}), {b} AS {m} (TABLE {a}) SELECT 1 AS x",
    "WITH {a} AS {m} ({q}), {b} AS (TABLE {a} UNION TABLE {a}) SELECT 1 AS x",
    "WITH {a} AS {m} ({q}) SELECT 1 AS x WHERE EXISTS (SELECT (SELECT max(x) FROM {a}))",
    "WITH RECURSIVE {a} AS (WITH {b} AS {m} ({q}) TABLE {b} UNION TABLE {a}) SELECT 1 AS x",
    "WITH RECURSIVE {a} AS (WITH {b} AS {m} ({q}) SELECT 1 AS x UNION TABLE {a}) TABLE {a}",
    "WITH RECURSIVE {b} AS (TABLE {a}), {a} AS {m} ({q}) SELECT 1 AS x",
)
CHANGES = (
    "DELETE FROM open WHERE id = 1",
    "UPDATE open SET n = 2",
    "INSERT INTO open VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET n = 2",
    "MERGE INTO open USING (SELECT 1) AS one (k) ON id = k WHEN MATCHED THEN DELETE",
)
STATEMENTS = (
    *["{q}"] * 3,
    "WITH {a} AS {m} ({q}) {c}",
    "WITH {a} AS {m} ({q}), {b} AS {m} (TABLE {a}) {c}",
    "WITH RECURSIVE {a} AS (WITH {b} AS {m} ({q}) TABLE {b} UNION TABLE {a}) DELETE FROM open",
    "WITH {a} AS {m} ({q}), {b} AS (UPDATE open SET n = 2 RETURNING (SELECT max(x) FROM {a})) SELECT 1",
    "WITH {a} AS (DELETE FROM open RETURNING {v}) SELECT 1",
    "INSERT INTO open VALUES (3, 1) ON CONFLICT (id) DO UPDATE SET n = {v}",
    "SELECT 1 FROM open WHERE id = {v} FOR UPDATE",
    "CREATE TEMP TABLE copied AS {q}",
    "CREATE TEMP TABLE copied AS {q} WITH NO DATA",
    "CREATE TEMP VIEW shown AS {q}; SELECT 1 FROM shown",
    "DECLARE {a} CURSOR FOR {q}; FETCH ALL {a}",
    "DO $$BEGIN PERFORM {v}; END$$",
    "EXPLAIN (VERBOSE) {q}",
    "EXPLAIN (ANALYZE) {q}",
)


class Statement:
    """Makes one statement."""

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self._names = 0

    def text(self) -> str:
        return self._fill(STATEMENTS, self._rng.randint(1, DEPTH), [])

    def _fill(self, forms: tuple[str, ...], depth: int, columns: list[str]) -> str:
        form = self._rng.choice(forms)
        self._names += 1
        parts = {
            "a": f"a{self._names}",
            "b": f"b{self._names}",
            "c": self._rng.choice(CHANGES),
            "m": self._rng.choice(("", "MATERIALIZED", "MATERIALIZED", "NOT MATERIALIZED")),
            "o": self._rng.choice(("1", *columns)),
            "s": self._rng.choice(SOURCES),
        }
        if "{v}" in form:
            own = [f"{parts['a']}.n"] if "FROM open AS {a}" in form else []
            parts["v"] = self._fill(VALUES if depth > 1 else BAITS, depth - 1, columns + own)
        if "{q}" in form:
            parts["q"] = self._fill(QUERIES if depth > 1 else QUERIES[:1], depth - 1, columns)
        return form.format(**parts)


def run_as(pair: Pair, role: str, text: str, seed: int) -> tuple[Answer, Answer]:
    prelude = f"BEGIN; SET LOCAL orrery.execution_seed = {seed}; SET LOCAL orrery.plan_seed = {seed}"
    answers = pair.run([f"{prelude}; SET LOCAL ROLE {role}", text, "ROLLBACK"])
    if len(answers) < 3 or any(one.error for one in answers[0]):
        raise SystemExit(f"{text};\n{answers[-1][0].text()}\n{answers[0][0].text()}")
    return answers[1]


def outcome(found: Answer) -> str:
    if SECRET in repr(found):
        return "revealed"
    if found.error.get("C") == "42501":
        return "refused"
    return "failed" if found.error or found.end else "succeeded"


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=100).parse_args()
    seen: collections.Counter[str] = collections.Counter()
    with option.servers(chosen, "random_secrets") as pair:
        for statement, both in zip(SETUP, pair.run(SETUP), strict=True):
            if failed := [one for one in both if one.error or one.end]:
                raise SystemExit(f"{statement}: {failed[0].text()}")
        for seed in chosen.seeds:
            rng = random.Random(seed)
            for _ in range(chosen.statements):
                text, server_seed = Statement(rng).text(), rng.choice((0, rng.randint(1, 10**9)))
                ours, theirs = run_as(pair, "secret_seeker", text, server_seed)
                owners = run_as(pair, "NONE", text, server_seed)[0]
                seen.update([outcome(ours), "statements"])
                seen["revealed to the owner"] += outcome(owners) == "revealed"
                if "revealed" in (outcome(ours), outcome(theirs)) or "failed" in (outcome(ours), outcome(owners)):
                    seen["findings"] += 1
                    print(f"-- seed {seed}, server's seeds {server_seed}\n{text};\n{ours.text()}\n"
                          f"As the owner:\n{owners.text()}\nPostgreSQL:\n{theirs.text()}\n", file=sys.stderr)
        pair.run(DROP)
    print(json.dumps(seen) if chosen.format == "json" else ", ".join(f"{n} {what}" for what, n in seen.most_common()))
    is_vacuous = not (seen["revealed to the owner"] and seen["refused"] and seen["succeeded"])
    return int(seen["findings"] > 0 or is_vacuous)


if __name__ == "__main__":
    sys.exit(main())
