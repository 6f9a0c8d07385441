#!/usr/bin/python3
"""Statements that lock many rows while others change them: a worker of a queue that has fallen behind catches up in few
requests and locks no job that it does not take, and a large change with RETURNING restarts unnoticed."""

from concurrent.futures import ThreadPoolExecutor

from harness import ranges, servers
from harness import run as run_module
from harness.run import check
from harness.wire import ServerError

DELAYED = "(SELECT pg_advisory_xact_lock(1)) IS NOT NULL"


def fill(session):
    session.query("DROP TABLE IF EXISTS q; CREATE TABLE q (id int PRIMARY KEY, done bool, note text)")
    session.query("INSERT INTO q SELECT g, false, repeat('x', 200) FROM generate_series(1, 6000) g")


def after_waiting(run, holder, waiter, statement, release):
    """Returns the rows of a statement that has waited until `holder` ran `release`."""
    waits = f"SELECT 1 FROM pg_locks WHERE pid = {waiter.backend_key[0]} AND NOT granted"
    with ThreadPoolExecutor(1) as pool:
        rows = pool.submit(waiter.rows, statement)
        run.wait_until(lambda: rows.done() or holder.rows(waits), 30, "the statement waits")
        release()
        return rows.result()


def late_worker(run, cluster, holder, waiter, finish, limit):
    def syncs():
        return ranges.metric(cluster, 1, "orrery_raft_synced_batches_total")

    def overtake():
        holder.query(f"{finish} WHERE id <= 4000 AND id <> 3000")
        holder.query("UPDATE q SET note = 'changed' WHERE id = 3000; UPDATE q SET id = -id WHERE id = 4001")
        before.append(syncs())
        holder.query("SELECT pg_advisory_unlock(1)")

    fill(holder)
    before = []
    holder.query("SELECT pg_advisory_lock(1)")
    waiter.query("BEGIN")
    claim = "SELECT id FROM q WHERE NOT done AND {} ORDER BY id LIMIT {} FOR UPDATE SKIP LOCKED"
    taken = after_waiting(run, holder, waiter, claim.format(DELAYED, limit), overtake)
    check(taken == [("3000",), ("-4001",), ("4002",)][:limit], f"after {finish}, a late worker takes {taken}")
    check(syncs() - before[0] < 200, f"after {finish}, it needs {syncs() - before[0]} syncs")
    following = holder.rows(claim.format("true", 1))
    check(following == [("4003" if limit == 3 else "-4001",)], f"the next free job is {following}")
    waiter.query("COMMIT")


def moved_jobs(run, holder, waiter):
    """A worker passes jobs that were done under a new key, and of those that are still open locks only one."""
    def overtake():
        holder.query("UPDATE q SET id = id + 10000, done = id <= 3000 WHERE id <= 3200")
        holder.query("SELECT pg_advisory_unlock(1)")

    for first in (3001, 1):
        fill(holder)
        holder.query("SELECT pg_advisory_lock(1)")
        waiter.query("BEGIN")
        claim = f"SELECT id FROM q WHERE id >= {first} AND NOT done AND {DELAYED} ORDER BY id LIMIT 1"
        taken = after_waiting(run, holder, waiter, claim + " FOR UPDATE SKIP LOCKED", overtake)
        free = holder.rows("SELECT id FROM q WHERE id > 13000 FOR UPDATE SKIP LOCKED")
        check(taken == [("13001",)] and len(free) == 199, f"a worker takes {taken}, and leaves {len(free)} of 200")
        waiter.query("COMMIT")


def returning_restarts(run, holder, waiter, change):
    fill(holder)
    holder.query("BEGIN; UPDATE q SET note = 'changed' WHERE id = 5900; UPDATE q SET done = true WHERE id = 5901")
    rows = after_waiting(run, holder, waiter, f"{change} WHERE NOT done RETURNING id, note",
                         lambda: holder.query("COMMIT"))
    expected = [(str(i), "changed" if i == 5900 else "x" * 200) for i in range(1, 6001) if i != 5901]
    check(sorted(rows) == sorted(expected), f"{change} returns {len(rows)} rows, or wrong ones")


def change_beyond_the_lock_table(run, cluster, writer, changer):
    """An UPDATE of more rows than a leaseholder locks in memory restarts once, however often others write them."""
    rows = 330_000
    changer.socket.settimeout(400)
    changer.query("CREATE TABLE large (id int PRIMARY KEY, v int)")
    changer.query(f"INSERT INTO large SELECT g, 0 FROM generate_series(1, {rows}) g")
    writer.query("SET lock_timeout = '5ms'")
    restarts, written = ranges.metric(cluster, 1, "orrery_sql_restarts_total"), 0
    with ThreadPoolExecutor(1) as pool:
        change = pool.submit(changer.query, "BEGIN; UPDATE large SET v = v + 1; COMMIT")
        while not change.done():
            try:
                writer.query(f"UPDATE large SET v = v + 1 WHERE id = {run.random.randint(rows - 60_000, rows)}")
                written += 1
            except ServerError as error:
                check(error.sqlstate == "55P03", f"a single-row UPDATE failed: {error}")
        change.result()
    restarts = ranges.metric(cluster, 1, "orrery_sql_restarts_total") - restarts
    check(restarts <= 2, f"the large UPDATE restarted {restarts} times")
    check(changer.value("SELECT sum(v) FROM large") == str(rows + written), "an update was lost")


def test(run):
    cluster = servers.Cluster(run, 1)
    cluster.up()
    with cluster.session(1) as holder, cluster.session(1) as waiter:
        for finish in ("UPDATE q SET done = true", "DELETE FROM q"):
            for limit in (1, 3):
                late_worker(run, cluster, holder, waiter, finish, limit)
        moved_jobs(run, holder, waiter)
        for change in ("UPDATE q SET done = true", "DELETE FROM q"):
            returning_restarts(run, holder, waiter, change)
        if run_module.LONG:
            change_beyond_the_lock_table(run, cluster, holder, waiter)
    cluster.down()


run_module.main(test, "large_claims", deadline=400)
