#!/usr/bin/python3
"""Moves files, and updates the #include lines, documents and lists that name them. Reads lines of the form `FROM TO`
from standard input, with paths relative to the root of the tree. The names of the files should stay the same."""

import argparse
import os
import pathlib
import re
import subprocess
import sys

PATH = re.compile(r"(?<![\w-])\w[\w/-]*\.\w+")
INCLUDE_BLOCK = re.compile(r'(?:^#include ".*\n)+', re.MULTILINE)
PREFIXES = ("", "src/", "include/", "include/orrery/", "tests/")


def spellings(moves: dict[str, str]) -> dict[str, str]:
    return {old.removeprefix(prefix): new.removeprefix(prefix) for old, new in moves.items() for prefix in PREFIXES
            if old.startswith(prefix) and new.startswith(prefix)}


def rewrite(text: str, renamed: dict[str, str], only_includes: bool) -> str:
    def rename(part: str) -> str:
        return PATH.sub(lambda path: renamed.get(path[0], path[0]), part)

    def rename_block(block: re.Match[str]) -> str:
        lines = block[0].splitlines(keepends=True)
        return "".join(sorted(map(rename, lines)) if lines == sorted(lines) else map(rename, lines))

    return INCLUDE_BLOCK.sub(rename_block, text) if only_includes else rename(text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.parse_args()
    os.chdir(pathlib.Path(__file__).resolve().parents[2])
    moves = {}
    for line in filter(str.strip, sys.stdin):
        words = line.split()
        if len(words) != 2 or not os.path.isfile(words[0]) or os.path.exists(words[1]):
            parser.error(f"expected an existing file and an unused path: {line.strip()}")
        moves[words[0]] = words[1]
    for old, new in moves.items():
        pathlib.Path(new).parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(["git", "mv", old, new], check=True)
    renamed = spellings(moves)
    for path in map(pathlib.Path, subprocess.check_output(["git", "ls-files"], text=True).splitlines()):
        is_cpp = path.suffix in (".h", ".cc", ".inc")
        if path.is_file() and (is_cpp or path.suffix in (".md", ".txt", ".py", ".sh", ".cmake")):
            text = path.read_bytes().decode("latin-1")
            if (changed := rewrite(text, renamed, is_cpp)) != text:
                path.write_bytes(changed.encode("latin-1"))
    print(f"Moved {len(moves)} files.")


if __name__ == "__main__":
    main()
