"""Large, deep and repetitive arguments and statements, for bounded_calls.py."""

from typing import Any, Iterator


def listed(item: str, count: int, separator: str = ",") -> str:
    return f"(SELECT string_agg({item}, '{separator}') FROM generate_series(1, {count}) i)"


def nested(opening: str, middle: str, closing: str, depth: int) -> str:
    return f"repeat('{opening}', {depth}) || '{middle}' || repeat('{closing}', {depth})"


# By type and shape: the first argument of that type, and the later ones. They nearly match, so searches are slow.
TEXT = {"repetitive": ("repeat('a', 400000)", "repeat('a', 200000) || 'b'"),
        "disjoint": ("repeat('a ', 150000)", "repeat('b', 200000) || 'a '"),
        "pattern": ("repeat('a', 400000)", "'%' || repeat('a', 200000) || 'b'"),
        "deep": (nested("(", "a", ")", 100000),),
        "large": ("repeat('a,', 10000000)", "',' || ''")}
JSON = {"repetitive": ("'[' || repeat('1,', 50000) || '2]'", "'[' || repeat('2,', 50000) || '2]'"),
        "deep": ("repeat('[', 900) || repeat('1,', 50000) || '1' || repeat(']', 900)",),
        "large": ("'[' || repeat('1,', 2000000) || '1]'",)}
ARRAY = {"repetitive": ("array_fill(1, ARRAY[60000]) || 2", "array_fill(2, ARRAY[60000])"),
         "disjoint": ("ARRAY(SELECT generate_series(1, 60000))", "ARRAY(SELECT generate_series(70000, 130000))"),
         "large": ("array_fill(1, ARRAY[2000000])",)}
BITS = {"repetitive": ("repeat('0', 400000)", "repeat('0', 200000) || '1'")}
SHAPES: dict[str, dict[str, Any]] = {
    "text": TEXT, "citext": TEXT, "bytea": TEXT, "bpchar": TEXT, "varchar": TEXT, "json": JSON, "jsonb": JSON,
    "integer[]": ARRAY, "text[]": ARRAY, "real[]": ARRAY, "double precision[]": ARRAY, "numeric[]": ARRAY,
    "ltree[]": {"repetitive": ("array_fill('a'::text, ARRAY[30000])",)},
    "lquery[]": {"repetitive": ("array_fill('b'::text, ARRAY[30000])",)},
    "varbit": BITS,
    "numeric": {"repetitive": ("repeat('7', 60000)", "repeat('31', 20000) || '.7'"),
                "deep": ("'1.' || repeat('0', 16000) || '1'",)},
    "xml": {"repetitive": ("'<a>' || repeat('<b>x</b>', 30000) || '</a>'",), "deep": (nested("<a>", "", "</a>", 250),)},
    "jsonpath": {"repetitive": ("'$[*] ? (@ > $[*])'",), "deep": ("'$.**.**.**.** ? (@ == 3)'",)},
    "tsvector": {"repetitive": (listed("'a' || i || ':' || i", 16000, " "),)},
    "tsquery": {"repetitive": (listed("'a' || i || ':*'", 900, "&"),), "deep": (listed("'a:*'", 900, "<->"),)},
    "hstore": {"repetitive": (listed("i || '=>1'", 30000),)},
    "ltree": {"repetitive": ("repeat('a.', 60000) || 'a'", "repeat('a.', 30000) || 'b'")},
    "lquery": {"repetitive": ("repeat('*.a.', 400) || 'b'",)},
    "ltxtquery": {"repetitive": ("repeat('b|', 900) || 'b'",)},
    "query_int": {"repetitive": ("repeat('0|', 900) || '0'",)},
    "vector": {"repetitive": ("array_fill(1, ARRAY[16000])",)},
    "int4multirange": {"repetitive": tuple(f"SELECT range_agg(int4range(4 * i + {n}, 4 * i + {n + 1})) "
                                           "FROM generate_series(1, 30000) i" for n in (0, 2))},
    "path": {"repetitive": (listed("i || ',1'", 30000),)},
    "polygon": {"repetitive": (listed("i || ',1'", 30000),)},
}
CHOSEN_TYPES = {'"any"': "text", "anyarray": "integer[]", "anycompatiblearray": "integer[]", "anyelement": "integer",
                "anycompatible": "integer", "anynonarray": "text", "anymultirange": "int4multirange",
                "anyrange": "int4range", "bit": "varbit", "bit varying": "varbit", "character": "bpchar",
                "character varying": "varchar"}
