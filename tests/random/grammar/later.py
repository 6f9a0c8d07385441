"""Blocks in the syntax of PostgreSQL 16 and 17, and of SQL/XML. random_sql.py --later compares them with a 17."""

import random
from typing import Sequence

from pair import Statement

from .blocks import Block, Kind, World
from .expressions import Leaf, Scope
from .queries import Queries
from .schema import Table
from .types import TYPES, constant, quote

_STEPS = (".a", ".b", ".ab", ".*", "[0]", "[*]", "[last]", "[0 to 1]", " ? (@ > 1)", " ? (@.a == 1)", ".**")
_METHODS = (
    *("bigint", "boolean", "date", "decimal", "integer", "number", "string", "time", "time_tz", "timestamp"),
    *("timestamp_tz", "type", "size", "double", "abs"),
)
_DOCUMENTS = (
    *TYPES["jsonb"].values,
    '{"a": "2024-02-29", "b": "12:34:56.789"}',
    '["2024-02-29 12:30:00", "2024-02-29 12:30:00+02", "12:00:00+01"]',
    '{"a": [1.5, "2", "yes", 1e10], "b": {"a": [[1], [2, 3]]}}',
    '[{"a": [1, 2], "b": [3]}, {"a": [], "b": ["x", null]}]',
)
_RETURNED = ("text", "int4", "int8", "numeric", "bool", "date", "jsonb", "json", "varchar(3)", "int4[]", "float8")
_INTERVALS = ("infinity", "-infinity", *TYPES["interval"].values)


def _maybe(rng: random.Random, *clauses: str) -> str:
    return " " + rng.choice(clauses) if rng.random() < 0.45 else ""


def _columns(table: Table, alias: str) -> Scope:
    return Scope([Leaf(f"{alias}.{c.name}", c.type) for c in table.columns])


def _path(rng: random.Random) -> str:
    steps = "".join(rng.choice(_STEPS) for _ in range(rng.randrange(3)))
    # After .** PostgreSQL forgets the error that a method has raised for the first level.
    method = f".{rng.choice(_METHODS)}()" if rng.random() < 0.3 and ".**" not in steps else ""
    return quote(f"{rng.choice(('', '', 'strict '))}${steps}{method}")


def _behaviors(rng: random.Random, choices: Sequence[str]) -> str:
    return "".join(_maybe(rng, *(f"{choice} ON {event}" for choice in choices)) for event in ("EMPTY", "ERROR"))


def _query_clauses(rng: random.Random, raises: Sequence[str]) -> str:
    shape = _maybe(rng, "WITH WRAPPER", "WITH CONDITIONAL WRAPPER", "WITHOUT WRAPPER", "OMIT QUOTES", "KEEP QUOTES")
    return shape + _behaviors(rng, ("NULL", "EMPTY ARRAY", "EMPTY OBJECT", *raises))


def _json_query(rng: random.Random, document: str, raises: Sequence[str]) -> str:
    """`raises` is ("ERROR",) only for a single row: otherwise the plan chooses which error comes first."""
    returning = _maybe(rng, *(f"RETURNING {name}" for name in _RETURNED))
    # Once it has returned NULL as json or jsonb, JSON_VALUE of PostgreSQL 17 does so for all later rows.
    scalar = returning if raises or "json" not in returning else ""
    on_error = _maybe(rng, *(f"{word} ON ERROR" for word in ("TRUE", "FALSE", "UNKNOWN", *raises)))
    return rng.choice(
        (
            f"JSON_EXISTS({document}, {_path(rng)}{on_error})",
            f"JSON_VALUE({document}, {_path(rng)}{scalar}{_behaviors(rng, ('NULL', *raises))})",
            f"JSON_QUERY({document}, {_path(rng)}{returning}{_query_clauses(rng, raises)})",
        )
    )


