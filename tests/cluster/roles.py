#!/usr/bin/python3
"""Roles on three nodes: what one node has acknowledged is so on the others at once, while transactions are open, while
a node is paused and after it has died."""

import signal
import time

from harness import processes, run as run_module, servers, wire
from harness.run import check, check_seconds
from harness.wire import ServerError

# A change waits this long for a node that does not answer, and its ranges may have to find a new leader first.
SILENT_MAX = 20.0
CHANGE_MAX = 1.0


def login(cluster, number, role, **options):
    """None, or the SQLSTATE and text of the refusal."""
    try:
        with wire.Session(cluster.nodes[number].port, user=role, timeout=30, options=options) as session:
            check(session.value("SELECT current_user") == role, f"a session of {role} is somebody else's")
    except wire.NotConnected as error:
        if not isinstance(error.__cause__, ServerError):
            raise
        return error.__cause__.sqlstate, error.__cause__.message
    return None


def refusal(role, reason):
    return "28000", f'role "{role}" {reason}'


def timed(session, statement):
    begun = time.monotonic()
    session.query(statement)
    return time.monotonic() - begun


def at_once(run, cluster, sessions):
    """Each node in turn changes a role; the others let it in, or act as it, accordingly."""
    worst = 0.0
    sessions[1].query("CREATE ROLE staff")
    for number in range(run.options.rounds or 10):
        name = f"ann{number}"
        here = number % 3 + 1
        others = [n for n in sessions if n != here]
        change = sessions[here]
        worst = max(worst, timed(change, f"CREATE ROLE {name} LOGIN"))
        for other in others:
            check(login(cluster, other, name) is None, f"node {other} does not know {name}, made on node {here}")
        with wire.Session(cluster.nodes[others[0]].port, user=name) as member:
            worst = max(worst, timed(change, f"GRANT staff TO {name}"))
            member.query("SET ROLE staff")
            member.query("RESET ROLE")
            worst = max(worst, timed(change, f"REVOKE staff FROM {name}"))
            try:
                member.query("SET ROLE staff")
            except ServerError as error:
                check(error.sqlstate == "42501", f"no member any more: {error}")
            else:
                raise run_module.Failure(f"node {others[0]} takes {name} for a member after REVOKE on node {here}")
        worst = max(worst, timed(change, f"ALTER ROLE {name} NOLOGIN"))
        for other in others:
            got = login(cluster, other, name)
            check(got == refusal(name, "is not permitted to log in"), f"node {other} after NOLOGIN: {got}")
        worst = max(worst, timed(change, f"DROP ROLE {name}"))
        for other in others:
            got = login(cluster, other, name)
            check(got == refusal(name, "does not exist"), f"node {other} after DROP ROLE: {got}")
    return worst


def defaults(cluster, session):
    """What ALTER ROLE and ALTER DATABASE have set is there after the login, the closest of them, and after RESET."""
    for statement in ("CREATE ROLE clerk LOGIN CONNECTION LIMIT 1 IN ROLE staff", "ALTER ROLE clerk SET role = 'staff'",
                      "ALTER ROLE ALL SET work_mem = '1MB'", "ALTER DATABASE postgres SET work_mem = '2MB'",
                      "ALTER ROLE clerk SET work_mem = '3MB'", "ALTER ROLE ALL SET my.own = 'everybody'",
                      "ALTER ROLE clerk SET search_path = 'public'",
                      "ALTER ROLE clerk SET search_path = nowhere, public"):
        session.query(statement)
    shown = "SELECT current_user, session_user, current_setting('work_mem'), current_setting('my.own'), " \
            "current_setting('search_path'), current_setting('is_superuser')"
    wanted = [("staff", "clerk", "3MB", "everybody", "nowhere, public", "off")]
    with wire.Session(cluster.nodes[2].port, user="clerk") as clerk:
        check([tuple(row) for row in clerk.rows(shown)] == wanted, f"after the login: {clerk.rows(shown)}")
        clerk.query("SET ROLE NONE")
        check(clerk.value("SELECT current_user") == "clerk", "SET ROLE NONE")
        clerk.query("RESET ROLE")
        clerk.query("SET work_mem = '9MB'")
        clerk.query("RESET ALL")
        check([tuple(row) for row in clerk.rows(shown)] == wanted, f"after RESET: {clerk.rows(shown)}")
        got = login(cluster, 2, "clerk")
        check(got == ("53300", 'too many connections for role "clerk"'), f"the second session of clerk: {got}")
    with wire.Session(cluster.nodes[2].port, user="postgres", options={"work_mem": "4MB"}) as other:
        check(other.value("SHOW work_mem") == "4MB", "what the client asks for wins over ALTER DATABASE")
    got = login(cluster, 2, "clerk", session_replication_role="replica")
    wanted = ("42501", 'permission denied to set parameter "session_replication_role"')
    check(got == wanted, f"who may not switch foreign keys off asks for it while connecting: {got}")
    for statement in ("ALTER ROLE ALL RESET ALL", "ALTER DATABASE postgres RESET ALL", "DROP ROLE clerk"):
        session.query(statement)


