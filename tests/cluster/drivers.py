#!/usr/bin/python3
"""Drivers of several languages against one node or PostgreSQL 15: each program in tests/clients/drivers connects as the
driver's documentation shows and checks what it gets."""

import os
import subprocess

from harness import servers
from harness import run as run_module
from harness.run import ROOT, check

FOLDER = ROOT / "tests" / "clients" / "drivers"
BUILT = ROOT / "build" / "applications"
PROGRAMS = {
    "asyncpg": ("/usr/bin/python3", FOLDER / "with_asyncpg.py"),
    "psycopg2": ("/usr/bin/python3", FOLDER / "with_psycopg2.py"),
    "psycopg": ("/usr/bin/python3", FOLDER / "with_psycopg.py"),
    "DBD::Pg": ("/usr/bin/perl", FOLDER / "with_dbi.pl"),
    "pg (Ruby)": ("/usr/bin/ruby", FOLDER / "with_pg.rb"),
    "JDBC": ("java", "-XX:TieredStopAtLevel=1", "-cp", "/usr/share/java/postgresql.jar", FOLDER / "WithJdbc.java"),
    "pgx (Go)": (BUILT / "with_pgx",),
}
# Debian's packages are all that Go looks at, and what it has compiled is kept: the first time takes ten seconds.
GO = {"GOENV": "off", "GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOCACHE": str(BUILT / "go"), "GOFLAGS": ""}


def add_options(parser):
    parser.add_argument("--against", choices=("1", "3", "postgres"), default="1")


def test(run):
    options = run.options
    real = options.against == "postgres"
    # While the server starts.
    go = subprocess.Popen(["go", "build", "-o", BUILT / "with_pgx", FOLDER / "with_pgx.go"], env={**os.environ, **GO})
    server = servers.PostgresServer(run, 1) if real else servers.Cluster(run, int(options.against))
    server.up()
    port = next(iter(server.nodes.values())).port
    check(go.wait(120) == 0, "with_pgx.go does not compile")
    running = {name: subprocess.Popen([*map(str, command), str(port)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                      stderr=subprocess.STDOUT, text=True)
               for name, command in PROGRAMS.items()}
    failures = []
    for name, process in running.items():
        output, _ = process.communicate(timeout=120)
        if process.returncode != 0:
            failures.append(f"{name}: exit {process.returncode}\n{output}")
    check(not failures, "\n".join(failures))
    run.say(f"{len(running)} drivers got what they asked for")
    server.down()


run_module.main(test, "drivers", deadline=180, add_options=add_options)
