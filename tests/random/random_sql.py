#!/usr/bin/python3
"""Random SQL on two servers: the one under test, and a PostgreSQL 15 that knows the answers.

Manual: docs/tests/random_sql.md.
"""

import random
import re
import sys
import time
from typing import Sequence

import options as option
from compare import TIMEOUT, Answer, difference
from findings import Case, Findings
from grammar.blocks import KINDS, Block, World, random_blocks
from grammar.calls import CATALOG, Call, read_catalog
from grammar.later import LATER_KINDS
from grammar.schema import random_tables, setup
from pair import Pair, Statement

GROUP = 24  # blocks sent at once


def differences(findings: Findings, block: Block, pairs: Sequence[tuple[Answer, Answer]], case: Case) -> bool:
    """Reports the first difference of a block: what comes behind it would differ for its sake. True, too, where the
    difference is a known one or PostgreSQL took too long to tell."""
    failed: list[str] = []
    for statement, (ours, theirs) in zip(block.statements, pairs):
        if theirs.end or theirs.error.get("C") == TIMEOUT:
            return True
        kind = difference(statement.whole, ours, theirs, statement.ordered)
        if kind:
            if not findings.is_known(kind, statement, ours, theirs, failed):
                findings.add(kind, statement, ours, theirs, case)
            return True
        if ours.error:
            failed.append(statement.text)
    return False


def run_seed(pair: Pair, findings: Findings, calls: list[Call], seed: int, statements: int) -> None:
    rng = random.Random(seed)
    tables = random_tables(rng)
    kinds = LATER_KINDS if getattr(findings.chosen, "later", False) else KINDS
    blocks = random_blocks(rng, World(tables, calls), statements, kinds)
    if findings.chosen.without:
        blocks = [b for b in blocks if not any(re.search(findings.chosen.without, s.text) for s in b.statements)]
    before: list[str] = []  # what changed data since the tables were made
    forced = [f"SET orrery.plan_seed = {seed}"] if getattr(findings.chosen, "force_plans", False) else []
    if getattr(findings.chosen, "force_batches", False):
        forced.append(f"SET orrery.execution_seed = {seed}; SET orrery.result_cache = {seed % 5 == 0}")
    fresh = False
    at = 0
    while at < len(blocks) and not pair.over:
        prefix = [] if fresh else setup(tables) + forced
        if not fresh:
            before = list(forced)
            pair.clean([t.name for t in tables])
        group = blocks[at:at + GROUP]
        texts = prefix + [s.text for b in group for s in b.statements]
        if prefix and pair.splits:
            pairs = pair.run(prefix)
            if len(pairs) == len(prefix):
                pair.splits.make(pair.connections[0], [t.name for t in tables], rng)
                pairs += pair.run(texts[len(prefix):])
        else:
            pairs = pair.run(texts)
        if pairs and pairs[-1][0].end == "lost" and not pair.over:
            again = [] if prefix else setup(tables) + before
            pair.clean([t.name for t in tables])
            pairs = pair.run_each(again + texts)[len(again):]
            if not pairs or not pairs[-1][0].end:
                findings.write("00-crash", "crash that did not come again", seed, ";\n".join(again + texts) + ";\n")
        if not fresh:
            made = Block(tuple(Statement(s) for s in prefix))
            if differences(findings, made, pairs, Case(seed, [], [], made.statements)) and at == 0:
                return  # the tables are not the same: nothing that follows would be
            if len(pairs) < len(prefix):
                return
            pairs = pairs[len(prefix):]
        fresh = True
        for block in group:
            mine, pairs = pairs[: len(block.statements)], pairs[len(block.statements):]
            if not mine:
                fresh = False
                break
            reported = findings.made_small
            differs = differences(findings, block, mine, Case(seed, tables, list(before), block.statements))
            at += 1
            ended = len(mine) < len(block.statements) or any(one.end for both in mine for one in both)
            if ended or differs and block.changes or findings.made_small > reported:
                fresh = False
                break
            if block.changes:
                before += [s.text for s in block.statements]
    # Last, because EXPLAIN ANALYZE advances sequences.
    if fresh and not pair.over and (fault := pair.explain([s.text for b in blocks for s in b.statements])):
        findings.looks["EXPLAIN"] += 1
        findings.write("00-explain", "EXPLAIN", seed, ";\n".join([*setup(tables), *before, fault]))


def main() -> int:
    parser = option.parser(__doc__ or "", statements=100)
    parser.add_argument("--force-plans", action="store_true", help="choose plans at random, by each seed")
    parser.add_argument("--force-batches", action="store_true", help="force fragments, tiny batches and spilling")
    parser.add_argument("--later", action="store_true", help="the syntax of 16 and 17; --theirs names a PostgreSQL 17")
    chosen = parser.parse_args()
    with option.servers(chosen, "random_sql") as pair:
        findings = Findings(pair, chosen)
        calls = read_catalog(pair.ask(CATALOG))
        begin = said = time.monotonic()
        for seed in chosen.seeds:
            run_seed(pair, findings, calls, seed, chosen.statements)
            findings.seeds += 1
            if time.monotonic() - said > 10:
                said = time.monotonic()
                print(f"[{said - begin:5.0f} s] seed {seed}: {findings.summary()}", file=sys.stderr, flush=True)
            if pair.over or chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        return findings.finish(time.monotonic() - begin)


if __name__ == "__main__":
    sys.exit(main())
