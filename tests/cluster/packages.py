#!/usr/bin/python3
"""What is installed serves as what is built does: `cmake --install`, the Debian package and its service, settings
from a file, three nodes that make their cluster by themselves. With --root DIR (of debootstrap, root only) the package
is installed there, serves, is removed and purged."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess

from harness import processes, run as run_module
from harness.run import ROOT, check
from harness.wire import ConnectionLost, NotConnected, ServerError, Session

# What Debian 12 and 13 both have under these names. Everything else comes along.
OF_THE_SYSTEM = re.compile(
    r"ld-linux.*|lib(c|m|gcc_s|ssl|crypto|crypt|curl|pq|expat|xml2|z|bz2|lz4|zstd)\.so.*")


def answers(port, sql="SELECT 1"):
    try:
        with Session(port, timeout=5) as session:
            return session.value(sql)
    except (NotConnected, ConnectionLost, ServerError):
        return None


class Node:
    """dbserver with settings of a file alone, told of by a socket like systemd's."""

    def __init__(self, run, program, name, base, **settings):
        self.run, self.base, self.name, self.program = run, base, name, program
        self.config = run.folder / f"{name}.conf"
        self.store = run.folder / name
        settings = {"store": self.store, "sql-addr": f"127.0.0.1:{base}", "rpc-addr": f"127.0.0.1:{base + 100}",
                    "http-addr": f"127.0.0.1:{base + 200}", **settings}
        self.config.write_text("# a node\n" + "".join(f"{k} = {v}\n" for k, v in settings.items()), encoding="utf-8")
        self.notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.notices.bind(str(run.folder / f"{name}.sock"))
        self.process = None

    def start(self):
        with open(self.run.folder / f"{self.name}.log", "ab") as log:
            env = {**os.environ, "NOTIFY_SOCKET": self.notices.getsockname()}
            self.process = subprocess.Popen([self.program, "start", "--config", self.config], stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, env=env)

    def wait_told(self, word, seconds=60):
        """Until the service manager is told this."""
        self.notices.settimeout(seconds)
        try:
            while word not in (told := self.notices.recv(4096).decode()).split("\n"):
                pass
        except TimeoutError:
            raise run_module.Failure(f"{self.name} does not tell {word}:\n{self.log()[-2000:]}") from None
        return told

    def log(self):
        return (self.run.folder / f"{self.name}.log").read_text(encoding="utf-8", errors="replace")

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        check(processes.wait_gone([self.process.pid], 30), f"{self.name} does not end")
        return self.process.wait()

    def cluster(self):
        address = f"127.0.0.1:{self.base + 100}"
        return self.run.command([self.program.with_name("dbctl"), "cluster", "status", "--host", address,
                                 "--format", "json"], 30)


def install(run):
    """The programs need nothing that another release of Debian has under another name."""
    prefix = run.folder / "usr"
    run.command(["cmake", "--install", run.bin.parent, "--prefix", prefix, "--strip"], 150)
    private = {path.name for path in (prefix / "lib" / "orrery").iterdir()}
    for file in [*(prefix / "bin").iterdir(), *(prefix / "lib" / "orrery").iterdir()]:
        needs = re.findall(r"NEEDED.*\[(.*)\]", run.command(["readelf", "-d", file], 30))
        strange = [name for name in needs if name not in private and not OF_THE_SYSTEM.fullmatch(name)]
        check(not strange, f"{file} needs {strange}, which another release may not have")
    loaded = run.command(["ldd", prefix / "bin" / "dbserver"], 30)
    lines = loaded.splitlines()
    astray = [line for line in lines if line.split()[0] in private and str(prefix) not in line]
    check(not astray, f"the system's libraries are loaded in the place of those that came along: {astray}")
    check(any(name.startswith("libzip.") for name in private), f"libzip is not bundled: {private}")
    check("libzip" not in loaded, "dbserver loads libzip, which only dbctl needs")
    return prefix / "bin" / "dbserver"


def one_node(run, program):
    node = Node(run, program, "one", run.free_port_block())
    node.start()
    told = node.wait_told("READY=1")
    check(answers(node.base) == "1", "the node is ready and does not answer")
    check(f"STATUS=Serving SQL at 127.0.0.1:{node.base}" in told, told)
    check(node.stop() == 0, "exit status")
    node.wait_told("STOPPING=1")
    run.say("installed: serves by its file of settings, and tells the service manager so")


def settings(run, program):
    """`config` says what is in force and from where; what means nothing stops the start."""
    file = run.folder / "some.conf"
    file.write_text("cache = 32\nlocality = region=eu\n", encoding="utf-8")
    words = [program, "config", "--config", file, "--log-level", "error", "--format", "json"]
    shown = json.loads(run.command(words, env={"ORRERY_CACHE": "48"}))["settings"]
    found = {s["name"]: (s["value"], s["origin"]) for s in shown}
    for name, expected in {"cache": ("48", "environment"), "locality": ("region=eu", "file"),
                           "log-level": ("error", "flag"), "sql-addr": ("127.0.0.1:15432", "default")}.items():
        check(found.get(name) == expected, f"{name} is {found.get(name)}, not {expected}")
    file.write_text("cahce = 32\n", encoding="utf-8")
    for command in (["start"], ["config"], []):
        done = subprocess.run([program, *command, "--config", file], capture_output=True, text=True, timeout=30,
                              check=False, cwd=run.folder)
        check(done.returncode == 2 and "some.conf:1" in done.stderr and "Did you mean cache?" in done.stderr,
              f"{command}: {done.returncode} {done.stderr}")
    run.say("settings: in force, and from where")


