"""Collects differences: counts those of one look, makes the first ones small, writes them down."""

import argparse
import json
import re
import sys
from collections import Counter
from dataclasses import dataclass, replace
from typing import Optional, Sequence

import compare
from compare import Answer
from forbidden_tables import plan_explains
from grammar.schema import Table, setup
from known import EARLY_17, Entry, Known
from pair import CLEAN, Pair, Statement
from row_conditions import rows_explain
from shrink import fewer, shrink


@dataclass(frozen=True)
class Case:
    """All it takes to see a difference again."""

    seed: int
    tables: list[Table]
    before: list[str]  # changes of data
    block: tuple[Statement, ...]

    def place(self, statement: Statement) -> int:
        """Its own, where others have the same text."""
        return next(k for k, one in enumerate(self.block) if one is statement)

    def script(self) -> list[str]:
        """Data anew, then the changes, then the block. The tables are there."""
        data = [s for t in self.tables for s in [f"DELETE FROM {t.name}", *t.fill()]]
        return data + self.before + [s.text for s in self.block]


def _texts(kind: str, statement: Statement, ours: Answer, theirs: Answer) -> dict[str, str]:
    """What entries of known differences look at."""
    look = compare.signature(kind, ours, theirs)
    return {"kind": kind, "look": look, "statement": statement.whole, "ours": ours.text(), "theirs": theirs.text()}


