"""Records which files have passed a check, by checksums that do not change when files move."""

import hashlib
import pathlib
import re

INCLUDE = re.compile(rb'^#include ["<](?:[^">\n]*/)?([^">/\n]*)[">].*\n', re.MULTILINE)


def checksum(rules: bytes, content: bytes) -> str:
    """The directories and the order of included headers do not count, because moving a header changes both."""
    parts = [rules, INCLUDE.sub(b"", content), *sorted(INCLUDE.findall(content))]
    return hashlib.sha256(b"\0".join(parts)).hexdigest()[:24]


class Records:
    """Combines a committed list of checksums with the results of earlier runs in this checkout."""

    def __init__(self, committed: pathlib.Path, directory: pathlib.Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self._committed = committed
        self._local = directory / committed.name
        self._passed = {word for path in (self._committed, self._local) if path.exists()
                        for word in path.read_text(encoding="utf-8").split()}
        self._checksums: dict[str, str] = {}

    def has_passed(self, path: str, rules: bytes) -> bool:
        self._checksums[path] = checksum(rules, pathlib.Path(path).read_bytes())
        return self._checksums[path] in self._passed

    def add(self, path: str) -> None:
        """Records the content that has_passed saw, because the file may have been edited during the check."""
        self._passed.add(self._checksums[path])
        with self._local.open("a", encoding="utf-8") as local:
            local.write(f"{self._checksums[path]}\n")

    def write_committed(self) -> None:
        """Lists those files that has_passed was called for and that have passed by now."""
        passed = sorted(self._passed.intersection(self._checksums.values()))
        self._committed.write_text("".join(f"{line}\n" for line in passed), encoding="utf-8")
