#!/usr/bin/env bash
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
case ${1:-} in -h | --help) echo "usage: ./dev lint [--all | --record | FILE…]
Runs tools/tidy on the whole tree (layer dependencies, banned identifiers, sizes, document titles), and clang-tidy,
clang-format, flake8 and mypy on new and changed files.
tools/lint/check.sh --help describes the options."; exit 0 ;; esac
ensure_packages "${LINTERS[@]}"
build "$PRESET" tidy
"$ROOT/build/$PRESET/bin/tidy" "$ROOT"
locked "the linters" "$ROOT/tools/lint/check.sh" "$@"
