#!/usr/bin/env bash
# Starts (or completes) a cluster of local nodes. One folder per node below the cluster's folder; each holds the
# store, the log and the pid file. The addresses are chosen at the first start and remembered.
set -euo pipefail
. "$ROOT/tools/dev/lib.sh"
nodes="" dir="$ROOT/.orrery/cluster" port="" regions=""
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) cat <<TXT
usage: ./dev up [--nodes N] [--regions A,B,…] [--dir D] [--base-port P] [--preset PRESET]
Builds dbserver (default: preset $PRESET; release takes longer to build and is faster), starts N nodes
(default 3) on this machine and waits until the cluster is ready, then prints one line for each node:
node K sql postgresql://… http http://… pid …
SQL ports are P, P+1, … (default 16432; dbserver alone takes 15432), node-to-node ports P+100, …, HTTP ports P+200, …,
and ports for Redis clients P+300, …
With --regions, each region gets three nodes by default, in zones of their own. Node 1 is in A, node 2 in B, and so on.
Run again on the same folder it starts the nodes that are not running. Data stays in D (default .orrery/cluster).
The file D/nodeK/options may contain more options for node K, one on each line.
TXT
      exit 0 ;;
    --nodes) need_value "$@"; nodes=$2; shift 2 ;;
    --regions) need_value "$@"; regions=$2; shift 2 ;;
    --dir) need_value "$@"; dir=$2; shift 2 ;;
    --base-port) need_value "$@"; port=$2; shift 2 ;;
    --preset) need_value "$@"; PRESET=$2; shift 2 ;;
    *) die "unknown option '$1' (try ./dev up --help)" ;;
  esac
done
[[ -z $regions || $regions =~ ^[a-z0-9-]+(,[a-z0-9-]+)*$ ]] || die "--regions takes names such as eu,us,ap"
if [ -z "${ORRERY_BIN:-}" ]; then
  ensure_packages
  build "$PRESET" dbserver dbctl
fi
bin=${ORRERY_BIN:-$ROOT/build/$PRESET/bin}

mkdir -p "$dir"
dir=$(cd "$dir" && pwd)
CLUSTER=""  # of folders from before clusters had names
REGIONS=$regions
if [ -f "$dir/cluster.conf" ]; then
  REGIONS=""
  . "$dir/cluster.conf"
  [ -z "$regions" ] || [ "$regions" = "$REGIONS" ] || die "$dir holds a cluster with other regions; use another --dir"
  if [[ $nodes =~ ^[1-9][0-9]?$ ]] && [ "$NODES" -ge 3 ] && [ "$nodes" -gt "$NODES" ]; then  # the new ones join
    NODES=$nodes
    sed -i "s/^NODES=.*/NODES=$NODES/" "$dir/cluster.conf"
  fi
  [ -z "$nodes" ] || [ "$nodes" = "$NODES" ] || die "$dir holds a cluster of $NODES nodes; use another --dir for $nodes"
  [ -z "$port" ] || [ "$port" = "$PORT" ] || die "$dir holds a cluster on base port $PORT; use another --dir for $port"
