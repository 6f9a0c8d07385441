#!/usr/bin/python3
"""After a rollback to a disk snapshot, a slot is invalidated and feeds start over. A restart causes neither."""

import http.server
import json
import shutil
import threading

from harness import copies, run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true, start_postgres
from harness.run import check


class Webhook(http.server.BaseHTTPRequestHandler):
    """Follows the rules of docs/guide/change_feeds.md."""
    parts = {}

    def do_POST(self):
        name, last = self.headers["Idempotency-Key"], max(self.parts, default="")
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if name > last:
            self.parts[name] = body
        self.send_response(412 if name.split("-")[0] < last.split("-")[0] else 204)
        self.end_headers()

    def log_message(self, *_):
        pass


def replay(parts):
    """The keys of the consumer's copy, and the number of resets."""
    keys, resets = set(), 0
    for message in map(json.loads, "".join(parts).splitlines()):
        if message["op"] == "reset":
            keys, resets = set(), resets + 1
        elif "key" in message:
            keys.add(message["key"]["id"])
    return keys, resets


def test(run):
    postgres, node = start_postgres(run), BackupNode(run, "node")
    subscriber = postgres.session(1, 60)
    webhook = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
    threading.Thread(target=webhook.serve_forever, daemon=True).start()

    def await_feeds(*expected):
        run.wait_until(lambda: expected == replay(list(Webhook.parts.values())) == replay(
            path.read_text() for path in sorted(run.folder.glob("feed/*/*.ndjson"))), 60, f"the feeds have {expected}")

    with node:
        node.sql("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); CREATE PUBLICATION p FOR TABLE t")
        for sink in f"file://{run.folder}/feed", f"http://127.0.0.1:{webhook.server_port}/":
            node.sql(f"SELECT orrery.create_change_feed('{{t}}', '{sink}', every => '100ms')")
        subscriber.query("CREATE TABLE t (id int PRIMARY KEY)")
        subscriber.query(f"CREATE SUBSCRIPTION s CONNECTION '{node.cluster.nodes[1].url}' PUBLICATION p")
        await_true(run, subscriber, "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel")
        node.sql("INSERT INTO t VALUES (2)")
        await_true(run, subscriber, "SELECT count(*) = 2 FROM t")
        await_feeds({1, 2}, 1)
        copies.stop(node.cluster)
    shutil.copytree(node.store, run.folder / "snapshot")
    with node:
        node.sql("INSERT INTO t VALUES (3)")
        await_true(run, subscriber, "SELECT count(*) = 3 FROM t")
        await_feeds({1, 2, 3}, 1)
    shutil.rmtree(node.store)
    (run.folder / "snapshot").rename(node.store)
    with node:
        node.sql("INSERT INTO t VALUES (4)")
        await_feeds({1, 2, 4}, 2)
        run.wait_until(lambda: "slot s is lost" in node.cluster.conditions(1).get("lost_changes", ""), 60,
                       "a lost slot")
        check(subscriber.value("SELECT max(id) FROM t") == "3", "the subscriber has mixed two histories")
    postgres.down()


run_module.main(test, "rolled_back_stores", 180)
