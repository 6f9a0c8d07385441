#!/usr/bin/python3
"""Queues in a table, as job libraries keep them: many sessions take jobs by SKIP LOCKED, each job is done exactly once,
and the last jobs take no longer than the first, however many are done by then."""

import random
import statistics
import threading
import time

from harness import run as run_module, servers
from harness.run import check, check_time

NEXT = "SELECT id FROM jobs WHERE state = 'ready' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
# Each takes one job and gives its id.
WAYS = {
    "select, then update": None,
    "= (SELECT …)": f"UPDATE jobs SET state = 'done', taken = taken + 1 WHERE id = ({NEXT}) RETURNING id",
    "IN (SELECT …)": f"UPDATE jobs SET state = 'done', taken = taken + 1 WHERE id IN ({NEXT}) RETURNING id",
    "WITH … UPDATE FROM": f"WITH next AS ({NEXT}) UPDATE jobs SET state = 'done', taken = taken + 1 FROM next "
                          "WHERE jobs.id = next.id RETURNING jobs.id",
}


def add_options(parser):
    parser.add_argument("--sessions", type=int, default=8)
    parser.add_argument("--jobs", type=int, default=2000, help="a way of taking them")


def take(session, statement, rng):
    """The id of the job that was done, or None: there was none to take."""
    if statement:
        rows = session.rows(statement)
    else:
        session.query("BEGIN")
        rows = session.rows(NEXT)
        if rows and rng.random() < 0.05:
            session.query("ROLLBACK")  # the job is there for others again
            return "none"
        if rows:
            session.query(f"UPDATE jobs SET state = 'done', taken = taken + 1 WHERE id = {rows[0][0]}")
        session.query("COMMIT")
    return rows[0][0] if rows else None


def drain(run, server, way, sessions, jobs):
    """All jobs by many sessions; (seconds, id) of each."""
    done, errors = [], []

    def work(number):
        rng = random.Random(f"{run.options.seed} {number}")
        idle = 0
        try:
            with server.session(number % len(server.nodes) + 1) as session:
                while idle < 500 and len(done) < jobs:
                    begin = time.monotonic()
                    job = take(session, WAYS[way], rng)
                    idle = idle + 1 if job is None else 0
                    if job not in (None, "none"):
                        done.append((time.monotonic() - begin, job))
        except Exception as error:
            errors.append(error)

    threads = [threading.Thread(target=work, args=(k,)) for k in range(sessions)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    check(not errors, f"{way}: {errors[:3]}")
    return done


def test(run):
    options = run.options
    server = servers.make(run)
    server.up()
    with server.session(1) as session:
        for way in WAYS:
            session.query("DROP TABLE IF EXISTS jobs")
            session.query("CREATE TABLE jobs (id bigint PRIMARY KEY, state text NOT NULL, taken int, args text)")
            session.query("CREATE INDEX jobs_ready ON jobs (state, id)")
            session.query("INSERT INTO jobs SELECT g, 'ready', 0, repeat('x', 100) "
                          f"FROM generate_series(1, {options.jobs}) g")
            begin = time.monotonic()
            done = drain(run, server, way, options.sessions, options.jobs)
            seconds = time.monotonic() - begin
            check(len({job for _, job in done}) == len(done), f"{way}: a job was done twice")
            left = session.rows("SELECT state, taken, count(*) FROM jobs GROUP BY 1, 2")
            check(left == [("done", "1", str(options.jobs))] and len(done) == options.jobs,
                  f"{way}: {len(done)} jobs of {options.jobs} were done; the table says {left}")
            part = max(1, len(done) // 10)
            first, last = (statistics.median(t for t, _ in some) for some in (done[:part], done[-part:]))
            run.say(f"{way}: {len(done) / seconds:.0f} jobs a second; the median of the first tenth took "
                    f"{first * 1000:.1f} ms, of the last {last * 1000:.1f} ms")
            check_time(last < max(0.02, 4 * first), f"{way}: jobs take longer and longer")
    server.down()


if __name__ == "__main__":
    run_module.main(test, "job_queue", deadline=180, add_options=add_options)
