#!/usr/bin/python3
"""Tables with ranges of their own that are written together are soon led together, and their commits are joint entries.

pgbench's tpcb-like changes four tables in each transaction: its clients talk to one node, then to all three. And what
PostgreSQL answers does not depend on who leads a table.
"""

import contextlib
import itertools
import os
import threading
import time

from harness import pgbench, ranges, run as run_module, servers
from harness.run import check
from harness.wire import ServerError

TABLES = 4
LOOK = 2  # seconds
ENTRIES_MIN = 10  # in the log of a range that pgbench writes to, between two looks


def add_options(parser):
    parser.add_argument("--rate", type=int, default=60, help="transactions a second in all; 0: as many as there can be")
    parser.add_argument("--gather", type=int, default=90, help="seconds until one node goes on leading all tables")
    parser.add_argument("--stay", type=int, default=6, help="seconds for which it has to go on so")


def joint_commits(cluster):
    return sum(ranges.metric(cluster, n, "orrery_kv_commits_together_total") for n in cluster.nodes)


def leaders(cluster):
    """{range: who leads it} of those that are written to now; others have a few entries of their own."""
    before = cluster.ranges()
    time.sleep(LOOK)
    after = cluster.ranges()
    entries = {r: max(after[r].applied.values()) - max(before[r].applied.values()) for r in after if r in before}
    most = max(entries.values())
    return {r: after[r].leaseholder for r, count in entries.items() if count >= max(ENTRIES_MIN, most / 2)}


def are_together(led):
    return len(led) == TABLES and len(set(led.values())) == 1


