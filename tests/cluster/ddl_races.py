#!/usr/bin/python3
"""A statement that waits for a schema change has the outcome of a serial order of the two.

The oracle is the same pair in one transaction that is rolled back. The short form tries the pairs that have failed
before, and a sample of the others.
"""

import argparse
import itertools
import os
import select
from typing import Any

from harness import run as run_module, servers
from harness.run import LONG, Run, check
from harness.wire import ServerError, Session, message

SAMPLE = 20
LOOKS = 25  # a statement also waits briefly when it reads past the other transaction's writes
# Each table has a column of its own, which tells it from its namesake.
SETUP = """
    ALTER DATABASE fixture SET orrery.partition_regions = 'eu,us';
    CREATE SCHEMA live AUTHORIZATION ann; CREATE SCHEMA stage AUTHORIZATION ann;
    GRANT CREATE ON SCHEMA live TO PUBLIC;
    CREATE DOMAIN amount AS int; CREATE TYPE pair AS (a int); CREATE TYPE other AS (a int);
    CREATE TABLE live.t (id int PRIMARY KEY, y int, z amount, of_live int);
    CREATE TABLE stage.t (id int PRIMARY KEY, y int, z amount, of_stage int);
    CREATE TABLE live.r (id int PRIMARY KEY, home text) WITH (regional_by = home);
    CREATE TABLE stage.r (id int PRIMARY KEY, home text) WITH (regional_by = home);
    CREATE TABLE typed OF pair; CREATE TABLE first (id int); CREATE TABLE last (id int);
    INSERT INTO live.t VALUES (1, 1, -1); INSERT INTO stage.r VALUES (1, 'us');
    CREATE INDEX by_y ON live.t (y); CREATE STATISTICS joint ON y, z FROM live.t;
    CREATE TABLE summed AS SELECT 1 AS id;
    CREATE MATERIALIZED VIEW summary AS TABLE summed; CREATE UNIQUE INDEX ON summary (id);
    CREATE FUNCTION f() RETURNS int RETURN 1;
    CREATE FUNCTION norm(v int) RETURNS int IMMUTABLE RETURN v;
    CREATE TABLE normed (id int PRIMARY KEY, n int GENERATED ALWAYS AS (norm(id)) STORED);
    INSERT INTO normed VALUES (1); CREATE UNIQUE INDEX by_norm ON normed (norm(id));
    GRANT USAGE ON SCHEMA live TO cyd; GRANT ALL ON live.t TO cyd;
    ALTER TABLE live.t OWNER TO ann; ALTER TABLE first OWNER TO cyd; ALTER TABLE last OWNER TO cyd"""
SWAP = "ALTER SCHEMA live RENAME TO x; ALTER SCHEMA stage RENAME TO live; ALTER SCHEMA x RENAME TO stage"
NEW_NORM = "CREATE OR REPLACE FUNCTION norm(v int) RETURNS int IMMUTABLE RETURN abs(v); REINDEX INDEX by_norm"
REVOKE = "INSERT INTO live.t VALUES (3); REVOKE USAGE ON SCHEMA live FROM cyd"
REFILL = "TRUNCATE summed; INSERT INTO summed VALUES (7)"
# Records whether LOCK TABLE has locked the table that has the name now.
LOCK = """LOCK live.t IN {} MODE; INSERT INTO first SELECT count(*) FROM pg_locks
          WHERE pid = pg_backend_pid() AND relation = 'live.t'::regclass HAVING count(*) = 0"""
