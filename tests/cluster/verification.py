#!/usr/bin/python3
"""The audit passes a sound cluster that is in use, and finds a missing index entry, orphans, diverged replicas and a
wrong backup. A restored cluster is checked against a receipt."""

import concurrent.futures
import shutil

from harness import copies, run as run_module, servers
from harness.run import check

FOLD = "CREATE OR REPLACE FUNCTION fold(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN {} END$$"
SOUND_FOLD = FOLD.format("ASSERT current_user = 'team'; RETURN n;")
SCHEMA = (
    "CREATE ROLE team; GRANT ALL ON SCHEMA public TO team; SET ROLE team", SOUND_FOLD,
    "CREATE TABLE folded AS SELECT generate_series(1, 900) n; CREATE INDEX ON folded (fold(n)); RESET ROLE",
    "CREATE TABLE parents (id int PRIMARY KEY, v text UNIQUE); CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY "
    "RANGE (id); CREATE TABLE part PARTITION OF parts DEFAULT",
    "CREATE TABLE children (id int PRIMARY KEY, p int REFERENCES parents ON UPDATE CASCADE, tags int[], large text);"
    "CREATE INDEX ON children USING gin (tags); CREATE INDEX ON children (p);"
    "CREATE TABLE uses (p int REFERENCES parts)",
    "INSERT INTO parents SELECT g, 'parent ' || g || '.' FROM generate_series(1, 2000) g; INSERT INTO parts VALUES (1);"
    "INSERT INTO children SELECT g, g, ARRAY[g, g % 7] FROM generate_series(1, 2000) g; INSERT INTO uses VALUES (1)",
    "UPDATE children SET large = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 9000) g) WHERE id = 1",
    "CREATE TABLE notes (v text); INSERT INTO notes VALUES ('first note'), ('second note'), ('third note')",
    "ALTER TABLE children SPLIT AT VALUES (1000)",
)


def verify(cluster, *options, faults=()):
    status, report = copies.dbctl(cluster, "verify", *options)
    found = [f"{fault['subject']}: {fault['text']}" for fault in report["faults"]]
    check(status == (3 if faults else 0), f"exit status {status}: {found} {report['obstacles']}")
    for fault in faults:
        check(any(fault in text for text in found), f"{fault!r} is not among {found}")
    return report


def sound_cluster(run, cluster, sql):
    url, receipt = f"file://{run.folder}/backups", run.folder / "receipt.json"
    cluster.dbctl("backup", "create", url)
    for change in "UPDATE children SET tags = tags || 9", "DELETE FROM children WHERE id % 3 = 0":
        sql(change)
        cluster.dbctl("backup", "create", url, "--incremental")
    sql("DELETE FROM children WHERE id = 2")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        audit = pool.submit(verify, cluster, "--receipt", receipt)
        while not audit.done():
            sql(f"UPDATE parents SET id = -id WHERE id % 100 = {run.random.randrange(100)}")
    check(len(audit.result()["receipt"]) == 2 and not audit.result()["notices"], f"{audit.result()}")
    check(sql("SELECT bool_and(proven > backup), count(*) = count(backup) FROM orrery.verification")[0] == ("t", "t"),
          f"{sql('TABLE orrery.verification')}")

    restored = servers.Cluster(run, 1, "restored")
    restored.up()
    restored.dbctl("restore", "--from", url, timeout=120)
    notices = verify(restored, "--against", receipt)["notices"]
    check(any("lack the later changes" in notice["text"] for notice in notices), f"no word of the DELETE: {notices}")
    restored.dbctl("backup", "create", url + "2")
    copies.Readers(restored).sql("DELETE FROM uses; DROP TABLE folded")
    copies.stop(restored)
    copies.edit_store(restored, 1, "alter", "first note")
    copies.start(restored)
    verify(restored, "--against", receipt, faults=["uses: 0 rows, but 1", "folded: the table is in the receipt",
                                                   "notes: its values differ", "other values than the table had"])
    max((run.folder / "backups2").rglob("*"), key=lambda path: path.stat().st_size).unlink()
    restored.dbctl("backup", "create", url + "2", "--table", "notes")
    verify(restored, faults=["cluster: backup"])
    min((run.folder / "backups2" / "backups").iterdir()).write_bytes(b"corrupt")
    fault = verify(restored, faults=[url])["faults"][0]["text"]
    check((fault,) in copies.Readers(restored).sql("SELECT fault FROM orrery.verification"), "it is not recorded")
    shutil.rmtree(run.folder / "backups2" / "backups")
    check(copies.dbctl(restored, "verify")[0] == 4, "an emptied location is not reported")
    restored.down()


