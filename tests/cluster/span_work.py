#!/usr/bin/python3
"""Six nodes share a backup, a restore and an index build: none does over 30 % of the work, and a node that is killed
costs only its own spans. A location that only one node can reach still works."""

import contextlib
import re
import threading

from harness import run as run_module, suite
from harness.run import check
from harness.zones import ZonedCluster, expect

NODES, RANGES = 6, 36
TOTALS = "SELECT count(*) || ' ' || sum(hashtext(v || id)) FROM "


def add_options(parser):
    parser.add_argument("--rows", type=int, default=72_000, help="of some 200 bytes")
    parser.add_argument("--kills", action="store_true", help="also kill a node in each kind of job")


def counts(cluster, kind, name="bytes", nodes=None):
    pattern = re.compile(rf'^orrery_span_work_{name}_total{{kind="{kind}"}} (\S+)', re.M)
    return {node: float(pattern.search(cluster.http(node, "/metrics"))[1]) for node in nodes or cluster.running()}


def work_of(cluster, kind, job):
    """The bytes that each surviving node has processed for the job."""
    before = counts(cluster, kind)
    job()
    return {node: done - before[node] for node, done in counts(cluster, kind).items()}


def check_shared(run, cluster, kind, job):
    done = work_of(cluster, kind, job)
    total = sum(done.values())
    run.say(f"{kind}: the busiest node has done {max(done.values()) / total:.0%}")
    check(max(done.values()) <= 0.3 * total, f"{kind} is not shared evenly: {done}")
    return total


def kill_during(run, cluster, kind, job, total):
    """Kills the last node as soon as it has begun its share. Returns whether that has interrupted a piece."""
    before, is_over = counts(cluster, kind, nodes=[NODES]), threading.Event()
    failures = counts(cluster, kind, "failures")[1]

    def kill():
        while counts(cluster, kind, nodes=[NODES]) == before and not is_over.wait(0.002):
            pass
        cluster.stop(NODES)

    killer = threading.Thread(target=kill)
    survivors = counts(cluster, kind, nodes=range(1, NODES))
    killer.start()
    try:
        job()
    finally:
        is_over.set()
        killer.join()
    done = sum(counts(cluster, kind).values()) - sum(survivors.values())
    moved = counts(cluster, kind, "failures")[1] - failures
    run.say(f"{kind} with a killed node: the others have done {done / total:.0%} of one job, {moved:.0f} pieces moved")
    check(done <= 1.05 * total, f"{kind}: surviving nodes have repeated work")
    cluster.start(NODES)
    cluster.await_ready(*range(1, NODES + 1))
    return moved > 0


def check_private_location(run, cluster, session, totals):
    """The URL names the working directory of the process that opens it, which differs between the nodes."""
    place, host = "file:///proc/self/cwd/private", ("--host", cluster.rpc(1))
    suite.dbctl(run, 0, "backup", "create", place, *host)
    suite.dbctl(run, 0, "restore", "--from", place, "--table=t", "--as-table=private", *host)
    expect(session, TOTALS + "private", totals)
    check(counts(cluster, "backup", "failures")[1] > 0, "no other node was asked")
    written = [path.parent.name for path in cluster.folder.glob("*/private")]
    check(written == ["cwd1"], f"the backup was written to {written}")


class SeparateCluster(ZonedCluster):
    """Each node has a working directory of its own."""

    def start(self, number, *options):
        (self.folder / f"cwd{number}").mkdir(exist_ok=True)
        with contextlib.chdir(self.folder / f"cwd{number}"):
            super().start(number, *options)


def test(run):
    cluster, rows = SeparateCluster(run), run.options.rows
    for _ in range(NODES):
        cluster.add("--range-size=32")
    session, host = cluster.session(1), ("--host", cluster.rpc(1))
    session.query("CREATE TABLE t (id int PRIMARY KEY, v text)")
    session.query(f"ALTER TABLE t SPLIT AT SELECT generate_series(0, {rows - 1}, {rows // RANGES})")
    session.query("ALTER TABLE t SCATTER")
    session.query(f"INSERT INTO t SELECT g, repeat(md5(g::text), 6) FROM generate_series(0, {rows - 1}) g")
    totals = session.value(TOTALS + "t")

    def back_up(name):
        return lambda: suite.dbctl(run, 0, "backup", "create", f"file://{run.folder}/{name}", "--table=t", *host)

    def restore(name):
        def job():
            suite.dbctl(run, 0, "restore", "--from", f"file://{run.folder}/first", "--table=t", f"--as-table={name}",
                        *host)
            expect(session, TOTALS + name, totals)
        return job

    def index(name):
        return lambda: session.query(f"CREATE UNIQUE INDEX {name}_index ON t (left(v, 32))")

    def backfill(name):
        return lambda: session.query(f"CREATE UNIQUE INDEX CONCURRENTLY {name}_online ON t (right(v, 32))")

    jobs = {"backup": back_up, "restore": restore, "index": index, "backfill": backfill}
    sizes = {kind: check_shared(run, cluster, kind, job("first")) for kind, job in jobs.items()}
    expect(session, f"CREATE UNIQUE INDEX ON t ((id % {rows - 1}))", "23505")
    expect(session, f"CREATE UNIQUE INDEX CONCURRENTLY ON t ((id % {rows - 1}))", "23505")
    expect(session, "CREATE INDEX ON t ((1 / (id - 5000)))", "22012")
    expect(session, "SELECT count(*) FROM orrery.index_faults", "0")
    session.query("DROP INDEX first_index, first_online; DROP TABLE first")
    check_private_location(run, cluster, session, totals)
    if run.options.kills:
        # The entries of the failed and dropped indexes may stay for a minute, and a backup includes them.
        sizes["backup"] = sum(work_of(cluster, "backup", back_up("second")).values())
        for kind, job in jobs.items():
            for attempt in range(5):  # a short share may be complete before the signal arrives
                session.query("ALTER TABLE t SCATTER")
                if kill_during(run, cluster, kind, job(f"{kind}{attempt}"), sizes[kind]):
                    break
            else:
                check(False, f"{kind}: no piece was interrupted")
        expect(session, "SELECT count(*) FROM orrery.index_faults", "0")
    cluster.stop(*cluster.running())


run_module.main(test, "span_work", 600, add_options=add_options)