# @ is the database.
FORMER_FAULTS = [
    ("REVOKE CREATE ON SCHEMA live FROM PUBLIC", "GRANT USAGE ON SCHEMA live TO bob"),
    ("REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC", "GRANT USAGE ON LANGUAGE plpgsql TO bob"),
    ("REVOKE CONNECT ON DATABASE @ FROM PUBLIC", "ALTER DATABASE @ OWNER TO bob"),
    ("DROP SCHEMA stage CASCADE", "GRANT USAGE ON SCHEMA stage TO bob"),
    ("ALTER SCHEMA stage OWNER TO bob", "SET LOCAL ROLE ann; DROP SCHEMA stage CASCADE"),
    (SWAP, "DROP SCHEMA stage CASCADE"),
    ("ALTER FUNCTION f RENAME TO g", "DROP FUNCTION f"),
    ("ALTER INDEX live.by_y RENAME TO kept", "DROP INDEX live.by_y"),
    ("ALTER STATISTICS joint RENAME TO kept", "DROP STATISTICS joint"),
    ("ALTER TABLE last OWNER TO bob", "DROP OWNED BY cyd"),
    ("SELECT FROM last; ALTER TABLE first OWNER TO bob", "DROP OWNED BY cyd"),
    (f"SELECT FROM live.t; {SWAP}", "ALTER TABLE live.t ADD x int, DROP y"),
    (f"SELECT FROM live.r_us; {SWAP}", "ALTER DATABASE @ SET orrery.partition_regions = 'eu'"),
    ("ALTER TABLE live.t RENAME z TO w; ALTER TABLE live.t RENAME y TO z", "ALTER DOMAIN amount ADD CHECK (VALUE > 0)"),
    ("ALTER TABLE typed OF other", "ALTER TYPE pair ADD ATTRIBUTE b int CASCADE"),
    (SWAP, "ALTER TABLE last SET SCHEMA stage"),
    (SWAP, "CREATE TABLE stage.fresh (id int)"),
    (f"SELECT FROM live.t; {SWAP}", "ALTER TABLE live.t RENAME TO u"),
    (f"SELECT FROM live.t; {SWAP}", "DROP TABLE live.t"),
    (f"TRUNCATE live.t; {SWAP}", "INSERT INTO live.t VALUES (2)"),
    ("DROP SCHEMA live CASCADE; ALTER SCHEMA stage RENAME TO live", "INSERT INTO live.t VALUES (2)"),
    (f"LOCK live.t; {REVOKE}", "SET LOCAL ROLE cyd; DELETE FROM live.t"),
    (REVOKE, "SET LOCAL ROLE cyd; TRUNCATE live.t"),
    (f"TRUNCATE live.t; {SWAP}", LOCK.format("ROW EXCLUSIVE")),
    (f"TRUNCATE live.t; {SWAP}", LOCK.format("SHARE")),
    ("DROP TABLE live.t; CREATE TABLE live.t (id int)", LOCK.format("SHARE")),
    (REFILL, "CREATE TABLE copied AS TABLE summed"),
    (REFILL, "CREATE MATERIALIZED VIEW copied AS TABLE summed; INSERT INTO first SELECT id FROM copied"),
    (REFILL, "REFRESH MATERIALIZED VIEW summary; INSERT INTO first TABLE summary"),
    (REFILL, "REFRESH MATERIALIZED VIEW CONCURRENTLY summary; INSERT INTO first TABLE summary"),
    (NEW_NORM, "INSERT INTO normed VALUES (-1)"),
]
MORE = [
    "GRANT SELECT ON ALL TABLES IN SCHEMA live TO bob",
    "ALTER DEFAULT PRIVILEGES IN SCHEMA live GRANT SELECT ON TABLES TO bob",
    "REASSIGN OWNED BY ann TO cyd",
    "ALTER DATABASE @ CONNECTION LIMIT 50",
    "ALTER TABLE live.t ALTER y TYPE bigint, DROP z",
    "ALTER FUNCTION f SECURITY DEFINER",
    "DROP DOMAIN amount CASCADE",
    "TRUNCATE live.t",
    "DO $$BEGIN CREATE TABLE done AS TABLE summed; END$$",
]
FIRST, SECOND = (list(dict.fromkeys([*column, *MORE])) for column in zip(*FORMER_FAULTS))
FIRST += ["ALTER TABLE last SET SCHEMA stage", "ALTER TABLE live.t RENAME TO u", "DROP TABLE live.t"]
FACTS = """
    SELECT concat_ws(' ', nspname, nspowner::regrole, nspacl) FROM pg_namespace WHERE oid > 16383
    UNION ALL SELECT concat_ws(' ', oid::regclass, relowner::regrole, relacl, reloftype::regtype)
      FROM pg_class WHERE oid > 16383
    UNION ALL SELECT concat_ws(' ', attrelid::regclass, attname, atttypid::regtype)
      FROM pg_attribute WHERE attrelid > 16383 AND attnum > 0 AND NOT attisdropped
    UNION ALL SELECT concat_ws(' ', conrelid::regclass, contypid::regtype, pg_get_constraintdef(oid))
      FROM pg_constraint WHERE oid > 16383
    UNION ALL SELECT concat_ws(' ', oid::regproc, proowner::regrole, prosecdef) FROM pg_proc WHERE oid > 16383
    UNION ALL SELECT concat_ws(' ', stxname, stxrelid::regclass) FROM pg_statistic_ext
    UNION ALL SELECT concat_ws(' ', defaclnamespace::regnamespace, defaclacl) FROM pg_default_acl
    UNION ALL SELECT concat_ws(' ', lanname, lanacl) FROM pg_language
    UNION ALL SELECT concat_ws(' ', datdba::regrole, datacl, datconnlimit)
      FROM pg_database WHERE datname = current_database()"""


