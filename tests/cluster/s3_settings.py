#!/usr/bin/python3
"""The region, endpoint, proxy and CA of S3 come from the environment, and dbctl sends its user's keys only when the
node needs them. All services are stand-ins on 127.0.0.1."""

import concurrent.futures
import http.server
import re
import socket
import ssl
import threading

from harness.locked_bucket import LockedBucket
from harness.lone_node import LoneNode, attempt, fails, succeeds
from harness.run import Run, check, main

NODE_KEYS = {"AWS_ACCESS_KEY_ID": "node", "AWS_SECRET_ACCESS_KEY": "hush"}
USER_KEYS = {"AWS_ACCESS_KEY_ID": "user", "AWS_SECRET_ACCESS_KEY": "hush"}
BARE = "s3://bucket/a"


class Bucket(LockedBucket):
    """Records the key and the region of each request. As a proxy, it serves http:// itself and refuses tunnels."""

    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(versioned=True, tls=tls)
        self.endpoint: str = self.url("").partition("endpoint=")[2]
        self.seen: list[tuple[str, str]] = []
        self.only_region = self.read_only_key = ""
        self.tunnel_requested = threading.Event()

    def intercept(self, request: http.server.BaseHTTPRequestHandler) -> tuple[int, str] | None:
        if request.command == "CONNECT":
            self.tunnel_requested.set()
            request.close_connection = True
            return 403, "NoTunnels"
        key, region = re.findall(r"Credential=(\w+)/\d+/([^/]+)", request.headers["Authorization"])[0]
        self.seen.append((key, region))
        if self.only_region not in ("", region):
            return 400, "AuthorizationHeaderMalformed"
        return (403, "AccessDenied") if key == self.read_only_key and request.command != "GET" else None

    def expect(self, *wanted: tuple[str, str]) -> None:
        seen, self.seen = set(self.seen), []
        check(seen == set(wanted), f"requests were signed for {seen}, not {wanted}")


def start(run: Run, name: str, variables: dict[str, str], *options: str) -> LoneNode:
    """A request that is wrongly addressed to Amazon ends at a stand-in."""
    node = LoneNode(run, name)
    node.start(*options, env={"https_proxy": Bucket().endpoint, "no_proxy": "", "NO_PROXY": "", **variables})
    return node


def backup(node: LoneNode, *words: str, **variables: str) -> tuple[int, str]:
    status, output = attempt([node.run.bin / "dbctl", "backup", *words], {"ORRERY_HOST": node.rpc, **variables})
    return status, output


def regions_and_endpoints(run: Run) -> None:
    first, second = Bucket(), Bucket()
    node = start(run, "variables", {**NODE_KEYS, "AWS_REGION": "of-node", "AWS_ENDPOINT_URL_S3": first.endpoint,
                                    "AWS_ENDPOINT_URL": second.endpoint})
    succeeds(backup(node, "list", BARE))
    first.expect(("node", "of-node"))
    succeeds(backup(node, "create", BARE, AWS_ENDPOINT_URL=second.endpoint, AWS_REGION="of-user"))
    second.expect(("node", "of-user"))
    succeeds(backup(node, "list", second.url("a") + "&region=of-url", AWS_ENDPOINT_URL=first.endpoint, AWS_REGION="x"))
    second.expect(("node", "of-url"))
    first.expect()
    first.only_region = "us-east-1"
    succeeds(backup(node, "create", BARE, AWS_REGION="of-user"))
    first.expect(("node", "of-user"), ("node", "of-node"), ("node", "us-east-1"))
    fails(backup(node, "list", BARE + "?region=of-url"), "the region is not the bucket's")
    for variables in ({}, {"AWS_REGION": "of-user"}):  # the URL of a running archive is not completed
        succeeds(attempt([run.bin / "dbctl", "archive", "start", second.url("b"), "--host", node.rpc], variables))
    node.stop()


def profiles(run: Run) -> None:
    first, second, config = Bucket(), Bucket(), run.folder / "config"
    text = f"[profile db]\nregion = of-profile\nendpoint_url = {first.endpoint}\n"
    config.write_text(text, encoding="ascii")
    node = start(run, "profile", {**NODE_KEYS, "AWS_CONFIG_FILE": str(config), "AWS_PROFILE": "db"})
    succeeds(backup(node, "list", BARE))
    first.expect(("node", "of-profile"))
    config.write_text(f"{text}services = own\n[services own]\nsqs =\n  endpoint_url = {first.endpoint}\n"
                      f"s3 =\n  endpoint_url = {second.endpoint}\n", encoding="ascii")
    succeeds(backup(node, "list", BARE, AWS_ENDPOINT_URL=first.endpoint, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS="true"))
    second.expect(("node", "of-profile"))
    node.stop()


