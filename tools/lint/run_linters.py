"""Runs clang-format and clang-tidy on C++ sources and headers, flake8 on Python files, and mypy on those outside
tests/. The files listed in tools/lint/older_files.txt are exempt, and tools/lint/passed.txt lists the files that have
passed."""

import argparse
import collections
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import checks
import unity_groups
from records import Records

# These settings only relax .clang-tidy, so they do not belong to the checksums of the files that have passed.
RELAXED_CHECKS = ("-bugprone-suspicious-include,-bugprone-suspicious-stringview-data-usage,"
                  "-bugprone-throwing-static-initialization,-bugprone-unchecked-optional-access")
RELAXED_OPTIONS = "  - { key: readability-identifier-naming.VariableIgnoredRegexp, value: 'status_macro_' }\n"
CLANG_TIDY = ["clang-tidy-22", "--quiet", f"--checks={RELAXED_CHECKS},clang-diagnostic-thread-safety*",
              f"--config={(checks.ROOT / '.clang-tidy').read_text(encoding='utf-8')}{RELAXED_OPTIONS}"]
# Their macros or private names conflict with those of other libraries.
CONFLICTING_HEADERS = ("src/sql/parser/", "src/sql/types/", "tests/")
FINDING = re.compile(r"^(.+?):\d+:\d+: (?:error|warning): ", re.MULTILINE)


def library_of(path: str) -> pathlib.Path:
    return next(parent for parent in pathlib.Path(path).parents if (parent / "CMakeLists.txt").exists())


def groups_of(paths: list[str]) -> list[list[str]]:
    """Groups sources as the build does. Most of clang-tidy's time goes into headers, which a group reads once."""
    libraries = collections.defaultdict(list)
    headers = collections.defaultdict(list)
    for path in paths:
        if path.endswith(".cc"):
            libraries[library_of(path)].append(pathlib.Path(path))
        else:
            headers[library_of(path) if path.startswith(CONFLICTING_HEADERS) else None].append(path)
    groups = [list(map(str, group)) for sources in libraries.values() for group in unity_groups.divide(sources)]
    return sorted([*groups, *headers.values()], key=len, reverse=True)


def clang_flags(directory: pathlib.Path) -> list[str]:
    """clang-tidy reads the standard library of the compiler that builds the programs."""
    libgcc = pathlib.Path(subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True).strip())
    return [*checks.compiler_flags(directory), f"--gcc-install-dir={libgcc.parent}", "-Wno-everything",
            "-Wthread-safety"]


def check_group(group: list[str], flags: list[str], records: Records) -> bool:
    # A generated file includes the group, so clang-tidy also regards the sources as headers.
    command = [*CLANG_TIDY, f"--header-filter=[.]{group[0].rpartition('.')[2]}$",
               f"--line-filter={json.dumps([{'name': path} for path in group])}"]
    with tempfile.NamedTemporaryFile("w", suffix=".cc") as unit:
        unit.writelines(f'#include "{checks.ROOT / path}"\n' for path in group)
        unit.flush()
        result = subprocess.run([*command, unit.name, "--", *flags], capture_output=True, text=True)
    output = result.stdout.replace(f"{checks.ROOT}/", "")
    if "[clang-diagnostic-error]" in output and len(group) > 1:
        # The sources may conflict only with each other, as two programs do.
        middle = len(group) // 2
        return all([check_group(half, flags, records) for half in (group[:middle], group[middle:])])
    failed = set(FINDING.findall(output))
    if result.returncode != 0:
        if result.returncode != 1 or not failed or not failed.issubset(group):
            print(f"{output}{result.stderr}clang-tidy failed on {' '.join(group)}", flush=True)
            return False
        print(output, end="", flush=True)
    for path in set(group) - failed:
        records.add(path)
    return result.returncode == 0


def is_formatted(path: str) -> bool:
    """The layout of a generated table is that of its generator."""
    text = pathlib.Path(path).read_bytes()
    if text.startswith(b"// Generated ") or subprocess.check_output(["clang-format-14", path]) == text:
        return True
    print(f"{path}: error: not formatted; run ./dev fmt", flush=True)
    return False


def check_cpp(paths: list[str], options: argparse.Namespace, records: Records) -> bool:
    pending = checks.pending(paths, pathlib.Path(".clang-tidy").read_bytes(), records, options)
    print(f"lint: checking {len(pending)} C++ files", flush=True)
    flags = clang_flags(options.directory / "proto") if pending else []
    formatted = list(filter(is_formatted, pending))
    passed = checks.all_pass(lambda group: check_group(group, flags, records), groups_of(formatted))
    return passed and formatted == pending


def check_python(paths: list[str], options: argparse.Namespace, records: Records) -> bool:
    pending = checks.pending(paths, pathlib.Path(".flake8").read_bytes(), records, options)
    print(f"lint: checking {len(pending)} Python files", flush=True)
    commands = [["flake8", *pending]] if pending else []
    typed = [path for path in paths if not path.startswith("tests/")]
    if not set(typed).isdisjoint(pending):  # a changed signature also affects the callers
        commands.append(["mypy", "--strict", "--follow-imports=silent", "--no-error-summary",
                         "--cache-dir", os.fspath(options.directory / "mypy"), *typed])
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    environment["MYPYPATH"] = "tools/dev:tests/cluster"
    if any([subprocess.run(command, env=environment).returncode for command in commands]):
        return False
    for path in pending:
        records.add(path)
    return True


def main() -> int:
    options = checks.parse_options("check.sh", __doc__)
    records = Records(pathlib.Path("tools/lint/passed.txt"), options.directory)
    exempt = set(pathlib.Path("tools/lint/older_files.txt").read_text(encoding="utf-8").splitlines())
    paths = options.files or [path for path in checks.all_files() if path not in exempt]
    results = [check_python([path for path in paths if path.endswith(".py")], options, records),
               check_cpp([path for path in paths if path.endswith((".cc", ".h"))], options, records)]
    if options.record:
        records.write_committed()
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
