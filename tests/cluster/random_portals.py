#!/usr/bin/python3
"""Random sequences with portals, cursors, prepared statements and savepoints are answered as in PostgreSQL.

Sequence N is generated from the seed N alone, so every run checks the same ones. --first and --rounds select others.
"""

import argparse
import random
import re
import struct
from collections import Counter
from typing import NamedTuple

from harness import run as run_module
from harness import servers
from harness.portal_sequences import RARE, SCHEMA, SYNC, Step, query, random_sequence, with_guards
from harness.run import LONG, Failure, Run, check
from harness.wire import ConnectionLost, Session, decode_error

RESET = "DELETE FROM t; INSERT INTO t SELECT g, g FROM generate_series(1, 5) g"
LAST_TAG = "UNLISTEN"  # no sequence has this command
END = (SYNC, query("COMMIT"), query("SELECT id, v FROM t ORDER BY id"), query("UNLISTEN *"))
LOST = "connection lost"
NAMES = {"1": "ParseComplete", "2": "BindComplete", "3": "CloseComplete", "n": "NoData", "s": "PortalSuspended",
         "I": "EmptyQueryResponse", "t": "ParameterDescription"}
# Differences that end the comparison of a sequence: the reason, a text that the sequence must contain, and patterns for
# our reply and for PostgreSQL's.
INTENDED = (
    ("FETCH does not start a portal that is not a query", "Bind", "ERROR 0A000 FETCH or MOVE in a portal", ""),
    ("the columns of a bound FETCH or EXECUTE have changed", "Parse", "ERROR 0A000 .* must not change its result", ""),
)
# The same for faults that remain to be fixed.
FAULTS = (
    ("a portal ends with the COMMIT of its procedure", "' CALL committed", "ERROR 34000", ""),
    ("a portal ends with the COMMIT of its procedure", "' CALL committed", "BindComplete", "ERROR 42P03"),
    ("the portal of DISCARD ALL remains", "' DISCARD ALL", "ERROR 55000 portal|NoData", "ERROR 34000 portal"),
    ("a completed FETCH forgets its tag", "' FETCH", "FETCH $", "FETCH 0 $"),
    ("a completed EXECUTE forgets its tag", "' EXECUTE", "SELECT 0 $", "(UPDATE|DELETE|INSERT 0) 0 $"),
    ("a completed portal forgets its position", "Bind", "(MOVE|FETCH) 0|RowDescription|DataRow .b'(done|1)'|DO",
     "ERROR 55000 cursor can only scan forward|DataRow .b'55000'"),
)


class Reply(NamedTuple):
    text: str  # is compared
    message: str = ""  # of an error


class Difference(NamedTuple):
    sequence: str
    step: str
    ours: Reply
    theirs: Reply
    is_same_error: bool  # both report the same error, but one sends rows or a command tag first

    def kind(self) -> tuple[str, ...]:
        """What shrinking preserves."""
        return tuple(one.text if one.message else one.text.split()[0] for one in (self.ours, self.theirs))


def decode(letter: str, body: bytes) -> Reply:
    if letter == "E":
        error = decode_error(body)
        return Reply(f"ERROR {error.sqlstate}", error.message)
    if letter == "D":
        values, at = [], 2
        while at < len(body):
            length = struct.unpack_from("!i", body, at)[0]
            values.append(body[at + 4:at + 4 + length] if length >= 0 else None)
            at += 4 + max(length, 0)
        return Reply(f"DataRow {values}")
    if letter == "T":
        columns, at = [], 2
        while at < len(body):
            end = body.index(b"\0", at)
            columns.append((body[at:end].decode(), struct.unpack_from("!I", body, end + 7)[0]))
            at = end + 19
        return Reply(f"RowDescription {columns}")
    if letter == "Z":
        return Reply(f"ReadyForQuery {body.decode()}")
    return Reply(body[:-1].decode() if letter == "C" else NAMES[letter])


def replies(session: Session) -> list[Reply]:
    found: list[Reply] = []
    try:
        while len(found) < 2 or found[-2].text != LAST_TAG:
            letter, body = session.receive()
            if letter not in "NS":
                found.append(decode(letter, body))
    except ConnectionLost as error:
        found.append(Reply(LOST, str(error)))
    return found


def step_of(steps: list[Step], earlier: list[Reply]) -> str:
    """The step that the next reply belongs to."""
    at = 0
    for reply in earlier:
        kind, word = steps[at].text.split()[0], reply.text.split()[0]
        if kind in ("Query", "Sync"):
            at += word == "ReadyForQuery"
        elif word == "ERROR":
            at = steps.index(SYNC, at)
        else:
            at += word not in ("DataRow", "ParameterDescription")
    return steps[min(at, len(steps) - 1)].text