class Findings:
    def __init__(self, pair: Pair, chosen: argparse.Namespace) -> None:
        self.pair, self.chosen, self.known = pair, chosen, Known(chosen.known)
        self.seeds = self.made_small = 0
        self.looks: Counter[str] = Counter()
        self.shown: list[dict[str, object]] = []
        self._small: set[str] = set()

    def is_early_17(self) -> bool:
        return 170000 <= int(self.pair.ask("SHOW server_version_num")[0][0]) <= 170010

    def find_known(self, texts: dict[str, str]) -> Optional[Entry]:
        def holds(condition: str) -> bool:
            if condition == EARLY_17:
                return self.is_early_17()
            return plan_explains(condition, texts, self.pair.ask)

        return self.known.find(texts, holds)

    def _explanation(self, kind: str, statement: Statement, ours: Answer, theirs: Answer,
                     failed: Sequence[str] = ()) -> Optional[Entry]:
        texts = _texts(kind, statement, ours, theirs)
        return self.find_known(texts) or self.known.find(texts, lambda one: rows_explain(one, ours, theirs, failed))

    def is_known(self, kind: str, statement: Statement, ours: Answer, theirs: Answer,
                 failed: Sequence[str] = ()) -> bool:
        """`failed` are the earlier statements of the block that have failed."""
        entry = self._explanation(kind, statement, ours, theirs, failed)
        if entry:
            entry.met += 1
        return bool(entry)

    def add(self, kind: str, statement: Statement, ours: Answer, theirs: Answer, case: Case) -> None:
        for entry in self.known.to_replay(_texts(kind, statement, ours, theirs)):
            if self.agrees_when_rewritten(entry, statement, ours, case):
                entry.met += 1
                return
        look = compare.signature(kind, ours, theirs)
        self.looks[look] += 1
        if self.looks[look] > self.chosen.same * (10 if kind == "rows" else 1):
            return
        if self.chosen.shrink:
            self.made_small += 1  # which changes the tables
            case, statement, ours, theirs = self.smaller(case, statement, look, ours, theirs)
        else:
            case = replace(case, block=case.block[: case.place(statement) + 1])
        skeleton = look + re.sub(r"'(?:[^']|'')*'|\b[a-z]+\d+(_\d+)?\b|\d+", "*", statement.text)
        if skeleton not in self._small:
            self._small.add(skeleton)
            self.show(kind, look, case, statement, ours, theirs)

    def agrees_when_rewritten(self, entry: Entry, statement: Statement, ours: Answer, case: Case) -> bool:
        pattern, replacement = entry.equivalent
        block = case.block[: case.place(statement) + 1]
        rewritten = tuple(one._replace(text=re.sub(pattern, replacement, one.text)) for one in block)
        self.made_small += 1  # which changes the tables
        self.make(case.tables)
        statements = [*CLEAN, *replace(case, block=rewritten).script()]
        pairs = self.pair.run(statements)
        return rewritten != block and len(pairs) == len(statements) and not any(
            compare.difference(statement.whole, ours, again, statement.ordered) for again in pairs[-1])

    # Making small

    def make(self, tables: Sequence[Table]) -> None:
        """The tables anew, without rows."""
        self.pair.clean([t.name for t in tables])
        self.pair.run([s for t in tables for s in (t.create(), *t.indexes)])

    def smaller(
        self, case: Case, statement: Statement, look: str, ours: Answer, theirs: Answer
    ) -> tuple[Case, Statement, Answer, Answer]:
        self.make(case.tables)
        last = case.place(statement)
        case = replace(case, block=case.block[: last + 1])
        met = self.again(case, look)
        if not met:
            return case, statement, ours, theirs
        for less in (replace(case, before=[]), replace(case, before=[], block=case.block[-1:])):
            if len(less.script()) < len(case.script()) and self.again(less, look):
                case = less
        if case.before:
            case = replace(case, before=fewer(case.before, lambda b: bool(self.again(replace(case, before=b), look))))
        if len(case.block) > 2:
            first = fewer(
                [s.text for s in case.block[:-1]],
                lambda b: bool(self.again(replace(case, block=(*[Statement(s) for s in b], case.block[-1])), look)),
            )
            case = replace(case, block=(*[Statement(s) for s in first], case.block[-1]))
        for position in reversed(range(len(case.block))):
            case = self.smaller_statement(case, position, look)
        case = self.smaller_data(case, look)
        met = self.again(case, look) or (ours, theirs)
        return case, case.block[-1], *met

    def again(self, case: Case, look: str) -> Optional[tuple[Answer, Answer]]:
        """The last statement's answers if they still differ that way."""
        statements = [*CLEAN, *case.script()]
        run = self.pair.run_each if look == "crash" else self.pair.run
        pairs = run(statements)
        return pairs[-1] if self.shows(case.block[-1], pairs, len(statements), look) else None

    def shows(self, statement: Statement, pairs: Sequence[tuple[Answer, Answer]], wanted: int, look: str) -> bool:
        if len(pairs) != wanted:
            return False
        kind = compare.difference(statement.whole, *pairs[-1], statement.ordered)
        if "rows" in kind and self.chosen.shrink and not compare.has_order(statement.text):
            return False
        return (
            bool(kind)
            and compare.signature(kind, *pairs[-1]) == look
            and not self._explanation(kind, statement, *pairs[-1])
        )

    def smaller_statement(self, case: Case, position: int, look: str) -> Case:
        alone = len(case.block) == 1 and not case.before and re.match(r"SELECT|WITH|VALUES|TABLE", case.block[0].text)
        if alone:
            self.pair.run([*CLEAN, *case.script()])

        def put(text: str) -> Case:
            block = list(case.block)
            ordered = block[position].ordered and "ORDER BY" in text
            block[position] = block[position]._replace(text=text, ordered=ordered)
            return replace(case, block=tuple(block))

        def test(texts: Sequence[str]) -> Optional[int]:
            if not alone:
                return next((k for k, text in enumerate(texts) if self.again(put(text), look)), None)
            done = 0
            while done < len(texts):
                pairs = self.pair.run([texts[done]] if look == "crash" else texts[done:])
                for k, both in enumerate(pairs):
                    if self.shows(put(texts[done + k]).block[0], [both], 1, look):
                        return done + k
                if look != "crash" and pairs and pairs[-1][0].end == "lost":
                    self.crash_on_the_way(case, texts[done:])
                done += max(1, len(pairs))
            return None

        # Each crash takes a new start.
        patience = 4 if look.startswith("crash") else 1
        return put(shrink(case.block[position].text, test, patience * self.chosen.shrink))

    def crash_on_the_way(self, case: Case, texts: Sequence[str]) -> None:
        """One of the texts, made while another finding got smaller, has ended the server."""
        for text in texts:
            (ours, theirs), *_ = self.pair.run([text]) or [(Answer(), Answer())]
            if ours.end == "lost":
                self.looks["crash on the way"] += 1
                self.show("crash", "crash", replace(case, block=(Statement(text),)), Statement(text), ours, theirs)
                return

    def smaller_data(self, case: Case, look: str) -> Case:
        text = " ".join([*case.before, *(s.text for s in case.block)])
        case = replace(case, tables=[t for t in case.tables if re.search(rf"\b{t.name}\b", text)])
        for k, table in enumerate(case.tables):

            def with_rows(numbers: list[str], k: int = k, table: Table = table) -> Case:
                tables = list(case.tables)
                tables[k] = replace(table, rows=tuple(table.rows[int(n)] for n in numbers))
                return replace(case, tables=tables)

            case = with_rows(
                fewer([str(n) for n in range(len(table.rows))], lambda n: bool(self.again(with_rows(n), look)))
            )
        tables = list(case.tables)
        for k, table in enumerate(tables):
            for column in table.columns:
                if (
                    column.name not in table.key
                    and not re.search(rf"\b{column.name}\b", text)
                    and len(tables[k].columns) > 1
                ):
                    tables[k] = tables[k].without_column(column.name)
        case = self.without_columns(case, tables, look)
        for k, table in enumerate(case.tables):
            while table.large > 1:
                table = replace(table, large=table.large // 2)
                less = replace(case, tables=[*case.tables[:k], table, *case.tables[k + 1:]])
                if not self.again(less, look):
                    break
                case = less
        return case

    def without_columns(self, case: Case, tables: list[Table], look: str) -> Case:
        less = replace(case, tables=tables)
        self.make(less.tables)
        if self.again(less, look):
            return less
        self.make(case.tables)
        return case

    # Reports

    def show(self, kind: str, look: str, case: Case, statement: Statement, ours: Answer, theirs: Answer) -> None:
        lines = [s + ";" for s in setup(case.tables)]
        lines += [s + ";" for s in case.before] + [s.text + ";" for s in case.block]
        for name, one in (("OrreryDB", ours), ("PostgreSQL", theirs)):
            lines += [f"-- {name}:"] + ["--   " + line for line in one.text().split("\n")]
        self.write(f"{compare.KINDS.index(kind):02}-{kind.replace(' ', '-')}", look, case.seed, "\n".join(lines) + "\n")

    def write(self, name: str, look: str, seed: int, text: str) -> None:
        self.looks[look] += not self.looks[look]
        self.shown.append({"look": look, "seed": seed, "text": text})
        print(f"\n-- seed {seed}: {look}\n{text}", file=sys.stderr, flush=True)
        if self.chosen.findings:
            self.chosen.findings.mkdir(parents=True, exist_ok=True)
            path = self.chosen.findings / f"{name}-{seed}-{len(self.shown)}.sql"
            path.write_text(f"-- free: {look}\n{text}", encoding="utf-8")

    def summary(self) -> str:
        known = sum(entry.met for entry in self.known.entries)
        return (
            f"{self.pair.statements} statements, {sum(self.looks.values())} differences of {len(self.looks)} looks,"
            f" {known} known, {self.pair.crashes} crashes"
        )

    def finish(self, seconds: float) -> int:
        """Prints the summary; the exit status."""
        unmet = [f"line {e.line}: {e.why}" for e in self.known.entries if not e.met] if self.chosen.unmet else []
        if self.chosen.format == "json":
            print(
                json.dumps(
                    {
                        "seeds": self.seeds,
                        "statements": self.pair.statements,
                        "seconds": round(seconds, 1),
                        "crashes": self.pair.crashes,
                        "differences": dict(self.looks.most_common()),
                        "known": {e.why: e.met for e in self.known.entries if e.met},
                        "unmet": unmet,
                        "findings": self.shown,
                    }
                )
            )
        else:
            for look, count in self.looks.most_common():
                print(f"{count:6} {look}")
            for line in unmet:
                print(f"known difference not met, {line}")
            print(f"{self.seeds} seeds in {seconds:.0f} s: {self.summary()}")
        return 1 if self.looks else 0
