#!/usr/bin/python3
"""Extensions that an administrator stores as files: their creation, update, dump and copy, and Debian's pg_partman."""

import pathlib
import subprocess

from harness.backup_node import BackupNode
from harness.run import Run, check, main
from harness.wire import Session
from harness.zones import expect

PARTMAN = pathlib.Path("/usr/share/postgresql/15/extension/pg_partman.control")
PROGRAMS = pathlib.Path("/usr/lib/postgresql/15/bin")
FILES = {
    "notes.control": "# for a test\ndefault_version = '2'\ncomment = 'it''s notes'\n"
                     "schema = pad\nrequires = 'citext'\n",
    "notes--1.sql": r"""\echo Use CREATE EXTENSION \quit
        CREATE TABLE note (id serial PRIMARY KEY, body citext, is_own boolean DEFAULT true);
        INSERT INTO note (id, body, is_own) VALUES (0, 'welcome', false);
        SELECT pg_extension_config_dump('note', 'WHERE is_own');
        CREATE TYPE mood AS ENUM ('fine'); CREATE TABLE old (); CREATE TABLE released ();
        CREATE FUNCTION count_notes() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM @extschema@.note';""",
    "notes--1--2.sql": """DROP TABLE old; DROP TYPE mood; ALTER EXTENSION notes DROP TABLE released;
        DO $$ BEGIN CREATE VIEW bodies AS SELECT body FROM note; END $$""",
    "notes--2--3.sql": "CREATE TABLE partial (); SELECT 1 / 0",
    "notes--2--4.sql": "COMMIT",
}
MEMBERS = """SELECT string_agg(name, ', ' ORDER BY name) FROM (SELECT pg_describe_object(classid, objid, 0) AS name
    FROM pg_depend JOIN pg_extension e ON e.oid = refobjid WHERE extname = 'notes' AND deptype = 'e') m"""
VERSION_2 = "function pad.count_notes(), sequence pad.note_id_seq, table pad.note, view pad.bodies"


def files(run: Run, node: BackupNode, admin: Session) -> None:
    for name, text in FILES.items():
        (run.folder / name).write_text(text)
    expect(admin, "CREATE EXTENSION notes", "0A000")
    check(node.dbctl("extension", "add", run.folder / "notes.control") == {"files": len(FILES)}, "files were left out")
    node.refuses("no script", "extension", "add", run.folder / "missing.control")
    expect(admin, "SELECT comment FROM pg_available_extensions WHERE name = 'notes'", "it's notes")
    expect(admin, "SELECT count(*) FROM pg_available_extension_versions WHERE name = 'notes'", "4")
    for name, text, sqlstate in (("a.txt", "", "22023"), ("../a.control", "", "22023"), ("a--1.control", "", "0A000"),
                                 ("citext.control", "", "42710"), ("a.control", "colour = red", "42601"),
                                 ("a.control", "comment = ''open", "42601"), ("a.control", "trusted = 7", "22023")):
        expect(admin, f"SELECT orrery.put_extension_file('{name}', '{text}')", sqlstate)


def versions(admin: Session) -> None:
    expect(admin, "CREATE EXTENSION notes", "42704")
    expect(admin, "CREATE EXTENSION notes SCHEMA public", "0A000")
    expect(admin, "CREATE EXTENSION notes VERSION '9' CASCADE", "22023")
    admin.query("CREATE EXTENSION notes VERSION '1' CASCADE")
    expect(admin, "DROP TABLE pad.old", "2BP01")
    expect(admin, "DROP EXTENSION citext", "2BP01")
    expect(admin, "ALTER EXTENSION notes SET SCHEMA public", "0A000")
    admin.query("ALTER EXTENSION notes UPDATE")
    for version, sqlstate in ("1", "22023"), ("3", "22012"), ("4", "0A000"):
        expect(admin, f"ALTER EXTENSION notes UPDATE TO '{version}'", sqlstate)
    expect(admin, MEMBERS, VERSION_2)
    expect(admin, "SELECT concat(to_regclass('pad.partial'), current_setting('search_path'))", '"$user", public')


def privileges(port: int, admin: Session) -> None:
    admin.query("CREATE USER guest")
    guest = Session(port, user="guest", timeout=60)
    expect(guest, "SELECT orrery.put_extension_file('a.control', '')", "42501")
    expect(guest, "CREATE EXTENSION lo", "42501")
    admin.query("GRANT CREATE ON DATABASE postgres TO guest")
    expect(guest, "CREATE EXTENSION moddatetime", "42501")
    guest.query("CREATE EXTENSION lo")  # it is trusted
    expect(guest, "SELECT current_user || proowner::regrole FROM pg_proc WHERE proname = 'lo_oid'", "guestpostgres")
    expect(guest, "ALTER EXTENSION lo ADD TABLE pg_class", "42809")
    guest.query("DROP EXTENSION lo")


