#!/usr/bin/python3
"""The port for Redis clients on three nodes. Strings of a namespace: the same requests, right and wrong ones, to a real
Redis 7, which must answer the same. Rows of tables: never older than what SQL has acknowledged through another node,
with the role's privileges and policies. redis-cli and redis-py."""

import os
import threading

from harness import resp, same_as_redis, servers
from harness import run as run_module
from harness.run import ROOT, check

# Requests to both, with bars between them, and their words with blanks.
SAME = """
SET a 1 | GET a | GET none | STRLEN a | STRLEN none | EXISTS a none a | TYPE a | TYPE none | GETRANGE a 0 -1 | INCR a
INCRBY a 5 | DECR a | DECRBY a 10 | INCR new | SET text hello | INCR text | INCRBY a x | DECRBY a -9223372036854775808
SET big 9223372036854775807 | INCR big | INCRBY big 01 | APPEND text _world | GET text | APPEND fresh x
GETRANGE text 1 3 | GETRANGE text -3 -1 | GETRANGE text 5 2 | GETRANGE text -1 -5 | GETRANGE text 0 999
GETRANGE text x 1 | GETSET a 7 | GETSET other 8 | GETDEL other | GETDEL other | SETNX a 9 | SETNX b 9
MGET a b none a | MGET | MSET m1 1 m2 2 | MSET m1 | MSET m1 1 m2 | MSETNX m1 5 m9 9 | MSETNX m8 8 m9 9
MGET m1 m2 m8 m9 | DEL m1 m2 m2 none | UNLINK m8 | SET a 1 NX | SET a 2 XX | SET nothing 2 XX | GET nothing
SET a 3 GET | SET gone 3 GET | SET a 4 NX GET | SET a 1 NX XX | SET a 1 EX | SET a 1 EX 0 | SET a 1 EX -1
SET a 1 EX x | SET a 1 EX 10 PX 10 | SET a 1 KEEPTTL EX 10 | SET a 1 FOO | SET a 1 EX 9223372036854775807
SET e 1 EX 100 | TTL e | SET e 2 KEEPTTL | TTL e | SET e 3 | TTL e | TTL none | PTTL none | PTTL e | SETEX e 100 v
TTL e | SETEX e 0 v | SETEX e x v | PSETEX e 100000 v | TTL e | PSETEX e -5 v | PERSIST e | PERSIST e | PERSIST none
EXPIRE e 50 | TTL e | EXPIRE none 50 | EXPIRE e 50 NX | EXPIRE e 40 GT | EXPIRE e 60 GT | EXPIRE e 60 LT
EXPIRE e 20 LT XX | TTL e | EXPIRE e 1 NX XX | EXPIRE e 1 GT LT | EXPIRE e 1 FOO | EXPIRE e x
EXPIRE e 9223372036854775807 | PEXPIRE e 30000 | TTL e | EXPIRE e -1 | GET e | SET e 1 | EXPIREAT e 1 | EXISTS e
SET e 1 PXAT 9000000000000000 | PEXPIRETIME e | EXPIRETIME e | SET e 1 PXAT 1 | GET e | SET e 1 EXAT 99999999999
EXISTS e | PEXPIREAT e 5 | GET e | HGET a f | HGETALL a
HGETALL none | HGET none f | HLEN none | HKEYS none | HVALS none | HMGET none f g | HEXISTS none f | HSTRLEN none f
HSET a f | HSET a f 1 | HINCRBY a f x | HSCAN none 0 | HSCAN none x | HSCAN none 0 COUNT 0 | GET | GET a b | SET a
SET | INCR | FOO bar baz | FOO | get a | GeT a | CLIENT | CLIENT FOO | CLIENT GETNAME | CLIENT SETNAME me
CLIENT GETNAME | CLIENT KILL nobody:1 | CLIENT KILL ID 0 | CLIENT KILL FOO x | CLIENT KILL ID | SLOWLOG FOO
CONFIG FOO | CONFIG GET | PING | PING hi | PING a b | ECHO x | ECHO | SELECT 0 | SELECT 99999 | SELECT x | TIME x
CLUSTER INFO | CLUSTER | DBSIZE x | MULTI | MULTI | DISCARD | DISCARD | EXEC | MULTI | SET t 1 | INCR t | INCR text
GET t | EXEC | MULTI | FOO | SET t 5 | EXEC | GET t | MULTI | GET | EXEC | MULTI | EXEC | WATCH t | SET t 6 | MULTI
GET t | EXEC | WATCH t | MULTI | GET t | EXEC | WATCH t | UNWATCH | MULTI | WATCH t | EXEC | WATCH | MULTI | PING
ECHO x | DISCARD | HELLO 4 | HELLO x | HELLO 2 FOO | HELLO 2 AUTH x | SCAN x | SCAN 0 COUNT 0 | SCAN 0 COUNT x
SCAN -x | HSCAN text +1 | HSCAN text -1 | HSCAN text 99999999999999999999
SCAN 0 MATCH | SCAN 0 FOO 1 | KEYS | EXPIRE | TTL | PERSIST | AUTH a b c d
SET g 1 | GETEX g | GETEX g EX 100 | TTL g | GETEX g PERSIST | TTL g | GETEX g FOO | GETEX g EX | GETEX g EX 5 PERSIST
GETEX none EX 5 | GETEX g PXAT 9000000000999 | EXPIRETIME g | PEXPIRETIME g | EXPIRETIME none | EXPIRETIME a
GETEX g EXAT 1 | EXISTS g | GETEX | TOUCH a b none | TOUCH | READONLY | ASKING | CLUSTER SLOTS | CLUSTER FOO
SET f 10 | INCRBYFLOAT f 0.1 | INCRBYFLOAT f 3.0e3 | INCRBYFLOAT f x | INCRBYFLOAT f inf | INCRBYFLOAT f -3010
INCRBYFLOAT f2 1.50 | INCRBYFLOAT f2 -1.5 | INCRBYFLOAT text 1 | INCRBYFLOAT f | GET f | HINCRBYFLOAT f x 1
SET w hello | SETRANGE w 6 x | GET w | SETRANGE w 1 EL | GET w | SETRANGE w -1 x | SETRANGE w x x
SETRANGE w 999999999999 x | SETRANGE w2 3 x | GET w2 | SUBSTR w 0 1 | RENAME none x | RENAME w v | GET v | GET w
RENAME v v | RENAMENX v f | RENAMENX v w | RENAMENX none w | RENAMENX w w | RENAME w | COPY w v | COPY w v | GET v
COPY w v REPLACE | COPY w w | COPY none v | COPY w v DB 99 | COPY w v DB x | COPY w v DB 0 REPLACE | COPY w v FOO
SET l 1 EX 100 | RENAME l l2 | TTL l2 | COPY l2 l3 | TTL l3 | OBJECT ENCODING l3 | OBJECT
OBJECT ENCODING none | OBJECT FREQ none | OBJECT FREQ v | OBJECT REFCOUNT v | OBJECT REFCOUNT none | OBJECT FOO v
OBJECT ENCODING | MEMORY USAGE none | MEMORY | MEMORY FOO | MEMORY USAGE v SAMPLES | MEMORY USAGE v SAMPLES -1
MEMORY USAGE v FOO 1 | RANDOMKEY x | CLIENT TRACKING | CLIENT TRACKING FOO | CLIENT TRACKING ON PREFIX a
CLIENT TRACKING ON BCAST PREFIX a PREFIX ab | CLIENT TRACKING ON OPTIN OPTOUT | CLIENT TRACKING ON FOO
CLIENT TRACKING ON BCAST OPTIN | CLIENT TRACKING OFF | CLIENT TRACKINGINFO | CLIENT CACHING YES | CLIENT GETREDIR
CLIENT NO-EVICT on | CLIENT NO-EVICT x | FLUSHDB FOO | FLUSHDB | GET f | RANDOMKEY | SET f 1 | RANDOMKEY
SELECT 15 | GET f | DBSIZE | SET f 15 | RPUSH q a b | KEYS f* | SELECT 16 | SELECT -1 | MOVE f 0 | MOVE q 2 | MOVE q 2
MOVE f 15 | MOVE f x | COPY f f DB 2 | COPY f f DB 15 | WATCH f | SELECT 2 | LRANGE q 0 -1 | INCR f | MULTI | INCR f
SELECT 3 | INCR f | PUBLISH c m | EXEC | GET f | FLUSHDB | SELECT 2 | GET f | SELECT 0 | GET f | FLUSHALL | SELECT 2
DBSIZE | SELECT 0 | PUBLISH c | PUBSUB NUMSUB c d | PUBSUB NUMPAT | UNSUBSCRIBE | SUBSCRIBE c | SUBSCRIBE c | PING
PSUBSCRIBE d* | PING x | GET f | UNSUBSCRIBE e | UNSUBSCRIBE | PUNSUBSCRIBE | PING | PUBSUB CHANNELS | SUBSCRIBE
FLUSHALL SYNC | DBSIZE | SET text hello | SET a 1
HMSET a f 1 | HMSET a f | HMSET a | HSETNX a f 1 | HSETNX a f | HDEL a f | HDEL none f | HDEL a | READWRITE
READWRITE x | READONLY x | ASKING x | CLIENT ID x | CLIENT INFO x | CLIENT LIST FOO | CLIENT LIST TYPE foo
CLIENT LIST TYPE pubsub | CLIENT LIST ID x | CLIENT LIST ID 99999 | ACL | ACL FOO | ACL WHOAMI x | SLOWLOG
SLOWLOG LEN x | SLOWLOG RESET | SLOWLOG GET x | SLOWLOG GET -5 | SLOWLOG RESET x | COMMAND FOO | COMMAND COUNT x
COMMAND INFO nothing | COMMAND DOCS nothing | CLUSTER KEYSLOT | CLUSTER KEYSLOT a | CLUSTER MYID | CLUSTER MYID x
CLUSTER SHARDS | CLUSTER NODES | INFO nothing | RESET x | RESET | HDEL | HKEYS | HVALS a b | HLEN | HSTRLEN a
HEXISTS a | HINCRBY a f | HINCRBYFLOAT a f | HSCAN a | SETNX a | MSETNX a | GETDEL | GETSET a | STRLEN | APPEND a
DECR | DECRBY a | PSETEX a 1 | SETEX a 1 | EXISTS | TYPE | DEL | UNLINK | PTTL | PEXPIRE a | EXPIREAT a | PEXPIREAT a
PEXPIRETIME | EXPIRETIME | RENAMENX a | DISCARD x | EXEC x | MULTI | SET a 5 | EXEC x | EXEC | GET a | UNWATCH x
"""

