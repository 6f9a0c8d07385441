"""Every kind of dependent object with every DROP and ALTER of what it uses, directly and from a trigger."""

import itertools
from typing import Iterator

from . import Cell

BASE = [
    "CREATE TYPE e AS ENUM ('a', 'b')",
    "CREATE SEQUENCE s",
    "CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'",
    "CREATE TABLE t (id int PRIMARY KEY, v int, k e)",
    "INSERT INTO t VALUES (1, 1, 'a')",
]
TEST = "f(v) > 0 AND k <> 'b'"
# How each is created, and a statement that shows whether it exists and works.
DEPENDENTS = {
    "view": (f"CREATE VIEW d AS SELECT v, nextval('s') FROM t WHERE {TEST}", "TABLE d"),
    "materialized_view": (f"CREATE MATERIALIZED VIEW d AS SELECT v FROM t WHERE {TEST}", "REFRESH MATERIALIZED VIEW d"),
    "index": ("CREATE INDEX d ON t (f(v)) WHERE k <> 'b'", "DROP INDEX d"),
    "check": (f"ALTER TABLE t ADD CONSTRAINT d CHECK ({TEST})", "ALTER TABLE t DROP CONSTRAINT d"),
    "default": ("CREATE TABLE d (n int DEFAULT f(nextval('s')::int), m text DEFAULT 'b'::e)",
                "INSERT INTO d DEFAULT VALUES RETURNING *"),
    "generated": (f"ALTER TABLE t ADD d bool GENERATED ALWAYS AS ({TEST}) STORED", "SELECT d FROM t"),
    "foreign_key": ("CREATE TABLE d (id int REFERENCES t)", "INSERT INTO d VALUES (9)"),
    "policy": (f"CREATE POLICY d ON t USING ({TEST})", "DROP POLICY d ON t"),
    "other_policy": (f"CREATE POLICY d ON bell USING (EXISTS (SELECT FROM t WHERE {TEST}))", "DROP POLICY d ON bell"),
    "trigger": ("CREATE TRIGGER d BEFORE INSERT ON t FOR EACH ROW WHEN (f(NEW.v) < 0 AND NEW.k <> 'b') "
                "EXECUTE FUNCTION ring()", "DROP TRIGGER d ON t"),
    "statistics": ("CREATE STATISTICS d ON f(v), k FROM t", "DROP STATISTICS d"),
    "publication": ("CREATE PUBLICATION d FOR TABLE t (id, v, k)", "SELECT count(*) FROM pg_publication_rel"),
    "child": ("CREATE TABLE d () INHERITS (t)", "INSERT INTO d VALUES (3) RETURNING *"),
    "partition_key": ("CREATE TABLE d (v int, k e) PARTITION BY RANGE (f(v), k)", "TABLE d"),
    "domain": ("CREATE DOMAIN d AS e CHECK (VALUE <> 'b' AND f(1) > 0)", "SELECT 'b'::d"),
    "composite": ("CREATE TYPE d AS (n int, k e)", "SELECT (NULL::d).*"),
    "row_column": ("CREATE TABLE d (n int, r t); INSERT INTO d SELECT 1, t FROM t", "TABLE d"),
    "owned_sequence": ("ALTER SEQUENCE s OWNED BY t.v", "SELECT nextval('s')"),
    "signature": ("CREATE FUNCTION d(t) RETURNS e LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'", "SELECT d(NULL)"),
    "standard_body": (f"CREATE FUNCTION d(n int) RETURNS int RETURN (SELECT n + v FROM t WHERE {TEST})", "SELECT d(5)"),
    "operator": ("CREATE OPERATOR @# (RIGHTARG = int, FUNCTION = f)", "SELECT @# 1"),
    "aggregate": ("CREATE AGGREGATE d(int) (SFUNC = int4pl, STYPE = int, FINALFUNC = f)", "SELECT d(1)"),
    "cursor": ("DECLARE d CURSOR FOR SELECT id FROM t", "FETCH d"),
}
DROPS = {
    "table": "DROP TABLE t", "column": "ALTER TABLE t DROP v", "key": "ALTER TABLE t DROP CONSTRAINT t_pkey",
    "type": "DROP TYPE e", "function": "DROP FUNCTION f", "sequence": "DROP SEQUENCE s", "rows": "TRUNCATE t",
}
CHANGES = {
    **{f"drop_{name}": text for name, text in DROPS.items()},
    **{f"cascade_{name}": f"{text} CASCADE" for name, text in DROPS.items()},
    "add_column": "ALTER TABLE t ADD n int",
    "retype_column": "ALTER TABLE t ALTER v TYPE smallint",
    "retype_key": "ALTER TABLE t ALTER id TYPE bigint",
    "rename_table": "ALTER TABLE t RENAME TO u",
    "rename_column": "ALTER TABLE t RENAME v TO w",
    "rename_type": "ALTER TYPE e RENAME TO e2",
    "rename_label": "ALTER TYPE e RENAME VALUE 'b' TO 'c'",
    "rename_function": "ALTER FUNCTION f RENAME TO g",
    "rename_sequence": "ALTER SEQUENCE s RENAME TO s2",
    "move_table": "ALTER TABLE t SET SCHEMA public",
    "move_function": "ALTER FUNCTION f SET SCHEMA public",
}
SETUP = [
    "CREATE FUNCTION ring() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN EXECUTE NEW.command; RETURN NULL; END'",
    "CREATE TABLE bell (command text)",
    "CREATE TRIGGER ring BEFORE INSERT ON bell FOR EACH ROW EXECUTE FUNCTION ring()",
]


def cells() -> Iterator[Cell]:
    for (kind, (create, probe)), (name, change) in itertools.product(DEPENDENTS.items(), CHANGES.items()):
        for way, step in (("direct", change), ("trigger", f"INSERT INTO bell VALUES ($${change}$$)")):
            yield Cell(f"{kind}/{name}/{way}", [*BASE, create, step, "INSERT INTO t VALUES (2) RETURNING *", probe])
