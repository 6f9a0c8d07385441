"""A cluster whose nodes have individual options, such as a locality or a role."""

import signal
import subprocess
import types
import urllib.request

from .run import PATIENCE, check
from .wire import NotConnected, ServerError, Session, decode_error


class WarnedSession(Session):
    """Collects the messages of notices."""

    def __init__(self, *arguments, **options):
        self.notices = []
        super().__init__(*arguments, **options)

    def receive(self):
        letter, body = super().receive()
        if letter == "N":
            self.notices.append(decode_error(body).message)
        return letter, body


def outcome(session, statement):
    """The first value, or the SQLSTATE."""
    try:
        rows = session.rows(statement)
        return rows[0][0] if rows else None
    except ServerError as error:
        return error.sqlstate


def expect(session, statement, expected):
    got = outcome(session, statement)
    check(got == expected, f"{statement}: {got!r} instead of {expected!r}")


class ZonedCluster:
    """Nodes 1 to 3 found the cluster. A later node's ID is its number if the nodes are added one at a time."""

    def __init__(self, run, name="zones"):
        self.run, self.folder, self.base = run, run.folder / name, run.free_port_block()
        self.folder.mkdir()
        self.programs = run.bin
        self.nodes = {}

    def rpc(self, number):
        return f"127.0.0.1:{self.base + 100 + number}"

    def add(self, *options):
        number = len(self.nodes) + 1
        port = self.base + number
        self.nodes[number] = types.SimpleNamespace(
            port=port, url=f"postgresql://postgres@127.0.0.1:{port}/postgres", options=options,
            store=self.folder / f"n{number}", log=self.folder / f"n{number}.log")
        self.start(number)
        if number >= 3:
            self.await_ready(*self.running())
        return number

    def start(self, number, *options):
        node = self.nodes[number]
        words = [self.programs / "dbserver", "start", "--store", node.store, f"--sql-addr=127.0.0.1:{node.port}",
                 f"--rpc-addr={self.rpc(number)}", f"--http-addr=127.0.0.1:{node.port + 200}", "--max-memory=768",
                 "--disk-reserve=64", "--auto-init", *(f"--join={self.rpc(n)}" for n in (1, 2, 3))]
        with node.log.open("a") as log:
            node.process = subprocess.Popen([*words, *node.options, *options], stdout=log, stderr=log)

    def running(self):
        return [number for number, node in self.nodes.items() if node.process.poll() is None]

    def send(self, kind, *numbers):
        for number in numbers:
            self.nodes[number].process.send_signal(kind)

    def stop(self, *numbers, by=signal.SIGKILL):
        self.send(by, *numbers)
        for number in numbers:
            self.nodes[number].process.wait()

    def http(self, number, path):
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            return opener.open(f"http://127.0.0.1:{self.nodes[number].port + 200}{path}", timeout=10).read().decode()
        except OSError:
            return ""

    def metric(self, number, name):
        return next(float(line.split()[1]) for line in self.http(number, "/metrics").splitlines()
                    if line.startswith(name + " "))

    def await_ready(self, *numbers):
        self.run.wait_until(lambda: all(self.http(n, "/readyz") for n in numbers), 60, f"nodes {numbers} are ready")

    def session(self, number, user="postgres", database="postgres", **settings):
        return WarnedSession(self.nodes[number].port, user=user, database=database, timeout=60 * PATIENCE,
                             options={f"orrery.{name}": value for name, value in settings.items()})

    def accepts(self, number):
        try:
            self.session(number).close()
        except NotConnected:
            return False
        return True

    def await_placement(self, session):
        query = "SELECT count(*) FROM orrery.placement_violations WHERE obstacle IS NULL"
        return self.run.wait_until(lambda: outcome(session, query) == "0", 90, "all possible repairs are done", 0.2)
