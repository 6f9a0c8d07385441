#!/usr/bin/python3
"""The authentication methods ldap and oidc on every port, with OpenLDAP's slapd and a key server on loopback."""

import concurrent.futures
import http.server
import json
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from harness import resp, run as run_module
from harness.lone_node import LoneNode, attempt, fails, succeeds
from harness.run import Run, check

# bind_anon_dn makes the server accept an empty password, as Active Directory does.
SLAPD = """include /etc/ldap/schema/core.schema
modulepath /usr/lib/ldap
moduleload back_mdb
allow bind_anon_dn
TLSCertificateFile {0}/ldap.crt
TLSCertificateKeyFile {0}/ldap.key
database mdb
suffix o=firm
directory {0}
"""
ENTRIES = ["dn: o=firm\nobjectClass: organization\no: firm",
           *(f"dn: cn={name},o=firm\nobjectClass: person\ncn: {name}\nsn: {name}\nuserPassword: {name}-secret"
             for name in ("ann", "bob", "finder")),
           "dn: cn=sales,o=firm\nobjectClass: groupOfNames\ncn: sales\nmember: cn=ann,o=firm"]
DIRECT = 'ldapprefix="cn=" ldapsuffix=",o=firm"'
SEARCH = 'ldapbasedn="o=firm" ldapsearchattribute=cn ldapbinddn="cn=finder,o=firm" ldapbindpasswd=finder-secret'
IS_SELLER = "SELECT 'seller=' || pg_has_role('sellers', 'member')"


def start_slapd(run: Run, port: int) -> "subprocess.Popen[bytes]":
    folder = run.folder / "slapd"
    folder.mkdir()
    (folder / "conf").write_text(SLAPD.format(folder))
    (folder / "entries").write_text("\n\n".join(ENTRIES) + "\n")
    succeeds(attempt("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ldap -addext subjectAltName=IP:127.0.0.1 "
                     "-keyout ldap.key -out ldap.crt".split(), cwd=folder))
    succeeds(attempt(["/usr/sbin/slapadd", "-f", folder / "conf", "-l", folder / "entries"]))
    urls = f"ldap://127.0.0.1:{port} ldaps://127.0.0.1:{port + 1} ldaps://127.0.0.2:{port + 1}"
    return subprocess.Popen(["/usr/sbin/slapd", "-d0", "-f", str(folder / "conf"), "-h", urls])


def set_rules(node: LoneNode, *rules: str) -> tuple[int, str]:
    text = "\n".join(["host all postgres all trust", *(f"host {rule}" for rule in rules)])
    return node.psql(f"SELECT set_authentication_rules($${text}$$)")


def admitting_ports(node: LoneNode, user: str, password: str) -> int:
    admitted = [node.psql("SELECT 1", password, user)[0] == 0,
                node.dbctl("sql", "SELECT 1", "--user", user, password=password)[0] == 0]
    with resp.Client(node.port + 300) as client:
        admitted.append(client.request("AUTH", user, password) == "OK")
    body = json.dumps({"user": user, "password": password}).encode()
    request = urllib.request.Request(f"http://{node.http}/api/console/login", body,
                                     {"Content-Type": "application/json"})
    try:
        urllib.request.urlopen(request, timeout=60).close()
        return sum(admitted) + 1
    except urllib.error.HTTPError:
        return sum(admitted)


def all_refused(node: LoneNode, logins: list[tuple[str, str]]) -> None:
    """Concurrently, because the node delays its response to repeated failures."""
    with concurrent.futures.ThreadPoolExecutor(len(logins)) as pool:
        for result in pool.map(lambda login: node.psql("SELECT 1", login[1], login[0]), logins):
            fails(result, "authentication failed")


def ldap(run: Run, node: LoneNode, port: int) -> None:
    server = f"ldap ldapserver=127.0.0.1 ldapport={port}"
    for wrong in "", f"{DIRECT} {SEARCH}", f"{DIRECT} group=sales:sellers", f"{DIRECT} ldapprot=1":
        fails(set_rules(node, f"all all all {server} {wrong}"), "line 2")
    succeeds(set_rules(node, "template1 all all scram-sha-256", f"all all all {server} {DIRECT}"))
    run.wait_until(lambda: node.psql("SELECT 1", "ann-secret", "ann")[0] == 0, 60, "slapd responds")
    check(admitting_ports(node, "ann", "ann-secret") == 4, "a port refuses the password")
    check(admitting_ports(node, "ann", "") + admitting_ports(node, "ann", "own") == 0, "a wrong password is accepted")
    with resp.Client(node.port + 300) as client:
        client("AUTH ann ann-secret")
        check("WRONGPASS" in client("GET template1.public.t:1"), "the directory has vouched for another method")
    for options in "ldaptls=1", f"ldapscheme=ldaps ldapport={port + 1}", 'ldapserver="127.0.0.3 127.0.0.1"':
        succeeds(set_rules(node, f"all all all {server} {DIRECT} {options}"))
        succeeds(node.psql("SELECT 1", "ann-secret", "ann"))
    succeeds(set_rules(node, f"all all all ldap ldapserver=127.0.0.2 ldapscheme=ldaps ldapport={port + 1} {DIRECT}"))
    fails(node.psql("SELECT 1", "ann-secret", "ann"), "unavailable")  # the certificate is for another address

    succeeds(set_rules(node, f'all all all {server} {SEARCH} ldapgroupbasedn="o=firm" group=sales:sellers'))
    succeeds(node.psql("GRANT sellers TO bob"))
    succeeds(node.psql(IS_SELLER, "ann-secret", "ann"), "seller=true")
    succeeds(node.psql(IS_SELLER, "bob-secret", "bob"), "seller=false")
    all_refused(node, [("a*", "ann-secret"), ("ann", "bob-secret"), ("nobody", "x")])
    shown = succeeds(node.psql("TABLE pg_hba_file_rules"), "ldapbasedn") + node.log()
    check("set_authentication_rules" in shown and "finder-secret" not in shown, "the password of the search is shown")


