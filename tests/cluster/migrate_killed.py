#!/usr/bin/python3
"""dbctl is killed after each statement that changes a database, and repeated, until a cutover, a move back and a
promotion have finished. The application writes in between wherever it can, and loses no row."""

import re

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.killer import Killer
from harness.replicated import start_postgres
from harness.run import check
from harness.wire import Session
from harness.zones import expect, outcome

CHANGE = re.compile(rb"Q....(ALTER|CREATE|DROP|REFRESH|COMMIT|SELECT (FROM )?(pg_create|pg_drop|setval))", re.S)


def test(run):
    postgres, killer, written = start_postgres(run), Killer(CHANGE), []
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
