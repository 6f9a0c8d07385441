#!/usr/bin/env bash
# Every test there is: unit and transcript tests, tidy, SQL logic files, simulation seeds, real processes under faults.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
only="" list="" full="" quick="" sanitize="" names=()
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) echo "usage: ./dev test [--full | --sanitize] [--only REGEX] [--list]
       ./dev test --quick [NAME…]
Installs what is missing, builds, and runs the tests. --only runs the tests whose name matches, and installs and builds
only what they need; --list names them. --full also runs the long forms of tests, searches seeds for the planted bugs,
upgrades a cluster of the last release, checks that files include what they use, and enforces bounds on time, which
need an otherwise idle machine.
--sanitize runs the unit tests, the SQL logic files and a few simulation seeds under AddressSanitizer and
UndefinedBehaviorSanitizer, and the tests of the runtime and of a cluster under ThreadSanitizer.
--quick runs the unit tests of the SQL layers and the SQL logic files on one node, or only the tests and files named:
  ./dev test --quick sql_binder joins tests/sql/cases/views.sqltest"; exit 0 ;;
    --only) need_value "$@"; only=$2; shift 2 ;;
    --full) full=1; shift ;;
    --list) list=1; shift ;;
    --sanitize) sanitize=1; shift ;;
    --quick) quick=1; shift ;;
    -*) die "unknown option '$1' (try ./dev test --help)" ;;
    *) names+=("$(basename "$1" .sqltest)"); shift ;;
  esac
