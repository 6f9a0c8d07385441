#!/usr/bin/python3
"""What a session says beside its results: lines of the log, warnings and notices; and types AS OF SYSTEM TIME."""

from harness import run as run_module, servers
from harness.run import check
from harness.wire import decode_error, message


def notices(session, data):
    """The (SQLSTATE, message) of each notice and error in the answer."""
    session.send(data)
    out = []
    while True:
        letter, body = session.receive()
        if letter == "Z":
            return out
        if letter in "NE":
            notice = decode_error(body)
            out.append((notice.sqlstate, notice.message))


def simple(sql):
    return message("Q", sql.encode() + b"\0")


def statement_log(run, server):
    def logged(text):
        run.wait_until(lambda: text in server.log(1), 20, f"the log has {text}")
        return [line for line in server.log(1).splitlines() if text in line]

    with server.session(1) as session:
        session.query("SET log_statement = 'ddl'")
        session.query("CREATE TABLE logged (id int PRIMARY KEY)")
        session.query("INSERT INTO logged VALUES (111000)")
        session.query("CREATE ROLE logged_role PASSWORD 'swordfish'")
        session.query("SET log_statement = 'mod'")
        session.query("SELECT 222000 AS unlogged")
        session.execute("INSERT INTO logged VALUES ($1)", "7654321")
        session.query("SET log_statement = 'all'")
        for key in range(3):  # the later ones share a plan
            session.query(f"SELECT id FROM logged WHERE id = 33300{key}")
        session.query("SET log_statement = 'none'")
        session.query("SET log_min_duration_statement = '1h'")
        session.query("SELECT 444000 AS unlogged")
        session.query("SET log_min_duration_statement = 0")
        session.query("SELECT 555000 AS slow")
    check("duration" in logged("555000 AS slow")[0], "a slow statement is logged with its duration")
    check(len(logged("CREATE TABLE logged")) == 1, "a statement is logged once")
    check("INSERT INTO logged" in logged("'7654321'")[0], "parameters are logged with their statement")
    logged("CREATE ROLE logged_role")
    logged("id = 333002")
    for text in ("swordfish", "(111000)", "unlogged"):
        check(text not in server.log(1), f"the log has {text}")


def warnings(server):
    with server.session(1) as session:
        for sql, warns in (("SET password_encryption = 'md5'", True), ("SET log_lock_waits = true", True),
                           ("SELECT set_config('deadlock_timeout', '5s', false)", True),
                           ("ALTER ROLE logged_role SET lc_monetary = 'de_DE'", True),
                           ("SET deadlock_timeout = 1000", False), ("SET enable_seqscan = off", False)):
            got = notices(session, simple(sql))
            check([state for state, _ in got] == (["01000"] if warns else []), f"{sql}: {got}")


def long_identifiers(server):
    def cut(name, size):
        return [("42622", f'identifier "{name}" will be truncated to "{name[:size]}"')]

    with server.session(1) as session:
        for sql, expected in ((f"SELECT 1 AS {'A' * 64}", cut("a" * 64, 63)), (f"SELECT 1 AS {'a' * 63}", []),
                              (f'SELECT 1 AS "{"é " * 22}"', cut("é " * 22, 42)),
                              (f"SELECT '{'a' * 70}', {'1' * 70} -- {'a' * 70}", [])):
            parse = message("P", b"\0" + sql.encode() + b"\0\0\0") + message("S")
            for data in (simple(sql), simple(sql), parse):  # with a cached plan too
                got = notices(session, data)
                check(got == expected, f"{sql}: {got}")


def discard_all(server):
    with server.session(1) as first, server.session(1) as second:
        first.query("LISTEN bell")
        first.query("DISCARD ALL")
        first.query("LISTEN last")
        second.query("NOTIFY bell")
        second.query("NOTIFY last")
        got = first.next_notification()
        check(got[1] == "last", f"a notification after DISCARD ALL: {got}")


def past_types(server):
    with server.session(1) as session:
        session.query("CREATE TYPE state AS ENUM ('draft', 'sent'); CREATE TYPE gone AS ENUM ('old');"
                      "CREATE TABLE mail (id int PRIMARY KEY, s state, many state[], g gone);"
                      "CREATE DOMAIN small AS int; INSERT INTO mail VALUES (1, 'draft', '{draft}', 'old')")
        session.query("PREPARE labels AS SELECT enum_range(NULL::state)::text")
        session.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
        snapshot = session.value("SELECT pg_export_snapshot()")
        session.query("COMMIT")
        then = f"AS OF SYSTEM TIME {int(snapshot[:16], 16) + 1}"
        for sql in ("ALTER TYPE state RENAME VALUE 'draft' TO 'binned'", "ALTER TYPE state ADD VALUE 'lost'",
                    "DROP TYPE gone CASCADE", "ALTER DOMAIN small ADD CHECK (VALUE < 5)", "EXECUTE labels"):
            session.query(sql)
        got = session.rows(f"SELECT *, 7::small FROM mail {then} WHERE s = 'draft' AND g = 'old'::gone")
        check(got == [("1", "draft", "{draft}", "old", "7")], f"the types of the past: {got}")
        session.query(f"BEGIN {then}")
        check(session.value("EXECUTE labels") == "{draft,sent}", "a prepared statement in the past")
        session.query("COMMIT")
        check(session.value("EXECUTE labels") == "{binned,sent,lost}", "and in the present again")
        check(session.value("SELECT s FROM mail") == "binned", "the label of the present")


def transaction_times(server):
    with server.session(1) as session:
        session.query("BEGIN")
        for end in "COMMIT", "ROLLBACK":
            before = session.value("SELECT now()")
            session.query(f"{end}; BEGIN")
            check(session.value("SELECT now()") != before, f"now() stays after {end}; BEGIN")


def test(run):
    server = servers.make(run, 1)
    server.up()
    statement_log(run, server)
    warnings(server)
    long_identifiers(server)
    discard_all(server)
    past_types(server)
    transaction_times(server)
    server.down()


if __name__ == "__main__":
    run_module.main(test, "session_settings", deadline=120)
