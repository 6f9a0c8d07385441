#!/usr/bin/python3
"""Clients of Redis Cluster, unchanged: they learn of all nodes and spread their requests over them. A node that is gone
gives its slots to the others, gets them back when it returns, and nothing else moves."""

import os
import signal
from collections import Counter

from harness import faults, resp, servers
from harness import run as run_module
from harness.run import ROOT, check

SLOTS = 16384
PROGRAM = """
import sys
from redis.cluster import RedisCluster
r = RedisCluster(host='127.0.0.1', port=int(sys.argv[1]), decode_responses=True)
assert len(r.get_nodes()) == 3, r.get_nodes()
for i in range(200):
    assert r.set(f'py{i}', i)
assert [r.get(f'py{i}') for i in range(200)] == [str(i) for i in range(200)]
assert r.hgetall('public.users:2') == {'id': '2', 'name': 'bob'}
assert r.mget_nonatomic('py1', 'py2') == ['1', '2']
assert r.publish('channel', 'message') == 0
keys = sorted(f'py{i}' for i in range(200))
nodes = [node.redis_connection for node in r.get_nodes()]
assert sorted(r.scan_iter()) == sorted(key for node in nodes for key in node.keys()) == keys
assert sum(node.dbsize() for node in nodes) == 200
"""


def owners(port):
    """{slot: the port of its node}, as the node at `port` tells it; nothing if it tells nothing."""
    with resp.Client(port) as client:
        slots = client("CLUSTER SLOTS")
        if isinstance(slots, resp.Error):
            return {}
        return {slot: node for first, last, (_, node, *_) in slots for slot in range(first, last + 1)}


def same_in_all_forms(port):
    by_slots = owners(port)
    check(sorted(by_slots) == list(range(SLOTS)), "every slot has one node")
    with resp.Client(port) as client:
        text = client("CLUSTER NODES").decode()
        by_nodes = {}
        for line in text.splitlines():
            _, address, _, _, _, _, _, state, *ranges = line.split()
            check(state == "connected", line)
            for first, last in (map(int, r.split("-")) for r in ranges):
                by_nodes.update(dict.fromkeys(range(first, last + 1), int(address.split("@")[0].split(":")[1])))
        check(by_nodes == by_slots, text)
        check(text.count("myself,master") == 1 and client("CLUSTER MYID").decode() in text, text)
        shards = [dict(zip(shard[::2], shard[1::2])) for shard in client("CLUSTER SHARDS")]
        borders = [border for shard in shards for border in shard[b"slots"]]
        check(sum(borders[1::2]) - sum(borders[::2]) + len(borders) // 2 == SLOTS, "CLUSTER SHARDS")
        info = client("CLUSTER INFO")
        check(b"cluster_state:ok" in info and b"cluster_size:3" in info, "CLUSTER INFO")


def test(run):
    os.environ.update(ORRERY_RESP_NAMESPACE="public.cache", ORRERY_RESP_CLUSTER="on")
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    run.command([run.bin / "dbctl", "cache", "namespace", "public.cache", "--url", cluster.nodes[1].url])
    with cluster.session(1) as session:
        session.query("CREATE TABLE users (id int PRIMARY KEY, name text)")
        session.query("INSERT INTO users VALUES (2, 'bob')")
    ports = {number: node.port + 300 for number, node in cluster.nodes.items()}

    def know(count):
        return lambda: all(len(set(owners(ports[n]).values())) == count for n in ports if cluster.alive(n))
    run.wait_until(know(3), 20, "all nodes know of three")
    before = owners(ports[1])
    check(all(owners(port) == before for port in ports.values()), "all nodes say the same")
    same_in_all_forms(ports[2])
    check(min(Counter(before.values()).values()) > SLOTS / 5, f"a node has few slots: {Counter(before.values())}")

    run.command(["/usr/bin/python3", "-c", PROGRAM, ports[1]])
    run.command(["node", ROOT / "tests" / "clients" / "drivers" / "with_redis.js", ports[2], "cluster"],
                env={"NODE_PATH": str(ROOT / "build" / "applications" / "node_modules")})
    check(run.command(["redis-cli", "-c", "-p", ports[3], "GET", "py7"]).strip() == "7", "redis-cli -c")
    with resp.Client(ports[1]) as client:
        check(client("CLUSTER KEYSLOT {foo}x") == 12182 and client("READONLY") == "OK", "KEYSLOT")

    cluster.kill(3)
    run.wait_until(know(2), 20, "the others take its slots")
    after = owners(ports[1])
    check(all(after[slot] == node for slot, node in before.items() if node != ports[3]), "no other slot has moved")
    os.environ["ORRERY_RESP_ALL_SLOTS"] = "on"
    cluster.up()
    with resp.Client(ports[3]) as client:
        check(len(client("KEYS py*")) == 200, "by default, a plain client does not see all keys")
        check(b"used_memory_peak_perc:" in client("INFO memory") and b"used_cpu_sys:" in client("INFO cpu"), "INFO")
    run.wait_until(lambda: owners(ports[1]) == before, 20, "it has its slots again")

    for number in (2, 3):
        faults.Stop.strike(cluster, number)
    with resp.Client(ports[1], 60) as client:
        run.wait_until(lambda: client("CLUSTER SLOTS") == "CLUSTERDOWN The cluster is down", 20,
                       "a node that hears of no other sends its clients away")
        check(client("SET py7 8").startswith("CLUSTERDOWN "), "nor does it write")
    for number in (2, 3):
        cluster.signal(number, signal.SIGCONT)
    run.wait_until(lambda: owners(ports[1]) == before, 20, "all is as it was")
    cluster.down()


run_module.main(test, "resp_cluster", deadline=120)
