#!/usr/bin/python3
"""Privileges on three nodes: what is given or taken away through one node is so on the others at once, for plans that
were prepared before too, and for open transactions."""

from harness import run as run_module, servers, wire
from harness.run import check
from harness.wire import ServerError

DENIED = "42501"


def outcome(session, statement="EXECUTE reads"):
    try:
        return session.rows(statement)
    except ServerError as error:
        return error.sqlstate


def at_once(administrator, clients):
    """By the table's grants, a column's and a membership in turn."""
    for what, whom in (("SELECT ON t", "clerk"), ("SELECT (id) ON t", "clerk"), ("staff", "clerk"),
                       ("SELECT ON t", "PUBLIC")):
        for _ in range(5):
            administrator.query(f"GRANT {what} TO {whom}")
            for number, client in clients.items():
                check(outcome(client) == [("1",)], f"node {number} does not know of GRANT {what} TO {whom}")
            administrator.query(f"REVOKE {what} FROM {whom}")
            for number, client in clients.items():
                check(outcome(client) == DENIED, f"node {number} does not know of REVOKE {what} FROM {whom}")


def beside_a_transaction(administrator, client):
    administrator.query("GRANT SELECT ON t TO clerk")
    client.query("BEGIN")
    check(outcome(client) == [("1",)], "the transaction reads")
    administrator.query("REVOKE SELECT ON t FROM clerk")
    check(outcome(client) == DENIED, "REVOKE was acknowledged, and the role still reads")


def test(run):
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    with cluster.session(1, 60) as administrator:
        for statement in ("CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)", "CREATE ROLE clerk LOGIN",
                          "CREATE ROLE staff", "GRANT SELECT ON t TO staff"):
            administrator.query(statement)
        clients = {number: wire.Session(node.port, user="clerk", timeout=30) for number, node in cluster.nodes.items()}
        for client in clients.values():
            client.query("PREPARE reads AS SELECT id FROM t")
        at_once(administrator, clients)
        run.say("all nodes agree at once")
        beside_a_transaction(administrator, clients[2])
        for client in clients.values():
            client.close()
    cluster.down()


run_module.main(test, "revoke", deadline=120)
