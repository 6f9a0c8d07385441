#!/usr/bin/python3
"""dbctl dr run is killed at each step, and a restoring node at points all over a restore. Each command then runs twice,
and ends with equal data or with a refusal that changes nothing."""

import contextlib
import subprocess
import time

from harness import run as run_module, suite
from harness.backup_node import BackupNode
from harness.run import check
from harness.zones import ZonedCluster, expect, outcome

CREATE = ("CREATE TABLE t (id int PRIMARY KEY, v text UNIQUE);"
          "INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 50000) g")
TOTALS = "SELECT count(*) || ' ' || sum(hashtext(v || id)) FROM "


def killed_recovery(run):
    cluster = ZonedCluster(run)
    for _ in range(3):
        cluster.add()
    with cluster.session(1) as session:
        session.query(CREATE)
        cluster.await_placement(session)
        totals = session.value(TOTALS + "t")
    cluster.stop(1, 2, 3)
    cluster.start(1, "--recovery")
    run.wait_until(lambda: "Recovery mode" in cluster.nodes[1].log.read_text(), 30, "recovery mode")
    suite.dbctl(run, 0, "dr", "plan", "--host", cluster.rpc(1))
    words, seen = ["dr", "run", "--yes", "--host", cluster.rpc(1)], set()
    while not any(line.split()[1] + ":" == line.split()[3] for line in seen):
        with subprocess.Popen([run.bin / "dbctl", *words], cwd=run.folder, stderr=subprocess.PIPE, text=True) as tool:
            seen.add(next(line for line in tool.stderr if line.startswith("Step") and line not in seen))
            tool.kill()
    for _ in range(2):
        check(all(step["done"] for step in suite.dbctl(run, 0, *words)["steps"]), "steps are left")
        expect(cluster.session(1), TOTALS + "t", totals)
    run.say(f"dr run: {len(seen)} kills")
    cluster.stop(1)


def killed_restores(run):
    node, place = BackupNode(run, "node"), f"file://{run.folder}/backups"
    restore = ["restore", "--from", place, "--table", "t", "--as-table"]
    with node:
        node.sql(CREATE)
        totals = node.sql(TOTALS + "t")
        node.dbctl("backup", "create", place)
        begin = time.monotonic()
        node.dbctl(*restore, "whole")
        seconds = time.monotonic() - begin
    for part in range(5):
        name = f"t{part}"
        with node, contextlib.suppress(subprocess.TimeoutExpired):
            tool = node.start_dbctl(*restore, name)
            tool.wait(seconds * (part + run.random.random()) / 5)
        tool.kill()
        tool.communicate()
        with node:
            found = outcome(node.cluster.session(1, 60), TOTALS + name)
            check(found in (totals, "42P01"), f"a part of the table is visible: {found}")
            again = node.start_dbctl(*restore, name)
            errors = again.communicate(timeout=180)[1]
            check(again.returncode == 0 or "already exists" in errors, errors)
            node.refuses("already exists", *restore, name)
            check(node.sql(TOTALS + name) == totals, "the restored table differs")
            check(node.sql("SELECT count(*) FROM orrery.index_faults") == "0", "an index differs from its table")
        run.say(f"restore killed in part {part + 1} of 5: {found}")


def test(run):
    killed_recovery(run)
    killed_restores(run)


run_module.main(test, "recovery_killed", 600)
