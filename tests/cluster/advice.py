#!/usr/bin/python3
"""Steps of docs/guide/troubleshooting.md that no other test takes: after a node has told that it may open too few files
or take too little memory it gets more, and is content; the rows of a cluster move into another."""

import signal
import subprocess

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError

FILES_MAX = 128
MEMORY_MB = 384
ROWS = 300_000
# The sort of an ordered-set aggregate cannot spill.
SORT = f"SELECT mode() WITHIN GROUP (ORDER BY repeat('x', 600) || g) FROM generate_series(1, {ROWS}) g"


def restart(run, cluster, command):
    cluster.signal(1, signal.SIGTERM)
    run.wait_until(lambda: not cluster.alive(1), 30, "the node ends")
    cluster.nodes[1].command = command
    cluster.start(1)
    run.wait_until(lambda: cluster.readiness(1)[0], 30, "the node is ready")


def more_of_everything(run, cluster):
    command = cluster.nodes[1].command
    restart(run, cluster, ["prlimit", f"--nofile={FILES_MAX}:{FILES_MAX}", *command, "--max-memory", str(MEMORY_MB)])
    with cluster.session(1, 60) as session:
        try:
            session.query(SORT)
            check(False, "there is memory for a sort that should not have it")
        except ServerError as error:
            check(error.sqlstate == "53200" and "--max-memory" in str(error.fields), f"no advice: {error.fields}")
    run.wait_until(lambda: {"open_files", "memory"} <= set(cluster.conditions(1)), 10, "the node tells of both")
    restart(run, cluster, [*command, "--max-memory", str(8 * MEMORY_MB)])
    with cluster.session(1, 60) as session:
        check(session.value(SORT).startswith("xxx"), "the sort has its answer")
    check(not cluster.conditions(1), f"the node is not content: {cluster.conditions(1)}")


def move(source, target):
    with source.session(1, 60) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY, v text)")
        session.query("INSERT INTO t SELECT g, 'row\t' || g FROM generate_series(1, 5000) g")
        wanted = session.rows("SELECT count(*), md5(string_agg(v, ',' ORDER BY id)) FROM t")
    with target.session(1, 60) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY, v text)")
        pipe = (f"psql -Xq {source.nodes[1].url} -c 'COPY t TO STDOUT' | "
                f"psql -Xq {target.nodes[1].url} -c 'COPY t FROM STDIN'")
        subprocess.run(["bash", "-o", "pipefail", "-c", pipe], stdin=subprocess.DEVNULL, timeout=60, check=True)
        found = session.rows("SELECT count(*), md5(string_agg(v, ',' ORDER BY id)) FROM t")
    check(found == wanted, f"moved {found}, not {wanted}")


def test(run):
    cluster, another = servers.Cluster(run, 1), servers.Cluster(run, 1, "another")
    for each in (cluster, another):
        each.up()
    more_of_everything(run, cluster)
    run.say("a node that lacked files and memory is content with more")
    move(cluster, another)
    for each in (cluster, another):
        each.down()


run_module.main(test, "advice", deadline=120)
