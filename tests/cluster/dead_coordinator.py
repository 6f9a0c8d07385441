#!/usr/bin/python3
"""A node dies in the middle of transactions whose rows other nodes lead: who wants these rows has them within 6 s."""

import os
import threading
import time

from harness import ranges, run as run_module, servers
from harness.run import check, check_seconds

FREE_SECONDS = 6  # from the death on
RANGES = 16


def transactions(ids):
    """Name → what the transaction has done when its node dies, and a row that it holds. `ids`: one a range."""
    table, few, more = ranges.TABLE, ids[2:5], ids[5:]
    return {
        "a row changed": (f"UPDATE {table} SET v = 'open' WHERE id = {ids[0]}", ids[0]),
        "a row locked": (f"SELECT 1 FROM {table} WHERE id = {ids[1]} FOR UPDATE", ids[1]),
        "rows of ranges changed": (f"UPDATE {table} SET v = 'open' WHERE id BETWEEN {few[0]} AND {few[-1]}", few[-1]),
        "a row made": (f"INSERT INTO {table} VALUES (7, 'open')", 7),
        "thousands of rows made": (f"INSERT INTO {table} SELECT i, 'open' "
                                   f"FROM generate_series({more[0]}, {more[-1] - 1}) i WHERE i % 1000 <> 0",
                                   more[-1] - 1),
    }


def begin(cluster, gateway, statement):
    session = cluster.session(gateway, 30)
    session.query("BEGIN")
    session.query(statement)
    return session


def want(cluster, node, row, died, waited):
    with cluster.session(node, 30) as session:
        session.query(f"INSERT INTO {ranges.TABLE} VALUES ({row}, 'new') ON CONFLICT (id) DO UPDATE SET v = 'new'")
    waited[row] = time.monotonic() - died


def test(run):
    os.environ["ORRERY_TABLE_RANGES"] = "own"  # a range is split where a table's own begins
    cluster = servers.Cluster(run, 3)
    cluster.up()
    ids = ranges.make(run, cluster, RANGES)
    leader = cluster.busiest()
    gateway, other = (n for n in sorted(cluster.nodes) if n != leader)
    held = transactions(ids)
    open_ones = [begin(cluster, gateway, statement) for statement, _ in held.values()]
    time.sleep(1.5)  # from its second second on a transaction has heartbeats
    died = time.monotonic()
    cluster.kill(gateway)
    waited = {}
    waiting = [threading.Thread(target=want, args=(cluster, other, row, died, waited)) for _, row in held.values()]
    for each in waiting:
        each.start()
    for each in waiting:
        each.join()
    for name, (_, row) in held.items():
        check(row in waited, f"{name}: not free after 30 s")
        run.say(f"{name}: free after {waited[row]:.1f} s")
    check_seconds(max(waited.values()), FREE_SECONDS, f"rows of a dead node are held for {max(waited.values()):.1f} s")
    with cluster.session(leader) as session:
        left = session.value(f"SELECT count(*) FROM {ranges.TABLE} WHERE v = 'open'")
        check(left == "0", f"{left} changes of transactions that never committed")
    for session in open_ones:
        session.close()
    cluster.down()


run_module.main(test, "dead_coordinator", deadline=120)
