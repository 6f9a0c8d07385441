"""Two servers that get the same statements: the one under test, and PostgreSQL as the one that knows."""

import re
from typing import Any, Callable, NamedTuple, Optional, Sequence

import client
from compare import Answer, answer, values
from splits import Splits


class Statement(NamedTuple):
    text: str
    ordered: bool = False  # the rows have one order only
    rows_of: str = ""  # the query that has made them before: a view's, a new table's

    @property
    def whole(self) -> str:
        """All that the rows come from."""
        return f"{self.text} {self.rows_of}" if self.rows_of else self.text


EXPLAINABLE = re.compile(r"\(*(SELECT|WITH|VALUES|TABLE|INSERT|UPDATE|DELETE|MERGE)\b")
# Leaves nothing of what earlier statements did to the session, or of a block that was given up in the middle.
CLEAN = [
    "ROLLBACK",
    "RESET ROLE",
    "RESET ALL",
    "CLOSE ALL",
    "DEALLOCATE ALL",
    "DROP VIEW IF EXISTS w",
    "DROP MATERIALIZED VIEW IF EXISTS w",
    "DROP TABLE IF EXISTS d, e, made, w, family, members, friends CASCADE",
    "DROP TYPE IF EXISTS mood, pair CASCADE",
    "DROP DOMAIN IF EXISTS small CASCADE",
    "DROP SCHEMA IF EXISTS one, two, three CASCADE",
]


class Pair:
    """`restart` brings the server under test back after a crash; without it the pair is `over` then."""

    def __init__(
        self, ours: str, theirs: str, restart: Optional[Callable[[], None]] = None, seconds: float = 5.0
    ) -> None:
        self.urls, self._restart, self.seconds = (ours, theirs), restart, seconds
        self.connections: list[client.Connection] = []
        self.statements = self.crashes = 0
        self.over = False
        self.splits: Optional[Splits] = None
        self.cluster: Any = None  # the harness's, if the server under test was started for this run
        self.connect()

    def connect(self) -> None:
        for connection in self.connections:
            connection.close()
        self.connections = [client.connect(url, self.seconds) for url in self.urls]

    def recover(self) -> None:
        """After a lost or hanging connection."""
        for connection in self.connections:
            connection.close()
        self.connections = []
        try:
            self.connections = [client.connect(url, self.seconds, 1.5) for url in self.urls]
        except client.Lost:
            self.crashes += 1
            if self._restart:
                self._restart()
                self.connect()
            self.over = not self._restart

    def run(self, statements: Sequence[str]) -> list[tuple[Answer, Answer]]:
        """Ends early, with the answer that says so, where a server died or hangs; the connections are new then."""
        if self.over:
            return []
        self.statements += len(statements)
        ours, theirs = client.converse(self.connections, [client.query(s) for s in statements], 3 * self.seconds)
        pairs = [(answer(a), answer(b)) for a, b in zip(ours, theirs)]
        if any(one.end for both in pairs for one in both) or len(pairs) < len(statements):
            self.recover()
        return pairs

    def clean(self, tables: Sequence[str]) -> None:
        """Drops the tables, and whatever earlier statements left in the session."""
        self.run([*CLEAN, *(f"DROP TABLE IF EXISTS {name} CASCADE" for name in tables)])

    def run_each(self, statements: Sequence[str]) -> list[tuple[Answer, Answer]]:
        """As run, but each waits for the one before: only this tells which statement a server died of."""
        found: list[tuple[Answer, Answer]] = []
        for statement in statements:
            found += self.run([statement])
            if not found or any(one.end for one in found[-1]):
                break
        return found

    def explain(self, statements: Sequence[str]) -> str:
        """Explains the statements on the server under test, with and without ANALYZE, and rolls them back. Plans are
        not comparable, so this returns only a crash or an internal error, with its statement."""
        for statement in filter(EXPLAINABLE.match, statements):
            texts = [f"EXPLAIN {statement}", f"EXPLAIN (VERBOSE, FORMAT JSON) {statement}", "BEGIN",
                     f"EXPLAIN ANALYZE {statement}", "ROLLBACK"]
            (replies,) = client.converse(self.connections[:1], [client.query(s) for s in texts], 3 * self.seconds)
            for text, found in zip(texts, map(answer, replies)):
                if found.end or found.error.get("C") == "XX000":
                    self.recover()
                    return f"{text};\n-- {found.text()}\n"
        return ""

    def ask(self, statement: str) -> list[list[str]]:
        """The rows that PostgreSQL alone has for it."""
        ((reply,),) = client.converse(self.connections[1:], [client.query(statement)])
        found = answer(reply)
        if found.error:
            raise ValueError(found.text())
        return [[v or "" for v in values(row)] for row in found.rows]
