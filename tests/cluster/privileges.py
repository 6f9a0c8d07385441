#!/usr/bin/python3
"""Who may do what: roles × statements × ways to send them. This server and PostgreSQL 15 agree on every cell."""

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError

ROLES = ("postgres", "chief", "owner", "writer", "reader", "columns", "member", "distant", "granter", "stranger",
         "all_reader", "all_writer", "watcher")
SETUP = """
CREATE ROLE chief SUPERUSER; CREATE ROLE owner; CREATE ROLE writer; CREATE ROLE reader; CREATE ROLE columns;
CREATE ROLE member; CREATE ROLE distant NOINHERIT; CREATE ROLE granter; CREATE ROLE stranger;
CREATE ROLE all_reader; CREATE ROLE all_writer; CREATE ROLE watcher;
GRANT reader, writer TO member; GRANT reader TO distant; GRANT pg_read_all_data TO all_reader;
GRANT pg_write_all_data TO all_writer; GRANT pg_monitor TO watcher;
GRANT CREATE ON SCHEMA public TO owner;
SET ROLE owner;
CREATE TABLE t (id int PRIMARY KEY, a int, b int UNIQUE, c text);
CREATE TABLE child (id int PRIMARY KEY, t_id int REFERENCES t);
CREATE TABLE counted (id serial PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, v int);
CREATE SEQUENCE s;
INSERT INTO t VALUES (1, 10, 100, 'one'), (2, 20, 200, 'two');
INSERT INTO child VALUES (1, 1);
GRANT INSERT, UPDATE, DELETE ON t, child, counted TO writer;
GRANT SELECT ON t, child, s TO reader;
GRANT SELECT (id, a), INSERT (id, a), UPDATE (a), REFERENCES (id) ON t TO columns;
GRANT SELECT, UPDATE ON t TO granter WITH GRANT OPTION;
GRANT TRUNCATE, REFERENCES ON t TO granter;
GRANT USAGE ON s TO writer; GRANT UPDATE ON s TO granter;
RESET ROLE;
CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE DOMAIN small AS int;
CREATE VIEW lowered AS SELECT lower(c) AS c FROM t; GRANT SELECT ON lowered TO PUBLIC;
REVOKE ALL ON FUNCTION lower(text), bit_or(int) FROM PUBLIC; REVOKE ALL ON TYPE mood FROM PUBLIC;
GRANT EXECUTE ON FUNCTION lower(text), bit_or(int) TO reader;
GRANT EXECUTE ON FUNCTION lower(text) TO granter WITH GRANT OPTION;
REVOKE ALL ON DOMAIN small FROM PUBLIC; REVOKE ALL ON LANGUAGE sql FROM PUBLIC;
GRANT USAGE ON TYPE mood TO owner, granter WITH GRANT OPTION; GRANT USAGE ON LANGUAGE sql TO writer;
SELECT lo_from_bytea(7, 'a'); ALTER LARGE OBJECT 7 OWNER TO owner; GRANT SELECT ON LARGE OBJECT 7 TO reader
"""
# Those of the first group also run prepared by another role, and those that are queries from a cursor and by COPY.
READS = (
    "SELECT * FROM t", "SELECT id FROM t WHERE id = 1", "SELECT a FROM t WHERE id = 1",
    "SELECT id FROM t WHERE b = 100", "SELECT count(*) FROM t", "SELECT 1 FROM t LIMIT 1",
    "SELECT t FROM t WHERE id = 1", "SELECT t.* FROM t WHERE id = 1", "SELECT id FROM t ORDER BY b",
    "SELECT max(a) FROM t GROUP BY c ORDER BY 1", "SELECT id, a FROM t JOIN child USING (id)",
    "SELECT a FROM t JOIN child c ON c.t_id = t.id", "SELECT 1 WHERE EXISTS (SELECT FROM t WHERE b = 1)",
    "WITH w AS (SELECT * FROM t) SELECT 1", "SELECT (SELECT max(id) FROM child)",
    "WITH w AS (SELECT id, a FROM t) SELECT id FROM w WHERE a = 10",
    "SELECT id FROM t UNION SELECT id FROM child ORDER BY 1", "SELECT x.id FROM t x, child y WHERE x.id = y.id",
    "SELECT tableoid IS NOT NULL FROM t LIMIT 1", "SELECT last_value FROM s", "SELECT * FROM child",
    "SELECT count(*) > 0 FROM pg_class", "SELECT rolname FROM pg_authid WHERE oid = 10",
    "SELECT usename FROM pg_shadow WHERE usesysid = 10", "SELECT rolname FROM pg_roles WHERE oid = 10",
    "SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' ORDER BY 1",
    "SELECT column_name FROM information_schema.columns WHERE table_name = 't' ORDER BY 1",
    "SELECT id FROM public.t WHERE id = 1", "SELECT lower(c) FROM t WHERE id = 1",
    "SELECT upper(c) FROM t WHERE id = 1", "SELECT c FROM lowered", "SELECT 'sad'::mood", "SELECT 5::small",
    "SELECT bit_or(n) FROM generate_series(1, 3) n",
)
CHANGES = (
    "SELECT id FROM t WHERE id = 1 FOR UPDATE", "SELECT id FROM t WHERE id = 1 FOR KEY SHARE",
    "SELECT t.id FROM t JOIN child ON child.id = t.id FOR UPDATE OF child", "INSERT INTO t VALUES (9, 9, 9, 'n')",
    "INSERT INTO t (id, a) VALUES (9, 9)", "INSERT INTO t (id, b) VALUES (9, 9)",
    "INSERT INTO t (id) VALUES (9) RETURNING id", "INSERT INTO t (id) VALUES (9) RETURNING b",
    "INSERT INTO t (id) SELECT id + 50 FROM child", "INSERT INTO t (id, a) SELECT id + 50, a FROM t",
    "INSERT INTO t (id) VALUES (1) ON CONFLICT DO NOTHING", "INSERT INTO t (id) VALUES (1) ON CONFLICT (id) DO NOTHING",
    "INSERT INTO t (id, a) VALUES (1, 3) ON CONFLICT (id) DO UPDATE SET a = excluded.a",
    "INSERT INTO t (id) VALUES (1) ON CONFLICT (b) DO NOTHING",
    "INSERT INTO t (id) VALUES (1) ON CONFLICT ON CONSTRAINT t_b_key DO NOTHING",
    "INSERT INTO t (id, a) VALUES (1, 3) ON CONFLICT (id) DO UPDATE SET b = 4 WHERE t.a = 10", "UPDATE t SET a = 1",
    "UPDATE t SET a = 1 WHERE id = 1", "UPDATE t SET a = a + 1 WHERE id = 1", "UPDATE t SET a = b",
    "UPDATE t SET b = 1 WHERE id = 1", "UPDATE t SET a = 1 WHERE id = 1 RETURNING c",
    "UPDATE t SET a = child.id FROM child WHERE child.t_id = t.id", "UPDATE t SET a = (SELECT max(id) FROM child)",
    "DELETE FROM child", "DELETE FROM child WHERE id = 1", "DELETE FROM child RETURNING id",
    "DELETE FROM child USING t WHERE t.id = child.t_id", "INSERT INTO child VALUES (5, 2)",
    "INSERT INTO child VALUES (5, 77)", "INSERT INTO counted (v) VALUES (1)",
    "INSERT INTO counted (id, v) VALUES (100, 1)", "INSERT INTO counted DEFAULT VALUES", "SELECT nextval('s') > 0",
    "SELECT setval('s', 5)", "SELECT nextval('s') > 0, currval('s') > 0",
)
OTHERS = (
    "EXPLAIN (COSTS OFF) SELECT b FROM t WHERE id = 1", "TRUNCATE t, child", "TRUNCATE child", "TRUNCATE t CASCADE",
    "TRUNCATE counted RESTART IDENTITY", "CREATE TABLE made (id int)", "CREATE SEQUENCE made", "DROP TABLE child",
    "DROP TABLE t", "DROP TABLE IF EXISTS nothing, child", "DROP SEQUENCE s", "DROP INDEX t_b_key",
    "ALTER TABLE t ADD d int", "ALTER TABLE t DROP c", "ALTER TABLE t RENAME TO tt", "ALTER TABLE t RENAME a TO aa",
    "ALTER TABLE t ALTER a SET DEFAULT 1", "ALTER TABLE IF EXISTS nothing ADD d int", "ALTER SEQUENCE s RESTART",
    "ALTER SEQUENCE s RENAME TO ss", "ALTER INDEX t_b_key RENAME TO i", "CREATE INDEX ON t (a)",
    "CREATE TABLE made (id int REFERENCES t)", "ALTER TABLE child ADD FOREIGN KEY (id) REFERENCES t (id)",
    "ALTER TABLE t OWNER TO owner", "ALTER TABLE t OWNER TO writer", "ALTER TABLE t OWNER TO CURRENT_USER",
    "ALTER SEQUENCE s OWNER TO writer", "ALTER TABLE t OWNER TO nobody", "REINDEX TABLE t", "REINDEX INDEX t_pkey",
    "ALTER TABLE t ENABLE ROW LEVEL SECURITY", "CREATE POLICY p ON t USING (true)", "DROP POLICY p ON t", "ANALYZE t",
    "COPY t TO STDOUT", "COPY t (id, a) TO STDOUT", "COPY t (b) TO STDOUT", "GRANT SELECT ON t TO stranger",
    "GRANT SELECT, DELETE ON t TO stranger", "GRANT ALL ON t TO stranger", "GRANT INSERT ON t TO stranger",
    "GRANT SELECT (a) ON t TO stranger", "GRANT UPDATE (c), SELECT ON t TO stranger",
    "GRANT SELECT ON t TO stranger WITH GRANT OPTION", "GRANT SELECT ON t TO PUBLIC WITH GRANT OPTION",
    "GRANT SELECT ON t TO nobody", "GRANT SELECT ON nothing TO stranger", "GRANT USAGE ON t TO stranger",
    "GRANT EXECUTE ON t TO stranger", "GRANT NONSENSE ON t TO stranger", "GRANT INSERT ON s TO stranger",
    "GRANT USAGE ON SEQUENCE s TO stranger", "GRANT USAGE ON SEQUENCE t TO stranger",
    "GRANT DELETE (a) ON t TO stranger", "GRANT SELECT (nothing) ON t TO stranger",
    "GRANT SELECT ON t TO stranger GRANTED BY owner", "REVOKE SELECT ON t FROM granter",
    "REVOKE SELECT ON t FROM reader", "REVOKE SELECT ON t FROM reader CASCADE",
    "REVOKE GRANT OPTION FOR SELECT ON t FROM granter", "REVOKE ALL ON t FROM owner",
    "REVOKE SELECT ON t FROM stranger", "GRANT SELECT ON ALL TABLES IN SCHEMA public TO stranger",
    "GRANT USAGE ON ALL SEQUENCES IN SCHEMA public TO stranger", "GRANT CREATE ON SCHEMA public TO stranger",
    "REVOKE USAGE ON SCHEMA public FROM PUBLIC", "GRANT USAGE ON SCHEMA nothing TO stranger",
    "GRANT CREATE ON DATABASE postgres TO stranger", "REVOKE CONNECT ON DATABASE postgres FROM PUBLIC",
    "REVOKE ALL ON t FROM reader", "REVOKE SELECT (a) ON t FROM reader", "REVOKE USAGE ON s FROM writer",
    "REVOKE ALL ON s FROM reader", "REVOKE SELECT ON lowered FROM PUBLIC", "GRANT SELECT ON LARGE OBJECT 7 TO stranger",
    "REVOKE SELECT ON LARGE OBJECT 7 FROM reader", "SELECT lo_get(7)", "UPDATE pg_largeobject SET data = ''",
    "SELECT lower('A')", "GRANT EXECUTE ON FUNCTION lower(text) TO stranger",
    "GRANT ALL ON FUNCTION lower(text) TO stranger",
    "REVOKE EXECUTE ON FUNCTION lower(text) FROM reader", "GRANT USAGE ON TYPE mood TO stranger",
    "GRANT USAGE ON DOMAIN small TO stranger", "GRANT USAGE ON TYPE int4 TO stranger",
    "GRANT USAGE ON LANGUAGE sql TO stranger", "CREATE TABLE made (m mood)", "CREATE TABLE made (m mood[])",
    "CREATE TABLE made (s small)", "ALTER TABLE t ADD m mood", "ALTER TABLE t ALTER a TYPE small",
    "CREATE DOMAIN smaller AS small", "CREATE TYPE pair AS (a mood, b int)",
    "ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC",
    "ALTER DEFAULT PRIVILEGES FOR ROLE owner REVOKE USAGE ON TYPES FROM PUBLIC",
    "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader",
    "ALTER DEFAULT PRIVILEGES FOR ROLE owner GRANT SELECT ON TABLES TO reader",
    "ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT USAGE ON SEQUENCES TO reader",
)
# What each role sees of the rights that there are.
ASKS = tuple(f"SELECT {', '.join(calls)}" for calls in (
    tuple(f"has_table_privilege('t', '{p}')" for p in (
        "SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER",
        "SELECT WITH GRANT OPTION", "INSERT, DELETE")),
    tuple(f"has_column_privilege('t', '{c}', '{p}')" for c in ("a", "b")
          for p in ("SELECT", "INSERT", "UPDATE", "REFERENCES")),
    tuple(f"has_any_column_privilege('t', '{p}')" for p in ("SELECT", "INSERT", "UPDATE", "REFERENCES")),
    tuple(f"has_sequence_privilege('s', '{p}')" for p in ("SELECT", "USAGE", "UPDATE")),
    ("has_schema_privilege('public', 'CREATE')", "has_schema_privilege('public', 'USAGE')",
     "has_database_privilege('postgres', 'CREATE')", "has_database_privilege('postgres', 'CONNECT')",
     "has_table_privilege('pg_authid', 'SELECT')", "has_table_privilege('public', 't', 'SELECT')",
     "has_table_privilege('reader', 't', 'SELECT')", "row_security_active('t')"),
    ("has_function_privilege('lower(text)', 'EXECUTE')",
     "has_function_privilege('lower(text)', 'EXECUTE WITH GRANT OPTION')",
     "has_function_privilege('upper(text)', 'EXECUTE')", "has_type_privilege('mood', 'USAGE')",
     "has_type_privilege('small', 'USAGE')", "has_type_privilege('int4', 'USAGE')",
     "has_language_privilege('sql', 'USAGE')", "has_language_privilege('writer', 'sql', 'USAGE')"),
)) + (
    "SELECT grantee, privilege_type, is_grantable FROM information_schema.table_privileges "
    "WHERE table_name = 't' ORDER BY 1, 2, 3",
    "SELECT grantee, column_name, privilege_type, is_grantable FROM information_schema.column_privileges"
    " WHERE table_name = 't' ORDER BY 1, 2, 3, 4",
)
SHOWN = ("SELECT relname, relowner::regrole, relacl::text FROM pg_class "
         "WHERE relnamespace = 2200 AND relkind IN ('r', 'S') ORDER BY 1",
         "SELECT attname, attacl::text FROM pg_attribute "
         "WHERE attrelid = 't'::regclass AND attacl IS NOT NULL ORDER BY 1",
         "SELECT proname, proacl::text FROM pg_proc "
         "WHERE proacl IS NOT NULL AND proname IN ('lower', 'bit_or') ORDER BY 1",
         "SELECT typname, typacl::text FROM pg_type WHERE typname IN ('mood', 'small') ORDER BY 1",
         "SELECT lanname, lanacl::text FROM pg_language WHERE lanname = 'sql'",
         "SELECT nspname, nspowner::regrole, nspacl::text FROM pg_namespace WHERE nspname = 'public'")
