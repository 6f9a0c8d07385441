#!/usr/bin/python3
"""Partitions in a real S3-compatible server give the same rows, are read-only, and are covered by backups. With --long:
a node is killed at each step of a move, the bucket stops answering, and local and remote space is freed."""

import os
import re
import select
import signal
import socket
import socketserver
import threading

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true, start_cluster
from harness.run import check
from harness.s3_server import S3Server
from harness.wire import ServerError
from harness.zones import expect, outcome

DAY = "'2001-01-01'::date"
QUERIES = (
    "SELECT count(*), sum(hashtext(note)) FROM e", f"SELECT id, md5(note) FROM e WHERE day = {DAY} AND id < 90",
    "SELECT id FROM e0 ORDER BY id DESC LIMIT 3 OFFSET 1100", "SELECT sum(id), max(day) FROM e WHERE id % 7 = 0",
    f"SELECT note FROM e0 WHERE day = {DAY} AND id = 20", f"SELECT note FROM e0 WHERE day = {DAY} AND id = 21",
    "SELECT count(note) FROM generate_series(1, 40) g JOIN e ON id = g * 99", "SELECT id FROM e WHERE id = 9 FOR SHARE",
    "SELECT id FROM e1 WHERE id IN (1, 11, 12, 5001) ORDER BY id DESC LIMIT 2", "SELECT * FROM u WHERE tag = 'b'",
    "SELECT id FROM u ORDER BY id")


def answers(session):
    return [session.rows(query) for query in QUERIES]


def await_job(run, session, job, condition="state <> 'running'"):
    await_true(run, session, f"SELECT {condition} FROM orrery.jobs WHERE job = {job}")
    expect(session, f"SELECT error FROM orrery.jobs WHERE job = {job}", None)


def create_tables(session, rows):
    session.query("CREATE TABLE e (id int, day date, note text, PRIMARY KEY (id, day)) PARTITION BY RANGE (day)")
    for n in range(10):
        session.query(f"CREATE TABLE e{n} PARTITION OF e FOR VALUES FROM ({DAY} + {n}) "
                      f"TO ({f'{DAY} + {n + 1}' if n < 9 else 'MAXVALUE'}) WITH (history_seconds = 1)")
        session.query(f"INSERT INTO e SELECT g, {DAY} + {n}, (SELECT string_agg(md5((g * i)::text), '') FROM "
                      f"generate_series(1, CASE g WHEN 10 THEN 9000 ELSE {30 if n == 0 else 10} END) i) "
                      f"FROM generate_series({n}, {rows}, 10) g")
    session.query("""CREATE TABLE u (id int PRIMARY KEY WITH (buckets = 4), tag text UNIQUE); CREATE USER ann;
        INSERT INTO u VALUES (1, 'a'), (2, 'b'); CREATE TABLE c (u int REFERENCES u)""")


def write_during_move(run, cluster, url):
    writer, session = cluster.session(2), cluster.session(1)
    writer.query("BEGIN; INSERT INTO u VALUES (3, 'c')")
    job = session.value(f"SELECT orrery.move_to_cold('u', '{url}')")
    await_job(run, session, job, "phase LIKE 'waiting%'")
    writer.query("COMMIT")
    await_job(run, session, job)
    expect(session, "SELECT rows FROM orrery.cold_tables", "3")
    expect(session, f"SELECT coalesce(phase, '') FROM orrery.jobs WHERE job = {job}", "")


