"""Every type in rows, arrays, domains, JSON and both wire formats."""

import itertools
from typing import Callable, Iterator

from harness.run import IS_LATER

from . import Binary, Cell

LITERALS = {
    "bool": "t", "int2": "-3", "int4": "4", "int8": "5", "float4": "1.5", "float8": "NaN", "numeric": "1.50",
    "money": "1.25", "oid": "7", "text": 'a "b', "varchar": "", "bpchar": "a ", "name": "n", '"char"': "c",
    "bytea": r"\x00ff", "bit": "1", "varbit": "101", "date": "2024-02-29", "time": "01:02:03",
    "timetz": "01:02:03+04", "timestamp": "2024-02-29 01:02", "timestamptz": "infinity", "interval": "1 mon 2 s",
    "uuid": "00000000-0000-0000-0000-00000000000a", "json": '{"a": 1}', "jsonb": "[1, null]", "jsonpath": "$.a",
    "xml": "<a/>", "inet": "10.0.0.1/8", "cidr": "10.0.0.0/8", "macaddr": "01:02:03:04:05:06",
    "macaddr8": "01:02:03:04:05:06:07:08", "point": "(1,2)", "line": "{1,2,3}", "lseg": "[(1,2),(3,4)]",
    "box": "(3,4),(1,2)", "path": "[(1,2),(3,4)]", "polygon": "((1,2),(3,4),(5,0))", "circle": "<(1,2),3>",
    "tsvector": "a:1 b", "tsquery": "a & b", "int4range": "[1,3)", "numrange": "empty", "tstzrange": "(,)",
    "pg_snapshot": "3:9:4", "txid_snapshot": "3:9:4",
    "int4multirange": "{[1,3)}", "pg_lsn": "1/2", "tid": "(1,2)", "xid": "3", "xid8": "3", "cid": "1",
    "regclass": "pg_class", "regtype": "integer", "regproc": "now", "regprocedure": "now()", "regrole": "pg_monitor",
    "regnamespace": "pg_catalog", "regconfig": "simple", "refcursor": "c", "aclitem": "=r/pg_monitor",
    "int4[]": "{1,NULL}", "shade": "dark", "duo": "(1,b)", "positive": "1", "void": "", "cstring": "c",
    "cube": "(1,2),(3,4)", "isbn": "0-393-04002-X", "ean13": "4006381333931", "hstore": "a=>b",
    "citext": "Ab", "ltree": "a.b", "lquery": "a.*", "ltxtquery": "a & b",
}
if IS_LATER:
    LITERALS.update({"halfvec": "[1.1,-2]", "vector": "[1,2]", "interval": "-infinity", "int8": "0x1_F"})
PSEUDO_TYPES = ["anyelement", "anyarray", "trigger", "internal", "record"]
VALUES = {
    **{name: f"'{text}'::{name}" for name, text in LITERALS.items()},
    **{name: f"NULL::{name}" for name in PSEUDO_TYPES},
    "record": "ROW(1, 'b'::text)",
}
DAMAGES: tuple[Callable[[bytes], bytes], ...] = (
    lambda value: b"",
    lambda value: value[:4],
    lambda value: value[:-1],
    lambda value: value[:-1] + b"\xff",
)
USES: dict[str, list[str | Binary]] = {
    "row": ["SELECT ROW({v}, 1)", "SELECT s, s IS NULL FROM (SELECT {v} AS x) s", "SELECT ROW(ROW({v}))"],
    "array": ["SELECT ARRAY[{v}, NULL]", "SELECT unnest(ARRAY[{v}])", "SELECT array_agg({v})"],
    "rows": ["SELECT array_agg(s) FROM (SELECT {v} AS x) s"],
    "json": ["SELECT to_jsonb(s), row_to_json(s) FROM (SELECT {v} AS x) s", "SELECT json_build_array({v})"],
    "domain": ["CREATE DOMAIN d AS {t}", "SELECT ROW({v}::d), ARRAY[{v}::d]"],
    "composite": ["CREATE TYPE c AS (x {t})", "CREATE TABLE w AS SELECT ROW({v})::c AS r", "SELECT (r).x FROM w"],
    "variable": ["DO $$DECLARE r record; BEGIN SELECT {v} AS x INTO r; PERFORM r::text; END$$"],
    "polymorphic": ["SELECT {v}::anyelement", "SELECT {v}::anycompatiblearray", "SELECT {v}::anyrange"],
    "binary": [Binary("SELECT {v}", "SELECT $1::{t}")],
    "binary_damaged": [Binary("SELECT {v}", "SELECT $1::{t} IS NULL", damage) for damage in DAMAGES],
    "binary_array": [Binary("SELECT ARRAY[{v}]", "SELECT $1::{t}[]")],
    "binary_row": ["CREATE TYPE c AS (x {t})", Binary("SELECT ROW({v})", "SELECT $1::c")],
}
SETUP = [
    "CREATE TYPE shade AS ENUM ('dark')",
    "CREATE TYPE duo AS (a int, b text)",
    "CREATE DOMAIN positive AS int CHECK (VALUE > 0)",
    *(f"CREATE EXTENSION {name}" for name in ("citext", "cube", "hstore", "isn", "ltree")),
]
if IS_LATER:
    SETUP.append("CREATE EXTENSION vector")
    USES["sql_json"] = ["SELECT JSON_ARRAY({v}), JSON_OBJECT('a': {v} RETURNING jsonb)", "SELECT JSON_SCALAR({v})",
                        "SELECT json_agg_strict({v}), jsonb_object_agg_unique('a', {v})"]
    USES["returning"] = ["SELECT JSON_VALUE(to_jsonb({v}::text), '$' RETURNING {t})"]
    USES["any_value"] = ["SELECT any_value({v})"]


def cells() -> Iterator[Cell]:
    for (name, value), (use, steps) in itertools.product(VALUES.items(), USES.items()):
        if use == "binary_damaged" and name in PSEUDO_TYPES:
            continue
        words = {"t": name, "v": value}
        yield Cell(f"{name}/{use}", [
            step.format(**words) if isinstance(step, str)
            else Binary(step.query.format(**words), step.echo.format(**words), step.damage)
            for step in steps
        ])
