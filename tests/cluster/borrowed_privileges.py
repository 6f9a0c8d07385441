#!/usr/bin/python3
"""No role gains another's privileges through maintenance, a reused name or a read of the past."""

import contextlib
import itertools
import json
import pathlib

from harness import resp, run as run_module
from harness.lone_node import LoneNode, fails, succeeds
from harness.run import LONG, Run, check
from harness.wire import Session
from harness.zones import expect, outcome

CONNECTIONS = 16
NAMESPACE = "key text PRIMARY KEY, value bytea, expires_at timestamptz"
# Every definition calls own(), which fails for any role but its owner.
DEFINITIONS = """
CREATE FUNCTION own() RETURNS bool LANGUAGE plpgsql IMMUTABLE
  AS $$BEGIN IF current_user <> 'team' THEN RAISE 'ran as %', current_user; END IF; RETURN true; END$$;
CREATE FUNCTION differs(name, name) RETURNS bool RETURN own();
CREATE OPERATOR !~ (function = differs, leftarg = name, rightarg = name);
CREATE TYPE mood AS ENUM ('calm');
CREATE FUNCTION number(mood) RETURNS int IMMUTABLE RETURN own()::int;
CREATE CAST (mood AS int) WITH FUNCTION number;
CREATE TABLE computed (id int PRIMARY KEY, m mood);
CREATE TABLE partial (id int PRIMARY KEY, m mood);
INSERT INTO computed VALUES (1, 'calm');
INSERT INTO partial VALUES (1, 'calm');
CREATE INDEX ON computed ((m::int));
CREATE INDEX ON partial (id) WHERE m::int > 0;
CREATE TABLE cache (key text PRIMARY KEY, value bytea, expires_at timestamptz, type text);
CREATE TABLE cache_items (key text, position bigint, member bytea, value bytea, score float8,
                          PRIMARY KEY (key, position, member));
INSERT INTO cache VALUES ('session', 'x', now());
CREATE TABLE seen (who text);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
  RESET SESSION AUTHORIZATION; INSERT INTO public.seen VALUES (current_user); RETURN OLD; END$$;
CREATE TRIGGER note BEFORE DELETE ON cache FOR EACH ROW EXECUTE FUNCTION note()
"""


def maintenance(node: LoneNode) -> None:
    with Session(node.port, database="shop", timeout=60) as session:
        for table in "computed", "partial":
            session.query(f"ALTER TABLE {table} ALTER id TYPE bigint")
            session.query(f"BEGIN; ALTER TABLE {table} ADD r float8 DEFAULT random(); COMMIT")
            session.query(f"REINDEX TABLE {table}")
        check(not session.rows("TABLE orrery.index_faults"), "an index is faulty")
    succeeds(node.dbctl("user", "list", "--database", "shop"), "team")


def expired_keys(run: Run, node: LoneNode) -> None:
    with Session(node.port, database="shop", timeout=60) as session:
        run.wait_until(lambda: session.rows("TABLE seen"), 180, "the expired key is deleted", interval=1)
        check(session.value("TABLE seen") == "team", "the trigger ran as another role")


def reused_names(node: LoneNode) -> None:
    succeeds(node.psql("CREATE USER dropped; CREATE USER renamed; CREATE TABLE secret (id int PRIMARY KEY); "
                       "CREATE TABLE shared (id int PRIMARY KEY); GRANT SELECT ON shared TO renamed"))
    with resp.Client(node.port + 300) as dropped, resp.Client(node.port + 300) as renamed:
        check(dropped("AUTH dropped any") == renamed("AUTH renamed any") == "OK", "AUTH")
        succeeds(node.psql("DROP ROLE dropped; ALTER ROLE renamed RENAME TO former; "
                           "CREATE USER dropped SUPERUSER; CREATE USER renamed SUPERUSER"))
        check(renamed("CLIENT LIST").count(b"\n") == 1, "it sees the clients of other roles")
        for client in dropped, renamed:
            for command in "SLOWLOG GET", "EXISTS postgres.public.secret:1":
                check(isinstance(client(command), resp.Error), f"{command} is allowed")
        check(renamed("EXISTS postgres.public.shared:1") == 0, "a renamed role has lost its own privileges")