ROW_SECURITY = """
CREATE TABLE r (id int PRIMARY KEY, who name, v int, f text);
INSERT INTO r VALUES (1, 'reader', 1, '1'), (2, 'writer', 2, 'x'), (3, 'reader', 3, 'x'), (4, NULL, 4, '4');
GRANT ALL ON r TO reader, writer, member, columns, granter; GRANT SELECT ON r TO stranger; ALTER TABLE r OWNER TO owner;
CREATE POLICY own ON r USING (who = current_user);
CREATE POLICY looks ON r FOR SELECT TO writer USING (v > 2);
CREATE POLICY adds ON r FOR INSERT TO columns WITH CHECK (v < 10);
CREATE POLICY bounded ON r AS RESTRICTIVE TO reader, writer USING (v <> 3) WITH CHECK (v < 100);
CREATE POLICY joined ON r FOR SELECT TO granter USING (EXISTS (SELECT 1 FROM t WHERE t.id = r.id));
ALTER TABLE r ENABLE ROW LEVEL SECURITY
"""
ROW_STATEMENTS = (
    "SELECT id FROM r ORDER BY id", "SELECT count(*) FROM r", "SELECT id FROM r WHERE id = 2",
    "SELECT id FROM r WHERE f::int = 1", "SELECT r.id FROM r JOIN t ON t.id = r.id AND r.f::int = 1",
    "SELECT id FROM r WHERE id = 2 AND f::int = 1", "SELECT id FROM r ORDER BY id FOR UPDATE", "UPDATE r SET v = v + 1",
    "UPDATE r SET v = 500 WHERE id = 1", "UPDATE r SET who = 'other' WHERE id = 1", "UPDATE r SET v = 7",
    "DELETE FROM r", "DELETE FROM r WHERE id = 2 RETURNING id", "INSERT INTO r VALUES (10, current_user, 5, 'n')",
    "INSERT INTO r VALUES (10, 'other', 5, 'n')", "INSERT INTO r VALUES (10, 'other', 5, 'n') RETURNING id",
    "INSERT INTO r VALUES (10, current_user, 500, 'n')",
    "INSERT INTO r VALUES (2, current_user, 5, 'n') ON CONFLICT (id) DO UPDATE SET v = 6",
    "INSERT INTO r VALUES (1, current_user, 5, 'n') ON CONFLICT (id) DO UPDATE SET v = 6",
    "INSERT INTO r VALUES (2, current_user, 5, 'n') ON CONFLICT DO NOTHING", "TRUNCATE r", "COPY r TO STDOUT",
    "SELECT row_security_active('r')", "SELECT id FROM r WHERE id IN (SELECT id FROM t) ORDER BY id",
)


