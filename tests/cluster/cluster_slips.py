#!/usr/bin/python3
"""The commands that change one cluster, with random slips: the wrong cluster, a wrong password, a node that is down, a
step out of order, a repetition, and a signal, a kill or a node's crash at a random request. A refusal changes nothing,
the cluster ends with all acknowledged rows, and the doctor is content only while it accepts writes."""

import json
import os
import re
import resource
import signal
import subprocess
import tarfile

from harness.lone_node import READY, LoneNode, attempt, fails, succeeds
from harness.run import ROOT, check, main
from harness.slips import Interrupter, await_health, doctor, problems

PASSWORD = "correct horse"
SIGNALS = signal.SIGINT, signal.SIGTERM, signal.SIGKILL


class Node(LoneNode):
    def __init__(self, run, name, *options):
        super().__init__(run, name)
        self.options = ["--require-login", "--max-memory=768", "--disk-reserve=64", *options]

    def up(self):
        self.start(*self.options)
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def sql(self, text):
        return succeeds(self.psql(text, PASSWORD))

    def report(self, *words):
        return json.loads(self.dbctl(*words, "--format=json", password=PASSWORD)[1])

    def replica_counts(self):
        return self.psql("SELECT DISTINCT least(cardinality(replicas), 3) FROM orrery.ranges", PASSWORD)[1].split()


