"""The lag of a change feed and of a subscriber under pgbench on many ranges, and what they cost the clients."""
# mypy: allow-untyped-calls

import argparse
import http.server
import json
import statistics
import threading
import time
from typing import Any, Callable

from harness import pgbench
from harness.replicated import start_postgres
from harness.run import check

from driver import large_data

SCALE = 10
TABLES = "pgbench_accounts, pgbench_branches, pgbench_tellers, pgbench_history"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--ranges", type=int, default=2000)
    parser.add_argument("--run-seconds", type=int, default=15, help="of each run (default 15)")


class Webhook(http.server.BaseHTTPRequestHandler):
    """Only stores what arrives, because it shares the machine with the servers."""

    parts: list[tuple[float, bytes]] = []

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.parts.append((time.time(), body))
        self.send_response_only(200)
        self.end_headers()


def with_feed(run: Any, session: Any, load: Callable[[], float]) -> tuple[float, float]:
    server = http.server.HTTPServer(("127.0.0.1", 0), Webhook)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}/"
    Webhook.parts.clear()
    job = session.value(f"SELECT orrery.create_change_feed('{{{TABLES}}}', '{url}', false)")
    tps = load()
    session.query("INSERT INTO pgbench_history (filler) VALUES ('finish')")
    run.wait_until(lambda: any(b"finish" in body for _, body in Webhook.parts[-3:]), 120, "the feed catches up")
    session.query(f"SELECT orrery.cancel_job({job})")
    server.shutdown()
    lags = [at - float(json.loads(line)["ts"]) / 1e9 for at, body in Webhook.parts for line in body.splitlines()]
    return tps, statistics.quantiles(lags, n=100)[-1]


def with_subscriber(run: Any, side: Any, load: Callable[[], float]) -> tuple[float, float]:
    postgres, session = start_postgres(run), side.session()
    pgbench.initialise(run, postgres.base_port, SCALE, 600)
    subscriber = postgres.session(1, 60)
    subscriber.query("ALTER TABLE pgbench_history ADD applied timestamp DEFAULT clock_timestamp()")
    session.query("CREATE PUBLICATION p FOR ALL TABLES")
    url = side.cluster.nodes[2].url
    subscriber.query(f"CREATE SUBSCRIPTION s CONNECTION '{url}' PUBLICATION p WITH (copy_data = off)")
    tps = statistics.median(load() for _ in range(3))
    session.query("INSERT INTO pgbench_history (filler) VALUES ('finish')")
    run.wait_until(lambda: subscriber.rows("SELECT 1 FROM pgbench_history WHERE filler = 'finish'"), 120, "the end")
    return tps, float(subscriber.value("SELECT percentile_disc(0.99) WITHIN GROUP "
                                       "(ORDER BY extract(epoch FROM applied - mtime)) FROM pgbench_history"))


def bench(run: Any) -> Any:
    side = large_data.with_options(run, 3)
    side.start()
    pgbench.initialise(run, side.port, SCALE, 600)
    session = side.cluster.session(1, 600)
    step = SCALE * 100_000 // run.options.ranges
    session.query("SELECT orrery.split_at('pgbench_accounts', ROW(g)::text) "
                  f"FROM generate_series({step}, {SCALE * 100_000}, {step}) g")
    session.query("SELECT orrery.scatter('pgbench_accounts')")

    def load() -> float:
        report = pgbench.bench(side.port, "-n", "-M", "prepared", "-c", 8, "-T", run.options.run_seconds, timeout=600)
        check(report.clean, f"transactions failed: {report.errors}")
        run.say(f"{report.tps:.0f} tps")
        return float(report.tps)

    load()
    rounds: list[tuple[float, ...]] = [(load(), *with_feed(run, session, load)) for _ in range(3)]
    usual, tps, lag = (statistics.median(one[i] for one in rounds) for i in range(3))
    rows: list[tuple[str, float, float]] = [("feed", tps, lag), ("subscriber", *with_subscriber(run, side, load))]
    results = [{"consumer": name, "tps without": usual, "tps": rate, "ratio": rate / usual, "p99 lag s": late}
               for name, rate, late in rows]
    return {"columns": list(results[0]), "results": results,
            "notes": ["Medians of three runs. The subscriber is a PostgreSQL on the same machine."]}