def is_same_error(step: str, ours: list[Reply], theirs: list[Reply]) -> bool:
    """PostgreSQL stores the rows of FETCH and EXECUTE before it sends any. It commits before the last tag of a Query,
    and after that of an Execute message; OrreryDB may do the opposite."""
    early, late = (theirs, ours) if theirs[0].message else (ours, theirs)
    if not early[0].text.startswith("ERROR") or late[0].message:
        return False
    if [one.text for one in late[1:3]] == [early[0].text, "ReadyForQuery I"]:
        return step.startswith("Query" if late is ours else "Execute")
    return late is ours and next(one.text for one in ours if not one.text.startswith("DataRow")) == theirs[0].text


class Pair:
    def __init__(self, run: Run) -> None:
        self.node = servers.make(run, 1)
        self.postgres = servers.PostgresServer(run, name="oracle", settings=["fsync=off"])
        for server in (self.node, self.postgres):
            server.up()
            with server.session(1) as session:
                session.query(SCHEMA)

    def compare(self, sequence: list[Step]) -> Difference | None:
        """The first difference. Each sequence has new sessions, so that it does not depend on earlier ones."""
        steps = with_guards([*sequence, *END])
        with self.node.session(1) as first, self.postgres.session(1) as second:
            for session in (first, second):
                session.query(RESET)
                session.send(b"".join(step.data for step in steps))
            ours, theirs = replies(first), replies(second)
        for at, (one, other) in enumerate(zip(ours, theirs)):
            if one.text != other.text:
                step = step_of(steps, theirs[:at])
                text = "\n".join(each.text for each in sequence)
                return Difference(text, step, one, other, is_same_error(step, ours[at:], theirs[at:]))
        return None

    def shrink(self, steps: list[Step], found: Difference) -> tuple[list[Step], Difference]:
        for size in (16, 8, 4, 3, 2, 1, 3, 2, 1):
            for at in range(len(steps) - size, -1, -1 if size < 4 else -size):
                fewer = steps[:at] + steps[at + size:]
                if not is_synchronized(fewer) or len(fewer) == len(steps):
                    continue
                other = self.compare(fewer)
                if other and other.kind() == found.kind() and not reason_for(other):
                    steps, found = fewer, other
        return steps, found


def is_synchronized(steps: list[Step]) -> bool:
    """Whether Sync precedes each Query that follows messages of the extended protocol."""
    kinds = [step.text.split()[0] for step in steps]
    return all(before in ("Query", "Sync") for before, kind in zip(kinds, kinds[1:]) if kind == "Query")


def reason_for(found: Difference) -> str:
    """Why the difference is known; empty if it is not."""
    if found.is_same_error:
        return "rows or a tag precede the same error"
    for reason, text, ours, theirs in INTENDED + FAULTS:
        if text in found.sequence and re.match(ours, " ".join(found.ours)) and re.match(theirs, " ".join(found.theirs)):
            return reason
    return ""


def report(steps: list[Step], found: Difference) -> str:
    return "\n".join([*(f"    {step.text}" for step in steps), f"  at {found.step}",
                      f"  OrreryDB:   {' '.join(found.ours)}", f"  PostgreSQL: {' '.join(found.theirs)}"])


def test(run: Run) -> None:
    pair = Pair(run)
    count = run.options.rounds or (5000 if LONG else 400)
    ended: Counter[str] = Counter()
    sequences = [("a fixed sequence", steps) for steps in RARE]
    sequences += [(f"--first {seed} --rounds 1", random_sequence(random.Random(seed)))
                  for seed in range(run.options.first, run.options.first + count)]
    for origin, steps in sequences:
        found = pair.compare(steps)
        if found and not reason_for(found):
            if LOST not in (found.ours.text, found.theirs.text):
                steps, found = pair.shrink(steps, found)
            raise Failure(f"the replies differ ({origin}):\n{report(steps, found)}")
        check(pair.node.alive(1) and "internal error" not in pair.node.log(1), f"the node has failed ({origin})")
        if found:
            ended[reason_for(found)] += 1
    for reason, times in ended.most_common():
        run.say(f"{times} of {len(sequences)} comparisons ended early: {reason}")
    check(ended.total() <= max(10, count // 8), "too many comparisons ended early")
    pair.node.down()
    pair.postgres.down()


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--first", type=int, default=1, help="the seed of the first sequence")


if __name__ == "__main__":
    run_module.main(test, "random_portals", deadline=300, add_options=add_options)
