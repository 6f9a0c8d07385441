#!/usr/bin/python3
"""Roles that read and write a table through privileges, policies and nested views, on two servers.

Each statement runs in a transaction that is rolled back: its answer and the table's rows after it are compared.
Manual: docs/tests/random_sql.md.
"""

import random
import sys
import time
from typing import NamedTuple, Optional, Sequence

import client
import compare
import options as option
from compare import Answer
from findings import Findings
from grammar import protected
from pair import Pair
from shrink import fewer


class Step(NamedTuple):
    role: str
    text: str


class Difference(NamedTuple):
    kind: str
    look: str
    ours: Answer
    theirs: Answer


def _chunk(text: str) -> bytes:
    statement, _, rows = text.partition("\n")
    return client.query(statement) + (client.packet("d", rows.encode()) + client.packet("c") if rows else b"")


def _answer(reply: client.Reply) -> Answer:
    """A line of COPY TO counts as a row of one value."""
    messages = [
        ("D", b"\0\1" + len(body).to_bytes(4, "big") + body) if letter == "d" else (letter, body)
        for letter, body in reply.messages
    ]
    return compare.answer(client.Reply(messages, reply.end))


def _kind(ours: Answer, theirs: Answer) -> str:
    """Where several privileges are missing, which of them is reported first follows from the plan."""
    if all(one.error.get("M", "").startswith("permission denied for") for one in (ours, theirs)):
        return ""
    return compare.difference("", ours, theirs)  # without the statement: the details of errors count for UPDATE too


def play(pair: Pair, step: Step) -> Optional[Difference]:
    texts = ["BEGIN", f"SET ROLE {step.role}", step.text, "RESET ROLE", protected.ROWS, "ROLLBACK"]
    pair.statements += 1
    replies = client.converse(pair.connections, [_chunk(text) for text in texts], 3 * pair.seconds)
    if any(reply.end for one in replies for reply in one):
        pair.recover()
    for ours, theirs in zip(*(map(_answer, one) for one in replies)):
        kind = _kind(ours, theirs)
        if kind:
            return Difference(kind, compare.signature(kind, ours, theirs), ours, theirs)
    return None


def prepare(pair: Pair, setup: Sequence[str]) -> str:
    """Returns the first statement of the setup that fails on either server, with its answers."""
    pair.run(protected.DROP)
    texts = [*protected.CREATE, *setup]
    for text, (ours, theirs) in zip(texts, pair.run(texts)):
        if ours.error or theirs.error:
            return f"{text};\n-- OrreryDB: {ours.text()}\n-- PostgreSQL: {theirs.text()}\n"
    return ""


def smaller(pair: Pair, setup: list[str], step: Step, look: str, seconds: float) -> list[str]:
    deadline = time.monotonic() + seconds

    def still_differs(less: list[str]) -> bool:
        found = play(pair, step) if time.monotonic() < deadline and not prepare(pair, less) else None
        return found is not None and found.look == look

    least = fewer(setup, still_differs)
    prepare(pair, setup)
    return least


def judge(findings: Findings, seed: int, setup: list[str], step: Step, found: Difference) -> None:
    ours, theirs = found.ours.text(), found.theirs.text()
    entry = findings.find_known(
        {"kind": found.kind, "look": found.look, "statement": step.text, "ours": ours, "theirs": theirs}
    )
    if entry:
        entry.met += 1
        return
    findings.looks[found.look] += 1
    if findings.looks[found.look] > findings.chosen.same:
        return
    if findings.chosen.shrink:
        setup = smaller(findings.pair, setup, step, found.look, findings.chosen.shrink)
    lines = [text + ";" for text in (*protected.CREATE, *setup, f"SET ROLE {step.role}", step.text)]
    for name, text in (("OrreryDB", ours), ("PostgreSQL", theirs)):
        lines += [f"-- {name}:", *("--   " + line for line in text.split("\n"))]
    findings.write("privileges", found.look, seed, "\n".join(lines) + "\n")


def run_seed(findings: Findings, seed: int) -> None:
    rng = random.Random(seed)
    relations, setup = protected.setup(rng)
    failed = prepare(findings.pair, setup)
    if failed:
        findings.write("privileges", "setup", seed, failed)
        return
    steps = []
    for _ in range(findings.chosen.statements):
        role = rng.choice((*protected.ROLES, "rp_user", "rp_user", "NONE"))
        step = Step(role, protected.Statements(rng, rng.choice(relations)).any())
        found = None if findings.pair.over else play(findings.pair, step)
        if found:
            judge(findings, seed, setup, step, found)
        steps.append(step)
    for role, text in steps:  # last, because EXPLAIN ANALYZE advances sequences
        if findings.pair.run([f"SET ROLE {role}"]) and (fault := findings.pair.explain([text])):
            findings.looks["EXPLAIN"] += 1
            findings.write("privileges", "EXPLAIN", seed, f"SET ROLE {role};\n{fault}")
    findings.pair.run(["RESET ROLE"])


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=60).parse_args()
    with option.servers(chosen, "random_privileges") as pair:
        findings = Findings(pair, chosen)
        begin = time.monotonic()
        for seed in chosen.seeds:
            run_seed(findings, seed)
            findings.seeds += 1
            if pair.over or chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        pair.run(protected.DROP)
        return findings.finish(time.monotonic() - begin)


if __name__ == "__main__":
    sys.exit(main())
