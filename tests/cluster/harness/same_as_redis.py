"""Random requests of Redis clients, right and wrong ones: any two servers answer them alike."""

import re
import subprocess
from collections import namedtuple

from harness import resp

# What requests are made of. `setup`: requests that come before them, with bars between. `forms`: a command's name and
# for each word behind it what it may be. `more`: options, of which some may follow.
Vocabulary = namedtuple("Vocabulary", "setup forms more")

KEYS = ["a", "b", "number", "float", "text", "ends", "none"]
SETUP = ("SET a 1 | SET b 2 | SET number 9223372036854775806 | SET float 1.5 | SET text hello | DEL none "
         "| SET ends x EX 1000")
NUMBERS = ["0", "1", "-1", "5", "100", "-7", "01", "+1", " 1", "1.5", "3e2", "x", "", "9223372036854775807",
           "-9223372036854775808", "9223372036854775808", "99999999999999999999"]
# Lengths that Redis takes are too long for an answer, and times too short to be asked for twice.
OFFSETS = ["0", "1", "3", "-1", "-3", "-100", "20", "x", "1.0", "9223372036854775807"]
TIMES = ["1000", "2000", "500000", "0", "-1", "x", "1.5", "9223372036854775807", "-9223372036854775808"]
LONG_TIMES = ["1500000", "2500000", "0", "-5", "x", "9223372036854775807"]
MOMENTS = ["9999999999", "1", "0", "-1", "x", "9223372036854775807"]
MOMENTS_MS = ["9999999999999", "9000000000000000", "1", "0", "-1", "x"]
WORDS = ["NX", "XX", "GT", "LT", "nx", "GET", "KEEPTTL", "PERSIST", "REPLACE", "DB", "COUNT", "MATCH", "LIMIT", "FOO",
         "EX", "PX", "EXAT", "PXAT"]
OPTIONS = [["NX"], ["XX"], ["gEt"], ["KEEPTTL"], ["FOO"], ["EX", TIMES], ["PX", LONG_TIMES], ["EXAT", MOMENTS],
           ["PXAT", MOMENTS_MS], ["EX"]]
CONDITIONS = [["NX"], ["XX"], ["GT"], ["lt"], ["FOO"]]
# Which of two times that are as long is the later one depends on who is quicker.
OF_NOW = [["NX"], ["xx"], ["FOO"]]
VALUES = ["1", "hello", "", "a b", "\0\r\n", "-0", "1e400", "nan", "inf", "0x10", "3.0", "10", "é"]

# What the words behind a command are made of: a list gives one of its own; KEY: a key.
KEY = KEYS
FORMS = {
    "GET": [KEY], "STRLEN": [KEY], "TYPE": [KEY], "TTL": [KEY], "PERSIST": [KEY], "INCR": [KEY],
    "DECR": [KEY], "GETDEL": [KEY], "EXISTS": [KEY, KEY], "DEL": [KEY, KEY], "UNLINK": [KEY], "TOUCH": [KEY, KEY],
    "MGET": [KEY, KEY, KEY], "SET": [KEY, VALUES], "SETNX": [KEY, VALUES], "GETSET": [KEY, VALUES],
    "APPEND": [KEY, VALUES], "INCRBY": [KEY, NUMBERS], "DECRBY": [KEY, NUMBERS], "INCRBYFLOAT": [KEY, VALUES + NUMBERS],
    "GETRANGE": [KEY, OFFSETS, OFFSETS], "SUBSTR": [KEY, OFFSETS, OFFSETS],
    "SETRANGE": [KEY, ["0", "1", "3", "20", "-1", "x", "9223372036854775807"], VALUES],
    "SETEX": [KEY, TIMES, VALUES], "PSETEX": [KEY, LONG_TIMES, VALUES], "MSET": [KEY, VALUES, KEY, VALUES],
    "MSETNX": [KEY, VALUES, KEY, VALUES], "EXPIRE": [KEY, TIMES], "PEXPIRE": [KEY, LONG_TIMES],
    "EXPIREAT": [KEY, MOMENTS], "PEXPIREAT": [KEY, MOMENTS_MS], "GETEX": [KEY], "RENAME": [KEY, KEY],
    "RENAMENX": [KEY, KEY], "COPY": [KEY, KEY], "HGET": [KEY, VALUES], "HGETALL": [KEY], "HLEN": [KEY],
    "HMGET": [KEY, VALUES, VALUES], "HKEYS": [KEY], "HVALS": [KEY], "HEXISTS": [KEY, VALUES], "HSTRLEN": [KEY, VALUES],
    "HDEL": [KEY, VALUES], "HSCAN": [KEY, NUMBERS], "OBJECT": [["FREQ"], KEY],
    "SELECT": [["0", "-1", "99", "x", "01", "9223372036854775807"]],
    "ECHO": [VALUES], "PING": [VALUES], "MULTI": [], "EXEC": [], "DISCARD": [], "WATCH": [KEY], "UNWATCH": [],
}
MORE = {"SET": OPTIONS, "GETEX": OPTIONS + [["PERSIST"]], "EXPIRE": OF_NOW, "PEXPIRE": OF_NOW,
        "EXPIREAT": CONDITIONS, "PEXPIREAT": CONDITIONS, "COPY": [["REPLACE"], ["DB", ["0", "x", "99"]], ["FOO"]]}
