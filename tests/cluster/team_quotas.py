#!/usr/bin/python3
"""Quotas and weights of roles and databases, and what is reserved for administrators and other roles."""

import concurrent.futures
import contextlib
import json
import urllib.error
import urllib.request

from harness import resp, run as run_module
from harness.lone_node import LoneNode, fails, succeeds
from harness.run import Run, check
from harness.wire import ServerError, Session, message

WIDE = "SELECT i, repeat('x', 10000) || i AS v FROM generate_series(1, {}) i"


def usage(node: LoneNode, name: str, column: str) -> float:
    return float(succeeds(node.psql(f"SELECT {column} FROM orrery.team_usage WHERE name = '{name}'")))


def end_sessions(run: Run, node: LoneNode, role: str) -> None:
    succeeds(node.psql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{role}'"))
    run.wait_until(lambda: usage(node, role, "connections + memory_bytes") == 0, 60, "the sessions end")


def only_superusers(node: LoneNode) -> None:
    for head in "ALTER ROLE ann", "CREATE FUNCTION pg_temp.f() RETURNS int LANGUAGE sql AS 'SELECT 1'":
        fails(node.psql(head + ' SET "orrery.tables_without_triggers=x" = 1', user="ann"), "invalid configuration")
    succeeds(node.psql("ALTER ROLE ann SET orrery.weight = 50"))
    for statement in "SET", "ALTER ROLE ann SET", "ALTER DATABASE shop SET":
        fails(node.psql(f"{statement} orrery.weight = 1000", user="ann"), "permission denied")
    fails(node.psql("ALTER ROLE ann RESET orrery.weight", user="ann"), "permission denied")
    succeeds(node.psql("ALTER ROLE ann RESET ALL", user="ann"))
    check(usage(node, "ann", "weight") == 50, "RESET ALL has removed the weight")
    fails(node.psql("ALTER ROLE ann SET orrery.weight = 0"), "outside the valid range")
    fails(node.psql("ALTER ROLE ann IN DATABASE shop SET orrery.weight = 5"), "not supported")
    check(succeeds(node.psql("SELECT name FROM orrery.team_usage", user="bob")) == "bob", "bob sees other teams")
    fails(node.psql("DO $$BEGIN FOR i IN 1..20 LOOP EXECUTE format('ALTER ROLE ann SET a.b%s = %L', i, "
                    "repeat('x', 100000)); END LOOP; END$$", user="ann"), "would exceed 1 MB")


def demoted_superuser(node: LoneNode) -> None:
    succeeds(node.psql("CREATE USER former SUPERUSER"))
    with Session(node.port, user="former", timeout=60) as former:
        succeeds(node.psql("ALTER ROLE former NOSUPERUSER; ALTER ROLE former SET orrery.memory_quota = '10MB'"))
        for statement, state in (("SET session_replication_role = replica", "42501"),
                                 ("ALTER ROLE former RESET orrery.memory_quota", "42501"),
                                 ("SELECT format('%40000000s', 1) = ''", "53200")):
            try:
                former.query(statement)
                check(False, f"{statement} succeeds")
            except ServerError as error:
                check(error.sqlstate == state, str(error))


def full_queues(run: Run, node: LoneNode) -> None:
    """A temporary table takes the role that owns the namespace beyond its quota."""
    with resp.Client(node.port + 300) as client, Session(node.port, timeout=60) as session:
        for request in "RPUSH l a b c d e", "HSET h a 1 b 2", "SADD s a b", "ZADD z 1 a 2 b", "XADD x 1 a 1", "SET k 1":
            client(request)
        session.query("SELECT lo_from_bytea(9, 'abc'); ALTER ROLE postgres SET orrery.storage_quota = '1MB'; "
                      "CREATE TEMP TABLE t AS SELECT repeat(md5(i::text), 30) FROM generate_series(1, 2000) i")
        run.wait_until(lambda: "storage_quota" in str(client("RPUSH l f")), 60, "the quota applies", 0.2)
        for request in ("LPOP l", "BLPOP l 1", "LTRIM l 1 -1", "HDEL h a", "SREM s a", "ZPOPMIN z", "XTRIM x MAXLEN 0",
                        "EXPIRE k 1000", "GETDEL k", "DEL h s z"):
            reply = client(request)
            check(reply and not isinstance(reply, resp.Error), f"{request}: {reply}")
        check("storage_quota" in client("SET k 1"), "a removal has lifted the quota")
        script = "redis.call('SET', 'k', 1); redis.call('DEL', 'x')"
        check("storage_quota" in str(client.request("EVAL", script, "0")), "a removal lifts the quota for its script")
        session.query("SELECT orrery.redis('LPOP', 'l'), lo_truncate(lo_open(9, 131072), 1)")
        session.query("ALTER ROLE postgres RESET orrery.storage_quota")


def quotas(run: Run, node: LoneNode, kind: str, name: str) -> None:
    def limit(parameter: str, value: str) -> str:
        succeeds(node.psql(f"ALTER {kind} {name} SET orrery.{parameter} = '{value}'"))
        return f'{kind} "{name}" exceeds orrery.{parameter} ({value})'

    def ann(statement: str) -> tuple[int, str]:
        return node.psql(statement, user="ann", database="shop")

    error = limit("memory_quota", "32MB")
    for statement in (f"SELECT cardinality(array_agg(v)) FROM ({WIDE.format(4000)}) s",
                      "SELECT format('%40000000s', 1) = ''"):
        fails(ann(statement), error)
        succeeds(node.psql(statement, user="bob"))
    sort = f"SELECT count(v) FROM ({WIDE.format(4000)} ORDER BY 2 OFFSET 1) s"
    succeeds(ann(sort), "3999")  # it spills
    error = limit("temp_file_quota", "2MB")
    fails(ann(sort), error)
    check(usage(node, name, "temp_file_bytes") == 0, "temporary files remain charged")

    succeeds(ann("CREATE TABLE t AS SELECT i, repeat(md5(i::text), 30) AS v FROM generate_series(1, 2000) i"))
    error = limit("storage_quota", "1MB")
    run.wait_until(lambda: usage(node, name, "stored_bytes") > 1 << 20, 60, "the table is measured", 0.2)
    for statement in ("INSERT INTO t VALUES (0)", "UPDATE t SET v = v || v", "COPY t FROM STDIN",
                      "CREATE INDEX ON t (i)", "CREATE TABLE u AS TABLE t", "WITH u AS (UPDATE t SET v = '') SELECT 1",
                      "DO 'BEGIN INSERT INTO t VALUES (0); END'"):
        fails(ann(statement), error)
    succeeds(ann("SELECT i FROM t WHERE i = 7 FOR UPDATE"), "7")
    for growth in ("UPDATE t SET i = 0", "ALTER TABLE t ADD r float8 DEFAULT random()", "ALTER TABLE t ADD UNIQUE (i)",
                   "SELECT lo_from_bytea(0, 'a')"):
        fails(ann(growth), "orrery.storage_quota")
    succeeds(ann("ANALYZE t"))
    succeeds(ann("DELETE FROM t WHERE i IN (SELECT i FROM t FOR UPDATE SKIP LOCKED)"), "DELETE 2000")
    run.wait_until(lambda: ann("INSERT INTO t VALUES (0)")[0] == 0, 60, "there is space again", 0.2)
    succeeds(ann("DROP TABLE t"))
    succeeds(node.psql(f"ALTER {kind} {name} RESET ALL"))


def idle_cursors(run: Run, node: LoneNode, quota: str, other: str) -> None:
    """While ann's idle sessions hold all that they can get, `other` can read and delete."""
    succeeds(node.psql(f"ALTER ROLE ann SET orrery.memory_quota = '{quota}'; DROP TABLE IF EXISTS small; "
                       "CREATE TABLE small AS SELECT generate_series(1, 2000) i; GRANT ALL ON small TO PUBLIC"))
    with contextlib.ExitStack() as sessions:
        for rows in (600, 60, 6) if quota == "0" else (600,):
            try:
                for _ in range(100):
                    session = sessions.enter_context(Session(node.port, user="ann", timeout=60))
                    session.query("BEGIN; DECLARE c CURSOR FOR SELECT unnest(array_agg(v)) "
                                  f"FROM ({WIDE.format(rows)}) s; MOVE c")
                check(False, "the cursors are never refused")
            except ServerError as error:
                check(error.sqlstate == "53200", str(error))
        succeeds(node.psql("SELECT count(*) FROM small; DELETE FROM small", user=other), "DELETE 2000")
    end_sessions(run, node, "ann")


def weights(run: Run, node: LoneNode) -> None:
    """Reports pause while another role is busy, and only then."""
    succeeds(node.psql("CREATE USER reports; ALTER ROLE reports SET orrery.weight = 1"))
    paused = "SELECT paused_ms FROM orrery.team_usage WHERE name = 'reports'"
    with Session(node.port, user="reports", timeout=60) as reports, Session(node.port, timeout=60) as busy:
        def is_paused(other_work: str) -> bool:
            before = reports.value(paused)
            reports.send(message("Q", b"SELECT count(md5(i::text)) FROM generate_series(1, 200000) i\0"))
            if other_work:
                busy.query(other_work)
            reports.results()
            return bool(reports.value(paused) != before)

        succeeds(node.psql("ALTER ROLE postgres SET orrery.weight = 10000"))
        work = "SELECT count(*) FROM generate_series(1, 200000) a, generate_series(1, 20) b WHERE a + b > 0"
        run.wait_until(lambda: is_paused(work), 60, "the report pauses")
        run.wait_until(lambda: not is_paused(""), 60, "the report has the node to itself")


def locked_roles(run: Run, node: LoneNode) -> None:
    succeeds(node.psql("CREATE USER manager CREATEROLE; ALTER ROLE ann CREATEDB"))
    for change in ("ALTER ROLE bob PASSWORD 'new'", "GRANT CONNECT ON DATABASE shop TO bob",
                   "SELECT set_authentication_rules('host all all all trust')"):
        with Session(node.port, user="ann", timeout=60) as ann:
            ann.query("BEGIN; ALTER ROLE ann SET work_mem = '5MB'")
            ann.send(message("Q", b"SELECT pg_sleep(1000)\0"))
            succeeds(node.psql(change))
    for timeout in 0, 1000:  # the client reads nothing
        with Session(node.port, user="ann", timeout=60) as ann:
            ann.query("BEGIN; ALTER ROLE ann SET work_mem = '5MB'")
            ann.send(message("Q", f"SET transaction_timeout = {timeout}; {WIDE.format(100000)}\0".encode()))
            succeeds(node.psql("ALTER ROLE bob PASSWORD 'newer'", user="manager" if timeout else "postgres"))
            run.wait_until(lambda: usage(node, "ann", "connections") == 0, 60, "the session ends")
    with Session(node.port, user="manager", timeout=60) as manager:
        manager.query("BEGIN; CREATE ROLE hired")
        fails(node.psql("SET lock_timeout = '3s'; ALTER ROLE bob PASSWORD NULL"), "lock timeout")
        manager.query("COMMIT")


def console_slots(run: Run, node: LoneNode) -> None:
    def post(action: str, token: str = "", **body: str) -> dict[str, str]:
        headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token}"}
        request = urllib.request.Request(f"http://{node.http}/api/console/{action}", json.dumps(body).encode(), headers)
        try:
            with urllib.request.urlopen(request, timeout=120) as response:
                return dict(json.load(response))
        except urllib.error.HTTPError as error:
            return {"refused": error.read().decode()}

    token = post("login", user="ann")["token"]
    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        requests = [pool.submit(post, "sql", token, sql="SELECT pg_sleep(100)") for _ in range(24)]
        run.wait_until(lambda: sum(request.done() for request in requests) == 4, 60, "four requests are refused")
        check("results" in post("sql", post("login", user="postgres")["token"], sql="SELECT 1"), "postgres is refused")
        end_sessions(run, node, "ann")


def test(run: Run) -> None:
    node = LoneNode(run, "node")
    node.start("--max-memory", 512, "--resp-addr", f"127.0.0.1:{node.port + 300}")
    succeeds(node.psql("CREATE USER ann; CREATE USER bob"))
    succeeds(node.psql("CREATE DATABASE shop OWNER ann"))
    only_superusers(node)
    demoted_superuser(node)
    full_queues(run, node)
    quotas(run, node, "role", "ann")
    quotas(run, node, "database", "shop")
    idle_cursors(run, node, "32MB", "ann")
    idle_cursors(run, node, "0", "bob")
    locked_roles(run, node)
    console_slots(run, node)
    weights(run, node)
    node.stop()


run_module.main(test, "team_quotas", 300)
