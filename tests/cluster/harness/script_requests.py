"""Random requests for same_as_redis.py: streams, bitmaps, commands on several collections, and scripts."""

from harness import collection_requests as collections
from harness import same_as_redis
from harness.collection_requests import ANY, COUNT, LIST, PLACE, SCORE_END, SCORED, SET, SIDE, WORD
from harness.same_as_redis import Vocabulary

STREAM = ["x1", "x1", "x1", "x2", "x2", "none", "text"]
GROUP, CONSUMER = ["g", "g", "g", "h", "new"], ["ann", "bob", "", "1 é"]
ID = ["0", "1", "1-1", "2-0", "2-1", "3", "5-5", "7", "9-1", "12", "x", "1-x", "-"]
BOUND = ID + ["-", "+", "(1-1", "(2", "(0-0", "(-", "(18446744073709551615-18446744073709551615"]
START, END = BOUND + ["-"] * 12, BOUND + ["+"] * 12
NEW_ID = ID + ["5-*", "9-*", "12-*", "20-*", "20-*", "0-*", "1-1-*", "18446744073709551615-18446744073709551615"]
IDLE = ["0", "0", "500000", "-1", "x"]
# The names of forms differ in case. Nothing here depends on the clock, or on how Redis divides a stream into blocks.
STREAMS = Vocabulary(
    "DEL x1 x2 none | SET text hello | XADD x1 1-1 a 1 | XADD x1 2-0 b 2 c 3 | XADD x1 2-1 a 4 | XADD x1 3 a 5 "
    "| XADD x1 5-5 a 6 | XGROUP CREATE x1 g 0 | XGROUP CREATE x1 h 2 | XREADGROUP GROUP g ann COUNT 3 STREAMS x1 > "
    "| XGROUP CREATE x2 g $ MKSTREAM", {
        "XADD": [STREAM, NEW_ID, WORD, WORD], "XAdd": [STREAM, ["NOMKSTREAM"], NEW_ID, WORD, WORD, WORD, WORD],
        "Xadd": [STREAM, ["MAXLEN", "MINID"], COUNT, NEW_ID, WORD, WORD], "XLEN": [STREAM], "XDEL": [STREAM, ID, ID],
        "XTRIM": [STREAM, ["MAXLEN", "MINID"], ["="], COUNT], "Xtrim": [STREAM, ["MAXLEN"], ["~"], COUNT],
        "XRANGE": [STREAM, START, END], "XREVRANGE": [STREAM, END, START], "XSETID": [STREAM, ID],
        "XREAD": [["COUNT"], COUNT, ["STREAMS"], STREAM, STREAM, ID + ["$"], ID],
        "XREADGROUP": [["GROUP"], GROUP, CONSUMER, ["COUNT"], COUNT, ["STREAMS"], STREAM, ID + [">"] * 12],
        "XReadGroup": [["GROUP"], GROUP, CONSUMER, ["NOACK"], ["STREAMS"], ["x1"], ["x2", "none"], [">", "0"], [">"]],
        "XGROUP": [["CREATE", "SETID"], STREAM, GROUP, ID + ["$"]], "Xgroup": [["DESTROY"], STREAM, GROUP],
        "XGroup": [["CREATECONSUMER", "DELCONSUMER"], STREAM, GROUP, CONSUMER], "XACK": [STREAM, GROUP, ID, ID],
        "XPENDING": [STREAM, GROUP], "XPending": [STREAM, GROUP, START, END, COUNT],
        "Xpending": [STREAM, GROUP, ["IDLE"], IDLE, START, END, COUNT],
        "XCLAIM": [STREAM, GROUP, CONSUMER, IDLE, ID, ID], "XAUTOCLAIM": [STREAM, GROUP, CONSUMER, IDLE, START],
        "XINFO": [["STREAM", "GROUPS", "GROUPS"], STREAM], "XInfo": [["CONSUMERS"], STREAM, GROUP],
        "TYPE": [STREAM], "RENAME": [STREAM, STREAM], "COPY": [STREAM, STREAM], "MULTI": [], "EXEC": [], "Exec": [],
    }, {
        "XRANGE": [["COUNT", COUNT]], "XREVRANGE": [["COUNT", COUNT]], "XPending": [[CONSUMER]],
        "XGROUP": [["MKSTREAM"], ["ENTRIESREAD", COUNT]], "XSETID": [["ENTRIESADDED", COUNT], ["MAXDELETEDID", ID]],
        "XCLAIM": [["FORCE"], ["JUSTID"], ["IDLE", "900000"], ["TIME", "5"], ["RETRYCOUNT", COUNT], ["LASTID", ID]],
        "XAUTOCLAIM": [["COUNT", COUNT], ["JUSTID"]], "XTRIM": [["LIMIT", COUNT]], "Xtrim": [["LIMIT", COUNT]],
    })

