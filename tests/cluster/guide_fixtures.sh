# shellcheck shell=bash
# What the pages of the guide assume, for tutorials.py. For a page NAME.md, before_NAME runs first, before_NAME_N before
# its Nth block, and after_NAME last. The schema public starts empty, and paths such as /etc/orrery are below HOME.
export PATH="$ORRERY_BIN:$PATH" ORRERY_HOST=127.0.0.1:16532 PGHOST=127.0.0.1 PGPORT=16432 PGUSER=postgres

hook() { if declare -F "$1"; then "$1"; fi >&2; }
sql() { psql -qAt -v ON_ERROR_STOP=1 -c "$@"; }
holds() { [ "$(sql "SELECT $1" "${@:2}")" = t ] || { echo "not true: $1" >&2; return 1; }; }
# The test's deadline ends the wait.
await() { until "$@" >/dev/null 2>&1; do sleep 0.2; done; }
finds_anomaly() { command "$@" && return 1 || [ $? = 1 ]; }

# node K OPTION…: starts the Kth node of a second cluster.
readonly PEERS=127.0.0.1:15532,127.0.0.1:15533,127.0.0.1:15534
node() {
  "$ORRERY_BIN/dbserver" start --sql-addr "127.0.0.1:$((15432 + $1 - 1))" --rpc-addr "127.0.0.1:$((15532 + $1 - 1))" \
    --http-addr "127.0.0.1:$((15632 + $1 - 1))" "${@:2}" >>~/nodes.log 2>&1 &
}
stop_nodes() { for pid in $(jobs -pr); do kill -9 "$pid"; done; wait; }
trap stop_nodes EXIT

# The test has neither root's privileges nor the account orrery.
chown() { [ -e "${*: -1}" ]; }
install() { [ "$1 $2" = "-o orrery" ] && command install "${@:3}"; }

pg_isready -q || ./dev up --nodes 1
sql 'DROP SCHEMA public CASCADE; CREATE SCHEMA public'
mkdir -p etc/orrery var/lib/orrery data

shop_tables() {
  sql 'CREATE TABLE customers (id int PRIMARY KEY, town int);
       CREATE TABLE orders (id int PRIMARY KEY, customer int, amount int, total numeric, paid boolean, day date);
       CREATE INDEX ON orders (customer)'
}
accounts() { sql 'CREATE TABLE accounts (id int PRIMARY KEY, balance int)'; }

before_api() { sql "CREATE TABLE planets AS SELECT 3 AS id, 'Earth' AS name; CREATE ROLE staff"; exec <<<secret; }
after_api() { holds "pg_has_role('ann', 'staff', 'member')"; sql 'DROP ROLE ann, staff'; }

before_change_feeds() { shop_tables; }
after_change_feeds() {
  holds "bool_and(state = 'running' AND orrery.cancel_job(job)) FROM orrery.jobs WHERE kind = 'change feed'"
}

before_cold_data() {
  sql "CREATE TABLE events (day date) PARTITION BY RANGE (day);
       CREATE TABLE events_2024 PARTITION OF events FOR VALUES FROM ('2024-01-01') TO ('2025-01-01');
       INSERT INTO events VALUES ('2024-06-01')"
}
after_cold_data() {
  await holds 'rows = 1 FROM orrery.cold_tables'
  holds 'count(*) = 1 FROM events'
  sql "SELECT orrery.drop_cold_rule('events')"
}

before_deploy() {
  echo package >orrery_0.deb
  sha256sum orrery_0.deb >orrery_0.sha256
  openssl ecparam -genkey -name prime256v1 -out release.key
  openssl ec -in release.key -pubout -out release.pub
  openssl dgst -sha256 -sign release.key -out orrery_0.sha256.sig orrery_0.sha256
  apt() { [ -f "$2" ]; }
  kubectl() { cat password node/node.key | sha256sum >>secrets; }
  systemd-ask-password() { echo chosen; }
  systemctl() {
    pg_isready -q -p 15432 || node 1 --store var/lib/orrery/store --certs etc/orrery/certs --require-login
    await pg_isready -p 15432
  }
}
before_deploy_6() { export PGPASSWORD=chosen; await holds true -p 15432; mkdir ~/kubernetes; cd ~/kubernetes; }
after_deploy() {
  openssl verify -CAfile ~/authority/ca.crt ~/db?/node.crt
  [ "$(uniq secrets | wc -l)" = 1 ]
}

