#!/usr/bin/python3
"""A standby follows the statements of random_schemas.py while nodes of both clusters are killed and paused. After each
switchover, the dumps are equal and no sequence has repeated a value (W35). Manual: docs/tests/random_sql.md."""

import contextlib
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from random import Random

from random_schemas import CLEAN, SETUP, SUBJECTS

from harness import databases, run as run_module, servers, suite
from harness.run import check
from harness.wire import ConnectionLost, NotConnected, ServerError

FAILURES = ConnectionLost, NotConnected, OSError, ServerError


def url_of(cluster):
    return "postgresql://postgres@" + ",".join(f"127.0.0.1:{node.port}" for node in cluster.nodes.values())


def cause_faults(run, rng, clusters, is_over):
    count = 0
    while not is_over.wait(rng.uniform(2, 10)):
        cluster, number = rng.choice(clusters), rng.randint(1, 3)
        if rng.random() < 0.6:
            cluster.kill(number)
            cluster.start(number)
        else:
            cluster.signal(number, signal.SIGSTOP)
            is_over.wait(rng.uniform(1, 5))
            cluster.signal(number, signal.SIGCONT)
        run.wait_until(lambda: cluster.readiness(number)[0], 120, "the node returns")
        count += 1
    return count


def work(rng, primary, end, tickets):
    while time.monotonic() < end:
        role = f"r{rng.randrange(3)}"
        roles = [f"DROP ROLE {role}", f"CREATE ROLE {role}", f"GRANT ALL ON ALL TABLES IN SCHEMA home1 TO {role}"]
        with contextlib.suppress(*FAILURES), primary.session(rng.randint(1, 3), 90) as one:
            for statement in *CLEAN, *SETUP, *rng.choice(SUBJECTS)(rng, 20), *roles:
                with contextlib.suppress(ServerError):
                    one.query(statement)
                    tickets.append(one.value("INSERT INTO public.tickets DEFAULT VALUES RETURNING id"))


def test(run):
    primary, standby = clusters = [servers.Cluster(run, 3, name) for name in ("east", "west")]
    for cluster in clusters:
        cluster.up()
        cluster.wait_whole(60)

    def dbctl(command, *more):
        return suite.dbctl(run, 0, "standby", command, "--standby", url_of(standby), *more)

    primary.session(1).query("CREATE TABLE tickets (id serial)")
    dbctl("create", "--primary", url_of(primary))
    tickets = []
    for _ in range(run.options.phases):
        is_over = threading.Event()
        with ThreadPoolExecutor() as pool:
            faults = pool.submit(cause_faults, run, Random(run.random.random()), clusters, is_over)
            try:
                work(run.random, primary, time.monotonic() + run.options.seconds / run.options.phases, tickets)
            finally:
                is_over.set()
        run.wait_until(lambda: dbctl("status")["lag_s"] < 3, 180, "the standby catches up", 1)
        run.wait_until(lambda: primary.session(1).value("SELECT count(*) FROM orrery.jobs WHERE state = 'running'")
                       == "0", 180, "interrupted schema changes end", 1)
        keys = dbctl("compare")["keys"]
        paused = dbctl("switchover", "--primary", url_of(primary))["paused_s"]
        primary, standby = standby, primary
        databases.check_dump(primary, "postgres", databases.dump(standby, "postgres"))
        stored = [row[0] for row in primary.session(1, 60).rows("TABLE tickets")]
        check(len(set(stored)) == len(stored) and set(tickets) <= set(stored), "a ticket is repeated or lost")
        check(not primary.session(1, 60).rows("TABLE orrery.index_faults"), "an index differs from its table")
        run.say(f"{faults.result()} faults, {len(tickets)} statements so far, {keys} keys, {paused:.1f} s paused")


def add_options(parser):
    parser.add_argument("--seconds", type=float, default=60, help="of work in all")
    parser.add_argument("--phases", type=int, default=2, help="each ends with a switchover")


run_module.main(test, "random_standby", 1800, add_options)
