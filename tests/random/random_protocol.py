#!/usr/bin/python3
"""Random conversations in PostgreSQL's protocol with two servers, compared message by message.

Manual: docs/tests/random_sql.md.
"""

import itertools
import random
import re
import struct
import sys
import time
from typing import Sequence

import client
import known
import options as option
from client import Message, Reply
from compare import columns, fields, values
from findings import Findings
from pair import Pair
from protocol_script import MARKER, TABLE, Step, after_script, before_script, cancel_script, random_script
from shrink import fewer

BATCH = 16  # scripts sent at once
_NAMES = {
    "1": "ParseComplete",
    "2": "BindComplete",
    "3": "CloseComplete",
    "n": "NoData",
    "s": "PortalSuspended",
    "I": "EmptyQueryResponse",
    "c": "CopyDone",
}


def show(message: Message) -> str:
    """A message as reports have it, without what two servers may choose."""
    letter, body = message
    if letter in _NAMES:
        return _NAMES[letter]
    if letter == "Z":
        return f"ReadyForQuery {body.decode()}"
    if letter == "C":
        return f"CommandComplete {body[:-1].decode()}"
    if letter in "EN":
        found = fields(body)
        return ("ErrorResponse " if letter == "E" else "NoticeResponse ") + " ".join(
            f"{k}={found[k]}" for k in "SVCMDHPWR" if k in found and (k != "R" or found[k] == "RevalidateCachedQuery")
        )
    if letter == "T":
        shown, at = [], 2
        for name, kind, modifier in columns(body):
            at = body.index(b"\0", at) + 1
            table, number, _, size, _, form = struct.unpack_from("!ihihih", body, at)
            at += 18
            shown.append(
                f"{name}:{kind}/{modifier}/{size}{' binary' if form else ''}{f' column {number}' if table else ''}"
            )
        return f"RowDescription {', '.join(shown)}"
    if letter == "D":
        return f"DataRow {values(body)}" if b"\xff\xfe" not in body and _printable(body) else f"DataRow {body.hex(' ')}"
    if letter == "t":
        return f"ParameterDescription {struct.unpack(f'!{len(body) // 4}I', body[2:])}"
    if letter in "GH":
        return f"Copy{'In' if letter == 'G' else 'Out'}Response {body.hex(' ')}"
    if letter == "d":
        return f"CopyData {body!r}"
    return f"{letter} {body!r}"


def _printable(body: bytes) -> bool:
    return all(v is None or v.isprintable() for v in values(body))


def talk(pair: Pair, scripts: Sequence[Sequence[Step]]) -> list[tuple[list[str], list[str]]]:
    """What each server sent for each script, up to where they differ by ending."""
    chunks = [before_script() + b"".join(step.data for step in script) + after_script() for script in scripts]
    ours, theirs = client.converse(pair.connections, chunks, 3 * pair.seconds, MARKER.encode())
    pair.statements += sum(len(script) for script in scripts)
    # What the table held before is the business of the script before.
    found = [(_shown(a, 2), _shown(b, 2)) for a, b in zip(ours, theirs)]
    if len(found) < len(scripts) or any(r.end for r in (*ours, *theirs)):
        pair.recover()
    return found


def cancelled(pair: Pair, rng: random.Random) -> tuple[list[Step], list[str], list[str]]:
    """A statement that waits until it is cancelled, and what is left of its transaction."""
    first, waiting, then = cancel_script(rng)
    before = client.converse(
        pair.connections, [before_script() + b"".join(s.data for s in first)], 10.0, MARKER.encode()
    )
    meanwhile = client.converse(pair.connections, [waiting.data], 10.0, meanwhile=client.Connection.cancel)
    after = client.converse(pair.connections, [then.data + after_script()], 10.0, MARKER.encode())
    ours, theirs = ([line for replies in part for line in _shown(replies[0])] for part in zip(before, meanwhile, after))
    return [*first, waiting, then], ours, theirs


def _shown(reply: Reply, skip: int = 0) -> list[str]:
    """Without the first answers, `skip` of them. Rows that COPY sends have no order."""
    shown: list[str] = []
    messages = reply.messages
    for _ in range(skip):
        messages = messages[next((k + 1 for k, message in enumerate(messages) if message[0] == "Z"), 0):]
    for copied, run in itertools.groupby(messages, lambda message: message[0] == "d"):
        lines = [show(message) for message in run]
        shown += sorted(lines) if copied else lines
    return shown + ([f"({reply.end})"] if reply.end else [])


def difference(ours: list[str], theirs: list[str]) -> int:
    """The number of the first message that differs; −1: none."""
    if ours == theirs:
        return -1
    return next((k for k, (a, b) in enumerate(zip(ours, theirs)) if a != b), min(len(ours), len(theirs)))


