#!/usr/bin/python3
"""Each kind of file × each fault × while running or before a start × one node or three: every reader returns the right
rows or an error, and three nodes heal. --rounds takes a seeded sample of these cells."""

import itertools
import os
import re
import shutil

from harness import copies, ranges, run as run_module, servers
from harness.run import Failure, check

ROWS = 12_000
STORE_FILES = {"table": "engine/*.sst", "records": "engine/*.sst", "locks": "engine/*.sst", "log": "engine/*.log",
               "manifest": "engine/MANIFEST*",
               "current": "engine/CURRENT", "options": "engine/OPTIONS*", "identity": "engine/IDENTITY",
               "witness": "witness", "events": "events*", "columns": "columns/*", "peers": "known_nodes",
               "metrics": "metrics/*"}
OUTSIDE_FILES = {"backup manifest": "backups/backups/*", "backup object": "backups/data/**/*"}
COLUMN_FAMILIES = {"records": rb"name(state|raft)", "locks": rb"namelock"}  # as in the properties of a table file
FAULTS = ("unopenable", "unreadable", "flipped", "truncated", "missing", "older")


def files_of(root, kind):
    pattern = OUTSIDE_FILES.get(kind) or "node1/store/" + STORE_FILES[kind]
    found = sorted(path for path in root.glob(pattern) if path.is_file() and path.stat().st_size > 0)
    return [path for path in found if path.suffix != ".sst" or kind_of_table_file(path) == kind]


def kind_of_table_file(path):
    content = path.read_bytes()
    return next((kind for kind, name in COLUMN_FAMILIES.items() if re.search(name, content)), "table")


def damage(run, path, fault, older):
    content = path.read_bytes()
    position = run.random.randrange(len(content.rstrip(b"\0")) or 1)
    if run.options.first_block:
        position = 0
    if fault in ("unopenable", "unreadable"):
        path.chmod(0o601 if fault == "unopenable" else 0o1600)  # programs/bad_sectors.cc
    elif fault == "missing":
        path.unlink()
    elif fault == "truncated":
        os.truncate(path, position)
    elif fault == "flipped":
        with open(path, "r+b") as file:
            file.seek(position)
            file.write(bytes([content[position] ^ 0x10]))
    else:  # most files are written once, and so get the contents of an earlier one of their kind
        path.write_bytes(next((one for one in older if one.name == path.name), older[0]).read_bytes())


