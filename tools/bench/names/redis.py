"""Requests of Redis clients: alternating between OrreryDB and redis-server, on this machine.

string   GET: keys of a namespace, each stored as a table row
row      GET: rows of a table as JSON, compared with the same text as a Redis string
hash     HGETALL: rows of a table, compared with a Redis hash of the same fields
many     MGET: ten strings
set      SET of a string
limiter  EVALSHA: a rate limiter's script, which increments a counter and sets its expiry

The single-threaded redis-benchmark uses random keys out of --keys. Redis runs with appendfsync always.
"""

# mypy: allow-untyped-calls

import csv
import hashlib
import io
import os
import signal
import subprocess
from argparse import ArgumentParser
from typing import Any

from harness import resp
from harness.run import check

from driver import pairs
from driver.accounting import Sample
from driver.command import add_pair_options, names, numbers
from driver.loads import Load
from driver.sides import Orrery

LIMITER = ("local count = redis.call('INCR', KEYS[1]) if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end "
           "return {count, redis.call('PTTL', KEYS[1])}")
COMMANDS = {
    "string": ["GET", "s:__rand_int__"],
    "row": ["GET", "public.users:__rand_int__"],
    "hash": ["HGETALL", "postgres.public.users:__rand_int__"],  # the same rows, by a name that Redis' strings have not
    "many": ["MGET", *["s:__rand_int__"] * 10],
    "set": ["SET", "w:__rand_int__"],
    "limiter": ["EVALSHA", hashlib.sha1(LIMITER.encode()).hexdigest(), "1", "l:__rand_int__", "60000"],
}


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--clients", type=int, default=50, help="default 50")
    parser.add_argument("--pipeline", type=numbers, default=[1, 16], metavar="N,…", help="depth (default 1,16)")
    parser.add_argument("--workloads", type=names(COMMANDS), default=["string", "row", "set", "limiter"],
                        help="any of those above (default string,row,set,limiter)")
    parser.add_argument("--follower", action="store_true", help="use three nodes, and connect to one without the lease")
    parser.add_argument("--keys", type=int, default=10_000, help="default 10,000")
    parser.add_argument("--value-bytes", type=int, default=50, help="size of string values (default 50)")
    add_pair_options(parser)
    parser.set_defaults(noise=False)


class Node(Orrery):
    """With its port for Redis clients."""

    def start(self) -> None:
        os.environ["ORRERY_RESP_NAMESPACE"] = "public.cache"
        super().start()
        cluster: Any = self.cluster
        url = cluster.nodes[1].url
        self.run.command([self.run.bin / "dbctl", "cache", "namespace", "public.cache", "--url", url])
        port: Any = self.port
        if self.run.options.follower:
            with self.session() as session:
                holder = cluster.ranges()[int(session.rows("SHOW RANGES FROM TABLE cache")[0][0])].leaseholder
            port = cluster.nodes[holder % 3 + 1].port
        self.resp_port = port + 300


