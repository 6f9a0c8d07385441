#!/usr/bin/env bash
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
case ${1:-} in -h | --help) echo "usage: ./dev fmt
Formats the C++ lines changed since the branch left main with clang-format."; exit 0 ;; esac
format=$(command -v clang-format-14 || command -v clang-format) || die "clang-format is missing: apt-get install clang-format-14"
cd "$ROOT"
git diff -U0 --diff-filter=AM "$(git merge-base main HEAD)" -- '*.cc' '*.h' |
  "${format/clang-format/clang-format-diff}" -p1 -i -binary "$format"
git ls-files --others --exclude-standard '*.cc' '*.h' | xargs -r "$format" -i
