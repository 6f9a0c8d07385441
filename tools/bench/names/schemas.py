"""Partitions, text search and vectors, with one client.

Statements by key run on a plain table and on one with many partitions. Vectors are measured on OrreryDB alone, because
Debian's PostgreSQL has no pgvector.
"""

# mypy: allow-untyped-calls

import statistics
import time
from argparse import ArgumentParser
from typing import Any, Iterable, Iterator

from driver import pairs, suites

Figures = Iterator[tuple[str, float]]
BY_KEY = {"INSERT": "INSERT INTO {} VALUES ($1, 0)", "SELECT": "SELECT v FROM {} WHERE id = $1",
          "UPDATE": "UPDATE {} SET v = v + 1 WHERE id = $1", "DELETE": "DELETE FROM {} WHERE id = $1"}
# Twenty words of 50,000; the n-th is about n times as rare as the first.
BODY = ("(SELECT string_agg('w' || floor(50000 ^ ((hashint4(g * 20 + i) & 1048575) / 1048576::float8)), ' ') "
        "FROM generate_series(1, 20) i)")
SEARCHES = {"a rare word": "w9000", "a common word": "w100", "a rare and a common word": "w9000 & w2",
            "two common words": "w100 & w50", "either word": "w900 | w901", "a phrase": "w100 <-> w5",
            "a prefix": "w1234:*"}


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--parts", default="partitions,text,vectors")
    parser.add_argument("--rows", type=int, default=100_000, help="documents and vectors (default 100000)")
    parser.add_argument("--partitions", type=int, default=1000)
    parser.set_defaults(pairs=0, noise=False)


def median_ms(session: Any, statements: Iterable[str]) -> float:
    times = []
    for statement in statements:
        begin = time.monotonic()
        session.query(statement)
        times.append(1000 * (time.monotonic() - begin))
    return statistics.median(times)


def partitions(session: Any, options: Any) -> Figures:
    size, count = options.rows, options.partitions
    session.query("CREATE TABLE plain (id bigint PRIMARY KEY, v int);"
                  "CREATE TABLE parted (id bigint PRIMARY KEY, v int) PARTITION BY RANGE (id)")
    create = "CREATE TABLE p{} PARTITION OF parted FOR VALUES FROM ({}) TO ({})"
    yield "create a partition", median_ms(session, (create.format(n, n * size, (n + 1) * size) for n in range(count)))
    for verb, statement in BY_KEY.items():
        for table in "plain", "parted":
            session.query(f"DEALLOCATE ALL; PREPARE s (bigint) AS {statement.format(table)}")
            yield f"{verb}, {table}", median_ms(session, (f"EXECUTE s ({n % count * size + n})" for n in range(500)))
    session.query(f"INSERT INTO parted SELECT generate_series(0, {3 * size - 1})")
    yield "drop an empty partition", median_ms(session, (f"DROP TABLE p{n}" for n in range(3, 6)))
    yield "drop a full partition", median_ms(session, (f"DROP TABLE p{n}" for n in range(3)))


def text(session: Any, options: Any) -> Figures:
    session.query("CREATE TABLE docs (id int PRIMARY KEY, words tsvector)")
    load = f"INSERT INTO docs SELECT g, to_tsvector({BODY}) FROM generate_series(1, {options.rows}) g"
    yield "load documents", median_ms(session, [load])
    yield "index documents", median_ms(session, ["CREATE INDEX ON docs USING gin (words)"])
    session.query("VACUUM ANALYZE docs")
    for title, query in SEARCHES.items():
        ranked = f"SELECT id FROM docs WHERE words @@ '{query}' ORDER BY ts_rank(words, '{query}') DESC, id LIMIT "
        yield f"search {title}", median_ms(session, (f"{ranked}{n}" for n in range(5, 26)))


def vectors(session: Any, options: Any) -> float:
    session.query("CREATE EXTENSION vector")
    session.query("CREATE TABLE items (id int PRIMARY KEY, v vector(384));"
                  "CREATE TABLE centres AS SELECT c, array_agg(random())::vector AS v "
                  "FROM generate_series(0, 999) c, generate_series(1, 384) GROUP BY c")
    session.query(f"INSERT INTO items SELECT g, a.v + l2_normalize(b.v) FROM generate_series(1, {options.rows}) g "
                  "JOIN centres a ON a.c = g % 1000 JOIN centres b ON b.c = g / 1000 % 1000")
    targets = session.rows("SELECT v FROM centres LIMIT 7")
    return median_ms(session, (f"SELECT id FROM items ORDER BY v <-> '{row[0]}' LIMIT 10" for row in targets))


def bench(run: Any) -> Any:
    results = []
    with pairs.beside_postgres(run, 1, reads_only=True) as (sides, _):
        with sides[0].session() as ours, sides[1].session() as theirs:
            for part in (part for part in (text, partitions) if part.__name__ in run.options.parts):
                for (title, here), (_, peer) in zip(part(ours, run.options), part(theirs, run.options)):
                    results.append({"query": title, "ours ms": here, "postgresql ms": peer, "ratio": peer / here})
                    run.say(f"{title}: {here:.3f} / {peer:.3f} ms")
            if "vectors" in run.options.parts:
                run.say(f"the ten nearest vectors: {vectors(ours, run.options):.1f} ms")
    return suites.document(run, results)