# What each server says of itself: answers of the same types.
SHAPES = """
TIME | CLIENT ID | CLIENT INFO | CLIENT LIST | CONFIG GET save maxmemory | SLOWLOG GET | INFO server | INFO keyspace
ACL WHOAMI | MEMORY USAGE a | OBJECT ENCODING a | OBJECT REFCOUNT a | COMMAND INFO get client | COMMAND DOCS get
COMMAND COUNT | CLIENT HELP | OBJECT HELP | SLOWLOG HELP | CONFIG HELP | COMMAND HELP | MEMORY HELP | ACL HELP
CLUSTER HELP | CLIENT HELP x | SCAN 0 | KEYS * | RANDOMKEY | DBSIZE | CLIENT TRACKINGINFO | COMMAND
"""

# Bytes as they are; then both must have hung up or answer on.
RAW = (
    b"PING\r\n", b"\r\nPING\r\n", b"SET q \"a b\\x41\"\r\nGET q\r\n", b"*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPING\r\n",
    b"*0\r\nPING\r\n", b"*-1\r\nPING\r\n", b"*x\r\n", b"*1\r\nPING\r\n", b"*1\r\n$-1\r\n", b"*1\r\n$x\r\n",
    b"*1\r\n$99999999999\r\n", b"GET \"a\r\n", b"QUIT\r\n", b"POST / HTTP/1.1\r\n",
    b"*3\r\n$3\r\nSET\r\n$1\r\nq\r\n$4\r\n\0\r\n\xff\r\n*2\r\n$3\r\nGET\r\n$1\r\nq\r\n")