def diverged_replicas(run, cluster):
    for action, text, fault in [("alter", "second note", "differs from the others"),
                                ("lose", "third note", "lacks rows")]:
        cluster.wait_whole(60)
        copies.stop(cluster, 3)
        check(copies.dbctl(cluster, "verify")[0] == 4, "an audit without a replica counts as complete")
        copies.edit_store(cluster, 3, action, text)
        copies.start(cluster, 3)
        cluster.wait_whole(60)
        verify(cluster, faults=[f"on node 3 {fault}"])
        run.wait_until(lambda: not cluster.unwhole() and copies.dbctl(cluster, "verify")[0] == 0, 90, "it is replaced")


def split_after_loss(run, cluster, sql):
    """The leaseholder counts one half from its own data, so the statistics of the other half exceed every replica."""
    sql("CREATE TABLE halves (id int PRIMARY KEY, v text); INSERT INTO halves VALUES (1, 'left'), (9, 'right half')")
    number = sql("SHOW RANGES FROM TABLE halves")[0][0]
    verify(cluster)
    copies.stop(cluster, 3)
    copies.edit_store(cluster, 3, "lose", "right half")
    copies.start(cluster, 3)
    cluster.wait_whole(60)
    cluster.dbctl("range", "move", number, "--to", "3,1,2")
    sql("ALTER TABLE halves SPLIT AT VALUES (5)")
    verify(cluster, faults=["on node 3"])
    run.wait_until(lambda: not cluster.unwhole() and copies.dbctl(cluster, "verify")[0] == 0, 90, "it is replaced")
    check(sql("SELECT v FROM halves WHERE id = 9") == [("right half",)], "the row is lost")


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    readers = copies.Readers(cluster)
    sql = readers.sql
    sql(*SCHEMA)
    copies.create_table(readers, 100)
    readers.cold()
    cluster.wait_whole(60)
    sound_cluster(run, cluster, sql)
    diverged_replicas(run, cluster)
    split_after_loss(run, cluster, sql)

    sql(FOLD.format("RETURN CASE n WHEN 800 THEN 0 ELSE n END;"), "SET session_replication_role = replica",
        "INSERT INTO children VALUES (0, 5000); INSERT INTO uses VALUES (7)")
    copies.stop(cluster, 1)
    copies.start(cluster, 1, options=["--audit-interval=1"])
    faulty = "SELECT relation FROM orrery.verification WHERE fault IS NOT NULL"
    run.wait_until(lambda: ("folded",) in sql(faulty), 200, "the standing audit finds the fault", 0.5)
    run.wait_until(lambda: "audit_faults" in cluster.conditions(1), 60, "the condition is raised")
    copies.stop(cluster, 1)
    copies.start(cluster, 1)
    verify(cluster, faults=["entry is missing", "Key (p)=(5000) is not present", "Key (p)=(7) is not present"])
    sql("REINDEX TABLE folded", "DELETE FROM children WHERE id = 0", "DROP TABLE uses")
    verify(cluster)
    run.wait_until(lambda: "audit_faults" not in cluster.conditions(1), 60, "the condition ends")
    cluster.down()


run_module.main(test, "verification", 300)
