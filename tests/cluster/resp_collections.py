#!/usr/bin/python3
"""Plain keys of Redis clients on three nodes without any option: strings, lists, sets, sorted sets and hashes. Nothing
is there before the first of them; a real Redis 7 answers the same; SQL sees them; what many clients push and pop at
once is neither lost nor given out twice."""

import threading
import time
from collections import Counter

from harness import resp, same_as_redis, servers
from harness import run as run_module
from harness.collection_requests import COLLECTIONS, SCORED_SETS
from harness.run import check, check_seconds
from harness.wire import ServerError

CLIENTS, PIECES = 6, 40

# Requests to both, with bars between them.
SAME = """
RPUSH l a b c | LPUSH l x y | LRANGE l 0 -1 | LLEN l | TYPE l | OBJECT ENCODING l | LPOP l 0 | LPOP l 2 | RPOP l 9
EXISTS l | LPOP l | LPOP l 2 | LPOP l -1 | LPOP l x | LPOP l 1 2 | RPOP | LPUSH l | LPUSHX l a | EXISTS l
RPUSH l a b a c a | LREM l -2 a | LRANGE l 0 -1 | LREM l 0 z | LINSERT l BEFORE c n | LINSERT l AFTER zz n
LINSERT none AFTER a n | LINSERT l FOO a n | LRANGE l 0 -1 | LSET l 9 x | LSET none 0 x | LSET l x x | LSET l -1 end
LINDEX l -1 | LINDEX l x | LINDEX none x | LPOS l a | LPOS l zz | LPOS l a COUNT 0 | LPOS l zz COUNT 0
LPOS l a RANK 0 | LPOS l a RANK -1 | LPOS l a COUNT -1 | LPOS l a MAXLEN -1 | LPOS l a RANK | LMOVE l m LEFT RIGHT
LMOVE l l LEFT RIGHT | LRANGE l 0 -1 | LMOVE l m LEFT UP | RPOPLPUSH none m | RPOPLPUSH l m | LRANGE m 0 -1
LTRIM l 1 1 | LRANGE l 0 -1 | LTRIM l 5 9 | EXISTS l | LRANGE none x 1 | LRANGE none 0 1 | SET str x | LPUSH str a
LRANGE str 0 1 | GET m | INCR m | APPEND m x | STRLEN m | GETRANGE m 0 1 | GETSET m x | MGET m str | SET m s GET
SET m s NX | SET m now | TYPE m | LLEN m | DEL m | RPUSH m 1 | EXPIRE m 100 | TTL m | RPUSH m 2 | TTL m | PERSIST m
TTL m | EXPIRE m -1 | EXISTS m | LRANGE m 0 -1 | RPUSH m 3 | LRANGE m 0 -1 | RENAME m k | LRANGE k 0 -1 | EXISTS m
COPY k c | COPY k c | COPY str c REPLACE | GET c | COPY k str REPLACE | TYPE str | LRANGE str 0 -1 | RENAMENX k str
SADD s a b c a | SADD s a | SCARD s | SISMEMBER s a | SISMEMBER s z | SMISMEMBER s a z | SMISMEMBER none a | SREM s a z
SMEMBERS s | SADD one m | SPOP one | SPOP one | SPOP one 2 | EXISTS one | SADD one m | SPOP one 5 | SADD one m
SPOP one 0 | SPOP one -1 | SPOP one x | SRANDMEMBER one | SRANDMEMBER one 5 | SRANDMEMBER one -3 | SRANDMEMBER none
SRANDMEMBER none 3 | SRANDMEMBER one x | SMOVE one s m | EXISTS one | SMOVE none s m | SMOVE s str m | SADD t b c d
SINTER s t | SUNION s t none | SDIFF s t | SDIFF t s | SINTERSTORE u s none | EXISTS u | SUNIONSTORE u s t | SCARD u
SDIFFSTORE str t s | TYPE str | SSCAN s 0 MATCH b* | SSCAN s x | SSCAN none 0 | SSCAN s 0 COUNT 0 | SSCAN s 0 FOO
SADD ints 1 2 3 | OBJECT ENCODING ints | OBJECT ENCODING s | SINTER s l k | SINTER s k | SADD k a
ZADD z 1 a 2 b 3 c | ZADD z 1 a 5 b | ZADD z CH 1 a 6 b 7 d | ZADD z NX 9 a 9 e | ZADD z XX 9 a 9 f | ZADD z GT 1 a
ZADD z LT CH 1 a | ZADD z NX XX 1 a | ZADD z GT LT 1 a | ZADD z NX GT 1 a | ZADD z INCR 1 a 2 b | ZADD z INCR 1.1 a
ZADD z INCR NX 1 a | ZADD z 1 | ZADD z x a | ZADD z nan a | ZADD z 1 a 2 | ZSCORE z a | ZSCORE z zz | ZSCORE none a
ZMSCORE z a zz | ZMSCORE none a | ZINCRBY z 0.5 a | ZINCRBY z inf a | ZINCRBY z -inf a | ZINCRBY z x a | ZCARD z
ZRANGE z 0 -1 | ZRANGE z 0 -1 WITHSCORES | ZRANGE z 0 1 REV | ZRANGE z 5 (7 BYSCORE | ZRANGE z 7 5 BYSCORE REV LIMIT 0 1
ZRANGE z 0 1 LIMIT 0 1 | ZRANGE z - + BYLEX WITHSCORES | ZRANGE z - + BYLEX FOO | ZRANGE z x 1 | ZRANGE z x 1 BYSCORE
ZRANGE z a b BYLEX | ZREVRANGE z 0 0 WITHSCORES | ZRANGEBYSCORE z -inf +inf LIMIT 1 2 | ZRANGEBYSCORE z (1 2 FOO
ZREVRANGEBYSCORE z +inf 6 WITHSCORES | ZCOUNT z 1 6 | ZCOUNT z x 6 | ZRANK z b | ZREVRANK z b | ZRANK z zz
ZRANK none b | ZADD n 0 a 0 b 0 c 0 d | ZRANGEBYLEX n [b + | ZREVRANGEBYLEX n + (b LIMIT 0 1 | ZLEXCOUNT n - (c
ZREMRANGEBYLEX n [a [a | ZREMRANGEBYRANK n 0 0 | ZREMRANGEBYSCORE n 0 0 | EXISTS n | ZPOPMIN z | ZPOPMIN z 2
ZPOPMAX z 9 | ZPOPMIN z | ZPOPMIN z 2 | ZPOPMIN z -1 | ZPOPMIN z 1 2 | EXISTS z | ZADD z 1 a | ZSCAN z 0 | ZREM z a b
EXISTS z | ZADD s 1 a | OBJECT ENCODING z | ZADD z 1 a | OBJECT ENCODING z
HSET h f 1 g 2 | HSET h f 3 new 4 | HSET h f | HGET h f | HGET h zz | HMGET h f zz | HGETALL h | HKEYS h | HVALS h
HLEN h | HEXISTS h f | HSTRLEN h f | HINCRBY h f 5 | HINCRBY h zz 5 | HINCRBY h f x | HINCRBYFLOAT h f 0.1
HINCRBYFLOAT h f x | HINCRBYFLOAT h f inf | HINCRBY h f 1 | HSETNX h f 1 | HSETNX h ff 1 | HMSET h a b | HDEL h f zz
HSCAN h 0 MATCH a* | HSCAN h 0 COUNT x | HSCAN h x | TYPE h | OBJECT ENCODING h | HDEL h g new ff a | HLEN h
HDEL h zz
EXISTS h | HGETALL h | HGETALL s | HSET s f 1 | GET h | HSET h f 1
MULTI | RPUSH q a | LPUSH h a | LRANGE q 0 -1 | EXEC | WATCH q | RPUSH q b | MULTI | LPOP q | EXEC | WATCH s
SADD s new | MULTI | PING | EXEC | WATCH q | MULTI | LPOP q | EXEC | MSETNX q 1 w 2 | MSET q 1 w 2 | TYPE q
BLPOP q 0 | BLPOP none 0.05 | BRPOP none none 0.05 | BLPOP none -1 | BLPOP none x | BLPOP none inf | BLPOP none
BLMOVE none m LEFT RIGHT 0.05 | BLMOVE none m LEFT UP 0 | BRPOPLPUSH none m 0.05 | BZPOPMIN none 0.05 | RPUSH bl a b c
BLPOP none bl 0 | BRPOP bl 1 | BRPOPLPUSH bl bm 0 | EXISTS bl | BLMOVE bm bl LEFT RIGHT 0 | ZADD bz 1 a 2 b
BZPOPMIN bz 0 | BZPOPMAX none bz 0 | MULTI | BLPOP none 0 | BRPOPLPUSH none m 0 | BZPOPMIN none 0 | LPUSH none x
BLPOP none 0 | EXEC | FLUSHALL | DBSIZE | LLEN h
"""