def _json_constructor(rng: random.Random, scope: Scope) -> str:
    values = [rng.choice(scope.leaves).text for _ in range(rng.randrange(1, 4))]
    nulls = _maybe(rng, "NULL ON NULL", "ABSENT ON NULL")
    returning = _maybe(rng, "RETURNING jsonb", "RETURNING text", "RETURNING json", "RETURNING bytea")
    pairs = ", ".join(f"'{rng.choice('abc')}' {rng.choice((':', 'VALUE'))} {value}" for value in values)
    return rng.choice(
        (
            f"JSON_OBJECT({pairs}{nulls}{returning})",
            f"JSON_ARRAY({', '.join(values)}{nulls}{returning})",
            f"JSON_ARRAY(JSON_OBJECT({pairs}), {values[0]}{nulls}{returning})",
            f"JSON_SCALAR({values[0]})",
            f"JSON_SERIALIZE(JSON(JSON_ARRAY({values[0]} RETURNING text)))",
        )
    )


def _xml_constructor(rng: random.Random, scope: Scope) -> str:
    plain = [leaf.text for leaf in scope.leaves if "infinity" not in TYPES[leaf.type].ends] or ["1"]
    first, second = rng.choice(plain), rng.choice(plain)
    return rng.choice(
        (
            f"XMLELEMENT(NAME e, XMLATTRIBUTES({first} AS a), {second})",
            f'XMLFOREST({first} AS a, {second} AS "b c")',
            f"XMLCONCAT(XMLELEMENT(NAME e, {first}), XMLFOREST({second} AS f))",
        )
    )


def _through_view(rng: random.Random, query: str) -> Block:
    if rng.random() < 0.7:
        return Block((Statement(query),))
    texts = (f"CREATE VIEW w AS {query}", "SELECT * FROM w", "SELECT pg_get_viewdef('w')", "DROP VIEW IF EXISTS w")
    return Block(tuple(Statement(text) for text in texts))


def json_of_constant(rng: random.Random, _: World) -> Block:
    document = constant("jsonb", rng.choice(_DOCUMENTS))
    if rng.random() < 0.25:
        return Block((Statement(f"SELECT jsonb_path_query_tz({document}, {_path(rng)})"),))
    return Block((Statement(f"SELECT {_json_query(rng, document, ('ERROR',))}"),))


def constructed(rng: random.Random, world: World) -> Block:
    table = rng.choice(world.tables)
    scope = _columns(table, "t")
    # For a NULL document, PostgreSQL 17 repeats the ON EMPTY or ON ERROR result of the previous row.
    document = f"coalesce(to_jsonb({rng.choice(scope.leaves).text}), 'null')"
    item = rng.choice((_json_constructor(rng, scope), _xml_constructor(rng, scope), _json_query(rng, document, ())))
    return Block((Statement(f"SELECT {item} AS c FROM {table.name} AS t"),))


def json_aggregate(rng: random.Random, world: World) -> Block:
    table = rng.choice(world.tables)
    value = rng.choice(table.columns).name
    nulls = _maybe(rng, "NULL ON NULL", "ABSENT ON NULL")
    order = f'{value}::text COLLATE "C"'
    array = f"JSON_ARRAYAGG({value} ORDER BY {order}{nulls}{_maybe(rng, 'RETURNING jsonb', 'RETURNING text')})"
    pairs = f"JSON_OBJECTAGG(coalesce({value}::text, 'no value'): {value}{nulls} RETURNING jsonb)"
    kind, rule = rng.choice(("json", "jsonb")), rng.choice(("strict", "unique", "unique_strict"))
    strict = f"{kind}_agg_strict({value} ORDER BY {order})"
    keyed = f"{kind}_object_agg_{rule}(coalesce({value}::text, 'no value'), {value} ORDER BY {order})"
    return Block((Statement(f"SELECT {rng.choice((array, pairs, strict, keyed))} FROM {table.name}"),))


