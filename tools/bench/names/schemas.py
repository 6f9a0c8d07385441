"""Partitions, text search and vectors, with one client.

Statements by key run on a plain table and on one with many partitions. Debian's PostgreSQL has no pgvector, so
vectors are compared with conda-forge's, if micromamba is installed.
"""

# mypy: allow-untyped-calls

import os
import statistics
import time
from argparse import ArgumentParser
from pathlib import Path
from typing import Any, Iterable, Iterator

from driver import pairs
from driver.sides import Postgres
from driver.suites import timed

Figures = Iterator[tuple[str, float]]
BY_KEY = {"INSERT": "INSERT INTO {} VALUES ($1, 0)", "SELECT": "SELECT v FROM {} WHERE id = $1",
          "UPDATE": "UPDATE {} SET v = v + 1 WHERE id = $1", "DELETE": "DELETE FROM {} WHERE id = $1"}
# Twenty words of 50,000; the n-th is about n times as rare as the first.
BODY = ("(SELECT string_agg('w' || floor(50000 ^ ((hashint4(g * 20 + i) & 1048575) / 1048576::float8)), ' ') "
        "FROM generate_series(1, 20) i)")
SEARCHES = {"a rare word": "w9000", "a common word": "w100", "a rare and a common word": "w9000 & w2",
            "two common words": "w100 & w50", "either word": "w900 | w901", "a phrase": "w100 <-> w5",
            "a prefix": "w1234:*"}
FILTERS = (("all rows", ""), ("half of the rows", "WHERE kind < 8"), ("one row in 16", "WHERE kind = 3"))


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--parts", default="partitions,text,vectors,pgvector")
    parser.add_argument("--rows", type=int, default=100_000, help="documents and vectors (default 100000)")
    parser.add_argument("--partitions", type=int, default=1000)
    parser.add_argument("--targets", type=int, default=30, help="of each kind of vector search (default 30)")
    parser.add_argument("--unfiltered", action="store_true", help="only the vector searches of all rows")
    parser.add_argument("--max-memory", metavar="MIB", help="of our node")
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


def vectors(session: Any, options: Any, build_memory: str = "1GB") -> Iterator[str]:
    """1,000 clusters, whose points vary as much as their centres. The targets are further points."""
    session.query(f"CREATE EXTENSION vector; SET maintenance_work_mem = '{build_memory}'")
    session.query("CREATE TABLE items (id int PRIMARY KEY, kind int, v vector(384)); CREATE TABLE bases AS SELECT c, "
                  "array_agg(hashint4(c * 384 + i) / CASE WHEN c < 1000 THEN 2.1e9 ELSE 3.6e9::float8 END ORDER BY i)"
                  "::vector AS v FROM generate_series(0, 5095) c, generate_series(1, 384) i GROUP BY c; ANALYZE bases")
    points = ("SELECT g, hashint4(-g) & 15, c.v + n0.v + n1.v + n2.v FROM generate_series({}, {}) g "
              "JOIN bases c ON c.c = g % 1000 " +
              " ".join(f"JOIN bases n{i} ON n{i}.c = 1000 + (hashint4(3 * g + {i}) & 4095)" for i in range(3)))
    for first in range(0, options.rows, 10_000):
        session.query("INSERT INTO items " + points.format(first, min(first + 10_000, options.rows) - 1))
    session.query("VACUUM ANALYZE items")
    targets = [row[2] for row in session.rows(points.format(options.rows, options.rows + options.targets - 1))]
    searches = {title: [f"SELECT id FROM items {where} ORDER BY v <-> '{target}' LIMIT 10" for target in targets]
                for title, where in FILTERS[:1 if options.unfiltered else None]}
    exact = {query: timed(session, query) for queries in searches.values() for query in queries}
    for title, queries in searches.items():
        yield f"exact, {title}: {statistics.median(exact[query][0] for query in queries):.1f} ms"
    yield f"create hnsw: {median_ms(session, ['CREATE INDEX ON items USING hnsw (v vector_l2_ops)']):.0f} ms"
    for title, queries in searches.items():
        runs = {query: timed(session, query) for query in queries}
        found = sum(row in exact[query][1] for query in queries for row in runs[query][1])
        yield (f"indexed, {title}: {median_ms(session, queries):.2f} ms, recall {found / len(queries) / 10:.1%}; "
               f"for the first time {statistics.median(took for took, _ in runs.values()):.2f} ms")


def pgvector(run: Any) -> Iterator[str]:
    if "PGVECTOR_BIN" not in os.environ:
        return
    os.environ["ORRERY_POSTGRES_BIN"] = os.environ["PGVECTOR_BIN"]
    side = Postgres(run, 1, "pgvector")
    side.start()
    with side.session() as session:
        yield from vectors(session, run.options, "4GB")  # a graph of a million vectors must fit, or it takes hours
        yield session.value("SELECT extversion || ' on ' || version() FROM pg_extension WHERE extname = 'vector'")
    side.stop()


def bench(run: Any) -> Any:
    results, notes = [], ["Medians at the client. ratio: postgresql ms / ours ms."]
    with pairs.beside_postgres(run, 1, reads_only=True) as (sides, _):
        cluster = sides[0].cluster
        if run.options.max_memory:
            cluster.down()
            cluster.start(1, "--max-memory", run.options.max_memory)
            run.wait_until(lambda: cluster.readiness(1)[0], 60, "the node is ready again")
        with sides[0].session() as ours, sides[1].session() as theirs:
            for part in (part for part in (text, partitions) if part.__name__ in run.options.parts):
                for (title, here), (_, peer) in zip(part(ours, run.options), part(theirs, run.options)):
                    results.append({"query": title, "ours ms": here, "postgresql ms": peer, "ratio": peer / here})
                    run.say(f"{title}: {here:.3f} / {peer:.3f} ms")
            if "vectors" in run.options.parts:
                notes += [f"OrreryDB, {line}" for line in vectors(ours, run.options)]
                peak = Path(f"/proc/{cluster.nodes[1].pid}/status").read_text().split("VmHWM:")[1].split()[0]
                notes.append(f"OrreryDB, peak resident memory: {int(peak) >> 10} MiB")
    if "pgvector" in run.options.parts:
        notes += [f"pgvector, {line}" for line in pgvector(run)]
    return {"columns": ["query", "ours ms", "postgresql ms", "ratio"], "results": results, "notes": notes}
