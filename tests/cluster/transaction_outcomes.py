#!/usr/bin/python3
"""pg_xact_status() answers as on PostgreSQL, on any node, and its answers are final (T36)."""

import signal

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ConnectionLost, ServerError

TAKE = "SELECT pg_current_xact_id()"
WRITE = "INSERT INTO t VALUES (txid_current()) RETURNING id"
# The statements up to the one that returns the ID, the statements after it, and the status.
CASES = [
    ([TAKE], [], "committed"),
    ([WRITE], [], "committed"),
    (["INSERT INTO t VALUES (1) RETURNING txid_current()"], [], "committed"),
    (["UPDATE t SET n = 1 WHERE id = 1 RETURNING txid_current()"], [], "committed"),
    (["SELECT txid_current() FROM t WHERE id = 1"], [], "committed"),
    (["DELETE FROM t WHERE id = 1 RETURNING txid_current()"], [], "committed"),
    (["INSERT INTO t DEFAULT VALUES RETURNING id"], [], "committed"),
    (["CREATE TABLE made AS SELECT txid_current()", "TABLE made"], [], "committed"),
    (["ALTER TABLE made ADD x bigint DEFAULT txid_current()", "SELECT x FROM made"], [], "committed"),
    ([f"CREATE VIEW v AS {TAKE}", "PREPARE p AS TABLE v", "EXECUTE p"], [], "committed"),
    (["BEGIN", "EXECUTE p"], [], "in progress"),
    (["BEGIN", WRITE], [], "in progress"),
    (["BEGIN", WRITE], ["ROLLBACK"], "aborted"),
    (["BEGIN", WRITE], ["SELECT 1 / 0"], "aborted"),
    (["BEGIN", WRITE], ["COMMIT AND CHAIN", WRITE], "committed"),
    (["BEGIN", "SAVEPOINT s", WRITE], ["SELECT 1 / 0", "ROLLBACK TO s", "COMMIT"], "committed"),
    (["BEGIN", "INSERT INTO t VALUES (2)", "SELECT txid_current_if_assigned()"], ["COMMIT"], "committed"),
    (["BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY", TAKE], ["TABLE t", "COMMIT"], "committed"),
    (["BEGIN", WRITE], ["UPDATE t SET parent = -1", "COMMIT"], "aborted"),
    (["BEGIN", WRITE], ["PREPARE TRANSACTION 'a'", "COMMIT PREPARED 'a'"], "committed"),
    (["BEGIN", WRITE], ["PREPARE TRANSACTION 'b'", "ROLLBACK PREPARED 'b'"], "aborted"),
    (["BEGIN", WRITE], ["PREPARE TRANSACTION 'c'"], "in progress"),
]


def sqlstate(session, sql):
    try:
        session.query(sql)
    except ServerError as error:
        return error.sqlstate
    except ConnectionLost:
        return "08006"
    return None


def expect(session, xid, status, what):
    found = session.rows(f"SELECT pg_xact_status('{xid}'), txid_status({xid})")[0]
    check(list(found) == [status, status], f"{what}: {found} instead of {status}")


def like_postgres(server):
    with server.session(1, 60) as owner, server.session(2, 60) as other:
        owner.query("CREATE TABLE t (id bigint PRIMARY KEY DEFAULT txid_current(), n int, "
                    "parent bigint REFERENCES t DEFERRABLE INITIALLY DEFERRED)")
        ids = []
        for before, after, status in CASES:
            for sql in before[:-1]:
                owner.query(sql)
            ids.append(int(owner.value(before[-1])))
            for sql in after:
                check(sqlstate(owner, sql) in (None, "22012", "23503"), f"{sql} failed")
            expect(other, ids[-1], status, before + after)
            owner.query("ROLLBACK")
        other.query("COMMIT PREPARED 'c'")
        expect(other, ids[-1], "committed", "a prepared transaction")
        check(ids == sorted(set(ids)), f"IDs do not rise: {ids}")
        unassigned = owner.value("BEGIN; SELECT xmin FROM pg_class; SELECT txid_current_if_assigned()")
        check(unassigned is None, "a read assigned an ID")
        check(sqlstate(other, "SELECT txid_status(9000000000000000000)") == "22023", "an ID of the future")
        for xid, status in ((0, None), (1, "committed"), (3, None)):
            expect(other, xid, status, f"ID {xid}")
    return ids[-1]


def unreachable_gateway(cluster):
    """These transactions hold no locks, so only the recorded outcome can prevent their commits."""
    owners = [cluster.session(3, 60) for _ in range(3)]
    ids = [owner.value(f"BEGIN ISOLATION LEVEL {level}; {TAKE}")
           for owner, level in zip(owners, ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"))]
    with cluster.session(1, 60) as other:
        cluster.signal(3, signal.SIGSTOP)
        for xid in ids:
            cluster.run.wait_until(lambda: sqlstate(other, f"SELECT txid_status({xid})") is None, 30, "a status")
            expect(other, xid, "aborted", "a transaction on a paused node")
        cluster.signal(3, signal.SIGCONT)
        for owner, xid in zip(owners, ids):
            check(sqlstate(owner, f"{WRITE}; COMMIT") is not None, "an aborted transaction committed")
            check(not other.rows(f"SELECT id FROM t WHERE id = {xid}"), "an aborted transaction left its row")
            expect(other, xid, "aborted", "the same transaction later")
            owner.close()


def early_commit(cluster):
    """The writer commits below the reader's snapshot, but has taken its ID later, and after another session."""
    with cluster.session(1, 60) as writer, cluster.session(1, 60) as reader, cluster.session(1, 60) as other:
        writer.query("CREATE TABLE early (id xid8); CREATE TABLE unrelated ()")
        writer.query("TABLE early")
        writer.query("BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE unrelated")
        reader.query("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE unrelated")
        running = other.value(f"BEGIN; {TAKE}")
        ended = writer.value("INSERT INTO early VALUES (pg_current_xact_id()) RETURNING id")
        writer.query("COMMIT")
        expect(writer, ended, "committed", "an early commit")
        for xid in running, ended:
            check(reader.value(f"SELECT pg_visible_in_snapshot('{xid}', pg_current_snapshot()) = "
                               f"EXISTS (SELECT FROM early WHERE id = '{xid}')") == "t", "snapshot and rows disagree")


def test(run):
    postgres = servers.PostgresServer(run, 2, settings=["max_prepared_transactions=2"])
    postgres.up()
    like_postgres(postgres)
    postgres.down()
    cluster = servers.Cluster(run)
    cluster.up()
    cluster.wait_whole(60)
    committed = like_postgres(cluster)
    early_commit(cluster)
    unreachable_gateway(cluster)
    cluster.kill_all()
    cluster.up()
    with cluster.session(1, 60) as session:
        expect(session, committed, "committed", "after a restart")
        check(int(session.value(TAKE)) > committed, "IDs do not rise after a restart")
        expect(session, committed - (3600_000_000 << 12), None, "an ID that is older than the cluster")
        past = session.value(f"BEGIN; SET TRANSACTION AS OF SYSTEM TIME '-1s'; {TAKE}")
        session.query("COMMIT")
        expect(session, past, "committed", "a historical transaction")
    cluster.down()


run_module.main(test, "transaction_outcomes", deadline=180)
