"""Queries of the kinds that ORMs write, over a fixed schema. Each has one result, whatever its plan."""

from typing import NamedTuple

SCHEMA = """
CREATE TABLE teams (id int PRIMARY KEY, name varchar(40) NOT NULL UNIQUE, state text NOT NULL, score int,
  made date NOT NULL);
CREATE TABLE users (id int PRIMARY KEY, team smallint NOT NULL, boss int, name varchar(40) NOT NULL UNIQUE,
  state text NOT NULL, score int, made timestamp NOT NULL);
CREATE TABLE posts (id bigint PRIMARY KEY, author int NOT NULL, editor int, name text NOT NULL, state text NOT NULL,
  score int, made timestamptz NOT NULL);
CREATE TABLE notes (id int NOT NULL UNIQUE, post int, no int, author int, name text, state text, score int,
  made timestamptz, PRIMARY KEY (post, no));
INSERT INTO teams SELECT g, {common}, date '2024-01-01' + g * 300 / {teams} FROM generate_series(1, {teams}) g;
INSERT INTO users SELECT g, g * 7 % {teams} + 1, nullif(g / 4, 0), {common}, {made} FROM generate_series(1, {rows}) g;
INSERT INTO posts SELECT g, g * 13 % ({rows} / 3) + 1, CASE WHEN g % 4 = 0 THEN g * 17 % {rows} END, {common}, {made}
  FROM generate_series(1, {rows}) g;
INSERT INTO notes SELECT g, g / 4 * 3 + 1, g % 4, CASE WHEN g % 9 > 0 THEN g * 31 % ({rows} / 2) END, {common},
  CASE WHEN g % 50 > 0 THEN {made} END FROM generate_series(1, {rows}) g;
CREATE INDEX ON users (team, made);
CREATE INDEX ON users (boss);
CREATE INDEX ON users (made);
CREATE INDEX ON users (upper(name));
CREATE INDEX ON posts (author, made DESC);
CREATE INDEX ON posts (editor) WHERE editor IS NOT NULL;
CREATE INDEX ON posts (state, score);
CREATE INDEX ON posts (made);
CREATE INDEX ON posts (name);
CREATE INDEX ON notes (author);
CREATE INDEX ON notes (made DESC NULLS LAST);
CREATE INDEX ON notes (score, state);
VACUUM ANALYZE teams, users, posts, notes"""
TABLES = ("teams", "users", "posts", "notes")
REFERENCES = (("users", "team", "teams"), ("users", "boss", "users"), ("posts", "author", "users"),
              ("posts", "editor", "users"), ("notes", "post", "posts"), ("notes", "author", "users"))
HIDDEN_SCORE = 3


def setup(rows):
    common = ("md5(g::text), CASE WHEN g % 97 = 0 THEN 'rare' WHEN g % 5 = 0 THEN 'some' ELSE 'most' END,"
              f" nullif(g * 37 % {scores(rows)}, 0)")
    made = f"timestamp '2024-01-01' + g / 2 * interval '{2 * 300 * 86400 // rows} seconds'"
    return SCHEMA.format(rows=rows, teams=size("teams", rows), common=common, made=made).split(";\n")


