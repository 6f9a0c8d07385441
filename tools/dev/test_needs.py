#!/usr/bin/python3
"""Prints the build targets or the packages that some tests need (tests/needs.txt), one on each line."""

import argparse
import json
import pathlib
import re
import subprocess

NEEDS = pathlib.Path(__file__).resolve().parents[2] / "tests" / "needs.txt"


def output_of(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def selected_tests(build: str, selection: list[str]) -> list[str]:
    listing = output_of("ctest", "--test-dir", build, "-N", *selection)
    return re.findall(r"^\s*Test\s+#\d+: (\S+)", listing, re.M)


def needs_of(build: str, tests: list[str]) -> dict[str, set[str]]:
    known = {line.split(":")[0] for line in output_of("ninja", "-C", build, "-t", "targets", "all").splitlines()}
    needs: dict[str, set[str]] = {"targets": known & {f"{test}_test" for test in tests}, "packages": set()}
    for line in NEEDS.read_text(encoding="utf-8").splitlines():
        if line.startswith("#"):
            continue
        expression, targets, packages = line.split(";")
        if any(re.search(expression.strip(), test) for test in tests):
            needs["targets"].update(targets.split())
            needs["packages"].update(packages.split())
    return needs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--format", choices=("text", "json"), default="text")
    parser.add_argument("kind", choices=("targets", "packages"))
    parser.add_argument("build", help="a configured build directory")
    parser.add_argument("selection", nargs=argparse.REMAINDER, help="the options of ctest that select the tests")
    options = parser.parse_args()
    needs = sorted(needs_of(options.build, selected_tests(options.build, options.selection))[options.kind])
    if options.format == "json":
        print(json.dumps(needs))
    elif needs:
        print("\n".join(needs))


if __name__ == "__main__":
    main()
