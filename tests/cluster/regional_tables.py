#!/usr/bin/python3
"""A shop on three nodes in three regions becomes regional while clients write, and while a job's node is killed. No row
is lost or duplicated, each partition is placed in its region, and a dump restores."""

# mypy: allow-untyped-calls

import concurrent.futures
import itertools
import json
import random
from typing import Any

from harness import run as run_module
from harness.databases import check_dump, dump
from harness.run import check
from harness.wire import ServerError, message
from harness.zones import ZonedCluster, expect

REGIONS = ("eu", "us", "ap")
ROWS = 6000
LAST_JOB = "SELECT {} FROM orrery.jobs ORDER BY job DESC LIMIT 1"
SCHEMA = f"""
    CREATE TABLE customers (id serial PRIMARY KEY, n int NOT NULL);
    CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customers);
    CREATE TABLE visits (id int PRIMARY KEY, n int NOT NULL, region text);
    CREATE INDEX ON customers (n);
    CREATE INDEX ON visits (n);
    INSERT INTO customers (n) SELECT 0 FROM generate_series(1, {ROWS});
    INSERT INTO orders SELECT g, g FROM generate_series(1, 10) g;
    INSERT INTO visits SELECT g, 0, (ARRAY{list(REGIONS)})[g % 3 + 1] FROM generate_series(1, {ROWS}) g"""


def write(session: Any, statement: str) -> None:
    """Repeats an idempotent statement whose outcome a killed node has left unknown. Other errors fail the test."""
    while True:
        try:
            session.query(statement)
            return
        except ServerError as error:
            if error.sqlstate != "40003":
                raise


class Writers:
    """Clients of nodes 1 and 2 that insert, update and delete their own rows, and keep a model of them."""

    def __init__(self, run: Any, cluster: ZonedCluster, table: str) -> None:
        self.run, self.table, self.is_running, self.count = run, table, True, 0
        self.model = {key: 0 for key in range(1, ROWS + 1)}
        pool = concurrent.futures.ThreadPoolExecutor(2)
        self.clients = [pool.submit(self.work, cluster.session(number), number) for number in (1, 2)]

    def work(self, session: Any, number: int) -> None:
        rng = random.Random(number)
        own = list(range(100 + number, ROWS + 1, 2))
        moves = self.table == "visits"
        for new in itertools.count(ROWS + number, 2):
            if not self.is_running:
                return
            region = f", '{rng.choice(REGIONS)}'" if moves else ""
            write(session, f"INSERT INTO {self.table} VALUES ({new}, 0{region}) ON CONFLICT DO NOTHING")
            self.model[new] = 0
            own.append(new)
            key = rng.choice(own)
            region = f", region = '{rng.choice(REGIONS)}'" if moves else ""
            self.model[key] += 1
            write(session, f"UPDATE {self.table} SET n = {self.model[key]}{region} WHERE id = {key}")
            key = own.pop(rng.randrange(len(own)))
            write(session, f"DELETE FROM {self.table} WHERE id = {key}")
            del self.model[key]
            self.count += 1

    def await_more(self) -> None:
        wanted = self.count + 30
        self.run.wait_until(lambda: self.count >= wanted or any(client.done() for client in self.clients), 60,
                            "the clients write")

    def stop(self) -> None:
        self.is_running = False
        for client in self.clients:
            client.result()

    def compare(self, session: Any) -> None:
        found = [(int(key), int(n)) for key, n in session.rows(f"SELECT id, n FROM {self.table} ORDER BY id")]
        check(found == sorted(self.model.items()),
              f"{self.table} has {len(found)} rows and differs in {sorted(set(found) ^ set(self.model.items()))[:10]}")
        expect(session, f"SELECT bool_and(tableoid::regclass::text = '{self.table}_' || region) FROM {self.table}", "t")


def start_and_pause(run: Any, cluster: ZonedCluster, observer: Any, table: str, node: int = 3) -> Any:
    """Returns the session whose job is paused in the middle of its copy."""
    session = cluster.session(node, checkpoint_rows="100")
    session.send(message("Q", f"ALTER TABLE {table} SET (regional = on)\0".encode()))
    pause = "SELECT orrery.pause_job(job) FROM orrery.jobs WHERE state = 'running' AND rows_done > 0"
    run.wait_until(lambda: observer.rows(pause), 60, "the copy has begun", interval=0.01)
    expect(observer, LAST_JOB.format("state"), "paused")
    return session


def cancel(run: Any, cluster: ZonedCluster, observer: Any) -> None:
    with start_and_pause(run, cluster, observer, "visits") as session:
        expect(observer, "INSERT INTO visits VALUES (0, 0, 'mars')", "23514")
        expect(observer, "INSERT INTO visits VALUES (1, 0, 'eu')", "23505")
        observer.query(LAST_JOB.format("orrery.cancel_job(job)"))
        try:
            session.results()
            check(False, "a cancelled statement succeeded")
        except ServerError as error:
            check(error.sqlstate == "57014", str(error))
    run.wait_until(lambda: observer.value(LAST_JOB.format("state")) == "cancelled", 60, "the job is undone")
    expect(observer, "SELECT string_agg(relkind::text, '') FROM pg_class WHERE relname IN ('visits', 'visits_eu')", "r")


