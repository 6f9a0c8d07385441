#!/usr/bin/python3
"""Recovered copies of a store leave the original's feed, slot, backups and cold objects alone, until one takes them
over."""

import json
import shutil

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true, start_postgres
from harness.run import check
from harness.zones import expect

SETTINGS = "SELECT (SELECT count(*) FROM orrery.backup_schedules) + (SELECT count(*) FROM orrery.cold_rules)"
FEED = "SELECT state = '{}' FROM orrery.jobs WHERE kind = 'change feed'".format


def files(directory):
    return sorted(path for path in directory.rglob("*") if path.is_file())


def replayed(outside):
    rows = set()
    for path in sorted((outside / "feed").rglob("*.ndjson")):
        for change in map(json.loads, path.read_text().splitlines()):
            if change["op"] == "reset":
                rows.clear()
            elif change["op"] != "resolved":
                rows.add(change["key"]["id"])
    return rows


def move_to_cold(run, session, table, directory):
    session.query(f"CREATE TABLE {table} WITH (history_seconds = 1) AS SELECT 1 AS id")
    job = session.value(f"SELECT orrery.move_to_cold('{table}', 'file://{directory}')")
    await_true(run, session, f"SELECT state = 'done' FROM orrery.jobs WHERE job = {job}")


def set_up(run, node, outside, url):
    session = node.cluster.session(1, 60)
    session.query("CREATE TABLE live (id int PRIMARY KEY); INSERT INTO live VALUES (1); CREATE TABLE ext (id int);"
                  "CREATE TABLE days (day date) PARTITION BY RANGE (day)")
    session.query(f"CREATE SUBSCRIPTION s CONNECTION '{url}' PUBLICATION p")
    session.query(f"""SELECT orrery.create_change_feed('{{live}}', 'file://{outside}/feed', every => '100ms'),
        orrery.schedule_backup('daily', 'file://{outside}/backups', '1 day', '7 days'),
        orrery.set_cold_rule('days', 'file://{outside}/cold', '1 day'),
        pg_create_logical_replication_slot('standby', 'pgoutput')""")
    node.dbctl("archive", "start", f"file://{outside}/backups")
    move_to_cold(run, session, "old", outside / "cold")
    await_true(run, session, "SELECT true FROM ext")
    # An interrupted backup would retain history, and with it the cold objects, for minutes.
    await_true(run, session, "SELECT state = 'done' FROM orrery.jobs WHERE kind = 'create'")
    run.wait_until(lambda: (status := node.dbctl("archive", "status"))["reached"] != status["since"], 60,
                   "the archive has a segment")


def recover(run, original, name):
    copy = BackupNode(run, name)
    shutil.copytree(original.store, copy.store, dirs_exist_ok=True)
    run.command([run.bin / "dbserver", "recover", "--store", copy.store])
    return copy


def abandon(run, copy, outside):
    session = copy.cluster.session(1, 60)
    session.query("INSERT INTO live VALUES (9); DROP TABLE old")
    await_true(run, session, "SELECT error LIKE '%recovered from%' FROM orrery.subscriptions")
    run.wait_until(lambda: {"recovered", "lost_changes"} <= set(copy.cluster.conditions(1)), 60, "the conditions")
    expect(session, FEED("paused"), "t")
    expect(session, "SELECT wal_status FROM pg_replication_slots", "lost")
    for flags in (), ("--abandon",):
        items = copy.dbctl("dr", "inherited", *flags)["items"]
        check(len(items) == 6, f"{items}")
        expect(session, "DROP SUBSCRIPTION s", "55006")
        expect(session, SETTINGS, "0")
        check(not copy.dbctl("archive", "status")["url"], "the copy has the original's archive")
    check(not copy.dbctl("dr", "inherited", "--take-over")["items"], "the decision is not final")
    await_true(run, session, FEED("cancelled"))
    move_to_cold(run, session, "own", outside / "own")  # to see when unused objects have been deleted
    session.query("DROP TABLE own")
    run.wait_until(lambda: not files(outside / "own"), 180, "unused objects are deleted", 1)


def take_over(run, heir, outside):
    session = heir.cluster.session(1, 60)
    session.query("INSERT INTO live VALUES (3)")
    heir.dbctl("dr", "inherited", "--take-over")
    expect(session, SETTINGS, "2")
    expect(session, "TABLE old", "1")
    run.wait_until(lambda: replayed(outside) == {1, 3}, 60, "the feed withdraws the lost row")
    await_true(run, session, "SELECT error LIKE '%slot has advanced%' FROM orrery.subscriptions")
    run.wait_until(lambda: heir.dbctl("archive", "status")["reached"], 60, "the archive begins")
    heir.dbctl("restore", f"--from=file://{outside}/backups", "--table=live", "--as-table=restored")
    expect(session, "SELECT sum(id) FROM restored", "4")
    run.wait_until(lambda: "recovered" not in heir.cluster.conditions(1), 60, "the condition ends")


def test(run):
    postgres, original, outside = start_postgres(run), BackupNode(run, "original"), run.folder / "outside"
    publisher = postgres.session(1, 60)
    publisher.query("CREATE TABLE ext AS SELECT 1 AS id; CREATE PUBLICATION p FOR TABLE ext")
    with original:
        set_up(run, original, outside, postgres.nodes[1].url)
    copy, heir = recover(run, original, "copy"), recover(run, original, "heir")
    publisher.query("INSERT INTO ext VALUES (2)")
    written, before = publisher.value("SELECT pg_current_wal_lsn()"), files(outside)
    with copy:
        abandon(run, copy, outside)
    check(files(outside) == before, f"the copy has changed {set(before) ^ set(files(outside))}")
    with original:
        original.sql("INSERT INTO live VALUES (2)")
        await_true(run, original.cluster.session(1, 60), "SELECT sum(id) = 3 FROM ext")
        await_true(run, publisher, f"SELECT confirmed_flush_lsn >= '{written}' FROM pg_replication_slots")
        run.wait_until(lambda: replayed(outside) == {1, 2}, 60, "the original's feed continues")
    with heir:
        take_over(run, heir, outside)
    postgres.down()


run_module.main(test, "recovered_copy", 240)
