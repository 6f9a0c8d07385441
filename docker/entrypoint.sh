#!/bin/bash
# Starts a node by the environment that the `postgres` image has (https://hub.docker.com/_/postgres): POSTGRES_PASSWORD,
# POSTGRES_USER, POSTGRES_DB (each also with _FILE), POSTGRES_HOST_AUTH_METHOD, POSTGRES_INITDB_ARGS and PGDATA. The
# files of /docker-entrypoint-initdb.d run once, at the cluster's first start. Options of dbserver are ORRERY_….
# The command is that of dbserver, or `postgres -c name=value …`.
set -euo pipefail

readonly INIT_FOLDER=/docker-entrypoint-initdb.d
readonly ACCOUNT_HOME=/var/lib/orrery
readonly POSTGRES_HOME=/var/lib/postgresql
readonly RUN_FOLDER=/dev/shm/orrery  # writable also under --read-only, and for any --user
readonly PASSWORD_FILE=$RUN_FOLDER/pgpass
readonly CONTROL_GROUP=/sys/fs/cgroup
readonly THREADS_MIN=256
# An explicit ORRERY_STORE and an existing store take precedence over the directories of the `postgres` image.
if [ "$ORRERY_STORE" = "$ACCOUNT_HOME/store" ] && [ ! -e "$ORRERY_STORE/engine" ]; then
  if [[ ${PGDATA:-} || -d $POSTGRES_HOME/data/store ]] || grep -qE " $POSTGRES_HOME(/data)? " /proc/self/mountinfo; then
    export ORRERY_STORE=${PGDATA:-$POSTGRES_HOME/data}/store
  fi
