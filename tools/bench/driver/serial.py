"""The work of a node that only one thread can do at a time, as a share of its CPU time.

The inverse of the largest share bounds the cores that the node could use. Unlike waiting, these shares also show on a
machine with few cores.
"""
# mypy: allow-untyped-calls

import pathlib
import re
from typing import Any, NamedTuple

from harness import processes

from . import metrics

# Any thread of these pools can do the work of another: they serve connections, or flush and compact.
POOLED_THREADS = re.compile(r"rocksdb:|(sql|resp|call lane)$")
ENGINE = "engine writes"


class Reading(NamedTuple):
    """Seconds of one node so far."""

    cpu: float
    threads: dict[tuple[str, str], float]  # by name and id
    sections: dict[str, float]


def _threads(pid: int) -> dict[tuple[str, str], float]:
    found = {}
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        try:
            name = (task / "comm").read_text().strip()
            found[name, task.name] = int((task / "schedstat").read_text().split()[0]) / 1e9
        except OSError:  # the thread has ended
            continue
    return found


def read(cluster: Any) -> list[Reading]:
    readings = []
    for node in cluster.nodes.values():
        lines = re.findall(r'^orrery_node_serial_seconds_total\{name="(.*)"\} (.*)$',
                           metrics.fetch(node.http + "/metrics"), re.M)
        sections = {name: float(seconds) for name, seconds in lines}
        readings.append(Reading(processes.cpu_seconds([node.pid]), _threads(node.pid), sections))
    return readings


def shares(before: list[Reading], after: list[Reading]) -> dict[str, Any]:
    """Each share is the sum over the nodes, relative to the CPU time of all of them. Of several threads or mutexes
    with one name, a node's busiest counts."""
    cpu = max(sum(end.cpu - start.cpu for start, end in zip(before, after)), 1e-9)
    threads: dict[str, float] = {}
    mutexes: dict[str, float] = {}
    for start, end in zip(before, after):
        busiest: dict[str, float] = {}
        for (name, number), seconds in end.threads.items():
            if (name, number) in start.threads and not POOLED_THREADS.match(name):
                busiest[name] = max(busiest.get(name, 0), seconds - start.threads[name, number])
        for name, seconds in busiest.items():
            threads[name] = threads.get(name, 0) + seconds / cpu
        for name, seconds in end.sections.items():
            mutexes[name] = mutexes.get(name, 0) + (seconds - start.sections.get(name, 0)) / cpu
    engine = mutexes.pop(ENGINE, 0)
    thread, mutex = (max(found.items(), key=lambda item: item[1], default=("-", 0.0)) for found in (threads, mutexes))
    largest = max(thread[1], mutex[1], engine)
    return {"thread": thread[0], "thread_share": thread[1], "mutex": mutex[0], "mutex_share": mutex[1],
            "engine_share": engine, "cores": 1 / largest if largest else None, "threads": threads, "mutexes": mutexes}
