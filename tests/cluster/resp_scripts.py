#!/usr/bin/python3
"""Scripts, streams and orrery.redis() on three nodes: limits, privileges, what errors leave, concurrent clients,
blocking reads, and a restore."""

import json
import re
from concurrent.futures import ThreadPoolExecutor

from harness import resp, servers
from harness import run as run_module
from harness.run import LONG, ROOT, check
from harness.wire import ServerError

SHARED = "local t = {('x'):rep(1e6)} for i = 1, 14 do t = {t, t, t, t} end "
ENDLESS = [
    "while true do pcall(function() while true do end end) end",
    "local function f() while true do end end xpcall(f, f)",
    "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
    "return ('a'):rep(100):find(('a*'):rep(50) .. 'b')",
    "local s, t = ('a'):rep(1e7), {} for i = 1, 1e6 do t[i] = s end table.sort(t)",
    "local s = ('\\0'):rep(1e7) while s <= s do end",
    "while true do redis.pcall('incr', KEYS[1]) end",
]
# On a busy machine, a script that grows step by step may reach the time limit before the memory limit.
REFUSED = {
    "local t = {} while true do pcall(function() t[#t + 1] = #t .. ('x'):rep(1e7) end) end": "exceeded its",
    "return ('x'):rep(2^31)": "OOM", SHARED + "return t": "exceeded its",
    SHARED + "return cmsgpack.pack(t)": "exceeded its",
    "local t = {} t[1] = t return t": "nested too deeply",
    "local function f() return 1 + f() end return f()": "stack overflow",
    "local function f() return ('a'):gsub('.', f) end return f()": "stack overflow",
    "local function f() return coroutine.wrap(f)() end return f()": "stack overflow",
    "return ('a'):rep(1e6):find(('a?'):rep(1e6))": "too complex", "return " + "(" * 5000: "syntax levels",
    "return cjson.decode(('['):rep(1e6))": "nested", "return cmsgpack.unpack(('\\145'):rep(1e6))": "nested",
    "return unpack({}, -2^31, 2^31 - 1)": "too many", "return struct.unpack('bc0', '\\255')": "too short",
    "table.insert({}, -2^31, 1)": "out of bounds",
    "return io": "'io'", "return os": "'os'", "return require": "'require'", "return dofile": "'dofile'",
    "return debug": "'debug'", "return string.dump(type)": "'dump'", "\x1bLuaQ": "bytecode",
    "assert(loadstring('\\27LuaQ'))": "bytecode", "x = 1": "readonly", "redis.call = nil": "readonly",
    "getmetatable('').__index.rep = nil": "attempt to index", "redis.call('geoadd')": "'geoadd'",
    "redis.call('auth', 'postgres', 'x')": "not allowed", "redis.call('eval', '', 0)": "not allowed",
    "#!lua flags=no-writes\nredis.call('del', 'a')": "read-only",
}


def same(got, expected):
    check(got == expected, f"{got!r} instead of {expected!r}")


def refused(reply, text):
    check(isinstance(reply, resp.Error) and text in reply, f"{reply!r:.300} instead of an error with {text!r}")


def fails(session, statement, sqlstate):
    try:
        session.query(statement)
    except ServerError as error:
        return check(error.sqlstate == sqlstate, f"{statement}: {error}")
    check(False, f"{statement} has succeeded")


def connect(cluster, number):
    return resp.Client(cluster.nodes[number % len(cluster.nodes) + 1].port + 300, timeout=120)


