#!/usr/bin/python3
"""An index is built and a column's type changed while eight clients work on three nodes. Jobs are paused, cancelled,
and finished by another node when their own is killed. With --timed, the clients' rate and pauses are judged too."""

import concurrent.futures
import random
import time

from harness import run as run_module, servers
from harness.run import check, check_time
from harness.wire import ServerError, message

CLIENTS = 8
LAST_JOB = "SELECT {} FROM orrery.jobs ORDER BY job DESC LIMIT 1"


class Load:
    """Clients that read a row and add 1 to its amount. Any error fails the test."""

    def __init__(self, cluster, rows):
        self.is_running = True
        self.commits = []  # when each ended, and how long it took
        self.pool = concurrent.futures.ThreadPoolExecutor(CLIENTS)
        self.clients = [self.pool.submit(self.work, cluster.session(1 + n % 3, 60), random.Random(n), rows)
                        for n in range(CLIENTS)]

    def work(self, session, rng, rows):
        while self.is_running:
            begin, row = time.monotonic(), rng.randint(1, rows)
            session.query("BEGIN")
            session.execute("SELECT note FROM t WHERE id = $1", str(row))
            session.execute("UPDATE t SET amount = amount + 1 WHERE id = $1", str(row))
            session.query("COMMIT")
            self.commits.append((time.monotonic(), time.monotonic() - begin))

    def measure(self, action):
        """The duration of the action, and the commits per second meanwhile."""
        begin, before = time.monotonic(), len(self.commits)
        action()
        seconds = time.monotonic() - begin
        return seconds, (len(self.commits) - before) / seconds

    def stop(self):
        self.is_running = False
        for client in self.clients:
            client.result()


def change_under_load(run, cluster, session):
    before = int(session.value("SELECT sum(amount) FROM t"))
    load = Load(cluster, run.options.rows)
    shares = []
    try:
        wanted = 8000 if run.options.timed else 200
        run.wait_until(lambda: len(load.commits) > wanted / 4, 120, "the clients start")
        _, usual = load.measure(lambda: run.wait_until(lambda: len(load.commits) > wanted, 120, "the clients work"))
        for statement in "CREATE INDEX CONCURRENTLY ON t (amount)", "ALTER TABLE t ALTER amount TYPE bigint":
            seconds, rate = load.measure(lambda: session.query(statement))
            run.say(f"{statement}: {seconds:.1f} s, {rate:.0f} of {usual:.0f} transactions a second")
            shares.append(rate / usual)
    finally:
        load.stop()
    pause = max(seconds for _, seconds in load.commits)
    run.say(f"the longest transaction took {pause:.2f} s")
    check(int(session.value("SELECT sum(amount) FROM t")) == before + len(load.commits), "updates were lost")
    if run.options.timed:
        check_time(pause <= 3 and min(shares) >= 0.25, "the clients were held up too much")


def start_and_pause(run, cluster, observer, statement):
    """Returns the session on node 3 whose job is paused in the middle of its backfill."""
    session = cluster.session(3, 600)
    session.query(f"SET orrery.checkpoint_rows = {run.options.rows // 400}")
    session.send(message("Q", statement.encode() + b"\0"))
    pause = "SELECT orrery.pause_job(job) FROM orrery.jobs WHERE state = 'running' AND rows_done > 0"
    run.wait_until(lambda: observer.rows(pause), 60, "the backfill has begun", interval=0.01)
    check(observer.value(LAST_JOB.format("state")) == "paused", "the job is not paused")
    return session


def await_end(run, observer, state):
    run.wait_until(lambda: observer.value(LAST_JOB.format("state")) == state, 300, f"the job is {state}")


def cancel(run, cluster, observer):
    session = start_and_pause(run, cluster, observer, "CREATE INDEX CONCURRENTLY unwanted ON t (note)")
    cluster.dbctl("job", "cancel", observer.value(LAST_JOB.format("job")))
    try:
        session.results()
        check(False, "a cancelled statement succeeded")
    except ServerError as error:
        check(error.sqlstate == "57014", str(error))
    await_end(run, observer, "cancelled")
    check("unwanted" in str(cluster.dbctl("job", "list")), "dbctl does not list the job")
    check(not observer.rows("SELECT FROM pg_class WHERE relname = 'unwanted'"), "the index is left behind")


def kill(run, cluster, observer):
    session = start_and_pause(run, cluster, observer, "ALTER TABLE t ALTER amount TYPE numeric")
    done = int(observer.value(LAST_JOB.format("rows_done")))
    cluster.kill(3)
    session.close()
    run.wait_until(lambda: observer.value(LAST_JOB.format("node")) != "3", 90, "another node adopts the job")
    for verb in "pause", "resume":
        cluster.dbctl("job", verb, observer.value(LAST_JOB.format("job")))

    def has_ended():
        state, rows = observer.rows(LAST_JOB.format("state, rows_done"))[0]
        check(int(rows) >= done, f"the job went back from row {done} to row {rows}")
        return state == "done"

    run.wait_until(has_ended, 600, "the job is done")
    found = observer.rows("SELECT pg_typeof(amount)::text, count(*) FROM t GROUP BY 1")
    check(list(found[0]) == ["numeric", str(run.options.rows)], f"the table has {found}")


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    session = cluster.session(1, 900)
    session.query("CREATE TABLE t (id int PRIMARY KEY, amount int, note text);"
                  f"INSERT INTO t SELECT g, g % 9973, 'note ' || g FROM generate_series(1, {run.options.rows}) g")
    cluster.wait_whole(120)
    for part in run.options.parts.split(","):
        {"load": change_under_load, "cancel": cancel, "kill": kill}[part](run, cluster, session)
        run.say(f"{part}: passed")
    check(not session.rows("SELECT * FROM orrery.index_faults"), "an index disagrees with its table")


def add_options(parser):
    parser.add_argument("--rows", type=int, default=20_000)
    parser.add_argument("--parts", default="load,cancel,kill")
    parser.add_argument("--timed", action="store_true")


if __name__ == "__main__":
    run_module.main(test, "online_changes", deadline=240, add_options=add_options)
