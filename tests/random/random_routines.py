#!/usr/bin/python3
"""Random PL/pgSQL functions and triggers on two servers. Results, errors, notices and the tables' contents are compared
after every statement. Manual: docs/tests/random_sql.md.

The order in which a statement visits rows is not promised. So a statement changes one row, or inserts a list of rows.
Nor is the order of a statement's parts promised, so both parts of a WITH fire the same statement triggers.
"""

import random
import sys
import time

import options as option
import round_trips
from compare import difference
from pair import Pair

TABLES = 3
CLEAN = ["ROLLBACK", "DROP SCHEMA IF EXISTS home1 CASCADE"]
CONDITIONS = ["OTHERS", "OTHERS", "unique_violation", "division_by_zero OR raise_exception", "SQLSTATE 'P0002'",
              "integrity_constraint_violation", "data_exception"]


class Writer:
    """Writes code of one level. It changes tables and calls functions only of lower levels, so it ends."""

    def __init__(self, rng: random.Random, level: int, variables: list[str]) -> None:
        self.rng, self.level, self.variables = rng, level, variables

    def atom(self) -> str:
        return self.rng.choice([*self.variables, str(self.rng.randrange(8)), str(self.rng.randrange(8))])

    def number(self) -> str:
        x, y, table = self.atom(), self.atom(), f"t{self.rng.randrange(TABLES)}"
        calls = [f"f{self.rng.randrange(self.level)}({x})", f"f0(q => {x}, p => {y})"] if self.level else []
        return self.rng.choice([
            x, f"({x} + {y}) % 9", f"{x} * {y} % 11", f"{x} / (p - {y})", f"nullif({x}, {y})",
            f"(SELECT count(*) FROM {table})", f"(SELECT v FROM {table} WHERE id = {x})", f"twice({x}) % 7",
            f"total({x}) % 5", f"(SELECT max(s) FROM upto({x}) s)", f"coalesce(list[{x}], 1)", *calls,
            *(f"{call} + total({y}) % 5" for call in calls[:1])])

    def condition(self) -> str:
        return self.rng.choice(["FOUND", f"{self.number()} > {self.atom()}", f"{self.atom()} % 2 = 0", "a IS NULL"])

    def change(self) -> str:
        table, key, x = f"t{self.rng.randrange(self.level)}", self.atom(), self.atom()
        insert = f"INSERT INTO {table} AS t VALUES ({key}, {x})"
        return self.rng.choice([
            insert, f"{insert}, ({key} + 1, 2) ON CONFLICT DO NOTHING", f"{insert} ON CONFLICT DO NOTHING",
            f"{insert} ON CONFLICT (id) DO UPDATE SET v = (t.v + excluded.v) % 13",
            f"UPDATE {table} SET v = v + {x} WHERE id = {key}", f"UPDATE {table} SET v = {x} WHERE id = {key}",
            f"UPDATE {table} SET id = {x} WHERE id = {key}", f"DELETE FROM {table} WHERE id = {key}",
            f"WITH moved AS (UPDATE {table} SET id = {x}, v = v WHERE id = {key} RETURNING 1) "
            f"UPDATE {table} SET v = 7 WHERE id = (SELECT {key} + 0 * count(*)::int FROM moved)",
            f"MERGE INTO {table} t USING (SELECT {key} AS k) s ON id = k WHEN MATCHED AND v > 5 THEN DELETE "
            f"WHEN MATCHED THEN UPDATE SET v = v + 1 WHEN NOT MATCHED THEN INSERT VALUES (k, {x})"])

    def simple(self) -> str:
        rng, x, table = self.rng, self.atom(), f"t{self.rng.randrange(TABLES)}"
        target = rng.choice(["a", "b", "pair.v"])
        if self.level and rng.random() < 0.04:
            return f"CALL show(f{rng.randrange(self.level)}({x}), total(0))"
        if self.level and rng.random() < 0.4:
            change = self.change()
            returning = [] if change.startswith("MERGE") else [f" RETURNING v INTO {target}"]
            return change + rng.choice(["", "; GET DIAGNOSTICS b = ROW_COUNT", *returning])
        return rng.choice([
            f"{target} := {self.number()}", f"{target} := {self.number()}", f"list[1 + abs({x}) % 4] := {self.atom()}",
            "RAISE NOTICE '% % % % %', a, b, pair, list, FOUND", f"INSERT INTO log VALUES (concat(a, '/', {x}))",
            f"SELECT * INTO {rng.choice(['', '', 'STRICT '])}pair FROM {table} WHERE id >= {x} ORDER BY id",
            f"EXECUTE 'SELECT min(v) FROM {table} WHERE id > $1' INTO {target} USING {x}",
            f"PERFORM FROM {table} WHERE v = {x}", f"IF {x} = 3 THEN RAISE 'raised %', a; END IF", "CALL swap(a, b)"])

    def statements(self, depth: int) -> str:
        return " ".join(f"{self.statement(depth)};" for _ in range(self.rng.randint(1, 3)))

    def statement(self, depth: int) -> str:
        rng = self.rng
        if depth == 0 or rng.random() < 0.45:
            return self.simple()
        one, two = self.statements(depth - 1), self.statements(depth - 1)
        leave = f"{rng.choice(['EXIT', 'CONTINUE'])} WHEN {self.condition()};"
        query = f"SELECT * FROM t{rng.randrange(TABLES)} ORDER BY id LIMIT 2"
        caught = f"EXCEPTION WHEN {rng.choice(CONDITIONS)} THEN RAISE NOTICE '% %', SQLSTATE, SQLERRM;"
        return rng.choice([
            f"IF {self.condition()} THEN {one} ELSIF {self.condition()} THEN {two} END IF",
            f"CASE {self.number()} WHEN 1, 2, 3 THEN {one} ELSE {two} END CASE",
            f"FOR a IN {rng.choice(['1..2', 'REVERSE 5..2 BY 2'])} LOOP {one} {leave} {two} END LOOP",
            f"FOR pair IN {query} LOOP {one} {leave} END LOOP",
            f"FOREACH b IN ARRAY list[:2] LOOP {leave} {one} END LOOP",
            f"DECLARE c refcursor; BEGIN OPEN c FOR {query}; {one} FETCH c INTO pair; CLOSE c; END",
            f"DECLARE b int := a + 1; BEGIN {one} END",
            f"BEGIN {one} {caught} {two} END", f"BEGIN {one} {two} {caught} END",
            f"BEGIN {one} RAISE 'undo'; {caught} END"])

    def body(self, declared: str, result: str) -> str:
        handler = self.rng.choice(["", f"EXCEPTION WHEN OTHERS THEN RAISE NOTICE '%', SQLSTATE; {result}"])
        return (f"$$ DECLARE {declared} a int := 1; b int := p; pair t0 := (2, 4); list int[] := '{{3,1,5}}'; "
                f"BEGIN {self.statements(2)} {result} {handler} END $$ LANGUAGE plpgsql")


