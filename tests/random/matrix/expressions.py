"""Every place where an expression can stand, with every kind of function, for one row by key, a few and 3,000."""

import itertools
from typing import Iterator

from harness.run import IS_LATER

from . import Cell

READ = "RETURN x + (SELECT coalesce(sum(v), 0) + count(*) FROM t WHERE id IN (1, x - 1, x, x + 4999, x + 5000))"
FUNCTIONS = {
    "reads": ("VOLATILE", READ),
    "stable": ("STABLE", READ),
    "writes": ("VOLATILE", "INSERT INTO calls VALUES (x); RETURN x"),
    "fails": ("VOLATILE", "IF x = 2 THEN RAISE 'two'; END IF; RETURN x"),
    "recurses": ("STABLE", "RETURN recurses(x)"),
    "who": ("IMMUTABLE", "RETURN x + length(current_user)"),
    "revoked": ("IMMUTABLE", "RETURN x"),
}
# The number of rows, and the condition that selects them.
SIZES = {"key": (5, "t.id = 2"), "list": (5, "t.id IN (1, 2, 3)"), "few": (5, "t.id < 5"), "many": (3000, "t.id > 0")}
NEW = "INSERT INTO t SELECT id + 5000, id FROM t WHERE {w}"
CHANGE = "UPDATE t SET v = v + 1 WHERE {w}"
UPSERT = "INSERT INTO t SELECT id, 7 FROM t WHERE {w} ON CONFLICT (id) DO UPDATE SET "
MERGE = "MERGE INTO t USING (SELECT id AS n FROM t WHERE {w} ORDER BY 1) s ON id = n WHEN MATCHED "
PLACES = {
    "select": "SELECT {f}(id) FROM t WHERE {w}",
    "where": "SELECT id FROM t WHERE {w} AND {f}(id) % 2 = 0",
    "where_limit": "SELECT id FROM t WHERE {w} AND {f}(id) > 0 LIMIT 1",
    "order": "SELECT id FROM t WHERE {w} ORDER BY {f}(id), id LIMIT 2",
    "group": "SELECT {f}(id) % 3, count(*) FROM t WHERE {w} GROUP BY 1",
    "having": "SELECT id FROM t WHERE {w} GROUP BY id HAVING {f}(max(v)) > 2",
    "aggregate": "SELECT sum({f}(id)) FILTER (WHERE {f}(v) > 1) FROM t WHERE {w}",
    "window": "SELECT sum({f}(id)) OVER (ORDER BY id) FROM t WHERE {w}",
    "limit": "SELECT id FROM t WHERE {w} ORDER BY id LIMIT {f}(2)",
    "join": "SELECT t.id, u.id FROM t LEFT JOIN t u ON u.id = t.id AND {f}(least(t.v, u.v)) > 2 WHERE {w}",
    "lateral": "SELECT n FROM t, {f}(id) n WHERE {w}",
    "subquery": "SELECT (SELECT {f}(u.v) FROM t u WHERE u.id = t.id) FROM t WHERE {w}",
    "derived": "SELECT n, n FROM (SELECT {f}(id) n FROM t WHERE {w}) s WHERE n > 1",
    "with_limit": "WITH c AS (SELECT {f}(id) FROM t WHERE {w}) SELECT * FROM c LIMIT 1",
    "case": "SELECT CASE {f}(id) WHEN 0 THEN 0 WHEN 1 THEN 1 WHEN 2 THEN 2 END FROM t WHERE {w}",
    "guard": "SELECT CASE WHEN id <> 2 THEN (SELECT max(u.v) FROM t u WHERE u.id = 1 AND u.v < {f}(t.id)) END "
             "FROM t WHERE {w}",
    "forms": "SELECT nullif({f}(id), 1), {f}(id) IN (7, 8, 2), {f}(id) BETWEEN 1 AND 3, greatest({f}(id), 1), "
             "{f}(id) IS DISTINCT FROM 1, {f}(id) = ANY ('{{1,2}}'), coalesce({f}(id), {f}(1)) FROM t WHERE {w}",
    "cursor": "DECLARE c CURSOR FOR SELECT {f}(id) FROM t WHERE {w}; FETCH c; CLOSE c",
    "execute": "PREPARE p (bool) AS SELECT $1; EXECUTE p({f}(2) IN (7, 8, 2)); DEALLOCATE p",
    "view": "CREATE VIEW w AS SELECT {f}(id) FROM t WHERE {w}; TABLE w",
    "table_as": "CREATE TABLE w AS SELECT {f}(id) FROM t WHERE {w}; TABLE w",
    "refresh": "CREATE MATERIALIZED VIEW w AS SELECT {f}(id) FROM t WHERE {w} WITH NO DATA; RESET ROLE; "
               "REFRESH MATERIALIZED VIEW w; TABLE w",
    "values": "INSERT INTO t VALUES (5001, {f}(1)), (5002, {f}(2)) RETURNING {f}(id - 5000)",
    "insert": "INSERT INTO t SELECT id + 5000, {f}(id) FROM t WHERE {w}",
    "insert_returning": NEW + " RETURNING {f}(v)",
    "set": "UPDATE t SET v = {f}(id) WHERE {w}",
    "set_key": "UPDATE t SET id = id + 5000, v = {f}(id) WHERE {w}",
    "set_subquery": "UPDATE t SET v = {f}(id) + (SELECT u.v FROM t u WHERE u.id = t.id - 1) WHERE {w}",
    "update_where": CHANGE + " AND {f}(id) % 3 > 0",
    "update_returning": CHANGE + " RETURNING {f}(id)",
    "delete_where": "DELETE FROM t WHERE {w} AND {f}(id) % 3 > 0",
    "delete_indexed": "CREATE INDEX ON t (v); DELETE FROM t WHERE v BETWEEN 1 AND 4 AND {f}(id) % 3 > 0",
    "delete_returning": "DELETE FROM t WHERE {w} RETURNING {f}(id)",
    "conflict_set": UPSERT + "v = {f}(t.id)",
    "conflict_where": UPSERT + "v = 0 WHERE {f}(t.id) % 3 > 0",
    "conflict_values": "INSERT INTO t VALUES (1, 7), (2, 7) ON CONFLICT (id) DO UPDATE SET v = 9 RETURNING {f}(id)",
    "merge_set": MERGE + "THEN UPDATE SET v = {f}(id)",
    "merge_row": MERGE + "THEN UPDATE SET (id, v) = (SELECT id, {f}(id))",
    "conflict_row": UPSERT + "(id, v) = (SELECT t.id, {f}(t.id))",
    "xml": "SELECT XMLELEMENT(NAME e, XMLATTRIBUTES({f}(id) AS a), {f}(v)) FROM t WHERE {w}",
    "merge_when": MERGE + "AND {f}(id) % 3 > 0 THEN DELETE",
    "with_change": "WITH c AS (" + CHANGE + " RETURNING id) SELECT {f}(id) FROM c",
    "default": "ALTER TABLE t ALTER v SET DEFAULT {f}(2); INSERT INTO t SELECT id + 5000 FROM t WHERE {w}",
    "check": "ALTER TABLE t ADD CHECK ({f}(v) <> 9) NOT VALID; " + NEW,
    "domain": "CREATE DOMAIN d AS int CHECK ({f}(VALUE) > 0); SELECT v::d FROM t WHERE {w}",
    "policy": "ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; "
              "CREATE POLICY p ON t USING (true) WITH CHECK ({f}(id) <> 9); " + CHANGE,
    "trigger_when": "CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW WHEN ({f}(NEW.id) % 3 = 0) "
                    "EXECUTE FUNCTION skips(); " + CHANGE,
    "add_check": "ALTER TABLE t ADD CHECK ({f}(id) > 0); RESET ROLE; REINDEX TABLE t",
    "add_column": "ALTER TABLE t ADD c int DEFAULT {f}(2)",
    "generated": "ALTER TABLE t ADD c int GENERATED ALWAYS AS ({f}(v)) STORED; RESET ROLE; REINDEX TABLE t",
    "using": "ALTER TABLE t ALTER v TYPE int USING {f}(id)",
    "index": "CREATE INDEX ON t ({f}(v)); " + CHANGE,
    "bound": "CREATE TABLE w (n int) PARTITION BY LIST (n); CREATE TABLE w1 PARTITION OF w FOR VALUES IN ({f}(2)); "
             "SELECT pg_get_expr(relpartbound, oid) FROM pg_class WHERE relname = 'w1'",
}
LATER_PLACES = {
    "merge_returning": MERGE + "THEN UPDATE SET v = 0 RETURNING merge_action(), {f}(id)",
    "merge_by_source": "MERGE INTO t USING (SELECT) s ON false WHEN NOT MATCHED BY SOURCE AND {w} "
                       "THEN UPDATE SET v = {f}(id)",
    "merge_view": "CREATE VIEW w AS TABLE t; " + MERGE.replace("INTO t", "INTO w") + "THEN UPDATE SET v = {f}(id)",
    "no_alias": "SELECT n FROM (SELECT {f}(id) n FROM t WHERE {w})",
    "json_constructor": "SELECT JSON_OBJECT('a': {f}(id)), JSON_ARRAY({f}(v))::text IS JSON FROM t WHERE {w}",
    "json_aggregate": "SELECT JSON_ARRAYAGG({f}(id) ORDER BY id) FROM t WHERE {w}",
    "json_passing": "SELECT JSON_VALUE('1', '$ + $x' PASSING {f}(id) AS x RETURNING int) FROM t WHERE {w}",
    "json_default": "SELECT JSON_VALUE(to_jsonb(id), '$ ? (@ > 2)' RETURNING int DEFAULT {f}(2) ON EMPTY) "
                    "FROM t WHERE {w}",
    "json_table": "SELECT n FROM t, JSON_TABLE(to_jsonb({f}(id)), '$' COLUMNS (n int PATH '$')) WHERE {w}",
    "soft_domain": "CREATE DOMAIN d AS int CHECK ({f}(VALUE) > 1); "
                   "SELECT pg_input_is_valid(v::text, 'd') FROM t WHERE {w}",
    "set_expression": "ALTER TABLE t ADD c int GENERATED ALWAYS AS (v) STORED; "
                      "ALTER TABLE t ALTER c SET EXPRESSION AS ({f}(v))",
}
if IS_LATER:
    PLACES.update(LATER_PLACES)
SETUP = [
    "CREATE TABLE calls (x int)",
    "GRANT ALL ON calls TO PUBLIC",
    "CREATE FUNCTION skips() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'",
    *(f"CREATE FUNCTION {name}(x int) RETURNS int {kind} LANGUAGE plpgsql AS $$BEGIN {body}; END$$"
      for name, (kind, body) in FUNCTIONS.items()),
    "REVOKE EXECUTE ON FUNCTION revoked FROM PUBLIC",
]


def cells() -> Iterator[Cell]:
    for (place, text), function, (size, (rows, where)) in itertools.product(PLACES.items(), FUNCTIONS, SIZES.items()):
        if "{w}" in text or size in ("few", "many"):
            yield Cell(f"{place}/{function}/{size}", [
                "SET ROLE matrix_user",
                "CREATE TABLE t (id int PRIMARY KEY, v int)",
                f"INSERT INTO t SELECT g, g FROM generate_series(1, {rows}) g",
                *text.format(f=function, w=where).split("; "),
                "TABLE t",
                "SELECT count(*), sum(x) FROM calls",
            ])