NUMBERS = {"integer": ("200000000", "1"), "bigint": ("9000000000000000000", "32000")}
PLAIN = {"regconfig": "english", "regdictionary": "english_stem", "int4range": "[1,9]", "interval": "1 us",
         "date": "epoch", "timestamp with time zone": "epoch", "timestamp without time zone": "epoch", "name": "UTF8",
         '"char"': "A"}
INPUTS = ["repeat('1', 300000)", nested("(", "1", ")", 100000), nested("{", "1", "}", 100000),
          nested("[", "1", "]", 100000), "repeat('a.', 150000)"]


def argument_lists(declared: list[str], with_large: bool) -> Iterator[tuple[str, list[str]]]:
    """The name of each shape that applies to these types, with an expression for each argument."""
    types = [CHOSEN_TYPES.get(name, name) for name in declared]
    shapes = dict.fromkeys(shape for name in types for shape in SHAPES.get(name, ()) if with_large or shape != "large")
    for number, shape in enumerate(shapes or ["huge", "small"]):
        values = []
        for position, name in enumerate(types):
            if name in SHAPES:
                choices = SHAPES[name].get(shape, SHAPES[name]["repetitive"])
                values.append(f"({choices[-1 if name in types[:position] else 0]})::{name}")
            else:
                values.append(f"'{NUMBERS[name][number % 2] if name in NUMBERS else PLAIN.get(name, 1)}'::{name}")
        yield shape, values


def xpath(path: str, document: str) -> str:
    return f"SELECT xpath('{path}', ({document})::xml) IS NULL"


WIDE_ROW = ("SELECT " + ", ".join(f"x AS c{i}" for i in range(300)) +
            " FROM (SELECT repeat('x', 5000000 + i) x FROM generate_series(1, 1) i OFFSET 0) s")
QUOTED_ROW = "SELECT " + "ROW(" * 14 + "repeat('\"', 100000 + i)" + ")" * 14 + " FROM generate_series(1, 1) i"
LONG_KEY = "repeat(repeat('a,', 1000), 20000)"
SEARCHES = {"a point lookup": "DELETE FROM sought WHERE a = {}",
            "an index lookup": "DELETE FROM sought WHERE b = {}",
            "a range": "DELETE FROM sought WHERE a > {}",
            "a list": "DELETE FROM sought WHERE a = ANY (ARRAY[{}, 'b'])",
            "a foreign key": "INSERT INTO sought VALUES ('a', 'b', {})"}
GIN = "CREATE INDEX ON keyed USING gin (b)"
REPEATED_VALUES = (
    ("many indexes", "CREATE INDEX ON keyed (b);" * 32, "repeat('a', 3000000)"),
    ("many indexes of a column", "CREATE INDEX ON keyed (c);" * 32, "'a', NULL, repeat('a', 3000000)"),
    ("many included columns", "CREATE INDEX ON keyed (b) INCLUDE (c);" * 32, "'a', NULL, repeat('a', 15000000)"),
    ("an inverted index", GIN, "repeat('a', 1000000), ARRAY(SELECT generate_series(1, 2000))"),
    ("many inverted keys", GIN, "repeat('a', 2000), ARRAY(SELECT generate_series(1, 500000))"))
