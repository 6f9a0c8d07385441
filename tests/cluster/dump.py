#!/usr/bin/python3
"""pg_dump and pg_restore: what is dumped here restores into PostgreSQL 15 and the other way, and the dump of it is the
same text again."""

import difflib
import os
import pathlib
import re

from harness import run as run_module, servers
from harness.run import Failure, check

FOLDER = pathlib.Path(__file__).resolve().parent / "restores"
PROGRAMS = pathlib.Path("/usr/lib/postgresql/15/bin")
# The name of the server that was dumped, which differs, and what belongs to it.
DIFFERENT = re.compile(r"^-- Dumped (from|by) .*\n", re.M)


class Database:
    """One database of a server."""

    def __init__(self, run, url, name):
        self.run, self.name = run, name
        self.base = url.rsplit("/", 1)[0]
        self.url = f"{self.base}/{name}"

    def sql(self, text, *options):
        stops = ("-v", "ON_ERROR_STOP=1")
        return self.run.command([PROGRAMS / "psql", self.url, "-X", "-q", *stops, *options, "-c", text])

    def read(self, path):
        """Runs a file as a user restores a plain dump: the first error ends it."""
        self.run.command([PROGRAMS / "psql", self.url, "-X", "-q", "-v", "ON_ERROR_STOP=1", "-f", path], 300)

    def dump(self, *options, to=None):
        """The text of the dump; with `to` it goes into that file, as it is."""
        more = ["--file", to] if to else []
        key = [] if any(option.startswith("--format") for option in options) else ["--restrict-key=x"]
        text = self.run.command([PROGRAMS / "pg_dump", "--dbname", self.url, *key, *options, *more], 300)
        return DIFFERENT.sub("", text)

    def restore(self, path, *options):
        self.run.command([PROGRAMS / "pg_restore", "--dbname", self.url, "--exit-on-error", *options, path], 300)


def same(what, one, other):
    """Fails with the lines that differ."""
    if one == other:
        return
    lines = difflib.unified_diff(one.splitlines(), other.splitlines(), "dumped here", "dumped there", lineterm="", n=2)
    raise Failure(f"{what}: the dumps differ\n" + "\n".join(list(lines)[:120]))


def fill(run, ours, theirs):
    """The same schema in both, but for statements that this server answers with 0A000."""
    text = (FOLDER / "everything.sql").read_text(encoding="utf-8")
    statements = re.split(r"(?<=;)\n", re.sub(r"^--.*\n", "", text, flags=re.M))
    left_out = []
    for statement in filter(str.strip, statements):
        try:
            ours.sql(statement, "-v", "VERBOSITY=verbose")
        except Failure as failure:
            check("0A000" in str(failure) or left_out, f"{statement}\n{failure}")
            left_out.append(" ".join(statement.split())[:60])
            continue
        theirs.sql(statement)
    run.say(f"not there yet: {left_out or 'nothing'}")


def round_trip(run, source, target, what, *options):
    """A plain dump of one restores into the other, whose dump is the same."""
    path = run.folder / f"{what.replace(' ', '_')}.sql"
    source.dump("--restrict-key=x", *options, to=path)
    target.read(path)
    same(what, source.dump(*options), target.dump(*options))
    run.say(f"{what}: {os.path.getsize(path)} bytes, the same again")


EXPOSED = """
CREATE TABLE by_time (at timestamptz PRIMARY KEY DEFAULT now());
CREATE TABLE prices (price money);
CREATE SEQUENCE cached CACHE 10;
CREATE TABLE plain (id serial PRIMARY KEY, at timestamptz DEFAULT now());
CREATE VIEW ordered AS SELECT id FROM plain ORDER BY id LIMIT 1;
CREATE VIEW unordered AS SELECT id FROM plain LIMIT 1;
CREATE VIEW localized AS SELECT to_char(at, 'TMDay') FROM plain;
CREATE TABLE clustered (a int UNIQUE); ALTER TABLE clustered CLUSTER ON clustered_a_key;
CREATE TABLE ruled (a int); CREATE RULE r AS ON INSERT TO ruled DO SELECT 1;
CREATE FUNCTION versions() RETURNS xid LANGUAGE sql AS 'SELECT xmin FROM plain';
CREATE FUNCTION tick() RETURNS text LANGUAGE sql AS 'SELECT txid_current_snapshot()::text';
CREATE PROCEDURE moves() LANGUAGE sql AS 'WITH d AS (DELETE FROM plain RETURNING id) TABLE d';
CREATE PROCEDURE renews() LANGUAGE sql AS 'DELETE FROM plain WHERE id = 1; INSERT INTO plain VALUES (1)';
"""


