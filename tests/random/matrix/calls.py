"""The forms of a call that the binder resolves separately must follow the same rules: aggregates with and without OVER
on user-defined types and collations, and built-in functions beside routines of the same name."""

import itertools
from typing import Iterator

from . import Cell

SETUP = [
    "CREATE TYPE level AS ENUM ('low', 'high')",
    "CREATE TYPE graded AS (n int, l level)",
    "CREATE DOMAIN checked_level AS level",
    "CREATE TYPE span AS RANGE (subtype = float8)",
    "CREATE FUNCTION level_json(level) RETURNS json RETURN json_build_array($1::text)",
    "CREATE CAST (level AS json) WITH FUNCTION level_json",
    "CREATE AGGREGATE joined (text) (sfunc = textcat, stype = text)",
]
VALUES = {
    "enum": "'high'::level",
    "enums": "'{high,low}'::level[]",
    "composite": "'(1,low)'::graded",
    "domain": "'low'::checked_level",
    "range": "'[1,2)'::span",
    "collated": "'B' COLLATE \"en-x-icu\"",
}
AGGREGATES = ("array_agg(v)", "json_agg(v)", "jsonb_object_agg('k', v)", "count(v)")
# Each returns "B", which follows "a" only in the collation of its argument.
COLLATED = ("max(v){over}", "string_agg(v, ','){over}", "(array_agg(v){over})[1]", "joined(v){over}",
            "mode() WITHIN GROUP (ORDER BY v)", "percentile_disc(0) WITHIN GROUP (ORDER BY v)",
            "(percentile_disc('{{0}}'::float8[]) WITHIN GROUP (ORDER BY v))[1]")
OVER = {"plain": "", "window": " OVER ()"}
# A routine's signature, and calls that it fits as well as, worse than or better than a built-in function.
RIVALS = {
    "abs(int)": ("abs(-1)",),
    "generate_series(int, int)": ("generate_series(1, 2)",),
    "generate_series(numeric, numeric)": ("generate_series(1, 2)", "generate_series(1.5, 3)"),
    "generate_series(float8, float8)": ("generate_series(1, 2)", "generate_series(1::float8, 2)"),
    "generate_series(date, date, interval)": (
        "generate_series(date '2020-01-01', date '2020-01-02', '1 day')",
        "generate_series(timestamp '2020-01-01', timestamp '2020-01-02', '1 day')"),
    "generate_subscripts(anyarray, int)": ("generate_subscripts(ARRAY[5], 1)",),
    "unnest(anyarray)": ("unnest(ARRAY[5])", "unnest('{low}'::level[])"),
    "unnest(int[])": ("unnest(ARRAY[5])", "unnest(ARRAY['a'])"),
    "unnest(anyarray, anyarray)": ("unnest(ARRAY[5], ARRAY[6])",),
    "unnest(anymultirange)": ("unnest('{[1,2)}'::int4multirange)",),
    "string_to_table(text, text)": ("string_to_table('a b', ' ')",),
    "regexp_split_to_table(varchar, text)": ("regexp_split_to_table('a b'::text, ' ')",
                                             "regexp_split_to_table('a b'::varchar, ' ')"),
    "regexp_matches(text, text)": ("regexp_matches('a', '.')",),
    "array_agg(anynonarray)": ("array_agg(1)", "array_agg('low'::level)"),
    "row_number()": ("row_number() OVER ()",),
    "ntile(int8)": ("ntile(1) OVER ()", "ntile(1::int8)"),
    "lag(anyelement)": ("lag(1) OVER ()",),
    "nth_value(anyelement, int)": ("nth_value(1, 1) OVER ()",),
}
PATHS = {"system_first": "matrix", "system_last": "matrix, pg_catalog"}


def _with_view(query: str) -> list[str]:
    return [query, f"CREATE VIEW w AS {query}", "TABLE w"]


def cells() -> Iterator[Cell]:
    for (name, value), aggregate, (form, over) in itertools.product(VALUES.items(), AGGREGATES, OVER.items()):
        yield Cell(f"{aggregate.partition('(')[0]}/{name}/{form}", [
            f"CREATE TABLE t AS SELECT {value} AS v",
            *_with_view(f"SELECT a::text, pg_typeof(a)::text FROM (SELECT {aggregate}{over} AS a FROM t) s"),
        ])
    for (number, call), (form, over) in itertools.product(enumerate(COLLATED), OVER.items()):
        yield Cell(f"collation/{number}/{form}", [
            f"CREATE TABLE t AS SELECT {VALUES['collated']} AS v",
            *_with_view(f"SELECT {call.format(over=over)} > 'a' AS follows FROM t"),
        ])
    for (signature, calls), (order, path) in itertools.product(RIVALS.items(), PATHS.items()):
        yield Cell(f"rival/{signature.replace(' ', '')}/{order}", [
            f"CREATE FUNCTION {signature} RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN 'routine'; END$$",
            f"SET LOCAL search_path = {path}",
            *(f"SELECT {call}" for call in calls),
            *(f"SELECT * FROM {call} AS f" for call in calls if "OVER" not in call and "_agg" not in call),
        ])
