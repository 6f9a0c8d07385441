#!/usr/bin/env bash
# Prints the Debian packages whose code is inside the programs, for their licenses and the bill of materials.
set -euo pipefail
echo libgrpc++-dev libgrpc-dev libprotobuf-dev libabsl-dev libjemalloc-dev
echo liblua5.1-0-dev lua-bitop-dev libcli11-dev nlohmann-json3-dev libxxhash-dev
# The packages that hold Boost's files, not the empty ones that name its default version.
dpkg-query -S /usr/include/boost/beast.hpp "/usr/lib/$(gcc -print-multiarch)/libboost_context.a" | cut -d: -f1
