#!/usr/bin/python3
"""Rows written by SQL and read by Redis clients, through all nodes of three, while nodes are killed, stopped and cut
off, and columns come and go: no read is older than an acknowledged commit or than another read, and no deleted row
comes back.

Readers stand beside their node, so they go on when it is cut off. Root only, for network namespaces (harness/netns.py).
`--reads 10000000` is the long form.
"""

import itertools
import json
import random
import socket
import threading
import time
from collections import Counter

import hiredis

from harness import faults, freshness, netns, resp
from harness import run as run_module
from harness.freshness import Read, State
from harness.run import check
from harness.wire import ConnectionLost, NotConnected, ServerError

KEYS, WRITERS = 12, 4
TOGETHER = 50  # times all keys, in one go
LEND_AFTER, WRITING = 1.0, 4.0  # seconds: without a write, until reads are lent; from one rest to the next
BREATH = 0.005  # seconds between what a client does: the machine is for others, too
FAULTS = (ServerError, ConnectionLost, NotConnected)


class Cluster(netns.Cluster):
    """With ports for Redis clients. `struck`: nodes that writers leave alone."""

    def __init__(self, run):
        super().__init__(run)
        self.struck = set()

    def resp_address(self, number):
        return f"{netns.SUBNET}.{number}", self.base_port + 299 + number

    def options_of(self, number):
        return ["--resp-addr", "{}:{}".format(*self.resp_address(number))]


class Worker(threading.Thread):
    """Works until it is told to stop."""

    breath = BREATH

    def __init__(self, cluster, seed):
        super().__init__(daemon=True)
        self.random = random.Random(seed)
        self.counts = Counter()  # by node
        self.cluster, self._stopped = cluster, threading.Event()

    def run(self):
        while not self._stopped.wait(self.breath):
            self.step()

    def stop(self):
        self._stopped.set()
        self.join(60)
        check(not self.is_alive(), "a client hangs")


class Writer(Worker):
    """Each time through any node; connections stay open while they last."""

    def __init__(self, cluster, seed, keys):
        super().__init__(cluster, seed)
        now = time.monotonic()
        self.states = {key: [State(0, now, now)] for key in keys}
        self._unknown = {key: {} for key in keys}  # value → when it was asked for
        self._last, self._sessions = 0, {}

    def session(self):
        node = self.random.choice(sorted(set(self.cluster.nodes) - self.cluster.struck))
        if node not in self._sessions:
            self._sessions[node] = self.cluster.session(node, 15)
        return node, self._sessions[node]

    def forget(self, node):
        if node in self._sessions:
            self._sessions.pop(node).close()

    def statement(self, key, before, after):
        if before is None:
            return f"INSERT INTO fresh (id, n) VALUES ({key}, {after})"
        if after is None:
            return f"DELETE FROM fresh WHERE id = {key} AND n = {before}"
        return f"UPDATE fresh SET n = {after} WHERE id = {key} AND n = {before}"

    def rest(self):
        """All writers together, for long enough that reads are lent: the next write has to recall them."""
        self._stopped.wait(max(0.0, LEND_AFTER + 0.3 - time.monotonic() % WRITING))

    def step(self):
        self.rest()
        key = self.random.choice(sorted(self.states))
        before = self.states[key][-1].value
        self._last += 1
        after = None if before is not None and self.random.random() < 0.2 else self._last
        begun, node = time.monotonic(), None
        try:
            node, session = self.session()
            result = session.query(self.statement(key, before, after))
        except NotConnected:
            return
        except (ServerError, ConnectionLost):
            if node:
                self.forget(node)
        else:
            if result.tag.endswith(" 1"):
                self.states[key].append(State(after, begun, time.monotonic()))
                self.counts[node] += 1
                return
        self._unknown[key].setdefault(after, begun)
        self.settle(key)

    def settle(self, key):
        """What became of changes that nobody acknowledged. One that is on its way still finds its row changed later."""
        while True:
            node = None
            try:
                node, session = self.session()
                rows = session.rows(f"SELECT n FROM fresh WHERE id = {key} FOR UPDATE")
                break
            except FAULTS:
                if node:
                    self.forget(node)
        value = int(rows[0][0]) if rows else None
        if value != self.states[key][-1].value:
            # A DELETE may have been asked for before, too: no state begins before the one that it follows.
            begun = max(self._unknown[key].pop(value), self.states[key][-1].begun)
            self.states[key].append(State(value, begun, time.monotonic()))


class Reader(Worker):
    """Of one node, from within its network."""

    def __init__(self, cluster, seed, node):
        super().__init__(cluster, seed)
        self.node, self.reads, self.orders, self.errors = node, [], [], Counter()
        self._client = None

    def run(self):
        self.cluster.enter_node(self.node)
        super().run()

    def connect(self):
        host, port = self.cluster.resp_address(self.node)
        return resp.Client(port, 5, host)

    def step(self):
        try:
            if self._client is None:
                self._client = self.connect()
            self.read_some(self._client)
        except OSError:
            if self._client is not None:
                self._client.close()
            self._client = None
            self._stopped.wait(0.02)

    def request(self):
        """Words, and what they give of which keys."""
        key = self.random.randrange(KEYS)
        name = f"public.fresh:{key}"
        form = self.random.randrange(4)
        if form == 0:
            return ["HGET", name, "n"], [key], lambda answer: [answer and int(answer)]
        if form == 1:
            return ["HGETALL", name], [key], lambda answer: [int(answer[answer.index(b"n") + 1]) if answer else None]
        keys = [key] if form == 2 else self.random.sample(range(KEYS), 3)
        words = ["GET", name] if form == 2 else ["MGET", *(f"public.fresh:{k}" for k in keys)]
        return words, keys, lambda answer: [a and json.loads(a)["n"] for a in (answer if form == 3 else [answer])]

    def read_some(self, client):
        requests = [self.request() for _ in range(self.random.choice((1, 2, 16)))]
        begun = time.monotonic()
        client.send(b"".join(resp.encode(words) for words, _, _ in requests))
        for _, keys, values_of in requests:
            answer = client.read()
            ended = time.monotonic()
            if isinstance(answer, resp.Error):
                self.errors[str(answer)] += 1
                continue
            self.reads += [Read(key, value, begun, ended, self.node) for key, value in zip(keys, values_of(answer))]
            self.counts[self.node] += len(keys)


