#!/usr/bin/python3
"""A leaseholder dies with row locks in its memory: a transaction whose row another one has locked since cannot commit.

None of the statements changes a value, so only versions and locks can reveal the rival (T33).
"""

import itertools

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
FIRST_ROW = 1001  # all rows are in the right half of one split


def split_key(storage):
    number = storage.to_bytes((storage.bit_length() + 7) // 8, "big")
    key = ranges.row_key(b"\x08" + bytes([len(number)]) + number, FIRST_ROW)
    return "".join(f"\\x{byte:02x}" for byte in key)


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


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    pairs = list(itertools.product((TOUCH, UPSERT, REPLACE), (TOUCH, REPLACE, FOR_UPDATE)))
    pairs += [(DELETE, FOR_KEY_SHARE)]
    with cluster.session(1, 60) as session:
        session.query(f"CREATE TABLE ledger (n int); CREATE TABLE {ranges.TABLE} (id int PRIMARY KEY, v text)")
        session.query(f"INSERT INTO {ranges.TABLE} SELECT g, 'x' FROM generate_series({FIRST_ROW}, {FIRST_ROW + 20}) g")
        storage = int(session.value(f"SELECT relfilenode FROM pg_class WHERE relname = '{ranges.TABLE}'"))
    cluster.wait_whole(60)
    before = cluster.ranges()
    cluster.split([split_key(storage)])
    run.wait_until(lambda: cluster.ranges().keys() - before.keys(), 30, "the nodes report the right half")
    cluster.wait_whole(60)
    right = max(cluster.ranges())
    leader = cluster.ranges()[right].leaseholder
    gateway, other = (n for n in sorted(cluster.nodes) if n != leader)
    holders = [begin(cluster, gateway, lock, FIRST_ROW + i) for i, (lock, _) in enumerate(pairs)]
    collider = begin(cluster, gateway, TOUCH, FIRST_ROW + 19)
    upsert = begin(cluster, gateway, SKIPPED_UPSERT, FIRST_ROW + 20)
    check(cluster.ranges()[right].leaseholder == leader, "the lease has moved before its holder was killed")
    cluster.kill(leader)
    with cluster.session(other, 60) as session:
        for i, (_, rival) in enumerate(pairs):
            session.query(f"BEGIN; {rival.format(FIRST_ROW + i)}; COMMIT")
        for holder, (lock, rival) in zip(holders, pairs):
            outcome = attempt(holder, "COMMIT")
            check(outcome == "40001", f"{lock}, then {rival} by another transaction: {outcome}")
            holder.close()
        insert = f"INSERT INTO {ranges.TABLE} VALUES ({FIRST_ROW + 30}, 'x')"
        session.query(f"{TOUCH.format(FIRST_ROW + 19)}; {insert}")
        outcome = attempt(collider, insert)
        check(outcome == "40001", f"a duplicate key that the lost lock would have prevented: {outcome}")
        collider.close()
        check(session.value("SELECT count(*) FROM ledger") == "0", "a transaction that failed has written")
        outcome = attempt(session, FOR_UPDATE.format(FIRST_ROW + 20) + " NOWAIT")
        check(outcome == "55P03", f"the lock of an upsert that has written nothing is lost: {outcome}")
        upsert.close()
    cluster.down()


run_module.main(test, "lost_locks", deadline=180)
