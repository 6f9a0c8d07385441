#!/usr/bin/python3
"""Table locks across three nodes: statements wait for open transactions exactly where they do in PostgreSQL."""

import concurrent.futures
import itertools

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError, message

SETUP = """
    DROP SCHEMA IF EXISTS {0} CASCADE; CREATE SCHEMA {0};
    CREATE TABLE parent (id int PRIMARY KEY);
    CREATE TABLE t (id int PRIMARY KEY, v int, p int);
    CREATE INDEX t_v ON t (v);
    INSERT INTO parent VALUES (1); INSERT INTO t VALUES (1, 1, 1), (2, 2, 1);
    ALTER TABLE t ADD CONSTRAINT positive CHECK (v > 0) NOT VALID;
    ALTER TABLE t ADD CONSTRAINT known FOREIGN KEY (p) REFERENCES parent NOT VALID"""
READ, WRITE = "SELECT * FROM t", "UPDATE t SET v = v + 1 WHERE id = 1"
LOCKS = [f"LOCK t IN {mode} MODE" for mode in (
    "ACCESS SHARE", "ROW SHARE", "ROW EXCLUSIVE", "SHARE UPDATE EXCLUSIVE", "SHARE", "SHARE ROW EXCLUSIVE", "EXCLUSIVE",
    "ACCESS EXCLUSIVE")]
DDL = [
    "GRANT SELECT ON t TO PUBLIC",
    "GRANT UPDATE (v) ON t TO PUBLIC",
    "REVOKE ALL ON t FROM PUBLIC",
    "COMMENT ON TABLE t IS 'x'",
    "COMMENT ON COLUMN t.v IS 'x'",
    "COMMENT ON CONSTRAINT positive ON t IS 'x'",
    "COMMENT ON INDEX t_v IS 'x'",
    "ALTER TABLE t VALIDATE CONSTRAINT positive",
    "ALTER TABLE t VALIDATE CONSTRAINT known",
    "ALTER TABLE t SET (fillfactor = 70)",
    "ALTER TABLE t ALTER v SET STATISTICS 50",
    "ALTER TABLE t CLUSTER ON t_v",
    "ALTER INDEX t_v RENAME TO renamed",
    "ANALYZE t",
    "CREATE STATISTICS s ON v, p FROM t",
    "CREATE VIEW w AS SELECT * FROM t",
    "CREATE MATERIALIZED VIEW m AS SELECT * FROM t",
    "CREATE TABLE similar_one (LIKE t INCLUDING ALL)",
    "CREATE SEQUENCE q OWNED BY t.v",
    "CREATE INDEX ON t (p)",
    "CREATE UNIQUE INDEX ON t (id, v)",
    "CREATE TABLE child (id int REFERENCES t)",
    "ALTER TABLE t ADD FOREIGN KEY (p) REFERENCES parent",
    "ALTER TABLE parent ADD FOREIGN KEY (id) REFERENCES t",
    "CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION public.unchanged()",
    "ALTER TABLE t ADD c int",
    "ALTER TABLE t ALTER v TYPE bigint",
    "ALTER TABLE t ALTER v SET NOT NULL",
    "ALTER TABLE t ENABLE ROW LEVEL SECURITY",
    "ALTER TABLE t RENAME p TO q",
    "DROP INDEX t_v",
    "TRUNCATE t",
    "DROP TABLE t",
]
PAIRS = [*itertools.product((READ, WRITE), DDL + LOCKS), *itertools.product(DDL + LOCKS, (READ, WRITE)),
         *itertools.product(LOCKS, LOCKS), ("DROP TABLE t", "SELECT 't'::regclass, 't_v'::regclass")]
LANES = 6
CIRCLES = list(itertools.product((
    ("DROP SEQUENCE s", "SELECT nextval('s')"), ("ALTER SEQUENCE s RESTART", "SELECT setval('s', 5)"),
    ("ALTER SEQUENCE s RESTART", "TABLE s"), ("DROP TABLE u", "SELECT nextval('u_id_seq')"),
    ("DROP TABLE u", "TABLE u"), ("TRUNCATE u RESTART IDENTITY", "SELECT nextval('u_id_seq')")),
    ("LOCK held", "DELETE FROM held")))
