#!/usr/bin/python3
"""The steps of the guide in the layout of the Debian package: nodes run under an account of their own, commands as
root. The account is `nobody`, and all folders are below the test's. Root only."""

import os
import pathlib
import pwd
import re
import shutil

from harness.lone_node import LoneNode, attempt, fails, succeeds
from harness.run import ROOT, Run, check, main

NOBODY = pwd.getpwnam("nobody")
ACCOUNT = {"user": NOBODY.pw_uid, "group": NOBODY.pw_gid, "extra_groups": []}
PACKAGING = ROOT / "packaging"


def give(*paths):
    for path in paths:
        os.chown(path, NOBODY.pw_uid, NOBODY.pw_gid)


def run_script(run: Run, root: pathlib.Path, name: str, *arguments: str) -> str:
    """Runs a maintainer script with its paths below `root`. It only prints what it would do to services."""
    script = (PACKAGING / "debian" / name).read_text(encoding="utf-8")
    for old, new in ((". /usr/share/debconf/confmodule", ":"), ("db_stop", ":"), ("systemd-sysusers", ":"),
                     ("systemctl", "echo systemctl"), ("deb-systemd-invoke", "echo invoke"),
                     ("-o orrery -g orrery", "")):
        script = script.replace(old, new)
    script = re.sub(r" /(?=(etc|usr|var|run|tmp)/)", f" {root}/", script)
    return str(run.command(["sh", "-c", script, name, *arguments]))


def configure(run, root, *former_version):
    (root / "usr" / "share" / "orrery").mkdir(parents=True, exist_ok=True)
    shutil.copy(PACKAGING / "dbserver.conf", root / "usr" / "share" / "orrery")
    run_script(run, root, "postinst", "configure", *former_version)
    return root / "etc" / "orrery" / "dbserver.conf"


def service(run: Run) -> None:
    """Only deb-systemd-invoke, which obeys policy-rc.d, stops the node, and no restart deletes a backup."""
    root = run.folder / "service"
    (root / "run/systemd/system").mkdir(parents=True)
    upgrade = ("postinst", "configure", "0.1.0")
    check(run_script(run, root, *upgrade) == "invoke try-restart orrery.service\n", "the restart after an upgrade")
    check((root / "var/backups/orrery").is_dir(), "there is no directory for backups")
    check(run_script(run, root, "prerm", "remove") == "invoke stop orrery.service\n", "a removal must only stop it")
    (root / "var/tmp/systemd-private-1-orrery.service-a/tmp/backups").mkdir(parents=True)
    check(run_script(run, root, *upgrade) == "", "an upgrade deletes the backups in a private /var/tmp")
    check("\nPrivateTmp" not in (PACKAGING / "systemd/orrery.service").read_text(encoding="utf-8"), "PrivateTmp")


def installation(run):
    """Returns the settings of a new installation."""
    former = run.folder / "upgraded" / "etc" / "orrery" / "dbserver.conf"
    former.parent.mkdir(parents=True)
    former.write_text("store = /var/lib/orrery/store\n", encoding="utf-8")
    upgraded = configure(run, run.folder / "upgraded", "0.1.0").read_text(encoding="utf-8")
    check(upgraded == "store = /var/lib/orrery/store\n", f"an upgrade changes the settings: {upgraded}")
    check(" ca-certificates," in (PACKAGING / "debian" / "control").read_text(encoding="utf-8"), "Depends")
    unit = (PACKAGING / "systemd" / "orrery.service").read_text(encoding="utf-8")
    check("\nReadWritePaths=-/etc/orrery/certs\n" in unit, "ProtectSystem forbids what tokens need")
    return configure(run, run.folder / "new")


def passwords(run, node):
    fails(node.psql("SELECT 1", "wrong"), "password authentication failed")
    check("no role has a password" in node.log(), "the log does not say how to get in")
    file = node.store / "reset-password"
    run.command(["sh", "-c", f"echo first | install -o nobody -m 600 /dev/stdin {file}"])
    run.wait_until(lambda: not file.exists(), 60, "the first password is set")
    succeeds(node.psql("SELECT 1", "first"))
    run.command(["sh", "-c", f"install -m 600 /dev/null {file} && echo second > {file}"])
    node.wait_logged("chown it to the node's account")
    give(file)
    run.wait_until(lambda: not file.exists(), 60, "the password is reset")
    succeeds(node.psql("SELECT 1", "second"))
    run.say("the first and a lost password; a file that the node cannot read is logged")


def tokens(run, first, certs, settings):
    create = [run.bin / "dbctl", "token", "create", "--certs", certs]
    fails(attempt(create), "Copy the authority's ca.key")
    shutil.copy(run.folder / "authority" / "ca.key", certs)
    fails(attempt(create), "chown it")
    give(certs / "ca.key")
    token = succeeds(attempt(create))

    second = LoneNode(run, "second")
    give(second.folder)
    own = run.folder / "second-certs"
    own.mkdir()
    options = ("--config", settings, "--certs", own, "--cluster", "prod", "--join", first.rpc, "--token", token)
    fails(attempt(second.command(*options), **ACCOUNT), "must belong to the node's account")
    give(own)
    second.start(*options, **ACCOUNT)
    succeeds(second.psql("SELECT 1", "second"))
    second.stop()
    run.say("root creates a token that the node can use; a folder that cannot be written does not spend it")


def test(run):
    if os.geteuid() != 0:
        run.say("skipped: needs root")
        return
    (run.folder / "bin").mkdir()
    for program in ("dbserver", "dbctl"):  # the account may have no access to the build
        shutil.copy(run.bin / program, run.folder / "bin")
    run.bin = run.folder / "bin"
    service(run)
    settings = installation(run)

    certs, authority = run.folder / "certs", run.folder / "authority"
    run.command([run.bin / "dbctl", "cert", "create-ca", "--certs", authority])
    certs.mkdir()  # root's, as earlier editions of the guide left it
    run.command([run.bin / "dbctl", "cert", "create-node", "127.0.0.1", "--certs", authority, "--out", certs])
    give(*certs.iterdir())
    first = LoneNode(run, "first")
    give(first.folder)
    first.start("--config", settings, "--certs", certs, "--cluster", "prod", **ACCOUNT)

    passwords(run, first)
    succeeds(first.dbctl("node", "status", "--certs", certs), " ready ")
    succeeds(first.dbctl("events", "--certs", certs, password="second"), "was reset")
    tokens(run, first, certs, settings)


if __name__ == "__main__":
    main(test, "package_layout", 240)