class Redis:
    name = "redis"
    counts_syncs = False

    def __init__(self, run: Any) -> None:
        self.run, self.resp_port = run, run.free_port_block()
        self._process: Any = None  # a Popen, once it runs

    def start(self) -> None:
        folder = self.run.folder / "redis"
        folder.mkdir()
        with open(folder / "log", "wb") as log:
            self._process = subprocess.Popen(["redis-server", "--port", str(self.resp_port), "--bind", "127.0.0.1",
                                              "--appendonly", "yes", "--appendfsync", "always",
                                              "--save", "", "--set-proc-title", "no", "--dir", str(folder)],
                                             stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.run.wait_until(self._answers, 10, "redis-server answers")

    def _answers(self) -> bool:
        try:
            with resp.Client(self.resp_port, 1) as client:
                return bool(client("PING") == "PONG")
        except OSError:
            return False

    def pids(self) -> list[int]:
        return [self._process.pid]

    def durability(self) -> str:
        with resp.Client(self.resp_port) as client:
            settings = [client(f"CONFIG GET {name}")[1] for name in ("appendonly", "appendfsync")]
        check(settings == [b"yes", b"always"], f"Redis runs with {settings}: not the same durability")
        return "appendfsync always"

    def sync_count(self) -> None:
        return None

    def version(self) -> str:
        return str(self.run.command(["redis-server", "--version"])).strip()

    def stop(self) -> None:
        self._process.send_signal(signal.SIGTERM)
        self._process.wait(30)


def fill(run: Any, sides: Any) -> None:
    """The same answers from both."""
    count, value = run.options.keys, "x" * run.options.value_bytes
    with sides[0].session() as session:
        session.query("CREATE TABLE users (id int PRIMARY KEY, name text, score int)")
        session.query(f"INSERT INTO users SELECT i, 'name ' || i, 3 * i FROM generate_series(0, {count - 1}) AS i")
        session.query(f"INSERT INTO cache SELECT 's:' || lpad(i::text, 12, '0'), '{value}' "
                      f"FROM generate_series(0, {count - 1}) AS i")
    keys = [COMMANDS[form][1].replace("__rand_int__", f"{i:012}") for form in ("string", "row") for i in range(count)]
    hashes = [COMMANDS["hash"][1].replace("__rand_int__", f"{i:012}") for i in range(count)]
    for side in sides:
        with resp.Client(side.resp_port) as client:
            client.request("SCRIPT", "LOAD", LIMITER)
    for side in sides[1:]:
        with resp.Client(sides[0].resp_port) as ours, resp.Client(side.resp_port) as theirs:
            for some in (keys[i:i + 500] for i in range(0, len(keys), 500)):
                theirs.request("MSET", *(word for pair in zip(some, ours.request("MGET", *some)) for word in pair))
            for key in hashes if "hash" in run.options.workloads else ():
                theirs.request("HSET", key, *ours.request("HGETALL", key))


class Requests(Load):
    def __init__(self, run: Any, workload: str, pipeline: int) -> None:
        self.run_, self.words, self.pipeline = run, COMMANDS[workload], pipeline
        if workload == "set":
            self.words = [*self.words, "x" * run.options.value_bytes]
        self._rates: dict[Any, float] = {}  # of each side, to know how many requests fill the time

    def warm(self, side: Any) -> None:
        self._rates[side] = 20_000
        self._rates[side] = self.run(side, 1).rate

    def run(self, side: Any, seconds: float) -> Sample:
        options = self.run_.options
        count = int(self._rates[side] * seconds)
        words = ["redis-benchmark", "-p", side.resp_port, "-c", options.clients, "-P", self.pipeline, "-n", count]
        text = self.run_.command([*words, "-r", options.keys, "--csv", *self.words], 60 + 10 * seconds)
        rows = list(csv.DictReader(io.StringIO(text[text.index('"test"'):])))
        check(len(rows) == 1, f"redis-benchmark: {text}")
        latency = {p: 1000 * float(rows[0][f"{p}_latency_ms"]) for p in ("p50", "p95", "p99")}
        return Sample(float(rows[0]["rps"]), count, count, True, latency)


def bench(run: Any) -> Any:
    options = run.options
    facts = {"keys": options.keys, "clients": options.clients, "seconds": options.seconds, "follower": options.follower}
    nodes = 3 if options.follower else 1
    both = [Node(run, nodes), Redis(run)]
    with pairs.beside(run, both, nodes=nodes, unit="requests/s", work="request", **facts) as (sides, document):
        fill(run, sides)
        pairs.announce(run, len(options.workloads) * len(options.pipeline))
        for workload in options.workloads:
            for pipeline in options.pipeline:
                cell = {"workload": workload, "pipeline": pipeline}
                pairs.compare(run, sides, document, cell, Requests(run, workload, pipeline))
    return document
