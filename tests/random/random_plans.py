#!/usr/bin/python3
"""ORM-like queries that test the planner against PostgreSQL 15 (docs/tests/random_sql.md).

By default, each query must return PostgreSQL's rows under several plans forced by a seed, also under row security and
behind security barriers. With --reads, the chosen plan must not read far more rows than PostgreSQL's.
"""

import json
import random
import sys
import time

import client
import options as option
from compare import answer, values
from grammar import orm

PLANS = 4
READS_FACTOR, READS_MIN, CLIFFS_PART = 20, 1000, 0.01
CLIFFS_SAMPLE = 1000
METHODS = ("seqscan", "indexscan", "indexonlyscan", "nestloop", "hashjoin", "mergejoin", "sort", "hashagg")
VISIBLE = f"score IS DISTINCT FROM {orm.HIDDEN_SCORE}"
# The same rows are visible through policies and through barriers, some by a subquery that is costly to test first.
SECURITY = ["CREATE ROLE plan_reader", "CREATE SCHEMA barriers",
            f"CREATE TABLE hidden AS SELECT {orm.HIDDEN_SCORE} AS n"]
for number, name in enumerate(orm.TABLES):
    visible = VISIBLE if number % 2 else "NOT EXISTS (SELECT FROM hidden WHERE n = score)"
    SECURITY += [f"ALTER TABLE {name} ENABLE ROW LEVEL SECURITY", f"CREATE POLICY p ON {name} USING ({visible})",
                 f"CREATE VIEW barriers.{name} WITH (security_barrier) AS SELECT * FROM {name} WHERE {visible}"]
SECURITY += ["GRANT USAGE ON SCHEMA plans TO plan_reader", "GRANT SELECT ON ALL TABLES IN SCHEMA plans TO plan_reader"]
MODES = ("", "", "SET ROLE plan_reader", "SET search_path = barriers")
SESSION = ("RESET ROLE; RESET ALL; SET search_path = plans; SET max_parallel_workers_per_gather = 0;"
           " SET work_mem = '64MB'")


def require(pair, statements):
    for statement, both in zip(statements, pair.run(statements), strict=True):
        for one in both:
            if one.error or one.end:
                raise SystemExit(f"{statement}: {one.text()}")


def scanned(plan):
    """The rows that PostgreSQL's scans of tables have returned or filtered out."""
    counts = ("Actual Rows", "Rows Removed by Filter", "Rows Removed by Index Recheck")
    own = sum(plan.get(count, 0) for count in counts) * plan["Actual Loops"] if "Relation Name" in plan else 0
    return own + sum(map(scanned, plan.get("Plans", ())))


def compare_reads(pair, query):
    ((ours, theirs),) = pair.run([f"EXPLAIN (ANALYZE, VERBOSE, TIMING OFF, FORMAT JSON) {query}"])
    if not ours.rows or not theirs.rows:
        return "" if ours.rows else ours.text()
    our_plan, their_plan = (json.loads(values(one.rows[0])[0])[0]["Plan"] for one in (ours, theirs))
    read, expected = our_plan.get("Storage Rows Read", 0), scanned(their_plan)
    return f"{read} rows read, PostgreSQL {expected}" if read > max(READS_MIN, READS_FACTOR * expected) else ""


def compare_rows(pair, query, rng):
    settings = [f"SET LOCAL orrery.plan_seed = {rng.randint(1, 10**9)}; SET LOCAL enable_{rng.choice(METHODS)} ="
                f" {rng.choice(('on', 'off'))}" for _ in range(PLANS)]
    settings += [f"{plan}; SET LOCAL orrery.execution_seed = {rng.randint(1, 10**9)}"
                 for plan in (settings[0], "SET LOCAL enable_nestloop = off; SET LOCAL enable_mergejoin = off")]
    ((chosen, theirs),) = pair.run([query])
    if theirs.error or theirs.end:
        return f"PostgreSQL: {theirs.text()}"
    texts = [text for setting in settings for text in (f"BEGIN; {setting}", query, "ROLLBACK")]
    (replies,) = client.converse(pair.connections[:1], [client.query(text) for text in texts], 3 * pair.seconds)
    for setting, ours in zip(("the default plan", *settings), (chosen, *map(answer, replies[1::3]))):
        if ours.error or ours.end or ours.rows != theirs.rows:
            return f"{setting}\n{ours.text()}\nPostgreSQL:\n{theirs.text()}"
    return ""


def main():
    parser = option.parser(__doc__, statements=50)
    parser.add_argument("--reads", action="store_true", help="compare the numbers of rows read")
    parser.add_argument("--rows", type=int, help="of each large table (300, or 100,000 with --reads)")
    parser.add_argument("--loaded", action="store_true", help="use the tables of an earlier run")
    parser.set_defaults(timeout=60)
    chosen = parser.parse_args()
    rows = chosen.rows or (100_000 if chosen.reads else 300)
    count = findings = 0
    with option.servers(chosen, "random_plans") as pair:
        if not chosen.loaded:
            require(pair, ["DROP SCHEMA IF EXISTS plans, barriers CASCADE", "CREATE SCHEMA plans", SESSION,
                           *orm.setup(rows), *([] if chosen.reads else ["DROP ROLE IF EXISTS plan_reader", *SECURITY])])
        begin = time.monotonic()
        seeds = list(chosen.seeds)
        for seed in seeds:
            rng = random.Random(seed)
            mode = "" if chosen.reads else MODES[seed % len(MODES)]
            require(pair, [f"{SESSION}; {mode}"])
            queries = orm.Queries(rng, rows, probes=bool(mode))
            for query in [queries.query() for _ in range(chosen.statements)]:
                count += 1
                if finding := compare_reads(pair, query) if chosen.reads else compare_rows(pair, query, rng):
                    findings += 1
                    print(f"-- seed {seed} {mode}\n{query};\n{finding}\n", file=sys.stderr, flush=True)
                if count % 500 == 0:
                    print(f"seed {seed}: {count} queries, {findings} findings", file=sys.stderr, flush=True)
            if pair.over or chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
            # A single seed has too few queries to tell whether a finding is one in a hundred.
            if chosen.reads and len(chosen.seeds) == 1 and findings and count < CLIFFS_SAMPLE:
                seeds.append(seed + 1)
    summary = {"queries": count, "findings": findings}
    print(json.dumps(summary) if chosen.format == "json" else f"{count} queries, {findings} findings")
    return int(findings > (CLIFFS_PART * count if chosen.reads else 0))


if __name__ == "__main__":
    sys.exit(main())
