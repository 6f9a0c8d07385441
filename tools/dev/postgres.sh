#!/usr/bin/env bash
# A private PostgreSQL 15 for tests and benchmarks: postgres.sh start DIR PORT [name=value…] | stop DIR
# The first start makes a folder that the next ones copy, since initdb costs more than most of what tests ask it: build/postgres.
# Listens on 127.0.0.1 only, trusts it, superuser postgres; data in DIR. Never touches a server of the machine.
set -euo pipefail
bindir=${ORRERY_POSTGRES_BIN:-/usr/lib/postgresql/15/bin}
# This variable also makes 17 the default of the nodes that a test starts, so both servers have the same version.
if [ "${ORRERY_POSTGRES_VERSION:-15}" != 15 ]; then
  bindir=$("$(dirname "${BASH_SOURCE[0]}")/later_postgres.sh" "$ORRERY_POSTGRES_VERSION")
fi
as_user() {
  # PostgreSQL refuses to run as root.
  if [ "$(id -u)" -eq 0 ]; then runuser -u postgres -- "$@"; else "$@"; fi
}
case ${1:-} in
  start)
    dir=$2 port=$3
    shift 3
    mkdir -p "$dir"
    dir=$(cd "$dir" && pwd)
    [ "$(id -u)" -ne 0 ] || chown postgres "$dir"
    # Of this user, and of this release.
    template=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)/build/postgres/$(id -u)-$(stat -c %Y "$bindir/postgres")
    if [ ! -f "$dir/data/PG_VERSION" ] && [ -d "$template" ]; then
      cp -a "$template" "$dir/data"
    elif [ ! -f "$dir/data/PG_VERSION" ]; then
      (cd "$dir" && as_user "$bindir/initdb" -D "$dir/data" -U postgres -A trust -E UTF8 --locale=C.UTF-8 --no-sync >"$dir/initdb.log" 2>&1 ||
        { cat "$dir/initdb.log" >&2; exit 1; })
      # Whole or not at all, whoever does the same meanwhile.
      mkdir -p "$(dirname "$template")"
      cp -a "$dir/data" "$template.$$"
      mv -T "$template.$$" "$template" 2>/dev/null || rm -rf "$template.$$"
    fi
    options="-c listen_addresses=127.0.0.1 -c port=$port -c unix_socket_directories=$dir"
    for setting in "$@"; do options+=" -c $setting"; done
    (cd "$dir" && as_user "$bindir/pg_ctl" -D "$dir/data" -w -t 60 -l "$dir/log" -o "$options" start >/dev/null) ||
      { tail -n 20 "$dir/log" >&2; exit 1; }
    ;;
  stop)
    dir=$(cd "$2" && pwd)
    (cd "$dir" && as_user "$bindir/pg_ctl" -D "$dir/data" -w -m fast stop >/dev/null)
    ;;
  *)
    echo "usage: postgres.sh start DIR PORT [name=value…] | stop DIR" >&2
    exit 2
    ;;
esac
