"""Texts that differ in their literals alone, as of drivers that write values into them: a server may share plans."""

import random

from .schema import Column, Table
from .types import TYPES, quote

_KEYS = ("int2", "int4", "int8", "numeric", "text", "varchar", "uuid", "jsonb")  # what applications look for
_ANY = ("0", "1", "7", "42", "-5", "77777777777", "", "a", "x'y", "{}", "2.5", " 1 ", "1970-01-01", "today", "t")

_NUMBERS = ("int2", "int4", "int8", "numeric", "float4", "float8")
_OPERANDS = ("0", "1", "7", "-5", "- 5", "40000", "2147483647", "-2147483648", "3000000000", "1.5", "-0.25", "2::int2")


def _value(rng: random.Random, column: Column) -> str:
    """Of the column's type, or not: the error is about the text that was sent."""
    known = TYPES.get(column.type)
    right = known is not None and rng.random() < 0.85
    value = rng.choice(known.values + known.ends if known and right else _ANY)
    if value.replace(".", "", 1).lstrip("-").isdigit() and rng.random() < 0.6:
        return value
    return quote(value) + (f"::{column.type}" if right and rng.random() < 0.15 else "")


def _assignment(rng: random.Random, column: Column, operator: str) -> str:
    if operator and column.type in _NUMBERS:
        return f"{column.name} = {column.name} {operator} {rng.choice(_OPERANDS)}"
    return f"{column.name} = {_value(rng, column)}"


def queries(rng: random.Random, table: Table) -> list[str]:
    unique = [c for c in table.columns if c.name in (*table.key, *table.unique)]
    usual = [c for c in table.columns if c.type in _KEYS]
    compared = [rng.choice(rng.choice((unique, usual, usual)) or table.columns) for _ in range(rng.choice((1, 1, 2)))]
    operators = [rng.choice(("=", "=", "@>")) if c.type in ("jsonb", "int4[]") else "=" for c in compared]
    glue = rng.choice((" AND ", " AND ", " OR "))
    columns = ", ".join(c.name for c in rng.sample(table.columns, rng.randrange(1, len(table.columns) + 1)))
    items = rng.choice(("*", columns, columns, "count(*)", f"{compared[0].name} IS NULL, {columns}"))
    end = rng.choice(("", "", ";", " LIMIT 1000000"))
    out = []
    for _ in range(rng.randrange(3, 6)):
        parts = [f"{c.name} {o} {_value(rng, c)}" for c, o in zip(compared, operators)]
        out.append(f"SELECT {items} FROM {table.name} WHERE {glue.join(parts)}{end}")
    return out


def changes(rng: random.Random, table: Table) -> list[str]:
    """New rows, and one row after the other changed."""
    plain = [c for c in table.columns if not c.generated]
    key = [c for c in plain if c.name in table.key]
    written = rng.sample(plain, rng.randrange(1, min(6, len(plain)) + 1))
    kind = rng.choice(("INSERT", "INSERT", "UPDATE", "DELETE")) if key else "INSERT"
    written = [c for c in written if kind == "INSERT" or c.name not in (*table.key, *table.unique)]
    returning = rng.choice(("", " RETURNING *", f" RETURNING {plain[0].name}, 5 AS five"))
    operator = rng.choice(("", "", "+", "-", "*", "/"))
    out = []
    for _ in range(rng.randrange(3, 6)):
        where = " AND ".join(f"{c.name} = {_value(rng, c)}" for c in key)
        if kind == "INSERT":
            names = ", ".join(c.name for c in {c.name: c for c in [*key, *written]}.values())
            values = ", ".join(_value(rng, c) for c in {c.name: c for c in [*key, *written]}.values())
            out.append(f"INSERT INTO {table.name} ({names}) VALUES ({values}){returning}")
        elif kind == "UPDATE" and written:
            sets = ", ".join(_assignment(rng, c, operator) for c in written)
            out.append(f"UPDATE {table.name} SET {sets} WHERE {where}{returning}")
        else:
            out.append(f"DELETE FROM {table.name} WHERE {where}{returning}")
    return out
