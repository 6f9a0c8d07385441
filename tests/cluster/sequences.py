#!/usr/bin/python3
"""An ordered sequence when its holder stops or dies, the advice on it, and a planted holder in the fault suite."""

import os
import signal
from concurrent.futures import ThreadPoolExecutor

from harness import processes, run as run_module, servers, suite
from harness.run import PATIENCE, check
from harness.zones import expect

INSERT = "INSERT INTO log DEFAULT VALUES RETURNING id"
ADVICE = "SELECT statement FROM orrery.advice WHERE kind = 'ordered sequence'"


def insert_through(cluster, *nodes):
    values = []
    for node in nodes:
        with cluster.session(node, 60) as session:
            values.append(int(session.value(INSERT)))
    return values


def lost_holders(cluster):
    check(insert_through(cluster, 1, 2, 1, 3) == [1, 2, 3, 4], "values are not consecutive across nodes")
    cluster.signal(1, signal.SIGTERM)
    check(processes.wait_gone([cluster.nodes[1].pid], 30 * PATIENCE), "the holder does not stop")
    check(insert_through(cluster, 2, 3) == [5, 6], "a holder that stops leaves a gap")
    cluster.up()
    cluster.kill(2)
    values = insert_through(cluster, 3, 1)
    cluster.up()
    values += insert_through(cluster, 2, 3)
    check(values == [38, 39, 40, 41], f"after the holder's death, the values are {values}")


def advice(session):
    check(not session.rows(ADVICE), "CACHE is advised for a sequence that is hardly used")
    session.query(f"PREPARE put AS {INSERT}")
    session.query("EXECUTE put;" * 1000)
    session.query(session.value(ADVICE))
    check(session.value("SELECT cache_size FROM pg_sequences") == "100", "the advice has no effect")
    check(not session.rows(ADVICE), "the advice remains after it was applied")


def blocks_ahead(run, cluster, session):
    """Node 3 reserves its next block once half of one is used. Node 1 sees the end of all blocks."""
    def draw(through, count):
        return [int(value) for value, in through.rows(f"SELECT nextval('ahead') FROM generate_series(1, {count})")]

    def await_block(beyond):
        run.wait_until(lambda: int(other.value("SELECT last_value FROM ahead")) > beyond, 30, "a block is reserved")

    with cluster.session(1, 60) as other:
        session.query("CREATE SEQUENCE ahead CACHE 100")
        for change, following in ("ALTER SEQUENCE ahead MAXVALUE 9999", 61), ("SELECT setval('ahead', 7)", 8):
            draw(session, 60)
            await_block(100)
            expect(session, "SELECT last_value FROM ahead", "60")
            other.query(change)
            check(draw(session, 1) == [following], f"{change} is not followed by {following}")
            session.query("ALTER SEQUENCE ahead RESTART")
        values = draw(session, 1) + draw(other, 1) + draw(session, 59)
        await_block(200)
        values += draw(session, 50)
        check(values == [1, 101, *range(2, 101), *range(201, 211)], f"around another node's block: {values}")


def restored_ids(run, cluster, session):
    """The rows come from a cluster that began to count later."""
    session.query("SELECT txid_current()")
    younger = servers.Cluster(run, 1, "younger")
    younger.up()
    with younger.session(1, 60) as other:
        other.query("CREATE TABLE outbox AS SELECT txid_current() AS id")
    younger.dbctl("backup", "create", f"file://{run.folder}/backup")
    younger.down()
    cluster.dbctl("restore", "--from", f"file://{run.folder}/backup", "--table", "outbox")
    check(session.value("SELECT txid_current() > id FROM outbox") == "t", "IDs stay below the restored ones")
    check(session.value("SELECT txid_status(id) IS NULL FROM outbox") == "t", "a foreign ID has a status")


def paused_gateway(run, cluster, session):
    """The calls of a paused node resume after ALTER SEQUENCE has moved the counter."""
    session.query("CREATE SEQUENCE moved")
    values, stops = [session.value("SELECT nextval('moved')")], []

    def draw(node):
        with cluster.session(node, 120) as own:
            while not stops:
                values.append(own.value("SELECT nextval('moved')"))

    with ThreadPoolExecutor(17) as pool:
        clients = [pool.submit(draw, node) for node in [3] + [1] * 16]
        try:
            run.wait_until(lambda: len(values) > 2000, 60, "the clients draw")
            cluster.signal(1, signal.SIGSTOP)
            session.query("ALTER SEQUENCE moved MAXVALUE 1000000000")
            values += [row[0] for row in session.rows("SELECT nextval('moved') FROM generate_series(1, 100)")]
        finally:
            stops.append(True)
            cluster.signal(1, signal.SIGCONT)
    errors = [client.exception() for client in clients if client.exception()]
    check(all(getattr(error, "sqlstate", "") in ("40001", "57P03") for error in errors), f"clients failed: {errors}")
    check(len(values) == len(set(values)), "nextval has repeated a value")


def paused_owner(cluster, session):
    """A transaction that has altered the sequence loses its lock while its node is paused."""
    session.query("CREATE SEQUENCE owned")
    with cluster.session(1, 120) as paused:
        paused.query("BEGIN; ALTER SEQUENCE owned OWNED BY NONE; SELECT nextval('owned')")
        try:
            cluster.signal(1, signal.SIGSTOP)
            session.query("ALTER SEQUENCE owned MAXVALUE 1000000000")
        finally:
            cluster.signal(1, signal.SIGCONT)
        expect(paused, "SELECT nextval('owned')", "40001")


def switchover(run, cluster, session):
    """After a crash, node 2 is the holder again, but has no descriptor lease."""
    with cluster.session(2, 60) as holder:
        holder.query("CREATE SEQUENCE served; SELECT nextval('served')")
    cluster.kill(2)
    cluster.up()
    last = int(session.value("SELECT nextval('served')"))
    standby = servers.Cluster(run, 1, "standby")
    standby.up()
    for command in "create", "switchover":
        suite.dbctl(run, 0, "standby", command, "--primary", cluster.nodes[3].url, "--standby", standby.nodes[1].url)
    with standby.session(1, 60) as promoted:
        check(int(promoted.value("SELECT nextval('served')")) == last + 1, "a switchover leaves a gap")
    standby.down()


def planted_holder(run):
    os.environ["DBSERVER_TEST_PLANT"] = "sequence-past-lease"
    report = suite.dbctl(run, suite.FAILED, "faults", "run", "--nodes=3", "--workloads=sequence", "--faults=pause",
                         "--duration=40", "--seed", run.seed)
    check("not monotonic" in suite.anomalies(report), f"the planted bug is not found: {report}")


def test(run):
    if run.options.planted:
        planted_holder(run)
        return
    cluster = servers.Cluster(run, 3)
    cluster.up()
    with cluster.session(3, 60) as session:
        session.query("CREATE TABLE log (id serial PRIMARY KEY)")
        lost_holders(cluster)
        advice(session)
        blocks_ahead(run, cluster, session)
        restored_ids(run, cluster, session)
        paused_gateway(run, cluster, session)
        paused_owner(cluster, session)
        switchover(run, cluster, session)
    cluster.down()


def add_options(parser):
    parser.add_argument("--planted", action="store_true", help="run only the fault suite with the planted bug")


run_module.main(test, "sequences", deadline=180, add_options=add_options)
