"""A bucket with an object lock, as much of it as backups meet. Two sorts: `versioned`, as Amazon's, where a deletion
hides the object behind a marker, whatever is locked stays below it, and to delete a version is refused; and one that
refuses every deletion, and every other object under the same name, as buckets with a retention policy do."""

import base64
import hashlib
import http.server
import threading
import urllib.parse
from xml.sax.saxutils import escape

_PAGE = 50
_DENIED = "Access Denied because object protected by object lock."


class LockedBucket:
    """Serves /bucket/… on a free port of 127.0.0.1 until `stop`. Signatures are not looked at."""

    def __init__(self, versioned, tls=None):
        self.versioned = versioned
        self.locked = True  # false: the retention of everything is over
        self.versions = {}  # name: all that was stored there, the newest last; None is a marker
        self.refusals = 0
        self.lock = threading.Lock()
        handler = type("Handler", (_Handler,), {"bucket": self})
        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        self._server.daemon_threads = True
        self._scheme = "https" if tls else "http"
        if tls:
            self._server.socket = tls.wrap_socket(self._server.socket, server_side=True)
        self._thread = threading.Thread(target=self._server.serve_forever, daemon=True)
        self._thread.start()

    def url(self, prefix):
        return f"s3://bucket/{prefix}?endpoint={self._scheme}://127.0.0.1:{self._server.server_port}"

    def present(self):
        """Names that a listing shows."""
        with self.lock:
            return sorted(name for name, all_of_it in self.versions.items() if all_of_it and all_of_it[-1] is not None)

    def take_markers_away(self):
        """What an operator does after somebody has deleted everything."""
        with self.lock:
            for all_of_it in self.versions.values():
                while all_of_it and all_of_it[-1] is None:
                    all_of_it.pop()

    def stop(self):
        self._server.shutdown()
        self._server.server_close()
        self._thread.join(10)

    def intercept(self, request):
        """For subclasses: the status and the error code to answer with instead of serving the request, or None."""
        del request

    def put(self, name, body):
        with self.lock:
            all_of_it = self.versions.setdefault(name, [])
            if self.locked and not self.versioned and all_of_it:
                self.refusals += 1
                return False
            all_of_it.append(body)
            return True

    def delete(self, name, version):
        """The answer's status, and whether a marker was made."""
        with self.lock:
            all_of_it = self.versions.get(name, [])
            if self.versioned and version is None:
                all_of_it.append(None)
                return 204, True
            if self.locked and all_of_it:
                self.refusals += 1
                return 403, False
            self.versions.pop(name, None)
            return 204, False


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    bucket = None  # a LockedBucket

    def log_message(self, *_):
        pass

    def _answer(self, status, body=b"", **headers):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)

    def _refuse(self, status, code, message):
        self._answer(status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode())

    def parse_request(self):
        if not super().parse_request():
            return False
        refusal = self.bucket.intercept(self)
        if refusal:
            self.rfile.read(int(self.headers["Content-Length"] or 0))
            self._refuse(*refusal, "no")
        return not refusal

    def _target(self):
        """The object's name and the query."""
        parts = urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(parts.query, keep_blank_values=True))
        return urllib.parse.unquote(parts.path).removeprefix("/bucket/"), query

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        digest = base64.b64encode(hashlib.md5(body).digest()).decode()
        if self.headers["Content-MD5"] != digest:  # which Amazon wants where objects are locked
            return self._refuse(400, "InvalidRequest", "Content-MD5 is required where objects are locked")
        stored = self.bucket.put(self._target()[0], body)
        return self._answer(200, ETag=f'"{digest}"') if stored else self._refuse(403, "AccessDenied", _DENIED)

    def do_DELETE(self):
        name, query = self._target()
        status, is_marker = self.bucket.delete(name, query.get("versionId"))
        if status == 403:
            return self._refuse(403, "AccessDenied", _DENIED)
        return self._answer(status, **({"x_amz_delete_marker": "true"} if is_marker else {}))

    def do_GET(self):
        name, query = self._target()
        if "list-type" in query:
            return self._list(query)
        with self.bucket.lock:
            body = (self.bucket.versions.get(name) or [None])[-1]
        return self._refuse(404, "NoSuchKey", "no") if body is None else self._answer(200, body)

    def _list(self, query):
        after = query.get("continuation-token") or query.get("start-after", "")
        names = [name for name in self.bucket.present() if name.startswith(query["prefix"]) and name > after]
        page = names[:_PAGE]
        xml = "".join(f"<Contents><Key>{escape(name)}</Key><Size>1</Size></Contents>" for name in page)
        rest = len(names) > len(page)
        xml += f"<IsTruncated>{str(rest).lower()}</IsTruncated>"
        xml += f"<NextContinuationToken>{escape(page[-1])}</NextContinuationToken>" if rest else ""
        return self._answer(200, f"<ListBucketResult>{xml}</ListBucketResult>".encode())