def in_sql(cluster):
    with cluster.session(1) as session, connect(cluster, 1) as client, connect(cluster, 2) as worker:
        session.query("CREATE TABLE orders (id int PRIMARY KEY)")
        worker.send(resp.encode(["BRPOP", "jobs", 0]))
        # The first call creates the namespace.
        for number, level, end in ((1, "READ COMMITTED", "ROLLBACK"), (2, "SERIALIZABLE", "COMMIT")):
            session.query(f"BEGIN ISOLATION LEVEL {level}; INSERT INTO orders VALUES ({number})")
            same(session.value(f"SELECT orrery.redis('LPUSH', 'jobs', {number})"), "1")
            session.query(f"SAVEPOINT s; SELECT orrery.redis('RPUSH', 'jobs', 'undone'); ROLLBACK TO s; {end}")
        same(worker.read(), [b"jobs", b"2"])
        session.query("CREATE FUNCTION enqueue() RETURNS trigger LANGUAGE plpgsql AS "
                      "$$ BEGIN PERFORM orrery.redis('RPUSH', 'jobs', NEW.id); RETURN NEW; END $$;"
                      "CREATE TRIGGER enqueue BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION enqueue()")
        fails(session, "INSERT INTO orders VALUES (3), (2)", "23505")
        same(client.request("EVAL", "redis.call('rpush', 'jobs', 4) redis.call('set', 'public.orders:5', '{}') "
                            "return redis.call('rpush', 'jobs', 6)", 1, "jobs"), 3)
        same(json.loads(session.value("SELECT orrery.redis(VARIADIC '{LRANGE,jobs,0,-1}'::text[])")), ["4", "5", "6"])
        same(session.value(r"SELECT orrery.redis('SET', 'bytes', '\x00ff'::bytea, 'GET')"), None)
        same(json.loads(session.value("SELECT orrery.redis('GET', 'bytes')")), {"hex": "00ff"})
        for arguments, sqlstate in {"'INCR', 'jobs'": "22000", "'GET', NULL": "22004", "'BLPOP', 'a', 0": "0A000",
                                    "'PUBLISH', 'a', 'b'": "0A000", "'MULTI'": "0A000",
                                    "'EVAL', 'redis.call([[del]], [[jobs]]) error()', 0": "22000"}.items():
            fails(session, f"SELECT orrery.redis({arguments})", sqlstate)
        fails(session, "SET TRANSACTION READ ONLY; SELECT orrery.redis('DEL', 'jobs')", "25006")
        fails(session, "SET statement_timeout = 50; SELECT orrery.redis('EVAL', 'while true do end', 0)", "57014")
        same(client("LLEN jobs"), 3)
        session.query("CREATE TABLE tickets (number int DEFAULT orrery.redis('INCR', 'tickets')::int)")
        same(session.value("INSERT INTO tickets DEFAULT VALUES RETURNING number"), "1")


def table_locks(cluster):
    """A transaction's commands wait neither for its own table locks, nor for a schema change that waits for it."""
    with cluster.session(1) as session, connect(cluster, 0) as client, connect(cluster, 1) as other:
        same(session.value("LOCK TABLE redis.keys; SELECT orrery.redis('INCR', 'locked')"), "1")
        same(session.value("CREATE SCHEMA own; CREATE TABLE own.t (id int PRIMARY KEY); INSERT INTO own.t VALUES (1);"
                           "SELECT orrery.redis('EXISTS', 'own.t:1')"), "1")
        same(client.request("EVAL", "redis.call('set', 'a', 1) redis.call('flushdb') redis.call('set', 'b', 1) "
                            "return redis.call('keys', '*')", 0), [b"b"])
        client.send(resp.encode(["EVAL", "for i = 1, 300 do redis.call('sadd', 's', i) end return 1", 0]) * 10)
        for _ in range(10):
            same([client.read(), other("FLUSHDB")], [1, "OK"])


def cached_on_all_nodes(cluster):
    with connect(cluster, 0) as first, connect(cluster, 1) as second:
        loaded = first.request("SCRIPT", "LOAD", "return 1")
        evaluated = first.request("EVAL", "return redis.sha1hex(ARGV[1])", 0, "return 2")
        first.request("EVAL", "return 2", 0)
        same([second.request("EVALSHA", sha, 0) for sha in (loaded, evaluated)], [1, 2])
        second("SCRIPT FLUSH")
        refused(first.request("EVALSHA", loaded, 0), "NOSCRIPT")


def limits(run, cluster):
    with connect(cluster, 0) as client, connect(cluster, 0) as busy:
        for script, text in REFUSED.items():
            refused(client.request("EVAL", script, 0), text)
        same(client.request("EVAL", "rawset(_G, 'left', 1) return bit.tohex(255, -2^31)", 0), b"000000FF")
        refused(client.request("EVAL", "return left", 0), "nonexistent")
        for number, script in enumerate(ENDLESS):
            mark = f"endless script {number}"
            busy.send(resp.encode(["EVAL", f"redis.call('set', KEYS[1], 1) redis.log(3, '{mark}') {script}", 1, "e"]))
            run.wait_until(lambda: mark in cluster.log(1), 10, mark, interval=0.01)
            same(client.request("EVAL", "return redis.call('incr', 'served')", 0), number + 1)
            waits = LONG or number == 0
            if not waits:
                same(client("SCRIPT KILL"), "OK")
            refused(busy.read(), "time limit" if waits else "killed")
            same(client("EXISTS e"), 0)


