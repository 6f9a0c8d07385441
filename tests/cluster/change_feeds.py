#!/usr/bin/python3
"""Change feeds to files, a webhook and Redis. Replayed, they equal the tables at resolved timestamps, through schema
changes, an outage of the sink and the loss of their node."""

import http.server
import json
import threading

from harness import resp
from harness import run as run_module
from harness.run import check
from harness.same_as_redis import start_redis
from harness.zones import ZonedCluster, expect, outcome

SCHEMA = """
    CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('good', 'bad'); CREATE USER ann; CREATE SCHEMA s;
    CREATE TABLE t (id int PRIMARY KEY, note text, doc json, m mood, at timestamptz DEFAULT now());
    CREATE TABLE s.names (name citext PRIMARY KEY); CREATE TABLE heap (n int); CREATE VIEW v AS SELECT 1;
    CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id);
    CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
    INSERT INTO t SELECT g, repeat('x', 1000) FROM generate_series(1, 1200) g"""
CHANGES = (
    "DELETE FROM t WHERE id > 20", """INSERT INTO t VALUES (0, E'"a"\\n', E'{"a":\\n1}', 'bad')""",
    "UPDATE t SET note = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 9000) g) WHERE id = 1",
    "UPDATE t SET m = 'good' WHERE id < 3", "UPDATE t SET id = 99 WHERE id = 2", "ALTER TABLE t SPLIT AT VALUES (10)",
    "BEGIN; DELETE FROM t; ROLLBACK", "INSERT INTO t VALUES (50); DELETE FROM t WHERE id IN (1, 50)",
    "INSERT INTO s.names VALUES ('Ann'), ('Bob')", "UPDATE s.names SET name = 'ANN' WHERE name = 'ann'",
    "DELETE FROM s.names WHERE name = 'bob'", "INSERT INTO heap VALUES (1), (1)", "INSERT INTO p VALUES (1), (2)",
    "CREATE TABLE p2 PARTITION OF p DEFAULT", "UPDATE p SET id = 11 WHERE id = 1", "DROP TABLE p1",
    "UPDATE t SET note = 'a'; ALTER TABLE t ADD n int DEFAULT 5", "ALTER TABLE t ALTER n TYPE text",
    "DROP TYPE mood CASCADE", "TRUNCATE heap; INSERT INTO heap VALUES (3)", "ALTER TABLE heap RENAME TO pile")


class Webhook(http.server.BaseHTTPRequestHandler):
    parts, expectations, is_up, deferred = [], set(), True, []

    def do_POST(self):
        length = int(self.headers["Content-Length"])
        body = self.rfile.read(length)
        if len(body) < length:  # the sender was killed
            return
        self.expectations.add(self.headers["Expect"])
        accepts = self.is_up and self.headers["Authorization"] == "Bearer secret"
        if accepts:
            self.parts.append((self.headers["Idempotency-Key"], body))
        self.send_response(200 if accepts else 503)
        if self.path.endswith("/later"):
            self.deferred.append(len(body))
            self.send_header("Retry-After", "300")
        self.end_headers()

    def log_message(self, *_):
        pass


def replay(session, parts):
    tables, seen = {}, {}
    for name, body in parts:
        check(seen.setdefault(name, body) == body, f"part {name} was repeated with other contents")
    for change in map(json.loads, b"".join(seen.values()).splitlines()):
        if change["op"] == "resolved":
            for name, rows in tables.items():
                stored = session.rows(f"SELECT to_json(x) FROM {name} x AS OF SYSTEM TIME '{change['ts']}'")
                check(sorted(json.dumps(json.loads(row)) for row, in stored) == sorted(map(json.dumps, rows.values())),
                      f"{name} differs at {change['ts']}")
            continue
        name, key = f"{change['schema']}.{change['table']}", json.dumps(change.get("key"))
        if change["op"] == "reset":
            tables[name] = {}
        elif change["op"] == "drop":
            del tables[name]
        else:
            check(tables[name].pop(key, None) == change["before"], f"a gap before {change!r:.300}")
            if change["after"]:
                tables[name][key] = change["after"]
    check(set(tables) == {"public.t", "s.names", "public.pile", "public.p2"}, f"tables: {set(tables)}")


def create(arguments):
    return f"SELECT orrery.create_change_feed({arguments})"