def same_answers(ours, theirs, protocol):
    """Types included. What changes the protocol is asked in the first one alone."""
    lines = [line.strip() for line in SAME.replace("\n", "|").split("|") if line.strip()]
    if protocol == 3:
        lines = [line for line in lines if not line.startswith(("HELLO", "RESET", "CLIENT TRACKING"))]
    differences = []
    with resp.Client(ours, strict=True) as us, resp.Client(theirs, strict=True) as them:
        for client in (us, them):
            client("FLUSHALL")
            client.request("HELLO", protocol)
        for line in lines:
            mine, oracles = us(line), them(line)
            if mine != oracles:
                differences.append(f"RESP{protocol}: {line}: {mine!r}, Redis says {oracles!r}")
    check(not differences, "\n".join(differences))
    return len(lines)


def shape(answer):
    """Its type, and that of what comes first in it."""
    kind, value = answer
    if isinstance(value, dict):
        value = [pair for pairs in list(value.items())[:1] for pair in pairs]
    return [kind, *map(shape, value[:1])] if isinstance(value, list) else [kind]


def same_shapes(ours, theirs):
    for protocol in (2, 3):
        with resp.Client(ours, strict=True) as us, resp.Client(theirs, strict=True) as them:
            for client in (us, them):
                client.request("HELLO", protocol)
                client("SET a x")
                client("SLOWLOG RESET")
            for line in filter(str.strip, SHAPES.replace("\n", "|").split("|")):
                mine, oracles = shape(us(line)), shape(them(line))
                check(mine == oracles, f"RESP{protocol}: {line}: {mine}, Redis gives {oracles}")


