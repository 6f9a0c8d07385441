#!/usr/bin/python3
"""Who may come in: psql, psycopg, asyncpg and JDBC with right and wrong passwords, against one node and against
PostgreSQL 15, which must answer the same; rules that are set, refused and shown; first and lost passwords; passwords
that nobody sees; the audit; logins over TLS."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import signal
import sys

from harness import servers
from harness import run as run_module
from harness.run import ROOT, check
from harness.wire import ServerError, Session

CLIENTS = ROOT / "tests" / "clients" / "drivers"
sys.path.append(str(CLIENTS))

from log_in import DRIVERS, log_in  # noqa: E402

FIRST = "the first one"
SECRET = "correct horse ä"
ROLES = f"""
CREATE ROLE ann LOGIN PASSWORD '{SECRET}';
CREATE ROLE readers;
CREATE ROLE "group" PASSWORD '{SECRET}';
CREATE ROLE late LOGIN PASSWORD '{SECRET}' VALID UNTIL '2001-01-01';
CREATE ROLE nopass LOGIN;
CREATE ROLE bob LOGIN PASSWORD '{SECRET}' IN ROLE readers;
CREATE ROLE few LOGIN CONNECTION LIMIT 0 PASSWORD '{SECRET}'
"""
RULES = """
local all all trust
host all postgres 127.0.0.1/32 trust
host all +readers 127.0.0.1/32 reject  # bob, too
host postgres all 127.0.0.1/32 scram-sha-256
"""
ATTEMPTS = (("ann", SECRET), ("ann", "wrong"), ("nobody", SECRET), ("late", SECRET), ("nopass", SECRET),
            ("group", SECRET), ("bob", SECRET), ("few", SECRET))


def log_in_by_jdbc(run, port, attempts):
    """All of them by one JVM, as its start costs more than they do."""
    classes = run.folder / "classes"
    if not classes.exists():
        run.command(["javac", "-d", classes, CLIENTS / "LogIn.java"], 90)
    output = run.command(["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
                          f"/usr/share/java/postgresql.jar:{classes}", "LogIn", port,
                          *(word for attempt in attempts for word in attempt)], 90)
    return [answer.strip().replace(str(port), "PORT") for answer in output.split("\0")[:-1]]


def all_attempts(run, port):
    """Side by side, as whoever fails has to wait."""
    tries = [(driver, user, password) for user, password in ATTEMPTS for driver in DRIVERS]
    by_jdbc = [(user, password) for user, password in ATTEMPTS if user in ("ann", "nobody", "bob")]
    with concurrent.futures.ThreadPoolExecutor(len(tries) + 1) as pool:
        jdbc = pool.submit(log_in_by_jdbc, run, port, by_jdbc)
        answers = list(pool.map(lambda attempt: log_in(attempt[0], port, *attempt[1:]), tries))
        tries += [("JDBC", *attempt) for attempt in by_jdbc]
        return {(driver, user, "right" if password == SECRET else "wrong"): answer
                for (driver, user, password), answer in zip(tries, answers + jdbc.result(), strict=True)}


def refused(session, sql, sqlstate, text):
    try:
        session.query(sql)
    except ServerError as error:
        check(error.sqlstate == sqlstate and text in str(error), f"{sql}: {error}")
        return
    check(False, f"accepted: {sql}")


def compare_with_postgres(run, port):
    oracle = servers.PostgresServer(run, 1)
    oracle.up()
    with oracle.session(1) as session:
        for statement in ROLES.split(";"):
            session.query(statement)
        (oracle.folder / "data" / "pg_hba.conf").write_text(RULES, encoding="utf-8")
        session.query("SELECT pg_reload_conf()")
        run.wait_until(lambda: len(session.rows("SELECT * FROM pg_hba_file_rules")) == 4, 10, "PostgreSQL's rules")
        shown = session.rows("SELECT * FROM pg_hba_file_rules")
    theirs = all_attempts(run, oracle.base_port)
    ours = all_attempts(run, port)
    oracle.down()
    different = [f"{attempt}:\n  PostgreSQL: {answer}\n  here:       {ours[attempt]}"
                 for attempt, answer in theirs.items() if answer != ours[attempt]]
    check(not different, "\n".join(different))
    come_in = sorted({user for (_, user, _), answer in ours.items() if answer == user})
    check(come_in == ["ann"], f"{come_in} came in")
    run.say(f"{len(ours)} logins by {len(DRIVERS) + 1} drivers end as with PostgreSQL")
    return shown


def rules(run, node):
    with Session(node.port) as session:
        built_in = session.rows("SELECT type, address, auth_method FROM pg_hba_file_rules ORDER BY line_number")
        check(built_in[0] == ("local", None, "trust") and built_in[-1] == ("hostssl", "all", "scram-sha-256"),
              f"built-in rules: {built_in}")
        refused(session, "SELECT set_authentication_rules(E'local all all trust\\nhost all all all tryst')",
                "F0000", "line 2: invalid authentication method \"tryst\"")
        session.query(f"SELECT set_authentication_rules($${RULES}$$)")
    shown = compare_with_postgres(run, node.port)
    with Session(node.port) as session:
        ours = session.rows("SELECT * FROM pg_hba_file_rules")
        check(ours == shown, f"pg_hba_file_rules\n  PostgreSQL: {shown}\n  here:       {ours}")
        session.query("SET ROLE ann")
        refused(session, "SELECT set_authentication_rules('')", "42501", "must be superuser")


def passwords_are_unseen(run, cluster, node):
    with Session(node.port) as session, Session(node.port) as other:
        session.query("ALTER ROLE ann PASSWORD 'not to be seen'")
        refused(session, "ALTER ROLE ann PASSWORD 'x' 'not to be seen'", "42601", "syntax error")
        seen = [row[0] for row in other.rows("SELECT query FROM pg_stat_activity")]
        check(any("ALTER ROLE ann PASSWORD" in query for query in seen), f"pg_stat_activity: {seen}")
        session.query(f"ALTER ROLE ann PASSWORD '{SECRET}'")
    everything = "\n".join(seen) + cluster.log(node.number) + (cluster.folder / "audit").read_text(encoding="utf-8")
    for password in ("not to be seen", SECRET, FIRST):
        check(password not in everything, f"{password!r} is in pg_stat_activity, log or audit")
    run.say("no password is seen in pg_stat_activity, log and audit")


def extreme_verifiers(run, node):
    """A role chooses the iteration count of its verifier, and the node computes it for a login to the console."""
    key = "A" * 43 + "="
    login = json.dumps({"user": "eve", "password": "x"}).encode()
    with Session(node.port) as session:
        session.query("CREATE ROLE eve LOGIN")
        session.query("SELECT set_authentication_rules('host all all all scram-sha-256')")
        for count in (2**32 - 1, 2**31, 2**31 - 1):
            session.query(f"ALTER ROLE eve PASSWORD 'SCRAM-SHA-256${count}:c2FsdA==${key}:{key}'")
            with contextlib.closing(http.client.HTTPConnection(node.http.removeprefix("http://"), timeout=30)) as web:
                web.request("POST", "/api/console/login", login, {"Content-Type": "application/json"})
                check(b"28P01" in web.getresponse().read(), f"a verifier with {count} iterations")
        session.query("DROP ROLE eve")
        session.query(f"SELECT set_authentication_rules($${RULES}$$)")
    run.say("verifiers with billions of iterations are refused")


def a_lost_password_comes_back(run, cluster, node):
    with Session(node.port) as session:
        session.query("SELECT set_authentication_rules('host all all all scram-sha-256')")
        check(log_in("psql", node.port, "postgres", FIRST) == "postgres", "the first password")
        session.query("ALTER ROLE postgres NOLOGIN")  # nobody is left who could take that back
    store = cluster.store(node.number)
    (store / "reset-password").write_text("found again\n", encoding="utf-8")
    run.wait_until(lambda: not (store / "reset-password").exists(), 20, "the node looks for a new password")
    check(log_in("psql", node.port, "postgres", "found again") == "postgres", "the new password")
    (store / "reset-authentication-rules").touch()
    run.wait_until(lambda: not (store / "reset-authentication-rules").exists(), 20, "the node looks for lost rules")
    with Session(node.port) as session:
        check(session.value("SELECT count(*) FROM pg_hba_file_rules") == "4", "the built-in rules are back")
        check(session.value("SELECT count(*) FROM orrery.events WHERE event LIKE '%reset by a file%'") == "2", "events")
    run.say("a lost password and lost rules come back by files in the store's folder")


def audit(run, cluster, node):
    with Session(node.port) as session:
        session.query("CREATE TABLE accounts (id int PRIMARY KEY) WITH (audit)")
        session.query("CREATE TABLE others (id int PRIMARY KEY)")
        session.query("SET application_name = 'auditor'")
        session.query("INSERT INTO accounts VALUES (1)")
        session.query("INSERT INTO others SELECT id FROM others")
        session.execute("SELECT * FROM accounts WHERE id = $1", 1)
        session.query("GRANT readers TO ann /* who keeps accounts */")
        refused(session, "INSERT INTO accounts VALUES (1)", "23505", "duplicate key")
        session.query("DROP TABLE accounts, others")
    lines = [json.loads(line) for line in (cluster.folder / "audit").read_text(encoding="utf-8").splitlines()]
    own = [(line["class"], line.get("command"), line.get("tables"), line["outcome"])
           for line in lines if line.get("statement", "").find("accounts") >= 0]
    wanted = [("schema", "CREATE TABLE", None, "ok"), ("write", "INSERT", "public.accounts", "ok"),
              ("read", "SELECT", "public.accounts", "ok"), ("role", "GRANT ROLE", None, "ok"),
              ("write", "INSERT", "public.accounts", "23505"), ("schema", "DROP TABLE", None, "ok")]
    check(own == wanted, f"audit of the table:\n{own}")
    logins = {(line["user"], line["outcome"]) for line in lines if line["class"] == "login"}
    for login in (("ann", "ok"), ("ann", "28P01"), ("nobody", "28P01"), ("bob", "28000")):
        check(login in logins, f"no line of the login {login}: {sorted(logins)}")
    who = [line["address"] for line in lines if line.get("application") == "auditor"]
    check(who and who[0].startswith("127.0.0.1:"), f"who: {who}")
    run.say(f"{len(lines)} lines of audit say who did what")


def over_tls(run, cluster, node):
    """By libpq: passwords bound to the node's certificate, passwords in plain text, certificates of clients."""
    folder = run.folder / "certificates"

    def certificate(*words):
        run.command([run.bin / "dbctl", "cert", *words, "--certs", folder / "ca"])
    certificate("create-ca")
    certificate("create-node", "localhost", "127.0.0.1", "--out", folder / "node")
    for name in ("ann", "bob"):
        certificate("create-client", name, "--out", folder / name)
    with Session(node.port) as session:
        session.query(f"CREATE ROLE plain LOGIN PASSWORD '{SECRET}'")
        session.query("SELECT set_authentication_rules($$host all postgres 127.0.0.1/32 trust\n"
                      "hostssl all ann all scram-sha-256\nhostssl all bob all cert\nhostssl all plain all password$$)")
    cluster.signal(node.number, signal.SIGTERM)
    run.wait_until(lambda: not cluster.alive(node.number), 60, "the node stops")
    cluster.start(node.number, "--certs", folder / "node")

    def psql(user, mode, certificate_of=None, password=SECRET, **options):
        more = {"sslmode": mode, "sslrootcert": folder / "ca" / "ca.crt", **options}
        if certificate_of:
            more.update({f"ssl{part}": folder / certificate_of / f"client.{certificate_of}.{end}"
                         for part, end in (("cert", "crt"), ("key", "key"))})
        return log_in("psql", node.port, user, password, **more)
    run.wait_until(lambda: psql("postgres", "disable") == "postgres", 60, "the node is there again")
    for arguments, options, expected in (
            (("ann", "verify-full"), {"channel_binding": "require"}, "ann"),
            (("ann", "verify-full"), {"channel_binding": "disable"}, "ann"),
            (("ann", "require"), {"password": "wrong", "channel_binding": "require"}, "password authentication failed"),
            (("ann", "disable"), {},
             'no pg_hba.conf entry for host "127.0.0.1", user "ann", database "postgres", no encryption'),
            (("plain", "require"), {}, "plain"),
            (("plain", "require"), {"password": "wrong"}, "password authentication failed"),
            (("bob", "require", "bob"), {"password": ""}, "bob"),
            (("bob", "require", "ann"), {}, 'certificate authentication failed for user "bob"'),
            (("bob", "require"), {"sslcert": "/none"}, "connection requires a valid client certificate")):
        answer = psql(*arguments, **options)
        is_right = answer == expected if " " not in expected else expected in answer
        check(is_right, f"{arguments} {options}: {answer}")
    check(log_in_by_jdbc(run, node.port, [("ann", SECRET)]) == ["ann"], "JDBC over TLS")
    run.say("over TLS: SCRAM-SHA-256-PLUS, plain passwords, certificates")


def test(run):
    cluster = servers.Cluster(run, 1)
    os.environ["ORRERY_PASSWORD"] = FIRST
    os.environ["ORRERY_AUDIT_LOG"] = str(cluster.folder / "audit")
    cluster.folder.mkdir()
    cluster.up()
    node = cluster.nodes[1]
    with Session(node.port) as session:
        for statement in ROLES.split(";"):
            session.query(statement)
    rules(run, node)
    passwords_are_unseen(run, cluster, node)
    audit(run, cluster, node)
    extreme_verifiers(run, node)
    a_lost_password_comes_back(run, cluster, node)
    over_tls(run, cluster, node)
    cluster.down()


run_module.main(test, "authentication", deadline=240)
