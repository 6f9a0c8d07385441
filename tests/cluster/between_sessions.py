#!/usr/bin/python3
"""What one session does to another, of any node: advisory locks, deadlocks, ends and cancellations, notifications."""

import threading
import time

from harness import run as run_module, servers, wire
from harness.run import check, check_seconds
from harness.wire import ConnectionLost, NotConnected, ServerError

GONE_SECONDS = 10.0  # until the locks of a killed node are free: those who hold them are taken for dead after five


def error_of(session, statement):
    """SQLSTATE, or nothing."""
    try:
        session.query(statement)
        return ""
    except ServerError as error:
        return error.sqlstate


def later(session, statement, timeout=60.0):
    """Runs it beside: a list that gets its SQLSTATE and how long it took, and the thread."""
    done = []
    session.socket.settimeout(timeout)

    def work():
        begin = time.monotonic()
        state = error_of(session, statement)
        done.append((state, time.monotonic() - begin))

    thread = threading.Thread(target=work)
    thread.start()
    return done, thread


def wait_blocked(run, session, pid):
    run.wait_until(lambda: session.rows(f"SELECT 1 FROM pg_locks WHERE pid = {pid} AND NOT granted"), 10,
                   f"session {pid} waits for a lock")


def locks_end_with_connections(run, server, last):
    with server.session(1) as first, server.session(last) as second:
        first.query("SELECT pg_advisory_lock(72707369)")  # Prisma's
        check(second.value("SELECT pg_try_advisory_lock(72707369)") == "f", "two nodes give one lock to two sessions")
        pid = first.value("SELECT pg_backend_pid()")
        holders = second.rows("SELECT pid FROM pg_locks WHERE locktype = 'advisory'")
        check(holders == [(pid,)], f"pg_locks shows the holder: {holders}")
        waiting, thread = later(second, "SELECT pg_advisory_lock(72707369)")
        wait_blocked(run, first, second.backend_key[0])
        first.close()  # without a word
        thread.join()
        check(waiting[0][0] == "" and waiting[0][1] < 5, f"the lock of a closed connection is free: {waiting}")


def deadlocks(run, server, last):
    with server.session(1) as first, server.session(last) as second, server.session(1) as third:
        first.query("CREATE TABLE IF NOT EXISTS d (id int PRIMARY KEY)")
        first.query("INSERT INTO d VALUES (1) ON CONFLICT DO NOTHING")
        first.query("SELECT pg_advisory_lock(1)")  # of the session: stays after the error
        second.query("BEGIN")
        second.query("SELECT * FROM d FOR UPDATE")
        outcomes = [later(second, "SELECT pg_advisory_xact_lock(1)")]
        wait_blocked(run, third, second.backend_key[0])
        outcomes.append(later(first, "DELETE FROM d WHERE id = 1"))
        for _, thread in outcomes:
            thread.join()
        states = sorted(done[0][0] for done, _ in outcomes)
        check(states == ["", "40P01"], f"a row and an advisory lock make a deadlock, which one of them ends: {states}")
        run.say(f"a deadlock of an advisory lock and a row was found after {max(d[0][1] for d, _ in outcomes):.1f} s")
        second.query("ROLLBACK")


def younger_is_the_victim(run, server, last):
    """KV pushes only the first of two holders, so it is DeadlockWatch that finds this cycle."""
    with server.session(1) as first_holder, server.session(1) as younger, server.session(last) as older:
        first_holder.query("SELECT pg_advisory_lock_shared(30)")
        older.query("SELECT pg_advisory_lock_shared(30)")
        younger.query("DO $$ BEGIN END $$")  # takes a certain snapshot, in case its node's clock lags
        younger.query("BEGIN; SELECT pg_advisory_xact_lock(31)")
        outcome, thread = later(older, "SELECT pg_advisory_lock(31)")
        wait_blocked(run, first_holder, older.backend_key[0])
        younger.query("SET LOCAL lock_timeout = '30s'")
        state = error_of(younger, "SELECT pg_advisory_lock(30)")
        younger.query("ROLLBACK")
        thread.join()
        check((state, outcome[0][0]) == ("40P01", ""), f"the younger session is the victim: {state}, {outcome}")


