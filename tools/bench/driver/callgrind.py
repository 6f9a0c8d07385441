"""A node under callgrind, and the counts of its dumps."""
# mypy: allow-untyped-calls

import collections
import dataclasses
import re
import time
from typing import Any

from harness.lone_node import READY, LoneNode

ALLOCATORS = ("operator new", "operator new[]", "malloc", "calloc", "realloc")
ALLOCATIONS = "(allocations)"


@dataclasses.dataclass
class Sample:
    """The instructions of each function, without those that it calls, and the number of ALLOCATIONS."""
    counts: collections.Counter[str]
    seconds: float


def short_name(symbol: str) -> str:
    """Without parameters and template arguments, which change more often than the work does."""
    name, replaced = symbol.replace("(anonymous namespace)::", "").replace("orrery::", ""), 1
    while replaced:
        name, replaced = re.subn(r"<[^<>]*>|\([^()]*\)( const)?|'\d+$", "", name)
    return "(no symbol)" if name.startswith("0x") else name


def parse_dump(text: str) -> collections.Counter[str]:
    counts: collections.Counter[str] = collections.Counter()
    names: dict[str, str] = {}
    current = {"fn": "", "cfn": ""}
    lines = iter(text.splitlines())
    for line in lines:
        key, _, value = line.partition("=")
        if key in current:
            number, _, symbol = value.partition(" ")
            if symbol:
                names[number] = short_name(symbol)
            current[key] = names[number]
        elif key == "calls":
            next(lines)  # the inclusive cost of the call
            if current["cfn"] in ALLOCATORS and current["fn"] not in ALLOCATORS:
                counts[ALLOCATIONS] += int(value.split()[0])
        elif line and line[0] in "0123456789+-*" and len(fields := line.split()) == 2:
            counts[current["fn"]] += int(fields[1])
    return counts


class CountedNode:
    def __init__(self, run: Any) -> None:
        self.run = run
        self.node: Any = LoneNode(run, "node")
        self.port, self.redis_port = self.node.port, self.node.port + 300
        self.prefix = f"--vgdb-prefix={run.folder}/vgdb"
        self.node.spawn(["valgrind", "--tool=callgrind", "--instr-atstart=no", "--separate-recs=1", self.prefix,
                         f"--callgrind-out-file={run.folder}/dump", f"--log-file={run.folder}/valgrind.txt",
                         *self.node.command("--max-memory", 1024, "--resp-addr", f"127.0.0.1:{self.redis_port}")],
                        env={"ORRERY_CPUS": "2"})
        self.node.wait_logged(READY)
        self.began = time.monotonic()

    def control(self, *words: str) -> None:
        self.run.command(["vgdb", self.prefix, f"--pid={self.node.process.pid}", *words])

    def begin(self) -> None:
        self.control("zero")
        self.began = time.monotonic()

    def end(self) -> Sample:
        seconds = time.monotonic() - self.began
        self.control("dump")
        (dump,) = self.run.folder.glob("dump.*")
        counts = parse_dump(dump.read_text(encoding="utf-8"))
        dump.unlink()
        return Sample(counts, seconds)