def routine_writer(rng: random.Random, level: int) -> Writer:
    return Writer(rng, level, ["a", "b", "p", "pair.v"])


def function(rng: random.Random, level: int) -> str:
    body = routine_writer(rng, level).body("", "RETURN (a + b + q) % 8;")
    return f"CREATE OR REPLACE FUNCTION f{level}(p int, q int = 2) RETURNS int AS {body} {rng.choice(['', 'STRICT'])}"


def trigger(rng: random.Random) -> list[str]:
    level = rng.randrange(TABLES)
    timing, each = rng.choice(["BEFORE", "AFTER"]), rng.choice(["ROW", "ROW", "STATEMENT"])
    name = f"g{level}{rng.choice('abc')}"
    events = " OR ".join(rng.sample(["INSERT", rng.choice(["UPDATE", "UPDATE OF v"]), "DELETE"], rng.randint(1, 3)))
    kind = clause = when = ""
    result = "RAISE NOTICE '% % % % %', TG_NAME, TG_OP, OLD, NEW, pg_trigger_depth(); "
    if timing == "AFTER" and events in ("INSERT", "UPDATE", "DELETE"):
        rows = {"INSERT": "NEW", "DELETE": "OLD"}.get(events) or rng.choice(["OLD", "NEW"])
        clause = f"REFERENCING {rows} TABLE AS changed"
        result += "RAISE NOTICE '%', (SELECT sum(v) FROM changed); "
    elif (timing, each) == ("AFTER", "ROW") and rng.random() < 0.4:
        kind, clause = "CONSTRAINT", "INITIALLY DEFERRED"
    if each == "ROW":
        when = rng.choice(["", "WHEN (NEW.v % 3 > 0)"]) if "DELETE" not in events else ""
        result += rng.choice(["", "NEW.v := a; ", "IF b = 2 THEN RETURN NULL; END IF; "])
    result += f"RAISE NOTICE '%', (SELECT sum(id * 16 + v) FROM t{level}); "
    result += "RETURN coalesce(NEW, OLD);" if each == "ROW" else "RETURN NULL;"
    body = routine_writer(rng, level).body("p int := coalesce(NEW.v, OLD.id, 1);", result)
    # In PostgreSQL, a stable function that fires at commit sees the last statement's rows only in a transaction block.
    body += rng.choice(["", "", "", "" if kind else " STABLE"])
    return [f"DROP FUNCTION IF EXISTS {name} CASCADE", f"CREATE FUNCTION {name}() RETURNS trigger AS {body}",
            f"CREATE {kind} TRIGGER {name} {timing} {events} ON t{level} {clause} FOR EACH {each} {when} "
            f"EXECUTE FUNCTION {name}()"]


