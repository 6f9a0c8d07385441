#!/usr/bin/python3
"""Scans and shuffles run on three nodes, send little, use the caches, and survive the loss of a node."""

import json
import signal

from harness import ranges, run as run_module, servers
from harness.run import check
from harness.wire import ServerError, message

SUMS = "SELECT count(*), sum(amount) FROM facts"
JOIN = "SELECT name, sum(amount) FROM facts JOIN kinds ON kinds.id = kind GROUP BY name"
SHUFFLED = {
    "Hash Join": "SELECT count(*), sum(a.amount + b.day) FROM facts a JOIN facts b ON b.note = a.note",
    "Window": "SELECT count(*), sum(id) FROM (SELECT id, rank() OVER (PARTITION BY day ORDER BY note) FROM facts) s "
              "WHERE rank <= 3",
    "HashAggregate": "SELECT note, avg(amount), max(day) FROM facts GROUP BY note HAVING sum(id) % 1000 = 7 "
                     "ORDER BY note LIMIT 50",
}


def fragments(session, sql, node_type="on facts"):
    """What each node did in the scan of `facts`, or in another plan node."""
    def find(plan):
        if node_type in plan["Node Type"]:
            return plan.get("Fragments", [])
        return sum(map(find, plan.get("Plans", [])), [])
    return find(json.loads(session.value(f"EXPLAIN (ANALYZE, FORMAT JSON) {sql}"))[0]["Plan"])


def total(work, name):
    return sum(node[name] for node in work)


