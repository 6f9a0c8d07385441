#!/usr/bin/python3
"""PostgreSQL's postgres_fdw updates and deletes rows one by one, whatever their key."""

from harness import run as run_module, servers
from harness.zones import expect

TABLES = {"by_uuid": ("uuid PRIMARY KEY", "md5(g::text)::uuid"), "keyless": ("int", "1"),
          "negative": ("bigint PRIMARY KEY", "-g"), "small": ("int PRIMARY KEY", "g"),
          "wide": ("bigint PRIMARY KEY", "g::bigint << 40"), "pair": ("text, PRIMARY KEY (k, n)", "'x'")}


def test(run):
    cluster, postgres = servers.Cluster(run, 3 if run.options.restless else 1), servers.PostgresServer(run)
    cluster.up()
    postgres.up()
    ours, local = cluster.session(1, 60), postgres.session(1, 60)
    for table, (key, value) in TABLES.items():
        ours.query(f"CREATE TABLE {table} (n int, v int, k {key});"
                   f"INSERT INTO {table} SELECT g, 0, {value} FROM generate_series(1, 300) g")
    local.query(f"""
        CREATE EXTENSION postgres_fdw; CREATE TABLE even AS SELECT generate_series(2, 300, 2) AS m;
        CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '{cluster.base_port}');
        CREATE USER MAPPING FOR postgres SERVER s; IMPORT FOREIGN SCHEMA public FROM SERVER s INTO public""")
    for table in TABLES:
        local.query(f"UPDATE {table} SET v = m FROM even WHERE n = m RETURNING v")
        local.query(f"DELETE FROM {table} USING even WHERE n = m - 1")
        expect(ours, f"SELECT count(*) || ' ' || bool_and(v = n) FROM {table}", "150 true")
    plan = ours.rows("EXPLAIN UPDATE by_uuid SET v = 1 WHERE ctid = '(0,1)'")
    run_module.check("Seq Scan" not in str(plan), f"a row is found by a scan: {plan}")


run_module.main(test, "postgres_fdw", 120)
