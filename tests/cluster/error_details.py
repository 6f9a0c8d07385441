#!/usr/bin/python3
"""What errors say beside their message: the line of a COPY, the statements of a deadlock between two nodes' clients."""

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError, message

COPIES = (
    # What the client sends, how it ends, SQLSTATE and CONTEXT.
    ("k FROM STDIN", b"1\ta\t1\n2\tb\tx\n", "c", "22P02", 'COPY k, line 2, column n: "x"'),
    ("k FROM STDIN", b"1\ta\t1\n2\tb\n", "c", "22P04", 'COPY k, line 2: "2\tb"'),
    ("k FROM STDIN", b"1\ta\t1\n2\ta\\tb\t7\n1\tc\tx\n", "c", "23514", 'COPY k, line 2: "2\ta\\tb\t7"'),
    ("k FROM STDIN", b"1\ta\t1\n2\t\\N\t1\n1\tc\t1\n", "c", "23502", 'COPY k, line 2: "2\t\\N\t1"'),
    ("k FROM STDIN WHERE id <> 3", b"3\ta\t1\n2\t\\N\t1\n", "c", "23502", 'COPY k, line 2: "2\t\\N\t1"'),
    ("k FROM STDIN", b"9\ta\t1\n3\tb\t1\n1\tc\t1\n", "c", "23505", "COPY k, line 2"),
    ("k FROM STDIN", b"5\ta\t1\n5\tb\t1\n3\tc\t1\n", "c", "23505", "COPY k, line 2"),
    ("k FROM STDIN (FORMAT csv)", b'6,"a\nx",1\n3,b,1\n', "c", "23505", "COPY k, line 2"),
    ("k FROM STDIN", b"".join(b"%d\ta\t1\n" % (n % 3000 + 10) for n in range(3001)), "c", "23505", "COPY k, line 3001"),
    # What came before the client gave up has the first word.
    ("k FROM STDIN", b"1\ta\t1\n2\tb\tx\n", "f", "22P02", 'COPY k, line 2, column n: "x"'),
    ("k FROM STDIN", b"1\ta\t1\n2\tb\tx", "f", "57014", "COPY k, line 2"),
    ("k FROM STDIN", b"3\ta\t1\n", "f", "57014", "COPY k, line 2"),
)


def copies(session):
    session.query("CREATE TABLE k (id int PRIMARY KEY, v text NOT NULL, n int CHECK (n < 5))")
    session.query("INSERT INTO k VALUES (3, 'a', 1)")
    for what, data, end, sqlstate, where in COPIES:
        last = message("c") if end == "c" else message("f", b"enough\0")
        session.send(message("Q", f"COPY {what}\0".encode()) + message("d", data) + last)
        try:
            session.results()
            got = ("nothing", "")
        except ServerError as error:
            got = (error.sqlstate, error.fields.get("W"))
        check(got == (sqlstate, where), f"COPY {what} of {data[:60]!r}: {got}; expected: {(sqlstate, where)}")


