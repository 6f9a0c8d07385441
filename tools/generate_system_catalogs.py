#!/usr/bin/env python3
"""Writes the columns and the constant rows of the system catalogs from a PostgreSQL 15 server.

Usage: tools/generate_system_catalogs.py --port 5432 [--host 127.0.0.1] [--user postgres]

The output (src/sql/catalog/system_views/virtual_tables_{columns,constant}_*.cc) is checked in. Types that sql/types
does not know are replaced: domains by their base type, expression trees by text, arrays of such types by text[].
"""
import argparse
import pathlib
import re
import subprocess

from generate_sql_catalogue import (ANY_RANGE, ARRAYS, JSON, JSON_ARRAYS, PSEUDO_TYPES, RANGE_ARRAYS, RANGES, SCALAR_ARRAYS,
                                    SCALARS, DOCUMENTS, CURSORS)

SOURCES = pathlib.Path(__file__).resolve().parent.parent / "src" / "sql" / "catalog" / "system_views"
TYPES = (16, 17, 18, 19, 20, 21, 23, 24, 25, 26, 700, 701, 1042, 1043, 1082, 1083, 1114, 1184, 1186, 1700, 2205, 2206) + SCALARS
PROVIDED_TYPES = TYPES + JSON + JSON_ARRAYS + SCALAR_ARRAYS + (705, 2202, 2203, 2204, 2249, 2275, 2276, 2278, 2776, 2950, 4089, 4096, 4191) + ARRAYS + (
    RANGES + RANGE_ARRAYS + ANY_RANGE + PSEUDO_TYPES + DOCUMENTS)
# The internal views of information_schema.
LEFT_OUT = "^_pg_"
CLASSES = (f"(opcmethod <> 2742 and opcintype in {TYPES + JSON + ANY_RANGE + (2277, 2950, 3500)} "
           "or opcmethod = 2742 and opcname in ('array_ops', 'jsonb_ops', 'jsonb_path_ops', 'tsvector_ops') "
           "or opcmethod = 783 and opcname = 'tsvector_ops')")
# Of extensions, which number their rows anew in each database.
MORE = {"pg_opfamily": ["14471|2742|gin_trgm_ops|11|10", "14473|783|gist_trgm_ops|11|10"],
        "pg_opclass": ["14470|2742|gin_trgm_ops|11|10|14471|25|false|23",
                       "14472|783|gist_trgm_ops|11|10|14473|25|false|0"],
        "pg_language": ["13567|plpgsql|10|true|true|0|0|0|~"]}
CONSTANT = {  # relation: condition
    "pg_am": "true", "pg_language": "lanname <> 'plpgsql'", "pg_tablespace": "true",
    "pg_type": f"oid in {PROVIDED_TYPES + CURSORS}",
    "pg_opfamily": f"oid in (select opcfamily from pg_opclass where {CLASSES})",
    "pg_opclass": CLASSES,
    "pg_ts_config": "true", "pg_ts_dict": "true",
    "information_schema.character_sets": "true",
    "information_schema.sql_implementation_info": "implementation_info_name not like 'DBMS%'",
    "information_schema.sql_sizing": "true",
    "information_schema.sql_parts": "true",
}
# Functions that sql/binder makes something else of.
BY_NAME = ("array_agg", "generate_series", "generate_subscripts", "unnest", "string_to_table", "regexp_split_to_table",
           "regexp_matches", "pg_get_keywords", "pg_show_all_settings", "pg_timezone_names", "pg_timezone_abbrevs", "pg_cursor",
           "pg_prepared_statement", "pg_lock_status", "pg_options_to_table")
TRUTH = {"t": "true", "f": "false"}
HEADER = """// Written by {tool} from PostgreSQL 15: {what}.
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {{
namespace {{

constexpr {row} k{accessor}[] = {{
{rows}
}};

}}  // namespace

std::span<const {row}> {accessor}() {{ return k{accessor}; }}

}}  // namespace orrery::sql
"""


def query(args, sql):
    out = subprocess.run(
        ["psql", "-h", args.host, "-p", str(args.port), "-U", args.user, "-d", "postgres", "-XAt",
         "-F", "\t", "-c", sql], check=True, capture_output=True, text=True).stdout
    return [line.split("\t") for line in out.splitlines()]


def write(file, what, row, accessor, rows):
    (SOURCES / file).write_text(HEADER.format(tool="tools/generate_system_catalogs.py", what=what, row=row, accessor=accessor, rows="\n".join(rows)))