STRINGS = Vocabulary(SETUP, FORMS, MORE)
TTL_ATTEMPTS = 4

# Answers in an order that a server is free to choose: so many answers make one of its pieces.
FREE_ORDER = {"smembers": 1, "sinter": 1, "sunion": 1, "sdiff": 1, "hkeys": 1, "hvals": 1, "hgetall": 2, "sscan": 1,
              "hscan": 2, "zscan": 2}


def without_internals(answer):
    """A reply of XINFO or XPENDING without idle times, and without the sizes of Redis's radix tree."""
    kind, value = answer
    if isinstance(value, dict):
        value = [part for pair in value.items() for part in pair]
    if not isinstance(value, list):
        return answer
    if [part[0] for part in value] == list("$$::"):
        return kind, value[:2] + value[3:]
    hidden = (b"idle", b"radix-tree-keys", b"radix-tree-nodes")
    return kind, [without_internals(part) for i, part in enumerate(value) if value[i - 1][1] not in hidden]


def in_order(words, answer, queued=None):
    """A strict client's answer in an order that does not depend on the server. `queued`: what an EXEC has run."""
    if queued and words[0].lower() == "exec" and isinstance(answer[1], list):
        return answer[0], [in_order(*pair) for pair in zip(queued, answer[1], strict=True)]
    if words and words[0].lower() in ("xinfo", "xpending"):
        return without_internals(answer)
    size = FREE_ORDER.get(words[0].lower() if words else "")
    kind, value = answer
    if size is None or not isinstance(value, list):
        return answer
    if words[0].lower().endswith("scan"):
        return kind, [value[0], in_order(["hgetall" if size == 2 else "smembers"], value[1])]
    return kind, sorted((value[i:i + size] for i in range(0, len(value), size)), key=repr)


def start_redis(run):
    """Debian's server without files. Its port."""
    port = run.free_port_block()
    folder = run.folder / "redis"
    folder.mkdir()
    # Redis scans a small hash in one step, unless a long value makes it a hash table, whose cursors are random.
    with open(folder / "log", "wb") as log:
        subprocess.Popen(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "",
                          "--set-proc-title", "no", "--hash-max-listpack-value", "8192", "--dir", str(folder)],
                         stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def answers():
        try:
            with resp.Client(port, 1) as client:
                return client("PING") == "PONG"
        except OSError:
            return False
    run.wait_until(answers, 10, "redis-server answers")
    return port


def request(rng, vocabulary):
    """One, mostly with the words that it wants."""
    name = rng.choice(list(vocabulary.forms))
    words = [rng.choice(choices) for choices in vocabulary.forms[name]]
    while name in vocabulary.more and rng.random() < 0.5:
        words += [word if isinstance(word, str) else rng.choice(word) for word in rng.choice(vocabulary.more[name])]
    # Debian's Redis predates the optional last word of ZRANK, and so refuses to queue it.
    if rng.random() < 0.05 and name not in ("ZRANK", "ZREVRANK"):
        words += [rng.choice(WORDS)]
    elif words and rng.random() < 0.05:
        words.pop()
    return [name if rng.random() < 0.8 else name.lower(), *words]


def differences(ours, theirs, rng, protocol, rounds, vocabulary=STRINGS, at_once=20, generate=request):
    """What our server and Redis answer differently, a line each. The requests of a round come together.

    The two evaluate a TTL at different times, so it can be rounded differently. Such a difference counts only if the
    same requests cause it repeatedly.
    """
    start = rng.getstate()
    for _ in range(TTL_ATTEMPTS):
        rng.setstate(start)
        found, words = first_difference(ours, theirs, rng, protocol, rounds, vocabulary, at_once, generate)
        if not re.search(r"\bttl\b", str(words), re.IGNORECASE):
            break
    return found


def first_difference(ours, theirs, rng, protocol, rounds, vocabulary, at_once, generate):
    """Returns at most one line, and the requests whose replies differ."""
    with resp.Client(ours, strict=True) as us, resp.Client(theirs, strict=True) as them:
        clients = (us, them)
        for client in clients:
            client.request("HELLO", protocol)
            client("FLUSHALL")
        for _ in range(rounds):
            for line in vocabulary.setup.split("|"):
                for client in clients:
                    client(line)
            requests = [generate(rng, vocabulary) for _ in range(at_once)] + [["DISCARD"], ["UNWATCH"]]
            for client in clients:
                client.send(b"".join(resp.encode(words) for words in requests))
            queued = []
            for i, words in enumerate(requests):
                mine, oracles = (in_order(words, client.read(), queued) for client in clients)
                if mine != oracles:
                    return [f"{words}: {mine!r}, Redis says {oracles!r} (after {requests[:i]})"], [*queued, words]
                if oracles[1] in ("QUEUED", b"QUEUED"):
                    queued.append(words)
                elif words[0].lower() in ("exec", "discard"):
                    queued = []
    return [], []
