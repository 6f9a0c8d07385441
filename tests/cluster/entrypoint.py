#!/usr/bin/python3
"""docker/entrypoint.sh outside of a container, under an unprivileged account: the variables of the `postgres` image,
init scripts that fail, and which volumes get --require-login."""

import json
import os
import pwd
import re
import shutil
import socket
import ssl

from harness.lone_node import READY, LoneNode, attempt, fails, succeeds
from harness.run import ROOT, Run, check, main

NOBODY = pwd.getpwnam("nobody")
ACCOUNT = {"user": NOBODY.pw_uid, "group": NOBODY.pw_gid, "extra_groups": []} if os.geteuid() == 0 else {}
OUTSIDE = "192.0.2.1"  # in the network of the test
FIRST_NETWORK = os.readlink("/proc/self/ns/net")
SNAPSHOT = ["UPDATE pg_database SET datistemplate = FALSE WHERE datname = 'saved'", "DROP DATABASE IF EXISTS saved",
            "CREATE DATABASE saved WITH TEMPLATE shop OWNER postgres", "ALTER DATABASE saved WITH is_template = TRUE",
            "UPDATE pg_database SET datallowconn = 't' WHERE datname = 'saved'",
            "DROP DATABASE shop WITH (FORCE)", "CREATE DATABASE shop WITH TEMPLATE saved OWNER postgres"]


class Container(LoneNode):
    def __init__(self, run, name, scripts, **variables):
        super().__init__(run, name)
        folder = self.folder / "initdb.d"
        folder.mkdir()
        for file, text in scripts.items():
            (folder / file).write_text(text, encoding="utf-8")
        self.entrypoint = self.folder / "entrypoint.sh"
        text = (ROOT / "docker" / "entrypoint.sh").read_text(encoding="utf-8")
        # The test's folder can begin with /dev/shm/orrery, so that path is replaced first.
        for path, own in (("/dev/shm/orrery", ""), ("/var/lib/orrery", ""), ("/var/lib/postgresql", "postgresql"),
                          ("/sys/fs/cgroup", "")):
            text = text.replace(f"={path}", f"={self.folder / own}")
        text = text.replace("/root/.aws", f"{self.folder}/root/.aws")
        text = text.replace("orrery:orrery", "$UID").replace("chgrp orrery", "chown $UID")
        self.entrypoint.write_text(text.replace("=/docker-entrypoint-initdb.d", f"={folder}"), encoding="utf-8")
        self.env = {"PATH": f"{run.folder / 'bin'}:{os.environ['PATH']}", "HOME": str(self.folder),
                    "ORRERY_STORE": str(self.store), "ORRERY_SQL_ADDR": f"127.0.0.1:{self.port}",
                    "ORRERY_RPC_ADDR": self.rpc, "ORRERY_HTTP_ADDR": self.http, "POSTGRES_PASSWORD": "secret",
                    **variables}
        if ACCOUNT:
            os.chown(self.folder, NOBODY.pw_uid, NOBODY.pw_gid)

    def launch(self, *command):
        # The harness finds the processes of a run by its folder in their arguments.
        command = command or ("dbserver", "start", "--audit-log", self.folder / "audit")
        self.spawn(["bash", self.entrypoint, *command], self.env, cwd=self.folder, **ACCOUNT)

    def is_healthy(self):
        return attempt(["bash", self.entrypoint, "is-healthy"], self.env)[0] == 0

    def wait_healthy(self):
        self.wait_logged(READY)
        self.run.wait_until(lambda: self.process.poll() is not None or self.is_healthy(), 120, "healthy", 0.2)
        check(self.process.poll() is None, f"{self.name} has ended")

    def up(self, *command):
        self.launch(*command)
        self.wait_healthy()

    def ends_with_error(self, expected):
        self.launch()
        self.run.wait_until(lambda: self.process.poll() is not None or self.is_healthy(), 120, "an outcome", 0.2)
        check(self.process.poll() is not None, f"{self.name} is healthy")
        fails((self.process.returncode, self.log()), expected)


