"""Every pair of comparable types, where values of one are looked for among keys of the other. The values are equal as
one type and differ as another, so each path must choose PostgreSQL's operator."""

import itertools
from typing import Iterator

from . import Cell

STRINGS = ("a", "a ", "b ", "c")
FAMILIES = (
    {**dict.fromkeys(("text", "varchar", "label"), STRINGS), "name": STRINGS, "char(3)": ("a", "b", "d")},
    {
        "int2": ("1", "2"),
        "int8": ("1", "65538", "16777217", "9007199254740993"),
        "numeric": ("0.1", "1.0", "16777217", "9007199254740993"),
        "float4": ("0.1", "1", "16777216"),
        "float8": ("0.1", "1", "16777217", "9007199254740992"),
    },
    {
        "date": ("2020-01-01", "2020-01-02", "infinity"),
        "timestamp": ("2020-01-01", "2020-01-02 12:00", "infinity"),
        "timestamptz": ("2020-01-01", "2020-01-02 12:00", "-infinity"),
    },
)
PARENTS = {
    "plain": ["CREATE TABLE p (n int, k {type} PRIMARY KEY)"],
    "partitioned": [
        "CREATE TABLE p (n int, k {type} PRIMARY KEY) PARTITION BY LIST (k)",
        "CREATE TABLE p1 PARTITION OF p FOR VALUES IN ('{first}')",
        "CREATE TABLE p2 PARTITION OF p DEFAULT",
    ],
}
SETUP = ["CREATE DOMAIN label AS varchar"]


def _lookups(child: str, values: tuple[str, ...]) -> list[str]:
    return [
        *(f"INSERT INTO c VALUES ({n}, '{value}')" for n, value in enumerate(values)),
        *(f"SELECT n FROM p WHERE k {op} '{value}'::{child}" for value in values for op in ("=", "<", ">=")),
        "SELECT c.n, p.n FROM c JOIN p ON p.k = c.k",
        "SELECT n, (SELECT count(*) FROM p WHERE p.k = c.k) FROM c",
        "SELECT n FROM p WHERE k IN (SELECT k FROM c)",
        "SELECT n FROM p WHERE k = ANY (ARRAY(SELECT k FROM c))",
    ]


def _references(action: str, values: tuple[str, ...], key_count: int) -> list[str]:
    return [
        f"ALTER TABLE c ADD FOREIGN KEY (k) REFERENCES p ON DELETE {action}",
        *(f"INSERT INTO c VALUES ({n}, '{value}')" for n, value in enumerate(values)),
        "SAVEPOINT filled",
        *(step for n in reversed(range(key_count)) for step in (f"DELETE FROM p WHERE n = {n}", "SELECT n FROM c")),
        "ROLLBACK TO filled",
        "DELETE FROM p WHERE n > 0",
        "SELECT n FROM c",
    ]


def _validations(values: tuple[str, ...]) -> list[str]:
    return [step for value in values for step in (
        "SAVEPOINT empty", f"INSERT INTO c VALUES (0, '{value}')", "ALTER TABLE c ADD FOREIGN KEY (k) REFERENCES p",
        "ROLLBACK TO empty")]


def cells() -> Iterator[Cell]:
    for family, (layout, definition) in itertools.product(FAMILIES, PARENTS.items()):
        for (parent, keys), (child, values) in itertools.permutations(family.items(), 2):
            tables = [
                *(step.format(type=parent, first=keys[0]) for step in definition),
                *(f"INSERT INTO p VALUES ({n}, '{key}')" for n, key in enumerate(keys)),
                f"CREATE TABLE c (n int, k {child})",
                "CREATE INDEX ON c (k)",
            ]
            uses = {
                "lookup": _lookups(child, values),
                "cascade": _references("CASCADE", values, len(keys)),
                "restrict": _references("RESTRICT", values, len(keys)),
                "validate": _validations(values),
            }
            for use, steps in uses.items():
                yield Cell(f"{parent}/{child}/{layout}/{use}", [*tables, *steps])