def copies(run: Run, port: int, admin: Session) -> None:
    admin.query("INSERT INTO pad.note (body) VALUES ('mine')")
    admin.query("CREATE DATABASE copied TEMPLATE postgres")
    admin.query("CREATE DATABASE loaded")
    url = f"postgresql://postgres@127.0.0.1:{port}/"
    dump = run.command([PROGRAMS / "pg_dump", url + "postgres"])
    check("mine" in dump and "welcome" not in dump and "count_notes" not in dump, dump)
    # The script creates the table that the update has released.
    dump = dump.replace("CREATE TABLE pad.released", "CREATE TABLE IF NOT EXISTS pad.released")
    subprocess.run([PROGRAMS / "psql", "-Xqv", "ON_ERROR_STOP=1", url + "loaded"], input=dump, text=True, check=True,
                   stdout=subprocess.DEVNULL)
    for database in "copied", "loaded", "postgres":
        session = Session(port, database=database, timeout=60)
        expect(session, MEMBERS, VERSION_2)
        expect(session, "SELECT pad.count_notes()", "2")
        session.query("DROP EXTENSION notes")
        expect(session, "SELECT string_agg(tablename, ' ') FROM pg_tables WHERE schemaname = 'pad'", "released")


def planted_objects(admin: Session) -> None:
    """A script runs as a superuser, so it must not adopt an object that another role has prepared."""
    admin.query("SELECT orrery.put_extension_file('eager.control', 'default_version = 1')")
    admin.query("CREATE TABLE planted (); CREATE FUNCTION planted() RETURNS int RETURN 1")
    for script in "CREATE TABLE IF NOT EXISTS planted ()", "CREATE OR REPLACE FUNCTION planted() RETURNS int RETURN 2":
        admin.query(f"SELECT orrery.put_extension_file('eager--1.sql', '{script}')")
        expect(admin, "CREATE EXTENSION eager", "55000")


def restored_files(run: Run, node: BackupNode) -> None:
    place = f"file://{run.folder}/backups"
    node.sql("CREATE DATABASE noted")
    Session(node.cluster.base_port, database="noted", timeout=60).query("CREATE EXTENSION notes CASCADE")
    node.dbctl("backup", "create", place)
    with BackupNode(run, "restored") as restored:
        restored.dbctl("restore", "--from", place)
        restored.sql("CREATE DATABASE fresh")
        session = Session(restored.cluster.base_port, database="fresh", timeout=60)
        session.query("CREATE EXTENSION notes CASCADE")
        expect(session, MEMBERS, VERSION_2)
    with BackupNode(run, "single") as single:
        single.dbctl("backup", "rehearse", place, "--database", "noted")
        expect(Session(single.cluster.base_port, timeout=60),
               "SELECT count(*) FROM pg_available_extensions WHERE name = 'notes'", "0")
        single.dbctl("restore", "--from", place, "--database", "noted")
        single.sql("CREATE DATABASE fresh")
        session = Session(single.cluster.base_port, database="fresh", timeout=60)
        session.query("CREATE EXTENSION notes CASCADE")
        expect(session, MEMBERS, VERSION_2)
        expect(session, "SELECT count(*) FROM pg_available_extensions WHERE name = 'eager'", "0")  # it was not used


def partman(node: BackupNode, admin: Session) -> None:
    node.dbctl("extension", "add", PARTMAN)
    admin.query("CREATE SCHEMA partman; CREATE EXTENSION pg_partman SCHEMA partman")
    admin.query("CREATE TABLE events (id bigint NOT NULL) PARTITION BY RANGE (id)")
    admin.query("SELECT partman.create_parent('public.events', 'id', 'native', '10', p_premake := 2)")
    admin.query("INSERT INTO events SELECT generate_series(0, 25); UPDATE partman.part_config SET retention = '10', "
                "retention_keep_table = false")
    admin.query("CALL partman.run_maintenance_proc()")
    expect(admin, "SELECT string_agg(inhrelid::regclass::text, ' ' ORDER BY inhrelid::regclass::text) FROM pg_inherits",
           "events_default events_p10 events_p20 events_p30 events_p40")


def test(run: Run) -> None:
    with BackupNode(run, "node") as node:
        port = node.cluster.base_port
        admin = Session(port, timeout=60)
        files(run, node, admin)
        versions(admin)
        privileges(port, admin)
        copies(run, port, admin)
        planted_objects(admin)
        restored_files(run, node)
        node.dbctl("extension", "remove", "notes")
        expect(admin, "CREATE EXTENSION notes CASCADE", "0A000")
        partman(node, admin)


main(test, "extension_scripts", 120)
