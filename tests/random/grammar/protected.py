"""A table behind privileges, policies and nested views, and statements of every kind that read and write it."""

import random
from typing import NamedTuple

ROLES = ("rp_one", "rp_two", "rp_user")
DROP = [
    "ROLLBACK",
    "RESET ROLE",
    "DROP TABLE IF EXISTS rp_child, rp_table, rp_list CASCADE",
    "DROP TYPE IF EXISTS rp_pair",
    f"DROP ROLE IF EXISTS {', '.join(ROLES)}",
]
CREATE = [
    *(f"CREATE ROLE {role}" for role in ROLES),
    "CREATE TYPE rp_pair AS (x int, y int)",
    "CREATE TABLE rp_list (k int PRIMARY KEY)",
    "CREATE TABLE rp_table (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL DEFAULT 2 CHECK (n < 50),"
    " w text DEFAULT 'default', a int[], j jsonb, p rp_pair, r int REFERENCES rp_list)",
    "CREATE TABLE rp_child (parent int REFERENCES rp_table)",
    "INSERT INTO rp_list VALUES (1), (2), (4), (5), (7)",
    "INSERT INTO rp_table SELECT g, 10 * g, g % 4, 'word' || g, ARRAY[g, 2, 3], jsonb_build_object('a', g, 'b', 0),"
    " ROW(g, 0)::rp_pair, 1 + g % 2 FROM generate_series(1, 6) g",
    "INSERT INTO rp_child VALUES (6)",
]
ROWS = "SELECT * FROM rp_table ORDER BY id"

# What a statement may assign to each column, and to a part of it.
_VALUES = {
    "id": ("1", "2", "3", "4", "7", "8", "9"),
    "u": ("10", "20", "77", "NULL", "NULL"),
    "n": ("0", "1", "2", "3", "3", "99", "NULL"),
    "w": ("'new'", "'word2'", "NULL"),
    "a": ("'{7,8}'",),
    "j": ("'{}'",),
    "p": ("ROW(8, 9)",),
    "r": ("1", "2", "3"),
    "c": ("5",),
}
_PARTS = {"a": "[2] = 5", "j": "['b'] = '5'", "p": ".y = 5"}


class Relation(NamedTuple):
    """`columns` has the name of each column by the table's column that it stands for; "c" is computed."""

    name: str
    columns: dict[str, str]
    is_sealed: bool  # all that hides rows is tested before the conditions of a statement


TABLE = Relation("rp_table", {name: name for name in _VALUES if name != "c"}, True)


def _condition(rng: random.Random, of: Relation, prefix: str = "") -> str:
    key = prefix + of.columns["id"]
    choices = [
        f"{key} > {rng.randrange(1, 4)}",
        f"{key} <> {rng.randrange(1, 5)}",
        f"abs({key} + 0) % 3 <> {rng.randrange(3)}",
        f"{key} IN (SELECT k FROM rp_list)",
        f"NOT EXISTS (SELECT FROM rp_list WHERE k = {key} + 3)",
        f"({key} < 5 OR current_user = '{rng.choice(ROLES)}')",
    ]
    if "n" in of.columns:
        choices += [f"{prefix}{of.columns['n']} {rng.choice(('> 0', '< 3', '<> 2'))}"] * 2
    return rng.choice(choices)


def _grants(rng: random.Random, of: Relation) -> list[str]:
    found = []
    for role in ROLES:
        if rng.random() < 0.6:
            found.append(f"GRANT ALL ON {of.name} TO {role}")
            continue
        for privilege in ("SELECT", "INSERT", "UPDATE", "DELETE"):
            columns = [name for name in of.columns.values() if rng.random() < 0.8]
            chance = rng.random()
            if chance < 0.4:
                found.append(f"GRANT {privilege} ON {of.name} TO {role}")
            elif chance < 0.85 and columns and privilege != "DELETE":
                found.append(f"GRANT {privilege} ({', '.join(columns)}) ON {of.name} TO {role}")
    return found


def _policies(rng: random.Random) -> list[str]:
    found = ["ALTER TABLE rp_table ENABLE ROW LEVEL SECURITY"]
    if rng.random() < 0.3:
        found.append("ALTER TABLE rp_table FORCE ROW LEVEL SECURITY")
    for number in range(rng.randrange(1, 5)):
        command = rng.choice(("ALL", "ALL", "SELECT", "INSERT", "UPDATE", "DELETE")) if number else "ALL"
        kind = "RESTRICTIVE" if number and rng.random() < 0.4 else "PERMISSIVE"
        role = rng.choice(("PUBLIC", *ROLES)) if number else "PUBLIC"
        using, check = (
            rng.choice(("true", "false")) if number and rng.random() < 0.3 else _condition(rng, TABLE) for _ in range(2)
        )
        text = f"CREATE POLICY p{number} ON rp_table AS {kind} FOR {command} TO {role}"
        if command != "INSERT":
            text += f" USING ({using})"
        if command == "INSERT" or command in ("ALL", "UPDATE") and rng.random() < 0.5:
            text += f" WITH CHECK ({check})"
        found.append(text)
    return found


