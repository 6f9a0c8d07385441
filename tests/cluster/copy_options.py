#!/usr/bin/python3
"""The options of COPY FROM that PostgreSQL 16 and 17 added. SQL logic files cannot send COPY data."""

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError

# The statement's columns and options, the data, and the resulting rows or SQLSTATE.
CASES = (
    ("", r"DEFAULT '\D'", "1\t\\D\t1\n2\t\\\\D\t2\n", ["(1,none,1)", '(2,"\\\\D",2)']),
    ("", "FORMAT csv, DEFAULT 'D'", '1,D,1\n2,"D",2\n', ["(1,none,1)", "(2,D,2)"]),
    ("", "DEFAULT 'D'", "D\tx\t1\n", "22P04"),
    ("", "DEFAULT 'D'", "1\tx\tD\n", "22P04"),
    ("", "DEFAULT 'D', ON_ERROR ignore", "1\tx\tD\n", "22P04"),
    ("", "DEFAULT 'D', ON_ERROR ignore", "x\tx\tD\n", "22P04"),
    ("", "DEFAULT 'D', ON_ERROR ignore", "D\tx\t-1\n", "22P04"),
    ("", "DEFAULT 'D'", "x\tx\tD\n", "22P04"),
    ("", "DEFAULT 'D', ON_ERROR ignore", "1\tD\t-1\n2\tD\t2\n", ["(2,none,2)"]),
    ("", "FORMAT csv, FORCE_NULL *", '1,"",""\n', ["(1,,)"]),
    ("(a, b)", "FORMAT csv, FORCE_NOT_NULL *", "1,\n", ['(1,"",)']),
    ("(a, b)", 'FORMAT csv, FORCE_NOT_NULL ("*")', "1,\n", "42703"),
    ("(a, b)", 'FORMAT csv, FORCE_NOT_NULL ("a,b")', "1,\n", "42703"),
    ("(a, b)", "FORMAT csv, FORCE_NOT_NULL '*'", "1,\n", "22023"),
    ("(a, p)", "ON_ERROR ignore, LOG_VERBOSITY verbose", "1\t1\nx\t1\n2\t-1\n3\t3\n", ["(1,none,1)", "(3,none,3)"]),
    ("(a, p)", "ON_ERROR ignore", "1\t1\t1\n", "22P04"),
    ("(a)", "ON_ERROR ignore", "1\n1\n", "23505"),
    ("(a)", "ON_ERROR stop", "1\nx\n", "22P02"),
)


def test(run):
    cluster = servers.make(run, 1)
    cluster.up()
    with cluster.session(1, 60) as session:
        session.query("CREATE DOMAIN positive AS int CHECK (VALUE > 0)")
        session.query("CREATE TABLE t (a int PRIMARY KEY, b text DEFAULT 'none', p positive)")
        for columns, options, data, expected in CASES:
            try:
                session.copy_in(f"COPY t {columns} FROM STDIN ({options})", [data.encode()])
                found = [row[0] for row in session.rows("SELECT t::text FROM t ORDER BY a")]
            except ServerError as error:
                found = error.sqlstate
            check(found == expected, f"{options}: expected {expected}, got {found}")
            session.query("DELETE FROM t")
        session.query("ALTER DOMAIN positive SET DEFAULT 4")
        session.copy_in("COPY t FROM STDIN (DEFAULT 'D', ON_ERROR ignore)", [b"1\tD\tD\n"])
        check(session.value("SELECT t::text FROM t") == "(1,none,4)", "the default of the domain is not stored")
        session.query('CREATE TABLE odd ("*" text, "a,b" text, a text, b text)')
        session.copy_in('COPY odd FROM STDIN (FORMAT csv, FORCE_NOT_NULL ("*"), FORCE_NULL ("a,b"))', [b',"","",\n'])
        check(session.value("SELECT odd::text FROM odd") == '("",,"",)', "an option applies to other columns")
    cluster.down()


run_module.main(test, "copy_options", deadline=60)
