"""Faults for tests that play many of them together (random_faults.py), on a `Land` of nodes.

A fault is made for one node. `strike` returns what operators must be told of it, and since when; `heal` takes the fault
back, or does what an operator would. `destroys`: it takes a replica's data, so that all others must be sound.
"""

import json
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import time

from . import netns, news, processes
from .run import Failure, check
from .wire import ConnectionLost, NotConnected, ServerError

DISK_MB = 1024
ROOM_MB = 24  # what a full disk has left: less than its reserve
FREEZE_SECONDS = 2.5
SLOW_SECONDS = 1.5  # a write that takes so long is one of a slow disk, which the node says
CONNECTIONS = 40
MEMORY_MB = 512
SORT_SECONDS = 240  # a busy machine takes its time to fill the memory
HOUR = 3600.0
# The sort of an ordered-set aggregate cannot spill.
SORT = "SELECT mode() WITHIN GROUP (ORDER BY repeat('x', 600) || g) FROM generate_series(1, 600000) g"


class Land(netns.Cluster):
    """Each node has a network, a disk and a clock of its own."""

    def __init__(self, run, node_count):
        super().__init__(run, node_count)
        for number in range(1, node_count + 1):
            disk = self.disk(number)
            disk.mkdir(parents=True)
            image = disk.with_suffix(".img")
            with open(image, "wb") as file:
                file.truncate(DISK_MB << 20)
            run.command(["mkfs.ext4", "-q", "-F", "-m", "0", image])
            run.command(["mount", "-o", "loop", image, disk])
            self.set_clock(number, 0)

    def disk(self, number):
        return self.folder / f"node{number}" / "disk"

    def store(self, number):
        return self.disk(number) / "store"  # not the disk's root, which is not empty

    def clock(self, number):
        return self.folder / f"node{number}" / "clock"

    def set_clock(self, number, seconds):
        """What the node's wall clock is wrong by."""
        path = self.clock(number)
        with open(path, "r+b" if path.exists() else "w+b") as file:
            file.write(struct.pack("<q", int(seconds * 1e9)))

    def options_of(self, number):
        return ["--test-clock", self.clock(number), "--max-connections", CONNECTIONS, "--max-memory", MEMORY_MB,
                "--cache", 1, "--version-cache", 1]

    def id_of(self, number):
        """The node's own number in its cluster: another one each time it has lost its store."""
        found = []

        def look():
            found[:] = [n["node"] for n in self.ask("node", "status")["nodes"]
                        if n["rpc"] == self.rpc_address(number) and n["live"]]
            return found

        self.run.wait_until(look, 30, f"node {number} is seen to live")
        return found[0]

    def ask(self, *words):
        """dbctl's answer from any node that gives one: others may be starting, or cut off."""
        for at in filter(self.alive, sorted(self.nodes)):
            try:
                return json.loads(self.dbctl(*words, at=at))
            except Failure:
                continue
        raise Failure(f"no node answers dbctl {' '.join(words)}")

    def others(self, number):
        return [n for n in self.nodes if n != number]

    def down(self):
        super().down()
        for number in self.nodes:
            self.run.command(["umount", self.disk(number)])


class Fault:
    destroys = False
    is_choosy = False  # hits nothing on most nodes: it chooses first

    def __init__(self, land, node):
        self.land, self.node, self.random = land, node, land.run.random

    def __str__(self):
        return f"{type(self).__name__} of node {self.node}"

    @staticmethod
    def place(land, free):
        """Which of these nodes is struck."""
        return land.run.random.choice(free)

    def strike(self, before):
        """(Sign, when); no Sign: there was nothing to strike."""
        raise NotImplementedError

    def heal(self):
        pass

    def silence(self, number):
        return news.Sign(self.land.others(self.node), f"a node is silent other={number} ",
                         f'orrery_node_peer_silent{{peer="{number}"')

    def restart_after(self, before, damage):
        """kill -9, and something happens to its files while it is down."""
        self.land.kill(self.node)
        damage()
        self.land.start(self.node)
        before.restarted(self.node)
        return time.monotonic()


class Kill(Fault):
    def strike(self, before):
        number = self.land.id_of(self.node)
        self.land.kill(self.node)
        return self.silence(number), time.monotonic()

    def heal(self):
        self.land.start(self.node)


class Crash(Fault):
    """Back before the others miss it."""

    def strike(self, before):
        struck = self.restart_after(before, lambda: None)
        told = "the node had not been stopped: it was killed, or its machine went down"
        return news.Sign([self.node], told, news.event(told)), struck


class Pause(Fault):
    def strike(self, before):
        number = self.land.id_of(self.node)
        self.land.signal(self.node, signal.SIGSTOP)
        return self.silence(number), time.monotonic()

    def heal(self):
        self.land.signal(self.node, signal.SIGCONT)