def _view(rng: random.Random, number: int, base: Relation, hides: bool) -> tuple[Relation, list[str], bool]:
    """`hides`: a view below this one has a condition and is no barrier. Returns the same for the next one."""
    shown = [column for column in base.columns if column == "id" or rng.random() < 0.85]
    rng.shuffle(shown)
    values = {column: base.columns[column] for column in shown}
    if "c" not in values and rng.random() < 0.3:
        key = base.columns["id"]
        values["c"] = rng.choice((f"{key} * 2", f"(SELECT max(k) FROM rp_list WHERE k < {key})"))
    names = {column: f"{column}{number}" if rng.random() < 0.5 else column for column in values}
    options = [option for option in ("security_barrier", "security_invoker") if rng.random() < 0.35]
    name, has_condition = f"rp_view{number}", rng.random() < 0.7
    text = f"CREATE VIEW {name}" + (f" WITH ({', '.join(options)})" if options else "")
    text += f" AS SELECT {', '.join(f'{values[c]} AS {names[c]}' for c in values)} FROM {base.name}"
    text += f" WHERE {_condition(rng, base)}" if has_condition else ""
    text += rng.choice(("", "", " WITH LOCAL CHECK OPTION", " WITH CASCADED CHECK OPTION"))
    hides = hides or has_condition and "security_barrier" not in options
    view = Relation(name, names, not hides)
    found = [text]
    if rng.random() < 0.75:
        found.append(f"ALTER VIEW {name} OWNER TO {rng.choice(ROLES)}")
    for column in ("n", "w"):
        if column in names and rng.random() < 0.25:
            found.append(f"ALTER VIEW {name} ALTER {names[column]} SET DEFAULT {_VALUES[column][number % 2]}")
    return view, found + _grants(rng, view), hides


def setup(rng: random.Random) -> tuple[list[Relation], list[str]]:
    """The table and the views over it, and the statements that protect them. These follow CREATE."""
    found = [f"GRANT SELECT ON rp_list TO {role}" for role in ROLES if rng.random() < 0.75]
    if rng.random() < 0.2:
        found.append("GRANT rp_one TO rp_two")
    if rng.random() < 0.4:
        found.append("ALTER TABLE rp_list ENABLE ROW LEVEL SECURITY")
        found += [f"CREATE POLICY p{k} ON rp_list TO {role} USING (k <> {2 * k + 1})" for k, role in enumerate(ROLES)]
    if rng.random() < 0.4:
        found.append("ALTER TABLE rp_table OWNER TO rp_one")
    found += _grants(rng, TABLE) + (_policies(rng) if rng.random() < 0.55 else [])
    relations, hides = [TABLE], False
    for number in range(1, rng.randrange(2, 5)):
        view, statements, hides = _view(rng, number, relations[-1], hides)
        relations.append(view)
        found += statements
    return relations, found


