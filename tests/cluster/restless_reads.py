#!/usr/bin/python3
"""On a restless cluster with writers, dumps and all kinds of large reads of a bank succeed at the first attempt, and
show the right total (T42)."""

import concurrent.futures
import itertools
import random
import re
import threading
import time

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError

ACCOUNTS, BALANCE = 3000, 100
SURVEY_SECONDS_MAX = 0.5  # the maximum clock offset
ALL = "SELECT balance, repeat('x', 600) FROM accounts"  # more than a node withholds in order to restart
LOOP = """DECLARE r record; total int := 0; BEGIN RAISE NOTICE 'begun';
    FOR r IN SELECT * FROM accounts LOOP
        total := total + r.balance; IF r.id % 100 = 0 THEN RAISE NOTICE '%', r.id; END IF;
    END LOOP;"""
READS = (
    [ALL],
    ["BEGIN", "SELECT FROM accounts WHERE id = 1", ALL, "COMMIT"],
    ["BEGIN", f"DECLARE c CURSOR FOR {ALL}", "FETCH 10 c", "FETCH 1000 c", "FETCH ALL c", "COMMIT"],
    [f"DECLARE h CURSOR WITH HOLD FOR {ALL}", "FETCH ALL h", "CLOSE h"],
    ["BEGIN ISOLATION LEVEL REPEATABLE READ", f"{ALL} WHERE id <= 1500", f"{ALL} WHERE id > 1500", "COMMIT"],
    ["BEGIN ISOLATION LEVEL SERIALIZABLE", f"{ALL} WHERE id <= 1500", f"{ALL} WHERE id > 1500", "COMMIT"],
    ["SELECT total()"],
    ["CALL report(NULL)"],
    ["CALL commit_and_report(NULL)"],
    ["SELECT announce(id, balance) FROM accounts"],
)


def transfer(cluster, node, stop):
    choices = random.Random(cluster.run.seed + node)
    with cluster.session(node) as session:
        while not stop.wait(0.005):
            first, second = sorted(choices.sample(range(1, ACCOUNTS + 1), 2))
            for statement in ("BEGIN", f"UPDATE accounts SET balance = balance - 1 WHERE id = {first}",
                              f"UPDATE accounts SET balance = balance + 1 WHERE id = {second}", "COMMIT"):
                session.query(statement)


def read_all(run, cluster, node):
    dump = run.command(["pg_dump", cluster.nodes[node].url])
    total = sum(map(int, re.findall(r"^\d+\t(-?\d+)$", dump, re.M)))
    check(total == ACCOUNTS * BALANCE, f"the dump has a total of {total}")
    with cluster.session(node) as session:
        for statements in READS:
            try:
                total = sum(int(row[0]) for statement in statements for row in session.rows(statement) if row)
            except ServerError as error:
                raise run_module.Failure(f"{statements}: {error}") from error
            check(total == ACCOUNTS * BALANCE, f"{statements} has a total of {total}")


def later_commits_stay_hidden(cluster):
    """A snapshot on a node whose clock is ahead lies below what the other nodes commit afterwards."""
    sessions = [cluster.session(node) for node in cluster.nodes]
    sessions[0].query("CREATE TABLE marks (id int PRIMARY KEY, n int); INSERT INTO marks VALUES (1, 0)")
    for reader, writer in [*itertools.permutations(sessions, 2)] * 25:
        begun = time.monotonic()
        reader.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot()")
        has_reached_all = time.monotonic() - begun < SURVEY_SECONDS_MAX
        written = writer.value("UPDATE marks SET n = n + 1 WHERE id = 1 RETURNING n")
        seen = reader.value("SELECT n FROM marks WHERE id = 1")
        check(int(seen) == int(written) - 1 or not has_reached_all, f"a snapshot from before {written} shows {seen}")
        reader.query("COMMIT")
    sessions[0].query("DROP TABLE marks")


def test(run):
    run.options.restless = True
    cluster = servers.Cluster(run, 3)
    cluster.up()
    later_commits_stay_hidden(cluster)
    with cluster.session(1) as session:
        session.query(f"""
            CREATE TABLE accounts (id int PRIMARY KEY, balance int);
            INSERT INTO accounts SELECT g, {BALANCE} FROM generate_series(1, {ACCOUNTS}) g;
            CREATE FUNCTION total() RETURNS int LANGUAGE plpgsql AS $$ {LOOP} RETURN total; END $$;
            CREATE PROCEDURE report(OUT sum int) LANGUAGE plpgsql AS $$ {LOOP} sum := total; END $$;
            CREATE PROCEDURE commit_and_report(OUT sum int) LANGUAGE plpgsql AS $$
                BEGIN COMMIT; CALL report(sum); END $$;
            CREATE FUNCTION announce(id int, balance int) RETURNS int LANGUAGE plpgsql AS $$
                BEGIN RAISE NOTICE '%', id; RETURN balance; END $$""")
    stop = threading.Event()
    patient = cluster.session(2)
    before = patient.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM accounts ORDER BY id")
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        writers = [pool.submit(transfer, cluster, node, stop) for node in cluster.nodes]
        try:
            run.wait_until(lambda: len(cluster.ranges()) >= 15, 60, "the table is cut into ranges", 0.3)
            for number in range(run.options.rounds or (100 if run_module.LONG else 9)):
                read_all(run, cluster, 1 + number % 3)
        finally:
            stop.set()
        for writer in writers:
            writer.result()
    # The long form outlasts the history that a restless cluster retains.
    check(patient.rows("SELECT * FROM accounts ORDER BY id") == before, "an open transaction has lost its snapshot")
    patient.close()
    cluster.down()


run_module.main(test, "restless_reads", deadline=300)
