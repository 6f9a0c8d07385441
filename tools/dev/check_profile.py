#!/usr/bin/python3
"""Checks that an optimisation profile has counts for the functions that serve statements, one or more in each layer."""

import argparse
import pathlib
import re
import subprocess
import sys
import tempfile

COMMITTED = pathlib.Path(__file__).resolve().parents[2] / "cmake/profile/release.tar.xz"
HOT_FUNCTIONS = ("MessageSink::Row", "Session::Execute", "sql::Parse", "RowReader::Read", "TxnCoordinator::Send",
                 "Replica::Send", "eval::EvaluateBatch", "RaftDriver::RunWorker", "Raft::Step", "storage::MvccGet",
                 "storage::MvccWriteMany")
COUNT_MIN = 1000  # more than starting and stopping the servers accounts for


def largest_counts(archive: pathlib.Path) -> dict[str, int]:
    """Returns the count of the most frequent block of each function, by its demangled name."""
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(["tar", "-C", directory, "-xf", archive], check=True)
        listing = subprocess.check_output(
            ["llvm-profdata-19", "show", "--all-functions", "--counts", f"{directory}/release.profdata"], text=True)
    listing = subprocess.check_output(["c++filt"], input=listing, text=True)
    functions = re.findall(r"^  (\S.*):\n(?:    .*\n)*?    Block counts: \[(.+)\]", listing, re.M)
    return {name: max(map(int, counts.split(","))) for name, counts in functions}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("archive", nargs="?", type=pathlib.Path, default=COMMITTED, help="default: the committed one")
    counts = largest_counts(parser.parse_args().archive)
    missing = [function for function in HOT_FUNCTIONS
               if not any(f"::{function}(" in name and count >= COUNT_MIN for name, count in counts.items())]
    print(f"The profile has counts for {len(counts)} functions.")
    if missing:
        print(f"FAILED: fewer than {COUNT_MIN} counts for {', '.join(missing)}", file=sys.stderr)
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