class Isolation(Fault):
    def strike(self, before):
        number = self.land.id_of(self.node)
        self.land.cut(self.node)
        return self.silence(number), time.monotonic()

    def heal(self):
        self.land.heal(self.node)


class Drain(Fault):
    """An operator's own doing: it is told all the same."""

    def strike(self, before):
        self.land.signal(self.node, signal.SIGTERM)
        check(processes.wait_gone([self.land.nodes[self.node].pid], 30), f"node {self.node} does not stop")
        self.land.start(self.node)
        before.restarted(self.node)
        return news.Sign([self.node], "draining\n(.*\n)*.* node ready", news.event("node ready")), time.monotonic()


class WrongClock(Fault):
    def strike(self, before):
        self.land.set_clock(self.node, self.random.choice([-1, 1]) * self.random.uniform(2, 24 * HOUR))
        return news.health([self.node], "clock"), time.monotonic()

    def heal(self):
        self.land.set_clock(self.node, 0)


class FullDisk(Fault):
    def strike(self, before):
        disk = self.land.disk(self.node)
        free = os.statvfs(disk)
        with open(disk / "filler", "wb") as file:
            os.posix_fallocate(file.fileno(), 0, free.f_bavail * free.f_frsize - (ROOM_MB << 20))
        return news.health([self.node], "full_disk"), time.monotonic()

    def heal(self):
        (self.land.disk(self.node) / "filler").unlink()


class SlowDisk(Fault):
    """It stands still for a while. A child thaws it, whatever becomes of this process; its command does not name the
    run's folder, so that nobody ends it before."""

    def strike(self, before):
        begin = time.monotonic()
        freeze = f"fsfreeze --freeze . && {{ sleep {FREEZE_SECONDS}; fsfreeze --unfreeze .; }}"
        thaw = subprocess.Popen(["sh", "-c", freeze], cwd=self.land.disk(self.node), start_new_session=True)
        longest, since = 0.0, {}
        while thaw.poll() is None:
            now = time.monotonic()
            since = {thread: since.get(thread, now) for thread in self.waiting()}
            longest = max(longest, *(now - first for first in since.values()), 0.0)
            time.sleep(0.02)
        check(thaw.returncode == 0, "the disk cannot be frozen and thawed")
        # To a node that wrote nothing meanwhile its disk was not slow.
        return news.health([self.node], "slow_disk") if longest > SLOW_SECONDS else None, begin

    def waiting(self):
        """Threads that write the node's log and wait for the disk."""
        for task in pathlib.Path(f"/proc/{self.land.nodes[self.node].pid}/task").iterdir():
            try:
                name, state = (task / "stat").read_text(encoding="utf-8").split("(", 1)[1].rsplit(") ", 1)
            except FileNotFoundError:
                continue
            if name.startswith("raft") and state.startswith("D"):
                yield task.name


class Memory(Fault):
    """A sort that takes more than the node has."""

    def strike(self, before):
        begin = time.monotonic()
        try:
            with self.land.session(self.node, SORT_SECONDS) as session:
                session.query(SORT)
            check(False, "a sort of more than there is memory for has an answer")
        except ServerError as error:
            check(error.sqlstate == "53200", f"a sort of more than there is memory for: {error}")
        except (ConnectionLost, NotConnected) as error:
            check(False, f"node {self.node}, {time.monotonic() - begin:.0f} s after a large sort began: {error}")
        return news.health([self.node], "memory"), time.monotonic()


class Crowd(Fault):
    """More connections than the node serves."""

    def strike(self, before):
        self.sessions = []
        for _ in range(CONNECTIONS + 5):
            try:
                self.sessions.append(self.land.session(self.node))
            except NotConnected:
                pass
        return news.health([self.node], "connections"), time.monotonic()

    def heal(self):
        for session in self.sessions:
            session.close()


class DamagedAddresses(Fault):
    def strike(self, before):
        def damage():
            file = self.land.store(self.node) / "known_nodes"
            contents = bytearray(file.read_bytes())
            contents[self.random.randrange(len(contents) - 8)] ^= 1 << self.random.randrange(8)
            file.write_bytes(contents)
        struck = self.restart_after(before, damage)
        told = "the list of known nodes is damaged: those of --join are asked instead"
        return news.Sign([self.node], told, news.event(told)), struck


class LostWitness(Fault):
    def strike(self, before):
        file = self.land.store(self.node) / "witness"
        if not file.exists():  # a store to which nobody has written yet
            return None, time.monotonic()
        struck = self.restart_after(before, file.unlink)
        told = "the file witness is missing: whether the store lacks what it had confirmed, only other nodes can tell"
        return news.Sign([self.node], told, news.event(told)), struck


