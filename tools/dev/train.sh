#!/usr/bin/env bash
# Makes cmake/profile/release.tar.xz anew: builds dbserver with counters, lets one node and then three serve, and keeps what was counted.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
port=15900 seconds=5
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) cat <<'TXT'
usage: ./dev train [--base-port P] [--seconds S]
Builds dbserver with branch counters (build/train), runs the loads of the benchmarks for S seconds each (default 5) on
one node and on three, and writes the profile by which the release preset is compiled: cmake/profile/release.tar.xz.
Worth it when the paths of statements have changed much: what has changed since the last time is compiled without a
profile. It fails, and retains the old profile, unless the libraries that serve statements have counts.
TXT
      exit 0 ;;
    --base-port) need_value "$@"; port=$2; shift 2 ;;
    --seconds) need_value "$@"; seconds=$2; shift 2 ;;
    *) die "unknown option '$1' (try ./dev train --help)" ;;
  esac
done
ensure_packages
build=$ROOT/build/train
build train dbserver dbctl bench_puts
rm -rf "$build/profile"

# Code that no load reaches gains nothing from the profile, so each kind of work needs a load.
# load BENCHMARK OPTIONS…: its load on this server alone. The counts are written when a server ends.
load() {
  say "== $*"
  ORRERY_BIN=$build/bin "$ROOT/dev" profile "$@" --no-samples --base-port "$port" >&2
}
load oltp --seconds "$seconds" --scale 2 --clients 8
load apps --seconds "$seconds" --documents 20000 --clients 8
load raft --seconds "$seconds"
load copy --rows 100000
load sysbench --seconds 2 --rows 10000
load tpcc --seconds "$seconds" --scale 1 --nodes 1 --workloads tpcc
load index --rows 100000
load routines --seconds 1 --rows 5000
load cluster --seconds "$seconds" --scale 2 --clients 32 --workloads select-only,simple-update
# These have no form without the peer.
ORRERY_BIN=$build/bin "$ROOT/dev" bench queries --runs 1 --base-port "$port" >&2
ORRERY_BIN=$build/bin "$ROOT/dev" bench reports --runs 1 --scale 0.01 --clean-restart --base-port "$port" >&2
ORRERY_BIN=$build/bin "$ROOT/dev" bench bulk --runs 1 --rows 20000 --base-port "$port" >&2
load catalog --seconds 1 --tables 200 --ways describe,list
# Commits over several ranges, from clients on all nodes.
export ORRERY_TABLE_RANGES=own
load cluster --seconds "$((2 * seconds))" --scale 5 --clients 8 --gateways all --rows 10000
load cluster --seconds "$seconds" --scale 2 --clients 8 --gateways all --workloads tpcb-like --schema app

tar -C "$build/profile" --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cJf "$build/release.tar.xz" .
"$ROOT/tools/dev/check_profile.py" "$build/release.tar.xz" || die "the servers' work was not recorded"
cp "$build/release.tar.xz" "$ROOT/cmake/profile/"
say "Written: cmake/profile/release.tar.xz"
