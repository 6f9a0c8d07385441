#!/usr/bin/python3
"""The gRPC API with a client that another language's tools have generated: typed values, errors, a million rows in
bounded memory, cancelled calls, conversations, who may call and what he may, TLS, and a node that stops."""

import concurrent.futures
import json
import signal
import socket
import ssl
import subprocess
import threading

import grpc

from harness import api, processes, servers
from harness.run import check, main

SECRET = "correct horse ä:"  # a colon belongs to the password
MILLION = 1_000_000
WAIT = 30


class Client:
    """Calls of one user, through one channel."""

    def __init__(self, run, channel, *metadata):
        self.sql, stubs = api.messages(run, "sql_pb2"), api.messages(run, "sql_pb2_grpc")
        self.stub, self.metadata = stubs.SqlStub(channel), metadata

    def value(self, given):
        kinds = {bool: "boolean", int: "integer", float: "number", str: "text", bytes: "bytes"}
        return self.sql.Value(**({} if given is None else {kinds[type(given)]: given}))

    def request(self, statement, *parameters, **settings):
        return self.sql.QueryRequest(statement=statement, parameters=map(self.value, parameters), settings=settings)

    def call(self, statement, *parameters, **settings):
        return self.stub.Query(self.request(statement, *parameters, **settings), metadata=self.metadata, timeout=WAIT)

    def query(self, statement, *parameters, **settings):
        """(columns, rows, completion)"""
        columns, rows, completion = [], [], None
        for answer in self.call(statement, *parameters, **settings):
            columns += [(column.name, column.type) for column in answer.columns]
            rows += [tuple(map(plain, row.values)) for row in answer.rows]
            completion = answer.completion
        return columns, rows, completion

    def rows(self, statement, *parameters, **settings):
        return self.query(statement, *parameters, **settings)[1]

    def failure(self, statement, *parameters, **settings):
        """(gRPC's code, the Error in its details)"""
        try:
            self.query(statement, *parameters, **settings)
        except grpc.RpcError as error:
            return error.code(), self.details(error)
        raise AssertionError(f"{statement} has not failed")

    def details(self, error):
        trailers = dict(error.trailing_metadata())
        told, status = self.sql.Error(), self.sql.ErrorStatus()
        if "grpc-status-details-bin" in trailers:
            status.ParseFromString(trailers["grpc-status-details-bin"])
            check(status.details[0].Unpack(told) and told.sqlstate == trailers["sqlstate"], f"details: {trailers}")
            check(status.code == error.code().value[0], f"{status.code} is not {error.code()}")
        return told


def plain(value):
    kind = value.WhichOneof("kind")
    return getattr(value, kind) if kind else None


def values(client):
    columns, rows, completion = client.query(
        "SELECT true AS yes, 1::int2, -2::int4 AS two, 9223372036854775807 AS large, 1.5::float4, 'NaN'::float8 <> 0,"
        " 12.50::numeric(10, 2) AS exact, 'ä'::text AS text, '\\x00ff'::bytea, NULL::int, ARRAY[1, 2],"
        " timestamptz '2026-03-01 09:30:00+00' AS at")
    check(rows == [(True, 1, -2, 2**63 - 1, 1.5, True, "12.50", "ä", b"\x00\xff", None, "{1,2}",
                    "2026-03-01 09:30:00+00")], f"values: {rows}")
    check([columns[i] for i in (0, 2, 3, 6, 7, 11)] == [
        ("yes", "boolean"), ("two", "integer"), ("large", "bigint"), ("exact", "numeric(10,2)"), ("text", "text"),
        ("at", "timestamp with time zone")], f"columns: {columns}")
    check((completion.command, completion.rows) == ("SELECT 1", 1), f"completion: {completion}")
    given = (True, -5, 0.1, "ä", b"\x00\xff", None)
    rows = client.rows("SELECT $1::bool, $2::int, $3::float8, $4::text, $5::bytea, $6::date", *given)
    check(rows == [given], f"parameters: {rows}")
    columns, rows, completion = client.query("SELECT 1 AS one WHERE false")
    check((columns, rows, completion.rows) == ([("one", "integer")], [], 0), "no rows have columns all the same")
    check(client.query("CREATE TABLE things (id int PRIMARY KEY, name text)")[2].command == "CREATE TABLE", "DDL")
    check(client.query("INSERT INTO things VALUES ($1, $2), (2, NULL)", 1, "one")[2].rows == 2, "INSERT")
    check(client.rows("SHOW statement_timeout", statement_timeout="7s") == [("7s",)], "settings")
    notices = [notice for answer in client.call("DROP TABLE IF EXISTS missing") for notice in answer.notices]
    check([(n.severity, n.message.sqlstate) for n in notices] == [("NOTICE", "00000")], f"notices: {notices}")


