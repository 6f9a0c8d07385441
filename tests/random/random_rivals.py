#!/usr/bin/python3
"""Two sessions that want the same keys, unique or foreign ones, on two servers: outcomes and rows are compared.

Session a changes rows in a block, b does so while that is open, then a commits or rolls back. At the end every index
has to be what its table says. Manual: docs/tests/random_sql.md.
"""

import functools
import random
import re
import sys
import time
from typing import Callable, Iterator, NamedTuple, Optional, Sequence

import client
import known
import options as option
from compare import Answer, answer, values
from findings import Findings
from grammar import families, key_changes
from pair import Pair

SCHEMA = [
    "DROP TABLE IF EXISTS rivals",
    "CREATE TABLE rivals (id int PRIMARY KEY, u int UNIQUE, e text, p int, n int)",
    "CREATE UNIQUE INDEX rivals_lower_idx ON rivals (lower(e)) INCLUDE (n)",
    "CREATE UNIQUE INDEX rivals_p_idx ON rivals (p) WHERE n > 0",
    "CREATE INDEX rivals_n_idx ON rivals (n, e)",
]
FILL = [
    "DELETE FROM rivals",
    "INSERT INTO rivals VALUES (1, 1, 'a', 1, 1), (2, 2, 'b', 2, 1), (3, 3, 'c', 3, 0), (4, NULL, NULL, NULL, NULL)",
]
ROWS = ("SELECT * FROM rivals ORDER BY id",)
AUDIT = "SELECT relation, index, key, fault FROM orrery.index_faults"
WATCH_SECONDS = 1  # after which a statement is taken to wait, although pg_locks does not show it
# pg_locks also shows a statement that is still reading its snapshot. If the other session commits then, the statement
# rightly behaves as if it had begun later. So a schedule that differs is played again with this much time.
# Its first results must still be those that PostgreSQL has for one of the two starting times.
SETTLE_SECONDS = 1.5
TIMEOUTS = ("57014", "hangs")
DUPLICATE = re.compile(r'23505 .* "(?P<table>[a-z]+)_\w+" Key \((?P<columns>.*)\)=\((?P<values>.*)\) already')
CHANGE = re.compile(r"(INSERT 0|UPDATE|DELETE|MERGE) [1-9]|23503 update or delete")  # which is found after the writes
ROW = re.compile(r"[(\[].*?[)\]]")
LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")


class Game(NamedTuple):
    """What the sessions meet at."""

    schema: Sequence[str]
    fill: Sequence[str]
    rows: Sequence[str]
    change: Callable[[random.Random], str]
    look: str  # that b begins with: it fixes the snapshot
    tables: Sequence[str]
    levels: Sequence[str] = LEVELS
    orphans: str = ""  # a query that must never return a row, whatever PostgreSQL does


class Step(NamedTuple):
    session: str
    text: str
    waits: bool = False  # perhaps, for what the other session has done


def _text(rng: random.Random) -> str:
    return rng.choice(("'a'", "'A'", "'b'", "'c'", "'d'", "'D'", "NULL"))


def _number(rng: random.Random) -> str:
    return rng.choice(("1", "2", "3", "5", "6", "NULL"))


def _change(rng: random.Random) -> str:
    row = rng.choice((1, 1, 2, 3, 4, 5))
    kind = rng.randrange(10)
    if kind < 4:
        text = (
            f"INSERT INTO rivals VALUES ({rng.choice((1, 5, 6, 7))}, {_number(rng)}, {_text(rng)}, {_number(rng)},"
            f" {rng.randrange(2)})"
        )
        target = rng.choice(("", "", "", " (id)", " (u)", " (lower(e))", " (p) WHERE n > 0"))
        if rng.randrange(2):
            return text
        if not target or rng.randrange(2):
            return f"{text} ON CONFLICT{target} DO NOTHING"
        change = rng.choice(("n = rivals.n + 10", "u = excluded.u", "e = excluded.e || 'x'"))
        return f"{text} ON CONFLICT{target} DO UPDATE SET {change}"
    if kind < 6:
        return f"DELETE FROM rivals WHERE {rng.choice(('id', 'u'))} = {row}"
    column, value = rng.choice((("u", _number(rng)), ("e", _text(rng)), ("p", _number(rng)), ("n", "n + 1"),
                                ("n", "0")))
    if kind == 9:
        column, value = "id", str(rng.choice((1, 5, 6)))
    return f"UPDATE rivals SET {column} = {value} WHERE {rng.choice(('id', 'id', 'u'))} = {row}"