class Stranger(Fault):
    """A node of another cluster asks to join at this node's address."""

    def strike(self, before):
        host = f"{netns.SUBNET}.{self.node}"
        address = self.land.rpc_address(self.node)
        ports = [word for name, port in (("--sql-addr", 90), ("--rpc-addr", 91), ("--http-addr", 92))
                 for word in (name, f"{host}:{self.land.base_port + port}")]
        folder = self.land.disk(self.node).with_name("stranger")
        shutil.rmtree(folder, ignore_errors=True)
        words = self.land.inside(self.node, self.land.run.bin / "dbserver", "start", "--store", folder, *ports,
                                 "--insecure-listen", "--join", address, "--cluster", "another")
        done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
        check(done.returncode == 1, f"a stranger ends with {done.returncode}:\n{done.stderr[-2000:]}")
        told = "a node asks to join that was not told to: refused"
        return news.Sign(self.land.nodes, told, news.event(told)), time.monotonic()


class LostStore(Fault):
    destroys = True

    def strike(self, before):
        struck = self.restart_after(before, lambda: shutil.rmtree(self.land.store(self.node)))
        address = self.land.rpc_address(self.node)
        # It joins as a new node once there is a majority without it, which another fault may put off.
        line = f"a node joins .*rpc={address}|condition=no_majority .*{address}"
        return news.Sign(self.land.others(self.node), line, news.event("a node joins"),
                         news.condition("no_majority")), struck


class OldCopy(Fault):
    """The node goes on for a while after its store was copied, and comes back with the copy."""
    destroys = True

    def strike(self, before):
        land, node, copy = self.land, self.node, self.land.disk(self.node) / "copy"
        land.signal(node, signal.SIGTERM)
        check(processes.wait_gone([land.nodes[node].pid], 30), f"node {node} does not stop")
        shutil.copytree(land.store(node), copy)
        land.start(node)
        land.run.wait_until(lambda: land.readiness(node)[0], 60, f"node {node} is ready again")
        time.sleep(3)  # what it confirms to others is told every second

        def put_back():
            shutil.rmtree(land.store(node))
            copy.rename(land.store(node))
        struck = self.restart_after(before, put_back)
        # Its files are replaced at once, or as soon as the others can do without them.
        return news.Sign([node], "outdated_store|former_store", news.condition("outdated_store"),
                         news.condition("former_store")), struck

    def heal(self):
        """As the guide says: the old files are deleted once all is whole."""
        self.land.wait_whole(90)
        for former in self.land.store(self.node).glob("former-*"):
            shutil.rmtree(former)


def holds_rows(table):
    """Whether a file of the engine is of the column family of rows: its properties, which are at its end, say so. A
    replica that came in a snapshot has its rows in memory at first; in files there is only the snapshot, which nobody
    reads."""
    return b"namemvcc" in table.read_bytes()[-8192:]


class BadBlocks(Fault):
    """Of the node that leads the range with most data: where they are read. In the first four fifths of each large
    table of rows: behind them are its indexes."""
    destroys = True
    is_choosy = True

    @staticmethod
    def leader(land):
        ports = {node.port: node.number for node in land.nodes.values()}
        reports = []

        def ask():  # a node that was cut off a moment ago may be missing
            reports[:] = [(report["live_bytes"], ports[int(node["sql"].rsplit(":", 1)[1])])
                          for node in land.ask("range", "list")["nodes"]
                          for report in node.get("range_list", []) if report["lease_here"]]
            return reports
        land.run.wait_until(ask, 30, "a node tells what it leads")
        return max(reports)[1]

    @staticmethod
    def place(land, free):
        leader = BadBlocks.leader(land)
        return leader if leader in free else Fault.place(land, free)

    def strike(self, before):
        if self.leader(self.land) != self.node:
            return None, time.monotonic()
        tables = (self.land.store(self.node) / "engine").glob("*.sst")
        files = [path for path in tables if path.stat().st_size > 100_000 and holds_rows(path)]
        for path in files:
            with open(path, "r+b") as file:
                for offset in range(self.random.randrange(8_000), path.stat().st_size * 4 // 5, 8_000):
                    file.seek(offset)
                    byte = file.read(1)[0]
                    file.seek(offset)
                    file.write(bytes([byte ^ 0x10]))
        return news.health([self.node], "damaged_replicas") if files else None, time.monotonic()

    def heal(self):
        self.land.run.wait_until(lambda: "damaged_replicas" not in self.land.conditions(self.node), 90,
                                 f"node {self.node} has new replicas")


ALL = (Kill, Crash, Pause, Isolation, Drain, WrongClock, FullDisk, SlowDisk, Memory, Crowd, DamagedAddresses,
       LostWitness, Stranger, LostStore, OldCopy, BadBlocks)
