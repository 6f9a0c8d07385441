#!/usr/bin/python3
"""Checks that an optimisation profile has counts for each of the libraries that serve statements."""

import argparse
import collections
import pathlib
import re
import struct
import sys
import tarfile
from collections.abc import Iterator

COMMITTED = pathlib.Path(__file__).resolve().parents[2] / "cmake/profile/release.tar.xz"
HOT_LIBRARIES = ("sql_pgwire", "sql_session", "sql_parser", "sql_exec", "kv_client", "kv_replica", "kv_store", "raft",
                 "storage_mvcc", "storage_engine")
COUNT_MIN = 100_000  # more than starting and stopping the servers accounts for
GCDA_HEADER_BYTES = 16
BRANCH_COUNTERS_TAG = 0x01A10000


def function_counts(gcda: bytes) -> Iterator[int]:
    """Yields the count of the most frequent branch of each function that has run."""
    position = GCDA_HEADER_BYTES
    while position + 8 <= len(gcda):
        tag, size = struct.unpack_from("<Ii", gcda, position)
        position += 8
        if size > 0:  # a negative size stands for counters that are all zero
            if tag == BRANCH_COUNTERS_TAG:
                yield max(struct.unpack_from(f"<{size // 8}Q", gcda, position))
            position += size


def counts_by_library(archive: pathlib.Path) -> dict[str, list[int]]:
    counts: dict[str, list[int]] = collections.defaultdict(list)
    with tarfile.open(archive) as files:
        for member in files:
            name, content = re.search(r"(\w+)_\d+[.]cc[.]gcda$", member.name), files.extractfile(member)
            if name and content:
                counts[name[1]].extend(function_counts(content.read()))
    return counts


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("archive", nargs="?", type=pathlib.Path, default=COMMITTED, help="default: the committed one")
    counts = counts_by_library(parser.parse_args().archive)
    missing = [library for library in HOT_LIBRARIES if max(counts.get(library, []), default=0) < COUNT_MIN]
    print(f"The profile has counts for {sum(map(len, counts.values()))} functions.")
    if missing:
        print(f"FAILED: fewer than {COUNT_MIN} counts for {', '.join(missing)}", file=sys.stderr)
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
