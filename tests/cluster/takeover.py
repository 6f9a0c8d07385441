#!/usr/bin/python3
"""A standby takes over subscriptions, schedules and the archive. An abandoned switchover ends. A former primary
reports its lost commits and follows again. A used recovery plan and a premature change of the CA are refused."""

import contextlib
import json

from harness import run as run_module, suite
from harness.backup_node import BackupNode
from harness.replicated import await_true, start_postgres
from harness.run import check
from harness.slips import problems
from harness.wire import ConnectionLost
from harness.zones import expect, outcome


def standby(run, status, command, primary, secondary, *words):
    return suite.dbctl(run, status, "standby", command, "--primary", primary.cluster.nodes[1].url, "--standby",
                       secondary.cluster.nodes[1].url, *words)


def duties(run, east, west, postgres):
    publisher, one, two = (server.session(1, 60) for server in (postgres, east.cluster, west.cluster))
    publisher.query("CREATE TABLE t (a serial); INSERT INTO t DEFAULT VALUES; CREATE PUBLICATION p FOR TABLE t")
    for statement in ("CREATE TABLE t (a int)", "SELECT pg_create_logical_replication_slot('reader', 'pgoutput')",
                      f"CREATE SUBSCRIPTION s CONNECTION '{postgres.nodes[1].url}' PUBLICATION p",
                      f"SELECT orrery.schedule_backup('daily', 'file://{run.folder}/daily', '1 day', '7 days')"):
        one.query(statement)
    east.dbctl("archive", "start", f"file://{run.folder}/archive")
    created = standby(run, 0, "create", east, west)
    one.execute("SELECT orrery.standby('freeze', $1)", json.dumps({"standby": created["cluster"], "seconds": "3"}))
    await_true(run, one, "SELECT NOT pg_is_in_recovery()")
    for former, primary, session in (east, west, two), (west, east, one):
        publisher.query("INSERT INTO t DEFAULT VALUES")
        left = standby(run, 0, "switchover", former, primary)["left_behind"]
        check(left == (["replication slot reader"] if former is east else []), f"left behind: {left}")
        count = publisher.value("INSERT INTO t DEFAULT VALUES RETURNING a")
        await_true(run, session, f"SELECT max(a) = {count} FROM t")
        expect(session, "SELECT count(*) FROM t", count)
        check(former.sql("SELECT state FROM orrery.subscriptions") == "standby", "both clusters subscribe")
        for node in former, primary:
            found = node.sql("SELECT count(*) FROM orrery.backup_schedules"), "file:" in str(
                node.dbctl("archive", "status"))
            check(found == (("1", True) if node is primary else ("0", False)), f"schedules and archive: {found}")


def obstacles(run, east, west):
    one, two = (node.cluster.session(1, 60) for node in (east, west))
    status = "standby", "status", "--standby", west.cluster.nodes[1].url
    for cluster, reason in (suite.dbctl(run, 0, *status)["cluster"], "--force"), ("nonsense", "no standby"):
        refusal = suite.dbctl(run, 1, "standby", "forget", cluster, "--primary", east.cluster.nodes[1].url)
        check(reason in refusal, refusal)
    reader = int(two.value("BEGIN; TABLE t; SELECT pg_backend_pid()"))
    one.query("ALTER TABLE t ALTER a SET DEFAULT 0")
    one.query("BEGIN; DELETE FROM t")
    refusal = standby(run, 1, "switchover", east, west, "--max-pause=1")
    check("waiting for writers" in refusal, refusal)
    one.query("ROLLBACK")
    run.wait_until(lambda: suite.dbctl(run, 0, *status).get("long_readers") == [reader], 10, "the reader is named", 0.5)
    two.query("COMMIT")
    for setting, harmful in ("default_transaction_read_only", "on"), ("orrery.max_staleness", "'1s'"):
        for value in harmful, "DEFAULT":
            one.query(f"ALTER ROLE ALL SET {setting} = {value}")
            found = problems(run, east.cluster.rpc_address(1))
            check(("writes_failing" in found) == (value == harmful), f"with {setting} = {value}: {found}")


