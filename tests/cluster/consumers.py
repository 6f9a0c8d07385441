#!/usr/bin/python3
"""What a consumer of a publication can rely on, and what other roles can see of replication."""

import struct

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true
from harness.run import check
from harness.stream import Stream
from harness.wire import ServerError, Session, message
from harness.zones import expect


def malformed_connection_strings(session):
    create = "CREATE SUBSCRIPTION {} CONNECTION '{}' PUBLICATION p WITH (connect = false, slot_name = NONE)".format
    session.query(create("sound", "postgresql://app:50%25off@127.0.0.1/shop"))
    for text in ("postgresql://app:50%hunter@127.0.0.1/shop", "password=two hunter",
                 "postgresql://app:a@hunter@127.0.0.1/shop", "postgresql://app:hunter/a@127.0.0.1/shop"):
        for statement in create("s", text), f"ALTER SUBSCRIPTION sound CONNECTION '{text}'":
            try:
                session.query(statement)
                check(False, f"accepted: {statement}")
            except ServerError as error:
                check(error.sqlstate == "42601" and "hunter" not in str(error.fields), f"{error.fields}")


def hidden_positions(port, session):
    session.query("CREATE USER ann; CREATE USER watcher IN ROLE pg_monitor")
    session.query("SELECT pg_create_logical_replication_slot('shown', 'pgoutput')")
    with Stream(port, "shown").session:
        for user, count in ("ann", "1"), ("watcher", "4"):
            expect(Session(port, user=user, timeout=60),
                   "SELECT num_nonnulls(pid, state, sent_lsn, flush_lag) FROM pg_stat_replication", count)
    for view in "jobs", "subscriptions", "cold_tables", "cold_rules", "backup_schedules", "rehearsals":
        expect(Session(port, user="watcher", timeout=60), f"SELECT count(*) >= 0 FROM orrery.{view}", "t")
        expect(session, f"SELECT has_table_privilege('ann', 'orrery.{view}', 'SELECT')", "f")


def restart_within_transaction(run, port, session):
    expect(session, "SELECT num_nulls(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())", "2")
    session.query("SELECT pg_create_logical_replication_slot('restarted', 'pgoutput')")
    session.query("INSERT INTO t SELECT generate_series(1, 100)")
    session.query("INSERT INTO t VALUES (101)")
    slot = "SELECT {} FROM pg_replication_slots WHERE slot_name = 'restarted'".format
    stream = Stream(port, "restarted")
    first = stream.transaction()
    begin, relation, *changes, commit = (lsn for lsn, _ in first)
    check(relation == 0 and len(changes) == 100 and changes == sorted(set(changes)), f"positions: {first}")
    for last in begin, changes[-1], commit:  # some libraries confirm each message's position plus one
        stream.session.send(message("d", b"r" + struct.pack("!QQQQ?", last + 1, last + 1, last + 1, 0, False)))
        await_true(run, session, slot(f"confirmed_flush_lsn - '0/0' >= {last}"))
        stream.session.close()
        await_true(run, session, slot("NOT active"))
        stream = Stream(port, "restarted", last + 1)
        again = stream.transaction()
        check(again[2][1].endswith(b"101") if last == commit else again == first, f"after {last}: {again}")
    stream.session.close()


def absent_publication(port, session):
    session.query("SELECT pg_create_logical_replication_slot('absent', 'pgoutput')")
    stream = Stream(port, "absent")
    drop, create = "DROP PUBLICATION p", "CREATE PUBLICATION p FOR TABLE t"
    for statement in drop, create, "INSERT INTO t VALUES (200)":
        session.query(statement)
    check(stream.transaction()[2][1].endswith(b"200"), "an absence without changes stops the stream")
    for statement in drop, "INSERT INTO t VALUES (201)", create, "INSERT INTO t VALUES (202)":
        session.query(statement)
    check(b"C42704" in stream.transaction(), "a change was skipped")