def facts(session: Session) -> set[str]:
    found = {fact for fact, in session.rows(FACTS)}
    for table, in session.rows("SELECT oid::regclass FROM pg_class WHERE oid > 16383 AND relkind = 'r'"):
        found.update(f"{table} {row}" for row, in session.rows(f"SELECT x::text FROM {table} x"))
    return found


def outcome(session: Session, statement: str = "") -> str:
    try:
        session.query(statement) if statement else session.results()
        return "ok"
    except ServerError as error:
        return str(error.sqlstate)


def in_series(session: Session, statements: list[str]) -> tuple[list[str], set[str]]:
    session.query("BEGIN")
    outcomes = []
    for statement in statements:
        outcomes.append(outcome(session, f"SAVEPOINT s; {statement}; RESET ROLE"))
        if outcomes[-1] != "ok":
            session.query("ROLLBACK TO s")
    found = facts(session)
    session.query("ROLLBACK")
    return outcomes, found


def outcome_behind(run: Run, sessions: list[Session], first: str, second: str) -> str:
    holder, waiter, observer = sessions
    pid = waiter.value("SELECT pg_backend_pid()")
    waits = f"SELECT FROM pg_stat_activity WHERE pid = {pid} AND wait_event_type = 'Lock'"
    holder.query(f"BEGIN; {first}")
    waiter.send(message("Q", second.encode() + b"\0"))
    for _ in range(LOOKS):
        run.wait_until(lambda: select.select([waiter.socket], [], [], 0.005)[0] or observer.rows(waits), 30,
                       f"{second} ends or waits", 0.01)
    holder.query("COMMIT")
    return outcome(waiter)


def race(run: Run, sessions: list[Session], first: str, second: str) -> str:
    """Returns a description of the fault, if there is one."""
    observer = sessions[-1]
    (first_alone, second_after), forward = in_series(observer, [first, second])
    (second_alone, first_after), backward = in_series(observer, [second, first])
    check(first_alone == "ok", f"{first} fails with {first_alone}")
    if (first, second) not in FORMER_FAULTS and run.random.random() < 0.5:
        facts(sessions[1])  # a node that has the tables cached takes another path
    result, found = outcome_behind(run, sessions, first, second), facts(observer)
    # A statement may fail with any error if it then has no effect.
    allowed = [(second_after, forward), *([(second_alone, backward)] if first_after == "ok" else [])]
    if any((result == "ok") == (wanted == "ok") and found == state for wanted, state in allowed):
        return "" if result != "XX000" else f"{second} behind {first}: an internal error"
    return f"{second} behind {first}: {result}, in series {second_after}; differences: {sorted(found ^ forward)}"