def privileges(cluster):
    with cluster.session(1) as session, connect(cluster, 1) as app, connect(cluster, 2) as subscriber:
        session.query("""CREATE USER app PASSWORD 'app'; GRANT USAGE ON SCHEMA redis TO app;
            GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA redis TO app;
            CREATE TABLE notes (id int PRIMARY KEY, author text, secret text);
            INSERT INTO notes VALUES (1, 'app', 's'), (2, 'other', 's'); GRANT SELECT (id, author) ON notes TO app;
            ALTER TABLE notes ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON notes USING (author = current_user)""")
        same(app("AUTH app app"), "OK")
        subscriber("SUBSCRIBE news")
        script = "redis.call('publish', 'news', redis.call('incr', 'calls')) return redis.pcall(unpack(ARGV))"
        for line in ("HGET public.notes:1 secret", "GET public.notes:1", "GET public.orders:2", "DEL public.notes:1"):
            refused(app.request("EVAL", script, 0, *line.split()), "NOPERM")
        for number, (line, reply) in enumerate({"HGET public.notes:1 author": b"app", "EXISTS public.notes:2": 0,
                                                "KEYS public.notes:*": [b"public.notes:1"]}.items(), 1):
            same(app.request("EVAL", script, 0, *line.split()), reply)
            same(int(subscriber.read()[2]), number)  # the refused scripts have neither counted nor published
        refused(app.request("EVAL", "redis.call('incr', 'calls') error('own')", 0), "own")
        same(app("GET calls"), b"4")
        session.query("SET ROLE app")
        same(session.value("SELECT orrery.redis('HGET', 'public.notes:2', 'author')"), None)
        fails(session, "SELECT orrery.redis('HGET', 'public.notes:1', 'secret')", "42501")


def concurrent_clients(cluster):
    """Producers number their entries with a counter, and a group's blocked consumers get each once."""
    producers, each = 9, 100 if LONG else 15
    script = ("local n = (redis.call('hget', KEYS[1], 'n') or 0) + 1 redis.call('hset', KEYS[1], 'n', n) "
              "redis.call('xadd', KEYS[2], n, 'n', n) return n")

    def produce(number):
        with connect(cluster, number) as client, cluster.session(number % 3 + 1) as session:
            return [client.request("EVAL", script, 2, "counter", "stream") if number > 1 else
                    int(session.value(f"SELECT orrery.redis('EVAL', $${script}$$, 2, 'counter', 'stream')"))
                    for _ in range(each)]

    def consume(number):
        with connect(cluster, number) as client:
            return [int(client(f"XREADGROUP GROUP g c{number} COUNT 1 BLOCK 0 STREAMS stream >")[0][1][0][1][1])
                    for _ in range(producers * each // 3)]

    with cluster.session(1) as session, connect(cluster, 0) as client, ThreadPoolExecutor(producers + 3) as pool:
        session.query("ALTER TABLE redis.keys SPLIT AT VALUES ('m'); ALTER TABLE redis.keys SCATTER")
        client("XGROUP CREATE stream g $ MKSTREAM")
        consumed = pool.map(consume, range(3))
        for numbers in (pool.map(produce, range(producers)), consumed):
            same(sorted(sum(numbers, [])), list(range(1, producers * each + 1)))
        same(client("XREAD BLOCK 1 STREAMS stream $"), None)
        client.send(resp.encode("XREAD BLOCK 0 STREAMS stream $".split()))
        while not client.has_more(0.05):
            session.query("SELECT orrery.redis('XADD', 'stream', '*', 'new', 1)")
        same(client.read()[0][1][0][1], [b"new", b"1"])


def restore(run, cluster):
    reads = ["XRANGE stream - +", "XINFO GROUPS stream", "XPENDING stream g", "PFCOUNT sketch", "BITPOS bits 1",
             "XREADGROUP GROUP g c0 STREAMS stream >"]
    place = f"file://{run.folder}/backup"
    with connect(cluster, 0) as client:
        same([client("PFADD sketch a b c"), client("SETBIT bits 100000 1"), client("XACK stream g 1")], [1, 0, 1])
        cluster.dbctl("backup", "create", place, timeout=120)
        before = [client(line) for line in reads]
        check(all(reply and not isinstance(reply, resp.Error) for reply in before), before)
    cluster.down()
    restored = servers.Cluster(run, 1, "restored")
    restored.up()
    restored.dbctl("restore", "--from", place, timeout=120)
    with connect(restored, 0) as client:
        same([client(line) for line in reads], before)
    restored.down()


def guide_names_commands(cluster):
    supported, unsupported = (ROOT / "docs/guide/redis.md").read_text().split("### Unsupported commands")
    with connect(cluster, 0) as client:
        names = {command[0].decode().upper() for command in client("COMMAND")}
        same(names - set(re.findall(r"`([A-Z_]+)", supported)), set())
        for name in re.findall(r"`([A-Z_-]+)`", unsupported.split("###")[0]):
            refused(client(name), f"unknown command '{name}'")


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    for step in (in_sql, table_locks, cached_on_all_nodes, privileges, concurrent_clients, guide_names_commands):
        step(cluster)
        run.say(step.__name__)
    limits(run, cluster)
    run.say("limits")
    restore(run, cluster)


run_module.main(test, "resp_scripts", deadline=200)