class Scene:
    """A stopped cluster whose first node has hundreds of table files, column files, and rows only in its log."""

    def __init__(self, run, nodes):
        self.run, self.cluster = run, servers.Cluster(run, nodes, f"of{nodes}")
        cluster = self.cluster
        self.saved, self.older = (run.folder / f"{name}{nodes}" for name in ("saved", "older"))
        self.url = f"file://{cluster.folder}/backups"
        cluster.up()
        self.readers = copies.Readers(cluster, nodes)
        self.rows = copies.create_table(self.readers, ROWS)
        self.readers.sql("DELETE FROM t WHERE id % 1000 = 0", "ANALYZE t")
        cluster.wait_whole(60)
        cluster.dbctl("backup", "create", self.url)
        self.build_columns()
        logs = {path.relative_to(cluster.folder): path.read_bytes() for path in files_of(cluster.folder, "log")}
        copies.stop(cluster)
        copies.edit_store(cluster, 1, "divide", "5000")
        shutil.copytree(cluster.folder, self.older)
        for name, content in logs.items():  # a store that was closed has only empty logs
            (self.older / name).write_bytes(content)
        shutil.rmtree(cluster.store(1) / "columns")
        copies.start(cluster)
        self.readers.sql(*(f"INSERT INTO t VALUES ({n}, {n}, 'in the log')" for n in range(1000, ROWS + 1, 1000)))
        self.time = cluster.dbctl("backup", "create", self.url, "--incremental")
        self.time = re.search(r'"to": *"([^"]+)"', self.time)[1]
        self.build_columns()
        cluster.kill_all()
        shutil.copytree(cluster.folder, self.saved)
        check(len(files_of(self.saved, "table")) >= 200, "the store has few files")

    def lead_on_first_node(self):
        for row in self.readers.sql("SHOW RANGES FROM TABLE t") if len(self.cluster.nodes) > 1 else ():
            copies.dbctl(self.cluster, "range", "move", row[0], "--to", "1,2,3", "--timeout", "3", at=2)

    def build_columns(self):
        self.lead_on_first_node()
        self.run.wait_until(lambda: self.readers.sums("SET orrery.result_cache = off") and files_of(
            self.cluster.folder, "columns"), 60, "column files are built", 1)
        self.run.wait_until(lambda: ranges.metric(self.cluster, 1, "orrery_column_files_pending") == 0, 60, "all are")

    def read(self, names):
        """Returns the readers that have failed."""
        failed = []
        for name in names:
            try:
                found = self.readers.restore(self.url, "--to", self.time) if name == "restore" else getattr(
                    self.readers, name)()
                check(found == self.rows, f"{name} returns {found} instead of {self.rows}")
            except copies.ERRORS:
                failed.append(name)
        return failed

    def start_damaged(self):
        """A single node that has lost its Raft state stays up without becoming ready, and says why."""
        cluster = self.cluster
        for number in cluster.nodes:
            if not cluster.alive(number):
                cluster.start(number)

        def is_settled(number):
            if not cluster.alive(number) or cluster.readiness(number)[0]:
                return True
            return len(cluster.nodes) == 1 and "has lost synced data" in (cluster.folder / "node1/log").read_text()
        self.run.wait_until(lambda: all(map(is_settled, cluster.nodes)), 30, "a start")

    def is_healed(self):
        if not self.cluster.alive(1):
            self.cluster.start(1)  # as its service manager would
        try:
            return not self.cluster.unwhole() and copies.dbctl(self.cluster, "verify", at=2)[0] == 0
        except copies.Refused:
            return False

    def try_cell(self, kind, fault, when):
        run, cluster = self.run, self.cluster
        shutil.rmtree(cluster.folder)
        shutil.copytree(self.saved, cluster.folder)
        if when == "running":
            check(copies.start(cluster), "a sound store is refused")
        files = files_of(cluster.folder, kind)
        path = files[0] if run.options.first_block else run.random.choice(files)
        damage(run, path, fault, files_of(self.older, kind))
        if when != "running":
            self.start_damaged()
        try:
            self.lead_on_first_node()
        except copies.Refused:
            run.say("the first node takes no lease")
        # Only the first reader that meets the fault finds it unnoticed, so the order varies.
        names = ["restore"] if kind in OUTSIDE_FILES else [*self.readers.SCANS, *self.readers.COPIES[:-1]]
        names = run.random.sample(names, len(names)) + ["cold"] * (kind in STORE_FILES)
        failed = self.read(names)
        if when == "running":
            copies.stop(cluster, 1)
            self.start_damaged()
        failed += self.read(self.readers.SCANS)
        if len(cluster.nodes) > 1:
            run.wait_until(self.is_healed, 120, "the cluster heals", 0.5)
            check(not self.read(self.readers.SCANS), "a healed cluster cannot be read")
        run.say(f"  errors: {' '.join(failed) or 'none'}" if cluster.alive(1) else "  the store is refused")
        cluster.kill_all()


def test(run):
    os.environ["LD_PRELOAD"] = str(run.bin / "libbad_sectors.so")
    cells = [*itertools.product((1, 3), STORE_FILES, FAULTS, ("running", "stopped")),
             *itertools.product((1,), OUTSIDE_FILES, FAULTS, ("stopped",))]
    cells = [cell for cell in cells if re.search(run.options.only, " ".join(map(str, cell)))]
    if run.options.rounds:
        cells = run.random.choices(cells, [5 if cell[1] == "table" else 1 for cell in cells], k=run.options.rounds)
    failed = []
    for nodes, group in itertools.groupby(sorted(cells), key=lambda cell: cell[0]):
        scene = Scene(run, nodes)
        for cell in group:
            run.say(" ".join(map(str, cell)))
            try:
                scene.try_cell(*cell[1:])
            except Failure as failure:
                run.say(f"  FAILED: {failure}")
                failed.append(cell)
                scene.cluster.kill_all()
                shutil.copytree(scene.cluster.folder, run.folder / f"failed{len(failed)}")
    check(not failed, f"these cells have failed: {failed}")


def add_options(parser):
    parser.add_argument("--only", default="", help="a regular expression for the cells")
    parser.add_argument("--first-block", action="store_true", help="damage the start of the oldest file of the kind")


run_module.main(test, "file_faults", 4500, add_options)