def wrap(text, indent="     "):
    """A string literal, cut after blanks and bars into lines of at most 100 columns."""
    lines, line = [], ""
    for piece in re.findall(r"[^ |]*[ |]?", text):
        if line and len(indent) + len(line) + len(piece) + 4 > 100:
            lines.append(line)
            line = ""
        line += piece
    lines.append(line)
    return "\n".join(f'{indent}"{l}"' for l in lines)


def columns(args):
    rows = query(args, f"""
        with base as (select oid, case when typtype = 'd' then typbasetype else oid end as b from pg_type)
        select n.nspname, c.oid, c.relname, c.relkind,
               string_agg(a.attname || ' ' || case when b.b in {TYPES + ARRAYS + SCALAR_ARRAYS} and t.typname <> 'anyarray' then t.typname
                          when t.typname ~ '^_' then '_text' else 'text' end || case when a.attnotnull then '!' else '' end, ', ' order by attnum)
        from pg_class c join pg_namespace n on n.oid = c.relnamespace join pg_attribute a on a.attrelid = c.oid
        join base b on b.oid = a.atttypid join pg_type t on t.oid = b.b
        where n.nspname in ('pg_catalog', 'information_schema') and relkind in ('r', 'v') and attnum > 0
              and relname !~ '{LEFT_OUT}'
        group by 1, 2, 3, 4 order by 1 desc, 3""")
    files = {"pg_1": [], "pg_2": [], "information": []}
    for schema, oid, name, kind, cols in rows:
        key = "information" if schema == "information_schema" else "pg_1" if name < "pg_prepared" else "pg_2"
        files[key].append(f"    {{{oid}, '{kind}', \"{name}\",\n{wrap(cols)}}},")
    write("virtual_tables_columns_pg_1.cc", "columns of pg_catalog, first half", "RelationSpec", "PgCatalogRelations1",
          files["pg_1"])
    write("virtual_tables_columns_pg_2.cc", "columns of pg_catalog, second half", "RelationSpec",
          "PgCatalogRelations2", files["pg_2"])
    write("virtual_tables_columns_information.cc", "columns of information_schema", "RelationSpec",
          "InformationSchemaRelations", files["information"])


def constant(args):
    out = []
    for relation, condition in CONSTANT.items():
        qualified = relation if "." in relation else "pg_catalog." + relation
        cols = query(args, f"""select string_agg(quote_ident(attname) || case
                when atttypid in (24, 2205, 2206) then '::oid' else '::text' end, ', ' order by attnum)
            from pg_attribute where attrelid = '{qualified}'::regclass and attnum > 0""")[0][0]
        rows = query(args, f"copy (select {cols} from {qualified} where {condition} "
                          f"order by length({cols.split(',')[0]}), 1) to stdout")
        quoted = ["|".join(r).replace('"', '\\"').replace("\\N", "~") for r in rows]
        quoted += MORE.get(relation, [])
        assert not any("\\" in q.replace('\\"', "") for q in quoted), relation
        body = "\n".join(wrap(q + ("\\n" if i + 1 < len(quoted) else "")) for i, q in enumerate(quoted))
        out.append(f"    {{\"{qualified}\",\n{body}}},")
    write("virtual_tables_constant_rows.cc", "rows that never change", "ConstantRows", "ConstantCatalogRows", out)


def support(args):
    """Functions that the rows of pg_type and pg_am refer to, and those that the binder knows by their names alone."""
    columns = ("typinput", "typoutput", "typreceive", "typsend", "typmodin", "typmodout", "typanalyze", "typsubscript")
    used = " union ".join(f"select {c}::oid from pg_type where {CONSTANT['pg_type']}" for c in columns)
    rows = query(args, f"""
        select p.oid, proname, proargtypes, prorettype, provolatile, prokind, proretset, proisstrict from pg_proc p
        where p.oid in ({used} union select amhandler::oid from pg_am)
            or proname ~ '^(enum|domain)_(in|out|recv|send)$'  -- of types that users make
            or (pronamespace = 11 and (prokind = 'w' or proname in {BY_NAME})
                and not proargtypes::oid[] && '{{3614,3615}}')  -- of text search
        order by 1""")
    write("virtual_tables_support_functions.cc", "functions of types and access methods", "SupportFunction",
          "SupportFunctions", [f"    {{{r[0]}, \"{r[1]}\", \"{r[2]}\", {r[3]}, '{r[4]}', '{r[5]}', {TRUTH[r[6]]}, {TRUTH[r[7]]}}},"
                               for r in rows])


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--host", default="127.0.0.1")
    parser.add_argument("--port", type=int, default=5432)
    parser.add_argument("--user", default="postgres")
    args = parser.parse_args()
    columns(args)
    constant(args)
    support(args)


if __name__ == "__main__":
    main()