def deadlock_through_a_claim(run, server, last):
    """A statement that waits for its second row keeps its place in the queue of the first, which nobody holds."""
    with (server.session(1) as owner, server.session(1) as batch, server.session(last) as first,
          server.session(last) as second):
        owner.query("CREATE TABLE claimed (id int PRIMARY KEY, v int); INSERT INTO claimed VALUES (1, 0), (2, 0)")
        owner.query("BEGIN; SELECT pg_advisory_xact_lock(2)")
        first.query("BEGIN; UPDATE claimed SET v = 1 WHERE id = 1")
        second.query("BEGIN; UPDATE claimed SET v = 1 WHERE id = 2")

        def wait_behind(waiter, blocker):
            query = f"SELECT {blocker.backend_key[0]} = ANY (pg_blocking_pids({waiter.backend_key[0]}))"
            run.wait_until(lambda: first.value(query) == "t", 8, "pg_blocking_pids() names the blocker")

        updating = later(batch, "UPDATE claimed SET v = 2 WHERE id IN (1, 2)")
        wait_behind(batch, first)
        first.query("ROLLBACK")
        wait_behind(batch, second)
        outcomes = [updating, later(owner, "UPDATE claimed SET v = 3 WHERE id = 1; COMMIT")]
        wait_behind(owner, batch)
        state = error_of(second, "SELECT pg_advisory_xact_lock(2)")
        second.query("ROLLBACK")
        for _, thread in outcomes:
            thread.join()
        states = [state] + [done[0][0] for done, _ in outcomes]
        check(states == ["40P01", "", ""], f"the session that waits for the advisory lock gives way: {states}")


def reruns_keep_earlier_locks(run, server):
    with server.session(1) as owner, server.session(1) as rival:
        owner.query("CREATE TABLE commented ()")
        owner.query("BEGIN; SELECT pg_advisory_xact_lock(40)")
        rival.query("BEGIN; COMMENT ON TABLE commented IS 'first'")
        outcome, thread = later(owner, "COMMENT ON TABLE commented IS 'second'")  # runs again after its wait
        wait_blocked(run, rival, owner.backend_key[0])
        rival.query("COMMIT")
        thread.join()
        owner.query("SELECT 1")
        taken = rival.value("SELECT pg_try_advisory_xact_lock(40)")
        check((outcome[0][0], taken) == ("", "f"), f"the lock of an earlier statement stays: {outcome}, {taken}")


def reruns_count_locks_once(run, server):
    """The statement is the victim of a deadlock of rows, and runs again."""
    with server.session(1) as owner, server.session(1) as rival:
        owner.query("""CREATE TABLE counted AS SELECT id, 0 AS v FROM generate_series(1, 2) id;
            CREATE FUNCTION work(first text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN EXECUTE first;
              UPDATE counted SET v = 1 WHERE id = 1; UPDATE counted SET v = 1 WHERE id = 2; END $$""")
        for form in ("SELECT work('{}')", "DO $$ BEGIN PERFORM work('{}'); END $$"):
            for function, wanted in (("lock", 3), ("unlock", 1)):
                owner.query("SELECT pg_advisory_lock(41), pg_advisory_lock(41)")
                rival.query("BEGIN; UPDATE counted SET v = 2 WHERE id = 2")
                statement = form.format(f"SELECT pg_advisory_{function}(41)")
                outcome, thread = later(owner, statement)
                wait_blocked(run, rival, owner.backend_key[0])
                rival.query("UPDATE counted SET v = 2 WHERE id = 1; COMMIT")
                thread.join()
                count = int(owner.value("SELECT count(*) FROM generate_series(1, 5) WHERE pg_advisory_unlock(41)"))
                check((outcome[0][0], count) == ("", wanted), f"{statement} left {count} locks: {outcome}")


def ends(run, server, last):
    with server.session(1) as first, server.session(last) as second, server.session(last) as third:
        pid = second.backend_key[0]
        second.query("BEGIN")
        second.query("SELECT pg_advisory_lock(5)")
        check(first.value(f"SELECT pg_terminate_backend({pid}, 5000)") == "t", "a silent session is ended")
        check(first.value("SELECT pg_try_advisory_lock(5)") == "t", "its locks are free")
        sleeping, thread = later(third, "SELECT pg_sleep(30)")
        cancel = f"SELECT pg_cancel_backend({third.backend_key[0]})"
        run.wait_until(lambda: first.value(cancel) == "t" and bool(sleeping), 10, "a statement elsewhere is cancelled")
        thread.join()
        check(sleeping[0][0] == "57014", f"cancelled: {sleeping}")
        check(first.value("SELECT pg_terminate_backend(2147000000)") == "f", "nobody has that number")


def told_of_end(server, last):
    """What a client reads that is ended while it says nothing."""
    with server.session(1) as first, server.session(last) as second:
        first.query(f"SELECT pg_terminate_backend({second.backend_key[0]})")
        letter, body = second.receive()
        error = wire.decode_error(body)
        check(letter == "E" and error.sqlstate == "57P01" and error.fields["S"] == "FATAL", f"told: {letter} {error}")


