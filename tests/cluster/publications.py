#!/usr/bin/python3
"""PostgreSQL 15 subscribes to three nodes. Under the bank workload, with splits and killed nodes, each of its snapshots
has the right total."""

import signal
import subprocess

from harness import replicated
from harness import run as run_module
from harness.replicated import await_true
from harness.run import check
from harness.wire import NotConnected, Session, message
from harness.zones import expect


def commands(run, cluster):
    def connect(user="postgres"):
        return Session(cluster.nodes[2].port, user=user, timeout=60, options={"replication": "database"})
    session, sender = cluster.session(1), connect()
    session.query("CREATE USER ann")
    try:
        connect("ann")
        check(False, "a role without REPLICATION was let in")
    except NotConnected as error:
        check("42501" in str(error), str(error))
    expect(cluster.session(1, "ann"), "SELECT pg_drop_replication_slot('everything')", "42501")
    start = "START_REPLICATION SLOT {} LOGICAL {} (proto_version '1', publication_names '{}')".format
    for text, state in (("BASE_BACKUP", "0A000"), ("CREATE_REPLICATION_SLOT", "42601"), ("IDENTIFY_SYSTEM '", "42601"),
                        ("CREATE_REPLICATION_SLOT s LOGICAL wal2json", "0A000"), ("DROP_REPLICATION_SLOT s", "42704"),
                        ("CREATE_REPLICATION_SLOT everything LOGICAL pgoutput", "42710"),
                        (start("everything", "0/0", "everything"), "55006"), (start("s", "0/0", "none"), "42704"),
                        (start("s", "FFFFFFFF/0", "everything"), "22023")):
        expect(sender, text, state)
    snapshot = sender.rows("CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL pgoutput")[0][2]
    cluster.session(2).query("INSERT INTO p VALUES (3)")
    expect(cluster.session(3), f"BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{snapshot}';"
           "SELECT count(*) FROM p WHERE id = 3", "0")
    sender.send(message("Q", start("s", "0/0", "everything").encode() + b"\0"))
    kinds = b""
    while not kinds.endswith(b"C"):
        kinds += sender.receive()[1][25:26]
    check(kinds == b"BRIC", f"messages: {kinds}")
    sender.send(message("d", b"r"))
    while sender.receive()[0] != "E":
        pass
    sender.close()
    await_true(run, session, "SELECT count(*) = 0 FROM pg_replication_slots WHERE temporary")
    expect(session, "SELECT application_name FROM pg_stat_replication", "everything")


def parts_of_tables(run, cluster, subscriber):
    publisher = cluster.session(3)
    publisher.query("""
        CREATE TABLE wide (id int PRIMARY KEY, secret text, v int) PARTITION BY HASH (id);
        CREATE TABLE leaf (v int, secret text, id int PRIMARY KEY);
        ALTER TABLE wide ATTACH PARTITION leaf FOR VALUES WITH (MODULUS 1, REMAINDER 0);
        CREATE PUBLICATION part FOR TABLE wide (id, v), marks WITH (publish_via_partition_root, publish = 'insert')""")
    subscriber.query("CREATE TABLE wide (v int, id int PRIMARY KEY); TRUNCATE marks")
    subscriber.query(f"CREATE SUBSCRIPTION part CONNECTION '{cluster.nodes[3].url}' PUBLICATION part WITH (binary)")
    replicated.await_copy(run, subscriber)
    for change in "INSERT INTO wide VALUES (1, 'x', 2)", "UPDATE wide SET v = 3", "TRUNCATE wide":
        publisher.query(change)
    replicated.await_mark(run, publisher, subscriber)
    expect(subscriber, "SELECT wide::text FROM wide", "(2,1)")
    subscriber.query("DROP SUBSCRIPTION part")


