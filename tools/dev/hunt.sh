#!/usr/bin/env bash
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
if [[ ! " $* " =~ \ (-h|--help)\  ]]; then
  ensure_packages "${HARNESS_PACKAGES[@]}"
  build "$PRESET" dbserver dbctl
fi
# It takes no turn, because it uses only the CPU time that builds and tests leave.
exec nice -n 19 "$ROOT/tools/dev/hunt.py" --build "$ROOT/build/$PRESET" "$@"
