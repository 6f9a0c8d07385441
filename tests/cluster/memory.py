#!/usr/bin/python3
"""Six sessions sort more than the node may take (--max-memory): those that ask when nothing is left get 53200, the node
lives, and its memory stays below the limit; afterwards one of them alone gets its rows.

--cgroup FOLDER: as an operator would, in a memory control group of 1.5 GiB with the defaults and a million rows. The
folder is a control group that was made for this test, whose limit it sets; the test makes none.
"""

import json
import pathlib
import re
import signal

from harness import processes, run as run_module, servers, wire
from harness.run import check

SESSIONS = 6
LIMIT_MB = 768
ROWS = 300_000
GROUP_MB = 1536
GROUP_ROWS = 1_000_000
BATCH = 50_000
# The sort of an ordered-set aggregate cannot spill.
SORT = "DECLARE sorted CURSOR FOR SELECT mode() WITHIN GROUP (ORDER BY repeat('x', 600) || id) FROM t GROUP BY id % 99"


def peak_bytes(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(re.search(r"^VmHWM:\s+(\d+) kB", status, re.M)[1]) << 10


def answer(session):
    """The SQLSTATE of what was sent, and the error; 00000 if a row came."""
    error = None
    while True:
        letter, body = session.receive()
        if letter == "E":
            error = wire.decode_error(body)
        if letter == "Z":
            return (error.sqlstate, error) if error else ("00000", None)


def sort_at_once(sessions):
    """Each keeps its sorted rows until all have been answered."""
    for session in sessions:
        session.query("BEGIN")
        session.send(wire.message("Q", f"{SORT}; FETCH 1 FROM sorted".encode() + b"\0"))
    answers = [answer(session) for session in sessions]
    for session in sessions:
        session.query("ROLLBACK")
    return answers


def node_status(server):
    return json.loads(server.dbctl("node", "status"))["nodes"][0]


def restart(run, server, prefix, *options):
    server.signal(1, signal.SIGTERM)
    run.wait_until(lambda: not server.alive(1), 30, "the end of the node")
    server.nodes[1].command = [*prefix, *server.nodes[1].command]
    server.start(1, *options)
    run.wait_until(lambda: server.readiness(1)[0], 30, "the node with its limit is ready")


def test(run):
    group = run.options.cgroup
    rows, limit_mb = (GROUP_ROWS, GROUP_MB) if group else (ROWS, LIMIT_MB)
    server = servers.Cluster(run, 1)
    server.up()
    with server.session(1, 120) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY)")
        for first in range(0, rows, BATCH):
            session.query(f"INSERT INTO t SELECT generate_series({first + 1}, {first + BATCH})")
    if group:
        name = "memory.max" if (group / "memory.max").exists() else "memory.limit_in_bytes"
        (group / name).write_text(str(limit_mb << 20), encoding="ascii")
        restart(run, server, ["sh", "-c", 'echo $$ > "$0"/cgroup.procs && exec "$@"', str(group)])
    else:
        restart(run, server, [], "--max-memory", str(limit_mb))
    pid = server.nodes[1].pid
    sessions = [server.session(1, 180) for _ in range(SESSIONS)]
    for _ in range(2):  # what the first round has freed must not count against the second
        answers = sort_at_once(sessions)
        states = [state for state, _ in answers]
        check(server.alive(1), f"the node has ended; its log:\n{server.log(1)[-1500:]}")
        peak = peak_bytes(pid) >> 20
        run.say(f"{SESSIONS} sorts: {states}, the process took {peak} of {limit_mb} MiB")
        check(set(states) <= {"00000", "53200"} and "53200" in states, f"not what was expected: {states}")
        for _, error in answers:
            told = error is None or ("MB" in error.fields.get("D", "") and error.fields.get("H"))
            check(told, f"the error does not say what was needed, and what to do: {error}")
        check(peak < limit_mb, f"the process took {peak} MiB")
    run.wait_until(lambda: "--max-memory" in server.conditions(1).get("memory", ""), 10, "the node tells of it")
    if not group:
        state, error = sort_at_once(sessions[:1])[0]
        check(state == "00000", f"one sort alone has room: {error}")
        sessions[0].send(wire.message("Q", b"SELECT length(repeat('x', 500000000))\0"))
        state, error = answer(sessions[0])
        check(state == "53200", f"a value that is too large for the node: {state} {error}")
    status = node_status(server)
    held, limit = status["sql_memory_bytes"], status["sql_memory_limit_bytes"]
    check(held == 0 < limit < limit_mb << 20, f"memory in the status: {status}")
    refused = re.search(r"^orrery_sql_memory_refusals_total (\d+)", server.http(1, "/metrics")[1], re.M)
    check(refused and int(refused[1]) > 0, "the metric counts no refusal")
    for session in sessions:
        check(session.value("SELECT count(*) FROM t") == str(rows), "the sessions go on")
    check(processes.alive(pid), "the node lives")
    server.down()


def add_options(parser):
    parser.add_argument("--cgroup", type=pathlib.Path, help="a control group for the node")


run_module.main(test, "memory", deadline=300, add_options=add_options)
