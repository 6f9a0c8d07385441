#!/usr/bin/python3
"""Row locks in a leaseholder's memory survive its death (T40). They are lost if their gateway is unreachable too, and a
transaction whose row another one has locked since cannot commit.

None of the statements changes a value, so only versions and locks can reveal the rival (T33).
"""

import itertools
import signal

from harness import ranges, run as run_module, servers
from harness.run import check
from harness.wire import ServerError

TOUCH = f"UPDATE {ranges.TABLE} SET v = v WHERE id = {{}}"
UPSERT = f"INSERT INTO {ranges.TABLE} VALUES ({{}}, 'x') ON CONFLICT (id) DO UPDATE SET v = 'x'"
REPLACE = f"DELETE FROM {ranges.TABLE} WHERE id = {{0}}; INSERT INTO {ranges.TABLE} VALUES ({{0}}, 'x')"
FOR_UPDATE = f"SELECT FROM {ranges.TABLE} WHERE id = {{}} FOR UPDATE"
FOR_KEY_SHARE = FOR_UPDATE.replace("UPDATE", "KEY SHARE")
DELETE = f"DELETE FROM {ranges.TABLE} WHERE id = {{}}"
SKIPPED_UPSERT = (f"INSERT INTO {ranges.TABLE} SELECT * FROM {ranges.TABLE} WHERE id = {{}} "
                  "ON CONFLICT (id) DO UPDATE SET v = 'y' WHERE false")
PAIRS = [*itertools.product((TOUCH, UPSERT, REPLACE), (TOUCH, REPLACE, FOR_UPDATE)), (DELETE, FOR_KEY_SHARE),
         (f"{FOR_UPDATE.replace('UPDATE', 'NO KEY UPDATE')}; {DELETE}".replace("{}", "{0}"), FOR_KEY_SHARE),
         *2 * [("INSERT INTO children VALUES ({})", FOR_UPDATE)], (TOUCH, FOR_UPDATE), (TOUCH, FOR_UPDATE)]
# The last holders lock their rows a second time, which must not hide the loss.
AGAIN = {len(PAIRS) - 3: f"{TOUCH}; ", len(PAIRS) - 2: f"{FOR_UPDATE}; ", len(PAIRS) - 1: f"{DELETE}; "}


def attempt(session, statement):
    try:
        return session.query(statement).tag
    except ServerError as error:
        return error.sqlstate


def begin(cluster, gateway, lock, row):
    session = cluster.session(gateway, 60)
    session.query("BEGIN")
    session.query(lock.format(row))
    session.query(f"INSERT INTO ledger VALUES ({row})")
    return session


def check_lost(cluster, leader, other):
    holders = [begin(cluster, leader, lock, row) for row, (lock, _) in enumerate(PAIRS)]
    collider = begin(cluster, leader, TOUCH, 19)
    insert = f"INSERT INTO {ranges.TABLE} VALUES (30, 'x')"
    cluster.signal(leader, signal.SIGSTOP)
    with cluster.session(other, 60) as session:
        for row, (_, rival) in enumerate(PAIRS):
            session.query(f"BEGIN; {rival.format(row)}; COMMIT")
        session.query(f"{TOUCH.format(19)}; {insert}")
        cluster.signal(leader, signal.SIGCONT)
        cluster.wait_whole(60)
        for row, (holder, (lock, rival)) in enumerate(zip(holders, PAIRS)):
            outcome = attempt(holder, AGAIN.get(row, "").format(row) + "COMMIT")
            check(outcome == "40001", f"{lock}, then {rival} by another transaction: {outcome}")
            holder.close()
        outcome = attempt(collider, insert)
        check(outcome == "40001", f"a duplicate key that the lost lock would have prevented: {outcome}")
        collider.close()
        check(session.value("SELECT count(*) FROM ledger") == "0", "a transaction that failed has written")


def check_recovered(cluster, leader):
    gateway, other = (n for n in sorted(cluster.nodes) if n != leader)
    locks = (TOUCH, UPSERT, REPLACE, DELETE, FOR_UPDATE, FOR_KEY_SHARE, SKIPPED_UPSERT)
    holders = [begin(cluster, gateway, lock, row) for row, lock in enumerate(locks)]
    cluster.kill(leader)
    with cluster.session(other, 60) as session:
        for row, (holder, lock) in enumerate(zip(holders, locks)):
            outcomes = attempt(session, FOR_UPDATE.format(row) + " NOWAIT"), attempt(holder, "COMMIT")
            check(outcomes == ("55P03", "COMMIT"), f"{lock}, after the death of the leaseholder: {outcomes}")
            holder.close()
        check(session.value("SELECT count(*) FROM ledger") == str(len(locks)), "a commit has not written")


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    with cluster.session(1, 60) as session:
        session.query(f"CREATE TABLE ledger (n int); CREATE TABLE {ranges.TABLE} (id int PRIMARY KEY, v text)")
        session.query(f"CREATE TABLE children (id int REFERENCES {ranges.TABLE})")
        session.query(f"INSERT INTO {ranges.TABLE} SELECT g, 'x' FROM generate_series(0, 20) g")
        session.query(f"ALTER TABLE {ranges.TABLE} SPLIT AT VALUES (0)")
        right = int(session.rows(f"SHOW RANGES FROM TABLE {ranges.TABLE}")[-1][0])
    cluster.wait_whole(60)
    leader = cluster.ranges()[right].leaseholder
    check_lost(cluster, leader, leader % 3 + 1)
    check_recovered(cluster, cluster.ranges()[right].leaseholder)
    cluster.down()


run_module.main(test, "lost_locks", deadline=180)