def errors(client):
    code, error = client.failure("INSERT INTO things VALUES (1, 'again')")
    check((error.sqlstate, error.constraint, error.table) == ("23505", "things_pkey", "things"), f"{code}: {error}")
    for statement, sqlstate in (("SELEC 1", "42601"), ("SELECT * FROM missing", "42P01"), ("SELECT 1/0", "22012"),
                                ("SELECT 1; SELECT 2", "42601"), ("COPY things FROM STDIN", "0A000"),
                                ("COPY things TO STDOUT", "0A000"), ("SELECT 'a\0b'", "22021"),
                                ("SELECT $1::int", "08P01")):
        code, error = client.failure(statement)
        check(error.sqlstate == sqlstate, f"{statement}: {code}, {error}")
    for text in ("x" * 3000, "€" * 1000, "x€" * 100_000):  # too much for a client's limit on trailers
        code, error = client.failure("SELECT $1::text::int", text)
        check(error.sqlstate == "22P02" and text[:100] in error.message, f"a long message: {code}, {error}")
    code, error = client.failure("DO $$ DECLARE t text := repeat('€', 9000); BEGIN RAISE USING message = t, detail = t,"
                                 " hint = t, schema = t, table = t, column = t, datatype = t, constraint = t; END $$")
    check(error.sqlstate == "P0001" and error.constraint.endswith("€..."), f"long fields: {code}, {error}")
    check(client.failure("SELECT missing")[1].position == 8, "the position of an error")
    check(client.failure("SELECT pg_sleep(9)", statement_timeout="100ms")[1].sqlstate == "57014", "statement_timeout")


def large(run, cluster, client):
    """A million rows arrive whole; neither a quick nor a slow client makes the node keep them."""
    statement = f"SELECT i, repeat('x', 100) FROM generate_series(1, {MILLION}) AS i"
    before = processes.resident_bytes(cluster.nodes[1].pid)
    count = total = highest = 0
    for number, answer in enumerate(client.stub.Query(client.request(statement), metadata=client.metadata)):
        count += len(answer.rows)
        total += sum(row.values[0].integer for row in answer.rows)
        if number % 100 == 0:
            highest = max(highest, processes.resident_bytes(cluster.nodes[1].pid))
    check((count, total) == (MILLION, MILLION * (MILLION + 1) // 2), f"{count} rows, sum {total}")
    grown = (highest - before) >> 20
    run.say(f"a million rows of 100 bytes: the node grew by {grown} MiB")
    check(grown < 64, f"the node grew by {grown} MiB")


def peak_bytes(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) << 10 for line in file if line.startswith("VmHWM:"))


def compressed(cluster, channel, client):
    """A compressed request works, but is not expanded if it exceeds the limit on messages."""
    query = channel.unary_stream("/orrery.v1.Sql/Query")
    text = "x" * MILLION
    for algorithm in (grpc.Compression.Gzip, grpc.Compression.Deflate):
        options = {"metadata": client.metadata, "timeout": WAIT, "compression": algorithm}
        answers = client.stub.Query(client.request("SELECT length($1)", text), **options)
        lengths = [row.values[0].integer for answer in answers for row in answer.rows]
        check(lengths == [MILLION], f"{algorithm}: {lengths}")
        before = peak_bytes(cluster.nodes[1].pid)
        call = query(bytes(400 << 20), **options)
        check(call.exception() is not None, f"{algorithm}: a message of 400 MiB was accepted")
        grown = (peak_bytes(cluster.nodes[1].pid) - before) >> 20
        check(grown < 100, f"{algorithm}: the node grew by {grown} MiB for a message that it refused")


def endless_header(cluster):
    """The node closes a connection whose header claims to have 1 GiB, and does not wait for the rest."""
    def frame(kind, stream, body):
        return len(body).to_bytes(3, "big") + bytes([kind, 0]) + stream.to_bytes(4, "big") + body

    settings, headers, continuation = 4, 1, 9
    start = frame(settings, 0, b"") + frame(headers, 1, b"\0\1a\x7f\x80\x80\x80\x80\x04")
    host, port = cluster.rpc_address(1).rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=WAIT) as connection:
        try:
            connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + start + frame(continuation, 1, bytes(16384)) * 8)
            while connection.recv(4096):
                pass
        except ConnectionError:
            pass
        except TimeoutError:
            check(False, "the node still buffers the header")