MANY_NUMBERS = "ARRAY(SELECT generate_series(1, 300000))"
MANY_ROWS = "INSERT INTO keyed SELECT i, repeat('a', 1000000) FROM generate_series(1, {}) i ON CONFLICT"
MANY_KEYS = {
    "DO NOTHING": MANY_ROWS.format(100) + " DO NOTHING",
    "DO NOTHING of a whole batch": MANY_ROWS.format(1000) + " DO NOTHING",
    "DO UPDATE": MANY_ROWS.format(1000) + " (a, b) DO UPDATE SET a = excluded.a, b = excluded.b",
    "VALUES": "INSERT INTO keyed VALUES " + ", ".join(f"({i}, repeat('a', 1000000 + {i}))" for i in range(80)),
    "expression indexes": "CREATE INDEX ON keyed (repeat(b, a));" * 50 + "INSERT INTO keyed VALUES (2000000, 'a')",
    "a list and an array": "CREATE INDEX ON keyed (b, a); SELECT FROM keyed WHERE b IN (" +
                           ", ".join(f"'{i}'" for i in range(100)) + f") AND a = ANY ({MANY_NUMBERS})",
    "an array and a value": f"SELECT FROM keyed WHERE a = ANY ({MANY_NUMBERS}) AND b = repeat('a', 8000)",
    "an array and a bound": f"SELECT FROM keyed WHERE a = ANY ({MANY_NUMBERS}) AND b > repeat('a', 8000)",
    "a value and an array": "CREATE INDEX ON keyed (b, a); "
                            f"SELECT FROM keyed WHERE b = repeat('a', 8000) AND a = ANY ({MANY_NUMBERS})"}
LARGE_STATEMENTS = {
    **{f"wide row in {use}": use.format(WIDE_ROW) for use in (
        "{}", "{} ORDER BY 1", "COPY ({}) TO STDOUT", "COPY ({}) TO STDOUT (FORMAT binary)",
        "CREATE TEMP TABLE wide AS {}", "SELECT DISTINCT * FROM ({}) w", "SELECT length(w::text) FROM ({}) w")},
    **{f"quoted row in {use}": use.format(QUOTED_ROW) for use in (
        "COPY ({}) TO STDOUT", "DO $$BEGIN RAISE DEBUG '%', ({}); END$$",
        "SELECT * FROM crosstab($$SELECT text 'a', ({}), text 'b'$$) t (a text, b text)")},
    "wide row with a role's name": WIDE_ROW.replace("SELECT ", "SELECT '=r/postgres'::aclitem, ", 1),
    "initial condition": "CREATE AGGREGATE a (int) (sfunc = array_append, stype = int[], initcond = '{" +
                         "1," * 7000000 + "1}')",
    "open elements": "SELECT xml_is_well_formed(repeat('<a>', 9000000))",
    "subscript": "DO $$DECLARE a int[]; BEGIN a[1] := 1; a[130000000] := 1; END$$",
    "format": "SELECT length(format('%1000000000s%1000000000s', 'a', 'b'))",
    "array_fill": "SELECT cardinality(array_fill(repeat('x', 100000), ARRAY[40000]))",
    "many arguments": "SELECT num_nulls(" + ", ".join(
        f"repeat(repeat('x', 1000), {20000 + i})" for i in range(60)) + ")",
    "nested rows": "SELECT " + "ROW(" * 34 + "'\"'" + ")" * 34,
    "doubling domains": "".join(f"CREATE DOMAIN d{i} AS int;" for i in range(31)) + "".join(
        f"ALTER DOMAIN d{i} ADD CHECK (VALUE::d{i - 1} > 0 AND VALUE::d{i - 1} < 5);" for i in range(30, 0, -1)
    ) + "SELECT 1::d30",
    "many bounds": "CREATE TEMP TABLE bounded (i int PRIMARY KEY); SELECT FROM bounded WHERE " + " AND ".join(
        f"i > {i}" for i in range(50000)),
    **{f"long key in {name}": f"CREATE TEMP TABLE keyed ({columns}); INSERT INTO keyed SELECT repeat('a,', 7000000); "
                              f"{more}; DROP TABLE keyed"
       for name, columns, more in (("a primary key", "a text PRIMARY KEY", ""), ("a unique key", "a text UNIQUE", ""),
                                   ("a new index", "a text", "CREATE INDEX ON keyed (upper(a))"))},
    **{f"long key in {name}": "CREATE TEMP TABLE sought (a text PRIMARY KEY, b text UNIQUE, c text REFERENCES sought); "
                              f"{text.format(LONG_KEY)}; DROP TABLE sought" for name, text in SEARCHES.items()},
    **{f"long key in {name}": f"CREATE TEMP TABLE keyed (a text PRIMARY KEY, b int[], c text); {indexes}; "
                              f"INSERT INTO keyed VALUES ({row}); DROP TABLE keyed"
       for name, indexes, row in REPEATED_VALUES},
    **{f"many long keys in {name}": f"CREATE TEMP TABLE keyed (a int, b text, PRIMARY KEY (a, b)); {text}; "
                                    "DROP TABLE keyed" for name, text in MANY_KEYS.items()},
    "included column of an inverted index": (
        "CREATE TEMP TABLE keyed AS SELECT array_to_tsvector(ARRAY(SELECT generate_series(1, 5000)::text)) AS a, "
        "repeat('a', 1000000) AS b; CREATE INDEX ON keyed USING gist (a) INCLUDE (b); DROP TABLE keyed"),
    "audit of an inverted index": (
        "CREATE TABLE audited AS SELECT ARRAY(SELECT generate_series(1, 3000)) AS a, repeat('a', 20000) AS b, "
        "repeat('a', 20000) AS c FROM generate_series(1, 8); CREATE INDEX ON audited USING gin (a); "
        "TABLE orrery.index_faults; DROP TABLE audited"),
    "many statements": "SELECT 1;" * 1500000,
    "doubling types": "CREATE TYPE t0 AS (a int);" + "".join(
        f"CREATE TYPE t{i + 1} AS (a t{i}, b t{i});" for i in range(32)) + "CREATE TABLE doubled (a t32)",
    "xpath strings": xpath("//a != //a", "repeat('<a>', 250) || repeat('x', 9000000) || repeat('</a>', 250)"),
    "xpath defaults": xpath("count(//b)", """'<!DOCTYPE a [<!ATTLIST b xmlns:p CDATA "u:' || repeat('x', 100000) ||
                                             '">]><a>' || repeat('<b/>', 40000) || '</a>'"""),
}
MANY_ENTRIES = {"ON CONFLICT": "SELECT generate_series(1, 1000) ON CONFLICT DO NOTHING",
                "VALUES": "VALUES " + ", ".join(f"({i})" for i in range(1000))}
