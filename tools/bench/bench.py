#!/usr/bin/python3
"""./dev bench NAME and ./dev profile NAME (docs/tests/benchmarks.md)."""

import importlib
import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "tests" / "cluster")]

from driver import command  # noqa: E402

NAMES = {"oltp": "pgbench's scripts on one node beside PostgreSQL", "sysbench": "sysbench's OLTP scripts on one node beside PostgreSQL",
         "cluster": "both on three nodes beside PostgreSQL with two synchronous standbys",
         "tpcc": "a TPC-C-like load and orders, on one node and on three, beside PostgreSQL",
         "scale": "projected capacity of 3, 6 and 9 nodes",
         "cores": "the cores that a node could use, projected from its serial work",
         "zones": "reads in distant regions, and the capacity that SQL nodes add",
         "regions": "a shop in three distant regions: latency and round trips of each transaction",
         "apps": "an ORM's INSERT, jsonb by its index, a job queue, on one node beside PostgreSQL",
         "databases": "copying a database, and schema changes and logins among 500, beside PostgreSQL",
         "catalog": "what psql, an ORM and pg_dump ask about 10,000 tables, beside PostgreSQL",
         "copy": "COPY in and out beside PostgreSQL", "index": "CREATE INDEX beside PostgreSQL",
         "routines": "PL/pgSQL and triggers beside PostgreSQL",
         "raft": "puts of single keys, three nodes beside three of etcd",
         "backup": "what the archive costs, what is lost when everything burns, how long a restore takes",
         "bulk": "statements that change many rows, beside PostgreSQL",
         "schemas": "partitions, text search and vectors, beside PostgreSQL",
         "queries": "everyday queries that need the right plan, beside PostgreSQL",
         "reports": "analytical queries beside PostgreSQL and DuckDB",
         "redis": "reads, writes and scripts of Redis clients beside redis-server",
         "tls": "what encryption costs, here and on PostgreSQL",
         "failover": "how long clients wait when a leading node dies, sleeps or is cut off",
         "large": "more data than memory, on one node beside PostgreSQL",
         "soak": "a scale model of a large, old cluster: whether anything grows or decays",
         "overload": "more writes than throttled disks can take",
         "teams": "the rate that a role retains while another runs reports or bulk writes",
         "changes": "the lag and the cost of a feed and a subscriber on 2,000 ranges",
         "repair": "how fast a replaced node catches up, and what clients notice",
         "instructions": "instructions and allocations of five operations, compared with their budgets",
         "shortcuts": "the gain of each cache and shortcut of kv and storage, against its switch",
         "idle": "CPU and memory of many ranges and of many connections without work"}

UNPROFILED = ("scale", "cores", "zones", "regions", "bulk", "schemas", "failover", "queries", "reports", "large",
              "soak", "overload", "teams", "repair", "changes", "instructions", "shortcuts")


def usage(program):
    lines = "\n".join(f"  {name:12} {what}" for name, what in NAMES.items())
    return f"usage: {program} NAME [options]          ({program} NAME --help lists them)\n\n{lines}"


def main():
    profile = sys.argv[1:2] == ["--profile"]
    words = sys.argv[1 + profile:]
    program = "./dev profile" if profile else "./dev bench"
    if not words or words[0] in ("-h", "--help"):
        print(usage(program))
        return 0
    if words[0] not in NAMES:
        print(f"{program}: there is no benchmark '{words[0]}'\n{usage(program)}", file=sys.stderr)
        return 2
    if profile and words[0] in UNPROFILED:
        print(f"{program}: '{words[0]}' has no steady load to profile", file=sys.stderr)
        return 2
    return command.main(importlib.import_module(f"names.{words[0]}"), words[0], words[1:], profile)


sys.exit(main())
