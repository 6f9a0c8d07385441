#!/usr/bin/python3
"""The extended protocol message by message: answers in portions, portals between other statements, changed tables."""

import struct

from harness import run as run_module, servers
from harness.run import check
from harness.wire import decode_error, message

SYNC = message("S")


def parse(sql, name=""):
    return message("P", name.encode() + b"\0" + sql.encode() + b"\0\0\0")


def bind(portal="", statement=""):
    return message("B", portal.encode() + b"\0" + statement.encode() + b"\0" + struct.pack("!hhh", 0, 0, 0))


def bind_one(portal, statement, value):
    head = portal.encode() + b"\0" + statement.encode() + b"\0"
    return message("B", head + struct.pack("!hhi", 0, 1, len(value)) + value + struct.pack("!h", 0))


def describe(kind, name=""):
    return message("D", kind.encode() + name.encode() + b"\0")


def execute(portal="", rows=0):
    return message("E", portal.encode() + b"\0" + struct.pack("!i", rows))


def query(sql):
    return message("Q", sql.encode() + b"\0")


def answers(session, *messages):
    """What comes back, a word a message: first cells, command tags, SQLSTATEs, `…` for PortalSuspended."""
    session.send(b"".join(messages))
    words = []
    while True:
        letter, body = session.receive()
        if letter == "D":
            length = struct.unpack_from("!i", body, 2)[0]
            words.append(body[6:6 + length].decode())
        elif letter == "C":
            words.append(body[:-1].decode())
        elif letter == "E":
            words.append(decode_error(body).sqlstate)
        elif letter == "s":
            words.append("…")
        elif letter in "nI":
            words.append("NoData" if letter == "n" else "empty")
        elif letter == "Z":
            return " ".join(words)


def expect(session, wanted, *messages):
    got = answers(session, *messages)
    check(got == wanted, f"answered: {got}; expected: {wanted}")


def portions(session):
    """A change happens as a whole, whatever is asked of its rows."""
    expect(session, "1 2 … 3 INSERT 0 1 INSERT 0 0",
           parse("INSERT INTO t SELECT g, g FROM generate_series(1, 3) g RETURNING id"), bind(),
           execute(rows=2), execute(rows=2), execute(rows=2), SYNC)
    expect(session, "1 …", parse("UPDATE t SET v = v + 10 RETURNING id"), bind(), execute(rows=1), SYNC)
    expect(session, "11 12 13 SELECT 3", query("SELECT v FROM t ORDER BY id"))
    expect(session, "1 2 … 3 SELECT 1", parse("SELECT id FROM t ORDER BY id"), bind(), execute(rows=2), execute(), SYNC)
    expect(session, "UPDATE 3 55000", parse("UPDATE t SET v = id"), bind(), execute(rows=1), execute(), SYNC)


def between_statements(session):
    """A portal shows what was there when it was bound, also across a savepoint; younger ones go with that."""
    expect(session, "UPDATE 3 BEGIN", query("UPDATE t SET v = id; BEGIN"))
    expect(session, "1 …", parse("SELECT v FROM t ORDER BY id"), bind("p"), execute("p", 1), SYNC)
    expect(session, "", parse("SELECT v FROM t ORDER BY id"), bind("late"), SYNC)
    expect(session, "UPDATE 3 SAVEPOINT DELETE 3", query("UPDATE t SET v = 0; SAVEPOINT s; DELETE FROM t"))
    expect(session, "", parse("SELECT 7"), bind("young"), SYNC)
    expect(session, "2 …", execute("p", 1), SYNC)
    expect(session, "22012", query("SELECT 1 / 0"))
    expect(session, "25P02", execute("p", 1), SYNC)
    expect(session, "ROLLBACK", query("ROLLBACK TO s"))
    expect(session, "3 SELECT 1", execute("p"), SYNC)
    expect(session, "1 2 3 SELECT 3", execute("late"), SYNC)
    expect(session, "34000", execute("young"), SYNC)
    expect(session, "ROLLBACK", query("ROLLBACK"))
    expect(session, "34000", execute("p"), SYNC)


def failed_block(session):
    """A block with an error keeps its portals' names and shapes; what is wrong with a request itself is said first."""
    answers(session, parse("SELECT id FROM t WHERE id = $1", "one"), parse("ROLLBACK", "end"), SYNC)
    expect(session, "BEGIN", query("BEGIN"))
    expect(session, "", parse("SELECT v FROM t", "all"), bind("rows", "all"), bind("end", "end"), SYNC)
    expect(session, "22P02", bind_one("wrong", "one", b"x"), SYNC)
    expect(session, "25P02", bind_one("", "one", b"1"), SYNC)
    expect(session, "08P01", bind("", "one"), SYNC)
    expect(session, "26000", bind("", "nothing"), SYNC)
    expect(session, "34000", execute("nothing"), SYNC)
    expect(session, "25P02", execute("rows"), SYNC)
    expect(session, "25P02", describe("P", "rows"), SYNC)
    expect(session, "NoData", describe("P", "end"), SYNC)
    expect(session, "NoData empty", describe("P", "wrong"), execute("wrong"), SYNC)
    expect(session, "42P03", bind("rows", "end"), SYNC)
    expect(session, "42P03", bind("wrong", "end"), SYNC)
    expect(session, "25P02", describe("S", "all"), SYNC)
    expect(session, "NoData", describe("S", "end"), SYNC)
    expect(session, "25P02", parse(""), bind(), SYNC)
    expect(session, "ROLLBACK", bind("", "end"), execute(), SYNC)
    expect(session, "34000", describe("P", "rows"), SYNC)
    answers(session, query("DEALLOCATE ALL"))
    expect(session, "BEGIN", query("BEGIN"))
    expect(session, "3B001", query("ROLLBACK TO nowhere"))
    expect(session, "55000", execute(), SYNC)  # such a statement may run in a failed block, but not a second time
    expect(session, "ROLLBACK", query("ROLLBACK"))
    expect(session, "BEGIN", query("BEGIN"))
    expect(session, "3B001", parse("ROLLBACK TO nowhere"), bind(), execute(), SYNC)
    expect(session, "25P02", execute(), SYNC)  # of a portal that was bound nobody knows any more what it was
    expect(session, "ROLLBACK", query("ROLLBACK"))


