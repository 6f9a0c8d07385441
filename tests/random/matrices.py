"""Compares every combination of a few features with PostgreSQL: rows, command tags and SQLSTATEs. --statements is the
number of cells of each matrix that the first seed picks; 0 runs them all."""

import random
import re
import struct
import sys

import client
import options as option
from compare import Answer, answer
from matrix import Binary, Cell, datatypes, dependents, expressions
from pair import Pair

MATRICES = {"expressions": expressions, "types": datatypes, "dependents": dependents}
CLEAN = ["DROP SCHEMA IF EXISTS matrix CASCADE", "DROP ROLE IF EXISTS matrix_user"]
SETUP = ["CREATE ROLE matrix_user", "CREATE SCHEMA matrix AUTHORIZATION matrix_user"]


def send(connection: client.Connection, message: bytes) -> Answer:
    return answer(client.converse([connection], [message], 120)[0][0])


def extended(text: str, parameters: bytes, result_format: int) -> bytes:
    """`parameters` are in binary format, and laid out like a DataRow."""
    bind = b"\0\0" + struct.pack("!hh", 1, 1) + parameters + struct.pack("!hh", 1, result_format)
    parts = {"P": b"\0" + text.encode() + bytes(3), "B": bind, "E": bytes(5), "S": b""}
    return b"".join(client.packet(letter, body) for letter, body in parts.items())


def run_step(connection: client.Connection, step: str | Binary) -> Answer:
    send(connection, client.query("SAVEPOINT step"))
    found = send(connection, client.query(step) if isinstance(step, str) else extended(step.query, bytes(2), 1))
    if isinstance(step, Binary) and found.rows:
        found = send(connection, extended(step.echo, found.rows[0], 0))
    if found.error:
        send(connection, client.query("ROLLBACK TO step"))
    return found


def outcome(found: Answer) -> str:
    return found.end or found.error.get("C", "ok")


def first_difference(pair: Pair, cell: Cell) -> tuple[str, str]:
    """Both outcomes, such as "0A000/ok", and the report; empty if the servers agree."""
    pair.run(["ROLLBACK", "BEGIN", "SET search_path = matrix"])
    for step in cell.steps:
        ours, theirs = (run_step(connection, step) for connection in pair.connections)
        if ours.end or theirs.end:
            pair.recover()
        elif outcome(ours) == outcome(theirs) and (
                ours.error or (ours.tag, sorted(ours.rows)) == (theirs.tag, sorted(theirs.rows))):
            continue
        return f"{outcome(ours)}/{outcome(theirs)}", f"{step}\n-- ours:\n{ours.text()}\n-- PostgreSQL:\n{theirs.text()}"
    return "", ""


def main() -> int:
    parser = option.parser(__doc__ or "", statements=0)
    parser.add_argument("--cells", default="", metavar="REGEX", help="only the cells whose names match")
    chosen = parser.parse_args()
    lines = (option.HERE / "matrix" / "known.txt").read_text(encoding="utf-8").splitlines()
    known = [line.split() for line in lines if line and not line.startswith("#")]
    failed = 0
    with option.servers(chosen, "matrices") as pair:
        for title, matrix in MATRICES.items():
            cells = [cell for cell in matrix.cells() if re.search(chosen.cells, f"{title}/{cell.name}")]
            if 0 < chosen.statements < len(cells):
                cells = random.Random(chosen.seeds[0]).sample(cells, chosen.statements)
            for ours, theirs in pair.run([*CLEAN, *SETUP, "SET search_path = matrix", *matrix.SETUP]):
                assert outcome(ours) == outcome(theirs) == "ok", f"{ours.text()}\n{theirs.text()}"
            excused = 0
            for cell in cells:
                name = f"{title}/{cell.name}"
                outcomes, report = first_difference(pair, cell)
                if any(re.fullmatch(pattern, name) and outcomes == listed for pattern, listed in known):
                    excused += 1
                elif outcomes:
                    failed += 1
                    print(f"== {name} {outcomes}\n{report}\n", flush=True)
            pair.run(["ROLLBACK", *CLEAN])
            print(f"{title}: {len(cells)} cells, {excused} with a known difference", flush=True)
    print(f"{failed} other cells differ")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
