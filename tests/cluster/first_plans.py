#!/usr/bin/python3
"""A report does not choose a scan for its cached speed until the columns are in files, which it orders itself."""

# mypy: allow-untyped-calls

from typing import Any

from harness import ranges, run as run_module, servers
from harness.run import check

ROWS = 200_000
REPORT = "SELECT count(*), sum(amount) FROM facts WHERE kind = 7"  # a fortieth of the rows
EXPECTED = [str(ROWS // 40), str(ROWS // 40 * 3)]


def scans(session: Any, statement: str = "EXECUTE report") -> bool:
    return "Seq Scan" in str(session.rows(f"EXPLAIN {statement}"))


def files_built(cluster: Any) -> float:
    return float(sum(ranges.metric(cluster, number, "orrery_column_files_built_total") for number in cluster.nodes))


def open_session(cluster: Any, number: int) -> Any:
    session = cluster.session(number, 120)
    session.query(f"PREPARE report AS {REPORT}")
    return session


def first_runs(run: Any, cluster: Any, session: Any, gateway: str) -> None:
    session.query("TRUNCATE facts")
    session.query(f"INSERT INTO facts SELECT g, g % 40, 3 FROM generate_series(1, {ROWS}) g")
    session.query("ANALYZE facts")
    cluster.wait_whole(60)
    for row in session.rows("SHOW RANGES FROM TABLE facts"):
        cluster.dbctl("range", "move", row[0], "--to", "1,2,3")
    built = files_built(cluster)
    run.wait_until(lambda: not scans(session), 60, f"{gateway} knows that nothing is cached")
    check(files_built(cluster) == built, "EXPLAIN has ordered files")

    def has_switched() -> bool:
        check(list(session.rows("EXECUTE report")[0]) == EXPECTED, "other rows")
        return scans(session)

    run.wait_until(has_switched, 60, f"the prepared report on {gateway} scans the files")
    check(files_built(cluster) > built, "the plan has changed without files")
    check(list(session.rows("EXECUTE report")[0]) == EXPECTED, "other rows from the files")
    session.query("SET orrery.column_cache = off")
    check(not scans(session), "a scan that bypasses the cache is priced as cached")
    session.query("RESET orrery.column_cache")


def test(run: Any) -> None:
    cluster = servers.Cluster(run, 4)
    cluster.up()
    cluster.session(1).query("CREATE TABLE facts (id int PRIMARY KEY, kind int, amount int);"
                             "CREATE INDEX ON facts (kind)")
    first_runs(run, cluster, open_session(cluster, 4), "a node without the rows")
    first_runs(run, cluster, open_session(cluster, 2), "a follower")
    run.wait_until(lambda: ranges.metric(cluster, 2, "orrery_column_files_pending") == 0, 60, "all files are built")
    cluster.kill(2)
    cluster.start(2)
    run.wait_until(lambda: cluster.readiness(2)[0], 60, "the node is ready again")
    check(scans(cluster.session(2, 120), REPORT), "the files are not known after a restart")
    cluster.down()


run_module.main(test, "first_plans", deadline=200)
