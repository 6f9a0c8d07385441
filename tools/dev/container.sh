#!/usr/bin/env bash
# Runs a command of ./dev in a Debian 12 container. Each checkout has one, which keeps its packages and running nodes.
# This file must work with macOS's bash 3.
set -euo pipefail
engine=$(command -v docker || command -v podman) || {
  echo "dev: building needs Debian 12, or Docker or Podman to run it. DEV_NATIVE=1 tries without them." >&2
  exit 1
}
name=orrery-dev-$(printf %s "$ROOT" | cksum | cut -d' ' -f1)
echo "dev: this system is not Debian 12, so the command runs in the container $name." >&2
[ "$1" = shell ] || echo "dev: its process IDs, programs and paths outside the checkout are valid in ./dev shell." >&2
if ! "$engine" start "$name" >/dev/null 2>&1; then
  # The image is Debian 12 with micromamba, which toolchain.sh needs.
  # The nodes listen on loopback addresses, which only the host's network makes reachable. Files belong to another user.
  "$engine" run --detach --init --name "$name" --network host --volume "$ROOT:$ROOT" --workdir "$ROOT" \
    --env GIT_CONFIG_COUNT=1 --env GIT_CONFIG_KEY_0=safe.directory --env "GIT_CONFIG_VALUE_0=$ROOT" \
    --security-opt label=disable --user root docker.io/mambaorg/micromamba:debian12-slim sleep infinity >/dev/null
fi
options=(--interactive)
if [ -t 0 ] && [ -t 1 ]; then options+=(--tty); fi
for variable in $(compgen -e); do
  case $variable in ORRERY_* | CMAKE_BUILD_PARALLEL_LEVEL) options+=(--env "$variable") ;; esac
done
exec "$engine" exec "${options[@]}" "$name" ./dev "$@"
