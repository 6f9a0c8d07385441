#!/usr/bin/python3
"""Statements over ten times their memory give the right rows within --max-memory, and leave no temporary file."""

import contextlib
import os
import pathlib
import re

from harness import ranges, run as run_module, servers
from harness.run import check
from harness.wire import ServerError

ROWS = 340_000
NODE_MB, STATEMENT_MB = 384, 32
SUM = ROWS * (ROWS - 1) // 2
# `w` has 1,000 bytes, and the order of `k`, which is a permutation of `id`.
SETUP = f"""CREATE TABLE t (id int PRIMARY KEY, k int);
INSERT INTO t SELECT g, g::bigint * 7919 % {ROWS} FROM generate_series(0, {ROWS - 1}) g;
CREATE VIEW wide AS SELECT id, k, (1000000 + k) || repeat('x', 993) AS w FROM t OFFSET 0"""
SORT = f"SELECT k FROM wide ORDER BY w OFFSET {ROWS - 1}"
QUERIES = {
    SORT: ROWS - 1,
    "SELECT sum(a.id) FROM wide a JOIN wide b USING (w)": SUM,
    "SELECT count(b.w) FROM (VALUES (0), (1)) a (n) FULL JOIN (SELECT k / 1000000 AS n, w FROM wide) b USING (n)": ROWS,
    "SELECT sum(s) FROM (SELECT sum(id) AS s FROM wide GROUP BY w) g": SUM,
    "SELECT sum(s[1]) FROM (SELECT array_agg(id) AS s FROM wide GROUP BY w) g": SUM,
    "SELECT count(DISTINCT w) + count(DISTINCT id % 7) FROM wide": ROWS + 7,
    "SELECT count(*) FROM (SELECT w FROM wide EXCEPT SELECT w FROM wide WHERE id < 5) e": ROWS - 5,
    "SELECT count(*) FROM (SELECT k, count(*) OVER (ORDER BY w) AS n FROM wide) s WHERE n = k + 1": ROWS,
    "WITH c AS MATERIALIZED (TABLE wide) SELECT (SELECT count(w) FROM c) + (SELECT max(k) FROM c)": 2 * ROWS - 1,
    "DECLARE c SCROLL CURSOR WITH HOLD FOR SELECT * FROM wide; MOVE LAST c; FETCH ABSOLUTE 8 c": 7,
}
SHORT_FORM = (0, 1, 3, 9)  # a sort, a join, a grouping and the cursor


def restart(run, cluster, *options):
    cluster.kill(1)
    cluster.start(1, "--max-memory", str(NODE_MB), *options)
    run.wait_until(lambda: cluster.readiness(1)[0], 60, "the node is ready")
    session = cluster.session(1, 240)
    session.query(f"SET orrery.statement_memory = '{STATEMENT_MB}MB'")
    return session


def temporary_files(cluster):
    paths = []
    for link in pathlib.Path(f"/proc/{cluster.nodes[1].pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            paths.append(os.readlink(link))
    return [path for path in paths if re.search(r"/(#\d+|temporary-\w+)", path)]


def fails(session, sql, state):
    try:
        session.query(sql)
    except ServerError as error:
        return check(error.sqlstate == state, f"{sql}: {error}")
    check(False, f"{sql} did not fail with {state}")


def after_parallel_steps(cluster):
    """A join or a sort that spills needs its keys from the steps before it, although nothing after it does."""
    groups = "(SELECT k, max(id) + 1 AS n FROM t WHERE id < 2000 GROUP BY k) a"
    with cluster.session(1, 240) as session:
        session.query("SET orrery.execution_seed = 1; SET enable_nestloop = off; SET enable_mergejoin = off")
        for sql, expected in (
                (f"SELECT count(*) FROM {groups} WHERE NOT EXISTS (SELECT FROM t WHERE id = n AND id < 1990)", 11),
                (f"SELECT max(r) FROM (SELECT dense_rank() OVER (ORDER BY n) AS r FROM {groups}) s", 2000)):
            check((found := session.value(sql)) == str(expected), f"{sql}: {found} instead of {expected}")


def test(run):
    cluster = servers.Cluster(run, 1)
    cluster.up()
    cluster.session(1, 240).query(SETUP)
    after_parallel_steps(cluster)
    session = restart(run, cluster)
    for number, (sql, expected) in enumerate(QUERIES.items()):
        if number not in SHORT_FORM and not run_module.LONG:
            continue
        before = ranges.metric(cluster, 1, "orrery_spilled_bytes_total")
        found = session.value(sql)
        spilled = int(ranges.metric(cluster, 1, "orrery_spilled_bytes_total") - before) >> 20
        status = pathlib.Path(f"/proc/{cluster.nodes[1].pid}/status").read_text()
        peak = int(re.search(r"VmHWM:\s+(\d+)", status)[1]) >> 10
        run.say(f"{spilled} MiB spilled, {peak} MiB at most: {sql}")
        check(found == str(expected), f"the result is {found}, not {expected}")
        check(spilled >= 9 * STATEMENT_MB, "the statement did not spill what exceeds its memory")
        check(peak < NODE_MB, "the process exceeds --max-memory")
    held = temporary_files(cluster)
    check(len(held) == 1 and held[0].endswith("(deleted)"), f"only the cursor has a file, without a name: {held}")
    session.query("CLOSE c")
    fails(session, f"SET temp_file_limit = '5MB'; {SORT}", "53400")
    check(not temporary_files(cluster), "a file outlives its statement")
    plan = session.rows("EXPLAIN ANALYZE SELECT * FROM t ORDER BY k")
    check("Bytes Spilled" in str(plan), f"EXPLAIN shows no spill: {plan}")
    session = restart(run, cluster, "--disk-reserve", str(1 << 30))
    fails(session, SORT, "53100")
    cluster.down()


run_module.main(test, "spilling", deadline=400)
