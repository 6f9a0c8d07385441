#!/usr/bin/python3
"""READ COMMITTED clients that never retry, and pause inside their transactions, get no error and lose no update while
the nodes without clients are restarted, killed, paused and cut off, one at a time (T40, T41)."""

import itertools
import json
import re
import signal
import subprocess
import time

from harness import faults, netns, processes, ranges, run as run_module
from harness.run import check

GATEWAYS = (1, 2)
TABLES = ("pgbench_accounts", "pgbench_tellers", "pgbench_branches")
SCRIPT = r"""
\set account random(1, 1000)
\set teller random(1, 40)
\set branch random(1, 4)
\set amount random(1, 99)
BEGIN;
UPDATE pgbench_accounts SET balance = balance + :amount WHERE id = :account;
\sleep 50 ms
SELECT balance FROM pgbench_accounts WHERE id = :account;
UPDATE pgbench_tellers SET balance = balance + :amount WHERE id = :teller;
\sleep 50 ms
UPDATE pgbench_branches SET balance = balance + :amount WHERE id = :branch;
INSERT INTO pgbench_history VALUES (:account, :amount);
\sleep 20 ms
COMMIT;
"""


class Restart(faults.Kill):
    name = "restart"

    @staticmethod
    def strike(cluster, node):
        cluster.signal(node, signal.SIGTERM)
        check(processes.wait_gone([cluster.nodes[node].pid], 120), f"node {node} does not stop")


def create_tables(run, cluster, session):
    for table, rows in zip(TABLES, (1000, 40, 4)):
        session.query(f"CREATE TABLE {table} (id int PRIMARY KEY, balance bigint NOT NULL)")
        session.query(f"INSERT INTO {table} SELECT g, 0 FROM generate_series(1, {rows}) g")
        session.query(f"ALTER TABLE {table} SPLIT AT VALUES (0), ({rows // 2})")
    session.query("CREATE TABLE pgbench_history (account int, amount int)")
    run.command([run.bin / "dbctl", "workload", "init", "orders", "--url", cluster.nodes[1].url])


def start_clients(run, cluster):
    (run.folder / "script.sql").write_text(SCRIPT, encoding="ascii")
    seconds = run.options.seconds
    commands = [["pgbench", "-n", "-c", 4, "-T", seconds, "--verbose-errors", "-f", run.folder / "script.sql",
                 cluster.nodes[node].url] for node in GATEWAYS]
    commands.append([run.bin / "dbctl", "workload", "run", "orders", "--duration", f"{seconds}s", "--pause", 30,
                     "--isolation", "read-committed", "--rate", 20, "--format", "json",
                     *(f"--url={cluster.nodes[node].url}" for node in GATEWAYS)])
    with open(run.folder / "clients.log", "wb") as log:
        return [subprocess.Popen(list(map(str, words)), stdout=subprocess.PIPE, stderr=log, text=True)
                for words in commands]


def give_leases(run, cluster, victim):
    """Leases follow the clients, so a node without clients would soon have none. A move may be refused."""
    nodes = json.loads(cluster.http(1, "/api/ranges", 30)[1])["nodes"]
    node_id = next(node["node"] for node in nodes if node["sql"].endswith(f":{cluster.nodes[victim].port}"))
    for number in sorted(cluster.ranges()):
        if run.random.random() < 0.5:
            words = [run.bin / "dbctl", "range", "move", number, "--to", node_id, "--host", cluster.rpc_address(1)]
            subprocess.run(list(map(str, words)), capture_output=True, timeout=120, check=False)


def inject_faults(run, cluster, clients):
    kinds = run.random.sample((Restart, faults.Kill, faults.Stop, faults.Isolation), 4)
    for fault in itertools.takewhile(lambda _: all(c.poll() is None for c in clients), itertools.cycle(kinds)):
        victim = run.random.choice([node for node in cluster.nodes if node not in GATEWAYS])
        give_leases(run, cluster, victim)
        run.say(f"{fault.name} of node {victim}, which has {cluster.leases()[victim]} leases")
        fault.strike(cluster, victim)
        time.sleep(run.random.uniform(2, run.options.outage))  # the length of the fault
        fault.heal(cluster, victim)
        goals = {}
        run.wait_until(lambda: not cluster.unwhole(goals), 60, "all replicas have caught up", 0.3)


def test(run):
    netns.enter()
    cluster = netns.Cluster(run, 5)
    cluster.up()
    session = cluster.session(1, 120)
    create_tables(run, cluster, session)
    cluster.wait_whole(60)
    clients = start_clients(run, cluster)
    inject_faults(run, cluster, clients)
    *reports, orders = (client.communicate()[0] for client in clients)
    errors = re.findall(r".*(?:error|ERROR:|DETAIL).*", (run.folder / "clients.log").read_text(encoding="utf-8"))
    check(not errors and not any(client.returncode for client in clients), "\n".join(errors[:20]) or "a client failed")
    orders = json.loads(orders)
    check(not orders["errors"], f"orders: {orders['errors']}")
    committed = sum(int(re.search(r"actually processed: (\d+)", report)[1]) for report in reports)
    count, total = session.rows("SELECT count(*), sum(amount) FROM pgbench_history")[0]
    check(int(count) == committed, f"{committed} commits have left {count} rows")
    for table in TABLES:
        check(session.value(f"SELECT sum(balance) FROM {table}") == total, f"{table} has lost an update")
    run.command([run.bin / "dbctl", "workload", "check", "orders", "--url", cluster.nodes[1].url])
    recovered = sum(ranges.metric(cluster, node, "orrery_kv_locks_recovered_total") for node in cluster.nodes)
    check(recovered > 0, "no fault has struck a lock")
    run.say(f"{committed} transfers and {orders['completed']} orders without an error; {recovered} locks recovered")
    session.close()
    cluster.down()


def add_options(parser):
    parser.add_argument("--seconds", type=int, default=25)
    parser.add_argument("--outage", type=float, default=3, help="the longest fault, in seconds")


run_module.main(test, "no_retries", deadline=400, add_options=add_options)