done
[ -n "$quick" ] || [ ${#names[@]} -eq 0 ] || die "names of tests follow --quick (try ./dev test --help)"
[ -z "$quick" ] || [ -z "$only$full" ] || die "--quick cannot be combined with --only or --full"
if [ -n "$sanitize" ]; then
  [ -z "$quick$full" ] || die "--sanitize cannot be combined with --quick or --full"
  exec "$ROOT/tools/dev/sanitize.sh" "$only" "$list"
fi
started=$(date +%s)
tests=$ROOT/build/$PRESET
ensure_packages
build "$PRESET" build.ninja

select_named() {
  local name known files=""
  known=$(ctest --test-dir "$tests" -N 2>/dev/null | sed -nE 's/^ *Test +#[0-9]+: //p')
  for name in "${names[@]}"; do
    if [ -f "$ROOT/tests/sql/cases/$name.sqltest" ]; then
      files+=${files:+|}$name
      name=cluster_sql_logic_one_node
    fi
    grep -qxF -- "$name" <<<"$known" || die "'$name' is neither a test (./dev test --list) nor in tests/sql/cases"
    only+=${only:+|}^$name\$
  done
  [ -z "$files" ] || export SQL_LOGIC_FILES="^($files)[.]"
}
if [ ${#names[@]} -gt 0 ]; then
  select_named
elif [ -n "$quick" ]; then
  only='^sql_|^cluster_sql_logic_one_node$'
fi
selection=()
if [ -n "$full" ]; then export ORRERY_TEST_LONG=1; else selection+=(-LE full); fi
[ -z "$only" ] || selection+=(-R "$only")
[ -z "$list" ] || exec ctest --test-dir "$tests" -N "${selection[@]}" -FS all_programs 2>/dev/null
packages=$("$ROOT/tools/dev/test_needs.py" packages "$tests" "${selection[@]}")
targets=$("$ROOT/tools/dev/test_needs.py" targets "$tests" "${selection[@]}")
needs_npm=$(grep -x npm <<<"$packages" || true)
needs_prisma=$(grep -x prisma <<<"$packages" || true)
needs_redis_libraries=$(grep -x redis-libraries <<<"$packages" || true)
needs_api_servers=$(grep -x api-servers <<<"$packages" || true)
later_postgres=$(sed -n 's/^postgresql-\(1[78]\)$/\1/p' <<<"$packages")
needs_deployment_tools=$(grep -x deployment-tools <<<"$packages" || true)
packages=$(grep -vx -e npm -e deployment-tools -e prisma -e redis-libraries -e api-servers -e 'postgresql-1[78]' \
  <<<"$packages" || true)
# shellcheck disable=SC2086  # one word for each package
ensure_packages $packages

# What tests/clients/applications needs of npm, beside the build and only when its list has changed.
install_node_packages() {
  local from=$ROOT/tests/clients/applications to=$ROOT/build/applications
  cmp -s "$from/package-lock.json" "$to/installed.json" && return 0
  mkdir -p "$to"
  cp "$from/package.json" "$from/package-lock.json" "$to/"
  (cd "$to" && npm ci --no-audit --no-fund --loglevel error) >"$to/log" 2>&1 || { cat "$to/log" >&2; return 1; }
  cp "$from/package-lock.json" "$to/installed.json"
}
{
  [ -z "$needs_npm" ] || install_node_packages
  [ -z "$needs_prisma" ] || "$ROOT/tests/clients/applications/prisma/install.sh" >/dev/null
  [ -z "$needs_api_servers" ] || "$ROOT/tests/clients/applications/api_servers/install.sh" >/dev/null
  [ -z "$needs_redis_libraries" ] || "$ROOT/tests/clients/redis/install.sh" >/dev/null
  if command -v micromamba >/dev/null; then
    for version in $later_postgres; do "$ROOT/tools/dev/later_postgres.sh" "$version" >/dev/null; done
  fi
  if [ -n "$needs_deployment_tools" ] && [ ! -d "$ROOT/build/deployment-tools" ] && command -v micromamba >/dev/null; then
    micromamba create -q -y -p "$ROOT/build/deployment-tools" -c conda-forge kubernetes-helm docker-compose actionlint \
      rclone >/dev/null
  fi
} &
node_packages=$!
if [ -z "$only" ]; then
  # Tests begin with the programs that most of them start; the first test builds the rest meanwhile.
  targets=$(grep -v '_test$' <<<"$targets")
  export ORRERY_TEST_BUILDS=$PRESET
fi
# shellcheck disable=SC2086
[ -z "$targets" ] || build "$PRESET" $targets
if [ -n "$full" ] && [[ cluster_rolling_upgrade =~ $only || cluster_zones =~ $only ]]; then
  "$ROOT/tools/dev/released.sh" 111b397e >/dev/null
fi
if [ -n "$full" ] && [[ cluster_rolling_upgrade_previous =~ $only ]]; then
  "$ROOT/tools/dev/released.sh" 4a05eb87 >/dev/null
fi
if [ -n "$full" ] && [[ cluster_rolling_upgrade_latest =~ $only ]]; then
  "$ROOT/tools/dev/released.sh" ed517524 >/dev/null
fi
wait "$node_packages" || die "installing the tests' Node.js packages failed"
say "Programs are built after $(($(date +%s) - started)) s. Testing:"
# Clusters that share a disk delay each other's syncs by seconds, which costs their ranges the leases.
memory_holds_stores() {
  local needed_kib=$((4 * 1024 * 1024 * $(nproc)))
  [ -w /dev/shm ] && ! findmnt -n -O +noexec /dev/shm >/dev/null &&
    [ "$(df --output=avail /dev/shm | tail -1)" -ge "$needed_kib" ] &&
    [ "$(awk '/^MemAvailable/ {print $2}' /proc/meminfo)" -ge $((2 * needed_kib)) ]
}
if memory_holds_stores; then export ORRERY_TEST_FOLDERS=${ORRERY_TEST_FOLDERS:-/dev/shm}; fi
# A broken invariant ends the node instead of only its session, so that no test overlooks it.
export DBSERVER_FATAL_ASSERTIONS=1
reports=() failed=""
run_tests() {
  reports+=("$tests/Testing/report${#reports[@]}.xml")
  rm -f "${reports[-1]}"
  locked "the tests" ctest --test-dir "$tests" --output-on-failure --output-junit "${reports[-1]}" \
    --test-output-truncation middle "${selection[@]}" "$@" || failed=1
}
# More at a time than there are CPUs: many tests wait for a node to stop or to return.
jobs=$((3 * $(nproc)))
if [ -z "$full" ]; then
  run_tests --no-tests=error -j "$jobs"
else
  [[ $(ctest --test-dir "$tests" -N "${selection[@]}" 2>&1) != *"Total Tests: 0"* ]] || die "no test matches '$only'"
  run_tests --no-tests=ignore -LE timed -j "$jobs"
  say "Tests with bounds on time, one by one and on the disk:"
  unset ORRERY_TEST_FOLDERS
  ORRERY_TEST_TIMED=1 run_tests --no-tests=ignore -L timed
fi
if [ -n "$failed" ]; then
  "$ROOT/tools/dev/failed_tests.py" "${reports[@]}"
  die "tests have failed after $(($(date +%s) - started)) s"
fi
say "Finished after $(($(date +%s) - started)) s."
