"""Every kind of dependent object with every DROP and ALTER of what it uses: directly, from a trigger and from a
second session."""

import itertools
from typing import Iterator

from . import Cell, Elsewhere, Reported

BASE = [
    "CREATE SCHEMA aside",
    "CREATE TYPE e AS ENUM ('a', 'b')",
    "CREATE SEQUENCE s",
    "CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'",
    "CREATE TABLE t (id int PRIMARY KEY, v int, k e)",
    "CREATE TYPE c AS (x int, y int)",
    'CREATE COLLATION l FROM "C"',
    "INSERT INTO t VALUES (1, 1, 'a')",
]
OTHERS = "(ROW(f(1), 2)::c).x::text COLLATE l > ''"
TEST = f"f(v) > 0 AND k <> 'b' AND {OTHERS}"
# How each is created, and a statement that shows whether it exists and works.
DEPENDENTS = {
    "view": (f"CREATE VIEW d AS SELECT v, nextval('s') FROM t WHERE {TEST}", "TABLE d"),
    "materialized_view": (f"CREATE MATERIALIZED VIEW d AS SELECT v FROM t WHERE {TEST}", "REFRESH MATERIALIZED VIEW d"),
    "index": (f"CREATE INDEX d ON t (f(v)) WHERE {TEST}", "DROP INDEX d"),
    "check": (f"ALTER TABLE t ADD CONSTRAINT d CHECK ({TEST})", "ALTER TABLE t DROP CONSTRAINT d"),
    "default": ("CREATE TABLE d (n int DEFAULT f(nextval('s')::int), m text DEFAULT 'b'::e)",
                "INSERT INTO d DEFAULT VALUES RETURNING *"),
    "generated": ("ALTER TABLE t ADD d bool GENERATED ALWAYS AS (f(v) > 0 AND k <> 'b') STORED", "SELECT d FROM t"),
    "foreign_key": ("CREATE TABLE d (id int REFERENCES t)", "INSERT INTO d VALUES (9)"),
    "policy": (f"CREATE POLICY d ON t USING ({TEST})", "DROP POLICY d ON t"),
    "other_policy": (f"CREATE POLICY d ON bell USING (EXISTS (SELECT FROM t WHERE {TEST}))", "DROP POLICY d ON bell"),
    "trigger": ("CREATE TRIGGER d BEFORE INSERT ON t FOR EACH ROW WHEN (f(NEW.v) < 0 AND NEW.k <> 'b') "
                "EXECUTE FUNCTION ring()", "DROP TRIGGER d ON t"),
    "rule": ("CREATE RULE d AS ON DELETE TO t WHERE f(OLD.v) < 0 AND OLD.k <> 'b' DO NOTHING", "DROP RULE d ON t"),
    "other_rule": (f"CREATE RULE d AS ON DELETE TO bell DO DELETE FROM t WHERE {TEST}", "DROP RULE d ON bell"),
    "statistics": ("CREATE STATISTICS d ON f(v), k FROM t", "DROP STATISTICS d"),
    "publication": ("CREATE PUBLICATION d FOR TABLE t (id, v, k)", "SELECT count(*) FROM pg_publication_rel"),
    "child": ("CREATE TABLE d () INHERITS (t)", "INSERT INTO d VALUES (3) RETURNING *"),
    "partition_key": ("CREATE TABLE d (v int, k e) PARTITION BY RANGE (f(v), k)", "TABLE d"),
    "domain": (f"CREATE DOMAIN d AS e CHECK (VALUE <> 'b' AND {OTHERS})", "SELECT 'b'::d"),
    "composite": ("CREATE TYPE d AS (n int, k e)", "SELECT (NULL::d).*"),
    "row_column": ("CREATE TABLE d (n int, r t); INSERT INTO d SELECT 1, t FROM t", "TABLE d"),
    "owned_sequence": ("ALTER SEQUENCE s OWNED BY t.v", "SELECT nextval('s')"),
    "signature": ("CREATE FUNCTION d(t) RETURNS e LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'", "SELECT d(NULL)"),
    "standard_body": (f"CREATE FUNCTION d(n int) RETURNS int RETURN (SELECT n + v FROM t WHERE {TEST})", "SELECT d(5)"),
    "atomic_body": (f"CREATE FUNCTION d(n int) RETURNS int BEGIN ATOMIC UPDATE t SET v = n WHERE {TEST}; INSERT INTO t "
                    "VALUES (nextval('s')) ON CONFLICT ON CONSTRAINT t_pkey DO UPDATE SET k = 'b' RETURNING v; END",
                    "SELECT d(5)"),
    "parameter_default": (f"CREATE FUNCTION d(bool = {OTHERS}, int8 = nextval('s')) RETURNS bool RETURN $1",
                          "SELECT d()"),
    "domain_default": ("CREATE DOMAIN d AS int DEFAULT f(nextval('s')::int); CREATE TABLE d2 (i int, n d, m d[])",
                       "INSERT INTO d2 DEFAULT VALUES RETURNING *"),
    "grouped_view": ("CREATE VIEW d0 AS SELECT v FROM t GROUP BY id; CREATE VIEW d AS TABLE d0", "TABLE d"),
    "row_field": ("CREATE TABLE d0 (r t); CREATE VIEW d AS SELECT (r).v FROM d0", "TABLE d"),
    "key": ("CREATE TABLE d (k e PRIMARY KEY, n text COLLATE l UNIQUE, m serial); INSERT INTO d VALUES ('a', 'n')",
            "INSERT INTO d (m) VALUES (7); TABLE d"),
    "partition": ("CREATE TABLE d (id int REFERENCES t, k e, CHECK (f(id) > 0)) PARTITION BY LIST (id); "
                  "CREATE INDEX ON d (f(id), k); CREATE TABLE d1 PARTITION OF d DEFAULT",
                  "INSERT INTO d1 VALUES (-1) RETURNING *"),
    "cast": ("CREATE CAST (e AS c) WITH INOUT", "DROP CAST (e AS c)"),
    "operator": ("CREATE OPERATOR @# (RIGHTARG = int, FUNCTION = f)", "SELECT @# 1"),
    "aggregate": ("CREATE AGGREGATE d(int) (SFUNC = int4pl, STYPE = int, FINALFUNC = f)", "SELECT d(1)"),
    "cursor": ("DECLARE d CURSOR FOR SELECT id FROM t", "FETCH d"),
}
DROPS = {
    "table": "DROP TABLE t", "column": "ALTER TABLE t DROP v", "key": "ALTER TABLE t DROP CONSTRAINT t_pkey",
    "type": "DROP TYPE e", "function": "DROP FUNCTION f", "sequence": "DROP SEQUENCE s", "rows": "TRUNCATE t",
    "attribute": "ALTER TYPE c DROP ATTRIBUTE x", "composite": "DROP TYPE c", "collation": "DROP COLLATION l",
    "schema": "ALTER TYPE e SET SCHEMA aside; ALTER FUNCTION f SET SCHEMA aside; DROP SCHEMA aside",
    "owned": "ALTER TABLE t OWNER TO matrix_owner; DROP OWNED BY matrix_owner",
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
    "rename_attribute": "ALTER TYPE c RENAME ATTRIBUTE x TO z",
    "rename_collation": "ALTER COLLATION l RENAME TO l2",
    "rename_key": "ALTER TABLE t RENAME CONSTRAINT t_pkey TO t_key",
    "move_table": "ALTER TABLE t SET SCHEMA aside",
    "move_function": "ALTER FUNCTION f SET SCHEMA aside",
}
SETUP = [
    "CREATE FUNCTION ring() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN EXECUTE NEW.command; RETURN NULL; END'",
    "CREATE TABLE bell (command text)",
    "CREATE TRIGGER ring BEFORE INSERT ON bell FOR EACH ROW EXECUTE FUNCTION ring()",
]
UNDO = "; ".join(["DROP PUBLICATION IF EXISTS d", "DROP SCHEMA IF EXISTS matrix, aside CASCADE", "CREATE SCHEMA matrix",
                  "SET search_path = matrix", *SETUP])


def cells() -> Iterator[Cell]:
    for (kind, (create, probe)), (name, change) in itertools.product(DEPENDENTS.items(), CHANGES.items()):
        probes = ["INSERT INTO t VALUES (2) RETURNING *", probe]
        yield Cell(f"{kind}/{name}/direct", [*BASE, create, Reported(change), *probes])
        yield Cell(f"{kind}/{name}/trigger", [*BASE, create, f"INSERT INTO bell VALUES ($${change}$$)", *probes])
        if kind == "cursor":  # it ends with its transaction
            continue
        # The first session has plans from before the change.
        used = ["COMMIT; BEGIN", *probes, "ROLLBACK; BEGIN"]
        yield Cell(f"{kind}/{name}/session", [*BASE, create, *used, Elsewhere(change, False), *probes], UNDO)
        yield Cell(f"{kind}/{name}/race", [*BASE, "COMMIT; BEGIN", create, Elsewhere(change, True), *probes], UNDO)
