#!/usr/bin/env bash
# sanitize.sh ONLY LIST: implements ./dev test --sanitize. Any report fails the run, including one from a server that a
# test started, and is printed at the end.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
only=$1 list=$2 failed=0

# run PRESET REGEX [TEST…]: builds and runs the unit and transcript tests that match, and the other tests named.
run() {
  local tests=$ROOT/build/$1 names selection packages targets reports report
  build "$1" build.ninja
  names=$({ ctest --test-dir "$tests" -N -L unit -FS all_programs 2>/dev/null | sed -nE 's/^ *Test +#[0-9]+: //p' |
    grep -E "$2" || true; printf '%s\n' "${@:3}"; } | grep -E "$only" || true)
  [ -n "$names" ] || return 0
  found=1
  [ -z "$list" ] || { sed "s/^/$1: /" <<<"$names"; return 0; }
  selection=(-R "^($(paste -sd '|' <<<"$names"))\$" -FS all_programs)
  mapfile -t packages < <("$ROOT/tools/dev/test_needs.py" packages "$tests" "${selection[@]}")
  mapfile -t targets < <("$ROOT/tools/dev/test_needs.py" targets "$tests" "${selection[@]}")
  ensure_packages "${packages[@]}"
  build "$1" "${targets[@]}"
  reports=$tests/reports
  rm -rf "$reports"
  mkdir "$reports"
  local log=log_path=$reports/report:log_exe_name=1
  ASAN_OPTIONS=$log:detect_stack_use_after_return=0 UBSAN_OPTIONS=$log:print_stacktrace=1 \
    TSAN_OPTIONS=$log:suppressions=$ROOT/tools/sanitizers/tsan.txt:ignore_noninstrumented_modules=1 \
    locked "the sanitizers" ctest --test-dir "$tests" --output-on-failure -j "$(nproc)" "${selection[@]}" || failed=1
  for report in "$reports"/*; do
    [ -s "$report" ] || continue
    say "== $report"
    head -n 60 "$report" >&2
    failed=1
  done
}

found=0
run asan . cluster_sql_logic_one_node sim_sample_{bank,ledger,schema,backup}
run tsan '^runtime_' cluster_{kill_one,copy_load}  # three nodes with the pools of 32 CPUs
[ $found -eq 1 ] || die "no test of the sanitizers matches '$only'"
exit $failed