before_disaster_recovery() {
  ARCHIVE=file://$HOME/archived
  for k in 1 2 3; do node $k --store lost$k --join $PEERS --auto-init; done
  await sql 'CREATE TABLE saved AS SELECT 1' -p 15432
  dbctl backup create "$ARCHIVE" --host 127.0.0.1:15532
  await dbctl upgrade check --host 127.0.0.1:15532
  stop_nodes
  node 1 --store lost1 --join $PEERS --recovery
  await dbctl dr assess --host 127.0.0.1:15532
  dbctl() { if [ "$2" = run ]; then command dbctl "$@" --yes; else command dbctl "$@"; fi; }
  unset ORRERY_HOST
}
before_disaster_recovery_4() {
  holds 'count(*) = 1 FROM saved' -p 15432
  stop_nodes
  ./dev up --nodes 1 --dir new --base-port 17432
}
before_disaster_recovery_5() { holds 'count(*) = 1 FROM saved' -p 17432; ./dev down --dir new; }

before_encryption() { chown() { cat "$2" >>~/keys; }; }
after_encryption() { [ "$(head -n 1 keys)" = "$(tail -n 1 etc/orrery/store.key)" ]; }

before_fault_suite_2() { dbctl() { finds_anomaly dbctl "$@"; }; }

before_import() { printf 'id,item\n1,tea\n' >orders.csv; }

before_monitoring() { accounts; }

before_move() {
  sql 'CREATE TABLE keyless AS SELECT 1' -c 'CREATE DATABASE plain' -c 'CREATE DATABASE custom'
  source=postgres target=plain
}
before_move_2() { target=custom; }
after_move() { for database in postgres plain custom; do holds 'count(*) = 1 FROM keyless' $database; done; }

before_object_storage() { touch etc/orrery/dbserver.conf; }

before_operating() {
  for k in 2 3; do node $k --store data/n$k --join $PEERS; done
  dbserver() { if [ $BASH_SUBSHELL = 0 ]; then "$ORRERY_BIN/dbserver" "$@" >>nodes.log 2>&1 & fi; }
}
before_operating_2() { for port in 15632 15633 15634; do await bash -c ": </dev/tcp/127.0.0.1/$port"; done; }
before_operating_3() { await dbctl upgrade check --host 127.0.0.1:15532; }
before_operating_6() {
  node 4 --store data/n4 --join $PEERS
  await pg_isready -p 15435
  node=4
}

before_query_plans() {
  shop_tables
  sql 'CREATE TABLE addresses (city text, postcode text); CREATE TABLE people (email text)'
}

before_redis_scripts() { shop_tables; }
after_redis_scripts() { [ "$(redis-cli -p 16732 LLEN queue:default)" = 1 ]; }

before_scaling() { shop_tables; }

before_schema_changes() { shop_tables; }

before_simulation() { dbserver() { finds_anomaly dbserver "$@" 2>&1 | grep 'a doctor is on call'; }; }

before_sql_extensions() { accounts; sql 'CREATE TABLE staging ()'; }

before_transactions() { shop_tables; sql 'CREATE ROLE shop'; }

before_troubleshooting() {
  store=data/last
  node 1 --store $store
  await sql 'CREATE TABLE saved AS SELECT 1' -p 15432
  stop_nodes
}
after_troubleshooting() { node 1 --store $store; await holds 'count(*) = 1 FROM saved' -p 15432; }

before_partitions() {
  holds true shop || createdb shop
  sql "ALTER DATABASE postgres SET orrery.partition_regions = eu"
}
after_partitions() { sql 'ALTER DATABASE postgres RESET orrery.partition_regions'; }

before_verification() { shop_tables; }

before_views() { shop_tables; }

before_zones() { sql 'CREATE TABLE prices ()'; holds true shop || createdb shop; }
