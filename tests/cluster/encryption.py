#!/usr/bin/python3
"""A cluster is encrypted node by node, survives kills, rotates its key and refuses wrong ones."""

import base64
import os
import pathlib
import signal

from harness import run as run_module
from harness.run import check
from harness.zones import ZonedCluster, expect, outcome

MARKER = "qzmarkerxj"
INSERT = f"INSERT INTO {MARKER} SELECT '{MARKER}' || g, '{MARKER}' || md5(g::text) FROM generate_series(%d, %d) g"
COUNT = f"SELECT count(*) FROM {MARKER}"


def revealing(paths):
    found = []
    for path in paths:
        try:
            data = path.read_bytes()
        except (FileNotFoundError, IsADirectoryError):
            continue
        if MARKER.encode() in data or MARKER.encode().hex().upper().encode() in data or b"node ready" in data:
            found.append(path)
    return found


def spills_reveal(cluster):
    with cluster.session(1) as session:
        session.query("BEGIN; SET orrery.execution_seed = 1")
        session.query(f"DECLARE c CURSOR FOR SELECT * FROM {MARKER} ORDER BY v; FETCH c")
        node = cluster.nodes[1]
        spills = [path for path in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir()
                  if target_of(path).startswith((f"{node.store}/#", f"{node.store}/temporary"))]
        check(spills, "the sort has not spilled")
        found = revealing(spills)
        values = [value for _, value in session.rows("FETCH ALL c")]
        check(values == sorted(values) and len(values) == int(session.value(COUNT)) - 1, "the spilled rows differ")
        return bool(found)


def total(cluster, name):
    return sum(cluster.metric(number, name) for number in cluster.nodes)


def build_column_files(run, cluster):
    """Returns when every node has files, and a report leaves no more to be built. Earlier scans may have built them."""
    def is_complete():
        built = total(cluster, "orrery_column_files_built_total")
        misses = total(cluster, "orrery_column_cache_misses_total")
        session.query(f"SELECT max(v) FROM {MARKER}")
        run.wait_until(lambda: total(cluster, "orrery_column_files_pending") == 0, 30, "no column file is pending")
        return (built == total(cluster, "orrery_column_files_built_total") and
                misses == total(cluster, "orrery_column_cache_misses_total") and
                all(any(node.store.glob("columns/*")) for node in cluster.nodes.values()))

    with cluster.session(1) as session:
        session.query(f"ANALYZE {MARKER}")
        run.wait_until(is_complete, 30, "the column files are built")


def target_of(link):
    try:
        return os.readlink(link)
    except FileNotFoundError:
        return ""


def refuses(cluster, message, *options):
    node = cluster.nodes[3]
    before = sorted(node.store.rglob("*"))
    node.log.write_text("")
    cluster.start(3, *options)
    check(node.process.wait(60) == 1 and message in node.log.read_text(), f"{options}: {node.log.read_text()}")
    check(sorted(node.store.rglob("*")) == before, "a refused start changed the store")


def start_with_bad_sectors(run, cluster, *options):
    """As without encryption, unreadable files keep no node from starting."""
    for number, mode in (2, 0o601), (3, 0o1600):  # programs/bad_sectors.cc
        for pattern in "columns/*", "engine/OPTIONS*":
            max(cluster.nodes[number].store.glob(pattern)).chmod(mode)
    os.environ["LD_PRELOAD"] = str(run.bin / "libbad_sectors.so")
    for number in cluster.nodes:
        cluster.start(number, *options)
    del os.environ["LD_PRELOAD"]
    cluster.await_ready(*cluster.nodes)
    expect(cluster.session(3), f"SELECT count(v) FROM {MARKER}", "40003")
    cluster.stop(*cluster.nodes)


def test(run):
    cluster = ZonedCluster(run)
    for _ in range(3):
        cluster.add()
    cluster.session(1).query(f"CREATE TABLE {MARKER} (k text PRIMARY KEY, v text); " + INSERT % (1, 20000))
    check(revealing(cluster.folder.glob("n?/engine/*")), "the search finds no plain text")
    check(not spills_reveal(cluster), "a temporary file has plain text")
    build_column_files(run, cluster)
    check(revealing(cluster.folder.glob("n?/columns/*")), "no column file has plain text")

    first, second, third = (run.random.randbytes(32) for _ in range(3))
    key = run.folder / "store key"
    key.write_text(f"\ufeff{first.hex()}\r\n")
    by_file = f"--encryption-key-file={key}"
    for number in cluster.nodes:
        cluster.stop(number)
        cluster.start(number, by_file if number > 1 else f"--encryption-key-command=cat '{key}'")
        cluster.await_ready(number)
        cluster.session(number).query(INSERT % (-number, -number))
        if number == 1:
            run.wait_until(lambda: '"unencrypted"' in cluster.http(3, "/api/nodes"), 60, "the mix is reported", 0.3)
        check("orrery_node_encrypted 1" in cluster.http(number, "/metrics"), "the metric shows no encryption")
    run.wait_until(lambda: cluster.http(1, "/api/nodes").count('"encryption_key"') == 3, 60, "all show their key")
    check('"unencrypted"' not in cluster.http(1, "/api/nodes"), "the condition outlasts the conversion")

    session = cluster.session(1)
    for text, event in (("nonsense", "the encryption key was not rotated"),
                        (base64.b64encode(second).decode(), "encryption key rotated")):
        key.write_text(text)
        cluster.send(signal.SIGHUP, *cluster.nodes)
        query = f"SELECT count(*) FROM orrery.events WHERE event = '{event}'"
        run.wait_until(lambda: outcome(session, query) == "3", 30, event)
    session.query(INSERT % (20001, 40000))
    build_column_files(run, cluster)
    cluster.stop(*cluster.nodes)
    found = revealing(cluster.folder.glob("n?/**/*"))
    check(not found, f"plain text in {found}")

    refuses(cluster, "is encrypted, and no key was given")
    refuses(cluster, "wrong encryption key", f"--encryption-key-command=echo {first.hex()}")
    refuses(cluster, "the command failed", "--encryption-key-command=false")
    data_keys = cluster.nodes[3].store / "data_keys"
    saved = data_keys.read_bytes()
    data_keys.write_bytes(saved[:-1] + bytes([saved[-1] ^ 1]))
    refuses(cluster, "is corrupt", by_file)
    data_keys.write_bytes((cluster.nodes[2].store / "data_keys").read_bytes())
    refuses(cluster, "belongs to another store", by_file)
    data_keys.unlink()
    refuses(cluster, "is missing", by_file)
    data_keys.write_bytes(saved)

    key.write_text(f"{third.hex()}\n{second.hex()}\n")
    for number in cluster.nodes:
        cluster.start(number, by_file)
    cluster.await_ready(*cluster.nodes)
    expect(cluster.session(3), COUNT, "40003")
    expect(cluster.session(3), f"SELECT count(v) FROM {MARKER}", "40003")
    check(total(cluster, "orrery_column_file_reads_total") > 0, "no encrypted column file was read")
    check(total(cluster, "orrery_column_files_corrupt_total") == 0, "an encrypted column file is unreadable")
    expect(cluster.session(1), "SELECT count(*) > 1 FROM orrery.events WHERE event = 'node ready' AND node = 1", "t")
    check(not list(cluster.folder.glob("n?/former-*")), "a store was replaced")
    cluster.stop(*cluster.nodes)
    key.write_text(third.hex())
    start_with_bad_sectors(run, cluster, by_file)
    run.command([run.bin / "dbserver", "recover", "--store", cluster.nodes[1].store, by_file])


run_module.main(test, "encryption", deadline=120)