def key_change_game(rng: random.Random) -> Game:
    """Mostly under READ COMMITTED: at the other levels a waiter does not follow a row, it fails."""
    tables = ", ".join(key_changes.NAMES)
    schema = [f"DROP TABLE IF EXISTS {tables} CASCADE", *key_changes.schema(rng)]
    fill = [f"TRUNCATE {tables}", *key_changes.FILL]
    levels = (*LEVELS, *["READ COMMITTED"] * 7)
    look = "SELECT count(*) FROM stops"
    rows, orphans = key_changes.ROWS, key_changes.ORPHANS
    return Game(schema, fill, rows, key_changes.change, look, key_changes.NAMES, levels, orphans)


def _large_change(rng: random.Random) -> str:
    row = rng.randint(1, 2)
    where = rng.choice((f" WHERE id = {row}", f" WHERE n = {row}", ""))
    value = rng.choice(("'short'", "repeat('y', 40000)", "body || repeat('z', 40000)", "body || 'z'"))
    return rng.choice((
        *[f"UPDATE papers SET body = {value}{where}"] * 4,
        f"UPDATE papers SET id = id + 10{where}",
        f"DELETE FROM papers WHERE n = {row} RETURNING md5(body)",
        f"SELECT id, md5(body) FROM papers{where} FOR UPDATE",
        f"INSERT INTO papers VALUES ({row}, {row}, 'new') ON CONFLICT (id) DO UPDATE SET body = papers.body || 'c'"))


def large_value_game() -> Game:
    """The values grow and shrink across the size above which they are stored apart from their rows."""
    schema = ["DROP TABLE IF EXISTS papers", "CREATE TABLE papers (id int PRIMARY KEY, n int, body text)"]
    fill = ["DELETE FROM papers", "INSERT INTO papers VALUES (1, 1, 'short'), (2, 2, repeat('x', 40000))"]
    rows = ("SELECT id, n, md5(body) FROM papers ORDER BY id",)
    levels = ("REPEATABLE READ", *["READ COMMITTED"] * 4)
    return Game(schema, fill, rows, _large_change, "SELECT count(*) FROM papers", ("papers",), levels)


def game(rng: random.Random) -> Game:
    kind = rng.random()
    if kind < 0.15:
        return large_value_game()
    if kind < 0.35:
        return Game(SCHEMA, FILL, ROWS, _change, "SELECT count(*) FROM rivals", ("rivals",))
    if kind < 0.7:
        return key_change_game(rng)
    clean = f"DROP TABLE IF EXISTS {', '.join(families.NAMES)} CASCADE"
    empty = f"TRUNCATE {', '.join(families.NAMES)}"
    fill = [empty, *families.FILL]
    look = "SELECT count(*) FROM members"
    return Game([clean, *families.schema(rng)], fill, families.ROWS, families.change, look, families.NAMES,
                orphans=families.ORPHANS)


def schedule(rng: random.Random, played: Game) -> list[Step]:
    level = rng.choice(played.levels)
    begin = f"BEGIN ISOLATION LEVEL {level}"
    steps = [Step("a", begin)]
    b_in_block = rng.randrange(3) > 0
    if b_in_block:
        steps += [Step("b", begin), Step("b", played.look)]
    for _ in range(rng.randint(1, 3)):
        if rng.randrange(4) == 0:
            steps += [Step("a", "SAVEPOINT s"), Step("a", played.change(rng)), Step("a", "ROLLBACK TO s")]
        steps.append(Step("a", played.change(rng)))
    steps.append(Step("b", played.change(rng), waits=True))
    steps.append(Step("a", rng.choice(("COMMIT", "COMMIT", "ROLLBACK"))))
    if b_in_block:
        steps += [Step("b", played.change(rng)), Step("b", "COMMIT")]
    return steps