def row_filters(run, cluster, subscriber):
    publisher = cluster.session(3)
    publisher.query("""
        CREATE TABLE sieve (id int[] PRIMARY KEY, v int, word text) PARTITION BY LIST (id);
        CREATE TABLE sieve_leaf (word text, v int, id int[] PRIMARY KEY);
        ALTER TABLE sieve ATTACH PARTITION sieve_leaf DEFAULT;
        INSERT INTO sieve SELECT ARRAY[i], i, 'w' || i FROM generate_series(1, 20) i;
        CREATE PUBLICATION thirds FOR TABLE sieve WHERE (v % 3 = 0), marks WITH (publish_via_partition_root);
        CREATE PUBLICATION words FOR TABLE sieve WHERE (upper(word) ~ 'W1' AND v NOT IN (11, 12))
            WITH (publish_via_partition_root)""")
    subscriber.query("CREATE TABLE sieve (id int[] PRIMARY KEY, v int, word text, late float); TRUNCATE marks")
    subscriber.query(f"CREATE SUBSCRIPTION sieve CONNECTION '{cluster.nodes[3].url}' PUBLICATION thirds, words")
    replicated.await_copy(run, subscriber)
    rows = "SELECT string_agg(concat(id, v, word), ' ' ORDER BY id) FROM sieve"
    for change in ("INSERT INTO sieve VALUES ('{21}', 21, ''), ('{22}', 22, ''), ('{23}', NULL, NULL)",
                   "UPDATE sieve SET v = v + 1", "DELETE FROM sieve WHERE v < 5",
                   "UPDATE sieve SET v = v + 1; ALTER TABLE sieve ADD late float DEFAULT random()"):
        publisher.query(change)
        replicated.await_mark(run, publisher, subscriber)
        expect(subscriber, rows, publisher.value(rows + " WHERE v % 3 = 0 OR word ~ 'w1' AND v NOT IN (11, 12)"))
    subscriber.query("DROP SUBSCRIPTION sieve")


def bank(run, cluster, postgres, subscriber):
    workload, urls = [run.bin / "dbctl", "workload"], [f"--url={node.url}" for node in cluster.nodes.values()]
    for url in postgres.nodes[1].url, cluster.nodes[1].url:
        run.command([*workload, "init", "bank", "--url", url])
    total = subscriber.value("SELECT sum(balance) FROM bank.accounts")
    subscriber.query("TRUNCATE marks, bank.accounts")
    cluster.session(1).query("CREATE PUBLICATION bank FOR TABLE marks, bank.accounts, bank.transfers")
    clients = subprocess.Popen([*workload, "run", "bank", *urls, "--rate=150", "--duration=1h"],
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    subscriber.query(f"CREATE SUBSCRIPTION bank CONNECTION '{replicated.any_node(cluster)}' PUBLICATION bank")
    replicated.await_copy(run, subscriber)
    seen = set()

    def transfers():
        found, count = subscriber.rows("SELECT sum(balance), (SELECT count(*) FROM bank.transfers) "
                                       "FROM bank.accounts")[0]
        check(found == total, f"the subscriber has {found} instead of {total}")
        seen.add(count)
        return int(count)

    def watch():
        goal = transfers() + 200
        run.wait_until(lambda: transfers() >= goal, 60, "transfers arrive", 0.002)

    for turn in range(run.options.kills):
        cluster.session(1).query(f"ALTER TABLE bank.accounts SPLIT AT VALUES ({3 + 2 * turn})")
        watch()
        cluster.stop(turn % 2 + 1)  # the subscriber connects to the first node that answers
        watch()
        cluster.start(turn % 2 + 1)
        cluster.await_ready(turn % 2 + 1)
    clients.send_signal(signal.SIGINT)
    clients.wait()
    replicated.compare(run, cluster.session(3), subscriber, ("bank.accounts", "bank.transfers"))
    run.say(f"{len(seen)} different snapshots had the right total, over {transfers()} transfers")


def test(run):
    postgres, cluster = replicated.start_postgres(run), replicated.start_cluster(run)
    subscriber = postgres.session(1, 90)
    replicated.replicate_changes(run, cluster.session(2), subscriber, cluster.nodes[1].url)
    commands(run, cluster)
    subscriber.query("DROP SUBSCRIPTION everything")
    parts_of_tables(run, cluster, subscriber)
    row_filters(run, cluster, subscriber)
    bank(run, cluster, postgres, subscriber)
    postgres.down()
    cluster.stop(1, 2, 3)


run_module.main(test, "publications", 180, lambda parser: parser.add_argument("--kills", type=int, default=1))
