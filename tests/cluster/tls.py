#!/usr/bin/python3
"""TLS on every wire: a running cluster turns to it node by node; strangers, foreign authorities and old certificates
are refused, and the log says why; certificates are renewed while pgbench runs."""

import contextlib
import json
import os
import signal
import socket
import ssl
import subprocess
import urllib.error
import urllib.request

from harness import pgbench, servers
from harness.run import Failure, check, main

NODES = (1, 2, 3)
# What no certificate of `dbctl cert` can be: one that has ended. OpenSSL's own authority takes any dates.
EXPIRED = """
dir={0}; set -e; cd "$dir"; touch index.txt; echo 01 > serial
openssl req -new -key node.key -subj /CN=late -out late.csr
printf '[ca]\\ndefault_ca=c\\n[c]\\ndatabase=index.txt\\nserial=serial\\nnew_certs_dir=.\\n' > ca.cnf
printf 'default_md=sha256\\npolicy=p\\n' >> ca.cnf
printf '[p]\\ncommonName=supplied\\n[x]\\nsubjectAltName=URI:orrery:node,DNS:localhost\\n' >> ca.cnf
openssl ca -batch -config ca.cnf -extensions x -cert "{1}/ca.crt" -keyfile "{1}/ca.key" -in late.csr -out node.crt \\
  -startdate 20200101000000Z -enddate 20200102000000Z -notext
"""


class Certificates:
    """Folders below `folder`: `ca` with the authority, one a node, `admin`."""

    def __init__(self, run, name):
        self.run, self.folder = run, run.folder / name
        self.make("create-ca", "--certs", self.path("ca"))
        for node in NODES:
            self.renew(node)
        self.make("create-client", "postgres", "--certs", self.path("ca"), "--out", self.path("admin"))

    def path(self, name):
        return self.folder / str(name)

    def make(self, *words):
        return self.run.command([self.run.bin / "dbctl", "cert", *words])

    def renew(self, node, *words):
        folders = ("--certs", self.path("ca"), "--out", self.path(node))
        self.make("create-node", "localhost", "127.0.0.1", *folders, "--force", *words)


def get(cluster, number, path, authority=None):
    """(status, body) by HTTPS, or, without an authority, by whatever the node speaks; 0: refused."""
    host = cluster.nodes[number].http.split("//")[1]
    context = ssl.create_default_context(cafile=authority) if authority else ssl._create_unverified_context()
    error = None
    for scheme in ("https",) if authority else ("https", "http"):
        try:
            with urllib.request.urlopen(f"{scheme}://{host}{path}", timeout=5, context=context) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refused:
            return refused.code, refused.read().decode()
        except OSError as failure:
            error = failure
    return 0, str(error)


def dbctl(run, cluster, number, certificates, *words):
    """(exit status, all that it says)."""
    command = [run.bin / "dbctl", *words, "--host", cluster.rpc_address(number), "--timeout", "10"]
    if certificates:
        command += ["--certs", certificates]
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, done.stdout + done.stderr


def turn_to_tls(run, cluster, certificates):
    """Whatever node is down, the others answer, and see what was written through any."""
    with cluster.session(1) as session:
        session.query("CREATE TABLE turned (step int PRIMARY KEY)")
    steps = 0
    for more in (("--plaintext-too",), ()):
        for number in NODES:
            cluster.signal(number, signal.SIGTERM)
            run.wait_until(lambda n=number: not cluster.alive(n), 60, f"node {number} stops")
            other = number % len(NODES) + 1
            steps += 1
            with cluster.session(other, 30) as session:
                session.query(f"INSERT INTO turned VALUES ({steps})")
            cluster.start(number, "--certs", str(certificates.path(number)), *more)
            run.wait_until(lambda n=number: get(cluster, n, "/readyz")[0] == 200, 60, f"node {number} is ready again")
            with cluster.session(number, 30) as session:
                seen = int(session.value("SELECT count(*) FROM turned"))
            check(seen == steps, f"node {number} sees {seen} of {steps} rows")
            told = '"plaintext"' in get(cluster, number, "/readyz")[1]
            check(told == bool(more), f"node {number}, started with {more}: whether it tells of plaintext is {told}")
    run.say("the cluster has turned to TLS, node by node")