# @ differs between sessions.
QUEUED = list(itertools.product((
    "ALTER SEQUENCE s CACHE 3", "ALTER SEQUENCE s OWNED BY u.id", "CREATE TABLE n@ (i int DEFAULT nextval('s'))",
    "GRANT ALL ON s TO PUBLIC", "TRUNCATE u RESTART IDENTITY", "ALTER TABLE u ADD c@ serial",
    "CREATE OR REPLACE VIEW v AS SELECT @ AS a"), ("READ COMMITTED", "SERIALIZABLE")))


def start(session, statement):
    session.send(message("Q", statement.encode() + b"\0"))


def outcome(session, statement=None):
    try:
        session.query(statement) if statement else session.results()
        return "ok"
    except ServerError as error:
        return error.sqlstate


def meet(sessions, first, second, timeout):
    sessions[0].query(f"BEGIN; {first}")
    result = outcome(sessions[1], f"BEGIN; SET LOCAL lock_timeout = '{timeout}'; {second}")
    for session in reversed(sessions):
        session.query("ROLLBACK")
    return result


def compare_lane(cluster, postgres, lane):
    ours = [cluster.session(1, 60), cluster.session(1 + lane % 3, 60)]
    theirs = [postgres.session(1, 60), postgres.session(1, 60)]
    for session in ours + theirs:
        session.query(f"SET search_path = lane{lane}")
    for session in ours[0], theirs[0]:
        session.query(SETUP.format(f"lane{lane}"))
    differences = []
    for first, second in PAIRS[lane::LANES]:
        wanted = meet(theirs, first, second, "50ms")
        found = meet(ours, first, second, "10s" if wanted == "ok" else "100ms")
        if found != wanted:
            differences.append(f"{second} after {first}: {found}, in PostgreSQL {wanted}")
    return differences


def await_waiter(run, session):
    run.wait_until(lambda: session.rows("SELECT FROM pg_locks WHERE NOT granted"), 30, "pg_locks shows the wait")


def waiting_changes_block_nobody(run, holder, changer, other):
    for statement in ("CREATE INDEX CONCURRENTLY t_p ON t (p)", "REINDEX INDEX CONCURRENTLY t_p",
                      "DROP INDEX CONCURRENTLY t_p"):
        holder.query(f"BEGIN; {WRITE}")
        start(changer, statement)
        await_waiter(run, other)
        other.query(f"{READ}; UPDATE t SET v = v + 1 WHERE id = 2")
        holder.query(f"{WRITE}; COMMIT")
        changer.results()
        check(not other.rows("SELECT * FROM orrery.index_faults"), f"{statement} left a wrong index")


def online_changes_take_turns(sessions):
    for turn in range(3):
        for number, session in enumerate(sessions):
            start(session, f"CREATE INDEX CONCURRENTLY i_{turn}_{number} ON parent (id)")
        for session in sessions:
            session.results()


def deadlocks_are_found(run, first, second, other):
    for held, wanted in ((READ, "LOCK t"), (WRITE, "CREATE INDEX ON t (p)")):
        first.query(f"BEGIN; {held}")
        second.query("BEGIN; INSERT INTO parent VALUES (7); SELECT FROM parent FOR UPDATE")
        start(second, wanted)
        await_waiter(run, other)
        ends = {outcome(first, "SELECT FROM parent FOR UPDATE"), outcome(second)}
        check(ends == {"ok", "40P01"}, f"a deadlock through {wanted} ended with {ends}")
        first.query("ROLLBACK")
        second.query("ROLLBACK")


