"""psycopg 3: parameters of the server in both formats, automatic preparing, a pipeline, COPY, types of the user."""

import datetime
import decimal
import enum
import sys

import psycopg
from psycopg.types.composite import CompositeInfo, register_composite
from psycopg.types.enum import EnumInfo, register_enum

ROW = (1, "na'ïve\\", datetime.date(2020, 2, 29), decimal.Decimal("12.30"), b"\x00\xff", [1, 2, None])


def copied(connection, options, rows):
    with connection.cursor() as cursor:
        with cursor.copy(f"COPY with_psycopg (id, n) FROM STDIN {options}") as copy:
            copy.set_types(["int4", "text"])
            for row in rows:
                copy.write_row(row)
        written = f"SELECT id, n FROM with_psycopg WHERE id >= {rows[0][0]} ORDER BY id"
        with cursor.copy(f"COPY ({written}) TO STDOUT {options}") as copy:
            copy.set_types(["int4", "text"])
            return list(copy.rows())


class Mood(enum.Enum):
    sad = "sad"
    ok = "ok"


def own_types(connection):
    connection.execute("CREATE TYPE psycopg_mood AS ENUM ('sad', 'ok')")
    connection.execute("CREATE TYPE psycopg_point AS (x int, m psycopg_mood)")
    register_enum(EnumInfo.fetch(connection, "psycopg_mood"), connection, Mood)
    point = CompositeInfo.fetch(connection, "psycopg_point")
    register_composite(point, connection)
    connection.execute("CREATE TABLE moods (m psycopg_mood PRIMARY KEY, a psycopg_mood[], p psycopg_point)")
    row = (Mood.ok, [Mood.sad, Mood.ok], point.python_type(5, Mood.sad))
    connection.execute("INSERT INTO moods VALUES (%s, %s, %s)", row)
    for binary in (False, True):
        with connection.cursor(binary=binary) as cursor:
            assert cursor.execute("SELECT * FROM moods WHERE m = %s", (Mood.ok,)).fetchone() == row


def main():
    place = {"host": "127.0.0.1", "port": int(sys.argv[1]), "user": "postgres", "dbname": "postgres"}
    connection = psycopg.connect(**place, autocommit=True)
    columns = "id int PRIMARY KEY, n text, d date, num numeric(10,2), b bytea, a int[]"
    connection.execute(f"CREATE TABLE with_psycopg ({columns})")
    connection.execute("INSERT INTO with_psycopg VALUES (%s, %s, %s, %s, %s, %s)", ROW)
    for binary in (False, True):
        with connection.cursor(binary=binary) as cursor:
            assert cursor.execute("SELECT * FROM with_psycopg").fetchone() == ROW
    for _ in range(7):  # the sixth time it is prepared
        assert connection.execute("SELECT n FROM with_psycopg WHERE id = %s", (1,)).fetchone() == (ROW[1],)
    with connection.pipeline():
        first, second = connection.execute("SELECT 1"), connection.execute("SELECT 2")
        assert (first.fetchone(), second.fetchone()) == ((1,), (2,))
    rows = [(1000, "x"), (1001, None)]
    assert copied(connection, "", rows) == rows
    rows = [(2000, "ü"), (2001, None)]
    assert copied(connection, "(FORMAT binary)", rows) == rows
    with connection.transaction():
        connection.execute("DELETE FROM with_psycopg WHERE id >= 1000")
        try:
            with connection.transaction():
                connection.execute("INSERT INTO with_psycopg (id) VALUES (1)")
            raise AssertionError("a duplicate key was accepted")
        except psycopg.errors.UniqueViolation as error:
            assert error.diag.constraint_name == "with_psycopg_pkey"
    assert connection.execute("SELECT count(*) FROM with_psycopg").fetchone() == (1,)
    with connection.transaction(), connection.cursor("named") as cursor:
        cursor.execute("SELECT g, %s || g FROM generate_series(1, 9) g WHERE g > %s", ("row ", 7))
        assert (cursor.fetchone(), cursor.fetchall()) == ((8, "row 8"), [(9, "row 9")])
    connection.execute("CREATE TEMP TABLE chosen AS SELECT id FROM with_psycopg WHERE id::text = %s", ("1",))
    connection.execute("SELECT id + %s AS id INTO TEMP shifted FROM chosen", (4,))
    assert connection.execute("TABLE shifted").fetchall() == [(5,)]
    own_types(connection)
    connection.close()


main()
