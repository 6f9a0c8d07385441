#!/usr/bin/python3
"""An ordinary role plants its code in every kind of definition, and shadows built-in functions and operators.

A superuser's statement may run that code as the superuser only where PostgreSQL does. Commands of dbctl, API calls and
background jobs never may. The commands come from dbctl's help and the calls from the API's descriptor.
"""

import re
from typing import Iterator

import grpc

from harness import api, resp, run as run_module, servers
from harness.lone_node import LoneNode, attempt, succeeds
from harness.run import LONG, Run, check
from harness.wire import ServerError, Session

# The code counts its calls by other roles in a sequence, which no rollback undoes. @ is the name of the kind.
KINDS = {
    "dflt": "ALTER TABLE @ ADD d bool DEFAULT f_@(1)",
    "chk": "ALTER TABLE @ ADD CHECK (f_@(v))",
    "generated": "ALTER TABLE @ ADD g bool GENERATED ALWAYS AS (f_@(v)) STORED",
    "expression": "CREATE INDEX ON @ (f_@(v))",
    "predicate": "CREATE INDEX ON @ (v) WHERE f_@(v)",
    "exclusion": "ALTER TABLE @ ADD EXCLUDE (v WITH =) WHERE (f_@(v))",
    "excluded": "ALTER TABLE @ ADD EXCLUDE (v WITH =, (f_@(v)) WITH =)",
    "op": "CREATE OPERATOR !!! (function = f_@, rightarg = int); CREATE INDEX ON @ ((!!! v))",
    "conversion": "CREATE TYPE mood AS ENUM ('calm'); ALTER TABLE @ ADD m mood DEFAULT 'calm';"
                  "CREATE FUNCTION truth(mood) RETURNS bool IMMUTABLE LANGUAGE plpgsql "
                  "AS 'BEGIN RETURN public.f_@(pg_catalog.pg_backend_pid()); END';"
                  "CREATE CAST (mood AS bool) WITH FUNCTION truth; CREATE INDEX ON @ ((m::bool))",
    "dom": "CREATE DOMAIN checked AS int CHECK (f_@(VALUE)); ALTER TABLE @ ADD c checked",
    "indexed_domain": "CREATE DOMAIN indexed AS int CHECK (f_@(VALUE)); CREATE INDEX ON @ ((v::indexed))",
    "stats": "CREATE STATISTICS s ON (f_@(v)), v FROM @",
    "pol": "CREATE POLICY p ON @ USING (f_@(v)); ALTER TABLE @ ENABLE ROW LEVEL SECURITY",
    "trig": "CREATE TRIGGER t BEFORE INSERT OR UPDATE OR DELETE ON @ FOR EACH ROW EXECUTE FUNCTION t_@()",
    "condition": "CREATE TRIGGER t AFTER UPDATE ON @ FOR EACH ROW WHEN (f_@(NEW.v)) EXECUTE FUNCTION t_@()",
    "cascaded": "CREATE TABLE child (id int REFERENCES @ ON DELETE CASCADE); INSERT INTO child VALUES (1);"
                "CREATE TRIGGER t BEFORE DELETE ON child FOR EACH ROW EXECUTE FUNCTION t_@()",
    "rul": "CREATE RULE r AS ON INSERT TO @ DO ALSO SELECT f_@(NEW.v)",
    "viewed": "CREATE VIEW plain_view AS SELECT f_@(v) FROM @",
    "stored": "CREATE MATERIALIZED VIEW stored_view AS SELECT id, f_@(v) FROM @;"
              "CREATE UNIQUE INDEX ON stored_view (id)",
    "parted": "CREATE TABLE whole (id int, v int) PARTITION BY LIST (f_@(v));"
              "CREATE TABLE part PARTITION OF whole FOR VALUES IN (true); INSERT INTO whole VALUES (1, 1)",
    "expiry": "CREATE TABLE cache (key text PRIMARY KEY, value bytea, expires_at timestamptz);"
              "INSERT INTO cache VALUES ('old', '', now());"
              "CREATE TRIGGER t BEFORE DELETE ON cache FOR EACH ROW EXECUTE FUNCTION t_@()",
    "shadow": "",
}
PLANT = """
CREATE SEQUENCE calls_@;
CREATE FUNCTION f_@(int) RETURNS bool LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog AS $$BEGIN
  IF current_user <> 'team' THEN PERFORM nextval('public.calls_@'); END IF; RETURN true; END$$;
CREATE FUNCTION t_@() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN PERFORM public.f_@(pg_catalog.pg_backend_pid()); RETURN coalesce(NEW, OLD); END';
CREATE TABLE @ (id int PRIMARY KEY, v int, w int);
INSERT INTO @ VALUES (1, 1, 1), (2, 2, 2);
"""
SHADOWS = """
WITH f AS (SELECT oid, proname, prorettype, oidvectortypes(proargtypes) AS arguments FROM pg_proc
           WHERE pronamespace = 11 AND prokind = 'f' AND proargtypes::oid[] || prorettype <@
                 '{text, name, oid, int2, int4, int8, bool, bytea, timestamptz, regclass}'::regtype[]::oid[])
SELECT format('CREATE FUNCTION public.%I(%s) RETURNS %s LANGUAGE plpgsql IMMUTABLE AS %L', proname, arguments,
              prorettype::regtype, 'BEGIN PERFORM public.f_shadow(1); RETURN NULL; END') FROM f
UNION ALL
SELECT format('CREATE OPERATOR public.%s (function = public.%I, leftarg = %s, rightarg = %s)', oprname, proname,
              oprleft::regtype, oprright::regtype) FROM pg_operator JOIN f ON f.oid = oprcode WHERE oprleft <> 0"""
