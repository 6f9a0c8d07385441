"""Blocks: statements that belong together. A seed gives tables and a list of blocks.

A new kind of block is a function and a line in KINDS.
"""

import random
import re
from typing import Callable, NamedTuple, Sequence

from pair import Statement

from . import keyed, literals, numbers, objects, roles
from .calls import Call, call
from .changes import change
from .expressions import Leaf, Scope
from .families import statements as family_statements
from .queries import Queries
from .rights import statements as rights_statements
from .schema import Table, random_index, random_table
from .session_locks import statements as session_lock_statements
from .tuning import SHOWN, tuning
from .two_phase import statements as two_phase_statements
from .types import COLUMNS, TYPES, literal, quote


class World(NamedTuple):
    """What all blocks of a seed may use."""

    tables: Sequence[Table]
    calls: Sequence[Call] = ()


class Block(NamedTuple):
    statements: tuple[Statement, ...]
    changes: bool = False  # data that later blocks see


def _query(queries: Queries) -> Statement:
    query = queries.query()
    return Statement(query.text, query.ordered)


def select(rng: random.Random, world: World) -> Block:
    return Block((_query(Queries(rng, world.tables)),))


def recursive(rng: random.Random, world: World) -> Block:
    return Block((Statement(Queries(rng, world.tables).recursive().text),))


def data_change(rng: random.Random, world: World) -> Block:
    """Alone, so it commits by itself."""
    text, table = change(Queries(rng, world.tables), world.tables)
    return Block((Statement(text), Statement(f"SELECT * FROM {table.name}")), True)


def by_index(rng: random.Random, world: World) -> Block:
    table = rng.choice(world.tables)
    if rng.random() < 0.75:
        return Block((Statement(*keyed.query(rng, table)),))
    out = [Statement(keyed.change(rng, table)), Statement(f"SELECT * FROM {table.name}")]
    if rng.random() < 0.4:  # a transaction sees what it has not committed yet
        out += [Statement(keyed.change(rng, table)), Statement(*keyed.query(rng, table))]
        out += [Statement(f"SELECT * FROM {table.name} WHERE {keyed.conditions(rng, table)} FOR UPDATE")]
        out = [Statement("BEGIN"), *out, Statement(rng.choice(("COMMIT", "COMMIT", "ROLLBACK")))]
    return Block(tuple(out), True)


def other_literals(rng: random.Random, world: World) -> Block:
    """The first text leaves a plan, which others may use; with the setting they always do, where that is possible."""
    table = rng.choice(world.tables)
    changes = rng.random() < 0.5
    texts = [*literals.changes(rng, table), f"SELECT * FROM {table.name}"] if changes else literals.queries(rng, table)
    if rng.random() < 0.6:
        texts = ["SET plan_cache_mode = force_generic_plan", *texts, "RESET plan_cache_mode"]
    return Block(tuple(Statement(text) for text in texts), changes)


def locking(rng: random.Random, tables: Sequence[Table]) -> Statement:
    queries = Queries(rng, tables)
    source = queries.table(rng.choice(tables))
    names = [source.text.split()[-1] if " AS " in source.text and "(" not in source.text else ""]
    if rng.random() < 0.4:
        source = queries.join(source, rng.choice(("JOIN", "LEFT JOIN", ",")), queries.table(rng.choice(tables)), None)
    strength = rng.choice(("UPDATE", "UPDATE", "NO KEY UPDATE", "SHARE", "KEY SHARE"))
    of = f" OF {names[0]}" if names[0] and rng.random() < 0.4 else ""
    order = f" ORDER BY {', '.join(source.identity)}{rng.choice(('', ' LIMIT 3'))}" if rng.random() < 0.5 else ""
    items = ", ".join(leaf.text for leaf in rng.sample(source.leaves, min(3, len(source.leaves))))
    return Statement(
        f"SELECT {items} FROM {source.text}{order} FOR {strength}{of}{rng.choice(('', '', ' NOWAIT', ' SKIP LOCKED'))}"
    )


