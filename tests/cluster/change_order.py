#!/usr/bin/python3
"""Random transactions of one-row statements are published as by PostgreSQL: the same messages in the same order."""

from harness import run as run_module, servers
from harness.replicated import start_postgres
from harness.run import check
from harness.stream import Stream
from harness.zones import outcome

SCHEMA = """
    CREATE TABLE a (id int PRIMARY KEY, u int UNIQUE, n int); CREATE TABLE finish ();
    CREATE TABLE b (id int PRIMARY KEY, u int, n int); ALTER TABLE b REPLICA IDENTITY FULL;
    CREATE TABLE c (id int NOT NULL CONSTRAINT k UNIQUE, u int, n int); ALTER TABLE c REPLICA IDENTITY USING INDEX k;
    CREATE TABLE d (id int PRIMARY KEY, u int, n int) PARTITION BY LIST (id);
    CREATE TABLE d1 PARTITION OF d FOR VALUES IN (0, 1); CREATE TABLE d2 PARTITION OF d DEFAULT;
    CREATE PUBLICATION p FOR ALL TABLES"""


def change(rng):
    table, key, other, n = rng.choice("aabcd"), rng.randrange(4), rng.randrange(6), rng.randrange(1000)
    insert = f"INSERT INTO {table} VALUES ({key}, {other}, {n})"
    return rng.choice([
        insert, f"{insert} ON CONFLICT (id) DO UPDATE SET u = excluded.u, n = excluded.n",
        f"DELETE FROM {table} WHERE id = {key}",
        *(f"UPDATE {table} SET {what} WHERE id = {key}" for what in (f"id = {other % 4}", f"u = {other}", "n = n"))])


def published(server, transactions):
    session = server.session(1, 60)
    session.query(SCHEMA)
    session.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
    for statements in transactions:
        if len(statements) == 1:
            outcome(session, statements[0][0])
            continue
        session.query("BEGIN")
        for statement, is_undone in statements:
            if outcome(session, f"SAVEPOINT s; {statement}") or is_undone:
                session.query("ROLLBACK TO s")
        session.query("COMMIT")
    session.query("INSERT INTO finish DEFAULT VALUES")
    stream, names, changes = Stream(server.base_port, "s"), {}, []
    while b"finish" not in names.values():
        for _, body in stream.transaction():
            if body[:1] == b"R":
                names[body[1:5]] = body[5:].split(b"\0")[1]
            elif body[:1] in b"IUD":
                changes.append((body[:1], names[body[1:5]], body[5:]))
    stream.session.close()
    return changes


def test(run):
    rng, cluster = run.random, servers.Cluster(run, 3 if run.options.restless else 1)
    cluster.up()
    transactions = [[(change(rng), rng.random() < 0.1) for _ in range(rng.choice([1, 2, 12]))] for _ in range(300)]
    theirs, ours = (published(server, transactions) for server in (start_postgres(run), cluster))
    for number, (wanted, found) in enumerate(zip(theirs, ours)):
        check(wanted == found, f"change {number}: {ours[number:number + 3]} instead of {theirs[number:number + 3]}")
    check(len(ours) == len(theirs) > 300, f"{len(ours)} changes instead of {len(theirs)}")
    run.say(f"{len(ours)} changes are equal")


run_module.main(test, "change_order", 120)
