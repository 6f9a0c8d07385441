"""Types that users make, and names: schemas, search_path, temporary tables, comments."""

import random

_MOODS = ("'sad'", "'ok'", "'happy'", "'odd'", "NULL")
_SMALL = ("0", "7", "42", "-1", "100", "NULL", "DEFAULT")
_PAIRS = ("ROW(1, 'a')", "ROW(2, NULL)", "'(3,\"x y\")'", "NULL", "(1, 'b')", "ROW(1)")


def _row(rng: random.Random, key: int) -> str:
    moods = ", ".join(rng.sample(("sad", "ok", "happy"), rng.randrange(3)))
    return f"({key}, {rng.choice(_MOODS)}, {rng.choice(_SMALL)}, {rng.choice(_PAIRS)}, '{{{moods}}}')"


def types(rng: random.Random) -> list[str]:
    rules = (
        "CHECK (VALUE < 100)",
        "CHECK (VALUE < 100) DEFAULT 5",
        "NOT NULL DEFAULT 3",
        "CONSTRAINT c CHECK (VALUE > 0)",
    )
    out = [
        "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy')",
        "CREATE TYPE pair AS (a int4, b text)",
        f"CREATE DOMAIN small AS int4 {rng.choice(rules)}",
        "CREATE TABLE made (id int4 PRIMARY KEY, m mood, s small, p pair, ms mood[])",
    ]
    uses = (
        "SELECT m, count(*) FROM made GROUP BY m ORDER BY m",
        "SELECT id FROM made WHERE m > 'sad' ORDER BY m DESC, id",
        "SELECT max(m), min(m), array_agg(m ORDER BY m, id) FROM made",
        "SELECT id, (p).a, (p).b, (p).*, s + 1 FROM made ORDER BY id",
        "SELECT a.id, b.id FROM made a JOIN made b ON a.p = b.p AND a.m = b.m ORDER BY 1, 2",
        "SELECT id, ms[1], m = ANY (ms), ms || m FROM made ORDER BY id",
        "SELECT enum_range(NULL::mood), enum_first(NULL::mood), enum_range('ok'::mood, NULL)",
        "SELECT pg_typeof(m), pg_typeof(s), pg_typeof(p), pg_typeof(ms), p::text, s::int8 FROM made ORDER BY id",
        "SELECT 100::small, 'ok'::mood < 'happy', ROW(1, 'a')::pair",
        f"SELECT {rng.choice(('ROW(1)', 'ROW(1, 2, 3)', 'ROW(now(), 2)', 'ROW(1, 2)'))}::pair",
        f"SELECT CAST({rng.choice(('ROW(1)', 'ROW(1, 2, 3)', 'ROW(now(), 2)', 'ROW(1, 2)'))} AS pair)",
        "INSERT INTO made (id, p) SELECT 9, ROW(1, 'a')",
        "SELECT 'none'::mood",
        "SELECT NULL::small, (-5)::small",
        "UPDATE made SET p.a = (p).a + 1, s = s + 50, m = 'ok' RETURNING *",
        "UPDATE made SET p = ROW(id, m::text), ms[2] = 'sad' WHERE id < 3 RETURNING *",
        f"INSERT INTO made VALUES {_row(rng, 1)} ON CONFLICT (id) DO UPDATE SET m = excluded.m RETURNING *",
        "ALTER TYPE mood ADD VALUE 'odd' BEFORE 'ok'",
        "ALTER TYPE mood ADD VALUE IF NOT EXISTS 'sad'",
        "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'",
        "ALTER DOMAIN small ADD CONSTRAINT d CHECK (VALUE <> 42)",
        "ALTER DOMAIN small DROP CONSTRAINT IF EXISTS c",
        "ALTER DOMAIN small SET DEFAULT 9",
        "ALTER TABLE made ALTER s TYPE int4, ALTER m TYPE text",
        "CREATE INDEX ON made (m, s)",
        "DROP TYPE mood",
        "DROP DOMAIN small",
        "SELECT column_name, data_type, udt_name, domain_name FROM information_schema.columns WHERE table_name = 'made'"
        " ORDER BY ordinal_position",
        "SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'made'::regclass AND attnum > 0"
        " ORDER BY attnum",
    )
    for key in range(rng.randrange(1, 5)):
        out.append(f"INSERT INTO made VALUES {_row(rng, key)}")
    out += [rng.choice(uses) for _ in range(rng.randrange(2, 8))]
    out += ["SELECT * FROM made ORDER BY id", "DROP TABLE IF EXISTS made"]
    return [*out, "DROP TYPE IF EXISTS mood, pair CASCADE", "DROP DOMAIN IF EXISTS small CASCADE"]