def running(cluster, marker):
    with cluster.session(1) as session:
        return int(session.value(f"SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%{marker}%'"
                                 " AND state = 'active' AND pid <> pg_backend_pid()"))


def cancelled(run, cluster, client):
    call = client.call("SELECT pg_sleep(20) /* sleeper */")
    run.wait_until(lambda: running(cluster, "sleeper") == 1, WAIT, "the statement runs")
    call.cancel()
    run.wait_until(lambda: running(cluster, "sleeper") == 0, 5, "the statement of a cancelled call ends")
    # Nobody reads this one: it waits, and ends all the same.
    unread = client.request(f"SELECT repeat('x', 1000) FROM generate_series(1, {MILLION}) /* unread */")
    call = client.stub.Query(unread, metadata=client.metadata)
    next(call)
    check(running(cluster, "unread") == 1, "the statement waits for its reader")
    call.cancel()
    run.wait_until(lambda: running(cluster, "unread") == 0, 5, "the statement of a client that does not read ends")


class Conversation:
    """One call of Session: the requests that it sends as they come."""

    def __init__(self, client):
        self.client, self.waiting, self.requests, self.ended = client, threading.Semaphore(0), [], False
        self.answers = client.stub.Session(self._say(), metadata=client.metadata)

    def _say(self):
        while self.waiting.acquire() and self.requests:  # pylint: disable=consider-using-with
            yield self.requests.pop(0)

    def ask(self, statement, *parameters):
        """Rows, or the SQLSTATE."""
        self.requests.append(self.client.request(statement, *parameters))
        self.waiting.release()
        rows = []
        for answer in self.answers:
            rows += [tuple(map(plain, row.values)) for row in answer.rows]
            if answer.HasField("error"):
                return answer.error.sqlstate
            if answer.HasField("completion"):
                return rows
        raise AssertionError("the conversation has ended")

    def end(self):
        self.waiting.release()
        return list(self.answers)


def conversations(run, cluster, client):
    talk = Conversation(client)
    check(talk.ask("BEGIN") == [] and talk.ask("INSERT INTO things VALUES (10, 'ten')") == [], "a transaction begins")
    check(client.rows("SELECT count(*) FROM things") == [(2,)], "nobody else sees its row")
    check(talk.ask("SELECT name FROM things WHERE id = $1", 10) == [("ten",)], "it sees its own")
    check(talk.ask("SELECT 1/0") == "22012" and talk.ask("SELECT 1") == "25P02", "an error fails the transaction")
    check(talk.ask("ROLLBACK") == [] and talk.ask("SELECT count(*) FROM things") == [(2,)], "the conversation goes on")
    check(talk.end() == [], "it ends")
    talk = Conversation(client)
    pid = talk.ask("SELECT pg_backend_pid()")[0][0]
    with cluster.session(1) as session:
        session.query(f"SELECT pg_terminate_backend({pid})")
    try:
        next(talk.answers)  # the client has nothing to say, and waits
        raise AssertionError("pg_terminate_backend has not ended the call")
    except grpc.RpcError as error:
        check(client.details(error).sqlstate == "57P01", f"pg_terminate_backend: {error}")
    talk.waiting.release()
    talk = Conversation(client)
    check(talk.ask("BEGIN") == [] and talk.ask("INSERT INTO things VALUES (11, 'eleven')") == [], "another transaction")
    talk.answers.cancel()
    run.wait_until(lambda: running(cluster, "eleven") == 0, 5, "its session ends")
    check(client.query("INSERT INTO things VALUES (11, 'again')")[2].rows == 1, "its transaction is rolled back")


def rights(client, ann):
    client.query(f"CREATE ROLE ann LOGIN PASSWORD '{SECRET}'")
    check(ann.rows("SELECT current_user") == [("ann",)], "a call acts as its user")
    for statement in ("SELECT * FROM things", "CREATE ROLE eve", "SELECT rolpassword FROM pg_authid"):
        code, error = ann.failure(statement)
        check((code, error.sqlstate) == (grpc.StatusCode.PERMISSION_DENIED, "42501"), f"{statement}: {code}, {error}")
    client.query("GRANT SELECT (id) ON things TO ann")
    check(len(ann.rows("SELECT id FROM things")) == 3 and ann.failure("SELECT name FROM things")[1].sqlstate == "42501",
          "a column that is granted")


