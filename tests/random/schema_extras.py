"""More subjects of random_schemas.py. Each yields statements."""

from random import Random
from typing import Iterator

LABELS = ["a", "b", "ab", "A", "a_b", "é"]


def collations(rng: Random, steps: int) -> Iterator[str]:
    """No result shows which of several equal strings represents them."""
    def word() -> str:
        return rng.choice(["'a'", "'A'", "'á'", "'ab'", "'aB'", "'Ab'", "'B'", "'b'", "''", "NULL"])

    def column(table: str = "") -> str:
        return table + rng.choice(["c", "c", "v", "p", "p COLLATE loose", 'c COLLATE "C"', "c || ''"])

    def test() -> str:
        return f"({column()}) " + rng.choice([
            *[f"{op} {word()}" for op in ("=", "=", "<>", "<", ">=", "IS DISTINCT FROM")], "= p", "IN (p, 'b')",
            f"{rng.choice(['', 'NOT'])} IN ({', '.join(word() for _ in range(rng.choice([2, 12])))})",
            f"= ANY (ARRAY[{word()}, 'B'])", f"IN (SELECT {rng.choice('cvp')} FROM t WHERE id % 7 = 0)"])

    yield "CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false)"
    yield "CREATE TABLE t (id int PRIMARY KEY, c text COLLATE loose, v varchar(5) COLLATE loose, p text)"
    yield f"CREATE TABLE u (c text COLLATE loose {rng.choice(['PRIMARY KEY', 'UNIQUE'])}, p text UNIQUE, n int)"
    yield f"CREATE VIEW w AS SELECT id FROM t WHERE {test()}"
    for n in range(steps):
        if n % 10 == 5:
            yield f"CREATE INDEX ON t (({column()})) {rng.choice(['', '', 'WHERE c = ' + word()])}"
        yield f"SET enable_{rng.choice(['seqscan', 'hashjoin', 'hashagg', 'nestloop'])} = {rng.choice(['on', 'off'])}"
        yield f"INSERT INTO t VALUES ({n}, {word()}, {word()}, {word()})"
        yield f"INSERT INTO u VALUES ({word()}, {word()}, {n}) ON CONFLICT (c) DO UPDATE SET c = excluded.c RETURNING *"
        yield f"UPDATE t SET c = {word()} WHERE {test()} AND id % 5 = 0 RETURNING id"
        yield f"SELECT id, c FROM t WHERE {test()} {rng.choice(['AND', 'OR', 'AND NOT'])} {test()}"
        yield f"SELECT min(id), count(DISTINCT {column()}) FROM t WHERE {test()} GROUP BY {column()}"
        yield (f"SELECT id, n FROM t {rng.choice(['', 'LEFT'])} JOIN u ON {column('t.')} = u.{rng.choice('cp')} "
               f"AND {rng.choice(['true', 'u.c = ' + word(), 't.p = ' + word()])}")
        yield rng.choice([
            f"SELECT id, rank() OVER (PARTITION BY {column()} ORDER BY {column()}) FROM t", "SELECT * FROM w",
            f"SELECT count(*) FROM (SELECT DISTINCT {column()} FROM {rng.choice('tu')}) s",
            f"SELECT count(*) FROM (SELECT DISTINCT ON ({column()}) id FROM t) s",
            f"SELECT count(*) FROM (SELECT c FROM t {rng.choice(['UNION', 'INTERSECT', 'EXCEPT ALL'])} "
            "SELECT p FROM u) s",
            f"SELECT id, (SELECT count(*) FROM t y WHERE {column('y.')} = t.{rng.choice('cp')}) FROM t",
            f"SELECT id FROM t WHERE NOT EXISTS (SELECT FROM u WHERE u.{rng.choice('cp')} = {column('t.')})",
            f"SELECT ARRAY(SELECT id FROM t WHERE {test()} ORDER BY {column()}, id LIMIT 5)"])