# The node goes on working after one of these is cancelled, so the next call would share the memory with that work.
LINGERING_STATEMENTS = {
    **{f"many inverted entries in {name}": (
        "CREATE TEMP TABLE keyed (a int PRIMARY KEY, b int[] DEFAULT '{" + ",".join(map(str, range(10000))) + "}'); "
        f"{GIN}; INSERT INTO keyed (a) {rows}; DROP TABLE keyed") for name, rows in MANY_ENTRIES.items()},
    "long default in a backfill": (
        "CREATE TEMP TABLE keyed AS SELECT generate_series(1, 5000) AS a; "
        "ALTER TABLE keyed ADD b text DEFAULT repeat('a', 1000000); CREATE INDEX ON keyed (a) INCLUDE (b); "
        "DROP TABLE keyed")}
# The rows of one input batch have ten million index entries, too many for the node's memory. Only the write of the
# first row shows its duplicate key, so a statement reports 23505 if it sends writes before it has collected them all.
EARLY_DUPLICATE = ("CREATE TEMP TABLE keyed (a int PRIMARY KEY, c int UNIQUE DEFAULT 1, b int[] DEFAULT '{" +
                   ",".join(map(str, range(10000))) + "}'); " + GIN + "; INSERT INTO keyed VALUES (0, 1, '{}');")
