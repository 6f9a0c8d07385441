#!/usr/bin/env bash
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
case ${1:-} in -h | --help) echo "usage: ./dev setup
Installs the Debian packages that building, running and testing need. If GCC 16, CMake 4.4 or Node.js 26 is missing,
micromamba installs it in ~/.cache/orrery. Does nothing when all are there."; exit 0 ;; esac
ensure_packages "${HARNESS_PACKAGES[@]}" libgtest-dev curl e2fsprogs
say "All packages are installed."
