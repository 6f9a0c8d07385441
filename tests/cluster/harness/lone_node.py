"""A node with options of a test's own choosing, and the clients that ask it."""

import os
import signal
import subprocess

from .run import check

READY = "connect with: psql"


def attempt(words, env=None, **more):
    """(exit status, all output) of a command that may fail."""
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=120, check=False,
                          stdin=subprocess.DEVNULL, env={**os.environ, "LC_ALL": "C", **(env or {})}, **more)
    return done.returncode, done.stdout + done.stderr


def succeeds(result, expected=""):
    check(result[0] == 0 and expected in result[1], f"expected success with {expected!r}: {result}")
    return result[1].strip()


def fails(result, expected):
    check(result[0] != 0 and expected in result[1], f"expected failure with {expected!r}: {result}")


class LoneNode:
    def __init__(self, run, name):
        self.run, self.name, self.port = run, name, run.free_port_block()
        self.folder = run.folder / name
        self.folder.mkdir()
        self.store = self.folder / "store"
        self.rpc, self.http = f"127.0.0.1:{self.port + 100}", f"127.0.0.1:{self.port + 200}"
        self.process = None
        run.on_failure.append(lambda: print(f"the log of {name} ends with\n{self.log()[-2000:]}"))

    def command(self, *options):
        return [self.run.bin / "dbserver", "start", "--store", self.store, "--sql-addr", f"127.0.0.1:{self.port}",
                "--rpc-addr", self.rpc, "--http-addr", self.http, *options]

    def spawn(self, words, env=None, **more):
        with open(self.run.folder / f"{self.name}.log", "wb") as log:
            self.process = subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, env={**os.environ, **(env or {})}, **more)

    def start(self, *options, env=None, **more):
        self.spawn(self.command(*options), env, **more)
        self.wait_logged(READY)

    def wait_logged(self, text):
        def logged():
            check(self.process.poll() is None, f"{self.name} has ended")
            return text in self.log()
        self.run.wait_until(logged, 120, f"{self.name} logs {text!r}")

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        check(self.process.wait(120) == 0, f"{self.name} ends with status {self.process.returncode}")

    def log(self):
        """Since the last start."""
        return (self.run.folder / f"{self.name}.log").read_text(encoding="utf-8", errors="replace")

    def psql(self, statement, password="", user="postgres", database="postgres"):
        return attempt(["psql", "-X", "-w", "-At", "-h", "127.0.0.1", "-p", self.port, "-U", user, "-d", database,
                        "-c", statement], {"PGPASSWORD": password})

    def dbctl(self, *words, password="", **more):
        return attempt([self.run.bin / "dbctl", *words, "--host", self.rpc], {"PGPASSWORD": password}, **more)