def same_answers(ours, theirs, protocol):
    differences = []
    lines = [line.strip() for line in SAME.replace("\n", "|").split("|") if line.strip()]
    with resp.Client(ours, strict=True) as us, resp.Client(theirs, strict=True) as them:
        for client in (us, them):
            client("FLUSHALL")
            client.request("HELLO", protocol)
        for line in lines:
            mine, oracles = (same_as_redis.in_order(line.split(), client(line)) for client in (us, them))
            if mine != oracles:
                differences.append(f"RESP{protocol}: {line}: {mine!r}, Redis says {oracles!r}")
    check(not differences, "\n".join(differences))
    return len(lines)


def random_requests(run, ours, theirs):
    for protocol in (2, 3):
        for vocabulary in (COLLECTIONS, SCORED_SETS):
            found = same_as_redis.differences(ours, theirs, run.random, protocol, 30, vocabulary)
            check(not found, f"seed {run.seed}, RESP{protocol}: " + "\n".join(found))


def schemas(cluster):
    with cluster.session(1) as session:
        return session.value("SELECT count(*) FROM pg_namespace WHERE nspname = 'redis'")


def nothing_before(cluster, ports):
    """Reads answer as for keys that are not there, and leave nothing behind. Then all nodes write the first at once."""
    with resp.Client(ports[1]) as client:
        for line, answer in (("GET a", None), ("MGET a b", [None, None]), ("EXISTS a", 0), ("TTL a", -2), ("DEL a", 0),
                             ("TYPE a", "none"), ("LRANGE a 0 -1", []), ("LPOP a", None), ("SMEMBERS a", []),
                             ("ZRANGE a 0 -1", []), ("HGETALL a", []), ("HDEL a f", 0), ("KEYS *", []), ("DBSIZE", 0),
                             ("SCAN 0", [b"0", []]), ("RANDOMKEY", None), ("FLUSHDB", "OK"), ("EXPIRE a 10", 0),
                             ("SET a 1 XX", None), ("GETDEL a", None), ("RENAME a b", "ERR no such key"),
                             ("COPY a b", 0), ("WATCH a", "OK"), ("OBJECT ENCODING a", None), ("LPUSHX a 1", 0)):
            check(client(line) == answer, f"{line}: {client(line)!r}, not {answer!r}")
        check(b"db0" not in client("INFO keyspace"), "INFO")
    check(schemas(cluster) == "0", "a read has made a schema")
    answers = in_parallel(ports, lambda _, client: (client("INCR first"), client("RPUSH l 1")))
    wanted = Counter(range(1, CLIENTS + 1))
    check(Counter(a for a, _ in answers) == Counter(b for _, b in answers) == wanted, answers)
    for port in ports:
        with resp.Client(port) as client:
            check(client("GET first") == str(CLIENTS).encode() and client("LLEN l") == CLIENTS, "what all have written")


