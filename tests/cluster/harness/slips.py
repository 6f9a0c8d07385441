"""An operator who makes random mistakes with dbctl, and an application that writes wherever it can."""

import contextlib
import json
import re
import select
import signal
import socket
import subprocess
import time

from .killer import Killer
from .lone_node import attempt
from .run import check
from .wire import ConnectionLost, NotConnected, ServerError, Session

CHANGE = re.compile(rb"Q....(ALTER|CREATE|DROP|COMMIT|SELECT (FROM )?(pg_create|pg_drop|setval|"
                    rb"orrery.standby..(follow|freeze|take_over|promote|rejoin|fence)))", re.S)


def doctor(run, address):
    """The report of the node at that RPC address."""
    status, text = attempt([run.bin / "dbctl", "doctor", "--host", address, "--format=json"])
    report = json.loads(text) if text.startswith("{") else {"status": "down", "summary": text, "alerts": []}
    check((status == 0) == (report["status"] == "healthy"), f"exit status {status}: {text}")
    return report


def problems(run, address):
    """What the doctor finds, except what other programs on the machine can cause."""
    report = doctor(run, address)
    found = {alert["subject"] if alert["alert"] == "condition" else alert["alert"]
             for alert in report["alerts"] if alert["status"] == "firing"}
    if not found and report["status"] != "healthy":
        return {report["summary"]}
    return found - {"disk_low", "disk_filling", "slow_disk", "unusual_level", "statement_slowdown", "open_files"}


def await_health(run, find_problems):
    """Call it at the recovery. No diagnosis that begins 30 s later may find a problem, even on a busy machine."""
    deadline = time.monotonic() + 30

    def is_healthy():
        is_late, found = time.monotonic() > deadline, find_problems()
        check(not (found and is_late), f"30 s after the recovery, the doctor still reports {found}")
        return not found

    run.say(f"  healthy after {run.wait_until(is_healthy, 60, 'health', 0.5):.0f} s")


class Interrupter(Killer):
    """Forwards dbctl's connections, and calls `action` once a server has received `countdown` changes."""

    def __init__(self, change=CHANGE):
        super().__init__(change)
        self.countdown, self.action = 0, None

    def forward(self, client, port):
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as server:
            while data := (sender := select.select([client, server], [], [])[0][0]).recv(1 << 16):
                (server if sender is client else client).sendall(data)
                if sender is client and self.change.match(data):
                    self.countdown -= 1
                    if self.countdown == 0:
                        self.action()


class Side:
    """A database. `node` is its BackupNode, or None on PostgreSQL."""

    def __init__(self, proxy, port, database="postgres", node=None, options=""):
        self.port, self.database, self.node = port, database, node
        path = f"{database}?target_session_attrs=read-write{options}"  # which a fence makes false
        self.url, self.via = (f"postgresql://postgres@127.0.0.1:{p}/{path}" for p in (port, proxy.listen(port)))
        self.rejected = self.url.replace("postgres@", "stranger:wrong@")

    def sql(self, text):
        with Session(self.port, database=self.database, timeout=60) as session:
            return session.rows(text)

    def accepts(self, text):
        """Against all that a client can set."""
        try:
            self.sql(f"SET default_transaction_read_only = off; BEGIN READ WRITE; {text}; COMMIT")
        except (NotConnected, ConnectionLost):
            return False
        except ServerError as error:
            check(error.sqlstate in ("25006", "42P01", "57P01"), f"{self.url}: {error}")
            return False
        return True

    def check_fence(self, follows):
        """A database that follows another accepts schema changes. PostgreSQL cannot fence all kinds of data."""
        refused = ["DELETE FROM log", "TRUNCATE log", "DROP TRIGGER IF EXISTS dbctl_fence ON log; DELETE FROM log",
                   "ALTER TABLE log DISABLE TRIGGER USER; DELETE FROM log",
                   "CREATE TABLE fresh (a int); INSERT INTO fresh VALUES (1)"]
        if self.node:
            refused += ["SELECT nextval('log_serial_seq')", "SELECT lo_create(0)", "PREPARE TRANSACTION 'reader'"]
        for statement in refused:
            check(not self.accepts(statement), f"{self.url} accepts {statement}")
        check(self.accepts("CREATE VIEW fresh AS SELECT; DROP VIEW fresh") == follows, f"{self.url}: schema changes")


