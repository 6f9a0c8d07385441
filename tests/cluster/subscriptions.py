#!/usr/bin/python3
"""Three nodes subscribe to PostgreSQL 15. Each transaction is applied once, also when the worker's node is killed."""

import re

from harness import replicated
from harness import run as run_module
from harness.replicated import await_true
from harness.run import check
from harness.zones import expect, outcome


def conflict(run, publisher, subscriber):
    subscriber.query("INSERT INTO p VALUES (5, 0); ALTER SUBSCRIPTION everything SET (disable_on_error)")
    for key in 4, 5, 6:
        publisher.query(f"INSERT INTO p VALUES ({key}, 0)")
    await_true(run, subscriber, "SELECT state = 'disabled' AND error LIKE '%duplicate key%' FROM orrery.subscriptions")
    expect(subscriber, "SELECT sum(id) FROM p WHERE v = 0", "9")
    lsn = re.search(r"\w+/\w+", subscriber.value("SELECT error FROM orrery.subscriptions"))[0]
    subscriber.query(f"ALTER SUBSCRIPTION everything SKIP (lsn = '{lsn}'); ALTER SUBSCRIPTION everything ENABLE")
    replicated.compare(run, publisher, subscriber)


def row_filter(run, publisher, subscriber):
    subscriber.query("CREATE TABLE few (id int PRIMARY KEY, own int DEFAULT 1)")
    publisher.query("CREATE TABLE few (id int PRIMARY KEY, secret int); INSERT INTO few VALUES (1), (2);"
                    "CREATE PUBLICATION few FOR TABLE few (id) WHERE (id % 2 = 0), marks")
    replicated.await_mark(run, publisher, subscriber)  # a table that is not subscribed yet is no obstacle
    subscriber.query("ALTER SUBSCRIPTION everything SET PUBLICATION few")
    publisher.query("INSERT INTO few VALUES (3), (4)")
    replicated.await_mark(run, publisher, subscriber)
    expect(subscriber, "SELECT sum(id * own) FROM few", "6")


def rows_without_keys(run, publisher, subscriber):
    """Under REPLICA IDENTITY FULL, one of several equal rows changes, however the subscriber stores the table."""
    for session in publisher, subscriber:
        session.query("CREATE TABLE bare (); CREATE TABLE places (id int PRIMARY KEY DEFERRABLE, v int)")
    publisher.query("CREATE TABLE parted (a int); CREATE TABLE keyed (a int)")
    subscriber.query("CREATE TABLE parted (a int) PARTITION BY LIST (a); CREATE TABLE rest PARTITION OF parted DEFAULT;"
                     "CREATE TABLE ones PARTITION OF parted FOR VALUES IN (1);"
                     "CREATE TABLE keyed (a int, own uuid PRIMARY KEY DEFAULT gen_random_uuid())")
    for table in "bare", "places", "parted", "keyed":
        publisher.query(f"ALTER TABLE {table} REPLICA IDENTITY FULL")
    subscriber.query("ALTER SUBSCRIPTION everything REFRESH PUBLICATION")
    replicated.await_copy(run, subscriber)
    publisher.query("INSERT INTO bare SELECT FROM generate_series(1, 3); DELETE FROM bare WHERE ctid = '(0,1)';"
                    "INSERT INTO places VALUES (1, 1), (2, 2); UPDATE places SET id = 3 - id")
    for table in "parted", "keyed":
        publisher.query(f"INSERT INTO {table} VALUES (1), (1), (1), (2); DELETE FROM {table} WHERE ctid = '(0,1)';"
                        f"UPDATE {table} SET a = 3 WHERE ctid = '(0,2)'")
    replicated.compare(run, publisher, subscriber, ("bare", "places", "parted", "(SELECT a FROM keyed)"))


def test(run):
    postgres, cluster = replicated.start_postgres(run), replicated.start_cluster(run)
    publisher, subscriber = postgres.session(1, 60), cluster.session(1)
    replicated.replicate_changes(run, publisher, subscriber, postgres.nodes[1].url)
    for session in subscriber, publisher:  # a type without equality, and equal values that differ
        session.query("ALTER TABLE heap ALTER doc TYPE json")
    publisher.query("INSERT INTO heap VALUES (1.00, '{}'); DELETE FROM heap WHERE scale(n) = 2")
    rows_without_keys(run, publisher, subscriber)
    conflict(run, publisher, subscriber)
    subscriber = cluster.session(2)

    def writes_arrive():
        publisher.query("INSERT INTO heap VALUES (9)")  # without a key, a repetition would show
        return outcome(subscriber, "SELECT count(*) > 20 FROM heap") == "t"
    run.wait_until(writes_arrive, 60, "writes arrive", 0.005)
    cluster.stop(1)
    replicated.compare(run, publisher, subscriber)
    cluster.start(1)
    cluster.await_ready(1)
    row_filter(run, publisher, subscriber)
    subscriber.query("CREATE USER ann")
    expect(cluster.session(2, "ann"), "SELECT subconninfo FROM pg_subscription", "")
    subscriber.query("CREATE PUBLICATION onward FOR TABLE few (id)")
    dump = run.command(["pg_dump", "--schema-only", cluster.nodes[2].url])
    for words in "CREATE SUBSCRIPTION everything", "ALTER PUBLICATION onward ADD TABLE ONLY public.few (id)":
        check(words in dump, f"the dump lacks {words}")
    subscriber.query("DROP SUBSCRIPTION everything")
    await_true(run, publisher, "SELECT count(*) = 0 FROM pg_replication_slots")
    postgres.down()
    cluster.stop(1, 2, 3)


run_module.main(test, "subscriptions", 180)
