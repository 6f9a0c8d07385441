#!/usr/bin/python3
"""Any microsecond comes back: money moves and lists grow while nodes die and the S3 server fails; then the whole
cluster is destroyed. Each moment, chosen at random, comes back in a database of its own of one new cluster: it is what
the lost cluster said of that moment while it lived, it fits what clients were told, and each transaction is there whole
or not at all. `--moments 50` is the long form."""

import contextlib
import datetime
import hashlib
import itertools
import json
import os
import random
import signal
import threading
import time

from harness import history, outcome, run as run_module, servers, writers as writers_module
from harness.run import check
from harness.s3_server import S3Server
from harness.wire import NotConnected, Session

LISTS = 6


class Appenders:
    """Each transaction appends one new element to two lists, in SQL: an element is in both or in none."""

    def __init__(self, cluster, gateways, count, seed):
        self.cluster, self.gateways, self.history = cluster, gateways, history.History()
        self._numbers, self._stop, rng = itertools.count(1), threading.Event(), random.Random(seed)
        self._threads = [threading.Thread(target=self._run, args=(random.Random(rng.random()),), daemon=True)
                         for _ in range(count)]

    def create_table(self):
        with self.cluster.session(1, 30) as session:
            session.query("CREATE TABLE lists (id int PRIMARY KEY, elements int[] NOT NULL)")
            session.query(f"INSERT INTO lists SELECT i, '{{}}' FROM generate_series(1, {LISTS}) i")

    def start(self):
        for thread in self._threads:
            thread.start()
        return self

    def stop(self):
        self._stop.set()
        for thread in self._threads:
            thread.join(30)
        check(not any(thread.is_alive() for thread in self._threads), "an appender hangs")

    def _run(self, rng):
        session = None
        while not self._stop.is_set():
            element, lists = next(self._numbers), sorted(rng.sample(range(1, LISTS + 1), 2))
            with contextlib.suppress(NotConnected):
                session = session or self.cluster.session(rng.choice(self.gateways), 12)
            if session is None:
                self._stop.wait(0.02)
                continue
            operation, commit_sent = self.history.invoke(element, tuple(lists)), False
            try:
                session.query("BEGIN")
                for number in lists:
                    session.query(f"UPDATE lists SET elements = elements || {element} WHERE id = {number}")
                commit_sent = True
                tag = session.query("COMMIT").tag
                self.history.complete(operation, outcome.OK if tag == "COMMIT" else outcome.FAIL)
            except writers_module.FAULTS as error:
                self.history.complete(operation, outcome.of_error(error, commit_sent), error)
                session.close()
                session = None
            self._stop.wait(0.02)


