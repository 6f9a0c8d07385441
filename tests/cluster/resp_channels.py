#!/usr/bin/python3
"""PUBLISH and SUBSCRIBE across nodes, and concurrent writers of one key in different numbered databases."""

import concurrent.futures

from harness import resp, servers
from harness import run as run_module
from harness.run import check


def expect(got, wanted):
    check(got == wanted, f"{got!r:.200} instead of {wanted!r:.200}")


def channels(ports):
    publisher, plain, by_pattern = map(resp.Client, ports)
    by_pattern("HELLO 3")
    expect(plain("SUBSCRIBE news"), [b"subscribe", b"news", 1])
    expect(by_pattern("PSUBSCRIBE n*"), [b"psubscribe", b"n*", 1])
    expect(publisher("PUBSUB CHANNELS n*"), [b"news"])
    expect(publisher("PUBSUB NUMSUB news other"), [b"news", 1, b"other", 0])
    expect(publisher("PUBSUB NUMPAT"), 1)
    messages = [b"\0\r\n%d" % number for number in range(50)]
    for message in messages:
        expect(publisher.request("PUBLISH", "news", message), 2)
    # The first key creates the tables, so this transaction runs twice.
    expect([publisher(line) for line in ("MULTI", "PUBLISH news once", "SET k 1", "EXEC")][-1], [2, "OK"])
    expect([publisher(line) for line in ("WATCH k", "SET k 2", "MULTI", "PUBLISH news never", "EXEC")][-1], None)
    publisher("PUBLISH news last")
    for message in (*messages, b"once", b"last"):
        expect(plain.read(), [b"message", b"news", message])
        expect(by_pattern.read(), [b"pmessage", b"n*", b"news", message])
    expect(by_pattern("GET k"), b"2")
    expect(by_pattern("RESET"), "RESET")
    check(any(publisher.request("PUBLISH", "news", b"x" * 4_000_000) == 0 for _ in range(40)),
          "a subscriber that does not read still receives messages")
    check("longer than" in publisher.request("SUBSCRIBE", "x" * 5000), "a long channel name")


def created_elsewhere(ports):
    writer, reader, waiter = map(resp.Client, ports)
    for client in (writer, reader, waiter):
        client("SELECT 3")
    expect(reader("GET new"), None)
    waiter.send(resp.encode(["BLPOP", "jobs", 0]))
    writer("SET new 1")
    writer("RPUSH jobs first")
    expect((reader("GET new"), waiter.read()), (b"1", [b"jobs", b"first"]))


def databases(port):
    def count(number):
        with resp.Client(port) as client:
            client.request("SELECT", number)
            replies = [client("INCR counter") for _ in range(40)]
            expect([reply for reply in replies if isinstance(reply, resp.Error)], [])
            return max(replies)

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        counts = list(pool.map(count, (1, 1, 1, 1, 2, 2)))
    expect((max(counts[:4]), max(counts[4:])), (160, 80))
    check(b"db2:keys=1," in resp.Client(port)("INFO keyspace"), "INFO lacks a database")


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    ports = [node.port + 300 for node in cluster.nodes.values()]
    channels(ports)
    created_elsewhere(ports)
    databases(ports[0])
    cluster.down()


run_module.main(test, "resp_channels", deadline=60)