def deadlocks_through_other_objects(run, cluster):
    """A session that holds a table or a row waits for an object, whose changer then wants that table or row."""
    def meet_in_circle(number):
        (change, use), wanted = CIRCLES[number]
        user, changer = cluster.session(1 + number % 3, 60), cluster.session(1 + number // 3 % 3, 60)
        observer, pid = cluster.session(1, 60), user.value("SELECT pg_backend_pid()")
        changer.query(f"CREATE SCHEMA circle{number}")
        for session in user, changer:
            session.query(f"SET search_path = circle{number}")
        changer.query("CREATE TABLE held AS SELECT 1; CREATE SEQUENCE s; CREATE TABLE u (id serial)")
        user.query("BEGIN; SET LOCAL statement_timeout = '50s'; SELECT FROM held FOR UPDATE")
        changer.query(f"BEGIN; {change}")
        start(user, use)
        waits = f"SELECT FROM pg_locks WHERE pid = {pid} AND NOT granted"
        run.wait_until(lambda: observer.rows(waits), 6, f"pg_locks shows that {use} waits for {change}")
        start(changer, f"{wanted}; ROLLBACK")
        ends = [outcome(user), outcome(user, "ROLLBACK"), outcome(changer)]
        check(sorted(ends) == ["40P01", "ok", "ok"], f"{change}, {use} and {wanted} ended with {ends}")

    with concurrent.futures.ThreadPoolExecutor(LANES) as pool:
        list(pool.map(meet_in_circle, range(len(CIRCLES))))


def deadlocks_in_queues(run, cluster):
    """Each ends, whichever session has the largest pid. A step with COMMIT is a session's last, and has to wait."""
    insert, share = "INSERT INTO a VALUES (1)", "LOCK a IN SHARE MODE"
    schedules = ([(0, insert), (1, insert), (0, f"{share}; COMMIT"), (1, f"{share}; COMMIT")],
                 [(0, share), (1, share), (2, f"{insert}; COMMIT"), (0, f"{insert}; COMMIT"), (1, f"{insert}; COMMIT")],
                 [(2, "TABLE b"), (1, share), (0, f"{insert}; COMMIT"), (1, "LOCK b; COMMIT"), (2, f"{share}; COMMIT")])

    def run_schedule(number, steps, nodes):
        observer, sessions = cluster.session(1, 60), [cluster.session(node, 60) for node in nodes]
        observer.query(f"CREATE SCHEMA q{number}; CREATE TABLE q{number}.a (i int); CREATE TABLE q{number}.b (i int)")
        for session in sessions:
            session.query(f"SET search_path = q{number}; SET statement_timeout = '50s'; BEGIN")
        with concurrent.futures.ThreadPoolExecutor(len(sessions)) as pool:
            ends = []
            for who, statement in steps:
                if not statement.endswith("COMMIT"):
                    sessions[who].query(statement)
                    continue
                ends.append(pool.submit(outcome, sessions[who], statement))
                waits = f"SELECT FROM pg_locks WHERE pid = {sessions[who].backend_key[0]} AND NOT granted"
                run.wait_until(lambda: any(end.done() for end in ends) or observer.rows(waits), 30, "the step waits")
            states = {end.result() for end in ends}
        check(states - {"40P01"} == {"ok"}, f"{steps} on the nodes {nodes} ended with {states}")

    cases = itertools.product(schedules, itertools.permutations((1, 2, 3)))
    with concurrent.futures.ThreadPoolExecutor(LANES) as pool:
        for future in [pool.submit(run_schedule, number, *case) for number, case in enumerate(cases)]:
            future.result()


def queued_changes_end(run, cluster):
    """Of the changes that have waited for another, all but the first run again. None may wait for its own lock."""
    def queue_up(number):
        change, level = QUEUED[number]
        holder, *waiters = sessions = [cluster.session(1 + (number + n // 2) % 3, 60) for n in range(4)]
        holder.query(f"CREATE SCHEMA queue{number}")
        for session in sessions:
            session.query(f"SET search_path = queue{number}; SET default_transaction_isolation = '{level}'")
        holder.query("CREATE SEQUENCE s; CREATE TABLE u (id serial); CREATE VIEW v AS SELECT 0 AS a")
        pids = ", ".join(waiter.value("SELECT pg_backend_pid()") for waiter in waiters)
        holder.query("BEGIN; ALTER SEQUENCE s CACHE 2; LOCK u; CREATE OR REPLACE VIEW v AS SELECT 9 AS a")
        for n, waiter in enumerate(waiters):
            start(waiter, "SET LOCAL statement_timeout = '50s'; " + change.replace("@", str(n)))
        observer = cluster.session(1, 60)
        waits = f"SELECT FROM pg_stat_activity WHERE pid IN ({pids}) AND wait_event_type = 'Lock'"
        run.wait_until(lambda: len(observer.rows(waits)) == len(waiters), 6, f"each {change} waits")
        holder.query("COMMIT")
        ends = [outcome(waiter) for waiter in waiters]
        check(set(ends) == {"ok"}, f"{change} under {level} ended with {ends}")

    with concurrent.futures.ThreadPoolExecutor(LANES) as pool:
        list(pool.map(queue_up, range(len(QUEUED))))


def revoke_reaches_open_transactions(user, owner):
    owner.query("CREATE ROLE clerk; GRANT USAGE ON SCHEMA lane0 TO clerk; GRANT SELECT ON t TO clerk")
    user.query(f"BEGIN; SET LOCAL ROLE clerk; {READ}")
    owner.query("REVOKE SELECT ON t FROM clerk")
    check(outcome(user, READ) == "42501", "a revoked privilege is still usable")
    user.query("ROLLBACK")


def prepared_transactions(preparer, other):
    preparer.query(f"BEGIN ISOLATION LEVEL SERIALIZABLE; CREATE TABLE fresh (id int); {READ}; PREPARE TRANSACTION 'p'")
    check(not other.rows("SELECT FROM pg_tables WHERE tablename = 'fresh'"), "a prepared table is visible")
    for catalog, in other.rows("SELECT oid::regclass FROM pg_class WHERE relnamespace = 11 AND relname IN "
                               "('pg_attribute', 'pg_depend', 'pg_description', 'pg_type', 'pg_stats', 'pg_locks')"):
        other.query(f"SELECT count(*), to_regclass('fresh') FROM {catalog}")
    check(outcome(other, "SET LOCAL lock_timeout = '200ms'; DROP TABLE t") == "55P03", "a prepared reader has no lock")
    other.query("CREATE INDEX ON t (p)")
    other.query("COMMIT PREPARED 'p'")


def automatic_analyze_holds_one_partition(run, user, observer):
    """While it cannot read the middle partition, it holds no lock on the others or on their parent."""
    user.query("CREATE TABLE parts (id int) PARTITION BY LIST ((id % 3))")
    for n in range(3):
        user.query(f"CREATE TABLE part{n} PARTITION OF parts FOR VALUES IN ({n})")
    user.query("INSERT INTO parts SELECT generate_series(1, 33000)")
    user.query("BEGIN; LOCK part1")
    analyzed = "SELECT FROM pg_stat_user_tables WHERE relname IN ('part0', 'part2') AND last_autoanalyze IS NOT NULL"
    run.wait_until(lambda: observer.rows(analyzed), 90, "a partition is analyzed", 0.2)
    held = "SELECT FROM pg_locks WHERE granted AND relation::regclass::text IN ('parts', 'part0', 'part2')"
    run.wait_until(lambda: not observer.rows(held), 10, "the other partitions are unlocked", 0.2)
    user.query("LOCK parts")
    user.query("ROLLBACK")
    run.wait_until(lambda: observer.value("SELECT reltuples >= 0 FROM pg_class WHERE relname = 'parts'") == "t", 90,
                   "the parent is analyzed", 0.2)


def test(run):
    cluster, postgres = servers.Cluster(run, 3), servers.PostgresServer(run)
    for server in cluster, postgres:
        server.up()
        server.session(1, 60).query(
            "CREATE FUNCTION unchanged() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'")
    with concurrent.futures.ThreadPoolExecutor(LANES) as pool:
        differences = sum(pool.map(lambda lane: compare_lane(cluster, postgres, lane), range(LANES)), [])
    check(not differences, "\n".join(differences))
    run.say(f"{len(PAIRS)} pairs of statements wait as in PostgreSQL")
    sessions = [cluster.session(node, 60) for node in (1, 2, 3)]
    for session in sessions:
        session.query("SET search_path = lane0")
    waiting_changes_block_nobody(run, *sessions)
    online_changes_take_turns(sessions)
    deadlocks_are_found(run, *sessions)
    deadlocks_through_other_objects(run, cluster)
    deadlocks_in_queues(run, cluster)
    queued_changes_end(run, cluster)
    revoke_reaches_open_transactions(*sessions[:2])
    prepared_transactions(*sessions[:2])
    automatic_analyze_holds_one_partition(run, cluster.session(1, 60), cluster.session(1, 60))


if __name__ == "__main__":
    run_module.main(test, "table_locks", deadline=240)
