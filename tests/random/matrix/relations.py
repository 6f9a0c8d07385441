"""Every kind of relation under every kind of statement, with conditions that select different access paths, and
pending constraints under renames."""

import itertools
from typing import Iterator

from harness.run import IS_LATER

from . import Cell

SETUP = [
    "CREATE TABLE t (id int PRIMARY KEY, k int, v text UNIQUE)",
    "CREATE INDEX ON t (k); CREATE INDEX ON t (lower(v))",
    "INSERT INTO t SELECT i, i % 5, 'v' || i FROM generate_series(1, 30) i",
    "CREATE TABLE s AS SELECT i * 3 AS id, i % 4 AS k, 's' || i AS v FROM generate_series(1, 12) i",
    "CREATE TABLE log (line text)",
    """CREATE FUNCTION pass_on() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
         INSERT INTO log VALUES (concat(TG_OP, OLD, NEW));
         DELETE FROM t WHERE id = OLD.id;
         IF TG_OP <> 'DELETE' THEN INSERT INTO t SELECT NEW.*; END IF;
         RETURN coalesce(NEW, OLD);
       END$$""",
    "CREATE FUNCTION run(text) RETURNS bool LANGUAGE plpgsql AS 'BEGIN EXECUTE $1; RETURN true; END'",
]
TRIGGER = "CREATE TRIGGER d INSTEAD OF INSERT OR UPDATE OR DELETE ON r FOR EACH ROW EXECUTE FUNCTION pass_on()"
RULES = ("CREATE RULE i AS ON INSERT TO r DO INSTEAD INSERT INTO t SELECT NEW.* RETURNING *; "
         "CREATE RULE u AS ON UPDATE TO r DO INSTEAD UPDATE t SET k = NEW.k WHERE id = OLD.id RETURNING t.*; "
         "CREATE RULE d AS ON DELETE TO r DO INSTEAD DELETE FROM t WHERE id = OLD.id RETURNING t.*")
PARTITIONED = "CREATE TABLE r (LIKE t) PARTITION BY LIST (k)"
FILL = "INSERT INTO r TABLE t"
KINDS = {
    "view": ["CREATE VIEW r AS SELECT * FROM t WHERE k < 9"],
    "barrier": ["CREATE VIEW r WITH (security_barrier) AS SELECT * FROM t WHERE k < 4"],
    "read_only_view": ["CREATE VIEW r AS SELECT DISTINCT * FROM t"],
    "trigger_view": ["CREATE VIEW r AS TABLE t", TRIGGER],
    "trigger_join": ["CREATE VIEW r AS SELECT t.* FROM t LEFT JOIN t u USING (id)", TRIGGER],
    "over_trigger_view": ["CREATE VIEW r AS TABLE t", TRIGGER, "ALTER VIEW r RENAME TO u; CREATE VIEW r AS TABLE u"],
    "rule_view": ["CREATE VIEW r AS TABLE t", RULES],
    "materialized_view": ["CREATE MATERIALIZED VIEW r AS TABLE t", "CREATE INDEX ON r (k)"],
    "no_partitions": [PARTITIONED],
    "unlike_partitions": [PARTITIONED, "CREATE TABLE r1 PARTITION OF r (PRIMARY KEY (id)) FOR VALUES IN (1, 2)",
                          "CREATE TABLE r2 PARTITION OF r DEFAULT", "CREATE INDEX ON r2 (v)", FILL],
    "diamond": ["CREATE TABLE r (LIKE t INCLUDING ALL)", "CREATE TABLE r1 (x int, UNIQUE (v)) INHERITS (r)",
                "CREATE TABLE r2 (y text) INHERITS (r)", "CREATE TABLE r3 () INHERITS (r1, r2)",
                "INSERT INTO r1 SELECT * FROM t WHERE id < 8", "INSERT INTO r3 SELECT * FROM t WHERE id >= 8"],
    "deferred_keys": ["CREATE TABLE r (id int PRIMARY KEY INITIALLY DEFERRED, k int, v text UNIQUE DEFERRABLE)", FILL],
    "exclusion": ["CREATE TABLE r (LIKE t, EXCLUDE USING gist (int4range(id, id + 1) WITH &&))", FILL],
}
CONDITIONS = {
    "key": "r.id = 6", "span": "r.id BETWEEN 4 AND 9", "index": "r.k = 1", "unique": "r.v = 'v6'",
    "expression": "lower(r.v) = 'v6'", "subquery": "r.id IN (SELECT id FROM s)", "all": "true", "none": "false",
}
STATEMENTS = {
    "update": "UPDATE r SET k = k + 1 WHERE {}",
    "update_key": "UPDATE r SET id = id + 100, v = v || 'x' WHERE {} RETURNING *",
    "update_from": "UPDATE r SET k = s.k FROM s WHERE s.id = r.id AND {} RETURNING *",
    "delete": "DELETE FROM r WHERE {} RETURNING r, (SELECT count(*) FROM t)",
    "insert": "INSERT INTO r SELECT id + 100, k, v || 'i' FROM r WHERE {} RETURNING *",
    "upsert": "INSERT INTO r SELECT * FROM r WHERE {} ON CONFLICT (id) DO UPDATE SET k = excluded.k + 1",
    "with": "WITH u AS (UPDATE r SET k = 0 WHERE {} RETURNING id) SELECT count(*), (SELECT sum(k) FROM r) FROM u",
    "lock": "SELECT * FROM r WHERE {} FOR UPDATE OF r",
    "sample": "SELECT * FROM r TABLESAMPLE bernoulli (0) WHERE {}",
    "policy": "CREATE POLICY d ON r USING ({})",
    "source": "MERGE INTO s USING r ON r.id = s.id AND {} WHEN MATCHED THEN UPDATE SET v = r.v",
}
if IS_LATER:
    STATEMENTS["merge"] = ("MERGE INTO r USING s ON r.id = s.id WHEN NOT MATCHED BY SOURCE AND {} THEN UPDATE "
                           "SET k = 2 WHEN MATCHED THEN DELETE RETURNING merge_action(), *")