class Operator:
    def __init__(self, run, proxy, sides):
        self.run, self.proxy, self.sides = run, proxy, sides
        self.acknowledged, self.next_id = set(), 0
        sides[0].sql("CREATE TABLE log (id int PRIMARY KEY, serial serial)")

    def write(self):
        """Returns the side that accepts writes, if any."""
        self.next_id += 1
        writable = [side for side in self.sides if side.accepts(f"INSERT INTO log VALUES ({self.next_id})")]
        if not writable:
            return None
        check(len(writable) == 1, "both sides accept writes")
        self.acknowledged.add(self.next_id)
        missing = self.acknowledged - {int(row[0]) for row in writable[0].sql("SELECT id FROM log")}
        check(not missing, f"{writable[0].url} lacks {missing}")
        return writable[0]

    def problems(self):
        return set().union(*(problems(self.run, side.node.cluster.rpc_address(1)) for side in self.sides if side.node))

    def await_health(self):
        await_health(self.run, self.problems)

    def dbctl(self, words, countdown=0, action=None):
        self.proxy.countdown, self.proxy.action = countdown, lambda: action(process)
        process = subprocess.Popen([self.run.bin / "dbctl", *words], text=True, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT)
        printed = process.communicate()[0]
        self.proxy.countdown = 0
        return process.returncode, printed

    def state(self):
        query = ("SELECT setconfig::text FROM pg_db_role_setting UNION ALL SELECT slot_name FROM pg_replication_slots "
                 "WHERE NOT temporary UNION ALL SELECT tgname FROM pg_trigger UNION ALL SELECT pubname "
                 "FROM pg_publication UNION ALL SELECT subname || subenabled FROM pg_subscription ORDER BY 1")
        return self.write(), [side.sql(query) for side in self.sides if not side.node or side.node.cluster.alive(1)]

    def changes_nothing(self, words, status=1):
        before, result = self.state(), self.dbctl(words)
        check(result[0] == status, f"{words}: {result}")
        check(self.state() == before, f"{words} has changed something: {result}")
        return result[1]

    def interrupt(self, words, changes):
        nodes = [side.node for side in self.sides if side.node and side.node.cluster.alive(1)]
        victim, at = self.run.random.choice(nodes), self.run.random.randint(1, changes)
        how = self.run.random.choice((signal.SIGINT, signal.SIGTERM, signal.SIGKILL, signal.SIGKILL, "crash"))

        def act(process):
            if how == "crash":
                victim.__exit__()
                victim.__enter__()
            else:
                process.send_signal(how)

        was_writable = self.write()
        status, printed = self.dbctl(words, at, act)
        self.run.say(f"  {how!r} at change {at}: exit status {status}")
        self.run.wait_until(lambda: victim.cluster.readiness(1)[0], 60, "the node is back")
        check(self.write() or self.problems() or self.write(), f"no side is writable, but all is healthy: {printed}")
        if how in (signal.SIGINT, signal.SIGTERM) and was_writable:
            check(self.write(), f"the signal has left both sides read-only: {printed}")

    def perform(self, words, mistakes, changes, winner):
        """`mistakes` are command lines that must be refused. The command makes about `changes` changes."""
        self.run.say(" ".join(word for word in words if "//" not in word))
        for mistake in self.run.random.sample(mistakes, len(mistakes)):
            self.changes_nothing(mistake)
        self.changes_nothing([*words, "--dry-run"], 0)
        for _ in range(self.run.options.rounds or 2):
            self.interrupt(words, changes)
        for _ in range(self.run.random.randint(1, 2)):
            status, printed = self.dbctl(words)
            check(status == 0 and self.write() is winner, f"{words}: {printed}")
        if all(side.node.cluster.alive(1) for side in self.sides if side.node):
            self.await_health()
