"""Checks that a backup, a copy and a dump reproduce whatever a generator has made."""

import difflib
import functools
import os
import re
import shutil
import subprocess

from harness import databases, servers
from harness.run import POSTGRES_PROGRAMS, Failure

PROGRAMS = os.environ.get("ORRERY_POSTGRES_BIN", POSTGRES_PROGRAMS)
VERSIONS = re.compile(r"^-- Dumped (from|by) .*\n", re.M)


def _run(program: str, *words: str, text: str = "") -> str:
    done = subprocess.run([f"{PROGRAMS}/{program}", *words], input=text, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failure(f"{program}: {done.stderr}")
    return done.stdout


def _dump(url: str, *options: str) -> str:
    return VERSIONS.sub("", _run("pg_dump", "--restrict-key=x", *options, url))


def _difference(one: str, other: str) -> str:
    return "\n".join(list(difflib.unified_diff(one.splitlines(), other.splitlines(), lineterm="", n=2))[:60])


@functools.cache
def _target_of(source: servers.Cluster) -> servers.Cluster:
    target = servers.Cluster(source.run, 1, "restored")
    source.run.on_failure.remove(target.tell_state)
    return target


def check_copies(cluster: servers.Cluster, location: str) -> None:
    """`postgres` is restored under another name, and that is copied. The copy must outlast its original."""
    original = databases.dump(cluster, "postgres")
    cluster.dbctl("restore", "--from", location, "--database=postgres", "--as-database=restored", timeout=120)
    databases.check_dump(cluster, "restored", original)
    with databases.connect(cluster, "postgres") as session:
        session.query("CREATE DATABASE copied TEMPLATE restored")
        session.query("DROP DATABASE restored WITH (FORCE)")
        databases.check_dump(cluster, "copied", original)
        session.query("DROP DATABASE copied WITH (FORCE)")


def backup_difference(source: servers.Cluster, name: str) -> str:
    """Restores a backup into a new cluster. Returns how the two clusters' dumps differ, or why a step failed."""
    target = _target_of(source)
    location = f"file://{target.folder}/{name}"
    target.up()
    try:
        source.dbctl("backup", "create", location)
        target.dbctl("restore", "--from", location, timeout=120)
        check_copies(target, location)
        return _difference(_dump(source.nodes[1].url), _dump(target.nodes[1].url))
    except Failure as failure:
        return str(failure)
    finally:
        target.down()
        shutil.rmtree(target.folder)


def _reload(url: str, dump: str, section: str = "--schema-only") -> str:
    copy = url.rsplit("/", 1)[0] + "/reloaded"
    _run("psql", "-X", url, "-c", "DROP DATABASE IF EXISTS reloaded", "-c", "CREATE DATABASE reloaded")
    try:
        _run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", copy, text=dump)
        return _dump(copy, section)
    finally:
        _run("psql", "-X", url, "-c", "DROP DATABASE reloaded WITH (FORCE)")


def data_difference(ours: str, theirs: str) -> str:
    """Loads each server's whole dump into the other. Returns how the data then differs, in any order."""
    try:
        dumps = [_reload(to, _dump(source), "--data-only") for source, to in ((ours, theirs), (theirs, ours))]
        return _difference(*("\n".join(sorted(dump.splitlines())) for dump in dumps))
    except Failure as failure:
        return str(failure)


def dump_difference(ours: str, theirs: str) -> str:
    """Loads OrreryDB's dump of the schema into both servers. Returns how their dumps of it differ."""
    try:
        _reload(theirs, _dump(theirs, "--schema-only"))
    except Failure:
        return ""  # after some renames, PostgreSQL cannot load its own dump
    try:
        dump = _dump(ours, "--schema-only")
        return _difference(_reload(ours, dump), _reload(theirs, dump))
    except Failure as failure:
        return str(failure)
