#!/usr/bin/python3
"""On a restless cluster, statements that change many rows are committed, rolled back and cancelled among small
transactions. Readers see each of them whole or not at all, and no update is lost (T45, T46)."""

import concurrent.futures
import random
import threading

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError

ROWS = 30_000
SCHEMA = f"""
    CREATE TABLE stock (id int PRIMARY KEY, round int, visits int);
    CREATE INDEX ON stock (round, id);
    CREATE TABLE scrap (id int PRIMARY KEY, code text UNIQUE);
    INSERT INTO stock SELECT g, 0, 0 FROM generate_series(1, {ROWS}) g;
    CREATE ROLE keeper; GRANT ALL ON stock, scrap TO keeper;
    ALTER TABLE stock ENABLE ROW LEVEL SECURITY; CREATE POLICY positive ON stock USING (id > 0)"""
ADVANCE = "UPDATE stock SET round = round + 1"
FILL = f"INSERT INTO scrap SELECT g, md5(g::text) FROM generate_series(1, {ROWS}) g"
WHOLE = (
    f"SELECT count(*) = {ROWS} AND min(round) = max(round) AND sum(visits) >= 0 FROM stock",
    "SELECT (SELECT min(round) FROM stock) = (SELECT max(round) FROM stock)",
    f"SELECT count(DISTINCT round) = 1 FROM stock WHERE id IN (1, 5000, {ROWS})",
    f"SELECT count(*) IN (0, {ROWS}) FROM scrap",
)


def visit(cluster, stop):
    choices, visits = random.Random(cluster.run.seed), 0
    with cluster.session(2, 120) as session:
        while not stop.wait(choices.choice((0.02, 1))):
            session.query(f"UPDATE stock SET visits = visits + 1 WHERE id = {choices.randint(1, ROWS)}")
            visits += 1
    return visits


def read(cluster, stop):
    with cluster.session(3, 120) as session:
        while not stop.wait(0.05):
            for query in WHOLE:
                check(session.value(query) == "t", f"a part of a statement is visible: {query}")


def abandon(run, session, statement):
    session.query(f"SAVEPOINT before; SET LOCAL statement_timeout = {run.random.randint(20, 400)}")
    try:
        session.query(f"{statement}; SET LOCAL statement_timeout = 0")
    except ServerError as error:
        check(error.sqlstate == "57014", f"{statement}: {error}")
    session.query("ROLLBACK TO before")


def change(run, session):
    session.query(FILL)
    for end in "ROLLBACK", "COMMIT":
        session.query("BEGIN")
        for statement in ADVANCE, "DELETE FROM scrap":
            abandon(run, session, statement)
            session.query(statement)
        session.query(end)


def test(run):
    run.options.restless = True
    rounds = run.options.rounds or 1
    cluster = servers.Cluster(run, 3)
    cluster.up()
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(2) as pool, cluster.session(1, 120) as session:
        session.query(SCHEMA + "; SET ROLE keeper")
        visits, reads = pool.submit(visit, cluster, stop), pool.submit(read, cluster, stop)
        try:
            for _ in range(rounds):
                change(run, session)
        finally:
            stop.set()
        reads.result()
        expected = [str(rounds), str(rounds), str(visits.result()), "0"]
        found = list(session.rows("SELECT min(round), max(round), sum(visits), (SELECT count(*) FROM scrap) "
                                  "FROM stock")[0])
        check(found == expected, f"found {found}, not {expected}")
        session.query("RESET ROLE")
        check(not session.rows("TABLE orrery.index_faults"), "the indexes differ from the rows")
    cluster.down()


run_module.main(test, "restless_blocks", deadline=180)
