"""Runs clang-tidy on C++ sources, flake8 on Python files, and mypy on those outside tests/. The files listed in
tools/lint/older_files.txt are exempt, and tools/lint/passed.txt lists the files that have passed."""

import argparse
import collections
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import checks
import unity_groups
from records import Records

# The sources are included by a generated file, so clang-tidy regards them as headers.
CLANG_TIDY = ["clang-tidy-14", "--quiet", "--config-file=.clang-tidy", "--checks=-bugprone-suspicious-include",
              r"--header-filter=\.cc$"]
FINDING = re.compile(r"^(.+?):\d+:\d+: (?:error|warning): ", re.MULTILINE)


def library_of(path: str) -> pathlib.Path:
    return next(parent for parent in pathlib.Path(path).parents if (parent / "CMakeLists.txt").exists())


def groups_of(paths: list[str]) -> list[list[str]]:
    """Groups sources as the build does. Most of clang-tidy's time goes into headers, which a group reads once."""
    libraries = collections.defaultdict(list)
    for path in paths:
        libraries[library_of(path)].append(pathlib.Path(path))
    groups = [list(map(str, group)) for sources in libraries.values() for group in unity_groups.divide(sources)]
    return sorted(groups, key=len, reverse=True)


def check_group(group: list[str], flags: list[str], records: Records) -> bool:
    with tempfile.NamedTemporaryFile("w", suffix=".cc") as unit:
        unit.writelines(f'#include "{checks.ROOT / path}"\n' for path in group)
        unit.flush()
        result = subprocess.run([*CLANG_TIDY, unit.name, "--", *flags], capture_output=True, text=True)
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


def check_cpp(paths: list[str], options: argparse.Namespace, records: Records) -> bool:
    pending = checks.pending(paths, pathlib.Path(".clang-tidy").read_bytes(), records, options)
    print(f"lint: checking {len(pending)} C++ files", flush=True)
    flags = checks.compiler_flags(options.directory / "proto") if pending else []
    return checks.all_pass(lambda group: check_group(group, flags, records), groups_of(pending))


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
               check_cpp([path for path in paths if path.endswith(".cc")], options, records)]
    if options.record:
        records.write_committed()
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