def bench(run, cluster, gateways, seconds):
    """pgbench through these nodes, for a while. Returns who led the tables in the end, and the joint commits."""
    words = ["-n", "-M", "prepared", "-c", 6 // len(gateways), "-T", seconds]
    if run.options.rate:
        words += ["-R", run.options.rate // len(gateways)]
    joint, begin = joint_commits(cluster), time.monotonic()
    clients = [pgbench.start(cluster.nodes[n].port, *words) for n in gateways]
    led = leaders(cluster)
    while time.monotonic() + LOOK < begin + seconds:
        led = leaders(cluster)
    reports = [pgbench.finish(client, 90) for client in clients]
    check(all(report.clean for report in reports), f"pgbench: {[(r.text, r.errors[:500]) for r in reports]}")
    return led, joint_commits(cluster) - joint


def work(run, cluster, gateways):
    """Leases that one node happened to have together may first go to where the requests come from, one by one."""
    seen, begin, joint = [], time.monotonic(), 0
    while len(seen) < 2 or not are_together(seen[-1]) or seen[-1] != seen[-2]:
        check(time.monotonic() < begin + run.options.gather, f"no node goes on leading all four tables: {seen}")
        is_gathered = seen and are_together(seen[-1])
        led, joint = bench(run, cluster, gateways, run.options.stay if is_gathered else 2 * LOOK)
        seen.append(led)
    took = time.monotonic() - begin - run.options.stay
    run.say(f"clients of {gateways}: led from {seen[0]} to {led}, together after {took:.1f} s; then {joint:.0f} joint "
            f"commits in {run.options.stay} s")
    check(joint > run.options.stay, f"only {joint:.0f} joint commits within {run.options.stay} s")


def follow_clients(run, cluster):
    """A node that leads no table gets five of nine clients: too few for its requests alone to bring the leases.

    The history, which the others follow, has one request a transaction: fewer than would show a main gateway.
    """
    def start(node, clients):
        return pgbench.start(cluster.nodes[node].port, "-n", "-M", "prepared", "-c", clients, "-R", 7 * clients,
                             "-T", 600)

    def have_followed():
        led = leaders(cluster)
        return are_together(led) and set(led.values()) == {most}
    started = [start(n, 2) for n in cluster.nodes]
    run.wait_until(lambda: are_together(leaders(cluster)), run.options.gather, "one node leads all four tables")
    first = min(leaders(cluster).values())
    most = max(n for n in cluster.nodes if n != first)
    started.append(start(most, 3))
    took = run.wait_until(have_followed, run.options.gather, f"node {most}, with most clients, leads all four tables")
    check(all([pgbench.stop(client, 90).clean for client in started]), "pgbench failed")
    run.say(f"the tables have gone from node {first} to node {most}, which has most clients, within {took:.0f} s")


def insert_child(session, answers):
    try:
        answers.append(session.query("INSERT INTO child VALUES (1, 1)").tag)
    except ServerError as error:
        answers.append(error.sqlstate)


def new_table(run, cluster, statement):
    """The range that the table begins."""
    before = cluster.ranges()
    with cluster.session(1) as session:
        session.query(statement)
    run.wait_until(lambda: cluster.ranges().keys() - before.keys(), 10, "the nodes tell of a new range")
    return max(cluster.ranges().keys() - before.keys())


def new_family(run, cluster):
    """The ranges of the tables parent and child."""
    return (new_table(run, cluster, "CREATE TABLE parent (id int PRIMARY KEY)"),
            new_table(run, cluster, "CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent)"))


def lead_apart(run, cluster, table, moved, other):
    """The lease on `table`, the range `moved`, follows its requests to a node, which does not lead `other`."""
    def leader(range_id):
        return cluster.ranges()[range_id].leaseholder
    for _ in range(5):  # the idle `other` may go to the same node, to balance the number of leases
        node = next(n for n in cluster.nodes if n not in (leader(other), leader(moved)))
        with cluster.session(node) as session:
            def ask():
                for _ in range(200):
                    session.query(f"SELECT * FROM {table} FOR SHARE")
                return leader(moved) == node
            run.wait_until(ask, 30, f"node {node} leads {table}")
        if leader(other) != node:
            return node
    raise run_module.Failure(f"range {other} keeps following {table}")


def delete_parent_meanwhile(run, cluster):
    """A transaction's snapshot has the parent, which another one takes away: 40001, whoever leads the tables."""
    parent, child = new_family(run, cluster)
    leader = lead_apart(run, cluster, "parent", parent, child)
    for gateway in cluster.nodes:
        for level in ("REPEATABLE READ", "SERIALIZABLE"):
            with cluster.session(gateway) as inserter, cluster.session(gateway) as deleter:
                deleter.query("INSERT INTO parent VALUES (1)")
                inserter.query(f"BEGIN ISOLATION LEVEL {level}")
                inserter.query("SELECT count(*) FROM child")
                deleter.query(f"BEGIN ISOLATION LEVEL {level}")
                deleter.query("DELETE FROM parent")
                answers = []
                insertion = threading.Thread(target=insert_child, args=(inserter, answers))
                insertion.start()
                time.sleep(0.3)
                check(not answers, f"the insertion did not wait for the deletion: {answers}")
                deleter.query("COMMIT")
                insertion.join()
                check(answers == ["40001"], f"{level} through node {gateway}, while node {leader} leads: {answers}")
    with cluster.session(1) as session:
        session.query("DROP TABLE child, parent")
    run.say(f"a parent that went meanwhile is told alike through each node, while node {leader} leads its table")


def delete_parent_of_new_child(run, cluster):
    """A child that came just after the snapshot is in the way (23503), also if its table's lease moved meanwhile."""
    parent, child = new_family(run, cluster)
    with cluster.session(1) as session:
        session.query("INSERT INTO parent VALUES (1)")
    for level in ("REPEATABLE READ", "SERIALIZABLE"):
        with cluster.session(1) as deleter:
            deleter.query(f"BEGIN ISOLATION LEVEL {level}")
            deleter.query("SELECT count(*) FROM child")
            with cluster.session(2) as session:
                session.query("INSERT INTO child VALUES (1, 1)")
            lead_apart(run, cluster, "child", child, parent)
            try:
                answer = deleter.query("DELETE FROM parent").tag
            except ServerError as error:
                answer = error.sqlstate
            check(answer == "23503", f"{level}: {answer}")
        with cluster.session(1) as session:
            session.query("DELETE FROM child")
    run.say("a child that came just after the snapshot is told, though its table is led elsewhere by now")


def gather(run, cluster, names, commits):
    """New tables, of which the first two begin apart, are written through all nodes: in `commits`, some at a time."""
    made = [new_table(run, cluster, f"CREATE TABLE {name} (n int)") for name in names]
    lead_apart(run, cluster, names[1], made[1], made[0])
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(cluster.session(n)) for n in cluster.nodes]

        def write():
            for session in sessions:
                for tables in itertools.islice(itertools.cycle(commits), 60):
                    session.query("; ".join(f"INSERT INTO {table} VALUES (1)" for table in tables))
            now = cluster.ranges()
            return len({now[r].leaseholder for r in made}) == 1
        run.wait_until(write, run.options.gather, f"one node leads all of {names}")
        sessions[0].query(f"DROP TABLE {', '.join(names)}")


def gather_at_later_table(run, cluster):
    gather(run, cluster, ("first", "second", "journal"), [("first", "journal"), ("second", "journal")])
    run.say("two tables have come to the journal that is written with each")


def gather_any_two(run, cluster):
    """As in sysbench, no table is in most commits of another."""
    names = ("north", "east", "south", "west")
    gather(run, cluster, names, list(itertools.combinations(names, 2)))
    run.say("four tables have come together of which each commit writes any two")


def gather_at_busy_table(run, cluster):
    """The log, which the other table is to follow, has too few requests to follow these to their node."""
    log = new_table(run, cluster, "CREATE TABLE log (n int)")
    busy = new_table(run, cluster, "CREATE TABLE busy (n int)")
    node = lead_apart(run, cluster, "busy", busy, log)
    script = run.folder / "busy.sql"
    script.write_text("SELECT FROM busy LIMIT 1;\n" * 6 +
                      "BEGIN;\nINSERT INTO log VALUES (1);\nINSERT INTO busy VALUES (1);\nCOMMIT;\n")

    def write():
        report = pgbench.bench(cluster.nodes[node].port, "-n", "-M", "prepared", "-f", script, "-c", 3, "-R", 25,
                               "-T", 2 * LOOK, timeout=90)
        check(report.clean, f"pgbench: {report.text}{report.errors[:500]}")
        now = cluster.ranges()
        return now[log].leaseholder == now[busy].leaseholder
    run.wait_until(write, run.options.gather, "one node leads the log and the busy table")
    with cluster.session(node) as session:
        session.query("DROP TABLE log, busy")
    run.say("a log with few requests has come to the busy table that is written with it")


def test(run):
    os.environ["ORRERY_TABLE_RANGES"] = "own"
    cluster = servers.Cluster(run, 3)
    cluster.up()
    delete_parent_meanwhile(run, cluster)
    delete_parent_of_new_child(run, cluster)
    gather_at_later_table(run, cluster)
    gather_any_two(run, cluster)
    gather_at_busy_table(run, cluster)
    pgbench.initialise(run, cluster.nodes[1].port, 1, 120)
    work(run, cluster, [2])
    work(run, cluster, [1, 2, 3])
    follow_clients(run, cluster)
    cluster.down()


run_module.main(test, "led_together", deadline=360, add_options=add_options)