def failing_scripts(run):
    for name, text in (("1.sql", "CREATE TABLE a (x int); SELECT 1/0; CREATE TABLE b (x int);"),
                       ("1.sh", "psql -c 'CREATE TABLE a (x int)'\nfalse\npsql -c 'CREATE TABLE b (x int)'\n")):
        container = Container(run, f"fails{name}", {name: text, "2.sql": "CREATE TABLE c (x int);"})
        container.ends_with_error(f"while running {container.folder}/initdb.d/{name}")
        container.ends_with_error("the database is incomplete")
    (container.folder / "preparing").unlink()
    container.up()
    tables = succeeds(container.psql("SELECT tablename FROM pg_tables WHERE schemaname = 'public'", "secret"))
    check(tables == "a", f"the scripts went on after the failure: {tables}")
    container.stop()
    run.say("a failing init script ends the container, at the next start too")


def user_and_database(run):
    scripts = {"1.sql": "CREATE TABLE made AS SELECT current_user::text AS name;",
               "2.sh": 'psql -U "$POSTGRES_USER" -d "$POSTGRES_DB" -c "INSERT INTO made VALUES (\'sh$UNSET\')"\n'}
    for user, database, variables in (("shop", "shop", {"POSTGRES_USER": "shop"}),
                                      ("postgres", 'my "Shop"', {"POSTGRES_DB": 'my "Shop"'})):
        container = Container(run, user, scripts, **variables)
        for _ in range(2):
            container.up()
            rows = succeeds(container.psql("SELECT name FROM made", "secret", user, database))
            check(sorted(rows.split()) == sorted([user, "sh"]), f"{variables}: {rows}")
            fails(container.psql("SELECT 1", "wrong"), "password authentication failed")
            container.stop()
    run.say("POSTGRES_USER and POSTGRES_DB are created, the scripts run there once, and a login is required")


def postgres_conventions(run: Run) -> None:
    password = "se:c\\ret"
    scripts = {"1.sql": "CREATE TABLE t (x text);", "2.sql": "INSERT INTO t VALUES ('Z'), ('ä');"}
    container = Container(run, "usual", scripts, POSTGRES_DB="shop", POSTGRES_PASSWORD=password,
                          POSTGRES_INITDB_ARGS="--data-checksums -E UTF8 --locale='de_DE.UTF-8'")
    run.command(["sh", "-c", "xz 1.sql && zstd -q --rm 2.sql"], cwd=container.folder / "initdb.d")
    container.env["PGDATA"] = str(container.folder / "postgresql" / "data")
    container.up()
    check(not container.store.exists(), "PGDATA is ignored")
    dockerfile = (ROOT / "docker" / "Dockerfile").read_text(encoding="utf-8")
    inside = dict(re.findall(r"\b(PG\w+)=(\S+)", dockerfile.replace("/dev/shm/orrery", str(container.folder))))
    check("PGHOST" in inside, "clients would look for a Unix socket")
    inside["PGPORT"] = str(container.port)
    succeeds(attempt(["pg_isready"], inside))
    succeeds(attempt(["psql", "-XwAt", "-h", "localhost", "-c", "SELECT max(x) FROM t", "shop"], inside), "Z")
    container.stop()
    # The data is now where a volume of the `postgres` image would be.
    del container.env["PGDATA"], container.env["POSTGRES_PASSWORD"]
    container.up()
    succeeds(container.psql("SELECT count(*) FROM t", password, database="shop"), "2")
    fails(container.psql("SELECT 1", "wrong"), "password authentication failed")
    container.stop()
    run.say("compressed scripts, a locale, PGDATA, clients inside the container, a restart without the password")


