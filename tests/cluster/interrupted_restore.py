#!/usr/bin/python3
"""The node that restores a table dies when half of it is there. Nobody sees anything of it, what was there is as it
was, and the same command, to another node, goes on and brings it back whole."""

import json
import subprocess

from harness import run as run_module, servers
from harness.run import check

TOTALS = "SELECT count(*) || ' ' || sum(id) || ' ' || count(DISTINCT filling) FROM"


def add_options(parser):
    parser.add_argument("--rows", type=int, default=200_000, help="of some 260 bytes")


def restore_words(run, cluster, node, place):
    return [run.bin / "dbctl", "restore", "--from", place, "--table", "large", "--as-table", "again", "--host",
            cluster.rpc_address(node), "--format", "json"]


def lose_node_half_way(run, cluster, place):
    """The third one restores, and the first one tells how far it is."""
    with subprocess.Popen(restore_words(run, cluster, 3, place), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                          stdin=subprocess.DEVNULL) as restoring, cluster.session(1, 60) as session:
        def is_half_there():
            check(restoring.poll() is None, "the restore has ended before it could be interrupted: take more --rows")
            found = session.rows("SELECT bytes_done, bytes_total FROM orrery.jobs WHERE kind = 'restore'")
            done, total = (int(count or 0) for count in found[0]) if found else (0, 0)  # NULL: not known yet
            return total > 0 and 2 * done >= total

        run.wait_until(is_half_there, 120, "half of the table is there", interval=0.05)
        cluster.kill(3)
        restoring.kill()
        check(session.value("SELECT to_regclass('again')") is None, "a half of a table can be seen")


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    place = f"file://{run.folder}/backups"
    with cluster.session(1, 120) as session:
        session.query("CREATE TABLE large (id int PRIMARY KEY, filling text)")
        session.query("INSERT INTO large SELECT i, repeat(md5(i::text), 8) FROM generate_series(1, "
                      f"{run.options.rows}) i")
        session.query("CREATE INDEX large_by_end ON large ((right(filling, 4)))")
        before = session.value(f"{TOTALS} large")
        cluster.dbctl("backup", "create", place, timeout=180)
        lose_node_half_way(run, cluster, place)
        report = json.loads(run.command(restore_words(run, cluster, 1, place), 180))
        check(report["tables"][0]["rows"] == run.options.rows, f"other rows are back: {report}")
        check("a restore goes on that was interrupted" in cluster.log(1) + cluster.log(2), "the restore has begun anew")
        for table in ("large", "again"):
            found = session.value(f"{TOTALS} {table}")
            check(found == before, f"{table} has {found} (rows, sum, different ones) in the place of {before}")
        check(session.rows("SELECT * FROM orrery.index_faults") == [], "an index is not what its table says")
    run.say(f"another node has gone on, and was done after {report['seconds']:.1f} s")
    cluster.up()
    cluster.down()


run_module.main(test, "interrupted_restore", deadline=300, add_options=add_options)