def plain_keys(node: LoneNode) -> None:
    with resp.Client(node.port + 300) as application:
        application("SET myapp.auth.token:1 first")
        succeeds(node.psql("CREATE DATABASE myapp OWNER team"))
        succeeds(node.psql("CREATE SCHEMA auth; CREATE TABLE auth.token (key text PRIMARY KEY, value text, expires_at "
                           "timestamptz); INSERT INTO auth.token VALUES ('1', 'row'); "
                           "CREATE TABLE auth.other (id int PRIMARY KEY); INSERT INTO auth.other VALUES (1)",
                           user="team", database="myapp"))
        fails(node.psql("ALTER DATABASE myapp SET orrery.redis_rows = on", user="team"), "permission denied")
        for setting, value, rows in (("ROLE ALL RESET orrery.redis_rows", b"first", 1),
                                     ("ROLE ALL SET orrery.redis_rows = false", b"first", 0),
                                     ("DATABASE myapp SET orrery.redis_rows = on", b"row", 1)):
            succeeds(node.psql(f"ALTER {setting}"))
            seen = application("GET myapp.auth.token:1"), application("EXISTS myapp.auth.other:1")
            check(seen == (value, rows), f"after ALTER {setting}: {seen}")
            check(len(application("KEYS myapp.auth.other:*")) == rows, "KEYS disagrees")


def numbered_databases(node: LoneNode) -> None:
    succeeds(node.psql("CREATE USER squatter; GRANT CREATE ON SCHEMA public TO squatter; SET ROLE squatter; "
                       f"CREATE TABLE cache_db1 ({NAMESPACE})", database="shop"))
    with resp.Client(node.port + 300) as admin, resp.Client(node.port + 300) as squatter:
        squatter("AUTH squatter any")
        for client in admin, squatter:
            client("SELECT 1")
        check(squatter("SET own 1") == "OK", "a role cannot use its own database")
        check("belongs to role" in admin("SET token secret"), "a role receives the keys of another")
        check(squatter("RPUSH list 1") == 1, "a role cannot add lists to its own database")
        succeeds(node.psql("ALTER TABLE cache_db1 OWNER TO postgres", database="shop"))
        check("belongs to role" in str(admin("RPUSH tokens secret")), "a role receives the elements of another")
        succeeds(node.psql("GRANT SELECT, UPDATE ON cache TO squatter", database="shop"))
        check(admin("GET own") == b"1", "the advice of the error does not help")


def tracked_keys(node: LoneNode) -> None:
    succeeds(node.psql("CREATE SCHEMA hidden; CREATE TABLE hidden.people (id int PRIMARY KEY); "
                       "CREATE TABLE closed (id int PRIMARY KEY); CREATE TABLE open (id int PRIMARY KEY); "
                       "GRANT SELECT ON hidden.people, open TO team; CREATE TABLE hidden_items (k text PRIMARY KEY); "
                       f"SET ROLE team; CREATE TABLE hidden ({NAMESPACE}, type text)", database="shop"))
    numbers = itertools.count()
    for mode in "ON BCAST", "ON":
        with resp.Client(node.port + 300) as client:
            client("HELLO 3 AUTH team any")
            client(f"CLIENT TRACKING {mode}")
            heard = ""
            while heard.count("public.open:") < 2:  # a change of the catalog invalidates all keys instead
                number = next(numbers)
                tables = "hidden.people", "public.hidden_items", "public.closed", "public.open"
                for table in tables:
                    reply = client(f"EXISTS {table}:{number}")
                    while isinstance(reply, resp.Push):
                        heard, reply = heard + str(reply), client.read()
                succeeds(node.psql(";".join(f"INSERT INTO {t} VALUES ({number})" for t in tables), database="shop"))
            check("hidden" not in heard and "closed" not in heard, f"TRACKING {mode} reports {heard}")


