#!/usr/bin/python3
"""Checks that the links and repository paths in the tracked Markdown files exist, and that the guide is short.

A relative link must lead to a tracked file or directory, and its #fragment to a heading of that page.

A code span is taken for a repository path if it is one word of path characters and either
  * ends in the extension of a source file (.h, .cc, .py, .md, ...), or
  * begins with ../ or with a directory that exists beside the page, in the root, in src/ or in include/orrery/.
It must exist in one of these four places, or be the last components of a tracked path. It may use * and {a,b}, and
may leave out the extension of a source file.

Not checked are code blocks, URLs, paths on a user's machine (/, ~ or ./ at the start, or any other first directory),
words with placeholders, and build outputs (whatever .gitignore matches).

Exit status: 0 if everything holds, 1 if something does not, 2 if the check could not run.
"""
import argparse
import dataclasses
import fnmatch
import json
import pathlib
import posixpath
import re
import subprocess
import sys
import urllib.parse
from collections.abc import Iterator

GUIDE_WORDS_MAX = 55_000  # as wc counts them
BASES = ("", "src", "include/orrery")
SOURCE_EXTENSIONS = (".h", ".cc", ".py", ".sh", ".md", ".proto", ".cmake", ".sqltest")

FENCE = re.compile(r"\s*(`{3,}(?=[^`]*$)|~{3,})")
CODE_SPAN = re.compile(r"(?<!`)(`+)(?!`)((?:[^\n]|\n(?!\s*\n))+?)(?<!`)\1(?!`)")
LINK = re.compile(r"\]\(\s*<?([^\s()<>]+)>?(?:\s+\"[^\"]*\")?\s*\)|^ {0,3}\[[^\]^\n]+\]:[ \t]+(\S+)$", re.M)
HEADING = re.compile(r"^#{1,6} +(.+?)[ #]*$", re.M)
PATH_WORD = re.compile(r"(?!\./)([\w.*{][\w.*{},/+-]*)(?::\d+)?", re.ASCII)
BRACES = re.compile(r"\{([^{}]*)\}")


@dataclasses.dataclass(frozen=True, order=True)
class Finding:
    file: str
    line: int
    kind: str  # link, anchor or path
    target: str


class Repository:
    """The tracked files of a checkout."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        listing = subprocess.run(["git", "ls-files", "-z"], cwd=root, check=True, stdout=subprocess.PIPE, text=True)
        self.files = {name for name in listing.stdout.split("\0") if name and (root / name).exists()}
        self.directories = {str(parent) for name in self.files for parent in pathlib.PurePosixPath(name).parents}
        self.paths = self.files | self.directories
        self.suffixes = {path.split("/", skip)[-1] for path in self.paths for skip in range(path.count("/") + 1)}

    def prose(self, page: str) -> str:
        """The page with its fenced code blocks blanked out. Line numbers are preserved."""
        lines = []
        opening = ""
        for line in (self.root / page).read_text(encoding="utf-8").split("\n"):
            fence = FENCE.match(line)
            lines.append("" if opening or fence else line)
            if fence and not opening:
                opening = fence[1]
            elif fence and fence[1].startswith(opening) and line.strip() == fence[1]:
                opening = ""
        return "\n".join(lines)

    def anchors(self, page: str) -> set[str]:
        """The fragments that GitHub derives from the page's headings."""
        anchors: set[str] = set()
        for heading in HEADING.findall(self.prose(page)):
            title = re.sub(r"\]\([^)]*\)", "", heading)
            anchor = first = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
            repeats = 0
            while anchor in anchors:
                repeats += 1
                anchor = f"{first}-{repeats}"
            anchors.add(anchor)
        return anchors

    def is_ignored(self, path: str) -> bool:
        command = ["git", "check-ignore", "--quiet", "--", path]
        return subprocess.run(command, cwd=self.root, check=False, stderr=subprocess.DEVNULL).returncode == 0


def join(base: str, path: str) -> str:
    return posixpath.normpath(posixpath.join(base, path))


