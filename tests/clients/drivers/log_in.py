"""Logs in by one driver and says how that went."""

import asyncio
import subprocess

import asyncpg
import psycopg


def with_psql(place, options):
    words = " ".join(f"{name}='{value}'" for name, value in {**place, **options}.items())
    done = subprocess.run(["psql", "-XAtw", words, "-c", "SELECT current_user"], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=False, timeout=60)
    return done.stdout.strip() or done.stderr.strip()


def with_psycopg(place, options):
    try:
        with psycopg.connect(**place, **options) as connection:
            return connection.execute("SELECT current_user").fetchone()[0]
    except psycopg.OperationalError as error:
        return str(error)


def with_asyncpg(place, options):
    async def log_in():
        connection = await asyncpg.connect(host=place["host"], port=int(place["port"]), user=place["user"],
                                           password=place["password"], database=place["dbname"], **options)
        try:
            return await connection.fetchval("SELECT current_user")
        finally:
            await connection.close()
    try:
        return asyncio.run(log_in())
    except asyncpg.PostgresError as error:
        return f"{error.sqlstate} FATAL:  {error}"


DRIVERS = {"psql": with_psql, "psycopg": with_psycopg, "asyncpg": with_asyncpg}


def log_in(driver, port, user, password, **options):
    """The user that one is then, or the error."""
    place = {"host": "127.0.0.1", "port": str(port), "user": user, "password": password, "dbname": "postgres"}
    return DRIVERS[driver](place, options).strip().replace(str(port), "PORT")
