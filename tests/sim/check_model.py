#!/usr/bin/python3
"""Explores all states of commit_model.pml, with all rules and without some of them."""

import pathlib
import subprocess
import sys
import tempfile

MODEL = pathlib.Path(__file__).resolve().with_name("commit_model.pml")
# The rules that are removed, and whether the protocol is still safe. T47 has two rules, each of which suffices.
VARIANTS = {
    "": True,
    "NO_FENCES": True,
    "COMMITS_BY_MARK COMMITS_COPIES": True,
    "NO_FENCES COMMITS_BY_MARK": False,
    "NO_FENCES COMMITS_COPIES": False,
    "NO_PREVENTION": False,
    "NO_MARKS": False,
}


def explore(removed: str) -> str:
    with tempfile.TemporaryDirectory() as directory:
        macros = [f"-D{name}={int(name in removed.split())}" for name in set(" ".join(VARIANTS).split())]
        for command in ["spin", *macros, "-a", str(MODEL)], ["gcc", "-w", "-DSAFETY", "-o", "pan", "pan.c"]:
            subprocess.run(command, cwd=directory, check=True)
        return subprocess.check_output(["./pan", "-n", "-w20"], cwd=directory, text=True)


def main() -> int:
    for removed, is_safe in VARIANTS.items():
        report = explore(removed)
        is_complete = "errors: 0" in report and "too small" not in report and "not completed" not in report
        if not (is_complete if is_safe else "assertion violated" in report):
            print(f"The model should be {'safe' if is_safe else 'unsafe'} with [{removed}]:\n{report}")
            return 1
        print(f"[{removed}]: {'safe' if is_safe else report.splitlines()[0]}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
