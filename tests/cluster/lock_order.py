#!/usr/bin/python3
"""A statement that changes many rows waits for them in key order, although it writes blocks concurrently (T46).
A cascade that leaves its locks to its writes sees the changes that it has waited for."""

import itertools

from between_sessions import later, wait_blocked
from harness import run as run_module, servers
from harness.run import Run, check

ROWS = 50_000
EARLY, LATE = 15_000, 45_000  # in different blocks, which are still in flight when the index entries are written


def holds_no_later_rows(run: Run, server: servers.Cluster, statement: str, expected: str) -> None:
    """If the statement held the late row or its entry while it waits for the early one, the two would deadlock."""
    with server.session(1, 120) as small, server.session(1, 120) as large:
        small.query(f"BEGIN; UPDATE stock SET v = v + 10 WHERE id = {EARLY}")
        outcome, thread = later(large, statement, 120)
        wait_blocked(run, small, large.backend_key[0])
        small.query(f"UPDATE stock SET v = v + 10 WHERE id = {LATE}; COMMIT")
        thread.join()
        check(outcome[0][0] == "", f"{statement}: {outcome}")
        found = small.value("SELECT count(*) || ' ' || sum(v) FROM stock")
        check(found == expected, f"{statement} leaves {found}, not {expected}")


def cascade_meets_a_moved_child(run: Run, server: servers.Cluster) -> None:
    with server.session(1, 120) as small, server.session(1, 120) as large:
        small.query("""
            CREATE TABLE parent (id int PRIMARY KEY);
            CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
            CREATE INDEX ON child (parent);
            INSERT INTO parent SELECT generate_series(0, 10000);
            INSERT INTO child SELECT g, 1 + g % 10000 FROM generate_series(1, 30000) g""")
        small.query("BEGIN; UPDATE child SET parent = 0 WHERE id = 25000")
        outcome, thread = later(large, "DELETE FROM parent WHERE id > 0", 120)
        wait_blocked(run, small, large.backend_key[0])
        small.query("COMMIT")
        thread.join()
        check(outcome[0][0] == "", f"the cascade has failed: {outcome}")
        for query in "SELECT id, parent FROM child", "SELECT id, parent FROM child WHERE parent >= 0":
            check(small.rows(query) == [("25000", "0")], f"only the moved child is left: {query}")


def ordered_locks_do_not_deadlock(run: Run, server: servers.Cluster) -> None:
    """One session locks all rows with a statement, and another two of them singly, in the same order."""
    with server.session(1, 120) as single, server.session(1, 120) as batch, server.session(1, 120) as first:
        single.query("""
            CREATE TABLE whole (id int PRIMARY KEY); CREATE TABLE split (id int PRIMARY KEY);
            CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id);
            CREATE TABLE odd PARTITION OF parts FOR VALUES IN (1, 3); CREATE TABLE even PARTITION OF parts DEFAULT""")
        for table in "split", "even":
            single.query(f"ALTER TABLE {table} SPLIT AT VALUES (2)")
        for table in "whole", "split", "parts":
            single.query(f"INSERT INTO {table} SELECT generate_series(1, 4)")
            for early, late in itertools.permutations(range(1, 5), 2):
                touch = f"UPDATE {table} SET id = id WHERE id = "
                single.query(f"BEGIN; {touch}{early}")
                batch.query("BEGIN; SELECT FROM whole")  # so that a deadlock is not retried
                order = "ASC" if early < late else "DESC"
                outcome, thread = later(batch, f"SELECT FROM {table} ORDER BY id {order} FOR UPDATE; COMMIT", 120)
                wait_blocked(run, single, batch.backend_key[0])
                single.query(f"{touch}{late}; COMMIT")
                thread.join()
                check(outcome[0][0] == "", f"{table}, rows {early} and {late}: {outcome}")
        # The batch is first in the queue of the late row, and finds the early one taken when its turn comes.
        touch = "UPDATE whole SET id = id"
        first.query(f"BEGIN; {touch} WHERE id = 2")
        waiting = []
        for session, statements in (batch, touch), (single, f"{touch} WHERE id = 1; {touch} WHERE id = 2"):
            session.query("BEGIN; SELECT FROM whole")
            waiting.append(later(session, statements + "; COMMIT", 120))
            wait_blocked(run, first, session.backend_key[0])
        first.query("COMMIT")
        for outcome, thread in waiting:
            thread.join()
            check(outcome[0][0] == "", f"a claim on a later row: {outcome}")


def ordered_locks_keep_earlier_blocks(run: Run, server: servers.Cluster) -> None:
    """A block meets a lock and is written again, while a subquery releases the locks that it took out of order."""
    with server.session(1, 120) as large, server.session(1, 120) as first, server.session(1, 120) as second:
        large.query("""
            CREATE TABLE pairs (g int, id int, PRIMARY KEY (g, id)); INSERT INTO pairs VALUES (12500, 1), (12500, 2);
            CREATE TABLE totals (id int PRIMARY KEY, n int); INSERT INTO totals SELECT generate_series(1, 13000), 0""")
        first.query("BEGIN; SELECT FROM totals WHERE id = 8000 FOR UPDATE")
        second.query("BEGIN; SELECT FROM pairs WHERE id = 1 FOR UPDATE")
        outcome, thread = later(large, "UPDATE totals SET n = 1 + cardinality(array("
                                "SELECT id FROM pairs WHERE g = totals.id ORDER BY id DESC FOR UPDATE))", 120)
        for holder in first, second:
            is_awaited = f"SELECT pg_backend_pid() = ANY (pg_blocking_pids({large.backend_key[0]}))"
            run.wait_until(lambda: holder.value(is_awaited) == "t", 60, "the statement waits for this session")
            holder.query("ROLLBACK")
        thread.join()
        check(outcome[0][0] == "", f"the update has failed: {outcome}")
        check(first.value("SELECT sum(n) FROM totals") == "13002", "the update has missed rows")


def test(run: Run) -> None:
    server = servers.Cluster(run, 1)
    server.up()
    with server.session(1, 120) as session:
        session.query("CREATE TABLE stock (id int PRIMARY KEY, v int); CREATE INDEX ON stock (v)")
        session.query(f"INSERT INTO stock SELECT g, 0 FROM generate_series(1, {ROWS}) g")
    holds_no_later_rows(run, server, "UPDATE stock SET v = v + 1", f"{ROWS} {ROWS + 20}")
    holds_no_later_rows(run, server, "DELETE FROM stock WHERE v < 15", "2 42")
    cascade_meets_a_moved_child(run, server)
    ordered_locks_do_not_deadlock(run, server)
    ordered_locks_keep_earlier_blocks(run, server)
    server.down()


if __name__ == "__main__":
    run_module.main(test, "lock_order", deadline=240)
