"""The workload `orders` in the background, with the promises of a planned change: only 40001, and no long pause."""

import contextlib
import json
import signal
import subprocess

from .run import check, check_seconds

PAUSE_MS_MAX = 5000


def _words(run, cluster, verb, nodes):
    return [run.bin / "dbctl", "workload", verb, "orders", "--format=json",
            *(f"--url={cluster.nodes[node].url}" for node in nodes)]


def initialise(run, cluster):
    run.command(_words(run, cluster, "init", [1]), 300)


def check_invariants(run, cluster):
    run.command(_words(run, cluster, "check", [1]), 300)


@contextlib.contextmanager
def running(run, cluster, nodes, what, rate=60):
    """Latency counts from a transaction's scheduled start, so the longest one bounds every pause."""
    words = [*_words(run, cluster, "run", nodes), f"--clients={2 * len(nodes)}", f"--rate={rate}", "--duration=1h",
             "--progress=1s"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as load:
        try:
            for _ in range(2):  # the heading and the first second
                load.stderr.readline()
            yield
        finally:
            load.send_signal(signal.SIGINT)
        result = json.loads(load.communicate(timeout=120)[0])
    longest = result["latency_ms"]["max"]
    run.say(f"{what}: {result['completed']} transactions, the longest {longest:.0f} ms, errors {result['errors']}")
    check(result["completed"] > 0 and set(result["errors"]) <= {"40001"}, f"{what}: {result['errors']}")
    check_seconds(longest / 1000, PAUSE_MS_MAX / 1000, f"{what}: a pause of {longest:.0f} ms")