def add_column(run: Any, cluster: ZonedCluster, observer: Any) -> None:
    writers = Writers(run, cluster, "customers")
    try:
        with start_and_pause(run, cluster, observer, "customers") as session:
            writers.await_more()
            observer.query(LAST_JOB.format("orrery.resume_job(job)"))
            session.results()
            for part in '"customers_pkey" is now unique only', '"customers_id_seq" is ordered', 'rows of "orders"':
                check(any(part in notice for notice in session.notices), f"no {part} in {session.notices}")
        writers.await_more()
    finally:
        writers.stop()
    writers.compare(observer)
    expect(observer, f"SELECT string_agg(DISTINCT region, ' ') FROM customers WHERE id <= {ROWS}", "ap")
    expect(observer, "SELECT string_agg(DISTINCT region, ' ') FROM orders", "ap")
    expect(observer, "INSERT INTO customers VALUES (0, 0) RETURNING region", "eu")
    expect(observer, "INSERT INTO orders VALUES (11, 1)", "23503")
    expect(observer, "INSERT INTO orders VALUES (11, 0) RETURNING region", "eu")
    observer.query("ALTER TABLE orders SET (regional = on)")


def kill(run: Any, cluster: ZonedCluster, observer: Any) -> None:
    writers = Writers(run, cluster, "visits")
    try:
        with start_and_pause(run, cluster, observer, "visits"):
            writers.await_more()
            cluster.stop(3)
        cluster.start(3)
        cluster.await_ready(3)
        write(observer, LAST_JOB.format("orrery.resume_job(job)"))
        run.wait_until(lambda: observer.value(LAST_JOB.format("state")) in ("done", "failed"), 90, "the job ends")
        expect(observer, LAST_JOB.format("state"), "done")
        writers.await_more()
    finally:
        writers.stop()
    writers.compare(observer)


def related_locks(run: Any, cluster: ZonedCluster, observer: Any) -> None:
    """The last step locks two tables. Whichever a client has first, the job gives way and the client continues."""
    observer.query("CREATE TABLE users (id int PRIMARY KEY); CREATE TABLE carts (owner int REFERENCES users);"
                   f"INSERT INTO users SELECT generate_series(1, {ROWS})")
    waits = "SELECT 1 FROM pg_locks WHERE NOT granted AND relation = 'carts'::regclass"
    with start_and_pause(run, cluster, observer, "users", 1) as session, cluster.session(3) as client:
        client.query("BEGIN; SELECT FROM carts")
        observer.query(LAST_JOB.format("orrery.resume_job(job)"))
        run.wait_until(lambda: observer.rows(waits), 60, "the job waits for the client", interval=0.01)
        client.query("INSERT INTO users VALUES (0); INSERT INTO carts VALUES (0); COMMIT")
        session.results()
    check("deadlock detected" not in cluster.nodes[3].log.read_text(), "the client was the victim of a deadlock")
    expect(observer, "SELECT count(*) FROM carts JOIN users_eu ON owner = id AND carts.region = 'eu'", "1")


def feed(run: Any, _: ZonedCluster, observer: Any) -> None:
    """A consumer that kept the rows of the plain table would have each of them twice."""
    def messages() -> list[tuple[str, str]]:
        parts = sorted((run.folder / "feed").glob("*/*.ndjson"))
        lines = [json.loads(line) for part in parts for line in part.read_text().splitlines()]
        return [(line["op"], line["table"]) for line in lines if line["op"] in ("scan", "drop")]

    observer.query("CREATE TABLE fed (id int PRIMARY KEY); INSERT INTO fed VALUES (1)")
    job = observer.value(f"SELECT orrery.create_change_feed('{{fed}}', 'file://{run.folder}/feed', every => '200ms')")
    run.wait_until(messages, 60, "the feed has scanned the table")
    observer.query("ALTER TABLE fed SET (regional = on)")
    run.wait_until(lambda: ("scan", "fed_eu") in messages(), 60, "the feed has scanned the partition")
    check(messages() == [("scan", "fed"), ("drop", "fed"), ("scan", "fed_eu")], f"the feed has sent {messages()}")
    observer.query(f"SELECT orrery.cancel_job({job})")


def placement(run: Any, _: ZonedCluster, observer: Any) -> None:
    for number, region in enumerate(REGIONS, 1):
        query = f"SELECT DISTINCT leaseholder FROM orrery.ranges WHERE 'visits_{region}'::regclass = ANY (relations)"
        run.wait_until(lambda: [row[0] for row in observer.rows(query)] == [str(number)], 60,
                       f"the partition of {region} is served there")


def restore(run: Any, cluster: ZonedCluster, observer: Any) -> None:
    lines = dump(cluster, "postgres")
    script = run.folder / "dump.sql"
    script.write_text("\n".join(lines) + "\n")
    observer.query("CREATE DATABASE restored")
    run.command(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", script,
                 cluster.nodes[1].url.rsplit("/", 1)[0] + "/restored"])
    check_dump(cluster, "restored", lines)
    with cluster.session(1, database="restored") as session:
        session.query("ALTER DATABASE restored SET orrery.partition_regions = 'eu,us,ap,sa'")
        expect(session, "INSERT INTO visits VALUES (0, 0, 'sa') RETURNING tableoid::regclass", "visits_sa")


def test(run: Any) -> None:
    cluster = ZonedCluster(run, "regional")
    for region in REGIONS:
        cluster.add(f"--locality=region={region}")
    with cluster.session(1) as observer:
        observer.query(SCHEMA)
        for part in cancel, add_column, kill, related_locks, feed, placement, restore:
            part(run, cluster, observer)
            run.say(f"{part.__name__}: passed")
        expect(observer, "SELECT count(*) FROM orrery.index_faults", "0")
    cluster.stop(*cluster.nodes)


run_module.main(test, "regional_tables", deadline=240)
