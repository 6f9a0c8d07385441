"""Rows whose primary keys change while foreign keys refer to them and from them, with every action.

`name` stays with a row, so a condition on it finds the row under any key.
"""

import random

from harness.run import IS_LATER

NAMES = ("routes", "stops", "signs")
ROWS = tuple(f"SELECT * FROM {name} t ORDER BY t" for name in NAMES)
FILL = (
    "INSERT INTO routes VALUES (1, 'a', 0), (2, 'b', 0), (3, 'c', 0)",
    "INSERT INTO stops VALUES (1, 'a', 0, 1), (2, 'b', 0, 1), (3, 'c', 0, 2)",
    "INSERT INTO signs VALUES (1, 'a', 0, 1), (2, 'b', 0, 2), (3, 'c', 0, 2)",
)
ORPHANS = (
    "SELECT 'stops', id FROM stops WHERE parent NOT IN (SELECT id FROM routes) AND parent IS NOT NULL UNION ALL "
    "SELECT 'signs', id FROM signs WHERE parent NOT IN (SELECT id FROM stops) AND parent IS NOT NULL"
)
_ACTIONS = ("NO ACTION", "RESTRICT", "CASCADE", "CASCADE", "SET NULL", "SET DEFAULT")


def _actions(rng: random.Random) -> str:
    late = rng.choice(("", "", "", " DEFERRABLE INITIALLY DEFERRED"))
    return f"ON DELETE {rng.choice(_ACTIONS)} ON UPDATE {rng.choice(_ACTIONS)}{late}"


def schema(rng: random.Random) -> list[str]:
    """An action changes the key of a sign if its primary key includes the foreign key."""
    indexes = ("routes (name)", "stops (name)", "stops (parent)", "signs (parent) INCLUDE (n)")
    return [
        "CREATE TABLE routes (id int PRIMARY KEY, name text, n int)",
        f"CREATE TABLE stops (id int PRIMARY KEY, name text, n int, parent int DEFAULT 3 REFERENCES routes"
        f" {_actions(rng)})",
        f"CREATE TABLE signs (id int, name text, n int, parent int DEFAULT 3 REFERENCES stops {_actions(rng)},"
        f" PRIMARY KEY ({rng.choice(('id', 'id, parent'))}))",
        *(f"CREATE INDEX ON {index}" for index in indexes if rng.random() < 0.5),
    ]


def _one_row(rng: random.Random) -> str:
    return rng.choice((f"id = {rng.choice((1, 1, 2, 3, 7))}", f"name = '{rng.choice('aabc')}'"))


def _some_rows(rng: random.Random) -> str:
    return rng.choice((_one_row(rng), _one_row(rng), "id < 3", "n = 0", "true"))


def _new_row(rng: random.Random, table: str, key: int) -> str:
    """Its name is no other row's, so that a condition on a name changes one key at most."""
    parent = "" if table == "routes" else f", {rng.choice((1, 2, 3, 7))}"
    return f"({key}, 'new', 100{parent})"


def _move(rng: random.Random, table: str) -> str:
    def to(old: int, new: int) -> str:
        return f"UPDATE {table} SET id = {new} WHERE id = {old}"

    first, second = rng.sample((1, 2, 3), 2)
    return rng.choice(
        (
            f"UPDATE {table} SET id = {rng.choice((1, 7, 7, 8))} WHERE {_one_row(rng)}",
            f"UPDATE {table} SET id = -id, n = n + {rng.randrange(2)} WHERE {_some_rows(rng)}",
            f"{to(first, 7)}; {to(7, rng.choice((8, first)))}",
            f"{to(first, 9)}; {to(second, first)}; {to(9, second)}",
            f"{to(first, 7)}; DELETE FROM {table} WHERE id = 7",
            f"{to(first, 7)}; INSERT INTO {table} VALUES {_new_row(rng, table, first)}",
            f"DELETE FROM {table} WHERE id = {first}; INSERT INTO {table} VALUES {_new_row(rng, table, first)}",
            f"DELETE FROM {table} WHERE id = {first}; {to(second, first)}",
        )
    )


def _merge(rng: random.Random, table: str) -> str:
    action = rng.choice(("UPDATE SET n = n + 1", "UPDATE SET id = 8", "DELETE"))
    missing = rng.choice(("", f" WHEN NOT MATCHED THEN INSERT VALUES {_new_row(rng, table, 6)}"))
    # A row whose key changes meanwhile loses its source. There is no INSERT, which PostgreSQL 17 would also run for a
    # row without a source that was deleted meanwhile.
    if IS_LATER and rng.randrange(2):
        return (f"MERGE INTO {table} USING (SELECT {rng.choice((1, 1, 2))}) one (k) ON id = k"
                f" WHEN MATCHED THEN {action} WHEN NOT MATCHED BY SOURCE THEN UPDATE SET n = n + 10"
                " RETURNING merge_action(), *")
    return f"MERGE INTO {table} USING (SELECT 1) one ON {_one_row(rng)} WHEN MATCHED THEN {action}{missing}"


def change(rng: random.Random) -> str:
    table = rng.choice(("routes", "stops", "stops", "signs"))
    if rng.random() < 0.5:
        return _move(rng, table)
    strength = rng.choice(("UPDATE", "NO KEY UPDATE", "SHARE", "KEY SHARE"))
    conflict = rng.choice(("NOTHING", f"UPDATE SET n = {table}.n + 1", "UPDATE SET id = 8"))
    return rng.choice(
        (
            f"UPDATE {table} SET n = n + 1 WHERE {_some_rows(rng)}",
            f"DELETE FROM {table} WHERE {_some_rows(rng)}",
            f"DELETE FROM {rng.choice(NAMES[:2])} WHERE {_one_row(rng)}",
            f"SELECT * FROM {table} WHERE {_some_rows(rng)} FOR {strength}",
            f"INSERT INTO {table} VALUES {_new_row(rng, table, rng.choice((1, 2, 7)))}"
            f" ON CONFLICT ON CONSTRAINT {table}_pkey DO {conflict}",
            _merge(rng, table),
        )
    )
