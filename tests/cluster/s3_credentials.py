#!/usr/bin/python3
"""A node takes its credentials for S3 from each source that AWS documents, and renews them; an answer of 200 with an
error in it stores nothing. Every service is a stand-in on 127.0.0.1, and every endpoint is set to it."""

import datetime
import http.server
import json
import re
import threading
import urllib.parse

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.locked_bucket import LockedBucket
from harness.run import check

ROLES = "/latest/meta-data/iam/security-credentials/"
ROLE_ARN = "arn:aws:iam::123456789012:role/backup"


class Provider:
    """The Security Token Service, a container's endpoint and an instance metadata service in one."""

    def __init__(self):
        self.requests = 0
        self.issued = []
        self.lifetime = 3600
        self.token = "first+token="  # that the node has to show
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), type("H", (ProviderHandler,), {"provider": self}))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{server.server_port}"

    def issue(self, source):
        key = f"{source}{len(self.issued)}"
        self.issued.append(key)
        end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=self.lifetime)
        return {"AccessKeyId": key, "SecretAccessKey": "hush", "Token": f"token-of-{key}",
                "Expiration": end.strftime("%Y-%m-%dT%H:%M:%S.%fZ")}


class ProviderHandler(http.server.BaseHTTPRequestHandler):
    provider = None

    def log_message(self, *_):
        pass

    def answer(self, text):
        """None: refused."""
        self.provider.requests += 1
        body = (text or "").encode()
        self.send_response(403 if text is None else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        wanted = {"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": ROLE_ARN,
                  "RoleSessionName": "orrerydb", "WebIdentityToken": self.provider.token}
        if form != wanted:
            return self.answer(None)
        keys = self.provider.issue("identity")
        keys["SessionToken"] = keys.pop("Token")
        return self.answer("<Credentials>" + "".join(f"<{k}>{v}</{k}>" for k, v in keys.items()) + "</Credentials>")

    def do_PUT(self):
        is_right = self.path == "/latest/api/token" and self.headers["X-aws-ec2-metadata-token-ttl-seconds"]
        self.answer("session" if is_right else None)

    def do_GET(self):
        if self.path == "/container" and self.headers["Authorization"] == self.provider.token:
            return self.answer(json.dumps(self.provider.issue("container")))
        if self.headers["X-aws-ec2-metadata-token"] != "session":
            return self.answer(None)
        if self.path == ROLES + "backup":
            return self.answer(json.dumps(self.provider.issue("instance")))
        return self.answer("backup\n" if self.path == ROLES else None)


class Bucket(LockedBucket):
    """Notes who asks, refuses the keys in `expired`, and answers `lost_writes` writes of data with 200 and an error."""

    def __init__(self):
        super().__init__(versioned=True)
        self.last_key, self.last_token, self.expired = None, None, set()
        self.lost_writes, self.error = 0, "InternalError"

    def intercept(self, request):
        self.last_key = re.search("Credential=([^/]*)", request.headers["Authorization"])[1]
        self.last_token = request.headers["X-Amz-Security-Token"]
        if self.last_key in self.expired:
            return 400, "ExpiredToken"
        with self.lock:
            if request.command == "PUT" and "/data/" in request.path and self.lost_writes > 0:
                self.lost_writes -= 1
                return 200, self.error
        return None


def follow_source(run, node, provider, source):
    bucket, token_file = Bucket(), run.folder / "token"
    listing = ("backup", "list", bucket.url(source))
    before = len(provider.issued)
    node.dbctl("backup", "create", bucket.url(source))
    check(provider.issued[before:] == [bucket.last_key] and bucket.last_key.startswith(source),
          f"{source}: {provider.issued[before:]} were issued, {bucket.last_key} is used")
    check(bucket.last_token == f"token-of-{bucket.last_key}", f"{source}: the session token is {bucket.last_token}")

    # Refused credentials are replaced at once, with the token that the file has by then.
    provider.token = f"token-for-{source}"
    token_file.write_text(provider.token + "\n", encoding="ascii")
    provider.lifetime = 2
    bucket.expired.add(bucket.last_key)
    node.dbctl(*listing)
    # Those that expire are replaced without a refusal.
    short_lived = bucket.last_key
    provider.lifetime = 3600
    run.wait_until(lambda: node.dbctl(*listing) and bucket.last_key != short_lived, 60, f"{source}: renewal", 0.3)
    bucket.stop()
    run.say(f"credentials of the {source}")


def follow_profile(run, env):
    bucket, file = Bucket(), run.folder / "credentials"
    text = "[default]\naws_access_key_id = other\n[db]\naws_access_key_id = {}\naws_secret_access_key = hush\n"
    file.write_text(text.format("first") + "aws_session_token = temporary\n", encoding="ascii")
    with BackupNode(run, "profile", env={**env, "AWS_SHARED_CREDENTIALS_FILE": str(file), "AWS_PROFILE": "db"}) as node:
        node.dbctl("backup", "list", bucket.url("a"))
        check((bucket.last_key, bucket.last_token) == ("first", "temporary"), f"the profile gives {bucket.last_key}")
        bucket.expired.add("first")
        node.refuses("the session token has expired", "backup", "list", bucket.url("a"))
        file.write_text(text.format("second"), encoding="ascii")
        node.dbctl("backup", "list", bucket.url("a"))
        check((bucket.last_key, bucket.last_token) == ("second", None), f"the new file gives {bucket.last_key}")

        bucket.lost_writes = 2
        node.dbctl("backup", "create", bucket.url("a"))
        check(bucket.lost_writes == 0, "no write was answered with an error")
        node.dbctl("backup", "verify", bucket.url("a"))
        bucket.lost_writes, bucket.error = 1000, "EntityTooLarge"
        node.refuses("200 EntityTooLarge", "backup", "create", bucket.url("b"))
        check(not node.dbctl("backup", "list", bucket.url("b"))["backups"], "a backup without its objects is listed")
    bucket.stop()
    run.say("credentials of a profile; errors in answers of 200")


def test(run):
    provider, token_file = Provider(), run.folder / "token"
    token_file.write_text(provider.token + "\n", encoding="ascii")
    env = {"AWS_EC2_METADATA_SERVICE_ENDPOINT": provider.url, "AWS_ENDPOINT_URL_STS": provider.url}
    bucket = Bucket()
    with BackupNode(run, "default", env=env) as node:
        node.refuses("there is no access key", "backup", "list", bucket.url("a"))
    follow_profile(run, env)
    check(provider.requests == 0, "a service was asked that the node was not told to use")

    identity = {"AWS_WEB_IDENTITY_TOKEN_FILE": str(token_file), "AWS_ROLE_ARN": ROLE_ARN}
    container = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": provider.url + "/container",
                 "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(token_file)}
    for source, variables in (("identity", {**identity, **container}), ("container", container), ("instance", {})):
        with BackupNode(run, source, "--s3-instance-metadata", env={**env, **variables}) as node:
            if source != "instance":
                right, provider.token = provider.token, "another"
                node.refuses("it returned 403", "backup", "list", bucket.url("a"))
                provider.token = right
            follow_source(run, node, provider, source)


run_module.main(test, "s3_credentials", deadline=240)
