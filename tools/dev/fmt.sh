#!/usr/bin/env bash
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
case ${1:-} in -h | --help) echo "usage: ./dev fmt
Formats C++ files with clang-format. In the files of tools/lint/older_files.txt, it formats only the lines that have
changed since the branch left main. Generated tables are not formatted."; exit 0 ;; esac
format=$(command -v clang-format-14 || command -v clang-format) || die "clang-format is missing: apt-get install clang-format-14"
cd "$ROOT"
mapfile -t older < <(grep -E '[.](cc|h)$' tools/lint/older_files.txt | xargs grep -sL '^// Generated ')
git diff -U0 --diff-filter=AM "$(git merge-base main HEAD)" -- "${older[@]}" |
  "${format/clang-format/clang-format-diff}" -p1 -i -binary "$format"
git ls-files --cached --others --exclude-standard '*.cc' '*.h' | grep -vxFf tools/lint/older_files.txt |
  { xargs grep -sL '^// Generated ' || true; } | xargs -r -n 200 -P "$(nproc)" "$format" -i