def conversation(port, data):
    """All that comes back, up to the end or an answer to a last ECHO."""
    with resp.Client(port, 10) as client:
        answers = []
        try:
            client.send(data)
            client.send(resp.encode(["ECHO", "the end"]))
            while not answers or answers[-1] != b"the end":
                answers.append(client.read())
        except OSError:
            answers.append("hung up")
        return answers


def same_bytes(ours, theirs):
    answers = [(data, conversation(ours, data), conversation(theirs, data)) for data in RAW]
    differences = [f"{data!r}: {mine!r}, Redis says {oracle!r}" for data, mine, oracle in answers if mine != oracle]
    check(not differences, "\n".join(differences))


def random_requests(run, ours, theirs):
    for protocol in (2, 3):
        found = same_as_redis.differences(ours, theirs, run.random, protocol, 40)
        check(not found, f"seed {run.seed}, RESP{protocol}: " + "\n".join(found))


def scans(port):
    with resp.Client(port) as client:
        names = {f"scan:{i:03}".encode() for i in range(57)}
        for name in names:
            client.request("SET", name, "x")
        found, cursor = [], b"0"
        while True:
            cursor, keys = client.request("SCAN", cursor, "MATCH", "scan:*", "COUNT", 10)
            found += keys
            if cursor == b"0":
                break
        check(found == sorted(names), f"SCAN found {found}")
        check(client("KEYS scan:00*") == sorted(names)[:10], "KEYS")
        check(client("SCAN 12345") == "ERR invalid cursor", "a cursor that nobody has given")
        check(client("HSET scan:hash f 1") == 1, "HSET")
        check(client("SCAN 0 COUNT 1000 TYPE hash") == [b"0", [b"scan:hash"]], "SCAN TYPE")
        client("DEL scan:hash")
        check(client("DBSIZE") == len(client("KEYS *")), "DBSIZE")


def rows(cluster, port):
    with cluster.session(1) as session:
        for statement in ("CREATE TABLE users (id int PRIMARY KEY, name text UNIQUE, score int, data jsonb)",
                          "INSERT INTO users VALUES (1, 'a:b', NULL, '{\"x\": [1]}'), (2, 'bob', 5, NULL)",
                          "CREATE TABLE items (a int, b text, n numeric, PRIMARY KEY (a, b))",
                          "INSERT INTO items VALUES (1, 'x:1', 1.50), (1, 'y', 2), (2, '', 3)"):
            session.query(statement)
    expected = {
        "GET public.users:1": b'{"id":1,"name":"a:b","score":null,"data":{"x": [1]}}',
        "GET public.users:3": None,
        "GET public.users@users_name_key:a%3Ab": b'{"id":1,"name":"a:b","score":null,"data":{"x": [1]}}',
        "GET postgres.public.items:1:x%3A1": b'{"a":1,"b":"x:1","n":1.50}',
        "GET {public.items}:2:": b'{"a":2,"b":"","n":3}',
        "HGETALL public.users:2": [b"id", b"2", b"name", b"bob", b"score", b"5"],
        "HGET public.users:2 name": b"bob",
        "HGET public.users:1 score": None,
        "HGET public.users:1 nothing": None,
        "HMGET public.users:2 score nothing name": [b"5", None, b"bob"],
        "HLEN public.users:1": 3,
        "HKEYS public.users:1": [b"id", b"name", b"data"],
        "HVALS public.users:2": [b"2", b"bob", b"5"],
        "HEXISTS public.users:1 score": 0,
        "HSCAN public.users:2 0 MATCH *a*": [b"0", [b"name", b"bob"]],
        "MGET public.users:9 public.items:1:y": [None, b'{"a":1,"b":"y","n":2}'],
        "EXISTS public.users:1 public.users:9": 1,
        "TYPE public.users:1": "hash",
        "TTL public.users:1": -1,
        "TTL public.users:9": -2,
        "KEYS public.items:*": [b"public.items:1:x%3A1", b"public.items:1:y", b"public.items:2:"],
        "SET public.users:1 x EX 5": "WRONGTYPE Operation against a key holding the wrong kind of value",
        "INCR public.users:1": "WRONGTYPE Operation against a key holding the wrong kind of value",
        'SET public.users:7 {"name":"set","score":3}': "OK",
        "HGETALL public.users:7": [b"id", b"7", b"name", b"set", b"score", b"3"],
        'SET public.users:7 {"id":1,"data":{"a":[1.50]}}': "OK",
        "GET public.users:7": b'{"id":7,"name":null,"score":null,"data":{"a": [1.50]}}',
        'SET public.items:3:z {"n":0.10}': "OK",
        "GET public.items:3:z": b'{"a":3,"b":"z","n":0.10}',
        "DEL public.users:7 public.items:3:z": 2,
        "HSET public.users:2 score 6 name bob": 0,
        "HSET public.users:3 name eve": 1,
        "HINCRBY public.users:2 score 4": 10,
        "HINCRBY public.users:2 name 4": "ERR hash value is not an integer",
        "HINCRBYFLOAT public.items:1:y n 0.1": b"2.1",
        "HINCRBYFLOAT public.items:1:y n -0.10": b"2",
        "HINCRBYFLOAT public.users:2 name 4": "ERR hash value is not a float",
        "OBJECT ENCODING public.users:2": b"listpack",
        "MEMORY USAGE public.users:9": None,
        "RENAME public.users:2 public.users:9": "WRONGTYPE Operation against a key holding the wrong kind of value",
        "HDEL public.users:2 score nothing": 1,
        "HSET public.users:2 id 5": "ERR field 'id' is part of the key",
        "GET public.users:2": b'{"id":2,"name":"bob","score":null,"data":null}',
        "DEL public.users:3 public.users:9": 1,
    }
    with resp.Client(port) as client:
        for line, answer in expected.items():
            found = client(line)
            check(found == answer, f"{line}: {found!r}, not {answer!r}")
        for line, part in (("HSET public.users:3 name bob", "23505"), ("GET public.nothing:1", "42P01"),
                           ("GET public.users:x", "22P02"), ("SET public.users:1 x", "22P02"),
                           ('SET public.users:9 {"name":"bob"}', "23505"), ("SET public.users:1 5", "22023"),
                           ("GET public.items:1", "values with colons")):
            found = client(line)
            check(isinstance(found, resp.Error) and part in found, f"{line}: {found!r}")
        client("HELLO 3")
        check(client("HGETALL public.users:2") == {b"id": b"2", b"name": b"bob"}, "a map of RESP3")


