#!/usr/bin/python3
"""dbctl migrate and promote with an operator's repetitions and slips. Each ends with equal data, a warning, or a
refusal that has changed nothing."""

import json
import subprocess

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true, start_postgres
from harness.run import check
from harness.slips import doctor
from harness.wire import Session
from harness.zones import expect

QUEUE = "CREATE TABLE queue (id serial PRIMARY KEY); INSERT INTO queue VALUES (DEFAULT), (DEFAULT)"


class Pair:
    """A new database on both servers."""

    def __init__(self, run, ports, database, name=None):
        self.run, self.ports, self.database, self.name = run, ports, database, name or database
        for port in ports:
            Session(port, timeout=60).query(f"CREATE DATABASE {database}")
        self.urls = [f"postgresql://postgres@127.0.0.1:{port}/{database}" for port in ports]
        with self.source() as session:
            session.query(QUEUE)

    def source(self):
        return Session(self.ports[0], database=self.database, timeout=60)

    def target(self):
        return Session(self.ports[1], database=self.database, timeout=60)

    def dbctl(self, *words, refusal=None, name=None):
        done = subprocess.run([self.run.bin / "dbctl", *words, "--to", self.urls[1], "--name", name or self.name,
                               "--format=json"], capture_output=True, text=True, check=False)
        check(done.returncode == 1 and refusal in done.stderr if refusal else done.returncode == 0,
              f"{words}: expected {refusal or 'success'}: {done.stdout}{done.stderr}")
        return None if refusal else json.loads(done.stdout)

    def migrate(self, *words, user="postgres", **more):
        return self.dbctl("migrate", "--from", self.urls[0].replace("postgres@", f"{user}@"), *words, **more)


def warns(report, *texts):
    for text in texts:
        check(text in " ".join(report["warnings"]), f"no warning about {text}: {report}")


def finished_cutovers(first, second):
    first.migrate("--cutover", "--reverse")
    first.target().query("DELETE FROM queue")
    report = first.migrate("--no-schema", "--cutover", "--reverse")
    check(report["already_finished"] and report["rows_compared"] == 2, f"{report}")
    first.migrate("--no-schema", refusal="already cut over")
    first.migrate("--no-schema", name="other", refusal="subscribes to the target")
    expect(first.source(), "DELETE FROM queue", "25006")
    second.source().query("SELECT lo_from_bytea(7, repeat('x', 1100000)::bytea), lo_create(8);"
                          "GRANT SELECT ON LARGE OBJECT 7 TO guest")
    second.migrate("--cutover", "--reverse", "--large-objects")  # under the same name
    expect(second.target(), "SET ROLE guest; SELECT length(lo_get(7))", "1100000")
    for pair, total in (first, 3), (second, 6):
        pair.target().query("INSERT INTO queue DEFAULT VALUES")
        await_true(pair.run, pair.source(), f"SELECT sum(id) = {total} FROM queue")
    second.migrate("--back", name="other", refusal="needs a finished cutover")
    second.target().query("SELECT lo_unlink(8)")
    second.migrate("--back", refusal="large objects differ")
    second.target().query("SELECT lo_put(7, 0, 'y')")
    for is_repeated in False, True:
        report = second.migrate("--back", "--large-objects")
        check(report["verified"] and report["already_finished"] == is_repeated, f"{report}")
    expect(second.target(), "DELETE FROM queue", "25006")
    expect(second.source(), "INSERT INTO queue DEFAULT VALUES RETURNING id > 3", "t")
    second.migrate("--no-schema", "--cutover", refusal="already moved back")
    first.source().query("SET transaction_read_only = off; ALTER DATABASE first RESET ALL")
    first.migrate("--no-schema", "--cutover", refusal="writable again")
    second.migrate("--no-schema", "--skip-unreplicated", name="other", refusal="already has rows")


def failed_comparison(pair):
    pair.source().query("CREATE MATERIALIZED VIEW total AS SELECT sum(id) FROM queue")
    pair.migrate()
    pair.target().query("REFRESH MATERIALIZED VIEW total; DELETE FROM queue WHERE id = 1")
    for _ in range(2):
        pair.migrate("--cutover", "--verify=after", refusal="queue differs")
    expect(pair.target(), "TABLE total", "2")
    pair.migrate("--cutover", "--reverse", refusal="without --reverse")
    check(not pair.migrate("--cutover", "--accept-unverified")["verified"], "reported as equal")
    pair.migrate("--cutover", refusal="queue differs")
    pair.target().query("INSERT INTO queue VALUES (1)")
    check(pair.migrate("--cutover")["verified"], "the repair is not recognized")