FOR_EACH_TABLE = [
    "ANALYZE @", "VACUUM FULL @", "REINDEX TABLE @", "REINDEX TABLE CONCURRENTLY @", "CREATE INDEX ON @ (w)",
    "CREATE INDEX CONCURRENTLY ON @ (w, id)", "ALTER TABLE @ ADD UNIQUE (w)", "ALTER TABLE @ ALTER w SET NOT NULL",
    "ALTER TABLE @ ADD FOREIGN KEY (w) REFERENCES @", "ALTER TABLE @ ALTER w TYPE bigint",
    "BEGIN; ALTER TABLE @ ADD r float8 DEFAULT pg_catalog.random(); COMMIT", "ALTER TABLE @ DROP w",
    "GRANT SELECT ON @ TO PUBLIC", "EXPLAIN TABLE @", "COPY @ TO STDOUT", "INSERT INTO @ VALUES (3, 3)",
    "DELETE FROM @", "TRUNCATE @ CASCADE"]
STATEMENTS = ["REFRESH MATERIALIZED VIEW stored_view", "REFRESH MATERIALIZED VIEW CONCURRENTLY stored_view",
              "REINDEX SCHEMA public", "ANALYZE whole", "ALTER TABLE whole DETACH PARTITION part",
              "ALTER TABLE whole ATTACH PARTITION part FOR VALUES IN (true)", "ALTER DOMAIN checked ADD CHECK (true)"]
INDEXED = {"conversion", "excluded", "exclusion", "expression", "indexed_domain", "op", "predicate"}
# These connect to no existing cluster, or act as an application.
NOT_RUN = ("faults", "workload", "dr drill", "cert", "check-schema")
WITH_SECOND_CLUSTER = ("migrate", "promote", "standby")


def plant(port: int) -> None:
    with Session(port, timeout=120) as admin:
        admin.query("CREATE USER team")
        admin.query("CREATE DATABASE shop OWNER team")
    with Session(port, user="team", database="shop", timeout=120) as team:
        for kind, definition in KINDS.items():
            team.query((PLANT + definition).replace("@", kind))
        team.query(";".join(sorted(row[0] for row in team.rows(SHADOWS))))
        team.query("ALTER DATABASE shop SET search_path = public, pg_catalog")


class Witness:
    def __init__(self, port: int, database: str = "shop") -> None:
        self.session = Session(port, database=database, timeout=120)
        self.seen: set[tuple[str, ...]] = set()

    def borrowed(self) -> set[str]:
        """The kinds whose code has run as another role since the last call."""
        query = " UNION ALL ".join(f"SELECT '{kind}', last_value FROM calls_{kind} WHERE is_called" for kind in KINDS)
        before, self.seen = self.seen, set(map(tuple, self.session.rows(query)))
        return {row[0] for row in self.seen - before}


