#!/usr/bin/python3
"""Prepared transactions outlive whoever prepared them: kill -9 of the gateway, and of all nodes, before their end.

Rows are counted: what was prepared is there after COMMIT PREPARED, whole, and nothing of it after ROLLBACK PREPARED; so
are the tables that it has made. Meanwhile its rows and its advisory lock are held for longer than an abandoned
transaction's would be. One of them is SERIALIZABLE: who reads its rows would wait, so it ends first.
"""

import time

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError

ABANDONED_SECONDS = 5.0  # after which a transaction without heartbeats is over


def prepare(cluster, node, name, rows, level="READ COMMITTED"):
    """Changes rows of two tables, makes one, and prepares that."""
    session = cluster.session(node, timeout=60)
    session.query(f"BEGIN ISOLATION LEVEL {level}")
    session.query(f"CREATE TABLE made_{rows[0]} AS SELECT id FROM accounts WHERE id = {rows[0]}")
    session.query(f"SELECT pg_advisory_xact_lock({rows[0]})")
    for row in rows:
        session.query(f"UPDATE accounts SET balance = balance - 1 WHERE id = {row}")
        session.query(f"INSERT INTO moves VALUES ('{name}', {row})")
    session.query(f"SELECT id FROM accounts WHERE id = {rows[0] + 50} FOR UPDATE")
    session.query(f"DELETE FROM accounts WHERE id = {rows[0] + 51}")  # which a trigger skips
    session.query(f"PREPARE TRANSACTION '{name}'")
    return session


def names(session):
    return [row[0] for row in session.query("SELECT gid FROM pg_prepared_xacts ORDER BY gid").rows]


def is_locked(session, row):
    try:
        session.query(f"SELECT id FROM accounts WHERE id = {row} FOR UPDATE NOWAIT")
    except ServerError as error:
        check(error.sqlstate == "55P03", f"row {row}: {error.sqlstate} {error.message}")
        return True
    return False


def takes_advisory_lock(session, number):
    taken = session.query(f"SELECT pg_try_advisory_lock({number})").rows[0][0] == "t"
    if taken:
        session.query(f"SELECT pg_advisory_unlock({number})")
    return taken


def check_held(cluster, node, prepared):
    """`prepared`: name → rows. All of them are listed, and their rows locked."""
    session = cluster.session(node, timeout=60)
    check(names(session) == sorted(prepared), f"node {node} shows {names(session)}, not {sorted(prepared)}")
    for name, rows in prepared.items():
        for row in (*rows, rows[0] + 50, rows[0] + 51):
            check(is_locked(session, row), f"row {row} of {name} is free")
        check(not takes_advisory_lock(session, rows[0]), f"the advisory lock of {name} is free")
    check(not is_locked(session, 99), "a row that nobody has changed is locked")


def end(cluster, node, name, rows, commits):
    session = cluster.session(node, timeout=60)
    session.query(f"{'COMMIT' if commits else 'ROLLBACK'} PREPARED '{name}'")
    moved = int(session.query(f"SELECT count(*) FROM moves WHERE name = '{name}'").rows[0][0])
    paid = int(session.query("SELECT sum(100 - balance) FROM accounts").rows[0][0])
    all_moved = int(session.query("SELECT count(*) FROM moves").rows[0][0])
    wanted = len(rows) if commits else 0
    check((moved, paid) == (wanted, all_moved), f"{name}: {moved} moves, not {wanted}; {paid} paid, {all_moved} moved")
    made = session.query(f"SELECT to_regclass('made_{rows[0]}') IS NOT NULL").rows[0][0] == "t"
    check(made == commits, f"{name}: the table that it has made is {'there' if made else 'gone'}")
    if made:
        there = [row[0] for row in session.query(f"TABLE made_{rows[0]}").rows]
        check(there == [str(rows[0])], f"{name}: its table has other rows")
        session.query(f"DROP TABLE made_{rows[0]}")
    check(takes_advisory_lock(session, rows[0]), f"{name}: its advisory lock is still held")
    for row in (*rows, rows[0] + 50, rows[0] + 51):
        check(not is_locked(session, row), f"row {row} of {name} is still locked")


def one_round(run, cluster, number):
    begins = {"a": 1, "b": 11, "c": 21, "d": 31}
    rows = {f"{number}.{name}": list(range(first, first + 3)) for name, first in begins.items()}
    first, *others = rows
    prepare(cluster, 1, first, rows[first])
    cluster.kill(1)
    time.sleep(ABANDONED_SECONDS + 2)
    check_held(cluster, 2, {first: rows[first]})
    end(cluster, 3, first, rows[first], commits=True)
    cluster.up()
    for node, name in enumerate(others, 1):
        prepare(cluster, node, name, rows[name], "SERIALIZABLE" if node == 1 else "READ COMMITTED")
    cluster.kill_all()
    time.sleep(ABANDONED_SECONDS)
    cluster.up()
    cluster.wait_whole(60)
    for node, name in enumerate(others, 1):
        end(cluster, node % 3 + 1, name, rows[name], commits=node != 2)
        check_held(cluster, node, {name: rows[name] for name in others[node:]})
    check(names(cluster.session(2)) == [], "something is left of transactions that have ended")
    run.say(f"round {number}: {len(rows)} prepared transactions outlived their nodes")


def test(run):
    cluster = servers.make(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    session = cluster.session(1, timeout=60)
    session.query("CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL)")
    session.query("CREATE TABLE moves (name text, account int REFERENCES accounts)")
    session.query("INSERT INTO accounts SELECT n, 100 FROM generate_series(1, 100) n")
    session.query("CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'")
    session.query("CREATE TRIGGER keep BEFORE DELETE ON accounts FOR EACH ROW EXECUTE FUNCTION skip()")
    for number in range(1, (run.options.rounds or 1) + 1):
        one_round(run, cluster, number)
    cluster.down()


run_module.main(test, "two_phase", deadline=240)
