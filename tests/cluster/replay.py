#!/usr/bin/python3
"""orrery.replay_transactions: a transaction that conflicts continues if a replay shows its client the same results, and
fails with 40001 otherwise (T43)."""

import re

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError, Session

ADD = "UPDATE t SET n = n + 1 WHERE id = 1"
# What the transaction does before a rival commits ADD and it runs ADD itself.
REPLAYED = (
    [],
    ["SELECT now(), clock_timestamp(), statement_timestamp(), random(), gen_random_uuid()"],
    ["SELECT gen_salt('bf'), gen_random_bytes(8)::text"],
    ["SELECT setseed(0.5)", "SELECT random()"],
    ["INSERT INTO log DEFAULT VALUES RETURNING *", "SELECT currval('log_id_seq'), lastval()"],
    ["SAVEPOINT s", "SELECT 1 / 0", "ROLLBACK TO s", "INSERT INTO log DEFAULT VALUES"],
    ["DECLARE c CURSOR FOR SELECT id FROM t WHERE id > 1 ORDER BY id", "FETCH c"],
    ["SET LOCAL work_mem = '9MB'", "SHOW work_mem", "NOTIFY news"],
    ["DO $$ BEGIN RAISE NOTICE 'once'; INSERT INTO log DEFAULT VALUES; END $$"],
    ["SELECT n >= 0 FROM t WHERE id = 1"],
)
REFUSED = (
    ["SELECT n FROM t WHERE id = 1"],
    ["DO $$ BEGIN RAISE NOTICE '%', (SELECT n FROM t WHERE id = 1); END $$"],
    ["UPDATE t SET n = n WHERE id = 3 AND (SELECT n % 2 = 0 FROM t WHERE id = 1)"],
    ["SAVEPOINT s", "SELECT ('x' || n)::int FROM t WHERE id = 1", "ROLLBACK TO s"],
    ["SELECT pg_advisory_lock(1)"],
    ["SELECT setval('other', 5)"],
    ["SELECT pg_current_xact_id()"],
    ["CREATE TABLE u (a int)"],
    [f"SELECT length('{'x' * 1_100_000}')"],
)


def outcome(send, session, statement):
    try:
        return send(session, statement).tag
    except ServerError as error:
        return error.sqlstate


def conflict(session, rival, level, send, statements):
    """Returns whether the transaction has committed."""
    state = "SELECT n, (SELECT count(*) FROM log) FROM t WHERE id = 1"
    before = rival.rows(state)[0]
    for statement in (f"BEGIN ISOLATION LEVEL {level}", "SELECT id FROM t ORDER BY id", *statements):
        outcome(send, session, statement)
    rival.query(ADD)
    seen = outcome(send, session, ADD), outcome(send, session, "COMMIT")
    check(seen in (("UPDATE 1", "COMMIT"), ("40001", "ROLLBACK")), f"{statements}: {seen}")
    committed = seen[1] == "COMMIT"
    added = [int(now) - int(then) for now, then in zip(rival.rows(state)[0], before)]
    check(added == [1 + committed, committed and "INSERT" in "".join(statements)], f"{statements} has added {added}")
    return committed


def check_write_skew(session, rival):
    """The conflict shows only at COMMIT. The replay must not hide it if the client has seen the old value."""
    for read, expected in (("sum(n)", "40001"), ("sum(n) >= 0", "COMMIT")):
        session.query("BEGIN ISOLATION LEVEL SERIALIZABLE")
        session.query(f"SELECT {read} FROM t; UPDATE t SET n = n + 1 WHERE id = 2")
        rival.query(f"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(n) FROM t; {ADD}; COMMIT")
        check(outcome(Session.query, session, "COMMIT") == expected, f"after reading {read}, not {expected}")
        check(session.transaction_status == "I", "COMMIT has left a transaction open")


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    session, rival = cluster.session(1), cluster.session(2)
    rival.query("""CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0), (3, 0);
                   CREATE TABLE log (id serial PRIMARY KEY, at timestamptz DEFAULT now()); CREATE SEQUENCE other;
                   CREATE EXTENSION pgcrypto""")
    check(not conflict(session, rival, "SERIALIZABLE", Session.query, []), "replay is on by default")
    session.query("SET orrery.replay_transactions = on")
    for level in ("REPEATABLE READ", "SERIALIZABLE"):
        for send in (Session.query, Session.execute):
            for statements in REPLAYED + REFUSED:
                committed = conflict(session, rival, level, send, statements)
                check(committed == (statements in REPLAYED), f"{level}, {str(statements)[:200]}: {committed=}")
    check_write_skew(session, rival)
    metrics = cluster.http(1, "/metrics")[1]
    errors = sum(map(int, re.findall(r'^orrery_sql_retry_errors_total{cause="\w+_conflict"} (\d+)', metrics, re.M)))
    check(errors == 4 * len(REFUSED) + 2, f"the metric counts {errors} errors")
    session.close()
    rival.close()
    cluster.down()


run_module.main(test, "replay", deadline=120)
