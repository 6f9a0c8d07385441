#!/bin/bash
# Inside a bare Debian, where the package has just been installed and no systemd runs: the service's command serves,
# removing keeps the data, purging asks. Called by packages.py.
set -euo pipefail
mount -t proc proc /proc

fail() { echo "FAILED: $*" >&2; cat /tmp/log >&2 || true; exit 1; }
sql() { PGPASSWORD=secret psql -X -w -At -h 127.0.0.1 -p 15432 -U postgres -c "$1" postgres; }
command=$(sed -n 's/^ExecStart=//p' /lib/systemd/system/orrery.service)
start() {
  setpriv --reuid=orrery --regid=orrery --clear-groups $command >>/tmp/log 2>&1 &
  node=$!
  for ((i = 0; i < 300; i++)); do pg_isready -q -h 127.0.0.1 -p 15432 && break; sleep 0.1; done
  echo secret | install -o orrery -m 600 /dev/stdin /var/lib/orrery/store/reset-password
  for ((i = 0; i < 300; i++)); do sql 'SELECT 1' >/dev/null 2>&1 && return; sleep 0.1; done
  fail "no answer"
}
stop() { kill -TERM "$node"; wait "$node" || fail "exit status $?"; }

[ "$(stat -c %U:%a /var/lib/orrery)" = orrery:750 ] || fail "the data folder's owner"
start
sql 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (42)' >/dev/null
stop
dpkg --remove orrery >/dev/null
[ -d /var/lib/orrery/store/engine ] || fail "removing took the data"
[ -f /etc/orrery/dbserver.conf ] || fail "removing took the settings"
dpkg --install /orrery.deb >/dev/null
start
[ "$(sql 'SELECT id FROM t')" = 42 ] || fail "the row is gone"
stop
said=$(DEBIAN_FRONTEND=noninteractive dpkg --purge orrery 2>&1)
[[ "$said" == *"kept in /var/lib/orrery"* ]] || fail "purging does not say what it keeps: $said"
[ -d /var/lib/orrery/store/engine ] && [ ! -e /etc/orrery ] || fail "purging without an answer"
dpkg --install /orrery.deb >/dev/null
echo 'orrery orrery/purge_data boolean true' | debconf-set-selections
dpkg --purge orrery >/dev/null 2>&1
[ ! -e /var/lib/orrery ] || fail "purging with a yes keeps the data"
echo "$(. /etc/os-release && echo "$PRETTY_NAME"): installed, served, removed, installed again, purged"