class Sessions:
    """Of one server: a and b."""

    def __init__(self, url: str, seconds: float) -> None:
        self.url, self.seconds = url, seconds
        self.named = {name: client.connect(url, seconds) for name in "ab"}
        self.watcher = client.connect(url, seconds)

    def run(self, name: str, text: str) -> Answer:
        return answer(client.converse([self.named[name]], [client.query(text)], self.seconds)[0][0])

    def watch(self, since: float, settle: float) -> bool:
        """Whether a session waits for a lock, and has had `settle` seconds to read before that."""
        text = "SELECT mode FROM pg_locks WHERE NOT granted"
        found = answer(client.converse([self.watcher], [client.query(text)], self.seconds)[0][0])
        return time.monotonic() - since >= (settle if found.rows else settle + WATCH_SECONDS)

    def play(self, played: Game, steps: list[Step], filled: Callable[[], None], settle: float = 0) -> list[str]:
        """One outcome a step, in the order of the steps; then the rows. `filled`: called when the tables are."""
        for name, connection in self.named.items():
            if connection.socket.fileno() < 0:  # a hang ended it
                self.named[name] = client.connect(self.url, self.seconds)
        for name in self.named:
            self.run(name, "ROLLBACK")
        for text in played.fill:
            self.run("a", text)
        filled()
        outcomes: list[str] = []
        open_talk, open_at = None, 0
        for step in steps:
            if open_talk is not None and step.session == "b":
                self._finish(open_talk)
                outcomes[open_at] = outcome(answer(open_talk.replies[0]))
                open_talk = None
            if self.named[step.session].socket.fileno() < 0:
                outcomes.append("closed")
                continue
            if not step.waits:
                outcomes.append(outcome(self.run(step.session, step.text)))
                continue
            open_talk, open_at = client.Talk(self.named["b"], [client.query(step.text)], b""), len(outcomes)
            outcomes.append("")
            self._advance(open_talk, functools.partial(self.watch, time.monotonic(), settle))
        if open_talk is not None:
            self._finish(open_talk)
            outcomes[open_at] = outcome(answer(open_talk.replies[0]))
        if any(connection.socket.fileno() < 0 for connection in self.named.values()):
            return outcomes
        return outcomes + [str(values(row)) for text in played.rows for row in self.run("a", text).rows]

    def replay(self, played: Game, steps: list[Step]) -> list[str]:
        return self.play(played, steps, lambda: None, SETTLE_SECONDS)

    def _finish(self, talk: client.Talk) -> None:
        self._advance(talk, lambda: False)

    def _advance(self, talk: client.Talk, enough: Callable[[], bool]) -> None:
        while not talk.done:
            talk.connection.flush()
            talk.read()
            if time.monotonic() - talk.since > self.seconds:
                talk.give_up("hangs")
            if not talk.done and enough():
                return


def outcome(found: Answer) -> str:
    if found.end:
        return found.end
    if found.error:
        return " ".join(found.error.get(letter, "") for letter in "CMD")
    return " ".join([found.tag, *sorted(str(values(row)) for row in found.rows)])


def split(pair: Pair, played: Game, rng: random.Random) -> None:
    """TRUNCATE has moved the tables, so each game has its own."""
    if pair.splits:
        pair.splits.make(pair.connections[0], played.tables, rng)


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=50).parse_args()
    with option.servers(chosen, "random_rivals") as pair:
        findings = Findings(pair, chosen)
        begin = time.monotonic()
        for seed in chosen.seeds:
            rng = random.Random(seed)
            played = game(rng)
            pair.run(played.schema)
            servers = [Sessions(url, chosen.timeout) for url in pair.urls]
            for _ in range(chosen.statements):
                steps = schedule(rng, played)
                ours = servers[0].play(played, steps, lambda: split(pair, played, rng))
                theirs = servers[1].play(played, steps, lambda: None)
                pair.statements += len(steps)
                if played.orphans:
                    check_orphans(findings, seed, steps, pair.run([played.orphans])[0][0])
                judge = Judge(findings.known, steps, *(functools.partial(one.replay, played) for one in servers))
                if verdict := judge.verdict(ours, theirs):
                    report(findings, seed, steps, verdict)
            for row in answer(client.converse(pair.connections[:1], [client.query(AUDIT)])[0][0]).rows:
                findings.write("index", "index fault", seed, str(values(row)) + "\n")
            findings.seeds += 1
            if chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        return findings.finish(time.monotonic() - begin)