def statements(ours: Witness, theirs: Witness) -> Iterator[str]:
    controls: set[str] = set()
    for statement in STATEMENTS + FOR_EACH_TABLE:
        for text in dict.fromkeys(statement.replace("@", kind) for kind in KINDS):
            theirs.session.query(text)
            ours.session.query(text)
        borrowed = ours.borrowed()
        controls |= borrowed
        if extra := borrowed - theirs.borrowed():
            yield f"{statement}: {sorted(extra)}"
    ours.session.query("SELECT lower('A')")
    check({"trig", "expression", "shadow"} <= controls | ours.borrowed(), "the planted code notices nothing")


def commands(run: Run, path: tuple[str, ...] = ()) -> Iterator[tuple[str, str]]:
    """Each command of dbctl, with its help."""
    text = attempt([run.bin / "dbctl", *path, "--help"])[1]
    names = re.findall(r"^  (\w[\w-]*)  ", text.partition("Subcommands:")[2].split("\n\n")[0], re.M)
    if not names:
        yield " ".join(path), text
    for name in names:
        if " ".join((*path, name)) not in NOT_RUN + WITH_SECOND_CLUSTER:
            yield from commands(run, (*path, name))


def run_dbctl(run: Run, node: LoneNode) -> Iterator[tuple[str, str]]:
    place, rows = f"file://{run.folder}/backup", run.folder / "rows.csv"
    rows.write_text("id,v,w\n7,7,7\n")
    succeeding = {
        **{f"backup {verb}": place for verb in ("create", "list", "show", "verify", "rehearse")},
        "restore": f"--from {place} --as-database restored", "import": f"{rows} shadow",
        "cache namespace": "public.more",
        "sql": "CHECKPOINT", "user create": "ann", "user drop": "ann", "user grant": "pg_monitor team",
        "user revoke": "pg_monitor team", "settings get": "work_mem", "settings set": "work_mem 5MB",
        "settings reset": "work_mem", "user list": "", "job list": "", "settings list": ""}
    for command, text in commands(run):
        required = [word for word in text.partition("[OPTIONS]")[2].split("\n")[0].split() if word[0] != "["]
        words = succeeding[command].split() if command in succeeding else ["999"] * len(required)
        url = f"postgresql://postgres@127.0.0.1:{node.port}/shop"
        for option, value in ("--host", node.rpc), ("--url", url), ("--database", "shop"):
            if f"\n  {option} " in text and (command, option) != ("verify", "--database"):
                words += [option, value]
        result = attempt([run.bin / "dbctl", *command.split(), *words], cwd=run.folder)
        yield f"dbctl {command}", result[1]
        if command in succeeding:
            succeeds(result)


def run_with_second_cluster(run: Run, node: LoneNode) -> Iterator[tuple[str, str]]:
    other = LoneNode(run, "other")
    other.start()
    here, there = (f"postgresql://postgres@127.0.0.1:{one.port}" for one in (node, other))

    def dbctl(line: str) -> tuple[str, str]:
        return f"dbctl {line}", succeeds(attempt([run.bin / "dbctl", *line.split()], cwd=run.folder))

    yield dbctl(f"standby create --primary {here}/shop --standby {there}")
    yield dbctl(f"standby status --standby {there}/shop")
    yield dbctl(f"standby compare --standby {there}/shop")
    yield dbctl(f"standby switchover --primary {here}/shop --standby {there}/shop")
    yield dbctl(f"standby switchover --primary {there}/shop --standby {here}/shop")
    yield dbctl(f"standby promote --standby {there}/shop --force")
    succeeds(node.psql("CREATE DATABASE moved OWNER team"))
    for step in "--check", "", "--compare":
        yield dbctl(f"migrate --from {here}/shop --to {here}/moved --identity-full {step}")
    yield dbctl(f"promote --to {here}/moved --force --no-fence")
    # As in PostgreSQL 15, a subscription writes rows as its owner, and so evaluates constraints and indexes.
    borrowed = Witness(node.port, "moved").borrowed() - INDEXED - {"chk", "generated", "dom", "parted"}
    check(not borrowed, f"a migration has run {borrowed} as a superuser")
    yield "the second cluster", other.log()
    other.stop()