def later_scalar(rng: random.Random, _: World) -> Block:
    digits = "".join(rng.choices("0011789_f", k=rng.randrange(1, 12)))
    number = quote(rng.choice(("", "", "-", " +")) + rng.choice(("", "", "0x", "0o", "0B", "1.", "1e")) + digits)
    kind = rng.choice(("timestamp", "timestamptz"))
    first, second = (constant(kind, rng.choice((*TYPES[kind].values, "+infinity", "-infinity"))) for _ in range(2))
    document = quote(rng.choice((*_DOCUMENTS, '{"a": 1, "a": 2}', "[1,", "")))
    text = quote(rng.choice(TYPES[rng.choice(sorted(TYPES))].values or ("",)))
    items = (
        f"{number}::{rng.choice(('int2', 'int4', 'int8', 'numeric'))}",
        f"{rng.randrange(10**12):_}, {rng.randrange(2**66):#_x}, {rng.randrange(2**33):#o}, {rng.randrange(99):#b}",
        f"{constant('numeric', rng.choice(TYPES['numeric'].values))} ^ {rng.randrange(-30, 30)}",
        f"{first} - {second}, age({first}, {second}), {first} AT LOCAL",
        f"{document} IS JSON{_maybe(rng, 'SCALAR', 'ARRAY', 'OBJECT')}{_maybe(rng, 'WITH UNIQUE KEYS')}",
        f"pg_input_is_valid({text}, '{rng.choice(_RETURNED)}')",
    )
    return Block((Statement(f"SELECT * FROM (SELECT {rng.choice(items)})"),))


def _table_columns(rng: random.Random, names: list[str], depth: int, behaviors: Sequence[str]) -> str:
    columns = []
    for _ in range(rng.randrange(1, 4)):
        names.append(f"c{len(names)}")
        name, kind, path = names[-1], rng.choice(_RETURNED), f"PATH {_path(rng)}"
        if depth > 0 and rng.random() < 0.35:
            columns.append(f"NESTED {path} COLUMNS ({_table_columns(rng, names, depth - 1, behaviors)})")
            continue
        forms = (
            f"{kind} {path}{_behaviors(rng, behaviors)}",
            f"{kind} {path}",
            f"{rng.choice(('bool', 'int4', 'text'))} EXISTS {path}",
            f"{rng.choice(('text FORMAT JSON', 'jsonb'))} {path}{_query_clauses(rng, ())}",
        )
        columns.append(f"{name} {'FOR ORDINALITY' if not columns and rng.random() < 0.3 else rng.choice(forms)}")
    return ", ".join(columns)


def json_table(rng: random.Random, _: World) -> Block:
    document = constant("jsonb", rng.choice(_DOCUMENTS))
    rows = rng.choice(("'$'", "'$[*]'", _path(rng)))
    on_error = _maybe(rng, "ERROR ON ERROR", "EMPTY ON ERROR")
    # Either the rows or the columns may fail: which error comes first is not defined.
    columns = _table_columns(rng, [], 2, ("NULL",) if on_error else ("NULL", "ERROR"))
    # With two items in FROM, the definitions of all releases qualify the columns.
    table = f"JSON_TABLE({document}, {rows} COLUMNS ({columns}){on_error})"
    return _through_view(rng, f"SELECT j.* FROM {table} AS j, generate_series(1, 1) AS g (n)")


def infinite_interval(rng: random.Random, _: World) -> Block:
    first, second = (constant("interval", rng.choice(_INTERVALS)) for _ in range(2))
    kind = rng.choice(("timestamp", "timestamptz", "date", "time"))
    moment = constant(kind, rng.choice((*TYPES[kind].values, *TYPES[kind].ends)))
    factor = constant("float8", rng.choice(("0", "2", "-0.5", "NaN", "Infinity", "-Infinity")))
    sign, field = rng.choice("+-"), rng.choice(("epoch", "year", "month", "day", "hour", "second"))
    items = (
        f"{first} {sign} {second}",
        f"{moment} {sign} {first}",
        f"{first} {rng.choice('*/')} {factor}",
        f"-{first}, {first} < {second}, isfinite({first}), justify_interval({first}), date_trunc('day', {first})",
        f"extract({field} FROM {first}), to_jsonb({first})",
        f"sum(i), avg(i), max(i) FROM (VALUES ({first}), ({second})) AS v (i)",
    )
    return Block((Statement(f"SELECT {rng.choice(items)}"),))