def refusals(cluster, url):
    expect(cluster.session(1, "ann"), create(f"'{{t}}', '{url}'"), "42501")
    for arguments, state in ((f"'{{v}}', '{url}'", "42809"), (f"'{{pg_class}}', '{url}'", "42809"),
                             (f"'{{}}', '{url}'", "22023"), (f"'{{NULL}}', '{url}'", "22004"), ("NULL, NULL", "22004"),
                             ("'{t}', 'kafka://127.0.0.1'", "0A000"), ("'{t}', 'redis://:a@127.0.0.1'", "22023"),
                             (f"'{{t}}', '{url}' || repeat('a', 9000000)", "22023"),
                             (f"'{{t}}', '{url}', max_lag => '178000000 years'", "22023")):
        expect(cluster.session(1), create(arguments), state)


def test(run):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url, redis_port = f"http://127.0.0.1:{server.server_port}/token", start_redis(run)
    (run.folder / "secret").write_text("Bearer secret\n")
    cluster = ZonedCluster(run)
    for _ in range(3):
        cluster.add()
    owner, session, redis = cluster.session(1), cluster.session(2), resp.Client(redis_port)
    session.query(SCHEMA)
    refusals(cluster, url)

    def await_job(job, condition):
        query = f"SELECT {condition} FROM orrery.jobs WHERE job = {job}"
        run.wait_until(lambda: outcome(session, query) == "t", 90, query, 0.2)

    def files():
        return [(path.name, path.read_bytes()) for path in sorted(run.folder.glob("feed/*/*.ndjson"))]

    redis("MSET app:public.t:1 a app:public.t:2 b other c")
    tables = "ARRAY['t', 's.names', 'heap', 'p']"
    hook = owner.value(create(f"{tables}, '{url}', secret_file => '{run.folder}/secret'"))
    owner.value(create(f"{tables}, 'file://{run.folder}/feed', every => '200ms'"))
    owner.value(create(f"'{{t}}', 'redis://127.0.0.1:{redis_port}?prefix=app%3A', false"))
    hopeless = owner.value(create(f"'{{heap}}', '{url}', max_lag => '4s'"))
    later = owner.value(create(f"'{{t}}', '{url}/later', part_bytes => 5000"))
    brief = owner.value(create(f"'{{p1}}', 'file://{run.folder}/brief'"))
    session.query("UPDATE t SET note = 'new' WHERE id = 1")
    run.wait_until(lambda: sorted(redis("KEYS *")) == [b"app:public.t:2", b"other"], 30, "one key is invalidated")
    redis("SET app:public.t:-1 absent")

    Webhook.is_up = False
    for statement in CHANGES:
        session.query(statement)
    await_job(hook, "phase = 'retrying: HTTP status 503' AND description !~ 'token'")
    check(f'orrery_feed_lag_seconds{{feed="{hook}"}}' in cluster.http(1, "/metrics"), "the lag has no metric")
    await_job(later, "phase LIKE 'retrying%'")
    cluster.stop(1)
    Webhook.is_up = True
    run.wait_until(lambda: outcome(session, "UPDATE t SET note = 'the end' WHERE id = 0") is None, 60, "a write")
    for parts in (lambda: Webhook.parts[:], files):
        run.wait_until(lambda: any(b"the end" in body for _, body in parts()), 90, "the feed catches up", 0.3)
        replay(session, parts())
    check(Webhook.expectations == {None}, f"the sender waits for an interim response: {Webhook.expectations}")
    run.wait_until(lambda: redis("KEYS *") == [b"other"], 30, "a schema change invalidates the table")
    await_job(hopeless, "state = 'failed' AND error ~ 'max_lag'")
    await_job(brief, "state = 'done'")
    await_job(hook, "description ~ 'pile' AND description !~ 'heap'")
    check(max(len(body) for _, body in Webhook.parts) <= 1 << 20, "a part exceeds 1 MiB")
    check(len(Webhook.deferred) <= 3 and max(Webhook.deferred) <= 5000,  # one from each node that has owned the job
          f"requests despite Retry-After, or too large: {Webhook.deferred}")
    session.query(f"SELECT orrery.pause_job({hook}), orrery.cancel_job({hook})")
    await_job(hook, "state = 'cancelled'")
    cluster.stop(2)
    run.wait_until(lambda: "serves no statements" in cluster.http(3, "/api/health"), 60, "the headline", 0.3)
    cluster.stop(3)


run_module.main(test, "change_feeds", deadline=120)