_DETAIL = re.compile(r"'[^']*'|\"[^\"]*\"|(?<!C=)\b\d+\b|(?<=RowDescription ).*|(?<=DataRow ).*")


def texts(script: Sequence[Step], ours: list[str], theirs: list[str]) -> dict[str, str]:
    """What entries of known differences look at. `look` is equal for differences that probably have one cause."""
    at = difference(ours, theirs)
    left, right = ((one[at:at + 1] or ["nothing"])[0] for one in (ours, theirs))
    look = " / ".join(_DETAIL.sub("*", one)[:200] for one in (left, right))
    return {
        "kind": "protocol",
        "look": look,
        "statement": "\n".join(step.text for step in script),
        "ours": left,
        "theirs": right,
    }


def without_zeros(messages: list[str]) -> list[str]:
    return [re.sub(r"('-?\d+\.\d+?)0+'", r"\1'", one) if one.startswith("DataRow") else one for one in messages]


def rewritten(step: Step, pattern: str, replacement: str) -> Step:
    """The step with the replacement in the text of its Query and Parse messages."""
    data, rest = b"", step.data
    while len(rest) >= 5 and 5 <= (end := 1 + int.from_bytes(rest[1:5], "big")) <= len(rest):
        letter, body, rest = rest[:1].decode("latin-1"), rest[5:end], rest[end:]
        data += client.packet(letter, re.sub(pattern.encode(), replacement.encode(), body) if letter in "QP" else body)
    return Step(step.text, data + rest)


class Protocol:
    def __init__(self, pair: Pair, findings: Findings) -> None:
        self.pair, self.findings = pair, findings

    def judge(self, seed: int, script: list[Step], ours: list[str], theirs: list[str], small: bool = False) -> None:
        """`small`: the script is as small as it gets."""
        if difference(ours, theirs) < 0:
            return
        met = texts(script, ours, theirs)
        look = met["look"]
        entry = self.findings.known.find(
            met, lambda condition: condition == known.TRAILING_ZEROS and without_zeros(ours) == without_zeros(theirs))
        for candidate in self.findings.known.to_replay(met) if not entry and not small else ():
            equivalent = [rewritten(step, *candidate.equivalent) for step in script]
            if equivalent != script and talk(self.pair, [equivalent]) == [(ours, ours)]:
                entry = candidate
        if entry:
            entry.met += 1
            return
        self.findings.looks[look] += 1
        if self.findings.looks[look] > self.findings.chosen.same:
            return

        def test(numbers: list[str]) -> bool:
            (one,) = talk(self.pair, [[script[int(n)] for n in numbers]]) or [([], [])]
            return difference(*one) >= 0 and texts(script, *one)["look"] == look

        numbers = [str(k) for k in range(len(script))]
        if self.findings.chosen.shrink and not small and test(numbers):
            script = [script[int(n)] for n in fewer(numbers, test)]
            ours, theirs = talk(self.pair, [script])[0]
        at = difference(ours, theirs)
        lines = [f"-- {step.text}" for step in script]
        for name, one in (("OrreryDB", ours), ("PostgreSQL", theirs)):
            lines += [f"-- {name}:"] + [f"--   {line}" for line in one[max(0, at - 3):at + 4]]
        self.findings.write("protocol", look, seed, "\n".join(lines) + "\n")


def main() -> int:
    parser = option.parser(__doc__ or "", statements=50)
    chosen = parser.parse_args()
    with option.servers(chosen, "random_protocol") as pair:
        findings = Findings(pair, chosen)
        protocol = Protocol(pair, findings)
        pair.run([f"DROP TABLE IF EXISTS {TABLE.name}", TABLE.create()])
        begin = said = time.monotonic()
        for seed in chosen.seeds:
            rng = random.Random(seed)
            scripts = [random_script(rng) for _ in range(chosen.statements)]
            if chosen.without:
                scripts = [s for s in scripts if not any(re.search(chosen.without, step.text) for step in s)]
            if seed % 4 == 0:
                protocol.judge(seed, *cancelled(pair, rng), small=True)
            while scripts and not pair.over:
                found = talk(pair, scripts[:BATCH])
                for script, (ours, theirs) in zip(scripts, found):
                    protocol.judge(seed, script, ours, theirs)
                scripts = scripts[max(1, len(found)):]
            findings.seeds += 1
            if time.monotonic() - said > 10:
                said = time.monotonic()
                print(f"[{said - begin:5.0f} s] seed {seed}: {findings.summary()}", file=sys.stderr, flush=True)
            if pair.over or chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        return findings.finish(time.monotonic() - begin)


if __name__ == "__main__":
    sys.exit(main())
