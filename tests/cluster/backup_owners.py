#!/usr/bin/python3
"""Clusters that meet in one backup location do not restore each other's rows by accident."""

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.run import check
from harness.zones import expect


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
        b.dbctl("archive", "start", place)


run_module.main(test, "backup_owners", 120)
