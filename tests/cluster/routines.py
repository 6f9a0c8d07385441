#!/usr/bin/python3
"""Triggers fire once for every way of writing, on every node and under retries. Endless routines can be stopped."""

import tarfile
from concurrent.futures import ThreadPoolExecutor

from harness import api, resp, run as run_module, servers, wire
from harness.run import ROOT, check

SCHEMA = ROOT / "tests" / "cluster" / "definitions" / "routines.sql"


def expect(session, query, wanted):
    found = session.value(query)
    check(found == str(wanted), f"{query}: {found}, not {wanted}")


def failure(session, statement):
    try:
        session.query(statement)
    except wire.ServerError as error:
        return error.sqlstate
    return None


def stored_backup(run, cluster, session):
    with tarfile.open(SCHEMA.with_suffix(".tar.xz")) as archive:
        archive.extractall(run.folder)
    cluster.dbctl("restore", "--from", f"file://{run.folder}/backup")
    session.query("INSERT INTO items VALUES (1, 5)")
    expect(session, "TABLE summary", 105)


def ways_of_writing(run, cluster, session):
    session.copy_in("COPY items (id, n) FROM STDIN", [b"2\t0\n"])
    path = run.folder / "items.csv"
    path.write_text("id,n\n3,0\n", encoding="utf-8")
    run.command([run.bin / "dbctl", "import", path, "items", "--url", cluster.nodes[2].url], 60)
    with resp.Client(cluster.nodes[3].port + 300) as client:
        client.request("HGET", "public.counter:1", "n")
        client.request("HSET", "public.items:4", "n", "0")
        check(client.request("HGET", "public.items:4", "touched") is not None, "the cache misses the trigger's change")
        check(client.request("HGET", "public.counter:1", "n") == b"4", "the cache misses the trigger's write")
    with api.channel(cluster.rpc_address(2)) as channel:
        request = api.messages(run, "sql_pb2").QueryRequest(statement="INSERT INTO items VALUES (5, 0)")
        stub = api.messages(run, "sql_pb2_grpc").SqlStub(channel)
        list(stub.Query(request, metadata=[api.basic("postgres")], timeout=30))
    expect(session, "SELECT count(*) FROM log WHERE item->'touched' = 'true'", 5)


def retries(run, cluster, session):
    def write(number):
        with cluster.session(number, 60) as writer:
            writer.query("SET default_transaction_isolation = serializable")
            # Each reads what the others write.
            statement = f"UPDATE items SET n = n + 1 WHERE id = {number} AND (SELECT n FROM counter) >= 0"
            return sum(failure(writer, statement) is None for _ in range(30))

    session.query("LISTEN items; DELETE FROM log; UPDATE counter SET n = 0; SELECT setval('attempts', 1, false)")
    sent = done = attempts = 0
    with ThreadPoolExecutor() as pool:
        while attempts <= sent:  # until the server has retried some
            sent += 30 * len(cluster.nodes)
            done += sum(pool.map(write, cluster.nodes))
            attempts = int(session.value("SELECT last_value FROM attempts"))
    run.say(f"{done} of {sent} statements succeeded, and the trigger ran {attempts} times")
    expect(session, "SELECT count(*) FROM log", done)
    expect(session, "SELECT n FROM counter", done)
    session.query("NOTIFY items, 'end'")
    heard = list(iter(lambda: session.next_notification()[2], "end"))
    check(len(heard) == done, f"{len(heard)} notifications")


def replacement(cluster, session):
    with cluster.session(2) as other:
        for n, body in enumerate(["sql AS 'SELECT 0'", "sql AS 'SELECT 1'", "plpgsql AS 'BEGIN RETURN 2; END'"]):
            session.query(f"CREATE OR REPLACE FUNCTION edition() RETURNS int IMMUTABLE LANGUAGE {body}")
            if n == 0:
                other.query("PREPARE ask AS SELECT edition()")
            expect(other, "EXECUTE ask", n)


def copies(cluster, session):
    session.query("CREATE DATABASE model")

    def run_in(database, *statements):
        with wire.Session(cluster.nodes[1].port, database=database, timeout=60) as other:
            return [failure(other, statement) for statement in statements]

    found = run_in("model", SCHEMA.read_text(encoding="utf-8"), "INSERT INTO items VALUES (1, 1); DROP VIEW summary",
                   "CREATE FUNCTION top() RETURNS int RETURN (SELECT max(n) FROM items)",
                   "ALTER TABLE items RENAME n TO m; SELECT top(); ALTER TABLE items RENAME m TO n",
                   "ALTER TABLE log RENAME what TO operation")
    check(found == [None] * 5, f"renames under a standard body: {found}")
    session.query("CREATE DATABASE twin TEMPLATE model")
    found = run_in("twin", "INSERT INTO items VALUES (2, top())",
                   "CREATE TABLE lists (list items[]); INSERT INTO lists SELECT ARRAY[i::items] FROM items i")
    check(found == [None, None], f"the copy: {found}")
    session.query("CREATE DATABASE third TEMPLATE twin")
    with wire.Session(cluster.nodes[1].port, database="third", timeout=60) as third:
        expect(third, "SELECT count(*) FROM lists l, items i WHERE l.list[1].id = i.id", 2)


def limits(run, cluster, session):
    endless = "DO 'BEGIN LOOP BEGIN LOOP END LOOP; EXCEPTION WHEN OTHERS THEN END; END LOOP; END'"
    with cluster.session(1, 60) as busy, ThreadPoolExecutor() as pool:
        pid = busy.value("SELECT pg_backend_pid()")
        outcome = pool.submit(failure, busy, endless)
        run.wait_until(lambda: session.value(f"SELECT pg_cancel_backend({pid})") and outcome.done(), 30, "it ends")
        check(outcome.result() == "57014", "a cancelled loop")
    session.query("CREATE FUNCTION deep() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN deep(); END'")
    check(failure(session, "SELECT deep()") == "54001", "endless recursion")
    session.query("SET statement_timeout = 100")
    check(failure(session, endless) == "57014", "a loop with a timeout")


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    with cluster.session(1, 60) as session:
        stored_backup(run, cluster, session)
        ways_of_writing(run, cluster, session)
        retries(run, cluster, session)
        replacement(cluster, session)
        copies(cluster, session)
        limits(run, cluster, session)
    cluster.down()


run_module.main(test, "routines", deadline=180)