# name, type, value
TYPED = (("id", "int", "1"), ('odd ""name', "text", "E'tab\\t\"quote\" \\\\ \\u00e9'"), ("b", "bool", "true"),
         ("i2", "int2", "-5"), ("i8", "int8", "9007199254740993"), ("f4", "float4", "1.5"), ("f8", "float8", "'NaN'"),
         ("n", "numeric(10, 3)", "1.5"), ("v", "varchar(9)", "'v'"), ("c", "char(5)", "'c'"),
         ("d", "date", "'2020-2-2'"),
         ("t", "time", "'12:00'"), ("ts", "timestamp", "'2020-02-29 12:00:00.5'"), ("iv", "interval", "'1 day 2 h'"),
         ("tz", "timestamptz", "'2020-02-29 12:00+02'"), ("by", "bytea", "'\\x00ff'"), ("j", "json", "'{\"a\" : [1]}'"),
         ("jb", "jsonb", "'{\"a\" : [1]}'"), ("u", "uuid", "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'"),
         ("a", "int[]", "'{1,NULL,3}'"), ("ta", "text[]", "'{{a,b},{c,\"d e\"}}'"), ("m", "mood", "'so so'"),
         ("p", "pair", "'(1,\"x y\")'"), ("ip", "inet", "'10.0.0.1/8'"), ("r", "regclass", "'users'"))


def json_of_all_types(cluster, port):
    """GET of a row is what row_to_json makes of it."""
    with cluster.session(1) as session, resp.Client(port) as client:
        columns = ", ".join(f'"{name}" {kind}' for name, kind, _ in TYPED)
        for statement in ("CREATE TYPE mood AS ENUM ('so so', 'happy')", "CREATE TYPE pair AS (a int, b text)",
                          f"CREATE TABLE typed ({columns}, PRIMARY KEY (id))",
                          f"INSERT INTO typed VALUES ({', '.join(value for _, _, value in TYPED)})",
                          "INSERT INTO typed (id) VALUES (2)"):
            session.query(statement)
        for key in (1, 2):
            wanted = session.value(f"SELECT row_to_json(typed) FROM typed WHERE id = {key}")
            found = client(f"GET public.typed:{key}").decode()
            check(found == wanted, f"GET: {found}\nSQL: {wanted}")


