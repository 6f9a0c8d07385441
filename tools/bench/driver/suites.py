"""Suites of queries (tools/bench/queries), timed on several engines whose rows must agree.

A suite is an SQL file: the statements that create the data, then each query after a line `-- query: NAME`. The data is
the same on every engine, because these macros expand to integer arithmetic:

SCALED(n)         n times the scale
SERIES(n)         the rows g = 0 … n - 1, inserted in portions
ANY(g, salt, n)   a pseudo-random number below n; SKEWED prefers small numbers
ONE(g, salt, a b) one of the words
"""

# mypy: allow-untyped-calls

import csv
import math
import pathlib
import re
import statistics
import subprocess
import time
from typing import Any, Iterator, Optional, Protocol, Sequence

from harness.run import check

Rows = list[Sequence[Optional[str]]]
PORTION = 200_000
PRIME = 2_147_483_647


def _any(seed: str, salt: int, bound: str) -> str:
    linear = f"(({seed})::bigint * {1_000_003 + 15_485_863 * salt} + {salt}) % {PRIME}"
    return f"(({linear}) * ({linear}) % {PRIME} % {bound})::int"


def _expand(match: "re.Match[str]") -> str:
    macro, seed, salt, last = match[1], match[2], int(match[3]), match[4]
    if macro == "ONE":
        return f"(ARRAY{last.split()})[1 + {_any(seed, salt, str(len(last.split())))}]"
    if macro == "SKEWED":
        factors = " * ".join(_any(seed, salt + 40 * i, "1000") for i in (1, 2))
        return f"({_any(seed, salt, last)}::bigint * {factors} / 1000000)::int"
    return _any(seed, salt, last)


class Suite:
    def __init__(self, name: str, scale: float = 1) -> None:
        text = (pathlib.Path(__file__).parents[1] / "queries" / f"{name}.sql").read_text(encoding="utf-8")
        text = re.sub(r"SCALED\((\d+)\)", lambda m: str(round(int(m[1]) * scale)), text)
        text = re.sub(r"\b(ANY|SKEWED|ONE)\(([^,()]+), (\d+), ([^()]+)\)", _expand, text)
        self._setup, *rest = re.split(r"^-- query: (.*)\n", text, flags=re.M)
        self.queries = {title: sql.strip().rstrip(";") for title, sql in zip(rest[::2], rest[1::2])}

    def chosen(self, run: Any) -> dict[str, str]:
        """The queries that --only selects; those that change rows come last."""
        ordered = sorted(self.queries.items(), key=lambda query: _is_change(query[1]))
        return {title: sql for title, sql in ordered if re.search(run.options.only, title)}

    def setup(self) -> Iterator[str]:
        for statement in filter(str.strip, self._setup.split(";\n")):
            series = re.search(r"SERIES\((\d+)\)", statement)
            if not series:
                yield statement
                continue
            for first in range(0, int(series[1]), PORTION):
                last = min(first + PORTION, int(series[1])) - 1
                yield statement.replace(series[0], f"generate_series({first}, {last}) AS series (g)")


class Engine(Protocol):
    def rows(self, sql: str) -> Rows: ...


class DuckDb:
    """An in-memory database in DuckDB's command-line client. It ends when its input is closed."""

    def __init__(self, program: str) -> None:
        self.process = subprocess.Popen([program, "-batch", "-bail", "-csv", "-noheader", "-nullvalue", "NULL"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.rows("SET autoinstall_known_extensions = false; SET integer_division = true")
        self.rows("CREATE TYPE jsonb AS json")

    def rows(self, sql: str) -> Rows:
        assert self.process.stdin and self.process.stdout
        if re.match(r"\s*(CREATE INDEX|VACUUM)", sql):
            return []
        print(f"{sql};\nSELECT 'end of rows';", file=self.process.stdin, flush=True)
        found: Rows = []
        for row in csv.reader(self.process.stdout):
            if row == ["end of rows"]:
                return found
            found.append([None if value == "NULL" else value for value in row])
        raise OSError(f"DuckDB failed on: {sql}")


def same_rows(first: Rows, second: Rows) -> bool:
    """In any order. DuckDB computes averages in floating point, so numbers may differ in their last digits."""
    def value(text: Optional[str]) -> tuple[str, float]:
        return ("", float(text)) if text and re.fullmatch(r"-?\d+(\.\d+)?", text) else (repr(text), 0)

    left, right = ([v for row in sorted([value(v) for v in row] for row in rows) for v in row]
                   for rows in (first, second))
    return len(left) == len(right) and all(
        a[0] == b[0] and math.isclose(a[1], b[1], rel_tol=1e-12) for a, b in zip(left, right))


def timed(engine: Engine, sql: str) -> tuple[float, Rows]:
    begin = time.monotonic()
    rows = engine.rows(sql)
    return 1000 * (time.monotonic() - begin), rows


def _is_change(sql: str) -> bool:
    return sql.startswith(("UPDATE", "DELETE"))


def measure(run: Any, suite: Suite, engines: dict[str, Engine],
            single: Optional[dict[str, dict[str, tuple[float, Rows]]]] = None) -> list[dict[str, Any]]:
    """One result for each chosen query. The first engine is ours, and the second its peer.
    `single` has the outcomes of other runs of ours, by their kind and the query's title."""
    results = []
    for title, sql in suite.chosen(run).items():
        times: dict[str, list[float]] = {name: [] for name in engines}
        for _ in range(run.options.runs):
            answers = {name: timed(engine, sql) for name, engine in engines.items()}
            for name, (took, rows) in answers.items():
                times[name].append(took)
                check(same_rows(answers["ours"][1], rows), f"{title}: {name} returns other rows")
        medians = {f"{name} ms": statistics.median(taken) for name, taken in times.items()}
        ours, peer, *_others = medians.values()
        results.append({"query": title, **medians, "ratio": peer / ours})
        for kind, outcomes in (single or {}).items():
            took, rows = outcomes[title]
            check(same_rows(answers["ours"][1], rows), f"{title}: a {kind} run returns other rows")
            results[-1] |= {f"{kind} ms": took, f"{kind} ratio": peer / took}
        run.say(f"{title}: {ours:.2f} / {peer:.2f} ms")
    return results


def document(run: Any, results: list[dict[str, Any]]) -> dict[str, Any]:
    check(results, "no query matches --only")
    columns = list(results[0])
    mean = {column: statistics.geometric_mean(result[column] for result in results) for column in columns[1:]}
    note = f"Medians of {run.options.runs} runs at the client. ratio: {columns[2]} / ours ms. All rows agree."
    return {"columns": columns, "results": [*results, {"query": "geometric mean"} | mean], "notes": [note]}