def in_parallel(ports, work):
    """What `work(number, client)` returns for each of the clients, which go through all nodes."""
    answers, faults = [None] * CLIENTS, []

    def run(number):
        try:
            with resp.Client(ports[number % len(ports)], 60) as client:
                answers[number] = work(number, client)
        except (OSError, AssertionError) as fault:
            faults.append(fault)
    threads = [threading.Thread(target=run, args=(number,)) for number in range(CLIENTS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(120)
    check(not faults and not any(thread.is_alive() for thread in threads), f"clients: {faults}")
    return answers


# How a piece goes in, how one comes out.
QUEUES = (("RPUSH q {}", "LPOP q"), ("LPUSH q {}", "RPOP q"), ("LPUSH q {}", "LPOP q"), ("SADD q {}", "SPOP q"),
          ("ZADD q 1 {}", "ZPOPMIN q"), ("RPUSH q {}", "LMOVE q done LEFT RIGHT"))


def nothing_lost(ports):
    """Each client puts pieces in and takes some out, all at the same time."""
    for put, take in QUEUES:
        def work(number, client, put=put, take=take):
            taken = []
            for i in range(PIECES):
                answer = client(put.format(f"{number}:{i}"))
                check(isinstance(answer, int), f"{put}: {answer!r}")
                if i % 3:
                    answer = client(take)
                    check(not isinstance(answer, resp.Error), f"{take}: {answer!r}")
                    taken.append(answer[0] if isinstance(answer, list) and answer else answer or None)
            return taken
        taken = [piece for pieces in in_parallel(ports, work) for piece in pieces if piece]
        with resp.Client(ports[0]) as client:
            while piece := client(take):
                taken.append(piece[0] if isinstance(piece, list) else piece)
            check(client("EXISTS q") == 0, f"{take}: the last one is out, and the key still there")
            client("DEL done")
        wanted = Counter(f"{number}:{i}".encode() for number in range(CLIENTS) for i in range(PIECES))
        found = Counter(taken)
        check(found == wanted, f"{put}, {take}: {wanted - found} lost, {found - wanted} more")


def workers(run, ports):
    """Clients at all nodes that wait for pieces: each comes to one of them, and soon."""
    def work(number, client):
        taken = []
        for i in range(PIECES if number == 0 else 0):
            check(isinstance(client("RPUSH jobs piece:%d:%d" % (i, time.time() * 1000)), int), "RPUSH")
            time.sleep(0.02)
        if number == 0:
            return client.request("RPUSH", "jobs", *["end"] * (CLIENTS - 1))
        while True:
            answer = client("BLPOP none jobs 60")
            check(isinstance(answer, list), f"BLPOP: {answer!r}")
            if answer[1] == b"end":
                return taken
            _, piece, sent = answer[1].split(b":")
            taken.append((int(piece), time.time() * 1000 - int(sent)))
    taken = sorted(piece for pieces in in_parallel(ports, work)[1:] for piece in pieces)
    check([number for number, _ in taken] == list(range(PIECES)), f"pieces {taken}")
    waits = sorted(wait for _, wait in taken)
    check_seconds(waits[len(waits) // 2] / 1000, 1, f"ms that they took: {waits}")
    with resp.Client(ports[0]) as client, resp.Client(ports[1]) as near, resp.Client(ports[1]) as gone:
        client.send(resp.encode(["BLPOP", "none", "0.3"]) + resp.encode(["PING"]))
        check([client.read(), client.read()] == [None, "PONG"], "what comes behind a request that waits")
        gone.send(resp.encode(["BLPOP", "jobs", "0"]))
        run.wait_until(lambda: b"cmd=blpop" in near("CLIENT LIST"), 10, "the client waits")
        gone.close()
        run.wait_until(lambda: b"cmd=blpop" not in near("CLIENT LIST"), 10, "the node notices that it has gone")
        check(client("RPUSH jobs x") == 1 and client("LLEN jobs") == 1, "a client that has gone has taken something")
        client("DEL jobs")


def counters(ports):
    """What is added up by many at once, beside members that others write."""
    def work(number, client):
        for i in range(PIECES):
            for line in ("HINCRBY sums all 1", "ZINCRBY board 1 all", f"HSET sums {number}:{i} x",
                         f"ZADD board {i} {number}:{i}"):
                answer = client(line)
                check(not isinstance(answer, resp.Error), f"{line}: {answer!r}")
    in_parallel(ports, work)
    with resp.Client(ports[0]) as client:
        total = str(CLIENTS * PIECES).encode()
        check(client("HGET sums all") == total and client("ZSCORE board all") == total, "additions are lost")
        check(client("HLEN sums") == client("ZCARD board") == CLIENTS * PIECES + 1, "members are lost")


def seen_by_sql(cluster, port):
    with cluster.session(2) as session, resp.Client(port) as client:
        client("FLUSHALL")
        for line in ("RPUSH jobs one two", "ZADD board 5 ann 7 bob", "SADD tags x", "HSET cart apples 3", "SET text t"):
            client(line)
        rows = session.rows("SELECT key, coalesce(type, 'string') FROM redis.keys ORDER BY key")
        check([tuple(row) for row in rows] == [("board", "zset"), ("cart", "hash"), ("jobs", "list"), ("tags", "set"),
                                               ("text", "string")], rows)
        rows = session.rows("SELECT convert_from(value, 'UTF8') FROM redis.keys_items WHERE key = 'jobs'"
                            " ORDER BY position")
        check([row[0] for row in rows] == ["one", "two"], rows)
        session.query("INSERT INTO redis.keys_items (key, member, score) VALUES ('board', 'eve', 6)")
        check(client("ZRANGE board 0 -1") == [b"ann", b"eve", b"bob"], "what SQL has added")
        client("EXPIRE jobs -1")
        client("SET board x")
        client("DEL tags cart")
        check(session.value("SELECT count(*) FROM redis.keys_items") == "0", "elements of keys that are gone")


def in_namespaces_of_before(cluster, port):
    """A table of strings gets what lists need with the first of them, and those who may use it go on."""
    with cluster.session(1) as session, resp.Client(port) as client:
        for statement in ("CREATE TABLE old (key text PRIMARY KEY, value bytea NOT NULL, expires_at timestamptz)",
                          "CREATE ROLE app LOGIN PASSWORD 'app'", "GRANT SELECT, INSERT, UPDATE, DELETE ON old TO app"):
            session.query(statement)
        with resp.Client(port) as app:
            check(app("AUTH app app") == "OK", "AUTH")
            check(app("SET public.old:a 1") == "OK" and app("GET public.old:a") == b"1", "strings")
            check(app("RPUSH public.old:l 1").startswith("NOPERM"), "a table that is not its own")
            check(app("SET plain 1").startswith("NOPERM permission denied"), "redis.keys of somebody else")
            check(client("RPUSH public.old:l 1") == 1, "the owner's first list")
            check(app("RPUSH public.old:l 2") == 2 and app("LRANGE public.old:l 0 -1") == [b"1", b"2"], "the role's")
            check(app("GET public.old:a") == b"1" and app("SET public.old:a 2") == "OK", "strings beside lists")
        try:
            session.query("DROP SCHEMA redis CASCADE")
        except ServerError as error:
            check(False, f"DROP SCHEMA: {error}")
        with resp.Client(port) as app:
            app("AUTH app app")
            check(app("GET plain") is None, "no table")
            answer = app("SET plain 1")
            check(answer.startswith("NOPERM") and "GRANT" in answer, f"what an administrator can do: {answer}")
        check(client("SET plain 1") == "OK" and client("GET plain") == b"1", "it is made again")


def test(run):
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    ports = [node.port + 300 for node in cluster.nodes.values()]
    nothing_before(cluster, ports)
    oracle = same_as_redis.start_redis(run)
    count = same_answers(ports[0], oracle, 2) + same_answers(ports[1], oracle, 3)
    run.say(f"{count} requests are answered as Redis answers them")
    random_requests(run, ports[2], oracle)
    run.say("and so are random ones")
    with resp.Client(ports[0]) as client:  # the keys of what follows may be of any type by now
        check(client("FLUSHALL") == "OK", "FLUSHALL")
    nothing_lost(ports)
    workers(run, ports)
    counters(ports)
    run.say("nothing is lost between many clients")
    seen_by_sql(cluster, ports[0])
    in_namespaces_of_before(cluster, ports[2])
    cluster.down()


run_module.main(test, "resp_collections", deadline=300)
