"""Three nodes with throttled disks, and clients that offer more writes than the disks can take.

The same clients run before, during and after the throttling. Others read by key: any rows, and those that are being
written, for whose commits they may have to wait.
"""
# mypy: allow-untyped-calls

import argparse
import collections
import concurrent.futures
import random
import struct
import time
from typing import Any, Iterator

from harness.wire import ServerError

from driver import large_data

ROWS = 2_000_000
ROWS_PER_WRITE = 16
ROW_BYTES = 1000
PERIOD_SECONDS = 15
READERS = ["read"] * 3 + ["contended read"] * 3
LATEST_KEYS = collections.deque([0], maxlen=1000)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--seconds", type=int, default=300, help="of the throttling (default 300)")
    parser.add_argument("--disk", type=int, default=8, help="MiB a second that a throttled disk writes (default 8)")
    parser.add_argument("--throttled", type=int, choices=(1, 2, 3), default=3, help="number of such disks (default 3)")
    parser.add_argument("--clients", type=int, default=96, help="writers (default 96)")


def throttle(side: Any, nodes: int, mib: int) -> None:
    """The file is a DiskFaults (storage/engine/faulty_disk.h) that the node has mapped."""
    for number in range(1, nodes + 1):
        path = side.cluster.folder / f"node{number}" / "disk"
        path.touch()
        with open(path, "r+b") as file:
            file.write(struct.pack("<4Q", 0, 0, 0, mib * large_data.MIB))


def write() -> str:
    """Half of the rows are in one range and half in another."""
    first = random.randrange(ROWS // 2 - ROWS_PER_WRITE)
    keys = [start + i for start in (first, first + ROWS // 2) for i in range(ROWS_PER_WRITE // 2)]
    LATEST_KEYS.extend(keys)
    rows = ", ".join(f"({key}, '{random.randbytes(ROW_BYTES // 2).hex()}')" for key in keys)
    return f"INSERT INTO blobs VALUES {rows} ON CONFLICT (id) DO UPDATE SET body = excluded.body"


def client(session: Any, kind: str, until: float) -> Iterator[tuple[str, float]]:
    while (begin := time.monotonic()) < until:
        outcome = kind
        key = random.randrange(ROWS) if kind == "read" else random.choice(LATEST_KEYS)
        try:
            session.query(write() if kind == "write" else f"SELECT body FROM blobs WHERE id = {key}")
        except ServerError as error:
            outcome = f"{outcome} {error.sqlstate}"
        yield outcome, time.monotonic() - begin
        if kind != "write":
            time.sleep(0.01)


def run_period(side: Any, sessions: list[Any]) -> dict[str, Any]:
    begin = time.monotonic()
    seconds = collections.defaultdict(list)
    with concurrent.futures.ThreadPoolExecutor(len(sessions)) as pool:
        kinds = READERS + ["write"] * (len(sessions) - len(READERS))
        for done in pool.map(lambda one, kind: list(client(one, kind, begin + PERIOD_SECONDS)), sessions, kinds):
            for outcome, took in done:
                seconds[outcome].append(took)
    writes, reads = seconds.pop("write", []), seconds.pop("read", [])
    expired, stalled, backlog = large_data.of_nodes(side, "orrery_kv_leases_expired_total",
                                                    "orrery_storage_stall_seconds_total", "orrery_kv_backlog_ratio")
    return {"writes/s": len(writes) / (time.monotonic() - begin), "longest write s": max(writes, default=None),
            "longest read s": max(reads, default=None),
            "of rows being written": max(seconds.pop("contended read", []), default=None),
            "expired leases": int(sum(expired)), "stalls s": sum(stalled),
            "backlog": max(backlog), "memory MiB": max(map(large_data.memory_mib, side.pids())),
            "errors": ", ".join(f"{name}: {len(times)}" for name, times in seconds.items()) or None}


def bench(run: Any) -> Any:
    options = run.options
    side = large_data.with_options(run, 3, "--max-memory=512", "--test-disk={node}/disk")
    throttle(side, 3, 0)
    side.start()
    sessions = [side.cluster.session(1 + i % 3, 600) for i in range(len(READERS) + options.clients)]
    sessions[0].query("CREATE TABLE blobs (id int PRIMARY KEY, body text)")
    sessions[0].query(f"ALTER TABLE blobs SPLIT AT SELECT generate_series(0, {ROWS}, {ROWS // 20})")
    sessions[0].query("ALTER TABLE blobs SCATTER")
    results = []
    for phase in ("before", *["throttled"] * (options.seconds // PERIOD_SECONDS), "after", "after"):
        throttle(side, options.throttled, options.disk if phase == "throttled" else 0)
        results.append({"phase": phase} | run_period(side, sessions))
        run.say(", ".join(f"{k} {round(v, 2) if isinstance(v, float) else v}" for k, v in results[-1].items()))
    return {"columns": list(results[0]), "results": results,
            "notes": [f"Each line is {PERIOD_SECONDS} seconds. Expired leases and stalls count from the start."]}
