"""Checks the syntax of C++ files with the options and the precompiled header of their library. A header is checked
without the files that include it."""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys

import unity_groups

PRECOMPILED = re.compile(r"-Winvalid-pch -include \S*orrery_precompiled_(\w+?)(?:_profiled|_cold)?\.dir\S*")


def changed_files() -> list[str]:
    listings = (["diff", "--name-only", "HEAD"], ["ls-files", "--others", "--exclude-standard"])
    paths = [path for words in listings for path in subprocess.check_output(["git", *words], text=True).splitlines()]
    return [path for path in paths if path.endswith((".cc", ".h")) and os.path.exists(path)]


def commands_by_source(build: pathlib.Path) -> dict[str, str]:
    members = {unit: group for units in unity_groups.configured_units(build).values() for unit, group in units.items()}
    entries = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    return {source: entry["command"] for entry in entries for source in members.get(entry["file"], [entry["file"]])}


def command_for(path: str, commands: dict[str, str]) -> str:
    """A header or a new source gets the command of the source with the most similar path."""
    path = path.replace("/include/orrery/", "/src/")
    return commands[max(commands, key=lambda source: len(os.path.commonprefix([source, path])))]


def is_current(output: pathlib.Path, inputs: list[str]) -> bool:
    try:
        return all(os.stat(path).st_mtime_ns < output.stat().st_mtime_ns for path in inputs)
    except FileNotFoundError:
        return False


def precompile(header: str, words: list[str], directory: pathlib.Path) -> list[str]:
    """Updates a separate precompiled header, because the build's may be stale or in use. Returns its options."""
    stub, output, dependencies = (directory / f"{header}.{suffix}" for suffix in ("hxx", "hxx.gch", "d"))
    if not dependencies.exists() or not is_current(
            output, shlex.split(dependencies.read_text(encoding="utf-8").replace("\\\n", ""))[1:]):
        shared = [word for word in words if not word.startswith("-D") or word.startswith(("-D_GLIBCXX", "-DGTEST"))]
        stub.write_text(f"#include <precompiled/{header}.h>\n", encoding="utf-8")
        command = [*shared, "-x", "c++-header", str(stub), "-MD", "-MF", str(dependencies)]
        if subprocess.run([*command, "-o", str(output)], capture_output=True).returncode != 0:
            return []  # the files that include the faulty header report its errors
    return ["-include", str(stub)]


def checking_command(command: str, directory: pathlib.Path) -> list[str]:
    words = shlex.split(PRECOMPILED.sub("", command))
    words = [words[0], "-isystem", str(directory), *words[1:words.index("-o")], "-O2"]  # for one precompiled header
    header = PRECOMPILED.search(command)
    return [*words, *(precompile(header[1], words, directory) if header else []), "-fsyntax-only", "-x", "c++", "-"]


def errors_of(command: list[str], paths: list[str]) -> str:
    text = "".join(f'#include "{path}"\n' for path in paths)
    result = subprocess.run(command, input=text, capture_output=True, text=True)
    if result.returncode == 0:
        return ""
    errors = re.sub(r"In file included from <stdin>.*\n", "", result.stderr).replace(f"{unity_groups.ROOT}/", "")
    return errors or f"the compiler failed on {' '.join(paths)}\n"


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev check", description=__doc__)
    parser.add_argument("files", nargs="*", metavar="FILE", help="default: the files that differ from the last commit")
    parser.add_argument("--build", type=pathlib.Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    paths = options.files or changed_files()
    commands = commands_by_source(options.build)
    groups = collections.defaultdict(list)
    for path in paths:
        if not os.path.isfile(path) or not path.endswith((".cc", ".h")):
            parser.error(f"not a C++ file: {path}")
        groups[command_for(os.path.realpath(path), commands)].append(os.path.realpath(path))
    directory = options.build / "check"
    directory.mkdir(exist_ok=True)
    protos = map(str, pathlib.Path("proto").rglob("*.proto"))
    subprocess.run(["protoc", "-Iproto", f"--cpp_out={directory}", *protos], check=True)
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        checking = (checking_command(command, directory) for command in groups)
        errors = "".join(pool.map(errors_of, checking, groups.values()))
    if options.format == "json":
        print(json.dumps({"files": paths, "errors": errors.splitlines()}))
    else:
        print(errors or f"No errors in {len(paths)} files.")
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
