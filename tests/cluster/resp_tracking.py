#!/usr/bin/python3
"""Clients that keep what they have read (CLIENT TRACKING): three of them, one at each node, while others write through
all nodes. When all is quiet, each copy is what SQL has; and each kind of change is told to a client that is silent."""

import os
import random
import signal
import threading
import time

from harness import processes, resp, servers
from harness import run as run_module
from harness.run import check
from harness.wire import ConnectionLost, NotConnected, ServerError

KEYS, WRITERS = 30, 3
ALL = None  # news about all keys


class Keeper:
    """A client of the kind that Redis' manual describes: what it has read is true until it is told otherwise."""

    def __init__(self, port, *mode):
        self.client, self.copies, self.news = resp.Client(port), {}, []
        check(isinstance(self.ask("HELLO", 3), dict), "HELLO 3")
        check(self.ask("CLIENT", "TRACKING", "ON", *mode) == "OK", "CLIENT TRACKING")

    def hear(self, push):
        check(push[0] == b"invalidate", f"a push {push}")
        names = push[1]
        if names is ALL:
            self.copies.clear()
        for name in names or ():
            self.copies.pop(name.decode(), None)
        self.news += [ALL] if names is ALL else [name.decode() for name in names]

    def ask(self, *words):
        self.client.send(resp.encode(words))
        while isinstance(answer := self.client.read(), resp.Push):
            self.hear(answer)
        return answer

    def get(self, name):
        if name not in self.copies:
            answer = self.ask("GET", name)
            check(not isinstance(answer, resp.Error), f"GET {name}: {answer}")
            self.copies[name] = answer  # news that came before are about older values
        return self.copies[name]

    def listen(self, seconds):
        """Whether the server says something although nobody asks."""
        if not self.client.has_more(seconds):
            return False
        self.hear(self.client.read())
        return True

    def wait_for(self, name, what, seconds=10 * run_module.PATIENCE):
        end = time.monotonic() + seconds
        while name not in self.news and ALL not in self.news:
            check(self.listen(max(0, end - time.monotonic())), f"{what}: nothing is told within {seconds} s")
        self.news.clear()


def each_kind_of_change(cluster, ports):
    """Written through one node, told by another one."""
    keeper = Keeper(ports[1])
    with cluster.session(3) as session, resp.Client(ports[0]) as redis:
        def changed(name, what, change):
            value = keeper.get(name)
            keeper.news.clear()
            change()
            keeper.wait_for(name, what)
            return value, keeper.get(name)

        sql = session.query
        check(changed("public.kept:1", "UPDATE", lambda: sql("UPDATE kept SET n = 7 WHERE id = 1"))
              == (b'{"id":1,"n":0}', b'{"id":1,"n":7}'), "UPDATE")
        check(changed("public.kept:1", "DELETE", lambda: sql("DELETE FROM kept WHERE id = 1"))[1] is None, "DELETE")
        check(changed("public.kept:1", "INSERT", lambda: sql("INSERT INTO kept VALUES (1, 0)"))[0] is None, "INSERT")

        def in_transaction():
            for statement in ("BEGIN", "UPDATE kept SET n = 8 WHERE id = 1", "INSERT INTO other VALUES (1)", "COMMIT"):
                sql(statement)
        check(changed("public.kept:1", "a transaction", in_transaction)[1] == b'{"id":1,"n":8}', "a transaction")
        check(changed("public.kept:1", "ALTER TABLE", lambda: sql("ALTER TABLE kept ADD COLUMN more int"))[1]
              == b'{"id":1,"n":8,"more":null}', "ALTER TABLE")
        sql("ALTER TABLE kept DROP COLUMN more")
        check(changed("public.kept:1", "TRUNCATE", lambda: sql("TRUNCATE kept"))[1] is None, "TRUNCATE")
        sql(f"INSERT INTO kept SELECT i, 0 FROM generate_series(0, {KEYS - 1}) AS i")
        check(changed("s", "SET", lambda: redis("SET s 1")) == (None, b"1"), "SET")
        left = changed("s", "a string's end", lambda: redis("PEXPIRE s 500"))[1]
        check(left in (b"1", None), "PEXPIRE")
        # A replica that applies a write after the client has read it invalidates the key once more, before it expires.
        for _ in range(5):
            if keeper.get("s") is not None:
                keeper.news.clear()
                keeper.wait_for("s", "the end of a string")
        check(keeper.get("s") is None, "the string is there still")
        # A row by another index is told at once: the client keeps nothing of it.
        keeper.news.clear()
        check(keeper.ask("GET", "public.other@other_id_key:1") == b'{"id":1,"key":1}', "by another index")
        keeper.wait_for("public.other@other_id_key:1", "a row by another index")
        keeper.get("public.kept:2")
        keeper.news.clear()
        sql("UPDATE kept SET n = 1 WHERE id = 3")
        check(not keeper.listen(1), f"news of what nobody has read: {keeper.news}")


