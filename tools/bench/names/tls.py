"""The cost of TLS: pgbench's select-only, alternately with and without TLS, on one OrreryDB node and PostgreSQL 15.

Both servers accept TLS and plaintext connections and use the same type of key. The clients run on the same machine, so
the ratio of rates includes their overhead. The CPU time per statement covers only the server.
"""

# mypy: allow-untyped-calls

import os
import shutil
import signal
from argparse import ArgumentParser
from typing import Any

from harness import pgbench, wire

from driver import pairs
from driver.command import add_pair_options, names, numbers
from driver.loads import Pgbench
from driver.sides import Orrery, Postgres

WIRES = {"tls": "require", "plaintext": "disable"}  # name → libpq's sslmode


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--clients", type=numbers, default=[8, 32], metavar="N,…", help="default 8,32")
    parser.add_argument("--workloads", type=names(("select-only", "simple-update", "tpcb-like")),
                        default=["select-only"], help="default select-only")
    parser.add_argument("--scale", type=int, default=10, help="pgbench's scale factor (default 10)")
    add_pair_options(parser)
    parser.set_defaults(noise=False)


def make_certificates(run: Any) -> Any:
    folder = run.folder / "certificates"
    for words in (["create-ca"], ["create-node", "localhost", "127.0.0.1", "--out", folder / "node"]):
        run.command([run.bin / "dbctl", "cert", *words, "--certs", folder])
    return folder / "node"


class Node(Orrery):
    """One that speaks TLS with who wants it."""

    def start(self) -> None:
        super().start()
        cluster: Any = self.cluster
        cluster.signal(1, signal.SIGTERM)
        self.run.wait_until(lambda: not cluster.alive(1), 60, "the node stops")
        cluster.start(1, "--certs", make_certificates(self.run), "--plaintext-too")
        self.run.wait_until(self._answers, 60, "the node answers again")

    def _answers(self) -> bool:
        try:
            with self.session() as session:
                return bool(session.value("SELECT 1") == "1")
        except (wire.ConnectionLost, wire.NotConnected, wire.ServerError):
            return False


class Peer(Postgres):
    """The same of PostgreSQL, with the node's certificate."""

    def start(self) -> None:
        super().start()
        data, made = self.primary.folder / "data", self.run.folder / "certificates" / "node"
        for ours, theirs in (("node.crt", "server.crt"), ("node.key", "server.key")):
            shutil.copy(made / ours, data / theirs)
            os.chmod(data / theirs, 0o600)
            if os.geteuid() == 0:
                shutil.chown(data / theirs, "postgres", "postgres")
        with self.session() as session:
            session.query("ALTER SYSTEM SET ssl = on")
            session.query("SELECT pg_reload_conf()")


class Wire:
    """A server, spoken to in one of the two ways."""

    def __init__(self, server: Any, name: str) -> None:
        self.server, self.name, self.port = server, name, server.port
        self.pids, self.sync_count = server.pids, server.sync_count


class Clients(Pgbench):
    def run(self, side: Wire, seconds: float) -> Any:
        os.environ["PGSSLMODE"] = WIRES[side.name]
        try:
            return super().run(side, seconds)
        finally:
            del os.environ["PGSSLMODE"]


def bench(run: Any) -> Any:
    options = run.options
    servers = [Node(run, 1), Peer(run, 1)]
    with pairs.beside(run, servers, nodes=1, unit="tps", work="statement", seconds=options.seconds, scale=options.scale,
                      reads_only=True) as (started, document):
        for server in started:
            pgbench.initialise(run, server.port, options.scale, 60 + 60 * options.scale)
            pairs.settle(server)
        about = "; ".join(f"{server.name}: {document[server.name]['version']}" for server in started)
        document["sides"] = list(WIRES)
        document.update({name: {"version": f"sslmode={mode}", "durability": about} for name, mode in WIRES.items()})
        pairs.announce(run, len(started) * len(options.workloads) * len(options.clients))
        for server in started:
            wires = [Wire(server, name) for name in WIRES]
            for workload in options.workloads:
                for clients in options.clients:
                    cell = {"server": server.name, "workload": workload, "clients": clients}
                    pairs.compare(run, wires, document, cell, Clients(run, workload, "prepared", clients))
    return document
