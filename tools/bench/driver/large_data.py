"""What the benchmarks with more data than memory share: nodes with options, a large table, and the nodes' state."""
# mypy: allow-untyped-calls

import pathlib
import random
from typing import Any, Iterator

from . import metrics
from .sides import Orrery

MIB = 2**20
DOCUMENT_BYTES = 1000
DOCUMENTS_PER_COPY = 100_000


def with_options(run: Any, nodes: int, *options: str, name: str = "orrerydb") -> Any:
    """A side that has not started yet. {node} in an option stands for the node's directory."""
    side = Orrery(run, nodes, name)
    for number in range(1, nodes + 1):
        folder = side.cluster.folder / f"node{number}"
        folder.mkdir(parents=True, exist_ok=True)
        with open(folder / "options", "a", encoding="utf-8") as file:
            file.writelines(option.replace("{node}", str(folder)) + "\n" for option in options)
    return side


def load_documents(run: Any, side: Any, mib: int, ranges: int) -> int:
    """Creates the table `documents`, whose text LZ4 cannot compress. Returns the number of rows."""
    count = mib * MIB // DOCUMENT_BYTES

    def chunks(first: int, end: int) -> Iterator[bytes]:
        for start in range(first, end, 100):
            yield "".join(f"{i}\t0\t{random.randbytes(DOCUMENT_BYTES // 2).hex()}\n"
                          for i in range(start, min(start + 100, end))).encode()

    with side.session() as session:
        session.query("CREATE TABLE documents (id int PRIMARY KEY, edits int NOT NULL, body text NOT NULL)")
        for first in range(0, count, DOCUMENTS_PER_COPY):
            end = min(first + DOCUMENTS_PER_COPY, count)
            session.copy_in("COPY documents FROM STDIN", chunks(first, end))
            session.query(f"ALTER TABLE documents SPLIT AT SELECT g FROM generate_series({first}, {end - 1}) g "
                          f"WHERE g % {count // ranges} = 0 ORDER BY g DESC")
            run.say(f"{end:,} of {count:,} documents")
        session.query("ANALYZE documents")
    return count


def script(run: Any, name: str, text: str) -> str:
    """Writes a script for pgbench, and returns its path."""
    path = run.folder / f"{name}.sql"
    path.write_text(text + "\n", encoding="utf-8")
    return str(path)


def take_latencies_ms(run: Any, prefix: str) -> list[float]:
    """Reads and removes pgbench's logs."""
    found = []
    for file in run.folder.glob(prefix + "*"):
        words = (line.split()[2] for line in file.read_text(encoding="ascii").splitlines())
        found += [int(word) / 1000 for word in words if word.isdigit()]
        file.unlink()
    return found


def memory_mib(pid: int) -> float:
    """Resident memory without the pages that the kernel can reclaim."""
    lines = pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text(encoding="ascii").splitlines()[1:]
    kib = {line.split()[0]: int(line.split()[1]) for line in lines}
    return (kib["Anonymous:"] - kib["LazyFree:"]) / 1024


def of_nodes(side: Any, *names: str) -> list[list[float]]:
    """For each metric, its value on each node."""
    texts = [metrics.fetch(node.http + "/metrics") for node in side.cluster.nodes.values()]
    return [[metrics.value(text, name) or 0.0 for text in texts] for name in names]