def settings_of_tables(cluster, port):
    """Which tables Redis clients may write, and when rows end."""
    read_only = "READONLY You can't write against a read only replica."
    with cluster.session(1) as session, resp.Client(port) as client:
        for statement in ("CREATE TABLE visits (id int PRIMARY KEY, who text, ends_at timestamptz)",
                          "INSERT INTO visits VALUES (1, 'ann', NULL), (2, 'bob', now() - interval '1 day')",
                          "CREATE TABLE shown (id int PRIMARY KEY, n int) WITH (redis_writes = off)",
                          "INSERT INTO shown VALUES (1, 1)"):
            session.query(statement)
        check(client("EXPIRE public.visits:1 100").startswith("ERR rows of"), "a table whose rows do not end")
        check(client("HGET public.visits:2 who") == b"bob", "a time that means nothing yet")
        session.query("ALTER TABLE visits SET (redis_expiry = ends_at)")
        for line, answer in (
                ("TTL public.visits:1", -1), ("EXPIRE public.visits:1 100", 1), ("TTL public.visits:1", 100),
                ("EXPIRE public.visits:1 50 GT", 0), ("HGET public.visits:1 who", b"ann"),
                ("PERSIST public.visits:1", 1), ("PERSIST public.visits:1", 0), ("PTTL public.visits:1", -1),
                ("GET public.visits:2", None), ("EXISTS public.visits:1 public.visits:2", 1),
                ("TTL public.visits:2", -2), ("EXPIRE public.visits:2 100", 0), ("HGETALL public.visits:2", []),
                ("KEYS public.visits:*", [b"public.visits:1"]), ("DEL public.visits:2", 0),
                ("SCAN 0 MATCH public.visits:*", [b"0", [b"public.visits:1"]]),
                ("HSET public.visits:2 who eve", 1), ("HGETALL public.visits:2", [b"id", b"2", b"who", b"eve"]),
                ("EXPIRE public.visits:2 -1", 1), ("MGET public.visits:2 public.visits:9", [None, None]),
                ("HGET public.shown:1 n", b"1"), ("HSET public.shown:1 n 2", read_only),
                ("DEL public.shown:1", read_only), ("GET public.shown:1", b'{"id":1,"n":1}')):
            found = client(line)
            check(found == answer, f"{line}: {found!r}, not {answer!r}")
        check(session.value("SELECT count(*) FROM visits") == "1", "what ends now is removed")
        session.query("ALTER TABLE shown RESET (redis_writes)")
        check(client("HSET public.shown:1 n 2") == 0, "a table that may be written again")
        session.query("ALTER TABLE visits RENAME COLUMN ends_at TO until")
        check("redis_expiry" in client("GET public.visits:1"), "a column that has another name now")


def what_is_read_most(cluster, ports):
    """orrery.cache and orrery.cache_keys."""
    with cluster.session(2) as session, resp.Client(ports[0]) as client:
        session.query("CREATE TABLE hot (id int PRIMARY KEY, x text)")
        session.query("INSERT INTO hot SELECT i, repeat('x', 100) FROM generate_series(1, 9) AS i")
        for i in range(50):
            client("GET public.hot:7")
            client(f"HGET public.hot:{i % 5} x")
        unapplied = "SELECT FROM orrery.cache_keys WHERE node = 1 AND key = 'public.hot:7' AND age IS NULL"
        cluster.run.wait_until(lambda: not session.rows(unapplied), 30, "node 1's replica has the row")
        rows = session.rows("SELECT key, hits, age < interval '1 minute', bytes BETWEEN 100 AND 200"
                            " FROM orrery.cache_keys WHERE node = 1 AND key LIKE 'public.hot:%' ORDER BY hits DESC")
        check(list(rows[0]) == ["public.hot:7", "50", "t", "t"] and len(rows) == 6, rows)
        rows = session.rows("SELECT node, hits > 90, clients >= 1, rows > 0, bytes > 0 FROM orrery.cache ORDER BY node")
        check(list(rows[0]) == ["1", "t", "t", "t", "t"] and len(rows) == 3, rows)