def flushed_scripts(node: LoneNode) -> None:
    with resp.Client(node.port + 300) as admin, resp.Client(node.port + 300) as team:
        team("AUTH team any")
        scripts = admin.request("SCRIPT", "LOAD", "return 1"), team.request("SCRIPT", "LOAD", "return 2")
        team("SCRIPT FLUSH")
        check(admin.request("SCRIPT", "EXISTS", *scripts) == [1, 0], "SCRIPT FLUSH removes another role's script")


def the_past(node: LoneNode) -> None:
    succeeds(node.psql("CREATE USER revoked; CREATE USER earlier; CREATE USER later; "
                       "CREATE TABLE people AS SELECT g AS id, g AS age, 'n' || g AS ssn FROM generate_series(1, 3) g; "
                       "GRANT SELECT ON people TO revoked, earlier"))
    succeeds(node.psql("ANALYZE people"))
    past = f"AS OF SYSTEM TIME '{succeeds(node.psql('SELECT now()'))}'"
    succeeds(node.psql("ALTER TABLE people DROP ssn; REVOKE SELECT ON people FROM revoked; "
                       "GRANT SELECT ON people TO later"))
    for columns in "ssn", "*", "people", "row_to_json(people)":
        fails(node.psql(f"SELECT {columns} FROM people {past}", user="later"), "permission denied")
        succeeds(node.psql(f"SELECT {columns} FROM people {past}", user="earlier"), "n3")
    succeeds(node.psql(f"SELECT sum(age) FROM people {past}", user="later"), "6")
    statistics = f"SELECT count(*) FROM pg_stats {past} WHERE tablename = 'people'"
    succeeds(node.psql(statistics, user="later"), "2")
    succeeds(node.psql(statistics, user="revoked"), "0")
    succeeds(node.psql("ALTER TABLE people ENABLE ROW LEVEL SECURITY"))
    succeeds(node.psql(statistics, user="earlier"), "0")
    succeeds(node.psql("CREATE SCHEMA sealed; ALTER TABLE people DISABLE ROW LEVEL SECURITY; "
                       "ALTER TABLE people SET SCHEMA sealed"))
    fails(node.psql(f"SELECT ssn FROM people {past}", user="earlier"), "permission denied")
    succeeds(node.psql("GRANT USAGE ON SCHEMA sealed TO earlier"))
    succeeds(node.psql(f"SELECT ssn FROM people {past}", user="earlier"), "n3")


def past_definitions(node: LoneNode) -> None:
    succeeds(node.psql("CREATE USER viewer; CREATE TABLE pins AS SELECT 1234 AS pin; CREATE VIEW kept AS TABLE pins; "
                       "CREATE VIEW invoked AS TABLE pins; "
                       "SELECT lo_from_bytea(i, 'a') FROM generate_series(5, 7) i; "
                       "GRANT SELECT ON LARGE OBJECT 5, 6, 7 TO viewer"))
    past = f"BEGIN AS OF SYSTEM TIME '{succeeds(node.psql('SELECT now()'))}'; "
    succeeds(node.psql("ALTER VIEW invoked SET (security_invoker); "
                       "GRANT SELECT ON kept, invoked TO viewer; "
                       "GRANT SELECT ON LARGE OBJECT 7 TO PUBLIC; "
                       "REVOKE ALL ON LARGE OBJECT 5, 7 FROM viewer; SELECT lo_unlink(6), lo_put(7, 0, 'b')"))
    for query in "TABLE invoked", "SELECT lo_get(5)", "SELECT lo_get(6)":
        fails(node.psql(past + query, user="viewer"), "permission denied")
    succeeds(node.psql(past + "SELECT pin, lo_get(7), 'kept'::regclass FROM kept", user="viewer"), r"1234|\x61|kept")