BITS, SKETCH = ["b1", "b2", "b1", "none", "l1"], ["p1", "p2", "p3", "p1", "text", "list"]
OFFSET, BIT = ["0", "1", "7", "8", "13", "70", "#1", "#3", "-1", "x", "99999999999"], ["0", "1", "0", "1", "2", "x"]
WIDTH = ["u1", "i1", "u4", "i5", "u8", "i8", "i16", "u63", "i64", "u64", "x"]
AMOUNT = ["0", "1", "-1", "7", "127", "-128", "300", "4611686018427387904", "-4611686018427387904", "x"]
FIELDS = [["GET", WIDTH, OFFSET], ["SET", WIDTH, OFFSET, AMOUNT], ["INCRBY", WIDTH, OFFSET, AMOUNT]]
BITMAPS = Vocabulary("DEL none l1 list p2 p3 | MSET b1 foobar b2 abrobé text hello | RPUSH l1 a | RPUSH list a", {
    "SETBIT": [BITS, OFFSET, BIT], "GETBIT": [BITS, OFFSET], "BITCOUNT": [BITS], "BitCount": [BITS, PLACE, PLACE],
    "BITPOS": [BITS, BIT], "BitPos": [BITS, BIT, PLACE, PLACE], "BITOP": [["AND", "OR", "xor", "NOT", "x"], BITS, BITS],
    "BITFIELD": [BITS, ["OVERFLOW"], ["WRAP", "SAT", "FAIL", "x"], ["SET", "INCRBY"], WIDTH, OFFSET, AMOUNT],
    "BITFIELD_RO": [BITS], "GET": [BITS], "LCS": [BITS, BITS], "PFCOUNT": [SKETCH], "PFMERGE": [SKETCH],
    "PFADD": [SKETCH], "PfAdd": [SKETCH] + [[str(n ** 3) for n in range(50_000)]] * 200,
}, {
    "BitCount": [[["BIT", "BYTE"]]], "BITPOS": [[PLACE]], "BitPos": [[["BIT", "BYTE"]]], "BITOP": [[BITS]],
    "BITFIELD": FIELDS, "BITFIELD_RO": FIELDS, "LCS": [["LEN"], ["IDX"], ["IDX", "WITHMATCHLEN", "MINMATCHLEN", COUNT]],
    "PFADD": [[WORD]], "PFCOUNT": [[SKETCH]], "PFMERGE": [[SKETCH]],
})

TWO, OPERAND = ["2"] * 8 + ["1", "0", "3", "x"], ["z1", "z1", "z2", "s1", "s2", "none", "text"]
WEIGHT = ["1", "2", "0.5", "3", "x"]
COMBINING = [["WITHSCORES"], ["WEIGHTS", WEIGHT, WEIGHT], ["AGGREGATE", ["SUM", "MIN", "max", "x"]], ["LIMIT", COUNT]]
READING, STORING = ("ZUNION", "ZINTER", "ZDIFF", "ZINTERCARD"), ("ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE")
SORTING = [["DESC"], ["LIMIT", COUNT, COUNT], ["GET", ["#", "w*", "h*->f", "x"]], ["STORE", "l2"]]
COMBINATIONS = Vocabulary(collections.SETUP + "| DEL n | RPUSH n 2 10 1 | MSET w1 7 w2 5 | HSET f a 1 | ZADD m 2 a", {
    **dict.fromkeys(READING, [TWO, OPERAND, OPERAND]), **dict.fromkeys(STORING, [ANY, TWO, OPERAND, OPERAND]),
    "ZRANGESTORE": [ANY, SCORED, PLACE, PLACE], "ZRangeStore": [ANY, SCORED, SCORE_END, SCORE_END, ["BYSCORE"]],
    "ZRANGE": [ANY, ["0"], ["-1"], ["WITHSCORES"]], "LRANGE": [LIST, ["0"], ["-1"]], "SINTERCARD": [TWO, SET, SET],
    "LMPOP": [TWO, LIST, LIST, SIDE], "ZMPOP": [TWO, SCORED, SCORED, ["MIN", "max", "x"]],
    "HRANDFIELD": [["f", "missing", "m"]], "ZRANDMEMBER": [["m", "missing", "f"]],
    "SORT": [ANY, ["ALPHA"]], "Sort": [["n"], ["BY"], ["w*", "h*->f", "nosort"]], "SORT_RO": [["n", "l1"]],
}, {
    **dict.fromkeys(READING + STORING, COMBINING), **dict.fromkeys(("SORT", "Sort", "SORT_RO"), SORTING),
    "ZRangeStore": [["REV"], ["LIMIT", COUNT, COUNT]], "SINTERCARD": [["LIMIT", COUNT]],
    "LMPOP": [["COUNT", COUNT]], "ZMPOP": [["COUNT", COUNT]],
    "HRANDFIELD": [[COUNT], ["-3", "WITHVALUES"]], "ZRANDMEMBER": [[COUNT], ["2", "WITHSCORES"]],
})
VOCABULARIES = {"strings": same_as_redis.STRINGS, "collections": collections.COLLECTIONS, "streams": STREAMS,
                "scores": collections.SCORED_SETS, "bitmaps": BITMAPS, "combinations": COMBINATIONS}


