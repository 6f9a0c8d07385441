#!/usr/bin/python3
"""Statement statistics, waits, traces and advice on three nodes; who may see them; the console's HTTP guards; and the
files for Prometheus, Grafana and postgres_exporter."""

import concurrent.futures
import contextlib
import json
import re
import subprocess
import urllib.error
import urllib.request

from harness import servers
from harness.run import ROOT, check, main
from harness.wire import ServerError


def expect(session, query, *rows):
    found = [tuple(row) for row in session.rows(query)]
    check(found == list(rows), f"{query}\nreturns {found}, not {list(rows)}")


def statistics(sessions):
    first = sessions[0]
    first.query("CREATE EXTENSION pg_stat_statements; CREATE TABLE t (id int PRIMARY KEY, v int, w text)")
    first.query("INSERT INTO t SELECT g, g, 'secret' FROM generate_series(1, 20000) g; ANALYZE t")
    for session in sessions:
        for key in 1, 2, -3:
            session.query(f"SELECT v FROM t WHERE id = {key}")
        session.execute("select v from t where id=$1", "4")
        with contextlib.suppress(ServerError):
            session.query("INSERT INTO t VALUES (1)")
    expect(first, "SELECT query, calls, rows FROM pg_stat_statements WHERE query ILIKE 'SELECT v FROM%'",
           ("SELECT v FROM t WHERE id = $1", "12", "9"))
    expect(first, "SELECT calls, errors FROM orrery.statements WHERE query = 'INSERT INTO t VALUES ($1)'", ("0", "3"))
    first.query("PREPARE p AS SELECT count(*) FROM t WHERE w = $1")
    first.query("EXECUTE p('a'); EXECUTE p('secret')")
    expect(first, "SELECT p.calls, plan ~ 'Scan on t .*actual rows=20000' FROM orrery.statement_plans p "
                  "JOIN orrery.statements USING (queryid) WHERE query LIKE 'PREPARE p%'", ("2", "t"))
    expect(sessions[1], "SELECT seq_scan, idx_scan FROM pg_stat_user_tables", ("2", "12"))
    first.query("SELECT pg_stat_statements_reset()")
    expect(sessions[2], "SELECT query FROM pg_stat_statements", ("SELECT pg_stat_statements_reset()",))


def waits(run, cluster, sessions):
    holder, watcher = cluster.session(1), cluster.session(2)
    for event, hold, wait in (("transactionid", "UPDATE t SET v = 1 WHERE id = 1", "UPDATE t SET w = w WHERE id = 1"),
                              ("relation", "LOCK t", "SELECT w FROM t WHERE id = 1"),
                              ("advisory", "SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_xact_lock(1)")):
        holder.query(f"BEGIN; {hold}")
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            script = f"SET LOCAL orrery.slow_statement_threshold = 0; {wait}"
            waiters = [pool.submit(session.query, script) for session in sessions]
            waiting = f"SELECT count(*) FROM pg_stat_activity WHERE (wait_event_type, wait_event) = ('Lock', '{event}')"
            run.wait_until(lambda: watcher.value(waiting) == "3", 10, f"three waits for a lock of kind {event}")
            if event == "relation":
                pid = holder.value("SELECT pg_backend_pid()")
                records = f"SELECT state FROM orrery.transaction_records WHERE pid = {pid}"
                run.wait_until(lambda: watcher.rows(records), 10, "the holder's transaction record")
            holder.query("COMMIT")
            for waiter in waiters:
                waiter.result()
        expect(watcher, "SELECT count(*) FROM orrery.slow_statements "
                        f"WHERE trim(query) = '{wait}' AND lock_wait_ms > 0", ("3",))
    for session in sessions:
        for statement in "SET orrery.trace = on", "UPDATE t SET w = 'secret' WHERE id = 2", "RESET orrery.trace":
            session.query(statement)
    expect(watcher, "SELECT count(DISTINCT pid), bool_or(node <> pid >> 20) FROM orrery.traces "
                    "WHERE detail = 'replication'", ("3", "t"))


