#!/usr/bin/python3
"""Random work on partitions, inheritance, exclusion constraints, text search and schema_extras.py, on two servers.
A seed takes one subject, and ends with a dump in both directions and a backup.

Manual: docs/tests/random_sql.md.
"""

import sys
import time
from random import Random
from typing import Iterator

import options as option
import round_trips
from compare import difference
from pair import Pair
from schema_extras import collations, composite_keys, extensions, range_searches, ranges_and_objects, rules

CLEAN = ["ROLLBACK", "RESET ALL", "DROP SCHEMA IF EXISTS home1 CASCADE",
         "SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE oid < 4"]
SETUP = ["CREATE SCHEMA home1", "SET search_path = home1"]
OURS = "'home1'::regnamespace"
SHOWN = [
    "SELECT relname, relkind, relispartition, pg_get_expr(relpartbound, oid) FROM pg_class "
    f"WHERE relnamespace = {OURS}",
    "SELECT inhrelid::regclass, inhparent::regclass FROM pg_inherits",
    "SELECT conrelid::regclass, conname, conislocal, coninhcount, pg_get_constraintdef(oid) FROM pg_constraint "
    f"WHERE connamespace = {OURS}",
    "SELECT relname, attname, attislocal, attinhcount, attnotnull, atthasdef FROM pg_attribute JOIN pg_class c "
    f"ON c.oid = attrelid WHERE relnamespace = {OURS} AND relkind IN ('r', 'p') AND attnum > 0 AND NOT attisdropped",
]
WORDS = ["cats", "catalog", "rat", "running", "the", "of", "harbour", "ship", "ox", "42", "ship-rat", "winter"]
SYMBOLS = [*"--..//@_:+& ,~", "a", "bc", "com", "é", "e", "1", "23", "http://", "<b>", "&lt;"]


def number(rng: Random) -> str:
    return "NULL" if rng.random() < 0.05 else str(rng.randrange(12))


def condition(rng: Random) -> str:
    column, value = rng.choice("aab"), number(rng)
    if rng.random() < 0.3:
        return f"({condition(rng)} {rng.choice(['AND', 'OR', 'AND NOT'])} {condition(rng)})"
    operand = rng.choice([value, value, f"(SELECT {value}::int)", f"{value}::bigint", "4.5"])
    return rng.choice([f"{column} {op} {operand}" for op in ("=", "=", "<", "<=", ">", ">=", "<>")] +
                      [f"{column} IS NULL", f"{column} IN ({value}, {number(rng)})"])


def row_work(rng: Random, table: str, n: int) -> Iterator[str]:
    """Rows have different ids, so that no result depends on the order in which they are visited."""
    for i in range(3):
        yield f"INSERT INTO {table} (id, a, b) VALUES ({3 * n + i}, {number(rng)}, {number(rng)}) RETURNING *"
    only = rng.choice(["", "", "", "ONLY "])
    yield rng.choice([
        f"UPDATE {only}{table} SET {rng.choice('ab')} = {number(rng)} WHERE {condition(rng)} RETURNING *",
        f"UPDATE t SET a = b, b = a WHERE id = {rng.randrange(3 * n + 1)} RETURNING tableoid::regclass",
        f"DELETE FROM {only}{table} WHERE {condition(rng)} AND id % 3 = 0 RETURNING id",
        f"SELECT id FROM {table} WHERE {condition(rng)} FOR UPDATE",
        f"SELECT x.id, count(y.a) FROM t x LEFT JOIN {table} y ON x.b = y.a GROUP BY 1",
        f"MERGE INTO t USING (SELECT {n} AS k) s ON id = k WHEN MATCHED THEN UPDATE SET a = {number(rng)}",
    ])
    yield f"SELECT tableoid::regclass, * FROM t WHERE {condition(rng)}"


def alteration(rng: Random, table: str) -> str:
    column, check = rng.choice("cd"), rng.choice(["k1", "k2"])
    return f"ALTER TABLE {table} " + rng.choice([
        f"ADD {column} int DEFAULT 7", f"DROP {column}", "RENAME c TO d", f"ALTER {column} TYPE bigint",
        f"ALTER {column} SET DEFAULT 8", f"ALTER {column} SET NOT NULL", f"ALTER {column} DROP NOT NULL",
        f"ADD CONSTRAINT {check} CHECK (id >= 0)", f"DROP CONSTRAINT {check}",
    ])