class Statements:
    """Random statements about one relation, which they call x."""

    def __init__(self, rng: random.Random, of: Relation) -> None:
        self.rng, self.of, self.key = rng, of, of.columns["id"]

    def any(self) -> str:
        """The rows of COPY FROM follow it, behind a newline."""
        kinds = [self.select, self.insert, self.upsert, self.upsert, self.update, self.update, self.delete]
        if self.of == TABLE or self.rng.random() < 0.1:
            kinds += [self.merge, self.merge, self.copy]
        if self.of.is_sealed and "w" in self.of.columns:
            kinds.append(self.probe)
        return self.rng.choice(kinds)()

    def _some(self, most: int) -> list[str]:
        columns = [column for column in self.of.columns if column != "c" or self.rng.random() < 0.3]
        return self.rng.sample(columns, min(len(columns), self.rng.randrange(1, most + 1)))

    def _names(self, columns: list[str]) -> str:
        return ", ".join(self.of.columns[column] for column in columns)

    def _value(self, column: str) -> str:
        return "DEFAULT" if column != "id" and self.rng.random() < 0.12 else self.rng.choice(_VALUES[column])

    def _read(self) -> str:
        return "x.*" if self.rng.random() < 0.2 else ", ".join(f"x.{self.of.columns[c]}" for c in self._some(2))

    def _where(self) -> str:
        by_key = f" WHERE x.{self.key} = {self.rng.randrange(1, 7)}"
        return self.rng.choice(("", by_key, by_key, f" WHERE {_condition(self.rng, self.of, 'x.')}"))

    def _set(self) -> str:
        parts = []
        for column in self._some(2):
            name = self.of.columns[column]
            if column in _PARTS and self.rng.random() < 0.8:
                parts.append(name + _PARTS[column])
            elif column in ("id", "n") and self.rng.random() < 0.4:
                parts.append(f"{name} = x.{name} + {10 if column == 'id' else 1}")
            else:
                parts.append(f"{name} = {self._value(column)}")
        return "SET " + ", ".join(parts)

    def _row(self, columns: list[str]) -> str:
        return f"({', '.join(self._value(column) for column in columns)})"

    def _inserted(self) -> list[str]:
        return ["id", *(column for column in self._some(3) if column != "id")]

    def _insert(self) -> str:
        columns = self._inserted()
        rows = "VALUES " + ", ".join(self._row(columns) for _ in range(self.rng.choice((1, 1, 2))))
        if self.rng.random() < 0.2:
            rows = "SELECT " + ", ".join(self.rng.choice(_VALUES[c]) + "::rp_pair" * (c == "p") for c in columns)
        return f"INSERT INTO {self.of.name} AS x ({self._names(columns)}) {rows}"

    def _returning(self, change: str) -> str:
        chance = self.rng.random()
        if chance < 0.5:
            return change
        change += f" RETURNING {self._read() if chance < 0.9 else 1}"
        return self.rng.choice((change, change, change, f"WITH c AS ({change}) TABLE c", f"COPY ({change}) TO STDOUT"))

    def select(self) -> str:
        lock = " FOR UPDATE" if self.rng.random() < 0.2 else ""
        return f"SELECT {self._read()} FROM {self.of.name} x{self._where()}{lock}"

    def insert(self) -> str:
        return self._returning(self._insert())

    def upsert(self) -> str:
        if self.rng.random() < 0.2:
            return self._returning(f"{self._insert()} ON CONFLICT {self.rng.choice(('', f'({self.key})'))} DO NOTHING")
        column = self.of.columns[self._some(1)[0]]
        assignments = f"SET {column} = excluded.{column}" if self.rng.random() < 0.3 else self._set()
        return self._returning(f"{self._insert()} ON CONFLICT ({self.key}) DO UPDATE {assignments}{self._where()}")

    def update(self) -> str:
        if self.rng.random() < 0.15:
            joined = f"FROM (VALUES (2), (3)) s (k) WHERE s.k = x.{self.key}"
            return self._returning(f"UPDATE {self.of.name} x {self._set()} {joined}")
        return self._returning(f"UPDATE {self.of.name} x {self._set()}{self._where()}")

    def delete(self) -> str:
        return self._returning(f"DELETE FROM {self.of.name} x{self._where()}")

    def merge(self) -> str:
        columns = self._inserted()
        actions = [
            f"WHEN MATCHED AND {_condition(self.rng, self.of, 'x.')} THEN DELETE",
            f"WHEN MATCHED THEN UPDATE {self._set()}",
            f"WHEN NOT MATCHED THEN INSERT ({self._names(columns)}) VALUES {self._row(columns)}",
        ]
        chosen = [action for action in actions if self.rng.random() < 0.6] or ["WHEN MATCHED THEN DO NOTHING"]
        source = f"(VALUES ({self.rng.randrange(1, 9)})) s (v)"
        return f"MERGE INTO {self.of.name} x USING {source} ON x.{self.key} = s.v {' '.join(chosen)}"

    def copy(self) -> str:
        if self.rng.random() < 0.4:
            return f"COPY {self.of.name} ({self._names(self._some(3))}) TO STDOUT"
        columns = ["id", *(c for c in ("u", "n", "r") if c in self.of.columns and self.rng.random() < 0.6)]
        row = ",".join(self.rng.choice(_VALUES[column]) for column in columns)
        return f"COPY {self.of.name} ({self._names(columns)}) FROM STDIN (FORMAT csv, NULL 'NULL')\n{row}\n"

    def probe(self) -> str:
        """Its condition fails for the first row that it sees, with a value of that row in the error."""
        test = f"x.{self.of.columns['w']}::int = 0"
        test += f" AND x.{self.key} = {self.rng.randrange(1, 7)}" if self.rng.random() < 0.5 else ""
        return self.rng.choice((
            f"SELECT 1 FROM {self.of.name} x WHERE {test}",
            f"UPDATE {self.of.name} x SET {self.key} = 0 WHERE {test}",
            f"DELETE FROM {self.of.name} x WHERE {test}",
            f"INSERT INTO {self.of.name} AS x ({self.key}) VALUES ({self.rng.randrange(1, 7)})"
            f" ON CONFLICT ({self.key}) DO UPDATE SET {self.key} = 0 WHERE x.{self.of.columns['w']}::int = 0",
        ))