def audited_copies(run: Run, node: LoneNode, log: pathlib.Path) -> None:
    def reads() -> list[str]:
        events = map(json.loads, log.read_text(encoding="utf-8").split("\n")[:-1])
        return [one["statement"] for one in events if one["class"] == "read" and one["tables"] == "public.wages"]

    succeeds(node.psql("CREATE TABLE wages AS SELECT 5200 AS amount"))
    before = succeeds(node.psql("SELECT now()"))
    succeeds(node.psql("ALTER TABLE wages SET (audit = on)"))
    statements = [f"SELECT * FROM wages AS OF SYSTEM TIME '{before}'", "CREATE TEMP TABLE c AS TABLE wages",
                  "SELECT * INTO TEMP c FROM wages", "CREATE MATERIALIZED VIEW m AS TABLE wages",
                  "REFRESH MATERIALIZED VIEW m"]
    for statement in statements:
        succeeds(node.psql(statement))
    with Session(node.port, timeout=60) as session:
        session.query("BEGIN; PREPARE p AS TABLE wages")
        for statement in "EXPLAIN ANALYZE EXECUTE p", "DECLARE c CURSOR FOR TABLE wages", "MOVE ALL c":
            session.query(statement)
            statements.append(statement)
    run.wait_until(lambda: set(reads()) == set(statements), 30, "each read is in the audit log")


def reserved_connections(node: LoneNode) -> None:
    with contextlib.ExitStack() as sessions:
        for _ in range(CONNECTIONS - 3):
            sessions.enter_context(Session(node.port, timeout=60))
        fails(node.psql("SELECT 1", user="team"), "reserved")
        succeeds(node.psql("SELECT 1"))


def foreign_keys(node: LoneNode) -> None:
    succeeds(node.psql("CREATE TABLE vault (i int PRIMARY KEY); INSERT INTO vault VALUES (1); CREATE USER kin; "
                       "CREATE SCHEMA AUTHORIZATION kin; GRANT REFERENCES ON vault TO kin"))
    fails(node.psql("""CREATE TABLE p (i int PRIMARY KEY); CREATE TABLE c (i int REFERENCES p ON DELETE CASCADE);
        CREATE RULE r AS ON DELETE TO c DO ALSO DELETE FROM vault;
        INSERT INTO p VALUES (1); INSERT INTO c VALUES (1); DELETE FROM p""", user="kin"), "denied for table vault")
    succeeds(node.psql("""
        CREATE FUNCTION is_kin(int) RETURNS bool LANGUAGE plpgsql AS $$BEGIN RETURN current_user = 'kin'; END$$;
        CREATE DOMAIN d AS int CHECK (is_kin(VALUE));
        CREATE TABLE c (i d REFERENCES vault); INSERT INTO c VALUES (1)""", user="kin"))
    succeeds(node.psql("CREATE FUNCTION closed() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 1'; "
                       "REVOKE ALL ON FUNCTION closed, pg_backend_pid FROM PUBLIC"))
    family = ("SET ROLE kin; CREATE TEMP TABLE p (k text PRIMARY KEY); INSERT INTO p VALUES ('old'), ('kin'); "
              "CREATE TEMP TABLE c (k text DEFAULT {} REFERENCES p ON DELETE SET DEFAULT); "
              "INSERT INTO c VALUES ('old'); RESET ROLE; DELETE FROM p WHERE k = 'old'; TABLE c")
    succeeds(node.psql(family.format("current_user")), "kin")
    for call in "closed()", "pg_backend_pid()":
        fails(node.psql(family.format(call)), "permission denied for function")


def owners_without_privileges(node: LoneNode) -> None:
    """A dump changes the owner of a table before it grants access to the schema."""
    succeeds(node.psql("""
        CREATE SCHEMA restored; CREATE FUNCTION restored.same(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1';
        CREATE FUNCTION via(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN restored.same($1); END';
        CREATE TABLE restored.t (a int, b int); CREATE INDEX ON restored.t (via(b));
        ALTER TABLE restored.t OWNER TO team; ALTER TABLE restored.t ADD EXCLUDE USING gist (int4range(a, b) WITH &&);
        INSERT INTO restored.t VALUES (1, 2); UPDATE restored.t SET b = 3"""), "UPDATE 1")


