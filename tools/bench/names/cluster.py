"""Three nodes beside PostgreSQL 15 with two synchronous standbys (ANY 1): pgbench's scripts and sysbench's writing ones.

A commit is on two disks before it is acknowledged, on both sides. Writing clients go to one node (--gateways all:
to all three), select-only's are spread over all three. PostgreSQL's go to its primary: a standby may answer with old rows,
which no node here does (--peer-reads all spreads them, too).

With --ping nodes are some way apart: what they say to each other goes through bench_relay, PostgreSQL's replication as well. With
--gateways all each client is beside a node; those beside a standby of PostgreSQL speak with its primary through the relay.
"""

from driver import pairs
from driver.command import add_pair_options, names, numbers
from driver.loads import PGBENCH_STATEMENTS, Pgbench, Sysbench

from . import oltp, sysbench

SYSBENCH = ("write_only", "read_write")
WORKLOADS = (*PGBENCH_STATEMENTS, *SYSBENCH)


def add_options(parser):
    parser.add_argument("--clients", type=numbers, default=[8, 32], metavar="N,…", help="default 8,32")
    parser.add_argument("--workloads", type=names(WORKLOADS), default=list(WORKLOADS), help="default: " + ",".join(WORKLOADS))
    oltp.add_schema_option(parser)
    parser.add_argument("--gateways", type=names(("one", "all")), default=["one"],
                        help="nodes of ours that writing clients go to: one, or all, or one after the other "
                             "(default one)")
    parser.add_argument("--mode", choices=("prepared", "extended", "simple"), default="prepared", help="pgbench's (default prepared)")
    parser.add_argument("--scale", type=int, default=10, help="pgbench's (default 10)")
    parser.add_argument("--tables", type=int, default=4, help="sysbench's (default 4)")
    parser.add_argument("--rows", type=int, default=25_000, help="of each of sysbench's tables (default 25,000)")
    parser.add_argument("--peer-reads", choices=("primary", "all"), default="primary", help="where select-only goes on PostgreSQL")
    parser.add_argument("--ping", type=float, default=0, metavar="MS",
                        help="how much longer a message and its answer take between nodes, in ms (default 0)")
    add_pair_options(parser)


def bench(run):
    options = run.options
    with pairs.beside_postgres(run, 3, delay_us=int(500 * options.ping), ping_ms=options.ping, scale=options.scale, seconds=options.seconds, peer_reads=options.peer_reads,
                               schema=options.schema, unit="tps", work="statement") as (sides, document):
        if set(options.workloads) & set(PGBENCH_STATEMENTS):
            oltp.initialise(run, sides, options.scale, document)
        if set(options.workloads) & set(SYSBENCH):
            sysbench.prepare(run, sides)
        cells = [{"workload": w, "gateways": g, "clients": c} for w in options.workloads for g in gateways(options, w)
                 for c in options.clients]
        pairs.announce(run, len(cells))
        for cell in cells:
            pairs.compare(run, sides, document, cell, load(run, cell))
    return document


def gateways(options, workload):
    return ["all"] if workload == "select-only" else options.gateways


def load(run, cell):
    options, workload, clients = run.options, cell["workload"], cell["clients"]

    def ports(side):
        if cell["gateways"] == "one":
            return [side.port]
        return side.all_ports if workload == "select-only" and options.peer_reads == "all" else side.ports
    if workload in SYSBENCH:
        return Sysbench(run, workload, clients, options.tables, options.rows, ports)
    return Pgbench(run, workload, options.mode, clients, ports)