def notifications(run, server, last):
    with server.session(1) as sender, server.session(last) as listener, server.session(1) as other:
        sender.query("NOTIFY jobs, 'before'")
        listener.query("LISTEN jobs")
        other.query("LISTEN jobs")
        pid = sender.backend_key[0]
        delays = []
        for number in range(20):
            begin = time.monotonic()
            sender.query(f"NOTIFY jobs, '{number}'")
            for session in (listener, other):
                got = session.next_notification()
                check(got == (pid, "jobs", str(number)), f"notification {number}: {got}")
            delays.append(time.monotonic() - begin)
        run.say(f"a notification reaches silent clients of two nodes in {sorted(delays)[10] * 1000:.1f} ms (median)")
        sender.query("BEGIN")
        sender.query("NOTIFY jobs, 'a'; SAVEPOINT s; NOTIFY jobs, 'lost'; ROLLBACK TO s")
        sender.query("NOTIFY jobs, 'b'; NOTIFY jobs, 'a'")
        sender.query("COMMIT")
        sender.query("BEGIN; NOTIFY jobs, 'lost'; ROLLBACK")
        sender.query("INSERT INTO d SELECT 100 WHERE pg_notify('jobs', 'c') IS NOT NULL")
        told = [listener.next_notification()[2] for _ in range(3)]
        check(told == ["a", "b", "c"], f"in order, each once, none rolled back: {told}")
        listener.query("BEGIN")
        sender.query("NOTIFY jobs, 'd'")
        check(other.next_notification()[2] == "a", "the other has them all, too")
        listener.query("SELECT 1")
        check(not listener.notifications, "nothing comes within a transaction")
        listener.query("COMMIT")
        check(listener.next_notification()[2] == "d", "it comes after it")
        listener.query("LISTEN own; NOTIFY own, 'x'")
        told = listener.notifications
        check(told == [(listener.backend_key[0], "own", "x")], f"to oneself, at once: {told}")
        listener.query("UNLISTEN jobs")
        sender.query("NOTIFY jobs, 'e'; NOTIFY own, 'f'")
        listener.notifications.clear()
        check(listener.next_notification()[1:] == ("own", "f"), "UNLISTEN ends one channel")


def burst(run, server, last):
    """Many senders at once: each message arrives once, those of one session in their order."""
    senders, count = 6, 100
    with server.session(last, timeout=30.0) as listener:
        listener.query("LISTEN burst")

        def work(name):
            with server.session(name % len(server.nodes) + 1, timeout=30.0) as session:
                for number in range(count):
                    session.query(f"NOTIFY burst, '{name} {number}'")

        threads = [threading.Thread(target=work, args=(name,)) for name in range(senders)]
        begin = time.monotonic()
        for thread in threads:
            thread.start()
        got = [listener.next_notification()[2].split() for _ in range(senders * count)]
        for thread in threads:
            thread.join()
        for name in range(senders):
            own = [int(number) for who, number in got if who == str(name)]
            check(own == list(range(count)), f"sender {name}: {own}")
        run.say(f"{senders * count} notifications of {senders} sessions in {time.monotonic() - begin:.1f} s")


def killed_node(run, server):
    """Node 1 dies: its locks come free, and what it has said before is heard."""
    with server.session(2, timeout=30.0) as second, server.session(3, timeout=30.0) as third:
        third.query("LISTEN last_words")
        with server.session(1) as first:
            first.query("SELECT pg_advisory_lock(9)")
            said = 0
            killer = threading.Timer(0.5, server.kill, (1,))
            killer.start()
            try:
                while True:
                    first.query(f"NOTIFY last_words, '{said}'")
                    said += 1
            except (ConnectionLost, NotConnected, ServerError):
                pass
            killer.join()
        begin = time.monotonic()
        second.query("SELECT pg_advisory_lock(9)")
        seconds = time.monotonic() - begin
        check_seconds(seconds, GONE_SECONDS, f"the lock of a killed node is free after {seconds:.1f} s")
        got = [int(third.next_notification()[2]) for _ in range(said)]
        check(got == list(range(said)), f"of {said} acknowledged notifications these came: {got[:5]} … {got[-5:]}")
        run.say(f"node 1 killed: its lock was free after {seconds:.1f} s, all {said} notifications were heard")


def test(run):
    server = servers.make(run)
    server.up()
    last = len(server.nodes)
    locks_end_with_connections(run, server, last)
    deadlocks(run, server, last)
    younger_is_the_victim(run, server, last)
    deadlock_through_a_claim(run, server, last)
    reruns_keep_earlier_locks(run, server)
    reruns_count_locks_once(run, server)
    ends(run, server, last)
    told_of_end(server, last)
    notifications(run, server, last)
    burst(run, server, last)
    if last > 2:
        killed_node(run, server)
    server.down()


if __name__ == "__main__":
    run_module.main(test, "between_sessions", deadline=180)
