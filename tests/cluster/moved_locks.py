#!/usr/bin/python3
"""Row locks in a leaseholder's memory move with the lease: ROLLBACK TO still releases those taken after the savepoint,
and no others (T30, B44)."""

from harness import run as run_module
from harness.zones import ZonedCluster, expect, outcome


def test(run):
    cluster = ZonedCluster(run)
    for _ in range(3):
        cluster.add()
    holder, rival = cluster.session(1), cluster.session(2)
    rival.query("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)")
    rival.query("ALTER TABLE t SPLIT AT VALUES (0)")
    cluster.await_placement(rival)
    range_id = rival.rows("SHOW RANGES FROM TABLE t")[-1][0]

    def move_lease(node):
        run.command([run.bin / "dbctl", "range", "move", range_id, "--to", node, "--host", cluster.rpc(node)], 60)

    def lock(row):
        return f"SELECT id FROM t WHERE id = {row} FOR UPDATE NOWAIT"

    move_lease(1)
    for statement in ("BEGIN", "UPDATE t SET v = 1 WHERE id = 1", "SAVEPOINT s", "UPDATE t SET v = 2 WHERE id = 1",
                      "UPDATE t SET v = 2 WHERE id = 2", lock(3)):
        holder.query(statement)
    move_lease(2)
    move_lease(3)
    got = [outcome(rival, lock(row)) for row in (1, 2, 3)]
    run_module.check(got == ["55P03"] * 3, f"the locks have not moved with the lease: {got}")
    holder.query("ROLLBACK TO s")
    for row, expected in ((1, "55P03"), (2, "2"), (3, "3")):
        expect(rival, lock(row), expected)
    holder.query("COMMIT")
    expect(rival, "SELECT string_agg(v::text, ',' ORDER BY id) FROM t", "1,0,0")
    # An insertion waits for a row that is written, and not for one that is only locked.
    skipped = "INSERT INTO t VALUES ({}, 0) ON CONFLICT (id) DO UPDATE SET v = 9 WHERE false"
    for statement in ("BEGIN", skipped.format(1), skipped.format(2), "DELETE FROM t WHERE id = 2", skipped.format(3)):
        holder.query(statement)
    move_lease(1)
    holder.query("DELETE FROM t WHERE id = 3")
    move_lease(2)
    for row, patience, expected in ((1, "20s", None), (2, "100ms", "55P03"), (3, "100ms", "55P03")):
        rival.query(f"SET lock_timeout = '{patience}'")
        expect(rival, f"INSERT INTO t VALUES ({row}, 0) ON CONFLICT DO NOTHING", expected)
    holder.query("COMMIT")
    cluster.stop(1, 2, 3)


run_module.main(test, "moved_locks", deadline=120)
