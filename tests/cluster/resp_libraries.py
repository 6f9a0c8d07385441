#!/usr/bin/python3
"""The libraries of tests/clients/redis work through three nodes while the leaseholder of their keys is killed. No
acknowledged job or increment is lost, and no lock has two holders."""

import os
import select
import socket
import socketserver
import subprocess
import threading
from collections import defaultdict

from harness import resp, servers
from harness import run as run_module
from harness.run import LONG, ROOT, check

SOURCES, INSTALLED = ROOT / "tests/clients/redis", ROOT / "build/redis_libraries"
QUEUES, LOCKS = ["bullmq", "celery", "rq", "sidekiq"], ["redis-py", "redlock"]
COUNTERS = ["django-redis", "limits", "rate-limit-redis", "rate-limiter-flexible"]
OPERATIONS = 50 if LONG else 5  # of each client, before the kill and after it


class Failover(socketserver.BaseRequestHandler):
    """A load balancer: connects to the first of the server's `ports` that accepts."""

    def handle(self):
        for port in self.server.ports:
            with socket.socket() as node:
                if node.connect_ex(("127.0.0.1", port)) == 0:
                    return self.forward({node: self.request, self.request: node})

    def forward(self, peers):
        try:
            while data := (source := select.select(peers, [], [])[0][0]).recv(1 << 16):
                peers[source].sendall(data)
        except OSError:
            pass


class Programs:
    """They append lines "LIBRARY EVENT CLIENT VALUE" to one file (tests/clients/README.md)."""

    def __init__(self, run, ports):
        self.run, self.path = run, run.folder / "events"
        self.path.touch()
        env = {**os.environ, "EVENTS": str(self.path), "PORTS": " ".join(map(str, ports)),
               "NODE_PATH": str(INSTALLED / "node_modules"), "PYTHONDONTWRITEBYTECODE": "1"}
        python = INSTALLED / "python/bin/python"
        commands = [[python, "with_python.py", part] for part in ("clients", "celery", "rq")]
        commands += [["node", "with_node.js"], ["sidekiq", "-r", "./with_sidekiq.rb"]]
        with open(run.folder / "programs.log", "wb") as log:
            self.processes = [subprocess.Popen(words, cwd=SOURCES, env=env, stdin=subprocess.DEVNULL, stdout=log,
                                               stderr=log, start_new_session=True) for words in commands]
        run.on_failure.append(lambda: print((run.folder / "programs.log").read_text()[-5000:]))

    def events(self):
        """{(library, event): [(client, value)]}"""
        check(all(process.poll() is None for process in self.processes), "a program has ended")
        found = defaultdict(list)
        for line in self.path.read_text().split("\n")[:-1]:
            library, event, client, value = line.split(" ", 3)
            found[library, event].append((client, value))
        return found

    def wait_for_progress(self):
        before = self.events()
        for library in QUEUES + LOCKS + COUNTERS:
            def has_progressed():
                clients = [client for client, _ in self.events()[library, "ok"][len(before[library, "ok"]):]]
                return all(clients.count(client) >= OPERATIONS for client in "012")
            self.run.wait_until(has_progressed, 30, f"each client of {library} succeeds", interval=0.2)

    def wait_for_jobs(self):
        before = self.events()
        for library in QUEUES:
            def have_run():
                return {job for _, job in before[library, "ok"]} <= {job for _, job in self.events()[library, "ran"]}
            self.run.wait_until(have_run, 30, f"the acknowledged jobs of {library} have run", interval=0.2)

    def stop(self):
        for process in self.processes:
            if process.poll() is None:
                os.killpg(process.pid, 9)
            process.wait()


def judge(run, events):
    for library in COUNTERS:
        counts = [int(count) for _, count in events[library, "ok"]]
        check(len(set(counts)) == len(counts), f"{library} has lost an increment: {sorted(counts)}")
    for library in LOCKS:
        check({holders for _, holders in events[library, "ok"]} == {"1"}, f"{library}: a lock had two holders")
    for library in QUEUES + LOCKS + COUNTERS:
        run.say(f"{library}: {len(events[library, 'ok'])} acknowledged, errors: {events[library, 'error']}")


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    with resp.Client(cluster.nodes[1].port + 300) as client, cluster.session(1) as session:
        client("SET first 1")
        cluster.wait_whole(60)
        victim = cluster.ranges()[int(session.rows("SHOW RANGES FROM TABLE redis.keys")[0][0])].leaseholder
    ports = [cluster.nodes[number].port + 300 for number in sorted(cluster.nodes, key=lambda n: n != victim)]
    balancer = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Failover)
    balancer.ports, balancer.daemon_threads = ports, True
    balancer.socket.listen(128)
    threading.Thread(target=balancer.serve_forever, daemon=True).start()
    programs = Programs(run, [balancer.server_address[1], *ports[1:]])
    try:
        programs.wait_for_progress()
        run.wait_until(lambda: all(programs.events()[library, "ran"] for library in QUEUES), 30, "all workers run")
        errors = {library: found for (library, event), found in programs.events().items() if event == "error"}
        check(not errors, f"errors without a fault: {errors}")
        cluster.kill(victim)
        run.say(f"node {victim} is killed")
        programs.wait_for_progress()
        (run.folder / "events.stop").touch()
        programs.wait_for_jobs()
        judge(run, programs.events())
    finally:
        programs.stop()
    cluster.down()


run_module.main(test, "resp_libraries", deadline=200)
