"""Each way to read or copy all rows of a table `t`, for tests that damage what is read.

A reader returns the count and the sum of the IDs that it has found, or raises one of ERRORS.
"""

import json
import signal
import subprocess

from . import processes
from .run import check
from .wire import ConnectionLost, NotConnected, ServerError, Session


class Refused(Exception):
    """A command or a job has failed."""


ERRORS = (Refused, ServerError, ConnectionLost, NotConnected)
SUMS = "SELECT count(*), sum(id) FROM "


def stop(cluster, *numbers):
    numbers = [number for number in numbers or cluster.nodes if cluster.alive(number)]
    for number in numbers:
        cluster.signal(number, signal.SIGTERM)
    check(processes.wait_gone([cluster.nodes[number].pid for number in numbers], 120), "a node does not stop")


def start(cluster, *numbers, options=()):
    """Returns whether the nodes are ready; a node may also refuse its store."""
    numbers = numbers or cluster.nodes
    for number in numbers:
        cluster.start(number, *options)
    cluster.run.wait_until(lambda: all(not cluster.alive(n) or cluster.readiness(n)[0] for n in numbers), 60, "a start")
    return all(map(cluster.alive, numbers))


def edit_store(cluster, number, *words):
    cluster.run.command([cluster.run.bin / "edit_store", cluster.store(number) / "engine", *words])


def dbctl(cluster, *words, at=1):
    """The exit status and the output."""
    done = subprocess.run([cluster.run.bin / "dbctl", *words, "--host", cluster.rpc_address(at), "--format", "json"],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
    if done.returncode not in (0, 3, 4):
        raise Refused(done.stderr)
    return done.returncode, json.loads(done.stdout)


class Readers:
    SCANS = ("forward", "backward", "short_scans", "columns")
    # The last three replace the table's storage.
    COPIES = ("feed", "backup", "database", "index", "index_in_block", "online_index", "rewrite", "online_rewrite",
              "cold")

    def __init__(self, cluster, node=1):
        self.cluster, self.node, self.run = cluster, node, cluster.run

    def sql(self, *texts, database="postgres"):
        with Session(self.cluster.nodes[self.node].port, database=database, timeout=200) as session:
            return [session.query(text) for text in texts][-1].rows

    def sums(self, *before, source="t", database="postgres"):
        return tuple(int(value or 0) for value in self.sql(*before, SUMS + source, database=database)[0])

    def _name(self):
        return f"copy_{self.run.random.randrange(10**12)}"

    def forward(self):
        return self.sums("SET orrery.columnar = off", source="t WHERE v IS NOT NULL")

    def backward(self):
        return self.sums(source="(SELECT id FROM t ORDER BY id DESC LIMIT 1000000) s")

    def short_scans(self):
        return self.sums(source="generate_series(0, 30000, 100) g, "
                                "LATERAL (SELECT id FROM t WHERE id >= g AND id < g + 100 LIMIT 200) s")

    def columns(self):
        return self.sums()

    def _await_job(self, job, is_done):
        def has_ended():
            (state, phase, error), = self.sql(f"SELECT state, phase, error FROM orrery.jobs WHERE job = {job}")
            if state == "failed" or "retry" in (phase or ""):
                raise Refused(error or phase)
            return is_done(state)
        try:
            self.run.wait_until(has_ended, 90, f"job {job} ends")
        finally:
            self.sql(f"SELECT orrery.cancel_job({job})")

    def feed(self):
        sink = self.cluster.folder / self._name()

        def text():
            return "".join(path.read_text() for path in sorted(sink.glob("*/*.ndjson")))
        (job,), = self.sql(f"SELECT orrery.create_change_feed('{{t}}', 'file://{sink}')")
        self._await_job(job, lambda _: '"resolved"' in text())
        ids = [message["key"]["id"] for message in map(json.loads, text().splitlines()) if message["op"] == "scan"]
        return len(ids), sum(ids)

    def backup(self):
        url = f"file://{self.cluster.folder / self._name()}"
        dbctl(self.cluster, "backup", "create", url, at=self.node)
        return self.restore(url)

    def restore(self, url, *options):
        name = self._name()
        dbctl(self.cluster, "restore", "--from", url, "--table", "t", "--as-table", name, *options, at=self.node)
        return self.sums(source=name)

    def database(self):
        name = self._name()
        self.sql(f"CREATE DATABASE {name} TEMPLATE postgres")
        return self.sums(database=name)

    def _index(self, *texts):
        name = self._name()
        found = self.sums(*(text.format(f"{name} ON t (n)") for text in texts), "SET enable_seqscan = off",
                          source="t WHERE n >= 0")
        self.sql(f"DROP INDEX {name}")
        return found

    def index(self):
        return self._index("CREATE INDEX {}")

    def index_in_block(self):
        return self._index("BEGIN", "UPDATE t SET n = n WHERE id <= 600", "CREATE INDEX {}", "COMMIT")

    def online_index(self):
        return self._index("CREATE INDEX CONCURRENTLY {}")

    def rewrite(self):
        return self.sums("BEGIN", "ALTER TABLE t ALTER n TYPE bigint USING n + 1", "COMMIT")

    def online_rewrite(self):
        return self.sums("ALTER TABLE t ALTER n TYPE numeric USING n + 1")

    def cold(self):
        (job,), = self.sql(f"SELECT orrery.move_to_cold('t', 'file://{self.cluster.folder / self._name()}')")
        self._await_job(job, lambda state: state == "done")
        return self.sums()


def create_table(readers, rows):
    """Returns what a reader must find."""
    readers.sql("CREATE TABLE t (id int PRIMARY KEY, n int, v text)",
                f"INSERT INTO t SELECT g, g, repeat(md5(g::text), 2) FROM generate_series(1, {rows}) g")
    return rows, rows * (rows + 1) // 2
