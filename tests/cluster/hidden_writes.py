#!/usr/bin/python3
"""A volatile routine, often behind an immutable one, reads or changes the table that the statement is changing. The
result depends on the order of evaluation, but the indexes must agree with the table on every path."""

import itertools
from collections import Counter

from harness import run as run_module
from harness import servers
from harness.run import check
from harness.wire import ServerError

# The effect is set after the table is loaded, and happens once, when the routine gets the argument 2.
SETUP = """
    CREATE FUNCTION act(i int) RETURNS int LANGUAGE plpgsql AS $$
    DECLARE effect text := current_setting('app.effect');
    BEGIN
        IF i = 2 AND effect <> '' THEN PERFORM set_config('app.effect', '', false); EXECUTE effect; END IF;
        RETURN i;
    END $$;
    CREATE FUNCTION same(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN act(i); END$$;
    CREATE FUNCTION nothing() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RETURN NULL; END$$;
    CREATE TABLE other (id int PRIMARY KEY);
    SET app.effect = ''"""
TABLES = ("CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, n int)",
          """CREATE TABLE t (id int PRIMARY KEY, u int, n int) PARTITION BY RANGE (id);
             CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (3); CREATE TABLE high PARTITION OF t DEFAULT""")
ROWS = "SET app.effect = ''; DELETE FROM t; INSERT INTO t VALUES (1, 1, 1), (2, 2, 2), (3, 3, 3)"
EFFECTS = ("SELECT count(*) FROM t", "UPDATE t SET n = n + 50", "UPDATE t SET u = u + 50 WHERE id = 1",
           "UPDATE t SET n = n + 50 WHERE id = 2", "UPDATE t SET id = 9 WHERE id = 2", "DELETE FROM t WHERE id = 1",
           "DELETE FROM t WHERE id = 2", "DELETE FROM t WHERE id = 3", "INSERT INTO t VALUES (4, 44, 44)",
           "INSERT INTO t VALUES (2, 2, 2)")
SOURCES = ("VALUES (2, 2, 2)", "VALUES (1, 1, 1), (2, 2, 2), (3, 3, 3), (4, 4, 4)",
           "SELECT g, g, g FROM generate_series(1, 4) g", "VALUES (4, 4, 4), (1, 1, 1), (2, 2, 2), (1, 1, 5)")
# In each statement, {id} stands for the key of a row, with or without a call, and {key} for a unique column.
STATEMENTS = (
    *(f"{change} {rows}" for change in ("UPDATE t SET n = {id} + 10", "UPDATE t SET u = {id} + 10")
      for rows in ("", "WHERE id = 2")),
    *(f"{change} WHERE {rows}" for change in ("UPDATE t SET n = 7", "DELETE FROM t")
      for rows in ("{id} > 0", "id = 2 AND same(t.u) > 0", "id = 2 RETURNING {id}", "id > 0 RETURNING {id}")),
    *(f"INSERT INTO t {source} ON CONFLICT {action}" for source in SOURCES
      for action in ("(id) DO UPDATE SET n = {id} + 10", "({key}) DO UPDATE SET n = 7 RETURNING {id}")),
    "INSERT INTO t VALUES (4, 4, 4), (5, 5, 2) RETURNING same(n)",
    "UPDATE t SET id = {id} + 10",
    "WITH o AS (INSERT INTO other SELECT act(g) FROM generate_series(1, 3) g ON CONFLICT (id) "
    "DO UPDATE SET id = excluded.id RETURNING id) UPDATE t SET u = u + 10 FROM o WHERE o.id = t.id",
    "MERGE INTO t USING generate_series(1, 4) g ON id = g WHEN MATCHED THEN UPDATE SET n = {id} + 10 "
    "WHEN NOT MATCHED THEN INSERT VALUES (g, g, g)",
    "MERGE INTO t USING generate_series(1, 4) g ON id = g WHEN MATCHED AND {id} > 0 THEN DELETE")
# Where the routine is called: an addition to the table, and the expression for {id}.
CALLERS = (("", "same(t.id)"), ("CREATE INDEX ON t ((same(id) + n + u))", "t.id"),
           ("ALTER TABLE t ADD CHECK (same(id) + n > 0)", "t.id"),
           ("""CREATE TRIGGER new_row AFTER INSERT OR UPDATE ON t FOR EACH ROW WHEN (act(NEW.id) > 0)
                   EXECUTE FUNCTION nothing();
               CREATE TRIGGER old_row AFTER DELETE ON t FOR EACH ROW WHEN (act(OLD.id) > 0)
                   EXECUTE FUNCTION nothing()""", "t.id"))
REFUSALS = ("21000", "23505", "27000", "40001")


def test(run):
    cluster = servers.Cluster(run, 1)
    cluster.up()
    outcomes, faults = Counter(), []
    with cluster.session(1) as session:
        session.query(SETUP)
        for table, (addition, call) in itertools.product(TABLES, CALLERS):
            definition = f"DROP TABLE IF EXISTS t; {table}; CREATE INDEX ON t (n); {addition}"
            session.query(definition)
            for pattern, effect in itertools.product(STATEMENTS, EFFECTS):
                statement = pattern.format(id=call, key="u" if "UNIQUE" in table else "id")
                case = f"{definition}; {statement}, with {effect}"
                session.query(f"{ROWS}; SET app.effect = '{effect}'")
                try:
                    session.query(statement)
                    outcomes["with its effect" if session.value("SHOW app.effect") == "" else "without"] += 1
                except ServerError as error:
                    check(error.sqlstate in REFUSALS, f"{case}: {error}")
                    outcomes[error.sqlstate] += 1
                session.query("SET app.effect = ''")
                if session.rows("SELECT fault FROM orrery.index_faults"):
                    faults.append(case)
                    session.query(definition)
    run.say(f"outcomes: {dict(outcomes)}")
    check(not faults, "these statements leave indexes that differ from the table:\n" + "\n".join(faults))
    check(outcomes["with its effect"] > outcomes.total() // 4, "too few statements have succeeded after the effect")
    cluster.down()


run_module.main(test, "hidden_writes", deadline=120)