def boolean_query(rng: Random, words: list[str], depth: int = 3) -> str:
    if depth == 0 or rng.random() < 0.3:
        return rng.choice(["", "", "!"]) + rng.choice(words)
    operands = [boolean_query(rng, words, depth - 1) for _ in range(2)]
    return rng.choice(["{}", "({})", "!({})"]).format(rng.choice([" & ", " | "]).join(operands))


def extensions(rng: Random, steps: int) -> Iterator[str]:
    patterns = [label + flags for label in LABELS for flags in ("", "", "*", "@", "%", "*@%")]

    def path() -> str:
        return f"'{'.'.join(rng.choices(LABELS, k=rng.randrange(5)))}'::ltree"

    def level() -> str:
        words = rng.choice(["", "", "!"]) + "|".join(rng.sample(patterns, rng.randrange(1, 3)))
        return rng.choice(["*", words]) + rng.choice(["", "", "", "{2}", "{,1}", "{1,}", "{1,2}", "{,}"])

    def integers() -> str:
        return f"ARRAY{rng.choices(range(6), k=rng.randrange(5))}::int[]"

    for name in "ltree", "intarray", "tsm_system_rows":
        yield f"CREATE EXTENSION {name}"
    yield "CREATE TABLE t (id int PRIMARY KEY, p ltree CHECK (NOT p ~ 'b.b.*'), a int[], q lquery DEFAULT 'a.*')"
    yield "CREATE INDEX ON t USING gist (p)"
    yield "CREATE INDEX ON t USING gin (a gin__int_ops)"
    yield "CREATE VIEW w AS SELECT nlevel(p), a @@ '1|2' AS m, p @ 'a' AS x FROM t TABLESAMPLE system_rows (5)"
    for n in range(steps):
        i, j = rng.randrange(-4, 5), rng.randrange(-4, 5)
        query = ".".join(level() for _ in range(rng.randrange(1, 4)))
        yield f"INSERT INTO t VALUES ({n}, {path()}, {integers()})"
        yield f"SELECT id, x::text, p ~ x FROM t, CAST('{query}' AS lquery) x"
        yield f"SELECT id, x::text, p @ x FROM t, CAST('{boolean_query(rng, patterns)}' AS ltxtquery) x"
        yield f"SELECT id, x::text, a @@ x FROM t, CAST('{boolean_query(rng, list('012345'))}' AS query_int) x"
        yield (f"SELECT lca(p, {path()})::text, index(p, {path()}, {i}) FROM t "
               f"WHERE p {rng.choice(['<@', '@>', '<'])} {path()}")
        yield f"SELECT {rng.choice(['subpath', 'subltree'])}({path()}, {i}, {j})::text, count(*) FROM w"
        yield (f"SELECT subarray(a, {i}, {j}), uniq(a), a {rng.choice('+-|&')} {integers()}, a {rng.choice('+-|#')} 2 "
               f"FROM t WHERE a {rng.choice(['@>', '<@', '&&'])} {integers()}")


def ranges_and_objects(rng: Random, steps: int) -> Iterator[str]:
    subtype, form = rng.choice([("float8", "{}.5"), ("time", "{}:00"), ("text", "a {}"), ("inet", "10.0.0.{}")])

    def span() -> str:
        low, high = (f"'{form.format(n)}'" if n else "NULL" for n in sorted(rng.choices(range(10), k=2)))
        return f"span({low}, {high}, '{rng.choice('[(')}{rng.choice('])')}')"

    yield f"CREATE TYPE span AS RANGE (subtype = {subtype}{', subtype_diff = float8mi' * (subtype == 'float8')})"
    yield f"CREATE TABLE t (id int PRIMARY KEY, r span UNIQUE DEFAULT {span()}, m span_multirange)"
    for n in range(steps):
        yield f"INSERT INTO t VALUES ({n}, {span()}, span_multirange({span()}, {span()}))"
        yield f"SELECT r, m - multirange(r) FROM t WHERE r {rng.choice(['&&', '@>', '<', '=', '-|-', '<<'])} {span()}"
        yield f"SELECT {span()} {rng.choice('+-*')} {span()}, range_agg(r) FROM t WHERE id % 9 = {n % 9}"
        target, offset = rng.randrange(1, 4), rng.randrange(5) * 2048 + rng.choice([0, 1, 700, 2047])
        data = f"repeat('{n % 10}', {rng.choice([0, 1, 2048, 5000])})::bytea"
        yield "SELECT " + rng.choice([
            *2 * [f"lo_from_bytea({target}, {data})", f"lo_put({target}, {offset}, {data})"], f"lo_unlink({target})",
            f"lo_truncate(lo_open({target}, 131072), {offset})",
            f"lo_lseek(lo_open({target}, 131072), -{offset}, 2), lowrite(0, {data}), md5(loread(0, 3000)), lo_tell(0)"])
        yield f"SELECT oid, md5(lo_get(oid)), md5(lo_get(oid, {offset}, 2500)) FROM pg_largeobject_metadata"
    yield "GRANT SELECT ON LARGE OBJECT 1 TO PUBLIC"


