#!/usr/bin/env bash
# Every test there is: unit and transcript tests, tidy, SQL logic files, simulation seeds, real processes under faults.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
only="" list="" full=""
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) echo "usage: ./dev test [--full] [--only REGEX] [--list]
Installs what is missing, builds, and runs the tests. --only runs those whose name matches; --list names them.
--full also searches seeds for the planted bugs and enforces bounds on time, which need an otherwise idle machine."; exit 0 ;;
    --only) need_value "$@"; only=$2; shift 2 ;;
    --full) full=1; shift ;;
    --list) list=1; shift ;;
    *) die "unknown option '$1' (try ./dev test --help)" ;;
  esac
done
started=$(date +%s)
drivers=(python3-asyncpg python3-psycopg2 python3-psycopg libdbd-pg-perl ruby-pg libpostgresql-jdbc-java
  openjdk-17-jdk-headless redis-server redis-tools python3-redis python3-hiredis php-cli php-pgsql pgbouncer pgcli
  golang-go golang-github-jackc-pgx-v4-dev)
frameworks=(python3-django python3-sqlalchemy alembic ruby-activerecord)
command -v npm >/dev/null || frameworks+=(nodejs npm)
ensure_packages "${LINTERS[@]}" sysbench etcd-server linux-perf "${drivers[@]}" "${frameworks[@]}"

# What tests/clients/applications needs of npm, beside the build and only when its list has changed.
install_node_packages() {
  local from=$ROOT/tests/clients/applications to=$ROOT/build/applications
  cmp -s "$from/package-lock.json" "$to/installed.json" && return 0
  mkdir -p "$to"
  cp "$from/package.json" "$from/package-lock.json" "$to/"
  (cd "$to" && npm ci --no-audit --no-fund --loglevel error) >"$to/log" 2>&1 || { cat "$to/log" >&2; return 1; }
  cp "$from/package-lock.json" "$to/installed.json"
}
install_node_packages &
node_packages=$!
# Tests begin with the programs that most of them start; the first of them builds the rest meanwhile.
build "$PRESET" dbserver dbctl sqllogic tidy bench_puts
export ORRERY_TEST_BUILDS=$PRESET
wait "$node_packages" || die "installing the tests' Node.js packages failed"
say "Programs are built after $(($(date +%s) - started)) s. Testing:"
# More at a time than there are processors: many wait for a node's end, or its return.
args=(--test-dir "$ROOT/build/$PRESET" --output-on-failure --no-tests=error -j "$((3 * $(nproc)))")
if [ -n "$full" ]; then export ORRERY_TEST_TIMED=1; else args+=(-LE full); fi
[ -n "$only" ] && args+=(-R "$only")
[ -n "$list" ] && args+=(-N)
ctest "${args[@]}"
say "Finished after $(($(date +%s) - started)) s."