def silent_directory(node: LoneNode, port: int) -> None:
    with socket.create_server(("127.0.0.1", port + 2)) as silent, concurrent.futures.ThreadPoolExecutor(12) as pool:
        server = f"ldap ldapserver=127.0.0.1 {DIRECT} ldapport="
        succeeds(set_rules(node, f"all bob all {server}{port + 2}", f"all all all {server}{port}"))
        waiting = [pool.submit(node.psql, "SELECT 1", "bob-secret", "bob") for _ in range(12)]
        with silent.accept()[0]:
            succeeds(node.psql("SELECT 1", "ann-secret", "ann"))
            run_module.check_time(not all(login.done() for login in waiting), "another login has waited")
            succeeds(set_rules(node, f"all all all {server}{port + 2} ldapscheme=ldaps"))
            fails(node.psql("SELECT 1", "ann-secret", "ann"), "unavailable")
            for login in waiting:
                fails(login.result(), "unavailable")
            check("the server does not respond" in node.log(), "logins have queued for a silent server")


def oidc(run: Run, node: LoneNode, port: int) -> None:
    issuer = f"http://127.0.0.1:{port}"
    keys: dict[str, Any] = {"RS256": rsa.generate_private_key(65537, 2048),
                            "ES256": ec.generate_private_key(ec.SECP256R1())}
    published = [{**json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(keys["RS256"].public_key())), "kid": "RS256"}]

    class Provider(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            documents = {"/keys": {"keys": published},
                         "/.well-known/openid-configuration": {"issuer": issuer, "jwks_uri": issuer + "/keys"}}
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(documents[self.path]).encode())

    def token(algorithm: str = "RS256", key: Any = None, **changes: Any) -> str:
        claims = {"iss": issuer, "aud": ["db"], "sub": "ann", "exp": int(time.time()) + 3600, **changes}
        claims = {name: value for name, value in claims.items() if value is not None}
        return str(jwt.encode(claims, key or keys.get(algorithm), algorithm, {"kid": algorithm}))

    provider = http.server.HTTPServer(("127.0.0.1", port), Provider)
    threading.Thread(target=provider.serve_forever, daemon=True).start()
    fails(set_rules(node, f"all all all oidc issuer={issuer}"), "audience")
    fails(set_rules(node, "all all all oidc issuer=http://127.0.0.2 audience=db"), "https")
    succeeds(set_rules(node, f"all all all oidc issuer={issuer} audience=db group=sales:sellers"))
    check(admitting_ports(node, "ann", token(padding="x" * 3000)) == 4, "a port refuses the token")
    succeeds(node.psql(IS_SELLER, token(groups=["sales"]), "ann"), "seller=true")
    succeeds(node.psql(IS_SELLER, token(groups=["other"], aud="db"), "ann"), "seller=false")
    unsigned = token().rpartition(".")[0] + "."
    wrong = [token(exp=int(time.time()) - 1), token(exp=None), token(exp="never"), token(nbf=int(time.time()) + 3000),
             token(aud="other"), token(aud=None), token(iss=issuer + "/other"), token(sub="bob"), token("none"),
             token("HS256", published[0]["n"]), token(key=rsa.generate_private_key(65537, 2048)), token("ES256"),
             unsigned, unsigned + token(sub="bob").rpartition(".")[2], "own", "..", "W1tb" * 2000 + ".e30."]
    all_refused(node, [("ann", text) for text in wrong])
    point = keys["ES256"].public_key().public_numbers()
    x, y = (jwt.utils.base64url_encode(number.to_bytes(32, "big")).decode() for number in (point.x, point.y))
    published.append({"kty": "EC", "crv": "P-256", "kid": "ES256", "x": x, "y": y})
    run.wait_until(lambda: node.psql("SELECT 1", token("ES256"), "ann")[0] == 0, 60, "the new key is fetched")
    provider.shutdown()
    provider.server_close()
    succeeds(node.psql("SELECT 1", token(), "ann"))


def test(run: Run) -> None:
    node, port = LoneNode(run, "node"), run.free_port_block()
    slapd = start_slapd(run, port)
    try:
        node.start("--resp-addr", f"127.0.0.1:{node.port + 300}",
                   env={"LDAPTLS_CACERT": f"{run.folder}/slapd/ldap.crt"})
        succeeds(node.psql("""CREATE USER ann PASSWORD 'own'; CREATE USER bob; CREATE USER "a*"; CREATE ROLE sellers;
                              ALTER ROLE postgres SET log_statement = 'all'"""))
        ldap(run, node, port)
        silent_directory(node, port)
        oidc(run, node, port + 100)
        node.stop()
    finally:
        slapd.terminate()
        slapd.wait()


run_module.main(test, "directory_logins", 240)
