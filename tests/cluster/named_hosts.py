#!/usr/bin/python3
"""Nodes are deployed as on separate hosts: with names, TLS, and network, mount and time namespaces of their own.
Statements wait neither for a silent name server, nor for a broken link, nor long for a host that vanishes without
closing its connections. A host that returns under a new address rejoins."""

import concurrent.futures
import os
import socket
import struct
import subprocess
import threading
import time

from harness import netns, run as run_module, servers
from harness.run import check, check_seconds

NODES = (1, 2, 3)
NAME_SERVER = f"{netns.SUBNET}.254"
CLIENTS = 6  # of a node, so that it has to open further connections to its peers
# A lookup that gets no answer takes longer than a busy machine may add to any bound.
RESOLVER = f"nameserver {NAME_SERVER}\noptions timeout:30 attempts:3\n"


class NameServer:
    """Answers queries for the IPv4 addresses of node1, node2 and so on (RFC 1035), or drops them while it is silent."""

    def __init__(self):
        self.addresses = {f"node{number}": f"{netns.SUBNET}.{number}" for number in NODES}
        self.answers = threading.Event()
        self.answers.set()
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((NAME_SERVER, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(512)
            if not self.answers.is_set():
                continue
            name_end = query.index(0, 12) + 1
            address = self.addresses.get(query[13:name_end - 1].decode().lower())
            record = b""
            if address and struct.unpack_from("!H", query, name_end) == (1,):
                record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
            header = query[:2] + struct.pack("!5H", 0x8580 if address else 0x8583, 1, bool(record), 0, 0)
            self.socket.sendto(header + query[12:name_end + 4] + record, client)


class Hosts(netns.Cluster):
    def __init__(self, run):
        super().__init__(run)
        self.names = NameServer()
        (self.folder / "resolv.conf").write_text(RESOLVER)
        cert, authority = (run.bin / "dbctl", "cert"), ("--certs", self.folder / "ca")
        run.command([*cert, "create-ca", *authority])
        run.command([*cert, "create-client", "postgres", *authority, "--out", self.folder / "admin"])
        for number in NODES:
            run.command([*cert, "create-node", f"node{number}", *authority, "--out", self.folder / f"node{number}/tls"])
            self._start(number)

    def _start(self, number, *_):
        # The boot time of a host that was suspended is ahead of its monotonic clock.
        suspended = ("--time", "--boottime", 3600 * number) if os.path.exists("/proc/self/ns/time") else ()
        folder = self.folder / f"node{number}"
        words = self.inside(
            number, "unshare", "--mount", *suspended, "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"',
            self.folder / "resolv.conf", self.run.bin / "dbserver", "start", "--store", self.store(number),
            "--certs", folder / "tls", "--sql-addr=0.0.0.0:5432", "--rpc-addr=0.0.0.0:15532",
            f"--advertise-addr=node{number}", "--auto-init", "--join", ",".join(f"node{n}:15532" for n in NODES))
        with open(folder / "log", "ab") as log:
            self._processes[number] = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.nodes[number] = servers.Node(number, f"postgresql://postgres@node{number}:5432/postgres", "",
                                          self._processes[number].pid)

    def psql(self, number, statement):
        client = self.folder / "admin/client.postgres"
        target = (f"host=node{number} hostaddr={self.names.addresses[f'node{number}']} port=5432 user=postgres "
                  f"sslmode=verify-full sslrootcert={self.folder}/ca/ca.crt sslcert={client}.crt sslkey={client}.key")
        return subprocess.run(["psql", "-XAtq", target, "-c", statement], capture_output=True, text=True)

    def wait_for(self, number, statement):
        self.run.wait_until(lambda: self.psql(number, statement).returncode == 0, 30, statement, 0.2)

    def ip(self, number, *words):
        self.run.command(self.inside(number, "ip", *words))


def write(hosts, nodes, seconds, when):
    """Returns the number of commits."""
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(CLIENTS * len(nodes)) as pool:
        results = list(pool.map(lambda number: hosts.psql(number, "UPDATE total SET n = n + 1"), nodes * CLIENTS))
    took = time.monotonic() - began
    hosts.run.say(f"{when}, all clients have committed after {took:.1f} s")
    check(not any(done.returncode for done in results), f"{when}: {[done.stderr for done in results]}")
    check_seconds(took, seconds, f"{when}, statements took {took:.1f} s")
    return len(results)


def lead_from_first_host(hosts):
    def has_moved(range_id):
        words = ["range", "move", range_id, "--to=1,2,3", f"--host={netns.SUBNET}.1:15532", "--certs"]
        return subprocess.run([hosts.run.bin / "dbctl", *words, hosts.folder / "admin"],
                              capture_output=True).returncode == 0

    hosts.run.wait_until(lambda: has_moved("1") and has_moved("2"), 30, "node 1 gets the leases", 0.2)


def test(run):
    netns.enter()
    os.environ.update(ORRERY_PASSWORD="named hosts", PGPASSWORD="named hosts")
    hosts = Hosts(run)
    for number in NODES:
        hosts.wait_for(number, "CREATE TABLE IF NOT EXISTS total AS SELECT 0 AS n")
    lead_from_first_host(hosts)
    hosts.names.answers.clear()
    commits = write(hosts, NODES, 5, "without a name server")

    broken = (f"{netns.SUBNET}.2", "lladdr", "02:00:00:00:00:99", "dev", "e0")  # no host takes these packets
    hosts.ip(1, "neighbour", "replace", *broken)
    commits += write(hosts, NODES, 10, "without the link between nodes 1 and 2")
    hosts.ip(1, "neighbour", "delete", *broken)

    lead_from_first_host(hosts)
    hosts.cut(1)
    commits += write(hosts, (2, 3), 5, "after host 1 has vanished")

    hosts.kill(1)
    hosts.ip(1, "address", "flush", "dev", "e0")
    hosts.ip(1, "address", "add", f"{netns.SUBNET}.11/24", "dev", "e0")
    hosts.names.addresses["node1"] = f"{netns.SUBNET}.11"
    hosts.names.answers.set()
    hosts.heal(1)
    hosts.start(1)
    hosts.wait_for(1, "TABLE total")
    hosts.kill(3)
    commits += write(hosts, (1, 2), 10, "with host 1 at a new address and without node 3")
    found = hosts.psql(1, "TABLE total").stdout.strip()
    check(found == str(commits), f"the counter is {found} after {commits} commits")


run_module.main(test, "named_hosts", deadline=180)