def stands_in(run: Run) -> None:
    """The steps of Testcontainers, and what users do with `docker exec`."""
    ready = "database system is ready to accept connections"
    script = 'for host in 127.0.0.1 127.0.0.3; do if pg_isready -h $host; then false; fi; done; test -w "$PGDATA"'
    container = Container(run, "standin", {"1.sh": script}, POSTGRES_DB="shop", TZ="Europe/Berlin")
    container.env["ORRERY_SQL_ADDR"] = f"0.0.0.0:{container.port}"
    (container.folder / "pids.max").write_text("60", encoding="ascii")
    container.launch("postgres", "-c", "fsync=off", "--search-path=a,public", "-clock_timeout=7s")
    run.wait_until(lambda: container.log().count(ready) == 2, 120, "the line is logged twice")
    succeeds(attempt(["pg_isready", "-h", "127.0.0.3", "-p", container.port]))
    shown = "SHOW TimeZone; SHOW search_path; SHOW lock_timeout"
    succeeds(container.psql(shown, "secret"), "Europe/Berlin\na, public\n7s\n")
    for text in ("fsync has no effect", "--pids-limit allows only 60"):
        check(text in container.log(), f"the log lacks: {text}")
    for statement in SNAPSHOT * 2:
        succeeds(container.psql(statement, "secret"))
    succeeds(attempt(["bash", container.entrypoint, "as-administrator", "dbctl", "sql", "SELECT 6 * 7", "--host",
                      container.rpc], container.env), "42")
    container.stop()
    container.up("-c", "default_transaction_read_only=on", "-c", "lock_timeout=3s")
    succeeds(container.psql("SHOW transaction_read_only; SHOW lock_timeout", "secret"), "on\n3s")
    container.stop()
    container.up("--max_connections=200")
    succeeds(container.psql(shown, "secret"), 'Europe/Berlin\n"$user", public\n0\n')
    succeeds(container.psql("SHOW transaction_read_only; SHOW max_connections", "secret"), "off\n200")
    container.stop()
    run.say("the command line and the log lines of the postgres image")


def streams(run: Run) -> None:
    """Some frameworks wait for the line on each stream. The port comes from the command."""
    container = Container(run, "streams", {}, ORRERY_SQL_ADDR="127.0.0.1:1")
    container.spawn(["sh", "-c", 'exec bash "$@" >stdout', "sh", container.entrypoint, "--store", container.store,
                     "--sql-addr", f"127.0.0.1:{container.port}"], container.env, cwd=container.folder, **ACCOUNT)
    container.wait_logged("ready to accept connections")
    succeeds(container.psql("SELECT 1", "secret"))
    succeeds(attempt(["grep", "-c", "ready to accept connections", container.folder / "stdout"]), "1")
    container.stop()


def refuses_strangers(container: Container) -> None:
    """HTTP and Redis from outside: only the password over TLS is accepted."""
    context = ssl.create_default_context(cafile=container.folder / "certs/ca.crt")

    def reply(offset: int, request: str, uses_tls: bool) -> bytes:
        raw = socket.create_connection((OUTSIDE, container.port + offset), 60)
        with context.wrap_socket(raw, server_hostname="localhost") if uses_tls else raw as connection:
            connection.sendall(request.encode())
            return connection.recv(4096)

    for uses_tls in False, True:
        check(reply(300, "GET k\r\n", uses_tls).startswith(b"-"), "Redis clients need no password")
        for password in "", "secret":
            body = json.dumps({"user": "postgres", "password": password, "database": "postgres"})
            login = (f"POST /api/console/login HTTP/1.1\r\nHost: {OUTSIDE}\r\nContent-Type: application/json\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n{body}")
            for offset, request, success in (200, login, b"HTTP/1.1 200"), (300, f'AUTH "{password}"\r\n', b"+OK"):
                got = reply(offset, request, uses_tls)
                check(got.startswith(success) == (uses_tls and bool(password)), f"TLS {uses_tls}, {request}: {got!r}")


def outside_clients(run: Run) -> None:
    if os.geteuid() != 0 or os.readlink("/proc/self/ns/net") == FIRST_NETWORK:
        run.say("skipped: an address other than loopback needs a network of the test's own")
        return
    run.command(["ip", "address", "add", f"{OUTSIDE}/32", "dev", "lo"])
    container = Container(run, "outside", {})
    for name, offset in ("SQL", 0), ("HTTP", 200), ("RESP", 300):
        container.env[f"ORRERY_{name}_ADDR"] = f"0.0.0.0:{container.port + offset}"
    container.up()
    refuses_strangers(container)
    plain = ["psql", "-Xw", f"postgresql://postgres@{OUTSIDE}:{container.port}/?sslmode=disable", "-c", "SELECT"]
    succeeds(attempt(plain, {"PGPASSWORD": "secret"}))
    fails(attempt(plain, {"PGPASSWORD": ""}), "no password supplied")
    fails(attempt(plain, {"PGPASSWORD": "wrong"}), "password authentication failed")
    check(container.dbctl("node", "status")[0] != 0, "the node-to-node port needs no TLS")
    container.stop()
    for requires_login in "false", "true":  # then as in a volume of an earlier release
        container.env["ORRERY_REQUIRE_LOGIN"] = requires_login
        container.up()
        fails(attempt(plain, {"PGPASSWORD": "secret"}), "no encryption")
        container.stop()
        (container.folder / "optional-tls").unlink(missing_ok=True)
    run.say("outside clients of a new volume need a password, but no TLS")


