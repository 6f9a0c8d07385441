#!/usr/bin/python3
"""Applications as people build them, each by its own framework: what a program in tests/clients/applications prints
against one node (or three) is what it prints against PostgreSQL 15, byte for byte."""

import difflib
import os
import re
import subprocess
import threading

from harness import servers
from harness import run as run_module
from harness.run import ROOT, check

FOLDER = ROOT / "tests" / "clients" / "applications"
PROGRAMS = {
    "chinook": ("/usr/bin/python3", "with_chinook.py"),
    "django": ("/usr/bin/python3", "with_django.py"),
    "sqlalchemy": ("/usr/bin/python3", "with_sqlalchemy.py"),
    "activerecord": ("/usr/bin/ruby", "with_activerecord.rb"),
    "knex": ("node", "with_knex.js"),
    "sequelize": ("node", "with_sequelize.js"),
    "typeorm": ("node", "with_typeorm.js"),
    "postgres.js": ("node", "with_postgresjs.js"),
    "drizzle": ("node", "with_drizzle.js"),
    "node-pg-migrate": ("node", "with_node_pg_migrate.js"),
    "pg-boss": ("node", "with_pg_boss.js"),
    "pg-boss-9": ("node", "with_pg_boss_9.js"),
    "django-postgres": ("/usr/bin/python3", "with_django_postgres.py"),
    "graphile-worker": ("node", "with_graphile_worker.js"),
    "sqitch": ("/usr/bin/python3", "with_sqitch.py"),
    "pdo": ("php", "with_pdo.php"),
    "pgbouncer": ("/usr/bin/python3", "with_pgbouncer.py"),
    "pgcli": ("/usr/bin/python3", "with_pgcli.py"),
}
SHORT_FORM = ("chinook", "django", "sqlalchemy", "activerecord", "knex", "postgres.js", "pg-boss", "pdo", "pgbouncer")
# These run only if they are named.
LARGE_PROGRAMS = {
    "mediawiki": ("bash", "with_mediawiki.sh"),
    "hibernate": ("java", "WithHibernate.java"),
    "prisma": ("node", "with_prisma.js"),
    "api-servers": ("node", "with_api_servers.js"),
    "pgtap": ("bash", "with_pgtap.sh"),
}
JARS = ("hibernate3 hibernate-commons-annotations geronimo-jpa_2.0_spec geronimo-jta-1.2-spec antlr dom4j "
        "commons-collections3 javassist slf4j-api slf4j-nop postgresql").split()
# Times of the run, and numbers that servers choose as they like.
VARYING = ((re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d[.\d]*(Z|\+00(:00)?)?"), "<time>"),
           (re.compile(r"\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b"), "<uuid>"))
LINES_MAX = 60  # of a difference that are shown


def add_options(parser):
    parser.add_argument("--against", choices=("1", "3"), default="1")
    parser.add_argument("--only", choices=PROGRAMS | LARGE_PROGRAMS, action="append", help="may be repeated")


def play(server, names, output):
    """One after the other: each has the schema for itself, and leaves it empty."""
    port = str(next(iter(server.nodes.values())).port)
    # tools/dev/test.sh installs what package.json names.
    modules = [f"{ROOT}/build/{folder}/node_modules" for folder in ("applications", "prisma", "api_servers")]
    env = {**os.environ, "NODE_PATH": ":".join(modules),
           "CLASSPATH": ":".join(f"/usr/share/java/{jar}.jar" for jar in JARS)}
    for name in names:
        interpreter, program = (PROGRAMS | LARGE_PROGRAMS)[name]
        done = subprocess.run([interpreter, FOLDER / program, port], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, env=env, timeout=150, check=False)
        text = f"{done.stdout}exit {done.returncode}\n"
        for pattern, word in VARYING:
            text = pattern.sub(word, text)
        output[name] = text.splitlines()


def test(run):
    names = run.options.only or list(PROGRAMS if run_module.LONG else SHORT_FORM)
    both = {"PostgreSQL": servers.PostgresServer(run, 1), "OrreryDB": servers.Cluster(run, int(run.options.against))}
    outputs = {name: {} for name in both}
    players = []
    for name, server in both.items():
        server.up()
        players.append(threading.Thread(target=play, args=(server, names, outputs[name])))
        players[-1].start()
    for player in players:
        player.join()
    wanted, found = outputs.values()
    failures = []
    for name in names:
        check(wanted.get(name, [""])[-1] == "exit 0", f"{name} fails on PostgreSQL itself:\n" + "\n".join(wanted[name]))
        (run.folder / f"{name}.txt").write_text("\n".join(found.get(name, [])), encoding="utf-8")
        lines = list(difflib.unified_diff(wanted[name], found.get(name, []), *both, lineterm="", n=1))
        if lines:
            failures.append("\n".join([name, *lines[:LINES_MAX], f"({len(lines)} lines)"]))
    check(not failures, "\n\n".join(failures))
    run.say(f"{len(names)} applications found no difference")
    for server in both.values():
        server.down()


run_module.main(test, "applications", deadline=300, add_options=add_options)