# Statements, then the DETAIL of the last one's error: values as they were written.
KEYS = (
    ("INSERT INTO n VALUES (1, 1.50, 7.0)", "INSERT INTO n VALUES (1.00, 2, 8)", "Key (a)=(1.00) already exists."),
    ("INSERT INTO n VALUES (2.50, 1.500, 9)", "Key (b)=(1.500) already exists."),
    ("INSERT INTO n VALUES (3, 3, 3), (4, 4, 7.000)", "Key (c, d)=(7.000, x  ) already exists."),
    ("UPDATE n SET b = 0.10", "INSERT INTO n VALUES (5, 0.10, 5)", "Key (b)=(0.10) already exists."),
    ("INSERT INTO n VALUES (6, 6, 6.60), (7, 7, 6.6)", "Key (c, d)=(6.6, x  ) already exists."),
    ("ALTER TABLE n ADD e numeric DEFAULT 1.10", "INSERT INTO n VALUES (8, 8, 8)", "CREATE UNIQUE INDEX ON n (e)",
     "Key (e)=(1.10) is duplicated."),
    # A key is shown to who may read its columns.
    ("CREATE ROLE keeper", "GRANT INSERT ON n TO keeper", "GRANT SELECT (a) ON n TO keeper", "SET ROLE keeper",
     "INSERT INTO n VALUES (1, 20, 20)", "Key (a)=(1) already exists."),
    ("INSERT INTO n VALUES (20, 0.1, 20)", None),
    ("RESET ROLE", "INSERT INTO n VALUES (20, 0.1, 20)", "Key (b)=(0.1) already exists."),
    # Names are written as SQL has them.
    ("""CREATE TABLE q ("A 'b%" int PRIMARY KEY, c numeric, d char(3))""", "INSERT INTO q VALUES (1, 1.0, 'x')",
     "INSERT INTO q VALUES (1, 2, 'x')", """Key ("A 'b%")=(1) already exists."""),
    ("INSERT INTO q VALUES (2, 1.0, 'x')", "ALTER TABLE q ADD UNIQUE (d, c) DEFERRABLE",
     "Key (d, c)=(x  , 1.0) is duplicated."),
    ("""ALTER TABLE q DROP c, ADD "C'%s" int DEFAULT 7""", """ALTER TABLE q ADD UNIQUE ("C'%s") DEFERRABLE""",
     """Key ("C'%s")=(7) is duplicated."""),
)


def keys(session):
    session.query("CREATE TABLE n (a numeric PRIMARY KEY, b numeric UNIQUE, c numeric, d char(3) DEFAULT 'x', "
                  "UNIQUE (c, d))")
    details(session, KEYS)


def details(session, cases):
    for *before, last, detail in cases:
        for statement in before:
            session.query(statement)
        try:
            session.query(last)
            got = "nothing"
        except ServerError as error:
            got = error.fields.get("D")
        check(got == detail, f"{last}: {got}; expected: {detail}")


# As KEYS, for a role that may read only some of the columns.
HIDDEN = (
    ("CREATE TABLE staff (id int PRIMARY KEY, floor int CHECK (floor < 90), pay int)",
     "CREATE TABLE desks (staff int REFERENCES staff)", "INSERT INTO staff VALUES (1, 1, 4200)",
     "INSERT INTO desks VALUES (1)", "CREATE VIEW low AS SELECT id, floor FROM staff WHERE floor < 9 WITH CHECK OPTION",
     "GRANT INSERT, UPDATE, DELETE ON staff, low TO keeper", "GRANT ALL ON desks TO keeper", "SET ROLE keeper",
     "UPDATE low SET floor = 50", "Failing row contains (floor) = (50)."),
    ("INSERT INTO staff (floor) VALUES (2)", "Failing row contains (floor) = (2)."),
    ("DELETE FROM staff", 'Key is still referenced from table "desks".'),
    ("INSERT INTO desks VALUES (2)", 'Key (staff)=(2) is not present in table "staff".'),
    ("RESET ROLE", "GRANT SELECT (id) ON staff TO keeper", "SET ROLE keeper",
     "DELETE FROM staff", 'Key (id)=(1) is still referenced from table "desks".'),
    ("WITH other AS (UPDATE staff SET pay = 0, floor = 0 WHERE false) UPDATE staff SET floor = 99",
     "Failing row contains (id, floor) = (1, 99)."),
    ("RESET ROLE", "ALTER TABLE staff ENABLE ROW LEVEL SECURITY", "CREATE POLICY every ON staff USING (true)",
     "SET ROLE keeper", "UPDATE low SET floor = 50", None),
    ("DELETE FROM staff", 'Key is still referenced from table "desks".'),
)
# PostgreSQL shows the stored value of every column that the INSERT names, here the pay.
UPSERT = (
    ("RESET ROLE", "ALTER TABLE staff DISABLE ROW LEVEL SECURITY", "SET ROLE keeper",
     "INSERT INTO staff VALUES (1, 1, 0) ON CONFLICT (id) DO UPDATE SET floor = 99",
     "Failing row contains (id, floor) = (1, 99)."),
)


