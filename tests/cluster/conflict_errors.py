#!/usr/bin/python3
"""Errors of conflicting statements are the same on every gateway and for every layout of ranges, and reveal no keys."""

from concurrent.futures import ThreadPoolExecutor

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError


def error_of(session, statement):
    """The fields of the statement's error; empty if it succeeds."""
    try:
        session.query(statement)
        return {}
    except ServerError as error:
        return error.fields


def first_duplicate_is_reported(session):
    for rows in (2, 3000):
        for first, second, detail in (("(9001, 2900)", "(9002, 4)", "(u)=(2900)"),
                                      ("(9001, 5)", "(5, 9002)", "(u)=(5)"),
                                      ("(2900, 9001)", "(5, 9002)", "(id)=(2900)")):
            values = [*(f"({n}, {n})" for n in range(3001, 2999 + rows)), first, second]
            error = error_of(session, "INSERT INTO t VALUES " + ", ".join(values))
            check(error.get("D") == f"Key {detail} already exists.", f"{rows} rows, ending in {first}: {error}")


def cancelled_wait_is_explained(run, holder, waiter):
    pid = waiter.backend_key[0]
    holder.query("BEGIN; UPDATE t SET u = -1 WHERE id = 2900")
    with ThreadPoolExecutor(1) as pool:
        error = pool.submit(error_of, waiter, "UPDATE t SET u = -2 WHERE id = 2900")
        run.wait_until(lambda: holder.rows(f"SELECT 1 FROM pg_locks WHERE pid = {pid} AND NOT granted"), 20, "it waits")
        holder.query(f"SELECT pg_cancel_backend({pid})")
        check(error.result().get("M") == "canceling statement due to user request", f"cancelled: {error.result()}")
    holder.query("ROLLBACK")


def hidden_key_stays_hidden(owner, tenant):
    owner.query("CREATE ROLE tenant; CREATE TABLE people (name text PRIMARY KEY, is_visible bool);"
                "ALTER TABLE people ENABLE ROW LEVEL SECURITY; CREATE POLICY visible ON people USING (is_visible);"
                "GRANT ALL ON people TO tenant")
    tenant.query("SET ROLE tenant")
    tenant.query("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM people")
    owner.query("INSERT INTO people VALUES ('confidential', false)")
    owner.query("SELECT * FROM people")  # the tenant's write must commit after this read
    error = error_of(tenant, "INSERT INTO people SELECT g, true FROM generate_series(1, 100) g; COMMIT")
    check(error.get("C") == "40001" and "confidential" not in str(error), f"serialization failure: {error}")


def test(run):
    server = servers.make(run)
    server.up()
    with server.session(1) as first:
        first.query("CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE)")
        first.query("INSERT INTO t SELECT g, g FROM generate_series(1, 3000) g")
        first.query("ALTER TABLE t SPLIT AT VALUES (1500)")
        first.query("ALTER INDEX t_u_key SPLIT AT VALUES (2000)")
        for number in server.nodes:
            with server.session(number) as second:
                first_duplicate_is_reported(second)
                cancelled_wait_is_explained(run, first, second)
        with server.session(1) as second:
            hidden_key_stays_hidden(first, second)
    server.down()


if __name__ == "__main__":
    run_module.main(test, "conflict_errors", deadline=120)
