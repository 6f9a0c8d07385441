#!/usr/bin/python3
"""The compose file and the Kubernetes manifest without a container engine. Their services run as processes, with their
own settings; only paths, host names and ports are translated."""

import json
import os
import re
import shutil
import signal
import ssl
import urllib.request

import yaml

from entrypoint import ACCOUNT, Container, copy_programs
from harness.lone_node import attempt, succeeds
from harness.run import ROOT, check, main

COMPOSE = ROOT / "docker" / "docker-compose.yml"
MANIFEST = ROOT / "kubernetes" / "orrery.yaml"
TOOLS = ROOT / "build" / "deployment-tools" / "bin"
LIVE_TIMEOUT_SECONDS = 3


def translated(text, names):
    return re.sub("|".join(map(re.escape, sorted(names, key=len, reverse=True))), lambda m: str(names[m[0]]), str(text))


def configure(container, variables, names):
    container.env["POSTGRES_PASSWORD"] = ""
    container.env |= {key: translated(value or "", names) for key, value in variables.items()}
    if "ORRERY_JOIN" in variables:  # the entrypoint recognizes the first node by its host name
        is_first = container.env["ORRERY_JOIN"].startswith(container.rpc)
        container.env["ORRERY_ADVERTISE_ADDR"] = "127.0.0.1" if is_first else "localhost"


def execute(container, *command):
    return succeeds(attempt(["bash", container.entrypoint, *command], container.env, **ACCOUNT))


def dbctl(container, *words):
    return execute(container, "as-administrator", "dbctl", *words, "--host", container.rpc)


def fetch(container, path):
    """Empty unless the status is 200."""
    context = ssl.create_default_context(cafile=container.env["ORRERY_CERTS"] + "/ca.crt")
    try:
        with urllib.request.urlopen(f"https://{container.http}{path}", context=context, timeout=10) as response:
            return response.read().decode()
    except OSError:
        return ""


def mount(container, service, volumes):
    """Links the service's named volumes into its folder, and returns where their top directories are."""
    paths = {}
    for source, target, *_ in (volume.split(":") for volume in service["volumes"] if not volume.startswith(".")):
        (volumes / source).mkdir(parents=True, exist_ok=True)
        (volumes / source).chmod(0o777)
        link = container.folder / target[1:]
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(volumes / source)
        top = target.split("/")[1]
        paths[f"/{top}"] = container.folder / top
    return paths


def compose(run):
    text = re.sub(r"\$\{\w+:?-([^}]*)\}", r"\1", COMPOSE.read_text(encoding="utf-8")).replace("$$", "$")
    services = yaml.safe_load(text)["services"]
    named = {name: Container(run, name, {}) for name in ("secrets", "node1", "node2", "node3", "s3", "archive")}
    nodes = [named[f"node{n}"] for n in (1, 2, 3)]
    commands = {}
    for name, container in named.items():
        names = {f"{node.name}:15532": node.rpc for node in nodes}
        names |= {"0.0.0.0:6379": f"127.0.0.1:{container.port + 300}", "0.0.0.0:9000": named["s3"].http,
                  "s3:9000": named["s3"].http} | mount(container, services[name], run.folder / "volumes")
        configure(container, services[name].get("environment", {}), names)
        commands[name] = [translated(word, names) for word in services[name].get("command", [])]
    named["s3"].spawn([TOOLS / "rclone", *commands["s3"], "--copy-links"])  # its volume is a link here
    for _ in range(2):
        execute(named["secrets"], *commands["secrets"])
    for node in nodes:
        keys = [str(key.parent.name) for key in (node.folder / "secrets").resolve().rglob("*.key")]
        check(keys == [node.name], f"{node.name} can read the keys of {keys}")
        node.launch()
    password = (nodes[0].folder / "secrets/password").read_text(encoding="ascii").strip()
    for node in nodes:
        node.wait_healthy()
        published = [port.split(":")[-1] for port in services[node.name]["ports"] if port.startswith("127.0.0.1:")]
        check(published == ["15632", "6379"] and "<html" in fetch(node, "/"), f"the console of {node.name}")
        succeeds(attempt(["redis-cli", "--tls", "--cacert", node.folder / "secrets/ca.crt", "-p", node.port + 300,
                          "--user", "postgres", "SET", "key", "1"], {"REDISCLI_AUTH": password}), "OK")
    succeeds(nodes[0].psql("CREATE TABLE t AS SELECT 42", password))
    for _ in range(2):
        named["archive"].launch(*commands["archive"])
        named["archive"].wait_logged("ready to restore")
        named["archive"].process.terminate()
    shared = f"file://{(nodes[0].folder / 'var/backups/orrery').resolve()}"
    dbctl(nodes[0], "backup", "create", shared)
    for copy, location in (("from_s3", named["archive"].env["LOCATION"]), ("from_volume", shared)):
        dbctl(nodes[1], "restore", "--from", location, "--table", "t", "--as-table", copy)
        succeeds(nodes[2].psql(f"TABLE {copy}", password), "42")
    for node in nodes:
        node.stop()
    named["s3"].process.send_signal(signal.SIGTERM)
    run.say("compose: the console, the Redis port, and restores from S3 and from the shared volume")


