#!/usr/bin/python3
"""Writes resume when the table that has filled the disk is dropped or truncated. A quota counts as the disk's size."""

import os
import shutil

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.run import check
from harness.wire import ServerError

SMALL_WRITE = "INSERT INTO small VALUES (1)"


def is_accepted(write):
    try:
        write()
    except ServerError as error:
        check(error.sqlstate == "53100", str(error))
        return False
    return True


def fill(run, node, rows):
    """Large statements become table files, and small ones stay in the memtables and the log."""
    with node.cluster.session(1, 120) as session:
        while is_accepted(lambda: session.copy_in("COPY big (v) FROM STDIN", [
                "".join(run.random.randbytes(1000).hex() + "\n" for _ in range(rows)).encode()])):
            pass
    # A flush may end the shortage by itself, and a dropped table is then retained for reads of the past.
    (node.store / "filler").write_bytes(bytes(max(0, shutil.disk_usage(node.store).free - (50 << 20))))


def stored_bytes(node):
    return shutil.disk_usage(node.store).used - (node.store / "filler").stat().st_size


def test(run):
    node = BackupNode(run, "node", env={"LD_PRELOAD": str(run.bin / "libbad_sectors.so")})
    run.command(["mount", "-t", "tmpfs", "-o", "size=300m", "tmpfs", node.store])
    with node:
        node.sql("CREATE TABLE small (n int); CREATE TABLE big (id serial PRIMARY KEY, v text)")
        quota = node.store / "engine" / "quota"
        quota.touch()
        run.wait_until(lambda: not is_accepted(lambda: node.sql(SMALL_WRITE)), 30, "the quota is noticed")
        os.truncate(quota, 1 << 30)
        run.wait_until(lambda: is_accepted(lambda: node.sql(SMALL_WRITE)), 30, "the larger quota is noticed")
        for rows, remedy in (2000, "TRUNCATE big"), (100, "DROP TABLE big"):
            fill(run, node, rows)
            node.sql(remedy)
            took = run.wait_until(lambda: stored_bytes(node) < 80 << 20 and is_accepted(
                lambda: node.sql(SMALL_WRITE)), 10, f"the space returns after {remedy}")
            (node.store / "filler").unlink()
            run.say(f"{remedy}: the space has returned after {took:.1f} s")
        count = node.sql("SELECT count(*) FROM small")
    with node:
        check(node.sql("SELECT count(*) FROM small") == count, "rows of the other table are lost")
        node.dbctl("verify")
    run.command(["umount", node.store])


run_module.main(test, "freed_disk", 180)