def scores(rows):
    return max(11, rows // 100)


def size(table, rows):
    return max(20, rows // 100) if table == "teams" else rows


class Source(NamedTuple):
    table: str
    alias: str


class Queries:
    """With `probes`, some conditions fail with a division by zero for a row that has HIDDEN_SCORE."""

    def __init__(self, rng, rows, probes=False):
        self.rng, self.rows, self.probes, self.aliases = rng, rows, probes, 0

    def pick(self, *choices):
        return self.rng.choice(choices)

    def source(self, table=None):
        self.aliases += 1
        return Source(table or self.pick(*TABLES[1:]), f"t{self.aliases}")

    def key(self, table):
        return self.rng.randint(1, size(table, self.rows) // self.pick(1, 3))

    def link(self, source):
        """A related table, the column of `source` and the column that it equals."""
        links = [(parent, column, "id") for child, column, parent in REFERENCES if child == source.table]
        links += [(child, "id", column) for child, column, parent in REFERENCES if parent == source.table]
        table, own, other = self.pick(*links)
        related = self.source(table)
        return related, f"{source.alias}.{own}", f"{related.alias}.{other}"

    def narrow(self, source):
        """A condition that few rows of a large table pass."""
        a = source.alias
        column, parent = self.pick(("id", source.table), *((c, p) for t, c, p in REFERENCES if t == source.table))
        one, two, three = (self.key(parent) for _ in range(3))
        day = f"'2024-{self.rng.randint(1, 9):02}-{self.rng.randint(1, 28):02}'"
        prefix = f"{self.rng.getrandbits(12):03x}"[:3 if self.rows > 5000 else 1]
        time = self.pick("date", "timestamp", "timestamptz")
        return self.pick(
            f"{a}.{column} = {one}", f"{a}.{column} = {one}::bigint", f"{a}.{column} IN ({one}, {two}, {three})",
            f"{a}.{column} = ANY ('{{{one},{two}}}'::int[])", f"{a}.{column} BETWEEN {one} AND {one + 9}",
            f"NOT ({a}.id < {one} OR {a}.id > {one + 30})", f"{a}.id > 0 AND {a}.id >= {one} AND {a}.id < {one + 20}",
            f"{a}.made >= {time} {day} AND {a}.made < {time} {day} + interval '1 day'", f"{a}.made = {time} {day}",
            f"{a}.name LIKE '{prefix}%'", f"starts_with({a}.name, '{prefix}')", f"{a}.name ~ '^{prefix}.'",
            f"{a}.name = md5('{one}')", f"upper({a}.name) = upper(md5('{one}'))",
            f"({a}.id = {one} OR {a}.{column} = {two} OR {a}.name = md5('{three}'))",
            f"({a}.{column}, {a}.state) IN (({one}, 'most'), ({two}, 'some'))",
            f"{a}.state = 'some' AND {a}.score = {one % scores(self.rows)}", f"{a}.score = {one % scores(self.rows)}")

    def wide(self, source):
        a = source.alias
        if self.probes and self.rng.random() < 0.6:
            return f"100 / ({a}.score - {HIDDEN_SCORE}) < 40"
        return self.pick(
            f"{a}.state = 'most'", f"{a}.state = 'rare'", f"{a}.state <> 'most'", f"{a}.state IN ('some', 'rare')",
            f"{a}.score IS NOT NULL", f"{a}.score > {scores(self.rows) // 2}", f"{a}.name LIKE '%a1%'",
            f"{a}.id > {self.key(source.table)}", f"{a}.made < date '2024-06-01'", f"coalesce({a}.score, 0) % 2 = 0",
            f"({a}.made, {a}.id) < ('2024-05-05', 77)")

    def condition(self, source, depth=0):
        chance = self.rng.random()
        if chance < 0.7 or depth > 1:
            return self.narrow(source) if chance < (0.45 if self.rows > 5000 else 0.2) else self.wide(source)
        related, own, other = self.link(source)
        rows = f"FROM {related.table} {related.alias} WHERE {self.condition(related, depth + 1)}"
        exists = f"EXISTS (SELECT 1 {rows} AND {other} = {own})"
        return self.pick(
            exists, exists, f"NOT {exists}", f"{own} IN (SELECT {other} {rows})",
            f"{own} NOT IN (SELECT {other} {rows})",
            f"({own}, {source.alias}.state) IN (SELECT {other}, {related.alias}.state {rows})",
            f"{own} = (SELECT max({other}) {rows})", f"({exists} OR {self.wide(source)})",
            f"{own} IN (SELECT {other} {rows} ORDER BY {related.alias}.id LIMIT 10)",
            f"EXISTS (SELECT 1 {rows} AND {other} = {own} AND {related.alias}.score < {source.alias}.score)",
            f"{self.narrow(source)} AND (SELECT count(*) {rows} AND {other} = {own}) < 2")

    def joins(self):
        sources = [self.source()]
        text = f"{sources[0].table} {sources[0].alias}"
        for _ in range(self.pick(0, 0, 1, 1, 1, 2, 2, 3, 4)):
            related, own, other = self.link(self.pick(*(s for s in sources if s.table != "teams")))
            kind = self.pick("JOIN", "JOIN", "LEFT JOIN", *(("RIGHT JOIN", "FULL JOIN") if self.rows < 5000 else ()))
            table = self.pick(*[related.table] * 5,
                              f"(SELECT * FROM {related.table} {related.alias} WHERE {self.wide(related)})")
            if self.probes and self.rng.random() < 0.2:
                other += f" + 0 / ({related.alias}.score - {HIDDEN_SCORE})"
            more = f" AND {self.wide(self.pick(related, related, *sources))}" if self.rng.random() < 0.2 else ""
            text += f" {kind} {table} {related.alias} ON {other} = {own}{more}"
            sources.append(related)
        return sources, text

    def where(self, sources, must_narrow):
        conditions = [self.condition(self.pick(*sources)) for _ in range(self.pick(0, 0, 1, 1, 2))]
        if must_narrow and (self.rows > 5000 or self.rng.random() < 0.4):
            conditions.append(self.narrow(self.pick(*sources)))
        if len(sources) > 1 and self.rng.random() < 0.1:
            a, b = self.rng.sample(sources, 2)
            conditions.append(self.pick(f"{a.alias}.id IS NULL", f"({self.narrow(a)} AND {self.wide(b)}"
                                        f" OR {self.narrow(a)} AND {self.wide(b)})"))
        return " WHERE " + " AND ".join(conditions) if conditions else ""

    def column(self, source):
        own = [column for table, column, _ in REFERENCES if table == source.table]
        return f"{source.alias}.{self.pick('id', 'id', 'made', 'made', 'name', 'score', 'state', *own)}"

    def query(self):
        self.aliases = 0
        sources, tables = self.joins()
        first, direction = self.pick(sources[0], *sources), self.pick("", " DESC")
        ids = ", ".join(f"{s.alias}.id{direction}" for s in (first, *(s for s in sources if s != first)))
        column, a = self.column(first), first.alias
        order = f"{column}{self.pick(direction, direction, ' DESC NULLS LAST')}, {ids}"
        limit = f" LIMIT {self.pick(1, 10, 25, 50)}{self.pick('', '', ' OFFSET 40')}"
        some = f"FROM {tables}{self.where(sources, False)}"
        few = f"FROM {tables}{self.where(sources, True)}"
        related, own, other = self.link(first)
        r, relation = related.alias, f"{related.table} {related.alias}"
        page = f"SELECT {a}.*, {self.column(sources[-1])} {some} ORDER BY {order}{limit}"
        window = self.pick("row_number()", f"sum({a}.score)", f"lead({a}.id, 3)", f"lag({a}.id)")
        return self.pick(
            page, page, page, f"SELECT * {few} ORDER BY {ids}", f"SELECT count(*), sum({a}.score) {few}",
            f"SELECT EXISTS (SELECT 1 {some})", f"SELECT min({column}), max({column}) {few}",
            f"SELECT max({column}) FROM {first.table} {a}{self.where([first], False)}",
            f"SELECT DISTINCT {column} {some} ORDER BY 1{direction}{limit}",
            f"SELECT DISTINCT ON ({column}) {column}, {a}.id {some} ORDER BY {order}{limit}",
            f"SELECT {column}, count(*), max({sources[-1].alias}.score) {some} GROUP BY 1 ORDER BY 1{direction}{limit}",
            f"SELECT {column}, {a}.score % 3, count(*) {few} GROUP BY 2, 1 ORDER BY 1, 2",
            f"SELECT {a}.id, (SELECT {self.pick('count(*)', f'max({r}.made)')} FROM {relation} WHERE {other} = {own})"
            f" {self.pick(f'{few} ORDER BY {ids}', f'{some} ORDER BY {order}{limit}')}",
            f"SELECT {a}.id, g.n FROM {tables} LEFT JOIN (SELECT {other} AS k, count(*) AS n FROM {relation}"
            f" GROUP BY 1) g ON g.k = {own}{self.where(sources, True)} ORDER BY {ids}",
            f"SELECT {a}.id, l.id FROM {tables} CROSS JOIN LATERAL (SELECT {r}.id FROM {relation} WHERE {other} = {own}"
            f" ORDER BY {r}.made DESC, {r}.id LIMIT 2) l{self.where(sources, True)} ORDER BY 1, 2",
            f"SELECT count(*) FROM {first.table} {a} JOIN {relation} ON"
            f" {self.pick(f'{own} IN ({other}, {r}.id)', f'{other} BETWEEN {own} - 1 AND {own} + 1')}"
            f" WHERE {a}.id IN ({self.key(first.table)}, 7)",
            f"SELECT {a}.id, {window} OVER (ORDER BY {order}) {some} ORDER BY {order}{limit}",
            f"SELECT * FROM (SELECT {a}.id, rank() OVER (ORDER BY {a}.made{direction}) AS n {some}) w"
            " WHERE n <= 15 ORDER BY 1, 2 LIMIT 99",
            f"SELECT {a}.id, {window} OVER (PARTITION BY {column} ORDER BY {ids}) {few} ORDER BY {order}",
            f"SELECT * FROM (SELECT {a}.id, {a}.name {some} UNION ALL SELECT id, name FROM {related.table}) u"
            f" ORDER BY 1{direction}, 2{limit}")