# A check or action must find its table and its columns although others have taken their names since the write.
CHECKS = {
    "deleted_parent": ("REFERENCES t DEFERRABLE", "DELETE FROM t WHERE id = 6"),
    "cascade": ("REFERENCES t ON DELETE CASCADE", "DELETE FROM t WHERE id = 6"),
    "missing_parent": ("REFERENCES t DEFERRABLE", "INSERT INTO r VALUES (99, 1)"),
    "duplicate": ("UNIQUE DEFERRABLE", "INSERT INTO r VALUES (6, 8)"),
}
RENAMES = {
    "table": "ALTER TABLE r RENAME TO x; ALTER TABLE decoy RENAME TO r; ALTER TABLE x RENAME TO decoy",
    "column": "ALTER TABLE r RENAME id TO x; ALTER TABLE r RENAME k TO id",
    "schema": "ALTER SCHEMA matrix RENAME TO former; CREATE SCHEMA matrix; "
              "CREATE TABLE matrix.r AS TABLE former.decoy; SET search_path = matrix, former",
}
PROBES = ["SET CONSTRAINTS ALL IMMEDIATE", "TABLE r", "TABLE t", "TABLE s", "TABLE log"]


def cells() -> Iterator[Cell]:
    for kind, statement, condition in itertools.product(KINDS, STATEMENTS, CONDITIONS):
        text = STATEMENTS[statement].format(CONDITIONS[condition])
        yield Cell(f"{kind}/{statement}/{condition}", [*KINDS[kind], text, *PROBES])
    for check, rename, time in itertools.product(CHECKS, RENAMES, ["direct", "function"]):
        clause, change = CHECKS[check]
        tables = [f"CREATE TABLE r (id int {clause}, k int)", "CREATE TABLE decoy AS SELECT 6 AS id, 0 AS k",
                  "INSERT INTO r VALUES (6, 7)", "SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS ALL DEFERRED"]
        steps = [change, RENAMES[rename]] if time == "direct" else [f"{change} RETURNING run($${RENAMES[rename]}$$)"]
        yield Cell(f"pending/{check}/{rename}/{time}", [*tables, *steps, *PROBES, "TABLE decoy"])
