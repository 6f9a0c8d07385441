#!/usr/bin/python3
"""Clients on three nodes book and move rooms under an exclusion constraint, at every isolation level, while nodes are
killed. No snapshot has overlapping bookings, and no acknowledged booking is lost."""

import concurrent.futures
import contextlib
import random
import threading

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ConnectionLost, NotConnected, ServerError

FAULTS = (ConnectionLost, NotConnected, ServerError)
OVERLAPS = ("SELECT a.id, b.id FROM bookings a JOIN bookings b ON a.room = b.room AND a.id < b.id "
            "WHERE a.during && b.during AND a.room >= {}")


class Desk:
    """All clients compete for one room, and go on to the next after a few attempts."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.stop = threading.Event()
        self.booked, self.refused = [], []

    def attempts(self):
        return len(self.booked) + len(self.refused)

    def book(self, session, rng):
        room = self.attempts() // 10
        first, moved = (f"int4range({low}, {low + rng.randint(1, 9)})" for low in rng.sample(range(30), 2))
        session.query(f"BEGIN ISOLATION LEVEL {rng.choice(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])}")
        try:
            session.query(f"SET CONSTRAINTS ALL {rng.choice(['IMMEDIATE', 'DEFERRED'])}")
            booking = session.value(f"INSERT INTO bookings (room, during) VALUES ({room}, {first}) RETURNING id")
            if rng.random() < 0.2:
                session.query(f"UPDATE bookings SET during = {moved} WHERE id = {rng.choice([0, *self.booked[-3:]])}")
            session.query("COMMIT")
            self.booked.append(booking)
        except ServerError as error:
            check(error.sqlstate.startswith(("23P01", "40", "57", "08")), str(error))
            self.refused.append(error.sqlstate)
            session.query("ROLLBACK")
        check(not session.rows(OVERLAPS.format(room - 1)), f"bookings overlap near room {room}")

    def work(self, client):
        rng = random.Random(client)
        while not self.stop.wait(0.1):
            with contextlib.suppress(*FAULTS), self.cluster.session(1 + client % 3, 60) as session:
                while not self.stop.is_set():
                    self.book(session, rng)


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    cluster.session(1, 60).query("CREATE TABLE bookings (id bigserial PRIMARY KEY, room int, during int4range, "
                                 "EXCLUDE USING gist (room WITH =, during WITH &&) DEFERRABLE)")
    cluster.wait_whole(120)
    desk = Desk(cluster)
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        clients = [pool.submit(desk.work, n) for n in range(6)]

        def await_progress():
            wanted = desk.attempts() + 100
            run.wait_until(lambda: desk.attempts() > wanted or any(c.done() for c in clients), 120, "clients book")

        try:
            for node in (1 + n % 3 for n in range(run.options.kills)):
                await_progress()
                cluster.kill(node)
                await_progress()
                cluster.start(node)
                run.wait_until(lambda: cluster.readiness(node)[0], 60, "the node is back")
        finally:
            desk.stop.set()
    for client in clients:
        client.result()
    session = cluster.session(2, 60)
    check(not session.rows(OVERLAPS.format(0)), "bookings overlap")
    check(set(desk.booked) <= {row[0] for row in session.rows("SELECT id FROM bookings")}, "a booking is lost")
    check(desk.booked and "23P01" in desk.refused, "the clients did not compete")
    run.say(f"{len(desk.booked)} booked; refused: { {s: desk.refused.count(s) for s in set(desk.refused)} }")


if __name__ == "__main__":
    run_module.main(test, "bookings", deadline=300,
                    add_options=lambda parser: parser.add_argument("--kills", type=int, default=1))
