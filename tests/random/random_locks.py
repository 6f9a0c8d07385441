#!/usr/bin/python3
"""Two or three connections insert, save, upsert, delete and lock parents and children under READ COMMITTED. After each
statement, OrreryDB and PostgreSQL must agree on who waits, who fails and what is returned.

PostgreSQL runs first and determines the schedule. Manual: docs/tests/random_sql.md.
"""

import functools
import random
import select
import sys
import time
from typing import NamedTuple

import client
import known
import options as option
from compare import Answer, answer, values
from findings import Findings

WAITS = "waits"
FILL = """DELETE FROM posts; DELETE FROM users;
    INSERT INTO users VALUES (1, 'm1', 0), (2, 'm2', 0), (3, 'm3', 0); INSERT INTO posts VALUES (1, 1, NULL, 0)"""
ROWS = "SELECT u::text FROM users u UNION ALL SELECT p::text FROM posts p"
STRENGTHS = ("KEY SHARE", "SHARE", "NO KEY UPDATE", "UPDATE")
POLL_SECONDS = 0.003
# pg_locks may show a request that is about to be granted. A schedule that differs is repeated with this much patience.
# Its first difference must still be one that PostgreSQL shows if a waiting statement starts later.
SETTLE_SECONDS = 0.5


class Step(NamedTuple):
    connection: int
    text: str
    outcomes: dict[int, str]  # of this statement and of those that were waiting


def schema(rng: random.Random) -> list[str]:
    rule = rng.choice(("", "", "DEFERRABLE INITIALLY DEFERRED", "ON DELETE CASCADE ON UPDATE CASCADE"))
    return [
        "DROP TABLE IF EXISTS posts, users",
        "CREATE TABLE users (id int PRIMARY KEY, email text UNIQUE, n int)",
        f"CREATE TABLE posts (id int PRIMARY KEY, author int REFERENCES users {rule}, "
        f"editor text REFERENCES users (email) {rule}, n int)",
        *rng.choice(([], ["CREATE INDEX ON posts (author)"])),
    ]


def statement(rng: random.Random, fresh: int) -> str:
    """`fresh` is a key that no other statement of the schedule uses."""
    user = rng.choice((1, 1, 2, 2, 2, 3, 4))
    where = rng.choice((f"id = {user}", f"id = {user}", f"email = 'm{user}'", f"id + 0 = {user}"))
    insert = "INSERT INTO users " + rng.choice(("VALUES ({})", "SELECT {}")).format(f"{user}, 'm{user}', 0")
    target = rng.choice(("(id)", "(email)"))
    policy = rng.choice(("", "", " NOWAIT", " SKIP LOCKED"))
    weighted = {
        f"INSERT INTO posts VALUES ({fresh}, {user}, NULL, 0)": 5,
        f"INSERT INTO posts VALUES ({fresh}, NULL, 'm{user}', 0)": 2,
        f"UPDATE posts SET id = 1, author = {user}, n = n + 1 WHERE id = 1": 2,
        "DELETE FROM posts WHERE id = 1": 1,
        insert: 1,
        f"UPDATE users SET n = n + 1 WHERE {where} RETURNING n": 2,
        f"UPDATE users SET id = {user}, email = 'm{user}', n = n + 1 WHERE {where}": 2,
        f"UPDATE users SET email = 'm{user}', n = {fresh} WHERE {where}": 2,
        f"UPDATE users SET email = 'm{fresh}' WHERE {where}": 1,
        f"UPDATE users SET id = {fresh} WHERE {where}": 1,
        f"{insert} ON CONFLICT {target} DO UPDATE SET n = users.n + 1 RETURNING n": 3,
        f"{insert} ON CONFLICT {target} DO UPDATE SET n = 9 WHERE false": 1,
        f"{insert} ON CONFLICT {rng.choice(('', target))} DO NOTHING": 3,
        f"DELETE FROM users WHERE {where}": 2,
        f"SELECT id, email FROM users WHERE {where} FOR {rng.choice(STRENGTHS)}{policy}": 5,
        "COMMIT AND CHAIN": 4,
        "ROLLBACK AND CHAIN": 1,
        "COMMIT": 3,  # single statements take other paths
    }
    return rng.choices(list(weighted), list(weighted.values()))[0]


def outcome(found: Answer) -> str:
    return found.end or found.error.get("C") or " ".join([found.tag, *sorted(str(values(row)) for row in found.rows)])