def merge_by_source(rng: random.Random, world: World) -> Block:
    """The target is a table of its own, or a view of it. At most one row of the source meets each row."""
    queries, table = Queries(rng, world.tables), rng.choice(world.tables)
    column = rng.choice(table.columns)
    target, source = (Scope([Leaf(f"{name}.k", "int4"), Leaf(f"{name}.v", column.type)]) for name in "ts")
    both = Scope([*target.leaves, *source.leaves])
    numbered = f'SELECT row_number() OVER (ORDER BY {column.name}::text COLLATE "C")::int4 AS k, {column.name} AS v'
    kinds = (
        ("MATCHED", both, ("UPDATE SET v = s.v, n = n + 1", "DELETE", "DO NOTHING")),
        ("NOT MATCHED BY SOURCE", target, ("UPDATE SET n = -t.k", "DELETE", "DO NOTHING")),
        (rng.choice(("NOT MATCHED", "NOT MATCHED BY TARGET")), source, ("INSERT VALUES (s.k, s.v)", "DO NOTHING")),
    )
    actions = "".join(
        f" WHEN {when}{_maybe(rng, 'AND ' + queries.expressions.scalar(scope, 'bool', 1))} THEN {rng.choice(then)}"
        for when, scope, then in rng.choices(kinds, k=rng.randrange(1, 5))
    )
    merge = (
        f"MERGE INTO {rng.choice(('d', 'd', 'w'))} AS t USING (SELECT k + {rng.randrange(4)} AS k, v FROM d) AS s"
        f" ON t.k = s.k{_maybe(rng, 'AND s.k % 3 > 0', 'AND t.k % 2 = 0', 'AND false')}{actions}"
    )
    returning = f"{merge} RETURNING merge_action(), {rng.choice(('*', 't.*', 's.k, t.n'))}"
    texts = (
        "BEGIN",
        f"CREATE TABLE d AS {numbered}, 0 AS n FROM {table.name}",
        f"CREATE VIEW w AS SELECT * FROM d WHERE k % {rng.randrange(2, 5)} > 0",
        rng.choice((merge, returning, f"WITH m AS ({returning}) SELECT count(*) FROM m")),
        "SELECT * FROM d",
        "ROLLBACK",
    )
    return Block(tuple(Statement(text) for text in texts))


def set_expression(rng: random.Random, world: World) -> Block:
    table = rng.choice(world.tables)
    expressions = ("k * 2", "k % 3", "NULL", "JSON_VALUE(j, '$.a' RETURNING int4)", "jsonb_typeof(j)", "g", "random()")
    texts = (
        "BEGIN",
        "CREATE TABLE d (k int4, j jsonb, g int4 GENERATED ALWAYS AS (k) STORED)",
        f"INSERT INTO d SELECT n, JSON_OBJECT('a': -n RETURNING jsonb) FROM generate_series(1, {len(table.rows)}) AS n",
        rng.choice(("CREATE INDEX ON d (g)", "CREATE INDEX ON d ((g + 1)) WHERE g > 0", "ALTER TABLE d ADD m int4")),
        f"ALTER TABLE d ALTER {rng.choice('gggk')} SET EXPRESSION AS ({rng.choice(expressions)})",
        "UPDATE d SET k = k + 1 WHERE k % 2 = 0",
        "SELECT * FROM d WHERE g > 0 OR g < -1",
        "ROLLBACK",
    )
    return Block(tuple(Statement(text) for text in texts))


LATER_KINDS: list[tuple[int, Kind]] = [
    (30, json_of_constant),
    (20, constructed),
    (5, json_aggregate),
    (15, json_table),
    (10, infinite_interval),
    (15, later_scalar),
    (8, merge_by_source),
    (2, set_expression),
]
