#!/usr/bin/env bash
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
if [[ ! " $* " =~ \ (-h|--help)\  ]]; then
  ensure_packages "${HARNESS_PACKAGES[@]}"
  build "$PRESET" dbserver dbctl
fi
# It takes no turn, because it pauses for the commands that do.
exec nice -n 10 "$ROOT/tools/dev/hunt.py" --build "$ROOT/build/$PRESET" "$@"
