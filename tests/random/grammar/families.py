"""Tables that refer to each other: two that hold keys, two that need them. Values are few, so that keys are met."""

import random

_ACTIONS = ("", "", " ON DELETE CASCADE", " ON DELETE SET NULL", " ON DELETE SET DEFAULT", " ON DELETE RESTRICT")
_UPDATES = ("", "", " ON UPDATE CASCADE", " ON UPDATE SET NULL", " ON UPDATE SET DEFAULT", " ON UPDATE RESTRICT")
_LATE = ("", "", "", " DEFERRABLE", " DEFERRABLE INITIALLY DEFERRED")
NAMES = ("family", "members", "friends")
ROWS = tuple(f"SELECT * FROM {name} t ORDER BY t" for name in NAMES)
_REFERENCES = (("members", "family", "family"), ("members", "chief", "members"), ("friends", "one", "members"),
               ("friends", "other", "members"))
ORPHANS = " UNION ALL ".join(
    f"SELECT '{child}', id FROM {child} c WHERE c.{key} NOT IN (SELECT id FROM {parent}) AND c.{key} IS NOT NULL"
    for child, key, parent in _REFERENCES)


def _how(rng: random.Random) -> str:
    return rng.choice(_ACTIONS) + rng.choice(_UPDATES) + rng.choice(_LATE)


def schema(rng: random.Random) -> list[str]:
    full = rng.choice(("", "", " MATCH FULL"))
    pair = f"FOREIGN KEY (a, b) REFERENCES family (a, b){full}{_how(rng)}"
    return [
        "CREATE TABLE family (id int PRIMARY KEY, a int, b int, note text, UNIQUE (a, b))",
        f"CREATE TABLE members (id int PRIMARY KEY, family int DEFAULT 1 REFERENCES family{_how(rng)}, a int, b int,"
        f" chief int REFERENCES members{_how(rng)}, {pair})",
        f"CREATE TABLE friends (id int PRIMARY KEY{rng.choice(_LATE)}, one int REFERENCES members{_how(rng)},"
        f" other int DEFAULT 2 REFERENCES members{_how(rng)})",
        *(["CREATE INDEX ON members (family)"] if rng.random() < 0.5 else []),
        *(["CREATE INDEX ON friends (one)"] if rng.random() < 0.5 else []),
    ]


FILL = (
    "INSERT INTO family VALUES (1, 1, 1, 'x'), (2, 1, 2, 'y'), (3, 2, NULL, 'z')",
    "INSERT INTO members VALUES (1, 1, 1, 1, NULL), (2, 1, NULL, NULL, 1), (3, 2, 1, 2, 3)",
    "INSERT INTO friends VALUES (1, 1, 2), (2, 2, NULL), (3, 3, 3)",
)

# One statement changes a key, deletes another, and gives that to a third row. Each part waits for the one before it.
REUSE = ("WITH u AS (UPDATE family SET id = 9 WHERE id = 1 RETURNING id),"
         " d AS (DELETE FROM family WHERE id = 3 AND EXISTS (TABLE u) RETURNING id)"
         " UPDATE family SET id = d.id FROM d WHERE family.id = 2")


def _number(rng: random.Random) -> str:
    return rng.choice(("1", "1", "2", "2", "3", "4", "5", "NULL"))


def _row(rng: random.Random, count: int) -> str:
    return f"({rng.randrange(1, 7)}, {', '.join(_number(rng) for _ in range(count))})"


def _which(rng: random.Random, column: str) -> str:
    return rng.choice((f" WHERE id = {rng.randrange(1, 5)}", f" WHERE {column} = {rng.randrange(1, 4)}",
                       " WHERE id < 3", ""))


def change(rng: random.Random) -> str:
    name, column, count = rng.choice((("family", "a", 2), ("members", "family", 4), ("friends", "one", 2)))
    note = ", note" if name == "family" else ""
    kind = rng.randrange(10)
    if kind < 3:
        rows = ", ".join(_row(rng, count) for _ in range(rng.choice((1, 1, 1, 2, 3))))
        return f"INSERT INTO {name} VALUES {rows}{rng.choice(('', '', ' ON CONFLICT DO NOTHING'))}"
    if kind < 6:
        return f"DELETE FROM {name}{_which(rng, column)}"
    columns = {"family": ("id", "a", "b"), "members": ("family", "a", "b", "chief"), "friends": ("one", "other")}[name]
    if note and rng.random() < 0.2:
        return f"UPDATE family SET note = note || 'x'{_which(rng, column)}"
    return f"UPDATE {name} SET {rng.choice(columns)} = {_number(rng)}{_which(rng, column)}"


def constraint(rng: random.Random) -> str:
    """A foreign key that comes when there are rows, is looked at later, and goes."""
    name, columns = rng.choice((("members", ("a", "b", "chief")), ("friends", ("one", "other"))))
    later = rng.choice(("", " NOT VALID"))
    return f"ALTER TABLE {name} " + rng.choice((
        f"ADD CONSTRAINT late FOREIGN KEY ({rng.choice(columns)}) REFERENCES family{_how(rng)}{later}",
        "VALIDATE CONSTRAINT late",
        "DROP CONSTRAINT late",
        f"ALTER CONSTRAINT late {rng.choice(('DEFERRABLE', 'NOT DEFERRABLE', 'DEFERRABLE INITIALLY DEFERRED'))}",
    ))


def statements(rng: random.Random) -> list[str]:
    """A life of such tables, from their making to their end."""
    out = [*schema(rng), *FILL, "BEGIN", REUSE, *ROWS, "ROLLBACK"]
    for _ in range(rng.randrange(3, 12)):
        if rng.random() < 0.25:
            out.append(constraint(rng))
            continue
        in_block = rng.random() < 0.4
        some = [change(rng) for _ in range(rng.randrange(1, 4) if in_block else 1)]
        if in_block:
            some = ["BEGIN", *rng.choice(([], [], ["SET CONSTRAINTS ALL DEFERRED"])), *some]
            some += rng.choice(([], [], ["SET CONSTRAINTS ALL IMMEDIATE"]))
            some.append(rng.choice(("COMMIT", "COMMIT", "ROLLBACK")))
        out += [*some, rng.choice(ROWS)]
    out += [
        *ROWS,
        "SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE contype = 'f' ORDER BY conname, 2",
        rng.choice(("TRUNCATE family", "DROP TABLE family", "ALTER TABLE members DROP COLUMN a",
                    "TRUNCATE family CASCADE")),
        "DROP TABLE IF EXISTS family, members, friends CASCADE",
    ]
    return out
