#!/usr/bin/env bash
# ./dev bench NAME, ./dev profile NAME: builds, installs the peer, and runs tools/bench/bench.py, which knows the names.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
script=$ROOT/tools/bench/bench.py
profile=() extra=() targets=(dbserver dbctl)
[ "${1:-}" = --profile ] && { profile=(--profile) extra+=(linux-perf); shift; }
arguments=()
while [ $# -gt 0 ]; do
  case $1 in
    --preset) need_value "$@"; PRESET=$2; shift 2 ;;
    *) arguments+=("$1"); shift ;;
  esac
done
set -- "${arguments[@]}"
case " $* " in "  " | *" --help "* | *" -h "*) exec /usr/bin/python3 "$script" "${profile[@]}" "$@" ;; esac
case ${profile[*]}${1:-} in --profilefailover) exec /usr/bin/python3 "$script" "${profile[@]}" "$@" ;; esac
# The script reports an unknown name.
[ -f "$ROOT/tools/bench/names/$1.py" ] || exec /usr/bin/python3 "$script" "${profile[@]}" "$@"
case $1 in
  sysbench) extra+=(sysbench) ;;
  cluster) extra+=(sysbench) targets+=(bench_relay) ;;
  instructions) extra+=(valgrind) ;;
  zones | regions) targets+=(bench_relay) ;;
  raft) extra+=(etcd-server) targets+=(bench_puts) ;;
  large) targets+=(slow_disk) ;;
  schemas)
    if [ ! -d "$ROOT/build/pgvector" ] && command -v micromamba >/dev/null; then
      micromamba create -q -y -p "$ROOT/build/pgvector" -c conda-forge pgvector postgresql >&2
    fi
    [ ! -d "$ROOT/build/pgvector" ] || export PGVECTOR_BIN=$ROOT/build/pgvector/bin ;;
  reports)
    PATH=$PATH:$ROOT/build/duckdb/bin
    if ! command -v duckdb >/dev/null && command -v micromamba >/dev/null; then
      micromamba create -q -y -p "$ROOT/build/duckdb" -c conda-forge duckdb-cli >&2
    fi ;;
  redis) extra+=(redis-server redis-tools) ;;
  catalog) extra+=(python3-django python3-psycopg2 python3-sqlalchemy) ;;
esac
ensure_packages "${HARNESS_PACKAGES[@]}" "${extra[@]}"
if [ -z "${ORRERY_BIN:-}" ]; then
  build "$PRESET" "${targets[@]}"
  export ORRERY_BIN="$ROOT/build/$PRESET/bin"
fi
PYTHONDONTWRITEBYTECODE=1 locked "the benchmark $1" /usr/bin/python3 "$script" "${profile[@]}" "$@"
