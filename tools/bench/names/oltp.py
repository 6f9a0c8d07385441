"""pgbench's scripts on this server and on PostgreSQL 15, in turn, on this machine, with the same durability, both over TCP.

Prints medians, their ratio with the spread over the pairs, latencies, CPU time of all server processes a statement, and log syncs
a transaction. It judges nothing: only numbers of one run may be compared (docs/tests/benchmarks.md).
"""

import time

from harness import pgbench

from driver import pairs
from driver.command import add_pair_options, names, numbers
from driver.loads import PGBENCH_STATEMENTS, Pgbench


def add_schema_option(parser):
    parser.add_argument("--schema", choices=("plain", "app"), default="plain",
                        help="app: the tables have foreign keys and two more indexes, as an application's would (default plain)")


def add_options(parser):
    parser.add_argument("--clients", type=numbers, default=[1, 8, 32, 128], metavar="N,…", help="default 1,8,32,128")
    parser.add_argument("--modes", type=names(("prepared", "extended", "simple")), default=["prepared", "simple"],
                        help="pgbench's query modes (default prepared,simple)")
    parser.add_argument("--workloads", type=names(PGBENCH_STATEMENTS), default=list(PGBENCH_STATEMENTS),
                        help="default: " + ",".join(PGBENCH_STATEMENTS))
    parser.add_argument("--scale", type=numbers, default=[10], metavar="S,…", help="pgbench's: 100,000 accounts and one hot branch each (default 10)")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="3: against PostgreSQL with two synchronous standbys, ANY 1")
    add_schema_option(parser)
    add_pair_options(parser)


def complete(run, side):
    """What applications add to the tables of pgbench."""
    for statement in ("ALTER TABLE pgbench_tellers ADD FOREIGN KEY (bid) REFERENCES pgbench_branches",
                      "ALTER TABLE pgbench_accounts ADD FOREIGN KEY (bid) REFERENCES pgbench_branches",
                      "ALTER TABLE pgbench_history ADD FOREIGN KEY (bid) REFERENCES pgbench_branches, "
                      "ADD FOREIGN KEY (tid) REFERENCES pgbench_tellers, "
                      "ADD FOREIGN KEY (aid) REFERENCES pgbench_accounts",
                      "CREATE INDEX ON pgbench_accounts (bid)",
                      "CREATE INDEX ON pgbench_history (aid, mtime)"):
        run.command(["psql", "-XqAt", "-h", "127.0.0.1", "-p", side.port, "-U", "postgres", "-d", "postgres", "-c", statement], 600)


def initialise(run, sides, scale, document):
    for side in sides:
        begin = time.monotonic()
        pgbench.initialise(run, side.port, scale, 60 + 120 * scale)
        took = document[side.name].setdefault("initialise_seconds", {})[scale] = round(time.monotonic() - begin, 2)
        if run.options.schema == "app":
            complete(run, side)
        pairs.settle(side)  # our catalog clears the storages that were replaced, PostgreSQL's autovacuum looks at the tables
        run.say(f"{side.name}: pgbench -i -s {scale} took {took:.1f} s")


def bench(run):
    options = run.options
    cells = [(w, m, c) for w in options.workloads for m in options.modes for c in options.clients]
    with pairs.beside_postgres(run, options.nodes, seconds=options.seconds, unit="tps", work="statement",
                               schema=options.schema) as (sides, document):
        pairs.announce(run, len(cells) * len(options.scale))
        for scale in options.scale:
            initialise(run, sides, scale, document)
            for workload, mode, clients in cells:
                pairs.compare(run, sides, document, {"workload": workload, "mode": mode, "scale": scale, "clients": clients},
                              Pgbench(run, workload, mode, clients))
    return document