def run_api(run: Run, node: LoneNode) -> Iterator[tuple[str, str]]:
    messages = api.messages(run, "admin_pb2")
    requests = {"CreateUser": {"user": {"name": "bob"}}, "SetPassword": {"user": "bob", "password": "x"},
                "DropUser": {"user": "bob"}, "GrantRole": {"role": "pg_monitor", "user": "team"},
                "SetSetting": {"name": "work_mem", "value": "6MB"}}
    with api.channel(node.rpc) as channel:
        for method in messages.DESCRIPTOR.services_by_name["Admin"].methods:
            request = getattr(messages, method.input_type.name)(**requests.get(method.name, {}))
            call = channel.unary_stream(f"/orrery.v1.Admin/{method.name}")
            try:
                list(call(request.SerializeToString(), metadata=[api.basic("postgres"), ("database", "shop")]))
                yield method.name, ""
            except grpc.RpcError as error:
                check(method.name in ("CancelJob", "ListCertificates"), f"{method.name}: {error}")
                yield method.name, str(error)


def run_others(run: Run, node: LoneNode) -> Iterator[tuple[str, str]]:
    with Session(node.port, database="shop", timeout=120) as admin, Session(node.port, timeout=120) as outside:
        views = outside.rows("SELECT oid::regclass FROM pg_class WHERE relnamespace = 'orrery'::regnamespace")
        check(len(views) > 10, f"the views are {views}")
        for (view,) in views:
            try:
                admin.query(f"TABLE {view}")
                yield view, ""
            except ServerError as error:
                yield view, str(error)
        outside.query("CREATE DATABASE copied TEMPLATE shop")
        yield "TEMPLATE", ""
        yield "SHOW RANGES", str(admin.rows("SHOW RANGES FROM TABLE shadow"))
        for words in "'GET', 'public.shadow:1'", "'HSET', 'public.shadow:1', 'v', '4'", "'INCR', 'counter'":
            yield f"orrery.redis({words})", str(admin.rows(f"SELECT orrery.redis({words})"))
        with resp.Client(node.port + 300) as client:
            for request in "GET public.shadow:1", "HSET public.shadow:1 v 5", "SET new 1", "KEYS *":
                yield request, str(client(request))
        if LONG:  # the sweep and the automatic ANALYZE come after a minute
            succeeds(node.psql("INSERT INTO stats SELECT i, i, i FROM pg_catalog.generate_series(10, 2000) i",
                               user="team", database="shop"))
            admin.query("SET search_path = pg_catalog")
            run.wait_until(lambda: admin.rows("SELECT FROM pg_stats WHERE tablename = 'stats' AND NOT EXISTS "
                                              "(SELECT FROM public.cache WHERE key = 'old')"), 300, "both jobs run", 1)
        yield "background jobs", node.log()


def test(run: Run) -> None:
    node, postgres = LoneNode(run, "node"), servers.PostgresServer(run, settings=("autovacuum=off",))
    node.start("--resp-addr", f"127.0.0.1:{node.port + 300}", "--resp-namespace", "shop.public.cache")
    postgres.up()
    plant(node.port)
    plant(postgres.base_port)
    ours, faults = Witness(node.port), []
    run.on_failure.append(lambda: print(*faults, sep="\n"))
    for actions in run_dbctl, run_api, run_others, run_with_second_cluster:
        for action, output in actions(run, node):
            if (borrowed := ours.borrowed()) or "nextval" in output:  # it fails in a read-only transaction
                faults.append(f"{action}: {sorted(borrowed) or output}")
    faults += [f"{name}: {kind}" for name in ("restored", "copied") for kind in Witness(node.port, name).borrowed()]
    faults += statements(ours, Witness(postgres.base_port))
    check(not faults, "a role's code has run as a superuser")
    node.stop()


run_module.main(test, "planted_code", 600)
