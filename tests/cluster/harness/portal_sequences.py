"""Random sequences of protocol messages and SQL commands that use the same few portals and prepared statements.

No result depends on a plan: queries have an order, and a change of several rows returns equal rows.
"""

import random
import struct
from typing import NamedTuple

from .wire import message

SCHEMA = """
    CREATE TABLE t (id int PRIMARY KEY, v int);
    CREATE FUNCTION caught(i int) RETURNS int LANGUAGE plpgsql AS
      $$ BEGIN RETURN 1 / (i - i); EXCEPTION WHEN division_by_zero THEN RETURN i; END $$;
    CREATE FUNCTION added(i int) RETURNS int LANGUAGE plpgsql AS
      $$ BEGIN INSERT INTO t VALUES (i, 0); RETURN i; EXCEPTION WHEN unique_violation THEN RETURN -i; END $$;
    CREATE FUNCTION fetched(k refcursor) RETURNS text LANGUAGE plpgsql AS
      $$ DECLARE r record; BEGIN FETCH k INTO r; RETURN CASE WHEN FOUND THEN r::text END; END $$;
    CREATE FUNCTION closed(k refcursor) RETURNS int LANGUAGE plpgsql AS $$ BEGIN CLOSE k; RETURN 1; END $$;
    CREATE FUNCTION opened(k refcursor) RETURNS int LANGUAGE plpgsql AS
      $$ BEGIN OPEN k SCROLL FOR SELECT id FROM t ORDER BY id; RETURN 1; END $$;
    CREATE FUNCTION ran(command text) RETURNS int LANGUAGE plpgsql AS $$ BEGIN EXECUTE command; RETURN 1; END $$;
    CREATE FUNCTION tried(command text) RETURNS text LANGUAGE plpgsql AS
      $$ BEGIN EXECUTE command; RETURN 'done';
         EXCEPTION WHEN feature_not_supported THEN RAISE; WHEN OTHERS THEN RETURN SQLSTATE; END $$;
    CREATE FUNCTION undone(command text) RETURNS int LANGUAGE plpgsql AS
      $$ BEGIN EXECUTE command; RAISE SQLSTATE 'U0001'; EXCEPTION WHEN SQLSTATE 'U0001' THEN RETURN 1; END $$;
    CREATE PROCEDURE doubled(INOUT i int) LANGUAGE plpgsql AS $$ BEGIN i := 2 * added(i); END $$;
    CREATE PROCEDURE committed(INOUT i int) LANGUAGE plpgsql AS
      $$ BEGIN i := added(i); COMMIT; PERFORM added(i + 1); ROLLBACK; END $$"""
PORTALS = ("a", "a", "b")
STATEMENTS = ("s", "s", "u")  # of queries and changes; EXECUTE of other statements can crash PostgreSQL
DIRECTIONS = ("NEXT", "NEXT", "2", "2", "ALL", "0", "PRIOR", "FIRST", "LAST", "ABSOLUTE 0", "ABSOLUTE 3", "ABSOLUTE -2",
              "RELATIVE 2", "RELATIVE -1", "BACKWARD 2", "BACKWARD ALL")


class Step(NamedTuple):
    text: str
    data: bytes


def name(text: str) -> bytes:
    return text.encode() + b"\0"


def query(sql: str) -> Step:
    return Step(f"Query {sql}", message("Q", name(sql)))


def parse(statement: str, sql: str) -> Step:
    return Step(f"Parse '{statement}' {sql}", message("P", name(statement) + name(sql) + bytes(2)))


def bind(portal: str, statement: str) -> Step:
    return Step(f"Bind '{portal}' '{statement}'", message("B", name(portal) + name(statement) + bytes(6)))


def execute(portal: str, rows: int) -> Step:
    return Step(f"Execute '{portal}' {rows}", message("E", name(portal) + struct.pack("!i", rows)))


def about(kind: str, which: str, target: str) -> Step:
    """Describe or Close, of a portal (P) or a statement (S)."""
    return Step(f"{kind} {which} '{target}'", message(kind[0], which.encode() + name(target)))