# A name that no column has, and the HINT: what is nearest by up to three letters, and not by half of them.
NAMES = (
    ("timetz_1", None),
    ("int3_1", 'Perhaps you meant to reference the column "near.int2_1".'),
    ("int_1", 'Perhaps you meant to reference the column "near.int2_1".'),
    ("valu", 'Perhaps you meant to reference the column "near.value".'),
    ("value3", 'Perhaps you meant to reference the column "near.value" or the column "near.value2".'),
    ("val", None),
)


def names(session):
    session.query("CREATE TABLE near (r int, int2_1 int, value int, value2 int)")
    for name, hint in NAMES:
        try:
            session.query(f"SELECT * FROM near WHERE {name} IS NULL")
            got = "nothing"
        except ServerError as error:
            got = error.fields.get("H")
        check(got == hint, f"{name}: {got}; expected: {hint}")


# Where in ALTER TABLE an index is named that cannot become a constraint's.
INDEXES = (
    ("ALTER TABLE s ADD UNIQUE USING INDEX missing", 19),
    ("ALTER TABLE s ADD CONSTRAINT u UNIQUE USING INDEX s_pkey", 19),
    ("ALTER TABLE s ADD b int, ADD PRIMARY KEY USING INDEX plain", 30),
    ("ALTER TABLE s ADD UNIQUE USING INDEX s", None),
)


def indexes(session):
    session.query("CREATE TABLE s (a int PRIMARY KEY)")
    session.query("CREATE INDEX plain ON s (a)")
    for statement, position in INDEXES:
        try:
            session.query(statement)
            got = "nothing"
        except ServerError as error:
            got = error.fields.get("P") and int(error.fields["P"])
        check(got == position, f"{statement}: {got}; expected: {position}")


def deadlock(cluster, run, role):
    """Who is the victim is the server's choice. Only a superuser is told the statements."""
    first, second = cluster.session(1), cluster.session(len(cluster.nodes))
    last = {first: "UPDATE k SET v = 'from one' WHERE id = 4", second: "UPDATE k SET v = 'from two' WHERE id = 3"}
    first.query("INSERT INTO k VALUES (4, 'a', 1) ON CONFLICT DO NOTHING")
    first.query("GRANT ALL ON k TO keeper")
    for session, own in ((first, 3), (second, 4)):
        session.query(f"SET ROLE {role}")
        session.query("BEGIN")
        session.query(f"UPDATE k SET v = 'own' WHERE id = {own}")
    for session, text in last.items():
        session.send(message("Q", text.encode() + b"\0"))
    victims = []
    for session in last:
        try:
            session.results()
        except ServerError as error:
            victims.append(error)
    check([e.sqlstate for e in victims] == ["40P01"], f"a deadlock has one victim: {victims}")
    fields = victims[0].fields
    for session, text in last.items():
        line = f"Process {session.backend_key[0]}: {text}"
        check((line in fields["D"]) == (role == "NONE"), f"{line!r} and a deadlock of role {role}: {fields['D']}")
    check(fields.get("H") == "See server log for query details.", f"a deadlock's hint: {fields}")
    logs = [cluster.log(number) for number in cluster.nodes]
    check(any("deadlock detected" in log and "from one" in log and "from two" in log for log in logs),
          "no node's log tells the statements of a deadlock")
    run.say("both statements of a deadlock between clients of two nodes are told")
    first.close()
    second.close()


def test(run):
    cluster = servers.make(run)
    cluster.up()
    with cluster.session(1) as session:
        copies(session)
        keys(session)
        names(session)
        indexes(session)
        details(session, HIDDEN + UPSERT if isinstance(cluster, servers.Cluster) else HIDDEN)
    run.say("COPY's errors say where, those of keys which")
    if isinstance(cluster, servers.Cluster):  # PostgreSQL tells the statements in its log alone
        deadlock(cluster, run, "NONE")
        deadlock(cluster, run, "keeper")
    cluster.down()


run_module.main(test, "error_details", deadline=120)
