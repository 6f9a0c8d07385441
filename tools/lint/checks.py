"""What check.sh and complete.sh share: the command line, the selection of files and the compiler's flags."""

import argparse
import concurrent.futures
import glob
import os
import pathlib
import subprocess
from collections.abc import Callable, Iterable
from typing import TypeVar

from records import Records

ROOT = pathlib.Path(__file__).resolve().parents[2]

Item = TypeVar("Item")


def parse_options(program: str, description: str) -> argparse.Namespace:
    """Also changes to the root of the tree, and makes the named files relative to it."""
    parser = argparse.ArgumentParser(prog=program, description=description)
    parser.add_argument("files", nargs="*", metavar="FILE", help="default: the files that have not passed as they are")
    parser.add_argument("--all", action="store_true", help="also check the files that have passed")
    parser.add_argument("--record", action="store_true", help="write the list of passed files, to be committed")
    options = parser.parse_args()
    if options.record and options.files:
        parser.error("--record applies to all files")
    for path in options.files:
        if not os.path.isfile(path):
            parser.error(f"no such file: {path}")
    options.files = [os.path.relpath(os.path.realpath(path), ROOT) for path in options.files]
    options.directory = pathlib.Path(os.environ.get("ORRERY_LINT_FOLDER", ROOT / "build" / "lint")).resolve()
    os.chdir(ROOT)
    return options


def all_files() -> list[str]:
    listing = subprocess.check_output(["git", "ls-files", "--cached", "--others", "--exclude-standard"], text=True)
    return sorted({path for path in listing.splitlines() if os.path.isfile(path)})


def pending(paths: Iterable[str], rules: bytes, records: Records, options: argparse.Namespace) -> list[str]:
    return [path for path in paths if not records.has_passed(path, rules) or options.all or options.files]


def compiler_flags(directory: pathlib.Path) -> list[str]:
    """Generates the headers of proto/ in `directory`, and returns flags with which any source compiles."""
    directory.mkdir(exist_ok=True)
    subprocess.run(["protoc", "-Iproto", f"--cpp_out={directory}", *glob.glob("proto/orrery/v1/*.proto")], check=True)
    (directory / "orrery_stop_words.inc").write_text('{"english", "a"},\n')  # the build generates the real lists
    for name in ("rocksdb", "pg_query"):
        subprocess.run([f"tools/dev/{name}.sh", "headers", directory / f"{name}_headers"], check=True)
    postgres = subprocess.check_output(["pg_config", "--includedir", "--includedir-server"], text=True).splitlines()
    libraries = [directory, directory / "rocksdb_headers", directory / "pg_query_headers", *postgres,
                 "/usr/include/libxml2"]
    # Debian's Abseil uses <cstdint> without including it.
    return ["-std=c++23", "-include", "cstdint", "-Iinclude", "-Isrc", "-Itests", '-DORRERY_VERSION=""',
            '-DORRERY_COMMIT=""', *(f"-isystem{path}" for path in libraries)]


def all_pass(check: Callable[[Item], bool], items: Iterable[Item]) -> bool:
    """Checks every item, with one at a time on each CPU."""
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return all(list(pool.map(check, items)))