def load(run, cluster, session, rows):
    session.query("CREATE TABLE kinds AS SELECT g AS id, 'kind ' || g % 7 AS name FROM generate_series(0, 99) g;"
                  "CREATE TABLE facts (id int PRIMARY KEY, kind int, amount numeric(8,2), day int, note text)")
    for first in range(0, rows, rows // 6):
        session.query(f"ALTER TABLE facts SPLIT AT VALUES ({first})")
        session.query("INSERT INTO facts SELECT g, g % 100, 0.25, g / 1000, md5(g::text)"
                      f" FROM generate_series({first}, {first + rows // 6 - 1}) g")
    session.query("ANALYZE facts, kinds")
    spread_leases(run, cluster, session)


def spread_leases(run, cluster, session):
    cluster.wait_whole(60)
    for number, row in enumerate(session.rows("SHOW RANGES FROM TABLE facts")):
        cluster.dbctl("range", "move", row[0], "--to", ",".join(str(1 + (number + i) % 3) for i in range(3)))
    run.say("the leases are spread")


def distribution(run, session, rows):
    for sql in (SUMS, JOIN, "SELECT * FROM facts ORDER BY note LIMIT 3"):
        work = fragments(session, sql)
        run.say(f"{[node['Rows Read'] for node in work]} rows read, {total(work, 'Bytes Sent')} bytes sent: {sql}")
        check(total(work, "Rows Read") == rows and all(node["Rows Read"] <= rows / 2 for node in work), work)
        check(total(work, "Rows Sent") < rows / 100, work)
    remote = [node for node in fragments(session, "SELECT * FROM facts WHERE kind = 7") if node["Bytes Sent"]]
    part = total(remote, "Bytes Sent") / total(remote, "Bytes Read")
    run.say(f"a filter that keeps 1 % sends {part:.2%} of the bytes")
    check(part <= 0.02, remote)
    work = fragments(session, "SELECT * FROM facts WHERE kind >= 0 LIMIT 15000")
    check(0 < total(work, "Rows Read") <= rows / 2, f"LIMIT stops the scan: {work}")


def reduced_join(session, rows):
    sql = ("SELECT count(*) FROM facts a WHERE kind = 7"
           " AND NOT EXISTS (SELECT FROM facts b WHERE b.note = a.note AND b.id < 2 * a.id - 1000)")
    work = fragments(session, sql, "on facts b")
    check(total(work, "Rows Sent") == rows // 100, f"the left keys do not filter the right side: {work}")
    check(session.value(sql) == "10", "other rows with a reduced join table")


def caches(run, cluster, session, rows):
    # A reader misses a chunk at the moment at which a new file replaces it, and then orders the file again.
    def has_all_files():
        return all(ranges.metric(cluster, number, "orrery_column_files_pending") == 0 for number in cluster.nodes)

    run.wait_until(lambda: has_all_files() and total(fragments(session, SUMS), "Cache Misses") == 0 and has_all_files(),
                   120, "the chunks are cached and their files are built")
    session.query("UPDATE facts SET amount = 1.25 WHERE id = 5")
    work = fragments(session, SUMS)
    check(total(work, "Cache Hits") > 0 == total(work, "Cache Misses"), f"a write keeps the chunks: {work}")
    check(total(fragments(session, f"{SUMS} WHERE day = 3"), "Chunks Skipped") >= 5, "no chunks were skipped")
    session.query("SET orrery.result_cache = on")
    for amount in (2.25, 0.25):
        cluster.session(2).query(f"UPDATE facts SET amount = {amount} WHERE id = 5")
        for _ in range(3):
            check(float(session.rows(SUMS)[0][1]) == (rows - 1) / 4 + amount, "a cached result is stale")
    check(ranges.metric(cluster, 1, "orrery_result_cache_hits_total") >= 2, "no result was reused")
    session.query("RESET orrery.result_cache")


def shuffles(run, session, rows):
    """Returns the results without a shuffle."""
    session.query("SET orrery.shuffle = off")
    expected = {sql: session.rows(sql) for sql in SHUFFLED.values()}
    check(not fragments(session, SHUFFLED["Window"], "Window"), "the setting has no effect")
    session.query("RESET orrery.shuffle")
    for node_type, sql in SHUFFLED.items():
        work = fragments(session, sql, node_type)
        run.say(f"{[node['Rows Received'] for node in work]} rows received: {sql}")
        check(len(work) == 3 and all(node["Rows Received"] <= total(work, "Rows Received") / 2 for node in work), work)
        check(total(work, "Rows Sent") < rows / 100, work)
        check(session.rows(sql) == expected[sql], f"other rows with a shuffle: {sql}")
    failing = f"SELECT 1 / (b.id - {rows - 2}) FROM facts a JOIN facts b ON b.note = a.note LIMIT 1"
    check(len(session.rows(failing)) == 1, "an error beyond the limit is reported")
    return expected


def large_buckets(cluster, session):
    """The results of the first buckets exceed their limit, and all of them exceed the gateway's memory."""
    sql = ("SELECT count(*), sum(hashtext(v)) FROM (SELECT concat(a.note, b.note, a.id) AS v"
           " FROM facts a JOIN facts b ON b.note = a.note OFFSET 0) s")
    expected = session.rows("SELECT count(*), sum(hashtext(concat(note, note, id))) FROM facts")
    spilled = ranges.metric(cluster, 1, "orrery_spilled_bytes_total")
    session.query("SET orrery.statement_memory = '24MB'")
    work = fragments(session, sql, "Hash Join")
    check(len(work) == 3 and total(work, "Buckets") > 3, f"no bucket was divided: {work}")
    check(ranges.metric(cluster, 1, "orrery_spilled_bytes_total") > spilled, "the results have not spilled")
    check(session.rows(sql) == expected, "other rows with divided buckets")
    session.query("RESET orrery.statement_memory")


def sorts(cluster, session):
    """With little memory, the sorted buckets wait in a file, and still come in their order."""
    sql = "SELECT id, note FROM facts ORDER BY nullif(kind, 3) DESC, note"
    session.query("SET orrery.shuffle = off")
    expected = session.rows(sql)
    session.query("RESET orrery.shuffle; SET orrery.statement_memory = '16MB'")
    spilled = ranges.metric(cluster, 1, "orrery_spilled_bytes_total")
    work = fragments(session, sql, "Sort")
    check(len(work) == 3 and all(node["Rows Received"] <= len(expected) / 2 for node in work), work)
    check(ranges.metric(cluster, 1, "orrery_spilled_bytes_total") > spilled, "the results have not spilled")
    check(session.rows(sql) == expected, "other rows with a shuffled sort")
    session.query("RESET orrery.statement_memory")


def bucket_loss(run, cluster, session, expected):
    """The node is killed while it serves the other buckets and runs its own."""
    sql = SHUFFLED["Hash Join"]
    served = ranges.metric(cluster, 3, "orrery_fragments_served_total")
    session.send(message("Q", f"{sql} WHERE md5(repeat(a.note, 20)) <> ''".encode() + b"\0"))
    run.wait_until(lambda: ranges.metric(cluster, 3, "orrery_fragments_served_total") > served, 60,
                   "node 3 takes part", interval=0.002)
    cluster.kill(3)
    check(list(session.results()[0].rows[0]) == list(expected[sql][0]), "other rows after the loss of a bucket")
    check(ranges.metric(cluster, 1, "orrery_fragments_failed_total") > 0, "nothing was repeated")
    cluster.start(3, "--range-size", "16")
    run.wait_until(lambda: cluster.readiness(3)[0], 60, "node 3 is ready again")
    spread_leases(run, cluster, session)


def errors_and_policies(session, rows):
    failing = f"SELECT 1 / (id - {rows - 2}) FROM facts"
    check(len(session.rows(f"{failing} OFFSET {rows - 4} LIMIT 2")) == 2, "a row beyond the limit was computed")
    try:
        session.query(failing)
        check(False, "a division by zero went unnoticed")
    except ServerError as error:
        check(error.sqlstate == "22012", str(error))
    session.query("CREATE ROLE clerk; GRANT SELECT ON facts TO clerk; ALTER TABLE facts ENABLE ROW LEVEL SECURITY;"
                  "CREATE POLICY p ON facts USING (kind = current_setting('my.kind')::int); SET my.kind = 1")
    session.query("SET ROLE clerk")
    probe = f"{SUMS} WHERE 1 / kind = 1"
    check(int(session.value(probe)) == rows // 100, "the policy is not applied first")
    check(total(fragments(session, probe), "Rows Sent") < 100, "the policy is not applied at the leaseholders")
    session.query("RESET ROLE")


def node_loss(run, cluster, session, rows):
    """The node is killed after it has received a fragment, which keeps it busy for a second."""
    served = ranges.metric(cluster, 2, "orrery_fragments_served_total")
    session.send(message("Q", f"{SUMS} WHERE md5(repeat(note, 100)) <> ''".encode() + b"\0"))
    run.wait_until(lambda: ranges.metric(cluster, 2, "orrery_fragments_served_total") > served, 60,
                   "node 2 runs a fragment", interval=0.002)
    cluster.signal(2, signal.SIGKILL)
    found = list(session.results()[0].rows[0])
    check(found == [str(rows), f"{rows / 4:.2f}"], f"after the loss of a node: {found}")
    run.say(f"{ranges.metric(cluster, 1, 'orrery_fragments_failed_total'):.0f} fragments were repeated")


def test(run):
    cluster = servers.Cluster(run, 3)
    cluster.up()
    cluster.kill_all()
    for number in cluster.nodes:
        cluster.start(number, "--range-size", "16")
    run.wait_until(lambda: all(cluster.readiness(number)[0] for number in cluster.nodes), 60, "the nodes are ready")
    rows = run.options.rows
    with cluster.session(1, 120) as session:
        load(run, cluster, session, rows)
        distribution(run, session, rows)
        reduced_join(session, rows)
        caches(run, cluster, session, rows)
        large_buckets(cluster, session)
        sorts(cluster, session)
        bucket_loss(run, cluster, session, shuffles(run, session, rows))
        errors_and_policies(session, rows)
        node_loss(run, cluster, session, rows)
    cluster.down()


run_module.main(test, "fragments", deadline=300,
                add_options=lambda parser: parser.add_argument("--rows", type=int, default=210_000))