_SETTINGS = (
    "SET TRANSACTION READ ONLY",
    "SET TRANSACTION READ WRITE",
    "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
    "SET LOCAL TimeZone = 'America/New_York'",
    "SET TimeZone = 'Europe/Paris'",
    "RESET TimeZone",
    "SET LOCAL application_name = 'one'",
    "SET application_name TO two",
)
_SHOWN = ("transaction_read_only", "transaction_isolation", "TimeZone", "application_name", "transaction_deferrable")


def transaction(rng: random.Random, world: World) -> Block:
    """Savepoints, changes, locks, errors in the middle."""
    tables = world.tables
    level = rng.choice(
        ("", "", " ISOLATION LEVEL REPEATABLE READ", " ISOLATION LEVEL SERIALIZABLE", " READ ONLY", " DEFERRABLE")
    )
    out = [Statement(rng.choice(("BEGIN", "START TRANSACTION")) + level)]
    for _ in range(rng.randrange(1, 8)):
        kind = rng.random()
        if kind < 0.35:
            text, table = change(Queries(rng, tables), tables)
            out += [Statement(text), Statement(f"SELECT * FROM {table.name}")]
        elif kind < 0.5:
            out.append(locking(rng, tables))
        elif kind < 0.6:
            out.append(_query(Queries(rng, tables)))
        elif kind < 0.63:
            out.append(Statement(rng.choice(("SELECT 1/0", "SELECT nothing", "BEGIN", "SELECT * FROM missing"))))
        elif kind < 0.7:
            out += [Statement(rng.choice(_SETTINGS)), Statement(f"SHOW {rng.choice(_SHOWN)}")]
        else:
            name = rng.choice(("s1", "s1", "s2", "s3"))
            out.append(Statement(rng.choice(("SAVEPOINT ", "SAVEPOINT ", "ROLLBACK TO ", "RELEASE ")) + name))
    out.append(Statement(rng.choice(("COMMIT", "COMMIT", "ROLLBACK", "END", "ABORT"))))
    out += [Statement("RESET TimeZone"), Statement("RESET application_name")]
    return Block((*out, *[Statement(f"SELECT * FROM {t.name}") for t in tables]), True)


_CURSORS = "SELECT name, statement, is_holdable, is_binary FROM pg_cursors ORDER BY name"


def cursor(rng: random.Random, world: World) -> Block:
    queries = Queries(rng, world.tables)
    columns = Scope([Leaf(c.name, c.type) for t in world.tables for c in t.columns])
    types = [queries.expressions.any_type(columns) for _ in range(rng.choice((1, 2, 3)))]
    query = f"{queries.core(None, 1, types).text} ORDER BY {', '.join(str(k + 1) for k in range(len(types)))}"
    scroll, hold = rng.choice(("SCROLL ", "SCROLL ", "NO SCROLL ", "")), rng.choice(("", "", "", " WITH HOLD"))
    out = [Statement("BEGIN"), Statement(f"DECLARE c {scroll}CURSOR{hold} FOR {query}")]
    # Whether a cursor with neither word can go back depends on the plan.
    back = [
        "PRIOR",
        "FIRST",
        "LAST",
        "ABSOLUTE 2",
        "ABSOLUTE -1",
        "RELATIVE -2",
        "BACKWARD 3",
        "BACKWARD ALL",
        "-2",
        "RELATIVE 0",
    ]
    ways = ["NEXT", "1", "3", "FORWARD 2", "RELATIVE 1", "ALL", "FORWARD ALL", "0"] + (back if scroll else [])
    for _ in range(rng.randrange(2, 9)):
        out.append(
            Statement(
                f"{rng.choice(('FETCH', 'FETCH', 'MOVE'))} {rng.choice(ways)} {rng.choice(('FROM', 'IN'))} c", True
            )
        )
        if rng.random() < 0.12:
            out.append(Statement(rng.choice(("SAVEPOINT s", "SAVEPOINT s", "ROLLBACK TO s", _CURSORS))))
        if rng.random() < 0.1:
            text, _ = change(queries, world.tables)
            out.append(Statement(text))
    out.append(Statement(rng.choice(("CLOSE c", "FETCH c", "CLOSE ALL", "SAVEPOINT s"))))
    out.append(Statement(rng.choice(("COMMIT", "ROLLBACK"))))
    if hold:
        out += [Statement("FETCH 2 FROM c", True), Statement("CLOSE ALL")]
    return Block(tuple(out), True)