fi
IFS=, read -ra region_names <<<"$REGIONS"
if [ ! -f "$dir/cluster.conf" ]; then
  NODES=${nodes:-$((${#region_names[@]} > 0 ? 3 * ${#region_names[@]} : 3))} PORT=${port:-16432}
  [[ $NODES =~ ^[0-9]+$ ]] && [ "$NODES" -ge 1 ] && [ "$NODES" -le 99 ] || die "--nodes takes a number from 1 to 99"
  [[ $PORT =~ ^[0-9]+$ ]] && [ "$PORT" -le 65000 ] || die "--base-port takes a port number"
  # The nodes join a cluster of this name and no other, whoever may listen on a port of theirs.
  CLUSTER=dev-$(od -An -N4 -tx4 /dev/urandom | tr -d ' ')
  printf 'NODES=%s\nPORT=%s\nCLUSTER=%s\nREGIONS=%s\n' "$NODES" "$PORT" "$CLUSTER" "$REGIONS" >"$dir/cluster.conf"
fi

# These make the cluster and get their numbers in this order.
founders=$((NODES < 3 ? NODES : 3))
join=""
for ((k = 1; k <= founders; k++)); do join+="${join:+,}127.0.0.1:$((PORT + 99 + k))"; done

# What follows starts hardly a program: a test starts many clusters, and programs are what that costs.

# Asks for the command line, not for the number: that may be another process by now, or a dead one nobody has reaped.
running() {
  local pid words
  read -r pid <"$dir/node$1/pid" && mapfile -d '' words <"/proc/$pid/cmdline" && [[ "${words[*]}" == *"$dir/node$1/store"* ]]
} 2>/dev/null

# Notes in `listeners` which socket listens on each port of this machine.
declare -A listeners
find_listeners() {
  local lines line
  listeners=()
  mapfile -t lines < <(exec cat /proc/net/tcp /proc/net/tcp6 2>/dev/null)
  for line in "${lines[@]}"; do
    # Its number, its address and port, the other end's, the state (0A: it listens); the tenth word is the socket's.
    [[ $line =~ ^\ *[0-9]+:\ [0-9A-F]+:([0-9A-F]{4})\ [0-9A-F:]+\ 0A\ ([^\ ]+\ +){5}([0-9]+) ]] || continue
    listeners[$((16#${BASH_REMATCH[1]}))]=${BASH_REMATCH[3]}
  done
}

# Who listens on a port of `listeners`: "PID COMMAND…" of a dbserver, "another program", or nothing. Only dbservers are
# looked into, the cluster's own before others: other programs' descriptors are none of our business.
has_socket() { [ -n "$(find "/proc/$1/fd" -lname "socket:\[$2\]" -print -quit 2>/dev/null || true)" ]; }
holder() {
  local inode=${listeners[$1]:-} pid
  [ -n "$inode" ] || return 0
  for pid in $(cat "$dir"/node*/pid 2>/dev/null || true) ""; do
    # All of them have been looked at: whoever it is, it is none of ours.
    [ -n "$pid" ] && has_socket "$pid" "$inode" && break
  done
  for pid in ${pid:-$(pgrep -x dbserver || true)}; do
    has_socket "$pid" "$inode" || continue
    echo "$pid $(tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline" || true)"
    return 0
  done
  echo "another program"
}

# A tenth of a second: nothing ever comes out of this pipe.
exec {silence}<> <(:)
pause() { read -r -t 0.1 -u "$silence" || true; }

# Whether node K answers a path of its HTTP port with status 200.
answers() {
  local web status=""
  exec {web}<>"/dev/tcp/127.0.0.1/$((PORT + 199 + $1))" || return 1
  printf 'GET %s HTTP/1.0\r\n\r\n' "$2" >&"$web"
  read -r -t 2 _ status _ <&"$web" || true
  exec {web}>&-
  [ "$status" = 200 ]
} 2>/dev/null

# Before anything is started: a stranger on one of the ports would be asked in the place of a node.
find_listeners
for ((k = 1; k <= NODES; k++)); do
  running "$k" && continue
  for port in $((PORT + k - 1)) $((PORT + 99 + k)) $((PORT + 199 + k)) $((PORT + 299 + k)); do
    for ((i = 0; i < 30; i++)); do
      [ -n "${listeners[$port]:-}" ] || continue 2
      stranger=$(holder "$port")
      # A process that was killed has no command line any more, and its sockets for a moment longer.
      [[ "$stranger" =~ ^[0-9]+\ ?$ ]] || break
      pause
      find_listeners
    done
    [[ "$stranger" =~ ^[0-9] ]] && stranger="process $stranger"
    [ -f "$dir/initialised" ] || rm -f "$dir/cluster.conf"  # other ports may be chosen for it
    die "port $port, which node $k needs, is in use by $stranger
dev: end it, or make a cluster on other ports (--base-port P, and another --dir if $dir has data). Nothing was started."
  done
done

started=()
start_node() {
  local k=$1 options=()
  running "$k" && return 0
  mkdir -p "$dir/node$k"
  [ ! -f "$dir/node$k/options" ] || mapfile -t options <"$dir/node$k/options"
  if [ -n "$REGIONS" ]; then
    local count=${#region_names[@]}
    options+=("--locality=region=${region_names[(k - 1) % count]},zone=z$(((k - 1) / count + 1))")
  fi
  # setsid: a Ctrl-C in this terminal is not meant for the cluster.
  # Linux may schedule each session as a group, which does not inherit the niceness of `./dev hunt`.
  setsid sh -c '[ "$(nice)" = 0 ] || nice 2>/dev/null >/proc/self/autogroup; exec "$@"' sh \
    "$bin/dbserver" start --store "$dir/node$k/store" --sql-addr "127.0.0.1:$((PORT + k - 1))" \
    --rpc-addr "127.0.0.1:$((PORT + 99 + k))" --http-addr "127.0.0.1:$((PORT + 199 + k))" \
    --resp-addr "127.0.0.1:$((PORT + 299 + k))" --join "$join" ${CLUSTER:+--cluster "$CLUSTER"} \
    "${options[@]}" >>"$dir/node$k/log" 2>&1 </dev/null &
  started[k]=$!
  echo $! >"$dir/node$k/pid"
}
# Other nodes that are new get the next free number: they begin one after the other, below, so that node K has number K.
for ((k = 1; k <= NODES; k++)); do
  if [ "$k" -le "$founders" ] || [ -d "$dir/node$k/store" ]; then start_node "$k"; fi
done
# A process that was just started is this shell's copy for a moment, before it is the node.
ended() { ! running "$1" && { [ -z "${started[$1]:-}" ] || ! kill -0 "${started[$1]}" 2>/dev/null; }; }

fail() {
  say "dev: $*; the last lines of its log:"
  tail -n 5 "$dir/node$k/log" >&2
  exit 1
}

# Leaves in k the first one that does not. dbctl init waits only some seconds for those that are still starting.
all_founders_answer() {
  for ((k = 1; k <= founders; k++)); do answers "$k" /healthz || return 1; done
  k=1
}

# The first start makes the cluster; later ones find it made.
if [ ! -f "$dir/initialised" ]; then
  : >"$dir/init.log"
  waited_until=$((SECONDS + 60))
  while :; do
    if all_founders_answer; then
      if "$bin/dbctl" init --host "127.0.0.1:$((PORT + 100))" >"$dir/init.log" 2>&1; then break; fi
      grep -q "already" "$dir/init.log" && break
    fi
    ended "$k" && fail "node $k has stopped"
    [ "$SECONDS" -lt "$waited_until" ] || { cat "$dir/init.log" >&2; fail "the cluster could not be initialised"; }
    pause
  done
  touch "$dir/initialised"
fi
for ((k = 1; k <= NODES; k++)); do
  [ "$k" -le "$founders" ] || [ -n "${started[k]:-}" ] || start_node "$k"
  waited_until=$((SECONDS + 60))
  until answers "$k" /readyz; do
    ended "$k" && fail "node $k has stopped"
    [ "$SECONDS" -lt "$waited_until" ] || fail "node $k is not ready after a minute"
    pause
  done
done
# Their own answers: whoever else listens there does not make a dead node ready.
find_listeners
for ((k = 1; k <= NODES; k++)); do
  has_socket "$(<"$dir/node$k/pid")" "${listeners[$((PORT + 199 + k))]:-none}" || fail "node $k has stopped"
done
for ((k = 1; k <= NODES; k++)); do
  echo "node $k sql postgresql://postgres@127.0.0.1:$((PORT + k - 1))/postgres http http://127.0.0.1:$((PORT + 199 + k)) pid $(<"$dir/node$k/pid")"
done
say "Console: http://127.0.0.1:$((PORT + 200))"
[ "$(command -v dbctl)" = "$bin/dbctl" ] ||
  say "To use dbctl and dbserver: export PATH=\"$bin:\$PATH\" ORRERY_HOST=127.0.0.1:$((PORT + 100))"
