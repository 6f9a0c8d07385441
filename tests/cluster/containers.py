#!/usr/bin/python3
"""The image and docker/docker-compose.yml, by a docker engine: DOCKER_HOST names it. By hand: it needs the image
`orrerydb` (./dev image). Everything is asked from inside the containers: the engine may have a network of its own."""

import os
import shutil
import subprocess

from harness import run as run_module
from harness.run import ROOT, Failure, check

NODES = ("node1", "node2", "node3")


class Engine:
    def __init__(self, run):
        self.run, self.project = run, f"orrery{os.getpid()}"
        self.compose_words = ["docker-compose"] if shutil.which("docker-compose") else ["docker", "compose"]

    def docker(self, *words, timeout=60):
        return self.run.command(["docker", *words], timeout).strip()

    def compose(self, *words, timeout=120):
        file = ROOT / "docker" / "docker-compose.yml"
        # The published ports: none that somebody else may have.
        ports = {f"NODE{n}_PORT": str(self.run.options.base_port + n) for n in (1, 2, 3)}
        command = [*self.compose_words, "-p", self.project, "-f", file, *words]
        return self.run.command(command, timeout, env=ports).strip()

    def sql(self, container, sql, password):
        psql = ("psql", "-X", "-w", "-At", "-v", "ON_ERROR_STOP=1")
        return self.docker("exec", "-e", f"PGPASSWORD={password}", container, *psql,
                           "-h", self.address(container), "-U", "postgres", "-c", sql)

    def address(self, container):
        """Not the loopback, from which more may be allowed."""
        return self.docker("exec", container, "hostname", "-i").split()[0]

    def wait_healthy(self, container, seconds=90):
        def healthy():
            state = self.docker("inspect", "-f", "{{.State.Status}} {{.State.Health.Status}}", container)
            check(not state.startswith("exited"), f"{container} has ended:\n{self.docker('logs', container)}")
            return state == "running healthy"
        return self.run.wait_until(healthy, seconds, f"{container} is healthy", 0.5)


def refuses(engine, words, expected):
    done = subprocess.run(["docker", *words], capture_output=True, text=True, timeout=60, check=False)
    check(done.returncode != 0 and expected in done.stderr, f"{words}: {done.returncode} {done.stdout} {done.stderr}")


def single(run, engine, *environment, password=""):
    """By the `postgres` image's names; files of initdb.d run once."""
    scripts = run.folder / "initdb.d"
    scripts.mkdir(exist_ok=True)
    first = "CREATE TABLE made (id int PRIMARY KEY); INSERT INTO made VALUES (1);"
    (scripts / "1.sql").write_text(first, encoding="ascii")
    (scripts / "2.sh").write_text('psql -qc "INSERT INTO made VALUES (2)"\n', encoding="ascii")
    name = f"{engine.project}-single"
    options = [word for one in environment for word in ("-e", one)]
    engine.docker("run", "-d", "--name", name, *options, "-v", f"{scripts}:/docker-entrypoint-initdb.d:ro", "orrerydb")
    try:
        took = engine.wait_healthy(name)
        check(engine.sql(name, "SELECT count(*) FROM made", password) == "2", "the files of initdb.d have not run")
        if password:
            try:
                engine.sql(name, "SELECT 1", "wrong")
            except Failure:
                pass
            else:
                raise Failure("a wrong password is taken")
        engine.docker("restart", name)
        engine.wait_healthy(name)
        check(engine.sql(name, "SELECT count(*) FROM made", password) == "2", "they ran twice, or the data are gone")
        engine.docker("stop", name)
        check(engine.docker("inspect", "-f", "{{.State.ExitCode}}", name) == "0", "exit status")
        run.say(f"one container, {' '.join(environment)}: healthy after {took:.1f} s")
    finally:
        engine.docker("rm", "-f", "-v", name)


def cluster(run, engine):
    """`up`, and nothing else, makes one cluster; a node whose volume is lost comes back into it."""
    try:
        engine.compose("up", "-d", *NODES)
        ids = {node: engine.compose("ps", "-q", node) for node in NODES}
        took = max(engine.wait_healthy(container) for container in ids.values())
        password = engine.docker("exec", ids["node1"], "cat", "/secrets/password")
        engine.sql(ids["node1"], "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (7)", password)
        for node, container in ids.items():
            check(engine.sql(container, "SELECT id FROM t", password) == "7", f"{node} does not show the row")
        engine.compose("rm", "-s", "-f", "node1")
        engine.docker("volume", "rm", f"{engine.project}_data1")
        engine.compose("up", "-d", *NODES)
        ids["node1"] = engine.compose("ps", "-q", "node1")
        engine.wait_healthy(ids["node1"])
        check(engine.sql(ids["node1"], "SELECT id FROM t", password) == "7", "node1 is in another cluster")
        run.say(f"compose: three nodes healthy {took:.1f} s after the start; node1 came back without its volume")
    finally:
        engine.compose("down", "--volumes", "--timeout", "20")


def test(run):
    if subprocess.run(["docker", "image", "inspect", "orrerydb"], capture_output=True, check=False).returncode != 0:
        run.say("skipped: no docker engine with the image orrerydb (./dev image)")
        return
    engine = Engine(run)
    refuses(engine, ["run", "--rm", "orrerydb"], "POSTGRES_PASSWORD")
    single(run, engine, "POSTGRES_HOST_AUTH_METHOD=trust")
    single(run, engine, "POSTGRES_PASSWORD=it's \"secret\"", "POSTGRES_USER=ann", "POSTGRES_DB=postgres",
           password="it's \"secret\"")
    cluster(run, engine)


run_module.main(test, "containers", 600)
