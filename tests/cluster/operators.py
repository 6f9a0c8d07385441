#!/usr/bin/python3
"""What an operator sees of a node: metrics, which docs/guide/metrics.md lists without a gap, and a dbctl that says what
was wrong with its words."""

import re
import subprocess

from harness import run as run_module, servers
from harness.run import ROOT, check
from harness.wire import ServerError

STATEMENTS = ("CREATE TABLE t (a int PRIMARY KEY)", "INSERT INTO t VALUES (1)", "SELECT a FROM t",
              "SELECT a FROM t WHERE a = 1", "BEGIN", "UPDATE t SET a = 2", "ROLLBACK")
FAILING = (("SELECT 1 / 0", "22"), ("SELECT * FROM nowhere", "42"), ("INSERT INTO t VALUES (1)", "23"))


class Metrics:
    def __init__(self, cluster, number=1):
        self.text = cluster.http(number, "/metrics")[1]
        self.names = set(re.findall(r"^# HELP (\S+)", self.text, re.M))

    def value(self, metric):
        found = re.search(rf"^{re.escape(metric)} (\S+)$", self.text, re.M)
        return float(found[1]) if found else 0.0


# Of a node with certificates alone.
OF_TLS = {"orrery_node_certificate_expires_timestamp_seconds", "orrery_node_connections_refused_total"}


def documented():
    text = (ROOT / "docs" / "guide" / "metrics.md").read_text(encoding="utf-8")
    rows = [line.split("|")[1] for line in text.splitlines() if line.startswith("| `")]
    return {name for row in rows for name in re.findall(r"`(orrery_\w+)`", row)} - OF_TLS


def counts_statements(cluster):
    before = Metrics(cluster)
    with cluster.session(1) as session:
        for statement in STATEMENTS:
            session.query(statement)
        session.copy_in("COPY t FROM STDIN", [b"5\n6\n"])
        for statement, sqlstate_class in FAILING:
            try:
                session.query(statement)
            except ServerError as error:
                check(error.sqlstate.startswith(sqlstate_class), f"{statement}: {error}")
            else:
                check(False, f"{statement}: no error")
    after = Metrics(cluster)

    def growth(metric):
        return after.value(metric) - before.value(metric)

    for kind, count in (("select", 2), ("insert", 1), ("update", 1), ("copy", 1), ("schema", 1), ("transaction", 2)):
        found = growth(f'orrery_sql_statement_seconds_count{{kind="{kind}"}}')
        check(found == count, f"{found} statements of kind {kind}, not {count}")
    for _, sqlstate_class in FAILING:
        found = growth(f'orrery_sql_errors_total{{class="{sqlstate_class}"}}')
        check(found == 1, f"{found} errors of class {sqlstate_class}, not 1")
    committed = growth('orrery_sql_transactions_total{end="committed"}')
    check(committed == 5, f"{committed} transactions committed")  # table, row, two reads, COPY
    rolled_back = growth('orrery_sql_transactions_total{end="rolled_back"}')
    check(rolled_back == 1 + len(FAILING), f"{rolled_back} transactions rolled back")
    for metric in ("uptime_seconds", "memory_bytes", "disk_free_bytes", "disk_used_bytes"):
        check(after.value(f"orrery_node_{metric}") > 0, f"orrery_node_{metric} is 0")


def says_what_is_wrong(run, cluster):
    node = cluster.nodes[1]
    http = node.http.split("//")[1]
    nobody = f"127.0.0.1:{cluster.base_port + 9}"
    cases = (
        (1, ("node", "status", "--host", f"127.0.0.1:{node.port}"), ("PostgreSQL clients", "--rpc-addr")),
        (1, ("node", "status", "--host", http), ("HTTP", "--rpc-addr")),
        (1, ("node", "status", "--host", nobody), (nobody, "refused", "running")),
        (2, ("node", "status", "--host", "localhost"), ("not an address with a port",)),
        (2, ("node", "statsu"), ("node status",)),
        (2, ("status",), ("cluster status or node status",)),
        (2, ("node", "status", "--hots", nobody), ("--host",)),
        (2, ("node", "status", "--format", "xml"), ("table", "json")),
    )
    for status, words, wanted in cases:
        done = subprocess.run([run.bin / "dbctl", *words], capture_output=True, text=True, timeout=60, check=False)
        check(done.returncode == status and all(word in done.stderr for word in wanted) and not done.stdout,
              f"dbctl {' '.join(words)}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        run.say(f"dbctl {' '.join(words)}: {done.stderr.splitlines()[0]}")


def test(run):
    cluster = servers.Cluster(run, 1)
    cluster.up()
    shown, listed = Metrics(cluster).names, documented()
    check(shown == listed, f"only the node has {sorted(shown - listed)}, only the page has {sorted(listed - shown)}")
    counts_statements(cluster)
    says_what_is_wrong(run, cluster)
    cluster.down()


run_module.main(test, "operators", deadline=120)