fi
readonly DATA=${ORRERY_STORE%/*}
# Exists until the database is prepared. Empty until the first step begins; then it names the current step.
readonly PREPARING=$DATA/preparing
# Exists in volumes that began with --require-login. Those of earlier releases keep their rules.
readonly REQUIRES_LOGIN=$DATA/require-login
# Exists in volumes that began as a single container, whose SQL clients need no TLS. Earlier volumes still require it.
readonly OPTIONAL_TLS=$DATA/optional-tls
# The names of the settings that the last start took from its command line.
readonly APPLIED_SETTINGS=$DATA/settings
if [[ ${PGPORT:-} && $ORRERY_SQL_ADDR == *:5432 ]]; then export ORRERY_SQL_ADDR=${ORRERY_SQL_ADDR%:*}:$PGPORT; fi
PORT=${ORRERY_SQL_ADDR##*:}
node_host=127.0.0.1
settings=()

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

# Sourced init scripts may call this function of the `postgres` image.
docker_process_sql() { run_psql "$@"; }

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
  [ -O "$RUN_FOLDER" ] || return 0
  local host user
  for host in 127.0.0.1 localhost; do
    for user in postgres "$POSTGRES_USER"; do
      printf '%s:%s:*:' "$host" "$PORT"
      printf '%s\n' "$user" "$POSTGRES_PASSWORD" | sed 's/[\\:]/\\&/g' | paste -sd:
    done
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

# Translates the options of `postgres` into variables of dbserver and into `settings`.
read_postgres_arguments() {
  local setting name
  while [ $# -gt 0 ]; do
    case $1 in
      -[cNpBh]) [ $# -ge 2 ] || die "postgres: $1 needs a value"; set -- "$1$2" "${@:3}"; continue ;;
      -c*=* | --*=*) setting=${1:2} ;;
      -N*) setting=max_connections=${1:2} ;;
      -p*) setting=port=${1:2} ;;
      -B*) setting=shared_buffers=${1:2} ;;
      -h*) setting=listen_addresses=${1:2} ;;
      -F) setting=fsync=off ;;
      *) die "postgres: the option $1 is not supported" ;;
    esac
    shift
    name=${setting%%=*} name=${name//-/_} name=${name,,}
    case $name in
      max_connections) export ORRERY_MAX_CONNECTIONS=${setting#*=} ;;
      port) PORT=${setting#*=}; export ORRERY_SQL_ADDR=${ORRERY_SQL_ADDR%:*}:$PORT ;;
      hba_file) die "postgres: hba_file is not supported. See the authentication rules in docs/guide/security.md." ;;
      *) settings+=("$name=${setting#*=}") ;;
    esac
  done
}

# In SQL, the elements of a search path are separate values.
set_default() {
  local answer
  answer=$(run_psql -v name="$1" -v value="$2" 2>&1 <<'SQL'
SELECT format('ALTER ROLE ALL SET %I = %s', :'name', string_agg(quote_literal(trim(part, ' "')), ', '))
FROM regexp_split_to_table(:'value', CASE :'name' WHEN 'search_path' THEN ',' ELSE '\n' END) part \gexec
SQL
  ) && [ -z "$answer" ] || say "the setting $1 has no effect: $(sed -E '1!d; s/^[A-Z]+: +//' <<<"$answer")"
}

# A setting that had no effect has no default either.
reset_default() {
  run_psql -v name="$1" <<'SQL'
SELECT format('ALTER ROLE ALL RESET %I', :'name') FROM pg_db_role_setting, unnest(setconfig) setting
WHERE setdatabase = 0 AND setrole = 0 AND starts_with(lower(setting), :'name' || '=') \gexec
SQL
}

# As in PostgreSQL, a setting lasts only while it is on the command line.
apply_settings() {
  local setting name names
  # The defaults of the last start must not prevent their own removal.
  local -x PGOPTIONS='-c default_transaction_read_only=off -c statement_timeout=0 -c lock_timeout=0'
  if [ -e "$APPLIED_SETTINGS" ]; then
    mapfile -t names <"$APPLIED_SETTINGS"
    : >"$APPLIED_SETTINGS.kept"
    for name in "${names[@]}"; do
      [[ " ${settings[*]}" != *" $name="* ]] || continue
      reset_default "$name" && continue
      say "the setting $name was not reset; the next start tries again"
      echo "$name" >>"$APPLIED_SETTINGS.kept"
    done
    mv "$APPLIED_SETTINGS.kept" "$APPLIED_SETTINGS"
  fi
  for setting in "${settings[@]}"; do
    echo "${setting%%=*}" >>"$APPLIED_SETTINGS"
    set_default "${setting%%=*}" "${setting#*=}"
  done
}

# Test frameworks wait for this line: on stdout before the init scripts, and on stderr when the node is ready.
say_ready() { say "database system is ready to accept connections"; }

await_node() {
  export PGHOST=$node_host PGPORT=$PORT PGUSER=postgres PGDATABASE=postgres PGPASSWORD=${POSTGRES_PASSWORD:-}
  until pg_isready -q; do pause_while_node_runs; done
}

prepare_database() {
  await_node
  if is_new_cluster; then
    [ -z "${TZ:-}" ] || set_default timezone "${TZ#:}"
    apply_settings
    say_ready 2>&1
    [ "$POSTGRES_USER/$POSTGRES_DB" = postgres/postgres ] || create_user_and_database
    export PGUSER=$POSTGRES_USER PGDATABASE=$POSTGRES_DB PGDATA=${PGDATA:-$DATA}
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

# This shell remains the node's parent, so that the container can end with an error when a step fails. A single node takes
# no outside clients meanwhile, and is then stopped for its real start. Only in that case does the function return.
start_and_prepare() {
  [ ! -d "$INIT_FOLDER" ] || ls "$INIT_FOLDER" >/dev/null  # an unreadable folder must not pass for an empty one
  local node status=0 address=$ORRERY_SQL_ADDR starts_again="" node_host=$node_host
  # Not 127.0.0.1, where test frameworks probe for the real start.
  [ -n "${ORRERY_JOIN:-}" ] || node_host=127.0.0.2 address=127.0.0.2:$PORT starts_again=yes
  ORRERY_SQL_ADDR=$address setpriv --pdeathsig KILL "$@" &
  node=$!
  trap 'starts_again=""; kill -TERM "$node" 2>/dev/null || true' TERM INT
  trap '' HUP
  (
    set +e
    # Not part of a condition or of an && list, where `set -e` would have no effect.
    (set -e; prepare_database)
    if [ -e "$PREPARING" ] || [ -n "$starts_again" ]; then kill -TERM "$node" 2>/dev/null; else announce; fi
  ) &
  # A signal interrupts `wait`.
  while kill -0 "$node" 2>/dev/null; do wait "$node" || true; done
  wait "$node" || status=$?
  refuse_half_prepared
  trap - TERM INT HUP
  [ -n "$starts_again" ] && [ "$status" = 0 ] && [ ! -e "$PREPARING" ] || exit "$status"
  say "PostgreSQL init process complete; ready for start up." 2>&1
}

announce() {
  await_node
  apply_settings
  rm -f "$RUN_FOLDER/starting"
  say_ready
}

check_thread_limit() {
  local limit=max file
  for file in "$CONTROL_GROUP"/{,pids/}pids.max; do [ ! -r "$file" ] || limit=$(<"$file"); done
  [ "$limit" = max ] || [ "$limit" -ge "$THREADS_MIN" ] ||
    say "WARNING: --pids-limit allows only $limit threads. An idle node has about 100, and ends if it cannot start more."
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
  # Each container mounts only its own share, and so cannot read the keys of the others.
  [ -n "${SHARES:-}" ] || return 0
  for node in "$@"; do cp -a "$folder/$node" "$folder/password" "$folder/ca.crt" "$SHARES/$node/"; done
  cp -a "$folder/ca.crt" "$SHARES/public/"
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
  check_thread_limit
  if [ "$1" = postgres ]; then
    read_postgres_arguments "${@:2}"
    set -- dbserver start --store "$ORRERY_STORE"
  fi
  local name words=()
  while [ $# -gt 0 ]; do  # this script has to know the SQL address, and changes it for the init scripts
    case $1 in
      --sql-addr) ORRERY_SQL_ADDR=${2:?--sql-addr needs a value}; shift ;;
      --sql-addr=*) ORRERY_SQL_ADDR=${1#*=} ;;
      *) words+=("$1") ;;
    esac
    shift
  done
  set -- "${words[@]}"
  PORT=${ORRERY_SQL_ADDR##*:}
  for name in ORRERY_{SQL,RPC,HTTP,RESP}_ADDR; do  # Kubernetes probes the pod's own address
    if [[ ${POD_IP:-} == *:* && ${!name:-} == 0.0.0.0:* ]]; then export "$name=[::]:${!name##*:}"; fi
  done
  [ -d "$RUN_FOLDER" ] || mkdir -m 700 "$RUN_FOLDER" || say "clients inside the container will need a password"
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
    # A single node can be its own authority.
    if [ -z "${ORRERY_CERTS:-}" ]; then
      [ -z "${ORRERY_JOIN:-}" ] || die "nodes of a cluster need certificates of one authority: set ORRERY_CERTS (dbctl cert --help)"
      make_authority "$DATA/authority"
      make_node_certificate "$DATA/authority" "$DATA/certs" "$HOSTNAME"
      export ORRERY_CERTS=$DATA/certs
      if is_new_store; then : >"$OPTIONAL_TLS"; fi
      # Clients of the `postgres` image use no TLS. Without --require-login, this option would trust them.
      if [[ -e $OPTIONAL_TLS && ${ORRERY_REQUIRE_LOGIN:-} == true && $* != *--require-login=* ]]; then
        export ORRERY_INSECURE_LISTEN=${ORRERY_INSECURE_LISTEN:-true}
      fi
    fi
  fi
  if [ -n "${ORRERY_JOIN:-}" ]; then export ORRERY_AUTO_INIT=${ORRERY_AUTO_INIT:-true}; fi
  if [ -O "$RUN_FOLDER" ]; then
    : >"$RUN_FOLDER/starting"
    echo "$PORT" >"$RUN_FOLDER/port"
    echo "${ORRERY_CERTS:-}" >"$RUN_FOLDER/certs-folder"
  fi

  if is_new_store && is_first; then : >"$PREPARING"; fi
  refuse_half_prepared
  if [ -e "$PREPARING" ]; then start_and_prepare "$@"; fi
  (node=$$; announce &)  # not a child of the node, which would never reap it
  exec "$@"
}

case ${1:-} in
  is-healthy)
    [ ! -r "$RUN_FOLDER/port" ] || PORT=$(<"$RUN_FOLDER/port")
    [ ! -e "$PREPARING" ] && [ ! -e "$RUN_FOLDER/starting" ] && exec pg_isready -q -h 127.0.0.1 -p "$PORT"
    exit 1 ;;
  make-secrets)
    shift
    make_secrets "$@"
    exit ;;
  as-administrator)
    shift
    if [ -z "${PGPASSWORD:-}" ] && [ -r "${POSTGRES_PASSWORD_FILE:-}" ]; then PGPASSWORD=$(<"$POSTGRES_PASSWORD_FILE"); fi
    export PGPASSWORD=${PGPASSWORD:-${POSTGRES_PASSWORD:-}}
    [ ! -r "$RUN_FOLDER/certs-folder" ] || export ORRERY_CERTS=${ORRERY_CERTS:-$(<"$RUN_FOLDER/certs-folder")}
    exec "$@" ;;
  -[cNpBF]*) set -- postgres "$@" ;;
  -*) if [[ ${1%%=*} == *_* ]]; then set -- postgres "$@"; else set -- dbserver start "$@"; fi ;;
esac
if [[ $* == "postgres --version" || $* == "postgres -V" ]]; then exec dbserver version; fi
if [[ $1 != postgres && ($1 != dbserver || (${2:-start} != start && ${2:-} != -*)) ]]; then exec "$@"; fi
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
