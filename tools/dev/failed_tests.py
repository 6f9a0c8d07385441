#!/usr/bin/python3
"""Prints the name, the seed and the last lines of each failed test in the JUnit reports of ctest."""

import argparse
import pathlib
import re
from xml.etree import ElementTree

LAST_LINES = 12
LINE_LENGTH_MAX = 300
# The simulator's failed seeds come first, because it also prints those that have passed.
SEED_PATTERNS = (r"again: .*--seed[= ](\d+)", r"(?:FAILED|--) seed (\d+)", r"\bseed[= ](\d+)")
VERDICT = re.compile(r"FAILED|violated: |: Failure$|^\S*(Error|Failure|Lost): ")


def describe(name: str, output: str) -> str:
    seeds: list[str] = next(filter(None, (re.findall(pattern, output, re.I) for pattern in SEED_PATTERNS)), [])
    lines = [line for line in output.splitlines() if line.strip()]
    # Logs of servers and counts often follow the verdict.
    verdicts = list(filter(VERDICT.search, lines[:-LAST_LINES]))[:3]
    heading = f"FAILED {name} ({'seed ' + ', '.join(dict.fromkeys(seeds)) if seeds else 'no seed'})"
    return "\n    ".join(line[:LINE_LENGTH_MAX] for line in [heading, *verdicts, *lines[-LAST_LINES:]])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reports", nargs="+", type=pathlib.Path)
    for report in filter(pathlib.Path.exists, parser.parse_args().reports):
        for test in ElementTree.parse(report).iter("testcase"):
            if test.get("status") == "fail":
                print(f"\n{describe(test.attrib['name'], test.findtext('system-out', ''))}")


if __name__ == "__main__":
    main()