def advice(sessions):
    first, second, third = sessions
    first.query("CREATE TABLE \"Pairs\" (id int PRIMARY KEY, a int, b int, c int); CREATE INDEX idle ON \"Pairs\" (c);"
                "CREATE INDEX again ON \"Pairs\" (id); CREATE TABLE fresh (n int) WITH (autovacuum_enabled = false)")
    first.query("INSERT INTO \"Pairs\" SELECT g, g % 40, g % 40 FROM generate_series(1, 1000) g")
    first.query("ANALYZE \"Pairs\", t")
    first.query("DO 'BEGIN FOR i IN 1..1000 LOOP PERFORM FROM \"Pairs\" WHERE id = i; END LOOP; END'")
    first.query("INSERT INTO fresh SELECT generate_series(1, 2000); SET orrery.columnar = off")
    for key in range(4):
        first.execute("SELECT w FROM t WHERE v = $1", str(key))
        first.query('SELECT count(*) FROM "Pairs" x JOIN "Pairs" y ON x.id <> y.a WHERE x.a = 1 AND x.b = 1')
    expect(second, "SELECT count(*) FROM orrery.advice WHERE kind = 'unused index'", ("0",))
    second.query("SET orrery.unused_index_age = 0")
    found = {kind: (statement, undo) for kind, statement, undo in second.rows(
        "SELECT kind, statement, undo FROM orrery.advice WHERE kind <> 'missing index' OR relation = 'public.t'")}
    for kind, start in (("missing index", "CREATE INDEX CONCURRENTLY t_v_idx ON public.t (v)"),
                        ("unused index", "DROP INDEX CONCURRENTLY public.idle"),
                        ("duplicate index", "DROP INDEX CONCURRENTLY public.again"),
                        ("misestimated join", "CREATE STATISTICS"), ("stale statistics", "ANALYZE public.fresh")):
        check(kind in found and found[kind][0].startswith(start), f"no advice of kind {kind}: {found}")
        third.query(found[kind][0])
    first.execute("SELECT w FROM t WHERE v = $1", "7")
    expect(first, "SELECT count(*), sum(calls_after), min(before_ms * after_ms) > 0 FROM orrery.advice_results",
           ("5", "1", "t"))
    for _, undo in found.values():
        first.query(undo or "SELECT")
    first.query("CREATE TABLE days (c int, d int) PARTITION BY LIST (d); CREATE TABLE rest PARTITION OF days DEFAULT;"
                "CREATE INDEX ON days (c); CREATE INDEX ON days (c, d)")
    (steps,) = first.rows("SELECT statement, undo FROM orrery.advice WHERE relation = 'public.days'")
    for step, count in zip(steps, "12"):
        first.query(step)
        expect(first, "SELECT count(*) FROM pg_indexes WHERE tablename = 'rest'", (count,))
    expect(first, "SELECT kind FROM orrery.advice_results", ("stale statistics",))


def unusual_statements(session):
    """The advisor binds them outside their connection."""
    session.query("""CREATE TYPE mood AS ENUM ('a'); CREATE SEQUENCE s; CREATE VIEW w AS TABLE t; CREATE SCHEMA other;
        CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
        CREATE TEMP TABLE scratch AS SELECT 1 AS v; CREATE TABLE other.t (v int); CREATE TABLE gone (v int);
        CREATE TABLE p (v int) PARTITION BY LIST ((v % 2)); CREATE TABLE p0 PARTITION OF p DEFAULT;
        CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); INSERT INTO p SELECT v FROM t""")
    for statement in "ANALYZE p, p0, p1", "SELECT FROM p WHERE v = 4":
        session.query(statement)
    expect(session, "SELECT count(*) > 0 FROM orrery.advice WHERE statement ~ 'public.p0 .v'", ("t",))
    expect(session, "SELECT count(*) FROM p WHERE v = 6", ("1",))
    for statement in ("SELECT nextval('s'), 't'::regclass, 'a'::mood, 'now'::date, current_user FROM w WHERE v = f(1)",
                      "SELECT t, 'f'::regproc, 'mood'::regtype FROM t, pg_class WHERE v = relnatts LIMIT 1",
                      "WITH d AS (DELETE FROM w WHERE v = -1 RETURNING v) TABLE d UNION TABLE scratch", "TABLE gone",
                      "MERGE INTO t USING other.t o ON o.v = t.v WHEN MATCHED THEN DELETE", "DROP TABLE gone",
                      "SELECT FROM t WHERE v = 1 FOR UPDATE", "SET LOCAL search_path = other; TABLE t",
                      "SELECT v FROM t WHERE v = 2 GROUP BY ROLLUP (v, w)", "SELECT FROM t TABLESAMPLE SYSTEM (1)"):
        session.query(statement)
    expect(session, "SELECT cardinality(queryids) >= 2 FROM orrery.advice WHERE statement ~ 'public.t .v'", ("t",))


def privileges(cluster, admin):
    admin.query("SET LOCAL orrery.slow_statement_threshold = 0; CREATE ROLE ann LOGIN PASSWORD 'hunter2'")
    ann = cluster.session(2)
    ann.query("SET SESSION AUTHORIZATION ann")
    for view in "statements", "statement_plans", "slow_statements", "traces":
        expect(ann, f"SELECT count(*) FROM orrery.{view} WHERE role <> 'ann'", ("0",))
        check("hunter2" not in str(admin.rows(f"TABLE orrery.{view}")), f"orrery.{view} shows a password")
    expect(ann, "SELECT DISTINCT query, queryid FROM pg_stat_statements WHERE userid = 10",
           ("<insufficient privilege>", None))
    expect(ann, "SELECT kind FROM orrery.advice UNION SELECT kind FROM orrery.advice_results")
    with contextlib.suppress(ServerError):
        ann.query("SELECT pg_stat_statements_reset()")
    admin.query("GRANT pg_read_all_stats TO ann")
    expect(ann, "SELECT count(*) FROM orrery.statements WHERE query LIKE 'CREATE ROLE%'", ("1",))


