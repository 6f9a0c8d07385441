#!/usr/bin/env bash
# The container image: docker/ and the Debian package.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
PRESET=${ORRERY_PRESET:-release} name=orrerydb
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) echo "usage: ./dev image [--preset PRESET] [--name NAME]
Builds the Debian package (./dev package) and, from it, the Docker image NAME (default: $name)."; exit 0 ;;
    --preset) need_value "$@"; PRESET=$2; shift 2 ;;
    --name) need_value "$@"; name=$2; shift 2 ;;
    *) die "unknown option '$1' (try ./dev image --help)" ;;
  esac
done
command -v docker >/dev/null || die "docker is missing: apt-get install docker.io, or https://docs.docker.com/engine/install"
context=$(mktemp -d "$ROOT/image.XXXXXX")  # where the container of ./dev can write too
trap 'rm -rf "$context"' EXIT
"$ROOT/dev" package --preset "$PRESET" --output "$context/orrery.deb" >&2
cp "$ROOT/docker/Dockerfile" "$ROOT/docker/entrypoint.sh" "$context/"
docker build --tag "$name" "$context" >&2
echo "$name"
