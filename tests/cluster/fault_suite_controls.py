#!/usr/bin/python3
"""The fault suite and the workloads reach the known verdicts on PostgreSQL, and leave nothing behind (H9, H10)."""

import os
import pathlib
import signal
import subprocess

from harness import processes, run as run_module, servers, suite
from harness.run import check

# A change to each workload's tables, and the invariant that must notice it.
DAMAGE = {
    "bank": ("UPDATE bank.accounts SET balance = balance + 1 WHERE id = 1", "the total is unchanged"),
    "orders": ("DELETE FROM orders.payments", "every order has its payment"),
    "ycsb": ("UPDATE ycsb.records SET field3 = reverse(field3) WHERE id = 5", "every field is intact"),
}
# Together they violate all twelve consistency conditions.
TPCC_DAMAGE = """
    UPDATE tpcc.warehouse SET ytd = ytd + 1; UPDATE tpcc.district SET ytd = ytd + 1, next_order = next_order + 1;
    DELETE FROM tpcc.new_order WHERE o = 2990; DELETE FROM tpcc.order_line WHERE o = 2991;
    UPDATE tpcc.customer SET balance = balance + 1 WHERE c = 1"""


def isolation_levels(run, url, session):
    words = ["faults", "run", url, "--clients=10", "--rate=5000", "--seed", run.seed]
    skew = suite.dbctl(run, suite.FAILED, *words, "--duration=3", "--workloads=append", "--isolation=repeatable-read",
                       "--expect=serializable", "--output=skew")
    check(suite.anomalies(skew) == {"G2"}, f"REPEATABLE READ allows write skew and nothing else: {skew}")
    check("class='anomaly'" in (run.folder / "skew/report.html").read_text(encoding="utf-8"), "no anomaly is drawn")
    suite.dbctl(run, suite.PASSED, "faults", "check", "skew/history.jsonl", "--expect=repeatable-read")
    report = suite.dbctl(run, suite.PASSED, *words, "--duration=8", "--isolation=serializable")
    not_passed = [w["name"] for w in report["workloads"] if w["verdict"] != "passed"]
    check(not_passed == ["redis", "stale", "global"], f"{report}")
    idle = suite.dbctl(run, suite.INCONCLUSIVE, "faults", "run", url, "--duration=1", "--rate=1", "--workloads=set")
    check(idle["verdict"] == "inconclusive", f"an idle run: {idle}")
    check("already exists" in suite.dbctl(run, suite.INCONCLUSIVE, *words, "--output=skew"), "a directory was reused")
    check(session.value("SELECT count(*) FROM pg_database") == "3", "a database was left behind")


def damaged_workload(run, url, session, name, damage):
    """Returns whether each invariant holds after the damage."""
    check("is not loaded" in suite.dbctl(run, 1, "workload", "run", name, url), "a run without tables")
    suite.dbctl(run, 0, "workload", "init", name, url)
    result = suite.dbctl(run, 0, "workload", "run", name, url, "--duration=1", "--clients=2")
    check(result["outcomes"]["ERROR"] == 0 and result["latency_ms"]["p50"] > 0, f"{name}: {result}")
    suite.dbctl(run, 0, "workload", "check", name, url)
    session.query(damage)
    return {i["name"]: i["holds"] for i in suite.dbctl(run, 1, "workload", "check", name, url)["invariants"]}


def workloads(run, url, session):
    for name, (damage, invariant) in DAMAGE.items():
        check(not damaged_workload(run, url, session, name, damage)[invariant], f"{name} misses: {damage}")
    if run_module.TIMED:
        holds = damaged_workload(run, url, session, "tpcc", TPCC_DAMAGE)
        check(list(holds.values()) == [False] * 12, f"tpcc: {holds}")
    check("--drop" in suite.dbctl(run, 1, "workload", "init", "bank", url), "init replaced a schema unasked")
    session.query("CREATE VIEW public.own_view AS TABLE bank.accounts")
    check("depend" in suite.dbctl(run, 1, "workload", "init", "bank", url, "--drop"), "init dropped a user's view")
    session.query("DROP VIEW public.own_view")
    suite.dbctl(run, 0, "workload", "init", "bank", url, "--drop")
    session.query("DROP TABLE bank.dbctl_workload")
    check("will not drop" in suite.dbctl(run, 1, "workload", "init", "bank", url, "--drop"), "a foreign schema")


def interrupted(run, status, interrupt):
    """Calls `interrupt` with the pids of dbctl and of its nodes, while one of these is paused."""
    words = ["faults", "run", "--nodes=3", "--faults=pause", "--workloads=set", "--duration=1h"]
    with subprocess.Popen([run.bin / "dbctl", *words, f"--output={run.folder}/end{status}"], text=True,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
        check(any("pause: node" in line for line in process.stderr), "no fault was injected")
        children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
        nodes = [int(pid) for pid in children.read_text(encoding="ascii").split()]
        interrupt(process.pid, nodes)
        check(process.wait() == status, f"exit status {process.returncode}: {process.stderr.read()}")
    check(len(nodes) == 3 and processes.wait_gone(nodes, 10), f"some of {nodes} are still running")


def test(run):
    server = servers.PostgresServer(run, settings=["deadlock_timeout=50ms", "fsync=off"])
    server.up()
    with server.session(1, 60) as session:
        # The first part needs enough transactions within a fixed time.
        for part in (isolation_levels, workloads) if run_module.TIMED else (workloads,):
            part(run, f"--url={server.nodes[1].url}", session)
    server.down()
    interrupted(run, suite.INCONCLUSIVE, lambda dbctl, nodes: os.kill(dbctl, signal.SIGINT))
    interrupted(run, -signal.SIGKILL, lambda dbctl, nodes: os.kill(dbctl, signal.SIGKILL))
    interrupted(run, suite.FAILED, lambda dbctl, nodes: os.kill(nodes[0], signal.SIGKILL))


run_module.main(test, "fault_suite_controls", deadline=180)
