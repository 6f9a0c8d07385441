#!/usr/bin/python3
"""dbctl is killed after each statement that changes a database, and repeated, until a cutover, a move back and a
promotion have finished. The application writes in between wherever it can, and loses no row."""

import contextlib
import json
import re
import select
import socket
import subprocess
import threading

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import start_postgres
from harness.run import check
from harness.wire import Session
from harness.zones import expect, outcome

CHANGE = re.compile(rb"Q....(ALTER|CREATE|DROP|REFRESH|COMMIT|SELECT (FROM )?(pg_create|pg_drop|setval))", re.S)


class Killer:
    """Forwards dbctl's connections, and kills it in place of delivering the result of a change that is new."""

    def __init__(self):
        self.seen, self.process = set(), None

    def listen(self, port):
        listener = socket.create_server(("127.0.0.1", 0))

        def accept():
            while True:
                threading.Thread(target=self.forward, args=(listener.accept()[0], port), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()
        return listener.getsockname()[1]

    def forward(self, client, port):
        process, is_fatal = self.process, False
        with client, socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(ConnectionError):
            while data := (sender := select.select([client, server], [], [])[0][0]).recv(1 << 16):
                if sender is server and is_fatal:
                    process.kill()
                    return
                if sender is client and CHANGE.match(data):
                    step = port, re.sub(rb"[\d.]", b"", data[5:])
                    is_fatal = step not in self.seen
                    self.seen.add(step)
                (server if sender is client else client).sendall(data)

    def repeat(self, run, words, between):
        self.seen.clear()
        while True:
            self.process = subprocess.Popen([run.bin / "dbctl", *words, "--format=json"], text=True,
                                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            printed, errors = self.process.communicate()
            check(self.process.returncode <= 0, f"after {len(self.seen)} kills of {words}: {errors}")
            between()
            if self.process.returncode == 0:
                check(len(self.seen) >= 3, f"{words} was hardly interrupted")
                run.say(f"{words[0]} {words[-1]}: {len(self.seen)} kills")
                return json.loads(printed)


def test(run):
    postgres, killer, written = start_postgres(run), Killer(), []
    with BackupNode(run, "target") as node:
        ports = postgres.base_port, node.cluster.base_port
        source, target, via_source, via_target = (f"postgresql://postgres@127.0.0.1:{port}/postgres"
                                                  for port in (*ports, *map(killer.listen, ports)))

        def write():
            results = [outcome(Session(port, timeout=60), "INSERT INTO log DEFAULT VALUES") for port in ports]
            check(results != [None, None], "both databases accept writes")
            written.extend(result for result in results if result is None)

        def expect_all(session):
            expect(session, "SELECT count(*) || ' ' || count(DISTINCT id) FROM log", f"{len(written)} {len(written)}")

        postgres.session(1, 60).query("CREATE TABLE log (id serial)")
        migrate = ["migrate", "--from", via_source, "--from-for-target", source, "--to-for-source", target,
                   "--identity-full"]
        for step in ["--standby", "--reverse", "--cutover"], ["--back"]:
            check(killer.repeat(run, [*migrate, "--to", via_target, *step], write)["verified"], "not verified")
        expect_all(postgres.session(1, 60))
        expect(node.cluster.session(1, 60), "SELECT count(*) FROM pg_replication_slots", "0")

        session = node.cluster.session(1, 60)
        session.query("SET default_transaction_read_only = off")
        session.query("CREATE DATABASE postgres2")
        run.command([run.bin / "dbctl", "migrate", "--from", source, "--to", f"{target}2", "--standby"])
        postgres.down()
        killer.repeat(run, ["promote", "--to", f"{via_target}2"], lambda: None)
        promoted = Session(ports[1], database="postgres2", timeout=60)
        written.append(promoted.query("INSERT INTO log DEFAULT VALUES"))
        expect_all(promoted)


run_module.main(test, "migrate_killed", 240)