def user_keys(run: Run, certs: str) -> None:
    """The node uses whatever keys it is sent, so the bucket shows whether they were."""
    bucket, of_node, of_user = Bucket(), ("node", "us-east-1"), ("user", "us-east-1")
    node = start(run, "keys", NODE_KEYS)
    succeeds(backup(node, "create", bucket.url("a"), **USER_KEYS, ORRERY_BACKUP_PASSPHRASE="right"))
    fails(backup(node, "verify", bucket.url("a"), **USER_KEYS, ORRERY_BACKUP_PASSPHRASE="wrong"), "passphrase")
    bucket.expect(of_node)
    bucket.read_only_key = "node"
    # 0.0.0.0 reaches the same node, but is not a loopback address.
    remote = node.rpc.replace("127.0.0.1", "0.0.0.0")
    fails(backup(node, "create", bucket.url("b"), **USER_KEYS, ORRERY_HOST=remote), "keys were not sent")
    bucket.expect(of_node)
    succeeds(backup(node, "create", bucket.url("b"), **USER_KEYS))
    bucket.expect(of_node, of_user)
    node.stop()
    node = start(run, "keyless", {"ORRERY_PASSWORD": "secret"}, "--certs", certs, "--require-login")
    succeeds(backup(node, "verify", bucket.url("b"), "--certs", certs, **USER_KEYS, PGPASSWORD="secret",
                    ORRERY_HOST=node.rpc.replace("127.0.0.1", "0.0.0.0")))
    bucket.expect(of_user)
    node.stop()


def proxies_and_authorities(run: Run, certs: str) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(f"{certs}/node.crt", f"{certs}/node.key")
    private, proxy, plain = Bucket(tls), Bucket(), Bucket()
    proxies = {"http_proxy": proxy.endpoint, "https_proxy": "", "HTTPS_PROXY": proxy.endpoint}
    node = start(run, "proxied", {**NODE_KEYS, **proxies})
    fails(backup(node, "list", private.url("a")), "AWS_CA_BUNDLE")
    succeeds(backup(node, "list", plain.url("a")))
    proxy.expect()
    succeeds(backup(node, "list", plain.url("a").replace("127.0.0.1", "0.0.0.0")))
    proxy.expect(("node", "us-east-1"))
    remote = private.url("a").replace("127.0.0.1", "0.0.0.0")
    succeeds(node.psql(f"SELECT orrery.create_backup('{remote}')"))
    run.wait_until(proxy.tunnel_requested.is_set, 10, "HTTPS_PROXY is used")
    node.stop()
    for name, exempt in (("AWS_CA_BUNDLE", "a.invalid,0.0.0.0"), ("SSL_CERT_FILE", "*")):
        node = start(run, name, {**NODE_KEYS, **proxies, name: f"{certs}/ca.crt", "NO_PROXY": exempt})
        succeeds(backup(node, "list", remote))
        node.stop()


def test(run: Run) -> None:
    certs = str(run.folder / "certs")
    for words in (["create-ca"], ["create-node", "127.0.0.1", "0.0.0.0"]):
        run.command([run.bin / "dbctl", "cert", *words, "--certs", certs])
    # A metadata service whose responses do not arrive. The node's retries run during the other checks.
    with socket.create_server(("127.0.0.1", 0)) as silent, concurrent.futures.ThreadPoolExecutor() as pool:
        endpoint = f"http://127.0.0.1:{silent.getsockname()[1]}"
        node = start(run, "instance", {"AWS_EC2_METADATA_SERVICE_ENDPOINT": endpoint}, "--s3-instance-metadata")
        waiting = pool.submit(backup, node, "list", Bucket().url("a"), "--timeout", "100")
        regions_and_endpoints(run)
        profiles(run)
        user_keys(run, certs)
        proxies_and_authorities(run, certs)
        fails(waiting.result(), "hop limit")


if __name__ == "__main__":
    main(test, "s3_settings", 120)