class Server:
    """A server, the session that looks after it and the one whose role changes."""

    def __init__(self, server):
        self.session = server.session(1, timeout=60)
        self.name = type(server).__name__

    def setup(self, text):
        for statement in text.split(";"):
            if statement.strip():
                self.session.query(statement)

    def answer(self, statement, send=None):
        """Tag and rows, or SQLSTATE and message; what the statement did is undone."""
        session = self.session
        session.query("BEGIN")
        try:
            result = (send or session.query)(statement)
            if statement.startswith("EXPLAIN"):
                return "explained"
            if statement.startswith(("GRANT", "REVOKE")) and " ALL TABLES " not in statement:
                return f"{result.tag} {[(notice.sqlstate, notice.message) for notice in result.notices]}"
            return f"{result.tag} {result.rows}"
        except ServerError as error:
            if " ALL TABLES " in statement or " ALL SEQUENCES " in statement:  # the server chooses the first
                return error.sqlstate
            return f"{error.sqlstate} {error.message}"
        finally:
            session.query("ROLLBACK")

    # The ways to run a statement as a role. Another role's plan must not bring its rights along.

    def plain(self, statement):
        return self.answer(statement)

    def extended(self, statement):
        return self.answer(statement, self.session.execute)

    def prepared(self, role, statement):
        """Planned and run by the superuser first; by the role then; by the superuser again."""
        session, answers = self.session, []
        session.query("RESET ROLE")
        session.query(f"PREPARE p AS {statement}")
        for who in ("postgres", role, "postgres"):
            session.query(f"SET ROLE {who}")
            answers.append(self.answer("EXECUTE p"))
        session.query(f"DEALLOCATE p; SET ROLE {role}")
        return " | ".join(answers)

    def cursor(self, statement):
        return self.answer(f"DECLARE c CURSOR FOR {statement}; FETCH 2 FROM c")

    def copied(self, statement):
        return self.answer(f"COPY ({statement}) TO STDOUT")


