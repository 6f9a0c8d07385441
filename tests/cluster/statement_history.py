#!/usr/bin/python3
"""A slow statement and its blocker are found in the console after a crash. Traces reach a collector."""

import concurrent.futures
import http.server
import json
import threading

from harness.backup_node import BackupNode
from harness.browser import Browser, add_screenshots_option
from harness.replicated import await_true
from harness.run import check, main
from harness.wire import Session
from harness.zones import expect


def start_collector(spans):
    class Collector(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            spans.extend(body["resourceSpans"][0]["scopeSpans"][0]["spans"])
            self.send_response(200)
            self.end_headers()

    server = http.server.HTTPServer(("127.0.0.1", 0), Collector)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}/v1/traces"


def test(run):
    spans = []
    node = BackupNode(run, "node", "--trace-collector", start_collector(spans))
    with node, concurrent.futures.ThreadPoolExecutor(1) as pool:
        waiter, holder, reader = (node.cluster.session(1, 300) for _ in range(3))
        holder.query("CREATE USER ann; CREATE TABLE stock AS SELECT 'a' AS note; SET application_name = nightly")
        waiter.query("SET orrery.trace = on")
        with holder:
            holder.query("BEGIN; DELETE FROM stock")
            update = pool.submit(waiter.query, "UPDATE stock SET note = 'secret'")
            await_true(run, reader, "SELECT true FROM orrery.lock_history WHERE hour = date_trunc('hour', now())")
        update.result()
        for number in range(200):  # more than a period can store
            reader.query(f"SELECT {', '.join(f'1 AS column_{number}_{n}' for n in range(30))}")
        run.wait_until(lambda: any("parentSpanId" in span for span in spans), 30, "the trace")
        check("UPDATE stock" in str(spans) and "secret" not in str(spans), f"{spans}")
        run.wait_until(lambda: reader.rows("SELECT FROM orrery.statement_history WHERE queryid = 0"), 30, "the sum", 1)
    with node, Browser(run) as browser:
        session = node.cluster.session(1, 60)
        expect(session, "SELECT sum(calls) = 1 AND max(max_ms) > 400 AND sum(lock_wait_ms) > 0 "
               "FROM orrery.statement_history WHERE query LIKE 'UPDATE stock%'", "t")
        expect(session, "SELECT relation::regclass FROM orrery.lock_history", "stock")
        expect(Session(node.cluster.base_port, database="template1", timeout=60),
               "SELECT relation_name FROM orrery.lock_history", "public.stock")
        session.query("SET orrery.sample_traces = on")
        run.wait_until(lambda: session.rows("SELECT 1; " * 200 + "TABLE orrery.traces"), 30, "a sampled trace")
        expect(session, "SET ROLE ann; SELECT count(*) FROM orrery.statement_history", "0")
        browser.log_in(node.cluster.nodes[1].http)
        browser.press("History", "//nav")
        browser.expect("UPDATE stock", "public.stock", "nightly")
        browser.inspect("history")


main(test, "statement_history", 180, add_screenshots_option)
