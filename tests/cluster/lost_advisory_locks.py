#!/usr/bin/python3
"""A node is paused until its advisory locks pass to others. The commits that waited in its sockets must fail (T35)."""

import signal

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ConnectionLost, ServerError, message

INSERT = "INSERT INTO ledger VALUES ('late')"
# Before and during the pause.
HOLDERS = [
    (f"BEGIN; SELECT pg_advisory_lock(0); {INSERT}", "COMMIT"),
    (f"BEGIN; SELECT pg_advisory_xact_lock(1); {INSERT}", "COMMIT"),
    (f"BEGIN; SELECT pg_advisory_lock_shared(2); {INSERT}", "COMMIT"),
    (f"BEGIN; SELECT pg_advisory_xact_lock(3); {INSERT}", "PREPARE TRANSACTION 'late'"),
    ("SELECT pg_advisory_lock(4)", INSERT),
]


def succeeds(session):
    try:
        session.results()
    except (ServerError, ConnectionLost):
        return False
    return True


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    cluster.wait_whole(60)
    with cluster.session(1, 120) as rival:
        rival.query("CREATE TABLE ledger (who text)")
        holders = [cluster.session(3, 120) for _ in HOLDERS]
        for holder, (before, _) in zip(holders, HOLDERS):
            holder.query(before)
        cluster.signal(3, signal.SIGSTOP)
        for key, (holder, (_, during)) in enumerate(zip(holders, HOLDERS)):
            rival.query(f"SELECT pg_advisory_lock({key})")
            holder.send(message("Q", during.encode() + b"\0"))
        rival.query("INSERT INTO ledger VALUES ('rival')")
        cluster.signal(3, signal.SIGCONT)
        for holder, statements in zip(holders, HOLDERS):
            check(not succeeds(holder), f"{statements} succeeded without the lock")
            holder.close()
        found = rival.value("SELECT string_agg(who, ',') FROM ledger")
        check(found == "rival", f"the ledger has {found}")
    cluster.down()


run_module.main(test, "lost_advisory_locks", deadline=180)