def other_features(cluster):
    session = cluster.session(3)
    for statement, result in (
            ("UPDATE e SET note = ''", "55000"), ("DELETE FROM u WHERE id = 1", "55000"),
            ("INSERT INTO u VALUES (9)", "55000"), ("SELECT FROM u FOR UPDATE", "55000"),
            ("INSERT INTO u SELECT generate_series(9, 9000)", "55000"),
            ("INSERT INTO u VALUES (1, 'x') ON CONFLICT (id) DO UPDATE SET tag = excluded.tag", "55000"),
            ("UPDATE e SET note = note WHERE id = 9 RETURNING id", "9"), ("INSERT INTO c VALUES (1)", None),
            ("INSERT INTO c VALUES (9)", "23503"), ("CREATE INDEX CONCURRENTLY ON u (upper(tag))", None),
            ("CREATE INDEX ON u (lower(tag)); ALTER TABLE c ADD FOREIGN KEY (u) REFERENCES u", None),
            ("REINDEX TABLE u", "55000"), ("REINDEX INDEX u_tag_key", "55000"), ("REINDEX TABLE CONCURRENTLY u", None),
            ("REINDEX TABLE e", "55000"), ("REINDEX DATABASE postgres", "55000"),
            ("CREATE SCHEMA warm; CREATE TABLE warm.t (id int UNIQUE)", None), ("REINDEX SCHEMA warm", None),
            ("DELETE FROM u WHERE id = 2", "55000"), ("DELETE FROM e0", "55000"),
            ("ANALYZE u; SELECT reltuples FROM pg_class WHERE relname = 'u'", "3"), ("TABLE orrery.index_faults", None),
            ("PREPARE by_key AS SELECT tag FROM u WHERE id = $1; EXECUTE by_key(3)", "c"),
            ("ALTER TABLE u ENABLE ROW LEVEL SECURITY; CREATE POLICY odd ON u USING (id % 2 = 1)", None),
            ("CREATE VIEW v WITH (security_invoker) AS TABLE u; GRANT SELECT ON u, v TO ann", None),
            ("SELECT orrery.move_to_cold('pg_class', '')", "42809"), ("SELECT orrery.drop_cold_rule('u')", "42809")):
        expect(session, statement, result)
    expect(cluster.session(1, "ann"), "SELECT string_agg(tag, '' ORDER BY id) FROM v", "ac")
    expect(cluster.session(1, "ann"), "SELECT orrery.move_to_local('u')", "42501")


def cascade_and_lost_objects(run, cluster):
    session = cluster.session(1)
    session.query("CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1);"
                  "CREATE TABLE old (id int REFERENCES parent ON DELETE CASCADE); INSERT INTO old VALUES (1)")
    await_job(run, session, session.value(f"SELECT orrery.move_to_cold('old', 'file://{run.folder}/old')"))
    try:
        session.query("DELETE FROM parent")
        check(False, "a cascade has deleted a cold row")
    except ServerError as error:
        check('table "old"' in str(error.fields), f"the error names no table: {error.fields}")
    if run.options.long:
        next(run.folder.glob("old/cold/*/*")).unlink()
        cluster.stop(1)  # a node checks all tables after its start
        cluster.start(1)
        cluster.await_ready(1)
        run.wait_until(lambda: "cold_data" in cluster.http(1, "/api/nodes"), 60, "the loss is reported", 1)
    cluster.session(1).query("DROP TABLE old")
    run.wait_until(lambda: "cold_data" not in cluster.http(1, "/api/nodes"), 60, "the condition ends", 1)


def stalled_request(run, cluster, url):
    port, stalls = re.search(r"127.0.0.1:(\d+)", url)[1], []

    def forward(client, *_):
        with socket.create_connection(("127.0.0.1", port)) as server:
            while data := (sender := select.select([client, server], [], [])[0][0]).recv(1 << 16):
                if not (data.startswith(b"GET") and stalls and stalls.pop()):
                    (server if sender is client else client).sendall(data)

    proxy = socketserver.ThreadingTCPServer(("127.0.0.1", 0), forward)
    proxy.daemon_threads = True
    threading.Thread(target=proxy.serve_forever, daemon=True).start()
    session, url = cluster.session(2), url.replace(port, str(proxy.server_address[1]))
    session.query("CREATE TABLE slow WITH (history_seconds = 1) AS SELECT 7")
    await_job(run, session, session.value(f"SELECT orrery.move_to_cold('slow', '{url}')"))
    stalls.append(True)
    expect(session, "TABLE slow", "7")
    check(not stalls, "no request has stalled")
    session.query("DROP TABLE slow")