def current_row(rng: random.Random, world: World) -> Block:
    """Changes of the row that a cursor stands on."""
    tables = [t for t in world.tables if t.key]
    if not tables:
        return cursor(rng, world)
    table = rng.choice(tables)
    # Without a lock the plan says whether there is a sort, behind which PostgreSQL does not know the rows.
    lock = rng.choice(("UPDATE", "UPDATE", "NO KEY UPDATE", "SHARE"))
    items = rng.choice(("*", rng.choice(table.columns).name, "1"))
    query = f"SELECT {items} FROM {table.name} ORDER BY {', '.join(table.key)} FOR {lock}"
    out = [Statement("BEGIN"), Statement(f"DECLARE c CURSOR FOR {query}")]
    others = [c for c in table.columns if c.name not in (*table.key, *table.unique) and not c.generated]
    for _ in range(rng.randrange(1, 6)):
        out.append(Statement(f"MOVE {rng.choice(('NEXT', 'NEXT', '2', '0'))} FROM c"))
        if others and rng.random() < 0.7:
            column = rng.choice(others)
            new = literal(rng, column.type) if column.declared == column.type else "DEFAULT"
            out.append(Statement(f"UPDATE {table.name} SET {column.name} = {new} WHERE CURRENT OF c"))
        else:
            out.append(Statement(f"DELETE FROM {table.name} WHERE CURRENT OF c RETURNING *"))
    out += [Statement(rng.choice(("COMMIT", "COMMIT", "ROLLBACK"))), Statement(f"SELECT * FROM {table.name}")]
    return Block(tuple(out), True)


_TYPED = re.compile(r"'(?:[^']|'')*'::(\w+(?:\[\])?)")


def prepared(rng: random.Random, world: World) -> Block:
    """A statement whose literals have become parameters."""
    query = Queries(rng, world.tables).query()
    types: list[str] = []

    def parameter(match: re.Match[str]) -> str:
        if match[1] not in TYPES or rng.random() < 0.4:
            return match[0]
        types.append(match[1])
        return f"${len(types)}"

    text = _TYPED.sub(parameter, query.text)
    declared = f"({', '.join(types)})" if types else ""
    out = [Statement(f"PREPARE p{declared} AS {text}")]
    for _ in range(rng.choice((1, 2, 7))):
        given = ", ".join(literal(rng, t) for t in types)
        out.append(Statement(f"EXECUTE p{f'({given})' if types else ''}", query.ordered))
    if rng.random() < 0.1:
        out.append(Statement("SELECT name, statement, parameter_types, from_sql FROM pg_prepared_statements"))
    return Block((*out, Statement("DEALLOCATE p")))


def view(rng: random.Random, world: World) -> Block:
    """A query that is kept, and a table of its rows."""
    query = Queries(rng, world.tables).query()
    names = ", ".join(f"c{k}" for k in range(len(query.types)))
    kind = rng.choice(("VIEW", "VIEW", "MATERIALIZED VIEW", "TABLE"))
    out = [f"CREATE {kind} w ({names}) AS {query.text}", "SELECT * FROM w", "SELECT c0, count(*) FROM w GROUP BY c0"]
    if kind != "TABLE" and rng.random() < 0.3:
        table = rng.choice(world.tables)
        column = rng.choice(table.columns).name
        out += [f"ALTER TABLE {table.name} RENAME COLUMN {column} TO renamed", "SELECT * FROM w"]
        out += [f"ALTER TABLE {table.name} RENAME COLUMN renamed TO {column}", "SELECT * FROM w"]
    return Block((*(Statement(s, rows_of=query.text) for s in out), Statement(f"DROP {kind} w")))