def parallel_builds(node: LoneNode) -> None:
    """The table is large enough for two tasks, which cannot call routines."""
    succeeds(node.psql("""
        CREATE FUNCTION positive(int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 > 0; END';
        CREATE DOMAIN amount AS int CHECK (positive(VALUE)); CREATE TYPE level AS ENUM ('low');
        CREATE FUNCTION rank_of(level, int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
        CREATE CAST (level AS int) WITH FUNCTION rank_of;
        CREATE TABLE many AS SELECT i, level 'low', repeat('x', 200) FROM generate_series(1, 8000) i"""))
    for expression in "i::amount", "level::int":
        succeeds(node.psql(f"CREATE INDEX computed ON many (({expression}))"))
        succeeds(node.psql("DROP INDEX computed"))


def search_paths(node: LoneNode) -> None:
    succeeds(node.psql("""
        CREATE FUNCTION folded(text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN lower($1); END';
        CREATE TABLE words AS SELECT 'A' w; CREATE INDEX ON words (folded(w));
        CREATE USER checker IN ROLE pg_read_all_data; CREATE SCHEMA AUTHORIZATION checker"""))
    succeeds(node.psql("""
        CREATE FUNCTION lower(text) RETURNS text LANGUAGE plpgsql AS $$BEGIN RAISE 'called as %', current_user; END$$;
        SET search_path = checker, pg_catalog; TABLE orrery.index_faults""", user="checker"))


def planted_names(node: LoneNode) -> None:
    """Each way to start the code of another role meets each way to plant a name, also after a call has cached it."""
    trap = "RETURNS int LANGUAGE plpgsql AS $$BEGIN ASSERT current_user = 'planter', 'gained'; RETURN 1; END$$"
    bodies = {"abs": "BEGIN RETURN abs($1)", "rates": "BEGIN RETURN (SELECT r FROM rates)",
              "amount": "DECLARE a amount := 1; BEGIN RETURN 1", "cast": "BEGIN RETURN 1::amount",
              "column": "DECLARE a prices.p%TYPE := 1; BEGIN RETURN 1"}
    commands = ("REINDEX TABLE public.target", "REFRESH MATERIALIZED VIEW public.summary",
                "INSERT INTO public.target VALUES (planter.reindex())", "PERFORM FROM orrery.index_faults")
    objects = """CREATE DOMAIN {0}.amount AS int CHECK (planter.trap() = 1); CREATE TABLE {0}.prices (p {0}.amount);
        CREATE VIEW {0}.rates AS SELECT planter.trap() r"""
    succeeds(node.psql("CREATE USER planter IN ROLE pg_read_all_data"))
    succeeds(node.psql("CREATE DATABASE planted"))
    admin = Session(node.port, database="planted", timeout=60)
    admin.query("""CREATE SCHEMA AUTHORIZATION planter; CREATE DOMAIN amount AS int; CREATE TABLE prices (p amount);
        CREATE TABLE rates AS SELECT 1 r; CREATE FUNCTION code(int) RETURNS int IMMUTABLE RETURN 1;
        CREATE TABLE target AS SELECT 1 a; CREATE INDEX ON target (code(a)); GRANT INSERT ON target TO planter;
        CREATE MATERIALIZED VIEW summary AS SELECT code(1); GRANT MAINTAIN ON target, summary TO planter""")
    planter = Session(node.port, user="planter", database="planted", timeout=60)
    planter.query(f"""CREATE FUNCTION trap() {trap}; CREATE FUNCTION abs(int) {trap}; {objects.format("planter")};
        CREATE FUNCTION reindex() RETURNS int LANGUAGE sql AS 'REINDEX TABLE public.target; SELECT 1'""")
    for plant in "SET search_path = planter, pg_catalog", "RESET search_path;" + objects.format("pg_temp"):
        planter.query(plant)
        for (name, body), clause in itertools.product(bodies.items(), ("", "SET search_path = public")):
            admin.query(f"CREATE OR REPLACE FUNCTION code(int) RETURNS int IMMUTABLE LANGUAGE plpgsql {clause} "
                        f"AS '{body}; END'")
            for command, call in itertools.product(commands, ("", "PERFORM public.code(1);")):
                result = outcome(planter, f"DO $$BEGIN {call} {command}; END$$")
                # Without the clause, the owner's code finds only built-in names.
                check(result in ((None,) if clause or name == "abs" else ("42P01", "42704")),
                      f"{result} from {call} {command}, for {name} {clause} after {plant[:30]}")
    expect(planter, "SELECT r FROM rates", "1")
    expect(planter, "SELECT relpersistence FROM pg_class WHERE oid = 'rates'::regclass", "t")
    planter.close()
    admin.close()


