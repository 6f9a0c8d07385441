"""Distance between nodes that all run on this machine: bench_relay stands between them."""

# mypy: allow-untyped-calls

import contextlib
import os
import subprocess
from typing import Any

NICENESS = -15


class Relay:
    """Connections to `ports[i]` go to `targets[i]`; each message takes `delay_us` longer, and so does each answer."""

    def __init__(self, run: Any, targets: list[int], delay_us: int) -> None:
        first = run.free_port_block()
        self.ports = [first + i for i in range(len(targets))]
        routes = [f"{port}:{target}" for port, target in zip(self.ports, targets)]
        words = [run.bin / "bench_relay", *routes, "--delay-us", delay_us, "--run", run.folder, "--regions"]
        # It ends with the run, as all that names its folder does.
        self.process = subprocess.Popen([str(word) for word in words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True, start_new_session=True)
        # One thread is the network of all nodes. With only a thread's share of a busy machine, it delays every message
        # by seconds. A session has its own share under Linux's autogroups; a higher priority needs a privilege.
        with contextlib.suppress(PermissionError):
            os.setpriority(os.PRIO_PROCESS, self.process.pid, NICENESS)
        assert self.process.stdout is not None
        if self.process.stdout.readline() != "ready\n":
            raise OSError("bench_relay does not start")

    def command(self, line: str) -> None:
        """One of those that tools/bench/loader/relay.cc lists."""
        assert self.process.stdin is not None and self.process.stdout is not None
        print(line, file=self.process.stdin, flush=True)
        if self.process.stdout.readline() != "done\n":
            raise OSError(f"bench_relay has refused: {line}")
