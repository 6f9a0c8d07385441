"""Checks that each C++ file of include/ and src/ compiles without the precompiled headers and the other sources of its
unity group, which can hide a missing include. tools/lint/complete.txt lists the files that have passed."""

import pathlib
import subprocess
import sys

import checks
from records import Records


def main() -> int:
    options = checks.parse_options("complete.sh", __doc__)
    records = Records(pathlib.Path("tools/lint/complete.txt"), options.directory)
    paths = options.files or [path for path in checks.all_files() if path.startswith(("include/", "src/"))]
    pending = checks.pending((path for path in paths if path.endswith((".cc", ".h"))), b"", records, options)
    print(f"complete: checking {len(pending)} files", flush=True)
    command = ["g++", "-w", "-fsyntax-only", *checks.compiler_flags(options.directory / "complete"), "-x", "c++"]

    def compiles(path: str) -> bool:
        result = subprocess.run([*command, "-include", path, "/dev/null"], capture_output=True, text=True)
        if result.returncode == 0:
            records.add(path)
        else:
            print(f"{result.stderr}{path} does not compile by itself", flush=True)
        return result.returncode == 0

    passed = checks.all_pass(compiles, pending)
    if options.record:
        records.write_committed()
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