class Raw:
    """A connection whose answers are read by hiredis, many at a time."""

    def __init__(self, address):
        self._socket, self._reader = socket.create_connection(address, 5), hiredis.Reader()
        self.close = self._socket.close

    def ask(self, data, count):
        self._socket.sendall(data)
        answers = []
        while len(answers) < count:
            answer = self._reader.gets()
            if answer is False:
                received = self._socket.recv(1 << 18)
                if not received:
                    raise ConnectionError("the server has hung up")
                self._reader.feed(received)
            else:
                answers.append(answer)
        return answers


class FastReader(Reader):
    """All keys many times in one go. What a key gave all the while is one read to be judged."""

    breath = 6 * BREATH
    DATA = b"".join(resp.encode(["HGET", f"public.fresh:{key}", "n"]) for key in range(KEYS)) * TOGETHER

    def connect(self):
        return Raw(self.cluster.resp_address(self.node))

    def read_some(self, client):
        begun = time.monotonic()
        answers = client.ask(self.DATA, KEYS * TOGETHER)
        ended = time.monotonic()
        for key in range(KEYS):
            values = [value for value, _ in itertools.groupby(answers[key::KEYS])]
            if any(isinstance(value, hiredis.ReplyError) for value in values):
                self.errors.update(str(value) for value in values if isinstance(value, hiredis.ReplyError))
                continue
            values = [value and int(value) for value in values]
            self.reads += [Read(key, value, begun, ended, self.node) for value in values]
            if len(values) > 1:
                self.orders.append((key, values, self.node))
            self.counts[self.node] += TOGETHER


def sum_of(workers):
    return sum((worker.counts for worker in workers), Counter())


def test(run):
    netns.enter()
    cluster = Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    with cluster.session(1) as session:
        session.query("CREATE TABLE fresh (id int PRIMARY KEY, n int NOT NULL)")
        session.query(f"INSERT INTO fresh SELECT i, 0 FROM generate_series(0, {KEYS - 1}) AS i")
    writers = [Writer(cluster, run.random.random(), range(i, KEYS, WRITERS)) for i in range(WRITERS)]
    readers = [kind(cluster, run.random.random(), node) for node in cluster.nodes for kind in (Reader, FastReader)]
    for worker in writers + readers:
        worker.start()

    def go_on(nodes):
        """All of these are written and read through again."""
        before = [sum_of(workers) for workers in (writers, readers)]

        def have():
            now = [sum_of(workers) for workers in (writers, readers)]
            return all(now[i][node] >= before[i][node] + 20 for node in nodes for i in (0, 1))
        run.wait_until(have, 40, f"clients go on through nodes {nodes}")

    kinds = [faults.Kill, faults.Stop, faults.Isolation]
    for number in itertools.count():
        if number >= (run.options.rounds or len(kinds)) and sum_of(readers).total() >= run.options.reads:
            break
        go_on(cluster.nodes)
        fault, victim = kinds[number % len(kinds)], run.random.choice(sorted(cluster.nodes))
        others = [node for node in cluster.nodes if node != victim]
        cluster.struck = {victim}
        fault.strike(cluster, victim)
        go_on(others)
        with cluster.session(others[0], 60) as session:
            if fault is faults.Kill:
                session.query(f"ALTER TABLE fresh ADD COLUMN c{number} text DEFAULT 'x'")
                go_on(others)
            fault.heal(cluster, victim)
            cluster.struck = set()
            go_on(cluster.nodes)
            if fault is faults.Kill:
                session.query(f"ALTER TABLE fresh DROP COLUMN c{number}")
        run.say(f"round {number + 1}: {fault.name} of node {victim}, {sum_of(readers).total()} reads")
    go_on(cluster.nodes)
    for worker in writers + readers:
        worker.stop()
    states = {key: of_key for writer in writers for key, of_key in writer.states.items()}
    findings = freshness.judge(states, [read for reader in readers for read in reader.reads])
    findings += freshness.judge_order(states, [order for reader in readers for order in reader.orders])
    run.say(f"{sum(map(len, states.values()))} states, {sum_of(readers).total()} reads, "
            f"{sum((reader.errors for reader in readers), Counter()).most_common(3)} refused")
    check(not findings, f"{len(findings)} findings\n" + "\n".join(findings[:10]))
    cluster.down()


def add_options(parser):
    parser.add_argument("--reads", type=int, default=200_000, help="so many at least (default 200,000)")


run_module.main(test, "resp_freshness", deadline=240, add_options=add_options)