def literal(text):
    return '"' + "".join(chr(b) if 35 <= b < 127 and b != 92 else f"\\{b:03}" for b in text.encode()) + '"'


def script_of_commands(rng, vocabulary):
    """A script of a few requests, or a request that shows what scripts have left."""
    if rng.random() < 0.5:
        return same_as_redis.request(rng, vocabulary)
    lines, keys = ["local r = {}", f"redis.setresp({rng.choice([2, 2, 3])})"], []
    for number in range(rng.randint(1, 8)):
        words = same_as_redis.request(rng, vocabulary)
        if words[0].lower() in (*same_as_redis.FREE_ORDER, "xinfo", "xpending"):
            continue
        keys += words[1:rng.randint(1, 2)]
        function = "call" if rng.random() < 0.15 else "pcall"
        lines.append(f"r[#r + 1] = {{{number}, redis.{function}({', '.join(map(literal, words))})}}")
    return ["EVAL_RO" if rng.random() < 0.1 else "EVAL", "\n".join([*lines, "return r"]), len(keys), *keys]


NUMBERS = "0 1 -1 -33 3 127 128 -129 65536 0.1 -2.5 2^31 -2^31-1 2^53 1e15 1/3".split()
PATTERN = "a b . %a %d %s %W %. [ab] [^a] [a-c%d] []] * + - ? * + ( ) (.) (a*) () ^ $ %1 %b() %f[%w] % [".split()
JSON = r'{ } [ ] , : "a" "\n\u00e9" "\ud83d\ude00" "\ud83d" "\x" " 1 -2.5e3 - 0x1f true null x [1,2] {"a":'.split()


def value(rng, depth=0):
    """Tables with names have one entry, because their order is not defined."""
    if depth > 2 or rng.random() < 0.6:
        return rng.choice([*NUMBERS, *map(literal, WORD), "true", "false", "cjson.null", "('/'):rep(40)", "type"])
    if rng.random() < 0.6:
        return "{" + ", ".join(value(rng, depth + 1) for _ in range(rng.choice([0, 1, 2, 3, 17 >> 2 * depth]))) + "}"
    return f"{{{rng.choice(['a', 'ok', 'double', '[3]', '[30]', '[1.5]', '[true]'])} = {value(rng, depth + 1)}}}"


def script_of_libraries(rng, _):
    def some(pieces, most):
        return literal("".join(rng.choices(pieces, k=rng.randint(0, most))))
    text, pattern, small = some("aaabbc1 .()", 10), some(PATTERN, 5), rng.randint(-3, 9)
    layout, numbers = some("< > ! !4 b B h H i I3 l f d x s c1".split(), 4), ", ".join(rng.choices(NUMBERS, k=4))
    replacement = rng.choice(["'<%0>'", "'%1%%'", "'%2'", "{a = 1, b = false}", "string.upper", "{a = {}}"])
    expression = rng.choice([
        value(rng), f"cjson.encode({value(rng)})", f"cjson.decode(cjson.encode({value(rng)}))",
        f"cjson.encode(cjson.decode({some(JSON, 5)}))", f"cmsgpack.pack({value(rng)}, {value(rng)})",
        f"cmsgpack.unpack(cmsgpack.pack({value(rng)}):sub(1, {rng.choice([-1, -1, small])}))",
        f"cmsgpack.unpack_limit(cmsgpack.pack({numbers}), {abs(small)})",
        f"struct.pack({layout}, {numbers})", f"struct.unpack({layout}, struct.pack({layout}, {numbers}))",
        f"struct.size({layout})", f"bit.{rng.choice(['band', 'bxor', 'lshift', 'ror'])}({numbers})",
        f"bit.tohex({rng.choice(NUMBERS)}, {small})", f"string.rep({text}, {small}), redis.sha1hex({text})",
        f"string.find({text}, {pattern}, {small})", f"string.find({text}, {pattern})",
        f"string.match({text}, {pattern})", f"string.gsub({text}, {pattern}, {replacement})",
        f"(function() local r = {{}} for a, b in ({text}):gmatch({pattern}) do r[#r + 1] = {{a, b}} end "
        "return r end)()",
        f"math.randomseed({small}) or math.random(1000), math.random({small}, 5)",
        f"redis.error_reply({text}), redis.status_reply({text})", f"pcall(redis.call, 'echo', {value(rng)})",
    ])
    return ["EVAL", f"redis.setresp({rng.choice([2, 3])}) return {{{expression}}}", 0]
