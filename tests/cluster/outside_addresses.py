#!/usr/bin/python3
"""Webhooks can tell feeds apart and their tokens stay hidden, offline commands sign with the environment's S3 key, and
a cold table is not reported as moved to another location."""

import http.server
import subprocess
import threading

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import await_true
from harness.run import check
from harness.zones import expect


class Receiver(http.server.BaseHTTPRequestHandler):
    feeds, signatures = set(), []

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.feeds.add(self.headers["Orrery-Feed"])
        self.send_response(200)
        self.end_headers()

    def do_GET(self):
        self.signatures.append(self.headers["Authorization"])
        self.send_error(403)

    def log_message(self, *_):
        pass


def offline_key(run, url):
    subprocess.run([run.bin / "dbctl", "backup", "list", "--offline", f"s3://bucket/a?endpoint={url}&region=r"],
                   env={"HOME": run.folder, "AWS_ACCESS_KEY_ID": "ann", "AWS_SECRET_ACCESS_KEY": "secret"},
                   capture_output=True, check=False)
    check("Credential=ann/" in str(Receiver.signatures), f"signatures: {Receiver.signatures}")


def test(run):
    receiver = http.server.ThreadingHTTPServer(("127.0.0.1", run.free_port_block()), Receiver)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{receiver.server_port}"
    offline_key(run, url)
    with BackupNode(run, "first") as first, BackupNode(run, "second") as second:
        for node in first, second:
            session = node.cluster.session(1, 60)
            session.query("CREATE TABLE t AS SELECT 1 AS id; SET log_min_duration_statement = 0;"
                          "SET orrery.slow_statement_threshold = 0")
            expect(session, f"SELECT orrery.create_change_feed('{{t}}', '{url}/hunter2')", "1")
        run.wait_until(lambda: len(Receiver.feeds) == 2, 60, "feeds with the same number differ")
        for shown in second.cluster.log(1), str(session.rows("TABLE orrery.slow_statements")):
            check("create_change_feed" in shown and "hunter2" not in shown, shown)
        move = f"SELECT orrery.move_to_cold('t', 'file://{run.folder}/{{}}') > 0".format
        expect(session, move("old"), "t")
        await_true(run, session, "SELECT true FROM orrery.cold_tables")
        expect(session, move("new"), "55000")
        expect(session, move("old"), "t")


run_module.main(test, "outside_addresses", 120)
