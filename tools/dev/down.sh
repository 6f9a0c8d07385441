#!/usr/bin/env bash
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
dir="$ROOT/.orrery/cluster"
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) echo "usage: ./dev down [--dir D]
Drains and stops the nodes that ./dev up started in directory D. Their data is retained."; exit 0 ;;
    --dir) need_value "$@"; dir=$2; shift 2 ;;
    *) die "unknown option '$1' (try ./dev down --help)" ;;
  esac
done
[ -d "$dir" ] || { say "No cluster in $dir."; exit 0; }
dir=$(cd "$dir" && pwd)
# Only a dbserver of this folder: a pid may have been given to another process since, or be that of a dead one.
running() {
  local words
  mapfile -d '' words <"/proc/$1/cmdline" && [[ "${words[*]}" == *"--store $dir/node"* ]]
} 2>/dev/null
# Its command line is gone before it is: until its last thread has ended it may hold the store.
ending() {
  local stat fields
  read -r stat <"/proc/$1/stat" || return 1
  read -ra fields <<<"${stat##*)}"
  [[ ${fields[0]} != [ZX] || ${fields[17]} -gt 1 ]] || return 1
  running "$1" || ! IFS= read -r -d '' _ <"/proc/$1/cmdline"
} 2>/dev/null
pids=()
for file in "$dir"/node*/pid; do
  [ -f "$file" ] || continue
  pid=$(<"$file")
  if running "$pid"; then
    kill -TERM "$pid" 2>/dev/null && pids+=("$pid")
  fi
  rm -f "$file"
done
for pid in "${pids[@]}"; do
  for ((i = 0; i < 150; i++)); do
    ending "$pid" || break
    sleep 0.1
  done
  if running "$pid"; then
    say "Process $pid did not drain within 15 s: killed."
    kill -KILL "$pid" 2>/dev/null || true
  fi
done
say "Stopped ${#pids[@]} nodes; their data is in $dir."