def other_modes(cluster, ports):
    everything = Keeper(ports[2], "BCAST", "PREFIX", "public.kept:", "PREFIX", "user:")
    chosen = Keeper(ports[1], "OPTIN")
    with cluster.session(1) as session, resp.Client(ports[0]) as redis:
        session.query("UPDATE kept SET n = 5 WHERE id = 5")
        everything.wait_for("public.kept:5", "BCAST of a row")
        redis("SET other:1 x")
        redis("SET user:1 x")
        everything.news.clear()
        redis("SET user:2 x")
        while "user:2" not in everything.news:
            check(everything.listen(10), "BCAST of a string")
        check(not any(name and name.startswith("other") for name in everything.news), f"news {everything.news}")
        chosen.ask("GET", "user:1")
        check(chosen.ask("CLIENT", "CACHING", "YES") == "OK", "CACHING")
        chosen.ask("GET", "user:2")
        redis("MSET user:1 y user:2 y")
        chosen.wait_for("user:2", "OPTIN")
        check("user:1" not in chosen.news, "a key that was not chosen")
        session.query("CREATE ROLE stranger LOGIN PASSWORD 'x'")
        stranger = Keeper(ports[0])
        check(stranger.ask("AUTH", "stranger", "x") == "OK", "AUTH")
        check(stranger.ask("CLIENT", "TRACKING", "OFF") == "OK", "OFF")
        check(stranger.ask("CLIENT", "TRACKING", "ON", "BCAST") == "OK", "BCAST")
        stranger.listen(1)  # roles have changed
        stranger.news.clear()
        session.query("UPDATE kept SET n = 6 WHERE id = 5")
        everything.wait_for("public.kept:5", "BCAST of a row")
        check(not stranger.listen(1), f"a role that may not read hears of {stranger.news}")


class Writer(threading.Thread):
    def __init__(self, cluster, seed):
        super().__init__(daemon=True)
        self.cluster, self.random, self.count, self.stopped = cluster, random.Random(seed), 0, threading.Event()
        self.struck = set()

    def run(self):
        while not self.stopped.is_set():
            node = self.random.choice(sorted(set(self.cluster.nodes) - self.struck))
            try:
                with self.cluster.session(node, 15) as session:
                    for _ in range(20):
                        keys = ", ".join(str(self.random.randrange(KEYS)) for _ in range(self.random.choice((1, 1, 3))))
                        session.query(f"UPDATE kept SET n = n + 1 WHERE id IN ({keys})")
                        self.count += 1
            except (ServerError, ConnectionLost, NotConnected):
                pass


def copies_come_true(run, cluster, keepers):
    """Reads nothing that it keeps: only news can mend a copy."""
    with cluster.session(next(n for n in cluster.nodes if cluster.alive(n))) as session:
        rows = {f"public.kept:{key}": f'{{"id":{key},"n":{n}}}'.encode()
                for key, n in session.rows("SELECT id, n FROM kept")}

    def wrong():
        for keeper in keepers:
            while keeper.listen(0):
                pass
        copies = [copy for keeper in keepers for copy in keeper.copies.items()]
        return [(name, copy, rows[name]) for name, copy in copies if copy != rows[name]]
    try:
        run.wait_until(lambda: not wrong(), 15, "copies are what SQL has")
    finally:
        run.say(f"{sum(len(keeper.copies) for keeper in keepers)} copies, wrong: {wrong()[:5]}")


def under_writes(run, cluster, ports):
    writers = [Writer(cluster, run.random.random()) for _ in range(WRITERS)]
    keepers = {node: Keeper(port) for node, port in zip(cluster.nodes, ports)}
    hits = reads = 0

    def read_until(count):
        nonlocal hits, reads
        enough = sum(writer.count for writer in writers) + count
        while sum(writer.count for writer in writers) < enough:
            for keeper in keepers.values():
                name = f"public.kept:{run.random.randrange(KEYS)}"
                while keeper.listen(0):
                    pass
                hits += name in keeper.copies
                reads += 1
                keeper.get(name)
    for writer in writers:
        writer.start()
    for _ in range(3):
        read_until(200)
        for writer in writers:
            writer.stopped.set()
            writer.join(60)
        copies_come_true(run, cluster, keepers.values())
        writers = [Writer(cluster, run.random.random()) for _ in range(WRITERS)]
        for writer in writers:
            writer.start()
    run.say(f"{reads} reads, {hits} of them from copies")
    # A node that stands still hears of nothing: its client must be told so, or of all that has changed.
    victim = run.random.choice(sorted(cluster.nodes))
    for writer in writers:
        writer.struck = {victim}
    cluster.signal(victim, signal.SIGSTOP)
    run.wait_until(lambda: processes.state(cluster.nodes[victim].pid) == "T", 2, "the node stops")
    before = sum(writer.count for writer in writers)
    run.wait_until(lambda: sum(writer.count for writer in writers) > before + 100, 60, "the others are written to")
    cluster.signal(victim, signal.SIGCONT)
    for writer in writers:
        writer.stopped.set()
        writer.join(60)
    copies_come_true(run, cluster, keepers.values())


def test(run):
    os.environ["ORRERY_RESP_NAMESPACE"] = "public.cache"
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    run.command([run.bin / "dbctl", "cache", "namespace", "public.cache", "--url", cluster.nodes[1].url])
    ports = [node.port + 300 for node in cluster.nodes.values()]
    with cluster.session(1) as session:
        session.query("CREATE TABLE kept (id int PRIMARY KEY, n int)")
        session.query("CREATE TABLE other (id int UNIQUE, key serial PRIMARY KEY)")
        session.query(f"INSERT INTO kept SELECT i, 0 FROM generate_series(0, {KEYS - 1}) AS i")
    cluster.wait_whole(60)
    each_kind_of_change(cluster, ports)
    run.say("each kind of change is told")
    other_modes(cluster, ports)
    run.say("BCAST and OPTIN do as they say")
    under_writes(run, cluster, ports)
    cluster.down()


run_module.main(test, "resp_tracking", deadline=240)