def definition(rng: random.Random, world: World) -> Block:
    """Tables that are made, altered and dropped again."""
    table = random_table(rng, "d", [(c.declared, c.type) for t in world.tables for c in t.columns])
    other = rng.choice(table.columns)
    declared, kind = rng.choice(COLUMNS)
    value = quote(rng.choice(TYPES[kind].values[:3]))
    changes = (
        f"ADD COLUMN n {declared}",
        f"ADD COLUMN n {declared} DEFAULT {value}",
        f"ADD n {declared} NOT NULL",
        f"ADD n {declared} NOT NULL DEFAULT {value}, ADD m int4",
        "ADD COLUMN IF NOT EXISTS n int4",
        f"DROP COLUMN {other.name}",
        "DROP COLUMN n",
        f"RENAME COLUMN {other.name} TO r",
        f"ALTER COLUMN {other.name} SET NOT NULL",
        f"ALTER {other.name} DROP NOT NULL",
        f"ALTER COLUMN {other.name} SET DEFAULT {quote(rng.choice(TYPES[other.type].values[:3]))}",
        f"ALTER COLUMN {other.name} DROP DEFAULT",
        f"ADD CONSTRAINT e CHECK ({other.name} IS NOT NULL)",
        "DROP CONSTRAINT e",
        "DROP CONSTRAINT d_pkey",
        f"ADD PRIMARY KEY ({other.name}){rng.choice(('', '', ' DEFERRABLE'))}",
        f"ADD UNIQUE ({other.name})",
        f"ADD CONSTRAINT u UNIQUE ({other.name}, {rng.choice(table.columns).name})",
        f"ADD CONSTRAINT u UNIQUE ({other.name}) DEFERRABLE{rng.choice(('', ' INITIALLY DEFERRED'))}",
        f"ADD UNIQUE NULLS NOT DISTINCT ({other.name})",
        f"ADD CONSTRAINT u {rng.choice(('UNIQUE', 'PRIMARY KEY'))} USING INDEX i",
        "DROP CONSTRAINT u",
        f"ADD n text GENERATED ALWAYS AS ('<' || {other.name}::text) STORED",
        f"ALTER COLUMN {other.name} TYPE text",
        f"ALTER {other.name} TYPE text USING {other.name}::text || '.', ADD m int4 DEFAULT 4",
        f"ALTER {other.name} TYPE {declared} USING {value}",
        "ALTER n DROP EXPRESSION",
        f"ADD CONSTRAINT e CHECK ({other.name} IS NOT NULL) NOT VALID",
        "VALIDATE CONSTRAINT e",
        "RENAME CONSTRAINT e TO u",
        *(tuning(rng, other.name) for _ in range(5)),
    )
    others = (
        random_index(rng, table, "i") or "SELECT 1",
        random_index(rng, table) or "SELECT 1",
        f"CREATE UNIQUE INDEX i ON d ({other.name}){rng.choice(('', ' NULLS NOT DISTINCT'))}",
        "DROP INDEX i",
        "ALTER INDEX i RENAME TO j",
        "REINDEX TABLE d",
        f"REINDEX INDEX {rng.choice(('', 'CONCURRENTLY '))}i",
        f"ALTER INDEX i ALTER {rng.choice(('1', '2', 'expr'))} SET STATISTICS {rng.choice((-1, 7))}",
        f"CREATE INDEX CONCURRENTLY IF NOT EXISTS i ON d ({other.name})",
        "DROP INDEX CONCURRENTLY IF EXISTS i",
    )
    shown = (
        "SELECT indexname, indexdef FROM pg_indexes WHERE tablename = 'd' ORDER BY indexname",
        "SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'd'::regclass"
        " ORDER BY conname, 2",
        "SELECT column_name, column_default, generation_expression FROM information_schema.columns"
        " WHERE table_name = 'd' ORDER BY ordinal_position",
        f"SELECT * FROM d WHERE {other.name} IS NULL",
        *SHOWN,
    )
    out = [table.create(), *table.fill()]
    for _ in range(rng.randrange(1, 5)):
        out += [rng.choice(others)] if rng.random() < 0.4 else [f"ALTER TABLE d {rng.choice(changes)}"]
        out += ["SELECT * FROM d", rng.choice(shown)]
        if rng.random() < 0.3:
            out += [rng.choice(("INSERT INTO d DEFAULT VALUES", "TRUNCATE d", "DELETE FROM d")), "SELECT * FROM d"]
    out.append(rng.choice(("DROP TABLE d", "ALTER TABLE d RENAME TO e")))
    if rng.random() < 0.3:
        out = ["BEGIN", *out, rng.choice(("ROLLBACK", "COMMIT"))]
    elif len(out) % 2 == 0:  # even a small table is then altered online
        out = ["SET orrery.checkpoint_rows = 2", *out, "RESET orrery.checkpoint_rows"]
    return Block((*(Statement(s) for s in out), Statement("DROP TABLE IF EXISTS d, e")), True)