def check_exposures(run):
    path = run.folder / "exposed.sql"
    path.write_text(EXPOSED, encoding="utf-8")
    said = run.command([run.bin / "dbctl", "check-schema", path])
    named = sorted(line.split(": ")[-1] for line in said.splitlines() if line.startswith("warning: "))
    wanted = "by_time cached clustered localized moves() prices public.ruled renews() tick() unordered versions()"
    check(named == wanted.split(), f"check-schema warns about other objects: {said}")


def check_schema(run):
    path = run.folder / "checked.sql"
    path.write_text("""\\restrict x
CREATE TABLE t (a text DEFAULT E'\\';', "b;" int); /* ; /* ; */ ; */
ALTER TABLE t OWNER TO "some one";
COPY t FROM stdin;
it's;\t1
\\.
CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; END;
DO $x$ BEGIN PERFORM $$;$$; END $x$; -- ;
CREATE RULE r AS ON SELECT TO t
  DO (SELECT 1; SELECT 2);""", encoding="utf-8")
    try:
        said = run.command([run.bin / "dbctl", "check-schema", path])
    except Failure as failure:
        said = str(failure)
    for wanted in "exit 3", "checked.sql:9: CREATE RULE", "Use CREATE VIEW", "5 statements tried, 1 refused":
        check(wanted in said, f"check-schema does not say {wanted}: {said}")


def test(run):
    check_schema(run)
    check_exposures(run)
    cluster = servers.Cluster(run, 1)
    postgres = servers.PostgresServer(run, 1)
    cluster.up()
    postgres.up()
    here, there = cluster.nodes[1].url, postgres.nodes[1].url
    ours, theirs = Database(run, here, "postgres"), Database(run, there, "postgres")
    fill(run, ours, theirs)
    same("one schema", ours.dump(), theirs.dump())

    theirs.sql("CREATE DATABASE plain")
    theirs.sql("CREATE DATABASE custom")
    theirs.sql("CREATE DATABASE jobs")
    theirs.sql("CREATE DATABASE parts")
    round_trip(run, ours, Database(run, there, "plain"), "plain")

    archive = run.folder / "custom.dump"
    ours.dump("--format=custom", to=archive)
    custom = Database(run, there, "custom")
    custom.restore(archive)
    same("custom format", ours.dump(), custom.dump())
    # Several jobs read what one transaction sees, and write it back.
    folder = run.folder / "jobs.dump"
    ours.dump("--format=directory", "--jobs=2", to=folder)
    jobs = Database(run, there, "jobs")
    jobs.restore(folder, "--jobs=2")
    same("several jobs", ours.dump(), jobs.dump())

    parts = Database(run, there, "parts")
    for option in ("--schema-only", "--data-only"):
        path = run.folder / f"part{option}.sql"
        ours.dump("--restrict-key=x", "--inserts", "--disable-triggers", option, to=path)
        parts.read(path)
    parts.sql("REFRESH MATERIALIZED VIEW kept_kinds")  # which is neither schema nor data
    same("schema and data apart", ours.dump("--inserts"), parts.dump("--inserts"))
    for options in (("--table=kinds",), ("--table=child", "--column-inserts"), ("--clean", "--if-exists"),
                    ("--exclude-table=kinds", "--no-owner", "--no-privileges")):
        same(" ".join(options), ours.dump(*options), theirs.dump(*options))

    for database in (ours, theirs):
        database.sql("CREATE EXTENSION fuzzystrmatch")  # with a comment, which dumps tell
    # Everything goes, and comes back from PostgreSQL's dump.
    path = run.folder / "back.sql"
    theirs.dump("--restrict-key=x", "--clean", "--if-exists", to=path)
    ours.read(path)
    same("back again", ours.dump(), theirs.dump())
    run.say("PostgreSQL's dump restores here")
    postgres.down()
    cluster.down()


run_module.main(test, "dump", deadline=300)
