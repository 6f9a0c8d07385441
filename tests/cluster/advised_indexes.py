#!/usr/bin/python3
"""The everyday queries of ./dev bench queries without secondary indexes: after the advice is applied, they take at most
twice the time, or 100 ms more, than with the hand-made indexes. Then a million distinct statements take little
memory."""

import re
import time

from harness import processes, servers
from harness.run import ROOT, check, check_time, main


def measure(session, queries):
    def once(query):
        start = time.monotonic()
        session.query(query)
        return 1000 * (time.monotonic() - start)

    return sum(min(once(query) for _ in range(3)) for query in queries)


def follow_advice(run, session):
    text = (ROOT / "tools/bench/queries/everyday.sql").read_text()
    setup = text.partition("-- query:")[0].strip().split(";\n")
    indexes = [statement for statement in setup if statement.startswith("CREATE INDEX")]
    queries = re.findall(r"^-- query: \d+ .*\n(SELECT[^;]*)", text, re.M)
    for statement in setup:
        if statement not in indexes:
            session.query(statement)
    without = measure(session, queries)
    advice = session.rows("SELECT statement, undo FROM orrery.advice WHERE kind = 'missing index'")
    for statement, _ in advice:
        run.say(statement)
        session.query(statement)
    advised = measure(session, queries)
    for statement in [undo for _, undo in advice] + indexes:
        session.query(statement)
    by_hand = measure(session, queries)
    run.say(f"{len(queries)} queries: {without:.0f} ms without indexes, {advised:.0f} ms with {len(advice)} advised, "
            f"{by_hand:.0f} ms with {len(indexes)} made by hand")
    check(0 < len(advice) <= 2 * len(indexes), "the number of indexes is implausible")
    check_time(advised <= max(2 * by_hand, by_hand + 100), "the advised indexes do not suffice")


def flood(run, session, pid):
    sizes = []
    for first in range(0, run.options.statements, 100):
        session.query(";".join(f"SELECT 1 AS c{n}" for n in range(first, first + 100)))
        sizes.append(processes.resident_bytes(pid) >> 20)
    run.say(f"{sizes[0]} MiB at first, {sizes[len(sizes) // 10]} after a tenth, {sizes[-1]} after all")
    check(sizes[-1] - sizes[len(sizes) // 10] < 32, "memory keeps growing")


def test(run):
    cluster = servers.make(run, 1)
    cluster.up()
    follow_advice(run, cluster.session(1, 300))
    cluster.down()
    # The memory that the queries have freed would hide the growth of the first statements.
    fresh = servers.make(run, 1, "fresh")
    fresh.up()
    flood(run, fresh.session(1, 300), fresh.nodes[1].pid)


def add_options(parser):
    parser.add_argument("--statements", type=int, default=1_000_000)


if __name__ == "__main__":
    main(test, "advised_indexes", deadline=600, add_options=add_options)