def composite_keys(rng: Random, steps: int) -> Iterator[str]:
    """A typed table with such keys, and a GIN index of several columns that uses a text search configuration."""
    def array() -> str:
        return "'{" + ",".join(rng.choices(["1", "2", "3", "NULL"], k=rng.randrange(4))) + "}'::int[]"

    def row() -> str:
        return f"ROW({rng.choice(['1', '1.0', '2', 'NULL'])}, {rng.choice([array(), 'NULL'])})::inner_part"

    def test() -> str:
        order = rng.choice(["=", "=", "<", ">="])
        return rng.choice([f"a {order} {array()}", f"c {order} {row()}", f"many {order} ARRAY[{row()}]",
                           f"a {rng.choice(['@>', '&&'])} {array()}", f"c IS {rng.choice(['', 'NOT'])} NULL",
                           f"to_tsvector('plain', body) @@ to_tsquery('plain', '{rng.choice(['e', 'ab & !é', 'b'])}')"])

    yield "CREATE EXTENSION unaccent"
    yield "CREATE TEXT SEARCH CONFIGURATION plain (COPY = simple)"
    yield "ALTER TEXT SEARCH CONFIGURATION plain ALTER MAPPING FOR word WITH unaccent, simple"
    yield "CREATE TYPE inner_part AS (n numeric, a int[])"
    yield "CREATE TYPE whole AS (id int, a int[], c inner_part, many inner_part[], body text)"
    yield f"CREATE TABLE t OF whole (PRIMARY KEY ({rng.choice(['a, c', 'c, a', 'many'])}), UNIQUE (many, a))"
    yield f"CREATE INDEX ON t (c {rng.choice(['', 'DESC'])})"
    yield "CREATE INDEX ON t USING gin (a, to_tsvector('plain', body))"
    yield "SET enable_seqscan = off"
    for n in range(steps):
        body = " ".join(rng.sample(LABELS, 2))
        yield f"INSERT INTO t VALUES ({n}, {array()}, {row()}, ARRAY[{row()}, {row()}], '{body}')"
        yield f"UPDATE t SET {rng.choice([f'a = {array()}', f'c = {row()}'])} WHERE id = {rng.randrange(n + 1)}"
        yield f"SELECT t::text FROM t WHERE {test()} ORDER BY {rng.choice(['a', 'c', 'c DESC', 'many'])}, id LIMIT 5"
        yield f"SELECT id FROM t WHERE {test()} {rng.choice(['AND', 'OR'])} {test()}"
        yield f"SELECT count(*) FROM t JOIN t u USING ({rng.choice(['a', 'c', 'many'])})"


