#!/usr/bin/python3
"""kill -9 of two of three nodes: the third says within seconds that it has no majority and whom it misses, statements
fail within 10 s in the place of hanging, and it goes on by itself when one is back. Started alone, a node says for whom
it waits (R15)."""

import json
import threading
import time

from harness import run as run_module, servers
from harness.run import check, check_seconds
from harness.wire import ConnectionLost, NotConnected, ServerError

FAIL_MAX = 10.0
NOT_EXECUTED, UNKNOWN = ("57P03", "08006", "40001"), ("40003",)


def outcome(cluster, number, sql):
    """(seconds, SQLSTATE): "" if it was executed, "?" without an answer in time."""
    begin = time.monotonic()
    try:
        with cluster.session(number, 30) as session:
            begin = time.monotonic()
            session.query(sql)
        state = ""
    except ServerError as error:
        state = error.sqlstate
    except NotConnected as error:  # without a majority nobody knows who may log in
        if not isinstance(error.__cause__, ServerError):
            raise
        state = error.__cause__.sqlstate
    except ConnectionLost:
        state = "?"
    return time.monotonic() - begin, state


def check_fails(cluster, number, sql, allowed):
    took, state = outcome(cluster, number, sql)
    check(state in allowed, f"{sql}: {state or 'executed'} after {took:.1f} s")
    check_seconds(took, FAIL_MAX, f"{sql}: {state or 'executed'} after {took:.1f} s")
    return took


def blocked_by(cluster, number):
    """The reason why the node is not ready, if that is a majority."""
    ready, body = cluster.readiness(number)
    if ready or not body.startswith("{"):
        return ""
    answer = json.loads(body)
    return answer["reason"] if any(c["condition"] == "no_majority" for c in answer["conditions"]) else ""


def check_names(cluster, number, reason, missing):
    for other in missing:
        check(cluster.rpc_address(other) in reason, f"/readyz of node {number} does not name node {other}: {reason}")
    status = json.loads(cluster.dbctl("node", "status", at=number))
    own = next(n for n in status["nodes"] if n["rpc"] == cluster.rpc_address(number))
    check(any(c["condition"] == "no_majority" for c in own["conditions"]), f"dbctl does not tell why: {own}")
    check("no majority" in cluster.log(number), f"the log of node {number} says nothing of it")


def test(run):
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    with cluster.session(1) as session:
        session.query("CREATE TABLE kept (id int PRIMARY KEY)")
        session.query("INSERT INTO kept VALUES (1), (2), (3)")
    for left in cluster.nodes:
        killed = [n for n in cluster.nodes if n != left]
        cluster.wait_whole(30)
        under_way = []
        writer = threading.Thread(target=lambda n=left, out=under_way: out.append(write_on(cluster, n)))
        writer.start()
        run.wait_until(lambda: outcome(cluster, left, "SELECT max(id) FROM kept")[1] == "", 10, "a reader is served")
        for node in killed:
            cluster.kill(node)
        writer.join(60)
        check(bool(under_way), "a statement that was under way hangs")
        took, state = under_way[0]
        check(state in NOT_EXECUTED + UNKNOWN, f"under way: {state} after {took:.1f} s")
        check_seconds(took, FAIL_MAX, f"under way: {state} after {took:.1f} s")
        noticed = run.wait_until(lambda n=left: blocked_by(cluster, n), 10, "/readyz tells of the lost majority")
        check_names(cluster, left, blocked_by(cluster, left), killed)
        read = check_fails(cluster, left, "SELECT count(*) FROM kept", NOT_EXECUTED)
        write = check_fails(cluster, left, "INSERT INTO kept VALUES (-1)", NOT_EXECUTED)
        run.say(f"node {left} alone: a write under way ended with {state} after {took:.1f} s, /readyz noticed "
                f"{noticed:.1f} s later, then a read failed after {read:.1f} s and a write after {write:.1f} s")
        cluster.start(killed[0])
        back = run.wait_until(lambda n=left: cluster.readiness(n)[0] and outcome(cluster, n, "TABLE kept")[1] == "", 30,
                              "the node serves again")
        run.say(f"with node {killed[0]} it served again after {back:.1f} s")
        cluster.up()
    for node in cluster.nodes:
        cluster.kill(node)
    cluster.start(2)
    run.wait_until(lambda: blocked_by(cluster, 2), 20, "a node that starts alone tells for whom it waits")
    check_names(cluster, 2, blocked_by(cluster, 2), [1, 3])
    cluster.up()
    with cluster.session(2) as session:
        check(session.value("SELECT count(*) FROM kept WHERE id IN (1, 2, 3)") == "3", "rows are gone")
        check(session.value("SELECT count(*) FROM kept WHERE id < 0") == "0", "a write that was refused has happened")
    cluster.down()


def write_on(cluster, number):
    """Inserts until that fails: how long the last one took, and how it ended."""
    for row in range(100 * number + 100, 1_000_000):
        took, state = outcome(cluster, number, f"INSERT INTO kept VALUES ({row + 1_000_000 * number})")
        if state:
            return took, state
    return 0.0, "never"


run_module.main(test, "majority", deadline=240)