def race_in_copy(run: Run, cluster: Any, admin: Session, name: str, pair: tuple[str, str]) -> str:
    admin.query(f"CREATE DATABASE {name} TEMPLATE fixture")
    sessions = [Session(cluster.nodes[node].port, database=name, timeout=60) for node in (1, 2, 3)]
    first, second = (statement.replace("@", name) for statement in pair)
    fault = race(run, sessions, first, second)
    for session in sessions:
        session.close(politely=True)
    if not fault:
        admin.query(f"DROP DATABASE {name} WITH (FORCE)")
    return fault


def initial_schema_is_held(run: Run, cluster: Any) -> None:
    """Unlike its copies, the schema `public` of a new cluster has no record until its first use."""
    sessions = [cluster.session(node, 60) for node in (1, 2, 3)]
    result = outcome_behind(run, sessions, "DROP SCHEMA public CASCADE", "CREATE TABLE public.orphan (id int)")
    check(result == "3F000", f"a table is created in a dropped schema: {result}")


def no_grant_is_lost(cluster: Any) -> None:
    """Within a routine or a block, too, the waiter starts again from what the other has granted."""
    one, other = cluster.session(1, 60), cluster.session(2, 60)
    for number, form in enumerate(("{}", "DO $$BEGIN {}; END$$", "BEGIN; SAVEPOINT s; {}; COMMIT") * 5):
        one.query(f"CREATE SCHEMA shared{number}")
        for session, role in (one, "ann"), (other, "bob"):
            session.send(message("Q", form.format(f"GRANT USAGE ON SCHEMA shared{number} TO {role}").encode() + b"\0"))
        check([outcome(one), outcome(other)] == ["ok", "ok"], f"concurrent grants fail in {form}")
        acl = one.value(f"SELECT nspacl FROM pg_namespace WHERE nspname = 'shared{number}'")
        check("ann=" in acl and "bob=" in acl, f"a grant is lost in {form}: {acl}")


def test(run: Run) -> None:
    if run.options.planted:
        os.environ["DBSERVER_TEST_PLANT"] = "keeps-outdated-basis"
    cluster = servers.Cluster(run, 3)
    for number in 1, 2, 3:  # a commit within the waiter's uncertainty interval would move an outdated snapshot
        (cluster.folder / f"node{number}").mkdir(parents=True)
        (cluster.folder / f"node{number}" / "options").write_text("--max-clock-offset=50\n", encoding="ascii")
    cluster.up()
    admin = cluster.session(1, 60)
    admin.query("CREATE ROLE ann; CREATE ROLE bob; CREATE ROLE cyd")
    admin.query("CREATE DATABASE fixture")
    with Session(cluster.nodes[1].port, database="fixture", timeout=60) as session:
        session.query(SETUP)
    if run.options.planted:
        for name, pair in ("change", FORMER_FAULTS[0]), ("query", FORMER_FAULTS[-1]):
            check(race_in_copy(run, cluster, admin, name, pair), f"the planted bug is not found in a {name}")
        return
    initial_schema_is_held(run, cluster)
    others = [pair for pair in itertools.product(FIRST, SECOND) if pair not in FORMER_FAULTS]
    pairs = FORMER_FAULTS + (others if LONG else run.random.sample(others, SAMPLE))
    faults = [race_in_copy(run, cluster, admin, f"race{number}", pair) for number, pair in enumerate(pairs)]
    check(not any(faults), "\n".join(filter(None, faults)))
    run.say(f"{len(pairs)} pairs have serial outcomes")
    no_grant_is_lost(cluster)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--planted", action="store_true", help="only check that the planted bug is found")


run_module.main(test, "ddl_races", 2400 if LONG else 600, add_options=add_options)