def refuses(run, cluster, certificates):
    foreign = Certificates(run, "foreign")
    late = certificates.path("late")
    certificates.make("create-node", "localhost", "--certs", certificates.path("ca"), "--out", late)
    run.command(["bash", "-c", EXPIRED.format(late, certificates.path("ca"))])
    certificates.make("create-client", "ann", "--certs", certificates.path("ca"), "--out", certificates.path("ann"))
    for name in ("key", "crt"):  # what a user might try: his own certificate under the administrator's name
        os.rename(certificates.path("ann") / f"client.ann.{name}", certificates.path("ann") / f"client.postgres.{name}")
    for folder, why in ((None, "does not speak TLS"), (foreign.path(1), "not trust"), (late, "certificate has expired"),
                        (certificates.path("ann"), "neither a node's nor an administrator's")):
        before = len(cluster.log(1))
        status, said = dbctl(run, cluster, 1, folder, "node", "status")
        check(status == 1, f"dbctl with {folder} got an answer: {said}")
        run.wait_until(lambda b=before, w=why: w in cluster.log(1)[b:], 5, f"the log of node 1 says {why!r}")
    for folder in (certificates.path("admin"), certificates.path(2)):
        status, said = dbctl(run, cluster, 1, folder, "node", "status")
        check(status == 0 and said.count(" ready ") == len(NODES), f"dbctl with {folder}: {said}")
    check(get(cluster, 1, "/healthz", certificates.path("ca") / "ca.crt")[0] == 200, "HTTPS with the right authority")
    check(get(cluster, 1, "/healthz", foreign.path("ca") / "ca.crt")[0] == 0, "HTTPS with a foreign authority")
    host = cluster.nodes[1].http.split("//")[1]
    try:
        urllib.request.urlopen(f"http://{host}/healthz", timeout=5)
        raise Failure("HTTP without TLS gets an answer")
    except urllib.error.HTTPError as refused:
        check(refused.code == 400 and "HTTPS" in refused.read().decode(), f"HTTP without TLS: {refused}")
    run.say("strangers are refused on the rpc and the HTTP port, and the log says why")


def psql(run, cluster, number, host, **environment):
    """(exit status, all that it says)."""
    command = [f"{pgbench.BIN}/psql", "-X", "-h", host, "-p", str(cluster.nodes[number].port), "-U", "postgres",
               "-c", r"\conninfo", "postgres"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False,
                          env={**os.environ, "PGCONNECT_TIMEOUT": "10", **{k: str(v) for k, v in environment.items()}})
    del run
    return done.returncode, done.stdout + done.stderr


def psql_value(run, cluster, statement, **environment):
    words = [f"{pgbench.BIN}/psql", "-X", "-At", "-h", "localhost", "-p", cluster.nodes[1].port, "-U", "postgres"]
    return run.command([*words, "-c", statement, "postgres"], env={k: str(v) for k, v in environment.items()}).strip()


def direct_tls(cluster, certificates):
    for protocols, is_served in (["postgresql"], True), ([], False), (["http/1.1"], False):
        context = ssl.create_default_context(cafile=certificates.path("ca") / "ca.crt")
        context.set_alpn_protocols(protocols)
        with socket.create_connection(("127.0.0.1", cluster.nodes[1].port), 60) as raw:
            try:
                found = context.wrap_socket(raw, server_hostname="localhost").selected_alpn_protocol()
            except ssl.SSLError as error:
                found = str(error)
        wanted = "postgresql" if is_served else "no application protocol"
        check(wanted in str(found), f"direct TLS with the protocols {protocols}: {found}")


def hello_in_several_records(cluster, certificates):
    node = cluster.nodes[1]
    for port, protocol in (node.port, "postgresql"), (node.port + 100, "h2"):
        for size in 2, 200:
            context = ssl.create_default_context(cafile=certificates.path("ca") / "ca.crt")
            context.set_alpn_protocols([protocol])
            received, written = ssl.MemoryBIO(), ssl.MemoryBIO()
            client = context.wrap_bio(received, written, server_hostname="localhost")
            with contextlib.suppress(ssl.SSLWantReadError):
                client.do_handshake()
            hello = written.read()
            with socket.create_connection(("127.0.0.1", port), 60) as raw:
                for part in hello[5:5 + size], hello[5 + size:]:
                    raw.sendall(hello[:3] + len(part).to_bytes(2, "big") + part)
                while client.version() is None:
                    data = raw.recv(1 << 16)
                    check(data, f"{protocol}: the connection ended after a first record of {size} bytes")
                    received.write(data)
                    with contextlib.suppress(ssl.SSLWantReadError):
                        client.do_handshake()
                    raw.sendall(written.read())
            check(client.selected_alpn_protocol() == protocol, f"{protocol} is not served after {size} bytes")


def serves_clients(run, cluster, certificates):
    authority, admin = certificates.path("ca") / "ca.crt", certificates.path("admin")
    foreign = run.folder / "foreign"
    mine = {"PGSSLCERT": admin / "client.postgres.crt", "PGSSLKEY": admin / "client.postgres.key"}
    full = {"PGSSLMODE": "verify-full", "PGSSLROOTCERT": authority}
    for environment in (full, {**full, **mine}):
        status, said = psql(run, cluster, 1, "localhost", **environment)
        check(status == 0 and "TLSv1.3" in said, f"verify-full: {said}")
    shown = psql_value(run, cluster, "SELECT ssl, version, bits, client_dn, client_serial > 0, issuer_dn <> '' FROM "
                       "pg_stat_ssl WHERE pid = pg_backend_pid()", **full, **mine)
    check(shown == "t|TLSv1.3|256|/CN=postgres|t|t", f"pg_stat_ssl: {shown}")
    check(psql_value(run, cluster, "SHOW ssl", **full, **mine) == "on", "SHOW ssl on a node with certificates")
    for host, environment, why in (
            ("elsewhere.example", {**full, "PGHOSTADDR": "127.0.0.1"}, 'does not match host name "elsewhere.example"'),
            ("localhost", {**full, "PGSSLROOTCERT": foreign / "ca" / "ca.crt"}, "certificate verify failed"),
            ("localhost", {**full, "PGSSLCERT": foreign / "admin" / "client.postgres.crt",
                           "PGSSLKEY": foreign / "admin" / "client.postgres.key"}, "")):
        status, said = psql(run, cluster, 1, host, **environment)
        check(status != 0 and why in said, f"{host} with {environment}: {said}")
    run.say("clients are served up to verify-full, and refused where they should be")


