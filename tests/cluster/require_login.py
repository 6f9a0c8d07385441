#!/usr/bin/python3
"""--require-login: every port asks for a login. Without the option the released rules apply, with a warning. HTTP
shows no keys or values of rows without a login in either case."""

import json
import ssl
import urllib.error
import urllib.request

from harness import api, resp
from harness.lone_node import LoneNode, fails, succeeds
from harness.run import check, main

PASSWORD = {"ORRERY_PASSWORD": "secret"}
KEY = "ann@example.org"
WARNING = "start it with --require-login"


def get(node, path, login=None, authority=None):
    """(status, body)."""
    request = urllib.request.Request(f"{'https' if authority else 'http'}://{node.http}{path}",
                                     headers=dict([api.basic(*login)] if login else []))
    try:
        with urllib.request.urlopen(request, timeout=60, context=ssl.create_default_context(cafile=authority)) as got:
            return got.status, got.read().decode()
    except urllib.error.HTTPError as refused:
        return refused.code, refused.read().decode()


def fill(node):
    """A table with ranges that start at keys of rows."""
    succeeds(node.psql(f"CREATE TABLE t (mail text PRIMARY KEY); INSERT INTO t VALUES ('{KEY}');"
                       "CREATE USER app PASSWORD 'other' IN ROLE pg_monitor"))
    prefix = succeeds(node.psql(r"SELECT '\x08\x02' || regexp_replace(to_hex(relfilenode::int), '..', '\\x\&', 'g') "
                                "FROM pg_class WHERE relname = 't'"))
    succeeds(node.dbctl("range", "split", *(rf"{prefix}\x01\x01\x10{key}\x00\x01" for key in (KEY, "bob@example.org"))))


def hides_keys(node):
    status, body = get(node, "/api/ranges")
    check(status == 200 and "example.org" not in body, f"/api/ranges without a login: {status} {body}")
    ranges = sorted((r["start"], r["end"]) for r in json.loads(body)["nodes"][0]["range_list"] if "hidden" in str(r))
    check(len(ranges) == 3 and all(a[1] == b[0] for a, b in zip(ranges, ranges[1:])), f"boundaries: {ranges}")


def hides_values(run, node):
    """The error of a rehearsal quotes what a query has answered."""
    place = f"file://{run.folder}/rehearsed"
    succeeds(node.dbctl("backup", "create", place))
    succeeds(node.psql(f"SELECT orrery.schedule_rehearsal('r', '{place}', every => '1 day', "
                       """checks => '{"SELECT mail FROM t": "none"}')"""))
    run.wait_until(lambda: '"rehearsal"' in get(node, "/readyz")[1], 120, "the rehearsal fails")
    succeeds(node.dbctl("node", "status"), KEY)
    for path in ("/readyz", "/api/nodes", "/api/ranges", "/metrics"):
        check(KEY not in get(node, path)[1], f"{path} shows a value of a row")
    succeeds(node.psql("SELECT orrery.drop_rehearsal('r')"))


def released_rules(run, node):
    node.start(env=PASSWORD)
    succeeds(node.psql("SELECT 1", "wrong"))
    fill(node)
    hides_keys(node)
    check(WARNING in node.log(), "a node with a password does not name the option")
    succeeds(node.dbctl("range", "list"), KEY)
    hides_values(run, node)
    node.stop()
    run.say("without the option: the released rules, a warning, no data of rows by HTTP")


def clients(node):
    for password in ("", "wrong"):
        fails(node.psql("SELECT 1", password), "password")
        fails(node.dbctl("sql", "SELECT 1", password=password), "password")
    succeeds(node.dbctl("sql", "SELECT mail FROM t", password="secret"), KEY)
    methods = succeeds(node.psql("SELECT DISTINCT auth_method FROM pg_hba_file_rules", "secret"))
    check(methods == "scram-sha-256", f"pg_hba_file_rules: {methods}")
    with resp.Client(node.port + 300) as redis:
        answers = [redis("GET k"), redis("AUTH secret"), redis("GET k")]
    check(answers[0].startswith("NOAUTH") and answers[1:] == ["OK", None], f"Redis: {answers}")