def kills(run, cluster, s3, expected):
    session, reader = cluster.session(2), cluster.session(3)
    to_cold, to_local = f"move_to_cold('e9', '{s3.url('cold')}')", "move_to_local('e9')"
    for call, step in ((to_cold, "start"), (to_local, "switch"), (to_cold, "upload"), (to_local, "start"),
                       (to_cold, "switch"), (to_local, "end")):
        reader.query("BEGIN; LOCK e9 IN ACCESS SHARE MODE" if step != "end" else "BEGIN")
        stored = count_objects(s3)
        job = cluster.session(1).value(f"SELECT orrery.{call}")
        if step == "upload":
            run.wait_until(lambda: count_objects(s3) > stored, 60, "the first object", 0.001)
        elif step == "switch":
            await_job(run, session, job, "phase LIKE 'waiting%'")
        elif step == "end":
            run.wait_until(lambda: outcome(session, "SELECT count(*) FROM orrery.cold_tables") == "10", 60, step, 0)
        cluster.stop(1)
        reader.query("ROLLBACK")
        cluster.start(1)
        await_job(run, session, job)
        cluster.await_ready(1)
        expect(session, "SELECT count(*) FROM orrery.cold_tables", "11" if call == to_cold else "10")
        check(answers(session) == expected, f"rows differ after a kill at the {step} of {call}")


def count_objects(s3):
    return sum(name.endswith(".data") for _, _, names in os.walk(s3.folder) for name in names)


def stored_bytes(cluster):
    return sum(float(line.split()[-1]) for line in cluster.http(2, "/metrics").splitlines()
               if line.startswith("orrery_storage_level_bytes"))


def outage(cluster, s3):
    session = cluster.session(1)  # its cache is empty after the restart
    s3.process.send_signal(signal.SIGSTOP)
    expect(session, "SELECT max(note) FROM e", "58030")
    expect(session, f"UPDATE e SET note = note WHERE id = 9 AND day > {DAY} + 8 RETURNING id", "9")
    s3.process.send_signal(signal.SIGCONT)


def test(run):
    s3 = S3Server(run, ["cold"])
    os.environ.update(s3.environment())
    cluster = start_cluster(run)
    session, backups = cluster.session(2), f"file://{run.folder}/backups"
    back_up = [run.bin / "dbctl", "backup", "create", backups, "--host", cluster.rpc(1)]
    create_tables(session, 300_000 if run.options.long else 12_000)
    write_during_move(run, cluster, s3.url("cold"))
    run.command(back_up)
    expected, before = answers(session), stored_bytes(cluster)
    session.query(f"SELECT orrery.set_cold_rule('e', '{s3.url('cold')}', older_than => '1 year')")
    await_true(run, session, "SELECT count(*) = 10 FROM orrery.cold_tables")
    check(answers(cluster.session(3)) == expected, "cold partitions have other rows")
    other_features(cluster)
    cascade_and_lost_objects(run, cluster)
    run.command([*back_up, "--incremental"])
    if run.options.long:
        run.wait_until(lambda: stored_bytes(cluster) < 0.3 * before, 120, "local space is freed", 1)
        run.say(f"a node's files shrank from {before:.0f} to {stored_bytes(cluster):.0f} bytes")
        kills(run, cluster, s3, expected)
        outage(cluster, s3)
    session.query("SELECT orrery.drop_cold_rule('e')")
    await_job(run, session, session.value("SELECT orrery.move_to_local('e')"))
    session.query("UPDATE e SET note = note WHERE id < 50")
    check(answers(session) == expected, "partitions that were brought back have other rows")
    if run.options.long:
        run.wait_until(lambda: count_objects(s3) == 3, 120, "only the objects of table u remain", 1)
    stalled_request(run, cluster, s3.url("cold"))
    cluster.stop(1, 2, 3)
    s3.stop()
    with BackupNode(run, "restored") as node:
        node.dbctl("restore", "--from", backups)
        check(answers(node.cluster.session(1, 60)) == expected, "the restored tables have other rows")


run_module.main(test, "cold_data", 300, lambda parser: parser.add_argument("--long", action="store_true"))
