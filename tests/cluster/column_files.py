#!/usr/bin/python3
"""Column files serve reports after kills and lease moves, are never stale, and are rebuilt or removed as needed."""

import json
import shutil

from harness import ranges, run as run_module, servers
from harness.run import check

ROWS = 90_000
SUMS = "SELECT count(*), sum(amount), max(note) FROM facts"
OPTIONS = ("--column-cache", "1")  # less than the columns take


class Files:
    def __init__(self, run):
        self.run, self.cluster = run, servers.Cluster(run, 3)
        self.cluster.up()
        self.session = None
        self.restart()

    def restart(self, *options, meanwhile=lambda: None):
        self.cluster.kill_all()
        meanwhile()
        for number in self.cluster.nodes:
            self.cluster.start(number, *OPTIONS, *options)
        self.run.wait_until(lambda: all(self.cluster.readiness(n)[0] for n in self.cluster.nodes), 60, "all are ready")
        self.await_built()  # includes loading the files of the previous start
        self.session = self.cluster.session(1, 120)

    def paths(self, node="?"):
        return sorted(self.cluster.folder.glob(f"node{node}/store/columns/*"))

    def total(self, name):
        return sum(ranges.metric(self.cluster, number, name) for number in self.cluster.nodes)

    def await_built(self):
        self.run.wait_until(lambda: self.total("orrery_column_files_pending") == 0, 60, "the files are built")

    def report(self):
        """Checks the result against the row operators. Returns the sums of the counters of the first run."""
        plan = json.loads(self.session.value(f"EXPLAIN (ANALYZE, FORMAT JSON) {SUMS}"))[0]["Plan"]
        while "Fragments" not in plan:
            plan = plan["Plans"][0]
        found = self.session.rows(SUMS)
        self.session.query("SET orrery.columnar = off")
        expected = self.session.rows(SUMS)
        self.session.query("RESET orrery.columnar")
        check(found == expected, f"{found} instead of {expected}")
        return {name: sum(node[name] for node in plan["Fragments"]) for name in plan["Fragments"][0]}

    def expect_files(self, when):
        work = self.report()
        check(work["Cache Misses"] == 0 < work["File Reads"], f"{when}: {work}")
        self.run.say(f"{when}: {work['File Reads']} files, {work['File Bytes']} bytes")
        return work

    def move_leases(self, node):
        for row in self.session.rows("SHOW RANGES FROM TABLE facts"):
            self.cluster.dbctl("range", "move", row[0], "--to", ",".join(str(1 + (node - 1 + i) % 3) for i in range(3)))


def build(files):
    session = files.session
    session.query("CREATE TABLE facts (id int PRIMARY KEY, amount numeric(8,2), note text);"
                  f"INSERT INTO facts SELECT 2 * g, 0.25, md5(g::text) FROM generate_series(1, {ROWS}) g;"
                  "CREATE TABLE dumped AS SELECT g FROM generate_series(1, 20000) g")
    session.query("ANALYZE facts, dumped")
    files.cluster.wait_whole(60)
    session.query("SELECT * FROM dumped; UPDATE facts SET amount = 1 WHERE note = 'none'")
    files.await_built()
    check(not files.paths(), "a dump or an update has left files")
    files.report()
    files.await_built()
    check(all(files.paths(number) for number in files.cluster.nodes), "a replica has no files")


def changes(files):
    files.session.query("UPDATE facts SET amount = 3, note = 'z' || id WHERE id % 1000 = 0")
    files.expect_files("after an update")
    files.session.query("DELETE FROM facts WHERE id IN (2, 4000, 100000); INSERT INTO facts VALUES (1, 5), (7001, 6)")
    files.restart()
    files.expect_files("after a kill")
    older = files.cluster.session(2, 120)
    before = older.rows(f"BEGIN ISOLATION LEVEL REPEATABLE READ; {SUMS}")
    files.session.query("BEGIN; UPDATE facts SET amount = 9 WHERE id < 50")
    files.expect_files("with own writes")
    files.session.query("ROLLBACK; DELETE FROM facts WHERE id BETWEEN 600 AND 700")
    files.session.query("ALTER TABLE facts SPLIT AT VALUES (50001)")
    for node in (2, 3):
        files.move_leases(node)
        files.expect_files(f"after a split, on node {node}")
        check(older.rows(SUMS) == before, "an older snapshot sees later changes")
    older.query("COMMIT")


def damage(files):
    def spoil():
        for number in files.cluster.nodes:
            first, second, *_ = files.paths(number)
            data = bytearray(first.read_bytes())
            data[-1000] ^= 1
            first.write_bytes(data)
            second.write_bytes(second.read_bytes()[:20])
        foreign.write_text("a user's file")
    foreign = files.paths(1)[0].with_name("notes.txt")
    files.restart(meanwhile=spoil)
    files.report()
    check(foreign.exists(), "a node has deleted a file that no node had written")
    foreign.unlink()
    check(files.total("orrery_column_files_corrupt_total") >= 4, "corruption went unnoticed")
    files.await_built()
    for path in files.paths():
        path.unlink(missing_ok=True)
    for _ in range(2):
        files.report()
        files.await_built()
    files.expect_files("after corruption and deletion")


def rolled_back_engines(files):
    """An earlier copy of a store is unpacked over it, which leaves the newer column files."""
    copies = {files.cluster.store(number): files.run.folder / f"copy{number}" for number in files.cluster.nodes}

    def save():
        for store, copy in copies.items():
            shutil.rmtree(store / "columns")
            shutil.copytree(store, copy)

    def put_back():
        for store, copy in copies.items():
            shutil.rmtree(store / "engine")
            shutil.copytree(copy, store, dirs_exist_ok=True)
    files.restart(meanwhile=save)
    files.session.query("UPDATE facts SET amount = amount + 1 WHERE id = 5000")
    files.report()
    files.await_built()
    files.restart(meanwhile=put_back)
    files.report()
    files.await_built()


def collected_history(files):
    """The deletion leaves no trace once garbage collection has removed it, so the file cannot be used."""
    files.session.query("ALTER TABLE facts SET (history_seconds = 0); DELETE FROM facts WHERE id BETWEEN 200 AND 9200")
    files.restart("--test-scale-model")
    files.run.wait_until(lambda: files.total("orrery_kv_keys_collected_total") >= 4500, 200,
                         "the deleted rows are collected", 0.2)
    check(files.report()["Cache Misses"] > 0, "a file was used without its history")


def removal(files):
    files.restart("--column-files", "2")
    files.report()
    files.await_built()
    for number in files.cluster.nodes:
        size = sum(path.stat().st_size for path in files.paths(number))
        check(size <= 2 << 20, f"node {number} has {size} bytes of files")
    check(files.paths(), "no file fits the budget")
    files.session.query("ALTER TABLE facts SET (history_seconds = 0)")
    files.session.query("DROP TABLE facts")
    files.run.wait_until(lambda: not files.paths(), 60, "the files of a dropped table are removed", 0.5)


def test(run):
    files = Files(run)
    build(files)
    changes(files)
    damage(files)
    rolled_back_engines(files)
    if run_module.LONG:
        collected_history(files)
    removal(files)
    files.cluster.down()


run_module.main(test, "column_files", deadline=400)