SYNC = Step("Sync", message("S"))
CHANGE_CATALOG = "CREATE TEMPORARY TABLE scratch () ON COMMIT DROP"
# Sequences that random ones rarely contain.
RARE = (
    [query("BEGIN"), parse("", "SELECT id FROM t ORDER BY id"), bind("a", ""), SYNC, query("SAVEPOINT p"),
     execute("a", 1), SYNC, query("SELECT 1 / 0"), query("ROLLBACK TO p"), execute("a", 1), SYNC],
    [query("BEGIN; DECLARE a CURSOR WITH HOLD FOR SELECT closed('a')"), query("COMMIT")],
    [query("BEGIN; PREPARE s AS SELECT 'x'::text"), parse("", "EXECUTE s"), bind("a", ""), SYNC,
     query("DEALLOCATE s; PREPARE s AS SELECT 1, 2"), execute("a", 0), SYNC],
    [parse("", "SELECT id FROM t ORDER BY id"), bind("a", ""), parse("", "DELETE FROM t"), bind("", ""),
     execute("", 0), execute("a", 0), SYNC],
    [query("BEGIN"), parse("", "SELECT id FROM t ORDER BY id"), bind("", ""), parse("", "DELETE FROM t"),
     bind("a", ""), execute("a", 0), execute("", 0), SYNC],
    [query("BEGIN"), parse("", "INSERT INTO t VALUES (10, 0), (11, 0) RETURNING id"), bind("a", ""), SYNC,
     query("SAVEPOINT p"), execute("a", 1), SYNC, query("ROLLBACK TO p"), execute("a", 1), SYNC],
    [query("BEGIN"), parse("", "INSERT INTO t VALUES (1, 0) RETURNING id"), bind("a", ""), SYNC,
     query("SAVEPOINT p"), execute("a", 1), SYNC, query("ROLLBACK TO p"), execute("a", 1), SYNC],
    [query("DECLARE b CURSOR WITH HOLD FOR SELECT ran('DECLARE a CURSOR WITH HOLD FOR SELECT 1')"), query("FETCH a")],
    [parse("", "DEALLOCATE ALL"), bind("", ""), execute("", 0), bind("", ""), execute("", 0), SYNC],
    [query("BEGIN; PREPARE s AS SELECT 1"), parse("", "EXECUTE s"), bind("a", ""), SYNC, query(CHANGE_CATALOG),
     query("DEALLOCATE s; PREPARE s AS SELECT 'x'::text, 2"), execute("a", 0), SYNC],
    [query("PREPARE s AS SELECT 1"), parse("w", "EXECUTE s"), SYNC,
     query("DEALLOCATE s; PREPARE s AS SELECT 'x'::text"), query("EXECUTE w")],
    [query("BEGIN; PREPARE s AS DELETE FROM t"), parse("", "EXECUTE s"), bind("a", ""), SYNC,
     query("DEALLOCATE s; PREPARE s AS SELECT FROM t"), execute("a", 0), SYNC],
    [parse("", "SELECT id FROM t ORDER BY id"), bind("a", ""), query("BEGIN; DELETE FROM t"), execute("a", 0), SYNC],
    [parse("w", "FETCH ALL a"), SYNC, query("BEGIN; DECLARE a CURSOR FOR SELECT FROM t"), query("SELECT 1, 'x'"),
     query("EXECUTE w")],
)