def schema_changes(cluster, port):
    """A connection that has read a table before."""
    with resp.Client(port) as client, cluster.session(2) as session:
        for number, (statement, answer) in enumerate((
                ("CREATE TABLE changing (id int PRIMARY KEY, other int NOT NULL)", None),
                ("INSERT INTO changing VALUES (1, 7)", b'{"id":1,"other":7}'),
                ("ALTER TABLE changing ADD COLUMN more text DEFAULT 'x'", b'{"id":1,"other":7,"more":"x"}'),
                ("ALTER TABLE changing RENAME COLUMN id TO number", b'{"number":1,"other":7,"more":"x"}'),
                ("ALTER TABLE changing DROP COLUMN more", b'{"number":1,"other":7}'),
                ("ALTER TABLE changing DROP CONSTRAINT changing_pkey, ADD PRIMARY KEY (other)", None))):
            session.query(statement)
            if number % 2 == 0:
                client("DBSIZE")  # looks at tables, too: what the connection knows of this one must end with it
            found = client("GET public.changing:1")
            check(found == answer, f"{statement}: {found!r}")
            client("HGETALL public.changing:1")
        check(client("GET public.changing:7") == b'{"number":1,"other":7}', "by the new primary key")


def repeated_reads(cluster, port):
    """Repeated reads skip the checks of the first one, so each change comes directly after some."""
    with cluster.session(2) as session, resp.Client(port) as client:
        session.query("CREATE TABLE again (id text PRIMARY KEY, v text); CREATE ROLE team; "
                      "CREATE USER member PASSWORD 'x' IN ROLE team; GRANT SELECT ON again TO team")
        client("AUTH member x")
        for statement, answer in (("INSERT INTO again VALUES ('k', 'first')", "first"), ("TRUNCATE again", "None"),
                                  ("INSERT INTO again VALUES ('k', repeat('a', 3000000) || 'end')", "aaend"),
                                  ("UPDATE again SET v = 'second'", "second"),
                                  ("REVOKE team FROM member", "NOPERM"), ("GRANT team TO member", "second"),
                                  ("REVOKE SELECT ON again FROM team", "NOPERM"),
                                  ("GRANT SELECT ON again TO team", "second"),
                                  ("ALTER TABLE again ENABLE ROW LEVEL SECURITY", "None")):
            session.query(statement)
            for _ in range(4):
                found = str(client("GET public.again:k"))
                check(answer in found, f"{statement}: {found[:100]}")


def never_stale(cluster, ports):
    with cluster.session(1) as session:
        session.query("CREATE TABLE counter (id int PRIMARY KEY, n int)")
        session.query("INSERT INTO counter VALUES (1, 0)")
        clients = [resp.Client(port) for port in ports]
        for n in range(1, 301):
            session.query(f"UPDATE counter SET n = {n}")
            client = clients[n % len(clients)]
            check(client("HGET public.counter:1 n") == str(n).encode(), f"a stale read of {n}")
        for client in clients:
            client.close()


def counts_together(ports):
    """INCR of one key through all nodes at once, from nothing on."""
    def add(port):
        with resp.Client(port, 60) as client:
            for _ in range(50):
                answer = client("INCR together")
                check(isinstance(answer, int), f"INCR: {answer!r}")
    threads = [threading.Thread(target=add, args=(port,)) for port in ports]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(90)
    with resp.Client(ports[0]) as client:
        check(client("GET together") == b"150", f"150 increments made {client('GET together')!r}")


def privileges(cluster, port):
    with cluster.session(1) as session:
        for statement in ("CREATE ROLE reader LOGIN PASSWORD 'right'", "GRANT SELECT ON items TO reader",
                          "GRANT SELECT (id, name) ON users TO reader",
                          "CREATE TABLE own (who text PRIMARY KEY, x int)",
                          "INSERT INTO own VALUES ('reader', 1), ('other', 2)", "GRANT SELECT ON own TO reader",
                          "ALTER TABLE own ENABLE ROW LEVEL SECURITY",
                          "CREATE POLICY mine ON own USING (who = current_user)",
                          "SELECT set_authentication_rules('host all all 127.0.0.1/32 scram-sha-256')"):
            session.query(statement)
        with resp.Client(port) as client:
            check(client("GET public.items:1:y") == "NOAUTH Authentication required.", "no password")
            check(client("HELLO 3").startswith("NOAUTH HELLO must be called"), "HELLO alone")
            check(client("AUTH reader wrong").startswith("WRONGPASS invalid username-password pair"), "a wrong one")
            check(client("AUTH nobody right").startswith("WRONGPASS"), "nobody")
            check(client("AUTH reader right") == "OK", "the right one")
            check(client("ACL WHOAMI") == b"reader", "who")
            check(client("GET public.items:1:y") == b'{"a":1,"b":"y","n":2}', "a table that it may read")
            check(client("GET public.users:1").startswith("NOPERM permission denied"), "one that it may not")
            check(client("HGET public.users:2 name") == b"bob", "but a column of it")
            check(client("DEL public.items:1:y").startswith("NOPERM permission denied"), "DEL")
            check(client("HSET public.items:1:y n 5").startswith("NOPERM permission denied"), "HSET")
            check(client("GET a").startswith("NOPERM permission denied"), "the namespace")
            check(client("KEYS public.own:*") == [b"public.own:reader"], "row security")
            check(client("SLOWLOG GET").startswith("NOPERM"), "the slow log")
            session.query("REVOKE SELECT ON items FROM reader")
            check(client("GET public.items:1:y").startswith("NOPERM permission denied"), "after REVOKE")
        with resp.Client(port) as client:
            check(isinstance(client("HELLO 3 AUTH reader right SETNAME x"), dict), "HELLO AUTH")
        session.query("SELECT set_authentication_rules('')")