def administration(run, channel):
    """Each method, as the administrator and as ann, who may do nothing of it."""
    messages = api.messages(run, "admin_pb2")
    stub = api.messages(run, "admin_pb2_grpc").AdminStub(channel)
    errors_of = Client(run, channel).details

    def ask(method, caller="postgres", secret="", /, **fields):
        """The answer, or the SQLSTATE."""
        request = getattr(messages, method + "Request")(**fields)
        try:
            answer = getattr(stub, method)(request, metadata=[api.basic(caller, secret)], timeout=WAIT)
            return list(answer) if method == "ListRanges" else answer
        except grpc.RpcError as error:
            return errors_of(error).sqlstate or str(error)

    nodes = ask("ListNodes").nodes
    check([(node.node, node.state) for node in nodes] == [(1, messages.Node.READY)], f"nodes: {nodes}")
    ranges = ask("ListRanges")
    check(ranges and all(r.leaseholder == 1 and list(r.replicas) == [1] for r in ranges)
          and all(a.end == b.start for a, b in zip(ranges, ranges[1:])), f"ranges: {ranges}")
    check(any(event.severity == "info" and event.node == 1 for event in ask("ListEvents").events), "events")
    check(len(ask("ListEvents", since={"seconds": 4_000_000_000}).events) == 0, "events of the future")
    check(len(ask("ListJobs").jobs) == 0 and ask("CancelJob", job=7) != "0A000", "jobs")
    check(not ask("ListBackupSchedules").schedules and not ask("ListCertificates").certificates, "empty lists")
    quoted = {"name": 'b"o\'b', "login": True, "member_of": ["pg_monitor"]}
    check(ask("CreateUser", user=quoted, password="x'\\y").ByteSize() == 0, "a user with a name that wants quotes")
    users = {user.name: user for user in ask("ListUsers").users}
    check(users['b"o\'b'].login and list(users['b"o\'b'].member_of) == ["pg_monitor"] and users["postgres"].superuser,
          f"users: {users}")
    check(len(ask("ListNodes", 'b"o\'b').nodes) == 1, "a member of pg_monitor sees the nodes")
    check(ask("SetSetting", name="statement_timeout", value="77s", user="ann").ByteSize() == 0, "a setting")
    shown = {setting.name: setting.value for setting in ask("ListSettings", "ann", SECRET).settings}
    check(shown["statement_timeout"] == "77000", f"statement_timeout: {shown['statement_timeout']}")
    check(ask("SetSetting", name="statement_timeout", user="ann").ByteSize() == 0, "it is reset")
    check(ask("SetSetting", name="missing", value="1") == "42704", "a setting that is not there")
    for method, fields in (("ListNodes", {}), ("ListRanges", {}), ("ListCertificates", {}),
                           ("DropUser", {"user": "postgres"}), ("CreateUser", {"user": {"name": "eve"}}),
                           ("SetPassword", {"user": "postgres", "password": "x"}),
                           ("SetSetting", {"name": "statement_timeout", "value": "1"}),
                           ("GrantRole", {"role": "pg_monitor", "user": "ann"})):
        got = ask(method, "ann", SECRET, **fields)
        check(got == "42501", f"{method} as ann: {got}")
    check(ask("GrantRole", role="pg_monitor", user="ann").ByteSize() == 0, "GrantRole")
    check(len(ask("ListRanges", "ann")) > 0, "ann is a member of pg_monitor")
    check(ask("GrantRole", role="pg_monitor", user="ann", revoke=True).ByteSize() == 0, "GrantRole that revokes")
    check(ask("ListNodes", "ann") == "42501", "ann is none any more")
    check(ask("SetPassword", user="ann", password=SECRET).ByteSize() == 0, "SetPassword")
    check(ask("DropUser", user='b"o\'b').ByteSize() == 0 and ask("DropUser", user='b"o\'b') == "42704", "DropUser")