def unverified_return(pair):
    pair.source().query("""CREATE USER web; ALTER ROLE web SET search_path = 'a-b', "it's"; CREATE TYPE e AS ENUM ();
        CREATE TABLE old (id int PRIMARY KEY, q int REFERENCES queue); CREATE INDEX i ON old (q)""")
    check(not pair.migrate()["warnings"], "equal definitions differ")
    expect(pair.target(), "SELECT rolconfig[1] FROM pg_roles WHERE rolname = 'web'", 'search_path="a-b", "it\'s"')
    pair.source().query("ALTER TYPE e ADD VALUE 'b'; DROP INDEX i; CREATE UNIQUE INDEX i ON old (q); "
                        "ALTER ROLE web NOLOGIN; ALTER TABLE old DROP CONSTRAINT old_q_fkey, "
                        "ADD FOREIGN KEY (q) REFERENCES queue ON DELETE CASCADE")
    warns(pair.migrate("--check"), "type public.e", "public.i", "role web", "old_q_fkey")
    replace = "DROP TABLE old; CREATE TABLE old (id int PRIMARY KEY)"
    pair.source().query(f"{replace}; INSERT INTO old VALUES (1)")
    await_true(pair.run, pair.target(), "SELECT error LIKE '%was replaced%' FROM orrery.subscriptions")
    pair.target().query(f"{replace}; DELETE FROM queue WHERE id = 1")
    pair.migrate("--cutover", "--reverse", "--verify=after", refusal="queue differs")
    expect(pair.target(), "TABLE old", "1")
    expect(pair.source(), "BEGIN READ WRITE; CREATE TABLE lost ()", "25006")
    pair.migrate("--back", refusal="--accept-unverified")
    pair.migrate("--cutover", "--accept-unverified")
    pair.target().query('CREATE TABLE U&"added\\001B" ()')
    pair.migrate("--back", refusal=r"added\x1B")
    pair.target().query('DROP TABLE U&"added\\001B"')
    pair.migrate("--back", refusal="--accept-unverified")
    check(not pair.migrate("--back", "--accept-unverified")["verified"], "reported as equal")
    expect(pair.source(), "DELETE FROM queue WHERE id = 1 RETURNING id", "1")


def promotions_without_fence(pair, session):
    alter = f"ALTER SUBSCRIPTION {pair.name}"
    session.query(f"{alter} DISABLE; {alter} CONNECTION '{pair.urls[0].replace('postgres@', 'stranger@')}'")
    pair.dbctl("promote", "--force", "--fence", refusal="cannot be fenced")
    session.query(f"{alter} CONNECTION 'host={pair.run.folder}'")  # no server responds there
    for slot in "NONE", pair.name:  # a restored subscription has no slot
        session.query(f"{alter} SET (slot_name = {slot})")
        plan = str(pair.dbctl("promote", "--dry-run")["steps"])
        check(("fence the publisher" in plan) == (slot != "NONE"), f"with the slot {slot}: {plan}")
    session.query(f"{alter} CONNECTION '{pair.urls[0]}'; {alter} ENABLE")


def foreign_fence(pair, address):
    """One target returns with a recorded pause, after another has replaced the source."""
    report = pair.migrate("--standby", "--dry-run")
    pair.migrate("--standby")
    first, identity = pair.target(), report["sides"]["target"].split("(")[1][:-1]
    first.query("SET default_transaction_read_only = off")
    first.query("CREATE DATABASE fenced2")
    promotions_without_fence(pair, first)
    expect(first, "SET ROLE app; ALTER DATABASE standby SET dbctl.pause = 'target x'", "42501")
    for state in "DISABLE", "ENABLE":
        first.query(f"RESET ROLE; ALTER SUBSCRIPTION {pair.name} {state}")
        pair.dbctl("migrate", "--force", "--from", pair.urls[0].replace("fenced", "standby"), refusal="not the source")
    pair.urls[1] += "2"
    pair.migrate(name="second")
    pair.source().query("CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO "
                        "public.queue DEFAULT VALUES; END'; CREATE EVENT TRIGGER audit ON ddl_command_end "
                        "EXECUTE FUNCTION audit()")
    pair.dbctl("promote", "--force", "--fence", name="second")
    expect(pair.target(), "SELECT state FROM orrery.jobs WHERE kind = 'database fence'", "done")
    expect(pair.source(), "BEGIN READ WRITE; DELETE FROM queue", "25006")
    expect(pair.source(), "SET default_transaction_read_only = off; BEGIN READ WRITE; CREATE VIEW v AS SELECT", "25006")
    pair.urls[1] = pair.urls[1][:-1]
    pair.run.wait_until(lambda: "has replaced" in str(doctor(pair.run, address)), 30, "the doctor's finding", 0.3)
    pair.dbctl("promote", refusal="has replaced the publisher")
    first.query(f"ALTER DATABASE fenced SET dbctl.pause = 'source {identity} fenced'")
    pair.migrate("--cutover", refusal="already replaced")
    warns(pair.migrate(), "has replaced the source")
    expect(pair.source(), "BEGIN READ WRITE; DELETE FROM queue", "25006")


