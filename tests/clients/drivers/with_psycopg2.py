"""psycopg2: client-side parameters, a named cursor, COPY, error fields, session settings, LATIN1."""

import datetime
import io
import sys

import psycopg2
import psycopg2.extras


def error_of(connection, statement):
    try:
        connection.cursor().execute(statement)
    except psycopg2.Error as error:
        connection.rollback()
        return error
    raise AssertionError(f"no error: {statement}")


def main():
    connection = psycopg2.connect(host="127.0.0.1", port=int(sys.argv[1]), user="postgres", dbname="postgres")
    cursor = connection.cursor()
    cursor.execute("CREATE TABLE with_psycopg2 (id int PRIMARY KEY, n text, d date, a int[])")
    row = (1, "na'ïve\\", datetime.date(2020, 2, 29), [1, 2, None])
    cursor.execute("INSERT INTO with_psycopg2 VALUES (%s, %s, %s, %s) RETURNING *", row)
    assert cursor.fetchone() == row
    more = [(i, str(i)) for i in range(2, 100)]
    psycopg2.extras.execute_values(cursor, "INSERT INTO with_psycopg2 (id, n) VALUES %s", more)
    cursor.copy_expert("COPY with_psycopg2 (id, n) FROM STDIN", io.StringIO("500\tabc\n501\t\\N\n"))
    out = io.StringIO()
    written = "SELECT id, n FROM with_psycopg2 WHERE id >= 500 ORDER BY id"
    cursor.copy_expert(f"COPY ({written}) TO STDOUT (FORMAT csv, HEADER)", out)
    assert out.getvalue() == "id,n\n500,abc\n501,\n", out.getvalue()
    connection.commit()
    with connection.cursor("in_pieces") as named:
        named.itersize = 10
        named.execute("SELECT id FROM with_psycopg2 ORDER BY id")
        assert len(list(named)) == 101
    connection.rollback()
    diag = error_of(connection, "INSERT INTO with_psycopg2 (id) VALUES (1)").diag
    assert (diag.sqlstate, diag.schema_name, diag.table_name, diag.constraint_name) == (
        "23505", "public", "with_psycopg2", "with_psycopg2_pkey")
    large = connection.lobject(mode="rwb")
    assert large.write(bytes(range(256)) * 40) == 10240
    assert large.seek(-3, 2) == 10237 and large.read() == b"\xfd\xfe\xff"
    large.truncate(2)
    assert connection.lobject(large.oid, "rb").read() == b"\0\1"
    connection.rollback()
    connection.set_session(isolation_level="SERIALIZABLE", readonly=True)
    assert error_of(connection, "DELETE FROM with_psycopg2").pgcode == "25006"
    connection.set_session(isolation_level="READ COMMITTED", readonly=False, autocommit=True)
    connection.set_client_encoding("LATIN1")
    cursor.execute("SELECT n, 'é', octet_length(%s) FROM with_psycopg2 WHERE id = 1", ("ß",))
    assert cursor.fetchone() == ("na'ïve\\", "é", 2)
    connection.close()


main()