def from_the_shell(run, cluster):
    def dbctl(*words, given=""):
        done = subprocess.run([str(run.bin / "dbctl"), *words, "--host", cluster.rpc_address(1)], input=given,
                              text=True, capture_output=True, timeout=WAIT, check=False)
        return done.stdout if done.returncode == 0 else done.stderr

    statement = ("SELECT i AS id, CASE WHEN i > 1 THEN 'a,\"b' END AS name, i + 0.5 AS half"
                 " FROM generate_series(1, $1) i")
    for options, wanted in (
            ((), 'id  name  half\n1         1.5\n2   a,"b  2.5\n'),
            (("--format", "csv"), 'id,name,half\n1,,1.5\n2,"a,""b",2.5\n'),
            (("--format", "json"), '[\n  {"id":1,"name":null,"half":"1.5"},\n'
                                   '  {"id":2,"name":"a,\\"b","half":"2.5"}\n]\n')):
        got = dbctl("sql", statement, "2", *options)
        check(got == wanted, f"dbctl sql {options}:\n{got}")
    check(dbctl("sql", "SELECT * FROM missing") == 'dbctl: relation "missing" does not exist\n', "dbctl sql fails")
    check("printable ASCII" in dbctl("sql", "SELECT 1", "--database", "é"), "a database that no header can name")
    check("was created" in dbctl("user", "create", "carl", "--password", given="secret\r\n"), "user create")
    check("carl" in dbctl("user", "list"), "user list")
    check("member" in dbctl("user", "grant", "pg_monitor", "carl"), "user grant")
    listed = {user["user"]: user for user in json.loads(dbctl("user", "list", "--format", "json"))}
    check(listed["carl"]["login"] is True and listed["carl"]["member_of"] == "pg_monitor", f"user list: {listed}")
    check("new password" in dbctl("user", "passwd", "carl", given="another\n"), "user passwd")
    said = dbctl("settings", "set", "statement_timeout", "5s", "--for-user", "carl", "--database", "postgres")
    check("new sessions of user carl in all databases" in said, f"settings set: {said}")
    check(dbctl("settings", "get", "statement_timeout", "--user", "carl") == "5000ms\n", "settings get")
    check("new sessions" in dbctl("settings", "reset", "statement_timeout", "--for-user", "carl"), "settings reset")
    check(dbctl("settings", "get", "statement_timeout", "--user", "carl") == "0ms\n", "settings get after reset")
    for name, value in (("default_transaction_read_only", "on"), ("orrery.max_staleness", "5s"),
                        ("orrery.exact_staleness", "1ms"), ("statement_timeout", "1ms")):
        dbctl("settings", "set", name, value)
        check("new sessions" in dbctl("settings", "reset", name), f"the default of {name} prevents its removal")
    for given, stored in (('"$user", app', '"$user", app'), ("App", '"App"')):
        dbctl("settings", "set", "search_path", given)
        check(dbctl("settings", "get", "SEARCH_PATH") == stored + "\n", f"the default search path {given}")
    dbctl("settings", "reset", "search_path")
    check(len(json.loads(dbctl("settings", "list", "--format", "json"))) > 100, "settings list")
    check("was dropped" in dbctl("user", "drop", "carl") and "carl" not in dbctl("user", "list"), "user drop")


def without_tls(run, cluster):
    with api.channel(cluster.rpc_address(1)) as channel:
        client = Client(run, channel, api.basic("postgres"))
        values(client)
        errors(client)
        conversations(run, cluster, client)
        rights(client, Client(run, channel, api.basic("ann", SECRET)))
        administration(run, channel)
        from_the_shell(run, cluster)
        cancelled(run, cluster, client)
        large(run, cluster, client)
        endless_header(cluster)
        compressed(cluster, channel, client)
        code, error = Client(run, channel).failure("SELECT 1")
        check((code, error.sqlstate) == (grpc.StatusCode.UNAUTHENTICATED, "28000"), f"nobody calls: {code}, {error}")
        other = Client(run, channel, api.basic("postgres"), ("database", "missing"))
        check(other.failure("SELECT 1")[1].sqlstate == "3D000", "a database that is not there")


def turn_to_tls(run, cluster, folder):
    """The node wants passwords from then on, from its own machine too."""
    for words in (("create-ca",), ("create-node", "localhost", "127.0.0.1", "--out", folder / "node"),
                  ("create-client", "postgres", "--out", folder), ("create-client", "eve", "--out", folder)):
        run.command([run.bin / "dbctl", "cert", *words, "--certs", folder])
    run.command([run.bin / "dbctl", "cert", "create-ca", "--certs", folder / "foreign"])
    run.command([run.bin / "dbctl", "cert", "create-client", "postgres", "--certs", folder / "foreign", "--out",
                 folder / "foreign"])
    with cluster.session(1) as session:
        session.query("SELECT set_authentication_rules('local all all trust\nhostssl all all all scram-sha-256')")
    cluster.signal(1, signal.SIGTERM)
    run.wait_until(lambda: not cluster.alive(1), 60, "the node stops")
    cluster.start(1, "--certs", str(folder / "node"))


