#!/usr/bin/python3
"""Clusters that meet in one backup location do not restore each other's rows by accident."""

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.run import check
from harness.zones import expect


def restore_beside_idle_archive(run, idle, busy, place, busy_id):
    """That one cluster has written nothing since its last segment says nothing of the other."""
    def status(node):
        return node.dbctl("archive", "status")

    def restores_moment():
        restore = idle.start_dbctl("restore", "--from", place, "--table=t", "--as-table=then", "--to", moment,
                                   "--of-cluster", busy_id)
        restore.communicate(timeout=120)
        return restore.returncode == 0

    for node in idle, busy:
        node.dbctl("archive", "start", place)
    run.wait_until(lambda: status(idle).get("reached") and status(busy).get("reached"), 30, "the archives begin", 0.3)
    # The pauses between the segments of an idle archive double.
    run.wait_until(lambda: age(idle, status(idle)["reached"]) > 7, 60, "the archive is idle", 0.3)
    busy.sql("INSERT INTO t VALUES ('later')")
    moment = busy.sql("SELECT now()")
    run.wait_until(lambda: age(idle, moment) > status(idle)["lag_seconds"] + 1, 30, "the archive has passed it", 0.3)
    run.wait_until(restores_moment, 30, "the moment is archived", 0.3)
    check(idle.sql('SELECT count(*) FROM "then"') == "2", "an earlier state was restored")


def age(node, time):
    return float(node.sql(f"SELECT extract(epoch FROM now() - '{time}'::timestamptz)"))


def test(run):
    place = f"file://{run.folder}/backups"
    restore = "restore", "--from", place, "--table=t"
    with BackupNode(run, "a") as a, BackupNode(run, "b") as b, BackupNode(run, "new") as new:
        a.sql("CREATE TABLE t AS SELECT 'a' AS owner")
        b.sql("CREATE TABLE t AS SELECT 'b' AS owner")
        first = a.dbctl("backup", "create", place)["cluster"]
        expect(b.cluster.session(1, 60), f"SELECT orrery.schedule_backup('s', '{place}', '1 day', '2 days')", "55000")
        b.refuses(f"belongs to cluster {first}", "archive", "start", place)
        second = b.dbctl("backup", "create", place)["cluster"]
        listing = run.command([run.bin / "dbctl", "backup", "list", place, "--host", a.cluster.rpc_address(1)])
        check(first in listing and second in listing, listing)

        a.dbctl(*restore, "--as-table=own")
        a.dbctl(*restore, "--as-table=other", "--of-cluster", second)
        check(a.sql("SELECT own.owner || other.owner FROM own, other") == "ab", "another cluster's rows")
        a.dbctl("backup", "rehearse", place, "--check", "TABLE t", "a")
        new.refuses("several clusters", *restore)
        new.refuses("no suitable backup", *restore, "--of-cluster=none")
        plan = f"--plan={run.folder}/plan.json"
        new.dbctl("dr", "plan", plan, "--from=archive", "--archive", place, "--of-cluster", first)
        new.dbctl("dr", "run", plan, "--yes")
        check(new.sql("SELECT owner FROM t") == "a", "the plan restored another cluster")
        restore_beside_idle_archive(run, a, b, place, second)


run_module.main(test, "backup_owners", 120)
