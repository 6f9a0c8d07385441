"""The rate and the latency that one role retains while another role runs long statements on the same node.

Each round starts a new node, and runs pgbench's tpcb-like first on the idle node and then under the other role's load.
"""
# mypy: allow-untyped-calls

import argparse
import collections
import contextlib
import dataclasses
import statistics
from typing import Any, Iterator

from harness import pgbench
from harness.run import check

from driver import command, large_data

CLIENTS = 4
OTHER_CLIENTS = 32
WINDOW_SECONDS = 5
ROWS = "SELECT i, repeat('x', 100) FROM generate_series(1, 20000) i"
# The hidden row IDs of concurrent `inserts` interleave, while each of the `keyed-inserts` fills a separate span.
LOADS = {"reports": "SELECT count(DISTINCT md5(body || id)) FROM facts",
         "inserts": f"INSERT INTO events {ROWS}",
         "narrow-inserts": "INSERT INTO numbers SELECT generate_series(1, 20000)",
         "keyed-inserts": f"\\set batch random(1, 1000000000000)\nINSERT INTO batches SELECT :batch, * FROM ({ROWS}) r"}
SCHEMA = """
    CREATE TABLE facts (id int PRIMARY KEY, body text);
    CREATE TABLE numbers (n int);
    CREATE TABLE events (n int, body text);
    CREATE TABLE batches (batch bigint, n int, body text, PRIMARY KEY (batch, n));
    INSERT INTO facts SELECT i, repeat('x', 100) FROM generate_series(1, 100000) i"""


@dataclasses.dataclass
class Measurement:
    rate: float
    worst_rate: float  # of any WINDOW_SECONDS
    p99_ms: float


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--loads", type=command.names(list(LOADS)), default=list(LOADS),
                        help=f"of the other role (default {','.join(LOADS)})")
    parser.add_argument("--weights", type=command.numbers, default=[1, 10],
                        help="of pgbench's role, as multiples of the other role's (default 1,10)")
    parser.add_argument("--seconds", type=int, default=20, help="under load; a quarter as many idle (default 20)")
    parser.add_argument("--rounds", type=int, default=3, help="of each load and weight (default 3)")
    parser.add_argument("--scale", type=int, default=4, help="of pgbench (default 4)")


def prepare(run: Any, side: Any, weight: int) -> None:
    with side.session() as session:
        session.query("CREATE USER app; CREATE USER other; GRANT CREATE ON SCHEMA public TO app, other")
        session.query(f"ALTER ROLE app SET orrery.weight = {100 * weight}")
        run.command(pgbench.words(side.port, "-U", "app", "-i", "-q", "-s", run.options.scale), 600)
        session.query("SET ROLE other")
        session.query(SCHEMA)
        session.query("RESET ROLE; ANALYZE")


def measure(run: Any, side: Any, seconds: int) -> Measurement:
    report = pgbench.bench(side.port, "-U", "app", "-n", "-M", "prepared", "-c", CLIENTS, "-T", seconds, "-l",
                           "--log-prefix", run.folder / "app-log", timeout=seconds + 120)
    check(report.clean, f"pgbench fails: {report.errors[:500]}")
    (log,) = run.folder.glob("app-log*")
    lines = [line.split() for line in log.read_text(encoding="ascii").splitlines()]
    log.unlink()
    ends = [int(words[4]) + int(words[5]) / 1e6 for words in lines]
    start = ends[0] - int(lines[0][2]) / 1e6
    counts = collections.Counter(int(end - start) for end in ends)
    run.say("transactions in each second: " + " ".join(str(counts[second]) for second in range(seconds)))
    width = min(WINDOW_SECONDS, seconds)
    worst = min(sum(counts[first + i] for i in range(width)) for first in range(seconds - width + 1))
    latencies = sorted(int(words[2]) for words in lines)
    return Measurement(report.tps, worst / width, latencies[len(latencies) * 99 // 100] / 1000)


@contextlib.contextmanager
def other_role(run: Any, side: Any, load: str) -> Iterator[None]:
    script = large_data.script(run, load, LOADS[load])
    process = pgbench.start(side.port, "-U", "other", "-n", "-f", script, "-c", OTHER_CLIENTS, "-T", 86400)
    try:
        with side.session() as session:
            connections = "SELECT connections FROM orrery.team_usage WHERE name = 'other'"
            run.wait_until(lambda: int(session.value(connections)) >= OTHER_CLIENTS, 60, "the other role connects")
        yield
    finally:
        process.kill()
        errors = process.communicate()[1]
    check(not errors, f"the other role's statements fail: {errors[:500]}")


def statements_of_other_role(side: Any) -> int:
    with side.session() as session:
        return int(session.value("SELECT coalesce(sum(calls), 0) FROM pg_stat_statements "
                                 "WHERE userid = 'other'::regrole"))


def run_round(run: Any, name: str, load: str, weight: int) -> dict[str, float]:
    seconds = run.options.seconds
    side = large_data.with_options(run, 1, name=name)
    side.start()
    prepare(run, side, weight)
    idle = measure(run, side, max(1, seconds // 4))
    with other_role(run, side, load):
        before = statements_of_other_role(side)
        loaded = measure(run, side, seconds)
        statements = statements_of_other_role(side) - before
    side.cluster.kill_all()  # a clean stop would wait for the other role's statements
    return {"idle tps": idle.rate, "ratio": loaded.rate / idle.rate, "worst ratio": loaded.worst_rate / idle.rate,
            "p99 ms": loaded.p99_ms, "p99 ratio": loaded.p99_ms / idle.p99_ms, "other role/s": statements / seconds}


def bench(run: Any) -> Any:
    options = run.options
    results = []
    for load in options.loads:
        for weight in options.weights:
            rounds = [run_round(run, f"{load}-{weight}-{number}", load, weight) for number in range(options.rounds)]
            ratios = [one["ratio"] for one in rounds]
            medians = {key: statistics.median(one[key] for one in rounds) for key in rounds[0]}
            spread = f"{min(ratios):.2f}–{max(ratios):.2f}"
            results.append({"load": load, "weight": weight, **medians, "spread": spread})
    return {"columns": list(results[0]), "results": results,
            "notes": [f"Medians of {options.rounds} rounds. ratio: pgbench's rate under load / on the idle node; "
                      f"worst ratio: of the slowest {WINDOW_SECONDS} s; spread: of the rounds' ratios."]}