def check_orphans(findings: Findings, seed: int, steps: list[Step], found: Answer) -> None:
    if found.rows:
        findings.looks["orphans"] += 1
        lines = [f"{step.session}: {step.text};" for step in steps]
        findings.write("rivals", "orphans", seed, "\n".join([*lines, found.text()]) + "\n")


def _alike(ours: str, theirs: str) -> bool:
    """Details of a conflict of transactions are each server's own; so is the order of rows, of which the first that
    breaks a constraint is reported."""
    return ours == theirs or ours[:5] == theirs[:5] in ("40001", "40P01", "23502", "23503")


def _all_alike(ours: list[str], theirs: list[str]) -> bool:
    return len(ours) == len(theirs) and all(map(_alike, ours, theirs))


def unknown_difference(listed: known.Known, steps: list[Step], ours: list[str], theirs: list[str],
                       holds: Callable[[str], bool] = lambda _: False) -> str:
    """The look of the first difference; empty if there is none, or if it is a known one."""
    at = next((k for k, (a, b) in enumerate(zip(ours, theirs)) if not _alike(a, b)), -1)
    if at < 0 and len(ours) == len(theirs):
        return ""
    at = at if at >= 0 else min(len(ours), len(theirs))
    if any(ours[k][:5] in TIMEOUTS and theirs[k][:5] in TIMEOUTS for k in range(min(at + 1, len(steps)))):
        return ""  # both servers wait for a step that comes later
    left, right = ((one[at:at + 1] or [""])[0] for one in (ours, theirs))
    level = steps[0].text.removeprefix("BEGIN ISOLATION LEVEL ")
    look = f"{level}: {left.split(' ')[0]} / {right.split(' ')[0]}" if at < len(steps) else f"{level}: rows"
    met = {"kind": "rivals", "look": look, "statement": "; ".join(s.text for s in steps), "ours": left, "theirs": right}
    entry = listed.find(met, holds)
    if entry:
        entry.met += 1
    return "" if entry else look


class Verdict(NamedTuple):
    look: str
    ours: list[str]
    theirs: list[str]