def refusals(run: Run) -> None:
    Container(run, "open", {}, POSTGRES_PASSWORD="").ends_with_error("no password is given")
    Container(run, "latin", {}, POSTGRES_INITDB_ARGS="-ELATIN1").ends_with_error("must be UTF8")
    Container(run, "german", {}, POSTGRES_INITDB_ARGS="--locale de_DE").ends_with_error("Set POSTGRES_DB")
    foreign = Container(run, "foreign", {})
    (foreign.folder / "PG_VERSION").touch()
    foreign.ends_with_error("contains a PostgreSQL data directory")


def home_directory(run: Run) -> None:
    """The branch for root, with stand-ins for the programs that need privileges."""
    container = Container(run, "home", {}, HOME="/root")
    stand_ins = 'id() { echo 0; }; find() { :; }; exec() { echo "home: $HOME"; exit; }; . "$0" dbserver start'
    succeeds(attempt(["bash", "-c", stand_ins, container.entrypoint], container.env), f"home: {container.folder}\n")


def without_logins(run):
    upgraded = Container(run, "upgraded", {"1.sql": "SELECT 1/0;"})
    upgraded.spawn([run.folder / "bin" / "dbserver", "start", "--store", upgraded.store],
                   {**upgraded.env, "ORRERY_PASSWORD": "secret"}, **ACCOUNT)
    upgraded.wait_logged(READY)
    upgraded.stop()
    upgraded.env["PGDATA"] = str(upgraded.folder / "unused")  # an existing store takes precedence
    trusting = Container(run, "trusting", {}, POSTGRES_HOST_AUTH_METHOD="trust", POSTGRES_PASSWORD="",
                         POSTGRES_USER="ann")
    for container in (upgraded, trusting):
        container.up()
        succeeds(container.psql("SELECT 1", "wrong"))
        container.stop()
    run.say("a volume of an earlier release, and POSTGRES_HOST_AUTH_METHOD=trust, need no login")


def lost_volume(run):
    """The scripts would fail if they ran twice."""
    nodes = [Container(run, f"node{k}", {"1.sql": "CREATE TABLE made (x int);"}, POSTGRES_DB="shop") for k in range(3)]
    secrets = nodes[0].folder
    for words in (["create-ca"], ["create-node", "127.0.0.1"]):
        run.command([run.folder / "bin" / "dbctl", "cert", *words, "--certs", secrets / "certs"], **ACCOUNT)
    for k, node in enumerate(nodes):
        # The entrypoint recognizes the first node by its host name.
        node.env |= {"ORRERY_JOIN": ",".join(n.rpc for n in nodes), "ORRERY_CERTS": str(secrets / "certs"),
                     "ORRERY_ADVERTISE_ADDR": "localhost" if k else "127.0.0.1"}
        node.launch()
    for node in nodes:
        node.wait_healthy()
    succeeds(nodes[1].psql("INSERT INTO made VALUES (7)", "secret", database="shop"))
    fails(nodes[1].psql("SELECT 1", "wrong"), "password authentication failed")
    succeeds(nodes[1].dbctl("range", "list", "--certs", secrets / "certs", password="secret"))
    nodes[0].stop()
    shutil.rmtree(nodes[0].store)
    nodes[0].up()
    succeeds(nodes[0].psql("SELECT x FROM made", "secret", database="shop"), "7")
    run.say("in a cluster the scripts run once, even if the first node loses its volume")


def copy_programs(run):
    (run.folder / "bin").mkdir()
    for program in ("dbserver", "dbctl"):  # the account may have no access to the build
        shutil.copy(run.bin / program, run.folder / "bin")


def test(run):
    copy_programs(run)
    stands_in(run)
    streams(run)
    outside_clients(run)
    failing_scripts(run)
    user_and_database(run)
    postgres_conventions(run)
    refusals(run)
    home_directory(run)
    without_logins(run)
    lost_volume(run)
    check(" ca-certificates " in (ROOT / "docker" / "Dockerfile").read_text(encoding="utf-8"), "the image's packages")


if __name__ == "__main__":
    main(test, "entrypoint", 300)
