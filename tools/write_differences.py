#!/usr/bin/python3
"""Generates two sections of docs/guide/differences.md from the tests.

The unsupported statements come from tests/sql/cases/unsupported.sqltest, and the different results from the entries of
tests/random/known_differences.txt that have an example. Differences between concurrent transactions and those of
prepared transactions are omitted, because docs/guide/postgresql.md explains them.
"""
import argparse
import pathlib
import re
import sys
import textwrap

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/guide/differences.md"
WIDTH = 120


def refused() -> list[str]:
    """The statements that fail with 0A000."""
    text = (ROOT / "tests/sql/cases/unsupported.sqltest").read_text(encoding="utf-8")
    return [match.replace("\n", " ") for match in re.findall(r"^statement error 0A000[^\n]*\n((?:.+\n)+)", text, re.M)]


def unsupported_section() -> str:
    statements = [statement.strip().replace("|", "\\|") for statement in refused()
                  if not statement.startswith("PREPARE TRANSACTION")]
    return "\n".join(["| Unsupported statement |", "|---|", *(f"| `{statement}` |" for statement in statements)])


def example(entry: dict[str, str]) -> str:
    """Formats an entry; tests/random/known.py describes its fields."""
    lines = [f"{statement};" for statement in entry["example"].split("; ")]
    lines += [f"-- OrreryDB:   {entry['orrerydb']}", f"-- PostgreSQL: {entry['postgresql']}"]
    return textwrap.fill(entry["guide"], WIDTH) + "\n\n" + textwrap.indent("\n".join(lines), "    ")


def differences_section() -> str:
    text = (ROOT / "tests/random/known_differences.txt").read_text(encoding="utf-8")
    entries = [dict(re.findall(r"^(\w+): (.+)$", block, re.M)) for block in text.split("\n\n")]
    return "\n\n".join(example(entry) for entry in entries if "example" in entry and "[2] " not in entry["example"])


def generated_page(page: str) -> str:
    for name, text in (("refused", unsupported_section()), ("different results", differences_section())):
        start, end = f"<!-- {name} -->", f"<!-- end of {name} -->"
        place = re.search(f"{start}.*{end}", page, re.S)
        if not place:
            raise SystemExit(f"{PAGE} lacks the markers {start} and {end}")
        page = f"{page[:place.start()]}{start}\n{text}\n{end}{page[place.end():]}"
    return page


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", action="store_true", help="only check that the page is up to date")
    options = parser.parse_args()
    page = PAGE.read_text(encoding="utf-8")
    wanted = generated_page(page)
    if options.check and page != wanted:
        print(f"{PAGE.relative_to(ROOT)} is out of date: run tools/write_differences.py", file=sys.stderr)
        return 1
    if not options.check:
        PAGE.write_text(wanted, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