def renews(run, cluster, certificates):
    """While pgbench runs, and connects anew for each transaction of one of its runs."""
    os.environ.update(PGSSLMODE="verify-full", PGSSLROOTCERT=str(certificates.path("ca") / "ca.crt"))
    port = cluster.nodes[1].port
    run.command(pgbench.words(port, "-i", "-s", 1, "-q", host="localhost"), 120)
    benches = [subprocess.Popen(pgbench.words(port, "-n", "-T", 15, "-c", 4, *more, host="localhost"), text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
               for more in (("-R", 30), ("-R", 10, "-C", "-S"))]

    def count(number):
        return cluster.log(number).count("the certificates were read anew")

    for _ in range(3):
        before = {number: count(number) for number in NODES}
        for number in NODES:
            certificates.renew(number, "--days", "90")
        run.wait_until(lambda b=before: all(count(n) > b[n] for n in NODES), 15, "all nodes read the new ones")
    # A set that is of no use is told, and changes nothing.
    key = certificates.path(1) / "node.key"
    good = key.read_bytes()
    key.write_bytes((certificates.path(2) / "node.key").read_bytes())
    expected = "does not belong to the certificate"
    run.wait_until(lambda: expected in get(cluster, 1, "/readyz")[1], 15, "the node tells of a key that does not fit")
    key.write_bytes(good)
    run.wait_until(lambda: expected not in get(cluster, 1, "/readyz")[1], 15, "the node goes on with the right key")
    for number in NODES:
        check(cluster.alive(number), f"node {number} has ended")
    for bench in benches:
        report = pgbench.finish(bench, 60)
        check(report.clean, f"pgbench did not notice nothing:\n{report.text}{report.errors}")
    run.say("certificates were renewed under load: no transaction failed")


def joins_by_token(run, cluster, certificates):
    """A fourth machine, with nothing but the token; then others with tokens that are of no use."""
    folder = certificates.path(1)
    (folder / "ca.key").write_bytes((certificates.path("ca") / "ca.key").read_bytes())
    token = run.command([run.bin / "dbctl", "token", "create", "--certs", folder]).strip()
    base = run.free_port_block()
    status, said = dbctl(run, cluster, 1, certificates.path("admin"), "cluster", "status", "--format", "json")
    check(status == 0, said)
    command = [run.bin / "dbserver", "start", "--join", cluster.rpc_address(1),
               "--cluster", json.loads(said)["cluster"], "--certs", run.folder / "fourth", "--token"]
    for name, step in (("sql", 0), ("rpc", 100), ("http", 200)):
        command[2:2] = [f"--{name}-addr", f"127.0.0.1:{base + step}"]
    command[2:2] = ["--store", run.folder / "fourth-store"]
    with open(run.folder / "fourth.log", "wb") as log:
        node = subprocess.Popen([*map(str, command), token], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def count():
        return dbctl(run, cluster, 1, certificates.path("admin"), "node", "status")[1].count(" ready ")
    try:
        run.wait_until(lambda: count() == len(NODES) + 1, 60, "the fourth node is part of the cluster")
    finally:
        node.send_signal(signal.SIGTERM)
        node.wait(60)
    command[command.index("--certs") + 1] = run.folder / "fifth"
    name, secret, authority = token.split(".")
    foreign = f"{name}.{secret}.{'0' * len(authority)}"
    for bad, why in ((token, "has been used"), (foreign, "different certificate authority"), ("x", "invalid token")):
        done = subprocess.run([*map(str, command), bad], capture_output=True, text=True, timeout=60, check=False)
        check(done.returncode == 1 and why in done.stderr, f"a token that is of no use: {done.stdout}{done.stderr}")
    check("has been used" in cluster.log(1), "the log tells of the used token")
    run.say("a machine joined by a token, which was good once")


def test(run):
    cluster = servers.Cluster(run, len(NODES))
    cluster.up()
    certificates = Certificates(run, "certificates")
    turn_to_tls(run, cluster, certificates)
    refuses(run, cluster, certificates)
    serves_clients(run, cluster, certificates)
    direct_tls(cluster, certificates)
    hello_in_several_records(cluster, certificates)
    renews(run, cluster, certificates)
    joins_by_token(run, cluster, certificates)


if __name__ == "__main__":
    main(test, "tls", 240)
