#!/usr/bin/python3
"""A statement that the server runs again leaves what it would have left in a single run, or fails as a whole."""

from concurrent.futures import ThreadPoolExecutor

from harness import ranges, servers
from harness import run as run_module
from harness.run import check
from harness.wire import ServerError, message

SETUP = """
    DROP SCHEMA IF EXISTS s CASCADE; CREATE SCHEMA s; SET search_path = s; SET a.b = '';
    CREATE TABLE contested AS SELECT id, 0 AS v FROM generate_series(1, 2) id;
    CREATE TABLE log (id serial PRIMARY KEY, note text); CREATE SEQUENCE other START 500; SELECT nextval('other')"""
CONTESTED = "UPDATE contested SET v = 1 WHERE id = 1; UPDATE contested SET v = 1 WHERE id = 2"
LOG = "SELECT note FROM log ORDER BY id"
LOCK_COUNT = "SELECT count(*) FROM generate_series(1, 5) WHERE pg_advisory_unlock(7)"
CURSOR = "DECLARE k CURSOR WITH HOLD FOR SELECT generate_series(1, 5)"
# What precedes the statement, what it does before and after its conflict, and the query that shows its effect.
REPEATED = (
    ("", "x := lastval(); INSERT INTO log (note) VALUES (x)", "NULL", LOG),
    ("", "INSERT INTO log (note) VALUES (currval('other') || ' ' || nextval('other'))", "NULL", LOG),
    ("", "x := currval('other'); PERFORM setval('other', 7); INSERT INTO log (note) VALUES (x)", "NULL", LOG),
    ("", "PERFORM set_config('a.b', current_setting('a.b') || 'x', false)", "NULL", "SHOW a.b"),
    ("", "OPEN k FOR SELECT 1; FETCH k INTO x; CLOSE k; INSERT INTO log (note) VALUES (x)", "NULL", LOG),
    ("", "TRUNCATE log RESTART IDENTITY; INSERT INTO log DEFAULT VALUES",
     "INSERT INTO log DEFAULT VALUES", "TABLE log"),
    ("", "ALTER SEQUENCE log_id_seq RESTART 1 CACHE 5; INSERT INTO log DEFAULT VALUES",
     "INSERT INTO log DEFAULT VALUES", "TABLE log"),
    ("", "EXECUTE 'PREPARE p AS SELECT 1'", "NULL", "EXECUTE p"),
    ("PREPARE p AS SELECT 1", "EXECUTE 'DEALLOCATE p'", "NULL", "EXECUTE p"),
    ("", "PERFORM pg_advisory_lock(7)", "NULL", LOCK_COUNT),
    ("SELECT pg_advisory_lock(7)",
     "PERFORM pg_advisory_unlock(7) FROM pg_locks WHERE locktype = 'advisory'",
     "PERFORM pg_advisory_lock(7); PERFORM pg_advisory_unlock(7)", LOCK_COUNT))
REFUSED = ((CURSOR, "FETCH k INTO x"), (CURSOR, "CLOSE k"))


def outcome(session, statement):
    try:
        return session.rows(statement)
    except ServerError as error:
        return error.sqlstate


def meet(run, session, statement, rival, end):
    """Returns the outcome of a statement that has waited for the rival, which then ran `end`."""
    waits = f"SELECT FROM pg_locks WHERE pid = {session.backend_key[0]} AND NOT granted"
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(outcome, session, statement)
        run.wait_until(lambda: result.done() or rival.rows(waits), 30, "the statement waits")
        rival.query(end)
        return result.result()


def call(run, cluster, case, is_victim):
    """As the victim of a deadlock, the call is the younger transaction, and the server may run it again."""
    earlier, before, after, effect = case
    with cluster.session(1, 60) as session, cluster.session(1, 60) as rival:
        session.query(SETUP)
        session.query("CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS "
                      f"$$ DECLARE x int; k refcursor := 'k'; BEGIN {before}; {CONTESTED}; {after}; END $$")
        session.query(earlier or "SELECT 1")
        if not is_victim:
            return outcome(session, "SELECT f()"), outcome(session, effect)
        rival.query("BEGIN; UPDATE s.contested SET v = 2 WHERE id = 2")
        result = meet(run, session, "SELECT f()", rival, "UPDATE s.contested SET v = 2 WHERE id = 1; COMMIT")
        return result, outcome(session, effect)


def victims(run, cluster):
    for case in REPEATED:
        single, repeated = call(run, cluster, case, False), call(run, cluster, case, True)
        check(single == repeated and isinstance(single[0], list), f"{case}: {repeated}, in a single run {single}")
    for earlier, before in REFUSED:
        result = call(run, cluster, (earlier, before, "NULL", LOG), True)
        check(result == ("40P01", []), f"after {before}, the victim ends with {result}")