def bound(rng: Random, key: str) -> str:
    low = rng.randrange(12)
    if key.startswith("HASH"):
        modulus = rng.choice([2, 4])
        return f"FOR VALUES WITH (MODULUS {modulus}, REMAINDER {low % modulus})"
    if rng.random() < 0.2:
        return "DEFAULT"
    if key.startswith("LIST"):
        return f"FOR VALUES IN ({low}, {number(rng)})"
    more = [f", {rng.choice(['3', '8', 'MINVALUE', 'MAXVALUE'])}" if "," in key else "" for _ in range(2)]
    return f"FOR VALUES FROM ({low}{more[0]}) TO ({low + rng.randrange(1, 5)}{more[1]})"


def partitions(rng: Random, steps: int) -> Iterator[str]:
    kinds = ["RANGE (a)", "RANGE (a, b)", "LIST (a)", "LIST (b)", "HASH (a)", "HASH (a, b)"]
    keys = {name: rng.choice(kinds) for name in ("t", "p0")}
    unique = rng.choice(["", ", UNIQUE (a, b, id)"])
    yield f"CREATE TABLE t (id int, a int, b int{unique}) PARTITION BY {keys['t']}"
    middle = bound(rng, keys["t"])
    is_default = middle == "DEFAULT"
    yield f"CREATE TABLE p0 PARTITION OF t {middle} PARTITION BY {keys['p0']}"
    for n in range(steps):
        parent, leaf = rng.choice(["t", "t", "p0"]), f"p{rng.randrange(1, 7)}"
        create = f"CREATE TABLE {leaf} PARTITION OF {parent} {bound(rng, keys[parent])}"
        yield create if n < 8 else rng.choice([
            create, f"CREATE TABLE {leaf} (b int, id int, a int)", f"DROP TABLE {leaf}", f"TRUNCATE {leaf}",
            *2 * [f"ALTER TABLE {parent} ATTACH PARTITION {leaf} {bound(rng, keys[parent])}", alteration(rng, "t")],
            f"ALTER TABLE {parent} DETACH PARTITION {leaf}", alteration(rng, leaf),
            f"CREATE INDEX i{n % 2} ON {parent} ({rng.choice('ab')})", f"DROP INDEX i{n % 2}",
        ])
        # PostgreSQL keeps stale constraints for the partitions of a default partition, until their catalog rows change.
        yield from (f"ALTER TABLE p{i} DISABLE ROW LEVEL SECURITY" for i in range(1, 7) if is_default)
        yield from row_work(rng, rng.choice(["t", parent, leaf]), n)
        yield rng.choice(SHOWN)


def inheritance(rng: Random, steps: int) -> Iterator[str]:
    yield "CREATE TABLE t (id int PRIMARY KEY, a int, b int)"
    for n in range(steps):
        child = f"p{rng.randrange(4)}"
        parent, other = rng.sample(["t", "t", "t", "p0", "p1"], 2)
        own = rng.choice(["", "c int DEFAULT 7", "b int", "p point DEFAULT '1,2', x xml DEFAULT '<a/>'"])
        yield rng.choice([
            *2 * [f"CREATE TABLE {child} ({own}) INHERITS ({parent})", alteration(rng, parent)],
            f"CREATE TABLE {child} () INHERITS ({parent}, {other})", alteration(rng, child),
            f"ALTER TABLE {child} {rng.choice(['', 'NO'])} INHERIT {parent}", f"DROP TABLE {child}",
        ])
        yield from row_work(rng, rng.choice([parent, child]), n)
        yield rng.choice(SHOWN)


def exclusions(rng: Random, steps: int) -> Iterator[str]:
    parts = rng.choice(["r WITH &&", "a WITH =, r WITH &&", "r WITH &&, a WITH =, b WITH <>", "a WITH =, r WITH -|-"])
    more = rng.choice(["", "WHERE (b > 3)"]) + rng.choice(["", "", " DEFERRABLE INITIALLY DEFERRED"])
    yield "CREATE EXTENSION btree_gist"
    yield f"CREATE TABLE t (id int PRIMARY KEY, a int, b int, r int4range, EXCLUDE USING gist ({parts}) {more})"
    for n in range(steps):
        spans = [f"int4range({low}, {low} + {number(rng)})" for low in rng.sample(range(60), 3)]
        rows = ", ".join(f"({2 * n + i}, {number(rng)} % 3, {number(rng)}, {spans[i]})" for i in range(2))
        yield f"INSERT INTO t VALUES {rows} {rng.choice(['', 'ON CONFLICT DO NOTHING'])}"
        yield f"UPDATE t SET {rng.choice([f'r = {spans[2]}', 'a = 1', 'b = 5'])} WHERE id = {rng.randrange(2 * n + 1)}"
        yield f"DELETE FROM t WHERE r && {spans[2]} AND a = {number(rng)} RETURNING id"