def guards(cluster, admin):
    def post(action, body, **headers):
        headers = {"Content-Type": "application/json", **{k.replace("_", "-"): v for k, v in headers.items()}}
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        try:
            with urllib.request.urlopen(urllib.request.Request(f"{cluster.nodes[1].http}/api/console/{action}", data,
                                                               headers)) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            return error.code

    root = {"user": "postgres"}
    for headers in {"Host": "other.example"}, {"Origin": "http://127.0.0.1:1"}, {"Content_Type": "text/plain"}:
        check(post("login", root, **headers) == 403, f"a login with {headers} is not refused")
    check(post("login", root, X_Forwarded_For="192.0.2.1") == 401, "a proxy's client is trusted")
    for body in b"", b"[" * 500_000, b'{"user": 1}', b'{"user": "\xff"}', b'{"user": "a\\u0000"}':
        check(post("login", body) == 400, f"{body[:20]} is not refused")
    check(post("sql", {"sql": "SELECT 1"}, Authorization="Bearer 00") == 401, "SQL runs without a login")
    admin.query("SELECT set_authentication_rules('host all ann all scram-sha-256\nhost all all all trust')")
    check(post("login", {"user": "ann", "password": "wrong"}) == 401, "a wrong password is accepted")
    ann = "Bearer " + post("login", {"user": "ann", "password": "hunter2"})["token"]
    check(post("sql", {"sql": "TABLE t"}, Authorization=ann)["error"]["code"] == "42501", "privileges do not apply")
    result, = post("sql", {"sql": "SELECT generate_series(1, 30000)"}, Authorization=ann)["results"]
    check(result["truncated"] and len(result["rows"]) == 25000, "a large result is not truncated")
    admin.query("ALTER ROLE ann PASSWORD 'another'")
    check(post("sql", {"sql": "SELECT 1"}, Authorization=ann) == 401, "a login outlives its password")
    token = "Bearer " + post("login", root)["token"]
    post("logout", {}, Authorization=token)
    check(post("sql", {"sql": "SELECT 1"}, Authorization=token) == 401, "a login outlives its logout")


def other_tools(run, cluster):
    rules = ROOT / "docker/alerts.yml"
    check(run.command([run.bin / "dbctl", "alerts", "rules"]) == rules.read_text(), f"regenerate {rules}")
    run.command(["promtool", "check", "rules", rules])
    alerts = json.loads(run.command([run.bin / "dbctl", "alerts", "rules", "--format", "json"]))
    entries = re.findall("^## (.*)", (ROOT / "docs/guide/alerts.md").read_text(), re.M)
    check([alert["alert"] for alert in alerts] == entries, "the runbook does not match the rules")
    panels = json.loads((ROOT / "docker/grafana.json").read_text())["panels"]
    queries = [panel["targets"][0]["expr"] for panel in panels]
    records = run.folder / "dashboard.yml"
    records.write_text(json.dumps(
        {"groups": [{"name": "a", "rules": [{"record": f"q{i}", "expr": query} for i, query in enumerate(queries)]}]}))
    run.command(["promtool", "check", "rules", records])
    known = set(re.findall(r"orrery_\w+", cluster.http(1, "/metrics")[1]))
    unknown = set(re.findall(r"orrery_\w+", rules.read_text() + str(queries))) - known
    check(not unknown, f"there are no such metrics: {unknown}")
    check(len(json.loads(cluster.dbctl("capacity"))["nodes"]) == 3, "dbctl capacity lacks a node")

    address, pages = f"127.0.0.1:{cluster.base_port + 209}", []
    exporter = subprocess.Popen(["/usr/bin/prometheus-postgres-exporter", f"--web.listen-address={address}"], text=True,
                                env={"DATA_SOURCE_NAME": cluster.nodes[1].url + "?sslmode=disable"},
                                stderr=subprocess.PIPE)

    def scrape():
        with contextlib.suppress(urllib.error.URLError):
            pages.append(urllib.request.urlopen(f"http://{address}/metrics").read().decode())
        return pages

    try:
        run.wait_until(scrape, 20, "postgres_exporter")
    finally:
        exporter.terminate()
    log = exporter.communicate()[1]
    check("level=error" not in log and "\npg_up 1" in pages[0]
          and "\npg_exporter_last_scrape_error 0" in pages[0], f"postgres_exporter reports errors:\n{log}")


def test(run):
    cluster = servers.make(run)
    cluster.up()
    sessions = [cluster.session(number, 60) for number in (1, 2, 3)]
    statistics(sessions)
    waits(run, cluster, sessions)
    advice(sessions)
    unusual_statements(sessions[0])
    privileges(cluster, sessions[0])
    guards(cluster, sessions[0])
    other_tools(run, cluster)


if __name__ == "__main__":
    main(test, "monitoring", deadline=240)
