#!/usr/bin/python3
"""Runs the examples of known_differences.txt, stated_differences.txt and the guide on both servers, and checks their
results."""

import pathlib
import re
import sys
import urllib.parse

import client
import options as option
from compare import Answer, answer, values
from known import Known

# Examples may leave only these objects, in a database that is created for them.
DATABASE = "examples"
CLEAN = ("DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC; "
         "SELECT lo_unlink(oid) FROM pg_largeobject_metadata; DROP ROLE IF EXISTS r")
UNDO = {"PREPARE TRANSACTION": "ROLLBACK PREPARED 'example'", "CREATE DATABASE": "DROP DATABASE example"}
HERE = pathlib.Path(__file__).resolve().parent
PAGES = [HERE.parents[1] / "docs/guide" / name for name in ("postgresql.md", "transactions.md")]


def stated_examples() -> list[dict[str, str]]:
    text = (HERE / "stated_differences.txt").read_text(encoding="utf-8")
    pattern = r"^example: (?P<example>.+)\norrerydb: (?P<orrerydb>.+)\npostgresql: (?P<postgresql>.+)"
    examples = [found.groupdict() for found in re.finditer(pattern, text, re.M)]
    if len(examples) != text.count("\nexample:"):
        raise RuntimeError("an example of stated_differences.txt lacks its results")
    return examples


def page_examples() -> list[dict[str, str]]:
    """The examples of the pages, in the format of known_differences.txt."""
    text = "".join(page.read_text(encoding="utf-8") for page in PAGES)
    examples = []
    for block, ours, theirs in re.findall(r"((?:^    \w.*\n)+)    -- OrreryDB: +(.+)\n    -- PostgreSQL: (.+)", text,
                                          re.M):
        statements = [("[2] " if line.endswith("-- in a second session") else "") + line.partition(";")[0].strip()
                      for line in block.splitlines()]
        examples.append({"example": "; ".join(statements), "orrerydb": ours, "postgresql": theirs})
    if not examples or len(examples) != text.count("-- OrreryDB:"):
        raise RuntimeError(f"cannot read the examples of {PAGES}")
    return examples


def execute(session: client.Connection, statement: str) -> Answer:
    ((reply,),) = client.converse([session], [client.query(statement)])
    return answer(reply)


def run_example(url: str, example: str, seconds: float) -> list[Answer]:
    first, second = client.connect(url, seconds), client.connect(url, seconds)
    results = [execute(second if s.startswith("[2] ") else first, s.removeprefix("[2] ")) for s in example.split("; ")]
    for session in (first, second):
        execute(session, "ROLLBACK; RESET ROLE; RESET lock_timeout; DISCARD TEMP")
    for statement, undo in UNDO.items():
        if statement in example:
            execute(second, undo)
    cleaned = execute(second, CLEAN)
    first.close()
    second.close()
    if cleaned.error:
        raise RuntimeError(f"cannot clean up after {example}: {cleaned.text()}")
    return results


def spellings(result: Answer) -> list[str]:
    """The ways to write a result: its rows, its command tag, or its SQLSTATE, optionally with message or detail."""
    if result.error:
        code = f"ERROR {result.error['C']}"
        return [code, *(f"{code}: {result.error[field]}" for field in "MD" if field in result.error)]
    rows = [" | ".join("NULL" if value is None else value for value in values(row)) for row in result.rows]
    return [", ".join(rows) if rows else result.tag]


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=0).parse_args()
    known = [entry.example for entry in Known(chosen.known).entries if entry.example]
    entries = known + page_examples() + stated_examples()
    failures = 0
    with option.servers(chosen, "examples") as pair:
        for server, other, url in zip(("orrerydb", "postgresql"), ("postgresql", "orrerydb"), pair.urls):
            owner = client.connect(url, chosen.timeout)
            if (created := execute(owner, f"CREATE DATABASE {DATABASE}")).error:
                raise RuntimeError(created.text())
            own_url = urllib.parse.urlsplit(url)._replace(path=DATABASE).geturl()
            for entry in entries:
                *earlier, last = run_example(own_url, entry["example"], chosen.timeout)
                errors = [result.text() for result in earlier if result.error and entry not in known]
                found = spellings(last)
                if errors or entry[server] not in found or entry[other] in found:
                    failures += 1
                    print(f"{entry['example']}: {server} returned {errors or found}, expected {entry[server]!r}")
            execute(owner, f"DROP DATABASE {DATABASE} WITH (FORCE)")
            owner.close()
    print(f"{len(entries)} examples, {failures} wrong results")
    return 1 if failures or not entries else 0


if __name__ == "__main__":
    sys.exit(main())