class Writer:
    """Prefers names that it has probably defined, so that most steps succeed."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.portals: list[str] = []
        self.statements: list[str] = []

    def new(self, known: list[str], names: tuple[str, ...]) -> str:
        unused = [one for one in names if not one or one not in known]
        known.append(self.rng.choice(unused if unused and self.rng.random() < 0.9 else names))
        return known[-1]

    def old(self, known: list[str], names: tuple[str, ...]) -> str:
        used = [one for one in known if one in names]
        return self.rng.choice(used if used and self.rng.random() < 0.95 else names)

    def plain_query(self) -> str:
        return self.rng.choice((
            "SELECT id, v FROM t ORDER BY id", "SELECT id FROM t ORDER BY id DESC", "SELECT v FROM t WHERE id = 2",
            "SELECT g FROM generate_series(1, 4) g", "SELECT caught(g) FROM generate_series(1, 4) g",
            "SELECT 6 / (3 - g) FROM generate_series(1, 4) g", "SELECT id FROM t WHERE id < 0"))

    def select(self) -> str:
        if self.rng.random() < 0.7:
            return self.plain_query()
        return f"SELECT {self.call()}" + self.rng.choice(("", " FROM generate_series(1, 3)"))

    def call(self) -> str:
        rng = self.rng
        if rng.random() < 0.5:
            command = rng.choice((self.cursor_command, self.cursor_command, self.statement_command, self.change))()
            if command.startswith("DEALLOCATE"):  # PostgreSQL cannot describe a statement that has removed itself
                command = "DISCARD PLANS"
            quoted = command.replace("'", "''")
            return f"{rng.choice(('ran', 'tried', 'tried', 'undone'))}('{quoted}')"
        if rng.random() < 0.2:
            return f"opened('{self.new(self.portals, PORTALS)}')"
        portal = self.old(self.portals, PORTALS)
        return rng.choice((f"fetched('{portal}')", f"fetched('{portal}')", f"closed('{portal}')", "added(7)"))

    def change(self) -> str:
        key = self.rng.randrange(1, 9)
        return self.rng.choice((
            f"INSERT INTO t SELECT g, 0 FROM generate_series({key}1, {key}3) g RETURNING id",
            f"INSERT INTO t VALUES ({key}, 0)", "UPDATE t SET v = v + 1 RETURNING caught(1)",
            f"UPDATE t SET v = v + 10 WHERE id = {key} RETURNING v", f"DELETE FROM t WHERE id = {key} RETURNING id, v",
            f"WITH d AS (DELETE FROM t WHERE id > {key} RETURNING id) SELECT id FROM d ORDER BY id"))

    def preparable(self) -> str:
        sql = self.rng.choice((self.select, self.select, self.change))()
        return self.plain_query() if "EXECUTE" in sql else sql  # recursion that catches errors would not end

    def declare(self) -> str:
        # Without SCROLL or NO SCROLL, the plan decides whether a cursor can move backward.
        scroll, hold = self.rng.choice(("SCROLL", "SCROLL", "NO SCROLL")), self.rng.choice(("", " WITH HOLD"))
        portal = self.new(self.portals, PORTALS)
        source = self.plain_query() if scroll == "SCROLL" else self.select()
        return f"DECLARE {portal} {scroll} CURSOR{hold} FOR {source}"

    def cursor_command(self) -> str:
        rng = self.rng
        if rng.random() < (0.1 if any(self.portals) else 0.9):
            return self.declare()
        portal = self.old(self.portals, PORTALS)
        if rng.random() < 0.15:
            self.portals = [one for one in self.portals if one != portal]
            return f"CLOSE {rng.choice((portal, portal, 'ALL'))}"
        direction = rng.choice(DIRECTIONS[:rng.choice((5, len(DIRECTIONS)))])
        return f"{rng.choice(('FETCH', 'FETCH', 'MOVE'))} {direction} FROM {portal}"

    def statement_command(self) -> str:
        rng = self.rng
        if rng.random() < (0.1 if any(self.statements) else 0.9):
            return f"PREPARE {self.new(self.statements, STATEMENTS)} AS {self.preparable()}"
        statement = self.old(self.statements, STATEMENTS)
        return rng.choice((*[f"EXECUTE {statement}"] * 6, f"DEALLOCATE {statement}", "DEALLOCATE ALL"))

    def control(self) -> str:
        return self.rng.choice(("BEGIN", "COMMIT", "COMMIT", "ROLLBACK", "COMMIT AND CHAIN", "SAVEPOINT p",
                                "SAVEPOINT p", "ROLLBACK TO p", "ROLLBACK TO p", "RELEASE p"))

    def other(self) -> str:
        return self.rng.choice((
            "", "SHOW DateStyle", "DISCARD ALL", "DISCARD PLANS", "CALL doubled(8)", "CALL committed(8)",
            f"DO $$ BEGIN PERFORM {self.call()}; END $$" if self.rng.random() < 0.9 else "SELECT 1 / 0"))

    def sql(self) -> str:
        kinds = (self.select, self.change, self.cursor_command, self.statement_command, self.control, self.other)
        return self.rng.choices(kinds, (5, 2, 6, 2, 3, 2))[0]()

    def execute(self, portal: str) -> Step:
        return execute(portal, self.rng.choice((0, 0, 1, 1, 2, 100)))

    def messages(self) -> list[Step]:
        rng = self.rng
        portals, statements = ("", "", *PORTALS), ("", "", "w", *STATEMENTS)
        kind = rng.choices(("all", "bind", "execute", "Describe", "Close"), (8, 2, 6 * bool(self.portals), 2, 1))[0]
        if kind == "execute":
            return [self.execute(self.old(self.portals, portals))]
        if kind in ("Describe", "Close"):
            which, target = rng.choice((("P", self.old(self.portals, portals)),
                                        ("S", self.old(self.statements, statements))))
            return [about(kind, which, target)]
        steps = []
        if kind == "all" or not self.statements:
            statement = self.new(self.statements, statements)
            sql = self.preparable() if statement in STATEMENTS else self.sql()
            steps.append(parse(statement, sql))
        else:
            statement = self.old(self.statements, statements)
        portal = self.new(self.portals, portals)
        return [*steps, bind(portal, statement), *[self.execute(portal) for _ in range(rng.choice((0, 1, 1, 1, 2)))]]

    def exchange(self) -> list[Step]:
        rng = self.rng
        if rng.random() < 0.05:  # not in a portal, which would read these views earlier than in PostgreSQL
            return [query("SELECT name, is_holdable FROM pg_cursors WHERE name <> '' AND statement <> '' "
                          "ORDER BY name; SELECT name, from_sql FROM pg_prepared_statements ORDER BY name")]
        if rng.random() < 0.45:
            return [query("; ".join(self.sql() for _ in range(rng.choice((1, 1, 1, 2, 3)))))]
        return [step for _ in range(rng.choice((1, 1, 2, 3))) for step in self.messages()] + [SYNC]


def with_guards(steps: list[Step]) -> list[Step]:
    """Adds steps that avoid two defects of PostgreSQL."""
    result = steps[:1]
    for before, step in zip(steps, steps[1:]):
        earlier, words = before.text.split(), step.text.split()
        if earlier[0] == "Query" and words[0] != "Query":
            # It would read freed memory to execute the unnamed portal that a failed Query leaves.
            result.append(about("Close", "P", ""))
        elif earlier[0] == "Execute" and earlier[2] in ("1", "2") and step != SYNC and words[:2] != earlier[:2]:
            # The changes of a suspended portal are invisible until another statement has completed.
            result += [parse("z", "SELECT 1"), bind("z", "z"), execute("z", 0),
                       about("Close", "P", "z"), about("Close", "S", "z")]
        result.append(step)
    return result


def random_sequence(rng: random.Random) -> list[Step]:
    writer = Writer(rng)
    kind = rng.random()
    in_block = kind < 0.7
    steps = [query("BEGIN")] if in_block else []
    if kind < 0.25:  # after a change of the catalog, each portal is validated again before its first Execute
        steps.append(query(CHANGE_CATALOG))
    for _ in range(rng.randrange(3, 12)):
        exchange = writer.exchange()
        if in_block and rng.random() < 0.6:
            # After an error RELEASE fails too, and the block continues. Otherwise ROLLBACK TO finds the second one.
            exchange = [query("SAVEPOINT q"), *exchange, query("RELEASE q; SAVEPOINT q"), query("ROLLBACK TO q")]
        steps += exchange
    return steps