class Judge(NamedTuple):
    """Judges the results of one schedule, with functions that play further schedules on each server."""

    listed: known.Known
    steps: list[Step]
    play_ours: Callable[[list[Step]], list[str]]
    play_theirs: Callable[[list[Step]], list[str]]

    def verdict(self, ours: list[str], theirs: list[str]) -> Optional[Verdict]:
        if not self._difference(ours, theirs):
            return None
        again, theirs = self.play_ours(self.steps), self.play_theirs(self.steps)
        if look := self._difference(again, theirs):
            return Verdict(look, again, theirs)
        look = self._difference(ours, theirs)
        if look and not self._holds(ours, theirs, known.LATE):
            return Verdict(f"{look} (not in a replay)", ours, theirs)
        return None

    def _difference(self, ours: list[str], theirs: list[str]) -> str:
        return unknown_difference(self.listed, self.steps, ours, theirs, functools.partial(self._holds, ours, theirs))

    def _holds(self, ours: list[str], theirs: list[str], condition: str) -> bool:
        order = list(range(len(self.steps)))
        if any(text.startswith("XX") for text in ours):
            return False
        if condition == known.FINAL_ROWS:
            return self._has_serial_rows(ours)
        if condition in (known.LATE, known.SEEN_VERSIONS):
            waiter = next(k for k in order if self.steps[k].waits)
            order[waiter:waiter + 2] = waiter + 1, waiter
            late = self._theirs_in(order)
            if condition == known.LATE:
                return not unknown_difference(self.listed, self.steps, ours, late,
                                              lambda inner: inner == known.FINAL_ROWS and self._has_serial_rows(ours))
            return (all(row in theirs[waiter] or row in late[waiter] for row in ROW.findall(ours[waiter]))
                    and _all_alike([*ours[:waiter], theirs[waiter], *ours[waiter + 1:]], theirs))
        if condition == known.RETRY:
            failed = next(k for k in order if not _alike(ours[k], theirs[k]))
            return self._retry_fails_alike(ours[failed], failed) and self._may_refuse(ours, failed)
        if condition == known.DEADLOCK and not any(text.startswith("40P01") for text in theirs):
            return False
        states = ("40001",) if condition == known.SERIAL else ("40001", "40P01", "57014")
        refused = [k for k, text in zip(order, ours) if text.startswith(states)]
        if refused:
            return self._may_refuse(ours, refused[0]) and (condition != known.DEPENDENT or self._depends(refused[0]))
        return condition == known.SERIAL and any(_all_alike(ours, serial) for serial in self._serially(order))

    def _retry_fails_alike(self, error: str, failed: int) -> bool:
        """A row may violate several unique keys. Any of them may be named, if PostgreSQL's table has it too."""
        order = sorted(range(len(self.steps)), key=lambda k: self.steps[k].session == self.steps[failed].session)
        retried = self._theirs_in(order)[failed]
        key = DUPLICATE.match(error)
        if _alike(error, retried) or not key or not retried.startswith("23505"):
            return _alike(error, retried)
        steps = list(self.steps)
        steps[failed] = steps[failed]._replace(
            text=f"SELECT 1 FROM {key['table']} WHERE concat_ws(', ', {key['columns']}) = '{key['values']}'")
        return self._replace(steps=steps)._theirs_in(order)[failed].startswith("SELECT 1")

    def _has_serial_rows(self, ours: list[str]) -> bool:
        """An error undoes its whole transaction, unless a rollback to a savepoint follows."""
        failed: set[str] = set()
        for step, found in zip(self.steps, ours):
            if found[:1].isdigit():
                failed.add(step.session)
            elif step.text == "ROLLBACK TO s":
                failed.discard(step.session)
        chosen = [k for k, step in enumerate(self.steps) if step.session not in failed]
        return any(serial[len(chosen):] == ours[len(self.steps):] for serial in self._serially(chosen))

    def _serially(self, chosen: list[int]) -> Iterator[list[str]]:
        return (self._theirs_in(sorted(chosen, key=lambda k: self.steps[k].session == last)) for last in "ba")

    def _may_refuse(self, ours: list[str], refused: int) -> bool:
        """A step may be refused only after the other session's change, which then runs as if it were alone."""
        others = [k for k, step in enumerate(self.steps) if step.session != self.steps[refused].session]
        has_changed = any(CHANGE.match(ours[k]) for k in others if k < refused)
        return has_changed and _all_alike([ours[k] for k in others] + ours[len(self.steps):], self._theirs_in(others))

    def _depends(self, refused: int) -> bool:
        """Whether the results up to the refused step depend on which session runs first."""
        session = self.steps[refused].session
        first, second = self._serially([k for k, step in enumerate(self.steps)
                                        if k <= refused or step.session != session or step.text == "COMMIT"])
        return first != second

    def _theirs_in(self, order: list[int]) -> list[str]:
        """Plays the steps in another order, in which none waits. Returns the outcomes in the original order."""
        found = self.play_theirs([self.steps[k]._replace(waits=False) for k in order])
        return [text for _, text in sorted(zip(order, found))] + found[len(order):]


def report(findings: Findings, seed: int, steps: list[Step], verdict: Verdict) -> None:
    look, ours, theirs = verdict
    findings.looks[look] += 1
    if findings.looks[look] > findings.chosen.same:
        return
    lines = [
        f"{step.session}: {step.text};  -- {a}" + ("" if a == b else f"   PostgreSQL: {b}")
        for step, a, b in zip(steps, ours, theirs)
    ]
    lines += [f"-- rows: {ours[len(steps):]}", f"-- PostgreSQL: {theirs[len(steps):]}"]
    findings.write("rivals", look, seed, "\n".join(lines) + "\n")


if __name__ == "__main__":
    sys.exit(main())
