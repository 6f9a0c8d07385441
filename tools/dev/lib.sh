# Shared by the commands of ./dev. Sourced, with ROOT set by ./dev.
PRESET=${ORRERY_PRESET:-dev}

say() { printf '%s\n' "$*" >&2; }
die() {
  say "dev: $*"
  exit 1
}

# shellcheck source=tools/dev/toolchain.sh
. "$(dirname "${BASH_SOURCE[0]}")/toolchain.sh"

# The Debian 12 packages for building and running a cluster, and psql for connecting to it.
PACKAGES=(libc6-dev binutils ninja-build ccache mold pkg-config git ca-certificates dpkg-dev
  libgrpc++-dev libprotobuf-dev protobuf-compiler protobuf-compiler-grpc libabsl-dev
  zlib1g-dev liblz4-dev libzstd-dev libxxhash-dev libzip-dev liblua5.1-0-dev lua-bitop-dev
  postgresql-server-dev-15 libpq-dev libexpat1-dev libicu-dev libssl-dev libcurl4-openssl-dev libspdlog-dev
  libfmt-dev libcli11-dev nlohmann-json3-dev libboost-dev libboost-context-dev libjemalloc-dev libstemmer-dev
  libxml2-dev libldap-dev postgresql-15 postgresql-client-15 python3 procps tzdata util-linux)
# What tests/cluster/harness needs, which the benchmarks also use. tests/needs.txt lists the packages of each test.
HARNESS_PACKAGES=(iproute2)
LINTERS=(clang-22 clang-format-14 clang-tidy-22 flake8 mypy)

# Installs whatever is missing of the toolchain, of PACKAGES and of the arguments.
ensure_packages() {
  ensure_toolchain
  local missing=() p
  local have
  have=$(dpkg-query -W -f='${Status} ${binary:Package}\n' 2>/dev/null | sed -n 's/^install ok installed //p' | sed 's/:.*//')
  for p in "${PACKAGES[@]}" "$@"; do
    grep -qxF -- "$p" <<<"$have" || missing+=("$p")
  done
  [ ${#missing[@]} -eq 0 ] && return 0
  local as_root=()
  if [ "$(id -u)" -ne 0 ]; then
    command -v sudo >/dev/null || die "these Debian packages are missing and neither root nor sudo is at hand: ${missing[*]}"
    as_root=(sudo)
  fi
  say "Installing Debian packages: ${missing[*]}"
  # Installing PostgreSQL would start a server of its own: the tests start theirs, so forbid that.
  "${as_root[@]}" mkdir -p /etc/postgresql-common
  [ -e /etc/postgresql-common/createcluster.conf ] ||
    printf 'create_main_cluster = false\n' | "${as_root[@]}" tee /etc/postgresql-common/createcluster.conf >/dev/null
  # Likewise etcd, a benchmark's peer, and the tests' Redis and pgbouncer: masked, their services neither start now nor
  # at the next boot.
  local service
  for service in apache2 etcd redis-server pgbouncer prometheus prometheus-postgres-exporter slapd; do
    [[ " ${missing[*]} " =~ " ${service%-server}"(-server)?" " && ! -e /etc/systemd/system/$service.service ]] || continue
    "${as_root[@]}" mkdir -p /etc/systemd/system
    "${as_root[@]}" ln -s /dev/null "/etc/systemd/system/$service.service"
  done
  "${as_root[@]}" apt-get update -q >&2
  DEBIAN_FRONTEND=noninteractive "${as_root[@]}" apt-get install -y -q --no-install-recommends "${missing[@]}" >&2
}

# locked DESCRIPTION COMMAND…: runs the command while holding the machine's lock, so that the builds, tests and
# benchmarks of all checkouts take turns. Commands that it starts do not wait for the lock again.
locked() {
  local description=$1 file=${DEV_LOCK_FILE:-/tmp/orrery-dev.lock} lock
  shift
  if [ "${DEV_LOCK_HELD:-}" = "$file" ]; then
    "$@"
    return
  fi
  (
    [ -e "$file" ] || (umask 0 && : >>"$file")
    exec {lock}<"$file"
    if ! flock --nonblock "$lock"; then
      say "Waiting for $(cat "$file")"
      flock "$lock"
    fi
    # In /tmp, another user's file can be opened only without O_CREAT.
    echo "$description in $ROOT (process $$, since $(date +%T))" |
      dd of="$file" conv=nocreat oflag=nofollow status=none || true
    # The descriptor is closed for the command, or a server that outlives it would hold the lock.
    DEV_LOCK_HELD=$file "$@" {lock}<&-
  )
}

# Configures a preset's build directory, unless that was done with the same presets.
configure() {
  local directory=$ROOT/build/$1
  [ -f "$directory/build.ninja" ] && cmp -s "$ROOT/CMakePresets.json" "$directory/presets.json" && return 0
  (cd "$ROOT" && cmake --fresh --preset "$1" >&2) || die "configuring failed"
  cp "$ROOT/CMakePresets.json" "$directory/presets.json"
}

# build PRESET [TARGET…]: builds the targets, by default all.
build() {
  local preset=$1
  shift
  configure "$preset"
  local targets=()
  [ $# -gt 0 ] && targets=(--target "$@")
  locked "a build" cmake --build "$ROOT/build/$preset" --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" \
    "${targets[@]}" >&2 || die "building failed"
}

need_value() { [ $# -ge 2 ] && [ -n "$2" ] || die "$1 needs a value"; }
