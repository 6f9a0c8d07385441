#!/bin/bash
# Installs Prisma in build/prisma, and compiles contract.prisma to contract.json there.
set -euo pipefail
from=$(cd "$(dirname "$0")" && pwd)
to=$from/../../../../build/prisma
mkdir -p "$to"
cd "$to"
cat "$from"/{package-lock.json,contract.prisma,prisma.config.ts} | cmp -s - installed && exit 0
cp "$from"/{package.json,package-lock.json,contract.prisma,prisma.config.ts} .
npm ci --ignore-scripts --no-audit --no-fund --loglevel error
# By default, Prisma's command reports its use and checks for updates over the network.
PRISMA_DISABLE_TELEMETRY=1 NO_UPDATE_NOTIFIER=1 PRISMA_SKILLS_CHECK=0 node_modules/.bin/prisma contract emit --quiet
cat package-lock.json contract.prisma prisma.config.ts >installed
