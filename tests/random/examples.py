#!/usr/bin/python3
"""Runs the examples of known_differences.txt on both servers and checks the results that the guide shows."""

import sys

import client
import options as option
from compare import Answer, answer, values
from known import Known

# Examples may create only these objects.
CLEAN = "DROP TABLE IF EXISTS t, u CASCADE; DROP SEQUENCE IF EXISTS s; DROP ROLE IF EXISTS r"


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
    """The ways to write a result: its rows, its command tag, or its SQLSTATE with the message or the detail."""
    if result.error:
        return [f"ERROR {result.error['C']}: {result.error[field]}" for field in "MD" if field in result.error]
    rows = [" | ".join("NULL" if value is None else value for value in values(row)) for row in result.rows]
    return [", ".join(rows) if rows else result.tag]


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=0).parse_args()
    entries = [entry for entry in Known(chosen.known).entries if entry.example]
    failures = 0
    with option.servers(chosen, "examples") as pair:
        for entry in entries:
            for server, url in zip(("orrerydb", "postgresql"), pair.urls):
                found = spellings(run_example(url, entry.example["example"], chosen.timeout))
                if entry.example[server] not in found:
                    failures += 1
                    print(f"line {entry.line}: {server} returned {found}, not {entry.example[server]!r}")
    print(f"{len(entries)} examples, {failures} wrong results")
    return 1 if failures or not entries else 0


if __name__ == "__main__":
    sys.exit(main())
