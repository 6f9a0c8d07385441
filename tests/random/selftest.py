#!/usr/bin/python3
"""The random tests' own parts: what they make follows from the seed, small is small, and a difference is seen."""

import argparse
import contextlib
import io
import pathlib
import random
import struct
import unittest
from typing import Optional, Sequence
from unittest import mock

from compare import Answer, difference
from findings import Case, Findings
from forbidden_tables import plan_explains
from grammar.blocks import World, random_blocks
from grammar.schema import random_tables
from known import Entry, Known
from pair import Pair, Statement
from protocol_script import random_script
from random_rivals import Judge, Step
from row_conditions import rows_explain
from shrink import fewer, shrink


def row(*cells: str) -> bytes:
    return struct.pack("!h", len(cells)) + b"".join(struct.pack("!i", len(c)) + c.encode() for c in cells)


class Generator(unittest.TestCase):
    def test_a_seed_gives_the_same_statements(self) -> None:
        def made() -> list[str]:
            rng = random.Random(7)
            tables = random_tables(rng)
            return [s.text for b in random_blocks(rng, World(tables), 200) for s in b.statements]

        self.assertEqual(made(), made())
        self.assertGreater(len(set(made())), 100)

    def test_a_seed_gives_the_same_conversation(self) -> None:
        self.assertEqual(random_script(random.Random(3)), random_script(random.Random(3)))


class Compare(unittest.TestCase):
    def test_order_counts_only_where_it_is_total(self) -> None:
        one, other = Answer(rows=(row("1"), row("2"))), Answer(rows=(row("2"), row("1")))
        self.assertEqual(difference("SELECT", one, other), "")
        self.assertEqual(difference("SELECT", one, other, ordered=True), "order of rows")
        self.assertEqual(difference("SELECT", one, Answer(rows=(row("1"), row("3")))), "rows")

    def test_the_look_of_equal_values_counts_where_nothing_picks_one(self) -> None:
        one, other = Answer(rows=(row("1.50", "-0"),)), Answer(rows=(row("1.5", "0"),))
        self.assertEqual(difference("SELECT", one, other), "rows")
        self.assertEqual(difference("SELECT DISTINCT", one, other), "")

    def test_errors_and_ends(self) -> None:
        error, other = Answer(error={"C": "22012", "M": "m"}), Answer(error={"C": "22012", "M": "n"})
        self.assertEqual(difference("", error, Answer()), "error instead of an answer")
        self.assertEqual(difference("", error, other), "message")
        self.assertEqual(difference("", Answer(end="lost"), Answer()), "crash")
        self.assertEqual(difference("", Answer(error={"C": "XX000"}), Answer()), "internal error")

    def test_a_known_difference_has_to_match_whole(self) -> None:
        entry = Entry(1, {"why": "x", "kind": "rows", "statement": "count"})
        self.assertTrue(entry.matches({"kind": "rows", "statement": "SELECT count(*)"}))
        self.assertFalse(entry.matches({"kind": "order of rows", "statement": "SELECT count(*)"}))
        self.assertFalse(entry.matches({"kind": "rows", "statement": "SELECT 1"}))


class Conditions(unittest.TestCase):
    chosen = argparse.Namespace(known=pathlib.Path(__file__).with_name("known_differences.txt"), same=1, shrink=0,
                                findings=None)

    def test_an_equivalent_form_must_give_our_result_on_both_servers(self) -> None:
        statement = Statement("SELECT '(,)'::int4range @> a FROM t0")
        ours, theirs = Answer(rows=(row("f"),)), Answer(rows=(row("t"),))
        for replayed, is_finding in ((ours, ours), False), ((ours, theirs), True), ((theirs, theirs), True):
            pair = mock.Mock(Pair, run=lambda statements, both=replayed: [both] * len(statements))
            findings = Findings(pair, self.chosen)
            self.assertFalse(findings.is_known("rows", statement, ours, theirs))
            with contextlib.redirect_stderr(io.StringIO()):
                findings.add("rows", statement, ours, theirs, Case(1, [], [], (statement,)))
            self.assertEqual(bool(findings.looks), is_finding)

    def test_only_a_range_that_can_be_empty_or_unbounded_is_replayed(self) -> None:
        listed = Findings(mock.Mock(Pair), self.chosen).known
        for test, is_replayed in (("a <@ 'empty'::numrange", True),
                                  ("('[1,5)'::int4range * '[7,)'::int4range) @> a", True),
                                  ("'[1,5)'::int4range @> a", False), ("a <@ '(,3)'::int4range", False)):
            self.assertEqual(bool(listed.to_replay({"kind": "rows", "statement": f"SELECT {test}"})), is_replayed)

    def test_only_a_release_without_the_check_of_hidden_rows_is_excused(self) -> None:
        texts = {"kind": "sqlstate", "look": "", "statement": "INSERT INTO rp_view1 VALUES (1) ON CONFLICT DO UPDATE",
                 "ours": "ERROR 55000: conflicting row is not visible through view", "theirs": "ERROR 44000"}
        for version, is_known in ("150020", False), ("170010", True), ("170011", False):
            pair = mock.Mock(Pair, ask=lambda _, shown=version: [[shown]])
            self.assertEqual(bool(Findings(pair, self.chosen).find_known(texts)), is_known)


