#!/usr/bin/python3
"""dbctl dr run and a restoring node are killed after each step. Each command then runs twice, and
ends with equal data or with a refusal that changes nothing."""

import contextlib
import subprocess
import time

from harness import run as run_module, suite
from harness.backup_node import BackupNode
from harness.run import check
from harness.wire import NotConnected, ServerError, Session
from harness.zones import ZonedCluster, expect, outcome

CREATE = ("CREATE TABLE t (id int PRIMARY KEY, v text UNIQUE);"
          "INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 50000) g")
TOTALS = "SELECT count(*) || ' ' || sum(hashtext(v || id)) FROM "
STEP = "a restore has completed a step"
# The options, the database and name of the restored table, and the refusal of a second restore.
RESTORES = {"table": (["--table=t", "--as-schema=rescued"], "postgres", "rescued.t", "already exists"),
            "database": (["--database=postgres", "--as-database=twin"], "twin", "t", "already exists"),
            "cluster": ([], "postgres", "t", "the cluster is not new")}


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


def kill_after(run, node, words, step, awaits_notice=False):
    """Kills the node when its log reports that many steps of the restore."""
    with node:
        tool = node.start_dbctl(*words)
        run.wait_until(lambda: node.cluster.log(1).count(STEP) >= step, 60, f"step {step} is complete", 0.001)
    if awaits_notice:
        notice = tool.stderr.readline()
        check("does not answer" in notice or tool.wait() == 0, f"dbctl does not report the loss of its node: {notice}")
    tool.kill()
    tool.communicate()


def repeat_restore(node, words, database, table, totals, refusal):
    def read():
        try:
            with Session(node.cluster.base_port, database=database, timeout=60) as session:
                return outcome(session, TOTALS + table), outcome(session, "SELECT count(*) FROM orrery.index_faults")
        except (NotConnected, ServerError) as error:
            check("does not exist" in str(error), str(error))
            return "42P01", None

    found = read()[0]
    check(found in (totals, "42P01"), f"a part of the table is visible: {found}")
    again = node.start_dbctl(*words)
    errors = again.communicate(timeout=120)[1]
    check(again.returncode == 0 or refusal in errors, errors)
    node.refuses(refusal, *words)
    check(read() == (totals, "0"), f"the restored table or its index differs: {read()}")


def killed_restores(run):
    """Each step has a node of its own, so that their leases expire at the same time."""
    source, place = BackupNode(run, "source"), f"file://{run.folder}/backups"
    with source:
        source.sql(CREATE)
        totals = source.sql(TOTALS + "t")
        source.dbctl("backup", "create", place)
        source.dbctl("restore", "--from", place, "--table=t", "--as-table=whole")
        steps = source.cluster.log(1).count(STEP)
        check(steps >= 7, f"a restore logs only {steps} steps")
        source.sql("DROP TABLE whole")
        for kind, (options, *expected) in RESTORES.items():
            words = ["restore", "--from", place, *options]
            nodes = [BackupNode(run, f"{kind}{step}") for step in range(steps)]
            for step, node in enumerate(nodes, 1):
                kill_after(run, node, words, step)
            source.dbctl("backup", "create", place, "--incremental")  # the newest time changes, as with an archive
            with contextlib.ExitStack() as running:
                for node in nodes:
                    running.enter_context(node)
                for node in nodes:
                    repeat_restore(node, words, *expected[:2], totals, expected[2])
            run.say(f"restore of a {kind}: {steps} kills")
    node, words = BackupNode(run, "alone"), ["restore", "--from", place, "--table=t"]
    kill_after(run, node, words, 4, awaits_notice=True)
    with node:
        begin = time.monotonic()
        repeat_restore(node, words, "postgres", "t", totals, "already exists")
        run.say(f"a restore that is repeated immediately has taken {time.monotonic() - begin:.0f} s")


def test(run):
    killed_recovery(run)
    killed_restores(run)


run_module.main(test, "recovery_killed", 600)
