#!/usr/bin/python3
"""Large transactions on a node with 2 GiB of memory: they hold up no other table, and a value of 100 MB fits."""

import concurrent.futures
import hashlib
import threading
import time

from harness import run as run_module, servers
from harness.run import check, check_time


def longest_wait(session, stop):
    longest = 0
    while not stop.wait(0.01):
        for statement in "SELECT v FROM other WHERE id = 1", "UPDATE other SET v = v + 1 WHERE id = 1":
            begin = time.monotonic()
            session.query(statement)
            longest = max(longest, time.monotonic() - begin)
    return longest


def run_watched(run, cluster, session, statement, end):
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        wait = pool.submit(longest_wait, cluster.session(1, 600), stop)
        try:
            session.query(f"BEGIN; {statement}")
            run.say(statement)
            session.query(end)
            changed = int(session.value("SELECT count(*) FROM t WHERE v = 1"))
        finally:
            stop.set()
    run.say(f"{end}: the slowest statement on another table took {wait.result():.2f} s")
    check(changed == (run.options.rows if end == "COMMIT" else 0), f"{changed} rows are changed after {end}")
    check_time(wait.result() <= 1, "a statement on another table waited too long")


def work_queue(session, rounds, size):
    """Returns the jobs per second."""
    begin = time.monotonic()
    for _ in range(rounds):
        session.query(f"INSERT INTO queue (body) SELECT 'job' FROM generate_series(1, {size})")
        session.query("DELETE FROM queue WHERE id = ANY "
                      f"(ARRAY(SELECT id FROM queue ORDER BY id LIMIT {size} FOR UPDATE SKIP LOCKED))")
    return rounds * size / (time.monotonic() - begin)


def aged_queue(run, session):
    session.query("CREATE TABLE queue (id bigserial PRIMARY KEY, body text)")
    fresh = work_queue(session, 2000, 1)
    work_queue(session, run.options.rows // 500, 500)
    aged = work_queue(session, 2000, 1)
    run.say(f"a queue: {fresh:.0f} jobs a second at first, {aged:.0f} after {run.options.rows}")
    check_time(aged >= fresh / 2, "the queue has become slow")


def large_value(session):
    session.query("CREATE TABLE files (id int PRIMARY KEY, name text, body text)")
    session.query("INSERT INTO files VALUES (1, 'a', repeat('0123456789', 10000000))")
    session.query("UPDATE files SET name = 'b'")
    wanted = hashlib.md5(b"0123456789" * 10_000_000).hexdigest()
    check(session.value("SELECT md5(body) FROM files") == wanted, "the value has changed")


def test(run):
    cluster = servers.Cluster(run, 1)
    cluster.up()
    cluster.kill(1)
    cluster.start(1, "--max-memory", "2048")
    run.wait_until(lambda: cluster.readiness(1)[0], 60, "the node is back")
    session = cluster.session(1, 1800)
    session.query("CREATE TABLE other (id int PRIMARY KEY, v int); INSERT INTO other VALUES (1, 0)")
    session.query("CREATE TABLE t (id int PRIMARY KEY, v int);"
                  f"INSERT INTO t SELECT g, 0 FROM generate_series(1, {run.options.rows}) g")
    run.say("loaded")
    insert = f"INSERT INTO t SELECT -g, 1 FROM generate_series(1, {run.options.rows}) g"
    parts = {"rollback": lambda: run_watched(run, cluster, session, insert, "ROLLBACK"),
             "commit": lambda: run_watched(run, cluster, session, "UPDATE t SET v = v + 1", "COMMIT"),
             "value": lambda: large_value(session),
             "queue": lambda: aged_queue(run, session)}
    for part in run.options.parts.split(","):
        parts[part]()


def add_options(parser):
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--parts", default="rollback,commit,value,queue")


if __name__ == "__main__":
    run_module.main(test, "large_changes", deadline=600, add_options=add_options)
