#!/usr/bin/python3
"""Runs the examples of known_differences.txt and of the compatibility page on both servers and checks their results."""

import pathlib
import re
import sys

import client
import options as option
from compare import Answer, answer, values
from known import Known

# Examples may create only these objects.
CLEAN = "DROP TABLE IF EXISTS t, u CASCADE; DROP SEQUENCE IF EXISTS s; DROP ROLE IF EXISTS r"
PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/guide/postgresql.md"


def page_examples() -> list[dict[str, str]]:
    """The examples of the page, in the format of known_differences.txt."""
    text = PAGE.read_text(encoding="utf-8")
    examples = []
    for block, ours, theirs in re.findall(r"((?:^    \w.*\n)+)    -- OrreryDB: +(.+)\n    -- PostgreSQL: (.+)", text,
                                          re.M):
        statements = [("[2] " if line.endswith("-- in a second session") else "") + line.partition(";")[0].strip()
                      for line in block.splitlines()]
        examples.append({"example": "; ".join(statements), "orrerydb": ours, "postgresql": theirs})
    if not examples or len(examples) != text.count("-- OrreryDB:"):
        raise RuntimeError(f"cannot read the examples of {PAGE}")
    return examples


def execute(session: client.Connection, statement: str) -> Answer:
    ((reply,),) = client.converse([session], [client.query(statement)])
    return answer(reply)


def run_example(url: str, example: str, seconds: float) -> Answer:
    """Returns the result of the last statement."""
    first, second = client.connect(url, seconds), client.connect(url, seconds)
    results = [execute(second if s.startswith("[2] ") else first, s.removeprefix("[2] ")) for s in example.split("; ")]
    for session in (first, second):
        execute(session, "ROLLBACK")
    cleaned = execute(second, CLEAN)
    first.close()
    second.close()
    if cleaned.error:
        raise RuntimeError(f"cannot clean up after {example}: {cleaned.text()}")
    return results[-1]


def spellings(result: Answer) -> list[str]:
    """The ways to write a result: its rows, its command tag, or its SQLSTATE, optionally with message or detail."""
    if result.error:
        code = f"ERROR {result.error['C']}"
        return [code, *(f"{code}: {result.error[field]}" for field in "MD" if field in result.error)]
    rows = [" | ".join("NULL" if value is None else value for value in values(row)) for row in result.rows]
    return [", ".join(rows) if rows else result.tag]


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=0).parse_args()
    entries = [entry.example for entry in Known(chosen.known).entries if entry.example] + page_examples()
    failures = 0
    with option.servers(chosen, "examples") as pair:
        for entry in entries:
            for server, url in zip(("orrerydb", "postgresql"), pair.urls):
                found = spellings(run_example(url, entry["example"], chosen.timeout))
                if entry[server] not in found:
                    failures += 1
                    print(f"{entry['example']}: {server} returned {found}, not {entry[server]!r}")
    print(f"{len(entries)} examples, {failures} wrong results")
    return 1 if failures or not entries else 0


if __name__ == "__main__":
    sys.exit(main())
