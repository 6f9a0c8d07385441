#!/usr/bin/env bash
# released.sh COMMIT: prints the directory with dbserver and dbctl of a released commit. They are built from the git
# history once and cached for all checkouts.
set -euo pipefail
case ${1:---help} in -h | --help) sed -n '2,3s/^# //p' "${BASH_SOURCE[0]}"; exit 0 ;; esac
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/orrery/releases
mkdir -p "$cache"
exec {lock}>"$cache/lock"
flock "$lock"
if [ ! -d "$cache/$1" ]; then
  git -C "$root" cat-file -e "$1^{commit}" || { echo "commit $1 is missing: git fetch --unshallow" >&2; exit 1; }
  echo "Building release $1, once." >&2
  source=$(mktemp -d "$cache/source.XXXXXX")
  trap 'rm -rf "$source"' EXIT
  git clone -q --shared --no-checkout "$root" "$source"
  git -C "$source" checkout -q --detach "$1"
  # Earlier releases are built with Debian's compilers and CMake.
  PATH=/usr/bin:$PATH "$source/dev" build --preset dev dbserver dbctl >&2
  mv "$source/build/dev/bin" "$cache/$1"
fi
echo "$cache/$1"