class Moment:
    """A microsecond, and the same on the clock of the histories, as one machine has both."""

    def __init__(self, monotonic):
        self.monotonic = monotonic
        micros = int((monotonic + time.time() - time.monotonic()) * 1e6)
        date = datetime.datetime.fromtimestamp(micros // 10**6, datetime.timezone.utc)
        self.text = f"{date:%Y-%m-%dT%H:%M:%S}.{micros % 10**6:06}Z"


class State:
    """All rows, as a database has them now, or had them then."""

    def __init__(self, port, database="postgres", moment=None):
        with Session(port, database=database, timeout=60) as session:
            session.query("BEGIN ISOLATION LEVEL REPEATABLE READ" if moment is None
                          else f"BEGIN AS OF SYSTEM TIME '{moment.text}'")
            accounts = session.rows("SELECT id, balance FROM accounts ORDER BY id")
            transfers = session.rows("SELECT writer, seq, source, target, amount FROM transfers ORDER BY writer, seq")
            lists = session.rows("SELECT id, array_to_string(elements, ' ') FROM lists ORDER BY id")
            session.query("COMMIT")
        self.balances = {int(i): int(b) for i, b in accounts}
        self.transfers = {(int(w), int(s)): (int(a), int(b), int(c)) for w, s, a, b, c in transfers}
        self.lists = {int(i): [int(e) for e in (text or "").split()] for i, text in lists}
        self.digest = hashlib.sha256(repr((accounts, transfers, lists)).encode()).hexdigest()

    def judge(self, moment, writers, appenders):
        """What clients were told before is there, what they began later is not, and nothing is there by half."""
        lag = servers.CLOCK_SPREAD_NS / 1e9 if appenders.cluster.run.options.restless else 0  # of the slowest clock
        places = {}
        for number, elements in self.lists.items():
            for element in elements:
                places.setdefault(element, []).append(number)
        for known, found in ((writers.history, set(self.transfers)), (appenders.history, set(places))):
            operations = known.snapshot()
            told = {o.key for o in operations if o.outcome == outcome.OK and o.completed < moment.monotonic}
            later = {o.key for o in operations if o.invoked > moment.monotonic + lag}
            never = {o.key for o in operations if o.outcome == outcome.FAIL}
            check(told <= found, f"as of {moment.text} {len(told - found)} acknowledged transactions are missing")
            check(not found & later, f"as of {moment.text} {len(found & later)} transactions from later are there")
            check(not found & never, f"as of {moment.text} {len(found & never)} refused transactions are there")
        findings = history.judge_balances(self.transfers, self.balances, writers_module.INITIAL)
        check(not findings, "\n".join(findings[:10]))
        written = {o.key: list(o.value) for o in appenders.history.snapshot()}
        torn = [element for element, lists in places.items() if lists != written[element]]
        check(not torn, f"as of {moment.text} elements {torn[:10]} are not in their two lists, once in each")


def dbctl(run, cluster, *words):
    words = [run.bin / "dbctl", *words, "--host", cluster.rpc_address(1), "--format", "json"]
    return json.loads(run.command(words, 180))


def break_things(run, cluster, server, writers):
    """Each node dies once, and meanwhile the store hangs until the archive is some seconds behind."""
    def is_behind(seconds):
        return json.loads(cluster.dbctl("archive", "status"))["lag_seconds"] > seconds

    for number in run.random.sample(list(cluster.nodes), len(cluster.nodes)):
        writers.wait_acknowledged(run.random.randint(20, 80), 60)
        cluster.kill(number)
        writers.wait_acknowledged(run.random.randint(20, 80), 60)
        server.process.send_signal(signal.SIGSTOP)
        behind = run.random.uniform(5, 12)
        run.wait_until(lambda behind=behind: is_behind(behind), 60, "the archive falls behind", interval=1.0)
        server.process.send_signal(signal.SIGCONT)
        cluster.start(number)
        run.wait_until(lambda number=number: cluster.readiness(number)[0], 60, f"node {number} serves again",
                       interval=0.1)
        run.say(f"node {number} has died and is back, and the store was away")


def lose_cluster(run, server, place):
    """Returns the moments with what the cluster said of them, and the clients."""
    cluster = servers.Cluster(run, 3, "lost")
    cluster.up()
    writers_module.create_tables(cluster, 1)
    appenders = Appenders(cluster, list(cluster.nodes), 3, run.random.random())
    appenders.create_table()
    dbctl(run, cluster, "archive", "start", place)
    run.wait_until(lambda: dbctl(run, cluster, "archive", "status")["reached"], 60, "the archive begins",
                   interval=0.5)
    began = time.monotonic()
    writers = writers_module.Writers(cluster, list(cluster.nodes), count=4, seed=run.random.random(), pause=0.02)
    writers.start()
    appenders.start()
    break_things(run, cluster, server, writers)
    writers.stop()
    appenders.stop()
    ended = time.monotonic()
    moments = [Moment(run.random.uniform(began, ended)) for _ in range(run.options.moments)]
    said = [(moment, State(cluster.nodes[1].port, moment=moment)) for moment in moments]
    last = Moment(ended).text
    run.wait_until(lambda: dbctl(run, cluster, "archive", "status")["reached"] > last, 120, "the archive catches up",
                   interval=0.5)
    for number in cluster.nodes:
        cluster.kill(number)
    counts = writers.history.counts(), appenders.history.counts()
    run.say(f"the cluster is lost after {ended - began:.0f} s; transfers and appends: {counts}")
    return said, writers, appenders


def test(run):
    server = S3Server(run, ["archive"])
    os.environ.update(server.environment())  # the nodes' own keys
    place = server.url("archive", "all")
    said, writers, appenders = lose_cluster(run, server, place)
    cluster = servers.Cluster(run, 1, "new")
    cluster.up()
    began = time.monotonic()
    for number, (moment, before) in enumerate(said):
        dbctl(run, cluster, "restore", "--from", place, "--to", moment.text, "--database", "postgres", "--as-database",
              f"moment_{number}")
        state = State(cluster.nodes[1].port, f"moment_{number}")
        check(state.digest == before.digest, f"as of {moment.text} other rows came back than there were")
        state.judge(moment, writers, appenders)
    seconds = time.monotonic() - began
    run.say(f"{len(said)} random moments came back as they were, {seconds / len(said):.1f} s each")
    cluster.down()
    server.stop()


def add_options(parser):
    parser.add_argument("--moments", type=int, default=4, help="how many are restored: default 4, the long form is 50")


run_module.main(test, "backup_moments", deadline=300, add_options=add_options)