def fetches(session):
    """What FETCH gives is settled when it is prepared."""
    expect(session, "", parse("FETCH c", "fetch"), SYNC)
    answers(session, query("CREATE TABLE IF NOT EXISTS other (id int)"))
    expect(session, "BEGIN", query("BEGIN"))
    expect(session, "DECLARE CURSOR", query("DECLARE c CURSOR FOR SELECT 1"))
    expect(session, "NoData", describe("S", "fetch"), SYNC)
    expect(session, "ROLLBACK", query("ROLLBACK"))


def tables_in_use(session):
    """A table whose rows a portal may still be asked for stays as it is."""
    expect(session, "1 … 55006", parse("SELECT id FROM t ORDER BY id"), bind("rows"), execute("rows", 1),
           parse("TRUNCATE t"), bind(), execute(), SYNC)
    expect(session, "1 2 3 SELECT 3", query("SELECT id FROM t ORDER BY id"))


def changed_table(session):
    """Drivers prepare a statement anew when the error names the routine that they know."""
    answers(session, parse("SELECT * FROM t", "all"), SYNC)
    expect(session, "ALTER TABLE", query("ALTER TABLE t ADD COLUMN w int"))
    session.send(bind("", "all") + SYNC)
    letter, body = session.receive()
    fields = decode_error(body).fields if letter == "E" else {}
    check(fields.get("C") == "0A000" and fields.get("R") == "RevalidateCachedQuery",
          f"a changed table answers {letter} {fields}")
    while session.receive()[0] != "Z":
        pass


def prepared_fetch(session):
    """Each portal of a prepared FETCH has the columns of the cursor that has the name then."""
    answers(session, parse("FETCH ALL c", "early"), SYNC)
    session.query("BEGIN; DECLARE c CURSOR FOR SELECT 1")
    answers(session, parse("FETCH ALL c", "late"), SYNC)
    for columns, first in ("date '2024-05-06'", "2024-05-06"), ("'hello'::text", "hello"), ("7, 8", "7"):
        for name in "early", "late":
            session.query(f"CLOSE c; DECLARE c CURSOR FOR SELECT {columns}")
            expect(session, f"{first} FETCH 1", bind("", name), describe("P"), execute(), SYNC)
    session.query("COMMIT")


def cursor_replaced_after_bind(session):
    """PostgreSQL sends rows that contradict the portal's description here."""
    session.query("BEGIN; DECLARE c CURSOR FOR SELECT 1")
    answers(session, parse("FETCH ALL c"), bind("bound"), SYNC)
    session.query("CLOSE c; DECLARE c CURSOR FOR SELECT 'hello'::text")
    expect(session, "0A000", execute("bound"), SYNC)
    session.query("ROLLBACK")


def domain_parameters(session):
    session.query("CREATE DOMAIN code AS varchar(3) CHECK (VALUE <> 'no')")
    answers(session, parse("SELECT $1::code", "code"), SYNC)
    for value, wanted in (b"abc", "abc SELECT 1"), (b"abcd", "22001"), (b"no", "23514"):
        expect(session, wanted, bind_one("", "code", value), execute(), SYNC)


def names_in_parameters(session):
    session.query("CREATE TYPE reference AS (target regclass); CREATE DOMAIN relation AS regclass")
    for kind, value in ("aclitem", "postgres=r/postgres"), ("reference", "(t)"), ("relation", "t"):
        answers(session, parse(f"SELECT $1::{kind}", kind), SYNC)
        expect(session, f"{value} SELECT 1", bind_one("", kind, value.encode()), execute(), SYNC)


def test(run):
    server = servers.make(run, 1)
    server.up()
    with server.session(1) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY, v int)")
        portions(session)
        between_statements(session)
        failed_block(session)
        fetches(session)
        prepared_fetch(session)
        if isinstance(server, servers.Cluster):
            cursor_replaced_after_bind(session)
        domain_parameters(session)
        names_in_parameters(session)
        tables_in_use(session)
        changed_table(session)
    run.say("portions, portals in every state of a transaction and changed tables answer as PostgreSQL does")
    server.down()


run_module.main(test, "portals", deadline=120)
