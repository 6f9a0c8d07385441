#!/usr/bin/python3
"""A node joins the cluster that it was told, and no other; whoever needs a port that is in use names its holder and
starts nothing; a cluster whose other nodes are gone for good becomes a cluster of one."""

import os
import signal
import subprocess

from harness import processes, run as run_module, servers
from harness.run import ROOT, check
from harness.wire import ConnectionLost, NotConnected, ServerError, Session

ROWS = 500


class Single:
    """`dbserver` by hand, on the ports base, base + 100, base + 200."""

    def __init__(self, run, name, base):
        self.run, self.base, self.store, self.process = run, base, run.folder / name, None

    def start(self, *options, program=("start",)):
        with open(f"{self.store}.log", "ab") as log:
            self.process = subprocess.Popen(
                [str(self.run.bin / "dbserver"), *program, "--store", str(self.store), "--sql-addr",
                 f"127.0.0.1:{self.base}", "--rpc-addr", self.address, "--http-addr", f"127.0.0.1:{self.base + 200}",
                 *options],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    @property
    def address(self):
        return f"127.0.0.1:{self.base + 100}"

    def log(self):
        with open(f"{self.store}.log", encoding="utf-8", errors="replace") as file:
            return file.read()

    def serves(self):
        check(self.process.poll() is None, f"the node has ended:\n{self.log()[-2000:]}")
        try:
            with self.session(5) as session:
                return session.value("SELECT 1") == "1"
        except (NotConnected, ConnectionLost, ServerError):
            return False

    def wait(self):
        self.run.wait_until(self.serves, 60, f"{self.store.name} serves")
        return self

    def session(self, timeout=30):
        return Session(self.base, timeout=timeout)

    def refused(self):
        """Waits until it has ended by itself; what it said."""
        status = self.process.wait(30)
        check(status == 1, f"exit status {status}:\n{self.log()[-2000:]}")
        return self.log()

    def end(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        self.process.wait(30)

    def cluster_id(self):
        status = self.run.command([self.run.bin / "dbctl", "cluster", "status", "--host", self.address])
        return status.splitlines()[1].split()[0]


def check_table(node):
    with node.session() as session:
        found = session.value("SELECT count(*) FROM t")
    check(found == str(ROWS), f"{found} rows of {ROWS}")


def others_on_its_ports(run, alone):
    words = ["127.0.0.1:", "in use by process", str(alone.process.pid)]
    demo = subprocess.run([run.bin / "dbserver", "demo", "--base-port", str(alone.base)], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=30, check=False)
    check(demo.returncode == 1 and all(word in demo.stderr for word in words),
          f"demo on ports in use: {demo.returncode}\n{demo.stderr}")

    folder = run.folder / "dev"
    up = subprocess.run([ROOT / "dev", "up", "--dir", folder, "--base-port", str(alone.base)], stdin=subprocess.DEVNULL,
                        capture_output=True, text=True, timeout=60, check=False,
                        env={**os.environ, "ORRERY_BIN": str(run.bin)})
    check(up.returncode == 1 and f"process {alone.process.pid} " in up.stderr,
          f"./dev up on ports in use: {up.returncode}\n{up.stderr}")
    check(not processes.of_folder(folder) and not list(folder.glob("node*")), "./dev up has started something")
    run.say(f"./dev up: {up.stderr.strip()}")


def uninvited(run, alone):
    """Told its address, and nothing else."""
    for options in ((), ("--cluster", "prod")):
        guest = Single(run, f"guest{len(options)}", run.free_port_block()).start("--join", alone.address, *options)
        said = guest.refused()
        check(f"--cluster {alone.cluster_id()}" in said, f"a guest is not told how to join on purpose:\n{said}")


def joined_by_mistake(run, alone):
    """On purpose, here: and then the others vanish, with the majority of every range."""
    invitation = ("--join", alone.address, "--cluster", alone.cluster_id())
    guests = [Single(run, name, run.free_port_block()).start(*invitation).wait() for name in ("second", "third")]
    ports = {node.base: number for number, node in enumerate([alone, *guests], 1)}

    def has_all_replicas(r):
        return len(r.replicas) == 3 and min(r.applied.get(n, -1) for n in (1, 2, 3)) >= r.applied[r.leaseholder or 1]

    def all_have_replicas():
        text = run.command([run.bin / "dbctl", "range", "list", "--host", alone.address, "--format", "json"])
        return all(has_all_replicas(r) for r in servers.parse_ranges(text, ports).values())
    run.wait_until(all_have_replicas, 60, "all ranges have three replicas", interval=0.3)
    for guest in guests:
        guest.end(signal.SIGKILL)
    alone.end(signal.SIGKILL)
    said = run.command([run.bin / "dbserver", "recover", "--store", alone.store])
    check("single-node cluster" in said, said)
    alone.start().wait()
    check_table(alone)
    with alone.session() as session:
        session.query("INSERT INTO t VALUES (0)")
        session.query("DELETE FROM t WHERE id = 0")
        session.query("CREATE TABLE later (id int PRIMARY KEY)")
    # One of the others comes back after all: it knows nothing of this cluster.
    guests[0].start("--join", alone.address)
    check("cluster" in guests[0].refused(), "a node of the former cluster is let in")
    check_table(alone)


def test(run):
    alone = Single(run, "alone", run.free_port_block()).start(program=()).wait()
    with alone.session() as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY)")
        session.query(f"INSERT INTO t SELECT * FROM generate_series(1, {ROWS})")
    for step in (others_on_its_ports, uninvited, joined_by_mistake):
        step(run, alone)
        check_table(alone)
        run.say(step.__name__.replace("_", " ") + ": as it should be")
    alone.end()


run_module.main(test, "strangers", deadline=300)