def expand_braces(word: str) -> list[str]:
    braces = BRACES.search(word)
    if not braces:
        return [word]
    before, after = word[:braces.start()], word[braces.end():]
    return [path for choice in braces[1].split(",") for path in expand_braces(before + choice + after)]


def is_repository_path(repository: Repository, bases: list[str], path: str) -> bool:
    if posixpath.splitext(path)[1] in SOURCE_EXTENSIONS:
        return True
    first, slash, _ = path.partition("/")
    return bool(slash) and any(join(base, first) in repository.directories for base in bases)


def path_exists(repository: Repository, bases: list[str], path: str) -> bool:
    names = [path.rstrip("/")] if path.endswith("/") else [path, *(path + end for end in SOURCE_EXTENSIONS)]
    candidates = [*names, *(join(base, name) for name in names for base in bases)]
    if "*" in path:
        return any(fnmatch.filter(repository.suffixes, pattern) for pattern in candidates)
    return not repository.suffixes.isdisjoint(candidates)


def line_of(match: re.Match[str]) -> int:
    return match.string.count("\n", 0, match.start()) + 1


def check_paths(repository: Repository, page: str, text: str) -> Iterator[Finding]:
    bases = [posixpath.dirname(page), *BASES]
    for span in CODE_SPAN.finditer(text):
        word = PATH_WORD.fullmatch(span[2])
        for path in expand_braces(word[1]) if word else []:
            if (is_repository_path(repository, bases, path) and not path_exists(repository, bases, path)
                    and not repository.is_ignored(path)):
                yield Finding(page, line_of(span), "path", path)


def check_links(repository: Repository, page: str, text: str) -> Iterator[Finding]:
    without_code = CODE_SPAN.sub(lambda span: "\n" * span[0].count("\n"), text)
    for link in LINK.finditer(without_code):
        target = link[1] or link[2]
        if re.match(r"[a-zA-Z][\w+.-]*:|//", target):
            continue
        path, _, fragment = (urllib.parse.unquote(part) for part in target.partition("#"))
        base = "" if path.startswith("/") else posixpath.dirname(page)
        destination = join(base, path.lstrip("/")) if path else page
        if destination not in repository.paths:
            yield Finding(page, line_of(link), "link", target)
        elif fragment and destination.endswith(".md") and fragment not in repository.anchors(destination):
            yield Finding(page, line_of(link), "anchor", target)


def check(repository: Repository, pages: list[str]) -> list[Finding]:
    findings: list[Finding] = []
    for page in pages:
        text = repository.prose(page)
        findings += check_links(repository, page, text)
        findings += check_paths(repository, page, text)
    return sorted(findings)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path(__file__).resolve().parent.parent,
                        metavar="DIR", help="the checkout (default: the one that contains this script)")
    parser.add_argument("--format", choices=("text", "json"), default="text", help="of the findings (default: text)")
    options = parser.parse_args()
    try:
        repository = Repository(options.root)
        pages = sorted(name for name in repository.files if name.endswith(".md"))
        findings = check(repository, pages)
        words = sum(len(page.read_bytes().split()) for page in (options.root / "docs/guide").glob("*.md"))
    except (OSError, UnicodeDecodeError, subprocess.CalledProcessError) as error:
        print(f"check_docs: cannot read the checkout {options.root}: {error}", file=sys.stderr)
        return 2
    if options.format == "json":
        print(json.dumps({"pages": len(pages), "findings": [dataclasses.asdict(finding) for finding in findings]}))
    else:
        for finding in findings:
            print(f"{finding.file}:{finding.line}: {finding.kind} does not exist: {finding.target}")
        print(f"pages: {len(pages)}, findings: {len(findings)}", file=sys.stderr)
    if words > GUIDE_WORDS_MAX:
        print(f"docs/guide has {words} words, and may have {GUIDE_WORDS_MAX}", file=sys.stderr)
    return 1 if findings or words > GUIDE_WORDS_MAX else 0


if __name__ == "__main__":
    sys.exit(main())
