#!/usr/bin/python3
"""dbctl migrate moves PostgreSQL 15 under pgbench to three nodes, and keeps it up to date afterwards. In the long form,
a second cluster then follows the first, and is promoted."""

import json
import subprocess

from harness import pgbench, replicated
from harness import run as run_module
from harness.backup_node import BackupNode
from harness.run import check, check_time
from harness.wire import Session
from harness.zones import expect


def dbctl(run, *words):
    return json.loads(run.command([run.bin / "dbctl", *words, "--format=json"], 400))


def refuses(run, reason, *words):
    done = subprocess.run([run.bin / "dbctl", *words], capture_output=True, text=True, check=False)
    check(done.returncode != 0 and reason in done.stderr, f"not refused for {reason}: {done.stderr}")


def from_postgres(run, postgres, cluster):
    source, target = postgres.session(1, 60), cluster.session(2)
    pgbench.initialise(run, postgres.base_port, run.options.scale, 120)
    source.query(f"""{replicated.SCHEMA}; {replicated.ROWS}; CREATE ROLE staff; CREATE USER ann IN ROLE staff;
        CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM t; GRANT SELECT ON v TO staff;
        CREATE FOREIGN DATA WRAPPER w""")
    words = ["migrate", "--from", postgres.nodes[1].url, "--to", replicated.any_node(cluster)]
    refuses(run, "pgbench_history", *words)
    words.append("--identity-full")
    refuses(run, "WRAPPER", *words)
    expect(target, "TABLE t", "42P01")
    source.query("DROP FOREIGN DATA WRAPPER w")

    def load():
        return pgbench.start(postgres.base_port, "-n", "-c4", "-T3600", f"--rate={run.options.rate}")
    clients = load()
    interrupted = subprocess.Popen([run.bin / "dbctl", *words], stderr=subprocess.DEVNULL)
    replicated.await_true(run, target, "SELECT true FROM pg_subscription")
    interrupted.kill()
    run.say(dbctl(run, *words))
    target.query("UPDATE child SET t = 6")
    refuses(run, "child differs", *words, "--cutover")
    pgbench.finish(clients, 60)
    target.query("UPDATE child SET t = 5")
    count, clients = target.value("SELECT count(*) FROM pgbench_history"), load()
    replicated.await_true(run, target, f"SELECT count(*) > {count} FROM pgbench_history")
    report = dbctl(run, *words, "--cutover", "--reverse")
    run.say(report)
    check_time(report["paused_s"] <= 10, "writes were paused for over 10 s")
    pgbench.finish(clients, 60)
    source = postgres.session(1, 60)
    expect(source, "DELETE FROM t", "25006")
    expect(cluster.session(3, "ann"), "TABLE v", "300")
    expect(target, "INSERT INTO t DEFAULT VALUES RETURNING id", "301")
    replicated.compare(run, target, source, (*replicated.TABLES, "pgbench_history", "pgbench_tellers"))


def planned_switch(run, cluster, node):
    cluster.session(1).query("CREATE DATABASE shop")
    node.sql("CREATE DATABASE shop")
    cluster.session(3, database="shop").query(f"{replicated.SCHEMA}; {replicated.ROWS}")
    port = node.cluster.base_port
    run.say(dbctl(run, "migrate", "--from", replicated.any_node(cluster, "shop"), "--name=shop", "--verify=after",
                  f"--to=postgresql://postgres@127.0.0.1:{port}/shop", "--cutover", "--reverse"))
    replicated.compare(run, Session(port, database="shop"), cluster.session(2, database="shop"))


def to_second_cluster(run, cluster):
    first = cluster.session(1)
    first.query("DROP TABLE pgbench_accounts")
    with BackupNode(run, "second") as node:
        url, second = node.cluster.nodes[1].url, node.cluster.session(1, 60)
        run.say(dbctl(run, "migrate", "--from", replicated.any_node(cluster), "--to", url))
        for change in replicated.ROUNDS[0]:
            first.query(change)
        replicated.compare(run, first, second)
        planned_switch(run, cluster, node)
        cluster.stop(1, 2, 3)
        check(dbctl(run, "promote", "--to", url)["lag_s"] > 0, "the lag is not reported")
        expect(second, "INSERT INTO t DEFAULT VALUES RETURNING id", "302")


def add_options(parser):
    parser.add_argument("--scale", type=int, default=1)
    parser.add_argument("--rate", type=int, default=30, help="pgbench's transactions per second")


def test(run):
    postgres, cluster = replicated.start_postgres(run), replicated.start_cluster(run)
    from_postgres(run, postgres, cluster)
    postgres.down()
    if run_module.LONG:
        to_second_cluster(run, cluster)


run_module.main(test, "migrate", 240, add_options)