def malformed_certificates(run, folder):
    """The files of keys and self-signed certificates, with an address of three bytes and a name that is not text."""
    for number, (names, common_name) in enumerate((("DER:30:05:87:03:01:02:03", b"\x0c\x08postgres"),
                                                   ("DNS:a", b"\x03\x08\x00ostgres"))):
        key, certificate = folder / f"malformed{number}.key", folder / f"malformed{number}.crt"
        run.command(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                     "-subj", "/CN=postgres", "-addext", f"subjectAltName={names}", "-keyout", key, "-out",
                     certificate])
        encoded = ssl.PEM_cert_to_DER_cert(certificate.read_text()).replace(b"\x0c\x08postgres", common_name)
        certificate.write_text(ssl.DER_cert_to_PEM_cert(encoded))
        yield key, certificate


def with_tls(run, cluster):
    folder = run.folder / "certificates"
    turn_to_tls(run, cluster, folder)
    address, authority = cluster.rpc_address(1), folder / "ca.crt"
    own = (folder / "client.postgres.key", folder / "client.postgres.crt")
    foreign = (folder / "foreign" / "client.postgres.key", folder / "foreign" / "client.postgres.crt")

    def attempt(metadata, *words):
        with api.channel(address, *words) as channel:
            client = Client(run, channel, *metadata)
            try:
                return client.rows("SELECT current_user")[0][0]
            except grpc.RpcError as error:
                return client.details(error).sqlstate or error.code()

    run.wait_until(lambda: attempt((), authority, own) == "postgres", 60, "the node answers with TLS")
    ann = [api.basic("ann", SECRET)]
    check(attempt(ann, authority) == "ann", "user and password")
    for metadata, words, wanted in (
            ([api.basic("ann", "wrong")], (authority,), "28P01"),
            ([api.basic("nobody", SECRET)], (authority,), "28P01"), ([api.basic("ann")], (authority,), "28P01"),
            ((), (authority,), "28000"),
            ([("authorization", "Bearer x")], (authority,), "28000"),
            ([api.basic("postgres")], (authority, (folder / "client.eve.key", folder / "client.eve.crt")), "28P01"),
            ((), (authority, foreign), grpc.StatusCode.UNAUTHENTICATED),  # before anybody asks for SQL
            (ann, (folder / "foreign" / "ca.crt",), grpc.StatusCode.UNAVAILABLE),
            (ann, (), grpc.StatusCode.UNAVAILABLE)):
        got = attempt(metadata, *words)
        check(got == wanted, f"{metadata} with {words}: {got}, not {wanted}")
    for malformed in malformed_certificates(run, folder):
        got = attempt((), authority, malformed)
        check(got == "28000", f"{malformed[1].name}: {got}, not 28000")
    check("is not trusted" in cluster.log(1) and "does not speak TLS" in cluster.log(1), "the log says who was refused")
    with api.channel(address, authority, own) as channel:
        client = Client(run, channel)
        client.query("ALTER ROLE ann PASSWORD 'another'")
        check(attempt(ann, authority) == "28P01", "a changed password counts at once")
        drain(run, cluster, client)


def drain(run, cluster, client):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        sleeper = pool.submit(client.failure, "SELECT pg_sleep(20) /* drained */")
        run.wait_until(lambda: client.rows("SELECT 1 FROM pg_stat_activity WHERE query LIKE '%drained%'"
                                           " AND pid <> pg_backend_pid()"), WAIT, "the statement runs")
        cluster.signal(1, signal.SIGTERM)
        code, error = sleeper.result(WAIT)
        # The connection may end before the words about it are out.
        check(code == grpc.StatusCode.UNAVAILABLE and error.sqlstate in ("57P01", ""),
              f"a node that stops: {code}, {error}")
    run.wait_until(lambda: not cluster.alive(1), 60, "the node stops")


def test(run):
    cluster = servers.Cluster(run, 1)
    cluster.up()
    without_tls(run, cluster)
    with_tls(run, cluster)


if __name__ == "__main__":
    main(test, "api", 300)