class Administrator:
    """Works on `node`. `state` returns what a refusal must not change, apart from the rows."""

    def __init__(self, run, node, state=lambda: None):
        self.run, self.node, self.state = run, node, state
        self.proxy, self.acknowledged, self.next_id = Interrupter(re.compile(b"")), set(), 0
        node.sql("CREATE TABLE slips (id int PRIMARY KEY)")
        check(self.write(), "a new cluster refuses writes")

    def write(self):
        self.next_id += 1
        status, printed = self.node.psql(f"INSERT INTO slips VALUES ({self.next_id})", PASSWORD)
        if status != 0:
            check("does not exist" in printed or self.problems(), f"healthy, although a write fails: {printed}")
            return False
        self.acknowledged.add(str(self.next_id))
        missing = self.acknowledged - set(self.node.sql("TABLE slips").split())
        check(not missing, f"{self.node.name} lacks {missing}")
        return True

    def problems(self):
        return problems(self.run, self.node.rpc)

    def dbctl(self, words, countdown=0, action=None):
        """Connects to `node` through the proxy, unless the words name a host."""
        if "--host" not in words and words[0] != "cert":
            words = [*words, "--host", f"127.0.0.1:{self.proxy.listen(self.node.port + 100)}"]
        self.proxy.countdown, self.proxy.action = countdown, lambda: action(process)
        process = subprocess.Popen([self.run.bin / "dbctl", *map(str, words)], text=True, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        printed = process.communicate()[0]
        self.proxy.countdown = min(self.proxy.countdown, 0)
        return process.returncode, printed

    def changes_nothing(self, words, reason=None):
        """Without a reason for a refusal, the command must succeed."""
        before, result = (self.write(), self.state()), self.dbctl(words)
        check(result[0] == (reason is not None) and (reason or "") in result[1], f"{words}: {result}")
        check((self.write(), self.state()) == before, f"{words} has changed something: {result}")

    def interrupt(self, words, packets, victims):
        how, at = self.run.random.choice((*SIGNALS, *victims[:2])), self.run.random.randint(1, packets)
        crashed = []

        def act(process):
            if isinstance(how, Node):
                how.kill()
                how.spawn(how.command(*how.options))
                crashed.append(how)
            else:
                process.send_signal(how)

        self.run.say(f"  {how.name} at packet {at}: exit status {self.dbctl(words, at, act)[0]}")
        for node in crashed:
            node.wait_logged(READY)
        self.write()

    def perform(self, words, mistakes, victims, repeated=None):
        """`mistakes` are pairs of a command line and its refusal. `repeated` is the refusal of a finished command."""
        self.run.say(" ".join(map(str, words)))
        if victims:  # a node in recovery mode has no roles
            mistakes = [*mistakes, ([*words, "--password-file", "wrong"], "password")]
        for mistake in self.run.random.sample(mistakes, len(mistakes)):
            self.changes_nothing(*mistake)
        self.changes_nothing([*words, "--dry-run"])
        packets = 2 * max(-self.proxy.countdown, 8)  # the command sends those of its dry run, and then acts
        for _ in range(self.run.options.rounds or 3):
            self.interrupt(words, packets, self.run.random.sample(victims, len(victims)))

        def finishes():
            status, printed = self.dbctl(words)
            if status != 0:
                self.run.say(f"  {printed.strip().splitlines()[-2:]}")
            return (status == 0 or (repeated is not None and repeated in printed)) and self.write()

        self.run.wait_until(finishes, 30, "a repetition finishes the command", 2)
        self.changes_nothing(words, repeated)

    def await_health(self):
        check(self.write(), "the cluster refuses writes")
        await_health(self.run, self.problems)


def start_three(run):
    nodes = [Node(run, f"node{number}", "--auto-init") for number in range(3)]
    for node in nodes:
        node.options += [f"--join={other.rpc}" for other in nodes]
        node.spawn(node.command(*node.options))
    for node in nodes:
        node.wait_logged(READY)
    run.wait_until(lambda: nodes[0].replica_counts() == ["3"], 60, "three replicas", 0.3)
    return run.random.sample(nodes, 3)


def lose_cluster(run, plan):
    """`plan` returns the command that restores a location. The wrong cluster for it is the one that was backed up."""
    old, location = Node(run, "old").up(), f"file://{run.folder}/backups"
    admin = Administrator(run, old)
    succeeds(admin.dbctl(["backup", "create", location]))
    words = plan(admin, location)
    old.sql("INSERT INTO slips VALUES (0)")
    fails(admin.dbctl(words), "dbctl:")
    check(old.sql("SELECT count(*) FROM slips") == "2", "the restore has changed a cluster that is in use")
    old.kill()
    admin.node = Node(run, "new").up()
    return admin, words, old


def restore(run):
    options, repeated = run.random.choice((([], "not new"), (["--table=slips"], "already exists")))
    admin, words, old = lose_cluster(run, lambda _, location: ["restore", "--from", location, *options])
    mistakes = [([*words, "--host", old.rpc], "refused"), ([*words, "--to", "2001-01-01T00:00:00Z"], ""),
                (["restore", "--from", f"file://{run.folder}/elsewhere"], "")]
    admin.perform(words, mistakes, [admin.node], repeated)
    admin.await_health()


def archive(run):
    def plan(admin, location):
        fails(admin.dbctl(["dr", "run", "--yes"]), "recovery-plan.json")
        succeeds(admin.dbctl(["dr", "plan", "--from", "archive", "--archive", location]))
        return ["dr", "run", "--yes"]

    admin, words, old = lose_cluster(run, plan)
    admin.perform(words, [(words[:2], "--yes"), ([*words, "--undo"], "no existing store")], [admin.node])
    admin.changes_nothing([*words, "--host", old.up().rpc], "already used")
    admin.await_health()


def survivors(run):
    survivor, first, second = start_three(run)
    admin, words = Administrator(run, survivor), ["dr", "run", "--yes"]
    admin.changes_nothing(["dr", "plan"], "no recovery is needed")
    first.kill()
    survivor.sql("INSERT INTO slips VALUES (0)")  # the survivor is in its majority, and so has all earlier rows
    second.kill()
    survivor.kill()
    survivor.spawn(survivor.command(*survivor.options[1:], "--recovery"))
    survivor.wait_logged("Recovery mode")
    succeeds(admin.dbctl(["dr", "plan"]))
    admin.perform(words, [(words[:2], "--yes")], [])
    check(admin.write() and "ranges_under_replicated" in admin.problems(), "the doctor misses the lost replicas")


def membership(run):
    nodes = start_three(run)
    gateway, other, leaving = nodes
    status = gateway.report("node", "status")
    ids = {node: next(one["node"] for one in status["nodes"] if one["rpc"] == node.rpc) for node in nodes}
    admin = Administrator(run, gateway, lambda: [one["node"] for one in gateway.report("node", "status")["nodes"]
                                                 if one["decommissioned"]])
    remove, undo = (["node", verb, ids[leaving]] for verb in ("decommission", "recommission"))
    admin.changes_nothing(undo)
    admin.perform([*remove, "--force", "--no-wait", "--cluster", status["cluster"]],
                  [(remove, "--force"), ([*remove, "--force", "--cluster=another"], "not another"),
                   ([*remove, 9, "--force"], "no node"), ([*remove, ids[gateway], ids[other], "--force"], "no other")],
                  [gateway, leaving])
    check(admin.state() == [ids[leaving]] and admin.problems(), "the doctor misses a node that cannot leave")
    admin.perform(undo, [([*undo, "--cluster=another"], "not another"), ([*undo, 9], "no node")], nodes)
    run.wait_until(lambda: gateway.replica_counts() == ["3"], 60, "three replicas", 0.3)
    admin.await_health()
    other.kill()
    check(admin.problems(), "the doctor misses a node that is down")
    admin.changes_nothing(remove, "--force")
    other.up()
    admin.await_health()
    admin.perform([*remove, ids[other], "--force"], [([*remove, ids[other]], "--force")], [gateway])
    admin.await_health()
    report = doctor(run, gateway.rpc)
    check(report["status"] != "healthy" or "single replica" in report["summary"], report["summary"])
    for node in other, leaving:
        node.kill()
    check(admin.write(), "the last node refuses writes")


def upgrade(run):
    node = Node(run, "node", "--hold-upgrade")
    with tarfile.open(ROOT / "tests/cluster/stores/version18.tar.xz") as files:
        files.extractall(node.store)
    node.start(*node.options[1:])
    node.sql(f"ALTER ROLE postgres PASSWORD '{PASSWORD}'")
    node.kill()
    admin = Administrator(run, node.up(), lambda: node.report("cluster", "status")["version"])
    status = node.report("cluster", "status")
    for verb, version in ("hold", 18), ("finalize", status["understood"]):
        words = ["upgrade", verb]
        admin.perform([*words, "--cluster", status["cluster"]],
                      [([*words, "--cluster=another"], "not another"),
                       ([*words, "--host", f"127.0.0.1:{node.port + 101}"], "refused")], [node])
        check(admin.state() == version, f"the version is {admin.state()} after {verb}")
    admin.changes_nothing(["upgrade", "hold"])
    admin.await_health()


def certificates(run):
    def renew(authority, *words):
        return ["cert", "create-node", "127.0.0.1", "--out", folder, "--certs", authority, *words]

    def trust(*authorities):
        (folder / "ca.crt").write_text("".join((run.folder / name / "ca.crt").read_text() for name in authorities))

    def limit_files():
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))

    folder = run.folder / "certs"
    for words in *(["cert", "create-ca", "--certs", name, "--name", name] for name in ("old", "new")), renew("old"):
        run.command([run.bin / "dbctl", *words])
    os.environ.update(ORRERY_CERTS=str(folder), PGSSLMODE="verify-ca", PGSSLROOTCERT=str(folder / "ca.crt"))
    node = Node(run, "node", "--certs", folder).up()
    admin = Administrator(run, node, lambda: {path: path.read_bytes() for path in run.folder.glob("*/*.[ck][re][ty]")})
    for mistake in ((renew("new", "--force"), "--replace-ca"), (renew("old", "--dry-run"), "--force"),
                    (renew(folder, "--force"), "ca.key"), (["cert", "create-ca", "--certs", "old"], "--force")):
        admin.changes_nothing(*mistake)
    trust("old", "new")
    admin.changes_nothing(renew("new", "--force", "--dry-run"))
    for _ in range(run.options.rounds or 3):
        size = run.random.randrange((folder / "node.crt").stat().st_size - 20)  # it dies in the key or the certificate
        fails(attempt([run.bin / "dbctl", *renew("new", "--force")], preexec_fn=limit_files), "")
        node.kill()
        check(node.up() and admin.write(), f"a renewal that ended at byte {size} has broken the node")
    for _ in range(2):
        succeeds(admin.dbctl(renew("new", "--force")), "keeps its other CAs")
    trust("new")
    node.kill()
    node.up()
    admin.changes_nothing(renew("old", "--force"), "--replace-ca")
    admin.await_health()


SHORT = restore, archive, certificates
COMMANDS = {command.__name__: command for command in (*SHORT, upgrade, survivors, membership)}


def test(run):
    os.chdir(run.folder)
    os.environ.update(ORRERY_PASSWORD=PASSWORD, PGPASSWORD=PASSWORD)
    (run.folder / "wrong").touch(0o600)
    (run.folder / "wrong").write_text("wrong")
    COMMANDS.get(run.options.of, run.random.choice(SHORT))(run)


def add_options(parser):
    parser.add_argument("--of", choices=COMMANDS, help="default: the seed chooses a short one")


main(test, "cluster_slips", 300, add_options)
