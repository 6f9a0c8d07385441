#!/usr/bin/python3
"""Compares every combination of a few features with PostgreSQL: rows, command tags and SQLSTATEs. --statements is the
number of cells of each matrix that the first seed picks; 0 runs them all."""

import random
import re
import struct
import sys
from concurrent import futures

import client
import options as option
from compare import Answer, answer, values
from matrix import Binary, Cell, Elsewhere, Reported, Step, calls, datatypes, dependents, expressions, keys, relations
from pair import Pair

MATRICES = {"expressions": expressions, "types": datatypes, "dependents": dependents, "keys": keys, "calls": calls,
            "relations": relations}
CLEAN = ["DROP SCHEMA IF EXISTS matrix CASCADE", "DROP ROLE IF EXISTS matrix_user, matrix_owner"]
SETUP = ["CREATE ROLE matrix_user", "CREATE ROLE matrix_owner", "CREATE SCHEMA matrix AUTHORIZATION matrix_user"]


def send(connection: client.Connection, message: bytes) -> Answer:
    return answer(client.converse([connection], [message], 120)[0][0])


def extended(text: str, parameters: bytes, result_format: int) -> bytes:
    """`parameters` are in binary format, and laid out like a DataRow."""
    bind = b"\0\0" + struct.pack("!hh", 1, 1) + parameters + struct.pack("!hh", 1, result_format)
    parts = {"P": b"\0" + text.encode() + bytes(3), "B": bind, "E": bytes(5), "S": b""}
    return b"".join(client.packet(letter, body) for letter, body in parts.items())


def damaged(row: bytes, step: Binary) -> bytes:
    count, length = struct.unpack_from("!hi", row)
    if step.damage is None or length < 0:
        return row
    value = step.damage(row[struct.calcsize("!hi"):])
    return struct.pack("!hi", count, len(value)) + value


def run_elsewhere(first: client.Connection, url: str, step: Elsewhere) -> Answer:
    second = client.connect(url, 60)
    send(second, client.query("SET search_path = matrix"))
    pid = values(send(second, client.query("SELECT pg_backend_pid()")).rows[0])
    waits = client.query(f"SELECT FROM pg_stat_activity WHERE pid = {pid[0]} AND wait_event_type = 'Lock'")
    commit = client.query("COMMIT")
    committed = None if step.races else send(first, commit)
    with futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(send, second, client.query(step.text))
        while not committed:
            if futures.wait([running], 0.005).done or send(first, waits).rows:
                committed = send(first, commit)
    second.close()
    send(first, client.query("BEGIN"))
    return committed if committed.error else running.result()


def run_step(pair: Pair, side: int, step: Step) -> Answer:
    connection = pair.connections[side]
    if isinstance(step, Elsewhere):
        return run_elsewhere(connection, pair.urls[side], Elsewhere(step.text, step.races and side == 0))
    if isinstance(step, Reported):
        step = step.text
    send(connection, client.query("SAVEPOINT step"))
    found = send(connection, client.query(step) if isinstance(step, str) else extended(step.query, bytes(2), 1))
    if isinstance(step, Binary) and found.rows:
        found = send(connection, extended(step.echo, damaged(found.rows[0], step), 0))
    if found.error:
        send(connection, client.query("ROLLBACK TO step"))
    return found


def outcome(found: Answer) -> str:
    return found.end or found.error.get("C", "ok")


def content(found: Answer, step: Step) -> object:
    if isinstance(step, Reported) and outcome(found) == "2BP01":
        return sorted(line.split(" depends on ")[0] for line in found.error.get("D", "").splitlines())
    return None if found.error else (found.tag, sorted(found.rows))


def first_difference(pair: Pair, cell: Cell) -> tuple[str, str]:
    """Both outcomes, such as "0A000/ok", and the report; empty if the servers agree."""
    pair.run(["ROLLBACK", "BEGIN", "SET search_path = matrix"])
    for step in cell.steps:
        ours, theirs = (run_step(pair, side, step) for side in (0, 1))
        if ours.end or theirs.end:
            pair.recover()
        elif outcome(ours) == outcome(theirs) and content(ours, step) == content(theirs, step):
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
                if cell.undo:
                    undone = pair.run(["ROLLBACK", cell.undo])[-1]
                    assert {outcome(found) for found in undone} == {"ok"}, f"{name}: {undone[0].text()}"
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