def search_query(rng: Random, depth: int) -> str:
    if depth == 0 or rng.random() < 0.2:
        return rng.choice(WORDS) + rng.choice([""] * 6 + [":*", ":A"])
    operator = rng.choice(["&", "&", "|", "|", "& !", "<->", "<2>", "<-> !"])
    return rng.choice(["({})", "({})", "{}", "!({})"]).format(
        f"{search_query(rng, depth - 1)} {operator} {search_query(rng, depth - 1)}")


def text_search(rng: Random, steps: int) -> Iterator[str]:
    yield ("CREATE TABLE t (id serial PRIMARY KEY, body text, v tsvector GENERATED ALWAYS AS "
           "(setweight(to_tsvector('english', left(body, 9)), 'A') || to_tsvector('english', body)) STORED)")
    yield f"CREATE INDEX ON t USING {rng.choice(['gin', 'gist'])} (v)"
    yield "SET enable_seqscan = off"
    for _ in range(steps):
        texts = [" ".join(rng.choices(WORDS, k=rng.randrange(size))) for size in (4, 9, 40)]
        query = f"to_tsquery('{search_query(rng, rng.randrange(4))}')"
        typed = "".join(rng.choice(WORDS) + rng.choice([" ", " ", " or ", " -", '"', ", "]) for _ in range(5))
        plain = f"to_tsquery('{rng.choice('&|').join(rng.sample(WORDS[:-2], 2))}')"
        yield f"INSERT INTO t (body) SELECT unnest(ARRAY{texts}) RETURNING v"
        yield f"SELECT {query}, websearch_to_tsquery('{typed}'), phraseto_tsquery('{typed}')"
        yield f"SELECT to_tsvector('{''.join(rng.choices(SYMBOLS, k=14))}')"
        yield f"SELECT id FROM t WHERE v @@ {query} ORDER BY id {rng.choice(['', 'DESC'])} LIMIT 50"
        yield f"SELECT id, ts_rank(v, {plain}), ts_rank_cd(v, {query}, {rng.randrange(64)}) FROM t WHERE id % 20 = 3"
        yield f"SELECT ts_headline('{texts[2]}', {plain}, 'MinWords=3, MaxWords=7, MaxFragments={rng.randrange(3)}')"


EXTRAS = [collations, extensions, ranges_and_objects, composite_keys, range_searches, rules]
SUBJECTS = [partitions, inheritance, exclusions, text_search, *EXTRAS]


def run_seed(pair: Pair, seed: int, steps: int) -> bool:
    """False after the first difference, which is printed. Errors are compared by their SQLSTATE."""
    subject = SUBJECTS[seed % len(SUBJECTS)]
    statements = [*SETUP, *subject(Random(seed), steps)]
    pair.run(CLEAN)
    history = []
    for statement in statements:
        ours, theirs = (answer._replace(notices=()) for answer in pair.run([statement])[0])
        if theirs.error and ours.error.get("C") == theirs.error["C"]:
            continue
        if difference(statement, ours, theirs, False):
            fault = f"{statement};\n-- ours:\n{ours.text()}\n-- PostgreSQL:\n{theirs.text()}\n"
            break
        if not statement.startswith("SELECT"):
            history.append(f"{statement};")
    else:
        fault = round_trips.dump_difference(*pair.urls)
        if not fault and subject in EXTRAS:
            fault = round_trips.data_difference(*pair.urls)
        if not fault and pair.cluster:
            with pair.cluster.session(1) as session:  # or a restored sequence continues after its reserved block
                session.query("SELECT setval(format('%I.%I', schemaname, sequencename), last_value) FROM pg_sequences")
            fault = round_trips.backup_difference(pair.cluster, f"backup{seed}")
    if fault:
        print(f"-- seed {seed}", *history, f"-- differs: {fault}", sep="\n", flush=True)
    return not fault


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=40).parse_args()
    failed = []
    with option.servers(chosen, "random_schemas") as pair:
        begin = time.monotonic()
        for count, seed in enumerate(chosen.seeds, 1):
            if not run_seed(pair, seed, chosen.statements):
                failed.append(seed)
            if chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        pair.run(CLEAN)
        print(f"{count} seeds, {pair.statements} statements; seeds with a difference: {failed or 'none'}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