def table(rng: random.Random, name: str) -> list[str]:
    if rng.random() < 0.6:
        return [f"CREATE TABLE {name} (id int PRIMARY KEY, v int {rng.choice(['', '', 'UNIQUE', 'CHECK (v < 9)'])})"]
    return [f"CREATE TABLE {name} (id int PRIMARY KEY, v int) PARTITION BY LIST (id)",
            f"CREATE TABLE {name}_listed PARTITION OF {name} FOR VALUES IN (0, 1, 3, 4)",
            f"CREATE TABLE {name}_rest PARTITION OF {name} DEFAULT"]


def setup(rng: random.Random) -> list[str]:
    out = ["CREATE SCHEMA home1", "SET search_path = home1", "CREATE TABLE log (what text)"]
    for n in range(TABLES):
        out += [*table(rng, f"t{n}"), f"INSERT INTO t{n} VALUES (1, 2), (2, 5), (4, 1), (6, 0)"]
    total = rng.choice([
        "sql AS 'SELECT sum(v) FROM t0 WHERE id > $1'",
        "plpgsql AS 'DECLARE c refcursor; s int; BEGIN OPEN c FOR SELECT sum(v) FROM t0 WHERE id > $1; "
        "FETCH c INTO s; CLOSE c; RETURN s; END'"])
    out += ["CREATE INDEX ON t0 (v)",
            "CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1 + $1'",
            f"CREATE FUNCTION total(int) RETURNS int STABLE LANGUAGE {total}",
            "CREATE FUNCTION upto(n int) RETURNS SETOF int LANGUAGE plpgsql AS "
            "'BEGIN RETURN NEXT 0; RETURN QUERY SELECT v FROM t1 WHERE id < n; END'",
            "CREATE PROCEDURE show(x int, y int) LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE '% %', x, y; END$$",
            "CREATE PROCEDURE swap(INOUT x int, INOUT y int) LANGUAGE plpgsql AS 'BEGIN SELECT y, x INTO x, y; END'"]
    return out + [function(rng, level) for level in range(TABLES + 1)] + [s for _ in range(3) for s in trigger(rng)]


def step(rng: random.Random) -> list[str]:
    def use() -> str:
        change = Writer(rng, TABLES, []).change()
        return rng.choice([change, change, f"SELECT f{rng.randint(0, TABLES)}(g) FROM generate_series(1, 2) g",
                           f"SELECT x FROM (VALUES (1), (1)) v (k), f{rng.randint(0, TABLES)}(k) x",
                           f"SELECT (SELECT x FROM f{rng.randint(0, TABLES)}(k) x) FROM (VALUES (2), (2)) v (k)",
                           f"DO {routine_writer(rng, TABLES).body('p int := 4;', '')}"])

    block = ["BEGIN", use(), "SAVEPOINT s", use(), rng.choice(["ROLLBACK TO s", "SET CONSTRAINTS ALL IMMEDIATE"]),
             use(), "COMMIT"]
    chosen = rng.choice([[use()], [use()], [use()], block, block, trigger(rng),
                         [function(rng, rng.randint(0, TABLES))]])
    return [*chosen, *(f"TABLE t{n}" for n in range(TABLES)), "DELETE FROM log RETURNING *"]


def run_seed(pair: Pair, seed: int, steps: int) -> bool:
    """False after the first difference, which is printed with the statements that led to it."""
    rng = random.Random(seed)
    pair.run(CLEAN)
    statements = setup(rng) + [statement for _ in range(steps) for statement in step(rng)]
    answers = pair.run(statements)
    for n, (ours, theirs) in enumerate(answers):
        if kind := difference(statements[n], ours, theirs, False):
            print(*(f"{s};" for s in statements[:n] if not s.startswith("TABLE")), f"-- seed {seed}: {kind}", sep="\n")
            print(f"{statements[n]};\n-- ours:\n{ours.text()}\n-- PostgreSQL:\n{theirs.text()}\n", flush=True)
            return False
    fault = None if len(answers) == len(statements) else "a server stopped answering"
    if not fault and seed % 5 == 0:
        fault = round_trips.dump_difference(*pair.urls)
        if not fault and pair.cluster:
            fault = round_trips.backup_difference(pair.cluster, f"backup{seed}")
    if fault:
        print(f"-- seed {seed}: {fault}", flush=True)
    return not fault


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=30).parse_args()
    failed = []
    with option.servers(chosen, "random_routines") as pair:
        begin = time.monotonic()
        for count, seed in enumerate(chosen.seeds, 1):
            if not run_seed(pair, seed, chosen.statements):
                failed.append(seed)
            if chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        pair.run(CLEAN)
        print(f"{count} seeds, {pair.statements} statements; seeds with a difference: {failed or 'none'}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