def standby(pair):
    pair.source().query("""
        CREATE USER app REPLICATION; CREATE USER guest; ALTER DATABASE standby OWNER TO app;
        REVOKE CONNECT ON DATABASE standby FROM PUBLIC; ALTER DATABASE standby SET search_path = "$user", public, s;
        ALTER ROLE postgres IN DATABASE standby SET app.tenant = 'it''s'; GRANT SELECT ON queue TO guest;
        CREATE SEQUENCE invoices; CREATE TABLE docs (doc json); ALTER TABLE docs REPLICA IDENTITY FULL;
        CREATE EXTENSION citext; CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'""")
    pair.migrate("--check", user="app", refusal="pg_read_all_stats")
    pair.migrate("--cutover", "--reverse", refusal="could not update public.docs")
    dump = pair.run.folder / "pg_dump"
    dump.write_text('#!/bin/sh\ncase "$*" in *hunter*) exit 1; esac\necho "NEWER SYNTAX $PGPASSWORD;"\n')
    dump.chmod(0o755)
    pair.migrate("--check", f"--pg-dump={dump}", user="postgres:hunter%32", refusal="NEWER SYNTAX hunter2")
    dump.write_text("#!/bin/sh\necho 'CREATE TABLE public.m ();\nGRANT MAINTAIN ON TABLE public.m TO guest;\n"
                    "GRANT SELECT,MAINTAIN,UPDATE ON TABLE public.m TO guest;'\n")
    pair.migrate("--check", f"--pg-dump={dump}")
    dump.write_text("#!/bin/sh\necho 'CREATE TABLE public.b (id int);\nCREATE TABLE public.k (\n    x int,\n"
                    "    CONSTRAINT n NOT NULL id\n)\nINHERITS (public.b);\nINSERT INTO public.k DEFAULT VALUES;'\n")
    pair.migrate("--check", f"--pg-dump={dump}", refusal="not-null constraint")
    report = pair.migrate()
    check(not report["warnings"], f"{report}")
    expect(pair.target(), "SELECT concat_ws(' ', has_database_privilege('guest', oid, 'CONNECT'), datdba::regrole, "
           "current_setting('search_path'), current_setting('app.tenant')) FROM pg_database WHERE datname = 'standby'",
           'f app "$user", public, s it\'s')
    pair.source().query("CREATE UNIQUE INDEX u ON queue (id); ALTER TABLE queue ADD CONSTRAINT c CHECK (id > 0);"
                        "CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 2';"
                        "REVOKE SELECT ON queue FROM guest; ALTER TABLE queue ADD later int")
    warns(pair.migrate("--check"), "public.u", "constraint c", "routine public.f()", "privileges on public.queue",
          "column later")
    pair.target().query("CREATE TABLE late ()")
    pair.migrate("--compare", refusal="later")
    pair.dbctl("promote", refusal="publisher is alive")
    report = pair.dbctl("promote", "--force")
    expect(pair.source(), "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'standby'", "0")
    warns(report, "public.late", "public.invoices")
    check("queue" not in str(report), f"{report}")
    expect(pair.target(), "SELECT nextval('queue_id_seq')", "3")
    check(pair.dbctl("promote")["already_finished"], "a promotion cannot be repeated")
    pair.dbctl("promote", "--force", "--fence", refusal="no longer fence")
    pair.migrate("--no-schema", refusal="already promoted")
    pair.target().query("CREATE SUBSCRIPTION idle CONNECTION '' PUBLICATION p WITH (connect = false)")
    check(pair.dbctl("promote", name="idle")["lag_s"] is None, "an unknown lag is reported as a number")
    pair.source().query("CREATE DATABASE icu TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en' ENCODING 'UTF8'")
    warns(pair.dbctl("migrate", "--check", "--from", pair.urls[0].replace("standby", "icu"), name="icu"), "sort order")


def without_superuser(pair):
    source = pair.source()
    source.query("CREATE USER mover REPLICATION; CREATE TABLE keyless (); CREATE UNLOGGED TABLE scratch ()")
    pair.migrate("--check", "--no-schema", user="mover", refusal="4 obstacles")
    source.query("DROP TABLE keyless, scratch; ALTER TABLE queue OWNER TO mover; ALTER DATABASE managed OWNER TO mover;"
                 "GRANT pg_read_all_stats, pg_signal_backend TO mover")
    pair.migrate("--cutover", "--reverse", user="mover", refusal="may subscribe")
    pair.migrate(user="mover")
    source.query("ALTER PUBLICATION managed DROP TABLE queue")
    pair.migrate(user="mover", refusal="has left the publication")
    pair.target().query("DROP TABLE queue; CREATE TABLE queue (id serial PRIMARY KEY)")
    source.close()
    check(pair.migrate("--cutover", user="mover")["rows_compared"] == 2, "the rows were not compared")


def test(run):
    postgres = start_postgres(run)
    with BackupNode(run, "target") as node:
        ports = postgres.base_port, node.cluster.base_port
        standby(Pair(run, ports, "standby"))
        without_superuser(Pair(run, ports, "managed"))
        failed_comparison(Pair(run, ports, "differing"))
        finished_cutovers(*(Pair(run, ports, database, "orrery_migration") for database in ("first", "shop")))
        unverified_return(Pair(run, ports, "undone"))
        foreign_fence(Pair(run, ports, "fenced"), node.cluster.rpc_address(1))
        postgres.down()


run_module.main(test, "migrate_repeated", 120)
