#!/usr/bin/python3
"""Redis clients cannot take a node past --max-memory: not by replies that they never read, by requests that they never
complete, or by one request for a huge reply. Other clients are served meanwhile."""

import contextlib
import pathlib
import re
import signal

from harness import resp, run as run_module, servers
from harness.run import check

LIMIT_MB = 256
CLIENTS = 64
VALUE = b"v" * (1 << 20)


def check_peak(run, server, what):
    status = pathlib.Path(f"/proc/{server.nodes[1].pid}/status").read_text(encoding="ascii")
    peak = int(re.search(r"^VmHWM:\s+(\d+) kB", status, re.M)[1]) >> 10
    run.say(f"{what}: at most {peak} of {LIMIT_MB} MiB")
    check(peak < LIMIT_MB, f"{what}: the node took {peak} MiB")


def evicted(client):
    return int(re.search(r"evicted_clients:(\d+)", str(client("INFO stats")))[1])


def stall(run, server, port, client, what, data):
    before = evicted(client)
    stalled = [resp.Client(port) for _ in range(CLIENTS)]
    for each in stalled:
        with contextlib.suppress(ConnectionError):
            each.send(data)
    run.wait_until(lambda: evicted(client) >= before + CLIENTS // 4, 120, f"{what} are disconnected")
    # A disconnected client releases its memory only when its task next runs.
    run.wait_until(lambda: len(client("GET k")) == len(VALUE), 2, f"another client is served beside {what}")
    with server.session(1, 60) as session:
        check(session.value("SELECT count(*) FROM redis.keys") == "2", f"SQL is not served beside {what}")
    check_peak(run, server, what)
    for each in stalled:
        each.close()


def test(run):
    server = servers.Cluster(run, 1)
    server.up()
    server.signal(1, signal.SIGTERM)
    run.wait_until(lambda: not server.alive(1), 60, "the end of the node")
    server.start(1, "--max-memory", str(LIMIT_MB))
    run.wait_until(lambda: server.readiness(1)[0], 60, "the node with its limit is ready")
    port = server.base_port + 300
    with resp.Client(port, 120) as client:
        client.request("SET", "k", VALUE)
        client.request("SADD", "s", "m" * 1000)
        check([len(value) for value in client("MGET k k k")] == [len(VALUE)] * 3, "MGET of a few large values")
        for request in ("MGET" + " k" * 800, "SRANDMEMBER s -1000000000000"):
            check(str(client(request)).startswith("OOM"), f"{request[:30]} is not refused")
        check_peak(run, server, "huge replies")
        stall(run, server, port, client, "clients that do not read", b"GET k\r\n" * 64)
        stall(run, server, port, client, "clients that do not finish", resp.encode(["SET", "x", VALUE * 2])[:-10])

        client("DEL k s")
        client("ZADD z 1.5 a 2 b")
        rank, score = client("ZREVRANK z a WITHSCORE")
        check((rank, float(score)) == (1, 1.5) and client("ZRANK z c WITHSCORE") is None, "ZRANK … WITHSCORE")
    with server.session(1, 60) as session:
        session.query("CREATE TABLE t (a int)")
        for name in ("order", "a (x int); DROP TABLE t; --", '"b" (x int); DROP TABLE t; --"'):
            run.command([run.bin / "dbctl", "cache", "namespace", name, "--url", server.nodes[1].url])
        check(session.value("SELECT count(*) FROM t, order_items") == "0", "a namespace's name is not quoted")
    server.down()


run_module.main(test, "resp_memory", deadline=300)