def publish(session, name, columns, options="publish = 'insert, update, delete'"):
    session.query(f"CREATE TABLE {name} ({columns}); CREATE PUBLICATION {name} FOR TABLE {name} WITH ({options})")
    session.query(f"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput')")


def settings_of_stream(run, port, session):
    publish(session, "styled", "i interval, at timestamptz, b bytea, r regclass, a regrole[]")
    session.query("INSERT INTO styled VALUES ('1 day 2 hours', '2020-01-01Z', 'abc', 't', '{ann}')")
    stream = Stream(port, "styled", publication="styled",
                    settings="SET IntervalStyle = iso_8601; SET TimeZone = 'Asia/Tokyo'; SET bytea_output = escape")
    row = stream.transaction()[2][1]
    check(all(text in row for text in (b"P1DT2H", b"09:00:00+09", b"abc", b"public.t", b"{ann}")), f"{row}")
    expect(session, "SELECT concat_ws(' ', state, backend_type, left(query, 5)) FROM pg_stat_activity JOIN "
           "pg_replication_slots ON pid = active_pid WHERE slot_name = 'styled'", "active walsender START")
    publish(session, "silent", "")
    silent = Stream(port, "silent", publication="silent", settings="SET wal_sender_timeout = 200")
    check(b"replication timeout" in silent.transaction(), "a silent consumer is served")
    await_true(run, session, "SELECT NOT active FROM pg_replication_slots WHERE slot_name = 'silent'")


def current_position(port, session):
    publish(session, "later", "note text")
    session.query("INSERT INTO later VALUES ('before')")
    start = int(session.value("SELECT pg_current_wal_lsn() - '0/0'"))
    session.query("INSERT INTO later VALUES ('after')")
    expect(session, "SELECT pg_replication_slot_advance('later', '0/1')", "55000")
    row = Stream(port, "later", start, publication="later").transaction()[2][1]
    check(row.endswith(b"after"), f"the stream begins with {row}")


def net_effects(port, session):
    """The kinds of messages are those that PostgreSQL sends, unless updates in unknown order could collide."""
    rewrite = "UPDATE {0} SET n = 9 WHERE id = 1; ALTER TABLE {0} ALTER n TYPE bigint; INSERT INTO {0} VALUES (3)"
    cases = (("lowered", "UNIQUE", "insert, update, delete", "UPDATE {0} SET n = 5", b"UU"),
             ("swapped", "UNIQUE", "insert, update, delete", "UPDATE {0} SET email = email || id", b"UU"),
             ("unordered", "UNIQUE", "insert, update, delete", "CREATE TABLE n (); UPDATE {0} SET id = -id", b"DDII"),
             ("appended", "", "insert", rewrite, b"I"), ("retained", "PRIMARY KEY", "insert, update", rewrite, b"UI"))
    for name, key, actions, change, _ in cases:
        publish(session, name, f"id int {key}, email text, n int", f"publish = '{actions}'")
        session.query(f"CREATE UNIQUE INDEX ON {name} (lower(email))")
        session.query(f"INSERT INTO {name} VALUES (1, 'a'), (2, 'b')")
        session.query(change.format(name))
    for name, *_, expected in cases:
        stream = Stream(port, name, publication=name)
        stream.transaction()
        kinds = bytes(body[0] for _, body in stream.transaction() if body[0] in b"IUD")
        check(kinds == expected, f"{name}: {kinds} instead of {expected}")


def test(run):
    with BackupNode(run, "node") as node:
        port, session = node.cluster.base_port, node.cluster.session(1, 60)
        session.query("CREATE TABLE t (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t")
        malformed_connection_strings(session)
        hidden_positions(port, session)
        restart_within_transaction(run, port, session)
        settings_of_stream(run, port, session)
        current_position(port, session)
        net_effects(port, session)
        absent_publication(port, session)


run_module.main(test, "consumers", 120)