def family(rng: random.Random, world: World) -> Block:
    """Foreign keys."""
    return Block(tuple(Statement(s, " ORDER BY " in s) for s in family_statements(rng)), True)


def sequences(rng: random.Random, world: World) -> Block:
    return Block(tuple(Statement(s) for s in numbers.statements(rng)), True)


def rights(rng: random.Random, world: World) -> Block:
    """GRANT, SET ROLE, policies."""
    return Block(tuple(Statement(*s) for s in rights_statements(rng, world.tables)), True)


def role_changes(rng: random.Random, world: World) -> Block:
    return Block(tuple(Statement(s, " ORDER BY " in s) for s in roles.statements(rng)))


def made_types(rng: random.Random, world: World) -> Block:
    return Block(tuple(Statement(s, " ORDER BY " in s) for s in objects.types(rng)))


def names(rng: random.Random, world: World) -> Block:
    return Block(tuple(Statement(s, " ORDER BY " in s) for s in objects.names(rng)))


def single_call(rng: random.Random, world: World) -> Block:
    return Block((Statement(call(rng, world.calls)),))


def session_locks(rng: random.Random, _world: World) -> Block:
    return Block(tuple(session_lock_statements(rng)))


def two_phase(rng: random.Random, world: World) -> Block:
    return Block(tuple(two_phase_statements(rng, world.tables)), True)


Kind = Callable[[random.Random, World], Block]
KINDS: list[tuple[int, Kind]] = [
    (60, select),
    (20, single_call),
    (2, recursive),
    (1, made_types),
    (1, names),
    (15, data_change),
    (25, by_index),
    (4, other_literals),
    (5, transaction),
    (4, cursor),
    (2, current_row),
    (4, prepared),
    (4, view),
    (1, definition),
    (1, family),
    (1, sequences),
    (2, rights),
    (1, role_changes),
    (1, session_locks),
    (1, two_phase),
]


def random_blocks(
    rng: random.Random, world: World, statements: int, weighted: Sequence[tuple[int, Kind]] = tuple(KINDS)
) -> list[Block]:
    weights, kinds = [w for w, _ in weighted], [k for _, k in weighted]
    blocks, count = [], 0
    while count < statements:
        block = rng.choices(kinds, weights)[0](rng, world)
        blocks.append(block)
        count += len(block.statements)
    return blocks
