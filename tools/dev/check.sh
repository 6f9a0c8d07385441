#!/usr/bin/env bash
# Takes no lock and writes only to build/PRESET/check, so it can run during a build.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
case ${1:-} in
  -h | --help) ;;
  *) ensure_packages libgtest-dev && configure "$PRESET" ;;
esac
exec /usr/bin/python3 -B "$ROOT/tools/dev/check_syntax.py" --build "$ROOT/build/$PRESET" "$@"
