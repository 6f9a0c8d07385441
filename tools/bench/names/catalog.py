"""Catalog queries on a schema with many tables, alternating between OrreryDB and PostgreSQL 15, over TCP.

describe  psql's \\d of one table
orm       Django's introspection of one table: columns, relations, constraints with their indexes
reflect   SQLAlchemy's reflection of one table
keys      one table's keys, indexes and sequences, as other ORMs query them in pg_catalog
standard  one table's columns and keys, from information_schema
list      psql's \\dt
dump      pg_dump of the schema

Each table has a serial key, a unique name and two more columns; every fourth has a foreign key, and every third an
additional index.
"""

# mypy: allow-untyped-calls

import time
from argparse import ArgumentParser
from collections.abc import Callable
from typing import Any

from driver import pairs
from driver.accounting import Sample
from driver.catalog_questions import QUESTIONS
from driver.command import add_pair_options, names
from driver.loads import Load
from harness import pgbench

WAYS = ("describe", "orm", "reflect", "keys", "standard", "list", "dump")


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--tables", type=int, default=10_000, help="default 10,000")
    parser.add_argument("--ways", type=names(WAYS), default=list(WAYS), help="default: " + ",".join(WAYS))
    add_pair_options(parser)


def statements(tables: int) -> list[str]:
    made = []
    for number in range(tables):
        parent = f", parent int REFERENCES t{number // 2} (id)" if number % 4 == 0 and number else ""
        made.append(f"CREATE TABLE t{number} (id serial PRIMARY KEY, name varchar(40) NOT NULL UNIQUE,"
                    f" created timestamptz DEFAULT now(), amount numeric(10, 2){parent})")
        if number % 3 == 0:
            made.append(f"CREATE INDEX ON t{number} (created)")
    return made


def prepare(run: Any, side: Any) -> None:
    begin = time.monotonic()
    with side.session() as session:
        for statement in statements(run.options.tables):
            session.query(statement)
        session.query("ANALYZE")
    pairs.settle(side)
    run.say(f"{side.name}: {run.options.tables:,} tables after {time.monotonic() - begin:.0f} s")


def introspect(port: int) -> Callable[[str], None]:
    """As Django's own commands do it, on a connection that is kept."""
    from django.conf import settings  # type: ignore[import]
    from django.db import connections  # type: ignore[import]
    from django.utils.connection import ConnectionDoesNotExist  # type: ignore[import]

    database = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": port, "USER": "postgres",
                "NAME": "postgres"}
    if not settings.configured:
        settings.configure(DATABASES={"default": database})
    alias = f"port_{port}"
    try:
        connection = connections[alias]
    except ConnectionDoesNotExist:
        connections.databases[alias] = connections.databases["default"] | database
        connection = connections[alias]

    def ask(table: str) -> None:
        with connection.cursor() as cursor:
            for question in ("get_table_description", "get_relations", "get_constraints"):
                getattr(connection.introspection, question)(cursor, table)
    return ask


def reflect(port: int) -> Callable[[str], None]:
    """By SQLAlchemy, which keeps nothing from one table to the next here."""
    import sqlalchemy  # type: ignore[import]

    connection = sqlalchemy.create_engine(f"postgresql://postgres@127.0.0.1:{port}/postgres").connect()

    def ask(table: str) -> None:
        inspector = sqlalchemy.inspect(connection)
        for question in ("get_columns", "get_pk_constraint", "get_foreign_keys", "get_indexes",
                         "get_unique_constraints", "get_check_constraints"):
            getattr(inspector, question)(table)
    return ask


def query(port: int, questions: tuple[str, ...]) -> Callable[[str], None]:
    import psycopg2  # type: ignore[import]

    connection = psycopg2.connect(host="127.0.0.1", port=port, user="postgres", dbname="postgres")
    connection.autocommit = True

    def ask(table: str) -> None:
        with connection.cursor() as cursor:
            for question in questions:
                cursor.execute(question, {"table": table})
                cursor.fetchall()
    return ask


class Tool(Load):
    """One client that asks again and again."""

    def __init__(self, run: Any, way: str) -> None:
        self.run_, self.way = run, way

    def _question(self, side: Any) -> Callable[[str], None]:
        if self.way == "orm":
            return introspect(side.port)
        if self.way == "reflect":
            return reflect(side.port)
        if self.way in QUESTIONS:
            return query(side.port, QUESTIONS[self.way])
        words = ["-h", "127.0.0.1", "-p", str(side.port), "-U", "postgres", "-d", "postgres"]
        if self.way == "dump":
            return lambda _: self.run_.command([f"{pgbench.BIN}/pg_dump", "-s", *words], 600) and None
        psql = [f"{pgbench.BIN}/psql", "-X", *words, "-c"]
        if self.way == "list":
            return lambda _: self.run_.command([*psql, "\\dt"], 120) and None
        return lambda table: self.run_.command([*psql, f"\\d {table}"], 120) and None

    def run(self, side: Any, seconds: float) -> Sample:
        ask, begin, asked = self._question(side), time.monotonic(), 0
        while asked == 0 or time.monotonic() - begin < seconds:
            ask(f"t{self.run_.random.randrange(self.run_.options.tables)}")
            asked += 1
        return Sample(asked / (time.monotonic() - begin), asked, asked)


def bench(run: Any) -> Any:
    options = run.options
    with pairs.beside_postgres(run, 1, seconds=options.seconds, tables=options.tables, unit="questions/s",
                               work="question") as (sides, document):
        for side in sides:
            prepare(run, side)
        for way in options.ways:
            pairs.compare(run, sides, document, {"question": way}, Tool(run, way))
    return document
