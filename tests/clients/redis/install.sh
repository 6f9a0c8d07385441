#!/usr/bin/env bash
# Installs the Node.js and Python libraries of this directory into build/redis_libraries, unless they are there.
set -euo pipefail
from=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
to=$from/../../../build/redis_libraries
# Debian's Python libraries are older, but need no second package manager.
source=debian
! command -v micromamba >/dev/null || source=conda-forge
wanted="$source $(cat "$from/package-lock.json" "$from/install.sh" | sha256sum)"
[ "$wanted" != "$(cat "$to/installed" 2>/dev/null)" ] || exit 0
rm -rf "$to"
mkdir -p "$to"
cd "$to"
cp "$from/package.json" "$from/package-lock.json" .
npm ci --no-audit --no-fund --ignore-scripts --loglevel error
if [ $source = conda-forge ]; then
  micromamba create -q -y -p "$PWD/python" -c conda-forge \
    python=3.12 celery=5.6.3 django-redis=6.0.0 limits=5.8.0 redis-py=7.4.0 rq=2.4.1
else
  . "$from/../../../tools/dev/lib.sh"
  ensure_packages python3-celery python3-django-redis python3-limits python3-redis python3-rq
  mkdir -p python/bin
  ln -s /usr/bin/python3 python/bin/python
fi
echo "$wanted" >installed
