"""Random SELECT statements. Where rows could depend on a plan's choice (LIMIT, DISTINCT ON …) the order is total."""

import random
import re
from typing import NamedTuple, Optional, Sequence

from .expressions import Expressions, Leaf, Scope
from .schema import Table
from .types import TYPES, literal


class Query(NamedTuple):
    text: str
    types: tuple[str, ...]
    ordered: bool = False  # rows come in one order only


class Source(NamedTuple):
    """Something in FROM."""

    text: str
    leaves: list[Leaf]
    identity: list[str]  # what tells its rows apart
    names: dict[str, str]  # column → type, where USING may name them


class Queries:
    def __init__(self, rng: random.Random, tables: Sequence[Table]) -> None:
        self.rng, self.tables = rng, tables
        self.expressions = Expressions(rng, self.subquery)
        self._aliases = 0
        # With large tables: joins by equality, and subqueries that run once.
        self.calm = any(t.large for t in tables)
        self._with: list[Table] = []

    def alias(self) -> str:
        self._aliases += 1
        return f"a{self._aliases}"

    # FROM

    def table(self, table: Table) -> Source:
        rng, alias = self.rng, self.alias()
        names = [c.name for c in table.columns]
        text = f"{table.name} AS {alias}"
        if rng.random() < 0.08:
            names = [f"x{k}" for k in range(len(names))]
            text += f"({', '.join(names)})"
        if table in self.tables and rng.random() < 0.02:  # all rows or none: others would be another sample there
            text += rng.choice((" TABLESAMPLE BERNOULLI (100)", " TABLESAMPLE SYSTEM (0) REPEATABLE (1)"))
        leaves = [Leaf(f"{alias}.{n}", c.type) for n, c in zip(names, table.columns)]
        key = [leaf.text for leaf, c in zip(leaves, table.columns) if c.name in table.key]
        return Source(
            text, leaves, key or [leaf.text for leaf in leaves], {n: c.type for n, c in zip(names, table.columns)}
        )

    def derived(self, outer: Optional[Scope], depth: int, lateral: bool) -> Source:
        rng, alias = self.rng, self.alias()
        types = [
            self.expressions.any_type(Scope([])) if rng.random() < 0.3 else rng.choice(self._types())
            for _ in range(rng.choice((1, 2, 3)))
        ]
        names = [f"y{k}" for k in range(len(types))]
        if rng.random() < 0.2:
            rows = ", ".join(
                "(" + ", ".join(literal(rng, t) for t in types) + ")" for _ in range(rng.choice((1, 2, 4)))
            )
            text = f"(VALUES {rows})"
        else:
            text = f"({self.query(outer, depth - 1, types).text})"
        leaves = [Leaf(f"{alias}.{n}", t) for n, t in zip(names, types)]
        return Source(
            f"{'LATERAL ' if lateral else ''}{text} AS {alias}({', '.join(names)})",
            leaves,
            [leaf.text for leaf in leaves],
            dict(zip(names, types)),
        )

    def function(self, outer: Optional[Scope], lateral: bool) -> Source:
        rng, alias = self.rng, self.alias()
        scope = outer if lateral and outer else Scope([])
        kind, call = rng.choice(
            (
                ("int4", f"generate_series({rng.randrange(3)}, {rng.randrange(6)})"),
                ("int4", f"generate_series({self.expressions.leaf(scope, 'int4')} % 5, 4)"),
                ("int4", f"unnest({self.expressions.scalar(scope, 'int4[]', 1)})"),
                ("text", f"unnest({self.expressions.scalar(scope, 'text[]', 1)})"),
                ("text", f"regexp_split_to_table({self.expressions.leaf(scope, 'text')}, 'a')"),
                ("timestamp", "generate_series(timestamp '2024-01-01', '2024-01-03', '1 day')"),
            )
        )
        names = {"n": kind, "o": "int8"} if rng.random() < 0.4 else {"n": kind}
        ordinality = " WITH ORDINALITY" if len(names) == 2 else ""
        leaves = [Leaf(f"{alias}.{n}", t) for n, t in names.items()]
        return Source(
            f"{call}{ordinality} AS {alias}({', '.join(names)})", leaves, [leaf.text for leaf in leaves], names
        )

    def source(self, outer: Optional[Scope], depth: int, lateral: bool = False) -> Source:
        chance = self.rng.random()
        if depth > 0 and chance < 0.2 and not self.calm:
            return self.derived(outer, depth, lateral)
        if chance < 0.28:
            return self.function(outer, lateral)
        if self._with and chance < 0.5:
            return self.table(self.rng.choice(self._with))
        return self.table(self.rng.choice(self.tables))

    def sources(self, outer: Optional[Scope], depth: int) -> Source:
        """A whole FROM clause: joins of all kinds."""
        rng = self.rng
        left = self.source(outer, depth)
        for _ in range(rng.choice((0, 0, 0, 1, 1, 2)) if depth > 0 else rng.choice((0, 0, 0, 1))):
            scope = Scope(left.leaves, (), outer)
            lateral = rng.random() < 0.2
            right = self.source(scope if lateral else outer, depth, lateral)
            kind = rng.choice(("JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN", "CROSS JOIN", ","))
            if lateral and kind in ("RIGHT JOIN", "FULL JOIN"):
                kind = "LEFT JOIN"
            left = self.join(left, kind, right, outer)
        return left

    def join(self, left: Source, kind: str, right: Source, outer: Optional[Scope]) -> Source:
        rng = self.rng
        leaves, identity = left.leaves + right.leaves, left.identity + right.identity
        both = [n for n, t in left.names.items() if right.names.get(n) == t]
        if self.calm:
            kind = rng.choice(("JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"))
        if kind in (",", "CROSS JOIN"):
            return Source(f"{left.text}{'' if kind == ',' else ' '}{kind} {right.text}", leaves, identity, {})
        if both and "JOIN" not in left.text + right.text and rng.random() < 0.08:
            return Source(f"{left.text} NATURAL {kind} {right.text}", leaves, identity, {})
        if both and rng.random() < 0.35:
            using = rng.sample(both, 1)
            return Source(f"{left.text} {kind} {right.text} USING ({', '.join(using)})", leaves, identity, {})
        pairs = [(a.text, b.text) for a in left.leaves for b in right.leaves if a.type == b.type]
        if pairs and (kind == "FULL JOIN" or self.calm or rng.random() < 0.7):
            a, b = rng.choice(pairs)
            condition = f"{a} = {b}"
        elif kind == "FULL JOIN" or self.calm:
            condition = "FALSE" if self.calm else "TRUE"
        else:
            condition = self.expressions.scalar(Scope(leaves, (), outer), "bool", 1)
        if (kind != "FULL JOIN" or " = " in condition) and rng.random() < 0.25:
            condition += f" AND {self.expressions.scalar(Scope(leaves, (), outer), 'bool', 1)}"
        text = f"{left.text} {kind} {right.text} ON {condition}"
        if "USING" not in text and "NATURAL" not in text and rng.random() < 0.06:
            return self.renamed(text, leaves)
        return Source(text, leaves, identity, {})

    def renamed(self, joined: str, leaves: list[Leaf]) -> Source:
        """A join with a name of its own, which hides those of its tables."""
        alias = self.alias()
        new = [Leaf(f"{alias}.j{k}", leaf.type) for k, leaf in enumerate(leaves)]
        names = ", ".join(f"j{k}" for k in range(len(leaves)))
        return Source(f"({joined}) AS {alias}({names})", new, [leaf.text for leaf in new], {})

    # SELECT

    def _types(self) -> list[str]:
        return [c.type for t in self.tables for c in t.columns]

    def core(self, outer: Optional[Scope], depth: int, want: Optional[Sequence[str]]) -> Query:
        """SELECT … without ORDER BY and LIMIT. `want`: the columns' types."""
        rng, expressions = self.rng, self.expressions
        source = self.sources(outer, depth)
        scope = Scope(source.leaves, source.identity, outer)
        types = list(want) if want else [expressions.any_type(scope) for _ in range(rng.choice((1, 2, 3, 4)))]
        tail = f" FROM {source.text}"
        if rng.random() < 0.5:
            tail += f" WHERE {expressions.scalar(scope, 'bool', depth + 1)}"
        named: dict[str, str] = {}
        distinct = "DISTINCT " if rng.random() < 0.1 else ""
        if rng.random() < 0.25:
            scope, grouping = self.grouped(scope, types)
            tail += grouping
        elif rng.random() < 0.15 and not distinct:
            scope = Scope(scope.leaves + [expressions.window(scope, named) for _ in range(2)], scope.identity, outer)
            if not want:
                types[-1] = scope.leaves[-1].type
        elif not want and rng.random() < 0.05:
            return Query(f"SELECT *{tail}", ())
        items = [expressions.scalar(scope, t, depth) for t in types]
        if named:
            tail += f" WINDOW {', '.join(f'{name} AS {window}' for name, window in named.items())}"
        if not want and rng.random() < 0.3:
            items = [f"{item} AS r{k}" for k, item in enumerate(items)]
        if not want and rng.random() < 0.06:
            return Query(f"SELECT {distinct}{', '.join([*items, self.many(scope)])}{tail}", ())
        return Query(f"SELECT {distinct}{', '.join(items)}{tail}", tuple(types))

    def many(self, scope: Scope) -> str:
        """What has no single type or gives several rows, in a list of SELECT."""
        rng = self.rng
        names = [leaf.text.split(".")[0] for leaf in scope.leaves if re.fullmatch(r"a\d+\.\w+", leaf.text)]
        if names and rng.random() < 0.2:
            operation = rng.choice(("=", "<", "<>", ">=", "IS DISTINCT FROM", "IS NOT DISTINCT FROM"))
            return f"ROW({rng.choice(names)}.*) {operation} ROW({rng.choice(names)}.*)"
        if names and rng.random() < 0.5:
            name = rng.choice(names)
            return rng.choice((f"{name}.*", name, f"{name} IS NULL", f"({name})::text", f"ROW({name}.*)"))
        return rng.choice(
            (
                f"generate_series(1, {rng.randrange(4)})",
                f"generate_series(1, {rng.randrange(4)}), generate_series(10, {rng.randrange(10, 13)})",
                f"coalesce(generate_series(1, 2), {rng.randrange(4)})",
                f"abs(generate_series({rng.randrange(3)}, 2)) + 1",
                f"ARRAY[ROW(1, {self.expressions.leaf(scope, 'text')})]",
                f"ROW({self.expressions.leaf(scope, 'numeric')}, NULL)",
                f"CASE WHEN {self.expressions.leaf(scope, 'bool')} THEN generate_series(1, 2) END",
                f"unnest({self.expressions.leaf(scope, 'int4[]')})",
                f"generate_series(1, {rng.randrange(3)}), unnest({self.expressions.leaf(scope, 'text[]')})",
                f"generate_subscripts({self.expressions.leaf(scope, 'text[]')}, 1)",
                f"regexp_split_to_table({self.expressions.leaf(scope, 'text')}, 'b')",
            )
        )

    def grouped(self, scope: Scope, types: Sequence[str]) -> tuple[Scope, str]:
        """The scope behind GROUP BY, and the clauses."""
        rng, expressions = self.rng, self.expressions
        keys = []
        for _ in range(rng.choice((0, 1, 1, 2))):
            kind = expressions.any_type(scope)
            text = expressions.leaf(scope, kind) if rng.random() < 0.7 else expressions.scalar(scope.inner(), kind, 1)
            if any(leaf.text in text for leaf in scope.leaves) and "SELECT" not in text:
                keys.append(Leaf(text, kind))
        aggregates = [expressions.aggregate(scope) for _ in range(rng.choice((1, 2, 3)))]
        wanted = [leaf for leaf in (expressions.aggregate(scope) for _ in range(4)) if leaf.type in types]
        after = Scope(keys + aggregates + wanted, [k.text for k in keys], scope.outer)
        clauses = f" GROUP BY {', '.join(k.text for k in keys)}" if keys else ""
        if keys and rng.random() < 0.3:
            clauses, after = self.grouping_sets([k.text for k in keys], after)
        if rng.random() < 0.25:
            clauses += f" HAVING {expressions.scalar(after, 'bool', 1)}"
        return after, clauses

    def grouping_sets(self, keys: list[str], after: Scope) -> tuple[str, Scope]:
        rng, names = self.rng, ", ".join(keys)
        sets = rng.choice(
            (
                f"ROLLUP ({names})",
                f"CUBE ({names})",
                f"GROUPING SETS (({names}), ())",
                f"GROUPING SETS ({', '.join(f'({key})' for key in keys)})",
                f"{keys[0]}, ROLLUP ({names})",
                f"DISTINCT ROLLUP ({names}), CUBE ({keys[0]})",
            )
        )
        which = Leaf(f"grouping({names})", "int4")
        return f" GROUP BY {sets}", Scope([*after.leaves, which], [*keys, which.text], after.outer)

    def query(self, outer: Optional[Scope] = None, depth: int = 2, want: Optional[Sequence[str]] = None) -> Query:
        """Any query: WITH, set operations, ORDER BY, LIMIT."""
        rng = self.rng
        visible = list(self._with)
        prefix = ""
        if depth > 0 and rng.random() < 0.1:
            prefix = self.with_clause(depth)
        query = self.core(outer, depth, want)
        types, text = query.types, query.text
        if types and depth > 0 and rng.random() < 0.12:
            for _ in range(rng.choice((1, 1, 1, 2, 3))):
                operation = rng.choice(("UNION", "UNION ALL", "INTERSECT", "EXCEPT", "EXCEPT ALL", "INTERSECT ALL"))
                text += f" {operation} {self.core(outer, depth - 1, types).text}"
        elif types and rng.random() < 0.06:
            text = self.distinct_on(outer, depth, types)
        ordered = bool(types) and "DISTINCT ON" not in text and rng.random() < 0.3
        if ordered:
            text += " ORDER BY " + ", ".join(
                f"{k + 1}{rng.choice(('', '', ' DESC', ' NULLS FIRST'))}" for k in range(len(types))
            )
            if rng.random() < 0.6:
                text += rng.choice(
                    (
                        f" LIMIT {rng.randrange(6)}",
                        f" OFFSET {rng.randrange(4)}",
                        f" LIMIT {rng.randrange(8)} OFFSET {rng.randrange(3)}",
                        " FETCH FIRST 2 ROWS ONLY",
                        " FETCH FIRST 2 ROWS WITH TIES",
                    )
                )
        self._with = visible
        return Query(prefix + text, types, ordered)

    def distinct_on(self, outer: Optional[Scope], depth: int, types: Sequence[str]) -> str:
        """The first row of each group is one and the same as ORDER BY names all columns."""
        rng = self.rng
        inner = self.core(outer, depth - 1, types).text
        names = [f"z{k}" for k in range(len(types))]
        order = rng.sample(names, len(names))
        return (
            f"SELECT DISTINCT ON ({', '.join(order[:rng.choice((1, 1, 2))])}) {', '.join(names)}"
            f" FROM ({inner}) AS {self.alias()}({', '.join(names)}) ORDER BY {', '.join(order)}"
        )

    def with_clause(self, depth: int) -> str:
        from .schema import Column

        parts = []
        for _ in range(self.rng.choice((1, 1, 2))):
            query = self.query(None, depth - 1, [self.rng.choice(self._types()) for _ in range(2)])
            name = f"w{self.alias()}"
            columns = tuple(Column(f"y{k}", t, t) for k, t in enumerate(query.types))
            materialized = self.rng.choice(("", "", "MATERIALIZED ", "NOT MATERIALIZED "))
            parts.append(f"{name}({', '.join(c.name for c in columns)}) AS {materialized}({query.text})")
            self._with.append(Table(name, columns))
        return f"WITH {', '.join(parts)} "

    def recursive(self) -> Query:
        """WITH RECURSIVE. A column counts the steps, so that it ends."""
        rng = self.rng
        kinds = [rng.choice(self._types()) for _ in range(rng.choice((1, 1, 2)))]
        names = ", ".join(f"y{k}" for k in range(len(kinds)))
        begin = f"SELECT 0, {names} FROM ({self.core(None, 1, kinds).text}) AS {self.alias()}({names})"
        leaves = [Leaf(f"w.y{k}", kind) for k, kind in enumerate(kinds)]
        source = Source("w", leaves, [leaf.text for leaf in leaves], {})
        if not self.calm and rng.random() < 0.5:
            how = rng.choice(("JOIN", "LEFT JOIN", ","))
            source = self.join(source, how, self.table(rng.choice(self.tables)), None)
        scope = Scope(source.leaves, source.identity)
        items = ", ".join(self.expressions.scalar(scope, kind, 1) for kind in kinds)
        more = f" AND {self.expressions.scalar(scope, 'bool', 1)}" if rng.random() < 0.5 else ""
        step = f"SELECT w.n + 1, {items} FROM {source.text} WHERE w.n < {rng.choice((1, 2, 2))}{more}"
        if len(kinds) > 1:
            begin = f"WITH first_rows AS ({begin}) SELECT * FROM first_rows"
        both = f"{begin} {rng.choice(('UNION ALL', 'UNION ALL', 'UNION'))} {step}"
        return Query(f"WITH RECURSIVE w(n, {names}) AS ({both}) SELECT * FROM w", ("int4", *kinds))

    # Subqueries as expressions

    def subquery(self, scope: Scope, kind: str, depth: int) -> str:
        """An expression of the type that holds a query; the query may name the scope's columns."""
        rng, outer = self.rng, Scope([]) if self.calm else scope.inner()
        if kind == "bool" and rng.random() < 0.9:
            other = self.expressions.any_type(outer)
            value = self.expressions.leaf(scope, other)
            form = rng.choice(("EXISTS", "EXISTS", "NOT EXISTS", "IN", "IN", "NOT IN", "ANY", "ALL", "ROW", "ROW"))
            if form.endswith("EXISTS"):
                return f"({form} ({self.query(outer, depth).text}))"
            if form == "ROW":
                second = self.expressions.any_type(outer)
                if rng.random() < 0.4:
                    one = f"{self.core(outer, depth, [other, second]).text} ORDER BY 1, 2 LIMIT 1"
                    row = f"({value}, {self.expressions.leaf(scope, second)})"
                    return f"({row} {rng.choice(('=', '<', '<>', '>='))} ({one}))"
                return (
                    f"(({value}, {self.expressions.leaf(scope, second)}) {rng.choice(('IN', 'NOT IN'))}"
                    f" ({self.query(outer, depth, [other, second]).text}))"
                )
            inner = self.query(outer, depth, [other]).text
            if form in ("ANY", "ALL"):
                return f"({value} {rng.choice(('=', '<>', '<', '>='))} {form} ({inner}))"
            return f"({value} {form} ({inner}))"
        inner = self.core(outer, depth, [kind]).text
        if kind.endswith("[]") and rng.random() < 0.5 and not TYPES[kind[:-2]].name.endswith("[]"):
            return f"ARRAY({self.core(outer, depth, [kind[:-2]]).text} ORDER BY 1)"
        return f"({inner} ORDER BY 1{rng.choice(('', ' DESC', ' NULLS FIRST'))} LIMIT 1)"