def range_searches(rng: Random, steps: int) -> Iterator[str]:
    """Searches of GiST indexes, with ranges of very different lengths."""
    kind, form = rng.choice([("int8", "({})::int8"), ("num", "({} / 8.0)"), ("date", "(date '2000-01-01' + {})"),
                             ("ts", "(timestamp '2000-01-01' + {} * interval '1 hour')")])

    def point() -> int:
        return rng.choice([-1, 1]) * rng.randrange(8 ** rng.randrange(6))

    def span() -> str:
        low = point()
        bounds = ["NULL" if rng.random() < 0.1 else form.format(n) for n in (low, low + abs(point()))]
        return f"{kind}range({', '.join(bounds)}, '{rng.choice('[(')}{rng.choice('])')}')"

    def spans() -> str:
        return f"{kind}multirange({span()}, {span()})"

    def path(items: list[str]) -> str:
        return "'" + ".".join(rng.choices(items, k=rng.randrange(4))) + "'"

    yield "CREATE EXTENSION ltree"
    yield f"CREATE TABLE t (id int PRIMARY KEY, r {kind}range, m {kind}multirange, p ltree) PARTITION BY HASH (id)"
    yield from (f"CREATE TABLE t{i} PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER {i})" for i in range(2))
    yield from (f"CREATE INDEX ON t USING gist ({column})" for column in "rmp")
    yield "SET enable_seqscan = off"
    for n in range(steps):
        yield f"INSERT INTO t VALUES ({n}, {span()}, {spans()}, {path(LABELS)})"
        yield f"UPDATE t SET r = {span()} WHERE r && {span()} AND id % 9 = {n % 9}"
        for column in "rm":
            test, value = f"{column} {rng.choice(['&&', '@>', '<@'])}", rng.choice([span, spans])()
            # PostgreSQL's index misses a multirange that spans a gap of the other, although its table scan finds it.
            if test != "m <@" or "multirange" not in value:
                yield f"SELECT id FROM t WHERE {test} {value}"
            yield f"SELECT id FROM t WHERE {column} @> {form.format(point())}"
        yield f"SELECT id FROM t WHERE p {rng.choice(['<@', '@>'])} {path(LABELS)}"
        yield f"SELECT id FROM t WHERE p ~ {path([*LABELS, '*', '*', 'a*', 'a@', '!b', 'a|b'])}"


def rules(rng: Random, steps: int) -> Iterator[str]:
    """An UPDATE in a rule assigns a constant, because any of several matching rows could otherwise supply the value."""
    for table in "xyz":
        yield f"CREATE TABLE {table} (a int, b int DEFAULT 3)"
    yield "CREATE VIEW w AS SELECT a, b FROM x WHERE a < 4"
    for _ in range(steps):
        on, to = sorted(rng.sample("wxyz", 2))
        event, k = rng.choice(["INSERT", "UPDATE", "DELETE"]), rng.randrange(6)
        row = {"INSERT": "new", "DELETE": "old"}.get(event) or rng.choice(["old", "new"])
        commands = rng.sample([
            f"INSERT INTO {to} VALUES ({row}.b, {row}.a)", f"INSERT INTO {to} (a) SELECT {row}.a WHERE {row}.b > {k}",
            f"UPDATE {to} SET b = {k} WHERE {to}.a = {row}.a", f"DELETE FROM {to} WHERE {to}.b = {row}.a",
        ], rng.randrange(3))
        where, name = rng.choice(["", f"WHERE {row}.a < {k}"]), f"r{rng.randrange(3)}"
        if (event, on) == ("UPDATE", "x"):  # through the view, PostgreSQL negates the condition with NEW for OLD
            where = where.replace("old.", "new.")
        yield rng.choice([
            *3 * [f"CREATE OR REPLACE RULE {name} AS ON {event} TO {on} {where} "
                  f"DO {rng.choice(['ALSO', 'ALSO', 'INSTEAD'])} ({'; '.join(commands)})"],
            f"DROP RULE {name} ON {on}", f"ALTER TABLE {on} {rng.choice(['ENABLE', 'DISABLE'])} RULE {name}"])
        yield f"INSERT INTO {rng.choice('wxy')} VALUES ({k}, DEFAULT), ({rng.randrange(6)}, {rng.randrange(6)})"
        yield f"UPDATE {rng.choice('wxy')} SET a = b, b = a WHERE b = {rng.randrange(6)}"
        yield f"DELETE FROM {rng.choice('wxy')} WHERE a = {rng.randrange(6)}"
        yield " UNION ALL ".join(f"SELECT '{table}', a, b, count(*) FROM {table} GROUP BY a, b" for table in "xyz")
