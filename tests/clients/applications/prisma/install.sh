#!/bin/bash
# Installs Prisma and generates its client in build/prisma, from npm's packages alone. The engine for migrations is not
# in them; generating does not need it, and must not download it.
set -euo pipefail
from=$(cd "$(dirname "$0")" && pwd)
to=$from/../../../../build/prisma
mkdir -p "$to"
cd "$to"
cat "$from"/{package-lock.json,schema.prisma} | cmp -s - installed && exit 0
cp "$from"/{package.json,package-lock.json,schema.prisma} .
npm ci --ignore-scripts --no-audit --no-fund --loglevel error
CHECKPOINT_DISABLE=1 PRISMA_SCHEMA_ENGINE_BINARY=/bin/false node_modules/.bin/prisma generate
cat package-lock.json schema.prisma >installed
