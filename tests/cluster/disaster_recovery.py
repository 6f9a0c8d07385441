#!/usr/bin/python3
"""dbctl dr with two survivors of five nodes: refusals, a lost table, resuming and undoing. Backups without a cluster.
With --drill, the drill."""

import shutil

from harness import run as run_module, suite
from harness.run import check
from harness.zones import ZonedCluster, expect

TABLES = {"kept": "a,b,c", "first": "a,c,d", "second": "b,d,e", "gone": "c,d,e"}


def enter_recovery(run, cluster):
    cluster.stop(1, 2)
    for number in (1, 2):
        cluster.nodes[number].log.write_text("")
        cluster.start(number, "--recovery")
        run.wait_until(lambda: "Recovery mode" in cluster.nodes[number].log.read_text(), 30, "recovery mode")


def test(run):
    if run.options.drill:
        report = suite.dbctl(run, 0, "dr", "drill")
        run.say(report)
        return check([d["orders"] > d["orders_lost"] for d in report["disasters"]] == [True, True], f"{report}")
    cluster = ZonedCluster(run)
    for zone in "abcde":
        cluster.add(f"--locality=zone={zone}")
    backups = f"file://{run.folder}/backups"

    def dbctl(status, *words):
        return suite.dbctl(run, status, *words, "--host", cluster.rpc(1))

    with cluster.session(1) as session:
        for table, zones in TABLES.items():
            session.query(f"CREATE TABLE {table} (id serial PRIMARY KEY, n int UNIQUE) WITH (regions = '{zones}');"
                          f"INSERT INTO {table} (n) SELECT generate_series(1, 100)")
        cluster.await_placement(session)
        replicas = int(session.value("SELECT sum(cardinality(replicas)) FROM orrery.ranges"))
        run.wait_until(lambda: sum(cluster.metric(n, "orrery_kv_ranges") for n in cluster.nodes) == replicas, 90,
                       "removed replicas, which a recovery would use, are deleted")
        dbctl(0, "backup", "create", backups)
        check("no recovery is needed" in dbctl(1, "dr", "plan"), "a plan for a sound cluster")
        session.query("INSERT INTO kept (n) VALUES (0)")
        cluster.stop(2, 3, 4, 5)
    cluster.start(2, "--role=sql")  # by mistake; its replicas still count
    run.wait_until(lambda: any(node["role"] == "sql" for node in dbctl(0, "node", "status")["nodes"]), 60, "node 2")
    found = dbctl(0, "dr", "assess", "--archive", backups)
    states = {table.split(".")[-1]: r["state"] for r in found["ranges"] for table in r["tables"]}
    check([states.get(table) for table in TABLES] == [None, "unavailable", "unavailable", "lost"], f"{found}")
    check(states["gone_id_seq"] == "lost", "a sequence does not follow its table")
    check(found["lost_nodes"] == [3, 4, 5] and found["archive_time"], f"{found}")
    check("not in recovery mode" in dbctl(1, "dr", "plan"), "a plan for running nodes")
    enter_recovery(run, cluster)
    plan = dbctl(0, "dr", "plan")
    check("gone: SOME OR ALL ROWS ARE LOST" in dbctl(1, "dr", "run"), "no confirmation is needed")
    for again in (False, True) if run_module.LONG else (True,):
        check(all(step["done"] for step in dbctl(0, "dr", "run", "--yes")["steps"]), "steps are left")
        with cluster.session(2) as session:
            for table, rows in zip(TABLES, ("101", "100", "100", "0")):
                expect(session, f"SELECT count(*) FROM {table}", rows)
            session.query("INSERT INTO first VALUES (0, 0); CREATE TABLE late (); ALTER TABLE kept SPLIT AT VALUES (5)")
        if not again:
            enter_recovery(run, cluster)
            dbctl(0, "dr", "run", "--undo", "--yes")
            check(dbctl(0, "dr", "plan", "--plan=other.json") == plan, "the stores are not as before")
    cluster.start(3)
    check(cluster.nodes[3].process.wait(30) == 1, "a lost node rejoins")
    shutil.rmtree(cluster.nodes[3].store)
    cluster.start(3)
    cluster.await_ready(3)
    with cluster.session(3) as session:
        run.wait_until(lambda: session.value("SELECT min(cardinality(replicas)) FROM orrery.ranges") == "3", 60,
                       "the ranges are replicated again")
    cluster.stop(1, 2, 3)
    check(len(dbctl(0, "backup", "list", backups)["backups"]) == 1, "no list without a cluster")
    check(len(dbctl(0, "backup", "show", backups, "--offline")["tables"]) >= 4, "no tables without a cluster")
    dbctl(0, "backup", "verify", backups)
    files = [path for path in (run.folder / "backups").rglob("*") if path.is_file()]
    max(files, key=lambda path: path.stat().st_size).write_text("corrupt")
    dbctl(1, "backup", "verify", backups)


run_module.main(test, "disaster_recovery", deadline=240,
                add_options=lambda parser: parser.add_argument("--drill", action="store_true"))
