#!/usr/bin/python3
"""The tarball in a root directory that has nothing else but /proc, /dev and /tmp, as an ordinary user."""

import os
import pathlib

from harness import pgbench
from harness.lone_node import LoneNode, attempt, succeeds
from harness.run import ROOT, check, main

ENTER = """mount -t proc proc "$0/proc" && for d in null urandom; do mount --bind /dev/$d "$0/dev/$d"; done &&
exec env -i "$(command -v chroot)" --userspec=65534:65534 "$0" "$@" """
HOME = "some where"


def unpack(run, root):
    archive = run.folder / "orrery.tar.gz"
    run.command([ROOT / "dev", "package", "--tarball", "--preset", "dev", "--output", archive], 240,
                env={"ORRERY_BIN": str(run.bin)})
    run.command(["tar", "-xf", archive, "-C", root / HOME])
    return f"/{HOME}/orrery/bin"


def test(run):
    if os.geteuid() != 0 or attempt(["unshare", "--mount", "true"])[0] != 0:
        run.say("skipped: changing the root directory needs root")
        return
    root = run.options.root or run.folder / "root"
    for name in ("proc", "dev", "tmp", HOME):
        (root / name).mkdir(parents=True, exist_ok=True)
    for name in ("null", "urandom"):
        (root / "dev" / name).touch()
    (root / "tmp").chmod(0o1777)
    programs = "/usr/bin" if run.options.installed else unpack(run, root)

    def inside(program, *words):
        return ["unshare", "--mount", "sh", "-c", ENTER, root, f"{programs}/{program}", *words]

    nodes = LoneNode(run, "demo")
    nodes.spawn(inside("dbserver", "demo", "--base-port", nodes.port))
    try:
        took = run.wait_until(lambda: nodes.log().count("psql ") == 3, 30, "three nodes serve")
        run.say(f"three nodes serve after {took:.1f} s")
        succeeds(nodes.psql("SET timezone = 'US/Eastern'; SELECT timestamptz '2027-01-01 12:00Z'"), "07:00:00-05")
        succeeds(nodes.psql("""SELECT ('ä' < 'B' COLLATE "de-x-icu")::text"""), "true")
        succeeds(attempt(["cat", f"/proc/{nodes.process.pid}/comm"]), "dbserver")
        (root / "tmp/old.csv").write_text("Änderung,n\n€,1\n", encoding="windows-1252")
        succeeds(attempt(inside("dbctl", "import", "/tmp/old.csv", "old", "--encoding=windows-1252",
                                f"--url=postgresql://postgres@127.0.0.1:{nodes.port}/postgres")))
        succeeds(attempt(inside("dbctl", "sql", "SELECT änderung FROM old", "--host", nodes.rpc)), "€")
        pgbench.initialise(run, nodes.port, 1, 120)
        succeeds(attempt(["pgbench", "-h127.0.0.1", "-Upostgres", f"-p{nodes.port + 1}", "-t20", "postgres"]), "20/20")
        location = f"file:///tmp/backup{run.seed}"
        for words in (["backup", "create", location],
                      ["restore", "--from", location, "--table=pgbench_history", "--as-table=copy"]):
            succeeds(attempt(inside("dbctl", *words, "--host", nodes.rpc)))
        succeeds(nodes.psql("SELECT count(*) FROM copy"), "20")
    finally:
        nodes.stop()
    check(not list(root.glob("tmp/orrery-demo-*")), "the demo leaves files")
    succeeds(attempt(inside("dbctl", "faults", "run", "--nodes=3", "--faults=kill", "--workloads=set", "--duration=10",
                            f"--output=/tmp/faults{run.seed}")))


def add_options(parser):
    parser.add_argument("--root", type=pathlib.Path, help="an existing root directory, such as one from debootstrap")
    parser.add_argument("--installed", action="store_true", help="test the package that is installed there instead")


main(test, "tarball", 400, add_options=add_options)