def beside_transactions(cluster, sessions):
    """A change waits for no open transaction, and an open change keeps nobody waiting."""
    for number, session in sessions.items():
        session.query("BEGIN ISOLATION LEVEL SERIALIZABLE")
        session.query(f"INSERT INTO used VALUES ({number})")
        check(session.value("SELECT current_user") == "postgres", "who is it?")
    with cluster.session(1) as other:
        took = timed(other, "CREATE ROLE beside LOGIN")
    check_seconds(took, CHANGE_MAX, f"CREATE ROLE waited {took:.1f} s beside open transactions")
    sessions[1].query("CREATE ROLE undone LOGIN")  # and stays open
    time.sleep(7)  # copies of before have run out: every node has to look anew
    for number in sessions:
        begun = time.monotonic()
        check(login(cluster, number, "beside") is None, f"node {number} does not know a role that was committed")
        check(login(cluster, number, "undone") == refusal("undone", "does not exist"), "a role before its commit")
        took = time.monotonic() - begun
        check_seconds(took, CHANGE_MAX, f"two logins took {took:.1f} s beside an open CREATE ROLE")
    for session in sessions.values():
        session.query("ROLLBACK")
    check(login(cluster, 2, "undone") == refusal("undone", "does not exist"), "a role that was rolled back")


def while_paused(run, cluster, sessions, victim):
    check(login(cluster, victim, "beside") is None, "the node that is to be paused knows the role")
    cluster.signal(victim, signal.SIGSTOP)
    run.wait_until(lambda: processes.state(cluster.nodes[victim].pid) == "T", 2, "the node stops")
    took = timed(sessions[1], "ALTER ROLE beside NOLOGIN")
    check_seconds(took, SILENT_MAX, f"ALTER ROLE took {took:.1f} s while a node was paused")
    wanted = refusal("beside", "is not permitted to log in")
    check(login(cluster, 2, "beside") == wanted, "a node that is awake does not know")
    cluster.signal(victim, signal.SIGCONT)
    got = login(cluster, victim, "beside")  # its first moments: by the copy it had?
    check(got == wanted, f"the node that was paused: {got}")
    return took


def after_death(run, cluster, sessions, victim):
    run.wait_until(lambda: cluster.healthy(victim), 30, "the woken node is healthy")
    with cluster.session(victim) as session:
        session.query("SELECT 1")
    cluster.kill(victim)
    took = timed(sessions[1], "DROP ROLE beside")
    check_seconds(took, SILENT_MAX, f"DROP ROLE took {took:.1f} s after a node's death")
    again = timed(sessions[1], "CREATE ROLE later LOGIN")
    check_seconds(again, CHANGE_MAX, f"the second change after a death took {again:.1f} s")
    check(login(cluster, 2, "beside") == refusal("beside", "does not exist"), "a node that lives does not know")
    cluster.start(victim)
    run.wait_until(lambda: cluster.readiness(victim)[0], 60, "the node is back")
    check(login(cluster, victim, "beside") == refusal("beside", "does not exist"), "the node that came back")
    check(login(cluster, victim, "later") is None, "the node that came back does not know a newer role")
    return took


def test(run):
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    sessions = {number: cluster.session(number, 60) for number in cluster.nodes}
    sessions[1].query("CREATE TABLE used (id int PRIMARY KEY)")
    run.say(f"changes are in force at once; the slowest took {at_once(run, cluster, sessions) * 1000:.0f} ms")
    defaults(cluster, sessions[1])
    beside_transactions(cluster, sessions)
    run.say("no change waits for open transactions, and nobody for an open change")
    run.say(f"a change took {while_paused(run, cluster, sessions, 3):.1f} s while a node was paused")
    run.say(f"and {after_death(run, cluster, sessions, 3):.1f} s after it had died")
    for session in sessions.values():
        session.close()
    cluster.down()


run_module.main(test, "roles", deadline=180)
