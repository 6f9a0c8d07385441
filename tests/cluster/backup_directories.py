#!/usr/bin/python3
"""The nodes notice when the path of an archive or a schedule is a different directory on each of them."""

from harness import run as run_module
from harness.lone_node import READY, LoneNode, succeeds
from harness.run import LONG, Run, check

SEPARATE = "file:///proc/self/cwd/backups"  # each node has its own working directory
PROBLEM = "do not share a backup directory"


def test(run: Run) -> None:
    first, second = LoneNode(run, "first"), LoneNode(run, "second")
    for node in first, second:
        node.spawn(node.command("--join", f"{first.rpc},{second.rpc}"), cwd=node.folder)
    run.wait_until(lambda: first.dbctl("init")[0] == 0, 60, "the cluster is initialized")
    for node in first, second:
        node.wait_logged(READY)

    run.wait_until(lambda: PROBLEM in succeeds(first.dbctl("archive", "start", SEPARATE)), 60, "dbctl warns")
    succeeds(first.dbctl("archive", "stop"))
    shared = succeeds(first.dbctl("archive", "start", f"file://{run.folder}/backups"))
    check(PROBLEM not in shared, shared)
    succeeds(second.psql(f"SELECT orrery.schedule_backup('daily', '{SEPARATE}', '1 day', '2 days')"))
    second.wait_logged(PROBLEM)
    run.wait_until(lambda: PROBLEM in second.dbctl("node", "status")[1], 60, "the condition is shown")
    if LONG:
        succeeds(second.psql("SELECT orrery.drop_backup_schedule('daily')"))
        run.wait_until(lambda: PROBLEM not in second.dbctl("node", "status")[1], 120, "the condition ends", interval=1)
    run.wait_until(lambda: not list(run.folder.glob("**/backups/marker-*")), 30, "the markers are deleted")
    for node in first, second:
        node.stop()


run_module.main(test, "backup_directories", 120)