def failover(run, east, west, postgres):
    one, two = (node.cluster.session(1, 60) for node in (east, west))
    one.query("CREATE TABLE k (id serial PRIMARY KEY, v text UNIQUE); INSERT INTO k (v) VALUES ('a'), ('b'), ('c')")
    await_true(run, two, "SELECT count(*) = 3 FROM k")
    west.__exit__()
    one.query("INSERT INTO k (v) VALUES ('lost'); UPDATE k SET v = 'x' WHERE id = 1; DELETE FROM k WHERE id = 2; "
              "CREATE ROLE late")
    publisher = postgres.session(1, 60)
    count = publisher.value("INSERT INTO t DEFAULT VALUES RETURNING a")
    await_true(run, one, f"SELECT count(*) = {count} FROM t")
    later = publisher.value("SELECT now() + '1 s'")
    await_true(run, publisher, f"SELECT max(reply_time) > '{later}' FROM pg_stat_replication")
    east.__exit__()
    west.__enter__()
    suite.dbctl(run, 0, "standby", "promote", "--standby", west.cluster.nodes[1].url)
    west.sql("INSERT INTO k (v) VALUES ('new'); CREATE TABLE later AS TABLE k")
    await_true(run, west.cluster.session(1, 60), f"SELECT count(*) = {count} FROM t")
    postgres.kill(1)
    run.wait_until(lambda: "stuck_follower" in problems(run, west.cluster.rpc_address(1)), 30, "a finding", 0.3)
    one = east.__enter__().cluster.session(1, 60)
    expect(one, "SELECT pg_is_in_recovery()", "t")
    check(east.dbctl("node", "status")["doctor"]["status"] == "critical", "node status has another verdict")
    check("writes_paused" in problems(run, east.cluster.rpc_address(1)), "a fenced cluster is called healthy")
    check("1 inserted, 1 updated and 1 deleted" in standby(run, 1, "rejoin", west, east), "the losses are not named")
    expect(one, "SELECT id FROM k WHERE v = 'lost'", "4")
    lost = standby(run, 0, "rejoin", west, east, "--force")["lost"]
    check(lost["tables"][0]["keys"] == ["k/1", "k/2", "k/4"], f"{lost}")
    await_true(run, one, "SELECT string_agg(k.v, '' ORDER BY id) = 'abcnew' FROM k FULL JOIN later USING (id)")
    check(outcome(one, "SELECT 'late'::regrole") == "42704", "a lost role remains")
    suite.dbctl(run, 0, "standby", "compare", "--standby", east.cluster.nodes[1].url)
    standby(run, 0, "switchover", west, east)
    expect(one, "INSERT INTO k (v) VALUES ('lost') RETURNING id > 1000000", "t")


def forced_promotions(run, east, west):
    def promote(node, fence):
        return suite.dbctl(run, 0, "standby", "promote", "--standby", node.cluster.nodes[1].url, "--force", fence)

    writer = east.cluster.session(1, 60)
    writer.query("BEGIN; INSERT INTO k (v) VALUES ('open')")
    east.sql("INSERT INTO k (v) VALUES ('last')")
    promote(west, "--fence")
    with contextlib.suppress(ConnectionLost):
        expect(writer, "COMMIT", "57P01")
    expect(east.cluster.session(1, 60), "DELETE FROM k", "25006")
    check(west.sql("SELECT count(*) FROM orrery.backup_schedules, k WHERE v = 'last'") == "1", "something is missing")
    standby(run, 0, "rejoin", west, east)
    promote(east, "--no-fence")
    check(east.sql("SELECT tables FROM orrery.subscriptions") == "1", "the subscription would copy its table again")
    suite.dbctl(run, 1, "standby", "promote", "--standby", east.cluster.nodes[1].url, "--force", "--fence")
    check("not promoted" in standby(run, 1, "rejoin", west, east, "--force"), "the later primary was demoted")


def used_plan(run, east):
    location = f"file://{run.folder}/plan"
    east.dbctl("backup", "create", location)
    suite.dbctl(run, 0, "dr", "plan", "--from", "archive", "--archive", location)
    words = "dr", "run", "--yes", "--plan", run.folder / "recovery-plan.json"
    with BackupNode(run, "rehearsal") as node:
        check(len(node.dbctl(*words, "--dry-run")["steps"]) == 3, "the plan is incomplete")
        for _ in range(2):
            node.dbctl(*words)
    east.refuses("already used", *words)


def change_of_ca(run):
    renew = "cert", "create-node", "localhost", "--out", "node", "--force", "--certs"
    for name in "old", "new":
        suite.dbctl(run, 0, "cert", "create-ca", "--certs", name)
    suite.dbctl(run, 0, *renew, "old")
    check("--replace-ca" in suite.dbctl(run, 1, *renew, "new"), "the option is not named")
    (run.folder / "node/ca.crt").write_text("".join((run.folder / f"{n}/ca.crt").read_text() for n in ("old", "new")))
    suite.dbctl(run, 0, *renew, "new")
    kinds = [one["kind"] for one in suite.dbctl(run, 0, "cert", "show", "--certs", "node")]
    check(kinds == ["authority", "authority", "node"], f"{kinds}")


def test(run):
    change_of_ca(run)
    with BackupNode(run, "east") as east, BackupNode(run, "west") as west:
        postgres = start_postgres(run)
        duties(run, east, west, postgres)
        obstacles(run, east, west)
        failover(run, east, west, postgres)
        forced_promotions(run, east, west)
        used_plan(run, east)


run_module.main(test, "takeover", 240)
