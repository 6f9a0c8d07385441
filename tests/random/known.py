"""Differences that are known, with their reason: known_differences.txt.

An entry is a block of lines `name: value`. `why` is for people. The others are regular expressions which all have to
match: `kind` and `look` as reports name them, whole; `statement`, `ours` and `theirs` (answers as reports show them)
anywhere. For conversations the kind is `protocol`, and the answers are the first messages that differ. No entry
excuses a crash, a hang or an internal error.

Where texts cannot distinguish a difference from a fault, `only if` names one of CONDITIONS, which the test checks by
the rows, or by further statements on PostgreSQL.

Where one of PostgreSQL's optimisations is at fault, `equivalent` is "PATTERN => REPLACEMENT", which prevents that
optimisation without changing the meaning. Such an entry holds only if the case is replayed in that form, and both
servers then return what OrreryDB has returned before.

An entry that users can meet also has an example, which tools/write_differences.py copies to docs/guide/differences.md
and examples.py runs. `guide` states the difference. `example` has statements separated by "; ", of which those that
start with "[2] " run in a second session. `orrerydb` and `postgresql` are the results of the last statement.
"""

import pathlib
import re
from typing import Callable, Optional

SERIAL = "the results are those of a serial order"
LATE = "the results are those of a later start"
NOT_SCANNED = "the plan does not scan the table"
SUBQUERY_REMOVED = "the plan omits a subquery on the table"
CONFLICT = "the other session has changed rows, and the failed one has left no trace"
DEPENDENT = "the failed session depends on the other's change, and has left no trace"
DEADLOCK = "PostgreSQL has a deadlock too, and the failed session has left no trace"
NULL_CONSTANT = "the rows differ only by nulls in the first column"
UNUSED_NUMBERS = "a statement on several rows has failed, and only the last value differs"
FINAL_ROWS = "the final rows are those of a serial order of what has not failed"
SEEN_VERSIONS = "each row is that of an earlier or a later start, and nothing else differs"
RETRY = "a retry after the other session fails alike, and the failed session has left no trace"
EARLY_17 = "PostgreSQL is 17.10 or an earlier release of 17"
TRAILING_ZEROS = "the rows differ only by trailing zeros of fractions"
CONDITIONS = (SERIAL, LATE, CONFLICT, DEPENDENT, DEADLOCK, FINAL_ROWS, SEEN_VERSIONS, NOT_SCANNED, SUBQUERY_REMOVED,
              NULL_CONSTANT, UNUSED_NUMBERS, EARLY_17, TRAILING_ZEROS, RETRY)

_NEVER_KNOWN = ("crash", "hang", "internal error")
_NAMES = ("kind", "look", "statement", "ours", "theirs")
_EXAMPLE_NAMES = ("guide", "example", "orrerydb", "postgresql")


class Entry:
    def __init__(self, line: int, values: dict[str, str]) -> None:
        self.line, self.why, self.met = line, values.get("why", ""), 0
        self.example = {name: values[name] for name in _EXAMPLE_NAMES if name in values}
        if self.example and len(self.example) != len(_EXAMPLE_NAMES):
            raise ValueError(f"line {line}: an example needs all of {', '.join(_EXAMPLE_NAMES)}")
        self._condition = values.get("only if", "")
        if self._condition not in ("", *CONDITIONS):
            raise ValueError(f"line {line}: the conditions are: {'; '.join(CONDITIONS)}")
        if values.get("kind") == "rivals" and not self._condition:
            raise ValueError(f"line {line}: without a condition, the entry would excuse the rest of the schedule too")
        self.equivalent = values["equivalent"].split(" => ") if "equivalent" in values else []
        if len(self.equivalent) not in (0, 2):
            raise ValueError(f"line {line}: equivalent is PATTERN => REPLACEMENT")
        others = ("why", "only if", "equivalent", *_EXAMPLE_NAMES)
        self._patterns = {name: re.compile(value, re.S) for name, value in values.items() if name not in others}
        if not self.why or not self._patterns or set(self._patterns) - set(_NAMES):
            raise ValueError(f"line {line}: an entry has why and some of {', '.join(_NAMES)}")

    def matches(self, texts: dict[str, str], holds: Callable[[str], bool] = lambda _: False) -> bool:
        if texts["kind"] in _NEVER_KNOWN:
            return False
        for name, pattern in self._patterns.items():
            if not (pattern.fullmatch if name in ("kind", "look") else pattern.search)(texts[name]):
                return False
        return not self._condition or holds(self._condition)


class Known:
    def __init__(self, path: Optional[pathlib.Path]) -> None:
        self.entries: list[Entry] = []
        text = path.read_text(encoding="utf-8") if path else ""
        values: dict[str, str] = {}
        for number, line in enumerate([*text.split("\n"), ""], 1):
            if line.startswith("#"):
                continue
            if line.strip():
                name, _, value = line.partition(": ")
                values[name] = value
            elif values:
                self.entries.append(Entry(number - len(values), values))
                values = {}

    def find(self, texts: dict[str, str], holds: Callable[[str], bool] = lambda _: False) -> Optional[Entry]:
        """`texts` has all that an entry may ask for, and `holds` checks a condition."""
        return next((entry for entry in self.entries if not entry.equivalent and entry.matches(texts, holds)), None)

    def to_replay(self, texts: dict[str, str]) -> list[Entry]:
        """The entries that hold if a replay in their equivalent form has no difference."""
        return [entry for entry in self.entries if entry.equivalent and entry.matches(texts)]