EMPTY_ROWS = "INSERT INTO keyed SELECT generate_series(1, 1000), NULL, '{}';"
SELECTED_ROWS = "INSERT INTO keyed SELECT i, i FROM generate_series(1, 1000) i"
LISTED_ROWS = "INSERT INTO keyed VALUES " + ", ".join(f"({i}, {i})" for i in range(1, 1001))
MERGE = "MERGE INTO keyed USING generate_series(1, 1000) i ON a = i WHEN "
BATCHED_WRITES = {
    "INSERT": SELECTED_ROWS,
    "VALUES": LISTED_ROWS,
    "VALUES with DO NOTHING": LISTED_ROWS + " ON CONFLICT (a) DO NOTHING",
    "DO NOTHING": SELECTED_ROWS + " ON CONFLICT (a) DO NOTHING",
    "DO UPDATE": EMPTY_ROWS + SELECTED_ROWS + " ON CONFLICT (a) DO UPDATE SET b = excluded.b, c = excluded.c",
    "UPDATE": EMPTY_ROWS + "UPDATE keyed SET b = DEFAULT, c = a WHERE a > 0",
    "MERGE that inserts": MERGE + "NOT MATCHED THEN INSERT VALUES (i, i)",
    "MERGE that updates": EMPTY_ROWS + MERGE + "MATCHED THEN UPDATE SET b = DEFAULT, c = i"}
GROWING_COPIES = {"inverted entries": "",
                  "a long default": "ALTER TABLE keyed DROP b, ADD d text DEFAULT repeat('a', 1000000)"}
# These need little memory, so a check that overestimates must not refuse them.
ACCEPTED_STATEMENTS = {
    "a large row outside a partial index": (
        "CREATE TEMP TABLE keyed (a int PRIMARY KEY, b int, c text); CREATE INDEX ON keyed (c) WHERE length(c) < 1000; "
        "INSERT INTO keyed VALUES (1, 1, repeat('a', 10000000)); UPDATE keyed SET b = 2; DELETE FROM keyed; "
        "DROP TABLE keyed")}


def self_applied(form: str) -> str:
    """A query that applies `form` to its own result 40 times."""
    before, after = form.split("@")
    return f"SELECT {before * 40}i{after * 40} FROM generate_series(1, 2) i"


SLOW_TO_COMPARE = r"""(SELECT (ARRAY['a', 'A'])[i % 2 + 1] || repeat(U&'\0F71', 300) || md5(i::text)
                       COLLATE "und-x-icu" AS s FROM generate_series(1, 2000) i) strings"""
REPEATING_FORMS = ("(@ BETWEEN 0 AND 5)::int", "(1 BETWEEN SYMMETRIC 0 AND @)::int", "nullif(@, 0)",
                   "CASE @ WHEN 7 THEN 1 WHEN 8 THEN 2 ELSE 3 END", "((@, 1) < (5, 2))::int",
                   "(@ IN (i, 1.5, 2))::int", "((SELECT @) BETWEEN 0 AND 5)::int",
                   "((@, 1) < ANY (SELECT 1, 2))::int", "((@, 1) < (SELECT 1, 2))::int",
                   "length(ROW((jsonb_populate_record(NULL::pg_am, to_jsonb(@))).*)::text)")
