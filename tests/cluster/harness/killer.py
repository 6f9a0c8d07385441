"""Interrupts dbctl after each of its steps."""

import contextlib
import json
import re
import select
import socket
import subprocess
import threading

from .run import check


class Killer:
    """Forwards dbctl's connections, and kills it in place of delivering the result of a change that is new."""

    def __init__(self, change):
        self.change, self.seen, self.process = change, set(), None

    def listen(self, port):
        listener = socket.create_server(("127.0.0.1", 0))

        def accept():
            while True:
                threading.Thread(target=self.forward, args=(listener.accept()[0], port), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()
        return listener.getsockname()[1]

    def forward(self, client, port):
        process, is_fatal = self.process, False
        with client, socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(ConnectionError):
            while data := (sender := select.select([client, server], [], [])[0][0]).recv(1 << 16):
                if sender is server and is_fatal:
                    process.kill()
                    return
                if sender is client and self.change.match(data):
                    step = port, re.sub(rb"[\d.]", b"", data[5:])
                    is_fatal = step not in self.seen
                    self.seen.add(step)
                (server if sender is client else client).sendall(data)

    def repeat(self, run, words, between, kills=3):
        self.seen.clear()
        while True:
            self.process = subprocess.Popen([run.bin / "dbctl", *words, "--format=json"], text=True,
                                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            printed, errors = self.process.communicate()
            check(self.process.returncode <= 0, f"after {len(self.seen)} kills of {words}: {errors}")
            between()
            if self.process.returncode == 0:
                check(len(self.seen) >= kills, f"{words} was hardly interrupted")
                run.say(f"{words[0]} {words[-1]}: {len(self.seen)} kills")
                return json.loads(printed)