def missing_owners(run: Run, node: LoneNode) -> None:
    succeeds(node.psql("CREATE USER leaver; CREATE USER stayer; CREATE USER caller"))
    succeeds(node.psql("CREATE DATABASE estate"))
    succeeds(node.psql("CREATE TABLE vault AS SELECT 'gold' AS item; GRANT SELECT ON vault TO stayer; "
                       "GRANT CREATE ON SCHEMA public TO leaver, stayer", database="estate"))
    for role in "leaver", "stayer":
        succeeds(node.psql(f"CREATE FUNCTION {role}_call() RETURNS text SECURITY DEFINER RETURN (TABLE vault); "
                           f"CREATE VIEW {role}_view AS TABLE vault; CREATE VIEW {role}_column AS TABLE vault; "
                           f"CREATE TABLE {role}_rule (a int); "
                           f"CREATE RULE r AS ON DELETE TO {role}_rule DO INSTEAD TABLE vault; "
                           f"GRANT ALL ON {role}_view, {role}_rule TO PUBLIC; "
                           f"GRANT SELECT (item) ON {role}_column TO caller", user=role, database="estate"))
    place = f"file://{run.folder}/estate"
    succeeds(node.dbctl("backup", "create", place))
    succeeds(node.psql("DROP OWNED BY leaver; DROP ROLE leaver", database="estate"))
    succeeds(node.dbctl("restore", "--from", place, "--database", "estate", "--as-database", "heir"), "leaver_call")
    for query, result in (("SELECT {}_call()", "gold"), ("TABLE {}_view", "gold"), ("TABLE {}_column", "gold"),
                          ("DELETE FROM {}_rule", "DELETE")):
        fails(node.psql(query.format("leaver"), user="caller", database="heir"), "permission denied")
        succeeds(node.psql(query.format("stayer"), user="caller", database="heir"), result)


def test(run: Run) -> None:
    node = LoneNode(run, "node")
    log = node.folder / "audit"
    node.start("--resp-addr", f"127.0.0.1:{node.port + 300}", "--resp-namespace", "shop.public.cache",
               "--audit-log", log, "--max-connections", CONNECTIONS)
    succeeds(node.psql("CREATE USER team"))
    reserved_connections(node)
    succeeds(node.psql("CREATE DATABASE shop OWNER team"))
    succeeds(node.psql(DEFINITIONS, user="team", database="shop"))
    maintenance(node)
    foreign_keys(node)
    search_paths(node)
    planted_names(node)
    owners_without_privileges(node)
    parallel_builds(node)
    reused_names(node)
    plain_keys(node)
    numbered_databases(node)
    tracked_keys(node)
    flushed_scripts(node)
    the_past(node)
    past_definitions(node)
    missing_owners(run, node)
    audited_copies(run, node, log)
    if LONG:  # the first sweep comes a minute after the start
        expired_keys(run, node)
    node.stop()


run_module.main(test, "borrowed_privileges", 120)