SLOW_STATEMENTS = {
    **{f"nested {form}": self_applied(form) for form in REPEATING_FORMS},
    **{f"stored {form}": "CREATE OR REPLACE TEMP VIEW v AS " + self_applied(form) for form in REPEATING_FORMS},
    "doubling views": "CREATE TEMP TABLE doubled0 (i int, v int); " + "".join(
        f"CREATE TEMP VIEW doubled{i + 1} AS SELECT i, v + v AS v FROM doubled{i}; " for i in range(40))
    + "UPDATE doubled40 SET i = 0 WHERE v = 1",
    "rows": "SELECT sum(length(factorial(32000 + i % 2)::text)) FROM generate_series(1, 1000) i",
    "many CTEs": "WITH " + ", ".join(f"c{i} AS (SELECT 1)" for i in range(30000)) + " SELECT 1",
    "doubling CTEs": "WITH c0 AS (SELECT 1), " + ", ".join(
        f"c{i + 1} AS NOT MATERIALIZED (TABLE c{i} UNION ALL TABLE c{i})" for i in range(29)
    ) + " SELECT count(*) FROM c29",
    "comments": "SELECT " + "/*" * 500000 + "*/" * 500000 + " 1",
    "regexp_replace": "SELECT length(regexp_replace(repeat('x', 60000), 'x', repeat('y', 60000), 'g'))",
    "normalize": r"SELECT length(normalize(repeat(U&'\0301', 100000) || repeat(U&'\0316', 100000)))",
    "xpath siblings": xpath("count(//b/following-sibling::b)", "'<a>' || repeat('<b>x</b>', 5000) || '</a>'"),
    "xpath union": xpath("count(//b | //b/text())", "'<a>' || repeat('<b>x</b>', 100000) || '</a>'"),
    "xpath translate": xpath("translate(/a/b, /a/c, /a/c)",
                             "'<a><b>' || repeat('x', 200000) || '</b><c>' || repeat('y', 200000) || '</c></a>'"),
    "xpath contains": xpath("//b[contains(/a, 1)]", "'<a>' || repeat('<b>x</b>', 60000) || '</a>'"),
    "xpath attributes": xpath("count(//@*)", "'<a ' || " + listed("'b' || i || '=\"\"'", 60000, " ") + " || '/>'"),
    "xpath namespaces": xpath("count(//namespace::*)", "'<a ' || " + listed("'xmlns:p' || i || '=\"u:\"'", 5000, " ") +
                              " || '>' || repeat('<b/>', 5000) || '</a>'"),
    "blowfish": "SELECT crypt('a', gen_salt('bf', 31))",
    "extended DES": "SELECT crypt('a', gen_salt('xdes', 16777215))",
    "MD5 of a long password": "SELECT crypt(repeat('a', 20000000), gen_salt('md5'))",
    "collated marks": r"""SELECT 'A' || s < 'a' || s COLLATE "vi-x-icu" FROM repeat(U&'\0301\0316', 150000) s""",
    "collated contractions": r"""SELECT 'A' || s < 'a' || s COLLATE "und-x-icu" FROM repeat(U&'\0F71', 100000) s""",
    "collated sort": f"SELECT s FROM {SLOW_TO_COMPARE} ORDER BY s OFFSET 2000",
    "collated aggregate": f"SELECT length(string_agg(s, '' ORDER BY s)) FROM {SLOW_TO_COMPARE}",
}
MEGABYTE = "repeat(repeat('x', 1000), 1000)"
RETAINED = [f"DECLARE c{{0}} CURSOR FOR SELECT {MEGABYTE}", f"PREPARE p{{0}} AS SELECT {MEGABYTE} || 1",
            f"SELECT set_config('a.b{{0}}', {MEGABYTE}, false) IS NULL",
            f"SAVEPOINT s; SELECT set_config('a.b', {MEGABYTE}, true) IS NULL"]

LONG_WORD = "a" * 4000
REDIS_KEYS = {"string": ["SET", "string", "a" * 300000], "list": ["RPUSH", "list", LONG_WORD],
              "set": ["SADD", "set", "a"], "sortedset": ["ZADD", "sortedset", "1", "a"],
              "hash": ["HSET", "hash", "a", LONG_WORD], "stream": ["XADD", "stream", "*", "a", LONG_WORD]}
REDIS_EXTRA = {"bitop": ["XOR", "result"] + ["string"] * 50000, "eval": ["while true do end", "0"]}


def redis_requests(command: list[Any]) -> Iterator[list[str]]:
    """Requests for an entry of COMMAND and for its subcommands."""
    for part in command[9]:
        yield from redis_requests(part)
    name = command[0].decode().split("|")
    key = next((kind for kind in REDIS_KEYS if f"@{kind}" in command[6]), "string")
    count = abs(command[1]) - len(name) + (command[1] < 0)
    if name[0] in REDIS_EXTRA:
        yield name + REDIS_EXTRA[name[0]]
    for filler in "-1099511627776", "4000000000", "*a" * 2000 + "b", key:
        words = ([key] if command[3] else []) + [filler] * count
        if "blocking" not in command[2] and name != ["wait"] or not filler.isdigit():  # it would be a timeout
            yield name + words[:count]
    if command[1] < 0 and command[3]:
        yield name + [key] * (count + 1999)