class Server:
    """Three connections that run a schedule, and one that watches them."""

    def __init__(self, url: str, seconds: float) -> None:
        self.seconds = seconds
        self.connections = [client.connect(url, 4 * seconds) for _ in range(4)]
        self.pids = [values(self.run(i, "SELECT pg_backend_pid()").rows[0])[0] for i in range(3)]
        self.running: dict[int, client.Talk] = {}

    def run(self, connection: int, text: str) -> Answer:
        return answer(client.converse([self.connections[connection]], [client.query(text)], 4 * self.seconds)[0][0])

    def begin(self) -> None:
        filled = self.run(-1, FILL)
        if filled.error or filled.end:
            raise RuntimeError(filled.text())
        for i in range(3):
            self.run(i, "BEGIN")

    def send(self, connection: int, text: str) -> None:
        self.running[connection] = client.Talk(self.connections[connection], [client.query(text)], b"")

    def result(self, connection: int, waiting: str = "", patience: float = 0) -> str:
        """The outcome, or WAITS once the query `waiting` returns a row for the connection's process ID."""
        talk, begin = self.running[connection], time.monotonic()
        while (elapsed := time.monotonic() - begin) < self.seconds:
            talk.connection.flush()
            select.select([talk.connection.socket], [], [], POLL_SECONDS)
            talk.read()
            if talk.done:
                return outcome(answer(self.running.pop(connection).replies[0]))
            if waiting and elapsed >= patience and self.run(-1, waiting.format(self.pids[connection])).rows:
                return WAITS
        return "waits, but not in pg_locks" if waiting else WAITS

    def end(self) -> str:
        """Rolls everything back and returns the committed rows."""
        unfinished = {0, 1, 2}
        while unfinished:
            for i in unfinished - self.running.keys():
                self.run(i, "ROLLBACK")
                unfinished.remove(i)
            for i in list(self.running):
                self.result(i, "SELECT {}")
        return outcome(self.run(-1, ROWS))


def lead(postgres: Server, rng: random.Random) -> tuple[list[Step], str]:
    """Ends when two connections wait: they are in a deadlock, or would race when they are released."""
    count, steps = rng.choice((2, 3)), list[Step]()
    postgres.begin()
    failed: set[int] = set()
    for fresh in range(10, 10 + rng.randint(5, 12)):
        connection = rng.choice([i for i in range(count) if i not in postgres.running])
        text = "ROLLBACK; BEGIN" if connection in failed else statement(rng, fresh)
        failed.discard(connection)
        postgres.send(connection, text)
        outcomes = {}
        for i in reversed(list(postgres.running)):
            outcomes[i] = postgres.result(i, "SELECT unnest(pg_blocking_pids({}))")
        cycle = "SELECT FROM unnest(pg_blocking_pids({0})) p WHERE {0} = ANY (pg_blocking_pids(p))"
        if "40P01" in outcomes.values() or postgres.run(-1, cycle.format(postgres.pids[connection])).rows:
            postgres.end()
            return steps, ""
        failed |= {i for i, found in outcomes.items() if found[0].isdigit()}
        steps.append(Step(connection, text, outcomes))
        if len(postgres.running) > 1:
            break
    undecided = bool(postgres.running)  # a COMMIT may be waiting
    rows = postgres.end()
    return steps, "" if undecided else rows


def follow(ours: Server, steps: list[Step], rows: str, patience: float, late: int = -1) -> dict[str, str]:
    """The first difference, with the fields of known_differences.txt; empty if there is none. The statement of the step
    `late` is sent only when it no longer has to wait."""
    ours.begin()
    lines = []

    def difference(found: str, wanted: str) -> dict[str, str]:
        look = f"{found.split(' [')[0]} / {wanted.split(' [')[0]}"
        return {"kind": "locks", "look": look, "statement": "\n".join(lines), "ours": found, "theirs": wanted}

    unsent = {}
    for number, step in enumerate(steps):
        if number == late:
            unsent[step.connection] = step.text
        else:
            ours.send(step.connection, step.text)
        for i, wanted in step.outcomes.items():
            lines.append(f"{i}: {step.text if i == step.connection else '(continues)'};  -- {wanted}")
            if i in unsent:
                if wanted == WAITS:
                    continue
                ours.send(i, unsent.pop(i))
            waiting = "SELECT FROM pg_locks WHERE NOT granted AND pid = {}" if wanted == WAITS else ""
            found = ours.result(i, waiting, patience)
            if found != wanted:
                ours.end()
                return difference(found, wanted)
    found = ours.end()
    return difference(found, rows) if rows and found != rows else {}


def is_late_start(postgres: Server, steps: list[Step], rows: str, met: dict[str, str]) -> bool:
    waiters = [number for number, step in enumerate(steps) if step.outcomes[step.connection] == WAITS]
    return any(follow(postgres, steps, rows, 0, late) == met for late in waiters)


def holds(postgres: Server, steps: list[Step], rows: str, met: dict[str, str], condition: str) -> bool:
    return condition == known.LATE and is_late_start(postgres, steps, rows, met)


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=20).parse_args()
    with option.servers(chosen, "random_locks") as pair:
        findings = Findings(pair, chosen)
        ours, postgres = (Server(url, chosen.timeout) for url in pair.urls)
        begin = time.monotonic()
        for seed in chosen.seeds:
            rng = random.Random(seed)
            tables = schema(rng)
            pair.run(tables)
            for _ in range(chosen.statements):
                steps, rows = lead(postgres, rng)
                pair.statements += len(steps)
                met = follow(ours, steps, rows, 0)
                if met and not findings.known.find(met):
                    again = follow(ours, steps, rows, SETTLE_SECONDS)
                    if again or is_late_start(postgres, steps, rows, met):
                        met = again
                if met and (entry := findings.known.find(met, functools.partial(holds, postgres, steps, rows, met))):
                    entry.met += 1
                elif met:
                    findings.looks[met["look"]] += 1
                    text = "\n".join([*tables[2:], met["statement"], f"-- OrreryDB: {met['ours']}\n"])
                    findings.write("locks", met["look"], seed, text)
            findings.seeds += 1
            if chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        return findings.finish(time.monotonic() - begin)


if __name__ == "__main__":
    sys.exit(main())
