#!/usr/bin/python3
"""Redis writes that share transactions: a pipeline gets the replies of a real Redis, few syncs serve many writes, a
client's writes appear in order, nothing is lost between nodes, and a locked row delays no other key."""

from concurrent.futures import ThreadPoolExecutor

from harness import resp, same_as_redis, servers
from harness import run as run_module
from harness.run import check

TEMPLATES = ("SET K V", "SET K V", "SET K V NX", "SET K V XX GET", "SET K V EX 5000", "SET K V KEEPTTL", "SET K V EX 0",
             "SET K V FOO", "SETNX K V", "SETEX K 5000 V", "INCR K", "INCRBY K V", "DECR K", "APPEND K V", "DEL K",
             "UNLINK K", "EXPIRE K 5000", "EXPIRE K -1", "PERSIST K", "LPUSH K V", "RPUSH K V V", "SADD K V",
             "SREM K V", "HSET K V V", "HINCRBY K V 2", "HDEL K V", "ZADD K 1 V", "ZINCRBY K 2 V", "ZREM K V")
OTHERS = ("GET K", "TYPE K", "LRANGE K 0 -1", "SCARD K", "LPOP K", "DEL K K", "NOSUCH K", "SELECT 0", "SELECT 1")
VALUES = ("1", "7", "x", "", "y" * 600)


def pipeline(client, requests):
    client.send(b"".join(resp.encode(words) for words in requests))
    return [client.read() for _ in requests]


def same_replies(run, ours, theirs):
    def request():
        template = run.random.choice(OTHERS if run.random.random() < 0.1 else TEMPLATES)
        words = {"K": lambda: f"k{run.random.randrange(12)}", "V": lambda: run.random.choice(VALUES)}
        return [words[word]() if word in words else word for word in template.split()]

    with resp.Client(ours) as our, resp.Client(theirs) as their:
        for _ in range(30):
            requests = [request() for _ in range(run.random.choice((2, 20, 150)))]
            for words, mine, expected in zip(requests, pipeline(our, requests), pipeline(their, requests)):
                check(mine == expected, f"seed {run.seed}: {words} gives {mine!r}, not {expected!r}")
        our("FLUSHALL")


def syncs(cluster):
    lines = cluster.http(1, "/metrics")[1].splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith("orrery_raft_synced_batches_total"))


def few_syncs(cluster, port):
    with resp.Client(port) as client:
        before = syncs(cluster)
        check(set(pipeline(client, [("SET", f"s{i}", i) for i in range(1000)])) == {"OK"}, "SET fails")
        check(syncs(cluster) - before < 500, f"{syncs(cluster) - before} syncs for 1,000 pipelined writes")
        replies = pipeline(client, [("SET", "a", 1), ("SET", b"\xff", 2), ("SET", "b", 3), ("INCR", "a")])
        check([isinstance(reply, resp.Error) for reply in replies] == [False, True, False, False], replies)
        check(client("GET a") == b"2", "a write beside an invalid key is lost or repeated")


def many_deletions(cluster, port):
    names = [f"h{i}" for i in range(2000)]
    script = "for i = 0, 1999 do redis.call('DEL', 'h' .. i) end return redis.call('HSET', 'h1999', 'new', 1)"
    with resp.Client(port) as client, cluster.session(1) as session:
        for request, reply, left in ((("DEL", *names, "h7"), 2000, []), (("EVAL", script, 0), 1, [b"new"])):
            pipeline(client, [("HSET", name, "old", 1) for name in names])
            before = syncs(cluster)
            check(client.request(*request) == reply, f"the reply of {request[0]}")
            check(syncs(cluster) - before < 500, f"{request[0]} takes {syncs(cluster) - before} syncs for 2,000 keys")
            check(client("HKEYS h1999") == left, "old fields reappear, or new ones are lost")
            check(int(session.value("SELECT count(*) FROM redis.keys_items")) == len(left), "elements remain")


def in_order_and_complete(ports):
    rounds, writers = 20, 6

    def write(number):
        with resp.Client(ports[number % len(ports)]) as client:
            requests = [("INCR", f"first{number}"), ("INCR", "all"), ("INCR", f"second{number}")] * 5
            return [reply for _ in range(rounds) for reply in pipeline(client, requests)[1::3]]

    with ThreadPoolExecutor(writers) as pool, resp.Client(ports[0]) as reader:
        results = [pool.submit(write, number) for number in range(writers)]
        while not results[1].done():
            first, second = (int(value or 0) for value in reader("MGET first1 second1"))
            check(0 <= first - second <= 1, f"a client's writes appear out of order: {first}, {second}")
        counts = sorted(count for result in results for count in result.result())
    check(counts == list(range(1, rounds * 5 * writers + 1)), "increments are lost or repeated")


def locked_rows_delay_nobody(run, cluster, port):
    for table, request in (("keys", ("SET", "held", 2)), ("keys_items", ("HSET", "fields", "f", 2))):
        with cluster.session(2) as holder, resp.Client(port) as blocked, resp.Client(port) as other:
            pipeline(other, [("SET", "held", 1), ("HSET", "fields", "f", 1)])
            holder.query(f"BEGIN; UPDATE redis.{table} SET value = '0' WHERE key = '{request[1]}'")
            blocked.send(resp.encode(("SET", "before", table)) + resp.encode(request) + resp.encode(("DEL", "before")))
            run.wait_until(lambda: other("GET before") == table.encode(), 30, "the write before a blocked one commits")
            for i in range(20):
                check(pipeline(other, [("SET", "before", table), ("SET", "free", i)]) == ["OK", "OK"], "others write")
            holder.query("COMMIT")
            check([blocked.read() for _ in range(3)] == ["OK", "OK" if table == "keys" else 0, 1], "it continues")


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    ports = [node.port + 300 for node in cluster.nodes.values()]
    same_replies(run, ports[0], same_as_redis.start_redis(run))
    few_syncs(cluster, ports[0])
    many_deletions(cluster, ports[0])
    in_order_and_complete(ports)
    locked_rows_delay_nobody(run, cluster, ports[0])
    cluster.down()


run_module.main(test, "resp_pipelines", deadline=180)
