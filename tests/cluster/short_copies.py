#!/usr/bin/python3
"""B67: every copy fails if its iterator ends early without an error, or if the store has silently lost a row."""

from harness import copies, ranges, run as run_module, servers
from harness.run import check

ROWS = 20_000
END = "planted end of walks"


def expect_failure(run, name, copy, reason):
    try:
        found = copy()
    except copies.ERRORS as error:
        check(reason in str(error), f"{name} fails for another reason: {error}")
        run.say(f"{name} fails")
    else:
        check(False, f"{name} succeeds with {found}")


def test(run):
    cluster = servers.Cluster(run, 1)
    cluster.up()
    readers = copies.Readers(cluster)
    rows, total = copies.create_table(readers, ROWS)
    older, whole = (f"file://{run.folder}/{name}" for name in ("older", "whole"))
    cluster.dbctl("backup", "create", older)
    readers.sql(f"UPDATE t SET v = '{END}' WHERE id = {ROWS // 2}")
    cluster.dbctl("backup", "create", whole)

    # The counts are read from an engine snapshot, which is sound here, so each copy has to notice by itself.
    copies.stop(cluster)
    copies.start(cluster, options=["--test-short-walks=1"])
    check(readers.backward()[0] < ROWS, "the planted bug has no effect")
    for name in "columns", *readers.COPIES:
        expect_failure(run, name, getattr(readers, name), "skipped rows")
    check(not list(cluster.store(1).glob("columns/*")), "a column file was built")
    expect_failure(run, "increment", lambda: copies.dbctl(cluster, "backup", "create", older, "--incremental"),
                   "skipped")
    expect_failure(run, "restore", lambda: readers.restore(whole), "")
    check("damaged_replicas" in cluster.conditions(1), "no condition is raised")

    copies.stop(cluster)
    copies.edit_store(cluster, 1, "lose", END)
    copies.start(cluster)
    readers.columns()
    run.wait_until(lambda: ranges.metric(cluster, 1, "orrery_column_files_pending") == 0, 60, "the orders are done")
    check(not list(cluster.store(1).glob("columns/*")), "a column file was built from a short replica")
    for name in readers.COPIES[1:]:
        expect_failure(run, name, getattr(readers, name), "rows are missing")
    copies.stop(cluster)
    run.command([run.bin / "dbserver", "recover", "--store", cluster.store(1)])
    cluster.nodes[1].command = cluster.nodes[1].command[:cluster.nodes[1].command.index("--join")]
    copies.start(cluster)
    check(readers.backup() == (rows, total), "the remaining rows cannot be saved")  # the older version is left
    copies.stop(cluster)
    notice_great_loss(run)
    for fault in "short walks", "lost row":
        refuse_new_replicas(run, fault)
    void_column_files(run)


def notice_great_loss(run):
    """In a new cluster, because a recovered one takes no census until it has counted its ranges again."""
    cluster = servers.Cluster(run, 1, "great_loss")
    cluster.up()
    readers = copies.Readers(cluster)
    copies.create_table(readers, 100)
    readers.sql("INSERT INTO t SELECT -g, 0, 'most rows' FROM generate_series(1, 200000) g")
    copies.stop(cluster)
    copies.edit_store(cluster, 1, "lose", "most rows")
    copies.start(cluster)
    expect_failure(run, "a backup after a great loss", readers.backup, "rows are missing")
    copies.stop(cluster)


def void_column_files(run):
    """A changed value passes the census, so all nodes get a wrong file. It must not outlive its source."""
    cluster = servers.Cluster(run, 3, "columns")
    cluster.up()
    readers = copies.Readers(cluster)
    copies.create_table(readers, ROWS)
    readers.sql(f"INSERT INTO t VALUES (0, 0, '{END}')", "ANALYZE t")
    cluster.wait_whole(60)
    run.wait_until(lambda: copies.dbctl(cluster, "verify")[0] == 0, 90, "all replicas have the row")
    copies.stop(cluster, 1)
    copies.edit_store(cluster, 1, "alter", END)
    copies.start(cluster, 1)

    def count_on(nodes):
        cluster.wait_whole(60)
        cluster.dbctl("range", "move", readers.sql("SHOW RANGES FROM TABLE t")[0][0], "--to", nodes)
        return readers.sums(source=f"t WHERE v = '{END}'")[0]

    run.wait_until(lambda: count_on("1,2,3") == 0 and list(cluster.store(2).glob("columns/*")), 90, "a file is sent")
    run.wait_until(lambda: not cluster.unwhole() and copies.dbctl(cluster, "verify")[0] == 0, 90, "it is replaced")
    for nodes in "2,1,3", "1,2,3":
        check(count_on(nodes) == 1, f"node {nodes[0]} still uses the wrong file")
    cluster.kill_all()


def refuse_new_replicas(run, fault):
    """The leaseholder is short when it is asked for a snapshot."""
    cluster = servers.Cluster(run, 4, fault.replace(" ", "_"))
    cluster.up()
    readers = copies.Readers(cluster, 2)
    rows, total = copies.create_table(readers, 100)
    readers.sql(f"INSERT INTO t VALUES (0, 0, '{END}')")
    number = readers.sql("SHOW RANGES FROM TABLE t")[0][0]

    def move(nodes):
        try:
            return copies.dbctl(cluster, "range", "move", number, "--to", nodes, at=2)[0] == 0
        except copies.Refused:
            return False

    run.wait_until(lambda: move("1,2,3"), 60, "the range is on node 1")
    copies.stop(cluster, 1)
    if fault == "lost row":
        copies.edit_store(cluster, 1, "lose", END)
    copies.start(cluster, 1, options=["--test-short-walks=2"] if fault == "short walks" else [])

    def is_condemned():
        if move("1,2,3"):
            move("1,2,4")
        return "a replica is damaged" in (cluster.folder / "node1" / "log").read_text()

    run.wait_until(is_condemned, 90, "the snapshot fails")
    run.wait_until(lambda: move("4,2,3"), 90, "a sound replica sends it")
    check(readers.backward() == (rows + 1, total), f"{fault}: the new replica is short")
    run.say(f"{fault}: the snapshot fails")
    cluster.kill_all()


run_module.main(test, "short_copies", 240)