def three_nodes(run, program):
    """They make one cluster by themselves; one that lost its disk comes back into it."""
    base = run.free_port_block()
    join = ",".join(f"127.0.0.1:{base + k + 100}" for k in range(3))
    nodes = [Node(run, program, f"three{k}", base + k, join=join, **{"auto-init": "true"}) for k in range(3)]
    for node in nodes[1:]:
        node.start()
    nodes[1].wait_told("STATUS=Waiting for a cluster")
    nodes[0].start()
    for node in nodes:
        node.wait_told("READY=1")
    cluster = json.loads(nodes[0].cluster())["cluster"]
    with Session(base) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY)")
        session.query("INSERT INTO t VALUES (7)")
    nodes[0].stop(signal.SIGKILL)
    shutil.rmtree(nodes[0].store)
    nodes[0].start()
    nodes[0].wait_told("READY=1")
    check(json.loads(nodes[0].cluster())["cluster"] == cluster, "the first node has made a second cluster")
    check(answers(base, "SELECT id FROM t") == "7", "the row is not seen through the node that lost its disk")
    for node in nodes:
        node.stop()
    run.say("three nodes made one cluster, and the first is back in it after it lost its disk")


def package(run):
    """Its parts, and that the service's file is right."""
    deb = run.folder / "orrery.deb"
    key = run.folder / "release.key"
    run.command(["openssl", "ecparam", "-genkey", "-name", "prime256v1", "-out", key])
    run.command([ROOT / "dev", "package", "--preset", "dev", "--output", deb, "--sign-key", key], 120,
                env={"ORRERY_BIN": str(run.bin)})
    run.command(["openssl", "dgst", "-sha256", "-prverify", key, "-signature", f"{deb}.sha256.sig", f"{deb}.sha256"])
    check(run.command(["sha256sum", "-c", f"{deb}.sha256"], cwd=run.folder).count(": OK") == 2, "the checksums")
    materials = (run.folder / "orrery.deb.cdx.json").read_text(encoding="utf-8")
    check("/rocksdb@" in materials and "/react@" in materials and "/vite@" not in materials, "the SBOM")
    tree = run.folder / "tree"
    run.command(["dpkg-deb", "--raw-extract", deb, tree], 60)
    check(not (tree / "etc" / "orrery" / "dbserver.conf").exists(), "an upgrade would replace the settings")
    api = {path.name for path in (tree / "usr" / "share" / "orrery" / "proto" / "orrery" / "v1").glob("*")}
    check(api == {path.name for path in (ROOT / "proto" / "orrery" / "v1").iterdir()}, f"the API's files: {api}")
    program = tree / "usr" / "bin" / "dbserver"
    shown = run.command([program, "config", "--config", tree / "usr" / "share" / "orrery" / "dbserver.conf"], 30)
    check(re.search(r"^store +/var/lib/orrery/store ", shown, re.M), f"the package's settings:\n{shown}")
    if shutil.which("systemd-analyze"):
        # It looks for the program where the service will have it.
        unit = run.folder / "orrery.service"
        text = (tree / "lib" / "systemd" / "system" / "orrery.service").read_text(encoding="utf-8")
        text = text.replace("/usr/bin/dbserver", str(program)).replace("file:///usr", f"file://{tree}/usr")
        unit.write_text(text, encoding="utf-8")
        done = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True,
                              timeout=60, check=False)
        mistakes = [line for line in done.stderr.splitlines() if "orrery" in line]
        check(not mistakes, f"systemd-analyze verify: {mistakes}")
    else:
        run.say("systemd-analyze is not there: the service's file is not checked")
    run.say(f"package of {deb.stat().st_size >> 20} MiB")
    return deb


def in_root(run, deb, root):
    """Installed on a bare Debian, in namespaces of its own; a copy of the root, so that it can be used again."""
    copy = run.folder / f"root{len(list(run.folder.glob('root*')))}"
    run.command(["cp", "-a", root, copy], 120)
    shutil.copy(deb, copy / "orrery.deb")
    shutil.copy(ROOT / "tests" / "cluster" / "package_root.sh", copy / "test.sh")
    # The packages it depends on are Debian's: fetched before the network is taken away.
    prepare = ("mount -t proc proc /proc && apt-get update -q && "
               "apt-get install -y -q --no-install-recommends /orrery.deb postgresql-client")
    environment = {"DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"}
    namespaces = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]
    run.command([*namespaces, "chroot", copy, "sh", "-c", prepare], 300, env=environment)
    serve = ["sh", "-c", 'ip link set lo up && exec chroot "$0" bash /test.sh', copy]
    run.say(run.command([*namespaces, "--net", *serve], 120, env=environment).strip())


def test(run):
    program = install(run)
    settings(run, program)
    one_node(run, program)
    three_nodes(run, program)
    deb = package(run)
    for root in run.options.root:
        in_root(run, deb, root)
    if not run.options.root:
        run.say("not tried on a bare Debian: `debootstrap --variant=minbase bookworm DIR`, then "
                "--root DIR --base-port 21000")


def add_options(parser):
    parser.add_argument("--root", action="append", default=[],
                        help="a bare Debian; may be given several times. Needs --base-port, which keeps the network")


run_module.main(test, "packages", 180, add_options)
