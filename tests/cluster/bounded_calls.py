#!/usr/bin/python3
"""No function, statement or Redis command outlasts its timeout or exceeds the node's memory.

The functions come from pg_proc and the commands from COMMAND, so a new one is covered automatically. The short form
makes a quarter of the function calls, chosen by the seed. The long form has a timeout of one second and adds values of
20 MB. Time is the node's CPU time, which does not depend on the load.
"""

import argparse
import collections
import os
import pathlib
import re
import select
import socket
from typing import Iterator

from harness import extreme_values, resp, run as run_module
from harness.lone_node import LoneNode, succeeds
from harness.run import LONG, Run, check
from harness.wire import ServerError, Session, message

CPU_SECONDS_MAX = 3
RESIDENT_MIB_MAX = 600
TIMEOUT = "1s" if LONG else "25ms"
HELD_BYTES = "SELECT memory_bytes FROM orrery.team_usage WHERE name = 'team'"
FUNCTIONS = """
SELECT format('%I.%I', nspname, proname), prokind,
       (SELECT string_agg(format_type(t, NULL), '|') FROM unnest(proargtypes::oid[]) t)
FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE pronargs > 0 ORDER BY p.oid"""


class Bench:
    """A node with sessions of an ordinary role. It is restarted after a call has exceeded a bound."""

    def __init__(self, run: Run, name: str = "node") -> None:
        self.run, self.node = run, LoneNode(run, name)
        self.faults: list[str] = []
        self.outcomes: collections.Counter[str] = collections.Counter()
        self.start()
        with Session(self.node.port, timeout=120) as admin:
            for (name,) in admin.rows("SELECT name FROM pg_available_extensions"):
                admin.query(f'CREATE EXTENSION IF NOT EXISTS "{name}"')
            admin.query(f"CREATE USER team; ALTER ROLE team SET statement_timeout = '{TIMEOUT}'; "
                        "GRANT pg_read_all_data, pg_write_all_data TO team; GRANT CREATE ON SCHEMA public TO team")
        self.connect()

    def start(self) -> None:
        self.node.start("--max-memory", 512, "--resp-addr", f"127.0.0.1:{self.node.port + 300}")

    def connect(self) -> None:
        self.session = Session(self.node.port, user="team", timeout=120)

    def kill(self) -> None:
        self.node.process.kill()
        self.node.process.wait()

    def cpu_seconds(self) -> float:
        fields = pathlib.Path(f"/proc/{self.node.process.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def peak_mib(self) -> int:
        status = pathlib.Path(f"/proc/{self.node.process.pid}/status").read_text()
        check("VmHWM:" in status, "the node has ended")
        return int(status.split("VmHWM:")[1].split()[0]) >> 10

    def note_fault(self, fault: str) -> None:
        self.faults.append(fault)
        self.run.say(fault)

    def wants(self, name: str) -> bool:
        return bool(re.search(self.run.options.only, name))

    def responds(self, name: str, connection: socket.socket, request: bytes) -> bool:
        start = self.cpu_seconds()
        self.last = name
        connection.sendall(request)
        while True:
            is_ready = select.select([connection], [], [], 0.05)[0]
            seconds, mib = self.cpu_seconds() - start, self.peak_mib()
            if seconds > CPU_SECONDS_MAX or mib > RESIDENT_MIB_MAX:
                break
            if is_ready:
                return True
        self.note_fault(f"{name}: {seconds:.1f} CPU seconds, {mib} MiB")
        self.kill()
        self.start()
        self.connect()
        return False

    def sql(self, name: str, text: str) -> str:
        """The SQLSTATE."""
        state = "exceeded"
        try:
            if self.responds(name, self.session.socket, message("Q", text.encode() + b"\0")):
                self.session.results()
                state = "00000"
        except ServerError as error:
            state = error.sqlstate
        if state == "XX000" and self.node.log().count("internal error") > self.outcomes["assertion"]:
            state = "assertion"
            self.note_fault(f"{name}: an assertion has failed")
            self.connect()
        self.outcomes[state] += 1
        return state

    def statement(self, name: str, text: str, timeout: str) -> str:
        self.session.query(f"SET statement_timeout = '{timeout}'")
        state = self.sql(f"statement {name}", text)
        check(not state.startswith(("42", "XX")), f"{name} fails with {state}")
        return state


def function_calls(admin: Session) -> Iterator[tuple[str, str]]:
    tables: dict[str, str] = {}

    def stored(value: str) -> str:
        if "(" not in value:
            return value
        if value not in tables:
            tables[value] = f"value{len(tables)}"
            admin.query(f"CREATE TABLE {tables[value]} AS SELECT {value} AS v")
        return f"(TABLE {tables[value]})"

    for name, kind, signature in admin.rows(FUNCTIONS):
        for shape, values in extreme_values.argument_lists(signature.split("|"), LONG):
            call = f"{name}({', '.join(map(stored, values))})" + (" OVER ()" if kind == "w" else "")
            rows = "" if kind == "f" else " FROM generate_series(1, 100000)"
            yield f"{name}({signature}) {shape}", f"SELECT count(r) FROM (SELECT {call} AS r{rows}) s"
    for (name,) in admin.rows("SELECT format_type(oid, NULL) FROM pg_type WHERE typtype IN ('b', 'r', 'm') "
                              "AND (typcategory <> 'A' OR typelem = 'int'::regtype)"):
        for value in extreme_values.INPUTS:
            yield f"input of {name}: {value}", f"SELECT {stored(value)}::{name} IS NULL"


def functions(bench: Bench) -> None:
    with Session(bench.node.port, timeout=120) as admin:
        calls = [call for call in function_calls(admin) if bench.wants(call[0])]
    if not LONG and not bench.run.options.only:
        calls = bench.run.random.sample(calls, len(calls) // 4)
    for name, text in calls:
        bench.sql(name, text)
    bench.run.say(f"{len(calls)} calls: {dict(bench.outcomes)}")
    check(bench.run.options.only or bench.outcomes["00000"] > 100, "hardly any call was valid")


def statements(bench: Bench) -> None:
    short = "1s" if LONG else "300ms"  # long enough to reach the loops inside a library
    for timeout, texts in (short, extreme_values.SLOW_STATEMENTS), ("1s", extreme_values.LARGE_STATEMENTS):
        for name, text in texts.items():
            if bench.wants(f"statement {name}"):
                bench.statement(name, text, timeout)


def isolated_statements(run: Run) -> list[str]:
    """Runs each statement on a node of its own, and returns the faults."""
    faults = []
    texts = extreme_values.LINGERING_STATEMENTS | extreme_values.ACCEPTED_STATEMENTS
    for number, (name, text) in enumerate(texts.items()):
        if re.search(run.options.only, f"statement {name}"):
            must_succeed = name in extreme_values.ACCEPTED_STATEMENTS
            bench = Bench(run, f"node{number}")
            state = bench.statement(name, text, "0" if must_succeed else "1s")
            check(state == "00000" or not must_succeed, f"{name} fails with {state}")
            faults += bench.faults
            bench.kill()
    return faults


def retained(bench: Bench) -> None:
    bench.session.query("SET statement_timeout = 0")
    nested = "BEGIN;" + "".join(f"SAVEPOINT s{i}; SET LOCAL a.c{i} = 1;" for i in range(5000)) + "RELEASE s0; ROLLBACK"
    check(bench.sql("savepoints", nested) == "00000", "savepoints multiply the memory of settings")
    for i in range(60 if LONG else 0):
        pattern = f"SELECT 'a' ~ ('(?#{i}' || repeat(repeat('x', 1000), 9000 + i) || ')') FROM generate_series(1, 1) i"
        check(bench.sql("patterns", pattern) == "00000", "cached patterns fill the heap")
    for text in extreme_values.RETAINED:
        if not bench.wants(f"retained {text}"):
            continue
        bench.session.query("SET statement_timeout = 0; BEGIN")
        states = (bench.sql(text, text.format(i)) for i in range(1000))
        check(next((state for state in states if state != "00000"), "") == "53200", f"{text} is never refused")
        bench.session.query("ROLLBACK")
        bench.session.query("DISCARD ALL")
        held = bench.session.value(HELD_BYTES)
        check(int(held) < 1 << 20, f"{held} bytes remain charged after {text}")


def retained_plans(bench: Bench) -> None:
    """Each request is small, and the quota is reached only if the session pays for what they leave behind."""
    succeeds(bench.node.psql("ALTER ROLE team SET orrery.memory_quota = '16MB'"))
    megabyte = f"repeat('{'x' * 100}', 10000)"
    replanned = ("CREATE VIEW v AS SELECT text '' AS x;" +
                 "".join(f"PREPARE p{i} AS SELECT x, {i} FROM v WHERE random() > 2;" for i in range(60)) +
                 f"CREATE OR REPLACE VIEW v AS SELECT {megabyte} AS x")
    for setup, text in (replanned, "EXECUTE p{}"), ("", "RESET a{}" + ".b23456789" * 50000):
        bench.connect()
        bench.session.query("SET statement_timeout = 0;" + setup)
        check("53200" in (bench.sql(text[:9], text.format(i)) for i in range(60)), f"{text[:9]} is never refused")
        bench.session.close()
        bench.run.wait_until(lambda: int(succeeds(bench.node.psql(HELD_BYTES))) < 1 << 20, 60, "the session has ended")
    bench.connect()
    branches = "".join(f"IF $1 = {i} THEN PERFORM {megabyte}, {i} WHERE random() > 2; END IF;" for i in range(60))
    bench.session.query("SET statement_timeout = 0; "
                        f"CREATE FUNCTION pg_temp.f(int) RETURNS void LANGUAGE plpgsql AS $$BEGIN {branches} END$$")
    held = []
    for i in range(30):
        bench.session.query(f"SELECT pg_temp.f({i})")
        held.append(int(bench.session.value(HELD_BYTES)))
    check(max(held) > 4 << 20 and min(held[8:]) < 3 << 20, f"a routine's plans are not charged and dropped: {held}")
    bench.session.close()
    succeeds(bench.node.psql("ALTER ROLE team RESET orrery.memory_quota"))
    bench.connect()


def batched_writes(bench: Bench) -> None:
    for name, text in extreme_values.BATCHED_WRITES.items():
        if bench.wants(f"statement batched {name}"):
            state = bench.statement(f"batched {name}", extreme_values.EARLY_DUPLICATE + text, "0")
            if state not in ("23505", "exceeded"):
                bench.note_fault(f"batched {name} ends with {state}")


def batched_copies(bench: Bench) -> None:
    rows = "".join(f"{i}\t{i}\n" for i in range(1, 1001)).encode()
    for name, change in extreme_values.GROWING_COPIES.items():
        if not bench.wants(f"batched COPY with {name}"):
            continue
        bench.session.query("SET statement_timeout = 0;" + extreme_values.EARLY_DUPLICATE + change)
        state = "00000"
        try:
            bench.session.copy_in("COPY keyed (a, c) FROM STDIN", [rows])
        except ServerError as error:
            state = error.sqlstate
        bench.session.query("DROP TABLE keyed")
        check(state == "23505", f"COPY with {name} ends with {state}")
        check(bench.peak_mib() <= RESIDENT_MIB_MAX, f"COPY with {name} takes {bench.peak_mib()} MiB")


def api_results(bench: Bench) -> None:
    for text in extreme_values.WIDE_ROW, extreme_values.QUOTED_ROW:
        status, output = bench.node.dbctl("sql", text, "--user", "team")
        check(status != 0 and re.search("out of memory|timeout", output), f"the API returns {output[:200]}")
        check(bench.peak_mib() <= RESIDENT_MIB_MAX, f"a result of the API takes {bench.peak_mib()} MiB")


def redis(bench: Bench) -> None:
    with resp.Client(bench.node.port + 300, timeout=120) as admin:
        commands = admin("COMMAND")
    for command in commands:
        for words in extreme_values.redis_requests(command):
            name = "redis " + " ".join(word[:20] for word in words[:6])
            if not bench.wants(name):
                continue
            with resp.Client(bench.node.port + 300, timeout=120) as client:
                for key in extreme_values.REDIS_KEYS.keys() & words:
                    if not client.request("EXISTS", key):
                        client.request(*extreme_values.REDIS_KEYS[key])
                check(client("AUTH team any") == "OK", "AUTH")
                bench.responds(name, client.socket, resp.encode(words))


def test(run: Run) -> None:
    faults = isolated_statements(run)
    writer = Bench(run, "writer")
    batched_writes(writer)
    batched_copies(writer)
    writer.kill()
    bench = Bench(run)
    bench.faults += faults + writer.faults
    run.on_failure.append(lambda: print("the last call was", getattr(bench, "last", None)))
    for part in statements, api_results, retained, retained_plans, functions, redis:
        part(bench)
        run.say(f"after {part.__name__}: {bench.cpu_seconds():.0f} CPU seconds, at most {bench.peak_mib()} MiB")
    check(not bench.faults, f"{len(bench.faults)} calls exceed the bounds")
    bench.node.stop()


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--only", default="", help="a regular expression for the names of the calls")


run_module.main(test, "bounded_calls", 3000 if LONG else 600, add_options)