def large_results(cluster):
    """A result that is too large to be held restarts its statement, unless its snapshot is certain."""
    with cluster.session(1, 60) as session:
        session.query("""CREATE TABLE wide AS SELECT id, repeat('x', 200) FROM generate_series(1, 10000) id;
            CREATE FUNCTION page(k refcursor) RETURNS SETOF wide LANGUAGE plpgsql AS $$ DECLARE x wide; BEGIN
              FOR i IN 1..6000 LOOP FETCH k INTO x; EXIT WHEN NOT FOUND; RETURN NEXT x; END LOOP; END $$""")
    for start in ("BEGIN; DECLARE k CURSOR", "DECLARE k CURSOR WITH HOLD"):
        with cluster.session(1, 60) as session:
            session.query(f"{start} FOR SELECT * FROM wide ORDER BY id")
            ids = [int(row[0]) for row in session.rows("SELECT * FROM page('k')")]
            check(ids == list(range(1, 6001)), f"after {start}, the page has the rows {ids[:1]} to {ids[-1:]}")


def running_portals(cluster):
    """A portal that is bound before its transaction begins survives the rollbacks of its routines."""
    with cluster.session(1, 60) as session:
        session.query("""CREATE FUNCTION caught(i int) RETURNS int LANGUAGE plpgsql AS
            $$ BEGIN RETURN 1 / (i - i); EXCEPTION WHEN division_by_zero THEN RETURN i; END $$""")
        for _ in range(5):
            session.query("SELECT caught(0), caught(0)")
            session.send(message("P", b"\0SELECT caught(g) FROM generate_series(1, 3) g\0\0\0") +
                         message("B", bytes(8)) + message("E", b"\0" + (100).to_bytes(4, "big")) + message("S"))
            rows = session.results()[-1].rows
            check(rows == [("1",), ("2",), ("3",)], f"the portal returns {rows}")


def portals_that_are_no_queries(cluster):
    """FETCH does not start them, and only the client itself can EXECUTE their statements."""
    with cluster.session(1, 60) as session:
        session.query("CREATE TABLE fetched (id int PRIMARY KEY)")
        for statement in ("", "SHOW work_mem", "SET work_mem = 100", "EXPLAIN SELECT 1", "CREATE TABLE other ()",
                          "INSERT INTO fetched SELECT generate_series(1, 3000) RETURNING id",
                          "WITH d AS (DELETE FROM fetched RETURNING id) TABLE d"):
            session.query("BEGIN")
            session.send(message("P", b"\0" + statement.encode() + bytes(3)) + message("B", b"p" + bytes(8)) +
                         message("S"))
            session.results()
            result = outcome(session, "FETCH 1 p")
            check(result == "0A000", f"FETCH from the portal of '{statement}' gives {result}")
            session.query("ROLLBACK")
        for statement, of_client in (("", "0A000"), ("EXECUTE s", "54001"), ("COMMIT", []), ("ROLLBACK", []),
                                     ("COPY fetched FROM STDIN", []), ("SET work_mem = 100", [])):
            session.send(message("P", b"s\0" + statement.encode() + bytes(3)) + message("S"))
            session.results()
            result = outcome(session, "EXECUTE s")
            check(result == of_client, f"EXECUTE of '{statement}' gives {result}")
            for caller in ("EXPLAIN EXECUTE s", "DO $$ BEGIN EXECUTE 'EXECUTE s'; END $$"):
                result = outcome(session, caller)
                check(result == "0A000", f"{caller} of '{statement}' gives {result}")
            session.query("DEALLOCATE s")


def cursors_keep_their_snapshot(cluster):
    with cluster.session(1, 60) as writer:
        writer.query("CREATE TABLE kept (id int PRIMARY KEY, v int); INSERT INTO kept VALUES (1, 0)")
        for node in cluster.nodes:
            with cluster.session(node, 60) as session:
                session.query("BEGIN; DECLARE k CURSOR FOR SELECT v FROM kept WHERE id = 1")
                before = writer.value("UPDATE kept SET v = v + 1 WHERE id = 1 RETURNING v - 1")
                check(session.value("FETCH k") == before, f"a cursor on node {node} sees a later update")


def schema_changes(run, cluster):
    with cluster.session(1, 60) as session, cluster.session(1, 60) as rival:
        session.query("""CREATE TABLE altered (); CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS
              $$ BEGIN PERFORM pg_advisory_lock(7) WHERE current_setting('a.b', true) = 'mine'; END $$;
            CREATE EVENT TRIGGER noted ON ddl_command_start EXECUTE FUNCTION note(); SET a.b = mine""")
        rival.query("BEGIN; ALTER TABLE altered ADD x int")
        restarts = ranges.metric(cluster, 1, "orrery_sql_restarts_total")
        session.query("BEGIN")
        result = meet(run, session, "ALTER TABLE altered ADD y int; COMMIT", rival, "COMMIT")
        check(ranges.metric(cluster, 1, "orrery_sql_restarts_total") > restarts, "the change did not run again")
        check((result, session.value(LOCK_COUNT)) == ([], "1"), f"the trigger's lock was not counted once: {result}")


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    victims(run, cluster)
    large_results(cluster)
    running_portals(cluster)
    portals_that_are_no_queries(cluster)
    cursors_keep_their_snapshot(cluster)
    schema_changes(run, cluster)
    cluster.down()


run_module.main(test, "reruns", deadline=180)