def status_pages(run, node):
    hides_keys(node)
    check(KEY in get(node, "/api/ranges", ("postgres", "secret"))[1], "a superuser sees no keys")
    for login, expected in ((("postgres", "wrong"), 401), (("app", "other"), 403)):
        check(get(node, "/api/ranges", login)[0] == expected, f"/api/ranges for {login}")
    admin = api.messages(run, "admin_pb2_grpc").AdminStub(api.channel(node.rpc))
    request = api.messages(run, "admin_pb2").ListRangesRequest()
    for login, sees in ((("postgres", "secret"), True), (("app", "other"), False)):
        starts = b"".join(r.start for r in admin.ListRanges(request, metadata=[api.basic(*login)]))
        check((KEY.encode() in starts) == sees, f"ListRanges for {login}: {starts}")


def administration(run, node):
    place = f"file://{run.folder}/backup"
    for words in (("backup", "create", place), ("backup", "list", place), ("restore", "--from", place),
                  ("archive", "status"), ("range", "list"), ("range", "split", r"\x08\x02\x7f\x00"), ("events",),
                  ("node", "decommission", "9")):
        fails(node.dbctl(*words), "no password was given")
        fails(node.dbctl(*words, "--user", "app", password="other"), "must be superuser")
    check(not (run.folder / "backup").exists(), "a refused backup has written files")
    succeeds(node.dbctl("node", "status"), " ready ")
    succeeds(node.dbctl("range", "list", password="secret"), KEY)
    succeeds(node.dbctl("events", password="secret"))
    succeeds(node.dbctl("backup", "create", place, password="secret"))
    # The restore replaces the password with which it was started.
    other = LoneNode(run, "restored")
    other.start("--require-login", env={"ORRERY_PASSWORD": "temporary"})
    succeeds(other.dbctl("restore", "--from", place, password="temporary"))
    succeeds(other.psql("SELECT mail FROM t", "secret"), KEY)
    other.stop()


def with_the_option(run, node):
    node.start("--require-login", "--resp-addr", f"127.0.0.1:{node.port + 300}")
    check(WARNING not in node.log() and "can act as a node" in node.log(), "the warnings at the start")
    clients(node)
    status_pages(run, node)
    administration(run, node)
    succeeds(node.psql("SELECT set_authentication_rules('hostssl all all all scram-sha-256')", "secret"))
    node.stop()
    run.say("with the option: SQL, Redis, gRPC, dbctl and HTTP ask for a login")


def certificates(run, node):
    folders = {name: run.folder / name for name in ("ca", "certs", "app", "postgres")}
    cert = [run.bin / "dbctl", "cert"]
    run.command([*cert, "create-ca", "--certs", folders["ca"]])
    run.command([*cert, "create-node", "127.0.0.1", "--certs", folders["ca"], "--out", folders["certs"]])
    for user in ("app", "postgres"):
        run.command([*cert, "create-client", user, "--certs", folders["ca"], "--out", folders[user]])
    as_app = ("sql", "SELECT current_user", "--user", "app", "--certs", folders["app"])
    events = ("events", "--certs", folders["postgres"])

    node.start("--certs", folders["certs"])
    succeeds(node.dbctl(*as_app, password="wrong"), "app")
    succeeds(node.dbctl(*events), WARNING)
    node.stop()

    node.start("--certs", folders["certs"], "--require-login")
    fails(node.dbctl(*as_app, password="wrong"), "password authentication failed")
    succeeds(node.dbctl(*as_app, password="other"), "app")
    fails(node.dbctl(*events), "no password was given")
    succeeds(node.dbctl(*events, password="secret"))
    succeeds(node.dbctl("events", "--certs", folders["ca"], password="secret"))
    check(KEY in get(node, "/api/ranges", ("postgres", "secret"), folders["ca"] / "ca.crt")[1], "keys by HTTPS")
    succeeds(node.psql("SELECT set_authentication_rules('hostssl all all all cert')", "secret"))
    succeeds(node.dbctl(*as_app), "app")
    succeeds(node.dbctl(*events))
    node.stop()
    run.say("with the option a certificate replaces a password only by the method cert")


def test(run):
    node = LoneNode(run, "node")
    released_rules(run, node)
    with_the_option(run, node)
    certificates(run, node)


if __name__ == "__main__":
    main(test, "require_login", 300)