def compare(both, role, way, statement, differences, *more):
    ours, theirs = (getattr(server, way)(*more, statement) for server in both)
    if ours != theirs:
        differences.append(f"{role}, {way}: {statement}\n  {both[0].name}: {ours}\n  {both[1].name}: {theirs}")


def matrix(both, statements, ways, differences, roles=ROLES):
    cells = 0
    for role in roles:
        for server in both:
            server.session.query(f"SET ROLE {role}")
        for statement in statements:
            for way in ways:
                compare(both, role, way, statement, differences, *((role,) if way == "prepared" else ()))
                cells += 1
    for server in both:
        server.session.query("RESET ROLE")
    return cells


def test(run):
    cluster = servers.make(run, 1)
    # Statistics that come while it runs change its plans, and with them which row an error is about.
    oracle = servers.PostgresServer(run, 1, "oracle", settings=("autovacuum=off",))
    for server in (cluster, oracle):
        server.up()
    both = [Server(cluster), Server(oracle)]
    for server in both:
        server.setup(SETUP)
    differences = []
    roles = run.options.roles.split(",") if run.options.roles else ROLES

    def play(statements, *ways):
        return matrix(both, statements, ways, differences, roles)

    for statement in SHOWN:
        compare(both, "postgres", "plain", statement, differences)
    cells = play(READS, "plain", "extended", "prepared", "cursor", "copied")
    cells += play(CHANGES, "plain", "extended", "prepared")
    cells += play(OTHERS + ASKS, "plain")
    for server in both:
        server.setup(ROW_SECURITY)
    cells += play(ROW_STATEMENTS, "plain", "extended")
    cells += play([s for s in ROW_STATEMENTS if not s.startswith(("COPY", "TRUNCATE"))], "prepared")
    for server in both:
        server.session.query("ALTER TABLE r FORCE ROW LEVEL SECURITY")
        server.session.query("SET row_security = off")
    cells += play(ROW_STATEMENTS[:3], "plain")
    shown = "\n".join(differences[:run.options.shown])
    check(not differences, f"{len(differences)} of {cells} cells differ:\n{shown}")
    run.say(f"{cells} cells agree")
    cluster.down()
    oracle.down()


def add_options(parser):
    parser.add_argument("--roles", help="only these, with commas")
    parser.add_argument("--shown", type=int, default=20, help="how many differences are printed")


run_module.main(test, "privileges", deadline=600, add_options=add_options)
