"""A single node with an environment of its own, and dbctl against it, for tests of backups."""

import contextlib
import json
import os
import subprocess

from . import servers
from .run import check


class BackupNode:
    """Runs inside a `with` block. `env` is added to the node's environment, and not to that of dbctl."""

    def __init__(self, run, name, *options, env=None):
        self.run, self.options, self.env = run, options, env or {}
        self.cluster = servers.Cluster(run, 1, name)
        self.store = self.cluster.store(1)
        self.store.mkdir(parents=True, exist_ok=True)
        self._process = None

    def __enter__(self):
        sql, rpc, http = (f"127.0.0.1:{self.cluster.base_port + step}" for step in (0, 100, 200))
        words = [self.run.bin / "dbserver", "start", "--store", self.store, "--sql-addr", sql, "--rpc-addr", rpc,
                 "--http-addr", http, *self.options]
        with open(self.store.parent / "log", "ab") as log:
            self._process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                             env={**os.environ, **self.env})
        self.cluster.nodes = {1: servers.Node(1, f"postgresql://postgres@{sql}/postgres", f"http://{http}",
                                              self._process.pid)}
        self.run.wait_until(lambda: self._process.poll() is not None or self.cluster.readiness(1)[0], 60,
                            "the node is ready")
        check(self._process.poll() is None, f"the node has ended:\n{self.cluster.log(1)}")
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()

    def sql(self, text):
        """The first value of the result, if it has any."""
        with contextlib.closing(self.cluster.session(1, 60)) as session:
            if text.startswith("SELECT"):
                return session.value(text)
            session.query(text)
            return None

    def start_dbctl(self, *words, passphrase=""):
        return subprocess.Popen([self.run.bin / "dbctl", *words, "--host", self.cluster.rpc_address(1), "--format",
                                 "json"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                text=True, env={**os.environ, "ORRERY_BACKUP_PASSPHRASE": passphrase})

    def dbctl(self, *words, passphrase=""):
        """What it prints, read as JSON."""
        process = self.start_dbctl(*words, passphrase=passphrase)
        printed, errors = process.communicate(timeout=120)
        check(process.returncode == 0, f"dbctl {words}: exit {process.returncode}\n{errors}")
        return json.loads(printed)

    def refuses(self, reason, *words, passphrase=""):
        process = self.start_dbctl(*words, passphrase=passphrase)
        printed, errors = process.communicate(timeout=120)
        check(process.returncode == 1 and reason in errors,
              f"dbctl {words} does not fail with \"{reason}\": exit {process.returncode}\n{printed}{errors}")
