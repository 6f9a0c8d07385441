#!/usr/bin/python3
"""Backups and the archive in buckets that cannot be emptied: versioned ones, of OpenStack Swift and with an object lock
as Amazon's, and one that refuses deletions. All of it can be made, verified and restored there; what stays although
somebody wants it gone is said, with the reason, and goes when the lock has ended."""

import json
import os
import subprocess

from harness import run as run_module, servers
from harness.locked_bucket import LockedBucket
from harness.run import check
from harness.s3_server import S3Server


def dbctl(run, cluster, *words, status=0):
    """What it prints, read as JSON, and what it says on stderr."""
    done = subprocess.run([run.bin / "dbctl", *words, "--host", cluster.rpc_address(1), "--format", "json"],
                          capture_output=True, text=True, timeout=120, stdin=subprocess.DEVNULL, check=False)
    check(done.returncode == status, f"dbctl {' '.join(words)}: exit {done.returncode}\n{done.stdout}{done.stderr}")
    return json.loads(done.stdout) if status == 0 else {}, done.stderr


def fill(run, cluster, place):
    """Two backups with an archive behind them, verified. Returns the first one's id."""
    with cluster.session(1, 30) as session:
        session.query("DROP TABLE IF EXISTS kept")
        session.query("CREATE TABLE kept AS SELECT i FROM generate_series(1, 1000) i")
        made, _ = dbctl(run, cluster, "backup", "create", place)
        session.query("INSERT INTO kept SELECT i FROM generate_series(1001, 1500) i")
        dbctl(run, cluster, "backup", "create", place, "--incremental")
        dbctl(run, cluster, "archive", "start", place)
        run.wait_until(lambda: dbctl(run, cluster, "archive", "status")[0]["reached"], 30, "the archive begins",
                       interval=0.5)
        session.query("INSERT INTO kept SELECT i FROM generate_series(1501, 2000) i")
        now = "clock_timestamp() AT TIME ZONE 'UTC'"
        written = session.value(f"SELECT to_char({now}, 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')")
        run.wait_until(lambda: dbctl(run, cluster, "archive", "status")[0]["reached"] > written, 30, "it goes on",
                       interval=0.5)
        dbctl(run, cluster, "archive", "stop")
    dbctl(run, cluster, "backup", "verify", place)
    bring_back(run, cluster, place, written, 2000)
    return made["id"]


def bring_back(run, cluster, place, moment, rows):
    words = ("--to", moment) if moment else ()
    dbctl(run, cluster, "restore", "--from", place, *words, "--table", "kept", "--as-table", "again")
    with cluster.session(1, 30) as session:
        found = session.value("SELECT count(*) FROM again")
        check(found == str(rows), f"{found} of {rows} rows are back")
        session.query("DROP TABLE again")


def delete_all(run, cluster, place):
    """Returns the notices."""
    notices = []
    while backups := dbctl(run, cluster, "backup", "list", place)[0]["backups"]:
        notices += dbctl(run, cluster, "backup", "delete", place, backups[0]["id"], "--yes")[0]["notices"]
    return notices


def versioned(run, cluster, place):
    fill(run, cluster, place)
    delete_all(run, cluster, place)
    refusal = dbctl(run, cluster, "backup", "verify", place, status=1)[1]
    check("there is no backup" in refusal, f"something is left: {refusal}")
    run.say("a versioned bucket of Swift")


def behind_markers(run, cluster, bucket):
    """Whoever deletes everything, with the cluster's own key, takes nothing away."""
    place = bucket.url("shop")
    fill(run, cluster, place)
    stored = bucket.present()
    notices = delete_all(run, cluster, place)
    check(notices and "noncurrent versions" in notices[0], f"it is not said that versions stay: {notices}")
    check(not bucket.present() and not bucket.refusals, f"{bucket.present()} are shown, {bucket.refusals} refusals")
    bucket.take_markers_away()
    check(bucket.present() == stored, "other objects are back")
    dbctl(run, cluster, "backup", "verify", place)
    bring_back(run, cluster, place, "", 2000)
    run.say("a versioned bucket with an object lock: what was deleted is back")


def refused(run, cluster, bucket):
    place = bucket.url("shop")
    first = fill(run, cluster, place)
    stored = bucket.present()
    said = dbctl(run, cluster, "backup", "delete", place, first, "--yes", status=1)[1]
    check("stays" in said and "protected by object lock" in said and "retention lock" in said,
          f"what stays, and why: {said}")
    check(bucket.present() == stored, "some of it is gone")
    dbctl(run, cluster, "backup", "verify", place)
    bucket.locked = False
    delete_all(run, cluster, place)
    check(not bucket.present(), f"{bucket.present()} are left after the lock")
    run.say("a bucket that refuses deletions")


def test(run):
    server = S3Server(run, [], versioned=["kept"])
    os.environ.update(server.environment())  # the nodes' own keys
    cluster = servers.Cluster(run, 1)
    cluster.up()
    versioned(run, cluster, server.url("kept", "shop"))
    server.stop()
    for bucket, body in ((LockedBucket(versioned=True), behind_markers), (LockedBucket(versioned=False), refused)):
        body(run, cluster, bucket)
        bucket.stop()
    cluster.down()


run_module.main(test, "locked_buckets", deadline=180)
