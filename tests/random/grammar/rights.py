"""Statements of a role that has been given something, and not everything."""

import random
from typing import Sequence

from .changes import change
from .queries import Queries
from .schema import Table

_ROLE = "ra"
_OF_TABLES = ("SELECT", "INSERT", "UPDATE", "DELETE", "SELECT, UPDATE", "ALL", "TRUNCATE")
_OF_COLUMNS = ("SELECT", "INSERT", "UPDATE", "SELECT", "REFERENCES")


# Of everybody at first: taken away, and given to the role or not.
_OF_ALL = ("EXECUTE ON FUNCTION lower(text)", "EXECUTE ON FUNCTION int4pl(int4, int4), count(*)",
           "EXECUTE ON FUNCTION length(text), abs(int4)", "USAGE ON TYPE int4", "USAGE ON TYPE text",
           "USAGE ON LANGUAGE sql")


def _restricted(rng: random.Random) -> tuple[list[str], list[str]]:
    """What takes a right away from everybody, perhaps all but the role, and what gives it back."""
    what = rng.choice(_OF_ALL)
    own = [f"GRANT {what} TO {_ROLE}"] if rng.random() < 0.3 else []
    return [f"REVOKE {what} FROM PUBLIC", *own], [f"GRANT {what} TO PUBLIC"]


def _grant(rng: random.Random, table: Table) -> tuple[str, str]:
    """GRANT and the REVOKE that undoes it."""
    if rng.random() < 0.5:
        what = rng.choice(_OF_TABLES)
    else:
        columns = rng.sample(table.columns, rng.randrange(1, len(table.columns) + 1))
        what = f"{rng.choice(_OF_COLUMNS)} ({', '.join(c.name for c in columns)})"
    return f"GRANT {what} ON {table.name} TO {_ROLE}", f"REVOKE {what} ON {table.name} FROM {_ROLE}"


def _policy(rng: random.Random, table: Table, other: Table) -> list[str]:
    column = rng.choice(table.columns).name
    condition = rng.choice((f"{column} IS NOT NULL", f"{column} IS NULL", "true", f"{column} = {column}"))
    if other is not table and rng.random() < 0.5:
        read = f"FROM {other.name} o WHERE o.{rng.choice(other.columns).name} IS NOT NULL"
        count = f"(SELECT count(*) {read} AND {table.name}.{column} IS NOT NULL) > 1"
        condition = rng.choice((f"EXISTS (SELECT 1 {read} AND {table.name}.{column} IS NOT NULL)", count))
    command = rng.choice(("", "", " FOR SELECT", " FOR UPDATE", " FOR DELETE"))
    kind = rng.choice(("", "", " AS RESTRICTIVE"))
    return [
        f"ALTER TABLE {table.name} ENABLE ROW LEVEL SECURITY",
        f"CREATE POLICY p ON {table.name}{kind}{command} USING ({condition})",
    ]


def statements(rng: random.Random, tables: Sequence[Table]) -> list[tuple[str, bool]]:
    """Each with whether its rows have one order only."""
    granted = [_grant(rng, rng.choice(tables)) for _ in range(rng.randrange(1, 5))]
    guarded = rng.choice(tables) if rng.random() < 0.3 else None
    taken, given_back = _restricted(rng) if rng.random() < 0.4 else ([], [])
    out = [(f"CREATE ROLE {_ROLE}", False), *((grant, False) for grant, _ in granted), *((s, False) for s in taken)]
    if guarded:
        out += [(s, False) for s in _policy(rng, guarded, rng.choice(tables))]
    out.append((f"SET ROLE {_ROLE}", False))
    for _ in range(rng.randrange(2, 7)):
        if rng.random() < 0.6:
            query = Queries(rng, tables).query()
            out.append((query.text, query.ordered))
        else:
            out.append((change(Queries(rng, tables), tables)[0], False))
        if rng.random() < 0.2:
            out += [("RESET ROLE", False), (rng.choice(granted)[1], False), (f"SET ROLE {_ROLE}", False)]
    out += [("RESET ROLE", False), *((s, False) for s in given_back)]
    if guarded:
        out += [(f"DROP POLICY p ON {guarded.name}", False)]
        out += [(f"ALTER TABLE {guarded.name} DISABLE ROW LEVEL SECURITY", False)]
    out += [(f"DROP OWNED BY {_ROLE}", False), (f"DROP ROLE {_ROLE}", False)]
    return out + [(f"SELECT * FROM {table.name}", False) for table in tables]
