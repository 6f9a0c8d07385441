#!/bin/bash
# Installs a later PostgreSQL and pgvector from conda-forge in build/postgresql-VERSION, and prints its bin directory.
# Debian 12 has only version 15. The tests that compare with a later one are skipped where it cannot be installed.
#
# Usage: tools/dev/later_postgres.sh VERSION
# Exit status: 0 if the programs are there, 77 if micromamba is not on the PATH.
set -euo pipefail

[[ $# -eq 1 && $1 =~ ^[0-9]+$ ]] || { echo "usage: $0 VERSION, for example 17" >&2; exit 2; }
prefix=$(cd "$(dirname "$0")/../.." && pwd)/build/postgresql-$1
if [ ! -x "$prefix/bin/postgres" ]; then
  command -v micromamba >/dev/null || { echo "installing PostgreSQL $1 requires micromamba" >&2; exit 77; }
  micromamba create -q -y -p "$prefix" -c conda-forge "postgresql=$1" pgvector >&2
fi
echo "$prefix/bin"
