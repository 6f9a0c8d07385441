#!/usr/bin/python3
"""Redis clients at each node of four, one of which has no replica of the table: while nobody writes it, none of them
waits for another node. Hops are counted by the nodes themselves. The table is a small one: it shares its range with the
catalog, where nodes in use write every few seconds, and with a table that is written all the time, whose rows refer to
it."""

import re
import threading

from harness import resp, servers
from harness import run as run_module
from harness.run import check

KEYS, READS = 100, 2000
LENT, ASKED = "orrery_kv_reads_lent_total", "orrery_kv_reads_asked_total"
FORMS = {
    "GET": lambda key: ["GET", f"public.goods:{key}"],
    "HGETALL": lambda key: ["HGETALL", f"public.goods:{key}"],
    "HGET": lambda key: ["HGET", f"public.goods:{key}", "price"],
    "MGET": lambda key: ["MGET", *(f"public.goods:{(key + i) % KEYS}" for i in range(5))],
    "GET of none": lambda key: ["GET", f"public.goods:{KEYS + key}"],
}


def counts(cluster, number):
    text = cluster.http(number, "/metrics")[1]
    return {name: int(float(re.search(rf"^{name} (\S+)$", text, re.M)[1])) for name in (LENT, ASKED)}


def read_all(cluster, number, client, words_of):
    """So many reads; how many were answered under a loan, and how many waited for another node."""
    before = counts(cluster, number)
    for i in range(READS):
        answer = client.request(*words_of(i % KEYS))
        check(not isinstance(answer, resp.Error), f"{words_of(i % KEYS)}: {answer}")
    after = counts(cluster, number)
    return {name: after[name] - before[name] for name in after}


class Orders(threading.Thread):
    """Comes in without end."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.count, self._cluster, self._stopped = 0, cluster, threading.Event()

    def run(self):
        with self._cluster.session(1) as session:
            while not self._stopped.is_set():
                session.query("INSERT INTO orders (goods) VALUES (7)")
                self.count += 1

    def stop(self):
        self._stopped.set()
        self.join(30)


def read_all_forms(run, cluster, number, forms=tuple(FORMS)):
    """Until each form has gone without a hop; whether the node leads the table."""
    with resp.Client(cluster.nodes[number].port + 300) as client:
        for form in forms:
            words_of, seen = FORMS[form], []

            def without_hops():
                seen.append(read_all(cluster, number, client, words_of))
                return seen[-1][ASKED] == 0
            try:
                run.wait_until(without_hops, 60, f"{form} at node {number} without a hop")
            finally:
                run.say(f"node {number}, {form}: {seen[-3:]}")
            leads = seen[-1][LENT] < READS / 10  # the node itself reads something now and then
            check(leads or seen[-1][LENT] >= READS, f"{form} at node {number}: {seen}")
    return leads


def test(run):
    cluster = servers.Cluster(run, 4)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    with cluster.session(1) as session:
        session.query("CREATE TABLE goods (id int PRIMARY KEY, name text, price numeric)")
        session.query("CREATE TABLE orders (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,"
                      " goods int REFERENCES goods)")
        session.query(f"INSERT INTO goods SELECT i, 'goods ' || i, i FROM generate_series(0, {KEYS - 1}) AS i")
    cluster.wait_whole(60)
    leaders = [number for number in cluster.nodes if read_all_forms(run, cluster, number)]
    # One at a time, and the lease may have moved on meanwhile.
    check(0 < len(leaders) < len(cluster.nodes), f"nodes {leaders} lead the table")
    run.say(f"{len(FORMS)} × {READS} requests at each node, no hop")
    orders = Orders(cluster)
    orders.start()
    for number in cluster.nodes:
        read_all_forms(run, cluster, number, ("GET", "MGET"))
    orders.stop()
    check(orders.count > 100, f"{orders.count} orders")
    run.say(f"nor while {orders.count} orders came in")
    with cluster.session(2) as session:
        for n in range(50):
            session.query(f"UPDATE goods SET price = {n} WHERE id = 7")
            for node in cluster.nodes.values():
                with resp.Client(node.port + 300) as client:
                    found = client.request("HGET", "public.goods:7", "price")
                    check(found == str(n).encode(), f"node {node.number} gives {found!r}, not {n}")
    run.say("and each of 50 changes is seen through all nodes")
    cluster.down()


run_module.main(test, "resp_hops", deadline=180)
