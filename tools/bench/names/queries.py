"""Everyday queries over 170,000 rows, on OrreryDB and PostgreSQL 15 in turn. Each is fast only with the right plan.

Data changes come last and are committed. The statements are in tools/bench/queries/everyday.sql.
"""

# mypy: allow-untyped-calls

from argparse import ArgumentParser
from typing import Any

from driver import pairs, suites


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--only", default="", metavar="REGEX", help="the queries whose names match")
    parser.add_argument("--runs", type=int, default=5, help="of each query on each server (default 5)")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.set_defaults(pairs=0, noise=False)


def bench(run: Any) -> Any:
    suite = suites.Suite("everyday")
    with pairs.beside_postgres(run, run.options.nodes, reads_only=True) as (sides, _):
        with sides[0].session() as ours, sides[1].session() as theirs:
            for side, session in zip(sides, (ours, theirs)):
                run.say(f"{side.name}: loading")
                for statement in ("SET timezone = 'UTC'", *suite.setup()):
                    session.query(statement)
                pairs.settle(side)
            return suites.document(run, suites.measure(run, suite, {"ours": ours, "postgresql": theirs}))
