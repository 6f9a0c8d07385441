#!/bin/bash
# Starts a node by the environment that the `postgres` image has (https://hub.docker.com/_/postgres): POSTGRES_PASSWORD,
# POSTGRES_USER, POSTGRES_DB (each also with _FILE), POSTGRES_HOST_AUTH_METHOD, POSTGRES_INITDB_ARGS and PGDATA. The
# files of /docker-entrypoint-initdb.d run once, at the cluster's first start. Options of dbserver are ORRERY_….
set -euo pipefail

readonly INIT_FOLDER=/docker-entrypoint-initdb.d
readonly ACCOUNT_HOME=/var/lib/orrery
readonly POSTGRES_HOME=/var/lib/postgresql  # not in the image: it exists only if a volume is mounted there
readonly PASSWORD_FILE=/run/orrery/pgpass
# An explicit ORRERY_STORE and an existing store take precedence over the directories of the `postgres` image.
if [ "$ORRERY_STORE" = "$ACCOUNT_HOME/store" ] && [ ! -e "$ORRERY_STORE/engine" ]; then
  if [ -n "${PGDATA:-}" ] || [ -d "$POSTGRES_HOME" ]; then export ORRERY_STORE=${PGDATA:-$POSTGRES_HOME/data}/store; fi
fi
readonly DATA=${ORRERY_STORE%/*}
# Exists until the database is prepared. Empty until the first step begins; then it names the current step.
readonly PREPARING=$DATA/preparing
# Exists in volumes that began with --require-login. Those of earlier releases keep their rules.
readonly REQUIRES_LOGIN=$DATA/require-login
readonly PORT=${ORRERY_SQL_ADDR##*:}

say() { printf 'entrypoint: %s\n' "$*" >&2; }
die() {
  say "$*"
  exit 1
}

# POSTGRES_X, or what stands in the file that POSTGRES_X_FILE names.
take() {
  local name=$1 file=$1_FILE
  if [ -n "${!file:-}" ]; then
    [ -z "${!name:-}" ] || die "$name and $file exclude each other"
    [ -r "${!file}" ] || die "$file: ${!file} cannot be read"
    export "$name=$(<"${!file}")"
  fi
}

# libpq's variables select the role and the database.
run_psql() { psql -X -w -q -v ON_ERROR_STOP=1 "$@"; }

begin_step() {
  say "$1"
  echo "$1" >"$PREPARING"
  sync "$PREPARING"
}

run_file() {
  case $1 in
    *.sh)
      begin_step "running $1"
      if [ -x "$1" ]; then "$1"; else . "$1"; fi ;;
    *.sql) begin_step "running $1"; run_psql -f "$1" ;;
    *.sql.gz) begin_step "running $1"; gunzip -c "$1" | run_psql ;;
    *.sql.xz) begin_step "running $1"; xz -dc "$1" | run_psql ;;
    *.sql.zst) begin_step "running $1"; zstd -dc <"$1" | run_psql ;;
    *) [ ! -e "$1" ] || say "ignoring $1" ;;
  esac
}

# Sleeps briefly; ends the calling subshell if the node has ended.
pause_while_node_runs() {
  kill -0 "$node" 2>/dev/null || exit 1
  sleep 0.2
}

# A node that has lost its disk is new, but its cluster is not: that has objects, or other passwords or rules by now.
is_new_cluster() {
  [ -n "${ORRERY_JOIN:-}" ] || return 0
  local answer
  until answer=$(LC_ALL=C run_psql -At 2>&1 <<'SQL'
SELECT NOT EXISTS (SELECT FROM pg_roles WHERE rolname !~ '^(postgres$|pg_)')
   AND NOT EXISTS (SELECT FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1'))
   AND NOT EXISTS (SELECT FROM pg_namespace WHERE nspname !~ '^(public$|orrery$|information_schema$|pg_)')
   AND NOT EXISTS (SELECT FROM pg_class WHERE relnamespace IN (SELECT oid FROM pg_namespace WHERE nspname = 'public'))
   AND NOT EXISTS (SELECT FROM pg_type WHERE typnamespace IN (SELECT oid FROM pg_namespace WHERE nspname = 'public'));
SQL
  ); do
    say "$answer"
    [[ $answer != *FATAL* || $answer == *"cannot say who may connect"* ]] || return 1
    pause_while_node_runs
  done
  [ "$answer" = t ]
}

# Translates POSTGRES_INITDB_ARGS into database_options, the options of CREATE DATABASE.
read_initdb_arguments() {
  local text words name value
  database_options=""
  text=$(xargs -r printf '%s\n' <<<"${POSTGRES_INITDB_ARGS:-}") || die "POSTGRES_INITDB_ARGS has an unmatched quote"
  [ -n "$text" ] || return 0
  mapfile -t words <<<"$text"
  set -- "${words[@]}"
  while [ $# -gt 0 ]; do
    case $1 in
      --no-locale) name=--locale value=C ;;
      --*=*) name=${1%%=*} value=${1#*=} ;;
      -E?*) name=-E value=${1#-E} ;;
      *) name=$1 value=""; if [[ ${2:--} != -* ]]; then value=$2; shift; fi ;;
    esac
    shift
    case $name in
      -E | --encoding) [[ ${value,,} =~ ^(utf-?8|unicode)$ ]] || die "POSTGRES_INITDB_ARGS: encoding must be UTF8" ;;
      --locale | --lc-collate | --lc-ctype | --icu-locale | --locale-provider)
        if [[ $POSTGRES_DB =~ ^(postgres|template[01])$ ]]; then
          [[ ${value,,} =~ ^(c|posix|c\.utf-?8|libc)$ ]] ||
            die "POSTGRES_INITDB_ARGS: $name cannot apply to database $POSTGRES_DB. Set POSTGRES_DB to another name."
          say "POSTGRES_INITDB_ARGS: the database $POSTGRES_DB always has the locale C.UTF-8"
        fi
        name=${name#--}
        database_options="${database_options:-TEMPLATE template0} ${name//-/_} '${value//\'/\'\'}'" ;;
      *) say "POSTGRES_INITDB_ARGS: $name has no effect" ;;
    esac
  done
}

# Lets `docker exec … psql` log in. Only root and the node's account can read the file.
write_password_file() {
  [ -w "${PASSWORD_FILE%/*}" ] || return 0
  local user
  for user in postgres "$POSTGRES_USER"; do
    printf '127.0.0.1:%s:*:' "$PORT"
    printf '%s\n' "$user" "$POSTGRES_PASSWORD" | sed 's/[\\:]/\\&/g' | paste -sd:
  done | (umask 077 && cat >"$PASSWORD_FILE")
}

create_user_and_database() {
  begin_step "creating role $POSTGRES_USER and database $POSTGRES_DB"
  run_psql -v options="$database_options" <<'SQL'
\getenv name POSTGRES_USER
\getenv database POSTGRES_DB
\getenv password POSTGRES_PASSWORD
SELECT :'name' <> 'postgres' AS needs_role,
       NOT EXISTS (SELECT FROM pg_database WHERE datname = :'database') AS needs_database \gset
\if :needs_role
  \if :{?password}
    CREATE ROLE :"name" LOGIN SUPERUSER PASSWORD :'password';
  \else
    CREATE ROLE :"name" LOGIN SUPERUSER;
  \endif
\endif
\if :needs_database
  CREATE DATABASE :"database" OWNER :"name" :options;
\endif
SQL
}

# The `postgres` image does this with a temporary server; here the node already serves, but is not healthy yet.
prepare_database() {
  export PGHOST=127.0.0.1 PGPORT=$PORT PGUSER=postgres PGDATABASE=postgres PGPASSWORD=${POSTGRES_PASSWORD:-}
  until pg_isready -q; do pause_while_node_runs; done
  if is_new_cluster; then
    [ "$POSTGRES_USER/$POSTGRES_DB" = postgres/postgres ] || create_user_and_database
    export PGUSER=$POSTGRES_USER PGDATABASE=$POSTGRES_DB
    set +u  # scripts written for the `postgres` image may read unset variables
    local file
    for file in "$INIT_FOLDER"/*; do run_file "$file"; done
  else
    say "the cluster is not new: the init scripts do not run"
  fi
  rm -f "$PREPARING"
}

refuse_half_prepared() {
  [ ! -s "$PREPARING" ] || die "the database is incomplete: its first start failed or was interrupted while $(<"$PREPARING").
Correct the cause and remove the volume (in a cluster, those of all nodes). To keep the database as it is, remove $PREPARING."
}

# This shell remains the node's parent, so that the container can end with an error when a step fails.
start_and_prepare() {
  [ ! -d "$INIT_FOLDER" ] || ls "$INIT_FOLDER" >/dev/null  # an unreadable folder must not pass for an empty one
  local node status=0
  setpriv --pdeathsig KILL "$@" &
  node=$!
  trap 'kill -TERM "$node" 2>/dev/null || true' TERM INT
  trap '' HUP
  (
    set +e
    # Not part of a condition or of an && list, where `set -e` would have no effect.
    (set -e; prepare_database)
    [ ! -e "$PREPARING" ] || kill -TERM "$node" 2>/dev/null
  ) &
  # A signal interrupts `wait`.
  while kill -0 "$node" 2>/dev/null; do wait "$node" || true; done
  wait "$node" || status=$?
  refuse_half_prepared
  exit "$status"
}

make_authority() { [ -e "$1/ca.key" ] || dbctl cert create-ca --certs "$1" >&2; }
# Names that clients call it by.
make_node_certificate() {
  local authority=$1 folder=$2
  shift 2
  [ -e "$folder/node.crt" ] || dbctl cert create-node --certs "$authority" --out "$folder" --days 3650 "$@" localhost 127.0.0.1 >&2
}

# For nodes that share a folder: a password and an authority, and a certificate for each. What is there stays.
make_secrets() {
  local folder=$1 node
  shift
  take POSTGRES_PASSWORD
  if [ ! -e "$folder/password" ]; then
    (umask 027 && echo "${POSTGRES_PASSWORD:-$(od -An -N18 -tx1 /dev/urandom | tr -d ' \n')}" >"$folder/password")
  fi
  make_authority "$folder/authority"
  install -m 644 "$folder/authority/ca.crt" "$folder/ca.crt"  # for those who check the nodes'
  for node in "$@"; do
    make_node_certificate "$folder/authority" "$folder/$node" "$node"
    chown -R orrery:orrery "$folder/$node"
  done
  chgrp orrery "$folder/password"
}

# The first of the join list, or a single node.
is_first() {
  [ -n "${ORRERY_JOIN:-}" ] || return 0
  local first=${ORRERY_JOIN%%,*} own=${ORRERY_ADVERTISE_ADDR:-$HOSTNAME}
  [ "${first%:*}" = "${own%:*}" ]
}

is_new_store() { [ ! -e "$ORRERY_STORE/engine" ]; }

start_node() {
  if is_new_store && ! { mkdir -p "$DATA" && [ -w "$DATA" ]; }; then
    die "ORRERY_STORE=$ORRERY_STORE: its parent directory must be writable. Specify a subdirectory of the volume."
  fi
  take POSTGRES_PASSWORD
  take POSTGRES_USER
  take POSTGRES_DB
  export POSTGRES_USER=${POSTGRES_USER:-postgres}
  export POSTGRES_DB=${POSTGRES_DB:-$POSTGRES_USER}
  if is_new_store || [ -e "$PREPARING" ]; then read_initdb_arguments; fi
  if [ "${POSTGRES_HOST_AUTH_METHOD:-}" = trust ]; then
    export ORRERY_INSECURE_LISTEN=true
  elif [ -z "${POSTGRES_PASSWORD:-}" ] && { is_new_store || [ -e "$PREPARING" ]; }; then
    die "no password is given, and the first start requires one.
Add -e POSTGRES_PASSWORD=… to \`docker run\`; or, only in a trusted network, -e POSTGRES_HOST_AUTH_METHOD=trust."
  else
    if [ -n "${POSTGRES_PASSWORD:-}" ]; then
      export ORRERY_PASSWORD=$POSTGRES_PASSWORD
      write_password_file
    fi
    if is_new_store; then : >"$REQUIRES_LOGIN"; fi
    if [ -e "$REQUIRES_LOGIN" ]; then export ORRERY_REQUIRE_LOGIN=${ORRERY_REQUIRE_LOGIN:-true}; fi
    # Passwords travel encrypted. A single node can be its own authority.
    if [ -z "${ORRERY_CERTS:-}" ]; then
      [ -z "${ORRERY_JOIN:-}" ] || die "nodes of a cluster need certificates of one authority: set ORRERY_CERTS (dbctl cert --help)"
      make_authority "$DATA/authority"
      make_node_certificate "$DATA/authority" "$DATA/certs" "$HOSTNAME"
      export ORRERY_CERTS=$DATA/certs
    fi
  fi
  if [ -n "${ORRERY_JOIN:-}" ]; then export ORRERY_AUTO_INIT=${ORRERY_AUTO_INIT:-true}; fi

  if is_new_store && is_first; then : >"$PREPARING"; fi
  refuse_half_prepared
  if [ -e "$PREPARING" ]; then start_and_prepare "$@"; fi
  exec "$@"
}

case ${1:-} in
  is-healthy)
    [ ! -e "$PREPARING" ] && exec pg_isready -q -h 127.0.0.1 -p "$PORT"
    exit 1 ;;
  make-secrets)
    shift
    make_secrets "$@"
    exit ;;
  -*) set -- dbserver start "$@" ;;
esac
if [ "$1" != dbserver ] || [[ "${2:-start}" != start && "${2:-}" != -* ]]; then exec "$@"; fi
if is_new_store && [ -e "$DATA/PG_VERSION" ]; then
  die "$DATA contains a PostgreSQL data directory. Use an empty volume, and move the data with pg_dump."
fi
if [ "$(id -u)" = 0 ]; then
  if [ "${HOME:-/root}" = /root ]; then export HOME=$ACCOUNT_HOME; fi
  [ ! -d /root/.aws ] || say "the node cannot read /root/.aws: mount it at $HOME/.aws"
  mkdir -p "$DATA"
  # A mounted .aws belongs to the host, and may be read-only.
  find "$DATA" -name .aws -prune -o \! -user orrery -exec chown orrery:orrery {} +
  exec setpriv --reuid=orrery --regid=orrery --clear-groups "$0" "$@"
fi
start_node "$@"