def client_programs(run, port):
    def cli(*words):
        return run.command(["redis-cli", "-p", port, *words]).strip()
    check(cli("SET", "cli", "from a shell") == "OK" and cli("GET", "cli") == "from a shell", "redis-cli")
    check("redis_version:7" in cli("INFO") and "cluster_enabled:0" in cli("INFO", "cluster"), "INFO")
    check("1) " in cli("--no-raw", "COMMAND", "DOCS", "get"), "COMMAND DOCS")
    check("GETNAME" in cli("CLIENT", "HELP"), "HELP")
    check("cmdstat_get:calls=" in cli("INFO", "commandstats") and "db0:keys=" in cli("INFO", "keyspace"), "INFO")
    rates = run.command(["redis-benchmark", "-p", port, "-t", "ping,set,get,incr,mset", "-n", 2000, "-c", 10, "--csv"])
    check([line.split(",")[0] for line in rates.splitlines()[1:]] ==
          ['"PING_INLINE"', '"PING_MBULK"', '"SET"', '"GET"', '"INCR"', '"MSET (10 keys)"'], rates)
    program = """
import redis, sys
r = redis.Redis(port=int(sys.argv[1]), decode_responses=True)
assert r.set('py', 'x', ex=100) and r.get('py') == 'x' and 98 <= r.ttl('py') <= 100
assert r.hgetall('public.users:2') == {'id': '2', 'name': 'bob'}
with r.pipeline() as p:
    assert p.set('py', 1).incr('py').get('py').execute() == [True, 2, '2']
with r.pipeline() as p:
    p.watch('py'); r.set('py', 9); p.multi(); p.get('py')
    try:
        p.execute(); raise SystemExit('the watched key had changed')
    except redis.WatchError:
        pass
assert sorted(r.scan_iter('public.items:*')) == sorted(r.keys('public.items:*')) != []
assert r.client_list()[0]['resp'] == '2' and r.info()['role'] == 'master'
assert r.config_get('maxmemory') == {'maxmemory': '0'}
assert r.command_count() > 50 and r.time()[0] > 1.6e9 and r.ping()
assert len(r.command()) == r.command_count()
"""
    run.command(["/usr/bin/python3", "-c", program, port])
    with_node(run, port)


def with_node(run, port, *mode):
    """ioredis and node-redis. tools/dev/test.sh installs them with what applications.py needs."""
    run.command(["node", ROOT / "tests" / "clients" / "drivers" / "with_redis.js", port, *mode],
                env={"NODE_PATH": str(ROOT / "build" / "applications" / "node_modules")})


def test(run):
    os.environ["ORRERY_RESP_NAMESPACE"] = "public.cache"
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    run.command([run.bin / "dbctl", "cache", "namespace", "public.cache", "--url", cluster.nodes[1].url])
    ports = [node.port + 300 for node in cluster.nodes.values()]
    oracle = same_as_redis.start_redis(run)
    count = same_answers(ports[0], oracle, 2) + same_answers(ports[1], oracle, 3)
    run.say(f"{count} requests are answered as Redis answers them")
    same_shapes(ports[2], oracle)
    same_bytes(ports[1], oracle)
    random_requests(run, ports[2], oracle)
    scans(ports[0])
    rows(cluster, ports[1])
    json_of_all_types(cluster, ports[2])
    settings_of_tables(cluster, ports[0])
    what_is_read_most(cluster, ports)
    schema_changes(cluster, ports[0])
    repeated_reads(cluster, ports[0])
    never_stale(cluster, ports)
    counts_together(ports)
    run.say("rows are read and written as SQL has them")
    client_programs(run, ports[2])
    privileges(cluster, ports[1])
    cluster.down()


run_module.main(test, "resp", deadline=240)