class PlantedFaults(unittest.TestCase):
    """The committed list accepts the differences that it names, and not the faults that resemble them."""

    known = Known(pathlib.Path(__file__).with_name("known_differences.txt"))
    denied = "ERROR 42501: permission denied for table t0"

    def excuses(self, kind: str, statement: str, ours: str, theirs: str, plan: str = "Seq Scan on t0") -> bool:
        texts = {"kind": kind, "look": kind, "statement": statement, "ours": ours, "theirs": theirs}
        return bool(self.known.find(texts, lambda condition: plan_explains(condition, texts, lambda _: [[plan]])))

    def accepts(self, level: str, ours: list[str], theirs: list[str], late: list[str],
                replayed: Optional[list[str]] = None, first: str = "UPDATE 1") -> bool:
        """Results are b's outcome and the final rows. `late` are PostgreSQL's if b runs after a."""
        steps = [Step("a", f"BEGIN ISOLATION LEVEL {level}"), Step("a", first), Step("b", "second", waits=True),
                 Step("a", "COMMIT")]

        def results(order: list[Step], of_b: list[str]) -> list[str]:
            if all(step.session == "a" for step in order):
                return [step.text for step in order] + ["[of a]"]
            return [of_b[0] if step.session == "b" else step.text for step in order] + of_b[1:]

        judge = Judge(self.known, steps, lambda order: results(order, replayed or ours),
                      lambda order: results(order, late if order[-1].session == "b" else theirs))
        return not judge.verdict(results(steps, ours), results(steps, theirs))

    def test_rows_of_no_serial_order(self) -> None:
        early, late = ["UPDATE 1", "[1]"], ["UPDATE 1", "[2]"]
        self.assertTrue(self.accepts("SERIALIZABLE", late, early, late))
        self.assertFalse(self.accepts("SERIALIZABLE", ["UPDATE 1", "[3]"], early, late))

    def test_a_lost_update(self) -> None:
        refused, lost, late = ["40001", "[of a]"], ["UPDATE 1", "[1]"], ["UPDATE 1", "[2]"]
        self.assertFalse(self.accepts("REPEATABLE READ", lost, refused, late=lost))
        self.assertFalse(self.accepts("SERIALIZABLE", lost, refused, late))
        self.assertTrue(self.accepts("SERIALIZABLE", late, refused, late))

    def test_rows_after_an_excused_step(self) -> None:
        deadlock, late = ["40P01", "[of a]"], ["UPDATE 1", "[2]"]
        self.assertTrue(self.accepts("READ COMMITTED", late, deadlock, late))
        self.assertFalse(self.accepts("READ COMMITTED", ["UPDATE 1", "[1]"], deadlock, late))

    def test_any_result_in_place_of_a_deadlock(self) -> None:
        deadlock, late = ["40P01", "[of a]"], ["MERGE 1", "[2]"]
        self.assertTrue(self.accepts("READ COMMITTED", late, deadlock, late))
        for wrong in ["MERGE 0", "[2]"], ["MERGE 1", "[1]"], ["40001", "[of a]"]:
            self.assertFalse(self.accepts("READ COMMITTED", wrong, deadlock, late))

    def test_the_error_of_a_serial_order(self) -> None:
        early, late = ["23505", "[of a]"], ["23503", "[of a]"]
        self.assertTrue(self.accepts("SERIALIZABLE", late, early, late))
        self.assertFalse(self.accepts("SERIALIZABLE", late, early, late=early))
        self.assertFalse(self.accepts("SERIALIZABLE", ["23503", "[1]"], early, late))
        self.assertFalse(self.accepts("READ COMMITTED", late, early, late))

    def test_a_violation_that_a_retry_would_not_have(self) -> None:
        violated, conflict = ["23503", "[of a]"], ["40001", "[of a]"]
        self.assertTrue(self.accepts("SERIALIZABLE", violated, conflict, late=violated))
        self.assertFalse(self.accepts("SERIALIZABLE", violated, conflict, late=["UPDATE 1", "[2]"]))
        self.assertFalse(self.accepts("SERIALIZABLE", ["23503", "[1]"], conflict, late=violated))

    def test_a_needless_serialization_failure(self) -> None:
        refused, early, late = ["40001", "[of a]"], ["UPDATE 1", "[1]"], ["UPDATE 1", "[2]"]
        for level in "REPEATABLE READ", "SERIALIZABLE":
            self.assertTrue(self.accepts(level, refused, early, late))
            self.assertFalse(self.accepts(level, refused, early, late, first="UPDATE 0"))
            self.assertFalse(self.accepts(level, ["40001", "[1]"], early, late))
        self.assertFalse(self.accepts("REPEATABLE READ", refused, early, late=early))

    def excuses_rows(self, statement: str, ours: list[bytes], theirs: list[bytes], failed: Sequence[str] = ()) -> bool:
        columns = ("last_value", 20, -1), ("other", 20, -1)
        left, right = Answer(columns, tuple(ours)), Answer(columns, tuple(theirs))
        texts = {"kind": "rows", "look": "rows", "statement": statement, "ours": "", "theirs": ""}
        return bool(self.known.find(texts, lambda condition: rows_explain(condition, left, right, failed)))

    def test_a_wrong_sum_in_a_rollup(self) -> None:
        statement = "SELECT 1, sum(a) FROM t0 GROUP BY ROLLUP (1) UNION ALL SELECT 2, 3"
        null = struct.pack("!hi", 2, -1)
        self.assertTrue(self.excuses_rows(statement, [null + row("5")[2:]], [row("1", "5")]))
        self.assertFalse(self.excuses_rows(statement, [null + row("9")[2:]], [row("1", "5")]))
        self.assertFalse(self.excuses_rows(statement, [row("1", "9")], [row("1", "5")]))

    def test_a_wrong_sequence_value(self) -> None:
        statement, failed = "SELECT last_value, is_called FROM q", ["INSERT INTO d (a) VALUES (1), (2)"]
        self.assertTrue(self.excuses_rows(statement, [row("2", "t")], [row("1", "t")], failed))
        self.assertFalse(self.excuses_rows(statement, [row("2", "t")], [row("1", "t")]))
        self.assertFalse(self.excuses_rows(statement, [row("2", "f")], [row("1", "t")], failed))

    def test_an_orphan(self) -> None:
        inserted, refused = ["INSERT 0 1", "[7]"], ['23503 Key (parent)=(7) is not present in table "routes".']
        self.assertTrue(self.accepts("READ COMMITTED", inserted, refused, late=inserted))
        self.assertFalse(self.accepts("READ COMMITTED", inserted, refused, late=refused))

    def test_a_race_that_a_replay_does_not_show(self) -> None:
        right, late = ["UPDATE 1", "[2]"], ["UPDATE 2", "[3]"]
        self.assertTrue(self.accepts("READ COMMITTED", late, right, late, replayed=right))
        self.assertFalse(self.accepts("READ COMMITTED", late, right, late))
        self.assertFalse(self.accepts("READ COMMITTED", ["UPDATE 1", "[1]"], right, late, replayed=right))

    def test_a_forbidden_read(self) -> None:
        kind = "answer instead of an error"
        self.assertTrue(self.excuses(kind, "WITH w AS (TABLE t0) SELECT 1", "SELECT 1", self.denied, "Result"))
        self.assertFalse(self.excuses(kind, "WITH w AS (TABLE t0) TABLE w", "SELECT 1", self.denied))
        self.assertFalse(self.excuses(kind, "WITH w AS (TABLE t0) TABLE t0", "SELECT 1", self.denied))

    def test_a_false_denial(self) -> None:
        kind = "error instead of an answer"
        self.assertTrue(self.excuses(kind, "SELECT false AND EXISTS (TABLE t0)", self.denied, "SELECT 1", "Result"))
        self.assertFalse(self.excuses(kind, "SELECT EXISTS (TABLE t0)", self.denied, "SELECT 1"))
        self.assertFalse(self.excuses(kind, "SELECT FROM t0 WHERE false", self.denied, "SELECT 0", "Result"))

    def test_lack_of_memory_and_a_crash(self) -> None:
        self.assertFalse(self.excuses("error instead of an answer", "TABLE t0", "ERROR 53200: out of memory", ""))
        self.assertFalse(self.excuses("crash", "FETCH PRIOR c", "", "ERROR 55000: cursor can only scan forward"))


class Shrink(unittest.TestCase):
    def test_only_what_matters_is_left(self) -> None:
        def test(texts: Sequence[str]) -> Optional[int]:
            return next((k for k, text in enumerate(texts) if text.startswith("SELECT") and "lag(" in text), None)

        text = "SELECT a, CASE WHEN (b > (1 + 2)) THEN lag(c, 1) OVER (ORDER BY d) ELSE 'x y' END AS e FROM t, u"
        self.assertEqual(shrink(text, test, 10.0), "SELECT lag()")

    def test_fewer(self) -> None:
        self.assertEqual(fewer([str(k) for k in range(20)], lambda items: {"3", "17"} <= set(items)), ["3", "17"])


if __name__ == "__main__":
    unittest.main()
