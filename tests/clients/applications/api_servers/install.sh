#!/bin/bash
# Installs PostGraphile and postgres-meta in build/api_servers.
set -euo pipefail
from=$(cd "$(dirname "$0")" && pwd)
to=$from/../../../../build/api_servers
mkdir -p "$to"
cd "$to"
cmp -s "$from/package-lock.json" installed && exit 0
cp "$from"/{package.json,package-lock.json} .
npm ci --ignore-scripts --no-audit --no-fund --loglevel error
cp package-lock.json installed
