"""asyncpg: binary values, prepared statements, COPY in binary format, nested transactions, cursors, a pool."""

import asyncio
import datetime
import decimal
import io
import sys
import uuid

import asyncpg

PLACE = {"host": "127.0.0.1", "port": int(sys.argv[1]), "user": "postgres", "database": "postgres"}
ROW = (1, "naïve", datetime.date(2020, 2, 29), datetime.datetime(2021, 1, 1, 12, tzinfo=datetime.timezone.utc),
       decimal.Decimal("12.30"), b"\x00\xff", [1, 2, None], ["a", 'b,"c'], uuid.UUID(int=5),
       datetime.timedelta(days=3, seconds=4))


async def nested_transactions(connection):
    async with connection.transaction():
        await connection.execute("DELETE FROM with_asyncpg WHERE id > 40")
        try:
            async with connection.transaction():
                await connection.execute("INSERT INTO with_asyncpg (id) VALUES (1)")
            raise AssertionError("a duplicate key was accepted")
        except asyncpg.UniqueViolationError as error:
            assert error.constraint_name == "with_asyncpg_pkey"
            assert error.detail == "Key (id)=(1) already exists."
        cursor = await connection.cursor("SELECT id FROM with_asyncpg ORDER BY id")
        ids = [row["id"] for row in await cursor.fetch(5)]
        await cursor.forward(3)
        assert ids + [row["id"] for row in await cursor.fetch(2)] == [1, 2, 3, 4, 5, 9, 10]


async def copies(connection):
    records = [(100, "hundred"), (101, None)]
    tag = await connection.copy_records_to_table("with_asyncpg", records=records, columns=["id", "n"])
    assert tag == "COPY 2", tag
    out = io.BytesIO()
    await connection.copy_from_query("SELECT id, n FROM with_asyncpg WHERE id > $1 ORDER BY id", 99, output=out)
    assert out.getvalue() == b"100\thundred\n101\t\\N\n", out.getvalue()


async def own_types(connection):
    await connection.execute("CREATE TYPE asyncpg_mood AS ENUM ('sad', 'ok')")
    await connection.execute("CREATE DOMAIN asyncpg_count AS int CHECK (VALUE > 0)")
    await connection.execute("CREATE TYPE asyncpg_point AS (x int, m asyncpg_mood)")
    await connection.execute("CREATE TABLE own (m asyncpg_mood PRIMARY KEY, a asyncpg_mood[], c asyncpg_count,"
                             " p asyncpg_point)")
    await connection.execute("INSERT INTO own VALUES ($1, $2, $3, $4)", "ok", ["sad", "ok"], 3, (5, "sad"))
    row = await connection.fetchrow("SELECT * FROM own WHERE m = $1", "ok")
    assert tuple(row) == ("ok", ["sad", "ok"], 3, (5, "sad")), row
    try:
        await connection.execute("INSERT INTO own (m, c) VALUES ($1, $2)", "sad", -1)
        raise AssertionError("a value outside of the domain was accepted")
    except asyncpg.CheckViolationError as error:
        assert error.constraint_name == "asyncpg_count_check"


async def main():
    connection = await asyncpg.connect(**PLACE)
    await connection.execute("CREATE TABLE with_asyncpg (id int PRIMARY KEY, n text, d date, ts timestamptz,"
                             " num numeric(10,2), b bytea, a int[], ta text[], u uuid, iv interval)")
    await connection.execute("INSERT INTO with_asyncpg VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)", *ROW)
    assert tuple(await connection.fetchrow("SELECT * FROM with_asyncpg WHERE id = $1", 1)) == ROW
    more = [(i, str(i)) for i in range(2, 50)]
    await connection.executemany("INSERT INTO with_asyncpg (id, n) VALUES ($1, $2)", more)
    rows = await connection.fetch("SELECT id FROM with_asyncpg WHERE id = ANY($1::int[]) ORDER BY 1", [1, 2, 77])
    assert [row["id"] for row in rows] == [1, 2]
    await nested_transactions(connection)
    await copies(connection)
    await own_types(connection)
    try:
        await connection.execute("SELECT pg_sleep(30)", timeout=0.2)
        raise AssertionError("the timeout did not end the statement")
    except asyncio.TimeoutError:
        assert await connection.fetchval("SELECT 5") == 5
    await connection.reset()
    await connection.close()
    async with asyncpg.create_pool(**PLACE, min_size=2, max_size=4) as pool:
        assert await asyncio.gather(*[pool.fetchval("SELECT $1::int", i) for i in range(8)]) == list(range(8))


asyncio.run(main())