def check_view(pod, count):
    """A ready pod has as many replicas as the others, and has heard each peer or waited until it counts as down."""
    nodes = json.loads(fetch(pod, "/api/nodes"))["nodes"]
    uptime = min(node["uptime_seconds"] for node in nodes if node["live"])
    check(all(node["live"] for node in nodes) or uptime >= LIVE_TIMEOUT_SECONDS,
          f"{pod.name} is ready before it can know which nodes are down: {nodes}")
    counts = [node["ranges"] for node in nodes if node["ready"]]
    check(counts == counts[:1] * count, f"{pod.name} is ready while the nodes have {counts} replicas: {nodes}")


def rolling_update(run):
    """Does not wait for minReadySeconds, which only adds a margin."""
    documents = yaml.safe_load_all(MANIFEST.read_text(encoding="utf-8"))
    stateful_set = next(document["spec"] for document in documents if document["kind"] == "StatefulSet")
    specification = stateful_set["template"]["spec"]
    variables = {entry["name"]: entry.get("value", "") for entry in specification["containers"][0]["env"]}
    variables["ORRERY_CPUS"] = specification["containers"][0]["resources"]["requests"]["cpu"]
    probe = specification["containers"][0]["readinessProbe"]["httpGet"]["path"]
    pods = [Container(run, f"orrery-{k}", {}) for k in range(stateful_set["replicas"])]
    execute(pods[0], "make-secrets", pods[0].folder, "secrets")
    shutil.copyfile(pods[0].folder / "password", pods[0].folder / "secrets/password")
    names = {f"{pod.name}.orrery-nodes:15532": pod.rpc for pod in pods} | {"/secrets": pods[0].folder / "secrets"}
    for pod in pods:
        configure(pod, variables, names | {"$(POD_ZONE)": "", "$(POD_HOST)": pod.name})
        pod.launch()
    run.wait_until(lambda: all(fetch(pod, probe) for pod in pods), 120, "all pods are ready")
    succeeds(pods[0].psql("CREATE TABLE t AS SELECT repeat(g::text, 50) FROM generate_series(1, 50000) g", "secret"))
    for k, pod in reversed(list(enumerate(pods))):
        pod.process.send_signal(signal.SIGTERM)
        pod.process.wait(specification["terminationGracePeriodSeconds"])
        check("ranges are repaired" not in pod.log(), f"{pod.name} was stopped while ranges needed it")
        succeeds(pods[k - 1].psql(f"INSERT INTO t VALUES (''); CREATE TABLE without_{k} ()", "secret"))
        if pod is pods[-1]:
            shutil.rmtree(pod.store)
        pod.launch()
        took = run.wait_until(lambda p=pod: fetch(p, probe), 120, f"{pod.name} is ready")
        run.say(f"{pod.name} is ready after {took:.1f} s")
        check_view(pod, len(pods))
    upgrade_check = ["bash", pod.entrypoint, "as-administrator", "dbctl", "upgrade", "check", "--host", pod.rpc]
    run.wait_until(lambda: attempt(upgrade_check, pod.env, **ACCOUNT)[0] == 0, 60, "the lost volume is no obstacle")
    for pod in pods:
        pod.stop()
    run.say("Kubernetes: a rolling update with an emptied volume keeps every majority")


def files(run):
    run.command([TOOLS / "docker-compose", "-f", COMPOSE, "--profile", "*", "config", "--quiet"])
    run.command([TOOLS / "actionlint", ROOT / ".github/workflows/release.yml"])
    run.command([TOOLS / "helm", "lint", "--strict", MANIFEST.parent / "chart"])
    generated = run.command([TOOLS / "helm", "template", "orrery", MANIFEST.parent / "chart"])
    check(list(yaml.safe_load_all(generated)) == list(yaml.safe_load_all(MANIFEST.read_text(encoding="utf-8"))),
          "run: helm template orrery kubernetes/chart >kubernetes/orrery.yaml")


def other_system(run):
    """With a stand-in for the engine that prints its arguments."""
    (run.folder / "bin/docker").symlink_to(shutil.which("echo"))
    variables = {"DEV_OS_RELEASE": "/dev/null", "ORRERY_BIN": "", "DEV_NATIVE": "",
                 "PATH": f"{run.folder}/bin:{os.environ['PATH']}"}
    said = succeeds(attempt([ROOT / "dev", "build", "dbctl"], variables), "not Debian 12")
    check(re.search(r"exec .* orrery-dev-\d+ ./dev build dbctl", said), said)


def test(run):
    copy_programs(run)
    other_system(run)
    rolling_update(run)
    if not TOOLS.exists():
        run.say("skipped: the compose file and the linters need tools that ./dev test installs with micromamba")
        return
    files(run)
    compose(run)


main(test, "deployments", 300)
