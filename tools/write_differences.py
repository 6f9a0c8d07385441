#!/usr/bin/python3
"""Generates the guide's lists of differences from the tests.

The unsupported statements come from tests/sql/cases/unsupported.sqltest, and the different results from the entries of
tests/random/known_differences.txt that have an example. Differences between concurrent transactions and those of
prepared transactions are omitted, because other pages explain them. The other lists come from
tests/random/stated_differences.txt. Each replaces what stands between <!-- NAME --> and <!-- end -->.
"""
import argparse
import pathlib
import re
import sys
import textwrap

ROOT = pathlib.Path(__file__).resolve().parent.parent
GUIDE = ROOT / "docs/guide"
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


def read_entries(name: str) -> list[dict[str, str]]:
    blocks = (ROOT / "tests/random" / name).read_text(encoding="utf-8").split("\n\n")
    return [entry for block in blocks if (entry := dict(re.findall(r"^(\w+): (.+)$", block, re.M)))]


def differences_section() -> str:
    entries = read_entries("known_differences.txt")
    return "\n\n".join(example(entry) for entry in entries if "example" in entry and "[2] " not in entry["example"])


def stated_lists() -> dict[str, list[str]]:
    """The items of each list, by its page and name. Also checks the quotations."""
    lists: dict[str, list[str]] = {}
    for entry in read_entries("stated_differences.txt"):
        if "example" not in entry and "untested" not in entry:
            raise SystemExit(f"a difference has no example: {entry}")
        if "list" in entry:
            item = textwrap.fill("* " + entry["guide"], WIDTH, subsequent_indent="  ", break_on_hyphens=False)
            lists.setdefault(entry["list"], []).append(item)
        elif entry["quote"] not in " ".join((GUIDE / entry["page"]).read_text(encoding="utf-8").split()):
            raise SystemExit(f"{entry['page']} no longer says: {entry['quote']}")
    return lists


def generated_pages() -> dict[str, str]:
    sections = {"differences.md refused": [unsupported_section()],
                "differences.md different results": [differences_section()], **stated_lists()}
    pages: dict[str, str] = {}
    for section, lines in sections.items():
        file, name = section.split(" ", 1)
        page = pages.get(file) or (GUIDE / file).read_text(encoding="utf-8")
        start, end = f"<!-- {name} -->", "<!-- end -->"
        place = re.search(f"{start}.*?{end}", page, re.S)
        if not place:
            raise SystemExit(f"{file} lacks the markers {start} and {end}")
        pages[file] = "\n".join([page[:place.start()] + start, *lines, end + page[place.end():]])
    return pages


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", action="store_true", help="only check that the pages are up to date")
    options = parser.parse_args()
    for file, wanted in generated_pages().items():
        if not options.check:
            (GUIDE / file).write_text(wanted, encoding="utf-8")
        elif (GUIDE / file).read_text(encoding="utf-8") != wanted:
            print(f"docs/guide/{file} is out of date: run tools/write_differences.py", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