def names(rng: random.Random) -> list[str]:
    out = ["CREATE SCHEMA one", "CREATE SCHEMA two", "CREATE TABLE one.named (a int4 PRIMARY KEY, b text)"]
    uses = (
        "SET search_path = one, two",
        "SET search_path = two, public",
        "SET LOCAL search_path = one",
        'SET search_path = "$user", public',
        "SELECT current_schemas(false), current_schema",
        "CREATE TABLE named (a int4, c int4)",
        "CREATE TABLE two.named AS SELECT 1 AS a, 'two'::text AS b",
        "CREATE TEMP TABLE named (a int4, t text)",
        "CREATE TEMPORARY TABLE other (a int4) ON COMMIT DROP",
        "CREATE VIEW one.shown AS SELECT a FROM one.named",
        "CREATE VIEW two.naming AS SELECT 'one.named'::regclass::text AS name",
        "CREATE VIEW two.grouped AS SELECT a, b FROM one.named GROUP BY a",
        "ALTER TABLE one.named DROP CONSTRAINT named_pkey",
        "CREATE POLICY reading ON two.named USING (a IN (SELECT a FROM named))",
        "SELECT policyname, qual FROM pg_policies WHERE policyname = 'reading'",
        "INSERT INTO named VALUES (1), (2)",
        "INSERT INTO one.named VALUES (1, 'one') ON CONFLICT DO NOTHING",
        "SELECT * FROM named ORDER BY 1",
        "SELECT n.a FROM one.named n, one.shown s WHERE n.a = s.a",
        "SELECT one.named.a FROM one.named",
        "SELECT 'named'::regclass, to_regclass('two.named'), to_regclass('pg_temp.named') IS NULL",
        "SELECT schemaname, tablename FROM pg_tables WHERE schemaname IN ('one', 'two') ORDER BY 1, 2",
        "SELECT table_schema, table_name, table_type FROM information_schema.tables"
        " WHERE table_schema IN ('one', 'two') ORDER BY 1, 2",
        "SELECT nspname FROM pg_namespace WHERE nspname IN ('one', 'two', 'three') ORDER BY 1",
        "ALTER TABLE one.named SET SCHEMA two",
        "ALTER TABLE one.named RENAME TO renamed",
        "ALTER SCHEMA two RENAME TO three",
        "COMMENT ON TABLE one.named IS 'a table'",
        "COMMENT ON COLUMN one.named.b IS 'a column'",
        "COMMENT ON TABLE one.named IS NULL",
        "SELECT obj_description('one.named'::regclass), col_description('one.named'::regclass, 2)",
        "DROP TABLE named",
        "DROP TABLE two.named",
        "DROP SCHEMA one",
        "DROP SCHEMA two",
        "DROP SCHEMA IF EXISTS three",
        "CREATE SCHEMA IF NOT EXISTS one",
    )
    out += [rng.choice(uses) for _ in range(rng.randrange(3, 14))]
    if rng.random() < 0.3:
        out = ["BEGIN", *out, rng.choice(("COMMIT", "ROLLBACK"))]
    clean = "DROP SCHEMA IF EXISTS one, two, three CASCADE"
    return [*out, "RESET search_path", "DROP TABLE IF EXISTS named", "DROP TABLE IF EXISTS named", clean]
