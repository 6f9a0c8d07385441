#!/usr/bin/python3
"""A place has one passphrase or none, whoever writes to it; a reader with a passphrase gets nothing unencrypted without
asking for it; places that are mixed already can be restored. Also: a restored table's schema is created."""

import shutil

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.run import Failure, check
from harness.wire import ServerError


def objects(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def refuses_sql(node, text):
    try:
        node.sql(text)
    except ServerError as error:
        check("passphrase" in str(error), f"{text}: {error}")
    else:
        raise Failure(f"accepted: {text}")


def write_with_another(run, node):
    for name, own, others in (("encrypted", "secret", ("secert", "")), ("plain", "", ("secret",))):
        folder = run.folder / name
        place = f"file://{folder}"
        node.dbctl("backup", "create", place, passphrase=own)
        before = objects(folder)
        for other in others:
            for options in ((), ("--incremental",), ("--table", "t"), ("--resume",)):
                node.refuses("passphrase", "backup", "create", place, *options, passphrase=other)
            file = run.folder / "other"
            file.write_text(other, encoding="ascii")
            node.refuses("passphrase", "archive", "start", place, *(("--passphrase-file", file) if other else ()))
            argument = f", passphrase_file => '{file}'" if other else ""
            refuses_sql(node, f"SELECT orrery.schedule_backup('s', '{place}', every => '1 day', keep => '2 days'"
                              f"{argument})")
        check(objects(folder) == before, f"a refused backup has changed {folder}")
        node.dbctl("backup", "create", place, passphrase=own)
        node.dbctl("backup", "verify", place, passphrase=own)


def race(run, node):
    place = f"file://{run.folder}/race"
    racers = {word: node.start_dbctl("backup", "create", place, passphrase=word) for word in ("one", "two", "")}
    for process in racers.values():
        process.communicate(timeout=120)
    winners = [word for word, process in racers.items() if process.returncode == 0]
    check(len(winners) <= 1, f"backups with the passphrases {winners} are in one place")
    for word in winners:
        node.dbctl("backup", "verify", place, passphrase=word)


def read_unencrypted(run, node):
    place = f"file://{run.folder}/plain"
    for words in (("backup", "list", place), ("backup", "show", place), ("backup", "verify", place),
                  ("backup", "rehearse", place), ("restore", "--from", place, "--table", "t", "--as-table", "u")):
        node.refuses("it is not encrypted", *words, passphrase="secret")


def archive(run, node):
    folder = run.folder / "archive"
    place = f"file://{folder}"
    node.refuses("--passphrase-file", "archive", "start", place, passphrase="secret")
    check(node.dbctl("archive", "status")["url"] is None, "the archive has begun without the passphrase")
    file = run.folder / "passphrase"
    file.write_text("secret\n", encoding="ascii")
    node.dbctl("archive", "start", place, "--passphrase-file", file, passphrase="secret")
    run.wait_until(lambda: list(folder.glob("archive/*")), 60, "the first segment")
    node.dbctl("archive", "stop")
    check(not any(b"easily found" in text for text in objects(folder).values()), "the archive is not encrypted")
    shutil.rmtree(folder / "backups")
    node.refuses("passphrase", "backup", "create", place)  # the segments alone tell


def read_mixed(run, node):
    """Older releases wrote full backups without a look at the place: the result is that of copying them together."""
    place, ids = f"file://{run.folder}/mixed", {}
    for number, word in enumerate(("secret", "", "secert")):
        node.sql(f"UPDATE t SET id = {number}")
        ids[word] = node.dbctl("backup", "create", f"file://{run.folder}/part{number}", passphrase=word)
        shutil.copytree(run.folder / f"part{number}", run.folder / "mixed", dirs_exist_ok=True)
    restore = ("restore", "--from", place, "--table", "t", "--as-table", "back")
    for number, word in enumerate(ids):
        node.refuses("--allow-mixed", *restore, passphrase=word)
        node.refuses("passphrase", "backup", "create", place, passphrase=word)
        listed = {b["id"] for b in node.dbctl("backup", "list", place, "--allow-mixed", passphrase=word)["backups"]}
        check(listed == {ids[word]["id"], ids[""]["id"]}, f"\"{word}\" lists {listed}")
        node.dbctl("backup", "verify", place, "--allow-mixed", passphrase=word)
        node.dbctl(*restore, "--allow-mixed", "--to", ids[word]["to"], passphrase=word)
        check(node.sql("SELECT id FROM back") == str(number), f"\"{word}\" restores another backup")
        node.sql("DROP TABLE back")
    node.refuses("needs the passphrase", "backup", "delete", place, ids[""]["id"], "--yes", "--allow-mixed")
    for word in ("", "secert"):
        node.dbctl("backup", "delete", place, ids[word]["id"], "--yes", "--allow-mixed", passphrase="secert")
    node.dbctl("backup", "create", place, passphrase="secret")
    node.dbctl("backup", "verify", place, passphrase="secret")


def restore_into_new_schema(run, node):
    place = f"file://{run.folder}/schemas"
    node.sql("CREATE SCHEMA shop; CREATE TABLE shop.orders (id serial PRIMARY KEY); INSERT INTO shop.orders VALUES (7)")
    node.dbctl("backup", "create", place)
    restore = ("restore", "--from", place, "--table")
    rescued = "SELECT count(*) FROM pg_namespace WHERE nspname = 'rescued'"
    node.dbctl(*restore, "shop.orders", "--as-schema", "rescued", "--dry-run")
    check(node.sql(rescued) == "0", "a dry run has created the schema")
    node.refuses("there was no table", *restore, "shop.nothing", "--as-schema", "rescued")
    check(node.sql(rescued) == "0", "a restore that failed has left its schema")
    node.refuses("too long", *restore, "shop.orders", "--as-schema", "x" * 64)
    node.refuses("permission denied", *restore, "shop.orders", "--as-schema", "information_schema")
    report = node.dbctl(*restore, "shop.orders", "--as-schema", "rescued")
    check(report["notices"] == ["schema rescued was created"], f"the notices are {report['notices']}")
    check(node.sql("SELECT id FROM rescued.orders") == "7", "the table is not in the new schema")
    node.sql("DROP SCHEMA shop CASCADE")
    node.dbctl(*restore, "shop.orders")
    check(node.sql("SELECT id FROM shop.orders") == "7", "the table is not back with its schema")


def test(run):
    # As on a new disk, and in the shell of a user of dbctl.
    node = BackupNode(run, "node", env={"ORRERY_BACKUP_PASSPHRASE": "of dbctl"})
    (node.store / "lost+found").mkdir()
    with node:
        check("only dbctl reads ORRERY_BACKUP_PASSPHRASE" in node.cluster.log(1), "no warning about the variable")
        node.sql("CREATE TABLE t (id int, note text); INSERT INTO t VALUES (1, 'easily found')")
        for part in (write_with_another, race, read_unencrypted, archive, read_mixed, restore_into_new_schema):
            part(run, node)
            run.say(part.__name__)


run_module.main(test, "backup_passphrases", deadline=240)
